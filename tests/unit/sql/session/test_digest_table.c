#include "sql/session/digest_table.h"

#include <criterion/criterion.h>

#include "base/random.h"
#include "tests/unit/base/chunks.h"

#define MINUTE_US UINT64_C(60000000)
#define START_US  (30000000 * MINUTE_US)

struct fixture {
    struct chunks chunks;
    struct arena arena;
    struct digest_table *table;
};

static void fixture_open(struct fixture *f) {
    f->chunks = chunks_open();
    arena_open(&f->arena, &f->chunks.source, 0);
    f->table = digest_table_open(&f->arena, &f->chunks.source, 1);
}

static void fixture_close(struct fixture *f) {
    digest_table_close(f->table);
    arena_close(&f->arena);
    cr_assert_eq(f->chunks.out_bytes, 0);
}

static struct digest_summary *run(struct fixture *f, uint32_t number, uint64_t ns,
                                  uint64_t wall_us) {
    const struct arena_mark mark = arena_mark(&f->arena);
    const struct slice text = slice_of_text(arena_printf(&f->arena, "DO `%u`", number));
    const struct statement_record record = {
        .origin = STATEMENT_QUERY,
        .digest = digest_acquire(f->table, SLICE_LITERAL("d"), text, &f->arena),
        .duration_ns = ns,
        .counts[STATEMENT_ROWS_SENT] = 2};
    struct digest_summary *summary = digest_table_add(f->table, NULL, &record, wall_us);
    digest_release(record.digest);
    arena_release(&f->arena, &mark);
    return summary;
}

Test(digest_table, each_time_lies_between_the_bounds_of_its_bucket) {
    static struct latency_scale scale;
    latency_scale_open(&scale);
    cr_assert_eq(latency_bucket(&scale, 0), 0);
    cr_assert_eq(latency_bucket(&scale, UINT64_MAX), LATENCY_BUCKET_COUNT - 1);
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT - 1; i++) {
        const uint64_t last_ns = (scale.high_ps[i] - 1) / LATENCY_PS_PER_NS;
        cr_assert_eq(latency_bucket(&scale, last_ns), i);
        cr_assert_eq(latency_bucket(&scale, last_ns + 1), i + 1);
    }
}

enum { RUN_COUNT = 3000 };
struct runs {
    uint64_t wall_us[RUN_COUNT], ns[RUN_COUNT];
    uint32_t count;
};

static void expect_period(struct fixture *f, const struct runs *runs, uint64_t since_us) {
    const struct arena_mark mark = arena_mark(&f->arena);
    const struct digest_page page = {
        .since_wall_us = since_us, .wishes = DIGEST_WITH_HISTOGRAM, .bytes_max = SIZE_MAX};
    struct buffer encoded = buffer_of(&f->arena);
    struct digest_report report = {0};
    struct latency_counts expected = {0}, found;
    uint64_t ns = 0;
    for (uint32_t i = runs->count; i-- > 0 && runs->wall_us[i] >= since_us; expected.total++) {
        expected.buckets[latency_bucket(digest_table_scale(f->table), runs->ns[i])]++;
        ns += runs->ns[i];
    }
    cr_assert_eq(digest_table_report(f->table, &page, &encoded), 0);
    cr_assert_eq(encoded.size == 0, expected.total == 0);
    struct reader reader = reader_of(buffer_slice(&encoded));
    if (encoded.size > 0) digest_report_decode(&reader, &report);
    latency_decode(report.histogram, &found);
    cr_assert_eq(report.totals.calls, expected.total);
    cr_assert_eq(report.totals.ns, ns);
    cr_assert_eq(report.totals.counts[STATEMENT_ROWS_SENT], 2 * expected.total);
    cr_assert(memcmp(&found, &expected, sizeof found) == 0);
    arena_release(&f->arena, &mark);
}

Test(digest_table, a_period_has_exactly_the_statements_since_its_start) {
    static struct runs runs;
    struct fixture f;
    struct random random;
    uint64_t now_us = START_US;
    fixture_open(&f);
    random_open(&random, 7);
    while (runs.count < RUN_COUNT) {
        runs.wall_us[runs.count] = now_us;
        runs.ns[runs.count] = 1000 + random_u64(&random) % (1000 << random_u64(&random) % 20);
        run(&f, 0, runs.ns[runs.count++], now_us);
        const bool pauses = random_u64(&random) % 100 == 0;
        now_us += random_u64(&random) % (pauses ? 90 * MINUTE_US : MINUTE_US);
        expect_period(&f, &runs, digest_period_start_us(DIGEST_LAST_MINUTES, now_us));
        expect_period(&f, &runs, digest_period_start_us(DIGEST_LAST_HOUR, now_us));
    }
    expect_period(&f, &runs, 0);
    fixture_close(&f);
}

Test(digest_table, memory_stops_growing_when_the_table_is_full) {
    static const uint8_t event[500];
    struct fixture f;
    size_t full_bytes = 0;
    fixture_open(&f);
    for (uint32_t i = 0; i < 100000; i++) {
        struct digest_summary *summary = run(&f, i, 1000, START_US);
        digest_keep_slow_run(f.table, summary, slice_of(event, sizeof event));
        if (i == 2 * DIGESTS_MAX) full_bytes = f.chunks.out_bytes;
    }
    cr_assert_leq(f.chunks.out_bytes, full_bytes);
    cr_assert_lt(full_bytes, 12 << 20);
    cr_assert_eq(digest_table_lost_count(f.table), 100000 - DIGESTS_MAX);
    struct digest_page page = {.bytes_max = 65536};
    uint64_t calls = 0;
    do {
        struct buffer encoded = buffer_of(&f.arena);
        page.cursor = digest_table_report(f.table, &page, &encoded);
        cr_assert_lt(encoded.size, page.bytes_max + 1000);
        for (struct reader reader = reader_of(buffer_slice(&encoded)); reader_left(&reader) > 0;) {
            struct digest_report report;
            digest_report_decode(&reader, &report);
            calls += report.totals.calls;
        }
    } while (page.cursor != 0);
    cr_assert_eq(calls, 100000);
    fixture_close(&f);
}
