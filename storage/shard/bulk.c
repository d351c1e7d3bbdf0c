/* bulk.c: serves the BULK requests of SQL daemons, and applies their log records (L12).
 *
 * The primary keeps no state about a load apart from its fragment's. It logs a repeated request
 * again, and the record then has no effect (FRAGMENT-BULK-2). The SQL daemon repeats its last
 * request while the shard flushes and counts the rows.
 *
 *   (BULK-1) A logged record must not fail on any replica, so the primary verifies each row first.
 *   (BULK-2) A bucket move would copy none of the rows of a loading fragment. Every request
 *       therefore needs the ownership version with which the load has begun, and no move may be
 *       under way. A move in turn begins only when all records of loads are applied.
 *   (BULK-3) The last record waits in the log until the replica has flushed the rows. The primary
 *       flushes before it appends that record, so that it delays no commit. It refuses the record
 *       if a replica's disk is full, because a backup that cannot flush would never reach the
 *       later DROP TABLE that frees its space (D6).
 *   (BULK-4) Replies wait while the write buffers are pressed, which closes the sender's window.
 *   (BULK-5) Rows for the binlog follow that binlog's `on` record, and do not outrun its stream
 *       nodes. Only the record that has an effect names the load, so they get each row once (S11).
 */
#include "storage/shard/bulk.h"

#include "base/planted.h"
#include "row/format/entry_row.h"
#include "row/format/stub.h"
#include "row/table/dictionary_table.h"
#include "storage/move/move.h"
#include "storage/replica/replica.h"
#include "storage/report/row_count.h"
#include "storage/rows/fragment_bulk.h"
#include "storage/rows/fragment_persist.h"
#include "storage/shard/shard.h"
#include "storage/state/message.h"
#include "storage/txn/participant.h"
#include "storage/txn/participant_parts.h"

#define REQUESTS_MAX 512
#define SILENCE_US   250000 /* The SQL daemon repeats its last request more often. */
/* The records of unanswered requests may take a share of the daemon's memory, within bounds. */
#define LOGGED_MEMORY_SHARE 64
#define LOGGED_BYTES_MIN    (2 * MIB)
#define LOGGED_BYTES_MAX    (16 * MIB)

struct logged_request {
    struct list_link link;
    struct message_header header;
    uint32_t table_id;
    uint64_t number, position;
    size_t bytes; /* It is 0 for the last request of a load. */
};

struct bulk_requests {
    struct pool pool;
    struct list logged; /* struct logged_request, by position */
    size_t bytes;
};

struct bulk_requests *bulk_open(struct shard *shard) {
    struct bulk_requests *requests = arena_new(&shard->store->store_arena, struct bulk_requests);
    pool_open(&requests->pool, shard->store->options.source, sizeof(struct logged_request),
              REQUESTS_MAX);
    list_open(&requests->logged);
    return requests;
}

void bulk_close(struct shard *shard) { pool_abandon(&shard->bulk_requests->pool); }

bool bulk_is_quiescent(const struct shard *shard) {
    return list_is_empty(&shard->bulk_requests->logged);
}

/* ---- replies ---- */

static void answer(struct shard *shard, const struct message_header *header, enum status status,
                   struct effects *out) {
    const struct message request = {.header = *header};
    shard_answer(shard, &request, MESSAGE_DONE, out)->done.status = (uint8_t)status;
}

static void request_end(struct shard *shard, struct logged_request *request, enum status status,
                        struct effects *out) {
    answer(shard, &request->header, status, out);
    shard->bulk_requests->bytes -= request->bytes;
    list_remove(&request->link);
    pool_give(&shard->bulk_requests->pool, request);
}

void bulk_step_down(struct shard *shard, struct effects *out) {
    LIST_EACH(link, &shard->bulk_requests->logged)
    request_end(shard, CONTAINER_OF(link, struct logged_request, link), STATUS_WRONG_PRIMARY, out);
    shard->bulk_position = 0;
}

static enum status applied_status(const struct shard *shard, const struct logged_request *request) {
    const struct shard_table *table = schema_peek(&shard->schema, request->table_id);
    if (table == NULL) return STATUS_OLD_SCHEMA;
    if (fragment_bulk_number(table->fragment) < request->number) return STATUS_WRONG_ORDER;
    return request->bytes > 0 ? STATUS_OK : STATUS_BUSY; /* The rows are yet to be counted. */
}

void bulk_turn_end(struct shard *shard, struct effects *out) {
    LIST_EACH(link, &shard->bulk_requests->logged) {
        struct logged_request *request = CONTAINER_OF(link, struct logged_request, link);
        if (request->position > shard->log.applied) return;
        /* On a full disk the pressure would last, and the next request is refused anyway. */
        if (!lsm_disk_usage(shard->store->lsm).is_flush_failing &&
            fragments_await_room(shard->fragments, LSM_PRESSED) != STATUS_OK)
            return; /* BULK-4 */
        request_end(shard, request, applied_status(shard, request), out);
    }
}

/* ---- requests ---- */

/* Returns the highest number that the log has for the request's table. A primary serves only when
 * it has applied the records of all earlier terms. */
static uint64_t last_logged_number(const struct shard *shard, const struct bulk_request *bulk,
                                   const struct fragment *fragment) {
    uint64_t last = fragment_bulk_number(fragment);
    LIST_EACH(link, &shard->bulk_requests->logged) {
        const struct logged_request *request = CONTAINER_OF(link, struct logged_request, link);
        if (request->table_id == bulk->table_id) last = MAX(last, request->number);
    }
    return last;
}

/* Returns OK if the request may be logged now. */
static enum status request_admit(const struct shard *shard, const struct bulk_request *bulk,
                                 const struct fragment *fragment) {
    const struct bulk_requests *requests = shard->bulk_requests;
    const size_t share = shard->store->options.memory_bytes / LOGGED_MEMORY_SHARE;
    if (!fragment_bulk_is_possible(fragment)) return STATUS_UNSUPPORTED;
    if (bulk->number > last_logged_number(shard, bulk, fragment) + 1) return STATUS_WRONG_ORDER;
    if (bulk->binlog_id != 0) { /* BULK-5 */
        if (bulk->binlog_id != shard->binlog.appended.binlog_id) return STATUS_UNSUPPORTED;
        if (shard_binlog_is_far_behind(shard))
            return shard_binlog_has_live_member(shard) ? STATUS_BUSY : STATUS_UNSUPPORTED;
    }
    const bool is_full = requests->bytes > MAX(MIN(share, LOGGED_BYTES_MAX), LOGGED_BYTES_MIN);
    return is_full || shard->participants->is_frozen ? STATUS_BUSY : STATUS_OK;
}

/* Returns END after it has appended the record, and otherwise the status of the refusal. */
static enum status request_log(struct shard *shard, const struct message *message,
                               struct record *record, struct effects *out) {
    struct bulk_requests *requests = shard->bulk_requests;
    const struct bulk_request *bulk = &message->bulk_request;
    if (record_size(record) > redo_record_bytes_max(shard->store->redo)) return STATUS_TOO_LARGE;
    struct logged_request *request = pool_take(&requests->pool);
    if (request == NULL) return STATUS_BUSY;
    shard->bulk_position = replica_append(shard, record, out);
    *request = (struct logged_request){.header = message->header,
                                       .table_id = bulk->table_id,
                                       .number = bulk->number,
                                       .position = shard->bulk_position,
                                       .bytes = bulk->ops.size};
    list_push_last(&requests->logged, &request->link);
    requests->bytes += request->bytes;
    store_want_turn_end(shard->store);
    return STATUS_END;
}

/* BULK-1 */
static enum status op_verify(const struct fragment_schema *layout, const struct pack_op *op,
                             struct buffer *key) {
    if (op->key.size == 0 || op->row.size == 0) return STATUS_INVALID;
    if (op->key.size > KEY_ENCODED_BYTES_MAX) return STATUS_TOO_LARGE;
    if (row_is_part(op->row)) return layout->is_index_table ? STATUS_INVALID : STATUS_OK;
    if (row_is_local_stub(op->row)) return STATUS_INVALID;
    const enum status status = stub_verify(layout->row, op->row);
    if (status != STATUS_OK || layout->is_index_table) return status;
    key->size = 0;
    key_of_row(layout->primary, op->row, key);
    return slice_equal(buffer_slice(key), op->key) ? STATUS_OK : STATUS_INVALID;
}

/* Verifies the inserts, and gives the entries of an index table their stored form. */
static enum status ops_prepare(const struct fragment_schema *layout, struct slice *ops_io,
                               struct arena *arena) {
    struct reader reader = reader_of(*ops_io);
    struct buffer key = buffer_of(arena), entries = buffer_of(arena);
    uint32_t count = 0;
    for (struct pack_op op; unpack_op(&reader, &op);) {
        const enum status status =
            ++count > STEP_ROWS_MAX ? STATUS_INVALID : op_verify(layout, &op, &key);
        if (status != STATUS_OK) return status;
        if (!layout->is_index_table) continue;
        op.row = entry_row_pack(layout->primary, op.key, op.row, arena);
        pack_op(&entries, &op);
    }
    if (layout->is_index_table) *ops_io = buffer_slice(&entries);
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

/* A record is applied in one step, so it has the limit of a single row (M4). */
static bool ops_are_too_heavy(const struct shard *shard, const struct fragment_schema *layout,
                              struct slice ops, struct arena *arena) {
    struct reader reader = reader_of(ops);
    uint64_t weight = 0;
    for (struct pack_op op; unpack_op(&reader, &op);)
        weight += budget_row_weight(layout, op.key, op.row, arena);
    return weight > shard->store->budget.row_weight_max;
}

static enum status on_rows(struct shard *shard, const struct message *message,
                           const struct shard_table *table, struct effects *out) {
    const struct bulk_request *bulk = &message->bulk_request;
    struct record record = {.kind = RECORD_BULK_ROWS,
                            .bulk_rows = {bulk->table_id, bulk->number, .ops = bulk->ops}};
    const bool is_new = bulk->number > last_logged_number(shard, bulk, table->fragment);
    if (is_new && !table->layout->is_index_table && !PLANTED(OMIT_LOAD))
        record.bulk_rows.load_id = bulk->load_id; /* BULK-5 */
    enum status status = ops_prepare(table->layout, &record.bulk_rows.ops, out->arena);
    if (status == STATUS_OK && ops_are_too_heavy(shard, table->layout, bulk->ops, out->arena))
        return STATUS_UNSUPPORTED; /* The client then writes the rows in transactions. */
    if (status == STATUS_OK) status = replica_check_disks(shard, DISK_SHORT, &message->header, out);
    if (status != STATUS_OK) return status;
    record.bulk_rows.ops = parts_split_ops(shard, table->layout, record.bulk_rows.ops, out->arena);
    return request_log(shard, message, &record, out);
}

static enum status on_end(struct shard *shard, const struct message *message,
                          const struct shard_table *table, struct effects *out) {
    struct record record = {.kind = RECORD_BULK_END,
                            .bulk_end = {table->table_id, message->bulk_request.number}};
    /* BULK-3 */
    const enum status status = replica_check_disks(shard, DISK_SHORT, &message->header, out);
    if (status != STATUS_OK) return status;
    if (fragment_bulk_await_flush(table->fragment) != STATUS_OK) return STATUS_BUSY;
    return request_log(shard, message, &record, out);
}

/* Returns OK if an ended load has left one row for each insert, with all its index entries. */
static enum status load_check(struct shard *shard, struct shard_table *table) {
    const struct table_definition *definition = table->layout->definition;
    for (uint32_t i = 1; i < definition->index_count; i++)
        if (fragment_has_omitted_key(table->fragment, definition->indexes[i].id))
            return STATUS_TRUNCATED; /* FRAGMENT-INDEX-4 */
    uint64_t count;
    const enum status status = row_count_recount(shard, table, &count);
    if (status != STATUS_OK) return status;
    return count == fragment_row_count(table->fragment) ? STATUS_OK : STATUS_DUPLICATE;
}

static enum status request_run(struct shard *shard, const struct message *message,
                               struct effects *out) {
    const struct bulk_request *bulk = &message->bulk_request;
    struct shard_table *table;
    if (table_id_is_dictionary(bulk->table_id) || bulk->number == 0) return STATUS_INVALID;
    enum status status =
        schema_use(&shard->schema, bulk->table_id, message->header.schema_version, &table);
    if (status != STATUS_OK) return status;
    if (table->use_count > 0) return STATUS_UNSUPPORTED;
    if (table->layout->is_movable &&
        (message->header.map_version != shard->ownership.version || !move_is_settled(shard)))
        return STATUS_UNSUPPORTED; /* BULK-2 */
    const bool is_last = bulk->ops.size == 0;
    if (bulk->number <= fragment_bulk_number(table->fragment)) {
        if (!is_last) return STATUS_OK;
        return fragment_bulk_is_loading(table->fragment) ? STATUS_INVALID
                                                         : load_check(shard, table);
    }
    status = request_admit(shard, bulk, table->fragment);
    if (status != STATUS_OK) return status;
    return is_last ? on_end(shard, message, table, out) : on_rows(shard, message, table, out);
}

void bulk_on_request(struct shard *shard, const struct message *message, struct effects *out) {
    shard->store->bulk_until_us = shard->store->now_us + SILENCE_US;
    const enum status status = request_run(shard, message, out);
    if (status != STATUS_END) answer(shard, &message->header, status, out);
}

/* ---- records ---- */

/* Returns the fragment on which a record has an effect, or NULL. */
static struct fragment *fragment_expecting(struct shard *shard, uint32_t table_id,
                                           uint64_t number) {
    store_want_turn_end(shard->store);
    shard->store->bulk_until_us = shard->store->now_us + SILENCE_US;
    const struct shard_table *table = schema_find(&shard->schema, table_id);
    return table != NULL && fragment_bulk_expects(table->fragment, number) ? table->fragment : NULL;
}

enum status bulk_apply_rows(struct shard *shard, const struct record *record) {
    const struct record_bulk_rows *rows = &record->bulk_rows;
    if (fragments_await_room(shard->fragments, LSM_STALLED) != STATUS_OK) return STATUS_NOT_CACHED;
    struct fragment *fragment = fragment_expecting(shard, rows->table_id, rows->number);
    if (fragment == NULL) return STATUS_OK;
    times_raise_max_commit(&shard->times, 1);
    fragment_bulk_append(fragment, rows->ops, record->position);
    return STATUS_OK;
}

enum status bulk_apply_end(struct shard *shard, const struct record *record) {
    const struct record_bulk_end *end = &record->bulk_end;
    const struct shard_table *table = schema_peek(&shard->schema, end->table_id);
    if (table != NULL && fragment_bulk_is_loading(table->fragment) &&
        fragment_bulk_await_flush(table->fragment) != STATUS_OK)
        return STATUS_NOT_CACHED; /* BULK-3 */
    struct fragment *fragment = fragment_expecting(shard, end->table_id, end->number);
    if (fragment == NULL) return STATUS_OK;
    fragment_bulk_end(fragment);
    shard_warm_up_want(shard);
    return STATUS_OK;
}
