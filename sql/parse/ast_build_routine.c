/* ast_build_routine.c: parser actions that resolve the variables of a stored program.
 *
 * The grammar looks a name up as a variable only where a value may appear. It does not where only a
 * column is valid, as in SET c = 1, INSERT INTO t (c) or VALUES(c), so a variable never hides a
 * column there.
 *
 * A variable becomes a parameter node in the tree and a ? in the statement's text, which later runs
 * as a prepared statement. A select item that contains a variable gets an alias, so that the edit
 * does not change the name of the result column.
 */
#include "sql/common/quote.h"
#include "sql/parse/steps/steps.h"

static void edit(struct parser *p, const uint8_t *from, size_t size, struct slice text) {
    struct text_edit *edit = build_push(p, &p->edits, sizeof *edit);
    *edit = (struct text_edit){from, size, text};
}

/* Returns the number of the variable that a column reference names, or STEPS_NONE. The reference
 * may be a bare name, or NEW.c or OLD.c in a trigger. */
static uint32_t variable_of(struct parser *p, const struct ast_expr *column) {
    if (column->column.schema.size > 0) return STEPS_NONE;
    if (column->column.table.size > 0)
        return steps_row_variable(p->routine, column->column.table, column->column.column);
    return steps_find(&p->routine->variables, column->column.column);
}

static struct ast_expr *parameter_of(struct parser *p, const struct ast_expr *column,
                                     uint32_t variable) {
    struct ast_expr *expr = build_new(p, struct ast_expr);
    *expr = (struct ast_expr){.kind = AST_EXPR_PARAMETER, .depth = 1, .source = column->source};
    expr->parameter.ordinal = p->parameter_count++;
    expr->parameter.name = column->column.column;
    *(uint32_t *)build_push(p, &p->fragment.variables, sizeof variable) = variable;
    edit(p, column->source.data, column->source.size, SLICE_LITERAL("?"));
    return expr;
}

struct ast_expr *build_operand(struct parser *p, struct ast_expr *column) {
    if (p->routine == NULL) return column;
    uint32_t variable = variable_of(p, column);
    return variable == STEPS_NONE ? column : parameter_of(p, column, variable);
}

struct ast_expr *build_limit_variable(struct parser *p, const struct token *name) {
    struct ast_expr *column = build_column(p, NULL, NULL, name);
    struct ast_expr *operand = build_operand(p, column);
    if (operand == column) build_syntax_error(p, name);
    return operand;
}

void build_keep_name(struct parser *p, const struct ast_select_item *item) {
    const struct text_edit *last = &p->edits.items[p->edits.count - 1];
    /* No variable in this select item was replaced by ?, so its column name is unchanged. */
    if (last->from < item->source.data) return;
    const struct ast_expr *expr = item->expr;
    struct slice name = expr->kind == AST_EXPR_PARAMETER ? expr->parameter.name : item->source;
    struct buffer alias = buffer_of(p->arena);
    buffer_append(&alias, SLICE_LITERAL(" AS "));
    quote_name(&alias, name);
    edit(p, p->end, 0, buffer_slice(&alias));
}

/* Resolves the variables of an INTO clause into p->targets. The clause is removed from the
 * statement's text, because the stored program assigns the row itself. */
static void take_targets(struct parser *p, const struct ast_exprs *variables) {
    for (uint32_t i = 0; i < variables->count; i++) {
        const struct ast_expr *expr = variables->items[i];
        struct ast_target target = {.user = expr->variable.name};
        if (expr->kind == AST_EXPR_COLUMN) {
            target = (struct ast_target){.variable = variable_of(p, expr)};
            if (target.variable == STEPS_NONE)
                build_mysql_error(p, ER_SP_UNDECLARED_VAR,
                                  arena_text(p->arena, expr->column.column));
        } else if (target.user.size == 0) { /* It would be taken for a local variable. */
            build_mysql_error(p, ER_ILLEGAL_USER_VAR, "");
        }
        *(struct ast_target *)build_push(p, &p->targets, sizeof target) = target;
    }
}

struct ast_into *build_into_variables(struct parser *p, const struct token *start,
                                      const struct ast_exprs *variables) {
    struct ast_into *into = build_new(p, struct ast_into);
    into->kind = AST_INTO_VARIABLES;
    into->variables = *variables;
    if (p->routine == NULL) return into;
    take_targets(p, variables);
    edit(p, start->data, (size_t)(p->end - start->data), SLICE_EMPTY);
    return into;
}
