/* bulk_table.h: replaces an empty table by a copy that a bulk load has filled (L12).
 *
 * All functions and callbacks leave their errors in the diagnostics.
 */
#ifndef SQL_STATEMENT_BULK_TABLE_H
#define SQL_STATEMENT_BULK_TABLE_H

#include "sql/statement/statement.h"

struct bulk_load;

struct bulk_source {
    /* Returns OK if the table may get these rows. It is asked again once the table is frozen. */
    enum status (*admit)(struct session *session, const struct table *table);
    /* Adds all rows to the load. It is called at most once. */
    enum status (*fill)(struct session *session, const struct table *hidden, struct bulk_load *load,
                        const void *context);
    const void *context;
};

/* The table gets all rows or none. The caller has checked the privileges. */
MUST_USE enum status bulk_table_load(struct session *session, const struct table *table,
                                     const struct bulk_source *source);
/* Reports ER_NOT_SUPPORTED_YET (1235), after which the client loads the rows in transactions. */
MUST_USE enum status bulk_table_refuse(struct session *session, const char *circumstance);
/* Reports a status of cluster/bulk.h, unless it is OK. */
MUST_USE enum status bulk_table_report(struct session *session, enum status status);

#endif
