/* test_unreached.c: tests when a node reports the storage nodes that it cannot reach. */
#include <criterion/criterion.h>

#include "tests/unit/base/chunks.h"
#include "wire/unreached.h"

enum { STORE = NODE_STORAGE_FIRST, NO_REPORT = -1 };

static struct unreached_tracker tracker;
static struct configuration_node store = {
    .node = STORE, .role = ROLE_STORAGE, .is_live = 1, .incarnation = 5};
static uint64_t now_us;

/* Runs the ticks of the next `us`, and returns the length of the last list that they report. */
static int pass(uint64_t us) {
    const struct cluster_configuration configuration = {.node_count = 1, .nodes = &store};
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct unreached report;
    int count = NO_REPORT;
    arena_open(&arena, &chunks.source, 0);
    for (now_us += us; tracker.tick_us <= now_us;)
        if (unreached_tick(&tracker, &configuration, tracker.tick_us, &arena, &report))
            count = (int)(report.nodes.size / sizeof(uint16_t));
    arena_close(&arena);
    return count;
}

static void tell(enum peer_state state) {
    unreached_on_peer(&tracker, &(struct peer){STORE, 5, (uint8_t)state}, now_us);
}

Test(unreached, a_closed_connection_is_reported_until_it_opens) {
    unreached_open(&tracker, NODE_SQL_FIRST);
    tell(PEER_OPEN);
    cr_assert_eq(pass(100000), NO_REPORT);
    cr_assert_eq(tracker.tick_us, UINT64_MAX);
    tell(PEER_CLOSED);
    cr_assert_eq(pass(100000), 1);
    cr_assert_eq(pass(UNREACHED_REPEAT_US / 2), NO_REPORT);
    cr_assert_eq(pass(UNREACHED_REPEAT_US / 2), 1);
    tell(PEER_OPEN);
    cr_assert_eq(pass(100000), 0);
    cr_assert_eq(tracker.tick_us, UINT64_MAX);
}

Test(unreached, a_new_node_gets_time_and_a_dead_one_is_not_reported) {
    unreached_open(&tracker, NODE_SQL_FIRST);
    unreached_on_configuration(&tracker, now_us);
    cr_assert_eq(pass(1900000), NO_REPORT);
    cr_assert_eq(pass(100000), 1);
    store.is_live = 0;
    cr_assert_eq(pass(100000), 0);
    cr_assert_eq(tracker.tick_us, UINT64_MAX);
}
