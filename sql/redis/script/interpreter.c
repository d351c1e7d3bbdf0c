/* interpreter.c: the Lua state of a script, with its heap, its time slices and its forced end.
 *
 *   (INTERPRETER-1) Each run has a new Lua state, so nothing that a script does to globals,
 *       metatables or the collector reaches another script, or a later attempt of the same one.
 *   (INTERPRETER-2) Once the attempt has failed, the allocator refuses all requests, and each check
 *       makes one. Lua runs no error handler for the memory error that follows, and the guards of
 *       pcall and xpcall raise it again. A state is never closed. Its heap is freed as a whole, so
 *       no finalizer runs.
 *   (INTERPRETER-3) A *step* is an instruction, a call of the allocator, or one turn of a loop in a
 *       library function. A step does work that is at most linear in the size of the heap, such as
 *       comparing two strings. The number of steps between two checks therefore falls as the heap
 *       grows. A check yields if the fiber has had its turn, and ends a script that was killed.
 *   (INTERPRETER-4) cjson holds memory from malloc, which a memory error would leak. While it runs,
 *       a script that must stop only cuts cjson's input short, and ends when cjson has returned.
 *   (INTERPRETER-5) Lua 5.1 has unseeded hash functions, and rehashes a table in one step. With
 *       chosen keys that step is quadratic, so the hash part of a table has a small limit.
 *   (INTERPRETER-6) A long script ends if its client has gone, because it would otherwise keep its
 *       locks for ever. A short one finishes, since its client may have closed only its own
 *       direction, or may not want the reply.
 *   (INTERPRETER-7) Every script has a time limit. The default is below innodb_lock_wait_timeout,
 *       so that the writers that wait for the keys of an endless script still succeed.
 *   (INTERPRETER-8) Every call of a function checks the fiber's stack (STACK-1), because any
 *       function can recurse as an error handler or a metamethod. The overflow is raised as a
 *       memory error, because an ordinary error would run the handler of xpcall on a deeper stack.
 */
#include "sql/common/stack.h"
#include "sql/redis/script/script.h"

#define CLASS_BYTES     16
#define SMALL_BYTES_MAX (CLASS_BYTES * SCRIPT_SIZE_CLASSES)
/* A request of this size raises a memory error that the script can catch (INTERPRETER-8). */
#define REFUSED_BYTES (SIZE_MAX / 2)

#define PERIOD_MAX       128       /* The most steps between two checks. */
#define PERIOD_BYTES     (2 * MIB) /* The product of the period and the size of the heap. */
#define STEP_WORK        2
#define TURN_US          100
#define LONG_RUN_US      5000000 /* INTERPRETER-6. Redis calls a script busy after this time. */
#define DEFAULT_LIMIT_MS 30000   /* INTERPRETER-7 */
/* A script that makes more checks is too long for other clients to wait for (GROUP-COMMIT-6). */
#define SHARED_CHECKS_MAX 64
/* Creating a state and compiling a short script take as long as this much work (WAIT-7). */
#define START_WORK (8 * KIB)
/* One step of the compiler reads this many bytes. */
#define PIECE_BYTES 64

#define NODE_BYTES       40 /* The size of a key with its value in Lua 5.1. */
#define NODE_TYPE_OFFSET 8
#define NODE_NEXT_OFFSET 32
#define HASH_NODES_MAX   16384

#define MEMORY_ERROR                                                                               \
    "ERR the script needs more memory than it may use: 64 MiB in all, 16 MiB for one string or "   \
    "array, and no more than its account has left"
#define KILLED_ERROR "ERR Script killed by user with SCRIPT KILL"
#define HASH_ERROR   "ERR a table of the script has more than 16384 keys that are not array indexes"
static_assert(SCRIPT_HEAP_BYTES_MAX == 64 * MIB && SCRIPT_BLOCK_BYTES_MAX == 16 * MIB &&
                  HASH_NODES_MAX == 16384 && DEFAULT_LIMIT_MS == 30000,
              "the error messages state the limits");

/* The header of a block above SMALL_BYTES_MAX. */
struct large_block {
    _Alignas(16) struct list_link link;
    size_t size; /* With this header. */
};

/* ---- checks ---- */

static void fail(struct script_run *run, const char *error) {
    if (run->group->error == NULL) run->group->error = redis_own_error(run->group, error);
}

static void fail_if_abandoned(struct script_run *run) { /* INTERPRETER-6 */
    struct redis_client *client = run->group->client;
    struct redis_host *host = client->options.host;
    if (host->send(host, NULL, 0) == STATUS_OK) return; /* FRONT-REDIS-3 */
    fail(run, "ERR the client has closed the connection during a long script, which had no effect");
    client->must_close = true;
}

/* (fiber) Yields if that is due, and makes the attempt fail if the script must end. */
static void take_turns(struct script_run *run) {
    struct waiter *waiter = run->group->waiter;
    uint64_t (*const clock_us)(void) = waiter->queue->clock_us;
    run->steps_left = run->period;
    waiter_count(waiter, STEP_WORK * (uint64_t)run->period);
    /* Lua does not report what a step has cost, and one comparison may read megabytes. */
    if (clock_us != NULL && clock_us() > waiter->now_us + TURN_US) waiter_yield(waiter);
    if (waiter->now_us >= run->until_us)
        fail(run, "ERR the script has run for longer than max_execution_time, or 30 s if that is "
                  "0, and had no effect");
    if (waiter->now_us >= run->began_us + LONG_RUN_US) fail_if_abandoned(run);
    if (run->running.is_killed) fail(run, KILLED_ERROR);
    if (++run->check_count > SHARED_CHECKS_MAX) redis_refuse_sharing(run->group);
    if (redis_goes_on(run->group) || run->json_input.size == 0) return;
    /* INTERPRETER-4. The input is a string of the state, which no longer matters. */
    memset((uint8_t *)run->json_input.data, 0, run->json_input.size);
    run->json_input = SLICE_EMPTY;
}

void script_check(struct script_run *run) {
    take_turns(run);
    if (run->group->error == NULL || run->is_in_json) return;
    lua_gc(run->lua, LUA_GCSTOP, 0);
    lua_newuserdata(run->lua, 0); /* INTERPRETER-2 */
    UNREACHABLE();
}

static void on_hook(lua_State *lua, lua_Debug *event) {
    struct script_run *run = script_run_of(lua);
    if (event->event == LUA_HOOKCOUNT) {
        script_check(run);
    } else if (!run->is_in_json && stack_is_below(stack_floor(run->group->waiter))) {
        run->has_stack_overflow = true; /* INTERPRETER-8 */
        lua_newuserdata(lua, REFUSED_BYTES);
        UNREACHABLE();
    }
}

static void set_hook(struct script_run *run) {
    if (run->lua != NULL) lua_sethook(run->lua, on_hook, LUA_MASKCOUNT | LUA_MASKCALL, run->period);
}

void script_name_error(lua_State *lua) {
    struct script_run *run = script_run_of(lua);
    if (!run->has_stack_overflow) return;
    run->has_stack_overflow = false;
    lua_pop(lua, 1);
    lua_pushstring(lua, "C stack overflow");
}

/* The linker sends the calls of these functions here, also those of cjson (meson.build). Each
 * loop of cjson over a table calls one of them. */
__typeof__(lua_next) real_next __asm__("__real_lua_next"), counted_next __asm__("__wrap_lua_next");
__typeof__(lua_pushlstring) real_push __asm__("__real_lua_pushlstring"), counted_push
    __asm__("__wrap_lua_pushlstring");
__typeof__(lua_rawgeti) real_get __asm__("__real_lua_rawgeti"), counted_get
    __asm__("__wrap_lua_rawgeti");
__typeof__(lua_rawseti) real_set __asm__("__real_lua_rawseti"), counted_set
    __asm__("__wrap_lua_rawseti");

int counted_next(lua_State *lua, int index) {
    struct script_run *run = script_run_of(lua);
    script_step(run);
    if (run->group->error == NULL) return real_next(lua, index);
    lua_pop(lua, 1); /* Every table ends here (INTERPRETER-4). */
    return 0;
}

void counted_push(lua_State *lua, const char *text, size_t size) {
    real_push(lua, text, size);
    script_step(script_run_of(lua));
}

void counted_get(lua_State *lua, int index, int place) {
    real_get(lua, index, place);
    script_step(script_run_of(lua));
}

void counted_set(lua_State *lua, int index, int place) {
    real_set(lua, index, place);
    script_step(script_run_of(lua));
}

/* ---- the heap ---- */

static size_t heap_bytes(const struct script_run *run) {
    return run->small_blocks.used_bytes + run->large_bytes;
}

static void check_room(struct script_run *run, size_t size) {
    if (size > SCRIPT_BLOCK_BYTES_MAX || heap_bytes(run) + size > SCRIPT_HEAP_BYTES_MAX ||
        (size > ARENA_CHUNK_BYTES && !meter_has_room(run->small_blocks.source, size)))
        fail(run, MEMORY_ERROR);
}

void script_need_memory(struct script_run *run, size_t size) {
    check_room(run, size);
    script_check(run);
}

static void follow_growth(struct script_run *run) { /* INTERPRETER-3 */
    const int period = (int)MAX(PERIOD_BYTES / MAX(heap_bytes(run), (size_t)1), (size_t)1);
    if (period >= run->period) return;
    run->period = period;
    run->steps_left = MIN(run->steps_left, period);
    set_hook(run);
}

static size_t class_of(size_t size) { return (size - 1) / CLASS_BYTES; }

static void *take_small(struct script_run *run, size_t size) {
    void **first = &run->free_blocks[class_of(size)], *block = *first;
    const size_t class_bytes = (class_of(size) + 1) * CLASS_BYTES;
    if (block != NULL) {
        sanitize_unpoison(block, class_bytes);
        memcpy(first, block, sizeof block);
        return block;
    }
    const size_t used_bytes = run->small_blocks.used_bytes;
    block = arena_alloc(&run->small_blocks, class_bytes);
    if (run->small_blocks.used_bytes != used_bytes) follow_growth(run);
    return block;
}

static void *take_large(struct script_run *run, size_t size) {
    struct chunk_source *source = run->small_blocks.source;
    struct large_block *block = source->take(source, sizeof *block + size);
    *block = (struct large_block){.size = sizeof *block + size};
    list_push_last(&run->large_blocks, &block->link);
    run->large_bytes += block->size;
    follow_growth(run);
    return block + 1;
}

static void give_large(struct script_run *run, struct large_block *block) {
    struct chunk_source *source = run->small_blocks.source;
    list_remove(&block->link);
    run->large_bytes -= block->size;
    source->give(source, block, block->size);
}

static void give_small(struct script_run *run, void *block, size_t size) {
    void **first = &run->free_blocks[class_of(size)];
    memcpy(block, first, sizeof block);
    *first = block;
    sanitize_poison(block, (class_of(size) + 1) * CLASS_BYTES);
}

/* Lua 5.1 does not say what a block is for (INTERPRETER-5). A new block of the size of a hash part
 * is therefore marked, and judged at the next call of the allocator, when Lua has filled it. That
 * call comes before the table's next rehash.
 *
 *     node:   | value | int type at 8 | key | pointer to the next node of the chain at 32 |
 *
 * Every hash part passes the test. A string or a userdata has a header, which leaves a marked byte
 * in the first node's type. An array leaves marked bytes in the second node's pointer. */
static void suspect_hash_part(struct script_run *run, void *block, size_t size) {
    const size_t count = size / NODE_BYTES;
    if (count <= HASH_NODES_MAX || size % NODE_BYTES != 0 || (count & (count - 1)) != 0) return;
    memset(block, 0xff, 2 * (size_t)NODE_BYTES);
    run->suspect = slice_of(block, size);
}

static void judge_suspect(struct script_run *run) {
    const struct slice block = run->suspect;
    const uint32_t type = load_le32(block.data + NODE_TYPE_OFFSET);
    const uint64_t next = load_le64(block.data + NODE_BYTES + NODE_NEXT_OFFSET);
    run->suspect = SLICE_EMPTY;
    if (type <= LUA_TTHREAD && (next == 0 || next - (uintptr_t)block.data < block.size))
        fail(run, HASH_ERROR);
}

static void *allocate(void *argument, void *old, size_t old_size, size_t size) {
    struct script_run *run = argument;
    void *block = NULL;
    if (size >= REFUSED_BYTES) return NULL;
    if (run->suspect.size > 0) judge_suspect(run);
    if (--run->steps_left <= 0) take_turns(run);
    if (size > old_size) { /* Lua assumes that a block can always shrink. */
        check_room(run, size);
        if (run->group->error != NULL && !run->is_in_json) return NULL; /* INTERPRETER-2 */
    }
    if (size > 0) block = size > SMALL_BYTES_MAX ? take_large(run, size) : take_small(run, size);
    if (old == NULL) {
        suspect_hash_part(run, block, size);
        return block;
    }
    if (size > 0) memcpy(block, old, MIN(size, old_size));
    if (old_size > SMALL_BYTES_MAX)
        give_large(run, (struct large_block *)old - 1);
    else
        give_small(run, old, old_size);
    return block;
}

/* ---- compiling ---- */

static const char *read_piece(lua_State *lua, void *argument, size_t *size_out) {
    struct reader *text = argument;
    script_step(script_run_of(lua));
    *size_out = MIN(reader_left(text), (size_t)PIECE_BYTES);
    return (const char *)reader_take(text, *size_out).data;
}

int script_compile(lua_State *lua, struct slice text, const char *chunk_name) {
    struct reader reader = reader_of(text);
    if (text.size > SCRIPT_TEXT_BYTES_MAX) {
        lua_pushfstring(lua, "the source is longer than %d bytes", (int)SCRIPT_TEXT_BYTES_MAX);
        return LUA_ERRSYNTAX;
    }
    /* Lua trusts bytecode, which can read and write any memory (CVE-2015-4335). */
    if (text.size > 0 && text.data[0] == LUA_SIGNATURE[0]) {
        lua_pushstring(lua, "bytecode cannot be loaded");
        return LUA_ERRSYNTAX;
    }
    /* The parser does not protect its copy of the name from the collector (CVE-2025-49844). Strings
     * are interned, so this one is the same object. */
    lua_pushstring(lua, chunk_name);
    const int status = lua_load(lua, read_piece, &reader, chunk_name);
    lua_remove(lua, -2);
    return status;
}

/* ---- runs ---- */

struct script_run *script_open(struct redis_group *group) {
    struct redis_client *client = group->client;
    struct chunk_source *source = client->options.source;
    const uint64_t set_ms = group->session->settings->max_execution_ms;
    const uint64_t limit_ms = set_ms == 0 ? DEFAULT_LIMIT_MS : set_ms;
    struct script_run *run = client->script = source->take(source, sizeof *run);
    *run = (struct script_run){.group = group,
                               .protocol = 2,
                               .period = PERIOD_MAX,
                               .steps_left = PERIOD_MAX,
                               .began_us = group->waiter->now_us,
                               .until_us = group->waiter->now_us + limit_ms * 1000};
    arena_open(&run->small_blocks, source, 0);
    list_open(&run->large_blocks);
    random_open_child(&run->random, &group->session->random);
    script_cache_list_running(group->session, &run->running);
    return run;
}

void script_execute(struct script_run *run, lua_CFunction body) {
    struct redis_group *group = run->group;
    waiter_count(group->waiter, START_WORK);
    run->lua = lua_newstate(allocate, run); /* INTERPRETER-1 */
    set_hook(run);
    if (run->lua == NULL || lua_cpcall(run->lua, body, NULL) != 0)
        fail(run, "ERR the Lua interpreter has failed");
    if (!run->running.is_killed) return;
    /* The kill may have interrupted a command, whose error would not tell the cause. */
    group->error = redis_own_error(group, KILLED_ERROR);
    group->remedy = REDIS_NO_REMEDY;
}

void redis_script_close(struct redis_client *client) {
    struct script_run *run = client->script;
    if (run == NULL) return;
    list_remove(&run->running.link);
    meter_refund(client->options.source, run->json_bytes);
    while (!list_is_empty(&run->large_blocks))
        give_large(run, CONTAINER_OF(list_first(&run->large_blocks), struct large_block, link));
    arena_close(&run->small_blocks);
    client->options.source->give(client->options.source, run, sizeof *run);
    client->script = NULL;
}
