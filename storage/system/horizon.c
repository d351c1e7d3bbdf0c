/* system/horizon.c: computes the GC horizon and the list of live snapshots, and publishes them to
 * all replicas (V1, SYSTEM-SHARD-4).
 *
 * All live snapshots below the horizon are in the list. The horizon is the minimum of one bound for
 * each live SQL daemon. If the daemon's last report covers every snapshot that it was given, its
 * bound is the snapshot counter. Otherwise it is the complete_below of that report. The horizon
 * does not advance until every daemon has reported to this primary.
 *
 * The horizon is also recomputed whenever the counter moves, because a workload that only writes
 * takes no snapshots but still leaves old versions.
 */
#include "storage/system/private.h"

#define HORIZON_PUBLISH_US 20000

void horizon_close(struct system_shard *system) {
    struct system_horizon *horizon = &system->horizon;
    for (uint32_t i = 0; i < horizon->daemon_count; i++) {
        if (horizon->daemons[i].snapshots == NULL) continue;
        system->source->give(system->source, horizon->daemons[i].snapshots,
                             SYSTEM_SNAPSHOTS_MAX * sizeof(uint64_t));
    }
    horizon->daemon_count = 0;
}

void horizon_reset(struct system_shard *system) {
    horizon_close(system);
    system->horizon.published = 0;
    system->horizon.publish_us = UINT64_MAX;
    system->horizon.knows_daemons = false;
}

static struct system_daemon *daemon_find(struct system_horizon *horizon, uint32_t incarnation) {
    for (uint32_t i = 0; i < horizon->daemon_count; i++)
        if (horizon->daemons[i].incarnation == incarnation) return &horizon->daemons[i];
    return NULL;
}

static struct system_daemon *daemon_add(struct system_horizon *horizon, uint16_t node,
                                        uint32_t incarnation) {
    if (horizon->daemon_count == SYSTEM_DAEMONS_MAX) return NULL;
    struct system_daemon *daemon = &horizon->daemons[horizon->daemon_count++];
    *daemon = (struct system_daemon){.node = node, .incarnation = incarnation};
    return daemon;
}

static void daemon_remove(struct system_shard *system, uint32_t index) {
    struct system_horizon *horizon = &system->horizon;
    CHECK(index < horizon->daemon_count);
    if (horizon->daemons[index].snapshots != NULL)
        system->source->give(system->source, horizon->daemons[index].snapshots,
                             SYSTEM_SNAPSHOTS_MAX * sizeof(uint64_t));
    horizon->daemons[index] = horizon->daemons[--horizon->daemon_count];
}

bool horizon_is_forgotten(const struct shard *shard, const struct message *message) {
    const struct system_daemon *daemon =
        daemon_find(&shard->system->horizon, message->snapshot.incarnation);
    return daemon != NULL && message->snapshot.sequence < daemon->settled_id;
}

void horizon_note_given(struct shard *shard, const struct message *message, uint64_t snapshot) {
    uint32_t incarnation = message->snapshot.incarnation;
    struct system_horizon *horizon = &shard->system->horizon;
    struct system_daemon *daemon = daemon_find(horizon, incarnation);
    if (daemon == NULL) daemon = daemon_add(horizon, 0, incarnation);
    if (daemon == NULL) return; /* the table of daemons is full */
    CHECK(snapshot > daemon->given_max || daemon->given_max == 0);
    daemon->given_max = snapshot;
    daemon->given_id = MAX(daemon->given_id, message->snapshot.sequence);
}

static void horizon_want(struct shard *shard) {
    struct system_horizon *horizon = &shard->system->horizon;
    horizon->publish_us = MIN(horizon->publish_us, shard->store->now_us + HORIZON_PUBLISH_US);
}

void horizon_on_time(struct shard *shard) {
    if (shard->system->clock.counter > shard->system->horizon.published) horizon_want(shard);
}

/* Publishes the horizon again even if it is unchanged. A new replica, or one on a new connection,
 * has missed it, and an idle cluster would never repeat it. */
void horizon_want_again(struct shard *shard) {
    shard->system->horizon.published_count = UINT32_MAX;
    horizon_want(shard);
}

void horizon_on_live(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(shard->system != NULL);
    const struct live *live = &message->live;
    struct system_shard *system = shard->system;
    uint32_t count = (uint32_t)(live->snapshots.size / 8);
    shard_answer(shard, message, MESSAGE_DONE, out)->done.status = STATUS_OK;
    /* Ignore a malformed or oversized report. That is safe, because it only keeps the GC horizon
     * from advancing. */
    if (live->snapshots.size % 8 != 0 || count > SYSTEM_SNAPSHOTS_MAX) return;
    struct system_daemon *daemon = daemon_find(&system->horizon, live->incarnation);
    if (daemon == NULL)
        daemon = daemon_add(&system->horizon, message->header.from_node, live->incarnation);
    if (daemon == NULL) return;
    uint64_t id = live->sequence;
    bool is_all = live->complete_below == LIVE_IS_ALL;
    /* Ignore an outdated report: one that is older than the last report, or one that claims to list
     * all snapshots but predates a snapshot request that was answered since. */
    if (id < daemon->report_id || (is_all && id < daemon->given_id)) return;
    if (daemon->snapshots == NULL)
        daemon->snapshots =
            system->source->take(system->source, SYSTEM_SNAPSHOTS_MAX * sizeof(uint64_t));
    for (uint32_t i = 0; i < count; i++)
        daemon->snapshots[i] = load_le64(live->snapshots.data + 8 * i);
    daemon->snapshot_count = count;
    daemon->report_id = id;
    if (is_all) daemon->settled_id = id;
    daemon->complete_below = is_all ? daemon->given_max + 1 : live->complete_below;
    daemon->has_reported = true;
    horizon_want(shard);
}

static bool incarnation_is_live(const struct cluster_configuration *configuration,
                                uint32_t incarnation) {
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->incarnation == incarnation) return node->is_live;
    }
    return false;
}

void horizon_on_configuration(struct shard *shard,
                              const struct cluster_configuration *configuration) {
    struct system_horizon *horizon = &shard->system->horizon;
    for (uint32_t i = horizon->daemon_count; i > 0; i--)
        if (!incarnation_is_live(configuration, horizon->daemons[i - 1].incarnation))
            daemon_remove(shard->system, i - 1);
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role != ROLE_SQL || !node->is_live || node->incarnation == 0) continue;
        if (daemon_find(horizon, node->incarnation) == NULL)
            (void)daemon_add(horizon, node->node, node->incarnation);
    }
    horizon->knows_daemons = true;
    if (system_is_serving(shard)) horizon_want_again(shard);
}

static uint64_t horizon_complete_below(const struct shard *shard) {
    const struct system_shard *system = shard->system;
    uint64_t complete = system->clock.counter;
    for (uint32_t i = 0; i < system->horizon.daemon_count; i++) {
        const struct system_daemon *daemon = &system->horizon.daemons[i];
        if (!daemon->has_reported) return 0;
        if (daemon->complete_below <= daemon->given_max)
            complete = MIN(complete, daemon->complete_below);
    }
    return complete;
}

static void snapshots_sort(uint64_t *snapshots, uint32_t count) {
    /* insertion sort, because each daemon's list is already sorted */
    for (uint32_t i = 1; i < count; i++) {
        uint64_t value = snapshots[i];
        uint32_t at = i;
        for (; at > 0 && snapshots[at - 1] > value; at--) snapshots[at] = snapshots[at - 1];
        snapshots[at] = value;
    }
}

/* Returns the live snapshots below `below`, packed in ascending order without duplicates. */
static struct slice horizon_snapshots(const struct system_horizon *horizon, uint64_t below,
                                      struct arena *arena) {
    uint32_t count = 0, kept = 0;
    for (uint32_t i = 0; i < horizon->daemon_count; i++)
        count += horizon->daemons[i].snapshot_count;
    uint64_t *all = arena_array(arena, uint64_t, count + 1);
    count = 0;
    for (uint32_t i = 0; i < horizon->daemon_count; i++)
        for (uint32_t j = 0; j < horizon->daemons[i].snapshot_count; j++)
            if (horizon->daemons[i].snapshots[j] < below)
                all[count++] = horizon->daemons[i].snapshots[j];
    snapshots_sort(all, count);
    for (uint32_t i = 0; i < count; i++)
        if (kept == 0 || all[kept - 1] != all[i]) all[kept++] = all[i];
    return slice_of(all, kept * sizeof(uint64_t));
}

/* Sends the horizon to every live node of the shard's group. Learners need it too, because old
 * versions pile up during a long catch-up. */
static void horizon_tell(struct shard *shard, const struct configuration_shard *entry,
                         const struct horizon *horizon, struct effects *out) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    for (uint32_t i = 0; i < configuration->node_count; i++) {
        const struct configuration_node *node = &configuration->nodes[i];
        if (node->role != ROLE_STORAGE || node->group != entry->group || !node->is_live) continue;
        shard_message(shard, MESSAGE_HORIZON, node->node, entry->shard, out)->horizon = *horizon;
    }
}

void horizon_publish(struct shard *shard, struct effects *out) {
    CHECK(shard->system != NULL && system_is_serving(shard));
    struct system_horizon *horizon = &shard->system->horizon;
    const struct cluster_configuration *configuration = shard->store->configuration;
    horizon->publish_us = UINT64_MAX;
    if (!horizon->knows_daemons || configuration == NULL) return;
    uint64_t complete = horizon_complete_below(shard);
    if (complete < horizon->published || complete == 0) return;
    struct slice snapshots = horizon_snapshots(horizon, complete, out->arena);
    uint32_t count = (uint32_t)(snapshots.size / sizeof(uint64_t));
    /* Under an unchanged horizon the list can only shrink, because new snapshots are at or above
     * the counter. An equal count therefore means an equal list. */
    if (complete == horizon->published && count >= horizon->published_count) return;
    horizon->published = complete;
    horizon->published_count = count;
    const struct horizon news = {complete, snapshots};
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        horizon_tell(shard, &configuration->shards[i], &news, out);
}
