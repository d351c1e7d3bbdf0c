cluster_sources = files(
    'absent.c',
    'ask.c',
    'branch.c',
    'change.c',
    'cluster.c',
    'dictionary/backfill.c',
    'dictionary/ddl.c',
    'dictionary/schema.c',
    'dictionary/shelf.c',
    'dictionary/statistics.c',
    'dictionary/use.c',
    'ending.c',
    'entry.c',
    'fellow.c',
    'local.c',
    'local_index.c',
    'local_scan.c',
    'lock_order.c',
    'lock_scan.c',
    'lock_wait.c',
    'mark.c',
    'named_lock.c',
    'overflow.c',
    'positions.c',
    'refusal.c',
    'route.c',
    'scan.c',
    'scan_merge.c',
    'sequence.c',
    'snapshot.c',
    'split.c',
    'spread.c',
    'txn.c',
    'witness.c',
    'write.c',
)

cluster_below = [wire_dep, row_dep, base_dep]
cluster_dep = declare_dependency(dependencies: cluster_below)
if cluster_sources.length() > 0
    cluster_lib = static_library('tessera_cluster', cluster_sources,
        c_args: frame_args, dependencies: cluster_below)
    cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: cluster_below)
endif
