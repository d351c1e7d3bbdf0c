/* io/spin.h: adaptive spinning, which decides how long the event loop polls before it sleeps.
 *
 * The idea follows Karlin et al., "Empirical Studies of Competitive Spinning for a Shared-Memory
 * Multiprocessor", SOSP 1991. "Spinning" in io/README.md has the reasons.
 *
 *   (SPIN-1) A wait that ends during the spin saves a wakeup, and that gain is the credit that pays
 *       for further spinning. A short sleep earns a little credit too, so that spinning resumes
 *       when it would have paid off. If all waits are long, the loop does not spin.
 *   (SPIN-2) The loop yields between two polls, because the thread that it waits for may need the
 *       same processor. No message can end a yield, as it would end a sleep. So a spin that lasts
 *       far longer than allowed has met other work, and the loop then does not spin for
 *       SPIN_BACKOFF times that duration.
 */
#ifndef IO_SPIN_H
#define IO_SPIN_H

#include "base/check.h"

#define SPIN_GAIN_US       100 /* The time of an idle processor that a saved wakeup is worth. */
#define SPIN_US_MAX        100 /* The longest spin in one wait. */
#define SPIN_CREDIT_US_MAX 500
#define SPIN_LATE_US       180 /* It is less than a quantum of another daemon's long work. */
#define SPIN_BACKOFF       50
#define SPIN_REST_US_MAX   1000000

struct spin {
    uint64_t credit_us;     /* The time that future waits may spend spinning. */
    uint64_t rest_until_us; /* SPIN-2 */
};

/* Returns whether a process with these limits may spin at all. One processor has no idle time
 * between a request and its reply, and a CPU quota would be missing for real work. */
static inline bool spin_is_affordable(uint32_t processor_count, uint32_t quota_milli) {
    return processor_count > 1 && quota_milli / 1000 >= processor_count;
}

/* Returns how long a wait that begins now may spin. */
static inline uint64_t spin_allowed_us(const struct spin *spin, uint64_t now_us) {
    return spin->credit_us >= SPIN_US_MAX && now_us >= spin->rest_until_us ? SPIN_US_MAX : 0;
}

/* Accounts for a wait that began at `since_us`. `slept_us` is 0 if it ended during the spin. */
static inline void spin_account(struct spin *spin, uint64_t since_us, uint64_t spun_us,
                                uint64_t slept_us) {
    if (spun_us >= SPIN_LATE_US)
        spin->rest_until_us = since_us + MIN(spun_us * SPIN_BACKOFF, (uint64_t)SPIN_REST_US_MAX);
    uint64_t earned_us = slept_us == 0 ? SPIN_GAIN_US : spun_us + slept_us <= SPIN_US_MAX;
    uint64_t credit_us = spin->credit_us + earned_us;
    spin->credit_us = MIN(credit_us - MIN(credit_us, spun_us), (uint64_t)SPIN_CREDIT_US_MAX);
}

#endif
