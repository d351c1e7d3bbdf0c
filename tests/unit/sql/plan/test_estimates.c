/* test_estimates.c: the planner's estimates of rows on a small star schema. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "cluster/statistics.h"
#include "sql/plan/cost.h"
#include "tests/unit/sql/exec_world.h"

static struct exec_world *world;

static void run(const char *text) {
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(answer, "ok", 2) == 0, "%s: %s", text, answer);
}

/* `sale` has 20 rows for each of 400 items. It uses 400 of the 8,000 days, which are 20 of their
 * 400 periods, and 4 stores. */
static void open_world(void) {
    world = exec_world_open();
    run("CREATE TABLE day (id INT PRIMARY KEY, period INT)");
    run("CREATE TABLE item (id INT PRIMARY KEY, brand INT, name VARCHAR(10))");
    run("CREATE TABLE sale (item INT, ticket INT, day INT, store INT, PRIMARY KEY (item, ticket))");
    run("INSERT INTO day WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i "
        "< 99) SELECT x.i * 100 + y.i, (x.i * 100 + y.i) DIV 20 FROM n x, n y WHERE x.i < 80");
    run("INSERT INTO item SELECT id, id MOD 97, CONCAT('n', id) FROM day WHERE id < 400");
    run("INSERT INTO sale SELECT id DIV 20, id, 4000 + CRC32(id) MOD 400, CRC32(-id) MOD 4 FROM "
        "day");
    /* This requests the table statistics. */
    (void)exec_world_run(world, "EXPLAIN SELECT * FROM day, item, sale");
    (void)exec_world_run(world, "SELECT COUNT(*) FROM sale");
}
static void close_world(void) { exec_world_close(world); }
TestSuite(plan_estimates, .init = open_world, .fini = close_world, .timeout = 120);

/* Expects that the first operator named `operator` is estimated to within a factor of two. */
static void expect_rows(const char *text, const char *operator, double rows) {
    const char *tree =
        exec_world_run(world, arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", text));
    const char *line = strstr(tree, operator);
    cr_assert(line != NULL, "%s has no %s\n%s", text, operator, tree);
    const double estimate = atof(strstr(line, "(rows=") + strlen("(rows="));
    cr_expect(estimate > rows / 2 && estimate < rows * 2, "%s should have %.0f rows\n%s", text,
              rows, tree);
}

Test(plan_estimates, the_first_column_of_a_primary_key_has_repeated_values) {
    expect_rows("SELECT ticket FROM item JOIN sale ON sale.item = item.id WHERE item.id < 3",
                "on sale", 20);
    expect_rows("SELECT item, COUNT(*) FROM sale GROUP BY item", "ggregate", 400);
}

Test(plan_estimates, groups_are_the_combinations_of_their_keys) {
    expect_rows("SELECT store, COUNT(*) FROM sale GROUP BY store", "ggregate", 4);
    expect_rows("SELECT item FROM sale GROUP BY item HAVING MIN(day) < 4008", "Filter", 133);
    expect_rows("SELECT DISTINCT store FROM sale", "Remove duplicates", 4);
    expect_rows("SELECT store, item, COUNT(*) FROM sale GROUP BY store, item", "ggregate", 1600);
    expect_rows("SELECT COUNT(*) FROM sale JOIN item ON item.id = sale.item GROUP BY brand, name",
                "ggregate", 400);
}

Test(plan_estimates, a_column_of_a_derived_table_has_the_values_of_its_origin) {
    expect_rows("WITH c AS (SELECT item, COUNT(*) n FROM sale GROUP BY item) "
                "SELECT a.n, b.n FROM c a JOIN c b ON a.item = b.item",
                "inner join", 400);
    expect_rows("SELECT store, COUNT(*) FROM (SELECT store FROM sale UNION ALL SELECT store FROM "
                "sale) u GROUP BY store",
                "ggregate", 4);
}

Test(plan_estimates, a_condition_on_a_parent_may_aim_at_the_span_that_its_child_uses) {
    /* The join has 2,000 rows, and would have 100 if the sales were spread over all days. */
    expect_rows("SELECT ticket FROM sale JOIN day ON day.id = sale.day WHERE day.id BETWEEN 4100 "
                "AND 4199",
                "inner join", 450);
    expect_rows("SELECT ticket FROM sale JOIN day ON day.id = sale.day", "inner join", 8000);
}

Test(plan_estimates, two_small_tables_together_give_the_key_of_a_large_one) {
    run("CREATE TABLE stock (period INT, item INT, n INT, PRIMARY KEY (period, item))");
    run("INSERT INTO stock SELECT id DIV 400, id MOD 400, id FROM day");
    (void)exec_world_run(world, "EXPLAIN SELECT * FROM stock, item");
    (void)exec_world_run(world, "SELECT COUNT(*) FROM stock");
    const char *text =
        "SELECT COUNT(*), SUM(n) FROM stock s JOIN day d ON d.id = s.period JOIN item "
        "i ON i.id = s.item WHERE d.id < 10 AND i.brand = 5";
    expect_rows(text, "Single-row index lookup on s", 1);
    cr_expect_str_eq(exec_world_run(world, text), "50|99950");
}

Test(plan_estimates, a_join_in_exists_is_computed_once_if_no_index_has_its_correlation) {
    const char *text = "SELECT COUNT(*) FROM item WHERE id < 10 AND NOT EXISTS (SELECT * FROM sale "
                       "JOIN day ON day.id = sale.day WHERE store = item.id AND period > 201)";
    const char *tree =
        exec_world_run(world, arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", text));
    cr_expect(strstr(tree, "Hash anti join") != NULL, "%s", tree);
    cr_expect_str_eq(exec_world_run(world, text), "6");
}

Test(plan_estimates, a_small_table_is_hashed_although_the_outer_one_seems_to_have_one_row) {
    run("CREATE TABLE fresh (id INT PRIMARY KEY, low INT)");
    run("INSERT INTO fresh VALUES (1, 1)");
    (void)exec_world_run(world, "EXPLAIN SELECT * FROM fresh, item");
    (void)exec_world_run(world, "SELECT COUNT(*) FROM fresh");
    const char *tree =
        exec_world_run(world, "EXPLAIN FORMAT=TREE SELECT * FROM fresh STRAIGHT_JOIN "
                              "item ON brand = fresh.id AND item.id > low");
    cr_expect(strstr(tree, "Hash inner join") != NULL, "%s", tree);
}

static bool is_ordered_for_shards(const char *items, const char *grouping) {
    const char *text = arena_printf(&world->arena,
                                    "EXPLAIN FORMAT=TREE SELECT %s FROM note x JOIN note y ON y.id "
                                    "= x.day WHERE x.id < 2000 %s",
                                    items, grouping);
    const char *tree = exec_world_run(world, text);
    cr_assert(strstr(tree, "inner join") != NULL, "%s", tree);
    return strstr(tree, "shard_join_order") != NULL;
}

Test(plan_estimates, the_order_for_the_shards_pays_for_broadcast_bytes_and_partial_groups) {
    run("CREATE TABLE note (id INT PRIMARY KEY, day INT, a CHAR(1), b CHAR(1))");
    run("INSERT INTO note (id, day) SELECT id, id FROM day");
    (void)exec_world_run(world, "EXPLAIN SELECT * FROM note, item");
    (void)exec_world_run(world, "SELECT COUNT(*) FROM note");
    cr_expect(is_ordered_for_shards("COUNT(*)", ""));
    cr_expect(!is_ordered_for_shards("MAX(x.a), MAX(x.b), MAX(y.a), MAX(y.b)", ""));
    cr_expect(!is_ordered_for_shards("COUNT(*)", "GROUP BY x.day"));
}

/* Estimates the distinct values of a million rows. Those of the sample are `step` apart, and
 * `repeated` of them occur twice. */
static double distinct_of_sample(int64_t step, int64_t repeated) {
    struct column_definition column = {.type = {.kind = COLUMN_INT}};
    struct table_definition definition = {.columns = &column, .column_count = 1};
    const struct table table = {.definition = &definition,
                                .layout = row_layout_of_types(&column.type, 1, &world->arena)};
    struct buffer sample = buffer_of(&world->arena), bytes = buffer_of(&world->arena);
    for (int64_t i = 0; i < SAMPLE_ROWS_ALL; i++) {
        const struct value value = value_of_int(i % (SAMPLE_ROWS_ALL - repeated) * step);
        struct slice row;
        cr_assert_eq(row_encode(table.layout, &value, &bytes, &row), STATUS_OK);
        uint8_t size[2];
        store_le16(size, (uint16_t)row.size);
        buffer_append(&sample, slice_of(size, sizeof size));
        buffer_append(&sample, row);
    }
    const struct table_statistics statistics = {.sample_rows = {buffer_slice(&sample)}};
    return distinct_values(&table, &statistics, 0, 1e6);
}

Test(plan_estimates, one_repeated_value_in_a_sample_does_not_override_a_plausible_span) {
    cr_expect_float_eq(distinct_of_sample(300, 0), 300 * SAMPLE_ROWS_ALL, 1000);
    cr_expect_float_eq(distinct_of_sample(300, 1), 300 * SAMPLE_ROWS_ALL, 1000);
    cr_expect_lt(distinct_of_sample(100, 4), 3000);
    cr_expect_lt(distinct_of_sample(3000, 1), 10000);
}
