/* replicated_client.c: the workload of fully replicated tables. The header has the invariants.
 */
#include "sim/workload/replicated_client.h"

#define PAUSE_US_MAX 8000
#define HOLD_US_MAX  100000
#define ALTER_US_MAX 1500000
#define ID_END       40
#define GRADE_END    5

#define COLUMNS "(id INT PRIMARY KEY, grade INT, n INT, KEY (grade))"

static const char *const tables[] = {"rates", "twin"};

static uint32_t some_number(struct sql_client *client, uint32_t low, uint32_t high) {
    return (uint32_t)random_range(&client->random, low, high);
}

/* ---- Writing ---- */

static void alter_rates(struct sql_client *client) {
    static const char *const changes[][2] = {
        {"COMMENT = 'NDB_TABLE=FULLY_REPLICATED=0'", "COMMENT = 'NDB_TABLE=FULLY_REPLICATED=1'"},
        {"ADD KEY by_n (n)", "DROP KEY by_n"},
        {"ADD COLUMN extra INT DEFAULT 7 FIRST", "DROP COLUMN extra"},
    };
    struct sql_client_answer answer = sql_answer_new(client);
    const char *const *change = changes[random_below(&client->random, ARRAY_COUNT(changes))];
    for (uint32_t i = 0; i < 2; i++) {
        sql_client_sleep(client, random_below(&client->random, ALTER_US_MAX >> 3 * i));
        sql_history(client)->changes += sql_run(&answer, "ALTER TABLE rates %s", change[i]);
    }
}

/* Makes one change to both tables, and returns whether both statements succeeded. */
static bool change_both(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t id = some_number(client, 1, ID_END), grade = some_number(client, 1, GRADE_END);
    const uint64_t choice = random_below(&client->random, 4);
    for (uint32_t i = 0; i < ARRAY_COUNT(tables); i++) {
        if (choice == 0)
            (void)sql_run(answer, "DELETE FROM %s WHERE id = %u", tables[i], id);
        else if (choice == 1)
            (void)sql_run(answer, "UPDATE %s SET n = n + 1 WHERE id BETWEEN %u AND %u", tables[i],
                          id, id + 5);
        else
            (void)sql_run(answer, "REPLACE INTO %s (id, grade, n) VALUES (%u, %u, %u)", tables[i],
                          id, grade, id * grade);
        if (answer->error != 0) return false;
    }
    return true;
}

/* ---- Checking ---- */

/* Compares the tables with one statement, and returns whether it succeeded. */
static bool compare(struct sql_client_answer *answer) {
    static const char *const conditions[] = {"id > 0", "id IN (1, 2, 3, 5, 8, 13, 21, 34)",
                                             "grade BETWEEN 2 AND 4", "grade = 1"};
    static const char sums[] =
        "SELECT COUNT(*) AS c, SUM(CRC32(CONCAT_WS(',', id, grade, n))) AS s";
    struct sql_client *client = answer->sql_client;
    const char *condition = conditions[random_below(&client->random, ARRAY_COUNT(conditions))];
    if (!sql_run(answer,
                 "SELECT a.c, a.s, b.c, b.s FROM (%s FROM rates WHERE %s) a, "
                 "(%s FROM twin WHERE %s) b",
                 sums, condition, sums, condition))
        return false;
    const int64_t *found = answer->numbers;
    sql_history(client)->comparisons++;
    if (found[0] != found[2] || found[1] != found[3])
        history_violation(sql_history(client), FOUND_SNAPSHOT,
                          "where %s, the fully replicated table has %ld rows (sum %ld) and its "
                          "twin %ld (%ld)",
                          condition, (long)found[0], (long)found[1], (long)found[2],
                          (long)found[3]);
    return true;
}

static void write_and_compare(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const bool compares = random_chance(&client->random, 0.3);
    bool is_whole = sql_run(&answer, "BEGIN") && (!compares || compare(&answer)) &&
                    change_both(&answer) && (!compares || compare(&answer));
    if (!is_whole || random_chance(&client->random, 0.2)) {
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    count_outcome(client, sql_outcome_of(&answer));
}

static void compare_at_old_snapshot(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_whole = sql_run(&answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT");
    for (uint32_t left = some_number(client, 1, 3); is_whole && left > 0; left--) {
        sql_client_sleep(client, random_below(&client->random, HOLD_US_MAX) >> 2 * (left - 1));
        is_whole = compare(&answer);
    }
    sql_roll_back(&answer);
}

/* ---- The client ---- */

static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    client->has_tables = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS replicated") &&
                         sql_run(&answer, "USE replicated") &&
                         sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
                         sql_run(&answer, "CREATE TABLE IF NOT EXISTS twin " COLUMNS) &&
                         sql_run(&answer, "CREATE TABLE IF NOT EXISTS rates " COLUMNS
                                          " COMMENT = 'NDB_TABLE=FULLY_REPLICATED=1'");
}

static void replicated_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    struct sql_client_answer answer = sql_answer_new(client);
    const uint64_t choice = random_below(&client->random, 20);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        make_tables(client);
    else if (options->makes_tables)
        alter_rates(client);
    else if (choice < 3)
        write_and_compare(client);
    else if (choice == 3)
        compare_at_old_snapshot(client);
    else
        (void)compare(&answer);
}

void replicated_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, replicated_turn, PAUSE_US_MAX);
}
