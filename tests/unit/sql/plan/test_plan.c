/* test_plan.c: tests of the operators in a plan, as EXPLAIN and EXPLAIN FORMAT=TREE show them. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "sql/plan/rule.h"
#include "tests/unit/sql/exec_world.h"

static struct exec_world *world;

static void run(const char *text) {
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(answer, "ok", 2) == 0, "%s: %s", text, answer);
}

static void open_world(void) {
    world = exec_world_open();
    run("CREATE TABLE a (id INT PRIMARY KEY, x INT, name VARCHAR(20), KEY x (x))");
    run("CREATE TABLE b (id INT PRIMARY KEY, a_id INT, v INT, KEY a_id (a_id))");
    run("CREATE TABLE c (id INT PRIMARY KEY, v INT)");
}
static void close_world(void) { exec_world_close(world); }
TestSuite(plan, .init = open_world, .fini = close_world, .timeout = 120);

struct plan_case {
    const char *text;
    const char *has[3]; /* Strings that the printed plan must contain. */
    const char *lacks;
};

static const struct plan_case trees[] = {
    {"SELECT 1", {"Rows fetched before execution"}, "scan"},
    {"SELECT * FROM a WHERE id = 1", {"Single-row index lookup on a"}, "Filter"},
    {"SELECT * FROM a WHERE x = 1", {"Index lookup on a using x"}, NULL},
    {"SELECT * FROM a WHERE x > 1 AND x < 9", {"Index range scan on a using x"}, NULL},
    {"SELECT * FROM a WHERE name = 'n'", {"Table scan on a", "with pushed condition"}, "Filter"},
    /* joins */
    {"SELECT * FROM a JOIN b ON b.a_id = a.id WHERE a.id = 3",
     {"Batched key lookup inner join", "on a", "Index lookup on b using a_id"},
     "Hash"},
    {"SELECT * FROM b LEFT JOIN a ON a.id = b.a_id WHERE b.id = 9",
     {"Batched key lookup left join", "Single-row index lookup on a"},
     "Hash"},
    {"SELECT * FROM a JOIN c ON a.name = c.v", {"Hash inner join"}, "Nested"},
    {"SELECT * FROM b LEFT JOIN c ON b.v = c.v", {"Hash left join"}, "Nested"},
    {"SELECT * FROM b JOIN c ON b.v < c.v", {"Nested loop inner join"}, "Hash"},
    /* ORDER BY */
    {"SELECT * FROM a ORDER BY id", {"Table scan on a"}, "Sort"},
    {"SELECT * FROM a ORDER BY id DESC LIMIT 3", {"(reverse)", "with pushed limit"}, "Sort"},
    {"SELECT * FROM a WHERE x = 3 ORDER BY id", {"Index lookup on a using x"}, NULL},
    {"SELECT * FROM a WHERE x > 3 ORDER BY x", {"Index range scan on a using x"}, "Sort"},
    {"SELECT * FROM a ORDER BY x LIMIT 3", {"Index scan on a using x"}, "Sort"},
    {"SELECT * FROM a ORDER BY name", {"Sort: "}, "limit"},
    {"SELECT * FROM a ORDER BY name LIMIT 3", {"Sort: ", "with pushed order and limit"}, NULL},
    {"SELECT * FROM a ORDER BY id, name", {"Table scan on a"}, "Sort"},
    {"SELECT * FROM a ORDER BY x, id DESC", {"Sort: "}, NULL},
    /* MIN and MAX from an index */
    {"SELECT MAX(id) FROM a", {"Aggregate", "using PRIMARY (reverse), with pushed limit"}, "Table"},
    {"SELECT MIN(x), MAX(x) FROM a", {"Union", "Index range scan on a using x"}, "Table scan"},
    {"SELECT MAX(v) FROM b WHERE a_id = 3", {"Aggregate", "pushed aggregates"}, "limit"},
    {"SELECT MAX(id) FROM b WHERE a_id = 3",
     {"Index lookup on b", "with pushed limit"},
     "pushed a"},
    {"SELECT MIN(x), COUNT(*) FROM a", {"with pushed aggregates"}, "limit"},
    {"SELECT MAX(id) FROM a WHERE name = 'n'", {"with pushed aggregates"}, "limit"},
    /* constant conditions */
    {"SELECT * FROM a WHERE 1 = 0", {"Zero rows", "Rules: constant_conditions"}, "scan"},
    {"SELECT * FROM a JOIN b ON a.x = 5 WHERE a.x + 1 = 7", {"Zero rows"}, "scan"},
    {"SELECT * FROM a WHERE 1 + 1 = 2 AND id = 1", {"Single-row index lookup"}, "if:"},
    {"SELECT * FROM a WHERE 10 / 4 = 2.5", {"Table scan on a, one-time filter: "}, "pushed"},
    {"SELECT COUNT(*) FROM a WHERE NOW() > 0", {"pushed aggregates, one-time filter: "}, "Filter"},
    {"SELECT MAX(id) FROM a WHERE NOW() > 0",
     {"(reverse), with pushed limit, one-time filter: "},
     "Filter"},
    {"SELECT * FROM a WHERE id = 5 AND x > id - 2",
     {"Single-row index", "constant_prop"},
     "Filter"},
    {"SELECT * FROM a JOIN b ON b.id = a.id + 1 WHERE a.id = 5",
     {"Single-row index lookup on a", "Single-row index lookup on b"},
     "Batched"},
    {"SELECT * FROM a WHERE RAND() < 2", {"Table scan on a"}, "if:"},
    /* row constructors as index keys */
    {"SELECT * FROM b WHERE (a_id, id) IN ((1, 2), (3, 4))", {"Index range scan on b"}, "Table"},
    {"SELECT * FROM b WHERE (a_id, id) > (1, 2)", {"Index range scan on b using a_id"}, "Table"},
    {"SELECT * FROM b WHERE a_id = 1 OR v = 2", {"Table scan on b"}, "Index"},
    /* merged derived tables */
    {"SELECT * FROM (SELECT id, x + 1 y FROM a) d WHERE id = 1",
     {"Single-row index"},
     "Materialize"},
    {"SELECT * FROM c LEFT JOIN (SELECT id, x FROM a) d ON d.id = c.v WHERE c.id = 1",
     {"Batched key lookup left join", "Single-row index lookup on a"},
     "Materialize"},
    {"SELECT * FROM c LEFT JOIN (SELECT id, 5 y FROM a) d ON d.id = c.v", {"lookup left"}, "Mater"},
    {"SELECT * FROM c LEFT JOIN (SELECT x, 5 y FROM a) d ON d.x = c.v", {"Materialize d"}, NULL},
    {"SELECT * FROM (SELECT id FROM a LIMIT 3) d WHERE id = 1", {"Materialize d"}, NULL},
    {"SELECT x, COUNT(*) FROM (SELECT x, id FROM a) d GROUP BY x", {"with pushed aggr"}, "Mater"},
    {"SELECT * FROM (SELECT id FROM a) d ORDER BY id LIMIT 3", {"with pushed limit"}, "Sort"},
    /* join order */
    {"SELECT * FROM a, b, c WHERE a.id = b.a_id AND c.id = b.v AND c.id = 7",
     {"lookup on c using PRIMARY", "Batched key lookup"},
     "Nested loop"},
    {"SELECT * FROM a LEFT JOIN b ON b.a_id = a.id JOIN c ON c.id = a.x WHERE c.id = 7",
     {"Index lookup on a using x", "lookup left join", "equality_propagation"},
     "Table scan"},
    {"SELECT * FROM a LEFT JOIN b ON b.a_id = a.id WHERE b.v = 3", {"inner join"}, "left"},
    {"SELECT * FROM a LEFT JOIN b ON b.a_id = a.id WHERE b.v <=> 3", {"left join"}, "inner"},
    {"SELECT * FROM a LEFT JOIN b ON b.a_id = a.id WHERE b.v = 3 OR a.x = 1",
     {"left join"},
     "inner"},
    /* hints */
    {"SELECT /*+ JOIN_ORDER(c, b, a) */ * FROM a, b, c WHERE a.id = b.a_id AND c.id = b.v",
     {"-> Batched key lookup inner join", "        -> Table scan on c"},
     NULL},
    {"SELECT /*+ JOIN_SUFFIX(c) NO_INDEX(b) */ * FROM a, b, c WHERE a.id = b.a_id AND c.id = b.v",
     {"lookup on c using PRIMARY"},
     "using a_id"},
    {"SELECT /*+ INDEX(a x) */ * FROM a WHERE x > 1 AND id > 0", {"on a using x"}, "PRIMARY"},
    {"SELECT * FROM a WHERE EXISTS (SELECT /*+ NO_SEMIJOIN() */ 1 FROM b WHERE a_id = a.id)",
     {"Subqueries"},
     "semi"},
    {"SELECT /*+ NO_MERGE(d) */ * FROM (SELECT id FROM a) d", {"Materialize d"}, NULL},
    /* The table that is not locked drives the lookups into the locked one. */
    {"SELECT * FROM b JOIN a ON a.id = b.a_id WHERE a.name > 'n' FOR UPDATE OF b",
     {"Table scan on a", "Index lookup on b using a_id"},
     "Hash"},
    {"SELECT * FROM b JOIN a ON a.id = b.a_id WHERE a.name > 'n'", {"Table scan on b"}, NULL},
    /* GROUP BY and aggregates */
    {"SELECT COUNT(*) FROM a", {"Aggregate", "with pushed aggregates"}, NULL},
    {"SELECT x, SUM(id) FROM a GROUP BY x", {"Group aggregate by", "with pushed aggregates"}, NULL},
    {"SELECT x, COUNT(DISTINCT name) FROM a GROUP BY x",
     {"Group aggregate by", "with pushed aggregates"},
     NULL},
    {"SELECT x, GROUP_CONCAT(DISTINCT name) FROM a GROUP BY x", {"Group aggregate by"}, "pushed"},
    {"SELECT COUNT(*) FROM a JOIN c ON a.name = c.v", {"Aggregate"}, "pushed agg"},
    {"SELECT DISTINCT name FROM a", {"Remove duplicates"}, NULL},
    {"SELECT DISTINCT name FROM a ORDER BY name", {"Sort with duplicate removal"}, "Remove"},
    {"SELECT DISTINCT name FROM a ORDER BY name LIMIT 2", {"Sort with dup"}, "pushed order"},
    {"SELECT DISTINCT x, name FROM a ORDER BY name", {"Sort: ", "Remove duplicates"}, NULL},
    {"SELECT DISTINCT name FROM a ORDER BY LOWER(name)", {"Remove duplicates"}, "removal"},
    /* subqueries */
    {"SELECT * FROM a WHERE id IN (SELECT a_id FROM b)",
     {"Batched key lookup inner join", "Remove duplicates", "Single-row index lookup on a"},
     "Subqueries"},
    {"SELECT * FROM a WHERE id NOT IN (SELECT a_id FROM b)", {"Subqueries: 1"}, NULL},
    {"SELECT * FROM a WHERE x < 9 AND EXISTS (SELECT * FROM b WHERE a_id = a.id AND v > 1)",
     {"semi join", "on b"},
     "Subqueries"},
    {"SELECT * FROM a WHERE id = 1 AND NOT EXISTS (SELECT * FROM b WHERE a_id = a.id)",
     {"Batched key lookup anti join", "Index lookup on b using a_id"},
     "Subqueries"},
    {"SELECT * FROM a WHERE id NOT IN (SELECT c.id FROM c WHERE c.v <=> a.x)",
     {"anti join"},
     "Sub"},
    {"SELECT * FROM a WHERE id NOT IN (SELECT v FROM c WHERE c.v <=> a.x)", {"Subqueries"}, "anti"},
    {"SELECT * FROM a WHERE x IN (SELECT v FROM b WHERE a_id = a.id)", {"semi join"}, "Subqueries"},
    {"SELECT EXISTS (SELECT * FROM b WHERE a_id = a.id) FROM a", {"Subqueries"}, "semi"},
    {"SELECT * FROM a WHERE name IN (SELECT a_id FROM b)", {"Subqueries: 1"}, NULL},
    {"SELECT * FROM a WHERE x IN (SELECT a_id FROM b) OR x = 3", {"Subqueries: 1"}, NULL},

    {"SELECT id, (SELECT COUNT(*) FROM b WHERE a_id = a.id) FROM a",
     {"Subqueries: 1", "Index lookup on b using a_id"},
     NULL},
    {"SELECT * FROM (SELECT x FROM a UNION SELECT v FROM c) u", {"Materialize u", "Union"}, NULL},
};

Test(plan, statements_become_operators) {
    for (uint32_t i = 0; i < ARRAY_COUNT(trees); i++) {
        const struct plan_case *item = &trees[i];
        const char *tree = exec_world_run(
            world, arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", item->text));
        for (uint32_t k = 0; k < ARRAY_COUNT(item->has) && item->has[k] != NULL; k++) {
            cr_expect(strstr(tree, item->has[k]) != NULL, "%s has no %s\n%s", item->text,
                      item->has[k], tree);
        }
        if (item->lacks != NULL) {
            cr_expect(strstr(tree, item->lacks) == NULL, "%s has %s\n%s", item->text, item->lacks,
                      tree);
        }
    }
}

Test(plan, in_with_a_materialized_subquery_follows_the_rules_of_null) {
    run("INSERT INTO a VALUES (1, 10, 'one'), (2, NULL, 'two'), (3, 30, NULL), (4, 40, 'FOUR')");
    run("INSERT INTO b VALUES (1, 1, 10), (2, NULL, 30), (3, 3, NULL), (4, 4, 40)");
    static const struct {
        const char *text, *answer;
    } cases[] = {
        {"SELECT id FROM a WHERE x IN (SELECT v FROM b) ORDER BY id", "1\n3\n4"},
        {"SELECT id, x IN (SELECT v FROM b) FROM a ORDER BY id", "1|1\n2|NULL\n3|1\n4|1"},
        {"SELECT id, x IN (SELECT v FROM b WHERE id < 2) FROM a ORDER BY id",
         "1|1\n2|NULL\n3|0\n4|0"},
        {"SELECT id, x NOT IN (SELECT v FROM b WHERE id > 2) FROM a ORDER BY id",
         "1|NULL\n2|NULL\n3|NULL\n4|0"},
        {"SELECT id, x IN (SELECT v FROM b WHERE id > 9) FROM a ORDER BY id", "1|0\n2|0\n3|0\n4|0"},
        {"SELECT id, (id, x) IN (SELECT a_id, v FROM b) FROM a ORDER BY id",
         "1|1\n2|NULL\n3|NULL\n4|1"},
        {"SELECT id, (id, x) NOT IN (SELECT a_id, v FROM b WHERE a_id = 4) FROM a ORDER BY id",
         "1|1\n2|1\n3|1\n4|0"},
        {"SELECT id, name IN (SELECT 'four' UNION SELECT 'ONE') FROM a ORDER BY id",
         "1|1\n2|0\n3|NULL\n4|1"},
        {"SELECT id, x > ALL (SELECT v FROM b WHERE v IS NOT NULL AND v < 40) FROM a ORDER BY id",
         "1|0\n2|NULL\n3|0\n4|1"},
        {"SELECT id, x < ANY (SELECT v FROM b) FROM a ORDER BY id", "1|1\n2|NULL\n3|1\n4|NULL"},
        {"SELECT id, x = ANY (SELECT v FROM b WHERE b.id = a.id) FROM a ORDER BY id",
         "1|1\n2|NULL\n3|NULL\n4|1"},
        {"SELECT id, (SELECT MAX(v) FROM b WHERE a_id = a.id) FROM a ORDER BY id",
         "1|10\n2|NULL\n3|NULL\n4|40"},
        {"SELECT id, (SELECT name FROM a z WHERE z.id = a.id) FROM a ORDER BY id DESC",
         "4|FOUR\n3|NULL\n2|two\n1|one"},
        {"SELECT id FROM a WHERE EXISTS (SELECT 1 FROM b WHERE b.a_id = a.id) ORDER BY id",
         "1\n3\n4"},
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *answer = exec_world_run(world, cases[i].text);
        cr_expect_str_eq(answer, cases[i].answer, "%s gives\n%s", cases[i].text, answer);
    }
}

Test(plan, a_pattern_may_differ_for_each_row) {
    run("INSERT INTO a VALUES (1, 10, 'one'), (2, NULL, 'two'), (3, 30, NULL), (4, 40, 'FOUR')");
    static const struct {
        const char *text, *answer;
    } cases[] = {
        {"SELECT id FROM a WHERE name REGEXP '^[tf]' ORDER BY id", "2\n4"},
        {"SELECT id FROM a WHERE name REGEXP name ORDER BY id", "1\n2\n4"},
        {"SELECT id FROM a WHERE name REGEXP IF(id = 2, '^t', '^o') ORDER BY id", "1\n2"},
        {"SELECT id, name REGEXP 'o', REGEXP_REPLACE(name, 'o', '0') FROM a ORDER BY id",
         "1|1|0ne\n2|1|tw0\n3|NULL|NULL\n4|1|F0UR"},
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const char *answer = exec_world_run(world, cases[i].text);
        cr_expect_str_eq(answer, cases[i].answer, "%s gives\n%s", cases[i].text, answer);
    }
}

static void expect_parts(const char *text, const char *const *parts, uint32_t count) {
    const char *answer = exec_world_run(world, text);
    for (uint32_t i = 0; i < count; i++)
        cr_expect(strstr(answer, parts[i]) != NULL, "%s has no %s\n%s", text, parts[i], answer);
}

Test(plan, json_has_the_objects_of_mysql) {
    static const char *const parts[] = {
        "\"select_id\": 1",          "\"ordering_operation\": {", "\"using_filesort\": true",
        "\"grouping_operation\": {", "\"nested_loop\": [",        "\"table_name\": \"a\"",
        "\"key\": \"a_id\"",         "\"access_type\": \"ref\"",  "\"attached_subqueries\": ["};
    expect_parts("EXPLAIN FORMAT=JSON SELECT a.name, SUM(v), (SELECT MAX(v) FROM c) FROM a "
                 "JOIN b ON b.a_id = a.id WHERE a.id = 3 GROUP BY a.name ORDER BY 2",
                 parts, ARRAY_COUNT(parts));
}

Test(plan, analyze_counts_rows_loops_and_requests) {
    run("INSERT INTO a VALUES (1, 1, 'x'), (2, 1, 'y'), (3, 2, 'z')");
    run("INSERT INTO b VALUES (1, 1, 5), (2, 1, 6), (3, 2, 7)");
    static const char *const parts[] = {"rows=3 loops=1 requests=", "-> Subqueries",
                                        "rows=1 loops=3 requests="};
    expect_parts("EXPLAIN ANALYZE SELECT id, (SELECT COUNT(*) FROM b WHERE a_id = a.id) FROM a",
                 parts, ARRAY_COUNT(parts));
}

Test(plan, rules_that_fired_are_named_and_can_be_left_out) {
    static const char *const with[] = {"semi join", "\nRules: firstmatch"};
    static const char *const without[] = {"Subqueries: 1"};
    const char *text = "EXPLAIN FORMAT=TREE SELECT * FROM a WHERE EXISTS (SELECT * FROM b WHERE "
                       "a_id = a.id)";
    expect_parts(text, with, ARRAY_COUNT(with));
    world->rules_off = BIT(RULE_SEMIJOIN);
    expect_parts(text, without, ARRAY_COUNT(without));
    world->rules_off = 0;
}

Test(plan, an_or_over_two_indexes_of_a_large_table_reads_both) {
    static const char *const with[] = {"Remove duplicates", "Union of ranges",
                                       "Index lookup on b using a_id", "row index lookup on b",
                                       "\nRules: index_merge"};
    static const char *const without[] = {"Table scan on b"};
    const char *text = "EXPLAIN FORMAT=TREE SELECT * FROM b WHERE a_id = 1 OR id = 7";
    run("INSERT INTO b WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < "
        "69) "
        "SELECT x.i * 70 + y.i, x.i * 70 + y.i, 0 FROM n x, n y");
    /* The first run only requests the table statistics. */
    expect_parts(text, without, ARRAY_COUNT(without));
    run("INSERT INTO a VALUES (1, 1, 'x')");
    expect_parts(text, with, ARRAY_COUNT(with));
    world->rules_off = BIT(RULE_INDEX_MERGE);
    expect_parts(text, without, ARRAY_COUNT(without));
    world->rules_off = 0;
}

Test(plan, conditions_without_an_index_are_tried_on_a_sample) {
    static const char *const with[] = {"Table scan on c", "Single-row index lookup on b"};
    static const char *const without[] = {"Table scan on b", "Single-row index lookup on c"};
    const char *text =
        "EXPLAIN FORMAT=TREE SELECT * FROM b JOIN c ON c.id = b.id WHERE b.v = 0 AND "
        "c.v > 4800";
    run("INSERT INTO b WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < "
        "69) "
        "SELECT x.i * 70 + y.i, x.i * 70 + y.i, 0 FROM n x, n y");
    run("INSERT INTO c SELECT id, a_id FROM b");
    (void)exec_world_run(world, text); /* The first run only requests the table statistics. */
    run("INSERT INTO a VALUES (1, 1, 'x')");
    expect_parts(text, with, ARRAY_COUNT(with));
    world->rules_off = BIT(RULE_CONDITION_FANOUT);
    expect_parts(text, without, ARRAY_COUNT(without));
    world->rules_off = 0;
}

Test(plan, a_hash_join_pushes_its_keys_to_the_other_scan) {
    static const char *const with[] = {"Hash inner join", "Table scan on b, with pushed",
                                       "with Bloom filter",
                                       "\nRules: broadcast_joins, join_bloom_filters"};
    static const char *const without[] = {"Table scan on b  ("};
    const char *text = "SELECT COUNT(*), SUM(b.id) FROM b JOIN c ON c.v = b.v WHERE c.id < 40";
    const char *explained = arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", text);
    run("INSERT INTO b WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < "
        "69) "
        "SELECT x.i * 70 + y.i, 0, x.i * 70 + y.i FROM n x, n y");
    run("INSERT INTO c SELECT id, id * 2 FROM b");
    (void)exec_world_run(world, explained); /* The first run only requests the table statistics. */
    run("INSERT INTO a VALUES (1, 1, 'x')");
    expect_parts(explained, with, ARRAY_COUNT(with));
    cr_expect_str_eq(exec_world_run(world, text), "40|1560");
    world->rules_off = BIT(RULE_JOIN_BLOOM_FILTERS);
    expect_parts(explained, without, ARRAY_COUNT(without));
    cr_expect_str_eq(exec_world_run(world, text), "40|1560");
    world->rules_off = 0;
}

/* Runs a statement and returns the number after the first `label` in its output, which belongs to
 * the topmost operator. */
static long figure_of(const char *text, const char *label) {
    const char *answer = exec_world_run(world, text), *at = strstr(answer, label);
    cr_assert_not_null(at, "%s", answer);
    return strtol(at + strlen(label), NULL, 10);
}

Test(plan, a_column_read_only_by_a_pushed_condition_is_not_fetched) {
    const char *text = "EXPLAIN ANALYZE SELECT v FROM a JOIN c ON c.id = a.x WHERE name LIKE 'n%'";
    run("INSERT INTO a VALUES (1, 1, REPEAT('n', 20))");
    run("INSERT INTO c VALUES (1, 7)");
    (void)exec_world_run(world, text); /* The first run only requests the table statistics. */
    long bytes = figure_of(text, "bytes=");
    world->rules_off = BIT(RULE_COLUMN_PRUNING);
    cr_expect_geq(figure_of(text, "bytes="), bytes + 20);
}

Test(plan, a_lookup_by_a_two_part_key_is_estimated_at_one_row) {
    const char *text =
        "EXPLAIN FORMAT=TREE SELECT b.id FROM b JOIN k ON k.p = b.a_id AND k.q = b.v";
    run("CREATE TABLE k (p INT, q INT, PRIMARY KEY (p, q))");
    run("INSERT INTO b WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < "
        "899) SELECT i, i % 300, i % 300 FROM n");
    run("INSERT INTO k SELECT DISTINCT a_id, v FROM b");
    (void)exec_world_run(world, text); /* The first run only requests the table statistics. */
    run("INSERT INTO a VALUES (1, 1, 'x')");
    cr_expect_eq(figure_of(text, "rows="), 900);
}

Test(plan, parts_of_dates_are_pushed_but_not_those_of_timestamps) {
    static const char *const pushed[] = {"on d, with pushed condition  ("}, *const kept[] = {
                                                                                "filter: "};
    run("CREATE TABLE d (id INT PRIMARY KEY, d DATE, t DATETIME, s TIMESTAMP)");
    expect_parts(
        "EXPLAIN FORMAT=TREE SELECT id FROM d WHERE YEAR(d) = 1 AND DATE(t) = '2024-01-01'", pushed,
        1);
    expect_parts("EXPLAIN FORMAT=TREE SELECT id FROM d WHERE YEAR(s) = 1", kept, 1);
}
