/* status_request.c: a blocking client that authenticates with a daemon and sends it one
 * request. */
#include "server/tool/status_request.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "meta/meta.h"
#include "server/driver/peer_auth.h"
#include "server/process/secret.h"
#include "wire/admin_command.h"

#define ANSWER_BYTES_MAX ((size_t)16 * MIB)
/* A daemon on a busy machine may need a while, and a missing reply counts against its health. */
#define TIMEOUT_US 3000000

struct request {
    struct arena *arena; /* Receives the parsed reply. */
    int fd;
    uint64_t until_us;
    uint8_t *bytes;
    size_t size, capacity;
    /* The number of bytes at the start of the buffer that are already decoded. */
    size_t decoded_size;
};

static enum status request_wait(const struct request *request, short what) {
    uint64_t now_us = clock_monotonic_us();
    if (now_us >= request->until_us) return STATUS_TIMEOUT;
    struct pollfd poll_fd = {.fd = request->fd, .events = what};
    int ready = poll(&poll_fd, 1, (int)((request->until_us - now_us) / 1000) + 1);
    return ready > 0 ? STATUS_OK : STATUS_TIMEOUT;
}

static enum status request_send(struct request *request, const struct message *message) {
    uint8_t memory[ADMIN_REQUEST_BYTES_MAX];
    size_t size = message_size(message), sent = 0;
    if (size > sizeof memory) return STATUS_TOO_LARGE;
    struct writer writer = writer_of(memory, size);
    message_encode(&writer, message);
    enum status status = socket_send(request->fd, writer_written(&writer), &sent);
    return status == STATUS_OK && sent == size ? STATUS_OK : STATUS_UNAVAILABLE;
}

static enum status request_receive_more(struct request *request) {
    size_t got = 0;
    if (request->capacity - request->size < 65536) {
        request->capacity = MAX(2 * request->capacity, request->size + 65536);
        request->bytes = realloc(request->bytes, request->capacity);
        if (request->bytes == NULL) die_no_memory("a status reply");
    }
    enum status status = request_wait(request, POLLIN);
    if (status == STATUS_OK)
        status = socket_receive(request->fd, request->bytes + request->size,
                                request->capacity - request->size, &got);
    request->size += got;
    if (status == STATUS_BUSY) return STATUS_OK;
    return status == STATUS_END ? STATUS_UNAVAILABLE : status;
}

/* Receives the next message, which points into `request` and is valid until the next call. */
static enum status request_receive(struct request *request, size_t size_max,
                                   struct message *message_out) {
    for (;;) {
        size_t size;
        struct slice held = slice_of(bytes_after(request->bytes, request->decoded_size),
                                     request->size - request->decoded_size);
        if (message_frame(held, &size) != STATUS_OK || size > size_max) return STATUS_CORRUPT;
        if (size != 0 && size <= held.size) {
            request->decoded_size += size;
            return message_decode(slice_part(held, 0, size), message_out);
        }
        enum status status = request_receive_more(request);
        if (status != STATUS_OK) return status;
    }
}

/* Performs the handshake. A daemon closes the connection at the first message that it rejects. A
 * close after CHALLENGE thus means another release, and a close after HELLO means another secret.
 */
static enum status request_authenticate(struct request *request, uint16_t node,
                                        struct slice secret) {
    struct peer_auth handshake;
    peer_auth_open(&handshake, PEER_AUTH_CONNECTOR, NODE_TOOL_FIRST, secret);
    struct message message = peer_auth_challenge(&handshake);
    enum status status = request_send(request, &message);
    if (status == STATUS_OK) status = request_receive(request, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status != STATUS_OK) return status == STATUS_UNAVAILABLE ? STATUS_INVALID : status;
    if (!peer_auth_take_challenge(&handshake, &message)) return STATUS_INVALID;
    message = peer_auth_hello(&handshake, ROLE_TOOL, 0, node);
    status = request_send(request, &message);
    if (status == STATUS_OK) status = request_receive(request, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status != STATUS_OK) return status == STATUS_UNAVAILABLE ? STATUS_DENIED : status;
    bool is_proved = peer_auth_verify(&handshake, &message) && message.hello.node == node;
    return is_proved ? STATUS_OK : STATUS_DENIED;
}

static enum status request_send_query(struct request *request, const struct message *query,
                                      const struct message **reply_out) {
    struct message message = *query;
    message.header.wire_version = WIRE_VERSION;
    message.header.from_node = NODE_TOOL_FIRST;
    enum status status = request_send(request, &message);
    if (status == STATUS_OK) status = request_receive(request, ANSWER_BYTES_MAX, &message);
    if (status == STATUS_OK) *reply_out = message_copy(request->arena, &message);
    return status;
}

enum status request_exchange(const struct status_target *target, const struct message *query,
                             struct arena *arena, const struct message **reply_out) {
    struct request request = {.arena = arena, .until_us = clock_monotonic_us() + TIMEOUT_US};
    if (socket_connect_daemon(target->address, &request.fd) != STATUS_OK) return STATUS_UNAVAILABLE;
    enum status status = request_wait(&request, POLLOUT);
    if (status == STATUS_OK) status = socket_error(request.fd);
    if (status == STATUS_OK && target->secret.size == 0) status = STATUS_NOT_FOUND;
    if (status == STATUS_OK) status = request_authenticate(&request, target->node, target->secret);
    if (status == STATUS_OK) status = request_send_query(&request, query, reply_out);
    socket_close(request.fd);
    free(request.bytes);
    return status;
}

enum status request_status(const struct status_target *target, struct arena *arena,
                           const struct json **json_out) {
    const struct message query = {.header.kind = MESSAGE_STATUS_REQUEST}, *reply = NULL;
    enum status status = request_exchange(target, &query, arena, &reply);
    if (status != STATUS_OK) return status;
    if (reply->header.kind != MESSAGE_STATUS_REPLY) return STATUS_CORRUPT;
    struct json *json = arena_new(arena, struct json);
    struct json_fault fault;
    if (json_parse(reply->status_reply.json, arena, json, &fault) != STATUS_OK)
        return STATUS_INVALID;
    *json_out = json;
    return STATUS_OK;
}

enum status request_state(const struct deployment *deployment, const struct deployment_node *node,
                          struct arena *arena, const struct json **json_out) {
    char path[DEPLOYMENT_PATH_BYTES_MAX], address[DEPLOYMENT_PATH_BYTES_MAX + 8];
    deployment_socket(deployment, node, "peer.sock", path);
    snprintf(address, sizeof address, "unix:%s", path);
    deployment_path(deployment, NULL, "secret", path);
    struct status_target target = {address, node->node, SLICE_EMPTY};
    if (file_exists(path)) target.secret = secret_read(path);
    enum status status = request_status(&target, arena, json_out);
    if (target.secret.size > 0) secret_free(target.secret);
    return status;
}
