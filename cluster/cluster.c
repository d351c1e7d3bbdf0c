/* cluster.c: the state machine of the cluster handle, which registers and dispatches messages.
 *
 *   unregistered --REGISTERED--> registered --CONFIGURATION, DICTIONARY--> ready
 *        ^------------- declared dead: all open work is lost ---------------'
 *
 * The daemon sends REGISTER to the controller every second until it is answered, and whenever the
 * connection to the controller opens. Fibers run between steps and queue their requests in the
 * effects that cluster_bind has set. A reply arrives in a step, is copied into its RPC, and wakes
 * the waiting fiber (rpc.c).
 *
 *   (CLUSTER-1) Every change of the configuration, the dictionary or a connection wakes all fibers
 *       that wait in cluster_wait_change.
 */
#include "cluster/cluster_private.h"
#include "cluster/fault.h"
#include "cluster/monitor/tables.h"
#include "cluster/rpc/rpc_time.h"
#include "cluster/topology.h"
#include "cluster/transaction.h"
#include "row/format/stub.h"

#include "base/planted.h"
#include "cluster/txn/committer.h"
#include "row/json/json_histogram.h"

#define REGISTER_US 1000000
/* A new daemon waits this long for its connections to the primaries. */
#define CONNECT_US 1000000

/* ---- open and close ---- */

static void cluster_register(struct cluster *cluster);

struct cluster *cluster_open(const struct cluster_options *options, uint64_t now_us,
                             struct effects *out) {
    struct arena arena;
    arena_open(&arena, options->source, 0);
    struct cluster *cluster = arena_new(&arena, struct cluster);
    cluster->options = *options;
    cluster->options.node_name = arena_copy(&arena, options->node_name);
    cluster->options.node_address = arena_copy(&arena, options->node_address);
    cluster->options.node_host = arena_copy(&arena, options->node_host);
    if (options->row_bytes_max == 0) cluster->options.row_bytes_max = STUB_ROW_BYTES_MAX;
    if (options->part_bytes == 0) cluster->options.part_bytes = STUB_PART_BYTES;
    cluster->cluster_arena = arena;
    cluster->out = out;
    cluster->now_us = now_us;
    cluster->nonce = options->registration_nonce;
    cluster->retry_at_us = UINT64_MAX;
    random_open_secure(&cluster->random, options->entropy, options->seed);
    leader_open(&cluster->leader, options->timeout_scale);
    route_open(&cluster->route, options->source, options->node);
    cluster->route.ignores_distance = options->ignores_distance;
    reach_open(&cluster->reach, options->node);
    rpc_table_open(&cluster->rpcs, options->source);
    recalls_open(&cluster->recalls);
    claims_open(&cluster->claims, options->source);
    leader_checks_open(&cluster->leader_checks, options->source);
    read_balancer_open(&cluster->read_balancer, options->source);
    schemas_open(&cluster->schemas, options->source);
    snapshots_open(&cluster->snapshots, options->source);
    table_copies_open(&cluster->table_copies, options->source);
    nearest_open(&cluster->nearest, options->source);
    kept_leases_open(&cluster->kept);
    database_quotas_open(cluster);
    low_watermark_open(&cluster->low_watermark, options->source);
    name_requests_open(&cluster->name_requests, options->source);
    struct list *lists[] = {
        &cluster->open_calls,     &cluster->free_calls,      &cluster->open_scans,
        &cluster->txns,           &cluster->free_txns,       &cluster->free_scans,
        &cluster->free_parts,     &cluster->free_committers, &cluster->committers,
        &cluster->change_waiters, &cluster->incoming_queries};
    for (size_t i = 0; i < ARRAY_COUNT(lists); i++) list_open(lists[i]);
    map_open(&cluster->sequences.counters, options->source);
    map_open(&cluster->statistics, options->source);
    map_open(&cluster->range_counts.entries, options->source);
    map_open(&cluster->table_io, options->source);
    cluster_register(cluster);
    effects_deadline(out, cluster->register_at_us);
    return cluster;
}

void cluster_close(struct cluster *cluster) {
    row_cache_clear_all(cluster);
    list_append(&cluster->free_calls, &cluster->open_calls);
    LIST_EACH(link, &cluster->free_calls)
    arena_close(&CONTAINER_OF(link, struct call_arena, link)->arena);
    txns_close(cluster);
    claims_close(&cluster->claims);
    database_quotas_close(cluster);
    scans_close(cluster);
    committers_close(cluster);
    statistics_close(cluster);
    range_counts_close(&cluster->range_counts);
    cluster_reset_io(cluster);
    table_copies_close(&cluster->table_copies);
    snapshots_close(&cluster->snapshots);
    name_requests_close(&cluster->name_requests);
    low_watermark_close(&cluster->low_watermark);
    map_close(&cluster->sequences.counters);
    schemas_close(&cluster->schemas);
    nearest_close(&cluster->nearest);
    read_balancer_close(&cluster->read_balancer);
    leader_checks_close(&cluster->leader_checks);
    rpc_table_close(&cluster->rpcs);
    route_close(&cluster->route);
    struct arena arena = cluster->cluster_arena;
    arena_close(&arena);
}

struct call_arena *call_arena_take(struct cluster *cluster) {
    struct list_link *link = list_pop_first(&cluster->free_calls);
    struct call_arena *call;
    if (link != NULL) {
        call = CONTAINER_OF(link, struct call_arena, link);
    } else {
        call = arena_new(&cluster->cluster_arena, struct call_arena);
        arena_open(&call->arena, cluster->options.source, 0);
    }
    list_push_last(&cluster->open_calls, &call->link);
    return call;
}

void call_arena_give(struct cluster *cluster, struct call_arena *call) {
    arena_reset(&call->arena);
    list_remove(&call->link);
    list_push_first(&cluster->free_calls, &call->link);
}

/* ---- sending ---- */

struct message *cluster_message(struct cluster *cluster, enum message_kind kind, uint16_t to_node) {
    struct message *message = effects_message(cluster->out, kind);
    struct message_header *header = &message->header;
    header->from_node = cluster->options.node;
    header->from_incarnation = cluster->incarnation;
    header->to_node = to_node;
    header->timestamp_seen = cluster->timestamp_seen;
    cluster->request_count++;
    return message;
}

struct message *cluster_message_to_shard(struct cluster *cluster, enum message_kind kind,
                                         const struct route_shard *shard) {
    struct message *message = cluster_message(cluster, kind, shard->node);
    struct message_header *header = &message->header;
    header->shard = shard->shard;
    header->to_incarnation = shard->incarnation;
    header->term = shard->term;
    header->config_version = shard->version;
    if (!list_is_empty(&cluster->recalls.open)) recalls_mark(cluster, header);
    return message;
}

void cluster_retry_by(struct cluster *cluster, uint64_t at_us) {
    cluster->retry_at_us = MIN(cluster->retry_at_us, at_us);
    effects_deadline(cluster->out, at_us);
}

bool cluster_has_controller(const struct cluster *cluster) {
    return route_is_open(&cluster->route, cluster->leader.node) && !cluster->leader.has_resigned &&
           !reach_is_controller_mute(&cluster->reach);
}

static void cluster_register(struct cluster *cluster) {
    struct message *message = cluster_message(cluster, MESSAGE_REGISTER, cluster->leader.node);
    const struct cluster_configuration *configuration = cluster->route.configuration;
    message->register_node = (struct register_node){
        .node = cluster->options.node,
        .role = ROLE_SQL,
        .nonce = cluster->nonce,
        .name = cluster->options.node_name,
        .address = cluster->options.node_address,
        .host = cluster->options.node_host,
        .seen_revision = configuration == NULL ? 0 : configuration->revision,
    };
    register_describe_program(&message->register_node, cluster->options.format_level_max);
    cluster->register_at_us = cluster->now_us + REGISTER_US;
}

void cluster_report_schema(struct cluster *cluster) {
    struct schemas *schemas = &cluster->schemas;
    uint32_t version = schemas->newest == NULL ? 0 : schemas->newest->version;
    if (version == schemas->reported_version) return;
    if (cluster->incarnation == 0 || !cluster_has_controller(cluster)) return;
    struct message *message = cluster_message(cluster, MESSAGE_LEARNED, cluster->leader.node);
    message->learned =
        (struct learned){.node = cluster->options.node,
                         .version = version,
                         .outdated = schemas_list_outdated(schemas, cluster->out->arena)};
    kept_leases_report(cluster, &message->learned);
    schemas->reported_version = version;
}

/* ---- waiting for a change ---- */

struct change_waiter {
    struct list_link link;
    struct waiter *waiter;
};

/* Wakes every fiber in cluster_wait_change, which rechecks its own condition (CLUSTER-1). */
void cluster_changed(struct cluster *cluster) {
    LIST_EACH(link, &cluster->change_waiters) {
        struct change_waiter *waiting = CONTAINER_OF(link, struct change_waiter, link);
        list_remove(link);
        waiter_wake(waiting->waiter);
    }
}

enum status cluster_wait_change(struct cluster *cluster, struct waiter *waiter,
                                enum wait_reason reason, uint64_t deadline_us) {
    struct change_waiter waiting = {.waiter = waiter};
    if (PLANTED(LATE_REROUTING) && reason == WAIT_FAILOVER)
        deadline_us = cluster->now_us + 100000;
    else
        list_push_last(&cluster->change_waiters, &waiting.link);
    uint64_t deadline_before = waiter->deadline_us;
    waiter->deadline_us = MIN(deadline_before, deadline_us);
    enum wait_result result = waiter_wait(waiter, reason);
    waiter->deadline_us = deadline_before;
    if (list_holds(&waiting.link)) list_remove(&waiting.link);
    return result == WAIT_CANCELLED ? STATUS_CANCELLED : STATUS_OK;
}

bool cluster_is_ready(const struct cluster *cluster) {
    return schema_current(cluster) != NULL && route_is_complete(&cluster->route);
}

/* Returns whether a new daemon should still wait for its first connections. A transaction that
 * writes to several shards would otherwise abort, because some of its requests are lost. */
static bool cluster_is_connecting(struct cluster *cluster, uint64_t now_us) {
    if (cluster->connect_until_us == 0) cluster->connect_until_us = now_us + CONNECT_US;
    if (now_us >= cluster->connect_until_us) return false;
    if (!route_reaches_all(&cluster->route)) return true;
    cluster->connect_until_us = MAX(now_us, (uint64_t)1);
    return false;
}

enum status cluster_wait_ready(struct cluster *cluster, struct waiter *waiter,
                               uint64_t timeout_us) {
    uint64_t deadline_us = waiter->now_us + timeout_us;
    for (;;) {
        bool is_ready = cluster_is_ready(cluster);
        if (is_ready && !cluster_is_connecting(cluster, waiter->now_us)) return STATUS_OK;
        if (waiter->now_us >= deadline_us) return is_ready ? STATUS_OK : STATUS_UNAVAILABLE;
        uint64_t until_us = is_ready ? MIN(deadline_us, cluster->connect_until_us) : deadline_us;
        if (cluster_wait_change(cluster, waiter, WAIT_FAILOVER, until_us) != STATUS_OK)
            return STATUS_CANCELLED;
    }
}

/* ---- an orderly exit ---- */

bool cluster_is_settled(const struct cluster *cluster) {
    return committers_are_idle(cluster) && list_is_empty(&cluster->name_requests.releasing);
}

void cluster_announce_exit(struct cluster *cluster) {
    if (cluster->incarnation == 0) return;
    cluster_message(cluster, MESSAGE_SUSPECT, cluster->leader.node)->suspect =
        (struct suspect){cluster->options.node, cluster->incarnation, .has_exited = 1};
}

/* ---- events ---- */

void cluster_on_rpc_done(struct cluster *cluster, struct rpc *rpc) {
    if (rpc->state == RPC_ANSWERED)
        cluster->timestamp_seen = MAX(cluster->timestamp_seen, rpc->answer.header.timestamp_seen);
    else
        rpc_time_on_lost(rpc, cluster->now_us);
    switch ((enum rpc_owner)rpc->owner) {
    case RPC_OF_FIBER: waiter_wake(rpc->waiter); return;
    case RPC_OF_COMMITTER: committer_on_answer(rpc); return;
    case RPC_OF_SNAPSHOT: snapshot_on_answer(cluster); return;
    case RPC_OF_REPORT: snapshot_on_reported(cluster); return;
    case RPC_OF_NAMED_LOCK: name_requests_on_answer(cluster, rpc); return;
    case RPC_OF_COVER: nearest_on_answer(cluster, rpc); return;
    case RPC_OF_RECALL: recall_on_answer(cluster, rpc); return;
    case RPC_OF_STATISTICS: statistics_on_answer(cluster, rpc); return;
    case RPC_OF_RANGE_COUNT: range_counts_on_answer(cluster, rpc); return;
    case RPC_OF_SEQUENCE: sequences_on_answer(cluster, rpc); return;
    case RPC_OF_QUOTA: quota_measure_on_answer(cluster, rpc); return;
    case RPC_OF_CLAIM: claim_on_answer(cluster, rpc); return;
    }
    UNREACHABLE();
}

static void on_answer(struct cluster *cluster, const struct message *message) {
    if (message->header.kind == MESSAGE_LEADER_CHECKED) {
        leader_check_on_reply(cluster, message);
        return;
    }
    read_balancer_note_load(&cluster->read_balancer, &message->header, cluster->now_us);
    route_on_reply(&cluster->route, message);
    if (!claims_on_reply(cluster, message)) return;
    struct rpc *rpc = rpc_on_answer(cluster, message);
    if (rpc != NULL)
        cluster_on_rpc_done(cluster, rpc);
    else if (message->header.kind == MESSAGE_DONE && message->header.request_id == 0 &&
             message->done.status != STATUS_OK)
        low_watermark_on_refusal(cluster, message->header.shard);
}

static void on_peer(struct cluster *cluster, const struct peer *peer) {
    enum peer_state state = (enum peer_state)peer->peer_state;
    bool is_meta = peer->node == cluster->leader.node;
    route_on_peer(&cluster->route, peer->node, state);
    reach_on_peer(cluster, peer);
    if (node_is_storage(peer->node)) claims_on_peer(cluster, peer);
    if (state == PEER_OPEN) {
        if (is_meta) {
            /* Report the schema version again, because the last report may have been lost. */
            cluster->schemas.reported_version = 0;
            cluster_register(cluster);
        }
        low_watermark_on_change(cluster, peer->node);
    } else {
        /* A shard rolls back the transactions of a closed connection (X10, ROW-CACHE-4). */
        if (node_is_storage(peer->node)) row_cache_clear_all(cluster);
        uint32_t cursor = 0;
        for (struct rpc *rpc; (rpc = rpc_next_lost(cluster, peer->node, &cursor)) != NULL;)
            cluster_on_rpc_done(cluster, rpc);
        leader_checks_review(cluster);
    }
    snapshot_on_configuration(cluster);
    committers_on_deadline(cluster);
    cluster_changed(cluster);
}

/* Requests the whole dictionary after an update was lost or reordered, by reporting version 0 to
 * the controller. If that cannot be sent now, it is sent after the next registration. */
static void cluster_request_dictionary(struct cluster *cluster) {
    cluster->needs_dictionary = cluster->incarnation == 0 || !cluster_has_controller(cluster);
    if (cluster->needs_dictionary) return;
    struct message *message = cluster_message(cluster, MESSAGE_LEARNED, cluster->leader.node);
    message->learned = (struct learned){.node = cluster->options.node};
}

/* Registers with the controller again, under a new incarnation number, because the controller has
 * declared this daemon dead. The shards finish or roll back the transactions of the old incarnation
 * on their own, so the daemon drops its state for them (V5). */
static void cluster_reregister(struct cluster *cluster) {
    cluster->incarnation = 0;
    cluster->nonce = random_u64(&cluster->random);
    recalls_forget(cluster);
    claims_forget(cluster);
    nearest_forget(cluster);
    kept_leases_forget(cluster);
    uint32_t cursor = 0;
    const struct cluster_configuration *configuration = cluster->route.configuration;
    uint32_t node_count = configuration == NULL ? 0 : configuration->node_count;
    for (uint32_t i = 0; i < node_count; i++, cursor = 0) {
        uint16_t node = configuration->nodes[i].node;
        for (struct rpc *rpc; (rpc = rpc_next_lost(cluster, node, &cursor)) != NULL;)
            if (rpc->owner == RPC_OF_FIBER || rpc->owner == RPC_OF_STATISTICS ||
                rpc->owner == RPC_OF_RANGE_COUNT || rpc->owner == RPC_OF_QUOTA)
                cluster_on_rpc_done(cluster, rpc);
    }
    committers_forget(cluster);
    snapshot_forget(cluster);
    sequences_forget(cluster);
    name_requests_lose(cluster);
    cluster->schemas.reported_version = 0;
    cluster_register(cluster);
}

static void on_registered(struct cluster *cluster, const struct registered *registered) {
    if (registered->action == NODE_ACTION_REMOVED) {
        effects_stop_as(cluster->out, STOP_REMOVED, "this daemon's host has left the cluster");
        return;
    }
    if (registered->nonce != cluster->nonce) return;
    if (registered->status == STATUS_UNSUPPORTED) {
        effects_stop_as(cluster->out, STOP_REFUSED,
                        arena_text(&cluster->cluster_arena, registered->reason));
        return;
    }
    if (registered->status != STATUS_OK) {
        if (registered->status != STATUS_UNAVAILABLE)
            effects_stop(cluster->out,
                         "the controller refuses to register this SQL daemon. Check that --node is "
                         "valid, and that --meta names the controller of this cluster.");
        return;
    }
    /* A controller with an old copy of the placement has given out the first number. The leader
     * would ignore every report that carries it, and DDL would wait for this daemon for ever. */
    if (cluster->incarnation != 0 && registered->incarnation != 0 &&
        registered->incarnation != cluster->incarnation) {
        cluster_reregister(cluster);
        cluster_changed(cluster);
        return;
    }
    cluster->reach.awaits_registration = false;
    if (cluster->incarnation == 0) {
        cluster->incarnation = registered->incarnation;
        cluster->schema_version_min = UINT32_MAX;
    }
    /* Until the controller has loaded the dictionary and names its version, the daemon plans
     * nothing and keeps asking (V5). */
    if (cluster->schema_version_min == UINT32_MAX && registered->dictionary_version != 0)
        cluster->schema_version_min = registered->dictionary_version;
    if (cluster->schema_version_min != UINT32_MAX) cluster->register_at_us = UINT64_MAX;
    cluster_report_schema(cluster);
    if (cluster->needs_dictionary) cluster_request_dictionary(cluster);
    claims_review(cluster);
    snapshot_on_configuration(cluster);
    cluster_changed(cluster);
}

void cluster_lose_outdated(struct cluster *cluster) {
    claims_review(cluster);
    uint32_t cursor = 0;
    for (struct rpc *rpc; (rpc = rpc_next_outdated(cluster, &cursor)) != NULL;)
        cluster_on_rpc_done(cluster, rpc);
}

static void on_configuration(struct cluster *cluster, const struct message *message) {
    const struct configuration *pushed = &message->configuration;
    /* The previous configuration stays readable until the one after this arrives. */
    const struct cluster_configuration *before = cluster->route.configuration;
    if (route_take(&cluster->route, pushed->configuration, pushed->revision) != STATUS_OK) return;
    host_trips_on_configuration(&cluster->host_trips, cluster->route.configuration);
    if (cluster->incarnation != 0 && cluster_incarnation_is_over(cluster, cluster->incarnation)) {
        cluster_reregister(cluster);
    } else {
        recalls_on_configuration(cluster, before);
        sequences_on_configuration(cluster);
        cluster_lose_outdated(cluster);
        leader_checks_review(cluster);
        snapshot_on_configuration(cluster);
        low_watermark_on_change(cluster, 0);
        committers_on_deadline(cluster);
    }
    reach_on_configuration(cluster);
    cluster_changed(cluster);
}

static void cluster_request_part(struct cluster *cluster) {
    struct message *message =
        cluster_message(cluster, MESSAGE_DICTIONARY_NEXT, cluster->leader.node);
    message->header.request_id = cluster->schemas.transfer_id;
    message->dictionary_next.part = cluster->schemas.partial_next;
}

static void on_dictionary(struct cluster *cluster, const struct message *message) {
    enum status status =
        schemas_take(&cluster->schemas, &message->dictionary, message->header.request_id);
    if (status == STATUS_BUSY) cluster_request_part(cluster);
    if (status == STATUS_BUSY || status == STATUS_END) return;
    /* Forget what was last reported, so that a report is sent below even if nothing has changed.
     * The controller expects a reply to every dictionary update. */
    cluster->schemas.reported_version = 0;
    if (status == STATUS_OLD_SCHEMA || cluster->needs_dictionary)
        cluster_request_dictionary(cluster);
    else
        cluster_report_schema(cluster);
    if (status != STATUS_OK) return;
    database_quotas_renew(cluster);
    cluster_changed(cluster);
}

static void on_beat(struct cluster *cluster, const struct message *message) {
    reach_on_heartbeat(cluster, message->header.from_node);
    if (message->beat.answer) return;
    node_clock_on_beat(&cluster->expiry.clock, &message->beat, cluster->now_us);
    struct message *beat = cluster_message(cluster, MESSAGE_BEAT, message->header.from_node);
    beat->beat = node_clock_answer(&cluster->expiry.clock, &message->beat, cluster->now_us);
}

static void on_status_request(struct cluster *cluster, const struct message *message) {
    struct message *answer = effects_answer(cluster->out, message, MESSAGE_STATUS_REPLY);
    struct json_builder json = json_build_object(cluster->out->arena);
    cluster_describe(cluster, &json);
    answer->status_reply =
        (struct status_reply){message->status_request.nonce, json_build_text(&json)};
}

/* The reply comes from a process's driver, so its header has no incarnation and no load. */
static void on_status_reply(struct cluster *cluster, const struct message *message) {
    struct rpc *rpc = rpc_on_answer(cluster, message);
    if (rpc != NULL) cluster_on_rpc_done(cluster, rpc);
}

static void on_disk_full(struct cluster *cluster, const struct disk_full *disk_full) {
    size_t size = MIN(disk_full->description.size, sizeof cluster->full_disk - 1);
    if (size > 0) memcpy(cluster->full_disk, disk_full->description.data, size);
    cluster->full_disk[size] = '\0';
}

static void on_read_failed(struct cluster *cluster, struct slice text) {
    size_t size = MIN(text.size, sizeof cluster->read_failure - 1);
    if (size > 0) memcpy(cluster->read_failure, text.data, size);
    cluster->read_failure[size] = '\0';
}

const char *cluster_read_failure(const struct cluster *cluster) { return cluster->read_failure; }
const char *cluster_full_disk(const struct cluster *cluster) { return cluster->full_disk; }

/* Treats a change of the leading controller like a new connection to it. Returns false if the
 * message must be dropped (N3). */
static bool cluster_follow_leader(struct cluster *cluster, const struct message *message) {
    uint16_t old_node = cluster->leader.node;
    enum leader_news news =
        leader_on_message(&cluster->leader, message, cluster->now_us, cluster->out);
    if (news == LEADER_DELIVER || news == LEADER_DROP) return news == LEADER_DELIVER;
    uint32_t cursor = 0;
    for (struct rpc *rpc; (rpc = rpc_next_lost(cluster, old_node, &cursor)) != NULL;)
        cluster_on_rpc_done(cluster, rpc);
    reach_on_leader(cluster);
    cluster_changed(cluster);
    if (news == LEADER_RESIGNED) return false;
    cluster->schemas.reported_version = 0;
    cluster_register(cluster);
    return true;
}

#define CASE_HANDLE(number, NAME, name, REPLY, handler, ...)                                       \
    case MESSAGE_##NAME: handler(cluster, message); return;
static void on_message(struct cluster *cluster, const struct message *message) {
    /* The monitoring tables also ask the controllers that do not lead. */
    if (leader_is_concerned(message) && message->header.kind != MESSAGE_STATUS_REPLY &&
        !cluster_follow_leader(cluster, message))
        return;
    switch (message->header.kind) {
    case MESSAGE_PEER: on_peer(cluster, &message->peer); return;
    case MESSAGE_REGISTERED: on_registered(cluster, &message->registered); return;
    case MESSAGE_CONFIGURATION: on_configuration(cluster, message); return;
    case MESSAGE_DICTIONARY: on_dictionary(cluster, message); return;
    case MESSAGE_BEAT: on_beat(cluster, message); return;
    case MESSAGE_READ_FAILED: on_read_failed(cluster, message->read_failed.text); return;
    case MESSAGE_DISK_FULL: on_disk_full(cluster, &message->disk_full); return;
    case MESSAGE_STATUS_REQUEST: on_status_request(cluster, message); return;
    case MESSAGE_STATUS_REPLY: on_status_reply(cluster, message); return;
    }
    /* Drop replies and queries that were addressed to this daemon before it was declared dead and
     * registered again. */
    if (message->header.to_incarnation != cluster->incarnation) return;
    switch (message->header.kind) {
        SQL_NODE_MESSAGES(CASE_HANDLE)
    case MESSAGE_EXPEDITE: committers_on_expedite(cluster, message); return;
    }
    on_answer(cluster, message);
}

static void on_deadline(struct cluster *cluster) {
    if (cluster->register_at_us <= cluster->now_us) cluster_register(cluster);
    if (cluster->retry_at_us <= cluster->now_us) {
        cluster->retry_at_us = UINT64_MAX;
        committers_on_deadline(cluster);
        name_requests_retry(cluster);
    }
    if (cluster->leader_checks.review_at_us <= cluster->now_us) leader_checks_review(cluster);
    if (reach_due_us(&cluster->reach) <= cluster->now_us) reach_on_deadline(cluster);
    if (!list_is_empty(&cluster->recalls.open)) recalls_on_deadline(cluster);
    if (cluster->claims.retry_at_us <= cluster->now_us) claims_on_deadline(cluster);
    if (cluster->nearest.due_us != UINT64_MAX) nearest_on_step(cluster);
    if (cluster->kept.due_us <= cluster->now_us) kept_leases_on_deadline(cluster);
    if (cluster->quotas.due.count > 0) quota_measure_on_deadline(cluster);
    snapshot_on_deadline(cluster);
    low_watermark_on_deadline(cluster);
}

static void cluster_set_deadline(struct cluster *cluster) {
    uint64_t at_us = MIN(cluster->register_at_us, cluster->retry_at_us);
    at_us = MIN(at_us, MIN(cluster->snapshots.report_at_us, cluster->low_watermark.report_at_us));
    at_us = MIN(at_us, MIN(reach_due_us(&cluster->reach), cluster->nearest.due_us));
    at_us = MIN(at_us, MIN(cluster->kept.due_us, cluster->claims.retry_at_us));
    at_us = MIN(at_us, deadline_earliest_us(&cluster->quotas.due));
    if (!list_is_empty(&cluster->recalls.open))
        at_us = MIN(at_us, recalls_deadline(&cluster->recalls));
    effects_deadline(cluster->out, MIN(at_us, cluster->leader_checks.review_at_us));
}

void cluster_step(struct cluster *cluster, const struct event *event, struct effects *out) {
    cluster_bind(cluster, out, event->now_us);
    node_clock_on_event(&cluster->expiry.clock, event);
    switch (event->kind) {
    case EVENT_DEADLINE: break;
    case EVENT_MESSAGE: on_message(cluster, event->message); break;
    case EVENT_DISK_DONE:
    /* These events cannot occur, because this library never uses a disk or the configuration store.
     */
    case EVENT_QUANTUM:
    case EVENT_CONFIG_STORE_DONE: UNREACHABLE();
    }
    on_deadline(cluster);
    cluster_set_deadline(cluster);
}

void cluster_bind(struct cluster *cluster, struct effects *out, uint64_t now_us) {
    cluster->out = out;
    cluster->now_us = now_us;
    snapshot_on_turn(cluster);
    sequences_on_turn(&cluster->sequences);
    leader_checks_on_turn(&cluster->leader_checks);
    cluster_set_deadline(cluster);
}

const struct cluster_configuration *cluster_configuration(const struct cluster *cluster) {
    return cluster->route.configuration;
}

uint8_t cluster_format_level(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    return configuration == NULL ? FORMAT_LEVEL_RUNNING_MIN : configuration->format_level;
}

uint64_t cluster_timestamp_seen(const struct cluster *cluster) { return cluster->timestamp_seen; }

uint32_t cluster_incarnation(const struct cluster *cluster) { return cluster->incarnation; }

bool cluster_incarnation_is_over(const struct cluster *cluster, uint32_t incarnation) {
    const struct cluster_configuration *configuration = cluster_configuration(cluster);
    return configuration != NULL && configuration_has_ended(configuration, incarnation);
}

bool cluster_node_has_died(const struct cluster *cluster, uint16_t node, uint32_t incarnation) {
    const struct configuration_node *now =
        configuration_node_find(cluster_configuration(cluster), node);
    return now != NULL && (!now->is_live || now->incarnation != incarnation);
}

uint32_t cluster_batch_rows(const struct cluster *cluster, uint32_t usual_rows) {
    uint32_t rows = cluster->options.batch_rows;
    return rows == 0 ? usual_rows : MIN(rows, usual_rows);
}

uint16_t cluster_shard_of_key(const struct cluster *cluster, const struct table *table,
                              struct slice key) {
    const struct route_map *map = route_map_of(&cluster->route, table);
    return map
        ->shards[map->place_of_bucket[shard_key_bucket_of_primary(table->partition_key, key)]];
}

void cluster_describe(const struct cluster *cluster, struct json_builder *json) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    json_add_text(json, "role", "sql");
    json_add_number(json, "node", cluster->options.node);
    json_add_number(json, "incarnation", cluster->incarnation);
    json_add_bool(json, "ready", cluster_is_ready(cluster));
    json_add_bool(json, "cut_off", cluster->reach.cut_off_since_us != UINT64_MAX);
    struct cluster_reason obstacle;
    if (!cluster_reaches_all_data(cluster, &obstacle))
        json_add_text(json, "obstacle", obstacle.text);
    json_add_number(json, "revision", configuration == NULL ? 0 : configuration->revision);
    json_add_number(json, "schema_version",
                    cluster->schemas.newest == NULL ? 0 : cluster->schemas.newest->version);
    json_add_number(json, "open_transactions", cluster->low_watermark.open_count);
    json_add_number(json, "commits", cluster->commit_count);
    json_add_number(json, "recent_write_commits",
                    recent_commits_count(&cluster->recent_commits, cluster->now_us));
    json_add_number(json, "aborts", cluster->abort_count);
    json_add_number(json, "reclaimed_transactions", cluster->claims.reclaimed_count);
    json_add_number(json, "lost_transactions", cluster->claims.lost_count);
    struct json_builder commit_times = json_build_object(json->arena);
    json_add_histogram(&commit_times, "with_write", &cluster->with_write_commits);
    json_add_histogram(&commit_times, "one_shard", &cluster->one_shard_commits);
    json_add_histogram(&commit_times, "two_phase", &cluster->two_phase_commits);
    json_add(json, "commit_times", &commit_times.value);
    json_add_number(json, "requests", cluster->request_count);
    json_add_number(json, "row_cache_bytes", cluster->row_cache_bytes);
    json_add_number(json, "cached_reads", cluster->cached_read_count);
    json_add_number(json, "deferred_writes", cluster->deferred_write_count);
    json_add_number(json, "aborts_with_write", cluster->write_commit_abort_count);
    json_add_number(json, "reroutes", cluster->reroute_count);
    json_add_number(json, "table_copy_bytes", cluster->table_copies.bytes);
    json_add_number(json, "table_copy_loads", cluster->table_copies.load_count);
    json_add_number(json, "nearest_snapshots_shared", cluster->nearest.shared_count);
    json_add_number(json, "nearest_snapshots_missed", cluster->nearest.missed_count);
    database_quota_describe(cluster, json);
}
