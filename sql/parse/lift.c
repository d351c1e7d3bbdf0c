/* lift.c: decides from the tokens alone which literals become parameters of a cached plan.
 *
 * The decision does not use the grammar, so a cached plan can be found without parsing. Each open
 * parenthesis has a frame that says whether its current clause allows lifting, and whether its
 * surroundings do. A parenthesis after an ordinary word starts a function call or a column list,
 * and nothing inside it is lifted. A subquery has its own clauses, within what its surroundings
 * allow.
 *
 * A doubtful literal is not lifted. It then stays in the cache key, which may cost an extra plan
 * but never gives a wrong result.
 *
 * The keywords that start clauses are reserved, so no identifier is mistaken for one. The exception
 * is VALUE, which counts only until the rows of an INSERT have begun.
 */
#include "sql/parse/lift.h"
#include "sql/parse/grammar.h"

enum clause {
    CLAUSE_LIFTABLE,
    CLAUSE_FIXED,       /* Literals stay constants, as in GROUP BY and ORDER BY. */
    CLAUSE_SELECT_LIST, /* Literals stay constants, and the SQL text names result columns. */
};

struct lift lift_begin(void) {
    struct lift lift;
    lift.depth = 0;
    lift.previous = lift.verb = 0;
    lift.is_blocked = false;
    lift.is_value_word = true;
    lift.frames[0] = (struct lift_frame){true, true, false};
    return lift;
}

bool lift_is_shareable(const struct lift *lift) {
    return lift->verb == TOKEN_SELECT || lift->verb == TOKEN_INSERT ||
           lift->verb == TOKEN_REPLACE || lift->verb == TOKEN_UPDATE ||
           lift->verb == TOKEN_DELETE || lift->verb == TOKEN_WITH;
}

/* Returns whether a '(' after this token opens a subexpression, a list or a subquery, in which
 * literals may still become parameters of the cached plan. After any other token it starts a
 * function call. */
static bool is_transparent(uint16_t kind) {
    switch (kind) {
    case TOKEN_IN:
    case TOKEN_VALUES:
    case TOKEN_VALUE:
    case TOKEN_COMMA:
    case TOKEN_LP:
    case TOKEN_AS:
    case TOKEN_AND:
    case TOKEN_OR:
    case TOKEN_XOR:
    case TOKEN_NOT:
    case TOKEN_NOT_HIGH:
    case TOKEN_BANG:
    case TOKEN_WHERE:
    case TOKEN_ON:
    case TOKEN_FROM:
    case TOKEN_JOIN:
    case TOKEN_BETWEEN:
    case TOKEN_LIKE:
    case TOKEN_EXISTS:
    case TOKEN_ANY:
    case TOKEN_ALL:
    case TOKEN_UNION:
    case TOKEN_EQ:
    case TOKEN_NULL_SAFE_EQ:
    case TOKEN_NE:
    case TOKEN_LT:
    case TOKEN_LE:
    case TOKEN_GT:
    case TOKEN_GE:
    case TOKEN_PLUS:
    case TOKEN_MINUS:
    case TOKEN_STAR:
    case TOKEN_SLASH:
    case TOKEN_PERCENT:
    case TOKEN_DIV: return true;
    default: return false;
    }
}

static void open_parens(struct lift *lift) {
    if (lift->depth + 1 == LIFT_DEPTH_MAX) {
        lift->is_blocked = true;
        return;
    }
    const struct lift_frame *outer = &lift->frames[lift->depth++];
    bool is_liftable = outer->is_base_liftable && outer->is_clause_liftable;
    lift->frames[lift->depth] = (struct lift_frame){
        .is_base_liftable = is_liftable && is_transparent(lift->previous),
        .is_clause_liftable = true,
        .in_select_list = outer->in_select_list,
    };
}

/* Starts a new clause at the innermost level of parentheses. If these parentheses are inside a
 * select list, all of their text remains part of a result column's name, whatever the clause is. */
static void enter_clause(struct lift *lift, enum clause clause) {
    struct lift_frame *frame = &lift->frames[lift->depth];
    bool is_inherited = lift->depth > 0 && lift->frames[lift->depth - 1].in_select_list;
    frame->is_clause_liftable = clause == CLAUSE_LIFTABLE;
    frame->in_select_list = is_inherited || clause == CLAUSE_SELECT_LIST;
}

static void take_word(struct lift *lift, uint16_t kind) {
    switch (kind) {
    case TOKEN_LP: open_parens(lift); return;
    case TOKEN_RP:
        if (lift->depth > 0) lift->depth--;
        return;
    case TOKEN_SELECT:
        lift->is_value_word = false;
        enter_clause(lift, CLAUSE_SELECT_LIST);
        return;
    case TOKEN_VALUE:
        if (lift->is_value_word && lift->depth == 0) enter_clause(lift, CLAUSE_LIFTABLE);
        return;
    case TOKEN_SET:
        /* This SET belongs to CHARACTER SET, and begins no clause. */
        if (lift->previous == TOKEN_CHAR) return;
        lift->is_value_word = false;
        enter_clause(lift, CLAUSE_LIFTABLE);
        return;
    case TOKEN_FROM:
    case TOKEN_WHERE:
    case TOKEN_ON:
    case TOKEN_LIMIT:
    case TOKEN_UPDATE:
        lift->is_value_word = false;
        enter_clause(lift, CLAUSE_LIFTABLE);
        return;
    case TOKEN_VALUES: /* In a select list, VALUES is a function. */
        if (!lift_in_select_list(lift)) enter_clause(lift, CLAUSE_LIFTABLE);
        return;
    /* OVER returns to the select list, because the FROM in NTH_VALUE(...) FROM FIRST OVER may have
     * been mistaken for the start of a FROM clause. */
    case TOKEN_OVER: enter_clause(lift, CLAUSE_SELECT_LIST); return;
    case TOKEN_GROUP:
    case TOKEN_HAVING:
    case TOKEN_ORDER:
    case TOKEN_WINDOW:
    case TOKEN_PARTITION:
    case TOKEN_INTO:
    case TOKEN_FOR:
    case TOKEN_LOCK:
    case TOKEN_UNION:
    case TOKEN_EXCEPT:
    case TOKEN_INTERSECT: enter_clause(lift, CLAUSE_FIXED); return;
    case TOKEN_LBRACE: lift->is_blocked = true; return;
    default: return;
    }
}

/* Returns whether the literal after this token is part of the syntax, as after COLLATE or DATE, and
 * so cannot be a parameter. */
static bool requires_constant(uint16_t kind) {
    switch (kind) {
    case TOKEN_COLLATE:
    case TOKEN_ESCAPE:
    case TOKEN_DATE:
    case TOKEN_TIME:
    case TOKEN_TIMESTAMP:
    case TOKEN_INTERVAL:
    case TOKEN_ARROW:
    case TOKEN_ARROW_TEXT:
    case TOKEN_INTRODUCER:
    case TOKEN_AS: return true;
    default: return false;
    }
}

static bool is_literal(uint16_t kind) {
    switch (kind) {
    case TOKEN_INTEGER_NUMBER:
    case TOKEN_DECIMAL_NUMBER:
    case TOKEN_FLOAT_NUMBER:
    case TOKEN_TEXT_STRING:
    case TOKEN_NATIONAL_STRING:
    case TOKEN_HEX_STRING:
    case TOKEN_BIT_STRING: return true;
    default: return false;
    }
}

bool lift_take(struct lift *lift, const struct token *token) {
    if (lift->verb == 0) lift->verb = token->kind;
    bool is_lifted = false;
    if (lift->is_blocked) return false;
    if (is_literal(token->kind)) {
        const struct lift_frame *frame = &lift->frames[lift->depth];
        is_lifted = frame->is_base_liftable && frame->is_clause_liftable &&
                    lift_is_shareable(lift) && !requires_constant(lift->previous);
    } else {
        take_word(lift, token->kind);
    }
    lift->previous = token->kind;
    return is_lifted;
}
