/* nearest.c: renews the snapshots for nearest reads, and hands them out. nearest.h has the design
 * and the invariants. */
#include "cluster/txn/nearest.h"

#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/transaction.h"
#include "cluster/txn/txn.h"

#define RENEW_US      10000
#define SHARD_US      200 /* NEAREST-6 */
#define READ_INDEX_US 100 /* NEAREST-7 */
#define UNUSED_US     10000000
/* A renewal goes on without the replicas that have not answered within this time. */
#define COVER_US 400000

enum { IDLE, RESTING, FETCHING, COVERING };

static const struct machine_state states[] = {
    [IDLE] = {"idle", TO(RESTING)},
    [RESTING] = {"resting", TO(FETCHING) | TO(IDLE)},
    [FETCHING] = {"fetching", TO(COVERING) | TO(IDLE)},
    [COVERING] = {"covering", TO(RESTING) | TO(IDLE)},
};

/* The replica of one shard that is nearest to this daemon. */
struct nearest_shard {
    struct list_link link;
    struct rpc rpc;
    struct configuration_replica replica; /* Its node is 0 if the zone has no replica. */
    uint64_t covered;                     /* The newest snapshot that the replica has covered. */
};

void nearest_open(struct nearest *nearest, struct chunk_source *source) {
    *nearest = (struct nearest){.due_us = UINT64_MAX};
    machine_open(&nearest->machine, states, IDLE);
    map_open(&nearest->shards, source);
    list_open(&nearest->all_shards);
}

void nearest_close(struct nearest *nearest) { map_close(&nearest->shards); }

/* ---- the nearest replica ---- */

/* Returns the shard's record, with the replica that the present configuration suggests. */
static struct nearest_shard *shard_refresh(struct cluster *cluster,
                                           const struct route_shard *route) {
    struct nearest *nearest = &cluster->nearest;
    struct nearest_shard *shard = map_find(&nearest->shards, route->shard);
    if (shard == NULL) {
        shard = arena_new(&cluster->cluster_arena, struct nearest_shard);
        shard->rpc.owner = RPC_OF_COVER;
        map_put(&nearest->shards, route->shard, shard);
        list_push_last(&nearest->all_shards, &shard->link);
    }
    const struct configuration_replica chosen =
        route->nearest != NULL ? *route->nearest : (struct configuration_replica){0};
    if (chosen.node != shard->replica.node || chosen.incarnation != shard->replica.incarnation)
        shard->covered = 0;
    shard->replica = chosen;
    return shard;
}

static struct route_shard shard_route(const struct cluster *cluster,
                                      const struct nearest_shard *shard,
                                      const struct route_shard *primary) {
    struct route_shard route = *primary;
    route.node = shard->replica.node;
    route.incarnation = shard->replica.incarnation;
    route.is_reachable = route_is_open(&cluster->route, route.node);
    return route;
}

static bool backup_has_covered(const struct txn *txn, const struct route_shard *route) {
    const struct nearest_shard *shard = map_find(&txn->cluster->nearest.shards, route->shard);
    return shard != NULL && txn->snapshot != 0 && shard->covered >= txn->snapshot &&
           shard->replica.node == route->nearest->node &&
           shard->replica.incarnation == route->nearest->incarnation;
}

/* The daemon's own reads stay at the primaries, so that an idle cluster renews no loans. */
static bool txn_reads_near(const struct txn *txn) { return txn->options.is_of_client; }

bool nearest_choose_backup(const struct txn *txn, uint16_t shard, struct route_shard *backup_out) {
    struct route_shard *route = route_shard_find(&txn->cluster->route, shard);
    if (route == NULL || !route->has_near_backup) return false;
    if (!txn->reads_nearest || !backup_has_covered(txn, route)) { /* NEAREST-5 */
        if (!txn_reads_near(txn)) return false;
        if (txn->snapshot != 0) route->read_index_credit = ROUTE_READ_INDEX_CREDIT;
    }
    *backup_out = route_to_replica(route, (uint32_t)(route->nearest - route->configured->replicas));
    backup_out->is_reachable = true;
    return true;
}

struct slice nearest_list_backups(const struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    struct nearest *nearest = &cluster->nearest;
    if (!txn_reads_near(txn)) return SLICE_EMPTY;
    struct buffer list = buffer_of(cluster->out->arena);
    const uint64_t burst_us = SNAPSHOT_BACKUPS_MAX * READ_INDEX_US;
    nearest->listed_us = MAX(nearest->listed_us, cluster->now_us - MIN(cluster->now_us, burst_us));
    for (uint32_t i = 0; i < cluster->route.configuration->shard_count; i++) {
        struct route_shard *route = &cluster->route.shards[i];
        if (!route->has_near_backup || route->read_index_credit == 0) continue;
        if (nearest->listed_us + READ_INDEX_US > cluster->now_us) break; /* NEAREST-7 */
        nearest->listed_us += READ_INDEX_US;
        route->read_index_credit--;
        pack_u16(&list, route->shard);
        pack_u16(&list, route->nearest->node);
    }
    return buffer_slice(&list);
}

/* ---- the kept snapshots ---- */

static uint32_t dictionary_version(const struct cluster *cluster) {
    return cluster->schemas.newest == NULL ? 0 : cluster->schemas.newest->version;
}

static uint64_t slot_expiry_us(const struct nearest_snapshot *slot) {
    if (slot->holder->snapshot == 0 || PLANTED(KEEP_NEAREST)) return UINT64_MAX;
    return slot->requested_us + NEAREST_AGE_US_MAX;
}

/* NEAREST-3 */
static bool slot_is_usable(const struct cluster *cluster, const struct nearest_snapshot *slot) {
    return slot->holder->snapshot != 0 && cluster->now_us < slot_expiry_us(slot) &&
           slot->holder->snapshot_schema == dictionary_version(cluster);
}

static void slot_fill(struct cluster *cluster, enum nearest_slot index, struct txn *from,
                      uint64_t requested_us) {
    struct nearest_snapshot *slot = &cluster->nearest.slots[index];
    snapshot_drop(cluster, slot->holder);
    snapshot_share(slot->holder, from);
    slot->requested_us = requested_us;
}

static void nearest_wake(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    for (uint32_t i = 0; i < NEAREST_SLOT_COUNT && nearest->slots[i].holder == NULL; i++) {
        struct txn *holder = arena_new(&cluster->cluster_arena, struct txn);
        holder->cluster = cluster;
        holder->pending_snapshot.txn = holder;
        nearest->slots[i].holder = holder;
    }
    machine_move(&nearest->machine, RESTING);
    nearest->due_us = cluster->now_us;
    effects_deadline(cluster->out, nearest->due_us);
}

bool nearest_share(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    struct nearest *nearest = &cluster->nearest;
    nearest->used_us = cluster->now_us;
    if (nearest->machine.state == IDLE) nearest_wake(cluster);
    uint64_t floor = *txn->options.read_floor;
    if (PLANTED(IGNORE_OWN_COMMIT)) floor = 0;
    struct txn *oldest = NULL;
    for (uint32_t i = 0; i < NEAREST_SLOT_COUNT; i++) {
        struct txn *holder = nearest->slots[i].holder;
        if (!slot_is_usable(cluster, &nearest->slots[i]) || holder->snapshot < floor) continue;
        if (oldest == NULL || holder->snapshot < oldest->snapshot) oldest = holder; /* NEAREST-2 */
    }
    if (oldest == NULL) {
        nearest->missed_count++;
        return false;
    }
    nearest->shared_count++;
    snapshot_share(txn, oldest);
    return true;
}

void nearest_keep(struct txn *txn, uint64_t requested_us) {
    const struct nearest *nearest = &txn->cluster->nearest;
    if (nearest->machine.state == IDLE || txn->incarnation != txn->cluster->incarnation) return;
    if (txn->snapshot > MAX(nearest->slots[NEAREST_DEMANDED].holder->snapshot,
                            nearest->slots[NEAREST_COVERED].holder->snapshot))
        slot_fill(txn->cluster, NEAREST_DEMANDED, txn, requested_us);
}

/* ---- the renewal ---- */

static void renewal_fetch(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    struct nearest_snapshot *slot = &nearest->slots[NEAREST_RENEWED];
    machine_move(&nearest->machine, FETCHING);
    nearest->renewed_us = slot->requested_us = cluster->now_us;
    slot->holder->snapshot_schema = dictionary_version(cluster);
    snapshot_request(cluster, &slot->holder->pending_snapshot);
}

static void shard_on_failure(struct nearest *nearest, const struct nearest_shard *shard) {
    nearest->has_lost_replica |= shard->covered >= nearest->slots[NEAREST_COVERED].holder->snapshot;
}

static void renewal_cover(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    machine_move(&nearest->machine, COVERING);
    nearest->covering_since_us = cluster->now_us;
    nearest->has_lost_replica = false;
    for (uint32_t i = 0; i < cluster->route.configuration->shard_count; i++) {
        struct nearest_shard *shard = shard_refresh(cluster, &cluster->route.shards[i]);
        if (shard->replica.node == 0) continue;
        const struct route_shard route = shard_route(cluster, shard, &cluster->route.shards[i]);
        struct message *cover = rpc_to_backup(cluster, &shard->rpc, MESSAGE_COVER, &route);
        cover->header.fence = nearest->slots[NEAREST_RENEWED].holder->fence;
        cover->cover.snapshot = nearest->slots[NEAREST_RENEWED].holder->snapshot;
        if (shard->rpc.state == RPC_SENT) nearest->pending_count++;
    }
}

void nearest_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct nearest *nearest = &cluster->nearest;
    struct nearest_shard *shard = CONTAINER_OF(rpc, struct nearest_shard, rpc);
    CHECK(nearest->machine.state == COVERING && nearest->pending_count > 0);
    nearest->pending_count--;
    if (rpc->state == RPC_ANSWERED && rpc_status(rpc) == STATUS_OK)
        shard->covered = nearest->slots[NEAREST_RENEWED].holder->snapshot;
    else
        shard_on_failure(nearest, shard);
}

static void renewal_abandon_covers(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    if (nearest->pending_count == 0) return;
    nearest->pending_count = 0;
    LIST_EACH(link, &nearest->all_shards) {
        struct nearest_shard *shard = CONTAINER_OF(link, struct nearest_shard, link);
        if (shard->rpc.state == RPC_SENT) shard_on_failure(nearest, shard);
        rpc_forget(cluster, &shard->rpc);
    }
}

/* Replaces the covered snapshot by the renewed one. If a replica has failed, the old snapshot stays
 * for up to half of its life, so that reads need not notice a failover in another zone. */
static void renewal_end(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    const struct nearest_snapshot *covered = &nearest->slots[NEAREST_COVERED];
    const struct nearest_snapshot *renewed = &nearest->slots[NEAREST_RENEWED];
    struct txn *demanded = nearest->slots[NEAREST_DEMANDED].holder;
    renewal_abandon_covers(cluster);
    machine_move(&nearest->machine, RESTING);
    bool keeps_old = nearest->has_lost_replica && slot_is_usable(cluster, covered) &&
                     cluster->now_us < covered->requested_us + NEAREST_AGE_US_MAX / 2;
    if (!keeps_old) slot_fill(cluster, NEAREST_COVERED, renewed->holder, renewed->requested_us);
    if (demanded->snapshot <= covered->holder->snapshot) snapshot_drop(cluster, demanded);
    snapshot_drop(cluster, renewed->holder);
}

/* Returns when the present state ends at the latest. */
static uint64_t renewal_due_us(const struct cluster *cluster) {
    const struct nearest *nearest = &cluster->nearest;
    if (nearest->machine.state == FETCHING) return UINT64_MAX;
    if (nearest->machine.state == COVERING) return nearest->covering_since_us + COVER_US;
    uint64_t shard_count = cluster->route.configuration->shard_count;
    return nearest->renewed_us + MAX((uint64_t)RENEW_US, shard_count * SHARD_US);
}

void nearest_forget(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    if (nearest->machine.state == IDLE) return;
    renewal_abandon_covers(cluster);
    for (uint32_t i = 0; i < NEAREST_SLOT_COUNT; i++) {
        snapshot_cancel(&nearest->slots[i].holder->pending_snapshot);
        snapshot_drop(cluster, nearest->slots[i].holder);
    }
    machine_move(&nearest->machine, IDLE);
    nearest->due_us = UINT64_MAX;
}

void nearest_on_step(struct cluster *cluster) {
    struct nearest *nearest = &cluster->nearest;
    if (cluster->now_us >= nearest->used_us + UNUSED_US) {
        nearest_forget(cluster);
        return;
    }
    if (nearest->machine.state == FETCHING && nearest->slots[NEAREST_RENEWED].holder->snapshot != 0)
        renewal_cover(cluster);
    if (nearest->machine.state == COVERING &&
        (nearest->pending_count == 0 || cluster->now_us >= renewal_due_us(cluster)))
        renewal_end(cluster);
    if (nearest->machine.state == RESTING && cluster->now_us >= renewal_due_us(cluster))
        renewal_fetch(cluster);
    nearest->due_us = MIN(renewal_due_us(cluster), nearest->used_us + UNUSED_US);
    /* Expired snapshots must not hold back garbage collection. The renewed one ends by itself. */
    for (uint32_t i = 0; i < NEAREST_SLOT_COUNT; i++) {
        const struct nearest_snapshot *slot = &nearest->slots[i];
        if (i == NEAREST_RENEWED) continue;
        if (cluster->now_us >= slot_expiry_us(slot)) snapshot_drop(cluster, slot->holder);
        nearest->due_us = MIN(nearest->due_us, slot_expiry_us(slot));
    }
}
