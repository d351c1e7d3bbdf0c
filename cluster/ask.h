/* cluster/ask.h: one request on its way, and the answer it gets.
 *
 *   idle -> sent -> answered | lost -> (sent again) ..
 *
 *   (CLUSTER-ASK-1) An answer finds its ask by request id: a slot number and a count that never
 *       repeats, so a late answer to something forgotten finds nothing.
 *   (CLUSTER-ASK-2) What an answer says is copied when it comes, its slices into the ask's arena; a
 *       message is gone when the step ends.
 *   (CLUSTER-ASK-3) An ask is lost when the connection to its node closes, or when the shard has
 *       got another term: its node may be silent for long (paused, cut off) without being
 *       disconnected. Nobody knows whether it was done. One to a backup is lost with another
 *       version, too: that is how a silent backup goes.
 *   (CLUSTER-ASK-4) One that has witnesses counts as sent until they and the answer are there.
 *   - An ask that was sent must not move or die before it is answered, lost or forgotten.
 */
#ifndef CLUSTER_ASK_H
#define CLUSTER_ASK_H

#include "base/wait.h"
#include "wire/configuration.h"
#include "wire/step.h"

struct cluster;
struct route_shard;

enum ask_state { ASK_IDLE, ASK_SENT, ASK_ANSWERED, ASK_LOST };
/* Whom the end of an ask concerns; cluster.c hands it on. */
enum ask_owner {
    ASK_OF_FIBER,
    ASK_OF_ENDING,
    ASK_OF_SNAPSHOT,
    ASK_OF_REPORT,
    ASK_OF_STATISTICS,
    ASK_OF_NAMED_LOCK,
    ASK_OF_SEQUENCE
};

struct ask {
    uint64_t id;
    uint8_t state; /* enum ask_state */
    uint8_t owner; /* enum ask_owner */
    uint8_t answer_kind;
    uint16_t node, shard;          /* shard 0: the node itself */
    uint32_t term, version;        /* that the request was sent with */
    struct waiter *waiter;         /* ASK_OF_FIBER */
    struct arena *arena;           /* of the answer's slices; NULL: none are kept */
    struct list_link witness_link; /* while it waits for them (CLUSTER-ASK-4) */
    uint64_t witness_round;
    struct message answer; /* of kind 0 until it has come */
};

struct asks {
    struct chunk_source *source;
    struct ask **slots; /* NULL: free */
    uint32_t *free_slots;
    uint32_t slot_count, free_count;
    uint64_t sequence;
};

void asks_open(struct asks *asks, struct chunk_source *source);
void asks_close(struct asks *asks);

/* The message of a new request to the shard's primary, its header filled. Without a reachable
 * primary the ask is lost at once, and what is returned goes nowhere. */
struct message *ask_shard(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                          uint16_t shard);
/* The same to one of its backups. */
struct message *ask_backup(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                           const struct route_shard *backup);
/* To the meta node. */
struct message *ask_meta(struct cluster *cluster, struct ask *ask, enum message_kind kind);
/* To another SQL daemon. */
struct message *ask_fellow(struct cluster *cluster, struct ask *ask, enum message_kind kind,
                           const struct configuration_node *node);
/* Answers to it are ignored from now on. */
void ask_forget(struct cluster *cluster, struct ask *ask);

/* Returns the unanswered request with this id, or NULL. */
struct ask *ask_find(const struct asks *asks, uint64_t id);
/* The ask that this message answers, with the answer in it; NULL when it is no answer to
 * anything, or witnesses are still missing. */
struct ask *ask_on_answer(struct cluster *cluster, const struct message *message);
/* Its witnesses have spoken. True: it is answered. */
bool ask_on_proven(struct asks *asks, struct ask *ask);
/* Gives up one that is sent, and returns it. */
struct ask *ask_lose(struct asks *asks, struct ask *ask);
/* The next ask, from *cursor on, that was sent to `node` and is lost now; NULL at the
 * end (CLUSTER-ASK-3). */
struct ask *ask_next_lost(struct cluster *cluster, uint16_t node, uint32_t *cursor);
/* The same for asks of a term that is not their shard's any more. */
struct ask *ask_next_outdated(struct cluster *cluster, uint32_t *cursor);

/* (fiber) OK: answered. UNAVAILABLE: lost. CANCELLED: and forgotten. */
MUST_USE enum status ask_wait(struct cluster *cluster, struct ask *ask);
/* (fiber) Waits until all of these requests of one fiber are answered or lost, but no longer than
 * timeout_ms. Returns OK or CANCELLED. The caller forgets the requests afterwards. */
MUST_USE enum status asks_wait(const struct ask *asks, uint32_t count, struct waiter *waiter,
                               uint32_t timeout_ms);
/* (fiber) Like ask_wait, but forgets the ask and returns UNAVAILABLE at `until_us`. */
MUST_USE enum status ask_wait_until(struct cluster *cluster, struct ask *ask, uint64_t until_us);
/* What the answer's status field says. */
MUST_USE enum status ask_status(const struct ask *ask);

#endif
