/* message.c: the encoder, decoder and printer for all kinds of messages.
 *
 *   frame: | u32 size of all | u32 crc32c of the rest | header, 64 bytes | body |
 *
 * The decoder never reads outside the frame, and accepts only bytes that the encoder can produce.
 * The fuzzer checks this by encoding every decoded message again and comparing the bytes.
 *
 * The macros of message_field.h generate a codec from each field list. This file adds the switches
 * that select the codec by the message's kind.
 */
#include "wire/message.h"

#include <inttypes.h>

#include "base/codec/crc32c.h"
#include "base/format_level.h"
#include "wire/unchecked.h"

static_assert(MESSAGE_FRAME_BYTES == 8, "wire format");

void message_print_number(struct buffer *buffer, const char *name, uint64_t value) {
    buffer_printf(buffer, " %s=%" PRIu64, name, value);
}

void message_print_bytes(struct buffer *buffer, const char *name, struct slice value) {
    static const size_t shown_max = 16;
    buffer_printf(buffer, " %s=%zu:", name, value.size);
    for (size_t i = 0; i < MIN(value.size, shown_max); i++)
        buffer_printf(buffer, "%02x", value.data[i]);
    if (value.size > shown_max) buffer_printf(buffer, "..");
}

MESSAGE_CODEC(message_header, HEADER_FIELDS)
#define MESSAGE_CODEC_OF(number, NAME, name, ...) MESSAGE_CODEC(name, NAME##_FIELDS)
MESSAGE_LIST(MESSAGE_CODEC_OF)
#undef MESSAGE_CODEC_OF

#define CASE_NAME(number, NAME, name, ...)                                                         \
    case MESSAGE_##NAME: return #NAME;
const char *message_name(uint8_t kind) {
    switch ((enum message_kind)kind) { MESSAGE_LIST(CASE_NAME) }
    return "?";
}

#define CASE_SIZE(number, NAME, name, ...)                                                         \
    case MESSAGE_##NAME: return name##_size(&message->name);
size_t message_body_size(const struct message *message) {
    switch ((enum message_kind)message->header.kind) { MESSAGE_LIST(CASE_SIZE) }
    UNREACHABLE();
}

#define CASE_ENCODE(number, NAME, name, ...)                                                       \
    case MESSAGE_##NAME: name##_encode(writer, &message->name); return;
FLATTEN void message_body_encode(struct writer *writer, const struct message *message) {
    switch ((enum message_kind)message->header.kind) { MESSAGE_LIST(CASE_ENCODE) }
    UNREACHABLE();
}

#define CASE_DECODE(number, NAME, name, ...)                                                       \
    case MESSAGE_##NAME: name##_decode(reader, &message_out->name); return true;
bool message_body_decode(struct reader *reader, struct message *message_out) {
    switch ((enum message_kind)message_out->header.kind) { MESSAGE_LIST(CASE_DECODE) }
    return false;
}

#define CASE_PRINT(number, NAME, name, ...)                                                        \
    case MESSAGE_##NAME: name##_print(buffer, &message->name); return;
static void message_body_print(struct buffer *buffer, const struct message *message) {
    switch ((enum message_kind)message->header.kind) { MESSAGE_LIST(CASE_PRINT) }
}

size_t message_size(const struct message *message) {
    return MESSAGE_FRAME_BYTES + MESSAGE_HEADER_BYTES + message_body_size(message);
}

/* With so many codecs the compiler would stop inlining, and each field would cost a call. */
FLATTEN void message_encode_unchecked(struct writer *writer, const struct message *message) {
    uint8_t *frame = writer_take(writer, MESSAGE_FRAME_BYTES + MESSAGE_HEADER_BYTES);
    CHECK(frame != NULL);
    /* With a writer of a constant size, the compiler checks the bounds of the header's fields. */
    struct writer header = writer_of(frame + MESSAGE_FRAME_BYTES, MESSAGE_HEADER_BYTES);
    message_header_encode(&header, &message->header);
    CHECK(!header.failed && header.at == header.end);
    message_body_encode(writer, message);
    const size_t size = (size_t)(writer->at - frame);
    CHECK(!writer->failed && size <= MESSAGE_BYTES_MAX);
    store_le32(frame, (uint32_t)size);
    store_le32(frame + 4, 0);
}

void message_encode(struct writer *writer, const struct message *message) {
    uint8_t *frame = writer->at, *checked = frame + MESSAGE_FRAME_BYTES;
    message_encode_unchecked(writer, message);
    store_le32(frame + 4, crc32c(0, slice_of(checked, (size_t)(writer->at - checked))));
}

enum status message_frame(struct slice stream, size_t *size_out) {
    *size_out = 0;
    if (stream.size < 4) return STATUS_OK;
    size_t size = load_le32(stream.data);
    if (size < MESSAGE_FRAME_BYTES + MESSAGE_HEADER_BYTES) return STATUS_CORRUPT;
    if (size > MESSAGE_BYTES_MAX) return STATUS_TOO_LARGE;
    *size_out = size;
    return STATUS_OK;
}

enum frame_path { PATH_ANY, PATH_MEMORY };

FLATTEN static enum status frame_decode(struct slice frame, enum frame_path path,
                                        struct message *message_out) {
    size_t size;
    enum status status = message_frame(frame, &size);
    if (status != STATUS_OK) return status;
    if (size == 0 || size != frame.size) return STATUS_CORRUPT;
    struct slice body = slice_part(frame, MESSAGE_FRAME_BYTES, frame.size);
    const uint32_t checksum = load_le32(frame.data + 4);
    const bool is_unchecked = path == PATH_MEMORY && checksum == 0 && body.data[0] == MESSAGE_ROWS;
    if (!is_unchecked && crc32c(0, body) != checksum) return STATUS_CORRUPT;
    struct reader header = reader_of(slice_of(body.data, MESSAGE_HEADER_BYTES));
    struct reader reader = reader_of(slice_part(body, MESSAGE_HEADER_BYTES, body.size));
    message_header_decode(&header, &message_out->header);
    if (message_out->header.wire_version != WIRE_VERSION) return STATUS_CORRUPT;
    if (!message_body_decode(&reader, message_out)) return STATUS_UNSUPPORTED;
    if (reader.failed) return STATUS_CORRUPT;
    return reader_left(&reader) == 0 ? STATUS_OK : STATUS_UNSUPPORTED;
}

enum status message_decode(struct slice frame, struct message *message_out) {
    return frame_decode(frame, PATH_ANY, message_out);
}

enum status message_decode_unchecked(struct slice frame, struct message *message_out) {
    return frame_decode(frame, PATH_MEMORY, message_out);
}

#define CASE_LEVEL(number, NAME, name, ...)                                                        \
    case MESSAGE_##NAME: level = name##_level(&message->name); break;
uint8_t message_level(const struct message *message) {
    int level = 0;
    switch ((enum message_kind)message->header.kind) { MESSAGE_LIST(CASE_LEVEL) }
    return (uint8_t)MAX(level, FORMAT_LEVEL);
}

void message_print(struct buffer *buffer, const struct message *message) {
    const struct message_header *header = &message->header;
    buffer_printf(buffer, "%s %u -> %u shard %u term %u.%u id %" PRIu64 ":",
                  message_name(header->kind), header->from_node, header->to_node, header->shard,
                  header->term, header->config_version, header->request_id);
    message_body_print(buffer, message);
}

#define REPLY_OF(number, NAME, name, REPLY, ...) [MESSAGE_##NAME] = MESSAGE_##REPLY,
uint8_t message_reply_kind(uint8_t kind) {
    static const uint8_t replies[UINT8_MAX + 1] = {REQUEST_LIST(REPLY_OF)};
    return replies[kind];
}

/* status_offset returns the offset of the field `status` in struct message, or 0 if the kind has
 * none. The compiler evaluates the comparisons of names, so that only a table remains. */
#define OFFSET_IF_STATUS(type, name, ...)                                                          \
    strcmp(#name, "status") == 0 ? start + offsetof(body, name):
#define CASE_STATUS(number, NAME, name, ...)                                                       \
    case MESSAGE_##NAME: {                                                                         \
        typedef struct name body;                                                                  \
        const size_t start = offsetof(struct message, name);                                       \
        return NAME##_FIELDS(OFFSET_IF_STATUS) 0;                                                  \
    }
static size_t status_offset(uint8_t kind) {
    switch ((enum message_kind)kind) { MESSAGE_LIST(CASE_STATUS) }
    return 0;
}

bool message_has_status(uint8_t kind) { return status_offset(kind) != 0; }

enum status message_status(const struct message *message) {
    const size_t offset = status_offset(message->header.kind);
    return offset == 0 ? STATUS_OK : (enum status)((const uint8_t *)message)[offset];
}

void message_set_status(struct message *message, enum status status) {
    const size_t offset = status_offset(message->header.kind);
    CHECK(offset != 0);
    ((uint8_t *)message)[offset] = (uint8_t)status;
}

/* An empty field takes no memory, but gets a valid address like a decoded one. */
static inline void slice_keep(struct arena *arena, struct slice *field) {
    if (field == NULL) return;
    *field = arena == NULL || field->size == 0 ? SLICE_LITERAL("") : arena_copy(arena, *field);
}

#define AS_SLICE(field)             _Generic((field), struct slice : &(field), default : NULL)
#define KEEP_FIELD(type, name, ...) slice_keep(arena, AS_SLICE(body->name));
#define CASE_KEEP(number, NAME, name, ...)                                                         \
    case MESSAGE_##NAME: {                                                                         \
        struct name *body = &message->name;                                                        \
        NAME##_FIELDS(KEEP_FIELD) break;                                                           \
    }
FLATTEN void message_keep_slices(struct arena *arena, struct message *message) {
    switch ((enum message_kind)message->header.kind) { MESSAGE_LIST(CASE_KEEP) }
}

/* Copies the body by encoding and decoding it, which puts all slices into one allocation. That is
 * fast enough, because messages are rarely copied. */
struct message *message_copy(struct arena *arena, const struct message *message) {
    size_t size = message_body_size(message);
    struct writer writer = writer_of(arena_alloc(arena, size), size);
    message_body_encode(&writer, message);
    CHECK(!writer.failed);
    struct message *copy = arena_new(arena, struct message);
    copy->header = message->header;
    struct reader reader = reader_of(writer_written(&writer));
    CHECK(message_body_decode(&reader, copy));
    CHECK(!reader.failed && reader_left(&reader) == 0);
    return copy;
}

uint32_t message_request_number(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_READ: {
        const struct read *read = &message->read;
        const bool locks = read->lock_mode != LOCK_NONE && (read->lock_flags & READ_PROBE) == 0;
        return locks ? read->request_number : 0;
    }
    case MESSAGE_WRITE: return message->write.request_number;
    case MESSAGE_CHANGE: return message->change.request_number;
    case MESSAGE_BRANCH: return message->branch.request_number;
    case MESSAGE_ROLL_BACK: return message->roll_back.request_number;
    case MESSAGE_UNLOCK:
        return message->header.request_id == 0 ? message->unlock.request_number : 0;
    default: return 0;
    }
}
