/* backup_rows.c: reads the rows of a table for a backup, and computes a table's checksum (B1).
 *
 * The result of tessera_backup_rows is a stream of bytes, cut into result rows at any place. Its
 * last result row has no bytes, but the count and the checksum of the table rows, and the cursor.
 *
 *     stream   | size: u32 | row | size: u32 | row | ..
 *     cursor   | partition: u16 | the last row's primary key |      empty at the start and the end
 *
 * The rows have the layout of the table's settled definition, with the hidden columns and row ids.
 *
 *   (BACKUP-ROWS-1) Equal values give equal bytes, whatever ALTERs the table has been through
 *       (ROW-1). The checksum is the sum of the rows' hashes, so it depends neither on their order
 *       nor on how they are divided among shards and files.
 */
#include "base/hash.h"
#include "cluster/expiry/expiry.h"
#include "cluster/read.h"
#include "cluster/table.h"
#include "cluster/transaction.h"
#include "cluster/txn_options.h"
#include "row/format/key.h"
#include "row/table/table_settle.h"
#include "sql/query/past.h"
#include "sql/statement/backup.h"

#define BLOCK_BYTES (256 * KIB)
/* A restore loads a file in one transaction, which needs about this much memory for each index
 * entry besides the values. It counts toward bytes_max, so that a file of narrow rows fits too. */
#define ENTRY_OVERHEAD_BYTES ((uint64_t)256)
/* A read waits this long for the outcome of a prepared transaction (T7). */
#define PREPARE_WAIT_MS 50000

struct table_reader {
    struct session *session;
    struct txn *txn;
    const struct table *table;
    /* The layout in the backup and the source of each column, unless the rows are stored so. */
    const struct row_layout *settled;
    const uint16_t *sources;
    struct bucket_scan_spec spec;
    struct arena *row_arena; /* Holds one projected row. */
    /* The bytes that have not been sent yet. Its arena is NULL if only the checksum is wanted. */
    struct buffer block;
    const struct backup_visitor *visitor; /* If it is not NULL, only it gets the rows. */
    uint64_t row_count, checksum, bytes, bytes_max;
    struct buffer cursor; /* It stays empty unless the reader stops at bytes_max. */
};

static void reader_choose_layout(struct table_reader *reader) {
    const struct table_definition *table = reader->table->definition;
    const struct table_definition *settled =
        table_settle(table, reader->row_arena, &reader->sources);
    bool is_altered = table->slots != NULL || settled->column_count != table->column_count;
    for (uint32_t i = 0; i < table->column_count; i++)
        is_altered |= !value_is_null(&table->columns[i].absent_value);
    if (is_altered) reader->settled = row_layout_of_table(settled, reader->row_arena);
}

static enum status reader_settle(const struct table_reader *reader, struct slice *row_io) {
    struct buffer out = buffer_of(reader->row_arena);
    struct value *values = arena_array(out.arena, struct value, reader->settled->column_count);
    for (uint32_t i = 0; i < reader->settled->column_count; i++)
        values[i] = row_value(reader->table->layout, *row_io, reader->sources[i], out.arena);
    return row_encode(reader->settled, values, &out, row_io);
}

/* ---- sending ---- */

static enum status reader_flush(struct table_reader *reader) {
    const struct value values[] = {value_of_binary(buffer_slice(&reader->block)), value_null(),
                                   value_null(), value_null()};
    if (reader->block.size == 0) return STATUS_OK;
    reader->block.size = 0;
    return answer_row(reader->session, values, ARRAY_COUNT(values));
}

static enum status reader_send(struct table_reader *reader, struct slice bytes) {
    enum status status = STATUS_OK;
    while (bytes.size > 0 && status == STATUS_OK) {
        const struct slice piece = slice_part(bytes, 0, BLOCK_BYTES - reader->block.size);
        buffer_append(&reader->block, piece);
        bytes = slice_part(bytes, piece.size, bytes.size);
        if (reader->block.size == BLOCK_BYTES) status = reader_flush(reader);
    }
    return status;
}

/* Adds a row to the sums, and sends it if that is wanted. */
static enum status reader_count(struct table_reader *reader, struct slice row) {
    uint8_t size[sizeof(uint32_t)];
    store_le32(size, (uint32_t)row.size);
    reader->row_count++;
    reader->checksum += hash_bytes(row);
    reader->bytes += row.size + ENTRY_OVERHEAD_BYTES * reader->table->definition->index_count;
    if (reader->block.arena == NULL) return STATUS_OK;
    const enum status status = reader_send(reader, slice_of(size, sizeof size));
    return status == STATUS_OK ? reader_send(reader, row) : status;
}

static enum status reader_add(struct table_reader *reader, struct slice row) {
    const struct arena_mark mark = arena_mark(reader->row_arena);
    enum status status = reader->settled == NULL ? STATUS_OK : reader_settle(reader, &row);
    if (status != STATUS_OK) return backup_refuse(reader->session, status);
    status = reader->visitor != NULL ? reader->visitor->visit_row(reader->visitor->context, row)
                                     : reader_count(reader, row);
    arena_release(reader->row_arena, &mark);
    return status;
}

/* ---- reading ---- */

static enum status reader_refuse(const struct table_reader *reader, enum status status) {
    if (reader->table->past == NULL) return backup_refuse(reader->session, status);
    if (status == STATUS_SNAPSHOT_ENDED) return past_refuse(reader->session, status);
    return diagnostics_status(reader->session->frame->diagnostics, status);
}

static enum status reader_add_batch(struct table_reader *reader, const struct scan_batch *batch) {
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < batch->count && status == STATUS_OK; i++)
        status = reader_add(reader, batch->rows[i].bytes);
    if (status != STATUS_OK || reader->bytes < reader->bytes_max) return status;
    uint8_t partition[sizeof(uint16_t)];
    store_le16(partition, reader->spec.partition);
    buffer_append(&reader->cursor, slice_of(partition, sizeof partition));
    key_of_row(reader->table->index_keys[0], batch->rows[batch->count - 1].bytes, &reader->cursor);
    return STATUS_OK;
}

static enum status reader_read_partition(struct table_reader *reader) {
    struct session *session = reader->session;
    struct scan *scan;
    struct scan_batch batch;
    enum status status =
        scan_open_buckets(reader->txn, &reader->spec, session->frame->arena, &scan);
    if (status != STATUS_OK) return reader_refuse(reader, status);
    while (status == STATUS_OK && reader->cursor.size == 0) {
        status = scan_next(scan, &batch);
        if (status == STATUS_OK)
            status = reader_add_batch(reader, &batch);
        else if (status != STATUS_END)
            status = reader_refuse(reader, status);
    }
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

/* Reads from the position in reader->spec, one partition after the other. */
static enum status reader_read(struct table_reader *reader) {
    struct session *session = reader->session;
    const struct partitioning *partitioning = reader->table->definition->partitioning;
    reader->row_arena = session->frame->arena;
    reader->cursor = buffer_of(session->frame->arena);
    reader_choose_layout(reader);
    reader->spec.table = reader->table;
    if (partitioning != NULL && reader->spec.partition == 0) reader->spec.partition = 1;
    for (;;) {
        enum status status = reader_read_partition(reader);
        if (status != STATUS_OK || reader->cursor.size > 0) return status;
        if (partitioning == NULL || reader->spec.partition == partitioning->count) return STATUS_OK;
        reader->spec.partition++;
        reader->spec.after_key = SLICE_EMPTY;
    }
}

static struct value value_of_number(struct arena *arena, uint64_t number) {
    return value_of_binary(slice_of_text(arena_printf(arena, "%llu", (unsigned long long)number)));
}

static void reader_answer_columns(struct session *session) {
    static const char *const names[] = {"bytes", "row_count", "checksum", "cursor"};
    backup_answer_columns(session, names, ARRAY_COUNT(names));
}

static enum status reader_send_sums(const struct table_reader *reader) {
    struct arena *arena = reader->session->frame->arena;
    const struct value values[] = {value_null(), value_of_number(arena, reader->row_count),
                                   value_of_number(arena, reader->checksum),
                                   value_of_binary(buffer_slice(&reader->cursor))};
    return answer_row(reader->session, values, ARRAY_COUNT(values));
}

static enum status reader_send_file(struct table_reader *reader, const struct backup_read *read) {
    struct session *session = reader->session;
    enum status status =
        kept_read_table(reader->txn, read->table_id, session->frame->arena, &reader->table);
    if (status != STATUS_OK) return backup_refuse(session, status);
    struct reader cursor = reader_of(read->cursor);
    reader->spec.partition = reader_u16(&cursor);
    reader->spec.after_key = reader_take(&cursor, reader_left(&cursor));
    reader->spec.buckets = read->buckets;
    reader->block = buffer_of(session->frame->arena);
    buffer_reserve(&reader->block, BLOCK_BYTES);
    reader_answer_columns(session);
    status = reader_read(reader);
    if (status == STATUS_OK) status = reader_flush(reader);
    return status == STATUS_OK ? reader_send_sums(reader) : status;
}

enum status backup_send_rows(struct session *session, const struct backup_read *read) {
    struct table_reader reader = {
        .session = session,
        .txn = kept_open_txn(session_cluster(session), session->waiter, &read->name),
        .bytes_max = read->bytes_max};
    /* The client can call tessera_backup_renew, and then try again. */
    if (reader.txn == NULL)
        return diagnostics_error_text(session->frame->diagnostics, ER_QUERY_INTERRUPTED,
                                      "This SQL daemon does not keep the snapshot of the backup");
    enum status status = reader_send_file(&reader, read);
    uint64_t floor;
    txn_rollback(reader.txn, &floor);
    return status;
}

enum status backup_visit_rows(struct session *session, const struct kept_name *name,
                              uint32_t table_id, const struct backup_visitor *visitor) {
    struct table_reader reader = {
        .session = session,
        .txn = kept_open_txn(session_cluster(session), session->waiter, name),
        .visitor = visitor,
        .bytes_max = UINT64_MAX};
    if (reader.txn == NULL) return backup_refuse(session, STATUS_SNAPSHOT_ENDED);
    enum status status =
        kept_read_table(reader.txn, table_id, session->frame->arena, &reader.table);
    status = status == STATUS_OK ? reader_read(&reader) : backup_refuse(session, status);
    uint64_t floor;
    txn_rollback(reader.txn, &floor);
    return status;
}

/* A present definition is pinned, so that no shard returns a row that it cannot describe (V3). */
static enum status reader_read_whole(struct table_reader *reader) {
    struct session *session = reader->session;
    struct cluster *cluster = session_cluster(session);
    const uint32_t pin_count = session->pins.count;
    if (reader->table->past == NULL &&
        !schema_pin(cluster, &session->pins, reader->table, PIN_DEFINITION))
        return diagnostics_error(session->frame->diagnostics, ER_TABLE_DEF_CHANGED);
    const struct txn_options options = {.isolation = ISOLATION_REPEATABLE_READ,
                                        .kind = TXN_EXPLICIT,
                                        .access = TXN_READ_ONLY,
                                        .lock_wait_ms = PREPARE_WAIT_MS};
    reader->txn = txn_open(cluster, session->waiter, &options);
    reader->bytes_max = UINT64_MAX;
    txn_set_expired(reader->txn, EXPIRED_SHOWN); /* A backup has these rows too. */
    txn_begin_statement(reader->txn);
    const enum status status = reader_read(reader);
    uint64_t floor;
    txn_rollback(reader->txn, &floor);
    schema_unpin(cluster, &session->pins, pin_count);
    return status;
}

enum status backup_visit_table(struct session *session, const struct table *table,
                               const struct backup_visitor *visitor) {
    return reader_read_whole(
        &(struct table_reader){.session = session, .table = table, .visitor = visitor});
}

enum status backup_send_checksum(struct session *session, const struct table *table) {
    struct table_reader reader = {.session = session, .table = table};
    const enum status status = reader_read_whole(&reader);
    if (status != STATUS_OK) return status;
    reader_answer_columns(session);
    return reader_send_sums(&reader);
}
