/* words.h: the tokeniser of full-text search.
 *
 *   - WORD_PARSER_PLAIN: a word is a run of letters, combining marks, digits and _, in any script.
 *   - WORD_PARSER_NGRAM: every sequence of n characters without white space is a word. This serves
 *     languages that put no spaces between words.
 *
 * A word is a slice of the input, in the input's character set. The caller applies stop words,
 * length limits and the collation.
 */
#ifndef ROW_WORDS_H
#define ROW_WORDS_H

#include "base/bytes.h"
#include "base/status.h"

enum word_parser { WORD_PARSER_PLAIN, WORD_PARSER_NGRAM };

struct word {
    struct slice text;
    uint32_t chars;
};
/* The state of the tokeniser. Set the first five fields and zero the others. */
struct word_reader {
    struct slice text;
    uint8_t charset;          /* enum charset_id */
    uint8_t parser;           /* enum word_parser */
    uint32_t ngram;           /* for WORD_PARSER_NGRAM: the characters in each word */
    bool ends_at_punctuation; /* ASCII punctuation ends an n-gram as white space does. */
    size_t at;                /* the offset at which scanning continues */
    struct word open;         /* the word whose end has not been reached yet */
};
/* Finds the next word. Returns OK, or END after the last word. Returns BUSY after some thousands of
 * characters without completing a word, so that the caller can yield and call again. */
MUST_USE enum status word_next(struct word_reader *reader, struct word *word_out);
/* Returns whether the character at `at` can be part of a word, and stores its size in *size_out. */
bool word_char_at(uint8_t charset, const uint8_t *at, const uint8_t *end, uint32_t *size_out);

#endif
