# Every test is registered with `meson test`, whose list tests/run.py reads. A test's first suite names its
# kind: lint, unit, sql-suite, simulator, live, fuzz or long. These further suites decide when it runs:
#   extended     Only with `./runtests --all` or `--full`.
#   full         Only with `./runtests --full`.
#   sanitized    Only in the build with ASan and UBSan.
#   threads      Also in the build with TSan.
#   cold         With `--full`, a second time with cold rows.
#   needs-asan   After build-asan/ is built. needs-clang does the same for build-clang/.
#   timeboxed    After the other live tests, because it generates cases for a fixed time.
#   disk         With its temporary files on a disk. Other live tests may have them in memory.
# docs/internals/testing.md describes the kinds and the tiers.
criterion_dep = dependency('criterion', required: get_option('tests'))

# libtessera with a model server in place of its transport, and with allocations that can fail.
scripted_client_dep = declare_dependency(sources: files('unit/client/scripted_server.c'),
    link_with: static_library('scripted_client', client_sources, dependencies: client_below, build_by_default: false,
        c_args: ['-Dmalloc=scripted_malloc', '-Dcalloc=scripted_calloc', '-Drealloc=scripted_realloc']),
    dependencies: [client_below, base_dep])

if criterion_dep.found()
    # The tests' own code is not optimised, because that would take longer than running it.
    criterion_dep = declare_dependency(dependencies: criterion_dep, compile_args: ['-O0', '-Wp,-U_FORTIFY_SOURCE'])

    add_test_setup('core', exclude_suites: ['extended', 'full', 'sanitized', 'long'], is_default: true)
    add_test_setup('all', exclude_suites: ['full', 'sanitized', 'long'])

    # Debian's interpreter comes first, because only it sees the python3-* packages.
    python = find_program('/usr/bin/python3', 'python3')
    source_root = meson.project_source_root()
    # By default `meson test` makes malloc overwrite all memory, which would distort the tests that
    # measure a daemon's resident size.
    live_env = {'BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}

    foreach dir : ['unit', 'lint', 'releases/newer', 'live', 'differential/copies', 'long']
        subdir(dir)
    endforeach
endif
if get_option('fuzzers')
    subdir('fuzz')
endif
