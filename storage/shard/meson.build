sources = files(
    'bulk.c',
    'hand_over.c',
    'hand_over_hold.c',
    'shard.c',
    'shard_apply.c',
    'shard_copy.c',
    'shard_items.c',
    'shard_log.c',
    'shard_role.c',
    'shard_service.c',
    'warm_keys.c',
    'warm_up.c',
)
