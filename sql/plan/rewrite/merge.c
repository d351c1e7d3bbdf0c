/* rewrite/merge.c: which derived tables and views are read as if their tables stood in the query
 * itself?
 *
 *   SELECT v.x FROM (SELECT a.id x FROM a JOIN b ON .. WHERE b.k > 3) v JOIN c ON c.id = v.x
 *   is    SELECT a.id FROM a JOIN b ON .. JOIN c ON c.id = a.id WHERE b.k > 3
 *
 * so conditions reach indexes, and no row is kept on its way. Before a block is planned, its tables
 * of this kind are listed in planner->merged with what each of their columns is; conditions, group
 * keys and aggregates are then read with those expressions in place (plan_merged_expr). Whoever
 * reads the table's own slots, such as the select list, gets them from a PROJECT above FROM.
 *
 *   (MERGE-1) Only plain blocks: no groups, DISTINCT, limit, subqueries or windows, no order that
 *       shows, and nothing that gives another value each time.
 *   (MERGE-2) On the inner side of an outer join all columns are those of tables: a computed one
 *       would be there for a row that is missing.
 *   (MERGE-3) A subquery of ON that reads the table needs its slots before FROM is done, and so
 *       does a LATERAL one: then the table stays as it is.
 */
#include "base/grow.h"
#include "sql/expr/node.h"
#include "sql/plan/join.h"

struct merged_table {
    const struct bound_table *table;
    const struct bound_select *select;
    struct expr **columns; /* what each column is; NULL: nobody reads it */
    const struct merged_table *next;
};

static const struct merged_table *merged_find(const struct planner *planner,
                                              const struct bound_table *table) {
    const struct merged_table *merged = planner->merged;
    while (merged != NULL && merged->table != table) merged = merged->next;
    return merged;
}

const struct bound_select *plan_merged_select(const struct planner *planner,
                                              const struct bound_table *table) {
    const struct merged_table *merged = merged_find(planner, table);
    return merged != NULL ? merged->select : NULL;
}

/* ---- expressions ---- */

struct expr *plan_merged_expr(struct planner *planner, struct expr *expr) {
    if (planner->merged == NULL) return expr;
    if (expr->kind == EXPR_COLUMN) {
        const struct merged_table *merged = merged_find(planner, expr->table);
        return merged != NULL ? merged->columns[expr->column] : expr;
    }
    struct expr *copy = NULL;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        struct expr *arg = plan_merged_expr(planner, expr->args[i]);
        if (arg == expr->args[i]) continue;
        if (copy == NULL) copy = expr_copy(planner->arena, expr);
        copy->args[i] = arg;
    }
    return copy != NULL ? copy : expr;
}

/* ---- which tables ---- */

static const struct bound_query *query_of(const struct bound_table *table) {
    if (table->kind == BOUND_DERIVED && !table->is_lateral) return table->query;
    bool is_named_once = table->kind == BOUND_CTE && !table->cte->is_recursive &&
                         !table->cte->is_open && table->cte->reference_count == 1;
    return is_named_once ? table->cte->query : NULL;
}

/* MERGE-1 */
static const struct bound_select *plain_block(struct planner *planner,
                                              const struct bound_select *outer,
                                              const struct bound_table *table) {
    const struct bound_query *query = query_of(table);
    if (query == NULL || query->arm_count != 1 || query->is_correlated) return NULL;
    if (!plan_minds_order(planner, outer)) query = plan_without_order(planner, query);
    if (query->order_count > 0 || query->limit != NULL || query->offset != NULL) return NULL;
    const struct bound_select *select = query->arms[0].select;
    if (select == NULL || select->from == NULL || select->options != 0) return NULL;
    bool is_plain = !select->is_grouped && !select->is_distinct && select->having_count == 0 &&
                    select->window_count == 0 && select->row_subquery_count == 0 &&
                    select->group_subquery_count == 0;
    for (uint32_t i = 0; i < select->item_count && is_plain; i++)
        is_plain = !expr_assigns_variable(select->items[i].expr); /* though nobody reads it */
    return is_plain ? select : NULL;
}

/* The item has the very values that the column would have. */
static bool item_is_column(const struct bound_item *item, const struct bound_column *column) {
    const struct column_type *a = &item->expr->type, *b = &column->type;
    const uint8_t changing = EXPR_NOT_DETERMINISTIC | EXPR_WAITS | EXPR_HAS_SUBQUERY;
    if ((item->expr->flags & changing) != 0 || item->expr->places != PLACES_OF_TYPE) return false;
    if (column->table->is_nullable && item->expr->kind != EXPR_COLUMN) return false; /* MERGE-2 */
    return a->kind == b->kind && a->length == b->length && a->scale == b->scale &&
           a->collation == b->collation;
}

static bool has_join(const struct bound_from *from, enum bound_join_kind kind) {
    if (from->kind == FROM_TABLE) return false;
    return from->join == kind || has_join(from->left, kind) || has_join(from->right, kind);
}

/* What LATERAL tables of the block read of their neighbours, before FROM is done. */
static void slots_of_laterals(const struct bound_select *select, uint64_t *slots) {
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct bound_table *table = select->tables[i];
        for (uint32_t k = 0; table->is_lateral && k < table->query->outer_slot_count; k++)
            slots_set(slots, table->query->outer_slots[k]);
    }
}

/* MERGE-3 */
static bool is_read_early(struct planner *planner, const struct bound_select *outer,
                          const struct bound_table *table) {
    uint64_t *own = slots_new(planner), *read = slots_new(planner);
    slots_of_table(table, own);
    slots_of_laterals(outer, read);
    if (slots_meet(planner, own, read)) return true;
    bool has_on = has_join(outer->from, BOUND_LEFT);
    for (uint32_t i = 0; has_on && i < outer->row_subquery_count; i++)
        if (slots_meet(planner, own, plan_subquery_reads(planner, outer->row_subqueries[i])))
            return true;
    return false;
}

/* And what a JSON_TABLE is made of. */
static void slots_of_on(struct planner *planner, const struct bound_from *from, uint64_t *set) {
    if (from->kind == FROM_TABLE) {
        if (from->table->kind == BOUND_JSON)
            expr_slots(plan_merged_expr(planner, from->table->document), set);
        return;
    }
    for (uint32_t i = 0; i < from->condition_count; i++)
        expr_slots(plan_merged_expr(planner, from->conditions[i]), set);
    slots_of_on(planner, from->left, set);
    slots_of_on(planner, from->right, set);
}

/* Columns that only the select list of the merged block named are read no more (BOUND-1). */
static void forget_columns(struct planner *planner, const struct merged_table *merged) {
    const struct bound_select *select = merged->select;
    uint64_t *needed = slots_new(planner);
    for (uint32_t i = 0; i < merged->table->column_count; i++)
        if (merged->columns[i] != NULL) expr_slots(merged->columns[i], needed);
    for (uint32_t i = 0; i < select->where_count; i++)
        expr_slots(plan_merged_expr(planner, select->where[i]), needed);
    slots_of_on(planner, select->from, needed);
    slots_of_laterals(select, needed);
    for (uint32_t i = 0; i < select->table_count; i++) {
        struct bound_table *table = select->tables[i];
        for (uint32_t c = 0; c < table->column_count; c++) {
            const struct bound_column *column = table->columns[c];
            bool is_needed = column == NULL || plan_merged_select(planner, table) != NULL ||
                             (needed[column->slot / 64] >> column->slot % 64 & 1) != 0;
            if (!is_needed) table->columns[c] = NULL;
        }
    }
}

/* Tables that FROM names in the end. */
static uint32_t count_tables(const struct planner *planner, const struct bound_select *select) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct bound_select *merged = plan_merged_select(planner, select->tables[i]);
        count += merged == NULL ? 1 : count_tables(planner, merged);
    }
    return count;
}

static void merge_table(struct planner *planner, const struct bound_select *outer,
                        const struct bound_table *table) {
    const struct bound_select *select = table->stays ? NULL : plain_block(planner, outer, table);
    bool is_done = select == NULL || merged_find(planner, table) != NULL;
    if (is_done || has_join(select->from, BOUND_STRAIGHT)) return;
    if (is_read_early(planner, outer, table)) return;
    plan_merge(planner, select);
    struct merged_table *merged = arena_new(planner->arena, struct merged_table);
    *merged = (struct merged_table){.table = table, .select = select, .next = planner->merged};
    merged->columns = arena_array(planner->arena, struct expr *, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct bound_column *column = table->columns[i];
        merged->columns[i] = NULL;
        if (column == NULL) continue;
        if (!item_is_column(&select->items[i], column)) return;
        merged->columns[i] = plan_merged_expr(planner, select->items[i].expr);
        bool is_of_table = merged->columns[i]->kind == EXPR_COLUMN; /* of a table inside, maybe */
        if (column->table->is_nullable && !is_of_table) return;     /* MERGE-2 */
    }
    planner->merged = merged;
    if (count_tables(planner, outer) > JOIN_UNITS_MAX) {
        planner->merged = merged->next;
        return;
    }
    rule_fired(planner, RULE_DERIVED_MERGE);
    forget_columns(planner, merged);
}

void plan_merge(struct planner *planner, const struct bound_select *select) {
    if (planner->modify != NULL || !rule_is_on(planner, RULE_DERIVED_MERGE)) return;
    for (uint32_t i = 0; i < select->table_count; i++)
        merge_table(planner, select, select->tables[i]);
}

/* ---- the tables' own slots ---- */

struct plan_node *plan_merged_slots(struct planner *planner, const struct bound_select *select,
                                    struct plan_node *node) {
    uint32_t count = 0, capacity = 0;
    struct bound_item *items = NULL;
    for (uint32_t i = 0; i < select->table_count; i++) {
        const struct merged_table *merged = merged_find(planner, select->tables[i]);
        for (uint32_t c = 0; merged != NULL && c < merged->table->column_count; c++) {
            if (merged->columns[c] == NULL) continue;
            items = array_grow(planner->arena, items, count, &capacity, sizeof *items);
            items[count++] = (struct bound_item){.expr = merged->columns[c],
                                                 .type = merged->columns[c]->type,
                                                 .slot = merged->table->columns[c]->slot};
        }
    }
    if (count == 0) return node;
    struct plan_node *project = node_new(planner, PLAN_PROJECT, node);
    uint64_t *slots = node_slots(planner, node);
    project->project.items = items;
    project->project.count = count;
    for (uint32_t i = 0; i < count; i++) slots_set(slots, items[i].slot);
    node_set_slots(planner, project, slots);
    return project;
}
