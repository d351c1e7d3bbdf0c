/* sql/dml/private.h: what changes share: values of columns, what guards a row, rows on their
 * way to the cluster.
 */
#ifndef SQL_DML_PRIVATE_H
#define SQL_DML_PRIVATE_H

#include "sql/dml/dml.h"
#include "sql/exec/spill.h"

MUST_USE enum status dml_insert(struct execution *execution, struct exec_result *result);
MUST_USE enum status dml_modify(struct execution *execution, struct exec_result *result);

/* ---- values of columns (dml/row.c) ---- */

/* What a NULL for a NOT NULL column is. */
enum dml_null {
    DML_NULL_ERROR, /* 1048 */
    DML_NULL_ZERO,  /* the type's zero and a warning: IGNORE, several rows in lenient mode */
    DML_NULL_LATER, /* it stays: a BEFORE trigger may give the column a value */
};
enum dml_null dml_null_of(const struct execution *execution, uint64_t row_count);

/* The value as the column stores it, in the eval arena; what does not fit is an error, or in
 * lenient mode a warning. */
MUST_USE enum status dml_convert(struct execution *execution,
                                 const struct column_definition *column, enum dml_null on_null,
                                 const struct value *given, struct value *out);
/* The same of what the expression gives. */
MUST_USE enum status dml_compute(struct execution *execution,
                                 const struct column_definition *column, enum dml_null on_null,
                                 const struct expr *expr, struct value *out);
/* DEFAULT of a column that got no value. `expression`: its bound default expression or NULL. */
MUST_USE enum status dml_default(struct execution *execution,
                                 const struct column_definition *column,
                                 const struct expr *expression, struct value *out);
/* Computes the row's generated columns from its others. */
MUST_USE enum status dml_generate(struct execution *execution,
                                  const struct table_definition *definition,
                                  const struct bound_generated *generated, enum dml_null on_null,
                                  struct value *values);
/* CURRENT_TIMESTAMP of the statement for a DATETIME or TIMESTAMP column. */
struct value dml_now(const struct execution *execution, const struct column_definition *column);
/* A status of converting about a value that is not at hand (txn_error.column). */
MUST_USE enum status dml_refused_value(struct execution *execution,
                                       const struct column_definition *column, enum status status);

/* WITH CHECK OPTION of the view that rows are written through. */
struct dml_view {
    const struct bound_view_check *check;
    struct plan_node **applies; /* by condition: its subqueries, or NULL */
    const struct bound_table *table;
};
/* 1369 for a row that the view would not show; END as dml_check_row. */
MUST_USE enum status dml_check_view(struct execution *execution, const struct dml_view *view,
                                    const struct value *values);

/* The row's bytes, in `arena`; others run while long values are copied. FULL: it has no room. */
MUST_USE enum status dml_encode(struct execution *execution, const struct row_layout *layout,
                                const struct value *values, struct arena *arena,
                                struct slice *row_out);
/* A row of so many bytes fills a batch, which is written before the next row is looked at. */
bool dml_row_is_long(size_t size);

/* UPDATE of one row whose old columns are in the slots (dml/modify.c). */
struct dml_update {
    const struct bound_table *table;
    const struct bound_assignment *assignments;
    uint32_t assignment_count;
    const struct bound_generated *generated;
    struct plan_node **applies; /* as plan_modify.applies of the target */
    struct slice old_row;
    struct value *values; /* of all columns; in: the old ones, out: the new ones */
    enum dml_null on_null;
    const struct bound_checks *checks;
    struct dml_view view;
    struct arena *arena; /* for `row` */
    bool is_changed;     /* out */
    struct slice row;    /* out */
};
MUST_USE enum status dml_update_row(struct execution *execution, struct dml_update *update);

/* 3819 for a row that breaks a condition of its table; END: it is left out, with a warning
 * (IGNORE). `values`: by column. (dml/check.c) */
MUST_USE enum status dml_check_row(struct execution *execution, const struct bound_checks *checks,
                                   const struct value *values);

/* 1526 for a row that no partition takes, 1748 for one that belongs to another than the statement
 * names; END: it is left out, with a warning (IGNORE). (dml/partition.c) */
MUST_USE enum status dml_check_partition(struct execution *execution,
                                         const struct bound_table *table, struct slice row);

/* ---- multi-valued indexes (dml/array.c) ---- */

/* Last before a row is encoded: its lists of keys get what their indexes' other parts hold now.
 * TOO_LARGE and INVALID as row_encode. */
MUST_USE enum status dml_arrays_complete(const struct table *table, struct value *values,
                                         struct arena *arena);
/* The spec's positions become those of all rows that have a key in common with this one. */
void dml_array_positions(struct slice row, struct arena *arena, struct scan_spec *spec);
/* The array of the row that was refused, for the message. */
struct value dml_array_shown(struct execution *execution, const struct txn_error *error);

/* ---- triggers (dml/trigger.c) ---- */

/* Triggers run for this statement: rows are written one by one. */
static inline bool dml_has_triggers(const struct execution *execution) {
    return execution->context->fire != NULL;
}
/* Returns whether a trigger or a stored function may read the target. It must find the statement's
 * earlier rows there, so each row is written before the next one is computed. */
static inline bool dml_is_watched(const struct execution *execution) {
    return dml_has_triggers(execution) || execution->context->plan->bound->has_table_routine;
}
MUST_USE enum status dml_fire(struct execution *execution, const struct trigger_row *row);
/* The same about rows as bytes. */
MUST_USE enum status dml_fire_write(struct execution *execution, const struct table *table,
                                    enum ast_trigger_time time, const struct row_write *write);

/* ---- rows on their way to the cluster (dml/batch.c) ---- */

enum dml_duplicate { DUPLICATE_ERROR, DUPLICATE_IGNORE };

struct dml_relations; /* sql/dml/foreign_key.h */

struct dml_batch {
    struct execution *execution;
    const struct table *table;
    struct dml_relations *relations;
    enum dml_duplicate on_duplicate;
    /* Whatever duplicates are to the statement: the writes from `at` on may get other keys. END:
     * they keep them. NULL: nobody does that. */
    enum status (*redraw)(struct dml_batch *batch, uint32_t at, uint32_t index);
    void *context;       /* redraw's */
    struct arena *arena; /* of the writes' bytes */
    struct row_write *writes;
    uint32_t count, capacity;
    size_t bytes;
    uint64_t first_row; /* number of writes[0] in the statement, from 1; for messages */
    uint64_t written, ignored;
    struct spill *later;        /* writes that were put off; NULL: none */
    struct spill_reader reader; /* of those, once they are resumed */
    bool is_one_change; /* its rows may refer to each other: all are written before any is judged */
};
void dml_batch_open(struct dml_batch *batch, struct execution *execution,
                    const struct table *table);
/* The write's bytes are borrowed until the flush. */
void dml_batch_add(struct dml_batch *batch, const struct row_write *write);
uint32_t dml_batch_rows_max(const struct dml_batch *batch);
/* Enough for one request? */
bool dml_batch_is_full(const struct dml_batch *batch);
/* Afterwards the batch is empty; the bytes of its writes stay until dml_batch_forget. */
MUST_USE enum status dml_batch_send(struct dml_batch *batch, enum write_extent extent);
void dml_batch_forget(struct dml_batch *batch);
/* Both. */
MUST_USE enum status dml_batch_flush(struct dml_batch *batch, enum write_extent extent);
/* For who keeps all writes until the last is made, behind each: those that memory does not hold go
 * to a file, and the batch's arena, which must be its own, is emptied. */
MUST_USE enum status dml_batch_put_off(struct dml_batch *batch);
/* An empty batch is filled with the next of them, in their order. END: none is left. */
MUST_USE enum status dml_batch_resume(struct dml_batch *batch);
static inline bool dml_batch_is_empty(const struct dml_batch *batch) {
    return batch->count == 0 && batch->later == NULL;
}
/* Of one that is not empty: could one of its writes, sent alone, change the row of another? */
bool dml_batch_is_inseparable(const struct dml_batch *batch);
/* Writes beside those of the batch, all or none. The spec's table is filled in. Returns DUPLICATE
 * and LOCK_NOWAIT as they are, and END if IGNORE would leave a write out, with a warning. Other
 * refusals are in the diagnostics. */
MUST_USE enum status dml_write(struct dml_batch *batch, struct write_spec *spec);
/* The warning that IGNORE makes of ER_DUP_ENTRY. */
void dml_duplicate_warn(struct execution *execution, const struct txn_error *error);
/* 1062 for a transaction's last refusal; `shown` is the table's name in the message, empty: its
 * own. */
MUST_USE enum status dml_duplicate_error(struct execution *execution, const struct txn_error *error,
                                         struct slice shown);

/* For SHOW STATUS. */
void dml_count_rows(struct execution *execution, enum row_write_kind kind, uint64_t count);

#endif
