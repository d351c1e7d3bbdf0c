/* storage/txn/chain.h: chains of PART records, which hold the changes of long transactions.
 *
 * A transaction that is too large for one record is logged in parts, between the records of other
 * transactions:
 *
 *     PART | .. | PART | .. | last PART | COMMIT or PREPARE (adjacent, and without row changes)
 *
 * A replica keeps the parts in memory until the transaction's changes are applied or it aborts.
 * README.md describes the design under "Long transactions".
 *
 *   (CHAIN-1) A chain is identified by the position of its first part. It belongs to the record
 *       that directly follows its last part.
 *   (CHAIN-2) A TERM record discards every chain that no PREPARE owns, because those transactions
 *       ended with their primary.
 *   (CHAIN-3) Parts of an unknown chain are ignored, because a checkpoint or a copy already
 *       contains their changes.
 */
#ifndef STORAGE_TXN_CHAIN_H
#define STORAGE_TXN_CHAIN_H

#include "storage/state/state.h"

/* A part ends at whichever of these limits it reaches first. A replica applies one part in each
 * step. */
#define CHAIN_PART_BYTES ((size_t)256 << 10) /* a single longer row change exceeds this */
#define CHAIN_PART_OPS   (STEP_ROWS_MAX / 4)

struct chain {
    struct list_link link; /* in chains->all */
    uint64_t first, last;  /* the positions of its first and its latest part (CHAIN-1) */
    bool is_closed;        /* whether the final part has arrived */
    bool is_claimed;       /* whether a prepared transaction owns the chain */
    struct slice *parts;   /* the encoded PART records */
    uint32_t part_count, part_capacity;
    uint32_t applied_count;   /* parts already applied to the rows */
    struct arena chain_arena; /* holds the parts and this struct itself */
};

struct chains {
    struct list all; /* struct chain, in order of first position */
    struct chunk_source *source;
};

struct chains *chains_open(struct shard *shard);
void chains_close(struct chains *chains);
/* Frees all chains. It is called when the shard's rows are discarded. */
void chains_forget(struct chains *chains);
/* Frees the chains that no prepared transaction owns (CHAIN-2). */
void chains_begin_term(struct chains *chains);

/* Adds a PART record to its chain, or frees the chain if the part is void. Records must come in log
 * order. */
void chain_apply_part(struct shard *shard, const struct record *record, struct slice bytes);
/* Returns the chain that belongs to the record at `position`, or NULL if that record has no parts.
 */
struct chain *chain_of(const struct chains *chains, uint64_t position);
/* Returns the chain like chain_of, and marks it as owned by a prepared transaction. */
struct chain *chain_claim(const struct chains *chains, uint64_t position);
/* Returns the chain that begins at position `first`, or NULL if it has been freed. */
struct chain *chain_find(const struct chains *chains, uint64_t first);
/* Frees the chain, which may be NULL. */
void chain_free(struct chain *chain);
struct slice chain_part_ops(const struct chain *chain, uint32_t part);
/* Applies the next part to the rows. Returns OK if none was left, END if the caller must call
 * again, and FULL if it must free memory first. */
MUST_USE enum status chain_apply(struct shard *shard, struct chain *chain, uint64_t timestamp,
                                 uint64_t position);

#endif
