cluster_sources = files(
    'absent.c',
    'ask.c',
    'backfill.c',
    'branch.c',
    'change.c',
    'cluster.c',
    'ddl.c',
    'ending.c',
    'fellow.c',
    'local.c',
    'local_index.c',
    'local_scan.c',
    'mark.c',
    'named_lock.c',
    'positions.c',
    'refusal.c',
    'route.c',
    'scan.c',
    'schema.c',
    'sequence.c',
    'shelf.c',
    'snapshot.c',
    'split.c',
    'spread.c',
    'statistics.c',
    'txn.c',
    'witness.c',
    'write.c',
)

cluster_below = [wire_dep, row_dep, base_dep]
cluster_dep = declare_dependency(dependencies: cluster_below)
if cluster_sources.length() > 0
    cluster_lib = static_library('tessera_cluster', cluster_sources, dependencies: cluster_below)
    cluster_dep = declare_dependency(link_with: cluster_lib, dependencies: cluster_below)
endif
