/* collation_codes.c: the collations of the East Asian character sets, of swe7, Thai and German.
 *
 * As in MySQL, these collations order characters by their native bytes, so each byte of a character
 * is one weight. In the _ci collations, ASCII letters have the weights of their capitals.
 *
 * The pinyin collations of gbk and gb18030 put Chinese characters after all others, ordered by
 * their reading. Their weights look like this:
 *
 *   41                  an ASCII letter
 *   a1 a1               a two-byte symbol, by its native code
 *   aa 00 04 10         a four-byte character, by its code point
 *   ae 01 to ff b4      a Chinese character, by its position in the pinyin list
 *   ff ff fe 50         a user-defined or unlisted character, by its native code
 */

#include "row/text/charset_codes.h"
#include "row/text/collation_private.h"
#include "row/text/unicode.h"

#define SIGN_LAST_BYTE  0xa9u /* the highest lead byte of a two-byte symbol */
#define FOUR_BYTES_MARK 0xaau
#define READINGS_FIRST  0xae00u
#define UNLISTED_MARK   0xffu

static uint8_t upper(uint8_t byte) { return byte >= 'a' && byte <= 'z' ? byte ^ 0x20 : byte; }

/* Returns the weight of an upper-cased ASCII byte. In gbk, gb2312 and big5, a few symbols sort like
 * the Swedish letters that have the same bytes in swe7. */
static uint8_t sign_weight(uint8_t charset, uint8_t byte) {
    if (charset != CHARSET_GBK && charset != CHARSET_GB2312 && charset != CHARSET_BIG5) return byte;
    switch (byte) {
    case '[': return 0x5c;
    case '\\': return 0x5d;
    case ']': return 0x5b;
    case '~': return 'Y';
    case '`': return charset == CHARSET_BIG5 ? 'E' : byte;
    }
    return byte;
}

/* Returns the case-insensitive weight of a swe7 byte. E-acute sorts as E and U-umlaut as Y. A-ring,
 * A-umlaut and O-umlaut sort after Z. */
static uint8_t swedish_weight(uint8_t byte) {
    if (byte >= 0x60 && byte < 0x7f) byte -= 0x20;
    switch (byte) {
    case 0x40: return 'E';
    case 0x5b: return 0x5c;
    case 0x5c: return 0x5d;
    case 0x5d: return 0x5b;
    case 0x5e: return 'Y';
    }
    return byte;
}

static uint32_t put_two(uint32_t number, uint8_t *weights) {
    weights[0] = (uint8_t)(number >> 8);
    weights[1] = (uint8_t)number;
    return 2;
}

static uint32_t pinyin_weights(uint8_t charset, uint32_t internal, uint8_t *weights) {
    if (charset == CHARSET_GB18030) internal = unicode_upper(internal, UNICODE_VERSION);
    uint32_t reading =
        internal < 0x10000 ? pinyin_pages[pinyin_index[internal >> 8]][internal & 0xff] : 0;
    if (reading != 0) return put_two(READINGS_FIRST + reading, weights);
    uint32_t code = native_code_of(charset, internal);
    if (code == 0) {
        weights[0] = FOUR_BYTES_MARK;
        weights[1] = (uint8_t)(internal >> 16);
        return 2 + put_two(internal & 0xffff, weights + 2);
    }
    if (code >> 8 <= SIGN_LAST_BYTE) return put_two(code, weights);
    weights[0] = weights[1] = UNLISTED_MARK;
    return 2 + put_two(code, weights + 2);
}

/* Follows the German phone book (DIN 5007-2). */
static uint32_t german_weights(uint8_t byte, uint8_t *weights) {
    const uint8_t lower = byte | 0x20;
    if (byte == 0xdf) return put_two('S' << 8 | 'S', weights);
    if (lower == 0xe4) return put_two('A' << 8 | 'E', weights);
    if (lower == 0xf6) return put_two('O' << 8 | 'E', weights);
    if (lower == 0xfc) return put_two('U' << 8 | 'E', weights);
    if (lower == 0xe5 || byte == 0xff) byte = byte == 0xff ? 'Y' : 'A';
    weights[0] = collation_find(COLLATION_LATIN1_SWEDISH_CI)->table8[byte];
    return 1;
}

uint32_t code_weights(const struct collation *collation, uint32_t internal, uint8_t *weights) {
    if (collation->codes == CODES_GERMAN) return german_weights((uint8_t)internal, weights);
    if (collation->codes == CODES_THAI) {
        weights[0] = (uint8_t)(internal >= 'A' && internal <= 'Z' ? internal | 0x20 : internal);
        return 1;
    }
    if (collation->codes == CODES_PINYIN && internal >= 0x80)
        return pinyin_weights(collation->charset, internal, weights);
    uint32_t count = native_char_put(collation->charset, internal, weights);
    if (count > 1 || collation->codes == CODES_UNCHANGED) return count;
    weights[0] = collation->codes == CODES_SWEDISH
                     ? swedish_weight(weights[0])
                     : sign_weight(collation->charset, upper(weights[0]));
    return count;
}
