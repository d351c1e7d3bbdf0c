/* io/rsa.h: the RSA key pair with which caching_sha2_password protects a password on a connection
 * without TLS.
 *
 * Generating a pair takes up to a second, and a decryption takes about a millisecond. Both should
 * run on a worker thread.
 */
#ifndef IO_RSA_H
#define IO_RSA_H

#include "base/bytes.h"
#include "base/status.h"

struct rsa_pair;

/* Loads the key pair from private_key.pem in `directory`. If that is missing, it generates a
 * 2048-bit pair and also writes public_key.pem. */
MUST_USE enum status rsa_pair_open(const char *directory, struct rsa_pair **pair_out);
void rsa_pair_close(struct rsa_pair *pair);
/* Returns the public key in PEM format. The bytes live as long as the pair. */
struct slice rsa_public_key(const struct rsa_pair *pair);
/* Decrypts with RSA-OAEP and SHA-1, as MySQL's clients require. Returns STATUS_DENIED if the input
 * was not encrypted for this key. Any thread may call this. */
MUST_USE enum status rsa_decrypt(const struct rsa_pair *pair, struct slice encrypted, void *memory,
                                 size_t size, size_t *size_out);
/* Encrypts in the same way with a public key in PEM format. Returns STATUS_INVALID if that is no
 * RSA key, or if the input or the result does not fit. */
MUST_USE enum status rsa_encrypt(struct slice public_key, struct slice bytes, void *memory,
                                 size_t size, size_t *size_out);

#endif
