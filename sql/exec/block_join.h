/* sql/exec/block_join.h: a join whose inner side does not fit into memory.
 */
#ifndef SQL_EXEC_BLOCK_JOIN_H
#define SQL_EXEC_BLOCK_JOIN_H

#include "sql/exec/spill.h"

struct block_join;
MUST_USE enum status block_join_open(struct execution *execution, const struct plan_node *node,
                                     struct block_join **out);
/* The inner row in the slots goes to the file; of HASH only those without NULL keys. */
MUST_USE enum status block_join_keep(struct block_join *join, struct execution *execution);
/* All inner rows are there. */
MUST_USE enum status block_join_begin(struct block_join *join, struct execution *execution);
/* The next joined row is in the slots. */
MUST_USE enum status block_join_next(struct block_join *join, struct execution *execution,
                                     struct stage *outer);
/* The same inner rows for other outer ones. */
void block_join_rewind(struct block_join *join);
void block_join_close(struct block_join *join, struct execution *execution);

/* A table by the keys of a HASH join; of a LOOP it has none. */
void exec_join_table_open(struct value_table *table, struct arena *arena,
                          const struct plan_node *node, size_t note_bytes);
/* Evaluates the keys of one side, of a LOOP none; false: one is a NULL that equals nothing. */
MUST_USE enum status exec_join_keys(struct execution *execution, const struct plan_node *node,
                                    struct expr **exprs, struct value *keys, bool *is_whole_out);

#endif
