/* io/spin.h: how long a loop looks for work before it sleeps.
 *
 * A wait that ends while the loop spins saves a wake-up, and spinning is paid from that gain alone
 * (after Karlin et al., "Empirical studies of competitive spinning", 1991). Short waits that were
 * slept through earn a little, so that spinning is tried again when it would have paid. Where all
 * waits are long nothing is earned, and nothing spins.
 */
#ifndef IO_SPIN_H
#define IO_SPIN_H

#include "base/check.h"

#define SPIN_GAIN_US       25 /* what a wake-up costs: CPU on both sides, and delay */
#define SPIN_US_MAX        50 /* of one wait */
#define SPIN_CREDIT_US_MAX 500

struct spin {
    uint64_t credit_us;
};

/* For the next wait. */
static inline uint64_t spin_allowed_us(const struct spin *spin) {
    return spin->credit_us >= SPIN_US_MAX ? SPIN_US_MAX : 0;
}

/* A wait is over. `slept_us` 0: it ended while the loop spun. */
static inline void spin_account(struct spin *spin, uint64_t spun_us, uint64_t slept_us) {
    uint64_t earned_us = slept_us == 0 ? SPIN_GAIN_US : spun_us + slept_us <= SPIN_US_MAX;
    uint64_t credit_us = spin->credit_us + earned_us;
    spin->credit_us = MIN(credit_us - MIN(credit_us, spun_us), (uint64_t)SPIN_CREDIT_US_MAX);
}

#endif
