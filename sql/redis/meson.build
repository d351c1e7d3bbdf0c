sources = files(
    'client.c',
    'command_table.c',
    'connection_commands.c',
    'entries.c',
    'eviction.c',
    'expiry_commands.c',
    'group.c',
    'group_commit.c',
    'hash.c',
    'hash_commands.c',
    'key_commands.c',
    'keyspace.c',
    'multi.c',
    'reply.c',
    'row.c',
    'scan_commands.c',
    'script/api.c',
    'script/commands.c',
    'script/interpreter.c',
    'script/json.c',
    'script/library.c',
    'script/pattern.c',
    'script/values.c',
    'server_commands.c',
    'split_hash.c',
    'string_commands.c',
    'sweeper.c',
    'tables.c',
    'words.c',
)

# CJSON is linked statically, so that the linker can redirect some of its calls of Lua. That lets a
# script yield and be killed inside CJSON (script/interpreter.c). gold also looks for the wrappers on
# behalf of the shared BitOp, which never calls them, and a unit test without scripts has none.
below = declare_dependency(
    dependencies: [below, cc.find_library('lua5.1-cjson', static: true), cc.find_library('lua5.1-bitop'),
        dependency('lua5.1')],
    link_args: ['-Wl,--wrap=lua_next,--wrap=lua_pushlstring,--wrap=lua_rawgeti,--wrap=lua_rawseti',
        '-Wl,--allow-shlib-undefined'])
