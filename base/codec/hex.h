/* base/codec/hex.h: hexadecimal digits. */
#ifndef BASE_CODEC_HEX_H
#define BASE_CODEC_HEX_H

#include "base/arena.h"

enum hex_case { HEX_LOWER, HEX_UPPER };

/* Returns the value of a digit in either case, or -1 for any other byte. */
static inline int hex_value(uint8_t digit) {
    if (digit >= '0' && digit <= '9') return digit - '0';
    digit |= 0x20;
    return digit >= 'a' && digit <= 'f' ? digit - 'a' + 10 : -1;
}

/* Writes two digits for each byte, without a NUL. */
void hex_encode(struct slice bytes, enum hex_case letters, void *digits_out);
void hex_append(struct slice bytes, enum hex_case letters, struct buffer *out);
/* Returns whether a person needs hexadecimal digits to see these bytes. That is not so if they are
 * UTF-8 without control characters. */
bool hex_is_needed(struct slice bytes);
/* Decodes `size` bytes. Returns false unless the text is exactly that many pairs of digits. */
MUST_USE bool hex_decode(struct slice digits, size_t size, void *bytes_out);

#endif
