/* base/codec/key_derivation.h: HKDF (RFC 5869) and PBKDF2 (RFC 8018), both with HMAC-SHA-512. */
#ifndef BASE_CODEC_KEY_DERIVATION_H
#define BASE_CODEC_KEY_DERIVATION_H

#include "base/bytes.h"

/* The size of a derived key. A shorter key is a prefix of it. */
enum { DERIVED_KEY_BYTES = 64 };

struct waiter;
struct key_derivation {
    struct slice secret, salt;
    struct waiter *waiter; /* The fiber yields through it, unless it is NULL. */
};
void key_derivation_hkdf(const struct key_derivation *input, struct slice info, uint8_t *key_out);
void key_derivation_pbkdf2(const struct key_derivation *input, uint32_t iteration_count,
                           uint8_t *key_out);

#endif
