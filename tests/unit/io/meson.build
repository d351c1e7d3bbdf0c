# The file test_<name>.c tests io/<name>.c.
io_tests = [
    'background',
    'certificate',
    'cgroup',
    'channel',
    'config_store',
    'data_file',
    'direct_write',
    'disk',
    'distrust',
    'entropy',
    'file',
    'host_load',
    'log',
    'loop',
    'memory',
    'ownership',
    'resolver',
    'rsa',
    'socket',
    'tls',
    'socket_owner',
    'topology',
]

# The functions that a test replaces.
io_wrapped = {
    'background': ['clock_gettime', 'usleep', 'sync_file_range'],
    'direct_write': ['clock_monotonic_us', 'fdatasync', 'ownership_open_at', 'uring_open', 'uring_close', 'uring_write', 'uring_take'],
}

# qemu-user cannot run the suite `native`. It has neither robust futexes nor sock_diag, and its version
# 7.2 aborts when the child of a fork starts a thread.
foreach name : io_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c',
            link_args: name in io_wrapped ? ['-Wl,--wrap=' + ',--wrap='.join(io_wrapped[name])] : [],
            dependencies: [io_dep, criterion_dep]),
        suite: ['unit', 'io', name in ['log', 'socket_owner'] ? ['native'] : []], timeout: 120)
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
        suite: ['unit', 'io', 'threads', name == 'liveness' ? ['native'] : []], timeout: 120)
endforeach
