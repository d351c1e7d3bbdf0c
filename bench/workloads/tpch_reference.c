/* tpch_reference.c: computes the right answers of the analytic queries with SQLite.
 *
 * SQLite shares no code with any server under test, and it runs inside this process. It gets the
 * same generated rows, in a temporary database that spills to a file when it is large. Its DECIMAL
 * values are doubles, so its answers are compared with a tolerance.
 */
#include <sqlite3.h>
#include <stdlib.h>

#include "base/grow.h"
#include "bench/workloads/tpch.h"

static void reference_fail(struct client *client) {
    client_fail(client, CLIENT_FATAL,
                "SQLite cannot compute the right answers: %s. Give it room in $TMPDIR, or use "
                "--no-check.",
                sqlite3_errmsg(client->state));
}

/* The database is in client->state. */
static void reference_run(struct client *client, struct slice statement) {
    if (client_is_ok(client) && sqlite3_exec(client->state, arena_text(&client->arena, statement),
                                             NULL, NULL, NULL) != SQLITE_OK)
        reference_fail(client);
}

/* Dates are strings that begin with their year. */
static void year_function(sqlite3_context *context, int count, sqlite3_value **arguments) {
    (void)count;
    sqlite3_result_int(context, sqlite3_value_int(arguments[0]));
}

static void reference_load(struct client *client) {
    struct arena *arena = &client->arena;
    reference_run(client,
                  SLICE_LITERAL("PRAGMA cache_size = -262144; PRAGMA journal_mode = OFF; BEGIN"));
    for (uint32_t i = 0; i < TPCH_TABLE_COUNT; i++)
        reference_run(client,
                      slice_of_text(arena_printf(arena, "CREATE TABLE %s (%s) WITHOUT ROWID",
                                                 tpch_tables[i].name, tpch_tables[i].columns)));
    for (uint32_t job = 0; client_is_ok(client) && job < tpch_job_count(client->bench); job++) {
        arena_reset(arena);
        tpch_generate(client, job, reference_run);
    }
    for (uint32_t i = 0; i < TPCH_TABLE_COUNT; i++) {
        const struct bench_table *table = &tpch_tables[i];
        for (uint32_t k = 0; k < BENCH_INDEXES_MAX && table->indexes[k] != NULL; k++)
            reference_run(client, slice_of_text(arena_printf(arena, "CREATE INDEX %s%u ON %s (%s)",
                                                             table->name, k, table->name,
                                                             table->indexes[k])));
    }
    reference_run(client, SLICE_LITERAL("COMMIT; ANALYZE"));
    client->row_count = 0;
}

static struct reply reference_query(struct client *client, const char *query) {
    struct arena *arena = client->bench->arena;
    sqlite3_stmt *statement = NULL;
    struct slice *fields = NULL;
    uint32_t count = 0, capacity = 0;
    int outcome = sqlite3_prepare_v2(client->state, query, -1, &statement, NULL);
    struct reply reply = {.column_count = (uint32_t)sqlite3_column_count(statement)};
    if (outcome == SQLITE_OK) outcome = sqlite3_step(statement);
    for (; outcome == SQLITE_ROW; outcome = sqlite3_step(statement), reply.row_count++)
        for (int i = 0; i < (int)reply.column_count; i++) {
            const char *text = (const char *)sqlite3_column_text(statement, i);
            fields = array_grow(arena, fields, count, &capacity, sizeof *fields);
            fields[count++] =
                text == NULL ? SLICE_EMPTY : slice_of_text(arena_text(arena, slice_of_text(text)));
        }
    if (outcome != SQLITE_DONE) reference_fail(client);
    sqlite3_finalize(statement);
    reply.fields = fields;
    return reply;
}

void tpch_reference_compute(struct client *client, struct reply answers_out[TPCH_QUERY_COUNT]) {
    sqlite3 *database = NULL;
    const int outcome = sqlite3_open("", &database);
    client->state = database;
    if (outcome != SQLITE_OK ||
        sqlite3_create_function(database, "YEAR", 1, SQLITE_UTF8 | SQLITE_DETERMINISTIC, NULL,
                                year_function, NULL, NULL) != SQLITE_OK)
        reference_fail(client);
    reference_load(client);
    for (uint32_t i = 0; client_is_ok(client) && i < TPCH_QUERY_COUNT; i++)
        answers_out[i] = reference_query(client, tpch_queries[i]);
    sqlite3_close(database);
    client->state = NULL;
}
