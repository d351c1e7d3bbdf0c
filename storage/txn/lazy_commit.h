/* storage/txn/lazy_commit.h: lets the second phase of a commit share the work of others (X22).
 *
 * The client does not wait for the second phase, so its speed matters only to requests that need
 * the same rows. A SQL daemon that has lately heard of no such request marks its PREPAREs as lazy.
 * A lazy commit saves two things in each participant:
 *
 *   - With `replicated` durability, its PREPARE record waits for the periodic sync (D5).
 *   - Its COMPLETE record is appended together with the next record of any primary in this daemon,
 *     or after a millisecond. It thus needs no write, sync or system call of its own.
 *
 *     prompt <--a request needs its rows, or EXPEDITE-- lazy --COMPLETE--> delayed --> logged
 *
 *   (LAZY-COMMIT-1) Laziness changes only when things happen. A transaction with a delayed outcome
 *       stays prepared, exactly as if the COMPLETE were still on its way.
 *   (LAZY-COMMIT-2) A request that waits for a lazy commit expedites it at once. The shard tells
 *       the SQL daemon, which tells the other participants. If those messages are lost, the request
 *       waits for the periodic sync.
 *   (LAZY-COMMIT-3) No commit becomes lazy while a request waits for a lock in the shard, because
 *       the commit may hold that lock. Nor does one during a bucket move, which waits for commits.
 */
#ifndef STORAGE_TXN_LAZY_COMMIT_H
#define STORAGE_TXN_LAZY_COMMIT_H

#include "storage/txn/participant.h"

/* Begins the sync of the PREPARE record that was just appended, unless the commit stays lazy. */
void lazy_commit_on_prepare(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* Notes the commit timestamp of a prepared transaction for later, and returns true. Returns false
 * if the caller must log the outcome now. */
bool lazy_commit_delay_outcome(struct shard *shard, struct shard_txn *txn, uint64_t timestamp);
/* Makes the transaction prompt without any further action. */
void lazy_commit_forget(struct shard_txn *txn);

/* These expedite one transaction, the holders of the lock for which `waiter` waits, or all
 * transactions of the shard (LAZY-COMMIT-2). They ignore those that are not lazy. */
void lazy_commit_expedite(struct shard *shard, struct shard_txn *txn, struct effects *out);
void lazy_commit_expedite_holders(struct shard *shard, const struct shard_txn *waiter,
                                  struct effects *out);
void lazy_commit_expedite_all(struct shard *shard, struct effects *out);
/* Handles the EXPEDITE message of a SQL daemon. */
void lazy_commit_on_expedite(struct shard *shard, const struct expedite *expedite,
                             struct effects *out);

/* Logs all delayed outcomes of the shard. */
void lazy_commit_log_outcomes(struct shard *shard, struct effects *out);
/* Returns when they must be logged at the latest, or UINT64_MAX if there are none. */
static inline uint64_t lazy_commit_deadline(const struct participants *participants) {
    return list_is_empty(&participants->delayed) ? UINT64_MAX : participants->delayed_until_us;
}

#endif
