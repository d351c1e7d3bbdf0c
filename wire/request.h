/* wire/request.h: the requests that a SQL daemon sends to shards, and their replies.
 *
 * A request names its transaction by the SQL daemon's incarnation and a txn_number. Only a
 * non-locking read may have the txn_number 0, which means no transaction. These fields recur:
 *
 *     request_number    Counts the transaction's requests to this shard, from 1 and without gaps,
 *                       so that the shard detects lost and repeated requests (X2). A non-locking
 *                       READ is not counted. It carries the number of the last counted request.
 *     statement_number  Orders the transaction's statements, so that ROLL_BACK can undo some (X9).
 *     settled_from      No rollback and no read separates the statements from this number to before
 *     settled_below     that one, so the shard may drop their overwritten versions (X9).
 *     weight            The work that the transaction has done in all shards. The lightest
 *                       transaction in a deadlock is the victim (X10).
 *     lock_round        If it is not 0, the request takes tentative locks and does not wait for a
 *                       running transaction. UNLOCK can release all locks of the latest round. A
 *                       request of another round, or of none, makes them final (X15).
 *
 * A request may wait in the shard for a lock, a prepared row or the disk. It gets exactly one
 * reply, unless the connection closes. A reply carries a status (base/status.h), and its header
 * carries the largest timestamp that it reveals. In a request, that header field is a lower bound
 * of the commit timestamp (T4).
 *
 * A shard may stop a request early, when it has done one step's work or has found some rows before
 * a lock or a prepared row. The reply then sets `more` and `resume`, and the SQL daemon continues
 * from there with a new request. WRITE and CHANGE with COMMIT_AFTER commit only in the reply whose
 * `more` is 0. A read of the newest versions without a transaction must be atomic, so the shard
 * refuses it with TOO_LARGE if it needs several steps, and the SQL daemon repeats it at a snapshot
 * (T8).
 *
 * The fields `buckets` and `owners` matter once buckets have moved (wire/bucket_move.h).
 *
 * wire/pack.h encodes the lists of points, ranges, rows and write operations. A point is a key in
 * the memcmp-comparable form of row/format/key.h, and a row has the format of row/format/row.h.
 */
#ifndef WIRE_REQUEST_H
#define WIRE_REQUEST_H

#include "base/format_level.h"
#include "wire/message_field.h"
#include "wire/request_mode.h"

/* The struct expiry_filter of a READ or CHANGE (row/table/expiry.h). The shard treats a row that
 * this filter rejects as absent, before it runs the program (X17). */
#define EXPIRY_FIELDS(F)                                                                           \
    F(u8, expiry_kind)                                                                             \
    F(u16, expiry_column) F(u64, expiry_threshold)

/* The reply to a locking READ, a WRITE or a CHANGE has these fields if cache_bytes_max is not 0:
 *
 *     locked_rows         About cache_bytes_max of the keys that the request has locked, with their
 *                         rows (struct pack_locked_row), for the SQL daemon to cache (X18). It is
 *                         empty for a WRITE, whose sender knows the rows.
 *     deferred_bytes_max  How much the transaction may write to this shard without a reply (X19).
 */
#define CACHE_REQUEST_FIELDS(F) F(u32, cache_bytes_max)
#define CACHE_REPLY_FIELDS(F)   F(bytes, locked_rows) F(u32, deferred_bytes_max)
#define LOCKED_ROW_BYTES_MAX    8192u
#define LOCKED_ROWS_BYTES_MAX   262144u

/* The reply to a request that has waited in the shard tells for what and how long. Each entry of
 * `waits` is a u8 enum listed_wait_kind and a varint of microseconds, and the kinds ascend. */
#define WAITS_FIELD(F) F(bytes, waits)

/* The reply to a counted request with ORDER_CLAIMED has a report (wire/reclaim.h). */
#define CLAIM_FIELD(F) F(bytes, claim, FORMAT_LEVEL_0_12)

/* In the reply to a READ or CHANGE, `examined` is the number of rows that the scan has looked
 * at. */
#define EXAMINED_FIELD(F) F(u32, examined)

/* A request that locks or writes names a hash of the account that pays for its memory (M5). */
#define ACCOUNT_FIELDS(F) F(u64, account, FORMAT_LEVEL_0_10)

/* READ: SQL daemon -> primary. It reads the rows at a list of keys or key ranges of one index.
 *
 *     snapshot    0 reads the newest committed versions (T8). A locking read always does that.
 *     index_id    0 is the primary key. Its points use the hash index, its ranges the ordered one.
 *     program     A filter, projection or aggregate that the shard runs (row/program/program.h).
 *                 If it is empty, the shard returns all columns of all rows.
 *     joins       Joins that run before the program's aggregates or top-n, or empty (K5). They are
 *                 encoded as in row/program/pushed_join.h.
 *     row_limit   The most rows to return. 0 means no limit.
 *     byte_limit  Bounds the size of one reply, not of the whole scan.
 *     resume      The cursor from the previous reply, or empty in the first request.
 *     until       The cursor at which the scan ends, or empty.
 * wait_policy With READ_AT_BACKUP, WAIT_NOWAIT makes the backup refuse the read instead of waiting
 *                 until it has applied its log (T16).
 *     may_yield   If it is 1, the sender needs all rows. A snapshot read then goes on for many
 *                 steps, until its reply is full (T13).
 *     omits_lost  If it is 1, a scan omits the rows that no replica can read (R17).
 *     bundle      Further reads without locks, which share the request (wire/bundle.h).
 *     prefix_parts, suffixes
 *                 If prefix_parts is not 0, a read without locks is a skip scan. The shard may omit
 *                 an entry unless its bytes after that many key parts lie in one of `suffixes`,
 *                 which are ascending half-open ranges. READ_ONE_OF_EACH then asks for one row of
 *                 each such range under each prefix (storage/txn/participant_skip.c).
 *     is_past     If it is 1, the snapshot is a restore point, which only the files have (H3).
 *     changed_at, changed_position
 *                 If changed_at is not 0, a scan of the past's primary key returns only the rows
 *                 that the commit with this timestamp and log position has written (H4).
 *
 * A cursor is | u32 index into positions | index entry |. It lies just after that entry, or before
 * the position if the entry is empty.
 */
#define READ_FIELDS(F)                                                                             \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number)                                                                         \
    F(u32, statement_number)                                                                       \
    F(u64, snapshot)                                                                               \
    F(u8, is_dirty) /* 1 for READ UNCOMMITTED */                                                   \
    F(u32, weight)                                                                                 \
    F(u32, table_id)                                                                               \
    F(u16, index_id)                                                                               \
    F(u8, lock_mode)                                                                               \
    F(u8, wait_policy)                                                                             \
    F(u32, lock_wait_ms)                                                                           \
    F(u8, flags)                                                                                   \
    F(u8, position_kind)                                                                           \
    F(u32, row_limit)                                                                              \
    F(u32, byte_limit)                                                                             \
    F(u8, lock_flags)                                                                              \
    F(u8, may_yield)                                                                               \
    F(u32, lock_round)                                                                             \
    F(bytes, program)                                                                              \
    F(bytes, parameters)                                                                           \
    F(bytes, joins)                                                                                \
    F(bytes, positions)                                                                            \
    F(bytes, resume)                                                                               \
    F(bytes, until)                                                                                \
    F(bytes, buckets)                                                                              \
    EXPIRY_FIELDS(F)                                                                               \
    CACHE_REQUEST_FIELDS(F)                                                                        \
    F(u8, omits_lost, FORMAT_LEVEL_0_10)                                                           \
    ACCOUNT_FIELDS(F)                                                                              \
    F(bytes, bundle, FORMAT_LEVEL_0_10)                                                            \
    F(u8, prefix_parts, FORMAT_LEVEL_0_11)                                                         \
    F(bytes, suffixes, FORMAT_LEVEL_0_11)                                                          \
    F(u8, is_past, FORMAT_LEVEL_0_12)                                                              \
    F(u64, changed_at, FORMAT_LEVEL_0_12) F(u64, changed_position, FORMAT_LEVEL_0_12)

enum rows_more {
    ROWS_MORE_NONE = 0,
    ROWS_MORE_FULL = 1, /* The reply is full, or the request has done enough work. */
    /* The next row belongs to a prepared transaction whose outcome is not known yet. */
    ROWS_MORE_OUTCOME = 2,
    /* A request that must not wait has met a locked row. That is a dry run (READ_PROBE), or a
     * request whose lock_round is not 0. `resume` lies just after that row. */
    ROWS_MORE_LOCKED = 3,
    /* A semi-consistent read met a locked row, and resume lies just after it. The last row of the
     * reply is the locked row's last committed version. */
    ROWS_MORE_LOCKED_ROW = 4,
    ROWS_MORE_DISK = 5, /* The shard is loading the next row. The result may still be small. */
};

/* ROWS: the reply to READ. If `more` (enum rows_more) is not 0, the SQL daemon continues with a
 * READ that carries `resume`. error_detail qualifies the status, for example with the column of an
 * OUT_OF_RANGE. has_stubs says that some rows are stubs, which are long rows without their long
 * values (row/format/stub.h). The SQL daemon must complete those and run the program on them
 * itself. In the reply to a locking READ, expiry_min is the lowest value of the expiry column among
 * the rows that have passed the filter and will expire, or 0 (X17). join_examined has a u32
 * for each of the request's joins, which counts the rows that it has read from an index. */
#define ROWS_FIELDS(F)                                                                             \
    F(u8, status)                                                                                  \
    F(u32, error_detail)                                                                           \
    F(u8, more)                                                                                    \
    F(u8, has_stubs)                                                                               \
    F(u32, row_count)                                                                              \
    F(bytes, rows)                                                                                 \
    F(bytes, resume)                                                                               \
    F(bytes, owners)                                                                               \
    F(bytes, join_examined)                                                                        \
    CACHE_REPLY_FIELDS(F) EXAMINED_FIELD(F) WAITS_FIELD(F) F(u64, expiry_min) CLAIM_FIELD(F)

enum commit_mode {
    COMMIT_NO = 0,
    /* The request also commits its single-shard transaction. The reply is sent once the commit
     * record is confirmed. */
    COMMIT_AFTER = 1,
    /* The other modes are for a transaction whose WRITE requests all have these modes, and are sent
     * at once (X24). READ requests may precede them. This request is not the shard's last, and gets
     * no reply. */
    COMMIT_FOLLOWS = 2,
    /* The request is the shard's last, and `carried` is the encoded body of a COMMIT or a PREPARE.
     * The shard runs that if all of the transaction's requests have succeeded. The reply, also a
     * refusal, is that of a COMMIT or a PREPARE. */
    COMMIT_BY_COMMIT = 3,
    COMMIT_BY_PREPARE = 4,
};

#define SETTLED_FIELDS(F)                                                                          \
    F(u32, settled_from, FORMAT_LEVEL_0_11) F(u32, settled_below, FORMAT_LEVEL_0_11)

/* WRITE: SQL daemon -> primary. The shard takes exclusive locks and applies the operations in
 * order, either all or none of them.
 *
 * A long row is written as a stub (row/format/stub.h), and later requests insert its parts. When a
 * stub is replaced or deleted, the shard deletes its parts too.
 *
 * With is_deferred, the transaction already holds the exclusive locks. The request gets no reply,
 * and the shard aborts the transaction if it cannot apply the request (X19).
 *
 * With `restates`, the updates only add the values of VIRTUAL columns that their rows lack. The
 * binlog then gets the new rows as before-images (S3a).
 */
#define WRITE_FIELDS(F)                                                                            \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number)                                                                         \
    F(u32, statement_number)                                                                       \
    F(u32, weight)                                                                                 \
    F(u32, table_id)                                                                               \
    F(u8, wait_policy)                                                                             \
    F(u32, lock_wait_ms)                                                                           \
    F(u32, lock_round)                                                                             \
    F(u8, commit_mode)                                                                             \
    F(u32, op_count)                                                                               \
    F(bytes, ops)                                                                                  \
    F(u8, is_deferred)                                                                             \
    F(u8, restates)                                                                                \
    F(u8, upsert_mode)                                                                             \
    F(bytes, carried)                                                                              \
    CACHE_REQUEST_FIELDS(F) ACCOUNT_FIELDS(F) F(u8, resend, FORMAT_LEVEL_0_10) SETTLED_FIELDS(F)

/* Whether a WRITE that has to wait may lose its operations (M3). */
enum write_resend {
    RESEND_NEVER = 0,
    RESEND_ALLOWED = 1,
    RESEND_INVITED = 2, /* It may, but the shard has asked for this repetition. */
    RESEND_DROPPED = 3, /* It has lost them. A hand-over passes it on in this form. */
};

/* CHANGE: SQL daemon -> primary. It is an UPDATE or DELETE that is pushed down to the shard. The
 * shard locks the rows at the positions exclusively, and updates or deletes those that pass the
 * program's filter. The assignments never touch the primary key, the partition key or a column of a
 * unique index, because those changes may involve other shards. The reply is UNSUPPORTED if the
 * program needs a long value that is stored outside its row. If risky_rows is not 0, a request that
 * changes at least so many rows does not commit (H4). */
#define CHANGE_FIELDS(F)                                                                           \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number)                                                                         \
    F(u32, statement_number)                                                                       \
    F(u32, weight)                                                                                 \
    F(u32, table_id)                                                                               \
    F(u16, index_id)                                                                               \
    F(u8, change_kind)                                                                             \
    F(u8, wait_policy)                                                                             \
    F(u32, lock_wait_ms)                                                                           \
    F(u8, flags)                                                                                   \
    F(u8, commit_mode)                                                                             \
    F(u8, position_kind)                                                                           \
    F(u32, row_limit)                                                                              \
    F(u32, lock_round)                                                                             \
    F(bytes, program)                                                                              \
    F(bytes, parameters)                                                                           \
    F(bytes, positions)                                                                            \
    F(bytes, resume)                                                                               \
    F(bytes, buckets)                                                                              \
    EXPIRY_FIELDS(F)                                                                               \
    CACHE_REQUEST_FIELDS(F)                                                                        \
    ACCOUNT_FIELDS(F) SETTLED_FIELDS(F) F(u32, risky_rows, FORMAT_LEVEL_0_12)

/* WRITTEN: the reply to WRITE and CHANGE. A refused request leaves no change. error_detail is the
 * index of the failed operation for WRITE, and the assigned column for CHANGE. `timestamp` is the
 * commit timestamp if the request had COMMIT_AFTER. met_range tells which kind of range lock, if
 * any, the refused operation has met (X12). After an upsert, `matched` counts the operations that
 * have found a row, and `changed` those of them that have changed it. */
#define WRITTEN_FIELDS(F)                                                                          \
    F(u8, status)                                                                                  \
    F(u32, error_detail)                                                                           \
    F(u8, met_range)                                                                               \
    F(u32, matched)                                                                                \
    F(u32, changed)                                                                                \
    F(u8, more)                                                                                    \
    F(u64, timestamp)                                                                              \
    F(bytes, resume)                                                                               \
    F(bytes, owners) CACHE_REPLY_FIELDS(F) EXAMINED_FIELD(F) WAITS_FIELD(F) CLAIM_FIELD(F)

/* ROLL_BACK: undoes all statements of the transaction from statement_number on. As in InnoDB, their
 * locks stay. Requests of the transaction that still wait in the shard end with CANCELLED, so that
 * a killed statement stops waiting for its lock. The reply is DONE.
 *
 * With the txn_number 0, it only withdraws the READ without locks that has the same request id,
 * also at a backup. */
#define ROLL_BACK_FIELDS(F)                                                                        \
    F(u32, incarnation) F(u64, txn_number) F(u32, request_number) F(u32, statement_number)

/* UNLOCK: releases locks before the transaction ends (X15). lock_round is the number with which
 * earlier requests tagged the locks that they took without waiting. The message has three forms:
 *
 *   - Without a table_id, it releases all locks that are tagged with lock_round. The writes under
 *     those locks must be undone already.
 *   - With a table_id, it releases the row locks listed in key_hashes (packed u64), and counts as a
 *     request of lock_round. A lock stays if the transaction has requested it more than once.
 *   - With a request id, it releases nothing. Its reply, DONE, confirms that the shard has run the
 *     transaction's first request_number requests.
 *
 * The first two forms get a request number but no reply. The shard detects a lost one by the gap in
 * the request numbers (X2). With ORDER_CLAIMED they get a DONE, which only brings the report.
 */
#define UNLOCK_FIELDS(F)                                                                           \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number) F(u32, lock_round) F(u32, table_id) F(bytes, key_hashes)

/* COMMIT: commits a single-shard transaction. For a transaction that wrote nothing, it only
 * verifies that the shard's term is unchanged and the locks are still held (X6). The shard must
 * have received exactly request_count requests of the transaction (X2). The reply is DONE, with the
 * commit timestamp. wire/annotation.h describes the annotation, here and in PREPARE. */
#define COMMIT_FIELDS(F)                                                                           \
    F(u32, incarnation) F(u64, txn_number) F(u32, request_count) F(bytes, annotation)

/* PREPARE: the first phase of a commit across shards (X3). `participants` lists all shards of the
 * transaction as ascending little-endian u16. Only first_shard records it, and the others record
 * first_shard. They get the list only while there is a binlog, to count it (S4d).
 *
 * For an XA branch, `branch` holds the XID, and the transaction then waits for its transaction
 * manager (X13). branch_owner is the account that prepared the branch, which the shard only stores
 * and reports. The reply is PREPARED, with the shard's proposed commit timestamp, once the prepare
 * record is confirmed. is_lazy lets the shard delay the second phase (X22). Its value
 * PREPARE_LAZY_PAIRED also says that a backup of the shard leads another participant (D2).
 */
enum { PREPARE_LAZY_PAIRED = 2 };
#define PREPARE_FIELDS(F)                                                                          \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_count)                                                                          \
    F(u16, first_shard)                                                                            \
    F(u8, is_lazy)                                                                                 \
    F(bytes, participants)                                                                         \
    F(bytes, branch) F(bytes, branch_owner) F(bytes, annotation)
/* `matched` and `changed` are those of a WRITE that has carried the PREPARE.
 *
 * is_durable is 0 if a power failure could still lose the prepare record. The shard then sends a
 * second PREPARED after the sync, for which the SQL daemon waits before it sends COMPLETE (D5). */
#define PREPARED_FIELDS(F)                                                                         \
    F(u8, status)                                                                                  \
    F(u64, txn_number)                                                                             \
    F(u64, timestamp) F(u8, is_durable) F(u32, matched) F(u32, changed) WAITS_FIELD(F)

/* COMPLETE: tells a prepared participant the transaction's commit timestamp, or 0 for an abort. The
 * shard replies with DONE only after its replicas have synced the outcome's log record. Once all
 * participants have replied, the SQL daemon lets them forget the transaction, so the outcome must
 * be durable by then (X5). */
#define COMPLETE_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u64, timestamp)

/* EXPEDITE: a participant -> SQL daemon -> the other participants. A request waits for a lazy
 * commit, which should therefore finish without delay (X22). There is no reply. */
#define EXPEDITE_FIELDS(F) F(u32, incarnation) F(u64, txn_number)

/* ABORT: rolls back an unprepared transaction and releases its locks. The reply is DONE. */
#define ABORT_FIELDS(F) F(u32, incarnation) F(u64, txn_number)

/* DONE: the reply to ROLL_BACK, COMMIT, COMPLETE, ABORT, SCHEMA and other requests that return no
 * data. A shard may also refuse any other request with a DONE. After a commit, `position` is the
 * log position of its row versions, or 0 if that is unknown (H4). */
#define DONE_FIELDS(F)                                                                             \
    F(u8, status)                                                                                  \
    F(u64, txn_number)                                                                             \
    F(u64, timestamp)                                                                              \
    F(u32, error_detail)                                                                           \
    F(bytes, owners) WAITS_FIELD(F) CLAIM_FIELD(F) F(u64, position, FORMAT_LEVEL_0_12)

/* QUERY_OUTCOME: SQL daemon -> any participant, when the reply to a commit was lost or was a
 * refusal (X7). If place_abort_marker is set and the shard has no record of the commit, it logs an
 * abort marker, so that the transaction can never commit (X4).
 *
 * The reply is OUTCOME, whose `state` is an enum outcome_state. For a committed transaction it also
 * holds the commit timestamp, and the row counts of the lost WRITTEN reply.
 */
enum outcome_state {
    OUTCOME_UNKNOWN = 0,
    OUTCOME_PREPARED = 1,
    OUTCOME_COMMITTED = 2,
    OUTCOME_ABORTED = 3,
    OUTCOME_ACTIVE = 4
};
#define QUERY_OUTCOME_FIELDS(F)                                                                    \
    F(u32, incarnation) F(u64, txn_number) F(u16, first_shard) F(u8, place_abort_marker)
#define OUTCOME_FIELDS(F)                                                                          \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u8, state) F(u64, timestamp) F(u32, matched) F(u32, changed) F(bytes, participants)

/* BRANCH: declares the transaction to be the XA branch with this name (X13). It goes to the shard
 * that will record the branch's outcome, and has a request number like a write. The reply is DONE,
 * with LOCK_NOWAIT if another transaction has the name. */
#define BRANCH_NAME_BYTES_MAX  255
#define BRANCH_OWNER_BYTES_MAX 2048
#define BRANCH_FIELDS(F)                                                                           \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u32, request_number) F(u32, statement_number) F(bytes, name)
/* BRANCH_TABLES: SQL daemon -> primary, before the daemon takes a table lock (V4). The reply is a
 * BRANCH_LIST with one entry for each table in which a prepared XA branch has written or locked
 * rows: u32 incarnation, u64 txn_number, u32 table_id. The status is BUSY until the shard has the
 * cluster configuration `revision`, and so refuses the SQL daemons that are dead in it (V5). With
 * lists_stamping, the reply also has the decided transactions whose rows a new definition must wait
 * for (L14), under the incarnation 0. */
#define BRANCH_TABLES_FIELDS(F) F(u64, revision) F(u8, lists_stamping, FORMAT_LEVEL_0_11)
/* BRANCHES: lists the prepared XA branches whose outcome this shard records, or only the one called
 * `name` if that is not empty. The reply is BRANCH_LIST. Each entry is a u32 incarnation, a u64
 * txn_number, the name with a u8 size, the list of u16 participants with a u16 size, and the owner
 * with a u16 size. */
#define BRANCHES_FIELDS(F)    F(bytes, name)
#define BRANCH_LIST_FIELDS(F) F(u8, status) F(bytes, list)
/* DECIDE: commits or rolls back a prepared XA branch, in the shard that records its outcome (X13).
 * The reply is DONE, once the decision is confirmed. It has the status OK with the commit
 * timestamp, or with 0 after a rollback. The status is NOT_FOUND for an unknown branch, and BUSY
 * while another DECIDE is in progress. */
#define DECIDE_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u8, is_commit)

/* LOCK_WAITS: SQL daemon -> primary or controller, for the process list. The answer,
 * LOCK_WAIT_LIST, names at most count_max waiting requests. Each entry is the u16 node that sent
 * the request, its u64 request id, and a u8 enum listed_wait_kind. A refusal is a DONE.
 *
 * With wants_edges, the answer has `edges` instead of `list`, for the search for deadlocks through
 * metadata locks (X10). Each of at most count_max edges is the waiting transaction, a transaction
 * that holds the lock, and the u64 id of the wait. A transaction is a u32 incarnation and a u64
 * number. */
enum listed_wait_kind {
    LISTED_WAIT_HOLDER,  /* The request waits for a row or range lock of open transactions. */
    LISTED_WAIT_RELEASE, /* A holder of that lock is already committing or rolling back. */
    LISTED_WAIT_CHANGE,  /* A DDL request waits for another one, or for the users of its table. */
    /* The other kinds are in the order in which a request meets them. */
    LISTED_WAIT_FAILOVER,  /* A new primary does not serve yet. */
    LISTED_WAIT_BUCKET,    /* A bucket is changing its owner. */
    LISTED_WAIT_DISK,      /* The shard reads rows from its sorted files. */
    LISTED_WAIT_OUTCOME,   /* Another transaction has prepared a row. */
    LISTED_WAIT_MEMORY,    /* The shard is freeing memory. */
    LISTED_WAIT_TIMESTAMP, /* A commit waits for the system shard's counter. */
    LISTED_WAIT_LOG_SYNC,  /* A commit waits for the primary's disk. */
    LISTED_WAIT_BACKUP,    /* A commit waits for the backups. */
    /* The request waits in the scheduler. Only the waits of a reply have this kind. */
    LISTED_WAIT_CPU,
    LISTED_WAIT_NONE, /* The request does not wait. This value is never sent. */
};
#define LOCK_WAITS_FIELDS(F)     F(u32, count_max) F(u8, wants_edges)
#define LOCK_WAIT_LIST_FIELDS(F) F(bytes, list) F(bytes, edges)

/* SNAPSHOT: SQL daemon -> system shard. It requests one snapshot on behalf of `count` transactions
 * (T1). The reply, SNAPSHOT_REPLY, carries the snapshot and `fence`, the cluster's count of
 * failovers (T9). It is valid only after the backups have confirmed that its sender is still the
 * primary (T10). time_us is the cluster time of the snapshot, or 0 if the shard has none (X17).
 *
 * `sequence` rises with each SNAPSHOT and LIVE message of a daemon, so that the system shard
 * recognizes late ones. The request id cannot serve for that, because it wraps around.
 *
 * `copies` lists the fully replicated tables of which the daemon has a copy, each as a u32 table id
 * and a u32 schema version (E9). `changes` has a u32 table id and a u64 timestamp for each of them.
 * The table has the same rows at all snapshots from that timestamp up to `snapshot`. The timestamp
 * is TABLE_GONE if a read would get OLD_SCHEMA. A table with an undecided change is left out.
 *
 * With wants_floor, timestamp_seen in the reply's header is a floor for an XA COMMIT (S1).
 *
 * `backups` lists a u16 shard and a u16 node for each backup that should get a read index for the
 * snapshot (T17).
 */
#define SNAPSHOT_COPIES_MAX  256
#define SNAPSHOT_BACKUPS_MAX 64
#define TABLE_GONE           UINT64_MAX
#define SNAPSHOT_FIELDS(F)                                                                         \
    F(u32, incarnation)                                                                            \
    F(u32, count)                                                                                  \
    F(u64, sequence) F(bytes, copies) F(u8, wants_floor) F(bytes, backups, FORMAT_LEVEL_0_11)
#define SNAPSHOT_REPLY_FIELDS(F)                                                                   \
    F(u8, status)                                                                                  \
    F(u64, snapshot)                                                                               \
    F(u64, fence) F(bytes, changes) F(u64, time_us)

/* SEQUENCE: SQL daemon -> system shard. It allocates `count` values of an AUTO_INCREMENT counter,
 * or raises the counter to at_least (X11). The reply, SEQUENCE_REPLY, grants the values from
 * `first` to first + count - 1. To address a table's counter of hidden row ids, set
 * SEQUENCE_ROW_ID_BIT in table_id. SEQUENCE_VIOLATION_BIT addresses the number of writes that have
 * violated a constraint while ALTER TABLE was adding it (V12).
 *
 * If spare_below is not 0, the system shard reserves fewer spare values than that. If unused_end is
 * not 0, the sender exits, and returns its cached values from unused_first to unused_end - 1. */
#define SEQUENCE_ROW_ID_BIT    0x80000000u
#define SEQUENCE_VIOLATION_BIT 0x40000000u
#define SEQUENCE_KIND_BITS     (SEQUENCE_ROW_ID_BIT | SEQUENCE_VIOLATION_BIT)
#define SEQUENCE_FIELDS(F)                                                                         \
    F(u32, table_id)                                                                               \
    F(u64, count)                                                                                  \
    F(u64, at_least)                                                                               \
    F(u64, spare_below, FORMAT_LEVEL_0_12)                                                         \
    F(u64, unused_first, FORMAT_LEVEL_0_12) F(u64, unused_end, FORMAT_LEVEL_0_12)
#define SEQUENCE_REPLY_FIELDS(F) F(u8, status) F(u64, first) F(u64, count)

/* LIVE: SQL daemon -> system shard. It lists the snapshots that the daemon still uses, as ascending
 * u64, so that garbage collection keeps their row versions (V1). The list is complete for all
 * snapshots below complete_below. When the daemon has no SNAPSHOT request in flight, it sets
 * complete_below to LIVE_IS_ALL, which promises that it will use no other snapshot that was issued
 * to it so far. The reply is DONE. */
#define LIVE_IS_ALL UINT64_MAX
#define LIVE_FIELDS(F)                                                                             \
    F(u32, incarnation) F(u64, complete_below) F(bytes, snapshots) F(u64, sequence)

/* LOW_WATERMARK: SQL daemon -> every shard. All of the daemon's transactions below `low_watermark`
 * are finished in all their participants, except those listed in `exceptions` (ascending u64). The
 * shards may therefore forget their outcomes (X5). There is no reply. */
#define LOW_WATERMARK_FIELDS(F) F(u32, incarnation) F(u64, low_watermark) F(bytes, exceptions)

/* NAMED_LOCK: SQL daemon -> system shard, for GET_LOCK and its related functions (X14). `owner`
 * identifies the session. A wait_ms of UINT32_MAX waits without a limit. `sequence` rises with each
 * request of a daemon. All kinds are idempotent. The reply is DONE, with these statuses:
 *   GET      OK (the owner holds the lock), LOCK_TIMEOUT, DEADLOCK or FULL
 *   RELEASE  OK (the owner neither holds the lock nor waits for it)
 *   IS_USED  OK, with the holder's `owner` in `timestamp`, or NOT_FOUND
 *   any      BUSY (send it again), or ABORTED (the controller has declared the daemon dead)
 */
enum named_lock_kind { NAMED_LOCK_GET = 1, NAMED_LOCK_RELEASE = 2, NAMED_LOCK_IS_USED = 3 };
#define NAMED_LOCK_FIELDS(F)                                                                       \
    F(u32, incarnation)                                                                            \
    F(u64, owner) F(u8, named_lock_kind) F(u32, wait_ms) F(bytes, name) F(u64, sequence)

/* BULK: SQL daemon -> primary. It stores rows in a table that nothing else may use yet, without a
 * transaction (L12). `ops` lists inserts as in a WRITE, and `number` counts the requests for this
 * table and shard from 1. The last request has no operations, and makes the rows readable.
 * If the rows are for the binlog, `binlog_id` is its generation, and `load_id` is the id of the
 * table's definition (S11). Both are 0 otherwise.
 *
 * The reply is DONE. A request may be repeated, and is applied once. The statuses are:
 *
 *     OK           The request is applied. After the last one, the shard has no key twice.
 *     BUSY         The request must be sent again.
 *     WRONG_ORDER  An earlier request is missing.
 *     DUPLICATE    Two of the inserts had the same key.
 *     UNSUPPORTED  The table is in use, buckets are moving or have moved, or the binlog cannot
 *                  get the rows.
 */
#define BULK_FIELDS(F)                                                                             \
    F(u32, table_id)                                                                               \
    F(u64, number)                                                                                 \
    F(bytes, ops) F(u32, binlog_id, FORMAT_LEVEL_0_12) F(u32, load_id, FORMAT_LEVEL_0_12)

/* STATISTICS: SQL daemon -> primary. It requests the statistics of the shard's fragment of a table,
 * for the planner and for SHOW TABLE STATUS. The reply is STATISTICS_REPLY:
 *
 *     distinct     One u64 for each index of the table, with the number of distinct keys.
 *     sketches     For each index, a u8 count and that many u64 hashes of keys, which are the
 *                  smallest ones in ascending order.
 *     samples      For each index, a u8 count and that many keys, each with a u8 size. The keys
 *                  are the bounds of an equi-depth histogram. Long keys are truncated.
 *     sample_rows  Rows that are spread evenly over the primary key, each with a u16 size.
 *     cold_rows    About how many of the rows are not in memory.
 *     is_sampling  The shard is reading a sample of those, or is committing spilled writes (L11),
 *                  so a later reply will have better samples.
 * `backfilled_rows` is the progress of the table's latest index builds, summed over the indexes.
 *
 * With wants_exact_rows, the reply has only `rows`, which is the number of committed rows. The
 * shard answers after a leader check, or refuses with BUSY while the table has an open writer
 * (V10). */
#define SAMPLE_ROWS_MAX      64
#define SAMPLE_ROWS_BYTES    4096 /* The limit for all sample rows of one reply together. */
#define SAMPLE_KEYS_MAX      33
#define SAMPLE_KEY_BYTES_MAX 64
#define SKETCH_HASHES_MAX    64
#define STATISTICS_FIELDS(F) F(u32, table_id) F(u8, wants_exact_rows)
#define STATISTICS_REPLY_FIELDS(F)                                                                 \
    F(u8, status)                                                                                  \
    F(u32, table_id)                                                                               \
    F(u64, rows)                                                                                   \
    F(u64, bytes_used)                                                                             \
    F(bytes, distinct)                                                                             \
    F(bytes, samples)                                                                              \
    F(bytes, sample_rows)                                                                          \
    F(u64, backfilled_rows)                                                                        \
    F(u64, cold_rows) F(u8, is_sampling) F(bytes, sketches, FORMAT_LEVEL_0_11)

/* SIZES: SQL daemon -> primary. It asks for the sizes of the stored
 * tables whose ids it lists, each as a u32. For each of them in turn, SIZES_REPLY has a u64 count
 * of rows, a u8 count of indexes, and each index's u32 id and u64 bytes. The first index includes
 * the rows. A table that the shard does not know has no rows and no indexes. With the status
 * DAMAGED, some of the sizes may be too high (R13). */
#define SIZES_TABLES_MAX      1024
#define SIZES_FIELDS(F)       F(bytes, table_ids)
#define SIZES_REPLY_FIELDS(F) F(u8, status) F(bytes, sizes)

/* QUOTA_USE: SQL daemon -> primary. It lists stored tables of one database, each as a u32 id. If
 * cpu_percent is not 0, the storage daemon limits their requests to the share that share_id names.
 * QUOTA_USED has the stored bytes of these tables in the shard. Its times are those of the share in
 * the whole storage daemon. debt_us is the pause that the share owes to other work. */
#define QUOTA_USE_TABLES_MAX 16384
#define QUOTA_USE_FIELDS(F)  F(u64, share_id) F(u8, cpu_percent) F(bytes, table_ids)
#define QUOTA_USED_FIELDS(F)                                                                       \
    F(u8, status) F(u64, stored_bytes) F(u64, cpu_us) F(u64, delay_us) F(u64, debt_us)

MESSAGE_STRUCT(read, READ_FIELDS)
MESSAGE_STRUCT(rows, ROWS_FIELDS)
MESSAGE_STRUCT(write, WRITE_FIELDS)
MESSAGE_STRUCT(change, CHANGE_FIELDS)
MESSAGE_STRUCT(written, WRITTEN_FIELDS)
MESSAGE_STRUCT(roll_back, ROLL_BACK_FIELDS)
MESSAGE_STRUCT(unlock, UNLOCK_FIELDS)
MESSAGE_STRUCT(commit, COMMIT_FIELDS)
MESSAGE_STRUCT(prepare, PREPARE_FIELDS)
MESSAGE_STRUCT(prepared, PREPARED_FIELDS)
MESSAGE_STRUCT(complete, COMPLETE_FIELDS)
MESSAGE_STRUCT(expedite, EXPEDITE_FIELDS)
MESSAGE_STRUCT(abort, ABORT_FIELDS)
MESSAGE_STRUCT(done, DONE_FIELDS)
MESSAGE_STRUCT(query_outcome, QUERY_OUTCOME_FIELDS)
MESSAGE_STRUCT(outcome, OUTCOME_FIELDS)
MESSAGE_STRUCT(branch, BRANCH_FIELDS)
MESSAGE_STRUCT(branch_tables, BRANCH_TABLES_FIELDS)
MESSAGE_STRUCT(branches, BRANCHES_FIELDS)
MESSAGE_STRUCT(branch_list, BRANCH_LIST_FIELDS)
MESSAGE_STRUCT(lock_waits, LOCK_WAITS_FIELDS)
MESSAGE_STRUCT(lock_wait_list, LOCK_WAIT_LIST_FIELDS)
MESSAGE_STRUCT(decide, DECIDE_FIELDS)
MESSAGE_STRUCT(snapshot, SNAPSHOT_FIELDS)
MESSAGE_STRUCT(snapshot_reply, SNAPSHOT_REPLY_FIELDS)
MESSAGE_STRUCT(sequence, SEQUENCE_FIELDS)
MESSAGE_STRUCT(sequence_reply, SEQUENCE_REPLY_FIELDS)
MESSAGE_STRUCT(live, LIVE_FIELDS)
MESSAGE_STRUCT(low_watermark, LOW_WATERMARK_FIELDS)
MESSAGE_STRUCT(named_lock, NAMED_LOCK_FIELDS)
MESSAGE_STRUCT(bulk_request, BULK_FIELDS)
MESSAGE_STRUCT(sizes, SIZES_FIELDS)
MESSAGE_STRUCT(sizes_reply, SIZES_REPLY_FIELDS)
MESSAGE_STRUCT(quota_use, QUOTA_USE_FIELDS)
MESSAGE_STRUCT(quota_used, QUOTA_USED_FIELDS)
MESSAGE_STRUCT(statistics, STATISTICS_FIELDS)
MESSAGE_STRUCT(statistics_reply, STATISTICS_REPLY_FIELDS)

#endif
