/* exec/broadcast.c: turns the inner rows of hash joins into tables that are sent to the shards.
 *
 * Only now is their size known. Every request carries the tables, so they are sent only if that
 * costs less than fetching the outer rows.
 */
#include "sql/exec/broadcast.h"

#include "row/program/broadcast_table.h"

/* Fetching and joining an outer row costs about as much as sending this many bytes. */
#define BYTES_PER_OUTER_ROW 64.0
/* Tables of this size add little to the cost of a request. */
#define BYTES_NEGLIGIBLE 4096.0
/* About how many rows a request examines before it replies (LONG-READ-3). */
#define ROWS_PER_REQUEST 128000.0
/* With more rows for one key, an outer row could exceed the work budget of a step. */
#define BUCKET_ROWS_MAX 256
/* The limit if the table lacks some keys of its hash join. The shards then test candidates that the
 * SQL daemon would never meet. */
#define COARSE_BUCKET_ROWS_MAX 16

/* Returns the most bytes that all tables may have together. */
static size_t bytes_affordable(const struct plan_shard_join *plan,
                               const struct execution *execution) {
    const struct plan_scan *scan = plan->outer->scan;
    const struct table *table = scan->bound->base;
    double parts = cluster_shard_count(execution->context->cluster, table);
    if (table->partitions != NULL) parts *= table->definition->partitioning->count;
    const double rows_per_request = scan->has_long_reads ? ROWS_PER_REQUEST : STEP_ROWS_MAX;
    const double requests = MAX(parts, 1.0) + scan->path->rows / rows_per_request;
    double rows = plan->outer->rows;
    /* A Bloom filter keeps most rows without a match in the shards anyway. */
    for (uint32_t i = 0; i < plan->step_count && scan->bloom_filter_count > 0; i++)
        rows = MIN(rows, plan->steps[i].node->rows);
    return (size_t)MIN(BYTES_NEGLIGIBLE + rows * BYTES_PER_OUTER_ROW / requests,
                       (double)BROADCAST_BYTES_MAX);
}

/* The state of copying the rows of one hash join. */
struct table_build {
    const struct plan_shard_step *step;
    /* For each column of the table, its position in the hash join's rows, and its type. */
    uint32_t places[PUSHED_JOIN_COLUMN_COUNT_MAX];
    const struct column_type *types[PUSHED_JOIN_COLUMN_COUNT_MAX];
    struct broadcast_builder builder;
    size_t bytes_max;
};

static void build_find_columns(struct table_build *build, const struct plan_scan *joined) {
    const struct plan_node *node = build->step->node;
    for (uint32_t i = 0; i < build->step->join.column_count; i++) {
        const struct expr *column = joined->parameters[build->step->join.columns[i].param];
        uint32_t at = 0;
        while (node->inner->slots[at] != column->slot) at++;
        CHECK(at < node->inner->slot_count);
        build->places[i] = node->join->key_count + at;
        build->types[i] = &column->type;
    }
}

/* Returns false if the row does not fit. A value of a derived table may also exceed its type, to
 * which the shards would convert it. */
static bool build_add(struct table_build *build, const struct value *row) {
    const struct pushed_join *join = &build->step->join;
    struct value keys[PUSHED_JOIN_KEY_COUNT_MAX], values[PUSHED_JOIN_COLUMN_COUNT_MAX];
    size_t bytes = build->builder.rows.size;
    for (uint32_t i = 0; i < join->key_count; i++) {
        keys[i] = row[build->step->key_places[i]];
        if (keys[i].size > build->bytes_max) return false;
    }
    for (uint32_t i = 0; i < join->column_count; i++) {
        values[i] = row[build->places[i]];
        bytes += values[i].size;
        if (bytes > build->bytes_max) return false;
        if (!value_is_null(&values[i]) && !value_fits(&values[i], build->types[i])) return false;
    }
    broadcast_add(&build->builder, broadcast_hash(keys, join->collations, join->key_count), values,
                  join->column_count);
    return build->builder.rows.size <= build->bytes_max;
}

static enum status build_table(struct table_build *build, struct execution *execution,
                               struct slice *table_out) {
    /* About the least size of a row, which saves copying a table that cannot fit. */
    const size_t row_bytes_min = 6 + 8 * (size_t)build->step->join.column_count;
    const struct value_table *rows;
    enum status status =
        exec_hash_build(execution->stages[build->step->node->number], execution, &rows);
    if (status != STATUS_OK) return status;
    *table_out = SLICE_EMPTY;
    if (rows == NULL || rows->count * row_bytes_min > build->bytes_max) return STATUS_OK;
    for (uint32_t i = 0; i < rows->count && status == STATUS_OK; i++) {
        if (!build_add(build, rows->rows[i])) return STATUS_OK;
        status = exec_yield(execution);
    }
    const bool is_coarse = build->step->join.key_count < build->step->node->join->key_count;
    if (status == STATUS_OK && broadcast_bytes(&build->builder) <= build->bytes_max)
        *table_out =
            broadcast_finish(&build->builder, is_coarse ? COARSE_BUCKET_ROWS_MAX : BUCKET_ROWS_MAX);
    return status;
}

enum status broadcast_build(const struct plan_shard_join *plan, struct execution *execution,
                            struct arena *arena, struct slice *tables_out, bool *is_built_out) {
    size_t bytes_left = bytes_affordable(plan, execution);
    *is_built_out = false;
    /* The upper joins come first, because the scans of the lower ones use their Bloom filters. */
    for (uint32_t i = plan->step_count; i-- > 0;) {
        struct table_build build = {.step = &plan->steps[i],
                                    .builder = broadcast_builder_of(arena),
                                    .bytes_max = bytes_left};
        tables_out[i] = SLICE_EMPTY;
        if (build.step->inner.table != NULL) continue;
        build_find_columns(&build, &plan->joined);
        const enum status status = build_table(&build, execution, &tables_out[i]);
        if (status != STATUS_OK || tables_out[i].size == 0) return status;
        bytes_left -= tables_out[i].size;
    }
    *is_built_out = true;
    return STATUS_OK;
}
