/* storage/system/system_shard.h: what only the system shard does: time, sequences, live snapshots,
 * deadlocks over shards, named locks.
 *
 *   (SYSTEM-SHARD-1) C rises with every snapshot handed out (T1). Ranges of C are reserved in the
 *       log, always synced; a new system primary starts above the range and above every timestamp
 *       on disk.
 *   (SYSTEM-SHARD-2) F = (term << 32 | count) (T9): a new term's exceeds all earlier ones without
 *       being logged. S and F are read in one step; handing out C waits for proof (T10).
 *   (SYSTEM-SHARD-3) A sequence's values come from ranges reserved in the log: no value is given
 *       twice, some are never given.
 *   (SYSTEM-SHARD-4) X of the horizon is published only after every live SQL daemon has reported to
 *       this primary; what was given to a daemon and is not covered by its report bounds it (V1).
 *   (SYSTEM-SHARD-5) The graph of waits is the sum of the shards' last lists; a cycle's lightest
 *       waiter is the victim, and it is ended after the shards have confirmed every edge (X10).
 *   (SYSTEM-SHARD-6) The holders of named locks are in the log. A lock ends when it is released, or
 *       when meta has declared its daemon dead (X14).
 */
#ifndef STORAGE_SYSTEM_SYSTEM_SHARD_H
#define STORAGE_SYSTEM_SYSTEM_SHARD_H

#include "storage/state/state.h"
#include "wire/step.h"

struct system_shard *system_shard_open(struct shard *shard);
void system_shard_close(struct system_shard *system);

/* SNAPSHOT, FETCH, FENCE, SEQUENCE, LIVE, EDGES, NAMED_LOCK: admitted ones. */
void system_on_message(struct shard *shard, const struct message *message, struct effects *out);
void system_on_confirmed(struct shard *shard, struct log_waiter *waiter, struct effects *out);
/* Records of counter and sequence ranges, on every replica; nothing on other shards. */
void system_apply_counter(struct shard *shard, uint64_t reserved_below, uint64_t fence_count);
void system_apply_sequence(struct shard *shard, uint32_t table_id, uint64_t next_value);
/* Its table is dropped; its id is never used again. */
void system_drop_sequence(struct shard *shard, uint32_t table_id);
/* Applies a NAMED_LOCK record or item. Returns CORRUPT if no primary can have logged it. */
MUST_USE enum status system_apply_named_lock(struct shard *shard, struct slice name,
                                             uint32_t incarnation, uint64_t owner);
/* COUNTER, SEQUENCE and NAMED_LOCK items, as applied (D4). */
void system_items(const struct shard *shard, struct buffer *items);
/* Forgets what records brought: another checkpoint follows. */
void system_forget(struct shard *shard);
/* This replica became primary: C and F begin anew above everything (SYSTEM-SHARD-1,
 * SYSTEM-SHARD-2). */
void system_take_over(struct shard *shard, struct effects *out);
bool system_is_serving(const struct shard *shard);
void system_step_down(struct shard *shard, struct effects *out);
/* SQL daemons came or went. */
void system_on_configuration(struct shard *shard,
                             const struct cluster_configuration *configuration);
void system_on_peer_open(struct shard *shard);
void system_on_daemon_gone(struct shard *shard, uint32_t incarnation);
/* Any shard answers AWAIT_REVISION, and the system shard receives the answer (X14). */
void system_on_await_revision(struct shard *shard, const struct message *message,
                              struct effects *out);
void system_on_has_revision(struct shard *shard, const struct has_revision *answer);
void system_on_deadline(struct shard *shard, struct effects *out);
uint64_t system_deadline(const struct shard *shard);
/* C now, as the floor of a commit in the system shard itself (T4). */
uint64_t system_floor(struct shard *shard, struct effects *out);

#endif
