# Every test is registered with `meson test`, whose list tests/builds.py reads. A test's first suite names its
# kind: lint, unit, sql-suite, simulator, model, live, fuzz or long. These further suites decide when it runs:
#   extended      Only with `./runtests --all`, and for a live test with `--release`.
#   search        Only with `./runtests --search`, which also runs the long tests that lack the suite `release`.
#   release       A long test with fixed inputs, for `./runtests --release`.
#   unreleased    A live test that `--release` leaves out, because it tests the documents or the test runner.
#   sanitized     Only in the build with ASan and UBSan.
#   threads       Also in the build with TSan.
#   cold          With `--release`, again with cold rows.
#   spills        With `--release`, again with cold rows and with small transactions that spill.
#   needs-asan    After build-asan/ is built.
#   disk          With its temporary files on a disk. Other live tests may have them in memory.
# tests/long/meson.build has further suites, and docs/internals/testing.md describes the kinds and the commands.
criterion_dep = dependency('criterion', required: get_option('tests'))

# libtessera with a model server in place of its transport, and with allocations that can fail.
scripted_client_dep = declare_dependency(sources: files('unit/client/scripted_server.c'),
    link_with: static_library('scripted_client', client_sources, dependencies: client_below, build_by_default: false,
        c_args: ['-Dmalloc=scripted_malloc', '-Dcalloc=scripted_calloc', '-Drealloc=scripted_realloc']),
    dependencies: [client_below, base_dep])

if criterion_dep.found()
    # The tests' own code is not optimised, because that would take longer than running it.
    criterion_dep = declare_dependency(dependencies: criterion_dep, compile_args: ['-O0', '-Wp,-U_FORTIFY_SOURCE'])

    add_test_setup('core', exclude_suites: ['extended', 'search', 'sanitized', 'long'], is_default: true)
    add_test_setup('all', exclude_suites: ['search', 'sanitized', 'long'])

    # Debian's interpreter comes first, because only it sees the python3-* packages.
    python = find_program('/usr/bin/python3', 'python3')
    source_root = meson.project_source_root()
    # By default `meson test` makes malloc overwrite all memory, which would distort the tests that
    # measure a daemon's resident size.
    live_env = {'BUILD': meson.project_build_root(), 'MALLOC_PERTURB_': '0'}

    foreach dir : ['unit', 'lint', 'models', 'releases/newer', 'live', 'differential/copies', 'long']
        subdir(dir)
    endforeach
endif
if get_option('fuzzers')
    subdir('fuzz')
endif
