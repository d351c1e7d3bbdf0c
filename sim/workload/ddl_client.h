/* sim/workload/ddl_client.h: SQL clients that run DDL and LOCK TABLES beside open transactions.
 *
 * These clients check rules V4 and V5, while a SQL daemon is paused until it is declared dead
 * (sim/fault/daemon_pause.h). In their code, a "rule" is a CHECK constraint, a foreign key, a
 * unique index or a trigger. They use three tables:
 *
 *     readings  One client adds a rule and drops it again. A client of the other daemon inserts
 *               rows that violate every rule, and sleeps between planning and writing.
 *     tally     Clients increment its single number under a row lock or under LOCK TABLES, while
 *               others copy the table with ALTER TABLE.
 *     pairs     Transactions insert two rows with a pause in between, while others run TRUNCATE.
 *
 *   (DDL-CLIENT-1) While a constraint or trigger is in force, no row violates it.
 *   (DDL-CLIENT-2) The tally is at least the number of acknowledged increments.
 *   (DDL-CLIENT-3) The tally does not change under LOCK TABLES .. READ or FLUSH TABLES WITH READ
 *       LOCK, provided that UNLOCK TABLES succeeds.
 *   (DDL-CLIENT-4) The number of rows in `pairs` is even.
 *   (DDL-CLIENT-5) A TRUNCATE that shows as waiting for LOCK TABLES runs before the first statement
 *       after UNLOCK TABLES, unless it fails or a third session requests a lock meanwhile.
 */
#ifndef SIM_WORKLOAD_DDL_CLIENT_H
#define SIM_WORKLOAD_DDL_CLIENT_H

#include "sim/workload/sql_client.h"

/* Each SQL daemon has one client of each role. */
enum ddl_role { DDL_ROLE_RULES, DDL_ROLE_TRANSACTIONS, DDL_ROLE_LOCKS, DDL_ROLE_COUNT };

struct ddl_history {
    uint64_t increment_count; /* Acknowledged increments of the counter in the table `tally`. */
    uint64_t lock_count; /* Successful LOCK TABLES and FLUSH TABLES WITH READ LOCK statements. */
    uint32_t rule_count; /* Constraints and triggers that were added. */
    /* True from the end of the statement that adds a constraint or trigger to the end of the one
     * that drops it. */
    bool has_rule;
    /* The client that is inserting a row which violates the constraints, or NULL. The pointer is
     * valid only while that client's SQL daemon is running. */
    const struct sql_client *inserter;
    uint64_t insert_since_us;
    uint32_t row_count; /* The number of row ids used so far. */
    /* The actions of DDL_ROLE_LOCKS. One that a crash has interrupted never ends. */
    uint64_t begun_count, ended_count;
    uint64_t overtaken; /* The number of the last action that was an overtaken TRUNCATE, or 0. */
};

struct ddl_client {
    struct sql_client sql_client;
    struct ddl_history *history;
    enum ddl_role role;
};

/* Starts a DDL client. A client with DDL_ROLE_RULES adds and drops constraints and triggers if
 * options->common.makes_tables is set. Otherwise it tries to violate them. */
void ddl_client_open(struct ddl_client *client, const struct sql_client_options *options,
                     struct ddl_history *history, enum ddl_role role);

#endif
