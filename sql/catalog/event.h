/* sql/catalog/event.h: events: when one is due, and which runs there were. See NOTES: Events. */
#ifndef SQL_CATALOG_EVENT_H
#define SQL_CATALOG_EVENT_H

#include "sql/catalog/routine.h"

struct event_run;
struct time_zone;

/* ---- event.c: what follows from a schedule ---- */

#define EVENT_NEVER        INT64_MAX
#define EVENT_INTERVAL_MAX 1000000000

/* The events of a database, one after the other; a zeroed cursor begins. Slices are the
 * dictionary's. */
bool event_next(const struct schema *schema, struct slice database, struct schema_cursor *cursor,
                struct arena *arena, struct stored_routine *out);
/* The first time at or behind `from_s` at which it is due, in seconds since 1970 UTC. */
int64_t event_due_s(const struct stored_schedule *schedule, const struct time_zone *zone,
                    int64_t from_s);
/* Has it run for the last time? `last`: its row, or NULL. One that is kept is shown as DISABLED
 * then. */
bool event_is_over(const struct stored_schedule *schedule, const struct time_zone *zone,
                   const struct event_run *last, int64_t now_s);
/* Does the zone matter for it? */
bool event_needs_zone(const struct stored_schedule *schedule);
/* The interval in units of the schedule, or in the smaller part of units like HOUR_MINUTE.
 * OUT_OF_RANGE: 1542. */
MUST_USE enum status event_interval_of(uint8_t unit, const struct value *value,
                                       uint64_t *interval_out);
/* 5, or '1:30' for units of two parts and more. */
void event_put_interval(const struct stored_schedule *schedule, struct buffer *out);
/* Foreign bytes are asked this. */
bool event_schedule_is_legal(const struct stored_schedule *schedule);
/* ENABLED and kin. */
const char *event_status_name(uint8_t status);
/* "CREATE DEFINER=`a`@`b` EVENT `c` ON SCHEDULE .." with times of the zone. */
struct slice event_show_create(const struct stored_routine *event, const struct time_zone *zone,
                               struct arena *arena);
/* As a DATETIME of the zone. */
struct value event_time(const struct time_zone *zone, int64_t epoch_s);

/* ---- event_run.c: the table of runs ---- */

struct event_run {
    uint64_t event;       /* id of its schedule */
    int64_t due_s;        /* the last time for which somebody took it */
    int64_t started_s;    /* when */
    uint32_t incarnation; /* of the SQL daemon */
    uint64_t token;       /* of its attempt */
};

/* NULL: no event was ever made. */
const struct table *event_run_table(const struct schema *schema);

/* Takes a run: OK: it is the caller's. BUSY: it was taken, and by whom is in *last_out. Any other
 * status: not known to be taken, ask again with the same token. */
struct event_runs { /* who asks: no session is needed */
    struct cluster *cluster;
    struct waiter *waiter;
    const struct table *table;
    struct arena *arena;
};
MUST_USE enum status event_run_take(const struct event_runs *runs, const struct event_run *wanted,
                                    struct event_run *last_out);
/* NOT_FOUND: it never ran. */
MUST_USE enum status event_run_last(const struct event_runs *runs, uint64_t event,
                                    struct event_run *last_out);
/* All, in the arena. */
MUST_USE enum status event_run_all(const struct event_runs *runs, struct event_run **items_out,
                                   uint32_t *count_out);
/* The event is gone. */
MUST_USE enum status event_run_forget(const struct event_runs *runs, uint64_t event);

/* A row of mysql.event_attempt (statement/event_guard.c). For the functions below, `runs->table` is
 * that table. */
struct event_attempt {
    uint64_t event, token;
    uint32_t incarnation; /* of the SQL daemon that runs it; with has_died, of the dead daemon */
    bool has_died;
};
/* Counts the different daemon incarnations that died during attempts of the event. */
MUST_USE enum status event_attempt_deaths(const struct event_runs *runs, uint64_t event,
                                          uint32_t *count_out);
MUST_USE enum status event_attempt_begin(const struct event_runs *runs,
                                         const struct event_attempt *attempt);
/* With has_died, turns the attempt into a death. Otherwise removes it, if there is one with that
 * token, and all deaths of its event. */
MUST_USE enum status event_attempt_end(const struct event_runs *runs,
                                       const struct event_attempt *attempt);

/* ---- event_repair.c: changes that the server makes itself ---- */

struct event_change {
    struct sql_server *server;
    struct waiter *waiter;
    struct schema *schema; /* held by the caller; the change releases it */
    struct arena *arena;
    uint32_t wait_s; /* as in struct ddl_change */
};
/* Disables the event and logs the reason. OLD_SCHEMA: the event has changed since `how->schema`. */
MUST_USE enum status event_disable(const struct event_change *how, struct slice database,
                                   const struct stored_routine *event, const char *reason);
/* Creates the system tables of events, and replaces damaged ones. The caller holds no schema. */
MUST_USE enum status event_tables_make(struct sql_server *server, struct waiter *waiter,
                                       uint32_t wait_s);
/* Returns true if there are events, and one of their tables is missing or damaged. */
bool event_tables_need_repair(const struct schema *schema, struct arena *arena);

#endif
