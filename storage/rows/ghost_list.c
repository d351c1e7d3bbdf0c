/* ghost_list.c: a direct-mapped table of fingerprints. After n others were added to m slots, a
 * fingerprint is still there with the probability exp(-n/m). */
#include "storage/rows/ghost_list.h"

enum {
    SLOT_ROW_BYTES = 256,
    CACHE_BYTES_PER_SLOT = 3 * SLOT_ROW_BYTES,
    SLOTS_MAX = 1 << 20, /* A larger table would cost every cold row a miss in the CPU's cache. */
};

void ghost_list_open(struct ghost_list *list, struct arena *arena, uint64_t cache_bytes) {
    const uint32_t count =
        (uint32_t)MIN(cache_bytes / CACHE_BYTES_PER_SLOT + 1, (uint64_t)SLOTS_MAX);
    *list = (struct ghost_list){arena_array(arena, uint16_t, count), .count = count};
}

bool ghost_list_add(struct ghost_list *list, uint64_t hash, size_t row_bytes) {
    uint16_t *slot = &list->fingerprints[(hash >> 32) * list->count >> 32];
    const uint16_t fingerprint = (uint16_t)(hash | 1);
    if (*slot == fingerprint) return true;
    /* A wide row displaces as many others here as it would in the cache. */
    for (size_t left = row_bytes / SLOT_ROW_BYTES; left > 0; left--) {
        list->fingerprints[list->hand] = 0;
        list->hand = list->hand + 1 == list->count ? 0 : list->hand + 1;
    }
    *slot = fingerprint;
    return false;
}
