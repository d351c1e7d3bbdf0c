/* test_decision.c: tests for building the key-value pairs of one compare-and-set. */
#include <criterion/criterion.h>

#include "meta/state/state.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/base/cpu_limit.h"

static struct chunks chunks;
static struct meta_state state;
static struct arena arena;
static struct decision decision;

static void open_decision(void) {
    chunks = chunks_open();
    state_open(&state, &chunks.source);
    arena_open(&arena, &chunks.source, 0);
    decision_open(&decision, &state, &arena);
}

static void close_decision(void) {
    arena_close(&arena);
    state_close(&state);
    cr_assert_eq(chunks.out_bytes, 0);
}

Test(decision, a_key_that_is_put_twice_has_the_later_value) {
    open_decision();
    (void)decision_next_version(&decision);
    decision_put_database(&decision, SLICE_LITERAL("a"), SLICE_LITERAL("first"));
    decision_put_database(&decision, SLICE_LITERAL("b"), SLICE_LITERAL("other"));
    decision_drop_database(&decision, SLICE_LITERAL("b"));
    decision_put_database(&decision, SLICE_LITERAL("a"), SLICE_LITERAL("second"));
    cr_assert(decision_finish(&decision));
    cr_assert_eq(decision.pair_count, 3);
    const struct slice value = decision.pairs[0].value;
    cr_assert(slice_equal(decision.pairs[0].key, SLICE_LITERAL("database/a")));
    cr_assert(slice_equal(slice_part(value, 4, value.size), SLICE_LITERAL("second")));
    cr_assert_eq(decision.pairs[1].value.size, 0);
    cr_assert(slice_equal(decision.pairs[2].key, SLICE_LITERAL("dictionary")));
    close_decision();
}

/* This would take about a minute if each new pair were compared with all earlier ones. */
Test(decision, a_database_of_many_partitions_is_dropped_in_one_decision) {
    limit_cpu_seconds(10);
    enum { PARTITIONS = 300000 };
    open_decision();
    for (uint32_t id = 1; id <= PARTITIONS; id++)
        decision_put_drop(&decision, &(struct meta_drop){.table_id = id});
    cr_assert(decision_finish(&decision));
    cr_assert_eq(decision.pair_count, PARTITIONS + 1);
    close_decision();
}
