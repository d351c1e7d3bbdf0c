# Each name is a file test_<name>.c here and the tests of protocol/<name>.c.
protocol_tests = [
    'connection',
    'conversation',
    'login',
    'packet',
    'parameter',
    'reply',
    'reply_row',
    'scramble',
    'compression',
]

foreach name : protocol_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c',
            dependencies: [protocol_dep, criterion_dep]),
        suite: ['unit', 'protocol'], timeout: 120)
endforeach

# The fuzzer's seeds, without the fuzzer.
test('replay',
    executable('replay_protocol', '../fuzz/fuzz_protocol.c', '../fuzz/replay.c',
        dependencies: [protocol_dep]),
    args: files(
        '../fuzz/protocol/attributes',
        '../fuzz/protocol/change_user',
        '../fuzz/protocol/commands',
        '../fuzz/protocol/infile',
        '../fuzz/protocol/login_full',
        '../fuzz/protocol/login_tls',
        '../fuzz/protocol/compressed_packets',
    ),
    suite: ['unit', 'protocol'], timeout: 120)
