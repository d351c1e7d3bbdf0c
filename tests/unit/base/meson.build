# An entry <dir>/<name> stands for <dir>/test_<name>.c, which tests that file of base/.
base_tests = [
    'arena',
    'backoff',
    'bytes',
    'check',
    'codec/base64',
    'codec/cipher',
    'codec/compress',
    'codec/crc32c',
    'deadline',
    'codec/digest',
    'codec/hex',
    'fiber',
    'float_digits',
    'hash',
    'hash_index',
    'histogram',
    'abbreviated_sort',
    'yielding_copy',
    'limits',
    'list',
    'machine',
    'map',
    'meter',
    'yielding_sort',
    'pool',
    'random',
    'scheduler',
    'slice_map',
    'status',
    'text',
    'utf8',
    'wait',
]

foreach name : base_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [base_dep, criterion_dep]),
        suite: ['unit', 'base'], timeout: 120)
endforeach

foreach name : ['external_sort', 'spill_tree']
    test(name,
        executable('test_' + name, 'test_' + name + '.c', '../sql/spill_memory.c',
            dependencies: [base_dep, criterion_dep]),
        suite: ['unit', 'base'], timeout: 120)
endforeach
