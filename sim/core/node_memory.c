/* node_memory.c: allocates chunks from segregated free lists, and links each node's into a ring.
 *
 * Each start of a node takes many megabytes of row memory and fiber stacks, and touches few of
 * them. malloc would map them anew after each crash, and under `meson test` (MALLOC_PERTURB_) it
 * would also fill them. The process therefore keeps all freed chunks for later nodes and seeds.
 *
 *   - A free chunk is filled with junk, so that a read of freed or uninitialized memory shows. The
 *     junk varies, so such a read also makes two runs of a seed differ.
 *   - A large chunk gets junk only at its start. The rest keeps the bytes of its last owner.
 *   - Under AddressSanitizer, every chunk comes from malloc.
 */
#include "sim/core/node_memory.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "base/limits.h"
#include "base/sanitize.h"

#define CLASS_COUNT      (4 * 64) /* There are four size classes for each power of two. */
#define CLASS_BYTES_MIN  ((size_t)128)
#define LARGE_BYTES      ((size_t)MIB)
#define LARGE_JUNK_BYTES ((size_t)4 * KIB)
#define SLAB_BYTES       ((size_t)64 * MIB)

static struct {
    struct memory_chunk *free_lists[CLASS_COUNT];
    uint8_t *slab; /* The unused rest of the mapping from which small chunks are cut. */
    size_t slab_bytes;
    uint32_t fill_count;
} heap;

struct size_class {
    struct memory_chunk **free_list;
    size_t bytes; /* This includes the header. */
};

static struct size_class size_class_of(size_t size) {
    const size_t last = MAX(sizeof(struct memory_chunk) + size, CLASS_BYTES_MIN) - 1;
    const int shift = 61 - __builtin_clzll(last); /* It leaves the three highest bits. */
    return (struct size_class){.free_list = &heap.free_lists[4 * shift + (last >> shift) % 4],
                               .bytes = ((last >> shift) + 1) << shift};
}

static void *pages_map(size_t bytes) {
    void *pages = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    CHECK(pages != MAP_FAILED);
    return pages;
}

static void *slab_cut(size_t bytes) {
    if (heap.slab_bytes < bytes) {
        heap.slab = pages_map(SLAB_BYTES);
        heap.slab_bytes = SLAB_BYTES;
        (void)madvise(heap.slab, SLAB_BYTES, MADV_HUGEPAGE); /* It saves faults and TLB misses. */
    }
    heap.slab += bytes;
    heap.slab_bytes -= bytes;
    return heap.slab - bytes;
}

static void chunk_fill(struct memory_chunk *chunk, size_t size) {
    const int junk = (int)(1 + heap.fill_count++ % 255);
    memset(chunk + 1, junk, size < LARGE_BYTES ? size : LARGE_JUNK_BYTES);
}

static struct memory_chunk *heap_take(size_t size) {
    const struct size_class size_class = size_class_of(size);
    struct memory_chunk *chunk = *size_class.free_list;
    if (chunk != NULL) {
        *size_class.free_list = chunk->next;
        return chunk;
    }
    chunk = size < LARGE_BYTES ? slab_cut(size_class.bytes) : pages_map(size_class.bytes);
    chunk_fill(chunk, size_class.bytes - sizeof *chunk);
    return chunk;
}

static void heap_give(struct memory_chunk *chunk) {
    struct memory_chunk **free_list = size_class_of(chunk->size).free_list;
    chunk_fill(chunk, chunk->size);
    *chunk = (struct memory_chunk){.next = *free_list}; /* A second free then fails its CHECK. */
    *free_list = chunk;
}

static void *memory_take(struct chunk_source *source, size_t size) {
    struct node_memory *memory = CONTAINER_OF(source, struct node_memory, source);
    struct memory_chunk *chunk = sanitize_address ? malloc(sizeof *chunk + size) : heap_take(size);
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
    if (sanitize_address)
        free(chunk);
    else
        heap_give(chunk);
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
