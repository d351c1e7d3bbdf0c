/* storage/txn/inherited_range.h: range locks that have followed their buckets to this shard (E6).
 *
 *     source                                        target
 *     CEDE lists the ranges of open transactions -> OWN adds them as one inheritance
 *                                                   the primary locks them for proxies
 *                     <-- QUERY_RANGE_OWNERS ------ repeated while an owner is open
 *                     --- RANGE_OWNERS_ENDED -----> it releases their ranges
 *                                                   after the last, it logs RANGES_RELEASED
 *
 * CEDE and OWN are the log records that give buckets up and take them. An inheritance is the set of
 * range locks from one such transfer. A proxy is a lock owner that has the id of the transaction
 * for which it holds the ranges. So a blocked writer waits as for any range lock, and the deadlock
 * detector sees an edge to the real transaction (X10). That transaction may be open in the target
 * too, where its proxy does not block it.
 *
 *   (INHERITED-RANGE-1) Every replica keeps an inheritance from OWN until RANGES_RELEASED, also in
 *       its checkpoints. A new primary locks all of its ranges again before it serves, and asks
 *       again.
 *   (INHERITED-RANGE-2) An inherited range blocks only new index entries of rows in the buckets
 *       that came with it. It never stands for row locks, because a bucket with such a row is in
 *       use (E5).
 *   (INHERITED-RANGE-3) Those buckets do not move on while the inheritance exists.
 *   (INHERITED-RANGE-4) The source keeps no state. An owner has ended if it is not open in a
 *       serving primary, after a leader check and a sync. A source retires only without open
 *       transactions.
 */
#ifndef STORAGE_TXN_INHERITED_RANGE_H
#define STORAGE_TXN_INHERITED_RANGE_H

#include "storage/log/checkpoint.h"
#include "storage/state/state.h"
#include "wire/step.h"

struct shard_txn;

/* The size limit of the range locks in one bucket transfer. The target installs them in one
 * step. */
#define INHERITED_BYTES_MAX ((size_t)512 * KIB)

/* ---- for storage/move/ ---- */

struct inheritance_options {
    uint32_t ownership_version; /* the shard's ownership version after this transfer */
    uint16_t source;
    const struct bucket_set *buckets;
    struct slice ranges; /* the source's encoded range locks (bucket_use_seal); copied */
};
/* Stores the range locks that arrive with buckets. Every replica calls it when it applies the
 * transfer. An empty or already known list is ignored. Returns CORRUPT for a malformed list. */
MUST_USE enum status inherited_range_add(struct shard *shard,
                                         const struct inheritance_options *options);
/* Returns whether a list from another shard is well formed, so that it may be logged. */
bool inherited_range_list_is_valid(struct slice ranges);
/* Returns whether the range locks of another bucket transfer would fit. Ask before accepting it. */
bool inherited_range_has_room(const struct shard *shard);
bool inherited_range_is_any(const struct shard *shard);
/* Returns whether the last transfer failed for too many range locks, and `txn` had the most. */
bool inherited_range_is_oversized(const struct shard *shard, const struct shard_txn *txn);
/* Lists the transactions of other shards whose inherited range locks keep these buckets from moving
 * again, or leave no room for another transfer. Returns their count. */
uint32_t inherited_range_blockers(const struct shard *shard, const struct bucket_set *buckets,
                                  struct writer_id *ids_out, uint32_t count_max);

/* ---- for the shard ---- */

struct inheritances *inherited_range_open(struct shard *shard);
/* Discards the range locks that came with moved buckets, before the shard is reloaded or closed. */
void inherited_range_forget(struct shard *shard);
void inherited_range_apply_release(struct shard *shard, uint32_t ownership_version);
void inherited_range_items(const struct shard *shard, struct buffer *items);
MUST_USE enum status inherited_range_apply_item(struct shard *shard,
                                                const struct item_inherited_ranges *item);
/* Installs the range locks that came with moved buckets. A new primary calls it before serving. */
void inherited_range_serve(struct shard *shard);
void inherited_range_step_down(struct shard *shard);
void inherited_range_on_query(struct shard *shard, const struct message *message,
                              struct effects *out);
void inherited_range_on_ended(struct shard *shard, const struct message *message,
                              struct effects *out);
uint64_t inherited_range_deadline(const struct shard *shard);
void inherited_range_on_deadline(struct shard *shard, struct effects *out);

/* ---- for storage/txn/ ---- */

/* Encodes the range locks of the open transactions, for the shard that takes buckets over. */
MUST_USE enum status inherited_range_list(struct shard *shard, size_t bytes_max,
                                          struct arena *arena, struct slice *ranges_out);
/* Removes the buckets that still have a previous shard's range locks, and so cannot move again. */
void inherited_range_subtract_buckets(const struct shard *shard, struct bucket_set *buckets_io);
/* Returns whether a range lock inherited from another shard blocks the writer's new row in this
 * bucket. If so, that shard is polled more often for the end of the lock's transaction. */
bool inherited_range_blocks(struct shard *shard, const struct shard_txn *proxy,
                            const struct shard_txn *writer, uint32_t bucket);

#endif
