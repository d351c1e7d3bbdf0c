/* shard_service.c: a shard's work besides transactions: schema changes, statistics, the expiry of
 * transaction outcomes and garbage collection.
 *
 * The controller requests a schema change, and the shard logs it (V3) and replies when the record
 * is confirmed. For a backfill, it replies when this replica has filled the index. The controller
 * repeats its request after a failover, so a change that is already in force is answered with OK.
 * SCHEMA_AWAIT changes nothing and blocks no writer. It only asks whether the table's earlier
 * writers have finished.
 *
 * A new table definition waits for the transactions that have written to the table. The table is
 * closed to new writers meanwhile, so that the change does not starve. A blocked writer may hold a
 * lock in another shard that the earlier writers need, so the table reopens after a short time:
 *
 *     closed --(CLOSED_US)--> open --(the earlier writers have finished)--> closed ...
 *
 *   (SHARD-SERVICE-1) However long a transaction runs, it keeps new writers out for only CLOSED_US.
 *       That time doubles only after it has repeatedly been too short, so that the change succeeds
 *       eventually.
 *   (SHARD-SERVICE-2) Filling an index and freeing a table or a column are long work
 *       (storage/state/job.h). They go first while memory is short, because they may free some.
 *   (SHARD-SERVICE-3) A repeated request appends no second record. If the change is still under
 *       way, the request waits for it in place of the earlier one.
 */
#include "base/backoff.h"
#include "base/pause_point.h"
#include "storage/move/move.h"
#include "storage/replica/loan.h"
#include "storage/replica/replica.h"
#include "storage/report/cold_samples.h"
#include "storage/report/compare.h"
#include "storage/report/row_count.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"
#include "storage/txn/participant_spill.h"
#include "storage/txn/participant_stamp.h"
#include "storage/txn/run.h"

#define SCHEMA_WAITS_MAX   1024
#define FULL_DISK_PAUSE_US 100000u
#define WRITER_WAITS_MAX   128 /* twice the controller's limit of schema change jobs */
#define CLOSED_US          30000u
/* How often a schema change may close a table to new writers for CLOSED_US, before that time begins
 * to double. */
#define CLOSED_SHORT_COUNT   8
#define CLOSED_US_MAX        ((uint64_t)65536 * CLOSED_US)
#define GARBAGE_URGENT_SHARE 16 /* Collection speeds up when garbage exceeds 1/16 of the memory. */
/* After this long without clients, parked tombstones are flushed. */
#define IDLE_FLUSH_US 5000000u

struct schema_wait {
    struct list_link link; /* in schema_waiting */
    struct log_waiter waiter;
    struct message_header header;
    struct record_schema change; /* the requested change, without the table definition */
};

/* The progress of a schema change that waits for a table's writers. A version belongs to one schema
 * change job, so the waits of different jobs do not disturb each other. */
struct writer_wait {
    uint32_t version;
    uint32_t table_id; /* 0 for SCHEMA_AWAIT, where one wait covers all tables of the job */
    uint16_t round;
    uint32_t closed_count; /* how often the change has blocked new writers (SHARD-SERVICE-1) */
    uint64_t until_us;     /* when new writers are admitted again, or 0 if they are now */
    uint64_t opened_count; /* it waits only for the shard's first this many transactions */
    uint64_t polled_us;    /* when the controller last repeated its request */
};

struct service {
    struct pool schema_waits; /* controller requests that wait for their log record or a backfill */
    struct list schema_waiting;
    struct writer_wait writer_waits[WRITER_WAITS_MAX];
    uint32_t writer_wait_count;
    struct cold_samples samples;
    uint64_t work_resume_us; /* when throttled background schema work resumes, or 0 */
};

void shard_service_open(struct shard *shard) {
    struct service *service = arena_new(&shard->store->store_arena, struct service);
    pool_open(&service->schema_waits, shard->store->options.source, sizeof(struct schema_wait),
              SCHEMA_WAITS_MAX);
    list_open(&service->schema_waiting);
    cold_samples_open(&service->samples, shard);
    shard->service = service;
    shard->row_counts = row_count_open(shard);
}

static void shard_free_horizon(struct shard *shard) {
    struct chunk_source *source = shard->store->options.source;
    if (shard->horizon_capacity > 0)
        source->give(source, (void *)(uintptr_t)shard->horizon.snapshots,
                     shard->horizon_capacity * sizeof(uint64_t));
    shard->horizon_capacity = 0;
    shard->horizon = (struct fragment_horizon){0};
}

void shard_service_close(struct shard *shard) {
    row_count_forget(shard);
    cold_samples_forget(&shard->service->samples);
    shard_free_horizon(shard);
    pool_abandon(&shard->service->schema_waits);
}

static void schema_answer(struct shard *shard, const struct message_header *header,
                          enum status status, struct effects *out) {
    struct message request = {.header = *header};
    struct message *answer = shard_answer(shard, &request, MESSAGE_DONE, out);
    answer->done.status = (uint8_t)status;
}

/* Finds or creates the state of a schema change that waits for a table's writers. If all entries
 * are taken, it evicts the one that the controller polled least recently. */
static struct writer_wait *writer_wait_of(struct shard *shard, const struct put_schema *schema) {
    struct service *service = shard->service;
    uint32_t table_id = schema->schema_change == SCHEMA_AWAIT ? 0 : schema->table_id;
    struct writer_wait *oldest = &service->writer_waits[0];
    for (uint32_t i = 0; i < service->writer_wait_count; i++) {
        struct writer_wait *wait = &service->writer_waits[i];
        if (wait->polled_us < oldest->polled_us) oldest = wait;
        if (wait->version != schema->version || wait->table_id != table_id ||
            wait->round != schema->index_id)
            continue;
        wait->polled_us = shard->store->now_us;
        return wait;
    }
    if (service->writer_wait_count < WRITER_WAITS_MAX)
        oldest = &service->writer_waits[service->writer_wait_count++];
    *oldest = (struct writer_wait){.version = schema->version,
                                   .table_id = table_id,
                                   .round = schema->index_id,
                                   .opened_count = shard->participants->opened_count,
                                   .polled_us = shard->store->now_us};
    return oldest;
}

/* Serves SCHEMA_AWAIT, with which the controller polls whether a table's earlier writers have
 * finished. The first request of a wait records which transactions are open. Returns BUSY while one
 * of those is still open and has written to the table. A delayed request or a failover restarts the
 * wait, which is safe because that only adds transactions to wait for. */
static enum status schema_await(struct shard *shard, const struct put_schema *schema) {
    const struct writer_wait *wait = writer_wait_of(shard, schema);
    return participant_has_writer(shard, wait->opened_count, schema->table_id) ? STATUS_BUSY
                                                                               : STATUS_OK;
}

/* Returns whether the table stays closed to new writers (SHARD-SERVICE-1). It needs no timer,
 * because the controller keeps repeating its request. */
static bool schema_stays_closed(struct shard *shard, const struct put_schema *schema) {
    struct writer_wait *wait = writer_wait_of(shard, schema);
    uint64_t now_us = shard->store->now_us;
    if (wait->until_us == 0) {
        if (wait->closed_count > 0 &&
            participant_has_writer(shard, wait->opened_count, schema->table_id))
            return false;
        wait->closed_count++;
        uint32_t doublings =
            wait->closed_count - MIN(wait->closed_count, (uint32_t)CLOSED_SHORT_COUNT);
        wait->until_us = now_us + backoff_at(doublings, CLOSED_US, CLOSED_US_MAX);
    }
    if (now_us < wait->until_us) return true;
    wait->until_us = 0;
    wait->opened_count = shard->participants->opened_count;
    return false;
}

/* If this schema change is already in progress, redirects its reply to the repeated request
 * (SHARD-SERVICE-3). The earlier request gets BUSY, in case the controller still awaits it. */
static bool schema_wait_take_over(struct shard *shard, const struct message *message,
                                  struct effects *out) {
    const struct put_schema *schema = &message->put_schema;
    LIST_EACH(link, &shard->service->schema_waiting) {
        struct schema_wait *wait = CONTAINER_OF(link, struct schema_wait, link);
        const struct record_schema *change = &wait->change;
        if (change->schema_change != schema->schema_change ||
            change->table_id != schema->table_id || change->version != schema->version ||
            change->index_id != schema->index_id)
            continue;
        schema_answer(shard, &wait->header, STATUS_BUSY, out);
        wait->header = message->header;
        return true;
    }
    return false;
}

void shard_on_schema(struct shard *shard, const struct message *message, struct effects *out) {
    CHECK(shard_is_primary(shard));
    const struct put_schema *schema = &message->put_schema;
    if (schema->schema_change == SCHEMA_FENCE) {
        bool is_fenced = loan_require_revision(shard, schema->revision);
        schema_answer(shard, &message->header, is_fenced ? STATUS_OK : STATUS_BUSY, out);
        return;
    }
    if (schema->schema_change == SCHEMA_AWAIT_STREAM) {
        bool is_on = shard->binlog.applied.binlog_id == schema->revision;
        schema_answer(shard, &message->header, is_on ? STATUS_OK : STATUS_BUSY, out);
        return;
    }
    if (schema->schema_change == SCHEMA_AWAIT) {
        schema_answer(shard, &message->header, schema_await(shard, schema), out);
        return;
    }
    if (schema_wait_take_over(shard, message, out)) return;
    struct record record = {.kind = RECORD_SCHEMA,
                            .schema = {schema->schema_change, schema->table_id, schema->version,
                                       schema->index_id, schema->definition}};
    enum status status = schema_check(&shard->schema, &record.schema, out->arena);
    struct shard_table *table = schema_peek(&shard->schema, schema->table_id);
    if (status == STATUS_BUSY && schema->schema_change == SCHEMA_ALTER && table->is_closing)
        table->is_closing = schema_stays_closed(shard, schema);
    if (record_size(&record) > redo_record_bytes_max(shard->store->redo)) status = STATUS_TOO_LARGE;
    /* After a failover, the new primary may still be filling the index. */
    const bool is_logged = status == STATUS_END && schema->schema_change == SCHEMA_BACKFILL;
    if (is_logged) status = STATUS_OK;
    struct schema_wait *wait =
        status == STATUS_OK ? pool_take(&shard->service->schema_waits) : NULL;
    if (status == STATUS_OK && wait == NULL) status = STATUS_BUSY;
    if (status != STATUS_OK) {
        schema_answer(shard, &message->header, status == STATUS_END ? STATUS_OK : status, out);
        return;
    }
    wait->header = message->header;
    wait->change = record.schema;
    wait->change.definition = SLICE_EMPTY;
    list_push_last(&shard->service->schema_waiting, &wait->link);
    if (is_logged) {
        store_want_turn_end(shard->store);
        return;
    }
    replica_append(shard, &record, out);
    shard_wait_for_log(shard, &wait->waiter, WAITER_SCHEMA);
}

static void schema_wait_end(struct shard *shard, struct schema_wait *wait, enum status status,
                            struct effects *out) {
    CHECK(list_holds(&wait->link));
    schema_answer(shard, &wait->header, status, out);
    list_remove(&wait->link);
    pool_give(&shard->service->schema_waits, wait);
}

void shard_on_schema_confirmed(struct shard *shard, struct log_waiter *waiter,
                               struct effects *out) {
    struct schema_wait *wait = CONTAINER_OF(waiter, struct schema_wait, waiter);
    CHECK(!list_holds(&waiter->link));
    store_want_turn_end(shard->store);
    if (wait->change.schema_change != SCHEMA_BACKFILL) schema_wait_end(shard, wait, STATUS_OK, out);
}

void shard_service_step_down(struct shard *shard, struct effects *out) {
    shard->service->writer_wait_count = 0;
    row_count_forget(shard);
    cold_samples_forget(&shard->service->samples);
    LIST_EACH(link, &shard->service->schema_waiting) {
        struct schema_wait *wait = CONTAINER_OF(link, struct schema_wait, link);
        if (list_holds(&wait->waiter.link)) list_remove(&wait->waiter.link);
        schema_wait_end(shard, wait, STATUS_WRONG_PRIMARY, out);
    }
}

/* Replies to the backfill requests that have finished. */
static void schema_waits_check(struct shard *shard, struct effects *out) {
    LIST_EACH(link, &shard->service->schema_waiting) {
        struct schema_wait *wait = CONTAINER_OF(link, struct schema_wait, link);
        const struct shard_table *table = schema_peek(&shard->schema, wait->change.table_id);
        bool is_open = list_holds(&wait->waiter.link);
        if (is_open) continue;
        if (table != NULL && fragment_has_omitted_key(table->fragment, wait->change.index_id)) {
            schema_wait_end(shard, wait, STATUS_TRUNCATED, out);
        } else if (table == NULL || table->backfill_index_id != wait->change.index_id) {
            schema_wait_end(shard, wait, STATUS_OK, out);
        } else if (table->is_backfill_damaged) {
            request_explain_damage(shard, &(struct message){.header = wait->header}, out);
            schema_wait_end(shard, wait, STATUS_DAMAGED, out);
        } else if (replica_check_disks(shard, DISK_SHORT, &wait->header, out) != STATUS_OK) {
            schema_wait_end(shard, wait, STATUS_DISK_FULL, out);
        }
    }
}

struct fragment_horizon shard_horizon(const struct shard *shard) {
    struct fragment_horizon horizon = shard->horizon;
    while (horizon.snapshot_count > 0 && horizon.snapshots[0] < shard->times.history_start) {
        horizon.snapshots++;
        horizon.snapshot_count--;
    }
    return horizon;
}

static void shard_collect(struct shard *shard) {
    if (!shard->is_collect_due || shard->horizon.complete_below == 0) return;
    const struct fragment_horizon horizon = shard_horizon(shard);
    uint32_t budget = shard->store->step_rows;
    bool is_urgent = memory_is_short(&shard->store->memory) ||
                     fragments_garbage_bytes(shard->fragments) >
                         shard->store->options.memory_bytes / GARBAGE_URGENT_SHARE;
    if (!is_urgent) budget = budget / 4 + 1;
    /* Most commits leave a few versions, for which a quantum would cost more than their work. */
    const struct scheduler_entry *job = &shard->jobs[JOB_COLLECT];
    job_set_class(shard, JOB_COLLECT, is_urgent ? WORK_SHORT : WORK_LONG);
    budget = job->queue == NULL && job != shard->store->jobs.running
                 ? MIN(budget, (uint32_t)JOB_SMALL_ROWS)
                 : job_budget(shard, JOB_COLLECT, budget);
    if (budget == 0) return;
    if (fragment_collect(shard->fragments, &horizon, budget))
        shard->is_collect_due = false;
    else
        job_continue(shard, JOB_COLLECT);
}

bool shard_make_room(struct shard *shard) {
    const struct memory *memory = &shard->store->memory;
    uint64_t touched = memory->touch_count;
    uint32_t budget = shard->store->step_rows;
    participant_stamp_urgently(shard);
    bool has_more = schema_make_room(&shard->schema, budget);
    has_more |= move_make_room(shard);
    struct fragment_horizon horizon = shard_horizon(shard);
    if (!shard_is_primary(shard)) {
        horizon = (struct fragment_horizon){.complete_below = shard->times.max_commit_timestamp};
        times_raise_history(&shard->times, shard->times.max_commit_timestamp);
    }
    has_more |= !fragment_collect(shard->fragments, &horizon, budget);
    has_more |= !fragments_step_end(shard->fragments, budget);
    return has_more || memory->touch_count > touched;
}

/* Like schema_work, but backfills pause on a full disk, whose reserve they would use up (D6). */
static bool shard_advance_schema(struct shard *shard, uint32_t budget) {
    if (shard->store->disks.own.level == DISK_AMPLE) return schema_work(&shard->schema, budget);
    if (schema_make_room(&shard->schema, budget)) return true;
    if (!list_is_empty(&shard->schema.working))
        shard->service->work_resume_us = shard->store->now_us + FULL_DISK_PAUSE_US;
    return false;
}

/* Does one chunk of an index backfill or of similar work (SHARD-SERVICE-2). */
static void shard_work_on_schema(struct shard *shard) {
    struct store_common *store = shard->store;
    if (store->now_us < shard->service->work_resume_us || shard->is_loading) return;
    shard->service->work_resume_us = 0;
    if (!row_count_has_work(shard) && !schema_has_work(&shard->schema)) return;
    if (PAUSE_POINT("schema-work")) {
        shard->service->work_resume_us = store->now_us + FULL_DISK_PAUSE_US;
        return;
    }
    job_set_class(shard, JOB_SCHEMA, memory_is_short(&store->memory) ? WORK_SHORT : WORK_LONG);
    const uint32_t rows = job_budget(shard, JOB_SCHEMA, store->step_rows / 2 + 1);
    if (rows == 0) return;
    const bool has_count_scan = row_count_work(shard, rows);
    if (shard_advance_schema(shard, rows) || has_count_scan) job_continue(shard, JOB_SCHEMA);
}

bool shard_has_work(const struct shard *shard) {
    for (uint32_t kind = 0; kind < SHARD_JOB_COUNT; kind++)
        if (shard->jobs[kind].queue != NULL) return true;
    return !shard_is_quiescent(shard) || schema_has_work(&shard->schema) ||
           !list_is_empty(&shard->service->samples.running) || move_has_stale_rows(shard);
}

uint64_t shard_work_deadline(const struct shard *shard) {
    return shard->service->work_resume_us == 0 ? UINT64_MAX : shard->service->work_resume_us;
}

void shard_work_on_deadline(struct shard *shard) {
    if (shard->store->now_us < shard_work_deadline(shard)) return;
    shard->service->work_resume_us = 0;
    store_want_turn_end(shard->store);
}

void shard_work(struct shard *shard, struct effects *out) {
    schema_evict(&shard->schema);
    shard_work_on_schema(shard);
    cold_samples_work(&shard->service->samples);
    checkpoint_note_unlogged(shard->store->checkpoint,
                             fragments_take_unlogged_bytes(shard->fragments));
    if (!list_is_empty(&shard->service->schema_waiting)) schema_waits_check(shard, out);
    shard_collect(shard);
    if (shard_leads(shard)) participant_on_freed(shard);
}

void shard_work_on_tree(struct shard *shard, struct effects *out) {
    shard_work_on_schema(shard);
    cold_samples_work(&shard->service->samples);
    move_on_tree(shard);
    compare_on_tree(shard, out);
}

void shard_on_statistics(struct shard *shard, const struct message *message, struct effects *out) {
    const struct shard_table *table = schema_peek(&shard->schema, message->statistics.table_id);
    if (table == NULL) {
        shard_refuse(shard, message, STATUS_NOT_FOUND, out);
        return;
    }
    if (message->statistics.wants_exact_rows) {
        row_count_on_request(shard, message, out);
        return;
    }
    struct fragment_statistics statistics;
    fragment_statistics_of(table->fragment, &statistics);
    CHECK(statistics.index_count <= TABLE_INDEX_COUNT_MAX);
    struct buffer distinct = buffer_of(out->arena);
    for (uint32_t i = 0; i < statistics.index_count; i++) {
        buffer_append_le64(&distinct, statistics.distinct[i]);
    }
    bool is_sampling;
    const struct cold_sample *cold =
        cold_samples_get(&shard->service->samples, table->fragment, &is_sampling);
    struct buffer samples = buffer_of(out->arena);
    fragment_sample(table->fragment, cold, &samples);
    struct buffer rows = buffer_of(out->arena);
    fragment_sample_rows(table->fragment, cold, shard->id, &rows);
    const uint64_t row_count = row_count_estimate(shard, table->table_id, statistics.row_count);
    struct message *answer = shard_answer(shard, message, MESSAGE_STATISTICS_REPLY, out);
    answer->statistics_reply = (struct statistics_reply){.status = STATUS_OK,
                                                         .table_id = table->table_id,
                                                         .rows = row_count,
                                                         .bytes_used = statistics.used_bytes,
                                                         .distinct = buffer_slice(&distinct),
                                                         .samples = buffer_slice(&samples),
                                                         .sample_rows = buffer_slice(&rows)};
    struct buffer sketches = buffer_of(out->arena);
    fragment_sample_sketches(table->fragment, &sketches);
    answer->statistics_reply.sketches = buffer_slice(&sketches);
    answer->statistics_reply.cold_rows = fragment_cold_count(table->fragment);
    /* No sample covers write intents. */
    answer->statistics_reply.is_sampling =
        is_sampling || participant_spill_is_committing(shard, table->fragment);
    answer->statistics_reply.backfilled_rows =
        table->backfilled_rows + MIN(table->backfill.row_count, statistics.row_count);
}

/* Copies the live snapshots from `news` to `kept`, and returns their number. It skips a snapshot
 * that an earlier horizon has omitted, because its versions may be gone (V1). Such a snapshot can
 * reappear when a SQL daemon that was declared dead keeps reporting it. `kept` may be the earlier
 * horizon's own array. */
static uint32_t horizon_keep_live(const struct fragment_horizon *earlier, struct slice news,
                                  uint64_t *kept) {
    uint32_t count = 0, at = 0;
    uint64_t last = 0;
    for (size_t i = 0; i < news.size; i += sizeof(uint64_t)) {
        uint64_t snapshot = load_le64(news.data + i);
        if (snapshot <= last) continue; /* the list must be in ascending order */
        last = snapshot;
        if (snapshot < earlier->complete_below) {
            while (at < earlier->snapshot_count && earlier->snapshots[at] < snapshot) at++;
            if (at == earlier->snapshot_count || earlier->snapshots[at] != snapshot) continue;
        }
        kept[count++] = snapshot;
    }
    return count;
}

bool shard_take_horizon(struct shard *shard, const struct horizon *horizon) {
    struct chunk_source *source = shard->store->options.source;
    uint32_t count = (uint32_t)(horizon->snapshots.size / 8), capacity = shard->horizon_capacity;
    if (horizon->snapshots.size % 8 != 0) return false;
    if (horizon->complete_below < shard->horizon.complete_below) return false; /* it is outdated */
    if (horizon->complete_below > TIMESTAMP_MAX) return false;
    uint64_t *snapshots = (uint64_t *)(uintptr_t)shard->horizon.snapshots;
    if (count > capacity) {
        capacity = MAX(2 * count, 64u);
        snapshots = source->take(source, capacity * sizeof(uint64_t));
    }
    count = horizon_keep_live(&shard->horizon, horizon->snapshots, snapshots);
    if (capacity != shard->horizon_capacity) shard_free_horizon(shard);
    shard->horizon_capacity = capacity;
    shard->horizon = (struct fragment_horizon){horizon->complete_below, snapshots, count};
    return true;
}

void shard_want_collect(struct shard *shard) {
    shard->is_collect_due = true;
    store_want_turn_end(shard->store);
}

void shard_collect_on_beat(struct shard *shard) {
    if (!fragments_have_parked_tombstones(shard->fragments)) return;
    if (shard->store->now_us >= shard->store->client_rows_us + IDLE_FLUSH_US)
        (void)lsm_want_flush(shard->tree);
    shard_want_collect(shard);
}

void shard_on_low_watermark(struct shard *shard, const struct message *message,
                            struct effects *out) {
    CHECK(shard_is_primary(shard));
    const struct low_watermark *low_watermark = &message->low_watermark;
    struct record record = {.kind = RECORD_LOW_WATERMARK,
                            .low_watermark = {low_watermark->incarnation,
                                              low_watermark->low_watermark,
                                              low_watermark->exceptions}};
    if (low_watermark->exceptions.size % 8 != 0 || low_watermark->exceptions.size > MIB) return;
    participant_on_low_watermark(shard, low_watermark, out);
    uint32_t exception_count = (uint32_t)(low_watermark->exceptions.size / 8);
    if (!outcome_low_watermark_is_newer(&shard->outcomes, low_watermark->incarnation,
                                        low_watermark->low_watermark, exception_count))
        return;
    /* Log which transactions the SQL daemon has finished, so all replicas forget their outcomes. */
    replica_append(shard, &record, out);
}

void shard_end_incarnations(struct shard *shard, const struct cluster_configuration *configuration,
                            struct effects *out) {
    if (!shard_is_primary(shard)) return;
    for (uint32_t i = 0; i < configuration->ended_count; i++) {
        uint32_t incarnation = configuration->ended[i];
        bool is_open = participant_has_daemon(shard, incarnation);
        if (!is_open && !outcome_knows_daemon(&shard->outcomes, incarnation)) continue;
        participant_on_daemon_gone(shard, incarnation, out);
        /* The daemon's prepared transactions must be resolved before its end is logged (X5). */
        if (is_open) continue;
        struct record record = {.kind = RECORD_ENDED, .ended = {incarnation, 0}};
        replica_append(shard, &record, out);
    }
    /* Forget each dead SQL daemon process that the controller has dropped from its list of ended
     * incarnations (OUTCOME-2). */
    uint64_t cursor = 0;
    const struct outcome_daemon *daemon;
    while ((daemon = outcome_daemon_next(&shard->outcomes, &cursor)) != NULL) {
        if (daemon->state != OUTCOME_DAEMON_ENDED) continue;
        if (configuration_has_ended(configuration, daemon->incarnation)) continue;
        struct record record = {.kind = RECORD_ENDED, .ended = {daemon->incarnation, 1}};
        replica_append(shard, &record, out);
    }
}
