/* ast_print.c: prints expressions and data types as SQL text.
 *
 * Every operator is parenthesized, so precedence cannot change the meaning. Every identifier except
 * a function name is in backticks, so reserved words cannot either. Strings are escaped for the
 * default sql_mode. The recursion is bounded by the depth of the tree (AST-1).
 */
#include "sql/parse/ast_print.h"
#include "sql/common/quote.h"
#include "sql/parse/grammar.h"
#include "sql/parse/keyword.h"

void ast_print_string(struct buffer *out, struct slice text) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        if (byte == '\'' || byte == '\\') buffer_append_byte(out, byte);
        if (byte == 0) {
            buffer_append_text(out, "\\0");
        } else {
            buffer_append_byte(out, byte);
        }
    }
    buffer_append_byte(out, '\'');
}

/* ---- Types ---- */

static const char *type_name(enum ast_type_kind kind) {
    static const char *const names[] = {
        [AST_TYPE_TINYINT] = "tinyint",
        [AST_TYPE_SMALLINT] = "smallint",
        [AST_TYPE_MEDIUMINT] = "mediumint",
        [AST_TYPE_INT] = "int",
        [AST_TYPE_BIGINT] = "bigint",
        [AST_TYPE_DECIMAL] = "decimal",
        [AST_TYPE_FLOAT] = "float",
        [AST_TYPE_DOUBLE] = "double",
        [AST_TYPE_BIT] = "bit",
        [AST_TYPE_BOOL] = "bool",
        [AST_TYPE_DATE] = "date",
        [AST_TYPE_TIME] = "time",
        [AST_TYPE_DATETIME] = "datetime",
        [AST_TYPE_TIMESTAMP] = "timestamp",
        [AST_TYPE_YEAR] = "year",
        [AST_TYPE_CHAR] = "char",
        [AST_TYPE_VARCHAR] = "varchar",
        [AST_TYPE_BINARY] = "binary",
        [AST_TYPE_VARBINARY] = "varbinary",
        [AST_TYPE_TINYTEXT] = "tinytext",
        [AST_TYPE_TEXT] = "text",
        [AST_TYPE_MEDIUMTEXT] = "mediumtext",
        [AST_TYPE_LONGTEXT] = "longtext",
        [AST_TYPE_TINYBLOB] = "tinyblob",
        [AST_TYPE_BLOB] = "blob",
        [AST_TYPE_MEDIUMBLOB] = "mediumblob",
        [AST_TYPE_LONGBLOB] = "longblob",
        [AST_TYPE_ENUM] = "enum",
        [AST_TYPE_SET] = "set",
        [AST_TYPE_JSON] = "json",
        [AST_TYPE_VECTOR] = "vector",
        [AST_TYPE_SERIAL] = "serial",
        [AST_TYPE_GEOMETRY] = "geometry",
        [AST_TYPE_POINT] = "point",
        [AST_TYPE_LINESTRING] = "linestring",
        [AST_TYPE_POLYGON] = "polygon",
        [AST_TYPE_MULTIPOINT] = "multipoint",
        [AST_TYPE_MULTILINESTRING] = "multilinestring",
        [AST_TYPE_MULTIPOLYGON] = "multipolygon",
        [AST_TYPE_GEOMETRYCOLLECTION] = "geometrycollection",
        [AST_TYPE_SIGNED] = "signed",
        [AST_TYPE_UNSIGNED] = "unsigned",
    };
    CHECK((size_t)kind < ARRAY_COUNT(names));
    return names[kind];
}

static void print_values(struct buffer *out, const struct ast_identifiers *values) {
    for (uint32_t i = 0; i < values->count; i++) {
        buffer_append_text(out, i == 0 ? "(" : ",");
        ast_print_string(out, values->items[i]);
    }
    buffer_append_text(out, ")");
}

void ast_print_type(struct buffer *out, const struct ast_type *type) {
    buffer_append_text(out, type_name(type->kind));
    if (type->values.count > 0) print_values(out, &type->values);
    if (type->has_length) buffer_printf(out, "(%llu", (unsigned long long)type->length);
    if (type->has_decimals) buffer_printf(out, ",%u", type->decimals);
    if (type->has_length) buffer_append_text(out, ")");
    if (type->is_unsigned || type->is_zerofill) buffer_append_text(out, " unsigned");
    if (type->is_zerofill) buffer_append_text(out, " zerofill");
    if (type->charset.size > 0) {
        buffer_append_text(out, " character set ");
        quote_name(out, type->charset);
    }
    if (type->is_binary) buffer_append_text(out, " binary");
    if (type->collation.size > 0) {
        buffer_append_text(out, " collate ");
        quote_name(out, type->collation);
    }
}

/* ---- Leaves ---- */

static void print_path(struct buffer *out, struct slice first, struct slice second,
                       struct slice third) {
    if (first.size > 0) {
        quote_name(out, first);
        buffer_append_text(out, ".");
    }
    if (second.size > 0) {
        quote_name(out, second);
        buffer_append_text(out, ".");
    }
    quote_name(out, third);
}

static void print_bytes(struct buffer *out, struct slice bytes, int base) {
    buffer_append_text(out, base == 16 ? "x'" : "b'");
    for (size_t i = 0; i < bytes.size; i++) {
        if (base == 16) buffer_printf(out, "%02x", bytes.data[i]);
        for (int bit = 7; base == 2 && bit >= 0; bit--)
            buffer_append_text(out, bytes.data[i] >> bit & 1 ? "1" : "0");
    }
    buffer_append_text(out, "'");
}

static void print_literal(struct buffer *out, const struct ast_expr *expr) {
    struct slice text = expr->literal.text;
    if (expr->literal.charset.size > 0) {
        buffer_append_text(out, "_");
        buffer_append(out, expr->literal.charset);
        if (expr->literal.kind != AST_LITERAL_STRING) buffer_append_text(out, " ");
    }
    switch (expr->literal.kind) {
    case AST_LITERAL_NULL: buffer_append_text(out, "null"); return;
    case AST_LITERAL_TRUE: buffer_append_text(out, "true"); return;
    case AST_LITERAL_FALSE: buffer_append_text(out, "false"); return;
    case AST_LITERAL_INTEGER:
    case AST_LITERAL_DECIMAL:
    case AST_LITERAL_FLOAT: buffer_append(out, text); return;
    case AST_LITERAL_STRING: break;
    case AST_LITERAL_NATIONAL: buffer_append_text(out, "N"); break;
    case AST_LITERAL_HEX: print_bytes(out, text, 16); return;
    case AST_LITERAL_BIT: print_bytes(out, text, 2); return;
    case AST_LITERAL_DATE: buffer_append_text(out, "date"); break;
    case AST_LITERAL_TIME: buffer_append_text(out, "time"); break;
    case AST_LITERAL_TIMESTAMP: buffer_append_text(out, "timestamp"); break;
    }
    ast_print_string(out, text);
}

static void print_system_variable(struct buffer *out, const struct ast_expr *expr) {
    static const char *const scopes[] = {[AST_SCOPE_NONE] = "",
                                         [AST_SCOPE_GLOBAL] = "global.",
                                         [AST_SCOPE_SESSION] = "session.",
                                         [AST_SCOPE_PERSIST] = "persist.",
                                         [AST_SCOPE_PERSIST_ONLY] = "persist_only.",
                                         [AST_SCOPE_LOCAL] = "local."};
    buffer_append_text(out, "@@");
    buffer_append_text(out, scopes[expr->variable.scope]);
    if (expr->variable.base.size > 0) {
        quote_name(out, expr->variable.base);
        buffer_append_text(out, ".");
    }
    quote_name(out, expr->variable.name);
}

/* ---- Operators ---- */

static void print_args(struct buffer *out, const struct ast_expr *expr, uint32_t from,
                       const char *between) {
    for (uint32_t i = from; i < expr->arg_count; i++) {
        if (i > from) buffer_append_text(out, between);
        ast_print_expr(out, expr->args[i]);
    }
}

/* Prints an infix operator with any number of operands, as in (a + b + c). */
static void print_infix(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    for (uint32_t i = 1; i < expr->arg_count; i++) {
        buffer_printf(out, expr->is_negated ? " not %s " : " %s ", ast_expr_text(expr->kind));
        ast_print_expr(out, expr->args[i]);
    }
    buffer_append_text(out, ")");
}

static void print_is(struct buffer *out, const struct ast_expr *expr) {
    const char *what = ast_expr_text(expr->kind) + 3; /* Skip the leading "is ". */
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    buffer_printf(out, expr->is_negated ? " is not %s)" : " is %s)", what);
}

static void print_query(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "(");
    ast_print_query(out, expr->subquery.query);
    buffer_append_text(out, ")");
}

static void print_in(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    buffer_append_text(out, expr->is_negated ? " not in " : " in ");
    if (expr->kind == AST_EXPR_IN_QUERY) {
        print_query(out, expr);
    } else {
        buffer_append_text(out, "(");
        print_args(out, expr, 1, ",");
        buffer_append_text(out, ")");
    }
    buffer_append_text(out, ")");
}

static void print_quantified(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    buffer_printf(out, " %s %s ", ast_expr_text(expr->subquery.comparison),
                  expr->subquery.quantifier == AST_ANY ? "any" : "all");
    print_query(out, expr);
    buffer_append_text(out, ")");
}

/* Prints BETWEEN or LIKE. `second` is the keyword before the third operand, " and " or " escape ".
 */
static void print_ternary(struct buffer *out, const struct ast_expr *expr, const char *second) {
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    buffer_printf(out, expr->is_negated ? " not %s " : " %s ", ast_expr_text(expr->kind));
    print_args(out, expr, 1, second);
    buffer_append_text(out, ")");
}

static void print_interval(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "(");
    ast_print_expr(out, expr->args[0]);
    buffer_printf(out, " %s interval ", ast_expr_text(expr->kind));
    ast_print_expr(out, expr->args[1]);
    buffer_printf(out, " %s)", ast_unit_name(expr->unit));
}

static void print_case(struct buffer *out, const struct ast_expr *expr) {
    uint32_t at = 0, end = expr->arg_count - expr->branches.has_else;
    buffer_append_text(out, "(case");
    if (expr->branches.has_operand) {
        buffer_append_text(out, " ");
        ast_print_expr(out, expr->args[at++]);
    }
    while (at < end) {
        buffer_append_text(out, " when ");
        ast_print_expr(out, expr->args[at++]);
        buffer_append_text(out, " then ");
        ast_print_expr(out, expr->args[at++]);
    }
    if (expr->branches.has_else) {
        buffer_append_text(out, " else ");
        ast_print_expr(out, expr->args[end]);
    }
    buffer_append_text(out, " end)");
}

/* Prints a prefix operator, as in (not a). */
static void print_prefix(struct buffer *out, const struct ast_expr *expr, const char *word) {
    buffer_printf(out, "(%s", word);
    ast_print_expr(out, expr->args[0]);
    buffer_append_text(out, ")");
}

/* ---- Functions with special syntax ---- */

static void print_cast(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "cast(");
    ast_print_expr(out, expr->args[0]);
    if (expr->cast.has_time_zone) {
        buffer_append_text(out, " at time zone ");
        ast_print_expr(out, expr->args[1]);
    }
    buffer_append_text(out, " as ");
    ast_print_type(out, expr->cast.type);
    buffer_append_text(out, expr->cast.is_array ? " array)" : ")");
}

static void print_trim(struct buffer *out, const struct ast_expr *expr) {
    static const char *const sides[] = {"both ", "leading ", "trailing "};
    buffer_append_text(out, "trim(");
    buffer_append_text(out, sides[expr->trim]);
    if (expr->arg_count == 2) {
        ast_print_expr(out, expr->args[1]);
        buffer_append_text(out, " ");
    }
    buffer_append_text(out, "from ");
    ast_print_expr(out, expr->args[0]);
    buffer_append_text(out, ")");
}

static void print_match(struct buffer *out, const struct ast_expr *expr) {
    static const char *const modes[] = {"", " in natural language mode",
                                        " in natural language mode with query expansion",
                                        " in boolean mode", " with query expansion"};
    buffer_append_text(out, "match (");
    print_args(out, expr, 1, ",");
    buffer_append_text(out, ") against (");
    ast_print_expr(out, expr->args[0]);
    buffer_append_text(out, modes[expr->match]);
    buffer_append_text(out, ")");
}

static void print_json_on(struct buffer *out, enum ast_json_on on, const struct ast_expr *value,
                          const char *what) {
    if (on == AST_JSON_ON_UNSET) return;
    buffer_append_text(out, on == AST_JSON_ON_NULL    ? " null"
                            : on == AST_JSON_ON_ERROR ? " error"
                                                      : " default ");
    /* A negative default must be printed as a signed literal, because the grammar allows no
     * expression here. */
    if (value != NULL && value->kind == AST_EXPR_NEGATE) {
        buffer_append_text(out, "-");
        value = value->args[0];
    }
    if (value != NULL) ast_print_expr(out, value);
    buffer_printf(out, " on %s", what);
}

void ast_print_json_on(struct buffer *out, const struct ast_json_value *json) {
    print_json_on(out, json->on_empty, json->empty_default, "empty");
    print_json_on(out, json->on_error, json->error_default, "error");
}

static void print_json_value(struct buffer *out, const struct ast_expr *expr) {
    buffer_append_text(out, "json_value(");
    print_args(out, expr, 0, ",");
    if (expr->cast.type != NULL) {
        buffer_append_text(out, " returning ");
        ast_print_type(out, expr->cast.type);
    }
    ast_print_json_on(out, expr->cast.json);
    buffer_append_text(out, ")");
}

/* Prints `open` and the comma-separated arguments. The caller adds the closing parenthesis. */
static void print_named(struct buffer *out, const struct ast_expr *expr, const char *open) {
    buffer_append_text(out, open);
    print_args(out, expr, 0, ",");
}

static void print_arrow(struct buffer *out, const struct ast_expr *expr) {
    ast_print_expr(out, expr->args[0]);
    buffer_append_text(out, ast_expr_text(expr->kind));
    ast_print_string(out, expr->args[1]->literal.text);
}

/* ---- Calls and windows ---- */

void ast_print_orders(struct buffer *out, const struct ast_orders *orders, const char *word) {
    for (uint32_t i = 0; i < orders->count; i++) {
        buffer_append_text(out, i == 0 ? word : ",");
        ast_print_expr(out, orders->items[i].expr);
        if (orders->items[i].descending) buffer_append_text(out, " desc");
    }
}

static void print_bound(struct buffer *out, const struct ast_bound *bound) {
    static const char *const texts[] = {"unbounded preceding", " preceding", "current row",
                                        " following", "unbounded following"};
    if (bound->distance != NULL) {
        if (bound->has_unit) buffer_append_text(out, "interval ");
        ast_print_expr(out, bound->distance);
        if (bound->has_unit) buffer_printf(out, " %s", ast_unit_name(bound->unit));
    }
    buffer_append_text(out, texts[bound->kind]);
}

void ast_print_window(struct buffer *out, const struct ast_window *window) {
    static const char *const units[] = {" rows", " range", " groups"};
    buffer_append_text(out, "(");
    if (window->base.size > 0) quote_name(out, window->base);
    for (uint32_t i = 0; i < window->partition.count; i++) {
        buffer_append_text(out, i == 0 ? " partition by " : ",");
        ast_print_expr(out, window->partition.items[i]);
    }
    ast_print_orders(out, &window->order, " order by ");
    if (window->frame != NULL) {
        buffer_append_text(out, units[window->frame->unit]);
        buffer_append_text(out, " between ");
        print_bound(out, &window->frame->start);
        buffer_append_text(out, " and ");
        print_bound(out, &window->frame->end);
    }
    buffer_append_text(out, ")");
}

/* Returns whether a function name can be printed without quotes. A reserved word needs quotes,
 * unless the grammar accepts it as a function name, as it does for IF and LEFT. */
static bool is_callable(struct slice name) {
    uint32_t hash = KEYWORD_HASH_START;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t lower = name.data[i] | 0x20;
        bool is_plain = (lower >= 'a' && lower <= 'z') || name.data[i] == '_' ||
                        (i > 0 && name.data[i] >= '0' && name.data[i] <= '9');
        if (!is_plain) return false;
        hash = keyword_hash_step(hash, name.data[i]);
    }
    const struct keyword *keyword = keyword_find(name.data, name.size, hash);
    if (keyword == NULL || keyword->class != KEYWORD_RESERVED) return true;
    switch (keyword->token) {
    case TOKEN_IF:
    case TOKEN_LEFT:
    case TOKEN_RIGHT:
    case TOKEN_REPLACE:
    case TOKEN_INSERT:
    case TOKEN_REPEAT:
    case TOKEN_DATABASE:
    case TOKEN_CHAR:
    case TOKEN_INTERVAL:
    case TOKEN_FUNCTION_WORD:
    case TOKEN_NOW_WORD:
    case TOKEN_CLOCK_WORD:
    case TOKEN_CURRENT_USER: return true;
    default: return false;
    }
}

static void print_over(struct buffer *out, const struct ast_call *call) {
    if (call->from_last) buffer_append_text(out, " from last");
    if (call->ignore_nulls) buffer_append_text(out, " ignore nulls");
    buffer_append_text(out, " over ");
    if (call->window->is_reference) {
        quote_name(out, call->window->name);
    } else {
        ast_print_window(out, call->window);
    }
}

static void print_call(struct buffer *out, const struct ast_expr *expr) {
    const struct ast_call *details = expr->call.details;
    if (expr->call.schema.size > 0) {
        quote_name(out, expr->call.schema);
        buffer_append_text(out, ".");
    }
    if (is_callable(expr->call.name)) {
        buffer_append(out, expr->call.name);
    } else {
        quote_name(out, expr->call.name);
    }
    buffer_append_text(out, details != NULL && details->is_distinct ? "(distinct " : "(");
    print_args(out, expr, 0, ",");
    if (details != NULL) {
        ast_print_orders(out, &details->order, " order by ");
        if (details->has_separator) {
            buffer_append_text(out, " separator ");
            ast_print_string(out, details->separator);
        }
    }
    buffer_append_text(out, ")");
    if (details != NULL && details->window != NULL) print_over(out, details);
}

static void print_using(struct buffer *out, const struct ast_expr *expr) {
    print_named(out, expr, expr->kind == AST_EXPR_CHAR_USING ? "char(" : "convert(");
    buffer_append_text(out, " using ");
    quote_name(out, expr->name);
    buffer_append_text(out, ")");
}

static void print_unit_call(struct buffer *out, const struct ast_expr *expr) {
    bool is_extract = expr->kind == AST_EXPR_EXTRACT;
    buffer_printf(out, "%s(%s%s", ast_expr_text(expr->kind), ast_unit_name(expr->unit),
                  is_extract ? " from " : ",");
    print_args(out, expr, 0, ",");
    buffer_append_text(out, ")");
}

static void print_weight_string(struct buffer *out, const struct ast_expr *expr) {
    print_named(out, expr, "weight_string(");
    if (expr->cast.type != NULL) {
        buffer_append_text(out, " as ");
        ast_print_type(out, expr->cast.type);
    }
    buffer_append_text(out, ")");
}

static void print_function(struct buffer *out, const struct ast_expr *expr) {
    switch ((enum ast_expr_kind)expr->kind) {
    case AST_EXPR_CAST: print_cast(out, expr); return;
    case AST_EXPR_CONVERT_USING:
    case AST_EXPR_CHAR_USING: print_using(out, expr); return;
    case AST_EXPR_EXTRACT:
    case AST_EXPR_TIMESTAMP_ADD:
    case AST_EXPR_TIMESTAMP_DIFF: print_unit_call(out, expr); return;
    case AST_EXPR_TRIM: print_trim(out, expr); return;
    case AST_EXPR_POSITION:
        buffer_append_text(out, "position(");
        print_args(out, expr, 0, " in ");
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_GET_FORMAT:
        buffer_append_text(out, "get_format(");
        buffer_append(out, expr->name);
        buffer_append_text(out, ",");
        print_args(out, expr, 0, ",");
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_MATCH: print_match(out, expr); return;
    case AST_EXPR_DEFAULT_OF:
    case AST_EXPR_VALUES_OF:
        buffer_printf(out, "%s(", ast_expr_text(expr->kind));
        print_args(out, expr, 0, ",");
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_WEIGHT_STRING: print_weight_string(out, expr); return;
    case AST_EXPR_JSON_VALUE: print_json_value(out, expr); return;
    case AST_EXPR_MEMBER_OF:
        buffer_append_text(out, "(");
        print_args(out, expr, 0, " member of (");
        buffer_append_text(out, "))");
        return;
    default:
        CHECK(expr->kind == AST_EXPR_CALL);
        print_call(out, expr);
        return;
    }
}

static void print_operator(struct buffer *out, const struct ast_expr *expr) {
    switch ((enum ast_expr_kind)expr->kind) {
    case AST_EXPR_NOT: print_prefix(out, expr, "not "); return;
    case AST_EXPR_NEGATE: print_prefix(out, expr, "-"); return;
    case AST_EXPR_BIT_NOT: print_prefix(out, expr, "~"); return;
    case AST_EXPR_BINARY: print_prefix(out, expr, "binary "); return;
    case AST_EXPR_IS_NULL:
    case AST_EXPR_IS_TRUE:
    case AST_EXPR_IS_FALSE:
    case AST_EXPR_IS_UNKNOWN: print_is(out, expr); return;
    case AST_EXPR_QUANTIFIED: print_quantified(out, expr); return;
    case AST_EXPR_IN_LIST:
    case AST_EXPR_IN_QUERY: print_in(out, expr); return;
    case AST_EXPR_BETWEEN: print_ternary(out, expr, " and "); return;
    case AST_EXPR_LIKE: print_ternary(out, expr, " escape "); return;
    case AST_EXPR_ADD_INTERVAL:
    case AST_EXPR_SUBTRACT_INTERVAL: print_interval(out, expr); return;
    case AST_EXPR_CONCAT: /* Print a call, because the meaning of || depends on sql_mode. */
        buffer_append_text(out, "concat(");
        print_args(out, expr, 0, ",");
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_COLLATE:
        buffer_append_text(out, "(");
        ast_print_expr(out, expr->args[0]);
        buffer_append_text(out, " collate ");
        quote_name(out, expr->name);
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_ROW:
        buffer_append_text(out, "row(");
        print_args(out, expr, 0, ",");
        buffer_append_text(out, ")");
        return;
    case AST_EXPR_CASE: print_case(out, expr); return;
    case AST_EXPR_JSON_EXTRACT:
    case AST_EXPR_JSON_UNQUOTE: print_arrow(out, expr); return;
    default: print_infix(out, expr); return;
    }
}

void ast_print_expr(struct buffer *out, const struct ast_expr *expr) {
    switch ((enum ast_expr_kind)expr->kind) {
    case AST_EXPR_LITERAL: print_literal(out, expr); return;
    case AST_EXPR_COLUMN:
        print_path(out, expr->column.schema, expr->column.table, expr->column.column);
        return;
    case AST_EXPR_PARAMETER: buffer_append_text(out, "?"); return;
    case AST_EXPR_USER_VARIABLE:
        buffer_append_text(out, "@");
        quote_name(out, expr->variable.name);
        return;
    case AST_EXPR_SYSTEM_VARIABLE: print_system_variable(out, expr); return;
    case AST_EXPR_STAR: buffer_append_text(out, "*"); return;
    case AST_EXPR_DEFAULT: buffer_append_text(out, "default"); return;
    case AST_EXPR_SUBQUERY: print_query(out, expr); return;
    case AST_EXPR_EXISTS:
        buffer_append_text(out, "exists ");
        print_query(out, expr);
        return;
    default: break;
    }
    if (expr->kind >= AST_EXPR_CAST || expr->kind == AST_EXPR_MEMBER_OF) {
        if (expr->kind != AST_EXPR_JSON_EXTRACT && expr->kind != AST_EXPR_JSON_UNQUOTE) {
            print_function(out, expr);
            return;
        }
    }
    print_operator(out, expr);
}
