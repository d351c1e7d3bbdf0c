/* test_verify.c: the verifier of plans finds planted faults (sql/plan/verify.c). */
#include <criterion/criterion.h>

#include "sql/plan/plan.h"
#include "tests/unit/sql/exec_world.h"

static void assert_found(const char *text, void (*damage)(struct plan *, struct arena *),
                         const char *complaint) {
    struct exec_world *world = exec_world_open();
    exec_world_run(world, "CREATE TABLE t (a INT PRIMARY KEY, b INT, c INT)");
    const char *result = exec_world_run(world, text);
    cr_assert_null(strstr(result, "error"), "%s", result);
    world->damage = damage;
    result = exec_world_run(world, text);
    cr_assert_not_null(strstr(result, complaint), "%s", result);
    exec_world_close(world);
}

static struct plan_node *node_of(const struct plan *plan, enum plan_kind kind) {
    struct plan_node *node = plan->query != NULL ? plan->query->root : plan->modify->source;
    while (node->kind != kind)
        node = node->kind == PLAN_SET ? node->set.arms[1].plan->root : node->input;
    return node;
}

static void bound_by_own_column(struct plan *plan, struct arena *arena) {
    (void)arena;
    const struct plan_scan *scan = node_of(plan, PLAN_SCAN)->scan;
    scan->path->parts[0].intervals[0].low = scan->pushed[0]->args[0];
}

Test(verify, a_bound_must_not_read_the_scanned_row) {
    assert_found("SELECT 1 UNION SELECT a FROM t WHERE a > 1 AND b < c", bound_by_own_column,
                 "a bound reads the unfilled slot");
    assert_found("DELETE FROM t WHERE a > 1 AND b < c", bound_by_own_column,
                 "a bound reads the unfilled slot");
}

static void swap_keys(struct plan *plan, struct arena *arena) {
    (void)arena;
    struct plan_join *join = node_of(plan, PLAN_HASH)->join;
    join->inner_keys = join->outer_keys;
}

Test(verify, a_hash_table_is_built_before_the_outer_rows_exist) {
    assert_found("SELECT x.a FROM t x JOIN t y ON x.b = y.c", swap_keys, "an inner key reads");
}

static void drop_sorted_column(struct plan *plan, struct arena *arena) {
    (void)arena;
    node_of(plan, PLAN_SORT)->slot_count--;
}

Test(verify, a_sort_passes_on_only_the_slots_that_it_lists) {
    assert_found("SELECT b, c FROM t ORDER BY b", drop_sorted_column, "a result column reads");
}

static void skip_subquery(struct plan *plan, struct arena *arena) {
    (void)arena;
    node_of(plan, PLAN_APPLY)->apply.count = 0;
}

Test(verify, a_filter_needs_its_subquery) {
    assert_found("SELECT a FROM t WHERE b > ALL (SELECT c FROM t)", skip_subquery,
                 "a filter reads");
}

static void release_path(struct plan *plan, struct arena *arena) {
    struct plan_scan *scan = node_of(plan, PLAN_SCAN)->scan;
    const struct arena_mark mark = arena_mark(arena);
    struct access_path *copy = arena_new(arena, struct access_path);
    *copy = *scan->path;
    scan->path = copy;
    arena_release(arena, &mark);
}

Test(verify, a_plan_must_not_point_into_released_memory) {
    assert_found("SELECT a FROM t", release_path, "an access path lies outside");
}
