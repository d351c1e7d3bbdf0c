/* long_read.c: keeps the state of a snapshot read between its steps. The invariants are in
 * long_read.h. */
#include "storage/txn/long_read.h"

struct long_read {
    struct request_progress progress; /* Its arena holds this struct and all that it points to. */
    uint32_t table_version;           /* the definition for which the program was verified */
    bool has_yielded;
    uint64_t work;             /* the work of all steps so far, in rows */
    uint32_t work_left_before; /* the shard's budget when the current step began */
    struct program_run *program_run;
    struct read_answer answer;
    struct slice bundle_replies;
    struct buffer cursor;
    struct position_mark mark;
    uint32_t range_length, accepted, examined;
};

static struct long_read *long_read_of(struct request_progress *progress) {
    return progress == NULL ? NULL : CONTAINER_OF(progress, struct long_read, progress);
}

/* Returns the rows of work after which a read replies. A read with a row limit replies after a
 * usual step, because its sender may stop early. */
static uint64_t read_work_max(const struct run *run) {
    const struct read *read = &run->message->read;
    const uint64_t step_count = read->may_yield && read->row_limit == 0 ? LONG_READ_STEPS_MAX : 1;
    return step_count * run->shard->store->options.step_rows;
}

/* Returns whether the read has the work of one usual step, and needs no yield (LONG-READ-4). */
static bool read_is_short(const struct run *run) {
    return read_work_max(run) <= run->shard->store->options.step_rows && run->job_rows == 0;
}

static struct long_read *long_read_open(const struct position_scan *scan) {
    struct store_common *store = scan->run->shard->store;
    struct arena arena;
    arena_open(&arena, store->options.source, 0);
    struct long_read *read = arena_new(&arena, struct long_read);
    read->progress = (struct request_progress){.arena = arena, .total = &store->long_read_bytes};
    read->table_version = scan->table->version;
    read->cursor = buffer_of(&read->progress.arena);
    return read;
}

struct long_read *long_read_begin_step(struct position_scan *scan) {
    struct run *run = scan->run;
    uint32_t *left = &run->shard->participants->work_left;
    /* A read of the newest versions must be one step (T8), and a transaction's locks must not wait
     * for a long read. */
    if (run->message->read.lock_mode != LOCK_NONE || run->message->read.snapshot == 0) return NULL;
    struct long_read *read = long_read_of(run->request == NULL ? NULL : run->request->progress);
    const uint64_t work_max = read_work_max(run);
    /* Most short reads never wait, so they get a state only after their first miss. */
    const bool has_missed = run->request != NULL && run->request->disk_wait_count > 0;
    if (read == NULL && read_is_short(run) && !has_missed) return NULL;
    /* The collected rows have the layout of the former definition, so the request starts again. */
    if (read != NULL && read->table_version != scan->table->version) {
        request_progress_close(&read->progress);
        run->request->progress = NULL;
        read = NULL;
    }
    if (read == NULL) {
        read = long_read_open(scan);
        run->new_progress = &read->progress;
    }
    read->work_left_before = *left = (uint32_t)MIN(*left, work_max - read->work);
    scan->program_arena = &read->progress.arena;
    scan->program_run = read->program_run;
    return read;
}

bool long_read_has_progress(const struct long_read *read) {
    return read != NULL && read->has_yielded;
}

enum status long_read_open_scan(const struct long_read *read, struct position_scan *scan,
                                struct read_answer *answer_io) {
    const struct read *request = &scan->run->message->read;
    if (!long_read_has_progress(read))
        return position_scan_open(scan, request->resume, request->until);
    scan->mark = read->mark;
    const enum status status =
        position_scan_open(scan, buffer_slice(&read->cursor), request->until);
    scan->range_length = read->range_length;
    scan->accepted = read->accepted;
    scan->examined = read->examined;
    *answer_io = read->answer;
    return status;
}

static struct slice bundle_replies_of(const struct run *run) {
    return run->bundle_replies == NULL ? SLICE_EMPTY : buffer_slice(run->bundle_replies);
}

static void long_read_save(struct long_read *read, const struct position_scan *scan,
                           const struct read_answer *answer) {
    read->answer = *answer;
    if (!read->has_yielded) { /* The rows of the first step are in the arena of its effects. */
        read->answer.rows = buffer_of(&read->progress.arena);
        buffer_append(&read->answer.rows, buffer_slice(&answer->rows));
        read->bundle_replies = arena_copy(&read->progress.arena, bundle_replies_of(scan->run));
    }
    read->has_yielded = true;
    read->program_run = scan->program_run;
    buffer_replace(&read->cursor, position_scan_resume(scan));
    read->mark = scan->mark;
    read->range_length = scan->range_length;
    read->accepted = scan->accepted;
    read->examined = scan->examined;
}

/* Counts the read's memory, including the copy of its message. Returns false if it has no room. */
static bool long_read_reserve(struct long_read *read, const struct run *run,
                              const struct read_answer *answer) {
    const struct read *request = &run->message->read;
    const size_t bytes = read->progress.arena.used_bytes + ARENA_CHUNK_BYTES +
                         request->program.size + request->parameters.size + request->joins.size +
                         request->positions.size + request->bundle.size +
                         (read->has_yielded ? 0 : answer->rows.size + bundle_replies_of(run).size);
    return request_progress_count(&read->progress, bytes,
                                  run->shard->store->budget.long_read_bytes);
}

struct run_end long_read_yield(struct long_read *read, const struct position_scan *scan,
                               const struct read_answer *answer) {
    const struct run *run = scan->run;
    if (read == NULL || answer->is_full) return run_done();
    if (!scan->has_missed && read_is_short(run) && !run->request->has_yielded) return run_done();
    /* A request that has lacked memory pins the rows that it loads (PARTICIPANT-LOAD-4). */
    const bool lacks_memory = (scan->has_missed && scan->status != STATUS_NOT_CACHED) ||
                              (run->request != NULL && run->request->since_us != 0);
    if (lacks_memory) return run_done();
    /* A wait for the disk counts as a share of the work, so the request's time is bounded too. */
    const uint32_t spent = read->work_left_before - run->shard->participants->work_left;
    const uint64_t wait_work = scan->has_missed ? read_work_max(run) / LONG_READ_STEPS_MAX : 0;
    read->work += MAX(wait_work, (uint64_t)MAX(spent, 1u));
    if (read->work >= read_work_max(run)) return run_done();
    if (!long_read_reserve(read, run, answer)) return run_done();
    long_read_save(read, scan, answer);
    if (run->request != NULL) run->request->disk_since_us = 0; /* PARTICIPANT-LOAD-6 */
    return (struct run_end){scan->has_missed ? RUN_WAIT_DISK : RUN_YIELD, WRITER_NONE};
}

void long_read_end_step(struct run *run) {
    if (run->new_progress == NULL || long_read_of(run->new_progress)->has_yielded) return;
    request_progress_close(run->new_progress);
    run->new_progress = NULL;
}

static struct request_progress *progress_of(const struct run *run) {
    return run->new_progress != NULL || run->request == NULL ? run->new_progress
                                                             : run->request->progress;
}

const struct slice *long_read_saved_replies(const struct run *run) {
    const struct long_read *read = long_read_of(progress_of(run));
    return read == NULL ? NULL : &read->bundle_replies;
}

void long_read_forget(struct run *run) {
    if (progress_of(run) != NULL) request_progress_close(progress_of(run));
    run->new_progress = NULL;
    if (run->request != NULL) run->request->progress = NULL;
}

/* ---- the queue ---- */

struct request *run_keep_request(struct run *run, struct request_queue *queue) {
    struct request *request = run->request;
    if (request == NULL) request = request_take(queue, run->message);
    if (run->new_progress == NULL) return request;
    if (request == NULL)
        request_progress_close(run->new_progress);
    else
        request->progress = run->new_progress;
    run->new_progress = NULL;
    return request;
}
