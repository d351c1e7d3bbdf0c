/* follower_read.c: a feedback loop that moves reads from an overloaded primary to its backups.
 *
 * The fraction of a shard's reads that goes to backups changes by 1/16 every 10 ms. It rises while
 * the primary is at least 80% busy and clearly busier than its backups, and falls otherwise. It
 * therefore settles where the replicas have nearly equal load. It stays 0 when all nodes are
 * equally busy, because a read costs more on a backup than on the primary.
 */
#include "cluster/rpc/follower_read.h"

#include "cluster/cluster_private.h"

#define ADJUST_US 10000
#define SILENT_US 100000 /* A node that has sent no reply for this long counts as idle. */
/* Backups get no reads for this long after one of them failed to serve a read. */
#define BACKOFF_US 50000

enum { PARTS = 16, PARTS_MAX = 12, HOT_PERCENT = 80, MARGIN_PERCENT = 10 };

struct read_split {
    uint32_t parts; /* Backups get this many of every PARTS reads. */
    /* A credit that grows by `parts` with each read. Whenever it reaches PARTS, that read goes to a
     * backup and PARTS is subtracted. This spreads the backups' reads evenly. */
    uint32_t owed;
    uint64_t review_at_us;
};

void read_balancer_open(struct read_balancer *read_balancer, struct chunk_source *source) {
    map_open(&read_balancer->splits, source);
}

void read_balancer_close(struct read_balancer *read_balancer) { map_close(&read_balancer->splits); }

void read_balancer_note_load(struct read_balancer *read_balancer,
                             const struct message_header *header, uint64_t now_us) {
    uint32_t index = node_storage_index(header->from_node);
    if (index == NODES_MAX) return;
    read_balancer->nodes[index].heard_us = now_us;
    read_balancer->nodes[index].busy_percent = header->busy_percent;
}

static uint32_t busy_percent(const struct cluster *cluster, uint16_t node) {
    const struct read_balancer *read_balancer = &cluster->read_balancer;
    uint32_t index = node_storage_index(node);
    bool is_known =
        index < NODES_MAX && cluster->now_us < read_balancer->nodes[index].heard_us + SILENT_US;
    return is_known ? read_balancer->nodes[index].busy_percent : 0;
}

static bool primary_needs_help(const struct cluster *cluster, const struct route_shard *route) {
    const struct configuration_shard *shard = route->configured;
    uint32_t primary = busy_percent(cluster, route->node), all = 0;
    if (primary < HOT_PERCENT) return false;
    for (uint32_t i = 0; i < shard->replica_count; i++)
        all += busy_percent(cluster, shard->replicas[i].node);
    return (all - primary) / (shard->replica_count - 1u) + MARGIN_PERCENT <= primary;
}

static void split_adjust(struct read_split *split, const struct cluster *cluster,
                         const struct route_shard *route) {
    if (cluster->now_us < split->review_at_us) return;
    uint64_t looks = 1 + (cluster->now_us - split->review_at_us) / ADJUST_US;
    split->review_at_us = cluster->now_us + ADJUST_US;
    if (primary_needs_help(cluster, route))
        split->parts = MIN(split->parts + 1, (uint32_t)PARTS_MAX);
    else
        split->parts -= (uint32_t)MIN((uint64_t)split->parts, looks);
}

/* Returns the record of what fraction of the shard's reads go to backups, or NULL if its primary
 * has never been overloaded. */
static struct read_split *split_of(struct cluster *cluster, const struct route_shard *route) {
    struct read_split *split = map_find(&cluster->read_balancer.splits, route->shard);
    if (split != NULL || !primary_needs_help(cluster, route)) return split;
    split = arena_new(&cluster->cluster_arena, struct read_split);
    map_put(&cluster->read_balancer.splits, route->shard, split);
    return split;
}

bool read_balancer_choose(struct cluster *cluster, uint16_t shard, struct route_shard *backup_out) {
    const struct route_shard *route = route_shard_find(&cluster->route, shard);
    struct read_split *split =
        route != NULL && route->has_all_backups ? split_of(cluster, route) : NULL;
    if (split == NULL) return false;
    split_adjust(split, cluster, route);
    split->owed += split->parts;
    if (split->owed < PARTS) return false;
    split->owed -= PARTS;
    /* Choose a backup uniformly at random. Draw from all replicas but the last, and take the last
     * one instead if the draw hits the primary. */
    uint32_t last = route->configured->replica_count - 1u;
    uint32_t place = (uint32_t)random_below(&cluster->random, last);
    bool is_primary = route->configured->replicas[place].node == route->node;
    *backup_out = route_to_replica(route, is_primary ? last : place);
    return true;
}

void read_balancer_on_refusal(struct cluster *cluster, uint16_t shard) {
    struct read_split *split = map_find(&cluster->read_balancer.splits, shard);
    if (split == NULL) return; /* The backup was chosen for a nearest read. */
    *split = (struct read_split){.review_at_us = cluster->now_us + BACKOFF_US};
}
