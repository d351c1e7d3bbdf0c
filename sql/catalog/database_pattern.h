/* sql/catalog/database_pattern.h: comparisons between the database patterns of grants. */
#ifndef SQL_CATALOG_DATABASE_PATTERN_H
#define SQL_CATALOG_DATABASE_PATTERN_H

#include "base/bytes.h"

/* Returns true only if the LIKE pattern `held` matches every database name that the pattern
 * `wanted` matches. */
bool database_pattern_covers(struct slice held, struct slice wanted);
/* Returns a higher number for a more specific pattern. */
size_t database_pattern_rank(struct slice pattern);

#endif
