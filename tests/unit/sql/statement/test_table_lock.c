/* test_table_lock.c: tests of which statements wait for which open transactions (V4). The two
 * sessions never run at the same time, so a statement that waits fails with ER_LOCK_WAIT_TIMEOUT
 * (1205) after a second of simulated time. */
#include <criterion/criterion.h>

#include "tests/unit/sql/session_world.h"

enum { HOLDER, CHANGER };

static struct session_world *world;

static void expect(uint32_t session, const char *text, const char *expected) {
    const char *answer = session_world_query(world, session, text);
    cr_expect_str_eq(answer, expected, "%s gives %s, not %s", text, answer, expected);
}

static void run(uint32_t session, const char *text) {
    const char *answer = session_world_query(world, session, text);
    cr_assert(strstr(answer, "error") == NULL, "%s gives %s", text, answer);
}

static void expect_wait(const char *text) { expect(CHANGER, text, "error 1205"); }

static void open_world(void) {
    world = session_world_open();
    run(HOLDER, "CREATE TABLE t (id INT PRIMARY KEY, v INT, KEY k (v))");
    run(HOLDER, "INSERT INTO t VALUES (1, 10), (2, 20)");
    run(HOLDER, "CREATE TABLE other (id INT PRIMARY KEY)");
    run(CHANGER, "SET lock_wait_timeout = 1");
}
static void close_world(void) { session_world_close(world); }
TestSuite(table_lock, .init = open_world, .fini = close_world, .timeout = 240);

static void expect_all_changes_wait(void) {
    static const char *const changes[] = {
        "ALTER TABLE t MODIFY v BIGINT",
        "ALTER TABLE t ADD COLUMN w INT",
        "ALTER TABLE t ADD CHECK (v > 0)",
        "ALTER TABLE t RENAME TO x",
        "ALTER TABLE t PARTITION BY HASH (id) PARTITIONS 2",
        "DROP INDEX k ON t",
        "TRUNCATE t",
        "RENAME TABLE other TO y, t TO x",
        "DROP TABLE other, t",
        "DROP DATABASE test",
        "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET NEW.v = 1",
        "LOCK TABLES t WRITE",
    };
    for (size_t i = 0; i < ARRAY_COUNT(changes); i++) expect_wait(changes[i]);
    run(CHANGER, "ALTER TABLE other COMMENT 'not in use'");
}

Test(table_lock, changes_wait_for_a_transaction_which_then_goes_on) {
    static const char *const uses[] = {
        "SELECT v FROM t WHERE id = 1", "SELECT v FROM t WHERE v > 50 FOR SHARE",
        "SELECT v FROM t WHERE id = 1 FOR UPDATE", "UPDATE t SET v = v + 1 WHERE id = 1"};
    for (size_t i = 0; i < ARRAY_COUNT(uses); i++) {
        run(HOLDER, "BEGIN");
        run(HOLDER, uses[i]);
        expect_all_changes_wait();
        expect(HOLDER, "UPDATE t SET v = v + 1 WHERE id = 2", "ok 1");
        run(HOLDER, "COMMIT");
    }
    run(CHANGER, "ALTER TABLE t MODIFY v BIGINT");
    expect(CHANGER, "SELECT * FROM t ORDER BY id", "1|11\n2|24");
}

Test(table_lock, changes_wait_for_a_prepared_branch) {
    static const char *const uses[] = {"SELECT v FROM t WHERE id = 1 FOR UPDATE",
                                       "SELECT v FROM t WHERE v > 50 FOR UPDATE",
                                       "INSERT INTO t VALUES (3, 30)"};
    run(HOLDER, "CREATE TABLE written (id INT)");
    for (size_t i = 0; i < ARRAY_COUNT(uses); i++) {
        run(HOLDER, "XA START 'x'");
        run(HOLDER, "INSERT INTO written VALUES (1)"); /* Without a write, PREPARE would unlock. */
        run(HOLDER, uses[i]);
        run(HOLDER, "XA END 'x'");
        run(HOLDER, "XA PREPARE 'x'");
        expect_all_changes_wait();
        run(HOLDER, "XA COMMIT 'x'");
    }
    run(CHANGER, "RENAME TABLE t TO x");
    expect(CHANGER, "SELECT COUNT(*) FROM x", "3");
}

Test(table_lock, partition_changes_wait) {
    run(HOLDER, "CREATE TABLE p (id INT PRIMARY KEY) PARTITION BY RANGE (id) "
                "(PARTITION a VALUES LESS THAN (10), PARTITION b VALUES LESS THAN (20))");
    run(HOLDER, "XA START 'x'");
    run(HOLDER, "INSERT INTO p VALUES (1)");
    for (uint32_t is_prepared = 0; is_prepared < 2; is_prepared++) {
        expect_wait("ALTER TABLE p DROP PARTITION a");
        expect_wait("ALTER TABLE p TRUNCATE PARTITION a");
        expect_wait("ALTER TABLE p EXCHANGE PARTITION a WITH TABLE other");
        if (is_prepared) break;
        run(HOLDER, "XA END 'x'");
        run(HOLDER, "XA PREPARE 'x'");
    }
    run(HOLDER, "XA COMMIT 'x'");
    run(CHANGER, "ALTER TABLE p EXCHANGE PARTITION a WITH TABLE other");
    expect(CHANGER, "SELECT * FROM other", "1");
}

Test(table_lock, tables_reached_through_foreign_keys_triggers_and_views_are_in_use) {
    run(HOLDER, "CREATE TABLE child (id INT PRIMARY KEY, t_id INT, "
                "FOREIGN KEY (t_id) REFERENCES t (id) ON DELETE CASCADE)");
    run(HOLDER, "CREATE TABLE grandchild (id INT, FOREIGN KEY (id) REFERENCES child (id) "
                "ON DELETE CASCADE)");
    run(HOLDER, "CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW INSERT INTO other VALUES (1)");
    run(HOLDER, "CREATE VIEW w AS SELECT id FROM other");
    static const char *const cases[][2] = {
        {"INSERT INTO child VALUES (1, 1)", "RENAME TABLE t TO x"},
        {"DELETE FROM t WHERE id = 1", "TRUNCATE grandchild"},
        {"UPDATE t SET v = 0 WHERE id = 1", "TRUNCATE other"},
        {"UPDATE t SET v = 0 WHERE id = 1", "DROP TRIGGER g"},
        {"SELECT * FROM w", "DROP TABLE other"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        run(HOLDER, "BEGIN");
        run(HOLDER, cases[i][0]);
        expect_wait(cases[i][1]);
        run(HOLDER, "ROLLBACK");
    }
}

Test(table_lock, a_trigger_waits_for_the_lock_of_its_table) {
    run(HOLDER, "CREATE TRIGGER g AFTER UPDATE ON t FOR EACH ROW INSERT INTO other VALUES (1)");
    run(HOLDER, "LOCK TABLES other READ");
    run(CHANGER, "SET lock_wait_timeout = 5");
    run(CHANGER, "BEGIN");
    run(CHANGER, "INSERT INTO t VALUES (3, 30)");
    uint64_t since_us = sql_pool_now_us(session_world_pool(world));
    expect_wait("UPDATE t SET v = 0 WHERE id = 1");
    cr_expect_geq(sql_pool_now_us(session_world_pool(world)) - since_us, 5000000);
    run(HOLDER, "UNLOCK TABLES");
    run(CHANGER, "COMMIT");
    expect(CHANGER, "SELECT SUM(v) FROM t", "60");
}

Test(table_lock, a_read_lock_waits_for_writers_but_not_for_readers) {
    run(HOLDER, "BEGIN");
    run(HOLDER, "SELECT * FROM t");
    run(CHANGER, "LOCK TABLES t READ");
    run(HOLDER, "SET lock_wait_timeout = 1");
    expect(HOLDER, "DELETE FROM t", "error 1205");
    run(CHANGER, "UNLOCK TABLES");
    expect(HOLDER, "DELETE FROM t", "ok 2");
    expect_wait("LOCK TABLES t READ");
}

Test(table_lock, the_global_read_lock_stops_commits_instead_of_waiting) {
    run(HOLDER, "SET lock_wait_timeout = 1");
    run(HOLDER, "XA START 'x'");
    run(HOLDER, "INSERT INTO other VALUES (1)");
    run(HOLDER, "XA END 'x'");
    run(HOLDER, "XA PREPARE 'x'");
    run(HOLDER, "BEGIN");
    run(HOLDER, "DELETE FROM t");
    run(CHANGER, "FLUSH TABLES WITH READ LOCK");
    expect(HOLDER, "COMMIT", "error 1205");
    run(HOLDER, "ROLLBACK");
    expect(HOLDER, "XA COMMIT 'x'", "error 1205");
    run(CHANGER, "UNLOCK TABLES");
    run(HOLDER, "XA COMMIT 'x'");
}

Test(table_lock, an_xa_branch_releases_tables_at_a_savepoint_and_keeps_its_name) {
    run(HOLDER, "XA START 'x'");
    run(HOLDER, "SAVEPOINT first");
    run(HOLDER, "DELETE FROM other");
    run(HOLDER, "ROLLBACK TO first");
    run(CHANGER, "TRUNCATE other");
    expect(CHANGER, "XA START 'x'", "error 1440");
    run(HOLDER, "SELECT * FROM t");
    run(HOLDER, "SAVEPOINT second");
    run(HOLDER, "SELECT * FROM other");
    run(HOLDER, "ROLLBACK TO second");
    run(CHANGER, "TRUNCATE other");
    run(HOLDER, "INSERT INTO other (id) VALUES (77)");
    run(HOLDER, "XA END 'x'");
    run(HOLDER, "XA PREPARE 'x'");
    run(CHANGER, "XA COMMIT 'x'");
    expect(CHANGER, "SELECT id FROM other", "77");
}

/* mysqldump --single-transaction relies on this. */
Test(table_lock, a_rollback_to_a_savepoint_releases_tables_unless_rows_are_locked) {
    run(HOLDER, "START TRANSACTION WITH CONSISTENT SNAPSHOT");
    run(HOLDER, "SAVEPOINT s");
    run(HOLDER, "SELECT * FROM other");
    run(HOLDER, "ROLLBACK TO s");
    run(CHANGER, "TRUNCATE other");
    run(HOLDER, "SELECT * FROM t FOR UPDATE");
    run(HOLDER, "ROLLBACK TO s");
    expect_wait("TRUNCATE t");
}
