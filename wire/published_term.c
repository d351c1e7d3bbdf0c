/* published_term.c: answers a leader check on behalf of a backup, from its published term. */
#include "wire/published_term.h"

bool published_term_answers(uint64_t word, const struct message *check_leader) {
    const struct message_header *asked = &check_leader->header;
    CHECK(asked->kind == MESSAGE_CHECK_LEADER);
    const struct published_term wanted = {asked->shard, asked->to_incarnation, asked->term};
    return wanted.term != 0 && word == published_term_word(&wanted);
}

void published_term_answer(const struct message *check_leader, struct message *answer_out) {
    const struct message_header *asked = &check_leader->header;
    answer_out->header = (struct message_header){.kind = MESSAGE_LEADER_CHECKED,
                                                 .wire_version = WIRE_VERSION,
                                                 .shard = asked->shard,
                                                 .term = asked->term,
                                                 .from_node = asked->to_node,
                                                 .to_node = asked->from_node,
                                                 .from_incarnation = asked->to_incarnation,
                                                 .to_incarnation = asked->from_incarnation};
    answer_out->leader_checked =
        (struct leader_checked){.status = STATUS_OK, .round = check_leader->check_leader.round};
}
