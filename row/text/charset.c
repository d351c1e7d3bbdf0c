/* charset.c: character sets: their names, string lengths, validation, conversion and case mapping.
 *
 * There are three groups of character sets. binary, ascii, utf8mb3 and utf8mb4 need no tables. The
 * single-byte sets have the code points of their upper halves in single_byte.def. The remaining
 * ("recoded") sets, such as utf16, gbk and sjis, are held as UTF-8 internally (charset_codes.c),
 * and converting them to or from binary produces or reads their native bytes.
 *
 * Conversion goes through Unicode code points. It returns the input unchanged where the bytes would
 * be the same, as for pure ASCII or from utf8mb3 to utf8mb4.
 *
 * Well-formed UTF-8 is as the Unicode standard defines it: no overlong forms, no surrogates, and
 * nothing above U+10FFFF. utf8mb3 also excludes everything above U+FFFF.
 */

#include "base/wait.h"
#include "base/yielding_copy.h"
#include "row/text/charset_codes.h"
#include "row/text/collation_private.h"
#include "row/text/unicode.h"

static const struct charset charsets[CHARSET_COUNT] = {
    [CHARSET_BINARY] = {CHARSET_BINARY, 1, COLLATION_BINARY, COLLATION_BINARY, "binary",
                        "Binary pseudo charset"},
    [CHARSET_ASCII] = {CHARSET_ASCII, 1, COLLATION_ASCII_GENERAL_CI, COLLATION_ASCII_BIN, "ascii",
                       "US ASCII"},
    [CHARSET_LATIN1] = {CHARSET_LATIN1, 1, COLLATION_LATIN1_SWEDISH_CI, COLLATION_LATIN1_BIN,
                        "latin1", "cp1252 West European"},
    [CHARSET_UTF8MB3] = {CHARSET_UTF8MB3, 3, COLLATION_UTF8MB3_GENERAL_CI, COLLATION_UTF8MB3_BIN,
                         "utf8mb3", "UTF-8 Unicode"},
    [CHARSET_UTF8MB4] = {CHARSET_UTF8MB4, 4, COLLATION_UTF8MB4_0900_AI_CI, COLLATION_UTF8MB4_BIN,
                         "utf8mb4", "UTF-8 Unicode"},
    [CHARSET_UCS2] = {CHARSET_UCS2, 2, 35, 90, "ucs2", "UCS-2 Unicode"},
    [CHARSET_UTF16] = {CHARSET_UTF16, 4, 54, 55, "utf16", "UTF-16 Unicode"},
    [CHARSET_UTF16LE] = {CHARSET_UTF16LE, 4, 56, 62, "utf16le", "UTF-16LE Unicode"},
    [CHARSET_UTF32] = {CHARSET_UTF32, 4, 60, 61, "utf32", "UTF-32 Unicode"},
    [CHARSET_BIG5] = {CHARSET_BIG5, 2, 1, 84, "big5", "Big5 Traditional Chinese"},
    [CHARSET_CP932] = {CHARSET_CP932, 2, 95, 96, "cp932", "SJIS for Windows Japanese"},
    [CHARSET_EUCJPMS] = {CHARSET_EUCJPMS, 3, 97, 98, "eucjpms", "UJIS for Windows Japanese"},
    [CHARSET_EUCKR] = {CHARSET_EUCKR, 2, 19, 85, "euckr", "EUC-KR Korean"},
    [CHARSET_GB18030] = {CHARSET_GB18030, 4, 248, 249, "gb18030",
                         "China National Standard GB18030"},
    [CHARSET_GB2312] = {CHARSET_GB2312, 2, 24, 86, "gb2312", "GB2312 Simplified Chinese"},
    [CHARSET_GBK] = {CHARSET_GBK, 2, 28, 87, "gbk", "GBK Simplified Chinese"},
    [CHARSET_SJIS] = {CHARSET_SJIS, 2, 13, 88, "sjis", "Shift-JIS Japanese"},
    [CHARSET_UJIS] = {CHARSET_UJIS, 3, 12, 91, "ujis", "EUC-JP Japanese"},
    [CHARSET_SWE7] = {CHARSET_SWE7, 1, 10, 82, "swe7", "7bit Swedish"},
    [CHARSET_ARMSCII8] = {CHARSET_ARMSCII8, 1, 32, 64, "armscii8", "ARMSCII-8 Armenian"},
    [CHARSET_CP1250] = {CHARSET_CP1250, 1, 26, 66, "cp1250", "Windows Central European"},
    [CHARSET_CP1251] = {CHARSET_CP1251, 1, 51, 50, "cp1251", "Windows Cyrillic"},
    [CHARSET_CP1256] = {CHARSET_CP1256, 1, 57, 67, "cp1256", "Windows Arabic"},
    [CHARSET_CP1257] = {CHARSET_CP1257, 1, 59, 58, "cp1257", "Windows Baltic"},
    [CHARSET_CP850] = {CHARSET_CP850, 1, 4, 80, "cp850", "DOS West European"},
    [CHARSET_CP852] = {CHARSET_CP852, 1, 40, 81, "cp852", "DOS Central European"},
    [CHARSET_CP866] = {CHARSET_CP866, 1, 36, 68, "cp866", "DOS Russian"},
    [CHARSET_DEC8] = {CHARSET_DEC8, 1, 3, 69, "dec8", "DEC West European"},
    [CHARSET_GEOSTD8] = {CHARSET_GEOSTD8, 1, 92, 93, "geostd8", "GEOSTD8 Georgian"},
    [CHARSET_GREEK] = {CHARSET_GREEK, 1, 25, 70, "greek", "ISO 8859-7 Greek"},
    [CHARSET_HEBREW] = {CHARSET_HEBREW, 1, 16, 71, "hebrew", "ISO 8859-8 Hebrew"},
    [CHARSET_HP8] = {CHARSET_HP8, 1, 6, 72, "hp8", "HP West European"},
    [CHARSET_KEYBCS2] = {CHARSET_KEYBCS2, 1, 37, 73, "keybcs2", "DOS Kamenicky Czech-Slovak"},
    [CHARSET_KOI8R] = {CHARSET_KOI8R, 1, 7, 74, "koi8r", "KOI8-R Relcom Russian"},
    [CHARSET_KOI8U] = {CHARSET_KOI8U, 1, 22, 75, "koi8u", "KOI8-U Ukrainian"},
    [CHARSET_LATIN2] = {CHARSET_LATIN2, 1, 9, 77, "latin2", "ISO 8859-2 Central European"},
    [CHARSET_LATIN5] = {CHARSET_LATIN5, 1, 30, 78, "latin5", "ISO 8859-9 Turkish"},
    [CHARSET_LATIN7] = {CHARSET_LATIN7, 1, 41, 79, "latin7", "ISO 8859-13 Baltic"},
    [CHARSET_MACCE] = {CHARSET_MACCE, 1, 38, 43, "macce", "Mac Central European"},
    [CHARSET_MACROMAN] = {CHARSET_MACROMAN, 1, 39, 53, "macroman", "Mac West European"},
    [CHARSET_TIS620] = {CHARSET_TIS620, 1, 18, 89, "tis620", "TIS620 Thai"},
};

const struct charset *charset_find(uint8_t id) { return id < CHARSET_COUNT ? &charsets[id] : NULL; }

const struct charset *charset_find_name(struct slice name) {
    if (slice_equal_nocase(name, SLICE_LITERAL("utf8"))) return &charsets[CHARSET_UTF8MB3];
    for (size_t i = 0; i < CHARSET_COUNT; i++) {
        if (slice_is_word(name, charsets[i].name)) return &charsets[i];
    }
    return NULL;
}

/* --- code points --- */

#define SET(name, ...) static const uint16_t name##_high[128] = {__VA_ARGS__};
#define WEIGHTS(name, ...)
#include "row/text/single_byte.def"
#undef SET
#undef WEIGHTS

const uint16_t *const charset_high[CHARSET_COUNT] = {
    [CHARSET_LATIN1] = latin1_high,   [CHARSET_ARMSCII8] = armscii8_high,
    [CHARSET_CP1250] = cp1250_high,   [CHARSET_CP1251] = cp1251_high,
    [CHARSET_CP1256] = cp1256_high,   [CHARSET_CP1257] = cp1257_high,
    [CHARSET_CP850] = cp850_high,     [CHARSET_CP852] = cp852_high,
    [CHARSET_CP866] = cp866_high,     [CHARSET_DEC8] = dec8_high,
    [CHARSET_GEOSTD8] = geostd8_high, [CHARSET_GREEK] = greek_high,
    [CHARSET_HEBREW] = hebrew_high,   [CHARSET_HP8] = hp8_high,
    [CHARSET_KEYBCS2] = keybcs2_high, [CHARSET_KOI8R] = koi8r_high,
    [CHARSET_KOI8U] = koi8u_high,     [CHARSET_LATIN2] = latin2_high,
    [CHARSET_LATIN5] = latin5_high,   [CHARSET_LATIN7] = latin7_high,
    [CHARSET_MACCE] = macce_high,     [CHARSET_MACROMAN] = macroman_high,
    [CHARSET_TIS620] = tis620_high,
};

/* --- lengths and checks --- */

size_t charset_length(uint8_t charset, struct slice text) {
    if (!charset_is_utf8(charset)) return text.size;
    size_t length = 0;
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end) {
        uint32_t size;
        char_at(charset, at, end, &size);
        at += size;
        length++;
    }
    return length;
}

size_t charset_offset(uint8_t charset, struct slice text, size_t chars) {
    if (chars >= text.size) return text.size;
    if (!charset_is_utf8(charset)) return chars;
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (chars > 0 && at < end) {
        uint32_t size;
        char_at(charset, at, end, &size);
        at += size;
        chars--;
    }
    return (size_t)(at - text.data);
}

size_t charset_fitting(uint8_t charset, struct slice text, size_t size) {
    if (!charset_is_recoded(charset)) {
        return size >= text.size ? text.size : charset_check(charset, slice_part(text, 0, size));
    }
    const uint8_t *at = text.data, *end = text.data + text.size;
    size_t native_size = 0;
    while (at < end) {
        uint8_t native[NATIVE_BYTES_MAX];
        uint32_t internal_size, internal = internal_point_at(at, end, &internal_size);
        native_size += native_char_put(charset, internal, native);
        if (native_size > size) break;
        at += internal_size;
    }
    return (size_t)(at - text.data);
}

size_t charset_size(uint8_t charset, struct slice text) {
    if (!charset_is_recoded(charset)) return text.size;
    const uint8_t *at = text.data, *end = text.data + text.size;
    size_t native_size = 0;
    while (at < end) {
        uint8_t native[NATIVE_BYTES_MAX];
        uint32_t internal_size, internal = internal_point_at(at, end, &internal_size);
        native_size += native_char_put(charset, internal, native);
        at += internal_size;
    }
    return native_size;
}

/* Returns the length of the string's ASCII prefix. */
static size_t ascii_size(struct slice text) {
    size_t at = 0;
    while (at + 8 <= text.size && (load_le64(text.data + at) & UINT64_C(0x8080808080808080)) == 0) {
        at += 8;
    }
    while (at < text.size && text.data[at] < 0x80) at++;
    return at;
}

size_t charset_check(uint8_t charset, struct slice text) {
    if (charset == CHARSET_BINARY || charset_high[charset] != NULL) return text.size;
    size_t at = ascii_size(text);
    if (charset == CHARSET_ASCII) return at;
    while (at < text.size) {
        uint32_t size;
        char_at(charset, text.data + at, text.data + text.size, &size);
        bool stray = size == 1 && text.data[at] >= 0x80;
        if (stray || (size == 4 && charset == CHARSET_UTF8MB3)) return at;
        at += size;
    }
    return at;
}

/* --- conversion --- */

/* Encodes code points in the character set `charset`. For a single-byte set it holds a chained hash
 * table from code point to byte, indexed by the low six bits of the code point. */
struct encoder {
    uint8_t charset, from;
    uint8_t first[64], next[128]; /* chain heads and links: a byte from 0x80 up, or 0 for none */
};

static void encoder_open(struct encoder *encoder, uint8_t charset) {
    encoder->charset = charset;
    const uint16_t *high = charset_high[charset];
    if (high == NULL) return;
    memset(encoder->first, 0, sizeof encoder->first);
    for (uint32_t byte = 0xff; byte >= 0x80; byte--) {
        uint8_t *first = &encoder->first[high[byte - 0x80] & 63];
        encoder->next[byte - 0x80] = *first;
        *first = (uint8_t)byte;
    }
}

/* Appends a character in the encoder's character set. Returns false if that set lacks the
 * character. */
static bool char_encode(const struct encoder *encoder, uint32_t code_point, struct buffer *out) {
    uint8_t bytes[UTF8_BYTES_MAX], charset = encoder->charset;
    uint32_t code_point_max = charset == CHARSET_UTF8MB4   ? 0x10ffff
                              : charset == CHARSET_UTF8MB3 ? 0xffff
                                                           : 0x7f;
    if (charset_is_recoded(charset)) {
        bool is_there = charset_has(charset, code_point);
        if (is_there) internal_point_append(out, code_point);
        return is_there;
    }
    if (code_point <= code_point_max) {
        buffer_append(out, slice_of(bytes, utf8_encode(code_point, bytes)));
        return true;
    }
    const uint16_t *high = charset_high[charset];
    uint8_t byte = high == NULL ? 0 : encoder->first[code_point & 63];
    while (byte != 0 && high[byte - 0x80] != code_point) byte = encoder->next[byte - 0x80];
    if (charset == CHARSET_TIS620 && code_point == CODE_POINT_STRAY) byte = 0xff;
    if (byte != 0) buffer_append_byte(out, byte);
    return byte != 0;
}

#define READ_BYTES 16384u /* the input that is converted between two yields */

/* Decodes the first code unit of a ucs2, utf16 or utf32 string whose length is not a multiple of
 * the unit size, padding it on the left with zeros. Returns the number of bytes consumed. */
static size_t read_cut_unit(uint8_t charset, struct slice bytes, struct buffer *out) {
    uint32_t unit = charset_unit(charset), size;
    size_t there = bytes.size % unit;
    uint8_t whole[NATIVE_BYTES_MAX] = {0};
    if (there == 0) return 0;
    memcpy(whole + unit - there, bytes.data, there);
    internal_point_append(out, native_char_at(charset, whole, whole + unit, &size));
    return there;
}

void charset_read(uint8_t charset, struct slice bytes, size_t *at, struct buffer *out) {
    const uint8_t *end = bytes.data + bytes.size;
    if (*at == 0) *at = read_cut_unit(charset, bytes, out);
    size_t enough = MIN(*at + READ_BYTES, bytes.size);
    while (*at < enough) {
        uint32_t size;
        internal_point_append(out, native_char_at(charset, bytes.data + *at, end, &size));
        *at += size;
    }
}

size_t charset_whole(uint8_t charset, struct slice bytes) {
    const uint8_t *at = bytes.data, *end = bytes.data + bytes.size;
    while (end - at >= NATIVE_BYTES_MAX) {
        uint32_t size;
        native_char_at(charset, at, end, &size);
        at += size;
    }
    return (size_t)(at - bytes.data);
}

static struct slice text_of_native_bytes(uint8_t charset, struct slice bytes, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    buffer_reserve(&text, bytes.size);
    for (size_t at = 0; at < bytes.size;) charset_read(charset, bytes, &at, &text);
    return buffer_slice(&text);
}

static struct slice native_bytes_of_text(uint8_t charset, struct slice text, struct arena *arena) {
    struct buffer bytes = buffer_of(arena);
    buffer_reserve(&bytes, text.size);
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end) {
        uint8_t native[NATIVE_BYTES_MAX];
        uint32_t internal_size, internal = internal_point_at(at, end, &internal_size);
        buffer_append(&bytes, slice_of(native, native_char_put(charset, internal, native)));
        at += internal_size;
    }
    return buffer_slice(&bytes);
}

/* Converts the character at `at` and appends it. Appends '?' and returns TRUNCATED if the target
 * set lacks the character. Returns INVALID for an ill-formed byte. */
static enum status char_convert(const struct encoder *encoder, const uint8_t *at,
                                const uint8_t *end, uint32_t *size_out, struct buffer *out) {
    uint8_t from = encoder->from;
    if (from == CHARSET_UTF8MB3 && encoder->charset == from && *at >= 0xf0) end = at + 1;
    uint32_t code_point = char_at(from, at, end, size_out);
    bool is_stray = *size_out == 1 && *at >= 0x80 && code_point == CODE_POINT_STRAY;
    if (from == CHARSET_TIS620) is_stray = false; /* Its unassigned bytes stand for U+FFFD. */
    if (is_stray && charset_is_utf8(from) && charset_is_recoded(encoder->charset)) {
        /* Preserve an ill-formed byte from a literal, so that charset_check can report it. */
        if (*at < 0xf4 || encoder->charset == CHARSET_GB18030)
            code_point = internal_point_at(at, end, size_out);
        internal_point_append(out, code_point);
        return STATUS_INVALID;
    }
    if (charset_is_recoded(from)) code_point = point_of_internal(from, code_point);
    if (!is_stray && code_point != POINT_NONE && char_encode(encoder, code_point, out))
        return STATUS_OK;
    buffer_append_byte(out, '?');
    return is_stray ? STATUS_INVALID : STATUS_TRUNCATED;
}

/* Returns whether the string is known to have the same internal bytes in both character sets. */
static bool is_same_text(uint8_t from, uint8_t to, struct slice text) {
    if (from == to || text.size == 0) return true;
    if (from == CHARSET_BINARY && charset_is_recoded(to)) return false;
    if (to == CHARSET_BINARY) return !charset_is_recoded(from);
    return to != CHARSET_SWE7 && ascii_size(text) == text.size;
}

enum status charset_convert(uint8_t from, uint8_t to, struct slice text, struct arena *arena,
                            struct slice *out) {
    *out = text;
    if (is_same_text(from, to, text)) return STATUS_OK;
    if (to == CHARSET_BINARY || (from == CHARSET_BINARY && charset_is_recoded(to))) {
        *out = to == CHARSET_BINARY ? native_bytes_of_text(from, text, arena)
                                    : text_of_native_bytes(to, text, arena);
        return STATUS_OK;
    }
    /* Binary input is taken to be in the target character set. */
    if (from == CHARSET_BINARY) from = to;
    if (charset_check(from, text) == text.size &&
        (from == to || (from == CHARSET_UTF8MB3 && to == CHARSET_UTF8MB4))) {
        return STATUS_OK;
    }
    struct buffer buffer = buffer_of(arena);
    struct encoder encoder;
    encoder_open(&encoder, to);
    encoder.from = from;
    enum status status = STATUS_OK;
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end) {
        uint32_t size;
        enum status one = char_convert(&encoder, at, end, &size, &buffer);
        if (one == STATUS_INVALID || status == STATUS_OK) status = one;
        at += size;
    }
    *out = buffer_slice(&buffer);
    return status;
}

/* --- long strings --- */

struct slice charset_piece(uint8_t charset, struct slice text, size_t at, size_t size) {
    size_t end = MIN(at + size, text.size);
    bool is_cut = end < text.size && (charset_is_utf8(charset) || charset_is_recoded(charset));
    for (int i = 1; is_cut && i < 4 && (text.data[end] & 0xc0) == 0x80; i++) end--;
    return slice_part(text, at, end - at);
}

size_t charset_check_yielding(uint8_t charset, struct slice text, struct waiter *waiter) {
    for (size_t at = 0;; waiter_yield(waiter)) {
        const struct slice piece = charset_piece(charset, text, at, WAIT_TURN_BYTES);
        size_t valid = charset_check(charset, piece);
        at += valid;
        if (valid < piece.size || at == text.size) return at;
    }
}

/* Converts text from a character set that is held as UTF-8 internally, such as UCS-2, yielding
 * between pieces. The input cannot be split in advance, because its character boundaries are found
 * only by decoding from the start. */
static struct slice read_yielding(uint8_t charset, struct slice bytes, struct charset_work work) {
    struct buffer text = buffer_of(work.arena);
    buffer_reserve(&text, bytes.size);
    for (size_t at = 0; at < bytes.size; waiter_yield(work.waiter))
        charset_read(charset, bytes, &at, &text);
    return buffer_slice(&text);
}

/* Converts one piece of a long string. If its bytes change, *piece_io then points into `room`, a
 * buffer that is reused for every piece. */
static enum status piece_convert(uint8_t from, uint8_t to, struct slice *piece_io,
                                 struct buffer *room) {
    struct arena scratch;
    struct slice converted;
    arena_open(&scratch, room->arena->source, 0);
    enum status status = charset_convert(from, to, *piece_io, &scratch, &converted);
    if (converted.data != piece_io->data) {
        room->size = 0;
        buffer_append(room, converted);
        *piece_io = buffer_slice(room);
    }
    arena_close(&scratch);
    return status;
}

/* Appends a converted piece to the result `made`. The result stays empty until a piece differs from
 * its input, so a string that needs no change is never copied. */
static void piece_keep(struct slice before, struct slice piece, struct slice converted,
                       struct buffer *made, struct waiter *waiter) {
    if (made->size == 0 && converted.data == piece.data && converted.size == piece.size) return;
    if (made->size == 0) yielding_append(waiter, made, before);
    yielding_append(waiter, made, converted);
}

enum status charset_convert_yielding(uint8_t from, uint8_t to, struct slice text,
                                     struct charset_work work, struct slice *out) {
    if (text.size <= READ_BYTES) return charset_convert(from, to, text, work.arena, out);
    if (from == CHARSET_BINARY && charset_is_recoded(to)) {
        *out = read_yielding(to, text, work);
        return STATUS_OK;
    }
    struct buffer made = buffer_of(work.arena), converted = made;
    enum status status = STATUS_OK;
    for (size_t at = 0; at < text.size; waiter_yield(work.waiter)) {
        uint8_t read_as = from == CHARSET_BINARY ? to : from;
        struct slice piece = charset_piece(read_as, text, at, READ_BYTES), one = piece;
        enum status met = piece_convert(from, to, &one, &converted);
        if (met == STATUS_INVALID || status == STATUS_OK) status = met;
        if (made.size + one.size > UINT32_MAX) { /* A value's size has only 32 bits. */
            *out = SLICE_EMPTY;
            return STATUS_TOO_LARGE;
        }
        piece_keep(slice_part(text, 0, at), piece, one, &made, work.waiter);
        at += piece.size;
    }
    *out = made.size == 0 ? text : buffer_slice(&made);
    return status;
}

/* --- case mapping --- */

static bool ascii_has_case(struct slice text, enum letter_case to) {
    uint8_t first = to == LETTER_UPPER ? 'a' : 'A';
    for (size_t i = 0; i < text.size; i++) {
        if ((uint8_t)(text.data[i] - first) < 26) return true;
    }
    return false;
}

static struct slice ascii_change_case(struct slice text, enum letter_case to, struct arena *arena) {
    if (!ascii_has_case(text, to)) return text;
    uint8_t first = to == LETTER_UPPER ? 'a' : 'A';
    uint8_t *changed = arena_alloc(arena, text.size);
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i];
        changed[i] = (uint8_t)(byte - first) < 26 ? byte ^ 0x20 : byte;
    }
    return slice_of(changed, text.size);
}

struct case_rules {
    uint8_t charset;
    bool is_turkish; /* i pairs with İ, and ı with I. */
    int version;     /* of Unicode */
};

/* The letters whose case MySQL changes unlike Unicode in a single-byte set. UPPER turns each of
 * `small` into the same place of `capital`, and no function changes those of `caseless`. */
static const struct case_exceptions {
    const uint16_t *small, *capital, *caseless;
} case_exceptions[CHARSET_COUNT] = {
    [CHARSET_CP850] = {u"âàêëèïîìôòûùÿáíóú", u"AAEEEIIIOOUUYAIOU",
                       u"øãðıõþýØÁÂÀÃÐÊËÈÍÎÏÌÓÔÒÕÞÚÛÙÝ"},
    [CHARSET_DEC8] = {u"", u"", u"œŒ"},
    [CHARSET_GREEK] = {u"ΐάέήίΰόύώ", u"ΪΑΕΗΙΫΟΥΩ", u""},
    [CHARSET_MACROMAN] = {u"", u"", u"œŒı"},
};

static uint32_t char_change_case(struct case_rules rules, uint32_t c, enum letter_case to) {
    const struct case_exceptions *own = &case_exceptions[rules.charset];
    for (size_t i = 0; own->small != NULL && to == LETTER_UPPER && own->small[i] != 0; i++)
        if (own->small[i] == c) return own->capital[i];
    for (size_t i = 0; own->caseless != NULL && own->caseless[i] != 0; i++)
        if (own->caseless[i] == c) return c;
    if (rules.is_turkish && c == (to == LETTER_UPPER ? 'i' : 'I')) return c == 'i' ? 0x130 : 0x131;
    /* The lunate sigma had no capital of its own before Unicode 4. */
    if (c == 0x3f2 && to == LETTER_UPPER && rules.version < 400) return 0x3a3;
    const uint32_t other = (to == LETTER_UPPER ? unicode_upper : unicode_lower)(c, rules.version);
    /* MySQL's latin1 has only the pairs of ISO 8859-1. */
    return rules.charset == CHARSET_LATIN1 && (c | other) > 0xff ? c : other;
}

static struct slice change_case(struct case_rules rules, struct slice text, enum letter_case to,
                                struct arena *arena) {
    const uint8_t charset = rules.charset;
    if (!rules.is_turkish && ascii_size(text) == text.size)
        return ascii_change_case(text, to, arena);
    struct buffer buffer = buffer_of(arena);
    struct encoder encoder;
    encoder_open(&encoder, charset);
    buffer_reserve(&buffer, text.size);
    const uint8_t *at = text.data, *end = text.data + text.size;
    while (at < end) {
        uint32_t size;
        uint32_t code_point = char_at(charset, at, end, &size);
        uint32_t changed = char_change_case(rules, code_point, to);
        bool stray = size == 1 && *at >= 0x80 && code_point == CODE_POINT_STRAY;
        if (stray || changed == code_point || !char_encode(&encoder, changed, &buffer)) {
            buffer_append(&buffer, slice_of(at, size));
        }
        at += size;
    }
    return buffer_slice(&buffer);
}

struct slice collation_change_case(uint16_t id, struct slice text, enum letter_case to,
                                   struct arena *arena) {
    if (id == COLLATION_BINARY) return text;
    const struct collation *collation = collation_find(id);
    const uint8_t charset = collation->charset;
    const struct case_rules rules = {
        charset, charset == CHARSET_LATIN5 || collation->tailoring == &old_turkish,
        collation->ducet == &ducet_5 ? 502
        : charset == CHARSET_GB18030 ? 603
        : collation->pad_space       ? 300
                                     : 900};
    return change_case(rules, text, to, arena);
}

struct slice charset_lower_name(struct slice name, struct arena *arena) {
    const struct case_rules rules = {.charset = CHARSET_UTF8MB4, .version = UNICODE_VERSION};
    return change_case(rules, name, LETTER_LOWER, arena);
}
