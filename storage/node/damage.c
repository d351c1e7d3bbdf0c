/* damage.c: reports damage, moves the service away from it, and rebuilds the daemon where a repair
 * of key ranges (storage/shard/range_repair.c) cannot help (R13). A rebuild has these steps:
 *
 *     reports the damage -> hands its primaries over -> leaves the in-sync sets -> STOP_REBUILD
 *
 *   (DAMAGE-1) The daemon gives up nothing unless each of its shards has an in-sync replica on a
 *       live node that reports neither damage nor a stall. If that ends, it returns to the in-sync
 *       sets.
 *   (DAMAGE-2) It sets its files aside only after the controller has removed it from all in-sync
 *       sets. No such set is ever empty, so two damaged replicas cannot both be rebuilt.
 *   (DAMAGE-3) Damage may lie unnoticed for days. A daemon therefore checks all its files when a
 *       peer reports some, and that peer keeps its own files until the check has passed. That
 *       also holds for a peer whose recovery has failed.
 *   (DAMAGE-4) Recovery begins at the format level of its checkpoint, and passes no damage below
 *       FORMAT_LEVEL_0_10. A daemon therefore writes a checkpoint when it reaches that level.
 */
#include "storage/node/damage.h"

#include "base/format_level.h"
#include "base/planted.h"
#include "row/json/json_build.h"
#include "storage/lsm/hole.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/shard/hand_over.h"
#include "storage/shard/range_repair.h"
#include "storage/state/rows.h"
#include "storage/txn/participant.h"

#define SETTLE_BEATS  3   /* The daemon waits this long for news before each of its two steps. */
#define PATIENT_BEATS 100 /* Hand-overs wait this long for large transactions and old snapshots. */
#define REPAIR_BEATS  20  /* A primary hands over if its repair takes longer. */
#define STUCK_BEATS   50  /* A shard that cannot go on waits this long for a repair. */
#define HOLES_MAX     64  /* The status looks at this many holes of each shard. */

static const char *file_name(uint64_t number, struct arena *arena) {
    return arena_printf(arena, "sorted/%020lu.sorted", (unsigned long)number);
}

static bool is_recent(const struct store *store, uint64_t heard_us) {
    return store->common.now_us < heard_us + SETTLE_BEATS * AGENT_BEAT_US;
}

/* Returns another in-sync replica of the shard on a healthy node, or NULL. */
static const struct configuration_replica *
healthy_replica(struct store *store, const struct configuration_shard *shard) {
    for (uint32_t i = 0; i < shard->replica_count; i++) {
        const struct configuration_replica *replica = &shard->replicas[i];
        const struct agent_peer *peer = agent_peer_find(&store->agent, replica->node);
        if (peer == NULL || peer->incarnation != replica->incarnation ||
            !is_recent(store, peer->heard_us))
            continue;
        const struct group_disk *disk =
            group_disk_find(&store->common.disks, peer->node, peer->incarnation);
        if (disk == NULL || (!disk->is_damaged && !disk->is_stalled)) return replica;
    }
    return NULL;
}

static bool shard_has_verified_replica(struct store *store,
                                       const struct configuration_shard *shard) {
    const struct configuration_replica *replica = healthy_replica(store, shard);
    if (replica == NULL) return false;
    const struct group_disk *disk =
        group_disk_find(&store->common.disks, replica->node, replica->incarnation);
    return disk != NULL && disk->is_verified;
}

static bool store_is_covered(struct store *store) {
    for (uint32_t i = 0; i < store->shard_count; i++) {
        const struct shard *shard = store->shards[i];
        if (shard->role.state != SHARD_IDLE && healthy_replica(store, &shard->configured) == NULL)
            return false;
    }
    return store->common.configuration != NULL;
}

static bool shard_is_stuck(const struct shard *shard) {
    return shard->log.retry_us != 0 || shard->participants->damage_retry_us != 0;
}

/* Takes the next step towards giving a replica up. Returns true if the shard no longer uses it. */
static bool shard_give_up(struct store *store, struct shard *shard, struct effects *out) {
    if (shard->role.state == SHARD_IDLE) return true;
    /* A primary that is stuck at the damage cannot hand over, so it causes a failover. */
    if (shard_leads(shard) && shard_is_stuck(shard))
        store_stop(&store->common, STOP_RESTART,
                   "a primary needs a damaged file to go on, so a secondary takes over");
    if (!hand_over_is_idle(shard)) return false;
    if (shard_leads(shard)) {
        const bool is_patient = store->damage.covered_beats < PATIENT_BEATS;
        hand_over_begin(shard, healthy_replica(store, &shard->configured),
                        is_patient ? HAND_OVER_PATIENT : HAND_OVER_URGENT, out);
        return false;
    }
    if (shard->configured.primary == 0) return false;
    shard_message(shard, MESSAGE_RESIGN, shard->configured.primary, shard->id, out);
    if (configuration_replica_find(&shard->configured, store->common.options.node) != NULL)
        return false;
    if (!shard_has_verified_replica(store, &shard->configured)) return false; /* DAMAGE-3 */
    /* A learner that still receives the log may be about to enter the in-sync set. */
    return !backup_replica_is_complete(shard) || !is_recent(store, shard->following->heard_us);
}

static void damage_log(const struct store *store, struct effects *out) {
    const char *text = arena_printf(
        out->arena,
        "the file %s of %s is damaged or missing. Check the disk. The daemon repairs "
        "it if other replicas have the rows: see docs/operating/disks.md.",
        file_name(store->damage.file_number, out->arena), store->common.disks.own.description);
    effects_log(out, LOG_LEVEL_ERROR, slice_of_text(text));
}

static void verify_for_peers(struct store *store) {
    struct group_disks *disks = &store->common.disks;
    bool is_peer_damaged = false;
    for (uint32_t i = 0; i < disks->other_count; i++)
        is_peer_damaged |= disks->others[i].is_damaged;
    if (is_peer_damaged && !store->damage.is_peer_damaged) lsm_verify_all(store->common.lsm);
    store->damage.is_peer_damaged = is_peer_damaged;
    disks->own.is_verified = is_peer_damaged && lsm_has_verified_all(store->common.lsm);
}

/* Keeps one replica's damage from holding up its shard. */
static void shard_watch(struct store *store, struct shard *shard, struct shard_damage *watch,
                        struct effects *out) {
    range_repair_on_beat(shard, out);
    watch->damaged_beats = range_repair_is_needed(shard) ? watch->damaged_beats + 1 : 0;
    if (shard_is_stuck(shard)) watch->stuck_us = store->common.now_us;
    const bool is_stuck =
        watch->damaged_beats > 0 && watch->stuck_us != 0 && is_recent(store, watch->stuck_us);
    watch->stuck_beats = is_stuck ? watch->stuck_beats + 1 : 0;
    if (is_stuck && shard->role.state == SHARD_BACKUP && shard->configured.primary != 0)
        shard_message(shard, MESSAGE_RESIGN, shard->configured.primary, shard->id, out);
    if (!lsm_may_repair(store->common.lsm)) return;
    if (watch->stuck_beats >= STUCK_BEATS && shard->participants->damage_retry_us != 0)
        store_stop(&store->common, STOP_RESTART,
                   "a finished transaction needs a damaged file, so the daemon replays its log");
    if (!shard_is_primary(shard) || watch->damaged_beats == 0 ||
        watch->damaged_beats % REPAIR_BEATS != 0)
        return;
    const struct configuration_replica *successor = healthy_replica(store, &shard->configured);
    if (successor != NULL && hand_over_is_idle(shard))
        hand_over_begin(shard, successor, HAND_OVER_PATIENT, out);
}

void damage_on_beat(struct store *store, struct effects *out) {
    struct damage *damage = &store->damage;
    struct store_common *common = &store->common;
    if (common->configuration != NULL) lsm_allow_repair(common->lsm);
    verify_for_peers(store);
    const uint64_t logged = damage->file_number;
    damage->file_number = lsm_damaged_file(common->lsm);
    if (damage->file_number != 0 && damage->file_number != logged) damage_log(store, out);
    bool is_damaged = damage->file_number != 0;
    bool needs_rebuild = false;
    for (uint32_t i = 0; i < store->shard_count; i++) {
        shard_watch(store, store->shards[i], &damage->shards[i], out);
        is_damaged |= damage->shards[i].damaged_beats > 0;
        needs_rebuild |= damage->shards[i].stuck_beats >= STUCK_BEATS;
    }
    if (is_damaged && !common->disks.own.is_damaged) lsm_verify_all(common->lsm);
    if (!is_damaged && common->disks.own.is_damaged) {
        effects_log(out, LOG_LEVEL_WARNING, SLICE_LITERAL("no damaged file is in use any more"));
        store_want_checkpoint(common);
    }
    common->disks.own.is_damaged = is_damaged;
    damage->covered_beats =
        needs_rebuild && store_is_covered(store) ? damage->covered_beats + 1 : 0;
    const bool is_leaving = damage->covered_beats >= SETTLE_BEATS; /* DAMAGE-1 */
    bool is_unused = is_leaving && is_recent(store, common->leader.heard_us);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        store->shards[i]->following->is_leaving = is_leaving || damage->shards[i].stuck_beats > 0;
        if (is_leaving) is_unused &= shard_give_up(store, store->shards[i], out);
    }
    if (PLANTED(REBUILD_LAST_COPY)) is_unused = is_damaged;
    damage->unused_beats = is_unused ? damage->unused_beats + 1 : 0;
    if (damage->unused_beats < SETTLE_BEATS || common->is_draining) return; /* DAMAGE-2 */
    store_stop(common, STOP_REBUILD,
               arena_printf(&common->store_arena,
                            "the file %s is damaged, and other replicas serve all shards",
                            file_name(damage->file_number, out->arena)));
}

bool damage_peers_are_verified(struct store *store) {
    const struct cluster_configuration *configuration = store->damage.configuration;
    if (configuration == NULL) return false;
    const uint16_t group =
        configuration_node_find(configuration, store->common.options.node)->group;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const struct configuration_shard *shard = &configuration->shards[i];
        if (shard->group == group && shard->term != 0 && !shard_has_verified_replica(store, shard))
            return false;
    }
    return true;
}

void damage_on_unrecovered_beat(struct store *store, struct effects *out) {
    struct damage *damage = &store->damage;
    store->common.disks.own.is_damaged = true;
    disk_watch_report(store, out);
    damage->covered_beats = damage_peers_are_verified(store) ? damage->covered_beats + 1 : 0;
    /* Only a fresh reply of the controller permits the rebuild (DIRECTORY-CHECK-3). */
    if (damage->covered_beats == 1) store->agent.register_us = store->common.now_us;
}

static bool has_peers(const struct cluster_configuration *configuration, uint16_t node) {
    const struct configuration_node *own = configuration_node_find(configuration, node);
    for (uint32_t i = 0; own != NULL && i < configuration->node_count; i++)
        if (configuration->nodes[i].node != node && configuration->nodes[i].group == own->group)
            return true;
    return false;
}

void damage_on_format_level(struct store *store, uint8_t level) {
    if (level < FORMAT_LEVEL_0_10) {
        store->damage.upgrade_checkpoint = UINT64_MAX;
    } else if (store->damage.upgrade_checkpoint == UINT64_MAX) { /* DAMAGE-4 */
        lsm_allow_repair(store->common.lsm); /* The checkpoint then has the files' positions. */
        store->damage.upgrade_checkpoint = store_checkpoint_next(&store->common);
        store_want_checkpoint(&store->common);
    }
}

void damage_on_stored_configuration(struct store *store) {
    struct store_common *common = &store->common;
    struct arena arena;
    arena_open(&arena, common->options.source, 0);
    struct cluster_configuration *configuration;
    const bool is_read =
        configuration_read(store->directory.configuration, &arena, &configuration) == STATUS_OK;
    if (is_read) damage_on_format_level(store, configuration->format_level);
    if (is_read && configuration->format_level >= FORMAT_LEVEL_0_10) {
        lsm_allow_repair(common->lsm);
        common->may_lack_dictionary = has_peers(configuration, common->options.node);
        if (common->may_lack_dictionary) lsm_accept_missing(common->lsm);
    }
    arena_close(&arena);
}

bool damage_tolerate(struct store *store) {
    if (store->damage.is_tolerated || store->damaged_file == 0 ||
        !lsm_may_repair(store->common.lsm))
        return false;
    store->damage.is_tolerated = true;
    store->damaged_file = 0;
    lsm_accept_missing(store->common.lsm);
    return true;
}

/* Names a table with rows that no running replica can read, and their file, or returns NULL. */
static const char *lost_table_name(const struct store *store, struct arena *arena,
                                   uint64_t *file_number_out) {
    for (uint32_t i = 0; i < store->shard_count; i++) {
        struct lsm_hole hole = {0};
        for (uint32_t k = 0; k < HOLES_MAX && lsm_hole_next(store->shards[i]->tree, &hole); k++) {
            if (!hole.is_lost) continue;
            *file_number_out = hole.file_number;
            return shard_space_name(store->shards[i], hole.space, arena);
        }
    }
    return NULL;
}

void damage_describe(const struct store *store, struct json_builder *json) {
    json_add_bool(json, "is_damaged",
                  store->common.is_recovered && store->common.disks.own.is_damaged);
    if (store->damage.file_number == 0) return;
    uint64_t number = store->damage.file_number;
    const char *lost = lost_table_name(store, json->arena, &number);
    json_add_text(json, "damaged_file_name", file_name(number, json->arena));
    if (lost != NULL) json_add_text(json, "lost_rows_of", lost);
}
