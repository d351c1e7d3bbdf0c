/* storage/txn/branch.h: branches of distributed transactions, which others decide (X13).
 *
 *   open --prepared everywhere--> whole --DECIDE--> completing (participant_commit.c)
 *     '-------------DECIDE------> decided --prepared everywhere--^
 *
 *   - The states are those of a prepared branch in the shard that decides for it, the first of its
 *     participants; in the others it stays open until they hear the outcome.
 *   (BRANCH-1) What is open may still be an orphan like any other (X4): its client was not told
 *       that it is prepared. What is whole ends by its manager's word alone.
 *   (BRANCH-2) Its record says so in every shard, so no primary finishes it by itself.
 *   (BRANCH-3) Plain readers pass over its rows: the first shard promises them that the commit will
 *       be above their snapshot, by raising its own M to it, as if they read there (T2, T3).
 *       The promise lives only in memory, so it is sent after a leadership check (T10). A later
 *       primary then starts with an M that is at least as high (T9).
 *   (BRANCH-4) The decision exists only when its record is confirmed. Until then the first shard
 *       tells no participant of it, and lists the branch as prepared.
 *   - A name is a lock in the first shard, of no table; a prepare keeps it like every other (X6).
 */
#ifndef STORAGE_TXN_BRANCH_H
#define STORAGE_TXN_BRANCH_H

#include "storage/txn/participant.h"
#include "storage/txn/run.h"

/* The transaction is a branch: a participant's request. */
struct run_end branch_on_enter(struct run *run);
/* BRANCH_TABLES. */
void branch_on_tables(struct shard *shard, const struct message *message, struct effects *out);
/* Records that a prepared branch holds a lock in the table, so that DDL waits for the branch even
 * if it has written nothing there (V4). Does nothing for other transactions. */
void branch_note_locked(struct shard *shard, struct shard_txn *txn, uint32_t table_id);
void branch_on_list(struct shard *shard, const struct message *message, struct effects *out);
void branch_on_decide(struct shard *shard, const struct message *message, struct effects *out);

static inline bool transaction_is_branch(const struct shard_txn *txn) {
    return txn->branch.size > 0;
}
/* Returns whether the transaction is a branch whose first shard is this one. */
static inline bool branch_is_decided_here(const struct shard *shard, const struct shard_txn *txn) {
    return transaction_is_branch(txn) && txn->first_shard == shard->id;
}
/* Another shard decides for it. */
static inline bool branch_is_elsewhere(const struct shard *shard, const struct shard_txn *txn) {
    return transaction_is_branch(txn) && txn->first_shard != shard->id;
}
/* Its name, in its own arena; from a PREPARE's ops. */
void branch_take_name(struct shard_txn *txn, struct slice ops);
/* The op that says so, and the others behind it. */
struct slice branch_ops(const struct shard_txn *txn, struct slice ops, struct arena *arena);
/* Prepared in all its participants, as the first one has heard. */
void branch_on_whole(struct shard *shard, struct shard_txn *txn, struct effects *out);
/* The first shard has answered that it is not decided: readers below `timestamp` may pass. */
void branch_pass_readers(struct shard *shard, struct shard_txn *txn, uint64_t timestamp);
/* The same in the first shard itself. */
void branch_promise(struct shard *shard, struct shard_txn *txn, uint64_t snapshot);

#endif
