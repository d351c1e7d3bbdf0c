/* storage/txn/branch.h: XA branches, which are prepared transactions that an external transaction
 * manager decides (X13).
 *
 *     open --prepared in all shards--> all prepared --DECIDE---> completing
 *       '--DECIDE--> decided --prepared in all shards---------------^
 *
 * These states apply in the branch's first shard, which alone logs the decision. In the other
 * participants, the branch stays open until they learn the outcome. The XID is reserved by a lock
 * in the first shard, which belongs to no table and survives a failover like any lock of a prepared
 * transaction (X6).
 *
 *   (BRANCH-1) An open branch can still be resolved by the shards if its SQL daemon dies (X4),
 *       because its client was not told that it is prepared. Once it is prepared in all shards,
 *       only its transaction manager can end it.
 *   (BRANCH-2) The PREPARE record in every shard names the branch, so that no new primary resolves
 *       it as an ordinary transaction.
 *   (BRANCH-3) Non-locking reads skip the rows of a branch. The first shard promises that the
 *       commit timestamp will be above their snapshot, by raising its own max read timestamp (T2,
 *       T3). The promise lives only in memory, so it is sent after a leader check (T10). A later
 *       primary starts with a max read timestamp that is at least as high (T9).
 *   (BRANCH-4) The decision exists only when its record is confirmed. Until then the first shard
 *       tells no participant of it, and lists the branch as prepared.
 */
#ifndef STORAGE_TXN_BRANCH_H
#define STORAGE_TXN_BRANCH_H

#include "storage/txn/participant.h"
#include "storage/txn/run.h"

/* Handles a BRANCH request, which reserves the XID of an XA transaction by locking it. It replies
 * LOCK_NOWAIT if another XA transaction has that XID. */
struct run_end branch_on_enter(struct run *run);
/* Handles BRANCH_TABLES. It lists the tables that undecided XA transactions (branches) use, so that
 * DDL can wait for them (V4). */
void branch_on_tables(struct shard *shard, const struct message *message, struct effects *out);
/* Records that a prepared XA transaction (branch) holds a lock in the table, so that DDL waits for
 * it even if it has written nothing there (V4). Does nothing for other transactions. */
void branch_note_locked(struct shard *shard, struct shard_txn *txn, uint32_t table_id);
void branch_on_list(struct shard *shard, const struct message *message, struct effects *out);
void branch_on_decide(struct shard *shard, const struct message *message, struct effects *out);

static inline bool transaction_is_branch(const struct shard_txn *txn) {
    return txn->branch.size > 0;
}
/* Returns whether the transaction is an XA branch whose first shard, the participant that logs the
 * transaction manager's decision, is this one. */
static inline bool branch_is_decided_here(const struct shard *shard, const struct shard_txn *txn) {
    return transaction_is_branch(txn) && txn->first_shard == shard->id;
}
/* Returns whether the transaction is an XA branch for which another shard logs the transaction
 * manager's decision. */
static inline bool branch_is_elsewhere(const struct shard *shard, const struct shard_txn *txn) {
    return transaction_is_branch(txn) && txn->first_shard != shard->id;
}
/* If the operations of a PREPARE record mark the transaction as an XA branch, copies the XID and
 * the owning account from them into the transaction. */
void branch_take_name(struct shard_txn *txn, struct slice ops);
/* Returns `ops` preceded by an operation that holds the XA branch's XID and the account that owns
 * it. */
struct slice branch_ops(const struct shard_txn *txn, struct slice ops, struct arena *arena);
/* Counts a row that an XA branch prepares towards the quota of its table's database. The branch may
 * outlast the SQL daemon that has admitted the row. */
void branch_charge_op(struct shard *shard, struct shard_txn *txn, const struct record_op *op);
void branch_end_charges(struct shard *shard, struct shard_txn *txn);
/* Records that all participants of an XA branch have prepared. It runs in the branch's first shard,
 * which logs the decision, and commits the branch if XA COMMIT is already waiting. */
void branch_on_all_prepared(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* Lets reads at snapshots below `timestamp` skip the rows of a prepared XA branch instead of
 * waiting for it. The shard that decides the branch has promised that it will not commit below that
 * timestamp (BRANCH-3). */
void branch_pass_readers(struct shard *shard, struct shard_txn *txn, uint64_t timestamp);
/* Guarantees that a prepared XA branch will commit above `snapshot`, by raising the max read
 * timestamp. It runs in the shard that decides the branch, and wakes the local readers, which may
 * now skip the branch's rows (BRANCH-3). */
void branch_promise(struct shard *shard, struct shard_txn *txn, uint64_t snapshot);

#endif
