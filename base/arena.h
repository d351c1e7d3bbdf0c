/* base/arena.h: a region allocator, whose allocations are all freed together.
 *
 * An arena takes large chunks from a chunk source, which server/ or sim/ supplies, and cuts its
 * allocations from them. arena_close and arena_reset free all of them at once. An arena is named
 * after the object whose lifetime it shares, as in statement_arena. The idea is Hanson's ("Fast
 * Allocation and Deallocation of Memory Based on Object Lifetimes", 1990).
 *
 *   (ARENA-1) arena_alloc never returns NULL. Beyond the budget it still allocates, and sets
 *       `over_budget`. A loop over rows checks arena_over_budget after each batch, and fails the
 *       statement with ER_CAPACITY_EXCEEDED (3170) or ER_OUT_OF_SORTMEMORY (1038).
 *   (ARENA-3) The budgets of all arenas add up to more memory than exists, so a source may have a
 *       limit of its own (base/meter.h). An arena that grows beyond that limit also counts as over
 *       its budget.
 *   - Allocations are aligned to 16 bytes. One above ARENA_CHUNK_BYTES / 4 gets its own chunk.
 */
#ifndef BASE_ARENA_H
#define BASE_ARENA_H

#include "base/bytes.h"
#include "base/sanitize.h"

/* The allocator that supplies chunks. `take` never returns NULL, because the process ends when the
 * machine has no memory. `give` must be passed the size that was taken. A source must outlive every
 * arena that uses it. */
struct chunk_source {
    void *(*take)(struct chunk_source *source, size_t size);
    void (*give)(struct chunk_source *source, void *chunk, size_t size);
    /* Grows a chunk without copying its bytes and returns it, or returns NULL if that is not
     * possible. This member may itself be NULL. */
    void *(*widen)(struct chunk_source *source, void *chunk, size_t size, size_t new_size);
    /* The source is near its memory limit, so a caller that can work with less memory should do so
     * (ARENA-3). */
    bool is_short;
};

struct arena_chunk;

struct arena {
    struct chunk_source *source;
    struct arena_chunk *chunks; /* The list of chunks, newest first. */
    uint8_t *at, *end;          /* The free part of the newest shared chunk. */
    size_t used_bytes;          /* The total size of all chunks. */
    size_t budget_bytes;        /* Zero means that there is no budget. */
    bool over_budget;
};

#define ARENA_CHUNK_BYTES ((size_t)8192)

void arena_open(struct arena *arena, struct chunk_source *source, size_t budget_bytes);
/* Returns all chunks to the source. The arena may be opened again. */
void arena_close(struct arena *arena);
/* Frees all allocations but keeps one shared chunk, so that reusing the arena does not call the
 * source. */
void arena_reset(struct arena *arena);
/* Frees the newest chunk of an arena that has one, as a step towards a reset. */
void arena_shed_chunk(struct arena *arena);

/* A saved position of an arena. arena_release frees the allocations made after the mark, and keeps
 * the earlier ones. Marks must be released newest first, and a reset invalidates all of them. */
struct arena_mark {
    struct arena_chunk *chunks;
    uint8_t *at, *end;
    size_t used_bytes;
    bool over_budget;
};
static inline struct arena_mark arena_mark(const struct arena *arena) {
    return (struct arena_mark){arena->chunks, arena->at, arena->end, arena->used_bytes,
                               arena->over_budget};
}
void arena_release_slow(struct arena *arena, const struct arena_mark *mark);
static inline void arena_release(struct arena *arena, const struct arena_mark *mark) {
    if (arena->at != mark->at || arena->chunks != mark->chunks) arena_release_slow(arena, mark);
}

/* Allocates when the current chunk has no room. Only arena_alloc calls it. */
void *arena_alloc_slow(struct arena *arena, size_t size);

/* Returns `size` uninitialized bytes, aligned to 16. It never returns NULL (ARENA-1), not even for
 * a size of 0. */
static inline void *arena_alloc(struct arena *arena, size_t size) {
    /* `at` and `end` are both aligned, so the size still fits after it is rounded up. */
    if (size <= (size_t)(arena->end - arena->at)) {
        void *piece = arena->at;
        arena->at += (size + 15) & ~(size_t)15;
        sanitize_unpoison(piece, size);
        return piece;
    }
    return arena_alloc_slow(arena, size);
}
void *arena_alloc_zeroed(struct arena *arena, size_t size);
struct slice arena_copy(struct arena *arena, struct slice bytes);
/* Returns a copy of the bytes with a terminating NUL. */
char *arena_text(struct arena *arena, struct slice bytes);
char *arena_printf(struct arena *arena, const char *format, ...) PRINTF_LIKE(2, 3);

#define arena_new(arena, type) ((type *)arena_alloc_zeroed((arena), sizeof(type)))
/* Returns a zeroed array. The process ends if count * each overflows. */
void *arena_array_bytes(struct arena *arena, size_t count, size_t each);
#define arena_array(arena, type, count) ((type *)arena_array_bytes((arena), (count), sizeof(type)))

static inline bool arena_over_budget(const struct arena *arena) { return arena->over_budget; }
/* Returns whether `size` more bytes fit into the budget. If not, the arena is marked as over its
 * budget. Call it before a large allocation that the caller can do without. */
bool arena_has_room(struct arena *arena, size_t size);

/* A growing byte string in an arena. Its earlier, smaller copies stay allocated until the arena is
 * freed. */
struct buffer {
    struct arena *arena;
    uint8_t *data;
    size_t size, capacity;
};

static inline struct buffer buffer_of(struct arena *arena) {
    return (struct buffer){arena, NULL, 0, 0};
}
/* Moves the buffer to a larger allocation. This is the slow path of buffer_reserve. */
void buffer_grow(struct buffer *buffer, size_t more);
/* Ensures that `more` bytes fit after the current contents. The size does not change. */
static inline void buffer_reserve(struct buffer *buffer, size_t more) {
    if (more > buffer->capacity - buffer->size) buffer_grow(buffer, more);
}
void buffer_append(struct buffer *buffer, struct slice bytes);
/* Replaces the contents by bytes that lie outside the buffer. */
static inline void buffer_replace(struct buffer *buffer, struct slice bytes) {
    buffer->size = 0;
    buffer_append(buffer, bytes);
}
static inline void buffer_append_text(struct buffer *buffer, const char *text) {
    buffer_append(buffer, slice_of_text(text));
}
static inline void buffer_append_byte(struct buffer *buffer, uint8_t byte) {
    buffer_reserve(buffer, 1);
    buffer->data[buffer->size++] = byte;
}
static inline void buffer_append_le32(struct buffer *buffer, uint32_t number) {
    uint8_t bytes[4];
    store_le32(bytes, number);
    buffer_append(buffer, slice_of(bytes, sizeof bytes));
}
static inline void buffer_append_le64(struct buffer *buffer, uint64_t number) {
    uint8_t bytes[8];
    store_le64(bytes, number);
    buffer_append(buffer, slice_of(bytes, sizeof bytes));
}
static inline void buffer_append_varint(struct buffer *buffer, uint64_t number) {
    buffer_reserve(buffer, varint_size(number));
    buffer->size = (size_t)(varint_write(buffer->data + buffer->size, number) - buffer->data);
}
/* Appends a varint size and then the bytes, for reader_slice. */
static inline void buffer_append_sized(struct buffer *buffer, struct slice bytes) {
    buffer_append_varint(buffer, bytes.size);
    buffer_append(buffer, bytes);
}
/* Appends a 32-bit length and then the bytes, for reader_slice32. */
static inline void buffer_append_sized32(struct buffer *buffer, struct slice bytes) {
    buffer_append_le32(buffer, (uint32_t)bytes.size);
    buffer_append(buffer, bytes);
}
void buffer_printf(struct buffer *buffer, const char *format, ...) PRINTF_LIKE(2, 3);
static inline struct slice buffer_slice(const struct buffer *buffer) {
    return (struct slice){buffer->data, buffer->size};
}

#endif
