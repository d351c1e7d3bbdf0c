/* sim/sim_cluster.h: a whole cluster in the invented world: meta, storage nodes, SQL daemons with
 * clients on fibers.
 *
 * Processes: 0 is meta, 1 .. stores the storage nodes, then the SQL daemons. A town lives as long
 * as its simulation; what its clients have asked for and been told is in the history
 * (sim/history.h), outside of every process, so no crash forgets it. */
#ifndef SIM_SIM_CLUSTER_H
#define SIM_SIM_CLUSTER_H

#include "cluster/cluster.h"
#include "meta/meta.h"
#include "sim/checker.h"
#include "sim/ddl_client.h"
#include "sim/depot.h"
#include "sim/history.h"
#include "sim/lock_client.h"
#include "sim/order_client.h"
#include "sim/shop.h"
#include "sim/sim.h"
#include "sim/xa_client.h"
#include "storage/inspect.h"
#include "storage/storage.h"

#define SIM_CLUSTER_STORES_MAX  6
#define SIM_CLUSTER_FRONTS_MAX  3
#define SIM_CLUSTER_CLIENTS_MAX 8 /* of one SQL daemon */

struct sim_cluster_options {
    uint64_t seed;
    uint16_t store_count, replica_count, shards_per_group, front_count;
    uint16_t host_count;  /* 1: nobody says which; the first one has meta */
    bool has_host_blocks; /* neighbours are on one host, else they take turns */
    uint16_t client_count, shop_client_count, depot_client_count; /* of each SQL daemon */
    bool has_xa_clients, has_lock_clients, has_order_clients;
    bool has_link_cuts; /* sim/link_cut.h */
    enum durability durability;
    enum planted_fault fault;
    bool has_ddl_clients; /* and a long pause of a SQL daemon */
    struct sim_faults faults;
    /* Of struct store_options. */
    size_t memory_bytes;
    uint32_t log_segment_bytes, table_count, tail_bytes, part_bytes;
    uint64_t checkpoint_log_bytes, log_held_bytes, log_gap_bytes;
    uint32_t pace_look_us, step_work;
    uint32_t step_rows;                       /* also the batch_rows of struct cluster_options */
    uint32_t first_rows;                      /* of struct workload_options */
    uint32_t row_bytes_max, value_part_bytes; /* of struct cluster_options */
    uint32_t dictionary_part_bytes;           /* of struct controller_options */
    /* Of struct depot_options. */
    uint32_t value_bytes_max, crowd_rows;
    bool only_writes;
};

struct sim_cluster;

struct sim_cluster *sim_cluster_open(const struct sim_cluster_options *options);
void sim_cluster_close(struct sim_cluster *sim_cluster);
struct sim *sim_cluster_sim(struct sim_cluster *sim_cluster);
struct history *sim_cluster_history(struct sim_cluster *sim_cluster);
const struct depot_history *sim_cluster_depot_history(const struct sim_cluster *sim_cluster);
const struct xa_history *sim_cluster_xa_history(const struct sim_cluster *sim_cluster);
const struct lock_history *sim_cluster_lock_history(const struct sim_cluster *sim_cluster);
const struct order_history *sim_cluster_order_history(const struct sim_cluster *sim_cluster);
/* What messages have shown so far. */
const struct checker *sim_cluster_checker(const struct sim_cluster *sim_cluster);
/* How far the copies of a running storage node are; INSPECT_NONE when it is down. */
enum inspect_copy sim_cluster_copy_of(const struct sim_cluster *sim_cluster, uint32_t store);
const struct ddl_history *sim_cluster_ddl_history(const struct sim_cluster *sim_cluster);
/* The cluster handle of a SQL daemon; NULL when it is down. */
const struct cluster *sim_cluster_cluster(const struct sim_cluster *sim_cluster, uint32_t front);
const struct sim_cluster_options *sim_cluster_options(const struct sim_cluster *sim_cluster);
/* Everything is started; clients begin as soon as their daemon is ready. */
void sim_cluster_start(struct sim_cluster *sim_cluster);
uint32_t sim_cluster_process_count(const struct sim_cluster *sim_cluster);
uint32_t sim_cluster_process_of_store(const struct sim_cluster *sim_cluster, uint32_t store);
uint32_t sim_cluster_process_of_front(const struct sim_cluster *sim_cluster, uint32_t front);
uint32_t sim_cluster_host_of(const struct sim_cluster *sim_cluster, uint32_t process);
/* All other storage nodes run, and whatever this one holds has a primary among them that does not
 * require it (R1: listed, or perhaps about to be): its disk is not needed. */
bool sim_cluster_can_spare(const struct sim_cluster *sim_cluster, uint32_t store);
/* Stores that run and hold shards of the group (from 0), as bits. */
uint64_t sim_cluster_group(struct sim_cluster *sim_cluster, uint32_t group);
/* Every shard of the cluster has a primary. */
bool sim_cluster_is_led(const struct sim_cluster *sim_cluster);
/* Decisions so far by which storage nodes are dead, one or more at a time. */
uint32_t sim_cluster_deaths(const struct sim_cluster *sim_cluster);
/* All nodes of a group run, and each of its shards has a primary and all replicas in
 * sync. *undecided_out: prepared transactions that these primaries know no outcome of. */
bool sim_cluster_group_is_whole(struct sim_cluster *sim_cluster, uint32_t group,
                                uint32_t *undecided_out);
/* A disk rots, or is a new one: whether its node may refuse to start for what it finds
 * there (CHECKER-3). */
void sim_cluster_disk_rots(struct sim_cluster *sim_cluster, uint32_t store);
void sim_cluster_disk_is_new(struct sim_cluster *sim_cluster, uint32_t store);
/* The clients of a SQL daemon finish what they have begun and then only read, each one counter;
 * they do everything again. */
void sim_cluster_watch(struct sim_cluster *sim_cluster, uint32_t front);
void sim_cluster_work(struct sim_cluster *sim_cluster, uint32_t front);
/* From now on clients finish what they have begun and then only wait. */
void sim_cluster_quiet(struct sim_cluster *sim_cluster);
/* No client is in the midst of something. */
bool sim_cluster_is_idle(const struct sim_cluster *sim_cluster);
/* One client of a running daemon reads everything and compares (sim/checker.h does the
 * comparing). */
void sim_cluster_audit(struct sim_cluster *sim_cluster);
bool sim_cluster_is_audited(const struct sim_cluster *sim_cluster);
/* Replicas are equal, indexes agree with rows, nobody holds a lock: once all clients rest. */
void sim_cluster_check_rest(struct sim_cluster *sim_cluster);
/* What every machine says of itself, to stderr. */
void sim_cluster_print(const struct sim_cluster *sim_cluster);

#endif
