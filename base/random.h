/* base/random.h: random numbers from a seed (xoshiro256**) or from a secure source.
 *
 * With a seed, the same calls give the same numbers on every machine, but a few numbers reveal the
 * seed and all other numbers.
 *
 *   (RANDOM-1) In a daemon, every generator whose numbers can reach a client has a secure source.
 *       No number then tells anything about another one, whatever the caller uses it for.
 */
#ifndef BASE_RANDOM_H
#define BASE_RANDOM_H

#include "base/check.h"

struct random {
    uint64_t state[4];        /* The state is never all zero. */
    uint64_t (*source)(void); /* Unless it is NULL, it supplies all numbers instead of `state`. */
};

void random_open(struct random *random, uint64_t seed);
/* Opens a generator that draws from a secure source. The simulator and the tests pass NULL, and
 * get the numbers of the seed instead. */
void random_open_secure(struct random *random, uint64_t (*source)(void), uint64_t seed);
/* Opens a generator that is as secure, or as repeatable, as its parent. */
void random_open_child(struct random *random, struct random *parent);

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
