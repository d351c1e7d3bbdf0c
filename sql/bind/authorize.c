/* authorize.c: a walk over a statement's syntax tree that checks the privileges on its tables. */
#include "sql/bind/authorize.h"

#include "sql/bind/private.h"

struct walk {
    struct binder binder;
    const struct with_scope *withs;
    enum status status; /* After the first refusal, the walk visits nothing more. */
};

struct with_scope {
    const struct ast_with *with; /* may be NULL */
    const struct with_scope *outer;
};

static bool goes_on(struct walk *walk) {
    if (walk->status == STATUS_OK) walk->status = bind_yield(&walk->binder);
    return walk->status == STATUS_OK;
}

static bool may_be_cte(struct walk *walk, const struct ast_name *name) {
    if (name->schema.size > 0) return false;
    for (const struct with_scope *scope = walk->withs; scope != NULL; scope = scope->outer) {
        if (scope->with == NULL) continue;
        bind_count(&walk->binder, scope->with->count);
        for (uint32_t i = 0; i < scope->with->count; i++)
            if (slice_equal(scope->with->items[i].name, name->object)) return true;
    }
    return false;
}

static void walk_name(struct walk *walk, const struct ast_name *name, uint32_t privileges) {
    if (goes_on(walk) && !may_be_cte(walk, name))
        walk->status = bind_authorize(&walk->binder, name, privileges);
}

static void walk_query(struct walk *walk, const struct ast_query *query);

static void walk_expr(struct walk *walk, const struct ast_expr *expr) {
    if (expr == NULL || !goes_on(walk)) return;
    for (uint32_t i = 0; i < expr->arg_count; i++) walk_expr(walk, expr->args[i]);
    if (expr->kind == AST_EXPR_SUBQUERY || expr->kind == AST_EXPR_EXISTS ||
        expr->kind == AST_EXPR_IN_QUERY || expr->kind == AST_EXPR_QUANTIFIED)
        walk_query(walk, expr->subquery.query);
}

static void walk_ref(struct walk *walk, const struct ast_table_ref *ref, uint32_t privileges) {
    if (!goes_on(walk)) return;
    switch (ref->kind) {
    case AST_TABLE_NAMED: walk_name(walk, &ref->name, privileges); break;
    case AST_TABLE_DERIVED: walk_query(walk, ref->query); break;
    case AST_TABLE_JSON: walk_expr(walk, ref->json); break;
    case AST_TABLE_JOIN:
        walk_ref(walk, ref->left, privileges);
        walk_ref(walk, ref->right, privileges);
        walk_expr(walk, ref->on);
        break;
    }
}

static void walk_refs(struct walk *walk, const struct ast_table_refs *refs, uint32_t privileges) {
    for (uint32_t i = 0; i < refs->count; i++) walk_ref(walk, refs->items[i], privileges);
}

static void walk_body(struct walk *walk, const struct ast_body *body, uint32_t privileges) {
    if (!goes_on(walk)) return;
    switch (body->kind) {
    case AST_BODY_VALUES: break;
    case AST_BODY_TABLE: walk_name(walk, body->table, privileges); break;
    case AST_BODY_QUERY: walk_query(walk, body->query); break;
    case AST_BODY_SET:
        for (uint32_t i = 0; i < body->set.arm_count; i++)
            walk_body(walk, body->set.arms[i].body, NEED_SELECT);
        break;
    case AST_BODY_SELECT:
        walk_refs(walk, &body->select->from, privileges);
        for (uint32_t i = 0; i < body->select->items.count; i++)
            walk_expr(walk, body->select->items.items[i].expr);
        walk_expr(walk, body->select->where);
        walk_expr(walk, body->select->having);
        break;
    }
}

static void enter_with(struct walk *walk, const struct ast_with *with, struct with_scope *scope) {
    *scope = (struct with_scope){with, walk->withs};
    walk->withs = scope;
    for (uint32_t i = 0; with != NULL && i < with->count; i++)
        walk_query(walk, with->items[i].query);
}

static void walk_query(struct walk *walk, const struct ast_query *query) {
    struct with_scope scope;
    if (!goes_on(walk)) return;
    const struct ast_lock *lock = query->locks.count > 0 ? &query->locks.items[0] : NULL;
    bool locks_all = lock != NULL && lock->strength == AST_LOCK_UPDATE && lock->tables.count == 0;
    enter_with(walk, query->with, &scope);
    walk_body(walk, query->body, locks_all ? NEED_SELECT | NEED_UPDATE : NEED_SELECT);
    walk->withs = scope.outer;
}

static void walk_assignments(struct walk *walk, const struct ast_assignments *assignments) {
    for (uint32_t i = 0; i < assignments->count; i++) walk_expr(walk, assignments->items[i].value);
}

static void walk_insert(struct walk *walk, const struct ast_insert *insert) {
    walk_name(walk, &insert->table, bind_insert_privileges(insert));
    if (insert->query != NULL) walk_query(walk, insert->query);
    walk_assignments(walk, &insert->on_duplicate);
}

static void walk_update(struct walk *walk, const struct ast_update *update) {
    struct with_scope scope;
    enter_with(walk, update->with, &scope);
    walk_refs(walk, &update->tables, bind_update_privileges(update));
    walk_assignments(walk, &update->set);
    walk_expr(walk, update->where);
    walk->withs = scope.outer;
}

static void walk_delete(struct walk *walk, const struct ast_delete *delete) {
    struct with_scope scope;
    enter_with(walk, delete->with, &scope);
    walk_refs(walk, &delete->tables, delete->is_multi ? NEED_SELECT : NEED_DELETE);
    walk_expr(walk, delete->where);
    /* A target without a database may be an alias, which only the binder can resolve. */
    for (uint32_t i = 0; i < delete->targets.count; i++)
        if (delete->targets.items[i].schema.size > 0)
            walk_name(walk, &delete->targets.items[i], NEED_DELETE);
    walk->withs = scope.outer;
}

enum status bind_authorize_tables(const struct bind_input *input,
                                  const struct ast_statement *statement) {
    struct walk walk = {.status = STATUS_OK};
    binder_open(&walk.binder, input);
    switch (statement->kind) {
    case AST_SELECT: walk_query(&walk, statement->query); break;
    case AST_INSERT:
    case AST_REPLACE: walk_insert(&walk, statement->insert); break;
    case AST_UPDATE: walk_update(&walk, statement->update); break;
    case AST_DELETE: walk_delete(&walk, statement->delete); break;
    default: break;
    }
    return walk.status;
}
