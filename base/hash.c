/* hash.c: XXH3 from the xxHash library, compiled once for the whole tree.
 *
 * The library is used as a header, so that the compiler specializes it for inputs of a fixed size.
 */
#include "base/hash.h"

#define XXH_INLINE_ALL
#define XXH_NO_STREAM
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wconversion"
#pragma GCC diagnostic ignored "-Wshadow"
#include <xxhash.h>
#pragma GCC diagnostic pop

FLATTEN uint64_t hash_bytes(struct slice bytes) { return XXH3_64bits(bytes.data, bytes.size); }

FLATTEN uint64_t hash_bytes_seeded(struct slice bytes, uint64_t seed) {
    return XXH3_64bits_withSeed(bytes.data, bytes.size, seed);
}

FLATTEN uint64_t hash_pair(uint64_t first, uint64_t second) {
    uint64_t both[2] = {first, second};
    return XXH3_64bits(both, sizeof(both));
}
