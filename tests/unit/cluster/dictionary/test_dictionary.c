/* test_dictionary.c: how SQL daemons receive the dictionary when updates are lost or late. */
#include <criterion/criterion.h>

#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/dictionary/ddl.h"
#include "tests/unit/cluster/fixture_tables.h"

static const struct test_cluster_options wide = {
    .storage_nodes = 2, .replicas = 1, .shards_per_node = 1, .sql_nodes = 2};

static void create_database(struct test_cluster_fiber *fiber) {
    const char *name = fiber->argument;
    struct ddl_change change = {.kind = DDL_CREATE_DATABASE, .database = slice_of_text(name)};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

/* Drops the first DICTIONARY message to the second SQL daemon. */
static bool lose_a_push(struct test_cluster *test_cluster, const struct message *message) {
    bool *is_lost = test_cluster->drops_argument;
    if (*is_lost || message->header.kind != MESSAGE_DICTIONARY) return false;
    *is_lost = message->header.to_node == NODE_SQL_FIRST + 1;
    return *is_lost;
}

/* A daemon that missed an update must request the whole dictionary. It is not enough to keep
 * reporting its old version, because the controller would take that for a late report. */
Test(dictionary, a_daemon_that_missed_a_push_gets_the_whole_dictionary) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    bool is_lost = false;
    test_cluster->drops_argument = &is_lost;
    test_cluster->drops = lose_a_push;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "one");
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "two");
    test_cluster_run_fibers(test_cluster, 2000000);
    cr_assert(is_lost);
    struct cluster *cluster = test_cluster_node(test_cluster, NODE_SQL_FIRST + 1)->cluster;
    struct schema *schema = schema_hold(cluster);
    cr_assert(schema_has_database(schema, SLICE_LITERAL("one")));
    cr_assert(schema_has_database(schema, SLICE_LITERAL("two")));
    schema_release(cluster, schema);
    test_cluster_close(test_cluster);
}

static void catch_up(struct test_cluster_fiber *fiber) {
    CHECK(!schema_has_database(schema_current(fiber->cluster), SLICE_LITERAL("one")));
    CHECK(schema_catch_up(fiber->cluster, &fiber->waiter) == STATUS_OK);
    CHECK(schema_has_database(schema_current(fiber->cluster), SLICE_LITERAL("one")));
}

Test(dictionary, a_daemon_can_wait_for_a_change_that_another_one_has_already) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    const struct cluster *first = test_cluster_node(test_cluster, NODE_SQL_FIRST)->cluster;
    bool is_lost = false;
    test_cluster->drops_argument = &is_lost;
    test_cluster->drops = lose_a_push;
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "one");
    test_cluster_run_for(test_cluster, 20000);
    cr_assert(schema_has_database(schema_current(first), SLICE_LITERAL("one")));
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST + 1, catch_up, NULL);
    test_cluster_run_for(test_cluster, 20000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "two");
    test_cluster_run_fibers(test_cluster, 2000000);
    test_cluster_close(test_cluster);
}

struct late {
    const struct message *messages[16];
    uint32_t count;
    struct arena arena;
};

/* Delays all messages from the controller to the second SQL daemon, except dictionary changes. */
static bool make_late(struct test_cluster *test_cluster, const struct message *message) {
    struct late *late = test_cluster->drops_argument;
    const struct message_header *header = &message->header;
    if (header->from_node != NODE_META_FIRST || header->to_node != NODE_SQL_FIRST + 1) return false;
    if (header->kind == MESSAGE_DICTIONARY && message->dictionary.from_version != 0) return false;
    CHECK(late->count < ARRAY_COUNT(late->messages));
    late->messages[late->count++] = message_copy(&late->arena, message);
    return true;
}

/* A dictionary update reaches the daemon before its registration and its first copy of the whole
 * dictionary, so the daemon drops the update. That delayed copy is older than the update. The
 * daemon must therefore remember to request the whole dictionary again once it is registered. */
Test(dictionary, a_daemon_catches_up_after_a_push_overtakes_its_registration) {
    struct test_cluster *test_cluster = test_cluster_open(&wide);
    struct test_cluster_node *second = test_cluster_node(test_cluster, NODE_SQL_FIRST + 1);
    struct late late = {0};
    arena_open(&late.arena, &test_cluster->chunks.source, 0);
    test_cluster_kill(test_cluster, second->node);
    test_cluster->drops_argument = &late;
    test_cluster->drops = make_late;
    test_cluster_start(test_cluster, second->node);
    test_cluster_run_for(test_cluster, 5000);
    test_cluster_spawn(test_cluster, NODE_SQL_FIRST, create_database, (void *)(uintptr_t) "one");
    test_cluster_run_for(test_cluster, 5000);
    test_cluster->drops = NULL;
    for (uint32_t i = 0; i < late.count; i++) {
        const struct event event = {
            .now_us = test_cluster->now_us, .kind = EVENT_MESSAGE, .message = late.messages[i]};
        cluster_step(second->cluster, &event, &second->effects);
    }
    test_cluster_run_fibers(test_cluster, 3000000);
    arena_close(&late.arena);
    test_cluster_close(test_cluster);
}

/* ---- transfers in parts ---- */

enum { OBJECT_COUNT = 300, PART_BYTES = 32 };

static const struct test_cluster_options small_parts = {.storage_nodes = 1,
                                                        .replicas = 1,
                                                        .shards_per_node = 1,
                                                        .sql_nodes = 2,
                                                        .dictionary_part_bytes = PART_BYTES};

static void create_objects(struct test_cluster_fiber *fiber) {
    create_database(fiber);
    for (uint32_t i = 0; i < OBJECT_COUNT; i++) {
        const struct ddl_change change = {
            .kind = DDL_PUT_OBJECT,
            .database = slice_of_text(fiber->argument),
            .name = slice_of_text(arena_printf(&fiber->arena, "view/%u", i)),
            .object = SLICE_LITERAL("SELECT 1")};
        CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
    }
}

static void drop_database(struct test_cluster_fiber *fiber) {
    const struct ddl_change change = {.kind = DDL_DROP_DATABASE,
                                      .database = slice_of_text(fiber->argument)};
    CHECK(cluster_ddl(fiber->cluster, &fiber->waiter, &change) == STATUS_OK);
}

static uint32_t object_count(struct test_cluster *test_cluster, const char *database) {
    const struct schema *schema =
        schema_current(test_cluster_node(test_cluster, NODE_SQL_FIRST + 1)->cluster);
    struct schema_cursor cursor = {0};
    struct slice name, bytes;
    uint32_t count = 0;
    cr_assert_not_null(schema);
    while (schema_next_object(schema, slice_of_text(database), &cursor, &name, &bytes)) count++;
    return count;
}

struct traffic {
    bool is_deaf; /* Drops all DICTIONARY_NEXT requests. */
    uint32_t transfer_count, part_max;
    size_t size_max;
};

static bool watch_traffic(struct test_cluster *test_cluster, const struct message *message) {
    struct traffic *traffic = test_cluster->drops_argument;
    if (message->header.kind == MESSAGE_DICTIONARY) {
        traffic->transfer_count += message->dictionary.has_more && message->dictionary.part == 0;
        traffic->part_max = MAX(traffic->part_max, message->dictionary.part);
        traffic->size_max = MAX(traffic->size_max, message->dictionary.entries.size);
    }
    return traffic->is_deaf && message->header.kind == MESSAGE_DICTIONARY_NEXT;
}

/* The controller sends the whole dictionary with flow control, one part for each request of the SQL
 * daemon (DICTIONARY-PUSH-2). */
Test(dictionary, a_part_is_sent_only_when_the_daemon_asks_for_it) {
    struct test_cluster *test_cluster = test_cluster_open(&small_parts);
    struct traffic traffic = {.is_deaf = true};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_objects, (void *)(uintptr_t) "one");
    test_cluster_kill(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster->drops_argument = &traffic;
    test_cluster->drops = watch_traffic;
    test_cluster_start(test_cluster, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 100000);
    cr_assert_gt(traffic.transfer_count, 0);
    cr_assert_eq(traffic.part_max, 0);
    traffic.is_deaf = false;
    test_cluster_reconnect(test_cluster, NODE_META_FIRST, NODE_SQL_FIRST + 1);
    test_cluster_run_for(test_cluster, 100000);
    cr_assert_gt(traffic.part_max, OBJECT_COUNT / 3);
    cr_assert_lt(traffic.size_max, 2 * PART_BYTES);
    cr_assert_eq(object_count(test_cluster, "one"), OBJECT_COUNT);
    test_cluster_close(test_cluster);
}

Test(dictionary, a_change_that_is_too_large_for_a_message_becomes_a_transfer) {
    struct test_cluster *test_cluster = test_cluster_open(&small_parts);
    struct traffic traffic = {0};
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_objects, (void *)(uintptr_t) "one");
    test_cluster_call(test_cluster, NODE_SQL_FIRST, create_objects, (void *)(uintptr_t) "two");
    test_cluster->drops_argument = &traffic;
    test_cluster->drops = watch_traffic;
    test_cluster_call(test_cluster, NODE_SQL_FIRST, drop_database, (void *)(uintptr_t) "one");
    cr_assert_lt(traffic.size_max, 2 * PART_BYTES);
    cr_assert_eq(object_count(test_cluster, "one"), 0);
    cr_assert_eq(object_count(test_cluster, "two"), OBJECT_COUNT);
    test_cluster_close(test_cluster);
}
