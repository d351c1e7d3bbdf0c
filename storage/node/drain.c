/* drain.c: hands a stopping daemon's primaries over, and leaves the in-sync sets. The invariants
 * are in drain.h. */
#include "storage/node/drain.h"

#include "base/planted.h"
#include "storage/node/store_private.h"
#include "storage/replica/loan.h"
#include "storage/shard/hand_over.h"

#define LOOK_US 5000
/* The exit waits this long after requests were redirected, so that the replies get sent. */
#define LINGER_US 20000
/* This long before the exit deadline, changes of primary stop waiting for large transactions and
 * old snapshots. At least half of the available time is spent waiting. */
#define URGENT_US 2000000
/* How long a stopping daemon waits for a silent controller to be replaced (DRAIN-1). */
#define ELECTION_US 2000000

/* Lists the backups that could take over from this primary, and returns their number. */
static uint32_t successors_of(const struct shard *shard,
                              struct configuration_replica successors_out[GROUP_NODES_MAX]) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < shard->configured.replica_count; i++)
        if (hand_over_may_succeed(shard, &shard->configured.replicas[i]))
            successors_out[count++] = shard->configured.replicas[i];
    return count;
}

/* Returns whether the replica is an in-sync backup whose primary can remove it. */
static bool shard_can_resign(const struct shard *shard) {
    const struct configuration_node *primary =
        configuration_node_find(shard->store->configuration, shard->configured.primary);
    return shard->role.state == SHARD_BACKUP && primary != NULL && primary->is_live &&
           primary->incarnation == shard->configured.primary_incarnation;
}

static bool shard_is_drained(const struct shard *shard) {
    struct configuration_replica successors[GROUP_NODES_MAX];
    if (!hand_over_is_idle(shard)) return false;
    /* The new primary's first message has overtaken the configuration. Wait for that, because it
     * says whether this replica is still in sync and must leave the in-sync set. */
    if (shard->term > shard->configured.term) return false;
    /* A planned change of primary must be logged, which fails on a full disk. */
    if (shard_leads(shard))
        return successors_of(shard, successors) == 0 || shard->store->disks.is_any_full;
    return !shard_can_resign(shard);
}

static void shard_hand_over(struct shard *shard, enum hand_over_urgency urgency,
                            struct effects *out) {
    struct configuration_replica successors[GROUP_NODES_MAX];
    uint32_t count = shard_is_primary(shard) ? successors_of(shard, successors) : 0;
    if (count == 0) return;
    /* Spread the shards over the possible new primaries, and try the next on each retry. */
    hand_over_begin(shard, &successors[(shard->id + shard->hand_over->count) % count], urgency,
                    out);
}

static void shard_drain(struct shard *shard, const struct drain *drain, struct effects *out) {
    if (!hand_over_is_idle(shard)) return;
    /* The daemon may exit before it learns of its removal, and commits would wait for its loan. */
    if (shard->store->is_draining) loan_return(shard, out);
    if (!shard->store->is_draining)
        shard_hand_over(shard, HAND_OVER_PATIENT, out);
    else if (shard_can_resign(shard))
        shard_message(shard, MESSAGE_RESIGN, shard->configured.primary, shard->id, out);
    else
        shard_hand_over(
            shard, shard->store->now_us >= drain->urgent_us ? HAND_OVER_URGENT : HAND_OVER_PATIENT,
            out);
}

static bool store_expects_controller(const struct store *store) {
    const struct cluster_configuration *configuration = store->common.configuration;
    uint32_t count = 0;
    if (store->drain.has_controller) return true;
    for (uint32_t i = 0; i < configuration->node_count; i++)
        count += configuration->nodes[i].role == ROLE_META;
    return count > 1 && store->common.now_us <
                            store->common.leader.heard_us +
                                timeout_scaled(store->common.options.timeout_scale, ELECTION_US);
}

void drain_on_restart(struct store *store, const struct message *message) {
    if (!node_is_controller(message->header.from_node)) return;
    if (message->restart.seals && store->drain.sealed_us == 0 &&
        message->header.to_incarnation == store->common.incarnation)
        store->drain.sealed_us = store->common.now_us;
    if (!message->restart.only_prepares) return;
    store->common.prepares_until_us = store->common.now_us + RESTART_PREPARE_US;
    store->drain.next_us = store->common.now_us;
}

bool drain_is_sealed(const struct store *store) {
    if (store->drain.sealed_us == 0) return false;
    for (uint32_t i = 0; i < store->shard_count && !PLANTED(SEAL_UNSYNCED); i++) {
        const struct shard *shard = store->shards[i];
        if (shard->log.synced < shard->log.appended) return false;
    }
    return true;
}

bool store_is_prepared(const struct store *store) {
    for (uint32_t i = 0; i < store->shard_count; i++)
        if (shard_leads(store->shards[i]) || !hand_over_is_idle(store->shards[i])) return false;
    return store_prepares_to_stop(&store->common);
}

void store_drain(struct store *store, uint64_t now_us, uint64_t until_us, struct effects *out) {
    struct drain *drain = &store->drain;
    if (store->common.is_draining && until_us >= drain->until_us) return;
    store->common.is_draining = true;
    drain->until_us = until_us;
    drain->urgent_us = until_us - MIN((until_us - MIN(until_us, now_us)) / 2, (uint64_t)URGENT_US);
    drain->next_us = now_us;
    effects_deadline(out, now_us);
}

bool store_is_drained(const struct store *store) {
    if (!store->common.is_draining) return false;
    if (store->drain.sealed_us != 0) return true;
    if (store->common.configuration == NULL || store->common.now_us >= store->drain.until_us)
        return true;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        /* A change of primary still holds requests. Wait for them even without a controller. */
        if (shard->hand_over->machine.state >= HAND_OVER_PROPOSING) return false;
        uint64_t returned_us = shard->hand_over->returned_us;
        if (returned_us != 0 && store->common.now_us < returned_us + LINGER_US) return false;
        if (store_expects_controller(store) && !shard_is_drained(shard)) return false;
    }
    return true;
}

uint64_t drain_deadline(const struct store *store) {
    if (store->drain.sealed_us != 0)
        return store->drain.sealed_us +
               timeout_scaled(store->common.options.timeout_scale, RESTART_SEALED_US);
    bool is_active = store->common.is_draining || store_prepares_to_stop(&store->common);
    return is_active ? store->drain.next_us : UINT64_MAX;
}

void drain_on_deadline(struct store *store, struct effects *out) {
    if (store->common.now_us < drain_deadline(store)) return;
    if (store->drain.sealed_us != 0) {
        store_stop(&store->common, STOP_RESTART,
                   "`tessera down --cluster` has not finished, so this daemon starts again");
        return;
    }
    store->drain.next_us = store->common.now_us + LOOK_US;
    if (store->common.configuration == NULL || !store->drain.has_controller) return;
    schedule_enter_all(store);
    for (uint32_t i = 0; i < store->shard_count; i++)
        shard_drain(store->shards[i], &store->drain, out);
}
