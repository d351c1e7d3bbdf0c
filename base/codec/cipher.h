/* base/codec/cipher.h: AES in the modes of MySQL's block_encryption_mode. It uses libcrypto and
 * allocates no memory. */
#ifndef BASE_CIPHER_H
#define BASE_CIPHER_H

#include "base/bytes.h"
#include "base/status.h"

enum { AES_BLOCK_BYTES = 16 };

/* Returns the size after PKCS #7 padding, which always adds 1 to 16 bytes. */
static inline size_t aes_padded_size(size_t size) {
    return (size / AES_BLOCK_BYTES + 1) * AES_BLOCK_BYTES;
}

enum cipher_mode { CIPHER_ECB, CIPHER_CBC, CIPHER_CFB1, CIPHER_CFB8, CIPHER_CFB128, CIPHER_OFB };

struct waiter;

struct cipher {
    enum cipher_mode mode;
    struct slice key;  /* The key has 16, 24 or 32 bytes. */
    const uint8_t *iv; /* The initialization vector of AES_BLOCK_BYTES bytes. ECB needs none. */
    /* The cipher yields through this waiter during a long input, unless it is NULL. A cancellation
     * does not stop the cipher. */
    struct waiter *waiter;
};

/* Returns the size of the ciphertext. ECB and CBC pad the input to whole blocks, and the other
 * modes keep its size. */
static inline size_t cipher_size(enum cipher_mode mode, size_t size) {
    return mode <= CIPHER_CBC ? aes_padded_size(size) : size;
}
/* Encrypts into `out`, which must have cipher_size(mode, bytes.size) bytes and must not be the
 * input. */
void cipher_encrypt(const struct cipher *cipher, struct slice bytes, uint8_t *out);
/* Decrypts into `out`, which must have bytes.size bytes and must not be the input. Returns
 * STATUS_CORRUPT if a block mode gets a partial block or finds invalid padding. */
MUST_USE enum status cipher_decrypt(const struct cipher *cipher, struct slice bytes, uint8_t *out,
                                    size_t *size_out);

#endif
