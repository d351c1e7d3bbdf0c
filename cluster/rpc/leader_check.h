/* cluster/rpc/leader_check.h: a reader fetches the proof that a primary is one (T10) while it asks.
 *
 *     request, witnessed --> primary --answer--> kept until ..
 *     VOUCH -------------> each listed backup --VOUCHED--> .. all have said: no later term here
 *
 * That is one round trip where the primary's own confirm round makes two. A backup on the
 * reader's host is not even woken: the driver answers from its pledge (wire/published_term.h).
 *
 *   (RPC-LEADER-CHECK-1) A round serves the asks that were made before its messages left: those of
 *       its turn.
 *   (RPC-LEADER-CHECK-2) Rounds are of one configuration (term, version); the primary relies on
 *       them only if that is its own, and it requires nobody else.
 *   (RPC-LEADER-CHECK-3) When anything goes wrong, the asks that wait are lost, and for a while the
 *       primary proves for itself. So witnesses that are out of reach make no shard unavailable. */
#ifndef CLUSTER_RPC_LEADER_CHECK_H
#define CLUSTER_RPC_LEADER_CHECK_H

#include "base/map.h"
#include "cluster/rpc/rpc.h"

struct leader_checks {
    struct map panels; /* by shard */
    struct list all;
    uint64_t turn;
    uint64_t look_at_us; /* for rounds that take too long */
};

void leader_checks_open(struct leader_checks *leader_checks, struct chunk_source *source);
void leader_checks_close(struct leader_checks *leader_checks);
/* What was sent so far may have left (RPC-LEADER-CHECK-1). */
static inline void leader_checks_on_turn(struct leader_checks *leader_checks) {
    leader_checks->turn++;
}

/* For a request of rpc_to_shard whose answer needs proof. Does nothing where there is no backup, or
 * the primary is to prove (RPC-LEADER-CHECK-3). */
void leader_checks_begin(struct cluster *cluster, struct rpc *rpc, struct message *request);
void leader_check_on_reply(struct cluster *cluster, const struct message *message);
/* The configuration or a connection has changed, or look_at_us has come. */
void leader_checks_review(struct cluster *cluster);

#endif
