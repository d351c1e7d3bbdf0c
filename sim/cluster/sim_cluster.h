/* sim/cluster/sim_cluster.h: a simulated Tessera cluster, with its clients and checkers.
 *
 * Process 0 is the first controller. The storage nodes follow it, then the SQL daemons, the stream
 * nodes, and any further controllers. The clients run on fibers inside the SQL daemons. Their
 * requests and the replies are recorded in the history (sim/checker/history.h), which lies outside
 * all simulated processes and therefore survives every crash.
 */
#ifndef SIM_CLUSTER_SIM_CLUSTER_H
#define SIM_CLUSTER_SIM_CLUSTER_H

#include "meta/meta.h"
#include "sim/checker/bucket_checker.h"
#include "sim/checker/checker.h"
#include "sim/checker/dictionary_checker.h"
#include "sim/checker/election_checker.h"
#include "sim/checker/history.h"
#include "sim/checker/level_checker.h"
#include "sim/checker/members_checker.h"
#include "sim/core/feature.h"
#include "sim/core/sim.h"
#include "sim/workload/backup_client.h"
#include "sim/workload/bucket_client.h"
#include "sim/workload/bulk_client.h"
#include "sim/workload/column_client.h"
#include "sim/workload/cycle_client.h"
#include "sim/workload/ddl_client.h"
#include "sim/workload/lock_client.h"
#include "sim/workload/migration_client.h"
#include "sim/workload/nearest_client.h"
#include "sim/workload/oltp_client.h"
#include "sim/workload/order_client.h"
#include "sim/workload/rebuild_client.h"
#include "sim/workload/shop_client.h"
#include "sim/workload/variant_client.h"
#include "sim/workload/xa_client.h"
#include "storage/inspect.h"
#include "storage/storage.h"

#define SIM_CLUSTER_STORES_MAX    144
#define SIM_CLUSTER_SQL_NODES_MAX 144
#define SIM_CLUSTER_STREAMS_MAX   12
#define SIM_CLUSTER_CLIENTS_MAX   8 /* The most clients of one workload in each SQL daemon. */

struct sim_cluster_options {
    uint64_t seed;
    bool has[FEATURE_COUNT];
    uint16_t store_count, replica_count, shards_per_group, sql_node_count;
    /* The controllers after the first, which are on the following hosts (sim/fault/election.h). */
    uint16_t standby_count;
    bool
        has_external_store; /* They share one store from the start, so the placement never moves. */
    /* With a single host, the nodes report no host name. The controller runs on the first host. */
    uint16_t host_count;
    /* If true, consecutive storage nodes share a host. Otherwise the nodes are assigned to hosts
     * round-robin. */
    bool has_host_blocks;
    /* If this is not 0, only so many storage nodes form the cluster, and the others join it later
     * (sim/operator/members.h). store_hosts then gives the host of each. */
    uint16_t founder_count;
    uint8_t store_hosts[SIM_CLUSTER_STORES_MAX];
    /* The later hosts join with tokens, and get their nodes from the controller
     * (sim/operator/hosts.h). */
    bool has_host_records;
    /* The numbers of key-value clients (sim/workload/workload.h), OLTP clients and bulk clients in
     * each SQL daemon. */
    uint16_t client_count, oltp_client_count, bulk_client_count;
    uint32_t order_run_length; /* See struct order_client. */
    /* The stream nodes, which are on the first hosts (sim/operator/binlog.h), and two of their
     * options. */
    uint16_t stream_count;
    uint64_t stream_window_bytes, stream_checkpoint_us;
    enum durability durability;
    uint32_t timeout_scale; /* The factor for all failure timeouts (N7). 0 means 1. */
    struct sim_faults faults;
    struct sim_costs costs;
    /* The rate at which the step of a client makes its statement long work. Half of the clients may
     * be spared at any time, so that they are interactive and the daemons are contended. */
    uint32_t long_work_rate;
    bool spares_clients;
    /* The next fields are passed to the storage nodes. See struct store_options. */
    size_t memory_bytes;
    uint32_t log_segment_bytes, table_count, tail_bytes, part_bytes;
    uint64_t checkpoint_log_bytes, log_held_bytes, log_gap_bytes;
    uint32_t write_buffer_bytes, sorted_block_bytes, capture_pause_us, long_read_pause_us;
    uint32_t pace_look_us, step_work;
    uint32_t prompt_commit_count; /* as in struct cluster_options */
    /* The most rows that a storage node handles in one step. It is also used as `batch_rows` in
     * struct cluster_options. */
    uint32_t step_rows;
    uint32_t row_lock_count; /* As in the options of a store. */
    /* About how many rows the key-value workload loads at the start (struct workload_options). */
    uint32_t first_rows;
    /* The size above which a row's long values are stored outside it, and the size of the parts in
     * which they are stored (struct cluster_options). */
    uint32_t row_bytes_max, value_part_bytes;
    /* The size of the parts in which the controller sends the dictionary to a SQL daemon (struct
     * controller_options). */
    uint32_t dictionary_part_bytes;
    /* The next fields are passed to the bulk clients. See struct bulk_options. */
    uint32_t value_bytes_max, crowd_rows;
    bool only_writes;
    /* The clients of a census (sim/census.h), or NULL. Its nodes do no work for tests. */
    struct census_load *census;
};

struct sim_cluster;

struct sim_cluster *sim_cluster_open(const struct sim_cluster_options *options);
void sim_cluster_close(struct sim_cluster *sim_cluster);
struct sim *sim_cluster_sim(struct sim_cluster *sim_cluster);
struct history *sim_cluster_history(struct sim_cluster *sim_cluster);
const struct bulk_history *sim_cluster_bulk_history(const struct sim_cluster *sim_cluster);
const struct xa_history *sim_cluster_xa_history(const struct sim_cluster *sim_cluster);
const struct variant_history *sim_cluster_variant_history(const struct sim_cluster *sim_cluster);
struct binlog_history *sim_cluster_binlog_history(struct sim_cluster *sim_cluster);
struct survivor_history *sim_cluster_survivor_history(struct sim_cluster *sim_cluster);
struct mixed_client *sim_cluster_mixed_client(struct sim_cluster *sim_cluster, uint32_t number);
struct nearest_history *sim_cluster_nearest_history(struct sim_cluster *sim_cluster);
const struct lock_history *sim_cluster_lock_history(const struct sim_cluster *sim_cluster);
const struct order_history *sim_cluster_order_history(const struct sim_cluster *sim_cluster);
const struct column_history *sim_cluster_column_history(const struct sim_cluster *sim_cluster);
const struct migration_history *
sim_cluster_migration_history(const struct sim_cluster *sim_cluster);
/* Returns the checker that observes every step of the storage nodes. Its counters tell what the
 * nodes have done so far. */
const struct checker *sim_cluster_checker(const struct sim_cluster *sim_cluster);
/* Tells the checker that the list of restore points is lost, or may return to an older copy. */
void sim_cluster_forget_points(struct sim_cluster *sim_cluster);
const struct dictionary_checker *sim_cluster_dictionary(const struct sim_cluster *sim_cluster);
const struct members_checker *sim_cluster_members(const struct sim_cluster *sim_cluster);
/* Returns the newest configuration that a controller has sent, or NULL. It is valid until the
 * simulation runs again. */
const struct cluster_configuration *
sim_cluster_configuration(const struct sim_cluster *sim_cluster);
const struct bucket_checker *sim_cluster_buckets(const struct sim_cluster *sim_cluster);
const struct bucket_history *sim_cluster_bucket_history(const struct sim_cluster *sim_cluster);
struct level_checker *sim_cluster_levels(struct sim_cluster *sim_cluster);
/* Returns the stage of the shard copy that a storage node is receiving, or INSPECT_NONE if it
 * receives none or is down. */
enum inspect_copy sim_cluster_copy_of(const struct sim_cluster *sim_cluster, uint32_t store);
const struct ddl_history *sim_cluster_ddl_history(const struct sim_cluster *sim_cluster);
/* Returns the cluster handle of a SQL daemon, or NULL if the daemon is down. */
const struct cluster *sim_cluster_cluster(const struct sim_cluster *sim_cluster, uint32_t sql_node);
const struct sim_cluster_options *sim_cluster_options(const struct sim_cluster *sim_cluster);
/* Returns a source of scratch memory for the checkers. It belongs to no simulated process. */
struct chunk_source sim_cluster_scratch(void);
/* Adds one of a few observers to the checkers. It is called after them. */
void sim_cluster_observe_too(struct sim_cluster *sim_cluster, sim_observer *observer,
                             void *context);
/* Removes the observer that was added last. */
void sim_cluster_drop_observer(struct sim_cluster *sim_cluster);
/* Makes a node run on this host from its next start. sim_cluster_host_of does not change. */
void sim_cluster_assign_host(struct sim_cluster *sim_cluster, uint16_t node_number,
                             const struct host_record *host);
/* Starts all processes. The clients begin to work as soon as their SQL daemon is ready. */
void sim_cluster_start(struct sim_cluster *sim_cluster);
uint32_t sim_cluster_process_count(const struct sim_cluster *sim_cluster);
uint32_t sim_cluster_process_of_store(const struct sim_cluster *sim_cluster, uint32_t store);
uint32_t sim_cluster_process_of_sql_node(const struct sim_cluster *sim_cluster, uint32_t sql_node);
uint32_t sim_cluster_process_of_stream(const struct sim_cluster *sim_cluster, uint16_t node);
uint32_t sim_cluster_process_of_controller(const struct sim_cluster *sim_cluster, uint16_t node);
/* These return the running controller with the highest epoch, or else the first controller. */
uint16_t sim_cluster_leader(const struct sim_cluster *sim_cluster);
uint32_t sim_cluster_process_of_leader(const struct sim_cluster *sim_cluster);
const struct election_checker *sim_cluster_elections(const struct sim_cluster *sim_cluster);
/* Ends all controllers but the first. They no longer count as processes of the cluster. */
void sim_cluster_retire_standbys(struct sim_cluster *sim_cluster);
uint32_t sim_cluster_host_of(const struct sim_cluster *sim_cluster, uint32_t process);
/* Returns whether the disk of storage node `store` can be destroyed without a loss of data. That is
 * so if all other storage nodes are running, and each of their shards has a primary among them that
 * does not wait for this node in a commit (R1). */
bool sim_cluster_can_spare(const struct sim_cluster *sim_cluster, uint32_t store);
/* Returns the running storage nodes of a node group as a bit set. Groups are numbered from 0. */
uint64_t sim_cluster_group(struct sim_cluster *sim_cluster, uint32_t group);
/* Returns whether a storage node is running and is the primary of some shard. */
bool sim_cluster_is_primary(struct sim_cluster *sim_cluster, uint32_t store);
/* Like sim_cluster_is_primary, but also true while the failover to that node is unfinished. */
bool sim_cluster_leads(struct sim_cluster *sim_cluster, uint32_t store);
/* Returns whether every shard of the cluster has a primary. */
bool sim_cluster_has_primaries(const struct sim_cluster *sim_cluster);
/* Returns how many configuration changes have declared storage nodes dead. A change that removes
 * several nodes counts once. */
uint32_t sim_cluster_deaths(const struct sim_cluster *sim_cluster);
/* Returns whether all nodes of a group are running, and each of its shards has a primary and all
 * replicas in sync. *undecided_out receives the number of prepared transactions whose outcome those
 * primaries do not know. */
bool sim_cluster_group_is_in_sync(struct sim_cluster *sim_cluster, uint32_t group,
                                  uint32_t *undecided_out);
/* The first function flips a bit on a storage node's disk, after which the node is allowed to stop
 * (CHECKER-3). The second replaces the disk by an empty one, which ends that permission. */
void sim_cluster_corrupt_disk(struct sim_cluster *sim_cluster, uint32_t store);
/* Likewise with sim_disk_damage_sorted. */
void sim_cluster_damage_sorted(struct sim_cluster *sim_cluster, uint32_t store);
/* Likewise with sim_disk_damage_one. */
uint64_t sim_cluster_damage_one(struct sim_cluster *sim_cluster, uint32_t store);
/* Compares the LSM trees of a storage node with its memory (L3, L6). */
void sim_cluster_check_trees(struct sim_cluster *sim_cluster, uint32_t index);
void sim_cluster_replace_disk(struct sim_cluster *sim_cluster, uint32_t store);
/* Allows the controller or a storage node to stop once, because it has the wrong files. */
void sim_cluster_allow_stop(struct sim_cluster *sim_cluster, uint32_t process);
/* Starts the controller, which must be down, to rebuild the placement. A `confirmed_id` of 0 lets
 * it only make a plan. */
void sim_cluster_start_recovery(struct sim_cluster *sim_cluster, uint32_t confirmed_id);
/* Starts the controller without the operator's `--alone`, which all other starts have (R6). */
void sim_cluster_start_unconfirmed(struct sim_cluster *sim_cluster);
/* Runs until the controller has stored what it stores before an orderly exit. */
void sim_cluster_flush_controller(struct sim_cluster *sim_cluster);
/* The first function makes the clients of a SQL daemon read-only. They finish their transactions,
 * and then each key-value client keeps reading one counter. The second function restores the full
 * workload. */
void sim_cluster_watch(struct sim_cluster *sim_cluster, uint32_t sql_node);
void sim_cluster_work(struct sim_cluster *sim_cluster, uint32_t sql_node);
/* Lets the clients of a SQL daemon finish. Once they have, the daemon announces its exit, and the
 * result is true. */
bool sim_cluster_drain_sql_node(struct sim_cluster *sim_cluster, uint32_t sql_node);
/* Makes the key-value clients time their actions in history.probes. The tables must exist. */
void sim_cluster_time_clients(struct sim_cluster *sim_cluster);
/* Tells all clients to finish their transactions and to start no new ones. */
void sim_cluster_quiet(struct sim_cluster *sim_cluster);
/* Returns whether all clients are between transactions. */
bool sim_cluster_is_idle(const struct sim_cluster *sim_cluster);
/* Starts the audit, in which one client of each workload reads all of its data and compares it with
 * the history. Run the simulation until sim_cluster_is_audited returns true. */
void sim_cluster_audit(struct sim_cluster *sim_cluster);
bool sim_cluster_is_audited(const struct sim_cluster *sim_cluster);
/* Checks the storage nodes after all clients have finished. The replicas of a shard must be equal,
 * and no transactions, locks, old row versions or schema work may be left. */
void sim_cluster_check_idle(struct sim_cluster *sim_cluster);
bool sim_cluster_has_transactions(struct sim_cluster *sim_cluster);
/* Prints the status of every node to stderr, as one line of JSON each. */
void sim_cluster_print(const struct sim_cluster *sim_cluster);

#endif
