/* cluster/past.h: the restore points of the history, and reads of the tables as they were (H3).
 *
 * cluster/cluster.h explains the common statuses. The functions with a waiter suspend its fiber.
 */
#ifndef CLUSTER_PAST_H
#define CLUSTER_PAST_H

#include "base/arena.h"
#include "base/wait.h"
#include "wire/past.h"

struct cluster;
struct schema;
struct table;

/* ---- the list in the system shard ---- */

/* Sends a PAST_REQUEST, repeats it while it is BUSY, and returns the status of its reply. */
MUST_USE enum status past_call(struct cluster *cluster, struct waiter *waiter,
                               struct past_request request, struct arena *arena,
                               struct past_reply *reply_out);

struct past_list {
    const struct past_point *points;   /* They ascend by timestamp. */
    const struct past_change *changes; /* They ascend by id. */
    uint32_t point_count, change_count;
    uint64_t oldest_us; /* The oldest moment that can be read. */
};
/* Returns an empty list while no history is kept. */
MUST_USE enum status past_list(struct cluster *cluster, struct waiter *waiter, struct arena *arena,
                               struct past_list *list_out);
/* Finds the newest point that is not after a moment. Returns NOT_FOUND while no history is kept.
 * With OUT_OF_RANGE, point_out->time_us is the oldest moment that can be read. */
MUST_USE enum status past_find(struct cluster *cluster, struct waiter *waiter, uint64_t time_us,
                               struct arena *arena, struct past_point *point_out);

/* ---- reading a point ---- */

/* A restore point that is being read, with the dictionary as it was then. */
struct past;

/* Holds a point against thinning until past_close. Rows count as expired as they did at the point's
 * time_us. Returns SNAPSHOT_ENDED if the point is gone, as do all later reads. */
MUST_USE enum status past_open(struct cluster *cluster, struct waiter *waiter,
                               const struct past_point *point, struct past **past_out);
/* Does nothing for NULL. */
void past_close(struct past *past);
const struct past_point *past_point_of(const struct past *past);
const struct schema *past_schema(const struct past *past);
/* Returns a copy of a table of past_schema. A scan of the copy, in any transaction, reads the rows
 * of the point by their old definition, takes no lock, and sees no write of that transaction. */
const struct table *past_table(const struct past *past, const struct table *table,
                               struct arena *arena);

/* The log position at which a shard has committed a transaction. */
struct past_position {
    uint16_t shard;
    uint64_t position;
};
/* Identifies the row versions of one commit. */
struct past_commit {
    uint64_t timestamp;
    const struct past_position *positions;
    uint32_t position_count;
};
/* Works like past_table, but range scans of the copy's primary key return only those rows of the
 * point that the commit has written or deleted (H4). */
const struct table *past_table_changed_by(const struct past *past, const struct table *table,
                                          struct past_commit commit, struct arena *arena);

#endif
