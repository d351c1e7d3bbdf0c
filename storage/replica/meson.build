sources = files(
    'backup_replica.c',
    'copy_fetch.c',
    'copy_send.c',
    'disks.c',
    'durable.c',
    'gap.c',
    'join.c',
    'pace.c',
    'leader_check.c',
    'leader_lease.c',
    'loan.c',
    'replica.c',
)
