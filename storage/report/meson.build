sources = files(
    'compare.c',
    'row_count.c',
    'table_sizes.c',
)
