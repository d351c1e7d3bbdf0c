/* sql/parse/secrets.h: prints a valid statement without its passwords, but with all else. */
#ifndef SQL_PARSE_SECRETS_H
#define SQL_PARSE_SECRETS_H

#include "base/arena.h"

/* Appends the statement's tokens, with "<secret>" for each password or hash of one. Comments are
 * left out, because they may hold anything. It stops once `out` has `bytes_max` bytes. `mode` has
 * the bits of enum parse_mode. For text that may not be SQL, use redact_passwords. */
void secrets_append_without(struct slice text, uint32_t mode, size_t bytes_max, struct buffer *out);

#endif
