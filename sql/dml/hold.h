/* hold.h: writes that are held back while stored programs run, so that they leave in batches.
 *
 * A hold is a speculation: the programs go on as if the writes had succeeded. Its owner is a
 * statement with triggers or stored functions, or a procedure that repeats an INSERT.
 *
 *     IDLE --second row--> ON --a program could see the difference--> OFF
 *                          |
 *                          '--any error, or the writes cannot be sent now--> FAILED
 *
 *   (HOLD-1) All held writes are sent before a program uses one of their tables, reads
 *       LAST_INSERT_ID(), or has an effect that no rollback undoes.
 *   (HOLD-2) No error is reported while writes are held, because one of them might have failed
 *       first. The owner undoes its work and repeats it row by row, which HOLD-1 allows.
 *   (HOLD-3) Held writes are never sent inside a nested statement, whose failure would undo them.
 *   (HOLD-4) The rows of single-row INSERTs get their AUTO_INCREMENT values when they are sent, in
 *       their order and from one reservation.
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
    uint32_t depth;           /* The number of nested statements that are running. */
    uint64_t statement_count; /* The nested statements so far that have used a table. */
    /* The owning statement's writes to its target. It is NULL if a procedure owns the hold. */
    struct dml_batch *batch;
    /* Sends `batch`. It is NULL for an upsert, whose rows have triggers that are still to run. */
    enum status (*send)(struct dml_batch *batch);
    /* The rows of single-row INSERTs, which live in `arena`, and their dictionary copy. */
    struct held_table *tables;
    struct arena *arena;
    uint32_t schema_serial, row_count;
    bool is_due; /* The procedure's next statement sends these rows in place of its own. */
    /* The table of the latest row that needs an AUTO_INCREMENT value. The value is in
     * last_insert_id once the row has been sent. */
    struct held_table *numbered;
    uint64_t last_insert_id;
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
 * fill a batch. The second sends all writes and holds no further ones. Both report no error. */
MUST_USE enum status dml_hold_make_room(struct dml_hold *hold);
MUST_USE enum status dml_hold_stop(struct dml_hold *hold);
/* Sends the rows of INSERTs as a part of the statement of `context`, which gets any error. */
MUST_USE enum status dml_hold_send_rows(struct dml_hold *hold, const struct exec_context *context);

#endif
