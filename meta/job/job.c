/* job.c: the state machine of a schema change job.
 *
 * A job changes one table in steps, so that at most two adjacent, compatible definitions are in use
 * at any time (V3). This is the protocol of F1 (Rae et al., "Online, Asynchronous Schema Change in
 * F1", PVLDB 2013). The requester is the SQL daemon that sent the DDL statement.
 *
 *     step:  JOB_SHARDS ------> publish in the ------> JOB_DRAIN -----------> next step
 *            until every shard  dictionary             until no statement
 *            has the definition                        uses the old definition
 *
 *     CREATE, TRUNCATE   one step, which creates the table in the shards and publishes it
 *     CREATE .. SELECT   publishes a hidden table, which the requester fills (job_select.c)
 *     ALTER              as many steps as its indexes and constraints need (job_alter.c)
 *     REBUILD            copies the rows into a new table (rebuild.c)
 *
 * Each step is in the dictionary before it is sent to the shards. A restarted
 * controller therefore resumes the job, and shards acknowledge the messages that it repeats.
 * Jobs on different tables run side by side (claim.c).
 *
 *   (JOB-1) The controller hands work that needs SQL to the requester, with an interim reply that
 *       has STATUS_BUSY. If the requester fails or dies, the job rolls back. A live requester
 *       repeats its request or report until the job has a result, so no wait needs a limit (V11).
 *   (JOB-2) Index ids and table ids are never reused. Their counters are in the store.
 *   (JOB-3) A statement that deletes parent rows must know of a new child table before that table
 *       has rows. So a new table with foreign keys is frozen (read-only) until each statement on
 *       its parents knows of it. See "Foreign keys" in meta/README.md.
 *   (JOB-4) The requester may give up, because it was killed or has waited too long for open
 *       transactions and running statements. If the step is not published yet, the shards get the
 *       previous definition back at once (SCHEMA_REVERT). Otherwise the following steps undo the
 *       change. The requester gets its reply as soon as the rollback is decided.
 *   (JOB-5) A job rolls back if the system shard cannot store a step up to its commit. That step
 *       may rewrite many child tables, so repeating it would delay all other changes.
 */
#include "meta/job/job.h"
#include "meta/core/context.h"
#include "meta/job/ddl_state.h"
#include "meta/job/sql_daemon.h"
#include "meta/state/physical_table.h"

#define OVERDUE_AGAIN_US 100000

static struct slice job_encode(const struct schema_job *job, struct arena *arena) {
    size_t size =
        104 + job->rename.size + job->current.size + job->target.size + job->partitioned.size;
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    writer_u8(&writer, job->kind);
    writer_u8(&writer, job->phase);
    writer_u8(&writer, job->step);
    writer_u8(&writer, job->status);
    writer_u64(&writer, job->nonce);
    writer_u16(&writer, job->node);
    writer_u32(&writer, job->incarnation);
    writer_u32(&writer, job->table_id);
    writer_u32(&writer, job->old_table_id);
    writer_u32(&writer, job->version);
    writer_u32(&writer, job->next_index_id);
    writer_slice(&writer, job->current);
    writer_slice(&writer, job->target);
    writer_u16(&writer, job->partition);
    writer_slice(&writer, job->partitioned);
    writer_u32(&writer, job->first_index_id);
    writer_u8(&writer, job->holds_lock);
    writer_u8(&writer, job->confirms);
    writer_u8(&writer, job->is_committed);
    writer_slice(&writer, job->rename);
    writer_u64(&writer, job->owner_hash);
    CHECK(!writer.failed);
    return writer_written(&writer);
}

void job_store(struct decision *decision, const struct schema_job *job) {
    decision_put_job(decision, job->slot, job_encode(job, decision->arena));
}

/* The slices of the job point into `bytes`. */
static void job_decode(struct slice bytes, uint16_t slot, struct schema_job *job_out) {
    *job_out = (struct schema_job){.slot = slot};
    if (bytes.size == 0) return;
    struct reader reader = reader_of(bytes);
    job_out->kind = reader_u8(&reader);
    job_out->phase = reader_u8(&reader);
    job_out->step = reader_u8(&reader);
    job_out->status = reader_u8(&reader);
    job_out->nonce = reader_u64(&reader);
    job_out->node = reader_u16(&reader);
    job_out->incarnation = reader_u32(&reader);
    job_out->table_id = reader_u32(&reader);
    job_out->old_table_id = reader_u32(&reader);
    job_out->version = reader_u32(&reader);
    job_out->next_index_id = reader_u32(&reader);
    job_out->current = reader_slice(&reader);
    job_out->target = reader_slice(&reader);
    job_out->partition = reader_u16(&reader);
    job_out->partitioned = reader_slice(&reader);
    job_out->first_index_id = reader_u32(&reader);
    job_out->holds_lock = reader_u8(&reader);
    job_out->confirms = reader_u8(&reader);
    job_out->is_committed = reader_u8(&reader);
    job_out->rename = reader_slice(&reader);
    job_out->owner_hash = reader_u64(&reader);
    CHECK(!reader.failed); /* The controller encoded the job itself. */
}

struct table_definition *job_definition(struct slice bytes, struct arena *arena) {
    struct table_definition *definition;
    enum status status = table_decode(bytes, arena, &definition);
    CHECK(status == STATUS_OK);
    return definition;
}

uint32_t job_options_of(const struct table_definition *now, const struct table_definition *target) {
    return (now->options & ~TABLE_DECLARED_MASK) | (target->options & TABLE_DECLARED_MASK);
}

/* A table that is copied to every shard uses the default bucket map too. A rebuild that turns such
 * copying on or off can thus send both definitions to the same shards. */
uint32_t job_map_of(const struct table_definition *definition) {
    bool is_system = slice_equal(definition->database, SLICE_LITERAL("mysql"));
    return is_system ? MAP_SYSTEM : MAP_DEFAULT;
}

enum run_scope job_scope_of(const struct table_definition *definition) {
    return job_map_of(definition) == MAP_SYSTEM ? RUN_TO_SYSTEM : RUN_TO_ALL;
}

/* ---- messages to the shards ---- */

static void job_begin_shards(struct controller *controller, struct running_job *running) {
    const struct schema_job *job = &running->job;
    struct arena *arena = &running->phase_arena;
    if (job->kind == DDL_REBUILD_TABLE) {
        rebuild_begin_shards(controller, running);
        return;
    }
    struct table_definition *definition = job_definition(job->current, arena);
    const struct meta_table *before =
        job->kind == DDL_ALTER_TABLE ? map_find(&controller->state.dictionary.tables, job->table_id)
                                     : NULL;
    struct physical_change change = {
        .definition = definition,
        .before = before == NULL ? NULL : meta_table_definition(before, arena),
        .make = job->kind == DDL_TRUNCATE_TABLE ? SCHEMA_REPLACE : SCHEMA_CREATE,
        .alter = job->step == ALTER_BACK ? SCHEMA_REVERT : SCHEMA_ALTER};
    bool are_kept = change.before != NULL && change.alter == SCHEMA_ALTER &&
                    (physical_are_kept(change.before, definition, arena) ||
                     constraints_step_alone(change.before, definition, arena));
    /* A step that changes only constraints or the list of partitions needs no message for the
     * existing tables, because their definitions in the shards stay valid (PHYSICAL-TABLE-3,
     * CONSTRAINT-2).
     */
    if (are_kept) change.alter = 0;
    run_begin(controller, &running->run, job_scope_of(definition));
    physical_enter(controller, &running->run, &change);
    if (running->run.item_count == 0) controller->is_decision_wanted = true;
}

/* Lists the tables whose running statements the job waits for. These include the referenced tables,
 * because a delete of parent rows must know of every foreign key to them (JOB-3). */
static void job_list_drained(struct running_job *running, const struct meta_dictionary *dictionary,
                             const struct table_definition *target) {
    const struct schema_job *job = &running->job;
    struct arena *arena = &running->phase_arena;
    uint32_t *ids = arena_array(arena, uint32_t, target->foreign_key_count + 3u);
    uint32_t count = 0;
    ids[count++] = job->table_id;
    if (job->old_table_id != 0) ids[count++] = job->old_table_id;
    if (job_is_exchange(job)) ids[count++] = (uint32_t)job_definition(job->partitioned, arena)->id;
    for (uint32_t i = 0; i < target->foreign_key_count; i++) {
        const struct foreign_key_definition *key = &target->foreign_keys[i];
        const struct meta_table *parent = dictionary_table(dictionary, key->database, key->table);
        if (parent != NULL) ids[count++] = parent->id;
    }
    running->drained_ids = ids;
    running->drained_count = count;
}

/* Computes a job's in-memory state: its name locks, the tables that it waits for, and its quota. */
static void job_derive(struct controller *controller, struct running_job *running) {
    const struct schema_job *job = &running->job;
    struct arena *arena = &running->phase_arena;
    running->claims = claims_of_job(controller, job, arena);
    running->needs_requester = false;
    if (job->kind == 0) return;
    struct slice bytes = job->target.size > 0 ? job->target : job->current;
    const struct table_definition *target = job_definition(bytes, arena);
    job_list_drained(running, &controller->state.dictionary, target);
    running->needs_requester =
        !job_alter_is_settled(job) &&
        (job->confirms ||
         (job->kind == DDL_ALTER_TABLE && table_has_constraint(target, CONSTRAINT_UNVALIDATED)));
    running->is_online_rebuild =
        job->kind == DDL_REBUILD_TABLE && job_definition(job->current, arena)->shadow != NULL;
    running->reserved_key = object_key(arena, target->database, target->name);
    running->reserved_bytes = owner_table_cost(&controller->state, running->reserved_key, bytes);
}

void job_on_decided(struct controller *controller, struct running_job *running) {
    const struct slice bytes = controller->state.dictionary.jobs[running->job.slot];
    struct schema_job stored;
    job_decode(bytes, running->job.slot, &stored);
    bool is_same = stored.kind != 0 && stored.nonce == running->job.nonce &&
                   stored.version == running->job.version && stored.phase == running->job.phase &&
                   stored.step == running->job.step && stored.status == running->job.status &&
                   running->job.kind != 0;
    bool is_other_job = stored.nonce != running->job.nonce;
    if (is_same) return;
    if (running->job.kind != 0) owner_reserve(&controller->state, running->reserved_key, 0);
    arena_reset(&running->phase_arena);
    job_decode(arena_copy(&running->phase_arena, bytes), running->job.slot, &running->job);
    running->run.is_active = false;
    running->is_ready = running->is_fill_requested = false;
    job_derive(controller, running);
    if (is_other_job) running->wait_s = 0;
    running->fill_answer = 0;
    running->refusal = STATUS_OK;
    running->since_us = controller->now_us;
    if (is_other_job) running->given_up = STATUS_OK;
    if (is_other_job || running->job.kind == 0) running->request.request_id = 0;
    if (running->job.kind != 0 && running->job.phase == JOB_SHARDS)
        job_begin_shards(controller, running);
}

/* ---- publishing a step and finishing the job ---- */

void job_finish(struct decision *decision, const struct schema_job *job) {
    struct schema_job finished = *job;
    if (job->status == STATUS_OK) rename_with_job(decision, &finished);
    struct meta_done done = {job->nonce, job->status, decision->dictionary_version, job->table_id};
    decision_put_done(decision, &done);
    decision_put_job(decision, job->slot, SLICE_EMPTY);
}

/* Returns whether the step drops a partition. A read at an older snapshot would then miss its rows,
 * so it has to be refused. */
static bool job_loses_rows(const struct table_definition *current, const struct meta_table *before,
                           struct arena *arena) {
    return before != NULL &&
           physical_drops_partition(meta_table_definition(before, arena), current);
}

/* Publishes the step's definition in the dictionary, after all shards have accepted it. */
static void job_publish(struct controller *controller, struct running_job *running,
                        struct decision *decision) {
    struct schema_job job = running->job;
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    const struct meta_table *before = map_find(&dictionary->tables, job.table_id);
    uint32_t version = decision_next_version(decision);
    job.holds_lock = 0;
    struct table_definition *born = job_definition(job.current, decision->arena);
    bool is_new = job.kind != DDL_ALTER_TABLE;
    /* A new table with foreign keys starts read-only, until all statements that may delete parent
     * rows know of it (JOB-3). */
    bool is_child = is_new && born->foreign_key_count > 0;
    if (is_child || job_is_select(&job))
        born->options |= job_is_select(&job) ? TABLE_HIDDEN : TABLE_FROZEN;
    if (is_new || job_loses_rows(born, before, decision->arena)) {
        born->creation_version = version;
        job.current = definition_bytes_of(born, decision->arena);
    }
    decision_put_table(decision, job.table_id, job.next_index_id, job.current);
    const struct meta_table *old = map_find(&dictionary->tables, job.old_table_id);
    if (job.old_table_id != 0 && old != NULL) decision_drop_table(decision, old);
    if (is_child || job_is_select(&job)) {
        stream_on_visible(decision, job.nonce);
        job.phase = JOB_DRAIN;
        job.version = decision->dictionary_version;
        job_store(decision, &job);
        return;
    }
    if (job.kind != DDL_ALTER_TABLE) {
        job_finish(decision, &job);
        return;
    }
    struct table_definition *current = job_definition(job.current, decision->arena);
    if (before != NULL) {
        const struct table_definition *then = meta_table_definition(before, decision->arena);
        physical_drop(decision, then, current);
        foreign_keys_rename(decision, then, current);
    }
    job_alter_published(decision, &job);
}

/* Ends the job with `status` and drops the tables that it created in the shards. It is called when
 * a shard has refused permanently, or the DDL statement was cancelled or has timed out. */
static void job_fail_shards(struct controller *controller, struct running_job *running,
                            struct decision *decision, enum status status) {
    struct schema_job job = running->job;
    struct table_definition *definition = job_definition(job.current, decision->arena);
    const struct meta_table *table = map_find(&controller->state.dictionary.tables, job.table_id);
    const struct table_definition *before =
        table == NULL ? NULL : meta_table_definition(table, decision->arena);
    decision_next_version(decision);
    physical_drop(decision, definition, before);
    if (!job.is_committed) job.status = (uint8_t)status;
    job_finish(decision, &job);
}

/* ---- cancellation and timeouts (JOB-4) ---- */

/* Returns whether every shard is filling the new indexes or has done so. */
static bool run_only_backfills(const struct schema_run *run) {
    if (!run->is_active || run->item_count == 0) return false;
    for (uint32_t i = 0; i < run->shard_count; i++)
        if (run->items[MIN(run->shards[i].item, run->item_count - 1)].change != SCHEMA_BACKFILL)
            return false;
    return true;
}

/* Returns when the current phase of the schema change times out. The timeout does not run while the
 * shards or the requesting SQL daemon backfill, copy or validate rows. After a restart of the
 * controller, it begins when the requester is heard again, which may have been working. */
uint64_t job_timeout_at(const struct running_job *running) {
    uint32_t wait_s = running->wait_s;
    bool is_awaited = running->job.kind == DDL_ALTER_TABLE && running->request.request_id != 0;
    bool waits = running->job.kind != 0 && (!job_alter_is_settled(&running->job) || is_awaited) &&
                 wait_s != 0 && !running->is_fill_requested && !run_only_backfills(&running->run);
    return waits ? running->since_us + (uint64_t)wait_s * 1000000 : UINT64_MAX;
}

enum status job_given_up(const struct controller *controller, const struct running_job *running) {
    if (job_alter_is_settled(&running->job)) return STATUS_OK;
    if (running->given_up != STATUS_OK) return running->given_up;
    if (running->refusal != STATUS_OK) return running->refusal;
    if (running->needs_requester && !job_requester_is_live(controller, &running->job))
        return STATUS_ABORTED;
    return controller->now_us >= job_timeout_at(running) ? STATUS_TIMEOUT : STATUS_OK;
}

/* Advances a job that is sending a table definition to the shards. It writes the definition to the
 * dictionary when all have accepted it, and rolls back after a refusal or a cancellation. */
static bool job_decide_shards(struct controller *controller, struct running_job *running,
                              struct decision *decision) {
    enum status status = running->refusal != STATUS_OK ? running->refusal : running->run.failed;
    /* The step relies on the requesting session's table lock to keep transactions away. That lock
     * is gone if its SQL daemon has died, so abort. */
    if (running->job.holds_lock && !job_requester_is_live(controller, &running->job))
        status = STATUS_ABORTED;
    if (status == STATUS_OK && run_is_done(&running->run)) {
        job_publish(controller, running, decision);
        return true;
    }
    if (status == STATUS_OK) status = job_given_up(controller, running);
    if (status == STATUS_OK) return false;
    struct schema_job job = running->job;
    if (job.kind == DDL_ALTER_TABLE && job.step != ALTER_BACK)
        job_alter_go_back(decision, &job, status);
    else
        job_fail_shards(controller, running, decision, status);
    return true;
}

bool job_requester_is_live(const struct controller *controller, const struct schema_job *job) {
    const struct meta_node *node = placement_node(&controller->state.placement, job->node);
    return node != NULL && node->is_live && node->incarnation == job->incarnation;
}

bool job_is_drained(struct controller *controller, struct running_job *running) {
    return sql_daemons_have_released(controller, running->job.version, running->drained_ids,
                                     running->drained_count) &&
           !controller->ddl_state->is_fence_due;
}

/* Makes a new table with foreign keys writable, once all statements that may delete parent rows
 * know of it (JOB-3). */
static void job_thaw(struct running_job *running, struct decision *decision) {
    struct schema_job job = running->job;
    struct table_definition *definition = job_definition(job.current, decision->arena);
    definition->options &= ~(uint32_t)TABLE_FROZEN;
    decision_next_version(decision);
    decision_put_table(decision, job.table_id, job.next_index_id,
                       definition_bytes_of(definition, decision->arena));
    job_finish(decision, &job);
}

bool job_is_filled(struct controller *controller, struct running_job *running) {
    struct schema_run *run = &running->run;
    if (running->fill_answer != DDL_FILLED) return false;
    if (controller->state.placement.durability == DURABILITY_SYNC) return true;
    if (run->is_active && run->item_count > 0 && run->items[0].change == SCHEMA_SYNC)
        return run_is_done(run);
    run_begin(controller, run, RUN_TO_ALL);
    run_add(run, &(struct schema_item){.change = SCHEMA_SYNC, .table_id = running->job.table_id});
    return false;
}

bool job_decide(struct controller *controller, struct running_job *running,
                struct decision *decision) {
    if (running->job.kind == DDL_REBUILD_TABLE)
        return rebuild_decide(controller, running, decision);
    if (running->job.phase == JOB_SHARDS) return job_decide_shards(controller, running, decision);
    if (running->job.kind == DDL_ALTER_TABLE)
        return job_alter_decide(controller, running, decision);
    if (job_is_select(&running->job)) return job_select_decide(controller, running, decision);
    if (!job_is_drained(controller, running)) return false;
    job_thaw(running, decision);
    return true;
}

/* Tells the SQL daemon that requested the schema change to backfill unique indexes, copy the rows
 * or validate constraints. It does so once for each time that the daemon sends its request. */
static void job_request_fill(struct controller *controller, struct running_job *running) {
    if (running->is_fill_requested || running->fill_answer != 0) return;
    if (running->request.request_id == 0) return;
    struct ddl_done request = {.status = STATUS_BUSY,
                               .nonce = running->job.nonce,
                               .version = running->job.version,
                               .table_id = running->job.table_id};
    wait_list_answer_job(controller, running, request);
    running->is_fill_requested = true;
}

/* Returns whether the job's result is decided, and no client can see what is left of its work. */
static bool job_has_result(const struct schema_job *job) {
    if (job->kind == DDL_ALTER_TABLE) return job_alter_is_settled(job);
    return job->kind != DDL_REBUILD_TABLE && !job_is_select(job) && job->phase == JOB_DRAIN;
}

/* Sends the result of a DDL statement that was killed or has timed out, without waiting for the
 * remaining steps (JOB-4). A step that sends nothing to the shards is completed first, because it
 * takes no time. */
static void job_answer_early(struct controller *controller, struct running_job *running) {
    const struct schema_job *job = &running->job;
    if (running->request.request_id == 0 || !job_has_result(job)) return;
    bool has_given_up = job->status == STATUS_CANCELLED || job->status == STATUS_TIMEOUT ||
                        running->given_up != STATUS_OK ||
                        controller->now_us >= job_timeout_at(running);
    if (!has_given_up || (job->phase == JOB_SHARDS && running->run.item_count == 0)) return;
    if (job->status == STATUS_OK && !sql_daemons_have_learned(controller, job->version)) return;
    struct ddl_done done = {.status = job->status,
                            .nonce = job->nonce,
                            .version = job->version,
                            .table_id = job->table_id};
    wait_list_answer_job(controller, running, done);
    running->request.request_id = 0;
}

void job_work(struct controller *controller, struct running_job *running) {
    if (running->job.kind == 0) return;
    /* A shard that is added during a backfill begins with a wait, which gets the full timeout. */
    if (run_only_backfills(&running->run)) running->since_us = controller->now_us;
    job_answer_early(controller, running);
    /* A job may be unable to end at its timeout. Asking in every step would be a busy loop. */
    if (controller->now_us >= MAX(job_timeout_at(running), running->overdue_again_us)) {
        running->overdue_again_us = controller->now_us + OVERDUE_AGAIN_US;
        controller->is_decision_wanted = true;
    }
    run_work(controller, &running->run);
    /* Rows are copied into the new table only when all statements know of it. It may have foreign
     * keys, which deletes of parent rows must check (JOB-3). */
    bool is_copying = running->job.kind == DDL_REBUILD_TABLE && running->job.step == REBUILD_COPY &&
                      job_is_drained(controller, running);
    if (running->job.phase == JOB_DRAIN && (running->is_ready || is_copying))
        job_request_fill(controller, running);
}

static enum job_stage job_stage_of(const struct running_job *running) {
    if (running->job.status != STATUS_OK) return JOB_ROLLS_BACK;
    if (running->job.phase == JOB_SHARDS) return JOB_SENDS;
    if (running->is_fill_requested) return JOB_HANDS_OVER;
    return running->run.is_active ? JOB_BACKFILLS : JOB_DRAINS;
}

bool controller_next_job(const struct controller *controller, uint32_t *slot_io,
                         struct job_summary *summary_out) {
    while (*slot_io < META_JOBS_MAX && controller->state.dictionary.job_count > 0) {
        const struct running_job *running = &controller->ddl_state->jobs[(*slot_io)++];
        if (running->job.kind == 0) continue;
        *summary_out = (struct job_summary){job_stage_of(running), running->job.node};
        return true;
    }
    return false;
}
