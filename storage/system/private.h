/* storage/system/private.h: the parts of the system shard. */
#ifndef STORAGE_SYSTEM_PRIVATE_H
#define STORAGE_SYSTEM_PRIVATE_H

#include "base/deadline.h"
#include "base/map.h"
#include "storage/log/checkpoint.h"
#include "storage/replica/leader_check.h"
#include "storage/replica/replica.h"
#include "storage/state/message.h"
#include "storage/system/system_shard.h"

#define SYSTEM_DAEMONS_MAX   SQL_NODES_MAX
#define SYSTEM_SNAPSHOTS_MAX 4096 /* live ones of a daemon */

/* A SQL daemon as V1 sees it. */
struct system_daemon {
    uint16_t node;
    uint32_t incarnation;
    bool has_reported;       /* to this primary */
    uint64_t given_max;      /* largest S given by this primary */
    uint64_t given_id;       /* of the request for it, or of a later one: they rise */
    uint64_t report_id;      /* of the last report */
    uint64_t settled_id;     /* of the last that was LIVE_IS_ALL: earlier requests are forgotten */
    uint64_t complete_below; /* by the last report */
    uint32_t snapshot_count;
    uint64_t *snapshots; /* SYSTEM_SNAPSHOTS_MAX, taken at the first report */
};

struct system_horizon {
    struct system_daemon daemons[SYSTEM_DAEMONS_MAX];
    uint32_t daemon_count;
    uint64_t published;       /* complete_below of the last HORIZON */
    uint32_t published_count; /* of its snapshots; UINT32_MAX: not everybody may have heard it */
    uint64_t publish_us;      /* when to look again; UINT64_MAX: nothing changed */
    bool knows_daemons;       /* a configuration was seen in this term */
};

struct system_deadlock {
    struct pool pool;
    struct map by_group; /* shard and group -> struct wait_group */
    struct list groups;
    size_t list_bytes; /* of all groups */
    uint64_t due_us;   /* of the next step; UINT64_MAX: there is nothing to do */
    uint64_t rest_until_us;
    bool has_news;       /* a list has come since the pass began */
    struct machine pass; /* the rest belongs to the pass that is under way */
    struct list_link *next_group;
    struct arena graph_arena;
    struct map nodes;
    struct graph_node *roots, *path;
    uint64_t work_count; /* waits, holders and arcs looked at, ever */
};

/* A session of a SQL daemon. Incarnation 0 means "no holder". */
struct named_holder {
    uint32_t incarnation;
    uint64_t owner;
};

struct named_lock_entry {
    struct list_link link; /* in `held` or `abandoned` */
    struct named_lock_entry *next_hash;
    struct named_holder holder;         /* by the last record that was appended (NAMED-LOCK-1) */
    struct named_holder applied_holder; /* by the last one that was applied; checkpoints use it */
    uint64_t position;                  /* of this primary's last record for the name, or 0 */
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
    struct deadline_heap deadlines; /* of waiters */
    uint64_t position;              /* of the last record of any named lock */
    struct list abandoned;          /* locks whose holder's daemon is dead */
    uint64_t expel_revision;        /* of a configuration that ends all of those daemons */
    uint64_t expel_at_us; /* when named_lock_expel runs next; UINT64_MAX: no lock is abandoned */
    bool has_revision[SHARDS_TOTAL_MAX + 1]; /* by shard */
};

struct system_clock {
    uint64_t counter;        /* C */
    uint64_t reserved_below; /* confirmed */
    uint64_t reserve_asked;  /* of the last record appended */
    uint64_t fence_count;
    uint32_t floor_count; /* floors given since one last raised C (CLOCK-1) */
    struct log_waiter waiter;
    struct pool waits;
    struct list waiting; /* requests for time */
    bool is_serving;     /* C is above everything earlier (SYSTEM-SHARD-1) */
};

struct system_sequences {
    struct pool pool, draws;
    struct map by_table;   /* table id -> struct number_sequence */
    struct list drawing;   /* draws that wait */
    uint64_t sweep_cursor; /* in by_table (SYSTEM-SEQUENCE-2) */
};

struct system_shard {
    struct chunk_source *source;
    struct system_clock clock;
    struct system_sequences sequences;
    struct system_horizon horizon;
    struct system_deadlock deadlock;
    struct named_locks named;
};

/* clock.c */
void clock_open(struct system_clock *clock, struct chunk_source *source);
void clock_close(struct system_clock *clock);
void clock_apply(struct system_clock *clock, uint64_t reserved_below, uint64_t fence_count);
void clock_item(const struct system_clock *clock, struct buffer *items);
void clock_forget(struct system_clock *clock);
void clock_take_over(struct shard *shard, struct effects *out);
void clock_step_down(struct shard *shard, struct effects *out);
/* SNAPSHOT, FETCH, FENCE. */
void clock_on_ask(struct shard *shard, const struct message *message, struct effects *out);
/* Returns C as the floor of commits (T4). */
uint64_t clock_floor(struct shard *shard, struct effects *out);
/* The first range of this primary is confirmed: C and F are above everything earlier. */
void clock_begin(struct shard *shard);
void clock_serve_waiting(struct shard *shard, struct effects *out);

/* sequence.c */
void sequence_open(struct system_sequences *sequences, struct chunk_source *source);
void sequence_close(struct system_sequences *sequences);
void sequence_forget(struct system_sequences *sequences);
void sequence_apply(struct shard *shard, uint32_t table_id, uint64_t next_value);
void sequence_drop(struct shard *shard, uint32_t table_id);
void sequence_items(const struct system_sequences *sequences, struct buffer *items);
void sequence_step_down(struct shard *shard, struct effects *out);
void sequence_on_draw(struct shard *shard, const struct message *message, struct effects *out);
void sequence_on_confirmed(struct shard *shard, struct effects *out);

/* horizon.c */
void horizon_on_live(struct shard *shard, const struct message *message, struct effects *out);
void horizon_on_configuration(struct shard *shard,
                              const struct cluster_configuration *configuration);
/* Whether its daemon waits for no answer to this SNAPSHOT any more: one that came late, or twice,
 * would hold X for as long as the daemon is idle. */
bool horizon_is_forgotten(const struct shard *shard, const struct message *message);
void horizon_note_given(struct shard *shard, const struct message *message, uint64_t snapshot);
void horizon_want_again(struct shard *shard);
/* C has moved: commits may be above what was published, though no snapshot was given or ended. */
void horizon_on_time(struct shard *shard);
void horizon_publish(struct shard *shard, struct effects *out);
void horizon_close(struct system_shard *system);
void horizon_reset(struct system_shard *system);

/* deadlock.c */
void deadlock_open(struct system_shard *system);
void deadlock_close(struct system_shard *system);
void deadlock_reset(struct system_shard *system);
void deadlock_on_edges(struct shard *shard, const struct message *message);
/* Does one step of the search for cycles. */
void deadlock_on_deadline(struct shard *shard, struct effects *out);

/* named_lock.c */
void named_locks_open(struct named_locks *named, struct chunk_source *source);
void named_locks_close(struct named_locks *named);
void named_lock_on_ask(struct shard *shard, const struct message *message, struct effects *out);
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

/* named_lock_expel.c */
bool named_lock_daemon_is_dead(const struct shard *shard, uint32_t incarnation);
void named_lock_find_abandoned(struct shard *shard);
/* Frees some abandoned locks, or asks the shards that may still accept their holders' writes. */
void named_lock_expel(struct shard *shard, struct effects *out);

#endif
