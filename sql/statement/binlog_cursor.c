/* binlog_cursor.c: a buffered reader of the binlog's files.
 *
 * A consumer chooses its own position, which may be inside an event. Every event records its own
 * end, so the cursor recognizes such a position by the first header that it reads there.
 */
#include "sql/statement/binlog_cursor.h"

void binlog_cursor_open(struct binlog_cursor *cursor, struct binlog_client *client,
                        struct arena *arena) {
    *cursor = (struct binlog_cursor){
        .client = client, .arena = arena, .memory = arena_alloc(arena, 2 * BINLOG_CURSOR_BYTES)};
}

void binlog_cursor_seek(struct binlog_cursor *cursor, struct binlog_offset to) {
    if (to.file == cursor->at.file && to.offset >= cursor->at.offset) {
        binlog_cursor_skip(cursor, to.offset - cursor->at.offset);
        return;
    }
    cursor->at = to;
    cursor->buffered = SLICE_EMPTY;
}

void binlog_cursor_skip(struct binlog_cursor *cursor, uint64_t size) {
    const size_t buffered = cursor->buffered.size;
    cursor->at.offset += size;
    cursor->buffered =
        size < buffered ? slice_of(cursor->buffered.data + size, buffered - size) : SLICE_EMPTY;
}

static enum status cursor_append(struct binlog_cursor *cursor, const struct binlog_chunk *chunk) {
    const size_t kept = cursor->buffered.size;
    if (chunk->bytes.size == 0) return chunk->is_last ? STATUS_CORRUPT : STATUS_END;
    if (chunk->bytes.size > BINLOG_CURSOR_BYTES) return STATUS_CORRUPT;
    if (kept > 0) memmove(cursor->memory, cursor->buffered.data, kept);
    memcpy(cursor->memory + kept, chunk->bytes.data, chunk->bytes.size);
    cursor->buffered = slice_of(cursor->memory, kept + chunk->bytes.size);
    return STATUS_OK;
}

enum status binlog_cursor_fill(struct binlog_cursor *cursor, size_t size) {
    CHECK(size <= BINLOG_CURSOR_BYTES);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && cursor->buffered.size < size) {
        const struct binlog_read_spec spec = {
            .from = {cursor->at.file, cursor->at.offset + cursor->buffered.size},
            .bytes_max = BINLOG_CURSOR_BYTES,
            .wait_ms = cursor->wait_ms};
        const struct arena_mark mark = arena_mark(cursor->arena);
        struct binlog_chunk chunk;
        status = binlog_client_read(cursor->client, &spec, cursor->arena, &chunk);
        if (status == STATUS_OK) status = cursor_append(cursor, &chunk);
        arena_release(cursor->arena, &mark);
    }
    return status;
}

enum status binlog_cursor_peek(struct binlog_cursor *cursor, struct binlog_header *header_out) {
    enum status status = binlog_cursor_fill(cursor, BINLOG_HEADER_BYTES);
    /* Only whole transactions are visible, so the binlog never ends inside an event. */
    if (status == STATUS_END && cursor->buffered.size > 0) return STATUS_CORRUPT;
    if (status == STATUS_OK) status = binlog_header_decode(cursor->buffered, header_out);
    if (status != STATUS_OK) return status;
    const uint32_t end = (uint32_t)(cursor->at.offset + header_out->size);
    return header_out->end_position == end ? STATUS_OK : STATUS_CORRUPT;
}
