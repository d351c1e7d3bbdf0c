/* rebuild.c: the job for an ALTER TABLE that copies all rows into a new table.
 *
 *     FREEZE   The shards and then the dictionary get the old definition with TABLE_FROZEN.
 *              The job waits until every SQL daemon refuses writes to the table.
 *     COPY     The shards get the old definition again, which waits for all transactions that
 *              have written to the table (V3). They also create the new, empty table, which is
 *              published under a hidden name. The requesting SQL daemon copies the rows, and
 *              the new table then takes the name of the old one.
 *     THAW     After a failure, the old table becomes writable and the new one is dropped.
 *
 * The old table does not change while it is copied, so every snapshot that the copy reads is
 * complete. Only the SQL daemons enforce the freeze. The shards just enforce schema versions, which
 * shut out older statements and transactions.
 *
 *   (REBUILD-1) If the requester dies or reports a failure, the job goes to THAW. The table is then
 *       unchanged, and the job ends with an error status.
 *   (REBUILD-2) One decision drops the old table and gives its name to the new one. That dictionary
 *       version becomes the table's `creation_version`. A read at an older snapshot therefore fails
 *       with ER_TABLE_DEF_CHANGED (1412) instead of seeing an empty table.
 *
 * EXCHANGE PARTITION uses the same steps (exchange.c). A rebuild that lets writers continue has
 * other steps before the same switch (rebuild_online.c). See "Rebuilding a table" in
 * meta/README.md. */
#include <inttypes.h>

#include "meta/core/context.h"
#include "meta/job/job.h"
#include "meta/state/physical_table.h"

/* ---- starting the job ---- */

/* Starts the next step of a table copy, with a new schema version of the original table's
 * definition. `frozen` is TABLE_FROZEN to make that table read-only, or 0. */
static void put_old(struct decision *decision, struct schema_job *job,
                    const struct table_definition *old, uint32_t frozen) {
    struct table_definition next = *old;
    next.options = (old->options & ~(uint32_t)TABLE_FROZEN) | frozen;
    job->version = decision_next_version(decision);
    job->phase = JOB_SHARDS;
    job_put(decision, job, &next);
}

void rebuild_freeze(struct decision *decision, struct schema_job *job,
                    const struct table_definition *old) {
    job->kind = DDL_REBUILD_TABLE;
    job->step = REBUILD_FREEZE;
    put_old(decision, job, old, TABLE_FROZEN);
}

enum status rebuild_begin(struct decision *decision, const struct message *request) {
    const struct ddl *ddl = &request->ddl;
    const struct meta_table *table =
        dictionary_table(&decision->state->dictionary, ddl->database, ddl->name);
    struct table_definition *target;
    if (table == NULL) return STATUS_NOT_FOUND;
    if (ddl->based_on != 0 && table->version > ddl->based_on) return STATUS_OLD_SCHEMA;
    if (table_decode(ddl->definition, decision->arena, &target) != STATUS_OK) return STATUS_INVALID;
    if (!physical_fit(target, decision->arena)) return STATUS_TOO_LARGE;
    struct schema_job job = job_open(decision, request);
    job.old_table_id = table->id;
    job.table_id = decision_next_table_id(decision);
    job.next_index_id = 1;
    target->id = job.table_id;
    const struct table_definition *now = meta_table_definition(table, decision->arena);
    target->database = now->database;
    target->name = now->name;
    target->options = job_options_of(now, target);
    if (foreign_keys_rename_bytes(decision, now, target) > RENAME_BYTES_MAX)
        return STATUS_TOO_LARGE;
    physical_clear_ids(target, decision->arena);
    job_assign_ids(decision, target, NULL, &job.next_index_id);
    const struct table_shadow *wanted = target->shadow;
    target->shadow = NULL;
    job.target = definition_bytes_of(target, decision->arena);
    if (wanted != NULL)
        rebuild_online_begin(decision, &job, now, wanted->conversion);
    else
        rebuild_freeze(decision, &job, now);
    return STATUS_OK;
}

/* ---- messages to the shards ---- */

static bool step_has_copy(const struct schema_job *job, struct arena *arena) {
    return job->step == REBUILD_COPY && !exchange_is_swap(job, arena);
}

void rebuild_begin_shards(struct controller *controller, struct running_job *running) {
    const struct schema_job *job = &running->job;
    struct arena *arena = &running->phase_arena;
    struct table_definition *target = job_definition(job->target, arena);
    struct table_definition *old = job_definition(job->current, arena);
    run_begin(controller, &running->run, job_scope_of(target));
    const struct physical_change made = {.definition = target, .make = SCHEMA_CREATE};
    if (running->is_online_rebuild) {
        physical_enter(controller, &running->run, &made);
        return;
    }
    const struct physical_change kept = {.definition = old,
                                         .before = old,
                                         .alter = job->step == REBUILD_THAW ? SCHEMA_REVERT
                                                                            : SCHEMA_ALTER};
    if (step_has_copy(job, arena)) physical_enter(controller, &running->run, &made);
    if (job_is_exchange(job)) exchange_begin_shards(controller, running, kept.alter);
    physical_enter(controller, &running->run, &kept);
}

/* ---- advancing or abandoning the copy ---- */

static const struct meta_table *old_table(const struct controller *controller,
                                          const struct running_job *running) {
    return map_find(&controller->state.dictionary.tables, running->job.old_table_id);
}

void rebuild_drop_copy(struct controller *controller, struct decision *decision,
                       const struct schema_job *job) {
    const struct meta_table *copy = map_find(&controller->state.dictionary.tables, job->table_id);
    if (copy != NULL)
        decision_drop_table(decision, copy);
    else
        physical_drop(decision, job_definition(job->target, decision->arena), NULL);
    if (job_is_exchange(job)) exchange_drop_copy(decision, job);
}

/* Abandons the rebuild with `status`, and starts the step that makes the old table writable again
 * (REBUILD-1). */
static void give_up(struct controller *controller, struct running_job *running,
                    struct decision *decision, enum status status) {
    struct schema_job job = running->job;
    struct table_definition *old = job_definition(job.current, decision->arena);
    bool has_copy = step_has_copy(&job, decision->arena);
    job.step = REBUILD_THAW;
    job.status = (uint8_t)status;
    put_old(decision, &job, old, 0);
    if (has_copy) rebuild_drop_copy(controller, decision, &job);
}

static void begin_copy(struct running_job *running, struct decision *decision) {
    struct schema_job job = running->job;
    struct table_definition *old = job_definition(job.current, decision->arena);
    struct table_definition *target = job_definition(job.target, decision->arena);
    job.step = REBUILD_COPY;
    /* Give the new table the dictionary version that put_old assigns below. */
    target->schema_version = decision->dictionary_version + 1;
    job.target = definition_bytes_of(target, decision->arena);
    put_old(decision, &job, old, TABLE_FROZEN);
    CHECK(target->schema_version == job.version);
}

void rebuild_publish_copy(struct decision *decision, struct table_definition *copy,
                          uint32_t next_index_id) {
    struct buffer name = buffer_of(decision->arena);
    /* No table of a client can have this name, because it ends with a space. */
    buffer_printf(&name, "#copy-%" PRIu64 " ", copy->id);
    copy->name = buffer_slice(&name);
    copy->options |= TABLE_HIDDEN;
    decision_put_table(decision, (uint32_t)copy->id, next_index_id,
                       definition_bytes_of(copy, decision->arena));
}

/* Publishes the step's definitions in the dictionary, after the shards have accepted them. */
static void publish(struct controller *controller, struct running_job *running,
                    struct decision *decision) {
    struct schema_job job = running->job;
    const struct meta_table *old = old_table(controller, running);
    CHECK(old != NULL); /* No other DDL can drop the table during this job. */
    uint32_t version = decision_next_version(decision);
    decision_put_table(decision, job.old_table_id, old->next_index_id, job.current);
    if (job_is_exchange(&job)) exchange_publish(decision, &job);
    if (job.step == REBUILD_THAW) {
        job_finish(decision, &job);
        return;
    }
    if (step_has_copy(&job, decision->arena))
        rebuild_publish_copy(decision, job_definition(job.target, decision->arena),
                             job.next_index_id);
    job.phase = JOB_DRAIN;
    job.version = version; /* The job now waits until no daemon uses an older version. */
    job_store(decision, &job);
}

void rebuild_switch(struct controller *controller, struct running_job *running,
                    struct decision *decision) {
    struct schema_job job = running->job;
    struct table_definition *target = job_definition(job.target, decision->arena);
    *target = table_with_pending(target, decision->arena);
    target->creation_version = decision_next_version(decision);
    const struct meta_table *old = old_table(controller, running);
    foreign_keys_rename(decision, meta_table_definition(old, decision->arena), target);
    decision_drop_table(decision, old);
    decision_put_table(decision, job.table_id, job.next_index_id,
                       definition_bytes_of(target, decision->arena));
    job_finish(decision, &job);
}

static bool decide_shards(struct controller *controller, struct running_job *running,
                          struct decision *decision) {
    enum status failed = running->refusal != STATUS_OK ? running->refusal : running->run.failed;
    if (failed == STATUS_OK && !run_is_done(&running->run)) {
        bool is_killed =
            running->fill_answer == DDL_UNFILLABLE && running->job.step != REBUILD_THAW;
        failed = is_killed ? STATUS_CANCELLED : job_given_up(controller, running);
        if (failed == STATUS_OK) return false;
    }
    if (failed != STATUS_OK && running->job.step != REBUILD_THAW)
        give_up(controller, running, decision, failed);
    else
        publish(controller, running, decision);
    return true;
}

bool rebuild_decide(struct controller *controller, struct running_job *running,
                    struct decision *decision) {
    if (running->is_online_rebuild) return rebuild_online_decide(controller, running, decision);
    if (running->job.phase == JOB_SHARDS) return decide_shards(controller, running, decision);
    if (running->job.step == EXCHANGE_SETTLE) return exchange_settle(controller, running, decision);
    enum status failed =
        running->fill_answer == DDL_UNFILLABLE ? STATUS_CANCELLED : running->refusal;
    if (failed != STATUS_OK) {
        give_up(controller, running, decision, failed);
        return true;
    }
    if (!job_requester_is_live(controller, &running->job)) {
        give_up(controller, running, decision, STATUS_ABORTED);
        return true;
    }
    if (running->job.step == REBUILD_FREEZE) {
        if (job_is_drained(controller, running)) {
            begin_copy(running, decision);
            return true;
        }
        enum status given_up = job_given_up(controller, running);
        if (given_up != STATUS_OK) give_up(controller, running, decision, given_up);
        return given_up != STATUS_OK;
    }
    if (!job_is_filled(controller, running)) return false;
    if (job_is_exchange(&running->job))
        exchange_switch(running, decision);
    else
        rebuild_switch(controller, running, decision);
    return true;
}
