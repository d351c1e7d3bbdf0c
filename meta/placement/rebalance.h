/* meta/placement/rebalance.h: grows and shrinks the cluster, by forming and dissolving node groups
 * (E3).
 *
 *     spares --> a group with loading shards --> they take buckets
 *     too few storage nodes --> draining --> retiring --> removed, and the members are erased
 *                                  '--> kept after all, if the nodes suffice again
 *
 *     rebalance_plan.c     plans which groups exist, and bucket_plan.c where the buckets go
 *     rebalance.c          carries those plans out
 *     shard_load.c     gives new shards the table definitions
 *     rebalance_report.c   describes the progress
 *
 *   (REBALANCE-1) Groups are formed only while no member changes or is down, and after the set of
 *       spares has been the same for a while. Spreading and repairs thus get the spares first (E1),
 *       and daemons that start together cause one change of size.
 *   (REBALANCE-2) Each change of the groups makes a plan due. The wanted map is planned once, when
 *       all new shards are loaded, and stays as it is until the next change. Only a target that
 *       runs out of disk space has it planned again, because the rows have then outgrown the plan.
 *   (REBALANCE-3) A group is dissolved only if the rows fit into the others. A failure causes that
 *       only after the controller has given up on a member (E15).
 *   (REBALANCE-4) The shards of a group are marked as retiring when the map gives them nothing, and
 *       are removed together once each has reported that it can retire. A primary reports that only
 *       after it has seen the mark and takes no more buckets, so a late order loses no rows.
 *   (REBALANCE-5) Overcrowding also dissolves groups (E14), but only if the rows fit and
 *       all replicas are in sync. It first waits for some seconds, since more hosts may be joining.
 */
#ifndef META_PLACEMENT_REBALANCE_H
#define META_PLACEMENT_REBALANCE_H

#include "meta/placement/rebalance_plan.h"

struct controller;
struct pending_request;

struct rebalance {
    uint64_t spares_hash; /* A hash of the nodes in no group (spares), to detect changes. */
    uint64_t quiet_us;    /* Spares form no group before then, in case more are starting. */
    uint64_t replan_us; /* The earliest time to plan again because a shard is out of disk space. */
    bool may_grow;      /* There may be enough spare nodes to form another node group. */
    enum spread_step spread_step; /* The last plan against overcrowded groups. */
    uint64_t spread_us;           /* When to make the next one. */
};

/* Returns whether rebalancing is enabled and not paused. */
bool rebalance_may_change(const struct controller *controller, const struct placement *placement);
/* Returns whether rebalance_decide has to run, even if all groups are complete. */
bool rebalance_has_work(const struct controller *controller, const struct decision *decision);
/* Takes the next step in forming or dissolving groups. Call it after replica_plan has run. */
void rebalance_decide(struct controller *controller, struct decision *decision,
                      const struct planner_facts *facts);
/* Begins to dissolve a node group, by moving its buckets to the other groups. */
void rebalance_drain_group(struct decision *decision, uint16_t group);
/* Dissolves groups if storage nodes are lacking and the rows fit into the others. Returns whether
 * it did. */
bool rebalance_relieve_shortage(struct decision *decision, const struct planner_facts *facts);
/* Requests a new target bucket map, because the node groups have changed. */
void rebalance_want_plan(struct decision *decision);
/* Handles `tessera scale --pause` and `--resume`. */
void rebalance_decide_pause(struct decision *decision, struct pending_request *pending_request);
/* Counts the new shards that still await the table definitions and are not being dissolved. */
uint32_t rebalance_count_loading(const struct placement *placement);

/* ---- status and log lines (rebalance_report.c) ---- */

/* Adds the progress of rebalancing to the controller's status. */
void rebalance_describe(const struct controller *controller, struct json_builder *json);
/* Returns the instruction for an operator whose cluster has an overcrowded group. */
const char *rebalance_spread_remedy(const struct controller *controller);
/* Appends the current step of rebalancing, if any, to the status's list of running changes. */
void rebalance_describe_step(const struct controller *controller, struct json_builder *steps);
/* Adds the group, the stage and the size of a shard to its status. */
void rebalance_describe_shard(const struct controller *controller,
                              const struct configuration_shard *shard, struct json_builder *json);
/* Logs the progress of rebalancing between the current placement and `after`. */
void rebalance_log(struct controller *controller, const struct placement *after);

#endif
