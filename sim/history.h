/* sim/history.h: what clients were told, and what may therefore be in the database.
 *
 * Three tables of (id, value):
 *   ledger    rows inserted once, with an id never used before
 *   account   a fixed sum that transfers move about
 *   counter   rows that are only ever incremented
 *
 *   (HISTORY-1) A ledger row that was acknowledged is there, with its value, for ever; one that was
 *       answered "certainly not committed" never is.
 *   (HISTORY-2) Every snapshot of all accounts has the same sum.
 *   (HISTORY-3) A read of a counter that began after `acked` increments were acknowledged gives at
 *       least that many, and at most as many as were attempted when it ended (real-time order, no
 *       stale read).
 *   (HISTORY-4) At the end a counter has between acked and attempted increments, and exactly acked
 *       if no outcome is unknown.
 *   (HISTORY-5) A snapshot shows at most as many increments of a counter as had asked for their
 *       commit when the snapshot was given.
 * Only the first violation counts: what comes behind it may be its doing.
 */
#ifndef SIM_HISTORY_H
#define SIM_HISTORY_H

#include "base/check.h"

#define HISTORY_LEDGER_MAX    30000
#define HISTORY_ACCOUNTS      12
#define HISTORY_ACCOUNT_START 1000
#define HISTORY_COUNTERS      6

enum fate {
    FATE_NONE = 0,
    FATE_TRYING, /* asked for; a crash of the client's daemon leaves it here */
    FATE_DONE,   /* acknowledged */
    FATE_ABSENT, /* certainly not committed */
    FATE_UNKNOWN,
};

/* Which checker has found something, and what it says first. */
#define FOUND_LIST(F)                                                                              \
    F(LOST, "lost")               /* what was acknowledged is not there, or not as it was */       \
    F(GHOST, "ghost")             /* what is absent for sure is there */                           \
    F(STALE, "stale")             /* a read is behind what was acknowledged before it */           \
    F(SNAPSHOT, "snapshot")       /* one is not whole, or not the same twice */                    \
    F(FUTURE, "future")           /* a snapshot shows a commit that was asked for after it */      \
    F(TWICE, "twice")             /* what may be there once is there twice */                      \
    F(COUNT, "count")             /* somebody was told a number that is not true */                \
    F(INDEX, "index")             /* an index and its table differ */                              \
    F(CONSTRAINT, "constraint")   /* a row breaks a constraint or trigger that is in force */      \
    F(TABLE_LOCK, "table lock")   /* DDL or LOCK TABLES has overtaken a transaction */             \
    F(DEADLOCK, "deadlock")       /* among transactions that lock in key order */                  \
    F(SHARED_LOCK, "shared lock") /* a row has changed under one */                                \
    F(OWNER, "owner")             /* an account is not charged for what it holds */                \
    F(REFUSAL, "refusal")         /* an error that can never be right */                           \
    F(DICTIONARY, "dictionary")   /* sim/dictionary_checker.h */                                   \
    F(TERM, "term")               /* CHECKER-1 */                                                  \
    F(LEADER, "leader")           /* CHECKER-2 */                                                  \
    F(ENDED, "ended")             /* CHECKER-3 */                                                  \
    F(STEP, "long step")          /* CHECKER-4 */                                                  \
    F(SIZE, "size")               /* CHECKER-5 */                                                  \
    F(MEMORY, "memory")           /* CHECKER-6, or old versions at rest */                         \
    F(REPLICAS, "replicas")       /* two that have applied the same differ */                      \
    F(REST, "rest")               /* locks, transactions or schema work are left over */           \
    F(HOST, "host")               /* its loss cost rows, or was several events */                  \
    F(PROGRESS, "progress")       /* nothing goes on though no fault is left */                    \
    F(CHECK, "broken CHECK")      /* of a machine */

#define FOUND_ENUM(name, words) FOUND_##name,
enum found { FOUND_NOTHING, FOUND_LIST(FOUND_ENUM) FOUND_KINDS };
#undef FOUND_ENUM

const char *found_name(enum found found);

struct history_counter {
    uint64_t attempted, acked, unknown;
};

struct history {
    uint8_t ledger[HISTORY_LEDGER_MAX]; /* enum fate by id */
    uint32_t ledger_count;
    struct history_counter counters[HISTORY_COUNTERS];
    uint64_t commits, aborts, unknowns, reads, snapshots, refusals;
    /* Of SQL: statements, errors, those for full memory, changes of the schema, comparisons of
     * indexes, nights booked. */
    uint64_t statements, errors, fulls, changes, comparisons, stays;
    enum found only;     /* nothing else counts; FOUND_NOTHING: everything does */
    enum found found;    /* FOUND_NOTHING: no violation */
    char violation[256]; /* in words */
};

/* printf-like; keeps the first. */
void history_violation(struct history *history, enum found found, const char *format, ...)
    PRINTF_LIKE(3, 4);

#endif
