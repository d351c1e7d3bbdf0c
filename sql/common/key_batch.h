/* sql/common/key_batch.h: a key batch, which is a list of reads and writes by primary key.
 *
 * The Redis and HTTP protocols translate their requests into key batches. A batch is one statement
 * of a session, so privileges, table locks, resource limits and KILL apply to it as they do to SQL.
 * sql/keys/README.md describes how it runs. Code outside sql/ includes this file through sql.h.
 *
 *   (KEY-BATCH-1) The operations take effect in the order of the list. A read sees the writes
 *       before it in the list.
 *   (KEY-BATCH-2) Consecutive reads without locks share one round of requests, in which the keys of
 *       one table make one request for each shard. A transaction has one snapshot for them.
 *   (KEY-BATCH-3) A write means what the SQL statement beside its kind means, in strict mode.
 *   (KEY-BATCH-4) A batch that is a whole transaction is repeated after a failover, a deadlock or a
 *       schema change, because its caller has seen no result yet.
 *
 * Text is in utf8mb4 in both directions. Dates and times are in the session's time zone. A session
 * that runs batches keeps the SQL mode, isolation level and autocommit that they need.
 */
#ifndef SQL_COMMON_KEY_BATCH_H
#define SQL_COMMON_KEY_BATCH_H

#include "row/type/value.h"

struct session;

/* A MySQL error. The message is in the batch's arena. */
struct key_error {
    uint16_t number;
    char sqlstate[6];
    /* The cluster has rolled the transaction back, or a table has changed under it. The caller may
     * succeed if it runs the transaction again from its first batch. */
    bool is_transient;
    struct slice message;
};

struct key_column {
    struct slice name;
    struct column_type type; /* It does not list the members of an ENUM or SET. */
    bool is_key;             /* The column is part of the primary key. */
    bool is_generated;
};

/* A table and a list of its columns. Names and privileges are resolved once for each target, so the
 * operations of a batch should share a target where they can. A batch does not change a target, so
 * it may be a constant. */
struct key_target {
    struct slice database, table;
    /* The columns that a read returns or a write sets. If `columns` is NULL, a read returns
     * those of SELECT *, and a write sets none. A read with `columns` set and a count of 0 only
     * tells whether the row exists. */
    const struct slice *columns;
    uint32_t column_count;
    /* The number of values in each key. It must be that of the primary key's columns, unless
     * allows_prefix is set. */
    uint32_t key_count;
    /* The names of the key's values, in any order. NULL means the order of the primary key. */
    const struct slice *key_columns;
    /* A read may give only the leading columns of the key. It returns all rows that begin with
     * them, in key order. */
    bool allows_prefix;
    /* Reads return a TIMESTAMP as VALUE_TIMESTAMP, and not as a DATETIME in the session's zone. */
    bool keeps_timestamps;
    /* A KEY_DELETE also returns the columns of its row, like a read. */
    bool returns_deleted;
};

enum key_operation_kind {
    KEY_READ,            /* SELECT columns WHERE key */
    KEY_READ_SHARED,     /* .. FOR SHARE, which also locks a key that has no row */
    KEY_READ_FOR_UPDATE, /* .. FOR UPDATE, likewise */
    KEY_INSERT,          /* INSERT (key, columns) */
    KEY_UPSERT,          /* KEY_UPDATE if the key has a row, and otherwise KEY_INSERT */
    KEY_UPDATE,          /* UPDATE SET columns WHERE key */
    KEY_DELETE,          /* DELETE WHERE key */
    KEY_SEARCH,          /* SELECT columns WHERE ranges AND filter ORDER BY index LIMIT limit */
    /* Any SELECT, INSERT, REPLACE, UPDATE or DELETE, for other work that has no key. */
    KEY_STATEMENT,
};

/* The text of a KEY_STATEMENT, with qualified table names and a `?` for each value. */
struct key_statement {
    struct slice text;
    uint32_t value_count;
};

enum key_test {
    KEY_IS_EQUAL,
    KEY_IS_NOT_EQUAL,
    KEY_IS_LESS,
    KEY_IS_AT_MOST,
    KEY_IS_GREATER,
    KEY_IS_AT_LEAST,
    KEY_IS_NULL,
    KEY_IS_NOT_NULL,
    KEY_AND,
    KEY_OR,
    KEY_NAND,
    KEY_NOR,
};

/* A node of a condition, which has SQL's logic of three values. */
struct key_filter {
    enum key_test test;
    uint32_t operand_count; /* It is above 0 for the tests from KEY_AND on, and otherwise 0. */
    struct slice column;
    struct value value;
};

/* One end of a range. It has values for the first `count` columns of the index, and is compared
 * with them column by column. NULL is the smallest value. A count of 0 means no limit. */
struct key_search_bound {
    const struct value *values;
    uint32_t count;
    bool is_inclusive;
};

enum key_order { KEY_ANY_ORDER, KEY_ASCENDING, KEY_DESCENDING };

/* The operand of a KEY_SEARCH. Its values must fit their columns exactly, like those of a key. A
 * TIMESTAMP is in UTC in both directions, because local times have no unique order. */
struct key_search {
    struct key_target target; /* Only its table and its columns count. */
    struct slice index;       /* If it is empty, there are no index columns, ranges or order. */
    const struct slice *index_columns; /* The names of the index's leading columns. */
    uint32_t index_column_count;
    const struct key_search_bound *bounds; /* The lower and the upper bound of each range. */
    uint32_t range_count;                  /* 0 means the whole index. */
    enum key_order order;
    const struct key_filter *filters; /* A tree in prefix order, or no nodes. */
    uint32_t filter_count;
    uint64_t limit;
};

/* The columns of a read's rows. */
struct key_columns {
    const struct key_column *items;
    uint32_t count;
};

struct key_operation {
    enum key_operation_kind kind;
    union {
        const struct key_target *target;
        const struct key_search *search;       /* For KEY_SEARCH. */
        const struct key_statement *statement; /* For KEY_STATEMENT. */
    };
    /* `key` has target->key_count values, and `values` has one for each column that a write sets.
     * They are converted to the columns' types as by INSERT, so a number may be given as text. A
     * binary string counts as utf8mb4 text unless its column is binary. A key that is NULL, or that
     * its columns cannot hold exactly, is an error. So is a write's VALUE_TIMESTAMP that SQL cannot
     * express, because the session's time zone repeats its hour. */
    const struct value *key, *values;

    /* The batch sets the remaining fields. They point into its arena. */
    const struct key_error *error; /* NULL if the operation has succeeded. */
    const struct key_columns *columns;
    /* The rows of a read, as row_count times columns->count values. ENUM and SET values are the
     * strings of their names. */
    const struct value *rows;
    /* The rows that a read has found, or that an UPDATE or DELETE has matched. It is 1 for a
     * KEY_INSERT and a KEY_UPSERT, and the affected rows for a KEY_STATEMENT that writes. */
    uint64_t row_count;
};

struct key_batch {
    struct key_operation *operations;
    uint32_t count;
    /* Receives the results. The batch fails if they exceed the arena's budget, or that of a
     * statement. The arena should draw on the connection's meter. */
    struct arena *arena;
    struct slice description; /* What SHOW PROCESSLIST shows as the statement's text. */
    /* The number of queries that count against MAX_QUERIES_PER_HOUR. 0 counts as 1. */
    uint32_t query_count;
    bool is_counted; /* The batch continues or repeats queries that have been counted already. */
    /* An operation that fails makes the whole batch fail. Otherwise only that operation is undone,
     * and the others commit together. */
    bool is_atomic;
    /* The transaction stays open for the session's next batch, with its locks and its snapshot. A
     * later batch without this flag commits it, and may be empty. */
    bool keeps_transaction;
    const struct key_error *error; /* The batch sets this if it fails. */
};

/* (fiber) Runs the batch in the transaction that the previous batch has kept, or else in a new one
 * at REPEATABLE READ. Returns false if the batch as a whole has failed. Its transaction is then
 * rolled back, and the operations' results are void, except that the `error` of an operation that
 * made an atomic batch fail is set. If session_is_in_doubt holds afterwards, the commit may have
 * happened. The caller must then close the connection, and must not report a failure. */
MUST_USE bool session_run_keys(struct session *session, struct key_batch *batch);
/* (fiber) Rolls back the transaction that a batch has kept, if there is one. */
void session_roll_back_keys(struct session *session);

struct key_table {
    struct key_columns columns; /* The columns on which the account has some privilege. */
    struct key_columns key;     /* The columns of the primary key, in its order. */
};
/* (fiber) Describes a table in `arena` without a request to a shard, and returns NULL. Returns an
 * error if the table does not exist or has no primary key. An account without privileges on the
 * table gets ER_TABLEACCESS_DENIED_ERROR (1142) whether it exists or not, as it does from a batch.
 */
MUST_USE const struct key_error *session_describe_keys(struct session *session,
                                                       const struct key_target *target,
                                                       struct arena *arena,
                                                       struct key_table *table_out);

#endif
