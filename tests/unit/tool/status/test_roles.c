/* test_roles.c: which shards count as serving when the daemons answer at different moments. */
#include <criterion/criterion.h>

#include "tool/status/status_report.h"

enum { FIRST = NODE_STORAGE_FIRST, SECOND };

static struct status_report report;
static bool is_due[REPORT_NODES_MAX];

static void report_begin(void) {
    heap_open(&report.heap);
    arena_open(&report.arena, &report.heap.source, 0);
    report.count = 2;
    report.nodes[0].node = (struct deployment_node){.node = FIRST, .role = ROLE_STORAGE};
    report.nodes[1].node = (struct deployment_node){.node = SECOND, .role = ROLE_STORAGE};
}

static void report_end(void) {
    arena_close(&report.arena);
    heap_close(&report.heap);
}

TestSuite(roles, .init = report_begin, .fini = report_end);

static struct json *parsed(const char *text) {
    struct json *json = arena_new(&report.arena, struct json);
    struct json_fault fault;
    cr_assert_eq(json_parse(slice_of_text(text), &report.arena, json, &fault), STATUS_OK);
    return json;
}

/* Sets the primaries of the shards 1 and 2. Both nodes are in sync. */
static void configure(int primary_1, int primary_2) {
    report.shards = parsed(arena_printf(&report.arena,
                                        "[{\"shard\":1,\"primary\":%d,\"in_sync\":[%d,%d]},"
                                        "{\"shard\":2,\"primary\":%d,\"in_sync\":[%d,%d]}]",
                                        primary_1, FIRST, SECOND, primary_2, FIRST, SECOND));
}

static void answer(int node, const char *role_1, const char *role_2) {
    report.nodes[node - FIRST].reply =
        parsed(arena_printf(&report.arena,
                            "{\"ready\":true,\"store\":{\"shards\":"
                            "[{\"id\":1,\"role\":\"%s\"},{\"id\":2,\"role\":\"%s\"}]}}",
                            role_1, role_2));
}

static uint32_t copies_of(uint32_t shard) {
    return shard_copy_count(&report, &report.shards->items[shard - 1]);
}

Test(roles, a_settled_cluster_is_asked_once) {
    configure(FIRST, SECOND);
    answer(FIRST, "primary", "backup");
    answer(SECOND, "backup", "primary");
    cr_assert_not(report_review_roles(&report, is_due));
    cr_assert(copies_of(1) == 2 && copies_of(2) == 2);
}

Test(roles, a_successor_is_asked_again_and_counts_only_when_it_serves) {
    const char *roles[] = {"backup", "equalising", "restoring", "fencing"};
    configure(SECOND, SECOND);
    answer(FIRST, "backup", "backup");
    for (size_t i = 0; i < ARRAY_COUNT(roles); i++) {
        answer(SECOND, roles[i], "primary");
        cr_assert(report_review_roles(&report, is_due) && is_due[0] && is_due[1]);
        cr_assert_eq(copies_of(1), 0);
    }
    answer(SECOND, "primary", "primary");
    cr_assert_not(report_review_roles(&report, is_due));
    cr_assert_eq(copies_of(1), 2);
}

Test(roles, a_hand_over_that_begins_during_a_later_look_is_no_outage) {
    configure(SECOND, FIRST);
    answer(FIRST, "primary", "primary");
    answer(SECOND, "primary", "backup");
    cr_assert(report_review_roles(&report, is_due));
    configure(SECOND, SECOND);
    answer(FIRST, "backup", "learner");
    answer(SECOND, "primary", "fencing");
    cr_assert_not(report_review_roles(&report, is_due));
    cr_assert(copies_of(1) == 2 && copies_of(2) == 2);
}

Test(roles, a_silent_primary_is_not_awaited_or_counted_even_if_it_has_just_served) {
    configure(FIRST, SECOND);
    answer(FIRST, "fencing", "backup");
    answer(SECOND, "backup", "primary");
    cr_assert(report_review_roles(&report, is_due));
    report.nodes[1].reply = NULL;
    cr_assert_not(report_review_roles(&report, is_due));
    cr_assert_eq(copies_of(2), 0);
}

Test(roles, a_new_shard_without_a_primary_makes_no_rows_unavailable) {
    report.is_remote = true;
    report.newest = parsed("{\"replicas\":1}");
    report.shards =
        parsed(arena_printf(&report.arena,
                            "[{\"shard\":1,\"primary\":%d,\"in_sync\":[%d]},"
                            "{\"shard\":2,\"primary\":0,\"is_empty\":true,\"in_sync\":[]}]",
                            FIRST, FIRST));
    report.nodes[1].node = (struct deployment_node){.node = NODE_SQL_FIRST, .role = ROLE_SQL};
    for (uint32_t i = 0; i < report.count; i++) {
        report.nodes[i].state = "serving";
        report.nodes[i].name = report.nodes[i].host = "";
        report.nodes[i].is_running = report.nodes[i].is_remote = true;
    }
    answer(FIRST, "primary", "idle");
    cr_assert_eq(status_verdict_of(&report, "").health, HEALTH_HEALTHY);
}

/* Both storage daemons and a SQL daemon have served, but none of them answers in time. */
static void time_out_all(void) {
    report.is_remote = true;
    report.nodes[report.count++].node =
        (struct deployment_node){.node = NODE_SQL_FIRST, .role = ROLE_SQL};
    for (struct node_state *node = report.nodes; node < report.nodes + report.count; node++) {
        node->state = "no-reply";
        node->name = node->host = "";
        node->is_running = node->is_remote = node->serves = node->has_timed_out = true;
    }
}

static void expect_verdict(enum health health, const char *words) {
    const struct verdict verdict = status_verdict_of(&report, "");
    cr_assert(verdict.health == health && strstr(verdict.reason, words) != NULL, "%s: %s",
              health_name(verdict.health), verdict.reason);
}

Test(roles, without_any_answer_the_health_is_unknown_unless_daemons_refuse) {
    time_out_all();
    expect_verdict(HEALTH_UNKNOWN, "whether all shards serve");
    report.nodes[2].has_timed_out = false;
    expect_verdict(HEALTH_UNAVAILABLE, "no SQL daemon accepts");
    report.nodes[0].has_timed_out = report.nodes[1].has_timed_out = false;
    expect_verdict(HEALTH_UNAVAILABLE, "no shard serves");
}

Test(roles, a_silent_daemon_has_failed_only_if_it_was_declared_dead) {
    time_out_all();
    configure(FIRST, SECOND);
    report.newest = parsed(arena_printf(&report.arena, "{\"live\":[%d]}", NODE_SQL_FIRST));
    expect_verdict(HEALTH_UNAVAILABLE, "no shard serves");
    report.newest =
        parsed(arena_printf(&report.arena, "{\"live\":[%d,%d,%d]}", FIRST, SECOND, NODE_SQL_FIRST));
    expect_verdict(HEALTH_UNKNOWN, "whether all shards serve");
    answer(FIRST, "primary", "backup");
    answer(SECOND, "backup", "primary");
    expect_verdict(HEALTH_UNKNOWN, "whether a SQL daemon accepts");
}
