/* wait_report.c: a shard's side of the deadlock detector. storage/system/deadlock.c has the design.
 *
 * Every 20 ms the shard goes over the transaction slots in groups, a bounded number of waits in
 * each step. A group's list is sent only if it has changed or is due to be refreshed, so a long
 * queue that stands still costs few messages.
 */
#include "storage/txn/wait_report.h"

#include "base/hash.h"
#include "storage/state/message.h"
#include "storage/system/wait_edges.h"
#include "storage/txn/lock_report.h"

#define GROUP_SLOTS 64
/* Lock waits are reported in one list per group of transaction slots. Once a list has this many
 * lock holders, its remaining waits are sent without their holders. Each periodic resend begins at
 * another slot of the group, so every lock's holders are reported eventually. */
#define GROUP_HOLDERS_MAX 16384

static uint32_t group_count_of(uint32_t slot_count) {
    return (slot_count + GROUP_SLOTS - 1) / GROUP_SLOTS;
}

void wait_report_open(struct wait_report *report, struct arena *arena, uint32_t slot_count) {
    *report = (struct wait_report){
        .at_us = UINT64_MAX,
        .hashes = arena_alloc_zeroed(arena, group_count_of(slot_count) * sizeof(uint64_t))};
}

void wait_report_want(struct shard *shard) {
    struct wait_report *report = &shard->participants->report;
    if (report->at_us == UINT64_MAX) report->at_us = shard->store->now_us + WAIT_REPORT_US;
}

uint64_t wait_report_deadline(const struct shard *shard) {
    return shard->participants->report.at_us;
}

/* ---- reports ---- */

/* Appends the ids of the transactions that hold the lock for which `waiter` waits. It omits those
 * that are no longer active, because they cannot wait and so are in no deadlock. Returns how many
 * holders it examined. */
static uint32_t list_holders(struct shard *shard, uint32_t waiter, struct buffer *names,
                             uint32_t *count_out) {
    uint32_t cursor = 0, slot, looked = 0;
    for (; lock_holder_next(shard->locks, waiter, &cursor, &slot); looked++) {
        struct shard_txn *holder = shard->participants->by_slot[slot];
        /* A prepared holder has now blocked a request for a while, so ask its other participants
         * for its outcome at once (T8). */
        if (holder->machine.state == TXN_PREPARED)
            participant_finish_by(shard, holder, shard->store->now_us);
        if (holder->machine.state != TXN_ACTIVE) continue;
        wait_edges_put_name(names, holder->id);
        (*count_out)++;
    }
    return looked;
}

/* Lists the lock waits of the current group of transaction slots that have lasted at least
 * WAIT_REPORT_US. Returns the work done, in waits and holders. */
static uint32_t list_group(struct shard *shard, struct buffer *list, struct buffer *names) {
    const struct wait_report *report = &shard->participants->report;
    uint32_t work = 0;
    for (uint32_t i = 0; i < GROUP_SLOTS; i++) {
        uint32_t slot = report->group * GROUP_SLOTS + (i + report->refresh_count) % GROUP_SLOTS;
        struct lock_waiting wait;
        if (slot >= shard->writers->slot_count || !lock_wait_of(shard->locks, slot, &wait))
            continue;
        if (wait.since_us + WAIT_REPORT_US > shard->store->now_us) continue;
        struct listed_wait listed = {.waiter = shard->participants->by_slot[slot]->id,
                                     .wait_id = wait.wait_id,
                                     .since_us = wait.since_us,
                                     .weight = wait.weight,
                                     .queue = wait.queue};
        names->size = 0;
        if (wait.is_first && work < GROUP_HOLDERS_MAX)
            work += list_holders(shard, slot, names, &listed.holder_count);
        wait_edges_put_wait(list, &listed);
        if (names->size > 0) buffer_append(list, buffer_slice(names));
        work++;
    }
    return work;
}

static void send_if_news(struct shard *shard, struct slice list, struct effects *out) {
    struct wait_report *report = &shard->participants->report;
    uint64_t hash = list.size == 0 ? 0 : hash_bytes(list) | 1;
    uint64_t *sent = &report->hashes[report->group];
    if (hash == *sent && (hash == 0 || !report->is_refresh)) return;
    report->sent_count += (uint32_t)(hash != 0) - (uint32_t)(*sent != 0);
    *sent = hash;
    uint16_t node = store_primary_of(shard->store, SHARD_SYSTEM);
    if (node == 0) return;
    shard_message(shard, MESSAGE_EDGES, node, SHARD_SYSTEM, out)->edges = (struct edges){
        shard->id, report->group, shard->store->now_us, arena_copy(out->arena, list)};
}

static void round_begin(struct wait_report *report, uint64_t now_us) {
    report->is_refresh = now_us >= report->refresh_at_us;
    if (!report->is_refresh) return;
    report->refresh_at_us = now_us + WAIT_EDGES_REFRESH_US;
    report->refresh_count++;
}

void wait_report_on_deadline(struct shard *shard, struct effects *out) {
    struct wait_report *report = &shard->participants->report;
    uint64_t now_us = shard->store->now_us;
    if (now_us < report->at_us || !shard_is_primary(shard)) return;
    if (report->group == 0) round_begin(report, now_us);
    struct buffer list = buffer_of(out->arena), names = buffer_of(out->arena);
    uint32_t group_count = group_count_of(shard->writers->slot_count), work = 0;
    for (; report->group < group_count; report->group++) {
        if (lock_wait_count(shard->locks) == 0 && report->sent_count == 0) break;
        /* Stop after a bounded amount of work. The timer stays due, so the next call continues the
         * report at this group. */
        if (work >= STEP_ROWS_MAX) return;
        list.size = 0;
        work += list_group(shard, &list, &names);
        send_if_news(shard, buffer_slice(&list), out);
    }
    report->group = 0;
    bool has_waiters = lock_wait_count(shard->locks) > 0 || report->sent_count > 0;
    report->at_us = has_waiters ? now_us + WAIT_REPORT_US : UINT64_MAX;
}

/* ---- cycles ---- */

/* Returns the transaction if it is active, and otherwise NULL. A transaction in any other state
 * will release its locks without waiting for one, so it cannot be part of a deadlock. */
static struct shard_txn *find_active(const struct shard *shard, struct writer_id name) {
    struct shard_txn *txn = participant_find(shard, name);
    return txn != NULL && txn->machine.state == TXN_ACTIVE ? txn : NULL;
}

/* Returns whether the transaction waits for range locks that `holder` took in another shard, and
 * that have moved here with their buckets (E6). */
static bool waits_for_proxy(const struct shard *shard, const struct shard_txn *waiter,
                            struct writer_id holder) {
    uint32_t cursor = 0, slot;
    if (!lock_holder_next(shard->locks, waiter->slot, &cursor, &slot)) return false;
    const struct shard_txn *txn = shard->participants->by_slot[slot];
    return txn->inheritance != NULL && txn->id.incarnation == holder.incarnation &&
           txn->id.txn_number == holder.txn_number;
}

static bool edge_exists(const struct shard *shard, const struct cycle_edge *edge) {
    const struct shard_txn *waiter = find_active(shard, edge->waiter);
    const struct shard_txn *holder = find_active(shard, edge->holder);
    struct lock_waiting wait;
    if (waiter == NULL || !lock_wait_of(shard->locks, waiter->slot, &wait)) return false;
    return wait.wait_id == edge->wait_id &&
           ((holder != NULL && lock_waits_for(shard->locks, waiter->slot, holder->slot)) ||
            waits_for_proxy(shard, waiter, edge->holder));
}

/* Reports the confirmed waits of a cycle in this shard, for the list of the last deadlocks. */
static void sides_report(struct shard *shard, const struct cycle_edge *victim, struct slice edges,
                         struct effects *out) {
    struct reader cycle = reader_of(edges);
    struct cycle_edge edge;
    for (uint32_t count = 0; count < DEADLOCK_SIDES_MAX && wait_edges_take_edge(&cycle, &edge);) {
        if (edge.shard != shard->id) continue;
        lock_report_deadlock_side(shard, victim, &edge, out);
        count++;
    }
}

void wait_report_on_victim(struct shard *shard, const struct message *message,
                           struct effects *out) {
    CHECK(message->header.kind == MESSAGE_VICTIM);
    struct reader cycle = reader_of(message->victim.cycle), first = cycle;
    struct buffer rest = buffer_of(out->arena);
    struct cycle_edge victim, edge;
    if (!shard_is_primary(shard) || !wait_edges_take_edge(&first, &victim)) return;
    while (wait_edges_take_edge(&cycle, &edge)) {
        if (edge.shard != shard->id) wait_edges_put_edge(&rest, &edge);
        /* This wait has ended since it was reported, so the cycle is no deadlock (DEADLOCK-2). */
        else if (!edge_exists(shard, &edge))
            return;
    }
    if (victim.shard == shard->id && rest.size > 0) return;
    sides_report(shard, &victim, message->victim.cycle, out);
    if (victim.shard != shard->id)
        wait_edges_send_cycle(shard, buffer_slice(&rest), out);
    else
        participant_end(shard, find_active(shard, victim.waiter), STATUS_DEADLOCK, out);
}
