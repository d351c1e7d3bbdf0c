# Each entry stands for test_<name>.c, which tests wire/<name>.c.
wire_tests = [
    'bucket_set',
    'configuration',
    'leader',
    'link_plan',
    'message',
    'pack',
    'unreached',
]

foreach name : wire_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c',
            dependencies: [wire_dep, criterion_dep]),
        suite: ['unit', 'wire'], timeout: 120)
endforeach
