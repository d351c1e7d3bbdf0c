/* base/backoff.h: truncated exponential backoff, in any unit of time.
 *
 * The delays are `first`, twice that, and so on, and never exceed `limit`.
 * Processes that retry after a shared failure add jitter, so that they do not return all at once.
 * It is the "equal jitter" of Brooker, "Exponential Backoff And Jitter" (AWS, 2015).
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

/* Returns between half of `delay` and all of it, depending on the random number `chance`. */
static inline uint64_t backoff_jitter(uint64_t delay, uint64_t chance) {
    return delay - chance % (delay / 2 + 1);
}

#endif
