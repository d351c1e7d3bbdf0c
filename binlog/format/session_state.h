/* session_state.h: the settings under which a replica evaluates the expressions of a table (S4b).
 *
 * A MySQL replica computes generated columns and CHECK constraints again, with the settings in the
 * transaction's BEGIN event. They travel to the stream node in this form:
 *
 *   | sql_mode: u64 | lc_time_names: u16 | the name of the time zone |
 */
#ifndef BINLOG_FORMAT_SESSION_STATE_H
#define BINLOG_FORMAT_SESSION_STATE_H

#include "base/arena.h"

struct session_state {
    uint64_t sql_mode;
    uint16_t time_names;    /* MySQL's number of the locale */
    struct slice time_zone; /* empty if no expression depends on it */
};

void session_state_encode(const struct session_state *state, struct buffer *out);
/* Accepts any bytes, from which the result borrows. No bytes give a state that is all zero. */
struct session_state session_state_decode(struct slice bytes);

#endif
