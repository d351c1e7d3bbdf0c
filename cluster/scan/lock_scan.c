/* lock_scan.c: a locking scan that takes its locks in index order across shards (X15).
 *
 * InnoDB locks the rows of a scan one after the other. So transactions that lock in key order never
 * deadlock, and a LIMIT locks nothing after its last row. Tessera distributes rows by hash, so
 * locking one row after the other would cost a round trip for each. Instead the scan works in
 * rounds. In each round, all shards lock the same interval of the index in parallel:
 *
 *        from                        K (locked by another transaction)
 *   a      |---x------x---------x----|
 *   b      |------x-------x----------|------x-----x---->   went too far
 *
 *   (LOCK-SCAN-1) A round never waits for a running transaction. Each shard stops at the first
 *       locked row, at the row limit or when its reply is full, and reports how far it came.
 *   (LOCK-SCAN-2) A round is accepted only if no shard went past the earliest stop, or past the
 *       last row that is needed. Otherwise its locks are released, and it is repeated up to that
 *       point. So between rounds the scan holds exactly the locks before `from`.
 *   (LOCK-SCAN-3) The scan waits for one row at a time, after its caller has taken all earlier
 *       rows. That lock is final, so two scans that stop each other both make progress.
 *   (LOCK-SCAN-4) If a round is likely to stop early, a non-locking probe finds the stopping point
 *       first. A scan with a LIMIT therefore does not lock later rows even briefly, which would
 *       make a concurrent SKIP LOCKED miss them.
 *
 * A scan without a limit or a conflict takes one round trip if each shard's rows fit into one
 * reply.
 */
#include "cluster/cluster_private.h"
#include "cluster/scan/scan.h"

/* A scan with locks_on_demand locks exactly the demanded rows for its first EXACT_BATCHES batches.
 * A later batch may grow to 1/GROWTH_SHARE of the rows returned so far, so that a selective filter
 * does not cost a round trip for each row of a large table. */
#define EXACT_BATCHES 64
#define GROWTH_SHARE  8

/* ---- cursors ---- */

#define CURSOR_END ((struct scan_cursor){UINT32_MAX, SLICE_EMPTY})

/* Copies the cursor into `bytes`, because the next request frees the reply that it points into. */
static struct scan_cursor cursor_keep(struct scan_cursor cursor, struct buffer *bytes) {
    if (cursor.entry.size > 0 && cursor.entry.data == bytes->data) return cursor;
    bytes->size = 0;
    if (cursor.entry.size > 0) buffer_append(bytes, cursor.entry);
    return (struct scan_cursor){cursor.position, buffer_slice(bytes)};
}

/* Returns how many of the keys or ranges that were sent to this part's shard come before number
 * `position` in the whole scan's list. */
static uint32_t part_positions_before(const struct scan_part *part, uint32_t position) {
    return scan_positions_before(part->ordinals, part->position_count, position);
}

/* Returns whether the cursor lies inside a key or range that was sent to this part's shard. */
static bool part_has_entry(const struct scan_part *part, struct scan_cursor cursor) {
    if (cursor.entry.size == 0 || part->ordinals == NULL) return cursor.entry.size > 0;
    const uint32_t at = part_positions_before(part, cursor.position);
    return at < part->position_count && part->ordinals[at] == cursor.position;
}

/* Returns the scan cursor just after the first `count` keys or ranges that were sent to this part's
 * shard. */
static struct scan_cursor part_cursor_after(const struct scan_part *part, uint32_t count) {
    count = MIN(count, part->position_count);
    if (part->ordinals == NULL || count == 0) return (struct scan_cursor){count, SLICE_EMPTY};
    return (struct scan_cursor){part->ordinals[count - 1] + 1, SLICE_EMPTY};
}

/* ---- one round ---- */

void lock_scan_fill_read(const struct scan_part *part, struct read *read) {
    const struct lock_scan *locking = &part->scan->locking;
    const struct scan_split split = scan_split_of_part(part);
    struct arena *arena = part->scan->txn->cluster->out->arena;
    read->resume = scan_split_resume(&split, locking->from, arena);
    read->until = scan_split_resume(&split, locking->until, arena);
    read->row_limit = locking->row_limit;
    if (locking->round == ROUND_PROBE) read->lock_flags |= READ_PROBE;
    if (locking->round == ROUND_WAIT) read->lock_flags |= READ_ONLY_LAST;
    if (locking->round != ROUND_TENTATIVE) return;
    /* All shards take these locks in parallel, and so out of index order. They must not wait,
     * because that could deadlock with transactions that lock in order (LOCK-SCAN-1). */
    if (read->wait_policy == WAIT_TIMEOUT) read->wait_policy = WAIT_NOWAIT;
    /* A non-locking dry run has found how many rows fit into a reply, but it only estimated their
     * size. Double the limit, so that the locking read gets as far as the dry run did. */
    if (locking->is_long) read->byte_limit *= 2;
}

bool lock_scan_covers(const struct scan_part *part) {
    const struct lock_scan *locking = &part->scan->locking;
    uint32_t end = part_positions_before(part, locking->until.position);
    return part_positions_before(part, locking->from.position) <
           end + part_has_entry(part, locking->until);
}

/* Returns whether this part's shard gets a request in the round that locks the index interval from
 * `from` to `until`. */
static bool part_is_in_round(const struct scan_part *part) {
    const struct lock_scan *locking = &part->scan->locking;
    return locking->round == ROUND_WAIT ? part == locking->blocked : lock_scan_covers(part);
}

static uint32_t round_count_parts(const struct scan *scan) {
    uint32_t count = 0;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++)
        count += part_is_in_round(scan->parts[i]);
    return count;
}

static enum status round_run(struct scan *scan, enum lock_round_kind kind) {
    scan->locking.round = kind;
    scan->locking.lock_round = kind == ROUND_TENTATIVE ? txn_next_lock_round(scan->txn) : 0;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++)
        scan->parts[i]->state = part_is_in_round(scan->parts[i]) ? PART_IDLE : PART_DONE;
    scan->turn = scan->part_first;
    return scan_await_parts(scan);
}

/* ---- the result of a round ---- */

static bool part_has_stopped(const struct scan_part *part) {
    return part->rpc.answer.rows.more != ROWS_MORE_NONE && part->resume.size >= sizeof(uint32_t);
}

/* Returns the cursor just after the last index entry that this part's shard visited in its latest
 * request. */
static struct scan_cursor part_reached(const struct scan_part *part) {
    const struct scan_cursor until = part->scan->locking.until;
    if (!part_has_stopped(part))
        return part_has_entry(part, until)
                   ? until
                   : part_cursor_after(part, part_positions_before(part, until.position));
    const uint32_t position = load_le32(part->resume.data);
    if (part->resume.size == sizeof position || position >= part->position_count)
        return part_cursor_after(part, position);
    return (struct scan_cursor){part->ordinals == NULL ? position : part->ordinals[position],
                                slice_part(part->resume, sizeof position, part->resume.size)};
}

/* Returns the cursor up to which the rows in the shards' latest replies are complete and needed.
 * That is the earliest point at which any shard stopped, or the last row within the row limit if
 * that comes first. */
static struct scan_cursor round_frontier(struct scan *scan) {
    struct scan_cursor frontier = scan->locking.until, last_row;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *part = scan->parts[i];
        if (!part_is_in_round(part) || !part_has_stopped(part)) continue;
        const struct scan_cursor reached = part_reached(part);
        if (scan_cursor_compare(scan, reached, frontier) < 0) frontier = reached;
    }
    bool has_enough = scan->locking.row_limit != 0 &&
                      scan_merge_find_row(scan, scan->locking.row_limit, &last_row);
    return has_enough && scan_cursor_compare(scan, last_row, frontier) < 0 ? last_row : frontier;
}

/* Returns whether any shard has locked rows after `frontier` (LOCK-SCAN-2). */
static bool round_went_too_far(const struct scan *scan, struct scan_cursor frontier) {
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *part = scan->parts[i];
        if (part_is_in_round(part) && scan_cursor_compare(scan, part_reached(part), frontier) > 0)
            return true;
    }
    return false;
}

/* Keeps the locks that the shards have just taken, so that their rows can be returned. The next
 * round of locking requests begins at `frontier`. */
static void round_accept(struct scan *scan, struct scan_cursor frontier) {
    struct lock_scan *locking = &scan->locking;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (!part_is_in_round(part) || !part_has_stopped(part)) continue;
        uint8_t more = part->rpc.answer.rows.more;
        if (more != ROWS_MORE_LOCKED && more != ROWS_MORE_LOCKED_ROW) continue;
        locking->blocked = part;
        locking->has_preview = more == ROWS_MORE_LOCKED_ROW;
    }
    if (locking->blocked == NULL) locking->is_long = frontier.position != UINT32_MAX;
    locking->from = cursor_keep(frontier, &locking->from_entry);
    locking->batch_count++;
}

/* ---- the scan ---- */

void lock_scan_open(struct scan *scan) {
    scan->locking = (struct lock_scan){.round = ROUND_TENTATIVE,
                                       .demand = 1,
                                       .from_entry = buffer_of(&scan->scan_arena),
                                       .until_entry = buffer_of(&scan->scan_arena)};
    for (uint32_t i = 0; i < scan->part_count; i++) scan->parts[i]->state = PART_DONE;
}

void lock_scan_open_at(struct scan *scan, struct scan_cursor from) {
    lock_scan_open(scan);
    scan->locking.from = cursor_keep(from, &scan->locking.from_entry);
}

/* Returns how many rows the next round of requests to the shards may lock, or 0 for no limit. */
static uint32_t scan_rows_wanted(const struct scan *scan) {
    const struct lock_scan *locking = &scan->locking;
    if (scan->spec.is_collected) return 0;
    uint32_t left = scan->spec.row_limit == 0 ? 0 : scan->spec.row_limit - scan->rows_given;
    if (txn_is_row_by_row(scan->txn)) return 1;
    if (!scan->spec.locks_on_demand) return left;
    uint32_t wanted = locking->demand;
    if (locking->batch_count >= EXACT_BATCHES)
        wanted = MAX(wanted, scan->rows_given / GROWTH_SHARE);
    return left == 0 ? wanted : MIN(left, wanted);
}

/* Waits for the lock of the row at which the scan has stopped because another transaction holds it.
 * That row lies just before the cursor `from` (LOCK-SCAN-3). */
static enum status scan_wait_for_row(struct scan *scan) {
    struct lock_scan *locking = &scan->locking;
    const struct scan_cursor after = locking->from;
    enum status status = txn_admit_wait(scan->txn);
    if (status != STATUS_OK) return status;
    locking->has_preview = false;
    locking->row_limit = 0;
    locking->until = after;
    locking->from = (struct scan_cursor){after.position - (after.entry.size == 0), SLICE_EMPTY};
    status = round_run(scan, ROUND_WAIT);
    locking->from = after;
    locking->blocked = NULL;
    return status;
}

/* Lets all shards lock an interval of the index in parallel, without waiting. If one has locked
 * rows beyond the point where another stopped, it releases these new locks and tries again up to
 * that point. The loop terminates, because each try ends earlier in the index than the previous
 * one. */
static enum status scan_lock_rows(struct scan *scan) {
    struct lock_scan *locking = &scan->locking;
    const uint64_t examined_before = scan->examined;
    for (;;) {
        enum status status = round_run(scan, ROUND_TENTATIVE);
        if (status != STATUS_OK) return status;
        const struct scan_cursor frontier = round_frontier(scan);
        if (!round_went_too_far(scan, frontier)) {
            round_accept(scan, frontier);
            return STATUS_OK;
        }
        txn_retract_locks(scan->txn, locking->lock_round);
        /* The next rounds meet these rows again, and each is to count once. */
        struct txn_work *work = scan->txn->options.work;
        if (work != NULL) work->examined_count -= scan->examined - examined_before;
        scan->examined = examined_before;
        locking->until = cursor_keep(frontier, &locking->until_entry);
    }
}

enum status lock_scan_next(struct scan *scan) {
    struct lock_scan *locking = &scan->locking;
    if (locking->blocked != NULL) return scan_wait_for_row(scan);
    if (locking->from.position == UINT32_MAX) {
        if (!scan_merge_advance(scan)) return STATUS_END;
        locking->from = (struct scan_cursor){0, SLICE_EMPTY};
    }
    locking->round = ROUND_TENTATIVE;
    locking->has_preview = false;
    locking->until = CURSOR_END;
    locking->row_limit = scan_rows_wanted(scan);
    /* A statement that locks in batches without waiting ("optimistic") keeps its locks when a round
     * of requests is repeated (LOCK-ORDER-2). A row would then be locked twice, and would stay
     * locked after the filter rejects it. So such a scan must find its stopping point first, to
     * avoid a repeat. */
    bool must_fit = (scan->lock_flags & READ_WITH_LOCK_HASH) != 0 && txn_is_optimistic(scan->txn);
    bool stops_early = locking->row_limit != 0 || locking->is_long || must_fit;
    /* First find the stopping point with a dry run that takes no locks, so that no shard locks rows
     * past that point (LOCK-SCAN-4). */
    if (stops_early && round_count_parts(scan) > 1) {
        enum status status = round_run(scan, ROUND_PROBE);
        if (status != STATUS_OK) return status;
        locking->until = cursor_keep(round_frontier(scan), &locking->until_entry);
    }
    return scan_lock_rows(scan);
}
