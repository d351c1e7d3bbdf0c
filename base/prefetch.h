/* base/prefetch.h: starts loading memory into the processor's cache before it is needed.
 *
 * Code that follows pointers through cold memory waits for each load in turn. Loads that are
 * started together overlap. A prefetch never faults, so any address is allowed, including NULL.
 */
#ifndef BASE_PREFETCH_H
#define BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

enum { PREFETCH_LINE_BYTES = 64 };

/* `size` should be a constant of a few cache lines. */
static inline void prefetch_bytes(const void *start, size_t size) {
    for (size_t at = 0; at < size; at += PREFETCH_LINE_BYTES)
        __builtin_prefetch((const void *)((uintptr_t)start + at));
    __builtin_prefetch((const void *)((uintptr_t)start + size - 1));
}

#endif
