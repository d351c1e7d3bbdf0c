/* ask.c: the tool's status request to one daemon: the handshake, STATUS_ASK and STATUS_TELL. */
#include "server/tool/ask.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "meta/meta.h"
#include "server/driver/peer_auth.h"
#include "server/process/secret.h"

#define ANSWER_BYTES_MAX ((size_t)16 * MIB)

struct ask {
    int fd;
    uint64_t until_us;
    uint8_t *bytes;
    size_t size, capacity;
    size_t decoded_size; /* The bytes at the start that belong to earlier frames. */
};

static enum status ask_wait(const struct ask *ask, short what) {
    uint64_t now_us = clock_monotonic_us();
    if (now_us >= ask->until_us) return STATUS_TIMEOUT;
    struct pollfd poll_fd = {.fd = ask->fd, .events = what};
    int ready = poll(&poll_fd, 1, (int)((ask->until_us - now_us) / 1000) + 1);
    return ready > 0 ? STATUS_OK : STATUS_TIMEOUT;
}

static enum status ask_send(struct ask *ask, const struct message *message) {
    uint8_t memory[2048];
    size_t size = message_size(message), sent = 0;
    if (size > sizeof memory) return STATUS_TOO_LARGE;
    struct writer writer = writer_of(memory, size);
    message_encode(&writer, message);
    enum status status = socket_send(ask->fd, writer_written(&writer), &sent);
    return status == STATUS_OK && sent == size ? STATUS_OK : STATUS_UNAVAILABLE;
}

static enum status ask_receive_more(struct ask *ask) {
    size_t got = 0;
    if (ask->capacity - ask->size < 65536) {
        ask->capacity = MAX(2 * ask->capacity, ask->size + 65536);
        ask->bytes = realloc(ask->bytes, ask->capacity);
        if (ask->bytes == NULL) die("no memory for an answer");
    }
    enum status status = ask_wait(ask, POLLIN);
    if (status == STATUS_OK)
        status = socket_receive(ask->fd, ask->bytes + ask->size, ask->capacity - ask->size, &got);
    ask->size += got;
    if (status == STATUS_BUSY) return STATUS_OK;
    return status == STATUS_END ? STATUS_UNAVAILABLE : status;
}

/* The message borrows from `ask` until the next call. */
static enum status ask_receive(struct ask *ask, size_t size_max, struct message *message_out) {
    for (;;) {
        size_t size;
        struct slice held =
            slice_of(bytes_after(ask->bytes, ask->decoded_size), ask->size - ask->decoded_size);
        if (message_frame(held, &size) != STATUS_OK || size > size_max) return STATUS_CORRUPT;
        if (size != 0 && size <= held.size) {
            ask->decoded_size += size;
            return message_decode(slice_part(held, 0, size), message_out);
        }
        enum status status = ask_receive_more(ask);
        if (status != STATUS_OK) return status;
    }
}

/* A daemon closes the connection at the first message that it does not accept, so the step at which
 * it does so tells the reason. */
static enum status ask_authenticate(struct ask *ask, uint16_t node, struct slice secret) {
    struct peer_auth handshake;
    peer_auth_open(&handshake, PEER_AUTH_CONNECTOR, NODE_TOOL_FIRST, secret);
    struct message message = peer_auth_challenge(&handshake);
    enum status status = ask_send(ask, &message);
    if (status == STATUS_OK) status = ask_receive(ask, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status != STATUS_OK) return status == STATUS_UNAVAILABLE ? STATUS_INVALID : status;
    if (!peer_auth_take_challenge(&handshake, &message)) return STATUS_INVALID;
    message = peer_auth_hello(&handshake, ROLE_TOOL, 0, node);
    status = ask_send(ask, &message);
    if (status == STATUS_OK) status = ask_receive(ask, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status != STATUS_OK) return status == STATUS_UNAVAILABLE ? STATUS_DENIED : status;
    bool is_proved = peer_auth_verify(&handshake, &message) && message.hello.node == node;
    return is_proved ? STATUS_OK : STATUS_DENIED;
}

static enum status ask_question(struct ask *ask, struct slice *json_out) {
    struct message message = {.header = {.kind = MESSAGE_STATUS_ASK,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = NODE_TOOL_FIRST}};
    enum status status = ask_send(ask, &message);
    if (status == STATUS_OK) status = ask_receive(ask, ANSWER_BYTES_MAX, &message);
    if (status != STATUS_OK) return status;
    if (message.header.kind != MESSAGE_STATUS_TELL) return STATUS_CORRUPT;
    size_t json_size = message.status_tell.json.size;
    uint8_t *json = malloc(json_size + 1);
    if (json == NULL) die("no memory for an answer");
    if (json_size > 0) memcpy(json, message.status_tell.json.data, json_size);
    *json_out = slice_of(json, json_size);
    return STATUS_OK;
}

static enum status ask_on_socket(const struct plan *plan, uint16_t node, struct ask *ask,
                                 struct slice *json_out) {
    char path[PLAN_PATH_BYTES_MAX];
    plan_path(plan, NULL, "secret", path);
    if (!file_exists(path)) return STATUS_NOT_FOUND;
    struct slice secret = secret_read(path);
    enum status status = ask_wait(ask, POLLOUT);
    if (status == STATUS_OK) status = socket_error(ask->fd);
    if (status == STATUS_OK) status = ask_authenticate(ask, node, secret);
    secret_free(secret);
    return status == STATUS_OK ? ask_question(ask, json_out) : status;
}

enum status ask_state(const struct plan *plan, const struct plan_node *node, uint32_t timeout_ms,
                      struct slice *json_out) {
    char path[PLAN_PATH_BYTES_MAX], address[PLAN_PATH_BYTES_MAX + 8];
    struct ask ask = {.until_us = clock_monotonic_us() + (uint64_t)timeout_ms * 1000};
    plan_socket(plan, node, "peer.sock", path);
    snprintf(address, sizeof address, "unix:%s", path);
    enum status status = socket_connect_daemon(address, &ask.fd);
    if (status != STATUS_OK) return STATUS_UNAVAILABLE;
    status = ask_on_socket(plan, node->node, &ask, json_out);
    socket_close(ask.fd);
    free(ask.bytes);
    return status;
}
