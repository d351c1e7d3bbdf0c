/* substring.c: lengths and substrings, for the SQL functions and for pushed-down programs. */
#include "row/text/substring.h"

size_t substring_length(const struct text *text) {
    size_t length = 0;
    for (size_t at = 0; at < text->bytes.size;) {
        if (at > 0) waiter_yield(text->waiter);
        const struct slice piece = charset_piece(text->charset, text->bytes, at, WAIT_TURN_BYTES);
        length += charset_length(text->charset, piece);
        at += piece.size;
    }
    return length;
}

size_t substring_skip(const struct text *text, size_t at, uint64_t chars) {
    for (;; waiter_yield(text->waiter)) {
        const size_t some = (size_t)MIN(chars, (uint64_t)WAIT_TURN_BYTES);
        at += charset_offset(text->charset, slice_part(text->bytes, at, text->bytes.size), some);
        chars -= some;
        if (chars == 0 || at == text->bytes.size) return at;
    }
}

struct slice substring_of(const struct text *text, enum substring_kind kind, int64_t number,
                          int64_t count) {
    int64_t place = kind == SUBSTRING_LEFT ? 1 : number; /* It counts from 1. */
    if (kind != SUBSTRING_FROM) count = number;
    if (count <= 0) return SLICE_EMPTY;
    if (kind == SUBSTRING_RIGHT || place < 0) {
        const int64_t chars = (int64_t)substring_length(text);
        place = chars + 1 + (kind == SUBSTRING_RIGHT ? -MIN(count, chars) : place);
    }
    if (place <= 0) return SLICE_EMPTY;
    const size_t from = substring_skip(text, 0, (uint64_t)place - 1);
    return slice_part(text->bytes, from, substring_skip(text, from, (uint64_t)count) - from);
}
