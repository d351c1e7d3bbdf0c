/* seed_options.c: draws a random cluster configuration for each seed.
 *
 * Every limit of a storage node is an option (struct store_options). The simulator scales the
 * limits down, so that a megabyte and a second reach the code that would need a gigabyte and an
 * hour in a real cluster.
 */
#include "sim/seed_options.h"

#include "sim/fault/election.h"
#include "sim/fault/failover.h"
#include "sim/operator/binlog.h"
#include "sim/operator/buckets.h"
#include "sim/operator/elastic.h"
#include "sim/operator/mixed_load.h"
#include "sim/operator/planned.h"
#include "sim/operator/unequal.h"
#include "sim/operator/zones.h"

#define SHORT_ROW_BYTES (14u << 10) /* Longer rows keep their long values outside. */

static void draw_topology(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    const bool *has = options->has;
    const uint32_t groups = has[FEATURE_TWO_GROUPS] ? 2 : 1;
    const bool has_third = seed_chance(seed, "third replica", groups == 1 ? 0.4 : 0.05);
    options->replica_count = !has[FEATURE_REPLICAS] ? 1 : has_third ? 3 : 2;
    options->store_count = (uint16_t)(options->replica_count * groups);
    uint32_t shards = 1;
    if (has[FEATURE_SEVERAL_SHARDS])
        shards = seed_range(seed, "shards", 2, 2u * options->replica_count);
    if (has[FEATURE_MIGRATIONS] || has[FEATURE_JOINS]) shards = MAX(shards, 2u);
    /* Lock order matters only across shards, and lookups use index tables only with many. */
    if (has[FEATURE_LOCK_ORDER]) shards = MAX(shards, 3u);
    if (has[FEATURE_LOOKUPS]) shards = 6 / groups;
    if (has[FEATURE_LOST_GROUP]) shards = 5;
    options->shards_per_group = (uint16_t)shards;
    options->sql_node_count = has[FEATURE_TWO_DAEMONS] ? 2 : 1;
    options->durability = has[FEATURE_SYNC] ? DURABILITY_SYNC : DURABILITY_REPLICATED;
    options->host_count = has[FEATURE_SEVERAL_HOSTS] ? seed_range(seed, "host count", 2, 3) : 1;
    options->has_host_blocks = seed_chance(seed, "host blocks", 0.5);
}

/* Draws the options for the redo log and checkpoints. Two thirds of the seeds keep only a short log
 * tail in memory, so a lagging replica catches up from disk or, in half of those seeds, from a full
 * copy in many parts. Independently, two thirds write checkpoints very often. */
static void draw_storage(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    options->memory_bytes = 8 * MIB;
    options->log_segment_bytes = 256 * KIB;
    if (seed_chance(seed, "short tail", 0.67)) {
        options->tail_bytes = seed_doubled(seed, "tail bytes", 64, 4);
        options->part_bytes = seed_doubled(seed, "part bytes", 128, 3);
        options->first_rows = 200u * seed_range(seed, "first rows", 0, 2);
        options->log_gap_bytes = seed_range(seed, "log gap", 0, 1);
    }
    if (seed_chance(seed, "frequent checkpoints", 0.67))
        options->checkpoint_log_bytes = seed_doubled(seed, "checkpoint log", 16 * KIB, 3);
    if (seed_chance(seed, "tiny buffers", 0.5)) {
        options->write_buffer_bytes = seed_doubled(seed, "buffer bytes", 1024, 3);
        options->sorted_block_bytes = seed_doubled(seed, "block bytes", 128, 2);
    }
    /* Schema changes and moves then fall between a checkpoint's log position and its files. */
    if (seed_chance(seed, "slow captures", 0.4))
        options->capture_pause_us = seed_doubled(seed, "capture pause", 2000, 4);
    options->pace_look_us = seed_doubled(seed, "pace", 500, 3);
    options->log_held_bytes = seed_doubled(seed, "held log", 8 * KIB, 7);
    /* Even throttled migrations log more than that while their many tables are copied. */
    if (options->has[FEATURE_MIGRATIONS]) options->log_held_bytes = MIB;
    if (seed_chance(seed, "short steps", options->has[FEATURE_JOINS] ? 0.7 : 0.25))
        options->step_work = seed_doubled(seed, "step work", 256, 5);
    /* The controller sends the whole dictionary to a SQL daemon in parts of this size. With tiny
     * parts, such a transfer takes many round trips and overlaps with DDL, and some changes are too
     * large for one message. */
    if (seed_chance(seed, "divided dictionary", options->has[FEATURE_DDL] ? 0.7 : 0.2))
        options->dictionary_part_bytes = seed_doubled(seed, "dictionary parts", 8, 5);
}

static void draw_fault_rates(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    struct sim_faults *faults = &options->faults;
    if (options->has[FEATURE_FLAKY])
        *faults = (struct sim_faults){.slow_message_rate = 30,
                                      .break_rate = 10,
                                      .repeat_rate = 50,
                                      .reorder_rate = 50,
                                      .slow_disk_rate = 50,
                                      .lost_reply_rate = 300,
                                      .slow_store_rate = 100};
    faults->delay_us_min = 20;
    faults->delay_us_max = seed_chance(seed, "slow network", 0.2) ? 3000 : 300;
    faults->disk_us_min = 30;
    faults->disk_us_max = 400;
    if (options->has[FEATURE_EVICTION] && options->has[FEATURE_FLAKY])
        faults->slow_read_rate = 100u * seed_range(seed, "slow reads", 0, 3);
    faults->death_notice_rate = 6000;
    faults->torn_rate = 3000;
    /* Such an UNLOCK is so late that the deadlock detector would see the locks that it releases. */
    if (options->has[FEATURE_LOCK_ORDER])
        faults->slow_unlock_rate = 50u * seed_range(seed, "slow unlocks", 0, 3);
    if (!options->has[FEATURE_POWER]) return;
    /* With slower disks, one shard can finish a commit while another is still syncing it. */
    faults->disk_us_max = seed_doubled(seed, "disk latency", 400, 4);
    faults->slow_disk_rate = 500u * seed_range(seed, "slow disks", 0, 2);
}

/* Draws the time of work, which is from once to twice that of a real host, and its classes. */
static void draw_scheduling(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    if (options->has[FEATURE_CPU_TIME])
        options->costs = (struct sim_costs){.step_ns = seed_range(seed, "step time", 2000, 4000),
                                            .byte_ns = seed_range(seed, "byte time", 1, 2),
                                            .row_ns = seed_range(seed, "row time", 250, 500),
                                            .touch_ns = seed_range(seed, "touch time", 300, 600)};
    options->costs.quantum_ns = 2000;
    if (options->has[FEATURE_SLOW_QUANTA]) {
        options->costs.quantum_ns = seed_doubled(seed, "quantum time", 25000, 3);
        options->costs.late_quantum_rate = 100u * seed_range(seed, "late quanta", 0, 3);
    }
    if (options->has[FEATURE_LONG_WORK])
        options->long_work_rate = seed_doubled(seed, "long work rate", 500, 4);
    options->spares_clients = seed_chance(seed, "spared clients", 0.7);
}

/* Draws the numbers of clients, and the limits that the workloads are meant to reach. */
static void draw_workloads(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    const bool *has = options->has;
    options->client_count = features_count_sql(has) > 0 ? 1 : seed_range(seed, "clients", 2, 4);
    if (has[FEATURE_RESTARTS] && options->client_count > 1) {
        /* A hand-over then often meets transactions that wait for locks. */
        options->client_count = SIM_CLUSTER_CLIENTS_MAX;
        options->part_bytes *= 4; /* The further rows must not make checkpoints too slow. */
    }
    if (has[FEATURE_OLTP]) options->oltp_client_count = seed_range(seed, "oltp clients", 2, 4);
    if (has[FEATURE_SHORT_RUNS]) options->order_run_length = seed_doubled(seed, "run length", 4, 3);
    /* A join that looks keys up then needs several passes. */
    if (has[FEATURE_JOINS] && seed_chance(seed, "join passes", 0.4)) options->step_rows = 8;
    /* With few rows in a step, faults strike inside scans, and lock reports take several pages. */
    if (has[FEATURE_MONITOR]) options->step_rows = 32;
    if (has[FEATURE_COLUMNS] || has[FEATURE_BUCKET_CLIENTS] || has[FEATURE_LOCK_ORDER])
        options->step_rows = seed_doubled(seed, "step rows", 8, 2);
    if (has[FEATURE_TINY_STEPS]) options->step_rows = 4;
    /* A move copies ranges (E6), so the monitor would see escalated lookups twice. */
    const bool lists_copies = has[FEATURE_MONITOR] && has[FEATURE_BUCKETS];
    if (has[FEATURE_TINY_STEPS] && !lists_copies && seed_chance(seed, "few locks", 0.6))
        options->row_lock_count = 4;
    /* The clients conflict so often that few commits would be lazy otherwise. */
    options->prompt_commit_count = seed_doubled(seed, "prompt commits", 1, 2);
    /* Commits, moves and failovers then fall between the steps of a long read. */
    options->long_read_pause_us =
        seed_doubled(seed, "long read pause", has[FEATURE_BUCKET_CLIENTS] ? 1000 : 20, 3);
    if (has[FEATURE_COLUMNS] || has[FEATURE_VARIANTS] || has[FEATURE_BINLOG] ||
        has[FEATURE_HISTORY]) {
        options->row_bytes_max = SHORT_ROW_BYTES;
        options->value_part_bytes = seed_doubled(seed, "value parts", 4000, 2);
        options->part_bytes *= 8;
    }
}

/* Draws the limits that the bulk clients reach. */
static void draw_bulk(struct sim_cluster_options *options) {
    const uint64_t seed = options->seed;
    options->bulk_client_count = seed_range(seed, "bulk clients", 1, 3);
    options->memory_bytes =
        seed_doubled(seed, "memory", MIB, options->has[FEATURE_SMALL_MEMORY] ? 0 : 3);
    /* Scale the size of the pieces in which checkpoints are written with the memory, so that a
     * checkpoint takes about a second at any size. */
    if (options->part_bytes != 0)
        options->part_bytes = MAX(options->part_bytes, (uint32_t)(options->memory_bytes / 1024));
    options->log_segment_bytes = seed_doubled(seed, "segments", 256 * KIB, 2);
    options->write_buffer_bytes *= 16; /* These rows are that much longer. */
    options->sorted_block_bytes *= 4;
    options->table_count = seed_doubled(seed, "tables", 64, 2);
    options->value_bytes_max = seed_doubled(seed, "values", 256, 8);
    if (options->has[FEATURE_SMALL_MEMORY]) options->value_bytes_max = 64 * KIB;
    options->crowd_rows = seed_doubled(seed, "crowd", 16, 9);
    if (seed_chance(seed, "slow syncs", 0.5))
        options->faults.sync_ns_per_byte = seed_doubled(seed, "sync speed", 50, 4);
    options->only_writes = seed_chance(seed, "only writes", 0.2);
    if (!seed_chance(seed, "long values", 0.4)) return;
    /* With these limits, about a sixth of the values exceed the row size limit and are stored
     * outside their rows. */
    options->value_bytes_max = 64 * KIB;
    options->row_bytes_max = SHORT_ROW_BYTES;
    /* Each part of a long value costs a round trip. The parts grow with the memory, so that the
     * clients can still fill it within seconds. */
    const uint32_t drawn_bytes = seed_doubled(seed, "value parts", 1000, 4);
    options->value_part_bytes = MAX(drawn_bytes, (uint32_t)(options->memory_bytes / 500));
}

/* The first storage nodes are on one host or on several. Each later host has one node for each
 * group. */
static void draw_members(struct sim_cluster_options *options) {
    uint32_t groups = options->has[FEATURE_TWO_GROUPS] ? 2 : 1, host = 0;
    options->replica_count = seed_range(options->seed, "founders", 1, REPLICAS_MAX / groups);
    options->shards_per_group = MIN(options->shards_per_group, 3);
    options->founder_count = (uint16_t)(groups * options->replica_count);
    options->store_count = (uint16_t)(options->founder_count + (groups == 1 ? 4 : 6));
    options->client_count = 1;
    options->oltp_client_count = MIN(options->oltp_client_count, 1);
    for (uint32_t i = 1; i < options->store_count; i++) {
        host +=
            i % groups == 0 && (options->has[FEATURE_SEVERAL_HOSTS] || i >= options->founder_count);
        options->store_hosts[i] = (uint8_t)host;
    }
    options->host_count = (uint16_t)(host + 1);
}

/* Puts one node group on the first host, and provides processes for the later hosts. */
static void draw_hosts(struct sim_cluster_options *options) {
    options->has_host_records = true;
    options->replica_count = seed_range(options->seed, "founders", 1, 2);
    options->shards_per_group = MIN(options->shards_per_group, 2);
    options->founder_count = options->replica_count;
    options->store_count = (uint16_t)(options->founder_count + 6);
    options->standby_count = HOST_CONTROLLERS_MAX - 1;
    options->host_count = HOST_CONTROLLERS_MAX;
    options->client_count = 1;
    options->oltp_client_count = MIN(options->oltp_client_count, 1);
}

struct sim_cluster_options seed_options_draw(uint64_t seed, const char *pins) {
    struct sim_cluster_options options = {.seed = seed};
    const bool are_pins_valid = features_draw(seed, pins, options.has);
    CHECK(are_pins_valid);
    draw_topology(&options);
    draw_storage(&options);
    draw_fault_rates(&options);
    draw_scheduling(&options);
    draw_workloads(&options);
    if (options.has[FEATURE_BULK]) draw_bulk(&options);
    if (options.has[FEATURE_CONTROLLERS]) elections_draw(&options);
    if (options.has[FEATURE_FAILOVERS]) failover_draw(&options);
    if (options.has[FEATURE_MIXED]) mixed_load_draw(&options);
    if (options.has[FEATURE_MEMBERS]) draw_members(&options);
    if (options.has[FEATURE_HOSTS]) draw_hosts(&options);
    if (options.has[FEATURE_UNEQUAL]) unequal_draw(&options);
    if (options.has[FEATURE_PLANNED]) planned_draw(&options);
    if (options.has[FEATURE_ZONES]) sim_zones_draw(&options);
    if (options.has[FEATURE_ELASTIC]) elastic_draw(&options);
    if (options.has[FEATURE_BUCKETS]) buckets_draw(&options);
    if (options.has[FEATURE_BINLOG]) binlogs_draw(&options);
    /* On two hosts, three replicas would stop their commits with one of the hosts (R18). */
    if (options.replica_count == 3 && options.host_count == 2 && options.founder_count == 0)
        options.host_count = 3;
    return options;
}
