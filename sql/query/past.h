/* past.h: AS OF TIMESTAMP, PURGE HISTORY and the window of the history (H1, H3).
 *
 * All functions leave their errors in the diagnostics.
 */
#ifndef SQL_QUERY_PAST_H
#define SQL_QUERY_PAST_H

#include "cluster/past.h"
#include "sql/catalog/catalog.h"

/* Open the point that serves a moment, or a given point. It stays open until the statement ends. */
MUST_USE enum status past_open_moment(struct session *session, const struct ast_expr *moment,
                                      const struct past **past_out);
MUST_USE enum status past_open_point(struct session *session, const struct past_point *point,
                                     const struct past **past_out);
/* Closes all but the first `kept_count` of session->pasts. */
void past_close_later(struct session *session, uint32_t kept_count);
/* Reports a status of cluster/past.h. */
MUST_USE enum status past_refuse(struct session *session, enum status status);
/* Requires SELECT and DROP on a table of the past, under its name of that time and its present one.
 * `past` may be NULL if the caller refuses a dropped table anyway. */
MUST_USE enum status past_authorize(struct session *session, const struct past *past,
                                    const struct table_definition *table);
/* Returns a time of day as a DATETIME(6) of the session's time zone, in the frame's arena. */
const char *past_time_text(struct session *session, uint64_t time_us);

/* Lets the binder read the past, and makes it do so in a transaction AS OF TIMESTAMP. The result
 * lives in the frame's arena. */
struct catalog *past_catalog_open(struct session *session, struct arena *plan_arena);
/* Refuses a statement that would write or lock rows of the past. */
MUST_USE enum status past_check_reads_only(struct session *session,
                                           const struct bound_statement *bound);

MUST_USE enum status past_purge_run(struct session *session, const struct ast_statement *statement);
/* Stores a value of tessera_history_seconds for the whole cluster. */
MUST_USE enum status past_set_window(struct session *session, const struct value *given);

#endif
