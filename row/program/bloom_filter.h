/* bloom_filter.h: a Bloom filter on join keys.
 *
 * A join builds the filter from the keys of one input and sends it to the shards as a parameter of
 * a pushed-down program. The shards then drop the rows of the other input that cannot have a match,
 * so these rows are never sent (Bloom, "Space/Time Trade-offs in Hash Coding with Allowable
 * Errors", CACM 1970).
 *
 * The filter is an array of little-endian 64-bit words, whose number is a power of two. A key sets
 * four bits of one word, so a test costs at most one cache miss (Putze, Sanders and Singler,
 * "Cache-, Hash- and Space-Efficient Bloom Filters", WEA 2007).
 *
 *   (BLOOM-FILTER-1) The filter has false positives but no false negatives. A filter of an invalid
 *       size, such as 0, accepts every key.
 *   (BLOOM-FILTER-2) The types of both inputs must be such that equal keys have the same
 *       value_hash.
 */
#ifndef ROW_PROGRAM_BLOOM_FILTER_H
#define ROW_PROGRAM_BLOOM_FILTER_H

#include "base/limits.h"
#include "base/machine.h"
#include "row/type/value.h"

#define BLOOM_FILTER_BYTES_MIN 64
#define BLOOM_FILTER_BYTES_MAX ((uint32_t)MIB)
#define BLOOM_FILTER_KEYS_MAX  (BLOOM_FILTER_BYTES_MAX * 2u)
/* Every request of a scan carries the filter, so a larger one pays only in a long read. */
#define BLOOM_FILTER_BYTES_SMALL ((uint32_t)(32 * KIB))

/* Returns the filter size in bytes for `key_count` keys. It is a power of two with at least 8 bits
 * per key, up to the maximum size. */
static inline uint32_t bloom_filter_bytes(uint64_t key_count) {
    uint32_t bytes = BLOOM_FILTER_BYTES_MIN;
    while (bytes < key_count && bytes < BLOOM_FILTER_BYTES_MAX) bytes *= 2;
    return bytes;
}

/* Hashes a key that is not NULL. A string is hashed under `collation`. */
static inline uint64_t bloom_filter_hash(const struct value *key, uint16_t collation) {
    if (key->kind != VALUE_STRING) return value_hash(key, 0);
    struct value text = *key;
    text.collation = collation;
    return value_hash(&text, 0);
}

/* These two return the byte offset of a key's word, and the bits that the key sets in it. */
static inline size_t bloom_filter_offset(uint64_t hash, size_t bytes) {
    return (size_t)(hash >> 32) & (bytes - sizeof(uint64_t));
}
static inline uint64_t bloom_filter_bits(uint64_t hash) {
    return BIT(hash & 63) | BIT(hash >> 6 & 63) | BIT(hash >> 12 & 63) | BIT(hash >> 18 & 63);
}

static inline void bloom_filter_add(uint8_t *bloom_filter, uint32_t bytes, uint64_t hash) {
    uint8_t *word = bloom_filter + bloom_filter_offset(hash, bytes);
    store_le64(word, load_le64(word) | bloom_filter_bits(hash));
}

/* Makes the first `bytes` of a larger filter a filter with the same keys. */
static inline void bloom_filter_shrink(uint8_t *bloom_filter, uint32_t bytes_before,
                                       uint32_t bytes) {
    for (uint32_t i = bytes; i < bytes_before; i++)
        bloom_filter[i & (bytes - 1)] |= bloom_filter[i];
}

static inline bool bloom_filter_may_contain(struct slice bloom_filter, uint64_t hash) {
    const size_t bytes = bloom_filter.size;
    if (bytes < BLOOM_FILTER_BYTES_MIN || (bytes & (bytes - 1)) != 0) return true;
    const uint64_t bits = bloom_filter_bits(hash);
    return (load_le64(bloom_filter.data + bloom_filter_offset(hash, bytes)) & bits) == bits;
}

#endif
