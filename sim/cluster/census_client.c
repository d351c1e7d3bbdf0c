/* census_client.c: the statements of the census, and the pace at which a client runs them. */
#include "sim/cluster/census_client.h"

#include <stdarg.h>
#include <stdio.h>

enum { POINT_SELECTS = 10, RANGE_ROWS = 100, BATCH_KEYS = 10, LOAD_ROWS = 256 };

/* The formats of sysbench's two strings, with their lengths. Each takes a number. */
#define C_VALUE   "'%0119u'"
#define PAD_VALUE "'%059u'"

static enum status row_discard(struct result_sink *sink, const struct value *values,
                               uint32_t count) {
    (void)sink, (void)values, (void)count;
    return STATUS_OK;
}

/* Runs a statement, unless an earlier one of the action has failed. */
static void run_text(struct census_client *client, struct slice text) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    answer.sink.row = row_discard;
    if (client->error != 0 || sql_run_text(&answer, text)) return;
    client->error = answer.error;
    sql_roll_back(&answer);
}

PRINTF_LIKE(2, 3) static void run(struct census_client *client, const char *format, ...) {
    char text[256];
    va_list args;
    va_start(args, format);
    const int size = vsnprintf(text, sizeof text, format, args);
    va_end(args);
    CHECK((size_t)size < sizeof text);
    run_text(client, slice_of_text(text));
}

static uint32_t any_id(struct census_client *client) {
    return (uint32_t)random_range(&client->sql_client.random, 1,
                                  (uint64_t)client->load->host_count * client->load->rows_per_host);
}

static const char *any_ids(struct census_client *client) {
    struct buffer list = buffer_of(&client->sql_client.arena);
    for (uint32_t i = 0; i < BATCH_KEYS; i++)
        buffer_printf(&list, "%s%u", i == 0 ? "" : ", ", any_id(client));
    return arena_text(list.arena, buffer_slice(&list));
}

static void rows_insert(struct census_client *client, uint32_t first_id, uint32_t count) {
    struct buffer rows = buffer_of(&client->sql_client.arena);
    buffer_printf(&rows, "INSERT INTO b.t (id, k, c, pad) VALUES ");
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t value = any_id(client);
        buffer_printf(&rows, "%s(%u, %u, " C_VALUE ", " PAD_VALUE ")", i == 0 ? "" : ", ",
                      first_id + i, value, value, value);
    }
    run_text(client, buffer_slice(&rows));
}

/* ---- Tasks ---- */

void census_client_create_table(struct census_client *client) {
    run(client, "CREATE DATABASE b");
    run(client, "CREATE TABLE b.t (id INT AUTO_INCREMENT PRIMARY KEY, k INT NOT NULL, "
                "c CHAR(120) NOT NULL, pad CHAR(60) NOT NULL, KEY (k))");
}

void census_client_load_rows(struct census_client *client) {
    const uint32_t count = client->load->rows_per_host;
    for (uint32_t done = 0; done < count; done += LOAD_ROWS)
        rows_insert(client, 1 + client->host * count + done,
                    MIN(count - done, (uint32_t)LOAD_ROWS));
}

void census_client_add_column(struct census_client *client) {
    run(client, "ALTER TABLE b.t ADD COLUMN added INT");
}

void census_client_add_index(struct census_client *client) {
    run(client, "ALTER TABLE b.t ADD INDEX (k, id)");
}

/* ---- Transactions ---- */

static void point_select(struct census_client *client) {
    run(client, "SELECT c FROM b.t WHERE id = %u", any_id(client));
}

static void update_non_index(struct census_client *client) {
    const uint32_t id = any_id(client);
    run(client, "UPDATE b.t SET c = " C_VALUE " WHERE id = %u", any_id(client), id);
}

static void insert(struct census_client *client) { rows_insert(client, 0, 1); }

static void range_select(struct census_client *client, const char *columns, const char *order) {
    const uint32_t id = any_id(client);
    run(client, "SELECT %s FROM b.t WHERE id BETWEEN %u AND %u %s", columns, id,
        id + RANGE_ROWS - 1, order);
}

static void reads_run(struct census_client *client) {
    for (uint32_t i = 0; i < POINT_SELECTS; i++) point_select(client);
    range_select(client, "c", "");
    range_select(client, "SUM(k)", "");
    range_select(client, "c", "ORDER BY c");
    range_select(client, "DISTINCT c", "ORDER BY c");
}

static void writes_run(struct census_client *client) {
    const uint32_t id = any_id(client);
    run(client, "UPDATE b.t SET k = k + 1 WHERE id = %u", any_id(client));
    update_non_index(client);
    run(client, "DELETE FROM b.t WHERE id = %u", id);
    rows_insert(client, id, 1);
}

static void read_only(struct census_client *client) {
    run(client, "BEGIN");
    reads_run(client);
    run(client, "COMMIT");
}

static void write_only(struct census_client *client) {
    run(client, "BEGIN");
    writes_run(client);
    run(client, "COMMIT");
}

static void read_write(struct census_client *client) {
    run(client, "BEGIN");
    reads_run(client);
    writes_run(client);
    run(client, "COMMIT");
}

static void batch_read(struct census_client *client) {
    run(client, "SELECT c FROM b.t WHERE id IN (%s)", any_ids(client));
}

static void batch_write(struct census_client *client) {
    run(client, "UPDATE b.t SET k = k + 1 WHERE id IN (%s)", any_ids(client));
}

census_action *census_client_transaction(const char *name) {
    static const struct {
        const char *name;
        census_action *action;
    } all[] = {{"point_select", point_select},
               {"update_non_index", update_non_index},
               {"insert", insert},
               {"read_only", read_only},
               {"write_only", write_only},
               {"read_write", read_write},
               {"batch_read", batch_read},
               {"batch_write", batch_write}};
    for (size_t i = 0; i < ARRAY_COUNT(all); i++)
        if (strcmp(name, all[i].name) == 0) return all[i].action;
    return NULL;
}

/* ---- The client ---- */

static bool action_run(struct census_client *client, census_action *action) {
    client->error = 0;
    client->sql_client.is_busy = true;
    action(client);
    client->sql_client.is_busy = false;
    arena_reset(&client->sql_client.arena);
    waiter_begin_statement(&client->sql_client.waiter); /* It wakes next as short work. */
    return client->error == 0;
}

static void task_run(struct census_client *client) {
    if (!action_run(client, client->task))
        history_violation(sql_history(&client->sql_client), FOUND_REFUSAL,
                          "error %u without a fault", client->error);
    client->task = NULL;
}

static void transaction_run(struct census_client *client) {
    struct census_results *results = &client->load->results;
    const uint64_t began_us = client->sql_client.waiter.now_us;
    if (!action_run(client, client->transaction)) {
        results->error_count++;
        return;
    }
    const uint64_t took_us = client->sql_client.waiter.now_us - began_us;
    results->count++;
    results->total_us += took_us;
    results->longest_us = MAX(results->longest_us, took_us);
}

/* Returns true at `due_us`, or false as soon as the census has given another order. */
static bool pause_until(struct census_client *client, uint64_t due_us) {
    struct waiter *waiter = &client->sql_client.waiter;
    census_action *const transaction = client->transaction;
    while (client->task == NULL && client->transaction == transaction) {
        if (waiter->now_us >= due_us) return true;
        waiter->deadline_us = due_us;
        const enum wait_result result = waiter_wait(waiter, WAIT_DEADLINE);
        waiter->deadline_us = UINT64_MAX;
        if (result == WAIT_CANCELLED) break;
    }
    return false;
}

/* One transaction begins at a random time of each interval, or later if the client is behind. */
static void transactions_repeat(struct census_client *client) {
    const uint64_t interval_us = client->load->interval_us;
    for (uint64_t at_us = client->sql_client.waiter.now_us; client->transaction != NULL;
         at_us += interval_us) {
        if (!pause_until(client, at_us + random_below(&client->sql_client.random, interval_us)))
            return;
        transaction_run(client);
        if (client->error != 0) return;
    }
}

static void census_turn(struct sql_client *sql_client) {
    struct census_client *client = CONTAINER_OF(sql_client, struct census_client, sql_client);
    sql_client->is_busy = false;
    while (client->task == NULL && client->transaction == NULL)
        (void)pause_until(client, UINT64_MAX);
    if (client->task != NULL)
        task_run(client);
    else
        transactions_repeat(client);
}

void census_client_open(struct census_client *client, const struct sql_client_options *options) {
    struct sql_client_options own = *options;
    own.workload_count = 1;
    own.common.seed = options->connection_id;
    sql_client_open_turns(&client->sql_client, &own, census_turn, 1);
}
