/* state.c: queries about a shard's current configuration: its term, its durability mode, and dead
 * SQL daemons. */
#include "storage/state/state.h"

#include "base/planted.h"
#include "storage/log/redo.h"

bool shard_term_is_old(const struct shard *shard, uint32_t term) {
    return term < shard->term && !PLANTED(SKIP_TERM_CHECK);
}

void shard_set_durability(struct shard *shard) {
    enum durability durability = shard->configured.replica_count <= 1
                                     ? DURABILITY_SYNC
                                     : (enum durability)shard->configured.durability;
    CHECK(durability == DURABILITY_SYNC || durability == DURABILITY_REPLICATED);
    redo_set_durability(shard->store->redo, shard->id, durability);
    if (durability == DURABILITY_SYNC) redo_want_sync(shard->store->redo);
}

bool shard_knows_revision(const struct shard *shard, uint64_t revision) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration != NULL && configuration->revision >= revision;
}

bool shard_daemon_is_ended(const struct shard *shard, uint32_t incarnation) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration != NULL && configuration_has_ended(configuration, incarnation);
}
