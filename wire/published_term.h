/* wire/published_term.h: a backup's standing answer to VOUCH (T10), for readers who can look at its
 * memory.
 *
 * A backup says for which term of a shard it would vouch, whenever that changes
 * (EFFECT_PUBLISH_TERM). A driver that can see this from another node answers that node's VOUCH
 * itself, and the backup sleeps on. Where it cannot, or the pledge is another one, the message
 * travels as ever.
 *
 *   (PUBLISHED-TERM-1) A pledge replaces the one before it, for all who look, before any message of
 *       its step leaves.
 *   (PUBLISHED-TERM-2) It ends with the life that made it: a later one may lead, and knows nothing
 *       of it.
 *   (PUBLISHED-TERM-3) It is looked at when the VOUCH is carried out, never before. */
#ifndef WIRE_PUBLISHED_TERM_H
#define WIRE_PUBLISHED_TERM_H

#include "wire/message.h"

struct published_term {
    uint16_t shard;
    uint32_t incarnation; /* of the backup */
    uint32_t term;        /* 0: it vouches for none */
};

/* All of it but the shard, so that it can be stored and loaded at once. */
static inline uint64_t published_term_word(const struct published_term *published_term) {
    return (uint64_t)published_term->incarnation << 32 | published_term->term;
}

/* Whether the receiver's pledge for the message's shard, as a word, answers this VOUCH. */
bool published_term_answers(uint64_t word, const struct message *check_leader);
/* The VOUCHED that its receiver would send. */
void published_term_answer(const struct message *check_leader, struct message *answer_out);

#endif
