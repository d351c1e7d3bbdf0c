/* memory.h: the growable arrays and the arena of libtessera.
 *
 * The containers of base/ end the process when memory runs out, which a library must not do. These
 * report the failure, and they keep their memory when they are emptied.
 */
#ifndef CLIENT_MEMORY_H
#define CLIENT_MEMORY_H

#include "base/bytes.h"

/* A growable array of bytes or structs. A failed allocation sets `failed`, so that a caller can
 * append many things and check once. A zeroed vector is empty. */
struct vector {
    uint8_t *data;
    size_t size, capacity; /* Both are in bytes. */
    bool failed;
};

bool tessera_vector_grow(struct vector *vector, size_t more);
void tessera_vector_free(struct vector *vector);
/* Removes the first `size` bytes. */
void tessera_vector_shift(struct vector *vector, size_t size);

/* Returns whether there is room for `more` bytes, after growing if necessary. */
static inline bool vector_reserve(struct vector *vector, size_t more) {
    return more < vector->capacity - vector->size || tessera_vector_grow(vector, more);
}
/* Appends `size` bytes for the caller to fill. Returns NULL if there is no memory. */
static inline void *vector_push(struct vector *vector, size_t size) {
    if (!vector_reserve(vector, size)) return NULL;
    vector->size += size;
    return vector->data + vector->size - size;
}
static inline void vector_bytes(struct vector *vector, const void *data, size_t size) {
    void *to = vector_push(vector, size);
    if (to != NULL && size > 0) memcpy(to, data, size);
}
static inline void vector_text(struct vector *vector, const char *text) {
    vector_bytes(vector, text, strlen(text));
}
/* Appends a little-endian integer of `width` bytes. */
static inline void vector_integer(struct vector *vector, uint64_t value, size_t width) {
    vector_bytes(vector, &value, width);
}
static inline void vector_zeros(struct vector *vector, size_t size) {
    void *to = vector_push(vector, size);
    if (to != NULL) memset(to, 0, size);
}
static inline void vector_clear(struct vector *vector) {
    vector->size = 0;
    vector->failed = false;
}
static inline struct slice vector_slice(const struct vector *vector) {
    return slice_of(vector->data, vector->size);
}

/* An arena whose allocations never move. A zeroed heap with a limit is empty. */
struct client_heap {
    struct heap_chunk *first, *current;
    size_t used; /* The bytes of `current` that have been handed out. */
    size_t total, total_max;
};

/* Returns memory that is aligned to 8 bytes, or NULL if there is none or the limit is reached. */
void *tessera_heap_take(struct client_heap *heap, size_t size);
/* Returns a copy with a NUL after it, or NULL. */
char *tessera_heap_copy(struct client_heap *heap, struct slice bytes);
void tessera_heap_clear(struct client_heap *heap);
void tessera_heap_free(struct client_heap *heap);

#endif
