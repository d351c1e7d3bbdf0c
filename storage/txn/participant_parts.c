/* participant_parts.c: keeps the parts of long values consistent with their row
 * (row/format/stub.h).
 *
 * A row of many megabytes is stored as a stub, with its long values in separate
 * parts. The parts are rows of the same fragment, so logging, replication and versioning need no
 * special code for them. This file has the remaining rules:
 *
 *   (PARTICIPANT-PARTS-1) A transaction may insert a part only for a stub that it has written
 *       itself. The shard deletes the parts in the step that replaces or deletes the stub, so no
 *       part outlives its stub.
 *   (PARTICIPANT-PARTS-2) The lock on the stub also protects its parts. A spilled transaction
 *       keeps a row locked until it has stamped or undone the parts too (L11).
 *   (PARTICIPANT-PARTS-3) Parts are read at the same snapshot as their stub, unless the reader
 *       wrote the stub. It may then have updated other columns of a row that is newer than its
 *       snapshot, so it reads the newest parts.
 *   (PARTICIPANT-PARTS-4) A deleted part is in memory until it spills, so the parts of a very long
 *       row are drained before its stub is replaced (M4). The WRITE deletes a few, and asks to be
 *       sent again. If the last repetition does not succeed, the SQL daemon undoes all of them
 *       (WRITE-1). A lost cursor only repeats work.
 */
#include "storage/txn/participant_parts.h"

#include "base/hash.h"
#include "row/format/stub.h"
#include "storage/rows/fragment_spill.h"

static_assert(STUB_ROW_BYTES_MAX + KEY_ENCODED_BYTES_MAX + 8 * KIB <= RECORD_BYTES_MAX,
              "a row that stays whole fits into a record");

/* Looks up the long row to which a separately stored part belongs. Returns the row's stub, the
 * short form that refers to its parts, if the view's own transaction wrote it. Otherwise returns an
 * empty slice. */
static struct slice own_stub(const struct shard_table *table, struct slice part_key,
                             const struct version_view *view) {
    const struct fragment_key key = fragment_key_of(stub_row_key(part_key));
    struct version_read read;
    if (key.bytes.size == 0 || key.bytes.size > KEY_ENCODED_BYTES_MAX) return SLICE_EMPTY;
    if (!fragment_is_resident(table->fragment, &key)) return SLICE_EMPTY; /* It is not pending. */
    if (fragment_read(table->fragment, &key, view, &read) != VERSION_VISIBLE) return SLICE_EMPTY;
    bool is_own = version_is_pending(read.version) && version_writer(read.version) == view->writer;
    const struct slice row = version_row(read.version);
    return is_own && row_is_stub(row) ? row : SLICE_EMPTY;
}

enum status parts_load_stub(const struct run *run, const struct shard_table *table,
                            struct slice part_key) {
    const struct fragment_key key = fragment_key_of(stub_row_key(part_key));
    if (!fragments_have_spilled(run->shard->fragments)) return STATUS_OK;
    return fragment_load(table->fragment, &key, MEMORY_APPLY);
}

enum status parts_admit(const struct run *run, const struct shard_table *table,
                        const struct pack_op *op) {
    struct version_view view = version_view_newest();
    view.writer = run->txn->slot;
    const struct slice bytes = own_stub(table, op->key, &view);
    if (op->kind != WRITE_INSERT || bytes.size == 0) return STATUS_INVALID;
    const struct stub stub = stub_open(bytes);
    return stub_has_part(&stub, op->key, op->row) ? STATUS_OK : STATUS_INVALID;
}

enum status parts_follow(struct run *run, struct shard_table *table,
                         const struct fragment_write *write, struct slice replaced) {
    const struct stub stub = stub_open(replaced);
    if (row_is_stub(write->row) && stub_open(write->row).tag == stub.tag) return STATUS_OK;
    uint32_t *left = &run->shard->participants->work_left;
    struct buffer key = buffer_of(run->out->arena);
    struct stub_part part = {0};
    while (stub_next_part(&stub, &part)) {
        key.size = 0;
        stub_part_key(&stub, write->key.bytes, &part, &key);
        const struct fragment_write gone = {.key = fragment_key_of(buffer_slice(&key)),
                                            .kind = WRITE_DELETE,
                                            .writer = write->writer,
                                            .statement = write->statement};
        /* The request has loaded the stub's parts, unless it has only just written the stub. */
        if (!fragment_is_resident(table->fragment, &gone.key)) continue;
        enum status status = fragment_write(table->fragment, &gone);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND) return status;
        *left -= MIN(*left, 1u);
    }
    return STATUS_OK;
}

/* ---- draining (PARTICIPANT-PARTS-4) ---- */

bool parts_are_many(const struct run *run, const struct shard_table *table, struct slice row) {
    const struct store_common *store = run->shard->store;
    if (!row_is_stub(row) || store->configuration->format_level < FORMAT_LEVEL_0_10) return false;
    const struct stub stub = stub_open(row);
    return stub_whole_bytes(&stub, table->layout->row, NULL) > 2 * store->budget.waiting_ops_bytes;
}

bool parts_need_drain(const struct run *run, const struct shard_table *table,
                      const struct pack_op *op) {
    if (op->kind == WRITE_INSERT || run->message->write.resend == RESEND_NEVER ||
        !fragment_has_cold_rows(table->fragment) || op->key.size == 0 ||
        op->key.size > KEY_ENCODED_BYTES_MAX)
        return false;
    const struct fragment_key key = fragment_key_of(op->key);
    const struct slice old_row = fragment_newest_row(table->fragment, &key);
    if (!parts_are_many(run, table, old_row)) return false;
    return !row_is_stub(op->row) || (stub_verify(table->layout->row, op->row) == STATUS_OK &&
                                     stub_open(op->row).tag != stub_open(old_row).tag);
}

/* Returns NOT_FOUND if the part is gone already. */
static enum status part_drain(struct run *run, struct shard_table *table, struct slice key) {
    const struct fragment_write gone = {.key = fragment_key_of(key),
                                        .kind = WRITE_DELETE,
                                        .writer = run->txn->slot,
                                        .statement = run->message->write.request_number};
    if (memory_is_short(&run->shard->store->memory)) return STATUS_FULL; /* ROWS-MEMORY-6 */
    const enum status status = fragment_load(table->fragment, &gone.key, MEMORY_SHRINK);
    if (status != STATUS_OK) return status;
    if (!fragment_is_resident(table->fragment, &gone.key)) return STATUS_NOT_FOUND;
    const uint32_t writer = fragment_key_writer(table->fragment, &gone.key);
    if (writer == WRITER_NONE || writer == gone.writer)
        return fragment_write(table->fragment, &gone);
    run->is_throttled = true; /* The next attempt waits for that writer (PARTICIPANT-PARTS-2). */
    return STATUS_FULL;
}

static enum status row_drain(struct run *run, struct shard_table *table, struct slice row_key) {
    struct drain_cursor *cursor = &run->txn->drain;
    const struct fragment_key name = fragment_key_of(row_key);
    const struct stub stub = stub_open(fragment_newest_row(table->fragment, &name));
    const uint64_t bytes_max = run->shard->store->budget.waiting_ops_bytes / 2;
    struct buffer key = buffer_of(run->out->arena);
    struct stub_part part = {0};
    uint64_t bytes = 0;
    for (uint32_t i = 0; bytes <= bytes_max && stub_next_part(&stub, &part); i++, key.size = 0) {
        if (i < cursor->part) continue;
        stub_part_key(&stub, row_key, &part, &key);
        const enum status status = part_drain(run, table, buffer_slice(&key));
        if (status != STATUS_OK && status != STATUS_NOT_FOUND)
            return bytes > 0 ? STATUS_END : status;
        if (status == STATUS_OK) bytes += part.size;
        cursor->part++;
    }
    return bytes > 0 ? STATUS_END : STATUS_OK;
}

enum status parts_drain(struct run *run, struct shard_table *table) {
    const struct write *write = &run->message->write;
    struct drain_cursor *cursor = &run->txn->drain;
    const uint64_t hash =
        hash_bytes_seeded(write->ops, (uint64_t)write->table_id << 32 | write->statement_number);
    if (cursor->write_hash != hash) *cursor = (struct drain_cursor){.write_hash = hash};
    /* A wait for the stub has pinned its parts too. */
    if (run->request != NULL) fragment_unpin_all(&run->request->pins);
    struct reader ops = reader_of(write->ops);
    struct pack_op op;
    for (uint32_t i = 0; unpack_op(&ops, &op); i++) {
        if (i < cursor->op || !parts_need_drain(run, table, &op)) continue;
        if (op.kind == WRITE_PUT && write->upsert_mode != UPSERT_NONE) break; /* It fails here. */
        if (i > cursor->op) *cursor = (struct drain_cursor){hash, i, 0};
        const enum status status = row_drain(run, table, op.key);
        if (status != STATUS_OK) return status;
    }
    return STATUS_OK;
}

/* ---- reading ---- */

enum status parts_view(const struct run *run, const struct shard_table *table, struct slice points,
                       struct version_view *view_io) {
    struct reader reader = reader_of(points);
    struct slice key;
    if (view_io->writer == WRITER_NONE || !unpack_point(&reader, &key)) return STATUS_OK;
    const enum status status = parts_load_stub(run, table, key);
    if (status == STATUS_OK && own_stub(table, key, view_io).size > 0)
        view_io->snapshot = SNAPSHOT_NEWEST;
    return status;
}
