/* storage/replica/replica.h: the primary's side of primary-backup replication (R1 to R3).
 *
 * The protocol follows PacificA (Lin, Yang, Zhang and Zhou, "PacificA: Replication in Log-Based
 * Distributed Storage Systems", MSR-TR-2008-25, 2008). A record is confirmed when every replica in
 * the required set has stored it. There is no quorum, and only the controller can remove a replica.
 *
 *     append -> the local redo log and, at the end of the turn, one APPEND for each peer (D2)
 *     CONFIRM from each peer -> confirmed = the lowest stored position in the required set
 *
 *     peer:  copying -> catching -> required -> in sync -> leaving -> gone
 *
 *   (REPLICA-1) The required set is this node and every peer that is required, in sync or leaving.
 *       A learner becomes required before it is proposed for the in-sync set. It stays required
 *       until a configuration after our proposal to remove it omits it, so a lost reply from the
 *       controller is harmless (R1).
 *   (REPLICA-2) A peer gets missing records from the in-memory tail or from the log on disk
 *       (gap.c). If both lack them, it starts over with a full copy. The tail is trimmed regardless
 *       of peers, so a slow peer costs no memory.
 *   (REPLICA-3) Leader checks are numbered rounds. Each APPEND carries the current round, and a
 *       CONFIRM returns the last round that the peer has seen (T10).
 *   (REPLICA-4) Every proposal names the configuration version on which it is based, and the
 *       controller refuses it if that version is not current (R2).
 *   (REPLICA-5) A peer is proposed for the in-sync set only when it is required and has stored
 *       every confirmed record. It therefore has all past and future acknowledged commits.
 *   (REPLICA-6) While an earlier incarnation of a node is in the in-sync set, the controller may
 *       choose that node as primary on the strength of its log (R5). So the node must not discard
 *       its log for a copy yet. A node that lacks confirmed records, for example after a disk
 *       replacement, receives none, because a partial log would make it look complete.
 *   (REPLICA-7) Records are sent again only on a new connection, or when the peer reports that it
 *       lacks them. A late reply causes a probe, which is an APPEND without records. The peer is
 *       usually only slow, and repeated records would fill the send buffer and slow it further.
 *   (REPLICA-8) All shards of two daemons share one link, so a probe and its reply can each wait
 *       for megabytes of records. A backup therefore also replies while bulk APPENDs arrive, and a
 *       peer is not silent while its own bulk APPENDs for other shards arrive. Those do not prove
 *       that it hears us, so they delay its removal only until REPLICA_LEAVE_US_MAX.
 */
#ifndef STORAGE_REPLICA_REPLICA_H
#define STORAGE_REPLICA_REPLICA_H

#include "storage/replica/copy.h"
#include "storage/state/state.h"
#include "wire/record.h"
#include "wire/step.h"

#define REPLICA_PEERS_MAX      (2 * GROUP_NODES_MAX) /* an old and a new process of each node */
#define REPLICA_APPEND_BYTES   ((size_t)1 << 20)     /* approximate size limit of one APPEND */
#define REPLICA_FLIGHT_RECORDS 32768 /* limit of unconfirmed records sent to a required peer */
/* an idle primary tells its backups after this delay that more records have committed */
#define REPLICA_TELL_US  5000
#define REPLICA_PROBE_US 100000 /* the interval of the probes while a reply is outstanding */
#define REPLICA_LEAVE_US 500000 /* after this much silence, the peer's removal is proposed */
/* The longest wait for a reply, and the least size of a bulk APPEND (REPLICA-8). */
#define REPLICA_LEAVE_US_MAX 3000000
#define REPLICA_BULK_BYTES   (16 * KIB)
/* The interval at which a request to the controller to change the in-sync set is repeated. */
#define REPLICA_PROPOSE_US 200000
/* When a learner lacks at most this many records, commits begin to wait for it, and it is proposed
 * for the in-sync set. */
#define REPLICA_LAG_MAX 64
/* After this many passes over the end of the log, one batch in flight does not count as lag. */
#define REPLICA_PASS_COUNT 3

enum replica_peer_state {
    REPLICA_COPYING,  /* receives a full copy, while the primary retains the log that follows it */
    REPLICA_CATCHING, /* receives the log, but commits do not wait for it */
    REPLICA_REQUIRED, /* commits wait for it; the controller is asked to declare it in sync */
    REPLICA_IN_SYNC,
    REPLICA_LEAVING, /* the controller is asked to remove it; commits still wait for it */
    REPLICA_GONE,
};

/* A reader of the primary's log on disk, from which a lagging peer is served (gap.c). */
struct replica_gap {
    uint64_t next; /* the next position that the reader returns */
    uint32_t reader;
    bool is_open, is_asked;
};

/* The state of write throttling, which lets a slow learner catch up (pace.c). */
struct replica_pace {
    /* When the learners' progress is next measured, and the earliest time at which the next commits
     * may be confirmed. */
    uint64_t look_us, open_us;
    uint64_t us_a_mib; /* the delay for each MiB of log; 0 means no throttling */
    uint64_t bytes;    /* bytes logged since commits were last released */
    bool is_holding;   /* whether commits are waiting for open_us */
};

struct replica_peer {
    /* The id of the peer's current request to catch up, so that a duplicate is ignored
     * (BACKUP-REPLICA-5). */
    uint64_t join_id;
    struct machine machine; /* enum replica_peer_state */
    uint16_t node;
    uint32_t incarnation;
    uint64_t sent;      /* the last position sent; the peer reports it if the logs differ there */
    uint64_t window;    /* a learner gets no more records until it has all up to this position */
    uint64_t confirmed; /* the last position that the peer has stored and confirmed */
    uint64_t synced;    /* the last confirmed position that the peer has also synced */
    /* The last log position that the peer has reported as stored. Unlike `confirmed`, it also
     * advances while the peer's full copy of the shard is not durable yet (BACKUP-REPLICA-4). */
    uint64_t held;
    /* The position up to which the peer has applied the log, and the hidden buckets that it had
     * then. Both are only as new as its last reply. */
    uint64_t applied;
    uint64_t restored; /* Up to here, it has also restored the sealed transactions (L14). */
    bool has_hidden;
    struct bucket_set hidden; /* valid if has_hidden is set */
    /* The peer's lag in records at the last measurement, and its largest lag (pace.c). */
    uint64_t distance, distance_max;
    /* The end of the log when a learner's present pass began, and the number of passes (join.c). */
    uint64_t pass_end, pass_count;
    uint64_t bulk_us;   /* when the peer's last bulk APPEND for another shard arrived */
    uint64_t base;      /* the log position from which the peer began to catch up */
    uint64_t joined_at; /* a learner's own log is known to have all records after this position */
    uint64_t told;      /* the last confirmed position that was announced to the peer */
    bool is_polled;     /* whether the next announcement is sent even without news, for its reply */
    uint64_t urged;     /* the last position that it was asked to sync at once */
    /* The numbers of the last leader check that was sent to the peer, and of the last one that it
     * confirmed (REPLICA-3). */
    uint64_t round_sent, round_confirmed;
    bool refuses_leases;      /* The peer has said so in a CONFIRM (T18). */
    uint64_t admitting_round; /* A learner is proposed only after this round (LOAN-4). */
    uint64_t asked_us;        /* since when a reply is outstanding, or 0 if none is */
    uint64_t probed_us;       /* when the interval to the next probe begins (REPLICA-7) */
    /* When the primary last asked the controller to add or remove this peer, or 0 if it has not
     * since the peer's state changed. */
    uint64_t proposed_us;
    bool is_matched; /* whether the peer has confirmed in this term that its log matches */
    bool is_closed;  /* whether the connection is closed or the peer's process is dead */
    struct replica_gap gap;
    struct replica_copy copy; /* used only in REPLICA_COPYING */
};

struct replication {
    struct replica_peer peers[REPLICA_PEERS_MAX];
    uint32_t peer_count;
    uint64_t round;         /* the latest leader check, in which peers confirm that we lead */
    uint64_t round_checked; /* the last leader check that all required replicas have confirmed */
    /* The last position that all required replicas have synced, and the last one that they were
     * asked to sync at once (durable.h). */
    uint64_t durable, urgent;
    /* The first and the last of the latest decisions about XA branches (DURABLE-6). */
    uint64_t decision_first, decision_last;
    uint64_t copied; /* `durable`, as it was when the shard last had enough replicas (R18) */
    struct replica_pace pace;
    /* Statistics: disk reads for lagging peers, and throttled commits. */
    uint64_t gap_count, hold_count;
    uint32_t copy_read_count; /* numbers the disk reads for full copies */
    uint64_t tell_us;         /* when to announce the confirmed position to the peers, or 0 */
    uint64_t awaited; /* readers on a backup wait to hear that this position is confirmed (T11) */
    /* Before its last backup is removed, a primary must sync its log up to this position, because
     * it will then hold the only copy (R7). It is 0 if no such removal is pending. */
    uint64_t sync_position;
};

/* Returns whether the primary is alone although its commits need two replicas (R18). */
bool replica_lacks_second_copy(const struct shard *shard);

struct replication *replication_open(struct shard *shard);
void replication_close(struct shard *shard);

/* Fills in the record's shard, term and position, appends it to the local log, and returns the
 * position. The peers get it at the end of the turn. The record must not exceed
 * redo_record_bytes_max. */
uint64_t replica_append(struct shard *shard, struct record *record, struct effects *out);
void replica_on_confirm(struct shard *shard, const struct message *message, struct effects *out);
/* Notes that a bulk APPEND for any shard of this daemon has arrived (REPLICA-8). */
void replica_note_bulk(struct shard *shard, const struct message_header *header);
void replica_on_join(struct shard *shard, const struct message *message, struct effects *out);
/* Asks the controller to remove a backup that is about to stop from the in-sync set. */
void replica_on_resign(struct shard *shard, const struct message *message, struct effects *out);
void replica_on_copied(struct shard *shard, const struct message *message, struct effects *out);
/* These begin to read a piece of a sorted file for a learner, and send it. */
void replica_on_copy_read(struct shard *shard, const struct message *message, struct effects *out);
void replica_on_piece_read(struct shard *shard, const struct disk_done *done, struct effects *out);
/* A learner may not become in sync while the binlog still needs records that it lacks (S6). The
 * first function returns whether one waits for that, and the second promotes those that can go
 * on. */
bool replica_learner_awaits_binlog(const struct shard *shard);
void replica_on_release(struct shard *shard, struct effects *out);
/* Begins a term as primary, with the in-sync replicas of the configuration as peers. */
void replica_take_over(struct shard *shard);
void replica_step_down(struct shard *shard);
/* Updates the peers after the shard's configuration has changed within the term. */
void replica_on_configuration(struct shard *shard, struct effects *out);
/* Proposes the removal of peers that the controller has declared dead, without waiting for
 * REPLICA_LEAVE_US. */
void replica_on_nodes(struct shard *shard, const struct cluster_configuration *configuration,
                      struct effects *out);
/* Sends the records of finished disk reads to the peers that wait for them. */
void replica_on_log_read(struct shard *shard, struct effects *out);
void replica_on_peer(struct shard *shard, const struct peer *peer, struct effects *out);
/* Recomputes the confirmed and durable positions and the confirmed leader check round. Call it when
 * the local disk or a peer has progressed, or the required set has shrunk. shard_settle then acts
 * on the result. */
void replica_advance(struct shard *shard);
/* Iterates over the full copies of the shard that are being sent to learners. Returns the next one
 * after `copy` whose learner can accept another part, or NULL. Pass NULL to get the first. The
 * caller reads the part and passes it to replica_copy_give, and replica_turn_end sends it. */
struct replica_copy *replica_copy_next(struct shard *shard, const struct replica_copy *copy);
size_t replica_copy_part_bytes(const struct shard *shard);
/* Returns whether the store retains its log for a learner of any shard, or is about to again. */
bool replica_holds_log(const struct store_common *store);
/* Reads the pieces of files for which learners have asked (JOB_COPY). */
void replica_copy_work(struct shard *shard, struct effects *out);
void replica_copy_give(struct replica_copy *copy, struct slice part, enum status status);
/* Sends the newly appended records. If needed, asks the peers to confirm that we still lead. */
void replica_turn_end(struct shard *shard, struct effects *out);
void replica_on_deadline(struct shard *shard, struct effects *out);
/* Returns whether all peers of a primary are in sync, and have been sent its whole log. */
bool replica_is_quiescent(const struct shard *shard);
uint64_t replica_deadline(const struct shard *shard);
/* Returns the other nodes that commits must wait for (the required set), with bit n % 64 set for
 * node n. */
uint64_t replica_required(const struct shard *shard);
/* Returns whether this primary waits for no other replica, so that commits need no message. */
bool replica_is_alone(const struct shard *shard);
/* Returns whether every peer that commits wait for is in the configuration's in-sync set. */
bool replica_requires_in_sync_only(const struct shard *shard);
/* Removes the buckets of which a required peer may still store old rows, given that the shard has
 * given up none after the record at `position`. Peers that are in the way are asked again. While a
 * damaged replica is out of sync, it removes all buckets (PURGE-7). */
void replica_subtract_hidden(struct shard *shard, uint64_t position, struct bucket_set *buckets_io);
/* Makes the primary announce without delay when the records appended so far are confirmed. */
void replica_announce_soon(struct shard *shard);
/* Returns whether all required peers have applied the log up to `position`, and have restored the
 * transactions that are sealed by then. If not, a CONFIRM with newer figures will arrive soon. */
bool replica_await_applied(struct shard *shard, uint64_t position);

/* ---- disks.c: full and stalled disks ---- */

/* Returns DISK_FULL if the disk of a replica that commits wait for has reached the level
 * `refusing`, and tells the sender of `request` which disk that is. Returns OK otherwise (D6). */
MUST_USE enum status replica_check_disks(struct shard *shard, enum disk_level refusing,
                                         const struct message_header *request, struct effects *out);
/* Asks the controller to replace or remove the replicas whose disks have stalled, and drops the
 * learners that cannot store the log. Both a primary and a backup may act (R10). */
void replica_on_disks(struct shard *shard, struct effects *out);

#endif
