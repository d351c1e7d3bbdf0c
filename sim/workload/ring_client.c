/* ring_client.c: the workload of the last rows of each key. Its invariants are in the header. */
#include "sim/workload/ring_client.h"

enum { RING_SIZE = 3, ROWS_MAX = 8, STEPS_MAX = 4, PAUSE_US_MAX = 60000 };
/* The clients share so many keys. One of them is replaced by an empty one after each period. */
enum { KEY_COUNT = 3, KEY_PERIOD_US = 2000000 };

static uint32_t draw(struct sql_client *client, uint32_t count) {
    return (uint32_t)random_below(&client->random, count);
}

static uint32_t key_draw(struct sql_client *client) {
    return (uint32_t)(client->waiter.now_us / KEY_PERIOD_US) + draw(client, KEY_COUNT);
}

/* Only the statements that handle duplicates give the unique column a value. */
static bool insert_run(struct sql_client_answer *answer) {
    enum { IGNORES, UPDATES, KIND_COUNT = 5 };
    struct sql_client *client = answer->sql_client;
    const uint32_t kind = draw(client, KIND_COUNT);
    struct buffer text = buffer_of(&client->arena);
    buffer_printf(&text, "INSERT %s events (k, code, body) VALUES",
                  kind == IGNORES ? "IGNORE" : "");
    for (uint32_t left = draw(client, 2) == 0 ? 1 : 1 + draw(client, ROWS_MAX); left > 0; left--) {
        const uint32_t key = key_draw(client), code = key * 8 + draw(client, 8);
        buffer_printf(&text, " (%u, IF(%d, %u, NULL), REPEAT('b', %d))%s", key, kind <= UPDATES,
                      code, draw(client, 16) == 0 ? 13000 : 3, left > 1 ? "," : "");
    }
    if (kind == UPDATES) buffer_printf(&text, " ON DUPLICATE KEY UPDATE n = n + 1");
    if (sql_run_text(answer, buffer_slice(&text))) return true;
    if (answer->error == ER_DUP_ENTRY) /* RING-CLIENT-2 */
        history_violation(sql_history(client), FOUND_TWICE, "rings: two rows got one number");
    return false;
}

static bool write_run(struct sql_client_answer *answer) {
    if (draw(answer->sql_client, 8) != 0) return insert_run(answer);
    return sql_run(answer, "UPDATE events SET n = n + 1 WHERE k = %u",
                   key_draw(answer->sql_client));
}

/* RING-CLIENT-1 */
static void check_run(struct sql_client_answer *answer) {
    const char *index = draw(answer->sql_client, 2) == 0 ? "PRIMARY" : "by_n";
    if (sql_run(answer, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ") &&
        sql_run(answer,
                "SELECT k, COUNT(*) c, MIN(ring_idx) a, MAX(ring_idx) z FROM events FORCE INDEX "
                "(%s) WHERE n >= 0 GROUP BY k HAVING c <> LEAST(z, %d) OR c <> z - a + 1",
                index, RING_SIZE) &&
        answer->row_count > 0)
        history_violation(sql_history(answer->sql_client), FOUND_CONSTRAINT,
                          "rings: key %ld has %ld rows from %ld to %ld in %s",
                          (long)answer->numbers[0], (long)answer->numbers[1],
                          (long)answer->numbers[2], (long)answer->numbers[3], index);
}

/* RING-CLIENT-3. The vectors lie on one line, so many rows have the same whole distance. */
static void search_run(struct sql_client_answer *answer) {
    struct sql_client *client = answer->sql_client;
    const uint32_t wanted = draw(client, 4), limit = 1 + draw(client, 4);
    const char *order = draw(client, 4) == 0 ? "DESC, ring_idx DESC, k" : ", ring_idx DESC, k";
    const char *sum = "SELECT CAST(SUM(CRC32(CONCAT_WS(' ', k, ring_idx, d))) AS SIGNED)";
    const char *text = arena_printf(
        &client->arena,
        "SELECT (%s FROM (SELECT k, ring_idx, DISTANCE(spot, TO_VECTOR('[%u, 1]'), 'EUCLIDEAN') d "
        "FROM events ORDER BY d %s LIMIT %u) found), "
        "(%s FROM (SELECT k, ring_idx, ABS(n - %u) d, ROW_NUMBER() OVER (ORDER BY ABS(n - %u) %s) "
        "place FROM events) ranked WHERE place <= %u)",
        sum, wanted, order, limit, sum, wanted, wanted, order, limit);
    if (sql_run(answer, "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ") &&
        sql_run_text(answer, slice_of_text(text)) && answer->numbers[0] != answer->numbers[1])
        history_violation(sql_history(client), FOUND_LOST,
                          "rings: the first %u rows by their distance from %u are wrong", limit,
                          wanted);
}

static void transaction_run(struct sql_client_answer *answer) {
    static const char *const levels[] = {"READ UNCOMMITTED", "READ COMMITTED", "REPEATABLE READ",
                                         "SERIALIZABLE"};
    struct sql_client *client = answer->sql_client;
    bool is_open = sql_run(answer, "SET SESSION TRANSACTION ISOLATION LEVEL %s",
                           levels[draw(client, ARRAY_COUNT(levels))]) &&
                   sql_run(answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT") &&
                   sql_run(answer, "SAVEPOINT s");
    for (uint32_t left = 1 + draw(client, STEPS_MAX); is_open && left > 0; left--) {
        sql_client_sleep(client, draw(client, PAUSE_US_MAX / STEPS_MAX));
        is_open = draw(client, 6) == 0 ? sql_run(answer, "ROLLBACK TO s") : write_run(answer);
    }
    if (!is_open || draw(client, 8) == 0 || !sql_run(answer, "COMMIT")) sql_roll_back(answer);
}

/* An online rebuild spreads the rows of each key over the shards, or gathers them again. */
static void rebuild_run(struct sql_client_answer *answer) {
    (void)sql_run(answer, "ALTER TABLE events SHARD_KEY = (%s)",
                  draw(answer->sql_client, 3) == 0 ? "k, ring_idx" : "k");
}

static bool tables_create(struct sql_client_answer *answer) {
    answer->judged_error = ER_NOT_SUPPORTED_YET; /* An upgrade may be unfinished. */
    return sql_run(answer, "CREATE DATABASE IF NOT EXISTS rings") && sql_run(answer, "USE rings") &&
           sql_run(answer, "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1") &&
           sql_run(answer,
                   "CREATE TABLE IF NOT EXISTS events (k INT, ring_idx INT, code INT UNIQUE, "
                   "n INT DEFAULT 0, body BLOB, "
                   "spot VECTOR(2) AS (TO_VECTOR(CONCAT('[', n, ', 1]'))) STORED, "
                   "PRIMARY KEY (k, ring_idx), KEY by_n (n)) "
                   "COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK=%d'",
                   RING_SIZE);
}

static void ring_turn(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const uint32_t percent = draw(client, 100);
    if (*client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!client->has_tables)
        client->has_tables = tables_create(&answer);
    else if (percent == 0 && *client->options.common.phase == WORKLOAD_BUSY)
        rebuild_run(&answer);
    else if (percent < 30)
        check_run(&answer);
    else if (percent < 38)
        search_run(&answer);
    else if (percent < 56)
        transaction_run(&answer);
    else
        (void)write_run(&answer);
}

void ring_client_open(struct sql_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(client, options, ring_turn, PAUSE_US_MAX);
}
