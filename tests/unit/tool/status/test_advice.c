/* test_advice.c: when `tessera status` advises a preferred zone.
 *
 * Each of the hosts h0 to h3 has a SQL daemon and a storage daemon. The only shard has its primary
 * on h0 and its backup on h1.
 */
#include <criterion/criterion.h>

#include "tool/status/status_report.h"

enum { HOST_COUNT = 4, CONTROLLER = 2 * HOST_COUNT };

static struct status_report report;

static struct json *parsed(const char *text) {
    struct json *json = arena_new(&report.arena, struct json);
    struct json_fault fault;
    cr_assert_eq(json_parse(slice_of_text(text), &report.arena, json, &fault), STATUS_OK);
    return json;
}

static void label(const char *zone_0, const char *zone_1, const char *zone_2, const char *zone_3) {
    report.newest = parsed(arena_printf(
        &report.arena,
        "{\"hosts\":[{\"name\":\"h0\",\"zone\":\"%s\"},{\"name\":\"h1\",\"zone\":\"%s\"},"
        "{\"name\":\"h2\",\"zone\":\"%s\"},{\"name\":\"h3\",\"zone\":\"%s\"}]}",
        zone_0, zone_1, zone_2, zone_3));
}

static void prefer(const char *zone) {
    report.nodes[CONTROLLER].reply =
        parsed(arena_printf(&report.arena, "{\"meta\":{\"zones\":{\"preferred\":\"%s\"}}}", zone));
}

static void report_begin(void) {
    heap_open(&report.heap);
    arena_open(&report.arena, &report.heap.source, 0);
    report.count = CONTROLLER + 1;
    for (uint16_t i = 0; i < HOST_COUNT; i++) {
        struct node_state *sql = &report.nodes[i], *store = &report.nodes[HOST_COUNT + i];
        sql->node = (struct deployment_node){.node = NODE_SQL_FIRST + i, .role = ROLE_SQL};
        store->node =
            (struct deployment_node){.node = NODE_STORAGE_FIRST + i, .role = ROLE_STORAGE};
        sql->host = store->host = arena_printf(&report.arena, "h%u", i);
    }
    report.nodes[CONTROLLER].node = (struct deployment_node){.node = 1, .role = ROLE_META};
    report.nodes[CONTROLLER].host = "h0";
    report.shards =
        parsed(arena_printf(&report.arena, "[{\"shard\":1,\"primary\":%d,\"in_sync\":[%d,%d]}]",
                            NODE_STORAGE_FIRST, NODE_STORAGE_FIRST, NODE_STORAGE_FIRST + 1));
    label("a", "b", "c", "b");
    prefer("");
}

static void report_end(void) {
    arena_close(&report.arena);
    heap_close(&report.heap);
}

TestSuite(advice, .init = report_begin, .fini = report_end);

/* Returns the advice for these numbers of commits on the four hosts. */
static const char *advice_for(int count_0, int count_1, int count_2, int count_3) {
    const int counts[HOST_COUNT] = {count_0, count_1, count_2, count_3};
    for (uint32_t i = 0; i < HOST_COUNT; i++)
        report.nodes[i].reply = parsed(
            arena_printf(&report.arena, "{\"cluster\":{\"recent_write_commits\":%d}}", counts[i]));
    return report_zone_advice(&report);
}

static bool prefers_b(const char *advice) {
    return strstr(advice, "`tessera zone prefer b`") != NULL;
}

Test(advice, it_needs_nine_tenths_of_a_thousand_commits) {
    cr_expect(prefers_b(advice_for(50, 450, 50, 450)));
    cr_expect(strstr(advice_for(50, 450, 50, 450), "90% of the recent writes") != NULL);
    cr_expect(prefers_b(advice_for(100, 0, 0, 900)));
    cr_expect_str_empty(advice_for(51, 450, 50, 449));
    cr_expect_str_empty(advice_for(0, 999, 0, 0));
    cr_expect_str_empty(advice_for(0, 0, 0, 0));
}

Test(advice, it_replaces_only_another_preference) {
    prefer("a");
    cr_expect(prefers_b(advice_for(0, 1000, 0, 0)));
    prefer("b");
    cr_expect_str_empty(advice_for(0, 1000, 0, 0));
}

Test(advice, it_needs_a_primary_that_could_move_to_the_zone) {
    cr_expect_str_empty(advice_for(1000, 0, 0, 0));
    cr_expect_str_empty(advice_for(0, 0, 1000, 0));
}

Test(advice, a_host_without_a_label_is_a_zone_of_its_own) {
    label("", "", "", "");
    const char *advice = advice_for(0, 1000, 0, 0);
    cr_expect(strstr(advice, "the host h1") != NULL && strstr(advice, "zone label") != NULL);
    cr_expect_str_empty(advice_for(0, 500, 0, 500));
}

Test(advice, it_needs_the_counts_of_all_sql_daemons) {
    cr_assert(prefers_b(advice_for(0, 1000, 0, 0)));
    report.nodes[2].reply = NULL;
    cr_expect_str_empty(report_zone_advice(&report));
}
