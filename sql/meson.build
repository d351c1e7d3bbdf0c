# Each module is a static library that is linked to the modules before it in this list. The order is
# that of docs/internals/modules.md. A module's meson.build sets `sources`, and adds its generated
# files to `objects` and `sql_headers`.
sql_headers = []
sql_pch = []
sql_dep = declare_dependency(dependencies: [
    cluster_dep, binlog_format_dep, row_dep, base_dep, dependency('icu-i18n')])
foreach module : ['common', 'parse', 'expr', 'function', 'bind', 'plan', 'exec', 'dml', 'explain', 'session',
                'catalog', 'query', 'ddl', 'routine', 'statement', 'keys', 'redis']
    below = sql_dep
    objects = []
    subdir(module)
    if module in ['expr', 'session'] # The later modules use the same header.
        sql_pch = pch[module]
    endif
    module_lib = static_library('tessera_sql_' + module, sources, sql_headers, c_pch: sql_pch,
        objects: objects, c_args: [frame_args, module in ['explain', 'ddl'] ? cold_args : []], dependencies: below)
    sql_dep = declare_dependency(link_with: module_lib, sources: sql_headers, dependencies: below)
endforeach
