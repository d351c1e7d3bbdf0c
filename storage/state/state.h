/* storage/state/state.h: struct shard, the state of one replica that all modules of storage/ share.
 *
 * A shard is one ordered log with one primary. Each module keeps its own state behind a pointer in
 * struct shard, and calls the modules below it through their headers:
 *
 *     requests -> txn/ --append--> replica/ --bytes--> log/ (the local disk), peers
 *                  ^                  |
 *                  +--- confirmed ----+      in log order (state/log.h)
 *
 * Only the primary creates log records. A backup appends the records that its primary sends.
 * storage/shard/shard_role.c has the transitions between the roles.
 *
 *   (STORAGE-STATE-1) A replica serves requests in the role SHARD_PRIMARY. During the stages of a
 *       failover that precede it, requests wait (X6).
 */
#ifndef STORAGE_STATE_STATE_H
#define STORAGE_STATE_STATE_H

#include "base/arena.h"
#include "base/deadline.h"
#include "base/machine.h"
#include "base/pool.h"
#include "storage/rows/lock.h"
#include "storage/rows/outcome.h"
#include "storage/rows/schema.h"
#include "storage/rows/version.h"
#include "storage/state/binlog.h"
#include "storage/state/common.h"
#include "storage/state/log.h"
#include "storage/state/ownership.h"
#include "storage/state/times.h"
#include "wire/configuration.h"
#include "wire/past_level.h"

struct replication;
struct following;
struct leader_check;
struct leader_lease;
struct loans;
struct durable;
struct participants;
struct failover;
struct service;
struct orphan_resolver;
struct system_shard;
struct chains;
struct follower_reads;
struct comparison;
struct carried;
struct retirement;
struct hand_over_attempt;
struct move;
struct inheritances;
struct row_counts;
struct feed;
struct lsm_manifest;
struct shard_loader;
struct range_repair;
struct warm_keys_state;

/* The roles of a replica. Their order matters, because the code compares them: all roles from
 * SHARD_EQUALISING on belong to a primary. */
enum shard_role {
    SHARD_IDLE,       /* the configuration does not assign the shard to this node */
    SHARD_LEARNER,    /* catches up, and is not in sync */
    SHARD_BACKUP,     /* in sync, and follows the primary */
    SHARD_EQUALISING, /* new primary; makes the in-sync replicas' logs equal to its own (R4) */
    /* new primary; restores the versions and locks of prepared transactions (X6) */
    SHARD_RESTORING,
    /* A new primary that fetches the snapshot counter from the system shard and raises the fence,
     * the cluster's count of failovers (T9). */
    SHARD_FENCING,
    SHARD_PRIMARY,
};

/* A shard's place in the schedule of its store (storage/node/schedule.h). */
struct shard_schedule {
    struct list_link active, entered;
    struct deadline deadline; /* the result of shard_deadline after the shard's last step */
    bool is_turn_end_owed;
};

struct shard {
    struct store_common *store;
    struct shard_schedule schedule;
    struct machine role; /* enum shard_role */
    uint16_t id;
    uint32_t term, version;                /* the current term and configuration version (R2) */
    struct configuration_shard configured; /* this shard's entry of the latest configuration */
    struct shard_times times;
    struct shard_past past;
    struct shard_log log;
    uint64_t term_position;          /* the position of this primary's first log record, or 0 */
    struct fragment_horizon horizon; /* the GC horizon and live snapshots last received (V1) */
    uint32_t horizon_capacity;       /* allocated length of horizon.snapshots */
    bool is_collect_due;             /* whether garbage collection may find something to free */
    struct arena rows_arena; /* holds fragments, writers and locks, and is freed with the rows */
    struct shard_schema schema;
    struct fragments *fragments;
    struct lsm_tree *tree;
    /* The shard is being restored from items, and its dictionary is not in memory yet. */
    bool is_loading;
    struct lsm_manifest *restored_files; /* collects the FILE items until SHARD_END, or NULL */
    struct shard_loader *loader;
    struct range_repair *range_repair;
    struct warm_keys_state *warm_keys;
    uint64_t eviction_generation; /* the last flush of the tree that eviction has asked for */
    struct writers *writers;
    struct lock_table *locks;
    struct outcomes outcomes;
    struct participants *participants;
    struct chains *chains; /* the logged changes (PART records) of undecided long transactions */
    struct failover *failover;
    struct service *service;
    struct replication *replication;
    struct following *following;
    struct follower_reads *follower_reads;
    struct leader_check *leader_check;
    struct leader_lease *lease;
    struct loans *loans;
    struct durable *durable;
    struct orphan_resolver *orphan_resolver;
    struct comparison *comparison;
    struct retirement *retirement;
    struct hand_over_attempt *hand_over;
    struct move *move;
    struct carried *carried; /* open transactions received in a planned primary change (E2) */
    /* On a backup, the log position at which the primary wants rows compared, or 0 (R11). */
    uint64_t compare_position;
    struct system_shard *system;       /* NULL unless this is the system shard */
    struct inheritances *inheritances; /* range locks that moved here with their buckets (E6) */
    struct row_counts *row_counts;
    struct bulk_requests *bulk_requests;
    uint64_t
        bulk_position; /* the last record of a bulk load that this primary has appended, or 0 */
    struct shard_ownership ownership;
    struct shard_binlog binlog;
    struct feed *feed; /* NULL until a binlog writer reads this replica's log */
    struct scheduler_entry jobs[SHARD_JOB_COUNT];
};

static inline bool shard_is_primary(const struct shard *shard) {
    return shard->role.state == SHARD_PRIMARY;
}
/* Returns whether this replica is the primary, even if its failover is not finished yet. */
static inline bool shard_leads(const struct shard *shard) {
    return shard->role.state >= SHARD_EQUALISING;
}
/* Returns whether this replica is a primary whose commits go into a binlog (S1, S3). */
static inline bool shard_has_binlog(const struct shard *shard) {
    return shard->binlog.appended.stage != SHARD_BINLOG_OFF;
}
/* Returns the value for a DONE's `position`, which a daemon below FORMAT_LEVEL_0_12 cannot read. */
static inline uint64_t shard_position_for_reply(const struct shard *shard, uint64_t position) {
    const struct cluster_configuration *configuration = shard->store->configuration;
    return configuration != NULL && past_level_has_history(configuration->format_level) ? position
                                                                                        : 0;
}
/* Notes that the files no longer show the states before now, because rows were repaired. */
static inline void shard_past_note_repair(struct shard *shard) {
    shard->past.repaired_below = MAX(shard->past.repaired_below, shard->times.max_commit_timestamp);
}
/* Returns whether a message of this term must be refused as stale (R2). */
bool shard_term_is_old(const struct shard *shard, uint32_t term);
/* Passes the configured durability mode to the redo log. A shard with one in-sync replica always
 * syncs (R7). */
void shard_set_durability(struct shard *shard);
/* Applies a record's row changes as committed at `timestamp`. Returns FULL if memory is lacking,
 * NOT_CACHED if it waits for the LSM tree, or DAMAGED. The next call must then pass the same
 * changes, because it continues among them. */
MUST_USE enum status shard_apply_ops(struct shard *shard, struct slice ops, uint64_t timestamp,
                                     uint64_t position);
/* Works like shard_apply_ops, but subtracts each change from *rows_io, and returns END at 0. */
MUST_USE enum status shard_apply_some(struct shard *shard, struct slice ops, uint64_t timestamp,
                                      uint64_t position, uint32_t *rows_io);
/* Returns whether the controller has declared this incarnation of a SQL daemon dead. The shard must
 * then start no transaction for it. */
bool shard_daemon_is_ended(const struct shard *shard, uint32_t incarnation);
/* Returns whether this node has the given configuration revision or a later one. If so, the shard
 * has already aborted the unprepared transactions of every SQL daemon that this revision lists as
 * dead, and refuses new ones from them (V5). */
bool shard_knows_revision(const struct shard *shard, uint64_t revision);

#endif
