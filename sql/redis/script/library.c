/* library.c: the globals of a script, and the guards around Lua's standard functions.
 *
 *   (LIBRARY-1) A script sees only the names that this file lists. It has no files, no modules, no
 *       debug library, no environments, no coroutines, and no userdata with a metatable.
 *   (LIBRARY-2) Lua calls no hook inside a C function. Every function whose work could exceed one
 *       step (INTERPRETER-3) is therefore guarded or replaced.
 *   (LIBRARY-3) The globals and the libraries refuse assignments, as they do in Redis. That only
 *       catches mistakes, because the isolation of scripts rests on INTERPRETER-1.
 *
 * Most scripts use few libraries, so each is opened when the script first names it.
 */
#include <lauxlib.h>
#include <lua-bitop.h>
#include <lualib.h>
#include <math.h>

#include "sql/redis/script/script.h"

#define READ_ONLY_ERROR "Attempt to modify a readonly table"

struct slice script_check_string(lua_State *lua, int index) {
    size_t size;
    const char *text = luaL_checklstring(lua, index, &size);
    return slice_of(text, size);
}

static void set_function(lua_State *lua, const char *name, lua_CFunction function) {
    lua_pushcfunction(lua, function);
    lua_setfield(lua, -2, name);
}

void script_guard(lua_State *lua, const char *name, lua_CFunction guard) {
    lua_getfield(lua, -1, name);
    lua_pushcclosure(lua, guard, 1);
    lua_setfield(lua, -2, name);
}

/* A direct call keeps the function's name in its error messages. It needs no upvalues. */
int script_call_guarded(lua_State *lua) { return lua_tocfunction(lua, lua_upvalueindex(1))(lua); }

/* A function with thousands of arguments may parse the same long string as a number each time. */
static int guard_arguments(lua_State *lua) {
    size_t bytes = 0;
    for (int i = lua_gettop(lua); i > 0; i--)
        if (lua_type(lua, i) == LUA_TSTRING) bytes += lua_objlen(lua, i);
    if (bytes > SCRIPT_BLOCK_BYTES_MAX) return luaL_error(lua, "the arguments are too long");
    return script_call_guarded(lua);
}

/* ---- tables that refuse assignments (LIBRARY-3) ---- */

static int refuse_assignment(lua_State *lua) { return luaL_error(lua, READ_ONLY_ERROR); }

/* Replaces the table on top of the stack by an empty one through which it can be read. */
static void make_read_only(lua_State *lua) {
    lua_newtable(lua);
    lua_createtable(lua, 0, 3);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    set_function(lua, "__newindex", refuse_assignment);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "__metatable");
    lua_setmetatable(lua, -2);
    lua_remove(lua, -2);
}

static int guard_setmetatable(lua_State *lua) {
    if (luaL_getmetafield(lua, 1, "__newindex")) {
        if (lua_tocfunction(lua, -1) == refuse_assignment) return refuse_assignment(lua);
        lua_pop(lua, 1);
    }
    return script_call_guarded(lua);
}

/* ---- basic functions ---- */

/* Lua computes the number of results in an int, which can overflow (CVE-2025-46817). */
static int unpack_elements(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    const int64_t first = luaL_optint(lua, 2, 1);
    const int64_t last = luaL_opt(lua, luaL_checkint, 3, (int)lua_objlen(lua, 1));
    if (last - first >= LUAI_MAXCSTACK) return luaL_error(lua, "too many results to unpack");
    const int count = (int)MAX(last - first + 1, (int64_t)0);
    luaL_checkstack(lua, count, "too many results to unpack");
    for (int64_t i = first; i <= last; i++) lua_rawgeti(lua, 1, (int)i);
    return count;
}

static int load_string(lua_State *lua) {
    const struct slice text = script_check_string(lua, 1);
    if (script_compile(lua, text, luaL_optstring(lua, 2, (const char *)text.data)) == 0) return 1;
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int guard_catch(lua_State *lua) {
    struct script_run *run = script_run_of(lua);
    const int count = script_call_guarded(lua);
    if (run->group->error != NULL) script_check(run); /* INTERPRETER-2 */
    if (!lua_toboolean(lua, 1)) script_name_error(lua);
    return count;
}

/* As in Redis, pcall returns the text of an error that redis.call has raised as a table. */
static int guard_pcall(lua_State *lua) {
    const int count = guard_catch(lua);
    if (!lua_toboolean(lua, 1) && script_get_field(lua, 2, "err", LUA_TSTRING)) lua_replace(lua, 2);
    return count;
}

/* ---- string ---- */

static int repeat_string(lua_State *lua) {
    const struct slice piece = script_check_string(lua, 1);
    const lua_Number count = floor(luaL_checknumber(lua, 2));
    const lua_Number wanted = count >= 1 && piece.size > 0 ? count * (lua_Number)piece.size : 0;
    const size_t size = (size_t)MIN(wanted, (lua_Number)SCRIPT_HEAP_BYTES_MAX);
    uint8_t *bytes = lua_newuserdata(lua, size);
    if (size > 0) memcpy(bytes, piece.data, piece.size);
    for (size_t done = piece.size; done < size; done *= 2)
        memcpy(bytes + done, bytes, MIN(done, size - done));
    script_push_string(lua, slice_of(bytes, size));
    return 1;
}

static int open_string(lua_State *lua) {
    luaopen_string(lua);
    set_function(lua, "find", script_find);
    set_function(lua, "match", script_match);
    set_function(lua, "gmatch", script_gmatch);
    set_function(lua, "gfind", script_gmatch);
    set_function(lua, "gsub", script_gsub);
    set_function(lua, "rep", repeat_string);
    script_guard(lua, "char", guard_arguments);
    script_guard(lua, "format", guard_arguments);
    return 1;
}

/* ---- table ----
 *
 * The length of a table with the keys 1, 2, 4, 8 and so on can be 2^29, so even a loop up to the
 * length must count its steps. Each lua_rawgeti is one (interpreter.c). */

static int check_length(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    return (int)MIN(lua_objlen(lua, 1), (size_t)INT_MAX - 1);
}

static void move_element(lua_State *lua, int from, int to) {
    lua_rawgeti(lua, 1, from);
    lua_rawseti(lua, 1, to);
}

static int insert_element(lua_State *lua) {
    const int end = check_length(lua) + 1, count = lua_gettop(lua);
    if (count != 2 && count != 3) return luaL_error(lua, "wrong number of arguments to 'insert'");
    const int place = count == 2 ? end : luaL_checkint(lua, 2);
    for (int i = end; i > place; i--) move_element(lua, i - 1, i);
    lua_rawseti(lua, 1, place);
    return 0;
}

static int remove_element(lua_State *lua) {
    const int last = check_length(lua), place = luaL_optint(lua, 2, last);
    if (place < 1 || place > last) return 0;
    lua_rawgeti(lua, 1, place);
    for (int i = place; i < last; i++) move_element(lua, i + 1, i);
    lua_pushnil(lua);
    lua_rawseti(lua, 1, last);
    return 1;
}

static int join_elements(lua_State *lua) {
    const int length = check_length(lua);
    const struct slice separator =
        lua_isnoneornil(lua, 2) ? SLICE_LITERAL("") : script_check_string(lua, 2);
    const int64_t first = luaL_optint(lua, 3, 1), last = luaL_optint(lua, 4, length);
    luaL_Buffer text;
    luaL_buffinit(lua, &text);
    for (int64_t i = first; i <= last; i++) {
        lua_rawgeti(lua, 1, (int)i);
        if (!lua_isstring(lua, -1))
            return luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'",
                              luaL_typename(lua, -1), (int)i);
        luaL_addvalue(&text);
        if (i < last) luaL_addlstring(&text, (const char *)separator.data, separator.size);
    }
    luaL_pushresult(&text);
    return 1;
}

static int largest_index(lua_State *lua) {
    lua_Number largest = 0;
    luaL_checktype(lua, 1, LUA_TTABLE);
    for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1))
        if (lua_type(lua, -2) == LUA_TNUMBER) largest = MAX(largest, lua_tonumber(lua, -2));
    lua_pushnumber(lua, largest);
    return 1;
}

/* Calls its upvalue with its two arguments, or compares them if that is nil. */
static int counted_callback(lua_State *lua) {
    script_step(script_run_of(lua));
    if (lua_isnil(lua, lua_upvalueindex(1))) {
        lua_pushboolean(lua, lua_lessthan(lua, 1, 2));
        return 1;
    }
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, 2, 1);
    return 1;
}

/* A callback that is a C function, or none at all, would run no instruction. */
static int guard_callback(lua_State *lua) {
    lua_settop(lua, 2);
    if (lua_isnil(lua, 2) || lua_iscfunction(lua, 2)) lua_pushcclosure(lua, counted_callback, 1);
    return script_call_guarded(lua);
}

static int guard_visit(lua_State *lua) {
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    return guard_callback(lua);
}

static int open_table(lua_State *lua) {
    luaopen_table(lua);
    set_function(lua, "insert", insert_element);
    set_function(lua, "remove", remove_element);
    set_function(lua, "concat", join_elements);
    set_function(lua, "maxn", largest_index);
    script_guard(lua, "sort", guard_callback);
    script_guard(lua, "foreach", guard_visit);
    script_guard(lua, "foreachi", guard_visit);
    return 1;
}

/* ---- math and bit ---- */

/* Lua's own generator is that of the C library, whose state all scripts would share. */
static int draw_number(lua_State *lua) {
    struct random *random = &script_run_of(lua)->random;
    const int count = lua_gettop(lua);
    if (count > 2) return luaL_error(lua, "wrong number of arguments");
    if (count == 0) {
        lua_pushnumber(lua, random_unit(random));
        return 1;
    }
    const int64_t low = count == 1 ? 1 : luaL_checkint(lua, 1), high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    lua_pushinteger(lua, low + (int64_t)random_below(random, (uint64_t)(high - low + 1)));
    return 1;
}

static int seed_numbers(lua_State *lua) {
    random_open(&script_run_of(lua)->random, (uint64_t)luaL_checkinteger(lua, 1));
    return 0;
}

static int open_math(lua_State *lua) {
    luaopen_math(lua);
    set_function(lua, "random", draw_number);
    set_function(lua, "randomseed", seed_numbers);
    script_guard(lua, "min", guard_arguments);
    script_guard(lua, "max", guard_arguments);
    return 1;
}

/* The library negates a negative width, which overflows for -2^31 (CVE-2024-31449). */
static int guard_tohex(lua_State *lua) {
    if (!lua_isnone(lua, 2)) {
        const lua_Number width = luaL_checknumber(lua, 2);
        lua_pushnumber(lua, width < -8 ? -8 : width < 8 ? width : 8);
        lua_replace(lua, 2);
    }
    return script_call_guarded(lua);
}

static int open_bit(lua_State *lua) {
    luaopen_bit(lua);
    script_guard(lua, "tohex", guard_tohex);
    script_guard(lua, "band", guard_arguments);
    script_guard(lua, "bor", guard_arguments);
    script_guard(lua, "bxor", guard_arguments);
    return 1;
}

/* ---- the globals (LIBRARY-1) ---- */

static const struct luaL_Reg libraries[] = {
    {"redis", script_open_api}, {"server", script_open_api}, {"string", open_string},
    {"table", open_table},      {"math", open_math},         {"cjson", script_open_json},
    {"bit", open_bit},
};

/* The basic functions, each with its guard or replacement, if it has one. */
static const struct luaL_Reg basics[] = {
    {"assert", NULL},
    {"collectgarbage", NULL},
    {"error", NULL},
    {"gcinfo", NULL},
    {"getmetatable", NULL},
    {"ipairs", NULL},
    {"loadstring", load_string},
    {"next", NULL},
    {"pairs", NULL},
    {"pcall", guard_pcall},
    {"rawequal", NULL},
    {"rawget", NULL},
    {"rawset", NULL},
    {"select", NULL},
    {"setmetatable", guard_setmetatable},
    {"tonumber", NULL},
    {"tostring", NULL},
    {"type", NULL},
    {"unpack", unpack_elements},
    {"xpcall", guard_catch},
    {"_VERSION", NULL},
};

/* Pushes the global with this name. Lua's libraries register themselves in the table of globals,
 * so that is the hidden table of the registry's field `_G` while one is opened. */
static bool push_global(lua_State *lua, struct slice name) {
    for (size_t i = 0; i < ARRAY_COUNT(basics); i++) {
        if (!slice_equal(name, slice_of_text(basics[i].name))) continue;
        lua_getfield(lua, LUA_REGISTRYINDEX, "_G");
        lua_getfield(lua, -1, basics[i].name);
        if (basics[i].func != NULL) lua_pushcclosure(lua, basics[i].func, 1);
        return true;
    }
    for (size_t i = 0; i < ARRAY_COUNT(libraries); i++) {
        if (!slice_equal(name, slice_of_text(libraries[i].name))) continue;
        lua_pushvalue(lua, LUA_GLOBALSINDEX);
        lua_getfield(lua, LUA_REGISTRYINDEX, "_G");
        lua_replace(lua, LUA_GLOBALSINDEX);
        lua_pushcfunction(lua, libraries[i].func);
        const int status = lua_pcall(lua, 0, 1, 0); /* Calls may be nested to Lua's limit. */
        lua_insert(lua, -2);
        lua_replace(lua, LUA_GLOBALSINDEX);
        if (status != 0) lua_error(lua);
        make_read_only(lua);
        return true;
    }
    return false;
}

/* The __index of the globals that the script has used so far. */
static int on_new_global(lua_State *lua) {
    const struct slice name = script_check_string(lua, 2);
    if (!push_global(lua, name))
        return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                          (const char *)name.data);
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, 1);
    return 1;
}

/* The __index of strings, until opening the string library replaces their metatable. */
static int on_string_method(lua_State *lua) {
    lua_getglobal(lua, "string");
    lua_pushvalue(lua, 2);
    lua_gettable(lua, -2);
    return 1;
}

void script_open_globals(lua_State *lua) {
    lua_pushcfunction(lua, luaopen_base);
    lua_call(lua, 0, 0);
    lua_pushvalue(lua, LUA_GLOBALSINDEX);
    lua_setfield(lua, LUA_REGISTRYINDEX, "_G");

    /* This string makes Lua allocate its buffer for concatenations. A script's first concatenation
     * could otherwise fill a new block with bytes that look like a hash part (INTERPRETER-5). */
    lua_pushfstring(lua, "%s%s", "a", "b");
    lua_createtable(lua, 0, 1);
    set_function(lua, "__index", on_string_method);
    lua_setmetatable(lua, -2);
    lua_pop(lua, 1);

    lua_createtable(lua, 0, 8);
    lua_createtable(lua, 0, 1);
    set_function(lua, "__index", on_new_global);
    lua_setmetatable(lua, -2);
    lua_pushvalue(lua, -1);
    make_read_only(lua);
    lua_pushvalue(lua, -1);
    lua_setfield(lua, -3, "_G");
    lua_replace(lua, LUA_GLOBALSINDEX);
}
