/* plan/derived.c: planning of derived tables and common table expressions (CTEs).
 *
 * The first reference to a CTE materializes its rows, and later references read them again. So
 * thirty CTEs that each name the previous one twice need thirty plans and not 2^30. A simple CTE
 * seldom gets here, because the binder gives each reference a copy that can be merged (bind/cte.c).
 *
 * A recursive CTE is a UNION whose later arms refer to the CTE itself. The arms before the first
 * such reference are the seed, and the rest are the step. Inside the step, the CTE's name stands
 * for the rows of the previous iteration.
 */
#include "sql/plan/shared_cte.h"

/* Limits the references to correlated CTEs in one statement, because each such reference is planned
 * separately. */
#define CORRELATED_PLANS_MAX 1024

static bool query_names(const struct bound_query *query, const struct bound_cte *cte);

static bool select_names(const struct bound_select *select, const struct bound_cte *cte) {
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct bound_table *table = select->tables[i];
        if (table->kind == BOUND_CTE && table->cte == cte) return true;
        if (table->kind == BOUND_DERIVED && query_names(table->query, cte)) return true;
    }
    return false;
}

static bool query_names(const struct bound_query *query, const struct bound_cte *cte) {
    for (uint32_t i = 0; i < query->arm_count; i++) {
        const struct bound_arm *arm = &query->arms[i];
        if (arm->select != NULL && select_names(arm->select, cte)) return true;
        if (arm->query != NULL && query_names(arm->query, cte)) return true;
    }
    return false;
}

static bool arm_names(const struct bound_arm *arm, const struct bound_cte *cte) {
    if (arm->select != NULL) return select_names(arm->select, cte);
    return arm->query != NULL && query_names(arm->query, cte);
}

/* Returns a query that consists of `count` arms of a UNION, starting at `from`. */
static struct bound_query *query_of_arms(struct planner *planner, const struct bound_query *whole,
                                         uint32_t from, uint32_t count) {
    struct bound_query *query = arena_new(planner->arena, struct bound_query);
    *query = (struct bound_query){.column_count = whole->column_count, .items = whole->items};
    query->arms = arena_array(planner->arena, struct bound_arm, count);
    memcpy(query->arms, whole->arms + from, count * sizeof *query->arms);
    query->arms[0].op = ARM_FIRST;
    query->arm_count = count;
    if (count == 1 && query->arms[0].select != NULL) query->items = query->arms[0].select->items;
    if (count == 1 && query->arms[0].query != NULL) query->items = query->arms[0].query->items;
    return query;
}

static enum status plan_recursive(struct planner *planner, const struct bound_cte *cte,
                                  const uint64_t *known, struct plan_node *node) {
    const struct bound_query *query = cte->query;
    uint32_t seeds = 0;
    while (seeds < query->arm_count && !arm_names(&query->arms[seeds], cte)) seeds++;
    if (seeds == query->arm_count) return plan_query_make(planner, query, known, &node->query);
    if (seeds == 0 || query->order_count > 0) {
        return diagnostics_unsupported(planner->input->diagnostics,
                                       "a recursive common table expression with ORDER BY, or "
                                       "without a nonrecursive first part");
    }
    node->is_distinct = !query->arms[seeds].is_all;
    node->step_limit = query->limit;
    node->step_offset = query->offset;
    struct bound_query *seed = query_of_arms(planner, query, 0, seeds);
    struct bound_query *step = query_of_arms(planner, query, seeds, query->arm_count - seeds);
    enum status status = plan_query_make(planner, seed, known, &node->query);
    if (status != STATUS_OK) return status;
    struct cte_open open = {.cte = cte, .node = node, .outer = planner->ctes};
    planner->ctes = &open;
    status = plan_query_make(planner, step, known, &node->step);
    planner->ctes = open.outer;
    return status;
}

static const struct plan_node *planned_cte(const struct planner *planner,
                                           const struct bound_cte *cte) {
    const struct cte_planned *planned = planner->planned;
    while (planned != NULL && planned->cte != cte) planned = planned->before;
    return planned != NULL ? planned->node : NULL;
}

/* Records a materialized CTE so that later references can share its rows. A correlated CTE is not
 * recorded, because its rows depend on the outer row. */
static void note_planned(struct planner *planner, const struct bound_cte *cte,
                         const struct plan_node *node) {
    if (node->is_correlated) return;
    struct cte_planned *planned = arena_new(planner->arena, struct cte_planned);
    *planned = (struct cte_planned){cte, node, planner->planned};
    planner->planned = planned;
}

bool plan_cte_is_shared_in(const struct bound_select *block, const struct bound_cte *cte) {
    if (block == NULL || cte->is_recursive || cte->reference_count < 2) return false;
    uint32_t count = 0;
    for (uint32_t i = 0; i < block->table_count; i++) {
        const struct bound_table *table = block->tables[i];
        count += table->kind == BOUND_CTE && table->cte == cte && !table->is_nullable;
    }
    return count == cte->reference_count;
}

void plan_forget_shared_ctes(struct planner *planner, const struct bound_select *block) {
    for (struct cte_planned **link = &planner->planned; *link != NULL;) {
        const bool is_restricted = (*link)->node->query->bound != (*link)->cte->query;
        if (is_restricted && plan_cte_is_shared_in(block, (*link)->cte))
            *link = (*link)->before;
        else
            link = &(*link)->before;
    }
}

static const struct plan_node *open_cte(const struct planner *planner,
                                        const struct bound_cte *cte) {
    for (const struct cte_open *open = planner->ctes; open != NULL; open = open->outer) {
        if (open->cte == cte) return open->node;
    }
    return NULL;
}

static void column_collations(struct planner *planner, const struct bound_query *query,
                              struct plan_node *node) {
    uint16_t *collations = arena_array(planner->arena, uint16_t, query->column_count + 1);
    for (uint32_t i = 0; i < query->column_count; i++) {
        collations[i] = query->items[i].type.collation;
    }
    node->collations = collations;
}

/* Returns whether the enclosing block's LIMIT applies directly to this table's rows, so that the
 * table need not produce more rows than that. */
static bool is_limited_around(const struct planner *planner, const struct conditions *conditions,
                              const struct bound_query *query) {
    const struct bound_query *outer = planner->limited;
    const struct bound_select *block = conditions->block, *select = query->arms[0].select;
    if (outer == NULL || block != outer->arms[0].select || outer->order_count > 0) return false;
    if (block->table_count != 1 || plan_merged_select(planner, block->tables[0]) != NULL)
        return false;
    for (uint32_t i = 0; i < conditions->count; i++)
        if (!conditions->items[i].is_used ||
            (conditions->items[i].expr->flags & EXPR_HAS_SUBQUERY) != 0)
            return false;
    return query->arm_count == 1 && select != NULL && select->from != NULL &&
           query->limit == NULL && query->offset == NULL &&
           !plan_locks_rows(planner, select->from) && !plan_assigns_variables(query);
}

/* Plans the derived table with the enclosing block's LIMIT. The rows of the OFFSET are returned
 * too, because the enclosing block skips them itself. */
static enum status plan_first_kept_rows(struct planner *planner, const struct bound_query *query,
                                        const uint64_t *known, struct plan_node *node) {
    struct bound_query *first = arena_new(planner->arena, struct bound_query);
    *first = *query;
    first->limit = planner->limited->limit;
    first->offset = planner->limited->offset;
    enum status status = plan_query_make(planner, first, known, &node->query);
    if (status != STATUS_OK) return status;
    struct plan_node *limit = node->query->root;
    while (limit->kind != PLAN_LIMIT) limit = limit->input;
    limit->limit.keeps_offset = 1;
    rule_fired(planner, RULE_EARLY_LIMIT);
    return STATUS_OK;
}

/* Plans the query whose rows the DERIVED node materializes. */
static enum status plan_kept_rows(struct planner *planner, const struct bound_query *query,
                                  struct conditions *conditions, const uint64_t *known,
                                  struct plan_node *node) {
    const struct bound_table *table = node->table;
    const struct bound_cte *cte = table->kind == BOUND_CTE ? table->cte : NULL;
    if (cte != NULL && cte->is_recursive) return plan_recursive(planner, cte, known, node);
    struct pushdown pushdown;
    plan_pushdown_take(planner, table, conditions, &pushdown);
    bool is_own = cte == NULL || cte->reference_count == 1;
    const bool depends_on_order =
        conditions->block == NULL || plan_depends_on_order(planner, conditions->block);
    if (is_own && !depends_on_order && !plan_assigns_variables(query))
        query = plan_without_order(planner, query);
    query = plan_pushdown_into_query(planner, query, &pushdown);
    if (is_own && pushdown.count == 0 && is_limited_around(planner, conditions, query))
        return plan_first_kept_rows(planner, query, known, node);
    if (depends_on_order && conditions->block != NULL && conditions->block->table_count == 1)
        query = plan_with_implicit_order(planner, query);
    enum status status = plan_query_make(planner, query, known, &node->query);
    if (status == STATUS_OK) plan_pushdown_filter(planner, &pushdown, node->query);
    return status;
}

enum status plan_derived(struct planner *planner, struct bound_table *table,
                         struct conditions *conditions, const uint64_t *known,
                         struct plan_node **out) {
    bool is_cte = table->kind == BOUND_CTE;
    const struct plan_node *open = is_cte ? open_cte(planner, table->cte) : NULL;
    const struct plan_node *kept = is_cte ? planned_cte(planner, table->cte) : NULL;
    const struct plan_node *owner = open != NULL ? open : kept;
    enum plan_kind kind = open != NULL   ? PLAN_CTE_WORK
                          : kept != NULL ? PLAN_CTE_REUSE
                                         : PLAN_DERIVED;
    struct plan_node *node = node_new(planner, kind, NULL);
    *out = node;
    node->table = table;
    uint64_t *slots = slots_new(planner);
    slots_of_table(table, slots);
    node_set_slots(planner, node, slots);
    if (owner != NULL) {
        node->owner = owner;
        node->rows = node->cost = kept != NULL ? kept->rows : 100;
        return STATUS_OK;
    }
    const struct bound_query *query = is_cte ? table->cte->query : table->query;
    if (is_cte && query->is_correlated && ++planner->correlated_count > CORRELATED_PLANS_MAX)
        return diagnostics_unsupported_count(planner->input->diagnostics, CORRELATED_PLANS_MAX,
                                             "references to correlated common table expressions");
    column_collations(planner, query, node);
    node->is_correlated = query->is_correlated;
    const struct bound_query *needed =
        is_cte ? plan_pushdown_into_shared(planner, table->cte, conditions) : query;
    enum status status = plan_kept_rows(planner, needed, conditions, known, node);
    if (status != STATUS_OK) return status;
    node->rows = node->query->root->rows;
    if (query->limit != NULL) node->rows = MIN(node->rows, plan_limit_rows(planner, query));
    node->cost = node->query->root->cost + node->rows;
    if (is_cte) note_planned(planner, table->cte, node);
    return STATUS_OK;
}
