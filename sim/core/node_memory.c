/* node_memory.c: allocates chunks with malloc and links them into a circular list. */
#include "sim/core/node_memory.h"

#include <stdlib.h>

static void *memory_take(struct chunk_source *source, size_t size) {
    struct node_memory *memory = CONTAINER_OF(source, struct node_memory, source);
    struct memory_chunk *chunk = malloc(sizeof *chunk + size);
    CHECK(chunk != NULL);
    *chunk = (struct memory_chunk){memory->ring.next, &memory->ring, size, 0};
    memory->ring.next->previous = chunk;
    memory->ring.next = chunk;
    return chunk + 1;
}

static void memory_give(struct chunk_source *source, void *bytes, size_t size) {
    (void)source;
    struct memory_chunk *chunk = (struct memory_chunk *)bytes - 1;
    CHECK(chunk->size == size);
    chunk->next->previous = chunk->previous;
    chunk->previous->next = chunk->next;
    free(chunk);
}

void node_memory_open(struct node_memory *memory) {
    memory->source = (struct chunk_source){.take = memory_take, .give = memory_give};
    memory->ring = (struct memory_chunk){&memory->ring, &memory->ring, 0, 0};
}

void node_memory_forget(struct node_memory *memory) {
    while (memory->ring.next != &memory->ring) {
        struct memory_chunk *chunk = memory->ring.next;
        memory_give(&memory->source, chunk + 1, chunk->size);
    }
}
