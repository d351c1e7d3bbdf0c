/* pipeline.c: the queue of batches, the transactions that they form, and the meaning of each reply.
 *
 *     QUEUED --> PREPARING --> EXECUTING --> SENT --> COMPLETED
 *
 * The server answers commands in order and runs each of them whatever became of the one before. A
 * command that is only right if an earlier one succeeded must therefore wait until the pipeline has
 * drained. Everything else is sent without waiting.
 *
 *   (CLIENT-PIPELINE-1) A transaction runs with autocommit off, and the server has confirmed that
 *       before its first statement is sent. After a deadlock has rolled the transaction back, its
 *       later statements thus begin another one, which is rolled back too. After BEGIN they would
 *       commit.
 *   (CLIENT-PIPELINE-2) A transaction with writes is committed only after all its statements have
 *       succeeded. Nothing follows its COMMIT or ROLLBACK until that has succeeded too.
 *   (CLIENT-PIPELINE-3) A transaction fails when its connection is lost, and no further command is
 *       sent for a transaction that has failed.
 *   (CLIENT-PIPELINE-4) After a lost connection, batches are sent again only if all that were in
 *       flight are plain reads. So no write is repeated, and no read overtakes one.
 */
#include "client/private.h"
#include "row/mysql_error.h"

/* Batches are encoded while less than this is unsent. */
#define UNSENT_BYTES_MAX ((size_t)256 * 1024)

enum command_kind {
    SENT_SETUP,
    SENT_AUTOCOMMIT,
    SENT_PREPARE,
    SENT_REQUEST,
    SENT_COMMIT,     /* Of a transaction with writes. */
    SENT_END_OF_TXN, /* ROLLBACK, or the COMMIT of a transaction without writes. */
};

/* A command whose reply has not ended. */
struct command {
    enum command_kind kind;
    uint32_t request_index;
    struct tessera_batch *batch; /* The batch that cannot complete before the reply, or NULL. */
};

void tessera_pipeline_open(struct client_pipeline *pipeline) {
    TAILQ_INIT(&pipeline->queue);
    TAILQ_INIT(&pipeline->completed);
}

void tessera_pipeline_free(struct client_pipeline *pipeline) {
    tessera_vector_free(&pipeline->awaited);
    tessera_reply_free(&pipeline->reply);
}

/* ---- Awaited replies ---- */

bool tessera_pipeline_awaits_reply(const struct client_pipeline *pipeline) {
    return pipeline->awaited_first < pipeline->awaited.size;
}

static struct command first_awaited(const struct client_pipeline *pipeline) {
    return *(const struct command *)(const void *)(pipeline->awaited.data +
                                                   pipeline->awaited_first);
}

static void await(struct tessera_connection *connection, struct command command) {
    struct vector *awaited = &connection->pipeline.awaited;
    vector_bytes(awaited, &command, sizeof command);
    /* The connection is then closed before the command leaves the process. */
    if (awaited->failed) connection->stream.output.failed = true;
    if (command.batch != NULL) command.batch->awaited_count++;
}

static void drop_first_awaited(struct client_pipeline *pipeline) {
    struct tessera_batch *batch = first_awaited(pipeline).batch;
    if (batch != NULL) batch->awaited_count--;
    pipeline->awaited_first += sizeof(struct command);
    if (2 * pipeline->awaited_first < pipeline->awaited.size) return;
    tessera_vector_shift(&pipeline->awaited, pipeline->awaited_first);
    pipeline->awaited_first = 0;
}

static void send_query(struct tessera_connection *connection, const char *sql,
                       enum command_kind kind, struct tessera_batch *batch) {
    tessera_packet_query(&connection->stream, sql);
    await(connection, (struct command){.kind = kind, .batch = batch});
}

/* ---- Completion and failure ---- */

static bool is_aborted(const struct tessera_batch *batch) {
    return batch->txn != 0 && batch->error.status != TESSERA_OK;
}

static void stop_sending(struct client_pipeline *pipeline, struct tessera_batch *batch) {
    batch->stage = BATCH_SENT;
    while (pipeline->unsent != NULL && pipeline->unsent->stage == BATCH_SENT)
        pipeline->unsent = TAILQ_NEXT(pipeline->unsent, queue_link);
}

static void complete_batches(struct client_pipeline *pipeline) {
    struct tessera_batch *batch;
    while ((batch = TAILQ_FIRST(&pipeline->queue)) != NULL && batch->stage == BATCH_SENT &&
           batch->awaited_count == 0) {
        TAILQ_REMOVE(&pipeline->queue, batch, queue_link);
        if (batch->is_abandoned) {
            tessera_batch_free(batch);
            continue;
        }
        tessera_batch_settle(batch);
        batch->stage = BATCH_COMPLETED;
        TAILQ_INSERT_TAIL(&pipeline->completed, batch, queue_link);
    }
}

static void end_server_txn(struct tessera_connection *connection, const char *sql,
                           struct tessera_batch *batch) {
    struct client_pipeline *pipeline = &connection->pipeline;
    send_query(connection, sql, SENT_END_OF_TXN, batch);
    pipeline->must_drain |= pipeline->server_txn_writes; /* CLIENT-PIPELINE-2 */
    pipeline->server_txn = 0;
    pipeline->server_txn_writes = false;
}

static void abort_batch(struct tessera_batch *batch, const struct tessera_error *error) {
    if (!is_aborted(batch)) batch->error = tessera_batch_keep_error(batch, error);
    stop_sending(&batch->connection->pipeline, batch); /* CLIENT-PIPELINE-3 */
}

/* Fails the batches of a transaction, and rolls it back at once to release its locks. If there is a
 * `culprit`, no earlier batch of the transaction is in flight, and it completes after the rollback.
 */
static void abort_txn(struct tessera_connection *connection, uint64_t txn,
                      const struct tessera_error *cause, struct tessera_batch *culprit) {
    struct client_pipeline *pipeline = &connection->pipeline;
    struct failure aborted;
    tessera_failure_set(&aborted, TESSERA_ABORTED, "the transaction was rolled back: %s",
                        cause->message);
    if (txn == pipeline->open_txn && pipeline->open_txn_failure.error.status == TESSERA_OK)
        tessera_failure_copy(&pipeline->open_txn_failure, &aborted.error);
    struct tessera_batch *batch = culprit != NULL ? culprit : TAILQ_FIRST(&pipeline->queue);
    for (; batch != NULL; batch = TAILQ_NEXT(batch, queue_link)) {
        if (batch->txn == txn) abort_batch(batch, &aborted.error);
        if (batch->txn != txn && culprit != NULL) break; /* A transaction's batches are adjacent. */
    }
    if (pipeline->server_txn == txn) end_server_txn(connection, "ROLLBACK", culprit);
}

/* Sends nothing more for the batch. Its operations without a result get the error. */
static void fail_batch(struct tessera_batch *batch, const struct tessera_error *error) {
    bool was_aborted = is_aborted(batch);
    tessera_batch_note_error(batch, tessera_batch_keep_error(batch, error));
    stop_sending(&batch->connection->pipeline, batch);
    if (batch->txn != 0 && !was_aborted) abort_txn(batch->connection, batch->txn, error, batch);
}

static void fail_request(struct tessera_batch *batch, struct client_request *request,
                         const struct tessera_error *error) {
    if (is_aborted(batch)) return; /* The error may be a mere consequence of the first one. */
    tessera_request_fail(batch, request, tessera_batch_keep_error(batch, error));
    if (batch->txn != 0) abort_txn(batch->connection, batch->txn, error, batch);
}

void tessera_pipeline_fail_first(struct tessera_connection *connection,
                                 const struct tessera_error *error) {
    struct tessera_batch *batch = TAILQ_FIRST(&connection->pipeline.queue);
    fail_batch(batch, error);
    complete_batches(&connection->pipeline);
}

/* ---- Submission ---- */

/* Returns the transaction of a batch with this mode, and opens one if necessary. */
static uint64_t join_txn(struct client_pipeline *pipeline, enum tessera_mode mode) {
    if (mode == TESSERA_AUTOCOMMIT) return 0;
    if (pipeline->open_txn == 0) {
        pipeline->open_txn = ++pipeline->serial;
        pipeline->open_txn_failure.error.status = TESSERA_OK;
    }
    return pipeline->open_txn;
}

static enum tessera_status admit(struct tessera_batch *batch, enum tessera_mode mode) {
    struct tessera_connection *connection = batch->connection;
    const char *fault = NULL;
    if (batch->refusal.error.status != TESSERA_OK)
        return tessera_failure_copy(&connection->failure, &batch->refusal.error);
    if (mode == TESSERA_AUTOCOMMIT && connection->pipeline.open_txn != 0)
        fault = "a transaction is open. End it with TESSERA_COMMIT or TESSERA_ROLLBACK";
    if (batch_is_in_flight(batch)) fault = "the batch is in flight already";
    if (fault == NULL) return TESSERA_OK;
    return tessera_failure_set(&connection->failure, TESSERA_INVALID, "%s", fault);
}

static enum tessera_status enqueue(struct tessera_batch *batch, enum tessera_mode mode,
                                   uint64_t txn) {
    struct client_pipeline *pipeline = &batch->connection->pipeline;
    tessera_batch_receive(batch);
    batch->stage = BATCH_FILLING;
    batch->mode = mode;
    batch->txn = txn;
    if (!tessera_request_plan(batch)) return tessera_failure_no_memory(&batch->connection->failure);
    tessera_batch_clear_results(batch);
    batch->stage = BATCH_QUEUED;
    TAILQ_INSERT_TAIL(&pipeline->queue, batch, queue_link);
    if (pipeline->unsent == NULL) pipeline->unsent = batch;
    if (txn != 0 && pipeline->open_txn_failure.error.status != TESSERA_OK)
        abort_batch(batch, &pipeline->open_txn_failure.error);
    return TESSERA_OK;
}

enum tessera_status tessera_pipeline_submit(struct tessera_batch *batch, enum tessera_mode mode,
                                            uint64_t now_ms) {
    struct tessera_connection *connection = batch->connection;
    struct client_pipeline *pipeline = &connection->pipeline;
    enum tessera_status status = admit(batch, mode);
    uint64_t txn = join_txn(pipeline, mode);
    if (status == TESSERA_OK) status = enqueue(batch, mode, txn);
    if (status == TESSERA_OK) batch->deadline_ms = now_ms + connection->options.timeout_ms;
    if (status != TESSERA_OK && txn != 0)
        abort_txn(connection, txn, &connection->failure.error, NULL);
    if (mode == TESSERA_COMMIT || mode == TESSERA_ROLLBACK) pipeline->open_txn = 0;
    complete_batches(pipeline);
    return status;
}

/* ---- Sending ---- */

void tessera_pipeline_set_up(struct tessera_connection *connection) {
    static const char *const isolation[] = {
        [TESSERA_READ_COMMITTED] = "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED",
        [TESSERA_REPEATABLE_READ] = "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ",
        [TESSERA_SERIALIZABLE] = "SET SESSION TRANSACTION ISOLATION LEVEL SERIALIZABLE",
    };
    /* With the first two modes, a row gets exactly the key that it was written with. */
    send_query(connection,
               "SET NAMES utf8mb4, autocommit=1, sql_mode='STRICT_ALL_TABLES,NO_AUTO_VALUE_ON_ZERO,"
               "ONLY_FULL_GROUP_BY,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO'",
               SENT_SETUP, NULL);
    send_query(connection, isolation[connection->options.isolation], SENT_SETUP, NULL);
    if (connection->options.init_sql != NULL)
        send_query(connection, connection->options.init_sql, SENT_SETUP, NULL);
    connection->pipeline.is_autocommit = true;
    tessera_collector_restart(&connection->collector);
}

static void send_preparations(struct tessera_connection *connection, struct tessera_batch *batch) {
    struct client_pipeline *pipeline = &connection->pipeline;
    uint64_t round = ++pipeline->serial;
    bool needs_autocommit = batch->txn == 0;
    batch->stage = BATCH_PREPARING;
    if (batch_request_count(batch) > 0 && pipeline->is_autocommit != needs_autocommit) {
        send_query(connection, needs_autocommit ? "SET autocommit=1" : "SET autocommit=0",
                   SENT_AUTOCOMMIT, batch);
    }
    for (uint32_t i = 0; i < batch_request_count(batch); i++) {
        const struct client_request *request = batch_request(batch, i);
        struct server_statement *prepared = request->prepared;
        if (prepared == NULL || prepared->generation == connection->generation) continue;
        if (prepared->round == round || request->is_finished) continue;
        prepared->round = round;
        tessera_request_send_prepare(batch, request);
        await(connection, (struct command){SENT_PREPARE, i, batch});
    }
    pipeline->must_drain = batch->awaited_count > 0; /* CLIENT-PIPELINE-1 */
}

static void check_parameter_count(struct tessera_batch *batch, struct client_request *request) {
    size_t count = batch_operation(batch, request->first)->parameter_count;
    if (request->is_finished || request->prepared == NULL) return;
    if (request->prepared->parameter_count == count * request->key_count) return;
    struct failure failure;
    tessera_failure_set(&failure, TESSERA_INVALID, "the statement has %u parameters, not %zu",
                        request->prepared->parameter_count, count);
    fail_request(batch, request, &failure.error);
}

static void send_requests(struct tessera_connection *connection, struct tessera_batch *batch) {
    struct client_pipeline *pipeline = &connection->pipeline;
    for (uint32_t i = 0; i < batch_request_count(batch); i++)
        check_parameter_count(batch, batch_request(batch, i));
    if (is_aborted(batch)) return;
    batch->stage = BATCH_EXECUTING;
    for (uint32_t i = 0; i < batch_request_count(batch); i++) {
        if (batch_request(batch, i)->is_finished) continue;
        tessera_request_send(batch, batch_request(batch, i));
        await(connection, (struct command){SENT_REQUEST, i, batch});
    }
    if (batch->txn != 0 && batch_request_count(batch) > 0) {
        pipeline->server_txn = batch->txn;
        pipeline->server_txn_writes |= batch->writes;
    }
    /* CLIENT-PIPELINE-2 */
    pipeline->must_drain = batch->mode == TESSERA_COMMIT && pipeline->server_txn_writes;
}

static void send_end(struct tessera_connection *connection, struct tessera_batch *batch) {
    struct client_pipeline *pipeline = &connection->pipeline;
    stop_sending(pipeline, batch);
    if (pipeline->server_txn == 0 || batch->mode == TESSERA_NO_COMMIT) return;
    if (batch->mode == TESSERA_COMMIT && pipeline->server_txn_writes) {
        /* The transaction counts as open until the reply, since a failed COMMIT may not end it. */
        send_query(connection, "COMMIT", SENT_COMMIT, batch);
        pipeline->must_drain = true;
        return;
    }
    end_server_txn(connection, batch->mode == TESSERA_COMMIT ? "COMMIT" : "ROLLBACK", batch);
}

/* A request that was sent and not awaited would have no outcome. */
static bool has_room_to_await(struct client_pipeline *pipeline, const struct tessera_batch *batch) {
    size_t count = (size_t)batch_request_count(batch) + 1;
    bool has_room = vector_reserve(&pipeline->awaited, count * sizeof(struct command));
    pipeline->awaited.failed = false;
    return has_room;
}

void tessera_pipeline_send(struct tessera_connection *connection) {
    struct client_pipeline *pipeline = &connection->pipeline;
    struct tessera_batch *batch;
    while ((batch = pipeline->unsent) != NULL) {
        if (pipeline->must_drain && tessera_pipeline_awaits_reply(pipeline)) break;
        pipeline->must_drain = false;
        if (batch->stage != BATCH_EXECUTING && !has_room_to_await(pipeline, batch)) {
            fail_batch(batch, &(struct tessera_error){TESSERA_NO_MEMORY, 0, OUT_OF_MEMORY});
        } else if (batch->stage == BATCH_QUEUED) {
            if (stream_unsent(&connection->stream) >= UNSENT_BYTES_MAX) break;
            send_preparations(connection, batch);
        } else if (batch->stage == BATCH_PREPARING) {
            send_requests(connection, batch);
        } else {
            send_end(connection, batch);
        }
    }
    complete_batches(pipeline);
}

/* ---- Replies ---- */

static void on_request_done(struct tessera_batch *batch, struct client_request *request) {
    if (is_aborted(batch)) return;
    struct tessera_error error = tessera_collector_finish(batch, request);
    request->is_finished = true;
    if (error.status != TESSERA_OK) fail_request(batch, request, &error);
}

static void on_done(struct tessera_connection *connection, struct command command) {
    struct client_pipeline *pipeline = &connection->pipeline;
    struct tessera_batch *batch = command.batch;
    switch (command.kind) {
    case SENT_SETUP:
    case SENT_END_OF_TXN: return;
    case SENT_AUTOCOMMIT: pipeline->is_autocommit = batch->txn == 0; return;
    case SENT_PREPARE:
        *batch_request(batch, command.request_index)->prepared =
            (struct server_statement){.generation = connection->generation,
                                      .id = pipeline->reply.statement_id,
                                      .parameter_count = pipeline->reply.parameter_count};
        return;
    case SENT_REQUEST: on_request_done(batch, batch_request(batch, command.request_index)); return;
    case SENT_COMMIT:
        pipeline->server_txn = 0;
        pipeline->server_txn_writes = false;
        return;
    }
}

static void on_prepare_error(struct tessera_batch *batch, uint32_t first,
                             const struct tessera_error *error) {
    const struct server_statement *prepared = batch_request(batch, first)->prepared;
    for (uint32_t i = first; i < batch_request_count(batch); i++) {
        struct client_request *request = batch_request(batch, i);
        if (request->prepared == prepared) fail_request(batch, request, error);
    }
}

static void on_request_error(struct tessera_batch *batch, struct client_request *request,
                             const struct tessera_error *error) {
    static const struct tessera_error conflict = {
        TESSERA_DUPLICATE, ER_DUP_ENTRY, "a row with another key has the same unique value"};
    const struct operation *operation = batch_operation(batch, request->first);
    bool is_conflict = tessera_statement_is_upsert_conflict(operation, error);
    fail_request(batch, request, is_conflict ? &conflict : error);
}

/* Returns false if the state of the session is no longer known. */
static bool on_error(struct command command, const struct tessera_error *error) {
    struct tessera_batch *batch = command.batch;
    switch (command.kind) {
    case SENT_SETUP: return false;
    case SENT_AUTOCOMMIT:
    case SENT_COMMIT: fail_batch(batch, error); return true;
    case SENT_PREPARE: on_prepare_error(batch, command.request_index, error); return true;
    case SENT_REQUEST:
        on_request_error(batch, batch_request(batch, command.request_index), error);
        return true;
    case SENT_END_OF_TXN:
        if (batch != NULL) fail_batch(batch, error);
        return error->number == ER_LOCK_DEADLOCK; /* This error has ended the transaction. */
    }
    return false;
}

static enum reply_event decode(struct client_pipeline *pipeline, struct command command,
                               struct slice payload) {
    if (command.kind != SENT_REQUEST) {
        bool is_prepare = command.kind == SENT_PREPARE;
        return tessera_reply_decode(&pipeline->reply,
                                    is_prepare ? REPLY_TO_PREPARE : REPLY_TO_QUERY, payload);
    }
    const struct client_request *request = batch_request(command.batch, command.request_index);
    enum reply_format format = request->prepared == NULL ? REPLY_TO_QUERY : REPLY_TO_EXECUTE;
    enum reply_event event = tessera_reply_decode(&pipeline->reply, format, payload);
    if (event == REPLY_ROW && !tessera_collector_on_row(command.batch, request))
        return REPLY_MALFORMED;
    return event;
}

bool tessera_pipeline_on_packet(struct tessera_connection *connection, struct slice payload,
                                struct failure *failure_out, enum doubt *doubt_out) {
    struct client_pipeline *pipeline = &connection->pipeline;
    bool is_error = payload.size > 0 && payload.data[0] == MARK_ERROR;
    bool is_awaited = tessera_pipeline_awaits_reply(pipeline);
    *doubt_out = DOUBT_MAY_HAVE_RUN;
    if (is_error &&
        (tessera_failure_decode(failure_out, payload) == TESSERA_UNAVAILABLE || !is_awaited)) {
        failure_out->error.status = TESSERA_UNAVAILABLE;
        *doubt_out = DOUBT_NONE;
        return false;
    }
    struct command command = is_awaited ? first_awaited(pipeline) : (struct command){0};
    bool can_go_on = true;
    switch (is_awaited ? decode(pipeline, command, payload) : REPLY_MALFORMED) {
    case REPLY_CONTINUES:
    case REPLY_ROW: return true;
    case REPLY_DONE: on_done(connection, command); break;
    case REPLY_ERROR: can_go_on = on_error(command, &failure_out->error); break;
    case REPLY_NO_MEMORY: tessera_failure_no_memory(failure_out); return false;
    case REPLY_MALFORMED:
        tessera_failure_set(failure_out, TESSERA_UNAVAILABLE, "the server sent a malformed reply");
        return false;
    }
    if (!can_go_on && command.kind != SENT_SETUP) failure_out->error.status = TESSERA_UNAVAILABLE;
    tessera_collector_restart(&connection->collector);
    drop_first_awaited(pipeline);
    complete_batches(pipeline);
    return can_go_on;
}

/* ---- A lost connection ---- */

/* CLIENT-PIPELINE-4 */
static bool can_repeat_all(const struct client_pipeline *pipeline) {
    for (const struct tessera_batch *batch = TAILQ_FIRST(&pipeline->queue);
         batch != NULL && batch->stage >= BATCH_EXECUTING; batch = TAILQ_NEXT(batch, queue_link)) {
        if (!batch->can_repeat) return false;
    }
    return true;
}

/* Fails the commands without a reply. */
static void fail_awaited(struct client_pipeline *pipeline, const struct tessera_error *reason,
                         enum doubt doubt) {
    struct failure unknown;
    tessera_failure_set(&unknown, TESSERA_UNKNOWN_OUTCOME,
                        "the write may or may not have taken effect: %s", reason->message);
    const struct tessera_error *of_writes = doubt == DOUBT_NONE ? reason : &unknown.error;
    for (; tessera_pipeline_awaits_reply(pipeline); drop_first_awaited(pipeline)) {
        struct command command = first_awaited(pipeline);
        struct tessera_batch *batch = command.batch;
        if (batch == NULL || batch->stage < BATCH_EXECUTING) continue;
        if (batch->txn != 0) {
            fail_batch(batch, command.kind == SENT_COMMIT ? of_writes : reason);
        } else if (command.kind == SENT_REQUEST) {
            struct client_request *request = batch_request(batch, command.request_index);
            bool writes = operation_writes(batch_operation(batch, request->first));
            fail_request(batch, request, writes ? of_writes : reason);
            stop_sending(pipeline, batch);
        }
    }
}

/* Returns the batches that will still be sent to the start of their way. */
static void rewind_batches(struct client_pipeline *pipeline, enum batch_stage stage_max) {
    struct tessera_batch *batch;
    pipeline->unsent = NULL;
    TAILQ_FOREACH(batch, &pipeline->queue, queue_link) {
        batch->awaited_count = 0;
        if (batch->stage > stage_max || is_aborted(batch)) continue;
        if (batch->stage >= BATCH_EXECUTING) {
            batch->can_repeat = false;
            tessera_batch_clear_results(batch);
        }
        batch->stage = BATCH_QUEUED;
        if (pipeline->unsent == NULL) pipeline->unsent = batch;
    }
}

void tessera_pipeline_on_loss(struct tessera_connection *connection,
                              const struct tessera_error *reason, enum doubt doubt) {
    struct client_pipeline *pipeline = &connection->pipeline;
    uint64_t txn = pipeline->server_txn;
    pipeline->server_txn = 0; /* The server rolls it back by itself. */
    pipeline->server_txn_writes = pipeline->must_drain = false;
    bool repeats = reason->status == TESSERA_UNAVAILABLE && can_repeat_all(pipeline);
    if (!repeats) fail_awaited(pipeline, reason, doubt);
    if (txn != 0) abort_txn(connection, txn, reason, NULL); /* CLIENT-PIPELINE-3 */
    rewind_batches(pipeline, repeats ? BATCH_SENT : BATCH_PREPARING);
    vector_clear(&pipeline->awaited);
    pipeline->awaited_first = 0;
    tessera_reply_restart(&pipeline->reply);
    complete_batches(pipeline);
}
