/* plan/shard_join_consumer.c: decides whether a GROUP or SORT may take its rows from joins that run
 * in the shards.
 *
 * The shards return their results in no particular order. Applications rely on InnoDB's order even
 * where SQL promises none (SCAN-5), so these rules keep the results as they are without pushdown:
 *
 *   (SHARD-JOIN-CONSUMER-1) If the order of the joined rows can show in the groups, each group must
 *       lie within one of the shard keys that the scan names (SHARD-JOIN-3). Otherwise the scan
 *       must be so large that it would not keep that order anyway.
 *   (SHARD-JOIN-CONSUMER-2) The keys of a top-n sort must tell any two joined rows apart, because
 *       a sort leaves equal rows in the order of its input. A sort by DISTANCE is exempt, because
 *       MySQL 8.4 has no such order to keep.
 */
#include "sql/expr/aggregate.h"
#include "sql/expr/function.h"
#include "sql/expr/node.h"
#include "sql/plan/shard_join_private.h"

/* Returns the expression behind a sort key, if a PROJECT from `node` down to `end` computes it. */
static struct expr *key_resolve(struct expr *key, const struct plan_node *node,
                                const struct plan_node *end) {
    for (; node != end; node = node->input) {
        if (node->kind != PLAN_PROJECT || (key->kind != EXPR_SLOT && key->kind != EXPR_COLUMN))
            continue;
        for (uint32_t i = 0; i < node->project.count; i++) {
            const struct bound_item *item = &node->project.items[i];
            if (item->slot != key->slot || key->eval != expr_eval_slot ||
                item->expr->type.collation != key->type.collation)
                continue;
            key = item->expr;
            break;
        }
    }
    return key;
}

static bool is_first_apply(const struct plan_node *node) {
    return node->kind == PLAN_APPLY && node->apply.is_first && node->input != NULL;
}

/* ---- aggregates ---- */

/* Returns whether two values of the type may be equal although they look different. */
static bool has_equal_variants(const struct column_type *type) {
    if (column_kind_is_string(type->kind)) return type->collation != COLLATION_BINARY;
    return column_kind_is_real(type->kind) || type->kind == COLUMN_JSON;
}

static bool aggregate_shows_order(const struct bound_aggregate *aggregate) {
    const enum aggregate_kind kind = aggregate_kind_of(aggregate);
    /* The type also covers a sum of doubles, whose rounding depends on the order. */
    return kind == AGGREGATE_KIND_ANY_VALUE ||
           (kind != AGGREGATE_KIND_COUNT && has_equal_variants(&aggregate->type));
}

static bool sort_has_slot(const struct plan_node *sort, const struct plan_node *grouped,
                          uint32_t slot) {
    for (uint32_t i = 0; sort != NULL && i < sort->sort.order_count; i++) {
        const struct expr *key = key_resolve(sort->sort.order[i].expr, sort->input, grouped);
        if (key->kind == EXPR_SLOT && key->slot == slot && key->eval == expr_eval_slot) return true;
    }
    return false;
}

/* `sort` is the SORT that gets the groups, or NULL. */
static bool groups_show_order(const struct planner *planner, const struct plan_node *grouped,
                              const struct plan_node *sort) {
    const struct plan_group *group = grouped->group;
    if (group->key_count > 0 && !planner->input->bound->is_deterministic) return true;
    for (uint32_t i = 0; i < group->key_count; i++)
        if (has_equal_variants(&group->keys[i]->type) ||
            !sort_has_slot(sort, grouped, group->key_slots[i]))
            return true;
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        if (aggregate_shows_order(&group->aggregates[i])) return true;
    return false;
}

/* Returns whether the shards may group by the arguments of the DISTINCT aggregates too (PUSH-3).
 * That pays only for few keys, and adds the rows to the other aggregates in another order. */
static bool distinct_may_join(const struct join_chain *chain, const struct plan_group *group) {
    bool has_distinct = false, may = chain->named_keys != KEYS_UNNAMED;
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        const struct bound_aggregate *aggregate = &group->aggregates[i];
        has_distinct |= aggregate->is_distinct;
        may &= !aggregate_shows_order(aggregate) ||
               aggregate_kind_of(aggregate) == AGGREGATE_KIND_ANY_VALUE;
        for (uint32_t k = 0; aggregate->is_distinct && k < aggregate->arg_count; k++)
            may &= aggregate->args[k]->kind == EXPR_COLUMN;
    }
    return may || !has_distinct;
}

/* Returns whether a shard joins the rows of one key in the order of the compiled joins'
 * operators. */
static bool steps_keep_order(const struct plan_shard_join *plan) {
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_shard_step *step = &plan->steps[i];
        if (step->inner.table == NULL ||
            (table_shares_shard_keys(step->inner.table) &&
             step->inner.index != step->node->inner->scan->path->index))
            return false;
    }
    return table_is_one_fragment(plan->outer->scan->bound->base);
}

/* Returns whether all rows of co-located joins have that part of their shard key in the
 * expression. */
static bool is_shard_key_part(const struct plan_shard_join *plan, const struct expr *key,
                              uint32_t part) {
    if (key->kind != EXPR_COLUMN) return false;
    bool is_joined = key->table == plan->outer->scan->bound;
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_node *node = plan->steps[i].node;
        is_joined |= node->join->kind == JOIN_INNER && node->inner->scan->bound == key->table;
    }
    return is_joined && key->table->base->partition_key->parts[part].column == key->column;
}

/* Lists the group keys by which a stable sort puts the shards' groups into the order of the scan.
 * Returns false unless the scan is ordered by the shard key, and each group has only one. */
static bool find_key_order(const struct join_chain *chain, const struct plan_group *group,
                           struct plan_node *sort_out) {
    const struct access_path *path = chain->plan->outer->scan->path;
    const struct key_layout *key = path->table->partition_key,
                            *index = path->table->index_keys[path->index];
    struct bound_order *order =
        arena_array(chain->planner->arena, struct bound_order, key->part_count);
    sort_out->sort.order = order;
    for (uint32_t part = 0; chain->named_keys == KEYS_LIST && part < key->part_count; part++) {
        if (part >= path->used_columns || index->parts[part].column != key->parts[part].column)
            return false;
        if (access_part_is_single(path, part)) continue;
        uint32_t i = 0;
        while (i < group->key_count && !is_shard_key_part(chain->plan, group->keys[i], part)) i++;
        if (i == group->key_count) return false;
        *order = plan_group_order(chain->planner, group->keys[i], group->key_slots[i]);
        order++->is_descending = (index->parts[part].flags & INDEX_PART_DESCENDING) != 0;
        sort_out->sort.order_count++;
    }
    return true;
}

/* Turns the GROUP into a SORT of its groups, because its parent is not known here. */
static void sort_groups(struct planner *planner, struct plan_node *grouped,
                        const struct plan_node *order) {
    struct plan_node *moved = node_new(planner, PLAN_GROUP, grouped);
    moved->group = grouped->group;
    moved->input = grouped->input;
    grouped->kind = PLAN_SORT;
    grouped->input = moved;
    grouped->sort = order->sort;
}

static void push_below_group(struct planner *planner, struct plan_node *grouped,
                             const struct plan_node *sort) {
    struct plan_node *above = is_first_apply(grouped->input) ? grouped->input : grouped;
    struct join_chain chain;
    if (!join_chain_open(&chain, planner, above->input)) return;
    struct plan_shard_join *plan = chain.plan;
    const bool is_small = plan->outer->scan->path->rows <= SHARD_JOIN_ORDERED_ROWS_MAX;
    plan->shows_order = groups_show_order(planner, grouped, sort);
    if (plan->shows_order && is_small && chain.named_keys == KEYS_UNNAMED) return;
    plan->joined = *plan->outer->scan;
    plan->group = *grouped->group;
    if (!distinct_may_join(&chain, grouped->group) || !join_chain_compile(&chain, NULL)) return;
    struct plan_node order = {.sort.order_count = 0};
    if (plan->shows_order && chain.named_keys != KEYS_UNNAMED && steps_keep_order(plan))
        plan->shows_order = !find_key_order(&chain, grouped->group, &order);
    if (plan->shows_order && is_small) return;
    const struct column_type type = column_type_bigint(0);
    const struct bound_column *is_partial = plan_slot_new(planner, plan->joined.bound, &type);
    if (is_partial == NULL) return;
    plan->is_partial_slot = is_partial->slot;
    plan->joined.is_grouped = 1;
    grouped->group->shard_join = plan;
    above->input = join_chain_finish(&chain);
    if (!plan->shows_order && order.sort.order_count > 0) sort_groups(planner, grouped, &order);
    if (above == grouped) return;
    uint64_t *slots = node_slots(planner, above); /* The GROUP spills its input's slots. */
    slots_add(planner, slots, node_slots(planner, above->input));
    node_set_slots(planner, above, slots);
}

/* ---- top-n ---- */

static bool step_returns_columns(const struct plan_shard_step *step) {
    return step->node->join->kind == JOIN_INNER || step->node->join->kind == JOIN_LEFT;
}

/* Adds all of a table's columns to `fixed` if that has its primary key, and returns whether so. */
static bool fix_table(const struct bound_table *table, uint64_t *fixed) {
    const struct key_layout *primary = table->base->index_keys[0];
    for (uint32_t i = 0; i < primary->part_count; i++) {
        const uint32_t column = primary->parts[i].column;
        if (column >= table->column_count || table->columns[column] == NULL ||
            !slots_have(fixed, table->columns[column]->slot))
            return false;
    }
    slots_of_table(table, fixed);
    return true;
}

/* Adds the columns to `fixed` that a join's equalities derive from those that it has. A left join
 * derives nothing about its outer side, because it returns rows for which they do not hold. */
static void fix_equal_columns(const struct plan_node *node, uint64_t *fixed) {
    const struct bound_table *inner = node->inner->scan->bound;
    for (uint32_t i = 0; i < node->join->condition_count; i++) {
        const struct expr *condition = node->join->conditions[i];
        for (uint32_t side = 0; condition->kind == EXPR_COMPARE && side < 2; side++) {
            const struct expr *own = condition->args[side];
            if (own->kind != EXPR_COLUMN || own->table != inner) continue;
            const struct expr *other = plan_equated_column(condition, inner, own->column);
            if (other == NULL) continue;
            if (slots_have(fixed, other->slot)) slots_set(fixed, own->slot);
            if (slots_have(fixed, own->slot) && node->join->kind == JOIN_INNER)
                slots_set(fixed, other->slot);
        }
    }
}

/* Returns whether the sort keys determine the row of every table (SHARD-JOIN-CONSUMER-2). */
static bool order_is_total(const struct join_chain *chain, const struct scan_push *push) {
    const struct plan_shard_join *plan = chain->plan;
    uint64_t *fixed = slots_new(chain->planner);
    for (uint32_t i = 0; i < push->order_count; i++)
        if (push->order_exprs[i]->kind == EXPR_COLUMN) slots_set(fixed, push->order_exprs[i]->slot);
    bool is_total = false;
    for (uint32_t round = 0; round <= 2 * plan->step_count && !is_total; round++) {
        is_total = fix_table(plan->outer->scan->bound, fixed);
        for (uint32_t i = 0; i < plan->step_count; i++) {
            const struct plan_node *node = plan->steps[i].node;
            if (!step_returns_columns(&plan->steps[i])) continue;
            if (node->inner->kind != PLAN_SCAN) return false;
            fix_equal_columns(node, fixed);
            is_total &= fix_table(node->inner->scan->bound, fixed);
        }
    }
    return is_total;
}

/* Returns whether computing the items for fewer rows loses no error, warning or side effect. That
 * holds for a sort key too, because the shards compute it for every row. */
static bool items_are_plain(const struct plan_node *project, const struct scan_push *push) {
    for (uint32_t i = 0; i < project->project.count; i++) {
        const struct expr *expr = project->project.items[i].expr;
        bool is_plain = expr->kind == EXPR_COLUMN || expr->kind == EXPR_CONSTANT ||
                        expr->kind == EXPR_PARAMETER;
        for (uint32_t k = 0; k < push->order_count; k++) is_plain |= push->order_exprs[k] == expr;
        if (!is_plain) return false;
    }
    return true;
}

static void columns_add(struct plan_scan *joined, const struct plan_scan *scan) {
    for (uint32_t i = 0; i < scan->column_count; i++)
        if (scan->columns[i] != NULL) joined->columns[joined->column_count++] = scan->columns[i];
}

/* Returns the slots that the sort keeps, and those that it and its PROJECTs read. */
static uint64_t *slots_sorted(const struct join_chain *chain, const struct plan_node *sort) {
    uint64_t *read = node_slots(chain->planner, sort);
    for (uint32_t i = 0; i < sort->sort.order_count; i++)
        expr_slots(sort->sort.order[i].expr, read);
    for (const struct plan_node *node = sort; node != chain->top; node = node->input)
        for (uint32_t i = 0; node->kind == PLAN_PROJECT && i < node->project.count; i++)
            expr_slots(node->project.items[i].expr, read);
    return read;
}

/* Lets plan->joined return the columns of all tables. Returns false if the sort needs a value of an
 * inner side that is no table. */
static bool columns_list(const struct join_chain *chain, const struct plan_node *sort) {
    struct plan_shard_join *plan = chain->plan;
    uint32_t count = plan->outer->scan->column_count;
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct plan_node *inner = plan->steps[i].node->inner;
        if (!step_returns_columns(&plan->steps[i])) continue;
        if (inner->kind == PLAN_SCAN)
            count += inner->scan->column_count;
        else if (slots_intersect(chain->planner, node_slots(chain->planner, inner),
                                 slots_sorted(chain, sort)))
            return false;
    }
    plan->joined.columns = arena_array(chain->planner->arena, struct bound_column *, count + 1);
    plan->joined.column_count = 0;
    columns_add(&plan->joined, plan->outer->scan);
    for (uint32_t i = 0; i < plan->step_count; i++)
        if (step_returns_columns(&plan->steps[i]) && plan->steps[i].node->inner->kind == PLAN_SCAN)
            columns_add(&plan->joined, plan->steps[i].node->inner->scan);
    return true;
}

static void push_below_sort(struct planner *planner, struct plan_node *sort) {
    const uint32_t order_count = sort->sort.order_count;
    if (sort->sort.limit == NULL || sort->sort.is_distinct || sort->sort.presorted_count > 0 ||
        order_count > PLAN_KEYS_COMPARED_MAX)
        return;
    struct plan_node *above = sort;
    while (above->input->kind == PLAN_PROJECT || is_first_apply(above->input)) above = above->input;
    struct join_chain chain;
    if (!join_chain_open(&chain, planner, above->input)) return;
    const struct scan_push push = {.orders = sort->sort.order,
                                   .order_exprs =
                                       arena_array(planner->arena, struct expr *, order_count + 1),
                                   .order_count = order_count};
    for (uint32_t i = 0; i < order_count; i++)
        push.order_exprs[i] = key_resolve(sort->sort.order[i].expr, sort->input, chain.top);
    for (const struct plan_node *node = sort; node != chain.top; node = node->input)
        if (node->kind == PLAN_PROJECT && !items_are_plain(node, &push)) return;
    if (expr_find_distance(push.order_exprs[0]) == NULL && !order_is_total(&chain, &push)) return;
    struct plan_scan *joined = &chain.plan->joined;
    *joined = *chain.plan->outer->scan;
    if (!columns_list(&chain, sort) || !join_chain_compile(&chain, &push)) return;
    joined->is_top = 1;
    joined->top_limit = sort->sort.limit;
    joined->top_offset = sort->sort.offset;
    above->input = join_chain_finish(&chain);
}

/* ---- both ---- */

void plan_push_joins_below(struct planner *planner, struct plan_node *node) {
    const struct plan_node *sort = node->kind == PLAN_SORT ? node : NULL;
    if (sort != NULL && rule_is_on(planner, RULE_FIRST_ROWS_PUSHDOWN))
        push_below_sort(planner, node);
    if (sort != NULL) node = node->input;
    while (sort != NULL && (node->kind == PLAN_PROJECT || node->kind == PLAN_FILTER))
        node = node->input;
    if (node->kind == PLAN_GROUP && rule_is_on(planner, RULE_AGGREGATE_PUSHDOWN))
        push_below_group(planner, node, sort);
}
