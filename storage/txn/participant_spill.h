/* storage/txn/participant_spill.h: decides which transactions of a shard may spill their writes
 * (L11). The store's eviction decides when they do (EVICT-5). */
#ifndef STORAGE_TXN_PARTICIPANT_SPILL_H
#define STORAGE_TXN_PARTICIPANT_SPILL_H

#include "storage/rows/fragment_spill.h"
#include "storage/state/state.h"

/* One round over the shards of a store. Start with zeros and a budget. */
struct spill_round {
    struct fragment_spilling spilling;
    /* The memory of all transactions that could begin a batch, and the largest of them. */
    uint64_t total_bytes, largest_bytes;
    struct fragments *fragments;
    uint32_t writer, statement;
};

/* Continues the shard's batches, and adds its candidates to the round. Transactions below
 * kept_bytes are left alone. */
void participant_spill(struct shard *shard, uint64_t kept_bytes, struct spill_round *round);
/* Returns whether a commit is about to stamp intents in the fragment. An undecided XA branch does
 * not count, because it may stay prepared for days. */
bool participant_spill_is_committing(const struct shard *shard, const struct fragment *fragment);

#endif
