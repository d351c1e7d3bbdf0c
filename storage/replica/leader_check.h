/* storage/replica/leader_check.h: answers that may go only if this is still the primary (T10).
 *
 * An answer is made at once and held until a confirm round, begun after the request arrived, has
 * come back from every member of the required set. One round a turn serves all that were held in
 * it.
 */
#ifndef STORAGE_REPLICA_LEADER_CHECK_H
#define STORAGE_REPLICA_LEADER_CHECK_H

#include "storage/state/state.h"
#include "wire/step.h"

struct leader_check;

/* Something else than an answer that waits for a round: the commit of a transaction that wrote
 * nowhere (X6). */
struct leader_check_waiter {
    struct list_link link;
    uint64_t round; /* 0: not begun */
};

struct leader_check *leader_check_open(struct shard *shard);
void leader_check_close(struct leader_check *leader_check);
/* Whether answers may go now: this node alone is required (or FAULT_SERVE_UNCONFIRMED). */
bool leader_check_is_trivial(struct shard *shard);
/* Sends an answer now, or, with a proof, after the next confirm round (T10). */
enum answer_check { ANSWER_NOW, ANSWER_PROVEN };
void leader_check_answer(struct shard *shard, const struct message *answer,
                         enum answer_check leader_check, struct effects *out);
/* On a backup: a reader who fetches the proof himself asks (cluster/rpc/leader_check.h). */
void leader_check_on_request(struct shard *shard, const struct message *message,
                             struct effects *out);
/* At the end of each step: the same for those who need not ask (wire/published_term.h). */
void leader_check_publish_term(struct shard *shard, struct effects *out);
/* For a request to a primary whose answer needs proof. Where this node is that shard's only backup
 * it is the witness itself: nobody else could have taken over. */
void leader_check_confirm_own(const struct store_common *store, struct message *request);
/* Queues it for the next round. */
void leader_check_wait(struct shard *shard, struct leader_check_waiter *waiter);
/* Something waits for a round that has not begun. */
bool leader_check_wants_round(const struct shard *shard);
/* Round `round` begins now: F known now is proven when it ends (T9). */
void leader_check_on_round_begun(struct shard *shard, uint64_t round);
/* Sends the answers whose rounds are confirmed by the required set. */
void leader_check_send_proven(struct shard *shard, struct effects *out);
/* Takes the next waiter whose round is; NULL: none. */
struct leader_check_waiter *leader_check_next_proven(struct shard *shard);
/* Not primary any more: what was held is refused. */
void leader_check_step_down(struct shard *shard, struct effects *out);

#endif
