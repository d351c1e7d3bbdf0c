/* private.h: helpers that INSERT, UPDATE and DELETE share: column values, constraint checks,
 * triggers and write batches. */
#ifndef SQL_DML_PRIVATE_H
#define SQL_DML_PRIVATE_H

#include "cluster/write.h"
#include "row/type/temporal.h"
#include "sql/dml/dml.h"
#include "sql/dml/hold.h"
#include "sql/exec/spill.h"

struct bind_input;
struct table_io;

MUST_USE enum status dml_insert(struct execution *execution, struct exec_result *result);
MUST_USE enum status dml_modify(struct execution *execution, struct exec_result *result);
/* Runs an UPDATE or DELETE in the shards. Sets *result_out only if rows were looked for. Returns
 * UNSUPPORTED, and changes nothing, if the caller must run the statement in the SQL daemon. */
MUST_USE enum status dml_push_down(struct execution *execution, struct change_result *result_out);

/* ---- values of columns (dml/row.c) ---- */

/* The way in which a statement handles a NULL that is assigned to a NOT NULL column. */
enum dml_null {
    DML_NULL_ERROR, /* The statement fails with ER_BAD_NULL_ERROR (1048). */
    DML_NULL_ZERO,  /* The column gets its type's zero value, with a warning. */
    DML_NULL_LATER, /* The NULL stays, because a BEFORE trigger may still replace it. */
};
/* Returns DML_NULL_ZERO under IGNORE and for several rows in non-strict mode, and DML_NULL_ERROR
 * otherwise. */
enum dml_null dml_null_of(const struct execution *execution, uint64_t row_count);

/* Converts a value to the column's type, in the evaluation arena. A value that does not fit is an
 * error in strict mode and a warning otherwise. */
MUST_USE enum status dml_convert(struct execution *execution,
                                 const struct column_definition *column, enum dml_null on_null,
                                 const struct value *given, struct value *out);
/* Returns whether a string for a date or time column has a deprecated delimiter. */
bool dml_has_odd_delimiter(const struct value *given, const struct column_type *type,
                           struct temporal_delimiter *out);
/* Reports a date of the column's type if sql_mode forbids it, and replaces it by the zero date. */
MUST_USE enum status dml_check_date(struct execution *execution,
                                    const struct column_definition *column, struct value *value_io);
/* Converts the value of a column that ALTER TABLE copies, whose old type is `from`. Unlike INSERT,
 * it converts to and from BIT by number, and looks a number up among the names of an ENUM or SET.
 * NULL for a NOT NULL column is reported as WARN_DATA_TRUNCATED (1265), as MySQL's copy does. */
MUST_USE enum status dml_convert_for_alter(struct execution *execution,
                                           const struct column_definition *column,
                                           const struct column_type *from,
                                           const struct value *given, struct value *out);
/* Evaluates `expr` and converts the result as dml_convert does. */
MUST_USE enum status dml_compute(struct execution *execution,
                                 const struct column_definition *column, enum dml_null on_null,
                                 const struct expr *expr, struct value *out);
/* Computes the column's default value. `expression` is its bound default expression, or NULL if it
 * has none. */
MUST_USE enum status dml_default(struct execution *execution,
                                 const struct column_definition *column,
                                 const struct expr *expression, struct value *out);
/* Computes the generated columns in `values` from the row's other columns. */
MUST_USE enum status dml_generate(struct execution *execution,
                                  const struct table_definition *definition,
                                  const struct bound_generated *generated, enum dml_null on_null,
                                  struct value *values);
/* Returns the statement's settings, for binding expressions that its plan does not have. */
struct bind_input dml_bind_input(const struct execution *execution);
/* Returns whether the value may only stand for one that its row does not record. */
static inline bool dml_is_unrecorded(const struct column_definition *column,
                                     const struct value *value) {
    return (column->options & COLUMN_PARTLY_RECORDED) != 0 &&
           row_values_identical(value, &column->absent_value);
}
/* Decodes a whole row of a target into `values`, and computes its VIRTUAL columns. */
MUST_USE enum status dml_decode(struct execution *execution, const struct bound_table *target,
                                struct slice row, struct value *values);
/* Returns whether two rows of a target are equal, apart from their VIRTUAL columns. */
bool dml_rows_equal(struct execution *execution, const struct bound_table *target, struct slice a,
                    struct slice b);
/* Returns the statement's CURRENT_TIMESTAMP, truncated to the precision of a DATETIME or TIMESTAMP
 * column. */
struct value dml_now(const struct execution *execution, const struct column_definition *column);
/* Reports the error for a value that a shard could not store. Only the column and the status are
 * known, so the message does not show the value. */
MUST_USE enum status dml_refused_value(struct execution *execution,
                                       const struct column_definition *column, enum status status);

/* The WITH CHECK OPTION of the view that a statement writes through. */
struct dml_view {
    const struct bound_view_check *check;
    struct plan_node **applies; /* For each condition, the plan of its subqueries, or NULL. */
    const struct bound_table *table;
};
/* Fails with ER_VIEW_CHECK_FAILED (1369) if the view would not show the row. Under IGNORE it warns
 * and returns END instead. */
MUST_USE enum status dml_check_view(struct execution *execution, const struct dml_view *view,
                                    const struct value *values);

/* Encodes the row into `arena`, and yields to other fibers while it copies long values. Returns
 * TOO_LARGE above ROW_BYTES_MAX, and FULL if the memory budget has no room for a long row. */
MUST_USE enum status dml_encode(struct execution *execution, const struct row_layout *layout,
                                const struct value *values, struct arena *arena,
                                struct slice *row_out);
/* Returns whether the binlog is on, and must be able to carry every row of the table. */
bool dml_is_in_binlog(const struct execution *execution, const struct table *table);
/* Works like dml_encode for a row that a statement writes to a table. While the binlog is on, it
 * also reports ER_BINLOG_LOGGING_IMPOSSIBLE (1598) for a row that no event can carry (S4). */
MUST_USE enum status dml_encode_row(struct execution *execution, const struct table *table,
                                    const struct value *values, struct arena *arena,
                                    struct slice *row_out);
/* Returns whether a row of this size fills a batch by itself, so that it is written before the next
 * row is read. */
bool dml_row_is_long(size_t size);
/* Returns whether the table has a full-text or multi-valued index. */
bool dml_has_key_lists(const struct table *table);

/* The input and output of dml_update_row. */
struct dml_update {
    const struct bound_table *table;
    const struct bound_assignment *assignments;
    uint32_t assignment_count;
    const struct bound_generated *generated;
    struct plan_node **applies; /* For each assignment, the plan of its subqueries, or NULL. */
    struct slice old_row;
    /* All columns of the row: the old values on entry, the new values on return. */
    struct value *values;
    enum dml_null on_null;
    const struct bound_checks *checks;
    struct dml_view view;
    struct arena *arena; /* The arena in which `row` is allocated. */
    bool is_changed;     /* Output: the row differs from `old_row` and must be written. */
    struct slice row;    /* Output: the encoded new row. */
};
/* Computes the updated version of one row, whose old columns must be in the slots. It runs the
 * assignments, the BEFORE triggers and the checks, but writes nothing. */
MUST_USE enum status dml_update_row(struct execution *execution, struct dml_update *update);
bool dml_update_assigns(const struct dml_update *update, uint32_t column);

/* Fails with ER_CHECK_CONSTRAINT_VIOLATED (3819) if the row violates a CHECK constraint. Under
 * IGNORE it warns and returns END instead. `values` is indexed by column. */
MUST_USE enum status dml_check_row(struct execution *execution, const struct table *table,
                                   const struct bound_checks *checks, const struct value *values);

/* Where a row has got the value of its TTL column. */
struct expiry_source {
    const struct expr *expr; /* The assigned expression, or NULL if it is not known. */
    bool is_now;             /* The column's DEFAULT NOW() or ON UPDATE NOW() has set the value. */
    const struct bound_generated *generated;
};
/* Fails with ER_TRUNCATED_WRONG_VALUE (1292), also under IGNORE, if the new value of the TTL column
 * is a local time. The table must expire. `values` is indexed by column. */
MUST_USE enum status dml_check_local_time(struct execution *execution,
                                          const struct table_definition *table,
                                          struct expiry_source source, const struct value *values);

/* Fails with ER_NO_PARTITION_FOR_GIVEN_VALUE (1526) if the row fits no partition, and with
 * ER_ROW_DOES_NOT_MATCH_GIVEN_PARTITION_SET (1748) if its partition is not in the statement's
 * PARTITION clause. Under IGNORE it warns and returns END instead. */
MUST_USE enum status dml_check_partition(struct execution *execution,
                                         const struct bound_table *table, struct slice row);

/* ---- multi-valued indexes (dml/array.c) ---- */

/* Adds the current values of the other key parts to the row's keys in composite multi-valued
 * indexes. Call it just before the row is encoded. Returns TOO_LARGE or INVALID as row_encode does.
 */
MUST_USE enum status dml_arrays_complete(const struct table *table, struct value *values,
                                         struct arena *arena);
/* Sets the key ranges of `spec` so that the scan finds every row that shares a key with `row` in
 * the multi-valued index spec->index. */
void dml_array_positions(struct slice row, struct arena *arena, struct scan_spec *spec);
/* Returns the indexed JSON array of a row that was refused as a duplicate, for the error message.
 */
struct value dml_array_for_message(struct execution *execution, const struct txn_error *error);

/* ---- triggers (dml/trigger.c) ---- */

/* Returns whether the statement may fire triggers. */
static inline bool dml_has_triggers(const struct execution *execution) {
    return execution->context->fire != NULL;
}
/* Returns whether a trigger or a stored function may read the target. It must find the statement's
 * earlier rows there, so each row is written before the next one is computed, unless a hold is on.
 */
static inline bool dml_target_is_observed(const struct execution *execution) {
    return dml_has_triggers(execution) || execution->context->plan->bound->has_table_routine;
}
/* Runs the triggers for one row, if the statement has any. */
MUST_USE enum status dml_fire(struct execution *execution, const struct trigger_row *row);
/* Like dml_fire, but decodes OLD and NEW from the encoded rows of `write`. */
MUST_USE enum status dml_fire_write(struct execution *execution, const struct bound_table *target,
                                    enum ast_trigger_time time, const struct row_write *write);

/* ---- tables with expressions, while the binlog is on (dml/logging.c) ---- */

/* Gives the transaction the session's state, and warns if that is not enough for a MySQL replica.
 * Returns NULL if the table's writes need no such work. The other functions accept NULL. */
struct dml_logging *dml_logging_open(struct execution *execution, const struct table *table);
/* Returns whether the changed rows must pass dml_logging_prepare, which rules out pushdown. */
bool dml_logging_needs_rows(const struct dml_logging *logging);
/* Returns an old row with the VIRTUAL values that it lacks. It is valid until the next call. */
struct slice dml_logging_before(struct dml_logging *logging, struct slice row);
/* Checks the writes before they are sent, and sets spec->restater. */
MUST_USE enum status dml_logging_prepare(struct dml_logging *logging, struct write_spec *spec);

/* ---- batches of writes (dml/batch.c) ---- */

enum dml_duplicate { DUPLICATE_ERROR, DUPLICATE_IGNORE };

struct dml_mirror;       /* Defined in sql/dml/mirror.c. */
struct dml_foreign_keys; /* Defined in foreign_key_private.h. */

/* The writes to one table that a statement has not sent yet. */
struct dml_batch {
    struct execution *execution;
    const struct table *table;
    uint32_t found_by; /* The index for which the writes are counted, or IO_NO_INDEX. */
    struct dml_foreign_keys *foreign_keys;
    struct dml_mirror *mirror; /* Set at the first write to a table that has a shadow table. */
    struct dml_logging *logging;
    enum dml_duplicate on_duplicate;
    /* If not NULL, this is called after a duplicate in `index`. It may give the writes from `at` on
     * new keys and return OK, so that they are retried. It returns END to leave them unchanged. */
    enum status (*redraw)(struct dml_batch *batch, uint32_t at, uint32_t index);
    void *context;       /* The owner's state, for its callbacks. */
    struct arena *arena; /* Holds the encoded rows of the writes. */
    struct row_write *writes;
    uint32_t count, capacity;
    size_t bytes;
    /* The row number of writes[0] in the statement, counted from 1, for error messages. */
    uint64_t first_row;
    uint64_t written, ignored;
    struct spill *spill_file;   /* The file of spilled writes, or NULL. */
    struct spill_reader reader; /* Reads the spilled writes back in dml_batch_read_spilled. */
    /* The rows may reference each other, so all are written before their foreign keys are checked.
     */
    bool is_one_change;
    /* If such writes have spilled, this file has those that were sent and not yet checked. */
    struct spill *unchecked;
    /* The writes come from a binlog or a backup, whose source has enforced MAX_ROWS_PER_PK. */
    bool is_verbatim;
    struct value ring_number; /* The number that this option has given to the latest new row. */
};
void dml_batch_open(struct dml_batch *batch, struct execution *execution,
                    const struct table *table);
/* Appends a write. Its bytes are not copied, and must stay valid until the batch is sent. */
void dml_batch_add(struct dml_batch *batch, const struct row_write *write);
/* Returns whether a write to the table is part of a load: the table is that of a running CREATE
 * TABLE .. SELECT, or has the progress of a restore or an import. The load goes on after a power
 * failure of the shards, so it would not notice that a commit was lost (D5). */
bool dml_is_table_of_load(const struct table_definition *table);
uint32_t dml_batch_rows_max(const struct dml_batch *batch);
/* Returns whether the batch has reached its limit of rows or bytes, and should be sent. */
bool dml_batch_is_full(const struct dml_batch *batch);
/* Sends all writes and empties the batch. Errors go to the diagnostics. The encoded rows stay valid
 * until dml_batch_free_rows. */
MUST_USE enum status dml_batch_send(struct dml_batch *batch, enum write_extent extent);
/* Frees the encoded rows, if the batch has a separate arena. */
void dml_batch_free_rows(struct dml_batch *batch);
/* Calls dml_batch_send and then dml_batch_free_rows. */
MUST_USE enum status dml_batch_flush(struct dml_batch *batch, enum write_extent extent);
/* Spills the batch to a file once it exceeds the memory limit. A statement that sends nothing until
 * its scan ends calls this after each write. The batch needs a separate arena, because spilling
 * resets it. */
MUST_USE enum status dml_batch_spill(struct dml_batch *batch);
/* Refills an empty batch with the next spilled writes, in their original order. Returns END if none
 * are left. */
MUST_USE enum status dml_batch_read_spilled(struct dml_batch *batch);
/* Passes the writes of `file` to `visit`, one batch at a time. The batch must be empty. */
MUST_USE enum status dml_batch_revisit(struct dml_batch *batch, struct spill *file,
                                       enum status (*visit)(struct dml_batch *batch));
static inline bool dml_batch_is_empty(const struct dml_batch *batch) {
    return batch->count == 0 && batch->spill_file == NULL;
}
/* Returns whether the writes must be sent together, because deleting one row could cascade to
 * another row of the batch. The batch must not be empty. */
bool dml_batch_is_inseparable(const struct dml_batch *batch);
/* Returns whether the binlog or the applier's journal needs the rows that the batch overwrites. */
bool dml_batch_needs_old_rows(struct dml_batch *batch);
/* Sends the writes of `spec` to the batch's table, all or none, and leaves the batch's own writes
 * alone. Returns DUPLICATE, LOCK_NOWAIT and an upsert's UNSUPPORTED without reporting them. Returns
 * END, with a warning, if IGNORE would skip a write. Other errors go to the diagnostics. */
MUST_USE enum status dml_write(struct dml_batch *batch, struct write_spec *spec);
/* Adds ER_DUP_ENTRY (1062) as a warning, for a row that IGNORE skips. */
void dml_duplicate_warn(struct execution *execution, const struct txn_error *error);
/* Reports ER_DUP_ENTRY (1062) for a refused write. A nonempty `shown` replaces the table's name in
 * the message. */
MUST_USE enum status dml_duplicate_error(struct execution *execution, const struct txn_error *error,
                                         struct slice shown);

/* ---- writes that are held back while stored programs run (dml/hold.c) ---- */

/* Makes the batch that of the statement's hold, if it has one and the table allows it. */
void dml_hold_attach(struct dml_batch *batch);
/* Begins to hold writes, if a batch is attached. A statement of one row would gain nothing. */
void dml_hold_begin(struct execution *execution);
static inline bool dml_is_holding(const struct execution *execution) {
    return execution->context->hold != NULL && execution->context->hold->state == HOLD_ON;
}
/* Copies the only row of a program's INSERT into the hold. */
MUST_USE enum status dml_hold_add(struct dml_hold *hold, const struct dml_batch *batch);
/* Sends the rows of INSERTs as a part of the owning statement, which gets any error. */
MUST_USE enum status dml_hold_send_rows(struct dml_hold *hold);
/* Makes the owner repeat its work row by row. Returns a status to pass up, and reports no error. */
MUST_USE enum status dml_hold_fail(struct dml_hold *hold);
/* Ends a statement that has run with `status`, and sends the rows that its programs have left. */
MUST_USE enum status dml_hold_end(struct execution *execution, enum status status);

/* ---- tables that are being rebuilt online (dml/mirror.c) ---- */

/* Prepares a statement to mirror its writes to `table`, which has a shadow table. */
struct dml_mirror *dml_mirror_open(struct execution *execution, const struct table *table);
/* Brings the shadow table up to date with writes that txn_write has accepted. It ends the caller's
 * lock attempt. It adds nothing to the diagnostics, and fails only if the statement was killed or
 * the cluster has failed. */
MUST_USE enum status dml_mirror_writes(struct dml_mirror *mirror, const struct write_spec *spec);

/* Adds written rows to the counters of SHOW STATUS. */
void dml_count_rows(struct execution *execution, const struct table_io *io);

#endif
