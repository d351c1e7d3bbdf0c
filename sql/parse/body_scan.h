/* sql/parse/body_scan.h: a quick test of whether the body of a stored function may use tables.
 *
 * The test looks only at tokens, so it is cheap enough for the binder. It may report a use where
 * there is none, but it misses none. The characteristics NO SQL and CONTAINS SQL cannot replace it,
 * because MySQL does not enforce them.
 */
#ifndef SQL_PARSE_BODY_SCAN_H
#define SQL_PARSE_BODY_SCAN_H

#include "base/arena.h"

struct body_scan {
    /* The body has a query, a data change, a CALL, or a function call with a qualified name. */
    bool may_use_tables;
    /* If may_use_tables is false, these are the words that precede a '('. Each may name another
     * stored function, which the caller must check too. */
    struct slice *calls;
    uint32_t call_count, call_capacity;
};

/* Scans a function's body. `mode` holds bits of enum parse_mode. The result points into `body` and
 * into the arena. */
struct body_scan body_scan_of(struct slice body, uint32_t mode, struct arena *arena);

#endif
