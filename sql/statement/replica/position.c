/* position.c: compares, advances and stores places in a source's binlog.
 *
 *   entry   | varint offset | varint skip count | file |
 */
#include "sql/statement/replica/position.h"

#include "base/text.h"

struct source_position position_of(struct slice file, uint64_t offset) {
    struct source_position position = {.offset = MAX(offset, (uint64_t)BINLOG_MAGIC_BYTES)};
    file = slice_part(file, 0, POSITION_FILE_BYTES_MAX);
    if (file.size > 0) memcpy(position.file, file.data, file.size);
    return position;
}

/* Returns the number of a file, or 0. Names do not sort as texts, because the number may outgrow
 * six digits. */
static uint64_t file_number(const struct source_position *position) {
    const char *dot = strrchr(position->file, '.');
    uint64_t number;
    return dot != NULL && text_parse_u64(slice_of_text(dot + 1), &number) == STATUS_OK ? number : 0;
}

bool position_is_file(struct slice file) {
    const struct source_position position = position_of(file, 0);
    return strlen(position.file) == file.size && file_number(&position) != 0;
}

bool position_equal(const struct source_position *a, const struct source_position *b) {
    return a->offset == b->offset && a->skip_count == b->skip_count &&
           strcmp(a->file, b->file) == 0;
}

bool position_has_reached(const struct source_position *position,
                          const struct source_position *goal) {
    const uint64_t number = file_number(position), goal_number = file_number(goal);
    return number != goal_number ? number > goal_number : position->offset >= goal->offset;
}

void position_advance(struct source_position *position, const struct binlog_event *event) {
    const struct binlog_header *header = &event->header;
    const uint64_t next = position->offset + header->size, skip_count = position->skip_count;
    if (header->type == BINLOG_ROTATE) {
        *position = position_of(event->place.file, event->place.position);
        position->skip_count = skip_count;
    } else if (header->type == BINLOG_HEARTBEAT || header->type == BINLOG_HEARTBEAT_V2) {
        /* A heartbeat passes over the transactions that a request by GTID has excluded. */
        if (slice_equal(event->place.file, slice_of_text(position->file)))
            position->offset = MAX(position->offset, event->place.position);
    } else if (header->end_position == (uint32_t)next) {
        position->offset = next; /* A header has only the low 32 bits. */
    } else {
        position->offset = MAX(position->offset, (uint64_t)header->end_position);
    }
}

struct slice position_entry_name(struct slice channel, struct arena *arena) {
    struct buffer name = buffer_of(arena);
    buffer_append(&name, SLICE_LITERAL("position/"));
    buffer_append(&name, channel);
    return buffer_slice(&name);
}

struct slice position_encode(const struct source_position *position, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    buffer_append_varint(&out, position->offset);
    buffer_append_varint(&out, position->skip_count);
    buffer_append_text(&out, position->file);
    return buffer_slice(&out);
}

struct source_position position_decode(struct slice bytes) {
    if (bytes.size == 0) return position_of(SLICE_EMPTY, 0);
    struct reader reader = reader_of(bytes);
    const uint64_t offset = reader_varint(&reader), skip_count = reader_varint(&reader);
    struct source_position position =
        position_of(reader_take(&reader, reader_left(&reader)), offset);
    position.skip_count = skip_count;
    return position;
}
