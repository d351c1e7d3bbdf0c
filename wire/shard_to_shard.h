/* wire/shard_to_shard.h: the messages that shards send to each other.
 *
 * They resolve transactions whose SQL daemon is gone (X4), detect deadlocks across shards (X10),
 * distribute the GC horizon (V1), and read the snapshot counter of the system shard (T4, T9).
 */
#ifndef WIRE_SHARD_TO_SHARD_H
#define WIRE_SHARD_TO_SHARD_H

#include "base/format_level.h"
#include "wire/message_field.h"

/* INQUIRE: shard -> another participant. It asks for the state of a prepared transaction (X4).
 * place_abort_marker is set if the sender suspects that the SQL daemon has failed. A receiver
 * without a prepare record then logs an abort marker, which refuses any late PREPARE.
 *
 * `snapshot` is the largest snapshot that the sender has served. If the transaction is an undecided
 * XA branch, the receiver promises to commit it above that snapshot (X13). The reply is INQUIRED,
 * whose `state` is an enum outcome_state.
 */
#define INQUIRE_FIELDS(F)                                                                          \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u16, requesting_shard) F(u8, place_abort_marker) F(u64, snapshot)
#define INQUIRED_FIELDS(F)                                                                         \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u16, answering_shard) F(u8, state) F(u64, timestamp) F(bytes, participants)

/* EDGES: shard -> system shard. It reports the wait-for edges of one group of the shard's
 * transaction slots for deadlock detection, and replaces that group's previous report (X10). now_us
 * is the sender's clock, to which the ages of the waits refer.
 *
 * VICTIM: system shard -> shard -> shard. It lists the edges of a deadlock cycle that their shards
 * have yet to confirm. storage/system/wait_edges.h describes both formats.
 */
#define EDGES_FIELDS(F)  F(u16, from_shard) F(u32, group) F(u64, now_us) F(bytes, waits)
#define VICTIM_FIELDS(F) F(bytes, cycle)

/* HORIZON: system shard -> every shard. Below the GC horizon `complete_below`, only the listed
 * snapshots (packed u64) are in use, so shards may remove the row versions that none of them needs
 * (V1). One message for shard 0 serves all shards of a node.
 *
 * The list of restore points with the number past_serial has all of them below points_below (H2).
 * That is 0 if the sender keeps no history. A new list comes along once. `past` then has the
 * u64 serial of the last erasure, the points with a varint size,
 * and the ascending u32 ids of the dropped tables that it keeps. */
#define HORIZON_FIELDS(F)                                                                          \
    F(u64, complete_below)                                                                         \
    F(bytes, snapshots)                                                                            \
    F(u64, points_below, FORMAT_LEVEL_0_12)                                                        \
    F(u64, past_serial, FORMAT_LEVEL_0_12) F(bytes, past, FORMAT_LEVEL_0_12)

/* FENCE: a new primary -> system shard. It reads the snapshot counter and increments the fence,
 * which is the cluster's count of failovers (T9). FETCH only reads the snapshot counter, as a lower
 * bound for commit timestamps (T4). The reply to both is FENCED, and goes to from_shard. That is 0
 * if a storage daemon asks for all of its shards. */
#define FENCE_FIELDS(F)  F(u16, from_shard)
#define FETCH_FIELDS(F)  F(u16, from_shard)
#define FENCED_FIELDS(F) F(u8, status) F(u64, counter) F(u64, fence)

/* AWAIT_REVISION: system shard -> shard. It is repeated until the shard replies with HAS_REVISION
 * that it has a configuration of at least this revision. The shard then refuses the SQL daemons
 * that were declared dead by that revision, so their named locks can be freed (X14). */
#define AWAIT_REVISION_FIELDS(F) F(u64, revision)
#define HAS_REVISION_FIELDS(F)   F(u16, from_shard) F(u64, revision)

/* QUERY_UNDECIDED: a retiring shard -> primary. It asks for the first transaction after the given
 * one that is undecided in the receiver and belongs to one of `daemons`, which are packed u32
 * incarnations (E10). The reply is UNDECIDED, whose txn_number is 0 if there is none. */
#define QUERY_UNDECIDED_FIELDS(F)                                                                  \
    F(u16, from_shard)                                                                             \
    F(u64, query_id) F(bytes, daemons) F(u32, incarnation) F(u64, txn_number)
#define UNDECIDED_FIELDS(F) F(u64, query_id) F(u32, incarnation) F(u64, txn_number)

MESSAGE_STRUCT(query_undecided, QUERY_UNDECIDED_FIELDS)
MESSAGE_STRUCT(undecided, UNDECIDED_FIELDS)

/* QUERY_RANGE_OWNERS: the target of a move -> its source. It lists the transactions whose range
 * locks came with the target's ownership version (E6), each as a u32 incarnation and a u64 number.
 * The source replies only if some have ended. RANGE_OWNERS_ENDED lists those in the same order, and
 * its header carries the source's max commit timestamp. */
#define QUERY_RANGE_OWNERS_FIELDS(F) F(u16, from_shard) F(u32, ownership_version) F(bytes, owners)
#define RANGE_OWNERS_ENDED_FIELDS(F) F(u32, ownership_version) F(bytes, owners)

MESSAGE_STRUCT(query_range_owners, QUERY_RANGE_OWNERS_FIELDS)
MESSAGE_STRUCT(range_owners_ended, RANGE_OWNERS_ENDED_FIELDS)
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
