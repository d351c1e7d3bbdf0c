/* test_founding.c: tests when a declared host founds a cluster, and when it admits clients. */
#include "io/memory.h"
#include "tool/host/founding.h"

#include <criterion/criterion.h>

enum { PEER_COUNT = 4, STATE_COUNT = 4, VIEW_COUNT = 4 * 4 * 4 * 4 };

Test(founding, only_the_first_peer_founds_and_only_if_all_others_are_empty) {
    for (uint32_t own = 0; own < PEER_COUNT; own++) {
        for (uint32_t view = 0; view < VIEW_COUNT; view++) {
            enum founding_peer peers[PEER_COUNT];
            uint32_t counts[STATE_COUNT] = {0};
            for (uint32_t i = 0, rest = view; i < PEER_COUNT; i++, rest /= STATE_COUNT) {
                peers[i] = rest % STATE_COUNT;
                counts[peers[i]] += i != own;
            }
            const struct founding_step step = founding_decide(peers, PEER_COUNT, own);
            cr_assert_eq(step.kind == FOUNDING_FOUND,
                         own == 0 && counts[FOUNDING_PEER_EMPTY] == PEER_COUNT - 1);
            cr_assert_eq(step.kind == FOUNDING_JOIN, counts[FOUNDING_PEER_MEMBER] > 0);
            if (step.kind != FOUNDING_FOUND) cr_assert_neq(step.peer_index, own);
            if (step.kind == FOUNDING_JOIN)
                cr_assert_eq(peers[step.peer_index], FOUNDING_PEER_MEMBER);
        }
    }
}

/* The cluster wants two replicas. The nodes 11 and 12 share a host, and `last_node` has another. */
static enum founding_stage stage(const char *is_shared, const char *in_sync, uint16_t last_node,
                                 uint64_t replicas) {
    struct heap heap;
    struct arena arena;
    struct json json;
    struct json_fault fault;
    heap_open(&heap);
    arena_open(&arena, &heap.source, 0);
    const char *text = arena_printf(
        &arena,
        "{\"store_is_shared\": %s, \"replicas\": 2, \"shards\": [{\"in_sync\": [%s]}], \"nodes\": ["
        "{\"node\": 11, \"host\": \"a\"}, {\"node\": 12, \"host\": \"a\"}, "
        "{\"node\": %u, \"host\": \"b\"}]}",
        is_shared, in_sync, last_node);
    cr_assert_eq(json_parse(slice_of_text(text), &arena, &json, &fault), STATUS_OK);
    const enum founding_stage result = founding_stage_of(&json, replicas);
    arena_close(&arena);
    heap_close(&heap);
    return result;
}

Test(founding, the_first_clients_wait_until_no_host_is_indispensable) {
    cr_assert_eq(founding_stage_of(NULL, 2), FOUNDING_AWAITS_LEADER);
    cr_assert_eq(stage("false", "11, 13", 13, 2), FOUNDING_AWAITS_ETCD);
    cr_assert_eq(stage("true", "11, 13", 13, 3), FOUNDING_AWAITS_REPLICAS);
    cr_assert_eq(stage("true", "11, 12", 13, 2), FOUNDING_AWAITS_COPIES);
    cr_assert_eq(stage("true", "11, 12, 13", 13, 2), FOUNDING_IS_COMPLETE);
}

Test(founding, a_cluster_that_has_served_needs_only_etcd) {
    cr_assert_eq(stage("true", "11", 201, 3), FOUNDING_IS_COMPLETE);
    cr_assert_eq(stage("false", "11, 12", 201, 2), FOUNDING_AWAITS_ETCD);
}
