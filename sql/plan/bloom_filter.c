/* sql/plan/bloom_filter.c: pushes Bloom filters from a hash join into the scans of its probe side.
 *
 *     HASH join (l.orders = o.id)           o is read first: the ids of a few days
 *       scan l, rows whose `orders` may be one of these ids
 *       scan o, o.day = ..
 *
 * A hash join reads its inner (build) side before its outer (probe) side starts. So it can
 * summarize its keys in a Bloom filter (row/program/bloom_filter.h) and store that in a slot. The
 * scans of the outer side send the filter to the shards as a parameter, and the shards drop most
 * rows that have no match. See Bloom, "Space/Time Trade-offs in Hash Coding with Allowable Errors",
 * CACM 1970, and the Bloomjoin of Mackert and Lohman, "R* Optimizer Validation and Performance
 * Evaluation for Distributed Queries", VLDB 1986.
 *
 *   (PLAN-BLOOM-FILTER-1) Only inner joins and semi-joins use a filter, because they discard outer
 *       rows without a match. Between the scan and the join there may be other joins and filters,
 *       but no operator that counts, sorts or limits rows.
 *   (PLAN-BLOOM-FILTER-2) The scan must be large, and the inner side must have fewer than half of
 *       the column's distinct values. Otherwise the filter costs more than it saves. A large filter
 *       must also have fewer keys than the scan has rows.
 */
#include "row/program/bloom_filter.h"
#include "cluster/statistics.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

/* Each batch of a lookup join sends the filter again, so it must be small. */
#define LOOKUP_KEYS_MAX 4096

static const struct plan_node *scan_below(const struct plan_node *node,
                                          const struct bound_table *table);

/* Searches the inner side of an inner join for the scan of `table`. The join lies below the hash
 * join that supplies the Bloom filter, so its inner side is read only after that filter has been
 * built. */
static const struct plan_node *scan_of_inner(const struct plan_node *node,
                                             const struct bound_table *table) {
    if (node->kind == PLAN_LOOKUP)
        return node->join->kind == JOIN_INNER && scan_below(node->inner, table) != NULL ? node
                                                                                        : NULL;
    bool is_kept = node->kind == PLAN_HASH || node->kind == PLAN_LOOP;
    bool is_read_anew = is_kept && !plan_is_automatic_index(node);
    return is_read_anew && node->join->kind == JOIN_INNER ? scan_below(node->inner, table) : NULL;
}

/* Returns the scan or lookup join that reads `table`. Returns NULL if there is none, or if an
 * operator in between counts, sorts or limits rows (PLAN-BLOOM-FILTER-1). */
static const struct plan_node *scan_below(const struct plan_node *node,
                                          const struct bound_table *table) {
    while (node != NULL) {
        switch (node->kind) {
        case PLAN_SCAN: return node->scan->bound == table && !node->scan->is_gathered ? node : NULL;
        case PLAN_LOOKUP:
        case PLAN_HASH:
        case PLAN_LOOP:
        case PLAN_LATERAL: {
            const struct plan_node *scan = scan_of_inner(node, table);
            if (scan != NULL) return scan;
            break;
        }
        case PLAN_FILTER:
        case PLAN_APPLY: break;
        default: return NULL;
        }
        node = node->input;
    }
    return NULL;
}

static double values_of(struct planner *planner, const struct expr *column) {
    const struct table *table = column->table->base;
    const struct table_statistics *statistics = plan_statistics(planner, table);
    double rows = statistics == NULL ? ASSUMED_TABLE_ROWS : (double)statistics->rows;
    return distinct_values(table, statistics, column->column, MAX(rows, 1.0));
}

/* Returns whether a Bloom filter would drop enough rows: the scan must be large, and the join's
 * `keys` must be fewer than half of the column's distinct values (PLAN-BLOOM-FILTER-2). Of two
 * joined columns, the values of the one with fewer are assumed to occur in the other. A unique
 * inner column is a parent's key, and a condition on the parent drops a like share of its
 * children. */
static bool pays(struct planner *planner, const struct plan_node *reader, const struct expr *outer,
                 const struct expr *inner, double keys) {
    bool is_column = inner->kind == EXPR_COLUMN && inner->table->kind == BOUND_BASE;
    const bool is_lookup = reader->kind == PLAN_LOOKUP;
    const double rows = is_lookup ? reader->rows : reader->scan->path->rows;
    if (rows <= ASSUMED_TABLE_ROWS || keys > BLOOM_FILTER_KEYS_MAX) return false;
    if (keys > BLOOM_FILTER_BYTES_SMALL && keys > rows) return false;
    if (is_lookup && (keys > LOOKUP_KEYS_MAX || plan_may_lock(planner, outer->table) ||
                      !access_is_batched(reader->inner->scan->path)))
        return false;
    double values = values_of(planner, outer);
    if (is_column && column_is_unique(inner->table->base, inner->column))
        values = values_of(planner, inner);
    else if (is_column)
        values = MIN(values, values_of(planner, inner));
    return keys * COST_MARGIN < values;
}

bool plan_keys_hash_alike(const struct column_type *a, const struct column_type *b) {
    const bool is_exact_a = column_kind_is_integer(a->kind) || a->kind == COLUMN_DECIMAL;
    if (is_exact_a) return column_kind_is_integer(b->kind) || b->kind == COLUMN_DECIMAL;
    if (column_kind_is_real(a->kind)) return column_kind_is_real(b->kind);
    if (column_kind_is_string(a->kind)) return column_kind_is_string(b->kind);
    return column_kind_is_temporal(a->kind) && a->kind == b->kind;
}

/* Returns whether the shards can hash the outer key as the SQL daemon hashes the inner one
 * (BLOOM-FILTER-2). They cannot convert a TIMESTAMP to the session's time zone. */
static bool is_hashable(const struct expr *outer, const struct expr *inner) {
    return outer->kind == EXPR_COLUMN && outer->table->kind == BOUND_BASE && !outer->is_computed &&
           outer->type.kind != COLUMN_TIMESTAMP && plan_keys_hash_alike(&outer->type, &inner->type);
}

static struct expr *slot_for_bloom_filter(struct planner *planner,
                                          const struct bound_table *table) {
    const struct column_type type = column_type_varchar(BLOOM_FILTER_BYTES_MAX, COLLATION_BINARY);
    const struct bound_column *column = plan_slot_new(planner, table, &type);
    if (column == NULL) return NULL;
    struct expr *slot = expr_new(planner->arena, EXPR_SLOT, 0);
    slot->type = type;
    slot->collation = COLLATION_BINARY;
    slot->slot = column->slot;
    /* The Bloom filter does not change during the scan. Marking it as constant makes the scan send
     * it to the shards as a parameter. */
    slot->flags |= EXPR_STATEMENT_CONSTANT;
    return slot;
}

static void bloom_filter_push(struct planner *planner, struct plan_scan *scan, uint32_t column,
                              struct plan_join *join, uint32_t key) {
    struct expr *slot = slot_for_bloom_filter(planner, scan->bound);
    if (slot == NULL) return;
    const struct plan_scan before = *scan;
    scan->bloom_filters =
        arena_array(planner->arena, struct plan_bloom_filter, before.bloom_filter_count + 1);
    if (before.bloom_filter_count > 0)
        memcpy(scan->bloom_filters, before.bloom_filters,
               before.bloom_filter_count * sizeof *scan->bloom_filters);
    scan->bloom_filters[scan->bloom_filter_count++] =
        (struct plan_bloom_filter){column, join->key_collations[key], slot};
    if (plan_scan_push(planner, scan, NULL) != STATUS_OK) {
        *scan = before;
        return;
    }
    join->bloom_filter_slots[key] = slot->slot;
    rule_fired(planner, RULE_JOIN_BLOOM_FILTERS);
}

/* If `key` is an integer column that an IN subquery returns, this moves *node_io down to the
 * subquery's rows and returns that column. Otherwise it returns `key`. */
static const struct expr *key_in_subquery(const struct planner *planner, const struct expr *key,
                                          const struct plan_node **node_io) {
    const struct plan_node *project = (*node_io)->input;
    if ((*node_io)->kind != PLAN_DISTINCT || project->kind != PLAN_PROJECT ||
        key->kind != EXPR_SLOT || !planner->input->bound->is_deterministic ||
        planner->input->bound->has_routine)
        return key;
    for (uint32_t i = 0; i < project->project.count; i++) {
        const struct expr *item = project->project.items[i].expr;
        if (project->project.items[i].slot != key->slot || item->kind != EXPR_COLUMN ||
            !column_kind_is_integer(item->type.kind) || plan_may_lock(planner, item->table))
            continue;
        *node_io = project->input;
        return item;
    }
    return key;
}

void plan_push_bloom_filters(struct planner *planner, struct plan_node *node) {
    struct plan_join *join = node->join;
    bool is_eligible = node->kind == PLAN_HASH && rule_is_on(planner, RULE_JOIN_BLOOM_FILTERS) &&
                       (join->kind == JOIN_INNER || join->kind == JOIN_SEMI);
    /* The join of a fenced view has its filters already, and scans rely on their slots. */
    if (!is_eligible || join->bloom_filter_slots != NULL) return;
    join->bloom_filter_slots = arena_array(planner->arena, uint32_t, join->key_count);
    for (uint32_t i = 0; i < join->key_count; i++) {
        const struct plan_node *reader = node->input;
        const struct expr *outer = key_in_subquery(planner, join->outer_keys[i], &reader);
        const struct expr *inner = join->inner_keys[i];
        join->bloom_filter_slots[i] = UINT32_MAX;
        if (!is_hashable(outer, inner) || join->is_null_safe[i]) continue;
        reader = scan_below(reader, outer->table);
        if (reader == NULL || !pays(planner, reader, outer, inner, node->inner->rows)) continue;
        struct plan_scan *scan = reader->kind == PLAN_LOOKUP ? reader->inner->scan : reader->scan;
        if (scan->loose == NULL) bloom_filter_push(planner, scan, outer->column, join, i);
    }
}
