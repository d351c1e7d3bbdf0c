/* io/tls.h: the server side of TLS 1.2 and 1.3, on memory buffers.
 *
 * OpenSSL never sees a socket. The caller feeds in received bytes and takes out the bytes to send.
 * So an encrypted connection needs no more system calls than a plain one.
 */
#ifndef IO_TLS_H
#define IO_TLS_H

#include "base/bytes.h"
#include "base/status.h"

struct tls_context;
struct tls;

/* Initializes OpenSSL without its exit handler, because other threads may still use it when main
 * returns. Call it before any other use of OpenSSL. */
void tls_begin(void);

/* Loads server-cert.pem and server-key.pem from `directory`. If the certificate is missing, it
 * generates a private certificate authority (ca.pem) and a P-256 certificate that is valid for 10
 * years. Returns STATUS_INVALID if the files are not a matching pair, and STATUS_FULL or
 * STATUS_DENIED if they cannot be written. Returns STATUS_BUSY if another process takes too long to
 * generate them. */
MUST_USE enum status tls_context_open(const char *directory, struct tls_context **context_out);
void tls_context_close(struct tls_context *context);

struct tls *tls_open(struct tls_context *context);
void tls_close(struct tls *tls);
/* Takes bytes from the peer, and advances the handshake. After STATUS_CORRUPT the handshake has
 * failed, and the caller should send the pending output and close the connection. */
MUST_USE enum status tls_feed(struct tls *tls, struct slice received);
/* Reads at least one decrypted byte. Returns STATUS_BUSY if none is available, and STATUS_END if
 * the peer has closed the session. */
MUST_USE enum status tls_read(struct tls *tls, void *memory, size_t size, size_t *size_out);
/* Encrypts all of `bytes` into the output buffer. The handshake must be complete. */
void tls_write(struct tls *tls, struct slice bytes);
/* Returns the bytes to send on the socket, which are valid until the next call on `tls`. tls_sent
 * removes them. */
struct slice tls_unsent(struct tls *tls);
void tls_sent(struct tls *tls, size_t size);
bool tls_is_established(const struct tls *tls);
/* These return the negotiated version and cipher, such as "TLSv1.3" and "TLS_AES_256_GCM_SHA384".
 */
const char *tls_version(const struct tls *tls);
const char *tls_cipher(const struct tls *tls);

#endif
