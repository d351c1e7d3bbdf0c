/* job_select.c: the job for CREATE TABLE .. SELECT.
 *
 * The job creates the table like any other, but publishes it as a hidden table. The requesting SQL
 * daemon then inserts the rows, and one decision makes the table visible.
 *
 *   (JOB-SELECT-1) If the requester fails, is killed or dies before that decision, the job drops
 *       the table. No client has seen it, so nothing remains of the statement (V9).
 *   (JOB-SELECT-2) The hidden table has its final name, so it keeps other tables from taking that
 *       name, and the errors of the INSERT name it correctly.
 */
#include "meta/job/job.h"

bool job_is_select(const struct schema_job *job) {
    return job->kind == DDL_CREATE_TABLE && job->confirms;
}

static void show_table(struct decision *decision, const struct schema_job *job) {
    struct table_definition *definition = job_definition(job->current, decision->arena);
    definition->options &= ~(uint32_t)TABLE_HIDDEN;
    definition->creation_version = decision_next_version(decision);
    decision_put_table(decision, job->table_id, job->next_index_id,
                       definition_bytes_of(definition, decision->arena));
}

static void drop_table(struct decision *decision, const struct schema_job *job) {
    const struct meta_table *table = map_find(&decision->state->dictionary.tables, job->table_id);
    CHECK(table != NULL); /* No other DDL can drop the table during this job. */
    decision_next_version(decision);
    decision_drop_table(decision, table);
}

bool job_select_decide(struct controller *controller, struct running_job *running,
                       struct decision *decision) {
    struct schema_job job = running->job;
    bool has_failed = running->fill_answer == DDL_UNFILLABLE;
    job.status = (uint8_t)(has_failed ? STATUS_CANCELLED : job_given_up(controller, running));
    if (job.status == STATUS_OK && !job_is_filled(controller, running)) {
        /* Insert no rows until all statements on the parent tables know the new foreign keys. */
        running->is_ready = running->is_ready || job_is_drained(controller, running);
        return false;
    }
    if (job.status == STATUS_OK)
        show_table(decision, &job);
    else
        drop_table(decision, &job);
    job_finish(decision, &job);
    return true;
}
