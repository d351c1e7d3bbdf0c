/* test_link_plan.c: tests which links open on demand, and that no node misses those. */
#include <criterion/criterion.h>

#include "tests/unit/base/chunks.h"
#include "wire/link_plan.h"
#include "wire/unreached.h"

/* Groups of two, of which the first has the system shard. The last two nodes are spares. */
enum { STORE_COUNT = 200, A = NODE_STORAGE_FIRST, SQL = NODE_SQL_FIRST };

static struct configuration_node nodes[STORE_COUNT];
static struct configuration_shard system_shard = {.shard = SHARD_SYSTEM, .group = 1};

static struct cluster_configuration large(void) {
    for (uint32_t i = 0; i < STORE_COUNT; i++)
        nodes[i] =
            (struct configuration_node){.node = node_storage_number(i),
                                        .role = ROLE_STORAGE,
                                        .is_live = 1,
                                        .incarnation = i + 1,
                                        .group = i < STORE_COUNT - 2 ? (uint16_t)(i / 2 + 1) : 0};
    return (struct cluster_configuration){
        .node_count = STORE_COUNT, .nodes = nodes, .shard_count = 1, .shards = &system_shard};
}

Test(link_plan, only_links_that_failure_detection_needs_are_standing) {
    struct cluster_configuration configuration = large();
    const uint16_t spare = node_storage_number(STORE_COUNT - 1);
    cr_assert(link_is_on_demand(&configuration, SQL, SQL + 1));
    cr_assert(link_is_on_demand(&configuration, A + 2, A + 4));
    cr_assert(link_is_on_demand(&configuration, spare, spare - 1));
    cr_assert_not(link_is_on_demand(&configuration, A + 2, A + 3));
    cr_assert_not(link_is_on_demand(&configuration, A + 1, spare));
    cr_assert_not(link_is_on_demand(&configuration, SQL, spare));
    cr_assert_not(link_is_on_demand(&configuration, NODE_META_FIRST, SQL));
    configuration.node_count = LINK_MESH_NODES_MAX;
    cr_assert_not(link_is_on_demand(&configuration, SQL, SQL + 1));
}

Test(link_plan, a_node_reports_only_missing_standing_links) {
    static struct unreached_tracker tracker;
    const struct cluster_configuration configuration = large();
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct unreached report;
    arena_open(&arena, &chunks.source, 0);
    unreached_open(&tracker, node_storage_number(150));
    unreached_on_configuration(&tracker, 0);
    while (!unreached_tick(&tracker, &configuration, tracker.tick_us, &arena, &report)) {}
    cr_assert_eq(report.nodes.size, 3 * sizeof(uint16_t));
    cr_assert_eq(load_le16(report.nodes.data + 4), node_storage_number(151));
    arena_close(&arena);
}
