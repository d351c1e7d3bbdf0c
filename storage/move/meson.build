sources = files(
    'adopt.c',
    'blocker.c',
    'cut_over.c',
    'export.c',
    'import.c',
    'ledger.c',
    'move.c',
    'purge.c',
    'retirement.c',
    'stream.c',
    'walk.c',
)
