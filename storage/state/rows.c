/* rows.c: loads the rows of log records, and applies their changes as committed versions. */
#include "storage/state/rows.h"

#include "base/planted.h"
#include "row/table/dictionary_table.h"
#include "storage/lsm/cursor.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_reindex.h"
#include "storage/rows/fragment_repair.h"
#include "wire/record.h"

#define PREFETCH_ROWS_MIN      32u
#define PREFETCH_LOG_BYTES_MAX MIB
#define DAMAGE_RETRY_US        1000000

uint64_t shard_take_ticket(struct shard *shard) {
    (void)!fragments_await_tree(shard->fragments);
    return lsm_ticket(shard->store->lsm);
}

bool shard_awaits_ticket(struct shard *shard, uint64_t ticket) {
    if (lsm_ticket_is_served(shard->store->lsm, ticket)) return false;
    (void)!fragments_await_tree(shard->fragments);
    return true;
}

const char *shard_space_name(const struct shard *shard, uint64_t space, struct arena *arena) {
    const uint32_t id = fragments_find_space(shard->fragments, space).table_id;
    if (table_id_is_dictionary(id)) return "the data dictionary";
    const struct shard_table *table = schema_peek(&shard->schema, id);
    struct table_definition *named = NULL;
    /* A partition or an index table belongs to the table that users know. */
    for (int i = 0; i < 3 && table != NULL; i++) {
        if (table_decode(schema_definition_of(&shard->schema, table), arena, &named) != STATUS_OK)
            return NULL;
        table = schema_peek(&shard->schema, (uint32_t)named->base_table_id);
    }
    if (named == NULL) return NULL;
    return arena_printf(arena, "table '%s.%s'", arena_text(arena, named->database),
                        arena_text(arena, named->name));
}

/* ---- looking ahead ---- */

/* The locks of a PREPARE record need no rows, and before-images serve only the binlog. */
static bool op_changes_row(const struct record_op *op) {
    return op->kind == RECORD_OP_PUT || op->kind == RECORD_OP_DELETE;
}

static struct slice ops_after(struct slice ops, size_t done_bytes) {
    return done_bytes == 0 ? ops : slice_part(ops, done_bytes, ops.size);
}

uint32_t shard_prefetch_budget(const struct shard *shard) {
    return lsm_may_prefetch(shard->store->lsm) ? MAX(shard->store->step_rows, PREFETCH_ROWS_MIN)
                                               : 0;
}

/* A large record is applied in quanta, so its look-ahead must not be a long step either. */
static uint32_t record_prefetch_budget(const struct shard *shard) {
    return MIN(shard_prefetch_budget(shard), job_limits(shard->store).prefetch_rows);
}

void shard_prefetch_row(struct shard *shard, uint32_t table_id, struct slice key,
                        uint32_t *budget_io) {
    if (!lsm_may_prefetch(shard->store->lsm)) *budget_io = 0;
    if (*budget_io == 0) return;
    (*budget_io)--;
    const struct shard_table *table = schema_peek(&shard->schema, table_id);
    if (table != NULL) fragment_prefetch(table->fragment, key);
}

void shard_prefetch_ops(struct shard *shard, struct slice ops, uint32_t *budget_io) {
    struct reader reader = reader_of(ops);
    for (struct record_op op; *budget_io > 0 && record_op_next(&reader, &op);)
        if (op_changes_row(&op)) shard_prefetch_row(shard, op.table_id, op.key, budget_io);
}

static void record_prefetch(struct shard *shard, struct slice bytes, uint32_t *budget_io) {
    struct record record;
    if (record_decode(bytes, &record) != STATUS_OK) return;
    if (record.kind == RECORD_COMMIT) shard_prefetch_ops(shard, record.commit.ops, budget_io);
    if (record.kind == RECORD_PREPARE) shard_prefetch_ops(shard, record.prepare.ops, budget_io);
    if (record.kind == RECORD_PART) shard_prefetch_ops(shard, record.part.ops, budget_io);
    if (record.kind != RECORD_IMPORT) return;
    struct reader rows = reader_of(record.import.rows);
    for (struct record_row row; *budget_io > 0 && record_row_next(&rows, &row);)
        shard_prefetch_row(shard, row.table_id, row.key, budget_io);
}

void shard_log_await_blocks(struct shard *shard, uint32_t budget) {
    struct shard_log *log = &shard->log;
    const uint64_t last = MIN(log->appended, log->applied + 1 + budget);
    size_t bytes = 0;
    for (uint64_t position = log->applied + 2; position <= last && budget > 0; position++) {
        const struct slice record = log_tail_record(&log->tail, position);
        bytes += record.size;
        if (bytes > PREFETCH_LOG_BYTES_MAX) break;
        record_prefetch(shard, record, &budget);
    }
    log->ticket = shard_take_ticket(shard);
}

void shard_log_note_damage(struct shard *shard) {
    shard->log.retry_us = shard->store->now_us + DAMAGE_RETRY_US;
}

/* ---- loading and applying ---- */

enum status shard_load_ops(struct shard *shard, struct slice ops, size_t *done_bytes_io) {
    struct reader reader = reader_of(ops_after(ops, *done_bytes_io));
    uint32_t left = MAX(shard->store->step_rows, PREFETCH_ROWS_MIN);
    for (struct record_op op; record_op_next(&reader, &op);
         *done_bytes_io = ops.size - reader_left(&reader)) {
        const struct shard_table *table =
            op_changes_row(&op) ? schema_peek(&shard->schema, op.table_id) : NULL;
        if (table == NULL || !fragment_has_cold_rows(table->fragment)) continue;
        if (left-- == 0) return STATUS_END;
        const struct fragment_key key = fragment_key_of(op.key);
        table = schema_find(&shard->schema, op.table_id);
        if (fragment_load(table->fragment, &key, MEMORY_GROW) != STATUS_NOT_CACHED) continue;
        uint32_t budget = record_prefetch_budget(shard);
        shard_prefetch_ops(shard, ops_after(ops, *done_bytes_io), &budget);
        return STATUS_NOT_CACHED;
    }
    return STATUS_OK;
}

enum status shard_apply_image(struct shard *shard, struct fragment *fragment,
                              const struct fragment_image *image) {
    const enum status status = fragment_apply(fragment, image);
    if (status != STATUS_DAMAGED || !lsm_may_repair(shard->store->lsm)) return status;
    if (!PLANTED(SKIP_REINDEX)) fragment_want_reindex(fragment, INDEXES_STALE);
    times_raise_history(&shard->times, image->timestamp); /* The row lacks its older versions. */
    struct fragment_image blind = *image;
    blind.is_blind = true;
    return fragment_apply(fragment, &blind);
}

/* The size of an operation does not tell its cost. A delete may load a part of a long row, and the
 * index entries of one row may fill the write buffers (M4). */
static enum status apply_charged(struct shard *shard, struct fragment *fragment,
                                 const struct fragment_image *image, uint32_t *rows_io) {
    if (*rows_io == 0) return STATUS_END;
    if (fragments_await_room(shard->fragments, LSM_STALLED) != STATUS_OK) return STATUS_NOT_CACHED;
    if (fragments_await_eviction(shard->fragments) != STATUS_OK) return STATUS_NOT_CACHED;
    const uint64_t before = image->is_delete ? fragments_search_work(shard->fragments) : 0;
    const enum status status = shard_apply_image(shard, fragment, image);
    const uint64_t after = image->is_delete ? fragments_search_work(shard->fragments) : 0;
    if (status == STATUS_OK) *rows_io -= (uint32_t)MIN((uint64_t)*rows_io, 1 + after - before);
    return status;
}

enum status shard_apply_ops(struct shard *shard, struct slice ops, uint64_t timestamp,
                            uint64_t position) {
    return shard_apply_some(shard, ops, timestamp, position, &(uint32_t){UINT32_MAX});
}

enum status shard_apply_some(struct shard *shard, struct slice ops, uint64_t timestamp,
                             uint64_t position, uint32_t *rows_io) {
    CHECK(timestamp > 0 && position > 0);
    if (fragments_await_room(shard->fragments, LSM_STALLED) != STATUS_OK) return STATUS_NOT_CACHED;
    /* A checkpoint may capture the rows while the record is only partly applied (STATE-LOG-3). */
    shard->log.reach = MAX(shard->log.reach, position);
    times_raise_max_commit(&shard->times, timestamp);
    bool omits = PLANTED(DIVERGE) && position % 256 == 0 && shard->role.state == SHARD_BACKUP;
    shard->store->client_rows_us = shard->store->now_us;
    struct reader reader = reader_of(omits ? SLICE_EMPTY : ops_after(ops, shard->log.done_bytes));
    struct record_op op;
    for (size_t left = reader_left(&reader); record_op_next(&reader, &op);
         left = reader_left(&reader)) {
        if (!op_changes_row(&op)) continue;
        struct shard_table *table = schema_find(&shard->schema, op.table_id);
        if (table == NULL) continue; /* the table was dropped later in the log */
        struct fragment_image image = {
            .key = fragment_key_of(op.key),
            .row = op.row,
            .is_delete = op.kind == RECORD_OP_DELETE,
            .timestamp = timestamp,
            .position = position,
        };
        const enum status status = apply_charged(shard, table->fragment, &image, rows_io);
        if (status == STATUS_OK) continue;
        shard->log.done_bytes = ops.size - left;
        if (status != STATUS_NOT_CACHED) return status;
        uint32_t budget = record_prefetch_budget(shard);
        shard_prefetch_ops(shard, ops_after(ops, shard->log.done_bytes), &budget);
        shard_log_await_blocks(shard, budget);
        return status;
    }
    shard->log.done_bytes = 0;
    return STATUS_OK;
}
