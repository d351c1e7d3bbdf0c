/* undo_client.c: the workload of FLASHBACK statements. The invariants are in the header. */
#include "sim/workload/undo_client.h"

#include "sim/core/sim.h"

#define PAUSE_US_MAX 6000
#define WAIT_US_MAX  60000
#define DROP_US_MAX  500000

/* The risky transaction marks the rows below MARKED_END, and the counters are in those from
 * COUNTED_FIRST on. */
#define COUNTED_FIRST 7u
#define MARKED_END    8u
#define DELETED_ID    2u
#define INSERTED_ID   UNDO_MARK_COUNT

#define IDS "WITH RECURSIVE s (id) AS (SELECT 0 UNION SELECT id + 1 FROM s WHERE id + 1 < %u) "

static void wait_up_to(struct undo_client *client, uint64_t us_max) {
    sql_client_sleep(&client->sql_client, random_below(&client->sql_client.random, us_max));
}

static bool make_table(struct undo_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "CREATE DATABASE IF NOT EXISTS past") || !sql_run(&answer, "USE past") ||
        !sql_run(&answer, "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1"))
        return false;
    if (!client->history->has_marks && client->role == UNDO_OF_ROWS)
        client->history->has_marks =
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS flags (id INT PRIMARY KEY, n INT)") &&
            sql_run(&answer, "INSERT IGNORE INTO flags VALUES (1, 0), (2, 0)") &&
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS marks (id INT PRIMARY KEY, "
                             "mark INT NOT NULL DEFAULT 0, n INT NOT NULL DEFAULT 0)") &&
            sql_run(&answer, "INSERT IGNORE INTO marks (id) " IDS "SELECT id FROM s",
                    UNDO_MARK_COUNT);
    return client->history->has_marks;
}

/* ---- Transactions ---- */

static void increment(struct undo_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t id =
        (uint32_t)random_range(&client->sql_client.random, COUNTED_FIRST, UNDO_MARK_COUNT - 1);
    if (sql_run(&answer, "UPDATE marks SET n = n + 1 WHERE id = %u", id))
        client->history->increment_counts[id]++;
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static bool marks_reset(struct sql_client_answer *answer) {
    return sql_run(answer, "UPDATE marks SET mark = 0 WHERE id < %u", MARKED_END) &&
           sql_run(answer, "INSERT IGNORE INTO marks (id) VALUES (%u)", DELETED_ID) &&
           sql_run(answer, "DELETE FROM marks WHERE id = %u", INSERTED_ID);
}

/* The first UPDATE has no WHERE clause, which makes the transaction risky. */
static bool marks_set(struct sql_client_answer *answer) {
    const bool is_written =
        sql_run(answer, "BEGIN") && sql_run(answer, "UPDATE flags SET n = n + 1") &&
        sql_run(answer, "UPDATE marks SET mark = 1 WHERE id < %u", MARKED_END) &&
        sql_run(answer, "DELETE FROM marks WHERE id = %u", DELETED_ID) &&
        sql_run(answer, "INSERT INTO marks (id, mark) VALUES (%u, 1)", INSERTED_ID);
    if (is_written) return sql_run(answer, "COMMIT");
    sql_roll_back(answer);
    return false;
}

/* UNDO-CLIENT-2 */
static void counter_visit(struct sql_client *sql_client, const int64_t *numbers) {
    const struct undo_client *client = CONTAINER_OF(sql_client, struct undo_client, sql_client);
    if (numbers[0] < UNDO_MARK_COUNT && numbers[1] < client->least_counts[numbers[0]])
        history_violation(sql_history(sql_client), FOUND_PAST,
                          "an undo has left row %ld with %ld of its %u increments",
                          (long)numbers[0], (long)numbers[1], client->least_counts[numbers[0]]);
}

/* Checks that the rows below restored_end have lost their marks (UNDO-CLIENT-1). */
static void marks_check(struct undo_client *client, uint32_t restored_end) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct history *history = sql_history(&client->sql_client);
    if (!sql_run(&answer, "SELECT COUNT(*), MAX(id), SUM(mark AND id < %u) FROM marks",
                 restored_end))
        return;
    history->undos++;
    if (answer.numbers[0] != UNDO_MARK_COUNT || answer.numbers[1] == INSERTED_ID ||
        answer.numbers[2] != 0)
        history_violation(history, FOUND_PAST, "an undo has left %ld rows up to %ld, and %ld marks",
                          (long)answer.numbers[0], (long)answer.numbers[1],
                          (long)answer.numbers[2]);
    memcpy(client->least_counts, client->history->increment_counts, sizeof client->least_counts);
    answer.visit = counter_visit;
    (void)sql_run(&answer, "SELECT id, n FROM marks FOR SHARE");
}

static void undo_rows(struct undo_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!marks_reset(&answer)) return;
    const uint64_t begin_us = (uint64_t)SIM_EPOCH_US + client->sql_client.waiter.now_us;
    if (!marks_set(&answer) ||
        !sql_run(&answer,
                 "SELECT id FROM tessera.recent_changes WHERE `tables` LIKE '%%past.marks%%' AND "
                 "row_count > 0 AND `time` >= FROM_UNIXTIME(%lu.%06lu)",
                 (unsigned long)(begin_us / 1000000), (unsigned long)(begin_us % 1000000)) ||
        answer.row_count == 0)
        return;
    const bool skips = random_chance(&client->sql_client.random, 0.5);
    if (skips) wait_up_to(client, WAIT_US_MAX);
    if (sql_run(&answer, "FLASHBACK TRANSACTION %ld %s", (long)answer.numbers[0],
                skips ? "SKIP CONFLICTS" : ""))
        marks_check(client, skips ? COUNTED_FIRST : MARKED_END);
    wait_up_to(client, WAIT_US_MAX);
}

/* ---- Drops ---- */

/* Each table has a new name, because a statement whose outcome is unknown may still take effect. */
static void undo_drop(struct undo_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct history *history = sql_history(&client->sql_client);
    const uint32_t number = ++client->history->table_count;
    const bool truncates = random_chance(&client->sql_client.random, 0.3);
    if (!sql_run(&answer, "CREATE TABLE gone%u (id INT PRIMARY KEY, n INT UNIQUE)", number) ||
        !sql_run(&answer, "INSERT INTO gone%u " IDS "SELECT id, id + 1 FROM s", number,
                 UNDO_MARK_COUNT) ||
        !sql_run(&answer, "%s TABLE gone%u", truncates ? "TRUNCATE" : "DROP", number))
        return;
    wait_up_to(client, DROP_US_MAX);
    if (sql_run(&answer, "FLASHBACK TABLE gone%u TO back%u", number, number) &&
        sql_run(&answer,
                "SELECT COUNT(*), SUM(n = id + 1), (SELECT id FROM back%u WHERE n = 5) FROM back%u",
                number, number)) {
        history->undos++;
        if (answer.numbers[0] != UNDO_MARK_COUNT || answer.numbers[1] != UNDO_MARK_COUNT ||
            answer.numbers[2] != 4) /* UNDO-CLIENT-3 */
            history_violation(history, FOUND_PAST, "table gone%u has come back with %ld rows",
                              number, (long)answer.numbers[0]);
    }
    (void)sql_run(&answer, "DROP TABLE IF EXISTS gone%u, back%u", number, number);
}

/* ---- The client ---- */

static void undo_turn(struct sql_client *sql_client) {
    struct undo_client *client = CONTAINER_OF(sql_client, struct undo_client, sql_client);
    if (*sql_client->options.common.phase != WORKLOAD_BUSY) return;
    if (!sql_client->has_tables) {
        sql_client->has_tables = make_table(client);
        return;
    }
    switch (client->role) {
    case UNDO_OF_ROWS: undo_rows(client); return;
    case UNDO_OF_DROPS: undo_drop(client); return;
    case UNDO_COUNTER: increment(client); return;
    }
    UNREACHABLE();
}

void undo_client_open(struct undo_client *client, const struct sql_client_options *options,
                      struct undo_history *history, enum undo_role role) {
    *client = (struct undo_client){.history = history, .role = role};
    sql_client_open_turns(&client->sql_client, options, undo_turn, PAUSE_US_MAX);
}
