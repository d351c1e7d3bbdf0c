/* rebuild_load.c: fills the shadow table of a large table by a bulk load, and then catches up with
 * the writers (V15).
 *
 * Writers ignore the shadow table while it gets the images of one snapshot. When they all mirror
 * their writes, we merge the rows of that snapshot with those of a new one. The row versions thus
 * serve as the log of concurrent changes.
 *
 *   (REBUILD-LOAD-1) A loaded image can be stale only if its row differs between the two snapshots.
 *       Deleting the images of those rows therefore establishes DDL-REBUILD-1.
 *   (REBUILD-LOAD-2) All deletes precede all inserts, because a stale image would look like a
 *       duplicate. The differences wait in a sort for that, so they need not fit in memory.
 *   (REBUILD-LOAD-3) A delete locks the row too, so that its writers meet no lock in the shadow
 *       table (MIRROR-2).
 */
#include "base/external_sort.h"
#include "base/grow.h"
#include "base/planted.h"
#include "cluster/dictionary.h"
#include "cluster/transaction.h"
#include "sql/ddl/rebuild.h"

#define SORT_BYTES (2 * MIB)

/* The one byte by which differences are sorted (REBUILD-LOAD-2). The sort is stable. */
enum difference_kind { DIFFERENCE_DELETE, DIFFERENCE_INSERT };

struct rebuild_load {
    struct rebuild *rebuild;
    struct txn *loaded; /* It keeps the snapshot of the load, and is NULL outside that time. */
    struct external_sort *differences;
    struct arena *scratch;
};

/* The rows of the old table at one snapshot. */
struct snapshot_rows {
    struct rebuild *rebuild;
    struct backfill_scan scan;
    struct backfill_cursor *cursor;
    struct slice row; /* It is empty after the last row. */
    uint32_t row_number;
};

static void rows_open(struct snapshot_rows *rows, struct backfill *backfill, struct txn *txn) {
    *rows = (struct snapshot_rows){
        .rebuild = rebuild_of(backfill),
        .scan = {.table = backfill->source, .needs_values = true, .reads_all = true}};
    rows->cursor = backfill_cursor_open(backfill, &rows->scan, txn);
}

static enum status rows_advance(struct snapshot_rows *rows) {
    rows->row = SLICE_EMPTY;
    rows->row_number++;
    const enum status status = backfill_cursor_next(rows->cursor, &rows->row);
    return status == STATUS_END ? STATUS_OK : status;
}

/* ---- the load ---- */

static enum status supply_image(void *context, struct arena *arena, struct slice *image_out) {
    struct snapshot_rows *rows = context;
    const enum status status = rows_advance(rows);
    if (status != STATUS_OK) return status;
    if (rows->row.size == 0) return STATUS_END;
    rows->rebuild->diagnostics.row_number = rows->row_number;
    return image_make(rows->rebuild->images, rows->row, arena, image_out);
}

static enum status load_work(struct backfill *backfill, void *context) {
    struct rebuild_load *load = context;
    enum status status = txn_take_snapshot(backfill->txn);
    if (status != STATUS_OK) return status;
    load->loaded = txn_open_reader(backfill->txn);
    struct snapshot_rows rows;
    rows_open(&rows, backfill, backfill->txn);
    status = backfill_load(backfill, supply_image, &rows);
    backfill_cursor_close(rows.cursor);
    return status;
}

/* ---- finding the changed rows ---- */

static struct slice rows_key(const struct snapshot_rows *rows, struct arena *arena) {
    struct buffer key = buffer_of(arena);
    key_of_row(rows->scan.table->index_keys[0], rows->row, &key);
    return buffer_slice(&key);
}

/* Compares the places of two current rows in the table. At most one scan may have ended. */
static int rows_order(const struct snapshot_rows *a, const struct snapshot_rows *b,
                      struct arena *arena) {
    if (a->row.size == 0 || b->row.size == 0) return a->row.size == 0 ? 1 : -1;
    if (a->scan.partition != b->scan.partition) return a->scan.partition - b->scan.partition;
    return slice_compare(rows_key(a, arena), rows_key(b, arena));
}

static enum status difference_add(struct rebuild_load *load, const struct snapshot_rows *rows,
                                  uint8_t kind) {
    struct slice old_key = SLICE_EMPTY;
    enum status status = STATUS_OK;
    if (kind == DIFFERENCE_DELETE)
        status = image_key(load->rebuild->images, rows->row, load->scratch, &old_key);
    if (status != STATUS_OK) return status;
    struct buffer value = buffer_of(load->scratch);
    buffer_append_sized(&value, rows_key(rows, load->scratch));
    buffer_append_sized(&value, old_key);
    buffer_append_varint(&value, rows->row_number);
    buffer_append_varint(&value, rows->scan.partition);
    return external_sort_add(load->differences,
                             (struct sort_record){slice_of(&kind, 1), buffer_slice(&value)});
}

/* Moves past the first of the two current rows, or past both if they have the same key. */
static enum status merge_next(struct rebuild_load *load, struct snapshot_rows *then,
                              struct snapshot_rows *now) {
    enum status status = STATUS_OK;
    int order = 0;
    if (!slice_equal(then->row, now->row)) {
        arena_reset(load->scratch);
        order = rows_order(then, now, load->scratch);
        const bool differs = order != 0 || !PLANTED(KEEP_LOADED_IMAGE);
        if (differs && order <= 0) status = difference_add(load, then, DIFFERENCE_DELETE);
        if (differs && order >= 0 && status == STATUS_OK)
            status = difference_add(load, now, DIFFERENCE_INSERT);
    }
    if (order <= 0 && status == STATUS_OK) status = rows_advance(then);
    return order >= 0 && status == STATUS_OK ? rows_advance(now) : status;
}

static enum status compare_work(struct backfill *backfill, void *context) {
    struct rebuild_load *load = context;
    struct snapshot_rows then, now;
    rows_open(&then, backfill, load->loaded);
    rows_open(&now, backfill, backfill->txn);
    enum status status = rows_advance(&now);
    if (status == STATUS_OK) status = rows_advance(&then);
    while (status == STATUS_OK && then.row.size + now.row.size > 0)
        status = merge_next(load, &then, &now);
    backfill_cursor_close(then.cursor);
    backfill_cursor_close(now.cursor);
    return backfill_forbid_repeat(status);
}

/* ---- replacing their images ---- */

static void keys_add(struct backfill_keys *keys, struct slice difference) {
    struct reader reader = reader_of(arena_copy(keys->arena, difference));
    struct backfill_key item = {.key = reader_slice(&reader)};
    item.derived = reader_slice(&reader);
    item.row_number = (uint32_t)reader_varint(&reader);
    item.partition = (uint16_t)reader_varint(&reader);
    keys->items = array_grow(keys->arena, keys->items, keys->count, &keys->capacity, sizeof item);
    keys->items[keys->count++] = item;
    keys->bytes += difference.size;
}

static enum status differences_apply(struct rebuild_load *load) {
    struct backfill *backfill = &load->rebuild->backfill;
    struct backfill_keys keys = {.arena = load->scratch};
    struct sort_record record;
    enum status status;
    while ((status = external_sort_next(load->differences, &record)) == STATUS_OK) {
        const enum backfill_action action =
            record.key.data[0] == DIFFERENCE_DELETE ? BACKFILL_DELETE_KEY : BACKFILL_FROM_SOURCE;
        if (action != keys.action || backfill_keys_are_full(backfill, &keys)) {
            status = backfill_keys_run(backfill, &keys);
            if (status != STATUS_OK) return status;
            arena_reset(load->scratch);
            keys = (struct backfill_keys){.arena = load->scratch, .action = action};
        }
        keys_add(&keys, record.value);
    }
    return status == STATUS_END ? backfill_keys_run(backfill, &keys) : status;
}

static void snapshot_release(struct rebuild_load *load) {
    uint64_t floor;
    if (load->loaded != NULL) txn_rollback(load->loaded, &floor);
    load->loaded = NULL;
}

/* A backfill needs no room for a sort, so FULL makes the ALTER start again. */
static enum status catch_up(struct rebuild_load *load) {
    struct session *session = load->rebuild->session;
    frame_push(session);
    load->scratch = frame_add_arena(session);
    load->differences =
        external_sort_open(&(struct external_sort_options){.arena = frame_add_arena(session),
                                                           .files = session->memory.spill_files,
                                                           .waiter = session->waiter,
                                                           .memory_bytes = SORT_BYTES});
    enum status status = backfill_step(&load->rebuild->backfill, compare_work, load);
    snapshot_release(load);
    if (status == STATUS_OK) status = differences_apply(load);
    external_sort_close(load->differences);
    frame_pop(session);
    return rebuild_report(load->rebuild, status == STATUS_FULL ? STATUS_OLD_SCHEMA : status);
}

/* ---- the job ---- */

/* Reports this step as done, and waits until the controller asks for the work of the next. */
static enum status job_continue(struct session *session, struct ddl_copying *copying) {
    const struct session_stage stage = *session->stage;
    const enum status status = dictionary_copied(session, copying, STATUS_OK);
    *session->stage = stage;
    return status == STATUS_BUSY ? STATUS_OK : ddl_refused(session, status);
}

enum status rebuild_load_run(struct rebuild *rebuild, struct ddl_copying *copying) {
    struct session *session = rebuild->session;
    struct rebuild_load load = {.rebuild = rebuild};
    const uint64_t loss_mark = backfill_loss_mark(session_cluster(session));
    enum status status =
        rebuild_report(rebuild, backfill_step(&rebuild->backfill, load_work, &load));
    rebuild->backfill.row_count = NULL;
    rebuild->is_first_pass = false;
    if (status == STATUS_OK) status = job_continue(session, copying);
    if (status == STATUS_OK) status = catch_up(&load);
    snapshot_release(&load);
    /* The controller has all shards sync their logs, so no commit that we have seen can be lost
     * after that. A stale image can also be the cause of an error. */
    if (status == STATUS_OK) status = job_continue(session, copying);
    const bool may_be_stale = backfill_loss_mark(session_cluster(session)) != loss_mark;
    const bool is_duplicate = session->frame->diagnostics->error.number == ER_DUP_ENTRY;
    return may_be_stale && (status == STATUS_OK || is_duplicate) ? STATUS_OLD_SCHEMA : status;
}
