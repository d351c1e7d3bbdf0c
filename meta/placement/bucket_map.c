/* bucket_map.c: updates the map from hash buckets to shards, as the shards report which buckets
 * they own. bucket_map.h has the invariants. */
#include "meta/placement/bucket_map.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/member/membership.h"

/* How often each shard is asked for its buckets and their size, which the status shows. */
#define QUERY_US  1000000
#define REPAIR_US 50000 /* The retry interval for assigning buckets after `tessera recover`. */

/* ---- the shards' reports of the buckets that they own ---- */

const struct shard_report *bucket_map_report(const struct controller *controller, uint16_t shard) {
    struct shard_report *const *reports = controller->bucket_map->reports;
    return reports == NULL || shard > SHARDS_TOTAL_MAX ? NULL : reports[shard];
}

void bucket_map_forget_report(struct controller *controller, uint16_t shard) {
    if (controller->bucket_map->reports != NULL) controller->bucket_map->reports[shard] = NULL;
}

static struct shard_report *report_take(struct controller *controller, uint16_t shard) {
    struct bucket_map *map = controller->bucket_map;
    struct arena *arena = &controller->controller_arena;
    if (map->reports == NULL)
        map->reports = arena_array(arena, struct shard_report *, SHARDS_TOTAL_MAX + 1);
    if (map->reports[shard] == NULL) map->reports[shard] = arena_new(arena, struct shard_report);
    return map->reports[shard];
}

static bool report_is_late(const struct controller *controller,
                           const struct configuration_shard *shard, const struct message *message) {
    const struct shard_report *known = bucket_map_report(controller, shard->shard);
    uint32_t version = message->ownership.ownership_version;
    if (message->header.term != shard->term || version == OWNERSHIP_UNSURE) return true;
    if (shard->ownership_version != OWNERSHIP_UNSURE && version < shard->ownership_version)
        return true;
    return known != NULL && version < known->ownership.ownership_version;
}

void bucket_map_on_report(struct controller *controller, const struct message *message) {
    const struct placement *placement = &controller->state.placement;
    const struct ownership *ownership = &message->ownership;
    const struct configuration_shard *shard = placement_shard(placement, ownership->from_shard);
    struct bucket_set owned;
    if (controller->is_recovering) return;
    if (shard == NULL || report_is_late(controller, shard, message)) return;
    if (bucket_set_decode(ownership->owned, &owned) != STATUS_OK) return;
    struct shard_report *report = report_take(controller, shard->shard);
    if (report->term == shard->term && ownership->bytes_sent > report->ownership.bytes_sent)
        controller->bucket_map->sent_bytes += ownership->bytes_sent - report->ownership.bytes_sent;
    *report = (struct shard_report){*ownership, owned, shard->term};
    report->ownership.owned = SLICE_EMPTY;
    if (ownership->ownership_version != shard->ownership_version || ownership->can_retire ||
        ownership->obstacle == MOVE_OBSTACLE_DISK || placement->is_repair_due)
        controller->is_placement_due = true;
}

void bucket_map_on_beat(struct controller *controller, const struct message *message) {
    const struct placement *placement = &controller->state.placement;
    if (message->beat.led_shards.size == 0) return;
    struct member *member = member_of(controller, message->header.from_node);
    if (member == NULL || !member->is_registered) return;
    bool is_due = controller->now_us >= member->storage.queried_us + QUERY_US;
    if (is_due) member->storage.queried_us = controller->now_us;
    for (uint32_t i = 0; i < member->storage.led_count; i++) {
        const struct configuration_shard *shard =
            placement_shard(placement, member->storage.led[i].shard);
        if (shard == NULL || shard->primary != member->node) continue;
        if (is_due || shard->is_retiring || placement->is_repair_due)
            controller_message_to_shard(controller, MESSAGE_QUERY_OWNERSHIP, shard)
                ->query_ownership.of_shard = shard->shard;
    }
}

/* ---- updating the bucket map from the reports ---- */

uint16_t *bucket_map_counts(const struct placement *placement, struct arena *arena) {
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    uint16_t *counts = arena_array(arena, uint16_t, placement->shard_id_max + 1u);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT && map != NULL; bucket++)
        if (map[bucket] <= placement->shard_id_max) counts[map[bucket]]++;
    return counts;
}

/* Returns the shard's report of its buckets if it is newer than the bucket map, or else NULL. */
static const struct shard_report *report_pending(const struct controller *controller,
                                                 const struct configuration_shard *shard) {
    const struct shard_report *report = bucket_map_report(controller, shard->shard);
    if (report == NULL || report->ownership.ownership_version == shard->ownership_version)
        return NULL;
    /* After `tessera recover`, ignore a shard that knows of no bucket move (version 0). Its log may
     * have lost the moves, and storing that version would tell it that the map is correct. */
    bool is_old =
        shard->ownership_version == OWNERSHIP_UNSURE
            ? report->ownership.ownership_version == 0 && controller->state.placement.is_repair_due
            : report->ownership.ownership_version < shard->ownership_version;
    return is_old ? NULL : report;
}

struct follower {
    const struct controller *controller;
    const struct placement *proposed;
    uint16_t *map;
    bool *is_changed; /* For each shard id, whether its part of the map has changed. */
    bool is_any_changed;
};

/* Returns whether the map may give a bucket to the shard that reports owning it. The previous owner
 * must have reported giving it up, or be down, because the claim may be a delayed message. */
static bool holder_yields(const struct follower *follower, uint32_t bucket,
                          const struct configuration_shard *claimant) {
    const struct placement *proposed = follower->proposed;
    uint16_t holder = follower->map[bucket];
    const struct shard_report *report = bucket_map_report(follower->controller, holder);
    if (report != NULL && !bucket_set_has(&report->owned, bucket)) return true;
    return !proposed->is_repair_due && shard_has_live_primary(proposed, claimant) &&
           !shard_has_live_primary(proposed, placement_shard(proposed, holder));
}

static void claims_follow(struct follower *follower, const struct configuration_shard *shard,
                          const struct bucket_set *owned) {
    for (uint32_t bucket = bucket_set_next(owned, 0); bucket < BUCKET_COUNT;
         bucket = bucket_set_next(owned, bucket + 1)) {
        uint16_t holder = follower->map[bucket];
        if (holder == shard->shard || !holder_yields(follower, bucket, shard)) continue;
        follower->is_changed[holder] = follower->is_changed[shard->shard] = true;
        follower->is_any_changed = true;
        follower->map[bucket] = shard->shard;
    }
}

/* Returns the version to store for a shard's set of buckets: the reported one if the new map agrees
 * with the report, else OWNERSHIP_UNSURE if its buckets have changed, else the old one. */
static uint32_t version_follow(const struct follower *follower,
                               const struct configuration_shard *shard) {
    const struct shard_report *report = report_pending(follower->controller, shard);
    if (report != NULL) {
        const struct bucket_set assigned = bucket_set_of_shard(follower->map, shard->shard);
        if (bucket_set_equals(&assigned, &report->owned) || PLANTED(TRUST_REPORTED_VERSION))
            return report->ownership.ownership_version;
    }
    return follower->is_changed[shard->shard] ? OWNERSHIP_UNSURE : shard->ownership_version;
}

static void reports_follow(struct controller *controller, struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    struct configuration_map *map = &proposed->maps[MAP_DEFAULT];
    struct follower follower = {.controller = controller,
                                .proposed = proposed,
                                .map = arena_array(decision->arena, uint16_t, BUCKET_COUNT),
                                .is_changed =
                                    arena_array(decision->arena, bool, SHARDS_TOTAL_MAX + 1)};
    memcpy(follower.map, map->shard_of_bucket, BUCKET_COUNT * sizeof *follower.map);
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        const struct shard_report *report = report_pending(controller, &proposed->shards[i]);
        if (report != NULL) claims_follow(&follower, &proposed->shards[i], &report->owned);
    }
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        struct configuration_shard *shard = &proposed->shards[i];
        uint32_t version = version_follow(&follower, shard);
        if (version == shard->ownership_version) continue;
        shard->ownership_version = version;
        decision_put_shard(decision, shard);
    }
    if (!follower.is_any_changed) return;
    *map = (struct configuration_map){map->map_version + 1, follower.map};
    decision_put_map(decision, MAP_DEFAULT);
}

/* ---- giving each bucket exactly one owner after `tessera recover` ---- */

/* Returns whether every current primary has reported its buckets, and none is receiving more. */
static bool reports_are_final(const struct controller *controller,
                              const struct placement *placement) {
    for (uint32_t i = 0; i < placement->shard_count; i++) {
        const struct configuration_shard *shard = &placement->shards[i];
        const struct shard_report *report = bucket_map_report(controller, shard->shard);
        if (report == NULL || report->term != shard->term || report->ownership.is_importing)
            return false;
    }
    return true;
}

/* Returns the owner of each bucket after a recovery. A bucket stays with the shard in the map if
 * that shard reports it. Otherwise no shard has it, and the target map (`wanted`) decides. */
static const uint16_t *repair_plan(const struct controller *controller,
                                   const struct decision *decision) {
    const struct placement *proposed = &decision->proposed;
    const uint16_t *map = proposed->maps[MAP_DEFAULT].shard_of_bucket;
    uint16_t *owners = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        const struct shard_report *report = bucket_map_report(controller, map[bucket]);
        bool is_owned = report != NULL && bucket_set_has(&report->owned, bucket);
        owners[bucket] =
            is_owned || proposed->wanted == NULL ? map[bucket] : proposed->wanted[bucket];
    }
    return owners;
}

static void repair_decide(struct controller *controller, struct decision *decision) {
    struct placement *proposed = &decision->proposed;
    if (controller->now_us < controller->bucket_map->repair_us) return;
    if (!reports_are_final(controller, proposed)) return;
    controller->bucket_map->repair_us = controller->now_us + REPAIR_US;
    const uint16_t *owners = repair_plan(controller, decision);
    bool is_done = true;
    for (uint32_t i = 0; i < proposed->shard_count; i++) {
        const struct configuration_shard *shard = &proposed->shards[i];
        const struct shard_report *report = bucket_map_report(controller, shard->shard);
        const struct bucket_set owned = bucket_set_of_shard(owners, shard->shard);
        if (bucket_set_equals(&owned, &report->owned) && report->ownership.is_settled &&
            report->ownership.ownership_version == shard->ownership_version)
            continue;
        is_done = false;
        controller_message_to_shard(controller, MESSAGE_ASSIGN_BUCKETS, shard)->assign_buckets =
            (struct assign_buckets){report->ownership.ownership_version,
                                    bucket_set_encode(controller->out->arena, &owned)};
    }
    if (!is_done) return;
    proposed->is_repair_due = false;
    proposed->wanted = NULL;
    decision_put_rebalance(decision);
    decision_put_wanted(decision);
}

void bucket_map_decide(struct controller *controller, struct decision *decision) {
    const struct placement *proposed = &decision->proposed;
    bool is_any_pending = false;
    for (uint32_t i = 0; i < proposed->shard_count && !is_any_pending; i++)
        is_any_pending = report_pending(controller, &proposed->shards[i]) != NULL;
    if (is_any_pending) reports_follow(controller, decision);
    if (proposed->is_repair_due) repair_decide(controller, decision);
}
