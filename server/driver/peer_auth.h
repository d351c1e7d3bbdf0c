/* server/driver/peer_auth.h: mutual authentication of two processes by the cluster's secret.
 *
 *   connector                                   acceptor
 *       | ---- CHALLENGE (nonce) -----------------> |
 *       | <--- CHALLENGE (nonce) ------------------ |
 *       | ---- HELLO (identity, proof) -----------> |  verifies, or closes
 *       | <--- HELLO (identity, proof) ------------ |
 *   verifies, or closes
 *
 * A proof is an HMAC-SHA-256 under the secret, as in the three-pass protocol of ISO/IEC 9798-4. The
 * secret itself is never sent.
 *
 *   (PEER-AUTH-1) A proof covers both nonces, so it cannot be replayed on another connection.
 *   (PEER-AUTH-2) A proof covers the sender's side, so it cannot be reflected to its sender.
 *   (PEER-AUTH-3) A proof covers the sender's identity and the receiver's node number. So a process
 *       that listens in the place of one node cannot pass the proof on to another node.
 *   (PEER-AUTH-4) The acceptor sends its proof only after it has verified the connector's. So an
 *       attacker that connects gets nothing against which to test guesses of the secret.
 *   (PEER-AUTH-5) Over TCP, the handshake runs inside TLS, and a proof covers the session's channel
 *       binding (RFC 9266). An attacker in the middle has a different session with each end, so it
 *       cannot pass the proofs on. The secret thus authenticates all later messages, also between
 *       processes without certificates.
 *   (PEER-AUTH-6) While the secret is being replaced, its text is a list. A process proves the
 *       first entry, and accepts a proof of any (N9).
 */
#ifndef SERVER_DRIVER_PEER_AUTH_H
#define SERVER_DRIVER_PEER_AUTH_H

#include "base/codec/digest.h"
#include "io/tls.h"
#include "wire/message.h"

/* The longest frame that a process accepts before its peer is authenticated. */
#define PEER_AUTH_FRAME_BYTES_MAX 1024
#define PEER_AUTH_NONCE_BYTES     32
/* This separates the entries of such a list. A newline alone may be part of an operator's
 * secret. */
#define PEER_AUTH_SEPARATOR "\nalso accept "

enum peer_auth_side { PEER_AUTH_CONNECTOR, PEER_AUTH_ACCEPTOR };

/* The state of one handshake. The messages that its functions return point into it. */
struct peer_auth {
    enum peer_auth_side side;
    uint16_t node;                            /* The node number of this process. */
    struct slice secret;                      /* The caller keeps these bytes alive. */
    uint8_t nonces[2][PEER_AUTH_NONCE_BYTES]; /* The index is the side that chose the nonce. */
    uint8_t binding[TLS_BINDING_BYTES];       /* The caller sets it for TCP (PEER-AUTH-5). */
    uint8_t proof[DIGEST_SHA256_BYTES];
};

/* Returns whether the text of the secret has several entries (PEER-AUTH-6). */
bool peer_auth_is_rotating(struct slice secret);

/* Starts a handshake with a fresh random nonce. Each connection needs its own handshake. */
void peer_auth_open(struct peer_auth *handshake, enum peer_auth_side side, uint16_t node,
                    struct slice secret);
struct message peer_auth_challenge(const struct peer_auth *handshake);
/* Records the peer's nonce. Returns false if the message is not a valid CHALLENGE. */
bool peer_auth_take_challenge(struct peer_auth *handshake, const struct message *message);

/* Returns this side's HELLO, with the HMAC that proves that it knows the cluster's secret. Like
 * peer_auth_verify, it may be called only after peer_auth_take_challenge. */
struct message peer_auth_hello(struct peer_auth *handshake, uint8_t role, uint32_t incarnation,
                               uint16_t to_node);
/* Returns true if the message is a HELLO for this node whose sender knows the secret. */
bool peer_auth_verify(const struct peer_auth *handshake, const struct message *message);

#endif
