row_sources = files(
    'type/arithmetic.c',
    'type/convert.c',
    'type/decimal.c',
    'json/json.c',
    'json/json_build.c',
    'json/json_order.c',
    'json/json_print.c',
    'json/json_tags.c',
    'format/branch_name.c',
    'format/key.c',
    'format/key_list.c',
    'mysql_error.c',
    'type/number_text.c',
    'table/partition.c',
    'program/builder.c',
    'program/collect.c',
    'program/print.c',
    'program/program.c',
    'program/run.c',
    'format/row.c',
    'format/row_layout.c',
    'format/shard_key.c',
    'format/stub.c',
    'table/dictionary_table.c',
    'table/table.c',
    'table/table_codec.c',
    'table/table_constraint.c',
    'table/table_slots.c',
    'table/table_stored.c',
    'type/temporal.c',
    'type/temporal_text.c',
    'text/charset.c',
    'text/charset_codes.c',
    'text/collation.c',
    'text/collation_codes.c',
    'text/collation_elements.c',
    'text/collation_list.c',
    'text/like.c',
    'text/search.c',
    'text/words.c',
    'type/type.c',
    'type/value.c',
    'type/value_text.c',
)

# Generates the collation weights from the Unicode table (DUCET) that is installed with Perl.
collation_tables = custom_target('collation_tables',
    output: 'collation_tables.c',
    command: [find_program('python3'), files('text/collation_tables.py')],
    depend_files: files('text/collation_tables.py', 'text/unicode_old.def'),
    capture: true)

# Generates the conversion tables of the East Asian character sets from Python's codecs.
charset_tables = custom_target('charset_tables',
    output: 'charset_tables.c',
    command: [find_program('python3'), files('text/charset_tables.py')],
    depend_files: files('text/charset_tables.py'),
    capture: true)

row_below = [base_dep, dependency('icu-uc'), dependency('icu-i18n'), dependency('gmp')]
row_lib = static_library('tessera_row', row_sources, collation_tables, charset_tables,
    c_args: frame_args, dependencies: row_below)
row_dep = declare_dependency(link_with: row_lib, dependencies: row_below)
