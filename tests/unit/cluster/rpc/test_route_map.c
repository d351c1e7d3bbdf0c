/* test_route_map.c: how the hints in refusals change a bucket map (E3a).
 *
 * The configuration has the shards 1, 4 and 9. The even buckets belong to shard 1, the odd ones to
 * shard 4, and none to shard 9.
 */
#include <criterion/criterion.h>

#include "cluster/rpc/route_map.h"
#include "tests/unit/base/chunks.h"

static struct chunks chunks;
static struct route_maps maps;
static struct route_map *map;
static uint16_t shard_of_bucket[BUCKET_COUNT];
static struct configuration_map configured_map = {.shard_of_bucket = shard_of_bucket};
static struct configuration_shard shards[] = {
    {.shard = 1, .ownership_version = 3}, {.shard = 4}, {.shard = 9}};
static const struct cluster_configuration configuration = {
    .shard_count = 3, .shards = shards, .map_count = 1, .maps = &configured_map};

static void set_up(void) {
    chunks = chunks_open();
    route_maps_open(&maps, &chunks.source);
    for (uint32_t i = 0; i < BUCKET_COUNT; i++) shard_of_bucket[i] = i % 2 == 0 ? 1 : 4;
    map = route_map_of_configuration(&maps, &configuration, MAP_DEFAULT);
}

static void tear_down(void) {
    route_maps_close(&maps);
    CHECK(chunks.out_bytes == 0);
}

TestSuite(route_map, .init = set_up, .fini = tear_down);

/* Applies a hint of shard 1, which has ceded bucket 2 to `target`. The last `cut` bytes are
 * lost. */
static struct route_map *hint_ceded(uint32_t version, uint16_t target, size_t cut) {
    uint8_t bytes[sizeof version + sizeof target + 2 * BUCKET_SET_BYTES];
    struct writer writer = writer_of(bytes, sizeof bytes);
    struct bucket_set owned = bucket_set_of_shard(shard_of_bucket, 1), ceded = {0};
    bucket_set_remove(&owned, 2);
    bucket_set_add(&ceded, 2);
    writer_u32(&writer, version);
    bucket_set_write(&writer, &owned);
    writer_u16(&writer, target);
    bucket_set_write(&writer, &ceded);
    const struct route_hint hint = {1, slice_of(bytes, sizeof bytes - cut)};
    return route_map_with_hint(&maps, map, &configuration, &hint);
}

Test(route_map, a_hint_tells_the_version_of_its_sender_but_not_of_the_target) {
    struct route_map *hinted = hint_ceded(4, 9, 0);
    cr_assert(bucket_set_has(route_map_buckets(hinted, 9), 2));
    cr_assert_eq(route_map_version(hinted, 1), 4);
    cr_assert_eq(route_map_version(hinted, 4), 0);
    cr_assert_eq(route_map_version(hinted, 9), OWNERSHIP_UNSURE);
    cr_assert_not(route_map_has_shard(map, 9)); /* ROUTE-MAP-1 */
    map = hinted;
    cr_assert_null(hint_ceded(4, 9, 0));
}

/* The map still gives the bucket to the sender, so its version would claim too much (ROUTE-MAP-2).
 */
Test(route_map, a_bucket_stays_while_its_target_is_not_in_the_configuration) {
    struct route_map *hinted = hint_ceded(4, 10, 0);
    cr_assert(bucket_set_has(route_map_buckets(hinted, 1), 2));
    cr_assert_eq(route_map_version(hinted, 1), OWNERSHIP_UNSURE);
}

Test(route_map, a_hint_that_is_not_newer_than_the_configuration_is_ignored) {
    cr_assert_null(hint_ceded(3, 9, 0));
}

Test(route_map, a_truncated_hint_is_ignored) {
    for (size_t cut = 1; cut < 2 * BUCKET_SET_BYTES; cut += 97)
        cr_assert_null(hint_ceded(4, 9, cut));
}
