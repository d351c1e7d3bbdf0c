/* sql/parse/hint.h: the parser of optimizer hints, such as JOIN_ORDER(a, b) and NO_INDEX(t k). */
#ifndef SQL_PARSE_HINT_H
#define SQL_PARSE_HINT_H

#include "base/arena.h"
#include "base/status.h"
#include "base/wait.h"

enum hint_kind {
    HINT_NO_EFFECT, /* A valid MySQL hint that has no effect in Tessera. */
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
    HINT_TABLE_RULE, /* Enables hint.rule for the named tables. HINT_NO_TABLE_RULE disables it. */
    HINT_NO_TABLE_RULE,
};
/* The planner strategies that a hint can enable or disable for a table. */
enum hint_rule {
    HINT_RULE_SKIP_SCAN = 1,
    HINT_RULE_INDEX_MERGE = 2,
    HINT_RULE_HASH_TABLES = 4,
    HINT_RULE_CONDITION_PUSHDOWN = 8, /* Pushing conditions into a derived table. */
};

/* One argument of a hint: a name, a number or a string. `block` is the query block in name@block.
 */
struct hint_item {
    struct slice text, block;
    bool is_quoted;
};
struct hint {
    enum hint_kind kind;
    uint8_t rule;      /* An enum hint_rule, for HINT_TABLE_RULE and HINT_NO_TABLE_RULE. */
    struct slice name; /* The hint's name as written, such as NO_INDEX. */
    /* The query block in a leading @block argument. Empty means the block that contains the hint.
     */
    struct slice block;
    struct hint_item *items;
    uint32_t item_count;
};

/* Parses the first hint of *text into *out, and advances *text past it. The slices in *out point
 * into the text. The function may yield, and `waiter` may be NULL. Returns
 *     OK          a hint was parsed
 *     END         no hints are left
 *     INVALID     the remaining text is not a hint, and the caller must ignore it
 *     CANCELLED   the statement was killed
 */
MUST_USE enum status hint_next(struct slice *text, struct arena *arena, struct waiter *waiter,
                               struct hint *out);
/* Returns false if the statement has no hint comment. It does not look whether a match is inside a
 * string. */
bool hint_may_occur(struct slice statement);

#endif
