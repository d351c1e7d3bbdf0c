/* sql/statement/event_guard.h: counts the deaths of daemons during an event's runs, and disables
 * the event after several in a row. */
#ifndef SQL_STATEMENT_EVENT_GUARD_H
#define SQL_STATEMENT_EVENT_GUARD_H

#include "sql/catalog/event.h"

/* The run of a suspected event that other suspected events of this daemon wait for. */
struct event_turn {
    uint64_t token, until_us;
};

/* The guard of one run. The caller sets the first four fields and zeroes the others. */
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
    } * nodes; /* the storage daemons and the controller that were live when the run began */
    uint32_t node_count;
};

/* (fiber) Returns false if the event must not run. Otherwise call event_guard_end after the run. */
bool event_guard_begin(struct event_guard *guard, struct slice database,
                       const struct stored_routine *event);
void event_guard_end(struct event_guard *guard, enum status outcome);

#endif
