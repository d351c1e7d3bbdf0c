/* scan.c: scatter-gather reads, which send READ to several shards and return one stream of rows.
 *
 * A scan is split into parts, one for each shard of each partition. Every part cycles through these
 * states:
 *
 *     idle --> requested --> full --> idle ... --> done
 *
 * scan_open sends the first request of all parts in parallel. A part sends its next request when
 * its rows have been consumed. The returned rows stay in the part's arena until the scan's next
 * call.
 *
 *   (SCAN-1) A read of the newest versions is a single request to a single shard (T8). If the shard
 *       cannot answer it in one step, it is repeated at a snapshot before any row is returned.
 *   (SCAN-2) A batch of an ordered scan ends when the reply of an unfinished part is used up,
 *       because the next row in order may be in that part's next reply.
 *   (SCAN-3) A refused request is repeated from the part's last cursor, so no row is returned
 *       twice.
 *   (SCAN-4) A read without a locking clause takes shared locks where InnoDB does. That is in an
 *       explicit SERIALIZABLE transaction, and in a statement that writes (txn_set_reads).
 *   (SCAN-5) SQL promises no order without ORDER BY, but applications rely on InnoDB's order, which
 *       is index order within one partition after the other. Only a caller that needs no order,
 *       such as an aggregate, skips the merge once a reply is full. Even then the order does not
 *       depend on which shard answers first.
 *   (SCAN-6) From REPEATABLE READ upwards, the shards lock the ranges of a locking scan to prevent
 *       phantoms (X12). A missing key of a unique index is locked in another way (absent.h).
 *   (SCAN-7) A locking scan works in rounds that lock in index order (lock_scan.c) if it has
 *       several parts, or if its caller may stop at any row.
 *   (SCAN-8) A table with many partitions has many parts. Unless the order needs all of them at
 *       once, only SCAN_PARTS_AT_ONCE of them have requests in flight.
 *   (SCAN-9) Any non-locking request may go to a backup if the transaction has neither written nor
 *       locked in that shard (T11). If the backup returns an error, the request goes to the
 *       primary.
 *   (SCAN-10) The rows of a reply with stubs of long rows are returned one at a time, because each
 *       may be very large once it is completed (overflow.c), or may be rejected by the filter.
 *   (SCAN-11) With reads_ahead, a part sends its next request as soon as a reply arrives. It
 *       alternates between two arenas, so it holds at most two replies.
 *   (SCAN-12) A scan for one unique key waits for a row only while it holds no other lock for that
 *       key. The key may move between rows, and a writer locks the row before the key's entry.
 *       Waiting while holding the entry or the key's former row would therefore deadlock.
 *   (SCAN-13) The parts of a partition have disjoint sets of buckets, and each request names those
 *       of its part. A part whose buckets have moved is divided (scan_divide.c).
 *   (SCAN-14) A transaction may see two rows with one unique key: its own, and one in its snapshot
 *       that has lost the key since. As in InnoDB, a search for the key returns only the first.
 */
#include "cluster/scan/scan.h"

#include "base/meter.h"
#include "cluster/cluster_private.h"
#include "cluster/monitor/tables.h"
#include "cluster/replicated/copy_rows.h"
#include "cluster/rpc/refusal.h"
#include "cluster/scan/index_lookup.h"
#include "cluster/scan/overflow.h"
#include "cluster/temp_table/temp_table.h"
#include "cluster/txn/absent.h"
#include "row/format/stub.h"
#include "row/program/program.h"

/* Every shard copies the parameters. This is enough for Bloom filters and a broadcast table. */
#define PARAMETER_BYTES_MAX (4 * MIB)
/* The usual size of a reply, and the size for a long read whose requests are large themselves. */
#define ANSWER_BYTES     65536
#define ANSWER_BYTES_MAX (256 * KIB)
/* The assumed size of a row, which converts a batch size in rows to the size of a reply. */
#define SHORT_ROW_BYTES 16

/* ---- opening and closing ---- */

static struct scan *scan_take(struct txn *txn) {
    struct cluster *cluster = txn->cluster;
    struct list_link *link = list_pop_first(&cluster->free_scans);
    struct scan *scan;
    if (link != NULL) {
        scan = CONTAINER_OF(link, struct scan, link);
    } else {
        scan = arena_new(&cluster->cluster_arena, struct scan);
        arena_open(&scan->scan_arena, cluster->options.source, 0);
        arena_open(&scan->row_arena, cluster->options.source, 0);
        arena_open(&scan->input_arena, cluster->options.source, 0);
    }
    scan->own_program.program = NULL;
    scan->copy = NULL;
    scan->bundle = SLICE_EMPTY;
    scan->is_cached = scan->unites_parts = false;
    scan->waited_us = 0;
    scan->examined = 0;
    return scan;
}

enum status scan_program_open(struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    struct scan_program *own_program = &scan->own_program;
    struct program *program;
    if (spec->program.size == 0 || own_program->program != NULL) return STATUS_OK;
    enum status status = program_open(spec->program, spec->table->layout, scan->arena, &program);
    if (status != STATUS_OK) return status;
    uint32_t count = program_param_count(program);
    struct reader reader = reader_of(spec->parameters);
    *own_program =
        (struct scan_program){program, arena_array(scan->arena, struct value, count + 1), 0};
    while (own_program->value_count < count && reader_left(&reader) > 0 && !reader.failed)
        own_program->values[own_program->value_count++] = value_decode(&reader, scan->arena);
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

struct scan_part *scan_take_part(struct scan *scan, const struct scan_split *split) {
    struct cluster *cluster = scan->txn->cluster;
    struct list_link *link = list_pop_first(&cluster->free_parts);
    struct scan_part *part;
    if (link != NULL) {
        part = CONTAINER_OF(link, struct scan_part, link);
    } else {
        part = arena_new(&cluster->cluster_arena, struct scan_part);
        arena_open(&part->part_arena, cluster->options.source, 0);
        arena_open(&part->given_arena, cluster->options.source, 0);
    }
    part->scan = scan;
    part->state = PART_IDLE;
    part->shard = split->shard;
    part->partition = split->partition;
    part->positions = split->positions;
    part->position_count = split->position_count;
    part->ordinals = split->ordinals;
    part->buckets = split->buckets;
    part->reroute.refusal_count = 0;
    part->has_more = part->has_head = part->is_prefetching = part->avoids_backups = false;
    part->requests_keys = false;
    part->target = TARGET_PRIMARY;
    part->rejected = buffer_of(&scan->scan_arena);
    part->resume = part->until = SLICE_EMPTY;
    part->since_us = 0;
    part->rpc.state = RPC_IDLE;
    part->rpc.owner = RPC_OF_FIBER;
    part->rpc.waiter = scan->txn->waiter;
    part->rpc.arena = &part->part_arena;
    return part;
}

void scans_close(struct cluster *cluster) {
    LIST_EACH(link, &cluster->free_parts)
    arena_close(&CONTAINER_OF(link, struct scan_part, link)->part_arena);
    LIST_EACH(link, &cluster->free_scans)
    arena_close(&CONTAINER_OF(link, struct scan, link)->scan_arena);
    LIST_EACH(link, &cluster->open_scans) {
        struct scan *scan = CONTAINER_OF(link, struct scan, link);
        /* The scan's arenas may be charged to a statement's memory meter, which no longer exists at
         * shutdown. Return their memory directly to the daemon's allocator. */
        scan->row_arena.source = scan->input_arena.source = cluster->options.source;
        for (uint32_t i = 0; i < scan->part_count; i++) {
            scan->parts[i]->part_arena.source = cluster->options.source;
            scan->parts[i]->given_arena.source = cluster->options.source;
            arena_close(&scan->parts[i]->part_arena);
            arena_close(&scan->parts[i]->given_arena);
        }
        arena_close(&scan->scan_arena);
        arena_close(&scan->row_arena);
        arena_close(&scan->input_arena);
    }
}

static bool scan_is_locking(const struct scan *scan) { return scan->spec.lock_mode != LOCK_NONE; }

/* Returns whether the scan's requests take locks. Such requests are numbered, so that a shard can
 * detect a lost or repeated one (X2). */
static bool scan_is_counted(const struct scan *scan) {
    return scan_is_locking(scan) && scan->locking.round != ROUND_PROBE;
}

/* Returns whether the scan's next locking request may wait for a lock. */
static bool scan_may_wait(const struct scan *scan) {
    return scan->spec.wait_policy == WAIT_TIMEOUT && scan->locking.round != ROUND_TENTATIVE &&
           txn_lock_round(scan->txn) == 0;
}

enum status scan_fail(struct scan *scan, enum status status) {
    CHECK(status != STATUS_OK);
    scan->failed = status;
    struct txn_error error = {
        .status = status, .table = scan->spec.table, .index = scan->spec.index};
    txn_set_error(scan->txn, &error);
    return status;
}

enum status scan_plan_status(const struct cluster *cluster, const struct table *table,
                             enum status status) {
    bool is_of_plan = status == STATUS_INVALID || status == STATUS_CORRUPT;
    if (is_of_plan && cluster->schemas.newest->version > table->definition->schema_version) {
        const struct table *newest =
            schema_table_by_id(cluster->schemas.newest, table->definition->id);
        if (newest != table) return STATUS_OLD_SCHEMA;
    }
    return status;
}

/* ---- requests ---- */

/* Returns the number that tags the locks of the next request to this shard, so that they can be
 * released together, or 0 for no tag. It is the scan's own number if it has one. Otherwise it is
 * that of a statement that locks in batches without waiting (LOCK-ORDER-1). */
static uint32_t part_lock_round(const struct scan_part *part) {
    const struct scan *scan = part->scan;
    return scan->locking.lock_round != 0 ? scan->locking.lock_round : txn_lock_round(scan->txn);
}

static void part_fill_lock(const struct scan_part *part, struct read *read) {
    read->lock_round = part_lock_round(part);
    if (read->wait_policy == WAIT_TIMEOUT && txn_lock_round(part->scan->txn) != 0)
        read->wait_policy = WAIT_NOWAIT;
    if (part->scan->locking.round != ROUND_NONE) lock_scan_fill_read(part, read);
}

/* The replies of all shards may arrive in one turn, where short work waits until they are copied.
 * In a contended daemon, they therefore share the size of one large reply. */
static size_t scan_answer_bytes(const struct scan *scan) {
    if (!txn_sends_small(scan->txn))
        return scan->spec.has_large_replies ? ANSWER_BYTES_MAX : ANSWER_BYTES;
    const size_t share = ANSWER_BYTES_MAX / MAX(scan->part_count, 1u);
    return MAX((size_t)ANSWER_BYTES / 4, MIN(share, (size_t)ANSWER_BYTES));
}

/* Every request repeats the keys and the Bloom filters, so large ones get larger replies. */
static uint32_t part_byte_limit(const struct scan_part *part) {
    const struct scan_spec *spec = &part->scan->spec;
    const size_t repeated = spec->has_long_reads ? part->positions.size + spec->parameters.size : 0;
    const uint32_t bytes =
        (uint32_t)MAX(scan_answer_bytes(part->scan), MIN(4 * repeated, (size_t)ANSWER_BYTES_MAX));
    return SHORT_ROW_BYTES * cluster_batch_rows(part->scan->txn->cluster, bytes / SHORT_ROW_BYTES);
}

void scan_part_fill_read(const struct scan_part *part, const struct txn_shard *entry,
                         struct message *message) {
    const struct scan *scan = part->scan;
    const struct scan_spec *spec = &scan->spec;
    const struct txn *txn = scan->txn;
    struct arena *arena = txn->cluster->out->arena;
    struct read *read = &message->read;
    message->header.schema_version = scan_schema_version(scan);
    message->header.fence = txn->fence;
    message->header.scheduling = txn_scheduling(txn);
    if ((spec->has_long_reads || scan->bundle.size > 0) &&
        message->header.scheduling == SCHEDULING_INTERACTIVE)
        message->header.scheduling = SCHEDULING_INTERACTIVE_SCAN + txn->waiter->entry.flow;
    read->incarnation = txn->incarnation;
    read->txn_number = entry == NULL ? 0 : txn->watermark_entry.number;
    read->request_number = entry == NULL ? 0 : entry->request_count;
    read->statement_number = scan->statement;
    read->snapshot = scan_is_locking(scan) || scan->is_newest ? 0 : txn->snapshot;
    read->weight = entry == NULL ? 0 : txn_weight(txn);
    read->account = scan_is_locking(scan) ? txn_account(txn) : 0;
    read->is_dirty = txn_reads_dirty(txn);
    read->table_id = scan->entries_of != NULL
                         ? scan_entry_table_id(scan->entries_of, part->partition)
                         : scan_table_id(spec->table, part->partition);
    read->index_id = scan_index_id(spec->table, spec->index);
    read->lock_mode = (uint8_t)spec->lock_mode;
    read->wait_policy = (uint8_t)spec->wait_policy;
    read->lock_wait_ms = txn->options.lock_wait_ms;
    read->flags = (uint8_t)(spec->flags | (part->requests_keys ? READ_WITH_KEYS : 0));
    read_set_target(read, part->target);
    read->lock_flags = scan->lock_flags;
    read->may_yield = spec->has_long_reads;
    read->position_kind = (uint8_t)spec->position_kind;
    read->byte_limit = part_byte_limit(part);
    read->positions = arena_copy(arena, part->positions);
    read->resume = arena_copy(arena, part->resume);
    if (part->until.size > 0) read->until = arena_copy(arena, part->until);
    read->bundle = scan->bundle;
    read->prefix_parts = spec->prefix_parts;
    if (spec->prefix_parts > 0) read->suffixes = arena_copy(arena, spec->suffixes);
    read->expiry_kind = scan->expiry.kind;
    read->expiry_column = scan->expiry.column;
    read->expiry_threshold = (uint64_t)scan->expiry.threshold;
    if (part->buckets != NULL || scan->map->has_moved)
        read->buckets = route_map_name_buckets(scan->map, part->buckets, &message->header, arena);
    if (scan->keeps_program) {
        read->flags &= (uint8_t) ~(READ_KEYS_ONLY | READ_ONE_OF_EACH);
        return;
    }
    read->row_limit = spec->row_limit == 0 ? 0 : spec->row_limit - scan->rows_given;
    if (spec->join != NULL) {
        scan_join_fill_read(spec->join, arena, read);
        return;
    }
    read->program = arena_copy(arena, spec->program);
    read->parameters = arena_copy(arena, spec->parameters);
}

static void part_forget_rpc(struct scan_part *part) {
    struct txn *txn = part->scan->txn;
    if (scan_is_counted(part->scan))
        txn_forget_rpc(txn, &part->rpc);
    else
        rpc_forget(txn->cluster, &part->rpc);
}

static enum read_target part_choose_backup(const struct scan_part *part,
                                           struct route_shard *backup_out) {
    const struct txn *txn = part->scan->txn;
    if (part->avoids_backups) return TARGET_PRIMARY;
    if (txn->cluster->route.has_near_backups && nearest_choose_backup(txn, part->shard, backup_out))
        return TARGET_NEAR_BACKUP;
    return !txn->reads_nearest && read_balancer_choose(txn->cluster, part->shard, backup_out)
               ? TARGET_IDLE_BACKUP
               : TARGET_PRIMARY;
}

/* Starts the RPC for the next READ of this part's shard. It goes to the primary, or to a backup if
 * the read takes no locks and that backup is nearer or less busy (SCAN-9). */
static struct message *part_address(struct scan_part *part, const struct txn_shard *entry) {
    struct cluster *cluster = part->scan->txn->cluster;
    struct route_shard backup;
    const bool needs_primary =
        entry != NULL || scan_is_locking(part->scan) || txn_reads_dirty(part->scan->txn);
    part->target = needs_primary ? TARGET_PRIMARY : part_choose_backup(part, &backup);
    if (part->target != TARGET_PRIMARY)
        return rpc_to_backup(cluster, &part->rpc, MESSAGE_READ, &backup);
    return rpc_to_shard(cluster, &part->rpc, MESSAGE_READ, part->shard);
}

/* Lets a part whose shard has no buckets any more count as refused, without sending its request
 * (txn_request_status). */
static enum status part_bypass(struct scan_part *part) {
    part->rpc.state = RPC_IDLE;
    part->target = TARGET_PRIMARY;
    part->state = PART_REQUESTED;
    return STATUS_OK;
}

enum status scan_part_request(struct scan_part *part) {
    struct scan *scan = part->scan;
    struct txn *txn = scan->txn;
    struct txn_shard *entry;
    if (route_bypasses(&txn->cluster->route, scan->spec.table, part->shard))
        return part_bypass(part);
    if (scan->unites_parts) part->until = scan_unite_parts(part);
    if (scan_is_counted(scan)) {
        enum status status = STATUS_OK;
        if (txn->has_unlocked && scan_may_wait(scan))
            status = txn_confirm_unlocks(txn, part->shard);
        if (status == STATUS_OK) status = txn_shard_touch(txn, part->shard, &entry);
        if (status == STATUS_OLD_MAP) return part_bypass(part);
        if (status != STATUS_OK) return scan_fail(scan, status);
        entry->lock_round = part_lock_round(part);
    } else {
        entry = scan->entries_of != NULL ? NULL : txn_shard_find_used(txn, part->shard);
    }
    struct message *message = part_address(part, entry);
    part->requests_keys = scan->merge == MERGE_BY_KEY || scan->merge == MERGE_UNDECIDED;
    part->statement_below = scan_statement_below(scan);
    scan_part_fill_read(part, entry, message);
    message->read.omits_lost = txn->omits_lost;
    if (scan_is_locking(scan)) part_fill_lock(part, &message->read);
    part->cache = (struct cache_request){0};
    if (scan_is_counted(scan))
        part->cache = row_cache_request(txn, scan->spec.table, cached_scan_bytes_wanted(scan));
    message->read.cache_bytes_max = part->cache.bytes_max;
    txn->read_count++;
    txn_count_request(txn);
    arena_reset(&part->part_arena);
    /* Keep the cursor, in case the request must be repeated (SCAN-3). */
    part->resume = arena_copy(&part->part_arena, message->read.resume);
    if (part->until.size > 0) part->until = arena_copy(&part->part_arena, message->read.until);
    part->state = PART_REQUESTED;
    return STATUS_OK;
}

/* Sends the next READ to every shard that needs one, among those that the scan is currently reading
 * (SCAN-8). */
static enum status scan_request_idle(struct scan *scan) {
    uint32_t end = scan->part_end;
    if (!scan_is_locking(scan)) /* Prefetch the first replies of the following partitions too. */
        end = MAX(end, MIN(scan->part_count, scan->part_first + SCAN_PARTS_AT_ONCE));
    for (uint32_t i = scan->part_first; i < end; i++) {
        if (scan->parts[i]->state != PART_IDLE) continue;
        if (scan->unites_parts && scan_part_must_defer(scan->parts[i])) continue;
        enum status status = scan_part_request(scan->parts[i]);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

struct absent_key scan_absent_key(const struct scan_spec *spec) {
    return (struct absent_key){spec->table,     spec->index,          spec->position_kind,
                               spec->positions, spec->position_count, spec->wait_policy};
}

enum scan_merge scan_merge_of(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    if (scan->part_count == 1) return MERGE_NOT;
    if (spec->is_collected && (spec->order != SCAN_INDEX_ORDER || scan_is_locking(scan)))
        return MERGE_NOT;
    if (index_has_key_list(&spec->table->definition->indexes[spec->index])) return MERGE_NOT;
    /* A locking scan is always merged, because a limit must lock the first rows in index order. */
    bool is_locking = scan_is_locking(scan);
    if (spec->order == SCAN_ANY_ORDER && !is_locking) return MERGE_NOT;
    if (spec->position_kind == POSITION_POINTS && spec->index == 0) return MERGE_BY_ORDINAL;
    if (spec->order != SCAN_USUAL_ORDER_IF_SMALL || is_locking) return MERGE_BY_KEY;
    return scan->part_count <= SCAN_PARTS_AT_ONCE ? MERGE_UNDECIDED : MERGE_NOT;
}

static void scan_choose_order(struct scan *scan) {
    scan_merge_watch_keys(scan);
    scan->locking.round = ROUND_NONE;
    scan->locking.lock_round = 0;
    scan->lock_flags = 0;
    scan->locks_absent_key = scan->locks_unique_key = scan->orders_locks = false;
    scan->merge = scan_merge_of(scan);
    scan->part_first = scan->turn = 0;
    scan_merge_begin_group(scan);
}

/* Sets up the scan to release the locks of rows that a filter rejects, as READ COMMITTED does. */
static void scan_choose_release(struct scan *scan) {
    struct scan_spec *spec = &scan->spec;
    spec->flags |= READ_RELEASE_FILTERED;
    if (spec->is_for_update_statement) scan->lock_flags |= READ_SEMI_CONSISTENT;
    if (spec->rejects_rows && !spec->is_collected) scan->lock_flags |= READ_WITH_LOCK_HASH;
}

/* Chooses how a locking scan prevents phantoms (SCAN-6) and orders its locks (SCAN-7, SCAN-12). */
static void scan_choose_locks(struct scan *scan) {
    struct txn *txn = scan->txn;
    struct scan_spec *spec = &scan->spec;
    const struct absent_key key = scan_absent_key(spec);
    if (spec->position_kind != POSITION_POINTS || spec->position_count > 1)
        txn_begin_optimistic_locking(txn);
    if (spec->needs_entry_only) scan->lock_flags |= READ_ENTRY_SUFFICES;
    if (spec->intends_insert) scan->lock_flags |= READ_INSERT_INTENTION;
    if (spec->abandons_insert) scan->lock_flags |= READ_INSERT_ABANDONED;
    if (spec->locks_ranges && txn->options.isolation <= ISOLATION_READ_COMMITTED)
        scan_choose_release(scan);
    if (spec->locks_ranges && txn_locks_ranges(txn, spec->wait_policy)) {
        if (spec->is_collected || !absent_is_lockable(txn, &key)) spec->flags |= READ_LOCK_RANGES;
        /* The missing unique key is locked in the index's internal table instead of with a range
         * lock. An autocommit statement skips that, unless it reads with shared locks, because it
         * may then go on to write on the grounds that the key is missing. */
        else
            scan->locks_absent_key = !txn_is_autocommit(txn) || spec->lock_mode == LOCK_SHARED;
    }
    const uint8_t previews = READ_SEMI_CONSISTENT | READ_WITH_LOCK_HASH;
    /* A shard that has waited for a lock resumes after its last row. Without a range lock, new rows
     * may have been inserted between that row and the locked one, and locking them afterwards would
     * break the index order. */
    bool has_open_gaps =
        (spec->flags & READ_RELEASE_FILTERED) != 0 && spec->position_kind == POSITION_RANGES;
    bool has_rounds = scan->part_count > 1 || has_open_gaps || spec->locks_on_demand ||
                      (scan->lock_flags & previews) == previews ||
                      txn->lock_order == LOCK_ORDER_ROW_BY_ROW;
    scan->locking.lock_round = txn->attempt_round;
    /* The caller undoes and retries these locks as a whole, so the scan need not take them in
     * order. */
    if (txn_is_in_attempt(txn)) return;
    scan->locks_unique_key = spec->index != 0 && absent_is_one_key(&key) && !spec->is_collected &&
                             spec->wait_policy == WAIT_TIMEOUT &&
                             scan->part_end == scan->part_count;
    scan->orders_locks = !absent_is_one_key(&key);
    if (has_rounds && scan->part_count > 0 && scan->orders_locks) lock_scan_open(scan);
}

enum status scan_need_snapshot(struct txn *txn, const struct table *table) {
    enum status status = txn_need_snapshot(txn);
    if (status != STATUS_OK || txn->is_kept) return status;
    bool is_older = txn->snapshot_schema < table->definition->creation_version;
    return is_older ? STATUS_OLD_SNAPSHOT : STATUS_OK;
}

struct scan *scan_open_without_parts(struct txn *txn, const struct scan_spec *spec,
                                     struct arena *arena) {
    struct scan *scan = scan_take(txn);
    scan->txn = txn;
    scan->spec = *spec;
    scan->arena = arena;
    scan->expiry = expiry_filter_of_scan(scan);
    scan->map = NULL;
    scan->part_count = scan->rows_given = 0;
    scan->lock_flags = 0;
    list_push_last(&txn->cluster->open_scans, &scan->link);
    return scan;
}

/* Opens a scan of `copy`, or of a temporary table if that is NULL. The rows are in this process, so
 * no request is sent. */
static enum status scan_open_local(struct txn *txn, const struct scan_spec *spec,
                                   struct copy_rows *copy, struct arena *arena,
                                   struct scan **scan_out) {
    struct scan *scan = scan_open_without_parts(txn, spec, arena);
    scan->copy = copy;
    enum status status =
        temp_scan_open(scan, copy != NULL ? copy->indexes : temp_table_of(spec->table)->indexes);
    if (status != STATUS_OK) scan_close(scan);
    *scan_out = scan;
    return status;
}

enum status scan_open_targets(struct txn *txn, const struct scan_spec *spec,
                              const struct scan_targets *targets, struct arena *arena,
                              struct scan **scan_out) {
    struct cluster *cluster = txn->cluster;
    const struct scan_split *splits = targets->splits;
    const uint32_t split_count = targets->count;
    struct scan *scan = scan_take(txn);
    scan->temp = NULL;
    scan->txn = txn;
    scan->spec = *spec;
    scan->spec.lock_mode = scan_lock_mode(txn, spec);
    scan->arena = arena;
    scan->entries_of = targets->entries_of;
    scan->map = route_map_hold(targets->map);
    scan->part_count = scan->part_capacity = split_count;
    scan->rows_given = scan->rows_in_use = 0;
    scan->statement = spec->sees_statement ? txn_next_batch(txn) : txn->statement_first;
    scan->keeps_program =
        spec->parameters.size > MIN(PARAMETER_BYTES_MAX, cluster->options.row_bytes_max);
    scan->failed = STATUS_OK;
    scan->rows = NULL;
    scan->heap = NULL;
    scan->row_capacity = 0;
    scan->parts = split_count <= ARRAY_COUNT(scan->parts_inline)
                      ? scan->parts_inline
                      : arena_array(&scan->scan_arena, struct scan_part *, split_count);
    for (uint32_t i = 0; i < split_count; i++) {
        scan->parts[i] = scan_take_part(scan, &splits[i]);
        scan->parts[i]->number = i;
    }
    scan_choose_order(scan);
    if (scan_is_locking(scan)) scan_choose_locks(scan);
    scan->is_newest =
        !scan_is_locking(scan) && split_count <= 1 && scan_spec_may_be_newest(txn, spec);
    list_push_last(&cluster->open_scans, &scan->link);
    enum status status = STATUS_OK;
    if (!scan_is_locking(scan) && !scan->is_newest) status = scan_need_snapshot(txn, spec->table);
    scan->expiry = expiry_filter_of_scan(scan);
    bool sends_at_once =
        scan->locking.round == ROUND_NONE && !scan->locks_unique_key && !targets->is_bundled;
    if (status == STATUS_OK && sends_at_once) status = scan_request_idle(scan);
    if (status != STATUS_OK) {
        scan_close(scan);
        return status;
    }
    *scan_out = scan;
    return STATUS_OK;
}

enum status scan_open_in_shards(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                                struct scan **scan_out) {
    struct cluster *cluster = txn->cluster;
    if (spec->lock_mode != LOCK_NONE) {
        enum status writable = txn_check_writable(txn, spec->table);
        if (writable != STATUS_OK) return writable;
    }
    if (txn->row_cache.tables != NULL) {
        enum status cached = cached_scan_open(txn, spec, arena, scan_out);
        if (cached != STATUS_NOT_FOUND) return cached;
    }
    const struct split_spec split_spec = scan_split_spec(spec);
    struct scan_split one;
    struct scan_targets all = {.map = route_map_of(&cluster->route, spec->table)};
    all.count = all.map->shard_count;
    bool is_pruned = spec->partitions != NULL && spec->table->partitions == NULL;
    bool has_lookup = spec->index != 0 && !is_pruned && scan_lock_mode(txn, spec) == LOCK_NONE &&
                      cluster_uses_index_table(cluster, spec->table, spec->index);
    /* A lookup lists all shards only if it has to ask them, so that its cost does not grow. */
    if (!has_lookup || !scan_split_is_everywhere(&split_spec, arena))
        all.splits = scan_split(cluster, &split_spec, arena, &one, &all.count);
    if (!has_lookup || all.count <= 1) return scan_open_targets(txn, spec, &all, arena, scan_out);
    route_map_hold(all.map);
    enum status status = index_lookup_open(txn, spec, &all, arena, scan_out);
    route_map_release(all.map);
    return status;
}

enum status scan_open(struct txn *txn, const struct scan_spec *spec, struct arena *arena,
                      struct scan **scan_out) {
    txn_classify(txn, spec->position_count, SHORT_READ_KEYS_MAX);
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    if (table_is_temporary(spec->table)) return scan_open_local(txn, spec, NULL, arena, scan_out);
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    if (txn->cluster->quotas.cpu_count > 0)
        database_quotas_enter(txn->cluster, txn->waiter, spec->table);
    enum status status = expiry_await_time(txn, spec->table);
    if (status != STATUS_OK) return status;
    if (table_is_replicated(spec->table->definition)) {
        struct copy_rows *copy;
        status = table_copy_take(txn, spec, &copy);
        if (status != STATUS_OK) return status;
        if (copy != NULL) return scan_open_local(txn, spec, copy, arena, scan_out);
    }
    if (spec->bundled != NULL) return scan_open_bundled(txn, spec, arena, scan_out);
    /* The cache must not claim an exclusive lock that is about to become shared (ROW-CACHE-1). */
    if (spec->abandons_insert) row_cache_forget_keys(txn, spec->table, spec->positions);
    return scan_open_in_shards(txn, spec, arena, scan_out);
}

void scan_unlock_rejected(struct scan *scan) {
    if ((scan->lock_flags & READ_WITH_LOCK_HASH) == 0) return;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->rejected.size == 0) continue;
        txn_unlock_rows(scan->txn, part->shard, scan_table_id(scan->spec.table, part->partition),
                        buffer_slice(&part->rejected));
        part->rejected.size = 0;
    }
}

static void part_move_arenas(struct scan_part *part, struct chunk_source *to) {
    meter_move_arena(&part->part_arena, to);
    meter_move_arena(&part->given_arena, to);
    part->is_charged = to != part->scan->txn->cluster->options.source;
}

/* Charges the memory for one shard's replies to the statement's memory meter, until the scan is
 * closed. The reply arenas are pooled, and moving them to the meter is only worthwhile for large
 * replies. */
static void part_charge(struct scan_part *part) {
    struct meter *meter = meter_of(part->scan->arena->source);
    if (meter != NULL && meter->parent == part->scan->txn->cluster->options.source)
        part_move_arenas(part, &meter->source);
}

/* As in MySQL, the search for a key or range counts as one row even if it finds none. */
static void scan_count_io(const struct scan *scan) {
    const struct scan_spec *spec = &scan->spec;
    cluster_count_io(
        scan->txn->cluster,
        &(struct table_io){.table = spec->table,
                           .index =
                               spec->counting == SCAN_COUNTS_FOR_INDEX ? spec->index : IO_NO_INDEX,
                           .kind = IO_FETCH,
                           .row_count = MAX(scan->examined, (uint64_t)spec->position_count),
                           .waited_us = scan->waited_us});
}

void scan_close(struct scan *scan) {
    struct cluster *cluster = scan->txn->cluster;
    if (scan->spec.counting != SCAN_UNCOUNTED) scan_count_io(scan);
    if (scan->copy != NULL) table_copy_give(cluster, scan->copy);
    scan_unlock_rejected(scan);
    for (uint32_t i = 0; i < scan->part_count; i++) {
        struct scan_part *part = scan->parts[i];
        part_forget_rpc(part);
        arena_reset(&part->part_arena);
        if (part->given_arena.used_bytes > 0) arena_close(&part->given_arena);
        if (part->is_charged) part_move_arenas(part, cluster->options.source);
        list_push_first(&cluster->free_parts, &part->link);
    }
    if (scan->map != NULL) route_map_release(scan->map);
    arena_reset(&scan->scan_arena);
    if (scan->row_arena.used_bytes > 0) arena_close(&scan->row_arena);
    list_remove(&scan->link);
    list_push_first(&cluster->free_scans, &scan->link);
}

/* ---- replies ---- */

/* Turns a read of the newest rows into a read at a snapshot, which has its own time (X17). */
static enum status scan_switch_to_snapshot(struct scan *scan) {
    scan->is_newest = false;
    const enum status status = txn_need_snapshot(scan->txn);
    if (status != STATUS_OK) return scan_fail(scan, status);
    if (scan->spec.expiry == NULL) scan->expiry = expiry_filter_of_scan(scan);
    return STATUS_OK;
}

/* Restarts a scan at a snapshot. It had tried to read the newest committed rows without one, which
 * is consistent only if a single reply holds the whole result (SCAN-1). */
static enum status scan_repeat_at_snapshot(struct scan *scan) {
    struct scan_part *part = scan->parts[0];
    part->resume = SLICE_EMPTY;
    part->state = PART_IDLE;
    CHECK(scan->part_count == 1 && scan->rows_given == 0);
    return scan_switch_to_snapshot(scan);
}

/* Continues a part in the shards that now have its buckets (SCAN-13). */
static enum status part_moved(struct scan_part *part) {
    struct scan *scan = part->scan;
    if (scan_is_counted(scan)) txn_note_moved(scan->txn, &part->rpc);
    enum status status = txn_await_route(scan->txn, &part->reroute);
    if (status != STATUS_OK) return scan_fail(scan, status);
    if (scan->spec.resume_out != NULL) return scan_fail(scan, STATUS_OLD_MAP);
    scan_divide_part(part);
    if (!scan->is_newest || scan->part_count == 1) return STATUS_OK;
    return scan_switch_to_snapshot(scan); /* SCAN-1 */
}

static enum status part_refused(struct scan_part *part, enum status status) {
    struct scan *scan = part->scan;
    /* The backup has refused the read, so send it to the primary instead (SCAN-9). */
    if (part->target != TARGET_PRIMARY) {
        part->avoids_backups = true;
        read_balancer_on_refusal(scan->txn->cluster, part->shard);
        part->state = PART_IDLE;
        return STATUS_OK;
    }
    if (status == STATUS_OLD_MAP) return part_moved(part);
    struct txn_refusal refusal = {&part->rpc, status, scan_is_counted(scan)};
    struct txn_shard *entry = txn_shard_find(scan->txn, part->shard);
    if (refusal.is_counted && entry != NULL && refusal_is_taken(status)) entry->is_answered = true;
    status = scan_plan_status(scan->txn->cluster, scan->spec.table, status);
    refusal.status = status;
    status = txn_on_refusal(scan->txn, &refusal, &part->since_us);
    if (status != STATUS_OK) return scan_fail(scan, status);
    part->state = PART_IDLE;
    return STATUS_OK;
}

/* Stops merging the rows by key if this shard needs more than one reply, and the caller wants key
 * order only for small results (SCAN-5). */
static void part_decide_merge(const struct scan_part *part, uint8_t more) {
    struct scan *scan = part->scan;
    bool is_enough = scan->spec.row_limit != 0 && part->row_count >= scan->spec.row_limit;
    bool is_long = more == ROWS_MORE_FULL && !is_enough;
    if (scan->merge == MERGE_UNDECIDED && is_long) scan->merge = MERGE_NOT;
}

/* Sends the next request to this part's shard while the rows of its current reply are still being
 * returned (SCAN-11). */
static enum status part_prefetch(struct scan_part *part) {
    const struct scan *scan = part->scan;
    if (!part->has_more || !scan->spec.reads_ahead || scan_is_locking(scan)) return STATUS_OK;
    if (scan->spec.row_limit != 0 || part->row_count == 0 || part->is_unfinished) return STATUS_OK;
    if (scan->unites_parts && scan_part_must_defer(part)) return STATUS_OK;
    const struct arena answered = part->part_arena;
    part->part_arena = part->given_arena;
    part->given_arena = answered;
    enum status status = scan_part_request(part);
    part->state = PART_FULL;
    part->is_prefetching = status == STATUS_OK;
    return status;
}

/* Handles a request that met a lock and was not allowed to wait. The scan fails if it uses NOWAIT,
 * or if its statement locks in batches without waiting and must now restart. If the statement has
 * left that mode since, the request is sent again and may wait. */
static enum status part_meet_lock(struct scan_part *part) {
    struct scan *scan = part->scan;
    enum status status =
        scan->spec.wait_policy == WAIT_TIMEOUT ? txn_admit_wait(scan->txn) : STATUS_LOCK_NOWAIT;
    if (status != STATUS_OK) return scan_fail(scan, status);
    part->state = PART_IDLE;
    return STATUS_OK;
}

enum status scan_part_take_rows(struct scan_part *part, const struct rows *rows) {
    struct scan *scan = part->scan;
    if (rows->rows.size > ARENA_CHUNK_BYTES) part_charge(part);
    part->rows = reader_of(rows->rows);
    part->row_count = rows->row_count;
    expiry_note_read(scan->txn, scan->spec.table, (int64_t)rows->expiry_min);
    if (scan->entries_of == NULL) scan_note_examined(scan, rows->examined);
    if (scan->spec.join != NULL) scan_join_note_examined(scan, rows->join_examined);
    part->has_more = rows->more != ROWS_MORE_NONE && scan->locking.round == ROUND_NONE &&
                     rows->more != ROWS_MORE_LOCKED;
    if (scan->spec.resume_out != NULL && part->has_more) {
        *scan->spec.resume_out = arena_copy(scan->arena, rows->resume);
        part->has_more = false;
    }
    part->has_keys = part->requests_keys;
    part->is_unfinished = rows->has_stubs || scan->keeps_program;
    part->resume = rows->resume;
    if (part->until.size > 0 && !part->has_more) { /* It has reached another part (DIVIDE-4). */
        part->resume = part->until;
        part->has_more = true;
    }
    part->has_head = false;
    part->state = PART_FULL;
    part->since_us = 0;
    part->reroute.refusal_count = 0;
    part_decide_merge(part, rows->more);
    return part_prefetch(part);
}

/* Processes the finished READ to one shard. On success it stores the rows in the part. After a
 * refusal it marks the request for a retry, or fails the scan. */
static enum status part_absorb(struct scan_part *part) {
    struct scan *scan = part->scan;
    CHECK(part->state == PART_REQUESTED && part->rpc.state != RPC_SENT);
    bool is_rows = part->rpc.state == RPC_ANSWERED && part->rpc.answer.header.kind == MESSAGE_ROWS;
    enum status status = txn_request_status(scan->txn, &part->rpc);
    txn_note_request(scan->txn, part->shard);
    if (scan->is_newest && status == STATUS_TOO_LARGE) return scan_repeat_at_snapshot(scan);
    if (status != STATUS_OK) return part_refused(part, status);
    if (!is_rows) return scan_fail(scan, STATUS_CORRUPT);
    const struct rows *rows = &part->rpc.answer.rows;
    if (scan->is_newest && rows->more) return scan_repeat_at_snapshot(scan);
    if (scan_is_counted(scan)) {
        struct txn_shard *entry = txn_shard_find(scan->txn, part->shard);
        if (entry != NULL) entry->is_answered = true;
        row_cache_absorb(scan->txn, scan->spec.table, part->partition, &part->cache, &part->rpc);
    }
    bool is_blocked = rows->more == ROWS_MORE_LOCKED && scan->locking.round == ROUND_NONE;
    if (is_blocked && !scan->locks_unique_key) return part_meet_lock(part);
    /* The row with the unique key is locked. Remember the shard, so that scan_lock_unique_key can
     * release its other locks and then wait there (SCAN-12). */
    if (is_blocked) scan->locking.blocked = part;
    scan->txn->read_bytes += rows->rows.size;
    return scan_part_take_rows(part, rows);
}

/* ---- returning rows ---- */

/* Locks the unique key for which the scan found no row (absent.h). Returns END if the key is still
 * missing or needs no lock. Returns OK if a row may have appeared, and the shards are then read
 * again. */
static enum status scan_lock_absent_key(struct scan *scan) {
    if (scan->rows_given > 0 || !scan->locks_absent_key) return STATUS_END;
    scan->locks_absent_key = false;
    bool is_there;
    const struct absent_key key = scan_absent_key(&scan->spec);
    enum status status = absent_lock(scan->txn, &key, scan->arena, &is_there);
    if (status != STATUS_OK) return scan_fail(scan, status);
    if (!is_there) return STATUS_END;
    for (uint32_t i = 0; i < scan->part_count; i++) {
        scan->parts[i]->resume = SLICE_EMPTY;
        scan->parts[i]->state = PART_IDLE;
    }
    scan->part_first = scan->turn = 0;
    scan_merge_begin_group(scan);
    return STATUS_OK;
}

/* Decides which of the parts without rows or a request are deferred now (DIVIDE-4). Returns whether
 * any part needs a reply. */
static bool scan_defer_parts(struct scan *scan) {
    bool is_pending = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state == PART_IDLE || part->state == PART_DEFERRED)
            part->state = scan_part_must_defer(part) ? PART_DEFERRED : PART_IDLE;
        is_pending |= part->state == PART_REQUESTED || part->state == PART_IDLE;
    }
    return is_pending;
}

/* Processes the replies that have arrived. Sets *is_pending_out if the scan still needs a reply
 * from some shard. */
static enum status scan_absorb(struct scan *scan, bool *is_pending_out) {
    *is_pending_out = false;
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        struct scan_part *part = scan->parts[i];
        if (part->state == PART_REQUESTED && part->rpc.state != RPC_SENT) {
            enum status status = part_absorb(part);
            if (status != STATUS_OK) return status;
        }
        if (part->state == PART_FULL && part->row_count == 0) scan_part_drained(part);
        *is_pending_out |= part->state == PART_REQUESTED || part->state == PART_IDLE;
    }
    if (scan->unites_parts) *is_pending_out = scan_defer_parts(scan);
    return STATUS_OK;
}

/* Suspends the fiber until a reply arrives, unless one is ready or some shard needs a new request.
 */
static enum status scan_await(struct scan *scan) {
    for (uint32_t i = scan->part_first; i < scan->part_end; i++) {
        const struct scan_part *part = scan->parts[i];
        bool is_answered = part->state == PART_REQUESTED && part->rpc.state != RPC_SENT;
        if (is_answered || part->state == PART_IDLE) return STATUS_OK;
    }
    if (waiter_wait(scan->txn->waiter, WAIT_CLUSTER) == WAIT_WOKEN) return STATUS_OK;
    for (uint32_t i = 0; i < scan->part_count; i++) part_forget_rpc(scan->parts[i]);
    return scan_fail(scan, STATUS_CANCELLED);
}

enum status scan_await_parts(struct scan *scan) {
    for (;;) {
        bool is_pending;
        enum status status = scan_request_idle(scan);
        if (status == STATUS_OK) status = scan_absorb(scan, &is_pending);
        if (status != STATUS_OK || !is_pending) return status;
        status = scan_await(scan);
        if (status != STATUS_OK) return status;
    }
}

/* Returns whether `row` is the last committed version of the locked row that blocks the scan. */
static bool scan_row_is_preview(const struct scan *scan, const struct scan_row *row) {
    const struct scan_part *blocked = scan->locking.blocked;
    return scan->locking.round != ROUND_NONE && scan->locking.has_preview && blocked != NULL &&
           blocked->number == row->part && reader_left(&blocked->rows) == 0 && !blocked->has_head &&
           row->lock_hash == blocked->head.lock_hash;
}

void scan_reject(struct scan *scan, const struct scan_row *row) {
    if ((scan->lock_flags & READ_WITH_LOCK_HASH) == 0) return;
    if (scan_row_is_preview(scan, row))
        scan->locking.blocked = NULL;
    else
        pack_u64(&scan_part_of_row(scan, row)->rejected, row->lock_hash);
}

void scan_set_demand(struct scan *scan, uint32_t row_count) {
    scan->locking.demand = MAX(row_count, 1u);
}

/* Builds the next batch from the current replies. Returns END if that yields no row, which does not
 * have to be the end of the scan. */
static enum status scan_give_batch(struct scan *scan, struct scan_batch *batch_out) {
    const struct scan_spec *spec = &scan->spec;
    scan->unfinished = NULL;
    uint32_t count = scan_merge_rows(scan);
    if (scan->txn->is_kept && !scan_rows_fit(scan, count))
        return scan_fail(scan, STATUS_OLD_SCHEMA);
    bool is_joined = spec->join != NULL && !scan->keeps_program;
    if (scan->unfinished != NULL) {
        is_joined &= !row_is_stub(scan->rows[0].bytes);
        enum status status = overflow_finish(scan->unfinished, &scan->rows[0]);
        if (status == STATUS_END) scan_reject(scan, &scan->rows[0]);
        if (status != STATUS_OK) return status == STATUS_END ? status : scan_fail(scan, status);
    }
    if (spec->gives_one_row_per_key) count = scan_merge_drop_repeated(scan, count);
    if (spec->row_limit != 0) count = MIN(count, spec->row_limit - scan->rows_given);
    if (count == 0) return STATUS_END;
    scan->rows_given += count;
    scan->rows_in_use = count;
    *batch_out = (struct scan_batch){scan->rows, count,
                                     scan_row_is_preview(scan, &scan->rows[count - 1]), is_joined};
    return STATUS_OK;
}

/* The fast path of scan_await_batch, for a non-locking scan of one shard. It also returns OK when
 * the part has been divided. */
static enum status scan_await_only_part(struct scan *scan) {
    struct scan_part *part = scan->parts[0];
    enum status status = STATUS_OK;
    while (status == STATUS_OK && scan->part_count == 1) {
        switch (part->state) {
        case PART_IDLE: status = scan_part_request(part); break;
        case PART_REQUESTED:
            status = part->rpc.state == RPC_SENT ? scan_await(scan) : part_absorb(part);
            break;
        case PART_FULL:
            if (part->row_count > 0) return STATUS_OK;
            scan_part_drained(part);
            break;
        case PART_DEFERRED: UNREACHABLE();
        case PART_DONE: return STATUS_END;
        }
    }
    return status;
}

/* Waits until the next batch can be built. Returns END when the scan has no more rows. */
static enum status scan_await_batch(struct scan *scan) {
    if (scan->part_count == 1 && !scan_is_locking(scan)) {
        enum status status = scan_await_only_part(scan);
        if (status != STATUS_OK || scan->part_count == 1) return status;
    }
    for (;;) {
        bool is_pending;
        enum status status = scan_request_idle(scan);
        if (status == STATUS_OK) status = scan_absorb(scan, &is_pending);
        if (status != STATUS_OK || scan_merge_is_ready(scan)) return status;
        if (is_pending)
            status = scan_await(scan);
        else if (scan->locking.round != ROUND_NONE)
            status = lock_scan_next(scan);
        else if (!scan_merge_advance(scan))
            status = scan_lock_absent_key(scan);
        if (status != STATUS_OK) return status;
    }
}

enum status scan_next(struct scan *scan, struct scan_batch *batch_out) {
    const struct scan_spec *spec = &scan->spec;
    if (scan->is_cached) return cached_scan_next(scan, batch_out);
    if (scan->temp != NULL) return temp_scan_next(scan, batch_out);
    if (scan_is_locking(scan)) txn_count_lock_steps(scan->txn, scan->rows_in_use);
    if (scan->locks_unique_key) {
        enum status status = scan_lock_unique_key(scan);
        if (status != STATUS_OK) return status;
    }
    while (scan->failed == STATUS_OK) {
        scan_unlock_rejected(scan);
        if (spec->row_limit != 0 && scan->rows_given >= spec->row_limit) return STATUS_END;
        const uint64_t since_us = scan->txn->cluster->now_us;
        enum status status = scan_await_batch(scan);
        scan->waited_us += scan->txn->cluster->now_us - since_us;
        if (status != STATUS_OK) return status;
        status = scan_give_batch(scan, batch_out);
        if (status != STATUS_END) return status;
    }
    return scan->failed;
}
