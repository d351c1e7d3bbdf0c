/* storage/txn/participant_scan_private.h: what a scan does with one row. The filter is inline,
 * because participant_scan.c and participant_scan_lock.c both run it for each row. */
#ifndef STORAGE_TXN_PARTICIPANT_SCAN_PRIVATE_H
#define STORAGE_TXN_PARTICIPANT_SCAN_PRIVATE_H

#include "storage/txn/participant_fill.h"
#include "storage/txn/participant_scan.h"

static inline enum scan_stop scan_fail(struct position_scan *scan, enum status status) {
    CHECK(status != STATUS_OK);
    scan->status = status;
    return SCAN_STOP_FAILED;
}

static inline enum scan_stop scan_wait_outcome(struct position_scan *scan, uint32_t writer) {
    CHECK(writer != WRITER_NONE);
    scan->waits_for = writer;
    return SCAN_STOP_OUTCOME;
}

static inline bool scan_is_probe(const struct position_scan *scan) {
    return (scan->lock_flags & READ_PROBE) != 0;
}

static inline bool scan_takes_locks(const struct position_scan *scan) {
    return scan->lock_mode != LOCK_NONE && !scan_is_probe(scan);
}

/* Returns whether the filter needs a long value that is stored apart from the row. The row itself
 * (a stub) then has only a prefix of that value. */
static inline bool scan_cannot_filter(const struct position_scan *scan, struct slice row) {
    return row_is_stub(row) && stub_lacks_used_value(row, scan->program_run, SECTION_FILTER);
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

/* ---- participant_scan_lock.c ---- */

/* Returns whether the scan will meet this row again at a later entry of an inverted index
 * (FRAGMENT-INVERTED-2). */
bool scan_leaves_for_later(struct position_scan *scan, const struct fragment_row *row);
/* Returns whether a scan for expired rows need not lock the row with this key. `seen` is the row if
 * the caller has read it already, and is otherwise empty. */
bool scan_passes_live(const struct position_scan *scan, struct slice key_bytes, struct slice seen);
/* Locks and reads one row, and filters it if it still has its index entry. A primary key lookup
 * sets only the key. */
enum scan_stop scan_locked_key(struct position_scan *scan, struct fragment_row row);

#endif
