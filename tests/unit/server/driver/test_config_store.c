/* test_config_store.c: one test suite for both implementations of io/config_store.h.
 *
 * It runs on SQLite unless TEST_ETCD_URLS is set. tests/live/cluster/test_etcd.py sets that
 * variable, and also TEST_ETCD_CA, TEST_ETCD_CERT, TEST_ETCD_KEY and TEST_ETCD_HEDGE_MS. Each suite
 * whose name begins with etcd needs a fault that the same file provides.
 */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include "io/config_store.h"
#include "io/memory.h"
#include "server/etcd/etcd_store.h"

struct world {
    char directory[64];
    struct heap heap;
    struct arena arena;
    struct loop *loop;
    struct config_store *store;
};

struct result {
    struct config_job job;
    struct arena *arena;
    bool is_done;
    struct config_pair *pairs;
    uint32_t pair_count;
};

static void store_open(struct world *world) {
    const char *urls = getenv("TEST_ETCD_URLS"), *hedge_ms = getenv("TEST_ETCD_HEDGE_MS");
    if (urls == NULL) {
        const char *path = arena_printf(&world->arena, "%s/meta.sqlite", world->directory);
        cr_assert_eq(config_store_open(world->loop, path, &world->store), STATUS_OK);
        return;
    }
    world->store = etcd_store_open(&(struct etcd_store_options){
        .gateway = {.loop = world->loop,
                    .source = &world->heap.source,
                    .urls = urls,
                    .credentials = {getenv("TEST_ETCD_CA"), getenv("TEST_ETCD_CERT"),
                                    getenv("TEST_ETCD_KEY")},
                    .hedge_ms = hedge_ms == NULL ? 0 : (uint32_t)strtoul(hedge_ms, NULL, 10)},
        .prefix = world->directory});
}

static void store_reopen(struct world *world) {
    config_store_close(world->store);
    store_open(world);
}

static void world_open(struct world *world) {
    signal(SIGPIPE, SIG_IGN);
    snprintf(world->directory, sizeof world->directory, "/tmp/tessera-config-XXXXXX");
    cr_assert_not_null(mkdtemp(world->directory));
    heap_open(&world->heap);
    arena_open(&world->arena, &world->heap.source, 0);
    world->loop = loop_open();
    store_open(world);
}

static void world_close(struct world *world) {
    config_store_close(world->store);
    loop_close(world->loop);
    cr_assert_eq(system(arena_printf(&world->arena, "rm -r %s", world->directory)), 0);
    arena_close(&world->arena);
    heap_close(&world->heap);
}

static void on_done(struct config_job *job, const struct config_pair *pairs, uint32_t pair_count) {
    struct result *result = CONTAINER_OF(job, struct result, job);
    cr_assert(!result->is_done);
    result->is_done = true;
    result->pair_count = pair_count;
    result->pairs = arena_array(result->arena, struct config_pair, pair_count + 1);
    for (uint32_t i = 0; i < pair_count; i++)
        result->pairs[i] =
            (struct config_pair){arena_copy(result->arena, pairs[i].key),
                                 arena_copy(result->arena, pairs[i].value), pairs[i].revision};
}

static struct result *start(struct world *world, struct config_job job) {
    struct result *result = arena_new(&world->arena, struct result);
    *result = (struct result){.job = job, .arena = &world->arena};
    result->job.done = on_done;
    config_store_submit(world->store, &result->job);
    cr_assert(!result->is_done);
    return result;
}

static struct result *finish(struct world *world, struct result *result) {
    while (!result->is_done) loop_turn(world->loop, UINT64_MAX);
    return result;
}

static struct result *change_pairs(struct world *world, struct config_pair *pairs, uint32_t count) {
    const struct config_job job = {.kind = CONFIG_CHANGE, .pairs = pairs, .pair_count = count};
    return finish(world, start(world, job));
}

static enum status change(struct world *world, const char *key, const char *value,
                          uint64_t expected) {
    struct config_pair pair = {slice_of_text(key), slice_of_text(value), expected};
    return change_pairs(world, &pair, 1)->job.status;
}

static struct result *read_prefix(struct world *world, const char *prefix) {
    const struct config_job job = {.kind = CONFIG_READ, .prefix = slice_of_text(prefix)};
    struct result *result = finish(world, start(world, job));
    cr_assert_eq(result->job.status, STATUS_OK);
    return result;
}

/* Expects that the key has this value, and returns its revision. */
static uint64_t expect_value(struct world *world, const char *key, const char *value) {
    struct result *result = read_prefix(world, key);
    cr_assert_eq(result->pair_count, 1);
    cr_assert(slice_equal(result->pairs[0].key, slice_of_text(key)));
    cr_assert(slice_equal(result->pairs[0].value, slice_of_text(value)));
    return result->pairs[0].revision;
}

Test(config_store, a_read_returns_the_keys_with_the_prefix_in_order) {
    struct world world;
    world_open(&world);
    cr_assert_eq(read_prefix(&world, "")->pair_count, 0);
    cr_assert_eq(change(&world, "node/2", "two", 0), STATUS_OK);
    cr_assert_eq(change(&world, "node/1", "one", 0), STATUS_OK);
    cr_assert_eq(change(&world, "node0", "three", 0), STATUS_OK);
    struct result *nodes = read_prefix(&world, "node/");
    cr_assert_eq(nodes->pair_count, 2);
    cr_assert(slice_equal(nodes->pairs[1].value, SLICE_LITERAL("two")));
    cr_assert_lt(nodes->pairs[1].revision, nodes->pairs[0].revision);
    cr_assert_lt(nodes->pairs[0].revision, nodes->job.revision);
    cr_assert_eq(read_prefix(&world, "")->pair_count, 3);
    world_close(&world);
}

Test(config_store, a_change_returns_the_revision_of_its_keys) {
    struct world world;
    world_open(&world);
    struct config_pair pair = {SLICE_LITERAL("a"), SLICE_LITERAL("1"), 0};
    uint64_t revision = change_pairs(&world, &pair, 1)->job.revision;
    cr_assert_eq(expect_value(&world, "a", "1"), revision);
    world_close(&world);
}

Test(config_store, an_unexpected_revision_changes_nothing) {
    struct world world;
    world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_OK);
    uint64_t revision = expect_value(&world, "a", "1");
    cr_assert_eq(change(&world, "a", "2", 0), STATUS_INVALID);
    cr_assert_eq(change(&world, "a", "2", revision + 1), STATUS_INVALID);
    cr_assert_eq(expect_value(&world, "a", "1"), revision);
    cr_assert_eq(change(&world, "a", "2", revision), STATUS_OK);
    cr_assert_eq(change(&world, "a", "2", revision), STATUS_INVALID);
    cr_assert_eq(change(&world, "a", "3", UINT64_MAX), STATUS_OK);
    expect_value(&world, "a", "3");
    world_close(&world);
}

Test(config_store, several_pairs_change_together_or_not_at_all) {
    struct world world;
    world_open(&world);
    cr_assert_eq(change(&world, "b", "old", 0), STATUS_OK);
    struct config_pair pairs[] = {{SLICE_LITERAL("a"), SLICE_LITERAL("first"), 0},
                                  {SLICE_LITERAL("b"), SLICE_LITERAL("new"), 0},
                                  {SLICE_LITERAL("a"), SLICE_LITERAL("last"), UINT64_MAX}};
    cr_assert_eq(change_pairs(&world, pairs, 3)->job.status, STATUS_INVALID);
    cr_assert_eq(read_prefix(&world, "a")->pair_count, 0);
    pairs[1].revision = expect_value(&world, "b", "old");
    cr_assert_eq(change_pairs(&world, pairs, 3)->job.status, STATUS_OK);
    cr_assert_eq(expect_value(&world, "a", "last"), expect_value(&world, "b", "new"));
    world_close(&world);
}

Test(config_store, only_one_of_concurrent_changes_succeeds) {
    struct world world;
    struct result *results[8];
    uint32_t ok_count = 0;
    world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_OK);
    struct config_pair pair = {SLICE_LITERAL("a"), SLICE_LITERAL("2"),
                               expect_value(&world, "a", "1")};
    const struct config_job job = {.kind = CONFIG_CHANGE, .pairs = &pair, .pair_count = 1};
    for (size_t i = 0; i < ARRAY_COUNT(results); i++) results[i] = start(&world, job);
    for (size_t i = 0; i < ARRAY_COUNT(results); i++)
        ok_count += finish(&world, results[i])->job.status == STATUS_OK;
    cr_assert_eq(ok_count, 1);
    world_close(&world);
}

Test(config_store, a_removed_pair_is_absent) {
    struct world world;
    world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_OK);
    cr_assert_eq(change(&world, "a", "", expect_value(&world, "a", "1")), STATUS_OK);
    cr_assert_eq(read_prefix(&world, "a")->pair_count, 0);
    cr_assert_eq(change(&world, "a", "2", 0), STATUS_OK);
    world_close(&world);
}

Test(config_store, keys_and_values_hold_any_bytes) {
    const size_t sizes[] = {1, 2, 3, 256, ETCD_CHANGE_BYTES_MAX - 2};
    struct world world;
    world_open(&world);
    uint8_t *bytes = arena_alloc(&world.arena, ETCD_CHANGE_BYTES_MAX);
    for (size_t i = 0; i < ETCD_CHANGE_BYTES_MAX; i++) bytes[i] = (uint8_t)i;
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        struct config_pair pair = {SLICE_LITERAL("\xff\0"), slice_of(bytes, sizes[i]), UINT64_MAX};
        cr_assert_eq(change_pairs(&world, &pair, 1)->job.status, STATUS_OK);
        struct result *result = read_prefix(&world, "\xff");
        cr_assert_eq(result->pair_count, 1);
        cr_assert(slice_equal(result->pairs[0].key, pair.key));
        cr_assert(slice_equal(result->pairs[0].value, pair.value));
    }
    world_close(&world);
}

Test(config_store, changes_survive_a_restart_with_a_job_in_progress) {
    struct world world;
    world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_OK);
    uint64_t revision = expect_value(&world, "a", "1");
    struct result *abandoned = start(&world, (struct config_job){.kind = CONFIG_READ});
    store_reopen(&world);
    cr_assert_eq(expect_value(&world, "a", "1"), revision);
    cr_assert(!abandoned->is_done);
    world_close(&world);
}

Test(config_store, two_clusters_do_not_see_each_other) {
    struct world one, other;
    world_open(&one);
    world_open(&other);
    cr_assert_eq(change(&one, "a", "1", 0), STATUS_OK);
    cr_assert_eq(read_prefix(&other, "")->pair_count, 0);
    world_close(&other);
    world_close(&one);
}

/* ---- the failures of etcd ---- */

static void etcd_world_open(struct world *world) {
    if (getenv("TEST_ETCD_URLS") == NULL) cr_skip_test("this test needs an etcd");
    world_open(world);
}

/* The caller checks afterwards that the first revision is compacted. */
Test(etcd_history, many_changes_succeed) {
    struct world world;
    etcd_world_open(&world);
    for (uint32_t i = 0; i < ETCD_COMPACTION_CHANGES + 10; i++)
        cr_assert_eq(change(&world, "a", "1", UINT64_MAX), STATUS_OK);
    world_close(&world);
}

/* The first member executes transactions, but their replies are lost. */
Test(etcd_lost_replies, only_a_change_that_expects_a_revision_is_sent_again) {
    struct world world;
    etcd_world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_UNKNOWN_OUTCOME);
    uint64_t revision = expect_value(&world, "a", "1");
    store_reopen(&world);
    struct config_pair pair = {SLICE_LITERAL("a"), SLICE_LITERAL("2"), revision};
    struct result *result = change_pairs(&world, &pair, 1);
    cr_assert_eq(result->job.status, STATUS_OK);
    cr_assert_eq(result->job.revision, revision + 1);
    cr_assert_eq(expect_value(&world, "a", "2"), revision + 1);
    store_reopen(&world);
    cr_assert_eq(change(&world, "a", "3", revision), STATUS_UNKNOWN_OUTCOME);
    world_close(&world);
}

/* The first member accepts connections and then stays silent. */
Test(etcd_silent_member, the_next_member_answers_and_is_kept) {
    struct world world;
    etcd_world_open(&world);
    cr_assert_eq(read_prefix(&world, "")->pair_count, 0);
    cr_assert_eq(change(&world, "a", "1", 0), STATUS_OK);
    world_close(&world);
}

/* No member gives a valid reply. */
Test(etcd_broken, a_read_fails) {
    struct world world;
    etcd_world_open(&world);
    struct result *result = finish(&world, start(&world, (struct config_job){.kind = CONFIG_READ}));
    cr_assert_eq(result->job.status, STATUS_UNAVAILABLE);
    cr_assert_eq(result->pair_count, 0);
    world_close(&world);
}

/* No connection can be established. */
Test(etcd_unreachable, a_change_has_certainly_failed) {
    struct world world;
    etcd_world_open(&world);
    cr_assert_eq(change(&world, "a", "1", 1), STATUS_UNAVAILABLE);
    uint8_t *bytes = arena_alloc_zeroed(&world.arena, ETCD_CHANGE_BYTES_MAX);
    struct config_pair pair = {SLICE_LITERAL("a"), slice_of(bytes, ETCD_CHANGE_BYTES_MAX), 0};
    cr_assert_eq(change_pairs(&world, &pair, 1)->job.status, STATUS_TOO_LARGE);
    world_close(&world);
}
