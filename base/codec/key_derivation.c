/* key_derivation.c: the first block of HKDF and of PBKDF2.
 *
 * libcrypto has both, but its functions cannot yield, and a client chooses how long they run.
 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "base/codec/key_derivation.h"

#include <openssl/sha.h>

#include "base/codec/digest.h"
#include "base/wait.h"

#define PIECE_BYTES 16384

/* The states of the two hashes of HMAC (RFC 2104) after the padded key. */
struct hmac {
    SHA512_CTX inner, outer;
    struct waiter *waiter;
};

static struct hmac hmac_of(struct slice key, struct waiter *waiter) {
    struct hmac hmac = {.waiter = waiter};
    uint8_t inner[SHA512_CBLOCK] = {0}, outer[SHA512_CBLOCK];
    if (key.size > sizeof inner)
        digest_sha512_yielding(key, waiter, inner);
    else if (key.size > 0)
        memcpy(inner, key.data, key.size);
    for (size_t i = 0; i < sizeof inner; i++) {
        outer[i] = inner[i] ^ 0x5c;
        inner[i] ^= 0x36;
    }
    SHA512_Init(&hmac.inner);
    SHA512_Update(&hmac.inner, inner, sizeof inner);
    SHA512_Init(&hmac.outer);
    SHA512_Update(&hmac.outer, outer, sizeof outer);
    return hmac;
}

/* Computes the HMAC of `message` followed by `suffix`. `out` may be the message. */
static void hmac_sign(struct hmac hmac, struct slice message, struct slice suffix, uint8_t *out) {
    for (size_t at = 0; at < message.size; at += PIECE_BYTES) {
        const struct slice piece = slice_part(message, at, PIECE_BYTES);
        SHA512_Update(&hmac.inner, piece.data, piece.size);
        waiter_count(hmac.waiter, piece.size + 2 * SHA512_CBLOCK);
    }
    SHA512_Update(&hmac.inner, suffix.data, suffix.size);
    SHA512_Final(out, &hmac.inner);
    SHA512_Update(&hmac.outer, out, DERIVED_KEY_BYTES);
    SHA512_Final(out, &hmac.outer);
}

void key_derivation_hkdf(const struct key_derivation *input, struct slice info, uint8_t *key_out) {
    hmac_sign(hmac_of(input->salt, input->waiter), input->secret, SLICE_EMPTY, key_out);
    const struct hmac extracted = hmac_of(slice_of(key_out, DERIVED_KEY_BYTES), input->waiter);
    hmac_sign(extracted, info, SLICE_LITERAL("\1"), key_out);
}

void key_derivation_pbkdf2(const struct key_derivation *input, uint32_t iteration_count,
                           uint8_t *key_out) {
    const struct hmac hmac = hmac_of(input->secret, input->waiter);
    uint8_t last[DERIVED_KEY_BYTES];
    hmac_sign(hmac, input->salt, SLICE_LITERAL("\0\0\0\1"), last);
    memcpy(key_out, last, sizeof last);
    for (uint32_t i = 1; i < iteration_count; i++) {
        hmac_sign(hmac, slice_of(last, sizeof last), SLICE_EMPTY, last);
        for (size_t at = 0; at < sizeof last; at++) key_out[at] ^= last[at];
    }
}
