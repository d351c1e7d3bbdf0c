/* rebalance_report.c: describes rebalancing for `tessera status` and for the log. */
#include "meta/core/context.h"
#include "meta/core/event_log.h"
#include "meta/core/mediator.h"
#include "meta/placement/bucket_map.h"
#include "meta/placement/rebalance.h"
#include "meta/placement/replica_move.h"
#include "row/json/json_build.h"

/* ---- the moves of buckets ---- */

struct progress {
    uint32_t bucket_count; /* The buckets that still have to move, and their estimated size. */
    uint64_t bytes;
    const char *obstacle; /* A phrase that says what one of the moves waits for, or NULL. */
};

static const char *obstacle_text(const struct controller *controller,
                                 const struct bucket_order *order, struct arena *arena) {
    const struct shard_report *report = bucket_map_report(controller, order->source);
    switch ((enum move_obstacle)(report == NULL ? 0 : report->ownership.obstacle)) {
    case MOVE_OBSTACLE_NONE: break;
    case MOVE_OBSTACLE_SNAPSHOT:
        return arena_printf(arena, "shard %u waits for the end of an older snapshot",
                            order->source);
    case MOVE_OBSTACLE_TRANSACTION:
        return arena_printf(arena, "shard %u waits for transactions that hold locks",
                            order->source);
    case MOVE_OBSTACLE_MEMORY:
        return arena_printf(arena,
                            "shard %u has no memory for more rows, so unpin tables or restart its "
                            "storage daemons with a larger --memory",
                            order->target);
    case MOVE_OBSTACLE_DISK:
        return arena_printf(arena,
                            "shard %u has no disk space for more rows, so free some on the hosts "
                            "of its storage daemons",
                            order->target);
    case MOVE_OBSTACLE_TARGET:
        return arena_printf(arena, "shard %u waits for shard %u", order->source, order->target);
    }
    return NULL;
}

static struct progress progress_of(const struct controller *controller, struct arena *arena) {
    const struct placement *placement = &controller->state.placement;
    const struct bucket_orders *orders = controller->bucket_orders;
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    struct progress progress = {.bucket_count = bucket_orders_count_left(placement)};
    if (progress.bucket_count == 0) return progress;
    const uint16_t *counts = bucket_map_counts(placement, arena);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++) {
        const struct shard_report *report = bucket_map_report(controller, map[bucket]);
        if (map[bucket] != placement->wanted[bucket] && report != NULL)
            progress.bytes += report->ownership.bytes_owned / counts[map[bucket]];
    }
    for (uint32_t i = 0; i < orders->count && progress.obstacle == NULL; i++)
        progress.obstacle = obstacle_text(controller, &orders->list[i], arena);
    if (orders->count == 0 && !placement->is_plan_due)
        progress.obstacle = "a shard has no primary that runs";
    return progress;
}

static const char *progress_text(const struct controller *controller, struct arena *arena) {
    const struct progress progress = progress_of(controller, arena);
    uint64_t rate = controller->bucket_orders->bytes_per_second;
    if (rate < MIB / 10) rate = 0; /* Omit a rate that would be printed as 0.0 MiB/s. */
    struct buffer text = buffer_of(arena);
    buffer_printf(&text, "moving buckets: %u left, with about %llu MiB", progress.bucket_count,
                  (unsigned long long)((progress.bytes + MIB - 1) / MIB));
    if (rate > 0) buffer_printf(&text, ", at %.1f MiB/s", (double)rate / (double)MIB);
    if (rate > 0 && progress.obstacle == NULL)
        buffer_printf(&text, ", about %s left",
                      replica_duration_text(1 + progress.bytes / rate, arena));
    if (progress.obstacle != NULL) buffer_printf(&text, "; %s", progress.obstacle);
    return arena_text(arena, buffer_slice(&text));
}

/* ---- the current step of rebalancing ---- */

static const struct configuration_shard *draining_first(const struct placement *placement) {
    for (uint32_t i = 0; i < placement->shard_count; i++)
        if (placement->shards[i].is_draining) return &placement->shards[i];
    return NULL;
}

static const char *step_text(const struct controller *controller, struct arena *arena) {
    const struct placement *placement = &controller->state.placement;
    const struct configuration_shard *draining = draining_first(placement);
    uint32_t loading_count = rebalance_count_loading(placement);
    if (placement->is_repair_due) return "checking that every bucket has one owner";
    if (loading_count > 0 && controller_shard_load_fails(controller))
        return "a new shard has no memory for the table definitions. Restart its storage daemons "
               "with a larger --memory.";
    if (loading_count > 0)
        return arena_printf(arena, "giving %u new shard%s the table definitions", loading_count,
                            loading_count == 1 ? "" : "s");
    if (bucket_orders_count_left(placement) > 0) return progress_text(controller, arena);
    if (draining != NULL && draining->is_retiring)
        return arena_printf(arena, "group %u is empty, and waits for the last transactions",
                            draining->group);
    if (draining != NULL && placement->is_paused)
        return arena_printf(arena, "group %u keeps its buckets until `tessera scale --resume`",
                            draining->group);
    if (controller->rebalance->spread_step == SPREAD_DISSOLVE)
        return "a node group will be dissolved, because replicas share a host or a zone";
    return controller->rebalance->may_grow ? "the spare storage daemons may form node groups next"
                                           : "checking whether any buckets have to move";
}

/* Returns why enough unassigned storage nodes do not form a new replica group, or NULL. */
static const char *idle_text(const struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    uint32_t spare_count = 0;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        spare_count += node->role == ROLE_STORAGE && node->group == 0 && node->is_live &&
                       node->departure == DEPARTURE_NONE;
    }
    if (placement->is_paused)
        return "Rebalancing is paused. Run `tessera scale --resume` to go on.";
    if (spare_count < placement->replicas_wanted || placement_group_count(placement) == 0)
        return NULL;
    if (!rebalance_may_change(controller, placement) || !controller_is_balanced(controller))
        return NULL;
    if (!replica_plan_is_complete(placement))
        return "The spare storage daemons get a share of the rows when all replicas are in sync.";
    if (placement->shard_id_max + placement->replicas_wanted > SHARDS_TOTAL_MAX)
        return "The cluster has used up its shard numbers, and forms no more node groups. To grow, "
               "restore a dump into a new cluster.";
    return "The spare storage daemons form no node group, because its replicas would share a host "
           "or a zone. Add storage daemons elsewhere.";
}

const char *rebalance_spread_remedy(const struct controller *controller) {
    const enum spread_step step = controller->rebalance->spread_step;
    if (controller->state.placement.is_paused)
        return "add storage daemons elsewhere, or run tessera scale --resume";
    if (step == SPREAD_LACKS_ROOM)
        return "add storage daemons or disk space elsewhere, because the rows do not fit into "
               "fewer node groups";
    if (step == SPREAD_LACKS_NODES)
        return "check the spare storage daemons and their disk space, or add some elsewhere";
    return "wait while the controller moves the copies apart";
}

void rebalance_describe_step(const struct controller *controller, struct json_builder *steps) {
    if (controller_is_balanced(controller)) return;
    struct json_builder step = json_build_object(steps->arena);
    json_add_text(&step, "step", "rebalance");
    json_add_number(&step, "copied_bytes", controller->bucket_map->sent_bytes);
    json_add_number(&step, "buckets_left", bucket_orders_count_left(&controller->state.placement));
    json_add_text(&step, "text", step_text(controller, steps->arena));
    json_add(steps, NULL, &step.value);
}

void rebalance_describe(const struct controller *controller, struct json_builder *json) {
    const struct bucket_orders *orders = controller->bucket_orders;
    const struct progress progress = progress_of(controller, json->arena);
    const char *note = idle_text(controller);
    struct json_builder state = json_build_object(json->arena);
    struct json_builder moves = json_build_array(json->arena);
    for (uint32_t i = 0; i < orders->count; i++) {
        struct json_builder move = json_build_object(json->arena);
        json_add_number(&move, "source", orders->list[i].source);
        json_add_number(&move, "target", orders->list[i].target);
        json_add(&moves, NULL, &move.value);
    }
    json_add_bool(&state, "is_paused", controller->state.placement.is_paused);
    json_add_bool(&state, "is_complete", controller_is_balanced(controller));
    json_add_number(&state, "buckets_left", progress.bucket_count);
    json_add_number(&state, "bytes_left", progress.bytes);
    json_add_number(&state, "bytes_per_second", orders->count == 0 ? 0 : orders->bytes_per_second);
    if (orders->began_us != 0) {
        json_add_number(&state, "elapsed_us", controller->now_us - orders->began_us);
        json_add_number(&state, "bytes_done",
                        controller->bucket_map->sent_bytes - orders->began_bytes);
    }
    if (progress.obstacle != NULL) json_add_text(&state, "obstacle", progress.obstacle);
    if (note != NULL) json_add_text(&state, "note", note);
    json_add(&state, "moves", &moves.value);
    json_add(json, "rebalancing", &state.value);
}

static const char *stage_name(const struct configuration_shard *shard) {
    if (shard->is_retiring) return "retiring";
    if (shard->is_draining) return "draining";
    return shard->is_loading ? "loading" : "serving";
}

void rebalance_describe_shard(const struct controller *controller,
                              const struct configuration_shard *shard, struct json_builder *json) {
    const struct shard_report *report = bucket_map_report(controller, shard->shard);
    if (report != NULL) json_add_number(json, "bytes", report->ownership.bytes_owned);
    json_add_number(json, "group", shard->group);
    json_add_text(json, "stage", stage_name(shard));
}

/* ---- log lines ---- */

static void log_line(struct controller *controller, const char *text) {
    event_log_print(controller, CLUSTER_EVENT_MOVE, LOG_LEVEL_INFO, text);
}

void rebalance_log(struct controller *controller, const struct placement *after) {
    const struct placement *before = &controller->state.placement;
    struct arena *arena = controller->out->arena;
    for (uint32_t i = 0; i < before->shard_count; i++) {
        const struct configuration_shard *old = &before->shards[i];
        const struct configuration_shard *shard = placement_shard(after, old->shard);
        if (shard == NULL || configuration_shard_stage(shard) != configuration_shard_stage(old))
            log_line(controller, arena_printf(arena, "shard %u is %s", old->shard,
                                              shard == NULL ? "removed" : stage_name(shard)));
    }
    if (before->is_paused != after->is_paused)
        log_line(controller, after->is_paused ? "rebalancing is paused" : "rebalancing is resumed");
    uint32_t left_count = bucket_orders_count_left(after);
    if (after->wanted != before->wanted && left_count > 0)
        log_line(controller, arena_printf(arena, "%u buckets are to move", left_count));
    if (after->wanted != NULL && left_count == 0 && bucket_orders_count_left(before) > 0)
        log_line(controller, "all buckets have moved");
}
