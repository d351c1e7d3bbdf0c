# Each name is the tests of row/<name>.c: test_<name>.c, in the same folder below this one.
row_tests = [
    'text/charset',
    'text/collation',
    'decimal',
    'json',
    'text/like',
    'temporal',
    'type',
    'mysql_error',
    'number_text',
    'partition',
    'program',
    'stub',
    'table',
    'row',
    'text/search',
    'key',
    'value',
    'arithmetic',
    'convert',
]

foreach name : row_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [row_dep, criterion_dep]),
        suite: 'row', timeout: 120)
endforeach
