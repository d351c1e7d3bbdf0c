sources = files(
    'backup_replica.c',
    'disks.c',
    'durable.c',
    'gap.c',
    'join.c',
    'pace.c',
    'leader_check.c',
    'replica.c',
)
