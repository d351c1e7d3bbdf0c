/* test_bulk.c: the pauses of a bulk load. The test replies in place of the shard. */
#include <criterion/criterion.h>

#include "cluster/bulk.h"
#include "tests/unit/cluster/fixture_tables.h"

struct script {
    uint32_t row_count, refusal_count; /* Each row is a request. */
    uint64_t elapsed_us;
};

static bool reply(struct test_cluster *test_cluster, const struct message *request) {
    struct script *script = test_cluster->drops_argument;
    if (request->header.kind != MESSAGE_BULK) return false;
    struct message done = {.header = request->header};
    done.header.kind = MESSAGE_DONE;
    done.header.from_node = request->header.to_node;
    done.header.to_node = request->header.from_node;
    done.header.from_incarnation = request->header.to_incarnation;
    done.header.to_incarnation = request->header.from_incarnation;
    done.done.status = script->refusal_count > 0 ? STATUS_BUSY : STATUS_OK;
    script->refusal_count -= script->refusal_count > 0;
    test_cluster_post(test_cluster, &done);
    return true;
}

static void load_rows(struct test_cluster_fiber *fiber) {
    struct script *script = fiber->argument;
    CHECK(test_cluster_create_table(fiber, "t", TEST_CLUSTER_PLAIN) == STATUS_OK);
    const struct table *table = test_cluster_table(fiber->cluster, "t");
    const uint64_t begin_us = fiber->test_cluster->now_us;
    struct bulk_load *load = bulk_load_open(fiber->cluster, &fiber->waiter, table, &fiber->arena);
    for (uint32_t i = 0; i < script->row_count; i++) {
        const struct row_write write = {.kind = ROW_INSERT,
                                        .row = test_cluster_row(fiber, table, i, i)};
        CHECK(bulk_load_add(load, &write, 1, &fiber->arena) == STATUS_OK);
    }
    CHECK(bulk_load_end(load) == STATUS_OK);
    bulk_load_close(load);
    script->elapsed_us = fiber->test_cluster->now_us - begin_us;
}

static uint64_t elapsed_us_of(struct script script) {
    struct test_cluster *test_cluster = test_cluster_open(&(struct test_cluster_options){
        .storage_nodes = 1, .replicas = 1, .shards_per_node = 1, .sql_nodes = 1});
    test_cluster->drops = reply;
    test_cluster->drops_argument = &script;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, load_rows, &script);
    test_cluster_close(test_cluster);
    return script.elapsed_us;
}

Test(bulk, other_refusals_do_not_shorten_the_backoff) {
    cr_assert_geq(elapsed_us_of((struct script){.row_count = 20, .refusal_count = 20 * 20}),
                  600000);
}
