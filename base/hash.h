/* base/hash.h: the hash function for keys, which is 64-bit XXH3.
 *
 * The function must never change, because a row's bucket is derived from it and is stored. It is
 * not cryptographic. If clients choose the keys of a hash table, use hash_bytes_seeded with a
 * random seed, so that they cannot prepare collisions.
 */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include "base/bytes.h"

#define XXH_INLINE_ALL
#define XXH_NO_STREAM
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wshadow"
#include <xxhash.h>
#pragma GCC diagnostic pop

static inline uint64_t hash_bytes(struct slice bytes) {
    return XXH3_64bits(bytes.data, bytes.size);
}
static inline uint64_t hash_bytes_seeded(struct slice bytes, uint64_t seed) {
    return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}
/* Hashes the 8 little-endian bytes of the value. */
static inline uint64_t hash_u64(uint64_t value) { return XXH3_64bits(&value, sizeof(value)); }
/* Combines two hashes into one. The order of the two matters. */
static inline uint64_t hash_pair(uint64_t first, uint64_t second) {
    uint64_t both[2] = {first, second};
    return XXH3_64bits(both, sizeof(both));
}

#endif
