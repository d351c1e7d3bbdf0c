# An entry <dir>/<name> stands for <dir>/test_<name>.c, which tests that file of row/.
row_tests = [
    'text/charset',
    'text/collation',
    'text/sort_key',
    'text/stability',
    'type/decimal',
    'type/distance',
    'json/json',
    'json/json_build',
    'json/json_lazy',
    'text/like',
    'type/temporal',
    'type/type',
    'mysql_error',
    'type/number_text',
    'table/expiry',
    'table/partition',
    'program/program',
    'program/pushed_join',
    'format/stub',
    'table/table',
    'format/row',
    'text/search',
    'format/entry_row',
    'format/key',
    'format/key_print',
    'format/shard_key',
    'type/value',
    'type/arithmetic',
    'type/convert',
]

foreach name : row_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [row_dep, criterion_dep]),
        suite: ['unit', 'row'], timeout: 120)
endforeach
