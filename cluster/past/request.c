/* request.c: asks the system shard about its list of restore points (H1). */
#include "cluster/past.h"

#include "base/grow.h"
#include "cluster/cluster_private.h"
#include "cluster/rpc/refusal.h"
#include "wire/past_level.h"

#define REPEAT_US 2000

enum status past_call(struct cluster *cluster, struct waiter *waiter, struct past_request request,
                      struct arena *arena, struct past_reply *reply_out) {
    *reply_out = (struct past_reply){0};
    if (!past_level_has_history(cluster_format_level(cluster))) return STATUS_NOT_FOUND;
    const uint64_t since_us = cluster->now_us;
    for (;;) {
        struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = waiter, .arena = arena};
        struct message *message = rpc_to_shard(cluster, &rpc, MESSAGE_PAST_REQUEST, SHARD_SYSTEM);
        message->past_request = request;
        message->past_request.change = arena_copy(cluster->out->arena, request.change);
        enum status status = rpc_wait(cluster, &rpc);
        if (status == STATUS_OK) status = rpc_status(&rpc);
        const bool is_reply =
            rpc.state == RPC_ANSWERED && rpc.answer.header.kind == MESSAGE_PAST_REPLY;
        if (is_reply) *reply_out = rpc.answer.past_reply;
        request.position = is_reply ? reply_out->position : 0;
        const enum refusal refusal = status == STATUS_OK ? REFUSAL_OF_REQUEST : refusal_of(status);
        if (refusal != REFUSAL_RETRY && refusal != REFUSAL_REROUTE) return status;
        if (cluster->now_us >= reach_give_up_us(cluster, since_us)) return STATUS_UNAVAILABLE;
        status = cluster_wait_change(cluster, waiter, WAIT_RETRY, cluster->now_us + REPEAT_US);
        if (status != STATUS_OK) return status;
    }
}

enum status past_list(struct cluster *cluster, struct waiter *waiter, struct arena *arena,
                      struct past_list *list_out) {
    struct past_reply reply;
    const enum status status =
        past_call(cluster, waiter, (struct past_request){.op = PAST_LIST}, arena, &reply);
    *list_out = (struct past_list){.oldest_us = reply.oldest_us};
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    struct reader of_points = reader_of(reply.points), of_changes = reader_of(reply.changes);
    struct past_point *points = NULL, point;
    struct past_change *changes = NULL, change;
    for (uint32_t capacity = 0; past_point_unpack(&of_points, &point);) {
        points = array_grow(arena, points, list_out->point_count, &capacity, sizeof point);
        points[list_out->point_count++] = point;
    }
    for (uint32_t capacity = 0; past_change_unpack(&of_changes, &change);) {
        changes = array_grow(arena, changes, list_out->change_count, &capacity, sizeof change);
        changes[list_out->change_count++] = change;
    }
    list_out->points = points;
    list_out->changes = changes;
    return of_points.failed || of_changes.failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status past_find(struct cluster *cluster, struct waiter *waiter, uint64_t time_us,
                      struct arena *arena, struct past_point *point_out) {
    struct past_reply reply;
    const enum status status = past_call(
        cluster, waiter, (struct past_request){.op = PAST_FIND, .time_us = time_us}, arena, &reply);
    point_out->time_us = reply.oldest_us;
    if (status != STATUS_OK) return status;
    struct reader reader = reader_of(reply.points);
    return past_point_unpack(&reader, point_out) ? STATUS_OK : STATUS_CORRUPT;
}
