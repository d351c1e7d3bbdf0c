/* tool/link/progress_link.h: shows a command's progress in the table tessera.operations.
 *
 * The reports use a connection of their own, so the row disappears when the command ends or dies.
 * They are optional: the command goes on if no SQL daemon takes them.
 */
#ifndef TOOL_LINK_PROGRESS_LINK_H
#define TOOL_LINK_PROGRESS_LINK_H

#include "tool/link/sql_link.h"

/* The caller sets the fields up to `done_before`, and zeroes the others. */
struct progress_link {
    const struct sql_servers *servers;
    const char *kind, *target, *step, *unit; /* Such as "restore", an id, "loading" and "files". */
    uint64_t began_us;                       /* by clock_monotonic_us */
    uint64_t done_before; /* The work of an earlier run, which does not count for the rate. */
    struct sql_link link;
    uint32_t server; /* The number of attempts to connect. */
    bool is_refused;
};

/* Sends a report, with a statement in `arena`. Returns false after printing a message if an
 * administrator has cancelled the operation with KILL QUERY. */
bool progress_link_report(struct progress_link *progress, uint64_t done, uint64_t total,
                          struct arena *arena);
/* Reports whether the work has succeeded, for the console's history, and closes the connection. */
void progress_link_close(struct progress_link *progress, enum status outcome);

#endif
