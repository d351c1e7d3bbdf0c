# format/ is a library of its own, because sql/ and the tool use it without the rest.
binlog_format_sources = files(
    'format/change.c',
    'format/column.c',
    'format/describe.c',
    'format/event_decode.c',
    'format/event_encode.c',
    'format/gtid.c',
    'format/hidden.c',
    'format/journal.c',
    'format/json_decode.c',
    'format/json_diff.c',
    'format/json_encode.c',
    'format/query.c',
    'format/row_limits.c',
    'format/rows.c',
    'format/table_map.c',
    'format/unpacker.c',
    'format/value.c',
    'format/variable.c',
)

binlog_sources = files(
    'stream/changes.c',
    'stream/fetcher.c',
    'stream/merger.c',
    'stream/merger_checkpoint.c',
    'stream/relay.c',
    'stream/spilled.c',
    'stream/spool.c',
    'stream/stream_node.c',
    'stream/tie_order.c',
    'render/image.c',
    'render/render.c',
    'schema/stream_schema.c',
    'file/append.c',
    'file/checkpoint.c',
    'file/copy.c',
    'file/files.c',
    'file/membership.c',
    'file/requests.c',
    'file/retention.c',
    'file/spill.c',
    'file/tail.c',
)

binlog_format_below = [row_dep, base_dep]
binlog_format_lib = static_library('tessera_binlog_format', binlog_format_sources,
    c_args: frame_args, dependencies: binlog_format_below)
binlog_format_dep = declare_dependency(link_with: binlog_format_lib, dependencies: binlog_format_below)

binlog_below = [binlog_format_dep, storage_dep, wire_dep, row_dep, base_dep]
binlog_lib = static_library('tessera_binlog', binlog_sources,
    c_args: frame_args, dependencies: binlog_below)
binlog_dep = declare_dependency(link_with: binlog_lib, dependencies: binlog_below)
