/* target.c: the check that no subquery reads the table that its statement changes.
 *
 * As in MySQL, such a subquery raises ER_UPDATE_TABLE_USED (1093), because it would run while the
 * rows change. Derived tables, CTEs and the query of INSERT .. SELECT may read the target, because
 * they are read once, before any change. A view that MySQL would merge counts as its base tables,
 * and raises ER_VIEW_PREVENT_UPDATE (1443).
 *
 * MySQL lets the subqueries of an INSERT read the target under an alias, and those of INSERT ..
 * SELECT under any name. They see the rows that the statement has written so far.
 */
#include "cluster/table.h"
#include "sql/bind/private.h"

static const struct bound_table *query_reads(const struct bound_query *query, uint64_t table_id);

static const struct bound_table *list_reads(struct bound_subquery *const *list, uint32_t count,
                                            uint64_t table_id) {
    const struct bound_table *found = NULL;
    for (uint32_t i = 0; i < count && found == NULL; i++)
        found = query_reads(list[i]->query, table_id);
    return found;
}

static bool is_reader(const struct bound_table *table, uint64_t table_id) {
    if (table->kind == BOUND_BASE)
        return table->base->definition->id == table_id && table->base->past == NULL &&
               !table->sees_statement;
    return table->is_mergeable_view && query_reads(table->query, table_id) != NULL;
}

static const struct bound_table *select_reads(const struct bound_select *select,
                                              uint64_t table_id) {
    for (uint32_t i = 0; i < select->table_count; i++)
        if (is_reader(select->tables[i], table_id)) return select->tables[i];
    const struct bound_table *found =
        list_reads(select->row_subqueries, select->row_subquery_count, table_id);
    if (found == NULL)
        found = list_reads(select->group_subqueries, select->group_subquery_count, table_id);
    if (found != NULL) return found;
    return list_reads(select->window_subqueries, select->window_subquery_count, table_id);
}

static const struct bound_table *query_reads(const struct bound_query *query, uint64_t table_id) {
    const struct bound_table *found = NULL;
    for (uint32_t i = 0; i < query->arm_count && found == NULL; i++) {
        const struct bound_arm *arm = &query->arms[i];
        if (arm->select != NULL) found = select_reads(arm->select, table_id);
        if (arm->query != NULL) found = query_reads(arm->query, table_id);
    }
    return found;
}

const struct bound_table *bind_find_reader(const struct bound_table *target,
                                           struct bound_subquery *const *subqueries,
                                           uint32_t count) {
    return list_reads(subqueries, count, target->base->definition->id);
}

void bind_admit_readers(struct bound_insert *insert) {
    for (uint32_t i = 0; i < insert->subquery_count; i++) {
        struct bound_subquery *subquery = insert->subqueries[i];
        const struct bound_table *reader;
        while ((reader = bind_find_reader(insert->table, &subquery, 1)) != NULL) {
            if (reader->kind != BOUND_BASE) return;
            if (insert->query == NULL && slice_equal(reader->alias, insert->table->alias)) return;
            ((struct bound_table *)(uintptr_t)reader)->sees_statement = 1;
            subquery->is_volatile |= subquery->is_correlated;
            insert->reads_target = 1;
        }
    }
}

static const char *operation_of(const struct bound_statement *statement) {
    if (statement->kind == BOUND_INSERT) return "INSERT";
    return statement->modify->is_delete ? "DELETE" : "UPDATE";
}

static bool is_same_name(const struct bound_table *a, const struct bound_table *b) {
    return slice_equal(a->schema, b->schema) && slice_equal(a->name, b->name);
}

enum status bind_check_target(struct binder *binder, const struct bound_table *named,
                              const struct bound_table *target,
                              struct bound_subquery *const *subqueries, uint32_t count) {
    const struct bound_table *reader =
        count == 0 ? NULL : bind_find_reader(target, subqueries, count);
    if (reader == NULL) return STATUS_OK;
    bool is_through_view = reader->is_mergeable_view || named->kind == BOUND_VIEW;
    if (!is_through_view || is_same_name(reader, named))
        return diagnostics_error(binder->diagnostics, ER_UPDATE_TABLE_USED,
                                 bind_text(binder, named->alias));
    const struct bound_table *view = reader->is_mergeable_view ? reader : named;
    return diagnostics_error(binder->diagnostics, ER_VIEW_PREVENT_UPDATE,
                             bind_text(binder, view->alias), operation_of(binder->statement),
                             bind_text(binder, named->alias));
}
