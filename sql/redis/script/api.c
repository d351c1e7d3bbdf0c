/* api.c: the library `redis` of a script, through which it calls commands.
 *
 *   (API-1) A command of a script runs in the group of its EVAL, on the same entries. It reads a
 *       key that the group does not have yet, with a lock unless the group only reads.
 *   (API-2) An error of the SQL layer, such as a deadlock or a missing privilege, makes the attempt
 *       fail. The script never sees it, so redis.pcall cannot go on in a lost transaction.
 */
#include "base/codec/hex.h"
#include "sql/redis/script/script.h"

#define LOG_LEVEL_MAX 3
#define REPL_ALL      3

/* ---- calling commands ---- */

static bool is_for_scripts(const struct redis_definition *definition) {
    const uint8_t refused = REDIS_NEVER_QUEUED | REDIS_NOT_IN_MULTI | REDIS_RUNS_SCRIPT;
    return (definition->flags & refused) == 0 && definition->run != redis_script &&
           definition->run != redis_client && definition->run != redis_config &&
           definition->run != redis_function;
}

/* Makes a call of the arguments on the stack. Returns the reason if the script may not run it. */
static const char *take_call(lua_State *lua, struct redis_call *call_out) {
    struct script_run *run = script_run_of(lua);
    const int count = lua_gettop(lua);
    if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
    struct slice *words = arena_alloc(run->group->arena, (size_t)count * sizeof *words);
    for (int i = 0; i < count; i++) {
        if (!lua_isstring(lua, i + 1))
            return "ERR Lua redis lib command arguments must be strings or integers";
        words[i] = script_copy_word(lua, i + 1);
    }
    *call_out = redis_resolve(&(struct redis_command){words, (uint32_t)count});
    /* A repeated attempt has other calls, so it could not learn this from a failure. */
    call_out->has_unknown_field = true;
    const enum redis_access access = call_out->definition->access;
    if (!is_for_scripts(call_out->definition))
        return "ERR This Redis command is not allowed from script";
    if (run->is_read_only && (access == REDIS_WRITES || access == REDIS_FLUSHES))
        return "ERR Write commands are not allowed from read-only scripts.";
    return NULL;
}

/* Returns whether the call uses nothing but the key that its script declares (GROUP-COMMIT-6). */
static bool stays_with_key(const struct redis_group *group, const struct redis_call *call) {
    const enum redis_access access = call->definition->access;
    struct slice key;
    if (access == REDIS_SCANS || access == REDIS_FLUSHES || call->definition->run == redis_select ||
        !redis_script_only_key(group, group->client->script->call, &key))
        return false;
    for (uint32_t i = 0; i < call->key_count; i++)
        if (!slice_equal(call->keys[i]->name, key) ||
            call->keys[i]->database != group->client->database)
            return false;
    return true;
}

/* Runs the call in place of the group's own ones (API-1). It uses no function of Lua, so no error
 * of Lua can leave the group half changed. */
static void run_in_group(struct redis_group *group, struct redis_call *call, uint8_t protocol) {
    struct redis_call *const own_calls = group->calls;
    const uint32_t own_count = group->call_count, known_count = group->entry_count;
    const uint8_t own_protocol = group->client->protocol;
    group->calls = call;
    group->call_count = 1;
    group->client->protocol = protocol;
    redis_find_keys(group);
    if (group->is_shared && !stays_with_key(group, call)) redis_refuse_sharing(group);
    if (group->entry_count > known_count && group->error == NULL)
        redis_load(group, group->entries + known_count, group->entry_count - known_count);
    for (uint32_t i = 0; i < call->key_count && group->error == NULL; i++)
        if (call->keys[i]->error != NULL && call->keys[i]->error->number != 0)
            group->error = call->keys[i]->error; /* API-2 */
    redis_run_calls(group);
    group->client->protocol = own_protocol;
    group->call_count = own_count;
    group->calls = own_calls;
}

/* Words the error for an unknown command or a wrong number of arguments as Redis does. */
static struct slice malformed_text(struct redis_group *group, struct slice error) {
    if (!slice_has_prefix(error, SLICE_LITERAL("ERR unknown")))
        return SLICE_LITERAL("ERR Wrong number of args calling Redis command from script");
    return slice_of_text(arena_printf(group->arena,
                                      "ERR Unknown Redis command called from script:%s",
                                      arena_text(group->arena, slice_part(error, 3, error.size))));
}

/* Pushes the reply to the command on the stack, and returns whether it is an error. */
static bool call_command(lua_State *lua) {
    struct script_run *run = script_run_of(lua);
    struct redis_group *group = run->group;
    struct redis_call *call = arena_new(group->arena, struct redis_call);
    const uint32_t first_item = group->item_count;
    const char *refusal = take_call(lua, call);
    if (refusal != NULL)
        redis_reply_error(group, refusal);
    else
        run_in_group(group, call, run->protocol);
    redis_has_room(group, 0);
    script_check(run);
    if (refusal == NULL && redis_is_malformed(call))
        group->items[first_item].text = malformed_text(group, group->items[first_item].text);
    const struct redis_item *item = &group->items[first_item];
    const bool is_error = item->kind == REDIS_ERROR;
    group->item_count = first_item;
    lua_settop(lua, 0);
    script_push_reply(lua, &item);
    return is_error;
}

static int call_or_raise(lua_State *lua) { return call_command(lua) ? lua_error(lua) : 1; }

static int call_or_return(lua_State *lua) {
    call_command(lua);
    return 1;
}

/* ---- the other functions ---- */

static int sha1_hex(lua_State *lua) {
    uint8_t sha1[DIGEST_SHA1_BYTES], digits[2 * sizeof sha1];
    if (lua_gettop(lua) != 1) return luaL_error(lua, "wrong number of arguments");
    digest_sha1_yielding(script_check_string(lua, 1), script_run_of(lua)->group->waiter, sha1);
    hex_encode(slice_of(sha1, sizeof sha1), HEX_LOWER, digits);
    script_push_string(lua, slice_of(digits, sizeof digits));
    return 1;
}

/* Returns false, and pushes the error, unless the function has one argument that is a string. */
static bool has_one_string(lua_State *lua) {
    if (lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING) return true;
    script_push_tagged(lua, "err", SLICE_LITERAL("ERR wrong number or type of arguments"));
    return false;
}

static int status_reply(lua_State *lua) {
    if (has_one_string(lua)) script_push_tagged(lua, "ok", script_check_string(lua, 1));
    return 1;
}

/* The first word of an error is its code, so a single word gets the code ERR. */
static int error_reply(lua_State *lua) {
    if (!has_one_string(lua)) return 1;
    const char *text = lua_tostring(lua, 1);
    text += *text == '-';
    lua_pushfstring(lua, strchr(text, ' ') == NULL ? "ERR %s" : "%s", text);
    script_push_tagged(lua, "err", script_check_string(lua, -1));
    return 1;
}

static int set_protocol(lua_State *lua) {
    const lua_Number protocol = luaL_checknumber(lua, 1);
    if (protocol != 2 && protocol != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
    script_run_of(lua)->protocol = (uint8_t)protocol;
    return 0;
}

/* The daemon's log belongs to the operator, and any account can run scripts. The function therefore
 * acts as in a Redis server whose log level is `nothing`. */
static int log_nothing(lua_State *lua) {
    if (lua_gettop(lua) < 2) return luaL_error(lua, "redis.log() requires two arguments or more.");
    const lua_Number level = luaL_checknumber(lua, 1);
    return level >= 0 && level <= LOG_LEVEL_MAX ? 0 : luaL_error(lua, "Invalid debug level.");
}

/* Replicas always get the effects of a script, and never its text. */
static int replicate_commands(lua_State *lua) {
    lua_pushboolean(lua, true);
    return 1;
}

static int set_replication(lua_State *lua) {
    if (luaL_checknumber(lua, 1) == REPL_ALL) return 0;
    return luaL_error(lua, "Invalid replication flags. Tessera supports only REPL_ALL");
}

int script_open_api(lua_State *lua) {
    static const struct luaL_Reg functions[] = {
        {"call", call_or_raise},       {"pcall", call_or_return},
        {"sha1hex", sha1_hex},         {"status_reply", status_reply},
        {"error_reply", error_reply},  {"setresp", set_protocol},
        {"log", log_nothing},          {"replicate_commands", replicate_commands},
        {"set_repl", set_replication}, {NULL, NULL}};
    static const struct {
        const char *name;
        int value;
    } constants[] = {{"LOG_DEBUG", 0},       {"LOG_VERBOSE", 1},
                     {"LOG_NOTICE", 2},      {"LOG_WARNING", LOG_LEVEL_MAX},
                     {"REPL_ALL", REPL_ALL}, {"REDIS_VERSION_NUM", REDIS_RELEASE_NUMBER}};
    lua_createtable(lua, 0, ARRAY_COUNT(functions) + ARRAY_COUNT(constants));
    luaL_register(lua, NULL, functions);
    for (size_t i = 0; i < ARRAY_COUNT(constants); i++) {
        lua_pushinteger(lua, constants[i].value);
        lua_setfield(lua, -2, constants[i].name);
    }
    lua_pushstring(lua, REDIS_RELEASE);
    lua_setfield(lua, -2, "REDIS_VERSION");
    return 1;
}
