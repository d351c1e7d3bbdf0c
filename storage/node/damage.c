/* damage.c: replaces the replicas of a daemon that has found a damaged sorted file (R13).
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
 */
#include "storage/node/damage.h"

#include "base/planted.h"
#include "row/json/json_build.h"
#include "storage/lsm/lsm.h"
#include "storage/node/store_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/shard/hand_over.h"
#include "storage/txn/participant.h"

#define SETTLE_BEATS  3   /* The daemon waits this long for news before each of its two steps. */
#define PATIENT_BEATS 100 /* Hand-overs wait this long for large transactions and old snapshots. */

static const char *file_name(const struct damage *damage, struct arena *arena) {
    return arena_printf(arena, "sorted/%020lu.sorted", (unsigned long)damage->file_number);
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

/* Takes the next step towards giving a replica up. Returns true if the shard no longer uses it. */
static bool shard_give_up(struct store *store, struct shard *shard, struct effects *out) {
    if (shard->role.state == SHARD_IDLE) return true;
    /* A primary that is stuck at the damage cannot hand over, so it causes a failover. */
    if (shard_leads(shard) &&
        (shard->log.retry_us != 0 || shard->participants->damage_retry_us != 0))
        store_stop(&store->common, STOP_RESTART,
                   "a primary needs a damaged file to go on, so a backup takes over");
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
    const char *text =
        arena_printf(out->arena,
                     "the file %s of %s is damaged or missing. Check the disk. The daemon rebuilds "
                     "itself once healthy replicas have all its shards. Without such replicas, "
                     "dump the data now: see docs/operating/disks.md.",
                     file_name(&store->damage, out->arena), store->common.disks.own.description);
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

void damage_on_beat(struct store *store, struct effects *out) {
    struct damage *damage = &store->damage;
    struct store_common *common = &store->common;
    verify_for_peers(store);
    const uint64_t logged = damage->file_number;
    damage->file_number = lsm_damaged_file(common->lsm);
    const bool is_damaged = common->disks.own.is_damaged = damage->file_number != 0;
    if (is_damaged && damage->file_number != logged) damage_log(store, out);
    damage->covered_beats = is_damaged && store_is_covered(store) ? damage->covered_beats + 1 : 0;
    const bool is_leaving = damage->covered_beats >= SETTLE_BEATS; /* DAMAGE-1 */
    bool is_unused = is_leaving && is_recent(store, common->leader.heard_us);
    for (uint32_t i = 0; i < store->shard_count; i++) {
        store->shards[i]->following->is_leaving = is_leaving;
        if (is_leaving) is_unused &= shard_give_up(store, store->shards[i], out);
    }
    if (PLANTED(REBUILD_LAST_COPY)) is_unused = is_damaged;
    damage->unused_beats = is_unused ? damage->unused_beats + 1 : 0;
    if (damage->unused_beats < SETTLE_BEATS || common->is_draining) return; /* DAMAGE-2 */
    store_stop(common, STOP_REBUILD,
               arena_printf(&common->store_arena,
                            "the file %s is damaged, and other replicas serve all shards",
                            file_name(damage, out->arena)));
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

void damage_describe(const struct store *store, struct json_builder *json) {
    if (store->damage.file_number != 0)
        json_add_text(json, "damaged_file_name", file_name(&store->damage, json->arena));
}
