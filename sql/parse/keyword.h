/* sql/parse/keyword.h: MySQL's keywords, looked up by a perfect hash.
 *
 * The lexer computes the hash while it scans a word, so a lookup needs no second pass over the
 * bytes.
 */
#ifndef SQL_PARSE_KEYWORD_H
#define SQL_PARSE_KEYWORD_H

#include "base/bytes.h"

enum keyword_class {
    KEYWORD_RESERVED, /* Can be an identifier only in quotes. */
    /* Not reserved, so it is an identifier wherever the grammar does not expect the keyword. */
    KEYWORD_OPEN,
    /* A function name, which is special only before '('. INFORMATION_SCHEMA.KEYWORDS omits these.
     */
    KEYWORD_FUNCTION,
    /* Not reserved, and no keyword in MySQL. INFORMATION_SCHEMA.KEYWORDS omits these too. */
    KEYWORD_OWN,
};

struct keyword {
    const char *text; /* The keyword in upper case. */
    uint16_t token;   /* A TOKEN_ constant from the generated sql/parse/grammar.h. */
    uint8_t size;
    uint8_t class; /* enum keyword_class */
};

#define KEYWORD_HASH_START 2166136261u

/* Adds one byte to a hash. This is FNV-1a with the case bit of ASCII letters cleared, so that the
 * hash ignores case. */
static inline uint32_t keyword_hash_step(uint32_t hash, uint8_t byte) {
    return (hash ^ (byte & 0xDFu)) * 16777619u;
}
/* Returns the keyword that matches these bytes in any letter case, or NULL. `hash` must be the
 * result of keyword_hash_step over all the bytes. */
const struct keyword *keyword_find(const uint8_t *data, size_t size, uint32_t hash);
/* Works like keyword_find, and computes the hash itself. */
const struct keyword *keyword_of(struct slice word);
/* Returns whether the word is a non-reserved keyword, which may be used as an identifier without
 * quotes. */
bool keyword_is_unreserved(struct slice word);
/* Returns all keywords in alphabetical order, except that those of class KEYWORD_FUNCTION come
 * last. */
const struct keyword *keyword_list(size_t *count_out);

#endif
