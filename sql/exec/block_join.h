/* sql/exec/block_join.h: the fallback of a hash or loop join whose inner side exceeds memory. */
#ifndef SQL_EXEC_BLOCK_JOIN_H
#define SQL_EXEC_BLOCK_JOIN_H

#include "sql/exec/spill.h"

struct block_join;
MUST_USE enum status block_join_open(struct execution *execution, const struct plan_node *node,
                                     struct block_join **out);
/* Appends the current row of the join's inner side to the spill file. A hash join does not call
 * this for a row whose NULL key cannot match. `hash` is that of the row's join keys. */
MUST_USE enum status block_join_keep(struct block_join *join, struct execution *execution,
                                     uint64_t hash);
/* Finishes the spill file after the last inner row. */
MUST_USE enum status block_join_begin(struct block_join *join, struct execution *execution);
/* Loads the next joined row into the slots. Returns STATUS_END after the last one. */
MUST_USE enum status block_join_next(struct block_join *join, struct execution *execution,
                                     struct stage *outer);
/* Prepares an automatic index to join the same inner rows with the next outer row. */
void block_join_rewind(struct block_join *join);
void block_join_close(struct block_join *join, struct execution *execution);

/* Opens a hash table on the keys of a hash join. For a nested loop join the table has no keys. */
void exec_join_table_open(struct value_table *table, struct arena *arena,
                          const struct plan_node *node, size_t note_bytes);
/* Evaluates the join keys of one side into `keys`. Sets *is_whole_out to false if a key is NULL and
 * is compared with =, so that the row cannot match. */
MUST_USE enum status exec_join_keys(struct execution *execution, const struct plan_node *node,
                                    struct expr **exprs, struct value *keys, bool *is_whole_out);

/* Returns the first row that matches the keys, or ROW_NONE. The join's consumer frees a computed
 * key with each row, before the search for the next match. So keys that point to memory are
 * replaced by the equal ones of the table. */
uint32_t exec_join_find(const struct value_table *table, uint64_t hash, struct value *keys_io);

#endif
