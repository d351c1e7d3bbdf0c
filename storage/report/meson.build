sources = files(
    'cold_samples.c',
    'compare.c',
    'row_count.c',
    'table_sizes.c',
)
