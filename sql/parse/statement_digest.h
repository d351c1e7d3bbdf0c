/* sql/parse/statement_digest.h: MySQL's digest of a statement, which omits its literals.
 *
 * Statements that differ only in literals, comments, white space and the case of keywords have the
 * same digest text:
 *
 *     select a from t where b in (1, 2, 3)   ->   SELECT `a` FROM `t` WHERE `b` IN (...)
 */
#ifndef SQL_PARSE_STATEMENT_DIGEST_H
#define SQL_PARSE_STATEMENT_DIGEST_H

#include "base/wait.h"
#include "sql/parse/ast.h"

#define STATEMENT_DIGEST_HASH_CHARS 64

/* Returns the digest text of a statement that was parsed with `mode`, in `arena`. The text has a
 * few KiB at most, because it ends where MySQL's does at max_digest_length = 1024. The fiber of
 * `waiter`, which may be NULL, yields during a long statement. */
struct slice statement_digest_text(const struct ast_statement *statement, uint32_t mode,
                                   struct waiter *waiter, struct arena *arena);
/* Writes the SHA-256 of a digest text in hexadecimal digits. MySQL hashes the token numbers of its
 * own grammar instead, so its hashes differ. */
void statement_digest_hash(struct slice text, char hash_out[static STATEMENT_DIGEST_HASH_CHARS]);

#endif
