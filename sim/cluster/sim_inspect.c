/* sim_inspect.c: reads the state of the simulated nodes, for scripted faults and checks. */
#include <stdio.h>

#include "binlog/stream/stream_node.h"
#include "cluster/cluster.h"
#include "row/json/json_build.h"
#include "sim/cluster/sim_cluster_private.h"
#include "sim/core/disk.h"

static void describe_node(const struct sim_cluster *sim_cluster,
                          const struct sim_cluster_node *node, struct buffer *text) {
    void *machine = sim_machine_of(sim_cluster->sim, node->node);
    struct json_builder json = json_build_object(text->arena);
    if (machine == NULL)
        json_add_text(&json, "state", "down");
    else if (node->node < NODE_STORAGE_FIRST)
        controller_describe(machine, &json);
    else if (node >= sim_cluster->sql_nodes &&
             node < sim_cluster->sql_nodes + SIM_CLUSTER_SQL_NODES_MAX)
        cluster_describe(sim_cluster_cluster(sim_cluster, node->index), &json);
    else if (node_is_stream(node->node))
        stream_node_describe(machine, &json);
    else
        store_describe(machine, &json);
    buffer_printf(text, "%s: ", node->name);
    buffer_append(text, json_build_text(&json));
    buffer_append_byte(text, '\n');
}

/* Two bit sets of shards. `held` has the shards with a replica on the inspected nodes. `led` has
 * those with a primary there whose commits do not wait for the replica on `without_node`. */
struct shard_sets {
    uint16_t without_node;
    uint64_t held, led;
    /* The highest term of each shard on the inspected nodes. A primary of an earlier term has been
     * deposed and does not count. */
    uint32_t terms[SHARDS_MAX + 1];
    bool has_leader;
};

static void collect_led(struct shard_sets *led, const struct store *store, struct arena *arena) {
    struct inspect_shard replica;
    for (uint32_t place = 0; inspect_shard_at(store, place, arena, &replica); place++) {
        uint64_t bit = BIT(replica.shard);
        bool is_required = (replica.required >> (led->without_node % 64) & 1) != 0;
        led->held |= bit;
        led->has_leader |= replica.leads;
        if (replica.term > led->terms[replica.shard]) {
            led->terms[replica.shard] = replica.term;
            led->led &= ~bit;
        }
        if (replica.term == led->terms[replica.shard] && replica.is_primary && !is_required)
            led->led |= bit;
    }
}

bool sim_cluster_can_spare(const struct sim_cluster *sim_cluster, uint32_t store) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct shard_sets led = {.without_node = sim_cluster->stores[store].node};
    bool are_all_up = true;
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        if (i == store) continue;
        const struct store *machine = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        bool is_up =
            sim_state(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, i)) == SIM_UP;
        /* A node that is still recovering, or is damaged, does not show which shards it holds. */
        struct inspect_store recovered;
        are_all_up = are_all_up && is_up && machine != NULL && inspect_store(machine, &recovered) &&
                     !inspect_is_damaged(machine);
        if (are_all_up) collect_led(&led, machine, &arena);
    }
    arena_close(&arena);
    return are_all_up && led.held != 0 && led.led == led.held;
}

static void collect(const struct store *store, struct shard_sets *led) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    collect_led(led, store, &arena);
    arena_close(&arena);
}

/* Adds the shards of `store` to led->held. Adds them to led->led too if `store` is their primary
 * and all of their replicas are in sync. */
static void collect_in_sync(const struct sim_cluster *sim_cluster, const struct store *store,
                            struct shard_sets *led, uint32_t *undecided) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    struct inspect_shard replica;
    arena_open(&arena, &source, 0);
    for (uint32_t place = 0; inspect_shard_at(store, place, &arena, &replica); place++) {
        led->held |= BIT(replica.shard);
        if (!replica.is_primary || replica.in_sync_count < sim_cluster->options.replica_count)
            continue;
        led->led |= BIT(replica.shard);
        *undecided += replica.undecided_count;
    }
    arena_close(&arena);
}

uint64_t sim_cluster_group(struct sim_cluster *sim_cluster, uint32_t group) {
    /* The controller chooses which nodes form a group. The shards of a group have consecutive
     * numbers, so a node's lowest shard identifies its group. */
    uint32_t shards = sim_cluster->options.shards_per_group;
    uint64_t stores = 0;
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        struct sim_cluster_node *node = &sim_cluster->stores[i];
        const struct store *store = sim_machine_of(sim_cluster->sim, node->node);
        struct shard_sets led = {0};
        if (store == NULL) continue;
        if (node->group == 0) collect(store, &led);
        if (led.held != 0) node->group = 1 + ((uint32_t)__builtin_ctzll(led.held) - 1) / shards;
        if (node->group == group + 1) stores |= BIT(i);
    }
    return stores;
}

bool sim_cluster_group_is_in_sync(struct sim_cluster *sim_cluster, uint32_t group,
                                  uint32_t *undecided_out) {
    uint64_t stores = sim_cluster_group(sim_cluster, group);
    struct shard_sets led = {0};
    *undecided_out = 0;
    if ((uint32_t)__builtin_popcountll(stores) < sim_cluster->options.replica_count) return false;
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        if ((stores >> i & 1) == 0) continue;
        const struct store *store = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        /* A primary may still count the node's previous process as in sync. */
        if (!inspect_is_in_sync(store) || inspect_is_damaged(store)) return false;
        collect_in_sync(sim_cluster, store, &led, undecided_out);
    }
    return led.held != 0 && led.led == led.held;
}

uint32_t sim_cluster_deaths(const struct sim_cluster *sim_cluster) { return sim_cluster->deaths; }

bool sim_cluster_is_primary(struct sim_cluster *sim_cluster, uint32_t store) {
    const struct store *machine = sim_machine_of(sim_cluster->sim, sim_cluster->stores[store].node);
    struct shard_sets led = {0};
    if (machine != NULL) collect(machine, &led);
    return led.led != 0;
}

bool sim_cluster_leads(struct sim_cluster *sim_cluster, uint32_t store) {
    const struct store *machine = sim_machine_of(sim_cluster->sim, sim_cluster->stores[store].node);
    struct shard_sets led = {0};
    if (machine != NULL) collect(machine, &led);
    return led.has_leader;
}

bool sim_cluster_has_primaries(const struct sim_cluster *sim_cluster) {
    uint32_t groups = sim_cluster->options.store_count / sim_cluster->options.replica_count;
    uint32_t shards = groups * sim_cluster->options.shards_per_group;
    struct shard_sets led = {0};
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        const struct store *store = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        if (store != NULL) collect(store, &led);
    }
    return (uint32_t)__builtin_popcountll(led.led) == shards;
}

static struct task_disk *disk_of(struct sim_cluster *sim_cluster, uint32_t store) {
    return sim_disk_task_disk(
        sim_disk_of(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store)));
}

void sim_cluster_check_trees(struct sim_cluster *sim_cluster, uint32_t index) {
    struct sim_cluster_node *node = &sim_cluster->stores[index];
    const struct store *store = sim_machine_of(sim_cluster->sim, node->node);
    if (store == NULL) return;
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    const struct inspect_trees trees = inspect_trees_of(store, disk_of(sim_cluster, index), &arena);
    if (trees.difference != NULL &&
        !(trees.is_unreadable && sim_cluster->checker.is_corrupted[index]))
        history_violation(&sim_cluster->history, FOUND_FILES,
                          "the LSM tree and the memory of node %u disagree in %s", node->node,
                          trees.difference);
    /* A step costs as much as several rows, so the checks take a small share of any run. */
    node->steps_to_tree_check = 200 + trees.work;
    arena_close(&arena);
}

bool sim_cluster_has_transactions(struct sim_cluster *sim_cluster) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    bool has_any = false;
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        const struct store *store = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        struct inspect_shard replica;
        for (uint32_t place = 0; store != NULL && inspect_shard_at(store, place, &arena, &replica);
             place++)
            has_any |= replica.is_primary && replica.transaction_count > 0;
    }
    arena_close(&arena);
    return has_any;
}

void sim_cluster_check_idle(struct sim_cluster *sim_cluster) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct checker_digest seen[SIM_SHARDS_MAX] = {0};
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        const struct store *store = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        sim_cluster_check_trees(sim_cluster, i);
        struct inspect_shard replica;
        for (uint32_t place = 0; store != NULL && inspect_shard_at(store, place, &arena, &replica);
             place++) {
            CHECK(replica.shard < SIM_SHARDS_MAX);
            checker_check_idle(&sim_cluster->checker, &replica);
            struct inspect_contents contents;
            /* The comparison of the trees has reported a file that is unreadable without cause. */
            if (!replica.is_whole ||
                !inspect_contents_at(store, place, disk_of(sim_cluster, i), &arena, &contents))
                continue;
            checker_check_contents(&sim_cluster->checker, &replica, &contents,
                                   &seen[replica.shard]);
            bucket_checker_check_idle(&sim_cluster->bucket_checker, &replica, &contents);
        }
    }
    arena_close(&arena);
}

void sim_cluster_print(const struct sim_cluster *sim_cluster) {
    struct chunk_source source = sim_cluster_scratch();
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct buffer text = buffer_of(&arena);
    for (uint32_t i = 0; i <= sim_cluster->options.standby_count; i++)
        describe_node(sim_cluster, &sim_cluster->metas[i], &text);
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++)
        describe_node(sim_cluster, &sim_cluster->stores[i], &text);
    for (uint32_t i = 0; i < sim_cluster->options.sql_node_count; i++)
        describe_node(sim_cluster, &sim_cluster->sql_nodes[i], &text);
    for (uint32_t i = 0; i < sim_cluster->options.stream_count; i++)
        describe_node(sim_cluster, &sim_cluster->streams[i], &text);
    fwrite(text.data, 1, text.size, stderr);
    arena_close(&arena);
}
