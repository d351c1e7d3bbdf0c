/* meta/member/clocks.h: the agreement of the hosts on the cluster time (X21). */
#ifndef META_MEMBER_CLOCKS_H
#define META_MEMBER_CLOCKS_H

#include "wire/node_clock.h"

struct controller;
struct json_builder;
struct member;

/* What the controller knows about the clocks of one node. */
struct member_clock {
    bool is_measured;
    uint64_t measured_us;
    /* The lower and upper bound of the node's monotonic clock minus the controller's. */
    int64_t lead_us_min, lead_us_max;
    int64_t wall_offset_us; /* The node's wall clock minus its monotonic clock. */
    int64_t told_offset_us; /* The clock correction that the node was last sent, or 0. */
    int64_t skew_us; /* The node's wall clock minus the cluster time, or 0 if within tolerance. */
};

struct clocks {
    struct node_clock own;
    /* The cluster time minus the controller's monotonic clock, or 0. Until the hosts have agreed,
     * it is the time that the nodes have from an earlier controller. */
    int64_t offset_us;
    bool is_agreed, has_majority;
    /* This host's wall clock minus the cluster time, or 0 if within tolerance. */
    int64_t own_skew_us;
};

/* Returns a heartbeat for the node, which asks for its clocks and tells it the cluster time. */
struct beat clocks_request(struct controller *controller, struct member *member);
/* Asks a newly registered node for its clocks at once, instead of at the next heartbeat. */
void clocks_on_registered(struct controller *controller, struct member *member);
void clocks_on_answer(struct controller *controller, struct member *member,
                      const struct beat *answer);
/* Computes the cluster time from the latest measurements, and logs the wrong clocks. */
void clocks_agree(struct controller *controller);
/* Adds the nodes whose wall clocks are off to the status, as the array "wrong_clocks". */
void clocks_describe(const struct controller *controller, struct json_builder *json);

#endif
