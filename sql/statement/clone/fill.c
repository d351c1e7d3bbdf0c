/* fill.c: copies the rows of one table from the snapshot into a clone.
 *
 * A bulk load (L12) costs a schema change and a flush, so a table whose rows fit in one chunk gets
 * them in a transaction instead. So does any other, chunk by chunk, if the bulk load is refused.
 */
#include "cluster/bulk.h"
#include "cluster/cluster.h"
#include "cluster/dictionary.h"
#include "cluster/past.h"
#include "cluster/table.h"
#include "sql/dml/stored_rows.h"
#include "sql/statement/backup.h"
#include "sql/statement/bulk_table.h"
#include "sql/statement/clone/private.h"

#define CHUNK_ROWS  4096
#define CHUNK_BYTES MIB

enum fill_method { FILL_IF_SMALL, FILL_IN_BULK, FILL_IN_CHUNKS };

struct fill {
    struct clone *clone;
    const struct clone_item *item;
    enum fill_method method;
    struct bulk_load *load;
    struct stored_rows chunk;
    size_t chunk_bytes;
    struct arena *chunk_arena;
};

static enum status staged_find(const struct fill *fill, const struct table **table_out) {
    struct session *session = fill->clone->session;
    *table_out = schema_table(session->schema, fill->clone->target.schema, fill->item->table);
    return *table_out != NULL
               ? STATUS_OK
               : diagnostics_error(session->frame->diagnostics, ER_TABLE_DEF_CHANGED);
}

static enum status chunk_write(struct fill *fill) {
    struct session *session = fill->clone->session;
    const struct stored_rows *chunk = &fill->chunk;
    if (fill->method != FILL_IN_BULK) {
        const struct table *table;
        const enum status status = staged_find(fill, &table);
        return status == STATUS_OK ? restore_chunk(session, table, chunk) : status;
    }
    struct row_write *writes = arena_array(fill->chunk_arena, struct row_write, chunk->count);
    for (uint32_t i = 0; i < chunk->count; i++)
        writes[i] = (struct row_write){.kind = ROW_INSERT, .row = chunk->rows[i]};
    return bulk_table_report(session,
                             bulk_load_add(fill->load, writes, chunk->count, fill->chunk_arena));
}

static enum status chunk_flush(struct fill *fill) {
    const enum status status = fill->chunk.count == 0 ? STATUS_OK : chunk_write(fill);
    fill->chunk.earlier_count += fill->chunk.count;
    fill->chunk.count = 0;
    fill->chunk_bytes = 0;
    arena_reset(fill->chunk_arena);
    return status;
}

/* The row that fills a chunk is written before the scan moves on, so it needs no copy. */
static enum status row_take(void *context, struct slice row) {
    struct fill *fill = context;
    struct session *session = fill->clone->session;
    struct stored_rows *chunk = &fill->chunk;
    fill->chunk_bytes += row.size;
    const bool is_last =
        fill->chunk_bytes >= CHUNK_BYTES ||
        chunk->count + 1 >= cluster_batch_rows(session_cluster(session), CHUNK_ROWS);
    if (is_last && fill->method == FILL_IF_SMALL) return STATUS_TOO_LARGE;
    chunk->rows[chunk->count++] = is_last ? row : arena_copy(fill->chunk_arena, row);
    waiter_count(session->waiter, row.size);
    return is_last ? chunk_flush(fill) : STATUS_OK;
}

/* With FILL_IF_SMALL, this returns TOO_LARGE without an error if it has written nothing. */
static enum status rows_copy(struct fill *fill) {
    struct clone *clone = fill->clone;
    struct session *session = clone->session;
    fill->chunk = (struct stored_rows){.rows = fill->chunk.rows};
    fill->chunk_bytes = 0;
    frame_push(session);
    frame_take_arena(session);
    fill->chunk_arena = session->frame->arena;
    frame_push(session);
    frame_take_arena(session);
    const struct backup_visitor visitor = {row_take, fill};
    const uint32_t id = (uint32_t)fill->item->item.number;
    const struct table *old =
        clone->past == NULL ? NULL : schema_table_by_id(past_schema(clone->past), id);
    enum status status =
        old != NULL ? backup_visit_table(
                          session, past_table(clone->past, old, session->frame->arena), &visitor)
                    : backup_visit_rows(session, &clone->snapshot, id, &visitor);
    if (status == STATUS_OK) status = chunk_flush(fill);
    frame_pop(session);
    frame_pop(session);
    return status;
}

static enum status bulk_admit(struct session *session, const struct table *table) {
    (void)session, (void)table;
    return STATUS_OK;
}

static enum status bulk_fill(struct session *session, const struct table *hidden,
                             struct bulk_load *load, const void *context) {
    struct fill *fill = (struct fill *)context;
    (void)session, (void)hidden;
    fill->load = load;
    return rows_copy(fill);
}

static enum status table_fill(struct fill *fill) {
    struct session *session = fill->clone->session;
    struct diagnostics *diagnostics = session->frame->diagnostics;
    const struct table *table;
    enum status status = rows_copy(fill);
    if (status != STATUS_TOO_LARGE || diagnostics->error.number != 0) return status;
    fill->method = FILL_IN_BULK;
    status = staged_find(fill, &table);
    if (status == STATUS_OK)
        status =
            bulk_table_load(session, table, &(struct bulk_source){bulk_admit, bulk_fill, fill});
    if (status == STATUS_OK || diagnostics->error.number != ER_NOT_SUPPORTED_YET) return status;
    diagnostics_clear(diagnostics);
    fill->method = FILL_IN_CHUNKS;
    return rows_copy(fill);
}

enum status clone_fill(struct clone *clone, const struct clone_item *table) {
    struct session *session = clone->session;
    const struct ast_statement *statement = session->frame->statement;
    frame_push(session)->statement = statement;
    frame_take_arena(session);
    struct fill fill = {.clone = clone,
                        .item = table,
                        .chunk.rows = arena_array(session->frame->arena, struct slice, CHUNK_ROWS)};
    const enum status status = table_fill(&fill);
    clone->row_count += fill.chunk.earlier_count;
    frame_pop(session);
    return status;
}
