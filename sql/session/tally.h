/* tally.h: the per-statement counters that SHOW STATUS reports as Com_select, Com_insert and so on.
 */
#ifndef SQL_SESSION_TALLY_H
#define SQL_SESSION_TALLY_H

#include "base/check.h"

struct ast_statement;

#define TALLY(name) TALLY_##name,
enum tally {
#include "sql/session/tally.def"
    TALLY_COUNT /* Also stands for a statement that has no counter. */
};
#undef TALLY

const char *tally_name(enum tally tally);
enum tally tally_of(const struct ast_statement *statement);

#endif
