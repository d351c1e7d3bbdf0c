/* meta/placement/recover.h: the state of a controller that was started to rebuild the placement
 * (R9).
 *
 *     recover.c        collects the registrations of the storage nodes, and writes the placement
 *     recover_plan.c   chooses a replica for each shard, and says what may be lost
 */
#ifndef META_PLACEMENT_RECOVER_H
#define META_PLACEMENT_RECOVER_H

#include "meta/state/state.h"

struct controller;
struct pending_request;

/* What the recovery knows about one storage node's data directory. */
struct inventory_node {
    /* Its registration, or NULL if there is none with a directory of this cluster. */
    const struct register_node *report;
    /* A phrase that says why the directory may lack commits, or NULL if there is no such sign. */
    const char *flaw;
};

/* The input and the choices of a recovery, from the storage nodes and the configuration store. */
struct recover_inventory {
    uint64_t cluster_id;
    bool is_placement_current; /* No storage node has seen a newer placement than the stored one. */
    /* The newest known configuration, which gives the node groups and the bucket maps. */
    const struct cluster_configuration *newest;
    struct inventory_node nodes[NODES_MAX]; /* Indexed by node_storage_index. */
    uint16_t *chosen; /* For each shard of `newest`, the node whose log it continues from, or 0. */
    /* No intact replica of the system shard was in sync, so its accounts may be outdated. */
    bool rolls_dictionary_back;
    /* The highest values that any node has seen. The rebuilt placement continues above them. */
    uint64_t revision_max, timestamp_max;
    uint32_t term_max, incarnation_max, table_id_max;
};

struct recover {
    struct pending_request *reports[NODES_MAX]; /* Each storage node's registration, or NULL. */
    struct recover_plan plan;
    struct arena plan_arena;
};

void recover_open(struct controller *controller);
void recover_close(struct controller *controller);
void recover_on_register(struct controller *controller, const struct message *message);
/* Called after the configuration store was read. Ends the recovery if its result is stored. */
void recover_on_load(struct controller *controller);
/* Updates the plan. If the operator has confirmed that plan, it adds it to the decision. */
void recover_decide(struct controller *controller, struct decision *decision);
void recover_describe(const struct controller *controller, struct json_builder *json);

/* Plans a recovery from the storage nodes' reports so far. Both results are in `arena`. */
void recover_plan_make(struct controller *controller, struct arena *arena,
                       struct recover_inventory *inventory_out, struct recover_plan *plan_out);
/* Returns whether the shard has not got its first bucket yet, or has given its last one away. */
bool recover_shard_is_empty(const struct cluster_configuration *newest,
                            const struct configuration_shard *shard);

#endif
