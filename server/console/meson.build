subdir('pages')

console_sources = files(
    'console.c',
    'exchange.c',
    'health_api.c',
    'history.c',
    'journal.c',
    'login_api.c',
    'logins.c',
    'monitor.c',
    'routes.c',
    'sql_api.c',
    'sql_job.c',
    'static_files.c',
    'web_server.c',
)
console_sources += custom_target('embedded_files',
    input: console_pages,
    output: 'embedded_files.c',
    command: [find_program('python3'), files('embed.py'), '@OUTPUT@', '@INPUT@'])

# Only the tool links this library.
console_lib = static_library('tessera_console', console_sources, c_args: frame_args, dependencies: io_dep)
console_dep = declare_dependency(link_with: console_lib)
