/* commands.c: EVAL, EVALSHA, their read-only forms, and SCRIPT. */
#include "base/codec/hex.h"
#include "cluster/database_quota.h"
#include "sql/catalog/privilege.h"
#include "sql/catalog/quota.h"
#include "sql/redis/script/script.h"

/* EVAL script count key.. argument.. */
enum { SCRIPT_WORD = 1, COUNT_WORD, FIRST_KEY_WORD };

#define CHUNK_NAME      "@user_script"
#define ERROR_BYTES_MAX 4096

/* ---- names and words ---- */

static struct script_name name_of_text(struct redis_group *group, struct slice text) {
    struct script_name name;
    digest_sha1_yielding(text, group->waiter, name.sha1);
    return name;
}

static bool parse_name(struct slice word, struct script_name *name_out) {
    return hex_decode(word, sizeof name_out->sha1, name_out->sha1);
}

static const char *name_text(struct redis_group *group, const struct script_name *name) {
    char *digits = arena_alloc_zeroed(group->arena, 2 * sizeof name->sha1 + 1);
    hex_encode(slice_of(name->sha1, sizeof name->sha1), HEX_LOWER, digits);
    return digits;
}

/* Returns the error if the call's number of keys is not valid, and otherwise NULL. */
static const char *parse_key_count(const struct redis_call *call, uint32_t *count_out) {
    int64_t count;
    if (!redis_parse_integer(call->words[COUNT_WORD], &count)) return REDIS_INTEGER_ERROR;
    if (count < 0) return "ERR Number of keys can't be negative";
    if (count > call->word_count - FIRST_KEY_WORD)
        return "ERR Number of keys can't be greater than number of args";
    *count_out = (uint32_t)count;
    return NULL;
}

/* ---- the shebang: #!lua flags=a,b ---- */

/* Takes the bytes up to the separator or the end, and skips the separator. */
static struct slice take_until(struct slice *rest_io, uint8_t separator) {
    size_t size = 0;
    while (size < rest_io->size && rest_io->data[size] != separator) size++;
    const struct slice part = slice_part(*rest_io, 0, size);
    *rest_io = slice_part(*rest_io, MIN(size + 1, rest_io->size), rest_io->size);
    return part;
}

/* Each flag but no-writes lifts a restriction of Redis that Tessera does not have. */
static bool take_flag(struct script_run *run, struct slice flag) {
    run->is_read_only |= slice_is_word(flag, "no-writes");
    return slice_is_word(flag, "no-writes") || slice_is_word(flag, "allow-oom") ||
           slice_is_word(flag, "allow-stale") || slice_is_word(flag, "no-cluster") ||
           slice_is_word(flag, "allow-cross-slot-keys");
}

static bool refuse_shebang(struct redis_group *group, const char *reason, struct slice word) {
    redis_reply_error(group,
                      arena_printf(group->arena, "ERR %s: %s", reason, redis_shown(group, word)));
    return false;
}

/* Removes any shebang from the text but for its line break, so that the line numbers stay. Returns
 * false after an error reply. */
static bool take_shebang(struct script_run *run) {
    const struct slice prefix = SLICE_LITERAL("flags=");
    struct slice rest = run->text;
    if (!slice_has_prefix(rest, SLICE_LITERAL("#!"))) return true;
    struct slice line = take_until(&rest, '\n');
    run->text = slice_part(run->text, line.size, run->text.size);
    line.size -= line.data[line.size - 1] == '\r';
    const struct slice engine = take_until(&line, ' ');
    if (!slice_equal(engine, SLICE_LITERAL("#!lua")))
        return refuse_shebang(run->group, "Unexpected engine in script shebang", engine);
    while (line.size > 0) {
        const struct slice option = take_until(&line, ' ');
        if (option.size == 0) continue;
        if (!slice_has_prefix(option, prefix))
            return refuse_shebang(run->group, "Unknown lua shebang option", option);
        for (struct slice flags = slice_part(option, prefix.size, option.size); flags.size > 0;) {
            const struct slice flag = take_until(&flags, ',');
            if (!take_flag(run, flag))
                return refuse_shebang(run->group, "Unexpected flag in script shebang", flag);
        }
    }
    return true;
}

/* ---- running a script ---- */

static const char *error_text(lua_State *lua) {
    const struct slice text =
        lua_isstring(lua, -1) ? script_check_string(lua, -1) : SLICE_LITERAL("unknown error");
    return arena_text(script_run_of(lua)->group->arena, slice_part(text, 0, ERROR_BYTES_MAX));
}

/* Turns an error into the text of its reply, while the frame that has raised it still exists. */
static int describe_error(lua_State *lua) {
    struct script_run *run = script_run_of(lua);
    const char *code = script_get_field(lua, 1, "err", LUA_TSTRING) ? "" : "ERR ";
    lua_Debug frame = {.currentline = -1};
    for (int level = 1; level <= 3 && frame.currentline < 0 && lua_getstack(lua, level, &frame);)
        level += lua_getinfo(lua, "l", &frame);
    lua_pushfstring(lua, "%s%s script: %s, on " CHUNK_NAME ":%d.", code, error_text(lua),
                    name_text(run->group, &run->name), frame.currentline);
    return 1;
}

static void set_array(lua_State *lua, const char *name, const struct slice *words, uint32_t count) {
    lua_createtable(lua, (int)count, 0);
    for (uint32_t i = 0; i < count; i++) {
        script_push_string(lua, words[i]);
        lua_rawseti(lua, -2, (int)i + 1);
    }
    lua_setfield(lua, -2, name);
}

/* Compiles the script and puts it into the cache. It then runs the script, if there is a call. */
static int compile_and_run(lua_State *lua) {
    struct script_run *run = script_run_of(lua);
    struct redis_group *group = run->group;
    const struct redis_call *call = run->call;
    const struct slice whole_text = run->text;
    if (!take_shebang(run)) return 0;
    if (call != NULL) {
        const uint32_t first_argument = FIRST_KEY_WORD + run->key_count;
        script_open_globals(lua);
        set_array(lua, "KEYS", call->words + FIRST_KEY_WORD, run->key_count);
        set_array(lua, "ARGV", call->words + first_argument, call->word_count - first_argument);
    }
    lua_pushcfunction(lua, describe_error);
    if (script_compile(lua, run->text, CHUNK_NAME) != 0) {
        redis_reply_error(group, arena_printf(group->arena,
                                              "ERR Error compiling script (new function): %s",
                                              error_text(lua)));
        return 0;
    }
    script_cache_put(group->session, &run->name, whole_text);
    if (call == NULL) {
        redis_reply_text(group, name_text(group, &run->name));
        return 0;
    }
    const int status = lua_pcall(lua, 0, 1, -2);
    if (status == 0) {
        script_reply(lua);
        return 0;
    }
    /* Lua has not called describe_error for the other kinds of error. */
    if (status != LUA_ERRRUN) script_name_error(lua);
    redis_reply_error(group, arena_printf(group->arena, "%s%s", status == LUA_ERRRUN ? "" : "ERR ",
                                          error_text(lua)));
    return 0;
}

/* A tenant pays for its scripts, whichever keys they use. The scripts of other accounts are charged
 * to the keyspace's database only if the account has access to it. */
static void choose_cpu_quota(struct session *session) {
    struct cluster *cluster = session_cluster(session);
    if (!database_quota_divides_cpu(cluster)) return;
    struct slice payer = quota_confining_database(session, SLICE_LITERAL(REDIS_DATABASE));
    database_quota_set_payer(cluster, session->waiter, payer);
    if (payer.size == 0 && redis_may(session, PRIVILEGE(SELECT), REDIS_KEYSPACE_TABLE))
        payer = SLICE_LITERAL(REDIS_DATABASE);
    /* The default database holds the next command back, even if that needs only one step. */
    session_set_database(session, payer);
}

/* `call` is NULL for SCRIPT LOAD. A SELECT in the script lasts only until its end. */
static void run_script(struct redis_group *group, const struct redis_call *call,
                       const struct script_name *name, struct slice text) {
    const uint8_t database = group->client->database;
    uint32_t key_count = 0;
    const char *error = call == NULL ? NULL : parse_key_count(call, &key_count);
    if (text.size > SCRIPT_TEXT_BYTES_MAX) error = "ERR the script is longer than 512 KiB";
    if (error != NULL) {
        redis_reply_error(group, error);
        return;
    }
    choose_cpu_quota(group->session);
    struct script_run *run = script_open(group);
    run->name = *name;
    run->text = text;
    run->call = call;
    run->key_count = key_count;
    run->is_read_only = call != NULL && call->definition->access == REDIS_READS;
    script_execute(run, compile_and_run);
    redis_script_close(group->client);
    group->client->database = database;
}
static_assert(SCRIPT_TEXT_BYTES_MAX == 512 * KIB, "the error message states the limit");

/* ---- EVAL and EVALSHA ---- */

void redis_script_prepare(struct redis_group *group, const struct redis_call *call,
                          uint8_t database) {
    struct script_name name;
    struct slice text;
    uint32_t key_count;
    if (parse_key_count(call, &key_count) != NULL) return;
    /* No lock is held yet, so a silent daemon delays no other client. */
    if (call->definition->run == redis_evalsha && parse_name(call->words[SCRIPT_WORD], &name))
        script_cache_fetch(group->session, &name, &text);
    /* A row is read for each command, with the columns that it names (REDIS-ROW-1). */
    for (uint32_t i = FIRST_KEY_WORD; i < FIRST_KEY_WORD + key_count; i++)
        if (!redis_names_row(call->words[i]) && redis_has_room(group, 0))
            redis_entry_for(group, call, database, call->words[i]);
}

bool redis_script_only_key(const struct redis_group *group, const struct redis_call *call,
                           struct slice *key_out) {
    struct script_name name;
    struct slice text;
    uint32_t key_count;
    if (parse_key_count(call, &key_count) != NULL || key_count != 1) return false;
    *key_out = call->words[FIRST_KEY_WORD];
    return call->definition->run == redis_eval || (parse_name(call->words[SCRIPT_WORD], &name) &&
                                                   script_cache_find(group->session, &name, &text));
}

/* A script without keys has run no batch, but it still counts towards its account's limits. */
static bool is_admitted(struct redis_group *group) {
    return group->uncounted == 0 || redis_admit(group);
}

void redis_eval(struct redis_group *group, const struct redis_call *call) {
    if (!is_admitted(group)) return;
    const struct script_name name = name_of_text(group, call->words[SCRIPT_WORD]);
    run_script(group, call, &name, call->words[SCRIPT_WORD]);
}

void redis_evalsha(struct redis_group *group, const struct redis_call *call) {
    struct script_name name;
    struct slice text;
    if (!is_admitted(group)) return;
    if (parse_name(call->words[SCRIPT_WORD], &name) &&
        script_cache_find(group->session, &name, &text))
        run_script(group, call, &name, arena_copy(group->arena, text));
    else
        redis_reply_error(group, "NOSCRIPT No matching script. Please use EVAL.");
}

/* ---- SCRIPT ---- */

static void reply_existence(struct redis_group *group, const struct redis_call *call) {
    redis_reply_count(group, REDIS_ARRAY, call->word_count - 2);
    for (uint32_t i = 2; i < call->word_count && redis_goes_on(group); i++) {
        struct script_name name;
        struct slice text;
        redis_reply_integer(group, parse_name(call->words[i], &name) &&
                                       script_cache_fetch(group->session, &name, &text));
        waiter_count(group->waiter, REDIS_ITEM_WORK);
    }
}

static bool is_flush(const struct redis_call *call) {
    const struct slice mode = call->word_count == 3 ? call->words[2] : SLICE_LITERAL("sync");
    return slice_is_word(call->words[1], "flush") && call->word_count <= 3 &&
           (slice_is_word(mode, "sync") || slice_is_word(mode, "async"));
}

void redis_script(struct redis_group *group, const struct redis_call *call) {
    const struct slice verb = call->words[1];
    if (!is_admitted(group)) return;
    if (slice_is_word(verb, "load") && call->word_count == 3) {
        const struct script_name name = name_of_text(group, call->words[2]);
        run_script(group, NULL, &name, call->words[2]);
    } else if (slice_is_word(verb, "exists") && call->word_count > 2) {
        reply_existence(group, call);
    } else if (is_flush(call)) {
        script_cache_flush(group->session);
        redis_reply_status(group, "OK");
    } else if (!slice_is_word(verb, "kill") || call->word_count > 2) {
        redis_reply_unknown_subcommand(group, call, "LOAD, EXISTS, FLUSH and KILL");
    } else if (script_cache_kill(group->session)) {
        redis_reply_status(group, "OK");
    } else {
        redis_reply_error(group, "NOTBUSY No scripts in execution right now.");
    }
}
