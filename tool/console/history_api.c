/* history_api.c: /api/history, which runs one of the reading scripts of history.sql.
 *
 *   (HISTORY-API-1) Statements, and the events that name accounts or tables, need the PROCESS
 *       privilege, as in the monitoring tables. The account is checked anew before they are read.
 *   (HISTORY-API-2) One thread reads, so the history takes at most one core. Its queue is short,
 *       and each script has a time limit. One login fills only a part of the queue, and so do all
 *       clients without PROCESS together.
 */
#include <stdlib.h>

#include "tool/console/private.h"

#define READ_US UINT64_C(5000000)
#define WAIT_US UINT64_C(9000000)

enum { POINTS_MAX = 300, ROWS_MAX = 500, LOGIN_READS_MAX = 3, TEXT_BYTES_MAX = 1024 };
enum { UNPRIVILEGED_READS_MAX = 4, BASELINE_S_MIN = 86400, ERROR_SPECIFIC_ACCESS_DENIED = 1227 };

enum secrecy { SECRECY_NONE, SECRECY_SOME_ROWS, SECRECY_ALL_ROWS };

static const struct history_script {
    const char *name;
    enum secrecy secrecy;
} scripts[] = {
    {"samples", SECRECY_NONE},
    {"marks", SECRECY_SOME_ROWS},
    {"events", SECRECY_SOME_ROWS},
    {"statements", SECRECY_ALL_ROWS},
    {"clients", SECRECY_ALL_ROWS},
    {"statement_plans", SECRECY_ALL_ROWS},
    {"statement_times", SECRECY_ALL_ROWS},
};

struct history_read {
    struct worker_job job;
    struct console *console;
    struct exchange *exchange; /* NULL once the client has left. */
    uint32_t slot;
    bool sees_details;
    uint64_t login_id, deadline_us;
    struct history_file file;
    const char *script, *error;
    struct json_builder parameters;
    struct slice reply;
    struct heap heap;
    struct arena arena;
};

/* ---- on the reader's thread ---- */

static void read_run(struct worker_job *job) {
    static const char *const range[] = {"from", "to", "baseline"};
    struct history_read *read = CONTAINER_OF(job, struct history_read, job);
    const struct json *parameters = &read->parameters.value;
    struct history_store history;
    history_store_open_reader(&history, &read->file,
                              MIN(read->deadline_us, clock_monotonic_us() + READ_US));
    struct json_builder result =
        history_store_query(&history, read->script, parameters, &read->arena);
    history_store_close(&history);
    for (size_t i = 0; i < ARRAY_COUNT(range); i++)
        json_add(&result, range[i], json_get(parameters, range[i]));
    read->error = history.error;
    read->reply = json_build_text(&result);
}

/* ---- on the event loop ---- */

static void read_done(struct worker_job *job) {
    struct history_read *read = CONTAINER_OF(job, struct history_read, job);
    if (read->exchange != NULL && read->error != NULL)
        exchange_fail(read->exchange, HTTP_UNAVAILABLE, 0,
                      arena_printf(&read->arena, "The history cannot be read: %s.", read->error));
    else if (read->exchange != NULL)
        exchange_reply_json(read->exchange, read->reply);
    read->console->history_reads[read->slot] = NULL;
    arena_close(&read->arena);
    heap_close(&read->heap);
    free(read);
}

static void read_on_interrupt(struct exchange *exchange) {
    ((struct history_read *)exchange->owner)->exchange = NULL;
    exchange_fail(exchange, HTTP_GATEWAY_TIMEOUT, 0, "The history was not read in time.");
}

/* A range is either the last `last_s` seconds, or `from` and `to`. Its length has a bound, so that
 * the number of points has one. */
static void range_add(struct json_builder *json, const struct json *body) {
    const uint64_t end_s = clock_wall_us() / 1000000 + 1, last_s = json_get_number(body, "last_s");
    const uint64_t to_s = last_s != 0 ? end_s : MIN(json_get_number(body, "to"), end_s);
    const uint64_t asked_s = last_s != 0 ? last_s : to_s - MIN(to_s, json_get_number(body, "from"));
    const uint64_t span_s = MIN(MIN(asked_s, to_s), (uint64_t)HISTORY_SPAN_S);
    const uint64_t from_s = to_s - span_s;
    json_add_number(json, "from", from_s);
    json_add_number(json, "to", to_s);
    json_add_number(json, "bucket", span_s / POINTS_MAX + 1);
    json_add_number(json, "baseline", from_s - MIN(from_s, MAX(span_s, (uint64_t)BASELINE_S_MIN)));
}

static void filters_add(struct json_builder *json, const struct json *body) {
    static const char *const keys[] = {"kind", "database", "account", "digest", "search", "order"};
    const uint64_t row_count = json_get_number(body, "rows");
    json_add_number(json, "rows", row_count == 0 ? ROWS_MAX : MIN(row_count, (uint64_t)ROWS_MAX));
    for (size_t i = 0; i < ARRAY_COUNT(keys); i++) {
        const struct json *value = json_get(body, keys[i]);
        if (value != NULL && value->kind == JSON_STRING)
            json_add_slice(json, keys[i], slice_part(value->text, 0, TEXT_BYTES_MAX));
        else if (value != NULL && value->kind != JSON_NULL)
            json_add_number(json, keys[i], json_as_number(value));
    }
}

/* Returns HISTORY_READS_MAX if the read must not wait now (HISTORY-API-2). */
static uint32_t slot_for(const struct console *console, const struct web_login *login) {
    uint32_t slot = HISTORY_READS_MAX, of_login = 0, unprivileged = 0;
    for (uint32_t i = 0; i < HISTORY_READS_MAX; i++) {
        const struct history_read *read = console->history_reads[i];
        if (read == NULL) slot = i;
        of_login += read != NULL && login != NULL && read->login_id == login->id;
        unprivileged += read != NULL && !read->sees_details;
    }
    const bool has_room = of_login < LOGIN_READS_MAX && (login_api_sees_details(console, login) ||
                                                         unprivileged < UNPRIVILEGED_READS_MAX);
    return has_room ? slot : HISTORY_READS_MAX;
}

static void read_start(struct exchange *exchange, const char *script, const struct json *body,
                       const struct web_login *login) {
    struct console *console = exchange->console;
    const uint32_t slot = slot_for(console, login);
    if (slot == HISTORY_READS_MAX) {
        exchange_fail_busy(exchange);
        return;
    }
    struct history_read *read = calloc(1, sizeof *read);
    if (read == NULL) die_no_memory("a request");
    *read = (struct history_read){.job = {.run = read_run, .done = read_done},
                                  .console = console,
                                  .exchange = exchange,
                                  .slot = slot,
                                  .sees_details = login_api_sees_details(console, login),
                                  .login_id = login == NULL ? 0 : login->id,
                                  .deadline_us = clock_monotonic_us() + WAIT_US,
                                  .file = console->monitor.recorder.file,
                                  .script = script};
    heap_open(&read->heap);
    arena_open(&read->arena, &read->heap.source, 0);
    read->parameters = json_build_object(&read->arena);
    json_add_number(&read->parameters, "sees_details", read->sees_details);
    range_add(&read->parameters, body);
    filters_add(&read->parameters, body);
    console->history_reads[slot] = exchange->owner = read;
    exchange_wait(exchange, WAIT_US, read_on_interrupt);
    worker_submit(console->history_reader, &read->job);
}

static const struct history_script *script_of(const struct json *body) {
    for (size_t i = 0; i < ARRAY_COUNT(scripts); i++)
        if (json_is_text(json_get(body, "query"), scripts[i].name)) return &scripts[i];
    return NULL;
}

static void history_reply(struct exchange *exchange) {
    const struct history_recorder *recorder = &exchange->console->monitor.recorder;
    if (!health_api_admit(exchange)) return;
    const struct json *body = exchange_json(exchange, &exchange->arena);
    const struct history_script *script = script_of(body);
    const struct web_login *login = login_api_find(exchange);
    if (script == NULL)
        exchange_fail(exchange, HTTP_BAD_REQUEST, 0, "The member `query` names no query.");
    else if (script->secrecy == SECRECY_ALL_ROWS && login == NULL)
        login_api_refuse(exchange);
    else if (script->secrecy == SECRECY_ALL_ROWS &&
             !login_api_sees_details(exchange->console, login))
        exchange_fail(exchange, HTTP_FORBIDDEN, ERROR_SPECIFIC_ACCESS_DENIED,
                      "Past statements need the PROCESS privilege.");
    else if (recorder->file.path[0] == '\0')
        exchange_fail(exchange, HTTP_UNAVAILABLE, 0, "The console has not opened its history.");
    else
        read_start(exchange, script->name, body, login);
}

/* HISTORY-API-1 */
static void history_check_account(struct exchange *exchange) {
    const struct history_script *script = script_of(exchange_json(exchange, &exchange->arena));
    if (script == NULL || script->secrecy == SECRECY_NONE)
        history_reply(exchange);
    else
        login_api_await_check(exchange, history_reply);
}

void history_api_read(struct exchange *exchange) {
    monitor_await_history(&exchange->console->monitor, exchange, history_check_account);
}
