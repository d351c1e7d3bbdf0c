/* undo.h: takes back the row changes of one committed transaction (H4). */
#ifndef SQL_DML_UNDO_H
#define SQL_DML_UNDO_H

#include "cluster/past/change.h"

struct diagnostics;
struct exec_context;

struct undo {
    uint64_t id, timestamp; /* The number of the change in the history, and its commit timestamp. */
    /* NULL if the statement is only to take the metadata locks of its table. */
    const struct past_detail *detail;
    const struct past *before, *after;
    bool skips_conflicts;
    uint64_t *rows_done; /* Counts the restored rows while the statement runs. */
};
/* Restores the rows of all tables in place of the rows of context->plan. No trigger fires and no
 * cascade runs. Rows that have changed since fail with ER_CHECKREAD (1020), or get a warning with
 * skips_conflicts. Errors go to the diagnostics. */
MUST_USE enum status dml_undo(struct exec_context *context, const struct undo *undo);
/* Fails with ER_TABLE_DEF_CHANGED (1412), because the table is no longer that of the change. */
MUST_USE enum status dml_undo_refuse_table(struct diagnostics *diagnostics,
                                           const struct past_changed_table *table);

#endif
