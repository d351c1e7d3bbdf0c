/* exec/broadcast.c: turns the inner rows of hash joins into tables that are sent to the shards.
 *
 * Only now is their size known. Every request carries the tables, so they are sent only if that
 * costs less than fetching the outer rows. Their size also decides whether the scan looks up the
 * keys of one of them (sql/plan/shard_join_probe.c).
 */
#include "sql/exec/broadcast.h"

#include "base/planted.h"
#include "cluster/cluster.h"
#include "row/program/broadcast_table.h"
#include "sql/plan/cost.h"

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
/* More keys would take too long to sort without yielding. */
#define PROBE_KEYS_MAX 262144
/* The most keys of one pass, and the bytes that the other tables must leave for its own. */
#define PASS_KEYS_MAX  16384
#define PASS_BYTES_MIN (128 * KIB)

/* Estimates the cost of the joins in the SQL daemon, in rows that it would fetch. A Bloom filter or
 * a lookup of keys leaves most scanned rows without a match in the shards anyway. */
static double rows_to_fetch(const struct broadcast *broadcast) {
    const struct plan_shard_join *plan = broadcast->plan;
    double scanned = plan->outer->rows, looked_up = 0;
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_node *node = plan->steps[i].node;
        if (plan_join_has_bloom_filter(node->join) ||
            (broadcast->is_probed && plan->probe->place == i))
            scanned *= MIN(1.0, node->rows / MAX(node->input->rows, 1.0));
        if (plan->steps[i].inner.table != NULL) looked_up += node->input->rows + node->rows;
    }
    return scanned + looked_up;
}

/* Returns the most bytes that the tables of every request may have together. */
static size_t bytes_affordable(const struct broadcast *broadcast,
                               const struct execution *execution) {
    const struct plan_scan *scan = broadcast->plan->outer->scan;
    const struct table *table = scan->bound->base;
    double parts = MAX(cluster_shard_count(execution->context->cluster, table), 1u);
    double rows = scan->path->rows;
    if (table->partitions != NULL) parts *= table->definition->partitioning->count;
    if (broadcast->is_probed) {
        const uint32_t pass_count = 1 + broadcast->keys.positions.count / PASS_KEYS_MAX;
        parts *= pass_count;
        rows = broadcast->keys.positions.count * broadcast->plan->probe->scan.path->rows;
    }
    const double requests =
        parts + rows / (scan->has_long_reads ? ROWS_PER_REQUEST : STEP_ROWS_MAX);
    return (size_t)MIN(BYTES_NEGLIGIBLE + rows_to_fetch(broadcast) * BYTES_PER_OUTER_ROW / requests,
                       (double)(BROADCAST_BYTES_MAX - (broadcast->is_probed ? PASS_BYTES_MIN : 0)));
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

static struct table_build build_begin(const struct plan_shard_join *plan, uint32_t place,
                                      struct arena *arena, size_t bytes_max) {
    struct table_build build = {.step = &plan->steps[place],
                                .builder = broadcast_builder_of(arena),
                                .bytes_max = bytes_max};
    build_find_columns(&build, &plan->joined);
    return build;
}

/* Returns the table, or an empty slice if it is too large or has a frequent key. */
static struct slice build_finish(const struct table_build *build) {
    const bool is_coarse = build->step->join.key_count < build->step->node->join->key_count;
    if (broadcast_bytes(&build->builder) > build->bytes_max) return SLICE_EMPTY;
    return broadcast_finish(&build->builder, is_coarse ? COARSE_BUCKET_ROWS_MAX : BUCKET_ROWS_MAX);
}

/* Returns about the least size of a join's table, which saves copying one that cannot fit. */
static size_t table_bytes_min(const struct broadcast *broadcast, uint32_t place) {
    const size_t row_bytes = 6 + 8 * (size_t)broadcast->plan->steps[place].join.column_count;
    return broadcast->rows[place] == NULL ? SIZE_MAX : broadcast->rows[place]->count * row_bytes;
}

/* Builds the table of all rows of a join, or leaves it empty if they do not fit. */
static enum status table_build_whole(struct broadcast *broadcast, uint32_t place,
                                     struct execution *execution, struct table_build *build) {
    const struct value_table *rows = broadcast->rows[place];
    if (table_bytes_min(broadcast, place) > build->bytes_max) return STATUS_OK;
    for (uint32_t i = 0; i < rows->count; i++) {
        if (!build_add(build, rows->rows[i])) return STATUS_OK;
        const enum status status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    broadcast->tables[place] = build_finish(build);
    return STATUS_OK;
}

/* ---- looking up the keys ---- */

static bool probe_pays(const struct broadcast *broadcast, const struct execution *execution) {
    const struct plan_shard_probe *probe = broadcast->plan->probe;
    const struct value_table *rows = probe == NULL ? NULL : broadcast->rows[probe->place];
    if (rows == NULL || rows->count > PROBE_KEYS_MAX) return false;
    const struct plan_scan *scan = broadcast->plan->outer->scan;
    const uint32_t shards = cluster_shard_count(execution->context->cluster, scan->bound->base);
    /* Without passes, a large table would leave the joins to the SQL daemon. */
    const bool needs_passes = table_bytes_min(broadcast, probe->place) > BROADCAST_BYTES_MAX / 2;
    return plan_probe_cost(probe, rows->count, shards) <
           plan_scan_cost_in_shards(scan->path) * (needs_passes ? COST_MARGIN : 1);
}

static enum status probe_find_keys(struct broadcast *broadcast, struct execution *execution,
                                   struct arena *arena) {
    const struct plan_shard_probe *probe = broadcast->plan->probe;
    const struct plan_node *node = broadcast->plan->steps[probe->place].node;
    const struct value_table *rows = broadcast->rows[probe->place];
    const uint32_t slot_count = node->inner->slot_count;
    /* The batch borrows the bytes of its values from the hash join. */
    struct outer_batch batch = {.arena = arena};
    row_store_open(&batch.rows, arena, node->inner->slots, slot_count);
    batch.rows.values = arena_array(arena, struct value, (size_t)rows->count * slot_count + 1);
    for (; batch.rows.count < rows->count; batch.rows.count++)
        memcpy(&batch.rows.values[batch.rows.count * slot_count],
               &rows->rows[batch.rows.count][node->join->key_count],
               slot_count * sizeof(struct value));
    return lookup_keys_find(&broadcast->keys, &batch, execution, probe->scan.path);
}

/* Adds the rows that have the next key. Returns false if they do not fit. */
static bool pass_add_key(const struct broadcast *broadcast, struct table_build *build) {
    const struct lookup_keys *keys = &broadcast->keys;
    const struct value_table *rows = broadcast->rows[broadcast->plan->probe->place];
    const uint32_t end = keys->firsts[broadcast->next_key + 1];
    for (uint32_t i = keys->firsts[broadcast->next_key]; i < end; i++)
        if (!build_add(build, rows->rows[keys->requests[i].outer])) return false;
    return true;
}

enum status broadcast_next_pass(struct broadcast *broadcast, struct execution *execution,
                                struct arena *arena, struct access_positions *keys_out,
                                bool *fits_out) {
    const uint32_t place = broadcast->plan->probe->place, first = broadcast->next_key;
    struct access_list list = broadcast->keys.positions;
    if (first == list.count) return STATUS_END;
    const uint32_t end =
        MIN(list.count, first + cluster_batch_rows(execution->context->cluster, PASS_KEYS_MAX));
    struct table_build build =
        build_begin(broadcast->plan, place, arena, broadcast->pass_bytes_max);
    *fits_out = broadcast->fits;
    for (; broadcast->next_key < end; broadcast->next_key++) {
        /* The rest is room for the rows of one more key, and for twice as many buckets. */
        const bool is_full = broadcast_bytes(&build.builder) > build.bytes_max / 4 * 3;
        if (*fits_out && is_full && broadcast->next_key > first) break;
        *fits_out = *fits_out && pass_add_key(broadcast, &build);
        const enum status status = exec_yield(execution);
        if (status != STATUS_OK) return status;
    }
    broadcast->tables[place] = *fits_out ? build_finish(&build) : SLICE_EMPTY;
    *fits_out = broadcast->tables[place].size > 0;
    list.items += first;
    list.count = broadcast->next_key - first;
    access_pack(&list, arena, keys_out);
    if (PLANTED(JOIN_PASSES_OVERLAP) && list.count > 1 &&
        broadcast->next_key < broadcast->keys.positions.count)
        broadcast->next_key--;
    return STATUS_OK;
}

/* ---- all joins ---- */

enum status broadcast_open(const struct plan_shard_join *plan, struct execution *execution,
                           struct arena *arena, struct broadcast *out) {
    enum status status = STATUS_OK;
    *out = (struct broadcast){.plan = plan, .fits = true, .pass_bytes_max = BROADCAST_BYTES_MAX};
    /* The upper joins come first, because the scans of the lower ones use their Bloom filters. */
    for (uint32_t i = plan->step_count; i-- > 0 && status == STATUS_OK;)
        if (plan->steps[i].inner.table == NULL)
            status = exec_hash_build(execution->stages[plan->steps[i].node->number], execution,
                                     &out->rows[i]);
    out->is_probed = status == STATUS_OK && probe_pays(out, execution);
    if (out->is_probed) status = probe_find_keys(out, execution, arena);
    size_t bytes_left = bytes_affordable(out, execution);
    for (uint32_t i = 0; i < plan->step_count && status == STATUS_OK && out->fits; i++) {
        if (plan->steps[i].inner.table != NULL || (out->is_probed && plan->probe->place == i))
            continue;
        struct table_build build = build_begin(plan, i, arena, bytes_left);
        status = table_build_whole(out, i, execution, &build);
        out->fits = out->tables[i].size > 0;
        bytes_left -= out->tables[i].size;
        out->pass_bytes_max -= out->tables[i].size;
    }
    return status;
}
