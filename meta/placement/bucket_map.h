/* meta/placement/bucket_map.h: keeps the bucket map equal to what the shards own, and orders the
 * moves that turn it into the wanted map (E3).
 *
 * Rows are hashed into buckets, and the bucket map assigns each bucket to a shard. The wanted map
 * is the target of rebalancing. An order tells one shard to send buckets to another.
 *
 *     wanted map --(bucket_order.c)--> MOVE_BUCKETS --> source --> target
 *     bucket map <--(bucket_map.c)---- OWNERSHIP <-------'-----------'
 *
 * The shards' logs decide who owns a bucket, and the controller only follows their reports. A
 * report may be late, lost or repeated, and a new controller starts without any.
 *
 *   (BUCKET-MAP-1) A shard's ownership version in the placement names a report whose set is exactly
 *       the shard's part of the map. If that part changes and no such report is known, the version
 *       becomes OWNERSHIP_UNSURE. This holds however old the reports are.
 *   (BUCKET-MAP-2) A bucket passes to a shard that reports it, once the holder in the map reports
 *       that it no longer has it, or is down. A late report of an earlier owner thus changes
 *       nothing. Both shards repeat their reports while their versions differ from those of the
 *       placement, so the map converges.
 *   (BUCKET-MAP-3) A shard takes part in at most one order, and there are at most BUCKET_ORDERS_MAX
 *       orders. They are not stored, because they follow from the two maps.
 *   (BUCKET-MAP-4) After `tessera recover`, a log may have lost its side of a move. No move is
 *       ordered until all shards have reported, and every bucket has exactly one owner again. Of
 *       two owners, the one in the map keeps the bucket. Meanwhile, the wanted map says which shard
 *       gets a bucket that has no owner.
 */
#ifndef META_PLACEMENT_BUCKET_MAP_H
#define META_PLACEMENT_BUCKET_MAP_H

#include "meta/state/state.h"
#include "wire/bucket_set.h"

#define BUCKET_ORDERS_MAX 32

struct controller;
struct pending_request;

/* A shard's latest report of the buckets that it owns. */
struct shard_report {
    struct ownership ownership; /* The message, whose bucket list is decoded into `owned`. */
    struct bucket_set owned;
    uint32_t term; /* The term of the primary that has sent it. */
};

struct bucket_map {
    struct shard_report **reports; /* The latest report of each shard, by shard id, or NULL. */
    uint64_t sent_bytes;           /* The bytes of rows that all bucket moves have sent so far. */
    uint64_t repair_us; /* When to retry giving each bucket one owner after `tessera recover`. */
};

struct bucket_order {
    uint16_t source, target;
    uint32_t bucket_count; /* How many buckets still have to move from source to target. */
    uint64_t blocked_us;   /* How long the move has been blocked since bucket_count changed. */
    uint64_t again_us;     /* When to tell the source shard again to move the buckets. */
};

struct bucket_orders {
    struct bucket_order list[BUCKET_ORDERS_MAX];
    uint32_t count;
    uint64_t revision;    /* The placement's revision from which `list` was computed. */
    uint32_t next_bucket; /* The search for more buckets to move begins at this one. */
    uint64_t tick_us;     /* When to check and resend the running moves. */
    /* The rate of progress, and the start of the interval over which the next one is measured. */
    uint64_t bytes_per_second, measured_us, measured_bytes;
    /* When buckets began to move, or 0 if none has to, and bucket_map.sent_bytes at that time. */
    uint64_t began_us, began_bytes;
};

/* ---- tracking which shard owns each bucket (bucket_map.c) ---- */

void bucket_map_forget_report(struct controller *controller, uint16_t shard);
void bucket_map_on_report(struct controller *controller, const struct message *message);
/* On a node's heartbeat, periodically asks its primaries which buckets they own. */
void bucket_map_on_beat(struct controller *controller, const struct message *message);
/* Returns a shard's latest report of the buckets that it owns, or NULL. */
const struct shard_report *bucket_map_report(const struct controller *controller, uint16_t shard);
/* Updates the bucket map in the decision to match what the shards report that they own. */
void bucket_map_decide(struct controller *controller, struct decision *decision);
/* Returns how many buckets the map assigns to each shard, in an array that is indexed by its id. */
uint16_t *bucket_map_counts(const struct placement *placement, struct arena *arena);

/* ---- telling shards to move buckets (bucket_order.c) ---- */

/* Chooses which shards move hash buckets next, and tells or reminds them to do so. */
void bucket_orders_work(struct controller *controller);
uint64_t bucket_orders_deadline(const struct controller *controller);
/* Returns the number of buckets that rebalancing still has to move. */
uint32_t bucket_orders_count_left(const struct placement *placement);
/* Returns whether a shard that is receiving buckets has refused rows for lack of disk space. */
bool bucket_orders_lack_space(const struct controller *controller);
/* Handles the command that moves the given buckets to a given shard. */
void bucket_orders_decide_move(struct decision *decision, struct pending_request *pending_request);

#endif
