/* atomicity_client.c: the workload for atomic DDL. The invariants are in atomicity_client.h. */
#include "sim/workload/atomicity_client.h"

#define PAUSE_US_MAX 30000

/* Each statement undoes its neighbour, so about half of them find nothing to do and fail. */
static const char *const changes[] = {
    "CREATE USER left_user, right_user",
    "DROP USER left_user, right_user",
    ("ALTER TABLE plain ADD extra INT, ADD KEY by_extra (extra), DROP KEY by_n, "
     "ADD UNIQUE once (n), RENAME TO changed"),
    ("ALTER TABLE changed DROP KEY by_extra, DROP KEY once, DROP extra, ADD KEY by_n (n), "
     "RENAME TO plain"),
    "CREATE TABLE filled SELECT 1 AS n UNION SELECT 2 UNION SELECT 3",
    "DROP TABLE filled",
};

static void report(struct sql_client *client, const char *what, int64_t count) {
    history_violation(client->options.common.history, FOUND_ATOMICITY,
                      "atomicity: a client has seen %ld %s", (long)count, what);
}

static void check_accounts(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (sql_run(&answer, "SELECT COUNT(*) FROM mysql.user WHERE user LIKE '%%t\\_user'") &&
        answer.numbers[0] == 1)
        report(client, "of the two accounts", 1);
}

/* Counts the signs of the ALTER in one statement, and therefore in one dictionary version. */
static void check_altered(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_read =
        sql_run(&answer, "SELECT (SELECT SUM(column_name = 'extra') + MAX(table_name = 'changed') "
                         "FROM information_schema.columns WHERE table_schema = 'whole'), "
                         "SUM(index_name IN ('by_extra', 'once')) + 1 - SUM(index_name = 'by_n') "
                         "FROM information_schema.statistics WHERE table_schema = 'whole'");
    int64_t count = answer.numbers[0] + answer.numbers[1];
    if (is_read && count != 0 && count != 5) report(client, "of the 5 changes of an ALTER", count);
}

static void check_filled(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (sql_run(&answer, "SELECT COUNT(*) FROM filled") && answer.numbers[0] != 3)
        report(client, "of the 3 rows of CREATE TABLE .. SELECT", answer.numbers[0]);
}

/* Writes one of a few rows. Two of them sometimes get the same value, so that the ALTER fails. */
static void write_row(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const char *table = random_chance(&client->random, 0.5) ? "plain" : "changed";
    (void)sql_run(&answer, "REPLACE INTO %s (id, n) VALUES (%u, %u)", table,
                  (unsigned)random_below(&client->random, 4),
                  (unsigned)random_below(&client->random, 12));
}

/* Creates the table under the name `plain`, unless it exists under either name. Only the one client
 * that renames it may do that, and the empty table `made` records that it has. */
static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (!sql_run(&answer, "CREATE DATABASE IF NOT EXISTS whole") || !sql_run(&answer, "USE whole"))
        return;
    client->has_tables = sql_run(&answer, "SELECT 1 FROM made");
    if (answer.error == ER_NO_SUCH_TABLE && client->options.common.makes_tables &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS plain (id INT PRIMARY KEY, n INT, "
                         "KEY by_n (n))"))
        (void)sql_run(&answer, "CREATE TABLE made (id INT PRIMARY KEY)");
}

static void atomicity_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    struct sql_client_answer answer = sql_answer_new(client);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables) {
        make_tables(client);
        return;
    }
    if (options->makes_tables)
        options->history->changes +=
            sql_run(&answer, "%s", changes[random_below(&client->random, ARRAY_COUNT(changes))]);
    else
        write_row(client);
    check_accounts(client);
    check_altered(client);
    check_filled(client);
}

void atomicity_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, atomicity_turn, PAUSE_US_MAX);
}
