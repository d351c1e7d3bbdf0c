/* tests/unit/base/chunks.h: a chunk_source for tests, which uses malloc and counts the allocated
 * bytes. */
#ifndef TESTS_UNIT_BASE_CHUNKS_H
#define TESTS_UNIT_BASE_CHUNKS_H

#include <stdlib.h>

#include "base/arena.h"

struct chunks {
    struct chunk_source source; /* Must be first, because the callbacks cast it to this struct. */
    size_t out_bytes;           /* The bytes that are currently allocated. */
    size_t take_count;
};

static inline void *chunks_take(struct chunk_source *source, size_t size) {
    struct chunks *chunks = (struct chunks *)source;
    chunks->out_bytes += size;
    chunks->take_count++;
    return malloc(size);
}

static inline void chunks_give(struct chunk_source *source, void *chunk, size_t size) {
    struct chunks *chunks = (struct chunks *)source;
    CHECK(chunks->out_bytes >= size);
    chunks->out_bytes -= size;
    free(chunk);
}

static inline struct chunks chunks_open(void) {
    return (struct chunks){.source = {.take = chunks_take, .give = chunks_give}};
}

#endif
