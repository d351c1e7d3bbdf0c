/* transaction_private.h: what transaction.c and savepoint.c share. */
#ifndef SQL_QUERY_TRANSACTION_PRIVATE_H
#define SQL_QUERY_TRANSACTION_PRIVATE_H

#include "cluster/txn_options.h"
#include "sql/query/transaction.h"

static inline struct transaction *transaction_of(struct session *session) {
    return (struct transaction *)session->transaction;
}

/* Opens the session's transaction, which must have none. */
void transaction_open(struct session *session, enum txn_kind kind, enum ast_access access);
/* Tells the transaction that it can no longer roll back to removed savepoints or ended spans. */
void savepoints_release_removed(const struct transaction *transaction);
/* Frees all savepoints, because their transaction has ended. */
void savepoints_forget(struct session *session);

#endif
