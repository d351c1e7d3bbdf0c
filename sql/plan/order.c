/* plan/order.c: planning of ORDER BY and LIMIT.
 *
 * ORDER BY is satisfied by an index that has the order, by the sort of a window function, or else
 * by a SORT. That SORT also does the work of DISTINCT if both compare the same columns.
 *
 * LIMIT becomes the top operator. Where possible, the scan or sort below it gets the limit too, so
 * that it reads or keeps no more rows than needed. Assignments such as `@n := ..` are evaluated
 * after the sort and the limit (plan/user_variable.c).
 *
 * Without ORDER BY, rows are returned in the order of the index that is read, as on InnoDB.
 */
#include "sql/common/primary_key.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/node.h"
#include "sql/parse/ast_query.h"
#include "sql/plan/private.h"

const struct index_part *plan_entry_part(const struct table_definition *definition,
                                         const struct index_definition *index, uint32_t part) {
    if (part < index->part_count) return &index->parts[part];
    const struct index_definition *primary = &definition->indexes[0];
    bool is_behind = index != primary && part - index->part_count < primary->part_count;
    return is_behind ? &primary->parts[part - index->part_count] : NULL;
}

/* Returns the only value of an index part in all rows of the path, or NULL if it may have several.
 * The arms of an OR share the value of a condition that stands beside the OR. */
static const struct access_interval *single_value(const struct access_path *path, uint32_t part) {
    if (path->arm_count == 0)
        return access_part_is_single(path, part) ? path->parts[part].intervals : NULL;
    const struct access_interval *first = single_value(path->arms[0], part);
    for (uint32_t i = 1; i < path->arm_count && first != NULL; i++) {
        const struct access_interval *other = single_value(path->arms[i], part);
        if (other == NULL || other->low != first->low || other->flags != first->flags) return NULL;
    }
    return first;
}

enum path_order plan_path_order(const struct access_path *path, uint32_t column, uint32_t *part) {
    const struct table_definition *definition = path->table->definition;
    const struct index_definition *index = &definition->indexes[path->index];
    if (access_is_inverted(path)) return PATH_UNORDERED;
    while (*part < index->part_count && index->parts[*part].column != column &&
           single_value(path, *part) != NULL)
        ++*part;
    const struct index_part *next = plan_entry_part(definition, index, *part);
    bool is_it = next != NULL && next->column == column && next->prefix_chars == 0;
    bool is_descending = is_it && (next->flags & INDEX_PART_DESCENDING) != 0;
    if (!is_it || (is_descending && *part >= index->part_count)) return PATH_UNORDERED;
    return is_descending ? PATH_DESCENDING : PATH_ASCENDING;
}

bool plan_path_fixes_column(const struct access_path *path, uint32_t column) {
    const struct index_definition *index = &path->table->definition->indexes[path->index];
    for (uint32_t i = 0; single_value(path, i) != NULL; i++)
        if (index->parts[i].column == column && index->parts[i].prefix_chars == 0) return true;
    return false;
}

/* Returns whether the first `part` parts identify an index entry uniquely, so that further sort
 * keys do not matter. */
static bool is_whole_entry(const struct access_path *path, uint32_t part) {
    const struct table_definition *definition = path->table->definition;
    uint32_t count = definition->indexes[path->index].part_count;
    return part >= (path->index == 0 ? count : count + definition->indexes[0].part_count);
}

bool plan_path_has_order(struct planner *planner, const struct plan_scan *scan,
                         const struct bound_query *query, const struct bound_select *select,
                         bool *is_backward_out) {
    const struct access_path *path = scan->path;
    uint32_t part = 0;
    if (access_is_inverted(path)) return false;
    for (uint32_t i = 0; i < query->order_count && !is_whole_entry(path, part); i++) {
        const struct expr *column = plan_order_column(planner, select, query->order[i].expr);
        if (column == NULL || column->table != scan->bound) return false;
        if (plan_path_fixes_column(path, column->column)) continue;
        const bool is_first = part == 0;
        enum path_order order = plan_path_order(path, column->column, &part);
        bool goes_back = query->order[i].is_descending != (order == PATH_DESCENDING);
        if (order == PATH_UNORDERED || (!is_first && goes_back != *is_backward_out)) return false;
        *is_backward_out = goes_back;
        part++;
    }
    return true;
}

struct bound_order plan_group_order(struct planner *planner, const struct expr *key,
                                    uint32_t slot) {
    struct expr *value = expr_new(planner->arena, EXPR_SLOT, 0);
    value->slot = slot;
    value->type = key->type;
    value->collation = key->collation;
    return (struct bound_order){.expr = value};
}

/* Returns whether the node joins with a one-row table such as (SELECT @n := 0). That join returns
 * the rows of its outer side in their order. */
static bool joins_one_row(const struct plan_node *node) {
    if (node->kind != PLAN_LOOP || node->inner->kind != PLAN_DERIVED) return false;
    const struct plan_node *inner = node->inner->query->root;
    return inner->kind == PLAN_PROJECT && inner->input->kind == PLAN_ONCE &&
           node->inner->step == NULL && node->inner->slot_count == 0;
}

struct plan_scan *plan_ordering_scan(struct plan_node *root, const struct bound_select *select) {
    if (select == NULL || select->is_grouped) return NULL;
    struct plan_node *node = root;
    while (node->kind == PLAN_PROJECT || node->kind == PLAN_FILTER || node->kind == PLAN_APPLY ||
           node->kind == PLAN_DISTINCT || (node->kind == PLAN_LIMIT && node->limit.keeps_offset) ||
           joins_one_row(node)) {
        node = node->input;
    }
    return node->kind == PLAN_SCAN && node->scan->loose == NULL ? node->scan : NULL;
}

/* Replaces a full scan under a LIMIT by a scan of an index that has the query's order, because that
 * scan can stop early. An index with bounds is preferred, since it skips the rows before them. */
static void prefer_ordered_index(struct planner *planner, struct plan_scan *scan,
                                 const struct bound_query *query,
                                 const struct bound_select *select) {
    if (scan->path->kind != ACCESS_FULL || query->limit == NULL) return;
    if (!rule_is_on(planner, RULE_ORDERING_INDEX)) return;
    if (scan->pushed_count + scan->filter_count > 0 && !plan_expects_early_stop(planner)) return;
    const struct table_definition *definition = scan->bound->base->definition;
    struct access_path *best = NULL;
    for (uint32_t i = 0; i < definition->index_count; i++) {
        bool is_usable = definition->indexes[i].state == INDEX_PUBLIC &&
                         (i == 0 || !definition->indexes[i].is_invisible);
        bool goes_back = false;
        if (!is_usable) continue;
        struct access_path *path = plan_path_through(planner, scan, i);
        const struct plan_scan other = {.bound = scan->bound, .path = path};
        if (!plan_path_has_order(planner, &other, query, select, &goes_back)) continue;
        if (best == NULL || path->part_count > best->part_count ||
            (best->kind == ACCESS_FULL && path->kind != ACCESS_FULL))
            best = path;
    }
    if (best == NULL) return;
    if (best->index > 0) rule_fired(planner, RULE_ORDERING_INDEX);
    scan->path = best;
}

/* Replaces a range scan under a LIMIT by a path that has the query's order, if that is estimated to
 * read fewer rows. */
static void prefer_ordered_path(struct planner *planner, struct plan_scan *scan,
                                const struct bound_query *query,
                                const struct bound_select *select) {
    bool goes_back = false;
    if (query->limit == NULL || scan->path->kind != ACCESS_RANGE) return;
    if (!plan_scan_may_change(planner, scan) || !rule_is_on(planner, RULE_ORDERING_INDEX)) return;
    if (plan_path_has_order(planner, scan, query, select, &goes_back)) return;
    struct access_path *path = plan_ordered_path(planner, scan->want, scan->path, query);
    if (path != NULL && plan_scan_change(planner, scan, path))
        rule_fired(planner, RULE_ORDERING_INDEX);
}

#define SORTED_LOCKS_FEW       10 /* so few rows may be locked only to be sorted */
#define ORDERED_LOCKS_GAIN_MIN 8

/* Returns whether reading `other` up to the LIMIT should lock far fewer rows than the scan's path.
 */
static bool locks_far_fewer(struct planner *planner, const struct plan_scan *scan,
                            const struct access_path *other, const struct bound_query *query) {
    if (scan->path->rows <= ASSUMED_TABLE_ROWS || !scan->path->is_sampled) return false;
    const double share = plan_limit_rows(planner, query) / scan->matching_rows;
    return other->rows * share * ORDERED_LOCKS_GAIN_MIN < scan->path->rows;
}

/* A sort would lock all rows of the scan, although LIMIT needs only the first ones. So a locking
 * scan prefers an index range in the right order, provided that the range enforces every condition
 * that the chosen path enforces. A path that may read most rows yields to any ordered one. A long
 * path also yields to one that should reach the LIMIT much sooner, as in MySQL. */
static void prefer_ordered_locking_path(struct planner *planner, struct plan_scan *scan,
                                        const struct bound_query *query,
                                        const struct bound_select *select) {
    const struct access_path *chosen = scan->path;
    bool goes_back = false;
    if (query->limit == NULL || scan->bound->lock_mode == LOCK_NONE || scan_path_is_final(scan))
        return;
    if (chosen->kind == ACCESS_POINT || chosen->match != NULL || scan->bloom_filter_count > 0)
        return;
    if (scan->limit != NULL || !rule_is_on(planner, RULE_ORDERING_INDEX)) return;
    if (plan_path_has_order(planner, scan, query, select, &goes_back)) return;
    const struct access_input input = plan_access_input(planner, scan->want);
    struct access_path *best = NULL;
    planner->depends_on_ranges = true;
    for (uint32_t i = 0; i < input.base->definition->index_count; i++) {
        if (!access_allows_index(&input, i)) continue;
        const struct plan_scan other = {.bound = scan->bound, .path = access_of_index(&input, i)};
        bool is_as_narrow = other.path->kind == ACCESS_RANGE &&
                            (other.path->covered & chosen->covered) == chosen->covered;
        bool is_usable = (is_as_narrow || (chosen->is_broad && chosen->rows > SORTED_LOCKS_FEW) ||
                          locks_far_fewer(planner, scan, other.path, query)) &&
                         plan_path_has_order(planner, &other, query, select, &goes_back);
        if (is_usable && (best == NULL || other.path->rows < best->rows)) best = other.path;
    }
    if (best != NULL && plan_scan_change(planner, scan, best))
        rule_fired(planner, RULE_ORDERING_INDEX);
}

bool plan_scan_in_order(struct planner *planner, struct plan_scan *scan,
                        const struct bound_query *query, const struct bound_select *select) {
    prefer_ordered_locking_path(planner, scan, query, select);
    prefer_ordered_index(planner, scan, query, select);
    prefer_ordered_path(planner, scan, query, select);
    bool is_one_row = scan->path->kind == ACCESS_POINT && scan->path->rows <= 1 &&
                      access_part_is_single(scan->path, 0) && scan->path->part_count == 1;
    if (is_one_row) return true;
    bool goes_back = false;
    /* A list of keys is sorted in the SQL daemon, which costs little. A locking read is the
     * exception, because it must lock its rows in the query's order. */
    bool is_sorted = scan->path->kind == ACCESS_POINT && scan->bound->lock_mode == LOCK_NONE;
    if (is_sorted || !plan_path_has_order(planner, scan, query, select, &goes_back)) return false;
    scan->order = SCAN_INDEX_ORDER;
    scan->is_descending = goes_back;
    if (scan->path->primary != NULL || scan->path->arm_count > 0) {
        struct access_path *narrowed = arena_new(planner->arena, struct access_path);
        *narrowed = *scan->path;
        narrowed->takes_primary = 1;
        scan->path = narrowed;
    }
    return true;
}

static bool only_removes_rows(const struct plan_node *node) {
    if (node->kind != PLAN_LOOKUP) return node->kind == PLAN_FILTER || node->kind == PLAN_APPLY;
    return node->join->kind == JOIN_SEMI || node->join->kind == JOIN_ANTI;
}

static bool order_by_index(struct planner *planner, struct plan_node *root,
                           const struct bound_query *query, const struct bound_select *select) {
    /* A sort would make an UPDATE or DELETE lock rows beyond its LIMIT. Its lookups pass on the
     * order of the scan instead (keep_usual_order). */
    if (planner->modify != NULL && select == planner->modify->source && query->limit != NULL)
        while (only_removes_rows(root)) root = root->input;
    struct plan_scan *scan = plan_ordering_scan(root, select);
    return scan != NULL && plan_scan_in_order(planner, scan, query, select);
}

bool plan_counts_found_rows(const struct planner *planner, const struct bound_query *query) {
    const struct bound_statement *bound = planner->input->bound;
    if (!bound->counts_found_rows || bound->kind == BOUND_MODIFY) return false;
    const struct bound_query *top =
        bound->kind == BOUND_QUERY ? bound->query : bound->insert->query;
    return top != NULL && top->arms == query->arms;
}

static void push_limit(struct planner *planner, struct plan_node *root,
                       const struct bound_query *query, const struct bound_select *select) {
    struct plan_scan *scan = plan_ordering_scan(root, select);
    struct plan_node *below = root;
    while (below->kind == PLAN_PROJECT) below = below->input;
    bool is_plain = scan != NULL && scan->filter_count == 0 && below->kind == PLAN_SCAN;
    if (!is_plain) return;
    scan->limit = query->limit;
    scan->offset_in_limit = query->offset;
    plan_gather_first_rows(planner, below);
}

/* Makes the sort keep only the select items, because nothing else is read above it. The exception
 * is an ON DUPLICATE KEY UPDATE that reads the query's tables. */
static void sort_keep_items(struct planner *planner, struct plan_node *sort,
                            const struct bound_query *query) {
    const struct bound_statement *bound = planner->input->bound;
    if (bound->kind == BOUND_INSERT && bound->insert->reads_source_columns &&
        bound->insert->query->arms == query->arms)
        return;
    uint64_t *slots = slots_new(planner);
    for (uint32_t i = 0; i < query->column_count; i++) slots_set(slots, query->items[i].slot);
    node_set_slots(planner, sort, slots);
}

static bool order_has_item(const struct bound_query *query, const struct bound_item *item) {
    for (uint32_t i = 0; i < query->order_count; i++) {
        const struct expr *expr = query->order[i].expr;
        bool is_it = expr->kind == EXPR_SLOT && expr->slot == item->slot &&
                     expr->type.collation == item->expr->type.collation;
        if (is_it) return true;
    }
    return false;
}

/* Returns whether DISTINCT and ORDER BY compare exactly the same values, so that the sort can
 * remove the duplicates. */
static bool sort_can_deduplicate(const struct plan_node *root, const struct bound_query *query) {
    if (root->kind != PLAN_DISTINCT || query->order_count != root->project.count) return false;
    if (query->order_count > PLAN_KEYS_COMPARED_MAX) return false;
    for (uint32_t i = 0; i < root->project.count; i++) {
        if (!order_has_item(query, &root->project.items[i])) return false;
    }
    return true;
}

static struct plan_node *sort_make(struct planner *planner, struct plan_node *root,
                                   const struct bound_query *query,
                                   const struct bound_select *select) {
    const uint32_t presorted_count = plan_presort(root, query);
    bool is_distinct = presorted_count == 0 && sort_can_deduplicate(root, query);
    bool counts_all = plan_counts_found_rows(planner, query);
    struct plan_node *sort = node_new(planner, PLAN_SORT, is_distinct ? root->input : root);
    sort->sort.order = query->order;
    sort->sort.order_count = query->order_count;
    sort->sort.is_distinct = is_distinct;
    sort->sort.presorted_count = presorted_count;
    if (counts_all) return sort;
    sort->sort.limit = query->limit;
    sort->sort.offset = query->offset;
    if (is_distinct || presorted_count > 0) return sort;
    plan_push_top(planner, sort, select);
    plan_push_top_groups(planner, sort, select);
    if (plan_groups_are_sorted(planner, sort, select))
        sort->sort.presorted_count = query->order_count;
    return sort;
}

void plan_mark_may_stop_early(struct plan_node *node) {
    for (; node != NULL; node = node->input) {
        bool reads_all = node->kind == PLAN_SORT || node->kind == PLAN_WINDOW ||
                         node->kind == PLAN_DERIVED ||
                         (node->kind == PLAN_GROUP && node->group->run_key_count == 0);
        if (reads_all) return;
        node->may_stop_early = 1;
        for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
            plan_mark_may_stop_early(node->set.arms[i].plan->root);
    }
}

/* Returns whether the result of one of the aggregates depends on the order of its input rows. */
static bool group_shows_order(const struct plan_group *group) {
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        enum aggregate_kind kind = aggregate_kind_of(&group->aggregates[i]);
        if (aggregate_collects(&group->aggregates[i]) || kind == AGGREGATE_KIND_ANY_VALUE)
            return true;
    }
    return false;
}

/* InnoDB stores a table without a primary key in the order of a unique key, so a query reads that
 * index to return the same order. Locking statements still scan by row id, because all of them must
 * lock in the same order. */
static void prefer_clustered_index(struct planner *planner, struct plan_scan *scan) {
    const struct table_definition *definition = scan->bound->base->definition;
    if (scan->path->kind != ACCESS_FULL || scan->path->index != 0) return;
    if (planner->input->bound->kind != BOUND_QUERY || scan->bound->lock_mode != LOCK_NONE) return;
    const struct index_definition *clustered = primary_key_presented(definition);
    if (clustered == NULL || clustered == table_primary(definition)) return;
    scan->path = plan_path_through(planner, scan, (uint32_t)(clustered - definition->indexes));
}

/* Makes scans return their rows in index order, as on InnoDB, even without ORDER BY. Below an
 * aggregate and on the build side of a hash join, that order is kept only while it costs little. */
static void keep_usual_order(struct planner *planner, struct plan_node *root,
                             enum scan_order order) {
    struct plan_node *node = root;
    for (; node->input != NULL; node = node->input) {
        if (node->kind == PLAN_GROUP && !group_shows_order(node->group))
            order = SCAN_USUAL_ORDER_IF_SMALL;
        if (node->kind == PLAN_LOOKUP) node->join->keeps_order |= order == SCAN_USUAL_ORDER;
        if (node->kind == PLAN_LOOP || (node->kind == PLAN_LATERAL &&
                                        (node->join->has_constant_input || !planner->locks_rows)))
            keep_usual_order(planner, node->inner, order);
        if (node->kind == PLAN_HASH)
            keep_usual_order(planner, node->inner, SCAN_USUAL_ORDER_IF_SMALL);
    }
    for (uint32_t i = 0; node->kind == PLAN_SET && i < node->set.arm_count; i++)
        keep_usual_order(planner, node->set.arms[i].plan->root, order);
    if (node->kind != PLAN_SCAN) return;
    struct plan_scan *scan = node->scan;
    if (scan->order != SCAN_ANY_ORDER || scan->is_grouped || scan->is_top) return;
    if (access_is_inverted(scan->path)) return;
    scan->order = order;
    if (order == SCAN_USUAL_ORDER) prefer_clustered_index(planner, scan);
}

/* ---- all together ---- */

struct plan_node *plan_sort_and_limit(struct planner *planner, struct plan_node *root,
                                      const struct bound_query *query,
                                      const struct bound_select *select,
                                      const struct plan_node *late) {
    bool counts_all = plan_counts_found_rows(planner, query);
    bool sorts = query->order_count > 0 && !order_by_index(planner, root, query, select) &&
                 !plan_windows_order(root, query, select);
    if (query->limit != NULL && !sorts && !counts_all) push_limit(planner, root, query, select);
    if (sorts) root = sort_make(planner, root, query, select);
    if (sorts && planner->modify == NULL && late == NULL) sort_keep_items(planner, root, query);
    if (root->kind == PLAN_DISTINCT && query->order_count > 0) root->project.keeps_order = 1;
    keep_usual_order(planner, root, SCAN_USUAL_ORDER);
    if (query->limit == NULL && query->offset == NULL && !counts_all) return root;
    struct plan_node *limit = node_new(planner, PLAN_LIMIT, root);
    limit->limit.limit = query->limit;
    limit->limit.offset = query->offset;
    limit->limit.counts_all = counts_all;
    if (!counts_all) plan_mark_may_stop_early(limit);
    return limit;
}

struct plan_node *plan_order_and_limit(struct planner *planner, struct plan_node *root,
                                       const struct bound_query *query,
                                       const struct bound_select *select) {
    struct plan_node *late = plan_late_items(planner, root, query, select);
    if (late == NULL) return plan_sort_and_limit(planner, root, query, select, NULL);
    struct plan_node *apply = late->input,
                     *rows = plan_sort_and_limit(planner, root, query, select, late);
    late->input = apply != NULL ? apply : rows;
    if (apply == NULL) return late;
    apply->input = rows;
    uint64_t *slots = node_slots(planner, apply);
    slots_add(planner, slots, node_slots(planner, rows));
    node_set_slots(planner, apply, slots);
    apply->rows = rows->rows;
    return late;
}
