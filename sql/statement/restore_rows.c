/* restore_rows.c: tessera_restore_rows, which inserts the rows of one file of a backup (B2).
 *
 *     client --packets--> rows in the backup's form --values--> virtual table --> INSERT .. SELECT
 *
 * The client sends the stream of backup_rows.c as it would send the file of LOAD DATA LOCAL. The
 * INSERT computes VIRTUAL columns, hidden keys and row ids, and checks privileges, locks and
 * constraints as for any other rows.
 *
 *   (RESTORE-ROWS-1) The bytes are untrusted. Each row is verified against the form that follows
 *       from the target table, and JSON documents are parsed and written again.
 *   (RESTORE-ROWS-2) As in LOAD DATA, the INSERT runs once for each chunk of rows, all in one
 *       transaction, and the server reads all that the client sends before it replies (LOAD-2,
 *       LOAD-3).
 */
#include "cluster/table.h"
#include "row/json/json.h"
#include "sql/catalog/catalog.h"
#include "sql/parse/ast_make.h"
#include "sql/query/transaction.h"
#include "sql/statement/backup.h"

#define CHUNK_ROWS  4096
#define CHUNK_BYTES (4 * MIB)

enum input_state { INPUT_UNREQUESTED, INPUT_OPEN, INPUT_ENDED };

struct restore {
    struct virtual_table base;
    struct session *session;
    /* A copy of the target's definition, because the INSERT may release the dictionary version. */
    struct table_definition *target;
    struct backup_form form;
    enum input_state input;
    /* A copy of the client's last packet, which itself is valid only until the fiber waits. */
    struct buffer packet;
    struct slice piece; /* The unread part of that copy. */
    struct arena row_arena;
    uint32_t chunk_rows;
    uint64_t chunk_bytes, row_count;
};

/* ---- the client's bytes ---- */

/* Makes restore->piece non-empty, or returns END. */
static enum status input_fill(struct restore *restore) {
    struct result_sink *sink = restore->session->frame->sink;
    if (restore->piece.size > 0) return STATUS_OK;
    if (restore->input == INPUT_ENDED) return STATUS_END;
    if (restore->input == INPUT_UNREQUESTED) {
        if (sink->infile_open(sink, SLICE_LITERAL("rows")) != STATUS_OK)
            return diagnostics_error(restore->session->frame->diagnostics,
                                     ER_CLIENT_LOCAL_FILES_DISABLED);
        restore->input = INPUT_OPEN;
    }
    struct slice packet;
    enum status status = sink->infile_read(sink, &packet);
    if (status != STATUS_OK) return status;
    restore->packet.size = 0;
    buffer_append(&restore->packet, packet);
    restore->piece = buffer_slice(&restore->packet);
    if (packet.size > 0) return STATUS_OK;
    restore->input = INPUT_ENDED;
    return STATUS_END;
}

static struct slice input_take_some(struct restore *restore, size_t size) {
    const struct slice some = slice_part(restore->piece, 0, size);
    restore->piece = slice_part(restore->piece, some.size, restore->piece.size);
    return some;
}

/* Copies the next bytes into the row's arena. Returns CORRUPT if there are too few. */
static enum status input_take(struct restore *restore, size_t size, struct slice *bytes_out) {
    if (size > ARENA_CHUNK_BYTES && !arena_has_room(&restore->row_arena, size))
        return diagnostics_over_budget(restore->session->frame->diagnostics);
    uint8_t *bytes = arena_alloc(&restore->row_arena, size);
    for (size_t done = 0; done < size;) {
        enum status status = input_fill(restore);
        if (status != STATUS_OK) return status == STATUS_END ? STATUS_CORRUPT : status;
        const struct slice some = input_take_some(restore, size - done);
        memcpy(bytes + done, some.data, some.size);
        done += some.size;
    }
    *bytes_out = slice_of(bytes, size);
    return STATUS_OK;
}

/* RESTORE-ROWS-2 */
static void input_drain(struct restore *restore) {
    struct waiter *waiter = restore->session->waiter;
    if (restore->input != INPUT_OPEN) return;
    if (waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT)
        waiter_clear_cancel(waiter);
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        restore->piece = SLICE_EMPTY;
        status = input_fill(restore);
    }
    if (status != STATUS_END) restore->session->must_close = 1;
}

/* ---- rows ---- */

/* The members of an ENUM or SET are passed by number, because their names can be ambiguous. */
static bool type_is_numbered(const struct column_type *type) {
    return type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
}

static enum status json_rewrite(struct restore *restore, struct value *value_io) {
    struct json_reading reading = {.waiter = restore->session->waiter, .is_normal = true};
    struct json document;
    enum status status = json_read(value_slice(value_io), &restore->row_arena, &reading, &document);
    if (status == STATUS_FULL) return diagnostics_over_budget(restore->session->frame->diagnostics);
    if (status != STATUS_OK) return status == STATUS_CANCELLED ? status : STATUS_CORRUPT;
    *value_io = json_value(&document, &restore->row_arena);
    return STATUS_OK;
}

/* Returns whether a string has a native form, which the binlog and the clients rely on. */
static bool string_is_native(const struct value *value, struct arena *arena) {
    const uint8_t charset = collation_charset(value->collation)->id;
    struct slice bytes;
    return !charset_is_recoded(charset) ||
           charset_convert(charset, CHARSET_BINARY, value_slice(value), arena, &bytes) == STATUS_OK;
}

static enum status row_take(struct restore *restore, struct value *values) {
    const struct row_layout *layout = restore->form.layout;
    struct slice size, row;
    enum status status = input_take(restore, sizeof(uint32_t), &size);
    if (status != STATUS_OK) return status;
    if (load_le32(size.data) > ROW_BYTES_MAX) return STATUS_CORRUPT;
    status = input_take(restore, load_le32(size.data), &row);
    if (status == STATUS_OK) status = row_verify(layout, row); /* RESTORE-ROWS-1 */
    if (status != STATUS_OK) return status;
    restore->chunk_bytes += row.size;
    row_values(layout, row, &restore->row_arena, values);
    for (uint32_t i = 0; i < layout->column_count && status == STATUS_OK; i++) {
        if (values[i].kind == VALUE_STRING && !string_is_native(&values[i], &restore->row_arena))
            return STATUS_CORRUPT;
        if (values[i].kind == VALUE_JSON) status = json_rewrite(restore, &values[i]);
        if (values[i].kind == VALUE_ENUM || values[i].kind == VALUE_SET)
            values[i] = value_of_uint(values[i].u);
    }
    return status;
}

static enum status restore_next(const struct virtual_table *table, void *session,
                                struct value *values) {
    struct restore *restore = CONTAINER_OF((struct virtual_table *)table, struct restore, base);
    (void)session;
    if (restore->chunk_rows == CHUNK_ROWS || restore->chunk_bytes >= CHUNK_BYTES) return STATUS_END;
    arena_reset(&restore->row_arena);
    enum status status = input_fill(restore);
    if (status != STATUS_OK) return status;
    restore->chunk_rows++;
    restore->row_count++;
    status = row_take(restore, values);
    if (status != STATUS_CORRUPT) return status;
    return diagnostics_error_text(restore->session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                  "Row %llu is damaged, or is not a row of this table",
                                  (unsigned long long)restore->row_count);
}

/* ---- the statement ---- */

static struct table_definition *source_of(const struct restore *restore, struct arena *arena) {
    const uint32_t count = restore->form.layout->column_count;
    struct column_definition *columns = arena_array(arena, struct column_definition, count);
    for (uint32_t i = 0; i < count; i++) {
        const struct column_definition *column =
            &restore->target->columns[restore->form.columns[i]];
        columns[i] = (struct column_definition){.name = column->name, .type = column->type};
        if (!type_is_numbered(&column->type)) continue;
        columns[i].type =
            column_type_bigint(COLUMN_UNSIGNED | (column->type.flags & COLUMN_NOT_NULL));
    }
    struct table_definition *source = arena_new(arena, struct table_definition);
    *source = (struct table_definition){.database = FRAME_DATABASE,
                                        .name = SLICE_LITERAL("rows"),
                                        .columns = columns,
                                        .column_count = (uint16_t)count};
    return source;
}

static const struct ast_statement *insert_of(const struct restore *restore, struct arena *arena) {
    const struct table_definition *source = restore->base.definition;
    const struct ast_name to = {.schema = restore->target->database,
                                .object = restore->target->name};
    const struct ast_name from = {
        .schema = source->database, .object = source->name, .table_id = FRAME_TABLE_ID};
    const uint32_t count = source->column_count;
    struct ast_exprs columns = {.items = arena_array(arena, struct ast_expr *, count),
                                .capacity = count};
    struct ast_exprs values = {.items = arena_array(arena, struct ast_expr *, count),
                               .capacity = count};
    for (uint32_t i = 0; i < count; i++) {
        ast_make_push(&columns, ast_make_column(arena, source->columns[i].name));
        ast_make_push(&values, ast_make_column(arena, source->columns[i].name));
    }
    const struct ast_statement *statement =
        ast_make_insert(arena, &to, &columns, ast_make_select(arena, &values, &from, NULL));
    statement->insert->copies_generated = true;
    return statement;
}

static enum status restore_chunks(struct restore *restore) {
    struct session *session = restore->session;
    /* Values that strict mode refuses, such as zero dates, may be in a table all the same. */
    const struct query query = {.ast = insert_of(restore, session->frame->arena),
                                .parse_mode = session->settings->parse_mode,
                                .is_lenient = 1,
                                .is_own = 1};
    frame_push(session)->table = &restore->base;
    session->frame->loads_backup = true;
    frame_take_arena(session);
    enum status status = STATUS_OK;
    while (status == STATUS_OK && restore->input != INPUT_ENDED) {
        restore->chunk_bytes = restore->chunk_rows = 0;
        status = query_run(session, &query);
        session->frame->answer->info = SLICE_EMPTY;
        arena_reset(session->frame->arena);
    }
    frame_pop(session);
    input_drain(restore);
    return status;
}

enum status restore_rows(struct session *session, const struct table *table) {
    struct arena *arena = session->frame->arena;
    struct restore restore = {
        .session = session, .base.next = restore_next, .packet = buffer_of(arena)};
    struct buffer encoded = buffer_of(arena);
    table_encode(table->definition, &encoded);
    enum status status = table_decode(buffer_slice(&encoded), arena, &restore.target);
    CHECK(status == STATUS_OK); /* The dictionary's definitions have been decoded before. */
    restore.form =
        backup_form_of(restore.target, row_layout_of_table(restore.target, arena), arena);
    restore.base.definition = source_of(&restore, arena);
    arena_open(&restore.row_arena, session_source(session), frame_budget_bytes(session));
    struct transaction_span span;
    status = transaction_span_begin(session, &span);
    if (status == STATUS_OK) status = restore_chunks(&restore);
    status = transaction_span_end(session, &span, status);
    arena_close(&restore.row_arena);
    if (status == STATUS_OK) session->frame->answer->affected_rows = restore.row_count;
    return status;
}
