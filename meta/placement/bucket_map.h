/* meta/placement/bucket_map.h: keeps the bucket map equal to what the shards own, and orders the
 * moves that turn it into the wanted map (E3).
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

/* The newest OWNERSHIP message of a shard. */
struct shard_report {
    struct ownership ownership; /* Its field `owned` is empty. */
    struct bucket_set owned;
    uint32_t term; /* The term of the primary that has sent it. */
};

struct bucket_map {
    struct shard_report **reports; /* NULL, or an array that is indexed by shard id. */
    uint64_t sent_bytes;           /* The rows that all sources have sent to their targets. */
    uint64_t repair_us; /* The earliest time of the next attempt to repair (BUCKET-MAP-4). */
};

struct bucket_order {
    uint16_t source, target;
    uint32_t bucket_count; /* The buckets that the map still lacks at the target. */
    uint64_t advanced_us;  /* When that number last changed. */
    uint64_t again_us;     /* When to repeat the order. */
};

struct bucket_orders {
    struct bucket_order list[BUCKET_ORDERS_MAX];
    uint32_t count;
    uint64_t revision;    /* The placement from which the list was made. */
    uint32_t next_bucket; /* The search for another order begins here. */
    uint64_t tick_us;     /* When to look at the orders again, if there are any. */
    /* The rate of progress, and the start of the interval over which the next one is measured. */
    uint64_t bytes_per_second, measured_us, measured_bytes;
    /* When buckets began to move, or 0 if none has to, and bucket_map.sent_bytes at that time. */
    uint64_t began_us, began_bytes;
};

/* ---- bucket_map.c ---- */

void bucket_map_on_report(struct controller *controller, const struct message *message);
/* Asks the sender for the reports of its shards, if the known ones are old. */
void bucket_map_on_beat(struct controller *controller, const struct message *message);
/* Returns the newest report of a shard, or NULL. */
const struct shard_report *bucket_map_report(const struct controller *controller, uint16_t shard);
/* Adds the changes of the map and of the ownership versions that follow from the reports. */
void bucket_map_decide(struct controller *controller, struct decision *decision);
/* Returns how many buckets the map assigns to each shard, in an array that is indexed by its id. */
uint16_t *bucket_map_counts(const struct placement *placement, struct arena *arena);

/* ---- bucket_order.c ---- */

/* Brings the orders up to date with the committed placement, and sends those that are due. */
void bucket_orders_work(struct controller *controller);
uint64_t bucket_orders_deadline(const struct controller *controller);
/* Returns the number of buckets that are not where the wanted map has them. */
uint32_t bucket_orders_count_left(const struct placement *placement);
/* Returns whether the target of some order has refused rows for lack of memory. */
bool bucket_orders_lack_memory(const struct controller *controller);
/* Decides ADMIN_MOVE_BUCKETS. */
void bucket_orders_decide_move(struct decision *decision, struct pending_request *pending_request);

#endif
