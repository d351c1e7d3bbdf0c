/* backslash.c: MySQL's lossy conversion of the full-width backslash of ujis (README.md). */
#include "row/text/backslash.h"

#include "base/wait.h"
#include "base/yielding_copy.h"
#include "row/text/collation_private.h"

uint8_t backslash_substitute(uint16_t from, uint16_t to) {
    if (MAX(from, to) < COLLATION_REVISED) return 0;
    const uint8_t source = collation_charset(from)->id, target = collation_charset(to)->id;
    /* In sjis, MySQL makes the backslash full-width again. */
    if (source == target || target == CHARSET_BINARY || target == CHARSET_SJIS) return 0;
    if (source == CHARSET_UJIS) return from > COLLATION_REVISED ? '\\' : 0;
    if (target != CHARSET_UJIS || to < COLLATION_REVISED || !charset_is_utf8(source)) return 0;
    return source == CHARSET_SJIS ? '\\' : '?';
}

struct slice backslash_replace(struct slice text, uint8_t substitute, struct charset_work work) {
    const struct slice wide = SLICE_LITERAL("\xef\xbc\xbc");
    if (substitute == 0) return text;
    struct buffer made = buffer_of(work.arena);
    size_t copied = 0;
    for (size_t at = 0; at + wide.size <= text.size; at++) {
        if ((at + 1) % WAIT_TURN_BYTES == 0) waiter_yield(work.waiter);
        if (memcmp(text.data + at, wide.data, wide.size) != 0) continue;
        if (copied == 0) buffer_reserve(&made, text.size);
        yielding_append(work.waiter, &made, slice_part(text, copied, at - copied));
        buffer_append_byte(&made, substitute);
        copied = at + wide.size;
    }
    if (copied == 0) return text;
    yielding_append(work.waiter, &made, slice_part(text, copied, text.size));
    return buffer_slice(&made);
}
