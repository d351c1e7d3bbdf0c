/* command.c: decoding of the client's command packets.
 *
 * The first byte of a packet identifies the command. The decoded fields point into the packet. The
 * values of COM_STMT_EXECUTE can be decoded only with the prepared statement at hand, so they stay
 * encoded here, and parameter.c reads them later.
 *
 * Commands that MySQL 8.4 refuses, such as COM_SLEEP and COM_CREATE_DB, count as unknown.
 */
#include "protocol/mysql/connection.h"

/* MySQL uses the names in commands as C strings, and some clients send the terminating NUL. */
static struct slice read_name(struct reader *reader, size_t size) {
    struct reader name = reader_of(reader_take(reader, size));
    return reader_text(&name);
}

static void read_query(const struct protocol *protocol, struct reader *reader,
                       struct command_query *query) {
    query->attributes = SLICE_EMPTY;
    if (protocol_has(protocol, CAPABILITY_QUERY_ATTRIBUTES)) {
        struct reader start = *reader;
        uint64_t count = reader_lenenc(reader);
        uint64_t set_count = reader_lenenc(reader);
        if (set_count != 1 || count > STATEMENT_PARAMETERS_MAX) reader_fail(reader);
        parameters_skip(reader, count);
        if (reader->failed) return;
        query->attributes = reader_take(&start, reader_left(&start) - reader_left(reader));
    }
    query->text = reader_take(reader, reader_left(reader));
}

static void read_execute(struct reader *reader, struct client_command *command) {
    command->execute.statement_id = reader_u32(reader);
    command->execute.flags = reader_u8(reader);
    (void)reader_u32(reader); /* Skip the iteration count, which is always 1. */
    command->execute.bytes = reader_take(reader, reader_left(reader));
}

static void read_field_list(struct reader *reader, struct client_command *command) {
    command->field_list.table = reader_text_nul(reader);
    command->field_list.wildcard = read_name(reader, reader_left(reader));
}

static void read_long_data(struct reader *reader, struct client_command *command) {
    command->long_data.statement_id = reader_u32(reader);
    command->long_data.parameter_index = reader_u16(reader);
    command->long_data.bytes = reader_take(reader, reader_left(reader));
}

static void read_fetch(struct reader *reader, struct client_command *command) {
    command->fetch.statement_id = reader_u32(reader);
    command->fetch.row_count = reader_u32(reader);
}

static void read_replica(struct reader *reader, struct client_command *command) {
    command->replica.server_id = reader_u32(reader);
    command->replica.host = read_name(reader, reader_u8(reader));
    (void)reader_take(reader, reader_u8(reader)); /* Skip report_user and report_password. */
    (void)reader_take(reader, reader_u8(reader));
    command->replica.port = reader_u16(reader);
}

static void read_dump(struct reader *reader, struct client_command *command) {
    command->dump.position = reader_u32(reader);
    command->dump.flags = reader_u16(reader);
    command->dump.server_id = reader_u32(reader);
    command->dump.file = read_name(reader, reader_left(reader));
    command->dump.gtid_set = SLICE_EMPTY;
}

static void read_dump_gtid(struct reader *reader, struct client_command *command) {
    command->dump.flags = reader_u16(reader);
    command->dump.server_id = reader_u32(reader);
    command->dump.file = read_name(reader, reader_u32(reader));
    command->dump.position = reader_u64(reader);
    command->dump.gtid_set = reader_slice32(reader);
}

/* Decodes the arguments of the command. Returns false if the command is unknown. */
static bool read_command(const struct protocol *protocol, struct reader *reader,
                         struct client_command *command) {
    switch (command->kind) {
    case COMMAND_QUERY: read_query(protocol, reader, &command->query); return true;
    case COMMAND_INIT_DB: command->text = read_name(reader, reader_left(reader)); return true;
    case COMMAND_STMT_PREPARE:
        command->text = reader_take(reader, reader_left(reader));
        return true;
    case COMMAND_STMT_EXECUTE: read_execute(reader, command); return true;
    case COMMAND_STMT_SEND_LONG_DATA: read_long_data(reader, command); return true;
    case COMMAND_STMT_CLOSE:
    case COMMAND_STMT_RESET: command->statement_id = reader_u32(reader); return true;
    case COMMAND_STMT_FETCH: read_fetch(reader, command); return true;
    case COMMAND_FIELD_LIST: read_field_list(reader, command); return true;
    case COMMAND_REGISTER_REPLICA: read_replica(reader, command); return true;
    case COMMAND_BINLOG_DUMP: read_dump(reader, command); return true;
    case COMMAND_BINLOG_DUMP_GTID: read_dump_gtid(reader, command); return true;
    case COMMAND_SET_OPTION: command->option = reader_u16(reader); return true;
    case COMMAND_PROCESS_KILL: command->connection_id = reader_u32(reader); return true;
    case COMMAND_REFRESH: command->subcommand = reader_u8(reader); return true;
    case COMMAND_SHUTDOWN: /* The argument of this command is optional. */
        command->subcommand = reader_left(reader) > 0 ? reader_u8(reader) : 0;
        return true;
    case COMMAND_QUIT:
    case COMMAND_STATISTICS:
    case COMMAND_PROCESS_INFO:
    case COMMAND_DEBUG:
    case COMMAND_PING:
    case COMMAND_CHANGE_USER:
    case COMMAND_RESET_CONNECTION: return true;
    case COMMAND_DROPPED: break;
    }
    return false;
}

enum status command_decode(const struct protocol *protocol, struct slice payload,
                           struct client_command *command) {
    struct reader reader = reader_of(payload);
    if (payload.size == 0) return STATUS_UNSUPPORTED;
    *command = (struct client_command){.kind = (enum client_command_kind)reader_u8(&reader)};
    if (!read_command(protocol, &reader, command)) return STATUS_UNSUPPORTED;
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

void command_note_dropped(struct protocol *protocol, struct slice beginning) {
    struct reader reader = reader_of(beginning);
    protocol->command = (struct client_command){.kind = COMMAND_DROPPED};
    protocol->command.dropped.kind = reader_u8(&reader);
    protocol->command.dropped.statement_id = reader_u32(&reader);
}
