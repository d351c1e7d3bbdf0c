# The file test_<name>.c tests io/<name>.c.
io_tests = [
    'certificate',
    'cgroup',
    'channel',
    'config_store',
    'data_file',
    'disk',
    'distrust',
    'file',
    'log',
    'loop',
    'memory',
    'ownership',
    'resolver',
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

# Tests with threads are plain programs named thread_<name>.c, because Criterion runs no tests under
# ThreadSanitizer.
io_thread_tests = [
    'channel',
    'liveness',
    'mailbox',
    'sorted_files',
]

foreach name : io_thread_tests
    test('thread_' + name,
        executable('thread_' + name, 'thread_' + name + '.c', dependencies: io_dep),
        suite: ['unit', 'io', 'threads'], timeout: 120)
endforeach
