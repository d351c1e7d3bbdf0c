/* cipher.c: the AES modes ECB, CBC, CFB and OFB (NIST SP 800-38A).
 *
 * ECB and CBC pad the last block. The feedback modes are stream ciphers, so their output is as long
 * as their input, and they use the encryption key schedule in both directions. digest.c explains
 * why this code calls libcrypto's low-level functions.
 */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "base/codec/cipher.h"

#include <openssl/aes.h>
#include <openssl/crypto.h>

#include "base/wait.h"

static_assert(AES_BLOCK_BYTES == AES_BLOCK_SIZE, "the size must match libcrypto's");

/* The bytes between two yields. It must be a multiple of the block size. */
#define PIECE_BYTES ((size_t)16384)

struct stream {
    AES_KEY schedule;
    uint8_t iv[AES_BLOCK_BYTES];
};

static void stream_open(struct stream *stream, const struct cipher *cipher, int direction) {
    int bits = (int)cipher->key.size * 8;
    CHECK(bits == 128 || bits == 192 || bits == 256);
    bool runs_backwards = cipher->mode <= CIPHER_CBC && direction == AES_DECRYPT;
    int failed = runs_backwards ? AES_set_decrypt_key(cipher->key.data, bits, &stream->schedule)
                                : AES_set_encrypt_key(cipher->key.data, bits, &stream->schedule);
    CHECK(failed == 0);
    if (cipher->mode != CIPHER_ECB) memcpy(stream->iv, cipher->iv, AES_BLOCK_BYTES);
}

static void ecb_run(const AES_KEY *key, struct slice bytes, uint8_t *out, int direction) {
    for (size_t at = 0; at < bytes.size; at += AES_BLOCK_BYTES)
        AES_ecb_encrypt(bytes.data + at, out + at, key, direction);
}

static void stream_run_piece(struct stream *stream, enum cipher_mode mode, struct slice bytes,
                             uint8_t *out, int direction) {
    const AES_KEY *key = &stream->schedule;
    uint8_t *iv = stream->iv;
    int place = 0;
    switch (mode) {
    case CIPHER_ECB: ecb_run(key, bytes, out, direction); return;
    case CIPHER_CBC: AES_cbc_encrypt(bytes.data, out, bytes.size, key, iv, direction); return;
    case CIPHER_CFB1: /* This function takes the length in bits. */
        AES_cfb1_encrypt(bytes.data, out, bytes.size * 8, key, iv, &place, direction);
        return;
    case CIPHER_CFB8:
        AES_cfb8_encrypt(bytes.data, out, bytes.size, key, iv, &place, direction);
        return;
    case CIPHER_CFB128:
        AES_cfb128_encrypt(bytes.data, out, bytes.size, key, iv, &place, direction);
        return;
    case CIPHER_OFB: AES_ofb128_encrypt(bytes.data, out, bytes.size, key, iv, &place); return;
    }
    UNREACHABLE();
}

/* Returns the bytes to process between two yields. CFB1 runs AES once for each bit and CFB8 once
 * for each byte, so their chunks are smaller. */
static size_t piece_bytes_of(enum cipher_mode mode) {
    return mode == CIPHER_CFB1   ? PIECE_BYTES / AES_BLOCK_BYTES / 8
           : mode == CIPHER_CFB8 ? PIECE_BYTES / AES_BLOCK_BYTES
                                 : PIECE_BYTES;
}

static void stream_run(struct stream *stream, const struct cipher *cipher, struct slice bytes,
                       uint8_t *out, int direction) {
    size_t piece_bytes = piece_bytes_of(cipher->mode);
    for (size_t at = 0; at < bytes.size; at += piece_bytes) {
        if (at > 0) waiter_yield(cipher->waiter);
        struct slice piece = slice_part(bytes, at, piece_bytes);
        stream_run_piece(stream, cipher->mode, piece, out + at, direction);
    }
}

void cipher_encrypt(const struct cipher *cipher, struct slice bytes, uint8_t *out) {
    struct stream stream;
    bool is_block = cipher->mode <= CIPHER_CBC;
    stream_open(&stream, cipher, AES_ENCRYPT);
    size_t rest = is_block ? bytes.size % AES_BLOCK_BYTES : 0;
    size_t whole = bytes.size - rest;
    stream_run(&stream, cipher, slice_part(bytes, 0, whole), out, AES_ENCRYPT);
    if (is_block) {
        uint8_t last[AES_BLOCK_BYTES];
        memset(last, (int)(AES_BLOCK_BYTES - rest), sizeof last);
        if (rest > 0) memcpy(last, bytes.data + whole, rest);
        stream_run(&stream, cipher, slice_of(last, sizeof last), out + whole, AES_ENCRYPT);
    }
    OPENSSL_cleanse(&stream, sizeof stream);
}

/* Subtracts the PKCS #7 padding from *size. Returns STATUS_CORRUPT if the padding is invalid. */
static enum status padding_strip(const uint8_t *bytes, size_t *size) {
    uint8_t padding = bytes[*size - 1];
    if (padding == 0 || padding > AES_BLOCK_BYTES) return STATUS_CORRUPT;
    for (size_t i = *size - padding; i < *size; i++)
        if (bytes[i] != padding) return STATUS_CORRUPT;
    *size -= padding;
    return STATUS_OK;
}

enum status cipher_decrypt(const struct cipher *cipher, struct slice bytes, uint8_t *out,
                           size_t *size_out) {
    bool is_block = cipher->mode <= CIPHER_CBC;
    if (is_block && (bytes.size == 0 || bytes.size % AES_BLOCK_BYTES != 0)) return STATUS_CORRUPT;
    struct stream stream;
    stream_open(&stream, cipher, AES_DECRYPT);
    stream_run(&stream, cipher, bytes, out, AES_DECRYPT);
    OPENSSL_cleanse(&stream, sizeof stream);
    *size_out = bytes.size;
    return is_block ? padding_strip(out, size_out) : STATUS_OK;
}
