/* member_bytes.h: the members of an ENUM or SET as the bytes that MySQL stores for them.
 *
 * MySQL's CONVERT TO CHARACTER SET keeps these bytes, so they may be ill-formed in the new set.
 */
#ifndef ROW_TYPE_MEMBER_BYTES_H
#define ROW_TYPE_MEMBER_BYTES_H

#include "row/text/charset_codes.h"
#include "row/text/collation.h"
#include "row/type/type.h"

static inline struct slice member_to_bytes(uint16_t collation, struct slice name,
                                           struct arena *arena) {
    (void)!charset_convert(collation_charset(collation)->id, CHARSET_BINARY, name, arena, &name);
    return name;
}

/* Unlike charset_convert, this does not pad the bytes to whole code units. */
static inline struct slice member_from_bytes(uint16_t collation, struct slice bytes,
                                             struct arena *arena) {
    const uint8_t charset = collation_charset(collation)->id;
    if (!charset_is_recoded(charset) || bytes.size == 0) return bytes;
    struct buffer name = buffer_of(arena);
    uint32_t size;
    for (const uint8_t *at = bytes.data, *end = at + bytes.size; at < end; at += size)
        internal_point_append(&name, native_char_at(charset, at, end, &size));
    return buffer_slice(&name);
}

static inline bool member_is_ill_formed(uint16_t collation, struct slice name) {
    return charset_check(collation_charset(collation)->id, name) < name.size;
}

/* Returns a name in UTF-8, as MySQL's information_schema lists it. An ill-formed byte becomes '?',
 * and an incomplete character at the end is dropped. */
static inline struct slice member_listed(uint16_t collation, struct slice name,
                                         struct arena *arena) {
    const uint8_t charset = collation_charset(collation)->id;
    if (!member_is_ill_formed(collation, name)) return column_text_to_utf8(collation, name, arena);
    struct buffer text = buffer_of(arena);
    for (;;) {
        const size_t valid = charset_check(charset, name);
        buffer_append(&text, slice_part(name, 0, valid));
        if (valid == name.size || charset_is_recoded(charset)) break;
        const uint8_t lead = name.data[valid];
        const size_t needed = lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc2 ? 2 : 1;
        if (charset != CHARSET_ASCII && valid + needed > name.size) break;
        buffer_append_byte(&text, '?');
        name = slice_part(name, valid + 1, SIZE_MAX);
    }
    return column_text_to_utf8(collation, buffer_slice(&text), arena);
}

/* Returns whether the two types have the same list of members, byte for byte. */
static inline bool members_have_same_bytes(const struct column_type *a, const struct column_type *b,
                                           struct arena *scratch) {
    const struct arena_mark mark = arena_mark(scratch);
    bool is_same = a->kind == b->kind && a->member_count == b->member_count;
    for (uint32_t i = 0; is_same && i < a->member_count; i++)
        is_same = slice_equal(member_to_bytes(a->collation, a->members[i], scratch),
                              member_to_bytes(b->collation, b->members[i], scratch));
    arena_release(scratch, &mark);
    return is_same;
}

#endif
