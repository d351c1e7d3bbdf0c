/* words.c: the tokeniser of full-text search.
 *
 * One call examines a bounded number of characters. The reader remembers an unfinished word between
 * calls, so the caller can yield even within a very long word.
 */
#include "row/text/words.h"

#include "row/text/collation_private.h"
#include "row/text/unicode.h"

#define CHARS_A_CALL 16384

static bool is_word_point(uint32_t code_point) {
    if (code_point < 0x80) {
        uint32_t letter = code_point | 0x20;
        return (letter >= 'a' && letter <= 'z') || (code_point >= '0' && code_point <= '9') ||
               code_point == '_';
    }
    if (code_point == CODE_POINT_STRAY) return false;
    return unicode_is_alphanumeric(code_point);
}

bool word_char_at(uint8_t charset, const uint8_t *at, const uint8_t *end, uint32_t *size_out) {
    return is_word_point(char_at(charset, at, end, size_out));
}

static enum status next_plain(struct word_reader *reader, struct word *word_out) {
    const uint8_t *end = bytes_after(reader->text.data, reader->text.size);
    for (uint32_t looked = 0; reader->at < reader->text.size; looked++) {
        const uint8_t *at = reader->text.data + reader->at;
        uint32_t size;
        if (looked == CHARS_A_CALL) return STATUS_BUSY;
        bool is_in_word = word_char_at(reader->charset, at, end, &size);
        reader->at += size;
        if (is_in_word) {
            if (reader->open.chars == 0) reader->open.text = slice_of(at, 0);
            reader->open.text.size += size;
            reader->open.chars++;
        } else if (reader->open.chars > 0) {
            break;
        }
    }
    if (reader->open.chars == 0) return STATUS_END;
    *word_out = reader->open;
    reader->open.chars = 0;
    return STATUS_OK;
}

static bool ends_ngram(const struct word_reader *reader, uint8_t byte) {
    return reader->ends_at_punctuation ? byte < 0x80 && !is_word_point(byte) : ascii_is_space(byte);
}

/* Reads the n-gram that starts at *at. Returns false if a separator or the end of the text comes
 * first, and then moves *at past that point. */
static bool take_ngram(const struct word_reader *reader, size_t *at, struct word *word_out,
                       uint32_t *first_size_out) {
    const uint8_t *end = bytes_after(reader->text.data, reader->text.size);
    size_t from = *at, to = from;
    for (uint32_t i = 0; i < reader->ngram; i++) {
        uint32_t size;
        *at = to + 1;
        if (to >= reader->text.size || ends_ngram(reader, reader->text.data[to])) return false;
        (void)char_at(reader->charset, reader->text.data + to, end, &size);
        if (i == 0) *first_size_out = size;
        to += size;
    }
    *word_out = (struct word){slice_part(reader->text, from, to - from), reader->ngram};
    return true;
}

static enum status next_ngram(struct word_reader *reader, struct word *word_out) {
    CHECK(reader->ngram > 0);
    for (uint32_t looked = 0; reader->at < reader->text.size; looked++) {
        size_t at = reader->at;
        uint32_t first_size = 0;
        if (looked == CHARS_A_CALL) return STATUS_BUSY;
        bool is_whole = take_ngram(reader, &at, word_out, &first_size);
        reader->at = is_whole ? reader->at + first_size : at;
        if (is_whole) return STATUS_OK;
    }
    return STATUS_END;
}

enum status word_next(struct word_reader *reader, struct word *word_out) {
    bool is_plain = reader->parser == WORD_PARSER_PLAIN;
    return is_plain ? next_plain(reader, word_out) : next_ngram(reader, word_out);
}
