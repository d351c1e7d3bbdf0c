/* overflow.c: reads long rows, whose large values are stored outside the row.
 *
 * A long row is stored as a stub, which holds the short columns, and parts, which hold the long
 * values (row/format/stub.h). If the scan's program needs a long value, the shard returns the stub
 * unprocessed, and the SQL daemon does the rest:
 *
 *     stub --> row with holes --one READ for each part--> whole row --program--> output
 *
 *   (OVERFLOW-1) The parts are read in the same view as their stub. The read uses the same snapshot
 *       or lock, and ignores what the transaction has written since the stub was requested.
 *   (OVERFLOW-2) To bound memory, a scan has one part in flight and one long row in memory. It
 *       fetches only the parts that the program reads.
 *   (OVERFLOW-3) If the program's parameters are too long for a message, the shards return all rows
 *       unprocessed, and the SQL daemon runs the program.
 *   (OVERFLOW-4) The parts are in the bucket of their stub, which may move while they are read. So
 *       each request goes to the shard that the newest map names (E3a).
 */
#include "cluster/scan/overflow.h"

#include "base/meter.h"
#include "base/work_budget.h"
#include "cluster/cluster_private.h"
#include "row/format/stub.h"

/* The state of one long row while its separately stored values are fetched. */
struct overflow {
    struct scan_part *part;
    struct txn *txn;
    struct arena *arena; /* It is reset before the next row. */
    struct stub stub;
    struct slice key, row;
    struct program_run *run; /* NULL if the scan has no program. */
    uint32_t bucket;
};

/* ---- parts ---- */

/* Returns the replica to which the request has gone, which may be the primary in any case. */
static enum read_target part_request(const struct overflow *overflow, struct slice points,
                                     enum read_target wanted, struct rpc *rpc) {
    const struct scan_part *part = overflow->part;
    const struct scan_spec *spec = &part->scan->spec;
    struct txn *txn = overflow->txn;
    const struct route_map *map = route_map_of(&txn->cluster->route, spec->table);
    const uint32_t place = map->place_of_bucket[overflow->bucket]; /* OVERFLOW-4 */
    const struct table_past *past = spec->table->past;
    const struct txn_shard *entry =
        past != NULL ? NULL : txn_shard_find_used(txn, map->shards[place]);
    struct claim *claim = entry == NULL ? NULL : entry->claim;
    struct route_shard backup;
    bool is_at_backup = wanted == TARGET_NEAR_BACKUP && entry == NULL &&
                        nearest_choose_backup(txn, map->shards[place], &backup);
    struct message *message =
        is_at_backup ? rpc_to_backup(txn->cluster, rpc, MESSAGE_READ, &backup)
                     : claim_rpc(txn->cluster, claim, rpc, MESSAGE_READ, map->shards[place]);
    message->header.map_version = map->versions[place];
    message->header.schema_version = scan_schema_version(part->scan);
    message->header.scheduling = txn_scheduling(part->scan->txn);
    message->header.fence = txn->fence;
    message->read = (struct read){
        .incarnation = txn->incarnation,
        .txn_number = entry == NULL ? 0 : txn->watermark_entry.number,
        .request_number = entry == NULL ? 0 : entry->request_count,
        /* Ignore what the transaction wrote after it read the row, so that the long values match
         * the row's other columns (OVERFLOW-1). */
        .statement_number = part->statement_below,
        .snapshot = spec->lock_mode == LOCK_NONE ? txn->snapshot : 0,
        .table_id = scan_table_id(spec->table, part->partition),
        .lock_wait_ms = txn->options.lock_wait_ms,
        .flags = READ_PART,
        .position_kind = POSITION_POINTS,
        .positions = arena_copy(txn->cluster->out->arena, points),
    };
    if (past != NULL) table_past_fill_read(past, message);
    const enum read_target target = is_at_backup ? TARGET_NEAR_BACKUP : TARGET_PRIMARY;
    read_set_target(&message->read, target);
    claim_keep(claim, message);
    txn->read_count++;
    txn_count_request(txn);
    txn_note_request(txn, map->shards[place]);
    return target;
}

/* Requests one piece of a long row's separately stored values, and retries until a replica returns
 * it or the request fails. */
static enum status part_await(const struct overflow *overflow, struct slice points,
                              struct rpc *rpc) {
    uint64_t since_us = 0;
    struct reroute reroute = {0};
    for (enum read_target target = overflow->part->target;; target = TARGET_PRIMARY) {
        target = part_request(overflow, points, target, rpc);
        enum status status = rpc_wait(overflow->txn->cluster, rpc);
        if (status != STATUS_CANCELLED) status = txn_request_status(overflow->txn, rpc);
        if (status == STATUS_OK) return STATUS_OK;
        if (target != TARGET_PRIMARY && status != STATUS_CANCELLED) continue;
        const struct txn_refusal refusal = {rpc, status, false};
        status = status == STATUS_OLD_MAP ? txn_await_route(overflow->txn, &reroute)
                                          : txn_on_refusal(overflow->txn, &refusal, &since_us);
        if (status != STATUS_OK) return status;
    }
}

/* Fetches one piece of a long row's separately stored values. It copies the piece into `hole`,
 * which is the space reserved for it in the row that is being assembled. */
static enum status part_fetch(const struct overflow *overflow, const struct stub_part *wanted,
                              struct slice hole) {
    struct buffer key = buffer_of(overflow->arena), points = key;
    struct rpc rpc = {
        .owner = RPC_OF_FIBER, .waiter = overflow->txn->waiter, .arena = overflow->arena};
    stub_part_key(&overflow->stub, overflow->key, wanted, &key);
    pack_point(&points, buffer_slice(&key));
    enum status status = part_await(overflow, buffer_slice(&points), &rpc);
    if (status != STATUS_OK) return status;
    if (rpc.answer.header.kind != MESSAGE_ROWS) return STATUS_CORRUPT;
    struct reader rows = reader_of(rpc.answer.rows.rows);
    struct pack_row found;
    if (!unpack_row(&rows, &found) ||
        !stub_has_part(&overflow->stub, buffer_slice(&key), found.bytes))
        return STATUS_CORRUPT;
    memcpy((uint8_t *)(uintptr_t)hole.data, stub_part_bytes(found.bytes).data, hole.size);
    overflow->txn->read_bytes += hole.size;
    return STATUS_OK;
}

/* Checks that the statement's memory budget allows for the whole long row, and for the output of
 * the scan's projection, which may be as large again. A row that could have arrived whole is
 * not refused for being split. */
static enum status overflow_check_room(const struct overflow *overflow) {
    const struct scan *scan = overflow->part->scan;
    size_t size =
        stub_whole_bytes(&overflow->stub, scan->spec.table->layout, scan->own_program.program);
    if (size > ROW_BYTES_MAX + overflow->stub.row.size) return STATUS_CORRUPT;
    meter_await_room(scan->arena->source, overflow->txn->waiter, size);
    if (size <= overflow->txn->cluster->options.row_bytes_max) return STATUS_OK;
    return arena_has_room(scan->arena, 2 * size) ? STATUS_OK : STATUS_FULL;
}

/* Returns the arena in which to assemble a row. If only its projection is returned, the row is
 * freed early, so that a join does not hold each long value twice. */
static struct arena *assembly_arena(struct scan *scan) {
    const struct program *program = scan->own_program.program;
    if (program == NULL || program_has_groups(program) ||
        program_output_layout(program) == scan->spec.table->layout)
        return &scan->row_arena;
    scan->input_arena.source = scan->arena->source;
    return &scan->input_arena;
}

static enum status overflow_fetch(struct overflow *overflow) {
    const struct scan *scan = overflow->part->scan;
    const struct table *table = scan->spec.table;
    struct buffer key = buffer_of(overflow->arena), shard_key = key;
    overflow->stub = stub_open(overflow->row);
    enum status status = overflow_check_room(overflow);
    if (status != STATUS_OK) return status;
    key_of_row(table->index_keys[0], overflow->row, &key);
    overflow->key = buffer_slice(&key);
    key_of_row(table->partition_key, overflow->row, &shard_key);
    overflow->bucket = shard_key_bucket(table->partition_key, buffer_slice(&shard_key));
    overflow->row = stub_expand(&overflow->stub, table->layout, scan->own_program.program,
                                assembly_arena(overflow->part->scan));
    if (overflow->row.size > SHORT_WRITE_BYTES_MAX) waiter_make_long(overflow->txn->waiter);
    struct stub_part part = {0};
    while (status == STATUS_OK && stub_next_part(&overflow->stub, &part)) {
        const struct slice hole = stub_part_place(table->layout, overflow->row, &part);
        const struct arena_mark mark = arena_mark(overflow->arena);
        if (hole.size > 0 && stub_part_is_read(&overflow->stub, &part, overflow->run))
            status = part_fetch(overflow, &part, hole);
        arena_release(overflow->arena, &mark);
    }
    return status;
}

/* ---- the program ---- */

/* Runs the scan's pushed-down program (filter, projection or aggregate) on the row here in the SQL
 * daemon. The result is what a shard would return for a request that matched only this row. Returns
 * END if the program produces nothing. */
static enum status overflow_run(struct overflow *overflow) {
    const struct scan *scan = overflow->part->scan;
    const struct scan_program *own_program = &scan->own_program;
    struct buffer output = buffer_of(overflow->arena);
    struct program_run *run = overflow->run;
    bool accepts;
    program_work(run)->waiter = overflow->txn->waiter;
    enum status status = program_accepts(run, overflow->row, &accepts);
    if (status != STATUS_OK || !accepts) return status == STATUS_OK ? STATUS_END : status;
    if (program_has_groups(own_program->program)) {
        status = program_collect_alone(run, overflow->row);
        if (status == STATUS_OK) status = program_finish(run);
        return status == STATUS_OK ? program_next(run, &overflow->row) : status;
    }
    if (program_output_layout(own_program->program) == scan->spec.table->layout) return STATUS_OK;
    return program_output(run, overflow->row, &output, &overflow->row);
}

enum status overflow_finish(struct scan_part *part, struct scan_row *row_io) {
    struct scan *scan = part->scan;
    bool is_stub = row_is_stub(row_io->bytes);
    if (table_is_of_altered_past(scan->spec.table) &&
        expiry_rejects(&scan->expiry, scan->spec.table->layout, row_io->bytes))
        return STATUS_END;
    if (scan->spec.takes_stubs || !(is_stub || scan->keeps_program)) return STATUS_OK;
    struct overflow overflow = {
        .part = part, .txn = scan->txn, .arena = &scan->row_arena, .row = row_io->bytes};
    arena_reset(overflow.arena);
    /* Charge long rows to the statement's memory budget. That is safe although scans are pooled,
     * because scan_close frees the row arena before the statement ends. */
    if (scan->row_arena.used_bytes == 0) scan->row_arena.source = scan->arena->source;
    enum status status = scan_program_open(scan);
    const struct scan_program *own_program = &scan->own_program;
    if (status == STATUS_OK && own_program->program != NULL)
        status = program_start(own_program->program, own_program->values, own_program->value_count,
                               overflow.arena, &overflow.run);
    if (status == STATUS_OK && is_stub) status = overflow_fetch(&overflow);
    if (status == STATUS_OK && overflow.run != NULL) status = overflow_run(&overflow);
    arena_close(&scan->input_arena);
    row_io->bytes = overflow.row;
    return status;
}
