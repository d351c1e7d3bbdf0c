/* sql/plan/rewrite/derived_pushdown.c: predicate pushdown into materialized derived tables.
 *
 *   SELECT * FROM (SELECT .., ROW_NUMBER() OVER (PARTITION BY a ORDER BY b) n FROM t) x
 *   WHERE x.a = 5 AND x.n = 1
 *
 * Here `a = 5` moves into the WHERE of the inner query, and `n = 1` is evaluated on its output
 * before that is stored. So the derived table holds one row instead of all.
 *
 *   (DERIVED-PUSHDOWN-1) A condition must read only this table. Nothing is pushed into a query with
 *       LIMIT, where it would change which rows are counted.
 *   (DERIVED-PUSHDOWN-2) A condition moves below window functions only if all of them are
 *       partitioned by its columns, and below GROUP BY only if it reads nothing but group keys. It
 *       then removes whole partitions or groups.
 *   (DERIVED-PUSHDOWN-3) Below windows, grouping or duplicate removal, a condition must not
 *       distinguish values that compare equal. If 'a' and 'A' form one group, it would otherwise
 *       remove only some of the group's rows.
 *   (DERIVED-PUSHDOWN-4) The references to a CTE share its rows, so they keep their conditions. If
 *       all are in one block and outside of outer joins, the CTE also gets the OR of these
 *       conditions (El-Helw et al., "Optimization of Common Table Expressions in MPP Database
 *       Systems", VLDB 2015). A conjunct that cannot move is left out, which only adds rows. A
 *       restricted CTE may be computed twice, so a statement with a volatile call restricts none.
 *   (DERIVED-PUSHDOWN-5) A security barrier takes only leakproof conditions (plan/barrier.c).
 *   - In a UNION, each arm takes the conditions that it can, so that an arm with a false condition
 *     is not read at all.
 */
#include "sql/expr/node.h"
#include "sql/plan/shared_cte.h"

#define ARMS_MAX       256 /* no condition is pushed into a UNION of more SELECTs than this */
#define REFERENCES_MAX 16  /* nor into a CTE with more references than this */

static bool takes_conditions(const struct planner *planner, const struct bound_table *table) {
    const struct bound_query *query = table->query;
    bool is_own = table->kind == BOUND_DERIVED;
    if (table->kind == BOUND_CTE) {
        const struct bound_cte *cte = table->cte;
        query = cte->query;
        is_own = !cte->is_recursive && !cte->is_open && cte->reference_count == 1;
    }
    return is_own && query->limit == NULL && query->offset == NULL &&
           (table->rules_off & HINT_RULE_CONDITION_PUSHDOWN) == 0 &&
           rule_is_on(planner, RULE_DERIVED_CONDITION_PUSHDOWN);
}

void plan_pushdown_take(struct planner *planner, const struct bound_table *table,
                        struct conditions *conditions, struct pushdown *pushdown) {
    *pushdown = (struct pushdown){0};
    if (!takes_conditions(planner, table)) return;
    uint64_t *own = slots_new(planner);
    slots_of_table(table, own);
    pushdown->conditions = arena_array(planner->arena, struct expr *, conditions->count + 1);
    for (uint32_t i = 0; i < conditions->count; i++) {
        struct condition_pending *item = &conditions->items[i];
        if (!condition_is_about(planner, item, own)) continue;
        item->is_used = true;
        pushdown->conditions[pushdown->count++] = item->expr;
    }
    if (pushdown->count > 0) rule_fired(planner, RULE_DERIVED_CONDITION_PUSHDOWN);
}

/* ---- into a block ---- */

/* Returns whether the expression could give different results for column values that compare equal,
 * such as 'a' and 'A' (DERIVED-PUSHDOWN-3). */
static bool distinguishes_equal_values(const struct expr *expr, const struct expr *parent) {
    if (expr->kind == EXPR_COLUMN) {
        bool has_equals = column_kind_is_text(expr->type.kind) || expr->type.kind == COLUMN_JSON;
        bool is_compared =
            parent != NULL && (parent->kind == EXPR_COMPARE || parent->kind == EXPR_IN ||
                               parent->kind == EXPR_BETWEEN);
        bool is_eligible = parent != NULL && parent->kind == EXPR_IS_NULL;
        return has_equals && !is_eligible &&
               !(is_compared && parent->collation == expr->type.collation);
    }
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (distinguishes_equal_values(expr->args[i], expr)) return true;
    return false;
}

static bool windows_part_by(const struct bound_select *select, const struct expr *column) {
    for (uint32_t i = 0; i < select->window_call_count; i++) {
        const struct bound_window *window = select->window_calls[i].window;
        uint32_t key = 0;
        while (key < window->partition_count && !expr_equal(window->partition[key], column)) key++;
        if (key == window->partition_count) return false;
    }
    return true;
}

static bool is_group_key(const struct bound_select *select, const struct expr *column) {
    for (uint32_t i = 0; i < select->group_count; i++)
        if (expr_equal(select->group[i], column)) return true;
    return false;
}

/* Returns the inner expression behind a column of the derived table, or NULL if a condition on it
 * cannot move into the inner WHERE. */
static struct expr *column_below(const struct bound_select *select, const struct expr *column) {
    struct expr *inner = select->items[column->column].expr;
    bool is_alike = inner->type.kind == column->type.kind &&
                    inner->type.scale == column->type.scale &&
                    inner->collation == column->collation;
    if (inner->kind == EXPR_CONSTANT || inner->kind == EXPR_PARAMETER)
        return is_alike ? inner : NULL;
    bool is_plain = inner->kind == EXPR_COLUMN && inner->eval == column->eval && is_alike;
    if (!is_plain || !windows_part_by(select, inner)) return NULL;
    return !select->is_grouped || is_group_key(select, inner) ? inner : NULL;
}

/* Returns the condition in terms of the inner block's columns, or NULL if it cannot move into that
 * block's WHERE. */
static struct expr *condition_below(struct planner *planner, const struct bound_select *select,
                                    struct expr *expr) {
    if (expr->kind == EXPR_COLUMN) return column_below(select, expr);
    if (expr->arg_count == 0) return expr;
    struct expr *copy = expr_copy(planner->arena, expr);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        copy->args[i] = condition_below(planner, select, expr->args[i]);
        if (copy->args[i] == NULL) return NULL;
    }
    return copy;
}

static bool is_repeatable(const struct bound_select *select) {
    for (uint32_t i = 0; i < select->item_count + select->hidden_item_count; i++) {
        if (!plan_is_repeatable(select->items[i].expr)) return false;
    }
    return true;
}

/* Returns whether conditions may move into the block's WHERE. An aggregate without GROUP BY is
 * excluded, because it returns a row even for empty input. */
static bool block_takes(const struct bound_select *select) {
    bool is_usual = !select->is_grouped ||
                    (select->group_count > 0 && !select->has_rollup && !select->has_level);
    return select->from != NULL && is_usual && is_repeatable(select);
}

/* The state of pushing conditions into a query and its arms. */
struct pushing {
    struct planner *planner;
    /* The conditions of each reference. A row is needed if it satisfies all of one reference. */
    const struct pushdown *pushdown;
    uint32_t reference_count;
    bool *is_restricted; /* With several references, it is set when a block takes a condition. */
    /* A UNION, EXCEPT or INTERSECT around this block merges rows that compare equal, so a pushed
     * condition must not distinguish 'a' from 'A' (DERIVED-PUSHDOWN-3). */
    bool merges_equal_rows;
};

/* Returns the condition as it can be added to the block's WHERE, or NULL if it cannot. */
static struct expr *condition_for(const struct pushing *pushing, const struct bound_select *select,
                                  struct expr *condition) {
    bool merges_equal_rows = pushing->merges_equal_rows || select->is_grouped ||
                             select->is_distinct || select->window_call_count > 0;
    if (merges_equal_rows && distinguishes_equal_values(condition, NULL)) return NULL;
    if (plan_is_barrier(pushing->planner, select) &&
        !plan_is_leakproof(pushing->planner, condition))
        return NULL;
    return condition_below(pushing->planner, select, condition);
}

/* Returns the OR of the references' conditions, or NULL if one of them may need all rows of the
 * block (DERIVED-PUSHDOWN-4). */
static struct expr *condition_of_references(const struct pushing *pushing,
                                            const struct bound_select *select) {
    struct planner *planner = pushing->planner;
    struct expr *any[REFERENCES_MAX];
    for (uint32_t i = 0; i < pushing->reference_count; i++) {
        const struct pushdown *own = &pushing->pushdown[i];
        struct expr **all = arena_array(planner->arena, struct expr *, own->count);
        uint32_t count = 0;
        for (uint32_t k = 0; k < own->count; k++) {
            all[count] = condition_for(pushing, select, own->conditions[k]);
            count += all[count] != NULL;
        }
        if (count == 0) return NULL;
        any[i] = plan_make_logic(planner, EXPR_AND, all, count);
    }
    rule_fired(planner, RULE_DERIVED_CONDITION_PUSHDOWN);
    return plan_make_logic(planner, EXPR_OR, any, pushing->reference_count);
}

/* Returns a copy of the block with the conditions added to its WHERE. For a single reference, it
 * sets left[i] for each condition that cannot be added. */
static const struct bound_select *block_with(const struct pushing *pushing,
                                             const struct bound_select *select, bool *left) {
    const struct pushdown *pushdown = pushing->pushdown;
    struct planner *planner = pushing->planner;
    struct bound_select *narrower = arena_new(planner->arena, struct bound_select);
    *narrower = *select;
    narrower->where =
        arena_array(planner->arena, struct expr *, select->where_count + pushdown->count);
    if (select->where_count > 0)
        memcpy(narrower->where, select->where, select->where_count * sizeof *select->where);
    if (pushing->reference_count > 1) {
        struct expr *any = condition_of_references(pushing, select);
        if (any != NULL) narrower->where[narrower->where_count++] = any;
        *pushing->is_restricted |= any != NULL;
        return narrower;
    }
    for (uint32_t i = 0; i < pushdown->count; i++) {
        struct expr *below = condition_for(pushing, select, pushdown->conditions[i]);
        if (below != NULL)
            narrower->where[narrower->where_count++] = below;
        else
            left[i] = true;
    }
    return narrower;
}

static bool removes_duplicates(const struct bound_query *query) {
    for (uint32_t i = 1; i < query->arm_count; i++)
        if (!query->arms[i].is_all || query->arms[i].op != ARM_UNION) return true;
    return false;
}

static bool query_takes(const struct bound_query *query) {
    return query->limit == NULL && query->offset == NULL && query->arm_count <= ARMS_MAX;
}

/* Returns a copy of the query with the conditions pushed into each arm. Sets left[i] for each
 * condition that some arm cannot take. */
static const struct bound_query *query_with(const struct pushing *pushing,
                                            const struct bound_query *query, bool *left) {
    struct planner *planner = pushing->planner;
    struct pushing own = *pushing;
    own.merges_equal_rows |= removes_duplicates(query);
    struct bound_query *copy = arena_new(planner->arena, struct bound_query);
    *copy = *query;
    copy->arms = arena_array(planner->arena, struct bound_arm, query->arm_count);
    for (uint32_t i = 0; i < query->arm_count; i++) {
        struct bound_arm *arm = &copy->arms[i];
        *arm = query->arms[i];
        if (arm->select != NULL && block_takes(arm->select))
            arm->select = (struct bound_select *)(uintptr_t)block_with(&own, arm->select, left);
        else if (arm->query != NULL && query_takes(arm->query))
            arm->query = (struct bound_query *)(uintptr_t)query_with(&own, arm->query, left);
        else
            memset(left, true, pushing->pushdown->count * sizeof *left);
    }
    return copy;
}

const struct bound_query *plan_pushdown_into_query(struct planner *planner,
                                                   const struct bound_query *query,
                                                   struct pushdown *pushdown) {
    if (pushdown->count == 0 || !query_takes(query)) return query;
    const struct pushing pushing = {.planner = planner, .pushdown = pushdown, .reference_count = 1};
    bool *left = arena_alloc_zeroed(planner->arena, pushdown->count * sizeof *left);
    query = query_with(&pushing, query, left);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < pushdown->count; i++)
        if (left[i]) pushdown->conditions[kept++] = pushdown->conditions[i];
    pushdown->count = kept;
    return query;
}

/* ---- into a CTE with several references (DERIVED-PUSHDOWN-4) ---- */

/* Lists the conditions on the table that may be evaluated twice, and leaves them pending. */
static struct pushdown conditions_copy(struct planner *planner, const struct bound_table *table,
                                       const struct conditions *conditions) {
    struct pushdown own = {arena_array(planner->arena, struct expr *, conditions->count + 1), 0};
    uint64_t *slots = slots_new(planner);
    slots_of_table(table, slots);
    for (uint32_t i = 0; i < conditions->count; i++) {
        const struct condition_pending *item = &conditions->items[i];
        if (condition_is_about(planner, item, slots) && (item->expr->flags & EXPR_WAITS) == 0)
            own.conditions[own.count++] = item->expr;
    }
    return own;
}

const struct bound_query *plan_pushdown_into_shared(struct planner *planner,
                                                    const struct bound_cte *cte,
                                                    const struct conditions *conditions) {
    const struct bound_select *block = conditions->block;
    if (!plan_cte_is_shared_in(block, cte) || cte->reference_count > REFERENCES_MAX ||
        cte->query->is_correlated || !query_takes(cte->query) ||
        planner->input->bound->assigns_variables || planner->input->bound->has_volatile_call ||
        !rule_is_on(planner, RULE_DERIVED_CONDITION_PUSHDOWN))
        return cte->query;
    struct pushdown references[REFERENCES_MAX];
    bool is_restricted = false;
    struct pushing pushing = {
        .planner = planner, .pushdown = references, .is_restricted = &is_restricted};
    for (uint32_t i = 0; i < block->table_count; i++) {
        const struct bound_table *table = block->tables[i];
        if (table->kind != BOUND_CTE || table->cte != cte || table->is_nullable) continue;
        const struct pushdown own = conditions_copy(planner, table, conditions);
        if (own.count == 0 || (table->rules_off & HINT_RULE_CONDITION_PUSHDOWN) != 0)
            return cte->query;
        references[pushing.reference_count++] = own;
    }
    bool *left = arena_alloc_zeroed(planner->arena, references[0].count * sizeof *left);
    const struct bound_query *restricted = query_with(&pushing, cte->query, left);
    return is_restricted ? restricted : cte->query;
}

/* ---- a filter on the query's output ---- */

/* Returns a copy of the condition that reads the query's select items instead of the derived
 * table's columns, so that it can filter rows before they are materialized. */
static struct expr *condition_above(struct planner *planner, const struct bound_query *query,
                                    struct expr *expr) {
    bool is_column = expr->kind == EXPR_COLUMN;
    if (!is_column && expr->arg_count == 0) return expr;
    struct expr *copy = arena_new(planner->arena, struct expr);
    *copy = *expr;
    if (is_column) copy->slot = query->items[expr->column].slot;
    copy->args = arena_array(planner->arena, struct expr *, expr->arg_count);
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        copy->args[i] = condition_above(planner, query, expr->args[i]);
    }
    return copy;
}

void plan_pushdown_filter(struct planner *planner, const struct pushdown *pushdown,
                          struct plan_query *plan) {
    if (pushdown->count == 0) return;
    struct plan_node *filter = node_new(planner, PLAN_FILTER, plan->root);
    filter->filter.conditions = arena_array(planner->arena, struct expr *, pushdown->count);
    filter->filter.condition_count = pushdown->count;
    for (uint32_t i = 0; i < pushdown->count; i++) {
        filter->filter.conditions[i] =
            condition_above(planner, plan->bound, pushdown->conditions[i]);
    }
    filter->rows = MAX(1.0, plan->root->rows / 3);
    plan->root = filter;
}
