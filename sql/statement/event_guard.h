/* event_guard.h: disables a scheduled event if daemons die during several of its runs in a row. */
#ifndef SQL_STATEMENT_EVENT_GUARD_H
#define SQL_STATEMENT_EVENT_GUARD_H

#include "sql/catalog/event.h"

/* A short lease that a SQL daemon gives to one run at a time, among the events that were running
 * when a daemon died. It keeps their runs apart, so that a harmless event is not blamed for the
 * crashes of another (EVENT-GUARD-3). `token` identifies the run that holds it. */
struct event_turn {
    uint64_t token, until_us;
};

/* The state that detects whether a daemon dies during one run of an event. The caller sets the
 * first four fields and zeroes the others. */
struct event_guard {
    struct sql_server *server;
    struct waiter *waiter;
    struct arena *arena;
    struct event_turn *turn;
    struct event_attempt attempt;
    uint32_t death_count;
    struct event_guard_node {
        uint16_t node;
        uint32_t incarnation;
    } * nodes; /* The storage daemons and controllers that were live when the run began. */
    uint32_t node_count;
};

/* Records that a run begins, and may suspend the fiber. Returns false if the event must not run.
 * Otherwise the caller must call event_guard_end after the run. */
bool event_guard_begin(struct event_guard *guard, struct slice database,
                       const struct stored_routine *event);
void event_guard_end(struct event_guard *guard, enum status outcome);

#endif
