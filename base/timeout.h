/* base/timeout.h: the option --timeout-scale, which multiplies the failure timeouts (N7).
 *
 * The intervals of heartbeats are not scaled. Hosts with different scales therefore work together,
 * and the scale can be changed one host at a time.
 */
#ifndef BASE_TIMEOUT_H
#define BASE_TIMEOUT_H

#include <stdint.h>

#define TIMEOUT_SCALE_MAX 20

/* Scales a timeout in any unit. A scale of 0 is that of an option that is not set, and means 1. */
static inline uint64_t timeout_scaled(uint64_t scale, uint64_t timeout) {
    return scale == 0 ? timeout : scale * timeout;
}

#endif
