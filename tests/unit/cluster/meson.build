# An entry <dir>/<name> stands for <dir>/test_<name>.c, which tests that part of cluster/. The tests
# run against the real state machines of the storage nodes and of the controller (fixture.c).
cluster_tests = [
    'txn/absent',
    'txn/bulk',
    'txn/change',
    'txn/classes',
    'txn/durable',
    'txn/floor',
    'txn/lazy_commit',
    'cluster',
    'dictionary/backfill',
    'dictionary/constraint',
    'dictionary/ddl',
    'dictionary/dictionary',
    'dictionary/exchange',
    'dictionary/index_check',
    'dictionary/jobs',
    'dictionary/new_shard',
    'expiry/insert_limit',
    'rpc/sql_peer',
    'temp_table/temp_table',
    'txn/low_watermark',
    'txn/named_lock',
    'txn/nearest',
    'number_limits',
    'scan/overflow',
    'scan/scan_divide',
    'txn/reroute',
    'txn/row_cache',
    'rpc/reach',
    'rpc/refusal',
    'rpc/route_map',
    'replicated/table_copy',
    'restart',
    'dictionary/schema',
    'dictionary/store',
    'txn/sequence',
    'txn/snapshot',
    'rpc/follower_read',
    'txn/txn',
]

fixture_lib = static_library('cluster_fixture', 'fixture.c', 'fixture_tables.c', 'fixture_moves.c',
    '../meta/fake_store.c', '../sql/spill_memory.c',
    '../storage/fake_disk.c', dependencies: [cluster_dep, storage_dep, meta_dep])

foreach name : cluster_tests
    test(name,
        executable('test_' + fs.name(name), fs.parent(name) / 'test_' + fs.name(name) + '.c',
            link_with: fixture_lib,
            dependencies: [cluster_dep, storage_dep, meta_dep, criterion_dep]),
        suite: ['unit', 'cluster'], timeout: 300)
endforeach
