/* measure.c: asks the shards how much a database stores, and how much of their time it takes.
 *
 *   due --> list some tables --> QUOTA_USE to all shards --> replies --> end, and rest
 *                  ^---------------- tables remain -------------'
 *
 * A measurement runs in cluster_step, so it needs no fiber and continues for idle databases. It
 * lists the tables of one version of the dictionary, including the hidden ones that a schema change
 * or a bulk load is filling. A shard that does not answer makes the sum a lower bound.
 */
#include "base/hash.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "wire/pack.h"

/* Idle databases are measured at this interval, but together only 100 times a second. */
#define IDLE_INTERVAL_US 2000000u
#define IDLE_SPACING_US  10000u
/* The rest after a measurement. The storage daemons forget a share that is not renewed for 10 s. */
#define REST_US_MIN   10000u
#define REST_US_MAX   5000000u
#define REST_TABLE_US 500u
#define STEP_TABLES   256 /* A step ends with the table that reaches this many stored tables. */
#define AWAIT_US_MAX  1000000

static_assert(STEP_TABLES + TABLE_STORED_MAX <= QUOTA_USE_TABLES_MAX, "a step is one request");

struct quota_round {
    struct arena round_arena; /* Holds this struct and its requests. */
    struct limited_database *database;
    struct schema *schema;
    struct cow_map_place place; /* The next table. */
    struct quota_request *requests;
    uint32_t request_count, pending_count, table_count;
    bool is_complete;
    uint64_t stored_bytes;
    uint64_t ended_bytes; /* The database's when the round began (CLUSTER-QUOTA-1). */
};
struct quota_request {
    struct rpc rpc;
    struct quota_round *round;
};

static void round_close(struct cluster *cluster, struct quota_round *round) {
    struct arena arena = round->round_arena;
    for (uint32_t i = 0; i < round->request_count; i++)
        rpc_forget(cluster, &round->requests[i].rpc);
    schema_release(cluster, round->schema);
    round->database->round = NULL;
    arena_close(&arena);
}

void quota_measure_stop(struct cluster *cluster, struct limited_database *database) {
    if (database->round != NULL) round_close(cluster, database->round);
    deadline_disarm(&cluster->quotas.due, &database->due);
}

static void database_schedule(struct cluster *cluster, struct limited_database *database) {
    const uint64_t at_us = MAX(database->begun_us + database->interval_us, database->rest_until_us);
    deadline_arm(&cluster->quotas.due, &database->due, at_us);
    effects_deadline(cluster->out, at_us);
}

void quota_measure_within(struct cluster *cluster, struct limited_database *database,
                          uint64_t interval_us) {
    if (interval_us >= database->interval_us) return;
    database->interval_us = interval_us;
    if (deadline_is_armed(&database->due)) database_schedule(cluster, database);
}

/* Appends the ids of the stored tables of one entry. It leaves the cache of definitions alone. */
static void ids_append(const struct schema_entry *entry, struct arena *scratch,
                       struct buffer *ids) {
    const struct arena_mark mark = arena_mark(scratch);
    struct table_definition *decoded = NULL;
    if (entry->table == NULL && table_decode(entry->bytes, scratch, &decoded) != STATUS_OK) return;
    const struct table_definition *table =
        decoded != NULL ? decoded : entry->table->table.definition;
    for (struct physical_table physical = {0}; table_next_physical(table, &physical);)
        if (physical.index == 0 || !PLANTED(QUOTA_OMITS_INDEX_TABLES))
            pack_u32(ids, (uint32_t)physical.id);
    arena_release(scratch, &mark);
}

/* Lists the next tables in the arena of the effects. The result is empty after the last table. */
static struct slice round_next_ids(struct cluster *cluster, struct quota_round *round) {
    struct buffer ids = buffer_of(cluster->out->arena);
    while (ids.size < STEP_TABLES * sizeof(uint32_t)) {
        const struct schema_entry *entry = cow_map_next(&round->schema->tables, &round->place);
        if (entry == NULL || !slice_equal(entry->database, round->database->name)) break;
        ids_append(entry, &round->round_arena, &ids);
    }
    round->table_count += (uint32_t)(ids.size / sizeof(uint32_t));
    return buffer_slice(&ids);
}

static void round_send(struct cluster *cluster, struct quota_round *round, struct slice ids) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    const struct limited_database *database = round->database;
    round->requests =
        arena_array(&round->round_arena, struct quota_request, configuration->shard_count);
    round->request_count = 0;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const uint16_t shard = configuration->shards[i].shard;
        if (!route_needs_shard(&cluster->route, shard)) continue;
        struct quota_request *request = &round->requests[round->request_count++];
        *request = (struct quota_request){.rpc.owner = RPC_OF_QUOTA, .round = round};
        rpc_to_shard(cluster, &request->rpc, MESSAGE_QUOTA_USE, shard)->quota_use =
            (struct quota_use){hash_bytes(database->name), database->quota.cpu_percent_max, ids};
        if (request->rpc.state == RPC_SENT)
            round->pending_count++;
        else
            round->is_complete = false;
    }
}

/* Returns the reply to a request, or NULL if it was lost or refused. */
static const struct quota_used *reply_of(const struct rpc *rpc) {
    const bool is_good = rpc->state == RPC_ANSWERED &&
                         rpc->answer.header.kind == MESSAGE_QUOTA_USED &&
                         rpc_status(rpc) == STATUS_OK;
    return is_good ? &rpc->answer.quota_used : NULL;
}

/* Takes the times from the last replies. All shards of a storage daemon report that daemon's. */
static void round_take_times(struct cluster *cluster, const struct quota_round *round) {
    struct limited_database *database = round->database;
    uint64_t cpu_us = 0, delay_us = 0, debt_us = 0;
    for (uint32_t i = 0; i < round->request_count; i++) {
        const struct rpc *rpc = &round->requests[i].rpc;
        const struct quota_used *reply = reply_of(rpc);
        uint32_t first = 0;
        while (round->requests[first].rpc.node != rpc->node) first++;
        if (reply == NULL || first < i) continue;
        cpu_us += reply->cpu_us;
        delay_us += reply->delay_us;
        debt_us = MAX(debt_us, reply->debt_us);
    }
    if (round->is_complete) {
        database->storage_cpu_us = cpu_us;
        database->storage_delay_us = delay_us;
    }
    /* The next measurement renews or ends the pause, so it ends soon after the others' work. */
    database->cpu.held_until_us =
        cluster->now_us + MIN(debt_us, (uint64_t)2 * QUOTA_BUSY_INTERVAL_US);
    if (debt_us > 0) quota_measure_within(cluster, database, QUOTA_BUSY_INTERVAL_US);
}

static void round_end(struct cluster *cluster, struct quota_round *round) {
    struct limited_database *database = round->database;
    if (round->is_complete) {
        database->stored_bytes = round->stored_bytes;
        database->ended_bytes -= round->ended_bytes;
        database->measured_us = MAX(database->begun_us, (uint64_t)1);
    } else {
        database->stored_bytes = MAX(database->stored_bytes, round->stored_bytes);
    }
    round_take_times(cluster, round);
    database->ended_count++;
    database->rest_until_us =
        cluster->now_us +
        MIN(REST_US_MIN + (uint64_t)round->table_count * REST_TABLE_US, (uint64_t)REST_US_MAX);
    round_close(cluster, round);
    database_schedule(cluster, database);
    LIST_EACH(link, &database->waiters)
    waiter_wake(CONTAINER_OF(link, struct measure_waiter, link)->waiter);
}

static void round_continue(struct cluster *cluster, struct quota_round *round) {
    const struct slice ids = round_next_ids(cluster, round);
    if (ids.size > 0) round_send(cluster, round, ids);
    if (round->pending_count == 0) round_end(cluster, round);
}

void quota_measure_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct quota_round *round = CONTAINER_OF(rpc, struct quota_request, rpc)->round;
    const struct quota_used *reply = reply_of(rpc);
    if (reply != NULL)
        round->stored_bytes += reply->stored_bytes;
    else
        round->is_complete = false;
    if (--round->pending_count > 0) return;
    /* A lost request ends the round, because the caller may be iterating over all requests. */
    if (rpc->state == RPC_ANSWERED)
        round_continue(cluster, round);
    else
        round_end(cluster, round);
}

static void round_begin(struct cluster *cluster, struct limited_database *database) {
    struct arena arena;
    arena_open(&arena, cluster->options.source, 0);
    struct quota_round *round = arena_new(&arena, struct quota_round);
    *round = (struct quota_round){.round_arena = arena,
                                  .database = database,
                                  .schema = schema_share(cluster->schemas.newest),
                                  .is_complete = true,
                                  .ended_bytes = database->ended_bytes};
    round->place =
        cow_map_seek(&round->schema->tables, &(struct schema_entry){.database = database->name});
    database->round = round;
    database->begun_us = cluster->now_us;
    database->interval_us =
        MAX((uint64_t)IDLE_INTERVAL_US, (uint64_t)cluster->quotas.by_name.count * IDLE_SPACING_US);
    round_continue(cluster, round);
}

void quota_measure_on_deadline(struct cluster *cluster) {
    for (struct deadline *due;
         (due = deadline_pop(&cluster->quotas.due, cluster->now_us)) != NULL;) {
        if (cluster_is_ready(cluster))
            round_begin(cluster, CONTAINER_OF(due, struct limited_database, due));
        else
            deadline_arm(&cluster->quotas.due, due, cluster->now_us + QUOTA_BUSY_INTERVAL_US);
    }
}

enum status quota_measure_await(struct cluster *cluster, struct waiter *waiter,
                                struct limited_database *database) {
    const uint64_t wanted_count = database->ended_count + 1 + (database->round != NULL);
    const uint64_t until_us = waiter->now_us + AWAIT_US_MAX, deadline_before = waiter->deadline_us;
    struct measure_waiter waiting = {.waiter = waiter};
    enum status status = STATUS_OK;
    list_push_last(&database->waiters, &waiting.link);
    waiter->deadline_us = MIN(deadline_before, until_us);
    while (status == STATUS_OK && database->ended_count < wanted_count) {
        quota_measure_within(cluster, database, 0);
        if (waiter->now_us >= waiter->deadline_us)
            status = STATUS_TIMEOUT;
        else if (waiter_wait(waiter, WAIT_CLUSTER) == WAIT_CANCELLED)
            status = STATUS_CANCELLED;
    }
    waiter->deadline_us = deadline_before;
    list_remove(&waiting.link);
    return status;
}

enum status database_quota_measure(struct cluster *cluster, struct waiter *waiter,
                                   struct slice name, struct database_use *use_out) {
    struct limited_database *database = slice_map_find(&cluster->quotas.by_name, name);
    if (database == NULL) return STATUS_NOT_FOUND;
    database->ref_count++;
    const enum status status = quota_measure_await(cluster, waiter, database);
    *use_out = limited_database_use(database);
    limited_database_release(cluster, database);
    return status;
}

uint64_t database_quota_measure_tables(struct cluster *cluster, struct waiter *waiter,
                                       const struct table *const *tables, uint32_t count) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    if (configuration == NULL || count == 0) return 0;
    struct buffer ids = buffer_of(cluster->out->arena);
    for (uint32_t i = 0; i < count && ids.size < STEP_TABLES * sizeof(uint32_t); i++)
        for (struct physical_table at = {0}; table_next_physical(tables[i]->definition, &at);)
            pack_u32(&ids, (uint32_t)at.id);
    struct call_arena *call = call_arena_take(cluster);
    struct rpc *rpcs = arena_array(&call->arena, struct rpc, configuration->shard_count);
    uint32_t rpc_count = 0;
    for (uint32_t i = 0; i < configuration->shard_count; i++) {
        const uint16_t shard = configuration->shards[i].shard;
        if (!route_needs_shard(&cluster->route, shard)) continue;
        rpcs[rpc_count] = (struct rpc){.owner = RPC_OF_FIBER, .waiter = waiter};
        rpc_to_shard(cluster, &rpcs[rpc_count++], MESSAGE_QUOTA_USE, shard)->quota_use =
            (struct quota_use){.table_ids = buffer_slice(&ids)};
    }
    const enum status status = rpc_wait_all(rpcs, rpc_count, waiter, AWAIT_US_MAX / 1000);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < rpc_count; i++) {
        const struct quota_used *reply = reply_of(&rpcs[i]);
        if (status == STATUS_OK && reply != NULL) bytes += reply->stored_bytes;
        rpc_forget(cluster, &rpcs[i]);
    }
    call_arena_give(cluster, call);
    return bytes;
}
