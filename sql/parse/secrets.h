/* sql/parse/secrets.h: prints a valid statement without its passwords, but with all else. */
#ifndef SQL_PARSE_SECRETS_H
#define SQL_PARSE_SECRETS_H

#include "base/arena.h"
#include "sql/parse/lexer.h"

/* Appends the statement's tokens, with "<secret>" for each password or hash of one. Comments are
 * left out, because they may hold anything. It stops once `out` has `bytes_max` bytes. The lexer
 * must be in the state in which the parser began, or else it would find other strings and comments.
 * For text that may not be SQL, use redact_passwords. */
void secrets_append_without(struct lexer lexer, size_t bytes_max, struct buffer *out);

#endif
