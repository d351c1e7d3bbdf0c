/* base64.c: the Base64 encoder and decoder. Each group of three bytes becomes four digits. */
#include "base/codec/base64.h"

#include "base/wait.h"

enum { LINE_BYTES = 57, LINE_DIGITS = 76 };

static const uint8_t alphabet[] =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

int base64_value(uint8_t digit) {
    const uint8_t *at = memchr(alphabet, digit, 64);
    return at == NULL ? -1 : (int)(at - alphabet);
}

void base64_append(struct slice bytes, struct buffer *out) {
    buffer_reserve(out, (bytes.size + 2) / 3 * 4);
    for (size_t i = 0; i < bytes.size; i += 3, out->size += 4) {
        const size_t left = bytes.size - i;
        uint8_t *to = out->data + out->size;
        uint32_t group = (uint32_t)bytes.data[i] << 16;
        if (left > 1) group |= (uint32_t)bytes.data[i + 1] << 8;
        if (left > 2) group |= bytes.data[i + 2];
        to[0] = alphabet[group >> 18];
        to[1] = alphabet[group >> 12 & 63];
        to[2] = left > 1 ? alphabet[group >> 6 & 63] : '=';
        to[3] = left > 2 ? alphabet[group & 63] : '=';
    }
}

uint64_t base64_lines_size(uint64_t byte_count) {
    const uint64_t digit_count = (byte_count + 2) / 3 * 4;
    return digit_count == 0 ? 0 : digit_count + (digit_count - 1) / LINE_DIGITS;
}

void base64_lines_append(struct slice bytes, struct waiter *waiter, struct buffer *out) {
    buffer_reserve(out, base64_lines_size(bytes.size));
    for (size_t i = 0; i < bytes.size; i += LINE_BYTES) {
        waiter_count(waiter, LINE_BYTES);
        if (i > 0) buffer_append_byte(out, '\n');
        base64_append(slice_part(bytes, i, LINE_BYTES), out);
    }
}

bool base64_lines_decode(struct slice text, struct waiter *waiter, struct buffer *out) {
    uint32_t group = 0, digit_count = 0, pad_count = 0;
    buffer_reserve(out, text.size / 4 * 3);
    for (size_t i = 0; i < text.size; i++) {
        const uint8_t digit = text.data[i];
        waiter_count(waiter, 1);
        if (digit == ' ' || (digit >= '\t' && digit <= '\r')) continue;
        const bool is_pad = digit == '=' && digit_count >= 2;
        const int value = is_pad ? 0 : base64_value(digit);
        if (value < 0 || (pad_count > 0 && !is_pad)) return false;
        pad_count += is_pad;
        group = group << 6 | (uint32_t)value;
        if (++digit_count < 4) continue;
        for (uint32_t at = 0; at < 3 - pad_count; at++)
            out->data[out->size++] = (uint8_t)(group >> (16 - 8 * at));
        group = digit_count = 0;
    }
    return digit_count == 0;
}

bool base64_decode(struct slice digits, struct arena *arena, struct slice *bytes_out) {
    struct buffer bytes = buffer_of(arena), again = buffer_of(arena);
    const bool is_valid = base64_lines_decode(digits, NULL, &bytes);
    *bytes_out = buffer_slice(&bytes);
    /* Encoding the result again reveals white space, and unused bits that are not zero. */
    if (is_valid) base64_append(*bytes_out, &again);
    return is_valid && slice_equal(buffer_slice(&again), digits);
}
