/* storage/log/recovery_private.h: the state that the phases of recovery share. */
#ifndef STORAGE_LOG_RECOVERY_PRIVATE_H
#define STORAGE_LOG_RECOVERY_PRIVATE_H

#include "storage/log/checkpoint_private.h"
#include "storage/log/recovery.h"
#include "storage/log/redo_private.h"

#define RECOVERY_READ_BYTES MIB

enum recovery_state {
    RECOVERY_LISTING,
    RECOVERY_PROBING,    /* reading the first batch header of every log file */
    RECOVERY_LOADING,    /* loading a checkpoint */
    RECOVERY_RESTORING,  /* the sink loads the rows of the checkpoint */
    RECOVERY_APPLYING,   /* the sink applies the records so far, before the next read */
    RECOVERY_REPLAYING,  /* replaying the log, batch by batch */
    RECOVERY_SEARCHING,  /* reading past the log's end to tell a torn tail from damage */
    RECOVERY_COMPLETING, /* the sink applies the last records */
    RECOVERY_FINISHED,
    RECOVERY_REFUSING,
    RECOVERY_DAMAGED,
};

struct found_file {
    struct disk_file file;
    uint64_t bytes;
    struct batch first; /* a log file's first header; first.lsn is 0 if it has none */
    bool is_bad;        /* a damaged checkpoint, or a log file that is not part of the log */
};

/* The file and byte range that recovery is reading. Error messages report it. */
struct recovery_place {
    uint32_t file_index;
    uint64_t offset;
    uint64_t size; /* size of the read in flight */
};

struct recovery {
    struct recovery_options options;
    struct machine machine; /* enum recovery_state */
    struct arena *arena;
    struct arena block_arena; /* reset for each block */
    struct compressor *compressor;
    struct found_file *files; /* sorted by kind and number */
    uint32_t file_count;
    bool has_sorted_files; /* `files` omits them */
    struct recovery_place place;
    uint64_t bytes_wanted; /* minimum size of the next read, to get a whole block or batch */
    /* Loading the checkpoint. */
    uint32_t checkpoint_file; /* index in `files`, or file_count if there is none */
    uint32_t block_index;
    struct item_head head; /* the checkpoint's first item; head.number is 0 until it is read */
    struct item_tail tail; /* its last item; tail.end_lsn is 0 until it is read */
    uint16_t shard;        /* the shard whose items are being read */
    bool is_in_shard;
    /* Replaying the log. */
    uint64_t lsn;       /* where the next batch is expected */
    uint64_t end_lsn;   /* end of the last intact batch */
    uint32_t last_file; /* index of the file that holds the last intact batch */
    bool is_first;      /* no batch has been replayed yet */
    bool is_at_end;     /* the last read reached the end of its file */
    uint32_t epoch, epoch_max;
    /* The index of the file that is being searched for evidence that the log once extended further.
     */
    uint32_t search_file;
    enum status sink_status; /* the last result of sink.catch_up */
    const char *reason;
    enum status refusal; /* which limit was exceeded, or UNSUPPORTED for another format */
    struct recovery_totals totals;
};

void recovery_read(struct recovery *recovery, struct effects *out);
/* Ends recovery as damaged. The reason is `text` plus the file and offset in recovery->place. */
void recovery_damaged(struct recovery *recovery, const char *text);
/* Ends a recovery that found no damage but cannot go on. `status` is the error with which a
 * shard rejected data that exceeds a limit, or UNSUPPORTED for files of another format. */
void recovery_refuse(struct recovery *recovery, enum status status);
/* Returns whether a status from applying an item or record means that a limit was exceeded or that
 * the format is newer, as opposed to damage. */
static inline bool recovery_is_refusal(enum status status) {
    return status == STATUS_FULL || status == STATUS_BUSY || status == STATUS_TOO_LARGE ||
           status == STATUS_UNSUPPORTED;
}

/* Starts loading the newest checkpoint that is not known to be damaged. The log replay follows. */
void recovery_load(struct recovery *recovery, struct effects *out);
void recovery_on_block(struct recovery *recovery, const struct disk_done *done,
                       struct effects *out);
/* Continues after the sink has loaded the rows of the checkpoint, or has found damage. */
void recovery_on_restored(struct recovery *recovery, enum status status, struct effects *out);
void recovery_replay(struct recovery *recovery, struct effects *out);
void recovery_on_batch(struct recovery *recovery, const struct disk_done *done,
                       struct effects *out);
void recovery_on_searched(struct recovery *recovery, const struct disk_done *done,
                          struct effects *out);
/* Lets the sink apply the last records, after the whole log has been read. */
void recovery_log_done(struct recovery *recovery);
/* Makes the shards discard what they loaded from a damaged checkpoint, and starts loading again
 * without that file. */
void recovery_restart(struct recovery *recovery, struct effects *out);

#endif
