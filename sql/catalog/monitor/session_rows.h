/* session_rows.h: rows about the sessions of all SQL daemons.
 *
 * Each daemon lists its own sessions for one subject, and the reader combines the lists. A row
 * carries its number of values, so a later release may append values to the rows of a subject.
 */
#ifndef SQL_CATALOG_MONITOR_SESSION_ROWS_H
#define SQL_CATALOG_MONITOR_SESSION_ROWS_H

#include "sql/catalog/info_schema.h"
#include "sql/catalog/sql_peer.h"

/* The daemons send these numbers to each other. */
enum session_subject {
    SUBJECT_TRANSACTIONS, /* open_transactions.c */
    SUBJECT_DEADLOCKS,    /* deadlock_log.c */
    SUBJECT_THREADS,      /* threads.c, like the following two */
    SUBJECT_ATTRIBUTES,
    SUBJECT_VARIABLES,
    SUBJECT_CONNECTION_COUNTS, /* connection_counts.c */
    SUBJECT_COUNT
};

/* A daemon's list, while it is being built. */
struct session_list {
    struct sql_server *server;
    struct viewer viewer;
    struct buffer *out;
    bool is_cut;
};
/* Returns false, and marks the list as cut, if it has reached its size limit. */
bool session_list_has_room(struct session_list *list);
void session_row_encode(const struct value *values, uint32_t count, struct buffer *out);

/* These functions list one subject each. */
void open_transactions_list(struct session_list *list);
void deadlock_log_list(struct session_list *list);
void threads_list(struct session_list *list);
void connect_attributes_list(struct session_list *list);
void user_variables_list(struct session_list *list);
void connection_counts_list(struct session_list *list);

/* Builds this daemon's reply to SQL_PEER_SESSION_ROWS. Returns UNSUPPORTED for an unknown subject.
 */
MUST_USE enum status session_rows_answer(struct sql_server *server, struct reader *question,
                                         struct buffer *out);

struct session_rows_query {
    enum session_subject subject;
    uint32_t width; /* The values of each row. Those that a daemon has not sent are NULL. */
    struct viewer viewer;
};
struct session_rows {
    const struct value **items;
    uint32_t count;
    /* The incarnations of the daemons that have sent a complete list. */
    uint32_t *incarnations;
    uint32_t incarnation_count;
};
/* Collects the rows of all daemons in the frame's arena, and suspends the fiber for that. It adds a
 * warning if rows are missing. Returns OK or CANCELLED. */
MUST_USE enum status session_rows_collect(struct session *session,
                                          const struct session_rows_query *query,
                                          struct session_rows *rows_out);

/* Returns a value for a row, which is NULL if the text is empty. */
struct value session_row_text(struct slice text);
/* Returns a number that another daemon has sent, or 0 if the value is no number. */
static inline uint64_t session_row_number(const struct value *value) {
    return value->kind == VALUE_UINT ? value->u : 0;
}

#endif
