/* cycle_client.c: the workload of deadlocks through metadata locks. The invariants are in
 * cycle_client.h. */
#include "sim/workload/cycle_client.h"

#define PAUSE_US_MAX 40000
#define HOLD_US_MAX  20000

static void hold(struct cycle_client *client) {
    sql_client_sleep(&client->sql_client, random_below(&client->sql_client.random, HOLD_US_MAX));
}

static void change(struct cycle_client *client) {
    static const char *const statements[] = {"ALTER TABLE shape ALTER v SET DEFAULT 1",
                                             "ALTER TABLE shape ALTER v SET DEFAULT 2",
                                             "TRUNCATE TABLE shape", "LOCK TABLES shape WRITE"};
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "DO GET_LOCK('cycle', -1)")) return;
    hold(client);
    uint64_t chosen = random_below(&client->sql_client.random, ARRAY_COUNT(statements));
    client->history->changes.begun_count++;
    (void)sql_run(&answer, "%s", statements[chosen]);
    client->history->changes.ended_count++;
    (void)sql_run(&answer, "UNLOCK TABLES");
    (void)sql_run(&answer, "DO RELEASE_ALL_LOCKS()");
}

/* Runs a statement that locks the row of `latch`. Any such statement can be part of a cycle,
 * because FLUSH TABLES WITH READ LOCK of another workload waits for it, and stops a change. */
static bool write_latch(struct cycle_client *client, struct sql_client_answer *answer,
                        const char *statement) {
    client->history->updates.begun_count++;
    bool is_done = sql_run(answer, "%s", statement);
    client->history->updates.ended_count++;
    return is_done;
}

static void update(struct cycle_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "BEGIN") && sql_run(&answer, "SELECT COUNT(*) FROM shape")) {
        hold(client);
        (void)write_latch(client, &answer, "UPDATE latch SET n = n + 1 WHERE id = 1");
    }
    sql_roll_back(&answer);
}

/* Returns whether a statement has run at some time since the counts were `before`. */
static bool has_run(const struct cycle_statements *before, const struct cycle_statements *now) {
    return now->begun_count > before->ended_count;
}

static void name(struct cycle_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "BEGIN") &&
        write_latch(client, &answer, "UPDATE latch SET n = n + 1 WHERE id = 1")) {
        hold(client);
        const struct cycle_history before = *client->history;
        (void)sql_run(&answer, "DO GET_LOCK('cycle', -1)");
        bool may_be_victim = has_run(&before.changes, &client->history->changes) &&
                             has_run(&before.updates, &client->history->updates);
        if (answer.error == ER_USER_LOCK_DEADLOCK && !may_be_victim)
            history_violation(client->sql_client.options.common.history, FOUND_DEADLOCK,
                              "cycle: GET_LOCK was the victim of a deadlock that did not exist");
        (void)sql_run(&answer, "DO RELEASE_ALL_LOCKS()");
    }
    sql_roll_back(&answer);
}

static void make_tables(struct cycle_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS cycles") &&
        sql_run(&answer, "USE cycles") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS shape (id INT PRIMARY KEY, v INT)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS latch (id INT PRIMARY KEY, n INT)");
    if (!is_made) return;
    (void)write_latch(client, &answer, "INSERT INTO latch VALUES (1, 0)");
    client->sql_client.has_tables = (answer.error == 0 || answer.error == ER_DUP_ENTRY) &&
                                    sql_run(&answer, "SET innodb_lock_wait_timeout = 100000");
}

static void cycle_turn(struct sql_client *sql_client) {
    static void (*const actions[])(struct cycle_client * client) = {change, update, name};
    struct cycle_client *client = CONTAINER_OF(sql_client, struct cycle_client, sql_client);
    if (*sql_client->options.common.phase == WORKLOAD_AUDIT) return;
    if (sql_client->has_tables)
        actions[random_below(&sql_client->random, ARRAY_COUNT(actions))](client);
    else
        make_tables(client);
}

void cycle_client_open(struct cycle_client *client, const struct sql_client_options *options,
                       struct cycle_history *history) {
    *client = (struct cycle_client){.history = history};
    sql_client_open_turns(&client->sql_client, options, cycle_turn, PAUSE_US_MAX);
}
