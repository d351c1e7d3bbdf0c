/* io/memory.h: memory from the operating system, for arena chunks, rows and fiber stacks. */
#ifndef IO_MEMORY_H
#define IO_MEMORY_H

#include "base/arena.h"

/* A single-threaded chunk source on top of malloc. It caches some chunks of ARENA_CHUNK_BYTES for
 * reuse. The process exits if memory runs out. */
struct heap {
    struct chunk_source source;
    void *free; /* The cached chunks, linked through their first word. */
    uint32_t free_count;
    uint8_t *slab; /* The huge pages of heap_use_huge_pages, or NULL. */
    size_t slab_bytes, slab_used_bytes;
    size_t mapped_bytes_min;                      /* A chunk of this size bypasses malloc. */
    size_t out_bytes;                             /* The bytes that are currently allocated. */
    uint64_t take_count, give_count, given_bytes; /* The totals since the heap was opened. */
    size_t peak_bytes; /* The maximum of out_bytes since memory was last returned to the kernel. */
};

void heap_open(struct heap *heap);
/* Takes the next chunks of ARENA_CHUNK_BYTES from up to `bytes_max` of huge pages, which stay with
 * the heap until it is closed (IO-MEMORY-6). Call it at most once. */
void heap_use_huge_pages(struct heap *heap, size_t bytes_max);
/* Frees the cached chunks. Chunks that are still allocated are not freed or reported. */
void heap_close(struct heap *heap);

#define MEMORY_ALIGNMENT_BYTES ((size_t)2 << 20)
/* Reserves `size` bytes of zeroed address space, which uses physical memory only when it is
 * touched. It uses huge pages if they are available. `size` must be a multiple of
 * MEMORY_ALIGNMENT_BYTES, and the result has that alignment. The process exits on failure. */
uint8_t *memory_reserve(size_t size);
void memory_release(uint8_t *memory, size_t size);
/* Returns whole pages of a reservation to the kernel. They are zeroed when they are touched
 * again. */
void memory_discard(uint8_t *memory, size_t size);
/* Lets another thread take the page faults of a part of a reservation that is never released. The
 * contents do not change. It is only a hint, which kernels before 5.14 ignore. */
void memory_prefault(uint8_t *memory, size_t size);
/* Returns the resident memory of this process, or 0 if it is unknown. */
uint64_t memory_resident_bytes(void);

/* Compares the resident memory of the process with its budget (M1). Only budget_bytes is set at
 * first, and 0 turns the watch off. */
struct resident_watch {
    uint64_t budget_bytes;
    uint64_t bytes;  /* The least resident memory since the last trim. */
    bool is_pressed; /* The owner sets this while it gives up memory, to learn when it may stop. */
    uint64_t measure_us, repeat_us;
};
/* Call this in each iteration of the event loop. It returns true if the owner should adapt to
 * `bytes`. It has then returned malloc's free pages to the kernel. */
bool resident_watch_poll(struct resident_watch *watch, uint64_t now_us);

/* A single-threaded pool of fiber stacks of FIBER_STACK_BYTES, each with a guard region below it.
 */
struct stack_pool {
    void *free; /* The unused stacks, linked through their highest word. */
    uint32_t free_count, count;
};

void stack_pool_open(struct stack_pool *pool);
/* Unmaps the stacks. All of them must have been returned to the pool. */
void stack_pool_close(struct stack_pool *pool);
/* Returns the lowest usable address of a stack. The process exits if it cannot map one. */
void *stack_take(struct stack_pool *pool);
void stack_give(struct stack_pool *pool, void *stack);

#endif
