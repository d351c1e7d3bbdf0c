/* match.c: binding of the full-text search MATCH (a, b) AGAINST ('..').
 *
 * MATCH becomes a call whose arguments are the hidden column with the row's word list, and the text
 * columns, which phrase searches need. The search string is the same for all rows, so it goes into
 * the statement's list of searches, and the call holds its position there. Equal MATCH expressions
 * share one search.
 *
 *   (BIND-MATCH-1) The columns must be exactly those of a FULLTEXT index, in any order
 *       (ER_FT_MATCHING_KEY_NOT_FOUND (1191)).
 *   (BIND-MATCH-2) A single-table SELECT with MATCH in its WHERE returns the most relevant rows
 *       first, unless it has ORDER BY, grouping, DISTINCT or window functions.
 *   (BIND-MATCH-3) A view or derived table with one result row per input row passes the word list
 *       on as an extra, unnamed column. MATCH on other derived tables raises
 *       ER_TABLE_CANT_HANDLE_FT (1214).
 */
#include "cluster/table.h"
#include "sql/bind/private.h"
#include "sql/expr/full_text.h"
#include "sql/parse/ast_make.h"

static enum status report_arguments(struct binder *binder, const char *what) {
    return diagnostics_error(binder->diagnostics, ER_WRONG_ARGUMENTS, what);
}

/* Returns the table to which all the expressions belong, or NULL unless all are columns of one
 * table. */
static struct bound_table *table_of(struct expr *const *columns, uint32_t count) {
    for (uint32_t i = 0; i < count; i++)
        if (columns[i]->kind != EXPR_COLUMN || columns[i]->table != columns[0]->table) return NULL;
    return (struct bound_table *)(uintptr_t)columns[0]->table;
}

/* Traces `columns` through derived tables, and replaces them by the base table columns that they
 * come from. Returns that table in *table_out. */
static enum status find_stored(struct binder *binder, struct expr **columns, uint32_t count,
                               struct bound_table **table_out) {
    for (;;) {
        const struct bound_table *table = *table_out = table_of(columns, count);
        if (table == NULL) return report_arguments(binder, "MATCH");
        if (table->kind == BOUND_BASE) return STATUS_OK;
        if (table->kind == BOUND_CTE)
            return diagnostics_unsupported(binder->diagnostics,
                                           "MATCH of a common table expression's columns");
        if (!bind_may_pass_on(table))
            return diagnostics_error(binder->diagnostics, ER_TABLE_CANT_HANDLE_FT);
        for (uint32_t i = 0; i < count; i++)
            columns[i] = table->query->items[columns[i]->column].expr;
    }
}

static bool has_column(struct expr *const *columns, uint32_t count, uint32_t column) {
    for (uint32_t i = 0; i < count; i++)
        if (columns[i]->column == column) return true;
    return false;
}

/* Returns whether `index` is a usable FULLTEXT index on exactly these columns (BIND-MATCH-1). */
static bool is_index_of(const struct index_definition *index, struct expr *const *columns,
                        uint32_t count) {
    bool is_usable = index->kind == INDEX_INVERTED && index->state == INDEX_PUBLIC &&
                     index->is_invisible == 0 && index->part_count == count + 1;
    for (uint32_t i = 1; is_usable && i < index->part_count; i++)
        is_usable = has_column(columns, count, index->parts[i].column);
    return is_usable;
}

static bool reads_rows(const struct expr *expr) {
    if (expr->kind == EXPR_COLUMN || expr->kind == EXPR_SLOT || expr->kind == EXPR_VALUES)
        return true;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (reads_rows(expr->args[i])) return true;
    return false;
}

/* Adds a search to the statement's list unless an equal one is there, and returns its position. */
static enum status search_add(struct binder *binder, const struct bound_match *match,
                              uint16_t *number_out) {
    struct bound_statement *statement = binder->statement;
    uint32_t number = statement->match_count;
    struct hashed_list list =
        bind_list(binder, statement->matches, sizeof *match, number, expr_hash);
    list.key_offset = offsetof(struct bound_match, against);
    struct hash_search search = hash_search_open(&binder->matches, &list, &match->against);
    for (uint32_t i; number == statement->match_count && hash_search_next(&search, &i);) {
        const struct bound_match *other = &statement->matches[i];
        bool is_same = other->table == match->table && other->index == match->index &&
                       other->mode == match->mode && other->expands == match->expands &&
                       expr_equal(other->against, match->against);
        if (is_same) number = i;
    }
    if (number == UINT16_MAX) return report_arguments(binder, "MATCH");
    if (number == statement->match_count)
        *BIND_PUSH(binder->arena, &statement->matches, &statement->match_count) = *match;
    statement->matches[number].use_count++;
    *number_out = (uint16_t)number;
    return STATUS_OK;
}

static enum status bind_search(struct binder *binder, const struct ast_expr *ast,
                               struct bound_match *match, uint16_t *number_out) {
    const struct index_definition *index = &match->table->base->definition->indexes[match->index];
    const struct column_definition *column =
        &match->table->base->definition->columns[index->parts[1].column];
    bool is_natural = ast->match != AST_MATCH_BOOLEAN;
    match->mode = is_natural ? MATCH_NATURAL : MATCH_BOOLEAN;
    match->expands = ast->match == AST_MATCH_EXPANSION || ast->match == AST_MATCH_NATURAL_EXPANSION;
    enum status status = bind_exprs(binder, ast->args, 1, &match->against);
    if (status != STATUS_OK) return status;
    bool is_constant = !reads_rows(match->against) && (match->against->flags & EXPR_WAITS) == 0;
    if (!is_constant) return report_arguments(binder, "AGAINST");
    status = bind_convert(binder, match->against, column->type.collation, &match->against);
    return status == STATUS_OK ? search_add(binder, match, number_out) : status;
}

/* Returns an expression that reads a column of the base table, through the table of the searched
 * column `text`. A derived table, and each one below it, gets a hidden column for that. */
static struct expr *stored_column(struct binder *binder, struct expr *text, uint32_t column) {
    struct bound_table *table = table_of(&text, 1);
    if (table->kind == BOUND_BASE) return bind_column_of(binder, table, column);
    struct expr *inner = stored_column(binder, table->query->items[text->column].expr, column);
    return bind_pass_on(binder, table, inner);
}

/* Works like stored_column, and records a column of an outer block as an outer reference. */
static struct expr *hidden_argument(struct binder *binder, struct expr *text, uint32_t column) {
    const struct bound_table *table = text->table;
    struct expr *arg = stored_column(binder, text, column);
    for (const struct scope *scope = binder->scope; scope != NULL; scope = scope->outer)
        for (uint32_t i = 0; i < scope->table_count; i++)
            if (scope->tables[i] == table) bind_note_outer(binder, scope, arg->slot);
    return arg;
}

enum status bind_match(struct binder *binder, const struct ast_expr *ast, struct expr **out) {
    uint32_t count = ast->arg_count - 1;
    struct expr **args =
        arena_array(binder->arena, struct expr *, count + 1 + INDEX_PART_COUNT_MAX);
    struct bound_table *table = NULL;
    struct expr **stored = arena_array(binder->arena, struct expr *, count);
    enum status status = bind_exprs(binder, ast->args + 1, count, args + 1);
    memcpy(stored, args + 1, count * sizeof *stored);
    if (status == STATUS_OK) status = find_stored(binder, stored, count, &table);
    if (status != STATUS_OK) return status;
    const struct table_definition *definition = table->base->definition;
    uint32_t index = 0;
    while (index < definition->index_count &&
           !is_index_of(&definition->indexes[index], stored, count))
        index++;
    if (index == definition->index_count)
        return diagnostics_error(binder->diagnostics, ER_FT_MATCHING_KEY_NOT_FOUND);
    struct bound_match match = {.table = table, .index = index};
    uint16_t number = 0;
    status = bind_search(binder, ast, &match, &number);
    if (status != STATUS_OK) return status;
    const struct index_definition *primary = table_primary(definition);
    args[0] = hidden_argument(binder, args[1], index_list_column(&definition->indexes[index]));
    for (uint32_t i = 0; i < primary->part_count; i++)
        args[count + 1 + i] = hidden_argument(binder, args[1], primary->parts[i].column);
    status = bind_function(binder, "MATCH", args, count + 1 + primary->part_count, out);
    if (status != STATUS_OK) return status;
    (*out)->operation = number;
    (*out)->key_arg = count + 1;
    return status;
}

void bind_note_match_conditions(struct binder *binder, struct expr *const *conditions,
                                uint32_t count) {
    for (uint32_t i = 0; binder->statement->match_count > 0 && i < count; i++)
        if (expr_is_match(conditions[i]))
            binder->statement->matches[conditions[i]->operation].condition_count++;
}

/* ---- implicit ORDER BY relevance (BIND-MATCH-2) ---- */

static struct ast_expr *find_match(struct ast_expr *where) {
    if (where->kind == AST_EXPR_MATCH) return where;
    struct ast_expr *found = NULL;
    for (uint32_t i = 0; where->kind == AST_EXPR_AND && found == NULL && i < where->arg_count; i++)
        found = find_match(where->args[i]);
    return found;
}

/* Appends the primary key to the order, to break ties between equally relevant rows. */
static void add_key(struct binder *binder, const struct bound_table *table,
                    struct ast_orders *orders) {
    const struct table_definition *definition = table->base->definition;
    const struct index_definition *primary = table_primary(definition);
    if (table_row_id_column(definition) >= 0) return;
    for (uint32_t i = 0; i < primary->part_count; i++) {
        struct slice name = definition->columns[primary->parts[i].column].name;
        struct ast_expr *column = ast_make_column(binder->arena, name);
        column->column.table = table->alias;
        orders->items[orders->count++] = (struct ast_order){.expr = column};
    }
}

static bool has_no_order(const struct bound_table *table) {
    return table->kind == BOUND_BASE || (bind_may_pass_on(table) && table->query->order_count == 0);
}

const struct ast_orders *bind_match_order(struct binder *binder, const struct ast_select *ast,
                                          const struct bound_select *select) {
    const struct ast_orders *none = NULL;
    bool is_plain = binder->statement->match_count > 0 && ast->where != NULL &&
                    binder->select_depth == 1 && binder->statement->kind == BOUND_QUERY &&
                    select->table_count == 1 && has_no_order(select->tables[0]) &&
                    select->group_count == 0 && select->aggregate_count == 0 &&
                    select->window_call_count == 0 && !select->is_distinct;
    if (!is_plain) return none;
    struct ast_expr *match = find_match(ast->where);
    if (match == NULL) return none;
    struct ast_orders *orders = arena_new(binder->arena, struct ast_orders);
    orders->items = arena_array(binder->arena, struct ast_order, INDEX_PART_COUNT_MAX + 1);
    orders->items[orders->count++] = (struct ast_order){.expr = match, .descending = true};
    /* The table of a merged view has no name in this scope. */
    const struct bound_table *named = binder->scope->tables[0];
    if (named->kind == BOUND_BASE) add_key(binder, named, orders);
    return orders;
}
