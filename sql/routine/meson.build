sources = files(
    'call.c',
    'compile.c',
    'condition.c',
    'define.c',
    'enter.c',
    'event.c',
    'function.c',
    'insert_loop.c',
    'rights.c',
    'rows.c',
    'run.c',
    'trigger.c',
)
