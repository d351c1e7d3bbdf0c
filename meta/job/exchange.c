/* exchange.c: ALTER TABLE .. EXCHANGE PARTITION, which atomically swaps the rows of a table and a
 * partition.
 *
 * An exchange is a rebuild of the table (rebuild.c) in which the partition goes through the same
 * steps. Both become read-only and their writers finish. One decision then replaces each with its
 * replacement. There are two variants:
 *
 *     swap   Both have the same row format. Each is the other's replacement, and no row is written.
 *     copy   The formats differ. The requesting SQL daemon fills two new tables crosswise.
 *
 *     FREEZE --> COPY (the requester fills and checks) --> switch --> (swap: SETTLE) --> writable
 *        '---------'--> THAW
 *
 *   (EXCHANGE-1) The dictionary freezes the whole partitioned table, but in the shards only the
 *       exchanged partition gets new schema versions (PHYSICAL-TABLE-3). So the shards do not wait
 *       for transactions that have written to other partitions.
 *   (EXCHANGE-2) After a swap, the same id means the table to new statements and the partition to
 *       older ones. Both stay read-only until the older statements have ended, because those would
 *       otherwise read the other table's new rows. The swap cannot be undone at this point, so a
 *       requester that cancels or times out gets OK.
 *   (EXCHANGE-3) Neither table reuses an index id that either of them has used (JOB-2).
 */
#include "meta/core/context.h"
#include "meta/job/job.h"
#include "meta/job/sql_daemon.h"
#include "meta/state/physical_table.h"

static struct table_definition *partition_of(const struct table_definition *partitioned,
                                             const struct schema_job *job, struct arena *arena) {
    const struct physical_table physical = {.partition = job->partition + 1u};
    return table_of_physical(partitioned, &physical, arena);
}

/* ---- starting the job ---- */

/* Swaps the ids of the physical tables of `table` and `partition`, including their index tables.
 * Both must have their indexes in the same order. */
static void swap_ids(struct table_definition *table, struct partition_definition *partition,
                     struct arena *arena) {
    struct index_definition *indexes =
        arena_array(arena, struct index_definition, table->index_count);
    uint64_t *index_tables = arena_array(arena, uint64_t, table->index_count);
    for (uint32_t i = 0; i < table->index_count; i++) {
        indexes[i] = table->indexes[i];
        index_tables[i] = indexes[i].index_table_id;
        indexes[i].index_table_id = partition->index_table_ids[i];
    }
    uint64_t id = table->id;
    table->id = partition->table_id;
    table->indexes = indexes;
    partition->table_id = id;
    partition->index_table_ids = index_tables;
}

/* Stores in the job the definitions that the two tables will have after the exchange. */
static void plan_replacements(struct decision *decision, struct schema_job *job,
                              const struct table_definition *table,
                              const struct table_definition *partitioned) {
    struct arena *arena = decision->arena;
    struct table_definition target = *table, other = *partitioned;
    struct partition_definition *partition =
        &physical_own_partitions(&other, arena)[job->partition];
    if (table_same_storage_format(table, partitioned, arena)) {
        swap_ids(&target, partition, arena);
    } else {
        target.id = decision_next_table_id(decision);
        partition->table_id = 0;
        physical_assign_ids(decision, &other, partitioned);
        /* The requesting SQL daemon is told only the id of the table's copy, and relies on the
         * partition's copy having the next id (wire/meta.h). */
        CHECK(other.partitioning->items[job->partition].table_id == target.id + 1);
        uint32_t next_index_id = 1;
        physical_clear_ids(&target, arena);
        job_assign_ids(decision, &target, NULL, &next_index_id);
    }
    job->table_id = (uint32_t)target.id;
    job->target = definition_bytes_of(&target, arena);
    job->partitioned = definition_bytes_of(&other, arena);
}

enum status exchange_begin(struct decision *decision, const struct message *request) {
    const struct ddl *ddl = &request->ddl;
    const struct meta_dictionary *dictionary = &decision->state->dictionary;
    struct schema_job job = job_open(decision, request);
    struct reader reader = reader_of(ddl->definition);
    const struct meta_table *table = dictionary_table(dictionary, ddl->database, ddl->name);
    uint32_t other_id = reader_u32(&reader);
    job.partition = reader_u16(&reader);
    if (reader.failed || other_id == 0) return STATUS_INVALID;
    const struct meta_table *other = map_find(&dictionary->tables, other_id);
    if (table == NULL || other == NULL || MAX(table->version, other->version) > ddl->based_on)
        return STATUS_OLD_SCHEMA;
    const struct table_definition *now = meta_table_definition(table, decision->arena);
    const struct table_definition *partitioned = meta_table_definition(other, decision->arena);
    bool is_there =
        partitioned->partitioning != NULL && job.partition < partitioned->partitioning->count;
    if (!is_there || now->partitioning != NULL) return STATUS_INVALID;
    if (job_map_of(now) != job_map_of(partitioned)) return STATUS_UNSUPPORTED;
    job.old_table_id = table->id;
    /* Neither table may reuse an index id (EXCHANGE-3). */
    job.next_index_id = MAX(table->next_index_id, other->next_index_id);
    plan_replacements(decision, &job, now, partitioned);
    rebuild_freeze(decision, &job, now);
    return STATUS_OK;
}

/* ---- applying each step to the partitioned table ---- */

/* The definitions of the partitioned table before and after its partition is exchanged. Both have
 * the schema version of the job's current step. */
struct sides {
    struct table_definition *before, *after;
};

static struct sides sides_of(const struct meta_state *state, const struct schema_job *job,
                             struct arena *arena) {
    struct sides sides = {.after = job_definition(job->partitioned, arena)};
    const struct meta_table *table = map_find(&state->dictionary.tables, sides.after->id);
    CHECK(table != NULL); /* No other DDL can drop the table during this job. */
    const struct table_definition *current = job_definition(job->current, arena);
    sides.before = meta_table_definition(table, arena);
    sides.before->options = sides.after->options | (current->options & TABLE_FROZEN);
    sides.before->schema_version = sides.after->schema_version = current->schema_version;
    return sides;
}

static void put_definition(struct decision *decision, const struct schema_job *job,
                           const struct table_definition *definition) {
    decision_put_table(decision, (uint32_t)definition->id, job->next_index_id,
                       definition_bytes_of(definition, decision->arena));
}

bool exchange_is_swap(const struct schema_job *job, struct arena *arena) {
    if (!job_is_exchange(job)) return false;
    const struct table_definition *after = job_definition(job->partitioned, arena);
    return after->partitioning->items[job->partition].table_id == job->old_table_id;
}

/* Only the exchanged partition gets a new schema version in the shards (EXCHANGE-1). */
void exchange_begin_shards(struct controller *controller, struct running_job *running,
                           uint8_t alter) {
    const struct schema_job *job = &running->job;
    struct arena *arena = &running->phase_arena;
    const struct sides sides = sides_of(&controller->state, job, arena);
    const struct table_definition *old = partition_of(sides.before, job, arena);
    const struct physical_change made = {.definition = partition_of(sides.after, job, arena),
                                         .make = SCHEMA_CREATE};
    const struct physical_change kept = {.definition = old, .before = old, .alter = alter};
    if (job->step == REBUILD_COPY && !exchange_is_swap(job, arena))
        physical_enter(controller, &running->run, &made);
    physical_enter(controller, &running->run, &kept);
}

void exchange_publish(struct decision *decision, const struct schema_job *job) {
    struct arena *arena = decision->arena;
    const struct sides sides = sides_of(decision->state, job, arena);
    put_definition(decision, job, sides.before);
    if (job->step == REBUILD_COPY && !exchange_is_swap(job, arena))
        rebuild_publish_copy(decision, partition_of(sides.after, job, arena), job->next_index_id);
}

void exchange_drop_copy(struct decision *decision, const struct schema_job *job) {
    const struct sides sides = sides_of(decision->state, job, decision->arena);
    decision_forget_table(decision, job->table_id + 1);
    physical_drop(decision, sides.after, sides.before);
}

/* ---- finishing the job ---- */

/* Replaces both tables in one write, so that no statement sees half of the exchange (REBUILD-2). */
void exchange_switch(struct running_job *running, struct decision *decision) {
    struct schema_job job = running->job;
    struct arena *arena = decision->arena;
    const struct sides sides = sides_of(decision->state, &job, arena);
    struct table_definition *target = job_definition(job.target, arena);
    job.version = decision_next_version(decision);
    target->creation_version = sides.after->creation_version = job.version;
    decision_forget_table(decision, job.old_table_id);
    if (exchange_is_swap(&job, arena)) {
        stream_on_visible(decision, job.nonce);
        job.step = EXCHANGE_SETTLE;
        job.target = definition_bytes_of(target, arena);
        job.partitioned = definition_bytes_of(sides.after, arena);
        job_store(decision, &job);
        target->options |= TABLE_FROZEN;
        sides.after->options |= TABLE_FROZEN;
    } else {
        decision_forget_table(decision, job.table_id + 1);
        physical_drop(decision, job_definition(job.current, arena), NULL);
        physical_drop(decision, sides.before, sides.after);
        job_finish(decision, &job);
    }
    put_definition(decision, &job, target);
    put_definition(decision, &job, sides.after);
}

/* Makes both exchanged tables writable when no statement from before the swap is left (EXCHANGE-2).
 * If the requesting SQL daemon cancels or times out earlier, it gets OK, because the swap cannot be
 * undone. */
bool exchange_settle(struct controller *controller, struct running_job *running,
                     struct decision *decision) {
    const struct schema_job *job = &running->job;
    if (job_is_drained(controller, running)) {
        decision_next_version(decision);
        put_definition(decision, job, job_definition(job->target, decision->arena));
        put_definition(decision, job, job_definition(job->partitioned, decision->arena));
        job_finish(decision, job);
        return true;
    }
    bool waits =
        running->fill_answer != DDL_UNFILLABLE && job_given_up(controller, running) == STATUS_OK;
    if (!waits && running->request.request_id != 0 &&
        sql_daemons_have_learned(controller, job->version)) {
        const struct ddl_done done = {.status = STATUS_OK,
                                      .nonce = job->nonce,
                                      .version = job->version,
                                      .table_id = job->table_id};
        wait_list_answer_job(controller, running, done);
        running->request.request_id = 0;
    }
    return false;
}
