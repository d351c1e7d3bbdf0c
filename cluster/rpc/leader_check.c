/* leader_check.c: tracks which RPCs the backups of a shard have confirmed.
 *
 * The rounds of each shard are numbered. A backup that confirms one round also confirms all earlier
 * ones, because their requests were made earlier. leader_check.h has the design and the invariants.
 */
#include "cluster/rpc/leader_check.h"

#include "cluster/cluster_private.h"

/* A round may take this long. A slower one is abandoned within twice this time. */
#define PATIENCE_US 50000
/* After a failed round, the primary performs the checks for this long (RPC-LEADER-CHECK-3). */
#define REST_US 1000000

/* The state of the leader checks for one shard. */
struct panel {
    struct list_link link;
    /* The shard's configuration in the latest round (RPC-LEADER-CHECK-2). */
    struct configuration_shard of;
    uint64_t round, turn; /* The number of the latest round, and the turn in which it began. */
    /* The last round that each replica in `of.replicas` has confirmed. */
    uint64_t leader_checked[REPLICAS_MAX];
    /* The latest round at the previous review. It must be confirmed by the next review. */
    uint64_t round_due;
    uint64_t rest_until_us;
    struct list rpcs; /* The RPCs that still wait for confirmation, sorted by round. */
};

void leader_checks_open(struct leader_checks *leader_checks, struct chunk_source *source) {
    *leader_checks = (struct leader_checks){.turn = 1, .look_at_us = UINT64_MAX};
    map_open(&leader_checks->panels, source);
    list_open(&leader_checks->all);
}

void leader_checks_close(struct leader_checks *leader_checks) { map_close(&leader_checks->panels); }

static struct panel *panel_of(struct cluster *cluster, uint16_t shard) {
    struct panel *panel = map_find(&cluster->leader_checks.panels, shard);
    if (panel != NULL) return panel;
    panel = arena_new(&cluster->cluster_arena, struct panel);
    list_open(&panel->rpcs);
    list_push_last(&cluster->leader_checks.all, &panel->link);
    map_put(&cluster->leader_checks.panels, shard, panel);
    return panel;
}

/* Returns whether the shard's rounds can still finish, which needs an unchanged configuration and a
 * connection to every backup. */
static bool panel_is_current(const struct panel *panel, const struct route_shard *route) {
    return route != NULL && route->has_all_backups && route->term == panel->of.term &&
           route->version == panel->of.version;
}

static void panel_begin_round(struct cluster *cluster, struct panel *panel,
                              const struct route_shard *route) {
    struct leader_checks *leader_checks = &cluster->leader_checks;
    panel->of = *route->configured;
    panel->round++;
    panel->turn = leader_checks->turn;
    for (uint32_t i = 0; i < panel->of.replica_count; i++) {
        if (panel->of.replicas[i].node == route->node) continue;
        const struct route_shard backup = route_to_replica(route, i);
        cluster_message_to_shard(cluster, MESSAGE_CHECK_LEADER, &backup)->check_leader.round =
            panel->round;
    }
    leader_checks->look_at_us = MIN(leader_checks->look_at_us, cluster->now_us + PATIENCE_US);
    effects_deadline(cluster->out, leader_checks->look_at_us);
}

void leader_checks_begin(struct cluster *cluster, struct rpc *rpc, struct message *request) {
    const struct route_shard *route = route_shard_find(&cluster->route, rpc->shard);
    if (rpc->state != RPC_SENT || !route->has_all_backups) return;
    struct panel *panel = panel_of(cluster, rpc->shard);
    bool is_current = panel_is_current(panel, route);
    if (cluster->now_us < panel->rest_until_us) return;
    /* RPCs of the old configuration still wait, and leader_checks_review has to fail them first. */
    if (!is_current && !list_is_empty(&panel->rpcs)) return;
    if (!is_current || panel->turn != cluster->leader_checks.turn) /* RPC-LEADER-CHECK-1 */
        panel_begin_round(cluster, panel, route);
    request->header.is_witnessed = 1;
    rpc->leader_check_round = panel->round;
    list_push_last(&panel->rpcs, &rpc->leader_check_link);
}

/* Returns the first RPC that waits for `round` or an earlier one, or NULL. */
static struct rpc *panel_waiting(const struct panel *panel, uint64_t round) {
    struct list_link *link = list_first(&panel->rpcs);
    struct rpc *rpc = link == NULL ? NULL : CONTAINER_OF(link, struct rpc, leader_check_link);
    return rpc != NULL && rpc->leader_check_round <= round ? rpc : NULL;
}

/* Fails all waiting RPCs of the shard, so that their owners repeat them, and leaves the checks to
 * the primary for a while (RPC-LEADER-CHECK-3). */
static void panel_give_up(struct cluster *cluster, struct panel *panel) {
    panel->rest_until_us = cluster->now_us + REST_US;
    for (struct rpc *rpc; (rpc = panel_waiting(panel, UINT64_MAX)) != NULL;)
        cluster_on_rpc_done(cluster, rpc_lose(&cluster->rpcs, rpc));
}

void leader_check_on_reply(struct cluster *cluster, const struct message *message) {
    struct panel *panel = map_find(&cluster->leader_checks.panels, message->header.shard);
    if (panel == NULL || message->leader_checked.round > panel->round) return;
    if (message->leader_checked.status != STATUS_OK) {
        panel_give_up(cluster, panel);
        return;
    }
    uint64_t proven = panel->round;
    for (uint32_t i = 0; i < panel->of.replica_count; i++) {
        uint16_t node = panel->of.replicas[i].node;
        if (node == message->header.from_node)
            panel->leader_checked[i] = MAX(panel->leader_checked[i], message->leader_checked.round);
        if (node != panel->of.primary) proven = MIN(proven, panel->leader_checked[i]);
    }
    for (struct rpc *rpc; (rpc = panel_waiting(panel, proven)) != NULL;)
        if (rpc_on_leader_confirmed(&cluster->rpcs, rpc)) cluster_on_rpc_done(cluster, rpc);
}

void leader_checks_review(struct cluster *cluster) {
    struct leader_checks *leader_checks = &cluster->leader_checks;
    bool is_time = leader_checks->look_at_us <= cluster->now_us;
    if (is_time) leader_checks->look_at_us = UINT64_MAX;
    LIST_EACH(link, &leader_checks->all) {
        struct panel *panel = CONTAINER_OF(link, struct panel, link);
        if (list_is_empty(&panel->rpcs)) continue;
        bool is_late = is_time && panel_waiting(panel, panel->round_due) != NULL;
        if (is_late ||
            !panel_is_current(panel, route_shard_find(&cluster->route, panel->of.shard))) {
            panel_give_up(cluster, panel);
        } else if (is_time) {
            panel->round_due = panel->round;
            leader_checks->look_at_us = cluster->now_us + PATIENCE_US;
        }
    }
}
