/* digest_table.h: a SQL daemon's statistics of finished statements, by digest and by instrument.
 *
 *   (DIGEST-TABLE-1) At most DIGESTS_MAX digests have a summary. As in MySQL, the statements of all
 *       others count in one overflow summary, until TRUNCATE TABLE makes room. A summary is charged
 *       to the account whose statement has created it, so one account cannot fill the table.
 *   (DIGEST-TABLE-2) A digest lives while a summary, a plan, a prepared statement, the workload log
 *       or a session's recent statement uses it. No two digests have the same database and text.
 *   (DIGEST-TABLE-3) The statistics of a period are the difference between the summary and a mark,
 *       which is a copy of it from the start of that period. A statement thus updates one set of
 *       counters, however many periods there are.
 */
#ifndef SQL_SESSION_DIGEST_TABLE_H
#define SQL_SESSION_DIGEST_TABLE_H

#include "sql/parse/statement_digest.h"
#include "sql/plan/shard_advice.h"
#include "sql/session/latency.h"
#include "sql/session/statement_event.h"

#define DIGESTS_MAX 10000 /* performance_schema_digests_size */

struct digest_table;
struct digest_summary;
struct quota_holder;
struct workload_entry;

/* The statements with one digest text and one default database. */
struct statement_digest {
    struct digest_table *table;
    struct digest_summary *summary;  /* NULL if it has none (DIGEST-TABLE-1). */
    struct workload_entry *workload; /* Its entries in the open interval of workload_log.h. */
    uint32_t use_count;
    enum tally tally;
    struct slice database, text;
    char hash[STATEMENT_DIGEST_HASH_CHARS]; /* It has no terminating NUL. */
    struct shard_advice_list advice;        /* From the runs that have used several shards. */
};

struct digest_table *digest_table_open(struct arena *arena, struct chunk_source *source,
                                       uint64_t seed);
/* All other uses of digests must have been released. */
void digest_table_close(struct digest_table *table);
const struct latency_scale *digest_table_scale(const struct digest_table *table);
/* Returns the number of statements that went to the overflow summary. */
uint64_t digest_table_lost_count(const struct digest_table *table);

/* Finds or makes a digest, and returns it with one more use. `scratch` is used briefly. */
struct statement_digest *digest_acquire(struct digest_table *table, struct slice database,
                                        struct slice text, struct arena *scratch);
/* This is the slow path of digest_release. */
void digest_free(struct statement_digest *digest);
/* Ends one use. `digest` may be NULL. */
static inline void digest_release(struct statement_digest *digest) {
    if (digest != NULL && --digest->use_count == 0) digest_free(digest);
}

/* Counts a finished statement of the session `payer`, which is NULL if no share applies. Returns
 * the statement's summary, or NULL if it has no digest. */
struct digest_summary *digest_table_add(struct digest_table *table,
                                        const struct quota_holder *payer,
                                        const struct statement_record *record, uint64_t wall_us);

struct digest_sample {
    struct slice text;
    uint64_t seen_wall_us, duration_ns;
    bool is_complete; /* The text is the whole SQL statement. */
};
/* Returns whether a run should replace the sample, because it was slower or the sample is old. */
bool digest_wants_sample(const struct digest_summary *summary, uint64_t duration_ns,
                         uint64_t wall_us);
/* Applies the same rule to the samples of two daemons. */
bool digest_sample_replaces(const struct digest_sample *sample, const struct digest_sample *other);
void digest_keep_sample(struct digest_table *table, struct digest_summary *summary,
                        const struct digest_sample *sample);
/* Keeps a copy of an encoded statement_event as one of the last slow runs of its summary. */
void digest_keep_slow_run(struct digest_table *table, struct digest_summary *summary,
                          struct slice event);

enum digest_table_part {
    DIGEST_SUMMARIES, /* This includes their histograms, marks and slow runs. */
    DIGEST_HISTOGRAMS,
    DIGEST_INSTRUMENTS, /* This includes the global histogram. */
    DIGEST_GLOBAL_HISTOGRAM,
};
void digest_table_reset(struct digest_table *table, enum digest_table_part part);

/* ---- reports ---- */

/* The sums over several statements. All members are uint64_t, so that it can be encoded as an
 * array. */
struct statement_totals {
    uint64_t calls, ns;
    uint64_t ns_min, ns_max,
        memory_bytes_max; /* These cover all time, even in a period's report. */
    uint64_t counts[STATEMENT_COUNT_END];
};
void statement_totals_merge(struct statement_totals *sum, const struct statement_totals *more);

/* One summary, or the statements of one instrument. Unwanted slices are empty. */
struct digest_report {
    struct slice name; /* The digest's hash or the instrument. It is empty for the overflow. */
    struct slice database, text, histogram;
    struct statement_totals totals;
    uint64_t first_seen_wall_us, last_seen_wall_us;
    struct digest_sample sample;
    struct shard_advice_list advice;
};
/* The report borrows the reader's bytes. The caller checks reader->failed. */
void digest_report_decode(struct reader *reader, struct digest_report *report_out);

enum digest_period { DIGEST_ALL_TIME, DIGEST_LAST_MINUTES, DIGEST_LAST_HOUR };
/* Returns when a period that ends now begins, or 0 for all time. The last five minutes begin at a
 * whole minute, and the last hour at a multiple of ten minutes, so both are somewhat longer. */
uint64_t digest_period_start_us(enum digest_period period, uint64_t wall_us);

enum digest_wish {
    DIGEST_WITH_TEXT = 1,
    DIGEST_WITH_SAMPLE = 2,
    DIGEST_WITH_HISTOGRAM = 4,
    DIGEST_WITH_ADVICE = 8
};
struct digest_page {
    uint64_t cursor;        /* 0 for the first page. */
    uint64_t since_wall_us; /* A result of digest_period_start_us. */
    uint32_t wishes;        /* Bits of enum digest_wish. */
    size_t bytes_max;       /* The page ends after the item that passes this size. */
};
/* These append a page of reports, or of slow runs. They return the cursor of the next page, or 0
 * after the last. */
uint64_t digest_table_report(const struct digest_table *table, const struct digest_page *page,
                             struct buffer *out);
uint64_t digest_table_report_slow_runs(const struct digest_table *table,
                                       const struct digest_page *page, struct buffer *out);
/* Appends a report for each instrument that has been used. */
void digest_table_report_instruments(const struct digest_table *table, struct buffer *out);
void digest_table_encode_histogram(const struct digest_table *table, struct buffer *out);

#endif
