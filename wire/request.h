/* wire/request.h: what a SQL daemon asks of a shard's primary, and the answers.
 *
 * Every request carries the transaction (incarnation, txn_number; number 0: none, which only a
 * plain read may have) and request_number, which counts the requests of this
 * transaction to this shard from 1 without gaps (X2). statement_number orders the statements of the
 * transaction; ROLL_BACK undoes all statements >= one number (X9). Answers carry a status
 * (base/status.h) and, in the header, the largest timestamp shown (T4). A request waits inside the
 * shard (row lock, prepared row) and is answered later; it is answered exactly once unless a
 * connection closes.
 *
 * A plain READ (lock_mode NONE) is not counted, because it leaves nothing behind: its
 * request_number is the number of counted requests before it, 0 when there were none.
 *
 * A shard stops early (a step's rows, a lock or a prepared row in the way after it has found
 * something) and answers `more` with `resume`; the asker goes on from there with its next request.
 * What must be one step is not cut: a newest READ without a transaction that does not fit one step
 * is refused with TOO_LARGE (repeat it at a snapshot, T8). WRITE and CHANGE with COMMIT_AFTER
 * commit only in the answer whose `more` is 0.
 * header.shown is a lower bound of a commit's timestamp (T4). participants of PREPARE go to the
 * first shard only. `weight` tells how much work the transaction has done in all shards; the
 * lightest transaction of a deadlock is its victim (X10).
 *
 * A READ, WRITE or CHANGE whose lock_round is not 0 takes tentative locks, and does not wait for a
 * transaction that is still running. UNLOCK can take back all locks of the transaction's latest
 * round. A request of another round, or of none, makes those locks final (X15).
 *
 * Packed lists inside `bytes` fields are read and written by wire/pack.h:
 *   points   per key:   varint size, key bytes (row/format/key.h: memcmp form of all key parts)
 *   ranges   per range: flags (RANGE_*), varint size + lower bound, varint size + upper bound
 *   rows     per row:   u32 ordinal of its point or range, u32 size, row bytes (row/format/row.h)
 *   ops      per op:    kind (enum write_kind), varint size + primary key bytes, varint size + row
 * bytes
 */
#ifndef WIRE_REQUEST_H
#define WIRE_REQUEST_H

#include "wire/message_field.h"

enum lock_mode { LOCK_NONE = 0, LOCK_SHARED = 1, LOCK_EXCLUSIVE = 2 };
enum wait_policy { WAIT_TIMEOUT = 0, WAIT_NOWAIT = 1, WAIT_SKIP_LOCKED = 2 };

/* What `positions` of READ and CHANGE holds. */
enum position_kind { POSITION_POINTS = 0, POSITION_RANGES = 1 };

enum range_flags {
    RANGE_LOWER_OPEN = 1,    /* the lower bound itself is outside */
    RANGE_UPPER_OPEN = 2,    /* the upper bound itself is outside */
    RANGE_LOWER_NONE = 4,    /* from the first entry */
    RANGE_UPPER_NONE = 8,    /* to the last entry */
    RANGE_UPPER_PREFIX = 16, /* the upper bound admits every key that it is a prefix of */
};

enum read_flags {
    READ_DESCENDING = 1,       /* ranges in falling key order */
    READ_KEYS_ONLY = 2,        /* no rows wanted beyond their count: existence checks */
    READ_ONE_OF_EACH = 4,      /* of each position one row is enough: others may be left out */
    READ_RELEASE_FILTERED = 8, /* READ COMMITTED: locks of rows that the filter drops go at once */
    /* Of a plain READ alone: the point is the key of a part (row/format/stub.h) whose stub was
     * read, with the transaction's own writes below statement_number. */
    READ_PART = 16,
    READ_WITH_KEYS = 32, /* each row is preceded by its key in the index: u16 size, key bytes */
    /* REPEATABLE READ and above: what locking scans pass is closed to new entries (X12) */
    READ_LOCK_RANGES = 64,
    READ_AT_BACKUP = 128, /* a plain read without a transaction, sent to a listed backup (T11) */
};

/* Of a READ with a lock mode. */
enum read_lock_flags {
    /* The shard takes no lock and does not count the request. It reports how far the same request
     * would get, and with a row_limit the keys of the rows that it would return. */
    READ_PROBE = 1,
    READ_ONLY_LAST = 2,      /* the scan visits only the entry at which `until` ends */
    READ_WITH_LOCK_HASH = 4, /* each row is preceded by the u64 that names its lock, for UNLOCK */
    /* Semi-consistent read: a row that another transaction has locked is skipped if the filter
     * rejects its last committed version. */
    READ_SEMI_CONSISTENT = 8,
    /* Only the index entry matters. A row that another transaction has locked is returned without
     * a lock if it has the entry whether that transaction commits or not. */
    READ_ENTRY_SUFFICES = 16,
};

/* READ: SQL daemon -> primary. snapshot 0 is a read of the newest committed versions (T8); with a
 * lock mode it is a current read. index_id 0 is the primary key; points on it use the hash index,
 * ranges its ordered index. program (row/program/program.h) may be empty: all columns of all rows.
 * resume is what the previous ROWS of the same READ gave, else empty. row_limit 0: none. byte_limit
 * bounds one answer, not the scan.
 *
 * resume and until are cursors: | u32 place in positions | index entry |. A cursor lies just after
 * that entry, or before the position if the entry is empty. The scan ends at until, unless that is
 * empty. */
#define READ_FIELDS(F)                                                                             \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number)                                                                         \
    F(u32, statement_number)                                                                       \
    F(u64, snapshot)                                                                               \
    F(u8, is_dirty) /* a plain read that also sees uncommitted rows */                             \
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
    F(u32, lock_round)                                                                             \
    F(bytes, program) F(bytes, parameters) F(bytes, positions) F(bytes, resume) F(bytes, until)

enum rows_more {
    ROWS_MORE_NONE = 0,
    ROWS_MORE_FULL = 1,    /* the answer, or the step that made it, takes no more */
    ROWS_MORE_OUTCOME = 2, /* the next row waits for the outcome of a prepared transaction */
    /* A tentative request or a probe met a locked row, and resume lies just after that row. */
    ROWS_MORE_LOCKED = 3,
    /* The same for a semi-consistent read. The last row of the answer is the locked row's last
     * committed version. */
    ROWS_MORE_LOCKED_ROW = 4,
};

/* ROWS: primary -> SQL daemon, the answer to READ. more (enum rows_more): ask again with resume.
 * error_detail: what the status is about (column ordinal for OUT_OF_RANGE, ...). has_stubs: among
 * the rows are stubs (row/format/stub.h) as they are stored; the program is the asker's to run on
 * them. */
#define ROWS_FIELDS(F)                                                                             \
    F(u8, status)                                                                                  \
    F(u32, error_detail)                                                                           \
    F(u8, more) F(u8, has_stubs) F(u32, row_count) F(bytes, rows) F(bytes, resume)

enum write_kind {
    WRITE_INSERT = 1, /* DUPLICATE when the key exists */
    WRITE_UPDATE = 2, /* replaces the row of this key; NOT_FOUND when there is none */
    WRITE_DELETE = 3, /* NOT_FOUND when there is none; no row bytes */
    WRITE_PUT = 4,    /* inserts or replaces */
};

enum commit_mode {
    COMMIT_NO = 0,
    COMMIT_AFTER =
        1, /* commit in the same step (one-shard transaction): the answer comes once it survives */
};

/* WRITE: SQL daemon -> primary. Takes X locks, applies ops in order, all or none of this request.
 * A row may be a stub (row/format/stub.h); its parts are inserted by later requests. Those of a
 * stub that is replaced or deleted go with it. */
#define WRITE_FIELDS(F)                                                                            \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number)                                                                         \
    F(u32, statement_number)                                                                       \
    F(u32, weight)                                                                                 \
    F(u32, table_id)                                                                               \
    F(u8, wait_policy)                                                                             \
    F(u32, lock_wait_ms) F(u32, lock_round) F(u8, commit_mode) F(u32, op_count) F(bytes, ops)

/* CHANGE: SQL daemon -> primary. UPDATE or DELETE by program: locks the rows of the positions X,
 * keeps those that pass the filter, applies the assignments or deletes. Assignments never touch the
 * primary key, the partition key or a column of a unique index (the SQL daemon reads and writes
 * those instead). UNSUPPORTED: the program needs a value that a stub has cut. */
/* In CHANGE.flags, beside read_flags. */
enum change_flags {
    CHANGE_LENIENT =
        16, /* values that do not fit are adjusted (not strict, IGNORE), and counted as warnings */
};
enum change_kind { CHANGE_UPDATE = 1, CHANGE_DELETE = 2 };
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
    F(u32, lock_round) F(bytes, program) F(bytes, parameters) F(bytes, positions) F(bytes, resume)

/* Whether a refused write has met a range that another transaction has locked (X12). */
enum met_range {
    MET_RANGE_NONE,
    MET_RANGE_PRIMARY, /* The new row's primary key lies in a locked range. */
    MET_RANGE_OTHER,   /* A secondary key does, or a range stands for the existing row's lock. */
};

/* WRITTEN: the answer to WRITE and CHANGE. On a refusal nothing of the request stays. error_detail:
 * ordinal of the op (WRITE) or of the assigned column (CHANGE). timestamp: of the commit, with
 * COMMIT_AFTER. met_range: an enum met_range. */
#define WRITTEN_FIELDS(F)                                                                          \
    F(u8, status)                                                                                  \
    F(u32, error_detail)                                                                           \
    F(u8, met_range)                                                                               \
    F(u32, matched) F(u32, changed) F(u8, more) F(u64, timestamp) F(bytes, resume)

/* ROLL_BACK: undo all statements >= statement_number; locks stay (as InnoDB). Requests of the
 * transaction that still wait are over (CANCELLED): a killed statement does not wait for its lock.
 * Answer: DONE. */
#define ROLL_BACK_FIELDS(F)                                                                        \
    F(u32, incarnation) F(u64, txn_number) F(u32, request_number) F(u32, statement_number)

/* UNLOCK: a counted request that releases locks before the transaction ends. Without a table_id it
 * takes back the tentative locks of lock_round, whose writes are undone already. With one it
 * belongs to that round, and releases the rows that key_hashes (packed u64) names, unless the
 * transaction has asked for them more than once. It has no answer: a lost one shows in the request
 * count (X2).
 * An UNLOCK with a request id is not counted and releases nothing. Its answer, DONE, confirms that
 * the transaction's first request_number requests have run (X15). */
#define UNLOCK_FIELDS(F)                                                                           \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_number) F(u32, lock_round) F(u32, table_id) F(bytes, key_hashes)

/* COMMIT: one-shard commit, or, for a transaction that wrote nowhere, the check that term and locks
 * hold (X6). request_count: how many requests the shard must hold of it (X2). Answer: DONE with
 * timestamp. */
#define COMMIT_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u32, request_count)

/* PREPARE: part of a commit over several shards (X3). first_shard decides where the participants
 * are listed; participants (u16 shard ids, packed little endian, rising) is filled for the first
 * shard only. branch: its name, when the transaction waits for its manager from now on (X13); else
 * empty. branch_owner: the account that prepared the branch; the shard only stores and lists it.
 * Answer: PREPARED, once the record survives. */
#define PREPARE_FIELDS(F)                                                                          \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u32, request_count)                                                                          \
    F(u16, first_shard) F(bytes, participants) F(bytes, branch) F(bytes, branch_owner)
#define PREPARED_FIELDS(F) F(u8, status) F(u64, txn_number) F(u64, timestamp)

/* COMPLETE: the outcome for a prepared participant. timestamp 0: aborted. Answer: DONE, from a
 * confirmed record (it lets the mark pass). */
#define COMPLETE_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u64, timestamp)

/* ABORT: roll the transaction back and release its locks. Answer: DONE. */
#define ABORT_FIELDS(F) F(u32, incarnation) F(u64, txn_number)

/* DONE: the answer to ROLL_BACK, COMMIT, COMPLETE, ABORT, SCHEMA and others that return no rows. */
#define DONE_FIELDS(F) F(u8, status) F(u64, txn_number) F(u64, timestamp) F(u32, error_detail)

/* QUERY_OUTCOME: SQL daemon -> any participant, after a fail-over (X7). Answer: OUTCOME; state enum
 * outcome_state; when committed timestamp, and what the request that carried the commit would have
 * answered in WRITTEN. */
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

/* BRANCH: the transaction is the branch of this name (X13): a counted request to the shard that
 * decides for it. Answer: DONE: OK, LOCK_NOWAIT: another one is. */
#define BRANCH_NAME_BYTES_MAX  255
#define BRANCH_OWNER_BYTES_MAX 2048
#define BRANCH_FIELDS(F)                                                                           \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number) F(u32, request_number) F(u32, statement_number) F(bytes, name)
/* BRANCH_TABLES: SQL daemon -> primary, before it takes a table lock (V4). The answer is a
 * BRANCH_LIST with one entry for each table that a prepared branch has written or locked here: u32
 * incarnation, u64 txn_number, u32 table_id. The status is BUSY until the shard has the
 * configuration `revision` (V5). */
#define BRANCH_TABLES_FIELDS(F) F(u64, revision)
/* BRANCHES: lists the prepared branches that this shard decides for, or only the one called `name`
 * if that is not empty. The answer is BRANCH_LIST, which has for each branch: u32 incarnation, u64
 * txn_number, u8 size and bytes of its name, u16 size and bytes of its participants (u16 each),
 * u16 size and bytes of its owner. */
#define BRANCHES_FIELDS(F)    F(bytes, name)
#define BRANCH_LIST_FIELDS(F) F(u8, status) F(bytes, list)
/* DECIDE: commits or rolls back a prepared branch, in the same shard. The answer is DONE, once the
 * decision is confirmed: OK with the commit timestamp, or with 0 after a rollback; NOT_FOUND; or
 * BUSY while another DECIDE is in progress. */
#define DECIDE_FIELDS(F) F(u32, incarnation) F(u64, txn_number) F(u8, is_commit)

/* LOCK_WAITS: SQL daemon -> primary, for the process list. The answer, LOCK_WAIT_LIST, names at
 * most count_max requests that wait for a row or range lock. Each entry is the u16 node that sent
 * the request, its u64 request id, and a u8 that is 1 when a holder of the lock is already
 * committing or rolling back. A refusal is a DONE. */
#define LOCK_WAITS_FIELDS(F)     F(u32, count_max)
#define LOCK_WAIT_LIST_FIELDS(F) F(bytes, list)

/* SNAPSHOT: SQL daemon -> system shard, `count` fibers wait for it; GIVEN answers once, confirmed
 * (T1, T9, T10). `sequence` rises with each SNAPSHOT and LIVE of a daemon, so that the system shard
 * recognizes late ones. The request id cannot serve for that, because it wraps around. */
#define SNAPSHOT_FIELDS(F) F(u32, incarnation) F(u32, count) F(u64, sequence)
#define GIVEN_FIELDS(F)    F(u8, status) F(u64, snapshot) F(u64, fence)

/* SEQUENCE: draw `count` values of an AUTO_INCREMENT counter from the system shard, or raise it to
 * at_least (X11). Answer: DRAWN: the values first .. first + count - 1 are the caller's. A
 * table's counter of hidden row ids has SEQUENCE_ROW_ID_BIT in its table_id. */
#define SEQUENCE_ROW_ID_BIT 0x80000000u
#define SEQUENCE_FIELDS(F)  F(u32, table_id) F(u64, count) F(u64, at_least)
#define DRAWN_FIELDS(F)     F(u8, status) F(u64, first) F(u64, count)

/* LIVE: SQL daemon -> system shard: the snapshots that it still reads at (packed u64, rising),
 * complete (V1) below that value, or, when it waits for no answer to a SNAPSHOT, LIVE_IS_ALL: what
 * it was given before and is not in the list, it will never read at. Answer: DONE. */
#define LIVE_IS_ALL UINT64_MAX
#define LIVE_FIELDS(F)                                                                             \
    F(u32, incarnation) F(u64, complete_below) F(bytes, snapshots) F(u64, sequence)

/* MARK: SQL daemon -> every shard: transactions below `low_watermark` and not in exceptions (packed
 * u64, rising) are known and acknowledged everywhere (X5). No answer. */
#define LOW_WATERMARK_FIELDS(F) F(u32, incarnation) F(u64, low_watermark) F(bytes, exceptions)

/* NAMED_LOCK: SQL daemon -> system shard (X14). `owner` identifies the session within the daemon.
 * A wait_ms of UINT32_MAX waits without a limit. `sequence` rises with each request of a daemon.
 * All kinds are idempotent. The answer is DONE:
 *   GET      OK (the owner holds the lock), LOCK_TIMEOUT, DEADLOCK or FULL
 *   RELEASE  OK (the owner neither holds the lock nor waits for it)
 *   IS_USED  OK, with the holder's `owner` in `timestamp`, or NOT_FOUND
 *   any      BUSY (send it again), or ABORTED (meta has ended the incarnation) */
#define NAMED_LOCK_BYTES_MAX 256
#define NAMED_LOCKS_MAX      65536 /* in the cluster */
enum named_lock_kind { NAMED_LOCK_GET = 1, NAMED_LOCK_RELEASE = 2, NAMED_LOCK_IS_USED = 3 };
#define NAMED_LOCK_FIELDS(F)                                                                       \
    F(u32, incarnation)                                                                            \
    F(u64, owner) F(u8, named_lock_kind) F(u32, wait_ms) F(bytes, name) F(u64, sequence)

/* STATISTICS: rows, bytes, distinct counts and some keys of a table's fragments, for the planner
 * and SHOW TABLE STATUS. COUNTED.distinct: packed u64, one an index in the order of the definition.
 * COUNTED.samples: for each index u8 count of keys, each u8 size and bytes: of its entries the
 * first, the last, and some between them with about as many entries from one to the next; long keys
 * are cut. COUNTED.sample_rows: each u16 size and bytes: some rows, as far apart by the primary key
 * as they can be. */
#define SAMPLE_ROWS_MAX      64
#define SAMPLE_ROWS_BYTES    4096 /* of all of them */
#define SAMPLE_KEYS_MAX      33
#define SAMPLE_KEY_BYTES_MAX 64
#define STATISTICS_FIELDS(F) F(u32, table_id)
#define COUNTED_FIELDS(F)                                                                          \
    F(u8, status)                                                                                  \
    F(u32, table_id)                                                                               \
    F(u64, rows) F(u64, bytes_used) F(bytes, distinct) F(bytes, samples) F(bytes, sample_rows)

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
MESSAGE_STRUCT(given, GIVEN_FIELDS)
MESSAGE_STRUCT(sequence, SEQUENCE_FIELDS)
MESSAGE_STRUCT(drawn, DRAWN_FIELDS)
MESSAGE_STRUCT(live, LIVE_FIELDS)
MESSAGE_STRUCT(low_watermark, LOW_WATERMARK_FIELDS)
MESSAGE_STRUCT(named_lock, NAMED_LOCK_FIELDS)
MESSAGE_STRUCT(statistics, STATISTICS_FIELDS)
MESSAGE_STRUCT(counted, COUNTED_FIELDS)

#endif
