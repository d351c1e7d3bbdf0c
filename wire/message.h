/* wire/message.h: the list of all messages, their common header, and their framing.
 *
 * A connection between two nodes carries a stream of frames. `size` counts the whole frame.
 *
 *     | u32 size | u32 crc32c of the rest | header (64 bytes) | body |
 *
 * Inside one process, a message is passed as a pointer and is never encoded. Its slices then point
 * into the arena of the sender's effects (wire/step.h).
 *
 * docs/internals/adding-a-message.md explains how to add a field or a message.
 */
#ifndef WIRE_MESSAGE_H
#define WIRE_MESSAGE_H

#include "base/limits.h"
#include "base/status.h"
#include "wire/admin.h"
#include "wire/binlog.h"
#include "wire/bucket_move.h"
#include "wire/bucket_transfer.h"
#include "wire/hand_over.h"
#include "wire/lock_report.h"
#include "wire/log_feed.h"
#include "wire/member.h"
#include "wire/meta.h"
#include "wire/replicate.h"
#include "wire/request.h"
#include "wire/shard_to_shard.h"

/* A node refuses every frame of another wire version. Programs that also read a higher format level
 * keep this one, so that they can take part in a rolling upgrade (wire/message_field.h). */
#define WIRE_VERSION FORMAT_LEVEL

/* Each entry is (number on the wire, NAME, name of the struct and of the union member, field list).
 * A number is never reused. The numbers 62, 63 and 85 are retired. */
#define MESSAGE_LIST(M)                                                                            \
    M(1, READ, read, READ_FIELDS)                                                                  \
    M(2, ROWS, rows, ROWS_FIELDS)                                                                  \
    M(3, WRITE, write, WRITE_FIELDS)                                                               \
    M(4, CHANGE, change, CHANGE_FIELDS)                                                            \
    M(5, WRITTEN, written, WRITTEN_FIELDS)                                                         \
    M(6, ROLL_BACK, roll_back, ROLL_BACK_FIELDS)                                                   \
    M(7, COMMIT, commit, COMMIT_FIELDS)                                                            \
    M(8, PREPARE, prepare, PREPARE_FIELDS)                                                         \
    M(9, PREPARED, prepared, PREPARED_FIELDS)                                                      \
    M(10, COMPLETE, complete, COMPLETE_FIELDS)                                                     \
    M(11, ABORT, abort, ABORT_FIELDS)                                                              \
    M(12, DONE, done, DONE_FIELDS)                                                                 \
    M(13, QUERY_OUTCOME, query_outcome, QUERY_OUTCOME_FIELDS)                                      \
    M(14, OUTCOME, outcome, OUTCOME_FIELDS)                                                        \
    M(195, EXPEDITE, expedite, EXPEDITE_FIELDS)                                                    \
    M(15, SNAPSHOT, snapshot, SNAPSHOT_FIELDS)                                                     \
    M(16, SNAPSHOT_REPLY, snapshot_reply, SNAPSHOT_REPLY_FIELDS)                                   \
    M(17, SEQUENCE, sequence, SEQUENCE_FIELDS)                                                     \
    M(18, SEQUENCE_REPLY, sequence_reply, SEQUENCE_REPLY_FIELDS)                                   \
    M(19, LIVE, live, LIVE_FIELDS)                                                                 \
    M(20, LOW_WATERMARK, low_watermark, LOW_WATERMARK_FIELDS)                                      \
    M(21, NAMED_LOCK, named_lock, NAMED_LOCK_FIELDS)                                               \
    M(22, STATISTICS, statistics, STATISTICS_FIELDS)                                               \
    M(23, STATISTICS_REPLY, statistics_reply, STATISTICS_REPLY_FIELDS)                             \
    M(162, BULK, bulk_request, BULK_FIELDS)                                                        \
    M(160, SIZES, sizes, SIZES_FIELDS)                                                             \
    M(161, SIZES_REPLY, sizes_reply, SIZES_REPLY_FIELDS)                                           \
    M(167, QUOTA_USE, quota_use, QUOTA_USE_FIELDS)                                                 \
    M(168, QUOTA_USED, quota_used, QUOTA_USED_FIELDS)                                              \
    M(33, BRANCH_TABLES, branch_tables, BRANCH_TABLES_FIELDS)                                      \
    M(24, BRANCH, branch, BRANCH_FIELDS)                                                           \
    M(25, BRANCHES, branches, BRANCHES_FIELDS)                                                     \
    M(26, BRANCH_LIST, branch_list, BRANCH_LIST_FIELDS)                                            \
    M(27, DECIDE, decide, DECIDE_FIELDS)                                                           \
    M(36, LOCK_WAITS, lock_waits, LOCK_WAITS_FIELDS)                                               \
    M(37, LOCK_WAIT_LIST, lock_wait_list, LOCK_WAIT_LIST_FIELDS)                                   \
    M(39, UNLOCK, unlock, UNLOCK_FIELDS)                                                           \
    M(40, INQUIRE, inquire, INQUIRE_FIELDS)                                                        \
    M(41, INQUIRED, inquired, INQUIRED_FIELDS)                                                     \
    M(42, EDGES, edges, EDGES_FIELDS)                                                              \
    M(43, VICTIM, victim, VICTIM_FIELDS)                                                           \
    M(44, HORIZON, horizon, HORIZON_FIELDS)                                                        \
    M(45, FENCE, fence, FENCE_FIELDS)                                                              \
    M(46, FETCH, fetch, FETCH_FIELDS)                                                              \
    M(47, FENCED, fenced, FENCED_FIELDS)                                                           \
    M(48, AWAIT_REVISION, await_revision, AWAIT_REVISION_FIELDS)                                   \
    M(49, HAS_REVISION, has_revision, HAS_REVISION_FIELDS)                                         \
    M(180, QUERY_RANGE_OWNERS, query_range_owners, QUERY_RANGE_OWNERS_FIELDS)                      \
    M(181, RANGE_OWNERS_ENDED, range_owners_ended, RANGE_OWNERS_ENDED_FIELDS)                      \
    M(245, WARM_KEYS, warm_keys, WARM_KEYS_FIELDS)                                                 \
    M(60, APPEND, append, APPEND_FIELDS)                                                           \
    M(61, CONFIRM, confirm, CONFIRM_FIELDS)                                                        \
    M(64, JOIN, join, JOIN_FIELDS)                                                                 \
    M(65, JOINED, joined, JOINED_FIELDS)                                                           \
    M(66, COPY, copy, COPY_FIELDS)                                                                 \
    M(67, COPIED, copied, COPIED_FIELDS)                                                           \
    M(68, CHECK_LEADER, check_leader, CHECK_LEADER_FIELDS)                                         \
    M(69, LEADER_CHECKED, leader_checked, LEADER_CHECKED_FIELDS)                                   \
    M(70, READ_INDEX, read_index, READ_INDEX_FIELDS)                                               \
    M(71, READ_INDEX_REPLY, read_index_reply, READ_INDEX_REPLY_FIELDS)                             \
    M(72, COMPARE, compare, COMPARE_FIELDS)                                                        \
    M(73, COMPARED, compared, COMPARED_FIELDS)                                                     \
    M(74, DISK_REPORT, disk_report, DISK_REPORT_FIELDS)                                            \
    M(75, DISK_FULL, disk_full, DISK_FULL_FIELDS)                                                  \
    M(158, READ_FAILED, read_failed, READ_FAILED_FIELDS)                                           \
    M(76, COVER, cover, COVER_FIELDS)                                                              \
    M(77, COPY_READ, copy_read, COPY_READ_FIELDS)                                                  \
    M(78, COPY_PIECE, copy_piece, COPY_PIECE_FIELDS)                                               \
    M(205, LOG_FETCH, log_fetch, LOG_FETCH_FIELDS)                                                 \
    M(206, LOG_RECORDS, log_records, LOG_RECORDS_FIELDS)                                           \
    M(207, LOG_COVER, log_cover, LOG_COVER_FIELDS)                                                 \
    M(208, LOG_COVERED, log_covered, LOG_COVERED_FIELDS)                                           \
    M(209, LOG_RELEASE, log_release, LOG_RELEASE_FIELDS)                                           \
    M(150, HAND_OVER, hand_over, HAND_OVER_FIELDS)                                                 \
    M(151, CHECK_SUCCESSOR, check_successor, CHECK_SUCCESSOR_FIELDS)                               \
    M(152, SUCCESSOR_CHECKED, successor_checked, SUCCESSOR_CHECKED_FIELDS)                         \
    M(153, RECALL, recall_requests, RECALL_FIELDS)                                                 \
    M(154, RETURNED, returned, RETURNED_FIELDS)                                                    \
    M(155, RESENT, resent, RESENT_FIELDS)                                                          \
    M(156, RESIGN, resign, RESIGN_FIELDS)                                                          \
    M(157, RESTART, restart, RESTART_FIELDS)                                                       \
    M(188, QUERY_UNDECIDED, query_undecided, QUERY_UNDECIDED_FIELDS)                               \
    M(189, UNDECIDED, undecided, UNDECIDED_FIELDS)                                                 \
    M(170, MOVE_BUCKETS, move_buckets, MOVE_BUCKETS_FIELDS)                                        \
    M(171, QUERY_OWNERSHIP, query_ownership, QUERY_OWNERSHIP_FIELDS)                               \
    M(172, OWNERSHIP, ownership, OWNERSHIP_FIELDS)                                                 \
    M(185, ASSIGN_BUCKETS, assign_buckets, ASSIGN_BUCKETS_FIELDS)                                  \
    M(173, IMPORT, import, IMPORT_FIELDS)                                                          \
    M(174, IMPORTED, imported, IMPORTED_FIELDS)                                                    \
    M(175, CESSION, cession, CESSION_FIELDS)                                                       \
    M(176, QUERY_CESSION, query_cession, CESSION_ROUND_FIELDS)                                     \
    M(177, CESSION_TAKEN, cession_taken, CESSION_ROUND_FIELDS)                                     \
    M(215, BINLOG_LIST, binlog_list, BINLOG_LIST_FIELDS)                                           \
    M(216, BINLOG_LISTED, binlog_listed, BINLOG_LISTED_FIELDS)                                     \
    M(217, BINLOG_LOCATE, binlog_locate, BINLOG_LOCATE_FIELDS)                                     \
    M(218, BINLOG_LOCATED, binlog_located, BINLOG_LOCATED_FIELDS)                                  \
    M(219, BINLOG_READ, binlog_read, BINLOG_READ_FIELDS)                                           \
    M(220, BINLOG_BYTES, binlog_bytes, BINLOG_BYTES_FIELDS)                                        \
    M(221, BINLOG_PURGE, binlog_purge, BINLOG_PURGE_FIELDS)                                        \
    M(222, BINLOG_PURGED, binlog_purged, BINLOG_PURGED_FIELDS)                                     \
    M(223, BINLOG_REPORT, binlog_report, BINLOG_REPORT_FIELDS)                                     \
    M(224, BINLOG_COPY, binlog_copy, BINLOG_COPY_FIELDS)                                           \
    M(225, BINLOG_COPIED, binlog_copied, BINLOG_COPIED_FIELDS)                                     \
    M(236, LOCK_REPORT, lock_report, LOCK_REPORT_FIELDS)                                           \
    M(237, LOCK_REPORTED, lock_reported, LOCK_REPORTED_FIELDS)                                     \
    M(238, DEADLOCK_SIDE, deadlock_side, DEADLOCK_SIDE_FIELDS)                                     \
    M(111, CHALLENGE, challenge, CHALLENGE_FIELDS)                                                 \
    M(80, HELLO, hello, HELLO_FIELDS)                                                              \
    M(81, PEER, peer, PEER_FIELDS)                                                                 \
    M(82, REGISTER, register_node, REGISTER_FIELDS)                                                \
    M(83, REGISTERED, registered, REGISTERED_FIELDS)                                               \
    M(84, CONFIGURATION, configuration, CONFIGURATION_FIELDS)                                      \
    M(86, BEAT, beat, BEAT_FIELDS)                                                                 \
    M(87, SUSPECT, suspect, SUSPECT_FIELDS)                                                        \
    M(88, PROPOSE, propose, PROPOSE_FIELDS)                                                        \
    M(89, DECIDED, decided, DECIDED_FIELDS)                                                        \
    M(90, PEER_QUERY, peer_query, PEER_QUERY_FIELDS)                                               \
    M(91, PEER_ANSWER, peer_answer, PEER_ANSWER_FIELDS)                                            \
    M(92, KEEPALIVE, keepalive, KEEPALIVE_FIELDS)                                                  \
    M(93, UNREACHED, unreached, UNREACHED_FIELDS)                                                  \
    M(130, ADMIN, admin, ADMIN_FIELDS)                                                             \
    M(131, ADMIN_REPLY, admin_reply, ADMIN_REPLY_FIELDS)                                           \
    M(94, POLL, leader_poll, POLL_FIELDS)                                                          \
    M(95, POLLED, polled, POLLED_FIELDS)                                                           \
    M(100, DDL, ddl, DDL_FIELDS)                                                                   \
    M(101, DDL_DONE, ddl_done, DDL_DONE_FIELDS)                                                    \
    M(107, DICTIONARY_USE, dictionary_use, DICTIONARY_USE_FIELDS)                                  \
    M(108, DICTIONARY_USED, dictionary_used, DICTIONARY_USED_FIELDS)                               \
    M(120, DICTIONARY_WRITE, dictionary_write, DICTIONARY_WRITE_FIELDS)                            \
    M(121, DICTIONARY_READ, dictionary_read, DICTIONARY_READ_FIELDS)                               \
    M(122, DICTIONARY_ROWS, dictionary_rows, DICTIONARY_ROWS_FIELDS)                               \
    M(102, SCHEMA, put_schema, SCHEMA_FIELDS)                                                      \
    M(103, DICTIONARY, dictionary, DICTIONARY_FIELDS)                                              \
    M(104, LEARNED, learned, LEARNED_FIELDS)                                                       \
    M(105, STATUS_REQUEST, status_request, STATUS_REQUEST_FIELDS)                                  \
    M(106, STATUS_REPLY, status_reply, STATUS_REPLY_FIELDS)                                        \
    M(109, DICTIONARY_NEXT, dictionary_next, DICTIONARY_NEXT_FIELDS)

#define MESSAGE_ENUM(number, NAME, name, FIELDS) MESSAGE_##NAME = (number),
enum message_kind { MESSAGE_LIST(MESSAGE_ENUM) };
#undef MESSAGE_ENUM

/* The header of every message. A message leaves the fields that it does not need at 0.
 *
 *     kind, wire_version    These come first, and keep their place in every wire version.
 *     shard                 The addressed shard, or 0 for the node itself.
 *     term, config_version  The state of `shard` as the sender knows it (R2).
 *     map_version           The ownership version of `shard` that a request assumes (E3).
 *     schema_version        The version of the table definition that the sender planned with.
 *     request_id            Chosen by the requester and echoed in the reply. 0 if none is wanted.
 *     timestamp_seen        The largest timestamp that the sender has seen or revealed (T4).
 *     fence                 The count of failovers that the sender knows of (T9).
 *     caller_checks_leader  The requester itself asks the backups to confirm the term (T10).
 *     busy_percent          In a shard's reply, the recent load of its node (T11).
 *     order                 An enum request_order, for a request during a hand-over (E2).
 *     background            In a request, 1 if it is background work. In a shard's reply, the
 *                           milliseconds for which such work should pause (base/pacer.h).
 *     controller_epoch      The epoch of the sender, if it is the leading controller (N3).
 */
#define HEADER_FIELDS(F)                                                                           \
    F(u8, kind)                                                                                    \
    F(u8, wire_version)                                                                            \
    F(u16, shard)                                                                                  \
    F(u16, from_node)                                                                              \
    F(u16, to_node)                                                                                \
    F(u32, from_incarnation)                                                                       \
    F(u32, to_incarnation)                                                                         \
    F(u32, term)                                                                                   \
    F(u32, config_version)                                                                         \
    F(u32, map_version)                                                                            \
    F(u32, schema_version)                                                                         \
    F(u64, request_id)                                                                             \
    F(u64, timestamp_seen)                                                                         \
    F(u64, fence)                                                                                  \
    F(u8, caller_checks_leader)                                                                    \
    F(u8, busy_percent) F(u8, order) F(u8, background) F(u32, controller_epoch)
MESSAGE_STRUCT(message_header, HEADER_FIELDS)

#define MESSAGE_HEADER_BYTES 64
#define MESSAGE_FRAME_BYTES  8

#define MESSAGE_UNION(number, NAME, name, FIELDS) struct name name;
struct message {
    struct message_header header;
    union {
        MESSAGE_LIST(MESSAGE_UNION)
    };
};
#undef MESSAGE_UNION

/* Returns the size of the message's whole frame in bytes. */
size_t message_size(const struct message *message);
/* Writes a frame of message_size() bytes. The frame must fit into the writer and must not exceed
 * MESSAGE_BYTES_MAX. */
void message_encode(struct writer *writer, const struct message *message);
/* Sets *size_out to the size of the frame at the start of `stream`, or to 0 if fewer than 4 bytes
 * have arrived. Returns TOO_LARGE or CORRUPT for an impossible size, and the caller must then close
 * the connection. */
MUST_USE enum status message_frame(struct slice stream, size_t *size_out);
/* Decodes one whole frame. The slices in *message_out point into `frame`. Returns CORRUPT for a bad
 * checksum, another wire version or missing bytes. Returns UNSUPPORTED for an unknown kind or extra
 * bytes, which a higher format level may have added. The values of the fields are not validated, so
 * the receiver must check them. */
MUST_USE enum status message_decode(struct slice frame, struct message *message_out);
/* Returns whether no node waits for the message, so that a driver may keep it until it sends the
 * next one to the same node (X19). */
static inline bool message_can_wait(const struct message *message) {
    return message->header.kind == MESSAGE_WRITE && message->write.is_deferred;
}
/* Returns the field `waits` of a reply, or NULL if its kind has none. */
static inline struct slice *message_waits(struct message *message) {
    switch (message->header.kind) {
    case MESSAGE_ROWS: return &message->rows.waits;
    case MESSAGE_WRITTEN: return &message->written.waits;
    case MESSAGE_PREPARED: return &message->prepared.waits;
    case MESSAGE_DONE: return &message->done.waits;
    default: return NULL;
    }
}
/* Returns the lowest format level that has all fields which the message uses. */
uint8_t message_level(const struct message *message);
/* Appends the message as one line of text, for example "STATISTICS 201 -> 11 shard 2 term 5.1 id 7:
 * table_id=9". */
void message_print(struct buffer *buffer, const struct message *message);
/* Returns the name of a message kind, such as "READ", or "?" for an unknown number. */
const char *message_name(uint8_t kind);
/* Returns a deep copy in `arena`, for a receiver that keeps a message beyond the current step. */
struct message *message_copy(struct arena *arena, const struct message *message);

#endif
