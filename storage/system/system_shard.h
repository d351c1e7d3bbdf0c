/* storage/system/system_shard.h: the cluster-wide services of the system shard: timestamps,
 * AUTO_INCREMENT values, the GC horizon, deadlock detection, named locks and restore points.
 *
 *   (SYSTEM-SHARD-1) The snapshot counter rises with every snapshot (T1). Its ranges are reserved
 *       in the log, and those records are always synced. A new primary starts above the reserved
 *       range and above every timestamp on disk.
 *   (SYSTEM-SHARD-2) The fence, which rises with every failover, is (term << 32 | count), so the
 *       fences of a new term exceed all earlier ones without being logged (T9). A snapshot and its
 *       fence are read in the same step, and the reply waits for a leader check (T10).
 *   (SYSTEM-SHARD-3) AUTO_INCREMENT values come from ranges that are reserved in the log. No value
 *       is handed out twice, but some are skipped.
 *   (SYSTEM-SHARD-4) The GC horizon is published only after every live SQL daemon has reported its
 *       snapshots to this primary. It never passes a snapshot that a daemon was given and that its
 *       report does not cover (V1).
 *   (SYSTEM-SHARD-5) The wait-for graph is the union of the latest lists from all shards. The
 *       victim of a cycle is the transaction that has written the fewest rows. It is aborted after
 *       the shards have confirmed every edge (X10).
 *   (SYSTEM-SHARD-6) The holders of named locks are in the log. A lock ends when it is released, or
 *       when the controller has declared its SQL daemon dead (X14).
 */
#ifndef STORAGE_SYSTEM_SYSTEM_SHARD_H
#define STORAGE_SYSTEM_SYSTEM_SHARD_H

#include "storage/state/state.h"
#include "wire/step.h"

struct system_shard *system_shard_open(struct shard *shard);
void system_shard_close(struct system_shard *system);

/* Serves a message for one of the system shard's services. The caller has checked its term. */
void system_on_message(struct shard *shard, const struct message *message, struct effects *out);
void system_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
/* These two apply a log record that reserves a range of the snapshot counter or of a table's
 * AUTO_INCREMENT values. They run on every replica of the system shard, and do nothing on other
 * shards. */
void system_apply_counter(struct shard *shard, uint64_t reserved_below, uint64_t fence_count);
void system_apply_sequence(struct shard *shard, uint32_t table_id, uint64_t next_value);
/* Removes the counters of a dropped table. Table ids are never reused. */
void system_drop_sequence(struct shard *shard, uint32_t table_id);
/* Applies a NAMED_LOCK record or item. Returns CORRUPT if no primary can have logged it. */
MUST_USE enum status system_apply_named_lock(struct shard *shard, struct slice name,
                                             uint32_t incarnation, uint64_t owner);
/* These apply a PAST record or item. */
struct item_past;
MUST_USE enum status system_apply_past(struct shard *shard, const struct record_past *record);
MUST_USE enum status system_apply_past_item(struct shard *shard, const struct item_past *item);
/* Logs a restore point, because the next commit of the dictionary drops something (H5). */
void system_before_drop(struct shard *shard, struct effects *out);
/* Serializes the snapshot counter, the AUTO_INCREMENT counters and the named locks, for a
 * checkpoint or a new replica (D4). */
void system_items(const struct shard *shard, struct buffer *items);
/* Discards the replicated state before another checkpoint or a copy is loaded. */
void system_forget(struct shard *shard);
/* Makes a new primary of the system shard reserve its first range of snapshot counter values in the
 * log. The shard serves once that record is confirmed (SYSTEM-SHARD-1, SYSTEM-SHARD-2). */
void system_take_over(struct shard *shard, struct effects *out);
bool system_is_serving(const struct shard *shard);
void system_step_down(struct shard *shard, struct effects *out);
/* Updates the GC horizon and the named locks for SQL daemons that have joined or died. */
void system_on_configuration(struct shard *shard,
                             const struct cluster_configuration *configuration);
/* Answers all SNAPSHOT requests of this event loop iteration with one timestamp (CLOCK-3). */
void system_turn_end(struct shard *shard, struct effects *out);
void system_on_peer_open(struct shard *shard);
void system_on_daemon_gone(struct shard *shard, uint32_t incarnation);
/* Before the system shard frees the named locks of a dead SQL daemon, it sends AWAIT_REVISION to
 * every shard (X14). With system_on_await_revision, a shard confirms that it has the configuration
 * in which that daemon is dead. system_on_has_revision receives the confirmation. */
void system_on_await_revision(struct shard *shard, const struct message *message,
                              struct effects *out);
void system_on_has_revision(struct shard *shard, const struct has_revision *answer);
void system_on_deadline(struct shard *shard, struct effects *out);
uint64_t system_deadline(const struct shard *shard);
/* Returns the snapshot counter as the lower bound (floor) for the timestamp of a commit in the
 * system shard itself (T4). */
uint64_t system_floor(struct shard *shard, struct effects *out);
/* Returns a new snapshot at which nothing will be read, so that the GC horizon may pass it (S2).
 * Returns 0 while the next range of values is being reserved. */
uint64_t system_snapshot(struct shard *shard, struct effects *out);
/* Returns a value of the snapshot counter that no snapshot has, and that is below the timestamp of
 * every later commit (V7). Returns 0 while the next range of values is being reserved. */
uint64_t system_fresh_timestamp(struct shard *shard, struct effects *out);

#endif
