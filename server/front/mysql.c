/* mysql.c: the dialect of MySQL clients, which carries out the effects of
 * protocol/mysql/protocol.h.
 *
 * credential.c answers the effects of a login, and command.c runs the commands.
 *
 *   (MYSQL-1) A client of the Unix socket may begin with a header of HAProxy's PROXY protocol,
 *       version 1. The connection then counts as an encrypted one from the address in the header.
 *       The console logs browsers in like this. Only the daemon's own user and root may send the
 *       header, because they can read all data anyway. From any other client, and at a daemon that
 *       does not know the header, it is a malformed packet that ends the connection.
 *       The header's last port is 1 if the client is the daemon's user or root (ORIGIN-3).
 *   (MYSQL-2) A long command stays in the socket while its session waits for memory (M7).
 */
#include <stdio.h>

#include "base/text.h"
#include "base/version.h"
#include "io/entropy.h"
#include "server/front/origin.h"

#define PROXY_PREFIX SLICE_LITERAL("PROXY ")
enum { PROXY_HEADER_BYTES_MAX = 107 };

enum long_packet { LONG_PACKET_NONE, LONG_PACKET_WAITING, LONG_PACKET_ADMITTED }; /* MYSQL-2 */

/* The refusal replaces the greeting, so the client sends nothing. */
static bool mysql_refuse(struct front *front, int fd, const struct socket_peer *peer) {
    struct sql_refusal error;
    uint8_t memory[512];
    size_t sent;
    if (!origin_refuses_host(front, peer, &error)) return false;
    front->counters->aborted_connects++;
    sql_log_login(front->server, &(struct sql_access){.protocol = mysql_dialect.name,
                                                      .host = slice_of_text(peer->host),
                                                      .is_over_tcp = true,
                                                      .refusal = &error});
    struct slice refusal =
        protocol_refusal((enum mysql_error)error.error, error.text, memory, sizeof memory);
    (void)!socket_send(fd, refusal, &sent);
    socket_close(fd);
    return true;
}

static void mysql_open(struct connection *connection) {
    struct front *front = connection->front;
    struct protocol_options options = {
        .connection_id = connection->id,
        .offered = CAPABILITY_LOCAL_FILES | CAPABILITY_COMPRESS | CAPABILITY_ZSTD |
                   CAPABILITY_EXPIRED_PASSWORDS |
                   (client_tls_is_enabled(&front->tls) ? (uint32_t)CAPABILITY_SSL : 0),
        .transport = connection->peer.is_local ? TRANSPORT_LOOPBACK : TRANSPORT_PLAIN,
        .collation_id = 255,
        .packet_bytes_max = 64 * MIB,
        .server_version = SLICE_LITERAL(SQL_VERSION),
        .client_host = connection_host(connection),
        .compressor = front->compressor,
    };
    entropy_fill(options.nonce_random, sizeof options.nonce_random);
    connection->protocol = protocol_open(&connection->meter.source, &options);
    map_open(&connection->statements, &connection->meter.source);
    result_open(&connection->result, connection);
    connection->may_be_relayed = connection->peer.port == 0;
}

static void mysql_close(struct connection *connection) {
    credential_give_up(connection);
    protocol_close(connection->protocol);
    map_close(&connection->statements);
}

/* Returns the bytes after a valid header, or else all of them (MYSQL-1). */
static struct slice mysql_take_proxy_header(struct connection *connection, struct slice bytes) {
    char line[PROXY_HEADER_BYTES_MAX + 1], host[SOCKET_HOST_BYTES_MAX], port[6], trust[6];
    uint64_t number;
    connection->may_be_relayed = false;
    if (!slice_has_prefix(bytes, PROXY_PREFIX)) return bytes;
    const uint8_t *end = memchr(bytes.data, '\n', MIN(bytes.size, (size_t)PROXY_HEADER_BYTES_MAX));
    if (end == NULL || !socket_peer_is_trusted(connection->watch.fd)) return bytes;
    const size_t size = (size_t)(end + 1 - bytes.data);
    snprintf(line, sizeof line, "%.*s", (int)size, (const char *)bytes.data);
    if (sscanf(line, "PROXY TCP%*1[46] %63s %*s %5s %5s", host, port, trust) != 3 ||
        text_parse_u64(slice_of_text(port), &number) != STATUS_OK || number > UINT16_MAX ||
        !socket_peer_parse(host, (uint16_t)number, &connection->peer))
        return bytes;
    connection->is_relayed = true;
    connection->peer.is_trusted = strcmp(trust, "1") == 0;
    protocol_set_client_host(connection->protocol, connection_host(connection));
    return slice_part(bytes, size, bytes.size);
}

static void mysql_receive(struct connection *connection, struct slice bytes) {
    if (connection->may_be_relayed) bytes = mysql_take_proxy_header(connection, bytes);
    protocol_receive(connection->protocol, bytes);
}

static bool mysql_wants_bytes(const struct connection *connection) {
    return connection->long_packet != LONG_PACKET_WAITING &&
           protocol_wants_bytes(connection->protocol);
}

static struct slice mysql_unsent(struct connection *connection) {
    return protocol_unsent(connection->protocol);
}

static size_t mysql_unsent_size(const struct connection *connection) {
    return protocol_unsent_size(connection->protocol);
}

static void mysql_sent(struct connection *connection, size_t size) {
    protocol_sent(connection->protocol, size);
}

static void mysql_start_tls(struct connection *connection, struct slice received) {
    enum status status = connection_start_tls(connection, received);
    protocol_tls_started(connection->protocol);
    if (status != STATUS_OK) protocol_end(connection->protocol, ER_NONE, SLICE_EMPTY);
}

static enum dialect_step mysql_next(struct connection *connection) {
    protocol_next(connection->protocol, &connection->effect);
    /* A task may have to wait, and the bytes that arrive meanwhile would be taken as clear text. */
    if (connection->effect.kind == PROTOCOL_START_TLS) {
        mysql_start_tls(connection, connection->effect.tls_bytes);
        protocol_next(connection->protocol, &connection->effect);
    }
    if (connection->effect.kind == PROTOCOL_NOTHING) {
        if (connection->long_packet != LONG_PACKET_NONE ||
            protocol_announced_size(connection->protocol) < METER_LONG_BYTES)
            return DIALECT_WAIT;
        connection->long_packet = LONG_PACKET_WAITING;
        return DIALECT_WORK;
    }
    connection->long_packet = LONG_PACKET_NONE;
    if (connection->effect.kind == PROTOCOL_COMMAND && connection->session != NULL)
        command_prefetch(connection, &connection->effect.command);
    if (connection->effect.kind != PROTOCOL_CLOSE) return DIALECT_WORK;
    credential_note_end(connection);
    return DIALECT_CLOSE;
}

static void mysql_work(struct connection *connection, struct task *task) {
    const struct protocol_effect *effect = &connection->effect;
    switch (effect->kind) {
    case PROTOCOL_NEED_CREDENTIAL: credential_give(connection, &effect->login); return;
    case PROTOCOL_NEED_PUBLIC_KEY: credential_give_public_key(connection); return;
    case PROTOCOL_NEED_DECRYPTION: credential_decrypt(connection, effect->encrypted); return;
    case PROTOCOL_NEED_VERIFICATION: credential_verify(connection, &effect->verification); return;
    case PROTOCOL_LOGIN: credential_log_in(connection, &effect->login, &task->arena); return;
    case PROTOCOL_COMMAND: command_execute(connection, task, &effect->command); return;
    /* The LOAD DATA LOCAL has failed, so the rest of its file is discarded. */
    case PROTOCOL_INFILE_DATA: return;
    case PROTOCOL_NOTHING:
        meter_await_room(&connection->meter.source, &connection->waiter,
                         protocol_announced_size(connection->protocol));
        connection->long_packet = LONG_PACKET_ADMITTED;
        return;
    case PROTOCOL_START_TLS:
    case PROTOCOL_CLOSE: break;
    }
    UNREACHABLE();
}

static void mysql_end(struct connection *connection, enum mysql_error error) {
    protocol_end(connection->protocol, error, SLICE_EMPTY);
}

const struct dialect mysql_dialect = {
    .name = "mysql",
    .refuse = mysql_refuse,
    .open = mysql_open,
    .close = mysql_close,
    .receive = mysql_receive,
    .wants_bytes = mysql_wants_bytes,
    .unsent = mysql_unsent,
    .unsent_size = mysql_unsent_size,
    .sent = mysql_sent,
    .next = mysql_next,
    .work = mysql_work,
    .end = mysql_end,
    .forget_session = command_forget_statements,
};
