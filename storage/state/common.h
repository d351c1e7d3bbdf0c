/* storage/state/common.h: the state that all shards of a store share.
 *
 * Shards make requests to the store by setting is_turn_end_wanted, is_checkpoint_wanted or
 * stop_reason. The store (store.c) acts on these fields after the shard's function has returned.
 */
#ifndef STORAGE_STATE_COMMON_H
#define STORAGE_STATE_COMMON_H

#include "storage/rows/ghost_list.h"
#include "storage/rows/memory.h"
#include "storage/rows/request_queue.h"
#include "storage/state/accounts.h"
#include "storage/state/budget.h"
#include "storage/state/cpu_quotas.h"
#include "storage/state/disks.h"
#include "storage/state/job.h"
#include "storage/state/past.h"
#include "storage/storage.h"
#include "wire/leader.h"
#include "wire/node_clock.h"

struct floors;
struct lsm;
struct redo;
struct shard;
struct shard_txn;
struct checkpoint;

struct store_common {
    struct store_options options;
    struct arena store_arena; /* freed when the store closes */
    struct memory memory;
    struct ghost_list ghosts;
    struct store_budget budget;
    size_t tail_bytes; /* the applied log that each shard keeps in memory */
    /* Frees some memory for a decided change of the shard. Returns END if the caller should try
     * again, NOT_CACHED if it must wait for a flush, and FULL if nothing can be freed. Only the
     * store knows all shards, so it supplies this. */
    enum status (*make_room)(struct shard *shard);
    struct store_accounts accounts;
    struct waiting_ops waiting_ops;
    const struct shard_txn *parts_loader; /* PARTICIPANT-LOAD-7; it may be NULL */
    uint64_t large_ending_us;  /* when a large transaction was last being logged or stamped, or 0 */
    uint64_t refuses_until_us; /* A request has got no memory shortly before this. */
    struct redo *redo;
    struct checkpoint *checkpoint;
    struct lsm *lsm;
    struct floors *floors;
    struct commit_gathering *gathering;
    bool has_filled_memory; /* whether rows have ever been left out of memory for lack of it */
    struct group_disks disks;
    struct store_past past;
    struct leader leader; /* the controller to which requests go */
    uint32_t incarnation; /* identifies this run of the node; 0 before it has registered */
    /* The current cluster configuration, which the agent (agent.c) owns. It is NULL until the
     * controller has sent the first one. */
    const struct cluster_configuration *configuration;
    bool spans_hosts; /* A storage daemon of that configuration may be on another host (T18). */
    uint64_t now_us;  /* the time of the event being handled */
    /* The wall time minus now_us, and the time at which the driver should measure it again. */
    uint64_t wall_offset_us, wall_offset_due_us;
    struct node_clock clock; /* the cluster time, for the snapshots of the system shard */
    uint32_t step_rows;      /* the rows that an active shard may process for one event */
    uint32_t even_rows;      /* step_rows if all shards were active; used for fixed limits */
    uint8_t busy_percent;    /* the load of this daemon, as the driver last reported it */
    struct jobs jobs;
    struct cpu_quotas cpu_quotas;
    /* When rows were last read or written by a request or by a replicated commit. */
    uint64_t client_rows_us;
    uint64_t memory_wanted_until_us; /* A request has waited for memory shortly before this. */
    uint64_t bulk_until_us;          /* A bulk load counts as running until then (WARM-UP-4). */
    uint64_t chain_bytes;            /* the PART records that all shards keep in memory (L10) */
    uint64_t long_read_bytes;        /* the state that long reads keep between their steps (T13) */
    bool is_recovered;
    bool may_lack_dictionary; /* Recovery goes on without it, because a peer may repair it (R13). */
    bool is_draining; /* whether the daemon is giving up its roles in order to exit (drain.h) */
    /* Until this time, the daemon hands its primaries over for a rolling restart (DRAIN-4). */
    uint64_t prepares_until_us;
    /* Requests a call of shard_turn_end once all messages of this iteration of the event loop are
     * delivered. */
    bool is_turn_end_wanted;
    bool is_checkpoint_wanted;
    bool has_appended;       /* whether a primary has appended a record in this turn */
    const char *stop_reason; /* if it is set, the current step ends with a STOP effect */
    enum stop_kind stop_kind;
    /* A lower bound for the snapshot counter, so that no timestamp is reused after disaster
     * recovery (R9). */
    uint64_t timestamp_floor;
    struct scheduler scheduler;
};

static inline bool store_prepares_to_stop(const struct store_common *store) {
    return store->now_us < store->prepares_until_us;
}

/* Returns the enum shard_contention for the header of a reply or an APPEND. */
static inline uint8_t store_contention(const struct store_common *store) {
    return scheduler_has_clients(&store->scheduler) ? CONTENTION_CLIENTS : CONTENTION_NONE;
}

static inline uint64_t store_wall_us(const struct store_common *store) {
    return store->now_us + store->wall_offset_us;
}

/* Requests a call of shard_turn_end at the end of this iteration of the event loop. */
static inline void store_want_turn_end(struct store_common *store) {
    store->is_turn_end_wanted = true;
}
/* Requests a checkpoint that begins after this call, even if none is due. A replica needs one to
 * make a received copy of a shard durable (BACKUP-REPLICA-4). */
static inline void store_want_checkpoint(struct store_common *store) {
    store->is_checkpoint_wanted = true;
    store->is_turn_end_wanted = true;
}
/* Ends the process after this step. `reason` must live as long as the store. */
static inline void store_stop(struct store_common *store, enum stop_kind kind, const char *reason) {
    store->stop_kind = kind;
    store->stop_reason = reason;
}
/* Returns the node of the shard's primary in the current configuration, or 0 if it has none. */
uint16_t store_primary_of(const struct store_common *store, uint16_t shard);
/* store_checkpoint_count returns the number of published checkpoints. store_checkpoint_next returns
 * the count that is reached when a checkpoint that begins after this call is published. */
uint64_t store_checkpoint_count(const struct store_common *store);
uint64_t store_checkpoint_next(const struct store_common *store);
/* Abandons a running checkpoint and requests a new one, because a shard's rows are being replaced.
 */
void store_abandon_checkpoint(struct store_common *store, struct effects *out);

#endif
