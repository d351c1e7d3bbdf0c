/* arena.c: bump allocation from a list of chunks.
 *
 *   arena.chunks -> | header | piece | piece | free | -> | header | one big piece | -> ...
 *                                            ^at    ^end
 *   - `at` and `end` point into the newest chunk of ARENA_CHUNK_BYTES, or both at `no_chunk` if
 *     there is none yet. Both are aligned to 16, so a size that fits still fits when it is rounded
 *     up.
 *   (ARENA-2) The free part is poisoned, so that AddressSanitizer detects an access that overruns
 *       an allocation, to within 8 bytes.
 *
 * When the next allocation does not fit, the rest of the shared chunk is wasted. That rest is less
 * than a quarter of the chunk, because larger allocations get chunks of their own.
 */
#include "base/arena.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/arena_ranges.h"
#include "base/meter.h"

struct arena_chunk {
    struct arena_chunk *next;
    size_t size; /* The size includes this header. */
};
static_assert(sizeof(struct arena_chunk) == 16, "allocations after the header are 16-byte aligned");
static_assert(ARENA_CHUNK_BYTES % 16 == 0, "rounding a size up cannot overflow a chunk");

enum { BUFFER_BYTES_MIN = 64 };

static _Alignas(16) const uint8_t no_chunk[16];

static void arena_use_no_chunk(struct arena *arena) {
    arena->at = arena->end = (uint8_t *)(uintptr_t)no_chunk;
}

void arena_open(struct arena *arena, struct chunk_source *source, size_t budget_bytes) {
    CHECK(source != NULL);
    *arena = (struct arena){.source = source, .budget_bytes = budget_bytes};
    arena_use_no_chunk(arena);
}

static struct arena_chunk *arena_take_chunk(struct arena *arena, size_t size) {
    struct arena_chunk *chunk = arena->source->take(arena->source, size);
    CHECK(chunk != NULL);
    CHECK((uintptr_t)chunk % 16 == 0);
    *chunk = (struct arena_chunk){.next = arena->chunks, .size = size};
    arena->chunks = chunk;
    arena->used_bytes += size;
    if (arena->budget_bytes != 0 && arena->used_bytes > arena->budget_bytes)
        arena->over_budget = true;
    /* An arena is also over its budget if its chunk source has exceeded the source's own memory
     * limit (ARENA-3). */
    if (arena->source->is_short && meter_is_exhausted(arena->source)) arena->over_budget = true;
    return chunk;
}

/* Makes the chunk the current, empty chunk for small allocations. */
static void arena_share_chunk(struct arena *arena, struct arena_chunk *chunk) {
    CHECK(chunk->size == ARENA_CHUNK_BYTES);
    arena->at = (uint8_t *)(chunk + 1);
    arena->end = (uint8_t *)chunk + chunk->size;
    /* Let AddressSanitizer catch overruns (ARENA-2). */
    sanitize_poison(arena->at, (size_t)(arena->end - arena->at));
}

static void arena_give_chunk(struct arena *arena, struct arena_chunk *chunk) {
    size_t size = chunk->size;
    sanitize_unpoison(chunk, size);
    arena->source->give(arena->source, chunk, size);
}

void arena_close(struct arena *arena) {
    for (struct arena_chunk *chunk = arena->chunks, *next; chunk != NULL; chunk = next) {
        next = chunk->next;
        arena_give_chunk(arena, chunk);
    }
    arena_open(arena, arena->source, arena->budget_bytes);
}

void arena_reset(struct arena *arena) {
    if (arena->used_bytes == ARENA_CHUNK_BYTES && arena->chunks->size == ARENA_CHUNK_BYTES) {
        /* In the usual case the arena has only the one chunk that a reset keeps, so there is
         * nothing to free. */
        arena->over_budget = false;
        arena_share_chunk(arena, arena->chunks);
        return;
    }
    struct arena_chunk *kept = NULL;
    for (struct arena_chunk *chunk = arena->chunks, *next; chunk != NULL; chunk = next) {
        next = chunk->next;
        if (kept == NULL && chunk->size == ARENA_CHUNK_BYTES)
            kept = chunk;
        else
            arena_give_chunk(arena, chunk);
    }
    arena_open(arena, arena->source, arena->budget_bytes);
    if (kept == NULL) return;
    kept->next = NULL;
    arena->chunks = kept;
    arena->used_bytes = kept->size;
    arena_share_chunk(arena, kept);
}

void arena_shed_chunk(struct arena *arena) {
    struct arena_chunk *chunk = arena->chunks;
    arena->chunks = chunk->next;
    arena->used_bytes -= chunk->size;
    arena_use_no_chunk(arena);
    arena_give_chunk(arena, chunk);
}

void arena_release_slow(struct arena *arena, const struct arena_mark *mark) {
    while (arena->chunks != mark->chunks) {
        struct arena_chunk *chunk = arena->chunks;
        CHECK(chunk != NULL); /* This fails if the arena was reset after the mark was taken. */
        arena->chunks = chunk->next;
        arena_give_chunk(arena, chunk);
    }
    arena->at = mark->at;
    arena->end = mark->end;
    arena->used_bytes = mark->used_bytes;
    arena->over_budget = mark->over_budget;
    /* Let AddressSanitizer catch overruns (ARENA-2). */
    sanitize_poison(arena->at, (size_t)(arena->end - arena->at));
}

void *arena_alloc_slow(struct arena *arena, size_t size) {
    CHECK(size <= SIZE_MAX / 2);
    size_t rounded = (size + 15) & ~(size_t)15;
    if (rounded > ARENA_CHUNK_BYTES / 4) {
        struct arena_chunk *own = arena_take_chunk(arena, sizeof(*own) + rounded);
        sanitize_unpoison(own + 1, size);
        return own + 1;
    }
    arena_share_chunk(arena, arena_take_chunk(arena, ARENA_CHUNK_BYTES));
    return arena_alloc(arena, size);
}

bool arena_has_room(struct arena *arena, size_t size) {
    size_t budget = arena->budget_bytes;
    bool has_room = budget == 0 || (size <= budget && arena->used_bytes <= budget - size);
    /* The chunk source may have a memory limit of its own (ARENA-3). A small size skips this check,
     * because the source's meter notices the allocation when it happens. */
    if (has_room && size >= METER_STEP_BYTES) has_room = meter_has_room(arena->source, size);
    if (!has_room) arena->over_budget = true;
    return has_room;
}

void *arena_alloc_zeroed(struct arena *arena, size_t size) {
    return memset(arena_alloc(arena, size), 0, size);
}

void *arena_array_bytes(struct arena *arena, size_t count, size_t each) {
    size_t size;
    bool overflows = __builtin_mul_overflow(count, each, &size);
    CHECK(!overflows);
    return size == 0 ? arena->at : arena_alloc_zeroed(arena, size);
}

struct slice arena_copy(struct arena *arena, struct slice bytes) {
    uint8_t *copy = arena_alloc(arena, bytes.size);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    return slice_of(copy, bytes.size);
}

char *arena_text(struct arena *arena, struct slice bytes) {
    char *copy = arena_alloc(arena, bytes.size + 1);
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    copy[bytes.size] = '\0';
    return copy;
}

char *arena_printf(struct arena *arena, const char *format, ...) {
    CHECK(format != NULL);
    va_list args, again;
    va_start(args, format);
    va_copy(again, args);
    char first[128]; /* Most results are short, so this buffer saves formatting them twice. */
    int length = vsnprintf(first, sizeof first, format, args);
    va_end(args);
    CHECK(length >= 0);
    char *text = arena_alloc(arena, (size_t)length + 1);
    if ((size_t)length < sizeof first)
        memcpy(text, first, (size_t)length + 1);
    else
        vsnprintf(text, (size_t)length + 1, format, again);
    va_end(again);
    return text;
}

/* Orders ranges by address. Ranges that overlap are equal, which makes a search find a part. */
static int range_compare(const void *left, const void *right) {
    const struct slice *a = left, *b = right;
    if ((uintptr_t)a->data + a->size <= (uintptr_t)b->data) return -1;
    return (uintptr_t)b->data + b->size <= (uintptr_t)a->data;
}

struct arena_ranges arena_ranges_of(const struct arena *arena, struct arena *scratch) {
    size_t count = 0;
    for (const struct arena_chunk *chunk = arena->chunks; chunk != NULL; chunk = chunk->next)
        count++;
    struct arena_ranges ranges = {.items = arena_array(scratch, struct slice, count)};
    for (const struct arena_chunk *chunk = arena->chunks; chunk != NULL; chunk = chunk->next) {
        const bool is_current = (const uint8_t *)chunk + chunk->size == arena->end;
        const size_t free_bytes = is_current ? (size_t)(arena->end - arena->at) : 0;
        ranges.items[ranges.count++] = slice_of(chunk, chunk->size - free_bytes);
    }
    qsort(ranges.items, count, sizeof *ranges.items, range_compare);
    return ranges;
}

bool arena_ranges_contain(const struct arena_ranges *ranges, const void *pointer) {
    const struct slice byte = slice_of(pointer, 1);
    return bsearch(&byte, ranges->items, ranges->count, sizeof byte, range_compare) != NULL;
}

void buffer_grow(struct buffer *buffer, size_t more) {
    CHECK(more <= SIZE_MAX / 4 && buffer->size <= SIZE_MAX / 4);
    size_t capacity = MAX(buffer->size + more, 2 * buffer->capacity);
    capacity = MAX(capacity, (size_t)BUFFER_BYTES_MIN);
    uint8_t *data = arena_alloc(buffer->arena, capacity);
    if (buffer->size > 0) memcpy(data, buffer->data, buffer->size);
    buffer->data = data;
    buffer->capacity = capacity;
}

void buffer_append(struct buffer *buffer, struct slice bytes) {
    if (bytes.size == 0) return;
    buffer_reserve(buffer, bytes.size);
    memcpy(buffer->data + buffer->size, bytes.data, bytes.size);
    buffer->size += bytes.size;
}

void buffer_printf(struct buffer *buffer, const char *format, ...) {
    CHECK(format != NULL);
    va_list args, again;
    va_start(args, format);
    va_copy(again, args);
    int length = vsnprintf(NULL, 0, format, args);
    va_end(args);
    CHECK(length >= 0);
    buffer_reserve(buffer,
                   /* vsnprintf also writes a NUL, which does not count as part of the contents. */
                   (size_t)length + 1);
    vsnprintf((char *)buffer->data + buffer->size, (size_t)length + 1, format, again);
    va_end(again);
    buffer->size += (size_t)length;
}
