/* stored_rows.h: inserts rows as another cluster has stored them (B2). */
#ifndef SQL_DML_STORED_ROWS_H
#define SQL_DML_STORED_ROWS_H

#include "sql/exec/exec.h"

struct bulk_load;

struct stored_rows {
    struct slice *rows; /* Untrusted bytes in the table's row format. */
    uint32_t count;
    uint64_t earlier_count; /* The rows of the file before these, for error messages. */
    /* If it is not NULL, it gets the rows instead of the transaction (L12). */
    struct bulk_load *bulk;
    enum status *bulk_status; /* It gets the first failure of `bulk`, which the caller reports. */
};

/* Inserts the rows in place of those of context->plan, which must be an INSERT into a table that a
 * restore has created. Errors go to the diagnostics. */
MUST_USE enum status dml_insert_stored(struct exec_context *context,
                                       const struct stored_rows *stored);

#endif
