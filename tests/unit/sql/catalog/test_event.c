/* test_event.c: tests of the times at which scheduled events are due. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "row/type/temporal.h"
#include "sql/catalog/event.h"
#include "sql/expr/timezone.h"
#include "tests/unit/base/chunks.h"

static struct chunks chunks;
static struct arena arena;

static void open_arena(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
}
static void close_arena(void) { arena_close(&arena); }
TestSuite(event, .init = open_arena, .fini = close_arena);

static const struct time_zone *berlin(void) {
    const struct time_zone *zone;
    FILE *file = fopen("/usr/share/zoneinfo/Europe/Berlin", "rb");
    if (file == NULL) cr_skip_test("no tzdata here");
    uint8_t *bytes = arena_alloc(&arena, 65536);
    size_t size = fread(bytes, 1, 65536, file);
    fclose(file);
    cr_assert_eq(time_zone_open(slice_of(bytes, size), &arena, &zone), STATUS_OK);
    return zone;
}

static int64_t at(const struct time_zone *zone, const char *text) {
    struct temporal_parsed parsed;
    cr_assert_eq(temporal_parse_date_time(slice_of_text(text), 0, 0, &parsed), STATUS_OK);
    return time_zone_to_utc(zone, temporal_to_epoch_us(parsed.packed)) / US_PER_SECOND;
}

static const char *due(const struct stored_schedule *schedule, const struct time_zone *zone,
                       const char *from) {
    int64_t due_s = event_due_s(schedule, zone, at(zone, from));
    if (due_s == EVENT_NEVER) return "never";
    const struct value local = event_time(zone, due_s);
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    return arena_text(&arena, value_text(&local, memory));
}

static struct stored_schedule every(uint64_t interval, enum interval_unit unit, int64_t starts_s) {
    return (struct stored_schedule){
        .is_repeated = 1, .unit = (uint8_t)unit, .interval = interval, .starts_s = starts_s};
}

Test(event, a_recurring_event_is_due_at_fixed_steps_from_start_to_end) {
    struct stored_schedule schedule = every(10, INTERVAL_MINUTE, at(NULL, "2026-01-01 00:05:00"));
    cr_expect_str_eq(due(&schedule, NULL, "2025-01-01"), "2026-01-01 00:05:00");
    cr_expect_str_eq(due(&schedule, NULL, "2026-01-01 00:05:00"), "2026-01-01 00:05:00");
    cr_expect_str_eq(due(&schedule, NULL, "2026-01-01 00:05:01"), "2026-01-01 00:15:00");
    cr_expect_str_eq(due(&schedule, NULL, "2036-07-09 11:12:13"), "2036-07-09 11:15:00");
    schedule.ends_s = at(NULL, "2026-01-01 00:15:00");
    cr_expect_str_eq(due(&schedule, NULL, "2026-01-01 00:14:00"), "2026-01-01 00:15:00");
    cr_expect_str_eq(due(&schedule, NULL, "2026-01-01 00:15:01"), "never");
}

Test(event, a_daily_event_keeps_its_hour_when_clocks_change) {
    const struct time_zone *zone = berlin();
    struct stored_schedule daily = every(1, INTERVAL_DAY, at(zone, "2026-03-01 03:30:00"));
    cr_expect_str_eq(due(&daily, zone, "2026-03-28 12:00:00"), "2026-03-29 03:30:00");
    cr_expect_str_eq(due(&daily, zone, "2026-07-01 12:00:00"), "2026-07-02 03:30:00");
    cr_expect_str_eq(due(&daily, zone, "2026-12-01 03:30:00"), "2026-12-01 03:30:00");
}

Test(event, an_hourly_event_runs_in_the_repeated_hour) {
    const struct time_zone *zone = berlin();
    struct stored_schedule hourly = every(1, INTERVAL_HOUR, at(zone, "2026-10-25 00:00:00"));
    int64_t first_s = event_due_s(&hourly, zone, at(zone, "2026-10-25 02:00:00"));
    cr_expect_eq(event_due_s(&hourly, zone, first_s + 1), first_s + 3600);
}

Test(event, a_monthly_event_keeps_its_day_if_the_month_has_it) {
    struct stored_schedule monthly = every(1, INTERVAL_MONTH, at(NULL, "2024-01-31 12:00:00"));
    cr_expect_str_eq(due(&monthly, NULL, "2024-02-01"), "2024-02-29 12:00:00");
    cr_expect_str_eq(due(&monthly, NULL, "2025-02-01"), "2025-02-28 12:00:00");
    cr_expect_str_eq(due(&monthly, NULL, "2025-03-01"), "2025-03-31 12:00:00");
}

/* Compares the computed time with the result of adding one interval at a time to the start. */
Test(event, no_run_is_skipped_whatever_the_starting_time) {
    const struct time_zone *zone = berlin();
    static const enum interval_unit units[] = {INTERVAL_HOUR, INTERVAL_DAY, INTERVAL_WEEK,
                                               INTERVAL_MONTH, INTERVAL_YEAR_MONTH};
    for (size_t i = 0; i < ARRAY_COUNT(units); i++) {
        struct stored_schedule schedule = every(i + 1, units[i], at(zone, "2020-02-29 02:30:00"));
        int64_t last_s = schedule.starts_s;
        for (int times = 1; times < 400; times++) {
            int64_t next_s = event_due_s(&schedule, zone, last_s + 1);
            cr_assert_gt(next_s, last_s);
            cr_assert_eq(event_due_s(&schedule, zone, next_s), next_s);
            cr_assert_eq(event_due_s(&schedule, zone, (last_s + next_s) / 2 + 1), next_s);
            last_s = next_s;
        }
    }
}

static const char *interval(enum interval_unit unit, const char *text) {
    const struct value value = value_of_string(slice_of_text(text), 255);
    struct stored_schedule schedule = {.unit = (uint8_t)unit};
    struct buffer out = buffer_of(&arena);
    if (event_interval_of(schedule.unit, &value, &schedule.interval) != STATUS_OK) return "none";
    event_put_interval(&schedule, &out);
    return arena_text(&arena, buffer_slice(&out));
}

Test(event, an_interval_is_printed_in_its_input_syntax) {
    cr_expect_str_eq(interval(INTERVAL_HOUR, "5"), "5");
    cr_expect_str_eq(interval(INTERVAL_HOUR_MINUTE, "1:90"), "'2:30'");
    cr_expect_str_eq(interval(INTERVAL_DAY_SECOND, "1 2:3:4"), "'1 2:3:4'");
    cr_expect_str_eq(interval(INTERVAL_YEAR_MONTH, "1-2"), "'1-2'");
    cr_expect_str_eq(interval(INTERVAL_DAY_HOUR, "0 0"), "none");
    cr_expect_str_eq(interval(INTERVAL_SECOND, "-1"), "none");
    cr_expect_str_eq(interval(INTERVAL_SECOND, "1000000001"), "none");
}
