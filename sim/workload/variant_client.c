/* variant_client.c: applies the table variants that a seed has drawn. */
#include "sim/workload/variant_client.h"

#include "sim/core/feature.h"

#define PAUSE_US_MAX   20000
#define VARIANT_CHANCE 0.15

enum variant_effect { NEUTRAL, ALLOWS_DUPLICATES };

static const struct variant {
    const char *name;
    enum variant_effect effect;
    const char *changes;
} variants[] = {
#define TABLE_VARIANT(name, effect, changes) {#name, effect, changes},
#include "sim/workload/table_variants.def"
#undef TABLE_VARIANT
};

/* The primary key of each table is `id`. */
static const struct varied_table {
    enum feature workload;
    const char *name, *column;
    /* The workload relies on these parts of the definition, so variants must not name them. */
    const char *kept[2];
} tables[] = {
    {FEATURE_OLTP, "market.bank", "money", {NULL}},
    {FEATURE_DDL, "locks.tally", "n", {NULL}},
    {FEATURE_XA, "xa.purse", "money", {NULL}},
    {FEATURE_NAMED_LOCKS, "locks.guarded", "value", {NULL}},
    {FEATURE_COLUMNS, "instant.shapes", "twin", {NULL}},
    {FEATURE_REBUILD, "rebuilt.items", "n", {"PRIMARY KEY"}},
    {FEATURE_LOOKUPS, "lookups.badges", "n", {NULL}},
    {FEATURE_JOINS, "joins.carts", "total", {"PRIMARY KEY"}},
    /* As in InnoDB, a snapshot shows a row twice if its owner has replaced it under a new key. */
    {FEATURE_CACHED, "cached.accounts", "n", {"PRIMARY KEY"}},
    {FEATURE_REPLICATED, "replicated.rates", "n", {"PRIMARY KEY", "COMMENT"}},
    {FEATURE_EXPIRY, "expiry.leases", "code", {"COMMENT"}},
    {FEATURE_KEYS, "batches.evens", "version", {"PRIMARY KEY"}},
    {FEATURE_VALUES, "wiki.pages", "views", {NULL}},
    {FEATURE_BACKUPS, "kept.accounts", "balance", {NULL}},
    {FEATURE_HISTORY, "past.cells", "n", {"PRIMARY KEY"}},
    {FEATURE_BUCKET_CLIENTS, "moves.strip", "amount", {"PRIMARY KEY"}},
};
static_assert(ARRAY_COUNT(tables) <= VARIANT_TABLES_MAX, "each table has its progress");

bool variant_column_is_virtual(struct slice name) {
    if (name.size < 2 || memcmp(name.data, "v_", 2) != 0) return false;
    for (uint32_t i = 0; i < ARRAY_COUNT(variants); i++) {
        const char *changes = variants[i].changes;
        if (memmem(changes, strlen(changes), name.data, name.size) != NULL)
            return strstr(changes, " AS (") != NULL && strstr(changes, "STORED") == NULL;
    }
    return false;
}

static bool is_drawn(struct variant_client *client, const struct varied_table *table,
                     const struct variant *variant) {
    if (variant->effect != NEUTRAL) return false;
    for (uint32_t i = 0; i < ARRAY_COUNT(table->kept); i++)
        if (table->kept[i] != NULL && strstr(variant->changes, table->kept[i]) != NULL)
            return false;
    const char *choice =
        arena_printf(&client->sql_client.arena, "%s %s", table->name, variant->name);
    return seed_chance(client->seed, choice, VARIANT_CHANCE);
}

/* Returns the statement for the clauses up to the next semicolon. */
static struct slice statement_of(const struct varied_table *table, const char *clauses,
                                 struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_printf(&text, "ALTER TABLE %s ", table->name);
    for (;;) {
        const size_t size = strcspn(clauses, "{;");
        buffer_append(&text, slice_of(clauses, size));
        clauses += size;
        if (*clauses != '{') return buffer_slice(&text);
        const bool is_key = strncmp(clauses, "{key}", strlen("{key}")) == 0;
        buffer_printf(&text, "%s", is_key ? "id" : table->column);
        clauses += strcspn(clauses, "}") + 1;
    }
}

static bool is_temporary(const struct sql_client_answer *answer) {
    return sql_outcome_of(answer) == HISTORY_ABSENT || answer->error == ER_UNKNOWN_ERROR ||
           session_must_close(answer->sql_client->session);
}

/* Runs the table's next statement. A variant that the server refuses is left out. */
static void vary_table(struct variant_client *client, const struct varied_table *table,
                       struct variant_progress *progress) {
    while (progress->variant < ARRAY_COUNT(variants) &&
           !is_drawn(client, table, &variants[progress->variant]))
        progress->variant++;
    if (progress->variant == ARRAY_COUNT(variants)) return;
    const char *clauses = variants[progress->variant].changes + progress->offset;
    struct sql_client_answer answer = sql_answer_new(&client->sql_client);
    answer.judged_error = ER_NOT_SUPPORTED_YET;
    const bool is_done =
        sql_run_text(&answer, statement_of(table, clauses, &client->sql_client.arena));
    if (!is_done && is_temporary(&answer)) return;
    if (is_done && strchr(clauses, ';') != NULL) {
        progress->offset += strcspn(clauses, ";") + 1;
        return;
    }
    client->history->applied_count += is_done;
    *progress = (struct variant_progress){.variant = progress->variant + 1};
}

static void variant_turn(struct sql_client *sql_client) {
    struct variant_client *client = CONTAINER_OF(sql_client, struct variant_client, sql_client);
    struct sql_client_answer answer = sql_answer_new(sql_client);
    if (!sql_client->has_tables)
        sql_client->has_tables =
            sql_run(&answer, "SET innodb_lock_wait_timeout = 1, lock_wait_timeout = 1");
    for (uint32_t i = 0; i < ARRAY_COUNT(tables) && sql_client->has_tables; i++)
        if (client->has[tables[i].workload] && *sql_client->options.common.phase == WORKLOAD_BUSY)
            vary_table(client, &tables[i], &client->history->tables[i]);
}

void variant_client_open(struct variant_client *client, const struct sql_client_options *options) {
    sql_client_open_turns(&client->sql_client, options, variant_turn, PAUSE_US_MAX);
}
