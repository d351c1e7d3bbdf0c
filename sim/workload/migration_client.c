/* migration_client.c: the statements of the migration workload (migration_client.h). */
#include "sim/workload/migration_client.h"

#define PAUSE_US_MAX 12000
#define HOLD_US_MAX  10000

static bool chance(struct migration_client *client, double probability) {
    return random_chance(&client->sql_client.random, probability);
}

static uint32_t below(struct migration_client *client, uint32_t end) {
    return (uint32_t)random_below(&client->sql_client.random, end);
}

const char *migration_table_name(struct migration_client *client, uint32_t table,
                                 uint32_t features) {
    bool is_renamed = (features & BIT(MIGRATION_FEATURE_RENAMED)) != 0;
    return arena_printf(&client->sql_client.arena, "%s%u", is_renamed ? "moved" : "items", table);
}

static const char *name_of(struct migration_client *client, uint32_t table) {
    return migration_table_name(client, table, client->history->tables[table].features);
}

/* Any error that leaves the connection open means that the statement had no effect (X7). */
static enum history_outcome outcome_of(const struct sql_client_answer *answer) {
    if (answer->error == 0) return HISTORY_COMMITTED;
    return session_must_close(answer->sql_client->session) ? HISTORY_IN_DOUBT : HISTORY_ABSENT;
}

/* Returns the features of a table that open changes add or remove. */
static uint32_t open_features(const struct migration_history *history, uint32_t table) {
    uint32_t features = 0;
    for (size_t i = 0; i < ARRAY_COUNT(history->changes); i++)
        if (history->changes[i].table == table) features |= history->changes[i].features;
    return features;
}

/* ---- Schema changes ---- */

/* The clauses that add and remove each feature. `#` stands for the number of the table, and `@` for
 * the parent's key column. */
static const char *const clauses[MIGRATION_FEATURE_COUNT][2] = {
    [MIGRATION_FEATURE_INDEX] = {"ADD INDEX by_value (value)", "DROP INDEX by_value"},
    [MIGRATION_FEATURE_UNIQUE] = {"ADD UNIQUE INDEX once (serial)", "DROP INDEX once"},
    [MIGRATION_FEATURE_CHECK] = {"ADD CONSTRAINT positive# CHECK (value > 0)",
                                 "DROP CHECK positive#"},
    [MIGRATION_FEATURE_FOREIGN_KEY] =
        {"ADD INDEX by_kind (kind), "
         "ADD CONSTRAINT known# FOREIGN KEY (kind) REFERENCES kinds (@)",
         "DROP FOREIGN KEY known#, DROP INDEX by_kind"},
    [MIGRATION_FEATURE_LAST_COLUMN] = {"ADD COLUMN seven INT NOT NULL DEFAULT 7",
                                       "DROP COLUMN seven"},
    [MIGRATION_FEATURE_INNER_COLUMN] = {"ADD COLUMN eight INT DEFAULT 8 AFTER id",
                                        "DROP COLUMN eight"},
    [MIGRATION_FEATURE_WIDE_TYPE] = {"MODIFY twin BIGINT", "MODIFY twin INT"},
    [MIGRATION_FEATURE_RENAMED] = {"RENAME TO moved#", "RENAME TO items#"},
};

static struct slice statement_of(struct migration_client *client,
                                 const struct migration_change *change) {
    uint32_t present = client->history->tables[change->table].features;
    struct buffer text = buffer_of(&client->sql_client.arena);
    const char *name = name_of(client, change->table), *separator = " ";
    bool truncates = change->features == BIT(MIGRATION_FEATURE_TRUNCATE);
    buffer_printf(&text, "%s TABLE %s", truncates ? "TRUNCATE" : "ALTER", name);
    for (uint32_t feature = 0; feature < MIGRATION_FEATURE_COUNT; feature++) {
        if ((change->features & BIT(feature)) == 0) continue;
        buffer_append_text(&text, separator);
        for (const char *at = clauses[feature][present >> feature & 1]; *at != 0; at++) {
            if (*at == '#')
                buffer_printf(&text, "%u", change->table);
            else if (*at == '@')
                buffer_append_text(&text, chance(client, 0.8) ? "id" : "code");
            else
                buffer_append_byte(&text, (uint8_t)*at);
        }
        separator = ", ";
    }
    return buffer_slice(&text);
}

static void doom_rows(struct migration_table *table) {
    for (uint32_t id = 0; id < table->row_count; id++) {
        struct migration_row *row = &table->rows[id];
        if (row->fate == ROW_KEPT)
            row->fate = row->value == row->next_value ? ROW_DOOMED : ROW_UNCERTAIN;
    }
}

void migration_change_end(struct migration_history *history, struct migration_change *change,
                          enum history_outcome outcome) {
    struct migration_table *table = &history->tables[change->table];
    bool truncates = change->features == BIT(MIGRATION_FEATURE_TRUNCATE);
    if (outcome == HISTORY_COMMITTED && !truncates) table->features ^= change->features;
    for (uint32_t id = 0; truncates && id < table->row_count; id++) {
        struct migration_row *row = &table->rows[id];
        if (row->fate != ROW_DOOMED) continue;
        if (outcome == HISTORY_COMMITTED) row->value = row->next_value = 0;
        row->fate = ROW_KEPT;
    }
    *change = (struct migration_change){0};
}

/* Draws the features for one statement. Constraints are drawn most often, because their jobs have
 * the most steps. */
static uint32_t draw_features(struct migration_client *client) {
    if (chance(client, 0.06)) return BIT(MIGRATION_FEATURE_TRUNCATE);
    if (chance(client, 0.2)) return BIT(MIGRATION_FEATURE_FOREIGN_KEY);
    uint32_t features = (uint32_t)BIT(below(client, MIGRATION_FEATURE_COUNT));
    while (chance(client, 0.3)) features |= (uint32_t)BIT(below(client, MIGRATION_FEATURE_COUNT));
    return features;
}

static void change_table(struct migration_client *client, struct migration_change *change) {
    struct migration_history *history = client->history;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint32_t table = below(client, MIGRATION_TABLES);
    /* Remove the rows that would make a new constraint fail. */
    if (chance(client, 0.9))
        (void)sql_run(&answer, "DELETE FROM %s WHERE id < 0", name_of(client, table));
    if (!sql_run(&answer, "SELECT CONNECTION_ID()")) return;
    uint32_t features = draw_features(client) & ~open_features(history, table);
    if (features == 0) return;
    *change = (struct migration_change){table, features, 0, (uint64_t)answer.numbers[0]};
    if (features == BIT(MIGRATION_FEATURE_TRUNCATE)) doom_rows(&history->tables[table]);
    client->sql_client.options.common.history->changes +=
        sql_run_text(&answer, statement_of(client, change));
    if (outcome_of(&answer) == HISTORY_IN_DOUBT)
        change->doubt_number = ++history->doubt_count;
    else
        migration_change_end(history, change, outcome_of(&answer));
    if (chance(client, 0.5)) (void)migration_check(client, table);
}

/* Renames the column to which the foreign keys refer, which rewrites the children's definitions. */
static void change_parent(struct migration_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint64_t *count = &client->sql_client.options.common.history->changes;
    *count += sql_run(&answer, "ALTER TABLE kinds RENAME COLUMN id TO code");
    sql_client_sleep(&client->sql_client, below(client, HOLD_US_MAX));
    *count += sql_run(&answer, "ALTER TABLE kinds RENAME COLUMN code TO id");
}

static void changer_turn(struct migration_client *client) {
    struct migration_change *change =
        &client->history->changes[client->sql_node * MIGRATION_CHANGERS + client->place];
    if (change->features != 0)
        (void)migration_check(client, change->table);
    else if (chance(client, 0.06))
        change_parent(client);
    else
        change_table(client, change);
}

/* ---- Writers ---- */

/* Returns a row that no other write and no TRUNCATE concerns, or a new one. Returns NULL if the
 * ledger is full. */
static struct migration_row *draw_row(struct migration_client *client, uint32_t number) {
    struct migration_table *table = &client->history->tables[number];
    struct migration_row *row =
        &table->rows[below(client, table->row_count + 1) % MIGRATION_ROWS_MAX];
    bool is_free = row < &table->rows[table->row_count] && row->fate == ROW_KEPT &&
                   row->value == row->next_value;
    bool is_truncated =
        (open_features(client->history, number) & BIT(MIGRATION_FEATURE_TRUNCATE)) != 0;
    if (is_free && !is_truncated && chance(client, 0.7)) return row;
    if (table->row_count == MIGRATION_ROWS_MAX) return NULL;
    row = &table->rows[table->row_count++];
    row->fate = is_truncated ? ROW_UNCERTAIN : ROW_KEPT;
    return row;
}

static bool send_write(struct migration_client *client, struct sql_client_answer *answer,
                       uint32_t table, const struct migration_row *row) {
    const char *name = name_of(client, table);
    int id = (int)(row - client->history->tables[table].rows), value = row->next_value;
    unsigned sleep_ms = chance(client, 0.1) ? below(client, 30) : 0;
    if (value == 0) return sql_run(answer, "DELETE FROM %s WHERE id = %d", name, id);
    if (row->value != 0)
        return sql_run(answer, "UPDATE %s SET serial = %d, value = %d, twin = %d WHERE id = %d",
                       name, value, value, value, id);
    return sql_run(answer,
                   "INSERT INTO %s (id, serial, value, twin, kind) "
                   "VALUES (%d, %d, %d, %d, 1 + SLEEP(0.%03u))",
                   name, id, value, value, value, sleep_ms);
}

static void write_row(struct migration_client *client, uint32_t table) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_explicit = chance(client, 0.3) && sql_run(&answer, "BEGIN");
    struct migration_row *row = draw_row(client, table);
    enum history_outcome outcome = HISTORY_ABSENT;
    if (row != NULL) {
        bool deletes = row->value != 0 && chance(client, 0.25);
        row->next_value = deletes ? 0 : ++client->history->last_value;
        bool is_written = send_write(client, &answer, table, row);
        if (is_written && is_explicit) {
            sql_client_sleep(&client->sql_client, below(client, HOLD_US_MAX));
            (void)sql_run(&answer, "COMMIT");
        }
        if (is_written || !is_explicit) outcome = sql_outcome_of(&answer);
        if (outcome == HISTORY_COMMITTED) row->value = row->next_value;
        if (outcome == HISTORY_ABSENT) row->next_value = row->value;
    }
    if (is_explicit && outcome != HISTORY_COMMITTED) sql_roll_back(&answer);
    count_outcome(&client->sql_client, outcome);
}

/* Inserts a row that violates one of the constraints, or whose parent is then deleted. The
 * statements sleep between planning and writing, so that a job could take several steps meanwhile.
 * These rows have negative ids and are not in the ledger. */
static void violate(struct migration_client *client, uint32_t table) {
    enum { SAME_SERIAL, NEGATIVE_VALUE, UNKNOWN_KIND, DELETED_KIND, WAYS };
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint32_t way = below(client, WAYS);
    int id = -++client->history->last_value;
    unsigned sleep_ms = 5 + below(client, 60);
    if (way == DELETED_KIND) {
        (void)sql_run(&answer, "INSERT IGNORE INTO kinds VALUES (2, 2)");
        (void)sql_run(&answer, "INSERT INTO %s (id, serial, value, kind) VALUES (%d, %d, 1, 2)",
                      name_of(client, table), id, id);
        (void)sql_run(&answer, "DELETE FROM kinds WHERE number = 2 + SLEEP(0.%03u)", sleep_ms / 2);
        return;
    }
    (void)sql_run(
        &answer, "INSERT INTO %s (id, serial, value, kind) VALUES (%d, %d, %d, %d + SLEEP(0.%03u))",
        name_of(client, table), id, way == SAME_SERIAL ? 0 : id, way == NEGATIVE_VALUE ? -1 : 1,
        way == UNKNOWN_KIND ? 3 : 1, sleep_ms);
}

/* Kills a running change of the client's own daemon. */
static void kill_change(struct migration_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    uint32_t place = client->sql_node * MIGRATION_CHANGERS + below(client, MIGRATION_CHANGERS);
    const struct migration_change *change = &client->history->changes[place];
    if (change->features != 0 && change->doubt_number == 0)
        (void)sql_run(&answer, "KILL QUERY %lu", (unsigned long)change->connection_id);
}

static void writer_turn(struct migration_client *client) {
    uint32_t table = below(client, MIGRATION_TABLES);
    if (chance(client, 0.02))
        kill_change(client);
    else if (chance(client, 0.12))
        violate(client, table);
    else
        write_row(client, table);
}

/* ---- The client ---- */

/* Creates the tables. No client changes them before all exist, and none creates them afterwards,
 * when they may have other names. */
static void make_tables(struct migration_client *client) {
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    bool is_made =
        sql_run(&answer, "CREATE DATABASE IF NOT EXISTS migrations") &&
        sql_run(&answer, "USE migrations") &&
        sql_run(&answer, "CREATE TABLE IF NOT EXISTS kinds (id INT PRIMARY KEY, number INT)") &&
        sql_run(&answer, "INSERT IGNORE INTO kinds VALUES (1, 1)");
    for (uint32_t table = 0; table < MIGRATION_TABLES && is_made; table++)
        is_made = sql_run(&answer,
                          "CREATE TABLE IF NOT EXISTS items%u "
                          "(id INT PRIMARY KEY, serial INT, value INT, twin INT, kind INT)",
                          table);
    client->history->has_tables = is_made;
}

static void audit(struct migration_client *client) {
    bool is_checked = true;
    for (uint32_t table = 0; table < MIGRATION_TABLES && is_checked; table++)
        is_checked = migration_check(client, table);
    client->history->is_audited = is_checked;
}

static void migration_turn(struct sql_client *sql_client) {
    struct migration_client *client = CONTAINER_OF(sql_client, struct migration_client, sql_client);
    const struct workload_options *options = &sql_client->options.common;
    struct sql_client_answer answer = sql_answer_new(sql_client);
    if (!client->history->has_tables) {
        if (options->makes_tables) make_tables(client);
    } else if (!sql_client->has_tables) {
        sql_client->has_tables = sql_run(&answer, "USE migrations");
    } else if (*options->phase == WORKLOAD_AUDIT) {
        if (options->audits && !client->history->is_audited) audit(client);
    } else {
        (client->place < MIGRATION_CHANGERS ? changer_turn : writer_turn)(client);
    }
}

void migration_client_open(struct migration_client *client,
                           const struct sql_client_options *options) {
    struct migration_history *history = client->history;
    if (client->place < MIGRATION_CHANGERS) {
        /* The daemon has crashed if this client's predecessor has left a running statement. */
        struct migration_change *change =
            &history->changes[client->sql_node * MIGRATION_CHANGERS + client->place];
        if (change->features != 0 && change->doubt_number == 0)
            change->doubt_number = ++history->doubt_count;
    }
    sql_client_open_turns(&client->sql_client, options, migration_turn, PAUSE_US_MAX);
}
