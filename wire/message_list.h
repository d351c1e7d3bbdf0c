/* wire/message_list.h: the list of all messages, grouped by their receivers.
 *
 * Each message has one entry, M(number, NAME, name, REPLY, handler). The codec, the dispatch, the
 * refusals and the matching of replies are all generated from it.
 *
 *     number   The kind on the wire. It is never reused, and 62, 63 and 85 are retired.
 *     NAME     The kind is MESSAGE_NAME, and its field list is NAME_FIELDS.
 *     name     The tag of the body's struct, and its member in struct message.
 *     REPLY    The reply that the sender waits for. It is NONE if the sender needs no reply or
 *              repeats the message on a timer, and a shard then sends no refusal.
 *     handler  The receiver's function. Only the receiver expands this column.
 *
 * The last group has fewer columns. Every macro that reads an entry ends with `...`, so a
 * group can get a further column without a change to them.
 *
 * docs/internals/adding-a-message.md explains how to add a field or a message.
 */
#ifndef WIRE_MESSAGE_LIST_H
#define WIRE_MESSAGE_LIST_H

/* Only a shard's primary serves these, after shard_on_request has checked their term. */
#define PRIMARY_MESSAGES(M)                                                                        \
    M(1, READ, read, ROWS, participant_on_request)                                                 \
    M(3, WRITE, write, WRITTEN, participant_on_request)                                            \
    M(4, CHANGE, change, WRITTEN, participant_on_request)                                          \
    M(6, ROLL_BACK, roll_back, DONE, participant_on_request)                                       \
    M(7, COMMIT, commit, DONE, participant_on_request)                                             \
    M(8, PREPARE, prepare, PREPARED, participant_on_request)                                       \
    M(10, COMPLETE, complete, DONE, participant_on_request)                                        \
    M(11, ABORT, abort, DONE, participant_on_request)                                              \
    M(13, QUERY_OUTCOME, query_outcome, OUTCOME, orphan_resolver_on_query_outcome)                 \
    M(20, LOW_WATERMARK, low_watermark, DONE, shard_on_low_watermark)                              \
    M(22, STATISTICS, statistics, STATISTICS_REPLY, shard_on_statistics)                           \
    M(162, BULK, bulk_request, DONE, bulk_on_request)                                              \
    M(160, SIZES, sizes, SIZES_REPLY, table_sizes_on_request)                                      \
    M(167, QUOTA_USE, quota_use, QUOTA_USED, table_sizes_on_quota_use)                             \
    M(33, BRANCH_TABLES, branch_tables, BRANCH_LIST, branch_on_tables)                             \
    M(24, BRANCH, branch, DONE, participant_on_request)                                            \
    M(25, BRANCHES, branches, BRANCH_LIST, branch_on_list)                                         \
    M(27, DECIDE, decide, DONE, branch_on_decide)                                                  \
    M(36, LOCK_WAITS, lock_waits, LOCK_WAIT_LIST, wait_list_on_request)                            \
    M(39, UNLOCK, unlock, DONE, participant_on_request)                                            \
    M(196, RECLAIM, reclaim, DONE, participant_on_request)                                         \
    M(40, INQUIRE, inquire, NONE, shard_on_inquire)                                                \
    M(70, READ_INDEX, read_index, READ_INDEX_REPLY, follower_read_on_read_index)                   \
    M(207, LOG_COVER, log_cover, LOG_COVERED, feed_on_cover)                                       \
    M(188, QUERY_UNDECIDED, query_undecided, NONE, retirement_on_query)                            \
    M(236, LOCK_REPORT, lock_report, LOCK_REPORTED, lock_report_on_request)                        \
    M(120, DICTIONARY_WRITE, dictionary_write, DONE, shard_dictionary_on_write)                    \
    M(121, DICTIONARY_READ, dictionary_read, DICTIONARY_ROWS, shard_dictionary_on_read)            \
    M(102, SCHEMA, put_schema, DONE, shard_on_schema)

/* Only the primary of the system shard serves these. */
#define SYSTEM_SHARD_MESSAGES(M)                                                                   \
    M(15, SNAPSHOT, snapshot, SNAPSHOT_REPLY, clock_on_request)                                    \
    M(17, SEQUENCE, sequence, SEQUENCE_REPLY, sequence_on_draw)                                    \
    M(19, LIVE, live, DONE, horizon_on_live)                                                       \
    M(21, NAMED_LOCK, named_lock, DONE, named_lock_on_request)                                     \
    M(110, PAST_REQUEST, past_request, PAST_REPLY, past_on_request)                                \
    M(113, PAST_TRIM, past_trim, NONE, past_on_trim)                                               \
    M(42, EDGES, edges, NONE, system_on_edges)                                                     \
    M(45, FENCE, fence, NONE, clock_on_request)                                                    \
    M(46, FETCH, fetch, NONE, clock_on_request)

/* A shard's replica receives these in any role, so their handlers check the role and the term. */
#define REPLICA_MESSAGES(M)                                                                        \
    M(195, EXPEDITE, expedite, NONE, shard_on_expedite)                                            \
    M(197, RECLAIMED, reclaimed, NONE, shard_on_reclaimed)                                         \
    M(41, INQUIRED, inquired, NONE, shard_on_inquired)                                             \
    M(43, VICTIM, victim, NONE, wait_report_on_victim)                                             \
    M(47, FENCED, fenced, NONE, shard_on_fenced)                                                   \
    M(48, AWAIT_REVISION, await_revision, NONE, system_on_await_revision)                          \
    M(49, HAS_REVISION, has_revision, NONE, shard_on_has_revision)                                 \
    M(180, QUERY_RANGE_OWNERS, query_range_owners, NONE, inherited_range_on_query)                 \
    M(181, RANGE_OWNERS_ENDED, range_owners_ended, NONE, inherited_range_on_ended)                 \
    M(245, WARM_KEYS, warm_keys, NONE, shard_on_warm_keys)                                         \
    M(60, APPEND, append, NONE, shard_on_primary)                                                  \
    M(61, CONFIRM, confirm, NONE, shard_on_confirm)                                                \
    M(64, JOIN, join, NONE, replica_on_join)                                                       \
    M(65, JOINED, joined, NONE, shard_on_primary)                                                  \
    M(66, COPY, copy, NONE, copy_fetch_on_part)                                                    \
    M(67, COPIED, copied, NONE, replica_on_copied)                                                 \
    M(68, CHECK_LEADER, check_leader, LEADER_CHECKED, leader_check_on_request)                     \
    M(71, READ_INDEX_REPLY, read_index_reply, NONE, follower_read_on_read_index_reply)             \
    M(50, LOAN, loan, NONE, loan_on_request)                                                       \
    M(51, LOAN_GRANTED, loan_granted, NONE, loan_on_grant)                                         \
    M(52, KEY_SAMPLED, key_sampled, NONE, hot_keys_on_sample)                                      \
    M(72, COMPARE, compare, NONE, compare_on_compare)                                              \
    M(73, COMPARED, compared, NONE, compare_on_compared)                                           \
    M(76, COVER, cover, DONE, follower_read_on_cover)                                              \
    M(77, COPY_READ, copy_read, NONE, replica_on_copy_read)                                        \
    M(78, COPY_PIECE, copy_piece, NONE, copy_fetch_on_piece)                                       \
    M(246, REPAIR_READ, repair_read, NONE, range_repair_on_read)                                   \
    M(247, REPAIR_ROWS, repair_rows, NONE, range_repair_on_rows)                                   \
    M(205, LOG_FETCH, log_fetch, LOG_RECORDS, feed_on_fetch)                                       \
    M(150, HAND_OVER, hand_over, NONE, hand_over_on_message)                                       \
    M(151, CHECK_SUCCESSOR, check_successor, NONE, hand_over_on_message)                           \
    M(152, SUCCESSOR_CHECKED, successor_checked, NONE, hand_over_on_message)                       \
    M(153, RECALL, recall_requests, DONE, hand_over_on_message)                                    \
    M(155, RESENT, resent, NONE, hand_over_on_message)                                             \
    M(156, RESIGN, resign, NONE, replica_on_resign)                                                \
    M(189, UNDECIDED, undecided, NONE, retirement_on_undecided)                                    \
    M(170, MOVE_BUCKETS, move_buckets, NONE, move_on_message)                                      \
    M(171, QUERY_OWNERSHIP, query_ownership, NONE, move_on_message)                                \
    M(185, ASSIGN_BUCKETS, assign_buckets, NONE, move_on_message)                                  \
    M(173, IMPORT, import, NONE, move_on_message)                                                  \
    M(174, IMPORTED, imported, NONE, move_on_message)                                              \
    M(175, CESSION, cession, NONE, move_on_message)                                                \
    M(176, QUERY_CESSION, query_cession, NONE, move_on_message)                                    \
    M(177, CESSION_TAKEN, cession_taken, NONE, move_on_message)                                    \
    M(89, DECIDED, decided, NONE, hand_over_on_message)

/* Only the leading controller serves these. */
#define CONTROLLER_MESSAGES(M)                                                                     \
    M(172, OWNERSHIP, ownership, NONE, bucket_map_on_report)                                       \
    M(223, BINLOG_REPORT, binlog_report, NONE, binlog_on_report)                                   \
    M(82, REGISTER, register_node, NONE, inbox_add)                                                \
    M(88, PROPOSE, propose, NONE, inbox_add)                                                       \
    M(93, UNREACHED, unreached, NONE, reachability_on_report)                                      \
    M(100, DDL, ddl, DDL_DONE, dictionary_on_ddl)                                                  \
    M(107, DICTIONARY_USE, dictionary_use, DICTIONARY_USED, on_dictionary_use)                     \
    M(114, PAST_RELEASE, past_release, NONE, drop_on_release)                                      \
    M(104, LEARNED, learned, NONE, dictionary_on_learned)                                          \
    M(109, DICTIONARY_NEXT, dictionary_next, NONE, dictionary_on_next)

/* A storage node itself serves these. Nodes of the other kinds answer STATUS_REQUEST too. */
#define STORAGE_NODE_MESSAGES(M)                                                                   \
    M(74, DISK_REPORT, disk_report, NONE, disk_watch_on_report)                                    \
    M(105, STATUS_REQUEST, status_request, STATUS_REPLY, agent_on_status_request)

/* A stream node serves these. Each has the field `generation`. */
#define STREAM_NODE_MESSAGES(M)                                                                    \
    M(215, BINLOG_LIST, binlog_list, BINLOG_LISTED, list_attempt)                                  \
    M(217, BINLOG_LOCATE, binlog_locate, BINLOG_LOCATED, locate_attempt)                           \
    M(219, BINLOG_READ, binlog_read, BINLOG_BYTES, read_attempt)                                   \
    M(221, BINLOG_PURGE, binlog_purge, BINLOG_PURGED, purge_attempt)                               \
    M(224, BINLOG_COPY, binlog_copy, BINLOG_COPIED, copy_attempt)

/* A SQL daemon serves these, if they are addressed to its present incarnation. */
#define SQL_NODE_MESSAGES(M)                                                                       \
    M(90, PEER_QUERY, peer_query, PEER_ANSWER, sql_peer_on_query)                                  \
    M(154, RETURNED, returned, NONE, recall_on_returned)                                           \
    M(238, DEADLOCK_SIDE, deadlock_side, NONE, lock_report_on_deadlock_side)

/* These are the replies to RPCs, and the messages that nodes or drivers dispatch by hand. */
#define OTHER_MESSAGES(M)                                                                          \
    M(112, PAST_REPLY, past_reply)                                                                 \
    M(2, ROWS, rows)                                                                               \
    M(5, WRITTEN, written)                                                                         \
    M(9, PREPARED, prepared)                                                                       \
    M(12, DONE, done)                                                                              \
    M(14, OUTCOME, outcome)                                                                        \
    M(16, SNAPSHOT_REPLY, snapshot_reply)                                                          \
    M(18, SEQUENCE_REPLY, sequence_reply)                                                          \
    M(23, STATISTICS_REPLY, statistics_reply)                                                      \
    M(161, SIZES_REPLY, sizes_reply)                                                               \
    M(168, QUOTA_USED, quota_used)                                                                 \
    M(26, BRANCH_LIST, branch_list)                                                                \
    M(37, LOCK_WAIT_LIST, lock_wait_list)                                                          \
    M(44, HORIZON, horizon)                                                                        \
    M(69, LEADER_CHECKED, leader_checked)                                                          \
    M(75, DISK_FULL, disk_full)                                                                    \
    M(158, READ_FAILED, read_failed)                                                               \
    M(206, LOG_RECORDS, log_records)                                                               \
    M(208, LOG_COVERED, log_covered)                                                               \
    M(209, LOG_RELEASE, log_release)                                                               \
    M(157, RESTART, restart)                                                                       \
    M(216, BINLOG_LISTED, binlog_listed)                                                           \
    M(218, BINLOG_LOCATED, binlog_located)                                                         \
    M(220, BINLOG_BYTES, binlog_bytes)                                                             \
    M(222, BINLOG_PURGED, binlog_purged)                                                           \
    M(225, BINLOG_COPIED, binlog_copied)                                                           \
    M(237, LOCK_REPORTED, lock_reported)                                                           \
    M(111, CHALLENGE, challenge)                                                                   \
    M(80, HELLO, hello)                                                                            \
    M(81, PEER, peer)                                                                              \
    M(83, REGISTERED, registered)                                                                  \
    M(84, CONFIGURATION, configuration)                                                            \
    M(86, BEAT, beat)                                                                              \
    M(87, SUSPECT, suspect)                                                                        \
    M(91, PEER_ANSWER, peer_answer)                                                                \
    M(92, KEEPALIVE, keepalive)                                                                    \
    M(130, ADMIN, admin)                                                                           \
    M(131, ADMIN_REPLY, admin_reply)                                                               \
    M(94, POLL, leader_poll)                                                                       \
    M(95, POLLED, polled)                                                                          \
    M(101, DDL_DONE, ddl_done)                                                                     \
    M(108, DICTIONARY_USED, dictionary_used)                                                       \
    M(122, DICTIONARY_ROWS, dictionary_rows)                                                       \
    M(103, DICTIONARY, dictionary)                                                                 \
    M(106, STATUS_REPLY, status_reply)

#define SHARD_MESSAGES(M) PRIMARY_MESSAGES(M) SYSTEM_SHARD_MESSAGES(M) REPLICA_MESSAGES(M)
#define NODE_MESSAGES(M)  STORAGE_NODE_MESSAGES(M) STREAM_NODE_MESSAGES(M) SQL_NODE_MESSAGES(M)
#define REQUEST_LIST(M)   SHARD_MESSAGES(M) CONTROLLER_MESSAGES(M) NODE_MESSAGES(M)
#define MESSAGE_LIST(M)   REQUEST_LIST(M) OTHER_MESSAGES(M)

#endif
