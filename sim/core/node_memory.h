/* sim/core/node_memory.h: an allocator that tracks all memory of a simulated node, so that a crash
 * can free it. */
#ifndef SIM_CORE_NODE_MEMORY_H
#define SIM_CORE_NODE_MEMORY_H

#include "base/arena.h"

struct memory_chunk {
    struct memory_chunk *next, *previous;
    size_t size, pad;
};

struct node_memory {
    struct chunk_source source;
    struct memory_chunk ring;
};

void node_memory_open(struct node_memory *memory);
/* Frees all chunks that are still allocated. The allocator can be used again afterwards. */
void node_memory_forget(struct node_memory *memory);

#endif
