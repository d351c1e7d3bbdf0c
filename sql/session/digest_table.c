/* digest_table.c: the summaries of statements by digest, with their marks, samples and slow runs.
 *
 * The first statement of a digest in each minute leaves a mark (DIGEST-TABLE-3), which holds the
 * encoded totals and histogram from before that statement. The statistics since some minute are the
 * summary minus its first mark from that minute on. Marks are thinned out as they age:
 *
 *     minutes ago    70        60        50   ..   10    6 5 4 3 2 1 0
 *     marks           |         |         |         |    | | | | | | |
 *
 * A digest that runs once has one mark of a few bytes, and a busy one has at most MARKS_MAX.
 */
#include "sql/session/digest_table.h"

#include "base/list.h"
#include "base/slice_map.h"
#include "sql/session/quota.h"

#define MINUTE_US         UINT64_C(60000000)
#define SAMPLE_AGE_US_MAX MINUTE_US /* performance_schema_max_digest_sample_age */
/* A digest keeps the mark of every minute for this long, which is one minute more than the short
 * period, because the clock of the daemon that asks may be behind. */
#define FINE_MINUTES        6
#define COARSE_STEP_MINUTES 10
#define COARSE_MINUTES      70
#define MARKS_MAX           (FINE_MINUTES + COARSE_MINUTES / COARSE_STEP_MINUTES + 2)
#define SLOW_RUNS_OF_DIGEST 5
#define SLOW_RUNS_MAX       2000
#define TOTALS_WORDS        (sizeof(struct statement_totals) / sizeof(uint64_t))

struct mark {
    uint32_t minute;
    uint32_t totals_size, histogram_size, capacity;
    uint8_t bytes[]; /* The encoded totals, and then the encoded histogram. */
};

struct slow_run {
    struct list_link link;
    struct digest_summary *summary;
    uint64_t serial;
    size_t size;
    uint8_t bytes[];
};

struct digest_summary {
    struct statement_totals totals;
    struct latency_histogram histogram;
    uint64_t next_mark_wall_us; /* The start of the minute after that of the newest mark. */
    uint64_t first_seen_wall_us, last_seen_wall_us;
    struct digest_sample sample;
    struct statement_digest *digest; /* NULL for the overflow summary. */
    struct quota_holder quota;       /* Its account is NULL if none is charged. */
    uint32_t mark_count, slow_run_count;
    struct mark *marks[MARKS_MAX];                   /* The oldest is first. */
    struct slow_run *slow_runs[SLOW_RUNS_OF_DIGEST]; /* The oldest is first. */
};

struct digest_table {
    struct chunk_source *source;
    struct slice_map digests; /* By database, a zero byte and text (DIGEST-TABLE-2). */
    struct digest_summary overflow;
    uint64_t lost_count;
    struct list slow_runs; /* The oldest is first. */
    uint64_t slow_run_serial;
    uint32_t slow_run_count, summary_count;
    struct latency_histogram histogram;
    struct latency_scale scale;
    struct statement_totals instruments[STATEMENT_INSTRUMENT_COUNT];
    /* The summaries in the order of their creation, so that an index can serve as a cursor. */
    struct digest_summary **summaries;
};

/* ---- digests ---- */

/* The key follows the struct in memory. */
static struct slice key_of(const struct statement_digest *digest) {
    return slice_of(digest->database.data, digest->database.size + 1 + digest->text.size);
}

static struct statement_digest *digest_new(struct digest_table *table, struct slice key,
                                           size_t database_size) {
    struct statement_digest *digest = table->source->take(table->source, sizeof *digest + key.size);
    const struct slice kept = slice_of(memcpy(digest + 1, key.data, key.size), key.size);
    *digest = (struct statement_digest){.table = table,
                                        .tally = TALLY_COUNT,
                                        .database = slice_of(kept.data, database_size),
                                        .text = slice_part(kept, database_size + 1, kept.size)};
    statement_digest_hash(digest->text, digest->hash);
    void *before = slice_map_put(&table->digests, kept, digest);
    CHECK(before == NULL);
    return digest;
}

struct statement_digest *digest_acquire(struct digest_table *table, struct slice database,
                                        struct slice text, struct arena *scratch) {
    struct buffer key = buffer_of(scratch);
    buffer_reserve(&key, database.size + 1 + text.size);
    buffer_append(&key, database);
    buffer_append_byte(&key, 0);
    buffer_append(&key, text);
    struct statement_digest *digest = slice_map_find(&table->digests, buffer_slice(&key));
    if (digest == NULL) digest = digest_new(table, buffer_slice(&key), database.size);
    digest->use_count++;
    return digest;
}

void digest_free(struct statement_digest *digest) {
    struct digest_table *table = digest->table;
    const struct slice key = key_of(digest);
    void *removed = slice_map_remove(&table->digests, key);
    CHECK(removed == digest);
    table->source->give(table->source, digest, sizeof *digest + key.size);
}

/* ---- totals ---- */

/* Adds what most statements do not change. It is not inlined, to keep their path short. */
__attribute__((noinline)) static void totals_add_rare(struct statement_totals *totals,
                                                      const struct statement_record *record) {
    const uint64_t ns = record->duration_ns;
    if (totals->calls == 1 || ns < totals->ns_min) totals->ns_min = ns;
    totals->ns_max = MAX(totals->ns_max, ns);
    totals->memory_bytes_max = MAX(totals->memory_bytes_max, record->memory_bytes);
    for (size_t i = STATEMENT_RARE_COUNTS; i < STATEMENT_COUNT_END; i++)
        totals->counts[i] += record->counts[i];
}

static inline void totals_add(struct statement_totals *restrict totals,
                              const struct statement_record *restrict record) {
    const uint64_t ns = record->duration_ns;
    const uint64_t *counts = record->counts;
    totals->calls++;
    totals->ns += ns;
    totals->counts[STATEMENT_ROWS_AFFECTED] += counts[STATEMENT_ROWS_AFFECTED];
    totals->counts[STATEMENT_ROWS_SENT] += counts[STATEMENT_ROWS_SENT];
    totals->counts[STATEMENT_ROWS_EXAMINED] += counts[STATEMENT_ROWS_EXAMINED];
    totals->counts[STATEMENT_SHARDS] += counts[STATEMENT_SHARDS];
    totals->counts[STATEMENT_REQUESTS] += counts[STATEMENT_REQUESTS];
    if (record->has_rare_counts || ns < totals->ns_min || ns > totals->ns_max ||
        record->memory_bytes > totals->memory_bytes_max)
        totals_add_rare(totals, record);
}

void statement_totals_merge(struct statement_totals *sum, const struct statement_totals *more) {
    if (more->calls == 0) return;
    sum->ns_min = sum->calls == 0 ? more->ns_min : MIN(sum->ns_min, more->ns_min);
    sum->calls += more->calls;
    sum->ns += more->ns;
    sum->ns_max = MAX(sum->ns_max, more->ns_max);
    sum->memory_bytes_max = MAX(sum->memory_bytes_max, more->memory_bytes_max);
    for (size_t i = 0; i < STATEMENT_COUNT_END; i++) sum->counts[i] += more->counts[i];
}

static void totals_encode(const struct statement_totals *totals, struct buffer *out) {
    uint64_t words[TOTALS_WORDS];
    memcpy(words, totals, sizeof words);
    statement_numbers_encode(words, TOTALS_WORDS, out);
}

static struct statement_totals totals_decode(struct reader *reader) {
    uint64_t words[TOTALS_WORDS];
    struct statement_totals totals;
    statement_numbers_decode(reader, words, TOTALS_WORDS);
    memcpy(&totals, words, sizeof words);
    return totals;
}

/* ---- marks ---- */

uint64_t digest_period_start_us(enum digest_period period, uint64_t wall_us) {
    const uint64_t minute = MAX(wall_us / MINUTE_US, (uint64_t)COARSE_MINUTES);
    switch (period) {
    case DIGEST_ALL_TIME: return 0;
    case DIGEST_LAST_MINUTES: return (minute - 5) * MINUTE_US;
    case DIGEST_LAST_HOUR: return (minute - 60 - minute % COARSE_STEP_MINUTES) * MINUTE_US;
    }
    UNREACHABLE();
}

static void mark_free(struct digest_table *table, struct mark *mark) {
    table->source->give(table->source, mark, sizeof *mark + mark->capacity);
}

/* Frees the marks at which no period can begin any more. */
static void marks_thin(struct digest_table *table, struct digest_summary *summary,
                       uint32_t minute) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < summary->mark_count; i++) {
        struct mark *mark = summary->marks[i];
        const uint32_t age = minute - mark->minute;
        const bool is_first_of_step =
            count == 0 || summary->marks[count - 1]->minute / COARSE_STEP_MINUTES !=
                              mark->minute / COARSE_STEP_MINUTES;
        if (age <= FINE_MINUTES || (is_first_of_step && age <= COARSE_MINUTES))
            summary->marks[count++] = mark;
        else
            mark_free(table, mark);
    }
    summary->mark_count = count;
}

__attribute__((noinline)) static void marks_add(struct digest_table *table,
                                                struct digest_summary *summary, uint64_t wall_us) {
    const uint32_t minute = (uint32_t)(wall_us / MINUTE_US);
    struct arena arena;
    arena_open(&arena, table->source, 0);
    struct buffer bytes = buffer_of(&arena);
    totals_encode(&summary->totals, &bytes);
    const uint32_t totals_size = (uint32_t)bytes.size;
    latency_encode(&summary->histogram, SLICE_EMPTY, &bytes);
    const uint32_t size = (uint32_t)bytes.size;
    struct mark *mark = table->source->take(table->source, sizeof *mark + size);
    *mark = (struct mark){minute, totals_size, size - totals_size, size};
    memcpy(mark->bytes, bytes.data, size);
    arena_close(&arena);
    marks_thin(table, summary, minute);
    CHECK(summary->mark_count < MARKS_MAX);
    summary->marks[summary->mark_count++] = mark;
    summary->next_mark_wall_us = (minute + 1) * MINUTE_US;
}

/* Returns the mark of the first statement since the time, or NULL if there was none. */
static const struct mark *mark_since(const struct digest_summary *summary, uint64_t wall_us) {
    for (uint32_t i = 0; i < summary->mark_count; i++)
        if (summary->marks[i]->minute * MINUTE_US >= wall_us) return summary->marks[i];
    return NULL;
}

static void totals_subtract(struct statement_totals *totals, const struct mark *mark) {
    struct reader reader = reader_of(slice_of(mark->bytes, mark->totals_size));
    const struct statement_totals earlier = totals_decode(&reader);
    totals->calls -= earlier.calls;
    totals->ns -= earlier.ns;
    for (size_t i = 0; i < STATEMENT_COUNT_END; i++) totals->counts[i] -= earlier.counts[i];
}

/* ---- samples and slow runs ---- */

bool digest_wants_sample(const struct digest_summary *summary, uint64_t duration_ns,
                         uint64_t wall_us) {
    return duration_ns > summary->sample.duration_ns ||
           wall_us > summary->sample.seen_wall_us + SAMPLE_AGE_US_MAX;
}

bool digest_sample_replaces(const struct digest_sample *sample, const struct digest_sample *other) {
    if (other->seen_wall_us > sample->seen_wall_us + SAMPLE_AGE_US_MAX) return false;
    return sample->duration_ns > other->duration_ns ||
           sample->seen_wall_us > other->seen_wall_us + SAMPLE_AGE_US_MAX;
}

static void sample_free(struct digest_table *table, struct digest_sample *sample) {
    if (sample->text.size > 0)
        table->source->give(table->source, (void *)sample->text.data, sample->text.size);
}

void digest_keep_sample(struct digest_table *table, struct digest_summary *summary,
                        const struct digest_sample *sample) {
    const size_t size = sample->text.size;
    sample_free(table, &summary->sample);
    summary->sample = *sample;
    summary->sample.text.data =
        size == 0 ? NULL
                  : memcpy(table->source->take(table->source, size), sample->text.data, size);
}

static void drop_oldest_slow_run(struct digest_table *table, struct digest_summary *summary) {
    struct slow_run *run = summary->slow_runs[0];
    summary->slow_run_count--;
    for (uint32_t i = 0; i < summary->slow_run_count; i++)
        summary->slow_runs[i] = summary->slow_runs[i + 1];
    list_remove(&run->link);
    table->slow_run_count--;
    table->source->give(table->source, run, sizeof *run + run->size);
}

void digest_keep_slow_run(struct digest_table *table, struct digest_summary *summary,
                          struct slice event) {
    if (summary->slow_run_count == SLOW_RUNS_OF_DIGEST) drop_oldest_slow_run(table, summary);
    if (table->slow_run_count == SLOW_RUNS_MAX)
        drop_oldest_slow_run(
            table, CONTAINER_OF(list_first(&table->slow_runs), struct slow_run, link)->summary);
    struct slow_run *run = table->source->take(table->source, sizeof *run + event.size);
    *run = (struct slow_run){
        .summary = summary, .serial = ++table->slow_run_serial, .size = event.size};
    memcpy(run->bytes, event.data, event.size);
    list_push_last(&table->slow_runs, &run->link);
    table->slow_run_count++;
    summary->slow_runs[summary->slow_run_count++] = run;
}

/* ---- summaries ---- */

/* Gives the digest a summary if there is room, and otherwise returns the overflow summary. */
static struct digest_summary *summary_for(struct digest_table *table,
                                          struct statement_digest *digest,
                                          const struct quota_holder *payer) {
    if (table->summary_count == DIGESTS_MAX ||
        (payer != NULL && quota_check(payer, QUOTA_DIGESTS, 1) != QUOTA_FITS)) {
        table->lost_count++;
        return &table->overflow;
    }
    struct digest_summary *summary = table->source->take(table->source, sizeof *summary);
    *summary = (struct digest_summary){.digest = digest};
    if (payer != NULL) {
        quota_holder_open(&summary->quota, payer->quotas, &payer->account->name);
        quota_charge(&summary->quota, QUOTA_DIGESTS, 1);
    }
    digest->use_count++;
    table->summaries[table->summary_count++] = digest->summary = summary;
    return summary;
}

struct digest_summary *digest_table_add(struct digest_table *table,
                                        const struct quota_holder *payer,
                                        const struct statement_record *record, uint64_t wall_us) {
    const uint32_t bucket = latency_bucket(&table->scale, record->duration_ns);
    latency_add(&table->histogram, bucket, table->source);
    totals_add(&table->instruments[statement_instrument_of(record)], record);
    if (record->digest == NULL) return NULL;
    struct digest_summary *summary = record->digest->summary;
    if (summary == NULL) summary = summary_for(table, record->digest, payer);
    if (wall_us >= summary->next_mark_wall_us) {
        if (summary->totals.calls == 0) summary->first_seen_wall_us = wall_us;
        marks_add(table, summary, wall_us);
    }
    summary->last_seen_wall_us = wall_us;
    latency_add(&summary->histogram, bucket, table->source);
    totals_add(&summary->totals, record);
    return summary;
}

static void summary_clear(struct digest_table *table, struct digest_summary *summary) {
    while (summary->slow_run_count > 0) drop_oldest_slow_run(table, summary);
    for (uint32_t i = 0; i < summary->mark_count; i++) mark_free(table, summary->marks[i]);
    latency_clear(&summary->histogram, table->source);
    sample_free(table, &summary->sample);
    if (summary->digest != NULL) summary->digest->summary = NULL;
    digest_release(summary->digest);
    if (summary->quota.account != NULL) quota_holder_close(&summary->quota);
    *summary = (struct digest_summary){0};
}

static void summary_clear_histogram(struct digest_table *table, struct digest_summary *summary) {
    latency_clear(&summary->histogram, table->source);
    for (uint32_t i = 0; i < summary->mark_count; i++) summary->marks[i]->histogram_size = 0;
}

void digest_table_reset(struct digest_table *table, enum digest_table_part part) {
    switch (part) {
    case DIGEST_SUMMARIES:
        for (; table->summary_count > 0; table->summary_count--) {
            struct digest_summary *summary = table->summaries[table->summary_count - 1];
            summary_clear(table, summary);
            table->source->give(table->source, summary, sizeof *summary);
        }
        summary_clear(table, &table->overflow);
        return;
    case DIGEST_HISTOGRAMS:
        for (uint32_t i = 0; i < table->summary_count; i++)
            summary_clear_histogram(table, table->summaries[i]);
        summary_clear_histogram(table, &table->overflow);
        return;
    case DIGEST_INSTRUMENTS:
        memset(table->instruments, 0, sizeof table->instruments);
        latency_clear(&table->histogram, table->source);
        return;
    case DIGEST_GLOBAL_HISTOGRAM: latency_clear(&table->histogram, table->source); return;
    }
}

struct digest_table *digest_table_open(struct arena *arena, struct chunk_source *source,
                                       uint64_t seed) {
    struct digest_table *table = arena_new(arena, struct digest_table);
    table->source = source;
    table->summaries = arena_alloc(arena, DIGESTS_MAX * sizeof(struct digest_summary *));
    slice_map_open(&table->digests, source, seed);
    list_open(&table->slow_runs);
    latency_scale_open(&table->scale);
    return table;
}

void digest_table_close(struct digest_table *table) {
    digest_table_reset(table, DIGEST_SUMMARIES);
    digest_table_reset(table, DIGEST_GLOBAL_HISTOGRAM);
    CHECK(table->digests.count == 0); /* DIGEST-TABLE-2 */
    slice_map_close(&table->digests);
}

const struct latency_scale *digest_table_scale(const struct digest_table *table) {
    return &table->scale;
}

uint64_t digest_table_lost_count(const struct digest_table *table) { return table->lost_count; }

/* ---- reports ---- */

static void advice_encode(const struct shard_advice_list *list, struct buffer *out) {
    buffer_append_varint(out, list->count);
    for (uint32_t i = 0; i < list->count; i++) {
        const struct shard_advice *advice = &list->items[i];
        const uint64_t numbers[] = {advice->table_id, advice->schema_version, advice->place,
                                    advice->part_count, advice->kind};
        statement_numbers_encode(numbers, ARRAY_COUNT(numbers), out);
    }
}

static void advice_decode(struct reader *reader, struct shard_advice_list *list_out) {
    const uint64_t count = reader_varint(reader);
    if (count > SHARD_ADVICE_COUNT_MAX) reader_fail(reader);
    for (list_out->count = 0; list_out->count < count && !reader->failed; list_out->count++) {
        uint64_t numbers[5];
        statement_numbers_decode(reader, numbers, ARRAY_COUNT(numbers));
        list_out->items[list_out->count] =
            (struct shard_advice){numbers[0], numbers[1], (uint16_t)numbers[2],
                                  (uint16_t)numbers[3], (uint8_t)numbers[4]};
    }
}

static void report_encode(const struct digest_report *report, struct buffer *out) {
    const struct digest_sample *sample = &report->sample;
    const uint64_t numbers[] = {report->first_seen_wall_us, report->last_seen_wall_us,
                                sample->seen_wall_us, sample->duration_ns, sample->is_complete};
    const struct slice texts[] = {report->name, report->database, report->text, report->histogram,
                                  sample->text};
    statement_numbers_encode(numbers, ARRAY_COUNT(numbers), out);
    totals_encode(&report->totals, out);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) buffer_append_sized(out, texts[i]);
    advice_encode(&report->advice, out);
}

void digest_report_decode(struct reader *reader, struct digest_report *report_out) {
    uint64_t numbers[5];
    statement_numbers_decode(reader, numbers, ARRAY_COUNT(numbers));
    *report_out = (struct digest_report){.first_seen_wall_us = numbers[0],
                                         .last_seen_wall_us = numbers[1],
                                         .sample = {.seen_wall_us = numbers[2],
                                                    .duration_ns = numbers[3],
                                                    .is_complete = numbers[4] != 0}};
    report_out->totals = totals_decode(reader);
    struct slice *const texts[] = {&report_out->name, &report_out->database, &report_out->text,
                                   &report_out->histogram, &report_out->sample.text};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) *texts[i] = reader_slice(reader);
    advice_decode(reader, &report_out->advice);
}

/* Appends the summary's report, unless it has no statement in the period. */
static void summary_report(const struct digest_summary *summary, const struct digest_page *page,
                           struct buffer *histogram, struct buffer *out) {
    const struct mark *mark = mark_since(summary, page->since_wall_us);
    const struct statement_digest *digest = summary->digest;
    if (mark == NULL) return;
    struct digest_report report = {.totals = summary->totals,
                                   .first_seen_wall_us = summary->first_seen_wall_us,
                                   .last_seen_wall_us = summary->last_seen_wall_us,
                                   .sample = summary->sample};
    struct slice earlier = SLICE_EMPTY;
    if (page->since_wall_us != 0) {
        totals_subtract(&report.totals, mark);
        earlier = slice_of(mark->bytes + mark->totals_size, mark->histogram_size);
    }
    if (digest != NULL) {
        report.name = slice_of(digest->hash, sizeof digest->hash);
        report.database = digest->database;
        if (page->wishes & DIGEST_WITH_TEXT) report.text = digest->text;
        if (page->wishes & DIGEST_WITH_ADVICE) report.advice = digest->advice;
    }
    if ((page->wishes & DIGEST_WITH_SAMPLE) == 0) report.sample.text = SLICE_EMPTY;
    histogram->size = 0;
    if (page->wishes & DIGEST_WITH_HISTOGRAM)
        latency_encode(&summary->histogram, earlier, histogram);
    report.histogram = buffer_slice(histogram);
    report_encode(&report, out);
}

uint64_t digest_table_report(const struct digest_table *table, const struct digest_page *page,
                             struct buffer *out) {
    struct buffer histogram = buffer_of(out->arena);
    if (page->cursor == 0) summary_report(&table->overflow, page, &histogram, out);
    for (uint64_t i = page->cursor; i < table->summary_count; i++) {
        summary_report(table->summaries[i], page, &histogram, out);
        if (out->size >= page->bytes_max) return i + 1;
    }
    return 0;
}

uint64_t digest_table_report_slow_runs(const struct digest_table *table,
                                       const struct digest_page *page, struct buffer *out) {
    LIST_EACH(link, &table->slow_runs) {
        const struct slow_run *run = CONTAINER_OF(link, struct slow_run, link);
        if (run->serial <= page->cursor) continue;
        buffer_append(out, slice_of(run->bytes, run->size));
        if (out->size >= page->bytes_max) return run->serial;
    }
    return 0;
}

void digest_table_report_instruments(const struct digest_table *table, struct buffer *out) {
    for (uint32_t i = 0; i < STATEMENT_INSTRUMENT_COUNT; i++) {
        if (table->instruments[i].calls == 0) continue;
        const struct digest_report report = {.name = statement_instrument_name(i, out->arena),
                                             .totals = table->instruments[i]};
        report_encode(&report, out);
    }
}

void digest_table_encode_histogram(const struct digest_table *table, struct buffer *out) {
    latency_encode(&table->histogram, SLICE_EMPTY, out);
}
