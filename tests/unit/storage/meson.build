# Each entry stands for <module>/test_<name>.c, which tests that part of storage/<module>/. Its
# program is named test_<module>_<name>.
foreach name : [
    'fragment',
    'fragment_collect',
    'fragment_commit',
    'fragment_inverted',
    'fragment_reclaim',
    'fragment_scan',
    'hash_index',
    'lock',
    'memory',
    'ordered_index',
    'range_lock',
    'schema',
    'version',
]
    test('rows/' + name,
        executable('test_rows_' + name, 'rows/test_' + name + '.c',
            dependencies: [storage_dep, criterion_dep]),
        suite: ['unit', 'storage'], timeout: 120)
endforeach

# The tests of the log run on a fake disk, with a model of the data that must survive a crash.
log_world_lib = static_library('log_world', 'fake_disk.c', 'log_history.c', 'log_world.c', dependencies: storage_dep)
foreach name : ['checkpoint', 'log_tail', 'record', 'recovery', 'redo']
    test('log/' + name,
        executable('test_log_' + name, 'log/test_' + name + '.c',
            objects: name == 'recovery' ? planted_redo_objects : [],
            link_with: log_world_lib, dependencies: [storage_dep, criterion_dep]),
        suite: ['unit', 'storage'], timeout: 300)
endforeach

test('lsm/tree',
    executable('test_lsm_tree', 'lsm/test_tree.c', 'lsm/tree_world.c', dependencies: [storage_dep, criterion_dep]),
    suite: ['unit', 'storage'], timeout: 300)
test('rows/fragment_cache',
    executable('test_rows_fragment_cache', 'rows/test_fragment_cache.c', 'lsm/tree_world.c',
        dependencies: [storage_dep, criterion_dep]),
    suite: ['unit', 'storage'], timeout: 300)

# The tests of shards drive whole storage nodes by sending them events.
shard_world_lib = static_library('shard_world', 'shard_world.c', dependencies: storage_dep)
shard_tests = {
    'feed/feed': 'feed/test_feed.c',
    'shard/hand_over': 'shard/test_hand_over.c',
    'node/disk_watch': 'node/test_disk_watch.c',
    'node/evict': 'node/test_evict.c',
    'node/restart': 'node/test_restart.c',
    'move/retirement': 'move/test_retirement.c',
    'shard/shard': 'shard/test_shard.c',
    'shard/range_repair': 'shard/test_range_repair.c',
    'shard/cold_passes': 'shard/test_cold_passes.c',
    'move/cut_over': 'move/test_cut_over.c',
    'move/export': 'move/test_export.c',
    'replica/copy': 'replica/test_copy.c',
    'replica/leader_lease': 'replica/test_leader_lease.c',
    'replica/loan': 'replica/test_loan.c',
    'replica/replica': 'replica/test_replica.c',
    'rows/outcome': 'rows/test_outcome.c',
    'state/gathering': 'state/test_gathering.c',
    'system/deadlock': 'system/test_deadlock.c',
    'system/named_lock': 'system/test_named_lock.c',
    'system/past': 'system/test_past.c',
    'system/system_shard': 'system/test_system_shard.c',
    'txn/branch': 'txn/test_branch.c',
    'txn/bucket_use': 'txn/test_bucket_use.c',
    'txn/chain': 'txn/test_chain.c',
    'txn/inheritance': 'txn/test_inheritance.c',
    'txn/inherited_range': 'txn/test_inherited_range.c',
    'txn/orphan_resolver': 'txn/test_orphan_resolver.c',
    'txn/long_read': 'txn/test_long_read.c',
    'txn/participant_job': 'txn/test_participant_job.c',
    'txn/participant': 'txn/test_participant.c',
    'txn/participant_limit': 'txn/test_participant_limit.c',
    'txn/participant_load': 'txn/test_participant_load.c',
    'txn/participant_range': 'txn/test_participant_range.c',
    'txn/participant_scope': 'txn/test_participant_scope.c',
    'txn/reclaim': 'txn/test_reclaim.c',
}
foreach name, source : shard_tests
    test(name,
        executable('test_' + name.underscorify(), source,
            link_with: [shard_world_lib, log_world_lib], dependencies: [storage_dep, criterion_dep]),
        suite: ['unit', 'storage'], timeout: 300)
endforeach

test('lsm/files',
    executable('test_lsm_files', 'lsm/test_files.c', dependencies: [storage_dep, criterion_dep]),
    suite: ['unit', 'storage'], timeout: 120)
