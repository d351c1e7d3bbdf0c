/* cached_scan.c: answers a lookup by primary key from the transaction's locked rows (X18).
 *
 * The scan computes all its rows when it is opened, as a shard would on receiving the request. If
 * one key is not cached or the program fails, the shards get the whole scan.
 *
 *   (CACHED-SCAN-1) A locking read needs an entry with at least its lock.
 *   (CACHED-SCAN-2) A snapshot may be older than a locked row, so a non-locking read needs an entry
 *       that the transaction has written. Under READ COMMITTED any entry will do while the
 *       statement has no snapshot, because the one that it may still take will see the same row.
 *   (CACHED-SCAN-3) Under REPEATABLE READ the first non-locking read fixes the snapshot, even if it
 *       does not need one.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"
#include "cluster/txn/cached_run.h"
#include "row/program/program.h"

static bool cache_has_scan(struct txn *txn, const struct scan_spec *spec, enum lock_mode mode,
                           struct arena *arena) {
    const struct split_spec search = scan_split_spec(spec);
    const bool sees_newest =
        txn->options.isolation <= ISOLATION_READ_COMMITTED && txn->snapshot == 0;
    const bool is_faulty = PLANTED(CACHE_OVER_SNAPSHOT);
    if (mode == LOCK_NONE && (sees_newest || is_faulty)) mode = LOCK_SHARED;
    return row_cache_has_keys(txn, &search, mode, arena);
}

static enum status scan_add_row(struct scan *scan, const struct cached_run *run, uint32_t ordinal,
                                struct slice row) {
    struct scan_row *out = &scan->rows[scan->cached_count++];
    struct buffer output = buffer_of(&scan->scan_arena);
    *out = (struct scan_row){.ordinal = ordinal};
    if (scan->expiry.kind == EXPIRY_LIVE_ROWS)
        expiry_note_read(scan->txn, run->table,
                         expiry_value_of(run->table->layout, row, scan->expiry.column));
    if (scan->spec.flags & READ_KEYS_ONLY) return STATUS_OK;
    if (run->run != NULL) return program_output(run->run, row, &output, &out->bytes);
    /* The cache may be emptied while the caller still uses the row. */
    out->bytes = arena_copy(&scan->scan_arena, row);
    return STATUS_OK;
}

static enum status scan_fill(struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    const struct cached_table *cached = row_cache_table(scan->txn, spec->table);
    const struct cached_program program = {spec->table, spec->program, spec->parameters,
                                           scan->expiry};
    struct cached_run run;
    enum status status = cached_run_open(&run, scan->txn, &program, &scan->scan_arena);
    if (status != STATUS_OK) return status;
    if (run.program != NULL && program_is_collected(run.program)) return STATUS_UNSUPPORTED;
    scan->rows = arena_array(&scan->scan_arena, struct scan_row, spec->position_count);
    struct reader points = reader_of(spec->positions);
    struct slice key;
    for (uint32_t i = 0; i < spec->position_count && unpack_point(&points, &key); i++) {
        const struct slice row = row_cache_find(scan->txn, cached, key)->row;
        bool accepts;
        scan_note_examined(scan, row.size > 0);
        status = cached_run_filter(&run, row, &accepts);
        if (status == STATUS_OK && accepts) status = scan_add_row(scan, &run, i, row);
        if (status != STATUS_OK) return status;
        if (spec->row_limit != 0 && scan->cached_count == spec->row_limit) break;
    }
    return STATUS_OK;
}

enum status cached_scan_open(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                             struct scan **scan_out) {
    const enum lock_mode mode = scan_lock_mode(txn, spec);
    if (spec->index != 0 || spec->position_kind != POSITION_POINTS || spec->is_collected)
        return STATUS_NOT_FOUND;
    if (mode == LOCK_NONE && txn->options.isolation >= ISOLATION_REPEATABLE_READ) {
        if (row_cache_table(txn, spec->table) == NULL) return STATUS_NOT_FOUND;
        const enum status status = scan_need_snapshot(txn, spec->table); /* CACHED-SCAN-3 */
        if (status != STATUS_OK) return status;
    }
    if (!cache_has_scan(txn, spec, mode, arena)) return STATUS_NOT_FOUND;
    struct scan *scan = scan_open_without_parts(txn, spec, arena);
    scan->is_cached = true;
    scan->cached_count = 0;
    if (scan_fill(scan) != STATUS_OK) {
        scan_close(scan);
        return STATUS_NOT_FOUND;
    }
    /* The statement's later stages get these rows as one batch, and must know that (X16). */
    if (mode != LOCK_NONE && spec->position_count > 1) txn_begin_optimistic_locking(txn);
    txn->cluster->cached_read_count++;
    *scan_out = scan;
    return STATUS_OK;
}

enum status cached_scan_next(struct scan *scan, struct scan_batch *batch_out) {
    if (scan->rows_given == scan->cached_count) return STATUS_END;
    scan->rows_given = scan->cached_count;
    *batch_out = (struct scan_batch){.rows = scan->rows, .count = scan->cached_count};
    return STATUS_OK;
}

uint32_t cached_scan_bytes_wanted(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    /* Such a scan may release a row's lock, which it keeps only if the shard has been asked for it
     * a second time. */
    if (scan->lock_flags & READ_WITH_LOCK_HASH) return 0;
    /* A short search often finds the row that the next statement changes. */
    if (spec->index != 0 || spec->position_kind != POSITION_POINTS)
        return spec->lock_mode == LOCK_EXCLUSIVE && scan->rows_given == 0 ? ROW_CACHE_GUESS_BYTES
                                                                          : 0;
    /* An autocommit statement seldom reads a row twice, but writes the rows that it locks. */
    if (spec->lock_mode == LOCK_SHARED)
        return txn_is_autocommit(scan->txn) ? 0 : ROW_CACHE_GUESS_BYTES;
    return LOCKED_ROWS_BYTES_MAX;
}
