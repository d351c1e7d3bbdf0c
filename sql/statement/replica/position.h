/* position.h: a place in the binlog of a source, which is the progress of a channel that does not
 * rely on GTIDs (A1). */
#ifndef SQL_STATEMENT_REPLICA_POSITION_H
#define SQL_STATEMENT_REPLICA_POSITION_H

#include "binlog/format/event.h"
#include "sql/catalog/replica_state.h"

#define POSITION_FILE_BYTES_MAX 255

struct source_position {
    char file[POSITION_FILE_BYTES_MAX + 1]; /* An empty name means the source's oldest file. */
    uint64_t offset;
    uint64_t skip_count; /* The events from here on that sql_replica_skip_counter leaves out. */
};

/* Cuts a longer name, and moves an offset before the first event to that event. */
struct source_position position_of(struct slice file, uint64_t offset);
/* Returns whether the name has the form of a binlog file's, which ends with a dot and a number. */
bool position_is_file(struct slice file);
bool position_equal(const struct source_position *a, const struct source_position *b);
bool position_has_reached(const struct source_position *position,
                          const struct source_position *goal);
/* Moves the position to the end of the next event that the source has sent. */
void position_advance(struct source_position *position, const struct binlog_event *event);

/* Returns the name of a channel's entry. A channel follows by position exactly if it has that
 * entry. */
struct slice position_entry_name(struct slice channel, struct arena *arena);
struct slice position_encode(const struct source_position *position, struct arena *arena);
/* Empty or malformed bytes give the beginning of the binlog. */
struct source_position position_decode(struct slice bytes);

#endif
