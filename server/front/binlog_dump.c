/* binlog_dump.c: the commands with which a replica registers and reads the binlog.
 *
 * The session produces the events (sql/statement/binlog_dump.c), and this file puts each into a
 * packet. An event may be as large as 1 GiB, but the connection buffers at most one piece of 16 MiB
 * of it, and otherwise 64 KB. A consumer that does not read thus only suspends its own fiber.
 */
#include "server/front/connection.h"

struct dump_output {
    struct event_sink sink;
    struct connection *connection;
    bool is_inside_event; /* A part of the unfinished event may have reached the client. */
    /* The connection's result sink, with `error` replaced. */
    struct result_sink last_reply;
};

static struct dump_output *output_of(struct event_sink *sink) {
    return CONTAINER_OF(sink, struct dump_output, sink);
}

static enum status output_drain(struct dump_output *output) {
    struct connection *connection = output->connection;
    if (connection->front->is_draining) return STATUS_CANCELLED;
    if (protocol_unsent_size(connection->protocol) <= PROTOCOL_FLUSH_BYTES) return STATUS_OK;
    return connection_drain(connection);
}

static void output_begin(struct event_sink *sink) {
    reply_event_begin(output_of(sink)->connection->protocol);
}

static enum status output_append(struct event_sink *sink, struct slice bytes) {
    struct dump_output *output = output_of(sink);
    if (!reply_event_bytes(output->connection->protocol, bytes)) return STATUS_OK;
    output->is_inside_event = true;
    return output_drain(output);
}

static enum status output_end(struct event_sink *sink) {
    struct dump_output *output = output_of(sink);
    reply_event_end(output->connection->protocol);
    output->is_inside_event = false;
    return output_drain(output);
}

static enum status output_flush(struct event_sink *sink) {
    struct connection *connection = output_of(sink)->connection;
    connection_flush(connection);
    return connection->front->is_draining || waiter_must_stop(&connection->waiter)
               ? STATUS_CANCELLED
               : STATUS_OK;
}

static void output_on_end(struct result_sink *sink, const struct result_ok *ok) {
    struct dump_output *output = CONTAINER_OF(sink, struct dump_output, last_reply);
    struct connection *connection = output->connection;
    reply_rows_end(connection->protocol, ok->status, 0);
    /* The connection closes next, and would give a slow reader too little time. */
    if (connection_drain(connection) == STATUS_OK) connection_flush(connection);
}

/* Reports the error that has ended the dump. After KILL the connection only closes, as in MySQL.
 * Inside an event, the client would take an error packet for a part of that event. */
static void output_on_error(struct result_sink *sink, uint16_t number, const char *sqlstate,
                            struct slice message) {
    struct dump_output *output = CONTAINER_OF(sink, struct dump_output, last_reply);
    if (output->is_inside_event || number == ER_QUERY_INTERRUPTED) return;
    reply_error_state(output->connection->protocol, number, sqlstate, message);
}

void binlog_dump_run(struct connection *connection, const struct client_command *command) {
    struct dump_output output = {
        .sink = {.begin = output_begin,
                 .append = output_append,
                 .end = output_end,
                 .flush = output_flush},
        .connection = connection,
        .last_reply = {.ok = output_on_end, .error = output_on_error},
    };
    const struct dump_request request = {
        .start = command->kind == COMMAND_BINLOG_DUMP ? DUMP_FROM_POSITION : DUMP_FROM_GTID_SET,
        .flags = command->dump.flags,
        .server_id = command->dump.server_id,
        .file = command->dump.file,
        .position = command->dump.position,
        .gtid_set = command->dump.gtid_set,
    };
    session_dump_binlog(connection->session, &request, &output.sink, &output.last_reply);
}

void binlog_dump_register(struct connection *connection, const struct client_command *command) {
    const struct replica_report report = {.server_id = command->replica.server_id,
                                          .host = command->replica.host,
                                          .port = command->replica.port};
    session_register_replica(connection->session, &report, &connection->result.sink);
}
