/* base/wait_times.h: the named reasons for which a fiber waits, and the time spent on each.
 *
 * docs/reference/waits.md explains each reason to users.
 */
#ifndef BASE_WAIT_TIMES_H
#define BASE_WAIT_TIMES_H

#include "base/arena.h"

enum wait_reason {
    WAIT_NONE = 0,
    WAIT_YIELD,   /* No event. The fiber only lets the others run, and is ready at once. */
    WAIT_CLUSTER, /* A reply from a shard, as long as no more specific reason is known. */
    WAIT_ROW_LOCK,
    WAIT_METADATA_LOCK,
    WAIT_USER_LOCK,    /* GET_LOCK and its relatives. */
    WAIT_OTHER_COMMIT, /* The outcome of a prepared transaction that has written the row. */
    WAIT_TIMESTAMP,    /* The system shard's counter, for a snapshot or a commit. */
    WAIT_LOG_SYNC,     /* The primary's disk. */
    WAIT_BACKUP,       /* The backup replicas, which confirm a log record or the primary's term. */
    WAIT_FAILOVER,     /* A new primary, or a new leading controller. */
    WAIT_BUCKET_MOVE,
    WAIT_MEMORY,    /* Memory that a shard is freeing. */
    WAIT_DISK_READ, /* Rows that a shard reads from its sorted files. */
    WAIT_AUTO_INCREMENT,
    WAIT_SCHEMA_CHANGE, /* The controller, which carries out the statement's DDL. */
    WAIT_BINLOG,        /* A stream daemon, or a transaction that has yet to be applied. */
    WAIT_SQL_PEER,      /* The other SQL daemons. */
    WAIT_GROUP_COMMIT,  /* Another Redis client, which commits this client's writes. */
    WAIT_THROTTLE,      /* A pause that leaves capacity for other work. */
    WAIT_RETRY,         /* A pause before work that has met a conflict runs again. */
    WAIT_CLIENT,        /* The client, to read results. */
    WAIT_CLIENT_DATA,   /* The client, to send LOCAL INFILE data. */
    WAIT_DEADLINE,      /* The time in deadline_us, for SLEEP or an idle background task. */
    WAIT_WORKER,        /* A worker thread, which hashes a password or runs a long library call. */
    WAIT_CPU, /* Its turn in the scheduler of this or another daemon (base/scheduler.h). */
    WAIT_REASON_COUNT
};
static_assert(WAIT_REASON_COUNT <= 32, "a set of reasons is a u32");

/* Returns the name in EXPLAIN ANALYZE, logs and metrics, such as "row_lock". */
const char *wait_reason_name(enum wait_reason reason);
/* Returns the state in the process list, or NULL if a statement that waits for this reason counts
 * as executing. */
const char *wait_reason_state(enum wait_reason reason);

/* No moment is counted for two reasons, so the sum never exceeds the elapsed time. */
struct wait_times {
    uint32_t reasons; /* A bit for each reason whose time may be nonzero. */
    /* The sequential round trips to other hosts within these waits (cluster/rpc/host_trips.h). */
    uint32_t round_trip_count;
    uint64_t us[WAIT_REASON_COUNT];
};

static inline void wait_times_add(struct wait_times *times, enum wait_reason reason, uint64_t us) {
    times->reasons |= 1u << reason;
    times->us[reason] += us;
}
static inline void wait_times_clear(struct wait_times *times) {
    for (; times->reasons != 0; times->reasons &= times->reasons - 1)
        times->us[__builtin_ctz(times->reasons)] = 0;
    times->round_trip_count = 0;
}
/* Returns what MySQL calls the lock time. */
static inline uint64_t wait_times_lock_us(const struct wait_times *times) {
    return times->us[WAIT_ROW_LOCK] + times->us[WAIT_METADATA_LOCK];
}

/* The waits of many statements for one reason. `count` is the number of those that waited. */
struct wait_total {
    uint64_t count, sum_us, min_us, max_us;
};
/* Adds one statement's waits to `totals`, which is indexed by reason. */
void wait_totals_add(struct wait_total totals[WAIT_REASON_COUNT], const struct wait_times *times);

#endif
