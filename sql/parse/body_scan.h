/* sql/parse/body_scan.h: a quick test whether the body of a stored function may use tables.
 *
 * The test looks at tokens alone, so it is cheap enough for the binder. It can report a use where
 * there is none, but it misses none. The characteristics NO SQL and CONTAINS SQL cannot replace it,
 * because MySQL does not enforce them.
 */
#ifndef SQL_PARSE_BODY_SCAN_H
#define SQL_PARSE_BODY_SCAN_H

#include "base/arena.h"

struct body_scan {
    bool may_use_tables; /* the body has a row statement, a CALL, or a call with a qualified name */
    /* If not: the words before an opening parenthesis. Each may name another stored function. */
    struct slice *calls;
    uint32_t call_count, call_capacity;
};

/* `mode` holds bits of enum parse_mode. The result points into the body and the arena. */
struct body_scan body_scan_of(struct slice body, uint32_t mode, struct arena *arena);

#endif
