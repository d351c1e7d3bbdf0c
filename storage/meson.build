# Each module is a static library that is linked to the modules before it in this list. The order is
# that of docs/internals/modules.md. A module's meson.build sets `sources`.
storage_dep = declare_dependency(dependencies: [wire_dep, row_dep, base_dep])
foreach module : ['lsm', 'log', 'rows', 'state', 'replica', 'system', 'txn', 'move', 'feed', 'report', 'shard', 'node']
    subdir(module)
    module_lib = static_library('tessera_storage_' + module, sources, dependencies: storage_dep,
        c_pch: module in ['lsm', 'log', 'rows'] ? [] : pch['storage'])
    storage_dep = declare_dependency(link_with: module_lib, dependencies: storage_dep)
endforeach

# inspect.c looks into all modules. Only tests and the simulator call it.
storage_lib = static_library('tessera_storage', 'inspect.c', 'inspect_rows.c', 'inspect_tree.c', dependencies: storage_dep)
storage_dep = declare_dependency(link_with: storage_lib, dependencies: storage_dep)
