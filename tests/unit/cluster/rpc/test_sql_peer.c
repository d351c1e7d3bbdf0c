/* test_sql_peer.c: queries between SQL daemons, including silent and dead ones. */
#include <criterion/criterion.h>

#include "cluster/rpc/sql_peer.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options three = {
    .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 3};

/* Answers one query with its own payload, repeated twice. */
static void answer_one(struct test_cluster_fiber *fiber) {
    struct incoming_query *question = cluster_next_peer_query(fiber->cluster, &fiber->waiter);
    CHECK(question != NULL && question->topic == 7);
    struct buffer text = buffer_of(&fiber->arena);
    buffer_append(&text, question->text);
    buffer_append(&text, question->text);
    cluster_answer(fiber->cluster, question, STATUS_BUSY, buffer_slice(&text));
}

struct asked {
    uint16_t node; /* The daemon to query, or 0 for all others. */
    uint32_t timeout_ms;
    uint32_t answers; /* Receives the number of correct answers. */
};

static void query_peers(struct test_cluster_fiber *fiber) {
    struct asked *asked = fiber->argument;
    const struct peer_query_spec spec = {7, asked->node, SLICE_LITERAL("ab"), asked->timeout_ms};
    struct peer_query_answers answers;
    CHECK(cluster_query_peers(fiber->cluster, &fiber->waiter, &spec, &fiber->arena, &answers) ==
          STATUS_OK);
    for (uint32_t i = 0; i < answers.count; i++)
        asked->answers += answers.items[i].status == STATUS_BUSY &&
                          slice_equal(answers.items[i].text, SLICE_LITERAL("abab"));
    CHECK(asked->answers == answers.count);
}

Test(sql_peer, all_peers_answer) {
    struct test_cluster *test_cluster = test_cluster_open(&three);
    struct asked asked = {.timeout_ms = 1000};
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, answer_one, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 2, answer_one, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, query_peers, &asked);
    test_cluster_run_fibers(test_cluster, 900000);
    cr_expect_eq(asked.answers, 2);
    test_cluster_close(test_cluster);
}

Test(sql_peer, a_single_peer_can_be_queried) {
    struct test_cluster *test_cluster = test_cluster_open(&three);
    struct asked asked = {.node = NODE_SQL_FIRST + 2, .timeout_ms = 1000};
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 2, answer_one, NULL);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, query_peers, &asked);
    test_cluster_run_fibers(test_cluster, 900000);
    cr_expect_eq(asked.answers, 1);
    test_cluster_close(test_cluster);
}

Test(sql_peer, silent_and_dead_peers_are_left_out) {
    struct test_cluster *test_cluster = test_cluster_open(&three);
    struct asked asked = {.timeout_ms = 200};
    test_cluster_kill(test_cluster, NODE_SQL_FIRST + 2);
    /* The remaining daemon has no fiber that answers queries. */
    test_cluster_call(test_cluster, NODE_SQL_FIRST, query_peers, &asked);
    cr_expect_eq(asked.answers, 0);
    test_cluster_close(test_cluster);
}

/* Also checks for leaks, because the queued queries must be freed when the daemon closes. */
Test(sql_peer, queries_beyond_the_queue_limit_are_dropped) {
    struct test_cluster *test_cluster = test_cluster_open(&three);
    struct asked asked = {.node = NODE_SQL_FIRST + 1, .timeout_ms = 1};
    for (uint32_t i = 0; i < 300; i++)
        test_cluster_call(test_cluster, NODE_SQL_FIRST, query_peers, &asked);
    asked.timeout_ms = 1000;
    /* This answers the oldest query, whose caller has timed out. */
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, answer_one, NULL);
    test_cluster_run_fibers(test_cluster, 900000);
    cr_expect_eq(asked.answers, 0);
    test_cluster_close(test_cluster);
}
