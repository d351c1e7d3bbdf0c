/* copy.h: an INSERT .. SELECT that commits each batch separately. ALTER TABLE uses it to copy a
 * table that may be too large for one transaction. */
#ifndef SQL_DML_COPY_H
#define SQL_DML_COPY_H

#include "sql/dml/private.h"

/* The state of one table copy. The statement reads in the session's transaction, and writes each
 * batch in a separate transaction. */
struct exec_copy {
    struct txn *txn; /* The transaction of the batch being written, or NULL. */
    uint32_t lock_wait_ms;
    struct cluster_fault *fault; /* Receives the reason for a refusal, for the error message. */
    /* A lower bound for the commit timestamp of the next batch. It starts as the session's bound,
     * and each commit raises it. */
    uint64_t floor;
    uint64_t row_count;  /* The number of rows committed so far. */
    uint64_t *rows_done; /* The counter of the session's stage, which rises with row_count. */
    /* The lowest number for the next row that needs an AUTO_INCREMENT value. The copy counts by
     * itself, because the table's sequence skips values in a failover (S5b). */
    uint64_t next_number;
    bool has_numbered; /* A row has got such a value. */
    /* A 0 in the AUTO_INCREMENT column is kept, not replaced by a generated value. */
    uint8_t keeps_zero;
    /* CHECK constraints and VIRTUAL columns without a key refuse no row (ALTER-VALUES-2). */
    uint8_t trusts_rows;
    bool omits_lost; /* The rows that are lost to damage are given up (R17). */
    /* For each foreign key, whether the copied rows must be checked against it. NULL for none. */
    const uint8_t *checked_keys;
    struct slice shown_table; /* The name that the new table will have, for error messages. */
    /* The new table's generated columns, if the rows are written without a statement (image.h). */
    const struct bound_generated *generated;
};

static inline bool dml_trusts_rows(const struct execution *execution) {
    return execution->context->copy != NULL && execution->context->copy->trusts_rows;
}

/* Writes and commits the batch. Errors such as ER_DUP_ENTRY (1062) go to the diagnostics. Earlier
 * batches stay committed after an error. */
MUST_USE enum status dml_copy_flush(struct dml_batch *batch, struct exec_copy *copy);

#endif
