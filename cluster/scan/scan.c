/* scan.c: scatter-gather reads, which send READ to several shards and return one stream of rows.
 *
 * A scan is split into parts, one for each shard of each partition. Every part cycles through these
 * states:
 *
 *     idle --> requested --> full --> idle ... --> done
 *
 * scan_open sends the first request of all parts in parallel. A part sends its next request when
 * its rows have been consumed. The returned rows stay in the part's arena until the scan's next
 * call. This file opens a scan and builds its requests, and scan_reply.c takes the replies.
 *
 *   (SCAN-1) A read of the newest versions is a single request to a single shard (T8). If the shard
 *       cannot answer it in one step, it is repeated at a snapshot before any row is returned.
 *   (SCAN-2) A batch of an ordered scan ends when the reply of an unfinished part is used up,
 *       because the next row in order may be in that part's next reply. The rows before the part's
 *       cursor need not wait for that reply, which matters if its shard has no match for long.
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
 *   (SCAN-15) A scan with first_rows sends growing requests. Its parts run dry at about the same
 *       row, so when one does, the others prefetch. Each would otherwise cost a round trip. If
 *       first_rows is the whole row limit, each part is first asked for little more than its share.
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
#include "wire/tally.h"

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
    scan->examined = scan->request_rows = 0;
    scan->examined_max = UINT64_MAX;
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
    part->row_limit = 0;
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
        if (newest != table && table->past == NULL) return STATUS_OLD_SCHEMA;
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
    if (read->wait_policy == WAIT_TIMEOUT &&
        (txn_lock_round(part->scan->txn) != 0 || part->scan->txn->options.never_waits))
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
    read->account = scan_is_locking(scan) ? txn->options.account : 0;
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
    if (spec->table->past != NULL) table_past_fill_read(spec->table->past, message);
    if (scan->keeps_program) {
        read->flags &= (uint8_t) ~(READ_KEYS_ONLY | READ_ONE_OF_EACH);
        return;
    }
    read->row_limit = spec->row_limit == 0 ? 0 : spec->row_limit - scan->rows_given;
    if (scan->request_rows != 0 && (read->row_limit == 0 || scan->request_rows < read->row_limit))
        read->row_limit = scan->request_rows;
    if (spec->join != NULL) {
        scan_join_fill_read(spec->join, arena, read);
        return;
    }
    read->program = arena_copy(arena, spec->program);
    read->parameters = arena_copy(arena, spec->parameters);
}

void scan_part_forget_rpc(struct scan_part *part) {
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
    /* Without a loan, a near backup would refuse a newest read (T16). */
    if (txn->cluster->route.has_near_backups &&
        !(part->scan->is_newest && leader_checks_are_needed(txn->cluster, part->shard)) &&
        nearest_choose_backup(txn, part->shard, backup_out))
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
        entry != NULL || scan_is_locking(part->scan) || txn_reads_dirty(part->scan->txn) ||
        part->scan->spec.table->past != NULL || (part->scan->spec.flags & READ_TALLY) != 0;
    part->target = needs_primary ? TARGET_PRIMARY : part_choose_backup(part, &backup);
    if (part->target != TARGET_PRIMARY)
        return rpc_to_backup(cluster, &part->rpc, MESSAGE_READ, &backup);
    if (entry != NULL && entry->claim != NULL) /* The primary then does the leader check. */
        return claim_rpc(cluster, entry->claim, &part->rpc, MESSAGE_READ, part->shard);
    struct message *message = rpc_to_shard(cluster, &part->rpc, MESSAGE_READ, part->shard);
    if (part->scan->is_newest) leader_checks_begin(cluster, &part->rpc, message);
    return message;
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
        entry = scan->entries_of != NULL || scan->spec.table->past != NULL
                    ? NULL
                    : txn_shard_find_used(txn, part->shard);
    }
    struct message *message = part_address(part, entry);
    part->requests_keys =
        scan->merge == MERGE_BY_KEY || scan->merge == MERGE_UNDECIDED || scan->request_rows != 0;
    part->row_limit = scan->request_rows;
    part->statement_below = scan_statement_below(scan);
    scan_part_fill_read(part, entry, message);
    message->read.omits_lost = txn->omits_lost;
    if (scan_is_locking(scan)) part_fill_lock(part, &message->read);
    part->cache = (struct cache_request){0};
    if (scan_is_counted(scan))
        part->cache = row_cache_request(txn, scan->spec.table, cached_scan_bytes_wanted(scan));
    message->read.cache_bytes_max = part->cache.bytes_max;
    if (entry != NULL) claim_keep(entry->claim, message);
    txn->read_count++;
    txn_count_request(txn);
    arena_reset(&part->part_arena);
    /* Keep the cursor, in case the request must be repeated (SCAN-3). */
    part->resume = arena_copy(&part->part_arena, message->read.resume);
    if (part->until.size > 0) part->until = arena_copy(&part->part_arena, message->read.until);
    part->state = PART_REQUESTED;
    return STATUS_OK;
}

/* Gives a long list of keys a step of its own, before it is split or copied into a request. */
static inline void positions_yield(const struct txn *txn, struct slice positions) {
    if (positions.size >= 4 * WAIT_TURN_BYTES) waiter_yield(txn->waiter);
}

enum status scan_request_idle(struct scan *scan) {
    uint32_t end = scan->part_end;
    if (!scan_is_locking(scan)) /* Prefetch the first replies of the following partitions too. */
        end = MAX(end, MIN(scan->part_count, scan->part_first + SCAN_PARTS_AT_ONCE));
    for (uint32_t i = scan->part_first; i < end; i++) {
        if (scan->parts[i]->state != PART_IDLE) continue;
        positions_yield(scan->txn, scan->parts[i]->positions);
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
    if (table->past != NULL) return STATUS_OK;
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

/* Returns the row limit of the first growing requests, or 0 if they do not grow (SCAN-15). */
static uint32_t scan_first_rows(const struct scan_spec *spec, uint32_t part_count) {
    if (spec->first_rows != spec->row_limit || part_count == 0) return spec->first_rows;
    const uint64_t share = (uint64_t)spec->row_limit * 5 / 4 / part_count + 4;
    return share < spec->row_limit ? (uint32_t)share : 0;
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
    if (spec->table->past != NULL) scan->spec.join = NULL;
    scan->arena = arena;
    scan->entries_of = targets->entries_of;
    scan->map = route_map_hold(targets->map);
    scan->part_count = scan->part_capacity = split_count;
    scan->rows_given = scan->rows_in_use = 0;
    scan->statement = spec->sees_statement ? txn_next_batch(txn) : txn->statement_first;
    scan->opened_batch = txn_coming_batch(txn);
    list_push_last(&txn->scans, &scan->txn_link);
    scan->keeps_program =
        table_is_of_altered_past(spec->table) ||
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
    if (scan_is_locking(scan))
        scan_choose_locks(scan);
    else if (scan_has_row_cursors(scan))
        scan->request_rows = scan_first_rows(spec, split_count);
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
    if (spec->lock_mode != LOCK_NONE && spec->table->past == NULL) {
        enum status writable = txn_check_writable(txn, spec->table);
        if (writable != STATUS_OK) return writable;
    }
    if (txn->row_cache.tables != NULL && spec->table->past == NULL) {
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
    positions_yield(txn, spec->positions);
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    if (table_is_temporary(spec->table)) return scan_open_local(txn, spec, NULL, arena, scan_out);
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    if (txn->cluster->quotas.cpu_count > 0)
        database_quotas_enter(txn->cluster, txn->waiter, spec->table);
    enum status status = expiry_await_time(txn, spec->table);
    if (status != STATUS_OK) return status;
    if (table_is_replicated(spec->table->definition) && spec->table->past == NULL) {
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

void scan_part_charge(struct scan_part *part) {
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
        scan_part_forget_rpc(part);
        arena_reset(&part->part_arena);
        if (part->given_arena.used_bytes > 0) arena_close(&part->given_arena);
        if (part->is_charged) part_move_arenas(part, cluster->options.source);
        list_push_first(&cluster->free_parts, &part->link);
    }
    if (scan->map != NULL) route_map_release(scan->map);
    arena_reset(&scan->scan_arena);
    if (scan->row_arena.used_bytes > 0) arena_close(&scan->row_arena);
    if (list_holds(&scan->txn_link)) list_remove(&scan->txn_link);
    list_remove(&scan->link);
    list_push_first(&cluster->free_scans, &scan->link);
}
