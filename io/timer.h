/* io/timer.h: a callback that the event loop runs once after a delay. */
#ifndef IO_TIMER_H
#define IO_TIMER_H

#include "io/loop.h"

/* A timer is embedded in its owner, and must not move while it is open. */
struct timer {
    void *event; /* The event of libevent. */
    void (*fire)(struct timer *timer);
};

/* Initializes a timer that is not set. `fire` may set or close any timer, including its own. */
void timer_open(struct timer *timer, struct loop *loop, void (*fire)(struct timer *timer));
/* Sets the timer, and replaces an earlier setting. Even a delay of 0 does not fire in this call. */
void timer_arm(struct timer *timer, uint64_t delay_us);
void timer_close(struct timer *timer);

#endif
