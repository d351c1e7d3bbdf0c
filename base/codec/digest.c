/* digest.c: wrappers around libcrypto's hash functions.
 *
 * This file uses the low-level functions, whose contexts live on the stack. The newer EVP interface
 * allocates memory and looks the algorithm up on each call, which costs several times as much as a
 * short digest. libcrypto deprecates the low-level functions but still provides them.
 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "base/codec/digest.h"

#include <openssl/crypto.h>
#include <openssl/md5.h>
#include <openssl/sha.h>

#include "base/wait.h"

#define PIECE_BYTES ((size_t)WAIT_TURN_BYTES)

/* Defines the plain and the yielding function of one algorithm. */
#define DIGEST_DEFINE(function, CONTEXT, INIT, UPDATE, FINAL)                                      \
    void function(const struct slice *parts, size_t part_count, uint8_t *out) {                    \
        CONTEXT context;                                                                           \
        INIT(&context);                                                                            \
        for (size_t i = 0; i < part_count; i++) UPDATE(&context, parts[i].data, parts[i].size);    \
        FINAL(out, &context);                                                                      \
    }                                                                                              \
    void function##_yielding(struct slice bytes, struct waiter *waiter, uint8_t *out) {            \
        CONTEXT context;                                                                           \
        INIT(&context);                                                                            \
        for (size_t at = 0; at < bytes.size; at += PIECE_BYTES) {                                  \
            if (at > 0) waiter_yield(waiter);                                                      \
            struct slice piece = slice_part(bytes, at, PIECE_BYTES);                               \
            UPDATE(&context, piece.data, piece.size);                                              \
        }                                                                                          \
        FINAL(out, &context);                                                                      \
    }

DIGEST_DEFINE(digest_md5, MD5_CTX, MD5_Init, MD5_Update, MD5_Final)
DIGEST_DEFINE(digest_sha1, SHA_CTX, SHA1_Init, SHA1_Update, SHA1_Final)
DIGEST_DEFINE(digest_sha224, SHA256_CTX, SHA224_Init, SHA224_Update, SHA224_Final)
DIGEST_DEFINE(digest_sha256, SHA256_CTX, SHA256_Init, SHA256_Update, SHA256_Final)
DIGEST_DEFINE(digest_sha384, SHA512_CTX, SHA384_Init, SHA384_Update, SHA384_Final)
DIGEST_DEFINE(digest_sha512, SHA512_CTX, SHA512_Init, SHA512_Update, SHA512_Final)

static_assert(DIGEST_MD5_BYTES == MD5_DIGEST_LENGTH, "the size must match libcrypto's");
static_assert(DIGEST_SHA1_BYTES == SHA_DIGEST_LENGTH, "the size must match libcrypto's");
static_assert(DIGEST_SHA256_BYTES == SHA256_DIGEST_LENGTH, "the size must match libcrypto's");
static_assert(DIGEST_SHA512_BYTES == SHA512_DIGEST_LENGTH, "the size must match libcrypto's");

/* HMAC(key, m) = H(key ^ outer, H(key ^ inner, m)), where the key is padded with zeros to one
 * block. */
void digest_hmac_sha256(struct slice key, struct slice bytes, uint8_t *out) {
    uint8_t block[SHA256_CBLOCK] = {0}, inner[DIGEST_SHA256_BYTES];
    if (key.size > sizeof(block))
        digest_sha256(&key, 1, block);
    else if (key.size > 0)
        memcpy(block, key.data, key.size);
    for (size_t i = 0; i < sizeof(block); i++) block[i] ^= 0x36;
    digest_sha256((struct slice[]){slice_of(block, sizeof(block)), bytes}, 2, inner);
    for (size_t i = 0; i < sizeof(block); i++) block[i] ^= 0x36 ^ 0x5c;
    digest_sha256((struct slice[]){slice_of(block, sizeof(block)), slice_of(inner, sizeof(inner))},
                  2, out);
    OPENSSL_cleanse(block, sizeof(block));
}

bool digest_equal(struct slice a, struct slice b) {
    if (a.size != b.size) return false;
    return a.size == 0 || CRYPTO_memcmp(a.data, b.data, a.size) == 0;
}
