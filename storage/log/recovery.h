/* storage/log/recovery.h: crash recovery, which restores a store's shards from a checkpoint and the
 * redo log.
 *
 * Recovery lists the files, loads the newest intact checkpoint, and replays the log from that
 * checkpoint's start. Then it opens the log for writing. It passes the following to a sink, for
 * each shard:
 *
 *   1. The checkpoint's items, from SHARD to SHARD_END. They hold the shard as of the position in
 *      SHARD, although some rows may be newer.
 *   2. The log records after that position, without gaps. The sink keeps them in the shard's log
 *      tail until they are confirmed.
 *   3. Local records, interleaved with those. CONFIRMED lets the sink apply the records up to its
 *      position, wherever they are newer than the rows (D4). CUT discards the records above its
 *      position, and never a confirmed one. RESET discards the whole shard, which then needs a full
 *      copy.
 *   4. A last CONFIRMED record, if one is needed to cover the positions of all items.
 *
 * An incomplete write at the end of the log (a torn tail) is discarded. Damage before the end is
 * never skipped (D3). Recovery reports it as RECOVERY_CORRUPT, and the node must get its data from
 * a peer.
 */
#ifndef STORAGE_LOG_RECOVERY_H
#define STORAGE_LOG_RECOVERY_H

#include "storage/log/checkpoint.h"
#include "storage/log/redo.h"

/* The callbacks through which recovery hands what it reads to the shards. */
struct recovery_sink {
    void *context;
    /* Discards everything that was applied to any shard. Recovery calls it when a checkpoint turns
     * out to be damaged, before it tries an older one. */
    void (*forget)(void *context);
    /* Applies a checkpoint item other than those that only bound the log replay. This callback and
     * apply_record return CORRUPT for inconsistent input. They return FULL, BUSY or TOO_LARGE if
     * the input exceeds a limit of this store, and recovery then ends with RECOVERY_REFUSED. */
    enum status (*apply_item)(void *context, uint16_t shard, const struct item *item);
    /* Applies a log record. `bytes` is the encoded record, or empty for a record that is not
     * replicated, and is valid only during the call. */
    enum status (*apply_record)(void *context, const struct record *record, struct slice bytes);
    /* Does one step of the work that the items and records so far have left, and returns OK if none
     * remains. Recovery reads no further until then, which bounds its memory. It calls again at
     * once after END, and with the next event after NOT_CACHED. DAMAGED blames a sorted file, and
     * the other errors are those of apply_item. */
    enum status (*catch_up)(void *context);
    /* Is called when no checkpoint could be loaded. Returns true, at most once, if the sink now
     * tolerates more damage, and recovery then tries them again. It may be NULL. */
    bool (*tolerate)(void *context);
};

struct recovery_options {
    struct redo *redo;             /* newly opened; recovery starts it when it is done */
    struct checkpoint *checkpoint; /* newly opened; recovery tells it which files exist */
    struct chunk_source *source;
    struct recovery_sink sink; /* copied */
};

enum recovery_outcome {
    RECOVERY_RUNNING,
    RECOVERY_DONE, /* the log accepts records after redo_appended_position */
    /* The files are intact but exceed a limit of this store, or have another format.
     * recovery_reason says which. */
    RECOVERY_REFUSED,
    RECOVERY_CORRUPT, /* the files are damaged; recovery_reason says where */
};

struct recovery;

/* Begins recovery by requesting the list of files (DISK_LIST). The result lives in `arena`. */
struct recovery *recovery_open(struct arena *arena, const struct recovery_options *options,
                               struct effects *out);
void recovery_close(struct recovery *recovery);
/* Advances recovery. Pass every EVENT_DISK_DONE and EVENT_DEADLINE. Each call processes at most
 * 1 MiB, or one batch or block if that is larger. */
enum recovery_outcome recovery_step(struct recovery *recovery, const struct event *event,
                                    struct effects *out);
/* Returns 0 if recovery_step has work to do now, and otherwise UINT64_MAX. */
uint64_t recovery_deadline_us(const struct recovery *recovery);
/* Returns a message for the operator that says which file is damaged and where, or which limit was
 * exceeded. It is empty if recovery has not failed. */
const char *recovery_reason(const struct recovery *recovery);
/* Returns whether RECOVERY_REFUSED is due to another format, so that another start is in vain. */
bool recovery_met_other_format(const struct recovery *recovery);

struct recovery_totals {
    uint64_t item_count, record_count; /* checkpoint items and log records given to the shards */
    uint64_t read_bytes;
    uint64_t file_bytes; /* the size of all checkpoints and log files that were found */
    uint32_t checkpoints_damaged;
};
struct recovery_totals recovery_totals(const struct recovery *recovery);

#endif
