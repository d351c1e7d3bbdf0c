/* system/clock.c: the timestamp oracle. It hands out snapshots to SQL daemons. Other shards get
 * floors (lower bounds for commit timestamps) and the fence (the count of failovers) (T1, T4, T9).
 *
 *     | handed out | counter .. reserved_below (confirmed) | .. requested_below (appended)
 *
 * As in Percolator (Peng and Dabek, OSDI 2010), the oracle reserves a range of values in its log
 * and serves requests from memory. It reserves the next range when half of the current one is left,
 * so requests normally do not wait for the log.
 *
 *   (CLOCK-1) The snapshot counter rises at least once in FLOORS_PER_TICK floors, even if no
 *       snapshot is taken. Commits with equal timestamps are therefore close to each other in their
 *       shard's log (VERSION-5).
 *   (CLOCK-2) No snapshot is handed out from COUNTER_END on, which takes 2,000 years to reach at a
 *       million snapshots per second. The remaining values suffice for all failovers and floors.
 *   (CLOCK-3) All SNAPSHOT requests of one event loop iteration get one value, which is taken after
 *       the last of them has arrived (N6). A later request must not get it, because a commit above
 *       it may have been acknowledged by then. A sole SQL daemon batches its requests itself, and
 *       does not wait.
 *   (CLOCK-4) With a binlog, every floor is a new value above all earlier timestamps (S1). A commit
 *       of the system shard itself may take one beyond the confirmed range. That is safe, because
 *       its record follows the record that reserves the next range.
 */
#include "base/planted.h"
#include "storage/system/private.h"

#define COUNTER_RANGE   ((uint64_t)1 << 20)
#define COUNTER_END     (TIMESTAMP_MAX - TIMESTAMP_MAX / 16)
#define FLOORS_PER_TICK 65536
#define CLOCK_WAITS_MAX 65536
/* While transactions commit, the counter is logged with the wall time at this interval. The binlog
 * derives its commit times from those records (S6). */
#define WALL_TIME_US 10000

/* A request for a value of the snapshot counter. It waits for the end of the event loop's
 * iteration, or until the log record that reserves the next range of values is replicated. */
struct clock_wait {
    struct list_link link;
    struct message message;
    struct arena copy_arena; /* holds the slices of `message` */
};

static void clock_wait_end(struct system_clock *clock, struct clock_wait *wait) {
    list_remove(&wait->link);
    arena_close(&wait->copy_arena);
    pool_give(&clock->waits, wait);
}

void clock_open(struct system_clock *clock, struct chunk_source *source) {
    CHECK(source != NULL);
    clock->counter = clock->reserved_below = clock->requested_below = 1;
    pool_open(&clock->waits, source, sizeof(struct clock_wait), CLOCK_WAITS_MAX);
    list_open(&clock->waiting);
}

void clock_close(struct system_clock *clock) {
    LIST_EACH(link, &clock->waiting)
    clock_wait_end(clock, CONTAINER_OF(link, struct clock_wait, link));
    pool_abandon(&clock->waits);
}

void clock_apply(struct system_clock *clock, uint64_t reserved_below, uint64_t fence_count) {
    clock->reserved_below = MAX(clock->reserved_below, reserved_below);
    clock->requested_below = MAX(clock->requested_below, clock->reserved_below);
    clock->fence_count = MAX(clock->fence_count, fence_count);
}

void clock_item(const struct system_clock *clock, struct buffer *items) {
    struct item counter = {.kind = ITEM_COUNTER,
                           .counter = {clock->reserved_below, clock->fence_count}};
    item_append(items, &counter);
}

void clock_forget(struct system_clock *clock) {
    CHECK(!clock->is_serving);
    clock->counter = clock->reserved_below = clock->requested_below = 1;
}

static uint64_t clock_fence(const struct shard *shard) {
    return (uint64_t)shard->term << 32 | shard->system->clock.fence_count;
}

static void clock_reserve(struct shard *shard, struct effects *out) {
    CHECK(shard_leads(shard));
    struct system_clock *clock = &shard->system->clock;
    if (list_holds(&clock->waiter.link)) return; /* only one reservation is in progress at a time */
    clock->requested_below = clock->counter + COUNTER_RANGE;
    struct record record = {.kind = RECORD_COUNTER,
                            .counter = {clock->requested_below, clock->fence_count}};
    replica_append(shard, &record, out);
    shard_wait_for_log(shard, &clock->waiter, WAITER_COUNTER);
}

static bool clock_has_range(const struct system_clock *clock) {
    return clock->is_serving && clock->counter + 1 < clock->reserved_below;
}

static void clock_reserve_ahead(struct shard *shard, struct effects *out) {
    const struct system_clock *clock = &shard->system->clock;
    if (clock->is_serving && clock->counter + COUNTER_RANGE / 2 > clock->reserved_below)
        clock_reserve(shard, out);
}

/* Returns a new, higher lower bound for a commit timestamp, as the binlog's order requires
 * (CLOCK-4). It logs the wall time first if that is due, so that a commit after an idle period does
 * not get a stale time (LOG-FEED-4). */
static uint64_t clock_floor_for_binlog(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    clock_reserve_ahead(shard, out);
    bool is_time_due = shard->store->now_us >= clock->wall_time_due_us;
    /* Tests inject these bugs. Misordering tied commits shows only if the counter stands still. */
    if (is_time_due || !(PLANTED(EQUAL_FLOORS) || PLANTED(TIES_BY_ID))) clock->counter++;
    clock->floor_last = clock->counter;
    horizon_on_time(shard);
    if (!is_time_due) return clock->counter;
    clock->wall_time_due_us = shard->store->now_us + WALL_TIME_US;
    struct record record = {.kind = RECORD_BINLOG,
                            .binlog = {shard->binlog.appended.binlog_id, BINLOG_STEP_CLOCK,
                                       clock->counter, store_wall_us(shard->store)}};
    replica_append(shard, &record, out);
    return clock->counter;
}

uint64_t clock_floor(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    CHECK(clock->is_serving);
    past_note_commit(shard);
    if (shard_has_binlog(shard)) return clock_floor_for_binlog(shard, out);
    if (past_awaits_commit(&shard->system->past)) { /* H4 */
        clock_reserve_ahead(shard, out);
        clock->counter++;
        horizon_on_time(shard);
    }
    clock->floor_last = clock->counter;
    if (++clock->floor_count < FLOORS_PER_TICK) return clock->counter;
    clock_reserve_ahead(shard, out);
    if (!clock_has_range(clock)) return clock->counter;
    clock->floor_count = 0;
    /* Raise the counter once in FLOORS_PER_TICK calls even if no snapshot is taken, so that commits
     * with equal timestamps stay close in the log (CLOCK-1). */
    clock->counter++;
    horizon_on_time(shard);
    return clock->counter;
}

uint64_t clock_snapshot(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    clock_reserve_ahead(shard, out);
    if (!clock_has_range(clock)) return 0;
    uint64_t snapshot = clock->counter++;
    horizon_on_time(shard);
    return snapshot;
}

uint64_t clock_fresh(struct shard *shard, struct effects *out) {
    /* In the binlog, a schema change must follow every commit that precedes it (S5). */
    if (shard_has_binlog(shard)) (void)clock_floor_for_binlog(shard, out);
    uint64_t fresh = clock_snapshot(shard, out);
    if (fresh != 0) shard->system->clock.floor_last = fresh;
    past_note_commit(shard);
    return fresh;
}

void clock_take_over(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    CHECK(!clock->is_serving);
    clock->counter = MAX(MAX(clock->reserved_below, shard->times.max_commit_timestamp + 1),
                         MAX(shard->times.max_read_timestamp + 1, (uint64_t)1));
    clock->counter = MAX(clock->counter, shard->store->timestamp_floor + 1);
    clock->fence_count = 0;
    clock_reserve(shard, out);
}

void clock_step_down(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    clock->is_serving = false;
    if (list_holds(&clock->waiter.link)) list_remove(&clock->waiter.link);
    LIST_EACH(link, &clock->waiting) {
        struct clock_wait *wait = CONTAINER_OF(link, struct clock_wait, link);
        shard_refuse(shard, &wait->message, STATUS_WRONG_PRIMARY, out);
        clock_wait_end(clock, wait);
    }
}

static uint64_t clock_take_snapshot(struct system_clock *clock) {
    if (clock->shared_snapshot == 0) clock->shared_snapshot = clock->counter++;
    return clock->shared_snapshot;
}

/* Ends the batch of requests that share a snapshot (CLOCK-3). The bug that tests can inject lets
 * later requests have it too, until the GC horizon moves past it. */
static void clock_end_sharing(struct shard *shard) {
    struct system_shard *system = shard->system;
    if (!PLANTED(REUSE_SNAPSHOT) || system->horizon.published >= system->clock.shared_snapshot)
        system->clock.shared_snapshot = 0;
}

/* Asks the primaries to send a read index for the snapshot to the backups that the SQL daemon will
 * read at, so that the index travels together with the snapshot (T17). */
static void clock_request_read_indexes(struct shard *shard, struct slice backups, uint64_t snapshot,
                                       struct effects *out) {
    struct reader list = reader_of(backups);
    for (uint32_t i = 0; i < SNAPSHOT_BACKUPS_MAX && reader_left(&list) >= 4; i++) {
        const uint16_t shard_id = reader_u16(&list), backup = reader_u16(&list);
        const uint16_t primary = store_primary_of(shard->store, shard_id);
        if (primary == 0 || backup == 0) continue;
        struct message *request = shard_message(shard, MESSAGE_READ_INDEX, primary, shard_id, out);
        request->header.fence = clock_fence(shard);
        request->read_index = (struct read_index){.snapshot = snapshot, .for_node = backup};
    }
}

static void clock_on_snapshot(struct shard *shard, const struct message *message,
                              struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    CHECK(clock->is_serving);
    if (horizon_is_forgotten(shard, message)) return;
    if (clock->counter >= COUNTER_END) { /* the counter is exhausted (CLOCK-2) */
        shard_refuse(shard, message, STATUS_OUT_OF_RANGE, out);
        return;
    }
    struct message answer;
    shard_answer_open(shard, message, MESSAGE_SNAPSHOT_REPLY, &answer);
    uint64_t snapshot = clock_take_snapshot(clock);
    if (message->snapshot.wants_floor) {
        past_note_commit(shard);
        /* The snapshot is a valid floor too, unless no two floors may be equal. */
        if (shard_has_binlog(shard) || past_awaits_commit(&shard->system->past))
            answer.header.timestamp_seen = clock_floor(shard, out);
    }
    answer.snapshot_reply = (struct snapshot_reply){
        .status = STATUS_OK, .snapshot = snapshot, .fence = clock_fence(shard)};
    answer.snapshot_reply.time_us =
        node_clock_earliest_us(&shard->store->clock, shard->store->now_us);
    answer.snapshot_reply.changes =
        table_changes_report(shard, message->snapshot.copies, snapshot, out->arena);
    answer.header.fence = clock_fence(shard);
    answer.header.timestamp_seen = MAX(answer.header.timestamp_seen, snapshot);
    horizon_note_given(shard, message, snapshot);
    if (message->snapshot.backups.size > 0)
        clock_request_read_indexes(shard, message->snapshot.backups, snapshot, out);
    /* No timestamp exceeds the true counter (T3), so a higher one shows that the lease rests on a
     * wrong clock. A daemon thus always sees its own commits, which an index backfill needs
     * (V14). */
    const bool is_outdated = message->header.timestamp_seen > clock->counter;
    leader_check_answer(shard, &answer, is_outdated ? ANSWER_AFTER_CHECK : ANSWER_UNDER_LEASE, out);
}

/* Answers another shard with the snapshot counter and the fence, the cluster's count of failovers.
 * A FETCH wants the counter as a lower bound for commit timestamps. A FENCE comes from a new
 * primary, and also raises the fence. */
static void clock_on_fence(struct shard *shard, const struct message *message,
                           struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    CHECK(clock->is_serving);
    bool is_fence = message->header.kind == MESSAGE_FENCE;
    if (is_fence) clock->fence_count++;
    struct message answer;
    shard_answer_open(shard, message, MESSAGE_FENCED, &answer);
    answer.header.shard = is_fence ? message->fence.from_shard : message->fetch.from_shard;
    answer.header.term = 0; /* the system shard's term means nothing to the receiving shard */
    /* A new primary (FENCE) uses the value as its max read timestamp, so the counter must move past
     * it, as it does for a snapshot. A lower bound for commit timestamps (FETCH) may equal the
     * counter, so it needs no increment. */
    uint64_t counter = is_fence ? clock->counter++ : clock_floor(shard, out);
    answer.fenced = (struct fenced){STATUS_OK, counter, clock_fence(shard)};
    times_raise_fence(&shard->times, clock_fence(shard));
    /* A shard asks for the counter to protect the snapshots that another one has served. Only a
     * daemon's floor may rest on a clock. */
    const bool is_floor = answer.header.shard == 0;
    leader_check_answer(shard, &answer, is_floor ? ANSWER_UNDER_LEASE : ANSWER_AFTER_CHECK, out);
}

static void clock_give(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(clock_has_range(&shard->system->clock));
    if (message->header.kind == MESSAGE_SNAPSHOT)
        clock_on_snapshot(shard, message, out);
    else
        clock_on_fence(shard, message, out);
    horizon_on_time(shard);
}

void clock_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    bool has_range = clock_has_range(clock);
    clock_reserve_ahead(shard, out);
    bool is_snapshot = message->header.kind == MESSAGE_SNAPSHOT;
    if (has_range && !(is_snapshot && shard->system->horizon.daemon_count > 1)) {
        clock_give(shard, message, out);
        clock_end_sharing(shard);
        return;
    }
    struct clock_wait *wait = pool_take(&clock->waits);
    if (wait == NULL) {
        shard_refuse(shard, message, STATUS_BUSY, out);
        return;
    }
    wait->message = *message;
    arena_open(&wait->copy_arena, shard->system->source, 0);
    if (is_snapshot && message->snapshot.copies.size + message->snapshot.backups.size > 0) {
        struct slice copies = slice_part(message->snapshot.copies, 0, SNAPSHOT_COPIES_MAX * 8);
        wait->message.snapshot.copies = arena_copy(&wait->copy_arena, copies);
        struct slice backups = slice_part(message->snapshot.backups, 0, SNAPSHOT_BACKUPS_MAX * 4);
        wait->message.snapshot.backups = arena_copy(&wait->copy_arena, backups);
    }
    list_push_last(&clock->waiting, &wait->link);
    store_want_turn_end(shard->store);
}

void clock_begin(struct shard *shard) {
    struct system_clock *clock = &shard->system->clock;
    CHECK(!clock->is_serving);
    clock->is_serving = true;
    /* The previous primary may have served reads at any snapshot up to the counter. Raising the max
     * read timestamp to it makes all new commits invisible to those snapshots (T9). */
    times_raise_max_read(&shard->times, clock->counter);
    clock->begun_at = shard->times.max_read_timestamp;
    clock->counter = clock->floor_last = shard->times.max_read_timestamp + 1;
    clock->shared_snapshot = 0;
    times_raise_fence(&shard->times, clock_fence(shard));
}

void clock_serve_waiting(struct shard *shard, struct effects *out) {
    struct system_clock *clock = &shard->system->clock;
    LIST_EACH(link, &clock->waiting) {
        if (!clock_has_range(clock)) break;
        struct clock_wait *wait = CONTAINER_OF(link, struct clock_wait, link);
        clock_give(shard, &wait->message, out);
        clock_wait_end(clock, wait);
    }
    clock_end_sharing(shard);
}
