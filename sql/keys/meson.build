sources = files(
    'batch.c',
    'read.c',
    'statement.c',
    'target.c',
    'write.c',
)
