/* row/program/bloom_filter.h: is a number perhaps among those that somebody looks for?
 *
 * Bits in a string that travels beside a program, as one of its parameters
 * (PROGRAM_IN_BLOOM_FILTER): a Bloom filter. Who joins two tables makes it of the keys on one side,
 * so that the other side's rows that find no partner are left where they are.
 *   (BLOOM-FILTER-1) "No" is certain, "perhaps" may be wrong. An empty one says "perhaps" to
 *       everything.
 *   (BLOOM-FILTER-2) Only whole numbers of one signedness: for these = and equal bits are the same.
 */
#ifndef ROW_PROGRAM_BLOOM_FILTER_H
#define ROW_PROGRAM_BLOOM_FILTER_H

#include "row/type/value.h"

#define BLOOM_FILTER_BYTES_MIN 64
/* kept small because every request of a scan carries the filter */
#define BLOOM_FILTER_BYTES_MAX 16384
#define BLOOM_FILTER_KEYS_MAX  (BLOOM_FILTER_BYTES_MAX * 2u)

/* Returns the filter size in bytes for `key_count` keys. It is a power of two with at least 8 bits
 * per key, up to the maximum size. */
static inline uint32_t bloom_filter_bytes(uint32_t key_count) {
    uint32_t bytes = BLOOM_FILTER_BYTES_MIN;
    while (bytes < key_count && bytes < BLOOM_FILTER_BYTES_MAX) bytes *= 2;
    return bytes;
}

/* The positions of the three filter bits of one key. */
struct bloom_filter_places {
    uint32_t bits[3];
};
static inline struct bloom_filter_places bloom_filter_places_of(uint64_t number, uint32_t bytes) {
    uint64_t mixed = (number ^ number >> 32) * UINT64_C(0x9e3779b97f4a7c15);
    mixed = (mixed ^ mixed >> 29) * UINT64_C(0xbf58476d1ce4e5b9);
    const uint32_t mask = bytes * 8 - 1;
    return (struct bloom_filter_places){
        {(uint32_t)(mixed >> 44) & mask, (uint32_t)(mixed >> 22) & mask, (uint32_t)mixed & mask}};
}

static inline void bloom_filter_add(uint8_t *bloom_filter, uint32_t bytes,
                                    const struct value *number) {
    const struct bloom_filter_places places = bloom_filter_places_of(number->u, bytes);
    for (int i = 0; i < 3; i++)
        bloom_filter[places.bits[i] / 8] |= (uint8_t)(1u << places.bits[i] % 8);
}

static inline bool bloom_filter_may_contain(struct slice bloom_filter, const struct value *number) {
    bool is_one = bloom_filter.size >= BLOOM_FILTER_BYTES_MIN &&
                  (bloom_filter.size & (bloom_filter.size - 1)) == 0 &&
                  bloom_filter.size <= BLOOM_FILTER_BYTES_MAX;
    if (!is_one) return true;
    const struct bloom_filter_places places =
        bloom_filter_places_of(number->u, (uint32_t)bloom_filter.size);
    bool has_all = true;
    for (int i = 0; i < 3; i++)
        has_all = has_all && (bloom_filter.data[places.bits[i] / 8] >> places.bits[i] % 8 & 1) != 0;
    return has_all;
}

#endif
