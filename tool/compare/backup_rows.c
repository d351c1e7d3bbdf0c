/* backup_rows.c: reads typed rows from a backup's files, the cluster's snapshot and its binlog. */
#include <inttypes.h>

#include "binlog/format/rows.h"
#include "io/log.h"
#include "row/type/convert.h"
#include "tool/compare/backup_private.h"

/* ---- stored rows ---- */

/* Cuts the stream of tessera_backup_rows, which is also that of a file, into rows. */
struct row_stream {
    struct backup_reader *reader;
    enum side side;
    const struct row_layout *layout;
    struct value *values;
    struct buffer pending;
};

static struct row_stream stream_of(struct backup_reader *reader, enum side side) {
    struct arena *arena = &reader->job.arena;
    const struct table_definition *table = reader->table->pair->tables[side];
    return (struct row_stream){reader, side, row_layout_of_table(table, arena),
                               arena_array(arena, struct value, table->column_count),
                               buffer_of(arena)};
}

static enum status report_damage(const struct backup_reader *reader, const char *place) {
    log_error("rows of %s are damaged in %s", reader->table->pair->title, place);
    return STATUS_INVALID;
}

static enum status stream_add(struct row_stream *stream, struct slice bytes, const char *place) {
    buffer_append(&stream->pending, bytes);
    struct slice rest = buffer_slice(&stream->pending);
    for (;;) {
        struct reader rows = reader_of(rest);
        const struct slice row = reader_slice32(&rows);
        if (rows.failed) break;
        if (row_verify(stream->layout, row) != STATUS_OK)
            return report_damage(stream->reader, place);
        row_values(stream->layout, row, &stream->reader->row_arena, stream->values);
        tally_add(&stream->reader->tally, stream->side, stream->values, 1);
        rest = reader_take(&rows, reader_left(&rows));
    }
    if (rest.size > 0 && rest.size < stream->pending.size)
        memmove(stream->pending.data, rest.data, rest.size);
    stream->pending.size = rest.size;
    return STATUS_OK;
}

static enum status stream_add_file(struct row_stream *stream, const struct backup_file *file) {
    struct job *job = &stream->reader->job;
    const struct object_name name =
        backup_file_name(stream->reader->comparison->sides[SIDE_THERE].id, file);
    struct archive_reader *object;
    struct slice bytes;
    enum status status = archive_reader_open(job->archive, name.text, &object), added = STATUS_OK;
    if (status != STATUS_OK) return job_report_store(job);
    while (added == STATUS_OK && (status = archive_read(object, &bytes)) == STATUS_OK)
        added = stream_add(stream, bytes, name.text);
    const bool is_whole =
        summaries_match(archive_reader_summary(object), file->summary) && stream->pending.size == 0;
    archive_reader_close(object);
    if (added != STATUS_OK) return added;
    if (status != STATUS_END) return job_report_store(job);
    return is_whole ? STATUS_OK : report_damage(stream->reader, name.text);
}

enum status backup_rows_read_files(struct backup_reader *reader) {
    const struct manifest *manifest = &reader->comparison->sides[SIDE_THERE].manifest;
    struct row_stream stream = stream_of(reader, SIDE_THERE);
    enum status status = STATUS_OK;
    for (uint32_t i = 0; i < manifest->file_count && status == STATUS_OK; i++)
        if (manifest->files[i].table == reader->table->places[SIDE_THERE])
            status = stream_add_file(&stream, &manifest->files[i]);
    return status;
}

struct slice backup_renewal_of(const struct backup_comparison *comparison, struct arena *arena) {
    const struct manifest *manifest = &comparison->sides[SIDE_HERE].manifest;
    return slice_of_text(
        arena_printf(arena, "CALL mysql.tessera_backup_renew(%" PRIu64 ", %" PRIu64 ", %d)",
                     manifest->cluster_id, manifest->snapshot, SNAPSHOT_LEASE_S));
}

enum status backup_rows_read_cluster(struct backup_reader *reader) {
    enum { AT_BYTES = 0, AT_CURSOR = 3, FIELD_COUNT };
    const struct stored_backup *here = &reader->comparison->sides[SIDE_HERE];
    struct job *job = &reader->job;
    struct row_stream stream = stream_of(reader, SIDE_HERE);
    struct buffer call = buffer_of(&job->arena), cursor = buffer_of(&job->arena);
    const struct slice renewal = backup_renewal_of(reader->comparison, &job->arena);
    do {
        struct slice fields[FIELD_COUNT];
        call.size = 0;
        buffer_printf(
            &call, "CALL mysql.tessera_backup_rows(%" PRIu64 ", %" PRIu64 ", %" PRIu64 ", '', ",
            here->manifest.cluster_id, here->manifest.snapshot,
            definitions_table(&here->definitions, reader->table->places[SIDE_HERE])->number);
        sql_put_bytes(&call, buffer_slice(&cursor));
        buffer_printf(&call, ", %" PRIu64 ")", (uint64_t)BACKUP_FILE_BYTES_DEFAULT);
        cursor.size = 0;
        enum status status = job_connect(job);
        if (status == STATUS_OK) status = sql_link_run(&job->link, renewal);
        if (status == STATUS_OK) status = sql_link_query(&job->link, buffer_slice(&call));
        while (status == STATUS_OK &&
               (status = sql_link_next(&job->link, fields, FIELD_COUNT)) == STATUS_OK) {
            buffer_append(&cursor, fields[AT_CURSOR]);
            status = stream_add(&stream, fields[AT_BYTES], "this cluster");
        }
        if (status != STATUS_END) return status;
    } while (cursor.size > 0);
    return STATUS_OK;
}

/* ---- the binlog ---- */

struct mapped_table {
    struct binlog_table map;
    struct backup_table *table;
};

struct changes {
    struct backup_reader *reader;
    uint64_t left_count; /* The transactions of the snapshot that have not begun yet. */
    struct arena arena;  /* Holds the table maps of one transaction, and one row. */
    struct map tables;
};

static enum status on_table_map(struct changes *changes, const struct binlog_event *event) {
    const struct backup_reader *reader = changes->reader;
    struct arena *arena = &changes->arena;
    struct mapped_table *mapped = arena_new(arena, struct mapped_table);
    const enum status status =
        binlog_table_decode(arena_copy(arena, event->body), arena, &mapped->map);
    if (status != STATUS_OK) return status;
    const char *title = query_full_name(arena, arena_text(arena, mapped->map.database),
                                        arena_text(arena, mapped->map.name));
    mapped->table = slice_map_find(&reader->comparison->tables_by_title, slice_of_text(title));
    if (reader->table != NULL && reader->table != mapped->table) mapped->table = NULL;
    map_put(&changes->tables, event->table_id + 1, mapped);
    return STATUS_OK;
}

/* Columns are matched by name, because the table may have gained some since the backup. */
static void image_apply(struct changes *changes, const struct mapped_table *mapped,
                        const struct binlog_cell *cells, int count) {
    struct backup_table *table = mapped->table;
    const struct table_definition *definition = table->pair->tables[SIDE_THERE];
    struct value *values = arena_array(&changes->arena, struct value, definition->column_count);
    for (uint32_t i = 0; i < mapped->map.column_count; i++) {
        const struct slice name = mapped->map.columns[i].name;
        const bool is_in_place =
            i < definition->column_count && slice_equal(definition->columns[i].name, name);
        const int32_t column = is_in_place ? (int32_t)i : table_find_column(definition, name);
        if (column < 0 || cells[i].kind != BINLOG_CELL_VALUE) continue;
        const struct column_type *type = &definition->columns[column].type;
        values[column] = cells[i].value;
        if (type->member_count > 0 && !value_is_null(&values[column]))
            values[column].kind = (uint8_t)column_type_value_kind(type);
        else if (type->kind == COLUMN_BINARY) /* An image lacks the padding. */
            (void)!value_convert(&cells[i].value, type, NULL, &changes->arena, &values[column]);
    }
    if (changes->reader->table != NULL) {
        tally_add(&changes->reader->tally, SIDE_THERE, values, count);
        return;
    }
    table->change_sum +=
        table_pair_hash(table->pair, SIDE_THERE, values, &changes->arena) * (uint64_t)count;
    table->is_written = true;
}

static enum status on_rows(struct changes *changes, struct binlog_rows rows) {
    const struct mapped_table *mapped = map_find(&changes->tables, rows.table_id + 1);
    const struct arena_mark mark = arena_mark(&changes->arena);
    struct binlog_row row;
    enum status status;
    if (mapped == NULL || mapped->table == NULL) return STATUS_OK;
    while ((status = binlog_rows_next(&rows, &mapped->map, &changes->arena, &row)) == STATUS_OK) {
        if (row.before != NULL) image_apply(changes, mapped, row.before, -1);
        if (row.after != NULL) image_apply(changes, mapped, row.after, 1);
        if (changes->reader->table == NULL) changes->reader->comparison->change_count++;
        arena_release(&changes->arena, &mark);
    }
    return status == STATUS_END ? STATUS_OK : status;
}

/* Returns END at the first transaction after the snapshot. */
static enum status on_event(struct changes *changes, const struct binlog_event *event) {
    const uint8_t type = event->header.type;
    if (type == BINLOG_TABLE_MAP) return on_table_map(changes, event);
    if (binlog_is_rows(type)) return on_rows(changes, event->rows);
    if (type == BINLOG_QUERY && changes->reader->table == NULL &&
        !slice_is_word(event->query.text, "BEGIN") && !slice_is_word(event->query.text, "COMMIT"))
        changes->reader->comparison->ddl_count++;
    if (!binlog_is_gtid(type)) return STATUS_OK;
    map_close(&changes->tables);
    arena_reset(&changes->arena);
    return changes->left_count-- > 0 ? STATUS_OK : STATUS_END;
}

static enum status changes_read(struct changes *changes) {
    const struct stored_backup *sides = changes->reader->comparison->sides;
    struct job *job = &changes->reader->job;
    struct binlog_decoder decoder = {.has_checksums = true};
    const struct manifest *from = &sides[SIDE_THERE].manifest;
    changes->left_count = sides[SIDE_HERE].manifest.binlog_count - from->binlog_count;
    enum status status =
        sql_link_dump(&job->link, arena_text(&job->arena, from->binlog_uuid), from->binlog_count);
    while (status == STATUS_OK) {
        struct binlog_event event;
        struct slice bytes;
        status = sql_link_dump_next(&job->link, &bytes);
        if (status == STATUS_OK) status = binlog_decode(&decoder, bytes, &event);
        if (status == STATUS_OK) status = on_event(changes, &event);
    }
    return status;
}

enum status backup_rows_read_changes(struct backup_reader *reader) {
    struct changes changes = {.reader = reader};
    arena_open(&changes.arena, &reader->job.heap.source, 0);
    map_open(&changes.tables, &reader->job.heap.source);
    const enum status status = changes_read(&changes);
    map_close(&changes.tables);
    arena_close(&changes.arena);
    sql_link_close(&reader->job.link);
    if (status == STATUS_END) return STATUS_OK;
    if (status == STATUS_ABORTED || status == STATUS_UNAVAILABLE) return status;
    log_error("cannot decode the binlog: %s", status_text(status));
    return STATUS_INVALID;
}
