/* cluster/txn/absent.h: a key of a unique index that has no row stays without one (X12).
 *
 * All shards were asked, and none has a row with the key. Whoever brings one writes its entry into
 * the index's hidden table as well, in the one shard where that belongs. So the entry's lock, of a
 * row that is not there, keeps him away. The lock is shared, like InnoDB's gap lock, so searches
 * for the same key do not wait for each other. If the entry is there by now, a row has come since
 * the shards were asked: they are asked again, and with the lock held the second answer stands.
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
/* Whether it is a whole key of a unique index whose entry can be told, and new rows are to be kept
 * away. A list of such keys, or one of a partitioned table, is locked by the shards, as ranges
 * are. */
bool absent_is_lockable(const struct txn *txn, const struct absent_key *key);
MUST_USE enum status absent_lock(struct txn *txn, const struct absent_key *key, struct arena *arena,
                                 bool *is_there_out);

/* Whether what a transaction's scans with locks have passed is closed to new rows (X12). Who passes
 * over locked rows does not ask for a whole picture. */
static inline bool txn_locks_ranges(const struct txn *txn, enum wait_policy wait_policy) {
    return txn->options.isolation >= ISOLATION_REPEATABLE_READ && wait_policy != WAIT_SKIP_LOCKED;
}
/* Whether the positions are one whole key of a unique index. At most one row has it, so there is
 * no order between rows to keep (but see SCAN-12). */
static inline bool absent_is_one_key(const struct absent_key *key) {
    return key->position_kind == POSITION_POINTS && key->position_count == 1 &&
           key->table->definition->indexes[key->index].kind <= INDEX_UNIQUE;
}

#endif
