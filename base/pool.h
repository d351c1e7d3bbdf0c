/* base/pool.h: an allocator for a bounded number of objects of one size.
 *
 * The pool takes blocks from a chunk source and keeps them until it is closed. Free objects are
 * poisoned for AddressSanitizer. The order in which objects are handed out depends only on the
 * calls, so the simulator stays deterministic.
 */
#ifndef BASE_POOL_H
#define BASE_POOL_H

#include "base/arena.h"

struct pool_block;
struct pool_free;

struct pool {
    struct chunk_source *source;
    struct pool_block *blocks; /* The list of blocks, newest first. */
    struct pool_free *free;    /* The freed objects, most recent first. */
    uint8_t *at, *end;         /* The part of the newest block that has never been used. */
    size_t object_size;        /* In bytes, and a multiple of 16. */
    size_t block_size;         /* In bytes, including the block's header. */
    uint64_t count;            /* The number of objects in use. */
    uint64_t count_max;
};

/* Opens an empty pool. Its objects are aligned to 16 bytes. `count_max` must be at least 1. */
void pool_open(struct pool *pool, struct chunk_source *source, size_t object_size,
               uint64_t count_max);
/* Frees all blocks. The process ends if an object is still in use. */
void pool_close(struct pool *pool);
/* Frees all blocks even if objects are in use. This is for an owner that is discarded whole, as in
 * a simulated crash. */
void pool_abandon(struct pool *pool);

/* Returns a zeroed object, or NULL if count_max objects are in use. */
void *pool_take(struct pool *pool);
/* Frees an object that was taken from this pool. */
void pool_give(struct pool *pool, void *object);

#endif
