/* storage/inspect.h: what checkers of the simulator and tests may look at. Nothing here changes
 * anything.
 */
#ifndef STORAGE_INSPECT_H
#define STORAGE_INSPECT_H

#include "storage/rows/fragment.h"
#include "storage/rows/lock.h"

struct store;

#define INSPECT_VERSIONS_MAX 64

struct inspect_version {
    bool is_pending, is_tombstone;
    uint32_t writer, statement;   /* pending */
    uint64_t timestamp, position; /* committed */
    struct slice row;
};
struct inspect_row {
    struct slice key;
    uint32_t version_count; /* all; versions[] has the first INSPECT_VERSIONS_MAX */
    struct inspect_version versions[INSPECT_VERSIONS_MAX]; /* newest first */
};
/* The first row whose primary key is greater than `after` (empty: the first of all); false at the
 * end. */
bool inspect_row_next(const struct fragment *fragment, struct slice after,
                      struct inspect_row *row_out);

/* What differs when two replicas differ: a hash of the newest committed versions (key, bytes,
 * timestamp, position) of all rows, deletions left out, in key order. */
uint64_t inspect_fragment_digest(const struct fragment *fragment);
/* CHECKs all that fragment.h and its .c files promise of one fragment: hash index, ordered indexes
 * and versions agree, in both directions. Costs O(n log n). */
void inspect_fragment_verify(const struct fragment *fragment, struct arena *scratch);

/* Versions over all fragments that are not the newest of their row, by walking; the same as the
 * engine's own count (CHECKed). For "memory of versions bounded". */
struct inspect_garbage {
    uint64_t version_count; /* committed and superseded */
    uint64_t version_bytes;
    uint64_t entry_count; /* rows in the garbage queues */
    uint64_t pending_count;
};
struct inspect_garbage inspect_garbage_of(const struct fragments *fragments);

/* One replica of a shard. */
struct inspect_shard {
    uint16_t shard;
    uint32_t term;
    bool is_primary;
    bool is_whole; /* false: a copy is being taken, so its rows are of no one position (BACKUP-4) */
    uint64_t applied, appended; /* positions */
    uint64_t digest; /* over tables in force (version, rows) in order: equal where `applied` is */
    uint32_t schema_work_count; /* dropped tables that are not freed yet, backfills under way */
    uint64_t transaction_count, lock_count;
    uint64_t garbage_bytes;
    /* Of long values, as committed last: that are there, that stubs name, and that are both. Equal
     * unless a transaction is being applied (PARTICIPANT-PARTS-1). */
    uint64_t part_count, named_part_count, found_part_count;
    /* of a primary: bit n % 64 for each other node n whose confirm it waits for (R1) */
    uint64_t required;
    uint32_t listed_count;    /* in sync, by the configuration that it knows */
    uint32_t undecided_count; /* prepared transactions without an outcome */
};
/* What one look at a store that serves tells, without walking. */
struct inspect_store {
    uint64_t now_us;  /* of the step */
    uint64_t touched; /* cells of rows and indexes, taken or given so far: the work done */
    uint64_t memory_bytes, used_bytes;
    uint64_t garbage_bytes; /* of superseded versions */
    uint64_t backup_reads;  /* requests that it has read as a backup (T11) */
    uint64_t pieces_read;   /* of the log on disk, for replicas that catch up */
    uint64_t commits_held;  /* times that commits waited for one */
};
/* false: it recovers. */
bool inspect_store(const struct store *store, struct inspect_store *store_out);

/* The stage of the learner's copy that has come furthest on this store (enum copy_stage of
 * storage/replica/copy.h). */
enum inspect_copy { INSPECT_NONE, INSPECT_TAKING, INSPECT_FILLING, INSPECT_KEEPING };
enum inspect_copy inspect_copy_of(const struct store *store);
/* The replica at `place` (from 0) of the store; false: there are no more. CHECKs all its
 * fragments. */
bool inspect_shard_at(const struct store *store, uint32_t place, struct arena *scratch,
                      struct inspect_shard *shard_out);

#endif
