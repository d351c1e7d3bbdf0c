/* base/codec/base64.h: Base64 as in RFC 4648, with padding and without line breaks. */
#ifndef BASE_CODEC_BASE64_H
#define BASE_CODEC_BASE64_H

#include "base/arena.h"

/* Appends the digits of at most 1 GiB. Long input may be passed in pieces that are multiples of 3
 * bytes. */
void base64_append(struct slice bytes, struct buffer *out);
/* Decodes at most 1 GiB into the arena. Returns false unless base64_append gives these digits. */
MUST_USE bool base64_decode(struct slice digits, struct arena *arena, struct slice *bytes_out);

#endif
