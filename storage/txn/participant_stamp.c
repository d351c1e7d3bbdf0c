/* participant_stamp.c: schedules the cleanup of decided transactions. The invariants are in
 * participant_stamp.h. */
#include "storage/txn/participant_stamp.h"

#include "base/deadline.h"
#include "base/planted.h"
#include "storage/log/checkpoint.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/hole.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/memory_compact.h"
#include "storage/state/rows.h"
#include "storage/txn/branch.h"
#include "storage/txn/run.h"

#define DAMAGE_RETRY_US   1000000 /* PARTICIPANT-STAMP-3 */
#define EVICTION_RETRY_US 1000

static const struct writer_slot *txn_writer(const struct shard *shard,
                                            const struct shard_txn *txn) {
    return writer_at(shard->writers, txn->slot);
}

/* ---- waits ---- */

void participant_await_eviction(struct shard *shard) {
    /* Eviction rests if a compaction could free enough pages, but pending rows may prevent that. */
    (void)memory_want_room(&shard->store->memory);
    if (shard->participants->eviction_retry_us == 0)
        shard->participants->eviction_retry_us = shard->store->now_us + EVICTION_RETRY_US;
}

/* Returns whether the commit of a spilled transaction pauses until eviction has caught up. It could
 * otherwise load its rows faster than flushes let them leave. If a late checkpoint waits for it, it
 * may take as much memory as small requests, which thus cannot starve it. */
static bool txn_awaits_eviction(struct shard *shard, const struct shard_txn *txn) {
    struct store_common *store = shard->store;
    if (!writer_has_spilled(shard->fragments, txn->slot) || PLANTED(OUTRUN_EVICTION) ||
        txn_writer(shard, txn)->state != WRITER_COMMITTED || !memory_is_short(&store->memory) ||
        memory_eviction_is_futile(&store->memory))
        return false;
    if (checkpoint_is_late(store->checkpoint) && memory_has_pages(&store->memory, 1, MEMORY_GROW))
        return false;
    participant_await_eviction(shard);
    return true;
}

/* Stamps the next spilled row of a commit, or arranges another attempt (L11). */
static bool txn_stamp_spilled_row(struct shard *shard, struct shard_txn *txn) {
    struct participants *participants = shard->participants;
    if (txn->awaits_retry) return false;
    lsm_set_class(shard->store->lsm, WORK_LONG);
    enum status status = writer_stamp_spilled(shard->fragments, txn->slot, 1);
    /* A repair waits for this commit, so the commit cannot wait for the repair. */
    if (status == STATUS_DAMAGED && lsm_may_repair(shard->store->lsm)) {
        status = writer_stamp_blind(shard->fragments, txn->slot);
        if (status == STATUS_OK)
            times_raise_history(&shard->times, txn_writer(shard, txn)->timestamp);
    }
    if (status == STATUS_NOT_CACHED) (void)shard_take_ticket(shard);
    if (status == STATUS_FULL) participant_await_eviction(shard);
    txn->awaits_retry = status == STATUS_DAMAGED;
    if (txn->awaits_retry && participants->damage_retry_us == 0)
        participants->damage_retry_us = shard->store->now_us + DAMAGE_RETRY_US;
    return status == STATUS_OK;
}

/* Returns false if the cleanup waits for room in the write buffer (L9), or for a spilled row. */
static bool txn_may_stamp(struct shard *shard, struct shard_txn *txn) {
    const struct writer_slot *writer = txn_writer(shard, txn);
    if (writer->state != WRITER_COMMITTED || writer->write_count == 0) return true;
    /* A large commit leaves the rest of the write buffer to small ones. They cannot starve it,
     * because their log soon makes the checkpoint late, and it then gets the share of bulk work. */
    enum lsm_pressure limit = LSM_STALLED;
    if (writer->write_count > shard->store->options.step_rows)
        limit = checkpoint_is_late(shard->store->checkpoint) ? LSM_PRESSED : LSM_SHARED;
    if (fragments_await_room(shard->fragments, limit) != STATUS_OK) return false;
    if (writer->spilled_count == 0) return true;
    return fragments_await_eviction(shard->fragments) == STATUS_OK &&
           txn_stamp_spilled_row(shard, txn);
}

bool participant_has_stamped(const struct shard *shard, uint64_t position) {
    LIST_EACH(link, &shard->participants->stamping) {
        const struct writer_slot *writer =
            txn_writer(shard, CONTAINER_OF(link, struct shard_txn, work_link));
        if (writer->state == WRITER_COMMITTED && writer->position <= position) return false;
    }
    return true;
}

bool participant_is_stamping_table(const struct shard *shard, uint32_t table_id) {
    LIST_EACH(link, &shard->participants->stamping) {
        if (txn_has_table(CONTAINER_OF(link, struct shard_txn, work_link), table_id)) return true;
    }
    return false;
}

uint32_t participant_stamping_count(const struct shard *shard) {
    uint32_t count = 0;
    LIST_EACH(link, &shard->participants->stamping) count++;
    return count;
}

bool participant_outruns_stamping(const struct shard *shard) {
    const struct lsm *lsm = shard->store->lsm;
    if (!participant_is_stamping(shard) || lsm_disk_usage(lsm).is_flush_failing) return false;
    return lsm_pressure(lsm) >= LSM_PRESSED || fragments_have_resolved_many(shard->fragments);
}

uint64_t participant_stamp_deadline(const struct shard *shard) {
    const struct participants *participants = shard->participants;
    return deadline_min(
        participants->damage_retry_us == 0 ? UINT64_MAX : participants->damage_retry_us,
        participants->eviction_retry_us == 0 ? UINT64_MAX : participants->eviction_retry_us);
}

void participant_stamp_on_deadline(struct shard *shard) {
    struct participants *participants = shard->participants;
    const uint64_t now_us = shard->store->now_us;
    if (now_us < participant_stamp_deadline(shard)) return;
    store_want_turn_end(shard->store);
    if (participants->eviction_retry_us <= now_us) participants->eviction_retry_us = 0;
    if (participants->damage_retry_us > now_us) return;
    participants->damage_retry_us = 0;
    LIST_EACH(link, &participants->stamping)
    CONTAINER_OF(link, struct shard_txn, work_link)->awaits_retry = false;
}

/* ---- the work ---- */

/* Returns the rows that one transaction's cleanup may use in a step while others have work. */
static uint32_t stamp_share(const struct shard *shard) { return shard->store->step_rows / 4 + 1; }

/* Returns the rows of a cleanup that may be done now. A large one is long work (JOB_STAMP). */
static uint32_t txn_stamp_budget(struct shard *shard, const struct shard_txn *txn,
                                 uint32_t usual_rows) {
    const bool is_small = txn_writer(shard, txn)->write_count <= JOB_SMALL_ROWS &&
                          lock_count_of(shard->locks, txn->slot) <= 4 * JOB_SMALL_ROWS;
    return is_small ? usual_rows
                    : job_budget(shard, JOB_STAMP, MIN(usual_rows, stamp_share(shard)));
}

/* Finishes up to `budget` row versions, and then releases the locks that are left. A version and
 * its lock count as one row of work. Returns true when nothing is left. */
static bool txn_stamp_rows(struct shard *shard, uint32_t slot, uint32_t budget) {
    const struct writer_slot *writer = writer_at(shard->writers, slot);
    uint64_t writes = writer->write_count, locks = lock_count_of(shard->locks, slot);
    uint64_t searched = fragments_search_work(shard->fragments);
    bool is_done = writer->state == WRITER_COMMITTED
                       ? fragment_commit(shard->fragments, slot, budget)
                       : fragment_undo(shard->fragments, slot, 0, budget);
    is_done = is_done && lock_release_all(shard->locks, slot, budget);
    uint64_t work = MAX(writes - writer->write_count, locks - lock_count_of(shard->locks, slot));
    work += fragments_search_work(shard->fragments) - searched;
    uint32_t *left = &shard->participants->work_left;
    *left -= (uint32_t)MIN(*left, work);
    return is_done;
}

/* Does some work for a transaction that is in no list. Returns true if it has freed it. */
static bool txn_stamp(struct shard *shard, struct shard_txn *txn, uint32_t budget) {
    CHECK(txn->machine.state == TXN_STAMPING);
    if (!txn_stamp_rows(shard, txn->slot, budget)) return false;
    if (txn_writer(shard, txn)->state != WRITER_COMMITTED) txn_wake_entry_waiters(shard, txn, 0);
    shard->is_collect_due = true;
    if (txn_is_anonymous(txn) || /* PARTICIPANT-STAMP-2 */
        fragments_can_collect(shard->fragments, shard->horizon.complete_below))
        store_want_turn_end(shard->store);
    txn_free(shard, txn);
    return true;
}

void txn_stamp_or_queue(struct shard *shard, struct shard_txn *txn) {
    if (txn->flow != FLOW_SYSTEM) txn_classify_job(shard, txn, JOB_STAMP);
    const uint32_t rows = txn_stamp_budget(shard, txn, stamp_share(shard));
    if (rows > 0 && txn_may_stamp(shard, txn) && txn_stamp(shard, txn, rows)) return;
    list_push_last(&shard->participants->stamping, &txn->work_link);
    store_want_turn_end(shard->store);
}

void txn_decide_quietly(struct shard *shard, struct shard_txn *txn, uint64_t timestamp,
                        uint64_t position) {
    machine_move(&txn->machine, TXN_STAMPING);
    if (txn->slot == WRITER_NONE) {
        txn_free(shard, txn);
        return;
    }
    if (timestamp != 0)
        writer_decide_commit(shard->writers, txn->slot, timestamp, position);
    else
        writer_decide_abort(shard->writers, txn->slot);
    (void)lock_cancel(shard->locks, txn->slot);
    branch_end_charges(shard, txn);
    txn_make_anonymous(shard, txn);
    list_push_last(&shard->participants->stamping, &txn->work_link);
    store_want_turn_end(shard->store);
}

static bool txn_has_unlocked(const struct shard *shard, const struct shard_txn *txn) {
    return txn_is_anonymous(txn) && lock_count_of(shard->locks, txn->slot) == 0;
}

/* An undo is quick and needs no disk, so its waiters are better off after it. Full write buffers
 * keep the locks too, because the next writer of each row would append that row (L9). */
static bool txn_unlocks_first(const struct shard *shard, const struct shard_txn *txn) {
    return txn_writer(shard, txn)->state == WRITER_COMMITTED && !txn_has_unlocked(shard, txn) &&
           lsm_pressure(shard->store->lsm) < LSM_STALLED;
}

/* Releases up to `budget` locks of a queued transaction, and returns how many. */
static uint32_t txn_unlock(struct shard *shard, struct shard_txn *txn, uint32_t budget) {
    const uint32_t count = (uint32_t)MIN((uint64_t)budget, lock_count_of(shard->locks, txn->slot));
    if (lock_release_all(shard->locks, txn->slot, budget)) txn_make_anonymous(shard, txn);
    shard->participants->work_left -= MIN(shard->participants->work_left, count);
    return count;
}

bool participant_unlock_decided(struct shard *shard) {
    uint32_t left = stamp_share(shard);
    LIST_EACH(link, &shard->participants->stamping) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, work_link);
        if (left > 0 && !txn_has_unlocked(shard, txn)) left -= txn_unlock(shard, txn, left);
        if (txn_has_unlocked(shard, txn)) continue;
        store_want_turn_end(shard->store);
        return false;
    }
    return true;
}

void participant_stamp(struct shard *shard) {
    struct participants *participants = shard->participants;
    if (!participant_is_stamping(shard)) return;
    shard->store->large_ending_us = shard->store->now_us;
    struct list paused;
    list_open(&paused);
    uint32_t rows = participants->work_left;
    /* The rest of the step is for the requests that are ready, or for the log of a backup. */
    if (!list_is_empty(&participants->requests.ready) || !shard_leads(shard))
        rows = MIN(rows, stamp_share(shard));
    const uint32_t kept = participants->work_left - rows;
    while (participants->work_left > kept && participant_is_stamping(shard)) {
        struct shard_txn *txn =
            CONTAINER_OF(list_pop_first(&participants->stamping), struct shard_txn, work_link);
        txn_classify_job(shard, txn, JOB_STAMP);
        rows = participants->work_left - kept;
        const bool unlocks = txn_unlocks_first(shard, txn);
        if ((!unlocks && (txn_awaits_eviction(shard, txn) || !txn_may_stamp(shard, txn))) ||
            (rows = txn_stamp_budget(shard, txn, rows)) == 0) {
            list_push_last(&paused, &txn->work_link);
            continue;
        }
        if (unlocks) txn_unlock(shard, txn, rows);
        if (unlocks || !txn_stamp(shard, txn, rows))
            list_push_last(&participants->stamping, &txn->work_link);
        if (shard->store->jobs.running != NULL) job_continue(shard, JOB_STAMP);
    }
    if (participant_is_stamping(shard)) store_want_turn_end(shard->store);
    list_append(&participants->stamping, &paused);
}

void participant_stamp_urgently(struct shard *shard) {
    struct list *stamping = &shard->participants->stamping;
    LIST_EACH(link, stamping) {
        struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, work_link);
        if (!txn_may_stamp(shard, txn)) continue;
        list_remove(link);
        if (!txn_stamp(shard, txn, shard->store->step_rows)) list_push_last(stamping, link);
        return;
    }
}

void participant_stamp_on_tree(struct shard *shard) {
    LIST_EACH(link, &shard->participants->stamping)
    (void)txn_may_stamp(shard, CONTAINER_OF(link, struct shard_txn, work_link));
}
