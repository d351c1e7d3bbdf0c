/* wire/published_term.h: a backup's current term, published in shared memory for leader checks.
 *
 * Before a SQL daemon accepts a read from a primary, it sends CHECK_LEADER to the backups to
 * confirm that no later term exists (T10). A backup also publishes the term that it would confirm,
 * whenever that changes (EFFECT_PUBLISH_TERM). If the SQL daemon runs on the same host, its driver
 * answers the CHECK_LEADER from the published term, and the backup is not woken. If the driver
 * cannot see the published term, or the term differs, it sends the message as usual. A storage
 * daemon that fetches a floor (T4) is answered in the same way.
 *
 *   (PUBLISHED-TERM-1) A new published term is visible to all readers before any message of the
 *       same step is sent.
 *   (PUBLISHED-TERM-2) A published term ends with the incarnation that published it, because the
 *       next incarnation does not know of it and may become the primary.
 *   (PUBLISHED-TERM-3) The driver reads the published term when it would send the CHECK_LEADER,
 *       never earlier.
 */
#ifndef WIRE_PUBLISHED_TERM_H
#define WIRE_PUBLISHED_TERM_H

#include "wire/message.h"

struct published_term {
    uint16_t shard;
    /* The backup's registration number, which changes whenever its node restarts. */
    uint32_t incarnation;
    /* The shard's term that the backup confirms as current, or 0 if it confirms none. */
    uint32_t term;
};

/* Packs the incarnation and the term into one word, which can be stored and loaded atomically. */
static inline uint64_t published_term_word(const struct published_term *published_term) {
    return (uint64_t)published_term->incarnation << 32 | published_term->term;
}

/* Returns whether `word`, which the addressed backup has published for the message's shard,
 * confirms the term and the incarnation in this CHECK_LEADER. */
bool published_term_answers(uint64_t word, const struct message *check_leader);
/* Builds the positive LEADER_CHECKED reply that the backup would have sent. */
void published_term_answer(const struct message *check_leader, struct message *answer_out);

#endif
