/* demo_client.c: a blocking client of the MySQL protocol, for `tessera demo`.
 *
 * A client library would be a dependency of the whole tool, for one command that needs only this:
 *
 *     packet:  | size (3 bytes) | sequence | payload |
 *     result:  column count, the columns, EOF, the rows, EOF
 */
#include "tool/demo/demo_client.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

enum { HEADER_BYTES = 4, TIMEOUT_MS = 60000, ERROR_TEXT_OFFSET = 9, EOF_BYTES_MAX = 8 };
enum { PACKET_OK = 0x00, PACKET_MORE = 0x01, PACKET_EOF = 0xfe, PACKET_ERROR = 0xff };
enum { COM_QUERY = 3, SHORT_LENGTH_MAX = 250 };
/* CLIENT_PROTOCOL_41, CLIENT_SECURE_CONNECTION and CLIENT_PLUGIN_AUTH */
#define CAPABILITIES (0x200u | 0x8000u | 0x80000u)

void demo_client_close(struct demo_client *client) {
    if (client->fd >= 0) socket_close(client->fd);
    client->fd = -1;
}

static enum status client_fail(struct demo_client *client, const char *cause) {
    snprintf(client->error, sizeof client->error, "%s", cause);
    demo_client_close(client);
    return STATUS_UNAVAILABLE;
}

static enum status client_receive(struct demo_client *client, uint8_t *bytes, size_t size) {
    for (size_t done = 0, got = 0; done < size; done += got, got = 0) {
        struct pollfd poll_fd = {.fd = client->fd, .events = POLLIN};
        enum status status = socket_receive(client->fd, bytes + done, size - done, &got);
        if (status == STATUS_END)
            return client_fail(client, "the server has closed the connection");
        if (status == STATUS_BUSY && poll(&poll_fd, 1, TIMEOUT_MS) == 0)
            return client_fail(client, "the server does not answer");
    }
    return STATUS_OK;
}

/* Receives a packet. Returns ABORTED if it is an error. */
static enum status packet_receive(struct demo_client *client) {
    uint8_t header[HEADER_BYTES];
    enum status status = client_receive(client, header, sizeof header);
    if (status != STATUS_OK) return status;
    size_t size = client->packet_size = load_le32(header) & 0xffffff;
    if (size == 0 || size > sizeof client->packet) return client_fail(client, "an invalid reply");
    status = client_receive(client, client->packet, size);
    if (status != STATUS_OK || client->packet[0] != PACKET_ERROR) return status;
    size_t offset = MIN(size, (size_t)ERROR_TEXT_OFFSET);
    snprintf(client->error, sizeof client->error, "%.*s", (int)(size - offset),
             (const char *)client->packet + offset);
    return STATUS_ABORTED;
}

/* Sends the payload that follows the space for a header. The socket's buffer is empty and larger
 * than any packet, so one call sends it all. */
static enum status packet_send(struct demo_client *client, uint8_t *packet, size_t payload_size,
                               uint8_t sequence) {
    size_t size = HEADER_BYTES + payload_size, sent = 0;
    store_le32(packet, (uint32_t)payload_size | (uint32_t)sequence << 24);
    if (socket_send(client->fd, slice_of(packet, size), &sent) == STATUS_OK && sent == size)
        return STATUS_OK;
    return client_fail(client, "the server has closed the connection");
}

enum status demo_client_open(struct demo_client *client, const char *socket_path) {
    /* The user, an empty password and the plugin follow 32 bytes of capabilities and limits. */
    static const char login[] = "root\0\0caching_sha2_password";
    uint8_t packet[HEADER_BYTES + 32 + sizeof login] = {0};
    char address[SOCKET_ADDRESS_BYTES_MAX];
    snprintf(address, sizeof address, "unix:%.110s", socket_path);
    client->fd = -1;
    if (socket_connect_daemon(address, &client->fd) != STATUS_OK)
        return client_fail(client, "cannot connect to the SQL daemon");
    store_le32(packet + HEADER_BYTES, CAPABILITIES);
    store_le32(packet + HEADER_BYTES + 4, DEMO_PACKET_BYTES_MAX);
    packet[HEADER_BYTES + 8] = 255; /* utf8mb4_0900_ai_ci */
    memcpy(packet + HEADER_BYTES + 32, login, sizeof login);
    enum status status = packet_receive(client);
    if (status == STATUS_OK) status = packet_send(client, packet, sizeof packet - HEADER_BYTES, 1);
    if (status == STATUS_OK) status = packet_receive(client);
    if (status == STATUS_OK && client->packet[0] == PACKET_MORE) status = packet_receive(client);
    if (status == STATUS_OK && client->packet[0] != PACKET_OK)
        return client_fail(client, "the server asks for a password");
    if (status != STATUS_OK) demo_client_close(client);
    return status == STATUS_OK ? STATUS_OK : STATUS_UNAVAILABLE;
}

static bool packet_is_eof(const struct demo_client *client) {
    return client->packet[0] == PACKET_EOF && client->packet_size <= EOF_BYTES_MAX;
}

/* Each value is a length byte and decimal digits. NULL counts as 0. */
static void row_deliver(const struct demo_client *client, const struct demo_rows *rows) {
    int64_t columns[DEMO_COLUMNS_MAX] = {0};
    char digits[SHORT_LENGTH_MAX + 1];
    for (size_t i = 0, at = 0; i < DEMO_COLUMNS_MAX && at < client->packet_size; i++) {
        size_t size = client->packet[at++];
        if (size > SHORT_LENGTH_MAX || size > client->packet_size - at) continue;
        memcpy(digits, client->packet + at, size);
        digits[size] = '\0';
        columns[i] = strtoll(digits, NULL, 10);
        at += size;
    }
    rows->on_row(rows->context, columns);
}

enum status demo_client_run(struct demo_client *client, const char *statement,
                            const struct demo_rows *rows) {
    uint8_t packet[DEMO_PACKET_BYTES_MAX] = {[HEADER_BYTES] = COM_QUERY};
    size_t size = strlen(statement);
    CHECK(HEADER_BYTES + 1 + size < sizeof packet);
    if (client->fd < 0) return STATUS_UNAVAILABLE;
    memcpy(packet + HEADER_BYTES + 1, statement, size + 1);
    enum status status = packet_send(client, packet, 1 + size, 0);
    if (status == STATUS_OK) status = packet_receive(client);
    if (status != STATUS_OK || client->packet[0] == PACKET_OK) return status;
    for (uint32_t eof_count = 0; eof_count < 2 && (status = packet_receive(client)) == STATUS_OK;) {
        if (packet_is_eof(client))
            eof_count++;
        else if (eof_count == 1 && rows != NULL)
            row_deliver(client, rows);
    }
    return status;
}
