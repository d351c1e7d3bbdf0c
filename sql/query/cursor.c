/* cursor.c: stores the first rows of a cursor in memory, and the others by their number in a B+
 * tree. Unlike the spill files of operators, that tree outlives the execution that fills it. */
#include "sql/query/cursor.h"

#include "base/spill_tree.h"
#include "sql/exec/spill.h"

#define CACHE_BYTES (256 * KIB) /* The rows are written and read in order. */

struct cursor_file {
    struct spill_pages pages;
    struct spill_tree rows;
    struct arena row_arena; /* Holds the row that is being written, or was read last. */
};

static void file_open(struct result_cursor *cursor) {
    struct session *session = cursor->session;
    struct cursor_file *file = cursor->file = arena_new(&cursor->arena, struct cursor_file);
    const struct spill_options options = {session_source(session), session->memory.spill_files,
                                          session->waiter, MIN(cursor->keep_bytes, CACHE_BYTES)};
    spill_pages_open(&file->pages, &options);
    file->rows = spill_tree_of(&file->pages);
    arena_open(&file->row_arena, options.source, 0);
}

static enum status keep_row(struct result_sink *sink, const struct value *values, uint32_t count) {
    struct result_cursor *cursor = CONTAINER_OF(sink, struct result_cursor, recorder.sink);
    struct session *session = cursor->session;
    uint8_t key[sizeof cursor->row_count];
    store_be64(key, cursor->row_count++);
    if (cursor->file == NULL) {
        if (session->memory.spill_files == NULL ||
            !spill_is_due(&cursor->arena, cursor->keep_bytes))
            return cursor->record_row(sink, values, count);
        file_open(cursor);
    }
    struct cursor_file *file = cursor->file;
    const struct packed_row *row =
        row_pack_yielding(session->waiter, &file->row_arena, values, count, 0);
    const enum status status =
        spill_tree_put(&file->rows, slice_of(key, sizeof key), slice_of(row, row->size));
    arena_reset(&file->row_arena);
    return spill_report(session->frame->diagnostics, status);
}

void result_cursor_open(struct result_cursor *cursor, struct session *session) {
    CHECK(!result_cursor_is_open(cursor));
    const uint64_t budget_bytes = frame_budget_bytes(session);
    *cursor = (struct result_cursor){
        .session = session, .keep_bytes = MIN(memory_keep_bytes(session), budget_bytes / 2)};
    arena_open(&cursor->arena, session_source(session), budget_bytes);
    recorder_open(&cursor->recorder, &cursor->arena, UINT64_MAX);
    cursor->record_row = cursor->recorder.sink.row;
    cursor->recorder.sink.row = keep_row;
}

void result_cursor_close(struct result_cursor *cursor) {
    if (!result_cursor_is_open(cursor)) return;
    if (cursor->file != NULL) {
        spill_pages_clear(&cursor->file->pages);
        arena_close(&cursor->file->row_arena);
    }
    arena_close(&cursor->arena);
    cursor->session = NULL;
}

enum status result_cursor_fetch(struct result_cursor *cursor, const struct value **row_out) {
    CHECK(result_cursor_has_row(cursor));
    if (cursor->fetched_count < cursor->recorder.row_count) {
        *row_out = cursor->recorder.rows[cursor->fetched_count++];
        return STATUS_OK;
    }
    struct cursor_file *file = cursor->file;
    uint8_t key[sizeof cursor->row_count];
    struct slice bytes;
    store_be64(key, cursor->fetched_count);
    arena_reset(&file->row_arena);
    const enum status status = spill_tree_get(&file->rows, slice_of(key, sizeof key), &bytes);
    if (status != STATUS_OK) return spill_report(cursor->session->frame->diagnostics, status);
    *row_out = row_unpack(cursor->session->waiter, &file->row_arena, bytes)->values;
    cursor->fetched_count++;
    return STATUS_OK;
}
