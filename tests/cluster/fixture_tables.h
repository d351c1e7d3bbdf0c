/* tests/cluster/fixture_tables.h: small tables and one-line statements for tests in a pool. */
#ifndef TESTS_CLUSTER_FIXTURE_TABLES_H
#define TESTS_CLUSTER_FIXTURE_TABLES_H

#include "tests/cluster/fixture.h"

#define TEST_CLUSTER_DATABASE SLICE_LITERAL("test")

enum test_cluster_table_kind {
    TEST_CLUSTER_PLAIN,  /* (id BIGINT PRIMARY KEY, value BIGINT, INDEX by_value (value)) */
    TEST_CLUSTER_UNIQUE, /* the same with UNIQUE by_value */
};
/* CREATE DATABASE test unless it is there, CREATE TABLE test.`name`; (fiber). */
MUST_USE enum status test_cluster_create_table(struct test_cluster_fiber *fiber, const char *name,
                                               enum test_cluster_table_kind kind);
/* ALTER TABLE: one more index on `value`; (fiber). */
MUST_USE enum status test_cluster_add_index(struct test_cluster_fiber *fiber, const char *table,
                                            const char *name, enum test_cluster_table_kind kind);
/* Of the newest dictionary; CHECKs that it is there. */
const struct table *test_cluster_table(struct cluster *cluster, const char *name);

struct slice test_cluster_row(struct test_cluster_fiber *fiber, const struct table *table,
                              int64_t id, int64_t value);
int64_t test_cluster_column(struct test_cluster_fiber *fiber, const struct table *table,
                            struct slice row, uint32_t column);
struct txn *test_cluster_begin(struct test_cluster_fiber *fiber, enum txn_kind kind);
/* Each begins a statement of its own; a failing one is undone. */
MUST_USE enum status test_cluster_insert(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_update(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_delete(struct test_cluster_fiber *fiber, struct txn *txn,
                                         const struct table *table, int64_t id);
/* NOT_FOUND: no such row. */
MUST_USE enum status test_cluster_get(struct test_cluster_fiber *fiber, struct txn *txn,
                                      const struct table *table, int64_t id, int64_t *value_out);
/* The same, with an exclusive lock. */
MUST_USE enum status test_cluster_lock(struct test_cluster_fiber *fiber, struct txn *txn,
                                       const struct table *table, int64_t id, int64_t *value_out);
/* All rows over `index`; ids and values in the order they came. */
struct test_cluster_rows {
    int64_t ids[16384], values[16384];
    uint32_t count;
};
MUST_USE enum status test_cluster_scan(struct test_cluster_fiber *fiber, struct txn *txn,
                                       const struct table *table, uint32_t index,
                                       struct test_cluster_rows *rows_out);
/* The same; `how` has table, index, order and row_limit. */
MUST_USE enum status test_cluster_scan_as(struct test_cluster_fiber *fiber, struct txn *txn,
                                          const struct scan_spec *how,
                                          struct test_cluster_rows *rows_out);
/* UPDATE name SET value = value + `more`, where the rows are. */
MUST_USE enum status test_cluster_change_all(struct test_cluster_fiber *fiber, struct txn *txn,
                                             const struct table *table, int64_t more);
/* The same, and how many rows that were. */
MUST_USE enum status test_cluster_change_rows(struct test_cluster_fiber *fiber, struct txn *txn,
                                              const struct table *table, int64_t more,
                                              struct change_result *result_out);
MUST_USE enum status test_cluster_commit(struct txn *txn);
/* One autocommit statement. */
MUST_USE enum status test_cluster_insert_now(struct test_cluster_fiber *fiber,
                                             const struct table *table, int64_t id, int64_t value);
MUST_USE enum status test_cluster_get_now(struct test_cluster_fiber *fiber,
                                          const struct table *table, int64_t id,
                                          int64_t *value_out);

#endif
