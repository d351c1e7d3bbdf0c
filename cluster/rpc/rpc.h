/* cluster/rpc/rpc.h: one request on its way, and the answer it gets.
 *
 *   idle -> sent -> answered | lost -> (sent again) ..
 *
 *   (RPC-1) An answer finds its ask by request id: a slot number and a count that never
 *       repeats, so a late answer to something forgotten finds nothing.
 *   (RPC-2) What an answer says is copied when it comes, its slices into the ask's arena; a
 *       message is gone when the step ends.
 *   (RPC-3) An ask is lost when the connection to its node closes, or when the shard has
 *       got another term: its node may be silent for long (paused, cut off) without being
 *       disconnected. Nobody knows whether it was done. One to a backup is lost with another
 *       version, too: that is how a silent backup goes.
 *   (RPC-4) One that has witnesses counts as sent until they and the answer are there.
 *   - An ask that was sent must not move or die before it is answered, lost or forgotten.
 */
#ifndef CLUSTER_RPC_RPC_H
#define CLUSTER_RPC_RPC_H

#include "base/wait.h"
#include "wire/configuration.h"
#include "wire/step.h"

struct cluster;
struct route_shard;

enum rpc_state { RPC_IDLE, RPC_SENT, RPC_ANSWERED, RPC_LOST };
/* Whom the end of an ask concerns; cluster.c hands it on. */
enum rpc_owner {
    RPC_OF_FIBER,
    RPC_OF_COMMITTER,
    RPC_OF_SNAPSHOT,
    RPC_OF_REPORT,
    RPC_OF_STATISTICS,
    RPC_OF_NAMED_LOCK,
    RPC_OF_SEQUENCE
};

struct rpc {
    uint64_t id;
    uint8_t state; /* enum rpc_state */
    uint8_t owner; /* enum rpc_owner */
    uint8_t answer_kind;
    uint16_t node, shard;               /* shard 0: the node itself */
    uint32_t term, version;             /* that the request was sent with */
    struct waiter *waiter;              /* RPC_OF_FIBER */
    struct arena *arena;                /* of the answer's slices; NULL: none are kept */
    struct list_link leader_check_link; /* while it waits for them (RPC-4) */
    uint64_t leader_check_round;
    struct message answer; /* of kind 0 until it has come */
};

struct rpc_table {
    struct chunk_source *source;
    struct rpc **slots; /* NULL: free */
    uint32_t *free_slots;
    uint32_t slot_count, free_count;
    uint64_t sequence;
};

void rpc_table_open(struct rpc_table *rpcs, struct chunk_source *source);
void rpc_table_close(struct rpc_table *rpcs);

/* The message of a new request to the shard's primary, its header filled. Without a reachable
 * primary the ask is lost at once, and what is returned goes nowhere. */
struct message *rpc_to_shard(struct cluster *cluster, struct rpc *rpc, enum message_kind kind,
                             uint16_t shard);
/* The same to one of its backups. */
struct message *rpc_to_backup(struct cluster *cluster, struct rpc *rpc, enum message_kind kind,
                              const struct route_shard *backup);
/* To the meta node. */
struct message *rpc_to_meta(struct cluster *cluster, struct rpc *rpc, enum message_kind kind);
/* To another SQL daemon. */
struct message *rpc_to_sql_peer(struct cluster *cluster, struct rpc *rpc, enum message_kind kind,
                                const struct configuration_node *node);
/* Answers to it are ignored from now on. */
void rpc_forget(struct cluster *cluster, struct rpc *rpc);

/* Returns the unanswered request with this id, or NULL. */
struct rpc *rpc_find(const struct rpc_table *rpcs, uint64_t id);
/* The ask that this message answers, with the answer in it; NULL when it is no answer to
 * anything, or witnesses are still missing. */
struct rpc *rpc_on_answer(struct cluster *cluster, const struct message *message);
/* Its witnesses have spoken. True: it is answered. */
bool rpc_on_leader_confirmed(struct rpc_table *rpcs, struct rpc *rpc);
/* Gives up one that is sent, and returns it. */
struct rpc *rpc_lose(struct rpc_table *rpcs, struct rpc *rpc);
/* The next ask, from *cursor on, that was sent to `node` and is lost now; NULL at the
 * end (RPC-3). */
struct rpc *rpc_next_lost(struct cluster *cluster, uint16_t node, uint32_t *cursor);
/* The same for asks of a term that is not their shard's any more. */
struct rpc *rpc_next_outdated(struct cluster *cluster, uint32_t *cursor);

/* (fiber) OK: answered. UNAVAILABLE: lost. CANCELLED: and forgotten. */
MUST_USE enum status rpc_wait(struct cluster *cluster, struct rpc *rpc);
/* (fiber) Waits until all of these requests of one fiber are answered or lost, but no longer than
 * timeout_ms. Returns OK or CANCELLED. The caller forgets the requests afterwards. */
MUST_USE enum status rpc_wait_all(const struct rpc *rpcs, uint32_t count, struct waiter *waiter,
                                  uint32_t timeout_ms);
/* (fiber) Like rpc_wait, but forgets the ask and returns UNAVAILABLE at `until_us`. */
MUST_USE enum status rpc_wait_until(struct cluster *cluster, struct rpc *rpc, uint64_t until_us);
/* What the answer's status field says. */
MUST_USE enum status rpc_status(const struct rpc *rpc);

#endif
