/* wire/node_clock.h: a node's copy of the cluster time, on which most hosts agree (X21).
 *
 * The controller compares the wall clocks of the hosts (meta/member/clocks.c), and gives each node
 * the offset from its monotonic clock to the cluster time. A jump of the node's own wall clock thus
 * has no effect. The offset is known only within a round trip, so the node has an earliest and a
 * latest time, as with TrueTime (Corbett et al., "Spanner", OSDI 2012). Times count microseconds
 * since 1970 UTC, and are 0 until the controller has sent the first offset.
 *
 *   (NODE-CLOCK-1) The earliest time stands still instead of going back, unless it was wrong by
 *       more than CLOCK_TOLERANCE_US. A new measurement thus brings no expired row back.
 *   (NODE-CLOCK-2) The settled time follows a jump ahead only after CLOCK_SETTLE_US, because a
 *       single host has no other that could contradict it.
 */
#ifndef WIRE_NODE_CLOCK_H
#define WIRE_NODE_CLOCK_H

#include "wire/step.h"

/* A clock counts as wrong if it differs from the cluster time by more than this. */
#define CLOCK_TOLERANCE_US 1000000
#define CLOCK_SETTLE_US    60000000
/* Two monotonic clocks are assumed to drift apart by at most one part in so many. */
#define CLOCK_DRIFT_PARTS 5000

/* A zeroed clock knows no time. */
struct node_clock {
    int64_t wall_offset_us; /* That of the host's own clock, at the last heartbeat. */
    int64_t offset_us;
    uint64_t error_us, told_us;
    bool has_majority;
    uint64_t time_us_min; /* NODE-CLOCK-1 */
    /* The offset before the last jump ahead, and the monotonic time until which it counts. */
    int64_t settled_offset_us;
    uint64_t settles_at_us;
};

static inline void node_clock_on_event(struct node_clock *clock, const struct event *event) {
    if (event->wall_offset_us != 0) clock->wall_offset_us = event->wall_offset_us;
}
/* Adopts the cluster time if the heartbeat has one. */
void node_clock_on_beat(struct node_clock *clock, const struct beat *beat, uint64_t now_us);
/* Returns the reply to a heartbeat. */
struct beat node_clock_answer(const struct node_clock *clock, const struct beat *request,
                              uint64_t now_us);

uint64_t node_clock_earliest_us(const struct node_clock *clock, uint64_t now_us);
uint64_t node_clock_latest_us(const struct node_clock *clock, uint64_t now_us);
uint64_t node_clock_settled_us(const struct node_clock *clock, uint64_t now_us);
/* Returns `wall_us`, or the cluster time if most hosts say that `wall_us` is wrong. */
uint64_t node_clock_correct_us(const struct node_clock *clock, uint64_t now_us, uint64_t wall_us);

#endif
