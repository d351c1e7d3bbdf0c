/* participant_scan.c: key lookups and index range scans, with or without row locks.
 *
 *     non-locking:  read the visible version                              -> filter -> accept
 *     locking:      lock the key -> read the newest -> recheck the entry  -> filter -> accept
 *
 * A lookup of a primary key uses the hash index, and locks the key even if it has no row
 * (participant_key.c). A lookup in another index scans the entries that begin with the key. A
 * locking scan treats index entries as candidates and rechecks each under the row's lock, so it
 * returns a row once even if the row's entry changes. participant_range.c locks the ranges that a
 * scan has passed. An escalated scan locks each row like any other, and then lets a range replace
 * the lock (X12a).
 *
 * An inverted index has several entries for a row, and the scan returns the row at its last
 * matching entry. A locking scan keeps the row's lock from the first entry on, so that the later
 * entries cannot disappear.
 *
 * The filter begins with the expiry of the row (X17). A scan for expired rows checks a row before
 * it locks it too, so that it never waits for a live row, and never delays the writers of one.
 *
 * Each step has a budget of rows, and a work budget for the pushed-down program. The scan starts no
 * row after step_work is spent, and abandons a row at twice that. The SQL daemon then evaluates
 * that row, because it can yield in the middle of an expression.
 */
#include "storage/txn/participant_scan.h"

#include "base/planted.h"
#include "base/work_budget.h"
#include "storage/rows/lock_view.h"
#include "storage/state/rows.h"
#include "storage/txn/bucket_use.h"
#include "storage/txn/participant_fill.h"

#define SCAN_BATCH_ROWS PROGRAM_BATCH_ROWS
/* The program runs row by row for a smaller batch, and until the scan has met this many rows. */
#define VECTOR_ROWS_MIN     6
#define VECTOR_EXAMINED_MIN 32

enum status position_scan_program(struct position_scan *scan, struct slice program_bytes,
                                  struct slice parameters) {
    CHECK(scan->table != NULL);
    struct run *run = scan->run;
    if (scan->program_arena == NULL) scan->program_arena = run->out->arena;
    enum status status =
        table_program_open(&run->shard->schema, scan->table, program_bytes, &scan->program);
    if (status != STATUS_OK || scan->program == NULL) return status;
    scan->has_filter = program_has_filter(scan->program);
    /* The stored row of an index table may lack its strings (row/format/entry_row.h). */
    if (scan->has_filter && scan->table->layout->is_index_table) return STATUS_INVALID;
    if (scan->program_run == NULL) {
        /* The run borrows its strings, and the message does not outlast the step. */
        if (scan->program_arena != run->out->arena)
            parameters = arena_copy(scan->program_arena, parameters);
        status = program_start_encoded(scan->program, parameters, scan->program_arena,
                                       &scan->program_run);
        if (status != STATUS_OK) return status;
    }
    program_begin_step(scan->program_run, scan->program, run->out->arena);
    struct work_budget *work_budget = program_work(scan->program_run);
    work_budget->limit = 2 * (uint64_t)run->shard->store->options.step_work;
    scan->work_budget = work_budget;
    scan->work_max = work_budget->limit / 2;
    if (run->job_rows != 0)
        scan->work_max = scan->work_max * run->job_rows / run->shard->store->options.step_rows + 1;
    return STATUS_OK;
}

/* Skips the keys or ranges before the current one. Returns false if the request has fewer. */
static bool positions_skip(struct position_scan *scan) {
    struct slice point;
    struct pack_range range;
    (void)reader_take(&scan->reader, scan->mark.offset);
    for (uint32_t i = scan->mark.position; i < scan->position; i++) {
        bool there = scan->position_kind == POSITION_POINTS ? unpack_point(&scan->reader, &point)
                                                            : unpack_range(&scan->reader, &range);
        if (!there) return false;
    }
    scan->mark =
        (struct position_mark){scan->position, scan->positions.size - reader_left(&scan->reader)};
    return true;
}

enum status position_scan_open(struct position_scan *scan, struct slice resume,
                               struct slice until) {
    CHECK(scan->accept != NULL);
    scan->entry = scan->fill.bytes = buffer_of(scan->run->out->arena);
    scan->reader = reader_of(scan->positions);
    scan->position = 0;
    scan->has_cold_rows = fragment_has_cold_rows(scan->table->fragment);
    if (scan->position_kind > POSITION_RANGES) return STATUS_INVALID;
    if (!expiry_filter_fits(&scan->expiry, scan->table->layout->row)) return STATUS_INVALID;
    scan->is_inverted =
        scan->ordinal > 0 && fragment_is_inverted(scan->table->fragment, scan->ordinal);
    bool is_usable = scan->position_kind == POSITION_RANGES &&
                     (scan->flags & (READ_DESCENDING | READ_WITH_KEYS)) == 0;
    if (scan->is_inverted && !is_usable) return STATUS_INVALID;
    scan->until = (struct position_cursor){UINT32_MAX, SLICE_EMPTY};
    if (until.size > 0 && until.size < 4) return STATUS_CORRUPT;
    if (until.size > 0)
        scan->until =
            (struct position_cursor){load_le32(until.data), slice_part(until, 4, until.size)};
    if (resume.size == 0) return STATUS_OK;
    if (resume.size < 4) return STATUS_CORRUPT;
    scan->position = load_le32(resume.data);
    if (resume.size > 4) buffer_append(&scan->entry, slice_part(resume, 4, resume.size));
    scan->is_resumed = scan->position > 0 || scan->entry.size > 0;
    if (scan->entry.size > 0 && (scan->row_limit == 0 || scan->row_limit >= LONG_RANGE_ENTRIES))
        scan->range_length = LONG_RANGE_ENTRIES;
    return positions_skip(scan) ? STATUS_OK : STATUS_CORRUPT;
}

uint32_t position_scan_examined(const struct position_scan *scan) {
    /* Do not count a dry run's rows, because the locking read that follows counts them. */
    return (scan->lock_flags & READ_PROBE) != 0 ? 0 : scan->examined;
}

struct slice position_scan_resume(const struct position_scan *scan) {
    struct buffer resume = buffer_of(scan->run->out->arena);
    buffer_append_le32(&resume, scan->position);
    if (scan->entry.size > 0) buffer_append(&resume, buffer_slice(&scan->entry));
    CHECK(resume.size == 4 + scan->entry.size);
    return buffer_slice(&resume);
}

static enum scan_stop scan_fail(struct position_scan *scan, enum status status) {
    CHECK(status != STATUS_OK);
    scan->status = status;
    return SCAN_STOP_FAILED;
}

static enum scan_stop scan_wait_outcome(struct position_scan *scan, uint32_t writer) {
    CHECK(writer != WRITER_NONE);
    scan->waits_for = writer;
    return SCAN_STOP_OUTCOME;
}

static inline bool scan_is_over_work_budget(const struct position_scan *scan) {
    return scan->work_budget != NULL && scan->work_budget->spent >= scan->work_max;
}

/* Charges one row to the step's budget. Returns whether the scan must stop before that row. */
static bool scan_is_spent(struct position_scan *scan) {
    if (scan_is_over_work_budget(scan)) return true;
    uint32_t *left = &scan->run->shard->participants->work_left;
    if (*left > 0) {
        (*left)--;
        return false;
    }
    return scan->has_progress;
}

/* Returns whether the filter needs a long value that is stored apart from the row. The row itself
 * (a stub) then has only a prefix of that value. */
static inline bool scan_cannot_filter(const struct position_scan *scan, struct slice row) {
    return row_is_stub(row) && stub_lacks_used_value(row, scan->program, SECTION_FILTER);
}

static inline bool scan_expiry_rejects(const struct position_scan *scan, struct slice row) {
    return scan->expiry.kind != EXPIRY_ALL_ROWS &&
           (row_is_part(row) || expiry_rejects(&scan->expiry, scan->table->layout->row, row));
}

static inline enum scan_stop scan_accept(struct position_scan *scan, struct slice key,
                                         struct slice row) {
    if (scan->expiry.kind == EXPIRY_LIVE_ROWS && scan->lock_mode != LOCK_NONE) {
        const int64_t value = expiry_value_of(scan->table->layout->row, row, scan->expiry.column);
        if (expiry_is_before(value, scan->expiry_min)) scan->expiry_min = value;
    }
    const enum scan_stop stop = scan->accept(scan, key, row);
    if (stop != SCAN_STOP_NONE) scan->examined--; /* The next request meets the row again. */
    return stop;
}

/* Applies the filter to a visible row, and passes the row to `accept` if it qualifies. A row that
 * the filter cannot evaluate is passed on too, but does not count towards the row limit. */
static inline enum scan_stop scan_filter_row(struct position_scan *scan, struct slice key,
                                             struct slice row, bool *kept_out) {
    CHECK(key.size > 0);
    *kept_out = !scan_expiry_rejects(scan, row);
    if (!*kept_out) return SCAN_STOP_NONE;
    struct slice filled = row;
    if (scan->has_filter && row_is_local_stub(row)) {
        const enum scan_stop stop =
            fill_scanned_row(scan, key, fill_filter_cuts(scan, row), &filled);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    scan->examined++;
    if (scan->has_filter) {
        enum status status = scan_cannot_filter(scan, filled)
                                 ? STATUS_BUSY
                                 : program_accepts(scan->program_run, filled, kept_out);
        scan->is_unfiltered = status == STATUS_BUSY;
        if (scan->is_unfiltered) return scan_accept(scan, key, row);
        if (status != STATUS_OK) return scan_fail(scan, status);
        if (!*kept_out) return SCAN_STOP_NONE;
    }
    enum scan_stop stop = scan_accept(scan, key, row);
    if (stop != SCAN_STOP_NONE) return stop;
    scan->accepted++;
    scan->has_enough = (scan->flags & READ_ONE_OF_EACH) != 0;
    return scan->row_limit != 0 && scan->accepted == scan->row_limit ? SCAN_STOP_LIMIT
                                                                     : SCAN_STOP_NONE;
}

/* ---- locked rows ---- */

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

static inline bool scan_is_probe(const struct position_scan *scan) {
    return (scan->lock_flags & READ_PROBE) != 0;
}

static inline bool scan_takes_locks(const struct position_scan *scan) {
    return scan->lock_mode != LOCK_NONE && !scan_is_probe(scan);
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

/* Returns whether the scan will meet this row again at a later entry of an inverted index
 * (FRAGMENT-INVERTED-2). */
static bool scan_leaves_for_later(struct position_scan *scan, const struct fragment_row *row) {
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

/* Returns whether a scan for expired rows need not lock the row with this key. `seen` is the row if
 * the caller has read it already, and is otherwise empty. */
static bool scan_passes_live(const struct position_scan *scan, struct slice key_bytes,
                             struct slice seen) {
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

/* Passes a row that keeps no lock. */
static enum scan_stop scan_skip_row(struct position_scan *scan, struct slice entry) {
    if (scan->escalation != ESCALATION_RUNS) return SCAN_STOP_NONE;
    const enum status status = position_scan_end_run(scan, entry);
    return status == STATUS_OK ? SCAN_STOP_NONE : scan_fail(scan, status);
}

/* Locks and reads one row, and filters it if it still has its index entry. A primary key lookup
 * sets only the key. */
static enum scan_stop scan_locked_key(struct position_scan *scan, struct fragment_row row) {
    CHECK(row.key.size > 0);
    if (scan_is_held(scan, row.key)) return scan->has_progress ? SCAN_STOP_FULL : SCAN_STOP_BUCKET;
    struct fragment_key key = fragment_key_of(row.key);
    struct lock_name name = {scan->table->table_id, key.hash};
    bool skip = false, kept = false;
    const bool locks_entry = scan_locks_entries(scan);
    enum scan_stop stop = locks_entry && scan_trusts_entry(scan, &key, row.entry)
                              ? SCAN_STOP_NONE
                              : scan_lock_key(scan, &name, &key, &skip);
    if (stop == SCAN_STOP_LOCK) txn_note_awaited_row(scan->run->txn, row.key);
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

/* ---- primary key lookups ---- */

static enum scan_stop scan_point(struct position_scan *scan, struct slice key_bytes) {
    CHECK(scan->ordinal == 0);
    const struct bucket_set *scope = scan->run->scope;
    if (scope != NULL && !bucket_set_has(scope, fragment_bucket_of(scan->table->layout, key_bytes)))
        return SCAN_STOP_NONE;
    if (scan->has_cold_rows) {
        const enum scan_stop stop = position_scan_load(scan, key_bytes);
        if (PLANTED(SKIP_COLD_ROW) && stop == SCAN_STOP_LOAD) return SCAN_STOP_NONE;
        if (stop != SCAN_STOP_NONE) return stop;
    }
    if (scan_passes_live(scan, key_bytes, SLICE_EMPTY)) return SCAN_STOP_NONE;
    if (scan->lock_mode != LOCK_NONE)
        return scan_locked_key(scan, (struct fragment_row){.key = key_bytes});
    struct fragment_key key = fragment_key_of(key_bytes);
    struct version_read read;
    bool kept;
    switch (fragment_read(scan->table->fragment, &key, &scan->view, &read)) {
    case VERSION_MUST_WAIT: return scan_wait_outcome(scan, read.writer);
    case VERSION_ABSENT: return SCAN_STOP_NONE;
    case VERSION_VISIBLE: break;
    }
    const struct slice row = version_row(read.version);
    if (scan->program != NULL && row_is_part(row)) return scan_fail(scan, STATUS_INVALID);
    return scan_filter_row(scan, key.bytes, row, &kept);
}

/* Prefetches the rows of the next keys together, and their locks if the scan takes any. `reader` is
 * at the first of these keys. */
static void points_read_ahead(const struct position_scan *scan, struct reader reader) {
    uint64_t hashes[FRAGMENT_GROUP_KEYS];
    uint32_t count = 0;
    struct slice key;
    while (count < FRAGMENT_GROUP_KEYS && unpack_point(&reader, &key) &&
           key.size <= KEY_ENCODED_BYTES_MAX)
        hashes[count++] = fragment_key_of(key).hash;
    for (uint32_t i = 0; i < count && scan->lock_mode != LOCK_NONE; i++)
        lock_fetch(scan->run->shard->locks, (struct lock_name){scan->table->table_id, hashes[i]});
    fragment_read_group_ahead(scan->table->fragment, hashes, count);
}

static enum scan_stop scan_points(struct position_scan *scan) {
    struct slice key;
    if (scan_takes_locks(scan)) position_scan_choose_escalation(scan);
    for (uint32_t done = 0; scan->position < scan->until.position; done++) {
        struct reader before = scan->reader;
        if (!unpack_point(&scan->reader, &key)) break;
        if (key.size == 0) return scan_fail(scan, STATUS_INVALID);
        if (done % FRAGMENT_GROUP_KEYS == 0 && reader_left(&scan->reader) > 0)
            points_read_ahead(scan, before);
        bool has_row = key.size <= KEY_ENCODED_BYTES_MAX; /* no stored key is longer */
        enum scan_stop stop = SCAN_STOP_NONE;
        if (scan_is_spent(scan))
            stop = SCAN_STOP_FULL;
        else if (has_row)
            stop = scan_point(scan, key);
        if (stop != SCAN_STOP_NONE) {
            scan->reader = before;
            scan->position += stop == SCAN_STOP_LIMIT || stop == SCAN_STOP_LOCKED;
            return stop;
        }
        scan->position++;
        scan->has_progress = true;
    }
    if (scan->reader.failed) return scan_fail(scan, STATUS_CORRUPT);
    return SCAN_STOP_END;
}

/* ---- ranges ---- */

/* Moves the resume cursor past this row. */
static void scan_pass(struct position_scan *scan, const struct fragment_row *row) {
    CHECK(row->key.size > 0);
    scan->entry.size = 0;
    if (scan->ordinal == 0)
        buffer_append(&scan->entry, row->key); /* ENTRY-ROW-1 */
    else if (row->entry.size > 0)
        buffer_append(&scan->entry, row->entry);
    else
        fragment_entry_key(scan->table->fragment, scan->ordinal, row->row, &scan->entry);
    scan->has_progress = true;
}

static enum scan_stop scan_count_rows(struct position_scan *scan,
                                      const struct fragment_batch *batch) {
    program_count(scan->program_run, batch->row_count);
    scan->accepted += batch->row_count;
    scan->examined += batch->row_count;
    scan->has_progress |= batch->row_count > 0;
    return SCAN_STOP_NONE;
}

/* Returns whether a candidate from the files can be locked at once, and so need not be loaded. */
static bool scan_leaves_cold(const struct position_scan *scan, const struct fragment_row *row) {
    const struct fragment_key key = fragment_key_of(row->key);
    return row->row.size > 0 && !fragment_is_resident(scan->table->fragment, &key) &&
           position_scan_probe_row(scan, &key, row->row, scan->lock_mode) == LOCK_GRANTED;
}

/* Locks and filters row `at` of a batch, which may have come from the files. */
static enum scan_stop scan_candidate(struct position_scan *scan, const struct fragment_batch *batch,
                                     uint32_t at) {
    const struct fragment_row *row = &batch->rows[at];
    if (row->row.size > 0 && scan_passes_live(scan, row->key, row->row)) return SCAN_STOP_NONE;
    const bool loads = batch->cold_count > 0;
    scan->is_row_cold = loads && scan_leaves_cold(scan, row);
    enum scan_stop stop =
        loads && !scan->is_row_cold ? position_scan_load(scan, row->key) : SCAN_STOP_NONE;
    if (stop == SCAN_STOP_NONE) {
        /* The expiry of a row with another's pending version is known only now. */
        if (row->row.size == 0 && scan_passes_live(scan, row->key, row->row)) return SCAN_STOP_NONE;
        stop = scan_locked_key(scan, *row);
    }
    if (!scan->has_missed) return stop;
    uint32_t budget = scan->status == STATUS_NOT_CACHED ? batch->row_count : 0;
    while (++at < batch->row_count)
        shard_prefetch_row(scan->run->shard, scan->table->table_id, batch->rows[at].key, &budget);
    return stop;
}

/* The result of filtering the rows of a batch together. */
struct selection {
    bool is_known;
    uint64_t rows; /* those that have passed, and that `accept` has yet to get */
};

static enum scan_stop scan_select(struct position_scan *scan, const struct fragment_row *rows,
                                  uint32_t count, struct selection *out) {
    *out = (struct selection){.is_known = false};
    if (scan->accept_batch == NULL || count < VECTOR_ROWS_MIN ||
        scan->examined + count < VECTOR_EXAMINED_MIN || scan_is_over_work_budget(scan))
        return SCAN_STOP_NONE;
    for (uint32_t i = 0; scan->expiry.kind != EXPIRY_ALL_ROWS && i < count; i++)
        if (scan_expiry_rejects(scan, rows[i].row)) return SCAN_STOP_NONE;
    if (scan->batch == NULL) scan->batch = program_batch_open(scan->program_run, scan->work_max);
    const uint8_t *bytes[SCAN_BATCH_ROWS];
    for (uint32_t i = 0; i < count; i++) bytes[i] = rows[i].row.data;
    out->is_known = program_batch_filter(scan->batch, bytes, count, &out->rows);
    if (!out->is_known || out->rows == 0) return SCAN_STOP_NONE;
    const uint64_t passed = out->rows;
    const enum status status = scan->accept_batch(scan, rows, &out->rows);
    scan->accepted += (uint32_t)__builtin_popcountll(passed & ~out->rows);
    return status == STATUS_OK ? SCAN_STOP_NONE : scan_fail(scan, status);
}

/* The shards' rows are mixed in memory, so the processor cannot guess where the next one begins.
 * The compiler would drop a call of a function that only prefetches. */
__attribute__((always_inline)) static inline void prefetch_row(struct slice row) {
    enum { LINE_BYTES = 64, BYTES_MAX = 2048 };
    for (size_t at = 0; at < MIN(row.size, (size_t)BYTES_MAX); at += LINE_BYTES)
        __builtin_prefetch(row.data + at);
}

static enum scan_stop scan_selected_rows(struct position_scan *scan,
                                         const struct fragment_batch *batch, uint64_t rows) {
    const bool prefetches = program_outputs_distances(scan->program);
    scan->is_unfiltered = false;
    for (; rows != 0 && rows_first(rows) < batch->row_count; rows &= rows - 1) {
        const uint32_t at = rows_first(rows);
        const struct fragment_row *row = &batch->rows[at];
        const uint64_t later = rows & (rows - 1);
        if (prefetches && later != 0) prefetch_row(batch->rows[rows_first(later)].row);
        scan->has_progress |= at > 0;
        const enum scan_stop stop = scan_is_over_work_budget(scan)
                                        ? SCAN_STOP_FULL
                                        : scan->accept(scan, row->key, row->row);
        if (stop != SCAN_STOP_NONE) {
            if (at > 0) scan_pass(scan, row - 1);
            scan->examined += at;
            return stop;
        }
        scan->accepted++;
    }
    scan->examined += batch->row_count;
    scan->has_progress |= batch->row_count > 0;
    return SCAN_STOP_NONE;
}

static enum scan_stop scan_batch_rows(struct position_scan *scan,
                                      const struct fragment_batch *batch,
                                      struct selection selection) {
    if (selection.is_known) return scan_selected_rows(scan, batch, selection.rows);
    for (uint32_t i = 0; i < batch->row_count; i++) {
        const struct fragment_row *row = &batch->rows[i];
        bool kept, is_locking = scan->lock_mode != LOCK_NONE;
        enum scan_stop stop = SCAN_STOP_NONE;
        if (scan_is_over_work_budget(scan))
            stop = SCAN_STOP_FULL;
        else if (is_locking)
            stop = scan_candidate(scan, batch, i);
        else if (!scan->is_inverted || !scan_leaves_for_later(scan, row))
            stop = scan_filter_row(scan, row->key, row->row, &kept);
        if (stop == SCAN_STOP_NONE && scan->has_enough) {
            if (scan->skip.prefix_parts > 0) scan_pass(scan, row);
            return SCAN_STOP_NONE;
        }
        if (stop != SCAN_STOP_NONE) {
            /* Resume after the previous row. A locking scan that reached its limit, or that reports
             * a lock, resumes after this row. */
            if (is_locking && (stop == SCAN_STOP_LIMIT || stop == SCAN_STOP_LOCKED))
                scan_pass(scan, row);
            else if (i > 0)
                scan_pass(scan, &batch->rows[i - 1]);
            while (scan->has_missed && ++i < batch->row_count)
                fill_prefetch(scan, batch->rows[i].key, batch->rows[i].row);
            return stop;
        }
        scan->has_progress = true;
    }
    return SCAN_STOP_NONE;
}

static uint32_t scan_batch_size(const struct position_scan *scan) {
    /* The next seek may come after any entry, so the batches double from one seek to the next. */
    if (scan->skip.prefix_parts > 0) return MIN((uint32_t)SCAN_BATCH_ROWS, scan->range_length + 1);
    if (scan->has_filter || scan->expiry.kind != EXPIRY_ALL_ROWS) return SCAN_BATCH_ROWS;
    if ((scan->flags & READ_ONE_OF_EACH) != 0) return 1;
    if (scan->row_limit == 0) return SCAN_BATCH_ROWS;
    return MIN((uint32_t)SCAN_BATCH_ROWS, scan->row_limit - scan->accepted);
}

static inline struct fragment_scan fragment_scan_of(const struct position_scan *scan,
                                                    const struct pack_range *range) {
    return (struct fragment_scan){
        .fragment = scan->table->fragment,
        .index = scan->ordinal,
        .direction = scan->flags & READ_DESCENDING ? SCAN_BACKWARD : SCAN_FORWARD,
        .want = scan->lock_mode == LOCK_NONE ? SCAN_VISIBLE : SCAN_CANDIDATES,
        .range_flags = range->flags,
        .lower = range->lower,
        .upper = range->upper,
        .view = scan->view,
        /* A locking scan may pass a range twice within one statement (X15). */
        .ghosts = scan->lock_mode == LOCK_NONE && (scan->flags & READ_ONCE) == 0
                      ? &scan->run->shard->store->ghosts
                      : NULL,
        .omits_rows = scan->only_counts || scan->is_index_only,
        .omits_lost = scan->omits_lost,
        .decodes_entries = scan->is_index_only,
        .expired = scan->expiry.kind == EXPIRY_EXPIRED_ROWS ? &scan->expiry : NULL,
    };
}

/* Scans one batch of the range. Sets *done_out if the range has no more rows. */
static enum scan_stop scan_range_some(struct position_scan *scan, const struct pack_range *range,
                                      const struct ordered_cursor *begin, bool *done_out) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    uint32_t *left = &scan->run->shard->participants->work_left;
    struct fragment_scan fragment_scan = fragment_scan_of(scan, range);
    fragment_scan.is_long = scan->range_length >= LONG_RANGE_ENTRIES;
    fragment_scan.resume = buffer_slice(&scan->entry);
    fragment_scan.begin = begin;
    struct fragment_batch batch = {.rows = rows,
                                   .row_capacity = MAX(1u, scan_batch_size(scan)),
                                   .examine_max = MAX(*left, 1u),
                                   .arena = scan->run->out->arena};
    enum scan_result result = fragment_scan_next(&fragment_scan, &batch);
    CHECK(batch.row_count <= batch.row_capacity);
    *left -= MIN(*left, batch.examined + batch.chain_work);
    scan->range_length += batch.examined;
    /* Wait for the whole first batch, because a scan that has locked rows needs another request. */
    if (result == SCAN_MUST_READ && scan->lock_mode != LOCK_NONE && !scan->has_progress &&
        position_scan_may_repeat(scan))
        return position_scan_miss(scan, STATUS_NOT_CACHED);
    if (scan->run->scope != NULL) scope_filter_batch(scan->run, scan->table, &batch);
    struct selection selection;
    enum scan_stop stop = scan_select(scan, rows, batch.row_count, &selection);
    if (stop != SCAN_STOP_NONE) return stop;
    stop = scan->only_counts ? scan_count_rows(scan, &batch)
                             : scan_batch_rows(scan, &batch, selection);
    if (stop != SCAN_STOP_NONE) return stop;
    if (scan->skip.prefix_parts > 0 && (scan->has_enough || result == SCAN_MORE)) {
        if (!scan->has_enough) buffer_replace(&scan->entry, batch.resume);
        *done_out = !position_scan_skip(scan);
        scan->has_progress = true;
        return SCAN_STOP_NONE;
    }
    *done_out = result == SCAN_END || scan->has_enough;
    scan->entry.size = 0;
    if (!*done_out) buffer_append(&scan->entry, batch.resume);
    if (*done_out || result == SCAN_MORE) {
        scan->has_progress = true;
        return SCAN_STOP_NONE;
    }
    if (result == SCAN_MUST_WAIT) return scan_wait_outcome(scan, batch.writer);
    scan->has_progress |= batch.examined > 0;
    return position_scan_miss(scan, result == SCAN_DAMAGED ? STATUS_DAMAGED : STATUS_NOT_CACHED);
}

/* Reads the request's next position as a range. A key becomes the range of entries that begin with
 * it. */
static bool scan_next_range(struct position_scan *scan, struct pack_range *range_out) {
    if (scan->position_kind == POSITION_RANGES) return unpack_range(&scan->reader, range_out);
    struct slice point;
    if (!unpack_point(&scan->reader, &point)) return false;
    *range_out = (struct pack_range){RANGE_UPPER_PREFIX, point, point};
    return true;
}

/* Scans the rest of one range. Returns SCAN_STOP_NONE if it reached the range's end. */
static enum scan_stop scan_range(struct position_scan *scan, const struct pack_range *range,
                                 const struct ordered_cursor *begin) {
    bool done = false;
    scan->has_met = scan->has_enough = false;
    while (!done) {
        bool is_spent = scan->run->shard->participants->work_left == 0;
        if (is_spent && scan->has_progress) return SCAN_STOP_FULL;
        enum scan_stop stop = scan_range_some(scan, range, begin, &done);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    return SCAN_STOP_NONE;
}

/* A lookup of a unique key that found its row needs no range, because no second row can have that
 * key. */
bool position_scan_locks_range(const struct position_scan *scan) {
    if (PLANTED(OPEN_RANGES)) return false;
    bool is_asked = scan_takes_locks(scan) && (scan->flags & READ_LOCK_RANGES) != 0;
    return is_asked && (scan->position_kind == POSITION_RANGES || !scan->has_met);
}

/* The start cursors of the next ranges, which are found together so that their cache misses
 * overlap. */
struct ranges_ahead {
    struct fragment_seeks seeks;
    uint32_t taken;
};

/* Returns the start cursor of the next range, or NULL if the range must seek by itself. Only a
 * non-locking read seeks ahead, because other scans may change the index trees. */
static const struct ordered_cursor *scan_next_begin(const struct position_scan *scan,
                                                    struct ranges_ahead *ahead) {
    bool may_seek = scan->lock_mode == LOCK_NONE && scan->position_kind == POSITION_RANGES &&
                    (scan->flags & READ_DESCENDING) == 0 && reader_left(&scan->reader) > 0;
    if (!may_seek) return NULL;
    if (ahead->taken == ahead->seeks.count) {
        fragment_seek(scan->table->fragment, scan->ordinal, scan->reader, &ahead->seeks);
        ahead->taken = 0;
    }
    return ahead->taken < ahead->seeks.count ? &ahead->seeks.begins[ahead->taken++] : NULL;
}

/* Scans as many of the next ranges as fit into one batch, so that the searches of their joins
 * overlap. It stops before the first range that has to wait or is too long. */
static enum scan_stop scan_short_ranges(struct position_scan *scan, struct ranges_ahead *ahead) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    uint32_t ends[SCAN_BATCH_ROWS], range_count = 0, count = 0;
    uint32_t *left = &scan->run->shard->participants->work_left;
    while (range_count < SCAN_BATCH_ROWS && count < SCAN_BATCH_ROWS / 2 && *left > 0) {
        const struct ordered_cursor *begin = scan_next_begin(scan, ahead);
        struct reader reader = scan->reader;
        struct pack_range range;
        if (begin == NULL || !unpack_range(&reader, &range)) break;
        struct fragment_scan fragment_scan = fragment_scan_of(scan, &range);
        fragment_scan.begin = begin;
        struct fragment_batch batch = {.rows = rows + count,
                                       .row_capacity = SCAN_BATCH_ROWS - count,
                                       .examine_max = *left,
                                       .arena = scan->run->out->arena};
        const enum scan_result result = fragment_scan_next(&fragment_scan, &batch);
        *left -= MIN(*left, batch.examined + batch.chain_work);
        if (result != SCAN_END) {
            ahead->taken--;
            break;
        }
        ends[range_count++] = count += batch.row_count;
        scan->reader = reader;
    }
    struct selection all;
    enum scan_stop stop = scan_select(scan, rows, count, &all);
    for (uint32_t i = 0, first = 0; i < range_count && stop == SCAN_STOP_NONE; first = ends[i++]) {
        const struct fragment_batch batch = {.rows = rows + first, .row_count = ends[i] - first};
        stop = scan_batch_rows(scan, &batch, (struct selection){all.is_known, all.rows >> first});
        scan->position += stop == SCAN_STOP_NONE;
    }
    return stop;
}

static enum scan_stop scan_ranges(struct position_scan *scan) {
    CHECK(scan->table->fragment != NULL);
    struct pack_range *range = &scan->visited;
    struct ranges_ahead ahead;
    ahead.taken = ahead.seeks.count = 0;
    const struct ordered_cursor *begin = NULL;
    for (; scan_next_range(scan, range); begin = scan_next_begin(scan, &ahead)) {
        scan->range = *range;
        bool is_point = scan->position_kind == POSITION_POINTS;
        if (is_point && range->lower.size == 0) return scan_fail(scan, STATUS_INVALID);
        if (scan_takes_locks(scan)) position_scan_choose_escalation(scan);
        const bool has_end = scan->until.position != UINT32_MAX;
        if ((scan->lock_mode != LOCK_NONE || has_end) && !position_scan_narrow_range(scan, range))
            break;
        enum scan_stop stop = scan_range(scan, range, begin);
        if (scan_takes_locks(scan)) {
            enum status status = position_scan_lock_range(scan, stop);
            if (status != STATUS_OK) return scan_fail(scan, status);
        }
        if (stop != SCAN_STOP_NONE) return stop;
        scan->position++;
        const bool is_short = scan->range_length < SCAN_BATCH_ROWS / 2;
        scan->entry.size = scan->range_length = 0;
        scan->has_progress = true;
        if (scan->combines_ranges && is_short && !has_end) stop = scan_short_ranges(scan, &ahead);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    if (scan->reader.failed) return scan_fail(scan, STATUS_CORRUPT);
    return SCAN_STOP_END;
}

static enum scan_stop scan_positions(struct position_scan *scan) {
    const bool is_lookup = scan->position_kind == POSITION_POINTS && scan->ordinal == 0;
    return is_lookup ? scan_points(scan) : scan_ranges(scan);
}

/* Returns whether the scan resumes with a lock that it has waited for and may no longer need. A
 * primary key lookup always requests that lock again, but another scan does not if the row has
 * moved meanwhile. */
static bool scan_take_awaited(const struct position_scan *scan, struct lock_name *name_out) {
    struct shard_txn *txn = scan->run->txn;
    if (scan->run->request == NULL || txn == NULL || scan->lock_mode == LOCK_NONE) return false;
    if (scan_is_probe(scan) || (scan->position_kind == POSITION_POINTS && scan->ordinal == 0))
        return false;
    if (txn->awaited.request_number != txn->request_count) return false;
    txn->awaited.request_number = 0;
    *name_out = txn->awaited.name;
    return name_out->table_id == scan->table->table_id &&
           lock_held(scan->run->shard->locks, *name_out, txn->slot) != LOCK_NONE;
}

/* Resumes a scan after a lock wait. As in InnoDB, the awaited row stays locked even if the filter
 * rejects it. A wait for a transaction that was already ending does not count, because InnoDB would
 * not have waited. */
static enum scan_stop scan_resume_positions(struct position_scan *scan, struct lock_name awaited) {
    struct lock_table *locks = scan->run->shard->locks;
    const uint32_t owner = scan->run->txn->slot;
    const bool is_for_ending = scan->run->txn->awaited.blocker_stage != BLOCKER_OPEN;
    if (is_for_ending) lock_forget_wait(locks, awaited, owner);
    enum scan_stop stop = scan_positions(scan);
    if (stop == SCAN_STOP_LOAD) /* The next attempt decides, so the lock is not lost meanwhile. */
        scan->run->txn->awaited.request_number = scan->run->txn->request_count;
    else if (is_for_ending)
        lock_release_unclaimed(locks, awaited, owner);
    else
        lock_release_unneeded(locks, awaited, owner);
    return stop;
}

/* Requests the blocks of the first batch of a range, and returns the work. */
static uint32_t range_prefetch(struct position_scan *scan, const struct pack_range *range) {
    struct fragment_row rows[SCAN_BATCH_ROWS];
    struct arena scratch;
    arena_open(&scratch, scan->run->shard->store->options.source, 0);
    const struct fragment_scan fragment_scan = fragment_scan_of(scan, range);
    struct fragment_batch batch = {.rows = rows,
                                   .row_capacity = MAX(1u, scan_batch_size(scan)),
                                   .examine_max = SCAN_BATCH_ROWS,
                                   .arena = &scratch};
    fragment_scan_prefetch(&fragment_scan, &batch);
    for (uint32_t i = 0; i < batch.row_count; i++) fill_prefetch(scan, rows[i].key, rows[i].row);
    arena_close(&scratch);
    return 1 + batch.examined + batch.chain_work;
}

/* Requests the blocks of the keys or ranges after a miss, so that their reads overlap (L7). */
__attribute__((noinline)) static void scan_prefetch(struct position_scan *scan) {
    struct shard *shard = scan->run->shard;
    if (scan->status != STATUS_NOT_CACHED || scan->range_length >= LONG_RANGE_ENTRIES) return;
    uint32_t count_max = scan->until.position - scan->position, work = 0;
    if (scan->row_limit != 0)
        count_max = MIN(count_max, MAX(scan->row_limit, scan_batch_size(scan)));
    struct pack_range range;
    for (uint32_t i = 0; i < count_max && work < shard_prefetch_budget(shard); i++) {
        if (!scan_next_range(scan, &range)) break;
        if (scan->position_kind == POSITION_POINTS && scan->ordinal == 0) {
            fill_prefetch(scan, range.lower, fragment_prefetch(scan->table->fragment, range.lower));
            work++;
        } else {
            work += range_prefetch(scan, &range);
        }
    }
    shard->participants->work_left -= MIN(shard->participants->work_left, work);
}

/* Shortens the step of a short request that locks ranges. Its statement may turn out to be large,
 * and has then sent such a request to every shard of this daemon. */
static void scan_limit_short_step(const struct position_scan *scan) {
    const struct run *run = scan->run;
    const struct store_common *store = run->shard->store;
    if (request_header_is_long(&run->message->header) || !scheduler_is_contended(&store->scheduler))
        return;
    const uint32_t read_rows = MAX(store->even_rows / 2, 4u * JOB_SMALL_ROWS);
    uint32_t *left = &run->shard->participants->work_left;
    *left = MIN(*left, run->message->header.kind == MESSAGE_READ ? read_rows : read_rows / 2);
}

enum scan_stop position_scan_run(struct position_scan *scan) {
    CHECK(scan->lock_mode == LOCK_NONE || scan_is_probe(scan) || scan->run->txn != NULL);
    if (scan->lock_mode != LOCK_NONE && scan->position_kind == POSITION_RANGES)
        scan_limit_short_step(scan);
    struct lock_name awaited;
    bool has_awaited = scan_take_awaited(scan, &awaited);
    enum scan_stop stop = has_awaited ? scan_resume_positions(scan, awaited) : scan_positions(scan);
    if (scan->has_missed) scan_prefetch(scan);
    uint32_t *left = &scan->run->shard->participants->work_left;
    if (scan->work_budget != NULL) /* Count the pushed-down program's work as rows. */
        *left -= (uint32_t)MIN((uint64_t)*left,
                               scan->work_budget->spent / (STEP_WORK_MAX / STEP_ROWS_MAX));
    return stop;
}
