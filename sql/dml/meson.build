sources = files(
    'array.c',
    'batch.c',
    'check.c',
    'copy.c',
    'dml.c',
    'insert.c',
    'modify.c',
    'partition.c',
    'reference.c',
    'row.c',
    'settle.c',
    'trigger.c',
)
