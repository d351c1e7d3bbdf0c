/* binlog_statements.c: SHOW BINARY LOGS and its relatives, SHOW REPLICAS, and PURGE BINARY LOGS.
 *
 * The stream nodes write a transaction some milliseconds after its commit. Each statement first
 * waits until the binlog has all acknowledged commits, so that a client finds its own there.
 */
#include "row/text/collation.h"
#include "sql/catalog/binlog.h"
#include "sql/catalog/consumer.h"
#include "sql/query/backup_lock.h"
#include "sql/statement/binlog_cursor.h"
#include "sql/statement/show_private.h"

static bool client_open(struct session *session, struct binlog_client *client) {
    return binlog_client_open(client, session_cluster(session), session->waiter);
}

/* Lists the files after all acknowledged commits have reached them. */
static enum status files_list(struct session *session, struct binlog_client *client,
                              struct binlog_boundary *end_out, struct binlog_file_list *files_out) {
    enum status status = binlog_find_end(client, session->frame->arena, end_out);
    if (status == STATUS_OK) status = binlog_client_list(client, session->frame->arena, files_out);
    return status == STATUS_OK ? STATUS_OK : binlog_refused(session, status);
}

/* Returns the number of the listed file with this name, or 0. */
static uint32_t files_find(const struct binlog_file_list *files, const struct binlog_client *client,
                           struct slice name) {
    const uint32_t file = binlog_client_file(client, name);
    return file >= files->items[0].file && file <= files->items[files->count - 1].file ? file : 0;
}

enum status show_binary_log_status(struct session *session) {
    static const struct text_column columns[] = {{"File", COLUMN_VARCHAR, 255},
                                                 {"Position", COLUMN_BIGINT, 0},
                                                 {"Binlog_Do_DB", COLUMN_VARCHAR, 255},
                                                 {"Binlog_Ignore_DB", COLUMN_VARCHAR, 255},
                                                 {"Executed_Gtid_Set", COLUMN_VARCHAR, 1024}};
    struct binlog_status position = {0};
    if (cluster_binlog(session_cluster(session)) != NULL) {
        const enum status status = binlog_position(session, &position);
        if (status != STATUS_OK) return status;
    }
    show_send_columns(session, columns, ARRAY_COUNT(columns));
    if (position.file.size == 0) return STATUS_OK;
    struct buffer executed = buffer_of(session->frame->arena);
    gtid_set_print(&position.executed, &executed);
    const struct value row[] = {
        value_of_system_text(position.file), value_of_uint(position.position),
        value_of_system_text(SLICE_LITERAL("")), value_of_system_text(SLICE_LITERAL("")),
        value_of_system_text(buffer_slice(&executed))};
    return answer_row(session, row, ARRAY_COUNT(row));
}

enum status show_binary_logs(struct session *session) {
    static const struct text_column columns[] = {{"Log_name", COLUMN_VARCHAR, 255},
                                                 {"File_size", COLUMN_BIGINT, 0},
                                                 {"Encrypted", COLUMN_VARCHAR, 3}};
    struct binlog_client client;
    struct binlog_boundary end;
    struct binlog_file_list files = {0};
    if (!client_open(session, &client))
        return diagnostics_error(session->frame->diagnostics, ER_NO_BINARY_LOGGING);
    enum status status = files_list(session, &client, &end, &files);
    if (status != STATUS_OK) return status;
    show_send_columns(session, columns, ARRAY_COUNT(columns));
    for (uint32_t i = 0; i < files.count && status == STATUS_OK; i++) {
        const struct value row[] = {value_of_system_text(binlog_client_name(
                                        &client, files.items[i].file, session->frame->arena)),
                                    value_of_uint(files.items[i].size),
                                    value_of_system_text(SLICE_LITERAL("No"))};
        status = answer_row(session, row, ARRAY_COUNT(row));
    }
    return status;
}

/* ---- SHOW BINLOG EVENTS ---- */

static enum status events_refuse(struct session *session, const char *reason) {
    return diagnostics_error(session->frame->diagnostics, ER_ERROR_WHEN_EXECUTING_COMMAND,
                             "SHOW BINLOG EVENTS", reason);
}

static enum status events_failed(struct session *session, enum status status) {
    if (status == STATUS_NOT_FOUND) return events_refuse(session, "Could not find target log");
    if (status == STATUS_CORRUPT || status == STATUS_OUT_OF_RANGE || status == STATUS_END)
        return events_refuse(session, "Wrong offset or I/O error");
    return binlog_refused(session, status);
}

/* Appends the column Info of the event at the cursor. It stays empty for a very large event. */
static enum status event_describe(struct binlog_cursor *cursor, const struct binlog_header *header,
                                  struct buffer *out) {
    struct binlog_decoder decoder = {.has_checksums = true};
    struct binlog_event event;
    if (header->size > BINLOG_CURSOR_BYTES) return STATUS_OK;
    enum status status = binlog_cursor_fill(cursor, header->size);
    if (status == STATUS_OK)
        status = binlog_decode(&decoder, slice_part(cursor->buffered, 0, header->size), &event);
    if (status == STATUS_OK) binlog_event_describe(&event, out);
    return status;
}

static enum status event_send(struct session *session, struct binlog_cursor *cursor,
                              const struct binlog_header *header) {
    struct arena *arena = session->frame->arena;
    struct buffer info = buffer_of(arena);
    const enum status status = event_describe(cursor, header, &info);
    if (status != STATUS_OK) return events_failed(session, status);
    const struct value row[] = {
        value_of_system_text(binlog_client_name(cursor->client, cursor->at.file, arena)),
        value_of_uint(cursor->at.offset),
        value_of_system_text(slice_of_text(binlog_event_name(header->type))),
        value_of_uint(header->server_id),
        value_of_uint(cursor->at.offset + header->size),
        value_of_string(buffer_slice(&info), COLLATION_DEFAULT)};
    return answer_row(session, row, ARRAY_COUNT(row));
}

static enum status events_send(struct session *session, struct binlog_cursor *cursor,
                               uint64_t end_offset, const struct ast_limit *limit) {
    uint64_t skipped, count;
    enum status status = show_limits(session, limit, &skipped, &count);
    while (status == STATUS_OK && count > 0 && cursor->at.offset < end_offset) {
        struct binlog_header header;
        status = binlog_cursor_peek(cursor, &header);
        if (status != STATUS_OK) return events_failed(session, status);
        if (skipped > 0) {
            skipped--;
        } else {
            /* A file has millions of events, so each is described in an arena of its own. */
            (void)frame_push(session);
            frame_take_arena(session);
            status = event_send(session, cursor, &header);
            frame_pop(session);
            count--;
        }
        binlog_cursor_skip(cursor, header.size);
    }
    return status;
}

void show_event_columns(struct session *session) {
    static const struct text_column columns[] = {
        {"Log_name", COLUMN_VARCHAR, 20},   {"Pos", COLUMN_BIGINT, 0},
        {"Event_type", COLUMN_VARCHAR, 20}, {"Server_id", COLUMN_INT, 0},
        {"End_log_pos", COLUMN_BIGINT, 0},  {"Info", COLUMN_VARCHAR, 20}};
    show_send_columns(session, columns, ARRAY_COUNT(columns));
}

enum status show_binlog_events(struct session *session, const struct ast_show *show) {
    struct binlog_client client;
    struct binlog_boundary end;
    struct binlog_file_list files = {0};
    if (!client_open(session, &client)) {
        show_event_columns(session);
        return STATUS_OK;
    }
    const enum status status = files_list(session, &client, &end, &files);
    if (status != STATUS_OK) return status;
    const uint32_t first = files.items[0].file;
    const uint32_t file = show->word.size == 0 ? first : files_find(&files, &client, show->word);
    if (file == 0 || file - first >= files.count) return events_failed(session, STATUS_NOT_FOUND);
    const uint64_t size = files.items[file - first].size;
    if (show->number > size) return events_failed(session, STATUS_OUT_OF_RANGE);
    struct binlog_cursor cursor;
    binlog_cursor_open(&cursor, &client, session->frame->arena);
    binlog_cursor_seek(
        &cursor, (struct binlog_offset){file, MAX(show->number, (uint64_t)BINLOG_MAGIC_BYTES)});
    cursor.wait_ms = client.patience_ms; /* The other stream node may be a little behind. */
    show_event_columns(session);
    return events_send(session, &cursor, size, &show->limit);
}

/* ---- SHOW REPLICAS ---- */

enum status show_replicas(struct session *session) {
    static const struct text_column columns[] = {{"Server_Id", COLUMN_INT, 0},
                                                 {"Host", COLUMN_VARCHAR, 255},
                                                 {"Port", COLUMN_INT, 0},
                                                 {"Source_Id", COLUMN_INT, 0},
                                                 {"Replica_UUID", COLUMN_VARCHAR, 64}};
    struct slice encoded;
    struct value source_id;
    enum status status = consumers_list(session, &encoded);
    if (status != STATUS_OK) return diagnostics_status(session->frame->diagnostics, status);
    status = binlog_variable_read(session, AST_SCOPE_GLOBAL, VARIABLE_server_id, &source_id);
    if (status != STATUS_OK) return status;
    show_send_columns(session, columns, ARRAY_COUNT(columns));
    struct reader reader = reader_of(encoded);
    while (reader_left(&reader) > 0 && status == STATUS_OK) {
        struct value values[CONSUMER_VALUES];
        for (size_t i = 0; i < CONSUMER_VALUES; i++)
            values[i] = value_decode(&reader, session->frame->arena);
        if (reader.failed) break;
        const struct value row[] = {values[CONSUMER_SERVER_ID], values[CONSUMER_HOST],
                                    values[CONSUMER_PORT], source_id, values[CONSUMER_UUID]};
        status = answer_row(session, row, ARRAY_COUNT(row));
    }
    return status;
}

/* ---- PURGE BINARY LOGS ---- */

/* Evaluates the time after BEFORE in the session's time zone, as UNIX_TIMESTAMP does. */
static enum status purge_time(struct session *session, struct ast_expr *time, uint64_t *s_out) {
    struct ast_expr call = {.kind = AST_EXPR_CALL,
                            .depth = (uint16_t)(time->depth + 1),
                            .source = time->source,
                            .args = &time,
                            .arg_count = 1};
    call.call.name = SLICE_LITERAL("UNIX_TIMESTAMP");
    struct value value;
    const enum status status = query_eval(session, &call, &value);
    if (status != STATUS_OK) return status;
    if (value_is_null(&value) || value_to_uint(&value, s_out) == STATUS_OUT_OF_RANGE)
        return diagnostics_error(session->frame->diagnostics, ER_WRONG_ARGUMENTS,
                                 "PURGE LOGS BEFORE");
    *s_out = MAX(*s_out, UINT64_C(1)); /* 0 would mean that the time does not matter. */
    return STATUS_OK;
}

/* Purges the files that precede `file` and are older than `before_s`. As in MySQL, it keeps the
 * files that a connected consumer has yet to read, because that consumer could never continue. */
static enum status purge_unread(struct session *session, struct binlog_client *client,
                                uint32_t file, uint64_t before_s) {
    struct binlog_file_list files;
    uint32_t file_read;
    enum status status = consumers_oldest_file(session, &file_read);
    if (status != STATUS_OK) return status;
    status = binlog_client_purge(client, MIN(file, file_read), before_s);
    if (status != STATUS_OK || file_read >= file) return status;
    status = binlog_client_list(client, session->frame->arena, &files);
    if (status == STATUS_OK && files.count > 1 && files.items[0].file >= file_read)
        diagnostics_warn(session->frame->diagnostics, CONDITION_WARNING, ER_WARN_PURGE_LOG_IN_USE,
                         arena_text(session->frame->arena,
                                    binlog_client_name(client, file_read, session->frame->arena)));
    return status;
}

enum status purge_run(struct session *session, const struct ast_statement *statement) {
    const struct ast_purge *purge = statement->purge;
    struct binlog_client client;
    struct binlog_boundary end;
    struct binlog_file_list files = {0};
    uint64_t before_s = 0;
    if (backup_lock_is_taken(session))
        return diagnostics_error(session->frame->diagnostics,
                                 ER_CANNOT_PURGE_BINLOG_WITH_BACKUP_LOCK);
    enum status status =
        purge->before == NULL ? STATUS_OK : purge_time(session, purge->before, &before_s);
    if (status != STATUS_OK || !client_open(session, &client)) return status;
    status = files_list(session, &client, &end, &files);
    if (status != STATUS_OK) return status;
    const uint32_t file =
        purge->before == NULL ? files_find(&files, &client, purge->file) : UINT32_MAX;
    status = file == 0 ? STATUS_NOT_FOUND : purge_unread(session, &client, file, before_s);
    if (status == STATUS_NOT_FOUND)
        return diagnostics_error(session->frame->diagnostics, ER_UNKNOWN_TARGET_BINLOG);
    return status == STATUS_OK ? STATUS_OK : binlog_refused(session, status);
}
