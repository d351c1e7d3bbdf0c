/* storage/txn/participant_scan.h: the rows of a READ's or CHANGE's positions, one after the other,
 * locked if asked.
 *
 *   (PARTICIPANT-SCAN-1) A scan goes on from `resume` and leaves one behind: | u32 position | entry
 *       key behind which to go on |.
 *   - It stops before what it must wait for, and before more than a step's rows; what is done stays
 *     done.
 */
#ifndef STORAGE_TXN_PARTICIPANT_SCAN_H
#define STORAGE_TXN_PARTICIPANT_SCAN_H

#include "storage/txn/run.h"
#include "wire/pack.h"

enum scan_stop {
    SCAN_STOP_NONE,    /* goes on */
    SCAN_STOP_END,     /* all positions are done */
    SCAN_STOP_FULL,    /* a limit of this step or answer: more from resume on */
    SCAN_STOP_LIMIT,   /* the row limit: nothing more is wanted */
    SCAN_STOP_LOCK,    /* the row behind resume is locked: the lock request is queued */
    SCAN_STOP_LOCKED,  /* the row before resume is locked, and the scan only reports that */
    SCAN_STOP_OUTCOME, /* the row behind resume is prepared by `waits_for` */
    SCAN_STOP_FAILED,  /* `status` */
};

/* A place in a scan's order, as wire/request.h describes it. */
struct position_cursor {
    uint32_t position;
    struct slice entry;
};

struct position_scan {
    struct run *run;
    struct shard_table *table;
    uint32_t ordinal; /* of the index */
    enum lock_mode lock_mode;
    uint8_t wait_policy, position_kind, flags;
    uint8_t lock_flags; /* enum read_lock_flags */
    uint32_t lock_wait_ms;
    uint32_t row_limit; /* accepted rows; 0: none */
    struct version_view view;
    struct slice positions;
    const struct program *program; /* NULL: none */
    struct program_run *program_run;
    const struct work_budget *work_budget; /* the run's */
    bool has_filter;
    bool only_counts; /* rows of ranges go to program_count, not to `accept` */

    /* the work on an accepted row: READ gives, CHANGE writes; may stop. A row that the filter could
     * not judge comes, too: then `is_unjudged`. */
    enum scan_stop (*accept)(struct position_scan *scan, struct slice key, struct slice row);
    void *context;

    uint32_t position;            /* ordinal of the point or range at hand */
    struct buffer entry;          /* entry key behind which to go on in it; empty: from its begin */
    struct position_cursor until; /* where the scan ends */
    struct reader reader;         /* of positions, behind the one at hand */
    struct pack_range range;      /* at hand */
    bool is_inverted;             /* the index has several entries a row (FRAGMENT-INVERTED-2) */
    uint32_t accepted, examined;
    bool is_unjudged;  /* the row at hand: a stub without its values, or too much for a step */
    bool has_met;      /* a row of the position at hand, dropped by the filter or not */
    bool has_enough;   /* of that position: READ_ONE_OF_EACH */
    bool has_progress; /* something was passed since the scan began */
    /* a row that another transaction holds is passed over, not waited for, when the filter drops
     * what was committed last */
    bool is_semi_consistent;
    bool reports_locks; /* a locked row ends the scan with LOCKED instead of a wait or an error */
    bool covers_rows;   /* its ranges stand for the shared locks of their rows (RANGE-LOCK-6) */
    /* With LOCKED in a semi-consistent read: the row's last committed version; or empty. */
    struct slice locked_row;
    uint32_t waits_for;
    enum status status;
    uint32_t error_detail;
};

/* Opens program and parameters: OK, CORRUPT, INVALID. */
MUST_USE enum status position_scan_program(struct position_scan *scan, struct slice program,
                                           struct slice parameters);
/* Begins at the cursor `resume` and ends at `until` (PARTICIPANT-SCAN-1). Either may be empty.
 * Returns CORRUPT if one is malformed. */
MUST_USE enum status position_scan_open(struct position_scan *scan, struct slice resume,
                                        struct slice until);
/* Runs until it stops. */
enum scan_stop position_scan_run(struct position_scan *scan);
/* What a lock said: go on, `skip_out` without the row, or stop. */
enum scan_stop position_scan_locked(struct position_scan *scan, enum lock_outcome outcome,
                                    bool *skip_out);
/* participant_range.c: locks what was passed of the range before `stop`; NONE: all of it. FULL. */
MUST_USE enum status position_scan_close_range(struct position_scan *scan,
                                               const struct pack_range *range, enum scan_stop stop);
/* Where it stopped, in the effects' arena (PARTICIPANT-SCAN-1). */
struct slice position_scan_resume(const struct position_scan *scan);

#endif
