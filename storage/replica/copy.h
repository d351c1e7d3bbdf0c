/* storage/replica/copy.h: the states of a full copy of a shard from its primary to a learner.
 *
 *     primary: enum replica_peer_state                     learner: enum copy_stage
 *
 *                                                     DISCARDING     discards its old data
 *                                    <-- JOIN --      EMPTY          is empty
 *     COPYING   sends the rows and   -- COPY -->      RECEIVING      stores the rows
 *               retains its log      <-- COPIED --
 *     CATCHING  sends the log        -- APPEND -->    REPLAYING      applies the log
 *                                                     CHECKPOINTING  writes a checkpoint
 *     REQUIRED                       <-- CONFIRM --   COMPLETE
 *
 * A copy is fuzzy, because commits continue while it is read. Its rows are consistent only when the
 * log has been applied up to the newest copied row. They are durable only when a checkpoint that
 * began after that is published. Until then the learner confirms nothing, and a crash leaves it
 * empty (redo_reset).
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
    COPY_REPLAYING,
    COPY_CHECKPOINTING
};

struct shard_items;

/* The primary's state while it sends a full copy of the shard to a peer (REPLICA_COPYING). */
struct replica_copy {
    struct arena *arena;      /* freed when the copy ends; NULL if there is no copy */
    struct shard_items *scan; /* the scan over the shard, or NULL before the first part */
    uint64_t position;        /* the learner gets the log after this position once the copy ends */
    /* The number of the last part of the copy that was read from the shard. `part` is unsent while
     * this exceeds part_sent. */
    uint64_t part_read;
    uint64_t part_sent, part_kept;
    struct slice part; /* valid only during the step that read it */
    bool is_read;      /* whether part_read is the final part */
};

#endif
