/* bucket_order.c: tells shards to move buckets until the bucket map equals the target map of
 * rebalancing. bucket_map.h has the invariants. */
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/placement/bucket_map.h"

#define REPEAT_US 250000
static_assert(4 * REPEAT_US < MOVE_ORDER_US, "an order survives a few lost messages");
/* A bucket move that is blocked for this long is set aside, so its shards can do other moves.
 * That discards the rows that it has copied, so the time of the copy does not count. */
#define BLOCKED_US 5000000
#define MEASURE_US 2000000

uint32_t bucket_orders_count_left(const struct placement *placement) {
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    uint32_t count = 0;
    if (placement->wanted == NULL || placement->is_repair_due) return 0;
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
        count += map[bucket] != placement->wanted[bucket];
    return count;
}

static struct bucket_set order_buckets(const struct placement *placement,
                                       const struct bucket_order *order) {
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    struct bucket_set buckets = {0};
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT && placement->wanted != NULL; bucket++)
        if (map[bucket] == order->source && placement->wanted[bucket] == order->target)
            bucket_set_add(&buckets, bucket);
    return buckets;
}

static bool shard_takes_buckets(const struct configuration_shard *shard) {
    return shard != NULL && !shard->is_loading && !shard->is_draining;
}

static bool order_is_possible(const struct placement *placement, const struct bucket_order *order) {
    const struct configuration_shard *target = placement_shard(placement, order->target);
    return shard_takes_buckets(target) && shard_has_live_primary(placement, target) &&
           shard_has_live_primary(placement, placement_shard(placement, order->source));
}

/* Returns whether the source reports an obstacle. Waiting for an old snapshot to end does not
 * count, because a restarted move would have to wait again. */
static bool order_is_blocked(const struct controller *controller,
                             const struct bucket_order *order) {
    const struct shard_report *report = bucket_map_report(controller, order->source);
    return report != NULL && report->ownership.obstacle != MOVE_OBSTACLE_NONE &&
           report->ownership.obstacle != MOVE_OBSTACLE_SNAPSHOT;
}

bool bucket_orders_lack_space(const struct controller *controller) {
    const struct bucket_orders *orders = controller->bucket_orders;
    for (uint32_t i = 0; i < orders->count; i++) {
        const struct shard_report *report = bucket_map_report(controller, orders->list[i].source);
        if (report != NULL && report->ownership.obstacle == MOVE_OBSTACLE_DISK) return true;
    }
    return false;
}

/* Removes the bucket moves that are finished, impossible or blocked from the active list. */
static void orders_review(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct bucket_orders *orders = controller->bucket_orders;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < orders->count; i++) {
        struct bucket_order order = orders->list[i];
        const struct bucket_set buckets = order_buckets(placement, &order);
        uint32_t count = bucket_set_count(&buckets);
        if (count != order.bucket_count) order.blocked_us = 0;
        order.bucket_count = count;
        if (count == 0 || !order_is_possible(placement, &order)) continue;
        if (order.blocked_us < controller_scaled(controller, BLOCKED_US) ||
            !order_is_blocked(controller, &order)) {
            orders->list[kept++] = order;
            continue;
        }
        for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
            if (bucket_set_has(&buckets, bucket)) orders->next_bucket = bucket + 1;
    }
    orders->count = kept;
}

static bool orders_involve(const struct bucket_orders *orders, uint16_t shard) {
    for (uint32_t i = 0; i < orders->count; i++)
        if (orders->list[i].source == shard || orders->list[i].target == shard) return true;
    return false;
}

/* Starts further bucket moves. Each shard takes part in at most one move at a time. */
static void orders_fill(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    const uint16_t *map = placement->maps[MAP_DEFAULT].shard_of_bucket;
    struct bucket_orders *orders = controller->bucket_orders;
    struct bucket_order order = {0};
    for (uint32_t i = 0; i < BUCKET_COUNT && orders->count < BUCKET_ORDERS_MAX; i++) {
        uint32_t bucket = (orders->next_bucket + i) % BUCKET_COUNT;
        if (map[bucket] == placement->wanted[bucket]) continue;
        if (map[bucket] == order.source && placement->wanted[bucket] == order.target) continue;
        order.source = map[bucket];
        order.target = placement->wanted[bucket];
        if (orders_involve(orders, order.source) || orders_involve(orders, order.target)) continue;
        if (order_is_possible(placement, &order)) orders->list[orders->count++] = order;
    }
}

static void order_send(struct controller *controller, struct bucket_order *order) {
    const struct placement *placement = &controller->state.placement;
    const struct bucket_set buckets = order_buckets(placement, order);
    const struct configuration_shard *source = placement_shard(placement, order->source);
    controller_message_to_shard(controller, MESSAGE_MOVE_BUCKETS, source)->move_buckets =
        (struct move_buckets){order->target, bucket_set_encode(controller->out->arena, &buckets)};
    order->again_us = controller->now_us + REPEAT_US;
    if (order_is_blocked(controller, order)) order->blocked_us += REPEAT_US;
}

static void rate_measure(struct controller *controller) {
    struct bucket_orders *orders = controller->bucket_orders;
    uint64_t elapsed_us = controller->now_us - orders->measured_us;
    if (orders->count > 0 && elapsed_us < MEASURE_US) return;
    uint64_t bytes = controller->bucket_map->sent_bytes - orders->measured_bytes;
    orders->bytes_per_second = orders->count == 0 ? 0 : bytes * 1000 / (elapsed_us / 1000);
    orders->measured_us = controller->now_us;
    orders->measured_bytes = controller->bucket_map->sent_bytes;
}

static void beginning_note(struct controller *controller) {
    struct bucket_orders *orders = controller->bucket_orders;
    if (bucket_orders_count_left(&controller->state.placement) == 0) {
        orders->began_us = 0;
    } else if (orders->began_us == 0) {
        orders->began_us = controller->now_us;
        orders->began_bytes = controller->bucket_map->sent_bytes;
    }
}

void bucket_orders_work(struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    struct bucket_orders *orders = controller->bucket_orders;
    if (orders->revision == placement->revision &&
        controller->now_us < bucket_orders_deadline(controller))
        return;
    orders->revision = placement->revision;
    rate_measure(controller);
    beginning_note(controller);
    orders_review(controller);
    if (placement->wanted != NULL && !placement->is_repair_due && !controller->is_recovering)
        orders_fill(controller);
    orders->tick_us = UINT64_MAX;
    for (uint32_t i = 0; i < orders->count; i++) {
        if (orders->list[i].again_us <= controller->now_us)
            order_send(controller, &orders->list[i]);
        orders->tick_us = MIN(orders->tick_us, orders->list[i].again_us);
    }
}

uint64_t bucket_orders_deadline(const struct controller *controller) {
    return controller->bucket_orders->count > 0 ? controller->bucket_orders->tick_us : UINT64_MAX;
}

void bucket_orders_decide_move(struct decision *decision, struct pending_request *pending_request) {
    struct placement *proposed = &decision->proposed;
    const struct admin *request = &pending_request->message->admin;
    struct bucket_set buckets;
    if (proposed->is_repair_due) {
        admin_refuse(pending_request, STATUS_BUSY, "the cluster is still recovering");
        return;
    }
    if (bucket_set_decode(request->payload, &buckets) != STATUS_OK ||
        request->number > SHARDS_TOTAL_MAX ||
        !shard_takes_buckets(placement_shard(proposed, (uint16_t)request->number))) {
        admin_refuse(pending_request, STATUS_INVALID,
                     "the set of buckets is invalid, or shard %llu cannot take buckets",
                     (unsigned long long)request->number);
        return;
    }
    const uint16_t *before =
        proposed->wanted != NULL ? proposed->wanted : proposed->maps[MAP_DEFAULT].shard_of_bucket;
    uint16_t *wanted = arena_array(decision->arena, uint16_t, BUCKET_COUNT);
    for (uint32_t bucket = 0; bucket < BUCKET_COUNT; bucket++)
        wanted[bucket] =
            bucket_set_has(&buckets, bucket) ? (uint16_t)request->number : before[bucket];
    proposed->wanted = wanted;
    decision_put_wanted(decision);
}
