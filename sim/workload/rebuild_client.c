/* rebuild_client.c: the workload of online rebuilds. The invariants are in rebuild_client.h. */
#include "sim/workload/rebuild_client.h"

#define WRITER_PAUSE_US_MAX  6000
#define CHANGER_PAUSE_US_MAX 30000
#define HOLD_US_MAX          4000
#define SMALLINT_MAX         32767

/* ---- changing the table ---- */

/* Many of these fail, because the table has the key already or because a row does not fit. */
static const char *const changes[] = {
    "MODIFY n SMALLINT",
    "MODIFY n INT",
    "MODIFY n SMALLINT, MODIFY code BIGINT NOT NULL",
    "MODIFY n BIGINT, MODIFY code INT NOT NULL",
    "DROP PRIMARY KEY, ADD PRIMARY KEY (code)",
    "DROP PRIMARY KEY, ADD PRIMARY KEY (id), MODIFY n INT",
    "DROP PRIMARY KEY",
    "ADD PRIMARY KEY (id)",
    "ADD COLUMN twice BIGINT AS (n * 2) STORED, ADD UNIQUE KEY one_code (code)",
    "DROP COLUMN twice, DROP KEY one_code, MODIFY n INT",
    "PARTITION BY HASH (id) PARTITIONS 2",
    "REMOVE PARTITIONING",
};

/* Adds a foreign key together with a rebuild, looks for orphans, and drops the key again. If an
 * interrupted earlier call has left the key behind, the ADD fails and the DROP cleans up. */
static void try_foreign_key(struct sql_client *sql_client) {
    struct sql_client_answer answer = sql_answer_new(sql_client);
    const char *type = random_chance(&sql_client->random, 0.5) ? "MEDIUMINT" : "BIGINT";
    bool is_in_force = sql_run(&answer,
                               "ALTER TABLE items MODIFY n %s, MODIFY code INT NOT NULL, ADD "
                               "CONSTRAINT coded FOREIGN KEY (code) REFERENCES codes (code)",
                               type);
    sql_client->options.common.history->changes += is_in_force;
    if (is_in_force &&
        sql_run(&answer, "SELECT id FROM items WHERE code NOT IN (SELECT code FROM codes)") &&
        answer.row_count > 0)
        history_violation(sql_client->options.common.history, FOUND_CONSTRAINT,
                          "rebuild: item %ld has no parent", (long)answer.numbers[0]);
    (void)sql_run(&answer, "ALTER TABLE items DROP FOREIGN KEY coded");
}

static void change_table(struct rebuild_client *client) {
    struct sql_client *sql_client = &client->sql_client;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    if (sql_client->options.common.makes_tables && random_chance(&sql_client->random, 0.3)) {
        try_foreign_key(sql_client);
        return;
    }
    const char *change = changes[random_below(&sql_client->random, ARRAY_COUNT(changes))];
    sql_client->options.common.history->changes += sql_run(&answer, "ALTER TABLE items %s", change);
    /* These changes keep all keys and their values (BACKFILL-4). */
    if (answer.error == ER_DUP_ENTRY &&
        slice_has_prefix(slice_of_text(change), SLICE_LITERAL("MODIFY")))
        history_violation(sql_client->options.common.history, FOUND_REFUSAL,
                          "rebuild: \"%s\" reported a duplicate", change);
}

/* ---- writing rows ---- */

/* Returns whether the row keeps some of the changes from succeeding. */
static bool is_misfit(const struct rebuild_row *row, uint32_t id) {
    return row->state == REBUILD_ROW_PRESENT && (row->n > SMALLINT_MAX || row->code != id);
}

/* Chooses an id of the client. A misfit is usually next, so that most ALTERs can succeed. */
static uint32_t choose_id(struct rebuild_client *client) {
    struct random *random = &client->sql_client.random;
    for (uint32_t id = client->first_id; id < client->first_id + REBUILD_OWNED_IDS; id++)
        if (is_misfit(&client->history->rows[id], id) && random_chance(random, 0.5)) return id;
    return client->first_id + (uint32_t)random_below(random, REBUILD_OWNED_IDS);
}

static struct rebuild_row choose_row(struct random *random, uint32_t id) {
    if (random_chance(random, 0.2)) return (struct rebuild_row){.state = REBUILD_ROW_ABSENT};
    struct rebuild_row row = {REBUILD_ROW_PRESENT, id, (int64_t)random_below(random, SMALLINT_MAX)};
    if (random_chance(random, 0.05)) row.n += SMALLINT_MAX + 1;
    if (random_chance(random, 0.05)) row.code = (int64_t)random_below(random, REBUILD_IDS);
    return row;
}

static bool write_row(struct sql_client_answer *answer, uint32_t id, const struct rebuild_row *old,
                      const struct rebuild_row *row) {
    if (row->state == REBUILD_ROW_ABSENT)
        return sql_run(answer, "DELETE FROM items WHERE id = %u", id);
    if (old->state == REBUILD_ROW_ABSENT)
        return sql_run(answer, "INSERT INTO items (id, code, n) VALUES (%u, %ld, %ld)", id,
                       (long)row->code, (long)row->n);
    if (row->code == old->code)
        return sql_run(answer, "UPDATE items SET n = %ld WHERE id = %u", (long)row->n, id);
    return sql_run(answer, "UPDATE items SET code = %ld, n = %ld WHERE id = %u", (long)row->code,
                   (long)row->n, id);
}

static void check_row(struct rebuild_client *client, uint32_t id, const struct rebuild_row *known,
                      const struct rebuild_row *read) {
    bool is_same = known->state == read->state && known->code == read->code && known->n == read->n;
    client->sql_client.options.common.history->reads++;
    if (known->state == REBUILD_ROW_IN_DOUBT || is_same) return;
    history_violation(client->sql_client.options.common.history, FOUND_LOST,
                      "rebuild: item %u is %s (%ld, %ld), but was left %s (%ld, %ld)", id,
                      read->state == REBUILD_ROW_ABSENT ? "absent" : "present", (long)read->code,
                      (long)read->n, known->state == REBUILD_ROW_ABSENT ? "absent" : "present",
                      (long)known->code, (long)known->n);
}

/* Commits the new row. A deposed primary may have answered the locking read, and only the commit
 * detects that (T10). The row that was read is therefore checked afterwards. */
static void commit_row(struct rebuild_client *client, uint32_t id, const struct rebuild_row *read,
                       const struct rebuild_row *row) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    struct rebuild_row *known = &client->history->rows[id];
    const struct rebuild_row before = *known;
    known->state = REBUILD_ROW_IN_DOUBT; /* SQL-CLIENT-1 */
    (void)sql_run(&answer, "COMMIT");
    enum history_outcome outcome = sql_outcome_of(&answer);
    count_outcome(&client->sql_client, outcome);
    if (outcome == HISTORY_COMMITTED) check_row(client, id, &before, read);
    if (outcome != HISTORY_IN_DOUBT) *known = outcome == HISTORY_COMMITTED ? *row : before;
}

static void change_row(struct rebuild_client *client) {
    struct sql_client *sql_client = &client->sql_client;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    const uint32_t id = choose_id(client);
    const struct rebuild_row row = choose_row(&sql_client->random, id);
    struct rebuild_row read = {.state = REBUILD_ROW_ABSENT};
    bool is_whole = sql_run(&answer, "BEGIN") &&
                    sql_run(&answer, "SELECT code, n FROM items WHERE id = %u FOR UPDATE", id);
    if (answer.row_count > 0)
        read = (struct rebuild_row){REBUILD_ROW_PRESENT, answer.numbers[0], answer.numbers[1]};
    is_whole = is_whole && write_row(&answer, id, &read, &row);
    if (answer.error == ER_TABLE_DEF_CHANGED)
        history_violation(sql_client->options.common.history, FOUND_REFUSAL,
                          "rebuild: \"%.*s\" failed with 1412", (int)answer.text.size,
                          (const char *)answer.text.data);
    if (is_whole) sql_client_sleep(sql_client, random_below(&sql_client->random, HOLD_US_MAX));
    /* A transaction that has written nothing commits without asking the shards. */
    bool has_written = is_whole && answer.affected > 0;
    if (has_written && random_chance(&sql_client->random, 0.9))
        commit_row(client, id, &read, &row);
    else
        sql_roll_back(&answer);
}

/* Inserts the parent rows that are missing. */
static bool restore_codes(struct sql_client_answer *answer) {
    return sql_run(answer,
                   "INSERT IGNORE INTO codes WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT "
                   "n + 1 FROM s WHERE n < %d) SELECT n FROM s",
                   REBUILD_IDS);
}

/* Removes a parent row for a moment, which fails only while the foreign key is in force. */
static void remove_code(struct sql_client *sql_client) {
    struct sql_client_answer answer = sql_answer_new(sql_client);
    (void)sql_run(&answer, "DELETE FROM codes WHERE code = %u",
                  (unsigned)random_below(&sql_client->random, REBUILD_IDS));
    sql_client_sleep(sql_client, random_below(&sql_client->random, 5 * HOLD_US_MAX));
    (void)restore_codes(&answer);
}

/* ---- the client ---- */

static void rebuild_turn(struct sql_client *sql_client) {
    struct rebuild_client *client = CONTAINER_OF(sql_client, struct rebuild_client, sql_client);
    struct sql_client_answer answer = sql_answer_new(sql_client);
    if (*sql_client->options.common.phase == WORKLOAD_AUDIT) return;
    if (!sql_client->has_tables)
        sql_client->has_tables =
            sql_run(&answer, "CREATE DATABASE IF NOT EXISTS rebuilt") &&
            sql_run(&answer, "USE rebuilt") &&
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS items (id INT PRIMARY KEY, "
                             "code INT NOT NULL, n INT, KEY (id))") &&
            sql_run(&answer, "CREATE TABLE IF NOT EXISTS codes (code INT PRIMARY KEY)") &&
            restore_codes(&answer);
    else if (client->place == 0)
        change_table(client);
    else if (random_chance(&sql_client->random, 0.03))
        remove_code(sql_client);
    else
        change_row(client);
}

void rebuild_client_open(struct rebuild_client *client, const struct sql_client_options *options,
                         struct rebuild_history *history, uint32_t number) {
    const uint32_t daemon = number / REBUILD_CLIENT_COUNT, place = number % REBUILD_CLIENT_COUNT;
    CHECK(daemon < REBUILD_SQL_NODES);
    *client = (struct rebuild_client){.history = history, .place = place};
    if (place > 0) client->first_id = (number - daemon - 1) * REBUILD_OWNED_IDS;
    sql_client_open_turns(&client->sql_client, options, rebuild_turn,
                          place == 0 ? CHANGER_PAUSE_US_MAX : WRITER_PAUSE_US_MAX);
}
