/* cluster/scan/scan.h: the state of a scatter-gather scan over several shards.
 *
 * A scan has one "part" for each shard of each partition that it reads. Four files share this
 * state. scan.c sends the requests, scan_merge.c orders the rows, lock_scan.c orders the locks, and
 * scan_divide.c divides a part whose buckets have moved.
 */
#ifndef CLUSTER_SCAN_SCAN_H
#define CLUSTER_SCAN_SCAN_H

#include "cluster/past/table_past.h"
#include "cluster/transaction.h"
#include "cluster/txn/reroute.h"
#include "row/table/expiry.h"

struct program;

enum scan_part_state {
    PART_IDLE,      /* A READ request to this shard is due, and the scan's next call sends it. */
    PART_REQUESTED, /* A READ is in flight. */
    /* The shard's reply has rows that the scan has yet to return. With prefetching, the next READ
     * may already be in flight (SCAN-11). */
    PART_FULL,
    PART_DEFERRED, /* Its next READ waits for another part in the same shard (DIVIDE-4). */
    PART_DONE,
};

/* A read goes to a backup because that is nearer (T16), or less busy than the primary (T11). */
enum read_target { TARGET_PRIMARY, TARGET_NEAR_BACKUP, TARGET_IDLE_BACKUP };

static inline void read_set_target(struct read *read, enum read_target target) {
    if (target == TARGET_PRIMARY) return;
    read->flags |= READ_AT_BACKUP;
    read->wait_policy = target == TARGET_NEAR_BACKUP ? WAIT_NOWAIT : WAIT_TIMEOUT;
}

/* The stream of requests and replies between a scan and one shard, for one partition. */
struct scan_part {
    struct list_link link; /* In cluster->free_parts while the part is unused. */
    struct scan *scan;
    struct rpc rpc;
    /* Holds the shard's latest reply. It keeps a chunk of memory when this struct is reused. */
    struct arena part_arena;
    /* Holds the reply whose rows are being returned while the next is prefetched (SCAN-11). */
    struct arena given_arena;
    bool is_charged; /* Both arenas count against the statement's memory budget. */
    enum scan_part_state state;
    uint16_t shard;
    uint16_t partition; /* The partition, counted from 1, or 0 for an unpartitioned table. */
    /* Identifies the part in scan_row.part. It is the part's index in scan->parts, until the
     * division of an earlier part shifts that. */
    uint32_t number;
    /* The buckets that the part reads, or NULL for all that scan->map gives its shard. */
    const struct bucket_set *buckets;
    struct reroute reroute;
    struct cache_request cache; /* What the last request has asked for (X18). */
    bool has_more;
    /* The next READ was sent before the current rows were consumed (SCAN-11). */
    bool is_prefetching;
    bool requests_keys; /* The last request had READ_WITH_KEYS. */
    bool has_keys;      /* Each of the current rows is preceded by its index key. */
    /* The current reply may have long rows whose values overflow.c must still fetch, or rows that
     * it must still filter. They are returned one at a time (SCAN-10). */
    bool is_unfinished;
    enum read_target target; /* The replica to which the last request has gone. */
    bool avoids_backups;     /* A backup has refused a request of this part. */
    struct slice positions;
    uint32_t position_count;
    /* For each key or range that was sent to this shard, its index in scan_spec.positions. NULL if
     * the shard got the whole list. */
    const uint32_t *ordinals;
    struct slice resume; /* The cursor at which the next request continues. It is in part_arena. */
    struct slice until;  /* The cursor at which the last request ends (DIVIDE-4), or empty. */
    struct reader rows;  /* In the state PART_FULL, the rows that have not been returned yet. */
    uint32_t row_count;
    uint32_t row_limit; /* The last request's limit if that was scan->request_rows. */
    /* The last request saw the transaction's own writes below this statement number. */
    uint32_t statement_below;
    bool has_head;
    /* In a merged scan, the part's next row. It is valid if has_head is set. */
    struct scan_row head;
    struct slice row_key; /* If has_keys is set, the index key of the row that was decoded last. */
    /* The abbreviated row_key: its first bytes as a number, which decides most comparisons. */
    uint64_t row_key_head;
    uint64_t since_us; /* When the retries of the current request began, or 0. */
    /* The hashes that identify the locks of rows that the caller's filter has rejected. scan_reject
     * collects them, and an UNLOCK message then releases these locks. */
    struct buffer rejected;
};

/* The method by which the rows from the scan's shards are combined into one stream. */
enum scan_merge {
    MERGE_NOT, /* Rows are not merged. The shards take turns, each returning one whole reply. */
    /* For lookups by primary key: rows are returned in the order of the keys in
     * scan_spec.positions. */
    MERGE_BY_ORDINAL,
    MERGE_BY_KEY, /* Rows are merged by their index keys (READ_WITH_KEYS). */
    /* Rows are merged by key if each shard's rows fit into one reply. Otherwise the scan switches
     * to MERGE_NOT (SCAN-5). */
    MERGE_UNDECIDED,
};

/* A point in the order of a scan. `position` is the index of a key or range in the spec. The cursor
 * lies just after the index entry `entry`, or before the whole position if `entry` is empty. */
struct scan_cursor {
    uint32_t position;
    struct slice entry;
};

enum lock_round_kind {
    ROUND_NONE, /* The scan sends plain requests, in which each shard waits for its own locks. */
    /* A dry run, in which the shards lock nothing and only report how far they could go. */
    ROUND_PROBE,
    /* The shards lock rows up to the cursor `until`, but stop at a locked row instead of waiting.
     */
    ROUND_TENTATIVE,
    ROUND_WAIT, /* One shard waits for the lock of the row just before the cursor `until`. */
};

/* The state of a scan that takes its locks in index order. It works in rounds, in each of which all
 * shards lock the same interval of the index in parallel (lock_scan.c). */
struct lock_scan {
    /* The kind of the current or last round of requests to the shards. */
    enum lock_round_kind round;
    /* Identifies the locks that one round took without waiting, so that they can be released again
     * (X15). */
    uint32_t lock_round;
    /* The most rows that the current round of requests may lock. 0 means no limit. */
    uint32_t row_limit;
    uint32_t demand; /* The number of rows that the caller has requested with scan_set_demand. */
    uint32_t batch_count;
    struct scan_cursor from, until;
    struct buffer from_entry, until_entry; /* The storage for the entries of `from` and `until`. */
    /* The part whose shard has stopped at a row that another transaction has locked, or NULL. */
    struct scan_part *blocked;
    /* The shard that stopped at a locked row has returned that row's last committed version as its
     * last row. If the caller's filter rejects it, the scan need not wait for the lock. */
    bool has_preview;
    bool is_long; /* The last round of locking requests ended because a shard's reply was full. */
};

/* The scan's pushed-down program (filter, projection or aggregate), decoded so that the SQL daemon
 * can run it itself. That is needed for long rows and for temporary tables. */
struct scan_program {
    /* NULL if the scan pushes nothing down to the shards, or before scan_program_open. */
    const struct program *program;
    struct value *values; /* The program's parameters. */
    uint32_t value_count;
};

struct scan {
    struct list_link link;     /* In cluster->open_scans or cluster->free_scans. */
    struct list_link txn_link; /* In txn->scans, if it reads shards. */
    uint32_t opened_batch;     /* The transaction's coming batch when the scan was opened. */
    /* The state of a scan of rows in this daemon's memory, or NULL if the scan asks shards. */
    struct temp_scan *temp;
    struct copy_rows *copy; /* The copy of a fully replicated table that it reads, or NULL. */
    /* The rows come from the transaction's cache, and are the first cached_count of `rows`. */
    bool is_cached;
    uint32_t cached_count;
    struct txn *txn;
    struct scan_spec spec;
    struct expiry_filter expiry; /* The scan treats the rows that this rejects as absent (X17). */
    struct arena *arena;         /* The statement's arena. */
    /* The lookup for which this scan reads an index table, or NULL (struct scan_targets). */
    const struct split_spec *entries_of;
    /* The bucket map by which the scan was split. The scan holds it until it is closed. */
    struct route_map *map;
    enum scan_merge merge;
    bool is_newest;    /* The scan reads the newest committed versions, without a snapshot (T8). */
    bool unites_parts; /* A part has been divided, and the pieces may be united (DIVIDE-4). */
    /* If the scan finds no row, it locks the missing key of a unique index (absent.h). */
    bool locks_absent_key;
    /* The scan has yet to lock the row with its single unique key (SCAN-12). */
    bool locks_unique_key;
    /* The scan must lock in index order, and so needs rounds once it has several parts (SCAN-7). */
    bool orders_locks;
    uint8_t lock_flags; /* enum read_lock_flags */
    struct lock_scan locking;
    struct scan_part **parts;
    struct scan_part *parts_inline[4];
    uint32_t part_count, part_capacity;
    /* The range of `parts` whose rows are currently being returned. There is one part for each
     * shard of each partition, and a scan with many parts reads only some at a time (SCAN-8). */
    uint32_t part_first, part_end;
    /* If the shards' replies are not merged (MERGE_NOT), the index in `parts` of the one whose
     * reply is returned next. */
    uint32_t turn;
    uint32_t rows_given;
    uint32_t request_rows;  /* The row limit of a growing request (SCAN-15), or 0. */
    uint32_t ordinal_given; /* The point of the last row that was returned (SCAN-14). */
    uint64_t waited_us;     /* How long scan_next has waited for the shards. */
    uint64_t examined;      /* The rows that the scan has looked at, before any filter. */
    uint64_t examined_max;  /* At this count, scan_poll returns even without a row. */
    /* The size of the last batch, which the caller has processed by its next call. */
    uint32_t rows_in_use;
    /* Range scans skip the transaction's own writes from this statement number on. */
    uint32_t statement;
    enum status failed;    /* The error that has ended the scan, or OK. */
    struct scan_row *rows; /* The rows of the current batch. */
    uint32_t row_capacity;
    /* The merge heap, which holds indexes into `parts`. The shard with the next row in scan order
     * is on top. */
    uint32_t *heap;
    uint32_t heap_count;
    struct scan_program own_program;
    struct slice bundle; /* The further reads that the request carries (scan_bundle.c). */
    /* The SQL daemon runs the filter and projection itself instead of pushing them down to the
     * shards, because their parameters are too long for a message (OVERFLOW-3), or because the
     * scan must see a rejected row (SCAN-12). */
    bool keeps_program;
    /* If the batch is a single row whose long values overflow.c may have to fetch, this is the
     * part, and so the shard, from which it came. Otherwise it is NULL. */
    struct scan_part *unfinished;
    struct arena scan_arena; /* It keeps a chunk of memory when the scan is reused. */
    /* Holds the last long row whose separately stored values were fetched. */
    struct arena row_arena;
    struct arena input_arena; /* Holds such a row only until its projection is in row_arena. */
};

/* An unordered scan has at most this many requests in flight, each for one shard of one partition
 * (SCAN-8). */
#define SCAN_PARTS_AT_ONCE 256

/* Returns whether the scan returns one partition after the other (SCAN-5). */
static inline bool scan_goes_by_partition(const struct scan *scan) {
    return scan->merge == MERGE_BY_KEY && scan->spec.order != SCAN_INDEX_ORDER;
}
/* Updates the state of the scan's stream from one shard, after all rows of its reply have been
 * returned. */
static inline void scan_part_drained(struct scan_part *part) {
    part->state = part->is_prefetching ? PART_REQUESTED : part->has_more ? PART_IDLE : PART_DONE;
    part->is_prefetching = false;
}

static inline bool scan_is_locking(const struct scan *scan) {
    return scan->spec.lock_mode != LOCK_NONE;
}

/* Returns whether the scan's requests take locks. Such requests are numbered, so that a shard can
 * detect a lost or repeated one (X2). */
static inline bool scan_is_counted(const struct scan *scan) {
    return scan_is_locking(scan) && scan->locking.round != ROUND_PROBE;
}

/* ---- scan.c and scan_reply.c ---- */

/* Sends the next READ to every shard that needs one, among those that the scan is currently reading
 * (SCAN-8). */
MUST_USE enum status scan_request_idle(struct scan *scan);
/* Abandons the part's request, if one is in flight. */
void scan_part_forget_rpc(struct scan_part *part);
/* Charges the memory for one shard's replies to the statement's memory meter, until the scan is
 * closed. The reply arenas are pooled, and moving them to the meter is only worthwhile for large
 * replies. */
void scan_part_charge(struct scan_part *part);
/* Sends a READ to each shard in parts[part_first] to parts[part_end - 1] that needs one, and
 * suspends the fiber until all have answered. */
MUST_USE enum status scan_await_parts(struct scan *scan);

/* Makes `status` the error of the scan and of its transaction, and returns it. */
MUST_USE enum status scan_fail(struct scan *scan, enum status status);
/* Returns the unique key that the scan must lock if no row has it (cluster/txn/absent.h). */
struct absent_key scan_absent_key(const struct scan_spec *spec);

struct scan_split;
/* Takes an idle part for `split` from the pool. The caller must enter it into scan->parts. */
struct scan_part *scan_take_part(struct scan *scan, const struct scan_split *split);
/* These three fill in the part's next READ, send it, and give the part the rows of a reply. */
void scan_part_fill_read(const struct scan_part *part, const struct txn_shard *entry,
                         struct message *message);
MUST_USE enum status scan_part_request(struct scan_part *part);
MUST_USE enum status scan_part_take_rows(struct scan_part *part, const struct rows *rows);
/* Returns the value of scan_part.statement_below for a request that is sent now. */
static inline uint32_t scan_statement_below(const struct scan *scan) {
    return scan->spec.position_kind == POSITION_RANGES ? scan->statement
                                                       : txn_coming_batch(scan->txn);
}
/* Returns the method by which the scan's present parts must be merged. */
enum scan_merge scan_merge_of(const struct scan *scan);
/* Sends UNLOCK for the row locks that scan_reject has collected. */
void scan_unlock_rejected(struct scan *scan);

/* Returns the spec's lock mode, or LOCK_SHARED if the statement's plain reads must lock (SCAN-4).
 */
static inline enum lock_mode scan_lock_mode(const struct txn *txn, const struct scan_spec *spec) {
    if (spec->table->past != NULL) return LOCK_NONE;
    return spec->lock_mode == LOCK_NONE && txn_reads_lock(txn) ? LOCK_SHARED : spec->lock_mode;
}
/* Makes sure that the transaction has a snapshot. Returns OLD_SNAPSHOT if the table was created,
 * truncated or rebuilt after that snapshot, which would wrongly see it as empty. */
MUST_USE enum status scan_need_snapshot(struct txn *txn, const struct table *table);
/* Opens a scan that sends no request. The caller gives it a source of rows. */
struct scan *scan_open_without_parts(struct txn *txn, const struct scan_spec *spec,
                                     struct arena *arena);

/* ---- cached_scan.c ---- */

/* Works like scan_open, but returns NOT_FOUND unless the transaction's cache has all the rows. */
MUST_USE enum status cached_scan_open(struct txn *txn, const struct scan_spec *spec,
                                      struct arena *arena, struct scan **scan_out);
MUST_USE enum status cached_scan_next(struct scan *scan, struct scan_batch *batch_out);
/* Returns how many bytes of locked rows the next request of a locking scan should fetch. */
uint32_t cached_scan_bytes_wanted(const struct scan *scan);

/* ---- cluster/kept/bucket_scan.c ---- */

/* Returns whether the scan's definition describes the first `count` of scan->rows (LEASE-3). */
bool scan_rows_fit(const struct scan *scan, uint32_t count);

/* ---- scan_bundle.c ---- */

/* Works like scan_open_in_shards, but takes the first reply from spec->bundled if that fits. */
MUST_USE enum status scan_open_bundled(struct txn *txn, const struct scan_spec *spec,
                                       struct arena *arena, struct scan **scan_out);

/* ---- scan_divide.c ---- */

/* Replaces a part whose request was refused as OLD_MAP by one part for each shard that has some of
 * its buckets now. `part` becomes one of them. */
void scan_divide_part(struct scan_part *part);
/* Returns whether the part's next request must wait for another part in its shard (DIVIDE-4). */
bool scan_part_must_defer(const struct scan_part *part);
/* Gives `part` the buckets of the parts in its shard that it has reached. Returns the cursor of the
 * nearest one ahead, at which its next request must end, or an empty slice (DIVIDE-4). */
struct slice scan_unite_parts(struct scan_part *part);
/* Returns the part from which a row of the scan has come. */
struct scan_part *scan_part_of_row(const struct scan *scan, const struct scan_row *row);

/* ---- scan_join.c ---- */

void scan_join_fill_read(const struct scan_join *join, struct arena *arena, struct read *read);
/* Counts the inner rows that a reply reports in its field join_examined. */
void scan_join_note_examined(const struct scan *scan, struct slice counts);

/* ---- scan_merge.c ---- */

/* Moves part_first and part_end on to the next group of shards and partitions to read, after the
 * current group is done. Returns false if none is left. */
bool scan_merge_advance(struct scan *scan);
/* Sets part_end to the end of the group of parts that begins at part_first. A part is one shard of
 * one partition, and the parts of a group are read at the same time. */
void scan_merge_begin_group(struct scan *scan);
/* Returns whether all replies that the next batch needs have arrived. */
bool scan_merge_is_ready(struct scan *scan);
/* Returns whether some rows come before the cursors of all parts that await a reply, so that a
 * batch can be built without those replies (SCAN-2). */
bool scan_merge_is_ahead(struct scan *scan);
/* Returns whether the scan takes no locks, and the key of each of its rows is a valid cursor. */
bool scan_has_row_cursors(const struct scan *scan);
/* Lets the part go on after the last row of its reply, which has keys. A shard sends no cursor when
 * it has reached the row limit (SCAN-15). */
void scan_part_resume_after_rows(struct scan_part *part);
/* Puts the next rows into scan->rows and returns their number, which may be 0. */
uint32_t scan_merge_rows(struct scan *scan);
/* Prepares the scan for gives_one_row_per_key, or clears that flag if no key can repeat. */
void scan_merge_watch_keys(struct scan *scan);
/* Keeps the first row of each key among the batch's `count` rows, and returns their number. */
uint32_t scan_merge_drop_repeated(struct scan *scan, uint32_t count);
/* Sets *cursor_out to the point just after the first row_count rows in the merged order of the
 * current replies, without consuming them. Returns false if there are fewer rows, or if the scan is
 * unordered. */
bool scan_merge_find_row(struct scan *scan, uint32_t row_count, struct scan_cursor *cursor_out);

/* ---- scan_unique.c ---- */

/* Locks the row with one unique key. Before each wait for a row, it releases all locks that it has
 * taken for the key (SCAN-12). */
MUST_USE enum status scan_lock_unique_key(struct scan *scan);

/* ---- lock_scan.c ---- */

void lock_scan_open(struct scan *scan);
/* Lets a scan that has had a single part continue in rounds from the cursor `from`. */
void lock_scan_open_at(struct scan *scan, struct scan_cursor from);
/* Returns whether the part has a key or range in the interval of the current round. */
bool lock_scan_covers(const struct scan_part *part);
/* Sets the fields of a READ that a scan needs to lock in index order, such as the interval to lock,
 * the row limit, and whether the shard may wait. */
void lock_scan_fill_read(const struct scan_part *part, struct read *read);
/* Locks the next rows, after all earlier rows have been returned. Returns OK if the parts have new
 * replies, which may be empty. Otherwise it returns END or the error that has failed the scan. */
MUST_USE enum status lock_scan_next(struct scan *scan);

/* Decodes the scan's pushed-down program (filter, projection or aggregate) and its parameters into
 * the statement's arena, unless that has been done already. */
MUST_USE enum status scan_program_open(struct scan *scan);

/* Returns the id by which requests name an index. The primary key has the id 0. */
static inline uint16_t scan_index_id(const struct table *table, uint32_t index) {
    return index == 0 ? 0 : (uint16_t)table->definition->indexes[index].id;
}

static inline bool scan_has_old_definition(const struct scan *scan) {
    return scan->txn->is_kept || table_is_of_altered_past(scan->spec.table);
}
/* Returns the schema version that the scan's requests name. An old definition names none, so that
 * the shards return the rows as they are stored, however often the table has been altered since. */
static inline uint32_t scan_schema_version(const struct scan *scan) {
    return scan_has_old_definition(scan) ? 0
                                         : (uint32_t)scan->spec.table->definition->schema_version;
}

/* Returns the table id under which shards store a partition. `partition` counts from 1, and is 0
 * for an unpartitioned table. */
static inline uint32_t scan_table_id(const struct table *table, uint32_t partition) {
    const struct table_definition *definition = table->definition;
    return (uint32_t)(partition == 0 ? definition->id
                                     : definition->partitioning->items[partition - 1].table_id);
}

/* The keys or ranges of a scan that one shard must read for one partition. */
struct scan_split {
    uint16_t shard;
    uint16_t partition; /* The partition, counted from 1, or 0 for an unpartitioned table. */
    struct slice positions;
    uint32_t position_count;
    const uint32_t *ordinals;
    /* The buckets to read, or NULL for all that the map of the split gives the shard. */
    const struct bucket_set *buckets;
};
/* Returns how many of the `count` keys or ranges with these ordinals, which may be NULL as in
 * struct scan_part, come before number `position` in the whole scan's list. */
uint32_t scan_positions_before(const uint32_t *ordinals, uint32_t count, uint32_t position);
/* Returns a number below 0, 0 or above 0, as `a` comes before, at or after `b` in the scan. */
int scan_cursor_compare(const struct scan *scan, struct scan_cursor a, struct scan_cursor b);
/* Converts the cursor in a reply for `split`, which may be empty, to one of the whole scan. */
struct scan_cursor scan_split_cursor(const struct scan_split *split, struct slice resume);
/* Encodes a cursor of the whole scan for the shard of `split`, which numbers only the keys or
 * ranges that it is sent (wire/request.h). */
struct slice scan_split_resume(const struct scan_split *split, struct scan_cursor cursor,
                               struct arena *arena);
static inline struct scan_split scan_split_of_part(const struct scan_part *part) {
    return (struct scan_split){part->shard,          part->partition, part->positions,
                               part->position_count, part->ordinals,  part->buckets};
}
/* The input of scan_split, which is a list of keys or ranges in one index of a table. */
struct split_spec {
    const struct table *table;
    uint32_t index;
    enum position_kind position_kind;
    struct slice positions;
    uint32_t position_count;
    /* The partitions that remain after pruning, or NULL for all. */
    const struct partition_set *partitions;
};
/* Divides a scan's keys or ranges among shards and partitions, and returns *count_out splits.
 * Shards and partitions that get none are left out. The result is in `arena`, but a single split
 * may be returned in *one, which saves an allocation. */
const struct scan_split *scan_split(struct cluster *cluster, const struct split_spec *spec,
                                    struct arena *arena, struct scan_split *one,
                                    uint32_t *count_out);

/* Divides a refused split, which must have its `buckets`, by the newest map. Returns at least one
 * piece in `arena`, each with its own set of buckets. It ignores the positions of `spec`. */
const struct scan_split *scan_split_again(struct cluster *cluster, const struct split_spec *spec,
                                          const struct scan_split *refused, struct arena *arena,
                                          uint32_t *count_out);

static inline struct split_spec scan_split_spec(const struct scan_spec *spec) {
    return (struct split_spec){spec->table,     spec->index,          spec->position_kind,
                               spec->positions, spec->position_count, spec->partitions};
}
/* Returns the id under which shards store the table of the index that `spec` searches. `partition`
 * counts as in scan_table_id. */
static inline uint32_t scan_entry_table_id(const struct split_spec *spec, uint32_t partition) {
    const struct table_definition *definition = spec->table->definition;
    if (partition == 0) return (uint32_t)definition->indexes[spec->index].index_table_id;
    return (uint32_t)definition->partitioning->items[partition - 1].index_table_ids[spec->index];
}

/* The shards that a scan asks, each with its keys or ranges. */
struct scan_targets {
    const struct scan_split *splits; /* They are sorted by partition. */
    uint32_t count;
    struct route_map *map; /* The map by which they were chosen (ROUTE-MAP-3). */
    /* If this is not NULL, the scan reads the index table for that lookup. It then does not see the
     * transaction's own writes (INDEX-LOOKUP-3). */
    const struct split_spec *entries_of;
    bool is_bundled; /* The scan's first request is part of a bundle, so opening it sends none. */
};
/* Returns true if scan_split would give the whole list to every shard, whatever the keys are. */
bool scan_split_is_everywhere(const struct split_spec *spec, struct arena *arena);
/* Returns that split, by a map that need not be the newest. */
struct scan_targets scan_targets_everywhere(struct route_map *map, const struct split_spec *spec,
                                            struct arena *arena);
/* Works like scan_open, but never reads the copy of a fully replicated table. The table must not be
 * temporary, and the daemon must have a configuration. */
MUST_USE enum status scan_open_in_shards(struct txn *txn, const struct scan_spec *spec,
                                         struct arena *arena, struct scan **scan_out);
/* Works like scan_open, but asks the given shards. The table must not be temporary. */
MUST_USE enum status scan_open_targets(struct txn *txn, const struct scan_spec *spec,
                                       const struct scan_targets *targets, struct arena *arena,
                                       struct scan **scan_out);
static inline bool txn_may_read_newest(const struct txn *txn) {
    return txn->snapshot == 0 && txn->shard_count == 0 && !txn->reads_nearest &&
           (txn_is_autocommit(txn) || txn->options.isolation <= ISOLATION_READ_COMMITTED);
}
/* Returns whether a non-locking scan may read the newest versions instead of taking a snapshot,
 * provided that it asks only one shard (SCAN-1). */
static inline bool scan_spec_may_be_newest(const struct txn *txn, const struct scan_spec *spec) {
    /* A newest read may see commits from after its time of expiry, so its rows could contradict
     * each other (X17). */
    if (txn_hides_expired(txn, spec->table) &&
        (spec->position_kind != POSITION_POINTS || spec->position_count > 1))
        return false;
    return spec->extent == SCAN_WHOLE_STATEMENT && txn_may_read_newest(txn) &&
           spec->table->past == NULL;
}

/* Returns OLD_SCHEMA if a shard refused a request as INVALID or CORRUPT and the table has changed
 * since the statement was planned. Otherwise it returns `status`. */
MUST_USE enum status scan_plan_status(const struct cluster *cluster, const struct table *table,
                                      enum status status);

static inline void scan_note_examined(struct scan *scan, uint64_t row_count) {
    scan->examined += row_count;
    txn_note_examined(scan->txn, row_count);
}

#endif
