/* storage/shard/hand_over.h: the planned move of a shard's primary, which aborts no transaction
 * (E2).
 *
 *     idle -> checking -> asking -> settling -> logging -> proposing -> following -> returning
 *                |          |          |           |           |
 *                '----------'----------'-----------'-----------'--> idle: the primary gives up
 *
 *     checking   The primary serves as usual, and asks the successor whether it is ready.
 *     asking     It still serves, and asks the controller whether it could decide promptly.
 *     settling   New requests are held. Commits that are under way append their records.
 *     logging    No request runs. The open transactions are logged (txn/carry.h).
 *     proposing  That is confirmed, and the controller is asked for the new term.
 *     following  The replica has stepped down, and waits for the successor's first message.
 *     returning  It gives each SQL daemon the requests back that it has not executed.
 *
 * This resembles the leadership transfer of Raft (Ongaro, "Consensus: Bridging Theory and
 * Practice", 2014, section 3.10), which carries no transactions.
 *
 *   (HAND-OVER-1) A request is either executed by the old primary before the transactions are
 *       logged, or returned to its SQL daemon. The daemon therefore keeps no copies of requests.
 *   (HAND-OVER-2) The successor runs a daemon's returned requests before that daemon's newer ones,
 *       so the requests of a transaction keep their order (X2).
 *   (HAND-OVER-3) A primary that gives up appends a record that cancels the logged transactions
 *       before it runs a request. A successor whose log has any later change therefore has that
 *       record too (CARRY-3). If its log lacks the record, each transaction that has moved on fails
 *       by its request number.
 *   (HAND-OVER-4) Every wait is bounded. When a bound expires after the new term has begun, the
 *       affected transactions abort as in a failover.
 *   (HAND-OVER-5) A non-urgent hand-over holds no request until the controller has shown that it
 *       can store the new primary. An election among controllers or in etcd thus delays only the
 *       move.
 */
#ifndef STORAGE_SHARD_HAND_OVER_H
#define STORAGE_SHARD_HAND_OVER_H

#include "storage/rows/request_queue.h"
#include "storage/state/state.h"

struct json_builder;

/* The order matters, because the code compares the states. */
enum hand_over_state {
    HAND_OVER_IDLE,
    HAND_OVER_CHECKING,
    HAND_OVER_ASKING,
    HAND_OVER_SETTLING,
    HAND_OVER_LOGGING,
    HAND_OVER_PROPOSING,
    HAND_OVER_FOLLOWING,
    HAND_OVER_RETURNING,
};

enum hand_over_urgency {
    HAND_OVER_PATIENT, /* waits until it can run without aborting a transaction */
    /* The node is about to exit, or the operator has forced the move. Transactions that are too
     * large abort, and snapshots that the successor cannot serve end. */
    HAND_OVER_URGENT,
};

/* The longest that requests stay queued for a SQL daemon that stops responding (HAND-OVER-4). */
#define HAND_OVER_HOLD_US 2000000

/* What delays a non-urgent hand-over. The `tessera` tool uses it to name the client sessions. */
struct hand_over_blocker {
    uint64_t seen_us;         /* when this last blocked an attempt, or 0 */
    uint64_t snapshot_below;  /* the new primary lacks versions for snapshots below this; or 0 */
    struct writer_id largest; /* the largest transaction if the size is the obstacle, or zeros */
};

/* A CHECK_SUCCESSOR whose reply waits while this backup loads rows (L2). */
struct successor_check {
    struct list waiting;  /* its request in `held`, or nothing */
    struct slice written; /* the operations that name the rows */
    size_t loaded_bytes;
    uint64_t ticket, deadline_us;
    uint64_t position; /* the confirmed position when it arrived */
};

struct hand_over_attempt {
    struct machine machine; /* enum hand_over_state */
    enum hand_over_urgency urgency;
    struct configuration_replica successor;
    uint32_t term;        /* the term that this hand-over ends */
    uint64_t count;       /* the number of attempts so far, and the id of this one's requests */
    uint64_t deadline_us; /* when the present state times out, or UINT64_MAX */
    uint64_t paused_us;   /* when the primary stopped running new requests */
    uint64_t returned_us; /* when requests were last sent back to a SQL daemon, or 0 */
    uint64_t position;    /* the log position at which the serialized transactions end */
    uint32_t proposed_version; /* the configuration version in which the switch was last proposed */
    uint32_t proposed_epoch;   /* the epoch of the controller that it was sent to */
    uint32_t carried_count, omitted_count;
    uint32_t failure_count; /* consecutive attempts that have paused the shard in vain */
    uint64_t not_before_us; /* the earliest time for the next attempt */
    const char *obstacle;   /* why the last attempt did not succeed, for `tessera status` */
    struct hand_over_blocker blocker;
    /* Backup replicas that declined the role because they are shutting down, as a ring buffer. */
    struct configuration_replica stopping[GROUP_NODES_MAX];
    uint32_t stopping_count;
    struct successor_check check;
    /* hand_over_hold.c owns the remaining fields. */
    struct request_queue held;
    /* On the old primary, queued requests to be sent back, in arrival order. */
    struct list outgoing;
    /* On the new primary, requests that wait until their SQL daemon has resent its earlier ones
     * (HAND-OVER-2). */
    struct list incoming;
    uint64_t recalled[SQL_NODES_MAX / 64 + 1]; /* a bit per SQL daemon that has its requests back */
};

/* ---- hand_over.c ---- */

struct hand_over_attempt *hand_over_open(struct shard *shard);
void hand_over_close(struct shard *shard);
static inline bool hand_over_is_idle(const struct shard *shard) {
    return shard->hand_over->machine.state == HAND_OVER_IDLE;
}
/* Starts an attempt to pass the primary's role to an in-sync backup. It does nothing if an attempt
 * is under way or must wait, so the caller repeats the call until the role has moved. */
void hand_over_begin(struct shard *shard, const struct configuration_replica *successor,
                     enum hand_over_urgency urgency, struct effects *out);
/* Returns whether the replica is a live in-sync backup that is not known to be stopping. */
bool hand_over_may_succeed(const struct shard *shard, const struct configuration_replica *replica);
/* Handles the messages of wire/hand_over.h, and the controller's decision about the switch. */
void hand_over_on_message(struct shard *shard, const struct message *message, struct effects *out);
/* On a successor, continues to load the rows of the open transactions. */
void hand_over_load(struct shard *shard, struct effects *out);
/* Moves the hand-over to its next state once the awaited condition holds. */
void hand_over_advance(struct shard *shard, struct effects *out);
/* A primary calls this when it steps down, before it refuses its waiting requests. */
void hand_over_step_down(struct shard *shard, struct effects *out);
uint64_t hand_over_deadline(const struct shard *shard);
void hand_over_on_deadline(struct shard *shard, struct effects *out);
void hand_over_describe(const struct shard *shard, struct json_builder *json);

/* ---- hand_over_hold.c ---- */

/* Returns whether a hand-over may have to queue the request. This is the fast path's only test. */
static inline bool hand_over_concerns(const struct shard *shard, const struct message *message) {
    return message->header.order != ORDER_NONE ||
           shard->hand_over->machine.state >= HAND_OVER_SETTLING;
}
/* Queues or refuses a request that must not run during a hand-over. Returns false if it may run. */
bool hand_over_holds(struct shard *shard, const struct message *message, struct effects *out);
/* Returns whether a query for an unprepared transaction's outcome must not abort it now, because
 * its PREPARE may be among the requests that the change of primary delays (X4). */
bool hand_over_defers_markers(const struct shard *shard);
/* Takes the requests that wait for locks or commits, to send them back ahead of newer ones. */
void hand_over_take_waiting(struct shard *shard, struct effects *out);
/* Sends unexecuted requests back to each SQL daemon that has asked for them with RECALL. Returns
 * whether all live SQL daemons have received theirs. */
bool hand_over_return(struct shard *shard, struct effects *out);
/* Dispatches the requests queued during the attempt. They are refused if the role has moved. */
void hand_over_release_outgoing(struct shard *shard, struct effects *out);
/* On the new primary, runs the queued requests of a SQL daemon that has resent its earlier ones.
 * With node 0, it runs those that have waited too long. */
void hand_over_release_incoming(struct shard *shard, uint16_t node, struct effects *out);
/* Drops the held requests of a node whose connection has closed. */
void hand_over_on_peer(struct shard *shard, const struct peer *peer);

#endif
