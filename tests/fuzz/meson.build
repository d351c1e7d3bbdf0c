# Each name is a file fuzz_<name>.c here: a LLVMFuzzerTestOneInput for one reader of foreign bytes, and
# the library it is in. Seeds, if any, are the files in <name>/.
fuzzers = {
    'geometry': sql_dep,
    'json': row_dep,
    'match': sql_dep,
    'message': wire_dep,
    'parse': sql_dep,
    'program': row_dep,
    'protocol': protocol_dep,
    'record': storage_dep,
    'ring': io_dep,
    'row': row_dep,
}

foreach name, library : fuzzers
    fuzzer = executable('fuzz_' + name, 'fuzz_' + name + '.c',
        dependencies: library, link_args: ['-fsanitize=fuzzer'])
    test('fuzz_' + name, find_program('run.sh'), args: [fuzzer, '5'], suite: 'fuzz', timeout: 120)
endforeach
