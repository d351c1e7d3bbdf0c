/* system/horizon.c: computes the GC horizon and the list of live snapshots, and publishes them to
 * all replicas (V1, SYSTEM-SHARD-4).
 *
 * All live snapshots below the horizon are in the list. The horizon is the minimum of one bound for
 * each live SQL daemon. If the daemon's last report covers every snapshot that it was given, its
 * bound is the snapshot counter. Otherwise it is the timestamp below which that report is complete.
 * The horizon does not advance until every daemon has reported to this primary.
 *
 * The horizon is also recomputed whenever the counter moves, because a workload that only writes
 * takes no snapshots but still leaves old versions.
 *
 *   (HORIZON-1) A new horizon is published at once only if it can free a row version. That is so if
 *       a commit may lie above the last horizon, or if a snapshot has ended that does not see all
 *       commits. Every other change waits until the last horizon is HORIZON_LAZY_US old.
 *   (HORIZON-2) The storage nodes are told in turn, and at most HORIZON_NODES in one period.
 *       The work of the system shard thus does not grow with the cluster (N6). A late horizon is
 *       safe, because it only keeps old versions for longer.
 *   (HORIZON-3) A daemon's bound never falls. If it was the counter, the daemon's next snapshot
 *       takes its place. Otherwise a daemon that was idle would stop the horizon until its next
 *       report, and among many daemons there would always be such a one.
 *   (HORIZON-4) A configuration that predates a daemon's registration does not remove that daemon.
 *       Its report can arrive before such a configuration, and an idle daemon does not repeat a
 *       report that was acknowledged, so the horizon would stop.
 */
#include "base/abbreviated_sort.h"
#include "storage/system/private.h"

#define HORIZON_PUBLISH_US 20000
#define HORIZON_LAZY_US    500000

enum { HORIZON_NODES = 8 };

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
    system->horizon.untold_count = 0;
    system->horizon.publish_us = UINT64_MAX;
    system->horizon.knows_daemons = false;
}

/* Returns the index of the first daemon whose incarnation is at least this one. */
static uint32_t daemon_place(const struct system_horizon *horizon, uint32_t incarnation) {
    uint32_t low = 0, high = horizon->daemon_count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (horizon->daemons[middle].incarnation < incarnation)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct system_daemon *daemon_find(struct system_horizon *horizon, uint32_t incarnation) {
    uint32_t place = daemon_place(horizon, incarnation);
    bool is_known =
        place < horizon->daemon_count && horizon->daemons[place].incarnation == incarnation;
    return is_known ? &horizon->daemons[place] : NULL;
}

static struct system_daemon *daemon_add(struct system_horizon *horizon, uint16_t node,
                                        uint32_t incarnation) {
    if (horizon->daemon_count == SYSTEM_DAEMONS_MAX) return NULL;
    uint32_t place = daemon_place(horizon, incarnation);
    struct system_daemon *daemon = &horizon->daemons[place];
    memmove(daemon + 1, daemon, (horizon->daemon_count++ - place) * sizeof *daemon);
    *daemon = (struct system_daemon){.node = node, .incarnation = incarnation};
    return daemon;
}

static void daemon_remove(struct system_shard *system, uint32_t index) {
    struct system_horizon *horizon = &system->horizon;
    CHECK(index < horizon->daemon_count);
    if (horizon->daemons[index].snapshots != NULL)
        system->source->give(system->source, horizon->daemons[index].snapshots,
                             SYSTEM_SNAPSHOTS_MAX * sizeof(uint64_t));
    struct system_daemon *daemon = &horizon->daemons[index];
    memmove(daemon, daemon + 1, (--horizon->daemon_count - index) * sizeof *daemon);
}

bool horizon_has_daemon(struct system_shard *system, uint32_t incarnation) {
    return daemon_find(&system->horizon, incarnation) != NULL;
}

bool horizon_has_reader(const struct system_shard *system, uint64_t snapshot) {
    for (uint32_t i = 0; i < system->horizon.daemon_count; i++) {
        const struct system_daemon *daemon = &system->horizon.daemons[i];
        if (!daemon->has_reported ||
            timestamps_have(daemon->snapshots, daemon->snapshot_count, snapshot, snapshot + 1))
            return true;
    }
    return false;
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
    if (daemon == NULL) daemon = daemon_add(horizon, message->header.from_node, incarnation);
    if (daemon == NULL) return; /* the table of daemons is full */
    CHECK(snapshot >= daemon->given_max);
    /* If the daemon has reported all of its earlier snapshots, its list is complete up to this new
     * one, so the GC horizon may advance that far (HORIZON-3). */
    if (daemon->has_reported && daemon->complete_below > daemon->given_max)
        daemon->complete_below = snapshot;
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
    shard->system->horizon.past_untold_count = UINT32_MAX;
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
    daemon->complete_below =
        is_all ? daemon->given_max + 1 : MAX(daemon->complete_below, live->complete_below);
    daemon->has_reported = true;
    horizon_want(shard);
}

static bool daemon_is_live(const struct cluster_configuration *configuration,
                           const struct system_daemon *daemon) {
    const struct configuration_node *node = configuration_node_find(configuration, daemon->node);
    return node != NULL && node->incarnation == daemon->incarnation && node->is_live;
}

/* Returns the highest incarnation that the configuration names. All incarnations come from one
 * counter, so a daemon with a higher one has registered after the configuration was made. */
static uint32_t incarnation_known_max(const struct cluster_configuration *configuration) {
    uint32_t ended_count = configuration->ended_count;
    uint32_t known_max = ended_count == 0 ? 0 : configuration->ended[ended_count - 1];
    for (uint32_t i = 0; i < configuration->node_count; i++)
        known_max = MAX(known_max, configuration->nodes[i].incarnation);
    return known_max;
}

void horizon_on_configuration(struct shard *shard,
                              const struct cluster_configuration *configuration) {
    struct system_horizon *horizon = &shard->system->horizon;
    const uint32_t known_max = incarnation_known_max(configuration);
    for (uint32_t i = horizon->daemon_count; i > 0; i--) {
        const struct system_daemon *daemon = &horizon->daemons[i - 1];
        if (daemon->incarnation > known_max) continue; /* HORIZON-4 */
        if (!daemon_is_live(configuration, daemon)) daemon_remove(shard->system, i - 1);
    }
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

static int compare_as_equal(const void *a, const void *b, void *of) {
    (void)a, (void)b, (void)of;
    return 0;
}

/* Returns the live snapshots below `below`, packed in ascending order without duplicates. */
static struct slice horizon_snapshots(const struct system_horizon *horizon, uint64_t below,
                                      struct arena *arena) {
    uint32_t count = 0, kept = 0;
    for (uint32_t i = 0; i < horizon->daemon_count; i++)
        count += horizon->daemons[i].snapshot_count;
    struct abbreviated_item *all = arena_array(arena, struct abbreviated_item, 2 * count + 1);
    uint64_t *packed = arena_array(arena, uint64_t, count + 1);
    count = 0;
    for (uint32_t i = 0; i < horizon->daemon_count; i++)
        for (uint32_t j = 0; j < horizon->daemons[i].snapshot_count; j++)
            if (horizon->daemons[i].snapshots[j] < below)
                all[count++] = (struct abbreviated_item){horizon->daemons[i].snapshots[j], NULL};
    abbreviated_sort(all, all + count, count, &(struct full_key_order){compare_as_equal, NULL});
    for (uint32_t i = 0; i < count; i++)
        if (kept == 0 || packed[kept - 1] != all[i].head) packed[kept++] = all[i].head;
    return slice_of(packed, kept * sizeof(uint64_t));
}

static uint32_t snapshots_count_up_to(struct slice snapshots, uint64_t timestamp) {
    uint32_t count = 0;
    for (size_t at = 0; at < snapshots.size; at += sizeof(uint64_t))
        count += load_le64(snapshots.data + at) <= timestamp;
    return count;
}

/* Publishes a horizon now if it lets replicas free row versions, and else postpones it. */
static void horizon_consider(struct shard *shard, const struct horizon *news) {
    struct system_horizon *horizon = &shard->system->horizon;
    uint32_t count = (uint32_t)(news->snapshots.size / sizeof(uint64_t));
    /* Under an unchanged horizon the list can only shrink, because new snapshots are at or above
     * the counter. An equal count therefore means an equal list. */
    if (news->complete_below == horizon->published && count >= horizon->published_count) return;
    /* Bound the last commit's timestamp. It can be one above the counter value that the commit
     * fetched, if its shard has served a snapshot in the meantime (T3). */
    uint64_t commit_last = shard->system->clock.floor_last + 1;
    uint32_t holding_count = snapshots_count_up_to(news->snapshots, commit_last);
    bool matters = horizon->published <= commit_last || holding_count != horizon->holding_count ||
                   horizon->published_count == UINT32_MAX;
    if (!matters && shard->store->now_us < horizon->published_us + HORIZON_LAZY_US) {
        horizon->publish_us = horizon->published_us + HORIZON_LAZY_US;
        return;
    }
    horizon->published = news->complete_below;
    horizon->published_count = count;
    horizon->holding_count = holding_count;
    horizon->published_us = shard->store->now_us;
    horizon->untold_count = shard->store->configuration->node_count;
}

/* Sends the GC horizon to a storage node. Replicas that are catching up need it too, because old
 * versions pile up meanwhile. */
static void horizon_tell(struct shard *shard, const struct configuration_node *node,
                         const struct horizon *news, struct effects *out) {
    shard_message(shard, MESSAGE_HORIZON, node->node, 0, out)->horizon = *news;
}

/* Sends the horizon to the next few storage nodes, in round-robin order (HORIZON-2). */
static void horizon_tell_some(struct shard *shard, const struct horizon *news,
                              struct effects *out) {
    struct system_horizon *horizon = &shard->system->horizon;
    const struct cluster_configuration *configuration = shard->store->configuration;
    struct horizon listed = *news;
    horizon->past_untold_count = MIN(horizon->past_untold_count, configuration->node_count);
    if (horizon->past_untold_count > 0 && news->past_serial != 0)
        listed.past = past_encode(shard, out);
    for (uint32_t told_count = 0; horizon->untold_count > 0; horizon->untold_count--) {
        uint32_t place = horizon->next_place % configuration->node_count;
        const struct configuration_node *node = &configuration->nodes[place];
        if (node->role == ROLE_STORAGE && node->group != 0 && node->is_live) {
            if (told_count++ == HORIZON_NODES) break;
            horizon_tell(shard, node, horizon->past_untold_count > 0 ? &listed : news, out);
        }
        horizon->past_untold_count -= horizon->past_untold_count > 0;
        horizon->next_place = place + 1;
    }
    if (horizon->untold_count > 0) horizon_want(shard);
}

void horizon_publish(struct shard *shard, struct effects *out) {
    CHECK(shard->system != NULL && system_is_serving(shard));
    struct system_horizon *horizon = &shard->system->horizon;
    horizon->publish_us = UINT64_MAX;
    if (!horizon->knows_daemons || shard->store->configuration == NULL) return;
    uint64_t complete = horizon_complete_below(shard);
    if (complete < horizon->published || complete == 0) return;
    struct horizon news = {.complete_below = complete,
                           .snapshots = horizon_snapshots(horizon, complete, out->arena)};
    past_publish(shard, &news);
    horizon_consider(shard, &news);
    horizon_tell_some(shard, &news, out);
}
