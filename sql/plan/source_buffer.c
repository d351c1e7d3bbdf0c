/* plan/source_buffer.c: reads the whole source of a statement before its first row is written.
 *
 * A statement that writes to a table that it reads could find its own rows again and never end (the
 * Halloween problem). The buffer is a SORT without keys, which is stable and spills to disk. It
 * holds the rows of the source, not the finished writes, so a trigger or a stored function that
 * runs for a row finds the earlier rows in the table, as in MySQL.
 */
#include "sql/plan/private.h"

static bool query_reads(const struct bound_query *query, const struct table *table);

static bool any_reads(struct bound_subquery *const *subqueries, uint32_t count,
                      const struct table *table) {
    for (uint32_t i = 0; i < count; i++)
        if (query_reads(subqueries[i]->query, table)) return true;
    return false;
}

/* Returns whether the block may read `table`. A CTE is examined where it is defined. A system table
 * counts, because it may show the state of any table. */
static bool select_reads(const struct bound_select *select, const struct table *table) {
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct bound_table *from = select->tables[i];
        bool is_file = from->kind == BOUND_VIRTUAL && from->virtual_table->next != NULL;
        if (is_file || from->kind == BOUND_CTE || from->kind == BOUND_JSON) continue;
        if (from->kind == BOUND_DERIVED && !query_reads(from->query, table)) continue;
        if (from->kind != BOUND_BASE) return true;
        if (from->base->definition->id == table->definition->id) return true;
    }
    return any_reads(select->row_subqueries, select->row_subquery_count, table) ||
           any_reads(select->group_subqueries, select->group_subquery_count, table) ||
           any_reads(select->window_subqueries, select->window_subquery_count, table);
}

static bool query_reads(const struct bound_query *query, const struct table *table) {
    for (uint32_t i = 0; i < query->arm_count; i++) {
        const struct bound_arm *arm = &query->arms[i];
        if (arm->select != NULL && select_reads(arm->select, table)) return true;
        if (arm->query != NULL && query_reads(arm->query, table)) return true;
    }
    for (uint32_t i = 0; i < query->cte_count; i++)
        if (query_reads(query->ctes[i]->query, table)) return true;
    return false;
}

void plan_buffer_insert(struct planner *planner, const struct bound_insert *insert,
                        struct plan_query *query) {
    if (!query_reads(insert->query, insert->table->base)) return;
    uint64_t *slots = slots_new(planner);
    for (uint32_t i = 0; i < query->item_count; i++) slots_set(slots, query->items[i].slot);
    /* ON DUPLICATE KEY UPDATE may read columns of the source that are not selected. */
    if (insert->reads_source_columns) {
        const struct plan_node *node = query->root;
        while (node->kind == PLAN_LIMIT || node->kind == PLAN_DISTINCT) node = node->input;
        slots_add(planner, slots, node_slots(planner, node));
    }
    query->root = node_new(planner, PLAN_SORT, query->root);
    node_set_slots(planner, query->root, slots);
}

/* Returns whether an UPDATE with ORDER BY takes further locks while it changes a row. MySQL locks
 * all rows of such a statement before it changes the first, and another order could deadlock. */
static bool locks_rows_first(const struct bound_statement *statement,
                             const struct plan_modify *plan) {
    const struct bound_modify *bound = plan->bound;
    if (bound->is_delete || bound->order_count == 0 || plan->source->kind == PLAN_SORT)
        return false;
    return statement->has_triggers || statement->has_table_routine ||
           bound->set_subquery_count > 0 || plan->writes_may_wait;
}

/* Makes an UPDATE that could read its own changes buffer all source rows first, if it has triggers
 * or stored functions. Without them it costs less to defer the writes until the scan ends
 * (DML-MODIFY-2). A join with several targets or with subqueries in SET also defers the writes,
 * because these must read the old rows. */
void plan_buffer_update(struct planner *planner, struct plan_modify *plan) {
    const struct bound_statement *statement = planner->input->bound;
    const struct bound_modify *bound = plan->bound;
    const bool runs_programs = statement->has_triggers || statement->has_table_routine;
    if (!(plan->moves_rows && runs_programs) && !locks_rows_first(statement, plan)) return;
    if (bound->target_count > 1) return;
    if (bound->source->table_count > 1 && bound->set_subquery_count > 0) return;
    plan->source = node_new(planner, PLAN_SORT, plan->source);
    plan->moves_rows = 0;
}
