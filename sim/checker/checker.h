/* sim/checker/checker.h: invariants that are checked after every step of a storage node.
 *
 * These checks find a broken rule even if no client notices it.
 *
 *   (CHECKER-1) Once a node has used a term of a shard, it serves no message of an earlier term
 *       (R2).
 *   (CHECKER-2) In each term, a shard has at most one primary, with one incarnation.
 *   (CHECKER-3) A storage node or the controller stops by itself only if the simulator has
 *       corrupted or exchanged its files. A false alarm about a directory is thus a violation.
 *   (CHECKER-4) No step is long. A step touches at most as many allocations of row memory as
 *       STEP_ROWS_MAX rows can have.
 *   (CHECKER-5) No message and no disk write is larger than one batch plus one log record.
 *   (CHECKER-6) Superseded row versions never fill half of a node's memory for long, even if
 *       clients are idle or never read (V1). They may do so briefly, after an UPDATE of all rows or
 *       while a new primary of the system shard has not heard from all SQL daemons. The check is
 *       suspended while a fault keeps the node from learning which snapshots are in use.
 *       Versions that a live snapshot needs do not count, because eviction bounds them.
 *   (CHECKER-7) The background comparison of the replicas reports no difference (R11).
 *   (CHECKER-8) A replica discards confirmed records only after a power failure that may have cost
 *       its shard those records (D5).
 *   (CHECKER-9) An in-sync backup has applied only what its primary has confirmed (R3). It has the
 *       TERM record of a primary that has finished making the logs equal (R4).
 *   (CHECKER-10) No primary has a lease once a primary of a later term has confirmed a record
 *       (T15).
 *   (CHECKER-11) A backup with a loan has stored every record that any replica has confirmed (T16).
 *   (CHECKER-12) A node's rows stay near their budget (M1), and its open transactions leave a part
 *       of that free (M5).
 *   (CHECKER-13) A node that lacks the newest list of restore points takes its own for complete
 *       only below the points that it has missed (H2).
 *
 * CHECKER-4, CHECKER-6 and CHECKER-9 to CHECKER-13 look inside the nodes. The other checks see only
 * the effects of a step, so they do not depend on how the node implements a rule.
 */
#ifndef SIM_CHECKER_CHECKER_H
#define SIM_CHECKER_CHECKER_H

#include "meta/meta.h"
#include "sim/checker/history.h"
#include "sim/core/sim.h"
#include "storage/inspect.h"

#define CHECKER_NODES_MAX  SIM_NODES_MAX
#define CHECKER_SHARDS_MAX SIM_SHARDS_MAX
#define CHECKER_TERMS_MAX  256
/* The largest batch that storage/ builds, plus space for headers. */
#define CHECKER_BATCH_BYTES (MIB + 4 * KIB)

struct checker {
    struct history *history;
    struct {
        uint16_t node;
        uint32_t incarnation;
        /* For each shard, the highest term in the node's messages (CHECKER-1). */
        uint32_t terms[CHECKER_SHARDS_MAX];
    } nodes[CHECKER_NODES_MAX];
    uint32_t node_count;
    struct {
        uint16_t node;
        uint32_t incarnation; /* 0 if no primary has been seen in this term */
    } leaders[CHECKER_SHARDS_MAX][CHECKER_TERMS_MAX];
    struct checker_lease {
        uint32_t confirmed_term; /* The highest term whose primary has confirmed a record. */
        uint16_t holder;         /* The last node that was seen with a lease, or 0. */
        /* The last position that a primary has confirmed in the newest term, and the nodes that
         * were last seen with a loan. */
        uint64_t confirmed_position;
        uint16_t borrowers[GROUP_NODES_MAX];
    } leases[CHECKER_SHARDS_MAX];
    struct checker_store {
        uint64_t touched, backup_reads, pieces_read, commits_held, cold_reads;
        /* The time since which old versions have exceeded their limit, or 0 if they do not exceed
         * it (CHECKER-6). */
        uint64_t garbage_since_us;
        bool serves;
    } stores[CHECKER_NODES_MAX];
    /* The latest known primary of the system shard, or 0 if none has been seen. */
    uint16_t system_node;
    uint32_t system_term; /* The term in which `system_node` is the primary. */
    uint64_t touched_max; /* The most allocations of row memory that one step has touched. */
    size_t size_max;      /* The size limit for a message or a disk write (CHECKER-5). */
    /* For each storage node, whether the simulator has corrupted its disk. The node is then allowed
     * to stop by itself (CHECKER-3). */
    bool is_corrupted[CHECKER_NODES_MAX];
    bool may_stop[SIM_PROCESSES_MAX]; /* The process has the wrong files, and may stop once. */
    uint64_t failovers;   /* The number of terms after the first in which a shard had a primary. */
    uint64_t prepared;    /* The number of successful PREPARED replies. */
    uint16_t prepared_to; /* The SQL daemon to which the latest PREPARED reply was sent. */
    /* The number of DECIDE messages that asked a primary to commit an XA branch after a failover.
     */
    uint64_t xa_commits;
    /* The SQL daemon that sent the latest DECIDE message that xa_commits has counted. */
    uint16_t xa_commit_from;
    uint64_t copies, copy_parts; /* The number of shard copies started, and of parts sent. */
    uint64_t backup_reads;       /* The number of reads that backups have served (T11). */
    uint64_t pieces_read; /* The number of reads from the redo log on disk for replicas that lag. */
    /* The number of commits that were throttled so that a lagging replica can catch up. */
    uint64_t commits_held;
    uint64_t cold_reads;      /* The rows that were taken from sorted files. */
    uint64_t ranges_compared; /* The ranges of rows that a backup has found equal (R11). */
    uint64_t lost_tails;      /* The replicas that have discarded confirmed records (D5). */
    uint64_t disk_refusals;   /* The requests that were refused for a full disk (D6). */
    /* The proposals to remove a replica from the in-sync set, or to replace a stalled primary. */
    uint64_t removals_proposed;
    uint64_t release_count; /* The PAST_RELEASE messages, each of which shows a listed drop (H5). */
    /* The newest list of restore points that was sent, with their timestamps. */
    uint64_t past_serial, points[PAST_POINTS_MAX];
    uint32_t point_count;
};

/* Checks the effects of one step and updates the counters. This is a sim_observer whose context is
 * a struct checker. */
void checker_observe(void *context, uint16_t node, const struct message *message,
                     const struct effects *effects);

/* Restarts the timer that limits how long a node may keep many old row versions (CHECKER-6). It is
 * called for a node that cannot learn which snapshots are in use, and therefore cannot collect
 * garbage. */
void checker_reset_garbage_timer(struct checker *checker, uint16_t node);
/* Checks that a storage node's last step did a bounded amount of work (CHECKER-4), and that old row
 * versions do not pile up (CHECKER-6). `store` holds the node's counters, or is NULL while the node
 * does not serve yet. */
void checker_inspect(struct checker *checker, uint16_t node, const struct message *message,
                     const struct inspect_store *store);
/* Checks that a replica of an idle cluster has no transactions, locks, garbage or work left. */
void checker_check_idle(struct checker *checker, const struct inspect_shard *replica);
struct checker_digest {
    uint64_t applied, digest;
};
/* Checks the rows of such a replica, and compares them with *seen. That is zeroed for the first
 * replica of the shard, which fills it. */
void checker_check_contents(struct checker *checker, const struct inspect_shard *replica,
                            const struct inspect_contents *contents, struct checker_digest *seen);

#endif
