sim_sources = files(
    'census.c',
    'checker.c',
    'column_client.c',
    'config_store.c',
    'cycle_client.c',
    'daemon_pause.c',
    'ddl_client.c',
    'applier_client.c',
    'atomicity_client.c',
    'binlog.c',
    'shop_client.c',
    'binlog_model.c',
    'bucket_checker.c',
    'bucket_client.c',
    'buckets.c',
    'bulk_client.c',
    'dictionary_checker.c',
    'disaster.c',
    'disk.c',
    'disk_trouble.c',
    'elastic.c',
    'election.c',
    'election_checker.c',
    'history.c',
    'host_model.c',
    'hosts.c',
    'job_crash.c',
    'link_cut.c',
    'level_checker.c',
    'lock_client.c',
    'lookup_client.c',
    'replicated_client.c',
    'members.c',
    'members_checker.c',
    'migration_checker.c',
    'migration_client.c',
    'mix_up.c',
    'node_memory.c',
    'order_client.c',
    'rebuild_client.c',
    'restart.c',
    'run.c',
    'seed_options.c',
    'oltp_client.c',
    'sim.c',
    'source_model.c',
    'sql_client.c',
    'sim_cluster.c',
    'sim_inspect.c',
    'sim_nodes.c',
    'sim_sql_node.c',
    'outage.c',
    'partition.c',
    'planned.c',
    'power.c',
    'upgrade.c',
    'workload.c',
    'nearest_client.c',
    'xa_client.c',
    'zones.c',
)

sim_below = [sql_dep, cluster_dep, meta_dep, binlog_dep, storage_dep, wire_dep, row_dep, base_dep]
sim_dep = declare_dependency(dependencies: sim_below)
if sim_sources.length() > 0
    sim_lib = static_library('tessera_sim', sim_sources, dependencies: sim_below)
    sim_dep = declare_dependency(link_with: sim_lib, dependencies: sim_below)
endif

# main.c is not part of the library, because tests link the library with their own main().
if fs.exists('main.c')
    sim_executable = executable('tessera-sim', 'main.c', dependencies: sim_dep)
endif
