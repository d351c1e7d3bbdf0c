/* storage/state/floor.h: fetches commit timestamp floors for all shards of a storage daemon (T4).
 *
 * A floor is a value of the system shard's snapshot counter that is read after a commit was
 * requested. The daemon fetches one value for all commits of a turn, in a numbered round. The
 * system shard's primary answers the FETCH with FENCED, under its lease or after a leader check
 * (T15). A floor thus usually takes one round trip, and none on the node of that primary.
 *
 *   (FLOOR-1) A commit waits for a round that begins after its request. Any later round serves it
 *       too, so several rounds may be in flight, and a lost one needs no repetition of its own.
 *   (FLOOR-2) The more daemons a cluster has, the fewer rounds each keeps in flight, down to one.
 *       Further rounds would only queue up at a busy system shard, and delay every commit (N6).
 */
#ifndef STORAGE_STATE_FLOOR_H
#define STORAGE_STATE_FLOOR_H

#include "storage/state/common.h"
#include "wire/step.h"

struct floors {
    /* The last round that has begun, the last one for which a commit waits, and the last one whose
     * commits may use `counter`. */
    uint64_t begun, wanted, granted;
    uint64_t wanted_us; /* when the last commit asked for a floor */
    uint64_t counter;   /* the highest value of the snapshot counter in any reply */
    uint64_t retry_us;  /* when another round begins unless one is granted first, or 0 */
};

/* Returns how long a commit may wait for its floor before it must abort. */
uint64_t floors_timeout_us(const struct store_common *store);
/* Returns the round for which a commit that is requested now must wait (FLOOR-1). */
uint64_t floors_request(struct store_common *store);
/* Begins a round if one is due. Call it at the end of a turn and at floors_deadline. Returns
 * whether it has sent a FETCH to this very node. */
bool floors_fetch(struct store_common *store, struct effects *out);
/* Returns whether the message is a reply to a round. */
static inline bool floors_await(const struct message *message) {
    return message->header.kind == MESSAGE_FENCED && message->header.shard == 0;
}
/* Handles such a reply, and returns whether a further round is granted. */
bool floors_on_reply(struct store_common *store, const struct message *message);
static inline uint64_t floors_deadline(const struct floors *floors) {
    return floors->retry_us == 0 ? UINT64_MAX : floors->retry_us;
}

#endif
