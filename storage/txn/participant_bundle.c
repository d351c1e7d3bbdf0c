/* participant_bundle.c: runs the reads of a bundle one after the other, and sends one reply (K6).
 *
 *   (PARTICIPANT-BUNDLE-1) Each read passes all checks of a READ, and its refusal refuses all.
 *   (PARTICIPANT-BUNDLE-2) Only a long read keeps the earlier replies across steps, and it needs a
 *       snapshot. Any other wait begins the bundle again, so a newest read is still one step (T8).
 *   (PARTICIPANT-BUNDLE-3) The reply may leave out the last reads. That bounds its size, the
 *       work of a step and the work that a wait discards.
 */
#include "storage/txn/long_read.h"
#include "wire/bundle.h"

/* Each read gets the budget that it would have as a request, until this many have been spent. */
#define BUDGET_COUNT_MAX    4
#define REPLY_BYTES_MAX     (512 * KIB)
#define DISK_WAIT_COUNT_MAX 8

struct bundle_run {
    struct message read; /* The current read. */
    struct reader later_reads;
    struct buffer replies;
    uint32_t reply_count;
    bool is_resumed;
};

static bool bundle_advance(struct bundle_run *bundle) {
    return ++bundle->reply_count < BUNDLE_READS_MAX &&
           bundle_unpack_read(&bundle->later_reads, &bundle->read);
}

static void bundle_resume(struct bundle_run *bundle, struct slice replies) {
    struct reader reader = reader_of(replies);
    bundle->is_resumed = true;
    buffer_append(&bundle->replies, replies);
    for (struct rows rows; bundle_unpack_rows(&reader, &rows);) (void)bundle_advance(bundle);
}

static bool bundle_may_wait(const struct bundle_run *bundle, const struct run *run,
                            enum run_result result) {
    /* A waiting request can pin rows of only one table (PARTICIPANT-LOAD-4). */
    if (result == RUN_WAIT_MEMORY || run->stub_key.size > 0) return false;
    if (bundle->reply_count == 0 || long_read_saved_replies(run) != NULL) return true;
    return !bundle->is_resumed && (result == RUN_WAIT_DISK || result == RUN_WAIT_OUTCOME) &&
           (run->request == NULL || run->request->disk_wait_count < DISK_WAIT_COUNT_MAX);
}

/* Returns whether the reply is due. Otherwise the bundle was refused, or waits as *end_out says. */
static bool bundle_run_reads(struct bundle_run *bundle, struct run *run, struct run_end *end_out) {
    uint32_t *left = &run->shard->participants->work_left;
    const uint32_t budget = *left;
    uint32_t spent = 0;
    do {
        const size_t size_before = bundle->replies.size;
        if (bundle->read.read.lock_mode != LOCK_NONE) return true;
        run->scope = NULL;
        *left = budget;
        *end_out = participant_read_one(run);
        const uint32_t granted = run->job_rows != 0 ? run->job_rows : budget;
        spent += granted - MIN(granted, *left);
        *left = granted - MIN(granted, spent);
        if (end_out->result != RUN_DONE && bundle_may_wait(bundle, run, end_out->result))
            return false;
        long_read_forget(run);
        if (bundle->replies.size == size_before) return end_out->result != RUN_DONE;
    } while (bundle_advance(bundle) && bundle->replies.size < REPLY_BYTES_MAX &&
             spent < BUDGET_COUNT_MAX * run->shard->store->options.step_rows);
    return true;
}

struct run_end participant_read(struct run *run) {
    const struct message *request = run->message;
    CHECK(request->header.kind == MESSAGE_READ);
    if (request->read.bundle.size == 0) return participant_read_one(run);
    struct bundle_run bundle = {.read = *request,
                                .later_reads = reader_of(request->read.bundle),
                                .replies = buffer_of(run->out->arena)};
    const struct slice *saved = long_read_saved_replies(run);
    if (saved != NULL) bundle_resume(&bundle, *saved);
    struct run_end end = run_done();
    run->message = &bundle.read;
    run->bundle_replies = &bundle.replies;
    const bool is_due = bundle_run_reads(&bundle, run, &end);
    run->message = request;
    run->bundle_replies = NULL;
    if (!is_due) return end;
    participant_answer_rows(run, &(struct rows){.row_count = bundle.reply_count,
                                                .rows = buffer_slice(&bundle.replies)});
    return run_done();
}
