/* info_events.c: the table information_schema.EVENTS.
 *
 * An account sees the events of the databases on which it holds EVENT. The times of a schedule are
 * shown in the event's own time zone. mysql.event_run is read once, and only if the query uses
 * STATUS or LAST_EXECUTED.
 */
#include <stdlib.h>

#include "cluster/dictionary.h"
#include "sql/catalog/event.h"
#include "sql/catalog/info_schema.h"
#include "sql/catalog/privilege.h"

#define COLUMN_STATUS        14
#define COLUMN_LAST_EXECUTED 18
/* EXECUTE_AT, STARTS, ENDS and the two above depend on the event's time zone. */
#define COLUMNS_IN_ZONE                                                                            \
    (1 << 8 | 1 << 12 | 1 << 13 | 1 << COLUMN_STATUS | 1 << COLUMN_LAST_EXECUTED)

struct event_list {
    struct info_row *row;
    struct event_run *runs;
    uint32_t run_count;
    uint8_t has_runs;
    struct slice zone_name;
    const struct time_zone *zone; /* The loaded zone of zone_name. */
};

static int by_event(const void *a, const void *b) {
    const struct event_run *left = a, *right = b;
    return (left->event > right->event) - (left->event < right->event);
}

/* Reads the last runs of all events. If the read fails, the events are shown as if they had never
 * run. */
static void read_runs(struct event_list *list) {
    struct session *session = list->row->session;
    const struct event_runs runs = {session_cluster(session), session->waiter,
                                    event_run_table(session->schema), list->row->arena};
    const uint64_t wanted = (uint64_t)1 << COLUMN_STATUS | (uint64_t)1 << COLUMN_LAST_EXECUTED;
    bool is_wanted = (list->row->columns & wanted) != 0;
    list->has_runs = 1;
    if (runs.table == NULL || !is_wanted) return;
    if (event_run_all(&runs, &list->runs, &list->run_count) != STATUS_OK) list->run_count = 0;
    if (list->run_count > 0) qsort(list->runs, list->run_count, sizeof *list->runs, by_event);
}

static const struct event_run *last_run(struct event_list *list, uint64_t event) {
    const struct event_run key = {.event = event};
    if (!list->has_runs) read_runs(list);
    if (list->run_count == 0) return NULL;
    return bsearch(&key, list->runs, list->run_count, sizeof key, by_event);
}

/* Loads list->zone. The last one is cached, because most events have the same zone. A query that
 * reads no time needs none, so an operator can find the events whose zone is missing. */
static enum status zone_load(struct event_list *list, struct slice name) {
    struct session *session = list->row->session;
    if (slice_equal(name, list->zone_name) || (list->row->columns & COLUMNS_IN_ZONE) == 0)
        return STATUS_OK;
    list->zone_name = name;
    return settings_zone(session->server, name, list->row->arena, &list->zone) == STATUS_OK
               ? STATUS_OK
               : settings_refuse_zone(session, name);
}

static void put_time(struct event_list *list, const struct time_zone *zone, int64_t epoch_s) {
    const struct value time = epoch_s != 0 ? event_time(zone, epoch_s) : value_null();
    info_value(list->row, &time);
}

static void put_schedule(struct event_list *list, const struct stored_routine *event,
                         const struct time_zone *zone) {
    const struct stored_schedule *schedule = &event->schedule;
    struct info_row *row = list->row;
    bool repeats = schedule->is_repeated;
    struct buffer interval = buffer_of(row->arena);
    info_literal(row, repeats ? "RECURRING" : "ONE TIME");
    put_time(list, zone, repeats ? 0 : schedule->starts_s);
    if (repeats) {
        event_put_interval(schedule, &interval);
        info_text(row, buffer_slice(&interval));
        info_literal(row, ast_unit_name((enum ast_interval_unit)schedule->unit));
    } else {
        info_nulls(row, 2);
    }
    info_text(row, event->sql_mode);
    put_time(list, zone, repeats ? schedule->starts_s : 0);
    put_time(list, zone, repeats ? schedule->ends_s : 0);
}

static void put_state(struct event_list *list, const struct stored_routine *event,
                      const struct time_zone *zone) {
    const struct stored_schedule *schedule = &event->schedule;
    struct info_row *row = list->row;
    const struct event_run *last = last_run(list, schedule->id);
    int64_t now_s = (int64_t)(row->session->server->wall_us / 1000000);
    bool is_over = event_is_over(schedule, zone, last, now_s);
    bool is_ended = schedule->status == AST_EVENT_ENABLED && is_over;
    info_literal(row, event_status_name(is_ended ? AST_EVENT_DISABLED : schedule->status));
    info_literal(row, schedule->is_preserved ? "PRESERVE" : "NOT PRESERVE");
    info_time(row, event->created_us);
    info_time(row, event->altered_us);
    put_time(list, zone, last != NULL ? last->started_s : 0);
}

static enum status row_of_event(struct event_list *list, struct slice database,
                                const struct stored_routine *event) {
    struct info_row *row = list->row;
    const enum status status = zone_load(list, event->schedule.zone);
    if (status != STATUS_OK) return status;
    info_literal(row, "def");
    info_text(row, database);
    info_text(row, event->name);
    info_definer(row, &event->definer);
    info_text(row, event->schedule.zone);
    info_literal(row, "SQL");
    info_text(row, event->body);
    put_schedule(list, event, list->zone);
    put_state(list, event, list->zone);
    info_text(row, event->comment);
    info_uint(row, 1); /* ORIGINATOR is constant, because the cluster acts as one server. */
    info_text(row, event->client_charset);
    info_text(row, event->connection_collation);
    info_text(row, event->database_collation);
    return info_emit(row);
}

static enum status events_of(struct event_list *list, struct slice database) {
    struct info_row *row = list->row;
    struct schema_cursor cursor = {0};
    struct stored_routine event;
    enum status status = STATUS_OK;
    if ((privilege_database(row->session, database) & PRIVILEGE(EVENT)) == 0) return STATUS_OK;
    while (status == STATUS_OK &&
           event_next(row->session->schema, database, &cursor, row->arena, &event))
        status = row_of_event(list, database, &event);
    return status;
}

enum status info_events(struct info_row *row) {
    struct event_list list = {.row = row};
    struct info_walk walk = {0};
    struct slice database;
    enum status status = STATUS_OK;
    while (status == STATUS_OK && info_walk_next(row, &walk, &database))
        status = events_of(&list, database);
    return status;
}
