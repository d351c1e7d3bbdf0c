/* storage/replica/private.h: functions shared by the files of the primary's side of replication. */
#ifndef STORAGE_REPLICA_PRIVATE_H
#define STORAGE_REPLICA_PRIVATE_H

#include "storage/replica/replica.h"

struct replica_peer *replica_find(struct shard *shard, uint16_t node, uint32_t incarnation);
/* Adds a peer in the given state. Returns NULL if there are too many peers. */
struct replica_peer *replica_add(struct shard *shard, uint16_t node, uint32_t incarnation,
                                 enum replica_peer_state state);
/* Removes the peers in REPLICA_GONE. This invalidates all pointers to peers. */
void replica_forget_gone(struct shard *shard);
/* Returns whether commits wait for this process (REPLICA-1). */
bool replica_requires(const struct shard *shard, uint16_t node, uint32_t incarnation);
/* Returns the position up to which the peer has the log, whether durably or not. */
uint64_t replica_has(const struct replica_peer *peer);
/* Returns whether the next record for the peer is still in memory. */
bool replica_is_in_tail(const struct shard *shard, const struct replica_peer *peer);
/* Returns whether more records may be sent: the logs must match, and few enough records must be in
 * flight. */
bool replica_takes_records(const struct replica_peer *peer);
/* Emits a log shipping message that continues after peer->sent. The caller may add records. */
struct append *replica_begin_append(struct shard *shard, struct replica_peer *peer,
                                    struct effects *out);
/* Gives up on a peer that needs records which the primary no longer has (REPLICA-2). */
void replica_lose(struct shard *shard, struct replica_peer *peer);
/* Returns whether the peer is in sync, or is about to be added to the in-sync set
 * (REPLICA_REQUIRED). The primary may stop waiting for such a peer only through a removal by the
 * controller. */
bool replica_may_leave(const struct replica_peer *peer);
/* If a learner has caught up, makes commits wait for it and asks the controller to add it to the
 * in-sync set (R1). */
void replica_promote(struct shard *shard, struct replica_peer *peer, struct effects *out);
/* Returns whether the primary should ask the controller to add this peer to the in-sync set or to
 * remove it. */
bool replica_may_propose(const struct shard *shard, const struct replica_peer *peer);
/* Asks the controller to add the peer to the in-sync set or to remove it, at most once in
 * REPLICA_PROPOSE_US. */
void replica_propose(struct shard *shard, struct replica_peer *peer, struct effects *out);
/* Proposes the removal of a silent or dead peer. Commits keep waiting for the peer until the
 * controller has removed it (R1). */
void replica_leave(struct shard *shard, struct replica_peer *peer, struct effects *out);
/* Sends a learner the part of its full copy of the shard that was read in this turn of the event
 * loop, if there is one. */
void replica_copy_send(struct shard *shard, struct replica_peer *peer, struct effects *out);
void replica_copy_end(struct replica_peer *peer);

/* Returns whether a node's disk can store the log, so that the node may catch up (disks.c). */
bool replica_disk_can_learn(const struct shard *shard, uint16_t node, uint32_t incarnation);
/* Returns the largest compaction backlog among the replicas that commits wait for (L9). */
uint8_t replica_backlog_percent(const struct shard *shard);

/* ---- gap.c: catch-up from the log on disk ---- */

/* Opens a reader that retains the log after `position` for the peer. Returns false if that log is
 * gone. */
bool gap_open(struct shard *shard, struct replica_peer *peer, uint64_t position);
void gap_close(struct shard *shard, struct replica_peer *peer);
/* Returns the bytes of the store's log after the reader's position, or UINT64_MAX if they are no
 * longer retained. */
uint64_t gap_distance(const struct shard *shard, const struct replica_peer *peer);
/* Starts the next disk read if the peer needs one and can accept more records. */
void gap_read(struct shard *shard, struct replica_peer *peer, struct effects *out);
/* Sends the records of a finished disk read, if there is one. */
void gap_take(struct shard *shard, struct replica_peer *peer, struct effects *out);

/* ---- pace.c: write throttling ---- */

/* Measures how fast the learners are catching up, if a measurement is due, and adjusts the delay by
 * which commits are throttled. */
void pace_look(struct shard *shard);
/* Counts an appended log record towards the next throttling delay, which is proportional to the
 * bytes logged. */
void pace_on_append(struct shard *shard, size_t record_bytes);
/* Returns whether write throttling lets the primary confirm the waiting commits now. If not, it may
 * do so at pace_deadline. */
bool pace_admits(struct shard *shard);
uint64_t pace_deadline(const struct shard *shard);
void pace_release(struct shard *shard);

#endif
