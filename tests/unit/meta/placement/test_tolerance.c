/* test_tolerance.c: compares the computed fault tolerance with a trial of all sets of failures. */
#include <criterion/criterion.h>

#include "base/machine.h"
#include "base/random.h"
#include "meta/placement/tolerance.h"
#include "tests/unit/base/chunks.h"

enum { HOST_COUNT = 6, SHARD_COUNT = 2, STORE_FIRST = 3, SQL_FIRST = 11, NODE_COUNT = 15 };

struct sample {
    struct meta_node nodes[NODE_COUNT];
    struct configuration_shard shards[SHARD_COUNT];
    bool is_working[NODE_COUNT];
    struct placement placement;
    struct tolerance_facts facts;
};

static void sample_draw(struct sample *sample, struct random *random) {
    for (uint16_t i = 0; i < NODE_COUNT; i++) {
        const uint64_t host = random_below(random, HOST_COUNT);
        sample->nodes[i] = (struct meta_node){.node = (uint16_t)(NODE_META_FIRST + i),
                                              .role = i < STORE_FIRST ? ROLE_META
                                                      : i < SQL_FIRST ? ROLE_STORAGE
                                                                      : ROLE_SQL,
                                              .is_live = true,
                                              .incarnation = 2,
                                              .host = slice_of(&"012345"[host], 1),
                                              .zone = slice_of(&"001123"[host], 1)};
        sample->is_working[i] = random_chance(random, 0.95);
    }
    for (uint32_t i = 0; i < SHARD_COUNT; i++) {
        sample->shards[i].replica_count = (uint8_t)random_range(random, 2, 4);
        for (uint32_t k = 0; k < sample->shards[i].replica_count; k++)
            sample->shards[i].replicas[k] = (struct configuration_replica){
                sample->nodes[STORE_FIRST + 4 * i + k].node, random_chance(random, 0.95) ? 2 : 1};
    }
    sample->placement = (struct placement){.nodes = sample->nodes,
                                           .node_count = NODE_COUNT,
                                           .shards = sample->shards,
                                           .shard_count = SHARD_COUNT,
                                           .is_shared = random_chance(random, 0.8)};
    sample->facts = (struct tolerance_facts){&sample->placement, sample->is_working,
                                             (uint32_t)BIT(random_below(random, 12)),
                                             random_chance(random, 0.4)};
}

static uint64_t domain_bit(const struct meta_node *node, enum domain_kind kind) {
    return BIT((kind == DOMAIN_HOST ? node->host : node->zone).data[0] - '0');
}

static bool serves_without(const struct sample *sample, enum domain_kind kind, uint64_t failed) {
    uint64_t running = 0; /* A bit for each node number. */
    for (uint32_t i = 0; i < NODE_COUNT; i++)
        if (sample->is_working[i] && (domain_bit(&sample->nodes[i], kind) & failed) == 0)
            running |= BIT(sample->nodes[i].node);
    for (uint32_t i = 0; i < SHARD_COUNT; i++) {
        uint64_t current = 0;
        for (uint32_t k = 0; k < sample->shards[i].replica_count; k++)
            if (sample->shards[i].replicas[k].incarnation == 2)
                current |= BIT(sample->shards[i].replicas[k].node);
        if ((running & current) == 0) return false;
    }
    const uint64_t controllers = running % BIT(sample->nodes[STORE_FIRST].node);
    if (running < BIT(sample->nodes[SQL_FIRST].node)) return false;
    if (sample->facts.has_external_store) return controllers != 0;
    if (!sample->placement.is_shared) return (controllers & BIT(NODE_META_FIRST)) != 0;
    return __builtin_popcountll(controllers & ~sample->facts.failing_members) >= 2;
}

Test(tolerance, it_agrees_with_trying_every_set_of_hosts_and_zones) {
    struct chunks chunks = chunks_open();
    struct arena arena;
    struct random random;
    uint64_t seen_counts = 0;
    arena_open(&arena, &chunks.source, 0);
    random_open(&random, 1);
    for (uint32_t round = 0; round < 4000; round++) {
        const enum domain_kind kind = round % 2 == 0 ? DOMAIN_HOST : DOMAIN_ZONE;
        struct sample sample = {0};
        sample_draw(&sample, &random);
        const struct tolerance tolerance = tolerance_of(&sample.facts, kind, &arena);
        uint64_t fatal = 0, named = 0;
        uint32_t fewest = HOST_COUNT;
        for (uint64_t failed = 0; failed < BIT(HOST_COUNT); failed++) {
            const uint32_t count = (uint32_t)__builtin_popcountll(failed);
            if (serves_without(&sample, kind, failed)) continue;
            fewest = MIN(fewest, count);
            if (count == 1 && fewest == 1) fatal |= failed;
        }
        for (uint32_t i = 0; i < tolerance.indispensable_count; i++)
            named += domain_bit(tolerance.indispensable[i].node, kind);
        if (tolerance.serves + tolerance.failure_count != fewest || named != fatal)
            cr_assert_fail("round %u: %u failures stop the cluster", round, fewest);
        seen_counts |= BIT(fewest);
        arena_reset(&arena);
    }
    cr_assert_eq(seen_counts, BIT(4) - 1);
    arena_close(&arena);
}
