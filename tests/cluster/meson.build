# Each name is a file test_<name>.c here and the tests of cluster/<name>.c, in a pool of real machines.
cluster_tests = [
    'absent',
    'change',
    'cluster',
    'constraint',
    'ddl',
    'dictionary',
    'exchange',
    'fellow',
    'local',
    'named_lock',
    'number_limits',
    'overflow',
    'refusal',
    'restart',
    'schema',
    'sequence',
    'snapshot',
    'spread',
    'txn',
]

realm_lib = static_library('realm', 'realm.c', 'realm_tables.c', '../meta/fake_store.c',
    '../storage/fake_disk.c', dependencies: [cluster_dep, storage_dep, meta_dep])

foreach name : cluster_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c', link_with: realm_lib,
            dependencies: [cluster_dep, storage_dep, meta_dep, criterion_dep]),
        suite: 'cluster', timeout: 300)
endforeach
