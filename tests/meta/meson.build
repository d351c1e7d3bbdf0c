# The file test_<name>.c tests meta/<name>.c. Schema changes need real shards and SQL daemons, so
# their tests are in tests/cluster/dictionary/test_ddl.c.
meta_tests = [
    'binlog',
    'bucket_map',
    'claim',
    'clocks',
    'decision',
    'election',
    'hosts',
    'membership',
    'move_plan',
    'placement',
    'reachability',
    'shape_plan',
    'upgrade',
    'verdict',
]

meta_world_lib = static_library('meta_world', 'meta_world.c', 'fake_store.c', dependencies: meta_dep)

foreach name : meta_tests
    test(name,
        executable('test_' + name, 'test_' + name + '.c', link_with: meta_world_lib,
            dependencies: [meta_dep, criterion_dep]),
        suite: ['unit', 'meta'], timeout: 120)
endforeach
