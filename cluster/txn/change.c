/* change.c: UPDATE and DELETE statements that are pushed down to the shards.
 *
 * The keys or ranges are divided among the shards as for a scan, and all shards change their rows
 * in parallel. An autocommit statement that involves only one shard commits with its last request.
 *
 * Shards that work in parallel take their locks in no global order, so none of them may wait for a
 * lock (X15). If one meets a lock, the whole change is undone and its locks are released. The
 * caller then reads the rows in index order (lock_scan.c) and writes them itself. A change with a
 * row limit takes that path from the start, because only index order defines which rows are the
 * first.
 *
 * A request whose buckets have moved is divided, and each piece continues from the request's cursor
 * (E3a). A change that had one shard then follows the rules for several. Under READ COMMITTED, new
 * rows can appear behind its cursor, and it must not wait for them with its earlier locks. It
 * therefore tags its locks from the start, so that all of them can be released.
 */
#include "cluster/past/change.h"
#include "base/grow.h"
#include "base/planted.h"
#include "cluster/cluster_private.h"
#include "cluster/rpc/refusal.h"
#include "cluster/scan/index_lookup.h"
#include "cluster/txn/absent.h"
#include "cluster/txn/deferred_write.h"
#include "row/program/program.h"

/* The most requests in flight. One request is needed for each shard of each partition, which can be
 * more than this. */
#define PARTS_AT_ONCE 256u

struct change_part {
    struct scan_split split;
    struct slice resume;
    bool is_done;
    bool has_moved; /* The last request was refused as OLD_MAP, so the part must be divided. */
    struct rpc rpc;
    uint64_t since_us;
    struct reroute reroute;
};

struct table_change {
    struct txn *txn;
    const struct change_spec *spec;
    struct arena *arena;
    struct route_map *map; /* The bucket map by which the change was split. It holds the map. */
    struct change_part *parts;
    uint32_t part_count, part_capacity;
    uint32_t statement;
    uint8_t lock_flags; /* enum read_flags */
    /* Identifies locks that are taken without waiting and may be released again (X15). 0 if the
     * shards wait for locks. */
    uint32_t lock_round;
    uint32_t waiting_round; /* Tags the locks while lock_round is 0, or is 0 itself. */
    bool is_commit;
    struct cache_request cache;
    struct change_result result;
};

/* Returns UNSUPPORTED if a pushed-down UPDATE or DELETE would affect a UNIQUE or GLOBAL index.
 * A row's entries in their index tables may be in other shards, so only txn_write
 * can maintain them. */
static enum status change_check(const struct change_spec *spec, struct arena *arena) {
    const struct schema_table *entry = schema_table_of(spec->table);
    if (!entry->has_index_tables) return STATUS_OK;
    if (spec->kind == CHANGE_DELETE) return STATUS_UNSUPPORTED;
    struct program *program;
    enum status status = program_open(spec->program, spec->table->layout, arena, &program);
    if (status != STATUS_OK) return status;
    uint32_t count;
    const uint16_t *columns = program_assigned_columns(program, &count);
    const struct table_definition *definition = spec->table->definition;
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t j = 0; j < definition->index_count; j++)
            if ((definition->indexes[j].kind != INDEX_ORDERED ||
                 definition->indexes[j].is_global) &&
                index_has_column(&definition->indexes[j], columns[i]))
                return STATUS_UNSUPPORTED;
    return STATUS_OK;
}

/* Returns UNSUPPORTED if the commit depends on when the changed rows expire, which only a locking
 * read tells the daemon (EXPIRY-FILTER-3, EXPIRY-FILTER-4). */
static enum status change_check_expiry(struct txn *txn, const struct change_spec *spec,
                                       struct arena *arena) {
    if (!txn_hides_expired(txn, spec->table)) return STATUS_OK;
    if (txn->options.isolation == ISOLATION_SERIALIZABLE && !txn_is_autocommit(txn))
        return STATUS_UNSUPPORTED;
    if (spec->kind == CHANGE_UPDATE) {
        struct program *program;
        enum status status = program_open(spec->program, spec->table->layout, arena, &program);
        if (status != STATUS_OK) return status;
        uint32_t count;
        const uint16_t *columns = program_assigned_columns(program, &count);
        for (uint32_t i = 0; i < count; i++)
            if (columns[i] == spec->table->definition->expiry_column) return STATUS_UNSUPPORTED;
    }
    return expiry_await_time(txn, spec->table);
}

static enum status part_send(struct table_change *change, struct change_part *part) {
    const struct change_spec *spec = change->spec;
    struct txn *txn = change->txn;
    struct txn_shard *entry;
    const uint16_t shard = part->split.shard;
    enum status status =
        route_bypasses(&txn->cluster->route, spec->table, shard) ? STATUS_OLD_MAP : STATUS_OK;
    if (status == STATUS_OK && txn->has_unlocked && change->lock_round == 0)
        status = txn_confirm_unlocks(txn, shard);
    if (status == STATUS_OK) status = txn_shard_write(txn, shard, change->statement, &entry);
    part->rpc.state = RPC_IDLE; /* An unsent request counts as refused (txn_request_status). */
    if (status == STATUS_OLD_MAP) return STATUS_OK;
    if (status != STATUS_OK) return status;
    entry->lock_round = change->lock_round != 0 ? change->lock_round : change->waiting_round;
    entry->written_tables |= txn_table_bit(spec->table);
    struct arena *out = txn->cluster->out->arena;
    struct message *message =
        claim_rpc(txn->cluster, entry->claim, &part->rpc, MESSAGE_CHANGE, shard);
    txn_count_request(txn);
    txn_note_request(txn, shard);
    message->header.scheduling = txn_scheduling(txn);
    message->header.schema_version = (uint32_t)spec->table->definition->schema_version;
    const struct expiry_filter expiry = expiry_filter_of(txn, spec->table);
    message->change = (struct change){
        .incarnation = txn->incarnation,
        .txn_number = txn->watermark_entry.number,
        .request_number = entry->request_count,
        .statement_number = change->statement,
        .settled_from = txn->settled_from,
        .settled_below = txn->settled_below,
        .weight = txn_weight(txn),
        .account = txn->options.account,
        .table_id = scan_table_id(spec->table, part->split.partition),
        .index_id = scan_index_id(spec->table, spec->index),
        .change_kind = (uint8_t)spec->kind,
        .wait_policy =
            (uint8_t)(change->lock_round != 0 || txn->options.never_waits ? WAIT_NOWAIT
                                                                          : spec->wait_policy),
        .lock_wait_ms = txn->options.lock_wait_ms,
        .flags = (uint8_t)(spec->flags | change->lock_flags),
        .commit_mode = change->is_commit ? COMMIT_AFTER : COMMIT_NO,
        .position_kind = (uint8_t)spec->position_kind,
        .row_limit = spec->row_limit == 0 ? 0 : spec->row_limit - (uint32_t)change->result.matched,
        .lock_round = entry->lock_round,
        .program = arena_copy(out, spec->program),
        .parameters = arena_copy(out, spec->parameters),
        .positions = arena_copy(out, part->split.positions),
        .resume = arena_copy(out, part->resume),
        .expiry_kind = expiry.kind,
        .expiry_column = expiry.column,
        .expiry_threshold = (uint64_t)expiry.threshold,
        .cache_bytes_max = change->cache.bytes_max,
    };
    if (change->is_commit && txn->risk.risky_rows != 0)
        message->change.risky_rows =
            (uint32_t)(txn->risk.risky_rows - txn->risk.statement_rows - change->result.changed);
    if (part->split.buckets != NULL || change->map->has_moved)
        message->change.buckets =
            route_map_name_buckets(change->map, part->split.buckets, &message->header, out);
    claim_keep(entry->claim, message);
    return STATUS_OK;
}

static enum status change_fail(struct table_change *change, const struct change_part *part,
                               enum status status) {
    struct txn_error error = {
        .status = status, .table = change->spec->table, .index = change->spec->index};
    bool is_written =
        part->rpc.state == RPC_ANSWERED && part->rpc.answer.header.kind == MESSAGE_WRITTEN;
    if (is_written) error.column = part->rpc.answer.written.error_detail;
    txn_set_error(change->txn, &error);
    txn_undo_from(change->txn, change->statement);
    return scan_plan_status(change->txn->cluster, change->spec->table, status);
}

static void change_count_rows(struct table_change *change, struct change_result rows) {
    change->result.matched += rows.matched;
    change->result.changed += rows.changed;
    change->result.examined += rows.examined;
    change->txn->rows_written += rows.changed;
    txn_note_examined(change->txn, rows.examined);
}

/* Handles a CHANGE request that a shard refused or that was lost. Returns OK if it is to be sent
 * again, END if the transaction has committed after all, or the statement's error. */
static enum status part_refused(struct table_change *change, struct change_part *part,
                                enum status status) {
    struct txn *txn = change->txn;
    struct change_result rows = {0};
    if (status == STATUS_OLD_MAP) {
        txn_note_moved(txn, &part->rpc);
        part->has_moved = true;
        return STATUS_OK;
    }
    if (change->is_commit && part->rpc.node != 0 && refusal_leaves_doubt(status)) {
        status = txn_resolve_autocommit(txn, part->split.shard, &rows);
        change_count_rows(change, rows);
        if (status == STATUS_OK) return STATUS_END;
        if (status == STATUS_ABORTED) status = txn_begin_again(txn);
        if (status != STATUS_OK) return change_fail(change, part, status);
        part->resume = SLICE_EMPTY;
        change->result = (struct change_result){0};
        return STATUS_OK;
    }
    if (change->is_commit && status == STATUS_CANCELLED) {
        status = txn_cancel_autocommit(txn, part->split.shard, &rows);
        change_count_rows(change, rows);
        return status == STATUS_OK ? STATUS_END : status;
    }
    struct txn_refusal refusal = {&part->rpc, status, true};
    status = txn_on_refusal(txn, &refusal, &part->since_us);
    return status == STATUS_OK ? STATUS_OK : change_fail(change, part, status);
}

static enum status part_absorb(struct table_change *change, struct change_part *part) {
    enum status status = rpc_wait(change->txn->cluster, &part->rpc);
    if (status != STATUS_CANCELLED) status = txn_request_status(change->txn, &part->rpc);
    if (status != STATUS_OK) return part_refused(change, part, status);
    const struct written *written = &part->rpc.answer.written;
    if (part->rpc.answer.header.kind != MESSAGE_WRITTEN)
        return change_fail(change, part, STATUS_CORRUPT);
    struct txn_shard *entry = txn_shard_find(change->txn, part->split.shard);
    if (entry != NULL) entry->is_answered = true;
    change_count_rows(
        change, (struct change_result){written->matched, written->changed, written->examined});
    row_cache_absorb(change->txn, change->spec->table, part->split.partition, &change->cache,
                     &part->rpc);
    part->resume = written->resume;
    part->reroute.refusal_count = 0;
    /* The shard has applied the same rule, and has not committed (H4). */
    change->is_commit &= !risk_is_reached(&change->txn->risk, change->result.changed);
    uint32_t limit = change->spec->row_limit;
    bool is_full = limit != 0 && change->result.matched >= limit;
    part->is_done = !written->more || (is_full && !change->is_commit);
    if (part->is_done && change->is_commit) return STATUS_END;
    return STATUS_OK;
}

static struct absent_key change_absent_key(const struct change_spec *spec) {
    return (struct absent_key){.table = spec->table,
                               .index = spec->index,
                               .position_kind = spec->position_kind,
                               .positions = spec->positions,
                               .position_count = spec->position_count,
                               .wait_policy = spec->wait_policy};
}

static struct split_spec change_split_spec(const struct change_spec *spec) {
    return (struct split_spec){spec->table,     spec->index,          spec->position_kind,
                               spec->positions, spec->position_count, spec->partitions};
}

/* Returns whether several shards could change rows whose locks must be taken in index order. */
static bool change_needs_order(const struct table_change *change) {
    const struct absent_key key = change_absent_key(change->spec);
    return change->part_count > 1 && !absent_is_one_key(&key);
}

static struct change_part part_of_split(const struct table_change *change,
                                        const struct scan_split *split) {
    return (struct change_part){.split = *split,
                                .rpc = {.waiter = change->txn->waiter, .arena = change->arena}};
}

/* Replaces the part at index `at` by one part for each shard that has some of its buckets now. No
 * request may be in flight, because the array of parts may move. */
static void part_divide(struct table_change *change, uint32_t at) {
    struct scan_split refused = change->parts[at].split;
    const struct reroute reroute = change->parts[at].reroute;
    const struct scan_cursor cursor = scan_split_cursor(&refused, change->parts[at].resume);
    const struct split_spec spec = change_split_spec(change->spec);
    if (refused.buckets == NULL) refused.buckets = route_map_buckets(change->map, refused.shard);
    uint32_t count;
    const struct scan_split *pieces =
        scan_split_again(change->txn->cluster, &spec, &refused, change->arena, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0)
            change->parts = array_grow(change->arena, change->parts, change->part_count,
                                       &change->part_capacity, sizeof *change->parts);
        struct change_part *part = &change->parts[i == 0 ? at : change->part_count++];
        *part = part_of_split(change, &pieces[i]);
        part->resume = scan_split_resume(&pieces[i], cursor, change->arena);
        part->reroute = reroute;
    }
}

/* Divides the part at index `at`, whose buckets have moved. Returns UNSUPPORTED, after undoing the
 * change, if it has a row limit and now spans shards. */
static enum status part_reroute(struct table_change *change, uint32_t at) {
    enum status status = txn_await_route(change->txn, &change->parts[at].reroute);
    if (status != STATUS_OK) return change_fail(change, &change->parts[at], status);
    part_divide(change, at);
    if (change_needs_order(change) && change->spec->row_limit != 0) {
        status = change_fail(change, &change->parts[at], STATUS_UNSUPPORTED);
        txn_retract_locks(change->txn, change->waiting_round);
        return status;
    }
    change->is_commit &=
        change->part_count == 1 && txn_is_only_in(change->txn, change->parts[0].split.shard);
    if (change->part_count > 1 && change->lock_round == 0)
        change->lock_round =
            change->waiting_round != 0 ? change->waiting_round : txn_next_lock_round(change->txn);
    return STATUS_OK;
}

/* Finds the first part that has rows left to change, where a part is one shard of one partition.
 * Returns how many parts from there on are sent their requests together. */
static uint32_t change_count(const struct table_change *change, uint32_t *first_out) {
    uint32_t first = 0;
    while (first < change->part_count && change->parts[first].is_done) first++;
    *first_out = first;
    return MIN(change->part_count - first, PARTS_AT_ONCE);
}

/* Sends one CHANGE request for each of the `count` parts from `first` that has rows left to change,
 * and processes the replies. A part is one shard of one partition. */
static enum status change_round(struct table_change *change, uint32_t first, uint32_t count) {
    enum status status = STATUS_OK;
    for (uint32_t i = first; i < first + count && status == STATUS_OK; i++)
        if (!change->parts[i].is_done) status = part_send(change, &change->parts[i]);
    for (uint32_t i = first; i < first + count && status == STATUS_OK; i++)
        if (!change->parts[i].is_done) status = part_absorb(change, &change->parts[i]);
    for (uint32_t i = first; i < first + count && status == STATUS_OK; i++)
        if (change->parts[i].has_moved) status = part_reroute(change, i);
    return status;
}

static void change_forget(struct table_change *change) {
    for (uint32_t i = 0; i < change->part_count; i++)
        txn_forget_rpc(change->txn, &change->parts[i].rpc);
}

/* Returns the lock flags for the isolation level. READ COMMITTED keeps locks only on the rows that
 * it changes. Higher levels lock the scanned ranges against inserts (X12). */
static uint8_t change_lock_flags(const struct table_change *change) {
    const struct txn *txn = change->txn;
    const struct change_spec *spec = change->spec;
    if (txn->options.isolation <= ISOLATION_READ_COMMITTED) return READ_RELEASE_FILTERED;
    const struct absent_key key = change_absent_key(spec);
    bool is_ranged = txn_locks_ranges(txn, spec->wait_policy) && !absent_is_lockable(txn, &key);
    return is_ranged ? READ_LOCK_RANGES : 0;
}

static enum status change_run(struct table_change *change) {
    const uint64_t since_us = change->txn->waiter->now_us;
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        uint32_t first, count = change_count(change, &first);
        uint32_t limit = change->spec->row_limit;
        if (count == 0 || (limit != 0 && change->result.matched >= limit)) return STATUS_OK;
        status = change_round(change, first, count);
    }
    if (status == STATUS_END) {
        if (change->txn->phase == TXN_PHASE_OPEN) txn_committed_with_write(change->txn, since_us);
        return STATUS_OK;
    }
    change_forget(change);
    if (status != STATUS_LOCK_NOWAIT || change->lock_round == 0) return status;
    txn_retract_locks(change->txn, change->lock_round);
    return STATUS_UNSUPPORTED;
}

static void change_rewind(struct table_change *change) {
    for (uint32_t i = 0; i < change->part_count; i++) {
        change->parts[i].resume = SLICE_EMPTY;
        change->parts[i].is_done = false;
    }
}

/* Runs a change of one unique key in the shard that the index table names, and in all shards only
 * if that one has no matching row (INDEX-LOOKUP-5). A range lock needs all shards in any case. */
static enum status change_run_unique(struct table_change *change, const struct split_spec *key) {
    uint16_t shard;
    if (change->part_count == 1 || (change->lock_flags & READ_LOCK_RANGES) != 0)
        return change_run(change);
    enum status status = index_lookup_guess(change->txn, key, change->arena, &shard);
    if (status != STATUS_OK) return status == STATUS_NOT_FOUND ? change_run(change) : status;
    for (uint32_t i = 0; i < change->part_count; i++)
        change->parts[i].is_done = change->parts[i].split.shard != shard;
    status = change_run(change);
    if (status != STATUS_OK || change->result.matched > 0) return status;
    change_rewind(change);
    return change_run(change);
}

/* Locks the missing unique key after a change that matched no row (absent.h). Returns END if a row
 * may have appeared meanwhile, so that the change must run again. */
static enum status change_lock_absent_key(struct table_change *change) {
    const struct txn *txn = change->txn;
    const struct absent_key key = change_absent_key(change->spec);
    bool is_there = true;
    if (txn_is_autocommit(txn) || !absent_is_lockable(txn, &key)) return STATUS_OK;
    enum status status = absent_lock(change->txn, &key, change->arena, &is_there);
    if (status != STATUS_OK) return status;
    change_rewind(change);
    return is_there ? STATUS_END : STATUS_OK;
}

/* Removes the cached rows that the change may replace. A change by primary key fetches the new rows
 * for later statements. */
static struct cache_request change_leave_cache(struct txn *txn, const struct change_spec *spec) {
    if (spec->index != 0 || spec->position_kind != POSITION_POINTS) {
        row_cache_forget_table(txn, spec->table);
        return (struct cache_request){0};
    }
    row_cache_forget_keys(txn, spec->table, spec->positions);
    return row_cache_request(txn, spec->table, txn_is_autocommit(txn) ? 0 : ROW_CACHE_GUESS_BYTES);
}

static enum status change_in_shards(struct txn *txn, const struct change_spec *spec,
                                    struct arena *arena, struct change_result *result_out) {
    const struct split_spec split_spec = change_split_spec(spec);
    struct scan_split one;
    struct table_change change = {.txn = txn, .spec = spec, .arena = arena};
    const struct scan_split *splits =
        scan_split(txn->cluster, &split_spec, arena, &one, &change.part_count);
    const struct absent_key key = change_absent_key(spec);
    bool needs_order = change_needs_order(&change);
    if (needs_order && spec->row_limit != 0) return STATUS_UNSUPPORTED;
    change.lock_round = needs_order ? txn_next_lock_round(txn) : txn_lock_round(txn);
    change.map = route_map_hold(route_map_of(&txn->cluster->route, spec->table));
    txn_note_write_map(txn);
    change.part_capacity = change.part_count;
    change.parts = arena_array(arena, struct change_part, change.part_count);
    for (uint32_t i = 0; i < change.part_count; i++)
        change.parts[i] = part_of_split(&change, &splits[i]);
    change.statement = txn_next_batch(txn);
    change.cache = change_leave_cache(txn, spec);
    change.is_commit = spec->extent == WRITE_WHOLE_STATEMENT && txn_may_commit_with_write(txn) &&
                       annotation_is_empty(&txn->annotation) && change.part_count == 1 &&
                       txn->shard_count == 0;
    change.lock_flags = change_lock_flags(&change);
    bool has_open_gaps = change.lock_flags == READ_RELEASE_FILTERED && !absent_is_one_key(&key);
    if (change.lock_round == 0 && has_open_gaps) change.waiting_round = txn_next_lock_round(txn);
    /* An UPDATE or DELETE by a unique key must not wait for a lock in the shards, because it could
     * deadlock with a writer that moves the key. If it meets a lock, the caller falls back to a
     * locking read, which waits safely (SCAN-12). */
    const bool is_unique_key = spec->index != 0 && absent_is_one_key(&key);
    if (is_unique_key && !change.is_commit) {
        txn_begin_attempt(txn);
        change.lock_round = txn->attempt_round;
    }
    enum status status =
        is_unique_key ? change_run_unique(&change, &split_spec) : change_run(&change);
    if (status == STATUS_OK && change.result.matched == 0) {
        status = change_lock_absent_key(&change);
        if (status == STATUS_END) status = change_run(&change);
    }
    txn_end_attempt(txn);
    route_map_release(change.map);
    *result_out = change.result;
    return status;
}

enum status txn_change(struct txn *txn, const struct change_spec *spec, struct arena *arena,
                       struct change_result *result_out) {
    txn_classify(txn, spec->position_count, SHORT_WRITE_ROWS_MAX);
    *result_out = (struct change_result){0};
    if (txn->phase != TXN_PHASE_OPEN) return STATUS_ABORTED;
    /* A temporary table is in this process, so pushing the change down would save nothing. */
    if (table_is_temporary(spec->table)) return STATUS_UNSUPPORTED;
    /* The SQL daemon needs the old and new rows to write their images (V10). */
    if (spec->table->definition->shadow != NULL && !PLANTED(SKIP_MIRROR)) return STATUS_UNSUPPORTED;
    /* A CHANGE keeps its parameters while it waits, which a WRITE need not (M3). */
    if (spec->parameters.size >
        MIN((size_t)SMALL_WINDOW_BYTES, txn->cluster->options.row_bytes_max))
        return STATUS_UNSUPPORTED;
    if (txn->cluster->route.configuration == NULL) return STATUS_UNAVAILABLE;
    enum status status = txn_check_writable(txn, spec->table);
    if (status == STATUS_OK) status = change_check(spec, arena);
    if (status == STATUS_OK) status = change_check_expiry(txn, spec, arena);
    if (status != STATUS_OK) return status;
    txn_note_expressions(txn, spec->table);
    txn_settle_statements(txn);
    const struct split_spec search = change_split_spec(spec);
    risk_note_table(txn, spec->table,
                    spec->kind == CHANGE_DELETE ? PAST_REMOVES_KEYS : PAST_LEAVES_ROWS);
    if (!row_cache_has_keys(txn, &search, LOCK_EXCLUSIVE, arena) ||
        !deferred_change_try(txn, spec, arena, result_out))
        status = change_in_shards(txn, spec, arena, result_out);
    if (status == STATUS_OK) txn->risk.statement_rows += result_out->changed;
    return status;
}
