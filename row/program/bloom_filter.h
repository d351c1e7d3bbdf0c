/* bloom_filter.h: a Bloom filter on integer join keys.
 *
 * A join builds the filter from the keys of one input and sends it to the shards as a parameter of
 * a pushed-down program. The shards then drop the rows of the other input that cannot have a match,
 * so these rows are never sent. The filter sets three bits for each key (Bloom, "Space/Time
 * Trade-offs in Hash Coding with Allowable Errors", CACM 1970).
 *
 *   (BLOOM-FILTER-1) The filter has false positives but no false negatives. A filter of size 0
 *       accepts every key.
 *   (BLOOM-FILTER-2) All keys must be integers of the same signedness, because only then does SQL
 *       equality mean equal bits.
 */
#ifndef ROW_PROGRAM_BLOOM_FILTER_H
#define ROW_PROGRAM_BLOOM_FILTER_H

#include "row/type/value.h"

#define BLOOM_FILTER_BYTES_MIN 64
/* The largest filter. It is kept small because every request of a scan carries the filter. */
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
    bool is_valid = bloom_filter.size >= BLOOM_FILTER_BYTES_MIN &&
                    (bloom_filter.size & (bloom_filter.size - 1)) == 0 &&
                    bloom_filter.size <= BLOOM_FILTER_BYTES_MAX;
    if (!is_valid) return true;
    const struct bloom_filter_places places =
        bloom_filter_places_of(number->u, (uint32_t)bloom_filter.size);
    bool has_all = true;
    for (int i = 0; i < 3; i++)
        has_all = has_all && (bloom_filter.data[places.bits[i] / 8] >> places.bits[i] % 8 & 1) != 0;
    return has_all;
}

#endif
