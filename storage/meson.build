# Each module is a static library that is linked to the modules before it in this list. The order is
# that of docs/internals/modules.md. A module's meson.build sets `sources`.
storage_dep = declare_dependency(dependencies: [wire_dep, row_dep, base_dep])
foreach module : ['log', 'rows', 'state', 'replica', 'system', 'txn', 'move', 'feed']
    subdir(module)
    module_lib = static_library('tessera_storage_' + module, sources, dependencies: storage_dep)
    storage_dep = declare_dependency(link_with: module_lib, dependencies: storage_dep)
endforeach

# The state machines of a shard and of a storage node use all the modules above.
storage_lib = static_library('tessera_storage',
    'agent.c',
    'compare.c',
    'table_sizes.c',
    'directory.c',
    'disk_watch.c',
    'drain.c',
    'hand_over.c',
    'hand_over_hold.c',
    'inspect.c',
    'row_count.c',
    'schedule.c',
    'shard.c',
    'shard_apply.c',
    'shard_items.c',
    'shard_log.c',
    'shard_role.c',
    'shard_service.c',
    'store.c',
    dependencies: storage_dep)
storage_dep = declare_dependency(link_with: storage_lib, dependencies: storage_dep)
