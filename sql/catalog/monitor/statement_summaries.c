/* statement_summaries.c: the tables that sum up statements, by digest and by instrument.
 *
 * Each SQL daemon reports its own summaries, and the reader merges those with the same database and
 * digest. The daemons may have filled their tables with different digests. The result still has at
 * most DIGESTS_MAX, because those with the least total time are then added to the overflow row.
 */
#include "base/grow.h"
#include "base/hash.h"
#include "base/yielding_sort.h"
#include "cluster/table.h"
#include "row/text/collation.h"
#include "sql/catalog/monitor/statement_pages.h"
#include "sql/catalog/privilege.h"
#include "sql/session/session.h"

#define CHAIN_COUNT 8192
/* While merging, further digests go to the overflow row at once, whatever their time. */
#define MERGED_MAX (4 * DIGESTS_MAX)

/* ---- merging ---- */

struct merged_report {
    struct merged_report *next; /* The next one in the same chain of the hash table. */
    struct digest_report report;
    struct buffer histogram; /* The daemons' histograms, one after the other. */
};

struct merge {
    struct arena *arena;
    const struct schema *schema;
    struct merged_report **chains;
    struct merged_report **items; /* The overflow is the last one once the merge has ended. */
    uint32_t count, capacity;
    struct merged_report overflow;
};

static struct merged_report **merge_place(const struct merge *merge, struct slice database,
                                          struct slice name) {
    const uint64_t hash = hash_bytes_seeded(name, hash_bytes(database));
    struct merged_report **place = &merge->chains[hash % CHAIN_COUNT];
    while (*place != NULL && !(slice_equal((*place)->report.name, name) &&
                               slice_equal((*place)->report.database, database)))
        place = &(*place)->next;
    return place;
}

static void merge_push(struct merge *merge, struct merged_report *item) {
    merge->items = array_grow(merge->arena, merge->items, merge->count, &merge->capacity,
                              sizeof(struct merged_report *));
    merge->items[merge->count++] = item;
}

static struct merged_report *merge_target(struct merge *merge, const struct digest_report *report) {
    if (report->name.size == 0) return &merge->overflow;
    struct merged_report **place = merge_place(merge, report->database, report->name);
    if (*place != NULL) return *place;
    if (merge->count == MERGED_MAX) return &merge->overflow;
    struct merged_report *item = *place = arena_new(merge->arena, struct merged_report);
    item->report.name = arena_copy(merge->arena, report->name);
    item->report.database = arena_copy(merge->arena, report->database);
    item->report.text = arena_copy(merge->arena, report->text);
    item->histogram = buffer_of(merge->arena);
    merge_push(merge, item);
    return item;
}

static void merge_add(struct merge *merge, struct merged_report *item,
                      const struct digest_report *more) {
    struct digest_report *sum = &item->report;
    const bool is_first = sum->totals.calls == 0;
    if (is_first || more->first_seen_wall_us < sum->first_seen_wall_us)
        sum->first_seen_wall_us = more->first_seen_wall_us;
    sum->last_seen_wall_us = MAX(sum->last_seen_wall_us, more->last_seen_wall_us);
    statement_totals_merge(&sum->totals, &more->totals);
    buffer_append(&item->histogram, more->histogram);
    for (uint32_t i = more->advice.count; i-- > 0 && item != &merge->overflow;)
        if (shard_advice_table(&more->advice.items[i], merge->schema) != NULL)
            shard_advice_add(&sum->advice, &more->advice.items[i]);
    if (!is_first && !digest_sample_replaces(&more->sample, &sum->sample)) return;
    sum->sample = more->sample;
    sum->sample.text = arena_copy(merge->arena, more->sample.text);
}

static enum status merge_page(void *context, struct slice page) {
    struct merge *merge = context;
    struct reader reader = reader_of(page);
    while (reader_left(&reader) > 0) {
        struct digest_report report;
        digest_report_decode(&reader, &report);
        if (reader.failed) return STATUS_CORRUPT;
        merge_add(merge, merge_target(merge, &report), &report);
    }
    return STATUS_OK;
}

static int by_time_descending(const void *a, const void *b, void *of) {
    const uint64_t first = ((const struct merged_report *)a)->report.totals.ns;
    const uint64_t second = ((const struct merged_report *)b)->report.totals.ns;
    (void)of;
    return (first < second) - (first > second);
}

/* Keeps the DIGESTS_MAX digests with the most time, and adds the others to the overflow. */
static enum status merge_limit(struct merge *merge, struct waiter *waiter) {
    struct yielding_sort sort = {.items = (const void **)merge->items,
                                 .count = merge->count,
                                 .compare = by_time_descending,
                                 .arena = merge->arena,
                                 .waiter = waiter};
    enum status status = yielding_sort(&sort);
    if (status != STATUS_OK) return status;
    merge->items = (struct merged_report **)sort.items;
    merge->capacity = merge->count;
    for (; merge->count > DIGESTS_MAX; merge->count--) {
        struct merged_report *item = merge->items[merge->count - 1];
        item->report.histogram = buffer_slice(&item->histogram);
        merge_add(merge, &merge->overflow, &item->report);
        waiter_count(waiter, sizeof *item);
    }
    return STATUS_OK;
}

/* The caller has set the subject, the wishes and the period of `request`. */
static enum status merge_reports(struct info_row *row, struct statement_request request,
                                 struct merge *merge) {
    *merge = (struct merge){.arena = row->arena,
                            .schema = row->session->schema,
                            .chains = arena_array(row->arena, struct merged_report *, CHAIN_COUNT),
                            .overflow.histogram = buffer_of(row->arena)};
    request.on_page = merge_page;
    request.context = merge;
    enum status status = statement_pages_collect(row->session, &request);
    if (status == STATUS_OK && merge->count > DIGESTS_MAX)
        status = merge_limit(merge, row->session->waiter);
    if (merge->overflow.report.totals.calls > 0) merge_push(merge, &merge->overflow);
    return status;
}

/* ---- columns ---- */

/* Returns `wish` if the query uses one of `count` columns from the index `first` on. */
static uint32_t wish_for(const struct info_row *row, uint32_t first, uint32_t count,
                         enum digest_wish wish) {
    return (row->columns >> first & (BIT(count) - 1)) != 0 ? wish : 0;
}

static const struct latency_scale *scale_of(const struct info_row *row) {
    return digest_table_scale(row->session->server->digests);
}

static uint64_t average_ps(const struct statement_totals *totals) {
    return totals->calls == 0 ? 0 : latency_ps(totals->ns / totals->calls);
}

/* Adds the columns from COUNT_STAR to COUNT_SECONDARY. */
static void add_totals(struct info_row *row, const struct statement_totals *totals) {
    info_uint(row, totals->calls);
    info_uint(row, latency_ps(totals->ns));
    info_uint(row, latency_ps(totals->ns_min));
    info_uint(row, average_ps(totals));
    info_uint(row, latency_ps(totals->ns_max));
    info_uint(row, latency_ps(totals->counts[STATEMENT_LOCK_NS]));
    statement_table_counts(row, totals->counts);
    info_uint(row, 0); /* SUM_CPU_TIME, which MySQL does not measure by default either. */
    info_uint(row, totals->memory_bytes_max);
    info_uint(row, totals->memory_bytes_max);
    info_uint(row, 0); /* COUNT_SECONDARY */
}

static void add_quantiles(struct info_row *row, const struct merged_report *item,
                          const uint32_t *per_milles, size_t count) {
    struct latency_counts counts;
    counts.total = 0;
    if (item->histogram.size > 0) latency_decode(buffer_slice(&item->histogram), &counts);
    for (size_t i = 0; i < count; i++)
        info_uint(row, latency_quantile_ps(scale_of(row), &counts, per_milles[i]));
}

/* ---- performance_schema ---- */

enum status info_statements_by_digest(struct info_row *row) {
    enum { AT_DIGEST_TEXT = 2, AT_QUANTILES = 33, AT_SAMPLE_TEXT = 36 };
    static const uint32_t quantiles[] = {950, 990, 999};
    const struct statement_request request = {
        .subject = SUBJECT_DIGESTS,
        .wishes = wish_for(row, AT_DIGEST_TEXT, 1, DIGEST_WITH_TEXT) |
                  wish_for(row, AT_QUANTILES, ARRAY_COUNT(quantiles), DIGEST_WITH_HISTOGRAM) |
                  wish_for(row, AT_SAMPLE_TEXT, 1, DIGEST_WITH_SAMPLE)};
    struct merge merge = {0};
    enum status status =
        info_check_performance_table(row->session, "events_statements_summary_by_digest");
    if (status == STATUS_OK) status = merge_reports(row, request, &merge);
    for (uint32_t i = 0; i < merge.count && status == STATUS_OK; i++) {
        const struct digest_report *report = &merge.items[i]->report;
        statement_table_text(row, report->database);
        statement_table_text(row, report->name);
        statement_table_text(row, report->text);
        add_totals(row, &report->totals);
        info_precise_time(row, report->first_seen_wall_us);
        info_precise_time(row, report->last_seen_wall_us);
        CHECK(row->at == AT_QUANTILES);
        add_quantiles(row, merge.items[i], quantiles, ARRAY_COUNT(quantiles));
        statement_table_text(row, report->sample.text);
        info_precise_time(row, report->sample.seen_wall_us);
        info_uint(row, latency_ps(report->sample.duration_ns));
        status = statement_table_emit(row);
    }
    return status;
}

enum status info_statements_by_instrument(struct info_row *row) {
    static const struct statement_totals none;
    struct merge merge;
    enum status status = info_check_performance_table(
        row->session, "events_statements_summary_global_by_event_name");
    if (status != STATUS_OK) return status;
    status = merge_reports(row, (struct statement_request){.subject = SUBJECT_INSTRUMENTS}, &merge);
    for (uint32_t i = 0; i < STATEMENT_INSTRUMENT_COUNT && status == STATUS_OK; i++) {
        const struct slice name = statement_instrument_name(i, row->arena);
        const struct merged_report *item = *merge_place(&merge, SLICE_EMPTY, name);
        info_text(row, name);
        add_totals(row, item != NULL ? &item->report.totals : &none);
        status = info_emit(row);
    }
    return status;
}

/* Emits a row for each bucket. The caller has added the columns before BUCKET_NUMBER. */
static enum status emit_buckets(struct info_row *row, struct slice histogram) {
    const struct latency_scale *scale = scale_of(row);
    const uint32_t first_column = row->at;
    struct latency_counts counts;
    uint64_t so_far = 0;
    enum status status = STATUS_OK;
    latency_decode(histogram, &counts);
    for (uint32_t i = 0; i < LATENCY_BUCKET_COUNT && status == STATUS_OK; i++) {
        so_far += counts.buckets[i];
        row->at = first_column;
        info_uint(row, i);
        info_uint(row, i == 0 ? 0 : scale->high_ps[i - 1]);
        info_uint(row, scale->high_ps[i]);
        info_uint(row, counts.buckets[i]);
        info_uint(row, so_far);
        info_double(row, so_far == 0 ? 0 : (double)so_far / (double)counts.total);
        status = statement_table_emit(row);
    }
    return status;
}

enum status info_statements_histogram_by_digest(struct info_row *row) {
    const struct statement_request request = {.subject = SUBJECT_DIGEST_HISTOGRAMS,
                                              .wishes = DIGEST_WITH_HISTOGRAM};
    struct merge merge = {0};
    enum status status =
        info_check_performance_table(row->session, "events_statements_histogram_by_digest");
    if (status == STATUS_OK) status = merge_reports(row, request, &merge);
    for (uint32_t i = 0; i < merge.count && status == STATUS_OK; i++) {
        row->at = 0;
        statement_table_text(row, merge.items[i]->report.database);
        statement_table_text(row, merge.items[i]->report.name);
        waiter_count(row->session->waiter, sizeof *merge.items[i]);
        if (row->wants == NULL || row->wants(row->to, row->values, BIT(row->at) - 1))
            status = emit_buckets(row, buffer_slice(&merge.items[i]->histogram));
    }
    return status;
}

static enum status append_page(void *context, struct slice page) {
    buffer_append(context, page);
    return STATUS_OK;
}

enum status info_statements_histogram(struct info_row *row) {
    struct buffer histogram = buffer_of(row->arena);
    const struct statement_request request = {
        .subject = SUBJECT_HISTOGRAM, .on_page = append_page, .context = &histogram};
    enum status status =
        info_check_performance_table(row->session, "events_statements_histogram_global");
    if (status == STATUS_OK) status = statement_pages_collect(row->session, &request);
    return status == STATUS_OK ? emit_buckets(row, buffer_slice(&histogram)) : status;
}

enum status info_truncate_digests(struct session *session) {
    return statement_pages_reset(session, SUBJECT_DIGESTS);
}

enum status info_truncate_digest_histograms(struct session *session) {
    return statement_pages_reset(session, SUBJECT_DIGEST_HISTOGRAMS);
}

enum status info_truncate_instruments(struct session *session) {
    return statement_pages_reset(session, SUBJECT_INSTRUMENTS);
}

enum status info_truncate_histogram(struct session *session) {
    return statement_pages_reset(session, SUBJECT_HISTOGRAM);
}

/* ---- tessera.statement_statistics ---- */

static enum status emit_statistics(struct info_row *row, const char *name,
                                   enum digest_period period) {
    enum { AT_DIGEST_TEXT = 4, AT_QUANTILES = 8, AT_SAMPLE_TEXT = 21 };
    static const uint32_t quantiles[] = {500, 990};
    static const uint8_t counts[] = {
        STATEMENT_ROWS_EXAMINED, STATEMENT_ROWS_SENT, STATEMENT_ROWS_AFFECTED,
        STATEMENT_SHARDS,        STATEMENT_REQUESTS,  STATEMENT_EXTRA_COMMIT_SHARDS,
        STATEMENT_NO_INDEX_USED, STATEMENT_ERRORS,    STATEMENT_WARNINGS};
    const struct statement_request request = {
        .subject = SUBJECT_DIGESTS,
        .since_wall_us = digest_period_start_us(period, row->session->server->wall_us),
        .wishes = wish_for(row, AT_DIGEST_TEXT, 1, DIGEST_WITH_TEXT) |
                  wish_for(row, AT_QUANTILES, ARRAY_COUNT(quantiles), DIGEST_WITH_HISTOGRAM) |
                  wish_for(row, AT_SAMPLE_TEXT, 1, DIGEST_WITH_SAMPLE)};
    struct merge merge;
    enum status status = merge_reports(row, request, &merge);
    for (uint32_t i = 0; i < merge.count && status == STATUS_OK; i++) {
        const struct digest_report *report = &merge.items[i]->report;
        info_literal(row, name);
        info_time(row, request.since_wall_us);
        statement_table_text(row, report->database);
        statement_table_text(row, report->name);
        statement_table_text(row, report->text);
        info_uint(row, report->totals.calls);
        info_uint(row, latency_ps(report->totals.ns));
        info_uint(row, average_ps(&report->totals));
        add_quantiles(row, merge.items[i], quantiles, ARRAY_COUNT(quantiles));
        info_uint(row, latency_ps(report->totals.counts[STATEMENT_LOCK_NS]));
        for (size_t k = 0; k < ARRAY_COUNT(counts); k++)
            info_uint(row, report->totals.counts[counts[k]]);
        info_precise_time(row, report->last_seen_wall_us);
        CHECK(row->at == AT_SAMPLE_TEXT);
        statement_table_text(row, report->sample.text);
        info_uint(row, report->sample.is_complete);
        status = statement_table_emit(row);
    }
    return status;
}

typedef enum status period_emitter(struct info_row *row, const char *name,
                                   enum digest_period period);

/* The first column is the period's name. A period that the query excludes is not fetched. */
static enum status emit_periods(struct info_row *row, period_emitter *emit_period) {
    static const struct {
        const char *name;
        enum digest_period period;
    } periods[] = {{"5m", DIGEST_LAST_MINUTES}, {"1h", DIGEST_LAST_HOUR}, {"all", DIGEST_ALL_TIME}};
    enum status status = privilege_check_global(row->session, PRIVILEGE(PROCESS));
    for (size_t i = 0; i < ARRAY_COUNT(periods) && status == STATUS_OK; i++) {
        row->values[0] = value_of_system_text(slice_of_text(periods[i].name));
        if (row->wants == NULL || row->wants(row->to, row->values, 1))
            status = emit_period(row, periods[i].name, periods[i].period);
    }
    return status;
}

enum status info_statement_statistics(struct info_row *row) {
    return emit_periods(row, emit_statistics);
}

/* ---- tessera.multi_shard_statements ---- */

/* Adds the columns before table_schema. */
static void add_shard_counts(struct info_row *row, const char *period,
                             const struct digest_report *report) {
    info_literal(row, period);
    statement_table_text(row, report->database);
    statement_table_text(row, report->name);
    statement_table_text(row, report->text);
    info_uint(row, report->totals.calls);
    info_uint(row, latency_ps(report->totals.ns));
    info_uint(row, report->totals.counts[STATEMENT_SHARDS]);
    info_uint(row, report->totals.counts[STATEMENT_EXTRA_COMMIT_SHARDS]);
}

/* Emits a row for each advice that the reader may see, or else one row without advice. Advice names
 * columns and keys, so it needs the same privilege as SHOW CREATE TABLE. */
static enum status emit_advice(struct info_row *row, const char *period,
                               const struct digest_report *report) {
    struct session *session = row->session;
    const struct shard_advice_reader reader = {session_cluster(session), session->schema,
                                               session->waiter, row->arena};
    enum status status = STATUS_OK;
    bool has_row = false;
    for (uint32_t i = 0; i < report->advice.count && status == STATUS_OK; i++) {
        const struct shard_advice *advice = &report->advice.items[i];
        const struct table *table = shard_advice_table(advice, session->schema);
        if (table == NULL || !privilege_sees_definition(session, table->definition->database,
                                                        table->definition->name))
            continue;
        const struct shard_advice_text text = shard_advice_describe(&reader, table, advice);
        if (text.sentence.size == 0) continue;
        add_shard_counts(row, period, report);
        statement_table_text(row, table->definition->database);
        statement_table_text(row, table->definition->name);
        statement_table_text(row, text.sentence);
        /* With '?' for a character of four bytes, the statement would name something else. */
        const bool is_exact = charset_check(CHARSET_UTF8MB3, text.statement) == text.statement.size;
        statement_table_text(row, is_exact ? text.statement : SLICE_EMPTY);
        status = statement_table_emit(row);
        has_row = true;
    }
    if (has_row) return status;
    add_shard_counts(row, period, report);
    while (row->at < row->count) info_null(row);
    return statement_table_emit(row);
}

static enum status emit_multi_shard(struct info_row *row, const char *name,
                                    enum digest_period period) {
    enum { AT_DIGEST_TEXT = 3 };
    const struct statement_request request = {
        .subject = SUBJECT_DIGESTS,
        .since_wall_us = digest_period_start_us(period, row->session->server->wall_us),
        .wishes = DIGEST_WITH_ADVICE | wish_for(row, AT_DIGEST_TEXT, 1, DIGEST_WITH_TEXT)};
    struct merge merge;
    enum status status = merge_reports(row, request, &merge);
    for (uint32_t i = 0; i < merge.count && status == STATUS_OK; i++) {
        const struct digest_report *report = &merge.items[i]->report;
        if (report->totals.counts[STATEMENT_SHARDS] > report->totals.calls ||
            report->totals.counts[STATEMENT_EXTRA_COMMIT_SHARDS] > 0)
            status = emit_advice(row, name, report);
    }
    return status;
}

enum status info_multi_shard_statements(struct info_row *row) {
    return emit_periods(row, emit_multi_shard);
}
