/* plan/verify.c: verifies the data flow and the pointers of a finished plan.
 *
 * An unfilled slot holds NULL or a value of an earlier row, so a plan that reads one gives a wrong
 * answer without an error, and only for some data. The verifier finds such a plan with any data.
 *
 *   (VERIFY-1) An expression reads only slots that are filled before it is evaluated. In
 *       particular, the bounds and parameters of a scan read no column of that scan.
 *   (VERIFY-2) Every operator, access path and expression lies in the allocated part of the plan's
 *       arena. Nothing points into the planner's scratch arena, whose contents die earlier.
 *
 * The method is definite assignment analysis, as in a compiler. The walk follows the order of
 * execution, and keeps a stack of the filled slots. After a node, only the slots that it lists
 * remain filled (SQL-PLAN-1). The verifier shares no code with the planner's own sets of slots,
 * because it would then share their faults.
 */
#include "sql/plan/verify.h"

#include "base/arena_ranges.h"
#include "sql/plan/bundle.h"
#include "sql/plan/private.h"

#define STEPS_PER_TURN 8192

struct verifier {
    struct arena *arena, scratch;
    struct arena_ranges allocated;
    struct waiter *waiter;
    uint64_t step_count;
    uint32_t slot_count;
    bool *is_filled;  /* by slot */
    uint32_t *filled; /* The filled slots, in the order in which they were filled. */
    uint32_t filled_count;
    bool *is_visited; /* By node number, so that the references to a CTE verify it only once. */
    const char *violation;
};

/* The slots that a node has filled when it returns a row. */
struct output {
    const uint32_t *slots;
    uint32_t count;
};

static struct output verify_node(struct verifier *verifier, const struct plan_node *node);

/* ---- slots and pointers ---- */

static void count_step(struct verifier *verifier) {
    if (++verifier->step_count % STEPS_PER_TURN == 0)
        waiter_count(verifier->waiter, WAIT_TURN_BYTES);
}

/* Returns whether the walk may follow the pointer, which may be NULL (VERIFY-2). */
static bool verify_pointer(struct verifier *verifier, const void *pointer, const char *name) {
    count_step(verifier);
    if (pointer == NULL || verifier->violation != NULL) return false;
    if (arena_ranges_contain(&verifier->allocated, pointer)) return true;
    verifier->violation =
        arena_printf(verifier->arena, "%s lies outside the plan's arena (VERIFY-2)", name);
    return false;
}

static void verify_slot(struct verifier *verifier, uint32_t slot, const char *name) {
    if (verifier->violation != NULL) return;
    if (slot < verifier->slot_count && verifier->is_filled[slot]) return;
    verifier->violation =
        arena_printf(verifier->arena, "%s reads the unfilled slot %u (VERIFY-1)", name, slot);
}

/* Fills a slot. UINT32_MAX stands for none. */
static void fill(struct verifier *verifier, uint32_t slot) {
    count_step(verifier);
    if (slot == UINT32_MAX) return;
    CHECK(slot < verifier->slot_count);
    if (!verifier->is_filled[slot]) verifier->filled[verifier->filled_count++] = slot;
    verifier->is_filled[slot] = true;
}

static void fill_output(struct verifier *verifier, struct output output) {
    for (uint32_t i = 0; i < output.count; i++) fill(verifier, output.slots[i]);
}

static void fill_columns(struct verifier *verifier, struct bound_column *const *columns,
                         uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (columns[i] != NULL) fill(verifier, columns[i]->slot);
}

static void fill_table(struct verifier *verifier, const struct bound_table *table) {
    fill_columns(verifier, table->columns, table->column_count);
}

/* Empties the slots that were filled after filled_count was `mark`. */
static void unfill(struct verifier *verifier, uint32_t mark) {
    while (verifier->filled_count > mark)
        verifier->is_filled[verifier->filled[--verifier->filled_count]] = false;
}

/* ---- expressions ---- */

static void verify_expr(struct verifier *verifier, const struct expr *expr, const char *name) {
    if (!verify_pointer(verifier, expr, name)) return;
    if (expr->kind == EXPR_COLUMN || expr->kind == EXPR_SLOT || expr->kind == EXPR_VALUES)
        verify_slot(verifier, expr->slot, name);
    if (expr->arg_count == 0 || !verify_pointer(verifier, expr->args, name)) return;
    for (uint32_t i = 0; i < expr->arg_count; i++) verify_expr(verifier, expr->args[i], name);
}

static void verify_exprs(struct verifier *verifier, struct expr *const *exprs, uint32_t count,
                         const char *name) {
    if (count == 0 || !verify_pointer(verifier, exprs, name)) return;
    for (uint32_t i = 0; i < count; i++) verify_expr(verifier, exprs[i], name);
}

static void verify_order(struct verifier *verifier, const struct bound_order *order,
                         uint32_t count) {
    if (count == 0 || !verify_pointer(verifier, order, "a sort order")) return;
    for (uint32_t i = 0; i < count; i++) verify_expr(verifier, order[i].expr, "a sort key");
}

static void verify_limit(struct verifier *verifier, const struct expr *limit,
                         const struct expr *offset) {
    verify_expr(verifier, limit, "a limit");
    verify_expr(verifier, offset, "an offset");
}

/* ---- scans ---- */

static void verify_part(struct verifier *verifier, const struct access_part *part) {
    for (; verify_pointer(verifier, part, "a key part"); part = part->next) {
        for (uint32_t i = 0; i < part->interval_count; i++) {
            const struct access_interval *interval = &part->intervals[i];
            if (!verify_pointer(verifier, interval, "an interval")) return;
            verify_expr(verifier, interval->low, "a bound");
            verify_expr(verifier, interval->high, "a bound");
            verify_expr(verifier, interval->only_if, "the condition of an interval");
        }
    }
}

static void verify_path(struct verifier *verifier, const struct access_path *path) {
    if (!verify_pointer(verifier, path, "an access path")) return;
    for (uint32_t i = 0; i < path->part_count; i++) verify_part(verifier, &path->parts[i]);
    for (uint32_t i = 0; i < path->arm_count; i++) verify_path(verifier, path->arms[i]);
    verify_path(verifier, path->primary);
}

static void verify_partitions(struct verifier *verifier, const struct plan_partitions *pruning) {
    if (!verify_pointer(verifier, pruning, "the pruning of partitions")) return;
    verify_path(verifier, pruning->partitions.path);
    verify_path(verifier, pruning->subpartitions.path);
}

/* Verifies all that a scan evaluates before it sends its request. */
static void verify_request(struct verifier *verifier, const struct plan_scan *scan) {
    verify_path(verifier, scan->path);
    verify_partitions(verifier, scan->partitions);
    if (verify_pointer(verifier, scan->loose, "a loose scan"))
        verify_path(verifier, scan->loose->suffix);
    verify_exprs(verifier, scan->parameters, scan->parameter_count, "a parameter of a scan");
    verify_limit(verifier, scan->limit, scan->offset_in_limit);
    verify_limit(verifier, scan->top_limit, scan->top_offset);
    if (scan->program.size > 0) verify_pointer(verifier, scan->program.data, "a program");
}

/* The key of a gathered lookup join also reads the tables below it, which are not filled yet. */
static void verify_gathered(struct verifier *verifier, const struct plan_node *node) {
    const struct plan_scan *scan = plan_scan_of(node);
    if (node->kind == PLAN_SCAN)
        verify_request(verifier, scan);
    else
        verify_exprs(verifier, scan->parameters, scan->parameter_count, "a parameter of a scan");
}

static void verify_scan(struct verifier *verifier, const struct plan_scan *scan) {
    if (!verify_pointer(verifier, scan, "a scan")) return;
    verify_request(verifier, scan);
    const uint32_t mark = verifier->filled_count;
    fill_table(verifier, scan->bound); /* The shards see the whole row. */
    verify_exprs(verifier, scan->pushed, scan->pushed_count, "a pushed-down filter");
    unfill(verifier, mark);
    fill_columns(verifier, scan->columns, scan->column_count);
    fill(verifier, scan->row_slot);
    verify_exprs(verifier, scan->filter, scan->filter_count, "the filter of a scan");
    if (verify_pointer(verifier, scan->want, "the goal of a scan"))
        verify_pointer(verifier, scan->want->known, "the set of slots in the goal of a scan");
}

/* ---- queries and subqueries ---- */

/* Verifies a query, and leaves the slots of its row filled. */
static void verify_query(struct verifier *verifier, const struct plan_query *query) {
    if (!verify_pointer(verifier, query, "a query")) return;
    fill_output(verifier, verify_node(verifier, query->root));
    for (uint32_t i = 0; i < query->item_count; i++)
        verify_slot(verifier, query->items[i].slot, "a result column");
}

/* Verifies a query whose rows are copied into other slots. */
static void verify_inner_query(struct verifier *verifier, const struct plan_query *query) {
    const uint32_t mark = verifier->filled_count;
    verify_query(verifier, query);
    unfill(verifier, mark);
}

static void verify_subquery(struct verifier *verifier, const struct bound_subquery *subquery,
                            const struct plan_query *query) {
    const uint32_t mark = verifier->filled_count, count = subquery->column_count;
    verify_exprs(verifier, subquery->operands, count, "the operand of a subquery");
    verify_query(verifier, query);
    verify_exprs(verifier, subquery->inner_columns, count, "a column of a subquery");
    verify_exprs(verifier, subquery->comparisons, count, "the comparison with a subquery");
    unfill(verifier, mark);
    for (uint32_t i = 0; i < (subquery->kind == SUBQUERY_ROW ? count : 1); i++)
        fill(verifier, subquery->slot + i);
}

static void verify_apply(struct verifier *verifier, const struct plan_node *node) {
    for (uint32_t i = 0; i < node->apply.count; i++) {
        const struct plan_apply *item = &node->apply.items[i];
        if (!verify_pointer(verifier, item, "a subquery")) return;
        for (uint32_t k = 0; k < item->gathered_count; k++)
            verify_gathered(verifier, item->gathered[k]);
    }
    /* All batched requests are sent before the first subquery runs (PLAN-GATHER-3). */
    for (uint32_t i = 0; i < node->apply.count; i++)
        verify_subquery(verifier, node->apply.items[i].subquery, node->apply.items[i].plan);
}

/* The DERIVED node of a CTE may be reachable only through a further reference. */
static void verify_derived(struct verifier *verifier, const struct plan_node *node) {
    if (!verify_pointer(verifier, node, "a derived table")) return;
    if (verifier->is_visited[node->number]) return;
    verifier->is_visited[node->number] = true;
    verify_inner_query(verifier, node->query);
    verify_inner_query(verifier, node->step);
    verify_limit(verifier, node->step_limit, node->step_offset);
}

/* ---- operators ---- */

static void verify_input(struct verifier *verifier, const struct plan_node *node) {
    fill_output(verifier, verify_node(verifier, node->input));
}

/* Verifies the inner side of a join that stores it before it reads an outer row. */
static struct output verify_build(struct verifier *verifier, const struct plan_node *node) {
    const struct plan_join *join = node->join;
    const uint32_t mark = verifier->filled_count;
    const struct output inner = verify_node(verifier, node->inner);
    fill_output(verifier, inner);
    verify_exprs(verifier, join->inner_keys, join->key_count, "an inner key");
    unfill(verifier, mark);
    for (uint32_t i = 0; join->bloom_filter_slots != NULL && i < join->key_count; i++)
        fill(verifier, join->bloom_filter_slots[i]);
    return inner;
}

static void verify_join(struct verifier *verifier, const struct plan_node *node) {
    const struct plan_join *join = node->join;
    if (!verify_pointer(verifier, join, "a join")) return;
    const bool stores_inner = node->kind == PLAN_HASH || node->kind == PLAN_LOOP;
    struct output inner = {0};
    if (stores_inner) inner = verify_build(verifier, node);
    verify_input(verifier, node);
    verify_exprs(verifier, join->outer_keys, join->key_count, "an outer key");
    for (uint32_t i = 0; i < join->gathered_count; i++)
        verify_gathered(verifier, join->gathered[i]);
    if (!stores_inner) inner = verify_node(verifier, node->inner);
    const uint32_t mark = verifier->filled_count;
    fill_output(verifier, inner);
    fill_output(verifier, verify_node(verifier, join->apply));
    verify_exprs(verifier, join->conditions, join->condition_count, "a join condition");
    /* An anti-join that stands for a LEFT JOIN lists the inner slots (OUTER-TO-ANTI-2). */
    const bool returns_inner = node->slot_count > node->input->slot_count;
    if (join->kind == JOIN_SEMI || (join->kind == JOIN_ANTI && !returns_inner))
        unfill(verifier, mark);
}

/* The input of the node has the same joins, with which the SQL daemon evaluates the inner sides. */
static void verify_shard_join(struct verifier *verifier, const struct plan_shard_join *join) {
    if (!verify_pointer(verifier, join, "a pushed-down join")) return;
    if (verify_pointer(verifier, join->probe, "a probe")) {
        const uint32_t mark = verifier->filled_count;
        const struct plan_node *inner = join->steps[join->probe->place].node->inner;
        fill_output(verifier, (struct output){inner->slots, inner->slot_count});
        verify_path(verifier, join->probe->scan.path);
        unfill(verifier, mark);
    }
    verify_path(verifier, join->joined.path);
}

static void verify_aggregate(struct verifier *verifier, const struct bound_aggregate *aggregate) {
    verify_exprs(verifier, aggregate->args, aggregate->arg_count, "the argument of an aggregate");
    verify_order(verifier, aggregate->order, aggregate->order_count);
}

static void verify_group_input(struct verifier *verifier, const struct plan_group *group) {
    verify_exprs(verifier, group->keys, group->key_count, "a group key");
    verify_exprs(verifier, group->run_keys, group->run_key_count, "a presorted key");
    for (uint32_t i = 0; i < group->aggregate_count; i++) {
        if (group->partials == NULL || group->aggregates[i].is_distinct) {
            verify_aggregate(verifier, &group->aggregates[i]);
            continue;
        }
        verify_slot(verifier, group->partials[i].slot, "a partial aggregate");
        if (group->partials[i].count_slot != UINT32_MAX)
            verify_slot(verifier, group->partials[i].count_slot, "a partial count");
    }
}

static void verify_group(struct verifier *verifier, const struct plan_node *node) {
    const struct plan_group *group = node->group;
    verify_input(verifier, node);
    if (!verify_pointer(verifier, group, "a grouping")) return;
    verify_group_input(verifier, group);
    if (group->shard_join != NULL) verify_group_input(verifier, &group->shard_join->group);
    fill_output(verifier, (struct output){group->key_slots, group->key_count});
    for (uint32_t i = 0; i < group->aggregate_count; i++) fill(verifier, group->aggregates[i].slot);
    if (group->has_level) fill(verifier, group->level_slot);
}

static void verify_frame_edge(struct verifier *verifier, const struct bound_frame_edge *edge) {
    verify_expr(verifier, edge->distance, "the distance of a frame");
    verify_expr(verifier, edge->limit, "the limit of a frame");
    if (edge->limit != NULL) fill(verifier, edge->limit_slot);
    verify_expr(verifier, edge->is_outside, "the condition of a frame");
}

static void verify_window(struct verifier *verifier, const struct plan_node *node) {
    const struct plan_window *window = node->window;
    verify_input(verifier, node);
    if (!verify_pointer(verifier, window, "a window")) return;
    verify_exprs(verifier, window->partition, window->partition_count, "a partition key");
    verify_order(verifier, window->order, window->order_count);
    for (uint32_t i = 0; i < window->call_count; i++) {
        const struct bound_window_call *call = window->calls[i];
        verify_aggregate(verifier, &call->function);
        verify_frame_edge(verifier, &call->window->start);
        verify_frame_edge(verifier, &call->window->end);
        fill(verifier, call->function.slot);
    }
}

static void verify_project(struct verifier *verifier, const struct plan_node *node) {
    verify_input(verifier, node);
    for (uint32_t i = 0; i < node->project.count; i++) {
        const struct bound_item *item = &node->project.items[i];
        if (!verify_pointer(verifier, item, "an item")) return;
        verify_expr(verifier, item->expr, "an item");
        fill(verifier, item->slot);
    }
}

static void verify_distinct(struct verifier *verifier, const struct plan_node *node) {
    verify_input(verifier, node);
    for (uint32_t i = 0; i < node->project.count + node->project.hidden_count; i++)
        verify_slot(verifier, node->project.items[i].slot, "a column of DISTINCT");
}

/* Verifies an operator and its inputs in the order of execution, and fills the slots of its row. */
static void verify_operator(struct verifier *verifier, const struct plan_node *node) {
    switch (node->kind) {
    case PLAN_SCAN: verify_scan(verifier, node->scan); return;
    case PLAN_LOOKUP:
    case PLAN_HASH:
    case PLAN_LOOP:
    case PLAN_LATERAL: verify_join(verifier, node); return;
    case PLAN_SHARD_JOIN:
        verify_shard_join(verifier, node->shard_join);
        verify_input(verifier, node);
        fill_columns(verifier, node->shard_join->joined.columns,
                     node->shard_join->joined.column_count);
        return;
    case PLAN_APPLY:
        if (node->apply.is_first) verify_apply(verifier, node);
        verify_input(verifier, node);
        if (!node->apply.is_first) verify_apply(verifier, node);
        return;
    case PLAN_SORT:
        verify_limit(verifier, node->sort.limit, node->sort.offset);
        verify_input(verifier, node);
        verify_order(verifier, node->sort.order, node->sort.order_count);
        return;
    case PLAN_LIMIT:
        verify_limit(verifier, node->limit.limit, node->limit.offset);
        verify_input(verifier, node);
        return;
    case PLAN_FILTER:
        verify_input(verifier, node);
        verify_exprs(verifier, node->filter.conditions, node->filter.condition_count, "a filter");
        return;
    case PLAN_GROUP: verify_group(verifier, node); return;
    case PLAN_WINDOW: verify_window(verifier, node); return;
    case PLAN_PROJECT: verify_project(verifier, node); return;
    case PLAN_DISTINCT: verify_distinct(verifier, node); return;
    case PLAN_SET:
        for (uint32_t i = 0; i < node->set.arm_count; i++)
            verify_inner_query(verifier, node->set.arms[i].plan);
        break;
    case PLAN_VALUES:
        for (uint32_t i = 0; i < node->values.row_count; i++)
            verify_exprs(verifier, node->values.rows[i], node->slot_count, "a row of VALUES");
        break;
    case PLAN_JSON: verify_expr(verifier, node->table->document, "a document"); break;
    case PLAN_DERIVED: verify_derived(verifier, node); break;
    case PLAN_CTE_WORK:
    case PLAN_CTE_REUSE: verify_derived(verifier, node->owner); break;
    case PLAN_ONCE:
    case PLAN_NEVER:
    case PLAN_VIRTUAL: break;
    }
    /* The remaining operators have no input, and fill all slots that they list. */
    fill_output(verifier, (struct output){node->slots, node->slot_count});
}

/* Returns the node's slots that are filled. A node may also list a column that no scan returns. */
static struct output output_of(struct verifier *verifier, const struct plan_node *node) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < node->slot_count; i++) count += verifier->is_filled[node->slots[i]];
    if (count == node->slot_count) return (struct output){node->slots, count};
    uint32_t *slots = arena_array(&verifier->scratch, uint32_t, count);
    for (uint32_t i = 0, at = 0; i < node->slot_count; i++)
        if (verifier->is_filled[node->slots[i]]) slots[at++] = node->slots[i];
    return (struct output){slots, count};
}

/* Verifies a tree of operators, which may be NULL. The filled slots are the same afterwards. */
static struct output verify_node(struct verifier *verifier, const struct plan_node *node) {
    if (!verify_pointer(verifier, node, "an operator")) return (struct output){0};
    if (node->slot_count > 0 && !verify_pointer(verifier, node->slots, "a list of slots"))
        return (struct output){0};
    const uint32_t mark = verifier->filled_count;
    verify_exprs(verifier, node->gate.conditions, node->gate.count, "a one-time filter");
    verify_operator(verifier, node);
    const struct output output = output_of(verifier, node);
    unfill(verifier, mark);
    return output;
}

/* ---- statements ---- */

static void verify_assignments(struct verifier *verifier, const struct bound_assignment *items,
                               uint32_t count, struct plan_node *const *applies) {
    for (uint32_t i = 0; i < count; i++) {
        fill_output(verifier, verify_node(verifier, applies[i]));
        verify_expr(verifier, items[i].value, "an assigned value");
    }
}

static void verify_change(struct verifier *verifier, const struct plan_change *change) {
    if (!verify_pointer(verifier, change, "a pushed-down change")) return;
    verify_exprs(verifier, change->gate.conditions, change->gate.count, "a one-time filter");
    verify_path(verifier, change->path);
    verify_partitions(verifier, change->partitions);
    verify_exprs(verifier, change->parameters, change->parameter_count, "a parameter of a change");
    verify_limit(verifier, change->limit, NULL);
}

static void verify_modify(struct verifier *verifier, const struct plan_modify *modify) {
    verify_change(verifier, modify->change);
    fill_output(verifier, verify_node(verifier, modify->source));
    for (uint32_t i = 0; i < modify->bound->target_count; i++) {
        const struct bound_target *target = &modify->bound->targets[i];
        verify_slot(verifier, modify->row_slots[i], "the change of a row");
        verify_assignments(verifier, target->assignments, target->assignment_count,
                           modify->applies[i]);
        verify_assignments(verifier, target->view_check.conditions, target->view_check.count,
                           modify->view_applies[i]);
    }
}

static void verify_insert(struct verifier *verifier, const struct plan *plan) {
    const struct bound_insert *insert = plan->bound->insert;
    verify_query(verifier, plan->query);
    for (uint32_t i = 0; insert->new_row_slot != UINT32_MAX && i < insert->table->column_count; i++)
        fill(verifier, insert->new_row_slot + i);
    if (plan->values_apply != NULL) verify_apply(verifier, plan->values_apply);
    fill_table(verifier, insert->table);
    verify_assignments(verifier, insert->view_filter.conditions, insert->view_filter.count,
                       plan->filter_applies);
    verify_assignments(verifier, insert->on_duplicate, insert->on_duplicate_count,
                       plan->on_duplicate);
    /* The CHECK OPTION of a join view sees NULL in the columns of the view's other tables. */
    if (insert->named->kind == BOUND_VIEW) {
        const struct bound_select *view = insert->named->query->arms[0].select;
        for (uint32_t i = 0; i < view->table_count; i++) fill_table(verifier, view->tables[i]);
    }
    verify_assignments(verifier, insert->view_check.conditions, insert->view_check.count,
                       plan->view_applies);
}

/* Verifies all that is evaluated before the first operator runs. */
static void verify_preamble(struct verifier *verifier, const struct plan *plan) {
    for (uint32_t i = 0; i < plan->range_count; i++) verify_path(verifier, plan->ranges[i]);
    for (uint32_t i = 0; i < plan->guards.count; i++)
        verify_pointer(verifier, plan->guards.items[i], "a guard");
    if (verify_pointer(verifier, plan->filters, "the list of skip scans"))
        for (uint32_t i = 0; i < plan->filter_count; i++)
            verify_pointer(verifier, plan->filters[i].conjuncts, "the filter of a skip scan");
    if (verify_pointer(verifier, plan->constants, "the list of constants"))
        for (uint32_t i = 0; i < plan->constant_count; i++)
            verify_expr(verifier, plan->constants[i], "a constant");
    verify_limit(verifier, plan->limit, plan->offset);
    if (verify_pointer(verifier, plan->bundle, "a bundle"))
        for (uint32_t i = 0; i < plan->bundle->count; i++)
            verify_path(verifier, plan->bundle->scans[i].path);
}

const char *plan_verify(const struct plan *plan, struct arena *arena, struct waiter *waiter) {
    struct verifier verifier = {.arena = arena, .waiter = waiter, .slot_count = plan->slot_count};
    arena_open(&verifier.scratch, arena->source, 0);
    verifier.allocated = arena_ranges_of(arena, &verifier.scratch);
    verifier.is_filled = arena_array(&verifier.scratch, bool, plan->slot_count);
    verifier.filled = arena_array(&verifier.scratch, uint32_t, plan->slot_count);
    verifier.is_visited = arena_array(&verifier.scratch, bool, plan->node_count);
    verify_preamble(&verifier, plan);
    switch (plan->kind) {
    case BOUND_QUERY: verify_query(&verifier, plan->query); break;
    case BOUND_INSERT: verify_insert(&verifier, plan); break;
    case BOUND_MODIFY: verify_modify(&verifier, plan->modify); break;
    }
    arena_close(&verifier.scratch);
    return verifier.violation;
}
