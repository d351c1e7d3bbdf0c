/* wait_list.c: a shard's list of the requests that wait for a lock.
 *
 * SHOW PROCESSLIST asks for the list (cluster/txn/lock_wait.c). The shard builds it on demand from
 * its open transactions, so a lock wait costs nothing extra until an administrator looks. The reply
 * needs no leader check, because no decision depends on it.
 */
#include "storage/txn/wait_list.h"

#include "storage/txn/branch.h"
#include "storage/txn/run.h"
#include "wire/pack.h"

/* Returns whether the transaction will release its locks without a further statement from a client.
 */
static bool is_releasing(const struct shard_txn *txn) {
    if (txn == NULL) return true;
    if (txn->machine.state == TXN_PREPARED) return !transaction_is_branch(txn);
    return txn->machine.state != TXN_ACTIVE;
}

static bool awaits_release(const struct shard *shard, const struct shard_txn *waiter) {
    uint32_t holders[LOCK_BLOCKERS_MAX];
    uint32_t count = lock_awaited_holders(shard->locks, waiter->slot, holders);
    for (uint32_t i = 0; i < MIN(count, (uint32_t)LOCK_BLOCKERS_MAX); i++)
        if (is_releasing(shard->participants->by_slot[holders[i]])) return true;
    return count == 0; /* the lock is granted, and the request is about to run */
}

static void entry_append(struct buffer *list, const struct request *request,
                         enum listed_wait_kind kind) {
    pack_u16(list, request->message->header.from_node);
    pack_u64(list, request->message->header.request_id);
    buffer_append_byte(list, (uint8_t)kind);
}

static void name_append(struct buffer *list, const struct shard_txn *txn) {
    pack_u32(list, txn->id.incarnation);
    pack_u64(list, txn->id.txn_number);
}

/* Lists an edge from each waiting transaction to each active holder of its lock. A holder in any
 * other state waits for nothing, so it is in no deadlock. */
static void edges_append(const struct shard *shard, uint32_t count_max, struct buffer *list) {
    uint32_t left = MIN(count_max, (uint32_t)TXN_COUNT_MAX);
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        struct lock_waiting wait;
        if (txn->suspended == NULL || !lock_wait_of(shard->locks, txn->slot, &wait)) continue;
        uint32_t cursor = 0, slot;
        for (; left > 0 && lock_holder_next(shard->locks, txn->slot, &cursor, &slot); left--) {
            const struct shard_txn *holder = shard->participants->by_slot[slot];
            if (holder->machine.state != TXN_ACTIVE) continue;
            name_append(list, txn);
            name_append(list, holder);
            pack_u64(list, wait.wait_id);
        }
    }
}

static void requests_append(const struct shard *shard, uint32_t count_max, struct buffer *list) {
    uint32_t left = MIN(count_max, (uint32_t)TXN_COUNT_MAX);
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (left == 0) break;
        if (txn->suspended == NULL || txn->suspended->wait != REQUEST_LOCK) continue;
        enum listed_wait_kind kind =
            awaits_release(shard, txn) ? LISTED_WAIT_RELEASE : LISTED_WAIT_HOLDER;
        entry_append(list, txn->suspended, kind);
        left--;
        /* Later requests of the transaction queue behind the one that waits (PARTICIPANT-2). */
        LIST_EACH(queued, &txn->queued) {
            if (left == 0) break;
            entry_append(list, CONTAINER_OF(queued, struct request, link), kind);
            left--;
        }
    }
}

void wait_list_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    struct buffer list = buffer_of(out->arena), edges = buffer_of(out->arena);
    if (message->lock_waits.wants_edges)
        edges_append(shard, message->lock_waits.count_max, &edges);
    else
        requests_append(shard, message->lock_waits.count_max, &list);
    struct message *answer = shard_answer(shard, message, MESSAGE_LOCK_WAIT_LIST, out);
    answer->lock_wait_list = (struct lock_wait_list){buffer_slice(&list), buffer_slice(&edges)};
}
