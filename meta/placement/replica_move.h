/* meta/placement/replica_move.h: changes the members of node groups, and removes hosts from the
 * cluster (E1).
 *
 * A node group is a set of storage nodes, its members, that hold replicas of the same shards. A
 * spare is a storage node in no group.
 *
 *     replica_plan.c      decides the next step of each group
 *     replica_move.c           gathers the facts for it, and carries the steps out
 *     replica_command.c   checks and records the operator's commands
 *     replica_report.c    describes the progress
 *
 *   (REPLICA-MOVE-1) A node that has left its group joins another one only after it has registered
 *       without any shard. It is told to erase its files only while every shard of its old group
 *       has a live primary, because `tessera recover` may need them otherwise.
 *   (REPLICA-MOVE-2) A process that is told to erase its files never counts as empty, so a late
 *       copy of that message cannot reach a node that holds new rows.
 *   (REPLICA-MOVE-3) The nodes of a leaving host exit when none of them is in a group. The host is
 *       removed, and its key refused, only after they have exited or fallen silent.
 *   (REPLICA-MOVE-4) A working member of the cluster's etcd exits with its host only while the
 *       other two work. A running controller does not prove that, because its member may be down.
 *   (REPLICA-MOVE-5) A change waits for the transactions that it would abort, unless it is forced.
 *       That includes the open transactions of a leaving SQL daemon.
 */
#ifndef META_PLACEMENT_REPLICA_MOVE_H
#define META_PLACEMENT_REPLICA_MOVE_H

#include "meta/placement/replica_plan.h"

struct controller;
struct pending_request;

struct replica_moves {
    struct replica_move list[NODE_GROUPS_MAX]; /* The next step of each node group. */
    uint32_t count;
    /* For each group, the shard whose primary was last asked to hand over, and how many times. */
    struct hand_over_attempts {
        uint16_t shard;
        uint32_t term, count;
    } requests[NODE_GROUPS_MAX];
    bool is_busy;     /* Some change is under way, so the plan is made again at tick_us. */
    uint64_t tick_us; /* When to plan again, and to resend the orders to the nodes. */
};

void replica_moves_on_beat(struct controller *controller, const struct message *message);
/* Takes the next steps in moving replicas and removing hosts, and resends the nodes' orders. */
void replica_moves_decide(struct controller *controller, struct decision *decision);
/* Adds move->node to a replica group, and marks the member that it replaces, if any. */
void replica_moves_add_member(struct decision *decision, uint16_t group,
                              const struct replica_move *move);
/* Returns whether a leaving controller must wait, because etcd needs its host for a quorum. */
bool replica_moves_await_etcd(const struct controller *controller,
                              const struct placement *placement, const struct meta_node *node);
uint64_t replica_moves_deadline(const struct controller *controller);
/* Returns whether the node is about to leave its group, so that it should get no primary. */
bool replica_moves_avoid(const struct controller *controller, const struct meta_node *node);
struct planner_facts replica_moves_gather(struct controller *controller, struct decision *decision);

/* ---- the operator's commands (replica_command.c) ---- */

/* These handle the commands that set the replica count, and begin, cancel or force a removal. */
void replica_moves_decide_replicas(struct controller *controller, struct decision *decision,
                                   struct pending_request *pending_request);
void replica_moves_decide_leave(struct controller *controller, struct decision *decision,
                                struct pending_request *pending_request);
void replica_moves_decide_stay(struct decision *decision, struct pending_request *pending_request);
void replica_moves_decide_force(struct controller *controller, const struct decision *decision,
                                const struct pending_request *pending_request);
/* These handle the commands that remove single daemons, and that cancel such a removal. */
void replica_moves_decide_leave_nodes(struct controller *controller, struct decision *decision,
                                      struct pending_request *pending_request);
void replica_moves_decide_stay_nodes(struct decision *decision,
                                     struct pending_request *pending_request);

/* ---- status and log lines (replica_report.c) ---- */

/* Adds the replica moves and host removals in progress to the controller's status. */
void replica_moves_describe(const struct controller *controller, struct json_builder *json);
/* Formats the time that a move still needs, such as "40 s" or "3 min". */
const char *replica_duration_text(uint64_t seconds, struct arena *arena);
/* Logs how a decision changes the group or the departure of a node. `before` may be NULL. */
void replica_moves_log(struct controller *controller, const struct meta_node *before,
                       const struct meta_node *after);

#endif
