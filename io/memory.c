/* memory.c: allocates arena chunks, row memory and fiber stacks.
 *
 *     stack: | guard region | lowest usable byte ...           ... top, with the free link |
 *
 *   (IO-MEMORY-1) Row memory is reserved with MAP_NORESERVE and MADV_HUGEPAGE. With huge pages the
 *       kernel frees a killed process much faster (see "Failover within 50 ms" in
 *       docs/internals/protocol/).
 *   (IO-MEMORY-2) The first STACKS_WARM free stacks keep their pages. Further ones return their
 *       pages to the kernel, so the memory of a burst of statements does not stay allocated.
 *   (IO-MEMORY-3) Freed chunks stay with malloc until the usage has fallen to a quarter of a large
 *       peak. Only then are their pages returned to the kernel, so steady load does not pay for new
 *       page faults.
 *   (IO-MEMORY-4) A large chunk, which holds one long value, uses huge pages. With small pages its
 *       page faults would take about twenty times as long, and would block the event loop.
 *   (IO-MEMORY-5) While the process is at its budget (M1), a freed chunk of some size returns its
 *       pages at once. The next chunks often land in other holes of the heap, so one turn could
 *       otherwise touch many times the memory that it uses. malloc_trim also leaves out the end of
 *       each other thread's heap.
 *   (IO-MEMORY-6) A statement reads a few bytes from each of dozens of arena chunks: those of its
 *       session, prepared statement, plan and transaction. On small pages most of these reads miss
 *       the TLB. So a heap may cut its first chunks from a slab of huge pages. They always return
 *       to the list of cached chunks, and the slab's size bounds the memory that this retains.
 *   (IO-MEMORY-7) Fresh pages cost more than the copy of a long value into them. A process with a
 *       budget therefore lets malloc keep a small share of it.
 */
#include "io/memory.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/limits.h"
#include "io/file.h"
#include "io/loop.h"

#define BURST_BYTES (64 * MIB)

enum { CHUNKS_KEPT_MAX = 512, STACKS_WARM = 64, STACKS_FREE_MAX = 1024 };

#define LARGE_BYTES         (4 * MIB)
#define DISCARDED_BYTES_MIN (256 * KIB)
/* The extra cache line keeps the beginnings of all chunks from sharing a few sets of the cache. */
#define SLAB_STRIDE_BYTES (ARENA_CHUNK_BYTES + 64)

static atomic_bool is_at_budget; /* IO-MEMORY-5 */

/* Returns whether a chunk is mapped on huge pages (IO-MEMORY-4). Under AddressSanitizer none is,
 * because it checks only memory from malloc. */
static bool is_large(const struct heap *heap, size_t size) {
    return size >= heap->mapped_bytes_min && !sanitize_address;
}

static size_t large_size(size_t size) {
    return (size + MEMORY_ALIGNMENT_BYTES - 1) & ~(MEMORY_ALIGNMENT_BYTES - 1);
}

static bool is_in_slab(const struct heap *heap, const void *chunk) {
    return (uintptr_t)chunk - (uintptr_t)heap->slab < heap->slab_used_bytes;
}

static void heap_count_taken(struct heap *heap, size_t size) {
    heap->take_count++;
    heap->out_bytes += size;
    heap->peak_bytes = MAX(heap->peak_bytes, heap->out_bytes);
}

static void *heap_take(struct chunk_source *source, size_t size) {
    struct heap *heap = CONTAINER_OF(source, struct heap, source);
    heap_count_taken(heap, size);
    if (size == ARENA_CHUNK_BYTES && heap->free != NULL) {
        void *chunk = heap->free;
        memcpy(&heap->free, chunk, sizeof heap->free);
        heap->free_count--;
        return chunk;
    }
    if (size == ARENA_CHUNK_BYTES &&
        heap->slab_bytes - heap->slab_used_bytes >= SLAB_STRIDE_BYTES) {
        heap->slab_used_bytes += SLAB_STRIDE_BYTES;
        return heap->slab + heap->slab_used_bytes - SLAB_STRIDE_BYTES;
    }
    void *chunk = is_large(heap, size) ? memory_reserve(large_size(size)) : malloc(size);
    if (chunk == NULL) die_errno("cannot allocate %zu bytes", size);
    return chunk;
}

/* Returns malloc's free pages to the kernel when a burst of allocations is over (IO-MEMORY-3). */
static void heap_trim(struct heap *heap) {
    if (heap->peak_bytes < BURST_BYTES || heap->out_bytes > heap->peak_bytes / 4) return;
    heap->peak_bytes = heap->out_bytes;
    (void)malloc_trim(0);
}

static void heap_give(struct chunk_source *source, void *chunk, size_t size) {
    struct heap *heap = CONTAINER_OF(source, struct heap, source);
    CHECK(heap->out_bytes >= size);
    heap->give_count++;
    heap->given_bytes += size;
    heap->out_bytes -= size;
    if (is_large(heap, size)) {
        memory_release(chunk, large_size(size));
        return;
    }
    const bool is_kept = heap->free_count < CHUNKS_KEPT_MAX || is_in_slab(heap, chunk);
    if (size != ARENA_CHUNK_BYTES || !is_kept || sanitize_address) {
        if (size >= DISCARDED_BYTES_MIN && is_at_budget) memory_discard(chunk, size);
        free(chunk); /* AddressSanitizer needs every chunk freed, to detect a use after free. */
        heap_trim(heap);
        return;
    }
    memcpy(chunk, &heap->free, sizeof heap->free);
    heap->free = chunk;
    heap->free_count++;
}

/* Grows a large chunk with mremap, which moves page table entries instead of copying bytes. Returns
 * NULL for a small chunk or on failure. */
static void *heap_widen(struct chunk_source *source, void *chunk, size_t size, size_t new_size) {
    struct heap *heap = CONTAINER_OF(source, struct heap, source);
    if (!is_large(heap, size)) return NULL;
    void *wider = mremap(chunk, large_size(size), large_size(new_size), MREMAP_MAYMOVE);
    if (wider == MAP_FAILED) return NULL;
    heap_count_taken(heap, new_size - size);
    return wider;
}

void heap_open(struct heap *heap) {
    *heap = (struct heap){.source = {.take = heap_take, .give = heap_give, .widen = heap_widen},
                          .mapped_bytes_min = LARGE_BYTES};
}

void heap_use_huge_pages(struct heap *heap, size_t bytes_max) {
    CHECK(heap->slab == NULL);
    /* AddressSanitizer checks only memory from malloc. */
    if (bytes_max < MEMORY_ALIGNMENT_BYTES || sanitize_address) return;
    heap->slab_bytes = bytes_max / MEMORY_ALIGNMENT_BYTES * MEMORY_ALIGNMENT_BYTES;
    heap->slab = memory_reserve(heap->slab_bytes);
}

void heap_close(struct heap *heap) {
    while (heap->free != NULL) {
        void *chunk = heap->free;
        memcpy(&heap->free, chunk, sizeof heap->free);
        if (!is_in_slab(heap, chunk)) free(chunk);
    }
    heap->free_count = 0;
    if (heap->slab == NULL || heap->out_bytes > 0) return;
    memory_release(heap->slab, heap->slab_bytes);
    heap->slab = NULL;
    heap->slab_bytes = heap->slab_used_bytes = 0;
}

uint8_t *memory_reserve(size_t size) {
    size_t mapped = size + MEMORY_ALIGNMENT_BYTES;
    uint8_t *low = mmap(NULL, mapped, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (low == MAP_FAILED) die_errno("cannot reserve %zu bytes of memory", size);
    /* Unmap the excess that was needed for alignment. */
    size_t before = -(uintptr_t)low % MEMORY_ALIGNMENT_BYTES;
    uint8_t *memory = low + before;
    if (before > 0) munmap(low, before);
    munmap(memory + size, MEMORY_ALIGNMENT_BYTES - before);
    /* Small pages also work, so a failure is ignored. */
    (void)madvise(memory, size, MADV_HUGEPAGE);
    return memory;
}

void memory_release(uint8_t *memory, size_t size) { munmap(memory, size); }

void memory_discard(uint8_t *memory, size_t size) {
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);
    const size_t before = MIN(-(uintptr_t)memory % page_bytes, size);
    (void)madvise(memory + before, (size - before) / page_bytes * page_bytes, MADV_DONTNEED);
}

/* Shape fixed by pthread. */
static void *prefault_main(void *huge_page) {
    (void)madvise(huge_page, MEMORY_ALIGNMENT_BYTES, MADV_POPULATE_WRITE);
    return NULL;
}

/* A page is new only once in the life of a daemon, so no permanent thread waits for this work. */
void memory_prefault(uint8_t *memory, size_t size) {
    for (size_t at = 0; at + MEMORY_ALIGNMENT_BYTES <= size; at += MEMORY_ALIGNMENT_BYTES) {
        pthread_t thread;
        if (pthread_create(&thread, NULL, prefault_main, memory + at) == 0) pthread_detach(thread);
    }
}

static void **stack_link(void *stack) {
    return (void **)(void *)((uint8_t *)stack + FIBER_STACK_BYTES - sizeof(void *));
}

void stack_pool_open(struct stack_pool *pool) { *pool = (struct stack_pool){0}; }

static void stack_unmap(struct stack_pool *pool, void *stack) {
    munmap((uint8_t *)stack - FIBER_STACK_GUARD_BYTES, FIBER_STACK_BYTES + FIBER_STACK_GUARD_BYTES);
    pool->count--;
}

void stack_pool_close(struct stack_pool *pool) {
    while (pool->free != NULL) {
        void *stack = pool->free;
        pool->free = *stack_link(stack);
        stack_unmap(pool, stack);
    }
    CHECK(pool->count == 0);
    pool->free_count = 0;
}

void *stack_take(struct stack_pool *pool) {
    if (pool->free != NULL) {
        void *stack = pool->free;
        pool->free = *stack_link(stack);
        pool->free_count--;
        return stack;
    }
    uint8_t *low = mmap(NULL, FIBER_STACK_BYTES + FIBER_STACK_GUARD_BYTES, PROT_READ | PROT_WRITE,
                        MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (low == MAP_FAILED || mprotect(low, FIBER_STACK_GUARD_BYTES, PROT_NONE) != 0)
        die("cannot map a fiber stack while %u are in use: %s. Raise vm.max_map_count, or lower "
            "--max-connections.",
            pool->count, strerror(errno));
    pool->count++;
    return low + FIBER_STACK_GUARD_BYTES;
}

void stack_give(struct stack_pool *pool, void *stack) {
    if (pool->free_count == STACKS_FREE_MAX) {
        stack_unmap(pool, stack);
        return;
    }
    /* Enough free stacks keep their pages already, so return this one's pages to the kernel
     * (IO-MEMORY-2). */
    if (pool->free_count >= STACKS_WARM) (void)madvise(stack, FIBER_STACK_BYTES, MADV_DONTNEED);
    *stack_link(stack) = pool->free;
    pool->free = stack;
    pool->free_count++;
}

uint64_t memory_resident_bytes(void) {
    char text[128] = "", *resident;
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    bool was_read = read(fd, text, sizeof text - 1) > 0;
    close(fd);
    resident = was_read ? strchr(text, ' ') : NULL; /* It is the second number, in pages. */
    return resident == NULL ? 0 : strtoull(resident, NULL, 10) * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* ---- the budget of the process ---- */

enum {
    GROWTH_BYTES_PER_US = 4096, /* A process touches new pages no faster than this. */
    MEASURE_US_MIN = 1000,
    /* Unless the process grows by this part of its budget, it trims only after a pause, which is a
     * multiple of the time that the last trim took. */
    GROWTH_PART = 64,
    REPEAT_US_MIN = 50000,
    REPEAT_FACTOR = 50,
    MALLOC_KEPT_PART = 32, /* IO-MEMORY-7 */
    RELIEF_PART = 8,       /* IO-MEMORY-5 holds until this part of the budget is free again. */
};

/* Most of the resident memory under these tools is their own. */
static bool is_instrumented(void) {
    const char *preloaded = getenv("LD_PRELOAD");
    const bool has_valgrind = preloaded != NULL && strstr(preloaded, "vgpreload") != NULL;
    return sanitize_address || sanitize_thread || has_valgrind;
}

bool resident_watch_poll(struct resident_watch *watch, uint64_t now_us) {
    const uint64_t budget = watch->budget_bytes;
    if (now_us < watch->measure_us || budget == 0) return false;
    if (watch->measure_us == 0 && is_instrumented()) {
        watch->measure_us = UINT64_MAX;
        return false;
    }
    if (watch->measure_us == 0) {
        (void)mallopt(M_MMAP_THRESHOLD, LARGE_BYTES);
        (void)mallopt(M_TRIM_THRESHOLD, (int)MIN(budget / MALLOC_KEPT_PART, BURST_BYTES / 2));
    }
    const uint64_t bytes = memory_resident_bytes();
    is_at_budget = bytes > budget - (is_at_budget ? budget / RELIEF_PART : 0);
    watch->measure_us =
        now_us + MEASURE_US_MIN + (budget - MIN(budget, bytes)) / GROWTH_BYTES_PER_US;
    const bool has_grown = bytes > MAX(budget, watch->bytes + budget / GROWTH_PART);
    const bool is_due = now_us >= watch->repeat_us && (bytes > budget || watch->is_pressed);
    if (!has_grown && !is_due) {
        watch->bytes = MIN(watch->bytes, bytes);
        return false;
    }
    (void)malloc_trim(0);
    watch->bytes = memory_resident_bytes();
    watch->repeat_us = now_us + REPEAT_US_MIN + REPEAT_FACTOR * (clock_monotonic_us() - now_us);
    return true;
}
