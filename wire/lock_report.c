/* lock_report.c: the encoding of the items in a shard's report on its locks. */
#include "wire/lock_report.h"

#include "wire/request.h"

MESSAGE_CODEC(reported_txn, REPORTED_TXN_FIELDS)
MESSAGE_CODEC(reported_lock, REPORTED_LOCK_FIELDS)
MESSAGE_CODEC(reported_hot_key, REPORTED_HOT_KEY_FIELDS)

static size_t item_size(const struct report_item *item) {
    if (item->kind == REPORT_ITEM_TXN) return reported_txn_size(&item->txn);
    if (item->kind == REPORT_ITEM_HOT_KEY) return reported_hot_key_size(&item->hot_key);
    return reported_lock_size(&item->lock);
}

void report_item_append(struct buffer *items, const struct report_item *item) {
    const size_t size = item_size(item), whole_size = 1 + varint_size(size) + size;
    buffer_reserve(items, whole_size);
    struct writer writer = writer_of(items->data + items->size, whole_size);
    writer_u8(&writer, (uint8_t)item->kind);
    writer_varint(&writer, size);
    if (item->kind == REPORT_ITEM_TXN)
        reported_txn_encode(&writer, &item->txn);
    else if (item->kind == REPORT_ITEM_HOT_KEY)
        reported_hot_key_encode(&writer, &item->hot_key);
    else
        reported_lock_encode(&writer, &item->lock);
    CHECK(!writer.failed);
    items->size += whole_size;
}

static bool item_decode(struct reader *fields, struct report_item *item_io) {
    if (item_io->kind == REPORT_ITEM_HOT_KEY) {
        reported_hot_key_decode(fields, &item_io->hot_key);
        return !fields->failed;
    }
    if (item_io->kind == REPORT_ITEM_TXN) {
        reported_txn_decode(fields, &item_io->txn);
        return !fields->failed && item_io->txn.state <= REPORTED_ROLLING_BACK;
    }
    const struct reported_lock *lock = &item_io->lock;
    reported_lock_decode(fields, &item_io->lock);
    return !fields->failed && lock->extent < LOCK_EXTENT_COUNT &&
           (lock->mode == LOCK_SHARED || lock->mode == LOCK_EXCLUSIVE);
}

bool report_item_next(struct reader *items, struct report_item *item_out) {
    while (reader_left(items) > 0) {
        const uint8_t kind = reader_u8(items);
        struct reader fields = reader_of(reader_slice(items));
        if (items->failed) return false;
        if (kind < REPORT_ITEM_TXN || kind > REPORT_ITEM_HOT_KEY) continue;
        item_out->kind = (enum report_item_kind)kind;
        return item_decode(&fields, item_out);
    }
    return false;
}
