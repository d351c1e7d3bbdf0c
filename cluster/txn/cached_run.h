/* cluster/txn/cached_run.h: runs a pushed-down program on cached rows, in place of a shard (X18).
 */
#ifndef CLUSTER_TXN_CACHED_RUN_H
#define CLUSTER_TXN_CACHED_RUN_H

#include "row/table/expiry.h"

struct program;
struct program_run;
struct table;
struct txn;

struct cached_program {
    const struct table *table;
    struct slice bytes, parameters; /* As in struct scan_spec. */
    struct expiry_filter expiry;
};
struct cached_run {
    const struct table *table;
    struct expiry_filter expiry;
    const struct program *program; /* It and `run` are NULL if the program is empty. */
    struct program_run *run;
};

/* Starts the program in `arena`. It gets the work budget of a shard, and so never yields. */
MUST_USE enum status cached_run_open(struct cached_run *run, struct txn *txn,
                                     const struct cached_program *program, struct arena *arena);
/* Applies the filter to a cached row, which is empty if the key has none. */
MUST_USE enum status cached_run_filter(const struct cached_run *run, struct slice row,
                                       bool *accepts_out);

#endif
