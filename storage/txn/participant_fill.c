/* participant_fill.c: fills the values of a local stub in, in the step that has read the stub.
 *
 *   (PARTICIPANT-FILL-1) A part is immutable (STUB-3), and exists for at least as long as each
 *       version that refers to it. It is therefore read without a view, and never waits for a
 *       transaction.
 *   (PARTICIPANT-FILL-2) A cold part is read from its block, so a read needs no row memory. It is
 *       cached afterwards if a row would be in its place.
 *   (PARTICIPANT-FILL-3) A read of the past takes its parts from the files at its snapshot, because
 *       memory may have only their tombstones.
 */
#include "storage/txn/participant_fill.h"

#include "storage/lsm/cursor.h"
#include "storage/rows/fragment_past.h"
#include "storage/rows/fragment_spill.h"

#define FILLED_BYTES_PER_WORK_ROW 4096
#define PREFETCH_BYTES_MAX        (512 * KIB)

struct part_source {
    const struct fragment *fragment;
    uint64_t point;                  /* The snapshot of a read of the past, or 0. */
    const struct row_layout *output; /* The layout of a projected stub, or NULL. */
};

static struct part_source part_source_of(const struct position_scan *scan) {
    return (struct part_source){scan->table->fragment,
                                .point = scan->view.is_past ? scan->view.snapshot : 0};
}

static enum status part_read(struct part_source source, struct slice key, struct arena *arena,
                             struct slice *part_out) {
    if (source.point == 0) return fragment_read_part(source.fragment, key, arena, part_out);
    *part_out = SLICE_EMPTY;
    const enum status status =
        fragment_read_past(source.fragment, key, source.point, arena, part_out);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Appends a slice for each part. It goes on after a miss, so that the reads overlap. */
static enum status parts_read(struct part_source source, struct slice row_key,
                              const struct stub *stub, uint64_t cuts, struct buffer *slices) {
    struct buffer key = buffer_of(slices->arena);
    enum status result = STATUS_OK;
    for (struct stub_part part = {0}; local_stub_next_part(stub, cuts, &part); key.size = 0) {
        struct slice stored;
        stub_part_key(stub, row_key, &part, &key);
        const enum status status = part_read(source, buffer_slice(&key), key.arena, &stored);
        if (status == STATUS_DAMAGED) return status;
        if (status != STATUS_OK)
            result = status;
        else if (stored.size != ROW_HEADER_BYTES + part.size)
            return STATUS_CORRUPT;
        buffer_append(slices, slice_of(&stored, sizeof stored));
    }
    return result;
}

static enum status fill_from_parts(struct part_source source, struct slice key, uint64_t cuts,
                                   struct buffer *out, struct slice *row_io) {
    const struct stub stub = stub_open(*row_io);
    struct arena scratch;
    arena_open(&scratch, out->arena->source, 0);
    struct buffer slices = buffer_of(&scratch);
    const enum status status = parts_read(source, key, &stub, cuts, &slices);
    const struct row_layout *layout =
        source.output != NULL ? source.output : fragment_schema_of(source.fragment)->row;
    if (status == STATUS_OK)
        *row_io = local_stub_fill(&stub, layout, cuts, (const void *)slices.data, out);
    arena_close(&scratch);
    return status;
}

static enum status fill_from(struct part_source source, struct slice key, uint64_t cuts,
                             struct buffer *out, struct slice *row_io) {
    const bool is_exact = cuts != LOCAL_CUTS_ALL && stub_open(*row_io).cut_count <= 64;
    const enum status status = fill_from_parts(source, key, cuts, out, row_io);
    if (status != STATUS_CORRUPT || is_exact || source.output != NULL) return status;
    /* The parts of a dropped column may be gone (STUB-4). The row must then lose that column,
     * because a backup that reads with an older definition would take the prefix for the value. */
    *row_io = stub_renew(fragment_schema_of(source.fragment)->row, *row_io, out->arena);
    return row_is_stub(*row_io) ? fill_from_parts(source, key, LOCAL_CUTS_ALL, out, row_io)
                                : STATUS_OK;
}

enum status fill_row(const struct fragment *fragment, struct slice key, uint64_t cuts,
                     struct buffer *out, struct slice *row_io) {
    return fill_from((struct part_source){.fragment = fragment}, key, cuts, out, row_io);
}

/* ---- scans ---- */

uint64_t fill_filter_cuts(const struct position_scan *scan, struct slice row) {
    const struct stub stub = stub_open(row);
    return scan->has_filter ? local_stub_cuts_used(&stub, scan->program_run, SECTION_FILTER) : 0;
}

uint64_t fill_accept_cuts(const struct position_scan *scan, struct slice row) {
    const struct message *message = scan->run->message;
    const struct stub stub = stub_open(row);
    if (message->header.kind == MESSAGE_CHANGE)
        return message->change.change_kind == CHANGE_DELETE
                   ? LOCAL_CUTS_ALL
                   : local_stub_cuts_used(&stub, scan->program_run, SECTION_ASSIGN);
    if (scan->flags & READ_KEYS_ONLY) return 0;
    return scan->program == NULL ? LOCAL_CUTS_ALL
                                 : local_stub_cuts_used(&stub, scan->program_run, SECTION_OUTPUT);
}

/* PARTICIPANT-FILL-2. Loading a resident part marks it as used. */
static void parts_cache(const struct position_scan *scan, struct slice row_key,
                        const struct stub *stub, uint64_t cuts) {
    struct fragment *fragment = scan->table->fragment;
    const bool is_long = scan->range_length >= LONG_RANGE_ENTRIES;
    if (is_long && scan->lock_mode != LOCK_NONE) return;
    struct buffer bytes = buffer_of(scan->run->out->arena);
    for (struct stub_part part = {0}; local_stub_next_part(stub, cuts, &part); bytes.size = 0) {
        stub_part_key(stub, row_key, &part, &bytes);
        const struct fragment_key key = fragment_key_of(buffer_slice(&bytes));
        if (is_long && (fragment_is_resident(fragment, &key) ||
                        !ghost_list_add(&scan->run->shard->store->ghosts, key.hash, part.size)))
            continue;
        if (fragment_load(fragment, &key, MEMORY_GROW) != STATUS_OK) return;
    }
}

/* The rollback of a statement may take many steps, and removes parts before their stub. */
static bool stub_may_be_undone(const struct position_scan *scan, struct slice key_bytes) {
    const struct fragment *fragment = scan->table->fragment;
    const struct fragment_key key = fragment_key_of(key_bytes);
    if (!scan->view.is_dirty) return false;
    return fragment_is_resident(fragment, &key)
               ? fragment_key_writer(fragment, &key) != WRITER_NONE
               : fragment_has_other_intents(fragment, scan->view.writer);
}

static enum scan_stop fill_failed(struct position_scan *scan, struct slice key,
                                  enum status status) {
    if (status != STATUS_CORRUPT) {
        scan->run->stub_key = key;
        return position_scan_miss(scan, status);
    }
    if (stub_may_be_undone(scan, key)) return SCAN_STOP_FULL;
    scan->status = status;
    return SCAN_STOP_FAILED;
}

/* Appends the filled row to `out`, and charges the step. If `out` is the reply, the stub is one of
 * the program's output. */
static enum scan_stop fill_into(struct position_scan *scan, struct slice key, uint64_t cuts,
                                struct buffer *out, struct slice *row_io) {
    struct scan_fill *fill = &scan->fill;
    const struct run *run = scan->run;
    const struct stub stub = stub_open(*row_io);
    struct part_source source = part_source_of(scan);
    if (out != &fill->bytes && scan->program != NULL &&
        program_output_layout(scan->program) != program_input_layout(scan->program))
        source.output = program_output_layout(scan->program);
    const uint32_t work_max =
        run->job_rows != 0 ? run->job_rows : run->shard->store->options.step_rows;
    if (fill->work >= work_max && scan->has_progress) return SCAN_STOP_FULL;
    const enum status status = fill_from(source, key, cuts, out, row_io);
    if (status != STATUS_OK) return fill_failed(scan, key, status);
    const uint32_t work = (uint32_t)(row_io->size / FILLED_BYTES_PER_WORK_ROW);
    fill->work += work;
    run->shard->participants->work_left -= MIN(run->shard->participants->work_left, work);
    if (scan->has_cold_rows) parts_cache(scan, key, &stub, cuts);
    return SCAN_STOP_NONE;
}

enum scan_stop fill_scanned_row(struct position_scan *scan, struct slice key, uint64_t cuts,
                                struct slice *row_io) {
    struct scan_fill *fill = &scan->fill;
    if (cuts == 0) return SCAN_STOP_NONE;
    if (fill->stub != row_io->data || fill->cuts != cuts) {
        fill->stub = NULL;
        fill->bytes.size = 0;
        fill->row = *row_io;
        const enum scan_stop stop = fill_into(scan, key, cuts, &fill->bytes, &fill->row);
        if (stop != SCAN_STOP_NONE) return stop;
        fill->stub = row_io->data;
        fill->cuts = cuts;
    }
    *row_io = fill->row;
    return SCAN_STOP_NONE;
}

enum scan_stop fill_output(struct position_scan *scan, struct slice key, struct slice stub,
                           struct buffer *out) {
    const size_t size = out->size;
    const enum scan_stop stop = fill_into(scan, key, LOCAL_CUTS_ALL, out, &stub);
    /* The stub's only cuts may have been those of dropped columns (STUB-4). */
    if (stop == SCAN_STOP_NONE && out->size == size) buffer_append(out, stub);
    return stop;
}

void fill_prefetch(struct position_scan *scan, struct slice key, struct slice row) {
    const struct store_common *store = scan->run->shard->store;
    if (!row_is_local_stub(row) || scan->status != STATUS_NOT_CACHED ||
        scan->fill.prefetched_bytes >= PREFETCH_BYTES_MAX || !lsm_may_prefetch(store->lsm))
        return;
    uint64_t cuts = fill_filter_cuts(scan, row);
    bool accepts = true;
    if (cuts == 0 && scan->has_filter &&
        (program_accepts(scan->program_run, row, &accepts) != STATUS_OK || !accepts))
        return;
    if (cuts == 0) cuts = fill_accept_cuts(scan, row);
    const struct stub stub = stub_open(row);
    struct arena scratch;
    arena_open(&scratch, store->options.source, 0);
    struct buffer slices = buffer_of(&scratch);
    (void)parts_read(part_source_of(scan), key, &stub, cuts, &slices);
    arena_close(&scratch);
    scan->fill.prefetched_bytes += (uint32_t)local_stub_cut_bytes(&stub, cuts);
}
