/* named_lock_expel.c: frees the named locks of SQL daemons that the controller has declared dead
 * (X14).
 *
 * Such a daemon may only be paused or cut off, and its sessions may still write. A shard refuses
 * those writes as soon as it has the configuration that ends the daemon's incarnation. The locks
 * are therefore freed only after the primary of every shard has confirmed that configuration. This
 * has the effect of a fencing token (Burrows, "The Chubby lock service for loosely-coupled
 * distributed systems", OSDI 2006, section 2.4), without a token in every write.
 *
 *     held --holder is dead--> abandoned --all shards have answered AWAIT_REVISION--> passed on
 *
 * A shard without a primary is not asked, because its next primary has a later configuration.
 */
#include "base/planted.h"
#include "storage/system/private.h"

#define RETRY_US        20000
#define STEP_LOCKS_MAX  256
#define UNCONFIRMED_MAX 4096 /* freeing stops while more log records than this are unconfirmed */

/* Returns whether this incarnation (one run) of a SQL daemon is dead. The configuration lists only
 * the most recently ended incarnations. All incarnation numbers come from one counter, so a number
 * that is older than the whole list, and that no node has, has ended too. */
bool named_lock_daemon_is_dead(const struct shard *shard, uint32_t incarnation) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (configuration_has_ended(configuration, incarnation)) return true;
    if (configuration->ended_count == 0 || incarnation > configuration->ended[0]) return false;
    for (uint32_t i = 0; i < configuration->node_count; i++)
        if (configuration->nodes[i].incarnation == incarnation) return false;
    return true;
}

void named_lock_find_abandoned(struct shard *shard) {
    struct named_locks *named = &shard->system->named;
    bool has_found = false;
    LIST_EACH(link, &named->held) {
        uint32_t incarnation =
            CONTAINER_OF(link, struct named_lock_entry, link)->holder.incarnation;
        if (incarnation == 0 || !named_lock_daemon_is_dead(shard, incarnation)) continue;
        list_remove(link);
        list_push_last(&named->abandoned, link);
        has_found = true;
    }
    if (!has_found) return;
    named->expel_revision = shard->store->configuration->revision;
    named->expel_at_us = shard->store->now_us;
    memset(named->has_revision, 0, sizeof named->has_revision);
}

static bool shard_is_awaited(const struct named_locks *named,
                             const struct configuration_shard *entry) {
    return entry->primary != 0 && entry->shard != SHARD_SYSTEM &&
           (entry->shard > SHARDS_TOTAL_MAX || !named->has_revision[entry->shard]);
}

static bool all_have_revision(const struct shard *shard) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (PLANTED(UNFENCED_HOLDER)) return true;
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        if (shard_is_awaited(&shard->system->named, &configuration->shards[i])) return false;
    return true;
}

static void ask_for_revision(struct shard *shard, struct effects *out) {
    const struct named_locks *named = &shard->system->named;
    const struct cluster_configuration *configuration = shard->store->configuration;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *entry = &configuration->shards[i];
        if (!shard_is_awaited(named, entry)) continue;
        shard_message(shard, MESSAGE_AWAIT_REVISION, entry->primary, entry->shard, out)
            ->await_revision.revision = named->expel_revision;
    }
}

void named_lock_expel(struct shard *shard, struct effects *out) {
    struct named_locks *named = &shard->system->named;
    named->expel_at_us = shard->store->now_us + RETRY_US;
    if (!all_have_revision(shard)) {
        ask_for_revision(shard, out);
        return;
    }
    if (shard->log.appended - shard->log.confirmed > UNCONFIRMED_MAX) return;
    for (uint32_t i = 0; i < STEP_LOCKS_MAX && !list_is_empty(&named->abandoned); i++)
        named_lock_pass_on(
            shard, CONTAINER_OF(list_first(&named->abandoned), struct named_lock_entry, link), out);
    named->expel_at_us = list_is_empty(&named->abandoned) ? UINT64_MAX : shard->store->now_us;
}

void system_on_await_revision(struct shard *shard, const struct message *message,
                              struct effects *out) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    if (configuration == NULL || configuration->revision < message->await_revision.revision) return;
    shard_message(shard, MESSAGE_HAS_REVISION, message->header.from_node, SHARD_SYSTEM, out)
        ->has_revision = (struct has_revision){shard->id, configuration->revision};
}

void system_on_has_revision(struct shard *shard, const struct has_revision *answer) {
    if (shard->system == NULL || answer->from_shard > SHARDS_TOTAL_MAX) return;
    struct named_locks *named = &shard->system->named;
    if (list_is_empty(&named->abandoned) || answer->revision < named->expel_revision) return;
    named->has_revision[answer->from_shard] = true;
    if (all_have_revision(shard)) named->expel_at_us = shard->store->now_us;
}
