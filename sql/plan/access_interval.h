/* sql/plan/access_interval.h: the conditions on one column that an index can serve, for access.c.
 */
#ifndef SQL_PLAN_ACCESS_INTERVAL_H
#define SQL_PLAN_ACCESS_INTERVAL_H

#include "sql/plan/access.h"

/* Fills `part`, which is one of the path's and starts empty, with the intervals that the conjuncts
 * allow for its column. Adds the conjuncts that need no filter any more to path->covered. */
void access_find_part(const struct access_input *input, struct access_path *path,
                      struct access_part *part, const struct index_part *definition);
/* Returns a constant condition without which one arm of an OR cannot be true, or NULL. */
const struct expr *access_guard_of(const struct access_input *input, const struct expr *arm);
/* Returns the first MATCH that searches the column, and the number of its conjunct. Returns NULL if
 * there is none. */
const struct expr *access_find_match(const struct access_input *input, uint32_t column,
                                     uint32_t *conjunct_out);

#endif
