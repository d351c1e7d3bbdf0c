/* tool/compare/pause.h: holds back a server's commits for a moment, in which snapshots begin. */
#ifndef TOOL_COMPARE_PAUSE_H
#define TOOL_COMPARE_PAUSE_H

#include "tool/link/query.h"

enum { PAUSE_MS_DEFAULT = 500 };
/* Returns the definition of the option --max-pause. */
struct setting pause_setting(uint64_t *value);

/* A series of attempts. The caller sets the first three fields, and zeroes the others. */
struct pause {
    struct query_link *link;
    uint64_t duration_us_max;
    uint64_t until_us; /* No attempt begins after this time of the monotonic clock. */
    uint64_t began_us, rests_until_us;
};
/* Waits for a good moment, and takes the lock. Returns false after printing a message. */
bool pause_begin(struct pause *pause);
/* Lets the commits go on. Returns `outcome`, the result of the work in the pause, if the lock has
 * lasted. Otherwise it connects again and returns BUSY, or INVALID after printing a message. */
MUST_USE enum status pause_end(struct pause *pause, enum status outcome);

#endif
