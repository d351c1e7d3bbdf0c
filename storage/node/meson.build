sources = files(
    'agent.c',
    'damage.c',
    'defragment.c',
    'describe.c',
    'directory.c',
    'disk_watch.c',
    'drain.c',
    'evict.c',
    'past.c',
    'quantum.c', 'schedule.c',
    'store.c',
)
