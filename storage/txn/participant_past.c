/* participant_past.c: decides whether the sorted files can serve a read of a restore point.
 *
 *     is the point kept? -> wait for outcomes -> wait for stamping -> wait for a flush -> read
 *
 * The three waits happen once for each newer point, because no later commit can fall below it (T2).
 */
#include "storage/txn/participant_past.h"

#include "base/planted.h"
#include "storage/lsm/lsm.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/state/rows.h"

#define FREEING_US 10000000 /* The time that compactions get to free the space of the history. */

static enum status point_check(const struct shard *shard, const struct shard_table *table,
                               uint64_t point) {
    const struct store_past *past = &shard->store->past;
    if (past->points.below == 0 || past->serial < shard->past.serial) return STATUS_BUSY;
    if (point < shard->past.repaired_below ||
        fragment_index_health(table->fragment) != INDEXES_SOUND)
        return STATUS_SNAPSHOT_ENDED;
    if (point < shard->past.moved_below && table->layout->is_movable && !PLANTED(READ_MOVED_PAST))
        return STATUS_SNAPSHOT_ENDED;
    const bool is_kept =
        point >= past->points.below ||
        timestamps_have(past->points.timestamps, past->points.count, point, point + 1);
    return is_kept ? STATUS_OK : STATUS_SNAPSHOT_ENDED;
}

/* Returns a transaction whose rows the point may include, and which the tree does not have yet. */
static const struct shard_txn *txn_unfinished_at(const struct shard *shard, uint64_t point) {
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state < TXN_COMMITTING || txn->slot == WRITER_NONE) continue;
        const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
        if (writer->state != WRITER_ABORTED && writer->timestamp <= point) return txn;
    }
    return NULL;
}

enum status participant_admit_past(struct run *run, const struct shard_table *table,
                                   struct run_end *wait_out) {
    struct shard *shard = run->shard;
    struct shard_past *past = &shard->past;
    const struct read *read = &run->message->read;
    /* A scan for the rows of a later commit needs the versions of that commit in the files too. */
    const uint64_t point = MAX(read->snapshot, read->changed_at);
    enum status status = point_check(shard, table, read->snapshot);
    if (status == STATUS_OK) status = point_check(shard, table, point);
    if (status != STATUS_OK) return status;
    if (past->generation != 0 && lsm_flushed(shard->tree).generation >= past->generation) {
        past->flushed = past->awaited;
        past->generation = 0;
    }
    if (point <= past->flushed || PLANTED(READ_UNFLUSHED_PAST)) return STATUS_OK;
    const struct shard_txn *txn = past->generation != 0 ? NULL : txn_unfinished_at(shard, point);
    if (txn != NULL && txn->machine.state != TXN_STAMPING) {
        *wait_out = (struct run_end){RUN_WAIT_OUTCOME, txn->slot};
        return STATUS_END;
    }
    if (txn == NULL && past->generation == 0) {
        past->awaited = point;
        past->generation = lsm_want_flush(shard->tree);
    }
    *wait_out = run_throttled(run);
    return STATUS_END;
}

bool write_awaits_past(const struct run *run) {
    const struct store_common *store = run->shard->store;
    if (!store->disks.own.is_low && !store->disks.is_any_full) return false;
    const uint64_t since_us = run->request == NULL ? 0 : run->request->throttled_us;
    return store->past.large_us != 0 && store->now_us < store->past.large_us + FREEING_US &&
           (since_us == 0 || store->now_us < since_us + FREEING_US);
}
