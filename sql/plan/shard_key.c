/* plan/shard_key.c: finds scans that name their shard keys, and estimates the rows of a key. */
#include "sql/plan/shard_key.h"

#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_join_private.h"

#define SMALL_KEY_ROWS_MAX  (3 * COST_REQUEST)
#define SMALL_KEY_BYTES_MAX (64.0 * KIB) /* The size of a usual reply. */
/* Few longer rows fit into the sample of a table, so their number for each key is only a guess. */
#define SMALL_ROW_BYTES_MAX (1.0 * KIB)
/* A sample without a repeated value suggests at least this many, by the birthday paradox. */
#define UNREPEATED_VALUES_MIN (SAMPLE_ROWS_ALL * SAMPLE_ROWS_ALL / 2.0)

static enum named_keys keys_of_parts(const struct access_path *path, uint32_t count) {
    if (count == 0 || count > path->part_count || path->skips) return KEYS_UNNAMED;
    enum named_keys keys = KEYS_ONE;
    for (uint32_t i = 0; i < count; i++) {
        if (!path->parts[i].is_points) return KEYS_UNNAMED;
        if (path->parts[i].interval_count > 1) keys = KEYS_LIST;
    }
    return keys;
}

enum named_keys plan_path_keys(const struct access_path *path, struct arena *arena) {
    return keys_of_parts(path, table_routing_part_count(path->table, path->index, arena));
}

enum named_keys plan_scan_keys(const struct plan_scan *scan, struct arena *arena) {
    const struct table *table = scan->bound->base;
    if (!plan_table_is_in_shards(table)) return KEYS_UNNAMED;
    if (table->partitions != NULL || scan->partitions == NULL)
        return plan_path_keys(scan->path, arena);
    return keys_of_parts(scan->partitions->partitions.path, table->partition_key->part_count);
}

static double rows_per_key(const struct table *table, const struct table_statistics *statistics,
                           double values_max) {
    if (statistics == NULL || statistics->rows == 0 || !table_shares_shard_keys(table)) return 1;
    const double rows = (double)statistics->rows;
    double keys = 1;
    for (uint32_t i = 0; i < table->partition_key->part_count; i++)
        keys *= distinct_values(table, statistics, table->partition_key->parts[i].column, rows);
    return rows / MAX(1.0, MIN(keys, MIN(rows, values_max)));
}

double plan_rows_per_shard_key(struct planner *planner, const struct table *table) {
    return rows_per_key(table, plan_statistics(planner, table), (double)UINT64_MAX);
}

/* Estimates the size of the columns that the query needs of one row. */
static double needed_row_bytes(const struct bound_table *table,
                               const struct table_statistics *statistics) {
    if (statistics == NULL || statistics->rows == 0) return 0;
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < table->column_count; i++)
        if (table->columns[i] != NULL) bytes += column_type_bytes_max(&table->columns[i]->type);
    return (double)MIN(bytes, statistics->bytes / statistics->rows);
}

bool plan_reads_small_key(struct planner *planner, const struct plan_scan *scan) {
    const struct table *table = scan->bound->base;
    if (!rule_is_on(planner, RULE_BUNDLED_READS) || plan_may_lock(planner, scan->bound) ||
        plan_scan_keys(scan, planner->sets) != KEYS_ONE || !table_shares_shard_keys(table))
        return false;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    const double rows = rows_per_key(table, statistics, UNREPEATED_VALUES_MIN);
    const double row_bytes = needed_row_bytes(scan->bound, statistics);
    return scan->path->rows <= STEP_ROWS_MAX && rows <= SMALL_KEY_ROWS_MAX &&
           row_bytes <= SMALL_ROW_BYTES_MAX && rows * row_bytes <= SMALL_KEY_BYTES_MAX;
}
