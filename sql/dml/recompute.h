/* recompute.h: evaluates a table's generated columns and CHECK constraints again for a stored row.
 *
 * The results can differ from those of the row's writer, which had its own time zone and locale,
 * and may have run an earlier release. The key lists of FULLTEXT and multi-valued indexes are not
 * compared.
 */
#ifndef SQL_DML_RECOMPUTE_H
#define SQL_DML_RECOMPUTE_H

#include "sql/bind/bind.h"
#include "sql/dml/private.h"

/* The caller sets the first three fields, and zeroes the others. */
struct row_evaluator {
    const struct table *table;
    struct bind_input input; /* The expressions are bound with it, for the first row. */
    struct arena *row_arena; /* Each row empties it. */
    struct bound_row bound;
    struct value *slots;
};

struct row_evaluation {
    struct value *values;
    bool has_added;   /* A VIRTUAL column has got a value that the row does not record. */
    bool key_differs; /* The value of a STORED or keyed column is not the recorded one. */
    bool has_failed;  /* The expression of a column has no value. */
    bool violates;    /* A CHECK constraint is false or has no value. */
};

/* Evaluates `row` with the settings of `context`. The result is valid until the next call. The call
 * fails if an expression cannot be bound, if memory is lacking, or if the statement is killed. */
MUST_USE enum status dml_evaluate_row(struct row_evaluator *evaluator,
                                      const struct eval_context *context, struct slice row,
                                      struct row_evaluation *result_out);

struct outdated_rows {
    uint64_t differing_count; /* The rows with another value in a STORED or keyed column. */
    uint64_t refused_count;   /* The rows for which an expression fails, or a CHECK is false. */
};

/* Evaluates all rows that `txn` sees. It fails like dml_evaluate_row, or like a scan. */
MUST_USE enum status dml_count_outdated_rows(struct row_evaluator *evaluator,
                                             const struct eval_context *context, struct txn *txn,
                                             struct outdated_rows *counts_out);

#endif
