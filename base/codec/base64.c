/* base64.c: Base64 through OpenSSL's block functions. */
#include "base/codec/base64.h"

#include <openssl/evp.h>

#include "base/limits.h"

void base64_append(struct slice bytes, struct buffer *out) {
    CHECK(bytes.size <= GIB);
    buffer_reserve(out, (bytes.size + 2) / 3 * 4 + 1); /* OpenSSL adds a NUL. */
    out->size += (size_t)EVP_EncodeBlock(out->data + out->size, bytes.data, (int)bytes.size);
}

bool base64_decode(struct slice digits, struct arena *arena, struct slice *bytes_out) {
    CHECK(digits.size <= GIB);
    *bytes_out = SLICE_EMPTY;
    if (digits.size == 0 || digits.size % 4 != 0) return digits.size == 0;
    uint8_t *bytes = arena_alloc(arena, digits.size);
    int size = EVP_DecodeBlock(bytes, digits.data, (int)digits.size);
    size -= (digits.data[digits.size - 1] == '=') + (digits.data[digits.size - 2] == '=');
    if (size <= 0) return false;
    *bytes_out = slice_of(bytes, (size_t)size);
    /* OpenSSL skips white space, and reads a pad character anywhere as six zero bits. */
    struct buffer again = buffer_of(arena);
    base64_append(*bytes_out, &again);
    return slice_equal(buffer_slice(&again), digits);
}
