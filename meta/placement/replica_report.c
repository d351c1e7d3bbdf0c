/* replica_report.c: describes replica moves and host removals for `tessera status` and for the
 * log. */
#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/member/membership.h"
#include "meta/placement/rebalance.h"
#include "meta/placement/replica_move.h"
#include "row/json/json_build.h"

/* The remaining time of a replica's copy is estimated only after it has run for this long. */
#define ESTIMATE_US 500000

static const char *node_text(const struct meta_node *node, struct arena *arena) {
    if (node == NULL) return "a storage daemon";
    const char *name = arena_text(arena, node->name);
    if (node->host.size == 0) return name;
    return arena_printf(arena, "%s on %s", name, arena_text(arena, node->host));
}

const char *replica_duration_text(uint64_t seconds, struct arena *arena) {
    if (seconds < 120) return arena_printf(arena, "%llu s", (unsigned long long)seconds);
    return arena_printf(arena, "%llu min", (unsigned long long)(seconds + 30) / 60);
}

/* Describes a copy's progress, by comparing the new replica's disk use with the old ones'. */
static const char *copy_describe(const struct controller *controller,
                                 const struct replica_move *move, struct json_builder *json) {
    static const struct member_storage unknown;
    const struct member_storage *known = &unknown;
    for (uint32_t i = 0; i < controller->member_count; i++)
        if (controller->members[i].node == move->node) known = &controller->members[i].storage;
    uint64_t total = MAX(move->row_bytes, (uint64_t)1), done = MIN(known->data_bytes, total);
    uint64_t percent = MIN(done / (total / 100 + 1), (uint64_t)99);
    uint64_t gained = done - MIN(done, known->copy_first_bytes);
    uint64_t elapsed_us = controller->now_us - known->copy_since_us;
    const char *text =
        arena_printf(json->arena, "is copying: %llu%% of %llu MiB", (unsigned long long)percent,
                     (unsigned long long)((total + MIB - 1) / MIB));
    json_add_number(json, "percent", percent);
    json_add_number(json, "copied_bytes", done);
    json_add_number(json, "total_bytes", total);
    if (known->copy_since_us != 0) json_add_number(json, "elapsed_us", elapsed_us);
    if (known->copy_since_us == 0 || elapsed_us < ESTIMATE_US || gained == 0) return text;
    json_add_number(json, "bytes_per_second", gained * 1000 / (elapsed_us / 1000));
    double left_s = (double)(total - done) / (double)gained * (double)elapsed_us / 1e6;
    uint64_t seconds = 1 + (uint64_t)MIN(left_s, 1e9);
    json_add_number(json, "seconds_left", seconds);
    return arena_printf(json->arena, "%s, about %s left", text,
                        replica_duration_text(seconds, json->arena));
}

static const char *move_text(const struct controller *controller, const struct replica_move *move,
                             struct json_builder *json) {
    const struct placement *placement = &controller->state.placement;
    struct arena *arena = json->arena;
    const struct meta_node *found = placement_node(placement, move->node);
    const char *node = node_text(found, arena);
    switch (move->kind) {
    case REPLICA_NONE: break;
    case REPLICA_ADD: return arena_printf(arena, "%s is joining", node);
    case REPLICA_HAND_OVER:
        return arena_printf(arena, "%s is handing shard %u over to %s", node, move->shard,
                            node_text(placement_node(placement, move->successor), arena));
    case REPLICA_SYNC:
    case REPLICA_RELEASE:
    case MOVE_AWAIT_PRIMARY: return arena_printf(arena, "%s is about to leave the group", node);
    case MOVE_AWAIT_COPY:
        return arena_printf(arena, "%s %s", node, copy_describe(controller, move, json));
    case MOVE_AWAIT_NODE:
        if (found != NULL && found->is_live && found->speed == SPEED_SIDELINED)
            return arena_printf(arena, "waiting for %s, whose disk is slow", node);
        return arena_printf(arena, "waiting for %s, which is down or cannot be reached", node);
    case MOVE_AWAIT_EXCHANGE: return "waiting for a storage daemon that another group gives up";
    case MOVE_AWAIT_SOURCE: return "waiting for a replica that serves, to copy from";
    case MOVE_AWAIT_SPARE:
        return arena_printf(
            arena,
            "waiting for a running spare with at least %llu MiB of disk space. Add a "
            "host with `tessera join`.",
            (unsigned long long)move->row_bytes / 3 * 4 / MIB + 1);
    }
    UNREACHABLE();
}

static void etcd_step_describe(const struct controller *controller, struct json_builder *steps) {
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (!replica_moves_await_etcd(controller, placement, node)) continue;
        struct json_builder step = json_build_object(steps->arena);
        json_add_text(&step, "step", "await etcd");
        json_add_number(&step, "node", node->node);
        json_add_text(&step, "text",
                      arena_printf(steps->arena,
                                   "%s stays until the other two members of etcd are healthy, "
                                   "because etcd would lose its quorum",
                                   node_text(node, steps->arena)));
        json_add(steps, NULL, &step.value);
    }
}

static void steps_describe(const struct controller *controller, struct json_builder *json) {
    static const char *const names[] = {[REPLICA_NONE] = "none",
                                        [REPLICA_ADD] = "add",
                                        [REPLICA_HAND_OVER] = "hand over",
                                        [REPLICA_SYNC] = "release",
                                        [REPLICA_RELEASE] = "release",
                                        [MOVE_AWAIT_COPY] = "copy",
                                        [MOVE_AWAIT_NODE] = "await node",
                                        [MOVE_AWAIT_PRIMARY] = "release",
                                        [MOVE_AWAIT_SPARE] = "await spare",
                                        [MOVE_AWAIT_SOURCE] = "await node",
                                        [MOVE_AWAIT_EXCHANGE] = "await exchange"};
    struct json_builder steps = json_build_array(json->arena);
    for (uint32_t i = 0; i < controller->replica_moves->count; i++) {
        const struct replica_move *move = &controller->replica_moves->list[i];
        if (move->kind == REPLICA_NONE) continue;
        struct json_builder step = json_build_object(json->arena);
        json_add_number(&step, "group", i + 1);
        json_add_text(&step, "step", names[move->kind]);
        json_add_number(&step, "node", move->node);
        if (move->kind == REPLICA_HAND_OVER) json_add_number(&step, "shard", move->shard);
        const char *text = move_text(controller, move, &step);
        json_add_text(&step, "text", arena_printf(json->arena, "group %u: %s", i + 1, text));
        json_add(&steps, NULL, &step.value);
    }
    rebalance_describe_step(controller, &steps);
    etcd_step_describe(controller, &steps);
    json_add(json, "steps", &steps.value);
}

/* Lists the hosts that have nodes in this stage of leaving the cluster, each of them once. */
static void hosts_describe(const struct placement *placement, enum departure stage, const char *key,
                           struct json_builder *json) {
    struct json_builder hosts = json_build_array(json->arena);
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        bool is_first = node->departure == stage && !node->leaves_alone;
        for (uint32_t k = 0; k < i && is_first; k++)
            is_first = placement->nodes[k].departure != stage || placement->nodes[k].leaves_alone ||
                       !slice_equal(placement->nodes[k].host, node->host);
        if (is_first) json_add_slice(&hosts, NULL, node->host);
    }
    json_add(json, key, &hosts.value);
}

void replica_moves_describe(const struct controller *controller, struct json_builder *json) {
    const struct placement *placement = &controller->state.placement;
    struct json_builder moves = json_build_object(json->arena);
    struct json_builder removed = json_build_array(json->arena);
    struct json_builder leaving = json_build_array(json->arena);
    bool is_erasing = false;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        is_erasing |= node->left_group != 0 && node->is_live;
        if (node->leaves_alone && meta_node_is_departing(node))
            json_add_number(&leaving, NULL, node->node);
        if (node->departure >= DEPARTURE_EXITING) json_add_number(&removed, NULL, node->node);
    }
    json_add_number(&moves, "replicas", placement->replicas_wanted);
    json_add_bool(&moves, "is_complete", replica_plan_is_complete(placement) && !is_erasing);
    steps_describe(controller, &moves);
    hosts_describe(placement, DEPARTURE_LEAVING, "leaving", &moves);
    hosts_describe(placement, DEPARTURE_EXITING, "exiting", &moves);
    json_add(&moves, "leaving_nodes", &leaving.value);
    json_add(&moves, "removed_nodes", &removed.value);
    json_add(json, "moves", &moves.value);
}

void replica_moves_log(struct controller *controller, const struct meta_node *before,
                       const struct meta_node *after) {
    static const char *const stages[] = {[DEPARTURE_NONE] = "stays in the cluster",
                                         [DEPARTURE_LEAVING] = "is leaving the cluster",
                                         [DEPARTURE_EXITING] = "is told to exit",
                                         [DEPARTURE_REMOVED] = "is removed from the cluster"};
    static const char *const speeds[] = {
        [SPEED_NORMAL] = "is no longer slow",
        [SPEED_SLOW] = "is slow, so it should lead no shard. Check its disk and CPU.",
        [SPEED_SIDELINED] = "is slow, so it leaves the in-sync sets. Check its disk and CPU."};
    struct arena *arena = controller->out->arena;
    const char *text = NULL;
    if (before == NULL || placement_group_count(&controller->state.placement) == 0) return;
    if (before->group != after->group)
        text = arena_printf(arena, "%s group %u", after->group != 0 ? "joins" : "has left",
                            after->group != 0 ? after->group : before->group);
    else if (before->departure != after->departure)
        text = stages[after->departure];
    else if (before->speed != after->speed)
        text = speeds[after->speed];
    else if (before->is_given_up != after->is_given_up)
        text = after->is_given_up ? "is given up, so its replicas move to other daemons"
                                  : "is no longer given up";
    if (text == NULL) return;
    event_log_print(controller,
                    before->group != after->group ? CLUSTER_EVENT_MOVE : CLUSTER_EVENT_NODE,
                    LOG_LEVEL_INFO, arena_printf(arena, "%s %s", node_text(after, arena), text));
}
