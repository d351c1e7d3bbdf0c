/* storage/txn/long_read.h: snapshot reads that last many steps.
 *
 * A step examines about 1,000 rows. If a request ended there, a large aggregation would need a
 * round trip for each step, and would send its groups each time. A long read yields instead, and
 * keeps its cursor, its groups and its unfinished reply:
 *
 *     step --> yield, or wait for blocks --> step --> .. --> reply
 *
 *   (LONG-READ-1) Each step runs the request's handler from its start, so it checks the snapshot,
 *       the schema version and the buckets again (T13). The state has no pointer to a row, an index
 *       or a table definition that a later step would follow.
 *   (LONG-READ-2) The state dies with the request. After a refusal, the SQL daemon repeats the
 *       request from the cursor of the last reply (SCAN-3).
 *   (LONG-READ-3) A read replies after the work of LONG_READ_STEPS_MAX steps, so a read whose
 *       statement was killed soon ends. It replies earlier if the long reads of the store would
 *       exceed their share of its memory.
 *   (LONG-READ-4) A read that has yielded is long work, and continues in quanta. A read whose
 *       step a quantum has shortened yields too, so the load does not change where its reply ends.
 *       A short read that has only waited for the disk replies instead, and so stays short work.
 */
#ifndef STORAGE_TXN_LONG_READ_H
#define STORAGE_TXN_LONG_READ_H

#include "row/program/pushed_join.h"
#include "storage/txn/participant_scan.h"

#define LONG_READ_STEPS_MAX 256

/* The reply that a READ is building. */
struct read_answer {
    struct buffer rows;
    uint32_t row_count, byte_limit;
    /* A pushed-down aggregate or top-n stops and returns its partial result when its arena reaches
     * this size (PARTICIPANT-READ-5). */
    size_t arena_bytes_max;
    size_t probed_bytes; /* the reply size that a dry run (READ_PROBE) has counted */
    bool is_collected, is_keys_only, is_with_keys, has_stubs;
    /* whether each row is preceded by its key or by the hash that names its lock */
    bool has_prefixes;
    /* The read groups in index order, and writes each group into `rows` when it ends. */
    bool is_ordered;
    /* The reply ends with the prefixes of the group that is being aggregated, at this offset. */
    bool has_open_group;
    size_t group_at;
    bool is_full; /* whether a row has found no room */
    /* The request's joins, or NULL. Each step opens them anew, and adds to their counts of rows. */
    struct participant_join *join;
    uint32_t join_examined[PUSHED_JOIN_COUNT_MAX];
};

/* Runs one step of a READ without the further reads of its bundle. */
struct run_end participant_read_one(struct run *run);
/* Sends the reply to a READ, or adds it to run->bundle_replies. */
void participant_answer_rows(struct run *run, const struct rows *rows);

struct long_read;

/* Returns the state of a READ that may last many steps, or NULL for any other. For a request that
 * has yielded, it restores the program's run in `scan`. Call it once the table is known, and before
 * position_scan_program. */
struct long_read *long_read_begin_step(struct position_scan *scan);
/* Opens the scan at the cursor of the previous step, and restores the reply. In the first step it
 * works like position_scan_open. */
MUST_USE enum status long_read_open_scan(const struct long_read *read, struct position_scan *scan,
                                         struct read_answer *answer_io);
/* Returns whether earlier steps have made progress that no reply has reported yet. */
bool long_read_has_progress(const struct long_read *read);
/* Saves a scan that has stopped with SCAN_STOP_FULL, and returns what its request must wait for.
 * Returns RUN_DONE if the request must reply now (LONG-READ-3). */
struct run_end long_read_yield(struct long_read *read, const struct position_scan *scan,
                               const struct read_answer *answer);
/* Frees the state unless the request has yielded. The reply must not refer to it. */
void long_read_end_step(struct run *run);
/* Returns run->bundle_replies as they were when the read yielded, or NULL if it has not. */
const struct slice *long_read_saved_replies(const struct run *run);
/* Frees the state, so that the request can go on with the next read of its bundle. */
void long_read_forget(struct run *run);

/* Returns the request of `run`, which is copied into `queue` if this was its first step. The
 * request then owns the state of a long read. Returns NULL if the queue is full. */
struct request *run_keep_request(struct run *run, struct request_queue *queue);

#endif
