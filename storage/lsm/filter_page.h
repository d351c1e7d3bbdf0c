/* storage/lsm/filter_page.h: the Bloom filter of one section of a sorted file.
 *
 * All bits of a key lie in one line of 64 bytes (Putze et al., "Cache-, Hash- and Space-Efficient
 * Bloom Filters", 2007). About 0.4% of the absent keys pass, so a lookup in twenty runs wastes
 * less than a tenth of a read.
 */
#ifndef STORAGE_LSM_FILTER_PAGE_H
#define STORAGE_LSM_FILTER_PAGE_H

#include "base/hash.h"

enum { FILTER_LINE_BYTES = 64, FILTER_LINE_BITS = 512, FILTER_KEY_BITS = 12, FILTER_PROBES = 7 };

static inline size_t filter_page_bytes(size_t key_count) {
    return (key_count * FILTER_KEY_BITS / FILTER_LINE_BITS + 1) * FILTER_LINE_BYTES;
}

static inline size_t filter_page_line(size_t page_bytes, uint64_t hash) {
    return ((hash >> 32) * (page_bytes / FILTER_LINE_BYTES) >> 32) * FILTER_LINE_BYTES;
}

static inline void filter_page_add(uint8_t *page, size_t page_bytes, uint64_t hash) {
    uint8_t *line = page + filter_page_line(page_bytes, hash);
    uint64_t bits = hash_u64(hash);
    for (int i = 0; i < FILTER_PROBES; i++, bits /= FILTER_LINE_BITS)
        line[bits % FILTER_LINE_BITS / 8] |= (uint8_t)(1u << bits % 8);
}

static inline bool filter_page_may_contain(struct slice page, uint64_t hash) {
    if (page.size < FILTER_LINE_BYTES) return true;
    const uint8_t *line = page.data + filter_page_line(page.size, hash);
    uint64_t bits = hash_u64(hash);
    for (int i = 0; i < FILTER_PROBES; i++, bits /= FILTER_LINE_BITS)
        if ((line[bits % FILTER_LINE_BITS / 8] >> bits % 8 & 1) == 0) return false;
    return true;
}

#endif
