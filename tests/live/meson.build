# Each file of live tests is one test for meson, which runs it with pytest. A file may have two flags:
#   extended  It is slow or needs etc/packages-test-all.txt, so only `./runtests --all` runs it.
#   alone     It measures a response time or uses all processors, so no other test runs beside it.
live_tests = {
    'clients/drivers': ['extended'],
    'clients/frameworks': ['extended'],
    'clients/migration': ['extended'],
    'clients/mysql_tools': ['extended'],
    'clients/sysbench': ['extended', 'alone'],
    'clients/websites': ['extended'],
    'cluster/backup_reads': ['alone'],
    'cluster/deployment': [],
    'cluster/idle_cost': ['extended', 'alone'],
    'cluster/programs': [],
    'cluster/shared_listener': ['alone'],
    'cluster/shared_settings': [],
    'cluster/supervisor': [],
    'cluster/tessera_command': [],
    'docs/user_pages': [],
    'failures/durability': ['extended'],
    'failures/failover': ['extended', 'alone'],
    'failures/host_failure': ['alone'],
    'failures/recovery': ['extended'],
    'failures/redo_directory': [],
    'failures/restart': [],
    'limits/account_memory': [],
    'limits/full_memory': [],
    'limits/large_data': ['extended', 'alone'],
    'limits/limits': [],
    'limits/long_values': ['extended'],
    'limits/quotas': [],
    'limits/yielding': ['extended'],
    'schema/alter_table': [],
    'schema/alter_under_load': ['extended'],
    'schema/exchange_partition': [],
    'schema/foreign_keys': ['extended'],
    'schema/metadata_locks': [],
    'security/fuzz': ['extended'],
    'security/hardening': [],
    'security/hostile_clients': ['extended'],
    'security/local_users': [],
    'security/logins': [],
    'security/privileges': [],
    'security/statement_privileges': [],
    'sql/differential': ['extended'],
    'sql/events': ['extended'],
    'sql/full_text': ['extended'],
    'sql/grammar': [],
    'sql/manual': [],
    'sql/plan_cost': [],
    'sql/spatial': [],
    'transactions/bank': ['extended'],
    'transactions/contention': ['alone'],
    'transactions/isolation': [],
    'transactions/kill': ['extended'],
    'transactions/lock_memory': [],
    'transactions/lock_order': ['extended'],
    'transactions/named_locks': [],
    'transactions/range_locks': ['extended'],
    'transactions/session_cleanup': [],
    'transactions/table_locks': [],
    'transactions/upserts': [],
    'transactions/xa': ['extended'],
}

pytest = ['-m', 'pytest', '-q']
foreach name, flags : live_tests
    test(name, python, args: [pytest, files(fs.parent(name) / 'test_' + fs.name(name) + '.py')],
        depends: [server_executables, sim_executable, bench_canned, bench_replay], env: live_env, workdir: source_root,
        suite: 'extended' in flags ? ['live', 'extended'] : ['live'],
        is_parallel: 'alone' not in flags, priority: 'alone' in flags ? -10 : 20, timeout: 600)
endforeach

# Each folder of the SQL suite is one test for meson, so that the folders run in parallel.
foreach folder : ['queries', 'tables', 'changes', 'functions', 'sessions', 'programs', 'accounts']
    test('suite/' + folder, python, args: [pytest, files('sql/test_suite.py'), '--matching', '[' + folder + '/'],
        depends: server_executables, env: live_env, workdir: source_root,
        suite: 'sql-suite', priority: 60, timeout: 600)
endforeach
