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
 */
#include "storage/txn/participant_parts.h"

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
