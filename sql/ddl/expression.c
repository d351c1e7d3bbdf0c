/* expression.c: validates the expressions of defaults, generated columns and functional key parts.
 *
 * These expressions are stored as SQL text, and are bound by each statement that writes rows. The
 * columns that they read must therefore keep their names. A generated column or key part must also
 * be deterministic. MySQL has a different error for each use of an expression, and the three struct
 * expression_use below list them by name:
 *
 *     fault                                                   default  generated  key part
 *     an unknown column                                       1054     1054       1054
 *     a column that this statement drops or renames           3766     3108       3837
 *     an AUTO_INCREMENT column, whose value comes too late    3768     3109       3754
 *     a later column that also has an expression              3767     3107
 *     a subquery or a parameter                               3769     3102       3758
 *     a function that is not deterministic                             3763       3758
 *     a stored function, or one with a side effect            3770     3763       3758
 *     a row value                                             3771     3764       3758
 *     a variable                                              3772     3772       3772
 *
 * A default that reads a generated column fails with ER_NOT_SUPPORTED_YET (1235), because generated
 * columns are computed after the defaults.
 */
#include "base/grow.h"
#include "cluster/cluster.h"
#include "row/table/spatial_key.h"
#include "sql/common/quote.h"
#include "sql/ddl/ddl.h"
#include "sql/function/function.h"
#include "sql/parse/ast_print.h"
#include "sql/parse/parse.h"

struct expression_use {
    const char *place; /* Completes the message "Unknown column 'x' in '...'". */
    enum mysql_error had_column, counter, later, query, function, row, variable;
};

static const struct expression_use of_default = {
    "default value expression",
    ER_DEPENDENT_BY_DEFAULT_GENERATED_VALUE,
    ER_DEFAULT_VAL_GENERATED_REF_AUTO_INC,
    ER_DEFAULT_VAL_GENERATED_NON_PRIOR,
    ER_DEFAULT_VAL_GENERATED_FUNCTION_IS_NOT_ALLOWED,
    ER_DEFAULT_VAL_GENERATED_NAMED_FUNCTION_IS_NOT_ALLOWED,
    ER_DEFAULT_VAL_GENERATED_ROW_VALUE,
    ER_DEFAULT_VAL_GENERATED_VARIABLES};
static const struct expression_use of_generated = {
    "generated column function",
    ER_DEPENDENT_BY_GENERATED_COLUMN,
    ER_GENERATED_COLUMN_REF_AUTO_INC,
    ER_GENERATED_COLUMN_NON_PRIOR,
    ER_GENERATED_COLUMN_FUNCTION_IS_NOT_ALLOWED,
    ER_GENERATED_COLUMN_NAMED_FUNCTION_IS_NOT_ALLOWED,
    ER_GENERATED_COLUMN_ROW_VALUE,
    ER_DEFAULT_VAL_GENERATED_VARIABLES};
static const struct expression_use of_key = {
    "functional index", ER_DEPENDENT_BY_FUNCTIONAL_INDEX, ER_FUNCTIONAL_INDEX_REF_AUTO_INCREMENT,
    /* The error for reading a later column is never raised here, because a key part may read any
     * column. */
    ER_GENERATED_COLUMN_NON_PRIOR, ER_FUNCTIONAL_INDEX_FUNCTION_IS_NOT_ALLOWED,
    ER_FUNCTIONAL_INDEX_FUNCTION_IS_NOT_ALLOWED, ER_FUNCTIONAL_INDEX_FUNCTION_IS_NOT_ALLOWED,
    ER_DEFAULT_VAL_GENERATED_VARIABLES};

struct expression_check {
    struct ddl_table *table;
    const struct table_definition *old; /* The definition before an ALTER, or NULL. */
    const struct expression_use *use;
    const char *owner; /* The name of the column or key that has the expression. */
    /* The position of the column that has the expression. COLUMNS_MAX for a key part. */
    uint32_t column;
};

static enum status refuse(const struct expression_check *check, enum mysql_error number) {
    return diagnostics_error(check->table->diagnostics, number, check->owner);
}

static enum status refuse_call(const struct expression_check *check, const char *name) {
    return diagnostics_error(check->table->diagnostics, check->use->function, check->owner, name);
}

static enum status report_unknown(const struct expression_check *check, struct slice name) {
    const struct ddl_table *table = check->table;
    bool was_there = check->old != NULL && table_find_column(check->old, name) >= 0;
    if (was_there)
        return diagnostics_error(table->diagnostics, check->use->had_column, ddl_text(table, name),
                                 ddl_text(table, check->old->name));
    return diagnostics_error(table->diagnostics, ER_BAD_FIELD_ERROR, ddl_text(table, name),
                             check->use->place);
}

static enum status check_name(const struct expression_check *check, struct slice name) {
    const struct ddl_table *table = check->table;
    int32_t place = ddl_table_find(table, name);
    if (place < 0) return report_unknown(check, name);
    const struct column_definition *column = &table->columns[place];
    if (column->options & COLUMN_AUTO_INCREMENT) return refuse(check, check->use->counter);
    bool is_default = check->use == &of_default, is_later = (uint32_t)place >= check->column;
    bool is_generated = (column->options & COLUMN_GENERATED) != 0;
    bool has_expression =
        is_generated || (is_default && column->default_kind == DEFAULT_EXPRESSION);
    if (is_later && has_expression) return refuse(check, check->use->later);
    if (!is_default || !is_generated) return STATUS_OK;
    return diagnostics_unsupported(table->diagnostics, "a default that reads a generated column");
}

const struct function *ddl_call_builtin(const struct ast_expr *call) {
    return call->call.schema.size > 0 ? NULL : function_find(call->call.name);
}

const char *ddl_call_name(const struct ast_expr *call, struct arena *arena) {
    const struct function *function = ddl_call_builtin(call);
    struct buffer name = buffer_of(arena);
    if (function != NULL) return function_lower_case(function, arena);
    if (call->call.schema.size > 0) {
        quote_name(&name, call->call.schema);
        buffer_append_byte(&name, '.');
    }
    quote_name(&name, call->call.name);
    return arena_text(arena, buffer_slice(&name));
}

/* Returns whether a default may call the function. A default need not be deterministic, but it must
 * not act with the privileges of the account that inserts. Aggregate and window functions are
 * refused too, because their clauses can hold further calls. */
static bool default_may_call(const struct ast_expr *call) {
    const struct function *function = ddl_call_builtin(call);
    if (function == NULL || function->class != FUNCTION_SCALAR) return false;
    return (function->flags & (FUNCTION_PURE | FUNCTION_READS_SETTINGS | FUNCTION_IN_DEFAULT)) != 0;
}

static bool is_one_of(const struct function *function, const struct function_list *list) {
    return function != NULL && function >= list->functions &&
           function < list->functions + list->count;
}

bool ddl_call_is_deterministic(const struct ast_expr *expr) {
    const struct function *function = ddl_call_builtin(expr);
    if (function == NULL || (function->flags & FUNCTION_INTERNAL) != 0) return false;
    bool is_epoch = expr->arg_count == 0 && function->id == BUILTIN_UNIX_TIMESTAMP;
    return !is_epoch && (function->flags & (FUNCTION_PURE | FUNCTION_READS_SETTINGS)) != 0;
}

/* Returns whether the expression may be computed again to find an index entry or a partition. Any
 * virtual column or key part with such a use counts, because it may read this column. */
static bool may_feed_index(const struct expression_check *check) {
    const struct ddl_table *table = check->table;
    if (check->use == &of_key) return true;
    if ((table->columns[check->column].options & COLUMN_GENERATED_VIRTUAL) == 0) return false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        for (uint32_t p = 0; p < table->indexes[i].part_count; p++) {
            const uint32_t place = table->indexes[i].parts[p].column;
            if (place >= table->column_count ||
                (table->columns[place].options & COLUMN_GENERATED_VIRTUAL) != 0)
                return true;
        }
    }
    uint8_t *is_virtual = arena_array(table->arena, uint8_t, table->column_count);
    for (uint32_t i = check->column; i < table->column_count; i++)
        is_virtual[i] = (table->columns[i].options & COLUMN_GENERATED_VIRTUAL) != 0;
    return ddl_partitions_read(table, is_virtual);
}

static enum status check_call(const struct expression_check *check, const struct ast_expr *expr) {
    const struct function *function = ddl_call_builtin(expr);
    if (function != NULL && (function->flags & FUNCTION_INTERNAL) != 0)
        return diagnostics_error(check->table->diagnostics, ER_SP_DOES_NOT_EXIST, "FUNCTION",
                                 ddl_text(check->table, expr->call.name));
    if (is_one_of(function, &function_spatial_operators) && may_feed_index(check))
        return diagnostics_unsupported(
            check->table->diagnostics,
            "indexing or partitioning by a result of GEOS or PROJ that is not STORED");
    if (check->use == &of_default ? default_may_call(expr) : ddl_call_is_deterministic(expr))
        return STATUS_OK;
    return refuse_call(check, ddl_call_name(expr, check->table->arena));
}

static enum status check_node(const struct expression_check *check, const struct ast_expr *expr) {
    switch ((int)expr->kind) {
    case AST_EXPR_COLUMN: return check_name(check, expr->column.column);
    case AST_EXPR_PARAMETER:
    case AST_EXPR_SUBQUERY:
    case AST_EXPR_EXISTS:
    case AST_EXPR_IN_QUERY:
    case AST_EXPR_QUANTIFIED: return refuse(check, check->use->query);
    case AST_EXPR_USER_VARIABLE:
    case AST_EXPR_ASSIGN:
    case AST_EXPR_SYSTEM_VARIABLE: return refuse(check, check->use->variable);
    case AST_EXPR_CALL: return check_call(check, expr);
    case AST_EXPR_MATCH: return check->use == &of_default ? STATUS_OK : refuse_call(check, "match");
    case AST_EXPR_CAST:
        if (expr->cast.is_array) return bind_refuse_array(check->table->diagnostics);
    }
    return STATUS_OK;
}

/* Refuses the forms that release 0.9 accepted. A table that has one must remain alterable. */
static enum status check_node_of_new_table(const struct expression_check *check,
                                           const struct ast_expr *expr) {
    const enum builtin id =
        expr->kind == AST_EXPR_CALL ? function_id_of(expr->call.name) : BUILTIN_OTHER;
    if (check->table->before != NULL || ddl_was_accepted(check->table)) return STATUS_OK;
    if (id == BUILTIN_NAME_CONST) return refuse(check, check->use->query);
    if (id == BUILTIN_JSON_MERGE) return refuse_call(check, "json_merge_preserve");
    return expr->kind == AST_EXPR_VALUES_OF ? refuse_call(check, "values") : STATUS_OK;
}

static enum status check_nodes(const struct expression_check *check, const struct ast_expr *expr) {
    enum status checked = check_node(check, expr);
    if (checked == STATUS_OK) checked = check_node_of_new_table(check, expr);
    if (checked != STATUS_OK) return checked;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        enum status status = check_nodes(check, expr->args[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

bool ddl_expression_is_harmless(const struct ast_expr *expr) {
    switch ((int)expr->kind) {
    case AST_EXPR_PARAMETER:
    case AST_EXPR_SUBQUERY:
    case AST_EXPR_EXISTS:
    case AST_EXPR_IN_QUERY:
    case AST_EXPR_QUANTIFIED:
    case AST_EXPR_USER_VARIABLE:
    case AST_EXPR_ASSIGN:
    case AST_EXPR_SYSTEM_VARIABLE: return false;
    case AST_EXPR_CALL:
        if (!default_may_call(expr) && !ddl_call_is_deterministic(expr)) return false;
    }
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (!ddl_expression_is_harmless(expr->args[i])) return false;
    return true;
}

static enum status check_text(const struct expression_check *check, struct slice text) {
    struct parse_input input = {.text = text};
    struct parse_result result;
    enum status status = parse_expression(check->table->arena, &input, &result);
    if (status != STATUS_OK) return STATUS_OK; /* The error is reported when the text is bound. */
    if (result.expr->kind == AST_EXPR_ROW) return refuse(check, check->use->row);
    return check_nodes(check, result.expr);
}

/* Binds an expression over the columns of the table under construction. */
static enum status bind_text(struct ddl_table *table, struct slice text, struct expr **out) {
    struct catalog catalog;
    catalog_open(&catalog, table->session);
    struct bind_input input = catalog_bind_input(&catalog, table->arena);
    struct table_definition *definition = arena_new(table->arena, struct table_definition);
    *definition = table->definition;
    definition->columns = table->columns;
    definition->column_count = (uint16_t)table->column_count;
    return bind_row_expression(&input, definition, text, out);
}

enum status ddl_text_type(struct ddl_table *table, struct slice text,
                          struct column_type *type_out) {
    struct expr *bound;
    enum status status = bind_text(table, text, &bound);
    if (status == STATUS_OK) *type_out = bound->type;
    return status;
}

/* ---- defaults and generated columns ---- */

static enum status check_column(struct ddl_table *table, const struct table_definition *old,
                                uint32_t place) {
    const struct column_definition *column = &table->columns[place];
    bool is_generated = (column->options & COLUMN_GENERATED) != 0;
    if (!is_generated && column->default_kind != DEFAULT_EXPRESSION) return STATUS_OK;
    const struct expression_check check = {table, old, is_generated ? &of_generated : &of_default,
                                           ddl_text(table, column->name), place};
    struct expr *bound;
    enum status status = check_text(&check, column->default_text);
    if (status != STATUS_OK || !is_generated) return status;
    return bind_text(table, column->default_text, &bound);
}

/* ---- key parts ---- */

/* Returns the SQL text of `document` in CAST(document AS type ARRAY), or an empty slice for any
 * other expression. */
static struct slice array_document(struct ddl_table *table, struct slice text) {
    struct parse_input input = {.text = text};
    struct parse_result result;
    struct buffer document = buffer_of(table->arena);
    if (parse_expression(table->arena, &input, &result) == STATUS_OK &&
        ast_is_array_cast(result.expr))
        ast_print_expr(&document, result.expr->args[0]);
    return buffer_slice(&document);
}

/* Validates the expression of a key part, and gives its hidden column the expression's current
 * type. */
static enum status check_part(struct ddl_table *table, const struct table_definition *old,
                              struct slice key, struct column_definition *column) {
    const struct expression_check check = {table, old, &of_key, ddl_text(table, key), COLUMNS_MAX};
    struct expr *bound;
    if (ddl_is_word_list(column) || column_is_cell(column)) return STATUS_OK;
    struct slice document = array_document(table, column->default_text);
    struct slice text = document.size > 0 ? document : column->default_text;
    enum status status = check_text(&check, text);
    if (status == STATUS_OK) status = bind_text(table, text, &bound);
    if (status != STATUS_OK) return status;
    if (document.size > 0) {
        column->type = (struct column_type){
            .kind = COLUMN_LONGBLOB, .length = UINT32_MAX, .collation = COLLATION_BINARY};
        return STATUS_OK;
    }
    column->type = ddl_stored_type(&bound->type);
    if (column_type_is_spatial(&column->type))
        return diagnostics_error(table->diagnostics, ER_SPATIAL_FUNCTIONAL_INDEX);
    if (column->type.kind == COLUMN_JSON)
        return diagnostics_error(table->diagnostics,
                                 ER_FUNCTIONAL_INDEX_ON_JSON_OR_GEOMETRY_FUNCTION);
    if (column_kind_is_blob(column->type.kind))
        return diagnostics_error(table->diagnostics, ER_FUNCTIONAL_INDEX_ON_LOB);
    return STATUS_OK;
}

void ddl_expression_push(struct ddl_table *table, const struct column_definition *column) {
    table->expressions = array_grow(table->arena, table->expressions, table->expression_count,
                                    &table->expression_capacity, sizeof *table->expressions);
    table->expressions[table->expression_count++] = *column;
}

static const struct charset *connection_charset(const struct ddl_table *table) {
    return collation_charset(table->session->settings->connection_collation);
}

bool ddl_string_is_recoded(const struct ddl_table *table, const struct ast_expr *expr) {
    return expr->kind == AST_EXPR_LITERAL && expr->literal.kind == AST_LITERAL_STRING &&
           expr->literal.charset.size == 0 &&
           !charset_is_part_of_utf8mb4(connection_charset(table)->id) &&
           charset_check(CHARSET_ASCII, expr->literal.text) < expr->literal.text.size;
}

/* A stored text is read as utf8mb4. A string that has other bytes in the connection's character
 * set therefore gets an introducer and those bytes, as in MySQL. */
static void pin_strings(struct ddl_table *table, struct ast_expr *expr) {
    const struct charset *charset = connection_charset(table);
    for (uint32_t i = 0; i < expr->arg_count; i++) pin_strings(table, expr->args[i]);
    if (!ddl_string_is_recoded(table, expr)) return;
    struct slice *text = &expr->literal.text;
    /* A character that the set lacks becomes '?', as it does in a query. */
    (void)!charset_convert(CHARSET_UTF8MB4, charset->id, *text, table->arena, text);
    (void)!charset_convert(charset->id, CHARSET_BINARY, *text, table->arena, text);
    expr->literal.kind = AST_LITERAL_HEX;
    expr->literal.charset = slice_of_text(charset->name);
}

/* Removes the table's own name from its columns, as MySQL does. The stored text then stays valid
 * after RENAME TABLE, and in a copy made by CREATE TABLE .. LIKE. */
static void unqualify_columns(const struct table_definition *table, struct ast_expr *expr) {
    for (uint32_t i = 0; i < expr->arg_count; i++) unqualify_columns(table, expr->args[i]);
    if (expr->kind != AST_EXPR_COLUMN || !slice_equal(expr->column.table, table->name)) return;
    if (expr->column.schema.size == 0 || slice_equal(expr->column.schema, table->database))
        expr->column.schema = expr->column.table = SLICE_EMPTY;
}

struct slice ddl_expression_text(struct ddl_table *table, const struct ast_expr *ast) {
    struct buffer text = buffer_of(table->arena);
    ast_print_expr(&text, ast);
    /* The tree may belong to a stored program or a prepared statement, so a copy is changed. */
    const struct parse_input input = {.text = buffer_slice(&text)};
    struct parse_result copy;
    if (parse_expression(table->arena, &input, &copy) != STATUS_OK) return input.text;
    pin_strings(table, copy.expr);
    unqualify_columns(&table->definition, copy.expr);
    text = buffer_of(table->arena);
    ast_print_expr(&text, copy.expr);
    return buffer_slice(&text);
}

static bool names_other_table(const struct ast_expr *expr, const struct ddl_rename *rename) {
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (names_other_table(expr->args[i], rename)) return true;
    if (expr->kind != AST_EXPR_COLUMN || expr->column.table.size == 0) return false;
    return !slice_equal(expr->column.table, rename->new_name) ||
           (expr->column.schema.size > 0 &&
            !slice_equal(expr->column.schema, rename->new_database));
}

static enum status check_renamed_text(struct session *session, const struct ddl_rename *rename,
                                      struct slice text) {
    struct arena *arena = session->frame->arena;
    const struct parse_input input = {.text = text, .waiter = session->waiter};
    struct parse_result result;
    if (parse_expression(arena, &input, &result) != STATUS_OK ||
        !names_other_table(result.expr, rename))
        return STATUS_OK;
    return diagnostics_error_text(session->frame->diagnostics, ER_NOT_SUPPORTED_YET,
                                  "Table '%s' cannot be renamed, because an earlier release stored "
                                  "its name in an expression. Use ALTER TABLE to define this "
                                  "expression again: %s",
                                  arena_text(arena, rename->name), arena_text(arena, text));
}

enum status ddl_expressions_check_rename(struct session *session,
                                         const struct table_definition *table,
                                         const struct ddl_rename *rename) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++) {
        const struct column_definition *column = &table->columns[i];
        if ((column->options & COLUMN_GENERATED) || column->default_kind == DEFAULT_EXPRESSION)
            status = check_renamed_text(session, rename, column->default_text);
    }
    for (uint32_t i = 0; i < table->check_count && status == STATUS_OK; i++)
        status = check_renamed_text(session, rename, table->checks[i].text);
    return status;
}

enum status ddl_expression_add(struct ddl_table *table, const struct ast_expr *ast,
                               struct slice key, uint16_t *place_out) {
    if (ast->kind == AST_EXPR_COLUMN)
        return diagnostics_error(table->diagnostics, ER_FUNCTIONAL_INDEX_ON_FIELD);
    struct column_definition made = {
        .name = slice_of_text(
            arena_printf(table->arena, "$expression_%u", (unsigned)table->expression_count + 1)),
        .options = COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN,
        .default_text = ddl_expression_text(table, ast),
        .default_value = value_null(),
        .absent_value = value_null()};
    enum status status = check_part(table, NULL, key, &made);
    if (status != STATUS_OK) return status;
    *place_out = (uint16_t)(EXPRESSION_PLACE + table->expression_count);
    ddl_expression_push(table, &made);
    return STATUS_OK;
}

enum status ddl_expressions_check(struct ddl_table *table, const struct table_definition *old) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < table->column_count && status == STATUS_OK; i++)
        status = check_column(table, old, i);
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct index_definition *index = &table->indexes[i];
        bool is_unique_list = index->kind == INDEX_UNIQUE && index_is_multi_valued(index);
        if (status == STATUS_OK && is_unique_list && ddl_is_temporary(&table->definition))
            return diagnostics_unsupported(table->diagnostics,
                                           "a unique multi-valued index of a temporary table");
        for (uint32_t p = 0; p < index->part_count && status == STATUS_OK; p++) {
            if (!ddl_part_is_expression(&index->parts[p])) continue;
            uint32_t number = index->parts[p].column - EXPRESSION_PLACE;
            status = check_part(table, old, index->name, &table->expressions[number]);
        }
    }
    return status;
}

static bool column_reads(const struct ddl_table *table, const struct column_definition *generated,
                         const uint8_t *columns) {
    return (generated->options & COLUMN_GENERATED) != 0 &&
           ddl_text_find_column(table, generated->default_text, columns) >= 0;
}

bool ddl_expressions_read(const struct ddl_table *table, const uint8_t *columns) {
    for (uint32_t i = 0; i < table->column_count; i++)
        if (column_reads(table, &table->columns[i], columns)) return true;
    for (uint32_t i = 0; i < table->expression_count; i++)
        if (column_reads(table, &table->expressions[i], columns)) return true;
    return false;
}
