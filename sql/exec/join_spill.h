/* sql/exec/join_spill.h: the spill files of a join, and their partitioning by hash. The tag of each
 * row in these files is the hash of its join keys. */
#ifndef SQL_EXEC_JOIN_SPILL_H
#define SQL_EXEC_JOIN_SPILL_H

#include "sql/exec/spill.h"

/* The rows of both sides whose hashes agree in the bits of `level` splits. */
struct join_partition {
    struct spill *inner; /* NULL if there is no such inner row */
    struct spill *outer; /* NULL at level 0, where the rows come from the outer operator */
    uint32_t level;
};

/* The user sets read_arena and current.inner, and zeroes the rest. */
struct join_spill {
    struct arena *read_arena; /* for reading inner rows; the functions below reset it */
    struct join_partition current;
    struct join_partition *waiting; /* a stack */
    uint32_t waiting_count;
    struct partitions writer;
    struct spill *inner_parts[PARTITION_COUNT]; /* only during a split */
    struct join_directory *directory;           /* NULL until join_spill_cluster */
};

/* A split of the current partition begins with its inner rows. The caller then passes the remaining
 * outer rows to `writer`, ends the split, and calls join_spill_next. */
MUST_USE enum status join_spill_begin_split(struct join_spill *spill, struct execution *execution);
/* Returns false, during a split, if no inner row can have this hash. */
bool join_spill_may_match(const struct join_spill *spill, uint64_t hash);
MUST_USE enum status join_spill_end_split(struct join_spill *spill, struct execution *execution);
/* Deletes the current partition, and makes a waiting one current. If none waits, it changes nothing
 * and returns false. */
bool join_spill_next(struct join_spill *spill, struct execution *execution);
void join_spill_close(struct join_spill *spill, struct execution *execution);

/* Orders the inner rows by hash, and builds the directory (JOIN-SPILL-2). */
MUST_USE enum status join_spill_cluster(struct join_spill *spill, struct execution *execution);
/* Limits a new reader of the clustered inner rows to a range that has all rows with this hash. */
void join_spill_seek(const struct join_spill *spill, uint64_t hash, struct spill_reader *reader);

#endif
