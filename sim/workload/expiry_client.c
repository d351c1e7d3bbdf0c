/* expiry_client.c: the workload of expiring rows. The header has the invariants. */
#include "sim/workload/expiry_client.h"

#include <inttypes.h>

#include "cluster/expiry/expiry.h"
#include "sim/core/sim.h"

#define PAUSE_US_MAX 6000
#define HOLD_US_MAX  150000
#define ALTER_US_MAX 500000
#define LIFE_US_MAX  400000
#define KEY_END      150
/* The wrong clock alternates between these two skews. */
#define SMALL_SKEW_US  150000
#define LARGE_SKEW_US  UINT64_C(7200000000)
#define SKEW_PERIOD_US 2500000

/* `until` is the time in microseconds that `expires_at` has as a DATETIME. */
#define COLUMNS                                                                                    \
    "(id INT PRIMARY KEY, code INT, until BIGINT, expires_at DATETIME(6) AS "                      \
    "(TIMESTAMP'1970-01-01 00:00:00' + INTERVAL until MICROSECOND) STORED, UNIQUE KEY (code))"

static const char *const conditions[] = {"id > 0", "id IN (1, 2, 3, 5, 8, 13, 21, 34, 55, 89)",
                                         "code BETWEEN 10 AND 90", "code = 7"};

static struct expiry_client *own_of(struct sql_client *client) {
    return CONTAINER_OF(client, struct expiry_client, sql_client);
}

uint64_t expiry_client_skew_us(uint64_t now_us) {
    return now_us / SKEW_PERIOD_US % 2 == 0 ? LARGE_SKEW_US : SMALL_SKEW_US;
}

/* No row may expire before the true time, and each must have expired by the cluster time. */
static int64_t true_time_us(const struct sql_client *client) {
    return SIM_EPOCH_US + (int64_t)client->waiter.now_us;
}

static int64_t clock_of(struct sql_client *client) {
    return (int64_t)cluster_time_us(own_of(client)->cluster);
}

static uint32_t some_key(struct sql_client *client) {
    return (uint32_t)random_range(&client->random, 1, KEY_END);
}

/* ---- Writing ---- */

/* Checks the outcome of an insert against the twin's rows with its keys (EXPIRY-CLIENT-4). The
 * statement has taken its time between `since_us` and now. */
static bool check_insert(struct sql_client_answer *answer, uint32_t id, uint32_t code,
                         int64_t since_us) {
    struct sql_client *client = answer->sql_client;
    const bool is_duplicate = answer->error == ER_DUP_ENTRY;
    const int64_t now_us = true_time_us(client);
    if (answer->error != 0 && !is_duplicate) return false;
    if (!sql_run(answer, "SELECT MAX(until) FROM twin WHERE id = %u OR code = %u FOR UPDATE", id,
                 code))
        return false;
    const int64_t until_us = answer->numbers[0];
    /* A deposed primary may have answered, which only a commit would reveal. */
    if (is_duplicate && until_us <= since_us && sql_run(answer, "COMMIT"))
        history_loss(sql_history(client), FOUND_GHOST,
                     "an expired row holds the id %u or the code %u", id, code);
    if (!is_duplicate && until_us > now_us && sql_run(answer, "COMMIT"))
        history_loss(sql_history(client), FOUND_LOST,
                     "an insert has replaced a live row with the id %u or the code %u", id, code);
    return !is_duplicate;
}

static bool insert_both(struct sql_client_answer *answer, int64_t since_us) {
    struct sql_client *client = answer->sql_client;
    const uint32_t id = some_key(client), code = some_key(client);
    const int64_t until_us = true_time_us(client) +
                             (int64_t)random_below(&client->random, LIFE_US_MAX) - LIFE_US_MAX / 10;
    static const char values[] = "(id, code, until) VALUES";
    if (random_chance(&client->random, 0.2)) {
        (void)sql_run(answer, "REPLACE leases %s (%u, %u, %" PRId64 ")", values, id, code,
                      until_us);
        if (answer->error != 0) return false;
    } else {
        (void)sql_run(answer, "INSERT leases %s (%u, %u, %" PRId64 ")", values, id, code, until_us);
        if (!check_insert(answer, id, code, since_us)) return false;
    }
    return sql_run(answer, "REPLACE twin %s (%u, %u, %" PRId64 ")", values, id, code, until_us);
}

/* Extends the life of a row that has not expired, and may then wait until it has. Sets
 * *until_us_out to the row's former end if there is such a row. */
static bool extend_both(struct sql_client_answer *answer, int64_t *until_us_out) {
    struct sql_client *client = answer->sql_client;
    const uint32_t id = some_key(client);
    if (!sql_run(answer, "UPDATE leases SET until = until + %u WHERE id = %u", LIFE_US_MAX / 2, id))
        return false;
    if (answer->affected == 0) return true;
    if (!sql_run(answer, "SELECT until FROM twin WHERE id = %u FOR UPDATE", id)) return false;
    *until_us_out = answer->numbers[0];
    if (!sql_run(answer, "UPDATE twin SET until = until + %u WHERE id = %u", LIFE_US_MAX / 2, id))
        return false;
    if (random_chance(&client->random, 0.3))
        sql_client_sleep(client, random_below(&client->random, HOLD_US_MAX));
    return true;
}

static void write_both(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const int64_t since_us = clock_of(client);
    const bool extends = random_chance(&client->random, 0.3);
    int64_t until_us = INT64_MAX;
    if (!sql_run(&answer, "BEGIN") ||
        !(extends ? extend_both(&answer, &until_us) : insert_both(&answer, since_us)) ||
        random_chance(&client->random, 0.1)) {
        sql_roll_back(&answer);
        return;
    }
    const int64_t commit_us = clock_of(client);
    if (sql_run(&answer, "COMMIT") && until_us <= commit_us) /* EXPIRY-CLIENT-6 */
        history_loss(sql_history(client), FOUND_GHOST,
                     "a row is renewed %" PRId64 " us after it has expired", commit_us - until_us);
    count_outcome(client, sql_outcome_of(&answer));
}

/* ---- Checking ---- */

/* EXPIRY-CLIENT-2 */
static bool compare(struct sql_client_answer *answer, const char *condition, int64_t snapshot_us) {
    static const char sums[] = "SELECT COUNT(*) c, SUM(CRC32(CONCAT_WS(',', id, code, until))) s";
    struct sql_client *client = answer->sql_client;
    const int64_t *found = answer->numbers;
    if (!sql_run(answer,
                 "SELECT a.c, a.s, b.c, b.s FROM (%s FROM leases WHERE %s AND until > %" PRId64
                 ") a, (%s FROM twin WHERE %s AND until > %" PRId64 ") b",
                 sums, condition, snapshot_us, sums, condition, snapshot_us))
        return false;
    sql_history(client)->comparisons++;
    if (found[0] != found[2] || found[1] != found[3])
        history_violation(sql_history(client), FOUND_LOST,
                          "where %s, %" PRId64 " rows are live, but the twin has %" PRId64,
                          condition, found[0], found[2]);
    return true;
}

static void read_and_compare(struct sql_client *client) {
    static const char query[] = "SELECT COUNT(*), MIN(until) FROM leases WHERE";
    struct sql_client_answer answer = sql_answer_new(client);
    const char *condition = conditions[random_below(&client->random, ARRAY_COUNT(conditions))];
    const int64_t since_us = clock_of(client);
    bool is_whole = sql_run(&answer, "START TRANSACTION WITH CONSISTENT SNAPSHOT");
    /* Until its daemon has the cluster time, a snapshot gets a time only when it is used. */
    const int64_t snapshot_us = since_us == 0 ? INT64_MAX : true_time_us(client);
    if (random_chance(&client->random, 0.05))
        sql_client_sleep(client, random_below(&client->random, HOLD_US_MAX));
    is_whole = is_whole && sql_run(&answer, "%s %s", query, condition);
    const int64_t count = answer.numbers[0], first_us = answer.numbers[1];
    if (is_whole && count > 0 && first_us <= since_us) /* EXPIRY-CLIENT-1 */
        history_violation(sql_history(client), FOUND_GHOST,
                          "where %s, a row is read %" PRId64 " us after it has expired", condition,
                          since_us - first_us);
    if (is_whole && compare(&answer, condition, snapshot_us) &&
        random_chance(&client->random, 0.1)) {
        sql_client_sleep(client, random_below(&client->random, HOLD_US_MAX));
        if (sql_run(&answer, "%s %s", query, condition) && answer.numbers[0] != count)
            history_violation(sql_history(client), FOUND_SNAPSHOT, /* EXPIRY-CLIENT-3 */
                              "where %s, a transaction has read %" PRId64 " and then %" PRId64
                              " rows",
                              condition, count, answer.numbers[0]);
    }
    sql_roll_back(&answer);
}

/* EXPIRY-CLIENT-7 */
static void read_as_dump(struct sql_client *client) {
    struct sql_client_answer dumped = sql_answer_new(client), stored = sql_answer_new(client);
    const uint32_t stream = sql_running_stream(client);
    dumped.judged_error = ER_UNKNOWN_ERROR; /* No stream node may be able to give the position. */
    if (sql_run(&stored, "START TRANSACTION WITH CONSISTENT SNAPSHOT") &&
        sql_run(&dumped, "SELECT LENGTH(@@gtid_executed)") &&
        sql_run(&dumped, "SELECT COUNT(*) FROM leases") &&
        sql_run(&stored, "SET tessera_show_expired_rows = ON") &&
        sql_run(&stored, "SELECT COUNT(*) FROM leases") && sql_running_stream(client) == stream &&
        dumped.numbers[0] != stored.numbers[0])
        history_violation(sql_history(client), FOUND_BINLOG,
                          "a dump has %" PRId64 " of the %" PRId64 " rows at its position",
                          dumped.numbers[0], stored.numbers[0]);
    sql_roll_back(&stored);
    (void)sql_run(&stored, "SET tessera_show_expired_rows = OFF");
}

/* ---- Altering and auditing ---- */

static void alter_leases(struct sql_client *client) {
    static const char *const changes[][2] = {
        {"ADD KEY by_time (expires_at)", "DROP KEY by_time"},
        {"ADD UNIQUE KEY by_both (code, id)", "DROP KEY by_both"},
        {"ADD COLUMN extra INT DEFAULT (id + 1) FIRST", "DROP COLUMN extra"},
    };
    struct sql_client_answer answer = sql_answer_new(client);
    const char *const *change = changes[random_below(&client->random, ARRAY_COUNT(changes))];
    for (uint32_t i = 0; i < 2; i++) {
        sql_client_sleep(client, random_below(&client->random, ALTER_US_MAX));
        if (*client->options.common.phase != WORKLOAD_BUSY) return;
        sql_history(client)->changes += sql_run(&answer, "ALTER TABLE leases %s", change[i]);
    }
}

/* Waits for the purge (EXPIRY-CLIENT-5), and then ends it so that the cluster can rest. */
static void audit(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    sql_client_sleep(client, HOLD_US_MAX);
    if (*own_of(client)->is_audited || !sql_run(&answer, "SET tessera_show_expired_rows = ON") ||
        !sql_run(&answer, "SELECT COUNT(*) FROM leases") || answer.numbers[0] > 0)
        return;
    *own_of(client)->is_audited =
        sql_run(&answer, "ALTER TABLE leases COMMENT 'NDB_TABLE=TTL=OFF'");
}

/* ---- The client ---- */

static void make_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    client->has_tables = sql_run(&answer, "CREATE DATABASE IF NOT EXISTS expiry") &&
                         sql_run(&answer, "USE expiry") &&
                         sql_run(&answer, "SET innodb_lock_wait_timeout = 1") &&
                         sql_run(&answer, "CREATE TABLE IF NOT EXISTS twin " COLUMNS) &&
                         sql_run(&answer, "CREATE TABLE IF NOT EXISTS leases " COLUMNS
                                          " COMMENT = 'NDB_TABLE=TTL=0@expires_at'");
}

static void expiry_turn(struct sql_client *client) {
    const struct workload_options *options = &client->options.common;
    const bool is_audit = *options->phase == WORKLOAD_AUDIT;
    /* A run may resume its workload after the audit, which has removed the time to live. */
    if (*own_of(client)->is_audited || (is_audit && !options->makes_tables)) return;
    if (!client->has_tables)
        make_tables(client);
    else if (is_audit)
        audit(client);
    else if (options->makes_tables)
        alter_leases(client);
    else if (random_chance(&client->random, 0.6))
        write_both(client);
    else if (sql_running_stream(client) != 0 && random_chance(&client->random, 0.1))
        read_as_dump(client);
    else
        read_and_compare(client);
}

void expiry_client_open(struct expiry_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, expiry_turn, PAUSE_US_MAX);
}

static void purger_run(struct fiber *fiber, void *argument) {
    (void)fiber;
    struct sql_client *task = argument;
    sql_server_purge(task->options.server, &task->waiter);
}

void expiry_client_open_purger(struct sql_client *task, const struct sql_client_options *options) {
    sql_client_open_task(task, options, purger_run);
}
