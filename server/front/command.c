/* command.c: dispatches a client's MySQL commands to its session, on the connection's fiber.
 *
 * A prepared statement has a record here in addition to the one in its session. The record holds
 * protocol state: the parameter types, which a client sends only once, and the values that arrive
 * in pieces with COM_STMT_SEND_LONG_DATA (long data).
 */
#include <stdio.h>

#include "base/prefetch.h"
#include "row/text/collation.h"
#include "server/front/connection.h"

struct long_data {
    uint8_t *bytes; /* The data, whose memory counts against the connection's limit. */
    size_t size, capacity;
};

/* COM_STMT_SEND_LONG_DATA has no reply, so its errors are saved for the next COM_STMT_EXECUTE. */
enum long_data_fault {
    LONG_DATA_WHOLE,
    LONG_DATA_TOO_LONG,
    LONG_DATA_NO_MEMORY,
    LONG_DATA_NO_PARAMETER,
};

/* The protocol state of a prepared statement. It is allocated in one block, followed by the arrays
 * long_data, binding.types and long_flags. */
struct statement {
    struct chunk_source *source;
    struct parameter_binding binding;
    struct long_data *long_data; /* One entry for each parameter. */
    /* For each parameter, whether its value came by COM_STMT_SEND_LONG_DATA. binding.long_data
     * points here. */
    uint8_t *long_flags;
    size_t long_bytes; /* The bytes that COM_STMT_SEND_LONG_DATA has sent for all parameters. */
    enum long_data_fault fault;
    bool has_long_data; /* COM_STMT_SEND_LONG_DATA has come since the last execution or reset. */
    struct column_type *cursor_types;
    size_t cursor_types_size;
};

static void reply_plain_ok(struct connection *connection) {
    reply_ok(connection->protocol,
             &(struct reply_ok){.status = session_status_flags(connection->session)});
}

static void reply_text_error(struct connection *connection, enum mysql_error error,
                             const char *text) {
    reply_error(connection->protocol, error, slice_of_text(text));
}

static void reply_unsupported(struct connection *connection, const char *what) {
    char message[MYSQL_ERROR_TEXT_MAX];
    reply_error(connection->protocol, ER_NOT_SUPPORTED_YET,
                mysql_error_print(ER_NOT_SUPPORTED_YET, message, sizeof message, what));
}

/* ---- prepared statements ---- */

static void statement_give(const struct statement *statement, void *chunk, size_t size) {
    if (chunk != NULL) statement->source->give(statement->source, chunk, size);
}

static void statement_drop_long_data(struct statement *statement) {
    if (!statement->has_long_data) return;
    statement->has_long_data = false;
    for (uint32_t i = 0; i < statement->binding.count; i++) {
        statement_give(statement, statement->long_data[i].bytes, statement->long_data[i].capacity);
        statement->long_data[i] = (struct long_data){0};
        statement->long_flags[i] = 0;
    }
    statement->long_bytes = 0;
    statement->fault = LONG_DATA_WHOLE;
}

static void statement_lose_long_data(struct statement *statement, enum long_data_fault fault) {
    statement_drop_long_data(statement);
    statement->fault = fault;
    statement->has_long_data = true;
}

static size_t statement_size(uint32_t parameter_count) {
    const struct parameter_binding binding = {0};
    return sizeof(struct statement) +
           parameter_count * (sizeof(struct long_data) + sizeof *binding.types + 1);
}

static void statement_free(struct statement *statement) {
    if (statement == NULL) return;
    statement_drop_long_data(statement);
    statement_give(statement, statement->cursor_types, statement->cursor_types_size);
    statement_give(statement, statement, statement_size(statement->binding.count));
}

void command_forget_statements(struct connection *connection) {
    uint64_t cursor = 0;
    struct statement *statement;
    while ((statement = map_next(&connection->statements, &cursor, NULL)) != NULL)
        statement_free(statement);
    map_close(&connection->statements);
}

static struct statement *statement_new(struct chunk_source *source, uint32_t parameter_count) {
    size_t size = statement_size(parameter_count);
    struct statement *statement = memset(source->take(source, size), 0, size);
    statement->source = source;
    statement->binding.count = parameter_count;
    statement->long_data = (void *)(statement + 1);
    statement->binding.types = (void *)(statement->long_data + parameter_count);
    statement->long_flags = (void *)(statement->binding.types + parameter_count);
    statement->binding.long_data = statement->long_flags;
    return statement;
}

static void reply_description(struct connection *connection,
                              const struct prepared_describe *describe) {
    struct protocol *protocol = connection->protocol;
    uint16_t flags = session_status_flags(connection->session);
    reply_prepared(protocol,
                   &(struct reply_prepared){.statement_id = describe->statement_id,
                                            .column_count = (uint16_t)describe->column_count,
                                            .parameter_count = (uint16_t)describe->parameter_count,
                                            .warning_count = describe->warning_count});
    for (uint32_t i = 0; i < describe->parameter_count; i++) {
        struct reply_column parameter =
            result_definition(connection->session, &describe->parameters[i]);
        if (parameter.type == MYSQL_TYPE_BLOB) parameter.type = MYSQL_TYPE_LONG_BLOB;
        reply_column(protocol, &parameter);
    }
    if (describe->parameter_count > 0) reply_prepared_list_end(protocol, flags);
    for (uint32_t i = 0; i < describe->column_count; i++) {
        struct reply_column column = result_definition(connection->session, &describe->columns[i]);
        reply_column(protocol, &column);
    }
    if (describe->column_count > 0) reply_prepared_list_end(protocol, flags);
}

static void on_prepare(struct connection *connection, struct slice text) {
    struct prepared_describe describe = {0};
    struct result *result = &connection->result;
    if (session_prepare(connection->session, text, &result->sink, &describe) != STATUS_OK) return;
    struct statement *statement =
        statement_new(&connection->meter.source, describe.parameter_count);
    statement_free(map_put(&connection->statements, describe.statement_id, statement));
    reply_description(connection, &describe);
}

static void reply_unknown_statement(struct connection *connection, uint32_t id, const char *who) {
    char message[MYSQL_ERROR_TEXT_MAX], number[16];
    int size = snprintf(number, sizeof number, "%u", id);
    reply_error(
        connection->protocol, ER_UNKNOWN_STMT_HANDLER,
        mysql_error_print(ER_UNKNOWN_STMT_HANDLER, message, sizeof message, size, number, who));
}

static struct value *parameter_values(const struct statement *statement,
                                      const struct parameter_list *list, struct arena *arena) {
    struct value *values = arena_alloc(arena, statement->binding.count * sizeof *values);
    for (uint32_t i = 0; i < statement->binding.count; i++) {
        const struct long_data *data = &statement->long_data[i];
        values[i] = list->items[i].value;
        if (list->items[i].is_long_data)
            values[i] = value_of_string(slice_of(data->bytes, data->size), values[i].collation);
    }
    return values;
}

static const char too_long_text[] =
    "Parameter of prepared statement which is set through mysql_send_long_data() is longer than "
    "'max_allowed_packet' bytes";
static const char wrong_arguments_text[] = "Incorrect arguments to mysqld_stmt_execute";

/* Sends the error that COM_STMT_SEND_LONG_DATA has saved, and returns whether there was one. */
static bool reply_long_data_fault(struct connection *connection, enum long_data_fault fault) {
    switch (fault) {
    case LONG_DATA_WHOLE: return false;
    case LONG_DATA_TOO_LONG: reply_text_error(connection, ER_UNKNOWN_ERROR, too_long_text); break;
    case LONG_DATA_NO_MEMORY:
        session_refuse_for_memory(connection->session, &connection->result.sink);
        break;
    case LONG_DATA_NO_PARAMETER:
        reply_text_error(connection, ER_WRONG_ARGUMENTS, wrong_arguments_text);
        break;
    }
    return true;
}

/* Decodes the parameter values of COM_STMT_EXECUTE, including long data. Returns NULL after it has
 * sent an error. */
static struct value *execute_values(struct connection *connection, struct statement *statement,
                                    const struct client_command *command, struct arena *arena) {
    struct parameter_list list;
    statement->binding.collation = connection->collation_id;
    enum status status =
        protocol_decode_execute(connection->protocol, command, &statement->binding, arena, &list);
    /* This check comes after the decoding, which saves the types for the next execution. */
    if (reply_long_data_fault(connection, statement->fault)) return NULL;
    if (status == STATUS_CORRUPT) {
        reply_text_error(connection, ER_MALFORMED_PACKET, mysql_error_format(ER_MALFORMED_PACKET));
        return NULL;
    }
    if (status != STATUS_OK) {
        reply_text_error(connection, ER_WRONG_ARGUMENTS, wrong_arguments_text);
        return NULL;
    }
    return parameter_values(statement, &list, arena);
}

static void cursor_keep_types(struct statement *statement, const struct result *result) {
    size_t size = result->column_count * sizeof *result->types;
    statement_give(statement, statement->cursor_types, statement->cursor_types_size);
    statement->cursor_types_size = size + 1;
    statement->cursor_types = statement->source->take(statement->source, size + 1);
    if (size > 0) memcpy(statement->cursor_types, result->types, size);
}

void command_prefetch(struct connection *connection, const struct client_command *command) {
    if (command->kind != COMMAND_STMT_EXECUTE) return;
    const uint32_t id = command->execute.statement_id;
    const struct statement *statement = map_find(&connection->statements, id);
    const struct prepared_statement *prepared = session_prepared(connection->session, id);
    if (statement == NULL || prepared == NULL) return;
    prefetch_bytes(statement, sizeof *statement + 2 * PREFETCH_LINE_BYTES);
    session_prefetch_prepared(prepared);
}

static void on_execute(struct connection *connection, struct task *task,
                       const struct client_command *command) {
    uint32_t id = command->execute.statement_id;
    struct result *result = &connection->result;
    struct statement *statement = map_find(&connection->statements, id);
    struct prepared_statement *prepared = session_prepared(connection->session, id);
    if (statement == NULL || prepared == NULL) {
        reply_unknown_statement(connection, id, "mysqld_stmt_execute");
        return;
    }
    session_prefetch_execution(connection->session, prepared);
    struct value *values = execute_values(connection, statement, command, &task->arena);
    if (values == NULL) {
        /* The client's next packet has these values inline, unless it sends them again. */
        statement_drop_long_data(statement);
        return;
    }
    bool has_cursor = (command->execute.flags & CURSOR_READ_ONLY) != 0;
    const bool has_long_data = statement->has_long_data;
    result_begin(result, RESULT_BINARY, &task->arena);
    session_execute(connection->session, prepared, values, has_cursor ? CURSOR_READ : CURSOR_NONE,
                    &result->sink);
    if (!has_cursor && !has_long_data) return;
    /* The execution may have freed the statement, by DEALLOCATE or a reset of the session. */
    statement = map_find(&connection->statements, id);
    if (statement == NULL) return;
    if (has_cursor) cursor_keep_types(statement, result);
    statement_drop_long_data(statement);
}

static void on_fetch(struct connection *connection, struct task *task,
                     const struct client_command *command) {
    uint32_t id = command->fetch.statement_id;
    struct result *result = &connection->result;
    struct statement *statement = map_find(&connection->statements, id);
    struct prepared_statement *prepared = session_prepared(connection->session, id);
    if (statement == NULL || prepared == NULL) {
        reply_unknown_statement(connection, id, "mysqld_stmt_fetch");
        return;
    }
    result_begin(result, RESULT_FETCHED, &task->arena);
    result->types = statement->cursor_types;
    session_fetch(connection->session, prepared, command->fetch.row_count, &result->sink);
}

/* The parameter values that COM_STMT_SEND_LONG_DATA sends for one statement may total this many
 * times max_allowed_packet. */
#define LONG_VALUES_MAX 8

/* Grows a long data buffer to `size` bytes. Returns false if the connection's memory limit does not
 * allow that. */
static bool long_data_reserve(struct statement *statement, struct long_data *data, size_t size) {
    struct chunk_source *source = statement->source;
    if (size <= data->capacity) return true;
    size_t capacity = MAX(data->capacity + data->capacity / 4, size);
    if (!meter_has_room(source, capacity - data->capacity)) return false;
    uint8_t *bytes =
        data->bytes == NULL ? NULL : source->widen(source, data->bytes, data->capacity, capacity);
    if (bytes == NULL) {
        bytes = source->take(source, capacity);
        if (data->size > 0) memcpy(bytes, data->bytes, data->size);
        statement_give(statement, data->bytes, data->capacity);
    }
    data->bytes = bytes;
    data->capacity = capacity;
    return true;
}

static void on_long_data(struct connection *connection, const struct client_command *command) {
    struct statement *statement =
        map_find(&connection->statements, command->long_data.statement_id);
    uint16_t index = command->long_data.parameter_index;
    /* This command never gets a reply, not even an error. */
    if (statement == NULL) return;
    if (index >= statement->binding.count) {
        statement_lose_long_data(statement, LONG_DATA_NO_PARAMETER);
        return;
    }
    statement->has_long_data = true;
    struct long_data *data = &statement->long_data[index];
    struct slice piece = command->long_data.bytes;
    uint64_t bytes_max = session_packet_bytes_max(connection->session);
    if (statement->fault != LONG_DATA_WHOLE) return;
    if (data->size + piece.size > bytes_max ||
        statement->long_bytes + piece.size > LONG_VALUES_MAX * bytes_max) {
        statement_lose_long_data(statement, LONG_DATA_TOO_LONG);
        return;
    }
    if (!long_data_reserve(statement, data, data->size + piece.size)) {
        statement_lose_long_data(statement, LONG_DATA_NO_MEMORY);
        return;
    }
    if (piece.size > 0) memcpy(data->bytes + data->size, piece.data, piece.size);
    data->size += piece.size;
    statement->long_bytes += piece.size;
    statement->long_flags[index] = 1;
}

/* Handles a command whose packet was discarded because the connection had no memory for it. */
static void on_dropped(struct connection *connection, const struct client_command *command) {
    struct statement *statement = map_find(&connection->statements, command->dropped.statement_id);
    if (command->dropped.kind == COMMAND_STMT_SEND_LONG_DATA) {
        if (statement != NULL) statement_lose_long_data(statement, LONG_DATA_NO_MEMORY);
        return;
    }
    if (command->dropped.kind == COMMAND_STMT_EXECUTE && statement != NULL) {
        /* The packet may have had new types, and the old ones would misread the next values. */
        statement->binding.has_types = 0;
        statement_drop_long_data(statement);
    }
    session_refuse_for_memory(connection->session, &connection->result.sink);
}

static void on_statement_reset(struct connection *connection, uint32_t id) {
    struct statement *statement = map_find(&connection->statements, id);
    struct prepared_statement *prepared = session_prepared(connection->session, id);
    if (statement == NULL || prepared == NULL) {
        reply_unknown_statement(connection, id, "mysqld_stmt_reset");
        return;
    }
    statement_drop_long_data(statement);
    session_log_command(connection->session, "Reset stmt", SLICE_EMPTY);
    session_statement_reset(connection->session, prepared);
    reply_plain_ok(connection);
}

static void on_statement_close(struct connection *connection, uint32_t id) {
    session_log_command(connection->session, "Close stmt", SLICE_EMPTY);
    statement_free(map_remove(&connection->statements, id));
    if (session_prepared(connection->session, id) != NULL)
        session_statement_close(connection->session, id);
}

/* ---- other commands ---- */

static void on_init_db(struct connection *connection, struct slice database) {
    struct result *result = &connection->result;
    enum status status = session_use(connection->session, database, &result->sink);
    if (status == STATUS_OK) session_log_command(connection->session, "Init DB", database);
    if (status == STATUS_OK && result->reply_count == 0) reply_plain_ok(connection);
}

static void on_kill(struct connection *connection, uint32_t id) {
    char message[MYSQL_ERROR_TEXT_MAX];
    session_log_command(connection->session, "Kill", SLICE_EMPTY);
    switch ((int)session_kill(connection->session, id, KILL_CONNECTION)) {
    case STATUS_OK: reply_plain_ok(connection); return;
    case STATUS_DENIED:
        reply_error(
            connection->protocol, ER_KILL_DENIED_ERROR,
            mysql_error_print(ER_KILL_DENIED_ERROR, message, sizeof message, (unsigned long)id));
        return;
    }
    reply_error(connection->protocol, ER_NO_SUCH_THREAD,
                mysql_error_print(ER_NO_SUCH_THREAD, message, sizeof message, (unsigned long)id));
}

static void on_statistics(struct connection *connection) {
    session_log_command(connection->session, "Statistics", SLICE_EMPTY);
    const struct front *front = connection->front;
    const struct sql_counters *counters = front->counters;
    uint64_t up_us = clock_wall_us() - counters->started_wall_us;
    reply_statistics(connection->protocol,
                     &(struct server_statistics){.uptime_seconds = up_us / 1000000,
                                                 .questions = counters->questions,
                                                 .slow_queries = counters->slow_queries,
                                                 .opens = counters->opens,
                                                 .flushes = counters->flushes,
                                                 .threads = front->connection_count});
}

static void on_set_option(struct connection *connection, uint16_t option) {
    if (option > 1) {
        reply_text_error(connection, ER_UNKNOWN_COM_ERROR,
                         mysql_error_format(ER_UNKNOWN_COM_ERROR));
        return;
    }
    protocol_set_multi_statements(connection->protocol,
                                  option == 0 ? MULTI_STATEMENTS_ON : MULTI_STATEMENTS_OFF);
    session_set_multi_statements(connection->session, option == 0);
    reply_rows_end(connection->protocol, session_status_flags(connection->session), 0);
}

static void on_ping(struct connection *connection) {
    session_ping(connection->session);
    reply_plain_ok(connection);
}

static void on_reset(struct connection *connection) {
    command_forget_statements(connection);
    session_reset(connection->session);
    reply_plain_ok(connection);
}

/* Executes COM_REFRESH, which mysqladmin sends. Each bit stands for one FLUSH statement. */
static void on_refresh(struct connection *connection, uint8_t bits) {
    static const struct {
        uint8_t bit;
        const char *text;
    } statements[] = {{1, "FLUSH PRIVILEGES"},
                      {2, "FLUSH LOGS"},
                      {4, "FLUSH TABLES"},
                      {8, "FLUSH HOSTS"},
                      {16, "FLUSH STATUS"}};
    struct result *result = &connection->result;
    /* Bit 32 flushes MySQL's thread cache, which Tessera does not have. */
    uint8_t unknown = bits & (uint8_t)~32;
    for (size_t i = 0; i < ARRAY_COUNT(statements); i++) unknown &= (uint8_t)~statements[i].bit;
    if (unknown != 0) {
        reply_unsupported(connection, "COM_REFRESH with this option");
        return;
    }
    /* Hold back the replies of the FLUSH statements, because the client expects one reply for all
     * of them. */
    result->form = RESULT_KEPT;
    for (size_t i = 0; i < ARRAY_COUNT(statements) && result->error_number == 0; i++)
        if (bits & statements[i].bit)
            session_query(connection->session, slice_of_text(statements[i].text), &result->sink);
    if (result->error_number == 0)
        reply_plain_ok(connection);
    else
        reply_error(connection->protocol, (enum mysql_error)result->error_number,
                    result->error_message);
}

static void command_dispatch(struct connection *connection, struct task *task,
                             const struct client_command *command) {
    struct result_sink *sink = &connection->result.sink;
    switch (command->kind) {
    case COMMAND_QUERY: session_query(connection->session, command->query.text, sink); return;
    case COMMAND_INIT_DB: on_init_db(connection, command->text); return;
    case COMMAND_FIELD_LIST:
        session_log_command(connection->session, "Field List", command->field_list.table);
        connection->result.form = RESULT_FIELD_LIST;
        session_field_list(connection->session, command->field_list.table,
                           command->field_list.wildcard, sink);
        return;
    case COMMAND_REFRESH: on_refresh(connection, command->subcommand); return;
    case COMMAND_STATISTICS: on_statistics(connection); return;
    case COMMAND_PROCESS_INFO:
        session_query(connection->session, SLICE_LITERAL("SHOW PROCESSLIST"), sink);
        return;
    case COMMAND_PROCESS_KILL: on_kill(connection, command->connection_id); return;
    case COMMAND_PING: on_ping(connection); return;
    case COMMAND_STMT_PREPARE: on_prepare(connection, command->text); return;
    case COMMAND_STMT_EXECUTE: on_execute(connection, task, command); return;
    case COMMAND_STMT_SEND_LONG_DATA: on_long_data(connection, command); return;
    case COMMAND_STMT_CLOSE: on_statement_close(connection, command->statement_id); return;
    case COMMAND_STMT_RESET: on_statement_reset(connection, command->statement_id); return;
    case COMMAND_STMT_FETCH: on_fetch(connection, task, command); return;
    case COMMAND_REGISTER_REPLICA: binlog_dump_register(connection, command); return;
    case COMMAND_BINLOG_DUMP:
    case COMMAND_BINLOG_DUMP_GTID: binlog_dump_run(connection, command); return;
    case COMMAND_DROPPED: on_dropped(connection, command); return;
    case COMMAND_SET_OPTION: on_set_option(connection, command->option); return;
    case COMMAND_RESET_CONNECTION: on_reset(connection); return;
    case COMMAND_SHUTDOWN: reply_unsupported(connection, "COM_SHUTDOWN"); return;
    case COMMAND_DEBUG: reply_unsupported(connection, "COM_DEBUG"); return;
    case COMMAND_QUIT:
    case COMMAND_CHANGE_USER: break; /* The protocol machine handles these itself. */
    }
    UNREACHABLE();
}

/* ---- pipelined commands ---- */

static bool pipeline_has_input(struct pipeline *pipeline) {
    return protocol_has_input(CONTAINER_OF(pipeline, struct connection, pipeline)->protocol);
}

/* Decodes a later COM_STMT_EXECUTE that needs no cursor and no long data. This saves its parameter
 * types, which does no harm if the command is decoded again in its turn. */
static bool peek_execute(struct connection *connection, struct client_command *command,
                         struct arena *arena, struct pipelined_command *out) {
    struct statement *statement = map_find(&connection->statements, command->execute.statement_id);
    struct parameter_list list;
    out->prepared = session_prepared(connection->session, command->execute.statement_id);
    if (statement == NULL || out->prepared == NULL || statement->has_long_data ||
        (command->execute.flags & ~CURSOR_COUNT_AVAILABLE) != 0)
        return false;
    /* The strings point into the command, and the input may move before the statement runs. */
    command->execute.bytes = arena_copy(arena, command->execute.bytes);
    statement->binding.collation = connection->collation_id;
    if (protocol_decode_execute(connection->protocol, command, &statement->binding, arena, &list) !=
        STATUS_OK)
        return false;
    out->values = parameter_values(statement, &list, arena);
    return true;
}

static bool pipeline_peek(struct pipeline *pipeline, size_t *offset_io, struct arena *arena,
                          struct pipelined_command *command_out) {
    struct connection *connection = CONTAINER_OF(pipeline, struct connection, pipeline);
    struct client_command command;
    *command_out = (struct pipelined_command){0};
    if (!protocol_peek(connection->protocol, offset_io, &command)) return false;
    if (command.kind == COMMAND_STMT_EXECUTE)
        return peek_execute(connection, &command, arena, command_out);
    if (command.kind == COMMAND_QUERY) command_out->text = command.query.text;
    return command.kind == COMMAND_QUERY;
}

static struct value pipeline_find_attribute(struct pipeline *pipeline, struct slice name,
                                            struct arena *arena) {
    struct connection *connection = CONTAINER_OF(pipeline, struct connection, pipeline);
    const struct client_command *command = connection->command;
    struct parameter_binding binding = {.collation = connection->collation_id};
    if (command->kind == COMMAND_QUERY)
        waiter_count(&connection->waiter, command->query.attributes.size);
    if (command->kind == COMMAND_STMT_EXECUTE) {
        waiter_count(&connection->waiter, command->execute.bytes.size);
        const struct statement *statement =
            map_find(&connection->statements, command->execute.statement_id);
        if (statement == NULL) return value_null();
        binding = statement->binding;
    }
    return protocol_find_attribute(connection->protocol, command, &binding, name, arena);
}

/* ---- any command ---- */

/* Waits until the client has read its pending replies. A client may send commands without reading,
 * and the replies then fill the connection's memory. Returns false if the client does not read in
 * time. */
static bool command_await_reader(struct connection *connection) {
    if (connection->waiter.cancel == CANCEL_QUERY) waiter_clear_cancel(&connection->waiter);
    return connection_drain(connection) == STATUS_OK;
}

void command_execute(struct connection *connection, struct task *task,
                     const struct client_command *command) {
    struct front *front = connection->front;
    front->counters->threads_running++;
    connection->pipeline =
        (struct pipeline){pipeline_has_input, pipeline_peek, pipeline_find_attribute};
    connection->command = command;
    session_set_pipeline(connection->session, &connection->pipeline);
    bool is_queued = session_has_queued(connection->session);
    bool is_binary = is_queued && command->kind == COMMAND_STMT_EXECUTE;
    result_begin(&connection->result, is_binary ? RESULT_BINARY : RESULT_TEXT, &task->arena);
    if (is_queued)
        session_run_queued(connection->session, &connection->result.sink);
    else
        command_dispatch(connection, task, command);
    front->counters->threads_running--;
    if (session_must_close(connection->session) ||
        (connection->meter.is_exhausted && !command_await_reader(connection)))
        protocol_end(connection->protocol, ER_NONE, SLICE_EMPTY);
    else
        protocol_command_done(connection->protocol);
}
