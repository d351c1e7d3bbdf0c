sources = files(
    'batch.c',
    'read.c',
    'search.c',
    'statement.c',
    'target.c',
    'write.c',
)
