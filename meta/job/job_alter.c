/* job_alter.c: the job for an ALTER TABLE that rewrites no rows.
 *
 *     prepare steps ------> commit step ------> cleanup steps ------> OK
 *          |                     | until it is published
 *          '---------------------'------------> cleanup steps ------> an error
 *
 * alter_step.c computes the definitions. A change without new indexes and constraints begins with
 * its commit step. The requester is the SQL daemon that sent the statement.
 *
 *   (JOB-ALTER-1) The decision that publishes the commit step is the commit point (V9). A failure,
 *       a KILL or a timeout before it rolls the job back. After it, the job only rolls forward, and
 *       the requester gets OK.
 *   (JOB-ALTER-2) The requester fills the index tables of new unique indexes, and validates the
 *       rows against new constraints. The controller asks for this with a reply that has
 *       STATUS_BUSY.
 *   (JOB-ALTER-3) A commit that does more than add indexes must wait for the
 *       transactions that use the table (V4). So must one that adds a unique index or validates a
 *       constraint, because those transactions may violate it (V12). The requester then has set
 *       `confirms`, and takes the table lock before it answers the last BUSY.
 *   (JOB-ALTER-4) The requester finds the rows for an index table by snapshot reads. It is asked
 *       only after the table's open writers have ended, because they may have inserted rows while
 *       the index was delete-only or loading.
 */
#include "meta/job/job.h"
#include "meta/state/physical_table.h"

bool job_alter_is_settled(const struct schema_job *job) {
    return job->is_committed || job->status != STATUS_OK;
}

static void step_begin(struct decision *decision, struct schema_job *job,
                       struct table_definition *next, uint8_t step) {
    job->version = decision_next_version(decision);
    job->phase = JOB_SHARDS;
    job->step = step;
    job_put(decision, job, next);
}

void job_alter_advance(struct decision *decision, struct schema_job *job,
                       const struct table_definition *now) {
    const struct table_definition *target = job_definition(job->target, decision->arena);
    struct table_definition next;
    if (alter_prepare(now, target, decision->arena, &next)) {
        if (job->confirms == DDL_CONFIRMS_LOAD) alter_prepare_load(&next, target, decision->arena);
        step_begin(decision, job, &next, 0);
        return;
    }
    next = alter_commit(now, target, decision->arena);
    /* A SQL daemon that confirms the commit has taken the table lock before doing so. */
    job->holds_lock |= job->confirms != 0;
    step_begin(decision, job, &next, ALTER_COMMIT);
}

/* Computes the next cleanup step of a job that has committed or failed. Returns false if there is
 * none. */
static bool cleanup_of(const struct schema_job *job, struct arena *arena,
                       struct table_definition *next_out) {
    uint32_t first_gone_id = job->is_committed ? UINT32_MAX : job->first_index_id;
    return alter_clean_up(job_definition(job->current, arena), first_gone_id, arena, next_out);
}

static void clean_up(struct decision *decision, struct schema_job *job) {
    struct table_definition next;
    if (cleanup_of(job, decision->arena, &next))
        step_begin(decision, job, &next, 0);
    else
        job_finish(decision, job);
}

void job_alter_published(struct decision *decision, struct schema_job *job) {
    struct table_definition next;
    if (job->step == ALTER_COMMIT) {
        job->is_committed = 1;
        stream_on_visible(decision, job->nonce);
        rename_with_job(decision, job);
    }
    if (job_alter_is_settled(job) && !cleanup_of(job, decision->arena, &next)) {
        job_finish(decision, job);
        return;
    }
    job->phase = JOB_DRAIN;
    /* The job now waits until no statement uses an older definition. */
    job->version = decision->dictionary_version;
    job_store(decision, job);
}

void job_alter_go_back(struct decision *decision, struct schema_job *job, enum status status) {
    const struct meta_table *table = map_find(&decision->state->dictionary.tables, job->table_id);
    CHECK(table != NULL); /* No other DDL can drop the table during this job. */
    struct table_definition *before = meta_table_definition(table, decision->arena);
    const struct table_definition *refused = job_definition(job->current, decision->arena);
    if (!job_alter_is_settled(job)) job->status = (uint8_t)status;
    job->holds_lock = 0;
    step_begin(decision, job, before, ALTER_BACK);
    physical_drop(decision, refused, before);
}

/* Begins the rollback of a job whose current step is in the dictionary. New constraints are removed
 * at once, because the previous definition lacks them too. Indexes must wait until it is no longer
 * in use. */
static void roll_back(struct decision *decision, struct schema_job *job, enum status status) {
    job->status = (uint8_t)status;
    if (table_has_pending_constraints(job_definition(job->current, decision->arena)))
        clean_up(decision, job);
    else
        job_store(decision, job);
}

/* Asks the shards to backfill the new indexes. All SQL daemons must already maintain those indexes.
 */
static void backfill_begin(struct controller *controller, struct running_job *running,
                           const struct table_definition *now,
                           const struct table_definition *target) {
    run_begin(controller, &running->run, job_scope_of(now));
    /* Wait for open writers before the backfill, so that fewer are included (JOB-ALTER-4). */
    if (alter_has_unfilled(now, target, FILLER_REQUESTER)) job_await_writers(running, now, 0);
    for (uint32_t i = 1; i < now->index_count; i++) {
        const struct index_definition *index = &now->indexes[i];
        if (index->state != INDEX_WRITE_ONLY || table_secondary_index(target, index->id) == NULL)
            continue;
        struct physical_table physical = {0};
        while (table_next_physical(now, &physical)) {
            struct schema_item item = {.change = SCHEMA_BACKFILL,
                                       .table_id = (uint32_t)physical.id,
                                       .version = running->job.version,
                                       .index_id = (uint16_t)index->id};
            if (physical.index == 0) run_add(&running->run, &item);
        }
    }
}

/* Has the shards backfill new indexes or wait for older writers. Returns whether they are done. */
static bool shards_prepare(struct controller *controller, struct running_job *running,
                           const struct table_definition *now,
                           const struct table_definition *target, struct arena *arena) {
    if (table_has_constraint(now, CONSTRAINT_UNVALIDATED))
        return constraints_await(controller, running, now, arena);
    if (!alter_has_unfilled(now, target, FILLER_SHARDS)) return true;
    if (!running->run.is_active) backfill_begin(controller, running, now, target);
    return run_is_done(&running->run);
}

/* Returns whether the SQL daemon must validate rows, backfill, or lock the table in this step. */
static bool needs_answer(const struct schema_job *job, const struct table_definition *now,
                         const struct table_definition *target, struct arena *arena) {
    struct table_definition next;
    return table_has_constraint(now, CONSTRAINT_UNVALIDATED) ||
           alter_has_unfilled(now, target, FILLER_REQUESTER) ||
           (job->confirms && !alter_prepare(now, target, arena, &next));
}

/* Returns why the ALTER TABLE must roll back before its commit, or OK. */
static enum status failure_of(const struct controller *controller,
                              const struct running_job *running) {
    if (running->fill_answer == DDL_UNFILLABLE) return STATUS_DUPLICATE;
    if (running->run.is_active && running->run.failed != STATUS_OK) return running->run.failed;
    if (running->is_ready && !job_requester_is_live(controller, &running->job))
        return STATUS_ABORTED;
    return job_given_up(controller, running);
}

bool job_alter_decide(struct controller *controller, struct running_job *running,
                      struct decision *decision) {
    struct schema_job job = running->job;
    struct arena *arena = decision->arena;
    bool is_drained = job_is_drained(controller, running);
    if (job_alter_is_settled(&job)) {
        if (is_drained) clean_up(decision, &job);
        return is_drained;
    }
    enum status failure = failure_of(controller, running);
    if (failure != STATUS_OK) {
        roll_back(decision, &job, failure);
        return true;
    }
    if (running->is_ready ? !job_is_filled(controller, running) : !is_drained) return false;
    /* Return before the costly decoding below, since this runs often while the shards backfill. */
    if (running->run.is_active && !run_is_done(&running->run)) return false;
    const struct table_definition *now = job_definition(job.current, arena);
    const struct table_definition *target = job_definition(job.target, arena);
    if (!running->is_ready) {
        if (!shards_prepare(controller, running, now, target, arena)) return false;
        running->is_ready = needs_answer(&job, now, target, arena);
        if (running->is_ready && job_requester_is_live(controller, &job)) return false;
        if (running->is_ready) {
            roll_back(decision, &job, STATUS_ABORTED);
            return true;
        }
    }
    job_alter_advance(decision, &job, now);
    return true;
}
