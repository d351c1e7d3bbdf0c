/* wire/shard_to_shard.h: what shards tell each other about transactions, locks and time.
 *
 * INQUIRE/INQUIRED finish an orphan (X4); EDGES and VICTIM find deadlocks across shards (X10);
 * HORIZON publishes which old versions nobody reads any more (V1); FENCE takes a fresh C and raises
 * F (T9); FETCH takes a C as the floor of commits (T4).
 */
#ifndef WIRE_SHARD_TO_SHARD_H
#define WIRE_SHARD_TO_SHARD_H

#include "wire/message_field.h"

/* INQUIRE: shard -> participant: what became of it? place_abort_marker: the asker knows one of X4's
 * three reasons, so an absent prepare is to be blocked for ever. snapshot: the largest one that the
 * asker has served; what is decided for a branch later is above it (X13). Answer: INQUIRED (state:
 * enum outcome_state). */
#define INQUIRE_FIELDS(F)                                                                          \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u16, requesting_shard) F(u8, place_abort_marker) F(u64, snapshot)
#define INQUIRED_FIELDS(F)                                                                         \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u16, answering_shard) F(u8, state) F(u64, timestamp) F(bytes, participants)

/* EDGES: shard -> system shard: the lock waits of one group of the shard's transaction slots. The
 * list replaces the group's earlier one. now_us is the sender's clock, which the waits' ages refer
 * to. VICTIM: system shard -> shard -> shard: the edges of a cycle that are still to be confirmed.
 * storage/system/wait_edges.h has both formats. */
#define EDGES_FIELDS(F)  F(u16, from_shard) F(u32, group) F(u64, now_us) F(bytes, waits)
#define VICTIM_FIELDS(F) F(bytes, cycle)

/* HORIZON: system shard -> shards: no snapshot below `complete_below` lives but those listed
 * (packed u64). */
#define HORIZON_FIELDS(F) F(u64, complete_below) F(bytes, snapshots)

/* FENCE: new primary -> system shard: a fresh C and a raised F in one request. FETCH: a fresh C.
 * Both are answered by FENCED. */
#define FENCE_FIELDS(F)  F(u16, from_shard)
#define FETCH_FIELDS(F)  F(u16, from_shard)
#define FENCED_FIELDS(F) F(u8, status) F(u64, counter) F(u64, fence)

/* AWAIT_REVISION: system shard -> shard, repeated until the shard answers with HAS_REVISION that
 * it has a configuration of at least this revision (X14). */
#define AWAIT_REVISION_FIELDS(F) F(u64, revision)
#define HAS_REVISION_FIELDS(F)   F(u16, from_shard) F(u64, revision)

MESSAGE_STRUCT(inquire, INQUIRE_FIELDS)
MESSAGE_STRUCT(inquired, INQUIRED_FIELDS)
MESSAGE_STRUCT(edges, EDGES_FIELDS)
MESSAGE_STRUCT(victim, VICTIM_FIELDS)
MESSAGE_STRUCT(horizon, HORIZON_FIELDS)
MESSAGE_STRUCT(fence, FENCE_FIELDS)
MESSAGE_STRUCT(fetch, FETCH_FIELDS)
MESSAGE_STRUCT(fenced, FENCED_FIELDS)
MESSAGE_STRUCT(await_revision, AWAIT_REVISION_FIELDS)
MESSAGE_STRUCT(has_revision, HAS_REVISION_FIELDS)

#endif
