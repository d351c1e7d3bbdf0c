/* test_kill.c: tests that KILL QUERY leaves no lock behind, at whichever wait it ends a statement.
 * Each statement is cancelled at its first wait, then at its second, and so on until it finishes.
 */
#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/sql/session_world.h"

#define WAITS_MAX 400

enum { VICTIM, OTHER };

static struct session_world *world;

static void expect(uint32_t session, const char *text, const char *expected) {
    const char *answer = session_world_query(world, session, text);
    cr_expect_str_eq(answer, expected, "%s gives %s, not %s", text, answer, expected);
}

static void open_world(void) {
    world = session_world_open();
    expect(VICTIM, "CREATE TABLE t (id INT PRIMARY KEY, a INT, b VARCHAR(20), KEY (a))", "ok 0");
    expect(VICTIM, "CREATE TABLE u (id INT PRIMARY KEY, a INT, b VARCHAR(20), UNIQUE KEY (a))",
           "ok 0");
    expect(VICTIM, "INSERT INTO t VALUES (1,1,'a'),(2,2,'b'),(3,3,'c'),(4,4,'d')", "ok 4");
    expect(VICTIM, "INSERT INTO u SELECT * FROM t", "ok 4");
    expect(OTHER, "SET lock_wait_timeout = 1, innodb_lock_wait_timeout = 1", "ok 0");
}
static void close_world(void) { session_world_close(world); }
TestSuite(kill, .init = open_world, .fini = close_world, .timeout = 240);

/* Checks that another session can take every lock without waiting. */
static void expect_nothing_locked(const char *killed, uint32_t wait_count) {
    static const char *const asked[] = {
        "SELECT id FROM t FOR UPDATE NOWAIT",
        "SELECT id FROM u FOR UPDATE NOWAIT",
        "UPDATE t SET a = a + 0",
        "LOCK TABLES t WRITE, u WRITE",
        "UNLOCK TABLES",
        "SELECT 1 / GET_LOCK('k', 0) FROM t WHERE id = 1 FOR UPDATE",
        "DO RELEASE_ALL_LOCKS()",
    };
    for (size_t i = 0; i < ARRAY_COUNT(asked); i++) {
        const char *answer = session_world_query(world, OTHER, asked[i]);
        cr_assert(strstr(answer, "error") == NULL, "after %s was killed at wait %u: %s gives %s",
                  killed, wait_count, asked[i], answer);
    }
}

/* Kills a statement at each of its waits in turn. If the kill came too late, the statement `undo`
 * reverts its changes. */
static void expect_no_lock_left(const char *text, const char *undo) {
    for (uint32_t wait_count = 1; wait_count <= WAITS_MAX; wait_count++) {
        sql_pool_cancel_at(session_world_pool(world), wait_count);
        const char *answer = session_world_query(world, VICTIM, text);
        bool was_killed = strcmp(answer, "error 1317") == 0;
        bool has_ended = sql_pool_wait_count(session_world_pool(world)) < wait_count;
        sql_pool_cancel_at(session_world_pool(world), 0);
        if (was_killed) expect_nothing_locked(text, wait_count);
        if (undo != NULL) session_world_query(world, VICTIM, undo);
        expect_nothing_locked(text, wait_count);
        if (has_ended) return;
    }
    cr_assert_fail("%s waits more than %u times", text, WAITS_MAX);
}

Test(kill, a_killed_rename_of_several_tables_is_atomic) {
    for (uint32_t wait_count = 1; wait_count <= WAITS_MAX; wait_count++) {
        sql_pool_cancel_at(session_world_pool(world), wait_count);
        session_world_query(world, VICTIM, "RENAME TABLE t TO x, u TO t, x TO u");
        bool has_ended = sql_pool_wait_count(session_world_pool(world)) < wait_count;
        sql_pool_cancel_at(session_world_pool(world), 0);
        const char *answer = session_world_query(world, OTHER, "SELECT COUNT(*) FROM t, u");
        cr_assert(strstr(answer, "error") == NULL, "killed at wait %u: %s", wait_count, answer);
        if (has_ended) return;
    }
    cr_assert_fail("it waits more than %u times", WAITS_MAX);
}

Test(kill, interrupts_row_changes_at_every_wait) {
    expect_no_lock_left("UPDATE t SET b = 'y'", NULL);
    expect_no_lock_left("DELETE FROM u WHERE id > 2", "REPLACE INTO u SELECT * FROM t");
    expect_no_lock_left("REPLACE INTO u SELECT * FROM t", NULL);
    expect_no_lock_left("SELECT * FROM t FOR UPDATE", NULL);
}

Test(kill, interrupts_an_update_of_two_tables) {
    expect_no_lock_left("UPDATE t JOIN u ON u.id = t.id SET t.b = 'z', u.b = 'z'", NULL);
}

Test(kill, interrupts_insert_select) {
    expect_no_lock_left("INSERT INTO t SELECT id + 10, a, b FROM u", "DELETE FROM t WHERE id > 10");
}

Test(kill, interrupts_get_lock_and_table_lock_statements) {
    expect_no_lock_left("DO GET_LOCK('k', 1)", "DO RELEASE_ALL_LOCKS()");
    expect_no_lock_left("LOCK TABLES t WRITE, u READ", "UNLOCK TABLES");
    expect_no_lock_left("LOCK TABLES t READ", "UNLOCK TABLES");
    expect_no_lock_left("FLUSH TABLES WITH READ LOCK", "UNLOCK TABLES");
}

/* The trigger runs into a table lock, so the statement is rolled back and retried until it times
 * out. */
Test(kill, between_two_attempts_does_not_report_the_error_of_the_first) {
    expect(VICTIM, "CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW DELETE FROM u", "ok 0");
    expect(VICTIM, "SET lock_wait_timeout = 2", "ok 0"); /* Each attempt waits for one second. */
    expect(OTHER, "LOCK TABLES u WRITE", "ok 0");
    for (uint32_t wait_count = 1; wait_count <= WAITS_MAX; wait_count++) {
        sql_pool_cancel_at(session_world_pool(world), wait_count);
        const char *answer = session_world_query(world, VICTIM, "INSERT INTO t VALUES (5, 5, '')");
        if (strcmp(answer, "error 1205") == 0) return;
        cr_assert_str_eq(answer, "error 1317", "%s at wait %u", answer, wait_count);
    }
    cr_assert_fail("it waits more than %u times", WAITS_MAX);
}

Test(kill, interrupts_schema_changes) {
    expect_no_lock_left("ALTER TABLE t ADD COLUMN z INT FIRST", "ALTER TABLE t DROP COLUMN z");
    expect_no_lock_left("ALTER TABLE t ADD z INT, ALGORITHM = COPY", "ALTER TABLE t DROP z");
    expect_no_lock_left("CREATE INDEX k ON t (b)", "DROP INDEX k ON t");
    expect_no_lock_left("CREATE TABLE x AS SELECT * FROM t", "DROP TABLE IF EXISTS x");
    expect_no_lock_left("TRUNCATE u", "REPLACE INTO u SELECT * FROM t");
}

/* The other session's ALTER TABLE queues after the killed one, so it returns only when the cleanup
 * has finished. */
Test(kill, a_killed_addition_of_constraints_is_atomic) {
    static const char *const count =
        "SELECT (SELECT COUNT(*) FROM information_schema.table_constraints WHERE table_name = 'u'),"
        " (SELECT COUNT(*) FROM information_schema.statistics WHERE table_name = 'u')";
    expect(VICTIM, "ALTER TABLE u ADD c INT DEFAULT 1", "ok 0");
    for (uint32_t wait_count = 1; wait_count <= WAITS_MAX; wait_count++) {
        sql_pool_cancel_at(session_world_pool(world), wait_count);
        const char *answer =
            session_world_query(world, VICTIM,
                                "ALTER TABLE u ADD CONSTRAINT f FOREIGN KEY (c) REFERENCES t (id), "
                                "ADD CONSTRAINT k CHECK (c > 0)");
        bool is_made = strcmp(answer, "ok 4") == 0;
        cr_assert(is_made || strcmp(answer, "error 1317") == 0, "at %u: %s", wait_count, answer);
        bool has_ended = sql_pool_wait_count(session_world_pool(world)) < wait_count;
        sql_pool_cancel_at(session_world_pool(world), 0);
        expect(OTHER, "INSERT INTO u VALUES (9, 9, '', 9)", is_made ? "error 1452" : "ok 1");
        expect(OTHER, "DELETE FROM u WHERE id = 9", is_made ? "ok 0" : "ok 1");
        expect(OTHER, wait_count % 2 ? "ALTER TABLE t COMMENT 'a'" : "ALTER TABLE t COMMENT 'b'",
               "ok 0");
        expect(OTHER, count, is_made ? "4|3" : "2|2");
        if (is_made)
            expect(OTHER, "ALTER TABLE u DROP FOREIGN KEY f, DROP KEY f, DROP CHECK k", "ok 0");
        if (has_ended) return;
    }
    cr_assert_fail("it waits more than %u times", WAITS_MAX);
}

Test(kill, interrupts_short_stored_programs_that_call_each_other) {
    expect(VICTIM, "SET max_sp_recursion_depth = 12", "ok 0");
    expect(VICTIM, "CREATE PROCEDURE p(n INT) IF n > 0 THEN CALL p(n - 1); CALL p(n - 1); END IF",
           "ok 0");
    sql_pool_cancel_at(session_world_pool(world), 10);
    expect(VICTIM, "CALL p(12)", "error 1317");
}

/* ---- an error means "not committed" (X7) ---- */

struct late_case {
    const char *before[5]; /* The statements that run before the killed one. */
    const char *killed;
    /* A query that returns 1 if the killed statement took effect, and 0 if it had no effect at all.
     */
    const char *is_done;
    const char *undo[3];
};

static void ask_all(uint32_t session, const char *const *texts, size_t count) {
    for (size_t i = 0; i < count && texts[i] != NULL; i++)
        session_world_query(world, session, texts[i]);
}

static void expect_true_answers_with(const struct late_case *late, enum cancel_cause cause) {
    struct sql_pool *pool = session_world_pool(world);
    sql_pool_cancel_with(pool, cause);
    for (uint32_t wait_count = 1; wait_count <= WAITS_MAX; wait_count++) {
        ask_all(VICTIM, late->before, ARRAY_COUNT(late->before));
        sql_pool_cancel_at(pool, wait_count);
        char answer[16];
        snprintf(answer, sizeof answer, "%s", session_world_query(world, VICTIM, late->killed));
        char kind = answer[0]; /* the first letter of "ok", "error" or "closed" */
        bool has_ended = sql_pool_wait_count(pool) < wait_count;
        sql_pool_cancel_at(pool, 0);
        session_world_reconnect(world, VICTIM);
        session_world_query(world, OTHER, "DO SLEEP(0.1)"); /* Let the messages in flight arrive. */
        const char *done = session_world_query(world, OTHER, late->is_done);
        cr_assert(kind == 'c' || strcmp(done, kind == 'o' ? "1" : "0") == 0,
                  "%s, cancelled by %d at wait %u, answers '%c' and leaves %s", late->killed, cause,
                  wait_count, kind, done);
        cr_assert(!has_ended || kind == 'o', "%s gives %s without a KILL", late->killed, answer);
        ask_all(OTHER, late->undo, ARRAY_COUNT(late->undo));
        if (has_ended) return;
    }
    cr_assert_fail("%s waits more than %u times", late->killed, WAITS_MAX);
}

Test(kill, a_killed_commit_fails_only_if_nothing_is_committed) {
    static const char *const inserted = "SELECT COUNT(*) > 0 FROM u WHERE id > 4";
    static const char *const delete = "DELETE FROM u WHERE id > 4";
    static const char *const insert = "INSERT INTO u (id, a) VALUES (5, 5), (6, 6), (7, 7)";
    const struct late_case cases[] = {
        {{0},
         "INSERT INTO t VALUES (5, 5, '')",
         "SELECT COUNT(*) FROM t WHERE id = 5",
         {"DELETE FROM t WHERE id = 5"}},
        {{0},
         "UPDATE t SET a = 9 WHERE id = 1",
         "SELECT COUNT(*) FROM t WHERE a = 9",
         {"UPDATE t SET a = 1 WHERE id = 1"}},
        {{0}, insert, inserted, {delete}},
        {{"BEGIN", insert}, "COMMIT", inserted, {delete}},
        {{"XA START 'x'", insert, "XA END 'x'"}, "XA COMMIT 'x' ONE PHASE", inserted, {delete}},
        {{"XA START 'x'", insert, "XA END 'x'", "XA PREPARE 'x'"},
         "XA COMMIT 'x'",
         inserted,
         {"XA ROLLBACK 'x'", delete}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        for (enum cancel_cause cause = CANCEL_QUERY; cause <= CANCEL_SHUTDOWN; cause++)
            expect_true_answers_with(&cases[i], cause);
}

#define COUNT_COLUMNS "SELECT COUNT(*) FROM information_schema.columns WHERE table_schema = 'test' "

Test(kill, killed_ddl_fails_only_if_nothing_has_changed) {
    const struct late_case cases[] = {
        {{0},
         "CREATE TABLE x AS SELECT id FROM t",
         COUNT_COLUMNS "AND table_name = 'x'",
         {"DROP TABLE x"}},
        {{0},
         "ALTER TABLE t ADD z INT, ADD KEY (b)",
         COUNT_COLUMNS "AND column_name = 'z'",
         {"ALTER TABLE t DROP z", "ALTER TABLE t DROP KEY b"}},
        {{0},
         "ALTER TABLE t ADD z INT FIRST, RENAME TO x",
         COUNT_COLUMNS "AND column_name = 'z'",
         {"RENAME TABLE x TO t", "ALTER TABLE t DROP z"}},
        {{"CREATE TABLE x (z INT)", "CREATE TABLE y (z INT)"},
         "DROP TABLE x, y",
         "SELECT CASE (" COUNT_COLUMNS "AND column_name = 'z') WHEN 0 THEN 1 WHEN 2 THEN 0 END",
         {0}},
        {{0},
         "CREATE USER a, b",
         "SELECT CASE COUNT(*) WHEN 2 THEN 1 WHEN 0 THEN 0 END FROM "
         "mysql.user WHERE user IN ('a', 'b')",
         {"DROP USER IF EXISTS a, b"}},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        expect_true_answers_with(&cases[i], CANCEL_QUERY);
        expect_true_answers_with(&cases[i], CANCEL_CONNECTION);
    }
}

Test(kill, interrupts_statements_that_read_whole_tables) {
    expect_no_lock_left("ANALYZE TABLE t", NULL);
    expect_no_lock_left("CHECK TABLE t", NULL);
    expect_no_lock_left("OPTIMIZE TABLE t", NULL);
}

/* Checks that a statement has at least so many steps, and that KILL ends it within a few. */
static void expect_steps(const char *text, const char *expected, uint32_t count_min) {
    struct sql_pool *pool = session_world_pool(world);
    expect(VICTIM, text, expected);
    cr_expect_geq(sql_pool_wait_count(pool), count_min, "%s has %u steps", text,
                  sql_pool_wait_count(pool));
    sql_pool_cancel_at(pool, count_min / 4);
    expect(VICTIM, text, "error 1317");
    cr_expect_lt(sql_pool_wait_count(pool), count_min / 2, "%s ignores KILL", text);
    sql_pool_cancel_at(pool, 0);
}

Test(kill, a_long_value_is_made_in_steps_of_128_kib) {
    static const char *const values[] = {"CAST(a AS BINARY(4000000))", "REPEAT(b, 4000000)",
                                         "LPAD(b, 4000000, 'xyz')", "SPACE(4000000 + a)",
                                         "CAST(CONCAT(RPAD(b, 2000000, b), b) AS CHAR(3000000))"};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        char text[128];
        snprintf(text, sizeof text, "DO (SELECT COUNT(*) FROM t WHERE %s = 'z')", values[i]);
        expect_steps(text, "ok 0", 120);
    }
}

Test(kill, rows_and_the_steps_of_programs_count_as_work) {
    expect_steps("DO (SELECT COUNT(RAND()) FROM t a, t b, t c, t d, t e, t f, t g, t h)", "ok 0",
                 250);
    expect(VICTIM, "CREATE PROCEDURE p(n INT) WHILE n > 0 DO SET n = n - 1; END WHILE", "ok 0");
    expect_steps("CALL p(10000)", "ok 0", 150);
}
