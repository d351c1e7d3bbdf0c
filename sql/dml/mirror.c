/* mirror.c: repeats a statement's writes in the shadow table of a table that is rebuilt online
 * (V10).
 *
 * The writer holds the exclusive locks of its rows. In the same transaction it locks and deletes
 * whatever the shadow table has under the key of each old row's image. If the shadow table is
 * write-only, it also inserts the image of each new row. It deletes the row that it has found, and
 * not the one that it has computed, so that the entries of unique indexes match.
 *
 *   (MIRROR-1) Every row of the shadow table is the image of a current row. Deleting is therefore
 *       mandatory, but inserting is not. A row that does not fit the new definition gets no image,
 *       and the ALTER finds that out by counting.
 *   (MIRROR-2) A writer never queues for a lock in the shadow table, so the ALTER adds no deadlock.
 *       It meets a lock there only if the holder is ending, or has a row whose image collides with
 *       the writer's. It tries again for a few milliseconds.
 *   (MIRROR-3) A writer that cannot delete an image marks the shadow table as stale, and goes on.
 *       The ALTER checks that mark before it trusts the shadow table.
 *   (MIRROR-4) The writes are mirrored in pieces, within which no row and no image key occurs
 *       twice. All lookups of a piece can thus precede its writes.
 *   (MIRROR-5) If the ALTER adds a foreign key, a row without a parent does not fit. The writer of
 *       a row locks the parent as it would after the ALTER. The writer that removes a parent
 *       deletes the images of its children (foreign_key_action.c).
 */
#include "base/backoff.h"
#include "base/hash.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/expiry/expiry.h"
#include "sql/dml/foreign_key.h"
#include "sql/dml/image.h"

#define PIECE_WRITES_MAX 1000u
#define PIECE_BYTES_MAX  MIB
/* The pause before the first retry after a lock conflict. It doubles each time, so deletes are
 * tried for 32 ms and inserts for 4 ms (MIRROR-2). */
#define RETRY_FIRST_US     250u
#define RETRY_US_MAX       16000u
#define DELETE_RETRIES_MAX 7u
#define INSERT_RETRIES_MAX 4u

struct dml_mirror {
    struct execution *execution;
    const struct table *table;
    struct image_maker *maker; /* NULL if no image can be computed. */
    struct diagnostics ignored;
    struct arena *piece_arena;
    bool is_stale; /* This statement has marked the shadow table, and mirrors nothing any more. */
};

/* What one write changes in the shadow table. An empty slice stands for no row. */
struct image_change {
    struct slice old_key, found, image;
};

struct mirror_piece {
    struct dml_mirror *mirror;
    struct image_change *changes;
    uint32_t count;
    uint64_t *hashes; /* An open-addressing set of the keys in the piece. 0 is a free slot. */
    uint32_t hash_mask;
};

struct dml_mirror *dml_mirror_open(struct execution *execution, const struct table *table) {
    struct dml_mirror *mirror = arena_new(execution->arena, struct dml_mirror);
    *mirror = (struct dml_mirror){
        .execution = execution, .table = table, .piece_arena = exec_arena_open(execution)};
    diagnostics_open(&mirror->ignored, execution->arena, 0);
    const struct image_options options = {.table = table,
                                          .schema = execution->context->schema,
                                          .is_in_binlog = dml_is_in_binlog(execution, table),
                                          .eval = execution->eval,
                                          .diagnostics = &mirror->ignored,
                                          .arena = execution->arena,
                                          .scratch = exec_arena_open(execution)};
    if (image_open(&options, &mirror->maker) != STATUS_OK) mirror->maker = NULL;
    return mirror;
}

/* ---- collecting a piece ---- */

/* Adds a key to the piece's set, and returns whether it was new. A hash collision only ends the
 * piece early. */
static bool piece_add_hash(struct mirror_piece *piece, uint64_t hash) {
    hash |= BIT(63);
    for (uint64_t at = hash;; at++) {
        uint64_t *slot = &piece->hashes[at & piece->hash_mask];
        if (*slot == hash) return false;
        if (*slot != 0) continue;
        *slot = hash;
        return true;
    }
}

/* Hashes the primary key of a row in the old table. The complement tells it from an image's key. */
static uint64_t row_hash(const struct dml_mirror *mirror, struct slice row) {
    struct buffer key = buffer_of(mirror->piece_arena);
    key_of_row(mirror->table->index_keys[0], row, &key);
    return ~hash_bytes(buffer_slice(&key));
}

/* Returns whether the write repeats no row and no image key of the piece (MIRROR-4). */
static bool piece_admits(struct mirror_piece *piece, const struct row_write *write,
                         struct slice old_key) {
    uint64_t old_hash = write->kind == ROW_INSERT ? 0 : row_hash(piece->mirror, write->old_row);
    uint64_t new_hash = write->kind == ROW_DELETE ? 0 : row_hash(piece->mirror, write->row);
    bool is_new = write->kind == ROW_INSERT || piece_add_hash(piece, old_hash);
    if (write->kind != ROW_DELETE && (write->kind == ROW_INSERT || new_hash != old_hash))
        is_new &= piece_add_hash(piece, new_hash);
    if (old_key.size > 0) is_new &= piece_add_hash(piece, hash_bytes(old_key));
    return is_new || piece->count == 0;
}

/* Computes the key under which the shadow table may have an image of the old row. */
static enum status old_key_of(struct dml_mirror *mirror, struct slice row, struct slice *key_out) {
    diagnostics_open(&mirror->ignored, mirror->piece_arena, 0);
    enum status status = image_key(mirror->maker, row, mirror->piece_arena, key_out);
    return status == STATUS_INVALID || status == STATUS_UNSUPPORTED ? STATUS_OK : status;
}

/* Returns the image of a new row, or an empty slice if it gets none (MIRROR-1). */
static struct slice image_of(struct dml_mirror *mirror, struct slice row) {
    struct slice image;
    if (mirror->table->definition->shadow->state != INDEX_WRITE_ONLY) return SLICE_EMPTY;
    diagnostics_open(&mirror->ignored, mirror->piece_arena, 0);
    enum status status = image_make(mirror->maker, row, mirror->piece_arena, &image);
    return status == STATUS_OK ? image : SLICE_EMPTY;
}

/* Fills the piece from the first of `count` writes on. It takes at least one. */
static enum status piece_collect(struct mirror_piece *piece, const struct row_write *writes,
                                 uint32_t count) {
    struct dml_mirror *mirror = piece->mirror;
    struct waiter *waiter = mirror->execution->context->waiter;
    uint32_t slot_count = 4;
    size_t bytes = 0;
    while (slot_count < 4 * count) slot_count *= 2; /* A write adds up to three hashes. */
    piece->hashes = arena_alloc_zeroed(mirror->piece_arena, slot_count * sizeof *piece->hashes);
    piece->hash_mask = slot_count - 1;
    piece->changes = arena_array(mirror->piece_arena, struct image_change, count);
    while (piece->count < count && bytes < PIECE_BYTES_MAX) {
        const struct row_write *write = &writes[piece->count];
        struct image_change change = {0};
        enum status status = write->kind == ROW_INSERT
                                 ? STATUS_OK
                                 : old_key_of(mirror, write->old_row, &change.old_key);
        if (status != STATUS_OK) return status;
        if (!piece_admits(piece, write, change.old_key)) break;
        if (write->kind != ROW_DELETE) change.image = image_of(mirror, write->row);
        bytes += write->old_row.size + change.image.size;
        piece->changes[piece->count++] = change;
        if (piece->count % EXEC_YIELD_ROWS == 0 && waiter_wait(waiter, WAIT_YIELD) != WAIT_WOKEN)
            return STATUS_CANCELLED;
    }
    return STATUS_OK;
}

/* ---- writing a piece ---- */

/* Locks the keys of the old images, and notes the rows that the shadow table has there. */
static enum status piece_find(struct mirror_piece *piece) {
    struct arena *arena = piece->mirror->piece_arena;
    struct image_change **asked = arena_array(arena, struct image_change *, piece->count);
    struct buffer points = buffer_of(arena);
    struct scan_spec spec = {.table = image_shadow(piece->mirror->maker),
                             .position_kind = POSITION_POINTS,
                             .lock_mode = LOCK_EXCLUSIVE,
                             .wait_policy = WAIT_NOWAIT,
                             .takes_stubs = 1};
    for (uint32_t i = 0; i < piece->count; i++) {
        piece->changes[i].found = SLICE_EMPTY;
        if (piece->changes[i].old_key.size == 0) continue;
        scan_add_point(&points, piece->changes[i].old_key);
        asked[spec.position_count++] = &piece->changes[i];
    }
    if (spec.position_count == 0) return STATUS_OK;
    spec.positions = buffer_slice(&points);
    struct scan *scan;
    struct scan_batch batch;
    enum status status = scan_open(piece->mirror->execution->context->txn, &spec, arena, &scan);
    if (status != STATUS_OK) return status;
    while ((status = scan_next(scan, &batch)) == STATUS_OK)
        for (uint32_t i = 0; i < batch.count; i++)
            asked[batch.rows[i].ordinal]->found = arena_copy(arena, batch.rows[i].bytes);
    scan_close(scan);
    return status == STATUS_END ? STATUS_OK : status;
}

enum piece_part { PIECE_DELETES = 1, PIECE_INSERTS = 2, PIECE_BOTH = 3 };

/* Makes one attempt to write a part of the piece, which either succeeds or leaves nothing. */
static enum status piece_try(struct mirror_piece *piece, enum piece_part part) {
    struct txn *txn = piece->mirror->execution->context->txn;
    struct arena *arena = piece->mirror->piece_arena;
    const struct arena_mark mark = arena_mark(arena);
    struct row_write *writes = arena_array(arena, struct row_write, piece->count);
    struct write_spec spec = {.table = image_shadow(piece->mirror->maker), .writes = writes};
    txn_begin_attempt(txn);
    enum status status = (part & PIECE_DELETES) != 0 ? piece_find(piece) : STATUS_OK;
    for (uint32_t i = 0; i < piece->count; i++) {
        struct slice old = (part & PIECE_DELETES) != 0 ? piece->changes[i].found : SLICE_EMPTY;
        struct slice image = (part & PIECE_INSERTS) != 0 ? piece->changes[i].image : SLICE_EMPTY;
        enum row_write_kind kind = image.size == 0 ? ROW_DELETE
                                   : old.size == 0 ? ROW_INSERT
                                                   : ROW_UPDATE;
        if (old.size + image.size > 0)
            writes[spec.count++] = (struct row_write){.kind = kind, .row = image, .old_row = old};
    }
    uint32_t violated;
    if (status == STATUS_OK)
        status = dml_parents_lock(txn, piece->mirror->execution->context->schema, &spec, arena,
                                  &violated);
    if (status == STATUS_OK) status = txn_write(txn, &spec, arena);
    if (status == STATUS_OK)
        txn_end_attempt(txn);
    else
        txn_undo_attempt(txn);
    arena_release(arena, &mark);
    return status;
}

/* Writes a part of the piece, and repeats that for a short time after a lock conflict (MIRROR-2).
 */
static enum status piece_write(struct mirror_piece *piece, enum piece_part part) {
    const struct exec_context *context = piece->mirror->execution->context;
    const uint32_t retry_count = part == PIECE_DELETES ? DELETE_RETRIES_MAX : INSERT_RETRIES_MAX;
    for (uint32_t i = 0;; i++) {
        enum status status = piece_try(piece, part);
        if (status != STATUS_LOCK_NOWAIT || i == retry_count) return status;
        uint64_t until_us = context->waiter->now_us + backoff_at(i, RETRY_FIRST_US, RETRY_US_MAX);
        status = cluster_wait_change(context->cluster, context->waiter, WAIT_ROW_LOCK, until_us);
        if (status != STATUS_OK) return status;
    }
}

static bool is_refusal(const struct dml_mirror *mirror, enum status status) {
    return image_is_refusal(mirror->execution->context->txn, status);
}

/* Waits for the parents of all new images, as a write to the new table would (MIRROR-5). */
static enum status piece_await_parents(struct mirror_piece *piece) {
    const struct exec_context *context = piece->mirror->execution->context;
    struct arena *arena = piece->mirror->piece_arena;
    struct row_write *writes = arena_array(arena, struct row_write, piece->count);
    struct write_spec spec = {.table = image_shadow(piece->mirror->maker), .writes = writes};
    uint32_t violated;
    for (uint32_t i = 0; i < piece->count; i++)
        if (piece->changes[i].image.size > 0)
            writes[spec.count++] =
                (struct row_write){.kind = ROW_INSERT, .row = piece->changes[i].image};
    return dml_parents_lock(context->txn, context->schema, &spec, arena, &violated);
}

/* Writes the piece. If the shadow table refuses it, the deletes are repeated alone. The inserts may
 * fit after them, as when rows exchange the values of a new unique key. */
static enum status piece_send(struct mirror_piece *piece) {
    enum status status = piece_try(piece, PIECE_BOTH);
    if (!is_refusal(piece->mirror, status)) return status;
    status = piece_write(piece, PIECE_DELETES);
    if (status != STATUS_OK) return status;
    status = piece_await_parents(piece);
    if (status == STATUS_OK) status = piece_write(piece, PIECE_INSERTS);
    return is_refusal(piece->mirror, status) ? STATUS_OK : status;
}

static enum status mark_stale(struct dml_mirror *mirror) {
    const struct exec_context *context = mirror->execution->context;
    const struct table *shadow =
        schema_table_by_id(context->schema, mirror->table->definition->shadow->table_id);
    if (shadow == NULL) return STATUS_OLD_SCHEMA;
    enum status status = image_mark_stale(context->cluster, context->waiter, shadow);
    mirror->is_stale = status == STATUS_OK;
    return status;
}

enum status dml_mirror_writes(struct dml_mirror *mirror, const struct write_spec *spec) {
    txn_end_attempt(mirror->execution->context->txn);
    if (mirror->is_stale || mirror->table->definition->shadow->state == INDEX_LOADING)
        return STATUS_OK;
    if (mirror->maker == NULL) return mark_stale(mirror);
    const bool has_replaced = spec->made_out != NULL && spec->made_out->count > 0;
    const struct row_write *writes = has_replaced ? spec->made_out->items : spec->writes;
    const uint32_t count = has_replaced ? spec->made_out->count : spec->count;
    enum status status = STATUS_OK;
    for (uint32_t at = 0; at < count && status == STATUS_OK;) {
        struct mirror_piece piece = {.mirror = mirror};
        status = piece_collect(&piece, writes + at, MIN(count - at, PIECE_WRITES_MAX));
        if (status == STATUS_OK) status = piece_send(&piece);
        arena_reset(mirror->piece_arena);
        at += piece.count;
    }
    return is_refusal(mirror, status) ? mark_stale(mirror) : status; /* MIRROR-3 */
}
