/* sql/parse/lift.h: decides which literals of a statement are lifted into plan parameters.
 *
 * Lifting lets statements that differ only in those literals share one cached plan. This technique
 * is also known as automatic parameterization. NORMALISE-1 in normalise.h lists the rules. Both
 * parse_normalise and parse_statement feed the same raw tokens through this state machine, so they
 * number the literals identically (NORMALISE-2).
 */
#ifndef SQL_PARSE_LIFT_H
#define SQL_PARSE_LIFT_H

#include "sql/parse/lexer.h"

#define LIFT_DEPTH_MAX 48

/* The state for one level of parentheses. */
struct lift_frame {
    /* The context of these parentheses allows literals inside them to become parameters. */
    bool is_base_liftable;
    /* The current clause at this level allows its literals to become parameters. */
    bool is_clause_liftable;
    bool in_select_list; /* This level is in a select list, whose text names the result columns. */
};

struct lift {
    /* One frame per open parenthesis. frames[depth] is the innermost. */
    struct lift_frame frames[LIFT_DEPTH_MAX];
    uint32_t depth;
    uint16_t previous; /* The kind of the previous token. */
    uint16_t verb;     /* The statement's first token, such as SELECT, or 0 before it. */
    /* No further literal becomes a parameter, because of deep nesting or an ODBC escape. */
    bool is_blocked;
    bool is_value_word; /* The word VALUE can still be INSERT's keyword, and not a column name. */
};

struct lift lift_begin(void);
/* Processes the next token, and returns whether it is a literal that must become a parameter of the
 * cached plan. */
bool lift_take(struct lift *lift, const struct token *token);
/* Returns whether the current position is in a select list. The exact SQL text matters there,
 * because it names the result columns. */
static inline bool lift_in_select_list(const struct lift *lift) {
    return lift->frames[lift->depth].in_select_list;
}
/* Returns whether the statement's first keyword is one whose plans can be cached and shared. */
bool lift_is_shareable(const struct lift *lift);

#endif
