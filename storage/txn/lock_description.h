/* storage/txn/lock_description.h: describes a shard's locks in the terms of InnoDB.
 *
 * The descriptions are the items of wire/lock_report.h. Their texts are allocated in `arena`.
 */
#ifndef STORAGE_TXN_LOCK_DESCRIPTION_H
#define STORAGE_TXN_LOCK_DESCRIPTION_H

#include "storage/rows/lock_view.h"
#include "storage/txn/participant.h"

struct lock_describer {
    struct shard *shard;
    struct arena *arena;
};

/* Each function returns false if its lock belongs to no table of the shard. That is the case for a
 * gate (on which writers wait for a range lock's owner), for the lock on an XID, and for a table
 * that has been dropped. */
bool describe_table_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                         const struct table_intention *intention, struct reported_lock *lock_out);
bool describe_row_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                       const struct lock_held *held, struct reported_lock *lock_out);
bool describe_range_lock(const struct lock_describer *describer, const struct shard_txn *txn,
                         const struct range_held *held, struct reported_lock *lock_out);
/* This function also returns false if the transaction does not wait for a lock. */
bool describe_wanted_lock(const struct lock_describer *describer, const struct shard_txn *waiter,
                          struct reported_lock *lock_out);
/* Describes the lock by which another transaction blocks a waiting one. */
bool describe_blocking_lock(const struct lock_describer *describer, const struct shard_txn *waiter,
                            struct lock_conflict conflict, struct reported_lock *lock_out);

/* Returns the id of the user's table, given that table or one of its partitions or index tables. */
uint32_t describe_base_table(struct shard *shard, const struct shard_table *table);
/* Returns a key of an index as text. `hash` is the key_hash of the whole key, of which `key` may be
 * only the beginning. */
struct slice describe_key(const struct lock_describer *describer, const struct shard_table *table,
                          uint32_t index_id, struct fragment_key key);

#endif
