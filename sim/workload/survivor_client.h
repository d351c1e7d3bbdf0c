/* sim/workload/survivor_client.h: checks the rows that survive the loss of a node group (R15).
 *
 * Each transaction adds 1 to all rows of a table with a unique index. After the loss:
 *
 *   (SURVIVOR-CLIENT-1) Some rows are left, and all have the same value. It lacks at most the last
 *       acknowledged transaction, which a lost shard may have left undecided.
 *   (SURVIVOR-CLIENT-2) The index finds exactly those rows, and accepts none of their keys again.
 *   (SURVIVOR-CLIENT-3) After a rebuild, the lost rows can be inserted again.
 *   (SURVIVOR-CLIENT-4) Every acknowledged dictionary change is left, and a table whose ALTER
 *       was interrupted can be used (R16).
 *   (SURVIVOR-CLIENT-5) New AUTO_INCREMENT values and row ids exceed those of the surviving rows.
 *   (SURVIVOR-CLIENT-6) No dropped account can log in, even if the survivors missed the DROP USER.
 */
#ifndef SIM_WORKLOAD_SURVIVOR_CLIENT_H
#define SIM_WORKLOAD_SURVIVOR_CLIENT_H

#include "sim/workload/sql_client.h"

enum survivor_stage {
    SURVIVOR_WRITES,
    SURVIVOR_DEFINES,
    SURVIVOR_REVOKES,
    SURVIVOR_LOGS_IN, /* It checks only the accounts. */
    SURVIVOR_CHECKS,
    SURVIVOR_REPAIRS
};

/* sim/fault/lost_group.c directs the client through the first three fields. */
struct survivor_history {
    bool is_wanted;
    enum survivor_stage stage;
    uint32_t turn_count; /* The turns of this stage that have succeeded. */
    bool has_table, is_repaired;
    uint32_t open_xid;       /* The name of an XA branch that may still be prepared, or 0. */
    uint32_t database_count; /* The databases kept1, kept2 and so on have been created. */
    uint32_t dropped_count;  /* The accounts u0, u1 and so on have been dropped. */
    int64_t acknowledged_count;
};

struct survivor_client {
    struct sql_client sql_client;
    struct survivor_history *history;
};

/* The caller sets client->history first. */
void survivor_client_open(struct survivor_client *client, struct sql_client_options options);

#endif
