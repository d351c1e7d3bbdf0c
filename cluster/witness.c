/* witness.c: which asks have their proof? See witness.h.
 *
 * A panel is the listed backups of one shard. Its rounds are numbered, and who vouches in one has
 * done so in all before: these were asked for earlier.
 */
#include "cluster/witness.h"

#include "cluster/cluster_private.h"

#define PATIENCE_US 50000   /* a round may take that long, and is given up within twice that */
#define REST_US     1000000 /* WITNESS-3 */

struct panel {
    struct list_link link;
    struct configuration_shard of;  /* WITNESS-2 */
    uint64_t round, turn;           /* begun last */
    uint64_t vouched[REPLICAS_MAX]; /* last round of each of `of.replicas` */
    uint64_t round_due;             /* the last one at the look before */
    uint64_t rest_until_us;
    struct list asks; /* without proof so far, by round */
};

void witnesses_open(struct witnesses *witnesses, struct chunk_source *source) {
    *witnesses = (struct witnesses){.turn = 1, .look_at_us = UINT64_MAX};
    map_open(&witnesses->panels, source);
    list_open(&witnesses->all);
}

void witnesses_close(struct witnesses *witnesses) { map_close(&witnesses->panels); }

static struct panel *panel_of(struct cluster *cluster, uint16_t shard) {
    struct panel *panel = map_find(&cluster->witnesses.panels, shard);
    if (panel != NULL) return panel;
    panel = arena_new(&cluster->cluster_arena, struct panel);
    list_open(&panel->asks);
    list_push_last(&cluster->witnesses.all, &panel->link);
    map_put(&cluster->witnesses.panels, shard, panel);
    return panel;
}

/* Whether its rounds can still end. */
static bool panel_is_current(const struct panel *panel, const struct route_shard *route) {
    return route != NULL && route->has_all_backups && route->term == panel->of.term &&
           route->version == panel->of.version;
}

static void panel_begin_round(struct cluster *cluster, struct panel *panel,
                              const struct route_shard *route) {
    struct witnesses *witnesses = &cluster->witnesses;
    panel->of = *route->configured;
    panel->round++;
    panel->turn = witnesses->turn;
    for (uint32_t i = 0; i < panel->of.replica_count; i++) {
        if (panel->of.replicas[i].node == route->node) continue;
        const struct route_shard backup = route_to_replica(route, i);
        cluster_message_to_shard(cluster, MESSAGE_VOUCH, &backup)->vouch.round = panel->round;
    }
    witnesses->look_at_us = MIN(witnesses->look_at_us, cluster->now_us + PATIENCE_US);
    effects_deadline(cluster->out, witnesses->look_at_us);
}

void witness_call(struct cluster *cluster, struct ask *ask, struct message *request) {
    const struct route_shard *route = route_shard_find(&cluster->route, ask->shard);
    if (ask->state != ASK_SENT || !route->has_all_backups) return;
    struct panel *panel = panel_of(cluster, ask->shard);
    bool is_current = panel_is_current(panel, route);
    if (cluster->now_us < panel->rest_until_us) return;
    if (!is_current && !list_is_empty(&panel->asks)) return;   /* their review is yet to come */
    if (!is_current || panel->turn != cluster->witnesses.turn) /* WITNESS-1 */
        panel_begin_round(cluster, panel, route);
    request->header.is_witnessed = 1;
    ask->witness_round = panel->round;
    list_push_last(&panel->asks, &ask->witness_link);
}

/* The first ask that waits for a round up to that one; NULL: none does. */
static struct ask *panel_waiting(const struct panel *panel, uint64_t round) {
    struct list_link *link = list_first(&panel->asks);
    struct ask *ask = link == NULL ? NULL : CONTAINER_OF(link, struct ask, witness_link);
    return ask != NULL && ask->witness_round <= round ? ask : NULL;
}

/* WITNESS-3 */
static void panel_give_up(struct cluster *cluster, struct panel *panel) {
    panel->rest_until_us = cluster->now_us + REST_US;
    for (struct ask *ask; (ask = panel_waiting(panel, UINT64_MAX)) != NULL;)
        cluster_on_ask_ended(cluster, ask_lose(&cluster->asks, ask));
}

void witness_on_vouched(struct cluster *cluster, const struct message *message) {
    struct panel *panel = map_find(&cluster->witnesses.panels, message->header.shard);
    if (panel == NULL || message->vouched.round > panel->round) return;
    if (message->vouched.status != STATUS_OK) {
        panel_give_up(cluster, panel);
        return;
    }
    uint64_t proven = panel->round;
    for (uint32_t i = 0; i < panel->of.replica_count; i++) {
        uint16_t node = panel->of.replicas[i].node;
        if (node == message->header.from_node)
            panel->vouched[i] = MAX(panel->vouched[i], message->vouched.round);
        if (node != panel->of.primary) proven = MIN(proven, panel->vouched[i]);
    }
    for (struct ask *ask; (ask = panel_waiting(panel, proven)) != NULL;)
        if (ask_on_proven(&cluster->asks, ask)) cluster_on_ask_ended(cluster, ask);
}

void witness_review(struct cluster *cluster) {
    struct witnesses *witnesses = &cluster->witnesses;
    bool is_time = witnesses->look_at_us <= cluster->now_us;
    if (is_time) witnesses->look_at_us = UINT64_MAX;
    LIST_EACH(link, &witnesses->all) {
        struct panel *panel = CONTAINER_OF(link, struct panel, link);
        if (list_is_empty(&panel->asks)) continue;
        bool is_late = is_time && panel_waiting(panel, panel->round_due) != NULL;
        if (is_late ||
            !panel_is_current(panel, route_shard_find(&cluster->route, panel->of.shard))) {
            panel_give_up(cluster, panel);
        } else if (is_time) {
            panel->round_due = panel->round;
            witnesses->look_at_us = cluster->now_us + PATIENCE_US;
        }
    }
}
