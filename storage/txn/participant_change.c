/* participant_change.c: the CHANGE request, which is a pushed-down UPDATE or DELETE.
 *
 * A CHANGE scans its own rows (participant_scan.c), and writes each as a WRITE would. It returns a
 * partial result instead of waiting in the middle (PARTICIPANT-3).
 *
 *   (PARTICIPANT-CHANGE-1) A CHANGE fails with UNSUPPORTED if it needs a value of a row of many
 *       megabytes, or if one row exceeds the step's work budget. The SQL daemon then reads and
 *       writes the rows itself.
 *   (PARTICIPANT-CHANGE-2) A CHANGE of ranges whose step a quantum has shortened continues in
 *       further quanta, so that contention causes no more round trips. It keeps the reply that it
 *       could have sent. If a later step would wait or fail, it undoes only that step and sends
 *       that reply. The next request then meets the obstacle, as it would have without quanta.
 *   (PARTICIPANT-CHANGE-3) The reply of a claimed transaction has all rows that the request has
 *       written (X25). The request ends early, so that this reply delays no other for long.
 */
#include "base/planted.h"
#include "storage/rows/fragment_spill.h"
#include "storage/rows/range_lock.h"
#include "storage/txn/participant_fill.h"
#include "storage/txn/participant_parts.h"
#include "storage/txn/participant_scan.h"
#include "storage/txn/participant_write.h"

/* PARTICIPANT-CHANGE-3. All shards may reply at once, so they share the total. */
#define REPORTED_BYTES_TOTAL ((size_t)256 * KIB)
#define REPORTING_SHARDS_MIN 2u
#define REPORTING_SHARDS_MAX 16u

struct change_progress {
    struct written reply;
    size_t reported_bytes;
    uint32_t rows; /* the budgets of its steps so far */
};

struct change_work {
    const struct change_progress *progress; /* of the earlier steps, or NULL */
    uint64_t write_count;                   /* the transaction's writes before this step */
    size_t reported_bytes; /* what the request adds to a claim, with its earlier steps */
    uint32_t matched, changed;
    struct buffer row;
    enum assign_mode mode;
};

static bool change_has_reported_enough(const struct run *run, const struct change_work *work) {
    const uint32_t shard_count = run->shard->store->configuration->shard_count;
    return work->reported_bytes *
               MIN(MAX(shard_count, REPORTING_SHARDS_MIN), REPORTING_SHARDS_MAX) >
           REPORTED_BYTES_TOTAL;
}

/* Checks the changed row's new index entries against range locks (X12). */
static enum scan_stop change_pass_ranges(struct position_scan *scan,
                                         const struct fragment_write *write, struct slice old_row,
                                         bool *skip_out) {
    const struct txn_arrival arrival = {.table = scan->table,
                                        .key = write->key.bytes,
                                        .row = write->row,
                                        .old_row = old_row,
                                        .wait_policy = scan->wait_policy,
                                        .wait_ms = scan->lock_wait_ms};
    *skip_out = false;
    if (!range_is_any(scan->run->shard->locks, scan->table->table_id)) return SCAN_STOP_NONE;
    return position_scan_locked(scan, txn_pass_ranges(scan->run, &arrival), skip_out);
}

/* Fails a pushed-down UPDATE or DELETE (CHANGE) that this shard cannot evaluate, so that the SQL
 * daemon reads and writes the rows itself (PARTICIPANT-CHANGE-1). */
static enum scan_stop change_refuse(struct position_scan *scan) {
    scan->status = STATUS_UNSUPPORTED;
    return SCAN_STOP_FAILED;
}

/* Computes the updated row in write->row. That stays empty if the row is unchanged or skipped. */
static enum scan_stop change_assign(struct position_scan *scan, struct slice row,
                                    struct fragment_write *write) {
    struct change_work *work = scan->context;
    struct assign_result result;
    if (row_is_local_stub(row)) {
        const enum scan_stop stop =
            fill_scanned_row(scan, write->key.bytes, fill_accept_cuts(scan, row), &row);
        if (stop != SCAN_STOP_NONE) return stop;
    }
    work->row.size = 0;
    scan->status = program_assign(scan->program_run, row, work->mode, &work->row, &result);
    scan->error_detail = result.bad_column;
    if (scan->status == STATUS_BUSY) return change_refuse(scan);
    if (scan->status != STATUS_OK) return SCAN_STOP_FAILED;
    if (!result.changed) return SCAN_STOP_NONE;
    write->row = result.row;
    if (row_is_stub(row))
        stub_inherit_parts(scan->table->layout->row, row, &work->row, &write->row);
    if (row_is_local_stub(write->row)) {
        const struct stub stub = stub_open(write->row);
        if (stub.row.size + local_stub_cut_bytes(&stub, LOCAL_CUTS_ALL) > LOCAL_ROW_BYTES_MAX)
            return change_refuse(scan);
    }
    bool skip;
    enum scan_stop stop = change_pass_ranges(scan, write, row, &skip);
    if (skip) write->row = SLICE_EMPTY;
    return stop;
}

/* Returns whether the row is written without a look at its parts. The binlog needs them for the
 * before-image. */
static bool change_passes_parts(const struct position_scan *scan, struct slice stub) {
    const struct run *run = scan->run;
    if (run->message->change.change_kind == CHANGE_DELETE) return PLANTED(LEAVE_COLD_PARTS);
    return !stub_lacks_used_value(stub, scan->program_run, SECTION_ASSIGN) &&
           !shard_has_binlog(run->shard);
}

/* Checks whether an UPDATE or DELETE can process this long row now. Deleting its separately stored
 * parts may take a whole step, so the scan stops first if the budget is spent. */
static enum scan_stop change_meet_stub(struct position_scan *scan, const struct fragment_key *key,
                                       struct slice stub) {
    if (scan->program != NULL && row_needs_fetch(stub) &&
        stub_lacks_used_value(stub, scan->program_run, SECTION_ASSIGN))
        return change_refuse(scan);
    if (scan->run->message->change.change_kind == CHANGE_DELETE &&
        fragment_has_cold_rows(scan->table->fragment) &&
        parts_are_many(scan->run, scan->table, stub))
        return change_refuse(scan); /* Only a WRITE can drain them. */
    bool is_spent = scan->run->shard->participants->work_left == 0 && scan->has_progress;
    if (is_spent) return SCAN_STOP_FULL;
    const uint64_t resident_count = fragment_resident_count(scan->table->fragment);
    const struct shard *shard = scan->run->shard;
    const uint64_t work_before = fragments_search_work(shard->fragments);
    const enum status status =
        change_passes_parts(scan, stub) ? STATUS_OK : run_load_parts(scan->run, scan->table, key);
    uint32_t *left = &shard->participants->work_left;
    *left -= (uint32_t)MIN((uint64_t)*left, fragments_search_work(shard->fragments) - work_before);
    position_scan_pin_loaded(scan, key->bytes, resident_count);
    if (scan->run->limit_detail != 0) {
        scan->run->limit_detail = 0;
        return change_refuse(scan);
    }
    if (status == STATUS_OK) return SCAN_STOP_NONE;
    scan->run->stub_key = key->bytes;
    return position_scan_miss(scan, status);
}

/* Waits for the locks on the index entries that the write removes (PARTICIPANT-ENTRY-2). */
static enum scan_stop change_pass_entries(struct position_scan *scan,
                                          const struct fragment_write *write, bool *skip_out) {
    const struct txn_lock lock = {
        .mode = LOCK_EXCLUSIVE, .wait_policy = scan->wait_policy, .wait_ms = scan->lock_wait_ms};
    return position_scan_locked(scan, txn_pass_entries(scan->run, scan->table, write, &lock),
                                skip_out);
}

static enum scan_stop change_accept(struct position_scan *scan, struct slice key,
                                    struct slice row) {
    CHECK(scan->run->txn->machine.state == TXN_ACTIVE);
    const struct change *change = &scan->run->message->change;
    struct change_work *work = scan->context;
    struct fragment_write write = {
        .key = fragment_key_of(key),
        .kind = change->change_kind == CHANGE_UPDATE ? WRITE_UPDATE : WRITE_DELETE,
        .writer = scan->run->txn->slot,
        .statement = change->request_number,
    };
    if (scan->is_unfiltered) return change_refuse(scan);
    enum scan_stop stop = scan->is_row_cold ? position_scan_load(scan, key) : SCAN_STOP_NONE;
    if (stop == SCAN_STOP_NONE && row_is_stub(row)) stop = change_meet_stub(scan, &write.key, row);
    if (stop == SCAN_STOP_NONE && write.kind == WRITE_UPDATE)
        stop = change_assign(scan, row, &write);
    bool skip = write.kind == WRITE_UPDATE && write.row.size == 0;
    if (stop == SCAN_STOP_NONE && !skip) stop = change_pass_entries(scan, &write, &skip);
    if (stop != SCAN_STOP_NONE) return stop;
    work->matched++;
    if (skip) return SCAN_STOP_NONE;
    scan->status = write_row(scan->run, scan->table, write);
    if (scan->run->limit_detail != 0) { /* The SQL daemon may be able to split the row (M4). */
        scan->run->limit_detail = 0;
        return change_refuse(scan);
    }
    if (scan->status != STATUS_OK) return SCAN_STOP_FAILED;
    scan->is_row_written = true;
    work->changed++;
    if (scan->run->message->header.order == ORDER_CLAIMED)
        work->reported_bytes += key.size + write.row.size;
    if (change_has_reported_enough(scan->run, work)) scan->run->shard->participants->work_left = 0;
    return SCAN_STOP_NONE;
}

/* Keeps the reply if the request goes on in another quantum (PARTICIPANT-CHANGE-2). */
static bool change_keep_progress(const struct run *run, const struct change_work *work,
                                 const struct written *reply) {
    const struct change *change = &run->message->change;
    if (run->job_rows == 0 || run->shard->participants->work_left > 0) return false;
    if (change->position_kind != POSITION_RANGES || change->row_limit != 0) return false;
    if (change_has_reported_enough(run, work)) return false;
    struct request *request = run->request;
    if (request->change == NULL)
        request->change = arena_new(&request->request_arena, struct change_progress);
    request->change->reply = *reply;
    request->change->reply.resume = arena_copy(&request->request_arena, reply->resume);
    request->change->reported_bytes = work->reported_bytes;
    request->change->rows += run->job_rows;
    return request->change->rows < run->shard->store->options.step_rows;
}

/* Ends a request with the progress of its earlier steps (PARTICIPANT-CHANGE-2). */
static struct run_end change_end_early(struct run *run, const struct change_work *work) {
    const struct writer_slot *writer = writer_at(run->shard->writers, run->txn->slot);
    while (writer->write_count > work->write_count)
        (void)!txn_undo_writes(run->shard, run->txn, run->message->change.request_number, 1);
    lock_cancel(run->shard->locks, run->txn->slot);
    struct written reply = work->progress->reply;
    reply.resume = arena_copy(run->out->arena, reply.resume);
    return write_done(run, &reply, COMMIT_NO);
}

static struct run_end change_stopped(struct run *run, struct position_scan *scan,
                                     struct change_work *work, enum scan_stop stop) {
    CHECK(work->changed <= work->matched);
    const struct change *change = &run->message->change;
    uint32_t number = change->request_number;
    bool has_more = false;
    if (work->progress != NULL && stop != SCAN_STOP_FULL && stop != SCAN_STOP_END)
        return change_end_early(run, work);
    switch (stop) {
    case SCAN_STOP_LOAD:
    case SCAN_STOP_FAILED:
        /* A failed request leaves no writes (PARTICIPANT-WRITE-1). */
        txn_undo_request(run->shard, run->txn, number);
        return write_failed(run, scan->status, scan->error_detail);
    case SCAN_STOP_LOCK:
    case SCAN_STOP_OUTCOME:
        txn_undo_request(run->shard, run->txn, number);
        if (stop == SCAN_STOP_LOCK) return (struct run_end){RUN_WAIT_LOCK, WRITER_NONE};
        return (struct run_end){RUN_WAIT_OUTCOME, scan->waits_for};
    case SCAN_STOP_BUCKET: return run_held();
    case SCAN_STOP_FULL: has_more = true; break;
    case SCAN_STOP_LOCKED: UNREACHABLE(); /* Only a READ stops at a locked row to report it. */
    case SCAN_STOP_NONE:
    case SCAN_STOP_END:
    case SCAN_STOP_LIMIT: break;
    }
    struct written written = {
        .status = STATUS_OK, .matched = work->matched, .changed = work->changed, .more = has_more};
    written.examined = position_scan_examined(scan);
    if (has_more) written.resume = position_scan_resume(scan);
    if (work->progress != NULL) {
        written.matched += work->progress->reply.matched;
        written.changed += work->progress->reply.changed;
        written.examined += work->progress->reply.examined;
    }
    if (has_more && change_keep_progress(run, work, &written)) return run_yielded();
    /* Send no rows to cache when committing, as that reply is sent after their memory is freed. */
    if (change->cache_bytes_max > 0 && change->commit_mode == COMMIT_NO) {
        written.locked_rows = buffer_slice(&scan->locked_rows.packed);
        written.deferred_bytes_max = participant_deferred_bytes_max(run->shard);
    }
    return write_done(run, &written, change->commit_mode);
}

static enum status change_open(struct run *run, struct position_scan *scan) {
    CHECK(run->txn != NULL);
    const struct change *change = &run->message->change;
    enum status status = write_use_table(run, change->table_id, &scan->table);
    if (status != STATUS_OK) return status;
    status = table_index_ordinal(scan->table, run->message->header.schema_version, change->index_id,
                                 &scan->ordinal);
    if (status != STATUS_OK) return status;
    status = position_scan_program(scan, change->program, change->parameters);
    if (status != STATUS_OK) return status;
    bool assigns = scan->program != NULL && program_has_assignments(scan->program);
    if (change->change_kind == CHANGE_UPDATE && !assigns) return STATUS_INVALID;
    if (change->change_kind > CHANGE_DELETE || change->change_kind == 0) return STATUS_INVALID;
    const struct change_progress *progress = ((struct change_work *)scan->context)->progress;
    return position_scan_open(scan, progress == NULL ? change->resume : progress->reply.resume,
                              SLICE_EMPTY);
}

/* Returns whether the request uses InnoDB's semi-consistent read. Only an UPDATE under READ
 * COMMITTED that scans the primary key does. A DELETE, and an UPDATE of given keys, wait for the
 * lock. */
static bool change_is_semi_consistent(const struct change *change, uint32_t ordinal) {
    return change->change_kind == CHANGE_UPDATE && (change->flags & READ_RELEASE_FILTERED) != 0 &&
           change->position_kind == POSITION_RANGES && ordinal == 0;
}

struct run_end participant_change(struct run *run) {
    CHECK(run->message->header.kind == MESSAGE_CHANGE);
    const struct change *change = &run->message->change;
    struct txn_request request = {{change->incarnation, change->txn_number},
                                  change->request_number,
                                  change->statement_number,
                                  change->lock_round};
    struct position_scan scan = {.run = run,
                                 .lock_mode = LOCK_EXCLUSIVE,
                                 .wait_policy = change->wait_policy,
                                 .position_kind = change->position_kind,
                                 .flags = change->flags,
                                 .lock_wait_ms = change->lock_wait_ms,
                                 .row_limit = change->row_limit,
                                 .positions = change->positions,
                                 .accept = change_accept};
    scan.expiry = (struct expiry_filter){change->expiry_kind, change->expiry_column,
                                         (int64_t)change->expiry_threshold};
    struct change_work work = {.row = buffer_of(run->out->arena),
                               .mode =
                                   change->flags & CHANGE_LENIENT ? ASSIGN_LENIENT : ASSIGN_STRICT};
    scan.context = &work;
    scan.locked_rows = locked_rows_of(run, change->cache_bytes_max);
    enum status status = txn_enter(run, &request);
    if (status != STATUS_OK) return write_failed(run, status, 0);
    if (write_awaits_stamping(run) || write_awaits_past(run)) return run_throttled(run);
    if (run_must_yield(run)) return run_yielded();
    work.progress = run->request == NULL ? NULL : run->request->change;
    if (work.progress != NULL) work.reported_bytes = work.progress->reported_bytes;
    work.write_count = writer_at(run->shard->writers, run->txn->slot)->write_count;
    status = txn_check_limit(run, change->account);
    if (status == STATUS_OK) status = change_open(run, &scan);
    if (work.progress != NULL && (status != STATUS_OK || scope_is_in_doubt(run)))
        return change_end_early(run, &work);
    if (status != STATUS_OK) return write_failed(run, status, 0);
    struct run_end end;
    if (scope_is_in_doubt(run) && !scope_admit_scan(run, scan.table, scan.ordinal, &end))
        return end;
    scan.is_semi_consistent = change_is_semi_consistent(change, scan.ordinal);
    scan.view = version_view_newest();
    scan.view.writer = run->txn->slot;
    scan.view.statement_below = txn_statement_first(run->txn, change->statement_number);
    return change_stopped(run, &scan, &work, position_scan_run(&scan));
}
