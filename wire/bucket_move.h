/* wire/bucket_move.h: the messages with which buckets move between shards (E3 to E6).
 *
 *     controller --MOVE_BUCKETS--> source --the rows, then the decision--> target
 *     controller <--OWNERSHIP----- source and target
 *
 * A shard's log says which buckets it owns, and the configuration's bucket map follows the reports
 * of the shards. Every change of a shard's buckets raises its ownership version. A shard that has
 * never taken part in a move has the version 0, and owns what the map assigns to it. Only tables of
 * MAP_DEFAULT move. Sets of buckets are encoded by wire/bucket_set.h.
 *
 * A request for rows names the buckets that it is meant for, in one of two ways:
 *
 *   - header.map_version is the addressed shard's ownership version, and the request is meant for
 *     all buckets of that version. The shard refuses it if it has another version, unless it
 *     names only primary keys or an XID, and the shard still owns their buckets.
 *   - header.map_version is OWNERSHIP_UNSURE, and the request is meant for the set in its field
 *     `buckets`. The shard refuses it unless it owns all of them, and shows no other rows. A WRITE,
 *     and a request for keys that determine their buckets, need no set: the keys name the buckets.
 *
 * The refusal has the status OLD_MAP. It has had no effect, but it counts as a request of its
 * transaction (X2). Its field `owners` tells what the shard knows:
 *
 *     | u32 ownership version | the set that it owns | (u16 shard, the set ceded to it) .. |
 */
#ifndef WIRE_BUCKET_MOVE_H
#define WIRE_BUCKET_MOVE_H

#include "wire/message_field.h"

/* As an ownership version, this says that the set of buckets is not known exactly. */
#define OWNERSHIP_UNSURE UINT32_MAX

/* MOVE_BUCKETS: controller -> the source's primary. It asks the source to give those of `buckets`
 * that it still owns to the shard `target`. The source moves them in portions that it chooses. The
 * controller repeats the message for as long as it wants the move, and the reply is OWNERSHIP. An
 * order lapses MOVE_ORDER_US after its last repetition, or when another one replaces it. */
#define MOVE_BUCKETS_FIELDS(F) F(u16, target) F(bytes, buckets)
#define MOVE_ORDER_US          3000000

/* QUERY_OWNERSHIP: controller -> primary. The reply is OWNERSHIP. */
#define QUERY_OWNERSHIP_FIELDS(F) F(u16, of_shard)

/* ASSIGN_BUCKETS: controller -> primary, only after `tessera recover` (R9). If the shard still has
 * the ownership version `based_on` and imports nothing, it logs that it owns exactly the set
 * `owned`, deletes all other rows, and forgets a CEDE that is not settled. There is no reply. */
#define ASSIGN_BUCKETS_FIELDS(F) F(u32, based_on) F(bytes, owned)

/* The reason why a move makes no progress. */
enum move_obstacle {
    MOVE_OBSTACLE_NONE = 0,
    MOVE_OBSTACLE_SNAPSHOT = 1,    /* A live snapshot is older than the copy (E4). */
    MOVE_OBSTACLE_TRANSACTION = 2, /* Transactions hold locks in the remaining buckets (E5, E6). */
    MOVE_OBSTACLE_MEMORY = 3,      /* The target cannot evict enough rows. */
    MOVE_OBSTACLE_TARGET = 4,      /* The target does not answer, or is busy with another move. */
    MOVE_OBSTACLE_DISK = 5,        /* A disk of the target's node group is full. */
};

/* OWNERSHIP: primary -> controller. Besides replying with it, a primary repeats it for as long as
 * the configuration has another ownership version for its shard. It reports only durable changes.
 *
 *     is_settled   The shard takes part in no move, and no other shard still needs an answer from
 *                  it about a move or a range lock.
 *     can_retire   The shard is settled and owns nothing, and no transaction needs it any more.
 *     bytes_owned  The size of the rows and indexes in its buckets.
 *     bytes_sent   The rows that this primary has sent to targets, for the rate of progress.
 *     is_importing The shard is the target of a move, so it may gain buckets.
 */
#define OWNERSHIP_FIELDS(F)                                                                        \
    F(u16, from_shard)                                                                             \
    F(u32, ownership_version)                                                                      \
    F(bytes, owned)                                                                                \
    F(u8, is_settled)                                                                              \
    F(u8, can_retire)                                                                              \
    F(u8, obstacle)                                                                                \
    F(u64, bytes_owned) F(u64, bytes_sent) F(u8, is_importing)

MESSAGE_STRUCT(move_buckets, MOVE_BUCKETS_FIELDS)
MESSAGE_STRUCT(query_ownership, QUERY_OWNERSHIP_FIELDS)
MESSAGE_STRUCT(assign_buckets, ASSIGN_BUCKETS_FIELDS)
MESSAGE_STRUCT(ownership, OWNERSHIP_FIELDS)

#endif
