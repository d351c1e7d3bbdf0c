cluster_sources = files(
    'txn/absent.c',
    'rpc/rpc.c',
    'txn/branch.c',
    'txn/change.c',
    'cluster.c',
    'dictionary/backfill.c',
    'dictionary/ddl.c',
    'dictionary/pin.c',
    'dictionary/row_count.c',
    'dictionary/schema.c',
    'dictionary/cow_map.c',
    'dictionary/statistics.c',
    'dictionary/use.c',
    'txn/committer.c',
    'txn/unique_entry.c',
    'rpc/sql_peer.c',
    'temp_table/temp_table.c',
    'temp_table/temp_table_index.c',
    'temp_table/temp_table_scan.c',
    'txn/lock_order.c',
    'scan/lock_scan.c',
    'txn/lock_wait.c',
    'txn/low_watermark.c',
    'txn/named_lock.c',
    'scan/overflow.c',
    'scan/positions.c',
    'rpc/probe.c',
    'rpc/reach.c',
    'rpc/refusal.c',
    'rpc/route.c',
    'scan/scan.c',
    'scan/scan_merge.c',
    'txn/sequence.c',
    'txn/snapshot.c',
    'scan/split.c',
    'rpc/backup_read.c',
    'txn/txn.c',
    'rpc/leader_check.c',
    'txn/write.c',
)

cluster_below = [wire_dep, row_dep, base_dep]
cluster_dep = declare_dependency(dependencies: cluster_below)
if cluster_sources.length() > 0
    cluster_lib = static_library('tessera_cluster', cluster_sources,
        c_args: frame_args, dependencies: cluster_below)
    cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: cluster_below)
endif
