/* wire/request_mode.h: the flags, modes and limits of the requests in wire/request.h.
 *
 * The SQL layer and the row store use these values but no messages. They include only this header,
 * so that they are not compiled again when a message changes.
 */
#ifndef WIRE_REQUEST_MODE_H
#define WIRE_REQUEST_MODE_H

#include "row/table/access_mode.h"

/* The longest name of a named lock, and the most such locks that a cluster can have at one time. */
#define NAMED_LOCK_BYTES_MAX 256
#define NAMED_LOCKS_MAX      65536

enum range_flags {
    RANGE_LOWER_OPEN = 1,    /* The lower bound is exclusive. */
    RANGE_UPPER_OPEN = 2,    /* The upper bound is exclusive. */
    RANGE_LOWER_NONE = 4,    /* The range starts at the first entry of the index. */
    RANGE_UPPER_NONE = 8,    /* The range ends at the last entry of the index. */
    RANGE_UPPER_PREFIX = 16, /* The range includes every key that begins with the upper bound. */
};

enum read_flags {
    READ_DESCENDING = 1, /* Scans ranges in descending key order. */
    READ_KEYS_ONLY = 2, /* The caller only needs to know that rows exist, and not their contents. */
    /* One row for each requested key or range is enough, so the shard may omit the others. */
    READ_ONE_OF_EACH = 4,
    /* Releases the lock of a row that the filter rejects, as READ COMMITTED does. */
    READ_RELEASE_FILTERED = 8,
    /* Without a lock mode, that bit keeps the rows of a long scan out of the cache, even if another
     * scan has just read them. It needs FORMAT_LEVEL_0_10. */
    READ_ONCE = 8,
    /* Reads one part of a long row's separately stored values (row/format/stub.h), and is valid
     * only without a lock mode. The requested key is the part's key. The read sees the
     * transaction's own writes below statement_number. */
    READ_PART = 16,
    /* Each returned row is preceded by its index key, as a u16 size and the key's bytes. */
    READ_WITH_KEYS = 32,
    /* Locks the scanned key ranges against inserts, to prevent phantoms (X12). It is used under
     * REPEATABLE READ and SERIALIZABLE. */
    READ_LOCK_RANGES = 64,
    /* The request is a non-locking read without a transaction, sent to an in-sync backup (T11). */
    READ_AT_BACKUP = 128,
};

/* The values of `lock_flags` in a locking READ. */
enum read_lock_flags {
    /* A probe is a dry run. The shard takes no lock, and does not count the request among those of
     * the transaction. It reports how far the same request would get, and with a row_limit the keys
     * of the rows that it would return. */
    READ_PROBE = 1,
    /* The scan visits only the index entry just before the cursor `until`. It is used to wait for
     * the lock of that one row. */
    READ_ONLY_LAST = 2,
    /* Each returned row is preceded by the u64 hash that identifies its lock in UNLOCK. */
    READ_WITH_LOCK_HASH = 4,
    /* Semi-consistent read: a row that another transaction has locked is skipped if the filter
     * rejects its last committed version. */
    READ_SEMI_CONSISTENT = 8,
    /* A foreign key check locks the index entry instead of the row. It waits for a locked row only
     * if the row's writer has added or removed that entry. */
    READ_ENTRY_SUFFICES = 16,
    /* An upsert looks up the primary keys that it proposes. If one has no row, the read first waits
     * for the range locks that would block its insert (X12). */
    READ_INSERT_INTENTION = 32,
    /* The transaction has locked these primary keys in order to insert them, and has not done so.
     * Its lock becomes shared on each one that has no row (PARTICIPANT-KEY-4). */
    READ_INSERT_ABANDONED = 64,
};

enum write_kind {
    WRITE_INSERT = 1, /* Fails with DUPLICATE if the key exists. */
    WRITE_UPDATE = 2, /* Replaces the row with this key, or fails with NOT_FOUND. */
    WRITE_DELETE = 3, /* Carries no row, and fails with NOT_FOUND if the key does not exist. */
    WRITE_PUT = 4,    /* Inserts the row or replaces an existing one. */
};

/* The way in which the WRITE_PUT operations of a request treat the rows that they find (X23). */
enum upsert_mode {
    UPSERT_NONE = 0, /* They replace them without a look, as in index tables. */
    /* They leave a row alone if it is identical, and count the rows that they find and change. The
     * request fails with UNSUPPORTED if such a row has long values. */
    UPSERT_WHOLE_ROW = 1,
    /* The request also fails with UNSUPPORTED if a column of the primary key would change. */
    UPSERT_KEEPS_KEY = 2,
};

/* These flags share the `flags` field of CHANGE with enum read_flags. */
enum change_flags {
    /* Adjusts a value that does not fit its column and counts a warning, as IGNORE and non-strict
     * mode do. */
    CHANGE_LENIENT = 16,
};
enum change_kind { CHANGE_UPDATE = 1, CHANGE_DELETE = 2 };

/* Whether a refused write has met a range that another transaction has locked (X12). */
enum met_range {
    MET_RANGE_NONE,
    MET_RANGE_PRIMARY, /* The new row's primary key lies in a locked range. */
    /* A secondary key of the row lies in a locked range, or the row exists and is locked by a range
     * lock instead of a lock of its own. */
    MET_RANGE_OTHER,
};

#endif
