/* ast_uses.c: a walk over a syntax tree that collects the names of tables and routines. */
#include "sql/parse/ast_uses.h"

#include "base/grow.h"

static void add(struct ast_uses *uses, enum ast_use_kind kind, const struct ast_name *name,
                uint32_t changes) {
    uses->items =
        array_grow(uses->arena, uses->items, uses->count, &uses->capacity, sizeof *uses->items);
    uses->items[uses->count++] = (struct ast_object_use){kind, name->schema, name->object, changes};
}

static void walk_expr(struct ast_uses *uses, const struct ast_expr *expr);

static void walk_exprs(struct ast_uses *uses, const struct ast_exprs *list) {
    for (uint32_t i = 0; i < list->count; i++) walk_expr(uses, list->items[i]);
}

static void walk_orders(struct ast_uses *uses, const struct ast_orders *list) {
    for (uint32_t i = 0; i < list->count; i++) walk_expr(uses, list->items[i].expr);
}

static void walk_rows(struct ast_uses *uses, const struct ast_rows *rows) {
    for (uint32_t i = 0; i < rows->count; i++) walk_exprs(uses, &rows->items[i]);
}

static void walk_assignments(struct ast_uses *uses, const struct ast_assignments *list) {
    for (uint32_t i = 0; i < list->count; i++) walk_expr(uses, list->items[i].value);
}

static void walk_window(struct ast_uses *uses, const struct ast_window *window) {
    walk_exprs(uses, &window->partition);
    walk_orders(uses, &window->order);
}

static void walk_expr(struct ast_uses *uses, const struct ast_expr *expr) {
    if (expr == NULL) return;
    waiter_count(uses->waiter, sizeof *expr);
    for (uint32_t i = 0; i < expr->arg_count; i++) walk_expr(uses, expr->args[i]);
    if (expr->kind == AST_EXPR_SUBQUERY || expr->kind == AST_EXPR_EXISTS ||
        expr->kind == AST_EXPR_IN_QUERY || expr->kind == AST_EXPR_QUANTIFIED)
        ast_uses_of_query(uses, expr->subquery.query, 0);
    if (expr->kind != AST_EXPR_CALL) return;
    const struct ast_name name = {.schema = expr->call.schema, .object = expr->call.name};
    const struct ast_call *details = expr->call.details;
    add(uses, AST_USE_FUNCTION, &name, 0);
    if (details != NULL) walk_orders(uses, &details->order);
    if (details != NULL && details->window != NULL) walk_window(uses, details->window);
}

/* Returns whether the table is among the targets of a DELETE. No targets stand for all tables. */
static bool is_target(struct ast_uses *uses, const struct ast_table_ref *table,
                      const struct ast_names *targets) {
    if (targets == NULL || targets->count == 0) return true;
    const struct slice alias = table->alias.size > 0 ? table->alias : table->name.object;
    waiter_count(uses->waiter, targets->count * sizeof *targets->items);
    for (uint32_t i = 0; i < targets->count; i++)
        if (slice_equal(targets->items[i].object, alias)) return true;
    return false;
}

static void walk_table(struct ast_uses *uses, const struct ast_table_ref *table, uint32_t changes,
                       const struct ast_names *targets) {
    waiter_count(uses->waiter, sizeof *table);
    switch (table->kind) {
    case AST_TABLE_NAMED:
        add(uses, AST_USE_TABLE, &table->name, is_target(uses, table, targets) ? changes : 0);
        return;
    case AST_TABLE_DERIVED: ast_uses_of_query(uses, table->query, 0); return;
    case AST_TABLE_JSON: walk_expr(uses, table->json); return;
    case AST_TABLE_JOIN:
        walk_table(uses, table->left, changes, targets);
        walk_table(uses, table->right, changes, targets);
        walk_expr(uses, table->on);
        return;
    }
}

static void walk_tables(struct ast_uses *uses, const struct ast_table_refs *list, uint32_t changes,
                        const struct ast_names *targets) {
    for (uint32_t i = 0; i < list->count; i++) walk_table(uses, list->items[i], changes, targets);
}

static void walk_with(struct ast_uses *uses, const struct ast_with *with) {
    for (uint32_t i = 0; with != NULL && i < with->count; i++)
        ast_uses_of_query(uses, with->items[i].query, 0);
}

static void walk_select(struct ast_uses *uses, const struct ast_select *select, uint32_t changes) {
    for (uint32_t i = 0; i < select->items.count; i++) walk_expr(uses, select->items.items[i].expr);
    walk_tables(uses, &select->from, changes, NULL);
    walk_expr(uses, select->where);
    walk_orders(uses, &select->group_by);
    walk_expr(uses, select->having);
    for (uint32_t i = 0; i < select->windows.count; i++)
        walk_window(uses, select->windows.items[i]);
}

static void walk_body(struct ast_uses *uses, const struct ast_body *body, uint32_t changes) {
    switch (body->kind) {
    case AST_BODY_SELECT: walk_select(uses, body->select, changes); return;
    case AST_BODY_VALUES: walk_rows(uses, body->rows); return;
    case AST_BODY_TABLE: add(uses, AST_USE_TABLE, body->table, changes); return;
    case AST_BODY_QUERY: ast_uses_of_query(uses, body->query, changes); return;
    case AST_BODY_SET:
        for (uint32_t i = 0; i < body->set.arm_count; i++)
            walk_body(uses, body->set.arms[i].body, changes);
        return;
    }
}

void ast_uses_of_query(struct ast_uses *uses, const struct ast_query *query, uint32_t changes) {
    if (query == NULL) return;
    for (uint32_t i = 0; i < query->locks.count; i++)
        if (query->locks.items[i].strength == AST_LOCK_UPDATE) changes |= AST_LOCKS_FOR_UPDATE;
    walk_with(uses, query->with);
    walk_body(uses, query->body, changes);
    walk_orders(uses, &query->order);
}

static void walk_insert(struct ast_uses *uses, const struct ast_insert *insert) {
    add(uses, AST_USE_TABLE, &insert->table,
        AST_INSERTS | (insert->is_replace ? AST_DELETES : 0) |
            (insert->on_duplicate.count > 0 ? AST_UPDATES : 0));
    walk_rows(uses, &insert->rows);
    ast_uses_of_query(uses, insert->query, 0);
    walk_assignments(uses, &insert->on_duplicate);
}

static void walk_update(struct ast_uses *uses, const struct ast_update *update) {
    walk_with(uses, update->with);
    walk_tables(uses, &update->tables, AST_UPDATES, NULL);
    walk_assignments(uses, &update->set);
    walk_expr(uses, update->where);
    walk_orders(uses, &update->order);
}

static void walk_delete(struct ast_uses *uses, const struct ast_delete *delete) {
    walk_with(uses, delete->with);
    walk_tables(uses, &delete->tables, AST_DELETES, &delete->targets);
    walk_expr(uses, delete->where);
    walk_orders(uses, &delete->order);
}

/* The other kinds of statements use no stored table, or cannot run in a function or trigger. */
static void walk_statement(struct ast_uses *uses, const struct ast_statement *statement) {
    switch ((int)statement->kind) {
    case AST_SELECT: ast_uses_of_query(uses, statement->query, 0); return;
    case AST_REPLACE:
    case AST_INSERT: walk_insert(uses, statement->insert); return;
    case AST_UPDATE: walk_update(uses, statement->update); return;
    case AST_DELETE: walk_delete(uses, statement->delete); return;
    case AST_DO: walk_exprs(uses, &statement->call->args); return;
    case AST_CALL:
        add(uses, AST_USE_PROCEDURE, &statement->call->name, 0);
        walk_exprs(uses, &statement->call->args);
        return;
    case AST_SET:
        for (uint32_t i = 0; i < statement->set->count; i++)
            walk_expr(uses, statement->set->items[i].value);
        return;
    case AST_CREATE_TABLE:
        if (statement->create_table->is_like)
            add(uses, AST_USE_TABLE, &statement->create_table->like, 0);
        ast_uses_of_query(uses, statement->create_table->query, 0);
        return;
    }
}

static void walk_fragment(struct ast_uses *uses, const struct ast_fragment *fragment) {
    walk_expr(uses, fragment->expr);
    if (fragment->statement != NULL) walk_statement(uses, fragment->statement);
}

void ast_uses_of_routine(struct ast_uses *uses, const struct ast_routine *routine) {
    for (uint32_t i = 0; i < routine->steps.count; i++)
        walk_fragment(uses, &routine->steps.items[i].fragment);
    for (uint32_t i = 0; i < routine->cursors.count; i++)
        walk_fragment(uses, &routine->cursors.items[i].query);
}
