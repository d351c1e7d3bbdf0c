/* meta/placement/move.h: changes the members of node groups, and removes hosts from the cluster
 * (E1).
 *
 *     move_plan.c      decides the next step of each group
 *     move.c           gathers the facts for it, and carries the steps out
 *     move_command.c   checks and records the operator's wishes
 *     move_report.c    describes the progress
 *
 *   (MOVE-1) A node that has left its group joins another one only after it has registered without
 *       any shard. It is told to erase its files only while every shard of its old group has a live
 *       primary, because `tessera recover` may need them otherwise.
 *   (MOVE-2) A process that is told to erase its files never counts as empty, so a late copy of
 *       that message cannot reach a node that holds new rows.
 *   (MOVE-3) The nodes of a leaving host exit when none of them is in a group. The host is removed,
 *       and its key refused, only after they have exited or fallen silent.
 *   (MOVE-4) A working member of the cluster's etcd exits with its host only while the other two
 *       work. A running controller does not prove that, because its member may be down.
 *   (MOVE-5) A change waits for the transactions that it would abort, unless it is forced. That
 *       includes the open transactions of a leaving SQL daemon.
 */
#ifndef META_PLACEMENT_MOVE_H
#define META_PLACEMENT_MOVE_H

#include "meta/placement/move_plan.h"

struct controller;
struct pending_request;

struct moves {
    struct move list[NODE_GROUPS_MAX]; /* The last plan. */
    uint32_t count;
    /* For each group, the last hand-over that was requested, and how often. */
    struct move_request {
        uint16_t shard;
        uint32_t term, count;
    } requests[NODE_GROUPS_MAX];
    bool is_busy;     /* Some change is under way, so the plan is made again at tick_us. */
    uint64_t tick_us; /* Until then, no message to a node is repeated. */
};

/* ---- move.c ---- */

void moves_on_beat(struct controller *controller, const struct message *message);
/* Adds the next steps to the decision, and repeats the messages that nodes have to act on. */
void moves_decide(struct controller *controller, struct decision *decision);
/* Carries out a MOVE_ADD. */
void moves_add_member(struct decision *decision, uint16_t group, const struct move *move);
/* Returns whether the node is a leaving controller whose member etcd still needs (MOVE-4). */
bool moves_await_etcd(const struct controller *controller, const struct placement *placement,
                      const struct meta_node *node);
uint64_t moves_deadline(const struct controller *controller);
/* Returns whether the node is about to leave its group, so that it should get no primary. */
bool moves_avoid(const struct controller *controller, const struct meta_node *node);
struct move_facts moves_gather(struct controller *controller, struct decision *decision);

/* ---- move_command.c ---- */

/* These decide ADMIN_REPLICAS, ADMIN_LEAVE, ADMIN_STAY and ADMIN_FORCE. */
void moves_decide_replicas(struct controller *controller, struct decision *decision,
                           struct pending_request *pending_request);
void moves_decide_leave(struct controller *controller, struct decision *decision,
                        struct pending_request *pending_request);
void moves_decide_stay(struct decision *decision, struct pending_request *pending_request);
void moves_decide_force(struct controller *controller, const struct decision *decision,
                        const struct pending_request *pending_request);
/* These decide ADMIN_LEAVE_NODES and ADMIN_STAY_NODES. */
void moves_decide_leave_nodes(struct controller *controller, struct decision *decision,
                              struct pending_request *pending_request);
void moves_decide_stay_nodes(struct decision *decision, struct pending_request *pending_request);

/* ---- move_report.c ---- */

/* Adds the member "moves" to the controller's status. */
void moves_describe(const struct controller *controller, struct json_builder *json);
/* Formats the time that a move still needs, such as "40 s" or "3 min". */
const char *move_duration_text(uint64_t seconds, struct arena *arena);
/* Logs how a decision changes the group or the departure of a node. `before` may be NULL. */
void moves_log(struct controller *controller, const struct meta_node *before,
               const struct meta_node *after);

#endif
