/* join_client.c: the workload of joins that run in the shards. The header has the invariants. */
#include "sim/workload/join_client.h"

#include <stdio.h>

#define PAUSE_US_MAX    8000
#define HOLD_US_MAX     100000
#define CART_COUNT      16
#define ITEM_NUMBER_MAX 12
/* The planner considers key lookups only for a table that takes more than two steps to scan. */
#define PART_COUNT       (2 * STEP_ROWS_MAX + 100)
#define PARTS_PER_INSERT 300
/* The totals of most carts are below this, so the joins find the parts that the clients change. */
#define CHANGED_PART_COUNT 150

/* The FROM clauses, and what follows them. Each has the carts as `c` and an inner table `i`. */
static const char *const joins[] = {
    "carts c STRAIGHT_JOIN items i ON i.cart = c.id",
    "carts c LEFT JOIN items i ON i.cart = c.id AND i.amount > 3",
    "items i STRAIGHT_JOIN carts c ON c.id = i.cart WHERE i.number > 1",
    "carts c STRAIGHT_JOIN notes i ON i.cart = c.id",
    "carts c LEFT JOIN notes i ON i.amount = c.id",
    "carts c STRAIGHT_JOIN items i ON i.cart = c.id STRAIGHT_JOIN notes n ON n.amount = i.amount",
    ("carts c STRAIGHT_JOIN items i ON i.cart = c.id WHERE NOT EXISTS "
     "(SELECT * FROM items o WHERE o.cart = c.id AND o.amount > i.amount)"),
    ("items i STRAIGHT_JOIN carts c ON c.id = i.cart WHERE EXISTS "
     "(SELECT * FROM items o WHERE o.cart = i.cart AND o.number < i.number)"),
};

/* Joins that find the parts `i` by the keys of a broadcast side: an inner table and a condition. */
static const char *const part_joins[][2] = {
    {"carts c", "i.id = c.total"},
    {"carts c", "i.bin = c.total"},
    {"(SELECT cart AS id, amount AS total FROM items) c", "i.id = c.total AND i.amount < c.id"},
};

/* Subqueries for the total of the cart `c`. The last two cannot join its bundle. */
static const char *const cart_sums[] = {
    "SUM(i.amount) FROM items i WHERE i.cart = c.id",
    "SUM(ABS(i.amount)) FROM items i WHERE i.cart = c.id",
    "SUM(i.amount) FROM carts o STRAIGHT_JOIN items i ON i.cart = o.id WHERE o.id = c.id",
    "SUM(ABS(i.amount)) FROM items o LEFT JOIN items i USING (cart, number) WHERE o.cart = c.id",
    "SUM(i.amount) FROM items i WHERE i.cart + 0 = c.id",
    "SUM(i.amount) FROM notes n STRAIGHT_JOIN items i ON i.cart + 0 = n.cart WHERE n.cart = c.id",
};

static uint32_t some_number(struct sql_client *client, uint32_t low, uint32_t high) {
    return (uint32_t)random_range(&client->random, low, high);
}

/* JOIN-CLIENT-3 */
static void change_run_length(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint32_t cart = some_number(client, 1, CART_COUNT);
    if (sql_run(&answer, "ALTER TABLE notes SHARD_RUN_LENGTH = %u",
                1u << some_number(client, 1, 4)) &&
        sql_run(&answer,
                "SELECT COUNT(*), (SELECT COUNT(*) FROM notes WHERE cart + 0 = %u) FROM notes "
                "WHERE cart = %u",
                cart, cart) &&
        answer.numbers[0] != answer.numbers[1])
        history_violation(sql_history(client), FOUND_ROUTING,
                          "a lookup misses note %u after a change of the run length", cart);
}

static void change_schema(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (random_chance(&client->random, 0.2)) change_run_length(client);
    if (random_chance(&client->random, 0.5)) {
        if (!sql_run(&answer, "CREATE INDEX by_amount ON items (cart, amount)"))
            (void)sql_run(&answer, "DROP INDEX by_amount ON items");
    } else if (!sql_run(&answer, "ALTER TABLE items ADD extra INT DEFAULT 7 AFTER number")) {
        (void)sql_run(&answer, "ALTER TABLE items DROP extra");
    }
    sql_history(client)->changes += answer.error == 0;
    sql_client_sleep(client, random_below(&client->random, 4 * HOLD_US_MAX));
}

/* ---- Writing ---- */

/* Adds to an item or removes it, and keeps JOIN-CLIENT-1. Returns false after an error. */
static bool change_cart(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t cart = some_number(client, 1, CART_COUNT);
    const uint32_t number = some_number(client, 1, ITEM_NUMBER_MAX);
    const uint32_t amount = some_number(client, 1, 5);
    if (random_chance(&client->random, 0.7))
        return sql_run(answer, "UPDATE carts SET total = total + %u WHERE id = %u", amount, cart) &&
               sql_run(answer,
                       "INSERT INTO items (cart, number, amount) VALUES (%u, %u, %u) "
                       "ON DUPLICATE KEY UPDATE amount = amount + %u",
                       cart, number, amount, amount);
    if (!sql_run(answer, "SELECT id FROM carts WHERE id = %u FOR UPDATE", cart) ||
        !sql_run(answer, "SELECT amount FROM items WHERE cart = %u AND number = %u FOR UPDATE",
                 cart, number))
        return false;
    return answer->row_count == 0 ||
           (sql_run(answer, "UPDATE carts SET total = total - %ld WHERE id = %u",
                    (long)answer->numbers[0], cart) &&
            sql_run(answer, "DELETE FROM items WHERE cart = %u AND number = %u", cart, number));
}

static bool change_part(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t id = some_number(client, 1, CHANGED_PART_COUNT);
    const uint32_t bin = some_number(client, 1, CHANGED_PART_COUNT);
    return sql_run(answer, "UPDATE parts SET bin = %u, amount = id %% 7 WHERE id = %u", bin, id);
}

static void end_transaction(struct sql_client_answer *answer) {
    (void)sql_run(answer, "COMMIT");
    count_outcome(answer->sql_client, sql_outcome_of(answer));
}

/* Changes two carts, so that the rows are often prepared for a two-phase commit. */
static void write_carts(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_whole = sql_run(&answer, "BEGIN");
    for (uint32_t i = 0; i < 2 && is_whole; i++) is_whole = change_cart(&answer);
    if (is_whole && change_part(&answer))
        end_transaction(&answer);
    else
        sql_roll_back(&answer);
}

/* ---- Checking ---- */

static void check_totals(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (sql_run(&answer,
                "SELECT CAST(SUM(i.amount) AS SIGNED), (SELECT CAST(SUM(total) AS SIGNED) FROM "
                "carts) FROM %s",
                joins[0]) &&
        answer.numbers[0] != answer.numbers[1])
        history_violation(sql_history(client), FOUND_JOIN,
                          "the joined items add up to %ld, and the carts to %ld",
                          (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* JOIN-CLIENT-4 */
static bool check_cart(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const char *first = cart_sums[random_below(&client->random, ARRAY_COUNT(cart_sums))];
    const char *second = cart_sums[random_below(&client->random, ARRAY_COUNT(cart_sums))];
    if (!sql_run(answer,
                 "SELECT total, CAST(IFNULL((SELECT %s), 0) AS SIGNED), "
                 "CAST(IFNULL((SELECT %s), 0) AS SIGNED) FROM carts c WHERE id = %u",
                 first, second, some_number(client, 1, CART_COUNT)))
        return false;
    const int64_t *sums = answer->numbers;
    if (sums[0] != sums[1] || sums[0] != sums[2])
        history_violation(sql_history(client), FOUND_JOIN,
                          "a cart has the total %ld, and items for %ld and %ld", (long)sums[0],
                          (long)sums[1], (long)sums[2]);
    return true;
}

static void check_carts(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    for (uint32_t i = 0; i < CART_COUNT / 2 && check_cart(&answer); i++) {}
}

/* Checks JOIN-CLIENT-2 on two equivalent FROM clauses, and returns whether the rows could be read.
 * The shards cannot compute BIT_XOR, so the SQL daemon performs the second join. */
static bool compare_places(struct sql_client_answer *answer, const char *join, const char *other) {
    struct sql_client *client = answer->sql_client;
    int64_t found[2][4];
    for (uint32_t i = 0; i < ARRAY_COUNT(found); i++) {
        if (!sql_run(answer,
                     "SELECT COUNT(*), COUNT(i.amount), CAST(SUM(i.amount * c.id) AS SIGNED), "
                     "MAX(c.total)%s FROM %s",
                     i == 0 ? "" : ", BIT_XOR(c.id)", i == 0 ? join : other))
            return false;
        memcpy(found[i], answer->numbers, sizeof found[i]);
    }
    sql_history(client)->comparisons++;
    if (memcmp(found[0], found[1], sizeof found[0]) != 0)
        history_violation(sql_history(client), FOUND_JOIN,
                          "%s has %ld rows (sum %ld) in the shards, and %ld (%ld) otherwise", join,
                          (long)found[0][0], (long)found[0][2], (long)found[1][0],
                          (long)found[1][2]);
    return true;
}

/* The SQL daemon usually looks the parts up. Sometimes it scans them with a Bloom filter. */
static bool compare_part_join(struct sql_client_answer *answer) {
    struct random *random = &answer->sql_client->random;
    const char *const *join = part_joins[random_below(random, ARRAY_COUNT(part_joins))];
    char first[128], last[128];
    snprintf(first, sizeof first, "parts i STRAIGHT_JOIN %s ON %s", join[0], join[1]);
    snprintf(last, sizeof last, "%s STRAIGHT_JOIN parts i ON %s", join[0], join[1]);
    return compare_places(answer, first, random_chance(random, 0.1) ? first : last);
}

static bool compare_some_join(struct sql_client_answer *answer) {
    struct random *random = &answer->sql_client->random;
    if (random_chance(random, 0.3)) return compare_part_join(answer);
    const char *join = joins[random_below(random, ARRAY_COUNT(joins))];
    return compare_places(answer, join, join);
}

static void compare_in_transaction(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    bool is_whole = sql_run(&answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT");
    sql_client_sleep(client,
                     random_below(&client->random, HOLD_US_MAX) >> some_number(client, 0, 6));
    for (uint32_t left = some_number(client, 1, 3); is_whole && left > 0; left--) {
        if (random_chance(&client->random, 0.3))
            is_whole = change_cart(&answer) && change_part(&answer);
        is_whole = is_whole && compare_some_join(&answer);
    }
    if (is_whole)
        end_transaction(&answer);
    else
        sql_roll_back(&answer);
}

/* ---- The client ---- */

#define NUMBERS                                                                                    \
    "WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM ids WHERE id < %u) "

static bool fill_tables(struct sql_client_answer *answer) {
    const bool is_filled =
        sql_run(answer, "BEGIN") &&
        sql_run(answer,
                "INSERT INTO carts (id, total) " NUMBERS "SELECT id, id * (id DIV 2) FROM ids",
                CART_COUNT) &&
        sql_run(answer, "INSERT INTO notes (cart, amount) " NUMBERS "SELECT id, id %% 5 FROM ids",
                CART_COUNT) &&
        sql_run(answer,
                "INSERT INTO items (cart, number, amount) " NUMBERS
                "SELECT a.id, b.id, a.id FROM ids a JOIN ids b ON b.id <= a.id DIV 2",
                CART_COUNT) &&
        sql_run(answer, "COMMIT");
    if (!is_filled) sql_roll_back(answer);
    return is_filled;
}

static enum status ignore_row(struct result_sink *sink, const struct value *values,
                              uint32_t count) {
    (void)sink, (void)values, (void)count;
    return STATUS_OK;
}

/* Adds the missing parts. The joins are valid meanwhile, but scan the table. */
static void fill_parts(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    if (!sql_run(&answer, "SELECT MAX(id) FROM parts") || answer.numbers[0] >= PART_COUNT) return;
    bool is_added = true;
    for (long count = (long)answer.numbers[0]; is_added && count < PART_COUNT;
         count += PARTS_PER_INSERT)
        is_added = sql_run(
            &answer, "INSERT INTO parts " NUMBERS "SELECT id + %ld, id + %ld, id %% 5 FROM ids",
            PARTS_PER_INSERT, count, count);
    answer.sink.row = ignore_row; /* ANALYZE TABLE returns text. */
    if (is_added) (void)sql_run(&answer, "ANALYZE TABLE parts");
}

static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    client->has_tables =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS joins") && sql_run(&answer, "USE joins") &&
        sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS carts (id INT PRIMARY KEY, total INT)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS items (cart INT, number INT, amount INT, "
                         "PRIMARY KEY (cart, number)) PARTITION BY KEY (cart)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS notes (cart INT PRIMARY KEY, amount INT) "
                         "SHARD_RUN_LENGTH = 4") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS parts (id INT PRIMARY KEY, bin INT, "
                         "amount INT, KEY (bin))") &&
        sql_run(&answer, "SELECT COUNT(*) FROM carts") &&
        (answer.numbers[0] > 0 || fill_tables(&answer));
}

static void join_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    const uint64_t choice = random_below(&client->random, 10);
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (client->has_tables && options->makes_tables) fill_parts(client);
    if (!client->has_tables)
        make_tables(client);
    else if (options->makes_tables)
        change_schema(client);
    else if (choice < 4)
        write_carts(client);
    else if (choice < 5)
        check_carts(client);
    else if (choice < 7)
        check_totals(client);
    else
        compare_in_transaction(client);
}

void join_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, join_turn, PAUSE_US_MAX);
}
