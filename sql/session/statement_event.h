/* statement_event.h: one run of a statement, as SQL daemons send it to each other for tables. */
#ifndef SQL_SESSION_STATEMENT_EVENT_H
#define SQL_SESSION_STATEMENT_EVENT_H

#include "sql/session/statement_record.h"
#include "sql/session/tally.h"

/* MySQL's instruments of statements. The kinds of SQL text come first, as in enum tally, and
 * TALLY_COUNT stands for text that could not be parsed. The other origins follow. */
#define STATEMENT_INSTRUMENT_COUNT (TALLY_COUNT + STATEMENT_ORIGIN_COUNT - STATEMENT_QUERY)
uint32_t statement_instrument_of(const struct statement_record *record);
/* Returns a name such as "statement/sql/select". */
struct slice statement_instrument_name(uint32_t instrument, struct arena *arena);

struct statement_event {
    uint64_t connection_id, event_id;
    struct statement_record record; /* Decoding sets neither its digest nor its origin. */
    bool is_running;
    bool is_complete; /* `text` is the whole SQL statement. */
    struct slice instrument, user, host, database, text, digest_hash, digest_text;
    struct slice sqlstate, message;
    struct slice waits; /* The longest named waits with their times, for people to read. */
};
void statement_event_encode(const struct statement_event *event, struct buffer *out);
/* The event borrows the reader's bytes. The caller checks reader->failed. */
void statement_event_decode(struct reader *reader, struct statement_event *event_out);

/* Appends numbers as varints after their count. A reader that expects fewer skips the rest, and one
 * that expects more gets zeros, so that two releases understand each other. */
void statement_numbers_encode(const uint64_t *numbers, size_t count, struct buffer *out);
void statement_numbers_decode(struct reader *reader, uint64_t *numbers_out, size_t count);

#endif
