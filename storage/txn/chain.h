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
 *   (CHAIN-2) A new term discards every chain that no PREPARE owns, because those transactions
 *       ended with their primary.
 *   (CHAIN-3) Parts of an unknown chain are ignored, because a checkpoint or a copy already
 *       contains their changes.
 */
#ifndef STORAGE_TXN_CHAIN_H
#define STORAGE_TXN_CHAIN_H

#include "storage/state/state.h"

/* A PART record, which logs some of a long transaction's changes, ends at whichever of these two
 * limits it reaches first. A replica applies one PART record per event. */
#define CHAIN_PART_BYTES ((size_t)256 << 10) /* exceeded only by a part with one longer row */
#define CHAIN_PART_OPS   (STEP_ROWS_MAX / 4)

struct chain {
    struct list_link link; /* in chains->all */
    /* The log positions of the long transaction's first and latest PART record. `first` identifies
     * the chain (CHAIN-1). */
    uint64_t first, last;
    bool is_closed;      /* whether the final part has arrived */
    bool is_claimed;     /* whether the parts belong to a transaction that is now prepared */
    struct slice *parts; /* the encoded PART records */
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
/* Frees the stored changes of all transactions that are logged in several parts. It is called when
 * the shard's rows are discarded. */
void chains_forget(struct chains *chains);
/* Frees the stored changes of partly logged transactions that are not prepared. Those transactions
 * ended with the previous primary (CHAIN-2). */
void chains_begin_term(struct chains *chains);

/* Stores one log record of a transaction that needs several. A record that marks an abort frees the
 * stored ones instead. Records must come in log order. */
void chain_apply_part(struct shard *shard, const struct record *record, struct slice bytes);
/* Returns the chain of PART records that holds the changes of the COMMIT or PREPARE record at
 * `position`, or NULL if that transaction was not logged in parts. */
struct chain *chain_of(const struct chains *chains, uint64_t position);
/* Like chain_of, returns the PART records of the PREPARE record at `position`, or NULL. It also
 * marks them as belonging to a prepared transaction, so that they survive a failover. */
struct chain *chain_claim(const struct chains *chains, uint64_t position);
/* Returns the stored records of the multi-record transaction whose first part has log position
 * `first`, or NULL if they have been freed. */
struct chain *chain_find(const struct chains *chains, uint64_t first);
/* Frees the chain, which may be NULL. */
void chain_free(struct chain *chain);
struct slice chain_part_ops(const struct chain *chain, uint32_t part);
/* Applies the next part of a transaction that is logged in several parts to the rows. Returns OK if
 * no part was left, END if the caller must call again, and FULL if it must free memory first. */
MUST_USE enum status chain_apply(struct shard *shard, struct chain *chain, uint64_t timestamp,
                                 uint64_t position);

#endif
