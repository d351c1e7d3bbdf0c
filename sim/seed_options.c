/* sim/seed_options.c: draws a random cluster configuration for each seed.
 *
 * Every limit of a storage node is an option (struct store_options). The simulator scales the
 * limits down, so that a megabyte and a second reach the code that would need a gigabyte and an
 * hour in a real cluster.
 */
#include "sim/seed_options.h"

/* Draws the options for the redo log and checkpoints. Two thirds of the seeds keep only a short log
 * tail in memory, so a lagging replica catches up from disk or, in half of those seeds, from a full
 * copy in many parts. Independently, two thirds write checkpoints very often. */
static void draw_storage_options(struct random *random, struct sim_cluster_options *sim_cluster) {
    if (random_chance(random, 0.67)) {
        sim_cluster->tail_bytes = 64u << random_below(random, 5);
        sim_cluster->part_bytes = 128u << random_below(random, 4);
        sim_cluster->first_rows = 200u * (uint32_t)random_below(random, 3);
    }
    if (random_chance(random, 0.67))
        sim_cluster->checkpoint_log_bytes = 16384u << random_below(random, 4);
    /* Draw from a copy of the generator, so that these draws do not shift the seed's other choices.
     */
    struct random side_random = *random;
    if (sim_cluster->tail_bytes != 0 && random_chance(&side_random, 0.5))
        sim_cluster->log_gap_bytes = 1;
    sim_cluster->pace_look_us = 500u << random_below(&side_random, 4);
    sim_cluster->log_held_bytes = (uint64_t)(8 * KIB) << random_below(&side_random, 8);
}

/* Adds the DDL clients to some seeds, together with the second SQL daemon that they need. The
 * generator is passed by value, so that these draws do not shift the seed's other choices. */
static void add_ddl_clients(struct random random, struct sim_cluster_options *sim_cluster) {
    random_open(&random, random_u64(&random));
    if (sim_cluster->oltp_client_count > 0 || !random_chance(&random, 0.15)) return;
    sim_cluster->has_ddl_clients = true;
    sim_cluster->has_cycle_clients = random_chance(&random, 0.3);
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
}

/* Returns `least` doubled between 0 and `doublings` times, which is a log-uniform distribution. */
static uint32_t doubled(struct random *random, uint32_t least, uint32_t doublings) {
    return least << random_below(random, doublings + 1);
}

/* Draws the limits of SCENARIO_WIDE, and adds the bulk clients that reach them. */
static void draw_wide_limits(struct random *random, struct sim_cluster_options *sim_cluster) {
    sim_cluster->bulk_client_count = (uint16_t)random_range(random, 1, 3);
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    sim_cluster->memory_bytes = doubled(random, 1u << 20, 3);
    /* Scale the size of the pieces in which checkpoints are written with the memory, so that a
     * checkpoint takes about a second at any size. */
    if (sim_cluster->part_bytes != 0)
        sim_cluster->part_bytes =
            MAX(sim_cluster->part_bytes, (uint32_t)(sim_cluster->memory_bytes / 1024));
    sim_cluster->log_segment_bytes = doubled(random, 256u << 10, 2);
    sim_cluster->table_count = doubled(random, 64, 2);
    sim_cluster->value_bytes_max = doubled(random, 256, 8);
    sim_cluster->crowd_rows = doubled(random, 16, 9);
    if (random_chance(random, 0.5)) sim_cluster->faults.sync_ns_per_byte = doubled(random, 50, 4);
    sim_cluster->only_writes = random_chance(random, 0.2);
    struct random side_random = *random;
    if (!random_chance(&side_random, 0.4)) return;
    /* With these limits, about a sixth of the values exceed the row size limit and are stored
     * outside their rows. */
    sim_cluster->value_bytes_max = 64u << 10;
    sim_cluster->row_bytes_max = 14u << 10;
    /* Each part of a long value costs a round trip. The parts grow with the memory, so that the
     * clients can still fill it within seconds. */
    uint32_t drawn_bytes = doubled(&side_random, 1000, 4);
    sim_cluster->value_part_bytes = MAX(drawn_bytes, (uint32_t)(sim_cluster->memory_bytes / 500));
}

/* Adds the clients of XA and named locks, which need two SQL daemons. A cluster with two replicas
 * also gets two node groups, because only then can a shard keep running during the failover of
 * another shard that it depends on. */
static void add_xa_and_locks(struct random *random, enum scenario scenario,
                             struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_link_cuts = random_chance(random, 0.25);
    bool is_chosen = sim_cluster->oltp_client_count == 0 && random_chance(random, 0.25);
    if (scenario == SCENARIO_NARROW && !is_chosen) return;
    sim_cluster->has_xa_clients =
        scenario == SCENARIO_NARROW ? random_chance(random, 0.6) : scenario == SCENARIO_XA;
    sim_cluster->has_lock_clients = !sim_cluster->has_xa_clients || random_chance(random, 0.1);
    sim_cluster->has_link_cuts = random_chance(random, 0.9);
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    if (scenario == SCENARIO_XA) sim_cluster->replica_count = 2;
    if (sim_cluster->replica_count != 2) return;
    sim_cluster->store_count = 4;
    sim_cluster->shards_per_group = MAX(sim_cluster->shards_per_group, 2);
}

/* Adds the clients that lock in key order, and at least three shards, because the order matters
 * only across shards. Some UNLOCK messages are delayed so long that the deadlock detector would see
 * the locks that they release. */
static void add_order_clients(struct random *random, enum scenario scenario,
                              struct sim_cluster_options *sim_cluster) {
    bool has_others = sim_cluster->oltp_client_count > 0 || sim_cluster->has_ddl_clients ||
                      sim_cluster->has_xa_clients || sim_cluster->has_lock_clients;
    if (scenario == SCENARIO_NARROW
            ? has_others || !random_chance(random, 0.1)
            : scenario != SCENARIO_LOCK_ORDER && scenario != SCENARIO_ROUTING)
        return;
    sim_cluster->has_order_clients = true;
    sim_cluster->sql_node_count = ORDER_SQL_NODES_MAX;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    sim_cluster->shards_per_group = MAX(sim_cluster->shards_per_group, 3);
    sim_cluster->step_rows = doubled(random, 4, 3);
    sim_cluster->faults.slow_unlock_rate = 50 * (uint32_t)random_below(random, 4);
    if (scenario == SCENARIO_ROUTING) sim_cluster->order_run_length = doubled(random, 4, 3);
}

/* Adds the clients that change columns. A step handles few rows, so that faults strike in the
 * middle of the pass that frees a dropped column. The generator is passed by value, so that these
 * draws do not shift the seed's other choices. */
static void add_column_clients(struct random random, enum scenario scenario,
                               struct sim_cluster_options *sim_cluster) {
    random_open(&random, ~random_u64(&random));
    bool has_others = sim_cluster->oltp_client_count > 0 || sim_cluster->has_ddl_clients ||
                      sim_cluster->has_xa_clients || sim_cluster->has_lock_clients ||
                      sim_cluster->has_order_clients;
    if (scenario == SCENARIO_NARROW ? has_others || !random_chance(&random, 0.15)
                                    : scenario != SCENARIO_COLUMNS)
        return;
    sim_cluster->has_column_clients = true;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    sim_cluster->step_rows = doubled(&random, 8, 3);
    sim_cluster->row_bytes_max = 14u << 10;
    sim_cluster->value_part_bytes = doubled(&random, 4000, 2);
    if (sim_cluster->part_bytes != 0) sim_cluster->part_bytes *= 8;
}

/* Adds the clients that run concurrent schema changes, and at least two shards. The generator is
 * passed by value, so that these draws do not shift the seed's other choices. */
static void add_migration_clients(struct random random, enum scenario scenario,
                                  struct sim_cluster_options *sim_cluster) {
    bool has_others = sim_cluster->oltp_client_count > 0 || sim_cluster->has_ddl_clients ||
                      sim_cluster->has_xa_clients || sim_cluster->has_lock_clients ||
                      sim_cluster->has_order_clients || sim_cluster->has_column_clients;
    random_open(&random, random_u64(&random));
    if (scenario == SCENARIO_NARROW ? has_others || !random_chance(&random, 0.15)
                                    : scenario != SCENARIO_MIGRATIONS)
        return;
    sim_cluster->has_migration_clients = true;
    sim_cluster->sql_node_count = MIGRATION_SQL_NODES;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    sim_cluster->shards_per_group = MAX(sim_cluster->shards_per_group, 2);
}

/* Adds the clients of online rebuilds. The generator is passed by value, so that this draw does not
 * shift the seed's other choices. The complement keeps it independent of the draws above. */
static void add_rebuild_clients(struct random random, enum scenario scenario,
                                struct sim_cluster_options *sim_cluster) {
    bool has_others = sim_cluster->oltp_client_count > 0 || sim_cluster->has_ddl_clients ||
                      sim_cluster->has_xa_clients || sim_cluster->has_lock_clients ||
                      sim_cluster->has_order_clients || sim_cluster->has_column_clients ||
                      sim_cluster->has_migration_clients;
    random_open(&random, ~random_u64(&random));
    if (scenario == SCENARIO_NARROW ? has_others || !random_chance(&random, 0.15)
                                    : scenario != SCENARIO_REBUILD)
        return;
    sim_cluster->has_rebuild_clients = true;
    sim_cluster->sql_node_count = REBUILD_SQL_NODES;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Adds the clients of SCENARIO_LOOKUPS, and enough shards that they use the index tables. */
static void add_lookup_clients(struct sim_cluster_options *sim_cluster) {
    const uint32_t groups = sim_cluster->store_count / sim_cluster->replica_count;
    sim_cluster->has_lookup_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
    sim_cluster->shards_per_group = (uint16_t)(6 / groups);
}

/* Adds the clients of SCENARIO_APPLIER, in two SQL daemons so that one can take over. */
static void add_applier_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_applier_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

static void add_cache_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_cache_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

static void add_monitor_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->step_rows = 32; /* The locks of one transaction then fill several pages. */
    sim_cluster->has_monitor_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Adds the clients of SCENARIO_REPLICATED, in two SQL daemons that each keep a copy. */
static void add_replicated_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_replicated_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Adds the clients of SCENARIO_EXPIRY, in two SQL daemons whose clocks differ. */
static void add_expiry_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_expiry_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Adds the clients of SCENARIO_KEYS, in two SQL daemons. */
static void add_key_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_key_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Adds the clients of SCENARIO_BACKUPS, in two SQL daemons that share their snapshots. */
static void add_backup_clients(struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_backup_clients = true;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Draws the hosts of SCENARIO_MEMBERS. The first storage nodes are on one host or on several. Each
 * later host has one node for each group. */
static void draw_hosts(struct random *random, struct sim_cluster_options *sim_cluster) {
    uint32_t groups = (uint32_t)random_range(random, 1, 2), host = 0;
    sim_cluster->replica_count = (uint16_t)random_range(random, 1, REPLICAS_MAX / groups);
    sim_cluster->shards_per_group = MIN(sim_cluster->shards_per_group, 3);
    sim_cluster->founder_count = (uint16_t)(groups * sim_cluster->replica_count);
    sim_cluster->store_count = (uint16_t)(sim_cluster->founder_count + (groups == 1 ? 4 : 6));
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = MIN(sim_cluster->oltp_client_count, 1);
    bool are_founders_apart = random_chance(random, 0.5);
    for (uint32_t i = 1; i < sim_cluster->store_count; i++) {
        host += i % groups == 0 && (are_founders_apart || i >= sim_cluster->founder_count);
        sim_cluster->store_hosts[i] = (uint8_t)host;
    }
    sim_cluster->host_count = (uint16_t)(host + 1);
}

/* Gives SCENARIO_HOSTS one node group on the first host, and processes for the later hosts. */
static void draw_host_records(struct random *random, struct sim_cluster_options *sim_cluster) {
    sim_cluster->has_host_records = true;
    sim_cluster->replica_count = (uint16_t)random_range(random, 1, 2);
    sim_cluster->shards_per_group = MIN(sim_cluster->shards_per_group, 2);
    sim_cluster->founder_count = sim_cluster->replica_count;
    sim_cluster->store_count = (uint16_t)(sim_cluster->founder_count + 6);
    sim_cluster->standby_count = HOST_CONTROLLERS_MAX - 1;
    sim_cluster->host_count = HOST_CONTROLLERS_MAX;
    sim_cluster->client_count = 1;
    sim_cluster->oltp_client_count = 0;
}

/* Gives SCENARIO_POWER two node groups, whose logs lose different tails, and one of the workloads
 * that can tolerate a lost commit. */
static void draw_power(struct random *random, struct sim_cluster_options *sim_cluster) {
    sim_cluster->durability = DURABILITY_REPLICATED;
    /* With slower disks, one shard can finish a commit while another is still syncing it. */
    sim_cluster->faults.disk_us_max = doubled(random, 400, 4);
    sim_cluster->faults.slow_disk_rate = 500 * (uint32_t)random_below(random, 3);
    sim_cluster->store_count = (uint16_t)(2 * sim_cluster->replica_count);
    sim_cluster->shards_per_group = MIN(sim_cluster->shards_per_group, 3);
    if (sim_cluster->oltp_client_count > 0 || random_chance(random, 0.4)) return;
    sim_cluster->has_xa_clients = random_chance(random, 0.6);
    sim_cluster->has_ddl_clients = !sim_cluster->has_xa_clients;
    sim_cluster->sql_node_count = 2;
    sim_cluster->client_count = 1;
}

/* Adds key-value clients, so that a hand-over often meets transactions that wait for locks. */
static void add_contention(struct sim_cluster_options *sim_cluster) {
    if (sim_cluster->client_count == 1) return;
    sim_cluster->client_count = SIM_CLUSTER_CLIENTS_MAX;
    sim_cluster->part_bytes *= 4; /* The further rows must not make checkpoints too slow. */
}

/* Chooses among the workloads whose schema changes do not delay other ones on purpose. */
static enum scenario planned_workload(struct random *random) {
    static const enum scenario workloads[] = {SCENARIO_PLANNED, SCENARIO_PLANNED, SCENARIO_XA,
                                              SCENARIO_NAMED_LOCKS};
    return workloads[random_below(random, ARRAY_COUNT(workloads))];
}

static struct sim_faults draw_faults(struct random *random) {
    bool has_random_faults = random_chance(random, 0.7);
    return (struct sim_faults){.delay_us_min = 20,
                               .delay_us_max = random_chance(random, 0.2) ? 3000 : 300,
                               .slow_message_rate = has_random_faults ? 30 : 0,
                               .break_rate = has_random_faults ? 10 : 0,
                               .repeat_rate = has_random_faults ? 50 : 0,
                               .reorder_rate = has_random_faults ? 50 : 0,
                               .death_notice_rate = 6000,
                               .disk_us_min = 30,
                               .disk_us_max = 400,
                               .slow_disk_rate = has_random_faults ? 50 : 0,
                               .lost_reply_rate = has_random_faults ? 300 : 0,
                               .slow_store_rate = has_random_faults ? 100 : 0,
                               .torn_rate = 3000};
}

struct sim_cluster_options seed_options_draw(struct random *random, enum scenario scenario) {
    struct sim_cluster_options sim_cluster = {.memory_bytes = (size_t)8 << 20,
                                              .log_segment_bytes = 256 << 10};
    if (scenario == SCENARIO_PLANNED) scenario = planned_workload(random);
    bool has_one_shard = scenario == SCENARIO_DISKS && random_chance(random, 0.5);
    uint32_t kind = (uint32_t)random_below(random, 10);
    bool has_restarts = scenario == SCENARIO_RESTARTS;
    if (has_restarts || scenario == SCENARIO_POWER) kind = MAX(kind, 2u);
    if (scenario == SCENARIO_DISKS || scenario == SCENARIO_RESTARTS ||
        scenario == SCENARIO_CONTROLLERS || scenario == SCENARIO_UPGRADES)
        scenario = SCENARIO_NARROW;
    sim_cluster.replica_count = kind < 2 ? 1 : kind < 8 ? 2 : 3;
    uint32_t groups = sim_cluster.replica_count == 3 ? 1 : (uint32_t)random_range(random, 1, 2);
    sim_cluster.store_count = (uint16_t)(sim_cluster.replica_count * groups);
    sim_cluster.shards_per_group = (uint16_t)random_range(random, 1, 2 * sim_cluster.replica_count);
    if (has_one_shard) sim_cluster.shards_per_group = 1;
    sim_cluster.sql_node_count = (uint16_t)random_range(random, 1, 2);
    sim_cluster.client_count = (uint16_t)random_range(random, 2, 4);
    sim_cluster.durability = random_chance(random, 0.5) ? DURABILITY_SYNC : DURABILITY_REPLICATED;
    draw_storage_options(random, &sim_cluster);
    /* Only some seeds run the OLTP workload, because SQL sessions take more CPU time than key-value
     * clients. */
    if (random_chance(random, 0.3)) {
        sim_cluster.oltp_client_count = sim_cluster.client_count;
        sim_cluster.client_count = 1;
    }
    sim_cluster.faults = draw_faults(random);
    struct random side_random = *random;
    sim_cluster.host_count =
        sim_cluster.replica_count == 1 ? 1 : (uint16_t)random_range(&side_random, 1, 3);
    sim_cluster.has_host_blocks = random_chance(&side_random, 0.5);
    if (random_chance(&side_random, 0.25))
        sim_cluster.step_work = 256u << random_below(&side_random, 6);
    sim_cluster.faults.published_term_rate = 5000 * (uint32_t)random_below(&side_random, 3);
    if (scenario == SCENARIO_MEMBERS) draw_hosts(&side_random, &sim_cluster);
    if (scenario == SCENARIO_HOSTS) draw_host_records(&side_random, &sim_cluster);
    if (scenario == SCENARIO_POWER) draw_power(&side_random, &sim_cluster);
    if (scenario == SCENARIO_NARROW) add_ddl_clients(*random, &sim_cluster);
    if (scenario == SCENARIO_WIDE)
        draw_wide_limits(random, &sim_cluster);
    else if (scenario == SCENARIO_NARROW || scenario == SCENARIO_XA ||
             scenario == SCENARIO_NAMED_LOCKS)
        add_xa_and_locks(&side_random, scenario, &sim_cluster);
    add_order_clients(&side_random, scenario, &sim_cluster);
    add_column_clients(side_random, scenario, &sim_cluster);
    add_migration_clients(side_random, scenario, &sim_cluster);
    add_rebuild_clients(side_random, scenario, &sim_cluster);
    if (scenario == SCENARIO_CACHED) add_cache_clients(&sim_cluster);
    if (scenario == SCENARIO_MONITOR) add_monitor_clients(&sim_cluster);
    if (scenario == SCENARIO_LOOKUPS) add_lookup_clients(&sim_cluster);
    if (scenario == SCENARIO_REPLICATED) add_replicated_clients(&sim_cluster);
    if (scenario == SCENARIO_EXPIRY) add_expiry_clients(&sim_cluster);
    if (scenario == SCENARIO_KEYS) add_key_clients(&sim_cluster);
    if (scenario == SCENARIO_APPLIER) add_applier_clients(&sim_cluster);
    if (scenario == SCENARIO_BACKUPS) add_backup_clients(&sim_cluster);
    if (has_restarts) add_contention(&sim_cluster);
    /* The controller sends the whole dictionary to a SQL daemon in parts of this size. With tiny
     * parts, such a transfer takes many round trips and overlaps with DDL, and some changes are too
     * large for one message. */
    if (random_chance(&side_random, sim_cluster.has_ddl_clients ? 0.7 : 0.2))
        sim_cluster.dictionary_part_bytes = doubled(&side_random, 8, 5);
    return sim_cluster;
}
