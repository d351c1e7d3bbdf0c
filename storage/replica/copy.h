/* storage/replica/copy.h: the states of a full copy of a shard from its primary to a learner.
 *
 *     primary: enum replica_peer_state                     learner: enum copy_stage
 *
 *                                                     DISCARDING     discards its old data
 *                                    <-- JOIN --      EMPTY          is empty
 *     COPYING   sends the items,     -- COPY -->      RECEIVING      collects the items
 *               and keeps its files  <-- COPY_READ -- FETCHING       stores and verifies the files
 *               and its log          <-- COPIED --    LOADING        restores the shard from both
 *     CATCHING  sends the log        -- APPEND -->    REPLAYING      applies the log
 *                                                     CHECKPOINTING  writes a checkpoint
 *     REQUIRED                       <-- CONFIRM --   COMPLETE
 *
 * The learner's shard stays empty until LOADING, so the transfer delays no checkpoint. The files
 * may be newer than the items, and agree with them only when the log has been applied up to the
 * files' position. The copy is durable when a checkpoint that began after that is published. Until
 * then the learner confirms nothing, and a crash leaves it empty (redo_reset).
 */
#ifndef STORAGE_REPLICA_COPY_H
#define STORAGE_REPLICA_COPY_H

#include "base/arena.h"
#include "base/bytes.h"

/* The stages, in order, of a replica that receives a full copy of the shard. The replica's data is
 * usable only in COPY_COMPLETE. */
enum copy_stage {
    COPY_COMPLETE,
    COPY_DISCARDING,
    COPY_EMPTY,
    COPY_RECEIVING,
    COPY_FETCHING,
    COPY_LOADING,
    COPY_REPLAYING,
    COPY_CHECKPOINTING
};

#define COPY_LANES                                                                                 \
    4 /* the files that a learner fetches at once, with one piece of each in flight */
#define COPY_PIECE_BYTES_MAX ((uint32_t)256 << 10)
#define COPY_NO_FILE         UINT32_MAX /* the file index of a mere sign of life */
/* After the last part, each side gives the copy up when the other has been silent for this long. */
#define COPY_SILENCE_US      1000000
#define COPY_TAG_SHARD_SHIFT 32 /* the place of the shard's id in the tag of a disk operation */

struct lsm_manifest;
struct shard_items;

/* A piece of a file that the primary's disk is reading, or will read in a later quantum. */
struct copy_pending_read {
    uint64_t tag; /* 0 if this entry is free */
    uint64_t file_number, offset;
    uint32_t file_index, size;
    bool is_submitted;
};

/* The primary's state while it sends a full copy of the shard to a peer (REPLICA_COPYING). */
struct replica_copy {
    struct arena *arena;      /* freed when the copy ends; NULL if there is no copy */
    struct shard_items *scan; /* the scan over the shard, or NULL before the first part */
    void (*end_scan)(
        struct shard_items *scan); /* set with `scan`, which belongs to storage/shard */
    struct lsm_manifest *manifest; /* keeps the files from the end of the scan on (L8) */
    struct copy_pending_read reads[COPY_LANES];
    uint64_t sent_us;  /* when the last part was sent */
    uint64_t position; /* the learner gets the log after this position once the copy ends */
    /* The number of the last part of the copy that was read from the shard. `part` is unsent while
     * this exceeds part_sent. */
    uint64_t part_read;
    uint64_t part_sent, part_kept;
    struct slice part; /* valid only during the step that read it */
    bool is_read;      /* whether part_read is the final part */
};

#endif
