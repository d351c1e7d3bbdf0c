/* record.c: encoding, decoding and validation of log records.
 *
 * record: | u32 size | u32 crc32c of the rest | u8 kind | u8 format | u16 shard | u32 term |
 *         | u64 position | body |
 *
 * Macros generate the codecs of the bodies from the field lists in record.h. This file adds the
 * header, the checksum and the validation of lists.
 *
 *   (RECORD-2) record_decode accepts exactly the byte strings that record_encode produces, so
 *       decoding and encoding again gives the same bytes. The fuzzer checks this. A record can
 *       therefore be forwarded as it was received.
 *   (RECORD-3) The lists inside a body are validated completely during decoding. Code that iterates
 *       them later only asserts that they are valid.
 *   (RECORD-4) The decoder never reads outside its input, whatever sizes the input declares.
 */
#include "wire/record.h"

#include "base/codec/crc32c.h"
#include "row/format/stub.h"
#include "wire/bucket_set.h"
#include "wire/pack.h"

#define RECORD_CHECKED_FROM 8 /* offset at which the checksummed bytes begin */

#define RECORD_CODEC(number, NAME, name, FIELDS) MESSAGE_CODEC(record_##name, FIELDS)
RECORD_LIST(RECORD_CODEC)
#undef RECORD_CODEC

static_assert(RECORD_HEADER_BYTES == 4 + 4 + 1 + 1 + 2 + 4 + 8, "disk and wire format");

#define CASE_SIZE(number, NAME, name, FIELDS)                                                      \
    case RECORD_##NAME: return record_##name##_size(&record->name);
static size_t record_body_size(const struct record *record) {
    switch ((enum record_kind)record->kind) { RECORD_LIST(CASE_SIZE) }
    UNREACHABLE();
}

#define CASE_ENCODE(number, NAME, name, FIELDS)                                                    \
    case RECORD_##NAME: record_##name##_encode(writer, &record->name); return;
static void record_body_encode(struct writer *writer, const struct record *record) {
    switch ((enum record_kind)record->kind) { RECORD_LIST(CASE_ENCODE) }
    UNREACHABLE();
}

/* record_body_decode returns false for a record kind that this version does not know. */
#define CASE_DECODE(number, NAME, name, FIELDS)                                                    \
    case RECORD_##NAME: record_##name##_decode(reader, &record_out->name); return true;
static bool record_body_decode(struct reader *reader, struct record *record_out) {
    switch ((enum record_kind)record_out->kind) { RECORD_LIST(CASE_DECODE) }
    return false;
}

/* ---- validation ---- */

static bool op_is_sound(const struct record_op *op) {
    if (record_op_is_range(op))
        return op->key.size >= RECORD_RANGE_HEAD_BYTES &&
               op->key.data[4] <= RECORD_RANGE_SIDE_MAX && op->key.data[5] <= RECORD_RANGE_SIDE_MAX;
    if (op->kind == RECORD_OP_BRANCH) return op->key.size > 0 && op->row.size <= UINT16_MAX;
    if (op->kind == RECORD_OP_BEFORE) return op->key.size == 0 || row_is_part(op->row);
    if (op->kind == RECORD_OP_ANNOTATION) return op->key.size == 0;
    if (record_op_is_lock(op)) return op->key.size == sizeof(uint64_t) && op->row.size == 0;
    return op->kind == RECORD_OP_PUT || (op->kind == RECORD_OP_DELETE && op->row.size == 0);
}

/* Reads the next operation. Returns false at the end of the list, and also for malformed bytes, in
 * which case it sets reader->failed. */
static bool op_read(struct reader *reader, struct record_op *op_out) {
    if (reader_left(reader) == 0) return false;
    op_out->table_id = reader_u32(reader);
    op_out->kind = reader_u8(reader);
    op_out->key = reader_slice(reader);
    op_out->row = reader_slice(reader);
    if (!op_is_sound(op_out)) reader_fail(reader);
    return !reader->failed;
}

bool record_ops_are_whole(struct slice ops, uint32_t op_count) {
    struct reader reader = reader_of(ops);
    struct record_op op;
    uint32_t count = 0;
    while (count <= op_count && op_read(&reader, &op)) count++;
    return !reader.failed && count == op_count;
}

static bool shards_rise(struct slice shards) {
    if (shards.size % sizeof(uint16_t) != 0) return false;
    for (size_t at = sizeof(uint16_t); at < shards.size; at += sizeof(uint16_t)) {
        if (load_le16(shards.data + at - sizeof(uint16_t)) >= load_le16(shards.data + at)) {
            return false;
        }
    }
    return true;
}

static bool numbers_rise(struct slice numbers) {
    if (numbers.size % sizeof(uint64_t) != 0) return false;
    for (size_t at = sizeof(uint64_t); at < numbers.size; at += sizeof(uint64_t)) {
        if (load_le64(numbers.data + at - sizeof(uint64_t)) >= load_le64(numbers.data + at)) {
            return false;
        }
    }
    return true;
}

static bool rows_are_whole(struct slice rows) {
    struct reader reader = reader_of(rows);
    for (struct record_row row; record_row_next(&reader, &row);) {}
    return !reader.failed;
}

static bool inserts_are_whole(struct slice ops) {
    struct reader reader = reader_of(ops);
    for (struct pack_op op; unpack_op(&reader, &op);)
        if (op.key.size == 0 || op.key.size > KEY_ENCODED_BYTES_MAX || op.row.size == 0)
            return false;
    return !reader.failed;
}

static bool move_is_sound(const struct record_move *move) {
    return move->step >= MOVE_STEP_BEGIN && move->step <= MOVE_STEP_ASSIGN && move->peer != 0 &&
           move->buckets.size == BUCKET_SET_BYTES && move->owned.size == BUCKET_SET_BYTES;
}

/* Returns whether the record meets the constraints that its field list cannot express, such as
 * well-formed lists (RECORD-3). */
static bool record_is_sound(const struct record *record) {
    if (!record_is_local(record) && (record->term == 0 || record->position == 0)) return false;
    switch ((enum record_kind)record->kind) {
    case RECORD_COMMIT: return record_ops_are_whole(record->commit.ops, record->commit.op_count);
    case RECORD_PREPARE:
        return record_ops_are_whole(record->prepare.ops, record->prepare.op_count) &&
               shards_rise(record->prepare.participants);
    case RECORD_PART:
        return record->part.state <= PART_SEAL && record->part.first_position < record->position &&
               record_ops_are_whole(record->part.ops, record->part.op_count);
    case RECORD_HAND_OVER:
        return record->hand_over.state < PART_VOID ||
               (record->hand_over.state == PART_VOID && record->hand_over.offset == 0);
    case RECORD_IMPORT: return rows_are_whole(record->import.rows);
    case RECORD_BULK_ROWS: return inserts_are_whole(record->bulk_rows.ops);
    case RECORD_MOVE: return move_is_sound(&record->move);
    case RECORD_BINLOG:
        return record->binlog.binlog_id != 0 && record->binlog.step >= BINLOG_STEP_ON &&
               record->binlog.step <= BINLOG_STEP_OFF;
    case RECORD_LOW_WATERMARK: return numbers_rise(record->low_watermark.exceptions);
    case RECORD_BULK_END:
    case RECORD_COMPLETE:
    case RECORD_ABORT_MARKER:
    case RECORD_SCHEMA:
    case RECORD_ENDED:
    case RECORD_TERM:
    case RECORD_PAST:
    case RECORD_COUNTER:
    case RECORD_SEQUENCE:
    case RECORD_NAMED_LOCK:
    case RECORD_RANGES_RELEASED:
    case RECORD_DURABILITY:
    case RECORD_REVISION:
    case RECORD_IDENTITY:
    case RECORD_EMPTY:
    case RECORD_CONFIRMED:
    case RECORD_CUT:
    case RECORD_RESET:
    case RECORD_OPENED: return true;
    }
    return false;
}

/* ---- encoding ---- */

size_t record_size(const struct record *record) {
    return RECORD_HEADER_BYTES + record_body_size(record);
}

void record_encode(struct writer *writer, const struct record *record) {
    size_t size = record_size(record);
    CHECK(size <= RECORD_BYTES_MAX);
    CHECK(record_is_sound(record)); /* record_decode must accept the result (RECORD-2) */
    uint8_t *start = writer->at;
    writer_u32(writer, (uint32_t)size);
    writer_u32(writer, 0);
    writer_u8(writer, record->kind);
    writer_u8(writer, FORMAT_LEVEL);
    writer_u16(writer, record->shard);
    writer_u32(writer, record->term);
    writer_u64(writer, record->position);
    record_body_encode(writer, record);
    CHECK(!writer->failed);
    CHECK((size_t)(writer->at - start) == size);
    struct slice checked = slice_of(start + RECORD_CHECKED_FROM, size - RECORD_CHECKED_FROM);
    store_le32(start + 4, crc32c(0, checked));
}

struct slice record_append(struct buffer *buffer, const struct record *record) {
    size_t size = record_size(record);
    CHECK(size <= RECORD_BYTES_MAX);
    buffer_reserve(buffer, size);
    struct writer writer = writer_of(buffer->data + buffer->size, size);
    record_encode(&writer, record);
    buffer->size += size;
    return writer_written(&writer);
}

/* ---- decoding ---- */

size_t record_frame(struct slice stream) {
    if (stream.size < sizeof(uint32_t)) return 0;
    uint32_t size = load_le32(stream.data);
    return size >= RECORD_HEADER_BYTES && size <= RECORD_BYTES_MAX ? size : 0;
}

enum status record_decode(struct slice bytes, struct record *record_out) {
    CHECK(record_out != NULL);
    size_t size = record_frame(bytes);
    if (size == 0 || size != bytes.size) return STATUS_CORRUPT;
    struct reader reader = reader_of(bytes);
    reader_u32(&reader);
    uint32_t checksum = reader_u32(&reader);
    if (checksum != crc32c(0, slice_part(bytes, RECORD_CHECKED_FROM, size))) return STATUS_CORRUPT;
    memset(record_out, 0, sizeof(*record_out));
    record_out->kind = reader_u8(&reader);
    uint8_t format = reader_u8(&reader);
    record_out->shard = reader_u16(&reader);
    record_out->term = reader_u32(&reader);
    record_out->position = reader_u64(&reader);
    CHECK(!reader.failed); /* record_frame ensured that the header is complete */
    if (format == 0 || record_out->kind == 0) return STATUS_CORRUPT;
    if (format != FORMAT_LEVEL || !record_body_decode(&reader, record_out))
        return STATUS_UNSUPPORTED;
    if (reader.failed) return STATUS_CORRUPT;
    if (reader_left(&reader) != 0) return STATUS_UNSUPPORTED;
    return record_is_sound(record_out) ? STATUS_OK : STATUS_CORRUPT;
}

enum status record_next(struct slice *stream, struct slice *bytes_out, struct record *record_out) {
    CHECK(stream != NULL);
    if (stream->size == 0) return STATUS_END;
    size_t size = record_frame(*stream);
    /* never read past the input (RECORD-4) */
    if (size == 0 || size > stream->size) return STATUS_CORRUPT;
    struct slice bytes = slice_part(*stream, 0, size);
    enum status status = record_decode(bytes, record_out);
    if (status != STATUS_OK) return status;
    if (bytes_out != NULL) *bytes_out = bytes;
    *stream = slice_part(*stream, size, stream->size - size);
    return STATUS_OK;
}

/* ---- operations ---- */

size_t record_op_size(const struct record_op *op) {
    return sizeof(uint32_t) + 1 + message_size_bytes(op->key) + message_size_bytes(op->row);
}

void record_op_append(struct buffer *ops, const struct record_op *op) {
    CHECK(op_is_sound(op));
    size_t size = record_op_size(op);
    buffer_reserve(ops, size);
    struct writer writer = writer_of(ops->data + ops->size, size);
    writer_u32(&writer, op->table_id);
    writer_u8(&writer, op->kind);
    writer_slice(&writer, op->key);
    writer_slice(&writer, op->row);
    CHECK(!writer.failed);
    CHECK(writer.at == writer.end);
    ops->size += size;
}

bool record_op_next(struct reader *ops, struct record_op *op_out) {
    CHECK(op_out != NULL);
    bool found = op_read(ops, op_out);
    CHECK(!ops->failed); /* the list was validated during decoding (RECORD-3) */
    return found;
}

/* ---- imported rows ---- */

size_t record_row_size(const struct record_row *row) {
    return sizeof(uint32_t) + varint_size(row->timestamp) + message_size_bytes(row->key) +
           message_size_bytes(row->row);
}

void record_row_append(struct buffer *rows, const struct record_row *row) {
    size_t size = record_row_size(row);
    buffer_reserve(rows, size);
    struct writer writer = writer_of(rows->data + rows->size, size);
    writer_u32(&writer, row->table_id);
    writer_varint(&writer, row->timestamp);
    writer_slice(&writer, row->key);
    writer_slice(&writer, row->row);
    CHECK(!writer.failed);
    rows->size += size;
}

bool record_row_next(struct reader *rows, struct record_row *row_out) {
    if (reader_left(rows) == 0) return false;
    row_out->table_id = reader_u32(rows);
    row_out->timestamp = reader_varint(rows);
    row_out->key = reader_slice(rows);
    row_out->row = reader_slice(rows);
    if (row_out->timestamp == 0 || row_out->key.size == 0) reader_fail(rows);
    return !rows->failed;
}
