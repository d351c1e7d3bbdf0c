/* storage/rows/outcome.h: the outcomes of finished transactions, kept for participants that ask
 * later (X4, X5).
 *
 * Every replica builds this table from the log, so that replicas agree and checkpoints can store
 * it. Each SQL daemon reports a low watermark, a transaction number below which it needs no
 * outcomes except for a list of exceptions. An incarnation is one run of a SQL daemon.
 *
 *   - An outcome, including an abort that only blocks late requests, stays until the low watermark
 *     of its SQL daemon has passed it (X5).
 *   (OUTCOME-1) A transaction below the low watermark that is not an exception is over. The shard
 *       refuses every message about it.
 *   (OUTCOME-2) An incarnation that the controller has ended starts no new transactions. Other
 *       shards may still hold its prepared transactions and ask for their outcomes. Its commits are
 *       therefore kept, and its other transactions are presumed aborted. The controller lists an
 *       ended incarnation for a long time. After that, the shard forgets it and presumes nothing.
 *   (OUTCOME-3) An OUTCOME_KIND_ENDED entry records an unprepared transaction that this shard
 *       aborted by itself (X10). It is not logged, and is dropped when the term changes, as the
 *       transaction would have been.
 */
#ifndef STORAGE_ROWS_OUTCOME_H
#define STORAGE_ROWS_OUTCOME_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "storage/rows/version.h"
#include "wire/request.h"

enum outcome_kind { OUTCOME_KIND_COMMITTED = 1, OUTCOME_KIND_ABORTED = 2, OUTCOME_KIND_ENDED = 3 };

struct outcome_entry {
    struct list_link link;      /* in its SQL daemon's list, in order of arrival */
    struct outcome_entry *next; /* next entry with the same hash */
    struct writer_id id;
    enum outcome_kind kind;
    uint64_t timestamp; /* the commit timestamp, for OUTCOME_KIND_COMMITTED */
    uint64_t position;  /* log position of the outcome; inquiries wait until it is confirmed */
    /* The matched and changed row counts of a write request that also committed the transaction. A
     * SQL daemon that lost the reply gets them with the outcome. */
    uint32_t matched, changed;
};

enum outcome_daemon_state {
    OUTCOME_DAEMON_LIVE,
    OUTCOME_DAEMON_ENDED, /* the controller has declared this SQL daemon process dead (OUTCOME-2) */
    OUTCOME_DAEMON_FORGOTTEN,
};

/* The outcomes of one run of a SQL daemon, which needs none numbered below low_watermark. */
struct outcome_daemon {
    uint32_t incarnation;
    enum outcome_daemon_state state;
    uint64_t low_watermark;
    /* ascending transaction numbers below low_watermark that are still needed */
    uint64_t *exceptions;
    uint32_t exception_count, exception_capacity;
    struct list outcomes;
};

struct outcomes {
    struct chunk_source *source;
    struct pool pool, daemon_pool;
    struct map by_hash;   /* hash of id -> chain of struct outcome_entry */
    struct map by_daemon; /* id of a SQL daemon's run -> struct outcome_daemon */
};

void outcomes_open(struct outcomes *outcomes, struct chunk_source *source);
void outcomes_close(struct outcomes *outcomes);

/* Returns the outcome of a transaction, or NULL if none is stored. */
const struct outcome_entry *outcome_find(const struct outcomes *outcomes, struct writer_id id);
/* Records an outcome. Recording the same outcome again does nothing, and a logged outcome replaces
 * an unlogged abort by this shard. Returns BUSY if the table is full. */
MUST_USE enum status outcome_put(struct outcomes *outcomes, const struct outcome_entry *outcome);
/* Returns whether messages about the transaction must be refused, because its SQL daemon has
 * reported it as finished (OUTCOME-1) or was declared dead. */
bool outcome_is_over(const struct outcomes *outcomes, struct writer_id id);
/* Returns whether the transaction is presumed aborted (OUTCOME-2). That is the case if its SQL
 * daemon died without reporting it as finished, and this shard has no commit for it. */
bool outcome_is_presumed_aborted(const struct outcomes *outcomes, struct writer_id id);
/* Advances a SQL daemon's low watermark, the transaction number below which outcomes are forgotten.
 * A lower watermark is ignored. `exceptions` must hold ascending u64 values below the watermark, or
 * the result is CORRUPT. Returns BUSY if the table of daemons is full. */
MUST_USE enum status outcome_low_watermark(struct outcomes *outcomes, uint32_t incarnation,
                                           uint64_t low_watermark, struct slice exceptions);
/* Returns whether a low watermark is worth logging, because it is higher than the known one, or
 * equal with fewer exceptions. */
bool outcome_low_watermark_is_newer(const struct outcomes *outcomes, uint32_t incarnation,
                                    uint64_t low_watermark, uint32_t exception_count);
/* Returns whether the table has an entry for this incarnation (one run of a SQL daemon), and the
 * controller has not declared it dead. */
bool outcome_knows_daemon(const struct outcomes *outcomes, uint32_t incarnation);
/* Records that the controller has declared an incarnation (one run of a SQL daemon) dead, and that
 * it has no transaction left in this shard. From then on only its commits are kept, and its other
 * transactions are presumed aborted (OUTCOME-2). */
void outcome_end_daemon(struct outcomes *outcomes, uint32_t incarnation);
/* Forgets even the commits of a dead incarnation (one run of a SQL daemon), because the controller
 * has dropped it from its list of dead incarnations (OUTCOME-2). */
void outcome_forget_daemon(struct outcomes *outcomes, uint32_t incarnation);
/* Drops the entries of unprepared transactions that this primary aborted by itself
 * (OUTCOME_KIND_ENDED). They are not logged, and are not needed once the shard has a new primary
 * (OUTCOME-3). */
void outcome_forget_ended(struct outcomes *outcomes);
uint64_t outcome_count(const struct outcomes *outcomes);

/* Iterates over the SQL daemons for a checkpoint, and returns NULL at the end. *cursor starts at 0.
 */
const struct outcome_daemon *outcome_daemon_next(const struct outcomes *outcomes, uint64_t *cursor);

#endif
