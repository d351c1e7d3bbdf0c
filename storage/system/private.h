/* storage/system/private.h: the state and internal functions of the system shard's six services.
 */
#ifndef STORAGE_SYSTEM_PRIVATE_H
#define STORAGE_SYSTEM_PRIVATE_H

#include "base/deadline.h"
#include "base/map.h"
#include "storage/log/checkpoint.h"
#include "storage/replica/leader_check.h"
#include "storage/replica/replica.h"
#include "storage/state/message.h"
#include "storage/system/past.h"
#include "storage/system/system_shard.h"

#define SYSTEM_DAEMONS_MAX   SQL_NODES_MAX
#define SYSTEM_SNAPSHOTS_MAX 4096 /* limit of live snapshots that one SQL daemon reports */

/* The snapshots that one SQL daemon holds, from which the GC horizon is computed (V1). */
struct system_daemon {
    uint16_t node;
    uint32_t incarnation;
    bool has_reported;  /* whether the daemon has reported to this primary */
    uint64_t given_max; /* the largest snapshot that this primary has given to the daemon */
    uint64_t given_id;  /* the highest sequence number of an answered SNAPSHOT request */
    uint64_t report_id; /* the sequence number of the last report */
    /* The sequence number of the last report that listed all of the daemon's snapshots
     * (LIVE_IS_ALL). SNAPSHOT requests with a lower number are stale and are ignored. */
    uint64_t settled_id;
    uint64_t complete_below; /* the last report lists all of the daemon's snapshots below this */
    uint32_t snapshot_count;
    uint64_t *snapshots; /* has SYSTEM_SNAPSHOTS_MAX entries; allocated at the first report */
};

struct system_horizon {
    struct system_daemon daemons[SYSTEM_DAEMONS_MAX]; /* sorted by incarnation */
    uint32_t daemon_count;
    uint64_t published; /* the GC horizon that was last published */
    /* The number of live snapshots that were published with the horizon. UINT32_MAX forces the next
     * publication even if nothing has changed. */
    uint32_t published_count;
    uint32_t holding_count; /* how many of them may predate the last commit, and retain garbage */
    uint64_t published_us;
    /* The horizon goes to a few nodes at a time, in round-robin order (HORIZON-2). These are the
     * number of nodes that still lack it, and the configuration index of the next one. */
    uint32_t untold_count, next_place;
    uint32_t past_untold_count; /* the number of nodes that still lack the restore points */
    uint64_t publish_us; /* when to recompute the horizon, or UINT64_MAX if nothing has changed */
    bool knows_daemons;  /* whether this primary has read the SQL daemons from a configuration */
};

struct system_deadlock {
    struct pool pool;
    /* Maps a shard and the number of one group of its transactions to the lock waits last reported
     * for that group (struct wait_group). */
    struct map by_group;
    struct list groups;
    size_t list_bytes; /* total size of the wait lists of all groups */
    uint64_t due_us;   /* when the next step runs, or UINT64_MAX if there is nothing to do */
    uint64_t pause_until_us;
    /* whether a list of lock waits has arrived since the current search began */
    bool has_new_waits;
    struct machine pass; /* this and the following fields describe the current search pass */
    struct list_link *next_group;
    struct arena graph_arena;
    struct map nodes;
    struct graph_node *roots, *path;
    uint64_t work_count; /* total waits, holders and arcs that were examined */
};

/* A session of a SQL daemon. Incarnation 0 means "no holder". */
struct named_holder {
    uint32_t incarnation;
    uint64_t owner;
};

struct named_lock_entry {
    struct list_link link; /* in `held` or `abandoned` */
    struct named_lock_entry *next_hash;
    /* the holder according to the last appended record (NAMED-LOCK-1) */
    struct named_holder holder;
    /* the holder according to the last applied record, as checkpoints store it */
    struct named_holder applied_holder;
    uint64_t position; /* the position of this primary's last record for the lock, or 0 */
    struct list waiters;
    uint32_t name_size;
    uint8_t name[NAMED_LOCK_BYTES_MAX];
};

struct named_locks {
    struct pool locks;
    struct map by_hash; /* hash of the name -> chain of entries */
    struct list held;
    /* Only the primary uses the remaining fields. */
    struct pool requests, daemon_pool;
    struct list answers, daemons;
    struct deadline_heap deadlines; /* the timeouts of waiting requests */
    uint64_t position;              /* the position of the last record of any named lock */
    struct list abandoned; /* the locks whose holder's SQL daemon is dead, until they are freed */
    /* A configuration revision that lists the SQL daemons of all abandoned locks as dead. Every
     * shard must have it before those locks are freed. */
    uint64_t expel_revision;
    /* When named_lock_expel next tries to free the locks of dead SQL daemons, or UINT64_MAX if
     * there are none. */
    uint64_t expel_at_us;
    bool has_revision[SHARDS_TOTAL_MAX + 1]; /* whether each shard has confirmed expel_revision */
};

struct system_clock {
    uint64_t counter; /* the snapshot counter (T1) */
    /* the end of the range of counter values that a confirmed log record reserves */
    uint64_t reserved_below;
    uint64_t requested_below; /* the end of the last logged range, which may be unconfirmed */
    uint64_t fence_count;
    /* A timestamp above earlier terms' commits and below this term's snapshots. */
    uint64_t begun_at;
    /* How often the counter was read as a lower bound for commit timestamps since such a read last
     * raised it (CLOCK-1). */
    uint32_t floor_count;
    uint64_t floor_last;       /* the counter's value when a commit last read it */
    uint64_t wall_time_due_us; /* when to log the wall time again, for the binlog's commit times */
    /* The snapshot of the requests that are being answered together, or 0 (CLOCK-3). */
    uint64_t shared_snapshot;
    struct log_waiter waiter;
    struct pool waits;
    struct list waiting; /* requests that wait to be batched, or for more reserved counter values */
    /* whether the snapshot counter is above all values of earlier primaries (SYSTEM-SHARD-1) */
    bool is_serving;
};

struct system_sequences {
    struct pool pool, draws;
    struct map by_table; /* table id -> struct number_sequence */
    struct list drawing; /* requests that wait until their values are reserved in the log */
    /* where the search for counters of dropped tables resumes (SYSTEM-SEQUENCE-2) */
    uint64_t sweep_cursor;
};

struct system_shard {
    struct chunk_source *source;
    struct system_clock clock;
    struct system_sequences sequences;
    struct system_horizon horizon;
    struct system_deadlock deadlock;
    struct named_locks named;
    struct system_past past;
};

/* Returns whether a SQL daemon has reported a snapshot or a restore point as in use (horizon.c). */
bool horizon_has_reader(const struct system_shard *system, uint64_t snapshot);
bool horizon_has_daemon(struct system_shard *system, uint32_t incarnation);

/* ---- clock.c: the timestamp oracle ---- */
void clock_open(struct system_clock *clock, struct chunk_source *source);
void clock_close(struct system_clock *clock);
void clock_apply(struct system_clock *clock, uint64_t reserved_below, uint64_t fence_count);
void clock_item(const struct system_clock *clock, struct buffer *items);
void clock_forget(struct system_clock *clock);
void clock_take_over(struct shard *shard, struct effects *out);
void clock_step_down(struct shard *shard, struct effects *out);
/* Answers a request for the snapshot counter, or queues it until more values are reserved. */
void clock_on_request(struct shard *shard, const struct message *message, struct effects *out);
/* Returns the snapshot counter, for use as a lower bound (floor) of a commit timestamp (T4). */
uint64_t clock_floor(struct shard *shard, struct effects *out);
/* Returns a counter value for one commit's exclusive use, or 0 if no reserved value is left. */
uint64_t clock_fresh(struct shard *shard, struct effects *out);
/* Returns a new snapshot that does not hold the GC horizon back, or 0 if no value is reserved. */
uint64_t clock_snapshot(struct shard *shard, struct effects *out);
/* Starts to hand out snapshots, once this primary's first reservation of counter values is
 * confirmed by the replicas. */
void clock_begin(struct shard *shard);
void clock_serve_waiting(struct shard *shard, struct effects *out);

/* ---- sequence.c: AUTO_INCREMENT counters ---- */
void sequence_open(struct system_sequences *sequences, struct chunk_source *source);
void sequence_close(struct system_sequences *sequences);
void sequence_forget(struct system_sequences *sequences);
void sequence_apply(struct shard *shard, uint32_t table_id, uint64_t next_value);
void sequence_drop(struct shard *shard, uint32_t table_id);
void sequence_items(const struct system_sequences *sequences, struct buffer *items);
void sequence_step_down(struct shard *shard, struct effects *out);
void sequence_on_draw(struct shard *shard, const struct message *message, struct effects *out);
void sequence_on_confirmed(struct shard *shard, struct effects *out);

/* ---- horizon.c: the GC horizon ---- */
void horizon_on_live(struct shard *shard, const struct message *message, struct effects *out);
void horizon_on_configuration(struct shard *shard,
                              const struct cluster_configuration *configuration);
/* Returns whether the SQL daemon no longer waits for this SNAPSHOT request. Serving a late or
 * duplicate request would hold the GC horizon back for as long as the daemon is idle. */
bool horizon_is_forgotten(const struct shard *shard, const struct message *message);
void horizon_note_given(struct shard *shard, const struct message *message, uint64_t snapshot);
void horizon_want_again(struct shard *shard);
/* Schedules a new GC horizon if the snapshot counter has passed the published one. */
void horizon_on_time(struct shard *shard);
void horizon_publish(struct shard *shard, struct effects *out);
void horizon_close(struct system_shard *system);
void horizon_reset(struct system_shard *system);

/* ---- deadlock.c: deadlock detection across shards ---- */
void deadlock_open(struct system_shard *system);
void deadlock_close(struct system_shard *system);
void deadlock_reset(struct system_shard *system);
void deadlock_on_edges(struct shard *shard, const struct message *message);
/* Does one step of the search for cycles. */
void deadlock_on_deadline(struct shard *shard, struct effects *out);

/* ---- named_lock.c: GET_LOCK ---- */
void named_locks_open(struct named_locks *named, struct chunk_source *source);
void named_locks_close(struct named_locks *named);
void named_lock_on_request(struct shard *shard, const struct message *message, struct effects *out);
void named_lock_on_deadline(struct shard *shard, struct effects *out);
uint64_t named_lock_deadline(const struct shard *shard);
MUST_USE enum status named_lock_apply(struct shard *shard, struct slice name,
                                      struct named_holder holder);
void named_lock_items(const struct named_locks *named, struct buffer *items);
/* Empties the table before a checkpoint or a copy is loaded. */
void named_lock_forget(struct named_locks *named);
void named_lock_step_down(struct shard *shard, struct effects *out);
void named_lock_on_configuration(struct shard *shard);
/* Ends the waits of a daemon whose connection has closed. The daemon keeps its locks. */
void named_lock_on_disconnect(struct named_locks *named, uint32_t incarnation);
/* Gives the lock to its first waiter, or frees it. */
void named_lock_pass_on(struct shard *shard, struct named_lock_entry *lock, struct effects *out);

/* ---- named_lock_expel.c: the named locks of dead SQL daemons ---- */
bool named_lock_daemon_is_dead(const struct shard *shard, uint32_t incarnation);
void named_lock_find_abandoned(struct shard *shard);
/* Frees some named locks whose holders' SQL daemons are dead. While some shard may still accept
 * writes from those daemons, it frees none, and instead asks that shard to confirm that it knows of
 * their death. */
void named_lock_expel(struct shard *shard, struct effects *out);

/* ---- table_changes.c ---- */

/* Encodes when each fully replicated table in `copies` last changed, so that a SQL daemon can tell
 * whether its cached copy is valid at `snapshot` (E9). */
struct slice table_changes_report(struct shard *shard, struct slice copies, uint64_t snapshot,
                                  struct arena *arena);

#endif
