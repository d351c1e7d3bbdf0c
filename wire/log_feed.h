/* wire/log_feed.h: the messages with which a stream node follows the logs of all shards (S2, S6).
 *
 * A stream node pulls. It has at most one LOG_FETCH outstanding for each shard, which is all the
 * flow control that is needed, and no small commit waits for it. The records are those of
 * wire/record.h. While the cluster has a binlog, the log of every shard looks like this:
 *
 *     .. | BINLOG on | .. transactions that began earlier end .. | BINLOG ready | .. | BINLOG off
 *
 *   (LOG-FEED-1) A replica returns only durable records, which every in-sync replica has synced. No
 *       failover or power failure changes them. A position therefore names the same record for
 *       ever, and a stream node need not know about terms.
 *   (LOG-FEED-2) In a transaction whose first record follows `on`, each PUT or DELETE that replaces
 *       a row is preceded by a BEFORE operation (S3). Every other transaction has ended before
 *       `ready`, and has not committed above the timestamp in `ready`. A shard that is created
 *       later logs both records before its first commit, with the timestamp 0.
 *   (LOG-FEED-3) From `on`, the timestamp of a COMMIT, of a PREPARE, and of the COMPLETE that
 *       decides an XA branch in its first shard is at least that of every earlier COMMIT, PREPARE
 *       and COMPLETE in the shard's log.
 *   (LOG-FEED-4) The wall time of a commit is that of the last BINLOG record in the system shard
 *       whose step is `on` or `clock`, and whose timestamp is at most the commit's. Those
 *       timestamps rise. No such record with a timestamp up to T follows the system shard's cover
 *       of T, or a transaction's record in that shard with a timestamp above T.
 *   (LOG-FEED-5) Every replica keeps its log from the lowest position that a stream node of the
 *       configuration has released, within a limit of disk space. It never skips a record: a fetch
 *       of a position that it no longer has fails.
 *
 * binlog_id is the generation of the configuration's binlog. A request is refused with
 * WRONG_PRIMARY or BUSY by a replica that cannot serve it yet, and its sender repeats it. The term
 * in its header is 0.
 */
#ifndef WIRE_LOG_FEED_H
#define WIRE_LOG_FEED_H

#include "wire/message_field.h"

#define LOG_FEED_BYTES_MAX (1024 * 1024) /* The largest useful bytes_max. */
#define LOG_FEED_WAIT_US   500000        /* The longest time for which a primary holds a fetch. */

/* LOG_FETCH: stream node -> primary. It asks for the records from `position` on, where 0 stands for
 * the record `on`. The primary answers as soon as it has a durable one, and otherwise without
 * records after LOG_FEED_WAIT_US. A new fetch replaces an unanswered one of the same node.
 *
 * If the primary answers NOT_FOUND, the stream node sends the same request to the other in-sync
 * replicas, with durable_position and durable_term from that answer. A backup returns records only
 * up to there, and never waits for new ones. When it answers END, the primary is asked again. If
 * all replicas answer NOT_FOUND, the records are gone. */
#define LOG_FETCH_FIELDS(F)                                                                        \
    F(u64, binlog_id)                                                                              \
    F(u64, position)                                                                               \
    F(u32, bytes_max)                                                                              \
    F(u64, durable_position) F(u32, durable_term)
/* LOG_RECORDS: the reply. With the status OK it holds record_count consecutive records from
 * first_position on, which may be none. They exceed bytes_max only if there is just one.
 * durable_position and durable_term describe the last durable record, also with NOT_FOUND.
 *
 * is_final is 1 if the shard is retiring, and no later record will change a row. The stream node
 * then stops following the shard, and releases it with LOG_FEED_FINISHED after its next checkpoint.
 * If a shard has left the configuration without that, the stream node has missed records. */
#define LOG_RECORDS_FIELDS(F)                                                                      \
    F(u8, status)                                                                                  \
    F(u64, first_position)                                                                         \
    F(u32, record_count)                                                                           \
    F(bytes, records)                                                                              \
    F(u64, durable_position)                                                                       \
    F(u32, durable_term) F(u8, is_final)

/* LOG_COVER: stream node -> primary (S2). The primary raises its max read timestamp to `snapshot`,
 * and checks that it leads. The system shard is asked first, with the snapshot 0. It takes a new
 * snapshot, which the stream node then sends to the other shards. No other value may be sent,
 * because a max read timestamp must stay below the snapshot counter (T3).
 *
 * LOG_COVERED, the reply, says that every COMMIT or PREPARE after `position`, and every decision of
 * an XA branch that this shard logs there, has a timestamp above the snapshot. The log is durable
 * up to `position`, so this holds in all later terms. */
#define LOG_COVER_FIELDS(F) F(u64, binlog_id) F(u64, snapshot)
#define LOG_COVERED_FIELDS(F)                                                                      \
    F(u8, status)                                                                                  \
    F(u64, snapshot)                                                                               \
    F(u64, position)

/* LOG_RELEASE: stream node -> every storage node, with the shard 0 and without a reply. `positions`
 * has a u16 shard and a u64 position for each shard. The position is the first one that the sender
 * would fetch after a restart, by its last durable checkpoint.
 *
 * A storage node keeps this only in memory, and releases nothing until it has heard from all stream
 * nodes. The message is therefore repeated every LOG_FEED_RELEASE_US. other_node is the stream node
 * that the sender knows besides itself, or 0. A storage node that has not heard of that one ignores
 * the message, because the new node may have copied an earlier checkpoint. */
#define LOG_FEED_RELEASE_US   500000
#define LOG_FEED_FINISHED     UINT64_MAX
#define LOG_RELEASE_FIELDS(F) F(u64, binlog_id) F(u16, other_node) F(bytes, positions)

MESSAGE_STRUCT(log_fetch, LOG_FETCH_FIELDS)
MESSAGE_STRUCT(log_records, LOG_RECORDS_FIELDS)
MESSAGE_STRUCT(log_cover, LOG_COVER_FIELDS)
MESSAGE_STRUCT(log_covered, LOG_COVERED_FIELDS)
MESSAGE_STRUCT(log_release, LOG_RELEASE_FIELDS)

#endif
