/* nearest_client.c: the workload of nearest reads. The header has the invariants. */
#include "sim/workload/nearest_client.h"

#include "cluster/transaction.h"

#define PAUSE_US_MAX 12000
#define HOLD_US_MAX  80000

/* Writer w has the rows from w * ROW_COUNT on. The last of them is its single row. */
enum { ROW_COUNT = 6 };

static struct history *history_of(const struct nearest_client *client) {
    return client->sql_client.options.common.history;
}

/* The rows that one statement reads or writes. */
struct target {
    uint32_t writer;
    enum nearest_rows rows;
    const char *condition;
};

static struct target target_choose(struct nearest_client *client, uint32_t writer) {
    struct arena *arena = &client->sql_client.arena;
    uint32_t first = writer * ROW_COUNT, last = first + ROW_COUNT - 1;
    if (random_chance(&client->sql_client.random, 0.5))
        return (struct target){writer, NEAREST_SINGLE, arena_printf(arena, "id = %u", last)};
    return (struct target){writer, NEAREST_GROUP,
                           arena_printf(arena, "id >= %u AND id < %u", first, last)};
}

/* Returns the largest value that was acknowledged before `until_us`. */
static uint32_t series_value_at(const struct nearest_series *series, uint64_t until_us) {
    uint32_t value = series->attempted;
    while (value > 0 &&
           (series->acknowledged_us[value] == 0 || series->acknowledged_us[value] >= until_us))
        value--;
    return value;
}

static void value_check(struct nearest_client *client, const struct target *target, uint32_t value,
                        uint64_t began_us) {
    const struct nearest_series *series = &client->history->series[target->writer][target->rows];
    uint32_t *seen = &client->seen[target->writer][target->rows];
    uint32_t due = series_value_at(series, began_us - MIN(began_us, (uint64_t)NEAREST_AGE_US_MAX));
    if (value < *seen) /* NEAREST-CLIENT-2 */
        history_violation(history_of(client), FOUND_STALE,
                          "a nearest read of %s gives %u, but its session has already had %u",
                          target->condition, value, *seen);
    if (value < due) /* NEAREST-CLIENT-3 */
        history_violation(history_of(client), FOUND_STALE,
                          "a nearest read of %s gives %u, but %u was acknowledged %lu us earlier",
                          target->condition, value, due,
                          (unsigned long)(began_us - series->acknowledged_us[due]));
    *seen = MAX(*seen, value);
    client->history->read_count++;
    client->history->stale_count += value < series_value_at(series, began_us);
}

/* Reads the target's value into answer->numbers[0]. Returns false after an error. */
static bool target_read(struct nearest_client *client, const struct target *target,
                        struct sql_client_answer *answer) {
    bool was_calm = client->history->is_calm;
    client->remote_node = 0;
    bool is_read =
        target->rows == NEAREST_SINGLE
            ? sql_run(answer, "SELECT n, n FROM stamps WHERE %s", target->condition)
            : sql_run(answer, "SELECT MIN(n), MAX(n) FROM stamps WHERE %s", target->condition);
    if (is_read && (answer->row_count != 1 || answer->numbers[0] != answer->numbers[1]))
        history_violation(history_of(client), FOUND_SNAPSHOT, /* NEAREST-CLIENT-1 */
                          "a nearest read of %s gives %lu rows, with values from %ld to %ld",
                          target->condition, (unsigned long)answer->row_count,
                          (long)answer->numbers[0], (long)answer->numbers[1]);
    if (!was_calm || !client->history->is_calm) return is_read;
    client->history->calm_read_count++;
    if (!is_read) /* NEAREST-CLIENT-4 */
        history_violation(history_of(client), FOUND_REFUSAL,
                          "a nearest read fails with error %u in a calm cluster", answer->error);
    if (!client->writes && client->history->stays_in_zone && client->remote_node != 0)
        history_violation(history_of(client), FOUND_ZONE,
                          "a nearest read of %s in sql%u waits for node %u of another zone",
                          target->condition, client->sql_node + 1, client->remote_node);
    return is_read;
}

static void read_once(struct nearest_client *client, const struct target *target) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint64_t began_us = client->sql_client.waiter.now_us;
    if (target_read(client, target, &answer))
        value_check(client, target, (uint32_t)answer.numbers[0], began_us);
}

static void read_twice(struct nearest_client *client, const struct target *target) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint64_t began_us = client->sql_client.waiter.now_us;
    if (sql_run(&answer, "BEGIN") && target_read(client, target, &answer)) {
        int64_t first = answer.numbers[0];
        value_check(client, target, (uint32_t)first, began_us);
        sql_client_sleep(&client->sql_client,
                         random_below(&client->sql_client.random, HOLD_US_MAX));
        if (target_read(client, target, &answer) && answer.numbers[0] != first)
            history_violation(history_of(client), FOUND_SNAPSHOT,
                              "%s changes from %ld to %ld within a transaction", target->condition,
                              (long)first, (long)answer.numbers[0]);
    }
    sql_roll_back(&answer);
}

/* Reads a value that is stored in parts, if the seed's rows are limited to less than its size. */
static void read_long_value(struct nearest_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "SELECT body = REPEAT('x', %d) FROM longs", NEAREST_LONG_BYTES) &&
        (answer.row_count != 1 || answer.numbers[0] != 1))
        history_violation(history_of(client), FOUND_LOST,
                          "a nearest read of a long value is wrong");
}

static void write_and_read(struct nearest_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const struct target target = target_choose(client, client->sql_node);
    struct nearest_series *series = &client->history->series[target.writer][target.rows];
    if (series->attempted + 1 == NEAREST_VALUE_END) return;
    uint32_t value = ++series->attempted;
    /* A write whose outcome was in doubt may still arrive, and must not lower the value. */
    (void)sql_run(&answer, "UPDATE stamps SET n = GREATEST(n, %u) WHERE %s", value,
                  target.condition);
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
    if (answer.error != 0) return;
    series->acknowledged_us[value] = client->sql_client.waiter.now_us;
    client->seen[target.writer][target.rows] = value;
    if (random_chance(&client->sql_client.random, 0.5)) read_once(client, &target);
}

/* A strict read makes sure that the session never finds the table empty. */
static void client_set_up(struct nearest_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    memset(client->seen, 0, sizeof client->seen);
    if (client->sql_client.options.common.makes_tables &&
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS nearest") &&
        sql_run(&answer,
                "CREATE TABLE IF NOT EXISTS nearest.longs (id INT PRIMARY KEY, body BLOB)") &&
        sql_run(&answer, "REPLACE INTO nearest.longs VALUES (1, REPEAT('x', %d))",
                NEAREST_LONG_BYTES) &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS nearest.stamps (id INT PRIMARY KEY, n INT)"))
        (void)sql_run(&answer,
                      "INSERT IGNORE INTO nearest.stamps WITH RECURSIVE ids (id) AS (SELECT 0 "
                      "UNION ALL SELECT id + 1 FROM ids WHERE id < %u) SELECT id, 0 FROM ids",
                      NEAREST_WRITERS_MAX * ROW_COUNT - 1);
    client->sql_client.has_tables =
        sql_run(&answer, "SET tessera_read = strict, innodb_lock_wait_timeout = 1") &&
        sql_run(&answer, "USE nearest") && sql_run(&answer, "SELECT COUNT(*) FROM stamps") &&
        answer.numbers[0] > 0 && sql_run(&answer, "SET tessera_read = nearest");
}

static void nearest_turn(struct sql_client *sql_client) {
    struct nearest_client *client = CONTAINER_OF(sql_client, struct nearest_client, sql_client);
    if (*sql_client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!sql_client->has_tables) {
        client_set_up(client);
        return;
    }
    const struct target target =
        target_choose(client, (uint32_t)random_below(&sql_client->random, client->writer_count));
    if (client->writes && random_chance(&sql_client->random, 0.7))
        write_and_read(client);
    else if (random_chance(&sql_client->random, 0.1))
        read_twice(client, &target);
    else if (random_chance(&sql_client->random, 0.02))
        read_long_value(client);
    else
        read_once(client, &target);
}

void nearest_client_open(struct nearest_client *client, const struct sql_client_options *options) {
    CHECK(client->writer_count <= NEAREST_WRITERS_MAX);
    sql_client_open_turns(&client->sql_client, options, nearest_turn, PAUSE_US_MAX);
}
