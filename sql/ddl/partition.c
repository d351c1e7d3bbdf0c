/* partition.c: validates PARTITION BY and builds a table's partitioning rule.
 *
 *     clause                               the partition is chosen by
 *     RANGE (YEAR(d))                      a hidden generated column for year(d)
 *     RANGE COLUMNS (a, b), KEY (a, b)     the named columns
 *     HASH (a), LIST (a)                   the column itself
 *     KEY ()                               the columns of the primary key
 *     SUBPARTITION BY HASH or KEY          a second rule, below RANGE or LIST
 *
 * A partition is thus always chosen by columns (row/table/partition.h), and cluster/ never
 * evaluates an expression. See "Partitions" in sql/ddl/README.md.
 *
 *   (DDL-PARTITION-1) Every unique key includes all columns that choose the partition. Rows with
 *       equal keys are then in the same partition, so uniqueness within each partition is enough.
 *   (DDL-PARTITION-2) PARTITION BY KEY on a prefix of the primary key also makes that prefix the
 *       shard key, so rows that share it are stored in the same shard. On an NDB table the
 *       clause does nothing else (shard_clause.c).
 */
#include "row/table/partition.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/table.h"
#include "sql/ddl/ndb.h"

#include "sql/catalog/partition.h"
#include "sql/expr/function.h"
#include "sql/parse/parse.h"

static enum status refuse(const struct ddl_table *table, enum mysql_error error) {
    return diagnostics_error(table->diagnostics, error);
}

/* ---- expressions ---- */

#define OF_DATES (1u << COLUMN_DATE | 1u << COLUMN_DATETIME)
#define OF_TIMES (1u << COLUMN_TIME | 1u << COLUMN_DATETIME)

/* Returns the column types that EXTRACT(unit FROM ..) accepts, as a bit set. */
static uint32_t kinds_of_unit(uint8_t unit) {
    switch ((enum ast_interval_unit)unit) {
    case AST_UNIT_YEAR:
    case AST_UNIT_YEAR_MONTH:
    case AST_UNIT_QUARTER:
    case AST_UNIT_MONTH:
    case AST_UNIT_DAY: return OF_DATES;
    case AST_UNIT_DAY_HOUR:
    case AST_UNIT_DAY_MINUTE:
    case AST_UNIT_DAY_SECOND:
    case AST_UNIT_DAY_MICROSECOND: return 1u << COLUMN_DATETIME;
    case AST_UNIT_HOUR:
    case AST_UNIT_MINUTE:
    case AST_UNIT_SECOND:
    case AST_UNIT_MICROSECOND:
    case AST_UNIT_HOUR_MINUTE:
    case AST_UNIT_HOUR_SECOND:
    case AST_UNIT_HOUR_MICROSECOND:
    case AST_UNIT_MINUTE_SECOND:
    case AST_UNIT_MINUTE_MICROSECOND:
    case AST_UNIT_SECOND_MICROSECOND: return OF_TIMES;
    /* No column type is accepted, because a week depends on the session's default_week_format. */
    case AST_UNIT_WEEK: return 1u << COLUMN_NULL;
    }
    UNREACHABLE();
}

static const struct column_definition *column_named(const struct ddl_table *table,
                                                    const struct ast_expr *expr) {
    int32_t place = ddl_table_find(table, expr->column.column);
    return place < 0 ? NULL : &table->columns[place];
}

/* Accepts UNIX_TIMESTAMP only on a TIMESTAMP column. On any other argument its result depends on
 * the time zone, as does every other function of a TIMESTAMP. */
static enum status check_zone(const struct ddl_table *table, const struct ast_expr *call) {
    const struct ast_expr *arg = call->arg_count == 1 ? call->args[0] : NULL;
    const struct column_definition *column =
        arg != NULL && arg->kind == AST_EXPR_COLUMN ? column_named(table, arg) : NULL;
    if (column != NULL && column->type.kind == COLUMN_TIMESTAMP) return STATUS_OK;
    return refuse(table, ER_WRONG_EXPR_IN_PARTITION_FUNC_ERROR);
}

static enum status check_named(const struct ddl_table *table, const struct ast_expr *expr) {
    const struct column_definition *column = column_named(table, expr);
    bool is_zoned = column != NULL && column->type.kind == COLUMN_TIMESTAMP;
    return is_zoned ? refuse(table, ER_WRONG_EXPR_IN_PARTITION_FUNC_ERROR) : STATUS_OK;
}

/* Checks that at least one argument is a column with a type in `kinds`. A string is not accepted as
 * a date, because its meaning depends on the sql_mode. */
static enum status check_kinds(const struct ddl_table *table, const struct ast_expr *expr,
                               uint32_t kinds) {
    for (uint32_t i = 0; i < expr->arg_count; i++) {
        if (expr->args[i]->kind != AST_EXPR_COLUMN) continue;
        const struct column_definition *column = column_named(table, expr->args[i]);
        bool is_unknown = column == NULL; /* The binder reports an unknown column. */
        if (is_unknown || (kinds >> column->type.kind & 1) != 0) return STATUS_OK;
    }
    return refuse(table, ER_WRONG_EXPR_IN_PARTITION_FUNC_ERROR);
}

static enum status check_call(const struct ddl_table *table, const struct ast_expr *call) {
    switch ((enum function_partitions)ddl_call_builtin(call)->partitions) {
    case PARTITIONS_NEVER: return refuse(table, ER_PARTITION_FUNCTION_IS_NOT_ALLOWED);
    case PARTITIONS_BY_ANY: return STATUS_OK;
    case PARTITIONS_BY_DATE: return check_kinds(table, call, OF_DATES);
    case PARTITIONS_BY_TIME: return check_kinds(table, call, OF_TIMES);
    case PARTITIONS_BY_TIMESTAMP: return check_zone(table, call);
    }
    UNREACHABLE();
}

static bool is_allowed_operator(enum ast_expr_kind kind) {
    return kind == AST_EXPR_ADD || kind == AST_EXPR_SUBTRACT || kind == AST_EXPR_MULTIPLY ||
           kind == AST_EXPR_INTEGER_DIVIDE || kind == AST_EXPR_MODULO || kind == AST_EXPR_NEGATE;
}

/* MySQL raises this error in its parser. */
static enum status refuse_varying(const struct ddl_table *table) {
    return diagnostics_error_text(table->diagnostics, ER_PARSE_ERROR,
                                  "Constant, random or timezone-dependent expressions in "
                                  "(sub)partitioning function are not allowed");
}

/* Checks that a partitioning expression uses only the operators and functions that MySQL allows
 * there. */
static enum status check_expression(const struct ddl_table *table, const struct ast_expr *expr) {
    enum status status = STATUS_OK;
    switch ((int)expr->kind) {
    case AST_EXPR_COLUMN: return check_named(table, expr);
    case AST_EXPR_CALL:
        if (ddl_call_builtin(expr) == NULL) return refuse_varying(table);
        status = check_call(table, expr);
        /* check_named would refuse the TIMESTAMP column. */
        if (ddl_call_builtin(expr)->partitions == PARTITIONS_BY_TIMESTAMP) return status;
        break;
    case AST_EXPR_EXTRACT: status = check_kinds(table, expr, kinds_of_unit(expr->unit)); break;
    case AST_EXPR_LITERAL: break;
    default:
        if (!is_allowed_operator(expr->kind))
            return refuse(table, ER_PARTITION_FUNCTION_IS_NOT_ALLOWED);
    }
    for (uint32_t i = 0; i < expr->arg_count && status == STATUS_OK; i++)
        status = check_expression(table, expr->args[i]);
    return status;
}

/* Returns whether the value reads a variable, or calls a stored or nondeterministic function. That
 * only chooses the error, so it is enough to search the select list and WHERE of a subquery. */
static bool value_varies(const struct ast_expr *expr) {
    if (expr == NULL) return false;
    const enum ast_expr_kind kind = expr->kind;
    bool varies = kind == AST_EXPR_USER_VARIABLE || kind == AST_EXPR_SYSTEM_VARIABLE ||
                  kind == AST_EXPR_ASSIGN || kind == AST_EXPR_PARAMETER ||
                  (kind == AST_EXPR_CALL && !ddl_call_is_deterministic(expr));
    const bool is_query = kind == AST_EXPR_SUBQUERY || kind == AST_EXPR_EXISTS ||
                          kind == AST_EXPR_IN_QUERY || kind == AST_EXPR_QUANTIFIED;
    if (is_query && expr->subquery.query->body->kind == AST_BODY_SELECT) {
        const struct ast_select *select = expr->subquery.query->body->select;
        varies = value_varies(select->where);
        for (uint32_t i = 0; i < select->items.count && !varies; i++)
            varies = value_varies(select->items.items[i].expr);
    }
    for (uint32_t i = 0; i < expr->arg_count && !varies; i++) varies = value_varies(expr->args[i]);
    return varies;
}

/* A column passes, because the binder reports it as unknown. */
static bool value_is_allowed(const struct ast_expr *expr) {
    bool is_allowed = expr->kind == AST_EXPR_LITERAL || expr->kind == AST_EXPR_COLUMN ||
                      expr->kind == AST_EXPR_EXTRACT || is_allowed_operator(expr->kind);
    const struct function *function = expr->kind == AST_EXPR_CALL ? ddl_call_builtin(expr) : NULL;
    if (function != NULL) is_allowed = function->partitions != PARTITIONS_NEVER;
    for (uint32_t i = 0; i < expr->arg_count && is_allowed; i++)
        is_allowed = value_is_allowed(expr->args[i]);
    return is_allowed;
}

enum status ddl_partition_check_value(const struct ddl_table *table, const struct ast_expr *value) {
    if (value_varies(value)) return refuse_varying(table);
    return value_is_allowed(value) ? STATUS_OK
                                   : refuse(table, ER_PARTITION_FUNCTION_IS_NOT_ALLOWED);
}

/* Converts the expression's text to lower case outside quoted names and strings, because MySQL
 * shows function names in lower case. The printer doubles a quote inside a name or a string, which
 * reads here as one quoted part that ends and another that begins. */
static struct slice lower_text(struct buffer *text) {
    uint8_t quote = 0;
    for (size_t i = 0; i < text->size; i++) {
        uint8_t *byte = &text->data[i];
        if (quote != 0) {
            if (*byte == quote) quote = 0;
        } else if (*byte == '`' || *byte == '\'') {
            quote = *byte;
        } else if (*byte >= 'A' && *byte <= 'Z') {
            *byte = (uint8_t)(*byte + 32);
        }
    }
    return buffer_slice(text);
}

static bool names_column(const struct ast_expr *expr) {
    if (expr->kind == AST_EXPR_COLUMN) return true;
    for (uint32_t i = 0; i < expr->arg_count; i++)
        if (names_column(expr->args[i])) return true;
    return false;
}

static bool is_integer_type(const struct column_type *type) {
    return column_kind_is_integer(type->kind) || type->kind == COLUMN_YEAR;
}

/* Computes the expression's type from the current columns. It must be an integer. */
static enum status type_expression(struct ddl_table *table, struct ddl_partitioning *partitioning) {
    /* An ALTER TABLE may have given a column a type that its function does not allow. */
    const struct parse_input input = {.text = partitioning->expression};
    struct parse_result parsed;
    enum status status = STATUS_OK;
    if (parse_expression(table->arena, &input, &parsed) == STATUS_OK)
        status = check_expression(table, parsed.expr);
    if (status == STATUS_OK)
        status = ddl_text_type(table, partitioning->expression, &partitioning->type);
    if (status != STATUS_OK) return status;
    if (!is_integer_type(&partitioning->type))
        return diagnostics_error(table->diagnostics, ER_PARTITION_FUNC_NOT_ALLOWED_ERROR,
                                 partitioning == table->partitioning ? "PARTITION"
                                                                     : "SUBPARTITION");
    partitioning->type = ddl_stored_type(&partitioning->type);
    return STATUS_OK;
}

static enum status by_expression(struct ddl_table *table, const struct ast_expr *ast,
                                 struct ddl_partitioning *out) {
    struct buffer text = buffer_of(table->arena);
    enum status status = value_varies(ast) ? refuse_varying(table) : check_expression(table, ast);
    if (status != STATUS_OK) return status;
    if (!names_column(ast)) return refuse(table, ER_WRONG_EXPR_IN_PARTITION_FUNC_ERROR);
    buffer_append(&text, ddl_expression_text(table, ast));
    out->expression = lower_text(&text);
    return type_expression(table, out);
}

/* ---- columns ---- */

#define PARTITION_KEY_BYTES_MAX 4096

static bool is_allowed_column(const struct ddl_partitioning *partitioning,
                              const struct column_type *type) {
    uint8_t kind = type->kind;
    if (partitioning->made.kind == PARTITION_BY_KEY)
        return kind != COLUMN_JSON && !column_type_is_vector(type);
    if ((partitioning->made.flags & PARTITIONING_COLUMNS) == 0)
        return is_integer_type(type) || kind == COLUMN_BIT;
    bool is_short = column_kind_is_string(kind) && !column_kind_is_blob(kind);
    return column_kind_is_integer(kind) || is_short || kind == COLUMN_DATE ||
           kind == COLUMN_DATETIME || kind == COLUMN_TIME;
}

static enum status check_column(const struct ddl_table *table,
                                const struct ddl_partitioning *partitioning, uint32_t place) {
    const struct slice name = partitioning->names[place];
    int32_t column = ddl_table_find(table, name);
    if (column < 0 && (partitioning->made.flags & PARTITIONING_COLUMNS) == 0 &&
        partitioning->made.kind != PARTITION_BY_KEY)
        return diagnostics_error(table->diagnostics, ER_BAD_FIELD_ERROR, ddl_text(table, name),
                                 "partition function");
    if (column < 0) return refuse(table, ER_FIELD_NOT_FOUND_PART_ERROR);
    for (uint32_t i = 0; i < place; i++)
        if (slice_equal_nocase(partitioning->names[i], name))
            return diagnostics_error(table->diagnostics, ER_SAME_NAME_PARTITION_FIELD,
                                     ddl_text(table, name));
    const struct column_type *type = &table->columns[column].type;
    if (column_kind_is_blob(type->kind) && !column_type_is_vector(type))
        return refuse(table, ER_BLOB_FIELD_IN_PART_FUNC_ERROR);
    if (is_allowed_column(partitioning, type)) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_FIELD_TYPE_NOT_ALLOWED_AS_PARTITION_FIELD,
                             ddl_text(table, name));
}

static enum status by_names(struct ddl_table *table, const struct ast_identifiers *columns,
                            struct ddl_partitioning *out) {
    if (columns->count > KEY_PARTS_MAX)
        return diagnostics_error(table->diagnostics, ER_TOO_MANY_PARTITION_FUNC_FIELDS_ERROR,
                                 "list of partition fields");
    out->made.column_count = (uint16_t)columns->count;
    out->names = arena_array(table->arena, struct slice, columns->count);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < columns->count; i++) {
        out->names[i] = arena_copy(table->arena, columns->items[i]);
        enum status status = check_column(table, out, i);
        if (status != STATUS_OK) return status;
        bytes +=
            column_type_key_bytes(&table->columns[ddl_table_find(table, out->names[i])].type, 0);
    }
    if (bytes <= PARTITION_KEY_BYTES_MAX || ddl_was_accepted(table)) return STATUS_OK;
    return refuse(table, ER_PARTITION_FIELDS_TOO_LONG);
}

/* Returns whether InnoDB would use the key in place of a missing primary key. */
static bool stands_for_primary(const struct ddl_table *table, const struct index_definition *key) {
    for (uint32_t i = 0; i < key->part_count; i++)
        if (ddl_part_is_expression(&key->parts[i]) || key->parts[i].prefix_chars != 0 ||
            column_type_is_nullable(&table->columns[key->parts[i].column].type))
            return false;
    return key->kind == INDEX_UNIQUE;
}

/* Handles PARTITION BY KEY (), which uses the columns of the primary key. */
static enum status by_primary(struct ddl_table *table, struct ddl_partitioning *out) {
    const struct index_definition *key = &table->primary;
    for (uint32_t i = 0; i < table->index_count && key->part_count == 0; i++)
        if (stands_for_primary(table, &table->indexes[i]) && !table->definition.is_ndb)
            key = &table->indexes[i];
    if (key->part_count == 0 && !table->definition.is_ndb)
        return refuse(table, ER_FIELD_NOT_FOUND_PART_ERROR);
    out->made.flags |= PARTITIONING_PRIMARY;
    out->made.column_count = key->part_count;
    out->names = arena_array(table->arena, struct slice, key->part_count);
    for (uint32_t i = 0; i < key->part_count; i++)
        out->names[i] = table->columns[key->parts[i].column].name;
    return STATUS_OK;
}

static enum status by_method(struct ddl_table *table, const struct ast_partition_method *method,
                             struct ddl_partitioning *out) {
    static const uint8_t kinds[] = {[AST_PARTITION_HASH] = PARTITION_BY_HASH,
                                    [AST_PARTITION_KEY] = PARTITION_BY_KEY,
                                    [AST_PARTITION_RANGE] = PARTITION_BY_RANGE,
                                    [AST_PARTITION_LIST] = PARTITION_BY_LIST};
    bool is_key = method->kind == AST_PARTITION_KEY;
    out->made.kind = kinds[method->kind];
    if (method->is_linear) out->made.flags |= PARTITIONING_LINEAR;
    if (method->kind == AST_PARTITION_HASH) out->made.flags |= PARTITIONING_NULL_IS_LEAST;
    if (method->is_columns && !is_key) out->made.flags |= PARTITIONING_COLUMNS;
    if (method->algorithm == 1 && !table->definition.is_ndb)
        return diagnostics_unsupported(table->diagnostics, "KEY ALGORITHM = 1");
    if (is_key && method->columns.count == 0) return by_primary(table, out);
    if (method->expr == NULL) return by_names(table, &method->columns, out);
    out->made.column_count = 1;
    if (method->expr->kind != AST_EXPR_COLUMN) return by_expression(table, method->expr, out);
    struct slice name = method->expr->column.column;
    const struct ast_identifiers one = {.items = &name, .count = 1};
    return by_names(table, &one, out);
}

/* ---- partitions ---- */

/* Reports a wrong number of partitions as a syntax error, because MySQL detects it in its parser.
 */
static enum status refuse_count(const struct ddl_table *table, const char *what) {
    return diagnostics_error_text(table->diagnostics, ER_PARSE_ERROR,
                                  "Wrong number of %s defined, mismatch with previous setting",
                                  what);
}

void ddl_partitions_count(struct ddl_table *table, uint32_t count, struct ddl_partitioning *out) {
    struct partition_definition *items =
        arena_array(table->arena, struct partition_definition, count);
    for (uint32_t i = 0; i < count; i++)
        items[i] = (struct partition_definition){
            .name = slice_of_text(arena_printf(table->arena, "p%u", (unsigned)i))};
    out->made.flags |= PARTITIONING_COUNTED;
    out->made.count = (uint16_t)count;
    out->made.items = items;
}

static enum status make_partitions(struct ddl_table *table, const struct ast_partitioning *ast,
                                   struct ddl_partitioning *out) {
    uint64_t wanted = ast->method.count;
    bool is_hashed = out->made.kind < PARTITION_BY_RANGE;
    if (wanted == AST_NO_PARTITIONS)
        return diagnostics_error(table->diagnostics, ER_NO_PARTS_ERROR, "partitions");
    if (MAX(wanted, (uint64_t)ast->partitions.count) > PARTITION_COUNT_MAX)
        return refuse(table, ER_TOO_MANY_PARTITIONS_ERROR);
    if (ast->partitions.count == 0 && !is_hashed)
        return diagnostics_error(table->diagnostics, ER_PARTITIONS_MUST_BE_DEFINED_ERROR,
                                 out->made.kind == PARTITION_BY_RANGE ? "RANGE" : "LIST");
    if (ast->partitions.count == 0) {
        if (wanted == 0) out->made.flags |= PARTITIONING_COUNT_OMITTED;
        ddl_partitions_count(table, (uint32_t)MAX(wanted, (uint64_t)1), out);
        return STATUS_OK;
    }
    if (wanted != 0 && wanted != ast->partitions.count) return refuse_count(table, "partitions");
    enum status status = ddl_partitions_make(table, &ast->partitions, out);
    return status == STATUS_OK ? ddl_partitions_check(table, out) : status;
}

/* Determines the number of subpartitions per partition. Either all partitions list the same number
 * or none lists any, and a SUBPARTITIONS clause must agree. */
static enum status count_subpartitions(struct ddl_table *table, const struct ast_partitioning *ast,
                                       struct partitioning *sub) {
    uint64_t wanted = ast->sub->count;
    uint64_t listed =
        ast->partitions.count == 0 ? 0 : ast->partitions.items[0]->subpartitions.count;
    if (wanted == AST_NO_PARTITIONS)
        return diagnostics_error(table->diagnostics, ER_NO_PARTS_ERROR, "subpartitions");
    bool is_even = wanted == 0 || listed == 0 || wanted == listed;
    for (uint32_t i = 1; i < ast->partitions.count; i++)
        is_even = is_even && ast->partitions.items[i]->subpartitions.count == listed;
    if (!is_even) return refuse_count(table, "subpartitions");
    uint64_t count = MAX(wanted, listed);
    if (count > PARTITION_COUNT_MAX) return refuse(table, ER_TOO_MANY_PARTITIONS_ERROR);
    if (listed == 0) sub->flags |= PARTITIONING_COUNTED;
    if (count == 0) sub->flags |= PARTITIONING_COUNT_OMITTED;
    sub->count = (uint16_t)MAX(count, (uint64_t)1);
    return STATUS_OK;
}

static enum status subpartition_by(struct ddl_table *table, const struct ast_partitioning *ast,
                                   struct ddl_partitioning *out) {
    if (ast->sub->kind == AST_PARTITION_KEY && ast->sub->columns.count == 0)
        return diagnostics_error_text(
            table->diagnostics, ER_PARSE_ERROR,
            "You have an error in your SQL syntax; SUBPARTITION BY KEY needs a column");
    out->sub = arena_new(table->arena, struct ddl_partitioning);
    out->made.sub = &out->sub->made;
    enum status status = count_subpartitions(table, ast, &out->sub->made);
    if (status != STATUS_OK) return status;
    if (out->made.kind < PARTITION_BY_RANGE) return refuse(table, ER_SUBPARTITION_ERROR);
    return by_method(table, ast->sub, out->sub);
}

enum status ddl_partition_by(struct ddl_table *table, const struct ast_partitioning *ast) {
    struct ddl_partitioning *made = arena_new(table->arena, struct ddl_partitioning);
    if (ddl_is_temporary(&table->definition)) return refuse(table, ER_PARTITION_NO_TEMPORARY);
    table->partitioning = made;
    enum status status = by_method(table, &ast->method, made);
    if (status == STATUS_OK && ast->sub != NULL) status = subpartition_by(table, ast, made);
    return status == STATUS_OK ? make_partitions(table, ast, made) : status;
}

static struct ddl_partitioning *level_of(struct ddl_table *table,
                                         const struct table_definition *definition,
                                         const struct partitioning *from) {
    struct ddl_partitioning *own = arena_new(table->arena, struct ddl_partitioning);
    own->made = *from;
    const struct column_definition *first =
        from->column_count == 0 ? NULL : &definition->columns[from->columns[0]];
    if (first != NULL && (first->options & COLUMN_HIDDEN)) {
        own->expression = first->default_text;
        own->type = first->type;
        return own;
    }
    own->names = arena_array(table->arena, struct slice, from->column_count);
    for (uint32_t i = 0; i < from->column_count; i++)
        own->names[i] = definition->columns[from->columns[i]].name;
    return own;
}

void ddl_partitions_of(struct ddl_table *table, const struct table_definition *definition) {
    if (definition->shard_clause != NULL) {
        const struct partitioning declared = partition_of_shard_clause(definition, table->arena);
        table->partitioning = level_of(table, definition, &declared);
        ddl_partitions_count(table, declared.count, table->partitioning);
        return;
    }
    const struct partitioning *from = definition->partitioning;
    struct ddl_partitioning *own = from == NULL ? NULL : level_of(table, definition, from);
    table->partitioning = own;
    if (from == NULL || from->sub == NULL) return;
    own->sub = level_of(table, definition, from->sub);
    own->made.sub = &own->sub->made;
}

/* ---- finishing the definition ---- */

/* Finds or adds the hidden column that holds the expression of a PARTITION BY or SUBPARTITION BY
 * clause. An existing column with the same expression and type is reused, so that stored rows stay
 * valid. */
static enum status add_level_column(struct ddl_table *table, struct ddl_partitioning *own) {
    if (own->expression.size == 0) return STATUS_OK;
    /* The type is computed again, because an ALTER may have changed the columns that the expression
     * reads. */
    enum status status = type_expression(table, own);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < table->expression_count; i++) {
        const struct column_definition *column = &table->expressions[i];
        own->number = i;
        if (slice_equal(column->default_text, own->expression) &&
            column->type.kind == own->type.kind)
            return STATUS_OK;
    }
    const struct column_definition made = {
        .name = slice_of_text(
            arena_printf(table->arena, "$partition_%u", (unsigned)table->expression_count + 1)),
        .type = own->type,
        .options = COLUMN_GENERATED_VIRTUAL | COLUMN_HIDDEN,
        .default_text = own->expression,
        .default_value = value_null(),
        .absent_value = value_null()};
    own->number = table->expression_count;
    ddl_expression_push(table, &made);
    return STATUS_OK;
}

enum status ddl_partitions_add_columns(struct ddl_table *table) {
    for (struct ddl_partitioning *level = table->partitioning; level != NULL; level = level->sub) {
        enum status status = add_level_column(table, level);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

bool ddl_partitions_read(const struct ddl_table *table, const uint8_t *columns) {
    for (const struct ddl_partitioning *own = table->partitioning; own != NULL; own = own->sub) {
        if (own->expression.size > 0 && ddl_text_find_column(table, own->expression, columns) >= 0)
            return true;
        for (uint32_t i = 0; own->expression.size == 0 && i < own->made.column_count; i++) {
            int32_t place = ddl_table_find(table, own->names[i]);
            if (place >= 0 && columns[place]) return true;
        }
    }
    return false;
}

/* Checks that unique index `place` includes all partitioning columns in full (DDL-PARTITION-1). */
static enum status check_unique(const struct ddl_table *table,
                                const struct table_definition *definition, uint32_t place) {
    const struct index_definition *index = &definition->indexes[place];
    uint8_t *missing = arena_alloc_zeroed(table->arena, definition->column_count);
    for (uint32_t i = 0; i < table->column_count; i++)
        missing[i] = !index_has_whole_column(index, i);
    if (!ddl_partitions_read(table, missing)) return STATUS_OK;
    return diagnostics_error(table->diagnostics, ER_UNIQUE_KEY_NEED_ALL_FIELDS_IN_PF,
                             place == 0 ? "PRIMARY KEY" : "UNIQUE INDEX");
}

/* Makes the columns of PARTITION BY KEY the shard key, if they are a prefix of the primary key
 * (DDL-PARTITION-2). */
static void set_shard_key(const struct partitioning *partitioning,
                          struct table_definition *definition) {
    const struct index_definition *primary = &definition->indexes[0];
    if (partitioning->kind != PARTITION_BY_KEY) return;
    for (uint32_t i = 0; i < partitioning->column_count; i++) {
        bool is_first = false;
        for (uint32_t p = 0; p < partitioning->column_count && p < primary->part_count; p++)
            is_first |= primary->parts[p].column == partitioning->columns[i];
        if (!is_first) return;
    }
    definition->partition_part_count = partitioning->column_count;
}

/* A foreign key of the table itself does not count, because the statement may drop it. */
static bool is_referred_to(const struct ddl_table *table) {
    const struct table_child_key *child_keys;
    const uint32_t count = schema_child_keys(table->session->schema, table->definition.database,
                                             table->definition.name, table->arena, &child_keys);
    for (uint32_t i = 0; i < count; i++)
        if (child_keys[i].table_id != table->definition.id) return true;
    return false;
}

/* Copies the list of partitions. The entries of each unique index are stored in a table of their
 * own, and a partition lists the ids of these index tables by index position. So the ids are
 * cleared if the number of indexes has changed, and the controller assigns them again. */
static const struct partition_definition *items_of(const struct ddl_table *table,
                                                   const struct table_definition *definition) {
    const struct partitioning *made = &table->partitioning->made;
    struct partition_definition *items =
        arena_array(table->arena, struct partition_definition, made->count);
    bool has_same = table->before != NULL && table->before->index_count == definition->index_count;
    for (uint32_t i = 0; i < made->count; i++) {
        items[i] = made->items[i];
        if (!has_same) items[i].index_table_ids = NULL;
    }
    return items;
}

/* Checks the partitioning columns again, because an ALTER may have changed them. */
static enum status check_columns(struct ddl_table *table, struct ddl_partitioning *own) {
    enum status status = STATUS_OK;
    if (own->expression.size > 0) return STATUS_OK;
    if (own->made.flags & PARTITIONING_PRIMARY) return by_primary(table, own);
    for (uint32_t i = 0; i < own->made.column_count && status == STATUS_OK; i++)
        status = check_column(table, own, i);
    bool has_values = own->made.kind >= PARTITION_BY_RANGE;
    return status == STATUS_OK && has_values ? ddl_partitions_check(table, own) : status;
}

/* Returns the finished form of a PARTITION BY or SUBPARTITION BY clause, with column positions in
 * place of names. */
static struct partitioning *finish_level(const struct ddl_table *table,
                                         const struct ddl_partitioning *own) {
    struct partitioning *made = arena_new(table->arena, struct partitioning);
    uint16_t *columns = arena_array(table->arena, uint16_t, own->made.column_count);
    for (uint32_t i = 0; i < own->made.column_count; i++)
        columns[i] =
            own->expression.size > 0 ? own->place : (uint16_t)ddl_table_find(table, own->names[i]);
    *made = own->made;
    made->columns = columns;
    return made;
}

enum status ddl_partitions_finish(struct ddl_table *table, struct table_definition *definition) {
    struct ddl_partitioning *own = table->partitioning;
    definition->partitioning = NULL;
    definition->shard_clause = NULL;
    if (own == NULL) return STATUS_OK;
    if (ddl_is_temporary(definition)) return refuse(table, ER_PARTITION_NO_TEMPORARY);
    if (ddl_has_shard_clause(table)) {
        enum status status = check_columns(table, own);
        return status == STATUS_OK ? ddl_shard_clause_finish(table, definition) : status;
    }
    if (table->foreign_key_count > 0 || is_referred_to(table))
        return refuse(table, ER_FOREIGN_KEY_ON_PARTITIONED);
    for (uint32_t i = 0; i < table->index_count; i++)
        if (table->indexes[i].kind == INDEX_INVERTED) return refuse(table, ER_TABLE_CANT_HANDLE_FT);
    enum status checked = check_columns(table, own);
    if (checked == STATUS_OK && own->sub != NULL) checked = check_columns(table, own->sub);
    if (checked != STATUS_OK) return checked;
    struct partitioning *made = finish_level(table, own);
    if (own->sub != NULL) made->sub = finish_level(table, own->sub);
    made->items = items_of(table, definition);
    for (uint32_t i = 0; i < definition->index_count; i++) {
        bool is_unique = definition->indexes[i].kind == INDEX_UNIQUE ||
                         (i == 0 && table->primary.part_count > 0);
        enum status status = is_unique ? check_unique(table, definition, i) : STATUS_OK;
        if (status != STATUS_OK) return status;
    }
    set_shard_key(made, definition);
    definition->partitioning = made;
    return STATUS_OK;
}
