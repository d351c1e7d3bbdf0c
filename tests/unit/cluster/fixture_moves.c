/* fixture_moves.c: orders moves of buckets from the fibers of a test, and waits for them. */
#include "tests/unit/cluster/fixture_moves.h"

#include "cluster/topology.h"
#include "row/format/shard_key.h"
#include "wire/admin_command.h"
#include "wire/member.h"

#define POLL_US  5000
#define AWAIT_US 20000000

static uint8_t reply_status(const struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_ROWS: return message->rows.status;
    case MESSAGE_WRITTEN: return message->written.status;
    case MESSAGE_DONE: return message->done.status;
    }
    return STATUS_OK;
}

static bool moves_drop(struct test_cluster *test_cluster, const struct message *message) {
    struct test_moves *moves = test_cluster->drops_argument;
    const struct message_header *header = &message->header;
    moves->refusal_count += reply_status(message) == STATUS_OLD_MAP;
    moves->prepare_count += header->kind == MESSAGE_PREPARE;
    moves->commit_count += header->kind == MESSAGE_COMMIT;
    moves->snapshot_count += header->kind == MESSAGE_SNAPSHOT;
    if (header->kind == MESSAGE_CONFIGURATION)
        return moves->hides_configuration && header->to_node == NODE_SQL_FIRST;
    return moves->delays_rows && header->kind == MESSAGE_IMPORT;
}

void test_moves_watch(struct test_moves *moves, struct test_cluster *test_cluster) {
    test_cluster->drops = moves_drop;
    test_cluster->drops_argument = moves;
}

struct test_moves *test_moves_of(const struct test_cluster_fiber *fiber) {
    return fiber->test_cluster->drops_argument;
}

void test_moves_sleep(struct test_cluster_fiber *fiber, uint64_t us) {
    const uint64_t until_us = fiber->test_cluster->now_us + us;
    fiber->waiter.deadline_us = until_us;
    while (fiber->test_cluster->now_us < until_us)
        CHECK(waiter_wait(&fiber->waiter, WAIT_DEADLINE) == WAIT_WOKEN);
    fiber->waiter.deadline_us = UINT64_MAX;
}

static void admin_post(struct test_cluster *test_cluster, struct admin admin) {
    struct message message = {.header = {.kind = MESSAGE_ADMIN,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_SQL_FIRST + 1,
                                         .to_node = NODE_META_FIRST}};
    admin.nonce = ++test_cluster->nonce;
    message.admin = admin;
    test_cluster_post(test_cluster, &message);
}

static const struct cluster_configuration *observed(struct test_cluster *test_cluster) {
    return cluster_configuration(test_cluster_node(test_cluster, NODE_SQL_FIRST + 1)->cluster);
}

void test_moves_order(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                      uint16_t target) {
    admin_post(fiber->test_cluster,
               (struct admin){.command = ADMIN_MOVE_BUCKETS,
                              .number = target,
                              .payload = bucket_set_encode(&fiber->arena, buckets)});
}

void test_moves_retire(struct test_cluster_fiber *fiber, uint16_t shard) {
    uint8_t node[sizeof(uint16_t)];
    store_le16(node, configuration_shard_find(observed(fiber->test_cluster), shard)->primary);
    admin_post(fiber->test_cluster, (struct admin){.command = ADMIN_LEAVE_NODES,
                                                   .payload = slice_of(node, sizeof node)});
    for (uint64_t waited_us = 0;
         !configuration_shard_is_retired(observed(fiber->test_cluster), shard);
         waited_us += POLL_US) {
        CHECK(waited_us < AWAIT_US);
        test_moves_sleep(fiber, POLL_US);
    }
}

void test_moves_await(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                      uint16_t target) {
    for (uint64_t waited_us = 0;; waited_us += POLL_US) {
        const struct bucket_set owned = bucket_set_of_shard(
            observed(fiber->test_cluster)->maps[MAP_DEFAULT].shard_of_bucket, target);
        if (bucket_set_contains(&owned, buckets)) return;
        CHECK(waited_us < AWAIT_US);
        test_moves_sleep(fiber, POLL_US);
    }
}

void test_moves_run(struct test_cluster_fiber *fiber, const struct bucket_set *buckets,
                    uint16_t target) {
    test_moves_order(fiber, buckets, target);
    test_moves_await(fiber, buckets, target);
}

struct bucket_set test_moves_every(uint32_t first, uint32_t step) {
    struct bucket_set set = {0};
    for (uint32_t bucket = first; bucket < BUCKET_COUNT; bucket += step)
        bucket_set_add(&set, bucket);
    return set;
}

struct bucket_set test_moves_buckets_of(struct test_cluster_fiber *fiber, const struct table *table,
                                        int64_t first, int64_t end) {
    struct bucket_set set = {0};
    for (int64_t id = first; id < end; id++) {
        const struct value value = value_of_int(id);
        struct buffer key = buffer_of(&fiber->arena);
        CHECK(key_of_values(table->partition_key, &value, 1, &key) == STATUS_OK);
        bucket_set_add(&set, shard_key_bucket(table->partition_key, buffer_slice(&key)));
    }
    return set;
}
