/* wire/replicate.h: the messages for log replication, replica catch-up and leader checks.
 *
 * Replication is primary-backup in the style of PacificA (Lin et al., MSR-TR-2008-25). A place in a
 * shard's log is the pair (term, position), where the position counts the records of all terms
 * without gaps. A record has the same bytes in a message as on disk (storage/log/record.h).
 */
#ifndef WIRE_REPLICATE_H
#define WIRE_REPLICATE_H

#include "wire/message_field.h"

/* APPEND: primary -> replica. It carries record_count log records, starting at first_position, and
 * may be empty. previous_term is the term of the record before them, which lets the replica check
 * that the logs match. Every replica that the primary waits for has the log up to
 * confirmed_position, so the receiver may apply that much (R3). The reply echoes `round`, which
 * proves to the primary that it had not been replaced when it sent this message (T10). */
#define APPEND_FIELDS(F)                                                                           \
    F(u64, round)                                                                                  \
    F(u64, first_position)                                                                         \
    F(u32, previous_term) F(u64, confirmed_position) F(u32, record_count) F(bytes, records)
/* CONFIRM: replica -> primary, the reply to APPEND. With the status OK, the replica has stored the
 * log up to `position` and knew no higher term when it received `round`. Stored means synced in the
 * durability mode `sync`, and written in the mode `replicated`.
 *
 * OLD_TERM means that the replica knows a higher term. CORRUPT means that previous_term does not
 * match, and that the logs agree at most up to `position`.
 *
 * held_position tells how far the replica has received the log, and serves for flow control. It
 * differs from `position` for a learner with an incomplete copy of the rows, which cannot confirm
 * anything yet.
 */
#define CONFIRM_FIELDS(F) F(u8, status) F(u64, round) F(u64, position) F(u64, held_position)

/* JOIN: a new or returning replica -> primary. term_history lists the last position of each term in
 * the replica's log, as ascending pairs of u32 term and u64 position. The reply, JOINED, tells the
 * replica to truncate its log to cut_position. If `copy` is 1, a full copy of the shard follows in
 * COPY messages. A replica without usable data sends JOIN_NOTHING as its last_position. */
#define JOIN_NOTHING     UINT64_MAX
#define JOIN_FIELDS(F)   F(u64, last_position) F(bytes, term_history)
#define JOINED_FIELDS(F) F(u8, status) F(u64, cut_position) F(u8, copy) F(bytes, term_history)

/* COPY: primary -> learner, which is a replica that is catching up. It carries one part of the
 * shard's state in the item format of storage/log/checkpoint.h: rows, table definitions, outcomes
 * and low watermarks. No item is newer than as_of_position, and the learner applies an item only if
 * it is newer than its own (D4). `last` is 1 in the final part. The learner replies with COPIED,
 * for flow control. */
#define COPY_FIELDS(F)   F(u64, part_number) F(u64, as_of_position) F(u8, last) F(bytes, items)
#define COPIED_FIELDS(F) F(u8, status) F(u64, part_number)

/* CHECK_LEADER: SQL daemon -> in-sync backup. It asks whether the term in the header is the newest
 * that the backup knows (T10). If so, the reply LEADER_CHECKED has the status OK. */
#define CHECK_LEADER_FIELDS(F)   F(u64, round)
#define LEADER_CHECKED_FIELDS(F) F(u8, status) F(u64, round)

/* READ_INDEX: backup -> primary. The backup has received reads at snapshots up to `snapshot`, and
 * asks for a read index, as a follower does in Raft (T11). The reply, READ_INDEX_REPLY, says that
 * every commit which those reads may see is in the log up to `position`. */
#define READ_INDEX_FIELDS(F)       F(u64, snapshot)
#define READ_INDEX_REPLY_FIELDS(F) F(u8, status) F(u64, position)

MESSAGE_STRUCT(append, APPEND_FIELDS)
MESSAGE_STRUCT(confirm, CONFIRM_FIELDS)
MESSAGE_STRUCT(join, JOIN_FIELDS)
MESSAGE_STRUCT(joined, JOINED_FIELDS)
MESSAGE_STRUCT(copy, COPY_FIELDS)
MESSAGE_STRUCT(copied, COPIED_FIELDS)
MESSAGE_STRUCT(check_leader, CHECK_LEADER_FIELDS)
MESSAGE_STRUCT(leader_checked, LEADER_CHECKED_FIELDS)
MESSAGE_STRUCT(read_index, READ_INDEX_FIELDS)
MESSAGE_STRUCT(read_index_reply, READ_INDEX_REPLY_FIELDS)

#endif
