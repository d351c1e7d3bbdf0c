/* ast_make.c: builds the syntax trees of statements that the server runs itself.
 *
 * The server builds a tree and does not generate SQL text. That way a part of the client's
 * statement keeps its parameters when it is embedded in another statement (FRAME-1), and names need
 * no quoting. The new query and statement nodes have no source text, because the client never sees
 * them.
 */
#include "sql/parse/ast_make.h"

struct ast_expr *ast_make_column(struct arena *arena, struct slice name) {
    struct ast_expr *expr = arena_new(arena, struct ast_expr);
    expr->kind = AST_EXPR_COLUMN;
    expr->source = name;
    expr->column.column = name;
    return expr;
}

void ast_make_push(struct ast_exprs *list, struct ast_expr *expr) {
    CHECK(list->count < list->capacity);
    list->items[list->count++] = expr;
}

static struct ast_select_items items_of(struct arena *arena, const struct ast_exprs *exprs) {
    uint32_t count = MAX(exprs->count, 1u);
    struct ast_select_items items = {
        .items = arena_alloc_zeroed(arena, count * sizeof(struct ast_select_item)),
        .count = count,
        .capacity = count};
    for (uint32_t i = 0; i < exprs->count; i++) {
        items.items[i].expr = exprs->items[i];
        items.items[i].source = exprs->items[i]->source;
    }
    return items;
}

static struct ast_table_refs table_of(struct arena *arena, const struct ast_name *name) {
    struct ast_table_refs refs = {.items = arena_array(arena, struct ast_table_ref *, 1)};
    if (name == NULL) return refs;
    struct ast_table_ref *ref = arena_new(arena, struct ast_table_ref);
    ref->kind = AST_TABLE_NAMED;
    ref->name = *name;
    refs.items[refs.count++] = ref;
    refs.capacity = 1;
    return refs;
}

struct ast_query *ast_make_select(struct arena *arena, const struct ast_exprs *items,
                                  const struct ast_name *from, struct ast_expr *where) {
    struct ast_query *query = arena_new(arena, struct ast_query);
    struct ast_body *body = query->body = arena_new(arena, struct ast_body);
    struct ast_select *select = body->select = arena_new(arena, struct ast_select);
    body->kind = AST_BODY_SELECT;
    select->items = items_of(arena, items);
    select->from = table_of(arena, from);
    select->where = where;
    return query;
}

struct ast_statement *ast_make_query(struct arena *arena, struct ast_query *query) {
    struct ast_statement *statement = arena_new(arena, struct ast_statement);
    statement->kind = AST_SELECT;
    statement->query = query;
    return statement;
}

struct ast_statement *ast_make_insert(struct arena *arena, const struct ast_name *table,
                                      const struct ast_exprs *columns, struct ast_query *query) {
    struct ast_statement *statement = arena_new(arena, struct ast_statement);
    struct ast_insert *insert = arena_new(arena, struct ast_insert);
    statement->kind = AST_INSERT;
    statement->insert = insert;
    insert->table = *table;
    insert->has_columns = true;
    insert->columns = *columns;
    insert->query = query;
    return statement;
}

struct ast_statement *ast_make_delete(struct arena *arena, const struct ast_name *table) {
    struct ast_statement *statement = arena_new(arena, struct ast_statement);
    statement->kind = AST_DELETE;
    statement->delete = arena_new(arena, struct ast_delete);
    statement->delete->tables = table_of(arena, table);
    return statement;
}
