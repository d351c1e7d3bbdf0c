/* sql/plan/rewrite/min_max.c: computes MIN and MAX from the ends of an index.
 *
 * The smallest value of a column is in the first entry of an index on that column, and the greatest
 * is in the last. Earlier index parts are allowed if each equals a single value. So a query whose
 * only aggregates are MIN and MAX reads one row for each of them:
 *
 *   GROUP (MIN(a), MAX(b)) > scan  becomes  GROUP > UNION ALL of: first row by a, last row by b
 *
 *   (MIN-MAX-1) With a filter, the first row that passes may be at the far end of the index. So a
 *       path that does not cover all conditions is used only if the estimates favour it
 *       (plan/ordered_path.c). Its budget then ends a search that takes too long (BUDGET-2).
 *   (MIN-MAX-2) The range excludes NULLs, which sort first but which MIN ignores.
 */
#include "sql/expr/aggregate.h"
#include "sql/expr/node.h"
#include "sql/plan/private.h"

static bool is_end(const struct bound_aggregate *aggregate, const struct plan_scan *scan) {
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    if (kind != AGGREGATE_KIND_MIN && kind != AGGREGATE_KIND_MAX) return false;
    const struct expr *arg = aggregate->args[0];
    bool is_column = arg->kind == EXPR_COLUMN && arg->table == scan->bound;
    /* MIN and MAX compare ENUM and SET by name, but an index orders them by number. */
    return is_column && arg->type.kind != COLUMN_ENUM && arg->type.kind != COLUMN_SET;
}

static bool may_read_ends(struct planner *planner, const struct plan_node *grouped) {
    const struct plan_group *group = grouped->group;
    const struct plan_node *node = grouped->input;
    if (node->kind != PLAN_SCAN || group->key_count > 0 || group->aggregate_count == 0)
        return false;
    const struct plan_scan *scan = node->scan;
    if (scan->path->kind == ACCESS_POINT) return false;
    if (scan->is_gathered && !plan_may_gather_first_row(planner, scan)) return false;
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        if (!is_end(&group->aggregates[i], scan)) return false;
    return true;
}

/* Extends the path by a range over all non-NULL values of index part `part`. */
static void path_leave_out_nulls(struct planner *planner, struct access_path *path, uint32_t part) {
    struct access_part *parts = arena_array(planner->arena, struct access_part, part + 1);
    if (part > 0) memcpy(parts, path->parts, part * sizeof *parts);
    struct access_interval *interval = arena_new(planner->arena, struct access_interval);
    interval->flags = ACCESS_NOT_NULL;
    parts[part] = (struct access_part){.intervals = interval, .interval_count = 1};
    path->parts = parts;
    path->part_count = part + 1;
    path->kind = ACCESS_RANGE;
}

/* Restricts a path to the non-NULL values of the column. Returns false if the path is not ordered
 * by the column or its NULLs cannot be excluded. */
static bool path_narrow(struct planner *planner, struct access_path *path, uint32_t column) {
    uint32_t part = 0;
    if (path->arm_count > 0 || plan_path_order(path, column, &part) == PATH_UNORDERED) return false;
    /* The path already restricts the column, so it is usable if its ranges contain no NULL. */
    if (part < path->part_count) return !access_part_has_null(&path->parts[part]);
    if (part < path->table->definition->indexes[path->index].part_count)
        path_leave_out_nulls(planner, path, part);
    return true;
}

/* Returns a path that reads the rows of `given` in the order of the column, or NULL. */
static struct access_path *path_by(struct planner *planner, const struct access_path *given,
                                   uint32_t column) {
    const struct table_definition *definition = given->table->definition;
    struct access_path *path = arena_new(planner->arena, struct access_path);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        bool is_usable = index->state == INDEX_PUBLIC && !index->is_invisible;
        if (!is_usable || (given->kind != ACCESS_FULL && i != given->index)) continue;
        *path = *given;
        path->index = i;
        if (path_narrow(planner, path, column)) return path;
    }
    return NULL;
}

/* Returns the path, through any index, that ORDER BY column LIMIT 1 would use, or NULL (MIN-MAX-1).
 */
static struct access_path *path_by_cost(struct planner *planner, const struct plan_scan *scan,
                                        struct expr *column) {
    if (!plan_scan_may_change(planner, scan)) return NULL;
    struct bound_select no_items = {0};
    struct bound_arm arm = {.select = &no_items};
    struct bound_order order = {.expr = column};
    const struct bound_query query = {
        .arms = &arm, .arm_count = 1, .order = &order, .order_count = 1};
    struct access_path *path = plan_ordered_path(planner, scan->want, scan->path, &query);
    return path != NULL && path_narrow(planner, path, column->column) ? path : NULL;
}

/* Plans an ordered scan whose first row has the aggregate's result. Returns STATUS_NOT_FOUND if no
 * index is suitable. */
static enum status scan_of_end(struct planner *planner, const struct plan_scan *scan,
                               const struct bound_aggregate *aggregate, struct plan_scan **out) {
    struct expr *column = aggregate->args[0];
    bool is_decided = scan->filter_count + scan->pushed_count == 0 && !scan->path->skips;
    struct access_path *path = is_decided ? path_by(planner, scan->path, column->column) : NULL;
    struct scan_goal want = {.table = (struct bound_table *)(uintptr_t)scan->bound,
                             .known = slots_new(planner),
                             .row_slot = UINT32_MAX};
    double matching_rows = 0;
    if (path == NULL) {
        path = path_by_cost(planner, scan, column);
        if (path == NULL) return STATUS_NOT_FOUND;
        want = *scan->want;
        matching_rows = scan->matching_rows;
    } else {
        path->rows = 1;
    }
    enum status status = plan_scan_with(planner, &want, path, out);
    if (status != STATUS_OK) return status;
    uint32_t part = 0;
    bool falls = plan_path_order(path, column->column, &part) == PATH_DESCENDING;
    (*out)->order = SCAN_INDEX_ORDER;
    (*out)->matching_rows = matching_rows;
    (*out)->is_descending = (aggregate_kind_of(aggregate) == AGGREGATE_KIND_MAX) != falls;
    return STATUS_OK;
}

static struct plan_node *node_of_end(struct planner *planner, const struct plan_node *whole,
                                     struct plan_scan *scan) {
    struct plan_node *node = node_new(planner, PLAN_SCAN, NULL);
    node->scan = scan;
    node->slots = whole->slots;
    node->slot_count = whole->slot_count;
    node->rows = node->cost = 1;
    const struct column_type type = column_type_bigint(0);
    struct expr *one = expr_constant(planner->arena, value_of_int(1), &type);
    if (scan->filter_count == 0) {
        scan->limit = one;
        plan_gather_first_rows(planner, node);
        return node;
    }
    struct plan_node *limit = node_new(planner, PLAN_LIMIT, node);
    limit->limit.limit = one;
    plan_mark_may_stop_early(limit);
    return limit;
}

/* Returns the UNION ALL of the one-row scans in `ends`. */
static struct plan_node *node_of_ends(struct planner *planner, const struct plan_group *group,
                                      struct plan_node **ends) {
    uint32_t count = group->aggregate_count;
    struct plan_node *node = node_new(planner, PLAN_SET, ends[0]);
    struct bound_item *items = arena_array(planner->arena, struct bound_item, count);
    node->input = NULL;
    node->set.arms = arena_array(planner->arena, struct plan_set_arm, count);
    node->set.arm_count = node->set.item_count = count;
    node->set.items = items;
    node->set.is_of_one_table = 1;
    for (uint32_t i = 0; i < count; i++) {
        struct expr *column = group->aggregates[i].args[0];
        struct plan_query *query = arena_new(planner->arena, struct plan_query);
        items[i] = (struct bound_item){.expr = column, .type = column->type, .slot = column->slot};
        *query = (struct plan_query){.root = ends[i], .items = items, .item_count = count};
        node->set.arms[i] =
            (struct plan_set_arm){.op = i == 0 ? ARM_FIRST : ARM_UNION, .is_all = 1, .plan = query};
    }
    return node;
}

bool plan_min_max(struct planner *planner, struct plan_node *grouped) {
    if (!rule_is_on(planner, RULE_INDEX_ENDS) || !may_read_ends(planner, grouped)) return false;
    const struct plan_group *group = grouped->group;
    uint32_t count = group->aggregate_count, scan_count = planner->scan_count;
    struct plan_node **ends = arena_array(planner->arena, struct plan_node *, count);
    for (uint32_t i = 0; i < count; i++) {
        struct plan_scan *scan;
        enum status status =
            scan_of_end(planner, grouped->input->scan, &group->aggregates[i], &scan);
        if (status != STATUS_OK) {
            planner->scan_count = scan_count;
            return false;
        }
        ends[i] = node_of_end(planner, grouped->input, scan);
    }
    rule_fired(planner, RULE_INDEX_ENDS);
    planner->scan_count--; /* the original scan is dropped */
    grouped->input->scan->is_gathered = 0;
    const struct plan_gate gate = grouped->input->gate;
    grouped->input = count == 1 ? ends[0] : node_of_ends(planner, group, ends);
    grouped->input->gate = gate;
    return true;
}
