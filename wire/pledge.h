/* wire/pledge.h: a backup's standing answer to VOUCH (T10), for readers who can look at its memory.
 *
 * A backup says for which term of a shard it would vouch, whenever that changes (EFFECT_PLEDGE).
 * A driver that can see this from another node answers that node's VOUCH itself, and the backup
 * sleeps on. Where it cannot, or the pledge is another one, the message travels as ever.
 *
 *   (PLEDGE-1) A pledge replaces the one before it, for all who look, before any message of its
 *       step leaves.
 *   (PLEDGE-2) It ends with the life that made it: a later one may lead, and knows nothing of it.
 *   (PLEDGE-3) It is looked at when the VOUCH is carried out, never before.
 */
#ifndef WIRE_PLEDGE_H
#define WIRE_PLEDGE_H

#include "wire/message.h"

struct pledge {
    uint16_t shard;
    uint32_t incarnation; /* of the backup */
    uint32_t term;        /* 0: it vouches for none */
};

/* All of it but the shard, so that it can be stored and loaded at once. */
static inline uint64_t pledge_word(const struct pledge *pledge) {
    return (uint64_t)pledge->incarnation << 32 | pledge->term;
}

/* Whether the receiver's pledge for the message's shard, as a word, answers this VOUCH. */
bool pledge_answers(uint64_t word, const struct message *vouch);
/* The VOUCHED that its receiver would send. */
void pledge_answer(const struct message *vouch, struct message *answer_out);

#endif
