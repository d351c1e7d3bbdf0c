/* run_peers.c: the list of peers, their shared secret, and the probe for an empty host (N8).
 *
 * A probe is an ADMIN_JOIN without a payload. A controller refuses it, which shows that a cluster
 * exists. That needs no proof, because the join that follows has one (JOIN-1). An empty host
 * listens on the controller's port itself, and replies NOT_FOUND with this proof:
 *
 *     HMAC(hash of the token, SHA-256("empty" + channel binding + its index + the list of peers))
 *
 * The binding keeps an old answer from being replayed. The index keeps one host from answering for
 * two names. The list keeps two hosts from each being the first of its own list.
 */
#include "tool/members/run_peers.h"

#include <ctype.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>

#include "base/codec/digest.h"
#include "base/timeout.h"
#include "io/file.h"
#include "server/process/secret.h"
#include "tool/link/daemon_link.h"
#include "wire/admin_command.h"

#define PROBE_US  3000000
#define ANSWER_US 1000000 /* A stalled caller must leave the next one time for its answer. */

enum { SECRET_BYTES_MIN = 32, SECRET_BYTES_MAX = 4096, PROBE_BYTES_MAX = 4096 };

bool run_peers_parse(struct run_peers *peers, const char *list) {
    peers->list = list;
    for (const char *rest = list; peers->count < HOSTS_MAX; rest++) {
        char *address = peers->addresses[peers->count++];
        const size_t size = strcspn(rest, ",");
        snprintf(address, sizeof peers->addresses[0], "%.*s", (int)size, rest);
        if (!host_address_check("each entry of --peers", address)) return false;
        if (run_peers_find_own(peers, address) > 1) {
            log_error("--peers names %s twice", address);
            return false;
        }
        rest += size;
        if (*rest == '\0') return true;
    }
    log_error("--peers may name at most %d hosts", HOSTS_MAX);
    return false;
}

/* Container runtimes mount secrets as links, and often readable for all users of the container. So
 * the rules of io/ownership.h do not apply here. */
bool run_peers_read_secret(struct run_peers *peers, const char *path) {
    uint8_t derived[DIGEST_SHA256_BYTES];
    struct slice secret;
    struct stat facts;
    const bool has_facts = stat(path, &facts) == 0;
    if (has_facts && S_ISDIR(facts.st_mode)) { /* Docker mounts one in place of a missing file. */
        log_error("--secret-file must name a file, but %s is a directory", path);
        return false;
    }
    enum status status = file_read(path, SECRET_BYTES_MAX, &secret);
    if (status != STATUS_OK) {
        log_error("cannot read the secret in %s: %s", path, file_status_text(status));
        return false;
    }
    if (has_facts && (facts.st_mode & (S_IROTH | S_IWOTH)) != 0)
        log_warning("all users have access to %s, which opens the cluster to them. Unless this is "
                    "a container, run `chmod o-rw` on it.",
                    path);
    while (secret.size > 0 && isspace(secret.data[secret.size - 1])) secret.size--;
    digest_hmac_sha256(secret, SLICE_LITERAL("standing token"), derived);
    secret_free(secret);
    memcpy(peers->token.random, derived, JOIN_TOKEN_BYTES);
    digest_sha256((const struct slice[]){slice_of(derived, JOIN_TOKEN_BYTES)}, 1,
                  peers->token_hash);
    if (secret.size >= SECRET_BYTES_MIN) return true;
    log_error(
        "the secret in %s must have at least %d characters. `openssl rand -hex 32` makes one.",
        path, SECRET_BYTES_MIN);
    return false;
}

static bool address_is_local(const char *address) {
    char endpoint[HOST_ENDPOINT_BYTES];
    int fd;
    host_endpoint(slice_of_text(address), 0, endpoint);
    if (socket_listen(endpoint, SOCKET_OWNER, &fd) != STATUS_OK) return false;
    socket_close(fd);
    return true;
}

uint32_t run_peers_find_own(struct run_peers *peers, const char *address) {
    uint32_t count = 0;
    for (uint32_t i = 0; i < peers->count; i++) {
        const char *peer = peers->addresses[i];
        if (address[0] != '\0' ? strcmp(peer, address) != 0 : !address_is_local(peer)) continue;
        peers->own_index = i;
        count++;
    }
    return count;
}

static struct slice empty_prove(const struct run_peers *peers, uint32_t index,
                                const struct daemon_link *link, uint8_t out[DIGEST_SHA256_BYTES]) {
    static_assert(HOSTS_MAX <= UINT8_MAX, "an index fits in a byte");
    uint8_t binding[TLS_BINDING_BYTES], text[DIGEST_SHA256_BYTES], index_byte = (uint8_t)index;
    daemon_link_binding(link, binding);
    const struct slice parts[] = {SLICE_LITERAL("empty"), slice_of(binding, sizeof binding),
                                  slice_of(&index_byte, 1), slice_of_text(peers->list)};
    digest_sha256(parts, ARRAY_COUNT(parts), text);
    digest_hmac_sha256(slice_of(peers->token_hash, sizeof peers->token_hash),
                       slice_of(text, sizeof text), out);
    return slice_of(out, DIGEST_SHA256_BYTES);
}

static enum founding_peer probe_exchange(const struct run_peers *peers, uint32_t index,
                                         struct daemon_link *link) {
    uint8_t proof[DIGEST_SHA256_BYTES];
    struct message message = {.header = {.kind = MESSAGE_ADMIN}};
    message.admin = (struct admin){.nonce = 1, .command = ADMIN_JOIN};
    if (daemon_link_send(link, &message) != STATUS_OK ||
        daemon_link_receive(link, PROBE_BYTES_MAX, &message) != STATUS_OK ||
        message.header.kind != MESSAGE_ADMIN_REPLY)
        return FOUNDING_PEER_SILENT;
    if (message.admin_reply.status != STATUS_NOT_FOUND) return FOUNDING_PEER_MEMBER;
    return digest_equal(message.admin_reply.payload, empty_prove(peers, index, link, proof))
               ? FOUNDING_PEER_EMPTY
               : FOUNDING_PEER_STRANGER;
}

static enum status probe_connect(const struct run_peers *peers, uint32_t index,
                                 const struct fingerprint *authority,
                                 struct daemon_link **link_out) {
    char endpoint[HOST_ENDPOINT_BYTES];
    host_endpoint(slice_of_text(peers->addresses[index]), peers->port, endpoint);
    return daemon_link_open_as_guest(endpoint, authority,
                                     timeout_scaled(peers->timeout_scale, PROBE_US), link_out);
}

bool run_peers_has_other_authority(const struct run_peers *peers, uint32_t index) {
    struct daemon_link *link = NULL;
    const enum status status = probe_connect(peers, index, &peers->token.authority, &link);
    if (status == STATUS_OK) daemon_link_close(link);
    return status == STATUS_DENIED;
}

enum founding_peer run_peers_probe(const struct run_peers *peers, uint32_t index) {
    struct daemon_link *link = NULL;
    if (probe_connect(peers, index, NULL, &link) != STATUS_OK) return FOUNDING_PEER_SILENT;
    const enum founding_peer state = probe_exchange(peers, index, link);
    daemon_link_close(link);
    return state;
}

/* A real request to join gets no reply, so that its sender turns to the next controller. */
static void probe_answer(const struct run_peers *peers, struct daemon_link *link) {
    uint8_t proof[DIGEST_SHA256_BYTES];
    struct message probe, reply = {.header = {.kind = MESSAGE_ADMIN_REPLY}};
    if (daemon_link_receive(link, PROBE_BYTES_MAX, &probe) != STATUS_OK ||
        probe.header.kind != MESSAGE_ADMIN || probe.admin.payload.size > 0)
        return;
    reply.admin_reply =
        (struct admin_reply){.nonce = probe.admin.nonce,
                             .status = STATUS_NOT_FOUND,
                             .payload = empty_prove(peers, peers->own_index, link, proof)};
    (void)!daemon_link_send(link, &reply);
}

void run_peers_answer(const struct run_peers *peers, int listening_fd) {
    struct tls_context *context = NULL;
    if (tls_context_open_for_links(NULL, &context) != STATUS_OK)
        die("cannot generate a certificate. Check OpenSSL's installation and openssl.cnf.");
    for (;;) {
        struct daemon_link *link = NULL;
        struct socket_peer from;
        int fd;
        (void)poll(&(struct pollfd){.fd = listening_fd, .events = POLLIN}, 1, -1);
        if (socket_accept(listening_fd, &fd, &from) != STATUS_OK ||
            daemon_link_accept_guest(fd, context, timeout_scaled(peers->timeout_scale, ANSWER_US),
                                     &link) != STATUS_OK)
            continue;
        probe_answer(peers, link);
        daemon_link_close(link);
    }
}
