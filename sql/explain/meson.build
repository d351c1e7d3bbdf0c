sources = files(
    'explain.c',
    'fan_out.c',
    'json.c',
    'table.c',
)
