/* participant_load.c: loads the cold rows of requests, and lets requests wait for their blocks.
 *
 *   (PARTICIPANT-LOAD-1) A request loads a key before it locks it (L2), so a wait for the disk has
 *       nothing to undo, and no wait policy applies to it. A range scan has read its rows already,
 *       so it loads one only to write it, or to wait for it.
 *   (PARTICIPANT-LOAD-2) A WRITE needs all of its rows in one step, and a CHANGE needs all parts of
 *       a long row. They pin those keys when they first wait, so each attempt gets further (L7).
 *   (PARTICIPANT-LOAD-3) A snapshot read keeps its rows while it waits, and resumes at its cursor
 *       (long_read.h). Another scan without locks starts again after its first few waits, which
 *       keeps a newest read in one step (T8). Any other scan that has made progress returns it, so
 *       the work of a request stays linear.
 *   (PARTICIPANT-LOAD-4) A request that has lacked memory pins the rows that it loads. Otherwise
 *       their eviction would count as progress after each attempt, and it would never be refused.
 *   (PARTICIPANT-LOAD-5) A request drops its pins when it waits for another transaction. That wait
 *       may take hours, and the pinned rows could leave no memory for any other client.
 *   (PARTICIPANT-LOAD-6) A full block cache serves only the request that retries first. That is the
 *       one which has waited longest without progress, so no request starves. A long read gives up
 *       its place whenever it has saved some rows.
 *   (PARTICIPANT-LOAD-7) The requests of a store take turns to load very long rows. Each could
 *       otherwise pin a part of its row, until none has room for the rest.
 */
#include "row/format/stub.h"
#include "storage/lsm/cursor.h"
#include "storage/lsm/hole.h"
#include "storage/rows/fragment_repair.h"
#include "storage/state/rows.h"
#include "storage/txn/participant_parts.h"
#include "storage/txn/participant_scan.h"
#include "wire/txn_limit.h"

/* A cold row behind a secondary index needs up to six reads, one after the other. */
#define RESTART_COUNT_MAX 8
/* Even from a full cache, a WRITE requests one more row for each this many that it has. Otherwise
 * it would pass over its resident rows once for each cold one. */
#define LOADED_PER_REQUESTED 8

/* ---- waits and errors ---- */

void request_await_blocks(struct shard *shard, struct list lists[WORK_CLASS_COUNT],
                          struct request *request) {
    request->ticket = shard_take_ticket(shard);
    request->disk_wait_count++;
    if (request->disk_since_us == 0) request->disk_since_us = shard->store->now_us;
    request_wait_in(&lists[lsm_ticket_class(request->ticket)], request, REQUEST_DISK);
}

struct request *request_first_served(struct shard *shard,
                                     const struct list lists[WORK_CLASS_COUNT]) {
    for (uint32_t i = 0; i < WORK_CLASS_COUNT; i++) {
        if (list_is_empty(&lists[i])) continue;
        struct request *request = CONTAINER_OF(list_first(&lists[i]), struct request, link);
        if (!shard_awaits_ticket(shard, request->ticket)) return request;
    }
    return NULL;
}

void request_promote_oldest(struct shard *shard, struct list lists[WORK_CLASS_COUNT]) {
    struct request *oldest = NULL;
    for (uint32_t i = 0; i < WORK_CLASS_COUNT; i++) {
        LIST_EACH(link, &lists[i]) {
            struct request *request = CONTAINER_OF(link, struct request, link);
            if (!lsm_ticket_is_served(shard->store->lsm, request->ticket)) break;
            if (oldest == NULL || request->disk_since_us < oldest->disk_since_us) oldest = request;
        }
    }
    if (oldest == NULL) return;
    list_remove(&oldest->link);
    list_push_first(&lists[WORK_SHORT], &oldest->link);
}

static void explain(struct shard *shard, const struct message *request, const char *text,
                    struct effects *out) {
    struct message *message =
        shard_message(shard, MESSAGE_READ_FAILED, request->header.from_node, 0, out);
    message->read_failed.text = slice_of_text(text);
}

void request_explain_stall(struct shard *shard, const struct request *request,
                           struct effects *out) {
    const char *text = arena_printf(
        out->arena, "The disk of %s has not completed a read for %d seconds; check that disk",
        shard->store->disks.own.description, TXN_DISK_WAIT_US / 1000000);
    explain(shard, request->message, text, out);
}

void request_explain_damage(struct shard *shard, const struct message *request,
                            struct effects *out) {
    const struct store_common *store = shard->store;
    const char *table = shard_space_name(shard, lsm_failed_space(store->lsm), out->arena);
    const uint64_t number = lsm_failed_file(store->lsm);
    const char *remedy =
        "try again after its repair. If no replica has the rows, restore a backup, or "
        "give them up with REPAIR TABLE .. USE_FRM";
    if (table == NULL || !lsm_may_repair(store->lsm))
        remedy = shard->configured.replica_count > 1
                     ? "try again when another replica has taken over"
                     : "restore these rows from a backup, because no other replica is in sync";
    if (table == NULL && shard->participants->damage_retry_us != 0 &&
        shard->configured.replica_count == 1) /* PARTICIPANT-STAMP-3 */
        remedy = "restart that daemon, but first dump all that can be read "
                 "(docs/operating/disks.md)";
    const struct shard_table *failed =
        schema_peek(&shard->schema,
                    fragments_find_space(shard->fragments, lsm_failed_space(store->lsm)).table_id);
    const bool is_deferred = failed != NULL && failed->lost_count > 0;
    if (is_deferred) remedy = "end the prepared transaction that has changed it (XA RECOVER)";
    const char *text =
        arena_printf(out->arena, "Cannot read %s. %s of %s is damaged; check that disk, and %s",
                     table != NULL ? table : "a row",
                     number == 0 ? (is_deferred ? "A row" : "An index")
                                 : arena_printf(out->arena, "The file sorted/%020lu.sorted",
                                                (unsigned long)number),
                     store->disks.own.description, remedy);
    explain(shard, request, text, out);
}

struct run_end run_wait_after(const struct run *run, enum status status) {
    if (status == STATUS_NOT_CACHED) return (struct run_end){RUN_WAIT_DISK, WRITER_NONE};
    if (status == STATUS_FULL && run->is_throttled) return run_yielded();
    if (status == STATUS_FULL && txn_may_wait_for_memory(run))
        return (struct run_end){RUN_WAIT_MEMORY, WRITER_NONE};
    if (status == STATUS_FULL) txn_note_refusal(run);
    if (status == STATUS_DAMAGED) request_explain_damage(run->shard, run->message, run->out);
    return run_done();
}

/* ---- writes ---- */

static bool run_sees_row(const struct run *run, const struct shard_table *table,
                         const struct fragment_key *key) {
    struct version_view view = version_view_newest();
    struct version_read read;
    view.writer = run->txn->slot;
    return fragment_read(table->fragment, key, &view, &read) == VERSION_VISIBLE;
}

/* Returns the size of the row's parts, or 0 if it has none. */
static uint64_t row_parts_bytes(const struct shard_table *table, const struct fragment_key *key) {
    if (!fragment_has_cold_rows(table->fragment)) return 0;
    const struct slice row = fragment_newest_row(table->fragment, key);
    if (!row_is_stub(row)) return 0;
    const struct stub stub = stub_open(row);
    return stub_whole_bytes(&stub, table->layout->row, NULL);
}

enum status run_load_parts(struct run *run, const struct shard_table *table,
                           const struct fragment_key *key) {
    struct store_common *store = run->shard->store;
    const struct memory *memory = &store->memory;
    const uint64_t bytes = row_parts_bytes(table, key);
    if (bytes == 0) return STATUS_OK;
    if (bytes <= memory_margin_bytes(memory))
        return fragment_load_parts(table->fragment, key, MEMORY_SHRINK);
    uint64_t bytes_max =
        memory_limit_bytes(memory) - MEMORY_LEVEL_FULL * memory_margin_bytes(memory);
    /* The rest of the cache may be lent (M1), and the SQL daemon can send a WRITE that drains. */
    if (run->message->header.kind == MESSAGE_CHANGE &&
        parts_are_many(run, table, fragment_newest_row(table->fragment, key)))
        bytes_max = memory_limit_bytes(memory) / 3;
    if (bytes > bytes_max) {
        run->limit_detail = ROW_LIMIT_DETAIL | (uint32_t)(bytes_max / MIB);
        return STATUS_FULL;
    }
    const struct shard_txn *loader = store->parts_loader;
    if (loader != NULL && loader != run->txn && loader->suspended != NULL &&
        loader->suspended->pins.names.size > 0) { /* PARTICIPANT-LOAD-7 */
        if (run->request != NULL) fragment_unpin_all(&run->request->pins);
        run->is_throttled = true;
        return STATUS_FULL;
    }
    store->parts_loader = run->txn;
    return fragment_load_parts(table->fragment, key, MEMORY_SHRINK);
}

enum status run_load_ops(struct run *run, const struct shard_table *table, uint32_t *at_out) {
    if (!fragment_has_cold_rows(table->fragment)) return STATUS_OK;
    struct reader ops = reader_of(run->message->write.ops);
    uint32_t missed_count = 0;
    bool only_inserts = true;
    struct pack_op op;
    for (*at_out = 0; unpack_op(&ops, &op); (*at_out)++) {
        const struct fragment_key key = fragment_key_of(op.key);
        if (op.key.size == 0 || op.key.size > KEY_ENCODED_BYTES_MAX)
            continue; /* It is refused later. */
        enum status status = fragment_load(table->fragment, &key, MEMORY_SHRINK);
        if (status == STATUS_OK && row_is_part(op.row))
            status = parts_load_stub(run, table, op.key);
        if (status == STATUS_OK && parts_need_drain(run, table, &op))
            run->needs_drain = true;
        else if (status == STATUS_OK && op.kind != WRITE_INSERT)
            status = run_load_parts(run, table, &key);
        /* The request waits or fails at a duplicate (PARTICIPANT-KEY-2). Its later keys may have
         * rows too, whose size is unrelated to that of the request. */
        only_inserts &= op.kind == WRITE_INSERT;
        if (status == STATUS_OK && only_inserts && run_sees_row(run, table, &key)) break;
        if (status == STATUS_OK) continue;
        if (status != STATUS_NOT_CACHED) return status;
        if (++missed_count > *at_out / LOADED_PER_REQUESTED &&
            !lsm_may_prefetch(run->shard->store->lsm))
            break;
    }
    return missed_count == 0 ? STATUS_OK : STATUS_NOT_CACHED;
}

void run_pin_rows(const struct run *run, struct request *request) {
    const struct message *message = request->message;
    const struct shard_schema *schema = &run->shard->schema;
    if (run->stub_key.size > 0) {
        const uint32_t table_id = message->header.kind == MESSAGE_READ ? message->read.table_id
                                                                       : message->change.table_id;
        fragment_unpin_all(&request->pins);
        fragment_pin(schema_peek(schema, table_id)->fragment, run->stub_key, &request->pins);
    }
    if (message->header.kind != MESSAGE_WRITE || request->pins.names.size > 0) return;
    const struct shard_table *table = schema_peek(schema, message->write.table_id);
    if (table == NULL) return;
    struct reader ops = reader_of(message->write.ops);
    for (struct pack_op op; unpack_op(&ops, &op);) {
        if (row_is_part(op.row))
            fragment_pin_stub(table->fragment, stub_row_key(op.key), &request->pins);
        else if (parts_need_drain(run, table, &op))
            fragment_pin_stub(table->fragment, op.key, &request->pins);
        else
            fragment_pin(table->fragment, op.key, &request->pins);
    }
}

/* ---- scans ---- */

void position_scan_pin_loaded(const struct position_scan *scan, struct slice key,
                              uint64_t resident_count) {
    struct request *request = scan->run->request;
    if (request == NULL || request->since_us == 0) return;
    if (fragment_resident_count(scan->table->fragment) > resident_count)
        fragment_pin(scan->table->fragment, key, &request->pins);
}

bool position_scan_may_repeat(const struct position_scan *scan) {
    const struct request *request = scan->run->request;
    return request == NULL || request->disk_wait_count < RESTART_COUNT_MAX;
}

enum scan_stop position_scan_miss(struct position_scan *scan, enum status status) {
    scan->status = status;
    if (status == STATUS_DAMAGED) return SCAN_STOP_FAILED;
    scan->has_missed = true;
    const bool has_locked = scan->lock_mode != LOCK_NONE && (scan->lock_flags & READ_PROBE) == 0;
    const bool keeps_rows = scan->program_arena != scan->run->out->arena;
    const bool restarts = status == STATUS_NOT_CACHED && !has_locked && !scan->is_resumed &&
                          !keeps_rows && position_scan_may_repeat(scan);
    return scan->has_progress && !restarts ? SCAN_STOP_FULL : SCAN_STOP_LOAD;
}

enum scan_stop position_scan_load(struct position_scan *scan, struct slice key_bytes) {
    const struct fragment_key key = fragment_key_of(key_bytes);
    const struct shard *shard = scan->run->shard;
    const uint64_t work_before = fragments_search_work(shard->fragments);
    const uint64_t resident_count = fragment_resident_count(scan->table->fragment);
    const enum status status = fragment_load(scan->table->fragment, &key, MEMORY_SHRINK);
    position_scan_pin_loaded(scan, key_bytes, resident_count);
    uint32_t *left = &shard->participants->work_left;
    *left -= (uint32_t)MIN((uint64_t)*left, fragments_search_work(shard->fragments) - work_before);
    return status == STATUS_OK ? SCAN_STOP_NONE : position_scan_miss(scan, status);
}
