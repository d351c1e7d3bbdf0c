# Each entry names a libFuzzer target fuzz_<name>.c and the library that it tests. A target feeds
# one decoder of untrusted input. Its seed inputs, if it has any, are the files in <name>/.
fuzzers = {
    'binlog': binlog_format_dep,
    'client': scripted_client_dep,
    'geometry': sql_dep,
    'hand_over': declare_dependency(dependencies: storage_dep,
        sources: files('../unit/storage/fake_disk.c', '../unit/storage/shard_world.c')),
    'http': protocol_dep,
    'json': row_dep,
    'match': sql_dep,
    'message': wire_dep,
    'parse': sql_dep,
    'program': row_dep,
    'protocol': protocol_dep,
    'record': storage_dep,
    'redis': declare_dependency(dependencies: [protocol_dep, sim_dep],
        sources: files('../unit/sql/session_world.c', '../unit/sql/sql_pool.c')),
    'restore': declare_dependency(dependencies: sim_dep,
        sources: files('../unit/sql/session_world.c', '../unit/sql/sql_pool.c')),
    'ring': io_dep,
    'row': row_dep,
    'sorted_file': storage_dep,
    'vector': row_dep,
    'xml': sql_dep,
}

foreach name, library : fuzzers
    fuzzer = executable('fuzz_' + name, 'fuzz_' + name + '.c',
        dependencies: library, link_args: ['-fsanitize=fuzzer'])
    test('fuzz_' + name, find_program('run.sh'), args: fuzzer, suite: 'fuzz', timeout: 120)
endforeach
