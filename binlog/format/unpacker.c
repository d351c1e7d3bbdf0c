/* unpacker.c: unpacks a small payload at once, and a large one as a stream. */
#include "binlog/format/unpacker.h"

#include "base/codec/zstd_reader.h"

/* A stream needs a window of about this size, so nothing is saved below it. */
#define AT_ONCE_BYTES_MAX (2 * MIB)

struct binlog_unpacker {
    enum status status;
    struct slice events;        /* The rest of a payload that was unpacked at once. */
    struct zstd_reader *reader; /* NULL for such a payload. */
    struct buffer event;
};

struct binlog_unpacker *binlog_unpacker_open(const struct binlog_payload *payload,
                                             struct arena *arena) {
    struct binlog_unpacker *unpacker = arena_new(arena, struct binlog_unpacker);
    unpacker->event = buffer_of(arena);
    if (payload->is_compressed && payload->unpacked_bytes > AT_ONCE_BYTES_MAX)
        unpacker->reader = zstd_reader_open(payload->bytes, arena);
    else
        unpacker->status = binlog_payload_unpack(payload, arena, &unpacker->events);
    return unpacker;
}

static enum status read_event(struct binlog_unpacker *unpacker, struct slice *event_out) {
    struct buffer *event = &unpacker->event;
    uint8_t head[BINLOG_HEADER_BYTES];
    struct binlog_header header;
    enum status status = zstd_reader_read(unpacker->reader, head, sizeof head);
    if (status == STATUS_OK) status = binlog_header_decode(slice_of(head, sizeof head), &header);
    if (status != STATUS_OK) return status;
    if (header.size > event->capacity && !arena_has_room(event->arena, header.size))
        return STATUS_TOO_LARGE;
    buffer_reserve(event, header.size);
    memcpy(event->data, head, sizeof head);
    *event_out = slice_of(event->data, header.size);
    status =
        zstd_reader_read(unpacker->reader, event->data + sizeof head, header.size - sizeof head);
    return status == STATUS_END ? STATUS_CORRUPT : status;
}

enum status binlog_unpacker_next(struct binlog_unpacker *unpacker, struct slice *event_out) {
    if (unpacker->status != STATUS_OK) return unpacker->status;
    if (unpacker->reader != NULL) return read_event(unpacker, event_out);
    enum status status = binlog_next_event(&unpacker->events, event_out);
    return status == STATUS_END && unpacker->events.size > 0 ? STATUS_CORRUPT : status;
}
