/* sim/checker/history.h: the record of what clients were told, and of the first violation in a run.
 *
 * The key-value workload (sim/workload/workload.c) uses three tables with the columns (id, value):
 *
 *     ledger    Each row is inserted once, with a new id.
 *     account   Transfers move money between the rows, so their sum is constant.
 *     counter   The rows are only ever incremented.
 *
 *   (HISTORY-1) An acknowledged ledger row exists forever, with its value. A row whose insert was
 *       reported as aborted never exists.
 *   (HISTORY-2) The accounts have the same sum in every snapshot.
 *   (HISTORY-3) A read of a counter includes every increment that was acknowledged before the read
 *       began. In other words, no read is stale.
 *   (HISTORY-4) At the end, a counter equals its acknowledged increments plus at most those with an
 *       unknown outcome.
 *   (HISTORY-5) A snapshot includes only increments whose commit was requested before the snapshot
 *       was taken (T4).
 *   (HISTORY-6) An upsert reports exactly the rows that it has found and changed (X23).
 *   (HISTORY-7) A snapshot includes no ledger row that a later locking read has not found (X24).
 *
 * Only the first violation is kept, because later ones may be its consequences.
 */
#ifndef SIM_CHECKER_HISTORY_H
#define SIM_CHECKER_HISTORY_H

#include "base/check.h"

#define HISTORY_LEDGER_MAX    30000
#define HISTORY_ACCOUNTS      12
#define HISTORY_ACCOUNT_START 1000
#define HISTORY_COUNTERS      6

/* The outcome of a write, as far as its client knows it. */
enum history_outcome {
    HISTORY_NONE = 0,
    /* Requested but not answered. This is final if the client's SQL daemon crashes. */
    HISTORY_PENDING,
    HISTORY_COMMITTED, /* The commit was acknowledged. */
    HISTORY_ABSENT,    /* The write certainly did not commit. */
    HISTORY_IN_DOUBT,
};

/* The kinds of violation, each with the checker name that reports and --only use. */
#define FOUND_LIST(F)                                                                              \
    F(LOST, "lost")               /* acknowledged data is missing or wrong */                      \
    F(GHOST, "ghost")             /* data exists that was aborted or deleted */                    \
    F(STALE, "stale")             /* a read misses an earlier acknowledged commit */               \
    F(SNAPSHOT, "snapshot")       /* a snapshot is inconsistent, or has changed */                 \
    F(FUTURE, "future")           /* a snapshot includes a later commit */                         \
    F(PAST, "past")               /* a read of the past or an undo was wrong */                    \
    F(TWICE, "twice")             /* two clients got something that is exclusive */                \
    F(COUNT, "count")             /* a row count or an insert id was wrong */                      \
    F(INDEX, "index")             /* an index disagrees with its table */                          \
    F(JOIN, "join")               /* a join in the shards has given a wrong result */              \
    F(FILES, "files")             /* an LSM tree disagrees with the rows in memory */              \
    F(ROUTING, "routing")         /* a search has missed a shard that has its rows */              \
    F(CONSTRAINT, "constraint")   /* a row violates a constraint or trigger */                     \
    F(TABLE_LOCK, "table lock")   /* DDL or LOCK TABLES ignored a transaction */                   \
    F(ATOMICITY, "atomicity")     /* a DDL statement took effect only in part */                   \
    F(JOB, "job")                 /* a schema change job never ends */                             \
    F(DEADLOCK, "deadlock")       /* locking in key order has deadlocked */                        \
    F(SHARED_LOCK, "shared lock") /* a row changed under a shared lock */                          \
    F(OWNER, "owner")             /* an account is not charged for what it owns */                 \
    F(REFUSAL, "refusal")         /* a statement got an impossible error */                        \
    F(DICTIONARY, "dictionary")   /* the dictionary differs or went back */                        \
    F(TERM, "term")               /* an old term was served (CHECKER-1) */                         \
    F(LEADER, "leader")           /* a term has two primaries (CHECKER-2) */                       \
    F(LEASE, "lease")             /* a lease or a loan lasts too long (CHECKER-10) */              \
    F(ENDED, "ended")             /* a node stopped by itself (CHECKER-3) */                       \
    F(STEP, "long step")          /* a step did too much work (CHECKER-4) */                       \
    F(SIZE, "size")               /* a message or write is too big (CHECKER-5) */                  \
    F(MEMORY, "memory")           /* memory fills up (CHECKER-6, CHECKER-12) */                    \
    F(REPLICAS, "replicas")       /* replicas differ, or one has run ahead */                      \
    F(CHECKSUM, "checksum")       /* the replicas' own comparison has found a difference */        \
    F(DISK, "disk")               /* a full or stalled disk was handled wrongly */                 \
    F(REST, "rest")               /* an idle cluster still has locks or work */                    \
    F(HOST, "host")               /* the loss of one host was not tolerated */                     \
    F(ZONE, "zone")               /* a zone is crowded, left by a read, or missed */               \
    F(PARTITION, "partition")     /* a silent host or link was not worked around */                \
    F(IDENTITY, "identity")       /* wrong files were used, or a number was reused */              \
    F(COPIES, "copies")           /* a planned change gave up a copy that was needed */            \
    F(MEMBERS, "members")         /* the groups do not have the wanted members */                  \
    F(ADMISSION, "admission")     /* a host was wrongly admitted or refused */                     \
    F(TOLERANCE, "tolerance")     /* the cluster needed a host that was said to be dispensable */  \
    F(QUORUM, "quorum")           /* a planned change took a member that etcd needed */            \
    F(HAND_OVER, "hand-over")     /* a client noticed a planned move of a primary */               \
    F(DELAY, "delay")             /* a request took longer than is promised */                     \
    F(CLASS, "class")             /* work was scheduled in the wrong class */                      \
    F(SHARE, "share")             /* work did not get its share of a daemon's time */              \
    F(EPOCH, "epoch")             /* a deposed controller was obeyed */                            \
    F(ELECTION, "election")       /* a leader was replaced too late or without need */             \
    F(MOVE, "move")               /* both stores of the placement were in use */                   \
    F(BUCKETS, "buckets")         /* a bucket has two owners, none, or rows elsewhere */           \
    F(RETIRED, "retired")         /* a shard has retired too early, or is not dropped */           \
    F(LEVEL, "format level")      /* a format level was used or raised too early */                \
    F(APPLIER, "applier")         /* a replica is not a prefix of its source */                    \
    F(BINLOG, "binlog")           /* the binlog is wrong, differs or has ended */                  \
    F(ARCHIVE, "archive")         /* the uploaded binlog lacks what it promises */                 \
    F(REPORT, "report")           /* a monitoring table has shown something false */               \
    F(PROGRESS, "progress")       /* the cluster is stuck although faults ended */                 \
    F(CHECK, "broken CHECK")      /* an assertion failed, or the run crashed */

#define FOUND_ENUM(name, words) FOUND_##name,
enum found { FOUND_NOTHING, FOUND_LIST(FOUND_ENUM) FOUND_KINDS };
#undef FOUND_ENUM

const char *found_name(enum found found);

struct history_counter {
    uint64_t attempted, acked, unknown;
};

/* The measurements that the key-value clients make during planned changes
 * (sim/operator/planned.h) and failovers (sim/fault/failover.h). */
struct history_probes {
    bool is_on;
    /* The slowest of the timed actions, how long it took, and when it ended. */
    const char *longest;
    uint64_t longest_us, longest_end_us;
    uint64_t hold_until_us; /* One client keeps a transaction open until then. */
    bool is_held;
    uint64_t held_count;
};

struct history {
    /* The outcome (enum history_outcome) of the INSERT of each row of the table `ledger`, by id. */
    uint8_t ledger[HISTORY_LEDGER_MAX];
    /* Whether a ledger row was inserted in the same transaction as the previous one. */
    bool is_with_previous[HISTORY_LEDGER_MAX];
    uint32_t ledger_count;
    struct history_counter counters[HISTORY_COUNTERS];
    uint64_t commits, aborts, unknowns, reads, snapshots, refusals;
    /* Counters of the SQL workloads: statements, errors, ER_RECORD_FILE_FULL (1114) errors, schema
     * changes, comparisons of an index with its table, and inserts or updates that committed under
     * a range lock (`bookings`). */
    uint64_t statements, errors, full_errors, changes, comparisons, bookings;
    uint64_t evicted_keys;              /* The Redis keys that a client has found evicted. */
    uint64_t past_reads, past_refusals; /* The reads of the past that have succeeded and failed. */
    uint64_t undos;                     /* The FLASHBACK statements whose result was checked. */
    /* The errors that only a failure should cause, and a description of the last one. */
    uint64_t interruptions;
    char interruption[160];
    struct history_probes probes;
    uint64_t term_sum;     /* Of all shards in the newest configuration. Each failover raises it. */
    uint64_t closed_links; /* How often a SQL daemon has lost its link to a storage node. */
    uint32_t binlog_generation; /* The stream that runs according to the controller, or 0. */
    bool expects_power_failures, expects_bucket_moves;
    /* Reads may contradict real time, but nothing else may go wrong (T15). */
    bool has_wrong_clocks;
    bool has_host_zones;
    int64_t zone_checksum;   /* Of the zone's name that a session has seen first, or 0. */
    bool drains_branches;    /* The XA clients decide their branches, and begin no new ones. */
    bool must_reset_root;    /* A recovery has suspended all accounts (R9). */
    uint64_t power_failures; /* The failures that may have lost acknowledged commits (D5). */
    enum found only;  /* If this is not FOUND_NOTHING, all other kinds of violation are ignored. */
    enum found found; /* The kind of the first violation, or FOUND_NOTHING. */
    char violation[256]; /* The message of the first violation. */
    /* If this is not NULL, it is called when the first violation has been recorded. */
    void (*on_violation)(const struct history *history);
};

/* Records a violation with a printf-style message, unless one is recorded already or `only`
 * excludes its kind. The run continues, unless `on_violation` ends the process. */
void history_violation(struct history *history, enum found found, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Like history_violation, for a violation that the loss of an acknowledged commit would explain. It
 * records nothing after a power failure that may cause such a loss (sim/fault/power.h). */
void history_loss(struct history *history, enum found found, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Counts an error that a planned move of a primary must not cause (E2). */
void history_interruption(struct history *history, const char *format, ...) PRINTF_LIKE(2, 3);

#endif
