/* cache_client.c: the workload of cached rows and deferred writes. The header has the
 * invariants. */
#include "sim/workload/cache_client.h"

#define PAUSE_US_MAX 8000
#define HOLD_US_MAX  20000
#define ALTER_US_MAX 1500000
#define ID_END       12
#define GRADE_END    4
#define STEPS_MAX    8

struct transfer {
    struct sql_client_answer answer;
    uint32_t ids[2];
    int64_t balances[2];
};

static uint32_t some_number(struct sql_client *client, uint32_t low, uint32_t high) {
    return (uint32_t)random_range(&client->random, low, high);
}

/* ---- Transfers ---- */

/* Adds to one balance by a pushed-down UPDATE, by one that is not, by an upsert, or by replacing
 * the row. */
static bool transfer_add(struct transfer *transfer, uint32_t side, int64_t amount) {
    struct sql_client_answer *answer = &transfer->answer;
    const uint32_t id = transfer->ids[side], grade = some_number(answer->sql_client, 1, GRADE_END);
    const long change = (long)amount, balance = (long)(transfer->balances[side] += amount);
    switch (some_number(answer->sql_client, 0, 5)) {
    case 0:
        return sql_run(answer, "UPDATE accounts SET n = n + %ld WHERE id = %u ORDER BY n", change,
                       id);
    case 1:
        return sql_run(answer,
                       "INSERT INTO accounts (id, grade, n) VALUES (%u, 1, 0) "
                       "ON DUPLICATE KEY UPDATE n = n + %ld",
                       id, change);
    case 2:
        return sql_run(answer, "DELETE FROM accounts WHERE id = %u", id) &&
               sql_run(answer, "INSERT INTO accounts (id, grade, n) VALUES (%u, %u, %ld)", id,
                       grade, balance);
    case 3:
        return sql_run(answer, "UPDATE accounts SET n = n + %ld, grade = %u WHERE id = %u", change,
                       grade, id);
    default: return sql_run(answer, "UPDATE accounts SET n = n + %ld WHERE id = %u", change, id);
    }
}

/* Changes a balance, and then undoes that with a savepoint. */
static bool transfer_undo(struct transfer *transfer, uint32_t side) {
    const int64_t balance = transfer->balances[side];
    const bool is_whole = sql_run(&transfer->answer, "SAVEPOINT s") &&
                          transfer_add(transfer, side, 1000) &&
                          sql_run(&transfer->answer, "ROLLBACK TO s");
    transfer->balances[side] = balance;
    return is_whole;
}

/* Runs a statement that overflows the second balance after it has computed the first. */
static bool transfer_fail(struct transfer *transfer) {
    (void)sql_run(&transfer->answer,
                  "UPDATE accounts SET n = IF(id = %u, n + 1, 1 << 40) WHERE id IN (%u, %u)",
                  transfer->ids[0], transfer->ids[0], transfer->ids[1]);
    return transfer->answer.error == ER_WARN_DATA_OUT_OF_RANGE;
}

/* CACHE-CLIENT-1 */
static bool transfer_check(struct transfer *transfer, uint32_t side) {
    struct sql_client_answer *answer = &transfer->answer;
    struct history *history = sql_history(answer->sql_client);
    const uint32_t id = transfer->ids[side];
    if (!sql_run(answer, "SELECT n FROM accounts WHERE id = %u FOR UPDATE", id)) return false;
    const int64_t locked = answer->numbers[0];
    if (!sql_run(answer, "SELECT n FROM accounts WHERE id = %u", id)) return false;
    const int64_t looked_up = answer->numbers[0];
    if (!sql_run(answer, "SELECT n FROM accounts WHERE id >= %u ORDER BY id LIMIT 1", id))
        return false;
    history->comparisons++;
    if (locked != transfer->balances[side])
        history_violation(history, FOUND_GHOST, "the locked account %u has %ld instead of %ld", id,
                          (long)locked, (long)transfer->balances[side]);
    if (looked_up != answer->numbers[0])
        history_violation(history, FOUND_SNAPSHOT,
                          "account %u has %ld by its key and %ld in a scan", id, (long)looked_up,
                          (long)answer->numbers[0]);
    return true;
}

static bool transfer_step(struct transfer *transfer) {
    struct sql_client *client = transfer->answer.sql_client;
    const uint32_t side = some_number(client, 0, 1);
    const int64_t amount = some_number(client, 1, 9);
    switch (some_number(client, 0, 6)) {
    case 0: return transfer_undo(transfer, side);
    case 1: return transfer_fail(transfer);
    case 2: sql_client_sleep(client, random_below(&client->random, HOLD_US_MAX)); return true;
    case 3:
    case 4: return transfer_check(transfer, side);
    default: return transfer_add(transfer, side, amount) && transfer_add(transfer, !side, -amount);
    }
}

static bool transfer_begin(struct transfer *transfer) {
    struct sql_client_answer *answer = &transfer->answer;
    struct sql_client *client = answer->sql_client;
    const char *level = random_chance(&client->random, 0.3) ? "READ COMMITTED" : "REPEATABLE READ";
    transfer->ids[0] = some_number(client, 1, ID_END - 1);
    transfer->ids[1] = some_number(client, transfer->ids[0] + 1, ID_END);
    if (!sql_run(answer, "SET TRANSACTION ISOLATION LEVEL %s", level) ||
        !sql_run(answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT"))
        return false;
    for (uint32_t side = 0; side < 2; side++) {
        if (!sql_run(answer, "SELECT n FROM accounts WHERE id = %u FOR UPDATE",
                     transfer->ids[side]))
            return false;
        if (answer->row_count == 0) return false;
        transfer->balances[side] = answer->numbers[0];
    }
    return true;
}

static void transfer_run(struct sql_client *client) {
    struct transfer transfer = {.answer = sql_answer_new(client)};
    bool is_whole = transfer_begin(&transfer);
    for (uint32_t left = some_number(client, 1, STEPS_MAX); is_whole && left > 0; left--)
        is_whole = transfer_step(&transfer);
    if (!is_whole || random_chance(&client->random, 0.1)) {
        sql_roll_back(&transfer.answer);
        return;
    }
    (void)sql_run(&transfer.answer, "COMMIT");
    count_outcome(client, sql_outcome_of(&transfer.answer));
}

/* ---- Other transactions ---- */

/* CACHE-CLIENT-2 */
static void check_sum(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (sql_run(&answer, "SELECT SUM(n) FROM accounts") && answer.numbers[0] != 0)
        history_violation(sql_history(client), FOUND_LOST, "the balances add up to %ld",
                          (long)answer.numbers[0]);
}

/* CACHE-CLIENT-3 */
static void check_range(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint32_t grade = some_number(client, 1, GRADE_END);
    uint64_t counts[2];
    bool is_whole = sql_run(&answer, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ") &&
                    sql_run(&answer, "BEGIN");
    for (uint32_t i = 0; i < 2 && is_whole; i++) {
        sql_client_sleep(client, i * random_below(&client->random, HOLD_US_MAX));
        is_whole = sql_run(&answer,
                           "SELECT id FROM accounts FORCE INDEX (grade) WHERE grade = %u FOR SHARE",
                           grade);
        counts[i] = answer.row_count;
    }
    /* Only the commit proves that the locks were never lost (X6). */
    if (is_whole && sql_run(&answer, "COMMIT") && counts[0] != counts[1])
        history_violation(sql_history(client), FOUND_TWICE, "a row has entered the locked grade %u",
                          grade);
    sql_roll_back(&answer);
}

/* Any sum is allowed, but the shards must survive a dirty read among deferred writes. */
static void read_dirty(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (sql_run(&answer, "SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED") &&
        sql_run(&answer, "BEGIN"))
        (void)sql_run(&answer, "SELECT SUM(n) FROM accounts");
    sql_roll_back(&answer);
}

static void alter_accounts(struct sql_client *client) {
    static const char *const changes[][2] = {
        {"ADD KEY by_n (n)", "DROP KEY by_n"},
        {"ADD COLUMN extra INT DEFAULT 7 FIRST", "DROP COLUMN extra"},
        {"MODIFY grade BIGINT", "MODIFY grade INT"},
    };
    struct sql_client_answer answer = sql_answer_new(client);
    const char *const *change = changes[random_below(&client->random, ARRAY_COUNT(changes))];
    for (uint32_t i = 0; i < 2; i++) {
        sql_client_sleep(client, random_below(&client->random, ALTER_US_MAX >> 3 * i));
        sql_history(client)->changes += sql_run(&answer, "ALTER TABLE accounts %s", change[i]);
    }
    if (random_chance(&client->random, 0.05)) read_dirty(client);
}

/* ---- The client ---- */

static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const char *partitions =
        random_chance(&client->random, 0.4) ? "PARTITION BY HASH (id) PARTITIONS 3" : "";
    client->has_tables = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS cached") &&
                         sql_run(&answer, "USE cached") &&
                         sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
                         sql_run(&answer,
                                 "CREATE TABLE IF NOT EXISTS accounts "
                                 "(id INT PRIMARY KEY, grade INT, n INT, KEY (grade)) %s",
                                 partitions);
    for (uint32_t id = 1; id <= ID_END && client->has_tables; id++)
        client->has_tables =
            sql_run(&answer, "INSERT IGNORE INTO accounts (id, grade, n) VALUES (%u, 1, 0)", id);
}

static void cache_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    const uint64_t choice = random_below(&client->random, 10);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        make_tables(client);
    else if (options->makes_tables)
        alter_accounts(client);
    else if (choice == 0)
        check_sum(client);
    else if (choice == 1)
        check_range(client);
    else
        transfer_run(client);
}

void cache_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, cache_turn, PAUSE_US_MAX);
}
