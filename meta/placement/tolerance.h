/* meta/placement/tolerance.h: the failures of hosts and zones that the cluster would survive now
 * (E14).
 *
 * The cluster serves while each of these sets of working nodes keeps its quorum:
 *
 *     the in-sync replicas of each shard             1
 *     the controllers that can read the placement    1
 *     the members of the cluster's own etcd          2
 *     the SQL daemons                                1
 *
 * The fewest failures that break a quorum are those of the set's largest hosts or zones, so no
 * combinations have to be tried.
 *
 *   (TOLERANCE-1) A node counts only if the leader has no doubt about it. The result may thus be
 *       too low for a moment, and is too high only while a failure is still unnoticed.
 */
#ifndef META_PLACEMENT_TOLERANCE_H
#define META_PLACEMENT_TOLERANCE_H

#include "meta/placement/spread.h"

struct tolerance_facts {
    const struct placement *placement;
    const bool *is_working;   /* One for each node of the placement. */
    uint32_t failing_members; /* Bit N is set if the etcd member beside controller N is down. */
    bool has_external_store;  /* The operator's etcd has the placement, and is assumed to work. */
};

struct tolerance {
    bool serves;            /* Every set has its quorum. Otherwise the counts are 0. */
    uint32_t failure_count; /* Any so many domains may fail at once. */
    /* The domains whose failure alone would stop the cluster. */
    struct indispensable {
        const struct meta_node *node; /* One of the domain's nodes. */
        const char *reason;           /* A predicate, such as "has all working SQL daemons". */
    } * indispensable;
    uint32_t indispensable_count;
};
/* This is a pure function. Its result points into the arena and the placement. */
struct tolerance tolerance_of(const struct tolerance_facts *facts, enum domain_kind kind,
                              struct arena *arena);

/* Adds the member "tolerance" to the status of the leading controller. */
void tolerance_describe(const struct controller *controller, struct json_builder *json);

#endif
