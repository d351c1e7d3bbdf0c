sources = files(
    'error.c',
    'primary_key.c',
    'quote.c',
    'reference.c',
)
