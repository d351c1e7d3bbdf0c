/* admin.c: queues the commands of the `tessera` tool, dispatches them, and sends the replies. */
#include <stdarg.h>
#include <stdio.h>

#include "meta/controller_private.h"
#include "meta/member/hosts.h"
#include "row/json/json_build.h"
#include "wire/admin_command.h"

enum { WAITING_MAX = 32, REASON_BYTES_MAX = 1024 };

static struct admin_reply *reply_send(struct controller *controller, const struct message *request,
                                      enum status status, const char *reason) {
    struct message *reply =
        controller_message(controller, MESSAGE_ADMIN_REPLY, request->header.from_node);
    reply->admin_reply.nonce = request->admin.nonce;
    reply->admin_reply.status = (uint8_t)status;
    if (reason != NULL)
        reply->admin_reply.reason = arena_copy(controller->out->arena, slice_of_text(reason));
    return &reply->admin_reply;
}

void admin_reply_now(struct controller *controller, const struct message *request,
                     enum status status, const char *reason) {
    struct admin_reply *reply = reply_send(controller, request, status, reason);
    if (status == STATUS_WRONG_PRIMARY && request->admin.command == ADMIN_JOIN)
        reply->payload = hosts_list_controllers(controller);
}

void admin_refuse(struct pending_request *pending_request, enum status status, const char *format,
                  ...) {
    char text[REASON_BYTES_MAX];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    pending_request->status = status;
    pending_request->reason =
        arena_text(&pending_request->pending_request_arena, slice_of_text(text));
}

void admin_on_request(struct controller *controller, const struct message *message) {
    if (controller->recover.is_active) {
        admin_reply_now(
            controller, message, STATUS_UNAVAILABLE,
            "the controller is recovering the cluster. Finish `tessera recover` first.");
        return;
    }
    uint32_t waiting = 0;
    LIST_EACH(link, &controller->inbox) {
        const struct message *other = CONTAINER_OF(link, struct pending_request, link)->message;
        waiting += other->header.kind == MESSAGE_ADMIN;
    }
    if (waiting >= WAITING_MAX) {
        admin_reply_now(controller, message, STATUS_BUSY, NULL);
        return;
    }
    list_push_last(&controller->inbox, &pending_request_take(controller, message)->link);
    controller->is_decision_wanted = true;
}

static void describe_decide(struct controller *controller,
                            struct pending_request *pending_request) {
    struct json_builder json = json_build_object(&pending_request->pending_request_arena);
    controller_describe(controller, &json);
    pending_request->payload = json_build_text(&json);
}

static void restart_decide(struct controller *controller, struct pending_request *pending_request) {
    const struct admin *request = &pending_request->message->admin;
    const struct placement *placement = &controller->state.placement;
    for (uint32_t i = 0; i < placement->node_count; i++) {
        const struct meta_node *node = &placement->nodes[i];
        if (slice_equal(node->name, request->name) && node->incarnation == request->number)
            controller_message(controller, MESSAGE_RESTART, node->node)->restart.only_prepares =
                request->command == ADMIN_PREPARE_RESTART;
    }
}

void admin_decide(struct controller *controller, struct decision *decision,
                  struct pending_request *pending_request) {
    pending_request->status = STATUS_OK;
    pending_request->reason = NULL;
    pending_request->payload = SLICE_EMPTY;
    if (controller->options.fault != CONTROLLER_OBEYS_REMOVED &&
        !hosts_check_origin(&decision->proposed, pending_request))
        return;
    switch ((enum admin_command)pending_request->message->admin.command) {
    case ADMIN_DESCRIBE: describe_decide(controller, pending_request); return;
    case ADMIN_FORCE: moves_decide_force(controller, decision, pending_request); return;
    case ADMIN_PREPARE_RESTART:
    case ADMIN_RESTART: restart_decide(controller, pending_request); return;
    case ADMIN_RAISE_LEVEL: upgrade_decide_raise(controller, decision, pending_request); return;
    case ADMIN_LEASE_RESTARTS: upgrade_decide_lease(controller, decision, pending_request); return;
    case ADMIN_RELEASE_RESTARTS: upgrade_decide_release(decision, pending_request); return;
    case ADMIN_REPLICAS: moves_decide_replicas(controller, decision, pending_request); return;
    case ADMIN_LEAVE: moves_decide_leave(controller, decision, pending_request); return;
    case ADMIN_STAY: moves_decide_stay(decision, pending_request); return;
    case ADMIN_MOVE_BUCKETS: bucket_orders_decide_move(decision, pending_request); return;
    case ADMIN_PAUSE_REBALANCING:
    case ADMIN_RESUME_REBALANCING: shape_decide_pause(decision, pending_request); return;
    case ADMIN_LEAVE_NODES: moves_decide_leave_nodes(controller, decision, pending_request); return;
    case ADMIN_STAY_NODES: moves_decide_stay_nodes(decision, pending_request); return;
    case ADMIN_SIZE_HOST: hosts_decide_size(decision, pending_request); return;
    case ADMIN_FOUND: hosts_decide_found(decision, pending_request); return;
    case ADMIN_INVITE: hosts_decide_invite(controller, decision, pending_request); return;
    case ADMIN_JOIN: hosts_decide_join(controller, decision, pending_request); return;
    case ADMIN_LABEL_ZONE: zones_decide_label(decision, pending_request); return;
    case ADMIN_PREFER_ZONE: zones_decide_preference(decision, pending_request); return;
    case ADMIN_BINLOG_ON: binlog_decide_on(controller, decision, pending_request); return;
    case ADMIN_BINLOG_OFF: binlog_decide_off(decision); return;
    case ADMIN_FIND_BLOCKERS:
    case ADMIN_KILL_BLOCKERS:
    case ADMIN_LIMIT_MEMORY: break; /* These are for other daemons. */
    }
    admin_refuse(pending_request, STATUS_UNSUPPORTED,
                 "the controller does not know this command. Use the tool of its release.");
}

void admin_answer(struct controller *controller, const struct pending_request *pending_request) {
    struct admin_reply *reply = reply_send(controller, pending_request->message,
                                           pending_request->status, pending_request->reason);
    reply->payload = arena_copy(controller->out->arena, pending_request->payload);
}
