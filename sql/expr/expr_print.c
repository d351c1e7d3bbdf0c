/* sql/expr/expr_print.c: bound expressions as SQL text, for EXPLAIN and for error messages.
 *
 * EXPLAIN shows the plan, in which literals are parameters and constants are folded. An error
 * message shows what the client wrote, in the form in which MySQL prints it.
 */
#include "sql/common/quote.h"
#include "sql/expr/full_text.h"
#include "sql/expr/function.h"

struct printer {
    struct buffer *out;
    const struct eval_context *context; /* set for an error message, NULL for EXPLAIN */
};

static void print_expr(const struct expr *expr, struct printer *printer);

static const char *infix_text(const struct expr *expr) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_AND: return " and ";
    case EXPR_OR: return " or ";
    case EXPR_XOR: return " xor ";
    case EXPR_LIKE: return " like ";
    case EXPR_ARITHMETIC: return arithmetic_op_text((enum arithmetic_op)expr->operation);
    case EXPR_COMPARE: break;
    default: return NULL;
    }
    static const char *const comparisons[] = {" = ", " <> ", " < ", " <= ", " > ", " >= ", " <=> "};
    CHECK(expr->operation >= PROGRAM_EQ && expr->operation <= PROGRAM_NULL_SAFE_EQ);
    return comparisons[expr->operation - PROGRAM_EQ];
}

static void print_text(struct printer *printer, const char *text) {
    buffer_append_text(printer->out, text);
}

static void print_list(const struct expr *expr, uint32_t from, const char *between,
                       struct printer *printer) {
    for (uint32_t i = from; i < expr->arg_count; i++) {
        if (i > from) print_text(printer, between);
        print_expr(expr->args[i], printer);
    }
}

/* Prints name(arguments), with the name in lower case as in MySQL's messages. */
static void print_call(const char *name, const struct expr *expr, struct printer *printer) {
    for (; *name != '\0'; name++) {
        buffer_append_byte(printer->out,
                           (uint8_t)(*name >= 'A' && *name <= 'Z' ? *name + 32 : *name));
    }
    buffer_append_byte(printer->out, '(');
    print_list(expr, 0, ",", printer);
    buffer_append_byte(printer->out, ')');
}

/* Prints a MATCH call without the word list and the primary key. */
static void print_match(const struct expr *expr, struct printer *printer) {
    struct expr shown = *expr;
    shown.arg_count = expr->key_arg;
    print_text(printer, "(match ");
    print_list(&shown, 1, ",", printer);
    print_text(printer, " against ?)");
}

static void print_case(const struct expr *expr, struct printer *printer) {
    print_text(printer, "(case");
    for (uint32_t i = 0; i + 1 < expr->arg_count; i += 2) {
        print_text(printer, " when ");
        print_expr(expr->args[i], printer);
        print_text(printer, " then ");
        print_expr(expr->args[i + 1], printer);
    }
    if (expr->arg_count % 2 == 1) {
        print_text(printer, " else ");
        print_expr(expr->args[expr->arg_count - 1], printer);
    }
    print_text(printer, " end)");
}

/* Prints a column as `schema`.`alias`.`column`, and any other slot as <n>. */
static void print_slot(const struct expr *expr, struct printer *printer) {
    const struct expr_name *name = expr->kind == EXPR_COLUMN ? expr->column_name : NULL;
    if (name == NULL) {
        buffer_printf(printer->out, expr->subquery != NULL ? "<subquery %u>" : "<%u>",
                      (unsigned)expr->slot);
        return;
    }
    if (name->schema.size > 0) {
        quote_name(printer->out, name->schema);
        buffer_append_byte(printer->out, '.');
    }
    quote_name(printer->out, name->table);
    buffer_append_byte(printer->out, '.');
    quote_name(printer->out, name->column);
}

static void print_leaf(const struct expr *expr, struct printer *printer) {
    switch ((enum expr_kind)expr->kind) {
    case EXPR_CONSTANT: value_print(&expr->value, printer->out); return;
    case EXPR_PARAMETER: print_text(printer, "?"); return;
    case EXPR_VARIABLE:
        buffer_append_byte(printer->out, '@');
        buffer_append(printer->out, expr->name);
        return;
    case EXPR_DEFAULT: print_text(printer, "default"); return;
    default: print_slot(expr, printer); return;
    }
}

static void print_test(const char *text, const struct expr *expr, struct printer *printer) {
    buffer_append_byte(printer->out, '(');
    print_expr(expr->args[0], printer);
    print_text(printer, (expr->flags & EXPR_IS_NEGATED) != 0 ? " is not " : " is ");
    print_text(printer, text);
    buffer_append_byte(printer->out, ')');
}

/* Prints IN or BETWEEN. */
static void print_range(const struct expr *expr, struct printer *printer) {
    bool is_in = expr->kind == EXPR_IN;
    buffer_append_byte(printer->out, '(');
    print_expr(expr->args[0], printer);
    if ((expr->flags & EXPR_IS_NEGATED) != 0) print_text(printer, " not");
    print_text(printer, is_in ? " in (" : " between ");
    print_list(expr, 1, is_in ? "," : " and ", printer);
    print_text(printer, is_in ? "))" : ")");
}

/* Prints a constant for an error message. MySQL parses -1 as the negation of 1, and prints it as
 * -(1). */
static void print_written_value(struct value value, struct printer *printer) {
    if (value.kind == VALUE_INT && value.i < 0) {
        buffer_printf(printer->out, "-(%llu)", 0 - (unsigned long long)value.u);
        return;
    }
    if (value.kind == VALUE_STRING) value.size = MIN(value.size, (uint32_t)MYSQL_ERROR_TEXT_MAX);
    value_print(&value, printer->out);
}

static void print_written_cast(const struct expr *expr, struct printer *printer) {
    const struct column_type *type = &expr->type;
    print_text(printer, "cast(");
    print_expr(expr->args[0], printer);
    print_text(printer, " as ");
    if (column_kind_is_integer(type->kind))
        print_text(printer, column_type_is_unsigned(type) ? "unsigned" : "signed");
    else if (column_kind_is_string(type->kind))
        buffer_printf(printer->out, "char charset %s", collation_charset(type->collation)->name);
    else
        column_type_print(type, printer->out);
    print_text(printer, ")");
}

/* Prints a node in the form that the client wrote. Returns false, and prints nothing, if that is
 * the same as its form in EXPLAIN. */
static bool print_written(const struct expr *expr, struct printer *printer) {
    const struct eval_context *context = printer->context;
    bool is_lifted = expr->kind == EXPR_PARAMETER && expr->operation != 0 &&
                     expr->ordinal < context->parameter_count;
    if (expr->origin != NULL) {
        print_expr(expr->origin, printer);
    } else if (is_lifted || expr->kind == EXPR_CONSTANT) {
        print_written_value(is_lifted ? context->parameters[expr->ordinal] : expr->value, printer);
    } else if (expr->kind == EXPR_CAST && expr->operation == CAST_EXPLICIT) {
        print_written_cast(expr, printer);
    } else if (expr->kind == EXPR_VARIABLE) {
        print_text(printer, "(@");
        quote_name(printer->out, expr->name);
        print_text(printer, ")");
    } else {
        return false;
    }
    return true;
}

static void print_expr(const struct expr *expr, struct printer *printer) {
    if (printer->context != NULL && print_written(expr, printer)) return;
    switch ((enum expr_kind)expr->kind) {
    case EXPR_NOT: print_call("not", expr, printer); return;
    case EXPR_IS_NULL: print_test("null", expr, printer); return;
    case EXPR_IS_TRUE: print_test("true", expr, printer); return;
    case EXPR_IS_FALSE: print_test("false", expr, printer); return;
    case EXPR_IN:
    case EXPR_BETWEEN: print_range(expr, printer); return;
    case EXPR_NEGATE: print_call("-", expr, printer); return;
    case EXPR_BIT_NOT: print_call("~", expr, printer); return;
    case EXPR_IN_ROWS:
    case EXPR_CAST: print_list(expr, 0, ",", printer); return;
    case EXPR_CASE: print_case(expr, printer); return;
    case EXPR_COALESCE: print_call("coalesce", expr, printer); return;
    case EXPR_ROW: print_call("", expr, printer); return;
    case EXPR_CALL:
        if (expr_is_match(expr))
            print_match(expr, printer);
        else
            print_call(function_name(expr->function), expr, printer);
        return;
    case EXPR_ROUTINE: print_call("stored_function", expr, printer); return;
    default: break;
    }
    const char *infix = infix_text(expr);
    if (infix == NULL) {
        print_leaf(expr, printer);
        return;
    }
    buffer_append_byte(printer->out, '(');
    print_list(expr, 0, infix, printer);
    buffer_append_byte(printer->out, ')');
}

void expr_print(const struct expr *expr, struct buffer *out) {
    print_expr(expr, &(struct printer){.out = out});
}

void expr_print_written(const struct expr *expr, const struct eval_context *context,
                        struct buffer *out) {
    print_expr(expr, &(struct printer){.out = out, .context = context});
}

const char *expr_overflow_type_name(const struct column_type *type) {
    if (type->kind == COLUMN_DECIMAL) return "DECIMAL";
    if (!column_kind_is_integer(type->kind)) return "DOUBLE";
    return column_type_is_unsigned(type) ? "BIGINT UNSIGNED" : "BIGINT";
}

enum status expr_report_overflow(const struct expr *expr, struct eval_context *context) {
    struct buffer text = buffer_of(context->arena);
    expr_print_written(expr, context, &text);
    return diagnostics_error(context->diagnostics, ER_DATA_OUT_OF_RANGE,
                             expr_overflow_type_name(&expr->type),
                             arena_text(context->arena, buffer_slice(&text)));
}
