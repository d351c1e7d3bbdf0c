/* sql/exec/match.h: prepares a statement's full-text searches. */
#ifndef SQL_EXEC_MATCH_H
#define SQL_EXEC_MATCH_H

#include "sql/exec/execution.h"

/* Parses the search string of each MATCH and computes the weights of its terms. Stores the results
 * in eval->matches. */
MUST_USE enum status exec_matches_open(struct execution *execution);

#endif
