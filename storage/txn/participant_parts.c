/* participant_parts.c: keeps the parts of long values consistent with their row
 * (row/format/stub.h).
 *
 * A long row is stored as a stub, with its long values in separate
 * parts. The parts are rows of the same fragment, so logging, replication and versioning need no
 * special code for them. This file has the remaining rules:
 *
 *   (PARTICIPANT-PARTS-1) A transaction may insert a part only for a stub that it has written
 *       itself. The shard deletes the parts in the step that replaces or deletes the stub, so no
 *       part outlives its stub.
 *   (PARTICIPANT-PARTS-2) The lock on the stub also protects its parts.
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
#include "row/format/local_stub.h"
#include "storage/rows/fragment_spill.h"

static_assert(STUB_ROW_BYTES_MAX + KEY_ENCODED_BYTES_MAX + 8 * KIB <= RECORD_BYTES_MAX,
              "a row that stays whole fits into a record");
static_assert(LOCKED_ROW_BYTES_MAX <= LOCAL_INLINE_BYTES_MAX, "a deferred write has no parts");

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
    if (op->kind != WRITE_INSERT || !row_needs_fetch(bytes)) return STATUS_INVALID;
    const struct stub stub = stub_open(bytes);
    return stub_has_part(&stub, op->key, op->row) ? STATUS_OK : STATUS_INVALID;
}

/* Finds the cut of a column's slot in any row. */
static bool cut_find(struct slice row, uint16_t slot, struct stub_cut *cut_out) {
    if (!row_is_stub(row)) return false;
    const struct stub stub = stub_open(row);
    for (uint32_t i = 0; i < stub.cut_count; i++) {
        *cut_out = stub_cut_at(&stub, i);
        if (cut_out->slot == slot) return true;
    }
    return false;
}

/* Deletes the parts of a replaced stub, except those that the new row uses too. */
static enum status parts_follow(struct run *run, struct shard_table *table,
                                const struct fragment_write *write, struct slice trailer) {
    const struct stub stub = stub_open(trailer);
    uint32_t *left = &run->shard->participants->work_left;
    struct buffer key = buffer_of(run->out->arena);
    struct stub_part part = {0};
    while (stub_next_part(&stub, &part)) {
        struct stub_cut kept;
        if (write->kind != WRITE_DELETE && cut_find(write->row, part.slot, &kept) &&
            kept.tag == stub_cut_at(&stub, part.cut - 1).tag)
            continue;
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
    if (!row_needs_fetch(row)) return false;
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
    return fragment_write(table->fragment, &gone);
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

/* ---- local stubs ---- */

/* Returns whether the shard tries to store a verified row as a local stub (L13). */
static bool parts_may_split(const struct fragment_schema *layout, struct slice row) {
    return row.size > LOCAL_INLINE_BYTES_MAX && !layout->is_index_table && !row_is_part(row) &&
           !row_needs_fetch(row);
}

/* `number` must differ from that of every earlier write of the row by this process (STUB-3). */
static struct stub_options split_options(const struct shard *shard,
                                         const struct fragment_schema *layout, uint64_t number) {
    const struct store_options *options = &shard->store->options;
    /* Tests that shrink the records get values with several parts too, and wide rows. */
    const bool is_test = options->part_bytes != 0;
    const uint32_t wide_row_bytes = is_test ? LOCAL_WIDE_ROW_BYTES / 8 : LOCAL_WIDE_ROW_BYTES;
    return (struct stub_options){
        layout->definition, layout->row, hash_pair(options->registration_nonce, number),
        is_test ? LOCAL_INLINE_BYTES_MAX : STUB_SMALL_PART_BYTES, wide_row_bytes};
}

struct row_split {
    const struct row_layout *layout;
    struct slice key, row; /* The row still has the values that were cut. */
    struct stub stub;
    struct buffer part_key, part;
};

static struct row_split split_of(const struct row_layout *layout, struct slice key,
                                 struct slice row, struct slice stub, struct arena *scratch) {
    return (struct row_split){
        layout, key, row, stub_open(stub), buffer_of(scratch), buffer_of(scratch)};
}

static struct slice split_part_key(struct row_split *split, const struct stub_part *part) {
    split->part_key.size = 0;
    stub_part_key(&split->stub, split->key, part, &split->part_key);
    return buffer_slice(&split->part_key);
}

static struct slice split_part(struct row_split *split, const struct stub_part *part) {
    split->part.size = 0;
    stub_part_encode(stub_part_place(split->layout, split->row, part), &split->part);
    return buffer_slice(&split->part);
}

/* Lets a new cut share the replaced row's parts if they have its bytes. */
static void split_reuse(struct row_split *split, const struct fragment *fragment, uint32_t place,
                        struct slice replaced) {
    const struct stub_cut cut = stub_cut_at(&split->stub, place);
    struct stub_cut old;
    if (!cut_find(replaced, cut.slot, &old) || old.size != cut.size || old.offset != cut.offset)
        return;
    local_stub_set_tag(&split->stub, place, old.tag);
    for (struct stub_part part = {0};
         local_stub_next_part(&split->stub, local_cut_bit(place), &part);) {
        if (part.cut != place + 1) continue;
        const struct fragment_key key = fragment_key_of(split_part_key(split, &part));
        const struct slice stored = fragment_newest_row(fragment, &key);
        if (row_is_part(stored) &&
            slice_equal(stub_part_bytes(stored), stub_part_place(split->layout, split->row, &part)))
            continue;
        local_stub_set_tag(&split->stub, place, cut.tag);
        return;
    }
}

static enum status version_write(struct fragment *fragment, struct fragment_write *write,
                                 enum memory_need last_need) {
    const enum status status = fragment_write(fragment, write);
    if (status != STATUS_FULL || write->need == last_need) return status;
    write->need = last_need;
    return fragment_write(fragment, write);
}

/* Writes a row as a stub in `scratch`, which replaces write->row, and the parts that are new. */
static enum status split_write(const struct run *run, const struct shard_table *table,
                               struct fragment_write *write, enum memory_need last_need,
                               struct arena *scratch) {
    const struct writer_slot *writer = writer_at(run->shard->writers, write->writer);
    const uint64_t request = (uint64_t)writer->id.incarnation << 32 | write->statement;
    const struct stub_options options =
        split_options(run->shard, table->layout,
                      hash_pair(hash_pair(request, writer->id.txn_number), writer->write_count));
    const struct slice row = write->row;
    write->row = local_stub_of_row(&options, write->key.bytes.size, row, scratch);
    if (write->row.data == row.data) return version_write(table->fragment, write, last_need);
    struct row_split split = split_of(options.layout, write->key.bytes, row, write->row, scratch);
    const struct slice replaced = fragment_newest_row(table->fragment, &write->key);
    for (uint32_t i = 0; i < split.stub.cut_count; i++)
        if (stub_cut_at(&split.stub, i).tag == options.tag)
            split_reuse(&split, table->fragment, i, replaced);
    enum status status = version_write(table->fragment, write, last_need);
    struct stub_part part = {0};
    while (status == STATUS_OK && stub_next_part(&split.stub, &part)) {
        if (stub_cut_at(&split.stub, part.cut - 1).tag != options.tag) continue;
        struct fragment_write insert = {.key = fragment_key_of(split_part_key(&split, &part)),
                                        .kind = WRITE_INSERT,
                                        .row = split_part(&split, &part),
                                        .writer = write->writer,
                                        .statement = write->statement,
                                        .is_key_unused = true};
        status = version_write(table->fragment, &insert, last_need);
    }
    return status;
}

enum status parts_write_row(struct run *run, struct shard_table *table,
                            struct fragment_write *write, enum memory_need last_need) {
    struct buffer trailer = buffer_of(run->out->arena);
    struct arena scratch;
    const bool may_split =
        write->kind != WRITE_DELETE && parts_may_split(table->layout, write->row);
    if (may_split) arena_open(&scratch, run->shard->store->options.source, 0);
    write->replaced_trailer = &trailer;
    enum status status = may_split ? split_write(run, table, write, last_need, &scratch)
                                   : version_write(table->fragment, write, last_need);
    write->replaced_trailer = NULL;
    if (status == STATUS_OK && trailer.size > 0)
        status = parts_follow(run, table, write, buffer_slice(&trailer));
    if (may_split) arena_close(&scratch);
    return status;
}

struct slice parts_split_ops(const struct shard *shard, const struct fragment_schema *layout,
                             struct slice ops, struct arena *arena) {
    const struct stub_options options = split_options(shard, layout, shard->log.appended);
    struct buffer out = buffer_of(arena);
    struct reader reader = reader_of(ops);
    size_t done = 0, begin = 0; /* The offsets of the first op that `out` lacks, and of this one. */
    for (struct pack_op op; unpack_op(&reader, &op); begin = ops.size - reader_left(&reader)) {
        if (!parts_may_split(layout, op.row)) continue;
        const struct slice stub = local_stub_of_row(&options, op.key.size, op.row, arena);
        if (stub.data == op.row.data) continue;
        if (done == 0) buffer_reserve(&out, ops.size + ops.size / 32);
        buffer_append(&out, slice_part(ops, done, begin - done));
        done = ops.size - reader_left(&reader);
        pack_op(&out, &(struct pack_op){op.kind, op.key, stub});
        struct row_split split = split_of(layout->row, op.key, op.row, stub, arena);
        for (struct stub_part part = {0}; stub_next_part(&split.stub, &part);)
            pack_op(&out, &(struct pack_op){op.kind, split_part_key(&split, &part),
                                            split_part(&split, &part)});
    }
    if (done == 0) return ops;
    buffer_append(&out, slice_part(ops, done, ops.size));
    return buffer_slice(&out);
}
