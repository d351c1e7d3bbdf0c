/* base/backoff.h: truncated exponential backoff, in any unit of time.
 *
 * The delays are `first`, twice that, and so on, and never exceed `limit`. They have no jitter.
 */
#ifndef BASE_BACKOFF_H
#define BASE_BACKOFF_H

#include <stdint.h>

/* Returns the delay that follows `count` earlier ones. */
static inline uint64_t backoff_at(uint32_t count, uint64_t first, uint64_t limit) {
    return count >= 64 || first > limit >> count ? limit : first << count;
}

/* Returns the delay that follows `previous`, which is 0 if there has been none. */
static inline uint64_t backoff_next(uint64_t previous, uint64_t first, uint64_t limit) {
    return previous <= first / 2 ? backoff_at(0, first, limit) : backoff_at(1, previous, limit);
}

#endif
