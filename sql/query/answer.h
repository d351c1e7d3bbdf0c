/* answer.h: the reply to a statement, and the result sinks that record or convert rows. */
#ifndef SQL_QUERY_ANSWER_H
#define SQL_QUERY_ANSWER_H

#include "sql/session/session.h"

/* Ends the statement's reply: an error if `status` is not OK, otherwise an OK packet or the end of
 * the result set (SQL-QUERY-1). */
void answer_send(struct session *session, enum status status);
/* answer_columns and answer_row send a result set that a statement handler builds itself, without a
 * plan. */
void answer_columns(struct session *session, const struct result_column *columns, uint32_t count);
MUST_USE enum status answer_row(struct session *session, const struct value *values,
                                uint32_t count);

/* A result sink that copies the columns and rows into an arena instead of sending them. */
struct recorder {
    struct result_sink sink;
    struct arena *arena;
    const struct result_column *columns;
    uint32_t column_count;
    struct value **rows;
    uint64_t row_count, row_capacity, row_max;
    uint8_t is_over; /* More than row_max rows arrived, and the excess was discarded. */
};
void recorder_open(struct recorder *recorder, struct arena *arena, uint64_t row_max);

/* ---- session state tracking (track.c) ---- */

void tracking_open(struct session *session);
/* Adds any change of the transaction's state to the reply, if the client tracks that state. */
void track_transaction(struct session *session);

/* ---- conversion of results to the client's character set (charset_sink.c) ---- */

void charset_sink_open(struct session *session);
void charset_sink_close(struct session *session);
/* Returns the session's result sink that converts to the client's character set. From now on it
 * forwards the converted results to `client`. */
struct result_sink *charset_sink_for(struct session *session, struct result_sink *client);
/* Prepares the converting sink for rows of these columns. A cursor needs this call, because it
 * sends rows without describing their columns again. The columns are borrowed. */
void charset_sink_expect(struct session *session, const struct result_column *columns,
                         uint32_t count);
/* Returns the column descriptions with names and collations converted for the client. The result is
 * `columns` itself if nothing changes, and otherwise a copy in `arena`. */
const struct result_column *charset_sink_describe(const struct session *session,
                                                  const struct result_column *columns,
                                                  uint32_t count, struct arena *arena);

#endif
