/* hold.h: writes that are held back while stored programs run, so that they leave in batches.
 *
 * A hold is a speculation: the programs go on as if the writes had succeeded. Its owner is a
 * statement with triggers or stored functions, or a procedure that repeats an INSERT.
 *
 *     IDLE --second row--> ON --a program could see a difference, and nothing was held--> OFF
 *                          |
 *                          '--any error, or a program could see that writes were held--> FAILED
 *
 *   (HOLD-1) The hold stops before a program uses one of the held tables, reads LAST_INSERT_ID(),
 *       or has an effect that no rollback undoes.
 *   (HOLD-2) No error is reported while writes are held, because one of them might have failed
 *       first. The owner undoes its work and repeats it row by row, which HOLD-1 allows.
 *   (HOLD-3) Held writes are never sent inside a nested statement, whose failure would undo them.
 *   (HOLD-4) The rows of single-row INSERTs get their AUTO_INCREMENT values when they are sent, in
 *       their order and from one reservation. Explicit values raise the sequence only when the
 *       owner has succeeded, so the held rows of a table cannot mix the two kinds.
 */
#ifndef SQL_DML_HOLD_H
#define SQL_DML_HOLD_H

#include "base/arena.h"
#include "base/status.h"

struct bound_statement;
struct dml_batch;
struct exec_context;
struct held_table;
struct table;

enum hold_state { HOLD_IDLE, HOLD_ON, HOLD_OFF, HOLD_FAILED };

struct dml_hold {
    enum hold_state state;
    uint32_t depth; /* The number of nested statements that are running. */
    /* The owning statement's writes to its target. It is NULL if a procedure owns the hold. */
    struct dml_batch *batch;
    /* Every table that has had a row of a single-row INSERT. The unsent rows are in `arena`. */
    struct held_table *tables;
    struct arena *arena;
    uint32_t schema_serial; /* The dictionary copy to which `tables` points. */
    uint32_t row_count;     /* The largest number of unsent rows that one table has. */
    bool is_due; /* The procedure's next statement sends these rows in place of its own. */
    uint64_t last_insert_id; /* The generated value of the last row that was sent, or 0. */
};

/* Returns whether the statement is an INSERT of one row that can wait in a hold. */
bool dml_hold_suits(const struct bound_statement *bound);
/* Returns whether the statement and the held writes may depend on each other's order. `joins` is
 * the table to which the statement only adds a held row, or NULL. */
bool dml_hold_is_seen_by(const struct dml_hold *hold, const struct bound_statement *bound,
                         const struct table *joins);
/* Returns whether the rows of INSERTs should be sent before another one is added. */
bool dml_hold_is_full(const struct dml_hold *hold);
/* These two serve a program of the owning statement. The first sends the rows of INSERTs if they
 * fill a batch. The second ends the hold, and fails if writes were held. Both report no error. */
MUST_USE enum status dml_hold_make_room(struct dml_hold *hold);
MUST_USE enum status dml_hold_stop(struct dml_hold *hold);
/* Sends the last rows of INSERTs as a part of the statement of `context`, which gets any error. */
MUST_USE enum status dml_hold_finish(struct dml_hold *hold, const struct exec_context *context);

#endif
