/* base/hash.h: the hash function for keys, which is 64-bit XXH3.
 *
 * The function must never change, because a row's bucket is derived from it and is stored. It is
 * not cryptographic. If clients choose the keys of a hash table, use hash_bytes_seeded with a
 * random seed, so that they cannot prepare collisions.
 */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include "base/bytes.h"

#define HASH_PURE __attribute__((pure))

HASH_PURE uint64_t hash_bytes(struct slice bytes);
HASH_PURE uint64_t hash_bytes_seeded(struct slice bytes, uint64_t seed);
/* Mixes the bits of an integer with the finalizer of Appleby's MurmurHash3, which is a
 * bijection. */
static inline uint64_t hash_u64(uint64_t value) {
    value = (value ^ value >> 33) * 0xff51afd7ed558ccdu;
    value = (value ^ value >> 33) * 0xc4ceb9fe1a85ec53u;
    return value ^ value >> 33;
}
/* Combines two hashes into one. The order of the two matters. */
HASH_PURE uint64_t hash_pair(uint64_t first, uint64_t second);

#endif
