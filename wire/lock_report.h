/* wire/lock_report.h: the messages by which shards describe their locks to administrators.
 *
 * No decision depends on these messages, so they need no leader check and may be lost. A report is
 * a list of items, each a u8 enum report_item_kind and the fields of that kind as `bytes`. A reader
 * skips the kinds that it does not know.
 */
#ifndef WIRE_LOCK_REPORT_H
#define WIRE_LOCK_REPORT_H

#include "wire/message_field.h"

enum lock_report_topic {
    /* Each open transaction, with its table locks, the lock that it waits for, and the blockers. */
    LOCK_REPORT_TRANSACTIONS,
    LOCK_REPORT_HELD, /* The row and range locks that the transactions hold. */
    LOCK_REPORT_HOT_KEYS,
    LOCK_REPORT_WAIT_COUNT, /* Only the field wait_count, which every reply has. */
};

/* LOCK_REPORT: SQL daemon -> primary. It asks for one page of about count_max items. `resume` is
 * the cursor from the previous page, or empty. The report names at most txn_locks_max held locks of
 * a transaction. The reply is LOCK_REPORTED, whose `resume` is empty on the last page, and whose
 * is_cut says that the page omits items. A refusal is a DONE. */
#define LOCK_REPORT_FIELDS(F) F(u8, topic) F(u32, count_max) F(u32, txn_locks_max) F(bytes, resume)

#define LOCK_REPORTED_FIELDS(F) F(bytes, items) F(bytes, resume) F(u8, is_cut) F(u32, wait_count)

/* DEADLOCK_SIDE: primary -> SQL daemon. The daemon's request waiting_request_id is on a cycle of
 * lock waits. `items` has its wanted lock and the blocking one. The shard sends the message before
 * it breaks the cycle, so that the daemon can still copy the statement. A cycle through several
 * shards is a deadlock only if one of its sides has is_victim. There is no reply. */
#define DEADLOCK_SIDE_FIELDS(F)                                                                    \
    F(u64, deadlock_id)                                                                            \
    F(u64, waiting_request_id) F(u16, from_shard) F(u8, is_victim) F(bytes, items)

enum report_item_kind {
    REPORT_ITEM_TXN = 1,
    /* The following four are a struct reported_lock. */
    REPORT_ITEM_TABLE_LOCK,
    REPORT_ITEM_HELD_LOCK,
    REPORT_ITEM_WANTED_LOCK,
    REPORT_ITEM_BLOCKING_LOCK, /* It blocks the last wanted lock before it. */
    REPORT_ITEM_HOT_KEY,
};

enum reported_state {
    REPORTED_ACTIVE,
    REPORTED_PREPARED_BRANCH, /* An XA branch that waits for its transaction manager. */
    REPORTED_COMMITTING,
    REPORTED_ROLLING_BACK,
};
/* A transaction's part in one shard. is_lingering says that it has begun to end, but keeps its
 * locks for longer than usual. `branch` is the name of a prepared XA branch. */
#define REPORTED_TXN_FIELDS(F)                                                                     \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u64, age_us)                                                                                 \
    F(u8, state)                                                                                   \
    F(u8, is_lingering)                                                                            \
    F(u32, row_lock_count)                                                                         \
    F(u32, range_lock_count) F(u64, lock_bytes) F(u64, write_count) F(bytes, branch)

/* The part of a table that a lock protects. The terms are InnoDB's. */
enum lock_extent {
    LOCK_EXTENT_TABLE,    /* The transaction has requested locks of this mode in the table. */
    LOCK_EXTENT_RECORD,   /* One row or index entry. */
    LOCK_EXTENT_NEXT_KEY, /* Rows, and the keys without a row before them. */
    LOCK_EXTENT_GAP,      /* Only keys without a row. */
    LOCK_EXTENT_INSERT,   /* A writer wants to add a key that another transaction has locked. */
    LOCK_EXTENT_COUNT
};

/* A stored table (struct physical_table), the dictionary's table to which it belongs, and one of
 * the stored table's indexes. The primary key has the index_id 0. `data` is a key or a range of
 * keys as text in UTF-8, and is empty if the shard does not know the key. */
#define REPORTED_KEY_FIELDS(F)                                                                     \
    F(u32, table_id) F(u32, base_table_id) F(u32, index_id) F(bytes, data)

/* lock_id tells the lock from the others of its transaction. It is the same in all shards for a
 * range that they all have locked. waited_us is 0 for a granted lock. */
#define REPORTED_LOCK_FIELDS(F)                                                                    \
    F(u32, incarnation)                                                                            \
    F(u64, txn_number)                                                                             \
    F(u64, lock_id)                                                                                \
    F(u8, mode) F(u8, extent) F(u8, is_waiting) F(u64, waited_us) REPORTED_KEY_FIELDS(F)

/* The use of a key during the last window_us. is_scattered says that one statement may have sent
 * the key to several shards. */
#define REPORTED_HOT_KEY_FIELDS(F)                                                                 \
    F(u64, key_id)                                                                                 \
    F(u8, is_scattered)                                                                            \
    F(u64, read_count)                                                                             \
    F(u64, write_count) F(u64, lock_wait_count) F(u64, window_us) REPORTED_KEY_FIELDS(F)

MESSAGE_STRUCT(lock_report, LOCK_REPORT_FIELDS)
MESSAGE_STRUCT(lock_reported, LOCK_REPORTED_FIELDS)
MESSAGE_STRUCT(deadlock_side, DEADLOCK_SIDE_FIELDS)
MESSAGE_STRUCT(reported_txn, REPORTED_TXN_FIELDS)
MESSAGE_STRUCT(reported_lock, REPORTED_LOCK_FIELDS)
MESSAGE_STRUCT(reported_hot_key, REPORTED_HOT_KEY_FIELDS)

struct report_item {
    enum report_item_kind kind;
    union {
        struct reported_txn txn;
        struct reported_lock lock;
        struct reported_hot_key hot_key;
    };
};
void report_item_append(struct buffer *items, const struct report_item *item);
/* Reads the next item, whose slices point into the list. Returns false at the end of the list and
 * if it is malformed. */
bool report_item_next(struct reader *items, struct report_item *item_out);

#endif
