/* follower_read.c: batches the reads on a backup, and decides when its rows are recent enough for
 * them.
 *
 *     reads:  arrived --request a read index--> batch --reached--> ready --> answered
 *     batch:  NONE -> ASKED -> APPLYING -> NONE        (one batch at a time)
 *     near reads:  arrived --a loan, or a read index that is stored--> answered or refused
 *
 *   (FOLLOWER-READ-1) A batch may run when the log is applied up to its read index, and every
 *       PREPARE up to there is decided. A backup keeps a prepared transaction only as a log record,
 *       so a reader would not notice its rows (T7).
 *   (FOLLOWER-READ-2) After that, nothing more commits at or below the batch's largest snapshot
 *       (T2). Later reads up to that snapshot therefore need no message.
 *   (FOLLOWER-READ-3) A read of the newest versions needs consistent rows (T8). No record may be
 *       partly applied, and no PREPARE may be undecided unless the read has a single key. Otherwise
 *       the read is refused with TOO_LARGE, and the SQL daemon repeats it with a snapshot.
 *   (FOLLOWER-READ-4) A batch does not wait for an XA branch, which may stay prepared for long, or
 *       for a primary that has refused. Its reads are refused, and the SQL daemon asks the primary.
 *   (FOLLOWER-READ-5) A COVER, which asks when a snapshot is readable here, waits for a batch like
 *       a read, but for longer, because no client waits for it. A batch may thus outlast its reads.
 *   (FOLLOWER-READ-6) A primary covers a snapshot with the end of its own log as the read index.
 *       The backups have not confirmed its role, so it must not rely on that result once it has
 *       become a backup.
 *   (FOLLOWER-READ-7) A read waits for blocks as on a primary (L7). If the disk is slow or memory
 *       is lacking, it is refused, because the primary can serve it too. Nor does it wait for
 *       a large commit that the backup applies in quanta, or for the backlog after a restart.
 *   (FOLLOWER-READ-8) A near read comes here to save a round trip, so it never waits until the log
 *       is applied. It is refused if a pending write touches it (T16). That test replaces
 *       FOLLOWER-READ-1 and FOLLOWER-READ-3.
 *   (FOLLOWER-READ-9) A read index holds for all snapshots up to its own, whichever node has asked
 *       for it, but only within its term (T17).
 */
#include "storage/txn/follower_read.h"

#include "base/planted.h"
#include "storage/lsm/cursor.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/durable.h"
#include "storage/replica/loan.h"
#include "storage/txn/chain.h"
#include "storage/txn/hot_keys.h"
#include "storage/txn/lazy_commit.h"
#include "storage/txn/long_read.h"
#include "storage/txn/participant_join.h"
#include "storage/txn/participant_restore.h"
#include "storage/txn/pending_writes.h"
#include "wire/bundle.h"
#include "wire/pack.h"

#define PATIENCE_US       100000 /* the longest that a read waits for the backup to catch up */
#define COVER_PATIENCE_US 400000 /* the same for a query whether a snapshot is readable here */
#define DISK_PATIENCE_US  400000 /* the same for a read that waits for blocks */
#define READS_MAX         4096   /* limit of waiting reads */
#define STEP_READS        64
#define BACKLOG_RECORDS   64         /* No read waits for more confirmed records than this. */
#define NEAR_REQUEST_ID   UINT64_MAX /* Only a refusal of such a READ_INDEX needs its id. */
#define INDEX_COUNT_MAX   8

enum { NONE, ASKED, APPLYING };

static const struct machine_state states[] = {
    [NONE] = {"none", TO(ASKED)},
    [ASKED] = {"asked", TO(APPLYING) | TO(NONE)},
    [APPLYING] = {"applying", TO(NONE)},
};

struct follower_reads {
    struct request_queue queue;
    struct list arrived, batch, disk_waiting[WORK_CLASS_COUNT];
    struct list covers;     /* requests to be told when a snapshot is readable here */
    struct machine machine; /* the state of the current batch */
    uint32_t term;          /* the term in which the read index was requested */
    bool is_refused;        /* the primary has refused to name the log position to wait for */
    uint64_t request_id, asked_us, snapshot, position;
    /* This backup has applied every commit up to this snapshot, so reads up to it need not ask the
     * primary (FOLLOWER-READ-2). */
    uint64_t snapshot_covered;
    uint64_t count;
    struct list near; /* the near reads that wait for a read index, or for the log up to it */
    struct pending_writes pending;
    /* The read indexes of index_term above snapshot_covered, in ascending order. */
    struct snapshot_index {
        uint64_t snapshot, position;
    } indexes[INDEX_COUNT_MAX];
    uint32_t index_count, index_term;
    uint64_t near_snapshot, near_asked_us; /* the last request of an index for near reads */
};

struct follower_reads *follower_reads_open(struct shard *shard) {
    struct follower_reads *reads = arena_new(&shard->store->store_arena, struct follower_reads);
    request_queue_open(&reads->queue, shard->store->options.source, READS_MAX);
    reads->queue.waiting_ops = &shard->store->waiting_ops;
    list_open(&reads->arrived);
    list_open(&reads->batch);
    for (uint32_t i = 0; i < WORK_CLASS_COUNT; i++) list_open(&reads->disk_waiting[i]);
    list_open(&reads->covers);
    list_open(&reads->near);
    machine_open(&reads->machine, states, NONE);
    return reads;
}

void follower_reads_close(struct follower_reads *reads) {
    pending_writes_close(&reads->pending, reads->queue.source);
    request_queue_close(&reads->queue);
}

uint64_t follower_read_count(const struct shard *shard) { return shard->follower_reads->count; }

/* ---- one read ---- */

static bool backup_serves(const struct shard *shard, uint32_t term) {
    return shard->role.state == SHARD_BACKUP && shard->term == term &&
           shard->configured.term == term && shard->configured.primary != 0 &&
           backup_replica_is_complete(shard);
}

static bool replica_covers(const struct shard *shard, uint32_t term) {
    return backup_serves(shard, term) || (shard_is_primary(shard) && shard->term == term);
}

/* Returns the oldest undecided transaction that was prepared at or before `position`, or NULL. */
static const struct shard_txn *undecided_up_to(const struct shard *shard, uint64_t position) {
    if (PLANTED(PASS_PREPARES)) return NULL;
    LIST_EACH(link, &shard->participants->transactions) {
        const struct shard_txn *txn = CONTAINER_OF(link, struct shard_txn, link);
        bool is_undecided =
            txn->machine.state >= TXN_PREPARING && txn->machine.state <= TXN_COMPLETING;
        if (is_undecided && txn->position <= position) return txn;
    }
    return NULL;
}

static bool read_is_of_one_key(const struct read *read) {
    struct reader points = reader_of(read->positions);
    struct slice key;
    return read->joins.size + read->bundle.size == 0 && read->index_id == 0 &&
           read->position_kind == POSITION_POINTS && unpack_point(&points, &key) &&
           reader_left(&points) == 0;
}

/* Returns whether the rows are consistent enough for this read of the newest versions
 * (FOLLOWER-READ-3). */
static bool rows_are_consistent(const struct shard *shard, const struct read *read) {
    return shard->log.applied >= MAX(shard->log.confirmed, shard->log.reach) &&
           (undecided_up_to(shard, UINT64_MAX) == NULL || read_is_of_one_key(read));
}

static bool read_is_near(const struct shard *shard, const struct read *read) {
    return read->wait_policy == WAIT_NOWAIT && shard->store->configuration != NULL;
}

/* Returns OK if the rows allow a read of the newest versions, and otherwise its refusal. */
static enum status read_check_newest(struct shard *shard, const struct message *message,
                                     struct arena *scratch) {
    if (read_is_near(shard, &message->read))
        return pending_writes_touch(&shard->follower_reads->pending, shard, message, scratch)
                   ? STATUS_BUSY
                   : STATUS_OK;
    if (rows_are_consistent(shard, &message->read)) return STATUS_OK;
    /* A snapshot would not help while a large commit is applied (FOLLOWER-READ-7). */
    return shard->jobs[JOB_APPLY].queue != NULL ? STATUS_BUSY : STATUS_TOO_LARGE;
}

/* Queues a read that waits for blocks or has yielded. Returns false if too many reads wait. */
static bool read_suspend(struct run *run, enum run_result result) {
    struct follower_reads *reads = run->shard->follower_reads;
    const uint64_t now_us = run->shard->store->now_us;
    struct request *request = run_keep_request(run, &reads->queue);
    if (request == NULL) return false;
    if (result == RUN_YIELD) {
        run_enqueue(run, request);
        return true;
    }
    wait_clock_switch(&request->waits, LISTED_WAIT_DISK, now_us);
    request_await_blocks(run->shard, reads->disk_waiting, request);
    request_wait_until(&reads->queue, request, now_us + DISK_PATIENCE_US);
    return true;
}

static void read_count(struct shard *shard, const struct message *message, struct effects *out) {
    shard->follower_reads->count++;
    if (--shard->participants->requests_to_sample == 0)
        shard->participants->requests_to_sample = hot_keys_sample(shard, message, out);
}

/* Runs a read. If it has waited, `request` is its copy, which is freed unless it waits again. */
static void read_run(struct shard *shard, const struct message *message, struct request *request,
                     struct effects *out) {
    struct run run = {.shard = shard, .message = message, .request = request, .out = out};
    enum status status =
        backup_serves(shard, message->header.term) ? STATUS_OK : STATUS_WRONG_PRIMARY;
    if (status == STATUS_OK && message->read.snapshot == 0)
        status = read_check_newest(shard, message, out->arena);
    if (status != STATUS_OK) {
        shard_refuse(shard, message, status, out);
    } else {
        lsm_set_class(shard->store->lsm, WORK_SHORT); /* until run_must_yield knows better */
        const enum run_result result = participant_read(&run).result;
        if ((result == RUN_WAIT_DISK || result == RUN_YIELD) && read_suspend(&run, result)) return;
        if (result == RUN_DONE)
            read_count(shard, message, out);
        else
            shard_refuse(shard, message, STATUS_BUSY, out); /* FOLLOWER-READ-7 */
    }
    if (request != NULL) request_give(&shard->follower_reads->queue, request);
}

/* Returns whether the backup may serve the read at once, without asking the primary for a read
 * index, because it has applied every commit up to the read's snapshot (FOLLOWER-READ-2). Schema
 * changes have no timestamp, so the backup must also have the schema version that the read names.
 */
static bool read_is_covered(struct shard *shard, const struct message *message,
                            struct arena *scratch) {
    const struct read *read = &message->read;
    if (PLANTED(READ_UNCOVERED)) return true;
    if (read->snapshot == 0 || read->snapshot > shard->follower_reads->snapshot_covered)
        return false;
    struct message each = *message;
    struct reader bundle = reader_of(read->bundle);
    do {
        const struct shard_table *table = schema_peek(&shard->schema, each.read.table_id);
        if (table == NULL || table->version < each.header.schema_version ||
            !participant_join_has_tables(shard, &each.read, scratch))
            return false;
    } while (bundle_unpack_read(&bundle, &each));
    return true;
}

/* Queues the read until the backup has caught up. Returns false if the queue is full, or if a
 * prepared transaction has been undecided for so long that the read would probably time out. */
static bool read_wait(struct shard *shard, const struct message *message) {
    struct follower_reads *reads = shard->follower_reads;
    const struct shard_txn *oldest = undecided_up_to(shard, UINT64_MAX);
    if (oldest != NULL && shard->store->now_us > oldest->prepared_us + PATIENCE_US) return false;
    struct request *request = request_take(&reads->queue, message);
    if (request == NULL) return false;
    request_wait_in(&reads->arrived, request, REQUEST_COVER);
    store_want_turn_end(shard->store);
    return true;
}

/* ---- near reads ---- */

/* Drops the read indexes of other terms, and those whose snapshots are covered by now. */
static void indexes_trim(struct shard *shard) {
    struct follower_reads *reads = shard->follower_reads;
    if (reads->index_term != shard->term) { /* FOLLOWER-READ-9 */
        reads->index_count = 0;
        reads->near_snapshot = 0;
    }
    reads->index_term = shard->term;
    const uint64_t settled = pending_writes_settled_position(&reads->pending, shard);
    while (reads->index_count > 0 && reads->indexes[0].position <= settled) {
        reads->snapshot_covered = MAX(reads->snapshot_covered, reads->indexes[0].snapshot);
        memmove(reads->indexes, reads->indexes + 1, --reads->index_count * sizeof *reads->indexes);
    }
}

static void indexes_add(struct shard *shard, struct snapshot_index index) {
    struct follower_reads *reads = shard->follower_reads;
    indexes_trim(shard);
    if (reads->index_count > 0 && index.snapshot <= reads->indexes[reads->index_count - 1].snapshot)
        return;
    /* A later index serves the reads of the one that it replaces, although less soon. */
    reads->index_count = MIN(reads->index_count + 1, (uint32_t)INDEX_COUNT_MAX);
    reads->indexes[reads->index_count - 1] = index;
    if (!list_is_empty(&reads->near)) store_want_turn_end(shard->store);
}

/* Returns the read index for a snapshot, or UINT64_MAX if none has arrived. */
static uint64_t indexes_find(const struct follower_reads *reads, uint64_t snapshot) {
    if (snapshot <= reads->snapshot_covered || PLANTED(SKIP_NEAR_INDEX)) return 0;
    for (uint32_t i = 0; i < reads->index_count; i++)
        if (reads->indexes[i].snapshot >= snapshot) return reads->indexes[i].position;
    return UINT64_MAX;
}

/* Returns OK if a near read may run, END if it must wait for its read index, or its refusal. */
static enum status near_admit(struct shard *shard, const struct message *message,
                              struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    if (!backup_serves(shard, message->header.term)) return STATUS_WRONG_PRIMARY;
    if (message->read.snapshot == 0) return loan_use(shard, out) ? STATUS_OK : STATUS_BUSY;
    indexes_trim(shard);
    if (read_is_covered(shard, message, out->arena)) return STATUS_OK;
    if (shard->following->term != shard->term ||
        shard->following->matched < indexes_find(reads, message->read.snapshot))
        return STATUS_END;
    return pending_writes_touch(&reads->pending, shard, message, out->arena) ? STATUS_BUSY
                                                                             : STATUS_OK;
}

static bool near_wait(struct shard *shard, const struct message *message) {
    struct follower_reads *reads = shard->follower_reads;
    struct request *request = request_take(&reads->queue, message);
    if (request == NULL) return false;
    request_wait_in(&reads->near, request, REQUEST_COVER);
    request_wait_until(&reads->queue, request, shard->store->now_us + PATIENCE_US);
    store_want_turn_end(shard->store);
    return true;
}

/* The index has usually been sent with the snapshot, but this backup cannot know that. */
static void near_request_index(struct shard *shard, uint64_t snapshot, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    const uint64_t now_us = shard->store->now_us;
    if (snapshot <= reads->near_snapshot && now_us < reads->near_asked_us + PATIENCE_US) return;
    reads->near_snapshot = snapshot;
    reads->near_asked_us = now_us;
    struct message *request =
        shard_message(shard, MESSAGE_READ_INDEX, shard->configured.primary, shard->id, out);
    request->header.request_id = NEAR_REQUEST_ID;
    request->read_index = (struct read_index){snapshot, shard->store->options.node};
}

static void near_settle(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    uint64_t snapshot = 0;
    LIST_EACH(link, &reads->near) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        const struct message *message = request->message;
        const enum status status = near_admit(shard, message, out);
        if (status == STATUS_OK) {
            request_make_ready(&reads->queue, request);
        } else if (status != STATUS_END) {
            shard_refuse(shard, message, status, out);
            request_give(&reads->queue, request);
        } else if (indexes_find(reads, message->read.snapshot) == UINT64_MAX) {
            snapshot = MAX(snapshot, message->read.snapshot);
            times_raise_fence(&shard->times, message->header.fence);
        }
    }
    if (snapshot != 0) near_request_index(shard, snapshot, out);
}

/* ---- requests ---- */

void follower_read_on_request(struct shard *shard, const struct message *message,
                              struct effects *out) {
    const struct read *read = &message->read;
    enum status status = STATUS_END;
    if (read->lock_mode != LOCK_NONE || read->txn_number != 0 || read->snapshot > TIMESTAMP_MAX)
        status = STATUS_INVALID;
    else if (read_is_covered(shard, message, out->arena))
        status = STATUS_OK;
    else if (read_is_near(shard, read))
        status = near_admit(shard, message, out);
    if (status == STATUS_OK) {
        shard->participants->work_left = shard->store->options.step_rows;
        read_run(shard, message, NULL, out);
    } else if (status != STATUS_END) {
        shard_refuse(shard, message, status, out);
    } else if (!(read_is_near(shard, read) ? near_wait(shard, message)
                                           : read_wait(shard, message))) {
        shard_refuse(shard, message, STATUS_BUSY, out);
    }
}

void follower_read_withdraw(struct shard *shard, const struct message_header *header) {
    requests_withdraw_read(&shard->follower_reads->queue, header);
}

/* ---- COVER: waiting until a snapshot can be read here ---- */

void follower_read_on_cover(struct shard *shard, const struct message *message,
                            struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    uint64_t snapshot = message->cover.snapshot;
    if (PLANTED(COVER_AT_ONCE)) reads->snapshot_covered = MAX(reads->snapshot_covered, snapshot);
    if (snapshot > TIMESTAMP_MAX) {
        shard_refuse(shard, message, STATUS_INVALID, out);
    } else if (!replica_covers(shard, message->header.term)) {
        shard_refuse(shard, message, STATUS_WRONG_PRIMARY, out);
    } else if (snapshot <= reads->snapshot_covered) {
        shard_answer(shard, message, MESSAGE_DONE, out)->done.status = STATUS_OK;
    } else {
        struct request *request = request_take(&reads->queue, message);
        if (request == NULL)
            shard_refuse(shard, message, STATUS_BUSY, out);
        else
            request_wait_in(&reads->covers, request, REQUEST_COVER);
        store_want_turn_end(shard->store);
    }
}

/* Notifies the SQL daemons that wait for a snapshot which this replica can now serve. */
static void covers_answer(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    LIST_EACH(link, &reads->covers) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        if (request->message->cover.snapshot > reads->snapshot) continue;
        shard_answer(shard, request->message, MESSAGE_DONE, out)->done.status = STATUS_OK;
        request_give(&reads->queue, request);
    }
}

/* ---- the batch ---- */

static void reads_refuse(struct shard *shard, struct list *list, struct effects *out) {
    LIST_EACH(link, list) {
        struct request *request = CONTAINER_OF(link, struct request, link);
        shard_refuse(shard, request->message, STATUS_BUSY, out);
        request_give(&shard->follower_reads->queue, request);
    }
}

static void batch_ask(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    machine_move(&reads->machine, ASKED);
    list_append(&reads->batch, &reads->arrived);
    LIST_EACH(link, &reads->batch) {
        const struct request *request = CONTAINER_OF(link, struct request, link);
        reads->snapshot = MAX(reads->snapshot, request->message->read.snapshot);
        times_raise_fence(&shard->times, request->message->header.fence);
    }
    LIST_EACH(link, &reads->covers) {
        const struct request *request = CONTAINER_OF(link, struct request, link);
        reads->snapshot = MAX(reads->snapshot, request->message->cover.snapshot);
        times_raise_fence(&shard->times, request->message->header.fence);
    }
    reads->term = shard->term;
    reads->is_refused = false;
    reads->asked_us = shard->store->now_us;
    if (shard_is_primary(shard)) { /* it waits for the end of its own log (FOLLOWER-READ-6) */
        times_raise_max_read(&shard->times, reads->snapshot);
        lazy_commit_expedite_all(shard, out);
        reads->position = shard->log.appended;
        machine_move(&reads->machine, APPLYING);
        store_want_turn_end(shard->store);
        return;
    }
    struct message *request =
        shard_message(shard, MESSAGE_READ_INDEX, shard->configured.primary, shard->id, out);
    request->header.request_id = ++reads->request_id;
    request->read_index.snapshot = reads->snapshot;
}

void follower_read_on_read_index(struct shard *shard, const struct message *message,
                                 struct effects *out) {
    const struct read_index *request = &message->read_index;
    const struct configuration_replica *backup =
        configuration_replica_find(&shard->configured, request->for_node);
    if (request->snapshot > TIMESTAMP_MAX) return;
    if (request->for_node != 0 && (backup == NULL || backup->node == shard->store->options.node))
        return;
    /* Later commits must stay invisible to the backup replica's readers (T2). */
    times_raise_max_read(&shard->times, request->snapshot);
    times_raise_fence(&shard->times, message->header.fence);
    struct message answer;
    if (request->for_node != 0) {
        answer = (struct message){
            .header = shard_header(shard, MESSAGE_READ_INDEX_REPLY, backup->node, shard->id)};
        answer.header.to_incarnation = backup->incarnation;
        answer.header.request_id = NEAR_REQUEST_ID;
        answer.read_index_reply.snapshot = request->snapshot;
    } else {
        lazy_commit_expedite_all(shard, out); /* The backup waits for their outcomes. */
        if (shard->chains->ahead_bytes > 0) durable_confirm_early(shard); /* And for these parts. */
        replica_announce_soon(shard);
        shard_answer_open(shard, message, MESSAGE_READ_INDEX_REPLY, &answer);
    }
    answer.read_index_reply.position = shard->log.appended;
    /* The index of near reads serves only a snapshot, which the fence alone protects (T9). */
    const enum answer_check check = request->for_node != 0 ? ANSWER_NOW : ANSWER_UNDER_LEASE;
    leader_check_answer(shard, &answer, leader_check_of_fence(shard, message->header.fence, check),
                        out);
}

void follower_read_on_read_index_reply(struct shard *shard, const struct message *message,
                                       struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    const struct read_index_reply *reply = &message->read_index_reply;
    /* The primary may not know its role yet. The SQL daemon can wait for that. */
    if (message->header.request_id == NEAR_REQUEST_ID && reply->status != STATUS_OK) {
        reads->near_snapshot = 0;
        reads_refuse(shard, &reads->near, out);
    }
    if (reply->snapshot != 0 && backup_serves(shard, message->header.term))
        indexes_add(shard, (struct snapshot_index){reply->snapshot, reply->position});
    if (reads->machine.state != ASKED || message->header.request_id != reads->request_id) return;
    if (reply->status != STATUS_OK || message->header.term != reads->term) {
        reads->is_refused = true;
        store_want_turn_end(shard->store);
        return;
    }
    reads->position = reply->position;
    machine_move(&reads->machine, APPLYING);
    store_want_turn_end(shard->store);
}

void follower_read_on_applied(struct shard *shard) {
    if (shard->follower_reads->machine.state == APPLYING) store_want_turn_end(shard->store);
}

/* Returns whether the waiting reads may run. The backup must have applied the log up to the
 * position that the primary named (the read index), and know the outcome of every transaction
 * prepared up to there (FOLLOWER-READ-1). */
static bool batch_is_covered(const struct shard *shard) {
    const struct follower_reads *reads = shard->follower_reads;
    return reads->machine.state == APPLYING && shard->log.applied >= reads->position &&
           undecided_up_to(shard, reads->position) == NULL;
}

/* Returns the oldest transaction for which the batch waits if that is an XA branch, or else NULL.
 */
static const struct shard_txn *batch_awaited_branch(const struct shard *shard) {
    const struct follower_reads *reads = shard->follower_reads;
    if (reads->machine.state != APPLYING) return NULL;
    const struct shard_txn *oldest = undecided_up_to(shard, reads->position);
    return oldest != NULL && oldest->branch.size > 0 ? oldest : NULL;
}

/* FOLLOWER-READ-7. A large prepared transaction may wait while other shards log their parts. */
static bool batch_awaits_long_commit(const struct shard *shard) {
    const struct follower_reads *reads = shard->follower_reads;
    if (shard->jobs[JOB_APPLY].queue != NULL || participant_restore_is_awaited(shard)) return true;
    if (shard->log.confirmed > shard->log.applied + BACKLOG_RECORDS) return true;
    if (reads->machine.state != APPLYING || !job_limits(shard->store).yields) return false;
    const struct shard_txn *oldest = undecided_up_to(shard, reads->position);
    return oldest != NULL && oldest->chain != NULL;
}

/* Refuses the requests that should not wait any longer (FOLLOWER-READ-4, FOLLOWER-READ-5), and ends
 * the batch if none is left. */
static void batch_give_up(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    const struct shard_txn *branch = batch_awaited_branch(shard);
    uint64_t now_us = shard->store->now_us;
    bool has_failed = reads->is_refused || !replica_covers(shard, reads->term) ||
                      now_us >= reads->asked_us + COVER_PATIENCE_US;
    bool is_branch_idle = branch != NULL && branch->machine.state == TXN_PREPARED &&
                          now_us >= branch->prepared_us + COVER_PATIENCE_US;
    if (has_failed || is_branch_idle) reads_refuse(shard, &reads->covers, out);
    if (has_failed || branch != NULL || batch_awaits_long_commit(shard) ||
        now_us >= reads->asked_us + PATIENCE_US) {
        reads_refuse(shard, &reads->batch, out);
        reads_refuse(shard, &reads->arrived, out);
    }
    if (list_is_empty(&reads->batch) && list_is_empty(&reads->covers))
        machine_move(&reads->machine, NONE);
}

static void batch_settle(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    if (!replica_covers(shard, reads->term) || !batch_is_covered(shard)) {
        batch_give_up(shard, out);
        return;
    }
    machine_move(&reads->machine, NONE);
    /* A primary may be deposed unawares, so it must not cache the result (FOLLOWER-READ-6). */
    if (!shard_is_primary(shard))
        reads->snapshot_covered = MAX(reads->snapshot_covered, reads->snapshot);
    LIST_EACH(link, &reads->batch) {
        request_make_ready(&reads->queue, CONTAINER_OF(link, struct request, link));
    }
    covers_answer(shard, out);
}

/* Runs ready reads. As on a primary, no read starts once half of the step's work budget is spent.
 */
static void reads_run_ready(struct shard *shard, struct effects *out) {
    struct request_queue *queue = &shard->follower_reads->queue;
    uint32_t half = shard->store->step_rows / 2;
    for (uint32_t i = 0; i < STEP_READS && shard->participants->work_left > half; i++) {
        struct request *request = request_next_ready(queue);
        if (request == NULL) break;
        read_run(shard, request->message, request, out);
    }
    if (!list_is_empty(&queue->ready)) store_want_turn_end(shard->store);
}

/* Ends the waits that are over. The oldest read runs at once (LSM-CURSOR-2). */
static void reads_wake(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    request_promote_oldest(shard, reads->disk_waiting);
    struct request *request = request_first_served(shard, reads->disk_waiting);
    if (request != NULL) {
        request_resume(&reads->queue, request);
        read_run(shard, request->message, request, out);
    }
    while ((request = request_first_served(shard, reads->disk_waiting)) != NULL)
        request_make_ready(&reads->queue, request);
    while ((request = request_expire_next(&reads->queue, shard->store->now_us)) != NULL) {
        wait_list_refuse(shard, request, STATUS_BUSY, out);
        request_give(&reads->queue, request);
    }
}

bool follower_read_is_quiescent(const struct shard *shard) {
    return list_is_empty(&shard->follower_reads->queue.all);
}

void follower_read_work(struct shard *shard, struct effects *out) {
    struct follower_reads *reads = shard->follower_reads;
    if (list_is_empty(&reads->queue.all)) return;
    if (reads->machine.state != NONE) batch_settle(shard, out);
    if (!backup_serves(shard, shard->term)) reads_refuse(shard, &reads->arrived, out);
    if (!replica_covers(shard, shard->term)) reads_refuse(shard, &reads->covers, out);
    bool has_waiting = !list_is_empty(&reads->arrived) || !list_is_empty(&reads->covers);
    if (reads->machine.state == NONE && has_waiting) batch_ask(shard, out);
    near_settle(shard, out);
    reads_wake(shard, out);
    reads_run_ready(shard, out);
}

void follower_read_continue(struct shard *shard, struct request *request, struct effects *out) {
    request->wait = REQUEST_RUNNING;
    wait_clock_switch(&request->waits, LISTED_WAIT_NONE, shard->store->now_us);
    read_run(shard, request->message, request, out);
}

uint64_t follower_read_deadline(const struct shard *shard) {
    const struct follower_reads *reads = shard->follower_reads;
    if (list_is_empty(&reads->queue.all)) return UINT64_MAX;
    const uint64_t timeout_us = deadline_earliest_us(&reads->queue.timeout);
    if (reads->machine.state == NONE) return timeout_us;
    bool has_reads = !list_is_empty(&reads->batch) || !list_is_empty(&reads->arrived);
    return MIN(timeout_us, reads->asked_us + (has_reads ? PATIENCE_US : COVER_PATIENCE_US));
}
