/* session_world.c: a SQL server on tests/unit/sql/sql_pool.h, whose results are recorded as
 * strings. */
#include "tests/unit/sql/session_world.h"

#include <stdio.h>
#include <stdlib.h>

#include "meta/meta.h"
#include "row/text/collation.h"
#include "sql/sql.h"

#define ANSWER_BYTES_MAX ((size_t)1 << 20)
#define WALL_US          ((uint64_t)1700000000 * 1000000)

struct session_world {
    struct result_sink sink; /* Must be first, because the callbacks cast it to the fixture. */
    struct sql_pool *pool;
    struct sql_server *server;
    struct session *sessions[SESSION_WORLD_SESSIONS];
    struct session *asked;
    uint64_t connection_count;
    uint32_t start_count; /* The start of the SQL daemon to which `server` belongs. */
    struct sql_account account;
    struct slice text;
    struct prepared_describe described;
    struct arena arena; /* Holds the result string. */
    struct buffer answer;
    uint64_t duration_us;
};

/* ---- the sink ---- */

static struct session_world *world_of(struct result_sink *sink) {
    return (struct session_world *)sink;
}

static void on_columns(struct result_sink *sink, const struct result_column *columns,
                       uint32_t count) {
    (void)sink;
    (void)columns;
    (void)count;
}
static enum status on_row(struct result_sink *sink, const struct value *values, uint32_t count) {
    struct session_world *world = world_of(sink);
    if (world->answer.size > 0) buffer_append_byte(&world->answer, '\n');
    for (uint32_t i = 0; i < count; i++) {
        uint8_t memory[VALUE_TEXT_BYTES_MAX];
        if (i > 0) buffer_append_byte(&world->answer, '|');
        buffer_append(&world->answer, value_is_null(&values[i]) ? SLICE_LITERAL("NULL")
                                                                : value_text(&values[i], memory));
    }
    return STATUS_OK;
}
static void on_end(struct result_sink *sink, const struct result_end *end) {
    (void)sink;
    (void)end;
}
static void on_ok(struct result_sink *sink, const struct result_ok *ok) {
    buffer_printf(&world_of(sink)->answer, "ok %lu", (unsigned long)ok->affected_rows);
}
static void on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                     struct slice message) {
    (void)sqlstate;
    (void)message;
    struct session_world *world = world_of(sink);
    if (session_is_in_doubt(world->asked))
        buffer_printf(&world->answer, "closed");
    else
        buffer_printf(&world->answer, "error %u", number);
}
static enum status on_infile_open(struct result_sink *sink, struct slice file_name) {
    (void)sink;
    (void)file_name;
    return STATUS_UNSUPPORTED;
}
static enum status on_infile_read(struct result_sink *sink, struct slice *piece_out) {
    (void)sink;
    *piece_out = SLICE_EMPTY;
    return STATUS_UNSUPPORTED;
}

/* ---- statements ---- */

static void run_question(void *argument) {
    struct session_world *world = argument;
    const uint64_t since_us = sql_pool_now_us(world->pool);
    session_query(world->asked, world->text, &world->sink);
    world->duration_us = sql_pool_now_us(world->pool) - since_us;
}

static void run_prepare(void *argument) {
    struct session_world *world = argument;
    if (session_prepare(world->asked, world->text, &world->sink, &world->described) != STATUS_OK)
        world->described.statement_id = 0;
}

static void run_command(struct session_world *world, uint32_t session, const char *text,
                        void (*run)(void *argument)) {
    arena_reset(&world->arena);
    world->answer = buffer_of(&world->arena);
    world->asked = world->sessions[session];
    world->text = slice_of_text(text);
    sql_server_set_clock(world->server, WALL_US + sql_pool_now_us(world->pool));
    sql_pool_run(world->pool, run, world);
}

static void open_server(struct session_world *world, struct chunk_source *source);

const char *session_world_query(struct session_world *world, uint32_t session, const char *text) {
    run_command(world, session, text, run_question);
    if (world->start_count != sql_pool_start_count(world->pool)) {
        open_server(world, sql_pool_daemon_source(world->pool));
        return "closed";
    }
    buffer_append_byte(&world->answer, '\0');
    return (const char *)world->answer.data;
}

uint32_t session_world_prepare(struct session_world *world, uint32_t session, const char *text) {
    run_command(world, session, text, run_prepare);
    return world->described.statement_id;
}

struct session *session_world_session(struct session_world *world, uint32_t session) {
    return world->sessions[session];
}

uint64_t session_world_duration_us(const struct session_world *world) { return world->duration_us; }

struct sql_pool *session_world_pool(struct session_world *world) {
    return world->pool;
}

/* ---- opening and closing ---- */

static void run_bootstrap(void *argument) {
    struct session_world *world = argument;
    struct waiter *waiter = sql_pool_waiter(world->pool);
    CHECK(sql_server_bootstrap(world->server, waiter) == STATUS_OK);
    CHECK(sql_account_find(world->server, waiter, SLICE_LITERAL("root"), SLICE_LITERAL("localhost"),
                           &world->account) == STATUS_OK);
}

static void run_close(void *argument) { session_close(((struct session_world *)argument)->asked); }

static void open_session(struct session_world *world, uint32_t session) {
    const struct session_options client = {.waiter = sql_pool_waiter(world->pool),
                                           .stored_code = STORED_CODE_ALL,
                                           .connection_id = ++world->connection_count,
                                           .user = SLICE_LITERAL("root"),
                                           .host = SLICE_LITERAL("localhost"),
                                           .account_user = world->account.user,
                                           .account_host = world->account.host_pattern,
                                           .collation_id = COLLATION_UTF8MB4_0900_AI_CI};
    world->sessions[session] = session_open(world->server, &client);
    session_world_query(world, session, "CREATE DATABASE IF NOT EXISTS test");
    session_world_query(world, session, "USE test");
}

void session_world_reconnect(struct session_world *world, uint32_t session) {
    world->asked = world->sessions[session];
    sql_pool_run(world->pool, run_close, world);
    sql_pool_run(world->pool, run_bootstrap, world); /* The accounts may have to be loaded again. */
    open_session(world, session);
}

static void open_server(struct session_world *world, struct chunk_source *source) {
    world->start_count = sql_pool_start_count(world->pool);
    const struct sql_server_options options = {.cluster = sql_pool_cluster(world->pool),
                                               .verifies_plans = true,
                                               .source = source,
                                               .node = sql_pool_node(world->pool),
                                               .seed = world->start_count};
    world->server = sql_server_open(&options);
    sql_server_set_clock(world->server, WALL_US);
    sql_pool_run(world->pool, run_bootstrap, world);
    for (uint32_t i = 0; i < SESSION_WORLD_SESSIONS; i++) open_session(world, i);
}

static struct session_world *world_new(struct sql_pool *pool) {
    struct session_world *world = calloc(1, sizeof *world);
    CHECK(world != NULL);
    world->sink = (struct result_sink){on_columns, on_row,         on_end,        on_ok,
                                       on_error,   on_infile_open, on_infile_read};
    world->pool = pool;
    arena_open(&world->arena, sql_pool_source(world->pool), ANSWER_BYTES_MAX);
    return world;
}

struct session_world *session_world_open(void) {
    struct session_world *world = world_new(sql_pool_open(1));
    open_server(world, sql_pool_source(world->pool));
    return world;
}

struct session_world *session_world_open_crashing(void) {
    struct session_world *world = world_new(sql_pool_open(1));
    open_server(world, sql_pool_daemon_source(world->pool));
    return world;
}

struct session_world *session_world_open_replicated(void) {
    struct session_world *world = world_new(sql_pool_open_replicated(1));
    open_server(world, sql_pool_source(world->pool));
    return world;
}

struct session_world *session_world_open_hosts(const struct sql_pool_hosts *hosts) {
    struct session_world *world = world_new(sql_pool_open_hosts(1, hosts));
    open_server(world, sql_pool_source(world->pool));
    return world;
}

void session_world_close(struct session_world *world) {
    for (uint32_t i = 0; i < SESSION_WORLD_SESSIONS; i++) {
        world->asked = world->sessions[i];
        sql_pool_run(world->pool, run_close, world);
    }
    sql_server_close(world->server);
    arena_close(&world->arena);
    sql_pool_close(world->pool);
    free(world);
}
