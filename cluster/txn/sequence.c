/* sequence.c: allocates AUTO_INCREMENT values and hidden row ids from the system shard (X11).
 *
 * The system shard owns each counter (storage/system/sequence.c). By default a daemon requests
 * exactly the values that its waiting statements need. Values therefore rise across connections and
 * daemons, so a statement that starts after another has ended gets larger values.
 *
 * The demand of one statement is called an allocation. One request carries all waiting allocations
 * of a counter. If the request is lost, they are queued again.
 *
 *   (SEQUENCE-1) A counter has one request in flight. An allocation joins that request only in the
 *       turn of the event loop that sends it, because the reply to an earlier request may be older
 *       than the statement.
 *   (SEQUENCE-2) An explicit value raises the counter above itself. The value 2^64 - 1 is never
 *       granted, and a counter that has reached it is exhausted.
 *   (SEQUENCE-3) A counter's name is the table's id, with a bit for each other kind than
 *       AUTO_INCREMENT. A partition that is filled as a table of its own uses the counters of its
 *       table.
 *   (SEQUENCE-4) The rest of a cached range is kept if the next range follows it directly, so the
 *       values of a single daemon have no gaps.
 *   (SEQUENCE-5) A daemon caches ranges in two cases. The table may request it with AUTO_ID_CACHE,
 *       which gives up the order between daemons. Or the daemon is the only one in the cluster, so
 *       that a cache cannot disturb the order. It discards its ranges when a second daemon appears.
 *       The new daemon may receive the configuration first, so it announces itself before its first
 *       allocation. Only the order depends on that announcement, and never uniqueness, so the new
 *       daemon waits at most ANNOUNCE_TIMEOUT_MS for a reply.
 *   (SEQUENCE-6) The counters of a table that predates the loss of a node group may be lost too
 *       (R16). Before a daemon first uses one, it reads it, and raises it above the table's rows if
 *       it is still 1. Nothing else changes it before that, so any other value is above the rows.
 *   (SEQUENCE-7) A crash skips the cached values, and those that the system shard has reserved.
 *       Each of the two is therefore at most a small share of the column's range. A daemon that
 *       exits in order returns both.
 */
#include "cluster/txn/sequence.h"

#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/counters.h"
#include "cluster/monitor/tables.h"
#include "cluster/rpc/refusal.h"
#include "cluster/rpc/sql_peer.h"
#include "cluster/temp_table/temp_table.h"
#include "cluster/txn/txn.h"

#define RANGE_MIN           16
#define RANGE_MAX           4096
#define RANGE_SHARES        1024 /* SEQUENCE-7 */
#define RETRY_US            20000
#define ANNOUNCE_TIMEOUT_MS 1000
/* This many counters are examined for reuse before a new one is allocated. */
#define SWEEP_COUNT     4
#define PREPARE_WAIT_MS 50000 /* The scan for SEQUENCE-6 may meet prepared rows (T7). */
#define SEQUENCE_LAST   UINT64_MAX

struct counter {
    uint32_t name;
    /* The intact_table_id_min under which the counter was last found above the rows. */
    uint32_t checked_for;
    uint32_t user_count; /* The number of fibers that wait for the counter. */
    /* The table's AUTO_ID_CACHE option when the cached range was requested. */
    uint32_t auto_id_cache;
    /* The values from next to end - 1 are cached. The system shard's counter is at least `end`. */
    uint64_t next, end;
    /* The number of values to fetch and cache next time if this is the only SQL daemon. It doubles
     * up to RANGE_MAX. */
    uint64_t range_size;
    uint64_t spare_max; /* The most values that may be cached, or reserved (SEQUENCE-7). */
    struct list waiting, requested;
    struct rpc rpc;
    /* The request in flight may fetch more values than the waiting statements need, and the rest
     * may be cached. */
    bool is_range_requested;
    /* The SEQUENCE message while it is unsent, so that more statements can join it. It is valid
     * only during the event loop iteration request_turn. */
    struct message *request;
    uint64_t request_turn;
    /* The total number of values that the statements in the `requested` list need. */
    uint64_t requested_count;
};

enum allocation_state {
    ALLOCATION_IDLE,
    ALLOCATION_QUEUED,
    ALLOCATION_GRANTED,
    ALLOCATION_REFUSED
};

/* A statement's demand for `count` consecutive values, of which none is below `at_least`. */
struct allocation {
    struct list_link link;
    struct waiter *waiter;
    enum allocation_state state;
    /* The statement's fiber is suspended and must be woken when the allocation ends. A running
     * fiber is not woken, because that would cut its next wait short. */
    bool is_suspended;
    uint64_t count, at_least;
    uint64_t timeout_us; /* If it is not 0, it also ends the wait for a request in flight. */
    uint64_t first;      /* The first value, once the allocation is granted. */
    enum status refusal; /* The error, if the allocation is refused. */
};

/* ---- counters ---- */

/* Returns the number by which the system shard identifies a table's counter (SEQUENCE-3). */
static uint32_t sequence_name(const struct table *table, enum sequence_kind kind) {
    const struct table_definition *own = table->definition;
    uint32_t id = (uint32_t)(own->base_table_id != 0 ? own->base_table_id : own->id);
    CHECK((id & SEQUENCE_KIND_BITS) == 0);
    switch (kind) {
    case SEQUENCE_AUTO_INCREMENT: return id;
    case SEQUENCE_ROW_ID: return id | SEQUENCE_ROW_ID_BIT;
    case SEQUENCE_VIOLATION: return id | SEQUENCE_VIOLATION_BIT;
    }
    UNREACHABLE();
}

static void counter_drop_range(struct counter *counter) {
    counter->next = counter->end;
    counter->is_range_requested = false;
}

/* Returns memory for a counter. It reuses the counter of a dropped table if it finds one, so that
 * creating and dropping tables does not leak memory. */
static struct counter *counter_allocate(struct cluster *cluster) {
    struct sequences *sequences = &cluster->sequences;
    for (uint32_t i = 0; i < SWEEP_COUNT; i++) {
        struct counter *counter = map_next(&sequences->counters, &sequences->sweep_cursor, NULL);
        if (counter == NULL) {
            sequences->sweep_cursor = 0;
            continue;
        }
        if (counter->user_count > 0 || counter->rpc.state == RPC_SENT) continue;
        uint32_t table_id = counter->name & ~SEQUENCE_KIND_BITS;
        if (schema_table_by_id(cluster->schemas.newest, table_id) == NULL)
            return map_remove(&sequences->counters, counter->name);
    }
    return arena_new(&cluster->cluster_arena, struct counter);
}

static struct counter *counter_of(struct cluster *cluster, const struct table *table,
                                  enum sequence_kind kind) {
    uint32_t name = sequence_name(table, kind);
    struct counter *counter = map_find(&cluster->sequences.counters, name);
    if (counter == NULL) {
        counter = counter_allocate(cluster);
        *counter =
            (struct counter){.name = name, .range_size = RANGE_MIN, .rpc.owner = RPC_OF_SEQUENCE};
        list_open(&counter->waiting);
        list_open(&counter->requested);
        map_put(&cluster->sequences.counters, name, counter);
    }
    if (counter->auto_id_cache != table->definition->auto_id_cache) {
        counter->auto_id_cache = table->definition->auto_id_cache;
        counter_drop_range(counter);
    }
    counter->spare_max = UINT32_MAX;
    const int32_t column = table_auto_increment_column(table->definition);
    if (kind == SEQUENCE_AUTO_INCREMENT && column >= 0) {
        const struct column_type *type = &table->definition->columns[column].type;
        if (column_kind_is_integer(type->kind))
            counter->spare_max = column_type_int_max(type) / RANGE_SHARES;
    }
    return counter;
}

/* Returns how many values a request should fetch at least, or 0 for no cache (SEQUENCE-5). */
static uint64_t counter_cache_size(const struct cluster *cluster, const struct counter *counter) {
    /* Each violation must reach the system shard, where ALTER TABLE looks for it. */
    if ((counter->name & SEQUENCE_VIOLATION_BIT) != 0) return 0;
    uint64_t size = counter->auto_id_cache > 1 ? counter->auto_id_cache : 0;
    if (counter->auto_id_cache == 0 &&
        (cluster->sequences.is_only_daemon || PLANTED(CACHE_ALL_IDS)))
        size = counter->range_size;
    return MIN(size, counter->spare_max);
}

/* Grants the allocation from the counter's cached values. Returns false if they do not suffice. */
static bool counter_grant(struct counter *counter, struct allocation *allocation) {
    uint64_t first = MAX(counter->next, allocation->at_least);
    if (first > counter->end || counter->end - first < allocation->count) return false;
    allocation->first = first;
    allocation->state = ALLOCATION_GRANTED;
    counter->next = first + allocation->count;
    return true;
}

/* ---- requests ---- */

static void request_add(const struct cluster *cluster, struct counter *counter,
                        struct allocation *allocation) {
    struct sequence *request = &counter->request->sequence;
    counter->requested_count += allocation->count;
    request->count = counter->requested_count;
    request->at_least = MAX(request->at_least, allocation->at_least);
    if (counter->is_range_requested && request->count > 0)
        request->count = MAX(request->count, counter_cache_size(cluster, counter));
    list_push_last(&counter->requested, &allocation->link);
}

static void allocation_end(struct allocation *allocation, enum allocation_state state) {
    list_remove(&allocation->link);
    allocation->state = state;
    if (allocation->is_suspended) waiter_wake(allocation->waiter);
}

/* Hands statements' unfulfilled demands for values back to their fibers, which queue them again
 * after a delay. */
static void allocations_return(struct list *allocations) {
    LIST_EACH(link, allocations)
    allocation_end(CONTAINER_OF(link, struct allocation, link), ALLOCATION_IDLE);
}

static void request_send(struct cluster *cluster, struct counter *counter) {
    if (list_is_empty(&counter->waiting)) return;
    counter->request = rpc_to_shard(cluster, &counter->rpc, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    counter->request->sequence = (struct sequence){.table_id = counter->name};
    if (cluster_format_level(cluster) >= FORMAT_LEVEL_0_12)
        counter->request->sequence.spare_below = counter->spare_max + 1;
    counter->request_turn = cluster->sequences.turn;
    counter->requested_count = 0;
    counter->is_range_requested = counter_cache_size(cluster, counter) > 0;
    leader_checks_begin(cluster, &counter->rpc, counter->request);
    for (struct list_link *link; (link = list_pop_first(&counter->waiting)) != NULL;)
        request_add(cluster, counter, CONTAINER_OF(link, struct allocation, link));
    if (counter->rpc.state == RPC_LOST) allocations_return(&counter->requested);
}

static void allocations_refuse(struct list *allocations, enum status refusal) {
    LIST_EACH(link, allocations) {
        struct allocation *allocation = CONTAINER_OF(link, struct allocation, link);
        allocation->refusal = refusal;
        allocation_end(allocation, ALLOCATION_REFUSED);
    }
}

static void allocations_grant(struct counter *counter, struct list *allocations) {
    LIST_EACH(link, allocations) {
        struct allocation *allocation = CONTAINER_OF(link, struct allocation, link);
        if (counter_grant(counter, allocation)) allocation_end(allocation, ALLOCATION_GRANTED);
    }
}

static void counter_on_reply(struct counter *counter, const struct sequence_reply *sequence_reply) {
    /* Keep the cached values only if the new range continues them (SEQUENCE-4). */
    if (sequence_reply->first != counter->end) counter->next = sequence_reply->first;
    counter->end =
        sequence_reply->first + MIN(sequence_reply->count, SEQUENCE_LAST - sequence_reply->first);
    allocations_grant(counter, &counter->requested);
    if (counter->end == SEQUENCE_LAST) allocations_refuse(&counter->requested, STATUS_OUT_OF_RANGE);
    /* One statement's explicit AUTO_INCREMENT value may have skipped values that another statement
     * in the same request needed. Queue the demands that are still unfulfilled for the next
     * request. */
    list_append(&counter->waiting, &counter->requested);
    if (!counter->is_range_requested) {
        counter_drop_range(counter);
    } else if (sequence_reply->count > 0) {
        counter->range_size = MIN(2 * counter->range_size, (uint64_t)RANGE_MAX);
        allocations_grant(counter, &counter->waiting);
    }
}

void sequences_on_answer(struct cluster *cluster, struct rpc *rpc) {
    struct counter *counter = CONTAINER_OF(rpc, struct counter, rpc);
    enum status status = rpc->state == RPC_ANSWERED ? rpc_status(rpc) : STATUS_UNAVAILABLE;
    if (status == STATUS_OK && rpc->answer.header.kind == MESSAGE_SEQUENCE_REPLY) {
        counter_on_reply(counter, &rpc->answer.sequence_reply);
    } else if (status != STATUS_OK && refusal_is_taken(status)) {
        allocations_refuse(&counter->requested, status);
    } else {
        allocations_return(&counter->requested);
        allocations_return(&counter->waiting);
    }
    request_send(cluster, counter);
}

/* ---- an orderly exit (SEQUENCE-7) ---- */

void cluster_sequences_return(struct cluster *cluster) {
    if (!cluster_is_ready(cluster) || cluster_format_level(cluster) < FORMAT_LEVEL_0_12) return;
    uint64_t cursor = 0;
    for (struct counter *counter;
         (counter = map_next(&cluster->sequences.counters, &cursor, NULL)) != NULL;) {
        if (counter->end <= 1 || counter->rpc.state == RPC_SENT) continue;
        rpc_to_shard(cluster, &counter->rpc, MESSAGE_SEQUENCE, SHARD_SYSTEM)->sequence =
            (struct sequence){.table_id = counter->name,
                              .unused_first = counter->next,
                              .unused_end = counter->end};
        counter->request_turn = UINT64_MAX; /* No allocation may join this request. */
        counter_drop_range(counter);
    }
}

bool cluster_sequences_are_idle(const struct cluster *cluster) {
    uint64_t cursor = 0;
    for (const struct counter *counter;
         (counter = map_next(&cluster->sequences.counters, &cursor, NULL)) != NULL;)
        if (counter->rpc.state == RPC_SENT) return false;
    return true;
}

/* ---- other SQL daemons (SEQUENCE-5) ---- */

static bool is_live_member(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    const struct configuration_node *own =
        configuration == NULL ? NULL
                              : configuration_node_find(configuration, cluster->options.node);
    return own != NULL && own->is_live;
}

void sequences_on_configuration(struct cluster *cluster) {
    struct sequences *sequences = &cluster->sequences;
    bool was_only_daemon = sequences->is_only_daemon;
    sequences->is_only_daemon =
        is_live_member(cluster) && !sql_peer_is_any(cluster) &&
        cluster->route.configuration->revision >= sequences->shared_revision;
    if (!was_only_daemon || sequences->is_only_daemon) return;
    uint64_t cursor = 0;
    for (struct counter *counter;
         (counter = map_next(&sequences->counters, &cursor, NULL)) != NULL;)
        if (counter->auto_id_cache == 0) counter_drop_range(counter);
}

void sequences_on_announcement(struct cluster *cluster, struct slice text) {
    struct reader reader = reader_of(text);
    uint64_t revision = reader_u64(&reader);
    cluster->sequences.shared_revision = MAX(cluster->sequences.shared_revision, revision);
    sequences_on_configuration(cluster);
}

/* Tells the other SQL daemons to discard their cached AUTO_INCREMENT values, so that values rise
 * across daemons. It does so once after each registration of this daemon (SEQUENCE-5). */
static enum status announce(struct cluster *cluster, struct waiter *waiter) {
    if (cluster->sequences.has_announced || !is_live_member(cluster)) return STATUS_OK;
    uint32_t incarnation = cluster->incarnation;
    uint8_t revision[sizeof(uint64_t)];
    store_le64(revision, cluster->route.configuration->revision);
    const struct peer_query_spec spec = {.topic = SEQUENCE_TOPIC,
                                         .text = slice_of(revision, sizeof revision),
                                         .timeout_ms = ANNOUNCE_TIMEOUT_MS};
    struct peer_query_answers answers;
    struct call_arena *call = call_arena_take(cluster);
    enum status status = cluster_wait_sql_peers(cluster, waiter, ANNOUNCE_TIMEOUT_MS);
    if (status == STATUS_OK)
        status = cluster_query_peers(cluster, waiter, &spec, &call->arena, &answers);
    call_arena_give(cluster, call);
    if (status == STATUS_OK && cluster->incarnation == incarnation)
        cluster->sequences.has_announced = true;
    return status;
}

void sequences_forget(struct cluster *cluster) {
    struct sequences *sequences = &cluster->sequences;
    sequences->has_announced = sequences->is_only_daemon = false;
    uint64_t cursor = 0;
    struct counter *counter;
    while ((counter = map_next(&sequences->counters, &cursor, NULL)) != NULL) {
        counter_drop_range(counter);
        counter->next = counter->end = 0; /* The system shard may have lost the counter. */
        rpc_forget(cluster, &counter->rpc);
        allocations_return(&counter->requested);
        allocations_return(&counter->waiting);
    }
}

/* ---- allocations ---- */

static void allocation_queue(struct cluster *cluster, struct counter *counter,
                             struct allocation *allocation) {
    allocation->state = ALLOCATION_QUEUED;
    bool is_in_flight = counter->rpc.state == RPC_SENT;
    /* Join the request only if it has not been sent yet (SEQUENCE-1). */
    if (is_in_flight && counter->request_turn == cluster->sequences.turn) {
        request_add(cluster, counter, allocation);
        return;
    }
    list_push_last(&counter->waiting, &allocation->link);
    if (!is_in_flight) request_send(cluster, counter);
}

/* Suspends the fiber while the allocation is queued, but not beyond until_us. */
static enum status allocation_suspend(struct allocation *allocation, uint64_t until_us) {
    struct waiter *waiter = allocation->waiter;
    const uint64_t deadline_before = waiter->deadline_us;
    enum status status = STATUS_OK;
    waiter->deadline_us = MIN(deadline_before, until_us);
    allocation->is_suspended = true;
    while (allocation->state == ALLOCATION_QUEUED && status == STATUS_OK) {
        if (waiter->now_us >= until_us)
            status = STATUS_UNAVAILABLE;
        else if (waiter_wait(waiter, WAIT_AUTO_INCREMENT) == WAIT_CANCELLED)
            status = STATUS_CANCELLED;
    }
    allocation->is_suspended = false;
    waiter->deadline_us = deadline_before;
    return status;
}

static uint32_t intact_table_id_min(const struct cluster *cluster) {
    const struct cluster_configuration *configuration = cluster->route.configuration;
    return configuration == NULL ? 0 : configuration->intact_table_id_min;
}

/* Queues the allocation and suspends the fiber until it is granted or fails. It retries lost
 * requests for up to its timeout, or else REQUEST_TIMEOUT_US. Returns ABORTED if a node group is
 * given up meanwhile (SEQUENCE-6). */
static enum status allocation_run(struct cluster *cluster, struct counter *counter,
                                  struct allocation *allocation) {
    const uint32_t intact = intact_table_id_min(cluster);
    enum status status = announce(cluster, allocation->waiter);
    const bool is_brief = allocation->timeout_us != 0;
    uint64_t until_us = cluster->now_us + (is_brief ? allocation->timeout_us
                                                    : cluster_scaled(cluster, REQUEST_TIMEOUT_US));
    while (status == STATUS_OK && allocation->state != ALLOCATION_GRANTED) {
        if (intact != intact_table_id_min(cluster)) return STATUS_ABORTED;
        const uint64_t sent_clock = allocation->waiter->round_trip_clock;
        allocation_queue(cluster, counter, allocation);
        status = allocation_suspend(allocation, is_brief ? until_us : UINT64_MAX);
        if (allocation->state == ALLOCATION_GRANTED)
            host_trips_on_shared_reply(cluster, allocation->waiter, sent_clock);
        if (allocation->state == ALLOCATION_REFUSED) status = allocation->refusal;
        if (allocation->state != ALLOCATION_IDLE || status != STATUS_OK) break;
        status = cluster->now_us >= until_us
                     ? STATUS_UNAVAILABLE
                     : cluster_wait_change(cluster, allocation->waiter, WAIT_FAILOVER,
                                           cluster->now_us + RETRY_US);
    }
    if (list_holds(&allocation->link)) list_remove(&allocation->link);
    return status;
}

/* Reads the largest value of the counter that a row has, in a transaction of its own. */
static enum status counter_read_used(struct cluster *cluster, const struct counter *counter,
                                     struct waiter *waiter, uint64_t *used_out) {
    struct schema *schema = schema_hold(cluster);
    const struct table *table = schema_table_by_id(schema, counter->name & ~SEQUENCE_KIND_BITS);
    const int32_t column = table == NULL ? -1
                           : (counter->name & SEQUENCE_ROW_ID_BIT) != 0
                               ? table_row_id_column(table->definition)
                               : table_auto_increment_column(table->definition);
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .kind = TXN_EXPLICIT,
                                        .access = TXN_READ_ONLY,
                                        .lock_wait_ms = PREPARE_WAIT_MS};
    struct txn *txn = txn_open(cluster, waiter, &options);
    uint64_t floor;
    txn_begin_statement(txn);
    *used_out = 0;
    const enum status status =
        column < 0 ? STATUS_OK : txn_read_largest(txn, table, (uint32_t)column, used_out);
    txn_rollback(txn, &floor);
    schema_release(cluster, schema);
    return status;
}

/* SEQUENCE-6 */
static enum status counter_restore(struct cluster *cluster, struct counter *counter,
                                   struct waiter *waiter) {
    const uint32_t intact = intact_table_id_min(cluster);
    if (counter->checked_for == intact || (counter->name & ~SEQUENCE_KIND_BITS) >= intact ||
        (counter->name & SEQUENCE_VIOLATION_BIT) != 0 || PLANTED(RESTART_COUNTERS))
        return STATUS_OK;
    struct allocation peek = {.waiter = waiter};
    uint64_t used = 0;
    enum status status = allocation_run(cluster, counter, &peek);
    if (status == STATUS_OK && peek.first <= 1)
        status = counter_read_used(cluster, counter, waiter, &used);
    struct allocation raise = {.waiter = waiter,
                               .at_least = used == SEQUENCE_LAST ? used : used + 1};
    if (status == STATUS_OK && used > 0) status = allocation_run(cluster, counter, &raise);
    if (status == STATUS_OK) counter->checked_for = intact;
    return status;
}

static enum status allocation_await(struct cluster *cluster, struct counter *counter,
                                    struct allocation *allocation) {
    counter->user_count++;
    /* An allocation with a timeout only reads the counter for a monitoring table. */
    enum status status = allocation->timeout_us != 0
                             ? STATUS_OK
                             : counter_restore(cluster, counter, allocation->waiter);
    if (status == STATUS_OK) status = allocation_run(cluster, counter, allocation);
    counter->user_count--;
    return status;
}

enum status cluster_sequence_next(struct cluster *cluster, struct waiter *waiter,
                                  const struct sequence_draw *draw, uint64_t *first_out) {
    if (table_is_temporary(draw->table)) return temp_sequence_next(draw, first_out);
    struct counter *counter = counter_of(cluster, draw->table, draw->kind);
    uint64_t at_least = draw->kind == SEQUENCE_ROW_ID ? 1 : draw->table->definition->auto_increment;
    struct allocation allocation = {.waiter = waiter, .count = draw->count, .at_least = at_least};
    enum status status = counter_grant(counter, &allocation)
                             ? STATUS_OK
                             : allocation_await(cluster, counter, &allocation);
    *first_out = allocation.first;
    return status;
}

bool cluster_sequence_is_cached(struct cluster *cluster, const struct table *table) {
    return counter_cache_size(cluster, counter_of(cluster, table, SEQUENCE_AUTO_INCREMENT)) > 0;
}

enum status cluster_sequence_raise(struct cluster *cluster, struct waiter *waiter,
                                   const struct table *table, uint64_t used) {
    if (table_is_temporary(table)) {
        temp_sequence_raise(table, used);
        return STATUS_OK;
    }
    struct counter *counter = counter_of(cluster, table, SEQUENCE_AUTO_INCREMENT);
    struct allocation allocation = {.waiter = waiter,
                                    .at_least = used == SEQUENCE_LAST ? used : used + 1};
    if (counter_grant(counter, &allocation)) return STATUS_OK;
    /* The explicit value is above all cached values, so discard them (SEQUENCE-2). */
    counter->next = counter->end;
    return allocation_await(cluster, counter, &allocation);
}

void cluster_sequence_forget(struct cluster *cluster, const struct table *table) {
    counter_drop_range(counter_of(cluster, table, SEQUENCE_AUTO_INCREMENT));
}

bool cluster_sequence_give_back(struct cluster *cluster, uint64_t table_id, uint64_t first,
                                uint64_t end) {
    struct counter *counter = map_find(&cluster->sequences.counters, table_id);
    if (counter == NULL || counter->next != end || !counter->is_range_requested ||
        counter->rpc.state == RPC_SENT)
        return false;
    counter->next = first;
    return true;
}

enum status cluster_sequence_peek(struct cluster *cluster, struct waiter *waiter,
                                  const struct table *table, uint64_t *next_out) {
    return cluster_sequence_peek_within(cluster, waiter, table, 0, next_out);
}

enum status cluster_sequence_peek_within(struct cluster *cluster, struct waiter *waiter,
                                         const struct table *table, uint64_t timeout_us,
                                         uint64_t *next_out) {
    if (table_is_temporary(table)) {
        *next_out = temp_table_of(table)->next_value;
        return STATUS_OK;
    }
    struct counter *counter = counter_of(cluster, table, SEQUENCE_AUTO_INCREMENT);
    struct allocation allocation = {
        .waiter = waiter, .timeout_us = timeout_us, .first = counter->next};
    enum status status =
        counter->next < counter->end ? STATUS_OK : allocation_await(cluster, counter, &allocation);
    *next_out = MAX(allocation.first, MAX(table->definition->auto_increment, 1u));
    return status;
}

enum status cluster_row_ids_raise(struct cluster *cluster, struct waiter *waiter,
                                  const struct table *table, uint64_t *next_io) {
    struct counter *counter = counter_of(cluster, table, SEQUENCE_ROW_ID);
    struct allocation allocation = {.waiter = waiter, .at_least = *next_io};
    counter_drop_range(counter);
    enum status status = allocation_await(cluster, counter, &allocation);
    *next_io = allocation.first;
    return status;
}

/* ---- violations of constraints that are being added (V12) ---- */

enum status txn_report_violation(struct txn *txn, const struct table *table) {
    struct cluster *cluster = txn->cluster;
    /* One report covers the statement, because the ALTER reads the counter after it has ended. */
    bool is_reported = txn->violated_table_id == table->definition->id &&
                       txn->violating_statement == txn->statement_first;
    if (is_reported || PLANTED(HIDE_VIOLATIONS)) return STATUS_OK;
    struct allocation allocation = {.waiter = txn->waiter, .count = 1};
    enum status status =
        allocation_await(cluster, counter_of(cluster, table, SEQUENCE_VIOLATION), &allocation);
    if (status != STATUS_OK) return status;
    txn->violated_table_id = table->definition->id;
    txn->violating_statement = txn->statement_first;
    return STATUS_OK;
}

enum status cluster_count_violations(struct cluster *cluster, struct waiter *waiter,
                                     const struct table *table, uint64_t *count_out) {
    struct allocation allocation = {.waiter = waiter};
    enum status status =
        allocation_await(cluster, counter_of(cluster, table, SEQUENCE_VIOLATION), &allocation);
    *count_out = allocation.first;
    return status;
}
