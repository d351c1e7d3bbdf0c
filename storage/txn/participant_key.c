/* participant_key.c: the locks on keys that have no row, and on keys that an insert finds taken.
 *
 * A lock is named by a key, so a key without a row (a vacant key) can be locked like a row. InnoDB
 * has no record to lock there, and an exclusive lock would make statements wait, and deadlock,
 * where InnoDB lets them run. So the lock mode depends on whether the key has a row:
 *
 *   (PARTICIPANT-KEY-1) A search locks a vacant key in shared mode. Like a gap lock, this blocks
 *       inserts but not other searches. READ COMMITTED does not lock the key at all.
 *   (PARTICIPANT-KEY-2) An insert locks a key in shared mode unless the key is vacant, because a
 *       duplicate only reads the row. The insert stops there, and locks no later key.
 *   (PARTICIPANT-KEY-3) An insert that is undone releases the lock on its key. Only the shared lock
 *       of an earlier search stays. The same holds for any undone write to an index table. The
 *       restored entry needs no lock, because the row that it points to stays locked.
 *   (PARTICIPANT-KEY-4) An upsert that updates another row instead of inserting its own keeps a
 *       shared lock on the vacant primary key, as a search does.
 *
 * A key may gain or lose its row while a request waits for it. The request then releases the lock
 * that it was granted and requests the right mode. Two inserts that wait for a rollback therefore
 * do not deadlock over their shared locks, as they do on InnoDB.
 */
#include "storage/txn/run.h"

/* Returns whether the running request has waited for this lock, in any mode. */
static bool has_waited_for(const struct run *run, struct lock_name name) {
    const struct awaited_lock *awaited = &run->txn->awaited;
    const struct message *message = run->message;
    const bool is_invited = /* It repeats a request that has waited (M3). */
        message->header.kind == MESSAGE_WRITE && message->write.resend == RESEND_INVITED;
    return (run->request != NULL || is_invited) &&
           awaited->request_number == run->txn->request_count &&
           awaited->name.table_id == name.table_id && awaited->name.key_hash == name.key_hash;
}

void txn_give_back_awaited(struct run *run, const struct txn_lock *lock) {
    struct awaited_lock *awaited = &run->txn->awaited;
    if (!has_waited_for(run, lock->name) || awaited->mode == lock->mode) return;
    lock_release_unneeded(run->shard->locks, lock->name, run->txn->slot);
    awaited->request_number = 0;
}

/* Makes a lock count as granted without a wait, if the request waited only for transactions that
 * were already committing or rolling back. Under READ COMMITTED, InnoDB unlocks a row that the
 * filter rejects, unless the search had to wait for it. InnoDB would not have waited here, because
 * the holder's client may already have had its answer. */
static void forget_wait_for_ending(struct run *run, struct lock_name name) {
    struct awaited_lock *awaited = &run->txn->awaited;
    if (!has_waited_for(run, name) || awaited->blocker_stage == BLOCKER_OPEN) return;
    lock_forget_wait(run->shard->locks, name, run->txn->slot);
    awaited->blocker_stage = BLOCKER_OPEN;
}

void txn_choose_search_lock(struct run *run, const struct shard_table *table,
                            const struct fragment_key *key, uint8_t read_flags,
                            struct txn_lock *lock_io) {
    /* Only a search gets a weaker lock on a key without a row. Other locking reads look a key up in
     * order to insert it, so they keep their lock mode. */
    bool is_search = (read_flags & (READ_LOCK_RANGES | READ_RELEASE_FILTERED)) != 0 ||
                     lock_io->wait_policy == WAIT_SKIP_LOCKED;
    if (!is_search) return;
    if (fragment_key_is_vacant(table->fragment, key))
        lock_io->mode = (read_flags & READ_LOCK_RANGES) != 0 ? LOCK_SHARED : LOCK_NONE;
    if (run->txn == NULL) return;
    /* Release a lock that was granted in another mode after a wait. Otherwise two searches that
     * waited in shared mode for a key that has since got a row would both upgrade to exclusive, and
     * deadlock. */
    txn_give_back_awaited(run, lock_io);
    if ((read_flags & READ_RELEASE_FILTERED) != 0) forget_wait_for_ending(run, lock_io->name);
}

/* Returns whether a key that the transaction has locked exclusively has a row, so that inserting it
 * is a duplicate. It returns false if the same request contains an earlier DELETE, because that
 * DELETE is not applied yet and may remove the row. */
static bool is_own_duplicate(const struct run *run, const struct shard_table *table,
                             const struct fragment_key *key) {
    struct version_view view = version_view_newest();
    struct version_read read;
    view.writer = run->txn->slot;
    return !run->has_tombstone &&
           fragment_read(table->fragment, key, &view, &read) == VERSION_VISIBLE;
}

bool txn_lock_duplicate(struct run *run, const struct shard_table *table,
                        const struct fragment_key *key, const struct txn_lock *exclusive,
                        enum lock_outcome *outcome_out) {
    if (fragment_key_is_vacant(table->fragment, key)) {
        txn_give_back_awaited(run, exclusive);
        return false;
    }
    struct txn_lock shared = *exclusive;
    shared.mode = LOCK_SHARED;
    txn_give_back_awaited(run, &shared);
    if (txn_row_lock_mode(run, table, key) == LOCK_EXCLUSIVE) {
        *outcome_out = LOCK_GRANTED;
        return is_own_duplicate(run, table, key);
    }
    /* A tentative request (lock_round != 0) takes its locks without waiting and may give them all
     * back. All of them must have the same mode, so it cannot take this shared lock and is refused
     * (X15). The SQL daemon then releases those locks, writes the earlier rows, and sends this row
     * alone. */
    bool is_tentative = run->message->write.lock_round != 0;
    *outcome_out = is_tentative ? LOCK_REFUSED : txn_lock_row(run, table, key, &shared);
    if (*outcome_out != LOCK_GRANTED) return true;
    const struct version_view newest = version_view_newest();
    struct version_read read;
    return fragment_read(table->fragment, key, &newest, &read) == VERSION_VISIBLE;
}

bool txn_undo_writes(struct shard *shard, struct shard_txn *txn, uint32_t request_number,
                     uint32_t budget) {
    bool is_done = false;
    const uint64_t work_end = fragments_search_work(shard->fragments) + budget;
    for (uint32_t count = 0; !is_done && count + fragments_search_work(shard->fragments) < work_end;
         count++) {
        struct lock_name name;
        bool unlocks = fragment_undo_unlocks(shard->fragments, txn->slot, request_number,
                                             &name.table_id, &name.key_hash);
        is_done = fragment_undo(shard->fragments, txn->slot, request_number, 1);
        if (unlocks) lock_release_undone(shard->locks, name, txn->slot);
    }
    return is_done;
}
