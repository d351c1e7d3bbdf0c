/* survivor_client.c: the client of a cluster that loses a node group. The header has the
 * invariants. */
#include "sim/workload/survivor_client.h"

#define PAUSE_US_MAX 2000
#define ROW_COUNT    40

static bool rows_fill(struct sql_client_answer *answer, int64_t value) {
    return sql_run(answer,
                   "INSERT IGNORE INTO survivors.t WITH RECURSIVE ids (id) AS (SELECT 1 UNION ALL "
                   "SELECT id + 1 FROM ids WHERE id < %u) SELECT id, -id, %ld FROM ids",
                   ROW_COUNT, (long)value);
}

static bool table_make(struct sql_client_answer *answer) {
    return sql_run(answer, "CREATE DATABASE IF NOT EXISTS survivors") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS survivors.t "
                           "(id INT PRIMARY KEY, code INT UNIQUE, n INT)") &&
           sql_run(answer, "CREATE TABLE IF NOT EXISTS survivors.numbered (id INT AUTO_INCREMENT, "
                           "n INT, KEY (id))") &&
           rows_fill(answer, 0) &&
           sql_run(answer, "INSERT INTO survivors.numbered (n) SELECT 7 FROM survivors.t");
}

static bool dictionary_change(struct sql_client_answer *answer, struct survivor_history *history) {
    static const char *const changes[] = {"ADD COLUMN extra INT FIRST",
                                          "DROP COLUMN extra",
                                          "ADD KEY n (n)",
                                          "DROP KEY n",
                                          "MODIFY n BIGINT",
                                          "MODIFY n INT, ALGORITHM = COPY"};
    (void)sql_run(
        answer, "ALTER TABLE survivors.numbered %s",
        changes[random_below(&answer->sql_client->random, sizeof changes / sizeof *changes)]);
    if (!sql_run(answer, "CREATE DATABASE IF NOT EXISTS kept%u", history->database_count + 1))
        return false;
    history->database_count++;
    return true;
}

static bool account_replace(struct sql_client_answer *answer, struct survivor_history *history) {
    if (!sql_run(answer, "CREATE USER IF NOT EXISTS u%u", history->dropped_count + 1) ||
        !sql_run(answer, "DROP USER IF EXISTS u%u", history->dropped_count))
        return false;
    history->dropped_count++;
    return true;
}

/* SURVIVOR-CLIENT-6. If root is suspended, the client resets it as an operator would. */
static void accounts_check(struct sql_client *client, const struct survivor_history *history) {
    for (uint32_t i = 0; i < history->dropped_count; i++)
        if (sql_client_can_log_in(client, arena_printf(&client->arena, "u%u", i)))
            history_violation(sql_history(client), FOUND_DICTIONARY,
                              "the dropped account u%u can log in", i);
    if (sql_client_can_log_in(client, "root")) return;
    while (sql_server_reset_root(client->options.server, &client->waiter, SLICE_EMPTY) != STATUS_OK)
        sql_client_sleep(client, PAUSE_US_MAX);
    session_close(client->session);
    client->session = NULL;
}

/* SURVIVOR-CLIENT-4 */
static bool dictionary_check(struct sql_client_answer *answer,
                             const struct survivor_history *history) {
    if (!sql_run(answer,
                 "SELECT 1 FROM information_schema.schemata WHERE schema_name LIKE 'kept%%'"))
        return false;
    if (answer->row_count < history->database_count)
        history_violation(sql_history(answer->sql_client), FOUND_DICTIONARY,
                          "an acknowledged database is gone");
    return true;
}

/* SURVIVOR-CLIENT-5 */
static bool counters_check(struct sql_client_answer *answer) {
    static const char query[] =
        "SELECT COUNT(*), IFNULL(MAX(id), 0) FROM survivors.numbered WHERE n = 7";
    struct history *violations = sql_history(answer->sql_client);
    if (!sql_run(answer, query)) return false;
    const int64_t count = answer->numbers[0], largest = answer->numbers[1];
    if (count == 0) history_violation(violations, FOUND_LOST, "a snapshot sees no surviving row");
    if (!sql_run(answer, "INSERT INTO survivors.numbered (n) VALUES (7)")) {
        if (answer->error == ER_DUP_ENTRY)
            history_violation(violations, FOUND_INDEX, "a row id was used again");
        return false;
    }
    if (!sql_run(answer, query)) return false;
    if (answer->numbers[0] <= count || answer->numbers[1] <= largest)
        history_violation(violations, FOUND_INDEX, "a new row is not numbered above %ld",
                          (long)largest);
    return true;
}

/* The name of an XA branch chooses the shard that decides it, which may thus be a lost one. */
static bool rows_update(struct sql_client_answer *answer, struct survivor_history *history) {
    static const char update[] = "UPDATE survivors.t SET n = n + 1";
    struct random *random = &answer->sql_client->random;
    if (random_chance(random, 0.5)) return sql_run(answer, update);
    const uint32_t xid = history->open_xid = (uint32_t)random_range(random, 1, 1000000);
    if (!sql_run(answer, "XA START 's%u'", xid) || !sql_run(answer, update) ||
        !sql_run(answer, "XA END 's%u'", xid) || !sql_run(answer, "XA PREPARE 's%u'", xid) ||
        !sql_run(answer, "XA COMMIT 's%u'", xid))
        return false;
    history->open_xid = 0;
    return true;
}

static void branch_end(struct sql_client_answer *answer, struct survivor_history *history) {
    (void)sql_run(answer, "XA END 's%u'", history->open_xid);
    if (sql_run(answer, "XA ROLLBACK 's%u'", history->open_xid) || answer->error == ER_XAER_NOTA)
        history->open_xid = 0;
}

/* SURVIVOR-CLIENT-2 */
static bool key_check(struct sql_client_answer *answer, uint32_t id) {
    struct history *violations = sql_history(answer->sql_client);
    if (!sql_run(answer, "SELECT n FROM survivors.t WHERE id = %u", id)) return false;
    const uint64_t row_count = answer->row_count;
    if (!sql_run(answer, "SELECT n FROM survivors.t WHERE code = -%u%s", id,
                 id % 3 == 0 ? " FOR UPDATE" : ""))
        return false;
    if (answer->row_count != row_count)
        history_violation(violations, FOUND_INDEX, "the index and the table differ in row %u", id);
    if (row_count > 0 && sql_run(answer, "INSERT INTO survivors.t VALUES (-%u, -%u, 0)", id, id))
        history_violation(violations, FOUND_INDEX, "the key of row %u was accepted again", id);
    return true;
}

static bool rows_check(struct sql_client_answer *answer, const struct survivor_history *history) {
    struct history *violations = sql_history(answer->sql_client);
    if (!sql_run(answer, "SELECT COUNT(*), MIN(n), MAX(n) FROM survivors.t FOR SHARE"))
        return false;
    const long count = answer->numbers[0], least = answer->numbers[1], most = answer->numbers[2];
    if (least != most)
        history_violation(violations, FOUND_SNAPSHOT, "the surviving rows have %ld and %ld", least,
                          most);
    if (count == 0 || (count == ROW_COUNT) != history->is_repaired ||
        most < history->acknowledged_count - 1)
        history_violation(violations, FOUND_LOST, "%ld rows survive, with %ld of %ld commits",
                          count, most, (long)history->acknowledged_count);
    for (uint32_t id = 1; id <= ROW_COUNT; id++)
        if (!key_check(answer, id)) return false;
    return true;
}

static bool table_repair(struct sql_client_answer *answer) {
    return sql_run(answer, "ALTER TABLE survivors.t FORCE") &&
           sql_run(answer, "SELECT MAX(n) FROM survivors.t") &&
           rows_fill(answer, answer->numbers[0]);
}

static void survivor_turn(struct sql_client *client) {
    struct survivor_history *history =
        CONTAINER_OF(client, struct survivor_client, sql_client)->history;
    struct sql_client_answer answer = sql_answer_new(client);
    const enum survivor_stage stage = history->stage;
    bool is_done = false;
    if (!history->is_wanted) return;
    if (!history->has_table)
        history->has_table = table_make(&answer);
    else if (history->open_xid != 0)
        branch_end(&answer, history);
    else if (stage == SURVIVOR_WRITES)
        history->acknowledged_count += is_done = rows_update(&answer, history);
    else if (stage == SURVIVOR_DEFINES)
        is_done = dictionary_change(&answer, history);
    else if (stage == SURVIVOR_REVOKES)
        is_done = account_replace(&answer, history);
    else if (stage == SURVIVOR_LOGS_IN)
        is_done = sql_run(&answer, "CREATE USER IF NOT EXISTS later");
    else if (stage == SURVIVOR_CHECKS)
        is_done = counters_check(&answer) && dictionary_check(&answer, history) &&
                  rows_check(&answer, history);
    else
        is_done = history->is_repaired = table_repair(&answer);
    history->turn_count += is_done && stage == history->stage;
    if (stage == SURVIVOR_CHECKS || stage == SURVIVOR_LOGS_IN) accounts_check(client, history);
}

void survivor_client_open(struct survivor_client *client, struct sql_client_options options) {
    options.is_wanted = &client->history->is_wanted;
    sql_client_open_turns(&client->sql_client, &options, survivor_turn, PAUSE_US_MAX);
}
