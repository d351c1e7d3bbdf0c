/* pool.c: fixed-size allocation from blocks, with a free list.
 *
 *   pool.blocks -> | header | object | object | never taken | -> | header | object | object | ->
 *                                             ^at           ^end
 *   (POOL-1) `at` and `end` point into the newest block. Each object of an older block is either in
 *       use or on the free list.
 *   (POOL-2) A free object is poisoned. Its first 8 bytes are unpoisoned only while the pool reads
 *       the link in them.
 *   (POOL-3) count never exceeds count_max.
 *
 * The most recently freed object is reused first, because it is probably still in the cache. A
 * block has about 64 KiB, so that the source is seldom called, but it is never larger than
 * count_max objects need.
 */
#include "base/pool.h"

#include "base/sanitize.h"

struct pool_block {
    struct pool_block *next;
    size_t size; /* The size includes this header. */
};
static_assert(sizeof(struct pool_block) == 16, "objects after the header are 16-byte aligned");

struct pool_free {
    struct pool_free *next;
};

enum { POOL_BLOCK_BYTES = 65536, POOL_BLOCK_OBJECTS_MIN = 8 };

void pool_open(struct pool *pool, struct chunk_source *source, size_t object_size,
               uint64_t count_max) {
    CHECK(source != NULL);
    CHECK(object_size > 0 && object_size <= SIZE_MAX / 1024);
    CHECK(count_max > 0);
    size_t rounded = (object_size + 15) & ~(size_t)15;
    uint64_t fitting = (POOL_BLOCK_BYTES - sizeof(struct pool_block)) / rounded;
    uint64_t object_count = MIN(MAX(fitting, (uint64_t)POOL_BLOCK_OBJECTS_MIN), count_max);
    *pool = (struct pool){
        .source = source,
        .object_size = rounded,
        .block_size = sizeof(struct pool_block) + object_count * rounded,
        .count_max = count_max,
    };
}

void pool_abandon(struct pool *pool) {
    for (struct pool_block *block = pool->blocks, *next; block != NULL; block = next) {
        next = block->next;
        size_t size = block->size;
        sanitize_unpoison(block, size);
        pool->source->give(pool->source, block, size);
    }
    pool->blocks = NULL;
    pool->free = NULL;
    pool->at = pool->end = NULL;
    pool->count = 0;
}

void pool_close(struct pool *pool) {
    CHECK(pool->count == 0);
    pool_abandon(pool);
}

static void pool_add_block(struct pool *pool) {
    CHECK(pool->at == pool->end); /* The previous block is used up (POOL-1). */
    struct pool_block *block = pool->source->take(pool->source, pool->block_size);
    CHECK(block != NULL && (uintptr_t)block % 16 == 0);
    *block = (struct pool_block){.next = pool->blocks, .size = pool->block_size};
    pool->blocks = block;
    pool->at = (uint8_t *)(block + 1);
    pool->end = (uint8_t *)block + pool->block_size;
    /* Let AddressSanitizer catch any use of a free object (POOL-2). */
    sanitize_poison(pool->at, (size_t)(pool->end - pool->at));
}

static void *pool_take_new(struct pool *pool) {
    if (pool->at == pool->end) pool_add_block(pool);
    void *object = pool->at;
    pool->at += pool->object_size;
    return object;
}

static void *pool_take_free(struct pool *pool) {
    struct pool_free *object = pool->free;
    sanitize_unpoison(object, sizeof(*object));
    pool->free = object->next;
    return object;
}

void *pool_take(struct pool *pool) {
    CHECK(pool->count <= pool->count_max);
    if (pool->count == pool->count_max) return NULL;
    void *object = pool->free != NULL ? pool_take_free(pool) : pool_take_new(pool);
    pool->count++;
    sanitize_unpoison(object, pool->object_size);
    return memset(object, 0, pool->object_size);
}

void pool_give(struct pool *pool, void *object) {
    CHECK(object != NULL && (uintptr_t)object % 16 == 0);
    CHECK(pool->count > 0);
    struct pool_free *freed = object;
    freed->next = pool->free;
    pool->free = freed;
    pool->count--;
    /* Let AddressSanitizer catch a use after free (POOL-2). */
    sanitize_poison(object, pool->object_size);
}
