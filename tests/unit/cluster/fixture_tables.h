/* tests/unit/cluster/fixture_tables.h: small tables and simple statements for the cluster tests. */
#ifndef TESTS_UNIT_CLUSTER_FIXTURE_TABLES_H
#define TESTS_UNIT_CLUSTER_FIXTURE_TABLES_H

#include "tests/unit/cluster/fixture.h"

struct change_result;
struct scan_spec;
struct txn;

#define TEST_CLUSTER_DATABASE SLICE_LITERAL("test")

enum test_cluster_table_kind {
    TEST_CLUSTER_PLAIN, /* (id BIGINT PRIMARY KEY, value BIGINT, INDEX by_value (value)) */
    /* The same columns as TEST_CLUSTER_PLAIN, but by_value is a UNIQUE index. */
    TEST_CLUSTER_UNIQUE,
    TEST_CLUSTER_GLOBAL,     /* The same again, but by_value is a GLOBAL index. */
    TEST_CLUSTER_REPLICATED, /* Like TEST_CLUSTER_PLAIN, but fully replicated. */
};
/* Creates the table test.`name`, and the database `test` if it does not exist yet. */
MUST_USE enum status test_cluster_create_table(struct test_cluster_fiber *fiber, const char *name,
                                               enum test_cluster_table_kind kind);
/* Adds another index on the column `value`, like ALTER TABLE. */
MUST_USE enum status test_cluster_add_index(struct test_cluster_fiber *fiber, const char *table,
                                            const char *name, enum test_cluster_table_kind kind);
/* Turns the history off, so that the shards delete dropped tables at once (H5). */
void test_cluster_end_history(struct test_cluster_fiber *fiber);
/* Returns a table of the newest dictionary. Fails the test if it does not exist. */
const struct table *test_cluster_table(struct cluster *cluster, const char *name);
/* Pins the newest definition of a table, as a statement does, until test_cluster_unpin. */
void test_cluster_pin(struct test_cluster_fiber *fiber, const char *name, enum pin_kind kind);
void test_cluster_unpin(struct test_cluster_fiber *fiber);

struct slice test_cluster_row(struct test_cluster_fiber *fiber, const struct table *table,
                              int64_t id, int64_t value);
int64_t test_cluster_column(struct test_cluster_fiber *fiber, const struct table *table,
                            struct slice row, uint32_t column);
struct txn *test_cluster_begin(struct test_cluster_fiber *fiber, enum txn_kind kind);
/* Each of these functions runs as a statement of its own, and undoes the statement if it fails. */
MUST_USE enum status test_cluster_insert(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_update(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_delete(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id);
/* Reads the value of one row without a lock. Returns NOT_FOUND if there is no such row. */
MUST_USE enum status test_cluster_get(struct test_cluster_fiber *fiber, struct txn *txn,
                                      const struct table *table, int64_t id, int64_t *value_out);
/* Reads the value of one row with an exclusive lock. */
MUST_USE enum status test_cluster_lock(struct test_cluster_fiber *fiber, struct txn *txn,
                                       const struct table *table, int64_t id, int64_t *value_out);
/* Does the same with the table, lock_mode and wait_policy of `how`. */
MUST_USE enum status test_cluster_lock_as(struct test_cluster_fiber *fiber, struct txn *txn,
                                          const struct scan_spec *how, int64_t id,
                                          int64_t *value_out);
/* The ids and values that a full scan has returned, in the order of the scan. */
struct test_cluster_rows {
    int64_t ids[16384], values[16384];
    uint32_t count;
};
MUST_USE enum status test_cluster_scan(struct test_cluster_fiber *fiber, struct txn *txn,
                                       const struct table *table, uint32_t index,
                                       struct test_cluster_rows *rows_out);
/* Scans all rows with the table, index, order and row_limit of `how`. */
MUST_USE enum status test_cluster_scan_as(struct test_cluster_fiber *fiber, struct txn *txn,
                                          const struct scan_spec *how,
                                          struct test_cluster_rows *rows_out);
/* Runs UPDATE table SET value = value + `more`, pushed down to the shards. */
MUST_USE enum status test_cluster_change_all(struct test_cluster_fiber *fiber, struct txn *txn,
                                             const struct table *table, int64_t more);
/* Updates all rows like test_cluster_change_all, and also returns the row counts. */
MUST_USE enum status test_cluster_change_rows(struct test_cluster_fiber *fiber, struct txn *txn,
                                              const struct table *table, int64_t more,
                                              struct change_result *result_out);
MUST_USE enum status test_cluster_commit(struct txn *txn);
/* Each of these functions runs as one autocommit statement. */
MUST_USE enum status test_cluster_insert_now(struct test_cluster_fiber *fiber,
                                             const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_get_now(struct test_cluster_fiber *fiber,
                                          const struct table *table, int64_t id,
                                          int64_t *value_out);

#endif
