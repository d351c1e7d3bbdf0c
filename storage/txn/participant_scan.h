/* storage/txn/participant_scan.h: the scan that reads and pushed-down UPDATEs and DELETEs (CHANGE)
 * share. It visits the request's positions, which are keys or key ranges, and locks their rows if
 * requested.
 *
 *   (PARTICIPANT-SCAN-1) A scan is resumable. It starts at the cursor `resume` and returns a new
 *       one, which consists of a u32 position number and the index key after which to continue.
 *
 * A scan stops before a row that it would have to wait for, and when the step's work budget is
 * spent.
 */
#ifndef STORAGE_TXN_PARTICIPANT_SCAN_H
#define STORAGE_TXN_PARTICIPANT_SCAN_H

#include "row/program/batch.h"
#include "row/table/expiry.h"
#include "storage/txn/participant_cache.h"
#include "wire/pack.h"

/* After this many entries of a range, a scan reads ahead and leaves cold rows in their blocks. */
#define LONG_RANGE_ENTRIES 256

enum scan_stop {
    SCAN_STOP_NONE,    /* the scan continues */
    SCAN_STOP_END,     /* all keys or ranges of the request are done */
    SCAN_STOP_FULL,    /* the step's budget or the reply is full; the next request resumes */
    SCAN_STOP_LIMIT,   /* the row limit is reached */
    SCAN_STOP_LOCK,    /* the next row is locked, and the lock request is queued */
    SCAN_STOP_LOCKED,  /* the last visited row is locked, and the scan only reports that */
    SCAN_STOP_OUTCOME, /* the next row is prepared by the transaction in `waits_for` */
    SCAN_STOP_BUCKET,  /* the first row's bucket is blocked for a transfer (E5) */
    SCAN_STOP_LOAD,    /* the next row needs blocks or memory, as `status` tells */
    SCAN_STOP_FAILED,  /* the error is in `status` */
};

/* The ranges that replace the locks on the rows which a scan does not write (X12a). */
enum scan_escalation {
    ESCALATION_NONE,
    ESCALATION_RANGE, /* the scanned range, all of whose rows and gaps the scan locks anyway */
    ESCALATION_RUNS,  /* its parts between the rows that the scan skips or releases */
    ESCALATION_KEYS,  /* a range for each primary key */
};

/* A place in a scan: the number of a key or range in the request, and an index key within that
 * range. wire/request.h describes its encoding. */
struct position_cursor {
    uint32_t position;
    struct slice entry;
};

/* The offset in bytes at which a key or range begins in the request's list. */
struct position_mark {
    uint32_t position;
    size_t offset;
};

/* The state of participant_fill.c for one step. */
struct scan_fill {
    struct buffer bytes;
    const uint8_t *stub; /* the last stub that was filled, with `cuts`, and has become `row` */
    uint64_t cuts;
    struct slice row;
    uint32_t work, prefetched_bytes;
};

/* The request's fields for a skip scan (participant_skip.c). */
struct scan_skip {
    uint32_t prefix_parts; /* 0 unless the scan is a skip scan */
    uint32_t suffix_count;
    struct pack_range *suffixes;
};

struct position_scan {
    struct run *run;
    struct shard_table *table;
    uint32_t ordinal; /* the index's ordinal in the table; 0 is the primary key */
    enum lock_mode lock_mode;
    uint8_t wait_policy, position_kind, flags;
    uint8_t lock_flags; /* enum read_lock_flags */
    bool omits_lost;
    uint32_t lock_wait_ms;
    uint32_t row_limit; /* the limit of accepted rows, or 0 for none */
    struct version_view view;
    struct slice positions;
    const struct program *program; /* the pushed-down program, or NULL */
    struct program_run *program_run;
    /* The arena of program_run. The caller sets it if the run must outlast the step. */
    struct arena *program_arena;
    const struct work_budget *work_budget; /* the work budget of program_run */
    uint64_t work_max; /* The scan begins no row once that budget has spent this much. */
    bool has_filter;
    struct expiry_filter expiry; /* the TTL filter, which applies before the program's filter */
    int64_t expiry_min; /* the earliest TTL expiry among the locked rows (wire/request.h) */
    /* The query only counts rows, so the rows of ranges go to program_count and not to `accept`. */
    bool only_counts;
    bool is_index_only; /* whether the entries of cold rows have all that the read needs */

    /* Called for each row that passes the filter: a read returns it, and an UPDATE or DELETE writes
     * it. It is also called, with `is_unfiltered` set, for a row that the filter cannot
     * evaluate. */
    enum scan_stop (*accept)(struct position_scan *scan, struct slice key, struct slice row);
    /* If this is set, it first gets all rows of `batch` that pass the filter. It may accept the
     * first of them or all, and removes those from the set. */
    enum status (*accept_batch)(struct position_scan *scan, const struct fragment_row *rows,
                                uint64_t *set_io);
    struct program_batch *batch; /* NULL until this step has met enough rows */
    bool combines_ranges; /* A batch may span several ranges, if accept_batch accepts no row. */
    void *context;

    uint32_t position; /* the number of the current key or range */
    /* the index key after which the current range continues; empty at its start */
    struct buffer entry;
    /* position_scan_open looks for the cursor's position from here, and moves the mark to it. */
    struct position_mark mark;
    struct position_cursor until; /* where the scan ends */
    struct reader reader;         /* reads the request's keys or ranges after the current one */
    struct pack_range range;      /* the current range */
    struct pack_range visited;    /* the part of it that this request may visit */
    bool is_inverted;   /* whether the index has several entries for a row (FRAGMENT-INVERTED-2) */
    bool has_cold_rows; /* whether keys must be loaded (L2) */
    bool is_resumed;    /* whether an earlier request has begun the scan */
    bool has_missed;    /* whether the scan has stopped at a row that it could not load yet */
    uint32_t range_length; /* about how many entries of the current range have been passed */
    uint32_t accepted;
    uint32_t examined;  /* the visible rows that have reached the filter */
    bool is_unfiltered; /* the filter needs a long value of this row, or exceeded its work budget */
    /* Whether the current key or range had a row, even one that the filter rejected. */
    bool has_met;
    /* If one row per key or range suffices, whether the current one has yielded its row. */
    bool has_enough;
    bool has_progress; /* whether the scan has advanced in this request */
    /* Whether the scan skips a locked row without waiting if the filter rejects its last committed
     * version, as in InnoDB's semi-consistent read. */
    bool is_semi_consistent;
    bool reports_locks; /* a locked row ends the scan with LOCKED instead of a wait or an error */
    enum scan_escalation escalation; /* for the current range, or for all keys */
    /* In ESCALATION_RUNS, the last entry of the current range that the scan has left unlocked, and
     * whether a row after it still needs a range. */
    struct slice skipped_entry;
    bool has_run;
    bool is_row_cold;    /* whether `accept` must load the current row before it writes it */
    bool is_row_written; /* set by `accept`, so that the row keeps its own lock */
    /* After SCAN_STOP_LOCKED in a semi-consistent read, the row's last committed version. It may be
     * empty. */
    struct slice locked_row;
    struct locked_rows locked_rows; /* the rows for the SQL daemon to cache (X18) */
    struct scan_fill fill;
    struct scan_skip skip;
    uint32_t waits_for;
    enum status status;
    uint32_t error_detail;
};

/* Decodes the pushed-down program and its parameters, or continues the scan's program_run if it has
 * one. Returns CORRUPT or INVALID if they are malformed. */
MUST_USE enum status position_scan_program(struct position_scan *scan, struct slice program,
                                           struct slice parameters);
/* Begins at the cursor `resume` and ends at `until` (PARTICIPANT-SCAN-1). Either may be empty.
 * Returns CORRUPT if one is malformed, and INVALID if the request does not fit the table. */
MUST_USE enum status position_scan_open(struct position_scan *scan, struct slice resume,
                                        struct slice until);
/* Runs the scan and returns why it stopped. */
enum scan_stop position_scan_run(struct position_scan *scan);
/* Translates the result of a lock request into the scan's next action. It sets *skip_out if the
 * scan must continue without the row. */
enum scan_stop position_scan_locked(struct position_scan *scan, enum lock_outcome outcome,
                                    bool *skip_out);
/* Returns whether the scan must lock the range that it has passed (X12). */
bool position_scan_locks_range(const struct position_scan *scan);

/* These six are defined in participant_range.c. Those with a status may return FULL. */

/* Narrows the current range to the part that this request visits, so that it reads and locks no
 * more than that. Returns false if the range lies after the scan's end. */
bool position_scan_narrow_range(struct position_scan *scan, struct pack_range *range);
/* Predicts txn_lock_row, like txn_probe_lock. `cold_row` is empty if the key is loaded. */
enum lock_outcome position_scan_probe_row(const struct position_scan *scan,
                                          const struct fragment_key *key, struct slice cold_row,
                                          enum lock_mode mode);
/* Sets scan->escalation before a locking scan begins its keys or its next range. */
void position_scan_choose_escalation(struct position_scan *scan);
/* Lets a range replace the lock of the key that an escalated scan has just passed. */
MUST_USE enum status position_scan_escalate(struct position_scan *scan,
                                            const struct fragment_key *key);
/* Notes in ESCALATION_RUNS that the row of this entry stays unlocked. */
MUST_USE enum status position_scan_end_run(struct position_scan *scan, struct slice entry);
/* Takes the range locks for the part of scan->visited that the scan has passed, which is all of it
 * if `stop` is SCAN_STOP_NONE. */
MUST_USE enum status position_scan_lock_range(struct position_scan *scan, enum scan_stop stop);

/* These two are defined in participant_skip.c. */

/* Makes an open scan a skip scan. Returns INVALID if the scan or its index does not allow that, and
 * CORRUPT if the suffixes are malformed. */
MUST_USE enum status position_scan_open_skip(struct position_scan *scan, const struct read *read);
/* Moves the cursor scan->entry past the entries that the request does not need. Returns false if it
 * needs no further entry of the index. */
bool position_scan_skip(struct position_scan *scan);

/* These three are defined in participant_load.c. The first loads a row, and the second handles the
 * failure of a load. The third returns whether the scan may still discard work in order to wait. */
enum scan_stop position_scan_load(struct position_scan *scan, struct slice key_bytes);
/* Applies PARTICIPANT-LOAD-4 to `key`. The fragment had `resident_count` rows before the load. */
void position_scan_pin_loaded(const struct position_scan *scan, struct slice key,
                              uint64_t resident_count);
enum scan_stop position_scan_miss(struct position_scan *scan, enum status status);
bool position_scan_may_repeat(const struct position_scan *scan);
/* Returns the number of examined rows for a reply. */
uint32_t position_scan_examined(const struct position_scan *scan);
/* Returns the cursor at which the scan stopped, allocated in the effects' arena
 * (PARTICIPANT-SCAN-1). */
struct slice position_scan_resume(const struct position_scan *scan);

#endif
