/* job.c: one change of a table, in steps between which two adjacent definitions are valid (V3).
 *
 *   step:  shards ------> (in the dictionary) drain ----> next step ...
 *          every shard    until no SQL daemon uses
 *          has taken it   the version before
 *   The last step ends in the dictionary.
 *
 *   CREATE, TRUNCATE   one step: the table is made in the shards, then it is public; one with
 *          foreign keys is frozen until nobody uses the version before (JOB-3)
 *   ALTER              as many as its indexes and constraints need: alter.c
 *   REBUILD            rebuild.c: rows are copied into a new table
 *
 *   - The job is in the store before its first SCHEMA is sent, and at its next step before that
 *     step's: a new controller goes on where this one was; everything it repeats is taken as done.
 *   (JOB-1) The requester fills hidden tables of new unique indexes (it is asked by DDL_DONE with
 *       BUSY). When it says that it cannot, or dies, the target loses those indexes, and the job
 *       goes back the same way. So it is with its proof that the rows meet new constraints: these
 *       go first, at once, and then all indexes that the job has added.
 *   (JOB-4) The requester may give up: it was killed, or has waited as long as it wants to for
 *       open transactions and running statements. Then shards that have taken the definition get
 *       the one of before again, at once (SCHEMA_REVERT), or the step is finished and the next one
 *       leads back. The requester is answered as soon as that is decided.
 *   (JOB-2) Index ids and table ids are never used again: their counters are in the store.
 *   (JOB-3) Who deletes parents has to know of a new table of children before there is one (See
 *       NOTES: Foreign keys).
 */
#include "meta/controller_private.h"

#define UNHEARD_S 30

/* ---- the job as bytes ---- */

struct slice job_encode(const struct job *job, struct arena *arena) {
    size_t size = 80 + job->current.size + job->target.size + job->partitioned.size;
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
    CHECK(!writer.failed);
    return writer_written(&writer);
}

static void job_decode(struct slice bytes, struct arena *arena, struct job *job_out) {
    *job_out = (struct job){0};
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
    job_out->current = arena_copy(arena, reader_slice(&reader));
    job_out->target = arena_copy(arena, reader_slice(&reader));
    job_out->partition = reader_u16(&reader);
    job_out->partitioned = arena_copy(arena, reader_slice(&reader));
    job_out->first_index_id = reader_u32(&reader);
    /* A job that an older version stored ends here. */
    if (reader_left(&reader) > 0) job_out->holds_lock = reader_u8(&reader);
    CHECK(!reader.failed); /* we wrote it */
}

/* Definitions in jobs were checked when they came. */
struct table_definition *job_definition(struct slice bytes, struct arena *arena) {
    struct table_definition *definition;
    enum status status = table_decode(bytes, arena, &definition);
    CHECK(status == STATUS_OK);
    return definition;
}

struct slice job_definition_bytes(const struct table_definition *definition, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    table_encode(definition, &bytes);
    return buffer_slice(&bytes);
}

uint32_t job_map_of(const struct table_definition *definition) {
    bool is_system = slice_equal(definition->database, SLICE_LITERAL("mysql"));
    return is_system ? MAP_SYSTEM : MAP_DEFAULT;
}

/* ---- what is sent to the shards ---- */

static void job_begin_shards(struct controller *controller) {
    struct changes *changes = &controller->changes;
    const struct job *job = &changes->job;
    struct arena *arena = &changes->job_arena;
    if (job->kind == DDL_REBUILD_TABLE) {
        rebuild_begin_shards(controller);
        return;
    }
    struct table_definition *definition = job_definition(job->current, arena);
    const struct meta_table *before =
        job->kind == DDL_ALTER_TABLE ? map_find(&controller->state.dictionary.tables, job->table_id)
                                     : NULL;
    struct stored_change change = {
        .definition = definition,
        .before = before == NULL ? NULL : meta_table_definition(before, arena),
        .make = job->kind == DDL_TRUNCATE_TABLE ? SCHEMA_REPLACE : SCHEMA_CREATE,
        .alter = job->step == ALTER_BACK ? SCHEMA_REVERT : SCHEMA_ALTER};
    bool are_kept = change.before != NULL && change.alter == SCHEMA_ALTER &&
                    (stored_are_kept(change.before, definition, arena) ||
                     constraints_step_alone(change.before, definition, arena));
    if (are_kept) change.alter = 0; /* STORED-3, CONSTRAINT-2 */
    run_begin(controller, &changes->job_run, job_map_of(definition));
    stored_enter(&changes->job_run, &change);
    if (changes->job_run.item_count == 0) controller->is_decision_wanted = true;
}

/* The new indexes of a definition that everybody uses. */
static void job_begin_backfill(struct controller *controller) {
    struct changes *changes = &controller->changes;
    const struct job *job = &changes->job;
    struct table_definition *definition = job_definition(job->current, &changes->job_arena);
    struct table_definition *target = job_definition(job->target, &changes->job_arena);
    run_begin(controller, &changes->job_run, job_map_of(definition));
    for (uint32_t i = 1; i < definition->index_count; i++) {
        const struct index_definition *index = &definition->indexes[i];
        if (index->state != INDEX_WRITE_ONLY || alter_index(target, index->id) == NULL) continue;
        struct stored_table stored = {0};
        while (table_next_stored(definition, &stored)) {
            struct schema_item item = {.change = SCHEMA_BACKFILL,
                                       .table_id = (uint32_t)stored.id,
                                       .version = job->version,
                                       .index_id = (uint16_t)index->id};
            if (stored.index == 0) run_add(&changes->job_run, &item);
        }
    }
}

void job_on_decided(struct controller *controller) {
    struct changes *changes = &controller->changes;
    struct arena scratch;
    arena_open(&scratch, controller->options.source, 0);
    struct job stored;
    job_decode(controller->state.dictionary.job, &scratch, &stored);
    bool is_same = stored.kind != 0 && stored.nonce == changes->job.nonce &&
                   stored.version == changes->job.version && stored.phase == changes->job.phase &&
                   stored.step == changes->job.step && stored.status == changes->job.status &&
                   changes->job.kind != 0;
    bool is_other_job = stored.nonce != changes->job.nonce;
    arena_close(&scratch);
    if (is_same) return;
    arena_reset(&changes->job_arena);
    job_decode(controller->state.dictionary.job, &changes->job_arena, &changes->job);
    changes->job_run.is_active = false;
    changes->is_backfilled = changes->is_fill_asked = false;
    changes->needs_validation =
        changes->job.kind == DDL_ALTER_TABLE &&
        table_has_constraint(job_definition(changes->job.target, &changes->job_arena),
                             CONSTRAINT_UNPROVEN);
    changes->fill_answer = 0;
    changes->since_us = controller->now_us;
    if (is_other_job || changes->job.status != STATUS_OK) changes->given_up = STATUS_OK;
    if (is_other_job || changes->job.kind == 0) changes->job_request.request_id = 0;
    if (changes->job.kind != 0 && changes->job.phase == JOB_SHARDS) job_begin_shards(controller);
}

/* ---- steps ---- */

void job_finish(struct decision *decision, const struct job *job) {
    struct meta_done done = {job->nonce, job->status, decision->dictionary_version, job->table_id};
    decision_put_done(decision, &done);
    decision_put_job(decision, SLICE_EMPTY);
}

/* An older snapshot would miss those of a partition that goes. */
static bool job_loses_rows(const struct table_definition *current, const struct meta_table *before,
                           struct arena *arena) {
    return before != NULL && stored_rows_go(meta_table_definition(before, arena), current);
}

/* The definition is in all shards: into the dictionary with it. */
static void job_publish(struct controller *controller, struct decision *decision) {
    struct job job = controller->changes.job;
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    const struct meta_table *before = map_find(&dictionary->tables, job.table_id);
    uint32_t version = decision_next_version(decision);
    job.holds_lock = 0;
    struct table_definition *born = job_definition(job.current, decision->arena);
    bool is_new = job.kind != DDL_ALTER_TABLE;
    bool is_child = is_new && born->foreign_key_count > 0; /* JOB-3 */
    if (is_child) born->options |= TABLE_FROZEN;
    if (is_new || job_loses_rows(born, before, decision->arena)) {
        born->born_version = version;
        job.current = job_definition_bytes(born, decision->arena);
    }
    decision_put_table(decision, job.table_id, job.next_index_id, job.current);
    const struct meta_table *old = map_find(&dictionary->tables, job.old_table_id);
    if (job.old_table_id != 0 && old != NULL) decision_drop_table(decision, old);
    if (is_child) {
        job.phase = JOB_DRAIN;
        job.version = decision->dictionary_version;
        decision_put_job(decision, job_encode(&job, decision->arena));
        return;
    }
    if (job.kind != DDL_ALTER_TABLE) {
        job_finish(decision, &job);
        return;
    }
    struct table_definition *current = job_definition(job.current, decision->arena);
    struct table_definition *target = job_definition(job.target, decision->arena);
    if (before != NULL) {
        const struct table_definition *then = meta_table_definition(before, decision->arena);
        stored_drop(decision, then, current);
        foreign_keys_rename(decision, then, current);
    }
    if (alter_is_done(current, target)) {
        job_finish(decision, &job);
        return;
    }
    job.phase = JOB_DRAIN;
    job.version = decision->dictionary_version; /* that nobody may be below */
    decision_put_job(decision, job_encode(&job, decision->arena));
}

/* A shard refused for good, or nobody wants it any more: what was made goes again. */
static void job_fail_shards(struct controller *controller, struct decision *decision,
                            enum status status) {
    struct job job = controller->changes.job;
    struct table_definition *definition = job_definition(job.current, decision->arena);
    const struct meta_table *table = map_find(&controller->state.dictionary.tables, job.table_id);
    const struct table_definition *before =
        table == NULL ? NULL : meta_table_definition(table, decision->arena);
    decision_next_version(decision);
    stored_drop(decision, definition, before);
    job.status = (uint8_t)status;
    job_finish(decision, &job);
}

static void job_next_step(struct controller *controller, struct decision *decision) {
    struct job job = controller->changes.job;
    struct table_definition *current = job_definition(job.current, decision->arena);
    struct table_definition *target = job_definition(job.target, decision->arena);
    struct table_definition next;
    job.version = decision_next_version(decision);
    job.phase = JOB_SHARDS;
    job.step = 0;
    if (!alter_next(current, target, decision->arena, &next)) {
        job_finish(decision, &job);
        return;
    }
    if (table_has_pending_constraints(current) && !table_has_pending_constraints(&next)) {
        *target = table_with_pending(target, decision->arena);
        job.target = job_definition_bytes(target, decision->arena);
    }
    job_put(decision, &job, &next);
}

/* The target without the indexes that `now` does not have in public; without its constraints that
 * are coming, and the indexes that came with them. */
static void job_drop_coming(struct decision *decision, struct job *job,
                            const struct table_definition *now, struct table_definition *target) {
    struct index_definition *kept =
        arena_array(decision->arena, struct index_definition, target->index_count);
    uint16_t count = 0;
    uint32_t gone_id = table_has_pending_constraints(target) ? job->first_index_id : UINT32_MAX;
    for (uint32_t i = 0; i < target->index_count; i++) {
        const struct index_definition *index = alter_index(now, target->indexes[i].id);
        if (i == 0 || (index != NULL && index->state == INDEX_PUBLIC && index->id < gone_id))
            kept[count++] = target->indexes[i];
    }
    *target = table_without_pending(target, decision->arena);
    const struct table_definition whole = *target;
    target->indexes = kept;
    target->index_count = count;
    stored_follow(target, &whole, now, decision->arena);
    job->target = job_definition_bytes(target, decision->arena);
}

/* JOB-1 */
static void job_give_up(struct controller *controller, struct decision *decision,
                        enum status status) {
    struct job job = controller->changes.job;
    struct table_definition *current = job_definition(job.current, decision->arena);
    struct table_definition *target = job_definition(job.target, decision->arena);
    job_drop_coming(decision, &job, current, target);
    job.status = (uint8_t)status;
    struct table_definition next = table_without_pending(current, decision->arena);
    job.version = decision_next_version(decision);
    job.phase = JOB_SHARDS;
    job.step = 0;
    if (!table_has_pending_constraints(current))
        (void)alter_next(current, target, decision->arena, &next);
    job_put(decision, &job, &next);
}

/* ---- giving up (JOB-4) ---- */

/* What the requester does itself takes its time. One that a new controller does not hear of may
 * have stopped asking while there was none. */
uint64_t job_late_at(const struct changes *changes) {
    bool is_unheard = changes->needs_validation && changes->job_request.request_id == 0;
    uint32_t wait_s = is_unheard ? UNHEARD_S : changes->wait_s;
    bool waits = changes->job.kind != 0 && changes->job.status == STATUS_OK && wait_s != 0 &&
                 !changes->is_fill_asked;
    return waits ? changes->since_us + (uint64_t)wait_s * 1000000 : UINT64_MAX;
}

enum status job_given_up(const struct controller *controller) {
    const struct changes *changes = &controller->changes;
    if (changes->job.status != STATUS_OK) return STATUS_OK; /* it goes back already */
    if (changes->given_up != STATUS_OK) return changes->given_up;
    if (changes->needs_validation && !job_is_wanted(controller, &changes->job))
        return STATUS_ABORTED;
    return controller->now_us >= job_late_at(changes) ? STATUS_TIMEOUT : STATUS_OK;
}

/* The definition that is in the dictionary enters the shards again, whichever have left it. */
static void job_go_back(struct controller *controller, struct decision *decision,
                        enum status status) {
    struct job job = controller->changes.job;
    const struct meta_table *table = map_find(&controller->state.dictionary.tables, job.table_id);
    CHECK(table != NULL); /* no other change since this one began */
    struct table_definition *before = meta_table_definition(table, decision->arena);
    struct table_definition *target = meta_table_definition(table, decision->arena);
    job.status = (uint8_t)status;
    job.step = ALTER_BACK;
    job.holds_lock = 0;
    job.version = decision_next_version(decision);
    stored_drop(decision, job_definition(job.current, decision->arena), before);
    job_drop_coming(decision, &job, before, target);
    job_put(decision, &job, before);
}

/* Whether indexes or constraints that are to be public are not yet. */
static bool job_is_coming(const struct table_definition *now,
                          const struct table_definition *target) {
    return !alter_has_indexes(now, target) || table_has_pending_constraints(now);
}

/* While statements still use the version before: the way back begins behind them. When only what
 * has gone is left to be tidied up, the change is made. */
static bool job_drain(struct controller *controller, struct decision *decision) {
    struct changes *changes = &controller->changes;
    struct job job = changes->job;
    enum status status = job_given_up(controller);
    if (status == STATUS_OK || changes->job_request.request_id == 0) return false;
    bool is_alter = job.kind == DDL_ALTER_TABLE; /* else the table is there */
    struct slice wanted = is_alter ? job.target : job.current;
    struct table_definition *current = job_definition(job.current, decision->arena);
    struct table_definition *target = job_definition(wanted, decision->arena);
    if (!job_is_coming(current, target)) {
        struct ddl_done done = {STATUS_OK, job.nonce, job.version, job.table_id, 0};
        dictionary_answer(controller, &changes->job_request, &done);
        changes->job_request.request_id = 0;
        return false;
    }
    if (table_has_pending_constraints(current)) { /* whoever has not heard of them need not */
        job_give_up(controller, decision, status);
        return true;
    }
    job_drop_coming(decision, &job, current, target);
    job.status = (uint8_t)status;
    decision_put_job(decision, job_encode(&job, decision->arena));
    return true;
}

/* A step that some shards have not taken. */
static bool job_decide_shards(struct controller *controller, struct decision *decision) {
    const struct changes *changes = &controller->changes;
    enum status status = changes->job_run.failed;
    /* The lock of a dead requester no longer keeps transactions away from the table. */
    if (changes->job.holds_lock && !job_is_wanted(controller, &changes->job))
        status = STATUS_ABORTED;
    if (status == STATUS_OK && run_is_done(&changes->job_run)) {
        job_publish(controller, decision);
        return true;
    }
    if (status == STATUS_OK) status = job_given_up(controller);
    if (status == STATUS_OK) return false;
    if (changes->job.kind == DDL_ALTER_TABLE && changes->job.step != ALTER_BACK)
        job_go_back(controller, decision, status);
    else
        job_fail_shards(controller, decision, status);
    return true;
}

bool job_is_wanted(const struct controller *controller, const struct job *job) {
    const struct meta_node *node = placement_node(&controller->state.placement, job->node);
    return node != NULL && node->is_live && node->incarnation == job->incarnation;
}

bool job_is_drained(struct controller *controller) {
    const struct changes *changes = &controller->changes;
    return members_have_left(controller, changes->job.version) && !changes->is_fence_due;
}

/* (JOB-3) Everybody knows the new table: it may be written to. */
static void job_thaw(struct controller *controller, struct decision *decision) {
    struct job job = controller->changes.job;
    struct table_definition *definition = job_definition(job.current, decision->arena);
    definition->options &= ~(uint32_t)TABLE_FROZEN;
    decision_next_version(decision);
    decision_put_table(decision, job.table_id, job.next_index_id,
                       job_definition_bytes(definition, decision->arena));
    job_finish(decision, &job);
}

/* Everybody keeps to the unproven constraints: the requester says whether the rows do. */
static bool job_decide_validation(struct controller *controller, struct decision *decision) {
    struct changes *changes = &controller->changes;
    if (changes->fill_answer == DDL_FILLED) {
        job_next_step(controller, decision);
        return true;
    }
    enum status status = changes->job_run.failed;
    if (status == STATUS_OK) status = job_given_up(controller);
    if (changes->fill_answer == DDL_UNFILLABLE) status = STATUS_DUPLICATE;
    if (status != STATUS_OK) {
        job_give_up(controller, decision, status);
        return true;
    }
    const struct table_definition *current = job_definition(changes->job.current, decision->arena);
    changes->is_backfilled = constraints_await(controller, current, decision->arena);
    return false;
}

/* Everybody has left the version before: fill what is new, then the next step. */
static bool job_decide_drained(struct controller *controller, struct decision *decision) {
    struct changes *changes = &controller->changes;
    struct table_definition *current = job_definition(changes->job.current, decision->arena);
    struct table_definition *target = job_definition(changes->job.target, decision->arena);
    if (table_has_constraint(current, CONSTRAINT_UNPROVEN))
        return job_decide_validation(controller, decision);
    bool has_unique = alter_has_unfilled(current, target, INDEX_UNIQUE);
    bool has_ordered = alter_has_unfilled(current, target, INDEX_ORDERED);
    bool is_given_up = changes->given_up != STATUS_OK && changes->job.status == STATUS_OK;
    if (is_given_up && job_is_coming(current, target)) {
        job_give_up(controller, decision, changes->given_up);
        return true;
    }
    if ((has_unique || has_ordered) && !changes->is_backfilled) {
        if (!changes->job_run.is_active) job_begin_backfill(controller);
        if (changes->job_run.failed != STATUS_OK) {
            job_give_up(controller, decision, changes->job_run.failed);
            return true;
        }
        if (!run_is_done(&changes->job_run)) return false;
        changes->is_backfilled = true;
    }
    if (has_unique && changes->fill_answer != DDL_FILLED) {
        if (changes->fill_answer == DDL_UNFILLABLE) {
            job_give_up(controller, decision, STATUS_DUPLICATE);
            return true;
        }
        if (!job_is_wanted(controller, &changes->job)) {
            job_give_up(controller, decision, STATUS_ABORTED);
            return true;
        }
        return false;
    }
    job_next_step(controller, decision);
    return true;
}

bool job_decide(struct controller *controller, struct decision *decision) {
    struct changes *changes = &controller->changes;
    if (changes->job.kind == DDL_REBUILD_TABLE) return rebuild_decide(controller, decision);
    if (changes->job.phase == JOB_SHARDS) return job_decide_shards(controller, decision);
    if (!job_is_drained(controller)) return job_drain(controller, decision);
    if (changes->job.kind != DDL_ALTER_TABLE) {
        job_thaw(controller, decision);
        return true;
    }
    return job_decide_drained(controller, decision);
}

/* The requester is asked to fill hidden tables or for its proof, once for each time it asks. */
static void job_ask_fill(struct controller *controller) {
    struct changes *changes = &controller->changes;
    if (changes->is_fill_asked || changes->fill_answer != 0) return;
    if (changes->job_request.request_id == 0) return;
    struct table_definition *current = job_definition(changes->job.current, &changes->job_arena);
    struct table_definition *target = job_definition(changes->job.target, &changes->job_arena);
    bool is_copy = changes->job.kind == DDL_REBUILD_TABLE;
    bool is_proof = table_has_constraint(current, CONSTRAINT_UNPROVEN);
    if (!is_copy && !is_proof && !alter_has_unfilled(current, target, INDEX_UNIQUE)) return;
    struct ddl_done ask = {STATUS_BUSY, changes->job.nonce, changes->job.version,
                           changes->job.table_id, 0};
    dictionary_answer(controller, &changes->job_request, &ask);
    changes->is_fill_asked = true;
}

/* (JOB-4) What goes back needs nobody. A frozen table is thawed first, and a step that enters no
 * shard is made: that takes no time. */
static void job_let_go(struct controller *controller) {
    struct changes *changes = &controller->changes;
    enum status status = (enum status)changes->job.status;
    if (changes->job_request.request_id == 0 || changes->job.kind != DDL_ALTER_TABLE) return;
    if (status != STATUS_CANCELLED && status != STATUS_TIMEOUT) return;
    if (changes->job.phase == JOB_SHARDS && changes->job_run.item_count == 0) return;
    struct ddl_done done = {changes->job.status, changes->job.nonce, changes->job.version, 0, 0};
    dictionary_answer(controller, &changes->job_request, &done);
    changes->job_request.request_id = 0;
}

void job_work(struct controller *controller) {
    struct changes *changes = &controller->changes;
    if (changes->job.kind == 0) return;
    job_let_go(controller);
    if (controller->now_us >= job_late_at(changes)) controller->is_decision_wanted = true;
    run_work(controller, &changes->job_run);
    bool is_copying = changes->job.kind == DDL_REBUILD_TABLE && changes->job.step == REBUILD_COPY &&
                      job_is_drained(controller); /* JOB-3 */
    if (changes->job.phase == JOB_DRAIN && (changes->is_backfilled || is_copying))
        job_ask_fill(controller);
}
