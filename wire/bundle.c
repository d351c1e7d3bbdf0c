/* bundle.c: the codec of bundled reads and their replies. */
#include "wire/bundle.h"

#include "wire/message.h"

static struct writer append_sized(struct buffer *buffer, size_t size) {
    buffer_append_le32(buffer, (uint32_t)size);
    buffer_reserve(buffer, size);
    buffer->size += size;
    return writer_of(buffer->data + buffer->size - size, size);
}

void bundle_pack_read(struct buffer *bundle, const struct message *read) {
    buffer_append_le32(bundle, read->header.schema_version);
    struct writer writer = append_sized(bundle, read_size(&read->read));
    read_encode(&writer, &read->read);
}

void bundle_pack_rows(struct buffer *replies, const struct rows *rows) {
    struct writer writer = append_sized(replies, rows_size(rows));
    rows_encode(&writer, rows);
}

bool bundle_unpack_read(struct reader *bundle, struct message *read_io) {
    if (reader_left(bundle) == 0) return false;
    const struct read before = read_io->read;
    struct read *read = &read_io->read;
    read_io->header.schema_version = reader_u32(bundle);
    struct reader body = reader_of(reader_slice32(bundle));
    read_decode(&body, read);
    read->incarnation = before.incarnation;
    read->txn_number = before.txn_number;
    read->request_number = before.request_number;
    read->snapshot = before.snapshot;
    read->buckets = before.buckets;
    read->bundle = before.bundle;
    return !body.failed;
}

bool bundle_unpack_rows(struct reader *replies, struct rows *rows_out) {
    struct reader body = reader_of(reader_slice32(replies));
    rows_decode(&body, rows_out);
    return !body.failed;
}
