/* binlog.c: how much of a shard's log the binlog writers (stream nodes) still need (S6). */
#include "storage/state/binlog.h"

#include "storage/log/redo.h"
#include "storage/state/state.h"
#include "wire/binlog_budget.h"

/* Returns the configuration's binlog, or NULL if it is off or no configuration has arrived. */
static const struct binlog_state *configured_binlog(const struct shard *shard) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    bool is_on = configuration != NULL && binlog_is_on(&configuration->binlog);
    return is_on ? &configuration->binlog : NULL;
}

static bool release_counts(const struct binlog_release *release,
                           const struct binlog_state *binlog) {
    return release->binlog_id == binlog->generation &&
           binlog_member_find(binlog, release->node) != NULL;
}

/* Returns what a binlog writer (stream node) has released. Until the node reports, it needs the log
 * from the position at which the binlog was turned on. */
static struct binlog_release member_release(const struct shard *shard,
                                            const struct binlog_state *binlog, uint16_t node) {
    const uint64_t first = MAX(shard->binlog.applied.on_position, (uint64_t)1);
    struct binlog_release found = {0};
    for (uint32_t i = 0; i < BINLOG_MEMBERS_MAX; i++) {
        const struct binlog_release *release = &shard->binlog.releases[i];
        if (release->node == node && release_counts(release, binlog)) found = *release;
    }
    found.position = MAX(found.position, first);
    found.fallback_position = MAX(found.fallback_position, first);
    return found;
}

/* Returns the first position that any stream node may fetch, even after it has lost its files. */
static uint64_t fallback_position_min(const struct shard *shard,
                                      const struct binlog_state *binlog) {
    uint64_t position = LOG_FEED_FINISHED;
    for (uint32_t i = 0; i < binlog->member_count; i++)
        position =
            MIN(position, member_release(shard, binlog, binlog->members[i].node).fallback_position);
    return position;
}

void shard_binlog_release(struct shard *shard, uint16_t node, uint64_t position) {
    const struct binlog_state *binlog = configured_binlog(shard);
    if (binlog == NULL || binlog_member_find(binlog, node) == NULL) return;
    struct binlog_release *place = NULL;
    for (uint32_t i = 0; i < BINLOG_MEMBERS_MAX; i++) {
        struct binlog_release *release = &shard->binlog.releases[i];
        if (!release_counts(release, binlog)) *release = (struct binlog_release){0};
        if (release->node == node || (release->node == 0 && place == NULL)) place = release;
    }
    CHECK(place != NULL);
    /* The position may decrease, if the node has rebuilt its binlog from a lagging peer. */
    *place = (struct binlog_release){node, binlog->generation, position, position};
    for (uint32_t i = 0; i < binlog->member_count; i++)
        place->fallback_position =
            MIN(place->fallback_position,
                member_release(shard, binlog, binlog->members[i].node).position);
}

uint64_t shard_binlog_kept_position(const struct shard *shard) {
    const struct binlog_switch *applied = &shard->binlog.applied;
    if (applied->stage == SHARD_BINLOG_OFF) return 0;
    /* The configuration may arrive after the log record that turned the binlog on. While the two
     * disagree, keep the log. */
    const struct binlog_state *binlog = configured_binlog(shard);
    if (binlog == NULL || binlog->generation != applied->binlog_id || binlog->member_count == 0)
        return applied->on_position;
    return fallback_position_min(shard, binlog);
}

static bool member_is_live(const struct shard *shard, uint16_t member) {
    const struct configuration_node *node =
        configuration_node_find(shard->store->configuration, member);
    return node != NULL && node->is_live;
}

bool shard_binlog_has_live_member(const struct shard *shard) {
    const struct binlog_state *binlog = configured_binlog(shard);
    for (uint32_t i = 0; binlog != NULL && i < binlog->member_count; i++)
        if (member_is_live(shard, binlog->members[i].node)) return true;
    return false;
}

bool shard_binlog_is_far_behind(const struct shard *shard) {
    const struct binlog_state *binlog = configured_binlog(shard);
    if (binlog == NULL) return false;
    const uint64_t bytes_max =
        MAX(BINLOG_BUDGET_BYTES_MIN,
            MIN(binlog->limits.log_bytes, shard->store->disks.binlog_bytes_max));
    bool is_any_behind = false, is_any_near = false;
    for (uint32_t i = 0; i < binlog->member_count; i++) {
        const uint16_t node = binlog->members[i].node;
        if (!binlog->members[i].has_files) continue;
        const bool is_behind = redo_keep_is_half_used(
            shard->store->redo, shard->id, member_release(shard, binlog, node).position, bytes_max);
        if (is_behind && member_is_live(shard, node)) return true;
        is_any_behind |= is_behind;
        is_any_near |= !is_behind && member_is_live(shard, node);
    }
    return is_any_behind && !is_any_near; /* A dead node can copy from a live one. */
}

uint64_t shard_binlog_needed_position(const struct shard *shard) {
    const struct binlog_state *binlog = configured_binlog(shard);
    if (binlog == NULL || binlog->member_count == 0) return LOG_FEED_FINISHED;
    uint64_t slowest_live = LOG_FEED_FINISHED, furthest = 0;
    bool are_all_live = true;
    for (uint32_t i = 0; i < binlog->member_count; i++) {
        uint16_t node = binlog->members[i].node;
        uint64_t position = member_release(shard, binlog, node).position;
        furthest = MAX(furthest, position);
        if (member_is_live(shard, node))
            slowest_live = MIN(slowest_live, position);
        else
            are_all_live = false;
    }
    return are_all_live ? fallback_position_min(shard, binlog) : MIN(slowest_live, furthest);
}
