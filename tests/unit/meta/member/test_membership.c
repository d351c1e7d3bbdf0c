/* test_membership.c: tests for the registration of nodes and for the failure detector. */
#include <criterion/criterion.h>

#include "meta/core/context.h"
#include "tests/unit/meta/meta_world.h"

enum { A = NODE_STORAGE_FIRST, B = NODE_STORAGE_FIRST + 1, S = NODE_SQL_FIRST };

static struct meta_world world;

static void open_pair(void) {
    meta_world_open(&world, 2, 2, DURABILITY_SYNC);
    meta_world_register(&world, A, 101, 0);
    meta_world_register(&world, B, 102, 0);
}

Test(membership, a_nonce_has_one_incarnation_however_often_answers_are_lost) {
    meta_world_open(&world, 2, 2, DURABILITY_SYNC);
    world.store.loss = LOSE_ANSWER;
    world.store.lose_count = 3;
    uint32_t first = meta_world_register(&world, A, 101, 0);
    cr_assert_neq(first, 0);
    cr_assert_eq(meta_world_register(&world, A, 101, 0), first);
    cr_assert_gt(meta_world_register(&world, A, 103, 0), first);
    meta_world_close(&world);
}

Test(membership, a_second_controller_goes_on_with_the_same_incarnations) {
    open_pair();
    uint32_t a = meta_world_incarnation(&world, A);
    meta_world_restart(&world);
    cr_assert_eq(meta_world_register(&world, A, 101, 0), a);
    cr_assert_gt(meta_world_register(&world, B, 202, 0), a + 1);
    meta_world_close(&world);
}

Test(membership, after_the_last_incarnation_only_known_nonces_register) {
    open_pair();
    uint32_t a = meta_world_incarnation(&world, A);
    world.controller->state.placement.incarnation_last = UINT32_MAX - 1;
    cr_assert_eq(meta_world_register(&world, S, 103, 0), UINT32_MAX);
    meta_world_restart(&world);
    cr_assert_eq(meta_world_register(&world, S, 104, 0), 0);
    cr_assert_eq(world.last[MESSAGE_REGISTERED].registered.status, STATUS_FULL);
    cr_assert_eq(meta_world_register(&world, S, 103, 0), UINT32_MAX);
    cr_assert_eq(meta_world_register(&world, A, 101, 0), a);
    meta_world_close(&world);
}

Test(membership, a_late_notice_of_death_does_not_disconnect_the_next_process) {
    open_pair();
    struct message notice = {.header.kind = MESSAGE_PEER,
                             .peer = {B, meta_world_incarnation(&world, B), PEER_DEAD}};
    struct message beat = {.header = {.kind = MESSAGE_BEAT, .from_node = B}, .beat.answer = 1};
    beat.header.from_incarnation = meta_world_register(&world, B, 202, 0);
    meta_world_send(&world, &notice);
    meta_world_send(&world, &beat);
    meta_world_pass(&world, 400000);
    cr_assert(meta_world_is_live(&world, B));
    meta_world_close(&world);
}

Test(membership, a_silent_spare_is_declared_dead_with_the_sql_daemon_of_its_host) {
    const uint16_t spare = B + 1;
    open_pair();
    world.host = "other";
    meta_world_register(&world, spare, 103, 0);
    meta_world_register(&world, S, 104, 0);
    meta_world_live(&world, 1000000, spare, 0);
    cr_assert(meta_world_is_live(&world, spare) && meta_world_is_live(&world, S));
    meta_world_live(&world, 800000, A, B);
    cr_assert_not(meta_world_is_live(&world, spare) || meta_world_is_live(&world, S));
    meta_world_close(&world);
}

Test(membership, a_suspect_that_answers_lives_and_a_silent_one_does_not) {
    open_pair();
    meta_world_suspect(&world, B, A, 0);
    struct message beat = {.header = {.kind = MESSAGE_BEAT, .from_node = A}};
    beat.beat.answer = 1;
    meta_world_send(&world, &beat);
    meta_world_pass(&world, 400000);
    cr_assert(meta_world_is_live(&world, A));
    meta_world_suspect(&world, B, A, 0);
    meta_world_pass(&world, 300000);
    cr_assert_not(meta_world_is_live(&world, A));
    meta_world_close(&world);
}

/* Reports node A to the controller as suspect, and lets A answer the resulting heartbeat after
 * `us`. */
static void answer_after(uint64_t us) {
    meta_world_suspect(&world, B, A, 0);
    struct message beat = {.header = {.kind = MESSAGE_BEAT, .from_node = A}};
    beat.beat = (struct beat){.sequence = world.last[MESSAGE_BEAT].beat.sequence, .answer = 1};
    meta_world_pass(&world, us);
    meta_world_send(&world, &beat);
}

/* A node's timeout grows with the latency of its heartbeats (MEMBERSHIP-2). */
Test(membership, a_node_with_slow_heartbeats_gets_more_time) {
    open_pair();
    meta_world_pass(&world, 10000);
    answer_after(150000);
    answer_after(500000);
    cr_assert(meta_world_is_live(&world, A));
    for (int i = 0; i < 12; i++) answer_after(1000);
    meta_world_suspect(&world, B, A, 0);
    meta_world_pass(&world, 300000);
    cr_assert_not(meta_world_is_live(&world, A));
    meta_world_close(&world);
}

Test(membership, a_closed_connection_has_some_time_to_open_again) {
    open_pair();
    meta_world_peer(&world, A, PEER_CLOSED);
    meta_world_pass(&world, 100000);
    meta_world_peer(&world, A, PEER_OPEN);
    meta_world_pass(&world, 400000);
    cr_assert(meta_world_is_live(&world, A));
    meta_world_peer(&world, A, PEER_CLOSED);
    meta_world_pass(&world, 400000);
    cr_assert_not(meta_world_is_live(&world, A));
    meta_world_close(&world);
}

Test(membership, each_decision_is_logged_once_with_its_reason) {
    open_pair();
    cr_assert(meta_world_has_noted(&world, "n11 has registered as incarnation 2\n"));
    meta_world_peer(&world, A, PEER_CLOSED);
    cr_assert_not(meta_world_has_noted(&world, "is declared dead"));
    meta_world_pass(&world, 400000);
    cr_assert(meta_world_has_noted(&world, "n11 is declared dead: its connection is closed\n"));
    cr_assert(meta_world_has_noted(&world, "shard 1, term 2: the primary is n12, in sync: n12\n"));
    meta_world_suspect(&world, 0, B, 1);
    cr_assert(meta_world_has_noted(&world, "n12 is declared dead: its process has exited\n"));
    size_t size = world.notes.size;
    meta_world_pass(&world, 2000000);
    cr_assert_eq(world.notes.size, size);
    meta_world_close(&world);
}

Test(membership, a_full_store_and_its_recovery_are_each_logged_once) {
    open_pair();
    world.store.is_full = true;
    meta_world_peer(&world, A, PEER_CLOSED);
    meta_world_pass(&world, 1000000);
    cr_assert(meta_world_has_noted(&world, "failovers are blocked"));
    cr_assert_not(meta_world_has_noted(&world, "n11 is declared dead"));
    size_t size = world.notes.size;
    meta_world_pass(&world, 2000000);
    cr_assert_eq(world.notes.size, size);
    world.store.is_full = false;
    meta_world_pass(&world, 1000000);
    cr_assert(meta_world_has_noted(&world, "is writable again\n"));
    cr_assert(meta_world_has_noted(&world, "n11 is declared dead: its connection is closed\n"));
    meta_world_close(&world);
}

Test(membership, a_suspect_whose_connection_is_closed_is_dead_soon) {
    open_pair();
    meta_world_peer(&world, A, PEER_CLOSED);
    meta_world_suspect(&world, B, A, 0);
    meta_world_pass(&world, 30000);
    cr_assert_not(meta_world_is_live(&world, A));
    meta_world_close(&world);
}

Test(membership, a_node_declared_dead_rejoins_but_leads_no_shard) {
    open_pair();
    meta_world_suspect(&world, B, A, 0);
    meta_world_pass(&world, 300000);
    struct message beat = {.header = {.kind = MESSAGE_BEAT,
                                      .from_node = A,
                                      .from_incarnation = meta_world_incarnation(&world, A)}};
    meta_world_send(&world, &beat);
    cr_assert(meta_world_is_live(&world, A));
    cr_assert_eq(meta_world_shard(&world, 1)->primary, B);
    meta_world_close(&world);
}

Test(membership, the_incarnation_of_a_dead_daemon_ends_permanently) {
    open_pair();
    uint32_t incarnation = meta_world_register(&world, S, 501, 0);
    meta_world_peer(&world, S, PEER_CLOSED);
    meta_world_pass(&world, 600000);
    cr_assert_eq(world.configuration->ended_count, 1);
    cr_assert_eq(world.configuration->ended[0], incarnation);
    cr_assert_eq(meta_world_register(&world, S, 501, 0), 0);
    cr_assert_gt(meta_world_register(&world, S, 502, 0), incarnation);
    meta_world_close(&world);
}

Test(membership, a_stall_of_the_controller_kills_no_node) {
    open_pair();
    meta_world_suspect(&world, B, A, 0);
    world.now_us += 5000000; /* The controller was paused. */
    struct message beat = {.header = {.kind = MESSAGE_BEAT, .from_node = B}};
    beat.beat.answer = 1;
    meta_world_send(&world, &beat);
    cr_assert(meta_world_is_live(&world, A));
    beat.header.from_node = A;
    meta_world_send(&world, &beat);
    meta_world_pass(&world, 300000);
    cr_assert(meta_world_is_live(&world, A));
    meta_world_close(&world);
}

static void say_learned(uint16_t node, uint32_t version) {
    struct message message = {.header = {.kind = MESSAGE_LEARNED,
                                         .from_node = node,
                                         .from_incarnation = meta_world_incarnation(&world, node)}};
    message.learned = (struct learned){.node = node, .version = version};
    meta_world_send(&world, &message);
}

/* If a delayed report lowered a daemon's dictionary version, the DDL would wait forever, because
 * the daemon sends no further report. */
Test(membership, a_late_version_report_reverts_nothing) {
    open_pair();
    meta_world_serve_dictionary(&world);
    meta_world_register(&world, S, 501, 0);
    meta_world_register(&world, S + 1, 502, 0);
    struct message ddl = {.header = {.kind = MESSAGE_DDL, .from_node = S, .request_id = 1}};
    ddl.ddl =
        (struct ddl){.ddl_kind = DDL_CREATE_DATABASE, .nonce = 77, .database = SLICE_LITERAL("d")};
    meta_world_send(&world, &ddl);
    uint32_t version = world.last[MESSAGE_DICTIONARY].dictionary.version;
    cr_assert_gt(version, 1);
    say_learned(S, version);
    say_learned(S, version - 1);
    cr_assert_eq(world.sent_count[MESSAGE_DDL_DONE], 0);
    say_learned(S + 1, version);
    cr_assert_eq(world.sent_count[MESSAGE_DDL_DONE], 1);
    meta_world_close(&world);
}

/* A silent SQL daemon may only be busy with a long statement, and declaring it dead would abort all
 * its transactions. */
Test(membership, a_daemon_that_is_only_silent_gets_more_time_than_one_that_is_gone) {
    open_pair();
    meta_world_register(&world, S, 501, 0);
    meta_world_suspect(&world, A, S, 0);
    meta_world_live(&world, 1000000, A, B);
    cr_assert(meta_world_is_live(&world, S));
    meta_world_live(&world, 3000000, A, B);
    cr_assert_not(meta_world_is_live(&world, S));
    meta_world_close(&world);
}

/* ---- hosts (MEMBERSHIP-3) ---- */

/* Opens eight storage nodes, which alternate between the hosts a and b. */
static void open_hosts(void) {
    meta_world_open(&world, 8, 2, DURABILITY_SYNC);
    for (uint16_t i = 0; i < 8; i++) {
        world.host = i % 2 == 0 ? "a" : "b";
        meta_world_register(&world, A + i, 101 + i, 0);
    }
    world.host = NULL;
}

/* Checks that a single decision after `revision` has moved all primaries to host a. */
static void expect_one_decision(uint64_t revision) {
    cr_assert_eq(world.configuration->revision, revision + 1);
    for (uint16_t i = 0; i < 8; i++) cr_assert_eq(meta_world_is_live(&world, A + i), i % 2 == 0);
    for (uint16_t shard = 1; shard <= 8; shard++) {
        cr_assert_eq((meta_world_shard(&world, shard)->primary - A) % 2, 0);
        cr_assert_leq(meta_world_shard(&world, shard)->term, 2);
    }
    cr_assert(meta_world_has_noted(
        &world, "host b is down: its last 4 storage daemons are declared dead\n"));
    meta_world_close(&world);
}

Test(membership, death_notices_from_one_host_cause_one_decision) {
    open_hosts();
    uint64_t revision = world.configuration->revision;
    for (uint16_t i = 1; i < 8; i += 2) {
        meta_world_suspect(&world, A, A + i, 1);
        if (i < 7) cr_assert_eq(world.configuration->revision, revision);
        if (i < 7) meta_world_pass(&world, 1000);
    }
    expect_one_decision(revision);
}

Test(membership, one_dead_node_of_a_host_does_not_wait_long_for_the_others) {
    open_hosts();
    meta_world_suspect(&world, A, B, 1);
    cr_assert(meta_world_is_live(&world, B));
    meta_world_pass(&world, 5000);
    cr_assert_not(meta_world_is_live(&world, B));
    cr_assert(meta_world_is_live(&world, B + 2));
    cr_assert_not(meta_world_has_noted(&world, "is down"));
    meta_world_close(&world);
}

/* The kernel frees each process's memory before it closes its sockets, so they close at different
 * times. */
Test(membership, connections_of_one_host_that_close_one_by_one_are_one_decision) {
    open_hosts();
    uint64_t revision = world.configuration->revision;
    for (uint16_t i = 1; i < 8; i += 2) {
        meta_world_peer(&world, A + i, PEER_CLOSED);
        meta_world_pass(&world, 30000);
    }
    cr_assert_eq(world.configuration->revision, revision);
    meta_world_pass(&world, 200000);
    expect_one_decision(revision);
}

static void answer(uint16_t node) {
    struct message beat = {.header = {.kind = MESSAGE_BEAT, .from_node = node}};
    beat.beat.answer = 1;
    meta_world_send(&world, &beat);
}

/* A whole host falls silent, but at first a peer suspects only one of its nodes. The controller
 * must still declare them all dead in one decision. */
Test(membership, a_host_that_is_silent_is_one_decision) {
    open_hosts();
    uint64_t revision = world.configuration->revision;
    meta_world_suspect(&world, A, B, 0);
    meta_world_pass(&world, 100000);
    meta_world_suspect(&world, A + 2, B + 2, 0);
    meta_world_pass(&world, 150000);
    expect_one_decision(revision);
}

Test(membership, a_node_that_answers_outlives_a_silent_node_of_its_host) {
    open_hosts();
    meta_world_suspect(&world, A, B, 0);
    for (uint16_t i = 3; i < 8; i += 2) answer(A + i);
    meta_world_pass(&world, 300000);
    for (uint16_t i = 0; i < 8; i++) cr_assert_eq(meta_world_is_live(&world, A + i), i != 1);
    meta_world_close(&world);
}
