/* sim_nodes.c: runs the controllers, storage nodes and stream nodes in the simulator. */
#include "binlog/stream/stream_node.h"
#include "sim/cluster/sim_cluster_private.h"

static void *controller_machine_open(void *context, struct chunk_source *source, uint64_t now_us,
                                     struct effects *out) {
    struct sim_cluster_node *node = context;
    const struct sim_cluster_options *sim_cluster = &node->sim_cluster->options;
    struct controller_options options = {
        .node = node->node,
        .node_name = slice_of_text(node->name),
        .node_address = slice_of_text(node->name),
        .node_host = slice_of_text(node->host),
        .timeout_scale = sim_cluster->timeout_scale,
        .registration_nonce = sim_cluster_start_seed(node),
        .source = source,
        .seed = sim_cluster->seed + 1,
        .is_joined = node->index > 0 || node->has_joined,
        .has_external_store = sim_cluster->has_external_store,
        .storage_node_count =
            sim_cluster->founder_count != 0 ? sim_cluster->founder_count : sim_cluster->store_count,
        .replica_count = sim_cluster->replica_count,
        .shards_per_group = sim_cluster->shards_per_group,
        .durability = sim_cluster->durability,
        .never_rebalances = !sim_cluster->has[FEATURE_ELASTIC] &&
                            !sim_cluster->has[FEATURE_UNEQUAL] && sim_cluster->census == NULL,
        .is_recovering = node->sim_cluster->is_recovering,
        .may_lead_alone = !node->sim_cluster->is_unconfirmed,
        .recover_plan_id = node->sim_cluster->recover_plan_id,
        .format_level_max = level_checker_on_start(&node->sim_cluster->levels, node->node),
        .dictionary_part_bytes = sim_cluster->dictionary_part_bytes};
    memcpy(options.host_key, node->host_key, sizeof options.host_key);
    return controller_open(&options, now_us, out);
}

static void controller_machine_step(void *machine, const struct event *event, struct effects *out) {
    controller_step(machine, event, out);
}

#define STORE_MEMORY_ALIGN ((size_t)64 << 10)

/* Allocates row memory that is aligned to whole pages. The padding at both ends stays unused. */
static uint8_t *row_memory(struct chunk_source *source, size_t size) {
    uint8_t *bytes = source->take(source, size + STORE_MEMORY_ALIGN);
    return bytes + (STORE_MEMORY_ALIGN - (uintptr_t)bytes % STORE_MEMORY_ALIGN);
}

static enum eviction_mode eviction_mode_of(const bool has[FEATURE_COUNT]) {
    if (!has[FEATURE_EVICTION] || has[FEATURE_SMALL_MEMORY]) return EVICT_WHEN_SHORT;
    return has[FEATURE_EVICT_ALWAYS] ? EVICT_ALWAYS : EVICT_AT_RANDOM;
}

static bool node_is_guest(const struct sim_cluster_node *node) {
    const struct sim_cluster_options *options = &node->sim_cluster->options;
    return options->has[FEATURE_GUESTS] && (options->seed + node->node) % 3 != 0;
}

/* All simulated clocks have the same rate. A lease as long as the promise stands in for the largest
 * drift that is allowed, and a longer one for a clock that stands still. */
static uint32_t lease_us_of(const struct sim_cluster_node *node) {
    const bool *has = node->sim_cluster->options.has;
    if (!has[FEATURE_LEASES]) return 0;
    return has[FEATURE_WRONG_CLOCKS] || node_is_guest(node) ? 30 * STORE_PROMISE_US
                                                            : STORE_PROMISE_US;
}

/* The simulated network has no buffers, so each link counts as congested now and then (M2). */
static size_t unsent_bytes_at_times(void *context, uint16_t to_node) {
    const struct sim_cluster_node *node = context;
    return (sim_now(node->sim_cluster->sim) / 3000 + node->node + to_node) % 7 == 0 ? SIZE_MAX : 0;
}

static void *store_machine_open(void *context, struct chunk_source *source, uint64_t now_us,
                                struct effects *out) {
    struct sim_cluster_node *node = context;
    const struct sim_cluster_options *sim_cluster = &node->sim_cluster->options;
    size_t spare_bytes = store_spare_bytes(sim_cluster->memory_bytes);
    const bool is_measured = sim_cluster->has[FEATURE_MIXED] || sim_cluster->census != NULL;
    const bool is_throttled = !is_measured && seed_chance(sim_cluster->seed, "throttled", 0.3);
    struct store_options options = {
        .node = node->node,
        .node_name = slice_of_text(node->name),
        .node_address = slice_of_text(node->name),
        .node_host = slice_of_text(node->host),
        .timeout_scale = sim_cluster->timeout_scale,
        .lease_us = lease_us_of(node),
        .clock_may_stop = node_is_guest(node),
        .directory = SLICE_LITERAL("/data"),
        .disk_reserve_bytes = 4 * (uint64_t)sim_cluster->log_segment_bytes,
        .compare_pause_us = sim_cluster->census != NULL ? 0 : 1,
        .registration_nonce = sim_cluster_start_seed(node),
        .memory = row_memory(source, sim_cluster->memory_bytes + spare_bytes),
        .memory_bytes = sim_cluster->memory_bytes,
        .memory_spare_bytes = spare_bytes,
        .source = source,
        .transaction_count = sim_cluster->census != NULL ? 0 : 64,
        .log_segment_bytes = sim_cluster->log_segment_bytes,
        .table_count = sim_cluster->table_count,
        .tail_bytes = sim_cluster->tail_bytes,
        .part_bytes = sim_cluster->part_bytes,
        .checkpoint_log_bytes = sim_cluster->checkpoint_log_bytes,
        .write_buffer_bytes = sim_cluster->write_buffer_bytes,
        .sorted_block_bytes = sim_cluster->sorted_block_bytes,
        .capture_pause_us = sim_cluster->capture_pause_us,
        .log_held_bytes = sim_cluster->log_held_bytes,
        .log_gap_bytes = sim_cluster->log_gap_bytes,
        .pace_look_us = sim_cluster->pace_look_us,
        .eviction_mode = eviction_mode_of(sim_cluster->has),
        .spills_only_large =
            sim_cluster->has[FEATURE_LOCK_ORDER] && !sim_cluster->has[FEATURE_ORDER_SPILLS],
        .pairs_writes = sim_cluster->has[FEATURE_GATHERING],
        .gathers_always = sim_cluster->has[FEATURE_GATHERING] &&
                          seed_chance(sim_cluster->seed, "gathers always", 0.7),
        .compacts_always = !is_measured && seed_chance(sim_cluster->seed, "compacts always", 0.4),
        .waiting_ops_bytes = is_throttled ? 32 : 0,
        .unsent_bytes = is_throttled ? unsent_bytes_at_times : NULL,
        .links = node,
        .long_read_pause_us = sim_cluster->long_read_pause_us,
        .step_work = sim_cluster->step_work,
        .step_rows = sim_cluster->step_rows,
        .row_lock_count = sim_cluster->row_lock_count,
        .seed = sim_cluster->seed + node->node,
        .format_level_max = level_checker_on_start(&node->sim_cluster->levels, node->node)};
    node->charged = (struct inspect_store){0};
    return store_open(&options, now_us, out);
}

#define HOT_US 400000

/* Steps a storage node. The workloads are light, so a node would never look busy and its
 * backups would never serve reads for it (T11). Each node is therefore told that it is fully loaded
 * for one third of the time. */
static void store_machine_step(void *machine, const struct event *event, struct effects *out) {
    struct event told = *event;
    if (event->kind == EVENT_MESSAGE)
        told.busy_percent = (event->now_us / HOT_US + event->message->header.to_node) % 3 ? 0 : 100;
    store_step(machine, &told, out);
}

static void skewed_store_step(void *machine, const struct event *event, struct effects *out) {
    /* The wall clocks of the nodes differ by seconds. */
    if (event->kind == EVENT_MESSAGE && store_wants_wall_offset(machine, event->now_us))
        store_set_wall_offset(machine, event->now_us, event->message->header.to_node * 1000000ull);
    store_machine_step(machine, event, out);
}

/* The clients that read the past compare the times of restore points with their own clock. */
static void punctual_store_step(void *machine, const struct event *event, struct effects *out) {
    store_set_wall_offset(machine, event->now_us, SIM_EPOCH_US);
    store_machine_step(machine, event, out);
}

static void census_store_step(void *machine, const struct event *event, struct effects *out) {
    store_step(machine, event, out);
}

static struct scheduler *store_machine_scheduler(void *machine) { return store_scheduler(machine); }

static uint64_t growth(uint64_t before, uint64_t after) { return after - MIN(before, after); }

/* Measures a step by the counters of the layers below the budgets, so that work which takes no
 * budget costs time too. Recovery is not measured. */
static uint64_t store_machine_charge(void *context, void *machine, const struct event *event,
                                     uint64_t base_ns) {
    struct sim_cluster_node *node = context;
    const struct sim_costs *costs = &node->sim_cluster->options.costs;
    const struct inspect_store before = node->charged, *after = &node->charged;
    /* The bytes of a PART record are collected, and then copied into the log. */
    const uint64_t ahead_bytes = inspect_ahead_bytes(machine);
    uint64_t step_ns =
        base_ns + 2 * growth(node->charged_ahead_bytes, ahead_bytes) * costs->byte_ns;
    node->charged_ahead_bytes = ahead_bytes;
    if (inspect_store(machine, &node->charged) && before.now_us != 0)
        step_ns += growth(before.examined, after->examined) * costs->row_ns +
                   growth(before.touched, after->touched) * costs->touch_ns +
                   growth(before.buffered_bytes, after->buffered_bytes) * costs->byte_ns;
    if (store_wants_step_time(machine, event)) store_set_step_time(machine, step_ns);
    return step_ns / 1000;
}

static void *stream_machine_open(void *context, struct chunk_source *source, uint64_t now_us,
                                 struct effects *out) {
    struct sim_cluster_node *node = context;
    const struct sim_cluster_options *sim_cluster = &node->sim_cluster->options;
    /* Nodes read ahead, spill and checkpoint differently, which must not show in their files. */
    const struct stream_node_options options = {
        .files = {.node = node->node,
                  .node_name = slice_of_text(node->name),
                  .node_address = slice_of_text(node->name),
                  .node_host = slice_of_text(node->host),
                  .timeout_scale = sim_cluster->timeout_scale,
                  .registration_nonce = sim_cluster_start_seed(node),
                  .source = source,
                  .piece_bytes = sim_cluster->part_bytes * 16},
        .window_bytes = sim_cluster->stream_window_bytes << 3 * (node->index % 2),
        .checkpoint_us = sim_cluster->stream_checkpoint_us << node->index % 2};
    return stream_node_open(&options, now_us, out);
}

static void stream_machine_step(void *machine, const struct event *event, struct effects *out) {
    stream_node_step(machine, event, out);
    if (binlog_files_is_dismissed(stream_node_files(machine)))
        effects_stop(out, "the cluster does not need this stream node");
}

static void stream_machine_forget(void *machine) { stream_node_abandon(machine); }

const struct sim_machine sim_stream_machine = {
    .open = stream_machine_open, .step = stream_machine_step, .forget = stream_machine_forget};
const struct sim_machine sim_controller_machine = {.open = controller_machine_open,
                                                   .step = controller_machine_step};
const struct sim_machine sim_store_machine = {.open = store_machine_open,
                                              .step = skewed_store_step,
                                              .scheduler = store_machine_scheduler,
                                              .charge = store_machine_charge};
const struct sim_machine sim_punctual_store_machine = {.open = store_machine_open,
                                                       .step = punctual_store_step,
                                                       .scheduler = store_machine_scheduler,
                                                       .charge = store_machine_charge};
const struct sim_machine sim_census_store_machine = {.open = store_machine_open,
                                                     .step = census_store_step,
                                                     .scheduler = store_machine_scheduler,
                                                     .charge = store_machine_charge};
