/* xa.c: keeps the events of an XA transaction from its XA PREPARE to its XA COMMIT.
 *
 * MySQL logs the two as separate transactions, with any number of others between them. A local XA
 * branch could not commit together with the progress. The events are therefore stored as entries
 * of mysql.replica_state, in the batch that adds the first GTID, and applied in the batch that adds
 * the second. The source holds the row locks in between, so no other transaction depends on them.
 *
 *   piece   | u8 has_more | events without checksums |
 */
#include "sql/statement/replica/applier_private.h"

#define PIECE_BYTES (256 * KIB)

static struct slice piece_name(const struct applier *applier, struct slice xid, uint32_t number,
                               struct arena *arena) {
    struct buffer name = buffer_of(arena);
    buffer_append(&name, SLICE_LITERAL("xa/"));
    buffer_append(&name, applier->options->progress);
    buffer_append_byte(&name, '/');
    buffer_append(&name, xid);
    buffer_printf(&name, "/%u", number);
    return buffer_slice(&name);
}

void xa_store_begin(struct applier *applier, struct slice xid) {
    struct stored_xa *xa = &applier->xa;
    arena_reset(&xa->arena);
    xa->xid = arena_copy(&xa->arena, xid);
    xa->piece = buffer_of(&xa->arena);
    xa->piece_count = 0;
    buffer_append_byte(&xa->piece, 1);
}

static enum status store_piece(struct applier *applier) {
    struct stored_xa *xa = &applier->xa;
    const struct arena_mark mark = arena_mark(&xa->arena);
    const struct replica_state state = batch_state(applier, &xa->arena);
    enum status status =
        replica_state_put(&state, piece_name(applier, xa->xid, xa->piece_count++, &xa->arena),
                          buffer_slice(&xa->piece));
    arena_release(&xa->arena, &mark);
    applier->batch.bytes += xa->piece.size;
    xa->piece.size = 1;
    return batch_report(applier, status);
}

enum status xa_store_event(struct applier *applier, const struct binlog_event *event,
                           struct slice bytes) {
    enum { SIZE_OFFSET = 9 };
    struct buffer *piece = &applier->xa.piece;
    size_t start = piece->size, size = BINLOG_HEADER_BYTES + event->body.size;
    buffer_append(piece, slice_part(bytes, 0, size));
    store_le32(piece->data + start + SIZE_OFFSET, (uint32_t)size);
    return piece->size >= PIECE_BYTES ? store_piece(applier) : STATUS_OK;
}

enum status xa_store_end(struct applier *applier) {
    applier->xa.piece.data[0] = 0;
    return store_piece(applier);
}

static enum status apply_piece(struct applier *applier, struct slice events) {
    struct binlog_decoder decoder = {.has_checksums = false};
    enum status status = STATUS_OK;
    while (events.size > 0 && status == STATUS_OK) {
        struct binlog_event event;
        struct slice bytes;
        if (binlog_next_event(&events, &bytes) != STATUS_OK ||
            binlog_decode(&decoder, bytes, &event) != STATUS_OK)
            return diagnostics_error(applier->session->frame->diagnostics,
                                     ER_REPLICA_CORRUPT_EVENT);
        status = rows_feed(applier, &event);
    }
    return status;
}

enum status xa_decide(struct applier *applier, struct slice xid, enum branch_decision decision) {
    struct arena *arena = &applier->xa.arena;
    const struct replica_state state = batch_state(applier, arena);
    enum status status = STATUS_OK;
    bool has_more = true;
    for (uint32_t number = 0; has_more && status == STATUS_OK; number++) {
        const struct arena_mark mark = arena_mark(arena);
        struct replica_entry entry;
        status = batch_report(applier,
                              replica_state_read(&state, piece_name(applier, xid, number, arena),
                                                 LOCK_EXCLUSIVE, &entry));
        const struct slice piece = entry.value;
        has_more = piece.size > 0 && piece.data[0] != 0;
        if (status == STATUS_OK && decision == BRANCH_COMMIT)
            status = piece.size > 0
                         ? apply_piece(applier, slice_part(piece, 1, piece.size))
                         : diagnostics_error(applier->session->frame->diagnostics, ER_XAER_NOTA);
        if (status == STATUS_OK)
            status = batch_report(applier, replica_state_write(&state, &entry, SLICE_EMPTY));
        arena_release(arena, &mark);
    }
    return status;
}
