/* script.h: declarations that only the files of sql/redis/script share. README.md has the design.
 */
#ifndef SQL_REDIS_SCRIPT_SCRIPT_H
#define SQL_REDIS_SCRIPT_SCRIPT_H

#include <lauxlib.h>

#include "sql/catalog/script_cache.h"
#include "sql/redis/private.h"

#define SCRIPT_HEAP_BYTES_MAX  (64 * MIB)
#define SCRIPT_BLOCK_BYTES_MAX (16 * MIB) /* The size of one string, or of one table's array. */
#define SCRIPT_SIZE_CLASSES    32

/* One execution of a script. It has a Lua state of its own (INTERPRETER-1). */
struct script_run {
    struct redis_group *group;
    struct running_script running;
    lua_State *lua;
    struct script_name name;
    struct slice text;             /* The source after any shebang. */
    const struct redis_call *call; /* The EVAL, or NULL if the script is only compiled. */
    uint32_t key_count;
    bool is_read_only;
    uint8_t protocol; /* The version of RESP that redis.setresp has chosen. */
    struct random random;

    /* The remaining fields belong to interpreter.c. */
    struct arena small_blocks;
    void *free_blocks[SCRIPT_SIZE_CLASSES];
    struct list large_blocks;
    size_t large_bytes;
    struct slice suspect; /* The last block, if it has the size of a hash part above the limit. */
    int period, steps_left;
    uint64_t check_count;    /* The checks so far (INTERPRETER-3). */
    bool has_stack_overflow; /* The memory error that is being raised stands for one. */
    uint64_t began_us, until_us;
    /* These are set while cjson runs (INTERPRETER-4). `json_input` is empty while it encodes. */
    bool is_in_json;
    struct slice json_input;
    size_t json_bytes; /* The charge to the connection for the buffer of cjson. */
};

static inline struct script_run *script_run_of(lua_State *lua) {
    void *run;
    lua_getallocf(lua, &run);
    return run;
}

/* ---- interpreter.c ---- */

/* Returns the client's new run, for the caller to fill in. redis_script_close frees it. */
struct script_run *script_open(struct redis_group *group);
/* (fiber) Calls `body` in a new Lua state. The attempt has failed afterwards if the script was
 * stopped, or if `body` has raised an error. */
void script_execute(struct script_run *run, lua_CFunction body);
/* (fiber) Yields if that is due. It ends the script if the attempt has failed (INTERPRETER-2). */
void script_check(struct script_run *run);
/* (fiber) Counts a step whose work is at most linear in the size of the heap (INTERPRETER-3). */
static inline void script_step(struct script_run *run) {
    if (--run->steps_left <= 0) script_check(run);
}
/* (fiber) Ends the script, unless `size` more bytes fit into its limits. */
void script_need_memory(struct script_run *run, size_t size);
/* Corrects the text of the error on top of the stack if it was a stack overflow (INTERPRETER-8). */
void script_name_error(lua_State *lua);
/* Works like luaL_loadbuffer, for source text only. */
int script_compile(lua_State *lua, struct slice text, const char *chunk_name);

/* ---- library.c ---- */

/* Replaces the globals by those that a script may see, and pushes a table that adds to them. */
void script_open_globals(lua_State *lua);
/* Replaces a function of the table on top of the stack by `guard`, and makes it the first upvalue
 * of that. */
void script_guard(lua_State *lua, const char *name, lua_CFunction guard);
/* Runs the function that a guard has replaced, on the guard's arguments. */
int script_call_guarded(lua_State *lua);
struct slice script_check_string(lua_State *lua, int index);
static inline void script_push_string(lua_State *lua, struct slice text) {
    lua_pushlstring(lua, text.size == 0 ? "" : (const char *)text.data, text.size);
}

/* ---- pattern.c ---- */

int script_find(lua_State *lua);
int script_match(lua_State *lua);
int script_gmatch(lua_State *lua);
int script_gsub(lua_State *lua);

/* ---- json.c and api.c: each pushes the table of a library ---- */

int script_open_json(lua_State *lua);
int script_open_api(lua_State *lua);

/* ---- values.c ---- */

/* Pushes the reply that begins at *item_io, and advances past it. */
void script_push_reply(lua_State *lua, const struct redis_item **item_io);
/* Pushes a table with one field, such as {err = text}. */
void script_push_tagged(lua_State *lua, const char *tag, struct slice text);
/* Pushes the field of the table at `index` if it has that type, without calling a metamethod. */
bool script_get_field(lua_State *lua, int index, const char *name, int type);
/* Returns the text of the string or number at `index`, in the group's arena. */
struct slice script_copy_word(lua_State *lua, int index);
/* Pops a value, and adds it to the group's replies. */
void script_reply(lua_State *lua);

#endif
