/* lookup_client.c: the workload of lookups through index tables. The header has the invariants.
 */
#include "sim/workload/lookup_client.h"

#define PAUSE_US_MAX   6000
#define HOLD_US_MAX    150000 /* A snapshot is sometimes held long enough for an ALTER TABLE. */
#define PERMANENT_KEYS 6      /* The keys after these, up to KEY_END, come and go. */
#define KEY_END        24
#define ID_END         500

/* The indexed columns. `twin` repeats the row's key `code`, and three keys share a `team`. */
static const char *const key_columns[] = {"code", "twin", "team"};

static uint32_t some_number(struct sql_client *client, uint32_t low, uint32_t high) {
    return (uint32_t)random_range(&client->random, low, high);
}

static const char *some_column(struct sql_client *client) {
    return key_columns[random_below(&client->random, ARRAY_COUNT(key_columns))];
}

static void change_indexes(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const bool is_unique = random_chance(&client->random, 0.5);
    if (!sql_run(&answer, "CREATE %s INDEX by_twin ON badges (twin) GLOBAL",
                 is_unique ? "UNIQUE" : "") &&
        sql_run(&answer, "DROP INDEX by_twin ON badges"))
        return;
    sql_history(client)->changes += answer.error == 0;
    sql_client_sleep(client, random_below(&client->random, 2 * HOLD_US_MAX));
}

/* ---- Writing ---- */

/* Gives a permanent key to a row with another id. */
static void move_permanent(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint32_t key = some_number(client, 1, PERMANENT_KEYS);
    const uint32_t id = some_number(client, 1, ID_END);
    bool is_whole = sql_run(&answer, "BEGIN");
    if (is_whole && random_chance(&client->random, 0.5))
        is_whole =
            sql_run(&answer, "UPDATE badges SET id = %u, n = n + 1 WHERE code = %u", id, key);
    else if (is_whole)
        is_whole = sql_run(&answer, "UPDATE badges SET n = n + 1 WHERE code = %u", key);
    if (!is_whole) {
        sql_roll_back(&answer);
        return;
    }
    /* A failover may release the row's lock while the UPDATE waits for another shard, to which the
     * key then moves. Only the commit proves that no lock was lost (X1). */
    const uint64_t changed = answer.affected;
    if (sql_run(&answer, "COMMIT") && changed != 1)
        history_violation(sql_history(client), FOUND_INDEX, "an UPDATE of key %u changed %lu rows",
                          key, (unsigned long)changed);
    count_outcome(client, sql_outcome_of(&answer));
}

/* Inserts, deletes or renames a key that is not permanent. Returns false after an error other than
 * a duplicate key. */
static bool change_passing(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t key = some_number(client, PERMANENT_KEYS + 1, KEY_END);
    const uint32_t other = some_number(client, PERMANENT_KEYS + 1, KEY_END);
    const uint64_t choice = random_below(&client->random, 3);
    if (choice == 0)
        (void)sql_run(answer, "INSERT INTO badges (id, code, n) VALUES (%u, %u, 0)",
                      some_number(client, 1, ID_END), key);
    else if (choice == 1)
        (void)sql_run(answer, "DELETE FROM badges WHERE code = %u", key);
    else
        (void)sql_run(answer, "UPDATE badges SET code = %u WHERE code = %u", other, key);
    return answer->error == 0 || answer->error == ER_DUP_ENTRY;
}

/* ---- Checking ---- */

/* Checks LOOKUP-CLIENT-1 with a statement that needs no snapshot. */
static void find_permanent(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint32_t key = some_number(client, 1, PERMANENT_KEYS);
    const char *column = random_chance(&client->random, 0.5) ? "code" : "twin";
    if (sql_run(&answer, "SELECT id FROM badges WHERE %s = %u", column, key) &&
        answer.row_count != 1)
        history_violation(sql_history(client), FOUND_INDEX, "%lu rows have %s = %u",
                          (unsigned long)answer.row_count, column, key);
}

/* Checks LOOKUP-CLIENT-2 for three keys, and returns whether the rows could be read. */
static bool compare_with_scan(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const char *column = some_column(client);
    const uint32_t key = some_number(client, 1, KEY_END - 3);
    int64_t found[2][4];
    for (uint32_t i = 0; i < ARRAY_COUNT(found); i++) {
        if (!sql_run(answer,
                     "SELECT COUNT(*), BIT_XOR(id), BIT_XOR(n), COUNT(DISTINCT code) "
                     "FROM badges WHERE %s%s IN (%u, %u, %u)",
                     column, i == 0 ? "" : " + 0", key, key + 1, key + 3))
            return false;
        memcpy(found[i], answer->numbers, sizeof found[i]);
    }
    sql_history(client)->comparisons++;
    /* The transaction may have reused a key of its snapshot. A unique index then gives one row for
     * each key that the scan finds (SCAN-14). */
    const int64_t key_count = found[1][3];
    const bool drops_repeats = strcmp(column, "team") != 0 && found[1][0] > key_count &&
                               found[0][0] == key_count && found[0][3] == key_count;
    if (!drops_repeats && memcmp(found[0], found[1], sizeof found[0]) != 0)
        history_violation(sql_history(client), FOUND_INDEX,
                          "near %s = %u, a lookup finds %ld rows (ids %ld) and a scan %ld (%ld)",
                          column, key, (long)found[0][0], (long)found[0][1], (long)found[1][0],
                          (long)found[1][1]);
    return true;
}

static void compare_in_transaction(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_whole = sql_run(&answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT");
    sql_client_sleep(client,
                     random_below(&client->random, HOLD_US_MAX) >> some_number(client, 0, 4));
    for (uint32_t left = some_number(client, 1, 4); is_whole && left > 0; left--) {
        const uint64_t choice = random_below(&client->random, 4);
        if (choice == 0) is_whole = change_passing(&answer);
        /* This makes the newest version of a row visible, and writes no entry. */
        if (choice == 1)
            is_whole = sql_run(&answer, "UPDATE badges SET n = n + 1 WHERE code = %u",
                               some_number(client, 1, KEY_END));
        is_whole = is_whole && compare_with_scan(&answer);
    }
    if (is_whole && random_chance(&client->random, 0.7))
        (void)sql_run(&answer, "COMMIT");
    else
        sql_roll_back(&answer);
}

/* ---- The client ---- */

static void make_table(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_made = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS lookups") &&
                   sql_run(&answer, "USE lookups") &&
                   sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
                   sql_run(&answer, "CREATE TABLE IF NOT EXISTS badges (id INT PRIMARY KEY, "
                                    "code INT UNIQUE, n INT, twin INT AS (code) STORED, "
                                    "team INT AS (code DIV 3 * 3) STORED, KEY (team) GLOBAL)") &&
                   sql_run(&answer, "SELECT COUNT(*) FROM badges");
    if (is_made && answer.numbers[0] == 0)
        is_made =
            sql_run(&answer,
                    "INSERT INTO badges (id, code, n) WITH RECURSIVE ids (id) AS (SELECT 1 "
                    "UNION ALL SELECT id + 1 FROM ids WHERE id < %u) SELECT id, id, 0 FROM ids",
                    KEY_END);
    client->has_tables = is_made;
}

static void lookup_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    struct sql_client_answer answer = sql_answer_new(client);
    const uint64_t choice = random_below(&client->random, 10);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        make_table(client);
    else if (options->makes_tables)
        change_indexes(client);
    else if (choice < 3)
        move_permanent(client);
    else if (choice == 3)
        (void)change_passing(&answer);
    else if (choice < 6)
        compare_in_transaction(client);
    else
        for (uint32_t i = 0; i < 8; i++) find_permanent(client);
}

void lookup_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, lookup_turn, PAUSE_US_MAX);
}
