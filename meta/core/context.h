/* meta/core/context.h: the context that all parts of the controller share.
 *
 * It has the time, the output of the current step, and the durable state. Each part keeps its own
 * state in a struct that is opaque here, and only meta/controller.c sees all of those.
 */
#ifndef META_CORE_CONTEXT_H
#define META_CORE_CONTEXT_H

#include "base/list.h"
#include "meta/state/state.h"

struct controller {
    struct controller_options options;
    struct arena process_arena;
    struct effects *out;
    uint64_t now_us;
    uint64_t tag_last;        /* The id of the last operation on the configuration store. */
    uint32_t epoch;           /* This controller's election term while it leads, and otherwise 0. */
    uint32_t incarnation;     /* The number that the leader gave this standby process, or 0. */
    uint32_t failing_members; /* Bit N is set if the etcd member beside controller N is down. */

    struct event_log *event_log;
    struct placement_store *placement_store;
    struct election *election;
    struct leader_parts *leader_parts; /* Holds the structs that the following fields point to. */
    struct decider *decider;
    struct clocks *clocks;
    struct log_floors *log_floors;
    struct reachability *reachability;
    struct zones *zones;
    struct balancer *balancer;
    struct replica_moves *replica_moves;
    struct rebalance *rebalance;
    struct bucket_map *bucket_map;
    struct bucket_orders *bucket_orders;
    struct recover *recover;
    struct ddl_state *ddl_state;
    struct dictionary_store *dictionary_store;

    /* A leader that becomes a standby clears all fields from here on (controller_start_over). */
    struct arena controller_arena;
    struct meta_state state;
    struct member *members;
    uint32_t member_count;
    struct map member_by_node;
    struct list inbox; /* Waiting registrations, replicas' proposals and operator commands. */
    struct list free_pending_requests;
    /* An event may require a change of the nodes and shards or of the dictionary. This flag is
     * copied to the next two, and each stays set until its store is free for another write. */
    bool is_decision_wanted;
    bool is_placement_due, is_dictionary_due;
    bool is_recovering;      /* `tessera recover` is running, so all other work is suspended. */
    const char *stop_reason; /* The error with which the controller must exit, or NULL. */
    uint64_t operation_tag;  /* The id of the configuration store's operation in flight, or 0. */
    uint64_t retry_at_us;    /* When to read the configuration store again. */
    uint64_t expected_us;    /* When the next wakeup is due. A much later one shows a stall. */
    uint64_t resumed_us;     /* When the controller's process last resumed after a stall. */
    uint64_t beat_at_us;     /* When to send the next heartbeats to all nodes. */
    uint64_t lease_until_us; /* When the lease of a rolling restart expires, or 0 if unknown. */
    uint64_t binlog_tick_us; /* When to check again for a dead binlog writer to replace. */
    uint64_t repair_tick_us; /* When to check again whether a repair is due, or 0. */
};

/* Returns a failure timeout at this controller's timeout scale (N7). */
uint64_t controller_scaled(const struct controller *controller, uint64_t timeout_us);
struct message *controller_message(struct controller *controller, enum message_kind kind,
                                   uint16_t to_node);
struct message *controller_message_to_shard(struct controller *controller, enum message_kind kind,
                                            const struct configuration_shard *shard);
void controller_push_configuration(struct controller *controller, uint16_t node);
/* If is_decision_wanted is set, clears it and schedules a placement and a dictionary decision. */
void controller_schedule_decisions(struct controller *controller);

#endif
