/* pledge.c: what would the backup have said? See pledge.h. */
#include "wire/pledge.h"

bool pledge_answers(uint64_t word, const struct message *vouch) {
    const struct message_header *asked = &vouch->header;
    CHECK(asked->kind == MESSAGE_VOUCH);
    const struct pledge wanted = {asked->shard, asked->to_incarnation, asked->term};
    return wanted.term != 0 && word == pledge_word(&wanted);
}

void pledge_answer(const struct message *vouch, struct message *answer_out) {
    const struct message_header *asked = &vouch->header;
    answer_out->header = (struct message_header){.kind = MESSAGE_VOUCHED,
                                                 .wire_version = WIRE_VERSION,
                                                 .shard = asked->shard,
                                                 .term = asked->term,
                                                 .from_node = asked->to_node,
                                                 .to_node = asked->from_node,
                                                 .from_incarnation = asked->to_incarnation,
                                                 .to_incarnation = asked->from_incarnation};
    answer_out->vouched = (struct vouched){.status = STATUS_OK, .round = vouch->vouch.round};
}
