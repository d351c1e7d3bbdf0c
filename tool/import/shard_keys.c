/* shard_keys.c: gives each imported child table the shard key of its parent.
 *
 * A table qualifies if its primary key begins with a foreign key to the primary key of its parent,
 * as (order_id, number) does. The rows of one parent row then share a shard. That is harmful if a
 * few parents have most of the rows, so a random sample of the source's rows decides.
 *
 * The option is set by an ALTER TABLE on the empty table. The import goes on if that fails, because
 * no result depends on a shard key.
 */
#include <stdlib.h>

#include "tool/import/import.h"

enum { SAMPLE_ROWS = 100000 };
/* A shard key is even if no value has more than one in this many rows. That is half of one shard's
 * share in a cluster of 64 shards. */
#define EVEN_VALUES_MIN 128

/* The shard key that a table has on the target, as the first parts of its primary key. */
struct sharding {
    uint32_t part_count;
    uint64_t run_length;
};

/* The sampled rows: all, those of the most frequent value, and those of the most frequent run. */
struct spread {
    uint64_t rows, value_rows_max, run_rows_max;
};

static uint32_t key_part_count(const struct server_table *table) {
    const struct table_definition *definition = &table->definition;
    return table_row_id_column(definition) >= 0 ? 0 : table_primary(definition)->part_count;
}

static const struct column_definition *key_column(const struct server_table *table, uint32_t part) {
    return &table->definition.columns[table_primary(&table->definition)->parts[part].column];
}

static const char *key_text(struct arena *arena, const struct server_table *table, uint32_t count,
                            const char *qualifier) {
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < count; i++)
        buffer_printf(&text, "%s%s%s", i == 0 ? "" : ", ", qualifier,
                      query_name(arena, arena_text(arena, key_column(table, i)->name)));
    return arena_text(arena, buffer_slice(&text));
}

/* ---- the parent ---- */

enum { AT_POSITION, AT_COLUMN, AT_PARENT_DATABASE, AT_PARENT, AT_PARENT_COLUMN, AT_END };

/* Returns whether the foreign key whose columns begin at row `first` leads from the first parts of
 * the child's primary key to the whole primary key of the parent. */
static bool extends_key(const struct server_table *child, const struct server_table *parent,
                        const struct query_result *rows, uint32_t first) {
    const uint32_t count = key_part_count(parent);
    if (count == 0 || count >= key_part_count(child) || first + count > rows->count) return false;
    for (uint32_t i = 0; i < count; i++)
        if (strtoul(query_cell(rows, first + i, AT_POSITION), NULL, 10) != i + 1 ||
            !slice_equal_nocase(key_column(child, i)->name,
                                slice_of_text(query_cell(rows, first + i, AT_COLUMN))) ||
            !slice_equal_nocase(key_column(parent, i)->name,
                                slice_of_text(query_cell(rows, first + i, AT_PARENT_COLUMN))))
            return false;
    return true;
}

/* Finds a parent whose primary key the table's extends. The result is NULL if there is none. */
static bool parent_find(struct importer *import, const struct server_table *table,
                        const struct server_table **parent_out) {
    struct query_result rows = {.column_count = AT_END};
    *parent_out = NULL;
    if (!query_fetch(&import->source, &rows,
                     "SELECT ordinal_position, column_name, referenced_table_schema, "
                     "referenced_table_name, referenced_column_name FROM "
                     "information_schema.key_column_usage WHERE table_schema = %s AND table_name = "
                     "%s AND referenced_table_name IS NOT NULL ORDER BY constraint_name, 1",
                     query_string(import->arena, table->database),
                     query_string(import->arena, table->name)))
        return false;
    for (uint32_t i = 0; i < rows.count && *parent_out == NULL; i++) {
        const struct server_table *parent =
            listing_find(&import->catalog.listing, query_cell(&rows, i, AT_PARENT_DATABASE),
                         query_cell(&rows, i, AT_PARENT));
        if (parent != NULL && extends_key(table, parent, &rows, i)) *parent_out = parent;
    }
    return true;
}

/* ---- the sample ---- */

/* Takes a Bernoulli sample from one scan of the table. Its first rows would not do, because they
 * are in the order of the very columns whose frequencies are wanted. */
static bool spread_read(struct importer *import, const struct server_table *table,
                        struct sharding sharding, struct spread *spread_out) {
    struct arena *arena = import->arena;
    const char *key = key_text(arena, table, sharding.part_count, "t.");
    const char *run = sharding.run_length > 1
                          ? arena_printf(arena, "FLOOR(MIN(%s) / %llu)", key,
                                         (unsigned long long)sharding.run_length)
                          : "ROW_NUMBER() OVER ()";
    const double chance = SAMPLE_ROWS / (double)MAX(table->estimated_rows, (uint64_t)SAMPLE_ROWS);
    struct query_result rows = {.column_count = 3};
    if (!query_fetch(
            &import->source, &rows,
            "SELECT SUM(n), MAX(most), MAX(n) FROM (SELECT SUM(n) AS n, MAX(n) AS most "
            "FROM (SELECT COUNT(*) AS n, %s AS run FROM %s AS t WHERE RAND(1) < %.9g GROUP "
            "BY %s) AS by_value GROUP BY run) AS by_run",
            run, table->title, chance, key) ||
        rows.count == 0)
        return false;
    *spread_out =
        (struct spread){strtoull(rows.cells[0], NULL, 10), strtoull(rows.cells[1], NULL, 10),
                        strtoull(rows.cells[2], NULL, 10)};
    return true;
}

/* ---- the choice ---- */

static void note(struct importer *import, const struct server_table *table, const char *text) {
    report_line(arena_printf(import->arena, "  note: %s %s", table->title, text));
}

/* Gives the table the sharding of its parent, as far as its rows are spread evenly by that. */
static void table_shard(struct importer *import, const struct server_table *table,
                        const struct server_table *parent, struct sharding *shardings) {
    struct arena *arena = import->arena;
    const struct server_table *tables = import->catalog.listing.tables;
    struct sharding wanted = shardings[parent - tables];
    const char *key = key_text(arena, table, wanted.part_count, "");
    struct spread spread;
    if (!spread_read(import, table, wanted, &spread)) {
        note(import, table, "gets no SHARD_KEY, because its rows cannot be sampled");
        return;
    }
    if (spread.rows < EVEN_VALUES_MIN) return;
    if (spread.value_rows_max * EVEN_VALUES_MIN > spread.rows) {
        note(import, table,
             arena_printf(arena,
                          "gets no SHARD_KEY, because one value of (%s) has %.1f%% of its rows",
                          key, 100.0 * (double)spread.value_rows_max / (double)spread.rows));
        return;
    }
    const bool follows_parent = spread.run_rows_max * EVEN_VALUES_MIN <= spread.rows;
    if (!follows_parent) wanted.run_length = 1;
    const char *options = arena_printf(arena, "SHARD_KEY = (%s)", key);
    if (wanted.run_length > 1)
        options = arena_printf(arena, "%s SHARD_RUN_LENGTH = %llu", options,
                               (unsigned long long)wanted.run_length);
    if (!query_execute(&import->target, "ALTER TABLE %s %s", table->title, options)) return;
    shardings[table - tables] = wanted;
    note(import, table,
         arena_printf(arena,
                      follows_parent
                          ? "gets %s, which stores its rows with those of %s"
                          : "gets %s, but not the runs of %s, which are too few or uneven",
                      options, parent->title));
}

/* Returns the sharding of a table without options (sql/ddl/run_length.c). */
static struct sharding default_sharding(const struct server_table *table, uint64_t run_length) {
    const uint32_t count = key_part_count(table);
    const bool has_runs = count == 1 && column_kind_is_integer(key_column(table, 0)->type.kind) &&
                          (key_column(table, 0)->options & COLUMN_AUTO_INCREMENT) != 0;
    /* The server rounds the variable down to a power of two. */
    return (struct sharding){count,
                             has_runs ? UINT64_C(1) << (63 - __builtin_clzll(run_length | 1)) : 1};
}

bool shard_keys_choose(struct importer *import) {
    const struct listing *listing = &import->catalog.listing;
    const char *run_length;
    if (import->avoids_shard_keys || import->source.is_tessera) return true;
    if (!query_value(&import->target, &run_length, "SELECT @@tessera_shard_run_length"))
        return false;
    struct sharding *shardings = arena_array(import->arena, struct sharding, listing->table_count);
    for (uint32_t i = 0; i < listing->table_count; i++)
        shardings[i] = default_sharding(&listing->tables[i], strtoull(run_length, NULL, 10));
    /* A parent has a shorter primary key than its child, so it is decided first. */
    for (uint32_t count = 2; count <= INDEX_PART_COUNT_MAX; count++) {
        for (uint32_t i = 0; i < listing->table_count; i++) {
            const struct server_table *table = &listing->tables[i], *parent;
            if (key_part_count(table) != count || import->catalog.tables[i].parents.count == 0 ||
                progress_omits(import, OBJECT_TABLE, table->title))
                continue;
            if (!parent_find(import, table, &parent)) return false;
            if (parent != NULL) table_shard(import, table, parent, shardings);
        }
    }
    return true;
}
