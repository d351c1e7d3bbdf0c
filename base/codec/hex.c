/* hex.c: the conversion between bytes and hexadecimal digits. */
#include "base/codec/hex.h"

#include "base/utf8.h"

void hex_encode(struct slice bytes, enum hex_case letters, void *digits_out) {
    const char *alphabet = letters == HEX_UPPER ? "0123456789ABCDEF" : "0123456789abcdef";
    char *to = digits_out;
    for (size_t i = 0; i < bytes.size; i++) {
        *to++ = alphabet[bytes.data[i] >> 4];
        *to++ = alphabet[bytes.data[i] & 15];
    }
}

void hex_append(struct slice bytes, enum hex_case letters, struct buffer *out) {
    if (bytes.size == 0) return;
    buffer_reserve(out, 2 * bytes.size);
    hex_encode(bytes, letters, out->data + out->size);
    out->size += 2 * bytes.size;
}

bool hex_is_needed(struct slice bytes) {
    for (size_t at = 0, size; at < bytes.size; at += size) {
        uint32_t code = 0;
        size = utf8_decode(bytes.data + at, bytes.data + bytes.size, &code);
        if (size == 0 || code < ' ' || (code >= 0x7f && code < 0xa0)) return true;
    }
    return false;
}

bool hex_decode(struct slice digits, size_t size, void *bytes_out) {
    uint8_t *to = bytes_out;
    if (digits.size != 2 * size) return false;
    for (size_t i = 0; i < size; i++) {
        const int high = hex_value(digits.data[2 * i]), low = hex_value(digits.data[2 * i + 1]);
        if (high < 0 || low < 0) return false;
        to[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}
