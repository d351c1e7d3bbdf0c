/* sim_cluster.c: assembles a simulated cluster, and shows each of its steps to the checkers.
 *
 * The nodes themselves are in sim_nodes.c and sim_sql_node.c. sim_inspect.c reads their state.
 */
#include "sim/cluster/sim_cluster_private.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/planted.h"
#include "sim/core/disk.h"

#define FLUSH_US 1000000

uint64_t sim_cluster_start_seed(struct sim_cluster_node *node) {
    election_checker_on_start(&node->sim_cluster->election_checker, node->node);
    return node->sim_cluster->options.seed * 1000003 + node->node * 1009u + ++node->start_count;
}

static void *scratch_take(struct chunk_source *source, size_t size) {
    (void)source;
    void *bytes = malloc(size);
    CHECK(bytes != NULL);
    return bytes;
}

static void scratch_give(struct chunk_source *source, void *bytes, size_t size) {
    (void)source;
    (void)size;
    free(bytes);
}

struct chunk_source sim_cluster_scratch(void) {
    return (struct chunk_source){.take = scratch_take, .give = scratch_give};
}

static void node_name(struct sim_cluster_node *node, struct sim_cluster *sim_cluster,
                      const char *kind, uint32_t index) {
    node->sim_cluster = sim_cluster;
    node->index = index;
    snprintf(node->name, sizeof node->name, "%s%u", kind, index + 1);
}

/* Returns whether `node` can learn which snapshots are in use. That information travels from the
 * SQL daemons through the system shard. The daemons must also receive the system shard's replies,
 * because otherwise they cannot know which snapshots were handed out to them. */
static bool can_learn_gc_horizon(const struct sim_cluster *sim_cluster, uint16_t node) {
    uint16_t system_node = sim_cluster->checker.system_node;
    if (system_node == 0 || !sim_can_reach(sim_cluster->sim, system_node, node)) return false;
    /* A primary holds the daemons' reports back while it waits for the decision on a hand-over. */
    const struct store *system = sim_machine_of(sim_cluster->sim, system_node);
    if (sim_state(sim_cluster->sim, 0) == SIM_PAUSED && system != NULL &&
        inspect_hand_over_of(system).paused_us > 0)
        return false;
    for (uint32_t i = 0; i < sim_cluster->options.sql_node_count; i++) {
        uint16_t sql_node = sim_cluster->sql_nodes[i].node;
        if (!sim_can_reach(sim_cluster->sim, sql_node, system_node)) return false;
        if (!sim_can_reach(sim_cluster->sim, system_node, sql_node)) return false;
    }
    return true;
}

static uint32_t live_stores(const struct cluster_configuration *configuration) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < configuration->node_count; i++)
        count += configuration->nodes[i].role == ROLE_STORAGE && configuration->nodes[i].is_live;
    return count;
}

/* Watches the configurations that the controller sends, and counts those that have fewer live
 * storage nodes than the previous one. Also passes them to the checker of named locks. */
static void count_deaths(struct sim_cluster *sim_cluster, const struct effects *effects) {
    struct cluster_configuration *configuration;
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct effect *effect = &effects->list[i];
        bool is_new = effect->kind == EFFECT_SEND &&
                      effect->message->header.kind == MESSAGE_CONFIGURATION &&
                      effect->message->configuration.revision > sim_cluster->revision;
        if (!is_new) continue;
        arena_reset(&sim_cluster->configuration_arena);
        enum status status = configuration_read(effect->message->configuration.configuration,
                                                &sim_cluster->configuration_arena, &configuration);
        CHECK(status == STATUS_OK);
        uint32_t live = live_stores(configuration);
        sim_cluster->deaths += live < sim_cluster->live_stores;
        sim_cluster->live_stores = live;
        sim_cluster->configuration = configuration;
        sim_cluster->revision = configuration->revision;
        sim_cluster->history.term_sum = 0;
        for (uint32_t k = 0; k < configuration->shard_count; k++)
            sim_cluster->history.term_sum += configuration->shards[k].term;
        level_checker_on_configuration(&sim_cluster->levels, configuration);
        if (sim_cluster->options.has[FEATURE_BUCKETS])
            bucket_checker_on_configuration(&sim_cluster->bucket_checker, configuration);
        lock_history_on_configuration(&sim_cluster->lock_history, configuration);
        members_checker_on_configuration(&sim_cluster->members_checker, &sim_cluster->history,
                                         configuration);
    }
}

/* Checks CHECKER-9 for a primary and each backup to which it sends records. */
static void check_backups(struct sim_cluster *sim_cluster, uint16_t node,
                          const struct effects *effects) {
    for (uint32_t i = 0; i < effects->count; i++) {
        if (effects->list[i].kind != EFFECT_SEND) continue;
        const struct message_header *header = &effects->list[i].message->header;
        if (header->kind != MESSAGE_APPEND) continue;
        const struct store *backup = sim_machine_of(sim_cluster->sim, header->to_node);
        if (backup == NULL) continue;
        const char *flaw =
            inspect_log_flaw(sim_machine_of(sim_cluster->sim, node), backup, header->shard);
        if (flaw != NULL)
            history_violation(&sim_cluster->history, FOUND_REPLICAS,
                              "node %u, a backup of shard %u, %s", header->to_node, header->shard,
                              flaw);
    }
}

/* Checks CHECKER-10 for the lease that a node has of a shard, if it has any. */
static void check_lease(struct sim_cluster *sim_cluster, uint16_t node, uint16_t shard) {
    const struct store *store = sim_machine_of(sim_cluster->sim, node);
    const uint32_t confirmed_term = sim_cluster->checker.leases[shard].confirmed_term;
    struct inspect_lease lease;
    for (uint32_t place = 0; store != NULL && inspect_lease_at(store, place, &lease); place++)
        if (lease.shard == shard && lease.term < confirmed_term &&
            lease.until_us > sim_now(sim_cluster->sim))
            history_violation(&sim_cluster->history, FOUND_LEASE,
                              "node %u has a lease of shard %u in term %u, but term %u has begun",
                              node, shard, lease.term, confirmed_term);
}

/* Checks CHECKER-11 for a node. Returns whether it has a loan of the shard. */
static bool check_loan(struct sim_cluster *sim_cluster, uint16_t node, uint16_t shard) {
    const struct store *store = sim_machine_of(sim_cluster->sim, node);
    const uint64_t confirmed = sim_cluster->checker.leases[shard].confirmed_position;
    struct inspect_lease lease;
    for (uint32_t place = 0; store != NULL && inspect_lease_at(store, place, &lease); place++) {
        if (lease.shard != shard || lease.loan_until_us <= sim_now(sim_cluster->sim)) continue;
        if (lease.matched_position < confirmed)
            history_violation(&sim_cluster->history, FOUND_LEASE,
                              "node %u has a loan of shard %u, but lacks the confirmed record %lu",
                              node, shard, (unsigned long)confirmed);
        return true;
    }
    return false;
}

static void check_loans(struct sim_cluster *sim_cluster, uint16_t node,
                        const struct inspect_lease *lease) {
    struct checker_lease *known = &sim_cluster->checker.leases[lease->shard];
    if (lease->has_confirmed_term && lease->term == known->confirmed_term)
        known->confirmed_position = lease->confirmed_position;
    uint16_t *own = NULL;
    for (uint32_t i = 0; i < GROUP_NODES_MAX; i++) {
        uint16_t *borrower = &known->borrowers[i];
        if (*borrower == node ||
            (*borrower != 0 && !check_loan(sim_cluster, *borrower, lease->shard)))
            *borrower = 0;
        if (*borrower == 0) own = borrower;
    }
    if (own != NULL && lease->loan_until_us != 0 && check_loan(sim_cluster, node, lease->shard))
        *own = node;
}

static void check_leases(struct sim_cluster *sim_cluster, uint16_t node) {
    const struct store *store = sim_machine_of(sim_cluster->sim, node);
    struct inspect_lease lease;
    for (uint32_t place = 0; inspect_lease_at(store, place, &lease); place++) {
        struct checker_lease *known = &sim_cluster->checker.leases[lease.shard];
        if (lease.has_confirmed_term && lease.term > known->confirmed_term) {
            known->confirmed_term = lease.term;
            check_lease(sim_cluster, known->holder, lease.shard);
        }
        check_loans(sim_cluster, node, &lease);
        if (lease.until_us <= sim_now(sim_cluster->sim)) continue;
        known->holder = node;
        if (lease.term < known->confirmed_term) check_lease(sim_cluster, node, lease.shard);
    }
}

static void sim_cluster_observe(void *context, uint16_t node, const struct message *message,
                                const struct effects *effects) {
    struct sim_cluster *sim_cluster = context;
    if (level_checker_observe(&sim_cluster->levels, node, message, effects)) return;
    checker_observe(&sim_cluster->checker, node, message, effects);
    members_checker_observe(&sim_cluster->members_checker, node, effects);
    if (node_is_storage(node))
        members_checker_check_commits(&sim_cluster->members_checker, &sim_cluster->history, message,
                                      effects);
    election_checker_observe(&sim_cluster->election_checker, &sim_cluster->history, message,
                             effects);
    if (node < NODE_STORAGE_FIRST) count_deaths(sim_cluster, effects);
    if (node_is_storage(node) && sim_cluster->options.has[FEATURE_BUCKETS]) {
        bucket_checker_on_step(&sim_cluster->bucket_checker, node);
        sim_cluster->bucket_history.cut_over_count = sim_cluster->bucket_checker.cut_over_count;
    }
    for (uint32_t i = 0; i < sim_cluster->observer_count; i++)
        sim_cluster->observers[i].observe(sim_cluster->observers[i].context, node, message,
                                          effects);
    /* A deposed leader may still send an older dictionary, which the nodes ignore. */
    if (node == sim_cluster->election_checker.newest.node) {
        dictionary_checker_observe(&sim_cluster->dictionary_checker, &sim_cluster->history,
                                   effects);
    }
    if (node_is_sql(node) && message != NULL && message->header.kind == MESSAGE_DICTIONARY)
        dictionary_checker_compare(&sim_cluster->dictionary_checker, &sim_cluster->history,
                                   sim_cluster_cluster(sim_cluster, node - NODE_SQL_FIRST));
    if (node_is_sql(node) && message != NULL && message->header.kind == MESSAGE_PEER)
        sim_cluster->history.closed_links +=
            message->peer.peer_state != PEER_OPEN && node_is_storage(message->peer.node);
    if (node_is_sql(node) && sim_cluster->options.has[FEATURE_LOCK_ORDER] &&
        !sim_cluster->options.has[FEATURE_ORDER_SPILLS])
        order_history_on_step(&sim_cluster->order_history, &sim_cluster->history,
                              node - NODE_SQL_FIRST, message, effects);
    if (node < NODE_STORAGE_FIRST || node >= NODE_SQL_FIRST) return;
    check_backups(sim_cluster, node, effects);
    check_leases(sim_cluster, node);
    struct inspect_store store;
    bool serves = inspect_store(sim_machine_of(sim_cluster->sim, node), &store);
    if (!can_learn_gc_horizon(sim_cluster, node))
        checker_reset_garbage_timer(&sim_cluster->checker, node);
    checker_inspect(&sim_cluster->checker, node, message, serves ? &store : NULL);
    uint64_t *steps_left = &sim_cluster->stores[node - NODE_STORAGE_FIRST].steps_to_tree_check;
    if (*steps_left > 0)
        --*steps_left;
    else if (serves)
        sim_cluster_check_trees(sim_cluster, node - NODE_STORAGE_FIRST);
}

/* Gives each node the name of its host. The planted fault omits the names, so
 * that the controller may place all replicas of a shard on one host, which a checker must detect
 * (R8). */
static void assign_hosts(struct sim_cluster *sim_cluster) {
    if (sim_cluster->options.host_count == 1 || PLANTED(HIDE_HOSTS)) return;
    for (uint32_t i = 1; i <= sim_cluster->options.standby_count; i++)
        snprintf(sim_cluster->metas[i].host, sizeof sim_cluster->metas[i].host, "h%u",
                 i % sim_cluster->options.host_count);
    struct sim_cluster_node *node = &sim_cluster->metas[0];
    uint32_t count = sim_cluster_process_count(sim_cluster) - sim_cluster->options.standby_count;
    uint32_t stream_first = sim_cluster_process_of_stream(sim_cluster, NODE_STREAM_FIRST);
    for (uint32_t process = 0; process < count; process++) {
        if (process >= stream_first)
            node = &sim_cluster->streams[process - stream_first];
        else if (process > sim_cluster->options.store_count)
            node = &sim_cluster->sql_nodes[process - 1 - sim_cluster->options.store_count];
        else if (process > 0)
            node = &sim_cluster->stores[process - 1];
        snprintf(node->host, sizeof node->host, "h%u", sim_cluster_host_of(sim_cluster, process));
    }
}

void sim_cluster_observe_too(struct sim_cluster *sim_cluster, sim_observer *observer,
                             void *context) {
    CHECK(sim_cluster->observer_count < ARRAY_COUNT(sim_cluster->observers));
    sim_cluster->observers[sim_cluster->observer_count].observe = observer;
    sim_cluster->observers[sim_cluster->observer_count++].context = context;
}

void sim_cluster_drop_observer(struct sim_cluster *sim_cluster) { sim_cluster->observer_count--; }

void sim_cluster_assign_host(struct sim_cluster *sim_cluster, uint16_t node_number,
                             const struct host_record *host) {
    struct sim_cluster_node *node;
    if (node_number >= NODE_SQL_FIRST)
        node = &sim_cluster->sql_nodes[node_number - NODE_SQL_FIRST];
    else if (node_number >= NODE_STORAGE_FIRST)
        node = &sim_cluster->stores[node_number - NODE_STORAGE_FIRST];
    else
        node = &sim_cluster->metas[node_number - NODE_META_FIRST];
    snprintf(node->host, sizeof node->host, "%.*s", (int)host->name.size,
             (const char *)host->name.data);
    memcpy(node->host_key, host->key_fingerprint, sizeof node->host_key);
    node->has_joined = host->number > 1 || host->key_fingerprint[1] != 0; /* host_model_wipe */
}

struct sim_cluster *sim_cluster_open(const struct sim_cluster_options *options) {
    CHECK(options->store_count >= 1 && options->store_count <= SIM_CLUSTER_STORES_MAX);
    CHECK(options->sql_node_count <= SIM_CLUSTER_SQL_NODES_MAX &&
          options->client_count <= SIM_CLUSTER_CLIENTS_MAX);
    struct sim_cluster *sim_cluster = calloc(1, sizeof *sim_cluster);
    CHECK(sim_cluster != NULL);
    sim_cluster->options = *options;
    sim_cluster->sim = sim_open(options->seed, &options->faults);
    sim_set_costs(sim_cluster->sim, &options->costs);
    sim_cluster->checker.history = &sim_cluster->history;
    sim_cluster->checker.size_max = CHECKER_BATCH_BYTES + options->log_segment_bytes / 2;
    sim_cluster->scratch = sim_cluster_scratch();
    arena_open(&sim_cluster->configuration_arena, &sim_cluster->scratch, 0);
    sim_cluster->bucket_checker.history = &sim_cluster->history;
    sim_cluster->bucket_checker.sim = sim_cluster->sim;
    sim_cluster->bucket_checker.store_count = options->store_count;
    sim_cluster->levels.history = options->has[FEATURE_UPGRADES] ? &sim_cluster->history : NULL;
    sim_cluster->levels.source = sim_cluster_scratch();
    sim_observe(sim_cluster->sim, sim_cluster_observe, sim_cluster);
    for (uint32_t i = 0; i <= options->standby_count; i++) {
        struct sim_cluster_node *meta = &sim_cluster->metas[i];
        node_name(meta, sim_cluster, "meta", i);
        meta->node = (uint16_t)(NODE_META_FIRST + i);
        sim_add_node(sim_cluster->sim, meta->node,
                     sim_cluster_process_of_controller(sim_cluster, meta->node),
                     &sim_controller_machine, meta);
    }
    for (uint32_t i = 0; i < options->store_count; i++) {
        node_name(&sim_cluster->stores[i], sim_cluster, "store", i);
        sim_cluster->stores[i].node = (uint16_t)(NODE_STORAGE_FIRST + i);
        sim_add_node(sim_cluster->sim, sim_cluster->stores[i].node,
                     sim_cluster_process_of_store(sim_cluster, i),
                     options->census != NULL         ? &sim_census_store_machine
                     : options->has[FEATURE_HISTORY] ? &sim_punctual_store_machine
                                                     : &sim_store_machine,
                     &sim_cluster->stores[i]);
    }
    for (uint32_t i = 0; i < options->sql_node_count; i++) {
        node_name(&sim_cluster->sql_nodes[i], sim_cluster, "sql", i);
        sim_cluster->sql_nodes[i].node = (uint16_t)(NODE_SQL_FIRST + i);
        sim_add_node(sim_cluster->sim, sim_cluster->sql_nodes[i].node,
                     sim_cluster_process_of_sql_node(sim_cluster, i), &sim_sql_node_machine,
                     &sim_cluster->sql_nodes[i]);
    }
    for (uint32_t i = 0; i < options->stream_count; i++) {
        struct sim_cluster_node *stream = &sim_cluster->streams[i];
        node_name(stream, sim_cluster, "stream", i);
        stream->node = (uint16_t)(NODE_STREAM_FIRST + i);
        sim_add_node(sim_cluster->sim, stream->node,
                     sim_cluster_process_of_stream(sim_cluster, stream->node), &sim_stream_machine,
                     stream);
    }
    assign_hosts(sim_cluster);
    return sim_cluster;
}

void sim_cluster_close(struct sim_cluster *sim_cluster) {
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++) {
        if (sim_state(sim_cluster->sim, process) == SIM_PAUSED)
            sim_resume(sim_cluster->sim, process);
        if (sim_state(sim_cluster->sim, process) == SIM_UP) sim_crash(sim_cluster->sim, process);
    }
    sim_close(sim_cluster->sim);
    arena_close(&sim_cluster->configuration_arena);
    free(sim_cluster);
}

struct sim *sim_cluster_sim(struct sim_cluster *sim_cluster) {
    return sim_cluster->sim;
}
const struct bulk_history *sim_cluster_bulk_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->bulk_history;
}
const struct xa_history *sim_cluster_xa_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->xa_history;
}
const struct variant_history *sim_cluster_variant_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->variant_history;
}
struct binlog_history *sim_cluster_binlog_history(struct sim_cluster *sim_cluster) {
    return &sim_cluster->binlog_history;
}
struct nearest_history *sim_cluster_nearest_history(struct sim_cluster *sim_cluster) {
    return &sim_cluster->nearest_history;
}
const struct lock_history *sim_cluster_lock_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->lock_history;
}
const struct column_history *sim_cluster_column_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->column_history;
}
const struct order_history *sim_cluster_order_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->order_history;
}
const struct migration_history *
sim_cluster_migration_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->migration_history;
}
struct history *sim_cluster_history(struct sim_cluster *sim_cluster) {
    return &sim_cluster->history;
}
const struct checker *sim_cluster_checker(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->checker;
}

void sim_cluster_forget_points(struct sim_cluster *sim_cluster) {
    sim_cluster->checker.past_serial = sim_cluster->checker.point_count = 0;
}

const struct dictionary_checker *sim_cluster_dictionary(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->dictionary_checker;
}

const struct cluster_configuration *
sim_cluster_configuration(const struct sim_cluster *sim_cluster) {
    return sim_cluster->configuration;
}

const struct bucket_checker *sim_cluster_buckets(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->bucket_checker;
}

const struct bucket_history *sim_cluster_bucket_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->bucket_history;
}

struct level_checker *sim_cluster_levels(struct sim_cluster *sim_cluster) {
    return &sim_cluster->levels;
}

const struct members_checker *sim_cluster_members(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->members_checker;
}

enum inspect_copy sim_cluster_copy_of(const struct sim_cluster *sim_cluster, uint32_t store) {
    const struct store *machine = sim_machine_of(sim_cluster->sim, sim_cluster->stores[store].node);
    return machine == NULL ? INSPECT_NONE : inspect_copy_of(machine);
}

const struct ddl_history *sim_cluster_ddl_history(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->ddl_history;
}

const struct sim_cluster_options *sim_cluster_options(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->options;
}
uint32_t sim_cluster_process_count(const struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = &sim_cluster->options;
    return 1u + options->store_count + options->sql_node_count + options->stream_count +
           options->standby_count;
}
uint32_t sim_cluster_process_of_store(const struct sim_cluster *sim_cluster, uint32_t store) {
    (void)sim_cluster;
    return 1 + store;
}
uint32_t sim_cluster_process_of_sql_node(const struct sim_cluster *sim_cluster, uint32_t sql_node) {
    return 1u + sim_cluster->options.store_count + sql_node;
}

uint32_t sim_cluster_process_of_stream(const struct sim_cluster *sim_cluster, uint16_t node) {
    const struct sim_cluster_options *options = &sim_cluster->options;
    return 1u + options->store_count + options->sql_node_count + node - NODE_STREAM_FIRST;
}

uint32_t sim_cluster_process_of_controller(const struct sim_cluster *sim_cluster, uint16_t node) {
    if (node == NODE_META_FIRST) return 0;
    const struct sim_cluster_options *options = &sim_cluster->options;
    return options->store_count + options->sql_node_count + options->stream_count + node - 1u;
}

uint16_t sim_cluster_leader(const struct sim_cluster *sim_cluster) {
    uint16_t leader = NODE_META_FIRST;
    uint32_t epoch = 0;
    for (uint32_t i = 0; i <= sim_cluster->options.standby_count; i++) {
        uint16_t node = sim_cluster->metas[i].node;
        const struct controller *controller = sim_machine_of(sim_cluster->sim, node);
        if (controller == NULL || controller_epoch(controller) <= epoch) continue;
        epoch = controller_epoch(controller);
        leader = node;
    }
    return leader;
}

uint32_t sim_cluster_process_of_leader(const struct sim_cluster *sim_cluster) {
    return sim_cluster_process_of_controller(sim_cluster, sim_cluster_leader(sim_cluster));
}

const struct election_checker *sim_cluster_elections(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->election_checker;
}

void sim_cluster_retire_standbys(struct sim_cluster *sim_cluster) {
    for (; sim_cluster->options.standby_count > 0; sim_cluster->options.standby_count--) {
        uint32_t process = sim_cluster_process_count(sim_cluster) - 1;
        if (sim_state(sim_cluster->sim, process) != SIM_DOWN) sim_kill(sim_cluster->sim, process);
    }
}

uint32_t sim_cluster_host_of(const struct sim_cluster *sim_cluster, uint32_t process) {
    const struct sim_cluster_options *options = &sim_cluster->options;
    uint32_t sql_last = (uint32_t)options->store_count + options->sql_node_count;
    if (process == 0) return 0;
    if (process > sql_last + options->stream_count)
        return (process - sql_last - options->stream_count) % options->host_count;
    if (process > sql_last) return process - sql_last - 1;
    if (process > options->store_count)
        return (process - 1 - options->store_count) % options->host_count;
    if (options->founder_count != 0) return options->store_hosts[process - 1];
    if (options->has_host_blocks) return (process - 1) * options->host_count / options->store_count;
    return (process - 1) % options->host_count;
}

void sim_cluster_start(struct sim_cluster *sim_cluster) {
    for (uint32_t process = 0; process < sim_cluster_process_count(sim_cluster); process++) {
        sim_start(sim_cluster->sim, process);
    }
}

static void sim_cluster_set_phase(struct sim_cluster *sim_cluster, enum workload_phase phase) {
    for (uint32_t i = 0; i < SIM_CLUSTER_SQL_NODES_MAX; i++) sim_cluster->phases[i] = phase;
}

void sim_cluster_watch(struct sim_cluster *sim_cluster, uint32_t sql_node) {
    sim_cluster->phases[sql_node] = WORKLOAD_WATCH;
}
void sim_cluster_work(struct sim_cluster *sim_cluster, uint32_t sql_node) {
    sim_cluster->phases[sql_node] = WORKLOAD_BUSY;
}
void sim_cluster_time_clients(struct sim_cluster *sim_cluster) {
    sim_cluster_set_phase(sim_cluster, WORKLOAD_TIMED);
}

void sim_cluster_quiet(struct sim_cluster *sim_cluster) {
    sim_cluster_set_phase(sim_cluster, WORKLOAD_QUIET);
}
void sim_cluster_audit(struct sim_cluster *sim_cluster) {
    if (sim_cluster->options.has[FEATURE_MAXMEMORY])
        sim_cluster->maxmemory_history.has_second_left =
            sim_cluster_cluster(sim_cluster, 1) == NULL;
    sim_cluster_set_phase(sim_cluster, WORKLOAD_AUDIT);
}
bool sim_cluster_is_audited(const struct sim_cluster *sim_cluster) {
    if (sim_cluster->options.has[FEATURE_XA] && !sim_cluster->xa_history.is_audited) return false;
    if (sim_cluster->options.has[FEATURE_NAMED_LOCKS] && !sim_cluster->lock_history.is_audited)
        return false;
    if (sim_cluster->options.has[FEATURE_LOCK_ORDER] && !sim_cluster->order_history.is_audited)
        return false;
    if (sim_cluster->options.has[FEATURE_COLUMNS] && !sim_cluster->column_history.is_audited)
        return false;
    if (sim_cluster->options.has[FEATURE_MIGRATIONS] && !sim_cluster->migration_history.is_audited)
        return false;
    if (sim_cluster->options.has[FEATURE_EXPIRY] && !sim_cluster->is_expiry_audited) return false;
    if (sim_cluster->options.has[FEATURE_QUOTAS] && !sim_cluster->is_quota_audited) return false;
    if (sim_cluster->options.has[FEATURE_HISTORY] && !sim_cluster->past_history.is_audited)
        return false;
    if (sim_cluster->options.has[FEATURE_MAXMEMORY] &&
        !maxmemory_is_audited(&sim_cluster->maxmemory_history))
        return false;
    bool is_oltp_audited =
        sim_cluster->options.oltp_client_count == 0 || sim_cluster->oltp_history.is_audited;
    bool is_bulk_audited =
        sim_cluster->options.bulk_client_count == 0 || sim_cluster->bulk_history.is_audited;
    return sim_cluster->is_audited && is_oltp_audited && is_bulk_audited;
}

void sim_cluster_corrupt_disk(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_inject_disk_fault(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store),
                          SIM_DISK_CORRUPTS);
    sim_cluster->checker.is_corrupted[store] = true;
}

void sim_cluster_damage_sorted(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_disk_damage_sorted(
        sim_disk_of(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store)));
    sim_cluster->checker.is_corrupted[store] = true;
}

uint64_t sim_cluster_damage_one(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_cluster->checker.is_corrupted[store] = true;
    return sim_disk_damage_one(
        sim_disk_of(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store)));
}

void sim_cluster_replace_disk(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_inject_disk_fault(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store),
                          SIM_DISK_IS_NEW);
    sim_cluster->checker.is_corrupted[store] = false;
}

void sim_cluster_allow_stop(struct sim_cluster *sim_cluster, uint32_t process) {
    sim_cluster->checker.may_stop[process] = true;
}

void sim_cluster_start_recovery(struct sim_cluster *sim_cluster, uint32_t confirmed_id) {
    sim_cluster->is_recovering = true;
    sim_cluster->recover_plan_id = confirmed_id;
    sim_start(sim_cluster->sim, 0);
    sim_cluster->is_recovering = false;
}

void sim_cluster_start_unconfirmed(struct sim_cluster *sim_cluster) {
    sim_cluster->is_unconfirmed = true;
    sim_start(sim_cluster->sim, 0);
    sim_cluster->is_unconfirmed = false;
}

static void controller_act_flush(void *machine, uint64_t now_us, struct effects *out) {
    controller_flush(machine, now_us, out);
}

void sim_cluster_flush_controller(struct sim_cluster *sim_cluster) {
    struct sim *sim = sim_cluster->sim;
    const struct controller *controller = sim_machine_of(sim, NODE_META_FIRST);
    uint64_t end_us = sim_now(sim) + FLUSH_US;
    sim_act(sim, NODE_META_FIRST, controller_act_flush);
    while (!controller_is_flushed(controller) && sim_step(sim, end_us)) {}
}
