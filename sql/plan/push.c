/* plan/push.c: pushes aggregation and ORDER BY .. LIMIT (top-N) down to the shards.
 *
 *     GROUP > SCAN           each request returns its groups with partial aggregates, and GROUP
 *                            merges those that have equal keys
 *     SORT .. LIMIT > SCAN   each request returns its first limit + offset rows, and SORT picks
 *                            the first of all these
 *
 *   (PUSH-1) The scan must take no locks and leave no condition or VIRTUAL column for the SQL
 *       daemon to evaluate.
 *   (PUSH-2) Aggregate arguments and sort keys must be plain columns or numeric expressions that
 *       the shards can evaluate. A group key may also be a computed date or short string.
 *   (PUSH-3) The arguments of COUNT, SUM and AVG with DISTINCT become further group keys in the
 *       shards. GROUP removes the duplicates that remain, because they come from several replies.
 *   - The row of a group must fit into a message whatever its values are, which rules out several
 *     long strings.
 *   - A partial result is exact wherever SQL's result is. Sums of integers and decimals have 65
 *     digits, and AVG is sent as a sum and a count.
 */
#include "cluster/statistics.h"
#include "sql/expr/aggregate.h"
#include "sql/expr/function.h"
#include "sql/expr/node.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#define COLD_SHARE_MIN         0.25 /* With fewer cold rows, the primary key is the faster scan. */
#define COMPUTED_KEY_BYTES_MAX 65536

bool plan_scan_may_push(const struct planner *planner, const struct plan_scan *scan) {
    /* Only the SQL daemon can drop a second row with the same unique key (SCAN-14). */
    if (scan->path->kind == ACCESS_POINT && scan->path->index != 0) return false;
    if (access_is_null_safe_key(scan->path)) return false;
    return planner->modify == NULL && scan->filter_count == 0 && scan->row_slot == UINT32_MAX &&
           scan->limit == NULL && scan->bound->lock_mode == LOCK_NONE && !scan->is_grouped &&
           !scan->is_top && !scan->is_gathered && !scan->is_streamed &&
           scan->bound->virtuals == NULL;
}

static bool scan_may_push(const struct planner *planner, const struct plan_node *node) {
    return node->kind == PLAN_SCAN && plan_scan_may_push(planner, node->scan);
}

/* Returns whether the expression is a column of the scan that the shards can group and sort by
 * (PUSH-2). */
static bool is_column_of(const struct planner *planner, const struct expr *expr,
                         const struct plan_scan *scan) {
    if (expr->kind != EXPR_COLUMN || expr->type.kind == COLUMN_JSON) return false;
    if (expr->table == scan->bound) return true;
    if (planner->joins_program == NULL || !expr_is_joined(expr, planner->joins_program))
        return false;
    /* A rewrite may have made the column up. */
    const struct bound_column *column =
        expr->column < expr->table->column_count ? expr->table->columns[expr->column] : NULL;
    return column != NULL && column->slot == expr->slot;
}

static bool is_summed_exactly(const struct column_type *type) {
    return column_kind_is_integer(type->kind) || type->kind == COLUMN_DECIMAL ||
           column_kind_is_real(type->kind);
}

/* Returns whether the type is ENUM or SET. The shards order these by number, but MIN and MAX
 * compare them by name. */
static bool is_named(const struct column_type *type) {
    return type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
}

/* Returns whether the expression is numeric and the shards can compute it, as in SUM(price * (1 -
 * discount)). */
static bool is_number_of(struct planner *planner, struct expr *expr, const struct plan_scan *scan) {
    bool is_real = column_kind_is_real(expr->type.kind);
    /* A FLOAT or DOUBLE with a fixed number of decimals would be rounded when the shard encodes it.
     */
    if (is_real && expr->type.scale < SCALE_NOT_FIXED) return false;
    return is_summed_exactly(&expr->type) && expr->places == PLACES_OF_TYPE &&
           plan_is_pushable(planner, scan->bound, expr);
}

/* Returns whether the shards can group by the expression (PUSH-2). */
static bool key_may_push(struct planner *planner, struct expr *key, const struct plan_scan *scan) {
    if (key->kind == EXPR_COLUMN) return is_column_of(planner, key, scan);
    if (!rule_is_on(planner, RULE_GROUP_EXPRESSION_PUSHDOWN)) return false;
    const struct column_type *type = &key->type;
    const bool is_date = type->kind == COLUMN_DATE || type->kind == COLUMN_DATETIME;
    const bool is_short_string =
        column_kind_is_string(type->kind) && column_type_bytes_max(type) <= COMPUTED_KEY_BYTES_MAX;
    if (is_date || is_short_string) return plan_is_computable(planner, scan->bound, key);
    /* Such a result may have more digits than its type, to which a shard would clamp it. */
    if (type->kind == COLUMN_DECIMAL && type->precision >= DECIMAL_PRECISION_MAX) return false;
    return is_number_of(planner, key, scan);
}

static bool distinct_may_push(struct planner *planner, const struct bound_aggregate *aggregate,
                              const struct plan_scan *scan) {
    if (!rule_is_on(planner, RULE_DISTINCT_PUSHDOWN) || !aggregate_can_defer_distinct(aggregate))
        return false;
    for (uint32_t i = 0; i < aggregate->arg_count; i++) {
        struct expr *arg = aggregate->args[i];
        /* The shards compare in the collation of the type, and the aggregate in its own. */
        if (column_kind_is_string(arg->type.kind) && arg->collation != arg->type.collation)
            return false;
        if (!key_may_push(planner, arg, scan)) return false;
    }
    return true;
}

static bool aggregate_may_push(struct planner *planner, const struct bound_aggregate *aggregate,
                               const struct plan_scan *scan) {
    if (aggregate->is_distinct) return distinct_may_push(planner, aggregate, scan);
    if (aggregate->arg_count > 1) return false;
    enum aggregate_kind kind = aggregate_kind_of(aggregate);
    if (aggregate->arg_count == 0) return kind == AGGREGATE_KIND_COUNT;
    struct expr *arg = aggregate->args[0], stored = *arg;
    const bool is_base =
        arg->kind == EXPR_COLUMN && arg->table != NULL && arg->table->kind == BOUND_BASE;
    if (is_base) stored.eval = expr_eval_slot; /* The shards keep a TIMESTAMP in UTC. */
    if (!is_column_of(planner, &stored, scan) && !is_number_of(planner, arg, scan)) return false;
    switch (kind) {
    case AGGREGATE_KIND_COUNT: return true;
    case AGGREGATE_KIND_ANY_VALUE:
        /* With ONLY_FULL_GROUP_BY off, applications expect an ungrouped column to come from the
         * group's first row, as in MySQL. No shard knows whether it has that row, so the aggregate
         * is then not pushed down. */
        return (is_base || arg->type.kind != COLUMN_TIMESTAMP) &&
               !planner->input->bound->has_ungrouped_columns;
    case AGGREGATE_KIND_SUM:
    case AGGREGATE_KIND_AVG: return is_summed_exactly(&arg->type);
    case AGGREGATE_KIND_MIN:
    case AGGREGATE_KIND_MAX: /* UTC has the order of local time only in a fixed time zone. */
        return !is_named(&arg->type) &&
               (arg->type.kind != COLUMN_TIMESTAMP ||
                (arg->eval == expr_eval_timestamp && rule_is_on(planner, RULE_TIMESTAMP_KEYS)));
    case AGGREGATE_KIND_BIT_AND:
    case AGGREGATE_KIND_BIT_OR:
    case AGGREGATE_KIND_BIT_XOR:
    case AGGREGATE_KIND_GROUP_CONCAT:
    case AGGREGATE_KIND_STD_POP:
    case AGGREGATE_KIND_STD_SAMP:
    case AGGREGATE_KIND_VAR_POP:
    case AGGREGATE_KIND_VAR_SAMP:
    case AGGREGATE_KIND_COLLECT:
    case AGGREGATE_KIND_JSON_ARRAY:
    case AGGREGATE_KIND_JSON_OBJECT: return false;
    }
    UNREACHABLE();
}

/* Returns the position of `expr` among the shards' group keys, or their count if it is none. */
static uint32_t push_find_key(const struct scan_push *push, const struct expr *expr) {
    uint32_t place = 0;
    while (place < push->key_count && !expr_equal(push->keys[place], expr)) place++;
    return place;
}

/* Lists the keys by which the shards group (PUSH-3). Returns false if there are too many. */
static bool push_list_keys(struct planner *planner, struct scan_push *push) {
    const struct plan_group *group = push->group;
    uint32_t count = group->key_count;
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        if (group->aggregates[i].is_distinct) count += group->aggregates[i].arg_count;
    if (count > group->key_count && count > PLAN_KEYS_COMPARED_MAX) return false;
    push->keys = arena_array(planner->arena, struct expr *, count + 1);
    for (uint32_t i = 0; i < group->key_count; i++) push->keys[push->key_count++] = group->keys[i];
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        const struct bound_aggregate *aggregate = &group->aggregates[i];
        for (uint32_t k = 0; aggregate->is_distinct && k < aggregate->arg_count; k++)
            if (push_find_key(push, aggregate->args[k]) == push->key_count)
                push->keys[push->key_count++] = aggregate->args[k];
    }
    return true;
}

static bool group_may_push(struct planner *planner, const struct scan_push *push,
                           const struct plan_scan *scan) {
    const struct plan_group *group = push->group;
    uint64_t bytes_max = 0; /* the largest possible size of a result row */
    if (group->has_rollup || group->has_level) return false;
    for (uint32_t i = 0; i < group->key_count; i++)
        if (!key_may_push(planner, group->keys[i], scan)) return false;
    for (uint32_t i = 0; i < push->key_count; i++)
        bytes_max += column_type_bytes_max(&push->keys[i]->type);
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        const struct bound_aggregate *aggregate = &group->aggregates[i];
        if (!aggregate_may_push(planner, aggregate, scan)) return false;
        bytes_max += column_type_bytes_max(&aggregate->type);
    }
    if (bytes_max > MESSAGE_BYTES_MAX / 2) return false;
    return group->key_count + group->aggregate_count > 0;
}

static bool push_has_computed_key(const struct scan_push *push) {
    for (uint32_t i = 0; i < push->key_count; i++)
        if (push->keys[i]->kind != EXPR_COLUMN) return true;
    return false;
}

static bool group_has_distinct(const struct plan_group *group) {
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        if (group->aggregates[i].is_distinct) return true;
    return false;
}

/* Returns whether a grouping with computed keys or DISTINCT aggregates is better left to the SQL
 * daemon, if the shards would have to hash it. */
static bool push_gains_nothing(struct planner *planner, const struct scan_push *push,
                               const struct plan_scan *scan) {
    const bool has_distinct = group_has_distinct(push->group);
    if (!has_distinct && !push_has_computed_key(push)) return false;
    /* The groups of a small table then come in the order of their first rows, as on InnoDB. */
    if (scan->path->rows <= ASSUMED_TABLE_ROWS)
        return push->group->key_count > 0 && !planner->has_order;
    return has_distinct && plan_pushed_group_count(planner, scan, push) >
                               MAX(SHARD_GROUPS_MAX, scan->path->rows / 2);
}

struct expr *plan_pushed_key(struct planner *planner, const struct plan_scan *scan, uint32_t place,
                             struct expr *key) {
    if (key->kind == EXPR_COLUMN) return key;
    struct expr *value = plan_group_order(planner, key, scan->columns[place]->slot).expr;
    value->flags |= EXPR_NULLABLE;
    value->origin = key;
    return value;
}

/* Lets GROUP take its computed keys and DISTINCT arguments from the shards. */
static void group_read_pushed_keys(struct planner *planner, struct plan_group *group,
                                   const struct plan_scan *scan, const struct scan_push *push) {
    struct expr **keys = arena_array(planner->arena, struct expr *, group->key_count + 1);
    for (uint32_t i = 0; i < group->key_count; i++)
        keys[i] = plan_pushed_key(planner, scan, i, group->keys[i]);
    struct bound_aggregate *aggregates =
        arena_array(planner->arena, struct bound_aggregate, group->aggregate_count + 1);
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        aggregates[i] = group->aggregates[i];
        if (!aggregates[i].is_distinct) continue;
        aggregates[i].args = arena_array(planner->arena, struct expr *, aggregates[i].arg_count);
        for (uint32_t k = 0; k < aggregates[i].arg_count; k++) {
            struct expr *arg = group->aggregates[i].args[k];
            aggregates[i].args[k] = plan_pushed_key(planner, scan, push_find_key(push, arg), arg);
        }
    }
    group->keys = keys;
    group->aggregates = aggregates;
}

/* Lets the aggregation of a whole table scan its narrowest index that has the needed columns, if
 * many of the rows would have to be read from disk. */
static void scan_prefer_narrow_index(struct planner *planner, struct plan_scan *scan) {
    const struct access_path *whole = scan->path;
    if (whole->kind != ACCESS_FULL || whole->index != 0 || scan->want == NULL ||
        whole->cold_row_cost < COST_COLD_ROW * COLD_SHARE_MIN)
        return;
    const struct access_input input = plan_access_input(planner, scan->want);
    const struct table_definition *definition = input.base->definition;
    uint64_t least_bytes = input.statistics->bytes / MAX(input.statistics->rows, (uint64_t)1);
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->kind != INDEX_ORDERED || !access_allows_index(&input, i) ||
            !cost_index_suffices(scan->bound, i))
            continue;
        uint64_t bytes = 0;
        for (uint32_t k = 0; k < index->part_count; k++)
            bytes += column_type_bytes_max(&definition->columns[index->parts[k].column].type);
        if (bytes >= least_bytes) continue;
        least_bytes = bytes;
        scan->path = access_of_index(&input, i);
    }
}

void plan_push_group(struct planner *planner, struct plan_node *grouped) {
    struct plan_node *node = grouped->input;
    struct plan_group *group = grouped->group;
    if (!rule_is_on(planner, RULE_AGGREGATE_PUSHDOWN) || !scan_may_push(planner, node)) return;
    struct scan_push push = {.group = group};
    if (!push_list_keys(planner, &push) || !group_may_push(planner, &push, node->scan)) return;
    struct access_path *ordered = plan_group_path(planner, node->scan, &push);
    if (ordered == NULL && push_gains_nothing(planner, &push, node->scan)) return;
    push.has_ordered_groups = ordered != NULL;
    group->partials = arena_array(planner->arena, struct plan_partial, group->aggregate_count + 1);
    if (plan_scan_push(planner, node->scan, &push) != STATUS_OK) {
        group->partials = NULL;
        return;
    }
    rule_fired(planner, RULE_AGGREGATE_PUSHDOWN);
    node->scan->is_grouped = 1;
    if (group_has_distinct(group)) rule_fired(planner, RULE_DISTINCT_PUSHDOWN);
    if (push_has_computed_key(&push)) {
        rule_fired(planner, RULE_GROUP_EXPRESSION_PUSHDOWN);
        group_read_pushed_keys(planner, group, node->scan, &push);
    }
    if (ordered != NULL)
        plan_group_in_order(planner, grouped, ordered, &push);
    else if (group->key_count == 0) /* Another index would change the order of the groups. */
        scan_prefer_narrow_index(planner, node->scan);
    node->slot_count = node->scan->column_count;
    node->slots = arena_array(planner->arena, uint32_t, node->slot_count + 1);
    for (uint32_t i = 0; i < node->slot_count; i++) node->slots[i] = node->scan->columns[i]->slot;
}

bool plan_may_push_joined_group(struct planner *planner, const struct bound_table *table,
                                const struct plan_group *group) {
    const struct plan_scan scan = {.bound = table};
    const struct scan_push push = {
        .group = group, .keys = group->keys, .key_count = group->key_count};
    return !group_has_distinct(group) && group_may_push(planner, &push, &scan);
}

bool plan_push_joined_group(struct planner *planner, struct plan_scan *scan,
                            struct plan_group *group) {
    struct scan_push push = {.group = group};
    if (!push_list_keys(planner, &push) || !group_may_push(planner, &push, scan)) return false;
    group->partials = arena_array(planner->arena, struct plan_partial, group->aggregate_count + 1);
    if (plan_scan_push(planner, scan, &push) != STATUS_OK) return false;
    group_read_pushed_keys(planner, group, scan, &push);
    return true;
}

/* ---- top-n ---- */

struct expr *plan_order_expr(struct planner *planner, const struct bound_select *select,
                             struct expr *expr) {
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        bool is_item = expr->kind == EXPR_SLOT && select->items[i].slot == expr->slot;
        if (is_item) expr = select->items[i].expr;
    }
    return plan_merged_expr(planner, expr);
}

const struct expr *plan_order_column(struct planner *planner, const struct bound_select *select,
                                     struct expr *expr) {
    expr = plan_order_expr(planner, select, expr);
    return expr->kind == EXPR_COLUMN ? expr : NULL;
}

/* Returns whether the shards can sort by the expression (PUSH-2). */
static bool order_may_push(struct planner *planner, const struct plan_scan *scan,
                           struct expr *expr) {
    if (expr->kind != EXPR_COLUMN) return is_number_of(planner, expr, scan);
    return is_column_of(planner, expr, scan) && expr->type.kind != COLUMN_TIMESTAMP;
}

bool plan_push_joined_top(struct planner *planner, struct plan_scan *scan,
                          const struct scan_push *push) {
    for (uint32_t i = 0; i < push->order_count; i++)
        if (!order_may_push(planner, scan, push->order_exprs[i])) return false;
    return plan_scan_push(planner, scan, push) == STATUS_OK;
}

static struct plan_node *below_first_subqueries(struct plan_node *node) {
    return node->kind == PLAN_APPLY && node->apply.is_first ? node->input : node;
}

/* Returns whether nothing but the sort and its PROJECT reads the columns of the scan below them. */
static bool is_only_reader(const struct planner *planner, const struct plan_node *sort,
                           const struct bound_select *select) {
    const struct bound_statement *bound = planner->input->bound;
    const struct plan_node *project = sort->input;
    if (bound->kind == BOUND_INSERT && bound->insert->reads_source_columns) return false;
    return project->kind == PLAN_PROJECT && project->project.items == select->items &&
           below_first_subqueries(project->input)->kind == PLAN_SCAN;
}

/* Pushes a top-N whose first key is a distance, and lets the select list take that from the shards.
 * The vectors then stay there, instead of filling the replies before the limit is reached. */
static enum status push_nearest(struct planner *planner, struct plan_node *sort,
                                struct plan_scan *scan, const struct scan_push *push) {
    struct plan_node *project = sort->input;
    struct expr *key = push->order_exprs[0];
    uint64_t *read = slots_new(planner);
    for (uint32_t i = 0; i < push->order_count; i++) expr_slots(push->orders[i].expr, read);
    for (uint32_t i = 0; i < project->project.count; i++)
        if (!expr_equal(project->project.items[i].expr, key))
            expr_slots(project->project.items[i].expr, read);
    struct plan_scan narrow = *scan;
    narrow.columns = arena_array(planner->arena, struct bound_column *, scan->column_count + 1);
    narrow.column_count = 0;
    for (uint32_t i = 0; i < scan->column_count; i++)
        if (scan->columns[i] != NULL && slots_have(read, scan->columns[i]->slot))
            narrow.columns[narrow.column_count++] = scan->columns[i];
    const uint32_t place = narrow.column_count;
    if (plan_scan_push(planner, &narrow, push) != STATUS_OK)
        return plan_scan_push(planner, scan, push);
    *scan = narrow;
    for (struct plan_node *node = project->input; node != NULL; node = node->input) {
        uint64_t *slots = node_slots(planner, node);
        slots_set(slots, scan->columns[place]->slot);
        node_set_slots(planner, node, slots);
    }
    struct bound_item *items =
        arena_array(planner->arena, struct bound_item, project->project.count);
    for (uint32_t i = 0; i < project->project.count; i++) {
        items[i] = project->project.items[i];
        if (expr_equal(items[i].expr, key))
            items[i].expr = plan_pushed_key(planner, scan, place, key);
    }
    project->project.items = items;
    return STATUS_OK;
}

void plan_push_top(struct planner *planner, struct plan_node *sort,
                   const struct bound_select *select) {
    struct plan_node *node = sort->input;
    while (node->kind == PLAN_PROJECT) node = below_first_subqueries(node->input);
    if (sort->sort.limit == NULL || select == NULL || !scan_may_push(planner, node)) return;
    if (!rule_is_on(planner, RULE_FIRST_ROWS_PUSHDOWN)) return;
    struct expr **exprs = arena_array(planner->arena, struct expr *, sort->sort.order_count + 1);
    for (uint32_t i = 0; i < sort->sort.order_count; i++) {
        exprs[i] = plan_order_expr(planner, select, sort->sort.order[i].expr);
        if (!order_may_push(planner, node->scan, exprs[i])) return;
    }
    const struct scan_push push = {
        .orders = sort->sort.order, .order_exprs = exprs, .order_count = sort->sort.order_count};
    const bool is_nearest = exprs[0]->type.kind == COLUMN_DOUBLE &&
                            expr_find_distance(exprs[0]) != NULL &&
                            is_only_reader(planner, sort, select);
    const enum status status = is_nearest ? push_nearest(planner, sort, node->scan, &push)
                                          : plan_scan_push(planner, node->scan, &push);
    if (status != STATUS_OK) return;
    rule_fired(planner, RULE_FIRST_ROWS_PUSHDOWN);
    node->scan->is_top = 1;
    node->scan->top_limit = sort->sort.limit;
    node->scan->top_offset = sort->sort.offset;
}
