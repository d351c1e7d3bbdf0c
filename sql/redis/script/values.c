/* values.c: converts between Redis replies and Lua values, by the rules of Redis 7.0.
 *
 * No conversion calls a metamethod, so no code of the script runs while its reply is built.
 */
#include <math.h>

#include "sql/common/stack.h"
#include "sql/redis/script/script.h"

#define REPLY_DEPTH_MAX 200

/* ---- from replies ---- */

void script_push_tagged(lua_State *lua, const char *tag, struct slice text) {
    lua_createtable(lua, 0, 1);
    script_push_string(lua, text);
    lua_setfield(lua, -2, tag);
}

/* Replaces the value on top of the stack by a table that has it as its only field. */
static void wrap_in_table(lua_State *lua, const char *tag) {
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, tag);
}

static void push_collection(lua_State *lua, const struct redis_item *header,
                            const struct redis_item **item_io) {
    const bool has_keys = script_run_of(lua)->protocol == 3 && header->kind != REDIS_ARRAY;
    const int count = (int)header->number * (header->kind == REDIS_MAP && !has_keys ? 2 : 1);
    luaL_checkstack(lua, 4, "the reply is nested too deeply");
    lua_createtable(lua, has_keys ? 0 : count, 0);
    for (int i = 1; i <= count; i++) {
        if (!has_keys) lua_pushinteger(lua, i);
        script_push_reply(lua, item_io);
        if (has_keys && header->kind == REDIS_MAP) script_push_reply(lua, item_io);
        if (has_keys && header->kind == REDIS_SET) lua_pushboolean(lua, true);
        lua_rawset(lua, -3);
    }
    if (has_keys) wrap_in_table(lua, header->kind == REDIS_MAP ? "map" : "set");
}

void script_push_reply(lua_State *lua, const struct redis_item **item_io) {
    const struct redis_item *item = (*item_io)++;
    const bool is_new = script_run_of(lua)->protocol == 3;
    switch (item->kind) {
    case REDIS_STATUS: script_push_tagged(lua, "ok", item->text); return;
    case REDIS_ERROR: script_push_tagged(lua, "err", item->text); return;
    case REDIS_INTEGER: lua_pushnumber(lua, (lua_Number)item->number); return;
    case REDIS_STRING: script_push_string(lua, item->text); return;
    case REDIS_VERBATIM:
        script_push_string(lua, item->text);
        if (!is_new) return;
        wrap_in_table(lua, "string");
        lua_pushstring(lua, "txt");
        lua_setfield(lua, -2, "format");
        wrap_in_table(lua, "verbatim_string");
        return;
    case REDIS_NULL:
    case REDIS_NULL_ARRAY: is_new ? lua_pushnil(lua) : lua_pushboolean(lua, false); return;
    case REDIS_ARRAY:
    case REDIS_SET:
    case REDIS_MAP: push_collection(lua, item, item_io); return;
    case REDIS_VERSION:
    case REDIS_BOOLEAN:
    case REDIS_DOUBLE:
    case REDIS_BIG_NUMBER: break; /* No command that a script may call has such a reply. */
    }
    UNREACHABLE();
}

/* ---- to words and replies ---- */

bool script_get_field(lua_State *lua, int index, const char *name, int type) {
    if (!lua_istable(lua, index)) return false;
    lua_pushstring(lua, name);
    lua_rawget(lua, index < 0 ? index - 1 : index);
    if (lua_type(lua, -1) == type) return true;
    lua_pop(lua, 1);
    return false;
}

struct slice script_copy_word(lua_State *lua, int index) {
    struct script_run *run = script_run_of(lua);
    struct arena *arena = run->group->arena;
    /* Lua's own text of a number has only 14 digits. */
    if (lua_type(lua, index) == LUA_TNUMBER)
        return slice_of_text(arena_printf(arena, "%.17g", lua_tonumber(lua, index)));
    const struct slice text = script_check_string(lua, index);
    if (!redis_has_room(run->group, text.size)) script_check(run);
    script_step(run);
    return arena_copy(arena, text);
}

/* Replies with the string or number on top of the stack, and pops it. */
static void reply_text(lua_State *lua, enum redis_item_kind kind) {
    struct redis_group *group = script_run_of(lua)->group;
    const struct slice text = script_copy_word(lua, -1);
    /* RESP 2 sends a big number as a string, where a line break would otherwise stay. */
    for (size_t i = 0; kind == REDIS_BIG_NUMBER && i < text.size; i++)
        if (text.data[i] == '\r' || text.data[i] == '\n') ((uint8_t *)text.data)[i] = ' ';
    redis_reply(group, (struct redis_item){.kind = kind, .text = text});
    lua_pop(lua, 1);
}

static void reply_value(lua_State *lua, uint32_t depth);

static void reply_pairs(lua_State *lua, enum redis_item_kind kind, uint32_t depth) {
    struct redis_group *group = script_run_of(lua)->group;
    const uint32_t header = redis_reply_count(group, kind, 0);
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; group->items[header].number++) {
        lua_pushvalue(lua, -2);
        reply_value(lua, depth + 1);
        if (kind == REDIS_MAP)
            reply_value(lua, depth + 1);
        else
            lua_pop(lua, 1);
    }
    lua_pop(lua, 1);
}

/* Replies with a table such as {ok = 'OK'}, or returns false if it is an ordinary array. */
static bool reply_tagged(lua_State *lua, uint32_t depth) {
    static const struct {
        const char *name;
        int type;
        enum redis_item_kind kind;
    } tags[] = {
        {"err", LUA_TSTRING, REDIS_ERROR},     {"ok", LUA_TSTRING, REDIS_STATUS},
        {"double", LUA_TNUMBER, REDIS_DOUBLE}, {"big_number", LUA_TSTRING, REDIS_BIG_NUMBER},
        {"map", LUA_TTABLE, REDIS_MAP},        {"set", LUA_TTABLE, REDIS_SET}};
    for (size_t i = 0; i < ARRAY_COUNT(tags); i++) {
        if (!script_get_field(lua, -1, tags[i].name, tags[i].type)) continue;
        if (tags[i].type == LUA_TTABLE)
            reply_pairs(lua, tags[i].kind, depth);
        else
            reply_text(lua, tags[i].kind);
        return true;
    }
    if (!script_get_field(lua, -1, "verbatim_string", LUA_TTABLE)) return false;
    const bool has_text = script_get_field(lua, -1, "string", LUA_TSTRING);
    if (has_text) reply_text(lua, REDIS_VERBATIM);
    lua_pop(lua, 1);
    return has_text;
}

static void reply_array(lua_State *lua, uint32_t depth) {
    struct redis_group *group = script_run_of(lua)->group;
    const uint32_t header = redis_reply_count(group, REDIS_ARRAY, 0);
    for (int i = 1; lua_rawgeti(lua, -1, i), !lua_isnil(lua, -1); i++) {
        reply_value(lua, depth + 1);
        group->items[header].number++;
    }
    lua_pop(lua, 1);
}

static void reply_value(lua_State *lua, uint32_t depth) {
    struct script_run *run = script_run_of(lua);
    struct redis_group *group = run->group;
    const int type = lua_type(lua, -1);
    script_step(run);
    if (type == LUA_TSTRING) {
        reply_text(lua, REDIS_STRING);
        return;
    }
    if (depth > REPLY_DEPTH_MAX || !lua_checkstack(lua, 6) ||
        stack_is_below(stack_floor(group->waiter))) {
        redis_reply_error(group, "ERR reached lua stack limit");
    } else if (type == LUA_TTABLE) {
        if (!reply_tagged(lua, depth)) reply_array(lua, depth);
    } else if (type == LUA_TNUMBER) {
        const lua_Number number = lua_tonumber(lua, -1);
        redis_reply_integer(group, fabs(number) < 0x1p63 ? (int64_t)number : INT64_MIN);
    } else if (type == LUA_TBOOLEAN && run->protocol == 3) {
        redis_reply_count(group, REDIS_BOOLEAN, lua_toboolean(lua, -1));
    } else if (type == LUA_TBOOLEAN && lua_toboolean(lua, -1)) {
        redis_reply_integer(group, 1);
    } else {
        redis_reply_null(group);
    }
    lua_pop(lua, 1);
}

void script_reply(lua_State *lua) { reply_value(lua, 1); }
