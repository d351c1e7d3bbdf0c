# Each directory builds static libraries, which are linked in the dependency order of
# docs/internals/modules.md. A directory's meson.build lists its sources and the directories that it
# depends on. tests/unit/<dir>/meson.build lists its tests.
project('tessera', 'c',
    version: '0.12.0',
    meson_version: '>= 1.0.0',
    default_options: [
        'c_std=gnu17',
        'optimization=2', # CHECK stays on in every build, so there is no separate release mode.
        'debug=false',
        'warning_level=2',
        'b_staticpic=false', # Without PIC more calls are inlined. Only client/ needs it.
    ],
)

fs = import('fs')
cc = meson.get_compiler('c')

assert(fs.read('base/version.h').contains('"' + meson.project_version() + '"'),
    'base/version.h must have the version of this project')

add_project_arguments(
    '-D_GNU_SOURCE',
    '-fno-omit-frame-pointer', '-fno-plt',
    '-Wshadow', '-Wconversion', '-Wno-sign-conversion',
    '-Wstrict-prototypes', '-Wmissing-prototypes', '-Wvla', '-Walloca',
    language: 'c')
if get_option('b_sanitize') != 'none'
    add_project_arguments('-fno-sanitize-recover=all', language: 'c')
    # clang reports NULL + 0, which an empty slice computes, as a pointer overflow. gcc does not.
    if cc.get_id() == 'clang'
        add_project_arguments('-fno-sanitize=pointer-overflow', language: 'c')
    endif
endif
if get_option('fuzzers')
    add_project_arguments('-fsanitize=fuzzer-no-link', language: 'c')
endif

# Line tables are enough for stack traces and profiles. -Ddebug=true adds the types and variables
# that gdb shows, and makes the compiler 40% slower.
if not get_option('debug')
    add_project_arguments('-g1', language: 'c')
endif
# Code that runs neither for each row nor for each transaction compiles in two thirds of the time.
cold_args = get_option('optimization') == '2' ? ['-O1'] : []

# Code that runs on fibers must have frames well below FIBER_STACK_GUARD_BYTES (base/limits.h).
frame_args = ['-Wframe-larger-than=' + (get_option('b_sanitize') == 'none' ? '65536' : '262144')]

# etc/build/pgo/build sets these two options.
if get_option('b_pgo') == 'use'
    # Otherwise gcc would optimize for size whatever the training has not run.
    add_project_arguments('-fprofile-partial-training', '-Wno-missing-profile', language: 'c')
endif
if get_option('b_lto') or get_option('b_pgo') != 'off'
    # No sanitizer finds a violation of the aliasing rules, and most tests run without inlining across files.
    # The instrumented build needs these flags too, or its profile would not match.
    add_project_arguments('-fno-strict-aliasing', '-DINLINES_ACROSS_FILES', language: 'c')
endif

# Hardening, which tests/live/security/test_hardening.py checks. These are explicit flags and not meson's b_pie, because
# a default option does not reach a build directory that exists already.
add_project_arguments(
    '-fPIE', '-fstack-protector-strong', cc.get_supported_arguments('-fstack-clash-protection'),
    language: 'c')
add_project_link_arguments('-pie', '-Wl,-z,relro', '-Wl,-z,now', '-Wl,-z,noexecstack', language: 'c')
# FORTIFY_SOURCE needs the optimiser, and it hides calls from the sanitizers. Some compilers predefine it.
# Its check of longjmp would reject a jump between the stacks of fibers, but base/fiber_switch.S uses none.
if get_option('b_sanitize') != 'none'
    add_project_arguments('-U_FORTIFY_SOURCE', language: 'c')
elif get_option('optimization') not in ['0', 'plain']
    add_project_arguments('-U_FORTIFY_SOURCE', '-D_FORTIFY_SOURCE=2', language: 'c')
endif

# Other processors must compute what plain x86-64 does. On arm64, a char would be unsigned. There and
# with an option such as -march=native, a * b + c would be rounded once instead of twice.
if host_machine.cpu_family() != 'x86_64' or cc.get_define('__AVX__') != ''
    add_project_arguments('-fsigned-char', '-ffp-contract=off', language: 'c')
endif

# The large libraries precompile the headers that most of their files read. Each file must still include
# all that it uses, which CI's ASan build checks. The folder is on the include path for clangd and
# clang-tidy, which cannot read gcc's format. ccache identifies a precompiled header by its preprocessed
# text, and would miss a changed macro, so a build with ccache has none.
pch = {}
foreach name : ['cluster', 'expr', 'meta', 'server', 'session', 'storage', 'tool']
    pch += {name: cc.cmd_array()[0].contains('ccache') ? [] : '../etc/build/pch/pch_' + name + '.h'}
endforeach

root_dep = declare_dependency(include_directories: include_directories('.', 'etc/build/pch'))

subdir('base')
subdir('row')
subdir('wire')
subdir('storage')
subdir('binlog')
subdir('meta')
subdir('cluster')
subdir('sql')
subdir('protocol')
subdir('io')
subdir('client')
subdir('server')
subdir('tool')
subdir('sim')
subdir('bench/workloads')
subdir('bin')
subdir('tests')

# `meson install` installs these files, and the programs of bin/meson.build. The documents
# keep their relative paths, so that most links between them still work. The configuration file is
# an example and does not go to /etc, where each upgrade would overwrite the operator's changes.
doc_dir = get_option('datadir') / 'doc' / 'tessera'
install_data('README.md', 'ARCHITECTURE.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md',
    install_dir: doc_dir)
install_data('etc/tessera.cnf', 'etc/sample.sql', install_dir: doc_dir / 'etc')
# Prometheus reads the rules from there, so they must exist even where documents are not installed.
install_subdir('etc/monitoring', install_dir: get_option('datadir') / 'tessera')
install_subdir('docs', install_dir: doc_dir)
install_subdir('examples', install_dir: doc_dir, exclude_files: 'payments/run', # It needs ./quickstart.
    exclude_directories: 'payments/__pycache__')
install_data('etc/tessera.bash', install_dir: get_option('datadir') / 'bash-completion' / 'completions',
    rename: 'tessera')
