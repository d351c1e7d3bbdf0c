/* storage/node/store_private.h: struct store, which the files of this folder share. */
#ifndef STORAGE_NODE_STORE_PRIVATE_H
#define STORAGE_NODE_STORE_PRIVATE_H

#include "storage/lsm/lsm.h"
#include "storage/node/agent.h"
#include "storage/node/damage.h"
#include "storage/node/defragment.h"
#include "storage/node/directory.h"
#include "storage/node/disk_watch.h"
#include "storage/node/drain.h"
#include "storage/node/evict.h"
#include "storage/node/schedule.h"
#include "storage/shard/shard.h"

struct recovery;
struct checkpoint_scan;
struct space;

struct store {
    struct store_common common; /* the part of the store that its shards can see */
    struct agent agent;
    struct damage damage;
    struct defragment defragment;
    uint64_t prefaulted_bytes; /* the end of the row memory that the driver was told to prepare */
    struct directory directory;
    struct disk_watch disk_watch;
    struct drain drain;
    struct evict evict;
    struct schedule schedule;
    struct space *space;
    struct shard *shards[SHARDS_MAX]; /* sorted by shard id */
    uint32_t shard_count;
    uint64_t written_lsn, synced_lsn; /* the redo log's progress as last reported to the shards */
    enum lsm_pressure pressure;       /* the highest since the waiting work was last retried */
    uint32_t first_woken;             /* selects the shard whose work is retried first */
    bool is_flush_postponed;          /* The end of the turn waits for a local floor (STORE-4). */
    struct checkpoint_scan *checkpoint_scan;
    struct recovery *recovery; /* NULL once recovery has finished */
    uint64_t damaged_file;     /* a sorted file that recovery has found damaged or missing, or 0 */
};

/* Returns the shard with this id, and creates it if necessary. Returns NULL if the store has too
 * many shards. */
struct shard *store_shard_take(struct store *store, uint16_t id);
/* Opens the shards that a new configuration assigns to this node, and updates the role of each. */
void store_on_configuration(struct store *store, const struct cluster_configuration *configuration,
                            struct effects *out);
void store_on_peer(struct store *store, const struct peer *peer, struct effects *out);
/* Does the periodic work that needs no timer of its own. The agent calls it with each heartbeat. */
void store_on_beat(struct store *store, struct effects *out);
/* Changes the budget of memory. It cannot exceed the one of the start. */
void store_limit_memory(struct store *store, uint64_t bytes);
/* Returns the disk space that the rows take. */
uint64_t store_data_bytes(const struct store *store);
/* Encodes the shards of which this node is the serving primary, for a heartbeat (wire/member.h). */
struct slice store_led_shards(const struct store *store, struct arena *arena);
/* Returns the shard with this id, or NULL if this store has none. */
struct shard *store_shard(const struct store *store, uint16_t id);

/* quantum.c. The first is called for each message to a shard, and the second for EVENT_QUANTUM. */
void quantum_note_message(struct store *store, const struct message *message);
void quantum_step(struct store *store, struct effects *out);

#endif
