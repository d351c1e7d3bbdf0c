/* scan_reply.c: takes the shards' replies to a scan, and returns their rows in batches.
 *
 * scan.c has the states of a scan's parts, and the invariants SCAN-1 to SCAN-15.
 */
#include "cluster/scan/scan.h"

#include "cluster/cluster_private.h"
#include "cluster/rpc/refusal.h"
#include "cluster/scan/overflow.h"
#include "cluster/temp_table/temp_table.h"
#include "cluster/txn/absent.h"
#include "row/format/stub.h"
#include "wire/tally.h"

/* After this many examined rows, scan_poll returns even without a row. */
#define POLLED_ROWS      1000
#define REQUEST_GROWTH   8     /* SCAN-15 */
#define REQUEST_ROWS_MAX 65536 /* No reply holds more rows. */

/* ---- replies ---- */

/* Turns a read of the newest rows into a read at a snapshot, which has its own time (X17). */
static enum status scan_switch_to_snapshot(struct scan *scan) {
    scan->is_newest = false;
    const enum status status = txn_need_snapshot(scan->txn);
    if (status != STATUS_OK) return scan_fail(scan, status);
    if (scan->spec.expiry == NULL) scan->expiry = expiry_filter_of_scan(scan);
    return STATUS_OK;
}

/* Restarts a scan at a snapshot. It had tried to read the newest committed rows without one, which
 * is consistent only if a single reply holds the whole result (SCAN-1). */
static enum status scan_repeat_at_snapshot(struct scan *scan) {
    struct scan_part *part = scan->parts[0];
    part->resume = SLICE_EMPTY;
    part->state = PART_IDLE;
    CHECK(scan->part_count == 1 && scan->rows_given == 0);
    return scan_switch_to_snapshot(scan);
}

/* Continues a part in the shards that now have its buckets (SCAN-13). */
static enum status part_moved(struct scan_part *part) {
    struct scan *scan = part->scan;
    if (scan_is_counted(scan)) txn_note_moved(scan->txn, &part->rpc);
    enum status status = txn_await_route(scan->txn, &part->reroute);
    if (status != STATUS_OK) return scan_fail(scan, status);
    /* A tally covers a whole shard, so the pieces of a part could not continue it. */
    const bool is_tally = !scan_is_locking(scan) && (scan->spec.flags & READ_TALLY) != 0;
    if (scan->spec.resume_out != NULL || is_tally) return scan_fail(scan, STATUS_OLD_MAP);
    scan_divide_part(part);
    if (!scan->is_newest || scan->part_count == 1) return STATUS_OK;
    return scan_switch_to_snapshot(scan); /* SCAN-1 */
}

static enum status part_refused(struct scan_part *part, enum status status) {
    struct scan *scan = part->scan;
    /* The backup has refused the read, so send it to the primary instead (SCAN-9). */
    if (part->target != TARGET_PRIMARY) {
        part->avoids_backups = true;
        read_balancer_on_refusal(scan->txn->cluster, part->shard);
        part->state = PART_IDLE;
        return STATUS_OK;
    }
    if (status == STATUS_OLD_MAP) return part_moved(part);
    if (status == STATUS_OLD_SCHEMA && table_is_of_altered_past(scan->spec.table))
        return scan_fail(scan,
                         STATUS_SNAPSHOT_ENDED); /* The dropped table has been removed (H5). */
    struct txn_refusal refusal = {&part->rpc, status, scan_is_counted(scan)};
    struct txn_shard *entry = txn_shard_find(scan->txn, part->shard);
    if (refusal.is_counted && entry != NULL && refusal_is_taken(status)) entry->is_answered = true;
    status = scan_plan_status(scan->txn->cluster, scan->spec.table, status);
    refusal.status = status;
    status = txn_on_refusal(scan->txn, &refusal, &part->since_us);
    if (status != STATUS_OK) return scan_fail(scan, status);
    part->state = PART_IDLE;
    return STATUS_OK;
}

/* Stops merging the rows by key if this shard needs more than one reply, and the caller wants key
 * order only for small results (SCAN-5). */
static void part_decide_merge(const struct scan_part *part, uint8_t more) {
    struct scan *scan = part->scan;
    bool is_enough = scan->spec.row_limit != 0 && part->row_count >= scan->spec.row_limit;
    bool is_long = more == ROWS_MORE_FULL && !is_enough;
    if (scan->merge == MERGE_UNDECIDED && is_long) scan->merge = MERGE_NOT;
}

/* Sends the next request to this part's shard while the rows of its current reply are still being
 * returned (SCAN-11). */
static enum status part_prefetch(struct scan_part *part) {
    const struct scan *scan = part->scan;
    if (!part->has_more || part->is_prefetching || scan_is_locking(scan)) return STATUS_OK;
    if (scan->spec.row_limit != 0 || part->row_count == 0 || part->is_unfinished) return STATUS_OK;
    if (scan->unites_parts && scan_part_must_defer(part)) return STATUS_OK;
    const struct arena answered = part->part_arena;
    part->part_arena = part->given_arena;
    part->given_arena = answered;
    enum status status = scan_part_request(part);
    part->state = PART_FULL;
    part->is_prefetching = status == STATUS_OK;
    return status;
}

/* Prepares the next requests of a scan with first_rows, if a part has run dry (SCAN-15). */
static enum status scan_grow_requests(struct scan *scan) {
    bool is_dry = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++)
        is_dry |= scan->parts[i]->state == PART_IDLE;
    if (!is_dry || scan->request_rows == 0) return STATUS_OK;
    if (scan->request_rows < REQUEST_ROWS_MAX) scan->request_rows *= REQUEST_GROWTH;
    enum status status = STATUS_OK;
    for (uint32_t i = scan->part_first; i < scan->part_end && status == STATUS_OK; i++)
        if (scan->spec.may_prefetch && scan->parts[i]->state == PART_FULL)
            status = part_prefetch(scan->parts[i]);
    return status;
}

/* Handles a request that met a lock and was not allowed to wait. The scan fails if it uses NOWAIT,
 * or if its statement locks in batches without waiting and must now restart. If the statement has
 * left that mode since, the request is sent again and may wait. */
static enum status part_meet_lock(struct scan_part *part) {
    struct scan *scan = part->scan;
    enum status status =
        scan->spec.wait_policy == WAIT_TIMEOUT ? txn_admit_wait(scan->txn) : STATUS_LOCK_NOWAIT;
    if (status != STATUS_OK) return scan_fail(scan, status);
    part->state = PART_IDLE;
    return STATUS_OK;
}

/* Returns whether a growing request has got all the rows it asked for. The shard then says nothing
 * about further ones (SCAN-15). */
static bool part_is_at_limit(const struct scan_part *part, const struct rows *rows) {
    return part->row_limit != 0 && rows->row_count >= part->row_limit;
}

enum status scan_part_take_rows(struct scan_part *part, const struct rows *rows) {
    struct scan *scan = part->scan;
    if (rows->rows.size > ARENA_CHUNK_BYTES) scan_part_charge(part);
    part->rows = reader_of(rows->rows);
    part->row_count = rows->row_count;
    expiry_note_read(scan->txn, scan->spec.table, (int64_t)rows->expiry_min);
    if (scan->entries_of == NULL) scan_note_examined(scan, rows->examined);
    if (scan->spec.join != NULL) scan_join_note_examined(scan, rows->join_examined);
    part->has_more = rows->more != ROWS_MORE_NONE && scan->locking.round == ROUND_NONE &&
                     rows->more != ROWS_MORE_LOCKED;
    if (scan->spec.resume_out != NULL && part->has_more) {
        *scan->spec.resume_out = arena_copy(scan->arena, rows->resume);
        part->has_more = false;
    }
    part->has_keys = part->requests_keys;
    part->is_unfinished = rows->has_stubs || scan->keeps_program;
    part->resume = rows->resume;
    if (!part->has_more && part_is_at_limit(part, rows)) scan_part_resume_after_rows(part);
    if (part->until.size > 0 && !part->has_more) { /* It has reached another part (DIVIDE-4). */
        part->resume = part->until;
        part->has_more = true;
    }
    part->has_head = false;
    part->state = PART_FULL;
    part->since_us = 0;
    part->reroute.refusal_count = 0;
    part_decide_merge(part, rows->more);
    return scan->spec.reads_ahead ? part_prefetch(part) : STATUS_OK;
}

/* Processes the finished READ to one shard. On success it stores the rows in the part. After a
 * refusal it marks the request for a retry, or fails the scan. */
static enum status part_absorb(struct scan_part *part) {
    struct scan *scan = part->scan;
    CHECK(part->state == PART_REQUESTED && part->rpc.state != RPC_SENT);
    bool is_rows = part->rpc.state == RPC_ANSWERED && part->rpc.answer.header.kind == MESSAGE_ROWS;
    enum status status = txn_request_status(scan->txn, &part->rpc);
    txn_note_request(scan->txn, part->shard);
    if (scan->is_newest && status == STATUS_TOO_LARGE) return scan_repeat_at_snapshot(scan);
    if (status != STATUS_OK) return part_refused(part, status);
    if (!is_rows) return scan_fail(scan, STATUS_CORRUPT);
    const struct rows *rows = &part->rpc.answer.rows;
    if (scan->is_newest && (rows->more || part_is_at_limit(part, rows)))
        return scan_repeat_at_snapshot(scan);
    if (scan_is_counted(scan)) {
        struct txn_shard *entry = txn_shard_find(scan->txn, part->shard);
        if (entry != NULL) entry->is_answered = true;
        row_cache_absorb(scan->txn, scan->spec.table, part->partition, &part->cache, &part->rpc);
    }
    bool is_blocked = rows->more == ROWS_MORE_LOCKED && scan->locking.round == ROUND_NONE;
    if (is_blocked && !scan->locks_unique_key) return part_meet_lock(part);
    /* The row with the unique key is locked. Remember the shard, so that scan_lock_unique_key can
     * release its other locks and then wait there (SCAN-12). */
    if (is_blocked) scan->locking.blocked = part;
    scan->txn->read_bytes += rows->rows.size;
    return scan_part_take_rows(part, rows);
}

/* ---- returning rows ---- */

/* Locks the unique key for which the scan found no row (absent.h). Returns END if the key is still
 * missing or needs no lock. Returns OK if a row may have appeared, and the shards are then read
 * again. */
static enum status scan_lock_absent_key(struct scan *scan) {
    if (scan->rows_given > 0 || !scan->locks_absent_key) return STATUS_END;
    scan->locks_absent_key = false;
    bool is_there;
    const struct absent_key key = scan_absent_key(&scan->spec);
    enum status status = absent_lock(scan->txn, &key, scan->arena, &is_there);
    if (status != STATUS_OK) return scan_fail(scan, status);
    if (!is_there) return STATUS_END;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        scan->parts[i]->resume = SLICE_EMPTY;
        scan->parts[i]->state = PART_IDLE;
    }
    scan->part_first = scan->turn = 0;
    scan_merge_begin_group(scan);
    return STATUS_OK;
}

/* Decides which of the parts without rows or a request are deferred now (DIVIDE-4). Returns whether
 * any part needs a reply. */
static bool scan_defer_parts(struct scan *scan) {
    bool is_pending = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state == PART_IDLE || part->state == PART_DEFERRED)
            part->state = scan_part_must_defer(part) ? PART_DEFERRED : PART_IDLE;
        is_pending |= part->state == PART_REQUESTED || part->state == PART_IDLE;
    }
    return is_pending;
}

/* Processes the replies that have arrived. Sets *is_pending_out if the scan still needs a reply
 * from some shard. */
static enum status scan_absorb(struct scan *scan, bool *is_pending_out) {
    *is_pending_out = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state == PART_REQUESTED && part->rpc.state != RPC_SENT) {
            enum status status = part_absorb(part);
            if (status != STATUS_OK) return status;
        }
        if (part->state == PART_FULL && part->row_count == 0) scan_part_drained(part);
        *is_pending_out |= part->state == PART_REQUESTED || part->state == PART_IDLE;
    }
    if (scan->unites_parts) *is_pending_out = scan_defer_parts(scan);
    return STATUS_OK;
}

/* Suspends the fiber until a reply arrives, unless one is ready or some shard needs a new request.
 */
static enum status scan_await(struct scan *scan) {
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *part = scan->parts[i];
        bool is_answered = part->state == PART_REQUESTED && part->rpc.state != RPC_SENT;
        if (is_answered || part->state == PART_IDLE) return STATUS_OK;
    }
    if (waiter_wait(scan->txn->waiter, WAIT_CLUSTER) == WAIT_WOKEN) return STATUS_OK;
    for (uint32_t i = 0; i < scan->part_count; i++) scan_part_forget_rpc(scan->parts[i]);
    return scan_fail(scan, STATUS_CANCELLED);
}

enum status scan_await_parts(struct scan *scan) {
    for (;;) {
        bool is_pending;
        enum status status = scan_request_idle(scan);
        if (status == STATUS_OK) status = scan_absorb(scan, &is_pending);
        if (status != STATUS_OK || !is_pending) return status;
        status = scan_await(scan);
        if (status != STATUS_OK) return status;
    }
}

/* Returns whether `row` is the last committed version of the locked row that blocks the scan. */
static bool scan_row_is_preview(const struct scan *scan, const struct scan_row *row) {
    const struct scan_part *blocked = scan->locking.blocked;
    return scan->locking.round != ROUND_NONE && scan->locking.has_preview && blocked != NULL &&
           blocked->number == row->part && reader_left(&blocked->rows) == 0 && !blocked->has_head &&
           row->lock_hash == blocked->head.lock_hash;
}

void scan_reject(struct scan *scan, const struct scan_row *row) {
    if ((scan->lock_flags & READ_WITH_LOCK_HASH) == 0) return;
    if (scan_row_is_preview(scan, row))
        scan->locking.blocked = NULL;
    else
        pack_u64(&scan_part_of_row(scan, row)->rejected, row->lock_hash);
}

void scan_set_demand(struct scan *scan, uint32_t row_count) {
    scan->locking.demand = MAX(row_count, 1u);
}

/* Builds the next batch from the current replies. Returns END if that yields no row, which does not
 * have to be the end of the scan. */
static enum status scan_give_batch(struct scan *scan, struct scan_batch *batch_out) {
    const struct scan_spec *spec = &scan->spec;
    scan->unfinished = NULL;
    uint32_t count = scan_merge_rows(scan);
    if (scan_has_old_definition(scan) && !scan_rows_fit(scan, count))
        return scan_fail(scan,
                         spec->table->past != NULL ? STATUS_SNAPSHOT_ENDED : STATUS_OLD_SCHEMA);
    bool is_joined = spec->join != NULL && !scan->keeps_program;
    if (scan->unfinished != NULL) {
        is_joined &= !row_is_stub(scan->rows[0].bytes);
        enum status status = overflow_finish(scan->unfinished, &scan->rows[0]);
        if (status == STATUS_END) scan_reject(scan, &scan->rows[0]);
        if (status != STATUS_OK) return status == STATUS_END ? status : scan_fail(scan, status);
    }
    if (spec->gives_one_row_per_key) count = scan_merge_drop_repeated(scan, count);
    if (spec->row_limit != 0) count = MIN(count, spec->row_limit - scan->rows_given);
    if (count == 0) return STATUS_END;
    scan->rows_given += count;
    scan->rows_in_use = count;
    *batch_out = (struct scan_batch){scan->rows, count,
                                     scan_row_is_preview(scan, &scan->rows[count - 1]), is_joined};
    return STATUS_OK;
}

/* The fast path of scan_await_batch, for a non-locking scan of one shard. It also returns OK when
 * the part has been divided. */
static enum status scan_await_only_part(struct scan *scan) {
    struct scan_part *part = scan->parts[0];
    enum status status = STATUS_OK;
    while (status == STATUS_OK && scan->part_count == 1) {
        switch (part->state) {
        case PART_IDLE: status = scan_part_request(part); break;
        case PART_REQUESTED:
            status = part->rpc.state == RPC_SENT ? scan_await(scan) : part_absorb(part);
            break;
        case PART_FULL:
            if (part->row_count > 0) return STATUS_OK;
            scan_part_drained(part);
            if (scan->examined >= scan->examined_max) return STATUS_BUSY;
            break;
        case PART_DEFERRED: UNREACHABLE();
        case PART_DONE: return STATUS_END;
        }
    }
    return status;
}

/* Waits until the next batch can be built. Returns END when the scan has no more rows, and BUSY
 * without failing the scan when the shards have examined scan->examined_max rows. */
static enum status scan_await_batch(struct scan *scan) {
    if (scan->examined > 0) {
        if (scan_merge_is_ahead(scan)) return STATUS_OK;
        const enum status status = scan_grow_requests(scan);
        if (status != STATUS_OK) return status;
    }
    if (scan->part_count == 1 && !scan_is_locking(scan)) {
        enum status status = scan_await_only_part(scan);
        if (status != STATUS_OK || scan->part_count == 1) return status;
    }
    for (;;) {
        bool is_pending;
        enum status status = scan_request_idle(scan);
        if (status == STATUS_OK) status = scan_absorb(scan, &is_pending);
        if (status != STATUS_OK || scan_merge_is_ready(scan) || scan_merge_is_ahead(scan))
            return status;
        if (scan->examined >= scan->examined_max) return STATUS_BUSY;
        if (is_pending)
            status = scan_await(scan);
        else if (scan->locking.round != ROUND_NONE)
            status = lock_scan_next(scan);
        else if (!scan_merge_advance(scan))
            status = scan_lock_absent_key(scan);
        if (status != STATUS_OK) return status;
    }
}

enum status scan_next(struct scan *scan, struct scan_batch *batch_out) {
    const struct scan_spec *spec = &scan->spec;
    if (scan->is_cached) return cached_scan_next(scan, batch_out);
    if (scan->temp != NULL) return temp_scan_next(scan, batch_out);
    if (scan_is_locking(scan)) txn_count_lock_steps(scan->txn, scan->rows_in_use);
    if (scan->locks_unique_key) {
        enum status status = scan_lock_unique_key(scan);
        if (status != STATUS_OK) return status;
    }
    while (scan->failed == STATUS_OK) {
        scan_unlock_rejected(scan);
        if (spec->row_limit != 0 && scan->rows_given >= spec->row_limit) return STATUS_END;
        const uint64_t since_us = scan->txn->cluster->now_us;
        enum status status = scan_await_batch(scan);
        scan->waited_us += scan->txn->cluster->now_us - since_us;
        if (status != STATUS_OK) return status;
        status = scan_give_batch(scan, batch_out);
        if (status != STATUS_END) return status;
    }
    return scan->failed;
}

enum status scan_poll(struct scan *scan, struct scan_batch *batch_out) {
    if (!scan_is_locking(scan)) scan->examined_max = scan->examined + POLLED_ROWS;
    const enum status status = scan_next(scan, batch_out);
    if (status != STATUS_BUSY || scan->examined < scan->examined_max || scan->failed != STATUS_OK)
        return status;
    *batch_out = (struct scan_batch){0};
    return STATUS_OK;
}
