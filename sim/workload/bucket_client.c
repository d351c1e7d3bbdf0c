/* bucket_client.c: the workload that spans cut-overs. The header has the invariants.
 *
 *     strip     It always has the same rows, and the sum of their amounts is 0.
 *     calls     It has the same ids. Its shard key is the second part of its primary key.
 *     berths    It is sharded by cabin, and each cabin has the same number of rows.
 *     latches   Each of its few rows has a counter that only rises.
 *     nights    Intruders insert into one range of it, and holders empty that range.
 *     stays     It is sharded by room, and holders lock the range of one empty room.
 *     tokens    It has a constant number of rows, which keep changing their primary keys.
 */
#include "sim/workload/bucket_client.h"

#define PAUSE_US_MAX 8000
#define POLL_US      1000
/* The longest waits for a cut-over. That of a snapshot is short, because a snapshot that is older
 * than the copy delays the very cut-over for which it waits (E4). */
#define SNAPSHOT_US_MAX 80000
#define LOCK_US_MAX     250000
#define INTRUSION_US    12000 /* The time that a holder gives the intruders after a cut-over. */
#define LATCH_COUNT     4
#define TOKEN_COUNT     16
#define CABIN_BERTHS    4
#define CABIN_COUNT     (BUCKET_CLIENT_ROWS / CABIN_BERTHS)
#define NIGHT_ID_END    1000000

static struct history *history_of(const struct bucket_client *client) {
    return client->sql_client.options.common.history;
}

static uint32_t some_number(struct bucket_client *client, uint32_t low, uint32_t high) {
    return (uint32_t)random_range(&client->sql_client.random, low, high);
}

/* Sleeps until a shard gains buckets, and returns false if none does within a random time. */
static bool await_cut_over(struct bucket_client *client, uint32_t us_max) {
    const uint64_t count = client->history->cut_over_count;
    for (uint32_t left = some_number(client, 1, us_max / POLL_US);
         left > 0 && client->history->cut_over_count == count; left--)
        sql_client_sleep(&client->sql_client, POLL_US);
    return client->history->cut_over_count != count;
}

/* ---- The scanner ---- */

/* Checks a row, which has its id, its rank in the requested order, and its amount. */
static void scan_visit(struct sql_client *sql_client, const int64_t *numbers) {
    struct bucket_client *client = CONTAINER_OF(sql_client, struct bucket_client, sql_client);
    struct bucket_scan *scan = &client->scan;
    const int64_t id = numbers[0], rank = numbers[1];
    if (scan->flaw != NULL) return;
    if (id < 1 || id > BUCKET_CLIENT_ROWS || scan->is_seen[id]) {
        scan->flaw = "repeats a row";
        return;
    }
    if (scan->is_ordered && rank <= scan->last_rank) scan->flaw = "is out of order";
    scan->is_seen[id] = true;
    scan->last_rank = rank;
    scan->sum += numbers[2];
    if (++scan->row_count == scan->pause_row)
        scan->has_spanned = await_cut_over(client, SNAPSHOT_US_MAX);
}

static void scan_rows(struct bucket_client *client) {
    static const struct {
        const char *text;
        bool is_ordered;
    } scans[] = {
        {"SELECT id, id, amount FROM strip ORDER BY id", true},
        {"SELECT id, -id, amount FROM strip ORDER BY id DESC", true},
        {"SELECT id, spot, amount FROM strip FORCE INDEX (spot) WHERE spot > 0 ORDER BY spot",
         true},
        {"SELECT id, 0, amount FROM strip WHERE spot + id > 0", false},
        {"SELECT id, id, amount FROM strip ORDER BY id LIMIT 1000", true},
        {"SELECT id, id, amount FROM strip ORDER BY id FOR SHARE", true},
        {"SELECT b.id, 0, b.amount FROM strip a STRAIGHT_JOIN strip b ON b.spot = a.spot", false},
        {"SELECT id, id, 0 FROM calls WHERE epoch IN (0, 1) ORDER BY id", true},
    };
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct bucket_scan *scan = &client->scan;
    const uint32_t choice = some_number(client, 0, ARRAY_COUNT(scans) - 1);
    *scan = (struct bucket_scan){.is_ordered = scans[choice].is_ordered,
                                 .pause_row = some_number(client, 1, BUCKET_CLIENT_ROWS / 2),
                                 .last_rank = INT64_MIN};
    answer.visit = scan_visit;
    if (!sql_run_text(&answer, slice_of_text(scans[choice].text))) return;
    if (scan->flaw == NULL && scan->row_count != BUCKET_CLIENT_ROWS) scan->flaw = "misses rows";
    if (scan->flaw != NULL) /* BUCKET-CLIENT-1 */
        history_violation(history_of(client), FOUND_ROUTING, "%s %s, and returns %lu rows",
                          scans[choice].text, scan->flaw, (unsigned long)answer.row_count);
    else if (scan->sum != 0)
        history_violation(history_of(client), FOUND_SNAPSHOT, "%s has the sum %ld",
                          scans[choice].text, (long)scan->sum);
    client->history->scan_count += scan->has_spanned;
}

/* The shards compute these aggregates themselves, and must leave foreign rows out (E3). */
static void scan_aggregates(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const char *sum = random_chance(&client->sql_client.random, 0.5) ? "SUM(amount)" : "0";
    if (!sql_run(&answer, "SELECT COUNT(*), %s FROM strip", sum)) return;
    if (answer.numbers[0] != BUCKET_CLIENT_ROWS || answer.numbers[1] != 0)
        history_violation(history_of(client), FOUND_ROUTING, "strip has %ld rows with the sum %ld",
                          (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* Checks BUCKET-CLIENT-6. Each query returns groups with a column n. */
static void scan_groups(struct bucket_client *client) {
    static_assert(CABIN_BERTHS == 4, "the queries name this number");
    static const struct {
        const char *text;
        int64_t count, sum;
    } queries[] = {
        {"SELECT COUNT(*) n FROM berths GROUP BY cabin HAVING n = 4", CABIN_COUNT,
         BUCKET_CLIENT_ROWS},
        {"SELECT MAX(berth) n FROM berths GROUP BY cabin HAVING MIN(berth) = 0", CABIN_COUNT,
         3 * CABIN_COUNT},
        {"SELECT COUNT(*) n FROM berths GROUP BY cabin HAVING n < 4", 0, 0},
        {"SELECT COUNT(*) n FROM berths GROUP BY cabin ORDER BY n, cabin LIMIT 9", 9,
         9 * CABIN_BERTHS},
        {"SELECT COUNT(DISTINCT berth) n FROM berths GROUP BY cabin", CABIN_COUNT,
         BUCKET_CLIENT_ROWS},
        {"SELECT COUNT(DISTINCT spot) n FROM strip FORCE INDEX (spot) WHERE spot > 0", 1,
         BUCKET_CLIENT_ROWS},
        {"SELECT COUNT(*) n FROM strip GROUP BY id % 4 ORDER BY n LIMIT 9", 4, BUCKET_CLIENT_ROWS},
        /* The first has growing requests, and the second has replies without rows. */
        {"SELECT MAX(id) n FROM strip GROUP BY id HAVING n > 120 ORDER BY id LIMIT 2", 2,
         121 + 122},
        {"SELECT id n FROM strip WHERE id % 8 = 0 ORDER BY id LIMIT 9", 9, 8 * 45},
    };
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t choice = some_number(client, 0, ARRAY_COUNT(queries) - 1);
    if (!sql_run(&answer, "SELECT COUNT(*), SUM(n) FROM (%s) g", queries[choice].text)) return;
    if (answer.numbers[0] != queries[choice].count || answer.numbers[1] != queries[choice].sum)
        history_violation(history_of(client), FOUND_ROUTING, "%s has %ld groups with the sum %ld",
                          queries[choice].text, (long)answer.numbers[0], (long)answer.numbers[1]);
}

/* Checks BUCKET-CLIENT-5. Changing a row's primary key deletes the old row. */
static void scan_tokens(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t id = some_number(client, 1, NIGHT_ID_END);
    (void)sql_run(&answer, "UPDATE IGNORE tokens SET id = %u WHERE slot = %u", id,
                  some_number(client, 1, TOKEN_COUNT));
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
    if (sql_run(&answer, "SELECT COUNT(*) FROM tokens FORCE INDEX (PRIMARY) WHERE id > 0") &&
        answer.numbers[0] > TOKEN_COUNT)
        history_violation(history_of(client), FOUND_GHOST, "%ld deleted tokens exist again",
                          (long)answer.numbers[0] - TOKEN_COUNT);
}

/* ---- The holder ---- */

/* Runs a query before and after a cut-over, in the open transaction, and stores both results.
 * Returns false after an error. */
static bool read_across(struct bucket_client *client, const char *query, uint32_t us_max,
                        int64_t results_out[2]) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run_text(&answer, slice_of_text(query))) return false;
    results_out[0] = answer.numbers[0];
    const bool has_spanned = await_cut_over(client, us_max);
    if (has_spanned) sql_client_sleep(&client->sql_client, INTRUSION_US);
    if (!sql_run_text(&answer, slice_of_text(query))) return false;
    results_out[1] = answer.numbers[0];
    client->history->hold_count += has_spanned;
    return true;
}

/* Commits if the transaction has had no error, and returns whether it has committed. Only then did
 * its locks hold throughout, because a failover releases them (X1). */
static bool holder_end(struct sql_client_answer *answer, const bool *is_whole) {
    if (!*is_whole) {
        sql_roll_back(answer);
        return false;
    }
    (void)sql_run(answer, "COMMIT");
    count_outcome(answer->sql_client, sql_outcome_of(answer));
    return answer->error == 0;
}

static const char *latch_query(struct bucket_client *client, const char *lock) {
    client->history->held_row = some_number(client, 1, LATCH_COUNT);
    return arena_printf(&client->sql_client.arena, "SELECT n FROM latches WHERE id = %u %s",
                        client->history->held_row, lock);
}

/* Checks BUCKET-CLIENT-2. */
static void hold_row(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t choice = some_number(client, 0, 2);
    const char *query = latch_query(client, choice == 0 ? "FOR SHARE" : "FOR UPDATE");
    const uint32_t id = client->history->held_row;
    int64_t n[2] = {0};
    bool is_whole = sql_run(&answer, "BEGIN");
    if (is_whole && choice == 2)
        is_whole = sql_run(&answer, "UPDATE latches SET n = n + 1 WHERE id = %u", id);
    is_whole = is_whole && read_across(client, query, LOCK_US_MAX, n) &&
               sql_run(&answer, "UPDATE latches SET n = n + 1 WHERE id = %u", id);
    if (!holder_end(&answer, &is_whole)) return;
    if (n[0] != n[1])
        history_violation(history_of(client), FOUND_TWICE,
                          "latch %u changed from %ld to %ld under a lock", id, (long)n[0],
                          (long)n[1]);
    if (sql_run(&answer, "SELECT n FROM latches WHERE id = %u", id) && answer.numbers[0] <= n[1])
        history_loss(history_of(client), FOUND_LOST, "latch %u is %ld after a commit of %ld", id,
                     (long)answer.numbers[0], (long)n[1] + 1);
}

/* Checks BUCKET-CLIENT-3, with a range of the primary key or of an index. */
static void hold_range(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const char *query = random_chance(&client->sql_client.random, 0.5)
                            ? "SELECT COUNT(*) FROM nights WHERE id > 0 FOR UPDATE"
                            : "SELECT COUNT(*) FROM nights FORCE INDEX (night) "
                              "WHERE night BETWEEN 1 AND 9 FOR UPDATE";
    int64_t counts[2] = {0};
    client->history->held_row = client->history->held_room = 0;
    const bool is_whole = sql_run(&answer, "BEGIN") &&
                          read_across(client, query, LOCK_US_MAX, counts) &&
                          sql_run(&answer, "DELETE FROM nights WHERE id > 0") &&
                          sql_run(&answer, "REPLACE INTO nights VALUES (-1, -1)");
    if (holder_end(&answer, &is_whole) && counts[0] != counts[1])
        history_violation(history_of(client), FOUND_TWICE,
                          "a locked range had %ld rows, and then %ld", (long)counts[0],
                          (long)counts[1]);
}

/* Checks BUCKET-CLIENT-3 with a range that is locked in one shard, so that the target of a move
 * has no lock of its own that would hide the loss of the source's. */
static void hold_room(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint32_t room = some_number(client, 1, NIGHT_ID_END);
    const char *query =
        arena_printf(&client->sql_client.arena,
                     "SELECT COUNT(*) FROM stays WHERE room = %u AND night > 0 FOR UPDATE", room);
    int64_t counts[2] = {0};
    client->history->held_row = 0;
    client->history->held_room = room;
    const bool is_whole = sql_run(&answer, "BEGIN") &&
                          read_across(client, query, LOCK_US_MAX, counts) &&
                          sql_run(&answer, "INSERT IGNORE INTO stays VALUES (%u, 1)", room);
    if (holder_end(&answer, &is_whole) && counts[0] != counts[1])
        history_violation(history_of(client), FOUND_TWICE,
                          "the locked room %u had %ld stays, and then %ld", room, (long)counts[0],
                          (long)counts[1]);
}

/* Checks BUCKET-CLIENT-4. */
static void hold_snapshot(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    int64_t n[2];
    if (sql_run(&answer, "BEGIN") &&
        read_across(client, latch_query(client, ""), SNAPSHOT_US_MAX, n) && n[0] != n[1])
        history_violation(history_of(client), FOUND_SNAPSHOT,
                          "a latch changed from %ld to %ld in a snapshot", (long)n[0], (long)n[1]);
    sql_roll_back(&answer);
}

/* ---- The intruder ---- */

static void intrude(struct bucket_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!await_cut_over(client, SNAPSHOT_US_MAX)) {
        /* Changes must also reach the target while it follows the source (E4). */
        const uint32_t from = some_number(client, 1, BUCKET_CLIENT_ROWS - 1);
        (void)sql_run(&answer,
                      "UPDATE strip SET amount = amount + IF(id = %u, 7, -7) WHERE id IN (%u, %u)",
                      from, from, some_number(client, from + 1, BUCKET_CLIENT_ROWS));
    } else if (client->history->held_row != 0) {
        (void)sql_run(&answer, "UPDATE latches SET n = n + 1 WHERE id = %u",
                      client->history->held_row);
    } else if (client->history->held_room != 0) {
        (void)sql_run(&answer, "INSERT IGNORE INTO stays VALUES (%u, 2)",
                      client->history->held_room);
    } else {
        (void)sql_run(&answer, "INSERT INTO nights VALUES (%u, 5)",
                      some_number(client, 1, NIGHT_ID_END));
    }
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* ---- The client ---- */

/* Creates and fills the tables. Each INSERT is atomic, and may be repeated by another client. */
static bool make_tables(struct sql_client_answer *answer) {
    static const char numbers[] = "WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL SELECT id + 1 "
                                  "FROM ids WHERE id <";
    return sql_run(answer, "CREATE DATABASE IF NOT EXISTS moves") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.nights (id INT PRIMARY KEY, "
                           "night INT, KEY (night))") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.stays (room INT, night INT, "
                           "PRIMARY KEY (room, night)) PARTITION BY KEY (room)") &&
           sql_run(answer,
                   "CREATE TABLE IF NOT EXISTS moves.latches (id INT PRIMARY KEY, n INT)") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.strip (id INT PRIMARY KEY, "
                           "spot INT, amount INT, KEY (spot))") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.tokens (id INT PRIMARY KEY, "
                           "slot INT, UNIQUE KEY (slot))") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.calls (id INT, epoch INT, "
                           "PRIMARY KEY (id, epoch)) ENGINE = NDB PARTITION BY KEY (epoch)") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS moves.berths (cabin INT, berth INT, "
                           "PRIMARY KEY (cabin, berth)) PARTITION BY KEY (cabin)") &&
           sql_run(
               answer,
               "INSERT IGNORE INTO moves.berths %s %u) SELECT id %% %u, (id - 1) DIV %u FROM ids",
               numbers, BUCKET_CLIENT_ROWS, CABIN_COUNT, CABIN_COUNT) &&
           sql_run(answer, "INSERT IGNORE INTO moves.calls %s %u) SELECT id, id %% 2 FROM ids",
                   numbers, BUCKET_CLIENT_ROWS) &&
           sql_run(answer, "INSERT IGNORE INTO moves.tokens %s %u) SELECT id, id FROM ids", numbers,
                   TOKEN_COUNT) &&
           sql_run(answer, "INSERT IGNORE INTO moves.latches %s %u) SELECT id, 0 FROM ids", numbers,
                   LATCH_COUNT) &&
           sql_run(answer,
                   "INSERT IGNORE INTO moves.strip %s %u) SELECT id, id * 37 %% 131, 0 "
                   "FROM ids",
                   numbers, BUCKET_CLIENT_ROWS);
}

static void find_tables(struct sql_client *client) {
    struct sql_client_answer answer = sql_answer_new(client);
    const bool is_filled =
        sql_run(&answer, "SELECT COUNT(*) FROM moves.strip") && answer.numbers[0] > 0;
    if (!is_filled && !(client->options.common.makes_tables && make_tables(&answer))) return;
    client->has_tables =
        sql_run(&answer, "USE moves") && sql_run(&answer, "SET innodb_lock_wait_timeout = 1");
}

static void bucket_turn(struct sql_client *sql_client) {
    static void (*const actions[BUCKET_ROLE_COUNT][5])(struct bucket_client *) = {
        [BUCKET_SCANNER] = {scan_rows, scan_rows, scan_groups, scan_aggregates, scan_tokens},
        [BUCKET_HOLDER] = {hold_row, hold_room, hold_room, hold_range, hold_snapshot},
        [BUCKET_INTRUDER] = {intrude, intrude, intrude, intrude, intrude}};
    struct bucket_client *client = CONTAINER_OF(sql_client, struct bucket_client, sql_client);
    if (*sql_client->options.common.phase == WORKLOAD_AUDIT) return;
    if (sql_client->has_tables)
        actions[client->role][random_below(&sql_client->random, ARRAY_COUNT(actions[0]))](client);
    else
        find_tables(sql_client);
}

void bucket_client_open(struct bucket_client *client, const struct sql_client_options *options,
                        struct bucket_history *history, enum bucket_role role) {
    *client = (struct bucket_client){.history = history, .role = role};
    sql_client_open_turns(&client->sql_client, options, bucket_turn, PAUSE_US_MAX);
}
