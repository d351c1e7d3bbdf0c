/* quota_client.c: the workload of a database with a size limit. The invariants are in
 * quota_client.h. */
#include "sim/workload/quota_client.h"

#define PAUSE_US_MAX 60000
#define TAG_BYTES    200
/* A tag is in its row, and in the key and the row of the index table. */
#define ROW_BYTES_MIN (3 * TAG_BYTES)
#define ROW_BYTES_MAX (4 * TAG_BYTES)
#define ROWS_MAX      12
#define AUDIT_TRIES   100
#define AUDIT_TRY_US  100000

/* Returns false if the daemon has not measured the database yet. */
static bool read_size(struct sql_client_answer *answer) {
    return sql_run(answer, "SELECT stored_bytes FROM tessera.database_quotas "
                           "WHERE database_name = 'limited' AND stored_bytes IS NOT NULL") &&
           answer->row_count == 1;
}

static void fill(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint64_t wanted = 1 + random_below(&client->random, 2 * ROWS_MAX);
    uint64_t count = 0;
    if (!read_size(&answer) || !sql_run(&answer, "BEGIN")) return;
    for (; count < wanted; count++) {
        const uint32_t id = (uint32_t)random_below(&client->random, INT32_MAX);
        if (!sql_run(&answer, "INSERT INTO tags VALUES (%u, RPAD('%u', %u, 'x'))", id, id,
                     TAG_BYTES))
            break;
    }
    if (count > ROWS_MAX) /* QUOTA-CLIENT-1 */
        history_violation(sql_history(client), FOUND_OWNER,
                          "quota: a transaction has inserted %u rows where %u fit", (unsigned)count,
                          ROWS_MAX);
    if (random_chance(&client->random, 0.7))
        (void)sql_run(&answer, "COMMIT");
    else
        sql_roll_back(&answer);
}

/* Returns false if a statement has failed (QUOTA-CLIENT-3). */
static bool audit(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    int64_t row_count = 0;
    for (uint32_t i = 0; i < AUDIT_TRIES; i++) {
        if (!sql_run(&answer, "SELECT COUNT(*) FROM tags")) return false;
        row_count = answer.numbers[0];
        if (!read_size(&answer)) return false;
        if (answer.numbers[0] >= row_count * ROW_BYTES_MIN &&
            answer.numbers[0] <= row_count * ROW_BYTES_MAX)
            return true;
        sql_client_sleep(client, AUDIT_TRY_US);
    }
    history_violation(sql_history(client), FOUND_OWNER, "quota: %ld rows count as %ld bytes",
                      (long)row_count, (long)answer.numbers[0]);
    return true;
}

static void make_table(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    client->has_tables =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS limited MAX_STORED_BYTES = %u",
                ROWS_MAX * ROW_BYTES_MIN) &&
        sql_run(&answer, "USE limited") && sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS tags (id INT PRIMARY KEY, tag VARBINARY(%u) UNIQUE)",
                TAG_BYTES);
}

static void quota_turn(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool *is_audited = CONTAINER_OF(client, struct quota_client, sql_client)->is_audited;
    if (*is_audited && *client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables) {
        make_table(client);
    } else if (*client->options.common.phase == WORKLOAD_AUDIT) {
        if (audit(client)) *is_audited = true;
    } else if (random_chance(&client->random, 0.6)) {
        fill(client);
    } else {
        (void)sql_run(&answer, "DELETE FROM tags ORDER BY id LIMIT %u",
                      1 + (unsigned)random_below(&client->random, 2 * ROWS_MAX));
    }
}

void quota_client_open(struct quota_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, quota_turn, PAUSE_US_MAX);
}
