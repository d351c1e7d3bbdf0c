/* daemon_link.c: connects the tool to a daemon, and exchanges messages with it. */
#include "tool/link/daemon_link.h"

#include <poll.h>
#include <stdlib.h>

#include "io/log.h"
#include "io/loop.h"
#include "io/resolver.h"
#include "io/socket.h"
#include "server/driver/link_stream.h"
#include "server/driver/peer_auth.h"
#include "server/driver/peer_keys.h"

enum { RECEIVE_BYTES = 65536 };

struct daemon_link {
    int fd;
    uint64_t until_us;
    struct link_stream stream;
};

static enum status link_wait(const struct daemon_link *link, short what) {
    uint64_t now_us = clock_monotonic_us();
    if (now_us >= link->until_us) return STATUS_TIMEOUT;
    struct pollfd poll_fd = {.fd = link->fd, .events = what};
    int ready = poll(&poll_fd, 1, (int)((link->until_us - now_us) / 1000) + 1);
    return ready > 0 ? STATUS_OK : STATUS_TIMEOUT;
}

static enum status link_send_some(struct daemon_link *link) {
    struct link_stream *stream = &link->stream;
    size_t sent = 0;
    if (stream->tls != NULL) return link_stream_send(stream, link->fd, LINK_PACKETS_FULL);
    enum status status = socket_send(link->fd, stream_bytes_held(&stream->out), &sent);
    stream->out.start += sent;
    return status == STATUS_OK && stream->out.start < stream->out.end ? STATUS_BUSY : status;
}

static enum status link_flush(struct daemon_link *link) {
    enum status status = link_send_some(link);
    while (status == STATUS_BUSY) {
        status = link_wait(link, POLLOUT);
        if (status == STATUS_OK) status = link_send_some(link);
    }
    return status == STATUS_END ? STATUS_UNAVAILABLE : status;
}

static enum status link_receive_more(struct daemon_link *link) {
    size_t size = 0, got = 0;
    uint8_t *room = link_stream_room(&link->stream, RECEIVE_BYTES, &size);
    enum status status = link_wait(link, POLLIN);
    if (status == STATUS_OK) status = socket_receive(link->fd, room, size, &got);
    if (status == STATUS_OK) status = link_stream_take(&link->stream, got);
    if (status == STATUS_BUSY) return STATUS_OK;
    return status == STATUS_END ? STATUS_UNAVAILABLE : status;
}

enum status daemon_link_send(struct daemon_link *link, const struct message *message) {
    struct message sent = *message;
    sent.header.wire_version = WIRE_VERSION;
    sent.header.from_node = NODE_TOOL_FIRST;
    size_t size = message_size(&sent);
    struct writer writer = writer_of(stream_bytes_room(&link->stream.out, size), size);
    message_encode(&writer, &sent);
    link->stream.out.end += size;
    return link_flush(link);
}

enum status daemon_link_receive(struct daemon_link *link, size_t size_max,
                                struct message *message_out) {
    for (;;) {
        size_t size = 0;
        struct slice held = stream_bytes_held(&link->stream.in);
        if (message_frame(held, &size) != STATUS_OK || size > size_max) return STATUS_CORRUPT;
        if (size != 0 && size <= held.size) {
            link->stream.in.start += size;
            return message_decode(slice_part(held, 0, size), message_out);
        }
        enum status status = link_receive_more(link);
        if (status != STATUS_OK) return status;
    }
}

void daemon_link_close(struct daemon_link *link) {
    if (link->fd >= 0) socket_close(link->fd);
    link_stream_close(&link->stream);
    free(link);
}

static struct daemon_link *link_make(uint64_t timeout_us) {
    struct daemon_link *link = calloc(1, sizeof *link);
    if (link == NULL) die_no_memory("a connection");
    link->fd = -1;
    link->until_us = clock_monotonic_us() + timeout_us;
    return link;
}

static enum status link_connect(struct daemon_link *link, const char *address) {
    int fd = -1;
    if (socket_connect_daemon(address, &fd) != STATUS_OK) return STATUS_UNAVAILABLE;
    link->fd = fd;
    enum status status = link_wait(link, POLLOUT);
    return status == STATUS_OK ? socket_error(fd) : status;
}

/* Performs the TLS handshake. Its last bytes leave with the first message. */
static enum status link_secure(struct daemon_link *link, struct tls *tls) {
    enum status status = STATUS_OK;
    link->stream.tls = tls;
    while (status == STATUS_OK && !tls_is_established(link->stream.tls)) {
        status = link_flush(link);
        if (status == STATUS_OK) status = link_receive_more(link);
    }
    return status == STATUS_OK || status == STATUS_TIMEOUT ? status : STATUS_INVALID;
}

static enum status link_secure_as_host(struct daemon_link *link,
                                       const struct status_target *target) {
    struct peer_keys *keys = NULL;
    if (peer_keys_open(target->certificates, NULL, &keys) != STATUS_OK) return STATUS_DENIED;
    enum status status = link_secure(link, tls_connect(peer_keys_context(keys)));
    if (status == STATUS_OK) {
        const struct tls_peer peer = peer_keys_identify(keys, link->stream.tls, target->secret);
        if (peer_keys_judge(keys, &peer, target->node) != LINK_FAILURE_NONE) status = STATUS_DENIED;
    }
    peer_keys_close(keys);
    return status;
}

/* Proves the secret. A daemon closes the connection at the first thing that it rejects. A close
 * after CHALLENGE thus means a refused certificate, or another release if there is no certificate.
 * A close after HELLO means another secret. */
static enum status link_authenticate(struct daemon_link *link, const struct status_target *target) {
    struct peer_auth handshake;
    peer_auth_open(&handshake, PEER_AUTH_CONNECTOR, NODE_TOOL_FIRST, target->secret);
    if (link->stream.tls != NULL) tls_binding(link->stream.tls, handshake.binding);
    struct message message = peer_auth_challenge(&handshake);
    enum status status = daemon_link_send(link, &message);
    if (status == STATUS_OK)
        status = daemon_link_receive(link, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status == STATUS_UNAVAILABLE)
        return link->stream.tls != NULL ? STATUS_DENIED : STATUS_INVALID;
    if (status != STATUS_OK) return status;
    if (!peer_auth_take_challenge(&handshake, &message)) return STATUS_INVALID;
    message = peer_auth_hello(&handshake, ROLE_TOOL, 0, target->node);
    status = daemon_link_send(link, &message);
    if (status == STATUS_OK)
        status = daemon_link_receive(link, PEER_AUTH_FRAME_BYTES_MAX, &message);
    if (status != STATUS_OK) return status == STATUS_UNAVAILABLE ? STATUS_DENIED : status;
    bool is_proved = peer_auth_verify(&handshake, &message) && message.hello.node == target->node;
    return is_proved ? STATUS_OK : STATUS_DENIED;
}

static enum status link_finish(struct daemon_link *link, enum status status,
                               struct daemon_link **link_out) {
    if (status == STATUS_OK)
        *link_out = link;
    else
        daemon_link_close(link);
    return status;
}

enum status daemon_link_open(const struct status_target *target, uint64_t timeout_us,
                             struct daemon_link **link_out) {
    if (target->certificates != NULL) resolver_share(target->certificates, RESOLVER_READS);
    struct daemon_link *link = link_make(timeout_us);
    enum status status = link_connect(link, target->address);
    if (status == STATUS_OK && target->secret.size == 0) status = STATUS_NOT_FOUND;
    if (status == STATUS_OK && !socket_is_unix(link->fd))
        status = link_secure_as_host(link, target);
    if (status == STATUS_OK) status = link_authenticate(link, target);
    return link_finish(link, status, link_out);
}

enum status daemon_link_open_as_guest(const char *address, const struct fingerprint *authority,
                                      uint64_t timeout_us, struct daemon_link **link_out) {
    struct daemon_link *link = link_make(timeout_us);
    struct tls_context *context = tls_context_open_for_guest();
    enum status status = link_connect(link, address);
    if (status == STATUS_OK) status = link_secure(link, tls_connect(context));
    if (status == STATUS_OK && authority != NULL &&
        !tls_peer_is_signed_by(link->stream.tls, authority))
        status = STATUS_DENIED;
    tls_context_close(context);
    return link_finish(link, status, link_out);
}

enum status daemon_link_accept_guest(int fd, struct tls_context *context, uint64_t timeout_us,
                                     struct daemon_link **link_out) {
    struct daemon_link *link = link_make(timeout_us);
    link->fd = fd;
    return link_finish(link, link_secure(link, tls_open(context)), link_out);
}

void daemon_link_binding(const struct daemon_link *link, uint8_t binding_out[TLS_BINDING_BYTES]) {
    tls_binding(link->stream.tls, binding_out);
}
