/* timer.c: timers, which are events of libevent without a descriptor. */
#include "io/timer.h"

#include <event2/event.h>

#include "io/log.h"

static void timer_on_event(evutil_socket_t fd, short what, void *argument) {
    (void)fd;
    (void)what;
    struct timer *timer = argument;
    timer->fire(timer);
}

void timer_open(struct timer *timer, struct loop *loop, void (*fire)(struct timer *timer)) {
    *timer = (struct timer){event_new(loop_event_base(loop), -1, 0, timer_on_event, timer), fire};
    if (timer->event == NULL) die_no_memory("a timer");
}

void timer_arm(struct timer *timer, uint64_t delay_us) {
    const struct timeval delay = {(time_t)(delay_us / 1000000), (suseconds_t)(delay_us % 1000000)};
    if (event_add(timer->event, &delay) != 0) die_no_memory("a timer");
}

void timer_close(struct timer *timer) { event_free(timer->event); }
