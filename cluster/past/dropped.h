/* cluster/past/dropped.h: finds dropped tables and databases in the history (H5). */
#ifndef CLUSTER_PAST_DROPPED_H
#define CLUSTER_PAST_DROPPED_H

#include "cluster/past.h"

struct past_dropped {
    struct slice database, table; /* `table` is empty for a database. */
    struct slice staging_prefix;  /* Tables whose names begin with this are unfinished copies. */
    struct arena *arena;
};
/* Opens the point just before the last drop of a database, or the last drop or truncation of a
 * table that has not been revived since. Returns NOT_FOUND if the history has none.
 * A database without a finished table counts only if no earlier one had any. The remains of a
 * failed FLASHBACK would otherwise hide the drop that it should undo. */
MUST_USE enum status past_open_dropped(struct cluster *cluster, struct waiter *waiter,
                                       const struct past_dropped *wanted, struct past **past_out);
/* Returns NOT_FOUND if the database has been dropped or altered since a dictionary version. */
MUST_USE enum status past_check_database(struct cluster *cluster, struct waiter *waiter,
                                         uint32_t version, struct slice database,
                                         struct arena *arena);
/* Works like past_open, but the result has no schema, and serves only past_pair_read (point.c). */
MUST_USE enum status past_open_pairs(struct cluster *cluster, struct waiter *waiter,
                                     const struct past_point *point, struct past **past_out);
/* Reads the value that a key of the dictionary had at the point (point.c). */
MUST_USE enum status past_pair_read(const struct past *past, struct slice key, struct arena *arena,
                                    struct slice *value_out);
/* Reads the id that the next index of a table of past_schema would have got. */
MUST_USE enum status past_next_index_id(const struct past *past, const struct table *table,
                                        struct arena *arena, uint32_t *id_out);

#endif
