/* test_placement.c: tests for the choice of primaries, in-sync sets and node groups. */
#include <criterion/criterion.h>

#include "meta/core/context.h"
#include "tests/unit/meta/meta_world.h"

enum { A = NODE_STORAGE_FIRST, B = NODE_STORAGE_FIRST + 1 };

static struct meta_world world;

static void open_pair(enum durability durability) {
    meta_world_open(&world, 2, 2, durability);
    meta_world_register(&world, A, 101, 0);
    meta_world_register(&world, B, 102, 0);
}

Test(placement, a_group_begins_when_all_its_nodes_are_there) {
    meta_world_open(&world, 2, 2, DURABILITY_SYNC);
    meta_world_register(&world, A, 101, 0);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, 0);
    meta_world_register(&world, B, 102, 0);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, A);
    cr_assert_eq(meta_world_shard(&world, 2)->primary, B);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 2);
    meta_world_close(&world);
}

Test(placement, all_shards_of_a_dead_node_move_in_one_decision) {
    open_pair(DURABILITY_SYNC);
    uint64_t revision = world.configuration->revision;
    meta_world_suspect(&world, B, A, 1);
    cr_assert_eq(world.configuration->revision, revision + 1);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    cr_assert_eq(meta_world_shard(&world, 1)->term, 2);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 1);
    cr_assert_eq(meta_world_shard(&world, 2)->term, 1);
    meta_world_close(&world);
}

Test(placement, a_proposal_of_an_older_version_is_refused) {
    open_pair(DURABILITY_SYNC);
    const struct configuration_shard old = *meta_world_shard(&world, 1);
    cr_assert_eq(
        meta_world_propose(&world, PROPOSAL_REMOVE_IN_SYNC, B, meta_world_incarnation(&world, B)),
        STATUS_OK);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 1);
    struct message late = {.header = {.kind = MESSAGE_PROPOSE,
                                      .shard = 1,
                                      .from_node = A,
                                      .from_incarnation = old.primary_incarnation,
                                      .term = old.term,
                                      .config_version = old.version}};
    late.propose = (struct propose){PROPOSAL_ADD_IN_SYNC, B, meta_world_incarnation(&world, B)};
    meta_world_send(&world, &late);
    cr_assert_eq(world.last[MESSAGE_DECIDED].decided.status, STATUS_OLD_TERM);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 1);
    meta_world_close(&world);
}

Test(placement, the_last_backup_is_removed_only_after_the_switch_to_sync) {
    open_pair(DURABILITY_REPLICATED);
    uint32_t b = meta_world_incarnation(&world, B);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_REMOVE_IN_SYNC, B, b), STATUS_INVALID);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_SYNC, 0, 0), STATUS_OK);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_REMOVE_IN_SYNC, B, b), STATUS_OK);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_ADD_IN_SYNC, B, b), STATUS_OK);
    cr_assert_eq(meta_world_shard(&world, 1)->durability, DURABILITY_REPLICATED);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_ADD_IN_SYNC, B, b + 7), STATUS_INVALID);
    meta_world_close(&world);
}

static uint8_t take_over(uint16_t from_node, uint32_t incarnation, uint32_t version) {
    const struct configuration_shard *shard = meta_world_shard(&world, 1);
    struct message message = {.header = {.kind = MESSAGE_PROPOSE,
                                         .shard = 1,
                                         .from_node = from_node,
                                         .from_incarnation = incarnation,
                                         .term = shard->term,
                                         .config_version = version}};
    message.propose =
        (struct propose){PROPOSAL_TAKE_OVER, shard->primary, shard->primary_incarnation};
    meta_world_send(&world, &message);
    return world.last[MESSAGE_DECIDED].decided.status;
}

Test(placement, only_an_in_sync_backup_takes_over_from_a_stalled_primary) {
    open_pair(DURABILITY_REPLICATED);
    uint32_t a = meta_world_incarnation(&world, A), b = meta_world_incarnation(&world, B);
    const struct configuration_shard before = *meta_world_shard(&world, 1);
    cr_assert_eq(take_over(A, a, before.version), STATUS_INVALID);
    cr_assert_eq(take_over(B, b + 7, before.version), STATUS_INVALID);
    cr_assert_eq(take_over(B, b, before.version - 1), STATUS_OLD_TERM);
    cr_assert_eq(take_over(B, b, before.version), STATUS_OK);
    const struct configuration_shard after = *meta_world_shard(&world, 1);
    cr_assert(after.primary == B && after.term == before.term + 1 && after.replica_count == 1);
    cr_assert_eq(after.durability, DURABILITY_SYNC);
    cr_assert_eq(take_over(A, a, after.version), STATUS_INVALID); /* A is no longer in sync. */
    meta_world_close(&world);
}

/* Restarts the controller, and then node A with the given log position. Node B stays silent. */
static void restart(enum durability durability, uint64_t position_a) {
    open_pair(durability);
    meta_world_restart(&world);
    meta_world_register(&world, A, 201, position_a);
}

/* Node B registers again with its old nonce, which changes nothing in the store. It must still
 * trigger the election that was waiting for it. */
Test(placement, a_member_that_a_new_controller_hears_of_again_leads_at_once) {
    restart(DURABILITY_REPLICATED, 5);
    uint32_t term = meta_world_shard(&world, 1)->term;
    cr_assert_eq(meta_world_shard(&world, 1)->primary, A);
    cr_assert_neq(meta_world_register(&world, B, 102, 5), 0); /* B has not restarted. */
    meta_world_pass(&world, 1000);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    cr_assert_eq(meta_world_shard(&world, 1)->term, term + 1);
    meta_world_close(&world);
}

Test(placement, in_sync_mode_a_longer_log_that_returns_in_time_leads) {
    restart(DURABILITY_SYNC, 5);
    meta_world_live(&world, 4000000, A, 0); /* B is declared dead meanwhile. */
    meta_world_register(&world, B, 202, 9);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    meta_world_close(&world);
}

Test(placement, in_sync_mode_one_member_leads_after_a_bounded_wait) {
    restart(DURABILITY_SYNC, 5);
    meta_world_live(&world, 5200000, A, 0);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, A);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 1);
    meta_world_close(&world);
}

Test(placement, replicated_mode_waits_for_all_members_and_the_longest_log_leads) {
    restart(DURABILITY_REPLICATED, 5);
    uint32_t term = meta_world_shard(&world, 1)->term;
    meta_world_live(&world, 10000000, A, 0);
    cr_assert_eq(meta_world_shard(&world, 1)->term, term);
    meta_world_register(&world, B, 202, 9);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    cr_assert_eq(meta_world_shard(&world, 1)->primary_incarnation,
                 meta_world_incarnation(&world, B));
    meta_world_close(&world);
}

Test(placement, a_shard_that_has_just_switched_to_sync_mode_still_waits_for_all_members) {
    open_pair(DURABILITY_REPLICATED);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_SYNC, 0, 0), STATUS_OK);
    meta_world_restart(&world);
    uint32_t term = meta_world_shard(&world, 1)->term;
    meta_world_register(&world, B, 202, 5);
    meta_world_live(&world, 10000000, B, 0);
    cr_assert_eq(meta_world_shard(&world, 1)->term, term);
    meta_world_register(&world, A, 201, 9);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, A);
    meta_world_close(&world);
}

/* Restarts the controller with a placement that has a dictionary, so the shards may have rows. */
static void restart_with_tables(void) {
    open_pair(DURABILITY_SYNC);
    world.controller->state.placement.has_dictionary = true;
    meta_world_register(&world, NODE_SQL_FIRST, 103, 0); /* This decision stores the flag. */
    meta_world_restart(&world);
}

static void expect_only_b_may_lead(void) {
    meta_world_live(&world, 6000000, A, 0);
    cr_assert_neq(meta_world_shard(&world, 1)->primary_incarnation,
                  meta_world_incarnation(&world, A));
    meta_world_register(&world, B, 202, 3);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    meta_world_close(&world);
}

Test(placement, a_member_that_comes_back_without_its_log_does_not_lead) {
    restart_with_tables();
    meta_world_register(&world, A, 201, 0);
    expect_only_b_may_lead();
}

/* A log is empty if the node has a new disk, or if it crashed while receiving a copy. */
Test(placement, a_member_that_comes_back_with_an_empty_log_does_not_lead) {
    restart_with_tables();
    meta_world_register(&world, A, 201, META_WORLD_EMPTY);
    expect_only_b_may_lead();
}

Test(placement, primaries_go_back_to_a_node_that_rejoined) {
    open_pair(DURABILITY_SYNC);
    meta_world_suspect(&world, B, A, 1);
    uint32_t a = meta_world_register(&world, A, 301, 1);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_ADD_IN_SYNC, A, a), STATUS_OK);
    /* Make A in sync in shard 2 as well. */
    const struct configuration_shard *shard = meta_world_shard(&world, 2);
    struct message list = {.header = {.kind = MESSAGE_PROPOSE,
                                      .shard = 2,
                                      .from_node = shard->primary,
                                      .from_incarnation = shard->primary_incarnation,
                                      .term = shard->term,
                                      .config_version = shard->version}};
    list.propose = (struct propose){PROPOSAL_ADD_IN_SYNC, A, a};
    meta_world_send(&world, &list);
    meta_world_live(&world, 10000000, A, B);
    /* The controller only asks, and the primary proposes the move (E2). */
    cr_assert_eq(world.last[MESSAGE_HAND_OVER].header.to_node, B);
    cr_assert_eq(world.last[MESSAGE_HAND_OVER].hand_over.node, A);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_HAND_OVER, A, a + 1), STATUS_INVALID);
    cr_assert_eq(meta_world_propose(&world, PROPOSAL_HAND_OVER, A, a), STATUS_OK);
    cr_assert_eq(meta_world_shard(&world, 1)->primary, A);
    cr_assert_eq(meta_world_shard(&world, 1)->replica_count, 2);
    meta_world_close(&world);
}

/* ---- hosts (PLACEMENT-6) ---- */

static uint16_t group_of(uint16_t node) {
    return configuration_node_find(world.configuration, node)->group;
}

/* Opens one storage node for each letter, on the host with that name. */
static void open_hosts(const char *letters, uint16_t replicas) {
    meta_world_open(&world, (uint16_t)strlen(letters), replicas, DURABILITY_SYNC);
    for (uint16_t i = 0; letters[i] != '\0'; i++) {
        const char name[2] = {letters[i]};
        world.host = name;
        cr_assert_neq(meta_world_register(&world, A + i, 101 + i, 0), 0);
    }
    world.host = NULL;
}

/* Returns the largest number of replicas of one shard that share a host. */
static uint32_t together(const char *letters) {
    uint32_t most = 0;
    for (uint32_t i = 0; i < world.configuration->shard_count; i++) {
        const struct configuration_shard *shard = &world.configuration->shards[i];
        uint32_t counts[128] = {0};
        for (uint32_t k = 0; k < shard->replica_count; k++) {
            cr_assert_eq(group_of(shard->replicas[k].node), shard->group);
            uint32_t count = ++counts[(int)letters[shard->replicas[k].node - A]];
            most = MAX(most, count);
        }
        cr_assert_neq(shard->primary, 0);
    }
    return most;
}

Test(placement, replicas_are_on_as_many_hosts_as_there_are) {
    static const struct {
        const char *letters;
        uint16_t replicas;
        uint32_t together;
    } cases[] = {
        {"aabb", 2, 1},     {"abab", 2, 1},     {"abba", 2, 1},       {"aaaabbbb", 2, 1},
        {"aabbcc", 3, 1},   {"aabbcc", 2, 1},   {"aaabbc", 2, 1},     {"cbaaba", 2, 1},
        {"aaabbb", 3, 2},   {"aaab", 2, 2},     {"abcccccc", 4, 3},   {"aabbbbbb", 4, 3},
        {"aaaabbbb", 4, 2}, {"abcdabcd", 4, 1}, {"aaaabbccdd", 2, 1}, {"aaaaaabb", 1, 1},
    };
    for (uint32_t i = 0; i < ARRAY_COUNT(cases); i++) {
        open_hosts(cases[i].letters, cases[i].replicas);
        cr_assert_eq(together(cases[i].letters), cases[i].together, "%s", cases[i].letters);
        meta_world_close(&world);
    }
}

Test(placement, on_one_host_neighbours_are_a_group) {
    open_hosts("aaaaaa", 2);
    for (uint16_t i = 0; i < 6; i++) cr_assert_eq(group_of(A + i), 1 + i / 2);
    meta_world_close(&world);
}

Test(placement, groups_stay_as_they_are_when_nodes_move_to_other_hosts) {
    meta_world_open(&world, 4, 2, DURABILITY_SYNC);
    for (uint16_t i = 0; i < 4; i++) meta_world_register(&world, A + i, 101 + i, 0);
    meta_world_restart(&world);
    meta_world_pass(&world, 3000000); /* The old processes are declared dead. */
    for (uint16_t i = 0; i < 4; i++) {
        world.host = i < 2 ? "a" : "b";
        cr_assert_neq(meta_world_register(&world, A + i, 201 + i, 5), 0);
    }
    for (uint16_t i = 0; i < 4; i++) cr_assert_eq(group_of(A + i), 1 + i / 2);
    meta_world_close(&world);
}

/* 1,152 is the number of shards of 18 hosts that each have 8 storage nodes with 8 shards. */
Test(placement, a_cluster_of_1152_shards_is_made_and_read_again) {
    enum { NODES = 36, HOSTS = 18, SHARDS = 1152 };
    meta_world_open_wide(&world, NODES, 2, SHARDS / NODES);
    for (uint16_t i = 0; i < NODES; i++) {
        const char name[2] = {(char)('a' + i % HOSTS)};
        world.host = name;
        cr_assert_neq(meta_world_register(&world, A + i, 101 + i, 0), 0);
    }
    world.host = NULL;
    meta_world_restart(&world);
    cr_assert_neq(meta_world_register(&world, A, 101, 0), 0);
    cr_assert_eq(world.configuration->shard_count, SHARDS);
    for (uint16_t shard = 1; shard <= SHARDS; shard++) {
        const struct configuration_shard *found = meta_world_shard(&world, shard);
        cr_assert_eq(found->replica_count, 2);
        cr_assert_neq((found->replicas[0].node - A) % HOSTS, (found->replicas[1].node - A) % HOSTS);
    }
    meta_world_close(&world);
}
