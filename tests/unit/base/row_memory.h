/* tests/unit/base/row_memory.h: row memory for storage nodes in tests. It is zeroed like that of a
 * new process, and only the pages that are touched use physical memory. */
#ifndef TESTS_UNIT_BASE_ROW_MEMORY_H
#define TESTS_UNIT_BASE_ROW_MEMORY_H

#include <sys/mman.h>

#include "base/check.h"
#include "base/limits.h"

#define ROW_MEMORY_ALIGN ((size_t)2 << 20)

/* Maps `size` bytes of page-aligned memory. Free it with row_memory_close. */
static inline void *row_memory_open(size_t size) {
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE;
    uint8_t *all = mmap(NULL, size + ROW_MEMORY_ALIGN, PROT_READ | PROT_WRITE, flags, -1, 0);
    CHECK(all != MAP_FAILED);
    size_t before = -(uintptr_t)all % ROW_MEMORY_ALIGN;
    if (before > 0) CHECK(munmap(all, before) == 0);
    CHECK(munmap(all + before + size, ROW_MEMORY_ALIGN - before) == 0);
    return all + before;
}

static inline void row_memory_zero(void *memory, size_t size) {
    CHECK(madvise(memory, size, MADV_DONTNEED) == 0);
}

static inline void row_memory_close(void *memory, size_t size) { CHECK(munmap(memory, size) == 0); }

#endif
