# Each name is a file test_<name>.c here and the tests of io/<name>.c.
io_tests = [
    'cgroup',
    'channel',
    'config_store',
    'disk',
    'distrust',
    'file',
    'log',
    'loop',
    'memory',
    'ownership',
    'rsa',
    'socket',
    'tls',
    'topology',
]

foreach name : io_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c',
            dependencies: [io_dep, criterion_dep]),
        suite: ['unit', 'io'], timeout: 120)
endforeach

# Threads are tested by plain programs thread_<name>.c, which run under TSan as well: Criterion would run
# nothing there.
io_thread_tests = [
    'channel',
    'liveness',
    'mailbox',
]

foreach name : io_thread_tests
    test('thread_' + name,
        executable('thread_' + name, 'thread_' + name + '.c', dependencies: io_dep),
        suite: ['unit', 'io', 'threads'], timeout: 120)
endforeach
