/* test_rules.c: tests of single planner rules. Each rule must change the plan as expected, and must
 * not change the result. */
#include <criterion/criterion.h>

#include "sql/plan/rule.h"
#include "tests/unit/sql/exec_world.h"

static struct exec_world *world;

static void run(const char *text) {
    const char *answer = exec_world_run(world, text);
    cr_assert(strncmp(answer, "ok", 2) == 0, "%s: %s", text, answer);
}

/* Creates three tables. `many` has 4,900 rows, with 5 distinct values of k, 700 of v, and a unique
 * w. `half` has a row for every second id, and `few` has 40 rows. */
static void open_world(void) {
    world = exec_world_open();
    run("CREATE TABLE many (id INT PRIMARY KEY, k INT, v INT, w INT, s VARCHAR(10), KEY kv (k, "
        "v))");
    run("CREATE TABLE half (id INT PRIMARY KEY, m_id INT, n INT, KEY (m_id))");
    run("CREATE TABLE few (id INT PRIMARY KEY, m_w INT, s VARCHAR(10))");
    run("INSERT INTO many WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i "
        "< 69) SELECT x.i * 70 + y.i, NULLIF(y.i MOD 5, 4), (x.i * 70 + y.i) MOD 700, x.i * 70 + "
        "y.i, CHAR(65 + y.i MOD 3) FROM n x, n y");
    run("INSERT INTO half SELECT id, id DIV 2, id MOD 7 FROM many WHERE id MOD 2 = 0");
    run("INSERT INTO few SELECT id, w * 3, s FROM many WHERE id < 40");
    /* This requests the table statistics. */
    (void)exec_world_run(world, "EXPLAIN SELECT * FROM many, half, few");
    run("INSERT INTO few VALUES (40, NULL, NULL)");
}
static void close_world(void) { exec_world_close(world); }
TestSuite(plan_rules, .init = open_world, .fini = close_world);

struct rule_case {
    enum plan_rule rule;
    const char *text;
    /* With the rule enabled, the printed plan must contain the strings in `with` and must not
     * contain `without`. */
    const char *with[3], *without;
    const char *answer;
};

static const struct rule_case cases[] = {
    {RULE_CONSTANT_TABLES,
     "SELECT v FROM few JOIN many ON k = m_w WHERE few.id = 1 ORDER BY v LIMIT 2",
     {"Index lookup on many using kv, with pushed limit", "constant_tables"},
     "Batched key lookup",
     "3\n3"},
    {RULE_OUTER_TO_ANTI,
     "SELECT COUNT(*), COUNT(half.n) FROM few LEFT JOIN half ON half.id = few.id WHERE half.id IS "
     "NULL",
     {"anti join", "outer_to_anti"},
     "left join",
     "20|0"},
    {RULE_EARLY_LIMIT,
     "SELECT a.id FROM many a JOIN many b ON b.id = a.w WHERE b.id + a.v = 714 ORDER BY a.id DESC "
     "LIMIT 2",
     {"in growing batches", "Batched key lookup"},
     "Hash",
     "707\n357"},
    {RULE_AUTOMATIC_INDEX,
     "SELECT SUM((SELECT COUNT(*) FROM many WHERE many.w = few.m_w AND many.s = 'A')) FROM few",
     {"Automatic index lookup", "Table scan on many"},
     "filter: ",
     "24"},
    {RULE_HASH_TABLES,
     "SELECT COUNT(*) FROM few a JOIN few b ON a.m_w <=> b.m_w",
     {"Hash inner join"},
     "Nested loop",
     "41"},
    {RULE_NEEDLESS_DISTINCT,
     "SELECT DISTINCT s, id FROM many WHERE id < 3 LIMIT 2",
     {"Index range scan on many using PRIMARY, with pushed limit"},
     "Remove duplicates",
     "A|0\nB|1"},
    {RULE_NEEDLESS_DISTINCT,
     "SELECT DISTINCT k, COUNT(*) FROM many WHERE v = 9 GROUP BY k",
     {"Group aggregate"},
     "Remove duplicates",
     "NULL|7"},
    {RULE_NEEDLESS_ORDER,
     "SELECT COUNT(*) FROM (SELECT id FROM many WHERE v > 600 ORDER BY w) d",
     {"with pushed aggregates"},
     "Sort",
     "693"},
    {RULE_DERIVED_CONDITION_PUSHDOWN,
     "SELECT * FROM (SELECT m_id, COUNT(*) c FROM half GROUP BY m_id) d WHERE m_id = 5 AND c > 0",
     {"Index lookup on half using m_id", "Filter: (`d`.`c` > 0)"},
     "Filter: (`d`.`m_id` = 5)",
     "5|1"},
    {RULE_DERIVED_CONDITION_PUSHDOWN,
     "SELECT * FROM (SELECT 1 a, id FROM few UNION ALL SELECT 2, id FROM half UNION SELECT 2, id "
     "FROM many) d WHERE a = 2 AND id = 6",
     {"Zero rows", "Single-row index lookup on half", "Single-row index lookup on many"},
     "Filter",
     "2|6"},
    {RULE_EARLY_LIMIT,
     "SELECT many.id, half.n FROM many LEFT JOIN half ON half.m_id = many.id ORDER BY w DESC, "
     "many.id LIMIT 3",
     {"Batched key lookup left join", "Table scan on many, with pushed order and limit"},
     "Hash left join",
     "4899|NULL\n4898|NULL\n4897|NULL"},
    {RULE_EARLY_LIMIT,
     "SELECT id, (SELECT COUNT(*) FROM half WHERE n = many.k) c FROM many ORDER BY w LIMIT 2 "
     "OFFSET 1",
     {"Subqueries: 1", "Table scan on many, with pushed order and limit"},
     "Table scan on many  (",
     "1|350\n2|350"},
    {RULE_GATHERED_KEYS,
     "SELECT id, (SELECT SUM(n) FROM half WHERE m_id = few.id) FROM few WHERE id IN (2, 7, 40)",
     {"Index lookup on half using m_id, batched over outer rows"},
     "with pushed aggregates",
     "2|4\n7|0\n40|3"},
    {RULE_GATHERED_KEYS,
     "SELECT id, (SELECT n FROM half WHERE m_id >= 0 AND m_id = few.id ORDER BY id DESC LIMIT 1) "
     "x, EXISTS (SELECT * "
     "FROM half h WHERE h.id = few.id) y FROM few WHERE id IN (39, 3, 40) ORDER BY id",
     {"(reverse), with pushed condition, batched over outer rows, with pushed limit",
      "PRIMARY, batched over outer rows"},
     "PRIMARY, with pushed limit",
     "3|6|0\n39|1|0\n40|3|1"},
    {RULE_SKIP_SCAN,
     "SELECT id FROM many WHERE v = 9 ORDER BY id",
     {"Index skip scan on many using kv", "Rules: skip_scan"},
     "Table scan on many",
     "9\n709\n1409\n2109\n2809\n3509\n4209"},
    {RULE_SKIP_SCAN,
     "SELECT COUNT(*), COUNT(k), MIN(id) FROM many WHERE v BETWEEN 8 AND 10 AND w <> 8",
     {"Index skip scan on many using kv"},
     "Table scan on many",
     "20|13|9"},
    {RULE_FIRSTMATCH,
     "SELECT id FROM few WHERE EXISTS (SELECT * FROM half h LEFT JOIN many m ON m.id = h.n WHERE "
     "h.id = few.id) AND id > 35",
     {"Batched key lookup semi join", "Single-row index lookup on h"},
     "Subqueries",
     "36\n38\n40"},
    {RULE_FIRSTMATCH,
     "SELECT id FROM many WHERE id < 9 AND NOT EXISTS (SELECT * FROM (SELECT n, COUNT(*) c FROM "
     "half GROUP BY n) d "
     "WHERE d.n = many.id AND c > 1)",
     {"anti join", "Materialize d"},
     "Subqueries",
     "7\n8"},
    {RULE_IMPLIED_CONDITIONS,
     "SELECT SUM((SELECT COUNT(*) FROM many WHERE (many.w = few.m_w AND many.s = 'A') OR (many.w = "
     "few.m_w AND many.s = 'D'))) FROM few",
     {"Automatic index lookup", "implied_conditions"},
     NULL,
     "24"},
    {RULE_DERIVED_CONDITION_PUSHDOWN,
     "WITH c AS (SELECT m_id, SUM(n) t FROM half GROUP BY m_id) SELECT a.t, b.t FROM c a, c b "
     "WHERE "
     "a.m_id = 5 AND b.m_id = 6 AND b.t > 0",
     {"on half using m_id", "derived_condition_pushdown"},
     NULL,
     "3|5"},
    {RULE_BUSHY_JOINS,
     "SELECT COUNT(*), SUM(a.id) FROM many a JOIN many b ON b.w = a.w JOIN few ON few.m_w = b.v "
     "AND few.s = 'B'",
     {"Hash inner join", "bushy_joins"},
     NULL,
     "91|196287"},
};

Test(plan_rules, each_rule_gives_its_expected_plan_and_the_same_rows) {
    for (uint32_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct rule_case *item = &cases[i];
        const char *explained = arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", item->text);
        const char *tree = exec_world_run(world, explained);
        for (uint32_t k = 0; k < ARRAY_COUNT(item->with) && item->with[k] != NULL; k++)
            cr_expect(strstr(tree, item->with[k]) != NULL, "%s has no %s\n%s", item->text,
                      item->with[k], tree);
        cr_expect_str_eq(exec_world_run(world, item->text), item->answer, "%s", item->text);
        world->rules_off = BIT(item->rule);
        const char *other = exec_world_run(world, explained);
        if (item->without != NULL) {
            cr_expect(strstr(tree, item->without) == NULL, "%s has %s\n%s", item->text,
                      item->without, tree);
            cr_expect(strstr(other, item->without) != NULL, "%s without the rule\n%s", item->text,
                      other);
        }
        cr_expect_str_eq(exec_world_run(world, item->text), item->answer, "%s", item->text);
        world->rules_off = 0;
    }
}

static struct slice classes_of(const char *text) {
    (void)exec_world_run(world, text);
    return world->classes;
}

Test(plan_rules, the_remaining_conditions_of_a_skip_scan_decide_plan_reuse) {
    struct slice few = classes_of("SELECT COUNT(*) FROM many WHERE v > 690");
    cr_assert_gt(few.size, 0);
    cr_expect(slice_equal(few, classes_of("SELECT COUNT(*) FROM many WHERE v > 691")));
    cr_expect(!slice_equal(few, classes_of("SELECT COUNT(*) FROM many WHERE v > 9")));
}

Test(plan_rules, a_range_that_decides_all_conditions_of_its_table_has_one_plan_for_all_sizes) {
    cr_expect_eq(classes_of("SELECT n FROM half WHERE m_id BETWEEN 5 AND 9").size, 0);
    /* This range gets a full table scan, so its cached plan must not be reused for a small range.
     */
    cr_expect_gt(classes_of("SELECT n FROM half WHERE m_id BETWEEN 0 AND 9000").size, 0);
    cr_expect_gt(classes_of("SELECT n FROM half WHERE m_id BETWEEN 5 AND 9 AND n = 1").size, 0);
}

Test(plan_rules, a_semi_join_or_anti_join_may_read_its_inner_side_for_each_outer_row) {
    static const char *const joins[][3] = {
        {"SELECT SUM((SELECT COUNT(*) FROM half h WHERE h.m_id = m.id AND NOT EXISTS (SELECT * "
         "FROM few f WHERE f.id = h.id))) FROM many m WHERE m.id < 100",
         "automatic_index", "79"},
        {"SELECT COUNT(*) FROM few f WHERE EXISTS (SELECT * FROM half h WHERE h.id = f.m_w OR "
         "h.m_id = f.m_w FOR SHARE)",
         "index_merge", "40"},
        {"SELECT COUNT(*) FROM few f WHERE NOT EXISTS (SELECT * FROM half h WHERE h.id = f.m_w OR "
         "h.m_id = f.m_w FOR SHARE)",
         "index_merge", "1"}};
    for (uint32_t i = 0; i < ARRAY_COUNT(joins); i++) {
        const char *explained = arena_printf(&world->arena, "EXPLAIN FORMAT=TREE %s", joins[i][0]);
        const char *tree = exec_world_run(world, explained);
        cr_expect(strstr(tree, joins[i][1]) != NULL, "%s", tree);
        cr_expect_str_eq(exec_world_run(world, joins[i][0]), joins[i][2], "%s", tree);
    }
}
