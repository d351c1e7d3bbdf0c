/* modify.c: binding of UPDATE and DELETE, with one table or several.
 *
 * If the statement names an updatable view, it reads, locks and changes the view's base tables
 * (sql/bind/view.c).
 *
 * The assignments to one table stay in the order of the SQL text, because later assignments see the
 * results of earlier ones.
 */
#include "cluster/table.h"
#include "sql/bind/private.h"

/* ---- targets ---- */

static struct bound_target *target_of(struct binder *binder, struct bound_modify *modify,
                                      const struct bound_table *named, struct bound_table *table) {
    for (uint32_t i = 0; i < modify->target_count; i++) {
        if (modify->targets[i].table == table) return &modify->targets[i];
    }
    struct bound_target *target = BIND_PUSH(binder->arena, &modify->targets, &modify->target_count);
    target->table = table;
    target->named = named;
    table->lock_mode = LOCK_EXCLUSIVE;
    return target;
}

static enum status check_target(struct binder *binder, const struct bound_table *table,
                                const char *what) {
    if (table->kind == BOUND_BASE) return STATUS_OK;
    /* This view is updatable, but it was not merged because it is on the null-extended side of an
     * outer join (BIND-VIEW-3). */
    if (table->is_mergeable_view && table->is_nullable)
        return diagnostics_unsupported(
            binder->diagnostics,
            "changing a view with expressions on the inner side of an outer join");
    return bind_report_not_updatable(binder, table, what);
}

/* Checks that an assigned column is a base table column. Through a view, all assigned columns must
 * belong to the same base table. */
static enum status check_column(struct binder *binder, const struct bound_table *named,
                                const struct ast_expr *name, const struct expr *column) {
    if (named->kind != BOUND_VIEW) return check_target(binder, named, "UPDATE");
    if (column == NULL)
        return diagnostics_error(binder->diagnostics, ER_NONUPDATEABLE_COLUMN,
                                 bind_text(binder, name->column.column));
    return bind_view_target(binder, named, column->table);
}

/* Binds one assignment of SET. The column is resolved like any other name, so it can be ambiguous.
 */
static enum status bind_assignment(struct binder *binder, const struct ast_assignment *ast,
                                   struct bound_modify *modify) {
    struct expr *meant, *value;
    binder->names_a_target = 1;
    enum status status = bind_column(binder, ast->target, &meant);
    binder->names_a_target = 0;
    if (status != STATUS_OK) return status;
    const struct bound_table *named = binder->named;
    uint32_t named_column = binder->named_column;
    const struct expr *column = bind_stored_column(meant);
    if (column == NULL && meant->kind == EXPR_COLUMN && named->kind == BOUND_VIEW)
        return bind_report_not_updatable(binder, meant->table, "UPDATE");
    status = check_column(binder, named, ast->target, column);
    if (status != STATUS_OK) return status;
    struct bound_table *table = (struct bound_table *)column->table;
    bind_need_written(binder, (struct column_place){named, named_column},
                      (struct column_place){table, column->column}, NEED_UPDATE);
    status = bind_assigned(binder, table, column->column, ast->value, &value);
    if (status == STATUS_OK) status = bind_check_generated(binder, table, column->column, value);
    if (status != STATUS_OK) return status;
    struct bound_target *target = target_of(binder, modify, named, table);
    struct bound_assignment *assignment =
        BIND_PUSH(binder->arena, &target->assignments, &target->assignment_count);
    *assignment = (struct bound_assignment){column->column, value};
    return STATUS_OK;
}

/* The clauses that UPDATE and DELETE have in common. */
struct modify_parts {
    const struct ast_table_refs *tables;
    const struct ast_expr *where;
    const struct ast_orders *order;
    const struct ast_limit *limit;
    const char *what;
};

static bool is_multi_table(const struct ast_table_refs *tables) {
    return tables->count > 1 || tables->items[0]->kind != AST_TABLE_NAMED;
}

static enum status bind_modify_from(struct binder *binder, const struct modify_parts *parts,
                                    struct bound_modify *modify) {
    struct bound_select *source = modify->source;
    /* Treat every table as a target at first. need_sources later records which ones are only read.
     */
    binder->names_a_target = 1;
    enum status status = bind_from(binder, parts->tables, &source->from);
    binder->names_a_target = 0;
    bind_take_tables(binder, source);
    return status;
}

/* Records SELECT on the joined tables that are not targets. They need it even if none of their
 * columns is named, because the number of changed rows reveals whether they have rows. */
static void need_sources(struct binder *binder, const struct bound_modify *modify) {
    for (uint32_t i = 0; i < binder->scope->table_count; i++) {
        const struct bound_table *table = binder->scope->tables[i];
        bool is_target = false;
        for (uint32_t k = 0; k < modify->target_count; k++)
            is_target = is_target || modify->targets[k].named == table;
        if (!is_target) bind_need_rows(binder, table);
        /* The definer of a target view needs SELECT on the view's tables, unless the view comes
         * first in the table list. MySQL makes the same exception. */
        if (is_target && i > 0) bind_need_inner_rows(binder, table);
    }
}

static bool shows_column(const struct bound_target *target, uint32_t column) {
    for (uint32_t i = 0; i < target->named->column_count; i++) {
        const struct expr *item = bind_view_item(target->named, i);
        if (item != NULL && item->table == target->table && item->column == column) return true;
    }
    return false;
}

static bool shows_key(const struct bound_target *target, const struct index_definition *index) {
    const struct table_definition *definition = target->table->base->definition;
    if (index->kind != INDEX_PRIMARY && index->kind != INDEX_UNIQUE) return false;
    for (uint32_t p = 0; p < index->part_count; p++) {
        uint32_t column = index->parts[p].column;
        bool is_nullable = column_type_is_nullable(&definition->columns[column].type);
        if (is_nullable || !shows_column(target, column)) return false;
    }
    return true;
}

/* Returns whether the view's columns identify a row of the target. They must include a NOT NULL
 * unique key, or all columns. */
static bool shows_rows(const struct bound_target *target) {
    const struct table_definition *definition = target->table->base->definition;
    for (uint32_t i = 0; i < definition->index_count; i++)
        if (shows_key(target, &definition->indexes[i])) return true;
    for (uint32_t c = 0; c < target->table->column_count; c++)
        if (!shows_column(target, c)) return false;
    return true;
}

/* Checks an UPDATE or DELETE with LIMIT on a view whose columns include no unique key of the base
 * table, so that the choice of rows is arbitrary. It is an error if updatable_views_with_limit is
 * NO, and otherwise adds a note to the warnings. */
static enum status check_limit(struct binder *binder, const struct bound_modify *modify,
                               const char *what) {
    const struct bind_catalog *catalog = binder->input->catalog;
    const struct bound_target *target = &modify->targets[0];
    struct value allows;
    struct column_type type;
    if (modify->limit == NULL || target->named->kind != BOUND_VIEW || shows_rows(target))
        return STATUS_OK;
    enum status status = catalog->system_variable(
        catalog, AST_SCOPE_SESSION, SLICE_LITERAL("updatable_views_with_limit"), &allows, &type);
    if (status == STATUS_OK && slice_equal(value_slice(&allows), SLICE_LITERAL("NO")))
        return bind_report_not_updatable(binder, target->named, what);
    diagnostics_warn(binder->diagnostics, CONDITION_NOTE, ER_WARN_VIEW_WITHOUT_KEY);
    return STATUS_OK;
}

static enum status bind_modify_rest(struct binder *binder, const struct modify_parts *parts,
                                    struct bound_modify *modify) {
    struct bound_select *source = modify->source;
    bool is_multi = source->table_count > 1;
    if (is_multi && parts->order->count > 0) {
        return diagnostics_error(binder->diagnostics, ER_WRONG_USAGE, parts->what, "ORDER BY");
    }
    if (is_multi && parts->limit->count != NULL) {
        return diagnostics_error(binder->diagnostics, ER_WRONG_USAGE, parts->what, "LIMIT");
    }
    binder->scope->clause = CLAUSE_WHERE;
    enum status status = bind_condition(binder, parts->where, &source->where, &source->where_count);
    if (status == STATUS_OK) {
        status = bind_order(binder, parts->order, &modify->order, &modify->order_count);
    }
    if (!is_multi && parts->order->count == 0)
        bind_view_order(binder, binder->scope->tables[0], modify);
    if (status == STATUS_OK) status = bind_limit(binder, parts->limit->count, &modify->limit);
    return status == STATUS_OK ? check_limit(binder, modify, parts->what) : status;
}

/* Moves the subqueries of SET to their own list. Each runs just before its assignment, because it
 * must see the earlier assignments. The first `from_count` subqueries come from FROM and are not
 * moved. */
static void take_set_subqueries(struct binder *binder, struct bound_modify *modify,
                                uint32_t from_count) {
    struct bound_select *source = modify->source;
    for (uint32_t i = from_count; i < source->row_subquery_count; i++)
        *BIND_PUSH(binder->arena, &modify->set_subqueries, &modify->set_subquery_count) =
            source->row_subqueries[i];
    source->row_subquery_count = from_count;
}

/* Without grouping, the subqueries of ORDER BY run per row like the others (BIND-SELECT-2). */
void bind_join_subqueries(struct binder *binder, struct bound_select *source) {
    for (uint32_t i = 0; i < source->group_subquery_count; i++) {
        *BIND_PUSH(binder->arena, &source->row_subqueries, &source->row_subquery_count) =
            source->group_subqueries[i];
    }
    source->group_subquery_count = 0;
}

static struct bound_modify *modify_open(struct binder *binder, struct scope *scope) {
    struct bound_modify *modify = arena_new(binder->arena, struct bound_modify);
    modify->source = arena_new(binder->arena, struct bound_select);
    scope_open(binder, scope, NULL);
    scope->select = modify->source;
    scope->views = VIEWS_ARE_MERGED;
    binder->statement->kind = BOUND_MODIFY;
    binder->statement->modify = modify;
    return modify;
}

static bool places_rows(const struct table_definition *definition, uint32_t column) {
    const struct index_definition *primary = table_primary(definition);
    for (uint32_t p = 0; p < primary->part_count; p++)
        if (primary->parts[p].column == column) return true;
    return partitioning_has_column(definition->partitioning, column);
}

static bool moves_rows(const struct bound_target *target) {
    const struct table_definition *definition = target->table->base->definition;
    for (uint32_t i = 0; i < target->assignment_count; i++)
        if (places_rows(definition, target->assignments[i].column)) return true;
    for (uint32_t i = 0; i < target->generated.count; i++)
        if (places_rows(definition, target->generated.columns[i].column)) return true;
    return false;
}

/* Refuses an UPDATE that changes one table under two aliases if either changes its primary key or a
 * partitioning column. */
static enum status check_twice(struct binder *binder, const struct bound_modify *modify) {
    for (uint32_t i = 0; i < modify->target_count; i++) {
        const struct bound_target *a = &modify->targets[i];
        for (uint32_t j = i + 1; j < modify->target_count; j++) {
            const struct bound_target *b = &modify->targets[j];
            bool is_same = a->table->base->definition->id == b->table->base->definition->id;
            if (!is_same || (!moves_rows(a) && !moves_rows(b))) continue;
            bool is_later = a->table->number > b->table->number;
            return diagnostics_error(binder->diagnostics, ER_MULTI_UPDATE_KEY_CONFLICT,
                                     bind_text(binder, (is_later ? b : a)->table->alias),
                                     bind_text(binder, (is_later ? a : b)->table->alias));
        }
    }
    return STATUS_OK;
}

static enum status check_readers(struct binder *binder, const struct bound_modify *modify) {
    const struct bound_select *source = modify->source;
    for (uint32_t i = 0; i < modify->target_count; i++) {
        const struct bound_target *target = &modify->targets[i];
        enum status status = bind_check_target(binder, target->named, target->table,
                                               source->row_subqueries, source->row_subquery_count);
        if (status == STATUS_OK)
            status = bind_check_target(binder, target->named, target->table, modify->set_subqueries,
                                       modify->set_subquery_count);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

static enum status finish_target(struct binder *binder, struct bound_modify *modify,
                                 struct bound_target *target) {
    enum status status = bind_target_generated(binder, target);
    if (status != STATUS_OK) return status;
    return bind_view_check(binder, target->named, &target->view_check, &modify->set_subqueries,
                           &modify->set_subquery_count);
}

/* Returns the privileges to check when UPDATE names a table. The targets of a multi-table UPDATE
 * are not known yet, so it returns 0, for which either SELECT or UPDATE is enough. */
uint8_t bind_update_privileges(const struct ast_update *ast) {
    return is_multi_table(&ast->tables) ? 0 : NEED_UPDATE;
}

enum status bind_update(struct binder *binder, const struct ast_update *ast) {
    struct scope scope;
    struct cte_scope ctes;
    struct modify_parts parts = {&ast->tables, ast->where, &ast->order, &ast->limit, "UPDATE"};
    enum status status = bind_with(binder, ast->with, NULL, &ctes);
    struct bound_modify *modify = modify_open(binder, &scope);
    modify->is_ignore = ast->is_ignore;
    bind_note_block(binder, modify->source, ast->hints, NULL);
    modify->ctes = ctes.ctes;
    modify->cte_count = ctes.count;
    binder->target_privileges = bind_update_privileges(ast);
    if (status == STATUS_OK) status = bind_modify_from(binder, &parts, modify);
    uint32_t from_count = modify->source->row_subquery_count;
    for (uint32_t i = 0; i < ast->set.count && status == STATUS_OK; i++) {
        scope.clause = CLAUSE_FIELDS;
        status = bind_assignment(binder, &ast->set.items[i], modify);
    }
    if (status == STATUS_OK) need_sources(binder, modify);
    take_set_subqueries(binder, modify, from_count);
    for (uint32_t i = 0; i < modify->target_count && status == STATUS_OK; i++)
        status = finish_target(binder, modify, &modify->targets[i]);
    if (status == STATUS_OK) status = check_twice(binder, modify);
    if (status == STATUS_OK) status = bind_modify_rest(binder, &parts, modify);
    bind_join_subqueries(binder, modify->source);
    if (status == STATUS_OK) status = check_readers(binder, modify);
    scope_close(binder, &scope);
    for (uint32_t i = 0; i < modify->target_count && status == STATUS_OK; i++)
        status = bind_target_checks(binder, &modify->targets[i]);
    binder->ctes = ctes.outer;
    return status;
}

static enum status delete_target(struct binder *binder, struct bound_modify *modify,
                                 struct bound_table *named) {
    struct bound_table *table = named;
    if (named->kind == BOUND_VIEW) {
        const struct bound_select *select = named->view->select;
        /* A missing privilege is reported before the reason why the view allows no DELETE. */
        for (uint32_t i = 0; i < select->table_count; i++)
            bind_need_target(binder, named, select->tables[i], NEED_DELETE);
        if (select->table_count > 1)
            return diagnostics_error(binder->diagnostics, ER_VIEW_DELETE_MERGE_VIEW,
                                     bind_text(binder, named->schema),
                                     bind_text(binder, named->name));
        table = select->tables[0];
    }
    enum status status = check_target(binder, table, "DELETE");
    if (status != STATUS_OK) return status;
    bind_need_target(binder, named, table, NEED_DELETE);
    target_of(binder, modify, named, table);
    return STATUS_OK;
}

/* Returns whether a target name of a multi-table DELETE refers to this table. An unqualified name
 * matches an alias, or a table of the default database that has no alias. */
static bool is_delete_target(const struct binder *binder, const struct bound_table *table,
                             const struct ast_name *name) {
    if (!table->has_own_name)
        return name->schema.size == 0 && slice_equal(table->alias, name->object);
    struct slice schema = name->schema.size > 0 ? name->schema : binder->input->database;
    return slice_equal(table->schema, schema) && slice_equal(table->name, name->object);
}

static enum status find_delete_target(struct binder *binder, const struct ast_name *name,
                                      struct bound_table **out) {
    const struct scope *scope = binder->scope;
    *out = NULL;
    for (uint32_t i = 0; i < scope->table_count; i++) {
        if (!is_delete_target(binder, scope->tables[i], name)) continue;
        if (*out != NULL)
            return diagnostics_error(binder->diagnostics, ER_NONUNIQ_TABLE,
                                     bind_text(binder, name->object));
        *out = scope->tables[i];
    }
    if (*out != NULL) return STATUS_OK;
    if (name->schema.size == 0 && binder->input->database.size == 0)
        return diagnostics_error(binder->diagnostics, ER_NO_DB_ERROR);
    return diagnostics_error(binder->diagnostics, ER_UNKNOWN_TABLE, bind_text(binder, name->object),
                             "MULTI DELETE");
}

static enum status bind_delete_targets(struct binder *binder, const struct ast_delete *ast,
                                       struct bound_modify *modify) {
    struct scope *scope = binder->scope;
    if (!ast->is_multi) return delete_target(binder, modify, scope->tables[0]);
    for (uint32_t i = 0; i < ast->targets.count; i++) {
        struct bound_table *table;
        enum status status = find_delete_target(binder, &ast->targets.items[i], &table);
        if (status == STATUS_OK) status = delete_target(binder, modify, table);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

enum status bind_delete(struct binder *binder, const struct ast_delete *ast) {
    struct scope scope;
    struct cte_scope ctes;
    struct modify_parts parts = {&ast->tables, ast->where, &ast->order, &ast->limit, "DELETE"};
    enum status status = bind_with(binder, ast->with, NULL, &ctes);
    struct bound_modify *modify = modify_open(binder, &scope);
    modify->is_delete = 1;
    modify->is_ignore = ast->is_ignore;
    bind_note_block(binder, modify->source, ast->hints, NULL);
    modify->ctes = ctes.ctes;
    modify->cte_count = ctes.count;
    binder->target_privileges = ast->is_multi ? NEED_SELECT : NEED_DELETE;
    /* MySQL reports a missing DELETE before any fault of a joined view. A target without a database
     * may be an alias, so it is checked after the tables are bound. */
    for (uint32_t i = 0; i < ast->targets.count && status == STATUS_OK; i++)
        if (ast->targets.items[i].schema.size > 0)
            status = bind_authorize(binder, &ast->targets.items[i], NEED_DELETE);
    if (status == STATUS_OK) status = bind_modify_from(binder, &parts, modify);
    /* No target is known yet, so this records SELECT on all tables, as MySQL requires. */
    if (status == STATUS_OK && ast->is_multi) need_sources(binder, modify);
    if (status == STATUS_OK) status = bind_delete_targets(binder, ast, modify);
    if (status == STATUS_OK) status = bind_modify_rest(binder, &parts, modify);
    bind_join_subqueries(binder, modify->source);
    if (status == STATUS_OK) status = check_readers(binder, modify);
    scope_close(binder, &scope);
    binder->ctes = ctes.outer;
    return status;
}
