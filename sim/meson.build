# main.c is not part of the library, because tests link the library with their own main().
sim_sources = files(
    'census.c',
    'run.c',
    'seed_options.c',
    'checker/bucket_checker.c',
    'checker/checker.c',
    'checker/dictionary_checker.c',
    'checker/election_checker.c',
    'checker/history.c',
    'checker/level_checker.c',
    'checker/members_checker.c',
    'cluster/census_client.c',
    'cluster/host_model.c',
    'cluster/log_gaps.c',
    'cluster/sim_cluster.c',
    'cluster/sim_inspect.c',
    'cluster/sim_nodes.c',
    'cluster/sim_sql_node.c',
    'core/backup_store.c',
    'core/config_store.c',
    'core/disk.c',
    'core/feature.c',
    'core/history_level.c',
    'core/node_memory.c',
    'core/sim.c',
    'core/sim_loop.c',
    'fault/daemon_pause.c',
    'fault/disaster.c',
    'fault/cluster_stop.c',
    'fault/lost_group.c',
    'fault/disk_trouble.c',
    'fault/election.c',
    'fault/failover.c',
    'fault/file_damage.c',
    'fault/history_end.c',
    'fault/job_crash.c',
    'fault/link_cut.c',
    'fault/mix_up.c',
    'fault/outage.c',
    'fault/partition.c',
    'fault/power.c',
    'fault/slow_disk.c',
    'operator/binlog.c',
    'operator/buckets.c',
    'operator/elastic.c',
    'operator/hosts.c',
    'operator/members.c',
    'operator/mixed_load.c',
    'operator/planned.c',
    'operator/restart.c',
    'operator/unequal.c',
    'operator/upgrade.c',
    'operator/zones.c',
    'workload/applier_client.c',
    'workload/atomicity_client.c',
    'workload/archivers.c',
    'workload/backup_client.c',
    'workload/binlog_model.c',
    'workload/bucket_client.c',
    'workload/bulk_client.c',
    'workload/cache_client.c',
    'workload/column_client.c',
    'workload/cycle_client.c',
    'workload/quota_client.c',
    'workload/ddl_client.c',
    'workload/expiry_client.c',
    'workload/join_client.c',
    'workload/savepoint_client.c',
    'workload/value_client.c',
    'workload/ring_client.c',
    'workload/key_client.c',
    'workload/lock_client.c',
    'workload/lookup_client.c',
    'workload/redis/maxmemory_client.c',
    'workload/survivor_client.c',
    'workload/migration_checker.c',
    'workload/migration_client.c',
    'workload/mixed_client.c',
    'workload/monitor_client.c',
    'workload/nearest_client.c',
    'workload/oltp_client.c',
    'workload/past_client.c',
    'workload/order_client.c',
    'workload/rebuild_client.c',
    'workload/redis/redis_exchange.c',
    'workload/redis/redis_workload.c',
    'workload/replicated_client.c',
    'workload/shop_client.c',
    'workload/source_model.c',
    'workload/restore_client.c',
    'workload/sql_client.c',
    'workload/undo_client.c',
    'workload/upgrade_client.c',
    'workload/variant_client.c',
    'workload/workload.c',
    'workload/xa_client.c',
)

sim_below = [sql_dep, cluster_dep, meta_dep, binlog_dep, storage_dep, wire_dep, row_dep, base_dep]
sim_lib = static_library('tessera_sim', sim_sources, dependencies: sim_below)
sim_dep = declare_dependency(link_with: sim_lib, dependencies: sim_below)

# The files with planted faults are compiled a second time (core/planted_fault.h). A program that
# links this whole library takes none of their normal objects from the other libraries.
# Reading the list makes meson repeat the search whenever the list changes.
planted_fault_names = []
foreach line : fs.read('core/planted_faults.def').split('\n')
    if line.startswith('FAULT(')
        planted_fault_names += line.split('"')[1]
    endif
endforeach
planted_sources = files('core/planted_fault.c')
foreach dir : ['base', 'row', 'wire', 'storage', 'binlog', 'meta', 'cluster', 'sql', 'tool', 'sim']
    planted_sources += files(run_command('sh', '-c', 'cd "$0" && grep -rlw --include="*.c" PLANTED "$1" | sort',
        meson.current_source_dir(), '..' / dir, check: true).stdout().split())
endforeach
# -O1 compiles faster. The first compilation has already reported the warnings.
planted_lib = static_library('planted_faults', planted_sources,
    c_args: ['-include', 'sim/core/planted_fault.h', '-w'],
    override_options: get_option('optimization') == '2' ? ['optimization=1'] : [],
    dependencies: sim_below, build_by_default: false)
# This part is enough for the unit tests of the redo log.
planted_redo_objects = planted_lib.extract_objects('core/planted_fault.c', '../storage/log/redo.c')
