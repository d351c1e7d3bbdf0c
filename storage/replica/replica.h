/* storage/replica/replica.h: the primary's side of replication: appends, confirms, the required set
 * (R1 to R3).
 *
 *   append -> redo (own disk) and, at the turn's end, one APPEND a peer (D2)
 *   CONFIRM from each -> confirmed = the least position kept over the required set
 *                     -> shard_log_confirm
 *
 *   peer:  copying -> catching -> required -> listed -> leaving -> (gone)
 *
 *   (REPLICA-1) The required set is this node and every peer that is required, listed or leaving. A
 *       learner is required from before it is proposed until meta's configuration, raised by our
 *       own proposal, does not list it: an unknown answer keeps it required (R1).
 *   (REPLICA-2) What a peer lacks comes from the tail, or from the log on disk (gap.c), or with a
 *       copy; who needs what the log has not any more starts over. The tail is trimmed whatever
 *       peers lack: a slow one costs no memory.
 *   (REPLICA-3) A confirm round is a number; a peer's CONFIRM names the last round whose APPEND it
 *       has seen (T10).
 *   (REPLICA-4) Every proposal names the configuration version that it is based on; meta refuses
 *       another (R2).
 *   (REPLICA-5) A peer is proposed to be listed when it is required and has confirmed all that is
 *       confirmed: from then on nothing is acknowledged that it does not keep, and nothing was
 *       before.
 *   (REPLICA-6) While an earlier life of a node is listed it is elected by its log, as if it had
 *       all that is confirmed (R5). So until then nobody gives up his log for a copy, and who lacks
 *       some, because his disk is new, gets nothing: a part would make him look whole.
 */
#ifndef STORAGE_REPLICA_REPLICA_H
#define STORAGE_REPLICA_REPLICA_H

#include "storage/log/record.h"
#include "storage/replica/copy.h"
#include "storage/state/state.h"
#include "wire/step.h"

#define REPLICA_PEERS_MAX      (2 * REPLICAS_MAX) /* old and new incarnations of all nodes */
#define REPLICA_APPEND_BYTES   ((size_t)1 << 20)  /* of one APPEND, about */
#define REPLICA_FLIGHT_RECORDS 32768              /* sent and not confirmed, to a required one */
#define REPLICA_TELL_US        5000   /* confirmed positions travel with appends, or after this */
#define REPLICA_RESEND_US      100000 /* without an answer */
#define REPLICA_LEAVE_US       500000 /* without an answer: asks meta to unlist it */
#define REPLICA_PROPOSE_US     200000 /* between two proposals of the same */
#define REPLICA_LAG_MAX        64     /* records behind: near enough to be required */

enum replica_state {
    REPLICA_COPYING,  /* gets a copy of the rows; the log behind it is kept */
    REPLICA_CATCHING, /* gets the log; not required */
    REPLICA_REQUIRED, /* required, proposed to be listed */
    REPLICA_IN_SYNC,
    REPLICA_LEAVING, /* proposed to be unlisted, still required */
    REPLICA_GONE,
};

/* The reader of the own log that a peer is served from (gap.c). */
struct replica_gap {
    uint64_t next; /* position that it gives next */
    uint32_t reader;
    bool is_open, is_asked;
};

/* How much later commits are confirmed for a peer that catches up (pace.c). */
struct replica_pace {
    uint64_t look_us, open_us; /* when to look again; when the next ones may be confirmed */
    uint64_t us_a_mib;         /* time that a MiB of records takes at least; 0: none */
    uint64_t bytes;            /* written since the last ones were confirmed */
    bool is_holding;           /* some wait for open_us */
};

struct replica_peer {
    /* request_id of the JOIN that it is served for: one that comes twice is served
     * once (BACKUP-5) */
    uint64_t join_id;
    struct machine machine; /* enum replica_state */
    uint16_t node;
    uint32_t incarnation;
    uint64_t sent;   /* last position sent; its log agrees with ours up to there, or will say so */
    uint64_t window; /* learner: nothing more is sent until it has everything up to here */
    uint64_t confirmed; /* last position kept there */
    uint64_t held;      /* last position in its log, whether what it has counts or not (BACKUP-4) */
    /* Records that it was behind at the last look, and at most (pace.c). */
    uint64_t distance, distance_max;
    uint64_t base; /* it has everything up to here, kept or not: where it joined, or its copy */
    uint64_t told; /* last confirmed position that it was told of */
    uint64_t round_sent, round_confirmed; /* REPLICA-3 */
    uint64_t asked_us; /* of the oldest message without an answer; 0: none is outstanding */
    uint64_t resent_us;
    uint64_t proposed_us; /* 0: not proposed in this state */
    bool is_matched;      /* it has confirmed in this term that the logs agree at `sent` or below */
    bool is_closed;       /* the connection is closed, or the process dead */
    struct replica_gap gap;
    struct replica_copy copy; /* COPYING */
};

struct replication {
    struct replica_peer peers[REPLICA_PEERS_MAX];
    uint32_t peer_count;
    uint64_t round;        /* last round begun */
    uint64_t round_proven; /* last round confirmed by the required set */
    struct replica_pace pace;
    uint64_t gap_count, hold_count; /* pieces of the log read for peers; commits held back */
    uint64_t tell_us;               /* when peers are told what is confirmed; 0: they know */
    uint64_t awaited; /* a backup's readers wait to hear that this is confirmed (T11) */
    /* R7: this must be synced before the last backup is unlisted; 0: not begun */
    uint64_t sync_position;
};

struct replication *replication_open(struct shard *shard);
void replication_close(struct shard *shard);

/* Completes the record (shard, term, position), gives it to this disk, and to the peers at the
 * turn's end. Returns its position. The record is no larger than redo_record_bytes_max. */
uint64_t replica_append(struct shard *shard, struct record *record, struct effects *out);
void replica_on_confirm(struct shard *shard, const struct message *message, struct effects *out);
void replica_on_join(struct shard *shard, const struct message *message, struct effects *out);
void replica_on_copied(struct shard *shard, const struct message *message, struct effects *out);
/* This primary's term begins: peers are what the configuration lists. */
void replica_take_over(struct shard *shard);
void replica_step_down(struct shard *shard);
/* The shard's configuration changed within the term. */
void replica_on_configuration(struct shard *shard, struct effects *out);
/* Who is dead, says meta, need not be silent for long. */
void replica_on_nodes(struct shard *shard, const struct cluster_configuration *configuration,
                      struct effects *out);
/* The log has read something, perhaps for a peer. */
void replica_on_log_read(struct shard *shard, struct effects *out);
void replica_on_peer(struct shard *shard, const struct peer *peer, struct effects *out);
/* Own disk keeps more, a peer confirmed, or the required set shrank: what is confirmed now? The
 * shard's machine acts on it (log.is_apply_due, leader_check.h) when the call that led here is
 * over. */
void replica_advance(struct shard *shard);
/* The copy after `copy` (NULL: the first) whose learner can take another part; NULL: none. The part
 * is read by who asks, given to replica_copy_give, and leaves with replica_turn_end. */
struct replica_copy *replica_copy_next(struct shard *shard, const struct replica_copy *copy);
size_t replica_copy_part_bytes(const struct shard *shard);
void replica_copy_give(struct replica_copy *copy, struct slice part, enum status status);
/* Sends what was appended in this turn, and the round that proofs wait for. */
void replica_turn_end(struct shard *shard, struct effects *out);
void replica_on_deadline(struct shard *shard, struct effects *out);
uint64_t replica_deadline(const struct shard *shard);
/* The other nodes of the required set: bit n % 64 for node n. */
uint64_t replica_required(const struct shard *shard);
/* Nobody but this node is required: proofs and confirms need no message. */
bool replica_is_alone(const struct shard *shard);
/* The configuration in force lists everybody who is required. */
bool replica_requires_in_sync_only(const struct shard *shard);
/* Peers are told at once when what is appended now is confirmed. */
void replica_tell_soon(struct shard *shard);

#endif
