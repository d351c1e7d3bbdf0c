/* test_push.c: tests of aggregate and top-N pushdown. The storage nodes must compute the same
 * results as the SQL daemon. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "sql/plan/rule.h"
#include "tests/unit/sql/exec_world.h"

static struct exec_world *world;

static void open_world(void) { world = exec_world_open(); }
static void close_world(void) { exec_world_close(world); }
TestSuite(plan_push, .init = open_world, .fini = close_world, .timeout = 300);

static void run(const char *text) {
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(answer, "ok", 2) == 0, "%s: %s", text, answer);
}

static uint32_t below(struct random *random, uint32_t limit) {
    return (uint32_t)(random_u64(random) % limit);
}

/* Returns `text`, or "NULL" with a probability of 1/7. */
static const char *or_null(struct random *random, const char *text) {
    return below(random, 7) == 0 ? "NULL" : text;
}

static void fill(struct random *random, uint32_t count) {
    run("CREATE TABLE t (id INT PRIMARY KEY, a INT, b BIGINT, u BIGINT UNSIGNED, d DECIMAL(20,4), "
        "f DOUBLE, s VARCHAR(20), n DATE, e TINYINT NOT NULL, KEY (a))");
    struct arena *arena = &world->arena;
    for (uint32_t row = 0; row < count; row += 50) {
        struct buffer text = buffer_of(arena);
        buffer_printf(&text, "INSERT INTO t VALUES ");
        for (uint32_t i = row; i < row + 50; i++) {
            buffer_printf(&text, "%s(%u,%s,", i == row ? "" : ",", i,
                          or_null(random, arena_printf(arena, "%u", below(random, 9))));
            bool is_low = below(random, 2) == 0;
            buffer_printf(&text, "%s,", or_null(random, is_low ? "-9223372036854775808" : "77"));
            buffer_printf(&text, "%s,", or_null(random, "18446744073709551615"));
            buffer_printf(&text, "%s,",
                          or_null(random, arena_printf(arena, "-%u.%04u", below(random, 999999),
                                                       below(random, 10000))));
            buffer_printf(&text, "%s,",
                          or_null(random, arena_printf(arena, "%u.5", below(random, 1000))));
            buffer_printf(&text, "%s,",
                          or_null(random, arena_printf(arena, "'k%u'", below(random, 20))));
            buffer_printf(
                &text, "%s,%u)",
                or_null(random, arena_printf(arena, "'2024-01-%02u'", 1 + below(random, 28))),
                below(random, 3));
        }
        run(arena_text(arena, buffer_slice(&text)));
    }
}

static void expect_same(const char *text) {
    world->rules_off = BIT(RULE_AGGREGATE_PUSHDOWN) | BIT(RULE_FIRST_ROWS_PUSHDOWN);
    const char *expected = exec_world_run(world, text);
    world->rules_off = 0;
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(expected, "error", 5) != 0, "%s: %s", text, expected);
    cr_expect_str_eq(answer, expected, "%s\n pushed gives\n%.600s\n not\n%.600s", text, answer,
                     expected);
}

static const char *const aggregates[] = {
    "COUNT(*)", "COUNT(a)", "SUM(a)", "SUM(b)", "SUM(u)", "SUM(d)",
    "SUM(f)",   "AVG(a)",   "AVG(b)", "AVG(u)", "AVG(d)", "AVG(f)",
    "MIN(a)",   "MAX(u)",   "MIN(d)", "MAX(d)", "MIN(s)", "MAX(s)",
    "MIN(n)",   "MAX(n)",   "MIN(f)", "SUM(e)", "AVG(e)", "ANY_VALUE(e) IS NOT NULL",
};
static const char *const wheres[] = {
    "",
    " WHERE a > 4",
    " WHERE id BETWEEN 100 AND 300",
    " WHERE a = 3 AND d < 0",
    " WHERE id = 7",
    " WHERE id < 0",
    " WHERE s LIKE 'k1%'",
    " WHERE a IN (1, 2, 8)",
};
static const char *const groups[] = {"", "a", "s", "n, e", "a, s", "d", "e", "u"};

Test(plan_push, pushed_aggregates_equal_those_of_the_sql_daemon) {
    struct random random;
    random_open(&random, 4711);
    fill(&random, 1000);
    for (uint32_t i = 0; i < 300; i++) {
        struct buffer text = buffer_of(&world->arena);
        const char *group = groups[below(&random, ARRAY_COUNT(groups))];
        const char *where = wheres[below(&random, ARRAY_COUNT(wheres))];
        buffer_printf(&text, "SELECT %s%s", group, group[0] == '\0' ? "1" : "");
        for (uint32_t k = below(&random, 4); k < 4; k++) {
            buffer_printf(&text, ", %s", aggregates[below(&random, ARRAY_COUNT(aggregates))]);
        }
        buffer_printf(&text, " FROM t%s", where);
        if (group[0] != '\0') buffer_printf(&text, " GROUP BY %s ORDER BY %s", group, group);
        expect_same(arena_text(&world->arena, buffer_slice(&text)));
    }
}

Test(plan_push, pushed_limits_give_the_same_rows_as_the_sql_daemon) {
    struct random random;
    random_open(&random, 815);
    fill(&random, 500);
    static const char *const orders[] = {"d", "s DESC", "n, a DESC", "u", "f DESC, s", "b, d"};
    static const char *const limits[] = {"1", "7", "0", "20 OFFSET 10", "1000", "3 OFFSET 490"};
    static const char *const items[] = {"id", "*", "s, id", "d + 1, id"};
    for (uint32_t i = 0; i < 150; i++) {
        expect_same(arena_printf(&world->arena, "SELECT %s FROM t%s ORDER BY %s, id LIMIT %s",
                                 items[below(&random, ARRAY_COUNT(items))],
                                 wheres[below(&random, ARRAY_COUNT(wheres))],
                                 orders[below(&random, ARRAY_COUNT(orders))],
                                 limits[below(&random, ARRAY_COUNT(limits))]));
    }
}

Test(plan_push, the_transaction_sees_its_own_writes) {
    struct random random;
    random_open(&random, 1);
    fill(&random, 100);
    run("BEGIN");
    run("UPDATE t SET a = 100 WHERE id < 10");
    cr_expect_str_eq(exec_world_run(world, "SELECT a, COUNT(*) FROM t WHERE a > 50 GROUP BY a"),
                     "100|10");
    run("ROLLBACK");
    cr_expect_str_eq(exec_world_run(world, "SELECT COUNT(*), SUM(a) FROM t WHERE a > 50"),
                     "0|NULL");
}

Test(plan_push, a_pushed_count_equals_the_number_of_rows_read) {
    static const char *const places[] = {"",
                                         "WHERE a IS NULL",
                                         "WHERE a IN (1, 3) OR a > 50",
                                         "WHERE id BETWEEN 90 AND 2000",
                                         "WHERE id IN (1, 20, -1)",
                                         "WHERE id < 0"};
    struct random random;
    random_open(&random, 2);
    fill(&random, 1000);
    run("BEGIN");
    run("UPDATE t SET a = 100 WHERE id < 10");
    run("DELETE FROM t WHERE id MOD 9 = 0");
    for (size_t i = 0; i < ARRAY_COUNT(places); i++) {
        const char *counts = "COUNT(*), COUNT(e)";
        for (int k = 0; k < 2; k++, counts = "COUNT(id), COUNT(b)") {
            const char *pushed = exec_world_run(
                world, arena_printf(&world->arena, "SELECT %s FROM t %s", counts, places[i]));
            const char *read = exec_world_run(
                world,
                arena_printf(&world->arena, "SELECT %s FROM (SELECT * FROM t %s LIMIT 5000) x",
                             counts, places[i]));
            cr_assert_neq(strncmp(read, "error", 5), 0, "%s", read);
            cr_expect_str_eq(pushed, read, "%s %s", counts, places[i]);
        }
    }
    run("ROLLBACK");
}

static void expect_extra(const char *text, const char *part) {
    const char *answer = exec_world_run(world, arena_printf(&world->arena, "EXPLAIN %s", text));
    cr_expect(strstr(answer, part) != NULL, "%s: %s", text, answer);
}

Test(plan_push, explain_shows_pushed_operations) {
    run("CREATE TABLE t (id INT PRIMARY KEY, a INT, s VARCHAR(20))");
    expect_extra("SELECT COUNT(*) FROM t", "Using pushed aggregates");
    expect_extra("SELECT a, MAX(s) FROM t GROUP BY a", "Using pushed aggregates");
    expect_extra("SELECT id FROM t ORDER BY s LIMIT 5", "Using pushed limit");
    expect_extra("SELECT COUNT(DISTINCT a) FROM t", "Using pushed aggregates");
    cr_expect(strstr(exec_world_run(world, "EXPLAIN SELECT SUM(a / 2) FROM t"), "pushed") == NULL);
    cr_expect(strstr(exec_world_run(world, "EXPLAIN SELECT id FROM t ORDER BY s"), "pushed") ==
              NULL);
}

/* A shard limits the bytes that it collects, so it returns large results in parts. The SQL daemon
 * merges those like the results of different shards. */
Test(plan_push, large_rows_come_in_parts) {
    run("CREATE TABLE m (id INT PRIMARY KEY, k INT, g INT, b MEDIUMBLOB)");
    for (uint32_t i = 0; i < 18; i++)
        run(arena_printf(&world->arena,
                         "INSERT INTO m VALUES (%u, %u, %u, REPEAT(CHAR(%u), 400000))", i,
                         i * 7 % 18, i % 4, 65 + i * 5 % 18));
    expect_same("SELECT id, k, LEFT(b, 3), LENGTH(b) FROM m ORDER BY k LIMIT 15");
    expect_same("SELECT id, LENGTH(b) FROM m ORDER BY k DESC LIMIT 3 OFFSET 9");
    expect_same("SELECT g, COUNT(*), LEFT(MIN(b), 3), LENGTH(MAX(b)) FROM m GROUP BY g ORDER BY g");
}

static const char *joined(const char *format, const char *operator, uint32_t count) {
    struct buffer text = buffer_of(&world->arena);
    buffer_printf(&text, "SELECT COUNT(*), SUM(id) FROM t WHERE ");
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0) buffer_printf(&text, "%s", operator);
        buffer_printf(&text, "%s", arena_printf(&world->arena, format, i, i));
    }
    return arena_text(&world->arena, buffer_slice(&text));
}

/* A condition that is too large for a pushdown program is evaluated in the SQL daemon instead. */
Test(plan_push, conditions_have_any_size) {
    run("CREATE TABLE t (id INT PRIMARY KEY, a INT)");
    for (uint32_t i = 0; i < 20; i++)
        run(arena_printf(&world->arena, "INSERT INTO t VALUES (%u, %u)", i * 100, i * 100));
    cr_expect_str_eq(exec_world_run(world, joined("(a = %u AND id = %u)", " OR ", 2000)),
                     exec_world_run(world, "SELECT COUNT(*), SUM(id) FROM t"));
    cr_expect_str_eq(exec_world_run(world, joined("a + 1 <> %u + id - %u", " AND ", 1500)),
                     exec_world_run(world, "SELECT COUNT(*), SUM(id) FROM t"));
}
