/* participant_scan_lock.c: what a locking scan does with each row.
 *
 *     lock the key -> read the newest version -> recheck the entry -> filter -> accept
 *
 * A lookup of a primary key locks the key even if it has no row (participant_key.c). A scan treats
 * index entries as candidates and rechecks each under the row's lock, so it returns a row once even
 * if the row's entry changes. participant_range.c locks the ranges that a scan has passed. An
 * escalated scan locks each row like any other, and then lets a range replace the lock (X12a).
 *
 * In an inverted index, the scan keeps a row's lock from its first entry on, so that the later
 * entries cannot disappear.
 *
 * A scan for expired rows checks a row before it locks it too, so that it never waits for a live
 * row, and never delays the writers of one (X17).
 */
#include "base/planted.h"
#include "storage/rows/lock_view.h"
#include "storage/state/rows.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/participant_scan_private.h"

enum scan_stop position_scan_locked(struct position_scan *scan, enum lock_outcome outcome,
                                    bool *skip_out) {
    CHECK(scan->lock_mode != LOCK_NONE);
    *skip_out = false;
    switch (outcome) {
    case LOCK_GRANTED: return SCAN_STOP_NONE;
    case LOCK_QUEUED:
        if (!scan->has_progress) return SCAN_STOP_LOCK;
        /* Return the rows found so far, and let the next request wait (PARTICIPANT-3). */
        lock_cancel(scan->run->shard->locks, scan->run->txn->slot);
        return SCAN_STOP_FULL;
    case LOCK_REFUSED:
        *skip_out = scan->wait_policy == WAIT_SKIP_LOCKED;
        if (*skip_out) return SCAN_STOP_NONE;
        return scan->reports_locks ? SCAN_STOP_LOCKED : scan_fail(scan, STATUS_LOCK_NOWAIT);
    case LOCK_FULL: return scan_fail(scan, STATUS_FULL);
    }
    UNREACHABLE();
}

/* Returns whether the scan certainly rejects the version of the row that `view` sees. If the filter
 * accepts the whole row, the row is stored in *accepted_out. It sets *stop_out if the scan must
 * stop before it can tell. */
static bool scan_rejects_version(struct position_scan *scan, const struct fragment_key *key,
                                 const struct version_view *view, struct slice *accepted_out,
                                 enum scan_stop *stop_out) {
    bool accepts = true;
    struct version_read read;
    switch (fragment_read(scan->table->fragment, key, view, &read)) {
    case VERSION_MUST_WAIT: return false;
    case VERSION_ABSENT: return true;
    case VERSION_VISIBLE: break;
    }
    struct slice row = version_row(read.version);
    if (scan_expiry_rejects(scan, row)) return true;
    if (row_is_local_stub(row)) {
        const bool is_shown = (scan->lock_flags & READ_WITH_LOCK_HASH) != 0;
        const uint64_t cuts = is_shown ? LOCAL_CUTS_ALL : fill_filter_cuts(scan, row);
        *stop_out = fill_scanned_row(scan, key->bytes, cuts, &row);
        if (*stop_out != SCAN_STOP_NONE) return false;
    }
    if (row_is_part(row) || (scan->has_filter && scan_cannot_filter(scan, row))) return false;
    if (scan->has_filter && program_accepts(scan->program_run, row, &accepts) != STATUS_OK)
        return false;
    if (accepts && !row_is_stub(row)) *accepted_out = row;
    return !accepts;
}

/* Returns whether a semi-consistent read may skip a locked row, because the filter rejects its last
 * committed version. An UPDATE under READ COMMITTED would release such a row anyway. A prepared
 * writer may already have committed in another shard, so its version must be rejected too. */
static bool scan_passes_held(struct position_scan *scan, const struct fragment_key *key,
                             enum scan_stop *stop_out) {
    if (!scan->is_semi_consistent) return false;
    struct version_read read;
    if (fragment_read(scan->table->fragment, key, &scan->view, &read) != VERSION_MUST_WAIT)
        return scan_rejects_version(scan, key, &scan->view, &scan->locked_row, stop_out);
    const struct version_view if_aborted = version_view_snapshot(SNAPSHOT_DECIDED);
    struct version_view if_committed = version_view_newest();
    if_committed.writer = read.writer;
    struct slice accepted;
    return scan_rejects_version(scan, key, &if_aborted, &accepted, stop_out) &&
           scan_rejects_version(scan, key, &if_committed, &accepted, stop_out);
}

static enum scan_stop scan_probe_key(struct position_scan *scan, const struct txn_lock *lock,
                                     const struct fragment_key *key, bool *skip_out) {
    const enum lock_outcome outcome = position_scan_probe_row(scan, key, SLICE_EMPTY, lock->mode);
    enum scan_stop stop = SCAN_STOP_NONE;
    *skip_out = outcome == LOCK_REFUSED &&
                (scan->wait_policy == WAIT_SKIP_LOCKED || scan_passes_held(scan, key, &stop));
    if (stop != SCAN_STOP_NONE) return stop;
    return outcome == LOCK_GRANTED || *skip_out ? SCAN_STOP_NONE : SCAN_STOP_LOCKED;
}

static enum scan_stop scan_lock_key(struct position_scan *scan, const struct lock_name *name,
                                    const struct fragment_key *key, bool *skip_out) {
    struct shard *shard = scan->run->shard;
    struct txn_lock lock = {*name, scan->lock_mode, scan->wait_policy, scan->lock_wait_ms};
    scan->locked_row = SLICE_EMPTY;
    *skip_out = false;
    if (scan->position_kind == POSITION_POINTS && scan->ordinal == 0) {
        if ((scan->lock_flags & (READ_INSERT_INTENTION | READ_PROBE)) == READ_INSERT_INTENTION) {
            enum lock_outcome gap = txn_pass_insert_intention(scan->run, scan->table, key, &lock);
            if (gap != LOCK_GRANTED) return position_scan_locked(scan, gap, skip_out);
        }
        /* A shared lock suffices for a key that is not inserted after all
         * (PARTICIPANT-KEY-4). */
        if ((scan->lock_flags & (READ_INSERT_ABANDONED | READ_PROBE)) == READ_INSERT_ABANDONED &&
            fragment_key_is_vacant(scan->table->fragment, key))
            lock_downgrade(shard->locks, *name, scan->run->txn->slot);
        txn_choose_search_lock(scan->run, scan->table, key, scan->flags, &lock);
        *skip_out = lock.mode == LOCK_NONE;
        if (*skip_out) return SCAN_STOP_NONE;
    }
    if (scan_is_probe(scan))
        return scan->is_row_cold ? SCAN_STOP_NONE : scan_probe_key(scan, &lock, key, skip_out);
    enum lock_outcome outcome = scan->is_row_cold
                                    ? txn_lock(scan->run, &lock)
                                    : txn_lock_row(scan->run, scan->table, key, &lock);
    /* A wait at a gate counts as a request, so that the row stays locked like any awaited one. */
    const struct lock_name *gated = &scan->run->txn->gated_row;
    if (outcome == LOCK_GRANTED && gated->table_id == name->table_id &&
        gated->key_hash == name->key_hash)
        outcome = txn_lock(scan->run, &lock);
    bool is_held = outcome != LOCK_GRANTED && outcome != LOCK_FULL;
    enum scan_stop stop = SCAN_STOP_NONE;
    *skip_out = is_held && scan_passes_held(scan, key, &stop);
    if (!*skip_out && stop == SCAN_STOP_NONE) return position_scan_locked(scan, outcome, skip_out);
    (void)lock_cancel(shard->locks, scan->run->txn->slot);
    return stop;
}

#define KEYS_BYTES_A_ROW 1024 /* examining this many bytes of a row's keys costs one row of work */

bool scan_leaves_for_later(struct position_scan *scan, const struct fragment_row *row) {
    const struct fragment_ranges ranges = {scan->range, scan->reader};
    uint32_t *left = &scan->run->shard->participants->work_left;
    if (!scan->is_inverted) return false;
    bool is_of_one_key = row->entry.size == scan->range.lower.size + row->key.size;
    if (reader_left(&scan->reader) > 0 || !is_of_one_key)
        *left -= (uint32_t)MIN(*left, row->row.size / KEYS_BYTES_A_ROW);
    return fragment_row_recurs(scan->table->fragment, scan->ordinal, row, &ranges);
}

/* Returns whether the scan locks the entries of a secondary index instead of their rows. No
 * range can stand for such locks, so an escalated scan locks the rows. */
static bool scan_locks_entries(const struct position_scan *scan) {
    return (scan->lock_flags & READ_ENTRY_SUFFICES) != 0 && scan->ordinal != 0 &&
           scan->escalation == ESCALATION_NONE &&
           fragment_schema_of(scan->table->fragment)->definition->foreign_key_count > 0;
}

/* Locks the index entry of a row that the scan has found (participant_entry.c). */
static enum scan_stop scan_lock_entry(struct position_scan *scan, const struct fragment_key *key,
                                      bool *skip_out) {
    const struct txn_lock lock = {txn_entry_lock_name(scan->table, key, scan->ordinal),
                                  scan->lock_mode, scan->wait_policy, scan->lock_wait_ms};
    if (scan_is_probe(scan)) return SCAN_STOP_NONE;
    return position_scan_locked(scan, txn_lock(scan->run, &lock), skip_out);
}

/* Returns whether a scan that locks entries need not wait for the row, because the row's writer
 * leaves this entry unchanged. */
static bool scan_trusts_entry(struct position_scan *scan, const struct fragment_key *key,
                              struct slice entry) {
    if (scan->is_row_cold ||
        position_scan_probe_row(scan, key, SLICE_EMPTY, scan->lock_mode) != LOCK_REFUSED)
        return false;
    struct version_view views[] = {scan->view, scan->view};
    views[1].is_dirty = true;
    for (uint32_t i = 0; i < ARRAY_COUNT(views); i++) {
        struct version_read read;
        if (fragment_read(scan->table->fragment, key, &views[i], &read) != VERSION_VISIBLE ||
            !fragment_entry_matches(scan->table->fragment, scan->ordinal, version_row(read.version),
                                    entry, scan->run->out->arena))
            return false;
    }
    return true;
}

/* Returns whether a locking scan must wait because the row is moving to another shard (E5). */
static bool scan_is_held(const struct position_scan *scan, struct slice key) {
    return scan->run->scope != NULL && !scan_is_probe(scan) &&
           !bucket_use_enter(scan->run, fragment_bucket_of(scan->table->layout, key));
}

bool scan_passes_live(const struct position_scan *scan, struct slice key_bytes, struct slice seen) {
    if (scan->expiry.kind != EXPIRY_EXPIRED_ROWS) return false;
    if (seen.size > 0) return scan_expiry_rejects(scan, seen);
    const struct fragment_key key = fragment_key_of(key_bytes);
    struct version_read read;
    switch (fragment_read(scan->table->fragment, &key, &scan->view, &read)) {
    case VERSION_MUST_WAIT: return false;
    case VERSION_ABSENT: return true;
    case VERSION_VISIBLE: break;
    }
    return scan_expiry_rejects(scan, version_row(read.version));
}

/* Reads a loaded row under its lock. *row_out is empty unless the row still has the entry. */
static enum scan_stop scan_read_locked(struct position_scan *scan, const struct fragment_key *key,
                                       struct slice entry, struct slice *row_out) {
    const struct fragment *fragment = scan->table->fragment;
    const struct lock_name name = {scan->table->table_id, key->hash};
    struct version_read read;
    *row_out = SLICE_EMPTY;
    switch (fragment_read(fragment, key, &scan->view, &read)) {
    case VERSION_MUST_WAIT: return scan_wait_outcome(scan, read.writer);
    case VERSION_ABSENT:
        if (!scan_is_probe(scan))
            lock_note_vacant(scan->run->shard->locks, name, scan->run->txn->slot);
        return SCAN_STOP_NONE;
    case VERSION_VISIBLE: break;
    }
    const struct slice row = version_row(read.version);
    if (row_is_part(row)) return SCAN_STOP_NONE;
    if (scan->ordinal == 0 ||
        fragment_entry_matches(fragment, scan->ordinal, row, entry, scan->run->out->arena))
        *row_out = row;
    return SCAN_STOP_NONE;
}

/* Records why the scan has queued for the lock of a row. */
static void scan_note_wait(const struct position_scan *scan, const struct fragment_key *key,
                           struct slice entry) {
    txn_note_awaited_row(scan->run->txn, key->bytes);
    if (!scan->is_row_cold)
        txn_note_awaited_entry(scan->run, scan->table, scan->ordinal, key, entry);
}

/* Passes a row that keeps no lock. */
static enum scan_stop scan_skip_row(struct position_scan *scan, struct slice entry) {
    if (scan->escalation != ESCALATION_RUNS) return SCAN_STOP_NONE;
    const enum status status = position_scan_end_run(scan, entry);
    return status == STATUS_OK ? SCAN_STOP_NONE : scan_fail(scan, status);
}

enum scan_stop scan_locked_key(struct position_scan *scan, struct fragment_row row) {
    CHECK(row.key.size > 0);
    if (scan_is_held(scan, row.key)) return scan->has_progress ? SCAN_STOP_FULL : SCAN_STOP_BUCKET;
    struct fragment_key key = fragment_key_of(row.key);
    struct lock_name name = {scan->table->table_id, key.hash};
    bool skip = false, kept = false;
    const bool locks_entry = scan_locks_entries(scan);
    enum scan_stop stop = locks_entry && scan_trusts_entry(scan, &key, row.entry)
                              ? SCAN_STOP_NONE
                              : scan_lock_key(scan, &name, &key, &skip);
    if (stop == SCAN_STOP_LOCK) scan_note_wait(scan, &key, row.entry);
    if (skip) return scan_skip_row(scan, row.entry);
    if (stop == SCAN_STOP_NONE && !scan->is_row_cold)
        stop = scan_read_locked(scan, &key, row.entry, &row.row);
    if (stop != SCAN_STOP_NONE) return stop;
    scan->is_row_written = false;
    if (row.row.size > 0 && locks_entry) stop = scan_lock_entry(scan, &key, &skip);
    if (row.row.size > 0 && stop == SCAN_STOP_NONE && !skip) {
        scan->has_met = true;
        kept = scan_leaves_for_later(scan, &row);
        if (!kept) stop = scan_filter_row(scan, row.key, row.row, &kept);
    }
    if (scan_is_probe(scan)) return stop;
    /* Release a lock that is not needed. A row that did not fit into the reply or into memory is
     * locked again when the scan resumes. Under READ COMMITTED, a row that the filter rejects keeps
     * no lock. An entry's lock replaces that of its row. */
    bool is_unneeded = stop == SCAN_STOP_FULL || stop == SCAN_STOP_LOAD || (kept && locks_entry) ||
                       (!kept && (scan->flags & READ_RELEASE_FILTERED) != 0);
    if (is_unneeded) lock_release_rejected(scan->run->shard->locks, name, scan->run->txn->slot);
    if (stop != SCAN_STOP_NONE && stop != SCAN_STOP_LIMIT) return stop;
    if (scan->escalation != ESCALATION_NONE && !scan->is_row_written) {
        if (is_unneeded) return scan_skip_row(scan, row.entry);
        const enum status status = position_scan_escalate(scan, &key);
        if (status != STATUS_OK) return scan_fail(scan, status);
    }
    if (scan->locked_rows.bytes_max > 0 && !scan->is_row_cold)
        locked_rows_add(&scan->locked_rows, scan->run, scan->table, &key);
    return stop;
}
