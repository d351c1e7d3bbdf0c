/* base64.h: Base64 encoding (RFC 2045), with a newline after every 76 characters. */
#ifndef SQL_EXPR_BASE64_H
#define SQL_EXPR_BASE64_H

#include "sql/expr/expr.h"

/* Returns the size of the encoding of so many bytes, including its newlines. */
uint64_t base64_size(uint64_t bytes);
/* Encodes bytes into the context's arena. It yields the fiber during long input. */
struct slice base64_write(struct slice bytes, struct eval_context *context);
/* Decodes `text` into `bytes`, which needs room for text.size / 4 * 3 + 3 bytes. White space is
 * ignored. Returns false if the text is not valid Base64. */
MUST_USE bool base64_read(struct slice text, uint8_t *bytes, size_t *size_out,
                          struct eval_context *context);

#endif
