/* participant_read.c: the READ request: snapshot reads, reads of the newest versions, and locking
 * reads.
 *
 *   (PARTICIPANT-READ-1) A snapshot read first raises the shard's max read timestamp (T2), and
 *       leaves no other state once it has replied. It may last many steps (long_read.h).
 *   (PARTICIPANT-READ-2) A non-locking read of the newest versions is one step, waits for prepared
 *       rows (T8), and needs a lease (T15) or a leader check (T10).
 *   (PARTICIPANT-READ-3) A snapshot read needs a leader check only if its count of failovers
 *       (fence) is above that of the last successful check (T9).
 *   (PARTICIPANT-READ-4) A read fails with SNAPSHOT_ENDED if this replica may lack versions for its
 *       snapshot (V1).
 *   (PARTICIPANT-READ-5) Pushed-down aggregates and top-n rows are collected up to
 *       COLLECTED_BYTES_MAX and then returned with `more`. The SQL daemon merges the partial
 *       results of one shard as it merges those of several.
 *   (PARTICIPANT-READ-6) If the read needs a long value that is stored in parts, it returns the row
 *       without that value (a stub), and the SQL daemon fetches the parts. A read of the newest
 *       versions fails instead, because it must be one step. A local stub is filled here (L13).
 *   (PARTICIPANT-READ-7) If the pushed-down program exceeds its work budget on a row, the row is
 *       returned as a stub without parts, and the SQL daemon evaluates it.
 *   (PARTICIPANT-READ-8) A dry run (probe) only predicts the locking read that follows it. It
 *       leaves no state, so it needs no transaction, request number or leader check.
 *   (PARTICIPANT-READ-9) A group in index order has the position and the index key of its first
 *       row, so that the SQL daemon can merge the shards' groups like rows. A stub and the end of
 *       a reply leave the groups on both sides unfinished (T14).
 */
#include "base/hash.h"
#include "base/planted.h"
#include "base/work_budget.h"
#include "row/format/entry_row.h"
#include "row/format/key_row.h"
#include "storage/lsm/lsm.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_tally.h"
#include "storage/state/rows.h"
#include "storage/txn/branch.h"
#include "storage/txn/long_read.h"
#include "storage/txn/participant_fill.h"
#include "storage/txn/participant_join.h"
#include "storage/txn/participant_parts.h"
#include "wire/bundle.h"
#include "wire/pack.h"

#define COLLECTED_BYTES_MAX ((size_t)2 * MIB)
/* A top-n whose limit is too large for that memory can never drop a row. It returns smaller parts,
 * because the sort of a part cannot yield to short requests. */
#define LARGE_TOP_N_BYTES_MAX ((size_t)256 * KIB)
#define RESERVED_BYTES_MAX    ((size_t)256 * KIB)

static void read_refuse(struct run *run, enum status status, uint32_t detail) {
    CHECK(status != STATUS_OK);
    struct message answer;
    shard_answer_open(run->shard, run->message, MESSAGE_ROWS, &answer);
    answer.rows.status = (uint8_t)status;
    answer.rows.error_detail = run->limit_detail != 0 ? run->limit_detail : detail;
    answer.rows.waits = run_waits_encoded(run);
    leader_check_answer(run->shard, &answer, ANSWER_NOW, run->out);
}

/* Returns SNAPSHOT_ENDED if garbage collection may have removed versions of this snapshot
 * (PARTICIPANT-READ-4). */
static enum status read_check_snapshot(const struct shard *shard, uint64_t snapshot) {
    CHECK(snapshot != 0);
    if (snapshot > TIMESTAMP_MAX) return STATUS_INVALID;
    if (snapshot < shard->times.history_start) return STATUS_SNAPSHOT_ENDED;
    if (snapshot >= shard->horizon.complete_below) return STATUS_OK;
    for (uint32_t i = 0; i < shard->horizon.snapshot_count; i++)
        if (shard->horizon.snapshots[i] == snapshot) return STATUS_OK;
    return STATUS_SNAPSHOT_ENDED;
}

static enum status read_check_past(const struct read *read) {
    const bool is_plain = read->txn_number == 0 && !read->is_dirty && read->joins.size == 0 &&
                          (read->flags & READ_AT_BACKUP) == 0;
    return is_plain && read->snapshot <= TIMESTAMP_MAX ? STATUS_OK : STATUS_INVALID;
}

/* Lets a plain read see its transaction's writes. Returns END if the read has to wait for an undo
 * (PARTICIPANT-5) or for requests that were sent before it and have not run yet (PARTICIPANT-2). */
static enum status read_view_own(const struct run *run, struct version_view *view_out) {
    const struct read *read = &run->message->read;
    struct writer_id id = {read->incarnation, read->txn_number};
    const struct shard_txn *txn = participant_find(run->shard, id);
    if (txn == NULL) return read->request_number == 0 ? STATUS_OK : STATUS_ABORTED;
    if (txn->machine.state != TXN_ACTIVE) return STATUS_WRONG_ORDER;
    view_out->writer = txn->slot;
    if (txn->undo_from != 0) return STATUS_END;
    if (txn->suspended != NULL && txn_awaits_deferred(txn, read->request_number)) return STATUS_END;
    /* READ_PART fetches pieces of a long row that a scan has returned. It skips the check of the
     * request order below, because other requests of that scan may still be waiting. */
    bool is_part = (read->flags & READ_PART) != 0;
    if (read->position_kind == POSITION_RANGES || is_part)
        view_out->statement_below = txn_statement_first(txn, read->statement_number);
    if (is_part || read->request_number == txn->request_count) return STATUS_OK;
    if (read->request_number > txn->request_count)
        return txn->suspended != NULL ? STATUS_END : STATUS_WRONG_ORDER;
    /* Later requests may have run while this one waited. It must not see their writes. */
    view_out->statement_below = MIN(view_out->statement_below, read->request_number + 1);
    bool has_waited = run->request != NULL || run->message->header.order == ORDER_RETURNED;
    return has_waited ? STATUS_OK : STATUS_WRONG_ORDER;
}

/* Chooses the versions that a non-locking read sees, and raises the max read timestamp. */
static enum status read_view_plain(struct run *run, struct version_view *view_out) {
    CHECK(run->message->read.lock_mode == LOCK_NONE);
    const struct read *read = &run->message->read;
    struct shard *shard = run->shard;
    *view_out = version_view_newest();
    view_out->is_dirty = read->is_dirty != 0;
    if (read->txn_number != 0) {
        enum status own = read_view_own(run, view_out);
        if (own != STATUS_OK) return own;
    }
    if (read->snapshot == 0) return STATUS_OK;
    const enum status status =
        read->is_past ? read_check_past(read) : read_check_snapshot(shard, read->snapshot);
    if (status != STATUS_OK) return status;
    view_out->is_past = read->is_past != 0;
    view_out->snapshot = read->snapshot;
    /* Later commits must stay invisible to this snapshot (PARTICIPANT-READ-1). */
    if (!PLANTED(FORGET_READ)) times_raise_max_read(&shard->times, read->snapshot);
    times_raise_fence(&shard->times, run->message->header.fence);
    return STATUS_OK;
}

/* Returns which row versions a dry run of a locking read (READ_PROBE) sees: the newest committed
 * ones and the transaction's own writes. The dry run takes no locks (PARTICIPANT-READ-8). */
static struct version_view read_view_probe(const struct run *run) {
    const struct read *read = &run->message->read;
    const struct writer_id id = {read->incarnation, read->txn_number};
    const struct shard_txn *txn = id.txn_number == 0 ? NULL : participant_find(run->shard, id);
    struct version_view view = version_view_newest();
    if (txn == NULL || txn->machine.state != TXN_ACTIVE) return view;
    view.writer = txn->slot;
    if (read->position_kind == POSITION_RANGES)
        view.statement_below = txn_statement_first(txn, read->statement_number);
    /* It does not wait for a running undo, which removes parts before their stub (L13). */
    if (txn->undo_from != 0) view.statement_below = MIN(view.statement_below, txn->undo_from);
    return view;
}

/* Returns whether earlier replies to the sender still take too much memory (M2). */
static bool link_is_congested(const struct run *run) {
    const struct store_common *store = run->shard->store;
    return store->options.unsent_bytes != NULL &&
           store->options.unsent_bytes(store->options.links, run->message->header.from_node) >
               store->budget.unsent_bytes;
}

static enum status read_view(struct run *run, struct version_view *view_out) {
    const struct read *read = &run->message->read;
    if (read->lock_mode == LOCK_NONE) return read_view_plain(run, view_out);
    if (read->lock_mode > LOCK_EXCLUSIVE) return STATUS_INVALID;
    if (read->lock_flags & READ_PROBE) {
        *view_out = read_view_probe(run);
        return STATUS_OK;
    }
    struct txn_request request = {{read->incarnation, read->txn_number},
                                  read->request_number,
                                  read->statement_number,
                                  read->lock_round};
    enum status status = txn_enter(run, &request);
    if (status == STATUS_OK) status = txn_check_limit(run, read->account);
    if (status != STATUS_OK && status != STATUS_END) return status;
    *view_out = version_view_newest();
    view_out->writer = run->txn->slot;
    if (read->position_kind == POSITION_RANGES)
        view_out->statement_below = txn_statement_first(run->txn, read->statement_number);
    return status;
}

/* Appends the row's index key with a u16 length, so that the SQL daemon can merge the rows of
 * several shards in order. */
static void read_put_key(struct position_scan *scan, struct slice key, struct slice row,
                         struct buffer *rows) {
    size_t at = rows->size;
    uint8_t size[2] = {0, 0};
    buffer_append(rows, slice_of(size, sizeof size));
    if (scan->ordinal == 0)
        buffer_append(rows, key);
    else
        fragment_entry_key(scan->table->fragment, scan->ordinal, row, rows);
    CHECK(rows->size - at - 2 <= UINT16_MAX);
    store_le16(rows->data + at, (uint16_t)(rows->size - at - 2));
}

/* Appends what the request wants before each row of the reply: the index key, and the primary key's
 * hash, which names the row's lock. Most requests want neither, so this function is not inlined
 * into the loop over the rows. */
__attribute__((noinline)) static void read_put_prefixes(struct position_scan *scan,
                                                        struct slice key, struct slice row) {
    struct read_answer *answer = scan->context;
    if (answer->is_with_keys) read_put_key(scan, key, row, &answer->rows);
    if ((scan->lock_flags & READ_WITH_LOCK_HASH) == 0) return;
    buffer_append_le64(&answer->rows, hash_bytes(key));
}

/* Begins a row of the reply. If the request asks for them, the row is preceded by its index key and
 * by the hash that names its lock. */
static inline size_t read_open_row(struct position_scan *scan, struct slice key, struct slice row) {
    struct read_answer *answer = scan->context;
    const bool has_position = !answer->is_collected || answer->is_ordered;
    size_t opened = pack_row_open(&answer->rows, has_position ? scan->position : 0);
    if (answer->has_prefixes) read_put_prefixes(scan, key, row);
    return opened;
}

/* Appends a row to the reply, or the columns that the pushed-down program computes from it. Returns
 * BUSY if the program exceeded its work budget. The reply is unchanged after any failure. */
static inline enum status read_put(struct position_scan *scan, struct slice key, struct slice row) {
    CHECK(!((struct read_answer *)scan->context)->is_collected);
    struct read_answer *answer = scan->context;
    if (scan->program_run == NULL && !answer->has_prefixes && !answer->is_keys_only) {
        pack_row(&answer->rows, scan->position, row);
        answer->row_count++;
        return STATUS_OK;
    }
    enum status status = STATUS_OK;
    size_t before = answer->rows.size, opened = read_open_row(scan, key, row);
    struct slice output;
    if (answer->is_keys_only) {
        /* The read asks only whether the row exists. */
    } else if (scan->program_run == NULL) {
        buffer_append(&answer->rows, row);
    } else {
        status = program_output(scan->program_run, row, &answer->rows, &output);
    }
    pack_row_close(&answer->rows, opened);
    if (status == STATUS_OK)
        answer->row_count++;
    else
        answer->rows.size = before;
    return status;
}

/* Completes the reply's open group with its row, or removes it if `group` is empty. */
static void read_close_group(struct read_answer *answer, struct slice group) {
    if (!answer->has_open_group) return;
    answer->has_open_group = false;
    if (group.size == 0) {
        answer->rows.size = answer->group_at;
        return;
    }
    buffer_append(&answer->rows, group);
    pack_row_close(&answer->rows, answer->group_at);
    answer->row_count++;
}

static void read_change_group(struct position_scan *scan, struct slice key, struct slice row,
                              const struct group_change *change) {
    struct read_answer *answer = scan->context;
    if (!change->has_begun) return;
    read_close_group(answer, change->ended);
    answer->group_at = read_open_row(scan, key, row);
    answer->has_open_group = true;
}

/* Adds a row to its group in index order (PARTICIPANT-READ-9). */
static enum status read_group(struct position_scan *scan, struct slice key, struct slice row) {
    struct group_change change;
    const enum status status = program_group_in_order(scan->program_run, row, &change);
    if (status == STATUS_OK) read_change_group(scan, key, row, &change);
    return status;
}

static enum status read_cut_group(struct position_scan *scan) {
    struct slice group;
    const enum status status = program_cut_group(scan->program_run, &group);
    if (status == STATUS_OK) read_close_group(scan->context, group);
    return status;
}

static bool read_needs_parts(const struct position_scan *scan, struct slice stub) {
    const struct read_answer *answer = scan->context;
    if (scan->program == NULL) return !answer->is_keys_only;
    return !answer->is_keys_only && stub_lacks_used_value(stub, scan->program_run, SECTION_OUTPUT);
}

/* Appends a row on which this shard cannot run the pushed-down program, because the program needs a
 * long value that is stored separately or exceeds its work budget. The row goes out as a stub, the
 * form that refers to its long values. The SQL daemon fetches those and runs the program itself
 * (PARTICIPANT-READ-6, PARTICIPANT-READ-7). */
static enum scan_stop read_put_stub(struct position_scan *scan, struct slice key,
                                    struct slice row) {
    const struct read *read = &scan->run->message->read;
    struct read_answer *answer = scan->context;
    if (read->lock_mode == LOCK_NONE && read->snapshot == 0) return SCAN_STOP_FULL;
    if (row_is_local_stub(row)) {
        const enum scan_stop stop = fill_scanned_row(scan, key, LOCAL_CUTS_ALL, &row);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    if (answer->is_ordered) {
        scan->status = read_cut_group(scan);
        if (scan->status != STATUS_OK) return SCAN_STOP_FAILED;
    }
    size_t opened = read_open_row(scan, key, row);
    stub_append_uncut(row, &answer->rows);
    pack_row_close(&answer->rows, opened);
    answer->row_count++;
    answer->has_stubs = true;
    return SCAN_STOP_NONE;
}

/* Returns whether the next row would make the reply too long. */
static bool read_is_full(const struct position_scan *scan, size_t row_size) {
    const struct read_answer *answer = scan->context;
    if (answer->is_collected) {
        const size_t bytes = scan->program_arena->used_bytes + answer->rows.size + row_size;
        if ((scan->accepted > 0 || answer->has_stubs) &&
            (bytes > answer->arena_bytes_max ||
             (bytes > LARGE_TOP_N_BYTES_MAX &&
              program_top_n_outgrows(scan->program_run, LARGE_TOP_N_BYTES_MAX,
                                     COLLECTED_BYTES_MAX))))
            return true;
        if (!answer->is_ordered) return false;
        row_size = 0; /* The row only adds to a group. */
    }
    return answer->byte_limit != 0 && answer->row_count > 0 &&
           answer->rows.size + row_size > answer->byte_limit;
}

/* Returns the size of a row with the values that the read fills in. */
static inline size_t read_row_bytes(const struct position_scan *scan, struct slice row) {
    if (!row_is_local_stub(row)) return row.size;
    const struct stub stub = stub_open(row);
    return row.size + local_stub_cut_bytes(&stub, fill_accept_cuts(scan, row));
}

/* Appends a row whose long values go straight from their parts into the reply. `output` is the
 * row's projection, which is still a stub. */
static enum scan_stop read_put_long(struct position_scan *scan, struct slice key, struct slice row,
                                    struct slice output) {
    struct read_answer *answer = scan->context;
    const size_t before = answer->rows.size, opened = read_open_row(scan, key, row);
    /* Growing the reply step by step would copy its rows again. */
    const size_t room = MIN((size_t)answer->byte_limit, RESERVED_BYTES_MAX);
    if (answer->row_count == 1 && before < room)
        buffer_reserve(&answer->rows, room - before + LOCAL_TRAILER_BYTES_MAX);
    const enum scan_stop stop = fill_output(scan, key, output, &answer->rows);
    pack_row_close(&answer->rows, opened);
    answer->row_count += stop == SCAN_STOP_NONE;
    if (stop != SCAN_STOP_NONE) answer->rows.size = before;
    return stop;
}

static enum scan_stop read_accept(struct position_scan *scan, struct slice key, struct slice row) {
    struct read_answer *answer = scan->context;
    answer->is_full = read_is_full(scan, read_row_bytes(scan, row));
    if (answer->is_full) return SCAN_STOP_FULL;
    if (scan->is_unfiltered || (row_needs_fetch(row) && read_needs_parts(scan, row)))
        return read_put_stub(scan, key, row);
    struct slice filled = row;
    if (row_is_local_stub(row)) {
        const uint64_t cuts = fill_accept_cuts(scan, row);
        struct slice output = cuts == 0 || answer->is_collected ? SLICE_EMPTY : row;
        if (output.size > 0 && scan->program != NULL)
            output = program_output_stub(scan->program, row, scan->run->out->arena);
        if (row_is_stub(output)) return read_put_long(scan, key, row, output);
        const enum scan_stop stop = fill_scanned_row(scan, key, cuts, &filled);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    enum status status = !answer->is_collected ? read_put(scan, key, filled)
                         : answer->is_ordered  ? read_group(scan, key, filled)
                                               : program_collect(scan->program_run, filled);
    if (status == STATUS_OK) return SCAN_STOP_NONE;
    if (status == STATUS_BUSY) return read_put_stub(scan, key, row);
    scan->status = status;
    return SCAN_STOP_FAILED;
}

/* Aggregates the rows of a batch, or prefetches the inner rows of their joins. */
static enum status read_accept_batch(struct position_scan *scan, const struct fragment_row *rows,
                                     uint64_t *set_io) {
    struct read_answer *answer = scan->context;
    if (answer->join != NULL) participant_join_prefetch(answer->join, *set_io);
    if (answer->join != NULL || !program_has_groups(scan->program) || read_is_full(scan, 0))
        return STATUS_OK;
    const struct value *const *inputs = program_batch_evaluate(scan->batch, *set_io);
    if (inputs == NULL) return STATUS_OK;
    enum status status = STATUS_OK;
    if (!answer->is_ordered) {
        status = program_collect_batch(scan->program_run, inputs, *set_io);
        *set_io = 0;
    }
    while (*set_io != 0 && status == STATUS_OK && !read_is_full(scan, 0) &&
           scan->work_budget->spent < scan->work_max) {
        const struct fragment_row *first = &rows[rows_first(*set_io)];
        struct group_change change;
        status = program_group_batch(scan->program_run, inputs, set_io, &change);
        if (status == STATUS_OK) read_change_group(scan, first->key, first->row, &change);
    }
    return status;
}

/* Accepts the outer row of a request with joins. An unjoined row is returned as a stub. */
static enum scan_stop read_accept_outer(struct position_scan *scan, struct slice key,
                                        struct slice row) {
    struct read_answer *answer = scan->context;
    answer->is_full = read_is_full(scan, row.size);
    if (answer->is_full) return SCAN_STOP_FULL;
    bool is_unjoined = scan->is_unfiltered;
    const enum scan_stop stop =
        is_unjoined ? SCAN_STOP_NONE
                    : participant_join_collect(answer->join, key, row, &is_unjoined);
    return is_unjoined ? read_put_stub(scan, key, row) : stop;
}

/* Accepts a row of an index table. */
static enum scan_stop read_accept_entry(struct position_scan *scan, struct slice key,
                                        struct slice row) {
    const struct key_layout *primary = scan->table->layout->primary;
    return read_accept(scan, key, entry_row_unpack(primary, key, row, scan->run->out->arena));
}

/* Accepts a row in a dry run of a locking read (READ_PROBE), which takes no locks. It counts the
 * row's bytes and returns at most its key. */
static enum scan_stop read_accept_probe(struct position_scan *scan, struct slice key,
                                        struct slice row) {
    struct read_answer *answer = scan->context;
    size_t bytes = answer->probed_bytes + key.size + read_row_bytes(scan, row);
    if (answer->probed_bytes > 0 && bytes > answer->byte_limit) return SCAN_STOP_FULL;
    answer->probed_bytes = bytes;
    if (scan->row_limit == 0) return SCAN_STOP_NONE;
    pack_row_close(&answer->rows, read_open_row(scan, key, row));
    answer->row_count++;
    return SCAN_STOP_NONE;
}

/* Appends the groups or top-n rows that this request has collected, as partial results. */
static enum status read_collected(struct position_scan *scan, struct read_answer *answer) {
    CHECK(scan->program_run != NULL && answer->is_collected);
    struct program_run *run = scan->program_run;
    enum status status = STATUS_OK;
    if (answer->is_ordered) {
        status = read_cut_group(scan);
        run = program_top_groups(run);
    }
    if (status != STATUS_OK || run == NULL) return status;
    if (answer->is_ordered && answer->is_with_keys) return STATUS_INVALID; /* A top-n has none. */
    status = program_finish(run);
    struct slice row;
    while (status == STATUS_OK) {
        status = program_next(run, &row);
        if (status != STATUS_OK) break;
        pack_row(&answer->rows, 0, row);
        answer->row_count++;
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Returns whether the reply must wait until the backups confirm that this replica is still the
 * primary. A read without a snapshot must, unless the primary has a lease (PARTICIPANT-READ-2). A
 * snapshot read must only if some shard has failed over since the last such check, which a higher
 * fence shows (PARTICIPANT-READ-3). */
static enum answer_check read_leader_check(const struct run *run) {
    const struct read *read = &run->message->read;
    /* A locking read need not verify the primary, because its transaction's commit fails if the
     * primary has changed. */
    if (read->lock_mode != LOCK_NONE) return ANSWER_NOW;
    /* On a backup, the primary has already verified its own role when it named the log position
     * that this read had to wait for. */
    if (read->flags & READ_AT_BACKUP) return ANSWER_NOW;
    if (read->snapshot == 0) return ANSWER_UNDER_LEASE;
    return leader_check_of_fence(run->shard, run->message->header.fence, ANSWER_NOW);
}

static enum rows_more read_more(struct position_scan *scan, enum scan_stop stop) {
    if (stop == SCAN_STOP_OUTCOME) return ROWS_MORE_OUTCOME;
    if (stop == SCAN_STOP_FULL) return scan->has_missed ? ROWS_MORE_DISK : ROWS_MORE_FULL;
    if (!scan->reports_locks) return ROWS_MORE_NONE;
    if (stop != SCAN_STOP_LOCKED) return stop == SCAN_STOP_LIMIT ? ROWS_MORE_FULL : ROWS_MORE_NONE;
    /* A semi-consistent read also returns the last committed version of the locked row. Such a read
     * always scans the primary key, so scan->entry is the row's key. */
    bool adds_row = scan->locked_row.size > 0 && (scan->lock_flags & READ_WITH_LOCK_HASH) != 0 &&
                    read_put(scan, buffer_slice(&scan->entry), scan->locked_row) == STATUS_OK;
    return adds_row ? ROWS_MORE_LOCKED_ROW : ROWS_MORE_LOCKED;
}

void participant_answer_rows(struct run *run, const struct rows *rows) {
    if (run->bundle_replies != NULL) {
        bundle_pack_rows(run->bundle_replies, rows);
        return;
    }
    struct message answer;
    shard_answer_open(run->shard, run->message, MESSAGE_ROWS, &answer);
    run_report_awaited(run, &answer);
    const struct read *read = &run->message->read;
    /* Report the snapshot instead of the shard's max commit timestamp as the newest timestamp seen,
     * because the reply reveals no later commit (T4). */
    if (read->snapshot != 0 && read->lock_mode == LOCK_NONE)
        answer.header.timestamp_seen = MAX(read->snapshot, run->message->header.timestamp_seen);
    answer.rows = *rows;
    answer.rows.waits = run_waits_encoded(run);
    leader_check_answer(run->shard, &answer, read_leader_check(run), run->out);
}

static void read_give(struct run *run, struct position_scan *scan, struct read_answer *rows,
                      enum scan_stop stop) {
    CHECK(stop != SCAN_STOP_FAILED && stop != SCAN_STOP_LOCK);
    enum rows_more more = read_more(scan, stop);
    struct rows reply = {.status = STATUS_OK,
                         .more = (uint8_t)more,
                         .has_stubs = rows->has_stubs,
                         .row_count = rows->row_count,
                         .rows = buffer_slice(&rows->rows),
                         .locked_rows = buffer_slice(&scan->locked_rows.packed)};
    if (rows->rows.arena != run->out->arena) /* A long read's arena is freed first. */
        reply.rows = arena_copy(run->out->arena, reply.rows);
    reply.expiry_min = (uint64_t)scan->expiry_min;
    reply.examined = position_scan_examined(scan);
    if (rows->join != NULL) reply.join_examined = participant_join_examined(rows->join);
    if (run->message->read.cache_bytes_max > 0)
        reply.deferred_bytes_max = participant_deferred_bytes_max(run->shard);
    if (more != ROWS_MORE_NONE) reply.resume = position_scan_resume(scan);
    participant_answer_rows(run, &reply);
}

/* Refuses the read. Only the statement fails, and the transaction stays open (X9). */
static struct run_end read_failed(struct run *run, enum status status, uint32_t detail) {
    read_refuse(run, status, detail);
    return run_done();
}

static struct run_end read_wait_or_fail(struct run *run, const struct position_scan *scan) {
    /* A scan without locks needs row memory only for loading. */
    const bool is_of_program = scan->status == STATUS_FULL && run->txn == NULL && !scan->has_missed;
    const struct run_end end = is_of_program ? run_done() : run_wait_after(run, scan->status);
    return end.result != RUN_DONE ? end : read_failed(run, scan->status, scan->error_detail);
}

static struct run_end read_stopped(struct run *run, struct position_scan *scan,
                                   struct read_answer *rows, enum scan_stop stop) {
    const struct read *read = &run->message->read;
    bool is_newest = read->lock_mode == LOCK_NONE && read->snapshot == 0;
    bool may_cut = scan->has_progress && !is_newest;
    switch (stop) {
    case SCAN_STOP_LOAD:
    case SCAN_STOP_FAILED: return read_wait_or_fail(run, scan);
    case SCAN_STOP_LOCK: return (struct run_end){RUN_WAIT_LOCK, WRITER_NONE};
    case SCAN_STOP_BUCKET: return run_held();
    case SCAN_STOP_OUTCOME:
        /* A read without a snapshot must not wait for a prepared XA branch, which may stay
         * undecided for days. TOO_LARGE makes the SQL daemon repeat the read with a snapshot, which
         * can skip the branch's rows (BRANCH-3). */
        if (is_newest && transaction_is_branch(run->shard->participants->by_slot[scan->waits_for]))
            return read_failed(run, STATUS_TOO_LARGE, 0);
        if (!may_cut) return (struct run_end){RUN_WAIT_OUTCOME, scan->waits_for};
        break;
    case SCAN_STOP_FULL:
        /* A read without a snapshot must finish in one uninterrupted step (T8). TOO_LARGE makes the
         * SQL daemon repeat it with a snapshot. */
        if (is_newest) return read_failed(run, STATUS_TOO_LARGE, 0);
        break;
    case SCAN_STOP_NONE:
    case SCAN_STOP_LOCKED:
    case SCAN_STOP_END:
    case SCAN_STOP_LIMIT: break;
    }
    if (rows->is_collected) {
        enum status status = read_collected(scan, rows);
        if (status != STATUS_OK) return read_failed(run, status, 0);
    }
    read_give(run, scan, rows, stop);
    return run_done();
}

static bool read_only_counts(const struct position_scan *scan) {
    return scan->lock_mode == LOCK_NONE && !scan->is_inverted &&
           scan->expiry.kind == EXPIRY_ALL_ROWS && (scan->flags & READ_ONE_OF_EACH) == 0 &&
           program_only_counts(scan->program);
}

/* Returns whether a read of a secondary index can make its cold rows up from their entries. */
static bool read_is_index_only(const struct position_scan *scan) {
    if (scan->lock_mode != LOCK_NONE || scan->is_inverted || scan->only_counts ||
        scan->view.is_past || scan->program == NULL ||
        fragment_cold_count(scan->table->fragment) == 0)
        return false;
    const struct key_layout *entry = scan->table->layout->entries[scan->ordinal];
    struct arena *arena = scan->run->out->arena;
    uint16_t *columns = arena_array(arena, uint16_t, entry->part_count);
    uint32_t count = 0;
    bool lacks_expiry = scan->expiry.kind != EXPIRY_ALL_ROWS;
    for (uint32_t i = 0; i < entry->part_count; i++) {
        const uint16_t column = entry->parts[i].column;
        if (key_row_restores(entry->row, column)) columns[count++] = column;
        lacks_expiry &= column != scan->expiry.column;
    }
    /* The keys of a reply are computed from its rows. */
    const bool lacks_key = (scan->flags & READ_WITH_KEYS) != 0 && count < entry->part_count;
    if (lacks_expiry || lacks_key || !program_reads_only(scan->program, columns, count))
        return false;
    /* Such a row may have to go to the SQL daemon, which verifies it (PARTICIPANT-READ-7). */
    return row_verify(entry->row, key_row_make(entry, SLICE_EMPTY, arena)) == STATUS_OK;
}

/* Sets the options of a locking read, once its index and its program are known. */
static enum status read_open_locking(struct position_scan *scan, struct read_answer *answer) {
    const struct read *read = &scan->run->message->read;
    bool is_probe = (read->lock_flags & READ_PROBE) != 0;
    if (answer->is_collected && (read->lock_flags & READ_WITH_LOCK_HASH) != 0)
        return STATUS_INVALID;
    scan->lock_flags = read->lock_flags;
    scan->reports_locks = is_probe || read->lock_round != 0;
    scan->is_semi_consistent = (read->lock_flags & READ_SEMI_CONSISTENT) != 0 &&
                               read->position_kind == POSITION_RANGES && scan->ordinal == 0;
    if (!is_probe) {
        scan->locked_rows = locked_rows_of(scan->run, read->cache_bytes_max);
        return STATUS_OK;
    }
    scan->accept = read_accept_probe;
    answer->is_collected = false;
    return STATUS_OK;
}

static enum status read_open_joins(struct position_scan *scan, struct read_answer *answer) {
    /* The joins may read any column, and an unjoined row must be complete. */
    scan->only_counts = scan->is_index_only = false;
    scan->accept = read_accept_outer;
    if (answer->is_ordered) return STATUS_INVALID;
    return participant_join_open(scan, answer->join_examined, &answer->join);
}

/* Lets the program run on batches of rows, if nothing else decides about each row. */
static void read_open_batches(struct position_scan *scan, const struct read_answer *answer) {
    if (!(scan->has_filter || answer->is_collected) || scan->lock_mode != LOCK_NONE ||
        scan->only_counts || scan->row_limit != 0 || (scan->flags & READ_ONE_OF_EACH) != 0 ||
        scan->is_inverted || scan->table->layout->is_index_table)
        return;
    scan->accept_batch = read_accept_batch;
    scan->combines_ranges =
        answer->join != NULL && !scan->has_cold_rows && scan->run->scope == NULL;
}

/* Runs the scan for one step, and replies unless the request waits or yields. */
static struct run_end read_scan(struct position_scan *scan, struct long_read *long_read) {
    struct read_answer *rows = scan->context;
    read_open_batches(scan, rows);
    enum scan_stop stop = position_scan_run(scan);
    /* The rows of earlier steps count as progress, so the request does not start again. */
    if (long_read_has_progress(long_read)) {
        scan->has_progress = true;
        if (stop == SCAN_STOP_LOAD) stop = SCAN_STOP_FULL;
    }
    const struct run_end end =
        stop == SCAN_STOP_FULL ? long_read_yield(long_read, scan, rows) : run_done();
    return end.result != RUN_DONE ? end : read_stopped(scan->run, scan, rows, stop);
}

/* Prepares the program and the reply, and opens the scan. Its table and index must be known. */
static enum status read_open(struct position_scan *scan, const struct long_read *long_read) {
    const struct read *read = &scan->run->message->read;
    struct read_answer *rows = scan->context;
    const enum status status = position_scan_program(scan, read->program, read->parameters);
    if (status != STATUS_OK) return status;
    *rows = (struct read_answer){
        .rows = buffer_of(scan->run->out->arena),
        .arena_bytes_max = scan->program_arena->used_bytes + COLLECTED_BYTES_MAX,
        .byte_limit = read->byte_limit,
        .is_collected = scan->program != NULL && program_is_collected(scan->program),
        .is_keys_only = (read->flags & READ_KEYS_ONLY) != 0,
        .is_with_keys = (read->flags & READ_WITH_KEYS) != 0};
    rows->has_prefixes = rows->is_with_keys || (read->lock_mode != LOCK_NONE &&
                                                (read->lock_flags & READ_WITH_LOCK_HASH) != 0);
    /* A locking scan may skip or repeat rows, so it groups by hashing. */
    rows->is_ordered = rows->is_collected && read->lock_mode == LOCK_NONE &&
                       program_has_ordered_groups(scan->program);
    return long_read_open_scan(long_read, scan, rows);
}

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

/* Returns a transaction whose rows the point may include, and which the tree does not have yet.
 * Unless `table` is NULL, the transaction has written to it. */
static const struct shard_txn *txn_unfinished_at(const struct shard *shard, uint64_t point,
                                                 const struct shard_table *table) {
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        if (txn->machine.state < TXN_COMMITTING || txn->slot == WRITER_NONE) continue;
        if (table != NULL && !txn_has_table(txn, table->table_id)) continue;
        const struct writer_slot *writer = writer_at(shard->writers, txn->slot);
        if (writer->state != WRITER_ABORTED && writer->timestamp <= point) return txn;
    }
    return NULL;
}

/* Returns OK if the files can serve the read, and END if it has to wait.
 *
 *     is the point kept? -> wait for outcomes -> wait for stamping -> wait for a flush -> read
 *
 * The waits happen once for each newer point, because no later commit can fall below it (T2). */
static enum status past_admit(struct run *run, const struct shard_table *table,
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
    const struct shard_txn *txn =
        past->generation != 0 ? NULL : txn_unfinished_at(shard, point, NULL);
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

/* ---- tallies (wire/tally.h) ---- */

static enum scan_stop read_accept_expired(struct position_scan *scan, struct slice key,
                                          struct slice row) {
    struct read_answer *answer = scan->context;
    struct group_tally tally = {0};
    fragment_tally_row(scan->table->fragment, row, -1, &tally);
    pack_tally(&answer->rows, key.data[0], tally);
    answer->row_count++;
    return SCAN_STOP_NONE;
}

/* Runs a READ_TALLY. Until the fragment has counted its rows, each request continues that pass, and
 * gets a reply without rows or a cursor. */
static struct run_end read_tally(struct position_scan *scan, struct long_read *long_read) {
    struct run *run = scan->run;
    struct fragment *fragment = scan->table->fragment;
    const struct read *read = &run->message->read;
    if ((scan->table->layout->definition->options & TABLE_EXPIRES) == 0 || read->snapshot == 0 ||
        read->is_past || read->is_dirty || scan->program != NULL || read->flags != READ_TALLY)
        return read_failed(run, STATUS_INVALID, 0);
    scan->accept = read_accept_expired;
    if (read->resume.size > 0 || long_read_has_progress(long_read))
        return read_scan(scan, long_read);
    if (run->scope != NULL || fragment_index_health(fragment) != INDEXES_SOUND)
        return read_failed(run, STATUS_UNSUPPORTED, 0);
    uint32_t *left = &run->shard->participants->work_left;
    const uint32_t budget = *left = MAX(*left, 1u);
    scan->status = fragment_tally_build(fragment, left);
    if (scan->status != STATUS_END) {
        if (*left == budget) return read_wait_or_fail(run, scan);
        participant_answer_rows(run,
                                &(struct rows){.more = ROWS_MORE_FULL, .examined = budget - *left});
        return run_done();
    }
    const struct shard_txn *txn = txn_unfinished_at(run->shard, read->snapshot, scan->table);
    if (txn != NULL && txn->machine.state == TXN_STAMPING) return run_throttled(run);
    if (txn != NULL) return (struct run_end){RUN_WAIT_OUTCOME, txn->slot};
    struct group_tally groups[TALLY_GROUP_COUNT];
    if (!fragment_tally_at(fragment, &scan->view, groups))
        return read_failed(run, STATUS_UNSUPPORTED, 0);
    struct read_answer *answer = scan->context;
    for (uint32_t group = 0; group < TALLY_GROUP_COUNT; group++) {
        if (groups[group].row_count == 0) continue;
        pack_tally(&answer->rows, (uint8_t)group, groups[group]);
        answer->row_count++;
    }
    scan->status = STATUS_OK;
    return read_scan(scan, long_read);
}

static struct run_end read_step(struct run *run) {
    const struct read *read = &run->message->read;
    struct read_answer rows;
    struct position_scan scan = {.run = run,
                                 .lock_mode = (enum lock_mode)read->lock_mode,
                                 .wait_policy = read->wait_policy,
                                 .position_kind = read->position_kind,
                                 .flags = read->flags,
                                 .lock_wait_ms = read->lock_wait_ms,
                                 .row_limit = read->row_limit,
                                 .positions = read->positions,
                                 .accept = read_accept,
                                 .context = &rows};
    scan.expiry = (struct expiry_filter){read->expiry_kind, read->expiry_column,
                                         (int64_t)read->expiry_threshold};
    enum status status = read_view(run, &scan.view);
    if (status == STATUS_END) return (struct run_end){RUN_WAIT_TRANSACTION, scan.view.writer};
    if (status == STATUS_OK && link_is_congested(run)) return run_throttled(run);
    if (status == STATUS_OK && run_must_yield(run)) return run_yielded();
    if (status == STATUS_OK)
        status = schema_use(&run->shard->schema, read->table_id,
                            run->message->header.schema_version, &scan.table);
    if (status == STATUS_OK)
        status = table_index_ordinal(scan.table, run->message->header.schema_version,
                                     read->index_id, &scan.ordinal);
    struct run_end end;
    if (status == STATUS_OK && scan.view.is_past) status = past_admit(run, scan.table, &end);
    if (status == STATUS_END) return end;
    scan.status = status;
    if (status != STATUS_OK) return read_wait_or_fail(run, &scan);
    struct long_read *long_read = long_read_begin_step(&scan);
    status = read_open(&scan, long_read);
    if (status != STATUS_OK) return read_failed(run, status, 0);
    if (scope_is_in_doubt(run) && !scope_admit_scan(run, scan.table, scan.ordinal, &end))
        return end;
    if (read->lock_mode == LOCK_NONE && (read->flags & READ_TALLY) != 0)
        return read_tally(&scan, long_read);
    if (read->flags & READ_PART) {
        scan.status = parts_view(run, scan.table, read->positions, &scan.view);
        if (scan.status != STATUS_OK) return read_wait_or_fail(run, &scan);
    }
    /* An aggregating or top-n program applies the row limit to its own output, so the scan has
     * none. */
    if (rows.is_collected) scan.row_limit = 0;
    scan.only_counts = rows.is_collected && read_only_counts(&scan);
    scan.omits_lost =
        run->message->read.omits_lost && scan.ordinal == 0 && scan.lock_mode == LOCK_NONE;
    scan.is_index_only = scan.ordinal > 0 && read_is_index_only(&scan);
    if (scan.table->layout->is_index_table) scan.accept = read_accept_entry;
    if (read->prefix_parts > 0)
        status = position_scan_open_skip(&scan, read);
    else if (read->joins.size > 0)
        status = read_open_joins(&scan, &rows);
    else if (read->lock_mode != LOCK_NONE)
        status = read_open_locking(&scan, &rows);
    if (status != STATUS_OK) return read_failed(run, status, 0);
    return read_scan(&scan, long_read);
}

struct run_end participant_read_one(struct run *run) {
    const struct run_end end = read_step(run);
    long_read_end_step(run);
    return end;
}
