/* base/random.h: a seeded pseudorandom generator (xoshiro256**).
 *
 * The same seed and the same calls give the same numbers on every machine. The generator is not
 * cryptographic, so nonces and keys come from io/ instead.
 */
#ifndef BASE_RANDOM_H
#define BASE_RANDOM_H

#include "base/check.h"

struct random {
    uint64_t state[4]; /* The state is never all zero. */
};

void random_open(struct random *random, uint64_t seed);

uint64_t random_u64(struct random *random);
/* Returns a uniform number from 0 to bound - 1. The bound must be positive. */
uint64_t random_below(struct random *random, uint64_t bound);
/* Returns a uniform number from low to high, inclusive. low must not exceed high. */
uint64_t random_range(struct random *random, uint64_t low, uint64_t high);
/* Returns a uniform number in [0, 1), with 53 random bits. */
double random_unit(struct random *random);
/* Returns true with the given probability, from 0 to 1. It always draws one number, so changing a
 * probability does not shift the later numbers. */
bool random_chance(struct random *random, double probability);
void random_bytes(struct random *random, void *memory, size_t size);

#endif
