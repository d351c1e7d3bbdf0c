/* event.h: the schedules of events, and the tables that record their runs.
 *
 * sql/statement/README.md describes the event scheduler.
 */
#ifndef SQL_CATALOG_EVENT_H
#define SQL_CATALOG_EVENT_H

#include "sql/catalog/routine.h"

struct event_run;
struct schema_cursor;
struct txn;
struct time_zone;

/* ---- schedules (event.c) ---- */

#define EVENT_NEVER        INT64_MAX
#define EVENT_INTERVAL_MAX 1000000000
#define EVENT_TIME_S_MAX   253402300799 /* The end of the year 9999. */

/* Returns the next event of a database, or false after the last. A zeroed cursor starts at the
 * first. The event's slices point into the dictionary version. */
bool event_next(const struct schema *schema, struct slice database, struct schema_cursor *cursor,
                struct arena *arena, struct stored_routine *out);
/* Returns the first due time at or after `from_s`, in seconds since 1970 UTC, or EVENT_NEVER. */
int64_t event_due_s(const struct stored_schedule *schedule, const struct time_zone *zone,
                    int64_t from_s);
/* Returns whether the event has expired. `last` is its row in mysql.event_run, or NULL. An expired
 * event that is preserved is shown as DISABLED. */
bool event_is_over(const struct stored_schedule *schedule, const struct time_zone *zone,
                   const struct event_run *last, int64_t now_s);
/* Returns whether the due times depend on the schedule's time zone. */
bool event_needs_zone(const struct stored_schedule *schedule);
/* Converts the value of EVERY to a count of `unit`. A compound unit such as HOUR_MINUTE is counted
 * in its smallest part. Returns OUT_OF_RANGE unless the count is from 1 to EVENT_INTERVAL_MAX. */
MUST_USE enum status event_interval_of(uint8_t unit, const struct value *value,
                                       uint64_t *interval_out);
/* Appends the interval as SQL text, such as 5, or '1:30' for a compound unit. */
void event_put_interval(const struct stored_schedule *schedule, struct buffer *out);
/* Appends the text after ON SCHEDULE, with its times in `zone`. */
void event_put_schedule(struct buffer *out, const struct stored_schedule *schedule,
                        const struct time_zone *zone);
/* Returns whether a decoded schedule has a valid status, unit, interval and times. */
bool event_schedule_is_legal(const struct stored_schedule *schedule);
/* Returns the status as information_schema.EVENTS shows it, such as "ENABLED". */
const char *event_status_name(uint8_t status);
/* Returns the CREATE EVENT statement, with its times in `zone`. */
struct slice event_show_create(const struct stored_routine *event, const struct time_zone *zone,
                               struct arena *arena);
/* Converts seconds since 1970 UTC to a DATETIME in `zone`, or to NULL if it is out of range. */
struct value event_time(const struct time_zone *zone, int64_t epoch_s);

/* ---- mysql.event_run (event_run.c) ---- */

struct event_run {
    uint64_t event; /* The event's id (stored_schedule.id). */
    /* The latest due time for which a SQL daemon has claimed the right to run the event. */
    int64_t due_s;
    int64_t started_s;    /* The time at which that run was claimed. */
    uint32_t incarnation; /* The SQL daemon that claimed the run. */
    uint64_t token;       /* A random number that identifies the claim. */
};

/* Returns mysql.event_run, or NULL if it is damaged or no event was ever created. */
const struct table *event_run_table(const struct schema *schema);

/* The context for accessing a system table of events, which needs no session. */
struct event_runs {
    struct cluster *cluster;
    struct waiter *waiter;
    const struct table *table;
    struct arena *arena;
};
/* Claims one run of an event for this SQL daemon, by writing `wanted` to mysql.event_run in a
 * transaction. Returns OK if the caller now owns the run, or BUSY with another daemon's claim in
 * *last_out. After any other status the outcome is unknown, and the caller retries with the same
 * token. */
MUST_USE enum status event_run_claim(const struct event_runs *runs, const struct event_run *wanted,
                                     struct event_run *last_out);
/* Reads the event's last run. Returns NOT_FOUND if it never ran. */
MUST_USE enum status event_run_last(const struct event_runs *runs, uint64_t event,
                                    struct event_run *last_out);
/* Does the same at the snapshot of `txn`. */
MUST_USE enum status event_run_read(const struct event_runs *runs, struct txn *txn, uint64_t event,
                                    struct event_run *last_out);
/* Reads the last runs of all events into the arena. */
MUST_USE enum status event_run_all(const struct event_runs *runs, struct event_run **items_out,
                                   uint32_t *count_out);
/* Deletes the row of an event that was dropped. */
MUST_USE enum status event_run_forget(const struct event_runs *runs, uint64_t event);

/* A row of mysql.event_attempt, which records a run of an event while it is under way, so that an
 * event that crashes SQL daemons can be detected (statement/event_guard.c). For the functions
 * below, `runs->table` is that table. */
struct event_attempt {
    uint64_t event, token;
    /* The SQL daemon that runs the event or, with has_died, the daemon that died. */
    uint32_t incarnation;
    bool has_died;
};
/* Counts the different SQL daemon processes (incarnations) that died while they ran the event. */
MUST_USE enum status event_attempt_deaths(const struct event_runs *runs, uint64_t event,
                                          uint32_t *count_out);
MUST_USE enum status event_attempt_begin(const struct event_runs *runs,
                                         const struct event_attempt *attempt);
/* Ends an attempt to run an event. With has_died, records that the daemon died during it. Otherwise
 * deletes the attempt with that token, if there is one, and all recorded deaths of the event. */
MUST_USE enum status event_attempt_end(const struct event_runs *runs,
                                       const struct event_attempt *attempt);

/* ---- changes that the server makes itself (event_change.c) ---- */

struct event_change {
    struct sql_server *server;
    struct waiter *waiter;
    /* A dictionary version that the caller holds. Making the change releases it. */
    struct schema *schema;
    struct arena *arena;
    uint32_t wait_s; /* The timeout of the dictionary change, passed on as ddl_change.wait_s. */
};
/* Disables the event and logs the reason. Returns OLD_SCHEMA if the event has changed since the
 * dictionary version `how->schema`. */
MUST_USE enum status event_disable(const struct event_change *how, struct slice database,
                                   const struct stored_routine *event, const char *reason);
/* Creates the missing system tables of events. The caller holds no schema. */
MUST_USE enum status event_tables_make(struct sql_server *server, struct waiter *waiter,
                                       uint32_t wait_s);
/* Does the same for a session. It releases its dictionary version meanwhile, because a schema
 * change waits until no session uses an older one. */
MUST_USE enum status event_tables_ensure(struct session *session);

#endif
