/* open_transactions.h: the transactions that the sessions of a SQL daemon have open. */
#ifndef SQL_CATALOG_MONITOR_OPEN_TRANSACTIONS_H
#define SQL_CATALOG_MONITOR_OPEN_TRANSACTIONS_H

#include "sql/catalog/monitor/session_rows.h"

/* The values of a row of SUBJECT_TRANSACTIONS. */
enum transaction_value {
    TRANSACTION_ID,
    TRANSACTION_CONNECTION_ID, /* 0 if no session runs the transaction. */
    TRANSACTION_AGE_US,
    TRANSACTION_ROWS_WRITTEN,
    TRANSACTION_ISOLATION, /* The level's name. */
    TRANSACTION_FLAGS,     /* enum transaction_flag */
    TRANSACTION_TABLES_IN_USE,
    TRANSACTION_QUERY_ID, /* The number of statements that the session has begun. */
    TRANSACTION_QUERY,    /* NULL between statements. */
    TRANSACTION_USER,
    TRANSACTION_HOST,
    TRANSACTION_DATABASE,
    TRANSACTION_VALUE_COUNT
};
enum transaction_flag {
    TRANSACTION_HAS_BEGUN = 1, /* InnoDB would have started it, because it has used a table. */
    TRANSACTION_HAS_SNAPSHOT = 2,
    TRANSACTION_IS_LOCKING = 4,
    TRANSACTION_IS_READ_ONLY = 8,
    TRANSACTION_IS_AUTOCOMMIT = 16,
    TRANSACTION_IS_ROLLED_BACK = 32,
    TRANSACTION_CHECKS_UNIQUE = 64,
    TRANSACTION_CHECKS_FOREIGN_KEYS = 128,
    TRANSACTION_IS_INTERNAL = 256, /* A statement such as ALTER TABLE has opened it for itself. */
};
static inline bool transaction_has(const struct value *values, enum transaction_flag flag) {
    return (session_row_number(&values[TRANSACTION_FLAGS]) & flag) != 0;
}

/* A transaction's id in the monitoring tables combines its daemon's incarnation with its number. */
#define TRX_ID_NUMBER_BITS 40
static inline uint64_t trx_id_of(uint32_t incarnation, uint64_t number) {
    return (uint64_t)incarnation << TRX_ID_NUMBER_BITS |
           (number & (((uint64_t)1 << TRX_ID_NUMBER_BITS) - 1));
}

/* Describes a transaction. `session` runs it, and may be NULL. Texts may be put into `arena`. */
void open_transaction_describe(struct session *session, const struct txn *txn, struct arena *arena,
                               struct value out[TRANSACTION_VALUE_COUNT]);

#endif
