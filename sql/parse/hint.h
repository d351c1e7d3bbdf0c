/* sql/parse/hint.h: what an optimizer hint comment says: "JOIN_ORDER(a, b) NO_INDEX(c@q k)".
 */
#ifndef SQL_PARSE_HINT_H
#define SQL_PARSE_HINT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

enum hint_kind {
    HINT_NO_EFFECT, /* MySQL has it, and what it is about does not exist here */
    HINT_INDEX,
    HINT_NO_INDEX,
    HINT_JOIN_FIXED_ORDER,
    HINT_JOIN_ORDER,
    HINT_JOIN_PREFIX,
    HINT_JOIN_SUFFIX,
    HINT_MAX_EXECUTION_TIME,
    HINT_MERGE,
    HINT_NO_MERGE,
    HINT_QB_NAME,
    HINT_SEMIJOIN,
    HINT_NO_SEMIJOIN,
    HINT_SET_VAR,
    HINT_TABLE_RULE, /* of hint.rule, for the tables that are named */
    HINT_NO_TABLE_RULE,
};
/* What the planner may do with a table, and may be told not to. */
enum hint_rule {
    HINT_RULE_SKIP_SCAN = 1,
    HINT_RULE_INDEX_MERGE = 2,
    HINT_RULE_HASH_TABLES = 4,
    HINT_RULE_CONDITION_PUSHDOWN = 8, /* into a derived table */
};

/* A name, with the query block behind it; a number; a value. */
struct hint_item {
    struct slice text, block;
    bool is_quoted;
};
struct hint {
    enum hint_kind kind;
    uint8_t rule;       /* enum hint_rule */
    struct slice name;  /* as it is called: NO_INDEX */
    struct slice block; /* (@block ..); empty: where it stands */
    struct hint_item *items;
    uint32_t item_count;
};

/* The next hint of the text, cut off its front. END: there is none. INVALID: what is left is none;
 * the rest of the comment has no effect. Pieces are of the text. */
/* It yields now and then, and returns CANCELLED after a KILL. The waiter may be NULL. */
MUST_USE enum status hint_next(struct slice *text, struct arena *arena, struct waiter *waiter,
                               struct hint *out);
/* The comment behind the first word of a statement; empty: there is none. */
struct slice hints_of_statement(struct slice statement);

#endif
