/* key_client.c: the workload of key batches and overlapping reads. The header has the
 * invariants. */
#include "sim/workload/key_client.h"

#include <inttypes.h>

#define PAUSE_US_MAX 6000
#define ALTER_US_MAX 1000000
#define GROUP_ROWS   6
#define LAST_ROW     (GROUP_ROWS - 1)
#define TEXT_READS   8
/* The bit of the MySQL protocol that lets a text have several statements. */
#define CLIENT_MULTI_STATEMENTS (1u << 16)

static struct key_client *own_of(struct sql_client *client) {
    return CONTAINER_OF(client, struct key_client, sql_client);
}

static const char *table_of(uint32_t row) { return row % 2 == 0 ? "evens" : "odds"; }
static uint32_t id_of(uint32_t group, uint32_t row) { return group * GROUP_ROWS + row; }

/* ---- Batches ---- */

struct group_batch {
    struct sql_client *client;
    uint32_t group;
    struct key_batch batch;
    struct key_operation operations[GROUP_ROWS + 1];
    struct value keys[GROUP_ROWS + 1];
    struct key_target targets[2];
    struct slice column;
    struct value version; /* The value that the writes store. */
};

static void batch_open(struct group_batch *own, struct sql_client *client, uint32_t group) {
    *own = (struct group_batch){.client = client,
                                .group = group,
                                .batch = {.operations = own->operations, .arena = &client->arena},
                                .column = SLICE_LITERAL("version")};
    for (uint32_t i = 0; i < ARRAY_COUNT(own->targets); i++)
        own->targets[i] = (struct key_target){.database = SLICE_LITERAL("batches"),
                                              .table = slice_of_text(table_of(i)),
                                              .columns = &own->column,
                                              .column_count = 1,
                                              .key_count = 1};
}

static struct key_operation *batch_add(struct group_batch *own, enum key_operation_kind kind,
                                       uint32_t row) {
    const uint32_t at = own->batch.count++;
    own->keys[at] = value_of_int(id_of(own->group, row));
    own->operations[at] = (struct key_operation){.kind = kind,
                                                 .target = &own->targets[row % 2],
                                                 .key = &own->keys[at],
                                                 .values = &own->version};
    return &own->operations[at];
}

static bool batch_run(struct group_batch *own) {
    struct session *session = own->client->session;
    if (session_must_close(session)) return false;
    sql_history(own->client)->statements++;
    waiter_begin_statement(&own->client->waiter);
    const bool is_done = session_run_keys(session, &own->batch);
    sql_history(own->client)->errors += !is_done;
    return is_done;
}

/* Checks a version that was read after `floor` had been acknowledged (KEY-CLIENT-2). */
static void check_version(struct sql_client *client, uint32_t group, int64_t floor,
                          int64_t version) {
    if (version < floor)
        history_violation(sql_history(client), FOUND_STALE,
                          "group %u is read at version %" PRId64 " after %" PRId64
                          " was acknowledged",
                          group, version, floor);
    if (version > own_of(client)->history->attempted[group])
        history_violation(sql_history(client), FOUND_GHOST,
                          "group %u has the version %" PRId64 ", which was not to be committed",
                          group, version);
}

/* Reads all rows of the group, and returns whether they have one version. */
static bool read_group(struct group_batch *own, enum key_operation_kind kind, bool *is_read_out,
                       int64_t *version_out) {
    for (uint32_t row = 0; row < GROUP_ROWS; row++) batch_add(own, kind, row);
    *is_read_out = batch_run(own);
    for (uint32_t row = 0; row < GROUP_ROWS; row++)
        *is_read_out &= own->operations[row].error == NULL;
    if (!*is_read_out || own->operations[0].row_count != 1) return false;
    *version_out = own->operations[0].rows[0].i;
    for (uint32_t row = 1; row < GROUP_ROWS; row++) {
        const struct key_operation *read = &own->operations[row];
        const bool must_exist = row < LAST_ROW || *version_out % 2 == 1;
        if (read->row_count != must_exist || (must_exist && read->rows[0].i != *version_out))
            return false;
    }
    return true;
}

static void read_by_batch(struct sql_client *client, uint32_t group) {
    const int64_t floor = own_of(client)->history->acknowledged[group];
    struct group_batch own;
    int64_t version = 0;
    bool is_read;
    batch_open(&own, client, group);
    if (read_group(&own, KEY_READ, &is_read, &version))
        check_version(client, group, floor, version);
    else if (is_read) /* KEY-CLIENT-1 */
        history_violation(sql_history(client), FOUND_SNAPSHOT,
                          "a batch reads the rows of group %u at different versions", group);
    sql_history(client)->comparisons += is_read;
}

/* ---- Writing ---- */

/* Adds the writes that give the group a new version. Returns an operation among them that must
 * fail as a duplicate, or NULL. */
static const struct key_operation *add_writes(struct group_batch *own, int64_t version) {
    struct random *random = &own->client->random;
    const enum key_operation_kind kind = random_chance(random, 0.5) ? KEY_UPDATE : KEY_UPSERT;
    const struct key_operation *duplicate = NULL;
    own->version = value_of_int(version);
    for (uint32_t row = 0; row < LAST_ROW; row += 2) batch_add(own, kind, row);
    if (random_chance(random, 0.3)) duplicate = batch_add(own, KEY_INSERT, 1);
    batch_add(own, version % 2 == 1 ? KEY_INSERT : KEY_DELETE, LAST_ROW);
    for (uint32_t row = 1; row < LAST_ROW; row += 2) batch_add(own, kind, row);
    return duplicate;
}

/* Runs the writes and commits them. A full disk or a damaged block may refuse single writes, so a
 * batch that is not atomic keeps its transaction until the writer has seen that none was. */
static bool commit_writes(struct group_batch *own) {
    own->batch.keeps_transaction = !own->batch.is_atomic;
    if (!batch_run(own)) return false;
    if (own->batch.is_atomic) return true;
    for (uint32_t i = 0; i < own->batch.count; i++) {
        const struct key_error *error = own->operations[i].error;
        if (error == NULL ||
            (error->number != ER_RECORD_FILE_FULL && error->number != ER_ERROR_ON_READ))
            continue;
        session_roll_back_keys(own->client->session);
        return false;
    }
    struct group_batch empty;
    batch_open(&empty, own->client, own->group);
    return batch_run(&empty);
}

static void note_commit(const struct group_batch *own, const struct key_operation *duplicate) {
    struct history *history = sql_history(own->client);
    int64_t *acknowledged = &own_of(own->client)->history->acknowledged[own->group];
    for (uint32_t i = 0; i < own->batch.count; i++) { /* KEY-CLIENT-4 */
        const struct key_operation *write = &own->operations[i];
        const uint16_t number = write->error != NULL ? write->error->number : 0;
        if (write == duplicate ? number != ER_DUP_ENTRY : write->row_count != 1)
            history_violation(history, FOUND_COUNT,
                              "write %u of a batch has the error %u and %" PRIu64 " rows", i,
                              number, write->row_count);
    }
    if (own->version.i == *acknowledged) /* KEY-CLIENT-5 */
        history_violation(history, FOUND_TWICE, "two writers have given group %u version %" PRId64,
                          own->group, own->version.i);
    *acknowledged = MAX(*acknowledged, own->version.i);
}

/* A deposed primary may answer a locking read, so only a commit confirms what the writer has read.
 */
static void advance_group(struct sql_client *client, uint32_t group) {
    struct key_history *history = own_of(client)->history;
    const int64_t floor = history->acknowledged[group];
    struct group_batch own;
    int64_t version = 0;
    bool is_read;
    batch_open(&own, client, group);
    own.batch.keeps_transaction = true;
    if (!read_group(&own, KEY_READ_FOR_UPDATE, &is_read, &version)) {
        session_roll_back_keys(client->session);
        return;
    }
    batch_open(&own, client, group);
    own.batch.is_atomic = random_chance(&client->random, 0.5);
    const struct key_operation *duplicate = add_writes(&own, version + 1);
    if (!own.batch.is_atomic || duplicate == NULL)
        history->attempted[group] = MAX(history->attempted[group], version + 1);
    if (!commit_writes(&own)) {
        count_outcome(client,
                      session_must_close(client->session) ? HISTORY_IN_DOUBT : HISTORY_ABSENT);
        return;
    }
    count_outcome(client, HISTORY_COMMITTED);
    check_version(client, group, floor + 1, version + 1);
    note_commit(&own, duplicate);
}

/* ---- Overlapping reads ---- */

/* Receives the group, its acknowledged version, and the version that a SELECT has read. */
static void visit_read(struct sql_client *client, const int64_t *numbers) {
    struct key_client *own = own_of(client);
    check_version(client, (uint32_t)numbers[0], numbers[1], numbers[2]);
    if (numbers[2] < own->seen) /* KEY-CLIENT-3 */
        history_violation(sql_history(client), FOUND_SNAPSHOT,
                          "consecutive reads of group %" PRId64 " go back from version %" PRId64
                          " to %" PRId64,
                          numbers[0], own->seen, numbers[2]);
    own->seen = numbers[2];
}

/* The scan of a subquery is not sent ahead, so such a read asks its shard only in its turn. */
static void read_by_text(struct sql_client *client, uint32_t group) {
    static const char *const beginnings[] = {
        "", "", "BEGIN;", "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; BEGIN;"};
    struct sql_client_answer answer = sql_answer_new(client);
    struct buffer text = buffer_of(&client->arena);
    buffer_printf(&text, "%s", beginnings[random_below(&client->random, ARRAY_COUNT(beginnings))]);
    for (uint32_t i = 0; i < TEXT_READS; i++) {
        const uint32_t row = (uint32_t)random_below(&client->random, LAST_ROW);
        const bool is_subquery = random_chance(&client->random, 0.4);
        buffer_printf(&text, "SELECT %u, %" PRId64 ", %sversion FROM %s WHERE id = %u%s;", group,
                      own_of(client)->history->acknowledged[group], is_subquery ? "(SELECT " : "",
                      table_of(row), id_of(group, row), is_subquery ? ")" : "");
    }
    own_of(client)->seen = 0;
    answer.visit = visit_read;
    if (sql_run_text(&answer, buffer_slice(&text)) && answer.row_count != TEXT_READS)
        history_violation(sql_history(client), FOUND_LOST,
                          "%u reads of group %u find %" PRIu64 " rows", TEXT_READS, group,
                          answer.row_count);
    sql_history(client)->comparisons += answer.error == 0;
    sql_roll_back(&answer);
}

/* ---- The client ---- */

static void alter_table(struct sql_client *client) {
    static const char *const changes[][2] = {
        {"ADD KEY by_version (version)", "DROP KEY by_version"},
        {"ADD COLUMN extra INT FIRST", "DROP COLUMN extra"},
    };
    struct sql_client_answer answer = sql_answer_new(client);
    const char *const *change = changes[random_below(&client->random, ARRAY_COUNT(changes))];
    for (uint32_t i = 0; i < 2; i++) {
        sql_client_sleep(client, random_below(&client->random, ALTER_US_MAX));
        if (*client->options.common.phase != WORKLOAD_BUSY) return;
        sql_history(client)->changes += sql_run(&answer, "ALTER TABLE odds %s", change[i]);
    }
}

static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_made = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS batches") &&
                   sql_run(&answer, "USE batches") &&
                   sql_run(&answer, "SET innodb_lock_wait_timeout = 1");
    for (uint32_t parity = 0; parity < 2 && is_made; parity++)
        is_made =
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS %s (id INT PRIMARY KEY, version BIGINT)",
                    table_of(parity)) &&
            sql_run(&answer, "SELECT id FROM %s LIMIT 1", table_of(parity)) &&
            (answer.row_count > 0 ||
             sql_run(&answer,
                     "INSERT %s (id, version) WITH RECURSIVE ids (id) AS (SELECT %u UNION ALL "
                     "SELECT id + 2 FROM ids WHERE id + 2 < %u) "
                     "SELECT id, 0 FROM ids WHERE id %% %u < %u",
                     table_of(parity), parity, KEY_GROUP_COUNT * GROUP_ROWS, GROUP_ROWS, LAST_ROW));
    client->has_tables = is_made;
}

static void key_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    const uint32_t group = (uint32_t)random_below(&client->random, KEY_GROUP_COUNT);
    const uint64_t choice = random_below(&client->random, 10);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        make_tables(client);
    else if (options->makes_tables)
        alter_table(client);
    else if (choice < 4)
        advance_group(client, group);
    else if (choice < 7)
        read_by_batch(client, group);
    else
        read_by_text(client, group);
}

void key_client_open(struct key_client *client, const struct sql_client_options *options) {
    struct sql_client_options own = *options;
    own.pause_us_max = PAUSE_US_MAX;
    own.capabilities = CLIENT_MULTI_STATEMENTS;
    own.turn = key_turn;
    sql_client_open(&client->sql_client, &own);
}
