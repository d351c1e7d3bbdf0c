/* migration_checker.c: compares a table of the migration workload with the history.
 *
 * The check reads everything under one table lock. Its findings count only if UNLOCK TABLES
 * succeeds, because a SQL daemon that was declared dead has lost the lock without knowing it (V5).
 */
#include <stdarg.h>
#include <stdio.h>

#include "sim/workload/migration_client.h"

struct check {
    struct migration_client *client;
    struct sql_client_answer answer;
    uint32_t table;
    const char *name;
    uint32_t features; /* The features that the table has. */
    enum found found;
    char finding[200];
    /* What each open change of the table has done, or HISTORY_NONE if that cannot be seen. */
    enum history_outcome outcomes[MIGRATION_SQL_NODES * MIGRATION_CHANGERS];
};

static PRINTF_LIKE(3, 4) void find(struct check *check, enum found found, const char *format, ...) {
    if (check->found != FOUND_NOTHING) return;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(check->finding, sizeof check->finding, format, arguments);
    va_end(arguments);
    check->found = found;
}

static bool has(const struct check *check, enum migration_feature feature) {
    return (check->features & BIT(feature)) != 0;
}

/* ---- Features (MIGRATION-CLIENT-1) ---- */

/* Each query returns a set of features. The foreign key counts only together with its index, which
 * has the bit after the last feature. */
static bool read_features(struct check *check) {
    static const char *const queries[][2] = {
        {"statistics", "(index_name = 'by_value') + (index_name = 'once') * 2 + "
                       "(index_name = 'by_kind') * 256"},
        {"table_constraints", "(constraint_type = 'CHECK') * 4 + "
                              "(constraint_type = 'FOREIGN KEY') * 8"},
        {"columns", "(column_name = 'seven') * 16 + (column_name = 'eight') * 32 + "
                    "(data_type = 'bigint') * 64"}};
    static_assert(MIGRATION_FEATURE_WIDE_TYPE == 6 && MIGRATION_FEATURE_COUNT == 8,
                  "the queries have these bits");
    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        if (!sql_run(&check->answer,
                     "SELECT BIT_OR(%s) FROM information_schema.%s "
                     "WHERE table_schema = 'migrations' AND table_name = '%s'",
                     queries[i][1], queries[i][0], check->name))
            return false;
        check->features |= (uint32_t)check->answer.numbers[0];
    }
    if (has(check, MIGRATION_FEATURE_FOREIGN_KEY) != has(check, MIGRATION_FEATURE_COUNT))
        find(check, FOUND_ATOMICITY, "has only one of the foreign key and its index");
    check->features &= (uint32_t)BIT(MIGRATION_FEATURE_COUNT) - 1;
    return true;
}

static void compare_features(struct check *check) {
    const struct migration_history *history = check->client->history;
    uint32_t known = history->tables[check->table].features;
    uint32_t changed = check->features ^ known;
    for (size_t i = 0; i < ARRAY_COUNT(history->changes); i++) {
        const struct migration_change *change = &history->changes[i];
        if (change->table != check->table || change->features == 0 ||
            change->features == BIT(MIGRATION_FEATURE_TRUNCATE))
            continue;
        uint32_t done = changed & change->features;
        if (done != 0 && done != change->features)
            find(check, FOUND_ATOMICITY, "has the changes %#x of a statement with %#x", done,
                 change->features);
        check->outcomes[i] = done != 0 ? HISTORY_COMMITTED : HISTORY_ABSENT;
        changed &= ~change->features;
    }
    if (changed != 0)
        find(check, FOUND_ATOMICITY, "has the features %#x, but the replies imply %#x",
             check->features, known);
}

/* ---- Rows (MIGRATION-CLIENT-2) ---- */

static void see_row(struct sql_client *sql_client, const int64_t *numbers) {
    struct migration_client *client = CONTAINER_OF(sql_client, struct migration_client, sql_client);
    CHECK(numbers[0] >= 0 && numbers[0] < MIGRATION_ROWS_MAX);
    bool is_whole = numbers[2] != 0 && client->seen[numbers[0]] == 0;
    client->seen[numbers[0]] = is_whole ? (int32_t)numbers[1] : -1;
}

static bool read_rows(struct check *check) {
    memset(check->client->seen, 0, sizeof check->client->seen);
    check->answer.visit = see_row;
    bool is_read =
        sql_run(&check->answer,
                "SELECT id, value, serial = value AND twin = value AND kind = 1 %s %s "
                "FROM %s WHERE id >= 0",
                has(check, MIGRATION_FEATURE_LAST_COLUMN) ? "AND seven = 7" : "",
                has(check, MIGRATION_FEATURE_INNER_COLUMN) ? "AND eight = 8" : "", check->name);
    check->answer.visit = NULL;
    return is_read;
}

static void compare_rows(struct check *check) {
    const struct migration_history *history = check->client->history;
    const struct migration_table *table = &history->tables[check->table];
    uint32_t kept_count = 0, removed_count = 0;
    for (uint32_t id = 0; id < MIGRATION_ROWS_MAX; id++) {
        const struct migration_row *row = &table->rows[id];
        int32_t seen = check->client->seen[id];
        if (row->fate == ROW_DOOMED && row->value != 0)
            ++*(seen != 0 ? &kept_count : &removed_count);
        if (seen == row->value || seen == row->next_value) continue;
        if (seen == 0 && row->fate != ROW_KEPT) continue;
        find(check, row->value == 0 ? FOUND_GHOST : FOUND_LOST,
             "has %d in row %u, but the ledger has %d or %d", seen, id, row->value,
             row->next_value);
    }
    if (kept_count > 0 && removed_count > 0)
        find(check, FOUND_ATOMICITY, "has %u rows after TRUNCATE removed %u", kept_count,
             removed_count);
    for (size_t i = 0; i < ARRAY_COUNT(history->changes); i++)
        if (history->changes[i].table == check->table &&
            history->changes[i].features == BIT(MIGRATION_FEATURE_TRUNCATE))
            check->outcomes[i] = removed_count > 0 ? HISTORY_COMMITTED : HISTORY_ABSENT;
}

/* ---- Constraints and indexes (MIGRATION-CLIENT-3, MIGRATION-CLIENT-4) ---- */

static bool check_constraints(struct check *check) {
    const int64_t *numbers = check->answer.numbers;
    if (!sql_run(&check->answer,
                 "SELECT COUNT(*) - COUNT(DISTINCT serial + 0), SUM(value + 0 <= 0), "
                 "SUM(kind + 0 NOT IN (SELECT number FROM kinds)) FROM %s",
                 check->name))
        return false;
    for (uint32_t i = 0; i < 3; i++)
        if (has(check, MIGRATION_FEATURE_UNIQUE + i) && numbers[i] > 0)
            find(check, FOUND_CONSTRAINT, "has %ld rows that violate its %s", (long)numbers[i],
                 (const char *[]){"unique index", "CHECK constraint", "foreign key"}[i]);
    if (!has(check, MIGRATION_FEATURE_FOREIGN_KEY)) return true;
    if (!sql_run(&check->answer,
                 "SELECT COUNT(*) FROM information_schema.key_column_usage "
                 "WHERE table_schema = 'migrations' AND table_name = '%s' AND "
                 "referenced_column_name IN (SELECT column_name FROM information_schema.columns "
                 "WHERE table_schema = 'migrations' AND table_name = 'kinds')",
                 check->name))
        return false;
    if (numbers[0] != 1) find(check, FOUND_CONSTRAINT, "refers to a column that its parent lacks");
    return true;
}

/* Compares the index with the table in one statement, and thus at one snapshot. */
static bool check_index(struct check *check, const char *index, const char *column) {
    if (!sql_run(&check->answer,
                 "SELECT (SELECT SUM(CRC32(CONCAT(id, ' ', %s))) FROM %s FORCE INDEX (%s) "
                 "WHERE %s > -1000000), (SELECT SUM(CRC32(CONCAT(id, ' ', %s))) FROM %s AS whole "
                 "IGNORE INDEX (%s))",
                 column, check->name, index, column, column, check->name, index))
        return false;
    check->client->sql_client.options.common.history->comparisons++;
    if (check->answer.numbers[0] != check->answer.numbers[1])
        find(check, FOUND_INDEX, "differs from its index %s", index);
    return true;
}

/* Takes the row of CHECK TABLE. The first number says whether its message is "OK", and the second
 * whether it reports an unreadable file, at which every other statement of the check fails. */
static enum status take_verdict(struct result_sink *sink, const struct value *values,
                                uint32_t count) {
    struct sql_client_answer *answer = CONTAINER_OF(sink, struct sql_client_answer, sink);
    const struct slice message = value_slice(&values[count - 1]);
    answer->numbers[0] = slice_equal(message, SLICE_LITERAL("OK"));
    answer->numbers[1] = slice_has_prefix(message, SLICE_LITERAL("Cannot read table"));
    return STATUS_OK;
}

/* No query shows an entry of the index table that has no row. */
static bool check_index_table(struct check *check) {
    struct sql_client_answer answer = sql_answer_new(&check->client->sql_client);
    answer.sink.row = take_verdict;
    if (!sql_run(&answer, "CHECK TABLE %s", check->name) || answer.numbers[1] != 0) return false;
    if (answer.numbers[0] == 0) find(check, FOUND_INDEX, "differs from its index table");
    return true;
}

/* ---- The whole check ---- */

/* Locks the table under whichever of its two names it has. */
static bool lock(struct check *check) {
    uint32_t features = check->client->history->tables[check->table].features;
    for (uint32_t i = 0; i < 2; i++, features ^= (uint32_t)BIT(MIGRATION_FEATURE_RENAMED)) {
        check->name = migration_table_name(check->client, check->table, features);
        check->features = features & (uint32_t)BIT(MIGRATION_FEATURE_RENAMED);
        if (sql_run(&check->answer, "LOCK TABLES %s READ, %s AS whole READ, kinds READ",
                    check->name, check->name))
            return true;
    }
    return false;
}

static bool check_locked(struct check *check) {
    bool is_read =
        read_features(check) && check_constraints(check) &&
        (!has(check, MIGRATION_FEATURE_INDEX) || check_index(check, "by_value", "value")) &&
        (!has(check, MIGRATION_FEATURE_UNIQUE) ||
         (check_index(check, "once", "serial") && check_index_table(check))) &&
        (!has(check, MIGRATION_FEATURE_FOREIGN_KEY) || check_index(check, "by_kind", "kind")) &&
        read_rows(check);
    if (!is_read) return false;
    compare_features(check);
    compare_rows(check);
    return true;
}

bool migration_check(struct migration_client *client, uint32_t table) {
    struct migration_history *history = client->history;
    struct check check = {
        .client = client, .answer = sql_answer_new(&client->sql_client), .table = table};
    /* Only a statement that had ended before the lock was requested cannot take effect later. */
    uint64_t doubt_count = history->doubt_count;
    if (!lock(&check)) return false;
    bool is_checked = check_locked(&check);
    if (!sql_run(&check.answer, "UNLOCK TABLES") || !is_checked) return false;
    history->check_count++;
    if (check.found != FOUND_NOTHING)
        history_violation(client->sql_client.options.common.history, check.found,
                          "migration: %s %s", check.name, check.finding);
    for (size_t i = 0; i < ARRAY_COUNT(history->changes); i++) {
        struct migration_change *change = &history->changes[i];
        bool has_ended = change->doubt_number != 0 && change->doubt_number <= doubt_count;
        if (!has_ended || check.outcomes[i] == HISTORY_NONE) continue;
        migration_change_end(history, change, check.outcomes[i]);
        history->resolved_count++;
    }
    return true;
}
