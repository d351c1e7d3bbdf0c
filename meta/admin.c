/* admin.c: queues the commands of the `tessera` tool, dispatches them, and sends the replies. */

#include "meta/admin.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/core/request.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/member/hosts.h"
#include "meta/member/upgrade.h"
#include "meta/member/zones.h"
#include "meta/placement/binlog.h"
#include "meta/placement/bucket_map.h"
#include "meta/placement/lost_group.h"
#include "meta/placement/rebalance.h"
#include "meta/placement/repair.h"
#include "meta/placement/replica_move.h"
#include "meta/placement/seal.h"
#include "row/json/json_build.h"
#include "wire/admin_command.h"

enum { WAITING_MAX = 32 };

void admin_on_request(struct controller *controller, const struct message *message) {
    if (controller->is_recovering) {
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

static void give_up_decide(struct controller *controller, struct decision *decision,
                           struct pending_request *pending_request) {
    const struct placement *proposed = &decision->proposed;
    const uint16_t group = lost_group_check(controller, proposed, pending_request);
    if (group == 0) return;
    const bool has_system_shard = group == placement_shard(proposed, SHARD_SYSTEM)->group;
    if (has_system_shard && !dictionary_store_salvage(controller))
        admin_refuse(pending_request, STATUS_UNAVAILABLE,
                     "no running node group has a copy of the definitions of the tables. Start "
                     "all remaining hosts, or restore a backup");
    else if (!has_system_shard && !dictionary_store_is_loaded(controller))
        admin_refuse(pending_request, STATUS_UNAVAILABLE,
                     "shard 1, which holds the definitions of the tables, does not serve. If its "
                     "group is lost too, give that one up first");
    else
        lost_group_decide(controller, decision, pending_request,
                          dictionary_salvage_may_lag(controller) ? DEFINITIONS_MAY_LAG
                                                                 : DEFINITIONS_CURRENT);
}

void admin_decide(struct controller *controller, struct decision *decision,
                  struct pending_request *pending_request) {
    pending_request->status = STATUS_OK;
    pending_request->reason = NULL;
    pending_request->payload = SLICE_EMPTY;
    if (!PLANTED(OBEY_REMOVED) && !hosts_check_origin(&decision->proposed, pending_request)) return;
    switch ((enum admin_command)pending_request->message->admin.command) {
    case ADMIN_DESCRIBE: describe_decide(controller, pending_request); return;
    case ADMIN_FORCE: replica_moves_decide_force(controller, decision, pending_request); return;
    case ADMIN_PREPARE_RESTART:
    case ADMIN_RESTART: restart_decide(controller, pending_request); return;
    case ADMIN_SEAL: seal_decide(controller, decision, pending_request); return;
    case ADMIN_GIVE_UP: give_up_decide(controller, decision, pending_request); return;
    case ADMIN_RAISE_LEVEL: upgrade_decide_raise(controller, decision, pending_request); return;
    case ADMIN_LEASE_RESTARTS: upgrade_decide_lease(controller, decision, pending_request); return;
    case ADMIN_RELEASE_RESTARTS: upgrade_decide_release(decision, pending_request); return;
    case ADMIN_REPLICAS:
        replica_moves_decide_replicas(controller, decision, pending_request);
        return;
    case ADMIN_LEAVE: replica_moves_decide_leave(controller, decision, pending_request); return;
    case ADMIN_STAY: replica_moves_decide_stay(decision, pending_request); return;
    case ADMIN_MOVE_BUCKETS: bucket_orders_decide_move(decision, pending_request); return;
    case ADMIN_PAUSE_REBALANCING:
    case ADMIN_RESUME_REBALANCING: rebalance_decide_pause(decision, pending_request); return;
    case ADMIN_LEAVE_NODES:
        replica_moves_decide_leave_nodes(controller, decision, pending_request);
        return;
    case ADMIN_STAY_NODES: replica_moves_decide_stay_nodes(decision, pending_request); return;
    case ADMIN_REPAIR_DELAY:
    case ADMIN_SUSPEND_REPAIRS:
    case ADMIN_RESUME_REPAIRS: repair_decide_command(decision, pending_request); return;
    case ADMIN_SIZE_HOST: hosts_decide_size(decision, pending_request); return;
    case ADMIN_FOUND: hosts_decide_found(decision, pending_request); return;
    case ADMIN_INVITE: hosts_decide_invite(controller, decision, pending_request); return;
    case ADMIN_JOIN: hosts_decide_join(controller, decision, pending_request); return;
    case ADMIN_LABEL_ZONE: zones_decide_label(decision, pending_request); return;
    case ADMIN_PREFER_ZONE: zones_decide_preference(decision, pending_request); return;
    case ADMIN_BINLOG_ON: binlog_decide_on(controller, decision, pending_request); return;
    case ADMIN_BINLOG_OFF: binlog_decide_off(decision); return;
    case ADMIN_SET_CREDENTIALS:
    case ADMIN_SET_KEY_FINGERPRINT:
    case ADMIN_STOP_HOST:
    case ADMIN_FIND_BLOCKERS:
    case ADMIN_KILL_BLOCKERS:
    case ADMIN_READ_WORKLOAD:
    case ADMIN_LIMIT_MEMORY: break; /* These commands go to single daemons. */
    }
    admin_refuse(pending_request, STATUS_UNSUPPORTED,
                 "the controller does not know this command. Use the tool of its release.");
}

void admin_answer(struct controller *controller, const struct pending_request *pending_request) {
    struct admin_reply *reply = admin_reply_now(controller, pending_request->message,
                                                pending_request->status, pending_request->reason);
    reply->payload = arena_copy(controller->out->arena, pending_request->payload);
}
