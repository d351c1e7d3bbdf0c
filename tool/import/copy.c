/* copy.c: copies the rows of the source, as row events in BINLOG statements.
 *
 *     SELECT on MySQL --typed values--> Table_map, Write_rows --> the applier in the target's
 *     session
 *
 * An INSERT would convert each value, compute generated columns and test CHECK constraints, all in
 * another session than the one that wrote the row. The applier stores the values as they are.
 *
 *   (IMPORT-COPY-1) A thread holds at most one batch and one row in memory.
 *   (IMPORT-COPY-2) A table without a key is a single chunk, so its rows keep their order.
 *   (IMPORT-COPY-3) A table without snapshots counts as copied only if it has the same checksum
 *       before the snapshot and after its copy. The comparison finds a change that was undone.
 *   (IMPORT-COPY-4) One thread first sends all events of a large table in one bulk load (L12). If
 *       that fails, the table is emptied, because the outcome may be unknown, and copied in chunks.
 */
#include <stdio.h>

#include "base/codec/base64.h"
#include "binlog/format/rows.h"
#include "io/log.h"
#include "row/mysql_error.h"
#include "tool/compare/typed_scan.h"
#include "tool/import/import.h"

#define BATCH_BYTES (512 * KIB)
/* An event with a long row is cut into statements of this size, whatever max_allowed_packet is. */
#define PIECE_BYTES (3 * MIB)
/* A narrow row takes far more memory in a transaction than in a batch. */
#define BATCH_ROWS_MAX ((uint64_t)4000)
enum { SEND_ATTEMPTS_MAX = 20 };

struct copy {
    const struct import_catalog *catalog;
    uint32_t *chunks_left; /* For each table. The mutex of the threads guards it. */
};

struct batch {
    struct crew_thread *thread;
    struct typed_scan scan;
    struct binlog_table map;
    struct binlog_rows rows;
    struct buffer events, statement;
    struct binlog_writer writer;
    size_t head_size; /* That of the events before Write_rows. */
    uint64_t row_count;
};

static void batch_open(struct batch *batch, struct crew_thread *thread,
                       const struct import_table *source, const struct chunk *chunk) {
    struct arena *arena = &thread->arena;
    *batch = (struct batch){.thread = thread,
                            .scan = {.link = &thread->links[SIDE_THERE],
                                     .table = source->listed,
                                     .condition = chunk->condition,
                                     .virtual_indexes = source->virtual_indexes},
                            .writer = {.out = &batch->events}};
    struct table_definition table = batch->scan.table->definition;
    /* The rows have the numbers of members, so the map needs no names. */
    struct column_definition *columns =
        arena_array(arena, struct column_definition, table.column_count);
    for (uint32_t i = 0; i < table.column_count; i++) {
        columns[i] = table.columns[i];
        columns[i].type.members = arena_array(arena, struct slice, columns[i].type.member_count);
    }
    table.columns = columns;
    batch->map = binlog_table_of(&table, 1, arena);
    const size_t size = (batch->map.column_count + 7) / 8;
    uint8_t *present = arena_array(arena, uint8_t, size);
    for (uint32_t i = 0; i < batch->map.column_count; i++)
        if (typed_scan_reads(&batch->scan, i)) present[i / 8] |= (uint8_t)(1u << i % 8);
    batch->rows =
        (struct binlog_rows){.type = BINLOG_WRITE_ROWS,
                             .table_id = batch->map.id,
                             .flags = BINLOG_ROWS_STATEMENT_END | BINLOG_ROWS_NO_FOREIGN_KEY_CHECKS,
                             .column_count = batch->map.column_count,
                             .after_columns = slice_of(present, size)};
    batch->events = batch->statement = buffer_of(arena);
    binlog_put_format(&batch->writer);
    binlog_put_table_map(&batch->writer, &batch->map);
    batch->head_size = batch->events.size;
}

/* Appends the next rows to the open event. Returns END if they are the last. */
static enum status batch_fill(struct batch *batch) {
    struct arena *arena = &batch->thread->row_arena;
    batch->row_count = 0;
    do {
        arena_reset(arena);
        enum status status = typed_scan_next(&batch->scan, arena);
        if (status != STATUS_OK) return status;
        status = binlog_image_encode(&batch->map, batch->rows.after_columns, batch->scan.values,
                                     arena, &batch->events);
        if (status == STATUS_OK && batch->events.size >= BINLOG_EVENT_BYTES_MAX)
            status = STATUS_TOO_LARGE;
        if (status != STATUS_OK) {
            log_error("cannot copy a row of %s: %s", batch->scan.table->title, status_text(status));
            return status;
        }
    } while (++batch->row_count < MIN(batch->thread->crew->options.chunk_rows, BATCH_ROWS_MAX) &&
             batch->events.size < BATCH_BYTES);
    return STATUS_OK;
}

/* Replaces the rows in batch->events by the next ones. Returns END if they are the last. */
static enum status batch_next(struct batch *batch) {
    batch->events.size = batch->head_size;
    const size_t start = binlog_rows_begin(&batch->writer, &batch->rows);
    const enum status status = batch_fill(batch);
    if (status == STATUS_OK || status == STATUS_END) binlog_event_end(&batch->writer, start);
    return status;
}

/* Returns false. A deadlock has also ended the thread's snapshot. */
static bool batch_fail(struct batch *batch) {
    struct sql_link *source = &batch->scan.link->link;
    if (source->error_number == ER_LOCK_DEADLOCK) sql_link_close(source);
    return false;
}

static enum status batch_send_once(struct batch *batch, struct sql_link *link) {
    enum status status = STATUS_OK;
    for (size_t at = 0; at < batch->events.size && status == STATUS_OK; at += PIECE_BYTES) {
        batch->statement.size = 0;
        buffer_append_text(&batch->statement, "BINLOG '");
        base64_append(slice_part(buffer_slice(&batch->events), at, PIECE_BYTES), &batch->statement);
        buffer_append_byte(&batch->statement, '\'');
        status = sql_link_run(link, buffer_slice(&batch->statement));
    }
    return status;
}

/* Repeats a batch that has certainly not committed, as after a failover. */
static bool batch_send(struct batch *batch) {
    struct sql_link *link = &batch->thread->links[SIDE_HERE].link;
    for (uint32_t attempt = 1; batch_send_once(batch, link) != STATUS_OK; attempt++) {
        if (link->error_number == ER_LOCK_DEADLOCK && attempt < SEND_ATTEMPTS_MAX) continue;
        log_error("cannot copy the rows of %s: %s", batch->scan.table->title, link->error);
        return false;
    }
    return crew_count_rows(batch->thread, batch->row_count);
}

static bool rows_copy(struct batch *batch) {
    for (enum status status = STATUS_OK; status == STATUS_OK;) {
        status = batch_next(batch);
        if (status != STATUS_OK && status != STATUS_END) return false;
        if (batch->row_count > 0 && !batch_send(batch)) return false;
    }
    return true;
}

bool copy_lacks_snapshot(const struct server_table *table) {
    static const char *const engines[] = {"MyISAM", "MEMORY"};
    for (size_t i = 0; i < ARRAY_COUNT(engines); i++)
        if (strcmp(table->engine, engines[i]) == 0) return true;
    return false;
}

bool copy_checksum(struct query_link *link, const struct server_table *table,
                   const char **checksum_out) {
    struct query_result rows = {.column_count = 2};
    const bool is_read =
        !copy_lacks_snapshot(table) || query_fetch(link, &rows, "CHECKSUM TABLE %s", table->title);
    *checksum_out = rows.count > 0 ? rows.cells[1] : "";
    return is_read;
}

/* IMPORT-COPY-3 */
static bool is_unchanged(struct query_link *link, const struct import_table *table) {
    const char *checksum;
    if (!copy_checksum(link, table->listed, &checksum)) return false;
    if (strcmp(checksum, table->checksum) == 0) return true;
    log_error("%s was written during the copy, and %s has no snapshots. Stop those writes, or "
              "convert it to InnoDB.",
              table->listed->title, table->listed->engine);
    return false;
}

static bool table_record(struct crew_thread *thread, const struct import_table *table) {
    return is_unchanged(&thread->links[SIDE_THERE], table) &&
           progress_add_table(&thread->links[SIDE_HERE], table);
}

/* TRUNCATE also resets the AUTO_INCREMENT counter, which may be above all rows. */
bool copy_empty_table(struct query_link *link, const struct import_table *table) {
    const char *title = table->listed->title;
    return query_execute(link, "TRUNCATE TABLE %s", title) &&
           (table->counter == 0 || query_execute(link, "ALTER TABLE %s AUTO_INCREMENT = %llu",
                                                 title, (unsigned long long)table->counter));
}

static bool table_is_wanted(const struct importer *import, const struct import_table *table) {
    return !table->is_copied && !progress_omits(import, OBJECT_TABLE, table->listed->title);
}

/* ---- whole tables in bulk (IMPORT-COPY-4) ---- */

struct bulk {
    struct batch batch;
    enum { BULK_UNREQUESTED, BULK_SENDING, BULK_SENT, BULK_FAILED } state;
};

/* The scan begins only when the server asks for rows, so a refusal costs the source nothing. */
static enum status bulk_read(void *context, struct slice *bytes_out) {
    struct bulk *bulk = context;
    struct batch *batch = &bulk->batch;
    if (bulk->state == BULK_SENT) return STATUS_END;
    const bool is_open = bulk->state == BULK_SENDING || typed_scan_open(&batch->scan);
    const enum status status = is_open ? batch_next(batch) : STATUS_INVALID;
    if ((status != STATUS_OK && status != STATUS_END) ||
        !crew_count_rows(batch->thread, batch->row_count)) {
        bulk->state = BULK_FAILED;
        return STATUS_INVALID;
    }
    bulk->state = status == STATUS_END ? BULK_SENT : BULK_SENDING;
    batch->statement.size = 0;
    if (batch->row_count > 0)
        buffer_append_sized32(&batch->statement, buffer_slice(&batch->events));
    if (status == STATUS_END) buffer_append_sized32(&batch->statement, SLICE_EMPTY);
    *bytes_out = buffer_slice(&batch->statement);
    return STATUS_OK;
}

static bool bulk_copy(struct crew_thread *thread, const struct chunk *chunk, void *context) {
    struct import_table *table = &((struct import_catalog *)context)->tables[chunk->table];
    struct query_link *target = &thread->links[SIDE_HERE];
    struct arena *arena = &thread->arena;
    struct bulk bulk = {.state = BULK_UNREQUESTED};
    batch_open(&bulk.batch, thread, table, chunk);
    const char *call = arena_printf(arena, "CALL mysql.tessera_import_events(%s, %s)",
                                    query_string(arena, table->listed->database),
                                    query_string(arena, table->listed->name));
    const enum status status =
        sql_link_send(&target->link, slice_of_text(call), &(struct sql_source){bulk_read, &bulk});
    if (bulk.state == BULK_FAILED) return batch_fail(&bulk.batch);
    if (status == STATUS_OK) {
        table->is_copied = table_record(thread, table);
        return table->is_copied;
    }
    if (status != STATUS_ABORTED) return query_report(target, call);
    printf("  note: %s is copied in transactions: %s\n", table->listed->title, target->link.error);
    return bulk.state == BULK_UNREQUESTED || copy_empty_table(target, table);
}

static bool large_tables_copy(struct importer *import, struct crew *crew) {
    struct import_catalog *catalog = &import->catalog;
    for (uint32_t i = 0; i < catalog->listing.table_count; i++)
        if (table_is_wanted(import, &catalog->tables[i]) &&
            catalog->tables[i].listed->estimated_rows >= crew->options.chunk_rows)
            crew_add_whole(crew, i);
    const bool is_done = crew->chunk_count == 0 ||
                         crew_run(crew, &(struct crew_work){bulk_copy, catalog, "bulk loading"});
    crew->chunk_count = 0;
    return is_done;
}

/* ---- chunks in transactions ---- */

static bool chunk_copy(struct crew_thread *thread, const struct chunk *chunk, void *context) {
    struct copy *copy = context;
    const struct import_table *table = &copy->catalog->tables[chunk->table];
    struct batch batch;
    batch_open(&batch, thread, table, chunk);
    if (!typed_scan_open(&batch.scan) || !rows_copy(&batch)) return batch_fail(&batch);
    parallel_lock(thread->parallel);
    const bool is_last = --copy->chunks_left[chunk->table] == 0;
    parallel_unlock(thread->parallel);
    return !is_last || table_record(thread, table);
}

bool copy_tables(struct importer *import, struct crew *crew) {
    const struct import_catalog *catalog = &import->catalog;
    struct copy copy = {catalog,
                        arena_array(import->arena, uint32_t, catalog->listing.table_count)};
    /* A bulk load waits for the source in the middle of its upload. */
    if (!crew_execute(crew, SIDE_HERE, "SET foreign_key_checks = 0, net_read_timeout = 86400") ||
        (!import->avoids_bulk && !large_tables_copy(import, crew)))
        return false;
    for (uint32_t i = 0; i < catalog->listing.table_count; i++) {
        const struct import_table *table = &catalog->tables[i];
        const uint32_t before = crew->chunk_count;
        if (!table_is_wanted(import, table)) continue;
        if (table->virtual_indexes != NULL) /* Each chunk would read those indexes in full. */
            crew_add_whole(crew, i);
        else if (!crew_add_ranges(crew, table->listed, i))
            return false;
        copy.chunks_left[i] = crew->chunk_count - before;
    }
    return crew->chunk_count == 0 ||
           crew_run(crew, &(struct crew_work){chunk_copy, &copy, "copying"});
}
