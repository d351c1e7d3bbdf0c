/* sql/dml/fill.h: commits the rows of a CREATE TABLE .. SELECT in pieces, because one transaction
 * must fit in memory.
 *
 * The query reads and locks in the session's transaction, like that of any INSERT .. SELECT. Each
 * piece of rows is written in a transaction of its own. No client can see the table before it is
 * complete, and a failure drops it, so the statement is still atomic (V9).
 *
 *   (DML-FILL-1) The statement is neither restarted nor retried once a piece may have committed.
 *   (DML-FILL-2) Either all rows are written in pieces, or none. A piece could otherwise wait for
 *       a key that the session's own transaction has locked.
 *   (DML-FILL-3) A consumer of the binlog sees each piece. The first is therefore as large as is
 *       safe, so that most statements have no other. Later ones are small, to spare the cache.
 *
 * A restore or an import fills its hidden table without any transaction, by a bulk load (L12).
 */
#ifndef SQL_DML_FILL_H
#define SQL_DML_FILL_H

#include "sql/exec/exec.h"

struct bulk_load;
struct dml_batch;
struct execution;
struct session;

struct dml_fill {
    /* Returns the limit of the first piece. It asks other daemons, so it is called on demand. */
    uint64_t (*measure)(struct session *session);
    struct session *session;
    uint64_t bytes_max;       /* The limit of the open piece, or 0 before that call. */
    struct txn *txn;          /* The open piece, or NULL before the first. */
    uint64_t bytes;           /* The memory that it takes in the shards, by a high estimate. */
    uint64_t floor;           /* The session's floor after the committed pieces (T4). */
    bool has_committed;       /* DML-FILL-1 */
    struct bulk_load *bulk;   /* If it is not NULL, it gets all rows, and there are no pieces. */
    enum status bulk_status;  /* The first failure of `bulk`, which its owner reports. */
    struct slice shown_table; /* The name for error messages, if the filled table is hidden. */
};

/* A bulk load cannot take rows back, so its statements are never repeated (DML-FILL-1). */
static inline struct dml_fill dml_fill_of_bulk(struct bulk_load *bulk) {
    return (struct dml_fill){.bulk = bulk, .has_committed = true};
}

/* Returns the transaction in which to write this batch. */
struct txn *dml_fill_add(const struct exec_context *context, const struct dml_batch *batch);
/* Returns whether the open piece is full. May suspend the fiber. */
bool dml_fill_is_due(struct dml_fill *fill);
/* Commits the open piece and opens the next. Errors go to the diagnostics. */
MUST_USE enum status dml_fill_commit(struct execution *execution);
/* Rolls back the open piece, if there is one. */
void dml_fill_close(struct dml_fill *fill);

#endif
