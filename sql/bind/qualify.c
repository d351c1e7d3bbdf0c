/* qualify.c: rewrites the query of a new view, so that its names keep their meaning.
 *
 * A view is stored as SQL text, and each statement binds that text again. A column that is added
 * later could make a name ambiguous, capture an outer reference, or become part of a NATURAL join.
 * The binder therefore writes its decisions into the syntax tree of a new view (BIND-VIEW-5):
 *
 *     written                       stored
 *     a                             t.a
 *     *, t.*, TABLE t               the list of columns
 *     NATURAL JOIN, USING (a)       ON t.a = u.a
 *     ORDER BY -x, after a AS x     ORDER BY -t.a
 *     GROUP BY alias                GROUP BY position
 *     FROM t, d.t                   FROM t AS table_1, d.t AS table_2
 *     t, f()                        d.t, d.f(), if the default database d is not the view's
 *
 * The result is plain SQL, so SHOW CREATE VIEW, dumps and replicas keep the same meaning. An alias
 * in HAVING or as a key of ORDER BY needs no change, because it takes precedence over a column. An
 * alias in a subquery stays a name, as it does in MySQL. So does the alias of an expression inside
 * a larger key.
 *
 * bind_new_view has parsed the tree for this purpose alone, so these functions cast `const` away.
 */
#include "sql/bind/private.h"
#include "sql/parse/ast_make.h"

bool bind_is_in_new_view(const struct binder *binder) {
    return binder->new_view != NULL && binder->view_depth == 1 && !binder->is_stored_text;
}

/* ---- the names of tables ---- */

/* A table in a FROM clause of the new view. */
struct view_table {
    const struct bound_table *bound;
    struct ast_table_ref *ref;
    bool needs_alias;
};

/* A place in the syntax tree that refers to such a table, as the t in t.a does. */
struct table_mention {
    uint32_t table; /* the position in new_view.tables */
    struct slice *schema, *name;
};

void bind_qualify_note_table(const struct binder *binder, const struct ast_table_ref *ref,
                             const struct bound_table *table) {
    if (!bind_is_in_new_view(binder) || slice_equal(table->alias, SET_RESULT_ALIAS)) return;
    struct new_view *view = binder->new_view;
    *BIND_PUSH(binder->arena, &view->tables, &view->table_count) =
        (struct view_table){.bound = table, .ref = (struct ast_table_ref *)ref};
}

/* Returns whether another table has the same name or alias. The blocks outside that of `table` do
 * not count, because the search for a column ends before it reaches them. */
static bool has_namesake(const struct binder *binder, const struct bound_table *table) {
    bool is_found = false;
    for (const struct scope *scope = binder->scope; scope != NULL && !is_found;
         scope = scope->outer) {
        bind_count(binder, scope->table_count);
        for (uint32_t i = 0; i < scope->table_count; i++) {
            const struct bound_table *other = scope->tables[i];
            if (other != table && slice_equal(other->alias, table->alias)) return true;
            is_found |= other == table;
        }
    }
    return false;
}

void bind_qualify_mention(const struct binder *binder, const struct slice *schema,
                          const struct slice *name, const struct bound_table *table) {
    if (!bind_is_in_new_view(binder)) return;
    struct new_view *view = binder->new_view;
    uint32_t end = view->table_count;
    while (end > 0 && view->tables[end - 1].bound != table) end--;
    bind_count(binder, (view->table_count - end) / 4);
    if (end == 0) return; /* The binder has made the table up. */
    const struct table_mention mention = {end - 1, (struct slice *)schema, (struct slice *)name};
    *BIND_PUSH(binder->arena, &view->mentions, &view->mention_count) = mention;
    *mention.name = table->alias;
    if (!has_namesake(binder, table)) return;
    view->tables[mention.table].needs_alias = true;
    *mention.schema = table->schema; /* A CTE may be bound again before it gets its aliases. */
}

static struct slice unused_alias(const struct binder *binder, uint32_t *last_number) {
    const struct new_view *view = binder->new_view;
    for (;;) {
        const struct slice alias =
            slice_of_text(arena_printf(binder->arena, "table_%u", (unsigned)++*last_number));
        uint32_t i = 0;
        while (i < view->table_count && !slice_equal(view->tables[i].bound->alias, alias)) i++;
        bind_count(binder, i);
        if (i == view->table_count) return alias;
    }
}

/* The name of the database could tell most namesakes apart too, but the view could then not be
 * restored into another database. */
void bind_qualify_namesakes(const struct binder *binder) {
    const struct new_view *view = binder->new_view;
    uint32_t last_number = 0;
    for (uint32_t i = 0; i < view->table_count; i++)
        if (view->tables[i].needs_alias)
            view->tables[i].ref->alias = unused_alias(binder, &last_number);
    for (uint32_t i = 0; i < view->mention_count; i++) {
        const struct table_mention *mention = &view->mentions[i];
        if (!view->tables[mention->table].needs_alias) continue;
        *mention->schema = SLICE_EMPTY;
        *mention->name = view->tables[mention->table].ref->alias;
    }
}

/* ---- columns and clauses ---- */

void bind_qualify_column(const struct binder *binder, const struct ast_expr *ast,
                         const struct bound_table *table) {
    bind_qualify_mention(binder, &ast->column.schema, &ast->column.table, table);
}

struct ast_expr *bind_qualified_column(const struct binder *binder, const struct bound_table *table,
                                       uint32_t column) {
    struct ast_expr *name = ast_make_column(binder->arena, bound_column_name(table, column));
    bind_qualify_column(binder, name, table);
    return name;
}

void bind_qualify_schema(const struct binder *binder, const struct slice *schema) {
    if (bind_is_in_new_view(binder) && schema->size == 0 &&
        !slice_equal(binder->input->database, binder->new_view->database))
        *(struct slice *)schema = binder->input->database;
}

void bind_qualify_table_body(const struct binder *binder, const struct ast_body *body,
                             struct ast_select *select) {
    if (!bind_is_in_new_view(binder)) return;
    *(struct ast_body *)body = (struct ast_body){.kind = AST_BODY_SELECT, .select = select};
}

static struct ast_expr *node_of(struct arena *arena, enum ast_expr_kind kind, uint32_t arg_count) {
    struct ast_expr *node = arena_new(arena, struct ast_expr);
    node->kind = (uint8_t)kind;
    node->args = arena_array(arena, struct ast_expr *, arg_count);
    node->arg_count = arg_count;
    return node;
}

static struct ast_expr *integer_of(struct arena *arena, uint32_t number) {
    struct ast_expr *node = node_of(arena, AST_EXPR_LITERAL, 0);
    node->literal.kind = AST_LITERAL_INTEGER;
    node->literal.ordinal = AST_NOT_LIFTED;
    node->literal.integer = number;
    node->literal.text = slice_of_text(arena_printf(arena, "%u", (unsigned)number));
    return node;
}

void bind_qualify_join(const struct binder *binder, const struct ast_table_ref *ref,
                       const struct bound_from *from) {
    const uint32_t count = from->merged_count;
    if (!bind_is_in_new_view(binder) || (count == 0 && !ref->is_natural)) return;
    struct ast_expr *all = node_of(binder->arena, AST_EXPR_AND, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct merged_column *merged = &binder->scope->merged[from->merged_start + i];
        struct ast_expr *equal = all->args[i] = node_of(binder->arena, AST_EXPR_EQUAL, 2);
        equal->args[0] = bind_qualified_column(binder, merged->left, merged->left_column);
        equal->args[1] = bind_qualified_column(binder, merged->right, merged->right_column);
    }
    struct ast_table_ref *join = (struct ast_table_ref *)ref;
    join->is_natural = false;
    join->using_columns = (struct ast_identifiers){0};
    join->on = count == 0 ? integer_of(binder->arena, 1) : count == 1 ? all->args[0] : all;
}

void bind_qualify_alias(const struct binder *binder, const struct ast_expr *alias,
                        const struct expr *item) {
    /* The ORDER BY of a set operation has no block, and may name only the result's columns. */
    if (!bind_is_in_new_view(binder) || binder->scope->ast == NULL || item->kind != EXPR_COLUMN)
        return;
    ((struct ast_expr *)alias)->column.column = bound_column_name(item->table, item->column);
    bind_qualify_column(binder, alias, item->table);
}

void bind_qualify_group_key(struct binder *binder, const struct ast_expr *key) {
    /* The name of a column has been qualified by now, so a bare name is an alias. */
    if (!bind_is_in_new_view(binder) || key->kind != AST_EXPR_COLUMN || key->column.table.size > 0)
        return;
    uint32_t count;
    const int32_t item = bind_named_item(binder, binder->scope, key->column.column, &count);
    if (item >= 0) *(struct ast_expr *)key = *integer_of(binder->arena, (uint32_t)item + 1);
}
