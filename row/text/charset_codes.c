/* charset_codes.c: the native encodings of ucs2, utf16, utf32, swe7 and the East Asian sets.
 *
 * Strings in these character sets are held as UTF-8, so string functions need no code for them. The
 * native bytes are produced only where they are visible: for clients, for LENGTH and HEX, and in
 * conversions to binary. The round trip is lossless, because every native byte sequence has an
 * internal code point:
 *
 *   native bytes                                     internal code point
 *   a character that Unicode has                     its Unicode code point
 *   a duplicate of one, or a code Unicode lacks      U+F0000 + the native code
 *   an ill-formed byte                               U+DC00 + the byte
 *   an unassigned four-byte code of gb18030          a number above U+10FFFF, in four bytes
 *
 * The second form is used only in character sets that are limited to the Basic Multilingual Plane,
 * where U+F0000 and above are free. The third form never occurs in a string that passed
 * charset_check.
 *
 * A native code is a character's bytes read as a 16-bit number. charset_tables.py generates the
 * tables and explains how a three-byte character fits into 16 bits.
 */
#include "row/text/charset_codes.h"

#include "row/text/collation_private.h"

#define INTERNAL_CODE_BASE  0xf0000u
#define INTERNAL_STRAY_BASE 0xdc00u

struct code_table {
    /* The page indexes of two lookup tables: from native code to code point, and the reverse. */
    const uint16_t *points, *codes;
};
#define CODE_TABLE(id, name) [CHARSET_##id] = {name##_points, name##_codes},
static const struct code_table tables[CHARSET_COUNT] = {CODE_TABLES(CODE_TABLE)};
#undef CODE_TABLE

static uint32_t number_at(const uint16_t *places, uint32_t at) {
    return code_pages[(size_t)places[at / CODE_PAGE] * CODE_PAGE + at % CODE_PAGE];
}

/* --- internal code points as UTF-8 --- */

static bool is_stray(uint32_t internal) {
    return internal >= INTERNAL_STRAY_BASE && internal < INTERNAL_STRAY_BASE + 0x100;
}

void internal_point_append(struct buffer *out, uint32_t internal) {
    uint8_t bytes[UTF8_BYTES_MAX];
    uint32_t size = 3;
    if (is_stray(internal)) {
        bytes[0] = 0xed;
        bytes[1] = (uint8_t)(0x80 | (internal >> 6 & 0x3f));
        bytes[2] = (uint8_t)(0x80 | (internal & 0x3f));
    } else if (internal > UTF8_CODE_MAX) {
        size = (uint32_t)utf8_encode(0x40000 | (internal & 0x3ffff), bytes);
        bytes[0] = (uint8_t)(0xf0 | internal >> 18);
    } else {
        size = (uint32_t)utf8_encode(internal, bytes);
    }
    buffer_append(out, slice_of(bytes, size));
}

uint32_t extended_point_at(const uint8_t *at, const uint8_t *end, uint32_t *size_out) {
    const uint32_t bytes = end - at >= 4 ? load_be32(at) : 0;
    if ((bytes & 0xfcc0c0c0) != 0xf4808080) return code_point_at(at, end, size_out);
    *size_out = 4;
    return (at[0] & 7u) << 18 | (at[1] & 63u) << 12 | (at[2] & 63u) << 6 | (at[3] & 63u);
}

uint32_t internal_point_at(const uint8_t *at, const uint8_t *end, uint32_t *size_out) {
    uint32_t internal = extended_point_at(at, end, size_out);
    bool is_there = *size_out == 1 && end - at >= 3 && at[0] == 0xed && (at[1] & 0xfc) == 0xb0 &&
                    (at[2] & 0xc0) == 0x80;
    if (!is_there) return internal;
    *size_out = 3;
    return 0xd000u | (uint32_t)(at[1] & 0x3f) << 6 | (at[2] & 0x3f);
}

/* --- ucs2, utf16 and utf32 --- */

static uint32_t unit_at(uint8_t charset, const uint8_t *at) {
    if (charset == CHARSET_UTF32) return load_be32(at);
    return charset == CHARSET_UTF16LE ? (uint32_t)at[1] << 8 | at[0] : (uint32_t)at[0] << 8 | at[1];
}

static uint32_t wide_char_at(uint8_t charset, const uint8_t *at, const uint8_t *end,
                             uint32_t *size_out) {
    uint32_t unit = *size_out = charset_unit(charset);
    if ((size_t)(end - at) < unit) {
        *size_out = 1;
        return INTERNAL_STRAY_BASE + *at;
    }
    uint32_t point = unit_at(charset, at);
    if (point > 0x10ffff) return INTERNAL_STRAY_BASE + *at;
    if (point < 0xd800 || point > 0xdfff) return point;
    if (charset == CHARSET_UCS2) return INTERNAL_CODE_BASE + point;
    bool may_be_pair = unit == 2 && point < 0xdc00 && end - at >= 4;
    uint32_t second = may_be_pair ? unit_at(charset, at + 2) : 0;
    if (second < 0xdc00 || second > 0xdfff) return INTERNAL_STRAY_BASE + *at;
    *size_out = 4;
    return 0x10000 + ((point - 0xd800) << 10 | (second - 0xdc00));
}

static void put_unit(uint8_t charset, uint32_t unit, uint8_t *to) {
    uint32_t high = charset == CHARSET_UTF16LE;
    to[high] = (uint8_t)(unit >> 8);
    to[1 - high] = (uint8_t)unit;
}

static uint32_t wide_char_put(uint8_t charset, uint32_t internal, uint8_t *to) {
    if (charset == CHARSET_UTF32) {
        store_be32(to, internal);
        return 4;
    }
    if (internal < 0x10000 || charset == CHARSET_UCS2) {
        put_unit(charset, internal & 0xffff, to);
        return 2;
    }
    put_unit(charset, 0xd800 + ((internal - 0x10000) >> 10), to);
    put_unit(charset, 0xdc00 + ((internal - 0x10000) & 0x3ff), to + 2);
    return 4;
}

/* --- swe7: ASCII with ten symbols replaced by Swedish letters --- */

static const struct {
    uint8_t byte;
    uint16_t point;
} swedish[] = {{0x40, 0xc9}, {0x5b, 0xc4}, {0x5c, 0xd6}, {0x5d, 0xc5}, {0x5e, 0xdc},
               {0x60, 0xe9}, {0x7b, 0xe4}, {0x7c, 0xf6}, {0x7d, 0xe5}, {0x7e, 0xfc}};

static uint32_t swedish_point(uint8_t byte) {
    for (size_t i = 0; i < ARRAY_COUNT(swedish); i++) {
        if (swedish[i].byte == byte) return swedish[i].point;
    }
    return byte < 0x80 ? byte : INTERNAL_STRAY_BASE + byte;
}

/* Returns the swe7 byte for a code point, or POINT_NONE if swe7 lacks the character. */
static uint32_t swedish_byte(uint32_t point) {
    for (size_t i = 0; i < ARRAY_COUNT(swedish); i++) {
        if (swedish[i].point == point) return swedish[i].byte;
        if (swedish[i].byte == point) return POINT_NONE;
    }
    return point < 0x80 ? point : POINT_NONE;
}

/* --- the four-byte codes of gb18030 --- */

#define FOUR_BYTES_ASTRAL 189000u   /* the index of the four-byte code for U+10000 */
#define FOUR_BYTES_GAP    0x180000u /* plus the index of an unassigned code before that one */

static bool is_between(uint8_t byte, uint8_t first, uint8_t last) {
    return byte >= first && byte <= last;
}

/* Returns the last gb18030 range that starts at or before `number`. `column` is 0 to search by code
 * index and 1 to search by code point. */
static const uint16_t *range_of(uint32_t number, uint32_t column) {
    uint32_t low = 0, high = GB18030_RANGE_COUNT;
    while (high - low > 1) {
        uint32_t middle = (low + high) / 2;
        if (gb18030_ranges[middle][column] <= number)
            low = middle;
        else
            high = middle;
    }
    return gb18030_ranges[low];
}

/* Decodes a four-byte gb18030 character. Returns POINT_NONE if the bytes are not one. */
static uint32_t point_of_four(const uint8_t *at) {
    bool are_four = is_between(at[0], 0x81, 0xfe) && is_between(at[1], '0', '9') &&
                    is_between(at[2], 0x81, 0xfe) && is_between(at[3], '0', '9');
    if (!are_four) return POINT_NONE;
    uint32_t place =
        (((at[0] - 0x81u) * 10 + at[1] - '0') * 126 + at[2] - 0x81u) * 10 + at[3] - '0';
    if (place >= FOUR_BYTES_ASTRAL) return place - FOUR_BYTES_ASTRAL + 0x10000;
    const uint16_t *range = range_of(place, 0);
    uint32_t point = range[1] + place - range[0];
    return point < 0x10000 ? point : FOUR_BYTES_GAP + place;
}

static void put_four(uint32_t point, uint8_t *to) {
    const uint16_t *range = range_of(MIN(point, 0xffffu), 1);
    uint32_t place =
        point >= 0x10000 ? point - 0x10000 + FOUR_BYTES_ASTRAL : range[0] + point - range[1];
    if (point >= FOUR_BYTES_GAP) place = point - FOUR_BYTES_GAP;
    to[3] = (uint8_t)('0' + place % 10);
    to[2] = (uint8_t)(0x81 + place / 10 % 126);
    to[1] = (uint8_t)('0' + place / 1260 % 10);
    to[0] = (uint8_t)(0x81 + place / 12600);
}

/* --- codes of one, two and three bytes --- */

/* The ranges of the lead bytes and trail bytes of a character set's two-byte characters. */
struct form {
    uint8_t first[2][2], second[3][2];
};
#define EUC_SECOND                                                                                 \
    {                                                                                              \
        { 0xa1, 0xfe }                                                                             \
    }
static const struct form forms[CHARSET_COUNT] = {
    [CHARSET_BIG5] = {{{0xa1, 0xf9}}, {{0x40, 0x7e}, {0xa1, 0xfe}}},
    [CHARSET_CP932] = {{{0x81, 0x9f}, {0xe0, 0xfc}}, {{0x40, 0x7e}, {0x80, 0xfc}}},
    [CHARSET_EUCJPMS] = {{{0x8e, 0x8e}, {0xa1, 0xfe}}, EUC_SECOND},
    [CHARSET_EUCKR] = {{{0x81, 0xfe}}, {{0x41, 0x5a}, {0x61, 0x7a}, {0x81, 0xfe}}},
    [CHARSET_GB18030] = {{{0x81, 0xfe}}, {{0x40, 0x7e}, {0x80, 0xfe}}},
    [CHARSET_GB2312] = {{{0xa1, 0xf7}}, EUC_SECOND},
    [CHARSET_GBK] = {{{0x81, 0xfe}}, {{0x40, 0x7e}, {0x80, 0xfe}}},
    [CHARSET_SJIS] = {{{0x81, 0x9f}, {0xe0, 0xfc}}, {{0x40, 0x7e}, {0x80, 0xfc}}},
    [CHARSET_UJIS] = {{{0x8e, 0x8e}, {0xa1, 0xfe}}, EUC_SECOND},
};

static bool is_in(const uint8_t (*ranges)[2], uint32_t count, uint8_t byte) {
    for (uint32_t i = 0; i < count; i++) {
        if (ranges[i][0] != 0 && is_between(byte, ranges[i][0], ranges[i][1])) return true;
    }
    return false;
}

static bool is_japanese_euc(uint8_t charset) {
    return charset == CHARSET_UJIS || charset == CHARSET_EUCJPMS;
}

/* Returns the native code (the bytes as a 16-bit number) of the non-ASCII character at `at`, and
 * stores its size in *size_out. Returns 0 if the bytes are ill-formed. */
static uint32_t code_at(uint8_t charset, const uint8_t *at, const uint8_t *end,
                        uint32_t *size_out) {
    const struct form *form = &forms[charset];
    *size_out = 1;
    bool is_katakana =
        (charset == CHARSET_SJIS || charset == CHARSET_CP932) && *at >= 0xa1 && *at <= 0xdf;
    if (is_katakana) return *at;
    bool are_three = is_japanese_euc(charset) && *at == 0x8f && end - at >= 3 &&
                     is_between(at[1], 0xa1, 0xfe) && is_between(at[2], 0xa1, 0xfe);
    if (are_three) {
        *size_out = 3;
        return (uint32_t)at[1] << 8 | (at[2] & 0x7f);
    }
    bool are_two = end - at >= 2 && is_in(form->first, ARRAY_COUNT(form->first), *at) &&
                   is_in(form->second, ARRAY_COUNT(form->second), at[1]);
    if (are_two && *at == 0x8e && is_japanese_euc(charset)) are_two = at[1] <= 0xdf;
    if (!are_two) return 0;
    *size_out = 2;
    return (uint32_t)at[0] << 8 | at[1];
}

static uint32_t put_code(uint8_t charset, uint32_t code, uint8_t *to) {
    uint32_t size = 0;
    if (code < 0x100) {
        to[0] = (uint8_t)code;
        return 1;
    }
    if (is_japanese_euc(charset) && (code & 0x80) == 0) to[size++] = 0x8f;
    to[size] = (uint8_t)(code >> 8);
    to[size + 1] = (uint8_t)(size == 1 ? code | 0x80 : code);
    return size + 2;
}

/* Returns the native code (the character's bytes in this set, as a 16-bit number) for a code point.
 * Returns 0 if the set lacks the character or encodes it in four bytes. */
static uint32_t code_of_point(uint8_t charset, uint32_t point) {
    return point < 0x10000 ? number_at(tables[charset].codes, point) : 0;
}

uint32_t native_code_of(uint8_t charset, uint32_t internal) {
    return internal >= INTERNAL_CODE_BASE && internal < INTERNAL_CODE_BASE + 0x10000 &&
                   charset != CHARSET_GB18030
               ? internal - INTERNAL_CODE_BASE
               : code_of_point(charset, internal);
}

/* --- entry points --- */

uint32_t native_char_at(uint8_t charset, const uint8_t *at, const uint8_t *end,
                        uint32_t *size_out) {
    if (charset_unit(charset) > 1) return wide_char_at(charset, at, end, size_out);
    *size_out = 1;
    if (charset == CHARSET_SWE7) return swedish_point(*at);
    if (*at < 0x80) return *at;
    uint32_t four = charset == CHARSET_GB18030 && end - at >= 4 ? point_of_four(at) : POINT_NONE;
    if (four != POINT_NONE) {
        *size_out = 4;
        return four;
    }
    uint32_t code = code_at(charset, at, end, size_out);
    if (code == 0) return INTERNAL_STRAY_BASE + *at;
    uint32_t point = number_at(tables[charset].points, code);
    bool round_trips = point >= 0x80 && code_of_point(charset, point) == code;
    return round_trips ? point : INTERNAL_CODE_BASE + code;
}

uint32_t native_char_put(uint8_t charset, uint32_t internal, uint8_t *to) {
    if (is_stray(internal)) {
        to[0] = (uint8_t)internal;
        return 1;
    }
    if (charset_unit(charset) > 1) return wide_char_put(charset, internal, to);
    if (charset == CHARSET_SWE7) internal = swedish_byte(internal);
    if (internal < 0x80) return put_code(charset, internal, to);
    uint32_t code = native_code_of(charset, internal);
    if (code == 0 && charset == CHARSET_GB18030) {
        put_four(internal, to);
        return 4;
    }
    return put_code(charset, code == 0 ? '?' : code, to);
}

/* Returns whether an internal code point has the form U+F0000 + native code, which stands for a
 * character without a reversible Unicode mapping. Only character sets that are limited to the Basic
 * Multilingual Plane use that form. */
static bool is_code(uint8_t charset, uint32_t internal) {
    bool has_codes =
        charset == CHARSET_UCS2 || (tables[charset].points != NULL && charset != CHARSET_GB18030);
    return has_codes && internal >= INTERNAL_CODE_BASE && internal < INTERNAL_CODE_BASE + 0x10000;
}

uint32_t point_of_internal(uint8_t charset, uint32_t internal) {
    if (is_stray(internal) || internal > UTF8_CODE_MAX) return POINT_NONE;
    if (!is_code(charset, internal)) return internal;
    uint32_t point = charset == CHARSET_UCS2
                         ? 0
                         : number_at(tables[charset].points, internal - INTERNAL_CODE_BASE);
    return point == 0 ? POINT_NONE : point;
}

bool charset_has(uint8_t charset, uint32_t internal) {
    if (is_code(charset, internal)) {
        uint8_t native[NATIVE_BYTES_MAX];
        uint32_t size = native_char_put(charset, internal, native);
        return native_char_at(charset, native, native + size, &size) == internal;
    }
    if (charset == CHARSET_SWE7) return swedish_byte(internal) != POINT_NONE;
    if (charset == CHARSET_UCS2) return internal < 0x10000;
    if (internal < 0x80 || charset_unit(charset) > 1 || charset == CHARSET_GB18030) return true;
    return code_of_point(charset, internal) != 0;
}
