/* statement_pages.h: collects the statistics of statements from all SQL daemons, page by page.
 *
 * A daemon may have megabytes of them. Pages bound each reply, and the time for which a daemon's
 * other sessions wait while it is built. The pages of one daemon are not from one instant.
 */
#ifndef SQL_CATALOG_MONITOR_STATEMENT_PAGES_H
#define SQL_CATALOG_MONITOR_STATEMENT_PAGES_H

#include "sql/catalog/info_schema.h"
#include "sql/session/digest_table.h"

struct sql_server;

/* SQL daemons send each other these numbers. */
enum statement_subject {
    SUBJECT_DIGESTS = 1,       /* The items are of struct digest_report. */
    SUBJECT_DIGEST_HISTOGRAMS, /* The same items, but a reset keeps the digests. */
    SUBJECT_INSTRUMENTS,       /* The items are of struct digest_report. */
    SUBJECT_HISTOGRAM,         /* A page is an encoded histogram (sql/session/latency.h). */
    SUBJECT_CURRENT,           /* The items of this and the rest are of struct statement_event. */
    SUBJECT_RECENT,
    SUBJECT_SLOW_RUNS,
};

struct statement_request {
    enum statement_subject subject;
    uint32_t wishes;        /* As in struct digest_page. */
    uint64_t since_wall_us; /* As in struct digest_page. */
    /* Receives each page, which is valid only during the call. It may suspend the fiber. */
    enum status (*on_page)(void *context, struct slice page);
    void *context;
};
/* Suspends the fiber, and warns if a daemon does not answer. */
MUST_USE enum status statement_pages_collect(struct session *session,
                                             const struct statement_request *request);
/* Resets the subject on all daemons, for TRUNCATE TABLE. It warns in the same way. */
MUST_USE enum status statement_pages_reset(struct session *session, enum statement_subject subject);

/* These answer SQL_PEER_STATEMENTS and SQL_PEER_RESET_STATEMENTS. */
MUST_USE enum status statement_pages_answer(const struct sql_server *server,
                                            struct reader *question, struct buffer *out);
MUST_USE enum status statement_pages_answer_reset(struct sql_server *server,
                                                  struct reader *question);

/* ---- for the generators of rows ---- */

/* Adds a client's text, with '?' for each byte that is not text, or NULL if the text is empty. */
void statement_table_text(struct info_row *row, struct slice text);
/* Adds the columns from ERRORS to NO_GOOD_INDEX_USED, which are the same in sums and in events. */
void statement_table_counts(struct info_row *row, const uint64_t counts[STATEMENT_COUNT_END]);
/* Works like info_emit, but drops a row that the query's conditions exclude, because the rows of a
 * virtual table are stored before they are filtered. */
MUST_USE enum status statement_table_emit(struct info_row *row);

#endif
