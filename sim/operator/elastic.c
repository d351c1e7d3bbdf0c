/* elastic.c: the actions and the final checks of sim/operator/elastic.h. */
#include "sim/operator/elastic.h"

#include "sim/fault/outage.h"
#include "wire/admin_command.h"

#define OPERATOR_NODE (NODE_TOOL_FIRST + 2) /* Its replies must not reach the other operators. */
#define LARGE_STORES  144
#define POLL_US       50000
#define HASTY_US_MAX  1500000
#define LATE_US       2500000 /* A shard that ignored the outcomes would retire by then. */
#define KILL_US       30000   /* The clients have committed something by then. */
/* During a final wait, the clients work and rest in turns of this length. With the scaled-down
 * limits, the copy for a new member of a group may not catch up with them. But a move also waits
 * for prepared XA branches, which only a working client decides. */
#define TURN_US 8000000
/* No branch begins for this long before a rest. Overlapping branches could otherwise keep a bucket
 * locked throughout both kinds of turn (E5). */
#define BRANCH_DRAIN_US 2000000
/* A leaving node is removed only after it has been down for some seconds. */
#define RESTART_US 5000000
/* The time for a change of size is this much, and a little more for each storage node. */
#define RESIZE_US      40000000
#define RESIZE_NODE_US 2000000
/* From this size on, the system shard's group has no buckets. Each node has one shard here. */
#define SYSTEM_GROUP_APART_SHARDS 64

#define LARGE_FILE_SCALE        16
#define LARGE_READ_PAUSE_US_MAX 1000u

/* ---- Drawing ---- */

/* The first shard gives its buckets to 143 targets in turn. Each move reads all keys of the shard
 * (EXPORT-2), and waits for the older snapshots (E4). With the smallest blocks and the longest
 * pauses, both take seconds for cold rows, during which the clients add more rows. Tiny buffers
 * also make all nodes flush all the time, so such a seed would run for many minutes. */
static void elastic_draw_large(struct sim_cluster_options *options) {
    options->store_count = LARGE_STORES;
    options->write_buffer_bytes *= LARGE_FILE_SCALE;
    options->sorted_block_bytes *= LARGE_FILE_SCALE;
    options->long_read_pause_us = MIN(options->long_read_pause_us, LARGE_READ_PAUSE_US_MAX);
}

void elastic_draw(struct sim_cluster_options *options) {
    static const uint16_t replicas[] = {1, 2, 2, 2, 3};
    options->replica_count =
        replicas[seed_range(options->seed, "founders", 0, ARRAY_COUNT(replicas) - 1)];
    if (options->has[FEATURE_LARGE]) options->replica_count = 2;
    const uint64_t groups = seed_range(options->seed, "groups", 2, 6u / options->replica_count);
    options->store_count = (uint16_t)(groups * options->replica_count +
                                      seed_range(options->seed, "spare nodes", 0, 1));
    if (options->has[FEATURE_LARGE]) elastic_draw_large(options);
    options->shards_per_group = 1;
    options->founder_count = options->replica_count;
    options->host_count = options->store_count;
    for (uint32_t i = 0; i < options->store_count; i++) options->store_hosts[i] = (uint8_t)i;
    options->client_count = MIN(options->client_count, 2);
    options->oltp_client_count = MIN(options->oltp_client_count, 1);
}

/* ---- Commands ---- */

static const struct sim_cluster_options *options_of(const struct elastic *elastic) {
    return sim_cluster_options(elastic->sim_cluster);
}

static uint32_t process_of(const struct elastic *elastic, uint32_t store) {
    return sim_cluster_process_of_store(elastic->sim_cluster, store);
}

static const struct configuration_node *entry_of(const struct elastic *elastic, uint32_t store) {
    return configuration_node_find(sim_cluster_configuration(elastic->sim_cluster),
                                   node_storage_number(store));
}

static void admin_send(struct elastic *elastic, struct admin admin) {
    struct message message = {
        .header = {.kind = MESSAGE_ADMIN, .wire_version = WIRE_VERSION, .from_node = OPERATOR_NODE},
        .admin = admin};
    message.admin.nonce = ++elastic->nonce;
    message.header.to_node = sim_cluster_leader(elastic->sim_cluster);
    sim_inject(elastic->sim, &message);
}

static void command_send(struct elastic *elastic, enum admin_command command, struct slice nodes) {
    if (nodes.size > 0)
        admin_send(elastic, (struct admin){.command = (uint8_t)command, .payload = nodes});
}

/* Repeats all commands, because any of them may have been lost or overtaken. */
static void commands_repeat(struct elastic *elastic) {
    uint8_t bytes[2 * SIM_CLUSTER_STORES_MAX], number[2];
    struct writer leaving = writer_of(bytes, sizeof bytes);
    for (uint32_t i = 0; i < options_of(elastic)->store_count; i++) {
        struct elastic_node *node = &elastic->nodes[i];
        if (!node->is_wanted && entry_of(elastic, i) != NULL) {
            node->was_asked = true;
            writer_u16(&leaving, node_storage_number(i));
        } else if (node->is_wanted && node->was_asked) {
            store_le16(number, node_storage_number(i));
            command_send(elastic, ADMIN_STAY_NODES, slice_of(number, sizeof number));
        }
        /* A node that was asked to leave may exit just as it is told to stay. */
        const bool may_have_exited = node->was_asked && sim_now(elastic->sim) >= node->restart_us;
        if (!node->is_wanted || (entry_of(elastic, i) != NULL && !may_have_exited)) continue;
        node->restart_us = sim_now(elastic->sim) + RESTART_US;
        sim_allow_start(elastic->sim, process_of(elastic, i));
        if (sim_state(elastic->sim, process_of(elastic, i)) == SIM_DOWN)
            sim_start(elastic->sim, process_of(elastic, i));
    }
    command_send(elastic, ADMIN_LEAVE_NODES, writer_written(&leaving));
}

/* Wants `count` random nodes, of which as many as possible are wanted already. */
static void size_want(struct elastic *elastic, uint32_t count) {
    const uint32_t store_count = options_of(elastic)->store_count;
    uint32_t wanted = 0;
    for (uint32_t i = 0; i < store_count; i++) wanted += elastic->nodes[i].is_wanted;
    while (wanted != count) {
        struct elastic_node *node = &elastic->nodes[random_below(&elastic->random, store_count)];
        if (node->is_wanted == (wanted < count)) continue;
        node->is_wanted = wanted < count;
        wanted = node->is_wanted ? wanted + 1 : wanted - 1;
    }
    elastic->counts.sizes++;
}

/* ---- Late outcomes ---- */

/* When a shard offers its last buckets, keeps the other shards from learning outcomes for a while.
 * The shard then has commits that are undecided elsewhere, and must not retire. Their SQL daemon
 * sometimes dies as well, so that no low watermark will ever pass them. */
static void elastic_observe(void *context, uint16_t node, const struct message *message,
                            const struct effects *effects) {
    struct elastic *elastic = context;
    const struct cluster_configuration *configuration =
        sim_cluster_configuration(elastic->sim_cluster);
    (void)node, (void)effects;
    if (message == NULL || message->header.kind != MESSAGE_IMPORT ||
        message->import.step != IMPORT_BEGIN || message->import.from_shard == elastic->late_shard)
        return;
    const uint16_t source = message->import.from_shard;
    const struct configuration_shard *entry = configuration_shard_find(configuration, source);
    const struct bucket_set *owned =
        &sim_cluster_buckets(elastic->sim_cluster)->shards[source].owned;
    struct bucket_set offered;
    if (entry == NULL || !entry->is_draining ||
        bucket_set_decode(message->import.buckets, &offered) != STATUS_OK ||
        !bucket_set_contains(&offered, owned))
        return;
    elastic->late_shard = source;
    if (random_chance(&elastic->random, 0.5)) return;
    if (random_chance(&elastic->random, 0.6)) elastic->kill_us = sim_now(elastic->sim) + KILL_US;
    sim_delay_outcomes(elastic->sim, source, sim_now(elastic->sim) + LATE_US);
    elastic->counts.late_outcomes++;
}

static void sql_nodes_restart(struct elastic *elastic) {
    if (elastic->kill_us == 0 || sim_now(elastic->sim) < elastic->kill_us) return;
    elastic->kill_us = 0;
    for (uint32_t i = 0; i < options_of(elastic)->sql_node_count; i++) {
        const uint32_t process = sim_cluster_process_of_sql_node(elastic->sim_cluster, i);
        if (sim_state(elastic->sim, process) != SIM_UP) continue;
        sim_kill(elastic->sim, process);
        sim_start(elastic->sim, process);
    }
}

void elastic_open(struct elastic *elastic, struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = sim_cluster_options(sim_cluster);
    *elastic = (struct elastic){.sim_cluster = sim_cluster, .sim = sim_cluster_sim(sim_cluster)};
    if (!options->has[FEATURE_ELASTIC]) return;
    elastic->random = seed_stream(options->seed, "elastic actions");
    for (uint32_t i = 0; i < options->store_count; i++) {
        elastic->nodes[i].is_wanted = i < options->founder_count;
        if (!elastic->nodes[i].is_wanted) sim_keep_down(elastic->sim, process_of(elastic, i));
    }
    if (!options->has[FEATURE_CALM] && options->store_count < LARGE_STORES)
        sim_cluster_observe_too(sim_cluster, elastic_observe, elastic);
}

/* ---- Checks ---- */

static const char *nodes_flaw(const struct elastic *elastic) {
    const struct bucket_checker *buckets = sim_cluster_buckets(elastic->sim_cluster);
    uint32_t spare_count = 0;
    for (uint32_t i = 0; i < options_of(elastic)->store_count; i++) {
        const struct configuration_node *entry = entry_of(elastic, i);
        const struct store *store = sim_machine_of(elastic->sim, node_storage_number(i));
        struct inspect_buckets replica;
        if (!elastic->nodes[i].is_wanted) { /* ELASTIC-1 */
            if (entry != NULL || store != NULL) return "a leaving node has not exited";
            continue;
        }
        if (entry == NULL) return "a new node has not joined";
        spare_count += entry->group == 0;
        for (uint32_t k = 0; store != NULL && inspect_buckets_at(store, k, &replica); k++)
            if (!buckets->shards[replica.shard].is_configured) /* ELASTIC-3 */
                return "a node keeps a retired shard";
    }
    return spare_count < options_of(elastic)->replica_count ? NULL : "spares form no group";
}

/* Returns whether the shard may be left without buckets (E12). */
static bool shard_is_spared(const struct elastic *elastic, uint16_t shard) {
    const struct cluster_configuration *configuration =
        sim_cluster_configuration(elastic->sim_cluster);
    return shard == SHARD_SYSTEM ||
           (configuration->shard_count >= SYSTEM_GROUP_APART_SHARDS &&
            configuration_shard_find(configuration, shard)->group ==
                configuration_shard_find(configuration, SHARD_SYSTEM)->group);
}

/* Checks ELASTIC-2. */
static const char *shards_flaw(const struct elastic *elastic) {
    const struct bucket_checker *buckets = sim_cluster_buckets(elastic->sim_cluster);
    uint32_t least = BUCKET_COUNT, most = 0;
    for (uint16_t shard = SHARD_SYSTEM; shard < SIM_SHARDS_MAX; shard++) {
        if (!buckets->shards[shard].is_configured) continue;
        const uint32_t count = bucket_set_count(&buckets->shards[shard].owned);
        if (count == 0 && shard_is_spared(elastic, shard)) continue;
        least = MIN(least, count);
        most = MAX(most, count);
    }
    return most <= least + MAX(least / 10, 1u) ? NULL : "the buckets are not even";
}

/* Returns how the cluster differs from the wanted size, or NULL. */
static const char *size_flaw(const struct elastic *elastic) {
    const struct controller *controller =
        sim_machine_of(elastic->sim, sim_cluster_leader(elastic->sim_cluster));
    const char *flaw = nodes_flaw(elastic);
    if (flaw == NULL) flaw = shards_flaw(elastic);
    if (flaw == NULL && (controller == NULL || !controller_is_balanced(controller)))
        flaw = "the controller has work left";
    return flaw;
}

static uint64_t resize_us_max(const struct elastic *elastic) {
    return RESIZE_US + (uint64_t)RESIZE_NODE_US * options_of(elastic)->store_count;
}

/* ---- Sizes ---- */

/* The sizes are all nodes, then few, and in some seeds two more at random. */
static uint32_t size_count(const struct elastic *elastic) {
    const struct sim_cluster_options *options = options_of(elastic);
    return options->store_count < LARGE_STORES && seed_chance(options->seed, "second growth", 0.25)
               ? 4
               : 2;
}

static void size_next(struct elastic *elastic) {
    const struct sim_cluster_options *options = options_of(elastic);
    const uint32_t least = options->replica_count, all = options->store_count;
    const uint32_t few = MIN(all - all % least - 1, 3 * least);
    uint32_t count = (uint32_t)random_range(&elastic->random, least, all);
    if (elastic->counts.sizes == 0) count = all;
    if (elastic->counts.sizes == 1) count = (uint32_t)random_range(&elastic->random, least, few);
    size_want(elastic, count);
    /* Only the further sizes may be given up, because of ELASTIC-4. */
    elastic->resize_us = sim_now(elastic->sim) + (elastic->counts.sizes > 2
                                                      ? random_below(&elastic->random, HASTY_US_MAX)
                                                      : resize_us_max(elastic));
}

bool elastic_step(struct elastic *elastic) {
    if (!options_of(elastic)->has[FEATURE_ELASTIC]) return false;
    const bool is_due = sim_now(elastic->sim) >= elastic->resize_us || size_flaw(elastic) == NULL;
    if (is_due && elastic->counts.sizes == size_count(elastic)) return false;
    if (is_due) size_next(elastic);
    commands_repeat(elastic);
    sql_nodes_restart(elastic);
    return true;
}

static void size_await(struct elastic *elastic) {
    const uint64_t began_us = sim_now(elastic->sim), end_us = began_us + resize_us_max(elastic);
    struct history *history = sim_cluster_history(elastic->sim_cluster);
    const char *flaw;
    do {
        commands_repeat(elastic);
        sql_nodes_restart(elastic);
        outage_wait(elastic->sim_cluster, POLL_US);
        const uint64_t cycle_us = (sim_now(elastic->sim) - began_us) % (2 * TURN_US);
        history->drains_branches = cycle_us >= TURN_US - BRANCH_DRAIN_US;
        if (cycle_us >= TURN_US)
            sim_cluster_quiet(elastic->sim_cluster);
        else
            for (uint32_t i = 0; i < options_of(elastic)->sql_node_count; i++)
                sim_cluster_work(elastic->sim_cluster, i);
    } while ((flaw = size_flaw(elastic)) != NULL && sim_now(elastic->sim) < end_us);
    history->drains_branches = false;
    if (flaw != NULL)
        history_violation(history, FOUND_MEMBERS, "at size number %lu, %s",
                          (unsigned long)elastic->counts.sizes, flaw);
}

/* ---- Dead nodes (ELASTIC-5) ---- */

static bool node_is_replaced(const struct elastic *elastic, uint32_t store) {
    const struct cluster_configuration *configuration =
        sim_cluster_configuration(elastic->sim_cluster);
    for (uint32_t i = 0; i < configuration->shard_count; i++)
        if (configuration->shards[i].replica_count < configuration->replicas_wanted) return false;
    return entry_of(elastic, store)->group == 0;
}

/* Lets time pass with short bursts of work, and sometimes restarts the leading controller. */
static void repair_wait(struct elastic *elastic) {
    const uint32_t leader = sim_cluster_process_of_leader(elastic->sim_cluster);
    admin_send(elastic, (struct admin){.command = ADMIN_REPAIR_DELAY, .number = 1});
    for (uint32_t i = 0; i < options_of(elastic)->sql_node_count; i++)
        sim_cluster_work(elastic->sim_cluster, i);
    outage_wait(elastic->sim_cluster, POLL_US / 5);
    sim_cluster_quiet(elastic->sim_cluster);
    if (random_chance(&elastic->random, 0.04) && sim_state(elastic->sim, leader) == SIM_UP) {
        sim_kill(elastic->sim, leader);
        sim_start(elastic->sim, leader);
    }
    outage_wait(elastic->sim_cluster, 4 * POLL_US);
}

/* Kills a node, and returns whether the cluster has replaced it within `limit_us`. */
static bool node_lose(struct elastic *elastic, uint32_t store, uint64_t limit_us) {
    const uint64_t end_us = sim_now(elastic->sim) + limit_us;
    sim_keep_down(elastic->sim, process_of(elastic, store));
    if (sim_state(elastic->sim, process_of(elastic, store)) != SIM_DOWN)
        sim_kill(elastic->sim, process_of(elastic, store));
    while (!node_is_replaced(elastic, store) && sim_now(elastic->sim) < end_us)
        repair_wait(elastic);
    return node_is_replaced(elastic, store);
}

static void nodes_lose(struct elastic *elastic) {
    const uint32_t count = options_of(elastic)->store_count;
    const uint32_t first = (uint32_t)random_below(&elastic->random, count);
    const uint32_t second =
        (first + (uint32_t)random_range(&elastic->random, 1, count - 1)) % count;
    struct history *history = sim_cluster_history(elastic->sim_cluster);
    size_want(elastic, count);
    size_await(elastic);
    if (history->found != FOUND_NOTHING) return;
    history->drains_branches = true; /* A branch would stay prepared between the bursts. */
    /* The second node often returns in the middle of its repair. */
    if (node_lose(elastic, first, resize_us_max(elastic)))
        (void)node_lose(elastic, second, random_below(&elastic->random, RESTART_US));
    else
        history_violation(history, FOUND_COPIES, "the replicas of a dead node are not restored");
    for (uint32_t i = 0; i < count; i++) sim_allow_start(elastic->sim, process_of(elastic, i));
    outage_start_all(elastic->sim_cluster);
    size_await(elastic);
}

void elastic_finish(struct elastic *elastic) {
    const struct bucket_checker *buckets = sim_cluster_buckets(elastic->sim_cluster);
    size_await(elastic);
    while (elastic->counts.sizes < 2) {
        size_next(elastic);
        size_await(elastic);
    }
    if (options_of(elastic)->has[FEATURE_LOST_NODES] && options_of(elastic)->replica_count > 1)
        nodes_lose(elastic);
    elastic->counts.created = buckets->created_count;
    elastic->counts.retired = buckets->retired_count;
    if (buckets->created_count == 0 || buckets->retired_count == 0) /* ELASTIC-4 */
        history_violation(sim_cluster_history(elastic->sim_cluster), FOUND_PROGRESS,
                          "%lu shards were created, and %lu have retired",
                          (unsigned long)buckets->created_count,
                          (unsigned long)buckets->retired_count);
}
