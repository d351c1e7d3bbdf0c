/* storage/rows/wait_clock.h: the stopwatch of a request's waits in a shard.
 *
 * The reply carries the times to the SQL daemon, which shows them in EXPLAIN ANALYZE and the slow
 * log. A clock that is all zeros is stopped and has counted nothing.
 */
#ifndef STORAGE_ROWS_WAIT_CLOCK_H
#define STORAGE_ROWS_WAIT_CLOCK_H

#include "wire/message.h"

struct wait_clock {
    uint64_t since_us; /* When the current wait began, or 0 if there is none. */
    enum listed_wait_kind kind;
    uint64_t us[LISTED_WAIT_NONE]; /* The finished waits, by kind. */
};

/* Ends the current wait at `now_us`, and begins one of the given kind, which may be NONE. */
static inline void wait_clock_switch(struct wait_clock *clock, enum listed_wait_kind kind,
                                     uint64_t now_us) {
    if (clock->since_us != 0) clock->us[clock->kind] += now_us - MIN(now_us, clock->since_us);
    clock->since_us = kind == LISTED_WAIT_NONE ? 0 : now_us;
    clock->kind = kind;
}

#endif
