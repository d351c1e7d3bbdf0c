/* backup_read.c: a feedback loop that moves reads from an overloaded primary to its backups.
 *
 * The fraction of a shard's reads that goes to backups changes by 1/16 every 10 ms. It rises while
 * the primary is at least 80% busy and clearly busier than its backups, and falls otherwise. It
 * therefore settles where the replicas have nearly equal load. It stays 0 when all nodes are
 * equally busy, because a read costs more on a backup than on the primary.
 */
#include "cluster/rpc/backup_read.h"

#include "cluster/cluster_private.h"

#define LOOK_US   10000
#define SILENT_US 100000 /* A node that has sent no reply for this long counts as idle. */
/* Backups get no reads for this long after one of them failed to serve a read. */
#define REST_US 50000

enum { PARTS = 16, PARTS_MAX = 12, HOT_PERCENT = 80, MARGIN_PERCENT = 10 };

struct share {
    uint32_t parts; /* Backups get this many of every PARTS reads. */
    /* Accumulates `parts` for each read. A backup gets the read at which it reaches PARTS. */
    uint32_t owed;
    uint64_t look_at_us;
};

void spread_open(struct spread *spread, struct chunk_source *source) {
    map_open(&spread->shares, source);
}

void spread_close(struct spread *spread) { map_close(&spread->shares); }

void spread_hear(struct spread *spread, const struct message_header *header, uint64_t now_us) {
    if (header->from_node >= ARRAY_COUNT(spread->nodes)) return;
    spread->nodes[header->from_node].heard_us = now_us;
    spread->nodes[header->from_node].busy_percent = header->busy_percent;
}

static uint32_t busy_percent(const struct cluster *cluster, uint16_t node) {
    const struct spread *spread = &cluster->spread;
    bool is_known = node < ARRAY_COUNT(spread->nodes) &&
                    cluster->now_us < spread->nodes[node].heard_us + SILENT_US;
    return is_known ? spread->nodes[node].busy_percent : 0;
}

static bool primary_needs_help(const struct cluster *cluster, const struct route_shard *route) {
    const struct configuration_shard *shard = route->configured;
    uint32_t primary = busy_percent(cluster, route->node), all = 0;
    if (primary < HOT_PERCENT) return false;
    for (uint32_t i = 0; i < shard->replica_count; i++)
        all += busy_percent(cluster, shard->replicas[i].node);
    return (all - primary) / (shard->replica_count - 1u) + MARGIN_PERCENT <= primary;
}

static void share_adjust(struct share *share, const struct cluster *cluster,
                         const struct route_shard *route) {
    if (cluster->now_us < share->look_at_us) return;
    uint64_t looks = 1 + (cluster->now_us - share->look_at_us) / LOOK_US;
    share->look_at_us = cluster->now_us + LOOK_US;
    if (primary_needs_help(cluster, route))
        share->parts = MIN(share->parts + 1, (uint32_t)PARTS_MAX);
    else
        share->parts -= (uint32_t)MIN((uint64_t)share->parts, looks);
}

/* Returns the shard's split of reads, or NULL if its primary has never been overloaded. */
static struct share *share_of(struct cluster *cluster, const struct route_shard *route) {
    struct share *share = map_find(&cluster->spread.shares, route->shard);
    if (share != NULL || !primary_needs_help(cluster, route)) return share;
    share = arena_new(&cluster->cluster_arena, struct share);
    map_put(&cluster->spread.shares, route->shard, share);
    return share;
}

bool spread_choose(struct cluster *cluster, uint16_t shard, struct route_shard *backup_out) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    struct share *share = route != NULL && route->has_all_backups ? share_of(cluster, route) : NULL;
    if (share == NULL) return false;
    share_adjust(share, cluster, route);
    share->owed += share->parts;
    if (share->owed < PARTS) return false;
    share->owed -= PARTS;
    /* Choose among all replicas but the last, and let the last stand in for the primary. */
    uint32_t last = route->configured->replica_count - 1u;
    uint32_t place = (uint32_t)random_below(&cluster->random, last);
    bool is_primary = route->configured->replicas[place].node == route->node;
    *backup_out = route_to_replica(route, is_primary ? last : place);
    return true;
}

void spread_on_refusal(struct cluster *cluster, uint16_t shard) {
    struct share *share = map_find(&cluster->spread.shares, shard);
    *share = (struct share){.look_at_us = cluster->now_us + REST_US};
}
