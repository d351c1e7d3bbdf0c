/* sim/sim_cluster.c: runs the controller, storage nodes and SQL daemons in the simulator.
 *
 * A simulated SQL daemon consists of a cluster handle (cluster/cluster.h) and its clients, each of
 * which is a fiber. After every step of the handle, the ready fibers run, and their requests are
 * added to the effects of that step.
 *
 *   (SIM-CLUSTER-1) A crash discards the fibers together with the rest of the process's memory.
 *       Their unfinished commits stay HISTORY_PENDING in the history.
 */
#include "sim/sim_cluster.h"

#include "sim/atomicity_client.h"

#include <stdio.h>
#include <stdlib.h>

#include "row/json/json_build.h"
#include "sim/workload.h"

struct sim_cluster_node {
    struct sim_cluster *sim_cluster;
    uint16_t node;
    uint32_t index; /* The node's index among the nodes of the same kind, from 0. */
    uint32_t start_count;
    char name[16];
    char host[16]; /* Empty if the node does not report its host. */
    /* The node group of a storage node, from 1. It is 0 until the node holds a shard. */
    uint32_t group;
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
    struct checker checker;
    struct dictionary_checker dictionary_checker;
    struct members_checker members_checker;
    struct election_checker election_checker;
    struct sim_cluster_node metas[META_NODES_MAX], stores[SIM_CLUSTER_STORES_MAX],
        sql_nodes[SIM_CLUSTER_SQL_NODES_MAX];
    enum workload_phase phases[SIM_CLUSTER_SQL_NODES_MAX];
    bool is_audited;
    uint64_t revision; /* The newest configuration revision that the controller has sent. */
    uint32_t live_stores, deaths;
    /* The options of the controller that sim_cluster_start_recovery is starting. */
    bool is_recovering;
    uint32_t recover_plan_id;
};

/* Notes the start of a node, and returns a seed for it. */
static uint64_t start_seed(struct sim_cluster_node *node) {
    election_checker_on_start(&node->sim_cluster->election_checker, node->node);
    return node->sim_cluster->options.seed * 1000003 + node->node * 1009u + ++node->start_count;
}

/* Allocates scratch memory for the checkers. It belongs to no simulated process. */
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

/* ---- The controller and the storage nodes ---- */

static enum controller_fault controller_fault_of(enum planted_fault fault) {
    static const enum controller_fault faults[FAULT_COUNT] = {
        [FAULT_SKIP_POLL] = CONTROLLER_SKIPS_POLL,
        [FAULT_SKIP_MARK] = CONTROLLER_SKIPS_MARK,
        [FAULT_TRUST_DIRECTORY] = CONTROLLER_TRUSTS_DIRECTORY,
        [FAULT_IGNORE_FLOORS] = CONTROLLER_IGNORES_FLOORS,
        [FAULT_ADMIT_FOREIGN] = CONTROLLER_ADMITS_FOREIGN,
        [FAULT_TRUST_PLACEMENT] = CONTROLLER_TRUSTS_PLACEMENT,
        [FAULT_REMOVE_FIRST] = CONTROLLER_REMOVES_FIRST,
        [FAULT_KEEP_OLD_GROUP] = CONTROLLER_KEEPS_OLD_GROUP,
        [FAULT_RECOVER_FIRST] = CONTROLLER_RECOVERS_FIRST,
        [FAULT_REUSE_NUMBERS] = CONTROLLER_REUSES_NUMBERS};
    return faults[fault];
}

static void *controller_machine_open(void *context, struct chunk_source *source, uint64_t now_us,
                                     struct effects *out) {
    struct sim_cluster_node *node = context;
    const struct sim_cluster_options *sim_cluster = &node->sim_cluster->options;
    struct controller_options options = {
        .node = node->node,
        .node_name = slice_of_text(node->name),
        .node_address = slice_of_text(node->name),
        .node_host = slice_of_text(node->host),
        .registration_nonce = start_seed(node),
        .source = source,
        .seed = sim_cluster->seed + 1,
        .is_joined = node->index > 0,
        .has_external_store = sim_cluster->has_external_store,
        .storage_node_count =
            sim_cluster->founder_count != 0 ? sim_cluster->founder_count : sim_cluster->store_count,
        .replica_count = sim_cluster->replica_count,
        .shards_per_group = sim_cluster->shards_per_group,
        .durability = sim_cluster->durability,
        .forgets_owners = sim_cluster->fault == FAULT_FORGET_ENTRY_OWNERS,
        .ignores_unreached = sim_cluster->fault == FAULT_IGNORE_UNREACHED,
        .balances_to_unreached = sim_cluster->fault == FAULT_BALANCE_UNREACHED,
        .is_recovering = node->sim_cluster->is_recovering,
        .recover_plan_id = node->sim_cluster->recover_plan_id,
        .fault = controller_fault_of(sim_cluster->fault),
        .dictionary_part_bytes = sim_cluster->dictionary_part_bytes};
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

static void *store_machine_open(void *context, struct chunk_source *source, uint64_t now_us,
                                struct effects *out) {
    struct sim_cluster_node *node = context;
    const struct sim_cluster_options *sim_cluster = &node->sim_cluster->options;
    size_t spare_bytes = store_spare_bytes(sim_cluster->memory_bytes);
    struct store_options options = {
        .node = node->node,
        .node_name = slice_of_text(node->name),
        .node_address = slice_of_text(node->name),
        .node_host = slice_of_text(node->host),
        .directory = SLICE_LITERAL("/data"),
        .disk_reserve_bytes = 4 * (uint64_t)sim_cluster->log_segment_bytes,
        .compare_pause_us = 1,
        .registration_nonce = start_seed(node),
        .memory = row_memory(source, sim_cluster->memory_bytes + spare_bytes),
        .memory_bytes = sim_cluster->memory_bytes,
        .memory_spare_bytes = spare_bytes,
        .source = source,
        .transaction_count = 64,
        .log_segment_bytes = sim_cluster->log_segment_bytes,
        .table_count = sim_cluster->table_count,
        .tail_bytes = sim_cluster->tail_bytes,
        .part_bytes = sim_cluster->part_bytes,
        .checkpoint_log_bytes = sim_cluster->checkpoint_log_bytes,
        .log_held_bytes = sim_cluster->log_held_bytes,
        .log_gap_bytes = sim_cluster->log_gap_bytes,
        .pace_look_us = sim_cluster->pace_look_us,
        .step_work = sim_cluster->step_work,
        .step_rows = sim_cluster->step_rows,
        .seed = sim_cluster->seed + node->node,
        .fault = sim_cluster->fault};
    return store_open(&options, now_us, out);
}

#define HOT_US   400000
#define FLUSH_US 1000000

/* Steps a storage node. A simulated step takes no time, so a node would never look busy and its
 * backups would never serve reads for it (T11). Each node is therefore told that it is fully loaded
 * for one third of the time. */
static void store_machine_step(void *machine, const struct event *event, struct effects *out) {
    struct event told = *event;
    if (event->kind == EVENT_MESSAGE)
        told.busy_percent = (event->now_us / HOT_US + event->message->header.to_node) % 3 ? 0 : 100;
    store_step(machine, &told, out);
}

/* ---- SQL daemons ---- */

/* The wall clock time that sessions see when a simulation begins. */
#define WALL_US ((uint64_t)1700000000000000)

struct sql_node_machine {
    struct sim_cluster_node *node;
    struct cluster *cluster;
    struct wait_queue queue;
    struct workload_client clients[SIM_CLUSTER_CLIENTS_MAX];
    uint32_t client_count;
    struct sql_server *server;     /* NULL if the seed has no SQL clients. */
    struct sql_client peer_server; /* Serves the peer queries of the other SQL daemons. */
    struct ddl_client ddl_clients[DDL_ROLE_COUNT];
    struct cycle_client cycle_clients[CYCLE_CLIENT_COUNT];
    struct sql_client atomicity_client;
    struct oltp_client oltp_clients[SIM_CLUSTER_CLIENTS_MAX];
    struct bulk_client bulk_clients[SIM_CLUSTER_CLIENTS_MAX];
    struct xa_client xa_clients[XA_ROLE_COUNT];
    struct lock_client lock_clients[LOCK_CLIENT_COUNT];
    struct order_client order_clients[ORDER_CLIENT_COUNT];
    struct column_client column_clients[COLUMN_CLIENT_COUNT];
    struct migration_client migration_clients[MIGRATION_CLIENTS];
    struct rebuild_client rebuild_clients[REBUILD_CLIENT_COUNT];
    /* Points to the SQL clients of all workloads above. */
    struct sql_client *sql_clients[3 * SIM_CLUSTER_CLIENTS_MAX];
    uint32_t sql_client_count;
    bool is_open; /* True once the accounts are loaded, so that sessions can start. */
};

static struct sql_client_options sql_client_options(struct sql_node_machine *sql_node,
                                                    const struct workload_options *common,
                                                    uint32_t place) {
    /* As in a real daemon, a connection id is unique in the cluster. */
    uint64_t first_id = (uint64_t)sql_node->node->index << CONNECTION_SERIAL_BITS | 1;
    struct sql_client_options options = {.common = *common,
                                         .server = sql_node->server,
                                         .is_open = &sql_node->is_open,
                                         .connection_id = first_id + sql_node->sql_client_count};
    options.common.seed = common->seed * 37 + sql_node->sql_client_count;
    options.common.makes_tables = sql_node->node->index == 0 && place == 0;
    options.common.audits = sql_node->node->index == 0 && place == 0;
    return options;
}

static void sql_node_open_ddl(struct sql_node_machine *sql_node,
                              const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    const struct sim_cluster_options *options = &sim_cluster->options;
    for (uint32_t i = 0; options->has_ddl_clients && i < DDL_ROLE_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        ddl_client_open(&sql_node->ddl_clients[i], &sql_client, &sim_cluster->ddl_history,
                        (enum ddl_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->ddl_clients[i].sql_client;
    }
    if (options->has_ddl_clients) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, 0);
        atomicity_client_open(&sql_node->atomicity_client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->atomicity_client;
    }
    for (uint32_t i = 0; options->has_cycle_clients && i < CYCLE_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct cycle_client *client = &sql_node->cycle_clients[i];
        cycle_client_open(client, &sql_client, &sim_cluster->cycle_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_migrations(struct sql_node_machine *sql_node,
                                     const struct workload_options *common) {
    for (uint32_t i = 0; i < MIGRATION_CLIENTS; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct migration_client *client = &sql_node->migration_clients[i];
        client->history = &sql_node->node->sim_cluster->migration_history;
        client->sql_node = sql_node->node->index;
        client->place = i;
        migration_client_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_rebuild_clients(struct sql_node_machine *sql_node,
                                          const struct workload_options *common) {
    for (uint32_t i = 0; i < REBUILD_CLIENT_COUNT; i++) {
        struct rebuild_client *client = &sql_node->rebuild_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        rebuild_client_open(client, &sql_client, &sql_node->node->sim_cluster->rebuild_history,
                            sql_node->node->index * REBUILD_CLIENT_COUNT + i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

/* Opens a daemon's SQL server and its SQL clients, if the seed has any. */
static void sql_node_open_sql(struct sql_node_machine *sql_node,
                              const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    const struct sim_cluster_options *options = &sim_cluster->options;
    bool has_others = options->has_ddl_clients || options->has_xa_clients ||
                      options->has_lock_clients || options->has_order_clients ||
                      options->has_column_clients || options->has_migration_clients ||
                      options->has_rebuild_clients;
    if (options->oltp_client_count + options->bulk_client_count == 0 && !has_others) return;
    struct sql_server_options server = {.cluster = sql_node->cluster,
                                        .source = common->source,
                                        .node = sql_node->node->node,
                                        .version_comment = SLICE_LITERAL("sim"),
                                        .seed = common->seed};
    server.skips_row_counts = options->fault == FAULT_SKIP_ROW_COUNTS;
    server.splits_lists = options->fault == FAULT_SPLIT_STATEMENT;
    server.ignores_table_uses = options->fault == FAULT_IGNORE_USERS;
    server.omits_row_waits = options->fault == FAULT_OMIT_ROW_WAITS;
    sql_node->server = sql_server_open(&server);
    sql_client_open_peer_server(
        &sql_node->peer_server,
        &(struct sql_client_options){.common = *common, .server = sql_node->server});
    sql_node_open_ddl(sql_node, common);
    for (uint32_t i = 0; i < options->oltp_client_count; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        oltp_client_open(&sql_node->oltp_clients[i], &sql_client, &sim_cluster->oltp_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->oltp_clients[i].sql_client;
    }
    for (uint32_t i = 0; i < options->bulk_client_count; i++) {
        struct bulk_options bulk = {.sql_client = sql_client_options(sql_node, common, i),
                                    .history = &sim_cluster->bulk_history,
                                    .value_bytes_max = options->value_bytes_max,
                                    .crowd_rows = options->crowd_rows,
                                    .only_writes = options->only_writes};
        bulk_client_open(&sql_node->bulk_clients[i], &bulk);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->bulk_clients[i].sql_client;
    }
    for (uint32_t i = 0; options->has_xa_clients && i < XA_ROLE_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        xa_client_open(&sql_node->xa_clients[i], &sql_client, &sim_cluster->xa_history,
                       (enum xa_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->xa_clients[i].sql_client;
    }
    for (uint32_t i = 0; options->has_lock_clients && i < LOCK_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        lock_client_open(&sql_node->lock_clients[i], &sql_client, &sim_cluster->lock_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->lock_clients[i].sql_client;
    }
    for (uint32_t i = 0; options->has_column_clients && i < COLUMN_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct column_client *client = &sql_node->column_clients[i];
        column_client_open(client, &sql_client, &sim_cluster->column_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    for (uint32_t i = 0; options->has_order_clients && i < ORDER_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        sql_node->order_clients[i] = (struct order_client){.history = &sim_cluster->order_history,
                                                           .sql_node = sql_node->node->index,
                                                           .is_scanner = i == 0};
        order_client_open(&sql_node->order_clients[i], &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] =
            &sql_node->order_clients[i].sql_client;
    }
    if (options->has_migration_clients) sql_node_open_migrations(sql_node, common);
    if (options->has_rebuild_clients) sql_node_open_rebuild_clients(sql_node, common);
}

static void *sql_node_open(void *context, struct chunk_source *source, uint64_t now_us,
                           struct effects *out) {
    struct sim_cluster_node *node = context;
    struct sql_node_machine *sql_node = source->take(source, sizeof *sql_node);
    *sql_node = (struct sql_node_machine){.node = node};
    uint64_t seed = start_seed(node);
    struct cluster_options options = {.node = node->node,
                                      .node_name = slice_of_text(node->name),
                                      .node_address = slice_of_text(node->name),
                                      .node_host = slice_of_text(node->host),
                                      .registration_nonce = seed,
                                      .source = source,
                                      .seed = seed,
                                      .row_bytes_max = node->sim_cluster->options.row_bytes_max,
                                      .batch_rows = node->sim_cluster->options.step_rows,
                                      .part_bytes = node->sim_cluster->options.value_part_bytes};
    options.keeps_old_plans = node->sim_cluster->options.fault == FAULT_KEEP_PLAN;
    options.waits_in_batches = node->sim_cluster->options.fault == FAULT_WAIT_IN_BATCH;
    options.skips_mirror = node->sim_cluster->options.fault == FAULT_SKIP_MIRROR;
    options.abandons_jobs = node->sim_cluster->options.fault == FAULT_ABANDON_JOB;
    options.hides_violations = node->sim_cluster->options.fault == FAULT_HIDE_VIOLATIONS;
    options.skips_changes = node->sim_cluster->options.fault == FAULT_SKIP_CHANGES;
    options.hides_pins = node->sim_cluster->options.fault == FAULT_IGNORE_PINS;
    sql_node->cluster = cluster_open(&options, now_us, out);
    wait_queue_open(&sql_node->queue);
    sql_node->client_count = node->sim_cluster->options.client_count;
    struct workload_options client = {.cluster = sql_node->cluster,
                                      .queue = &sql_node->queue,
                                      .source = source,
                                      .history = &node->sim_cluster->history,
                                      .phase = &node->sim_cluster->phases[node->index],
                                      .is_audited = &node->sim_cluster->is_audited,
                                      .first_rows = node->sim_cluster->options.first_rows};
    for (uint32_t i = 0; i < sql_node->client_count; i++) {
        client.seed = seed * 31 + i;
        client.makes_tables = node->index == 0 && i == 0;
        client.audits = i == 0;
        workload_open(&sql_node->clients[i], &client);
    }
    sql_node_open_sql(sql_node, &client);
    return sql_node;
}

static void sql_node_step(void *machine, const struct event *event, struct effects *out) {
    cluster_step(((struct sql_node_machine *)machine)->cluster, event, out);
}

/* Returns the waiter of client number `place`. The key-value clients come before the SQL clients.
 */
static struct waiter *sql_node_waiter(struct sql_node_machine *sql_node, uint32_t place) {
    if (place < sql_node->client_count) return &sql_node->clients[place].waiter;
    return &sql_node->sql_clients[place - sql_node->client_count]->waiter;
}

/* Wakes the clients whose deadline has passed, and runs fibers until none is ready. That takes a
 * loop, because one fiber can wake another. */
static void sql_node_after(void *machine, uint64_t now_us, struct effects *out) {
    struct sql_node_machine *sql_node = machine;
    cluster_bind(sql_node->cluster, out, now_us);
    if (sql_node->server != NULL) sql_server_set_clock(sql_node->server, WALL_US + now_us);
    uint32_t count = sql_node->client_count + sql_node->sql_client_count;
    for (uint32_t i = 0; i < count; i++) {
        struct waiter *waiter = sql_node_waiter(sql_node, i);
        if (waiter_wake_at_us(waiter) > now_us) continue;
        waiter->deadline_us = UINT64_MAX;
        waiter_wake(waiter);
    }
    while (wait_queue_run(&sql_node->queue, now_us) > 0) {}
    for (uint32_t i = 0; i < count; i++)
        effects_deadline(out, waiter_wake_at_us(sql_node_waiter(sql_node, i)));
}

/* Abandons the fibers of a SQL daemon that has crashed (SIM-CLUSTER-1). */
static void sql_node_forget(void *machine) {
    struct sql_node_machine *sql_node = machine;
    for (uint32_t i = 0; i < sql_node->client_count; i++) workload_forget(&sql_node->clients[i]);
    for (uint32_t i = 0; i < sql_node->sql_client_count; i++)
        sql_client_forget(sql_node->sql_clients[i]);
    if (sql_node->server != NULL) sql_client_forget(&sql_node->peer_server);
}

/* ---- The cluster ---- */

static const struct sim_machine controller_machine = {.open = controller_machine_open,
                                                      .step = controller_machine_step};
static const struct sim_machine store_machine = {.open = store_machine_open,
                                                 .step = store_machine_step};
static const struct sim_machine sql_node_machine = {.open = sql_node_open,
                                                    .step = sql_node_step,
                                                    .after = sql_node_after,
                                                    .forget = sql_node_forget};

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
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
    struct cluster_configuration *configuration;
    for (uint32_t i = 0; i < effects->count; i++) {
        const struct effect *effect = &effects->list[i];
        bool is_new = effect->kind == EFFECT_SEND &&
                      effect->message->header.kind == MESSAGE_CONFIGURATION &&
                      effect->message->configuration.revision > sim_cluster->revision;
        if (!is_new) continue;
        struct arena arena;
        arena_open(&arena, &source, 0);
        enum status status = configuration_read(effect->message->configuration.configuration,
                                                &arena, &configuration);
        CHECK(status == STATUS_OK);
        uint32_t live = live_stores(configuration);
        sim_cluster->deaths += live < sim_cluster->live_stores;
        sim_cluster->live_stores = live;
        sim_cluster->revision = configuration->revision;
        lock_history_on_configuration(&sim_cluster->lock_history, configuration);
        members_checker_on_configuration(&sim_cluster->members_checker, &sim_cluster->history,
                                         configuration);
        arena_close(&arena);
    }
}

static void sim_cluster_observe(void *context, uint16_t node, const struct message *message,
                                const struct effects *effects) {
    struct sim_cluster *sim_cluster = context;
    checker_observe(&sim_cluster->checker, node, message, effects);
    members_checker_observe(&sim_cluster->members_checker, node, effects);
    election_checker_observe(&sim_cluster->election_checker, &sim_cluster->history, message,
                             effects);
    if (node < NODE_STORAGE_FIRST) count_deaths(sim_cluster, effects);
    /* A deposed leader may still send an older dictionary, which the nodes ignore. */
    if (node == sim_cluster->election_checker.newest.node) {
        dictionary_checker_observe(&sim_cluster->dictionary_checker, &sim_cluster->history,
                                   effects);
    }
    if (node >= NODE_SQL_FIRST && message != NULL && message->header.kind == MESSAGE_DICTIONARY)
        dictionary_checker_compare(&sim_cluster->dictionary_checker, &sim_cluster->history,
                                   sim_cluster_cluster(sim_cluster, node - NODE_SQL_FIRST));
    if (node >= NODE_SQL_FIRST && sim_cluster->options.has_order_clients)
        order_history_on_step(&sim_cluster->order_history, &sim_cluster->history,
                              node - NODE_SQL_FIRST, message, effects);
    if (node < NODE_STORAGE_FIRST || node >= NODE_SQL_FIRST) return;
    struct inspect_store store;
    bool serves = inspect_store(sim_machine_of(sim_cluster->sim, node), &store);
    if (!can_learn_gc_horizon(sim_cluster, node))
        checker_reset_garbage_timer(&sim_cluster->checker, node);
    checker_inspect(&sim_cluster->checker, node, message, serves ? &store : NULL);
}

/* Gives each node the name of its host. The deliberate bug FAULT_HIDE_HOSTS omits the names, so
 * that the controller may place all replicas of a shard on one host, which a checker must detect
 * (R8). */
static void assign_hosts(struct sim_cluster *sim_cluster) {
    if (sim_cluster->options.host_count == 1 || sim_cluster->options.fault == FAULT_HIDE_HOSTS)
        return;
    for (uint32_t i = 1; i <= sim_cluster->options.standby_count; i++)
        snprintf(sim_cluster->metas[i].host, sizeof sim_cluster->metas[i].host, "h%u",
                 i % sim_cluster->options.host_count);
    struct sim_cluster_node *node = &sim_cluster->metas[0];
    uint32_t count = sim_cluster_process_count(sim_cluster) - sim_cluster->options.standby_count;
    for (uint32_t process = 0; process < count; process++) {
        if (process > sim_cluster->options.store_count)
            node = &sim_cluster->sql_nodes[process - 1 - sim_cluster->options.store_count];
        else if (process > 0)
            node = &sim_cluster->stores[process - 1];
        snprintf(node->host, sizeof node->host, "h%u", sim_cluster_host_of(sim_cluster, process));
    }
}

struct sim_cluster *sim_cluster_open(const struct sim_cluster_options *options) {
    CHECK(options->store_count >= 1 && options->store_count <= SIM_CLUSTER_STORES_MAX);
    CHECK(options->sql_node_count <= SIM_CLUSTER_SQL_NODES_MAX &&
          options->client_count <= SIM_CLUSTER_CLIENTS_MAX);
    struct sim_cluster *sim_cluster = calloc(1, sizeof *sim_cluster);
    CHECK(sim_cluster != NULL);
    sim_cluster->options = *options;
    sim_cluster->sim = sim_open(options->seed, &options->faults);
    sim_cluster->checker.history = &sim_cluster->history;
    sim_cluster->checker.size_max = CHECKER_BATCH_BYTES + options->log_segment_bytes / 2;
    sim_observe(sim_cluster->sim, sim_cluster_observe, sim_cluster);
    for (uint32_t i = 0; i <= options->standby_count; i++) {
        struct sim_cluster_node *meta = &sim_cluster->metas[i];
        node_name(meta, sim_cluster, "meta", i);
        meta->node = (uint16_t)(NODE_META_FIRST + i);
        sim_add_node(sim_cluster->sim, meta->node,
                     sim_cluster_process_of_controller(sim_cluster, meta->node),
                     &controller_machine, meta);
    }
    for (uint32_t i = 0; i < options->store_count; i++) {
        node_name(&sim_cluster->stores[i], sim_cluster, "store", i);
        sim_cluster->stores[i].node = (uint16_t)(NODE_STORAGE_FIRST + i);
        sim_add_node(sim_cluster->sim, sim_cluster->stores[i].node,
                     sim_cluster_process_of_store(sim_cluster, i), &store_machine,
                     &sim_cluster->stores[i]);
    }
    for (uint32_t i = 0; i < options->sql_node_count; i++) {
        node_name(&sim_cluster->sql_nodes[i], sim_cluster, "sql", i);
        sim_cluster->sql_nodes[i].node = (uint16_t)(NODE_SQL_FIRST + i);
        sim_add_node(sim_cluster->sim, sim_cluster->sql_nodes[i].node,
                     sim_cluster_process_of_sql_node(sim_cluster, i), &sql_node_machine,
                     &sim_cluster->sql_nodes[i]);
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

const struct dictionary_checker *sim_cluster_dictionary(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->dictionary_checker;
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

const struct cluster *sim_cluster_cluster(const struct sim_cluster *sim_cluster,
                                          uint32_t sql_node) {
    const struct sql_node_machine *machine =
        sim_machine_of(sim_cluster->sim, sim_cluster->sql_nodes[sql_node].node);
    return machine == NULL ? NULL : machine->cluster;
}

const struct sim_cluster_options *sim_cluster_options(const struct sim_cluster *sim_cluster) {
    return &sim_cluster->options;
}
uint32_t sim_cluster_process_count(const struct sim_cluster *sim_cluster) {
    const struct sim_cluster_options *options = &sim_cluster->options;
    return 1u + options->store_count + options->sql_node_count + options->standby_count;
}
uint32_t sim_cluster_process_of_store(const struct sim_cluster *sim_cluster, uint32_t store) {
    (void)sim_cluster;
    return 1 + store;
}
uint32_t sim_cluster_process_of_sql_node(const struct sim_cluster *sim_cluster, uint32_t sql_node) {
    return 1u + sim_cluster->options.store_count + sql_node;
}

uint32_t sim_cluster_process_of_controller(const struct sim_cluster *sim_cluster, uint16_t node) {
    if (node == NODE_META_FIRST) return 0;
    return sim_cluster->options.store_count + sim_cluster->options.sql_node_count + node - 1u;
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
    if (process > sql_last) return (process - sql_last) % options->host_count;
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
void sim_cluster_quiet(struct sim_cluster *sim_cluster) {
    sim_cluster_set_phase(sim_cluster, WORKLOAD_QUIET);
}
void sim_cluster_audit(struct sim_cluster *sim_cluster) {
    sim_cluster_set_phase(sim_cluster, WORKLOAD_AUDIT);
}
bool sim_cluster_is_audited(const struct sim_cluster *sim_cluster) {
    if (sim_cluster->options.has_xa_clients && !sim_cluster->xa_history.is_audited) return false;
    if (sim_cluster->options.has_lock_clients && !sim_cluster->lock_history.is_audited)
        return false;
    if (sim_cluster->options.has_order_clients && !sim_cluster->order_history.is_audited)
        return false;
    if (sim_cluster->options.has_column_clients && !sim_cluster->column_history.is_audited)
        return false;
    if (sim_cluster->options.has_migration_clients && !sim_cluster->migration_history.is_audited)
        return false;
    bool is_oltp_audited =
        sim_cluster->options.oltp_client_count == 0 || sim_cluster->oltp_history.is_audited;
    bool is_bulk_audited =
        sim_cluster->options.bulk_client_count == 0 || sim_cluster->bulk_history.is_audited;
    return sim_cluster->is_audited && is_oltp_audited && is_bulk_audited;
}

bool sim_cluster_is_idle(const struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster->options.sql_node_count; i++) {
        const struct sql_node_machine *sql_node =
            sim_machine_of(sim_cluster->sim, sim_cluster->sql_nodes[i].node);
        for (uint32_t k = 0; sql_node != NULL && k < sql_node->client_count; k++) {
            if (sql_node->clients[k].is_busy) return false;
        }
        for (uint32_t k = 0; sql_node != NULL && k < sql_node->sql_client_count; k++) {
            if (sql_node->sql_clients[k]->is_busy) return false;
        }
    }
    return true;
}

/* ---- Inspecting the nodes ---- */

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
        cluster_describe(((struct sql_node_machine *)machine)->cluster, &json);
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
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct shard_sets led = {.without_node = sim_cluster->stores[store].node};
    bool are_all_up = true;
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        if (i == store) continue;
        const struct store *machine = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        bool is_up =
            sim_state(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, i)) == SIM_UP;
        are_all_up = are_all_up && is_up && machine != NULL;
        if (are_all_up) collect_led(&led, machine, &arena);
    }
    arena_close(&arena);
    return are_all_up && led.held != 0 && led.led == led.held;
}

static void collect(const struct store *store, struct shard_sets *led) {
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
    struct arena arena;
    arena_open(&arena, &source, 0);
    collect_led(led, store, &arena);
    arena_close(&arena);
}

/* Adds the shards of `store` to led->held. Adds them to led->led too if `store` is their primary
 * and all of their replicas are in sync. */
static void collect_in_sync(const struct sim_cluster *sim_cluster, const struct store *store,
                            struct shard_sets *led, uint32_t *undecided) {
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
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
        if (!inspect_is_in_sync(store)) return false;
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

void sim_cluster_corrupt_disk(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_inject_disk_fault(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store),
                          SIM_DISK_CORRUPTS);
    sim_cluster->checker.corrupted |= BIT(store);
}

void sim_cluster_replace_disk(struct sim_cluster *sim_cluster, uint32_t store) {
    sim_inject_disk_fault(sim_cluster->sim, sim_cluster_process_of_store(sim_cluster, store),
                          SIM_DISK_IS_NEW);
    sim_cluster->checker.corrupted &= ~BIT(store);
}

void sim_cluster_allow_stop(struct sim_cluster *sim_cluster, uint32_t process) {
    sim_cluster->checker.may_stop |= BIT(process);
}

void sim_cluster_start_recovery(struct sim_cluster *sim_cluster, uint32_t confirmed_id) {
    sim_cluster->is_recovering = true;
    sim_cluster->recover_plan_id = confirmed_id;
    sim_start(sim_cluster->sim, 0);
    sim_cluster->is_recovering = false;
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

void sim_cluster_check_idle(struct sim_cluster *sim_cluster) {
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct inspect_shard seen[SHARDS_MAX + 1] = {0};
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++) {
        const struct store *store = sim_machine_of(sim_cluster->sim, sim_cluster->stores[i].node);
        struct inspect_shard replica;
        for (uint32_t place = 0; store != NULL && inspect_shard_at(store, place, &arena, &replica);
             place++) {
            CHECK(replica.shard <= SHARDS_MAX);
            checker_check_idle(&sim_cluster->checker, &replica, &seen[replica.shard]);
        }
    }
    arena_close(&arena);
}

void sim_cluster_print(const struct sim_cluster *sim_cluster) {
    struct chunk_source source = {.take = scratch_take, .give = scratch_give};
    struct arena arena;
    arena_open(&arena, &source, 0);
    struct buffer text = buffer_of(&arena);
    for (uint32_t i = 0; i <= sim_cluster->options.standby_count; i++)
        describe_node(sim_cluster, &sim_cluster->metas[i], &text);
    for (uint32_t i = 0; i < sim_cluster->options.store_count; i++)
        describe_node(sim_cluster, &sim_cluster->stores[i], &text);
    for (uint32_t i = 0; i < sim_cluster->options.sql_node_count; i++)
        describe_node(sim_cluster, &sim_cluster->sql_nodes[i], &text);
    fwrite(text.data, 1, text.size, stderr);
    arena_close(&arena);
}
