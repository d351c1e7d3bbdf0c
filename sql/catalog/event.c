/* event.c: computes the due times of an event, and prints its schedule.
 *
 * A recurring event is due at STARTS, STARTS + interval, STARTS + 2 * interval, and so on up to
 * ENDS.
 *
 *   (EVENT-1) The due times depend only on the schedule, and not on earlier runs or on the current
 *       time. Every SQL daemon therefore computes the same ones, and a due time identifies a run.
 *   (EVENT-2) Days and longer units follow the calendar of the event's time zone, so a daily event
 *       at 3 o'clock stays at 3 o'clock when daylight saving time changes. Shorter units measure
 *       elapsed time.
 */
#include "sql/catalog/event.h"

#include "cluster/dictionary.h"
#include "row/type/temporal.h"
#include "sql/common/quote.h"
#include "sql/expr/timezone.h"
#include "sql/parse/ast_print.h"

bool event_next(const struct schema *schema, struct slice database, struct schema_cursor *cursor,
                struct arena *arena, struct stored_routine *out) {
    struct slice prefix = routine_key(arena, AST_EVENT, SLICE_EMPTY), key, bytes;
    if (!cursor->is_begun) *cursor = schema_seek_object(schema, database, prefix);
    if (!schema_next_object(schema, database, cursor, &key, &bytes)) return false;
    bool is_event = key.size > prefix.size && slice_has_prefix(key, prefix);
    struct reader reader = reader_of(bytes);
    return is_event && routine_decode(&reader, arena, out);
}

/* ---- intervals ---- */

struct event_unit {
    /* The length of the unit's smallest part. Only one of these is set. */
    uint32_t months, days, seconds;
    /* For a compound unit, how many of each part make the next larger one. 0 ends the list. */
    uint32_t parts[3];
    char separators[3];
};

static const struct event_unit units[INTERVAL_UNIT_COUNT] = {
    [INTERVAL_SECOND] = {.seconds = 1},
    [INTERVAL_MINUTE] = {.seconds = 60},
    [INTERVAL_HOUR] = {.seconds = 3600},
    [INTERVAL_DAY] = {.days = 1},
    [INTERVAL_WEEK] = {.days = 7},
    [INTERVAL_MONTH] = {.months = 1},
    [INTERVAL_QUARTER] = {.months = 3},
    [INTERVAL_YEAR] = {.months = 12},
    [INTERVAL_MINUTE_SECOND] = {.seconds = 1, .parts = {60}, .separators = {':'}},
    [INTERVAL_HOUR_SECOND] = {.seconds = 1, .parts = {60, 60}, .separators = {':', ':'}},
    [INTERVAL_HOUR_MINUTE] = {.seconds = 60, .parts = {60}, .separators = {':'}},
    [INTERVAL_DAY_SECOND] = {.seconds = 1, .parts = {60, 60, 24}, .separators = {':', ':', ' '}},
    [INTERVAL_DAY_MINUTE] = {.seconds = 60, .parts = {60, 24}, .separators = {':', ' '}},
    [INTERVAL_DAY_HOUR] = {.seconds = 3600, .parts = {24}, .separators = {' '}},
    [INTERVAL_YEAR_MONTH] = {.months = 1, .parts = {12}, .separators = {'-'}},
};

enum status event_interval_of(uint8_t unit, const struct value *value, uint64_t *interval_out) {
    const struct event_unit *of = &units[unit];
    struct interval interval;
    int64_t count;
    if (value_is_null(value) ||
        interval_of((enum interval_unit)unit, value, &interval) != STATUS_OK)
        return STATUS_OUT_OF_RANGE;
    if (of->months != 0)
        count = interval.months / of->months;
    else if (of->days != 0)
        count = interval.days / of->days;
    else if (interval.days > EVENT_INTERVAL_MAX)
        return STATUS_OUT_OF_RANGE;
    else
        count = (interval.days * 86400 + interval.us / US_PER_SECOND) / of->seconds;
    *interval_out = (uint64_t)count;
    return count > 0 && count <= EVENT_INTERVAL_MAX ? STATUS_OK : STATUS_OUT_OF_RANGE;
}

void event_put_interval(const struct stored_schedule *schedule, struct buffer *out) {
    const struct event_unit *unit = &units[schedule->unit];
    uint64_t rest = schedule->interval, parts[ARRAY_COUNT(unit->parts) + 1];
    size_t count = 0;
    for (; count < ARRAY_COUNT(unit->parts) && unit->parts[count] != 0; count++) {
        parts[count] = rest % unit->parts[count];
        rest /= unit->parts[count];
    }
    if (count > 0) buffer_append_byte(out, '\'');
    buffer_printf(out, "%lu", (unsigned long)rest);
    for (size_t i = count; i-- > 0;)
        buffer_printf(out, "%c%lu", unit->separators[i], (unsigned long)parts[i]);
    if (count > 0) buffer_append_byte(out, '\'');
}

bool event_schedule_is_legal(const struct stored_schedule *schedule) {
    if (schedule->unit >= INTERVAL_UNIT_COUNT || schedule->status > AST_EVENT_DISABLED_ON_REPLICA ||
        (uint64_t)schedule->starts_s > EVENT_TIME_S_MAX ||
        (uint64_t)schedule->ends_s > EVENT_TIME_S_MAX)
        return false;
    const struct event_unit *unit = &units[schedule->unit];
    bool has_length = unit->months + unit->days + unit->seconds > 0 && schedule->interval > 0 &&
                      schedule->interval <= EVENT_INTERVAL_MAX;
    return !schedule->is_repeated || has_length;
}

/* ---- due times ---- */

/* Returns whether the unit follows the calendar instead of elapsed time (EVENT-2). */
static bool is_of_calendar(const struct event_unit *unit) { return unit->seconds == 0; }

bool event_needs_zone(const struct stored_schedule *schedule) {
    return schedule->is_repeated && is_of_calendar(&units[schedule->unit]);
}

/* Returns the due time that lies `times` intervals after the start. */
static int64_t due_time_s(const struct stored_schedule *schedule, const struct time_zone *zone,
                          int64_t times) {
    const struct event_unit *unit = &units[schedule->unit];
    int64_t count = times * (int64_t)schedule->interval, packed;
    if (!is_of_calendar(unit)) return schedule->starts_s + count * unit->seconds;
    const struct interval interval = {.months = count * unit->months, .days = count * unit->days};
    int64_t local_us = time_zone_from_utc(zone, schedule->starts_s * US_PER_SECOND);
    bool is_there = temporal_from_epoch_us(local_us, &packed) == STATUS_OK &&
                    temporal_add_interval(packed, &interval, &packed) == STATUS_OK;
    if (!is_there) return EVENT_NEVER;
    return time_zone_to_utc(zone, temporal_to_epoch_us(packed)) / US_PER_SECOND;
}

/* Returns an upper bound on the interval's length, with 31 days for each month. */
static int64_t length_s(const struct stored_schedule *schedule) {
    const struct event_unit *unit = &units[schedule->unit];
    int64_t days = unit->days + (int64_t)unit->months * 31;
    return (int64_t)schedule->interval * (unit->seconds + days * 86400);
}

int64_t event_due_s(const struct stored_schedule *schedule, const struct time_zone *zone,
                    int64_t from_s) {
    if (from_s == EVENT_NEVER) return EVENT_NEVER;
    if (!schedule->is_repeated)
        return schedule->starts_s >= from_s ? schedule->starts_s : EVENT_NEVER;
    /* Skip the intervals that have certainly passed. A zone's offset changes by less than a day. */
    int64_t passed_s = from_s - schedule->starts_s - (event_needs_zone(schedule) ? 86400 : 0);
    int64_t times = passed_s > 0 ? passed_s / length_s(schedule) : 0;
    int64_t due_s = due_time_s(schedule, zone, times);
    while (due_s < from_s) due_s = due_time_s(schedule, zone, ++times);
    bool is_over = schedule->ends_s != 0 && due_s > schedule->ends_s;
    return is_over ? EVENT_NEVER : due_s;
}

bool event_is_over(const struct stored_schedule *schedule, const struct time_zone *zone,
                   const struct event_run *last, int64_t now_s) {
    if (schedule->is_repeated)
        return schedule->ends_s != 0 && event_due_s(schedule, zone, now_s) == EVENT_NEVER;
    return last != NULL && last->due_s >= schedule->starts_s;
}

/* ---- printing ---- */

const char *event_status_name(uint8_t status) {
    if (status == AST_EVENT_DISABLED) return "DISABLED";
    return status == AST_EVENT_DISABLED_ON_REPLICA ? "REPLICA_SIDE_DISABLED" : "ENABLED";
}

struct value event_time(const struct time_zone *zone, int64_t epoch_s) {
    int64_t packed;
    bool is_there = temporal_from_epoch_us(time_zone_from_utc(zone, epoch_s * US_PER_SECOND),
                                           &packed) == STATUS_OK;
    return is_there ? value_of_temporal(VALUE_DATETIME, packed, 0) : value_null();
}

static void put_time(struct buffer *out, const char *word, const struct time_zone *zone,
                     int64_t epoch_s) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    const struct value local = event_time(zone, epoch_s);
    struct slice text = value_text(&local, memory);
    buffer_printf(out, " %s '%.*s'", word, (int)text.size, (const char *)text.data);
}

void event_put_schedule(struct buffer *out, const struct stored_schedule *schedule,
                        const struct time_zone *zone) {
    if (!schedule->is_repeated) {
        put_time(out, "AT", zone, schedule->starts_s);
        return;
    }
    buffer_printf(out, " EVERY ");
    event_put_interval(schedule, out);
    buffer_printf(out, " %s", ast_unit_name((enum ast_interval_unit)schedule->unit));
    put_time(out, "STARTS", zone, schedule->starts_s);
    if (schedule->ends_s != 0) put_time(out, "ENDS", zone, schedule->ends_s);
}

struct slice event_show_create(const struct stored_routine *event, const struct time_zone *zone,
                               struct arena *arena) {
    static const char *const statuses[] = {
        [AST_EVENT_DISABLED] = " DISABLE", [AST_EVENT_DISABLED_ON_REPLICA] = " DISABLE ON REPLICA"};
    const struct stored_schedule *schedule = &event->schedule;
    struct buffer out = buffer_of(arena);
    routine_put_creator(event, &out);
    buffer_printf(&out, "EVENT ");
    quote_name(&out, event->name);
    buffer_printf(&out, " ON SCHEDULE");
    event_put_schedule(&out, schedule, zone);
    buffer_printf(&out, " ON COMPLETION%s PRESERVE", schedule->is_preserved ? "" : " NOT");
    bool is_enabled =
        schedule->status < AST_EVENT_DISABLED || schedule->status > AST_EVENT_DISABLED_ON_REPLICA;
    buffer_printf(&out, "%s", is_enabled ? " ENABLE" : statuses[schedule->status]);
    if (event->comment.size > 0) {
        buffer_printf(&out, " COMMENT ");
        ast_print_string(&out, event->comment);
    }
    buffer_printf(&out, " DO ");
    buffer_append(&out, event->body);
    return buffer_slice(&out);
}
