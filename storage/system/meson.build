sources = files(
    'clock.c',
    'deadlock.c',
    'horizon.c',
    'named_lock.c',
    'named_lock_expel.c',
    'past.c',
    'past_list.c',
    'past_thin.c',
    'sequence.c',
    'system_shard.c',
    'table_changes.c',
    'wait_edges.c',
)
