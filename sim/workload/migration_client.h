/* sim/workload/migration_client.h: SQL clients that run concurrent schema changes beside writers.
 *
 * Each of a few tables has a set of optional features: an index, a unique index, a CHECK
 * constraint, a foreign key, two added columns, a wider column type and a second name. Several
 * clients add and remove features at once, on the same table and on different ones, and often
 * several features in one statement. They also truncate the tables, and rename the column to which
 * the foreign keys refer. Writers meanwhile change rows, which they record in a ledger. They also
 * send slow statements that violate the constraints, and kill running changes.
 *
 * A client checks a table under LOCK TABLES .. READ, which waits for its schema change jobs.
 *
 *   (MIGRATION-CLIENT-1) An acknowledged statement has changed all of its features, and a refused
 *       one none. A statement with an unknown outcome has changed all or none.
 *   (MIGRATION-CLIENT-2) The rows equal the ledger. A TRUNCATE has removed all earlier rows or
 *       none.
 *   (MIGRATION-CLIENT-3) No row violates a constraint that the table has, and a foreign key names a
 *       column that its parent has.
 *   (MIGRATION-CLIENT-4) Every index has the rows of its table.
 */
#ifndef SIM_WORKLOAD_MIGRATION_CLIENT_H
#define SIM_WORKLOAD_MIGRATION_CLIENT_H

#include "sim/workload/sql_client.h"

#define MIGRATION_SQL_NODES 2
#define MIGRATION_CHANGERS  2 /* These two are numbers of clients in each SQL daemon. */
#define MIGRATION_CLIENTS   4
#define MIGRATION_TABLES    3
#define MIGRATION_ROWS_MAX  1000

enum migration_feature {
    MIGRATION_FEATURE_INDEX,
    MIGRATION_FEATURE_UNIQUE,
    MIGRATION_FEATURE_CHECK,
    MIGRATION_FEATURE_FOREIGN_KEY,
    MIGRATION_FEATURE_LAST_COLUMN,
    MIGRATION_FEATURE_INNER_COLUMN,
    MIGRATION_FEATURE_WIDE_TYPE,
    MIGRATION_FEATURE_RENAMED,
    MIGRATION_FEATURE_COUNT,
    /* Not a feature, but it has a bit in the same sets so that one TRUNCATE runs at a time. */
    MIGRATION_FEATURE_TRUNCATE = MIGRATION_FEATURE_COUNT,
};

enum row_fate {
    ROW_KEPT,
    ROW_DOOMED,   /* The row was written before a TRUNCATE whose outcome is not known yet. */
    ROW_UNCERTAIN /* A write of the row overlapped a TRUNCATE, so the row may be missing. */
};
/* A row of the ledger. The value 0 stands for a missing row. The two values differ while a write is
 * running, and forever if its outcome is unknown. */
struct migration_row {
    int32_t value, next_value;
    enum row_fate fate;
};

struct migration_table {
    uint32_t features; /* The set of features, without the effects of the open changes. */
    uint32_t row_count;
    struct migration_row rows[MIGRATION_ROWS_MAX];
};

/* A DDL statement that is running or whose outcome is unknown. No two have a feature in common. */
struct migration_change {
    uint32_t table;
    uint32_t features; /* The features that it adds or removes, or 0 if there is no statement. */
    /* The value of `doubt_count` with which its outcome became unknown, or 0 while it runs. */
    uint64_t doubt_number;
    uint64_t connection_id;
};

struct migration_history {
    struct migration_table tables[MIGRATION_TABLES];
    struct migration_change changes[MIGRATION_SQL_NODES * MIGRATION_CHANGERS];
    uint64_t doubt_count;
    uint64_t check_count;    /* Completed checks of a table. */
    uint64_t resolved_count; /* Statements with an unknown outcome that a check has resolved. */
    int32_t last_value;
    bool has_tables, is_audited;
};

struct migration_client {
    struct sql_client sql_client;
    struct migration_history *history;
    uint32_t sql_node;
    uint32_t place;                   /* The first MIGRATION_CHANGERS of a daemon run DDL. */
    int32_t seen[MIGRATION_ROWS_MAX]; /* The values that a check has read, by row id. */
};

/* Starts a client. The caller sets `history`, `sql_node` and `place` first. */
void migration_client_open(struct migration_client *client,
                           const struct sql_client_options *options);

/* ---- shared with migration_checker.c ---- */

/* Returns the name that a table has with this set of features. It is valid for the client's turn.
 */
const char *migration_table_name(struct migration_client *client, uint32_t table,
                                 uint32_t features);
/* Ends an open change, and records that it has happened (HISTORY_COMMITTED) or not. */
void migration_change_end(struct migration_history *history, struct migration_change *change,
                          enum history_outcome outcome);
/* Checks a table, and resolves its changes with an unknown outcome. Returns false if a fault has
 * interrupted the check. */
bool migration_check(struct migration_client *client, uint32_t table);

#endif
