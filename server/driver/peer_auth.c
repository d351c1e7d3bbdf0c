/* peer_auth.c: the challenges and proofs of the handshake between two processes. */
#include "server/driver/peer_auth.h"

#include "io/entropy.h"

/* This label is hashed into each HMAC of the handshake, so that the result differs from any other
 * use of the cluster's secret. */
#define PROOF_LABEL "tessera peer handshake"

static enum peer_auth_side peer_auth_peer_side(const struct peer_auth *handshake) {
    return handshake->side == PEER_AUTH_CONNECTOR ? PEER_AUTH_ACCEPTOR : PEER_AUTH_CONNECTOR;
}

/* Removes the first entry from a list of secrets, and returns it. */
static struct slice secrets_take(struct slice *list_io) {
    const struct slice list = *list_io, separator = SLICE_LITERAL(PEER_AUTH_SEPARATOR);
    const uint8_t *end =
        list.size == 0 ? NULL : memmem(list.data, list.size, separator.data, separator.size);
    *list_io = end == NULL
                   ? SLICE_EMPTY
                   : slice_part(list, (size_t)(end - list.data) + separator.size, list.size);
    return end == NULL ? list : slice_of(list.data, (size_t)(end - list.data));
}

bool peer_auth_is_rotating(struct slice secret) {
    (void)secrets_take(&secret);
    return secret.size > 0;
}

/* Computes the HMAC for a HELLO message. All fields have fixed sizes, so different values never
 * produce the same input. */
static void peer_auth_prove(const struct peer_auth *handshake, struct slice secret,
                            enum peer_auth_side sender, const struct message *message,
                            uint8_t proof_out[DIGEST_SHA256_BYTES]) {
    uint8_t memory[160];
    struct writer writer = writer_of(memory, sizeof memory);
    writer_bytes(&writer, SLICE_LITERAL(PROOF_LABEL));
    /* The HMAC covers the nonces, the sender's side and the receiver. So it cannot be replayed on
     * another connection, sent back to its sender, or passed on to a third node (PEER-AUTH-1,
     * PEER-AUTH-2, PEER-AUTH-3). */
    writer_bytes(&writer, slice_of(handshake->nonces, sizeof handshake->nonces));
    writer_bytes(&writer, slice_of(handshake->binding, sizeof handshake->binding));
    writer_u8(&writer, (uint8_t)sender);
    writer_u16(&writer, message->header.to_node);
    writer_u16(&writer, message->hello.node);
    writer_u8(&writer, message->hello.role);
    writer_u32(&writer, message->hello.incarnation);
    writer_u8(&writer, message->hello.wire_version);
    CHECK(!writer.failed);
    digest_hmac_sha256(secret, writer_written(&writer), proof_out);
}

void peer_auth_open(struct peer_auth *handshake, enum peer_auth_side side, uint16_t node,
                    struct slice secret) {
    *handshake = (struct peer_auth){.side = side, .node = node, .secret = secret};
    entropy_fill(handshake->nonces[side], PEER_AUTH_NONCE_BYTES);
}

struct message peer_auth_challenge(const struct peer_auth *handshake) {
    struct message message = {.header = {.kind = MESSAGE_CHALLENGE, .wire_version = WIRE_VERSION}};
    message.challenge.nonce = slice_of(handshake->nonces[handshake->side], PEER_AUTH_NONCE_BYTES);
    return message;
}

bool peer_auth_take_challenge(struct peer_auth *handshake, const struct message *message) {
    if (message->header.kind != MESSAGE_CHALLENGE) return false;
    struct slice nonce = message->challenge.nonce;
    if (nonce.size != PEER_AUTH_NONCE_BYTES) return false;
    memcpy(handshake->nonces[peer_auth_peer_side(handshake)], nonce.data, nonce.size);
    return true;
}

struct message peer_auth_hello(struct peer_auth *handshake, uint8_t role, uint32_t incarnation,
                               uint16_t to_node) {
    struct message message = {.header = {.kind = MESSAGE_HELLO,
                                         .wire_version = WIRE_VERSION,
                                         .from_node = handshake->node,
                                         .to_node = to_node,
                                         .from_incarnation = incarnation}};
    message.hello = (struct hello){.node = handshake->node,
                                   .role = role,
                                   .incarnation = incarnation,
                                   .wire_version = WIRE_VERSION,
                                   .proof = slice_of(handshake->proof, sizeof handshake->proof)};
    struct slice secrets = handshake->secret;
    peer_auth_prove(handshake, secrets_take(&secrets), handshake->side, &message, handshake->proof);
    return message;
}

bool peer_auth_verify(const struct peer_auth *handshake, const struct message *message) {
    uint8_t expected[DIGEST_SHA256_BYTES];
    if (message->header.kind != MESSAGE_HELLO) return false;
    /* A proof that was made for another node must not be accepted here (PEER-AUTH-3). */
    if (message->header.to_node != handshake->node) return false;
    if (message->hello.wire_version != WIRE_VERSION) return false;
    struct slice secrets = handshake->secret;
    do {
        peer_auth_prove(handshake, secrets_take(&secrets), peer_auth_peer_side(handshake), message,
                        expected);
        if (digest_equal(message->hello.proof, slice_of(expected, sizeof expected))) return true;
    } while (secrets.size > 0);
    return false;
}
