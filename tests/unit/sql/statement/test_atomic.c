/* test_atomic.c: tests that a DDL or account statement takes effect completely or not at all.
 *
 * Each statement is interrupted at its first wait, then at its second, and so on until it finishes.
 * The interruption is a KILL, a crash of the SQL daemon, or a crash of the controller with or
 * without a long outage. Afterwards the whole schema must equal that from before the statement or
 * that of an undisturbed run, and it must agree with the reply if the client got one. No job and no
 * table lock may be left (V11).
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/codec/base64.h"
#include "binlog/format/rows.h"
#include "tests/unit/sql/session_world.h"

#define WAITS_MAX  600
#define DUMP_BYTES 16384
#define OUTAGE_US  12000000 /* Longer than an ordinary request waits for the controller. */

enum { VICTIM, OTHER };
enum interruption {
    BY_KILL,
    BY_DAEMON_CRASH,
    BY_CONTROLLER_CRASH,
    BY_CONTROLLER_OUTAGE,
    INTERRUPTION_COUNT
};

static struct session_world *world;

static void run(const char *text) {
    const char *answer = session_world_query(world, OTHER, text);
    cr_assert(strncmp(answer, "ok", 2) == 0, "%s gives %s", text, answer);
}

/* Recreates everything that the statements under test change. */
static void reset(void) {
    static const char *const texts[] = {
        "DROP DATABASE IF EXISTS test",
        "DROP USER IF EXISTS a, b, c, d, r, s",
        "RESET PERSIST",
        "CREATE DATABASE test",
        "USE test",
        "CREATE TABLE t (id INT PRIMARY KEY, a INT, b INT, c INT, KEY ka (a), CHECK (id > 0))",
        "CREATE TABLE u (id INT PRIMARY KEY, t INT, FOREIGN KEY (t) REFERENCES t (id))",
        "CREATE TABLE n (a INT, b INT)",
        "INSERT INTO t VALUES (1, 1, 1, 7), (2, 2, 2, 7), (3, 3, 3, 7)",
        "INSERT INTO u VALUES (1, 1), (2, 3)",
        "INSERT INTO n VALUES (1, 1), (2, 2)",
        "CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW SET @g = 1",
        "CREATE VIEW v AS SELECT 1",
        "CREATE VIEW w AS SELECT 2",
        "CREATE PROCEDURE p() DO 1",
        "CREATE EVENT e ON SCHEDULE EVERY 1 YEAR DISABLE DO DO 1",
        "CREATE ROLE r, s",
        "CREATE USER a, b",
        "GRANT r TO a, b",
        "GRANT EXECUTE ON PROCEDURE p TO a, b",
        "GRANT SELECT ON test.* TO a",
    };
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) run(texts[i]);
    session_world_query(world, VICTIM, "USE test");
}

struct dump {
    char text[DUMP_BYTES];
    size_t size;
};

static void dump_add(struct dump *dump, const char *format, const char *name) {
    char query[256];
    snprintf(query, sizeof query, format, name);
    const char *answer = session_world_query(world, OTHER, query);
    size_t left = DUMP_BYTES - dump->size;
    size_t size = (size_t)snprintf(dump->text + dump->size, left, "%s\n", answer);
    cr_assert_lt(size, left);
    dump->size += size;
}

/* Describes all definitions, rows, programs and accounts as a client sees them. */
static void dump_take(struct dump *dump) {
    static const char *const tables[] = {"t", "u", "n", "x"}, *const users[] = {"a", "b", "c", "d"};
    static const char *const queries[] = {
        "SHOW FULL TABLES",
        "SELECT trigger_name, event_object_table FROM information_schema.triggers",
        "SELECT routine_name FROM information_schema.routines WHERE routine_schema = 'test'",
        "SELECT event_name FROM information_schema.events",
        "SELECT user, account_locked FROM mysql.user ORDER BY 1",
        "SELECT user, default_role_user FROM mysql.default_roles ORDER BY 1, 2",
        "SELECT * FROM performance_schema.persisted_variables ORDER BY 1",
    };
    dump->size = 0;
    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) dump_add(dump, "%s", queries[i]);
    for (size_t i = 0; i < ARRAY_COUNT(tables); i++) {
        dump_add(dump, "SHOW CREATE TABLE %s", tables[i]);
        dump_add(dump, "SELECT * FROM %s ORDER BY 1, 2", tables[i]);
    }
    for (size_t i = 0; i < ARRAY_COUNT(users); i++) dump_add(dump, "SHOW GRANTS FOR %s", users[i]);
}

/* Runs the statement with an interruption at one wait. Returns the first letter of "ok", "error" or
 * "closed", and sets *has_ended_out if the statement ended before that wait. */
static char interrupt(const char *text, enum interruption how, uint32_t wait_count,
                      bool *has_ended_out) {
    struct sql_pool *pool = session_world_pool(world);
    sql_pool_set_outage(pool, how == BY_CONTROLLER_OUTAGE ? OUTAGE_US : 0);
    if (how == BY_KILL)
        sql_pool_cancel_at(pool, wait_count);
    else
        sql_pool_crash_at(pool, how == BY_DAEMON_CRASH ? POOL_DAEMON : POOL_CONTROLLER, wait_count);
    char reply = session_world_query(world, VICTIM, text)[0];
    *has_ended_out = reply != 'c' && sql_pool_wait_count(pool) < wait_count;
    sql_pool_cancel_at(pool, 0);
    sql_pool_crash_at(pool, POOL_DAEMON, 0);
    if (reply == 'c') session_world_reconnect(world, VICTIM);
    return reply;
}

static void expect_atomic_with(const char *text, enum interruption how, const struct dump *before,
                               const struct dump *after) {
    static struct dump now;
    bool has_ended = false;
    for (uint32_t wait_count = 1; !has_ended; wait_count++) {
        cr_assert_leq(wait_count, WAITS_MAX, "%s does not end", text);
        char reply = interrupt(text, how, wait_count, &has_ended);
        bool is_before = true;
        /* The second look is after the controller has finished or rolled back the change. */
        for (uint32_t look = 0; look < 2; look++) {
            dump_take(&now);
            is_before = strcmp(now.text, before->text) == 0;
            bool is_after = strcmp(now.text, after->text) == 0;
            cr_assert(reply == 'o'   ? is_after
                      : reply == 'e' ? is_before
                                     : is_before || is_after,
                      "%s, interrupted in way %d at wait %u, answers '%c' and leaves\n%s", text,
                      how, wait_count, reply, now.text);
            session_world_query(world, OTHER, "DO SLEEP(0.3)");
        }
        run("SET lock_wait_timeout = 5");
        run("FLUSH TABLES WITH READ LOCK"); /* This waits for all jobs and table locks. */
        run("UNLOCK TABLES");
        if (!is_before) {
            reset();
            continue;
        }
        /* No index or constraint of the statement may go on refusing rows. */
        run("BEGIN");
        run("INSERT INTO t VALUES (4, 1, 1, -1), (5, 1, 1, -1)");
        run("ROLLBACK");
    }
}

/* `expected` is the beginning of the reply that the statement gets without an interruption. */
static void expect_atomic(const char *text, const char *expected) {
    static struct dump before, after;
    reset();
    dump_take(&before);
    const char *answer = session_world_query(world, VICTIM, text);
    cr_assert(strncmp(answer, expected, strlen(expected)) == 0, "%s gives %s", text, answer);
    dump_take(&after);
    cr_assert_eq(strcmp(before.text, after.text) != 0, expected[0] == 'o', "%s leaves\n%s", text,
                 after.text);
    reset();
    for (enum interruption how = 0; how < INTERRUPTION_COUNT; how++)
        expect_atomic_with(text, how, &before, &after);
}

static void open_world(void) { world = session_world_open_crashing(); }
static void close_world(void) { session_world_close(world); }
TestSuite(atomic, .init = open_world, .fini = close_world);

Test(atomic, dropping_or_renaming_several_tables_or_views) {
    expect_atomic("DROP TABLE n, u, t", "ok");
    expect_atomic("DROP VIEW v, w", "ok");
    expect_atomic("RENAME TABLE t TO x, v TO t", "ok");
}

Test(atomic, statements_that_name_several_accounts) {
    expect_atomic("CREATE USER c, d DEFAULT ROLE r", "ok");
    expect_atomic("ALTER USER a, b ACCOUNT LOCK", "ok");
    expect_atomic("RENAME USER a TO c, b TO a, c TO b", "ok");
    expect_atomic("DROP USER a, r, s", "ok");
    expect_atomic("GRANT INSERT ON test.t TO a, b", "ok");
    expect_atomic("REVOKE r FROM a, b", "ok");
    expect_atomic("SET DEFAULT ROLE r TO a, b", "ok");
}

Test(atomic, an_error_at_a_later_account_changes_no_earlier_one) {
    expect_atomic("CREATE USER c, d IDENTIFIED WITH nothing", "error 1524");
    expect_atomic("CREATE USER c, c", "error 1396");
    expect_atomic("SET DEFAULT ROLE r TO a, s", "error 3530");
    expect_atomic("RENAME USER a TO c, b TO c", "error 1396");
}

Test(atomic, programs_and_their_grants) {
    expect_atomic("DROP PROCEDURE p", "ok");
    expect_atomic("ALTER EVENT e RENAME TO f", "ok");
    expect_atomic("CREATE TRIGGER h BEFORE INSERT ON n FOR EACH ROW SET @h = 1", "ok");
    expect_atomic("SET PERSIST_ONLY max_connections = 99, PERSIST_ONLY wait_timeout = 99", "ok");
}

Test(atomic, create_table_select) {
    expect_atomic("CREATE TABLE x (UNIQUE (a)) SELECT * FROM t", "ok 3");
    expect_atomic("CREATE TABLE x (FOREIGN KEY (a) REFERENCES t (id)) SELECT a, b FROM t", "ok 3");
    expect_atomic("CREATE TABLE x (UNIQUE (c)) SELECT * FROM t", "error 1062");
}

Test(atomic, an_alter_that_adds_an_index_among_other_changes) {
    expect_atomic("ALTER TABLE t DROP KEY ka, ADD UNIQUE ka (b), ALGORITHM = INPLACE", "ok 0");
    expect_atomic("ALTER TABLE t RENAME COLUMN id TO k, DROP CHECK t_chk_1, ADD KEY (b)", "ok 0");
    expect_atomic("ALTER TABLE t DROP c, ADD z INT FIRST, ADD KEY (b), ADD UNIQUE (a)", "ok 0");
    expect_atomic("ALTER TABLE t DROP KEY ka, COMMENT 'x', ADD UNIQUE (c)", "error 1062");
}

Test(atomic, an_alter_that_only_adds_a_unique_index_or_a_constraint) {
    expect_atomic("ALTER TABLE t ADD UNIQUE (b)", "ok 0");
    expect_atomic("ALTER TABLE t ADD CHECK (c > 0)", "ok 3");
}

Test(atomic, an_alter_that_indexes_a_new_column) {
    expect_atomic("ALTER TABLE t ADD z INT NOT NULL DEFAULT 5 FIRST, ADD KEY (z, b)", "ok 0");
    expect_atomic("ALTER TABLE n ADD z INT, ADD FOREIGN KEY (z) REFERENCES t (id)", "ok 0");
    expect_atomic("ALTER TABLE n ADD z INT DEFAULT 5, ADD UNIQUE (z)", "error 1062");
}

Test(atomic, an_alter_that_adds_constraints_among_other_changes) {
    expect_atomic("ALTER TABLE t DROP KEY ka, ADD UNIQUE (b), ADD CHECK (c > 0), "
                  "ADD FOREIGN KEY (b) REFERENCES t (id)",
                  "ok 3");
    expect_atomic("ALTER TABLE t COMMENT 'x', ADD FOREIGN KEY (c) REFERENCES u (id)", "error 1452");
}

Test(atomic, an_alter_that_renames_its_table) {
    expect_atomic("ALTER TABLE t ADD z INT, RENAME TO x", "ok 0");
    expect_atomic("ALTER TABLE t DROP KEY ka, ADD UNIQUE (b), RENAME TO x", "ok 0");
}

Test(atomic, a_rebuild_that_renames_its_table) {
    expect_atomic("ALTER TABLE t MODIFY c BIGINT, RENAME TO x, LOCK = NONE", "ok");
    expect_atomic("ALTER TABLE t MODIFY c BIGINT, RENAME TO x, ALGORITHM = COPY", "ok 3");
}

/* ---- power failures with `replicated` durability (D5) ---- */

static void open_replicated(void) { world = session_world_open_replicated(); }
TestSuite(power, .init = open_replicated, .fini = close_world);

/* Waits until the shards serve again after a power failure, and returns the query's answer. */
static const char *ask_afterwards(const char *query) {
    sql_pool_crash_at(session_world_pool(world), POOL_STORE, 0);
    session_world_query(world, OTHER, "DO SLEEP(2)");
    return session_world_query(world, OTHER, query);
}

Test(power, create_table_select_publishes_no_table_without_its_rows) {
    struct sql_pool *pool = session_world_pool(world);
    run("CREATE TABLE t (id INT PRIMARY KEY) SELECT 1 AS id UNION SELECT 2 UNION SELECT 3");
    bool has_ended = false;
    for (uint32_t attempt = 0; !has_ended; attempt++) {
        const uint32_t wait_count = 1 + attempt / 8; /* A disk may keep an unsynced write. */
        cr_assert_leq(wait_count, WAITS_MAX);
        sql_pool_crash_at(pool, POOL_STORE, wait_count);
        const char reply = session_world_query(world, VICTIM, "CREATE TABLE x SELECT * FROM t")[0];
        has_ended = sql_pool_wait_count(pool) < wait_count;
        const char *count = ask_afterwards("SELECT COUNT(*) FROM x");
        cr_assert(strcmp(count, "3") == 0 || (reply != 'o' && strcmp(count, "error 1146") == 0),
                  "a failure at wait %u leaves %s", wait_count, count);
        if (reply == 'c') session_world_reconnect(world, VICTIM);
        run("DROP TABLE IF EXISTS x");
    }
}

/* Returns how many inserts into the table a power failure directly after their commit loses. */
static uint32_t count_lost(const char *table, const char *gtid_uuid) {
    enum { INSERT_COUNT = 16 };
    char text[128];
    snprintf(text, sizeof text, "CREATE TABLE %s (id INT PRIMARY KEY)", table);
    run(text);
    for (uint32_t id = 1; id <= INSERT_COUNT; id++) {
        snprintf(text, sizeof text, "SET gtid_next = '%s:%u'", gtid_uuid != NULL ? gtid_uuid : "",
                 id);
        if (gtid_uuid != NULL) run(text);
        snprintf(text, sizeof text, "INSERT INTO %s VALUES (%u)", table, id);
        run(text);
        sql_pool_crash_stores(session_world_pool(world));
        ask_afterwards("SET gtid_next = AUTOMATIC");
    }
    snprintf(text, sizeof text, "SELECT COUNT(*) FROM %s", table);
    return INSERT_COUNT - (uint32_t)strtoul(ask_afterwards(text), NULL, 10);
}

Test(power, a_commit_with_the_progress_of_a_load_is_never_lost) {
    run("CREATE DATABASE tessera_import_1");
    cr_assert_gt(count_lost("ordinary", NULL), 0);
    cr_assert_eq(count_lost("tessera_import_1.steps", NULL), 0);
    cr_assert_eq(count_lost("mysql.tessera_restore_1", NULL), 0);
    cr_assert_eq(count_lost("applied", "3e11fa47-71ca-11e1-9e33-c80aa9429562"), 0);
}

Test(power, deleted_progress_of_a_load_never_returns) {
    run("CREATE TABLE mysql.tessera_restore_1 (id INT PRIMARY KEY)");
    for (uint32_t i = 0; i < 16; i++) {
        run("INSERT INTO mysql.tessera_restore_1 VALUES (1)");
        run("DELETE FROM mysql.tessera_restore_1 WHERE id = 1");
        sql_pool_crash_stores(session_world_pool(world));
        cr_assert_str_eq(ask_afterwards("SELECT COUNT(*) FROM mysql.tessera_restore_1"), "0");
    }
}

/* Returns a BINLOG statement that inserts one row into test.t, as an import from MySQL sends it. */
static const char *binlog_insert(uint32_t id, struct arena *arena) {
    struct binlog_column column = {.type = MYSQL_TYPE_LONG};
    const struct binlog_table table = {.id = 1,
                                       .database = SLICE_LITERAL("test"),
                                       .name = SLICE_LITERAL("t"),
                                       .column_count = 1,
                                       .columns = &column};
    const struct binlog_rows rows = {.type = BINLOG_WRITE_ROWS,
                                     .table_id = table.id,
                                     .flags = BINLOG_ROWS_STATEMENT_END,
                                     .column_count = 1,
                                     .after_columns = SLICE_LITERAL("\1")};
    const struct value value = value_of_int(id);
    struct buffer events = buffer_of(arena), text = buffer_of(arena);
    struct binlog_writer writer = {.out = &events};
    binlog_put_format(&writer);
    binlog_put_table_map(&writer, &table);
    const size_t start = binlog_rows_begin(&writer, &rows);
    cr_assert_eq(binlog_image_encode(&table, rows.after_columns, &value, arena, &events),
                 STATUS_OK);
    binlog_event_end(&writer, start);
    base64_append(buffer_slice(&events), &text);
    return arena_printf(arena, "BINLOG '%.*s'", (int)text.size, (const char *)text.data);
}

Test(power, the_rows_of_a_binlog_statement_are_never_lost) {
    struct arena arena;
    arena_open(&arena, sql_pool_source(session_world_pool(world)), 0);
    run("CREATE TABLE t (id INT PRIMARY KEY)");
    for (uint32_t id = 1; id <= 16; id++) {
        run(binlog_insert(id, &arena));
        sql_pool_crash_stores(session_world_pool(world));
        cr_assert_eq(strtoul(ask_afterwards("SELECT COUNT(*) FROM t"), NULL, 10), id);
    }
    arena_close(&arena);
}
