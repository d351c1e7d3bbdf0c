/* storage/state/state.h: what the parts of a shard share: who it is, its times, its log, its rows.
 *
 * A shard is one ordered log with one primary. Its parts hang in struct shard by pointers whose
 * bodies only their own rooms know; every part is handed the shard and reaches those below it
 * through their headers:
 *
 *     requests -> txn/ --append--> replica/ --bytes--> log/ (own disk), peers
 *                  ^                  |
 *                  +--- confirmed ----+      position by position, in order: state/log.h
 *
 *   roles:   idle -> learner -> backup -> equalising -> restoring -> fencing -> primary
 *            (any -> idle when a configuration does not name this node; shard.c has the table)
 *
 *   - Only a primary appends by itself; a backup appends what its primary sent. Both apply in
 *     order.
 *   (STORAGE-STATE-1) Requests are answered in the primary role; while a new primary takes over
 *       they wait (X6).
 */
#ifndef STORAGE_STATE_STATE_H
#define STORAGE_STATE_STATE_H

#include "base/arena.h"
#include "base/machine.h"
#include "base/pool.h"
#include "storage/rows/lock.h"
#include "storage/rows/outcome.h"
#include "storage/rows/schema.h"
#include "storage/rows/version.h"
#include "storage/state/common.h"
#include "storage/state/log.h"
#include "storage/state/times.h"
#include "wire/configuration.h"

struct replication;
struct following;
struct leader_check;
struct participants;
struct takeover;
struct service;
struct orphan_resolver;
struct system_shard;
struct chains;
struct backup_reads;

/* The order is that of a life; what a message may do depends on comparisons like role >=
 * SHARD_PRIMARY. */
enum shard_role {
    SHARD_IDLE,       /* no configuration names this replica */
    SHARD_LEARNER,    /* catches up; not listed */
    SHARD_BACKUP,     /* listed */
    SHARD_EQUALISING, /* new primary: its term record must be kept by every listed replica (R4) */
    SHARD_RESTORING,  /* gives the undecided prepares of its log their versions and locks (X6) */
    SHARD_FENCING,    /* fetches a fresh C as M and raises F (T9) */
    SHARD_PRIMARY,
};

struct shard {
    struct store_common *store;
    struct machine role; /* enum shard_role */
    uint16_t id;
    uint32_t term, version;  /* of the configuration in force; refuses older ones (R2) */
    uint32_t published_term; /* as it was said last (wire/published_term.h) */
    struct configuration_shard configured; /* a copy of it */
    struct shard_times times;
    struct shard_log log;
    uint64_t term_position;          /* of the TERM record of this primary */
    struct fragment_horizon horizon; /* of the last HORIZON (V1) */
    uint32_t horizon_capacity;       /* of horizon.snapshots */
    bool is_collect_due;             /* the horizon moved, or versions were superseded */
    struct arena rows_arena;         /* dies with the rows: fragments, writers */
    struct shard_schema schema;
    struct fragments *fragments;
    struct writers *writers;
    struct lock_table *locks;
    struct outcomes outcomes;
    struct participants *participants;
    struct chains *chains; /* parts of long transactions */
    struct takeover *takeover;
    struct service *service;
    struct replication *replication;
    struct following *following;
    struct backup_reads *backup_reads;
    struct leader_check *leader_check;
    struct orphan_resolver *orphan_resolver;
    struct system_shard *system; /* NULL unless this is the system shard */
};

static inline bool shard_is_primary(const struct shard *shard) {
    return shard->role.state == SHARD_PRIMARY;
}
/* Whether this node is the primary by configuration, serving or still taking over. */
static inline bool shard_leads(const struct shard *shard) {
    return shard->role.state >= SHARD_EQUALISING;
}
/* R2: a message of that term is of the past. */
bool shard_term_is_old(const struct shard *shard, uint32_t term);
/* Durability in force by the configuration; alone, it is sync whatever was asked for (R7). */
void shard_set_durability(struct shard *shard);
/* The ops of a record onto the rows, as decided at that timestamp. FULL: no memory. */
MUST_USE enum status shard_apply_ops(struct shard *shard, struct slice ops, uint64_t timestamp,
                                     uint64_t position);
/* Its incarnation has ended, says meta: nothing of that SQL daemon may begin here any more. */
bool shard_daemon_is_ended(const struct shard *shard, uint32_t incarnation);
/* Whether this configuration or a later one is in force here. The shard has then rolled back the
 * unprepared transactions of the incarnations that it ends, and refuses new ones (V5). */
bool shard_knows_revision(const struct shard *shard, uint64_t revision);

#endif
