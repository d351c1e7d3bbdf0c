/* cluster/counters.h: a table's counters of AUTO_INCREMENT values, row ids and violations.
 *
 * cluster/cluster.h explains the common statuses, and which functions suspend the fiber.
 */
#ifndef CLUSTER_COUNTERS_H
#define CLUSTER_COUNTERS_H

#include "base/status.h"
#include "base/wait.h"

struct cluster;
struct table;
struct table_definition;
struct txn;

enum sequence_kind { SEQUENCE_AUTO_INCREMENT, SEQUENCE_ROW_ID, SEQUENCE_VIOLATION };
struct sequence_draw {
    const struct table *table;
    enum sequence_kind kind;
    uint64_t count;
};
/* Allocates draw->count consecutive values of the table's AUTO_INCREMENT counter or of its hidden
 * row id. They are larger than all values that any daemon allocated before the call, unless the
 * table has the option AUTO_ID_CACHE. Returns OUT_OF_RANGE when the counter is exhausted. */
MUST_USE enum status cluster_sequence_next(struct cluster *cluster, struct waiter *waiter,
                                           const struct sequence_draw *draw, uint64_t *first_out);
/* Returns whether this daemon caches the table's AUTO_INCREMENT values. Otherwise every allocation
 * takes a round trip to the system shard (X11). The table must not be temporary. */
bool cluster_sequence_is_cached(struct cluster *cluster, const struct table *table);
/* Raises the AUTO_INCREMENT counter above `used`, which a client has inserted explicitly (X11). */
MUST_USE enum status cluster_sequence_raise(struct cluster *cluster, struct waiter *waiter,
                                            const struct table *table, uint64_t used);
/* Discards this daemon's cached AUTO_INCREMENT values for the table. Call it when a generated value
 * has collided with an explicit one, so that the next value comes from the system shard (X11). */
void cluster_sequence_forget(struct cluster *cluster, const struct table *table);
/* Puts values that no row has got back into this daemon's cache. Returns false, and does nothing,
 * unless the daemon caches the table's values and [first, end) are the last that it has given. */
bool cluster_sequence_give_back(struct cluster *cluster, uint64_t table_id, uint64_t first,
                                uint64_t end);
/* Returns the unused values of all counters to the system shard, because this daemon exits. The
 * caller should step the handle until cluster_sequences_are_idle holds. */
void cluster_sequences_return(struct cluster *cluster);
bool cluster_sequences_are_idle(const struct cluster *cluster);
/* Sets *next_out to a lower bound of the next AUTO_INCREMENT value, without allocating a value. It
 * sets *next_out even if it returns an error. */
MUST_USE enum status cluster_sequence_peek(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *next_out);
/* Raises the row id counter of a table that is not temporary to at least *next_io, and sets
 * *next_io to the counter's value in the system shard. */
MUST_USE enum status cluster_row_ids_raise(struct cluster *cluster, struct waiter *waiter,
                                           const struct table *table, uint64_t *next_io);
/* Returns a public index that is ordered by the column, or -1. The AUTO_INCREMENT column of an NDB
 * table need not have one. */
int32_t index_ordered_by(const struct table_definition *definition, uint32_t column);
/* Sets *largest_out to the largest value of an integer column, or to 0 if no value is positive.
 * Expired rows count too. Without an index that is ordered by the column, it reads all rows. */
MUST_USE enum status txn_read_largest(struct txn *txn, const struct table *table, uint32_t column,
                                      uint64_t *largest_out);
/* Reports that the transaction violates a unique index or constraint that ALTER TABLE is still
 * adding to `table` (V12). The write may proceed only if this returns OK. */
MUST_USE enum status txn_report_violation(struct txn *txn, const struct table *table);
/* Reads a counter that rises with each such report. It may also rise in a failover. */
MUST_USE enum status cluster_count_violations(struct cluster *cluster, struct waiter *waiter,
                                              const struct table *table, uint64_t *count_out);

#endif
