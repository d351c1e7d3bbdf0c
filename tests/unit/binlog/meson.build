# The tests of binlog/ are one program, because linking takes longer than they do.
binlog_tests = files(
    'file/files_world.c',
    'file/test_files.c',
    '../../fuzz/fuzz_binlog.c',
    'format/test_events.c',
    'format/test_gtid.c',
    'render/test_render.c',
    'stream/test_merger.c',
)
mysql_binlog = source_root / 'tests' / 'fuzz' / 'binlog' / 'mysql84'

test('binlog',
    executable('test_binlog', binlog_tests, dependencies: [binlog_dep, criterion_dep],
        c_args: ['-DMYSQL_BINLOG_PATH="@0@"'.format(mysql_binlog)]),
    suite: ['unit', 'binlog'], timeout: 120)
