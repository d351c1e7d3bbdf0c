/* base/codec/digest.h: cryptographic hash functions from libcrypto. They allocate no memory.
 *
 * Each function hashes the concatenation of several slices, because authentication protocols hash
 * such concatenations.
 */
#ifndef BASE_DIGEST_H
#define BASE_DIGEST_H

#include "base/bytes.h"
#include "base/status.h"

enum {
    DIGEST_MD5_BYTES = 16,
    DIGEST_SHA1_BYTES = 20,
    DIGEST_SHA224_BYTES = 28,
    DIGEST_SHA256_BYTES = 32,
    DIGEST_SHA384_BYTES = 48,
    DIGEST_SHA512_BYTES = 64,
};

/* These write the digest to `out`, which may overlap one of the parts. */
void digest_md5(const struct slice *parts, size_t part_count, uint8_t *out);
void digest_sha1(const struct slice *parts, size_t part_count, uint8_t *out);
void digest_sha224(const struct slice *parts, size_t part_count, uint8_t *out);
void digest_sha256(const struct slice *parts, size_t part_count, uint8_t *out);
void digest_sha384(const struct slice *parts, size_t part_count, uint8_t *out);
void digest_sha512(const struct slice *parts, size_t part_count, uint8_t *out);

/* The yielding functions hash a long string in chunks, and let other fibers run between the chunks
 * unless the waiter is NULL. A cancellation does not stop them. */
struct waiter;
void digest_md5_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
void digest_sha1_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
void digest_sha224_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
void digest_sha256_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
void digest_sha384_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
void digest_sha512_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out);
/* HMAC-SHA-256 (RFC 2104). */
void digest_hmac_sha256(struct slice key, struct slice bytes, uint8_t *out);

/* Compares two secrets in a time that depends only on their sizes, so that timing reveals nothing.
 */
bool digest_equal(struct slice a, struct slice b);

#endif
