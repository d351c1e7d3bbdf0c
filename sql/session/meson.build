sources = files(
    'frame.c',
    'named_lock.c',
    'plan_cache.c',
    'quota.c',
    'session.c',
    'settings.c',
    'switch.c',
    'table_use.c',
    'tally.c',
    'user_variable.c',
    'variable.c',
)
