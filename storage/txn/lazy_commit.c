/* lazy_commit.c: delays and expedites the second phase of commits. The invariants are in
 * lazy_commit.h. */
#include "storage/txn/lazy_commit.h"

#include "storage/replica/durable.h"
#include "storage/state/gathering.h"
#include "storage/txn/run.h"

#define OUTCOME_DELAY_US 1000

void lazy_commit_forget(struct shard_txn *txn) {
    if (txn->laziness == LAZINESS_NONE) return;
    if (txn->laziness != LAZINESS_ALLOWED) list_remove(&txn->work_link);
    txn->laziness = LAZINESS_NONE;
}

static void tell_daemon(struct shard *shard, const struct shard_txn *txn, struct effects *out) {
    struct message *message =
        shard_message(shard, MESSAGE_EXPEDITE, txn->daemon_node, shard->id, out);
    message->header.to_incarnation = txn->id.incarnation;
    message->expedite = (struct expedite){txn->id.incarnation, txn->id.txn_number};
}

void lazy_commit_on_prepare(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    struct participants *participants = shard->participants;
    const bool may_be_awaited =
        lock_wait_count(shard->locks) > 0 || participants->bucket_use != NULL; /* LAZY-COMMIT-3 */
    if (txn->laziness == LAZINESS_ALLOWED && !may_be_awaited) {
        txn->laziness = LAZINESS_AWAITS_OUTCOME;
        list_push_last(&participants->lazy, &txn->work_link);
        return;
    }
    if (txn->laziness == LAZINESS_ALLOWED) tell_daemon(shard, txn, out);
    txn->laziness = LAZINESS_NONE;
    durable_sync_early(shard); /* The locks are held until the record is durable (D5). */
}

bool lazy_commit_delay_outcome(struct shard *shard, struct shard_txn *txn, uint64_t timestamp) {
    CHECK(txn->machine.state == TXN_PREPARED);
    struct participants *participants = shard->participants;
    if (txn->laziness != LAZINESS_AWAITS_OUTCOME || timestamp == 0) return false;
    if (list_is_empty(&participants->delayed))
        participants->delayed_until_us = shard->store->now_us + OUTCOME_DELAY_US;
    txn->laziness = LAZINESS_HAS_OUTCOME;
    txn->delayed_timestamp = timestamp;
    list_remove(&txn->work_link);
    list_push_last(&participants->delayed, &txn->work_link);
    return true;
}

void lazy_commit_log_outcomes(struct shard *shard, struct effects *out) {
    LIST_EACH(link, &shard->participants->delayed) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, work_link);
        participant_complete(shard, txn, txn->delayed_timestamp, out);
        gathering_allow(shard->store->gathering);
    }
}

/* Does at once what the transaction has left undone in this shard. */
static void txn_make_prompt(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    gathering_hurry(shard->store->gathering);
    if (txn->laziness == LAZINESS_HAS_OUTCOME)
        participant_complete(shard, txn, txn->delayed_timestamp, out);
    if (txn->laziness == LAZINESS_AWAITS_OUTCOME) durable_expedite(shard, txn->position);
    lazy_commit_forget(txn);
}

void lazy_commit_expedite(struct shard *shard, struct shard_txn *txn, struct effects *out) {
    if (txn->laziness == LAZINESS_NONE) return;
    tell_daemon(shard, txn, out);
    txn_make_prompt(shard, txn, out);
}

void lazy_commit_expedite_holders(struct shard *shard, const struct shard_txn *waiter,
                                  struct effects *out) {
    const struct participants *participants = shard->participants;
    if (list_is_empty(&participants->lazy) && list_is_empty(&participants->delayed)) return;
    for (uint32_t cursor = 0, slot; lock_holder_next(shard->locks, waiter->slot, &cursor, &slot);) {
        if (participants->by_slot[slot] != NULL)
            lazy_commit_expedite(shard, participants->by_slot[slot], out);
    }
}

void lazy_commit_expedite_all(struct shard *shard, struct effects *out) {
    lazy_commit_log_outcomes(shard, out);
    gathering_hurry(shard->store->gathering);
    LIST_EACH(link, &shard->participants->lazy)
    lazy_commit_expedite(shard, CONTAINER_OF(link, struct shard_txn, work_link), out);
}

void lazy_commit_on_expedite(struct shard *shard, const struct expedite *expedite,
                             struct effects *out) {
    struct shard_txn *txn =
        participant_find(shard, (struct writer_id){expedite->incarnation, expedite->txn_number});
    if (txn != NULL) txn_make_prompt(shard, txn, out);
}
