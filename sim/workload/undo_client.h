/* sim/workload/undo_client.h: clients that take back transactions and drops (H4, H5).
 *
 * One client updates, deletes and inserts rows of the table `marks` in a risky transaction, and
 * undoes it. Others increment a counter in single rows, one of which that transaction changes too.
 * Another client fills tables, drops them, and brings them back.
 *
 *   (UNDO-CLIENT-1) An undo that succeeds restores all rows of its transaction. With SKIP CONFLICTS
 *       it may leave out only those that another client writes.
 *   (UNDO-CLIENT-2) An undo takes back no increment of another client.
 *   (UNDO-CLIENT-3) A table that comes back has all its rows, and its unique index finds them.
 */
#ifndef SIM_WORKLOAD_UNDO_CLIENT_H
#define SIM_WORKLOAD_UNDO_CLIENT_H

#include "sim/workload/sql_client.h"

#define UNDO_MARK_COUNT   16
#define UNDO_CLIENT_COUNT 3 /* on each SQL daemon */

enum undo_role { UNDO_OF_ROWS, UNDO_OF_DROPS, UNDO_COUNTER };

struct undo_history {
    uint32_t increment_counts[UNDO_MARK_COUNT]; /* The acknowledged increments of each row. */
    uint32_t table_count;                       /* The tables that were created to be dropped. */
    bool has_marks;
};

struct undo_client {
    struct sql_client sql_client;
    struct undo_history *history;
    enum undo_role role;
    /* The value of increment_counts when the current check began. */
    uint32_t least_counts[UNDO_MARK_COUNT];
};

/* Only one client of a cluster may have the role UNDO_OF_ROWS. */
void undo_client_open(struct undo_client *client, const struct sql_client_options *options,
                      struct undo_history *history, enum undo_role role);

#endif
