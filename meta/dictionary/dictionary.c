/* dictionary.c: queues DDL requests, schedules their decisions, and sends their replies.
 *
 *     DDL -> queue -> decision -> databases, objects, renames, drops: done at once (ddl.c)
 *                              -> changes that involve the shards: a job (job.c)
 *         -> answers: wait until every live SQL daemon has the new version -> DDL_DONE
 *
 *   (DICTIONARY-1) Each request has a nonce and is executed at most once. The store keeps the
 *       nonces of the last META_DONE_MAX finished requests, and those of the running ones in their
 *       jobs. A SQL daemon may therefore repeat a request after any lost message.
 *   (DICTIONARY-2) Each decision handles one request or one step of a job. A request waits only
 *       for jobs whose name locks conflict with its own (claim.c), and later requests overtake it.
 *       The exception is a request that waits for all jobs of a database or of the cluster. No new
 *       job starts there meanwhile, because overlapping jobs could otherwise delay it forever.
 *   (DICTIONARY-3) An account starts another job only while it has fewer jobs than there are free
 *       slots. One account thus gets at most half of the slots.
 *   (DICTIONARY-4) The shards delete a dropped table's rows once no statement uses the table. The
 *       reply to the DROP does not wait for that. A drop that a shard cannot make yet is put off,
 *       because an open transaction could otherwise keep all dropped tables in memory. So is a
 *       drop of rows or columns that a backup reads (B1), or that the history keeps (release.c).
 *   (DICTIONARY-5) A request is removed from the queue when it is cancelled or times out.
 *   (DICTIONARY-6) The reply goes to the newest request with the nonce, even if an older copy of
 *       the request arrives later. A reordered request starts nothing, because its sender may
 *       have cancelled it meanwhile, and a cancellation of a queued request leaves no record.
 *   (DICTIONARY-7) A request from a SQL daemon that was declared dead is refused, because the
 *       table lock that protected it may be gone (V5).
 *   (DICTIONARY-8) A requester that holds a table lock waits only briefly for a running job. The
 *       job may be waiting for a transaction that waits for that lock, which would be a deadlock.
 *   (DICTIONARY-9) A blocked request costs each decision a constant amount of work, whatever its
 *       size. Its locks are computed again only when the one that blocked it has become free.
 */

#include "meta/dictionary/dictionary.h"
#include "base/hash.h"
#include "base/planted.h"
#include "meta/core/context.h"
#include "meta/dictionary/dictionary_store.h"
#include "meta/job/ddl_state.h"
#include "meta/job/job.h"
#include "meta/state/physical_table.h"
#include "row/json/json_build.h"

/* How long a DDL request from a session with a table lock waits for a running schema change. The
 * time is short because that change may itself be waiting for the lock (DICTIONARY-8). */
#define LOCKED_QUEUE_US 100000
/* A job with a larger definition than JOB_SMALL_BYTES starts only while its account's jobs hold
 * fewer bytes than are left of JOBS_BYTES_MAX. That bounds the controller's memory, leaves room for
 * other accounts, and never delays an ordinary table. */
#define JOB_SMALL_BYTES (128 * KIB)
#define JOBS_BYTES_MAX  (4 * (uint64_t)DEFINITION_BYTES_MAX)
/* The pause between two passes over the dropped tables whose rows could not be deleted yet. */
#define DROP_PAUSE_US 20000
/* Round-robin slots after the jobs': queued DDL, and copying table definitions to a new binlog. */
enum { TURN_QUEUE = META_JOBS_MAX, TURN_STREAM, TURN_COUNT };

void dictionary_open(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    list_open(&ddl_state->queue);
    list_open(&ddl_state->answers);
    map_open(&ddl_state->daemons, controller->options.source);
    ddl_state->jobs = arena_array(&controller->controller_arena, struct running_job, META_JOBS_MAX);
    for (uint16_t slot = 0; slot < META_JOBS_MAX; slot++) {
        struct running_job *running = &ddl_state->jobs[slot];
        *running = (struct running_job){.job.slot = slot};
        arena_open(&running->phase_arena, controller->options.source, 0);
        run_open(&running->run, controller->options.source);
    }
    map_open(&ddl_state->database_versions, controller->options.source);
    arena_open(&ddl_state->versions_arena, controller->options.source, 0);
    run_open(&ddl_state->drop_run, controller->options.source);
    run_open(&ddl_state->fence_run, controller->options.source);
    run_open(&ddl_state->stream_run, controller->options.source);
    shard_load_open(controller);
    ddl_state->request_sequence = controller->options.seed & UINT32_MAX;
}

void dictionary_close(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    list_append(&controller->free_pending_requests, &ddl_state->queue);
    list_append(&controller->free_pending_requests, &ddl_state->answers);
    map_close(&ddl_state->database_versions);
    arena_close(&ddl_state->versions_arena);
    run_close(&ddl_state->drop_run);
    run_close(&ddl_state->fence_run);
    run_close(&ddl_state->stream_run);
    shard_load_close(controller);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        run_close(&ddl_state->jobs[slot].run);
        arena_close(&ddl_state->jobs[slot].phase_arena);
    }
    uint64_t cursor = 0;
    for (struct sql_daemon *daemon;
         (daemon = map_next(&controller->ddl_state->daemons, &cursor, NULL)) != NULL;) {
        transfer_end(&daemon->transfer);
        map_close(&daemon->outdated);
    }
    map_close(&ddl_state->daemons);
}

/* Returns the job that the request with this nonce has started, or NULL. */
static struct running_job *job_find(const struct ddl_state *ddl_state, uint64_t nonce) {
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        struct running_job *running = &ddl_state->jobs[slot];
        if (running->job.kind != 0 && running->job.nonce == nonce) return running;
    }
    return NULL;
}

static const struct meta_done *done_find(const struct meta_state *state, uint64_t nonce) {
    return map_find(&state->dictionary.done_by_nonce, nonce);
}

/* Queues the recorded reply if a request with this nonce has already finished (DICTIONARY-1).
 * Returns whether it has. */
static bool pending_request_answer_again(struct controller *controller,
                                         struct pending_request *pending_request) {
    const struct meta_done *done =
        done_find(&controller->state, pending_request->message->ddl.nonce);
    if (done == NULL) return false;
    pending_request->done = (struct ddl_done){.status = done->status,
                                              .nonce = done->nonce,
                                              .version = done->version,
                                              .table_id = done->table_id,
                                              .blocked_us = pending_request->blocked_us};
    if (list_holds(&pending_request->link)) list_remove(&pending_request->link);
    list_push_last(&controller->ddl_state->answers, &pending_request->link);
    return true;
}

static bool kind_is_report(uint8_t kind) { return kind == DDL_FILLED || kind == DDL_UNFILLABLE; }

/* Makes the sender of `request` the one that gets the job's replies. */
static void job_attach(const struct controller *controller, struct running_job *running,
                       const struct message *request) {
    if (running->request.request_id == 0) running->since_us = controller->now_us;
    running->request = request->header;
    running->wait_s = request->ddl.wait_s;
}

/* Handles a SQL daemon's report that its backfill, copy or validation has succeeded (DDL_FILLED) or
 * failed. A failure for another step cancels the job, but a rebuild takes it as a failed copy. */
static void on_fill_answer(struct running_job *running, const struct message *message) {
    bool gives_up = message->ddl.ddl_kind == DDL_UNFILLABLE;
    bool is_of_step = message->ddl.based_on == running->job.version;
    if (gives_up ? is_of_step || running->job.kind == DDL_REBUILD_TABLE
                 : is_of_step && running->is_fill_requested)
        running->fill_answer = message->ddl.ddl_kind;
    /* The report is for an earlier step, so ask for the current step's work again. */
    else if (!gives_up)
        running->is_fill_requested = false;
    else if (message->ddl.based_on == 0)
        running->given_up = STATUS_CANCELLED; /* The job will roll back (JOB-4). */
}

/* Removes an undecided request from the queue and answers it with `status` (DICTIONARY-5). */
static void pending_request_end(struct controller *controller,
                                struct pending_request *pending_request, enum status status) {
    struct ddl_done done = {.status = (uint8_t)status,
                            .nonce = pending_request->message->ddl.nonce,
                            .version = controller->state.dictionary.version};
    if (pending_request->blocked_since_us != 0)
        done.blocked_us = controller->now_us - pending_request->blocked_since_us;
    CHECK(!pending_request->is_decided);
    ddl_answer(controller, &pending_request->message->header, &done);
    pending_request_give(controller, pending_request);
    /* Requests that were queued after this one may be able to start now. */
    controller->is_decision_wanted = true;
}

static uint64_t pending_request_timeout_at(const struct pending_request *pending_request) {
    uint64_t wait_us = (uint64_t)pending_request->message->ddl.wait_s * 1000000;
    return wait_us == 0 || pending_request->is_decided ? UINT64_MAX
                                                       : pending_request->since_us + wait_us;
}

/* Returns when a requester that holds a table lock stops waiting for the running job
 * (DICTIONARY-8), or UINT64_MAX. */
static uint64_t pending_request_yields_at(const struct pending_request *pending_request) {
    bool is_blocked = pending_request->blocked_since_us != 0 && !pending_request->is_decided;
    if (!is_blocked || !pending_request->message->ddl.holds_lock) return UINT64_MAX;
    return pending_request->blocked_since_us + LOCKED_QUEUE_US;
}

static bool header_is_older(const struct message_header *header,
                            const struct message_header *known) {
    return header->from_incarnation == known->from_incarnation &&
           header->request_id < known->request_id;
}

/* Returns whether the message is an old copy of a request that has been sent again since
 * (DICTIONARY-6). Such a copy can still arrive from a closed connection. */
static bool ddl_is_late(const struct ddl_state *ddl_state, const struct message *message) {
    const struct list *lists[2] = {&ddl_state->queue, &ddl_state->answers};
    uint64_t nonce = message->ddl.nonce;
    const struct running_job *running = job_find(ddl_state, nonce);
    if (running != NULL) return header_is_older(&message->header, &running->request);
    for (uint32_t i = 0; i < 2; i++) {
        LIST_EACH(link, lists[i]) {
            const struct pending_request *pending_request =
                CONTAINER_OF(link, struct pending_request, link);
            if (pending_request->message->ddl.nonce == nonce)
                return header_is_older(&message->header, &pending_request->message->header);
        }
    }
    return false;
}

/* Notes a request, and returns whether a later one of its sender has arrived before it. */
static bool ddl_is_overtaken(struct controller *controller, const struct message_header *header) {
    struct sql_daemon *daemon = sql_daemon_of(controller, header->from_node);
    if (header->from_incarnation < daemon->ddl_incarnation) return false;
    if (header->from_incarnation == daemon->ddl_incarnation &&
        header->request_id < daemon->ddl_request_id)
        return true;
    daemon->ddl_incarnation = header->from_incarnation;
    daemon->ddl_request_id = header->request_id;
    return false;
}

/* Tells the sender of a request to send it again, if it still waits for a reply. */
static void ddl_send_back(struct controller *controller, const struct message_header *request) {
    struct message *message = controller_message(controller, MESSAGE_DONE, request->from_node);
    message->header.to_incarnation = request->from_incarnation;
    message->header.request_id = request->request_id;
    message->done = (struct done){.status = STATUS_UNAVAILABLE};
}

void dictionary_on_ddl(struct controller *controller, const struct message *message) {
    struct ddl_state *ddl_state = controller->ddl_state;
    if (ddl_is_late(ddl_state, message)) return;
    bool is_overtaken = ddl_is_overtaken(controller, &message->header);
    uint8_t kind = message->ddl.ddl_kind;
    controller->is_decision_wanted = true;
    struct running_job *running = job_find(ddl_state, message->ddl.nonce);
    if (running != NULL) {
        job_attach(controller, running, message);
        if (kind_is_report(kind))
            on_fill_answer(running, message);
        else
            running->is_fill_requested = false;
        return;
    }
    LIST_EACH(link, &ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (pending_request->message->ddl.nonce != message->ddl.nonce) continue;
        pending_request->message->header = message->header;
        /* A failure report for a request that has not started means that the SQL daemon cancels it.
         * dictionary_work will remove the request (DICTIONARY-5). */
        if (kind == DDL_UNFILLABLE) pending_request->message->ddl.ddl_kind = kind;
        return;
    }
    if (is_overtaken && done_find(&controller->state, message->ddl.nonce) == NULL) {
        /* A reordered request must not start, because its sender may have cancelled it since. */
        ddl_send_back(controller, &message->header);
        return;
    }
    LIST_EACH(link, &ddl_state->answers) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (pending_request->message->ddl.nonce == message->ddl.nonce)
            pending_request_give(controller, pending_request);
    }
    struct pending_request *pending_request = pending_request_take(controller, message);
    if (!pending_request_answer_again(controller, pending_request))
        list_push_last(&ddl_state->queue, &pending_request->link);
}

void dictionary_on_done(struct controller *controller, const struct message *message) {
    struct ddl_state *ddl_state = controller->ddl_state;
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++)
        if (run_on_done(controller, &ddl_state->jobs[slot].run, message)) return;
    if (run_on_done(controller, &ddl_state->fence_run, message)) return;
    if (run_on_done(controller, &ddl_state->load.run, message)) return;
    if (run_on_done(controller, &ddl_state->stream_run, message)) return;
    (void)run_on_done(controller, &ddl_state->drop_run, message);
}

void dictionary_on_explanation(struct controller *controller, const struct message *message) {
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        const struct running_job *running = &controller->ddl_state->jobs[slot];
        if (running->job.kind == 0 || !running->run.is_active) continue;
        struct message *passed = controller_message(
            controller, (enum message_kind)message->header.kind, running->job.node);
        const struct message_header header = passed->header;
        *passed = *message_copy(controller->out->arena, message);
        passed->header = header;
    }
}

static bool kind_is_job(uint8_t kind) {
    return kind == DDL_CREATE_TABLE || kind == DDL_ALTER_TABLE || kind == DDL_TRUNCATE_TABLE ||
           kind == DDL_REBUILD_TABLE || kind == DDL_EXCHANGE_PARTITION;
}

/* Returns whether the limits on running jobs allow one more for this request (DICTIONARY-3). */
static bool job_has_room(const struct controller *controller, const struct ddl *ddl) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    const struct meta_table *table = dictionary_table(dictionary, ddl->database, ddl->name);
    size_t size = MAX(ddl->definition.size, table == NULL ? 0 : table->definition_bytes.size);
    uint64_t owner_hash = hash_bytes(ddl->owner), bytes = 0, own_bytes = 0;
    uint32_t own_count = 0;
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        const struct running_job *running = &controller->ddl_state->jobs[slot];
        bytes += dictionary->jobs[slot].size;
        if (running->job.kind == 0 || running->job.owner_hash != owner_hash) continue;
        own_count++;
        own_bytes += dictionary->jobs[slot].size;
    }
    if (size > JOB_SMALL_BYTES && bytes + own_bytes >= JOBS_BYTES_MAX) return false;
    return own_count < META_JOBS_MAX - dictionary->job_count;
}

/* Returns a name lock that conflicts with a running job or an earlier waiter (`awaited`), or
 * NULL. */
static const struct claim *claim_in_conflict(const struct ddl_state *ddl_state,
                                             const struct claims *claims,
                                             const struct claims *awaited) {
    const struct claim *conflict = claims_conflict(claims, awaited);
    for (uint32_t slot = 0; slot < META_JOBS_MAX && conflict == NULL; slot++)
        conflict = claims_conflict(claims, &ddl_state->jobs[slot].claims);
    return conflict;
}

/* Returns whether a change of the dictionary would lack its second copy (R18). */
static bool dictionary_lacks_second_copy(const struct controller *controller) {
    const struct placement *placement = &controller->state.placement;
    return placement_lacks_second_copy(placement, placement_shard(placement, SHARD_SYSTEM));
}

/* Returns whether a DDL request must wait, for a free job slot or for a lock on a name. */
static bool request_is_blocked(struct controller *controller, struct pending_request *pending,
                               struct claims awaited) {
    const struct ddl *ddl = &pending->message->ddl;
    if (!kind_is_job(ddl->ddl_kind))
        awaited.count = 0;
    else if (!job_has_room(controller, ddl))
        return true;
    const struct claims last = {&pending->blocked_claim, pending->blocked_claim.key != 0};
    if (claim_in_conflict(controller->ddl_state, &last, &awaited) != NULL) return true;
    struct arena scratch;
    arena_open(&scratch, controller->options.source, 0);
    const struct claims claims = claims_of_request(controller, ddl, &scratch);
    const struct claim *conflict = claim_in_conflict(controller->ddl_state, &claims, &awaited);
    bool is_blocked = conflict != NULL;
    if (is_blocked) {
        pending->blocked_claim = *conflict;
        claims_add_wide(&pending->wide_claims, &claims, &pending->pending_request_arena);
    }
    arena_close(&scratch);
    return is_blocked;
}

/* Returns the first queued request that may be decided now (DICTIONARY-2), or NULL. */
static struct pending_request *queue_first(struct controller *controller, struct arena *arena) {
    struct claims awaited = {0}; /* The database-wide locks that earlier requests wait for. */
    if (dictionary_lacks_second_copy(controller)) return NULL;
    LIST_EACH(link, &controller->ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (!request_is_blocked(controller, pending_request, awaited)) return pending_request;
        if (pending_request->blocked_since_us == 0)
            pending_request->blocked_since_us = MAX(controller->now_us, (uint64_t)1);
        claims_add_wide(&awaited, &pending_request->wide_claims, arena);
    }
    return NULL;
}

/* Returns whether the dictionary is running out of versions or table ids. Versions have 32 bits,
 * and table ids lose some of theirs to SEQUENCE_KIND_BITS. Neither is reused. New changes are
 * refused early, so that the largest possible running job can still finish. */
static bool numbers_are_used_up(const struct decision *decision, const struct ddl *ddl) {
    const uint32_t reserve = 1u << 24;
    return decision->dictionary_version >= UINT32_MAX - reserve ||
           (decision->next_table_id >= ~SEQUENCE_KIND_BITS - reserve && kind_is_job(ddl->ddl_kind));
}

static bool ddl_revives(const struct ddl *ddl) {
    struct ddl_parts parts = ddl_parts_of(ddl);
    for (struct ddl part; ddl_parts_next(&parts, &part);)
        if (part.ddl_kind == DDL_REVIVE_TABLE) return true;
    return false;
}

/* Adds the request's change to the decision, or returns why it is refused. */
static enum status request_decide(struct controller *controller, struct decision *decision,
                                  const struct message *request, uint32_t *refused_out) {
    const struct ddl *ddl = &request->ddl;
    if (incarnation_is_ended(&decision->proposed, request->header.from_incarnation))
        return STATUS_ABORTED; /* The SQL daemon was declared dead, so its table lock is gone. */
    if (numbers_are_used_up(decision, ddl)) return STATUS_FULL;
    if (ddl->only_waits) return STATUS_OLD_SCHEMA;
    const struct claims claims = claims_of_request(controller, ddl, decision->arena);
    bool is_checked = (kind_is_job(ddl->ddl_kind) || ddl_revives(ddl)) &&
                      ddl->definition.size > 0 && ddl->based_on != 0 &&
                      ddl->based_on < controller->state.dictionary.version;
    if (is_checked && claims_have_changed(controller->ddl_state, &claims, ddl->based_on))
        return STATUS_OLD_SCHEMA;
    enum status status = ddl_decide(decision, request, refused_out);
    if (status == STATUS_OK && ddl->locked_names.size == 0)
        claims_note_change(controller, &claims, decision->dictionary_version);
    return status;
}

/* Decides or refuses the next queued request. Returns false if no request was ready. */
static bool queue_decide(struct controller *controller, struct decision *decision) {
    struct pending_request *pending_request = queue_first(controller, decision->arena);
    if (pending_request == NULL) return false;
    if (pending_request_answer_again(controller, pending_request)) return true;
    const struct ddl *ddl = &pending_request->message->ddl;
    uint32_t refused = 0;
    uint32_t pairs_before = decision->by_key.count;
    if (ddl->is_marked)
        effects_log(controller->out, LOG_LEVEL_INFO,
                    SLICE_LITERAL("a DDL request uses the artificial format level"));
    enum status status = request_decide(controller, decision, pending_request->message, &refused);
    pending_request->done = (struct ddl_done){
        .status = (uint8_t)status, .nonce = ddl->nonce, .version = decision->dictionary_version};
    if (status != STATUS_OK) {
        CHECK(decision->by_key.count == pairs_before);
        pending_request->done.version = controller->state.dictionary.version;
        pending_request->done.table_id = refused;
        ddl_answer(controller, &pending_request->message->header, &pending_request->done);
        pending_request_give(controller, pending_request);
        controller->is_decision_wanted = true;
        return true;
    }
    pending_request->is_decided = true;
    decision_put_statement(decision, ddl);
    if (PLANTED(EARLY_STATEMENT)) stream_on_visible(decision, ddl->nonce);
    if (kind_is_job(ddl->ddl_kind)) return true;
    struct meta_done done = {ddl->nonce, STATUS_OK, decision->dictionary_version, 0};
    decision_put_done(decision, &done);
    return true;
}

/* ---- deleting the rows of dropped tables in the background ---- */

static void drop_begin(struct controller *controller, const struct meta_drop *drop) {
    struct ddl_state *ddl_state = controller->ddl_state;
    /* Send the drop to every shard. A shard that never had the table answers OK. */
    run_begin(controller, &ddl_state->drop_run, RUN_TO_ALL);
    struct schema_item item = {.change = drop->is_of_columns ? SCHEMA_RECLAIM : SCHEMA_DROP,
                               .table_id = drop->table_id,
                               .version = drop->version};
    run_add(&ddl_state->drop_run, &item);
    for (uint32_t i = 0; i < drop->index_table_count; i++) {
        item.table_id = drop->index_tables[i];
        run_add(&ddl_state->drop_run, &item);
    }
    ddl_state->drop_table_id = drop->table_id;
}

/* Starts deleting the next dropped table that no statement, backup or restore point uses. If the
 * map changes during the scan, an entry may be skipped, and the next scan finds it. */
static void drop_begin_next(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    const struct map *drops = &controller->state.dictionary.drops;
    if (drops->count == 0 || controller->now_us < ddl_state->drop_again_us) return;
    for (const struct meta_drop *drop;
         (drop = map_next(drops, &ddl_state->drop_cursor, NULL)) != NULL;) {
        if (drop_is_released(&controller->state, drop) &&
            sql_daemons_have_released(controller, drop->version, &drop->table_id, 1) &&
            sql_daemons_have_released(controller, drop->version, drop->index_tables,
                                      drop->index_table_count) &&
            !sql_daemons_keep(controller, drop)) {
            drop_begin(controller, drop);
            return;
        }
    }
    ddl_state->drop_cursor = 0;
    /* Only a decision releases a drop, so nothing is polled while the history keeps all. */
    ddl_state->drop_again_us = UINT64_MAX;
    uint64_t cursor = 0;
    for (const struct meta_drop *drop; (drop = map_next(drops, &cursor, NULL)) != NULL;)
        if (drop_is_released(&controller->state, drop))
            ddl_state->drop_again_us = controller->now_us + DROP_PAUSE_US;
}

static void drop_work(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    if (ddl_state->drop_table_id != 0 && ddl_state->drop_run.has_met_busy) {
        ddl_state->drop_table_id = 0;
        ddl_state->drop_run.is_active = false;
    }
    if (ddl_state->drop_table_id == 0) drop_begin_next(controller);
    run_work(controller, &ddl_state->drop_run);
}

/* Returns whether the current step of a job sends the shards a definition of this table. */
static bool jobs_alter(const struct ddl_state *ddl_state, uint32_t table_id) {
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        const struct running_job *running = &ddl_state->jobs[slot];
        for (uint32_t i = 0; running->job.kind != 0 && i < running->run.item_count; i++) {
            const struct schema_item *item = &running->run.items[i];
            if (item->table_id == table_id && item->change == SCHEMA_ALTER) return true;
        }
    }
    return false;
}

static void drop_decide(struct controller *controller, struct decision *decision) {
    struct ddl_state *ddl_state = controller->ddl_state;
    if (release_is_due(controller)) decision_put_released(decision, ddl_state->release_version);
    if (ddl_state->drop_table_id == 0) return;
    bool is_over = run_is_done(&ddl_state->drop_run) || ddl_state->drop_run.failed != STATUS_OK;
    if (!is_over) return;
    /* An unpublished definition may be provisional. It schedules its SCHEMA_RECLAIM only if this
     * one is still due when it is published (PHYSICAL-TABLE-5). */
    if (jobs_alter(ddl_state, ddl_state->drop_table_id))
        ddl_state->drop_run.has_met_busy = true;
    else
        decision_end_drop(decision, ddl_state->drop_table_id);
}

/* ---- fencing dead SQL daemons (V5) ---- */

void dictionary_on_daemon_ended(struct controller *controller) {
    controller->ddl_state->is_fence_due = true;
    controller->ddl_state->fence_run.is_active = false;
}

/* Makes every shard confirm that it refuses the SQL daemons that were declared dead (V5). Only jobs
 * depend on that, so the shards are asked only while a job is running. */
static void fence_work(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    struct schema_run *run = &ddl_state->fence_run;
    if (!ddl_state->is_fence_due) return;
    if (!run->is_active && controller->state.dictionary.job_count > 0) {
        run_begin(controller, run, RUN_TO_ALL);
        run_add(run, &(struct schema_item){.change = SCHEMA_FENCE,
                                           .revision = controller->state.placement.revision});
    }
    run_work(controller, run);
    if (run_is_done(run)) ddl_state->is_fence_due = run->is_active = false;
}

/* ---- entry points for controller.c ---- */

/* Removes from the queue the DDL requests that the dictionary shows as started or finished. This
 * also covers the requests that an earlier controller has decided. */
static void queue_settle(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    LIST_EACH(link, &ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        pending_request->is_decided = false;
        struct running_job *running = job_find(ddl_state, pending_request->message->ddl.nonce);
        if (running != NULL) {
            job_attach(controller, running, pending_request->message);
            uint64_t since_us = pending_request->blocked_since_us;
            running->blocked_us = since_us == 0 ? 0 : controller->now_us - since_us;
            if (pending_request->message->ddl.ddl_kind == DDL_UNFILLABLE)
                running->given_up = STATUS_CANCELLED;
            pending_request_give(controller, pending_request);
        } else {
            (void)pending_request_answer_again(controller, pending_request);
        }
    }
}

/* Reloads the running schema change from the stored state. If the previous one has ended, it queues
 * the reply for the SQL daemon that requested it, even if another controller process finished it.
 */
static void job_settle(struct controller *controller, struct running_job *running) {
    struct message_header job_request = running->request;
    uint64_t blocked_us = running->blocked_us;
    uint64_t job_nonce = running->job.kind == 0 ? 0 : running->job.nonce;
    if (job_nonce == 0 && controller->state.dictionary.jobs[running->job.slot].size == 0) return;
    job_on_decided(controller, running);
    if (running->job.kind != 0)
        owner_reserve(&controller->state, running->reserved_key, running->reserved_bytes);
    const struct meta_done *ended =
        job_nonce == 0 ? NULL : done_find(&controller->state, job_nonce);
    if (ended == NULL || job_request.request_id == 0) return;
    struct message request = {.header = job_request};
    request.ddl.nonce = job_nonce;
    request.header.kind = MESSAGE_DDL;
    struct pending_request *pending_request = pending_request_take(controller, &request);
    pending_request->blocked_us = blocked_us;
    if (!pending_request_answer_again(controller, pending_request))
        pending_request_give(controller, pending_request);
}

void dictionary_on_load(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    ddl_state->drop_table_id = 0;
    ddl_state->drop_run.is_active = false;
    ddl_state->drop_again_us = ddl_state->release_version = 0;
    shard_load_reset(controller);
    claims_forget_changes(ddl_state, controller->state.dictionary.version);
    if (controller->state.placement.ended_count > 0) dictionary_on_daemon_ended(controller);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        struct schema_run *run = &ddl_state->jobs[slot].run;
        /* A new system shard lacks the step that the lost one has accepted (R16). */
        if (placement_replaces_system_shard(&controller->state.placement) && run->is_active &&
            run->shard_count > 0)
            run->shards[0] = (struct run_shard){.shard = run->shards[0].shard};
        job_settle(controller, &ddl_state->jobs[slot]);
    }
    queue_settle(controller);
    dictionary_push_to_all(controller);
}

static void answers_work(struct controller *controller) {
    if (dictionary_lacks_second_copy(controller)) return;
    LIST_EACH(link, &controller->ddl_state->answers) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (!sql_daemons_have_learned(controller, pending_request->done.version)) continue;
        ddl_answer(controller, &pending_request->message->header, &pending_request->done);
        pending_request_give(controller, pending_request);
    }
}

void dictionary_work(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    LIST_EACH(link, &ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        bool is_given_up = pending_request->message->ddl.ddl_kind == DDL_UNFILLABLE;
        if (is_given_up && !pending_request->is_decided)
            pending_request_end(controller, pending_request, STATUS_CANCELLED);
        else if (controller->now_us >= pending_request_timeout_at(pending_request))
            pending_request_end(controller, pending_request, STATUS_TIMEOUT);
        else if (controller->now_us >= pending_request_yields_at(pending_request))
            pending_request_end(controller, pending_request, STATUS_LOCK_NOWAIT);
    }
    answers_work(controller);
    shard_load_work(controller);
    stream_work(controller);
    fence_work(controller);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++)
        job_work(controller, &ddl_state->jobs[slot]);
    drop_work(controller);
}

void dictionary_on_peer(struct controller *controller, const struct peer *peer) {
    if (peer->peer_state != PEER_OPEN) return;
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++)
        run_on_open(controller, &controller->ddl_state->jobs[slot].run, peer->node);
    run_on_open(controller, &controller->ddl_state->drop_run, peer->node);
    run_on_open(controller, &controller->ddl_state->fence_run, peer->node);
    run_on_open(controller, &controller->ddl_state->load.run, peer->node);
    run_on_open(controller, &controller->ddl_state->stream_run, peer->node);
}

uint64_t dictionary_deadline(const struct controller *controller) {
    const struct ddl_state *ddl_state = controller->ddl_state;
    uint64_t at_us = MIN(run_deadline(&ddl_state->drop_run), run_deadline(&ddl_state->fence_run));
    at_us = MIN(at_us, MIN(shard_load_deadline(controller), run_deadline(&ddl_state->stream_run)));
    if (ddl_state->drop_table_id == 0 && controller->state.dictionary.drops.count > 0)
        at_us = MIN(at_us, ddl_state->drop_again_us);
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        const struct running_job *running = &ddl_state->jobs[slot];
        at_us = MIN(at_us, run_deadline(&running->run));
        if (job_timeout_at(running) > controller->now_us)
            at_us = MIN(at_us, job_timeout_at(running));
    }
    LIST_EACH(link, &ddl_state->queue) {
        const struct pending_request *pending_request =
            CONTAINER_OF(link, struct pending_request, link);
        at_us = MIN(at_us, MIN(pending_request_timeout_at(pending_request),
                               pending_request_yields_at(pending_request)));
    }
    return at_us;
}

/* Adds the next step of this slot's schema change to the pending write. False if none is ready. */
static bool slot_decide(struct controller *controller, uint32_t slot, struct decision *decision) {
    struct running_job *running = &controller->ddl_state->jobs[slot];
    if (running->job.kind == 0 || !job_decide(controller, running, decision)) return false;
    controller->ddl_state->deciding = running;
    claims_note_change(controller, &running->claims, decision->dictionary_version);
    return true;
}

static bool turn_decide(struct controller *controller, uint32_t turn, struct decision *decision) {
    if (turn == TURN_QUEUE) return queue_decide(controller, decision);
    if (turn == TURN_STREAM) return stream_decide(controller, decision);
    return slot_decide(controller, turn, decision);
}

/* Serves the jobs, the DDL queue and a starting binlog round-robin, so that none starves. */
void dictionary_decide(struct controller *controller, struct decision *decision) {
    struct ddl_state *ddl_state = controller->ddl_state;
    ddl_state->deciding = NULL;
    drop_decide(controller, decision);
    for (uint32_t i = 0; i < TURN_COUNT; i++) {
        uint32_t turn = ddl_state->turn;
        ddl_state->turn = (turn + 1) % TURN_COUNT;
        if (turn_decide(controller, turn, decision)) {
            controller->is_decision_wanted = true;
            return;
        }
    }
}

void dictionary_on_decided(struct controller *controller) {
    struct ddl_state *ddl_state = controller->ddl_state;
    const struct meta_drop *drop =
        ddl_state->drop_table_id == 0
            ? NULL
            : map_find(&controller->state.dictionary.drops, ddl_state->drop_table_id);
    if (ddl_state->drop_again_us == UINT64_MAX) ddl_state->drop_again_us = 0;
    /* Stop sending a drop that has finished, or that a later drop on the same table has
     * replaced. */
    if (drop == NULL || drop->version != ddl_state->drop_run.items[0].version) {
        ddl_state->drop_table_id = 0;
        ddl_state->drop_run.is_active = false;
    }
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++)
        job_settle(controller, &ddl_state->jobs[slot]);
    queue_settle(controller);
}

bool dictionary_on_refused(struct controller *controller, enum status status) {
    struct running_job *running = controller->ddl_state->deciding;
    if (running != NULL && !job_alter_is_settled(&running->job)) running->refusal = status;
    bool has_some = false;
    LIST_EACH(link, &controller->ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (!pending_request->is_decided) continue;
        pending_request->is_decided = false;
        pending_request_end(controller, pending_request, status);
        has_some = true;
    }
    return has_some;
}

void dictionary_on_stalled(struct controller *controller, uint64_t since_us) {
    struct ddl_state *ddl_state = controller->ddl_state;
    LIST_EACH(link, &ddl_state->queue) {
        struct pending_request *pending_request = CONTAINER_OF(link, struct pending_request, link);
        if (pending_request->since_us > since_us) continue;
        /* Until the dictionary is loaded, we cannot tell whether the request was already
         * executed. */
        if (!pending_request->is_decided) {
            bool is_new = dictionary_store_is_loaded(controller);
            pending_request_end(controller, pending_request,
                                is_new ? STATUS_UNAVAILABLE : STATUS_UNKNOWN_OUTCOME);
            continue;
        }
        /* The request stays queued, so that a repetition of it is not taken for a new one. */
        struct ddl_done done = {.status = STATUS_UNKNOWN_OUTCOME,
                                .nonce = pending_request->message->ddl.nonce};
        ddl_answer(controller, &pending_request->message->header, &done);
        pending_request->since_us = controller->now_us;
    }
    for (uint32_t slot = 0; slot < META_JOBS_MAX; slot++) {
        struct running_job *running = &ddl_state->jobs[slot];
        if (running->job.kind == 0 || running->request.request_id == 0) continue;
        struct ddl_done done = {.status = STATUS_UNKNOWN_OUTCOME, .nonce = running->job.nonce};
        wait_list_answer_job(controller, running, done);
        running->request.request_id = 0;
    }
    answers_work(controller);
}

void dictionary_describe(const struct controller *controller, struct json_builder *json) {
    const struct meta_dictionary *dictionary = &controller->state.dictionary;
    json_add_number(json, "schema_version", dictionary->version);
    json_add_number(json, "databases", dictionary->databases.count);
    json_add_number(json, "tables", dictionary->tables.count);
    json_add_bool(json, "schema_change", dictionary->job_count > 0);
}
