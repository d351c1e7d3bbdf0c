/* cluster/txn/nearest.h: snapshots that can be read without leaving the zone (E8).
 *
 * While sessions use `tessera_read = nearest`, the daemon takes a snapshot in the background, and
 * asks the nearest replica of each shard to cover it. A replica has covered a snapshot when it has
 * applied every commit up to there (T11). Transactions then share that snapshot until the next one
 * is covered. Spanner calls such reads bounded-staleness reads (Corbett et al., "Spanner: Google's
 * Globally-Distributed Database", OSDI 2012, section 4.1), but derives the snapshot from clocks.
 *
 *     idle --a read--> resting --> fetching --> covering --+
 *       ^                 | ^                              |
 *       '--unused for 10 s' '------------------------------'
 *
 *   (NEAREST-1) The daemon keeps up to three snapshots for sharing. Each belongs to a transaction
 *       of its own, so it is reported as live like any other (V1).
 *   (NEAREST-2) A session's read floor is at or above its commits and the snapshots that it has
 *       read at. A transaction gets the oldest kept snapshot that is not below that floor. A
 *       session that is ahead thus stays on one snapshot, and the covered one catches up with it.
 *   (NEAREST-3) A snapshot is shared only within NEAREST_AGE_US_MAX of its request, and only while
 *       the dictionary is the same as then. An older one could precede the creation of a table.
 *   (NEAREST-4) A transaction that finds no suitable snapshot takes a new one, as a strict read
 *       does. The daemon keeps that one too, for the session's next reads.
 *   (NEAREST-5) A read goes to the nearest backup if that has covered the read's snapshot. So does
 *       any other read of a client (T16, T17). This is only a matter of latency, because a backup
 *       checks again.
 *   (NEAREST-6) Renewals slow down as the number of shards grows, so that a daemon sends at most
 *       one COVER message in SHARD_US on average.
 *   (NEAREST-7) A snapshot brings a read index only to the backups that were read at one of the
 *       last few snapshots, and only to one in READ_INDEX_US on average, because the system shard
 *       sends a message for each. Any other backup asks for its index when a read arrives.
 */
#ifndef CLUSTER_TXN_NEAREST_H
#define CLUSTER_TXN_NEAREST_H

#include "base/machine.h"
#include "base/map.h"
#include "cluster/rpc/route.h"
#include "cluster/rpc/rpc.h"

struct txn;

enum nearest_slot {
    NEAREST_COVERED,  /* The snapshot whose renewal has ended. */
    NEAREST_RENEWED,  /* The snapshot that is being fetched or covered. */
    NEAREST_DEMANDED, /* The last snapshot that a transaction had to take itself (NEAREST-4). */
    NEAREST_SLOT_COUNT
};

struct nearest {
    struct machine machine;
    struct nearest_snapshot {
        struct txn *holder; /* It has no fiber. It is NULL before the first nearest read. */
        uint64_t requested_us;
    } slots[NEAREST_SLOT_COUNT];
    struct map shards;      /* Maps a shard id to its struct nearest_shard. */
    struct list all_shards; /* The same records, in the order of their creation. */
    uint32_t pending_count; /* The COVER requests in flight. */
    /* A replica that has covered NEAREST_COVERED has failed to cover the renewed snapshot. */
    bool has_lost_replica;
    /* When a transaction last asked for a snapshot, and when the last renewal and its COVER
     * requests began. */
    uint64_t used_us, renewed_us, covering_since_us;
    uint64_t due_us;    /* When nearest_on_step has work, or UINT64_MAX. */
    uint64_t listed_us; /* Each listed backup advances it, up to the present (NEAREST-7). */
    /* The transactions that got a kept snapshot, and those that had to take one. */
    uint64_t shared_count, missed_count;
};

void nearest_open(struct nearest *nearest, struct chunk_source *source);
void nearest_close(struct nearest *nearest);

/* Gives the transaction a kept snapshot. Returns false if none is suitable. The caller then takes a
 * new one, and passes it to nearest_keep with the time at which it has asked for it. */
bool nearest_share(struct txn *txn);
void nearest_keep(struct txn *txn, uint64_t requested_us);
/* Returns whether a non-locking read should go to a backup that is nearer than the primary, and if
 * so its route. The READ must then have the wait policy WAIT_NOWAIT. */
bool nearest_choose_backup(const struct txn *txn, uint16_t shard, struct route_shard *backup_out);
/* Returns the field `backups` of the transaction's SNAPSHOT request. */
struct slice nearest_list_backups(const struct txn *txn);

/* Handles the reply to a COVER request, or its loss. */
void nearest_on_answer(struct cluster *cluster, struct rpc *rpc);
/* Advances the renewal. Call it after each step unless due_us is UINT64_MAX. */
void nearest_on_step(struct cluster *cluster);
/* Drops all snapshots, because the daemon was declared dead and they are no longer live (V1). */
void nearest_forget(struct cluster *cluster);

#endif
