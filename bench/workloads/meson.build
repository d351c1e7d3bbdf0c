workloads_sources = files(
    'check.c',
    'client.c',
    'data_set_redis.c',
    'data_set_sql.c',
    'features.c',
    'hopsfs.c',
    'hopsfs_data.c',
    'key_batch.c',
    'key_library.c',
    'key_redis.c',
    'key_text.c',
    'keys.c',
    'loader.c',
    'redis_link.c',
    'report.c',
    'run.c',
    'server_cpu.c',
    'stages.c',
    'statement.c',
    'sysbench.c',
    'tpcc.c',
    'tpcc_data.c',
    'tpch.c',
    'tpch_data.c',
    'tpch_queries.c',
    'tpch_reference.c',
)

workloads_below = [tool_dep, client_dep, dependency('hiredis', include_type: 'system')]
workloads_lib = static_library('tessera_workloads', workloads_sources, c_args: frame_args,
    dependencies: workloads_below)
workloads_dep = declare_dependency(link_with: workloads_lib, dependencies: workloads_below)
