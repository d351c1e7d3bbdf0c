/* cluster/txn/absent.h: locks a missing key of a unique index, to prevent phantoms (X12).
 *
 * A locking read has searched all shards and found no row with the key. Any transaction that
 * inserts such a row must also insert the key into the index table, which is the internal table
 * that enforces uniqueness. A lock on that one missing entry therefore blocks the insert in every
 * shard. The lock is shared, like InnoDB's gap lock, so searches for the same key do not block each
 * other.
 *
 * If the entry exists when the lock is granted, a row was inserted after the search. The caller
 * then searches again, and that result is stable because it holds the lock.
 */
#ifndef CLUSTER_TXN_ABSENT_H
#define CLUSTER_TXN_ABSENT_H

#include "cluster/txn/txn.h"

struct absent_key {
    const struct table *table;
    uint32_t index;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    enum wait_policy wait_policy;
};
/* Returns whether absent_lock can and should protect this search. The search must be for one
 * complete key of a unique index in an unpartitioned table, and the transaction must prevent
 * phantoms. In other cases the shards lock ranges instead. */
bool absent_is_lockable(const struct txn *txn, const struct absent_key *key);
/* Takes a shared lock on the key's entry in the internal table that enforces the unique index, and
 * reports whether the entry exists. */
MUST_USE enum status absent_lock(struct txn *txn, const struct absent_key *key, struct arena *arena,
                                 bool *is_there_out);

/* Returns whether the transaction's locking scans take range locks (X12). SKIP LOCKED takes none,
 * because it does not promise a complete result. */
static inline bool txn_locks_ranges(const struct txn *txn, enum wait_policy wait_policy) {
    return txn->options.isolation >= ISOLATION_REPEATABLE_READ && wait_policy != WAIT_SKIP_LOCKED;
}
/* Returns whether the search is for one complete primary or unique key. At most one row matches, so
 * there is no lock order between rows to keep. The order between that row and its unique index
 * entry is a separate matter (SCAN-12). */
static inline bool absent_is_one_key(const struct absent_key *key) {
    return key->position_kind == POSITION_POINTS && key->position_count == 1 &&
           key->table->definition->indexes[key->index].kind <= INDEX_UNIQUE;
}

#endif
