/* ddl_client.c: the DDL workload and its checks. The invariants are in ddl_client.h. */
#include "sim/workload/ddl_client.h"

#define PAUSE_US_MAX 20000
#define HOLD_US_MAX  15000 /* The usual limit for keeping a lock or a transaction open. */
#define OVERDUE_US   3000000
#define RULE_LOOKS   6

static struct history *history_of(const struct ddl_client *client) {
    return client->sql_client.options.common.history;
}

/* Sleeps while the client keeps its locks. One sleep in ten is longer than a pending table lock may
 * block new transactions, so that the waiting DDL or LOCK TABLES has to back off (V4). */
static void hold(struct ddl_client *client) {
    struct random *random = &client->sql_client.random;
    uint64_t us = random_below(random, HOLD_US_MAX);
    sql_client_sleep(&client->sql_client, random_chance(random, 0.1) ? 10 * us : us);
}

/* ---- Constraints and triggers (DDL-CLIENT-1) ---- */

struct rule {
    const char *add, *drop;
    /* How many rows with a negative value the table may have while this constraint or trigger is in
     * force. The unique index admits one, and the others none. */
    int64_t broken_max;
};

static const struct rule rules[] = {
    {"ALTER TABLE readings ADD CONSTRAINT positive CHECK (value > 0)",
     "ALTER TABLE readings DROP CHECK positive", 0},
    {"ALTER TABLE readings ADD CONSTRAINT known FOREIGN KEY (unit) REFERENCES units (id)",
     "ALTER TABLE readings DROP FOREIGN KEY known", 0},
    {"CREATE UNIQUE INDEX once ON readings (value)", "DROP INDEX once ON readings", 1},
    {"CREATE TRIGGER mend BEFORE INSERT ON readings FOR EACH ROW SET NEW.value = 1",
     "DROP TRIGGER mend", 0},
};
#define RULE_TRIGGER (&rules[3])

static void break_rules(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint32_t id = ++client->history->row_count;
    bool is_explicit = random_chance(&client->sql_client.random, 0.7) && sql_run(&answer, "BEGIN");
    client->history->inserter = &client->sql_client;
    client->history->insert_since_us = client->sql_client.waiter.now_us;
    (void)sql_run(&answer, "INSERT INTO readings VALUES (%u, SLEEP(0.0%02u) - 1, 7)", id,
                  (unsigned)random_range(&client->sql_client.random, 10, 60));
    if (is_explicit) (void)sql_run(&answer, "COMMIT");
    client->history->inserter = NULL;
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

/* Returns whether an INSERT has been running for so long that the simulator has evidently paused
 * its SQL daemon. The caller then keeps the constraint in force until that INSERT has had the
 * opportunity to violate it. */
static bool is_insert_overdue(const struct ddl_client *client) {
    const struct ddl_history *history = client->history;
    return history->inserter != NULL && *client->sql_client.options.common.phase == WORKLOAD_BUSY &&
           client->sql_client.waiter.now_us > history->insert_since_us + OVERDUE_US;
}

static void watch_rule(struct ddl_client *client, const struct rule *rule) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (rule->broken_max == 1 && !sql_run(&answer, "INSERT INTO readings VALUES (%u, -1, NULL)",
                                          ++client->history->row_count))
        return;
    for (uint32_t i = 0; i < RULE_LOOKS; i += !is_insert_overdue(client)) {
        hold(client);
        if (!sql_run(&answer, "SELECT COUNT(*) FROM readings WHERE value + 0 < 0")) return;
        if (answer.numbers[0] > rule->broken_max)
            history_violation(history_of(client), FOUND_CONSTRAINT, "ddl: %ld rows violate \"%s\"",
                              (long)answer.numbers[0], rule->add);
    }
}

/* Adds a random constraint or trigger, checks it for a while, and drops it. If an interrupted
 * earlier call left it behind, the ADD fails and the DROP cleans up. */
static void change_rule(struct ddl_client *client) {
    const struct rule *rule = &rules[random_below(&client->sql_client.random, ARRAY_COUNT(rules))];
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    (void)sql_run(&answer, "DELETE FROM readings");
    bool is_in_force = sql_run(&answer, "%s", rule->add);
    if (is_in_force && rule == RULE_TRIGGER) is_in_force = sql_run(&answer, "DELETE FROM readings");
    history_of(client)->changes += is_in_force;
    client->history->rule_count += is_in_force;
    client->history->has_rule = is_in_force;
    if (is_in_force) watch_rule(client, rule);
    (void)sql_run(&answer, "%s", rule->drop);
    client->history->has_rule = false;
    hold(client);
}

/* ---- The tally (DDL-CLIENT-2, DDL-CLIENT-3) ---- */

static void check_tally(struct ddl_client *client, int64_t tally, uint64_t acknowledged) {
    if ((uint64_t)tally < acknowledged)
        history_loss(history_of(client), FOUND_TABLE_LOCK,
                     "ddl: the tally is %ld after %lu acknowledged increments", (long)tally,
                     (unsigned long)acknowledged);
}

static bool read_tally(struct ddl_client *client, struct sql_client_answer *answer) {
    uint64_t acknowledged = client->history->increment_count;
    if (!sql_run(answer, "SELECT n FROM tally WHERE id = 1") || answer->row_count != 1)
        return false;
    history_of(client)->reads++;
    check_tally(client, answer->numbers[0], acknowledged);
    return true;
}

/* Sleeps, and then sets the tally to one more than the value in `answer`. Only the caller's lock
 * prevents a lost update. */
static bool increment(struct ddl_client *client, struct sql_client_answer *answer) {
    long next = (long)answer->numbers[0] + 1;
    hold(client);
    return sql_run(answer, "UPDATE tally SET n = %ld WHERE id = 1", next);
}

/* Increments the tally under SELECT .. FOR UPDATE. A deposed primary may answer a locking read, and
 * only the commit detects that (T10). The value is therefore checked only after the commit. */
static void increment_under_row_lock(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_whole = sql_run(&answer, "BEGIN");
    uint64_t acknowledged = client->history->increment_count;
    is_whole = is_whole && sql_run(&answer, "SELECT n FROM tally WHERE id = 1 FOR UPDATE") &&
               answer.row_count == 1;
    int64_t tally = answer.numbers[0];
    if (!is_whole || !increment(client, &answer)) {
        sql_roll_back(&answer);
        return;
    }
    if (sql_run(&answer, "COMMIT")) {
        check_tally(client, tally, acknowledged);
        client->history->increment_count++;
    }
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void increment_under_table_lock(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (!sql_run(&answer, "LOCK TABLES tally WRITE")) return;
    client->history->lock_count++;
    client->history->increment_count += read_tally(client, &answer) && increment(client, &answer);
    (void)sql_run(&answer, "UNLOCK TABLES");
}

static void read_twice(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_global = random_chance(&client->sql_client.random, 0.3);
    if (!sql_run(&answer, is_global ? "FLUSH TABLES WITH READ LOCK" : "LOCK TABLES tally READ"))
        return;
    client->history->lock_count++;
    bool is_read = read_tally(client, &answer);
    int64_t first = answer.numbers[0];
    hold(client);
    is_read = is_read && read_tally(client, &answer);
    int64_t second = answer.numbers[0];
    if (sql_run(&answer, "UNLOCK TABLES") && is_read && first != second)
        history_violation(history_of(client), FOUND_TABLE_LOCK,
                          "ddl: the tally went from %ld to %ld under a read lock", (long)first,
                          (long)second);
}

static void copy_tally(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const char *type = random_chance(&client->sql_client.random, 0.5) ? "INT" : "BIGINT";
    const char *lock = random_chance(&client->sql_client.random, 0.5) ? "SHARED" : "NONE";
    history_of(client)->changes +=
        sql_run(&answer, "ALTER TABLE tally MODIFY n %s, LOCK = %s", type, lock);
}

/* ---- Pairs of rows (DDL-CLIENT-4) ---- */

static void insert_pair(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_whole = sql_run(&answer, "BEGIN");
    for (uint32_t i = 0; i < 2 && is_whole; i++) {
        is_whole = sql_run(&answer, "INSERT INTO pairs VALUES (%u)", ++client->history->row_count);
        if (i == 0) hold(client);
    }
    if (!is_whole) {
        sql_roll_back(&answer);
        return;
    }
    (void)sql_run(&answer, "COMMIT");
    count_outcome(&client->sql_client, sql_outcome_of(&answer));
}

static void count_pairs(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    if (sql_run(&answer, "SELECT COUNT(*) FROM pairs") && answer.numbers[0] % 2 != 0)
        history_violation(history_of(client), FOUND_TABLE_LOCK,
                          "ddl: `pairs` has %ld rows, so TRUNCATE split a transaction",
                          (long)answer.numbers[0]);
}

static void truncate_pairs(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    const uint64_t action = client->history->begun_count;
    if (random_chance(&client->sql_client.random, 0.5)) count_pairs(client);
    if (!sql_run(&answer, "TRUNCATE TABLE pairs")) return;
    history_of(client)->changes++;
    if (client->history->overtaken == action)
        history_violation(history_of(client), FOUND_TABLE_LOCK,
                          "ddl: a statement overtook a TRUNCATE that waited for LOCK TABLES");
}

/* Inserts a pair under LOCK TABLES, which a waiting TRUNCATE must remove at once (DDL-CLIENT-5). */
static void hand_over_pairs(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct ddl_history *history = client->history;
    if (!sql_run(&answer, "LOCK TABLES pairs WRITE")) return;
    const uint64_t before = history->begun_count;
    const uint32_t id = history->row_count += 2;
    bool is_awaited = sql_run(&answer, "INSERT INTO pairs VALUES (%u), (%u)", id - 1, id);
    hold(client);
    const uint64_t action = history->begun_count;
    is_awaited =
        is_awaited && action > before && action == history->ended_count + 2 &&
        sql_run(&answer, "SELECT 1 FROM information_schema.processlist WHERE "
                         "info = 'TRUNCATE TABLE pairs' AND state LIKE '%%metadata lock'") &&
        answer.row_count == 1;
    if (!sql_run(&answer, "UNLOCK TABLES") || !is_awaited) return;
    if (sql_run(&answer, "SELECT id FROM pairs WHERE id = %u", id) && answer.row_count > 0 &&
        history->begun_count == action)
        history->overtaken = action;
}

/* ---- The client ---- */

static void make_tables(struct ddl_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS locks") && sql_run(&answer, "USE locks") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS units (id INT PRIMARY KEY)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS readings (id INT PRIMARY KEY, value INT, "
                         "unit INT, KEY (unit))") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS tally (id INT PRIMARY KEY, n INT)") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS pairs (id INT PRIMARY KEY)");
    if (!is_made) return;
    (void)sql_run(&answer, "INSERT INTO tally VALUES (1, 0)");
    client->sql_client.has_tables = answer.error == 0 || answer.error == ER_DUP_ENTRY;
}

static void lock_turn(struct ddl_client *client) {
    static void (*const lockers[])(struct ddl_client * client) = {increment_under_table_lock,
                                                                  increment_under_table_lock,
                                                                  read_twice,
                                                                  copy_tally,
                                                                  truncate_pairs,
                                                                  truncate_pairs,
                                                                  hand_over_pairs};
    client->history->begun_count++;
    lockers[random_below(&client->sql_client.random, ARRAY_COUNT(lockers))](client);
    client->history->ended_count++;
}

static void ddl_turn(struct sql_client *sql_client) {
    struct ddl_client *client = CONTAINER_OF(sql_client, struct ddl_client, sql_client);
    const struct workload_options *options = &sql_client->options.common;
    if (*options->phase == WORKLOAD_AUDIT) return;
    if (!sql_client->has_tables)
        make_tables(client);
    else if (client->role == DDL_ROLE_LOCKS)
        lock_turn(client);
    else if (client->role == DDL_ROLE_TRANSACTIONS)
        (random_chance(&sql_client->random, 0.6) ? increment_under_row_lock : insert_pair)(client);
    else
        (options->makes_tables ? change_rule : break_rules)(client);
}

void ddl_client_open(struct ddl_client *client, const struct sql_client_options *options,
                     struct ddl_history *history, enum ddl_role role) {
    *client = (struct ddl_client){.history = history, .role = role};
    if (role == DDL_ROLE_RULES && !options->common.makes_tables) history->inserter = NULL;
    sql_client_open_turns(&client->sql_client, options, ddl_turn, PAUSE_US_MAX);
}
