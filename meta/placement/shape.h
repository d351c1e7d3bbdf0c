/* meta/placement/shape.h: grows and shrinks the cluster, by forming and dissolving node groups
 * (E3).
 *
 *     spares --> a group with loading shards --> they take buckets
 *     too few storage nodes --> draining --> retiring --> removed, and the members are erased
 *                                  '--> kept after all, if the nodes suffice again
 *
 *     shape_plan.c     plans which groups exist, and bucket_plan.c where the buckets go
 *     shape.c          carries those plans out
 *     shard_load.c     gives new shards the table definitions
 *     shape_report.c   describes the progress
 *
 *   (SHAPE-1) Groups are formed only while no member changes or is down, and after the set of
 *       spares has been the same for a while. Spreading and repairs thus get the spares first (E1),
 *       and daemons that start together cause one change of size.
 *   (SHAPE-2) Each change of the groups makes a plan due. The wanted map is planned once, when all
 *       new shards are loaded, and stays as it is until the next change. Only a target that runs
 *       out of memory has it planned again, because the rows have then outgrown the plan.
 *   (SHAPE-3) Only a command dissolves a group, because only then can a shrink that does not fit be
 *       refused. A failure never does.
 *   (SHAPE-4) The shards of a group are marked as retiring when the map gives them nothing, and are
 *       removed together once each has reported that it can retire. A primary reports that only
 *       after it has seen the mark and takes no more buckets, so a late order loses no rows.
 */
#ifndef META_PLACEMENT_SHAPE_H
#define META_PLACEMENT_SHAPE_H

#include "meta/placement/shape_plan.h"

struct controller;
struct pending_request;

struct shape {
    uint64_t spares_hash; /* Identifies the spares and their states. */
    uint64_t quiet_us;    /* From then on, they count as settled (SHAPE-1). */
    uint64_t replan_us;   /* From then on, a full target may change the wanted map (SHAPE-2). */
    bool may_grow;        /* Spares may yet form a group. */
};

/* ---- shape.c ---- */

/* Returns whether the format level allows rebalancing, and the operator has not paused it. */
bool shape_may_change(const struct controller *controller, const struct placement *placement);
/* Adds the next change of the groups or of the wanted map. Call it after the planner of members. */
void shape_decide(struct controller *controller, struct decision *decision,
                  const struct move_facts *facts);
/* Begins to dissolve a group. */
void shape_drain_group(struct decision *decision, uint16_t group);
/* Makes a plan due (SHAPE-2). */
void shape_want_plan(struct decision *decision);
/* Decides ADMIN_PAUSE_REBALANCING and ADMIN_RESUME_REBALANCING. */
void shape_decide_pause(struct decision *decision, struct pending_request *pending_request);
/* Counts the loading shards, except for those that are draining. */
uint32_t shape_count_loading(const struct placement *placement);

/* ---- shape_report.c ---- */

/* Adds the member "rebalancing" to the controller's status. */
void shape_describe(const struct controller *controller, struct json_builder *json);
/* Appends the present step, if there is one, to the list of the changes under way. */
void shape_describe_step(const struct controller *controller, struct json_builder *steps);
/* Adds the group, the stage and the size of a shard to its status. */
void shape_describe_shard(const struct controller *controller,
                          const struct configuration_shard *shard, struct json_builder *json);
/* Logs how the placement `after` differs from the present one. */
void shape_log(struct controller *controller, const struct placement *after);

#endif
