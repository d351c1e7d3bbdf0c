/* storage/txn/inherited_range.h: range locks that have followed their buckets to this shard (E6).
 *
 *     source                                        target
 *     CEDE lists the ranges of open transactions -> OWN adds them as one inheritance
 *                                                   the primary locks them for stand-ins
 *                     <-- QUERY_RANGE_OWNERS ------ repeated while an owner is open
 *                     --- RANGE_OWNERS_ENDED -----> it releases their ranges
 *                                                   after the last, it logs RANGES_RELEASED
 *
 * A stand-in is a lock owner that has the id of the transaction for which it holds the ranges. So a
 * blocked writer waits as for any range lock, and the deadlock detector sees an edge to the real
 * transaction (X10). That transaction may be open in the target too, and passes its stand-in.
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

/* The limit for the list of ranges of one cut-over, which bounds the step that locks them. */
#define INHERITED_BYTES_MAX ((size_t)512 * KIB)

/* ---- for storage/move/ ---- */

struct inheritance_options {
    uint32_t ownership_version; /* the version that the OWN record begins */
    uint16_t source;
    const struct bucket_set *buckets;
    struct slice ranges; /* from bucket_use_seal; it is copied */
};
/* Every replica calls this when it applies OWN. It does nothing if the list is empty, or if it has
 * the inheritance already. Returns CORRUPT for a malformed list. */
MUST_USE enum status inherited_range_add(struct shard *shard,
                                         const struct inheritance_options *options);
/* Returns whether a list from another shard is well formed, so that it may be logged. */
bool inherited_range_list_is_valid(struct slice ranges);
/* Returns whether the shard may accept another cut-over. Check it before logging READY. */
bool inherited_range_has_room(const struct shard *shard);
bool inherited_range_is_any(const struct shard *shard);
/* Returns whether the last cut-over had too many ranges, and this transaction had the most. */
bool inherited_range_is_oversized(const struct shard *shard, const struct shard_txn *txn);
/* Lists open owners whose ranges keep one of these buckets from moving on, or the shard from
 * accepting a cut-over. Returns their count. */
uint32_t inherited_range_blockers(const struct shard *shard, const struct bucket_set *buckets,
                                  struct writer_id *ids_out, uint32_t count_max);

/* ---- for the shard ---- */

struct inheritances *inherited_range_open(struct shard *shard);
/* Discards all inheritances, before the rows are replaced or the shard is closed. */
void inherited_range_forget(struct shard *shard);
void inherited_range_apply_release(struct shard *shard, uint32_t ownership_version);
void inherited_range_items(const struct shard *shard, struct buffer *items);
MUST_USE enum status inherited_range_apply_item(struct shard *shard,
                                                const struct item_inherited_ranges *item);
/* A new primary calls this before it runs its first request (INHERITED-RANGE-1). */
void inherited_range_serve(struct shard *shard);
void inherited_range_step_down(struct shard *shard);
void inherited_range_on_query(struct shard *shard, const struct message *message,
                              struct effects *out);
void inherited_range_on_ended(struct shard *shard, const struct message *message,
                              struct effects *out);
uint64_t inherited_range_deadline(const struct shard *shard);
void inherited_range_on_deadline(struct shard *shard, struct effects *out);

/* ---- for storage/txn/ ---- */

/* Lists the ranges of the open transactions for bucket_use_seal. */
MUST_USE enum status inherited_range_list(struct shard *shard, size_t bytes_max,
                                          struct arena *arena, struct slice *ranges_out);
/* Removes the buckets that must not move on from the set (INHERITED-RANGE-3). */
void inherited_range_subtract_buckets(const struct shard *shard, struct bucket_set *buckets_io);
/* Returns whether the ranges of a stand-in block a transaction's new row in this bucket. If so,
 * the shard asks the source more often, because the transaction is about to wait. */
bool inherited_range_blocks(struct shard *shard, const struct shard_txn *stand_in,
                            const struct shard_txn *writer, uint32_t bucket);

#endif
