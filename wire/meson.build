wire_sources = files(
    'binlog_state.c',
    'bucket_set.c',
    'bundle.c',
    'configuration.c',
    'controller_list.c',
    'host.c',
    'join.c',
    'leader.c',
    'link_plan.c',
    'lock_report.c',
    'member.c',
    'message.c',
    'node_clock.c',
    'pack.c',
    'past.c',
    'past_level.c',
    'record.c',
    'step.c',
    'unreached.c',
)

wire_below = [row_dep, base_dep]
wire_lib = static_library('tessera_wire', wire_sources, dependencies: wire_below)
wire_dep = declare_dependency(link_with: wire_lib, dependencies: wire_below)
