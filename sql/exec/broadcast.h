/* sql/exec/broadcast.h: the hash tables that a scan sends to the shards for its broadcast joins. */
#ifndef SQL_EXEC_BROADCAST_H
#define SQL_EXEC_BROADCAST_H

#include "sql/exec/execution.h"
#include "sql/plan/shard_join.h"

/* Reads the inner sides of the plan's broadcast joins, and builds their tables in `arena`.
 * tables_out has an element for each join, which is empty for a co-located one. *is_built_out is
 * false if the SQL daemon should join instead. Its hash joins keep the rows. */
MUST_USE enum status broadcast_build(const struct plan_shard_join *plan,
                                     struct execution *execution, struct arena *arena,
                                     struct slice *tables_out, bool *is_built_out);

#endif
