/* batch.c: batches, the operations that the application adds to them, and their results.
 *
 * An operation's arguments are encoded as statement parameters when it is added. The application
 * can therefore reuse its memory at once, and sending a request only concatenates bytes.
 */
#include <stdlib.h>

#include "client/private.h"

#define PARAMETERS_MAX ((size_t)UINT16_MAX)

struct tessera_batch *tessera_batch_open(struct tessera_connection *connection) {
    struct tessera_batch *batch = calloc(1, sizeof *batch);
    if (batch == NULL) {
        tessera_failure_no_memory(&connection->failure);
        return NULL;
    }
    batch->connection = connection;
    batch->results.total_max = connection->options.batch_bytes_max;
    TAILQ_INSERT_TAIL(&connection->batches, batch, link);
    return batch;
}

void tessera_batch_free(struct tessera_batch *batch) {
    TAILQ_REMOVE(&batch->connection->batches, batch, link);
    tessera_vector_free(&batch->operations);
    tessera_vector_free(&batch->requests);
    tessera_vector_free(&batch->arguments);
    tessera_heap_free(&batch->results);
    free(batch);
}

void tessera_batch_close(struct tessera_batch *batch) {
    if (batch == NULL) return;
    if (batch_is_in_flight(batch)) {
        batch->is_abandoned = true;
        return;
    }
    tessera_batch_receive(batch);
    tessera_batch_free(batch);
}

void tessera_batch_receive(struct tessera_batch *batch) {
    if (batch->stage != BATCH_COMPLETED) return;
    TAILQ_REMOVE(&batch->connection->pipeline.completed, batch, queue_link);
    batch->stage = BATCH_RECEIVED;
}

enum tessera_status tessera_batch_reset(struct tessera_batch *batch) {
    if (batch_is_in_flight(batch)) {
        return tessera_failure_set(&batch->connection->failure, TESSERA_INVALID,
                                   "the batch is in flight. Wait for it before you reset it");
    }
    tessera_batch_receive(batch);
    batch->stage = BATCH_FILLING;
    batch->refusal.error.status = TESSERA_OK;
    vector_clear(&batch->operations);
    vector_clear(&batch->arguments);
    return TESSERA_OK;
}

void tessera_batch_set_context(struct tessera_batch *batch, void *context) {
    batch->context = context;
}

void *tessera_batch_context(const struct tessera_batch *batch) { return batch->context; }

size_t tessera_batch_count(const struct tessera_batch *batch) {
    return batch->operations.size / sizeof(struct operation);
}

/* ---- Adding operations ---- */

static bool normalize_integer(enum key_class key_class, struct tessera_value *value) {
    if (value->type != TESSERA_INT && value->type != TESSERA_UINT) return false;
    if (value->as.i64 >= 0) value->type = key_class == KEY_SIGNED ? TESSERA_INT : TESSERA_UINT;
    return true;
}

bool tessera_batch_normalize_key(enum key_class key_class, struct tessera_value *value) {
    if (key_class == KEY_OTHER) return value->type != TESSERA_NULL;
    if (key_class == KEY_NUMBER)
        return value->type == TESSERA_INT || value->type == TESSERA_UINT ||
               value->type == TESSERA_DOUBLE || value->type == TESSERA_DECIMAL;
    if (key_class == KEY_SIGNED || key_class == KEY_UNSIGNED)
        return normalize_integer(key_class, value);
    if (value->type != TESSERA_TEXT && value->type != TESSERA_BYTES) return false;
    value->type = key_class == KEY_BYTES ? TESSERA_BYTES : TESSERA_TEXT;
    struct tessera_bytes *text = &value->as.bytes;
    while (key_class == KEY_TEXT_PADDED && text->size > 0 && text->data[text->size - 1] == ' ')
        text->size--;
    return true;
}

static bool is_ascii(struct tessera_bytes text) {
    for (size_t i = 0; i < text.size; i++) {
        if ((uint8_t)text.data[i] >= 0x80) return false;
    }
    return true;
}

/* An operation that is being added. */
struct draft {
    struct tessera_batch *batch;
    struct operation operation;
    size_t parameter_count; /* The parameters that have been encoded. */
};

static bool is_refused(const struct tessera_batch *batch) {
    return batch->refusal.error.status != TESSERA_OK;
}

static void refuse(struct tessera_batch *batch, const char *reason) {
    if (is_refused(batch)) return;
    tessera_failure_set(&batch->refusal, TESSERA_INVALID, "operation %zu: %s",
                        tessera_batch_count(batch), reason);
}

static void refuse_value(struct tessera_batch *batch, const char *name, const char *fault) {
    tessera_failure_set(&batch->refusal, TESSERA_INVALID, "operation %zu: the value for %s %s",
                        tessera_batch_count(batch), name, fault);
}

static void refuse_size(struct tessera_batch *batch) {
    tessera_failure_set(&batch->refusal, TESSERA_NO_MEMORY,
                        "operation %zu: the batch exceeds batch_bytes_max or the free memory",
                        tessera_batch_count(batch));
}

/* Reserves the space for the types. Returns false if the batch takes no operation. */
static bool begin(struct draft *draft, const struct tessera_connection *owner, size_t count) {
    struct tessera_batch *batch = draft->batch;
    if (batch->stage != BATCH_FILLING)
        refuse(batch, "the batch has been submitted. Reset it first");
    if (owner != batch->connection) refuse(batch, "the handle is not one of this connection");
    if (count > PARAMETERS_MAX) refuse(batch, "there are more than 65535 parameters");
    if (is_refused(batch)) return false;
    draft->operation.parameter_count = (uint32_t)count;
    draft->operation.arguments_at = batch->arguments.size;
    (void)vector_push(&batch->arguments, count * PARAMETER_TYPE_BYTES);
    return true;
}

/* Returns whether the value is valid and fits. */
static bool admit(struct tessera_batch *batch, const struct tessera_value *value,
                  const char *name) {
    const char *fault = value == NULL ? "is missing" : tessera_value_fault(value);
    if (fault != NULL) {
        refuse_value(batch, name, fault);
        return false;
    }
    size_t size = batch->arguments.size + (value_has_bytes(value) ? value->as.bytes.size : 0);
    if (size > batch->connection->options.batch_bytes_max) refuse_size(batch);
    return !is_refused(batch);
}

static void put(struct draft *draft, const struct tessera_value *value) {
    size_t type_at =
        draft->operation.arguments_at + draft->parameter_count++ * PARAMETER_TYPE_BYTES;
    tessera_value_encode(&draft->batch->arguments, type_at, value);
}

/* A key of the wrong type is refused, because SQL would compare a string with a number as two
 * doubles, and many rows could be equal to it. */
static void put_key(struct draft *draft, const struct tessera_value *key) {
    struct operation *operation = &draft->operation;
    const struct tessera_table *table = operation->table;
    bool stores_key = operation->kind == OPERATION_INSERT || operation->kind == OPERATION_UPSERT;
    for (size_t i = 0; i < table->key_count && !is_refused(draft->batch); i++) {
        const struct table_column *column = &table->columns[i];
        if (!admit(draft->batch, key == NULL ? NULL : &key[i], column->name)) return;
        struct tessera_value value = key[i];
        bool is_generated = value.type == TESSERA_NULL && operation->kind == OPERATION_INSERT;
        /* A key that is stored keeps its trailing spaces. */
        bool keeps_spaces = stores_key && column->key_class == KEY_TEXT_PADDED;
        if (!is_generated &&
            !tessera_batch_normalize_key(keeps_spaces ? KEY_TEXT : column->key_class, &value)) {
            refuse_value(draft->batch, column->name, "is NULL, or not of the key column's type");
            return;
        }
        /* Other text may be invalid in the column's character set, and fail the whole group. */
        if (value.type == TESSERA_TEXT && !is_ascii(value.as.bytes)) operation->can_group = false;
        put(draft, &value);
    }
}

static void put_columns(struct draft *draft, const struct tessera_value *values) {
    const struct tessera_table *table = draft->operation.table;
    for (size_t i = 0; i < table->column_count && !is_refused(draft->batch); i++) {
        const char *name = table->columns[table->key_count + i].name;
        if (admit(draft->batch, values == NULL ? NULL : &values[i], name)) put(draft, &values[i]);
    }
}

static enum tessera_status finish(struct draft *draft) {
    struct tessera_batch *batch = draft->batch;
    if (!is_refused(batch)) {
        size_t size = batch->arguments.size + batch->operations.size;
        bool fits = !batch->arguments.failed &&
                    size <= batch->connection->options.batch_bytes_max &&
                    tessera_batch_count(batch) < NO_OPERATION;
        draft->operation.arguments_size = batch->arguments.size - draft->operation.arguments_at;
        if (fits) vector_bytes(&batch->operations, &draft->operation, sizeof draft->operation);
        if (fits && !batch->operations.failed) return TESSERA_OK;
        refuse_size(batch);
    }
    return tessera_failure_copy(&batch->connection->failure, &batch->refusal.error);
}

static enum tessera_status add(struct tessera_batch *batch, enum operation_kind kind,
                               struct tessera_table *table, const struct tessera_value *key,
                               const struct tessera_value *values) {
    struct draft draft = {batch, {.kind = kind, .table = table, .can_group = true}, 0};
    bool has_values = kind >= OPERATION_INSERT && kind != OPERATION_DELETE;
    if (table == NULL) {
        refuse(batch, "the table is NULL");
    } else if (begin(&draft, table->connection,
                     table->key_count + (has_values ? table->column_count : 0))) {
        /* The order is that of the statement's parameters. */
        if (kind == OPERATION_UPDATE) put_columns(&draft, values);
        put_key(&draft, key);
        if (has_values && kind != OPERATION_UPDATE) put_columns(&draft, values);
    }
    return finish(&draft);
}

enum tessera_status tessera_read(struct tessera_batch *batch, struct tessera_table *table,
                                 const struct tessera_value *key, enum tessera_lock lock) {
    enum operation_kind kind = OPERATION_READ;
    if (lock == TESSERA_LOCK_SHARED) kind = OPERATION_READ_SHARED;
    if (lock == TESSERA_LOCK_EXCLUSIVE) kind = OPERATION_READ_EXCLUSIVE;
    if (kind == OPERATION_READ && lock != TESSERA_LOCK_NONE) refuse(batch, "the lock is unknown");
    return add(batch, kind, table, key, NULL);
}

enum tessera_status tessera_insert(struct tessera_batch *batch, struct tessera_table *table,
                                   const struct tessera_value *key,
                                   const struct tessera_value *values) {
    return add(batch, OPERATION_INSERT, table, key, values);
}

enum tessera_status tessera_update(struct tessera_batch *batch, struct tessera_table *table,
                                   const struct tessera_value *key,
                                   const struct tessera_value *values) {
    return add(batch, OPERATION_UPDATE, table, key, values);
}

enum tessera_status tessera_upsert(struct tessera_batch *batch, struct tessera_table *table,
                                   const struct tessera_value *key,
                                   const struct tessera_value *values) {
    return add(batch, OPERATION_UPSERT, table, key, values);
}

enum tessera_status tessera_delete(struct tessera_batch *batch, struct tessera_table *table,
                                   const struct tessera_value *key) {
    return add(batch, OPERATION_DELETE, table, key, NULL);
}

enum tessera_status tessera_query(struct tessera_batch *batch, struct tessera_statement *statement,
                                  const struct tessera_value *parameters, size_t count) {
    struct draft draft = {batch, {.kind = OPERATION_QUERY, .statement = statement}, 0};
    if (statement == NULL) {
        refuse(batch, "the statement is NULL");
    } else if (begin(&draft, statement->connection, count)) {
        for (size_t i = 0; i < count && !is_refused(batch); i++) {
            if (admit(batch, parameters == NULL ? NULL : &parameters[i], "a parameter"))
                put(&draft, &parameters[i]);
        }
    }
    return finish(&draft);
}

/* ---- Results ---- */

void tessera_batch_clear_results(struct tessera_batch *batch) {
    tessera_heap_clear(&batch->results);
    batch->error = error_of(TESSERA_OK, "");
    for (size_t i = 0, count = tessera_batch_count(batch); i < count; i++)
        batch_operation(batch, i)->result =
            (struct tessera_result){{TESSERA_PENDING, 0, ""}, NULL, 0, 0, 0, 0};
    for (size_t i = 0; i < batch_request_count(batch); i++)
        batch_request(batch, i)->is_finished = false;
}

struct tessera_error tessera_batch_keep_error(struct tessera_batch *batch,
                                              const struct tessera_error *error) {
    struct tessera_error kept = *error;
    kept.message = tessera_heap_copy(&batch->results, slice_of_text(error->message));
    if (kept.message == NULL) kept.message = tessera_status_name(error->status);
    return kept;
}

void tessera_batch_note_error(struct tessera_batch *batch, struct tessera_error error) {
    if (batch->error.status == TESSERA_OK || error.status == TESSERA_UNKNOWN_OUTCOME)
        batch->error = error;
}

void tessera_batch_settle(struct tessera_batch *batch) {
    size_t count = tessera_batch_count(batch);
    if (count == 0 && batch->mode == TESSERA_ROLLBACK) batch->error = error_of(TESSERA_OK, "");
    if (batch->error.status == TESSERA_OK) return;
    bool is_in_doubt = batch->error.status == TESSERA_UNKNOWN_OUTCOME;
    bool has_culprit = false;
    for (size_t i = 0; i < count; i++) {
        enum tessera_status status = batch_operation(batch, i)->result.error.status;
        has_culprit |= status > TESSERA_NOT_FOUND && status != TESSERA_PENDING;
    }
    struct tessera_error shared = batch->error;
    if (batch->txn != 0 && has_culprit && !is_in_doubt)
        shared = error_of(TESSERA_ABORTED, "another operation of the transaction failed");
    for (size_t i = 0; i < count; i++) {
        struct tessera_result *result = &batch_operation(batch, i)->result;
        bool is_undone = batch->txn != 0 && result->error.status <= TESSERA_NOT_FOUND;
        if (is_undone || result->error.status == TESSERA_PENDING)
            *result = (struct tessera_result){.error = shared};
    }
}

const struct tessera_error *tessera_batch_error(const struct tessera_batch *batch) {
    static const struct tessera_error pending = {TESSERA_PENDING, 0, ""};
    return batch->stage >= BATCH_COMPLETED ? &batch->error : &pending;
}

const struct tessera_result *tessera_batch_result(const struct tessera_batch *batch, size_t index) {
    if (batch->stage < BATCH_COMPLETED || index >= tessera_batch_count(batch)) return NULL;
    return &batch_operation(batch, index)->result;
}
