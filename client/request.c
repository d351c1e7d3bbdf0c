/* request.c: the division of a batch into statements, and their COM_STMT_EXECUTE packets.
 *
 * A run is a sequence of consecutive reads without locks. Their order cannot be observed, so the
 * reads of one table in a run share statements with an IN list. In a transaction, consecutive
 * upserts of one table share a multi-row INSERT. Every other operation has a statement of its own,
 * which gives it a result of its own and keeps the order of the locks.
 *
 * Lists have a few fixed sizes, because each size is a prepared statement that the server must
 * keep. A read fills its list by repeating its last key. Upserts cannot be repeated, so they take
 * the largest size that they fill, and leave the rest to the next statement.
 */
#include "client/private.h"
#include "protocol/mysql/protocol.h"

/* This keeps a statement for several operations far below any usual max_allowed_packet. */
#define GROUP_BYTES_MAX ((size_t)512 * 1024)

static const uint8_t size_classes[] = {
    1, 2, 3, 4, 5, 6, 8, 10, 12, 16, 20, 24, 32, 40, 50, 64, 80, 100, GROUP_KEYS_MAX};
static_assert(ARRAY_COUNT(size_classes) == SIZE_CLASS_COUNT, "a table has a slot for each size");

/* Returns the smallest class that holds `count` keys. */
static size_t class_for(uint32_t count) {
    size_t size_class = 0;
    while (size_classes[size_class] < count) size_class++;
    return size_class;
}

/* ---- Planning ---- */

static bool add_request(struct tessera_batch *batch, uint32_t index) {
    struct client_request request = {.first = index, .last = index, .operation_count = 1};
    vector_bytes(&batch->requests, &request, sizeof request);
    return !batch->requests.failed;
}

static void extend_request(struct tessera_batch *batch, struct client_request *request,
                           uint32_t index) {
    batch_operation(batch, request->last)->next = index;
    request->last = index;
    request->operation_count++;
}

static bool plan_read(struct tessera_batch *batch, uint32_t index, uint64_t run) {
    const struct operation *operation = batch_operation(batch, index);
    struct tessera_table *table = operation->table;
    if (!table->can_group_reads || !operation->can_group ||
        operation->arguments_size > GROUP_BYTES_MAX / GROUP_KEYS_MAX) {
        return add_request(batch, index);
    }
    if (table->run == run) {
        struct client_request *request = batch_request(batch, table->run_request);
        if (request->operation_count < GROUP_KEYS_MAX) {
            extend_request(batch, request, index);
            return true;
        }
    }
    table->run = run;
    table->run_request = batch_request_count(batch);
    return add_request(batch, index);
}

/* Returns the number of upserts from `first` on that share a statement. */
static uint32_t count_upserts(const struct tessera_batch *batch, uint32_t first) {
    const struct operation *leader = batch_operation(batch, first);
    size_t count_max = MIN(tessera_batch_count(batch) - first, GROUP_KEYS_MAX);
    count_max = MIN(count_max, UINT16_MAX / leader->parameter_count);
    uint32_t count = 1;
    for (size_t size = leader->arguments_size; count < count_max; count++) {
        const struct operation *next = batch_operation(batch, first + count);
        size += next->arguments_size;
        if (next->kind != OPERATION_UPSERT || next->table != leader->table) break;
        if (size > GROUP_BYTES_MAX) break;
    }
    size_t size_class = class_for(count);
    return size_classes[size_class] == count ? count : size_classes[size_class - 1];
}

static bool plan_consecutive(struct tessera_batch *batch, uint32_t first, uint32_t count) {
    if (!add_request(batch, first)) return false;
    struct client_request *request = batch_request(batch, batch_request_count(batch) - 1);
    for (uint32_t i = 1; i < count; i++) extend_request(batch, request, first + i);
    return true;
}

static void choose_statement(struct tessera_batch *batch, struct client_request *request) {
    const struct operation *operation = batch_operation(batch, request->first);
    struct tessera_table *table = operation->table;
    size_t size_class = class_for(request->operation_count);
    request->key_count = size_classes[size_class];
    batch_operation(batch, request->last)->next = NO_OPERATION;
    if (operation->kind == OPERATION_QUERY) {
        request->prepared =
            operation->statement->is_direct ? NULL : &operation->statement->prepared;
    } else if (request->key_count == 1) {
        request->prepared = &table->single[operation->kind];
    } else {
        struct server_statement *sizes =
            operation->kind == OPERATION_READ ? table->reads : table->upserts;
        request->prepared = &sizes[size_class];
    }
    batch->writes |= operation_writes(operation);
    batch->can_repeat &= operation->kind == OPERATION_READ || request->prepared == NULL;
}

bool tessera_request_plan(struct tessera_batch *batch) {
    uint64_t *serial = &batch->connection->pipeline.serial, run = ++*serial;
    vector_clear(&batch->requests);
    for (uint32_t index = 0, count; index < tessera_batch_count(batch); index += count) {
        enum operation_kind kind = batch_operation(batch, index)->kind;
        count = kind == OPERATION_UPSERT && batch->txn != 0 ? count_upserts(batch, index) : 1;
        if (kind != OPERATION_READ) run = ++*serial;
        bool is_planned = kind == OPERATION_READ ? plan_read(batch, index, run)
                                                 : plan_consecutive(batch, index, count);
        if (!is_planned) return false;
    }
    batch->writes = false;
    batch->can_repeat = batch->txn == 0;
    for (uint32_t i = 0; i < batch_request_count(batch); i++)
        choose_statement(batch, batch_request(batch, i));
    return true;
}

/* ---- Sending ---- */

void tessera_request_send_prepare(struct tessera_batch *batch,
                                  const struct client_request *request) {
    struct stream *stream = &batch->connection->stream;
    tessera_packet_begin_command(stream, COMMAND_STMT_PREPARE);
    tessera_statement_put(&stream->output, batch_operation(batch, request->first),
                          request->key_count);
    tessera_packet_end(stream);
}

/* Appends | NULL bitmap | 1 | types | values |. The 1 says that the types are present. */
static void put_parameters(const struct tessera_batch *batch, const struct client_request *request,
                           struct vector *output) {
    const struct operation *operation = batch_operation(batch, request->first);
    size_t count = (size_t)operation->parameter_count * request->key_count;
    size_t types_size = operation->parameter_count * PARAMETER_TYPE_BYTES;
    size_t nulls_at = output->size, types_at = nulls_at + (count + 7) / 8 + 1;
    vector_zeros(output, types_at - nulls_at + count * PARAMETER_TYPE_BYTES);
    for (size_t i = 0; i < request->key_count && !output->failed; i++) {
        const uint8_t *arguments = batch->arguments.data + operation->arguments_at;
        memcpy(output->data + types_at + i * types_size, arguments, types_size);
        vector_bytes(output, arguments + types_size, operation->arguments_size - types_size);
        if (operation->next != NO_OPERATION) operation = batch_operation(batch, operation->next);
    }
    if (output->failed) return;
    output->data[types_at - 1] = 1;
    for (size_t i = 0; i < count; i++) {
        if (output->data[types_at + i * PARAMETER_TYPE_BYTES] == MYSQL_TYPE_NULL)
            output->data[nulls_at + i / 8] |= (uint8_t)(1 << i % 8);
    }
}

void tessera_request_send(struct tessera_batch *batch, const struct client_request *request) {
    const struct operation *operation = batch_operation(batch, request->first);
    struct stream *stream = &batch->connection->stream;
    if (request->prepared == NULL) {
        tessera_packet_query(stream, operation->statement->sql);
        return;
    }
    tessera_packet_begin_command(stream, COMMAND_STMT_EXECUTE);
    vector_integer(&stream->output, request->prepared->id, 4);
    vector_integer(&stream->output, 0, 1); /* No cursor. */
    vector_integer(&stream->output, 1, 4); /* One iteration. */
    if (operation->parameter_count > 0) put_parameters(batch, request, &stream->output);
    tessera_packet_end(stream);
}

void tessera_request_fail(struct tessera_batch *batch, struct client_request *request,
                          struct tessera_error error) {
    for (uint32_t i = request->first; i != NO_OPERATION; i = batch_operation(batch, i)->next)
        batch_operation(batch, i)->result = (struct tessera_result){.error = error};
    request->is_finished = true;
    tessera_batch_note_error(batch, error);
}
