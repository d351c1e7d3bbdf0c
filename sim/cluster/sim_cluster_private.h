/* sim/cluster/sim_cluster_private.h: the state of a simulated cluster, for the files that implement
 * it. */
#ifndef SIM_CLUSTER_SIM_CLUSTER_PRIVATE_H
#define SIM_CLUSTER_SIM_CLUSTER_PRIVATE_H

#include "sim/cluster/sim_cluster.h"
#include "sim/workload/key_client.h"
#include "sim/workload/mixed_client.h"
#include "sim/workload/past_client.h"
#include "sim/workload/redis/maxmemory_client.h"
#include "sim/workload/redis/redis_workload.h"
#include "sim/workload/survivor_client.h"
#include "sim/workload/undo_client.h"
#include "sim/workload/workload.h"

struct sim_cluster_node {
    struct sim_cluster *sim_cluster;
    uint16_t node;
    uint32_t index; /* The node's index among the nodes of the same kind, from 0. */
    uint32_t start_count;
    char name[16];
    char host[16]; /* Empty if the node does not report its host. */
    /* These describe a host that has a record (sim_cluster_assign_host). */
    uint8_t host_key[HOST_FINGERPRINT_BYTES];
    bool has_joined;
    /* The node group of a storage node, from 1. It is 0 until the node holds a shard. */
    uint32_t group;
    uint64_t steps_to_tree_check; /* The steps of a storage node until its next comparison. */
    struct inspect_store charged; /* Its counters when its last step was charged. */
    uint64_t charged_ahead_bytes;
};

struct sim_cluster {
    struct sim_cluster_options options;
    struct sim *sim;
    struct history history;
    struct ddl_history ddl_history;
    struct cycle_history cycle_history;
    struct oltp_history oltp_history;
    struct bulk_history bulk_history;
    struct xa_history xa_history;
    struct lock_history lock_history;
    struct order_history order_history;
    struct column_history column_history;
    struct migration_history migration_history;
    struct rebuild_history rebuild_history;
    struct backup_history backup_history;
    struct past_history past_history;
    struct undo_history undo_history;
    struct key_history key_history;
    struct survivor_history survivor_history;
    struct redis_history redis_history;
    struct maxmemory_history maxmemory_history;
    struct nearest_history nearest_history;
    struct bucket_history bucket_history;
    struct binlog_history binlog_history;
    struct variant_history variant_history;
    struct mixed_client mixed_clients[MIXED_CLIENT_COUNT];
    struct checker checker;
    struct bucket_checker bucket_checker;
    struct dictionary_checker dictionary_checker;
    struct members_checker members_checker;
    struct election_checker election_checker;
    struct level_checker levels;
    struct sim_cluster_node metas[META_NODES_MAX], stores[SIM_CLUSTER_STORES_MAX],
        sql_nodes[SIM_CLUSTER_SQL_NODES_MAX], streams[SIM_CLUSTER_STREAMS_MAX];
    enum workload_phase phases[SIM_CLUSTER_SQL_NODES_MAX];
    bool is_audited;
    bool is_expiry_audited, is_quota_audited;
    struct {
        sim_observer *observe;
        void *context;
    } observers[4]; /* Those of sim_cluster_observe_too. */
    uint32_t observer_count;
    uint64_t revision; /* The newest configuration revision that the controller has sent. */
    struct cluster_configuration *configuration; /* That configuration, or NULL. */
    struct chunk_source scratch;
    struct arena configuration_arena;
    uint32_t live_stores, deaths;
    /* The options of the controller that is being started. */
    bool is_recovering, is_unconfirmed;
    uint32_t recover_plan_id;
};

/* The context of each of these machines is a struct sim_cluster_node. */
extern const struct sim_machine sim_controller_machine, sim_store_machine,
    sim_punctual_store_machine, sim_census_store_machine, sim_sql_node_machine, sim_stream_machine;

/* Notes the start of a node, and returns a seed for it. */
uint64_t sim_cluster_start_seed(struct sim_cluster_node *node);

#endif
