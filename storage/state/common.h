/* storage/state/common.h: what the shards of one store share, and where they note what they want of
 * it.
 *
 * The store's machine (store.c) has one of these and is the only one to write it, but for the
 * notes: is_turn_end_wanted, is_checkpoint_wanted and stop_reason are set by whoever finds them
 * due, and acted on at the end of the step.
 */
#ifndef STORAGE_STATE_COMMON_H
#define STORAGE_STATE_COMMON_H

#include "storage/rows/memory.h"
#include "storage/storage.h"

struct redo;
struct checkpoint;

struct store_common {
    struct store_options options;
    struct arena store_arena; /* dies with the store */
    struct memory memory;
    struct redo *redo;
    struct checkpoint *checkpoint;
    struct trace *trace;
    uint32_t incarnation;                              /* of this node; 0: not registered */
    const struct cluster_configuration *configuration; /* the agent's; NULL: none yet */
    uint64_t now_us;                                   /* of the step that runs */
    uint32_t step_rows;   /* of work that each shard may do behind a step: STEP_ROWS_MAX by all */
    uint8_t busy_percent; /* as the last message's event said */
    bool is_recovered;
    bool is_turn_end_wanted; /* step again when all messages of this turn are delivered */
    bool is_checkpoint_wanted;
    const char *stop_reason; /* not NULL: this step ends with STOP */
};

/* Asks for shard_turn_end of all shards once the turn's messages are delivered. */
static inline void store_want_turn_end(struct store_common *store) {
    store->is_turn_end_wanted = true;
}
/* A checkpoint that begins after this call, due or not (BACKUP-4). */
static inline void store_want_checkpoint(struct store_common *store) {
    store->is_checkpoint_wanted = true;
    store->is_turn_end_wanted = true;
}
static inline bool store_has_fault(const struct store_common *store, enum planted_fault fault) {
    return store->options.fault == fault;
}
/* Node of a shard's primary by the configuration known; 0: none. */
uint16_t store_primary_of(const struct store_common *store, uint16_t shard);
/* Checkpoints published so far; the count from which on one that begins now is among them. */
uint64_t store_checkpoint_count(const struct store_common *store);
uint64_t store_checkpoint_next(const struct store_common *store);
/* The rows of a shard are replaced: what was written of a checkpoint is void. */
void store_abandon_checkpoint(struct store_common *store, struct effects *out);

#endif
