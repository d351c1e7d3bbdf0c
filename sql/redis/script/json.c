/* json.c: the library cjson of a script, which is Lua CJSON behind guards.
 *
 * CJSON builds its output with malloc, computes its size in an int (CVE-2022-24834), and ends the
 * process if that fails. A value is therefore measured before it is encoded. Its recursion has only
 * the limit that a script sets, so the guards refuse a limit above the default.
 */
#include <lauxlib.h>
#include <lua-cjson.h>

#include "sql/common/stack.h"
#include "sql/redis/script/script.h"

#define DEPTH_MAX 1000
/* The longest text of a number, in quotes and with a separator. */
#define SCALAR_BYTES_MAX 26
#define NULL_BYTES       5
#define ESCAPE_BYTES     6

/* The upvalues of the guards of encode and decode. */
enum { CONVERTER = 1, SPARSE_SETTINGS };

struct measure {
    struct script_run *run;
    /* CJSON fills the gaps of an array with nulls, up to `safe` elements or `ratio` times the
     * number of the others. A ratio of 0 means no limit. */
    lua_Number ratio, safe;
    size_t bytes;
};

static void add_bytes(struct measure *measure, size_t bytes) {
    measure->bytes += bytes;
    if (measure->bytes > SCRIPT_BLOCK_BYTES_MAX) script_need_memory(measure->run, measure->bytes);
}

static void measure_scalar(lua_State *lua, int index, struct measure *measure) {
    if (lua_type(lua, index) != LUA_TSTRING) {
        add_bytes(measure, SCALAR_BYTES_MAX);
        return;
    }
    const struct slice text = script_check_string(lua, index);
    size_t bytes = 3;
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t byte = text.data[i];
        bytes += byte < ' ' || byte == 0x7f ? ESCAPE_BYTES
                                            : 1u + (byte == '"' || byte == '\\' || byte == '/');
    }
    add_bytes(measure, bytes);
}

/* Adds an upper bound of the size of the value on top of the stack. A table that occurs twice is
 * counted twice, as it is encoded twice. */
static void measure_value(lua_State *lua, struct measure *measure, uint32_t depth) {
    if (!lua_istable(lua, -1)) {
        measure_scalar(lua, -1, measure);
        return;
    }
    if (depth > DEPTH_MAX || !lua_checkstack(lua, 3) ||
        stack_is_below(stack_floor(measure->run->group->waiter)))
        luaL_error(lua, "Cannot serialise, excessive nesting (%d)", (int)depth);
    lua_Number count = 0, largest = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), count++) {
        const lua_Number index = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        largest = MAX(largest, index);
        /* The keys of an array are not printed, but it may still turn out to be an object. */
        if (index == count + 1)
            add_bytes(measure, sizeof "\"1048576\":");
        else
            measure_scalar(lua, -2, measure);
        measure_value(lua, measure, depth + 1);
    }
    if (measure->ratio > 0) largest = MIN(largest, MAX(count * measure->ratio, measure->safe));
    const lua_Number gaps = MIN(MAX(largest - count, 0.0), (lua_Number)SCRIPT_HEAP_BYTES_MAX);
    add_bytes(measure, 3 + NULL_BYTES * (size_t)gaps);
}

/* Calls a function of CJSON that may hold `bytes` from malloc (INTERPRETER-4). They are charged to
 * the connection, because any number of scripts can be suspended inside CJSON. */
static int call_json(lua_State *lua, int argument_count, struct slice input, size_t bytes) {
    struct script_run *run = script_run_of(lua);
    struct chunk_source *source = run->group->client->options.source;
    script_need_memory(run, bytes);
    meter_charge(source, bytes);
    run->json_bytes = bytes;
    run->is_in_json = true;
    run->json_input = input;
    const int status = lua_pcall(lua, argument_count, 1, 0);
    run->is_in_json = false;
    run->json_input = SLICE_EMPTY;
    run->json_bytes = 0;
    meter_refund(source, bytes);
    script_check(run);
    return status == 0 ? 1 : luaL_error(lua, "%s", lua_tostring(lua, -1));
}

static int convert(lua_State *lua, struct slice input, size_t bytes) {
    lua_pushvalue(lua, lua_upvalueindex(CONVERTER));
    lua_pushvalue(lua, 1);
    return call_json(lua, 1, input, bytes);
}

static int guard_encode(lua_State *lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    lua_pushvalue(lua, lua_upvalueindex(SPARSE_SETTINGS));
    lua_call(lua, 0, 3);
    struct measure measure = {script_run_of(lua), lua_tonumber(lua, -2), lua_tonumber(lua, -1), 0};
    lua_settop(lua, 1);
    measure_value(lua, &measure, 1);
    return convert(lua, SLICE_EMPTY, measure.bytes);
}

static int guard_decode(lua_State *lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    const struct slice input = script_check_string(lua, 1);
    return convert(lua, input, input.size);
}

static int guard_max_depth(lua_State *lua) {
    const lua_Number depth = luaL_optnumber(lua, 1, 1);
    luaL_argcheck(lua, depth >= 1 && depth <= DEPTH_MAX, 1, "expected integer between 1 and 1000");
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, 1);
    return 1;
}

/* Only a finalizer would free a kept buffer, so none is kept. No result depends on that. */
static int keep_no_buffer(lua_State *lua) {
    lua_pushboolean(lua, false);
    return 1;
}

static int open_without_buffer(lua_State *lua) {
    luaopen_cjson(lua);
    lua_getfield(lua, -1, "encode_keep_buffer");
    lua_pushboolean(lua, false);
    lua_call(lua, 1, 0);
    return 1;
}

/* Raises an error unless Lua's limit leaves room for as many nested calls as the argument says. */
static int try_nested_calls(lua_State *lua) {
    const lua_Integer count = lua_tointeger(lua, 1);
    if (count == 1) return 0;
    lua_pushcfunction(lua, try_nested_calls);
    lua_pushinteger(lua, count - 1);
    lua_call(lua, 1, 0);
    return 0;
}

int script_open_json(lua_State *lua) {
    /* An error between the two calls of open_without_buffer would leak the buffer. */
    lua_pushinteger(lua, 3);
    try_nested_calls(lua);
    lua_pushcfunction(lua, open_without_buffer);
    call_json(lua, 0, SLICE_EMPTY, 0);
    lua_getfield(lua, -1, "encode");
    lua_getfield(lua, -2, "encode_sparse_array");
    lua_pushcclosure(lua, guard_encode, SPARSE_SETTINGS);
    lua_setfield(lua, -2, "encode");
    script_guard(lua, "decode", guard_decode);
    script_guard(lua, "encode_max_depth", guard_max_depth);
    script_guard(lua, "decode_max_depth", guard_max_depth);
    script_guard(lua, "encode_keep_buffer", keep_no_buffer);
    lua_pushnil(lua); /* A new instance would have no guards. */
    lua_setfield(lua, -2, "new");
    return 1;
}
