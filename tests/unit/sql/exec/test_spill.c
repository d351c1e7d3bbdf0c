/* test_spill.c: tests of statements that spill to disk. Their results must equal those with
 * unlimited memory. */
#include <criterion/criterion.h>

#include "tests/unit/sql/exec_world.h"
#include "tests/unit/sql/spill_memory.h"

static struct exec_world *world;
static struct spill_memory spill;

static void open_world(void) {
    world = exec_world_open();
    spill_memory_open(&spill);
}
static void close_world(void) {
    exec_world_close(world);
    cr_expect_eq(spill.open_count, 0);
}
TestSuite(exec_spill, .init = open_world, .fini = close_world, .timeout = 300);

static void expect(const char *text, const char *expected) {
    const char *answer = exec_world_run(world, text);
    cr_expect_str_eq(answer, expected, "%s\n gives\n%s\n not\n%s", text, answer, expected);
}

/* Creates the table t with 2,048 rows. The column k has duplicates, `name` has duplicates that
 * differ in case, and `wide` is long and unique. */
static void open_table(void) {
    expect("CREATE TABLE t (id INT PRIMARY KEY, k INT, name VARCHAR(40), d DECIMAL(40,4), "
           "wide VARCHAR(200))",
           "ok");
    expect("INSERT INTO t VALUES (1, 7, 'a7', 1.5, 'w')", "ok 1");
    for (int rows = 1; rows < 2048; rows *= 2) {
        const char *answer = exec_world_run(
            world, arena_printf(
                       &world->arena,
                       "INSERT INTO t SELECT id + %d, IF((id + %d) %% 11 = 0, NULL, (id * 37 + "
                       "%d) %% 301), CONCAT(IF(id %% 3 = 0, 'N', 'n'), (id * 7 + %d) %% 501), d * "
                       "1.0 + 123456789012345678901.25, CONCAT(id + %d, REPEAT('x', 100)) FROM t",
                       rows, rows, rows, rows, rows));
        cr_assert(strncmp(answer, "ok", 2) == 0, "%s", answer);
    }
    /* Waits until the last commit is complete in all shards. Before that, the shards reply in
     * another order, which changes which of two equal names comes first. */
    expect("SELECT COUNT(*) FROM t", "2048");
}

/* Checks that a query has the same result with little memory as with unlimited memory, and that it
 * really spills under the smallest limit. */
static void expect_same(const char *text) {
    world->spill_files = NULL;
    const char *expected = exec_world_run(world, text);
    cr_assert(strncmp(expected, "error", 5) != 0, "%s: %s", text, expected);
    world->spill_files = &spill.files;
    static const uint64_t budgets[] = {1024, 64 * 1024};
    for (uint32_t i = 0; i < ARRAY_COUNT(budgets); i++) {
        world->keep_bytes = budgets[i];
        uint64_t before = spill.bytes_written;
        const char *answer = exec_world_run(world, text);
        cr_expect_str_eq(answer, expected, "%s\n with %lu bytes gives\n%.400s\n not\n%.400s", text,
                         budgets[i], answer, expected);
        if (i == 0) cr_expect_gt(spill.bytes_written, before, "%s wrote nothing", text);
        cr_expect_eq(spill.open_count, 0);
    }
}

Test(exec_spill, sorts_give_the_same_order) {
    open_table();
    expect_same("SELECT id, wide FROM t ORDER BY wide");
    expect_same("SELECT id, k, d FROM t ORDER BY k DESC, id");
    expect_same("SELECT id, name FROM t ORDER BY name, id DESC");
    expect_same("SELECT d, id FROM t ORDER BY d DESC, k");
    expect_same("SELECT k FROM t ORDER BY k");
    /* Columns share the bytes of the first sort key, and one only begins like it. */
    expect_same("SELECT wide, name, wide AS again, LEFT(wide, 3) FROM t ORDER BY wide DESC");
    /* Several columns refer to the same long value. */
    expect_same("SELECT id, d, MD5(w) FROM (SELECT id, d, CAST(REPEAT(wide, 45) AS BINARY) AS w "
                "FROM t LIMIT 300) x ORDER BY w DESC");
    expect_same(
        "SELECT MD5(a), d, MD5(b), e, MD5(c) FROM (SELECT DISTINCT w AS a, d, w AS b, '' AS "
        "e, w AS c FROM (SELECT d, REPEAT(wide, 45) AS w FROM t LIMIT 300) x) y ORDER BY b");
    expect_same("SELECT id FROM t ORDER BY wide LIMIT 1900, 10");
    expect_same("SELECT id, wide FROM t ORDER BY name, id LIMIT 1500");
}

Test(exec_spill, a_sort_of_many_runs_needs_few_passes_and_little_memory) {
    open_table();
    world->spill_files = &spill.files;
    world->keep_bytes = 1024;
    world->budget_bytes = 4 * MIB;
    expect("SELECT id FROM t ORDER BY RPAD(10000 - id, 1000, 'x') LIMIT 2047, 1", "1");
    cr_expect_lt(spill.bytes_written, 5 * 2048 * 1100);
    expect("SELECT id FROM t WHERE id <= 50 ORDER BY REPEAT(99 - id, 100000) LIMIT 49, 1", "1");
}

Test(exec_spill, a_small_limit_needs_no_file) {
    open_table();
    world->spill_files = &spill.files;
    world->keep_bytes = 4 * 1024 * 1024;
    expect("SELECT id FROM t ORDER BY wide DESC LIMIT 3", "1\n9\n99");
    cr_expect_eq(spill.bytes_written, 0);
}

/* Operators that each stay within their own limit must still spill if their sum is too large
 * (EXEC-SPILL-4). */
Test(exec_spill, all_buffers_of_a_statement_share_one_budget) {
    open_table();
    expect("INSERT INTO t SELECT id + 2048, k, name, d, CONCAT(id, REPEAT('y', 190)) FROM t",
           "ok 2048");
    expect("INSERT INTO t SELECT id + 4096, k, name, d, CONCAT(id, REPEAT('z', 190)) FROM t",
           "ok 4096");
    struct buffer text = buffer_of(&world->arena);
    buffer_printf(&text, "SELECT COUNT(*) FROM t");
    for (int i = 0; i < 2; i++)
        buffer_printf(
            &text, " JOIN (SELECT id + %d AS id, wide FROM t LIMIT 8192) t%d ON t%d.id = t.id + %d",
            i, i, i, i);
    buffer_append_byte(&text, 0);
    world->keep_bytes = world->budget_bytes = 5 * MIB;
    const char *answer = exec_world_run(world, (const char *)text.data);
    cr_expect_eq(strncmp(answer, "error 1038", 10), 0, "%s", answer);
    world->spill_files = &spill.files;
    expect((const char *)text.data, "8192");
    cr_expect_gt(spill.bytes_written, 0);
}

Test(exec_spill, groups_give_the_same_rows) {
    open_table();
    expect_same("SELECT k, COUNT(*), SUM(id), MIN(name), MAX(d) FROM t GROUP BY k ORDER BY k");
    expect_same("SELECT LOWER(name), COUNT(DISTINCT k), GROUP_CONCAT(id ORDER BY id) FROM t "
                "GROUP BY name ORDER BY 1");
    expect_same("SELECT wide, d, COUNT(*) FROM t GROUP BY wide, d ORDER BY wide");
    expect_same(
        "SELECT COUNT(*), SUM(n) FROM (SELECT k, name, COUNT(*) n FROM t GROUP BY k, name) x");
}

Test(exec_spill, rollups_give_the_same_rows_in_the_same_order) {
    open_table();
    world->mode = 0; /* GROUP_CONCAT may be cut. */
    expect_same("SELECT k, id % 3 m, GROUPING(k), COUNT(*), COUNT(DISTINCT name), MAX(d) FROM t "
                "GROUP BY k, m WITH ROLLUP");
    expect_same(
        "SELECT wide, SUM(id), GROUP_CONCAT(id ORDER BY id DESC) FROM t GROUP BY wide WITH ROLLUP");
    expect_same("SELECT (SELECT SUM(id) FROM t WHERE id > a.id GROUP BY k WITH ROLLUP LIMIT 299, "
                "1) FROM t a WHERE id < 4 ORDER BY id");
}

Test(exec_spill, collecting_aggregates_give_the_same_values) {
    open_table();
    world->mode = 0; /* GROUP_CONCAT may be cut. */
    expect_same(
        "SELECT GROUP_CONCAT(wide ORDER BY id DESC), GROUP_CONCAT(DISTINCT k ORDER BY k) FROM t");
    /* The order of the warnings follows that of the groups, so only a single group is cut. */
    for (int group_count = 1; group_count < 20; group_count += 18)
        expect_same(arena_printf(
            &world->arena,
            "SELECT id %% %d g, GROUP_CONCAT(name, k SEPARATOR ''), GROUP_CONCAT(DISTINCT name), "
            "GROUP_CONCAT(id ORDER BY name), JSON_ARRAYAGG(d), JSON_OBJECTAGG(name, k) FROM "
            "(SELECT * FROM t ORDER BY id LIMIT 9999) x GROUP BY g ORDER BY g",
            group_count));
}

Test(exec_spill, in_subqueries_give_the_same_truth) {
    open_table();
    expect_same("SELECT id FROM t WHERE UPPER(wide) NOT IN (SELECT wide FROM t WHERE k > 9) OR id "
                "= 1 ORDER BY id");
    expect_same("SELECT id * 3e0 IN (SELECT id + k FROM t) FROM t ORDER BY id");
    expect_same(
        "SELECT (k, name) IN (SELECT k + id % 2, name FROM t WHERE id % 3) FROM t ORDER BY id");
    expect_same("SELECT (k, NULLIF(id, 7)) IN (SELECT k, NULLIF(id * 2, 50) FROM t) FROM t WHERE "
                "id < 99 ORDER BY id");
}

Test(exec_spill, recursive_ctes_give_the_same_rows) {
    open_table();
    expect_same("WITH RECURSIVE r AS (SELECT 1 n, wide FROM t WHERE id = 9 UNION ALL SELECT n + 1, "
                "wide FROM r WHERE n < 900 LIMIT 700 OFFSET 150) SELECT * FROM r");
    expect_same("WITH RECURSIVE r (n) AS (SELECT 1 UNION SELECT n * 2 % 5003 FROM r UNION SELECT n "
                "* 3 % 5003 FROM r) SELECT n, (SELECT COUNT(*) FROM r) FROM r ORDER BY n");
    expect_same("SELECT (WITH RECURSIVE r (n) AS (SELECT id FROM t WHERE k > a.id UNION SELECT n "
                "DIV 2 FROM r) SELECT SUM(n) FROM r) FROM t a WHERE id < 4 ORDER BY id");
}

Test(exec_spill, distinct_gives_the_same_rows) {
    open_table();
    expect_same("SELECT DISTINCT k FROM t ORDER BY k");
    expect_same("SELECT COUNT(*) FROM (SELECT DISTINCT name, k FROM t) x");
    expect_same("SELECT DISTINCT wide, d FROM t ORDER BY wide");
}

Test(exec_spill, a_sort_removes_duplicates_as_distinct_does) {
    static const char *const orders[] = {"name", "name DESC", "k", "k DESC", "d", "wide"};
    open_table();
    for (uint32_t i = 0; i < ARRAY_COUNT(orders); i++) {
        int size = (int)strcspn(orders[i], " ");
        const char *text = arena_printf(&world->arena, "SELECT DISTINCT %.*s FROM t ORDER BY %s",
                                        size, orders[i], orders[i]);
        expect_same(text);
        expect(text,
               exec_world_run(world, arena_printf(&world->arena,
                                                  "SELECT * FROM (SELECT DISTINCT %.*s FROM t) x "
                                                  "ORDER BY %s",
                                                  size, orders[i], orders[i])));
    }
    expect_same("SELECT DISTINCT name, k FROM t ORDER BY k DESC, name");
    expect_same("SELECT DISTINCT name, k FROM t ORDER BY k, name LIMIT 1500");
    world->spill_files = NULL;
    expect("SELECT DISTINCT name, k FROM t ORDER BY k, name LIMIT 5, 700",
           exec_world_run(world, "SELECT * FROM (SELECT DISTINCT name, k FROM t) x "
                                 "ORDER BY k, name LIMIT 5, 700"));
}

Test(exec_spill, few_distinct_rows_of_many_are_found_among_repeated_ones) {
    open_table();
    world->spill_files = NULL;
    expect("SELECT DISTINCT id DIV 700 FROM t ORDER BY 1 DESC LIMIT 2", "2\n1");
    expect("SELECT DISTINCT k FROM t ORDER BY k LIMIT 3", "NULL\n0\n1");
}

/* The row counts lie below, at and above the threshold for finding duplicates by hash, and above
 * the size of one sorted piece (SORTER-6). */
Test(exec_spill, a_sort_keeps_the_first_of_equal_rows_however_many_there_are) {
    static const int counts[] = {3, 255, 256, 257, 258, 9000};
    open_table();
    world->spill_files = NULL;
    for (size_t i = 0; i < ARRAY_COUNT(counts); i++) {
        const char *rows = arena_printf(
            &world->arena,
            "SELECT DISTINCT s FROM (SELECT CONCAT(IF(t.id %% 2 = u.id %% 2, 'name ', 'NAME '), "
            "t.id DIV 2 * 5 + u.id) s FROM t, t u WHERE u.id <= 5 ORDER BY t.id, u.id LIMIT %d) x",
            counts[i]);
        const char *hashed = exec_world_run(
            world, arena_printf(&world->arena, "SELECT * FROM (%s) y ORDER BY s DESC", rows));
        cr_assert_eq(strncasecmp(hashed, "name ", 5), 0, "%.100s", hashed);
        expect(arena_printf(&world->arena, "%s ORDER BY s DESC", rows), hashed);
    }
}

Test(exec_spill, joins_give_the_same_rows) {
    open_table();
    expect_same("SELECT a.id, b.id FROM t a JOIN t b ON a.k = b.k WHERE a.id < 300 "
                "ORDER BY a.id, b.id");
    expect_same("SELECT a.id, b.id FROM t a LEFT JOIN t b ON a.name = b.wide ORDER BY a.id, b.id");
    expect_same("SELECT a.id, b.id FROM t a LEFT JOIN t b ON a.k = b.k AND a.id > b.id + 1500 "
                "ORDER BY a.id, b.id");
    expect_same("SELECT COUNT(*) FROM t a JOIN t b ON a.id + b.id < 200");
    expect_same("SELECT a.id, (SELECT COUNT(*) FROM t b JOIN t c ON b.name = c.name WHERE b.k = "
                "a.k AND c.id > a.id) n FROM t a WHERE a.id < 12 ORDER BY a.id");
}

/* Creates the table t with the ids 1 to 250. A single INSERT gives the planner its true size. */
static void open_numbers(void) {
    struct buffer text = buffer_of(&world->arena);
    buffer_printf(&text, "INSERT INTO t VALUES (1)");
    for (int id = 2; id <= 250; id++) buffer_printf(&text, ", (%d)", id);
    expect("CREATE TABLE t (id INT PRIMARY KEY)", "ok");
    expect(arena_text(&world->arena, buffer_slice(&text)), "ok 250");
    expect("SELECT COUNT(*) FROM t", "250");
}

/* Returns a query over the tables a and b. Each has the rows i = 0 to row_count - 1, and a column k
 * that the given expression computes. */
static const char *over_keys(const char *query, const char *a_key, const char *b_key,
                             int row_count) {
    const char *numbers = arena_printf(&world->arena,
                                       "(SELECT (x.id - 1) * 250 + y.id - 1 AS i FROM t x, t y "
                                       "WHERE x.id <= %d AND y.id <= 250) n "
                                       "LIMIT 1000000",
                                       row_count / 250);
    return arena_printf(
        &world->arena, "WITH a AS (SELECT i, %s AS k FROM %s), b AS (SELECT i, %s AS k FROM %s) %s",
        a_key, numbers, b_key, numbers, query);
}

#define INNER_JOIN "SELECT COUNT(*), SUM(a.i ^ b.i) FROM a STRAIGHT_JOIN b ON a.k = b.k"
#define LEFT_JOIN  "SELECT COUNT(*), SUM(a.i), SUM(a.i ^ b.i) FROM a LEFT JOIN b ON a.k = b.k"
#define SEMI_JOIN                                                                                  \
    "SELECT COUNT(*), SUM(i) FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.k = a.k AND b.i <> a.i)"
#define ANTI_JOIN                                                                                  \
    "SELECT COUNT(*), SUM(i) FROM a WHERE NOT EXISTS (SELECT 1 FROM b WHERE b.k = a.k AND b.i <> " \
    "a.i)"
#define AUTOMATIC_INDEX "SELECT SUM((SELECT MAX(a.i ^ b.i) FROM b WHERE b.k = a.k)) FROM a"

Test(exec_spill, partitioned_joins_give_the_same_rows) {
    static const char *const queries[] = {
        INNER_JOIN,
        LEFT_JOIN " AND b.i % 3 > 0",
        SEMI_JOIN,
        ANTI_JOIN,
        AUTOMATIC_INDEX " WHERE i < 200",
        "SELECT COUNT(*), SUM(a.i ^ b.i) FROM a JOIN b ON a.k <=> b.k AND a.i % 2 = b.i % 2"};
    static const char *const keys[][2] = {
        {"IF(i % 9 = 0, NULL, i % 700)", "IF(i % 50 = 0, NULL, i DIV 2 * 2e0)"},
        {"CONCAT('k', IF(i % 8 = 0, 1, i))", "CONCAT('K', IF(i % 7 = 0, 1, i * 2))"},
        {"i", "999 - i % 2"},
    };
    open_numbers();
    for (size_t i = 0; i < ARRAY_COUNT(queries); i++) {
        spill.open_count_max = 0;
        for (size_t k = 0; k < ARRAY_COUNT(keys); k++)
            expect_same(over_keys(queries[i], keys[k][0], keys[k][1], 1000));
        cr_expect_gt(spill.open_count_max, 16, "%s was not partitioned", queries[i]);
        cr_expect_lt(spill.open_count_max, 200);
    }
}

Test(exec_spill, a_partitioned_join_can_stop_early_and_run_again) {
    open_table();
    expect_same("SELECT (SELECT COUNT(*) FROM (SELECT 1 FROM t b JOIN t c ON b.wide = c.wide AND "
                "c.id > a.id LIMIT 900) x) FROM t a WHERE a.id < 9");
    cr_expect_gt(spill.open_count_max, 16);
    cr_expect_lt(spill.open_count_max, 100);
}

static uint64_t bytes_read_by(const char *text) {
    spill.bytes_read = 0;
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(answer, "error", 5) != 0, "%s: %s", text, answer);
    return spill.bytes_read;
}

/* A quadratic join would read 16 times as much for four times the rows. */
Test(exec_spill, the_reads_of_a_join_grow_about_as_its_rows_do) {
    static const char *const cases[][3] = {
        {INNER_JOIN, "i", "i"},
        {INNER_JOIN, "IF(i % 2, 7, i)", "i"},
        {INNER_JOIN, "i", "IF(i % 2, 7, i)"},
        {LEFT_JOIN, "IF(i % 2, NULL, i)", "i"},
        {ANTI_JOIN, "IF(i % 2, 7, i)", "IF(i % 2, 7, i)"},
    };
    open_numbers();
    world->spill_files = &spill.files;
    world->keep_bytes = 16 * KIB;
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const uint64_t few = bytes_read_by(over_keys(cases[i][0], cases[i][1], cases[i][2], 4000));
        const uint64_t many =
            bytes_read_by(over_keys(cases[i][0], cases[i][1], cases[i][2], 16000));
        cr_expect_lt(many, 6 * few, "case %zu read %lu and %lu bytes", i, few, many);
    }
    /* A lookup reads one range of the file (JOIN-SPILL-2). */
    cr_expect_lt(bytes_read_by(over_keys(AUTOMATIC_INDEX, "i", "i", 4000)), 4000 * 32 * KIB);
}

Test(exec_spill, a_disk_that_fills_during_a_split_leaves_nothing) {
    open_numbers();
    const char *text = over_keys(LEFT_JOIN, "i", "i", 2000);
    world->spill_files = &spill.files;
    world->keep_bytes = 1024;
    bytes_read_by(text);
    const uint64_t needed = spill.bytes_written;
    for (spill.bytes_max = needed / 8; spill.bytes_max < needed; spill.bytes_max += needed / 8) {
        spill.bytes_written = 0;
        expect(text, "error 1878 Temporary file write failure.");
        cr_expect_eq(spill.open_count, 0);
    }
}

Test(exec_spill, a_full_disk_is_an_error_and_leaves_nothing) {
    open_table();
    world->spill_files = &spill.files;
    world->keep_bytes = 1024;
    spill.bytes_max = 100000;
    expect("SELECT id FROM t ORDER BY wide", "error 1878 Temporary file write failure.");
    cr_expect_eq(spill.open_count, 0);
}
