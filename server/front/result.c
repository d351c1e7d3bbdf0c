/* result.c: encodes the columns, rows and errors of a statement as MySQL packets.
 *
 *   (RESULT-1) The packet that ends the column definitions is delayed until the first row or the
 *       end of the result. Only then is it known whether a cursor was opened, which that packet has
 *       to report.
 *   (RESULT-2) When more than 64 KB are buffered, the fiber sends them, and is suspended until the
 *       client reads (connection_drain). This is the backpressure on a statement.
 *   (RESULT-3) A row that is longer than one packet is sent in parts, and no other packet may come
 *       between them. So KILL QUERY takes effect only after the row, and a failure to send closes
 *       the connection.
 */
#include "server/front/result.h"

#include "row/text/collation.h"
#include "server/front/connection.h"

static struct result *result_of(struct result_sink *sink) {
    return CONTAINER_OF(sink, struct result, sink);
}

static bool is_text(const struct column_type *type) {
    return column_kind_is_text(type->kind) || type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
}

static uint16_t definition_flags(const struct result_column *column) {
    const struct column_type *type = &column->type;
    unsigned flags = column->flags;
    if (!column_type_is_nullable(type)) flags |= DEFINITION_NOT_NULL;
    if (column_type_is_unsigned(type)) flags |= DEFINITION_UNSIGNED;
    if (type->flags & COLUMN_ZEROFILL) flags |= DEFINITION_ZEROFILL;
    if (type->kind == COLUMN_BIT || type->kind == COLUMN_YEAR) flags |= DEFINITION_UNSIGNED;
    if (column->is_computed) return (uint16_t)(is_text(type) ? flags : flags | DEFINITION_BINARY);
    if (column_kind_is_blob(type->kind) || type->kind == COLUMN_JSON) flags |= DEFINITION_BLOB;
    if (type->kind == COLUMN_ENUM) flags |= DEFINITION_ENUM;
    if (type->kind == COLUMN_SET) flags |= DEFINITION_SET;
    if (type->kind == COLUMN_YEAR) flags |= DEFINITION_ZEROFILL;
    if (type->kind == COLUMN_JSON ||
        (column_kind_is_temporal(type->kind) && type->kind != COLUMN_YEAR) ||
        (column_kind_is_string(type->kind) && !column_kind_is_text(type->kind)))
        flags |= DEFINITION_BINARY;
    return (uint16_t)flags;
}

static enum mysql_type definition_type(const struct session *session,
                                       const struct result_column *column) {
    const struct column_type *type = &column->type;
    if (column_type_is_vector(type) && session_knows_vectors(session)) return MYSQL_TYPE_VECTOR;
    const enum mysql_type code = column_type_mysql(type);
    if (code != MYSQL_TYPE_BLOB || !column->is_computed) return code;
    /* All sizes of BLOB and TEXT have one code in a table, but not in an expression. */
    if (type->kind == COLUMN_LONGTEXT || type->kind == COLUMN_LONGBLOB) return MYSQL_TYPE_LONG_BLOB;
    const bool is_medium = type->kind == COLUMN_MEDIUMTEXT || type->kind == COLUMN_MEDIUMBLOB;
    return is_medium ? MYSQL_TYPE_MEDIUM_BLOB : code;
}

/* Returns the greatest size of a value in bytes, when it is sent in the type's collation. */
static uint32_t definition_length(const struct result_column *column) {
    const struct column_type *type = &column->type;
    if (column->length > 0) return column->length;
    const bool is_document = column->is_computed && type->kind == COLUMN_JSON;
    const uint32_t bytes_per_char =
        is_text(type) || is_document ? collation_charset(type->collation)->bytes_per_char_max : 1;
    if (is_document) return UINT32_MAX / 4 * bytes_per_char;
    return column_type_display_length(type, bytes_per_char);
}

struct reply_column result_definition(const struct session *session,
                                      const struct result_column *column) {
    const struct column_type *type = &column->type;
    const bool has_collation = is_text(type) || (column->is_computed && type->kind == COLUMN_JSON);
    const bool is_string =
        has_collation || (column_kind_is_string(type->kind) && !column_type_is_spatial(type));
    return (struct reply_column){
        .schema = column->schema,
        .table = column->table,
        .table_original = column->original_table,
        .name = column->name,
        .name_original = column->original_name,
        .length = definition_length(column),
        .collation_id = has_collation ? collation_mysql_id(type->collation) : COLLATION_BINARY,
        .flags = definition_flags(column),
        .type = (uint8_t)definition_type(session, column),
        .decimals = column->is_computed && is_string ? SCALE_NOT_FIXED : column_type_decimals(type),
    };
}

static void result_on_columns(struct result_sink *sink, const struct result_column *columns,
                              uint32_t count) {
    struct result *result = result_of(sink);
    struct protocol *protocol = result->connection->protocol;
    /* A procedure may send any number of result sets, so the array is reused if it is large enough.
     */
    if (count > result->type_capacity) {
        result->type_capacity = MAX(count, 2 * result->type_capacity);
        result->types = arena_alloc(result->arena, result->type_capacity * sizeof *result->types);
    }
    result->column_count = count;
    for (uint32_t i = 0; i < count; i++) result->types[i] = columns[i].type;
    if (result->form == RESULT_FETCHED || result->form == RESULT_KEPT) return;
    if (result->form != RESULT_FIELD_LIST) {
        reply_columns_begin(protocol, count);
        result->has_open_columns = true;
    }
    for (uint32_t i = 0; i < count; i++) {
        struct reply_column definition =
            result_definition(result->connection->session, &columns[i]);
        if (result->form == RESULT_FIELD_LIST)
            reply_field(protocol, &definition, SLICE_EMPTY);
        else
            reply_column(protocol, &definition);
    }
}

static uint16_t result_flags(const struct result *result) {
    const struct session *session = result->connection->session;
    return session == NULL ? SERVER_AUTOCOMMIT : session_status_flags(session);
}

/* Writes the packet that ends the column definitions, if it is still due. It is delayed because it
 * has to report whether a cursor was opened (RESULT-1). */
static void result_end_columns(struct result *result) {
    if (!result->has_open_columns) return;
    reply_columns_end(result->connection->protocol, result_flags(result), 0);
    result->has_open_columns = false;
}

static bool is_killed(const struct waiter *waiter) {
    return waiter->cancel == CANCEL_QUERY || waiter->cancel == CANCEL_TIMEOUT;
}

/* Sends the buffered part of a long row. A KILL QUERY or statement timeout is postponed meanwhile,
 * because an error packet cannot be sent in the middle of a row (RESULT-3). */
static enum status send_part(struct connection *connection) {
    struct waiter *waiter = &connection->waiter;
    enum cancel_cause killed = CANCEL_NOT;
    enum status status;
    do {
        if (is_killed(waiter)) {
            killed = waiter->cancel;
            waiter_clear_cancel(waiter);
        }
        status = connection_drain(connection);
    } while (status != STATUS_OK && is_killed(waiter));
    if (killed != CANCEL_NOT && waiter->cancel == CANCEL_NOT) waiter_cancel(waiter, killed);
    if (status != STATUS_OK) protocol_end(connection->protocol, ER_NONE, SLICE_EMPTY);
    return status;
}

static enum status result_on_row(struct result_sink *sink, const struct value *values,
                                 uint32_t count) {
    struct result *result = result_of(sink);
    struct protocol *protocol = result->connection->protocol;
    if (result->form == RESULT_KEPT || result->form == RESULT_FIELD_LIST) return STATUS_OK;
    result_end_columns(result);
    enum row_format format = result->form == RESULT_TEXT ? ROW_TEXT : ROW_BINARY;
    while (reply_row(protocol, format, result->types, values, count) == STATUS_BUSY) {
        enum status status = send_part(result->connection);
        if (status != STATUS_OK) return status;
    }
    if (protocol_unsent_size(protocol) <= PROTOCOL_FLUSH_BYTES) return STATUS_OK;
    return connection_drain(result->connection); /* Wait for a slow client (RESULT-2). */
}

static const struct session_change *
changes_of(const struct result *result, const struct session_track *track_list, uint32_t count) {
    if (count == 0) return NULL;
    struct session_change *changes = arena_array(result->arena, struct session_change, count);
    for (uint32_t i = 0; i < count; i++)
        changes[i] = (struct session_change){(enum session_change_kind)track_list[i].kind,
                                             track_list[i].name, track_list[i].value};
    return changes;
}

static void result_on_end(struct result_sink *sink, const struct result_end *end) {
    struct result *result = result_of(sink);
    struct protocol *protocol = result->connection->protocol;
    result->reply_count++;
    if (result->form == RESULT_KEPT) return;
    if (result->has_open_columns && (end->status & RESULT_CURSOR_EXISTS)) {
        reply_columns_end(protocol, end->status, end->warning_count);
        result->has_open_columns = false;
        return;
    }
    result_end_columns(result);
    const struct arena_mark mark = arena_mark(result->arena);
    reply_rows_end_tracked(
        protocol, &(struct reply_ok){.status = end->status,
                                     .warning_count = end->warning_count,
                                     .changes = changes_of(result, end->tracks, end->track_count),
                                     .change_count = end->track_count});
    arena_release(result->arena, &mark);
}

static void result_on_ok(struct result_sink *sink, const struct result_ok *ok) {
    struct result *result = result_of(sink);
    result->reply_count++;
    if (result->form == RESULT_KEPT) return;
    const struct session_change *changes = changes_of(result, ok->tracks, ok->track_count);
    reply_ok(result->connection->protocol, &(struct reply_ok){.affected_rows = ok->affected_rows,
                                                              .last_insert_id = ok->last_insert_id,
                                                              .status = ok->status,
                                                              .warning_count = ok->warning_count,
                                                              .info = ok->info,
                                                              .changes = changes,
                                                              .change_count = ok->track_count});
}

static void result_on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                            struct slice message) {
    struct result *result = result_of(sink);
    const struct session *session = result->connection->session;
    result->reply_count++;
    result_end_columns(result);
    if (result->form == RESULT_KEPT) {
        result->error_number = number;
        result->error_message = arena_copy(result->arena, message);
        return;
    }
    if (session != NULL && session_is_in_doubt(session)) return;
    reply_error_state(result->connection->protocol, number, sqlstate, message);
}

static enum status result_infile_open(struct result_sink *sink, struct slice file_name) {
    struct result *result = result_of(sink);
    struct protocol *protocol = result->connection->protocol;
    if (result->form != RESULT_TEXT || !(protocol_capabilities(protocol) & CAPABILITY_LOCAL_FILES))
        return STATUS_UNSUPPORTED;
    reply_infile_request(protocol, file_name);
    connection_flush(result->connection);
    return STATUS_OK;
}

static enum status result_infile_read(struct result_sink *sink, struct slice *piece_out) {
    struct connection *connection = result_of(sink)->connection;
    for (;;) {
        struct protocol_effect effect;
        protocol_next(connection->protocol, &effect);
        if (effect.kind == PROTOCOL_INFILE_DATA) {
            *piece_out = effect.infile;
            return STATUS_OK;
        }
        if (effect.kind != PROTOCOL_NOTHING) {
            /* Any request other than file data means that the connection is closing. Save it, to be
             * handled after the command. */
            connection->effect = effect;
            return STATUS_CANCELLED;
        }
        if (connection_await(connection) != STATUS_OK) return STATUS_CANCELLED;
    }
}

void result_open(struct result *result, struct connection *connection) {
    *result = (struct result){
        .connection = connection,
        .sink = {.columns = result_on_columns,
                 .row = result_on_row,
                 .end = result_on_end,
                 .ok = result_on_ok,
                 .error = result_on_error,
                 .infile_open = result_infile_open,
                 .infile_read = result_infile_read},
    };
}

void result_begin(struct result *result, enum result_form form, struct arena *arena) {
    result->form = form;
    result->arena = arena;
    result->types = NULL;
    result->column_count = result->type_capacity = 0;
    result->has_open_columns = false;
    result->reply_count = 0;
    result->error_number = 0;
}
