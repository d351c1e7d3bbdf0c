row_sources = files(
    'arithmetic.c',
    'convert.c',
    'decimal.c',
    'json.c',
    'json_order.c',
    'json_print.c',
    'json_tags.c',
    'key.c',
    'key_list.c',
    'mysql_error.c',
    'number_text.c',
    'partition.c',
    'program/builder.c',
    'program/collect.c',
    'program/print.c',
    'program/program.c',
    'program/run.c',
    'row.c',
    'stub.c',
    'table.c',
    'table_codec.c',
    'table_constraint.c',
    'table_stored.c',
    'temporal.c',
    'temporal_text.c',
    'text/charset.c',
    'text/charset_codes.c',
    'text/collation.c',
    'text/collation_codes.c',
    'text/collation_elements.c',
    'text/collation_list.c',
    'text/like.c',
    'text/search.c',
    'text/words.c',
    'type.c',
    'value.c',
    'value_text.c',
)

# Weights of Perl's copy of the DUCET; the script asks Perl where that is.
collation_tables = custom_target('collation_tables',
    output: 'collation_tables.c',
    command: [find_program('python3'), files('text/collation_tables.py')],
    depend_files: files('text/collation_tables.py', 'text/unicode_old.def'),
    capture: true)

# Codes of characters, from Python's codecs.
charset_tables = custom_target('charset_tables',
    output: 'charset_tables.c',
    command: [find_program('python3'), files('text/charset_tables.py')],
    depend_files: files('text/charset_tables.py'),
    capture: true)

row_below = [base_dep, dependency('icu-uc'), dependency('icu-i18n'), dependency('gmp')]
row_lib = static_library('tessera_row', row_sources, collation_tables, charset_tables,
    c_args: frame_args, dependencies: row_below)
row_dep = declare_dependency(link_with: row_lib, dependencies: row_below)
