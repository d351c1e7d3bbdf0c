/* sim/ddl_client.h: SQL clients that run DDL and LOCK TABLES beside open transactions, while SQL
 * daemons are paused until they are declared dead (sim/daemon_pause.h). They check V4 and V5.
 *
 *   readings  One client adds a CHECK, a foreign key, a unique index or a trigger, and drops it
 *             again. The clients of the other daemon insert rows that break all four, in
 *             statements that sleep between planning and writing.
 *   tally     One number. Clients increment it under a row lock, or under LOCK TABLES with a plain
 *             read. Others copy the table with ALTER TABLE.
 *   pairs     Transactions insert two rows with a pause in between. Others truncate the table.
 *
 *   (DDL-CLIENT-1) While a constraint or trigger is in force, no row breaks it.
 *   (DDL-CLIENT-2) The tally is at least the number of increments that were acknowledged.
 *   (DDL-CLIENT-3) The tally does not change under LOCK TABLES .. READ, or under FLUSH TABLES WITH
 *       READ LOCK, if UNLOCK TABLES succeeds.
 *   (DDL-CLIENT-4) The number of rows in `pairs` is even.
 */
#ifndef SIM_DDL_CLIENT_H
#define SIM_DDL_CLIENT_H

#include "sim/sql_client.h"

/* Each SQL daemon has one client of each role. */
enum ddl_role { DDL_ROLE_RULES, DDL_ROLE_TRANSACTIONS, DDL_ROLE_LOCKS, DDL_ROLE_COUNT };

struct ddl_history {
    uint64_t increment_count; /* that were acknowledged */
    uint64_t lock_count;      /* LOCK TABLES and FLUSH TABLES WITH READ LOCK that were granted */
    uint32_t rule_count;      /* rules that were added */
    bool has_rule;            /* from the end of its ADD to the end of its DROP */
    /* The client that breaks rules, while it is in an INSERT. Valid while its daemon runs. */
    const struct sql_client *inserter;
    uint64_t insert_since_us;
    uint32_t row_count; /* ids that were given out */
};

struct ddl_client {
    struct sql_client sql_client;
    struct ddl_history *history;
    enum ddl_role role;
};

/* The client of DDL_ROLE_RULES changes the rules if options->common.makes_tables is set, and
 * otherwise tries to break them. */
void ddl_client_open(struct ddl_client *client, const struct sql_client_options *options,
                     struct ddl_history *history, enum ddl_role role);

#endif
