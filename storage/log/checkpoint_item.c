/* checkpoint_item.c: encoding and validation of the items in checkpoints and shard copies.
 *
 *     item: | u8 kind | varint size of the body | body |
 *
 *   (CHECKPOINT-ITEM-1) A body with missing bytes is CORRUPT. An unknown kind or extra bytes are
 *       UNSUPPORTED, because a higher format level may have added them. The decoder never skips an
 *       item.
 *   (CHECKPOINT-ITEM-2) A PREPARED item holds a complete, valid PREPARE record, and a PART item
 *       holds a valid PART record. record_decode verifies the lists in them.
 */
#include "storage/log/checkpoint.h"

#include "storage/lsm/manifest.h"

#define ITEM_CODEC(number, NAME, name, FIELDS) MESSAGE_CODEC(item_##name, FIELDS)
ITEM_LIST(ITEM_CODEC)
#undef ITEM_CODEC

#define CASE_SIZE(number, NAME, name, FIELDS)                                                      \
    case ITEM_##NAME: return item_##name##_size(&item->name);
static size_t item_body_size(const struct item *item) {
    switch ((enum item_kind)item->kind) { ITEM_LIST(CASE_SIZE) }
    UNREACHABLE();
}

#define CASE_ENCODE(number, NAME, name, FIELDS)                                                    \
    case ITEM_##NAME: item_##name##_encode(writer, &item->name); return;
static void item_body_encode(struct writer *writer, const struct item *item) {
    switch ((enum item_kind)item->kind) { ITEM_LIST(CASE_ENCODE) }
    UNREACHABLE();
}

#define CASE_DECODE(number, NAME, name, FIELDS)                                                    \
    case ITEM_##NAME: item_##name##_decode(reader, &item_out->name); return true;
static bool item_body_decode(struct reader *reader, struct item *item_out) {
    switch ((enum item_kind)item_out->kind) { ITEM_LIST(CASE_DECODE) }
    return false;
}

void item_append(struct buffer *items, const struct item *item) {
    size_t body = item_body_size(item), size = 1 + varint_size(body) + body;
    buffer_reserve(items, size);
    struct writer writer = writer_of(items->data + items->size, size);
    writer_u8(&writer, item->kind);
    writer_varint(&writer, body);
    item_body_encode(&writer, item);
    CHECK(!writer.failed);
    CHECK(writer.at == writer.end);
    items->size += size;
}

static enum status item_check_record(struct slice bytes, enum record_kind kind) {
    struct record record;
    enum status status = record_decode(bytes, &record);
    return status == STATUS_OK && record.kind != kind ? STATUS_CORRUPT : status;
}

/* Checks that the records and lists inside a decoded item are well formed (CHECKPOINT-ITEM-2). */
static enum status item_check(const struct item *item) {
    CHECK(item->kind != 0);
    if (item->kind == ITEM_PREPARED)
        return item_check_record(item->prepared.record, RECORD_PREPARE);
    if (item->kind == ITEM_PART) return item_check_record(item->part.record, RECORD_PART);
    if (item->kind == ITEM_MOVE && item->move.cession.size > 0)
        return item_check_record(item->move.cession, RECORD_MOVE);
    if (item->kind == ITEM_LOW_WATERMARK &&
        item->low_watermark.exceptions.size % sizeof(uint64_t) != 0)
        return STATUS_CORRUPT;
    return STATUS_OK;
}

enum status item_next(struct slice *items, struct item *item_out) {
    CHECK(item_out != NULL);
    if (items->size == 0) return STATUS_END;
    struct reader reader = reader_of(*items);
    memset(item_out, 0, sizeof(*item_out));
    item_out->kind = reader_u8(&reader);
    struct slice body = reader_slice(&reader);
    if (reader.failed || item_out->kind == 0) return STATUS_CORRUPT;
    struct reader body_reader = reader_of(body);
    /* an unknown kind is never skipped (CHECKPOINT-ITEM-1) */
    if (!item_body_decode(&body_reader, item_out)) return STATUS_UNSUPPORTED;
    if (body_reader.failed) return STATUS_CORRUPT;
    if (reader_left(&body_reader) != 0) return STATUS_UNSUPPORTED;
    enum status status = item_check(item_out);
    if (status != STATUS_OK) return status;
    CHECK(reader_left(&reader) < items->size);
    *items = slice_of(reader.at, reader_left(&reader));
    return STATUS_OK;
}

void item_append_file(struct buffer *items, const struct lsm_manifest *manifest, uint32_t index) {
    const struct lsm_manifest_file file = lsm_manifest_file(manifest, index, items->arena);
    const struct item item = {.kind = ITEM_FILE,
                              .file = {file.number, file.size, file.fingerprint, file.description}};
    item_append(items, &item);
}

enum status item_claim_file(const struct item_file *item, struct lsm_manifest *manifest) {
    const struct lsm_manifest_file file = {item->number, item->size, item->fingerprint,
                                           item->description};
    return lsm_manifest_add(manifest, &file);
}
