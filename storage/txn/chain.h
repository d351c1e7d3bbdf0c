/* storage/txn/chain.h: chains of PART records, which hold the changes of long transactions.
 *
 * A transaction that is too large for one record is logged in parts, between the records of other
 * transactions:
 *
 *     PART | .. | PART | .. | last PART | COMMIT or PREPARE (adjacent, and without row changes)
 *
 * A replica keeps the parts until the transaction's changes are applied or it aborts. A short chain
 * stays in memory, and a longer one is spilled to a key space of the shard's LSM tree (L10).
 * README.md describes the design under "Long transactions". A backup applies a chain row by row at
 * its commit, unless the chain is large and was restored ahead of that (participant_restore.h).
 *
 *   (CHAIN-1) A chain is identified by the position of its first part. It belongs to the record
 *       that directly follows its last part.
 *   (CHAIN-2) A new term discards every chain that no PREPARE owns, because those transactions
 *       ended with their primary.
 *   (CHAIN-3) Parts of an unknown chain are ignored, because a checkpoint or a copy already
 *       contains their changes.
 *   (CHAIN-4) A chain holds only confirmed records, so no truncation of the log affects it. A
 *       replay may append a part that the files have already, but only with the same bytes.
 *   (CHAIN-5) A key space that an item has named is dropped only after the capture of the manifest.
 *       If the transaction commits in between, the replay needs its parts.
 */
#ifndef STORAGE_TXN_CHAIN_H
#define STORAGE_TXN_CHAIN_H

#include "storage/state/state.h"

/* A PART record, which logs some of a long transaction's changes, ends at whichever of these two
 * limits it reaches first. */
#define CHAIN_PART_BYTES ((size_t)256 << 10) /* exceeded only by a part with one longer row */
#define CHAIN_PART_OPS   (STEP_ROWS_MAX / 4)

struct item_chain;
struct record;
struct shard_txn;

struct chain_part {
    struct slice record; /* It lies in records_arena, or in a write buffer until that is flushed. */
    uint64_t generation; /* That write buffer. */
};

/* How a replica that is not the primary treats a chain (L14). It only moves down this list. */
enum chain_restoring {
    RESTORING_NONE,    /* It is small so far. */
    RESTORING_AHEAD,   /* It is large, so its parts are restored as they arrive. */
    RESTORING_SEALED,  /* The primary waits for that. */
    RESTORING_CLOSED,  /* The primary has gone on. */
    RESTORING_AWAITED, /* The next record is its commit, so the log waits. */
    RESTORING_FAILED,  /* The replica has lacked memory or disk space, or has met damage. */
};

struct chain {
    struct list_link link; /* in chains->all or chains->ended */
    struct shard *shard;
    /* The log positions of the long transaction's first and latest PART record. `first` identifies
     * the chain (CHAIN-1). */
    uint64_t first, last;
    bool is_closed;  /* whether the final part has arrived */
    bool is_claimed; /* whether the parts belong to a transaction that is now prepared */
    uint64_t space;  /* the key space of a spilled chain, or 0 */
    uint64_t weight; /* the sum of chain_part_weight */
    /* The prepared transaction that has claimed it, or an anonymous one that restores it. */
    struct shard_txn *txn;
    enum chain_restoring restoring;
    uint64_t ticket; /* the blocks for which the restoring waits, or 0 */
    uint32_t part_count;
    uint32_t loaded_count;    /* the first parts, which came with the files of a checkpoint */
    struct chain_part *parts; /* the parts after those */
    uint32_t part_capacity;
    /* While the chain is being spilled, its future key space and the parts that are there. */
    uint64_t spill_space;
    struct chain_part *copies;
    uint32_t copy_count, copy_capacity;
    uint32_t applied_count; /* parts already applied to the rows */
    uint64_t applied_us;    /* when the last of them was applied */
    size_t memory_bytes;    /* the chain's share of the store's chain_bytes */
    /* It holds all records, and in a spilled chain only the cursor that has last read one. */
    struct arena records_arena;
    struct arena chain_arena; /* holds `parts` and this struct itself */
};

struct chains {
    struct list all;   /* struct chain */
    struct list ended; /* spilled chains whose key spaces wait for a manifest (CHAIN-5) */
    uint32_t hold_count;
    size_t ahead_bytes; /* the changes in parts that this primary has appended, but not applied */
    uint64_t decided_position; /* where the primary has last ended a long transaction */
    /* That position when the primary last found that its backups keep up, and the bytes of the
     * parts since then (LARGE-COMMIT-2). */
    uint64_t checked_position, unchecked_bytes;
};

struct chains *chains_open(struct shard *shard);
void chains_close(struct chains *chains);
/* Frees the stored changes of all transactions that are logged in several parts. It is called when
 * the shard's rows are discarded. */
void chains_forget(struct chains *chains);
/* Frees the stored changes of partly logged transactions that are not prepared. Those transactions
 * ended with the previous primary (CHAIN-2). */
void chains_begin_term(struct chains *chains);

/* Stores one log record of a transaction that needs several. A record that marks an abort frees the
 * stored ones instead. Records must come in log order. Returns NOT_CACHED if it waits for room
 * in the write buffer. */
MUST_USE enum status chain_apply_part(struct shard *shard, const struct record *record,
                                      struct slice bytes);
/* Returns the chain of PART records that holds the changes of the COMMIT or PREPARE record at
 * `position`, or NULL if that transaction was not logged in parts. */
struct chain *chain_of(const struct chains *chains, uint64_t position);
/* Like chain_of, returns the PART records of the PREPARE record at `position`, or NULL. It also
 * marks them as belonging to a prepared transaction, so that they survive a failover. */
struct chain *chain_claim(const struct chains *chains, uint64_t position, struct shard_txn *txn);
/* Returns the stored records of the multi-record transaction whose first part has log position
 * `first`, or NULL if they have been freed. */
struct chain *chain_find(const struct chains *chains, uint64_t first);
/* Estimates the cost of applying a part, in rows. */
static inline uint64_t chain_part_weight(uint32_t op_count, size_t bytes) {
    return op_count + bytes / 2048;
}
/* Returns whether the backups restore a chain with this first position and weight ahead. */
bool chain_is_large(const struct shard *shard, uint64_t first, uint64_t weight);
/* Frees the chain, which may be NULL, and aborts an anonymous transaction that restores it. */
void chain_free(struct chain *chain);
/* Finds the changes of a part, which are valid until the step ends or this is called again. Returns
 * NOT_CACHED if the caller must take a ticket, and DAMAGED or CORRUPT if the part is unreadable. */
MUST_USE enum status chain_part_ops(struct chain *chain, uint32_t part, struct slice *ops_out);
/* Applies the next part of a transaction that is logged in several parts to the rows. Returns OK if
 * no part was left, END if the caller must call again, or a failure of chain_part_ops or
 * shard_apply_ops. */
MUST_USE enum status chain_apply(struct shard *shard, struct chain *chain, uint64_t timestamp,
                                 uint64_t position);

/* ---- checkpoints and copies ---- */

/* Between these two calls, no key space of a chain is dropped (CHAIN-5). They may be nested. */
void chains_hold(struct chains *chains);
void chains_release(struct chains *chains);
/* Restores a spilled chain. It replaces the PART items that were emitted before the spill. */
MUST_USE enum status chain_apply_item(struct shard *shard, const struct item_chain *item);

#endif
