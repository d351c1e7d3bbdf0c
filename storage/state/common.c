/* common.c: the store's services to its shards: finding a shard's primary, and counting
 * checkpoints. */
#include "storage/state/common.h"

#include "storage/log/checkpoint.h"

uint16_t store_primary_of(const struct store_common *store, uint16_t shard) {
    if (store->configuration == NULL) return 0;
    const struct configuration_shard *entry = configuration_shard_find(store->configuration, shard);
    return entry == NULL ? 0 : entry->primary;
}

uint64_t store_checkpoint_count(const struct store_common *store) {
    return checkpoint_published_count(store->checkpoint);
}

uint64_t store_checkpoint_next(const struct store_common *store) {
    bool is_running = checkpoint_is_running(store->checkpoint);
    return checkpoint_published_count(store->checkpoint) + (is_running ? 2 : 1);
}

void store_abandon_checkpoint(struct store_common *store, struct effects *out) {
    if (!checkpoint_is_running(store->checkpoint)) return;
    checkpoint_abandon(store->checkpoint, out);
    /* Another shard may need a checkpoint to persist the rows that its primary has sent it. */
    store_want_checkpoint(store);
}
