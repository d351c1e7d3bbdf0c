/* plan/shard_advice.c: finds the change of a table that would let a statement use fewer shards, and
 * puts it into words.
 *
 * Finding looks only at the plan, so that it costs almost nothing. The dearer questions wait until
 * somebody reads the advice: whether the table's sample rows are spread evenly by the new shard
 * key, and which run length would store them with their parent rows.
 */
#include "sql/plan/shard_advice.h"

#include "cluster/dictionary.h"
#include "cluster/read.h"
#include "cluster/statistics.h"
#include "cluster/table.h"
#include "row/format/shard_key.h"
#include "sql/common/quote.h"
#include "sql/plan/plan.h"

/* A shard key is uneven if one of its values has more than one in this many sample rows. Fewer rows
 * than SAMPLE_ROWS_MIN show nothing. */
#define EVEN_VALUES_MIN 8
#define SAMPLE_ROWS_MIN 64

/* ---- finding ---- */

static struct shard_advice advice_of(const struct table_definition *table,
                                     enum shard_advice_kind kind, uint32_t place,
                                     uint32_t part_count) {
    return (struct shard_advice){table->id, table->schema_version, (uint16_t)place,
                                 (uint16_t)part_count, (uint8_t)kind};
}

/* Returns the column of the scanned table that the scan's condition number `at` compares with a
 * constant for equality, or -1. */
static int32_t compared_column(const struct plan_scan *scan, uint32_t at) {
    const struct expr *condition =
        at < scan->pushed_count ? scan->pushed[at] : scan->filter[at - scan->pushed_count];
    if (condition->kind != EXPR_COMPARE || condition->operation != PROGRAM_EQ) return -1;
    for (uint32_t side = 0; side < 2; side++) {
        const struct expr *column = condition->args[side], *value = condition->args[1 - side];
        if (column->kind == EXPR_COLUMN && column->table == scan->bound &&
            (value->flags & (EXPR_STATEMENT_CONSTANT | EXPR_WAITS)) == EXPR_STATEMENT_CONSTANT)
            return (int32_t)column->column;
    }
    return -1;
}

/* Returns whether the scan could choose its shards by the column (K1). */
static bool fixes_column(const struct plan_scan *scan, uint32_t equal_count, uint16_t column) {
    const struct table *table = scan->path->table;
    const struct index_definition *index = &table->definition->indexes[scan->path->index];
    for (uint32_t i = 0; i < MIN(equal_count, (uint32_t)index->part_count); i++)
        if (index->parts[i].column == column && index->parts[i].prefix_chars == 0) return true;
    for (uint32_t i = 0; i < scan->pushed_count + scan->filter_count; i++)
        if (table->partitions == NULL && compared_column(scan, i) == column) return true;
    return false;
}

static bool may_be_named(const struct table_definition *table, uint32_t part_count) {
    for (uint32_t i = 0; i < part_count; i++) {
        const struct index_part *part = table_shard_key_part(table, i);
        if (part->prefix_chars > 0 || !quote_fits_comment(table->columns[part->column].name))
            return false;
    }
    return true;
}

static bool is_closed_range(const struct access_path *path) {
    if (path->kind != ACCESS_RANGE || path->arm_count > 0 || path->part_count == 0) return false;
    for (uint32_t i = 0; i < path->parts[0].interval_count; i++)
        if (path->parts[0].intervals[i].low == NULL || path->parts[0].intervals[i].high == NULL)
            return false;
    return true;
}

static bool could_gain_runs(const struct table_definition *table) {
    return table->shard_run_bits == 0 && !table->names_run_length && table_may_have_runs(table);
}

/* A locking read asks all shards in spite of a GLOBAL index (K3). */
static struct shard_advice global_advice_of(const struct plan_scan *scan, uint32_t equal_count) {
    const struct access_path *path = scan->path;
    const struct table_definition *table = path->table->definition;
    if (scan->bound->lock_mode != LOCK_NONE) return (struct shard_advice){0};
    if (path->index != 0 && path->kind == ACCESS_RANGE && equal_count > 0)
        return advice_of(table, ADVICE_GLOBAL_INDEX, path->index,
                         MIN(equal_count, (uint32_t)table->indexes[path->index].part_count));
    for (uint32_t i = 0; path->kind == ACCESS_FULL && i < scan->pushed_count + scan->filter_count;
         i++)
        if (compared_column(scan, i) >= 0)
            return advice_of(table, ADVICE_GLOBAL_COLUMN, (uint32_t)compared_column(scan, i), 1);
    return (struct shard_advice){0};
}

/* The Redis port scans its keys by their database number, which nearly all of them share. */
static bool is_redis_keyspace(const struct table_definition *table) {
    return slice_equal(table->database, SLICE_LITERAL("redis")) &&
           slice_equal(table->name, SLICE_LITERAL("keyspace"));
}

struct shard_advice shard_advice_of_scan(const struct plan_scan *scan) {
    const struct access_path *path = scan->path;
    if (path->kind == ACCESS_POINT || table_is_temporary(path->table) ||
        is_redis_keyspace(path->table->definition))
        return (struct shard_advice){0};
    const struct table_definition *table = path->table->definition;
    const struct index_definition *index = &table->indexes[path->index];
    const uint32_t equal_count = access_is_inverted(path) ? 0 : access_equal_part_count(path);
    uint32_t fixed_count = 0;
    while (fixed_count < table->partition_part_count &&
           fixes_column(scan, equal_count, table_shard_key_part(table, fixed_count)->column))
        fixed_count++;
    if (fixed_count == table->partition_part_count ||
        (index_has_table(index) && equal_count >= index->part_count))
        return (struct shard_advice){0};
    if (fixed_count > 0 && may_be_named(table, fixed_count))
        return advice_of(table, ADVICE_SHARD_KEY, 0, fixed_count);
    if (path->index == 0 && equal_count == 0 && table->skipped_key_parts == 0 &&
        is_closed_range(path) && could_gain_runs(table))
        return advice_of(table, ADVICE_RUN_LENGTH, 0, 1);
    return global_advice_of(scan, equal_count);
}

/* Returns whether the first columns of the foreign key are the first parts of the shard key. */
static bool begins_shard_key(const struct table_definition *table,
                             const struct foreign_key_definition *key, uint32_t part_count) {
    if (part_count > key->part_count) return false;
    for (uint32_t i = 0; i < part_count; i++)
        if (key->columns[i] != table_shard_key_part(table, i)->column) return false;
    return true;
}

/* The rows that a transaction inserts into a child table usually have the same parent row. */
struct shard_advice shard_advice_of_insert(const struct table *table) {
    const struct table_definition *definition = table->definition;
    for (uint32_t i = 0; i < definition->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &definition->foreign_keys[i];
        if (key->part_count < definition->partition_part_count &&
            begins_shard_key(definition, key, key->part_count) &&
            may_be_named(definition, key->part_count))
            return advice_of(definition, ADVICE_SHARD_KEY, 0, key->part_count);
    }
    return (struct shard_advice){0};
}

/* ---- lists ---- */

static bool advice_equal(const struct shard_advice *a, const struct shard_advice *b) {
    return a->table_id == b->table_id && a->schema_version == b->schema_version &&
           a->kind == b->kind && a->place == b->place && a->part_count == b->part_count;
}

void shard_advice_add(struct shard_advice_list *list, const struct shard_advice *advice) {
    if (advice->kind == ADVICE_NONE) return;
    uint32_t at = 0;
    while (at < list->count && !advice_equal(&list->items[at], advice)) at++;
    at = MIN(at, SHARD_ADVICE_COUNT_MAX - 1u);
    list->count = MAX(list->count, at + 1);
    memmove(list->items + 1, list->items, at * sizeof *list->items);
    list->items[0] = *advice;
}

/* The advice may come from another daemon, so none of its numbers is trusted. */
static bool advice_fits(const struct shard_advice *advice, const struct table_definition *table) {
    if (advice->schema_version != table->schema_version || advice->part_count == 0) return false;
    switch (advice->kind) {
    case ADVICE_SHARD_KEY: return advice->part_count < table->partition_part_count;
    case ADVICE_RUN_LENGTH: return could_gain_runs(table);
    case ADVICE_GLOBAL_INDEX:
        return advice->place < table->index_count &&
               advice->part_count <= table->indexes[advice->place].part_count;
    case ADVICE_GLOBAL_COLUMN: return advice->place < table->column_count;
    }
    return false;
}

const struct table *shard_advice_table(const struct shard_advice *advice,
                                       const struct schema *schema) {
    const struct table *table = schema_table_by_id(schema, advice->table_id);
    const bool fits = table != NULL && (table->definition->options & TABLE_HIDDEN) == 0 &&
                      advice_fits(advice, table->definition);
    return fits ? table : NULL;
}

/* ---- words ---- */

/* Returns whether the table's sample rows are spread over many buckets by this shard key. */
static bool is_even(const struct shard_advice_reader *reader, const struct table *table,
                    uint32_t part_count, uint8_t run_bits) {
    const struct table_statistics *statistics =
        reader->waiter == NULL ? cluster_statistics(reader->cluster, table)
                               : cluster_statistics_first(reader->cluster, reader->waiter, table);
    struct slice rows[SAMPLE_ROWS_ALL];
    /* The sample of a small table repeats its rows. */
    if (statistics == NULL || statistics->rows < SAMPLE_ROWS_MIN) return true;
    const uint32_t count = statistics_rows(statistics, table, rows);
    if (count < SAMPLE_ROWS_MIN) return true;
    struct key_layout *layout =
        key_layout_of_parts(table->layout, table->partition_key->parts, part_count, reader->arena);
    layout->run_bits = run_bits;
    struct buffer key = buffer_of(reader->arena);
    uint32_t buckets[SAMPLE_ROWS_ALL];
    for (uint32_t i = 0; i < count; i++) {
        key.size = 0;
        key_of_row(layout, rows[i], &key);
        buckets[i] = shard_key_bucket(layout, buffer_slice(&key));
        uint32_t same_count = 0;
        for (uint32_t k = 0; k <= i; k++) same_count += buckets[k] == buckets[i];
        if (same_count * EVEN_VALUES_MIN > count) return false;
    }
    return true;
}

/* Returns the run bits of a parent whose shard key the first part of the table's references, or 0.
 */
static uint8_t parent_run_bits(const struct schema *schema, const struct table_definition *table) {
    for (uint32_t i = 0; i < table->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &table->foreign_keys[i];
        const struct table *found = schema_table(schema, key->database, key->table);
        if (found == NULL || !begins_shard_key(table, key, 1)) continue;
        const struct table_definition *parent = found->definition;
        if (parent->shard_run_bits > 0 &&
            column_kind_is_integer(table->columns[key->columns[0]].type.kind) &&
            table_find_column(parent, key->parent_columns[0]) ==
                table_shard_key_part(parent, 0)->column)
            return parent->shard_run_bits;
    }
    return 0;
}

static struct slice alter_of(const struct table_definition *table, struct slice options,
                             struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_append_text(&text, "ALTER TABLE ");
    quote_name(&text, table->database);
    buffer_append_byte(&text, '.');
    quote_name(&text, table->name);
    buffer_append_byte(&text, ' ');
    buffer_append(&text, options);
    return buffer_slice(&text);
}

static struct slice sentence_of(struct slice subject, const char *rest, struct arena *arena) {
    return slice_of_text(arena_printf(arena, "%s %s", arena_text(arena, subject), rest));
}

static struct shard_advice_text describe_shard_key(const struct shard_advice_reader *reader,
                                                   const struct table *table, uint32_t part_count) {
    const struct table_definition *definition = table->definition;
    const bool has_clause = definition->shard_clause != NULL;
    struct arena *arena = reader->arena;
    struct buffer options = buffer_of(arena);
    buffer_append_text(&options, has_clause ? "PARTITION BY KEY (" : "SHARD_KEY = (");
    for (uint32_t i = 0; i < part_count; i++) {
        quote_name(&options, definition->columns[table_shard_key_part(definition, i)->column].name);
        buffer_append_text(&options, i + 1 < part_count ? ", " : ")");
    }
    if (!is_even(reader, table, part_count, 0))
        return (struct shard_advice_text){
            .sentence =
                sentence_of(buffer_slice(&options),
                            "would help, but one of its values has too many of the rows.", arena)};
    const uint8_t run_bits =
        part_count == 1 && !has_clause ? parent_run_bits(reader->schema, definition) : 0;
    const bool follows_parent = run_bits > 0 && is_even(reader, table, 1, run_bits);
    if (follows_parent) buffer_printf(&options, " SHARD_RUN_LENGTH = %u", 1u << run_bits);
    const char *rest = follows_parent
                           ? "would keep the rows of each such key in the shard of their parent."
                           : "would keep the rows of each such key in one shard.";
    return (struct shard_advice_text){sentence_of(buffer_slice(&options), rest, arena),
                                      alter_of(definition, buffer_slice(&options), arena)};
}

static struct shard_advice_text describe_run_length(const struct shard_advice_reader *reader,
                                                    const struct table *table) {
    struct arena *arena = reader->arena;
    const struct slice option =
        slice_of_text(arena_printf(arena, "SHARD_RUN_LENGTH = %u", 1u << TABLE_RUN_BITS_DEFAULT));
    struct shard_advice_text text = {
        .sentence = sentence_of(option, "would keep a short range in one or two shards.", arena)};
    if (is_even(reader, table, 1, TABLE_RUN_BITS_DEFAULT))
        text.statement = alter_of(table->definition, option, arena);
    return text;
}

/* Every write pays for a GLOBAL index, so no statement is offered. */
static struct shard_advice_text describe_global(const struct table_definition *table,
                                                const struct shard_advice *advice,
                                                struct arena *arena) {
    const uint32_t count = advice->kind == ADVICE_GLOBAL_INDEX ? advice->part_count : 1;
    struct buffer text = buffer_of(arena);
    for (uint32_t i = 0; i < count; i++) {
        const struct column_definition *column =
            &table->columns[advice->kind == ADVICE_GLOBAL_INDEX
                                ? table->indexes[advice->place].parts[i].column
                                : advice->place];
        const bool is_expression = column->options & COLUMN_HIDDEN && column->default_text.size > 0;
        buffer_append_text(&text, i == 0 ? "A GLOBAL index on (" : ", ");
        buffer_append(&text, is_expression ? column->default_text : column->name);
    }
    buffer_append_text(&text, ") would ask only the shards that have the rows.");
    return (struct shard_advice_text){.sentence = buffer_slice(&text)};
}

struct shard_advice_text shard_advice_describe(const struct shard_advice_reader *reader,
                                               const struct table *table,
                                               const struct shard_advice *advice) {
    const uint32_t shard_count = cluster_shard_count(reader->cluster, table);
    if (shard_count <= 1) return (struct shard_advice_text){0};
    switch ((enum shard_advice_kind)advice->kind) {
    case ADVICE_NONE: break;
    case ADVICE_SHARD_KEY: return describe_shard_key(reader, table, advice->part_count);
    case ADVICE_RUN_LENGTH: return describe_run_length(reader, table);
    case ADVICE_GLOBAL_INDEX:
    case ADVICE_GLOBAL_COLUMN:
        if (shard_count < SHARD_ADVICE_MANY_SHARDS) break;
        return describe_global(table->definition, advice, reader->arena);
    }
    return (struct shard_advice_text){0};
}
