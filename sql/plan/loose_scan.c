/* plan/loose_scan.c: the choice of a loose index scan for GROUP BY and DISTINCT.
 *
 *   KEY (symbol, time)      SELECT symbol, MIN(time), MAX(time) FROM quote GROUP BY symbol
 *
 * The result depends only on the first and the last entry of each symbol. With few symbols it costs
 * less to seek from one to the next than to read all entries (MySQL Reference Manual, "GROUP BY
 * Optimization"). exec/loose_scan.c does that. The index is divided like this:
 *
 *   | prefix: its values are found by seeks | parts equal to a constant | argument of MIN, MAX |
 *
 *   (PLAN-LOOSE-SCAN-1) The operator above ignores duplicates and stays in the plan. So the scan
 *       may return any other matching rows as well, such as the ends that each shard has.
 *   (PLAN-LOOSE-SCAN-2) A shard returns the first row of a range that passes the pushed conditions.
 *       A condition that cannot be pushed must therefore be decided by the range.
 *   (PLAN-LOOSE-SCAN-3) A scan that streams the first groups of a LIMIT keeps its index and its
 *       direction (rewrite/first_groups.c). It stops after a few prefixes, so it seeks however many
 *       there are. That requires that the end of a run at which it arrives is the one it needs.
 */
#include <math.h>

#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "sql/plan/shard_key.h"

#define NEEDS_MAX 16
/* The cost of a request to all shards that must wait for the previous one, such as a seek that the
 * SQL daemon makes (EXEC-SKIP-3). */
#define COST_SEEK (COST_MARGIN * COST_REQUEST)
#define SEEKS_MIN 64
/* matching rows returned per key range, assuming one from each of 8 shards */
#define ROWS_AHEAD 8.0

/* A column that the GROUP or DISTINCT above the scan reads. */
struct need {
    uint32_t column;
    bool is_key; /* all its values are needed, not only the least or the greatest */
    bool has_min, has_max;
};

struct needs {
    const struct plan_scan *scan;
    struct need items[NEEDS_MAX];
    uint32_t count;
};

struct candidate {
    struct access_path *path;
    struct plan_loose_scan loose;
    uint64_t decided; /* a bit for each conjunct that the key ranges fully enforce */
    double prefixes, cost;
};

/* Finds or adds the entry for a column. Returns NULL if the expression is not a column of the scan,
 * or if the list is full. */
static struct need *need_of(struct needs *needs, const struct expr *expr) {
    if (expr->kind != EXPR_COLUMN || expr->table != needs->scan->bound) return NULL;
    for (uint32_t i = 0; i < needs->count; i++)
        if (needs->items[i].column == expr->column) return &needs->items[i];
    if (needs->count == NEEDS_MAX) return NULL;
    needs->items[needs->count] = (struct need){.column = expr->column};
    return &needs->items[needs->count++];
}

static bool needs_add_key(struct needs *needs, const struct expr *expr) {
    if ((expr->flags & EXPR_STATEMENT_CONSTANT) != 0) return true;
    struct need *need = need_of(needs, expr);
    if (need != NULL) need->is_key = true;
    return need != NULL;
}

/* Records the columns that an aggregate reads. Returns false if its result depends on duplicate
 * rows, which a loose scan skips (PLAN-LOOSE-SCAN-1). */
static bool needs_add_aggregate(struct needs *needs, const struct bound_aggregate *aggregate) {
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    if (kind == AGGREGATE_KIND_ANY_VALUE) return true;
    if (kind == AGGREGATE_KIND_MIN || kind == AGGREGATE_KIND_MAX) {
        struct need *need = need_of(needs, aggregate->args[0]);
        if (need == NULL) return false;
        uint8_t type = aggregate->args[0]->type.kind;
        /* MIN and MAX compare ENUM and SET values by name, but the index orders them by number. So
         * every value is needed, not only the first and last. */
        need->is_key |= type == COLUMN_ENUM || type == COLUMN_SET;
        need->has_min |= kind == AGGREGATE_KIND_MIN;
        need->has_max |= kind == AGGREGATE_KIND_MAX;
        return true;
    }
    bool is_fit = aggregate->is_distinct && aggregate->order_count == 0;
    for (uint32_t i = 0; i < aggregate->arg_count && is_fit; i++)
        is_fit = needs_add_key(needs, aggregate->args[i]);
    return is_fit;
}

/* ---- one index ---- */

/* Returns the column's position in the index entries, which end with the primary key. Returns
 * UINT32_MAX if the entries do not contain the whole column. */
static uint32_t part_of(const struct table_definition *definition,
                        const struct index_definition *index, const struct need *need) {
    for (uint32_t i = 0; i < index->part_count; i++) {
        if (index->parts[i].prefix_chars != 0) return UINT32_MAX;
        if (index->parts[i].column == need->column) return i;
    }
    const struct index_part *first = &table_primary(definition)->parts[0];
    bool is_next = index->kind == INDEX_ORDERED && !need->is_key && first->column == need->column &&
                   first->prefix_chars == 0 && (first->flags & INDEX_PART_DESCENDING) == 0;
    return is_next ? index->part_count : UINT32_MAX;
}

/* Returns the needed column that comes last in the index, and its position. Returns NULL if the
 * index lacks one of the needed columns. */
static const struct need *last_need(const struct needs *needs, const struct index_definition *index,
                                    uint32_t *part_out) {
    const struct need *last = NULL;
    for (uint32_t i = 0; i < needs->count; i++) {
        uint32_t part = part_of(needs->scan->bound->base->definition, index, &needs->items[i]);
        if (part == UINT32_MAX) return NULL;
        if (last != NULL && part < *part_out) continue;
        last = &needs->items[i];
        *part_out = part;
    }
    return last;
}

/* Chooses how many leading index columns the loose scan enumerates with seeks. The query needs the
 * values of the first `end` columns, but trailing ones that equal a constant need no seeks. */
static void prefix_choose(const struct access_input *input, uint32_t index, uint32_t end,
                          struct plan_loose_scan *loose) {
    loose->prefix_count = end;
    loose->suffix = access_from_part(input, index, end);
    while (loose->prefix_count > 1) {
        const struct access_path *longer = access_from_part(input, index, loose->prefix_count - 1);
        if (longer->part_count < end || !access_part_is_single(longer, loose->prefix_count - 1))
            return;
        loose->prefix_count--;
        loose->suffix = longer;
    }
}

static double prefixes_of(const struct access_input *input, const struct candidate *candidate) {
    const struct access_path *path = candidate->path;
    const struct index_definition *index = &input->base->definition->indexes[path->index];
    double rows = (double)input->statistics->rows, prefixes = 1;
    for (uint32_t i = 0; i < candidate->loose.prefix_count; i++) {
        bool is_listed = i < path->part_count && path->parts[i].is_points;
        prefixes *= is_listed ? path->parts[i].interval_count
                              : distinct_values(input->base, input->statistics,
                                                index->parts[i].column, rows);
    }
    uint64_t keys = input->statistics->distinct[path->index];
    return keys > 0 ? MIN(prefixes, (double)keys) : prefixes;
}

/* Chooses whether the last entry of each group's key range is read as well as the first, for the
 * MIN and MAX of the index column `part`. Returns false if the range may contain NULLs that would
 * hide the result. */
static bool ends_choose(const struct table *table, const struct need *need, uint32_t part,
                        struct plan_loose_scan *loose) {
    const struct access_path *suffix = loose->suffix;
    const struct index_definition *index = &table->definition->indexes[suffix->index];
    bool falls =
        part < index->part_count && (index->parts[part].flags & INDEX_PART_DESCENDING) != 0;
    loose->reads_last = falls ? need->has_min : need->has_max;
    if (part < suffix->part_count) return !access_part_has_null(&suffix->parts[part]);
    loose->splits_nulls = need->has_min && table->layout->columns[need->column].is_nullable;
    return true;
}

/* Returns whether every condition is either pushed to the shards or has the same value for a whole
 * key range. A shard returns only the first matching row of a range, so any other condition could
 * reject that row and lose the group (PLAN-LOOSE-SCAN-2). */
static bool conditions_fit(struct planner *planner, const struct scan_goal *want,
                           const struct candidate *candidate) {
    const struct table_definition *definition = want->table->base->definition;
    /* The columns that have a single value within one key range. String columns do not qualify,
     * because 'a' and 'A' can share a range. */
    uint64_t *fixed = slots_new(planner);
    slots_add(planner, fixed, plan_known_slots(planner, want));
    for (uint32_t i = 0; i < candidate->loose.prefix_count; i++) {
        uint32_t place = definition->indexes[candidate->path->index].parts[i].column;
        const struct bound_column *column =
            place < want->table->column_count ? want->table->columns[place] : NULL;
        if (column != NULL && !column_kind_is_text(column->type.kind))
            slots_set(fixed, column->slot);
    }
    for (uint32_t i = 0; i < want->conjunct_count; i++) {
        uint64_t *read = slots_new(planner);
        expr_slots(want->conjuncts[i], read);
        bool is_decided =
            (i < 64 && (candidate->decided >> i & 1) != 0) || slots_contain(planner, fixed, read);
        if (!is_decided && !plan_is_pushable(planner, want->table, want->conjuncts[i]))
            return false;
    }
    return true;
}

/* Builds and costs a loose scan through one index. Returns false if the index is not suitable. */
static bool candidate_make(struct planner *planner, const struct needs *needs, uint32_t index,
                           struct candidate *out) {
    const struct scan_goal *want = needs->scan->want;
    const struct access_input input = plan_access_input(planner, want);
    const struct index_definition *definition = &input.base->definition->indexes[index];
    if (!access_allows_index(&input, index) || index_has_key_list(definition)) return false;
    uint32_t part = 0;
    const struct need *last = last_need(needs, definition, &part);
    if (last == NULL || part + last->is_key == 0) return false;
    *out = (struct candidate){.path = access_of_index(&input, index)};
    struct plan_loose_scan *loose = &out->loose;
    prefix_choose(&input, index, part + last->is_key, loose);
    if (out->path->kind == ACCESS_POINT) return false;
    if (!last->is_key && !ends_choose(input.base, last, part, loose)) return false;
    out->decided = loose->suffix->covered;
    uint32_t part_count = MAX(loose->prefix_count, loose->suffix->part_count);
    const bool splits_pairs = loose->prefix_count < out->path->part_count &&
                              out->path->parts[loose->prefix_count].is_paired;
    if (out->path->arm_count == 0 && out->path->part_count <= part_count && !splits_pairs)
        out->decided |= out->path->covered;
    out->prefixes = prefixes_of(&input, out);
    const double seeking = out->prefixes * COST_PREFIX * (1 + loose->reads_last);
    const struct plan_scan *scan = needs->scan;
    if (scan->is_streamed && (loose->reads_last || (scan->is_descending && !last->is_key)))
        return false;
    if ((scan->is_streamed ? out->prefixes * COST_MARGIN : seeking) >=
        (double)input.statistics->rows)
        return false;
    if (!conditions_fit(planner, want, out)) return false;
    const double selectivity = plan_selectivity(planner, want, out->decided);
    const bool is_late = selectivity < 1 && !plan_expects_early_stop(planner); /* BUDGET-2 */
    const double passed_over = is_late ? INFINITY : out->prefixes * ROWS_AHEAD / selectivity;
    out->cost =
        3 * COST_SEEK + seeking + MIN(out->path->rows, passed_over) * (1 + loose->reads_last);
    return true;
}

/* ---- all indexes ---- */

static bool may_be_loose(struct planner *planner, const struct plan_node *node) {
    struct plan_scan unstreamed = *node->scan;
    unstreamed.is_streamed = 0;
    if (!plan_scan_may_change(planner, &unstreamed)) return false;
    const struct table_statistics *statistics = plan_statistics(planner, node->scan->bound->base);
    return statistics != NULL && (double)statistics->rows > ASSUMED_TABLE_ROWS &&
           rule_is_on(planner, RULE_LOOSE_INDEX_SCAN);
}

static bool scan_make_loose(struct planner *planner, struct plan_node *node,
                            const struct needs *needs) {
    struct plan_scan *scan = node->scan;
    if (scan->is_streamed && plan_statement_may_lock(planner)) return false; /* It cannot seek. */
    struct candidate best = {.cost = scan->path->rows}, other;
    /* The shards read their listed keys in parallel, but each seek would ask all of them. */
    if (plan_scan_keys(scan, planner->sets) == KEYS_LIST) best.cost /= SHARDS_ASSUMED;
    for (uint32_t i = 0; i < scan->bound->base->definition->index_count; i++) {
        if (scan->is_streamed && i != scan->path->index) continue;
        if (!candidate_make(planner, needs, i, &other)) continue;
        planner->depends_on_ranges = true;
        if (other.cost < best.cost || scan->is_streamed) best = other;
    }
    if (best.path == NULL) return false;
    const struct plan_scan before = *scan;
    /* Keep all conditions as filters. If there are too many prefixes, the scan falls back to
     * reading the rest of the index, without the ranges on the later columns. */
    best.path->covered = 0;
    if (!plan_scan_change(planner, scan, best.path)) return false;
    uint32_t unpushed = 0;
    for (uint32_t i = 0; i < scan->want->conjunct_count; i++)
        unpushed += !plan_is_pushable(planner, scan->bound, scan->want->conjuncts[i]);
    /* Some conditions did not fit into the pushed-down program. The first row that a shard returns
     * for a range could then be rejected, so the scan must not be loose. */
    if (scan->filter_count > unpushed) {
        *scan = before;
        return false;
    }
    best.loose.seeks_max = MAX((uint64_t)SEEKS_MIN, (uint64_t)(best.path->rows / COST_SEEK));
    struct plan_loose_scan *loose = arena_new(planner->arena, struct plan_loose_scan);
    *loose = best.loose;
    scan->loose = loose;
    scan->want = NULL;
    rule_fired(planner, RULE_LOOSE_INDEX_SCAN);
    if (before.is_streamed) {
        scan->is_streamed = 1;
        scan->is_descending = before.is_descending;
        return true;
    }
    node->rows = best.prefixes;
    node->cost = best.cost;
    return true;
}

/* Streams the scan below a DISTINCT with a LIMIT, if it can then be loose (PLAN-LOOSE-SCAN-3). */
static bool scan_stream_loose(struct planner *planner, struct plan_node *node,
                              const struct needs *needs) {
    const struct plan_node node_before = *node;
    const struct plan_scan before = *node->scan;
    const uint64_t rules_used = planner->rules_used;
    if (planner->first_groups->query->order_count > 0)
        plan_first_groups_scan(planner, node);
    else if (before.path->kind != ACCESS_FULL)
        plan_stream_unordered(node);
    if (node->scan->is_streamed && scan_make_loose(planner, node, needs)) return true;
    *node = node_before;
    *node->scan = before;
    planner->rules_used = rules_used;
    return false;
}

bool plan_loose_groups(struct planner *planner, struct plan_node *grouped) {
    const struct plan_group *group = grouped->group;
    if (grouped->input->kind != PLAN_SCAN) return false;
    struct needs needs = {.scan = grouped->input->scan};
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        if (!needs_add_aggregate(&needs, &group->aggregates[i])) return false;
    for (uint32_t i = 0; i < group->key_count; i++)
        if (!needs_add_key(&needs, group->keys[i])) return false;
    if (!may_be_loose(planner, grouped->input) || !scan_make_loose(planner, grouped->input, &needs))
        return false;
    if (group->key_count > 0 && !needs.scan->is_streamed) grouped->rows = grouped->input->rows;
    grouped->cost = grouped->input->cost;
    return true;
}

void plan_loose_distinct(struct planner *planner, struct plan_node *distinct) {
    struct plan_node *node = distinct->input;
    while (node->kind == PLAN_PROJECT) node = node->input;
    if (node->kind != PLAN_SCAN || distinct->project.hidden_count > 0) return;
    struct needs needs = {.scan = node->scan};
    for (uint32_t i = 0; i < distinct->project.count; i++)
        if (!needs_add_key(&needs, plan_merged_expr(planner, distinct->project.items[i].expr)))
            return;
    if (!may_be_loose(planner, node)) return;
    const struct first_groups *groups = planner->first_groups;
    const bool has_limit = groups != NULL && groups->select->items == distinct->project.items;
    if (has_limit && scan_stream_loose(planner, node, &needs)) return;
    if (!scan_make_loose(planner, node, &needs)) return;
    distinct->rows = node->rows;
    distinct->cost = node->cost;
}
