/* memory.c: growable arrays, and an arena that reuses its chunks. */
#include "client/memory.h"

#include <stdlib.h>

#define VECTOR_BYTES_MIN ((size_t)256)
#define CHUNK_BYTES_MIN  ((size_t)1024)
#define CHUNK_BYTES_MAX  ((size_t)1 << 20) /* A single larger allocation gets a larger chunk. */

struct heap_chunk {
    struct heap_chunk *next;
    size_t capacity;
    uint8_t data[];
};

bool tessera_vector_grow(struct vector *vector, size_t more) {
    size_t capacity = MAX(MAX(2 * vector->capacity, VECTOR_BYTES_MIN), vector->size + more + 1);
    uint8_t *data = more > SIZE_MAX / 4 ? NULL : realloc(vector->data, capacity);
    if (data == NULL) {
        vector->failed = true;
        return false;
    }
    vector->data = data;
    vector->capacity = capacity;
    return true;
}

void tessera_vector_free(struct vector *vector) {
    free(vector->data);
    *vector = (struct vector){0};
}

void tessera_vector_shift(struct vector *vector, size_t size) {
    if (size == 0) return;
    vector->size -= size;
    memmove(vector->data, vector->data + size, vector->size);
}

/* Moves on to a chunk with room for `size` bytes. A kept chunk that is too small is replaced, so
 * that the list does not grow when the sizes vary. */
static bool advance(struct client_heap *heap, size_t size) {
    struct heap_chunk **link = heap->current == NULL ? &heap->first : &heap->current->next;
    struct heap_chunk *kept = *link;
    if (kept == NULL || kept->capacity < size) {
        size_t capacity = MAX(MIN(MAX(heap->total, CHUNK_BYTES_MIN), CHUNK_BYTES_MAX), size);
        struct heap_chunk *chunk = malloc(sizeof *chunk + capacity);
        if (chunk == NULL) return false;
        chunk->next = kept == NULL ? NULL : kept->next;
        chunk->capacity = capacity;
        free(kept);
        *link = chunk;
    }
    heap->current = *link;
    heap->used = 0;
    return true;
}

void *tessera_heap_take(struct client_heap *heap, size_t size) {
    size = (size + 7) & ~(size_t)7;
    if (size > heap->total_max - heap->total) return NULL;
    bool fits = heap->current != NULL && size <= heap->current->capacity - heap->used;
    if (!fits && !advance(heap, size)) return NULL;
    heap->used += size;
    heap->total += size;
    return heap->current->data + heap->used - size;
}

char *tessera_heap_copy(struct client_heap *heap, struct slice bytes) {
    char *copy = tessera_heap_take(heap, bytes.size + 1);
    if (copy == NULL) return NULL;
    if (bytes.size > 0) memcpy(copy, bytes.data, bytes.size);
    copy[bytes.size] = '\0';
    return copy;
}

void tessera_heap_clear(struct client_heap *heap) {
    heap->current = NULL;
    heap->used = heap->total = 0;
}

void tessera_heap_free(struct client_heap *heap) {
    while (heap->first != NULL) {
        struct heap_chunk *chunk = heap->first;
        heap->first = chunk->next;
        free(chunk);
    }
    tessera_heap_clear(heap);
}
