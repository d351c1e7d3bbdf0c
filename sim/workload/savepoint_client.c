/* savepoint_client.c: the workload of long transactions. Its invariants are in the header. */
#include "sim/workload/savepoint_client.h"

enum { ROW_COUNT = 24, STEPS_MAX = 12, STEP_PAUSE_US_MAX = 20000, PAUSE_US_MAX = 30000 };
enum { UNDONE_PAUSE_US_MAX = 150000 }; /* Others get time to take the rows that were undone. */

/* The knowledge of one transaction. The sets have a bit for each id. */
struct known_rows {
    uint8_t digits[ROW_COUNT]; /* 0 stands for no row. */
    uint64_t locked, written;
    uint32_t added; /* the change of the sum, modulo 10 */
};

struct long_transaction {
    struct sql_client *client;
    struct sql_client_answer answer;
    struct known_rows now, saved;
    uint32_t hot_id;
};

static uint32_t draw(struct sql_client *client, uint32_t count) {
    return (uint32_t)random_below(&client->random, count);
}

static const char *index_draw(struct sql_client *client) {
    return draw(client, 2) == 0 ? "PRIMARY" : "by_n";
}

static bool row_lock(struct long_transaction *txn, uint32_t id) {
    if (!sql_run(&txn->answer, "SELECT n %% 10 FROM piles WHERE id = %u FOR UPDATE", id))
        return false;
    const uint8_t digit = txn->answer.row_count == 0 ? 0 : (uint8_t)txn->answer.numbers[0];
    if ((txn->now.locked & BIT(id)) == 0) {
        txn->now.digits[id] = txn->saved.digits[id] = digit;
        txn->now.locked |= digit == 0 ? 0 : BIT(id);
        txn->saved.locked |= digit == 0 ? 0 : BIT(id);
    } else if (digit != txn->now.digits[id]) { /* SAVEPOINT-CLIENT-3 */
        history_violation(sql_history(txn->client), FOUND_LOST,
                          "savepoints: the locked row %u has %u instead of %u", id, digit,
                          txn->now.digits[id]);
    }
    return true;
}

/* Adds a number from 1 to 9 to a row, which may thus appear or disappear. */
static bool row_add(struct long_transaction *txn, uint32_t id, uint32_t number) {
    if (!row_lock(txn, id)) return false;
    const uint32_t old = txn->now.digits[id], digit = (old + number) % 10;
    txn->now.digits[id] = (uint8_t)digit;
    txn->now.locked |= BIT(id);
    txn->now.written |= BIT(id);
    txn->now.added = (txn->now.added + number) % 10;
    if (digit == 0) return sql_run(&txn->answer, "DELETE FROM piles WHERE id = %u", id);
    if (old == 0) return sql_run(&txn->answer, "INSERT INTO piles VALUES (%u, %u)", id, digit);
    return sql_run(&txn->answer, "UPDATE piles SET n = %u WHERE id = %u", digit, id);
}

/* SAVEPOINT-CLIENT-2 */
static bool own_writes_check(struct long_transaction *txn) {
    int64_t sum = 0;
    for (uint32_t id = 0; id < ROW_COUNT; id++)
        if (txn->now.written & BIT(id)) sum += txn->now.digits[id] * (id + 1);
    const char *index = index_draw(txn->client);
    if (!sql_run(&txn->answer,
                 "SELECT SUM(n %% 10 * (id + 1)) FROM piles FORCE INDEX (%s) "
                 "WHERE n > 0 AND %lu >> id & 1",
                 index, (unsigned long)txn->now.written))
        return false;
    if (txn->answer.numbers[0] != sum)
        history_violation(sql_history(txn->client), FOUND_INDEX,
                          "savepoints: the own writes sum up to %ld instead of %ld by %s",
                          (long)txn->answer.numbers[0], (long)sum, index);
    return true;
}

/* Gives a row so many versions that its shard drops some (X9). */
static bool row_add_often(struct long_transaction *txn, uint32_t id) {
    bool is_open = true;
    for (uint32_t left = 2 + draw(txn->client, 4); is_open && left > 0; left--)
        is_open = row_add(txn, id, 1 + draw(txn->client, 9));
    return is_open;
}

static bool transaction_step(struct long_transaction *txn, uint32_t id) {
    const uint32_t choice = draw(txn->client, 15);
    if (choice >= 12) return row_add_often(txn, txn->hot_id);
    if (choice < 4) return row_add(txn, id, 1 + draw(txn->client, 9));
    if (choice < 6)
        return row_lock(txn, id) &&
               (txn->now.digits[id] == 0 || row_add(txn, id, 10u - txn->now.digits[id]));
    if (choice < 9) return own_writes_check(txn);
    if (choice == 9)
        return sql_run(&txn->answer, "UPDATE piles SET n = n + 10 WHERE id BETWEEN %u AND %u", id,
                       id + 4);
    if (choice == 10) {
        txn->saved = txn->now;
        return sql_run(&txn->answer, "SAVEPOINT s");
    }
    txn->now = txn->saved;
    bool is_open = sql_run(&txn->answer, "ROLLBACK TO s");
    sql_client_sleep(txn->client, draw(txn->client, UNDONE_PAUSE_US_MAX));
    for (id = 0; is_open && id < ROW_COUNT; id++)
        if (txn->now.locked & BIT(id)) is_open = row_lock(txn, id);
    return is_open;
}

static void transaction_run(struct sql_client *client) {
    enum { NEARBY = 6 };
    struct long_transaction txn = {.client = client, .answer = sql_answer_new(client)};
    const uint32_t first = draw(client, ROW_COUNT - NEARBY);
    txn.hot_id = first;
    /* As in InnoDB, a savepoint before the first use of a table would keep no locks. */
    bool is_open = sql_run(&txn.answer, "SET TRANSACTION ISOLATION LEVEL %s",
                           draw(client, 2) == 0 ? "READ COMMITTED" : "REPEATABLE READ") &&
                   sql_run(&txn.answer, "BEGIN") && row_lock(&txn, first) &&
                   sql_run(&txn.answer, "SAVEPOINT s");
    for (uint32_t left = 1 + draw(client, STEPS_MAX); is_open && left > 0; left--) {
        is_open = transaction_step(&txn, first + draw(client, NEARBY));
        sql_client_sleep(client, draw(client, STEP_PAUSE_US_MAX));
    }
    if (is_open && txn.now.added != 0)
        is_open = row_add(&txn, first + draw(client, NEARBY), 10 - txn.now.added);
    if (!is_open || draw(client, 8) == 0 || !sql_run(&txn.answer, "COMMIT"))
        sql_roll_back(&txn.answer);
}

/* SAVEPOINT-CLIENT-1 */
static void sum_check(struct sql_client *client) {
    static const char *const locks[] = {"", "", "FOR SHARE", "FOR UPDATE"};
    struct sql_client_answer answer = sql_answer_new(client);
    const char *index = index_draw(client), *lock = locks[draw(client, ARRAY_COUNT(locks))];
    if (sql_run(&answer, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ") &&
        sql_run(&answer, "SELECT SUM(n) FROM piles FORCE INDEX (%s) WHERE n > 0 %s", index, lock) &&
        answer.numbers[0] % 10 != 0)
        history_violation(sql_history(client), FOUND_SNAPSHOT,
                          "savepoints: the sum is %ld by %s %s", (long)answer.numbers[0], index,
                          lock);
}

static void savepoint_turn(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        client->has_tables =
            sql_run(&answer, "CREATE DATABASE IF NOT EXISTS savepoints") &&
            sql_run(&answer, "USE savepoints") &&
            sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
            sql_run(&answer,
                    "CREATE TABLE IF NOT EXISTS piles (id INT PRIMARY KEY, n INT, KEY by_n (n))");
    else if (draw(client, 2) == 0)
        sum_check(client);
    else
        transaction_run(client);
}

void savepoint_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, savepoint_turn, PAUSE_US_MAX);
}
