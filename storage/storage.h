/* storage/storage.h: the public interface of the storage engine.
 *
 * A store is the state machine of one storage daemon. It contains the daemon's shard replicas, the
 * redo log that they share, and the agent that talks to the controller. It performs no I/O itself:
 * store_step takes one event, and returns effects that the caller carries out. The effects of
 * store_open begin recovery. The store then registers with the controller, and serves once it has
 * received a configuration.
 *
 * A store asks for a deadline of "now" to mark the end of a turn of the event loop. The caller
 * first delivers all messages that have arrived, and then that deadline. The store then flushes the
 * log and sends its batched records and leader checks (D2, T10).
 */
#ifndef STORAGE_STORAGE_H
#define STORAGE_STORAGE_H

#include "wire/configuration.h"
#include "wire/step.h"

struct json_builder;

struct store;

/* Deliberate bugs that the simulator enables to prove that its checkers detect them
 * (docs/internals/protocol/, "Planted faults"). A real daemon always uses FAULT_NONE. */
enum planted_fault {
    FAULT_NONE = 0,
    FAULT_SKIP_SYNC,          /* a replica confirms records before they are synced */
    FAULT_SKIP_TERM_CHECK,    /* a shard accepts messages of an older term */
    FAULT_ANSWER_EARLY,       /* a primary acknowledges a commit without waiting for backups */
    FAULT_SERVE_UNCONFIRMED,  /* a primary answers reads without a leader check (T10) */
    FAULT_FORGET_OUTCOME,     /* a shard does not remember transaction outcomes (X5) */
    FAULT_RAISE_TO_COMMIT,    /* a commit raises the max read timestamp (T3) */
    FAULT_KEEP_PLAN,          /* a SQL daemon runs old plans in its next incarnation (V5) */
    FAULT_IGNORE_USERS,       /* a table lock does not wait for open transactions (V4) */
    FAULT_SKIP_RESERVATION,   /* statements overtake DDL that waits for LOCK TABLES (V4) */
    FAULT_OMIT_ROW_WAITS,     /* deadlocks through metadata locks omit row locks (X10) */
    FAULT_SPLIT_STATEMENT,    /* each part of a DDL statement is a change of its own (V9) */
    FAULT_OPEN_RANGES,        /* a locking read takes no range locks (X12) */
    FAULT_HIDE_HOSTS,         /* nodes do not tell the controller their host (R8) */
    FAULT_FALSE_LEADER_CHECK, /* a backup confirms a term that it knows to be over (T10) */
    /* A backup serves reads without first asking the primary how far it must apply the log (T11).
     */
    FAULT_READ_UNCOVERED,
    /* A backup serves reads without waiting for the outcomes of prepared transactions (T11). */
    FAULT_PASS_PREPARES,
    /* A backup that becomes primary leaves its old term published in shared memory, where it still
     * confirms the old primary to SQL daemons (T10). */
    FAULT_KEEP_PUBLISHED_TERM,
    /* A commit does not fetch a fresh snapshot counter value as the lower bound of its timestamp
     * (T4). */
    FAULT_REUSE_SNAPSHOT, /* a snapshot is given to requests of later turns too (N6) */
    FAULT_OLD_FLOOR,
    /* A primary that may have been replaced lets readers skip the rows of a prepared XA transaction
     * without a leader check (X13). */
    FAULT_UNCONFIRMED_PROMISE,
    FAULT_FORGET_BRANCH_OWNER, /* a backup does not keep the owner of an XA branch (X13) */
    /* A restarted controller forgets which account owns each entry of the data dictionary. */
    FAULT_FORGET_ENTRY_OWNERS,
    /* A report on locks ends a transaction's list at the end of a page (LOCK-REPORT-1). */
    FAULT_FORGET_REPORT_CURSOR,
    FAULT_OMIT_WAITS,         /* a reply does not tell how long its request has waited */
    FAULT_FORGET_NAMED_LOCKS, /* a new system primary starts without named locks (X14) */
    FAULT_UNFENCED_HOLDER,    /* a dead daemon's named locks are freed while it can write (X14) */
    /* A join that locks a batch of rows waits for a lock in mid-batch instead of restarting (X16).
     */
    FAULT_WAIT_IN_BATCH,
    /* a shard ignores the UNLOCK of locks that were taken without waiting (X15) */
    FAULT_KEEP_TENTATIVE,
    /* After a failover, a range lock that replaced many row locks (lock escalation) no longer
     * protects those rows (X12). */
    FAULT_FORGET_ESCALATION,
    FAULT_SKIP_CHANGES, /* a SQL daemon ignores DDL during a dictionary transfer (V6) */
    /* In the `replicated` mode, a dictionary change counts as stored before its sync (V7). */
    FAULT_UNSYNCED_DICTIONARY,
    FAULT_KEEP_DROPPED,    /* a backup never frees the values of dropped columns (V8) */
    FAULT_IGNORE_PINS,     /* a schema change does not wait for statements with old plans (V3) */
    FAULT_SHOW_HIDDEN,     /* a scan returns rows that are being imported, or are ceded (E3) */
    FAULT_SERVE_CEDED,     /* a source goes on serving the keys of buckets that it has ceded (E3) */
    FAULT_FORGET_BUCKETS,  /* a scan resumes in other shards without its set of buckets (E3) */
    FAULT_CEDE_LOCKED,     /* a bucket moves while a transaction has a row lock in it (E5) */
    FAULT_SKIP_FOLLOWED,   /* a move omits some changes that follow its copy (E4) */
    FAULT_CUT_OVER_EARLY,  /* buckets move although a snapshot is older than the copy (E4) */
    FAULT_KEEP_CEDED_ROWS, /* a bucket returns to the rows that it has left behind (E4) */
    FAULT_SKIP_COUNTER,    /* a target serves its new buckets without a fresh counter (E5) */
    FAULT_FORGET_READY,    /* a target's new primary drops rows that it has promised (E5) */
    FAULT_DROP_RANGES,     /* range locks do not follow their buckets (E6) */
    FAULT_SKIP_LAST_RUN,   /* a range is not sent to the shard of its last run of ids (K1) */
    FAULT_PRUNE_LAST_KEY,  /* a pruned scan omits the shard of its last shard key (K1) */
    FAULT_HIDE_KEPT,       /* a SQL daemon does not report the snapshots of backups (B1) */
    FAULT_TRUST_OWN_DICTIONARY, /* a backup takes its daemon's definitions unchecked (B1) */
    FAULT_SKIP_MIRROR,          /* a pushed-down write is not mirrored in an online rebuild (V10) */
    FAULT_SKIP_ROW_COUNTS,      /* an online rebuild ends without comparing the row counts (V10) */
    FAULT_ABANDON_JOB,          /* a statement leaves its job if the controller stays away (V11) */
    FAULT_CACHE_UNDONE,         /* a transaction's cached rows survive an undo (X18) */
    FAULT_CACHE_OVER_SNAPSHOT,  /* a plain read gets a cached row that is newer than its snapshot */
    FAULT_DEFER_ENTRIES,        /* a write that changes an index entry is deferred (X19) */
    FAULT_HIDE_VIOLATIONS,    /* a write does not report that it violates a new constraint (V12) */
    FAULT_OMIT_OWN_SHARDS,    /* a lookup skips the shards with its transaction's rows (K3) */
    FAULT_TRUST_OLD_SNAPSHOT, /* a lookup reads an index table from before its backfill (K3) */
    FAULT_TRUST_OLD_ENTRY,    /* a lookup without a snapshot overlooks that its key moved (K3) */
    FAULT_IGNORE_UNDECIDED,   /* a copy of a table stays valid despite a prepared change (E9) */
    FAULT_FORGET_CHANGES,     /* a new system primary reports no change from before its term (E9) */
    FAULT_PROGRESS_APART,     /* the applier commits its GTIDs after the rows (A1) */
    FAULT_COVER_AT_ONCE,      /* a backup counts a snapshot as covered without a read index (E8) */
    FAULT_IGNORE_OWN_COMMIT,  /* a nearest read may be older than the session's last commit (E8) */
    FAULT_HIDE_NEAREST,       /* the snapshots for nearest reads are not reported as live (E8) */
    FAULT_KEEP_NEAREST,       /* a daemon that is cut off keeps sharing its last snapshot (E8) */
    FAULT_IGNORE_ZONES, /* the controller spreads replicas over hosts, but not over zones (E8) */
    FAULT_KEEP_VOTERS,  /* two controllers stay in one zone although another has none (E8) */
    FAULT_IGNORE_UNREACHED,   /* a primary stays although other hosts cannot reach it (N5) */
    FAULT_BALANCE_UNREACHED,  /* balancing moves a primary back to such a node (N5) */
    FAULT_TRUST_DIRECTORY,    /* the controller ignores the incarnation in a directory (N4a) */
    FAULT_IGNORE_FLOORS,      /* the controller ignores how far a replica's log has been (N4b) */
    FAULT_OVERWRITE_AHEAD,    /* a learner gives up its commits for an old copy (N4b) */
    FAULT_ADMIT_FOREIGN,      /* the controller ignores the cluster of a directory (N4) */
    FAULT_TRUST_PLACEMENT,    /* the controller does not notice that its placement is old (R6) */
    FAULT_RECOVER_FIRST,      /* a rebuilt placement takes any replica, and not the newest (R9) */
    FAULT_REUSE_NUMBERS,      /* a rebuilt placement continues right after the known terms (R9) */
    FAULT_IGNORE_FULL_BACKUP, /* a primary accepts writes while a backup's disk is full (D6) */
    FAULT_KEEP_STALLED,       /* a primary whose disk has stalled is not replaced (R10) */
    FAULT_SKIP_PROBES,        /* a slow disk counts as stalled even if all are as slow (R10) */
    FAULT_TRUST_UNSYNCED,     /* shards act on each other's records before those are synced (D5) */
    FAULT_KEEP_LOST_TAIL,     /* a learner keeps commits that a power failure has cost (D5) */
    FAULT_RESTART_FIRST,      /* a shard that has just switched to `sync` takes any replica (R5) */
    FAULT_DIVERGE,            /* a backup silently omits some row changes (R11) */
    FAULT_REMOVE_FIRST,       /* an old member leaves before the new one is in sync (E1) */
    FAULT_SKIP_SWITCH,        /* the last backup is released without a switch to `sync` (R7) */
    FAULT_KEEP_OLD_GROUP,     /* a node joins a group with the rows of its previous one (E1) */
    FAULT_FORGET_KEYS,        /* a repeated request to join counts as a new host (N4d) */
    FAULT_SHARE_NUMBERS,      /* a number is free until its node has registered (N4d) */
    FAULT_KEEP_VACANCY,       /* no running host succeeds a voter that has left (N3b) */
    FAULT_KEEP_TOKENS,        /* the removal of a host revokes no token (N4d) */
    FAULT_OBEY_REMOVED,       /* a command of a removed host is carried out (N4d) */
    FAULT_IGNORE_REMOVAL,     /* the controller of a removed host goes on (N4d) */
    FAULT_LOCK_OUT_EARLY,     /* a host is removed before its daemons have exited (E1) */
    FAULT_IGNORE_QUORUM,      /* a member of etcd exits while another is down (E1) */
    FAULT_RAISE_WHILE_DOWN,   /* the format level rises although a node is down (E7) */
    FAULT_ADMIT_OLD_PROGRAM,  /* a node that does not read the format level is admitted (E7) */
    FAULT_REFUSE_HELD,        /* an old primary refuses requests instead of returning them (E2) */
    FAULT_FORGET_CARRIED_LOCKS, /* a hand-over omits the locks of mere readers (E2) */
    FAULT_FORGET_CARRIED_ROWS,  /* a hand-over omits the pending row versions (E2) */
    FAULT_OBEY_OLD_EPOCH,       /* a node follows a controller that has been deposed (N3) */
    FAULT_SKIP_POLL,            /* a standby that misses the leader asks no other node (N3) */
    FAULT_SKIP_TAKEOVER,        /* a leader stays although a standby reaches more nodes (N3a) */
    FAULT_BLIND_TAKEOVER,       /* a standby takes over although it misses a live node (N3a) */
    FAULT_IGNORE_MOVE,          /* a controller uses an old copy of its own store unasked (N1) */
    FAULT_SKIP_MARK,            /* the placement moves without a mark in the old store (N1) */
    FAULT_IGNORE_SNAPSHOTS,     /* a successor accepts although it lacks a snapshot's rows (E2) */
    FAULT_SKIP_APPROVAL,        /* a primary pauses without asking the controller first (E2) */
    FAULT_SKIP_NOMINATION,      /* a leader exits without naming its successor (E2) */
    FAULT_RESTORE_VOIDED,       /* a successor ignores the record that voids a hand-over (E2) */
    FAULT_ERASE_UNSERVED,       /* a released node erases rows that no replica serves (E1) */
    FAULT_TRUST_ERASE,          /* a node counts as empty once it is told to erase (E1) */
    FAULT_RETIRE_EARLY,         /* a shard retires although transactions need its outcomes (E10) */
    FAULT_RETIRE_UNASKED,       /* a shard retires with the commits of a dead SQL daemon (E10) */
    FAULT_SKIP_LOADING,         /* a new shard takes buckets without the table definitions (E13) */
    FAULT_KEEP_REMOVED,         /* a reused node number still counts as removed (N4d) */
    FAULT_COVER_UNCHECKED,      /* a primary covers a stream node's snapshot unchecked (S2) */
    FAULT_OMIT_BEFORE_IMAGE,    /* some rows are logged without their before-images (S3) */
    FAULT_TRIM_UNRELEASED,      /* a replica trims log that a stream node has not released (S6) */
    FAULT_FEED_UNSYNCED,        /* a stream node gets records that may still be lost (S6) */
    FAULT_EQUAL_FLOORS,         /* a floor may equal the timestamp of an earlier commit (S1) */
    FAULT_CLOSE_PAST_PREPARE,   /* a timestamp is closed despite an undecided PREPARE (S2) */
    FAULT_TIES_BY_ID,       /* commits with equal timestamps are ordered by their ids alone (S4) */
    FAULT_UNSYNCED_BINLOG,  /* a stream node checkpoints before its files are synced (S6) */
    FAULT_SKIP_DEFINITIONS, /* a new binlog gets no definitions of existing tables (S5) */
    FAULT_EARLY_STATEMENT,  /* a statement enters the binlog when its job begins (S5) */
    FAULT_SPLIT_KEY_READS,  /* each read of a key batch has its own snapshot (T12) */
    FAULT_SPLIT_READ_GROUP, /* a pipelined read leaves the snapshot of its group (T12) */
    FAULT_DROP_STATEMENT_PAGES, /* only the first page of digests is read */
    FAULT_IGNORE_SILENT_SHARD,  /* a shard that does not report its sizes counts as empty */
    FAULT_UNLOCKED_REDIS,       /* a Redis command changes keys that it has not locked */
    FAULT_EARLY_REDIS_REPLY,    /* Redis writes that share a commit are answered before it */
    FAULT_FOLLOW_CLOCK,         /* each request judges expiry by the present time (X17) */
    FAULT_TIME_AFTER_SNAPSHOT,  /* a snapshot gets its time when it is first used (X17) */
    FAULT_RENEW_LATE,           /* a renewal commits after its row has expired (X17) */
    FAULT_PURGE_BY_OWN_CLOCK,   /* the purge trusts the wall clock of its host (X21) */
    FAULT_KEEP_EXPIRED_KEYS,    /* an expired row keeps its keys in unique indexes (X17) */
    FAULT_COUNT
};

struct store_options {
    uint16_t node; /* this storage node's id */
    struct slice node_name, node_address, node_host;
    struct slice directory; /* names the disk in messages */
    /* Stores with the same id share a file system, so one cannot help the other when it stalls. 0
     * means that the file system is unknown. */
    uint64_t disk_id;
    /* The disk space that is reserved for the redo log (D6). With 0, the store neither reserves nor
     * measures space. */
    uint64_t disk_reserve_bytes;
    /* The pause between two comparisons of a shard's replicas (R11). With 0, there are none. */
    uint64_t compare_pause_us;
    /* random and new at each start; identifies this process to the controller */
    uint64_t registration_nonce;
    /* the region for rows and indexes; the caller reserves it, and pages are touched on use */
    uint8_t *memory;
    size_t memory_bytes;
    /* reserve that follows `memory_bytes` in the region; at most store_spare_bytes */
    size_t memory_spare_bytes;
    struct chunk_source *source; /* allocator for everything except rows and indexes */
    /* Limit of open transactions in a shard. In this and the following fields, 0 selects the
     * default. */
    uint32_t transaction_count;
    uint32_t table_count;       /* limit of tables in a shard, including index tables */
    uint32_t log_segment_bytes; /* size of a redo log segment */
    uint32_t tail_bytes;        /* applied log that each shard keeps in memory for lagging peers */
    /* The size in bytes of three kinds of piece: a message of a shard's copy to a learner, a block
     * of a checkpoint, and a PART record of a long transaction. */
    uint32_t part_bytes;
    uint64_t checkpoint_log_bytes; /* minimum amount of log between two checkpoints */
    uint64_t log_held_bytes; /* maximum log that is retained on disk for peers that catch up */
    uint32_t pace_look_us;   /* interval at which the progress of learners is measured */
    /* A replica that has missed more log bytes than this gets a full copy of the shard instead. 0
     * means no limit. */
    uint64_t log_gap_bytes;
    /* The work that a filter or expression pushed down by a SQL daemon may do in one step
     * (base/work_budget.h). */
    uint32_t step_work;
    uint32_t step_rows;       /* rows that a shard may process in one step */
    uint64_t seed;            /* the store's only source of randomness */
    uint8_t format_level_max; /* Tests set this to stand in for an older release. */
    enum planted_fault fault;
};

/* Returns the reserve that the caller should map after `memory_bytes`. It stays untouched until
 * deletes need memory in a full store. It also has one page for each allocation size class, because
 * a class takes a whole page for a single row. */
size_t store_spare_bytes(size_t memory_bytes);
/* Creates a store and begins recovery. It never fails, because a fatal error is reported as a STOP
 * effect. All memory except the rows comes from options->source. */
struct store *store_open(const struct store_options *options, uint64_t now_us, struct effects *out);
/* Handles one event (a message, a finished disk operation or a deadline), and appends the resulting
 * effects to `out`. */
void store_step(struct store *store, const struct event *event, struct effects *out);
/* Tells the store what to add to an event's now_us to get the microseconds since 1970. It serves
 * only the times in the binlog, and decides nothing (S6). The driver calls it whenever
 * store_wants_wall_offset returns true, which is once a second. */
bool store_wants_wall_offset(const struct store *store, uint64_t now_us);
void store_set_wall_offset(struct store *store, uint64_t now_us, uint64_t offset_us);
/* Makes the store hand over its primaries and leave the in-sync sets, in the following steps. A
 * further call can only shorten the time. The process may exit as soon as store_is_drained returns
 * true, which it does in the first step from `until_us` on at the latest. */
void store_drain(struct store *store, uint64_t now_us, uint64_t until_us, struct effects *out);
bool store_is_drained(const struct store *store);
/* Returns whether the store is ready for an announced rolling restart: it has no primary left. */
bool store_is_prepared(const struct store *store);
/* Frees the store without writing anything. The simulator uses this as a crash. */
void store_close(struct store *store);
/* Adds the node's state to a JSON object, for `tessera status --json`. */
void store_describe(const struct store *store, struct json_builder *json);

#endif
