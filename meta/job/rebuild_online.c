/* rebuild_online.c: the steps of an ALTER TABLE that builds a new table while others write (V10).
 *
 * The new table is the shadow table of the old one, and passes through the states of an F1 index:
 *
 *     LOAD         Writers ignore the shadow table, and the requester fills it by a bulk load.
 *     DELETE_ONLY  Writers delete from the shadow table.
 *     CATCH_UP     It becomes write-only. When the earlier writers have ended, the requester
 *                  replaces the images of the rows that have changed since its load.
 *     COPY         It is write-only. When all statements know it, the requester inserts the missing
 *                  images, and reports success while it holds the table lock.
 *
 * A job has LOAD and CATCH_UP only on request (V15). In its first step, the shards create the
 * shadow table, which is published under a hidden name. The writers maintain it in the SQL daemons,
 * so the shards get no new definition of the old table.
 *
 *   (REBUILD-ONLINE-1) The switch relies on the requester's table lock, so it happens only while
 *       the requester is alive.
 *   (REBUILD-ONLINE-2) One decision undoes any step, because no reader has seen the shadow table.
 *       Statements that still mirror their writes do no harm.
 */
#include "meta/job/job.h"

static uint8_t state_in(enum job_step step) {
    if (step == REBUILD_LOAD) return INDEX_LOADING;
    return step == REBUILD_DELETE_ONLY ? INDEX_DELETE_ONLY : INDEX_WRITE_ONLY;
}

void rebuild_online_begin(struct decision *decision, struct schema_job *job,
                          const struct table_definition *old, struct slice conversion) {
    job->step = job->confirms == DDL_CONFIRMS_LOAD ? REBUILD_LOAD : REBUILD_DELETE_ONLY;
    const struct table_shadow shadow = {job->table_id, state_in(job->step), conversion};
    struct table_definition *target = job_definition(job->target, decision->arena);
    struct table_definition next = *old;
    next.shadow = &shadow;
    job->version = decision_next_version(decision);
    target->schema_version = job->version;
    job->target = definition_bytes_of(target, decision->arena);
    job_put(decision, job, &next);
}

/* Stores the old table's definition with or without a link to the table that will replace it. */
static void publish_old(struct decision *decision, struct schema_job *job,
                        const struct table_shadow *shadow) {
    const struct meta_table *old = map_find(&decision->state->dictionary.tables, job->old_table_id);
    CHECK(old != NULL); /* No other DDL can drop the table during this job. */
    struct table_definition *next = job_definition(job->current, decision->arena);
    next->shadow = shadow;
    next->schema_version = job->version = decision_next_version(decision);
    job->current = definition_bytes_of(next, decision->arena);
    decision_put_table(decision, job->old_table_id, old->next_index_id, job->current);
}

static void publish_step(struct decision *decision, struct schema_job *job, enum job_step step) {
    struct table_shadow shadow = *job_definition(job->current, decision->arena)->shadow;
    shadow.state = state_in(step);
    publish_old(decision, job, &shadow);
    job->phase = JOB_DRAIN;
    job->step = (uint8_t)step;
    job_store(decision, job);
}

static void publish_shadow(struct decision *decision, struct schema_job *job) {
    struct table_definition *shadow = job_definition(job->target, decision->arena);
    struct foreign_key_definition *added =
        arena_array(decision->arena, struct foreign_key_definition, shadow->foreign_key_count);
    uint16_t count = 0;
    /* The new table gets only the new foreign keys, because the old table enforces the others. */
    for (uint32_t i = 0; i < shadow->foreign_key_count; i++)
        if (shadow->foreign_keys[i].state != CONSTRAINT_PUBLIC)
            added[count++] = shadow->foreign_keys[i];
    shadow->foreign_keys = added;
    shadow->foreign_key_count = count;
    publish_step(decision, job, job->step);
    rebuild_publish_copy(decision, shadow, job->next_index_id);
}

/* Ends the job with `status`, and leaves the table as it was (REBUILD-ONLINE-2). */
static void give_up(struct controller *controller, struct decision *decision,
                    struct schema_job *job, enum status status) {
    publish_old(decision, job, NULL);
    rebuild_drop_copy(controller, decision, job);
    job->status = (uint8_t)status;
    job_finish(decision, job);
}

/* Returns the reason why the job cannot continue, or OK. */
static enum status failure_of(const struct controller *controller,
                              const struct running_job *running) {
    if (running->fill_answer == DDL_UNFILLABLE) return STATUS_CANCELLED;
    if (!job_requester_is_live(controller, &running->job))
        return STATUS_ABORTED; /* Swapping the tables needs that SQL daemon's table lock. */
    if (running->job.phase == JOB_SHARDS && running->run.failed != STATUS_OK)
        return running->run.failed;
    return job_given_up(controller, running);
}

/* Returns whether all transactions have ended that wrote with an earlier definition. A snapshot
 * would not show their rows, and they have not replaced the loaded images. */
static bool writers_have_ended(struct controller *controller, struct running_job *running,
                               struct arena *arena) {
    if (!job_is_drained(controller, running)) return false;
    if (!running->run.is_active) {
        const struct table_definition *old = job_definition(running->job.current, arena);
        run_begin(controller, &running->run, job_scope_of(old));
        job_await_writers(running, old, 0);
    }
    return run_is_done(&running->run);
}

bool rebuild_online_decide(struct controller *controller, struct running_job *running,
                           struct decision *decision) {
    struct schema_job job = running->job;
    enum status failure = failure_of(controller, running);
    if (failure != STATUS_OK) {
        give_up(controller, decision, &job, failure);
    } else if (job.phase == JOB_SHARDS) {
        if (!run_is_done(&running->run)) return false;
        publish_shadow(decision, &job);
    } else if (job.step == REBUILD_LOAD) {
        running->is_ready = true;
        if (!job_is_filled(controller, running)) return false;
        publish_step(decision, &job, REBUILD_DELETE_ONLY);
    } else if (job.step == REBUILD_DELETE_ONLY) {
        if (!job_is_drained(controller, running)) return false;
        publish_step(decision, &job,
                     job.confirms == DDL_CONFIRMS_LOAD ? REBUILD_CATCH_UP : REBUILD_COPY);
    } else if (job.step == REBUILD_CATCH_UP) {
        running->is_ready =
            running->is_ready || writers_have_ended(controller, running, decision->arena);
        if (!job_is_filled(controller, running)) return false;
        publish_step(decision, &job, REBUILD_COPY);
    } else {
        if (!job_is_filled(controller, running)) return false;
        rebuild_switch(controller, running, decision);
    }
    return true;
}
