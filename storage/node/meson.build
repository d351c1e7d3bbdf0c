sources = files(
    'agent.c',
    'damage.c',
    'defragment.c',
    'directory.c',
    'disk_watch.c',
    'drain.c',
    'evict.c',
    'quantum.c', 'schedule.c',
    'store.c',
)
