/* meta/member/zones.h: zone labels, the zone that primaries prefer, and the spread of the voters
 * (E8).
 *
 * A zone is a set of hosts that may fail together. A voter is one of the three hosts that run a
 * controller and a member of etcd. replica_plan.h spreads the replicas over the zones, and
 * placement.c moves the primaries. This file does the rest.
 *
 *   (ZONES-1) If two voting hosts share a zone and a running host of a zone without a voter exists,
 *       that host takes over one of the two votes. It then proceeds like the replacement of a voter
 *       that has left (N3b), and the former voter stops its controller and its member of etcd.
 *   (ZONES-2) A vote moves only after all three controllers and members of etcd have worked for
 *       STEADY_US, because etcd has only two members until the new one has started.
 *   (ZONES-3) The first host and the witnesses keep their votes. A leader never takes its own vote
 *       away, but passes the lead on first (ABDICATION-3).
 */
#ifndef META_MEMBER_ZONES_H
#define META_MEMBER_ZONES_H

#include "meta/state/state.h"

struct controller;
struct json_builder;
struct pending_request;

struct zones {
    uint64_t steady_since_us; /* Since when all controllers and etcd members are healthy, or 0. */
    uint64_t tick_us;         /* When to retry moving a controller to another zone, or 0. */
    bool must_abdicate; /* The leader itself must move to another zone, so it steps down first. */
};

/* These handle the commands that set a host's zone, and the preferred zone for primaries. */
void zones_decide_label(struct decision *decision, struct pending_request *pending_request);
void zones_decide_preference(struct decision *decision, struct pending_request *pending_request);
/* Returns false after refusing a zone that is malformed. */
bool zones_check_label(struct pending_request *pending_request, struct slice zone);

/* Moves a controller and its etcd member from a zone that has two to a zone that has none. */
void zones_decide_voters(struct controller *controller, struct decision *decision);
uint64_t zones_deadline(const struct controller *controller);
/* Returns the host whose controller could move to `new_voter` to cover another zone, or NULL. */
const struct host_record *zones_voter_for(const struct controller *controller,
                                          const struct placement *placement,
                                          const struct host_record *new_voter);

/* Adds the preferred zone and the warnings about zones to the controller's status. */
void zones_describe(const struct placement *placement, struct json_builder *json);

#endif
