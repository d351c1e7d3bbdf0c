/* sql/explain/private.h: functions that the three formats of EXPLAIN share. */
#ifndef SQL_EXPLAIN_PRIVATE_H
#define SQL_EXPLAIN_PRIVATE_H

#include "row/table/partition.h"
#include "sql/exec/execution.h"
#include "sql/sql.h"

#define EXPLAIN_DEPTH_MAX 200

struct result_column explain_column(const char *name);
struct value explain_text(struct slice text);
/* Prints an expression with the values of the literals that the plan cache made parameters. */
void explain_print_expr(const struct execution *execution, const struct expr *expr,
                        struct buffer *out);
/* Sends `answer` as a result set of one row and one column. */
MUST_USE enum status explain_send(struct execution *execution, struct slice answer,
                                  struct exec_result *result);
MUST_USE enum status explain_table(struct execution *execution, struct exec_result *result);
MUST_USE enum status explain_json(struct execution *execution, struct exec_result *result);

/* Returns the root of the operators that produce the statement's rows, or NULL for INSERT ..
 * VALUES. */
const struct plan_node *explain_root(const struct plan *plan);

/* A table's side in a join. The first table of a block counts as SIDE_OUTER. */
enum explain_side { SIDE_OUTER, SIDE_INNER };
struct slice explain_index_name(const struct access_path *path);
bool explain_is_point(const struct access_path *path);
/* Returns whether each used index part equals a single value, which is MySQL's access type "ref".
 */
bool explain_is_reference(const struct access_path *path);
/* Returns MySQL's name for the scan's access type, such as "const", "ref" or "range". */
const char *explain_access_type(const struct plan_scan *scan, enum explain_side side);
/* Returns key_len, the size of the used index parts as MySQL counts it. It is 0 for a full scan. */
uint32_t explain_key_bytes(const struct access_path *path);

/* Returns how many shards the scan asks, as a text such as "1 of 8", and adds a note if it asks all
 * of many (fan_out.c). Returns NULL if the table has one shard or tessera_explain_shards is off. */
const char *explain_fan_out(struct execution *execution, const struct plan_scan *scan);

/* Finds the partitions that a scan reads with the statement's current values. Sets *out to NULL if
 * the table is not partitioned. */
MUST_USE enum status explain_partitions(struct execution *execution, const struct plan_scan *scan,
                                        const struct partition_set **out);

/* Returns the joins of a SHARD_JOIN node if they run in the shards, and otherwise NULL. */
const struct plan_shard_join *explain_shard_join(const struct execution *execution,
                                                 const struct plan_node *node);
/* Tells how the shards perform `join`. Returns NULL unless it is in `joins`, which may be NULL. */
const char *explain_join_place(const struct plan_shard_join *joins, const struct plan_node *join,
                               struct arena *arena);

#endif
