sources = files(
    'error.c',
    'primary_key.c',
    'quote.c',
    'redact.c',
    'reference.c',
    'stack.c',
)
