/* base/codec/base64.h: Base64 with padding, on one line (RFC 4648) or on many (RFC 2045). */
#ifndef BASE_CODEC_BASE64_H
#define BASE_CODEC_BASE64_H

#include "base/arena.h"

struct waiter;

/* Returns the six bits for which a digit stands, or -1 for any other byte. */
int base64_value(uint8_t digit);

/* Appends the digits without line breaks. */
void base64_append(struct slice bytes, struct buffer *out);
/* Decodes into the arena. Returns false unless base64_append gives exactly these digits. */
MUST_USE bool base64_decode(struct slice digits, struct arena *arena, struct slice *bytes_out);

/* The remaining functions are for MySQL's form, which has a newline after every 76 digits. They
 * yield the fiber during long input, unless `waiter` is NULL. */

/* Returns the size of the encoding of so many bytes, including its newlines. */
uint64_t base64_lines_size(uint64_t byte_count);
void base64_lines_append(struct slice bytes, struct waiter *waiter, struct buffer *out);
/* Appends the decoded bytes. White space is ignored. Returns false if the text is not Base64. */
MUST_USE bool base64_lines_decode(struct slice text, struct waiter *waiter, struct buffer *out);

#endif
