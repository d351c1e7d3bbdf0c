/* check.c: defines and validates the CHECK constraints of CREATE TABLE and ALTER TABLE.
 *
 * A constraint is stored as SQL text, and is bound by each statement that writes rows. Its result
 * must therefore depend on the row alone, and its columns must keep their names. This file refuses:
 *
 *   - an unknown column, and in a column's own constraint any other column
 *   - an AUTO_INCREMENT column, because its value is generated after the check
 *   - a function of the time, of randomness or of the session
 *   - a parameter, a subquery or a variable
 *   - an expression that is not Boolean
 *   - dropping or renaming a column of a constraint, unless all its columns are dropped
 *
 *   (DDL-CHECK-1) Constraints without a name are numbered in their written order. They are called
 *       <table>_chk_<number>, and follow the table's name when it is renamed.
 */
#include "base/grow.h"
#include "cluster/dictionary.h"
#include "sql/ddl/ddl.h"
#include "sql/function/function.h"

/* ---- names ---- */

static bool names_equal(struct slice a, struct slice b) {
    return collation_equal(COLLATION_UTF8MB3_GENERAL_CI, a, b);
}

static int32_t find_check(const struct ddl_table *table, struct slice name) {
    for (uint32_t i = 0; i < table->check_count; i++)
        if (slice_equal_nocase(table->checks[i].name, name)) return (int32_t)i;
    return -1;
}

uint32_t ddl_ordinal_of(const struct ddl_table *table, struct slice infix, struct slice name) {
    struct slice own = table->definition.name;
    size_t digits_at = own.size + infix.size;
    uint32_t ordinal = 0;
    if (name.size <= digits_at || name.size > digits_at + 9) return 0;
    if (!names_equal(slice_part(name, 0, own.size), own)) return 0;
    if (!slice_equal(slice_part(name, own.size, infix.size), infix)) return 0;
    for (size_t i = digits_at; i < name.size; i++) {
        bool is_digit = name.data[i] >= '0' && name.data[i] <= '9';
        if (!is_digit || (ordinal == 0 && name.data[i] == '0')) return 0;
        ordinal = ordinal * 10 + (uint32_t)(name.data[i] - '0');
    }
    return ordinal;
}

static uint32_t next_ordinal(const struct ddl_table *table) {
    uint32_t largest = 0;
    for (uint32_t i = 0; i < table->check_count; i++)
        largest =
            MAX(largest, ddl_ordinal_of(table, SLICE_LITERAL("_chk_"), table->checks[i].name));
    return largest + 1;
}

/* Gives a constraint its written or generated name (DDL-CHECK-1), which must be unique in the
 * database. */
static enum status name_check(struct ddl_table *table, struct slice given,
                              struct check_definition *out) {
    out->ordinal = given.size == 0 ? next_ordinal(table)
                                   : ddl_ordinal_of(table, SLICE_LITERAL("_chk_"), given);
    out->name = out->ordinal != 0
                    ? table_check_name(table->definition.name, out->ordinal, table->arena)
                    : arena_copy(table->arena, given);
    if (ddl_name_fits(table->session, out->name) != STATUS_OK) return STATUS_INVALID;
    uint64_t other = ddl_is_temporary(&table->definition)
                         ? 0
                         : schema_constraint(table->session->schema, table->definition.database,
                                             CONSTRAINT_CHECK, out->name);
    bool is_taken =
        find_check(table, out->name) >= 0 || (other != 0 && other != table->definition.id);
    if (!is_taken) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_CHECK_CONSTRAINT_DUP_NAME,
                             ddl_text(table, out->name));
}

/* ---- what a constraint may contain ---- */

struct condition_check {
    struct ddl_table *table;
    const char *name;
    /* The column whose definition contains the constraint. Empty for a table constraint. */
    struct slice owner;
};

static enum status refuse(const struct condition_check *check, enum mysql_error error) {
    return diagnostics_error(check->table->diagnostics, error, check->name);
}

static enum status check_column(const struct condition_check *check, struct slice name) {
    int32_t place = ddl_table_find(check->table, name);
    bool is_foreign = check->owner.size > 0 && !names_equal(name, check->owner);
    if (is_foreign) return refuse(check, ER_COLUMN_CHECK_CONSTRAINT_REFERENCES_OTHER_COLUMN);
    if (place < 0)
        return diagnostics_error(check->table->diagnostics,
                                 ER_CHECK_CONSTRAINT_REFERS_UNKNOWN_COLUMN, check->name,
                                 ddl_text(check->table, name));
    if ((check->table->columns[place].options & COLUMN_AUTO_INCREMENT) == 0) return STATUS_OK;
    return refuse(check, ER_CHECK_CONSTRAINT_REFERS_AUTO_INCREMENT_COLUMN);
}

static enum status check_call(const struct condition_check *check, const struct ast_expr *expr) {
    if (ddl_call_is_deterministic(expr)) return STATUS_OK;
    return diagnostics_error(check->table->diagnostics,
                             ER_CHECK_CONSTRAINT_NAMED_FUNCTION_IS_NOT_ALLOWED, check->name,
                             ddl_call_name(expr, check->table->arena));
}

static enum status check_node(const struct condition_check *check, const struct ast_expr *expr) {
    switch ((int)expr->kind) {
    case AST_EXPR_COLUMN: return check_column(check, expr->column.column);
    case AST_EXPR_CALL: return check_call(check, expr);
    case AST_EXPR_PARAMETER:
    case AST_EXPR_SUBQUERY:
    case AST_EXPR_EXISTS:
    case AST_EXPR_IN_QUERY:
    case AST_EXPR_QUANTIFIED:
    case AST_EXPR_DEFAULT_OF:
    case AST_EXPR_VALUES_OF: return refuse(check, ER_CHECK_CONSTRAINT_FUNCTION_IS_NOT_ALLOWED);
    case AST_EXPR_USER_VARIABLE:
    case AST_EXPR_SYSTEM_VARIABLE:
    case AST_EXPR_ASSIGN: return refuse(check, ER_CHECK_CONSTRAINT_VARIABLES);
    }
    return STATUS_OK;
}

static enum status check_names(const struct condition_check *check, const struct ast_expr *expr) {
    enum status status = check_node(check, expr);
    for (uint32_t i = 0; i < expr->arg_count && status == STATUS_OK; i++)
        status = check_names(check, expr->args[i]);
    return status;
}

static bool is_lower_case_literal(const struct ast_expr *expr) {
    if (expr->kind != AST_EXPR_LITERAL || expr->literal.kind != AST_LITERAL_STRING) return false;
    const struct slice text = slice_part(expr->literal.text, 0, sizeof "UNSIGNED INTEGER");
    for (size_t i = 0; i < text.size; i++)
        if (text.data[i] >= 'a' && text.data[i] <= 'z') return true;
    return false;
}

/* Finds JSON_TYPE(j) = 'object'. That never holds in MySQL, but it must hold in the constraints of
 * release 0.9 (sql/bind/check.c), so a new constraint may not have it. */
static bool misspells_json_type(const struct ast_expr *expr) {
    bool has_call = false, has_name = false;
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        const struct ast_expr *arg = expr->args[i];
        if (misspells_json_type(arg)) return true;
        has_call |=
            arg->kind == AST_EXPR_CALL && function_id_of(arg->call.name) == BUILTIN_JSON_TYPE;
        has_name |= is_lower_case_literal(arg);
    }
    return has_call && has_name && (expr->kind == AST_EXPR_EQUAL || expr->kind == AST_EXPR_IN_LIST);
}

/* ---- new constraints ---- */

/* Adds the introducer _utf8mb4 to plain string literals, as MySQL does. The stored text then means
 * the same in a session with another character set. */
static void name_charsets(const struct ddl_table *table, struct ast_expr *expr) {
    bool is_plain = expr->kind == AST_EXPR_LITERAL && expr->literal.kind == AST_LITERAL_STRING &&
                    expr->literal.charset.size == 0;
    if (is_plain && !ddl_string_is_recoded(table, expr))
        expr->literal.charset = SLICE_LITERAL("utf8mb4");
    for (uint32_t i = 0; i < expr->arg_count; i++) name_charsets(table, expr->args[i]);
}

static enum status report_too_many(struct ddl_table *table) {
    return diagnostics_unsupported_count(table->diagnostics, TABLE_CHECK_COUNT_MAX,
                                         "CHECK constraints in one table");
}

enum status ddl_check_add(struct ddl_table *table, const struct ast_check *ast,
                          struct slice owner) {
    struct check_definition made = {.is_enforced = ast->enforced != AST_NO};
    if (table->check_count == TABLE_CHECK_COUNT_MAX) return report_too_many(table);
    enum status status = name_check(table, ast->name, &made);
    if (status != STATUS_OK) return status;
    const struct condition_check check = {table, ddl_text(table, made.name), owner};
    if (ast->expr->kind == AST_EXPR_ROW) return refuse(&check, ER_CHECK_CONSTRAINT_ROW_VALUE);
    status = check_names(&check, ast->expr);
    if (status != STATUS_OK) return status;
    if (misspells_json_type(ast->expr) && !ddl_was_accepted(table))
        return diagnostics_unsupported(
            table->diagnostics, "a lower-case JSON_TYPE in a CHECK; write the type in capitals");
    name_charsets(table, ast->expr);
    made.text = ddl_expression_text(table, ast->expr);
    table->checks = array_grow(table->arena, table->checks, table->check_count,
                               &table->check_capacity, sizeof *table->checks);
    table->checks[table->check_count++] = made;
    return STATUS_OK;
}

/* The result of a search for the next constraint in the statement's text. Table constraints and
 * column constraints are numbered together in written order (DDL-CHECK-1). */
struct next_check {
    const struct ast_check *check;
    struct slice owner;
};

static void take_next(struct next_check *next, const struct ast_checks *list, struct slice owner,
                      uint32_t offset) {
    for (uint32_t i = 0; i < list->count; i++) {
        const struct ast_check *check = &list->items[i];
        bool is_next =
            check->offset > offset && (next->check == NULL || check->offset < next->check->offset);
        if (is_next) *next = (struct next_check){check, owner};
    }
}

enum status ddl_checks_create(struct ddl_table *table, const struct ast_table_elements *elements) {
    enum status status = STATUS_OK;
    uint32_t count = elements->checks.count;
    for (uint32_t i = 0; i < elements->columns.count; i++)
        count += elements->columns.items[i]->checks.count;
    if (count > TABLE_CHECK_COUNT_MAX) return report_too_many(table);
    for (uint32_t offset = 0; status == STATUS_OK;) {
        struct next_check next = {0};
        take_next(&next, &elements->checks, SLICE_EMPTY, offset);
        for (uint32_t i = 0; i < elements->columns.count; i++) {
            const struct ast_column *column = elements->columns.items[i];
            take_next(&next, &column->checks, column->name, offset);
        }
        if (next.check == NULL) break;
        status = ddl_check_add(table, next.check, next.owner);
        offset = next.check->offset;
    }
    return status;
}

/* ---- existing constraints ---- */

/* Counts how many of a constraint's column references an ALTER keeps, drops and renames. */
struct column_changes {
    const struct ddl_alter *alter;
    struct slice gone; /* A column that was dropped or renamed, for the error message. */
    uint32_t stays, drops, renames;
};

static void follow_column(struct column_changes *changes, struct slice name) {
    const struct ddl_alter *alter = changes->alter;
    int32_t before = table_find_column(alter->old, name);
    for (uint32_t i = 0; i < alter->table.column_count; i++) {
        if (alter->sources[i] != before) continue;
        bool has_name = names_equal(alter->table.columns[i].name, name);
        if (has_name)
            changes->stays++;
        else
            changes->renames++;
        if (!has_name) changes->gone = name;
        return;
    }
    changes->drops++;
    changes->gone = name;
}

static void follow_columns(struct column_changes *changes, const struct ast_expr *expr) {
    if (expr->kind == AST_EXPR_COLUMN) follow_column(changes, expr->column.column);
    for (uint32_t i = 0; i < expr->arg_count; i++) follow_columns(changes, expr->args[i]);
}

static int32_t named_column(const struct ddl_table *table, const struct ast_expr *expr,
                            const uint8_t *columns) {
    int32_t place = expr->kind == AST_EXPR_COLUMN ? ddl_table_find(table, expr->column.column) : -1;
    if (place >= 0 && columns[place] == 0) place = -1;
    for (uint32_t i = 0; i < expr->arg_count && place < 0; i++)
        place = named_column(table, expr->args[i], columns);
    return place;
}

int32_t ddl_text_find_column(const struct ddl_table *table, struct slice text,
                             const uint8_t *columns) {
    struct parse_input input = {.text = text};
    struct parse_result result;
    if (parse_expression(table->arena, &input, &result) != STATUS_OK) return -1;
    return named_column(table, result.expr, columns);
}

/* Refuses AUTO_INCREMENT for a column that an existing constraint reads. */
static enum status check_no_counter(const struct ddl_table *table,
                                    const struct check_definition *check) {
    uint8_t *counters = arena_alloc(table->arena, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++)
        counters[i] = (table->columns[i].options & COLUMN_AUTO_INCREMENT) != 0;
    if (ddl_text_find_column(table, check->text, counters) < 0) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_CHECK_CONSTRAINT_REFERS_AUTO_INCREMENT_COLUMN,
                             ddl_text(table, check->name));
}

/* Checks an existing constraint against the new columns. Returns END if all its columns are
 * dropped, so that it is dropped too. */
static enum status check_stays(const struct ddl_alter *alter,
                               const struct check_definition *check) {
    struct column_changes changes = {.alter = alter};
    struct parse_input input = {.text = check->text};
    struct parse_result result;
    const struct ddl_table *table = &alter->table;
    enum status status = parse_expression(table->arena, &input, &result);
    /* If the stored text does not parse, the constraint is kept, and a later INSERT reports the
     * error. */
    if (status != STATUS_OK) return STATUS_OK;
    follow_columns(&changes, result.expr);
    if (changes.drops + changes.renames == 0) return check_no_counter(table, check);
    if (changes.stays + changes.renames == 0) return STATUS_END;
    return diagnostics_error(table->diagnostics, ER_DEPENDENT_BY_CHECK_CONSTRAINT,
                             ddl_text(table, check->name), ddl_text(table, changes.gone));
}

enum status ddl_checks_keep(struct ddl_alter *alter) {
    struct ddl_table *table = &alter->table;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < table->check_count; i++) {
        enum status status = check_stays(alter, &table->checks[i]);
        if (status == STATUS_OK) table->checks[kept++] = table->checks[i];
        if (status != STATUS_OK && status != STATUS_END) return status;
    }
    table->check_count = kept;
    return STATUS_OK;
}

enum status ddl_check_drop(struct ddl_table *table, struct slice name) {
    int32_t place = find_check(table, name);
    if (place < 0)
        return diagnostics_error(table->diagnostics, ER_CHECK_CONSTRAINT_NOT_FOUND,
                                 ddl_text(table, name));
    table->check_count--;
    memmove(&table->checks[place], &table->checks[place + 1],
            (table->check_count - (uint32_t)place) * sizeof *table->checks);
    return STATUS_OK;
}

enum status ddl_check_enforce(struct ddl_alter *alter, const struct ast_alter *action) {
    struct ddl_table *table = &alter->table;
    int32_t place = find_check(table, action->name);
    if (place < 0)
        return diagnostics_error(table->diagnostics, ER_CHECK_CONSTRAINT_NOT_FOUND,
                                 ddl_text(table, action->name));
    table->checks[place].is_enforced = action->flag != AST_NO;
    return STATUS_OK;
}

/* ---- finishing the definition ---- */

/* Binds the constraint as an INSERT would, and checks that it is Boolean. */
static enum status check_binds(struct ddl_table *table, const struct table_definition *definition,
                               const struct check_definition *check) {
    struct catalog catalog;
    struct expr *condition;
    catalog_open(&catalog, table->session);
    struct bind_input input = catalog_bind_input(&catalog, table->arena);
    enum status status = bind_row_expression(&input, definition, check->text, &condition);
    if (status != STATUS_OK || expr_is_boolean(condition)) return status;
    return diagnostics_error(table->diagnostics, ER_NON_BOOLEAN_EXPR_FOR_CHECK_CONSTRAINT,
                             ddl_text(table, check->name));
}

enum status ddl_checks_finish(struct ddl_table *table, struct table_definition *definition) {
    definition->checks = table->checks;
    definition->check_count = (uint16_t)table->check_count;
    for (uint32_t i = 0; i < table->check_count; i++) {
        enum status status = check_binds(table, definition, &table->checks[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}
