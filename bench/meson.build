# Microbenchmarks, which are built on demand: ninja -C build bench/bench_fragment
foreach name : ['fragment']
    executable('bench_' + name, 'bench_' + name + '.c',
        dependencies: storage_dep,
        build_by_default: false)
endforeach

executable('bench_row', 'bench_row.c', dependencies: row_dep, build_by_default: false)
executable('bench_parse', 'bench_parse.c', dependencies: sql_dep, build_by_default: false)

# Helper programs that bench/sysbench and bench/scaling start.
bench_canned = executable('bench_canned', 'bench_canned.c', dependencies: io_dep)
bench_replay = executable('bench_replay', 'bench_replay.c', dependencies: io_dep)
