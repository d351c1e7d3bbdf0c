# All programs are defined here, because meson builds a program into the folder that defines it, and
# `tessera` starts the daemons from its own folder.

# Each installed program has a main file, and the libraries that it links.
programs = {
    'tessera': [files('../tool/tessera.c'), [tool_dep]],
    'tessera-bench': [files('../bench/workloads/command.c'), [workloads_dep]],
    'tessera-metad': [files('../server/metad.c'), [server_dep, meta_dep]],
    'tessera-spatial': [
        files('../server/spatial/main.c', '../server/spatial/geodetic.c', '../server/spatial/planar.c',
              '../server/spatial/sandbox.c'),
        [server_dep, dependency('geos', version: '>= 3.11'), dependency('proj'), dependency('libseccomp')]],
    'tessera-sqld': [files('../server/sqld.c'), [server_dep, server_below]],
    'tessera-stored': [files('../server/stored.c'), [server_dep, storage_dep]],
    'tessera-streamd': [files('../server/streamd.c'), [server_dep, binlog_dep]],
}
installed_executables = []
foreach name, parts : programs
    installed_executables += executable(name, parts[0], dependencies: parts[1], install: true)
endforeach
# ./quickstart and the Debian package build only this target.
alias_target('product', installed_executables, client_static, client_shared)

sim_executable = executable('tessera-sim', '../sim/main.c', link_whole: planted_lib,
    dependencies: [sim_dep, archive_dep])

# bench/sysbench and bench/scaling start these two.
bench_canned = executable('bench_canned', '../bench/micro/bench_canned.c', dependencies: io_dep)
bench_replay = executable('bench_replay', '../bench/micro/bench_replay.c', dependencies: io_dep)

# Microbenchmarks are built on demand: ninja -C build bin/bench_fragment
foreach name, below : {'bench_fragment': storage_dep, 'bench_parse': sql_dep, 'bench_row': row_dep}
    executable(name, '../bench/micro' / name + '.c', dependencies: below, build_by_default: false)
endforeach
