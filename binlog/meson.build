# format/ is a library of its own, because sql/ and the tool use it without the rest.
binlog_format_sources = files(
)

binlog_sources = files(
    'stream/changes.c',
    'stream/feed.c',
    'stream/merger.c',
    'stream/merger_checkpoint.c',
    'stream/stream_node.c',
    'stream/tie_order.c',
)

binlog_format_below = [row_dep, base_dep]
binlog_format_dep = declare_dependency(dependencies: binlog_format_below)
if binlog_format_sources.length() > 0
    binlog_format_lib = static_library('tessera_binlog_format', binlog_format_sources,
        c_args: frame_args, dependencies: binlog_format_below)
    binlog_format_dep = declare_dependency(link_with: binlog_format_lib,
        dependencies: binlog_format_below)
endif

binlog_below = [binlog_format_dep, storage_dep, wire_dep, row_dep, base_dep]
binlog_dep = declare_dependency(dependencies: binlog_below)
if binlog_sources.length() > 0
    binlog_lib = static_library('tessera_binlog', binlog_sources,
        c_args: frame_args, dependencies: binlog_below)
    binlog_dep = declare_dependency(link_with: binlog_lib, dependencies: binlog_below)
endif
