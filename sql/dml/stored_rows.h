/* stored_rows.h: inserts rows as another cluster has stored them (B2). */
#ifndef SQL_DML_STORED_ROWS_H
#define SQL_DML_STORED_ROWS_H

#include "sql/exec/exec.h"

struct stored_rows {
    struct slice *rows; /* Untrusted bytes in the table's row format. */
    uint32_t count;
    uint64_t earlier_count; /* The rows of the file before these, for error messages. */
};

/* Inserts the rows in place of those of context->plan, which must be an INSERT into a table that a
 * restore has created. Errors go to the diagnostics. */
MUST_USE enum status dml_insert_stored(struct exec_context *context,
                                       const struct stored_rows *stored);

#endif
