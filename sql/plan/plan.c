/* plan.c: the planner's entry point, which turns a bound statement into a tree of operators.
 *
 * A query block (one SELECT) becomes these operators, from the bottom up:
 *
 *   FROM and joins (plan/join.c) > conditions > subqueries of rows > conditions on them > GROUP >
 *   subqueries of groups > HAVING > windows (plan/window.c) > PROJECT > DISTINCT > SORT > LIMIT
 *
 * Each condition stays in a pending list until a node has filled all slots that it reads. A slot is
 * the place of one column or computed value in the array in which operators pass rows. A set of
 * slots is a bit set of planner->slot_words words.
 */
#include "sql/expr/function.h"
#include "sql/plan/cardinality.h"
#include "sql/plan/cost.h"
#include "sql/plan/private.h"

#include "base/grow.h"
#include "base/work_budget.h"
#include "sql/common/stack.h"
#include "sql/expr/node.h"
#include "sql/plan/shard_key.h"

#define PLAN_DEPTH_MAX  4000 /* limits the nesting of operators, to protect the stack (STACK-2) */
#define NODE_WORK       512
#define MANY_CONDITIONS 256

enum status plan_yield(struct planner *planner) {
    struct waiter *waiter = planner->input->waiter;
    struct diagnostics *diagnostics = planner->input->diagnostics;
    waiter_count(waiter, planner->work_budget);
    planner->work_budget = 0;
    if (waiter_must_stop(waiter)) return diagnostics_status(diagnostics, STATUS_CANCELLED);
    if (arena_over_budget(planner->arena) || arena_over_budget(planner->sets))
        return diagnostics_over_budget(diagnostics);
    return stack_check(waiter, diagnostics);
}

struct plan_mark plan_mark(const struct planner *planner) {
    return (struct plan_mark){arena_mark(planner->arena), arena_mark(planner->sets),
                              planner->dependencies};
}

void plan_release(struct planner *planner, const struct plan_mark *mark) {
    planner->dependencies = mark->dependencies; /* New entries would point into released memory. */
    arena_release(planner->sets, &mark->sets);
    arena_release(planner->arena, &mark->arena);
}

/* ---- sets of slots ---- */

uint64_t *slots_new(struct planner *planner) {
    planner->work_budget += 2 * planner->slot_words;
    return arena_alloc_zeroed(planner->sets, planner->slot_words * sizeof(uint64_t));
}

bool slots_contain(const struct planner *planner, const uint64_t *set, const uint64_t *part) {
    for (uint32_t i = 0; i < planner->slot_words; i++) {
        if ((part[i] & ~set[i]) != 0) return false;
    }
    return true;
}

bool slots_intersect(const struct planner *planner, const uint64_t *a, const uint64_t *b) {
    for (uint32_t i = 0; i < planner->slot_words; i++) {
        if ((a[i] & b[i]) != 0) return true;
    }
    return false;
}

bool slots_are_read_by(struct planner *planner, const struct expr *expr, const uint64_t *slots) {
    uint64_t *read = slots_new(planner);
    expr_slots(expr, read);
    return slots_intersect(planner, read, slots);
}

void slots_add(const struct planner *planner, uint64_t *set, const uint64_t *more) {
    for (uint32_t i = 0; i < planner->slot_words; i++) set[i] |= more[i];
}

void slots_set(uint64_t *set, uint32_t slot) { set[slot / 64] |= (uint64_t)1 << slot % 64; }

void slots_of_table(const struct bound_table *table, uint64_t *set) {
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (table->columns[i] != NULL) slots_set(set, table->columns[i]->slot);
    }
}

uint32_t plan_row_slot(const struct planner *planner, const struct bound_table *table) {
    for (uint32_t i = 0; planner->modify != NULL && i < planner->modify->target_count; i++) {
        if (planner->modify->targets[i].table == table) return planner->row_slots + table->number;
    }
    return UINT32_MAX;
}

void slots_of_scan(const struct planner *planner, const struct bound_table *table, uint64_t *set) {
    slots_of_table(table, set);
    uint32_t row_slot = plan_row_slot(planner, table);
    if (row_slot != UINT32_MAX) slots_set(set, row_slot);
}

/* ---- nodes ---- */

struct plan_node *node_new(struct planner *planner, enum plan_kind kind, struct plan_node *input) {
    struct plan_node *node = arena_new(planner->arena, struct plan_node);
    node->kind = kind;
    node->input = input;
    node->number = planner->node_count++;
    planner->work_budget += NODE_WORK;
    if (input != NULL) {
        node->depth = input->depth + 1;
        planner->chain_depth = MAX(planner->chain_depth, node->depth);
        node->slots = input->slots;
        node->slot_count = input->slot_count;
        node->rows = input->rows;
        node->cost = input->cost;
    }
    return node;
}

void node_set_slots(struct planner *planner, struct plan_node *node, const uint64_t *set) {
    node->slot_count = 0;
    for (uint32_t i = 0; i < planner->slot_words; i++) {
        node->slot_count += (uint32_t)__builtin_popcountll(set[i]);
    }
    node->slots = arena_array(planner->arena, uint32_t, node->slot_count + 1);
    planner->work_budget += node->slot_count;
    uint32_t at = 0;
    for (uint32_t i = 0; i < planner->slot_words; i++) {
        for (uint64_t word = set[i]; word != 0; word &= word - 1)
            node->slots[at++] = i * 64 + (uint32_t)__builtin_ctzll(word);
    }
}

uint64_t *node_slots(struct planner *planner, const struct plan_node *node) {
    uint64_t *set = slots_new(planner);
    for (uint32_t i = 0; i < node->slot_count; i++) slots_set(set, node->slots[i]);
    return set;
}

uint64_t *path_slots(struct planner *planner, const struct access_path *path) {
    uint64_t *set = slots_new(planner);
    access_path_slots(path, set);
    return set;
}

/* ---- conditions ---- */

struct expr *plan_make_is_null(struct planner *planner, struct expr *value) {
    struct expr *test = expr_new(planner->arena, EXPR_IS_NULL, 1);
    test->args[0] = value;
    test->type = column_type_bigint(0);
    test->coercibility = COERCE_NUMERIC;
    expr_inherit(test);
    return test;
}

void conditions_add(struct planner *planner, struct conditions *conditions, struct expr *expr) {
    expr = plan_merged_expr(planner, expr);
    conditions->items = array_grow(planner->arena, conditions->items, conditions->count,
                                   &conditions->capacity, sizeof *conditions->items);
    struct condition_pending *item = &conditions->items[conditions->count++];
    *item = (struct condition_pending){.expr = expr,
                                       .slots = slots_new(planner),
                                       .is_for_whole_rows =
                                           (expr->flags & EXPR_NOT_DETERMINISTIC) != 0};
    expr_slots(expr, item->slots);
}

bool condition_is_about(const struct planner *planner, const struct condition_pending *item,
                        const uint64_t *own) {
    return !item->is_used && !item->is_for_whole_rows && slots_contain(planner, own, item->slots) &&
           slots_intersect(planner, own, item->slots);
}

struct conditions conditions_clone(struct planner *planner, const struct conditions *conditions) {
    struct conditions own = *conditions;
    own.items = arena_array(planner->arena, struct condition_pending, own.capacity + 1);
    for (uint32_t i = 0; i < own.count; i++) own.items[i] = conditions->items[i];
    return own;
}

void conditions_take(struct planner *planner, struct conditions *conditions, const uint64_t *have,
                     struct expr ***list_out, uint32_t *count_out) {
    struct expr **list = arena_array(planner->arena, struct expr *, conditions->count + 1);
    uint32_t count = 0;
    planner->work_budget += (uint64_t)conditions->count * (planner->slot_words + WORK_PER_ITEM);
    for (uint32_t i = 0; i < conditions->count; i++) {
        struct condition_pending *item = &conditions->items[i];
        if (item->is_used || !slots_contain(planner, have, item->slots)) continue;
        if (item->is_for_whole_rows && !conditions->has_whole_rows) continue;
        item->is_used = true;
        list[count++] = item->expr;
    }
    *list_out = list;
    *count_out = count;
}

struct plan_node *filter_above(struct planner *planner, struct plan_node *node,
                               struct conditions *conditions, const uint64_t *known) {
    uint64_t *have = node_slots(planner, node);
    slots_add(planner, have, known);
    struct expr **list;
    uint32_t count;
    conditions_take(planner, conditions, have, &list, &count);
    if (count == 0) return node;
    struct plan_node *filter = node_new(planner, PLAN_FILTER, node);
    filter->filter.conditions = list;
    filter->filter.condition_count = count;
    filter->rows = MAX(1.0, node->rows / 3);
    return filter;
}

/* ---- tables ---- */

bool plan_locks_rows(const struct planner *planner, const struct bound_from *from) {
    if (planner->modify != NULL) return true;
    if (from->kind == FROM_JOIN)
        return plan_locks_rows(planner, from->left) || plan_locks_rows(planner, from->right);
    const struct bound_select *merged = plan_merged_select(planner, from->table);
    if (merged != NULL) return plan_locks_rows(planner, merged->from);
    return from->table->lock_mode != LOCK_NONE;
}

bool plan_from_may_lock(const struct planner *planner, const struct bound_from *from) {
    const struct plan_input *input = planner->input;
    return input->is_serializable || input->bound->kind != BOUND_QUERY ||
           plan_locks_rows(planner, from);
}

/* Yields between the passes that plan_base makes over a table's conditions, because a pass over
 * tens of thousands of conditions takes tens of milliseconds. It does nothing for fewer than
 * MANY_CONDITIONS. */
static enum status yield_after_pass(struct planner *planner, const struct scan_goal *goal) {
    if (goal->conjunct_count < MANY_CONDITIONS) return STATUS_OK;
    planner->work_budget += (uint64_t)goal->conjunct_count * NODE_WORK;
    return plan_yield(planner);
}

/* Waits for a table's first statistics if an OR or a negation may use an index to lock fewer rows.
 * A guess would change the order in which the statement visits the rows. ORDER BY with LIMIT waits
 * too, because its paths can differ a thousandfold in cost. */
static void await_statistics(const struct planner *planner, const struct scan_goal *goal) {
    const struct plan_input *input = planner->input;
    const struct table *table = goal->table->base;
    if (input->statistics_await == NULL || table->definition->index_count == 1) return;
    bool needs_them = false;
    for (uint32_t i = 0; i < goal->conjunct_count; i++) {
        const struct expr *expr = goal->conjuncts[i];
        needs_them |= expr->kind == EXPR_OR || expr->kind == EXPR_COLUMN ||
                      (expr->flags & EXPR_IS_NEGATED) != 0 ||
                      (expr->kind == EXPR_COMPARE && expr->operation == PROGRAM_NE);
    }
    if ((needs_them && plan_may_lock(planner, goal->table)) ||
        (planner->wants_first_rows && goal->conjunct_count > 0))
        (void)input->statistics_await(input->statistics_context, table);
}

static enum status plan_base(struct planner *planner, struct bound_table *table,
                             struct conditions *conditions, const uint64_t *known,
                             struct plan_node **out) {
    struct plan_node *node = node_new(planner, PLAN_SCAN, NULL);
    uint64_t *own = slots_new(planner);
    slots_of_scan(planner, table, own);
    node_set_slots(planner, node, own);
    uint64_t *have = node_slots(planner, node);
    slots_add(planner, have, known);
    struct scan_goal want = {
        .table = table, .known = known, .row_slot = plan_row_slot(planner, table)};
    conditions_take(planner, conditions, have, &want.conjuncts, &want.conjunct_count);
    await_statistics(planner, &want);
    enum status status = plan_index_merge(planner, &want, out);
    if (status == STATUS_OK && *out == NULL) status = plan_automatic_index(planner, &want, out);
    if (status != STATUS_OK || *out != NULL) return status;
    status = yield_after_pass(planner, &want);
    if (status == STATUS_OK) status = plan_scan_make(planner, &want, &node->scan);
    if (status == STATUS_OK) status = yield_after_pass(planner, &want);
    if (status != STATUS_OK) return status;
    plan_gather(planner, node);
    const struct access_path *path = node->scan->path;
    struct scan_goal *kept = arena_new(planner->arena, struct scan_goal);
    *kept = want;
    kept->known = NULL; /* The scan outlives the scratch memory of its operand of a UNION. */
    node->scan->want = kept;
    node->rows = path->rows;
    node->cost = cost_read(path, path->rows);
    if (path->kind != ACCESS_POINT && want.conjunct_count > 0)
        node->rows = plan_matching_rows(planner, &want, path);
    node->scan->matching_rows = node->rows;
    *out = node;
    return STATUS_OK;
}

enum status plan_unmerged(struct planner *planner, struct bound_table *table,
                          struct conditions *conditions, const uint64_t *known,
                          struct plan_node **out) {
    enum status status = STATUS_OK;
    if (table->kind == BOUND_VIRTUAL || table->kind == BOUND_JSON) {
        enum plan_kind kind = table->kind == BOUND_JSON ? PLAN_JSON : PLAN_VIRTUAL;
        struct plan_node *node = node_new(planner, kind, NULL);
        if (kind == PLAN_JSON) table->document = plan_merged_expr(planner, table->document);
        node->table = table;
        uint64_t *slots = slots_new(planner);
        slots_of_table(table, slots);
        node_set_slots(planner, node, slots);
        node->rows = node->cost = 100;
        *out = node;
    } else {
        status = plan_derived(planner, table, conditions, known, out);
    }
    if (status != STATUS_OK) return status;
    struct plan_node *own = *out;
    *out = filter_above(planner, own, conditions, known);
    if (*out == own) return STATUS_OK;
    if (own->kind == PLAN_VIRTUAL) own->above = *out;
    *out = plan_automatic_index_of_kept(planner, *out, known);
    return STATUS_OK;
}

enum status plan_table(struct planner *planner, struct bound_table *table,
                       struct conditions *conditions, const uint64_t *known,
                       struct plan_node **out) {
    enum status status = plan_yield(planner);
    if (status != STATUS_OK) return status;
    if (table->kind == BOUND_BASE) return plan_base(planner, table, conditions, known, out);
    const struct bound_select *fenced = plan_merged_select(planner, table);
    if (fenced != NULL) {
        status = plan_fenced(planner, fenced, conditions, known, out);
        if (status == STATUS_OK) *out = filter_above(planner, *out, conditions, known);
        return status;
    }
    if (table->kind == BOUND_DERIVED && plan_has_barrier(planner, table->query))
        return plan_materialized_barrier(planner, table, conditions, known, out);
    return plan_unmerged(planner, table, conditions, known, out);
}

/* ---- query blocks ---- */

static enum status plan_subqueries(struct planner *planner, struct bound_subquery **subqueries,
                                   uint32_t count, const uint64_t *known, struct plan_node **node) {
    if (count == 0) return STATUS_OK;
    struct plan_node *apply = node_new(planner, PLAN_APPLY, *node);
    apply->apply.items = arena_array(planner->arena, struct plan_apply, count);
    apply->apply.count = count;
    uint64_t *have = node_slots(planner, *node), *results = slots_new(planner);
    slots_add(planner, have, known);
    for (uint32_t i = 0; i < count; i++) {
        struct plan_apply *item = &apply->apply.items[i];
        item->subquery = subqueries[i];
        planner->apply_results = results;
        enum status status = plan_apply_item(planner, apply->input, have, item);
        planner->apply_results = NULL;
        if (status != STATUS_OK) return status;
        slots_of_result(subqueries[i], results);
        slots_of_result(subqueries[i], have); /* A later subquery may read it by its alias. */
    }
    slots_add(planner, results, node_slots(planner, *node));
    node_set_slots(planner, apply, results);
    *node = apply;
    return STATUS_OK;
}

static struct expr **merged_list(struct planner *planner, struct expr **list, uint32_t count) {
    if (planner->merged == NULL || count == 0) return list;
    struct expr **merged = arena_array(planner->arena, struct expr *, count);
    for (uint32_t i = 0; i < count; i++) merged[i] = plan_merged_expr(planner, list[i]);
    return merged;
}

static struct bound_order *merged_order(struct planner *planner, struct bound_order *order,
                                        uint32_t count) {
    if (count == 0) return order;
    struct bound_order *merged = arena_array(planner->arena, struct bound_order, count);
    for (uint32_t i = 0; i < count; i++) {
        merged[i] = order[i];
        merged[i].expr = plan_merged_expr(planner, order[i].expr);
    }
    return merged;
}

static const struct bound_aggregate *merged_aggregates(struct planner *planner,
                                                       const struct bound_select *select) {
    if (planner->merged == NULL || select->aggregate_count == 0) return select->aggregates;
    uint32_t count = select->aggregate_count;
    struct bound_aggregate *merged = arena_array(planner->arena, struct bound_aggregate, count);
    for (uint32_t i = 0; i < count; i++) {
        merged[i] = select->aggregates[i];
        merged[i].args = merged_list(planner, merged[i].args, merged[i].arg_count);
        merged[i].order = merged_order(planner, merged[i].order, merged[i].order_count);
    }
    return merged;
}

struct plan_group plan_group_of(struct planner *planner, const struct bound_select *select) {
    return (struct plan_group){.keys = merged_list(planner, select->group, select->group_count),
                               .key_slots = select->group_slots,
                               .key_count = select->group_count,
                               .aggregates = merged_aggregates(planner, select),
                               .aggregate_count = select->aggregate_count,
                               .has_rollup = select->has_rollup,
                               .has_level = select->has_level,
                               .level_slot = select->level_slot};
}

static void plan_grouping(struct planner *planner, const struct bound_select *select,
                          struct plan_node **node) {
    if (!select->is_grouped) return;
    /* The keys and arguments read the underlying columns of merged views, so the PROJECT that
     * computes the views' columns is not needed. */
    if (planner->merged != NULL && (*node)->kind == PLAN_PROJECT) *node = (*node)->input;
    struct plan_group *group = arena_new(planner->arena, struct plan_group);
    *group = plan_group_of(planner, select);
    struct plan_node *grouped = node_new(planner, PLAN_GROUP, *node);
    grouped->group = group;
    uint64_t *slots = slots_new(planner);
    for (uint32_t i = 0; i < group->key_count; i++) slots_set(slots, group->key_slots[i]);
    for (uint32_t i = 0; i < group->aggregate_count; i++)
        slots_set(slots, group->aggregates[i].slot);
    if (group->has_level) slots_set(slots, group->level_slot);
    node_set_slots(planner, grouped, slots);
    cardinality_set_groups(planner, grouped);
    if (planner->first_groups != NULL && planner->first_groups->select == select)
        plan_group_in_runs(planner, grouped, planner->first_groups->query);
    if (!plan_min_max(planner, grouped) && !plan_loose_groups(planner, grouped))
        plan_push_group(planner, grouped);
    plan_push_having(planner, grouped, select);
    *node = plan_groups_for_variables(planner, select, grouped);
}

static void plan_items(struct planner *planner, const struct bound_select *select,
                       struct plan_node **node) {
    struct plan_node *project = node_new(planner, PLAN_PROJECT, *node);
    project->project.items = select->items;
    project->project.count = select->item_count + select->hidden_item_count;
    uint64_t *slots = node_slots(planner, *node);
    for (uint32_t i = 0; i < project->project.count; i++) slots_set(slots, select->items[i].slot);
    node_set_slots(planner, project, slots);
    *node = project;
    if (!select->is_distinct || plan_distinct_is_needless(planner, select)) return;
    struct plan_node *distinct = node_new(planner, PLAN_DISTINCT, *node);
    distinct->project.items = select->items;
    distinct->project.count = select->item_count;
    distinct->project.hidden_count = select->hidden_item_count;
    uint64_t *kept = slots_new(planner); /* items that only ORDER BY reads are kept too */
    for (uint32_t i = 0; i < project->project.count; i++) slots_set(kept, select->items[i].slot);
    node_set_slots(planner, distinct, kept);
    cardinality_set_distinct(planner, distinct);
    if (!select->is_grouped) plan_loose_distinct(planner, distinct);
    *node = distinct;
}

static enum status plan_joined(struct planner *planner, const struct bound_select *select,
                               struct conditions *where, const uint64_t *known,
                               struct plan_node **out) {
    if (select->from != NULL) return plan_from(planner, select->from, where, known, out);
    *out = node_new(planner, PLAN_ONCE, NULL);
    (*out)->rows = 1;
    return STATUS_OK;
}

/* Returns a new set with the slots of `known` and those that the node `first` fills. `first` may be
 * NULL. */
static uint64_t *known_with(struct planner *planner, const uint64_t *known,
                            const struct plan_node *first) {
    uint64_t *set = slots_new(planner);
    slots_add(planner, set, known);
    if (first != NULL) slots_add(planner, set, node_slots(planner, first));
    return set;
}

bool plan_reads_key_column(const struct expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (plan_reads_key_column(expr->args[i])) return true;
    if (expr->kind != EXPR_COLUMN || expr->table == NULL) return false;
    if (expr->table->kind != BOUND_BASE || expr->table->arrays != NULL) return true;
    const struct table_definition *definition = expr->table->base->definition;
    for (uint32_t i = 0; i < definition->index_count; i++)
        if (index_has_column(&definition->indexes[i], expr->column)) return true;
    return partitioning_has_column(definition->partitioning, expr->column);
}

/* Adds the conditions of ON in which a subquery may give a key, and those of a changed view's
 * WHERE. The other subqueries wait for a row, so that they raise no error in an empty join. */
static void add_ons_with_subqueries(struct planner *planner, const struct bound_from *from,
                                    struct conditions *conditions) {
    if (from->kind == FROM_TABLE && from->table->kind == BOUND_VIEW) {
        const struct bound_select *view = plan_merged_select(planner, from->table);
        for (uint32_t i = 0; i < view->where_count; i++)
            conditions_add(planner, conditions, view->where[i]);
        add_ons_with_subqueries(planner, view->from, conditions);
    }
    if (from->kind != FROM_JOIN) return;
    for (uint32_t i = 0; i < from->condition_count; i++) {
        struct expr *on = from->conditions[i];
        if ((on->flags & EXPR_HAS_SUBQUERY) != 0 &&
            plan_reads_key_column(plan_merged_expr(planner, on)))
            conditions_add(planner, conditions, on);
    }
    add_ons_with_subqueries(planner, from->left, conditions);
    add_ons_with_subqueries(planner, from->right, conditions);
}

static void add_distances_with_subqueries(struct planner *planner,
                                          const struct bound_select *select,
                                          struct conditions *conditions) {
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        struct expr *item = select->items[i].expr;
        struct expr *distance =
            (item->flags & EXPR_HAS_SUBQUERY) != 0 ? expr_find_distance(item) : NULL;
        if (distance != NULL) conditions_add(planner, conditions, distance);
    }
}

/* Plans the uncorrelated scalar subqueries of WHERE, of ON and of distances. They are available
 * before any table is read, so that their results can be keys, or go to the shards. */
static enum status plan_first_subqueries(struct planner *planner, const struct conditions *where,
                                         const uint64_t *known, struct plan_node **out) {
    struct conditions all = {0};
    for (uint32_t i = 0; i < where->count; i++)
        if (!where->items[i].is_used && (where->items[i].expr->flags & EXPR_HAS_SUBQUERY) != 0)
            conditions_add(planner, &all, where->items[i].expr);
    add_ons_with_subqueries(planner, where->block->from, &all);
    add_distances_with_subqueries(planner, where->block, &all);
    const struct apply_want want = {.place = APPLY_FIRST, .have = known, .conditions = &all};
    const enum status status = plan_apply_make(planner, &want, out);
    if (status != STATUS_OK || *out == NULL) return status;
    return plan_choose_parameters(planner, *out, where, &all);
}

/* Adds the remaining subqueries and conditions above FROM. Those of the select list get an APPLY of
 * their own if their batches may lock (GATHER-3), or if they may move above a LIMIT. */
static enum status plan_late_conditions(struct planner *planner, struct conditions *where,
                                        const uint64_t *known, struct plan_node **node) {
    const bool are_apart = plan_statement_may_lock(planner) || planner->wants_first_rows;
    struct apply_want want = {.place = APPLY_ROWS,
                              .input = *node,
                              .have = known_with(planner, known, *node),
                              .conditions = are_apart ? where : NULL,
                              .where = where};
    const enum status status = plan_apply_make(planner, &want, node);
    if (status != STATUS_OK) return status;
    where->has_whole_rows = true;
    *node = filter_above(planner, *node, where, known);
    if (want.conditions == NULL) return STATUS_OK;
    want = (struct apply_want){APPLY_ROWS, *node, known_with(planner, known, *node), NULL, where};
    return plan_apply_make(planner, &want, node);
}

static enum status plan_block_rows(struct planner *planner, const struct bound_select *select,
                                   const uint64_t *known, struct plan_node **out) {
    struct conditions where = {.block = select};
    plan_merge(planner, select);
    for (uint32_t i = 0; i < select->where_count; i++) {
        conditions_add(planner, &where, select->where[i]);
        enum status status = plan_yield(planner);
        if (status != STATUS_OK) return status;
    }
    plan_factor_ors(planner, select, &where);
    struct plan_node *first = NULL, *node;
    enum status status = STATUS_OK;
    if (select->from != NULL) status = plan_first_subqueries(planner, &where, known, &first);
    if (status != STATUS_OK) return status;
    known = known_with(planner, known, first);
    plan_barriers_open(planner, &where);
    plan_guard_conditions(planner, &where, known);
    status = plan_joined(planner, select, &where, known, &node);
    if (status != STATUS_OK) return status;
    if (subqueries_wait(planner) || plan_merged_calls_routine(planner, select))
        node = plan_first_rows(planner, node, &where);
    node = plan_merged_slots(planner, select, node);
    status = plan_late_conditions(planner, &where, known, &node);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < where.count; i++) CHECK(where.items[i].is_used);
    if (first != NULL) {
        first->input = node;
        first->rows = node->rows;
        first->cost = node->cost;
        uint64_t *slots = node_slots(planner, first);
        slots_add(planner, slots, node_slots(planner, node));
        node_set_slots(planner, first, slots);
        node = first;
    }
    *out = node;
    return STATUS_OK;
}

enum status plan_rows(struct planner *planner, const struct bound_select *select,
                      const uint64_t *known, struct plan_node **out) {
    struct subqueries_pending pending, *outer = planner->subqueries;
    subqueries_open(&pending, select->row_subqueries, select->row_subquery_count, planner->arena);
    planner->subqueries = &pending;
    enum status status = plan_block_rows(planner, select, known, out);
    planner->subqueries = outer;
    return status;
}

/* Plans the subqueries above GROUP, and the varying items that HAVING names. Such an item may read
 * a subquery of the select list, while a subquery of HAVING or ORDER BY may read the item. */
static enum status plan_having_inputs(struct planner *planner, const struct bound_select *select,
                                      const uint64_t *known, struct plan_node **node) {
    if (select->having_item_count == 0)
        return plan_subqueries(planner, select->group_subqueries, select->group_subquery_count,
                               known, node);
    /* In a block without grouping, plan_rows has placed all subqueries that need no such item. */
    struct bound_subquery **all =
        select->is_grouped ? select->group_subqueries : select->row_subqueries;
    const uint32_t count =
        select->is_grouped ? select->group_subquery_count : select->row_subquery_count;
    struct bound_subquery **early = arena_array(planner->sets, struct bound_subquery *, count);
    struct bound_subquery **late = arena_array(planner->sets, struct bound_subquery *, count);
    uint32_t early_count = 0, late_count = 0;
    uint64_t *late_slots = slots_new(planner);
    for (uint32_t i = 0; i < select->having_item_count; i++)
        slots_set(late_slots, select->having_items[i].slot);
    for (uint32_t i = 0; i < count; i++) {
        if (slots_intersect(planner, late_slots, plan_subquery_reads(planner, all[i]))) {
            late[late_count++] = all[i];
            slots_of_result(all[i], late_slots);
        } else if (select->is_grouped) {
            early[early_count++] = all[i];
        }
    }
    const enum status status = plan_subqueries(planner, early, early_count, known, node);
    if (status != STATUS_OK) return status;
    plan_early_items(planner, select->having_items, select->having_item_count, node);
    return plan_subqueries(planner, late, late_count, known, node);
}

enum status plan_select(struct planner *planner, const struct bound_select *select,
                        const uint64_t *known, struct plan_node **out) {
    struct plan_node *node;
    const struct merged_table *merged = planner->merged;
    enum status status = plan_rows(planner, select, known, &node);
    if (status != STATUS_OK) return status;
    plan_grouping(planner, select, &node);
    /* Operators above GROUP read only group keys and aggregates, so the views that were merged into
     * this block are forgotten. */
    if (select->is_grouped) planner->merged = merged;
    status = plan_having_inputs(planner, select, known, &node);
    if (status != STATUS_OK) return status;
    if (select->having_count > 0) {
        struct plan_node *having = node_new(planner, PLAN_FILTER, node);
        having->filter.conditions = select->having;
        having->filter.condition_count = select->having_count;
        having->rows = MAX(1.0, node->rows / 3);
        node = having;
    }
    plan_windows(planner, select, &node);
    status = plan_subqueries(planner, select->window_subqueries, select->window_subquery_count,
                             known, &node);
    if (status != STATUS_OK) return status;
    plan_items(planner, select, &node);
    *out = node;
    return STATUS_OK;
}

/* ---- queries ---- */

static enum status plan_arm(struct planner *planner, const struct bound_arm *arm,
                            const uint64_t *known, const struct bound_query *query,
                            struct plan_query **out) {
    if (arm->query != NULL) return plan_query_make(planner, arm->query, known, out);
    if (query->arm_count > 1 && arm->select != NULL && planner->input->bound->assigns_variables) {
        struct bound_query *alone = arena_new(planner->arena, struct bound_query);
        *alone = (struct bound_query){.arms = (struct bound_arm *)(uintptr_t)arm,
                                      .arm_count = 1,
                                      .items = arm->select->items,
                                      .column_count = query->column_count};
        if (plan_has_sequential_items(alone)) return plan_query_make(planner, alone, known, out);
    }
    struct plan_query *plan = arena_new(planner->arena, struct plan_query);
    *out = plan;
    plan->item_count = query->column_count;
    if (arm->select != NULL) {
        for (uint32_t i = 0; i < arm->select->item_count; i++)
            if (arm->select->items[i].is_read_by_subquery)
                return diagnostics_unsupported(planner->input->diagnostics,
                                               "a subquery that uses the alias of a "
                                               "nondeterministic expression in this kind of query");
        plan->items = arm->select->items;
        return plan_select(planner, arm->select, known, &plan->root);
    }
    plan->items = query->items;
    plan->root = node_new(planner, PLAN_VALUES, NULL);
    plan->root->values.rows = arm->rows;
    plan->root->values.row_count = arm->row_count;
    plan->root->rows = arm->row_count;
    plan->root->slots = arena_array(planner->arena, uint32_t, query->column_count + 1);
    plan->root->slot_count = query->column_count;
    for (uint32_t i = 0; i < query->column_count; i++) plan->root->slots[i] = query->items[i].slot;
    return STATUS_OK;
}

/* Plans one operand of a UNION, EXCEPT or INTERSECT, and then frees the scratch memory that this
 * needed. A statement may have thousands of operands, and each of the planner's bit sets has a bit
 * for every column of all of them. */
static enum status plan_set_arm(struct planner *planner, const struct bound_query *query,
                                uint32_t place, const uint64_t *known, struct plan_set_arm *arm) {
    const struct arena_mark mark = arena_mark(planner->sets);
    const struct bound_arm *bound = &query->arms[place];
    *arm = (struct plan_set_arm){.op = bound->op, .is_all = bound->is_all};
    enum status status = plan_arm(planner, bound, known, query, &arm->plan);
    if (status == STATUS_OK) status = plan_reaches(planner, arm->plan->root);
    if (planner->sets != planner->arena) arena_release(planner->sets, &mark);
    return status == STATUS_OK ? plan_yield(planner) : status;
}

static enum status plan_set(struct planner *planner, const struct bound_query *query,
                            const uint64_t *known, struct plan_node **out) {
    struct plan_node *node = node_new(planner, PLAN_SET, NULL);
    node->set.arms = arena_array(planner->arena, struct plan_set_arm, query->arm_count);
    node->set.arm_count = query->arm_count;
    node->set.items = query->items;
    node->set.item_count = query->column_count;
    for (uint32_t i = 0; i < query->arm_count; i++) {
        enum status status = plan_set_arm(planner, query, i, known, &node->set.arms[i]);
        if (status != STATUS_OK) return status;
        const struct plan_node *arm = node->set.arms[i].plan->root;
        if (query->arms[i].op == ARM_INTERSECT)
            node->rows = MIN(node->rows, arm->rows);
        else if (query->arms[i].op != ARM_EXCEPT)
            node->rows += arm->rows;
    }
    uint64_t *slots = slots_new(planner);
    for (uint32_t i = 0; i < query->column_count; i++) slots_set(slots, query->items[i].slot);
    node_set_slots(planner, node, slots);
    *out = node;
    return STATUS_OK;
}

static enum status plan_sorted(struct planner *planner, const struct bound_query *query,
                               const uint64_t *known, struct plan_query **out) {
    const struct bound_select *select = query->arm_count == 1 ? query->arms[0].select : NULL;
    enum status status;
    /* In (SELECT ..) ORDER BY .., the parenthesized query has its own result columns, so it is
     * planned as a set operation with one arm. */
    if (query->arm_count == 1 && query->arms[0].query == NULL) {
        status = plan_arm(planner, &query->arms[0], known, query, out);
    } else {
        *out = arena_new(planner->arena, struct plan_query);
        status = plan_set(planner, query, known, &(*out)->root);
    }
    if (status != STATUS_OK) return status;
    (*out)->root = plan_order_and_limit(planner, (*out)->root, query, select);
    return STATUS_OK;
}

static enum status plan_query_parts(struct planner *planner, const struct bound_query *query,
                                    const uint64_t *outer_slots, struct plan_query **out) {
    if (query->limit != NULL) query = plan_with_implicit_order(planner, query);
    const uint64_t *known = outer_slots != NULL ? outer_slots : slots_new(planner);
    bool outer_wants_first_rows = planner->wants_first_rows, outer_has_order = planner->has_order;
    planner->wants_first_rows = query->limit != NULL && query->order_count > 0;
    planner->has_order = query->order_count > 0;
    const bool outer_has_limit = planner->has_limit;
    planner->has_limit |= query->limit != NULL;
    const struct bound_query *outer_limited = planner->limited;
    struct first_groups *outer_groups = planner->first_groups;
    planner->first_groups = plan_first_groups_begin(planner, query);
    plan_first_rows_begin(planner, query);
    enum status status = plan_has_sequential_items(query)
                             ? plan_sequential_items(planner, query, known, out)
                             : plan_sorted(planner, query, known, out);
    planner->wants_first_rows = outer_wants_first_rows;
    planner->has_order = outer_has_order;
    planner->has_limit = outer_has_limit;
    planner->limited = outer_limited;
    planner->first_groups = outer_groups;
    if (status != STATUS_OK) return status;
    (*out)->bound = query;
    (*out)->items = query->items;
    (*out)->item_count = query->column_count;
    return query->arm_count == 1 ? plan_reaches(planner, (*out)->root) : STATUS_OK;
}

/* Plans a query, and fails if its plan is nested more than PLAN_DEPTH_MAX operators deep. Code that
 * walks a plan recurses into inner queries, so their depth is added. The query's longest chain of
 * operators counts twice, because a UNION has one chain in an operand and another above it. */
enum status plan_query_make(struct planner *planner, const struct bound_query *query,
                            const uint64_t *outer_slots, struct plan_query **out) {
    const uint32_t chain_depth = planner->chain_depth, inner_depth = planner->inner_depth;
    planner->chain_depth = planner->inner_depth = 0;
    enum status status = plan_yield(planner);
    if (status == STATUS_OK) status = plan_query_parts(planner, query, outer_slots, out);
    const uint32_t depth = 2 * (planner->chain_depth + 1) + planner->inner_depth;
    planner->chain_depth = chain_depth;
    planner->inner_depth = MAX(inner_depth, depth);
    if (status != STATUS_OK || depth <= PLAN_DEPTH_MAX) return status;
    return stack_report_depth(planner->input->diagnostics, "a query plan", PLAN_DEPTH_MAX);
}

/* ---- statements ---- */

static void mark_whole_statement(const struct planner *planner, struct plan_node *node) {
    if (planner->scan_count != 1) return;
    while (node != NULL && node->kind != PLAN_SCAN) node = node->input;
    if (node != NULL) node->scan->is_whole_statement = 1;
}

static enum status plan_insert(struct planner *planner, const struct bound_insert *insert,
                               struct plan *plan) {
    if (insert->query != NULL) {
        const struct bound_query *query = plan_with_implicit_order(planner, insert->query);
        enum status status = plan_query_make(planner, query, NULL, &plan->query);
        if (status != STATUS_OK) return status;
        plan_buffer_insert(planner, insert, plan->query);
        /* ON DUPLICATE KEY UPDATE sees the columns of a merged view, but not the view's tables. */
        planner->merged = NULL;
    }
    plan->blind_upsert = (uint8_t)plan_blind_upsert(planner, insert);
    struct subqueries_pending pending;
    subqueries_open(&pending, insert->subqueries, insert->subquery_count, planner->arena);
    planner->subqueries = &pending;
    enum status status = plan_assignments(planner, insert->on_duplicate, insert->on_duplicate_count,
                                          &plan->on_duplicate);
    if (status == STATUS_OK)
        status = plan_assignments(planner, insert->view_check.conditions, insert->view_check.count,
                                  &plan->view_applies);
    if (status == STATUS_OK)
        status = plan_assignments(planner, insert->view_filter.conditions,
                                  insert->view_filter.count, &plan->filter_applies);
    if (status == STATUS_OK)
        status = plan_apply_make(planner, &(struct apply_want){.place = APPLY_ROWS},
                                 &plan->values_apply);
    planner->subqueries = NULL;
    return status;
}

static bool has_lock_steps(const struct planner *planner, const struct plan *plan) {
    if (planner->scan_count > 1 || plan->bound->has_routine) return true;
    if (plan->kind == BOUND_MODIFY) return plan->modify->writes_may_wait;
    if (plan->kind != BOUND_INSERT) return false;
    const struct bound_insert *insert = plan->bound->insert;
    const struct table *table = insert->table->base;
    return planner->scan_count > 0 || table->definition->foreign_key_count > 0 ||
           (table->child_key_count > 0 && insert->row_count > 1);
}

enum status plan_statement(const struct plan_input *input, struct plan **plan_out) {
    const struct bound_statement *bound = input->bound;
    uint32_t slot_count = bound->slot_count + bound->table_count;
    struct planner planner = {.input = input,
                              .arena = input->arena,
                              .sets = input->sets != NULL ? input->sets : input->arena,
                              .slot_words = (slot_count + PLAN_SLOTS_MORE) / 64 + 1,
                              .slot_count = slot_count,
                              .row_slots = bound->slot_count,
                              .dependencies.guards.eval = input->eval};
    planner.filled = slots_new(&planner); /* allocated first, so that no arena release frees it */
    planner.sizes = arena_array(input->arena, struct plan_size, bound->table_count);
    struct plan *plan = arena_new(input->arena, struct plan);
    plan->bound = bound;
    plan->kind = bound->kind;
    enum status status = STATUS_INVALID;
    switch (bound->kind) {
    case BOUND_QUERY:
        status = plan_query_make(&planner, plan_with_implicit_order(&planner, bound->query), NULL,
                                 &plan->query);
        if (status == STATUS_OK) plan_prune(&planner, plan->query);
        if (status == STATUS_OK) plan_push_joins(&planner, plan->query);
        if (status == STATUS_OK) plan_prune_vectors(&planner, plan->query);
        if (status == STATUS_OK) plan_prune_long_values(&planner, plan->query);
        if (status == STATUS_OK) mark_whole_statement(&planner, plan->query->root);
        if (status == STATUS_OK) plan->bundle = plan_bundle_scans(&planner, plan->query);
        break;
    case BOUND_INSERT: status = plan_insert(&planner, bound->insert, plan); break;
    case BOUND_MODIFY:
        planner.modify = bound->modify;
        planner.has_limit = bound->modify->limit != NULL;
        status = plan_modify(&planner, bound->modify, &plan->modify);
        break;
    }
    plan->node_count = planner.node_count;
    plan->slot_count = planner.slot_count;
    plan->locks_rows = planner.locks_rows;
    plan->has_lock_steps = status == STATUS_OK && has_lock_steps(&planner, plan);
    plan->rules_used = planner.rules_used;
    if (status == STATUS_OK) plan->estimate = plan_estimate_of(&planner, plan);
    if (status == STATUS_OK) plan_keep_ranges(&planner, plan);
    if (status == STATUS_OK) plan->reads = plan_reads_of(plan, input->arena);
    plan->sizes = planner.sizes;
    plan->size_count = planner.has_choice ? planner.size_count : 0;
    *plan_out = plan;
    return status;
}
