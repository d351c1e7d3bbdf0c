/* test_leader.c: tests how a node follows the leading controller. */
#include <criterion/criterion.h>

#include "wire/leader.h"

static struct leader leader;

static enum leader_news receive(enum message_kind kind, uint16_t from_node, uint32_t epoch) {
    struct message message = {.header = {.kind = (uint8_t)kind, .from_node = from_node}};
    if (kind == MESSAGE_POLL)
        message.leader_poll.epoch = epoch;
    else
        message.header.controller_epoch = epoch;
    return leader_on_message(&leader, &message, 1000000, NULL);
}

static void connect_to(uint16_t node) {
    const struct message message = {.header.kind = MESSAGE_PEER, .peer = {node, 0, PEER_OPEN}};
    cr_assert_eq(leader_on_message(&leader, &message, 0, NULL), LEADER_DELIVER);
}

Test(leader, a_node_follows_the_highest_epoch) {
    leader_open(&leader, 1);
    cr_assert_eq(receive(MESSAGE_REGISTERED, 1, 5), LEADER_DELIVER);
    cr_assert_eq(receive(MESSAGE_BEAT, 3, 9), LEADER_CHANGED);
    cr_assert_eq(leader.node, 3);
    cr_assert_eq(receive(MESSAGE_SCHEMA, 1, 5), LEADER_DROP);
    cr_assert_eq(receive(MESSAGE_BEAT, 1, 5), LEADER_DROP);
    cr_assert_eq(receive(MESSAGE_BEAT, 2, 0), LEADER_DELIVER);
    cr_assert_not(leader_is_missed(&leader, 1000000 + LEADER_BEAT_US));
    cr_assert(leader_is_missed(&leader, 1000000 + LEADER_MISSED_US));
}

Test(leader, a_restart_with_an_old_placement_is_heard_but_gives_no_configuration) {
    leader_open(&leader, 1);
    cr_assert_eq(receive(MESSAGE_REGISTERED, 1, 5), LEADER_DELIVER);
    cr_assert_eq(receive(MESSAGE_REGISTERED, 1, 2), LEADER_DELIVER);
    cr_assert_eq(receive(MESSAGE_CONFIGURATION, 1, 0), LEADER_DROP);
    cr_assert_eq(leader.epoch, 5);
}

Test(leader, a_poll_from_the_leader_ends_its_epoch_unless_it_is_a_late_one) {
    leader_open(&leader, 1);
    cr_assert_eq(receive(MESSAGE_BEAT, 2, 5), LEADER_CHANGED);
    cr_assert_eq(receive(MESSAGE_POLL, 2, 4), LEADER_DROP);
    cr_assert_eq(receive(MESSAGE_POLL, 2, 5), LEADER_RESIGNED);
    cr_assert(leader_is_missed(&leader, 1000000));
    cr_assert_eq(receive(MESSAGE_REGISTERED, 2, 6), LEADER_CHANGED);
}

Test(leader, a_node_without_an_epoch_turns_to_the_lowest_controller_that_it_reaches) {
    leader_open(&leader, 1);
    connect_to(2);
    connect_to(3);
    cr_assert_eq(leader.node, 2);
    connect_to(1);
    cr_assert_eq(leader.node, 1);
}
