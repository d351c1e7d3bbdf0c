/* sim/workload/rebuild_client.h: SQL clients that write to a table while others rebuild it online
 * (V10).
 *
 * Each SQL daemon has one client that changes the type of a column, the primary key or the
 * partitioning of the table `items`. Its other clients each own some ids. They lock, check and
 * change those rows, and sometimes write a row that does not fit the next definition.
 *
 *   (REBUILD-CLIENT-1) A transaction that commits has read what the owner's last acknowledged
 *       transaction left, unless a commit was in doubt in between.
 *   (REBUILD-CLIENT-2) No write and no locking read fails with ER_TABLE_DEF_CHANGED (1412).
 *   (REBUILD-CLIENT-3) Once a rebuild has added a foreign key to `codes`, every item has its
 * parent. */
#ifndef SIM_WORKLOAD_REBUILD_CLIENT_H
#define SIM_WORKLOAD_REBUILD_CLIENT_H

#include "sim/workload/sql_client.h"

#define REBUILD_SQL_NODES    2
#define REBUILD_CLIENT_COUNT 3 /* For each SQL daemon. The first one runs the ALTERs. */
#define REBUILD_OWNED_IDS    6
#define REBUILD_IDS          (REBUILD_SQL_NODES * (REBUILD_CLIENT_COUNT - 1) * REBUILD_OWNED_IDS)

struct rebuild_row {
    enum { REBUILD_ROW_ABSENT, REBUILD_ROW_PRESENT, REBUILD_ROW_IN_DOUBT } state;
    int64_t code, n;
};
struct rebuild_history {
    struct rebuild_row rows[REBUILD_IDS];
};

struct rebuild_client {
    struct sql_client sql_client;
    struct rebuild_history *history;
    uint32_t place; /* The client's position among those of its SQL daemon. */
    uint32_t first_id;
};

/* `number` counts the clients of all SQL daemons, one daemon after the other. */
void rebuild_client_open(struct rebuild_client *client, const struct sql_client_options *options,
                         struct rebuild_history *history, uint32_t number);

#endif
