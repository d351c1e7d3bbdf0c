/* sim_sql_node.c: runs a SQL daemon and its clients in the simulator.
 *
 * A simulated SQL daemon consists of a cluster handle (cluster/cluster.h) and its clients, each of
 * which is a fiber. After every step of the handle, the ready fibers run, and their requests are
 * added to the effects of that step. If steps take time, the fibers run as in server/front/task.c
 * instead: the short ones after the input of a turn, and the long ones in quanta.
 *
 *   (SIM-SQL-NODE-1) A crash discards the fibers together with the rest of the process's memory.
 *       Their unfinished commits stay HISTORY_PENDING in the history.
 *   (SIM-SQL-NODE-2) No fiber keeps waiting with a deadline that has passed. It would occupy a core
 *       of a real server, and would stop the virtual clock.
 */
#include <stdio.h>

#include "cluster/cluster.h"
#include "cluster/counters.h"
#include "sim/cluster/census_client.h"
#include "sim/cluster/sim_cluster_private.h"
#include "sim/workload/applier_client.h"
#include "sim/workload/atomicity_client.h"
#include "sim/workload/cache_client.h"
#include "sim/workload/expiry_client.h"
#include "sim/workload/join_client.h"
#include "sim/workload/lookup_client.h"
#include "sim/workload/monitor_client.h"
#include "sim/workload/quota_client.h"
#include "sim/workload/replicated_client.h"
#include "sim/workload/ring_client.h"
#include "sim/workload/savepoint_client.h"
#include "sim/workload/upgrade_client.h"
#include "sim/workload/value_client.h"

#define SQL_CLIENTS_MAX   128 /* Enough for all workloads at once. */
#define OVERDUE_STEPS_MAX 1000
#define BATCH_US          2000   /* As in server/front/task.c. */
#define SPARED_US         300000 /* Clients are spared long work in turns of this length. */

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
    struct sql_client atomicity_client, upgrade_client;
    struct oltp_client oltp_clients[SIM_CLUSTER_CLIENTS_MAX];
    struct bulk_client bulk_clients[SIM_CLUSTER_CLIENTS_MAX];
    struct xa_client xa_clients[XA_ROLE_COUNT];
    struct lock_client lock_clients[LOCK_CLIENT_COUNT];
    struct order_client order_clients[ORDER_CLIENT_COUNT];
    struct column_client column_clients[COLUMN_CLIENT_COUNT];
    struct migration_client migration_clients[MIGRATION_CLIENTS];
    struct rebuild_client rebuild_clients[REBUILD_CLIENT_COUNT];
    struct backup_client backup_clients[BACKUP_ROLE_COUNT];
    struct past_client past_clients[PAST_ROLE_COUNT];
    struct undo_client undo_clients[UNDO_CLIENT_COUNT];
    struct sql_client cache_clients[CACHE_CLIENT_COUNT];
    struct sql_client monitor_clients[MONITOR_CLIENT_COUNT];
    struct sql_client lookup_clients[LOOKUP_CLIENT_COUNT];
    struct sql_client join_clients[JOIN_CLIENT_COUNT];
    struct sql_client savepoint_clients[SAVEPOINT_CLIENT_COUNT];
    struct sql_client value_clients[VALUE_CLIENT_COUNT];
    struct sql_client ring_clients[RING_CLIENT_COUNT];
    struct quota_client quota_clients[QUOTA_CLIENT_COUNT];
    struct sql_client replicated_clients[REPLICATED_CLIENT_COUNT];
    struct expiry_client expiry_clients[EXPIRY_CLIENT_COUNT];
    struct sql_client purger;
    struct key_client key_clients[KEY_CLIENT_COUNT];
    struct redis_workload redis_clients[REDIS_WORKLOAD_COUNT];
    struct redis_workload redis_hash_clients[REDIS_HASH_CLIENT_COUNT];
    struct sql_client sweeper;
    struct maxmemory_client maxmemory_clients[MAXMEMORY_CLIENT_COUNT];
    struct nearest_client nearest_clients[NEAREST_CLIENT_COUNT];
    struct bucket_client bucket_clients[BUCKET_ROLE_COUNT];
    struct applier_client applier_client;
    struct shop_client shop_clients[SHOP_ROLE_COUNT];
    struct variant_client variant_client;
    struct survivor_client survivor_client;
    /* Points to the SQL clients of all workloads above. */
    struct sql_client *sql_clients[SQL_CLIENTS_MAX];
    uint32_t sql_client_count;
    uint32_t overdue_step_count; /* The steps in a row that left a passed deadline set. */
    enum event_kind event_kind;  /* That of the current step. */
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
    CHECK(sql_node->sql_client_count < SQL_CLIENTS_MAX);
    const bool *has = sql_node->node->sim_cluster->options.has;
    options.workload_count = features_count_sql(has);
    options.draws_settings = has[FEATURE_SETTINGS];
    options.common.seed = common->seed * 37 + sql_node->sql_client_count;
    options.common.makes_tables = sql_node->node->index == 0 && place == 0;
    options.common.audits = sql_node->node->index == 0 && place == 0;
    return options;
}

static void sql_node_open_ddl(struct sql_node_machine *sql_node,
                              const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    const struct sim_cluster_options *options = &sim_cluster->options;
    for (uint32_t i = 0; options->has[FEATURE_DDL] && i < DDL_ROLE_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        ddl_client_open(&sql_node->ddl_clients[i], &sql_client, &sim_cluster->ddl_history,
                        (enum ddl_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->ddl_clients[i].sql_client;
    }
    if (options->has[FEATURE_DDL]) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, 0);
        atomicity_client_open(&sql_node->atomicity_client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->atomicity_client;
    }
    if (options->has[FEATURE_UPGRADES]) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, 0);
        upgrade_client_open(&sql_node->upgrade_client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->upgrade_client;
    }
    for (uint32_t i = 0; options->has[FEATURE_CYCLES] && i < CYCLE_CLIENT_COUNT; i++) {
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

/* Opens the clients of a workload that needs no state besides its struct sql_client. */
static void sql_node_open_plain_clients(struct sql_node_machine *sql_node,
                                        const struct workload_options *common,
                                        struct sql_client *clients, uint32_t count,
                                        void (*open_client)(struct sql_client *,
                                                            const struct sql_client_options *)) {
    for (uint32_t i = 0; i < count; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        open_client(&clients[i], &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &clients[i];
    }
}

static void sql_node_open_plain_workloads(struct sql_node_machine *sql_node,
                                          const struct workload_options *common, const bool *has) {
    if (has[FEATURE_CACHED])
        sql_node_open_plain_clients(sql_node, common, sql_node->cache_clients, CACHE_CLIENT_COUNT,
                                    cache_client_open);
    if (has[FEATURE_MONITOR])
        sql_node_open_plain_clients(sql_node, common, sql_node->monitor_clients,
                                    MONITOR_CLIENT_COUNT, monitor_client_open);
    if (has[FEATURE_LOOKUPS])
        sql_node_open_plain_clients(sql_node, common, sql_node->lookup_clients, LOOKUP_CLIENT_COUNT,
                                    lookup_client_open);
    for (uint32_t i = 0; has[FEATURE_QUOTAS] && i < QUOTA_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct quota_client *client = &sql_node->quota_clients[i];
        client->is_audited = &sql_node->node->sim_cluster->is_quota_audited;
        quota_client_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    if (has[FEATURE_JOINS])
        sql_node_open_plain_clients(sql_node, common, sql_node->join_clients, JOIN_CLIENT_COUNT,
                                    join_client_open);
    if (has[FEATURE_SAVEPOINTS])
        sql_node_open_plain_clients(sql_node, common, sql_node->savepoint_clients,
                                    SAVEPOINT_CLIENT_COUNT, savepoint_client_open);
    if (has[FEATURE_VALUES])
        sql_node_open_plain_clients(sql_node, common, sql_node->value_clients, VALUE_CLIENT_COUNT,
                                    value_client_open);
    if (has[FEATURE_RINGS])
        sql_node_open_plain_clients(sql_node, common, sql_node->ring_clients, RING_CLIENT_COUNT,
                                    ring_client_open);
    if (has[FEATURE_REPLICATED])
        sql_node_open_plain_clients(sql_node, common, sql_node->replicated_clients,
                                    REPLICATED_CLIENT_COUNT, replicated_client_open);
}

static void sql_node_open_key_clients(struct sql_node_machine *sql_node,
                                      const struct workload_options *common) {
    for (uint32_t i = 0; i < KEY_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct key_client *client = &sql_node->key_clients[i];
        client->history = &sql_node->node->sim_cluster->key_history;
        key_client_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_redis_clients(struct sql_node_machine *sql_node,
                                        const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    for (uint32_t i = 0; i < REDIS_WORKLOAD_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct redis_workload *client = &sql_node->redis_clients[i];
        client->history = &sim_cluster->redis_history;
        client->first_id = sql_client.connection_id - i;
        redis_workload_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    for (uint32_t i = 0; i < REDIS_HASH_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client =
            sql_client_options(sql_node, common, REDIS_WORKLOAD_COUNT + i);
        struct redis_workload *client = &sql_node->redis_hash_clients[i];
        redis_workload_open_hashes(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    const struct sql_client_options sweeper = sql_client_options(sql_node, common, 0);
    redis_workload_open_sweeper(&sql_node->sweeper, &sweeper);
    sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->sweeper;
}

static void sql_node_open_maxmemory_clients(struct sql_node_machine *sql_node,
                                            const struct workload_options *common) {
    for (uint32_t i = 0; i < MAXMEMORY_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct maxmemory_client *client = &sql_node->maxmemory_clients[i];
        maxmemory_client_open(client, &sql_client, &sql_node->node->sim_cluster->maxmemory_history,
                              sql_node->node->index * MAXMEMORY_CLIENT_COUNT + i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_backup_clients(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    for (uint32_t i = 0; i < BACKUP_ROLE_COUNT; i++) {
        struct backup_client *client = &sql_node->backup_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        backup_client_open(client, &sql_client, &sql_node->node->sim_cluster->backup_history,
                           (enum backup_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_past_clients(struct sql_node_machine *sql_node,
                                       const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    sim_cluster->past_history.has_short_window = sim_cluster->options.has[FEATURE_SHORT_HISTORY];
    for (uint32_t i = 0; i < PAST_ROLE_COUNT; i++) {
        struct past_client *client = &sql_node->past_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        past_client_open(client, &sql_client, &sim_cluster->past_history, (enum past_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    const enum undo_role first = sql_node->node->index == 0 ? UNDO_OF_ROWS : UNDO_OF_DROPS;
    for (uint32_t i = 0; i < UNDO_CLIENT_COUNT; i++) {
        struct undo_client *client = &sql_node->undo_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        undo_client_open(client, &sql_client, &sim_cluster->undo_history,
                         i == 0 ? first : UNDO_COUNTER);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_nearest_clients(struct sql_node_machine *sql_node,
                                          const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    for (uint32_t i = 0; i < NEAREST_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct nearest_client *client = &sql_node->nearest_clients[i];
        *client = (struct nearest_client){.history = &sim_cluster->nearest_history,
                                          .sql_node = sql_node->node->index,
                                          .writer_count = sim_cluster->options.sql_node_count,
                                          .writes = i == 0};
        nearest_client_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_bucket_clients(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    for (uint32_t i = 0; i < BUCKET_ROLE_COUNT; i++) {
        struct bucket_client *client = &sql_node->bucket_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        bucket_client_open(client, &sql_client, &sql_node->node->sim_cluster->bucket_history,
                           (enum bucket_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_applier_client(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    const struct sql_client_options options = sql_client_options(sql_node, common, 0);
    sql_node->applier_client.is_by_position =
        sql_node->node->sim_cluster->options.has[FEATURE_BY_POSITION];
    applier_client_open(&sql_node->applier_client, &options,
                        &sql_node->sql_clients[sql_node->sql_client_count]);
    sql_node->sql_client_count += APPLIER_TASK_COUNT;
}

/* The first SQL daemon has all roles, and any other has one writer. */
static void sql_node_open_shop_clients(struct sql_node_machine *sql_node,
                                       const struct workload_options *common) {
    for (uint32_t i = 0; i < (sql_node->node->index == 0 ? SHOP_ROLE_COUNT : 1); i++) {
        struct shop_client *client = &sql_node->shop_clients[i];
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        shop_client_open(client, &sql_client, &sql_node->node->sim_cluster->binlog_history,
                         (enum shop_role)i);
        client->makes_loads = sql_node->node->sim_cluster->options.has[FEATURE_LOADS];
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

static void sql_node_open_variant_client(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    struct variant_client *client = &sql_node->variant_client;
    if (sql_node->node->index != 0) return;
    const struct sql_client_options options = sql_client_options(sql_node, common, 0);
    *client = (struct variant_client){.history = &sim_cluster->variant_history,
                                      .seed = sim_cluster->options.seed,
                                      .has = sim_cluster->options.has};
    variant_client_open(client, &options);
    sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
}

static void sql_node_open_survivor_client(struct sql_node_machine *sql_node,
                                          const struct workload_options *common) {
    struct survivor_client *client = &sql_node->survivor_client;
    if (sql_node->node->index != 0) return;
    client->history = &sql_node->node->sim_cluster->survivor_history;
    survivor_client_open(client, sql_client_options(sql_node, common, 0));
    sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
}

struct survivor_history *sim_cluster_survivor_history(struct sim_cluster *sim_cluster) {
    return &sim_cluster->survivor_history;
}

static void sql_node_open_mixed_clients(struct sql_node_machine *sql_node,
                                        const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    const uint32_t last = sim_cluster->options.sql_node_count - 1u;
    for (uint32_t i = 0; i < MIXED_CLIENT_COUNT; i++) {
        if (sql_node->node->index != (i < MIXED_SMALL_FIRST ? 0 : last)) continue;
        struct mixed_client *client = &sim_cluster->mixed_clients[i];
        const struct sql_client_options options = sql_client_options(sql_node, common, i);
        mixed_client_open(client, &options, i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

struct mixed_client *sim_cluster_mixed_client(struct sim_cluster *sim_cluster, uint32_t number) {
    return &sim_cluster->mixed_clients[number];
}

static void sql_node_open_census_clients(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    struct census_load *load = sql_node->node->sim_cluster->options.census;
    const uint32_t host = sql_node->node->index;
    for (uint32_t i = 0; i < load->clients_per_host; i++) {
        struct census_client *client = &load->clients[host * load->clients_per_host + i];
        const struct sql_client_options options = sql_client_options(sql_node, common, i);
        *client = (struct census_client){.load = load, .host = host};
        census_client_open(client, &options);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
}

/* Returns the daemon's wall clock less the simulator's time. */
static uint64_t sql_node_epoch_us(const struct sim_cluster_node *node, uint64_t now_us) {
    const bool is_wrong = node->sim_cluster->options.has[FEATURE_EXPIRY] && node->index == 1;
    return SIM_EPOCH_US + (is_wrong ? expiry_client_skew_us(now_us) : 0);
}

static void sql_node_open_expiry_clients(struct sql_node_machine *sql_node,
                                         const struct workload_options *common) {
    for (uint32_t i = 0; i < EXPIRY_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct expiry_client *client = &sql_node->expiry_clients[i];
        client->cluster = sql_node->cluster;
        client->is_audited = &sql_node->node->sim_cluster->is_expiry_audited;
        expiry_client_open(client, &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    const struct sql_client_options purger = sql_client_options(sql_node, common, 0);
    expiry_client_open_purger(&sql_node->purger, &purger);
    sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->purger;
}

/* The simulated clients never log in, so a password needs no hash. */
static enum status password_keep(void *context, struct slice plugin, struct slice password,
                                 struct arena *arena, struct slice *stored_out) {
    (void)context;
    (void)plugin;
    *stored_out = arena_copy(arena, password);
    return STATUS_OK;
}

static void sql_node_open_server(struct sql_node_machine *sql_node,
                                 const struct workload_options *common) {
    const struct sim_cluster_options *options = &sql_node->node->sim_cluster->options;
    const struct slice name = SLICE_LITERAL("tessera_expiry_allowance_ms");
    const struct slice value = SLICE_LITERAL(EXPIRY_ALLOWANCE_MS);
    struct sql_server_options server = {.cluster = sql_node->cluster,
                                        .verifies_plans = true,
                                        .source = common->source,
                                        .node = sql_node->node->node,
                                        .version_comment = SLICE_LITERAL("sim"),
                                        .seed = common->seed,
                                        .password_make = password_keep,
                                        .variable_names = &name,
                                        .variable_values = &value,
                                        .variable_count = options->has[FEATURE_EXPIRY]};
    /* The zones differ only in their names, because the workloads compute their times in UTC. */
    char zone[16];
    snprintf(zone, sizeof zone, "<Z%03u>0", sql_node->node->node);
    if (options->has[FEATURE_HOST_ZONES])
        server.host_zone = server.new_zone =
            (struct system_zone){slice_of_text(zone), slice_of_text(zone)};
    sql_node->server = sql_server_open(&server);
}

/* Opens a daemon's SQL server and its SQL clients, if the seed has any. */
static void sql_node_open_sql(struct sql_node_machine *sql_node,
                              const struct workload_options *common) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    const struct sim_cluster_options *options = &sim_cluster->options;
    if (features_count_sql(options->has) == 0 && options->census == NULL) return;
    sql_node_open_server(sql_node, common);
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
    for (uint32_t i = 0; options->has[FEATURE_XA] && i < XA_ROLE_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        xa_client_open(&sql_node->xa_clients[i], &sql_client, &sim_cluster->xa_history,
                       (enum xa_role)i);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->xa_clients[i].sql_client;
    }
    for (uint32_t i = 0; options->has[FEATURE_NAMED_LOCKS] && i < LOCK_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        lock_client_open(&sql_node->lock_clients[i], &sql_client, &sim_cluster->lock_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &sql_node->lock_clients[i].sql_client;
    }
    for (uint32_t i = 0; options->has[FEATURE_COLUMNS] && i < COLUMN_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        struct column_client *client = &sql_node->column_clients[i];
        column_client_open(client, &sql_client, &sim_cluster->column_history);
        sql_node->sql_clients[sql_node->sql_client_count++] = &client->sql_client;
    }
    for (uint32_t i = 0; options->has[FEATURE_LOCK_ORDER] && i < ORDER_CLIENT_COUNT; i++) {
        struct sql_client_options sql_client = sql_client_options(sql_node, common, i);
        sql_node->order_clients[i] = (struct order_client){.history = &sim_cluster->order_history,
                                                           .sql_node = sql_node->node->index,
                                                           .run_length = options->order_run_length,
                                                           .is_scanner = i == 0};
        order_client_open(&sql_node->order_clients[i], &sql_client);
        sql_node->sql_clients[sql_node->sql_client_count++] =
            &sql_node->order_clients[i].sql_client;
    }
    if (options->has[FEATURE_MIGRATIONS]) sql_node_open_migrations(sql_node, common);
    if (options->has[FEATURE_NEAREST]) sql_node_open_nearest_clients(sql_node, common);
    sql_node_open_plain_workloads(sql_node, common, options->has);
    if (options->has[FEATURE_EXPIRY]) sql_node_open_expiry_clients(sql_node, common);
    if (options->has[FEATURE_KEYS]) sql_node_open_key_clients(sql_node, common);
    if (options->has[FEATURE_KEYS] || options->has[FEATURE_MAXMEMORY])
        sql_node_open_redis_clients(sql_node, common);
    if (options->has[FEATURE_MAXMEMORY]) sql_node_open_maxmemory_clients(sql_node, common);
    if (options->has[FEATURE_BACKUPS]) sql_node_open_backup_clients(sql_node, common);
    if (options->has[FEATURE_HISTORY]) sql_node_open_past_clients(sql_node, common);
    if (options->has[FEATURE_BUCKET_CLIENTS]) sql_node_open_bucket_clients(sql_node, common);
    if (options->has[FEATURE_REBUILD]) sql_node_open_rebuild_clients(sql_node, common);
    if (options->has[FEATURE_APPLIER]) sql_node_open_applier_client(sql_node, common);
    if (options->stream_count > 0) sql_node_open_shop_clients(sql_node, common);
    if (options->has[FEATURE_VARIANTS]) sql_node_open_variant_client(sql_node, common);
    if (options->has[FEATURE_MIXED]) sql_node_open_mixed_clients(sql_node, common);
    if (options->census != NULL) sql_node_open_census_clients(sql_node, common);
    if (options->has[FEATURE_LOST_GROUP]) sql_node_open_survivor_client(sql_node, common);
}

static void *sql_node_open(void *context, struct chunk_source *source, uint64_t now_us,
                           struct effects *out) {
    struct sim_cluster_node *node = context;
    struct sql_node_machine *sql_node = source->take(source, sizeof *sql_node);
    *sql_node = (struct sql_node_machine){.node = node, .event_kind = EVENT_MESSAGE};
    uint64_t seed = sim_cluster_start_seed(node);
    struct cluster_options options = {.node = node->node,
                                      .node_name = slice_of_text(node->name),
                                      .node_address = slice_of_text(node->name),
                                      .node_host = slice_of_text(node->host),
                                      .timeout_scale = node->sim_cluster->options.timeout_scale,
                                      .registration_nonce = seed,
                                      .source = source,
                                      .seed = seed,
                                      .row_bytes_max = node->sim_cluster->options.row_bytes_max,
                                      .batch_rows = node->sim_cluster->options.step_rows,
                                      .part_bytes = node->sim_cluster->options.value_part_bytes};
    options.prompt_commit_count = node->sim_cluster->options.prompt_commit_count;
    options.ignores_distance = node->sim_cluster->options.has[FEATURE_NEAR_BACKUPS];
    options.format_level_max = level_checker_on_start(&node->sim_cluster->levels, node->node);
    sql_node->cluster = cluster_open(&options, now_us, out);
    wait_queue_open(&sql_node->queue);
    sql_node->queue.step_ns = 4 * node->sim_cluster->options.costs.step_ns;
    sql_node->queue.unit_ns = 2 * node->sim_cluster->options.costs.byte_ns;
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

/* Returns a bit for each client of nearest reads whose fiber is ready to be resumed. */
static uint64_t nearest_clients_ready(const struct sql_node_machine *sql_node) {
    uint64_t ready = 0;
    for (uint32_t i = 0; i < NEAREST_CLIENT_COUNT; i++)
        if (sql_node->nearest_clients[i].sql_client.waiter.entry.queue != NULL) ready |= BIT(i);
    return ready;
}

/* NEAREST-CLIENT-4 */
static void nearest_clients_note(struct sql_node_machine *sql_node, uint64_t woken,
                                 const struct message *message) {
    if (!sim_crosses_zones(sql_node->node->sim_cluster->sim, message)) return;
    for (uint32_t i = 0; i < NEAREST_CLIENT_COUNT; i++)
        if ((woken & BIT(i)) != 0)
            sql_node->nearest_clients[i].remote_node = message->header.from_node;
}

static void sql_node_step(void *machine, const struct event *event, struct effects *out) {
    struct sql_node_machine *sql_node = machine;
    struct event told = *event;
    told.wall_offset_us = (int64_t)sql_node_epoch_us(sql_node->node, event->now_us);
    scheduler_advance(&sql_node->queue.scheduler, event->now_us);
    sql_node->event_kind = event->kind;
    const uint64_t ready = nearest_clients_ready(sql_node);
    if (event->kind != EVENT_QUANTUM) cluster_step(sql_node->cluster, &told, out);
    const uint64_t woken = nearest_clients_ready(sql_node) & ~ready;
    if (event->kind == EVENT_MESSAGE && woken != 0)
        nearest_clients_note(sql_node, woken, event->message);
}

/* Returns the waiter of client number `place`. The key-value clients come before the SQL clients.
 */
static struct waiter *sql_node_waiter(struct sql_node_machine *sql_node, uint32_t place) {
    if (place < sql_node->client_count) return &sql_node->clients[place].waiter;
    return &sql_node->sql_clients[place - sql_node->client_count]->waiter;
}

static void sql_node_draw_class(struct sql_node_machine *sql_node, uint32_t place,
                                uint64_t now_us) {
    struct sim_cluster *sim_cluster = sql_node->node->sim_cluster;
    if (sim_cluster->options.spares_clients && (place + now_us / SPARED_US) % 2 == 0) return;
    if (sim_with_probability(sim_cluster->sim, sim_cluster->options.long_work_rate))
        waiter_make_long(sql_node_waiter(sql_node, place));
}

static void sql_node_run_fibers(struct sql_node_machine *sql_node, uint64_t now_us,
                                struct effects *out) {
    struct scheduler *scheduler = &sql_node->queue.scheduler;
    const struct run_queue *ready = &scheduler->ready[WORK_SHORT];
    if (sql_node->queue.step_ns == 0) {
        while (wait_queue_run(&sql_node->queue, now_us) > 0) {} /* One fiber can wake another. */
    } else if (sql_node->event_kind == EVENT_QUANTUM) {
        (void)waiter_resume(waiter_of(scheduler_next(scheduler)));
    } else if (sql_node->event_kind == EVENT_DEADLINE) {
        for (uint32_t left = ready->count;
             left > 0 && ready->count > 0 && scheduler->now_us < now_us + BATCH_US; left--)
            (void)waiter_resume(waiter_of(scheduler_pop(scheduler, WORK_SHORT)));
    }
    sql_node->event_kind = EVENT_MESSAGE; /* No fiber runs outside of a step, as in sim_act. */
    if (ready->count > 0) effects_deadline(out, now_us);
}

/* Wakes the clients whose deadline has passed, and runs fibers. As in server/front/task.c, a
 * deadline stays set, because the fiber compares it with the time to learn why it was woken. */
static void sql_node_after(void *machine, uint64_t now_us, struct effects *out) {
    struct sql_node_machine *sql_node = machine;
    cluster_bind(sql_node->cluster, out, now_us);
    if (sql_node->server != NULL)
        sql_server_set_clock(sql_node->server, sql_node_epoch_us(sql_node->node, now_us) + now_us);
    if (sql_node->node->sim_cluster->options.has[FEATURE_APPLIER])
        applier_client_follow_phase(&sql_node->applier_client);
    uint32_t count = sql_node->client_count + sql_node->sql_client_count;
    for (uint32_t i = 0; i < count; i++) {
        struct waiter *waiter = sql_node_waiter(sql_node, i);
        if (waiter_wake_at_us(waiter) <= now_us) waiter_wake(waiter);
        if (waiter->entry.queue != NULL) sql_node_draw_class(sql_node, i, now_us);
    }
    sql_node_run_fibers(sql_node, now_us, out);
    uint64_t wake_at_us = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        const struct waiter *waiter = sql_node_waiter(sql_node, i);
        if (waiter->entry.queue == NULL) wake_at_us = MIN(wake_at_us, waiter_wake_at_us(waiter));
    }
    effects_deadline(out, wake_at_us);
    sql_node->overdue_step_count = wake_at_us <= now_us ? sql_node->overdue_step_count + 1 : 0;
    CHECK(sql_node->overdue_step_count < OVERDUE_STEPS_MAX); /* SIM-SQL-NODE-2 */
}

static struct scheduler *sql_node_scheduler(void *machine) {
    struct sql_node_machine *sql_node = machine;
    return &sql_node->queue.scheduler;
}

/* The fibers have moved the scheduler's time by their work. */
static uint64_t sql_node_charge(void *context, void *machine, const struct event *event,
                                uint64_t base_ns) {
    (void)context;
    return base_ns / 1000 + sql_node_scheduler(machine)->now_us - event->now_us;
}

/* Abandons the fibers of a SQL daemon that has crashed (SIM-SQL-NODE-1). */
static void sql_node_forget(void *machine) {
    struct sql_node_machine *sql_node = machine;
    for (uint32_t i = 0; i < sql_node->client_count; i++) workload_forget(&sql_node->clients[i]);
    for (uint32_t i = 0; i < sql_node->sql_client_count; i++)
        sql_client_forget(sql_node->sql_clients[i]);
    if (sql_node->server != NULL) sql_client_forget(&sql_node->peer_server);
}

const struct sim_machine sim_sql_node_machine = {.open = sql_node_open,
                                                 .step = sql_node_step,
                                                 .after = sql_node_after,
                                                 .forget = sql_node_forget,
                                                 .scheduler = sql_node_scheduler,
                                                 .charge = sql_node_charge};

const struct cluster *sim_cluster_cluster(const struct sim_cluster *sim_cluster,
                                          uint32_t sql_node) {
    const struct sql_node_machine *machine =
        sim_machine_of(sim_cluster->sim, sim_cluster->sql_nodes[sql_node].node);
    return machine == NULL ? NULL : machine->cluster;
}

static bool sql_node_is_idle(const struct sql_node_machine *sql_node) {
    for (uint32_t k = 0; k < sql_node->client_count; k++)
        if (sql_node->clients[k].is_busy) return false;
    for (uint32_t k = 0; k < sql_node->sql_client_count; k++)
        if (sql_node->sql_clients[k]->is_busy) return false;
    return true;
}

bool sim_cluster_is_idle(const struct sim_cluster *sim_cluster) {
    for (uint32_t i = 0; i < sim_cluster->options.sql_node_count; i++) {
        const struct sql_node_machine *sql_node =
            sim_machine_of(sim_cluster->sim, sim_cluster->sql_nodes[i].node);
        if (sql_node != NULL && !sql_node_is_idle(sql_node)) return false;
    }
    return true;
}

static void sql_node_act_exit(void *machine, uint64_t now_us, struct effects *out) {
    struct sql_node_machine *sql_node = machine;
    cluster_bind(sql_node->cluster, out, now_us);
    cluster_sequences_return(sql_node->cluster);
    cluster_announce_exit(sql_node->cluster);
}

bool sim_cluster_drain_sql_node(struct sim_cluster *sim_cluster, uint32_t sql_node) {
    uint16_t node = sim_cluster->sql_nodes[sql_node].node;
    const struct sql_node_machine *machine = sim_machine_of(sim_cluster->sim, node);
    sim_cluster->phases[sql_node] = WORKLOAD_QUIET;
    if (!sql_node_is_idle(machine) || !cluster_is_settled(machine->cluster)) return false;
    sim_act(sim_cluster->sim, node, sql_node_act_exit);
    return true;
}
