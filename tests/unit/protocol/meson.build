# Each entry stands for test_<name>.c, which tests protocol/<name>.c.
protocol_tests = [
    'http/http',
    'mysql/compression',
    'mysql/connection',
    'mysql/conversation',
    'mysql/login',
    'mysql/packet',
    'mysql/parameter',
    'mysql/replica_client',
    'mysql/reply',
    'mysql/reply_row',
    'mysql/scramble',
]

foreach name : protocol_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            dependencies: [protocol_dep, criterion_dep]),
        suite: ['unit', 'protocol'], timeout: 120)
endforeach

# Runs the protocol fuzzer's seed inputs once each, in a program that does not need libFuzzer.
test('replay',
    executable('replay_protocol', '../../fuzz/fuzz_protocol.c', '../../fuzz/replay.c',
        dependencies: [protocol_dep]),
    args: files(
        '../../fuzz/protocol/attributes',
        '../../fuzz/protocol/change_user',
        '../../fuzz/protocol/commands',
        '../../fuzz/protocol/infile',
        '../../fuzz/protocol/login_full',
        '../../fuzz/protocol/login_tls',
        '../../fuzz/protocol/compressed_packets',
    ),
    suite: ['unit', 'protocol'], timeout: 120)
test('replay_http',
    executable('replay_http', '../../fuzz/fuzz_http.c', '../../fuzz/replay.c', dependencies: [protocol_dep]),
    args: files('../../fuzz/http/batch', '../../fuzz/http/pk_read', '../../fuzz/http/skipped'),
    suite: ['unit', 'protocol'], timeout: 120)
