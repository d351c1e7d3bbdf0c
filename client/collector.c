/* collector.c: turns the rows and counts of a reply into the results of operations.
 *
 * A read of several keys returns each row once, in any order, and omits the keys without a row. The
 * collector encodes a row's key as the operations encoded theirs, and looks it up in a hash table.
 * Operations with the same key share the row.
 *
 *   (COLLECTOR-1) Reads share a statement only if equal keys have equal bytes (enum key_class). A
 *       row that belongs to no key therefore proves that the key's type or collation has changed.
 *       The request then fails, and the handle reads each key alone from then on.
 */
#include "client/private.h"

#define SLOT_COUNT ((size_t)2 * GROUP_KEYS_MAX)

static const struct tessera_error too_large = {
    TESSERA_NO_MEMORY, 0, "the results exceed batch_bytes_max or the free memory"};
static const struct tessera_error key_changed = {
    TESSERA_SCHEMA_CHANGED, 0, "the table's key has changed. Open a new handle for the table"};

void tessera_collector_restart(struct collector *collector) {
    collector->row_count = 0;
    collector->error = error_of(TESSERA_OK, "");
    vector_clear(&collector->values);
}

/* Makes the values independent of the packet that they point into. */
static bool keep_bytes(struct client_heap *heap, struct tessera_value *values, size_t count) {
    for (size_t i = 0; i < count; i++) {
        if (!value_has_bytes(&values[i])) continue;
        struct tessera_bytes *bytes = &values[i].as.bytes;
        bytes->data = tessera_heap_copy(heap, slice_of(bytes->data, bytes->size));
        if (bytes->data == NULL) return false;
    }
    return true;
}

static struct tessera_value *keep_values(struct client_heap *heap, const void *values,
                                         size_t size) {
    struct tessera_value *kept = tessera_heap_take(heap, size);
    if (kept != NULL) memcpy(kept, values, size);
    return kept;
}

/* ---- Reads ---- */

/* Multiplicative hashing, as in Knuth's volume 3, section 6.4. A server cannot choose the keys in
 * the table, and the table is small, so collisions are harmless. */
static size_t slot_of(struct slice key) {
    static_assert(SLOT_COUNT == 256, "the top byte of the hash is the slot");
    uint64_t hash = 0;
    for (size_t at = 0; at < key.size; at += 8) {
        uint64_t word = key.size - at >= 8
                            ? load_le64(key.data + at)
                            : slice_abbreviate(slice_of(key.data + at, key.size - at));
        hash = ((hash >> 29) ^ hash ^ word) * UINT64_C(0x9e3779b97f4a7c15);
    }
    return hash >> 56;
}

static struct slice key_of(const struct tessera_batch *batch, uint32_t index) {
    const struct operation *operation = batch_operation(batch, index);
    return slice_of(batch->arguments.data + operation->arguments_at, operation->arguments_size);
}

static void index_keys(const struct tessera_batch *batch, const struct client_request *request,
                       struct collector *collector) {
    memset(collector->slots, 0xff, sizeof collector->slots); /* NO_OPERATION */
    for (uint32_t i = request->first; i != NO_OPERATION; i = batch_operation(batch, i)->next) {
        size_t slot = slot_of(key_of(batch, i));
        while (collector->slots[slot] != NO_OPERATION) slot = (slot + 1) % SLOT_COUNT;
        collector->slots[slot] = i;
    }
}

static bool encode_key(const struct tessera_table *table, const struct tessera_value *row,
                       struct vector *key) {
    vector_clear(key);
    (void)vector_push(key, table->key_count * PARAMETER_TYPE_BYTES);
    for (size_t i = 0; i < table->key_count; i++) {
        struct tessera_value value = row[i];
        if (!tessera_batch_normalize_key(table->columns[i].key_class, &value)) return false;
        tessera_value_encode(key, i * PARAMETER_TYPE_BYTES, &value);
    }
    return true;
}

/* Returns false if the operation has a row already. */
static bool give_row(struct operation *operation, const struct tessera_value *values) {
    operation->result.values = values;
    operation->result.column_count = operation->table->column_count;
    return operation->result.row_count++ == 0;
}

/* Gives the values to each operation that has the key. Returns false if there is none. */
static bool give_row_by_key(struct tessera_batch *batch, const struct collector *collector,
                            const struct tessera_value *values) {
    struct slice key = vector_slice(&collector->key);
    bool is_given = false;
    for (size_t slot = slot_of(key); collector->slots[slot] != NO_OPERATION;
         slot = (slot + 1) % SLOT_COUNT) {
        uint32_t index = collector->slots[slot];
        if (!slice_equal(key, key_of(batch, index))) continue;
        if (!give_row(batch_operation(batch, index), values)) return false;
        is_given = true;
    }
    return is_given;
}

static const struct tessera_error *on_read_row(struct tessera_batch *batch,
                                               const struct client_request *request,
                                               const struct tessera_value *row) {
    struct collector *collector = &batch->connection->collector;
    struct operation *first = batch_operation(batch, request->first);
    struct tessera_table *table = first->table;
    const struct tessera_value *columns =
        row + tessera_statement_key_columns(table, request->key_count);
    struct tessera_value *values =
        keep_values(&batch->results, columns, table->column_count * sizeof *values);
    if (values == NULL || !keep_bytes(&batch->results, values, table->column_count))
        return &too_large;
    if (request->key_count == 1) return give_row(first, values) ? NULL : &key_changed;
    if (collector->row_count == 0) index_keys(batch, request, collector);
    bool is_encoded = encode_key(table, row, &collector->key);
    if (collector->key.failed) return &too_large;
    if (is_encoded && give_row_by_key(batch, collector, values)) return NULL;
    table->can_group_reads = false; /* COLLECTOR-1 */
    return &key_changed;
}

/* ---- Queries ---- */

/* The rows must end up adjacent, so they move to the batch when their number is known. */
static const struct tessera_error *on_query_row(struct tessera_batch *batch,
                                                struct tessera_value *row, size_t count) {
    struct vector *values = &batch->connection->collector.values;
    if (!keep_bytes(&batch->results, row, count)) return &too_large;
    vector_bytes(values, row, count * sizeof *row);
    bool fits = !values->failed && values->size <= batch->results.total_max - batch->results.total;
    return fits ? NULL : &too_large;
}

static bool finish_query(struct tessera_batch *batch, struct tessera_result *result) {
    const struct collector *collector = &batch->connection->collector;
    const struct reply_decoder *reply = &batch->connection->pipeline.reply;
    result->affected_rows = reply->affected_rows;
    result->insert_id = reply->insert_id;
    result->column_count = reply->column_count;
    result->row_count = collector->row_count;
    if (collector->row_count == 0) return true;
    result->values = keep_values(&batch->results, collector->values.data, collector->values.size);
    return result->values != NULL;
}

/* ---- Replies ---- */

bool tessera_collector_on_row(struct tessera_batch *batch, const struct client_request *request) {
    struct collector *collector = &batch->connection->collector;
    const struct reply_decoder *reply = &batch->connection->pipeline.reply;
    const struct operation *first = batch_operation(batch, request->first);
    struct tessera_value *row = (void *)reply->row.data;
    if (first->kind != OPERATION_QUERY) {
        size_t key_columns = tessera_statement_key_columns(first->table, request->key_count);
        if (operation_writes(first)) return false;
        if (reply->column_count != key_columns + first->table->column_count) return false;
    }
    if (collector->error.status != TESSERA_OK) return true;
    const struct tessera_error *error = first->kind == OPERATION_QUERY
                                            ? on_query_row(batch, row, reply->column_count)
                                            : on_read_row(batch, request, row);
    if (error != NULL) collector->error = *error;
    collector->row_count++;
    return true;
}

static bool has_found(const struct operation *operation, const struct reply_decoder *reply) {
    switch (operation->kind) {
    case OPERATION_READ:
    case OPERATION_READ_SHARED:
    case OPERATION_READ_EXCLUSIVE: return operation->result.row_count > 0;
    case OPERATION_UPDATE:
    case OPERATION_DELETE: return reply->affected_rows > 0;
    case OPERATION_INSERT:
    case OPERATION_UPSERT:
    case OPERATION_QUERY: break;
    }
    return true;
}

struct tessera_error tessera_collector_finish(struct tessera_batch *batch,
                                              const struct client_request *request) {
    const struct collector *collector = &batch->connection->collector;
    const struct reply_decoder *reply = &batch->connection->pipeline.reply;
    if (collector->error.status != TESSERA_OK) return collector->error;
    for (uint32_t i = request->first; i != NO_OPERATION; i = batch_operation(batch, i)->next) {
        struct operation *operation = batch_operation(batch, i);
        struct tessera_result *result = &operation->result;
        result->error.status = has_found(operation, reply) ? TESSERA_OK : TESSERA_NOT_FOUND;
        if (operation->kind == OPERATION_INSERT) result->insert_id = reply->insert_id;
        if (operation->kind == OPERATION_QUERY && !finish_query(batch, result)) return too_large;
    }
    return collector->error;
}
