/* io/spin.h: adaptive spinning, which decides how long the event loop polls before it sleeps.
 *
 * A wait that ends during the spin saves a wakeup, and that gain is the credit that pays for
 * further spinning. The idea follows Karlin et al., "Empirical Studies of Competitive Spinning for
 * a Shared-Memory Multiprocessor", SOSP 1991. A short sleep earns a little credit too, so that
 * spinning resumes when it would have paid off. If all waits are long, the loop does not spin.
 */
#ifndef IO_SPIN_H
#define IO_SPIN_H

#include "base/check.h"

#define SPIN_GAIN_US       25 /* The cost of a wakeup, in CPU time on both sides and in latency. */
#define SPIN_US_MAX        50 /* The longest spin in one wait. */
#define SPIN_CREDIT_US_MAX 500

struct spin {
    uint64_t credit_us;
};

/* Returns how long the next wait may spin. */
static inline uint64_t spin_allowed_us(const struct spin *spin) {
    return spin->credit_us >= SPIN_US_MAX ? SPIN_US_MAX : 0;
}

/* Updates the credit, which is the time that future waits may spend spinning, after a wait.
 * `slept_us` is 0 if the wait ended during the spin. */
static inline void spin_account(struct spin *spin, uint64_t spun_us, uint64_t slept_us) {
    uint64_t earned_us = slept_us == 0 ? SPIN_GAIN_US : spun_us + slept_us <= SPIN_US_MAX;
    uint64_t credit_us = spin->credit_us + earned_us;
    spin->credit_us = MIN(credit_us - MIN(credit_us, spun_us), (uint64_t)SPIN_CREDIT_US_MAX);
}

#endif
