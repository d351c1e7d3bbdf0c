/* wire/unreached.h: the reports in which a node tells the controller which storage nodes it cannot
 * reach (N5). SQL daemons and storage daemons each embed one tracker.
 *
 *   (UNREACHED-1) A report lists the storage nodes that the controller believes to be live, and to
 *       which this node has had no connection for a while. A node that has just registered gets
 *       more time than one whose connection has closed.
 *   (UNREACHED-2) A report is sent when the list changes, and is repeated every UNREACHED_REPEAT_US
 *       while the list is not empty. A report may therefore be lost, and a healthy cluster sends
 *       none. A new configuration makes the repetition due, because it may come from a new leader.
 *   (UNREACHED-3) Time is counted in ticks that this node has executed, so a stall of this node is
 *       no evidence against another.
 */
#ifndef WIRE_UNREACHED_H
#define WIRE_UNREACHED_H

#include "wire/configuration.h"

#define UNREACHED_REPEAT_US 1000000

struct unreached_tracker {
    struct unreached_node {
        uint32_t incarnation;
        uint8_t missing_ticks;
        bool is_open, was_open, is_listed; /* was_open refers to this incarnation. */
    } nodes[NODES_MAX];                    /* by node_storage_index */
    uint16_t own_node;
    uint32_t ticks_since_report;
    uint64_t tick_us; /* When unreached_tick is due, or UINT64_MAX. */
};

void unreached_open(struct unreached_tracker *tracker, uint16_t own_node);
void unreached_on_peer(struct unreached_tracker *tracker, const struct peer *peer, uint64_t now_us);
void unreached_on_configuration(struct unreached_tracker *tracker, uint64_t now_us);
/* Call it at tick_us. `configuration` may be NULL. Returns true if the caller must send
 * *report_out, which lies in `arena`, to the controller. */
bool unreached_tick(struct unreached_tracker *tracker,
                    const struct cluster_configuration *configuration, uint64_t now_us,
                    struct arena *arena, struct unreached *report_out);

#endif
