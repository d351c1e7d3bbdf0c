/* storage/inspect.h: read-only views of a store, for tests and for the simulator's checkers. */
#ifndef STORAGE_INSPECT_H
#define STORAGE_INSPECT_H

#include "storage/rows/fragment.h"
#include "storage/rows/lock.h"
#include "wire/bucket_set.h"

struct store;
struct task_disk;

#define INSPECT_VERSIONS_MAX 64

struct inspect_version {
    bool is_pending, is_tombstone;
    uint32_t writer, statement;   /* set only for a pending version */
    uint64_t timestamp, position; /* set only for a committed version */
    struct slice row;
};
struct inspect_row {
    struct slice key;
    uint32_t version_count; /* counts all versions, even those that do not fit in `versions` */
    struct inspect_version versions[INSPECT_VERSIONS_MAX]; /* newest first */
};
/* Finds the first resident row whose primary key is greater than `after`. An empty `after` finds
 * the first row. Returns false if there is none. */
bool inspect_row_next(const struct fragment *fragment, struct slice after,
                      struct inspect_row *row_out);

/* Returns a hash of the newest committed version of every row (key, bytes, timestamp and position),
 * in key order and without tombstones or dropped columns. Equal replicas have equal digests. */
uint64_t inspect_stored_digest(const struct fragment *fragment, struct task_disk *disk);
/* Returns that hash for a fragment without cold rows. */
uint64_t inspect_fragment_digest(const struct fragment *fragment);
/* Returns the memory that the newest committed versions would free by losing their dropped columns.
 */
uint64_t inspect_dropped_bytes(const struct fragment *fragment, struct arena *scratch);
/* CHECKs that the fragment's hash index, ordered indexes and row versions agree with each other. It
 * takes O(n log n) time. */
void inspect_fragment_verify(const struct fragment *fragment, struct arena *scratch);

/* Counts of the old and the pending row versions in all fragments, found by visiting every row. The
 * checkers use them to verify that garbage collection bounds the memory. */
struct inspect_garbage {
    uint64_t version_count; /* committed versions that a newer one has superseded */
    uint64_t version_bytes;
    uint64_t entry_count; /* rows in the garbage queues */
    uint64_t pending_count;
};
struct inspect_garbage inspect_garbage_of(const struct fragments *fragments);

/* The state of one replica of a shard. */
struct inspect_shard {
    uint16_t shard;
    uint32_t term;
    bool is_primary;
    bool leads; /* It is the primary, or waits for other shards to finish its failover. */
    /* Whether the rows match one log position. It is false while this replica is receiving a full
     * copy of the shard from its primary (BACKUP-REPLICA-4). */
    bool is_whole;
    uint64_t applied, appended; /* log positions */
    /* tables with background work: a drop, an index backfill, or freeing dropped columns */
    uint32_t schema_work_count;
    uint64_t transaction_count, lock_count;
    uint64_t garbage_bytes;
    uint64_t dropped_bytes; /* memory that dropped columns still occupy */
    /* On a primary, bit n % 64 is set for each other node n that must confirm commits (R1). */
    uint64_t required;
    /* The in-sync replicas according to this replica's configuration. A primary omits those whose
     * removal it has proposed, because the controller may grant that at any later time. */
    uint32_t in_sync_count;
    uint32_t undecided_count; /* prepared transactions without an outcome */
};
/* A summary of a replica's rows, including the cold ones. */
struct inspect_contents {
    /* hash of all tables and rows; replicas with equal `applied` must agree on it */
    uint64_t digest;
    /* A row that is too long for one log record is stored as a short stub plus separate parts.
     * These fields count the committed parts that exist, the parts that a stub refers to, and the
     * parts that both exist and are referred to. The three counts are equal unless a transaction is
     * partly applied (PARTICIPANT-PARTS-1). */
    uint64_t part_count, named_part_count, found_part_count;
    uint64_t foreign_row_count; /* rows in buckets that the shard does not own (E3) */
};
/* Counters of a running store, which can be read without visiting any row. */
struct inspect_store {
    uint64_t now_us;   /* the time of the last step */
    uint64_t touched;  /* allocations and frees of row memory so far, as a measure of work */
    uint64_t examined; /* index entries that the scans of its present replicas have examined */
    uint64_t memory_bytes, used_bytes;
    uint64_t limit_bytes;    /* of used_bytes, which only decided changes may exceed */
    uint64_t charged_bytes;  /* to the open transactions of all accounts (M5) */
    uint64_t garbage_bytes;  /* bytes in superseded row versions that no snapshot holds */
    uint64_t buffered_bytes; /* in the write buffers */
    uint64_t cold_reads;     /* rows that its present replicas have taken from the files */
    uint64_t backup_reads;   /* reads that this store has served as a backup replica (T11) */
    uint64_t pieces_read;    /* reads of the log on disk for replicas that were catching up */
    uint64_t commits_held;   /* times that commits were delayed to let a new replica catch up */
    /* Its list of restore points, which is valid until the next step (H2). */
    uint64_t past_serial, points_below;
    const uint64_t *points;
    uint32_t point_count;
};
/* Fills *store_out. Returns false while the store is still recovering. */
bool inspect_store(const struct store *store, struct inspect_store *store_out);

/* Returns the bytes of the PART records that the store's primaries have not yet seen confirmed. */
uint64_t inspect_ahead_bytes(const struct store *store);
/* Returns whether the store has shards, and knows itself to be in sync in each of them. */
bool inspect_is_in_sync(const struct store *store);
/* Returns the shards of which the store has a replica, with bit n % 64 set for shard n. */
uint64_t inspect_shard_set(const struct store *store);
/* Returns the sum of one kind of log position over all of the store's replicas. */
enum inspect_position { INSPECT_APPENDED, INSPECT_APPLIED };
uint64_t inspect_position_sum(const struct store *store, enum inspect_position which);

/* The most advanced stage among the full copies of shards that this store is receiving from
 * primaries (enum copy_stage in storage/replica/copy.h). */
enum inspect_copy { INSPECT_NONE, INSPECT_TAKING, INSPECT_FILLING, INSPECT_KEEPING };
enum inspect_copy inspect_copy_of(const struct store *store);
/* The shards' most advanced planned change of primary (storage/shard/hand_over.h). */
#define INSPECT_HAND_OVER_LAST 7
struct inspect_hand_over {
    uint8_t state; /* enum hand_over_state, from 0 to INSPECT_HAND_OVER_LAST */
    uint16_t successor;
    uint64_t paused_us; /* the longest time for which a running hand-over has paused requests */
    bool has_restored_outdated; /* a new primary has restored stale transactions, which is a bug */
};
struct inspect_hand_over inspect_hand_over_of(const struct store *store);
/* Describes the store's replica at index `place`, and CHECKs all of its fragments. Returns false if
 * there is no such replica. */
bool inspect_shard_at(const struct store *store, uint32_t place, struct arena *scratch,
                      struct inspect_shard *shard_out);
/* Summarises the rows of that replica. Returns false if a file cannot be read. `disk` may be NULL
 * if no row is cold. */
bool inspect_contents_at(const struct store *store, uint32_t place, struct task_disk *disk,
                         struct arena *scratch, struct inspect_contents *contents_out);
/* Compares the LSM trees of the store's replicas with their rows in memory, at all live
 * snapshots. */
struct inspect_trees {
    const char *difference; /* It is in the arena, or NULL if there is none. */
    bool is_unreadable;     /* The difference is that a file cannot be read. */
    uint64_t work;          /* The cost of the comparison, in rows. */
};
struct inspect_trees inspect_trees_of(const struct store *store, struct task_disk *disk,
                                      struct arena *arena);
/* Does that for one fragment, and returns the difference. */
const char *inspect_tree_difference(const struct fragment *fragment, struct task_disk *disk,
                                    struct arena *arena);
/* The lease and the loan of one replica (T15, T16). */
struct inspect_lease {
    uint16_t shard;
    uint32_t term;
    bool has_confirmed_term; /* It is the primary, and has confirmed a record of its term. */
    uint64_t until_us, loan_until_us;
    uint64_t confirmed_position, matched_position; /* The second is 0 on a primary. */
};
/* Describes the store's replica at index `place`. Returns false if there is no such replica. */
bool inspect_lease_at(const struct store *store, uint32_t place, struct inspect_lease *lease_out);
/* The buckets of one replica, which can be read without visiting any row. The sets are valid until
 * the store's next step. */
struct inspect_buckets {
    uint16_t shard;
    uint32_t version; /* counts changes of bucket ownership; 0 if `owned` is unknown */
    bool is_primary, is_in_sync;
    bool is_moving; /* It takes part in a move, or stores rows of buckets that it does not own. */
    uint64_t max_read_timestamp;
    const struct bucket_set *owned;
    const struct bucket_set *arriving; /* buckets about to be owned, whose requests wait */
};
/* Describes the store's replica at index `place`. Returns false if there is no such replica. */
bool inspect_buckets_at(const struct store *store, uint32_t place,
                        struct inspect_buckets *buckets_out);
/* Returns why it would be a bug to have removed the shard from the cluster, or NULL if it is
 * safe. */
const char *inspect_retired_need(const struct store *store, uint16_t shard_id);
/* Returns whether the primary of `shard_id` in `store` is waiting for the outcome of a transaction
 * that the replica of `other_id` in `other` has committed. */
bool inspect_awaits_commit(const struct store *store, uint16_t shard_id, const struct store *other,
                           uint16_t other_id);
/* Returns how the logs of a shard's primary and of an in-sync backup contradict R3 or R4. Returns
 * NULL if they do not, or if the two stores do not have these roles. */
const char *inspect_log_flaw(const struct store *primary_store, const struct store *backup_store,
                             uint16_t shard_id);
/* Returns the store's fragment of a table in a shard, or NULL if it has none. */
const struct fragment *inspect_fragment_of(const struct store *store, uint16_t shard,
                                           uint32_t table_id);

/* Returns false while a restart would begin below FORMAT_LEVEL_0_10 (DAMAGE-4). */
bool inspect_is_upgraded(const struct store *store);
/* Returns whether the store has found damage in its files, at its start or since. */
bool inspect_is_damaged(const struct store *store);
/* Makes a recovered store check all its files without pauses. */
void inspect_verify_files(struct store *store);
/* The primary keys that an unreadable block may have had, as in struct lsm_interval. The table id
 * is 0 for a key space that belongs to no table. */
struct inspect_loss {
    uint16_t shard;
    uint32_t table_id;
    struct slice lower, upper;
    uint64_t position_min, position_max; /* as in struct row_summary */
    uint64_t written;                    /* as in struct lsm_loss */
    bool has_tombstones;
};
struct inspect_losses {
    struct inspect_loss *list;
    uint32_t count, capacity;
};
/* Reads a file, and adds its losses. Returns false if no tree has the file. */
bool inspect_add_losses(const struct store *store, uint64_t file_number, struct task_disk *disk,
                        struct arena *arena, struct inspect_losses *losses_io);

#endif
