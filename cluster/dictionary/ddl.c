/* ddl.c: sends a schema change to the controller and waits for it.
 *
 * The request carries a nonce, and the controller executes each nonce once. The SQL daemon can
 * therefore resend the request after every lost connection. The controller replies when every live
 * SQL daemon plans with the new schema version.
 *
 * Some changes need work from the SQL daemon: backfilling a unique index, copying rows, or
 * validating a new constraint. The controller requests that with the reply BUSY. The daemon reports
 * the result with DDL_FILLED or DDL_UNFILLABLE under the same nonce.
 *
 * When the statement is killed, the daemon sends DDL_UNFILLABLE and keeps waiting, because only the
 * controller knows whether the change has already been made. A request is never resent in a later
 * incarnation of the daemon, because its plan may be outdated (V5).
 *
 * The controller waits for the work of a live daemon without a limit, and trusts its table lock.
 * A call on which a change relies therefore outlasts any outage of the controller or of the system
 * shard (V11). It ends only with the controller's verdict, or with the daemon's incarnation.
 */
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/dictionary/backfill.h"
#include "wire/pack.h"

#define RETRY_US 100000
/* Unless it waits for the controller, a call gives up after this long without a connection. */
#define META_GONE_US 10000000
#define PUBLIC_US    10000000

static struct slice ddl_renames(const struct ddl_change *change, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    for (uint32_t i = 0; i < change->rename_count; i++) {
        const struct ddl_rename *rename = &change->renames[i];
        const struct ddl_moved moved =
            change->moved != NULL ? change->moved[i] : (struct ddl_moved){0};
        struct slice table = moved.is_alone ? SLICE_EMPTY : rename->name;
        const struct pack_rename packed = {rename->database, table,      rename->new_database,
                                           rename->new_name, moved.name, moved.new_name,
                                           moved.object};
        pack_rename(&bytes, &packed);
    }
    return buffer_slice(&bytes);
}

/* Encodes the `definition` field of the DDL message, whose format depends on the kind of change. */
static struct slice ddl_definition(const struct ddl_change *change, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    if (change->kind == DDL_RENAME_TABLE) return ddl_renames(change, arena);
    for (uint32_t i = 0; i < change->part_count; i++) pack_change(&bytes, &change->parts[i]);
    if (change->kind == DDL_EXCHANGE_PARTITION) {
        pack_u32(&bytes, change->partitioned_id);
        pack_u16(&bytes, change->partition);
    }
    if (bytes.size > 0) return buffer_slice(&bytes);
    if (change->definition == NULL) return arena_copy(arena, change->object);
    table_encode(change->definition, &bytes);
    return buffer_slice(&bytes);
}

static void ddl_send(struct cluster *cluster, struct rpc *rpc, const struct ddl *ddl) {
    struct arena *arena = cluster->out->arena;
    struct message *message = rpc_to_controller(cluster, rpc, MESSAGE_DDL);
    message->ddl = *ddl;
    message->ddl.statement = arena_copy(arena, ddl->statement);
    message->ddl.current_database = arena_copy(arena, ddl->current_database);
    message->ddl.database = arena_copy(arena, ddl->database);
    message->ddl.name = arena_copy(arena, ddl->name);
    message->ddl.owner = arena_copy(arena, ddl->owner);
    message->ddl.locked_names = arena_copy(arena, ddl->locked_names);
    message->ddl.definition = arena_copy(arena, ddl->definition);
    message->ddl.logged = arena_copy(arena, ddl->logged);
    message->ddl.rename = arena_copy(arena, ddl->rename);
}

/* The state of one schema change request, from its first transmission to the final reply. */
struct ddl_call {
    struct cluster *cluster;
    struct waiter *waiter;
    struct ddl ddl;
    struct ddl_done done;
    /* The daemon's registration number when the change was planned, or 0 if it was not registered.
     */
    uint32_t incarnation;
    bool is_sent;
    /* A KILL that arrived during the call. It is held back, and delivered to the waiter when the
     * call ends. */
    enum cancel_cause killed;
    /* The caller of cluster_ddl copies or validates the rows itself when the controller asks for
     * that with a BUSY reply. */
    bool caller_helps;
    bool ignores_kill, waits_for_controller;
    struct backfill_options backfill;
    enum entries_origin entries;
    enum status failure; /* Why the backfill of a unique index has failed, or STATUS_OK. */
};

void cluster_set_ddl_watch(struct cluster *cluster, const struct ddl_watch *watch) {
    cluster->ddl_watch = *watch;
}

/* Waits like rpc_wait, and runs the cluster's ddl_watch meanwhile. A request for a dictionary
 * object is not watched, because it waits for no transaction. */
static enum status ddl_wait(struct ddl_call *call, struct rpc *rpc) {
    const struct ddl_watch *watch = &call->cluster->ddl_watch;
    bool is_object = call->ddl.ddl_kind == DDL_PUT_OBJECT || call->ddl.ddl_kind == DDL_DROP_OBJECT;
    while (watch->run != NULL && !is_object && rpc->state == RPC_SENT &&
           rpc_wait_all(rpc, 1, call->waiter, watch->interval_ms) == STATUS_OK)
        if (rpc->state == RPC_SENT) watch->run(watch->context, call->waiter);
    return rpc_wait(call->cluster, rpc);
}

/* Sends the request until the controller replies, and stores the reply in call->done. */
static enum status ddl_request(struct ddl_call *call) {
    struct cluster *cluster = call->cluster;
    uint64_t gone_since_us = 0;
    while (true) {
        if (call->incarnation != 0 && call->incarnation != cluster->incarnation)
            return call->is_sent ? STATUS_UNKNOWN_OUTCOME : STATUS_UNAVAILABLE;
        struct rpc rpc = {.owner = RPC_OF_FIBER, .waiter = call->waiter};
        ddl_send(cluster, &rpc, &call->ddl);
        call->incarnation = cluster->incarnation;
        call->is_sent |= rpc.state == RPC_SENT;
        enum status status = ddl_wait(call, &rpc);
        if (status == STATUS_CANCELLED) return status;
        bool is_answered = status == STATUS_OK && rpc.answer.header.kind == MESSAGE_DDL_DONE;
        /* The controller answers UNKNOWN_OUTCOME while it cannot reach the system shard. */
        if (is_answered &&
            !(call->waits_for_controller && rpc_status(&rpc) == STATUS_UNKNOWN_OUTCOME)) {
            call->done = rpc.answer.ddl_done;
            return STATUS_OK;
        }
        if (cluster_has_controller(cluster) || (call->waits_for_controller && call->is_sent))
            gone_since_us = 0;
        else if (gone_since_us == 0)
            gone_since_us = cluster->now_us;
        if (gone_since_us != 0 &&
            cluster->now_us >= gone_since_us + cluster_scaled(cluster, META_GONE_US))
            return call->is_sent ? STATUS_UNKNOWN_OUTCOME : STATUS_UNAVAILABLE;
        status =
            cluster_wait_change(cluster, call->waiter, WAIT_FAILOVER, cluster->now_us + RETRY_US);
        if (status != STATUS_OK) return status;
    }
}

static bool has_index_table_in(const struct table_definition *definition, enum index_state state) {
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (index_has_table(&definition->indexes[i]) && definition->indexes[i].state == state)
            return true;
    return false;
}

/* Loads or backfills the table's new index tables, if the job is at such a step. Returns END after
 * a load, because the caller of cluster_ddl has no work in that step. */
static enum status ddl_fill(struct ddl_call *call) {
    struct cluster *cluster = call->cluster;
    struct schema *schema = schema_hold(cluster);
    const struct table *table = schema_table_by_id(schema, call->done.table_id);
    const bool loads = table != NULL && has_index_table_in(table->definition, INDEX_LOADING);
    enum status status = STATUS_OK;
    if (loads || (table != NULL && has_index_table_in(table->definition, INDEX_WRITE_ONLY)))
        status = index_backfill_run(cluster, call->waiter, table, &call->backfill, call->entries);
    schema_release(cluster, schema);
    if (!loads || status != STATUS_OK) return status;
    call->entries = ENTRIES_LOADED;
    call->backfill.row_count = NULL;
    return STATUS_END;
}

/* Clears a KILL from the waiter and remembers it, so that the call can keep waiting. Returns false
 * if the daemon is shutting down. */
static bool ddl_defer_kill(struct ddl_call *call) {
    if (call->waiter->cancel == CANCEL_SHUTDOWN) return false;
    call->killed = MAX(call->killed, call->waiter->cancel);
    waiter_clear_cancel(call->waiter);
    return true;
}

/* Waits until this daemon has received the dictionary version and the cluster configuration that
 * the controller's reply names. A KILL does not interrupt the wait, because the schema change has
 * already been made. */
static enum status ddl_await(struct ddl_call *call) {
    struct cluster *cluster = call->cluster;
    const struct ddl_done *done = &call->done;
    uint64_t until_us = cluster->now_us + PUBLIC_US;
    /* Also wait if the change was refused with OLD_SCHEMA, because the caller needs the newer
     * dictionary version to plan the statement again. */
    bool is_made = done->status == STATUS_OK || done->status == STATUS_BUSY ||
                   done->status == STATUS_OLD_SCHEMA;
    while (is_made && (cluster->schemas.newest->version < done->version ||
                       cluster->route.configuration->revision < done->revision)) {
        if (cluster->now_us >= until_us) return STATUS_UNKNOWN_OUTCOME;
        enum status status =
            cluster_wait_change(cluster, call->waiter, WAIT_SCHEMA_CHANGE, until_us);
        if (status != STATUS_OK && !ddl_defer_kill(call)) return STATUS_UNKNOWN_OUTCOME;
    }
    return (enum status)done->status;
}

/* Turns the request into the report of this daemon's work on the step `version`. A KILL or a
 * timeout belongs to no step. */
static void ddl_report(struct ddl_call *call, enum status outcome, uint32_t version) {
    bool has_given_up = outcome == STATUS_CANCELLED || outcome == STATUS_TIMEOUT;
    call->ddl = (struct ddl){.ddl_kind = outcome == STATUS_OK ? DDL_FILLED : DDL_UNFILLABLE,
                             .nonce = call->ddl.nonce,
                             .based_on = has_given_up ? 0 : version,
                             .wait_s = call->ddl.wait_s};
}

/* Exchanges requests with the controller until its reply is final. After the reply BUSY, it
 * backfills the new index tables. It then continues, unless the caller of cluster_ddl has work of
 * its own. */
static enum status ddl_exchange(struct ddl_call *call) {
    while (true) {
        enum status status = ddl_request(call);
        if (status == STATUS_CANCELLED) {
            if (!call->is_sent && !call->ignores_kill) return status;
            if (!ddl_defer_kill(call)) return STATUS_UNKNOWN_OUTCOME;
            if (!call->ignores_kill) ddl_report(call, STATUS_CANCELLED, 0);
            continue;
        }
        if (status != STATUS_OK || call->done.status != STATUS_BUSY) return status;
        /* A restarted controller asks again for work that is already done. */
        bool is_done = call->ddl.ddl_kind == DDL_FILLED && call->ddl.based_on == call->done.version;
        if (is_done || call->ddl.ddl_kind == DDL_UNFILLABLE) continue;
        status = ddl_await(call);
        status = status == STATUS_BUSY ? ddl_fill(call) : STATUS_ABORTED;
        call->failure = status == STATUS_END ? STATUS_OK : status;
        if (status == STATUS_OK && call->caller_helps) return STATUS_OK;
        if (call->failure == STATUS_CANCELLED && !ddl_defer_kill(call))
            return STATUS_UNKNOWN_OUTCOME;
        ddl_report(call, call->failure, call->done.version);
    }
}

static enum status ddl_run(struct ddl_call *call) {
    struct waiter *waiter = call->waiter;
    enum status status = ddl_exchange(call);
    if (status == STATUS_OK) status = ddl_await(call);
    /* The controller does not know why the backfill has failed. */
    if ((status == STATUS_DUPLICATE || status == STATUS_CANCELLED) && call->failure != STATUS_OK)
        status = call->failure;
    if (call->killed > waiter->cancel) waiter_cancel(waiter, call->killed);
    return status;
}

/* Returns whether the controller may need the caller's work or table lock for the change (V11). */
static bool relies_on_caller(const struct ddl_change *change) {
    return !PLANTED(ABANDON_JOB) &&
           (change->holds_lock || change->copying != NULL || change->kind == DDL_ALTER_TABLE);
}

/* Returns OK if all shards can be reached, UNAVAILABLE if one has long been out of reach, and
 * otherwise BUSY. */
static enum status shards_look(const struct cluster *cluster) {
    const struct route *route = &cluster->route;
    enum status status = STATUS_OK;
    for (uint32_t i = 0; route->configuration != NULL && i < route->configuration->shard_count;
         i++) {
        const uint16_t shard = route->shards[i].shard;
        if (!reach_is_blocked(cluster, shard) || !route_needs_shard(route, shard)) continue;
        if (reach_has_timed_out(cluster, shard)) return STATUS_UNAVAILABLE;
        status = STATUS_BUSY;
    }
    return status;
}

/* Waits out a failover, and returns UNAVAILABLE if the outage lasts. A job that began now would
 * instead wait for the shard until lock_wait_timeout, and hold a slot and the table's name. */
static enum status ddl_await_shards(const struct ddl_call *call) {
    struct cluster *cluster = call->cluster;
    uint64_t wait_us = cluster_scaled(cluster, REQUEST_TIMEOUT_US);
    if (call->ddl.wait_s != 0) wait_us = MIN(wait_us, (uint64_t)call->ddl.wait_s * 1000000);
    const uint64_t until_us = cluster->now_us + wait_us;
    enum status status;
    while ((status = shards_look(cluster)) == STATUS_BUSY) {
        if (cluster->now_us >= until_us) return STATUS_UNAVAILABLE;
        status =
            cluster_wait_change(cluster, call->waiter, WAIT_FAILOVER, cluster->now_us + RETRY_US);
        if (status != STATUS_OK) return status;
    }
    return status;
}

enum status cluster_ddl(struct cluster *cluster, struct waiter *waiter,
                        const struct ddl_change *change) {
    struct call_arena *memory = call_arena_take(cluster);
    struct arena *arena = &memory->arena;
    struct ddl_call call = {.cluster = cluster,
                            .waiter = waiter,
                            .incarnation = cluster->incarnation,
                            .caller_helps = change->copying != NULL,
                            .ignores_kill = change->ignores_kill,
                            .backfill = {change->wait_s, change->backfilled_rows,
                                         change->duplicate_out, change->spill_files},
                            .waits_for_controller =
                                change->waits_for_controller || relies_on_caller(change)};
    call.ddl = (struct ddl){
        .ddl_kind = (uint8_t)change->kind,
        .nonce = random_u64(&cluster->random),
        .based_on = change->based_on,
        .statement = arena_copy(arena, change->statement),
        .current_database = arena_copy(arena, change->current_database),
        .database = arena_copy(arena, change->database),
        .name = arena_copy(arena, change->name),
        .definition = ddl_definition(change, arena),
        .rename = change->kind == DDL_RENAME_TABLE ? SLICE_EMPTY : ddl_renames(change, arena),
        .confirms = change->confirms,
        .wait_s = change->wait_s,
        .holds_lock = change->holds_lock,
        .only_waits = change->only_waits,
        .locked_names = arena_copy(arena, change->locked_names),
        .owner = arena_copy(arena, change->quota.owner),
        .owner_bytes_max = change->quota.owner_bytes_max,
        .all_bytes_max = change->quota.all_bytes_max,
        .logged = arena_copy(arena, change->logged),
        .is_marked = cluster_format_level(cluster) >= FORMAT_LEVEL_ARTIFICIAL,
    };
    const bool needs_shards =
        change->definition != NULL && !table_is_in_system_shard(change->definition);
    if (change->held != NULL) schema_release(cluster, change->held);
    bool is_too_large = call.ddl.definition.size + call.ddl.rename.size > DEFINITION_BYTES_MAX;
    enum status status = is_too_large ? STATUS_TOO_LARGE : STATUS_OK;
    if (status == STATUS_OK && needs_shards) status = ddl_await_shards(&call);
    if (status == STATUS_OK) status = ddl_run(&call);
    call_arena_give(cluster, memory);
    if (change->refused_out != NULL) *change->refused_out = call.done.table_id;
    if (status == STATUS_DENIED && change->excess_out != NULL)
        *change->excess_out = (enum ddl_excess)call.done.table_id;
    if (status == STATUS_BUSY)
        *change->copying =
            (struct ddl_copying){call.done.nonce,   call.done.table_id, call.incarnation,
                                 call.done.version, change->wait_s,     change->spill_files};
    return status;
}

enum status cluster_ddl_copied(struct cluster *cluster, struct waiter *waiter,
                               struct ddl_copying *copying, enum status outcome) {
    struct ddl_call call = {
        .cluster = cluster,
        .waiter = waiter,
        .ddl = {.nonce = copying->nonce, .wait_s = copying->wait_s},
        .backfill = {.wait_s = copying->wait_s, .spill_files = copying->spill_files},
        .caller_helps = true,
        .incarnation = copying->incarnation,
        .is_sent = true,
        .waits_for_controller = true};
    ddl_report(&call, outcome, copying->version);
    (void)ddl_defer_kill(&call);
    enum status status = ddl_run(&call);
    if (status == STATUS_BUSY) copying->version = call.done.version;
    return status;
}
