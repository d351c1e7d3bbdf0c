/* log_tail.c: a shard's newest log records as a linked list of memory chunks.
 *
 *   oldest -> | header | record | record | .. |  -> | header | .. |  <- newest
 *
 * Records vary in size, so a lookup walks forward from the nearest cursor before the record.
 * Several readers go through the tail in order, each at its own position: the redo writer, the code
 * that applies records, and the senders to peers. The tail therefore keeps several cursors and
 * reuses the least recently used one.
 */
#include "storage/log/log_tail.h"

#include "wire/record.h"

struct log_tail_chunk {
    struct log_tail_chunk *newer;
    uint64_t first;    /* position of the chunk's first record */
    uint32_t count;    /* number of records */
    size_t size, used; /* capacity and used length of `bytes` */
    uint8_t bytes[];
};

/* Invalidates the cursors that point into `chunk` or above `position`. */
static void cursors_forget(struct log_tail *tail, const struct log_tail_chunk *chunk,
                           uint64_t position) {
    for (uint32_t i = 0; i < LOG_TAIL_CURSOR_COUNT; i++) {
        struct log_tail_cursor *cursor = &tail->cursors[i];
        if (cursor->chunk == chunk || cursor->position > position)
            *cursor = (struct log_tail_cursor){0};
    }
}

static void chunk_give(struct log_tail *tail, struct log_tail_chunk *chunk) {
    CHECK(tail->bytes >= chunk->used);
    tail->bytes -= chunk->used;
    cursors_forget(tail, chunk, UINT64_MAX);
    tail->source->give(tail->source, chunk, sizeof *chunk + chunk->size);
}

void log_tail_open(struct log_tail *tail, struct chunk_source *source, size_t chunk_bytes) {
    CHECK(source != NULL && chunk_bytes > sizeof(struct log_tail_chunk));
    *tail = (struct log_tail){.source = source, .chunk_bytes = chunk_bytes, .first = 1};
}

void log_tail_reset(struct log_tail *tail, uint64_t last) {
    while (tail->oldest != NULL) {
        struct log_tail_chunk *chunk = tail->oldest;
        tail->oldest = chunk->newer;
        chunk_give(tail, chunk);
    }
    CHECK(tail->bytes == 0);
    tail->newest = NULL;
    tail->first = last + 1;
    tail->last = last;
}

static struct log_tail_chunk *chunk_add(struct log_tail *tail, size_t record_bytes) {
    CHECK(record_bytes > 0);
    size_t size = MAX(tail->chunk_bytes - sizeof(struct log_tail_chunk), record_bytes);
    struct log_tail_chunk *chunk = tail->source->take(tail->source, sizeof *chunk + size);
    *chunk = (struct log_tail_chunk){.first = tail->last + 1, .size = size};
    if (tail->newest == NULL)
        tail->oldest = chunk;
    else
        tail->newest->newer = chunk;
    tail->newest = chunk;
    return chunk;
}

void log_tail_append(struct log_tail *tail, struct slice record) {
    CHECK(record.size >= RECORD_HEADER_BYTES);
    CHECK(load_le64(record.data + 16) == tail->last + 1); /* positions have no gaps (LOG-TAIL-1) */
    struct log_tail_chunk *chunk = tail->newest;
    if (chunk == NULL || chunk->size - chunk->used < record.size)
        chunk = chunk_add(tail, record.size);
    memcpy(chunk->bytes + chunk->used, record.data, record.size);
    chunk->used += record.size;
    chunk->count++;
    tail->bytes += record.size;
    tail->last++;
}

/* Returns the byte offset of the chunk's record number `index`. If `index` equals the record count,
 * returns the end of the last record. */
static size_t chunk_offset(const struct log_tail_chunk *chunk, uint64_t index) {
    CHECK(index <= chunk->count);
    size_t offset = 0;
    for (uint64_t i = 0; i < index; i++) offset += load_le32(chunk->bytes + offset);
    CHECK(offset <= chunk->used);
    return offset;
}

void log_tail_cut(struct log_tail *tail, uint64_t position) {
    CHECK(position + 1 >= tail->first);
    if (position >= tail->last) return;
    cursors_forget(tail, NULL, position);
    struct log_tail_chunk *chunk = tail->oldest, *kept = NULL;
    while (chunk != NULL && chunk->first <= position) {
        kept = chunk;
        chunk = chunk->newer;
    }
    while (chunk != NULL) {
        struct log_tail_chunk *newer = chunk->newer;
        chunk_give(tail, chunk);
        chunk = newer;
    }
    if (kept == NULL) {
        tail->oldest = tail->newest = NULL;
    } else {
        kept->newer = NULL;
        tail->newest = kept;
        size_t offset = chunk_offset(kept, position - kept->first + 1);
        tail->bytes -= kept->used - offset;
        kept->used = offset;
        kept->count = (uint32_t)(position - kept->first + 1);
    }
    tail->last = position;
}

void log_tail_trim(struct log_tail *tail, uint64_t position, size_t bytes_kept) {
    CHECK(position <= tail->last);
    while (tail->oldest != NULL) {
        struct log_tail_chunk *chunk = tail->oldest;
        if (chunk->first + chunk->count > position + 1) return;
        /* One wide row must not multiply the memory that each shard keeps. */
        const bool is_oversized = chunk->used > MAX(bytes_kept, 8 * LOG_TAIL_CHUNK_BYTES);
        if (tail->bytes - chunk->used < bytes_kept && !is_oversized) return;
        if (chunk == tail->newest && bytes_kept == 0 && chunk->used < chunk->size / 2) {
            /* Keep the newest chunk, or a quiet shard would allocate a new chunk for each record.
             */
            return;
        }
        tail->oldest = chunk->newer;
        if (tail->newest == chunk) tail->newest = NULL;
        tail->first = chunk->first + chunk->count;
        chunk_give(tail, chunk);
    }
}

/* Returns the nearest cursor at or before `position`. If there is none, moves the least recently
 * used cursor to the start of the tail and returns it. */
static struct log_tail_cursor *cursor_before(struct log_tail *tail, uint64_t position) {
    struct log_tail_cursor *best = NULL, *stale = &tail->cursors[0];
    for (uint32_t i = 0; i < LOG_TAIL_CURSOR_COUNT; i++) {
        struct log_tail_cursor *cursor = &tail->cursors[i];
        if (cursor->used_at < stale->used_at) stale = cursor;
        if (cursor->chunk == NULL || cursor->position > position) continue;
        if (best == NULL || cursor->position > best->position) best = cursor;
    }
    if (best != NULL) return best;
    *stale = (struct log_tail_cursor){.chunk = tail->oldest, .position = tail->oldest->first};
    return stale;
}

struct slice log_tail_record(struct log_tail *tail, uint64_t position) {
    CHECK(position >= tail->first && position <= tail->last);
    struct log_tail_cursor *cursor = cursor_before(tail, position);
    while (position >= cursor->chunk->first + cursor->chunk->count) {
        cursor->chunk = cursor->chunk->newer;
        cursor->position = cursor->chunk->first;
        cursor->offset = 0;
    }
    for (; cursor->position < position; cursor->position++)
        cursor->offset += load_le32(cursor->chunk->bytes + cursor->offset);
    cursor->used_at = ++tail->look_up_count;
    CHECK(cursor->offset < cursor->chunk->used);
    const uint8_t *at = cursor->chunk->bytes + cursor->offset;
    struct slice record = slice_of(at, load_le32(at));
    CHECK(load_le64(record.data + 16) == position);
    return record;
}

struct slice log_tail_copy(struct log_tail *tail, uint64_t from, size_t bytes_max,
                           struct arena *arena, uint32_t *count_out) {
    struct buffer records = buffer_of(arena);
    uint32_t count = 0;
    for (uint64_t position = from; position <= tail->last; position++) {
        struct slice record = log_tail_record(tail, position);
        if (count > 0 && records.size + record.size > bytes_max) break;
        buffer_append(&records, record);
        count++;
    }
    CHECK(count > 0);
    *count_out = count;
    return buffer_slice(&records);
}
