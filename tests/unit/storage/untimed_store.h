/* tests/unit/storage/untimed_store.h: drives a store for tests whose steps take no time. */
#ifndef TESTS_UNIT_STORAGE_UNTIMED_STORE_H
#define TESTS_UNIT_STORAGE_UNTIMED_STORE_H

#include "base/scheduler.h"
#include "storage/storage.h"

/* Works like store_step, but runs one job after each deadline, and never pauses for clients. */
static inline void untimed_store_step(struct store *store, const struct event *event,
                                      struct effects *out) {
    const struct scheduler *scheduler = store_scheduler(store);
    store_step(store, event, out);
    if (event->kind == EVENT_DEADLINE && scheduler_has_ready(scheduler))
        store_step(store, &(struct event){.now_us = event->now_us, .kind = EVENT_QUANTUM}, out);
    effects_deadline(out,
                     scheduler_has_ready(scheduler) ? event->now_us : scheduler->held_until_us);
}

#endif
