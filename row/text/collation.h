/* row/text/collation.h: character sets and collations: order, equality, hash, sort keys, LIKE,
 * case.
 *
 * Ids and names are MySQL's, because clients send and read them. Text is stored in its column's
 * character set, always well-formed (charset_check at the border); these functions still bear any
 * bytes.
 *
 * Orders (docs/MYSQL.md lists the same):
 *   utf8mb4_0900_*        DUCET 13 (MySQL: 9), no contractions; NO PAD
 *   utf8mb4_sv_0900_* ..  the same with what the language orders otherwise, contractions too
 *   utf8mb4_unicode_ci    primary weights of DUCET 4, no contractions; PAD SPACE
 *   utf8mb4_unicode_520_ci the same of DUCET 5.2
 *   utf8mb4_polish_ci ..  DUCET 4 with what the language orders otherwise
 *   *_general_ci          upper-case base letter of each character, with exceptions; PAD SPACE
 *   latin1_swedish_ci, cp1251_general_ci ..    a weight a byte, as in MySQL; PAD SPACE
 *   gbk_chinese_ci, sjis_japanese_ci ..        a character's bytes; PAD SPACE
 *   *_bin                 code points, or bytes; PAD SPACE but for utf8mb4_0900_bin
 *   binary                bytes; NO PAD
 */
#ifndef ROW_COLLATION_H
#define ROW_COLLATION_H

#include "base/arena.h"
#include "base/bytes.h"
#include "base/status.h"

enum collation_id {
    COLLATION_NONE = 0,
    COLLATION_LATIN1_SWEDISH_CI = 8,
    COLLATION_ASCII_GENERAL_CI = 11,
    COLLATION_UTF8MB3_GENERAL_CI = 33,
    COLLATION_UTF8MB4_GENERAL_CI = 45,
    COLLATION_UTF8MB4_BIN = 46,
    COLLATION_LATIN1_BIN = 47,
    COLLATION_BINARY = 63,
    COLLATION_ASCII_BIN = 65,
    COLLATION_UTF8MB3_BIN = 83,
    COLLATION_UTF8MB3_UNICODE_CI = 192,
    COLLATION_UTF8MB4_UNICODE_CI = 224,
    COLLATION_UTF8MB4_UNICODE_520_CI = 246,
    COLLATION_UTF8MB4_0900_AI_CI = 255,
    COLLATION_UTF8MB4_0900_AS_CS = 278,
    COLLATION_UTF8MB4_0900_AS_CI = 305,
    COLLATION_UTF8MB4_0900_BIN = 309,
};
#define COLLATION_DEFAULT COLLATION_UTF8MB4_0900_AI_CI
/* Version of the weights behind sort keys: one more with each change; the dictionary records it. */
#define COLLATION_WEIGHTS_VERSION 14

enum charset_id {
    CHARSET_BINARY,
    CHARSET_ASCII,
    CHARSET_LATIN1, /* MySQL's latin1 is cp1252 with its five holes kept */
    CHARSET_UTF8MB3,
    CHARSET_UTF8MB4,
    /* kept as UTF-8: row/text/charset_codes.c */
    CHARSET_UCS2,
    CHARSET_UTF16,
    CHARSET_UTF16LE,
    CHARSET_UTF32,
    CHARSET_BIG5,
    CHARSET_CP932,
    CHARSET_EUCJPMS,
    CHARSET_EUCKR,
    CHARSET_GB18030,
    CHARSET_GB2312,
    CHARSET_GBK,
    CHARSET_SJIS,
    CHARSET_UJIS,
    CHARSET_SWE7,
    /* one byte a character: row/text/single_byte.def */
    CHARSET_ARMSCII8,
    CHARSET_CP1250,
    CHARSET_CP1251,
    CHARSET_CP1256,
    CHARSET_CP1257,
    CHARSET_CP850,
    CHARSET_CP852,
    CHARSET_CP866,
    CHARSET_DEC8,
    CHARSET_GEOSTD8,
    CHARSET_GREEK,
    CHARSET_HEBREW,
    CHARSET_HP8,
    CHARSET_KEYBCS2,
    CHARSET_KOI8R,
    CHARSET_KOI8U,
    CHARSET_LATIN2,
    CHARSET_LATIN5,
    CHARSET_LATIN7,
    CHARSET_MACCE,
    CHARSET_MACROMAN,
    CHARSET_TIS620,
    CHARSET_COUNT
};
/* Are texts kept as UTF-8 and not by the bytes that the set has for them? Those are made by
 * charset_convert into CHARSET_BINARY, and read by one from there. */
static inline bool charset_is_recoded(uint8_t charset) {
    return charset >= CHARSET_UCS2 && charset <= CHARSET_SWE7;
}
/* Bytes of its smallest character. */
static inline uint32_t charset_unit(uint8_t charset) {
    return charset == CHARSET_UTF32                             ? 4
           : charset >= CHARSET_UCS2 && charset < CHARSET_UTF32 ? 2
                                                                : 1;
}
/* Texts of the others are not what their bytes in utf8mb4 would be. */
static inline bool charset_is_part_of_utf8mb4(uint8_t charset) {
    return charset == CHARSET_BINARY || charset == CHARSET_ASCII || charset == CHARSET_UTF8MB3 ||
           charset == CHARSET_UTF8MB4;
}

enum collation_order { /* how weights are made */
                       COLLATION_ORDER_BYTES,
                       COLLATION_ORDER_TABLE8, /* one byte, one weight */
                       COLLATION_ORDER_GENERAL,
                       COLLATION_ORDER_DUCET,
                       COLLATION_ORDER_CODES, /* by the set's own bytes: collation_codes.c */
};
/* What of them is not in the order of bytes. */
enum collation_codes {
    CODES_AS_THEY_ARE,
    CODES_NOCASE, /* a as A; no letters but ASCII's */
    CODES_SWEDISH,
    CODES_PINYIN, /* Chinese characters by their reading, behind all others */
};

struct collation {
    uint16_t id;
    uint8_t charset; /* enum charset_id */
    uint8_t order;   /* enum collation_order */
    uint8_t levels;  /* DUCET: 1, 2 or 3 */
    bool pad_space;  /* trailing spaces do not count */
    bool is_default; /* of its character set */
    bool is_binary;  /* *_bin and binary: case and accents count */
    const char *name;
    const uint8_t *table8;             /* TABLE8: 256 weights */
    const struct ducet *ducet;         /* DUCET: its weights */
    const struct tailoring *tailoring; /* DUCET: a language's; or NULL */
    uint8_t codes;                     /* CODES: enum collation_codes */
};
struct charset {
    uint8_t id;
    uint8_t bytes_per_char_max;
    uint16_t collation_default;
    uint16_t collation_binary;
    const char *name, *description;
};

/* NULL when the id or name is not known here (MySQL 1273, 1115). Names without regard to case;
 * "utf8" is utf8mb3. */
const struct collation *collation_find(uint32_t id);
const struct collation *collation_find_name(struct slice name);
/* For SHOW COLLATION: the n-th, NULL past the last. */
const struct collation *collation_at(size_t index);
const struct charset *charset_find(uint8_t id);
const struct charset *charset_find_name(struct slice name);
/* Of a collation id that is known. */
const struct charset *collation_charset(uint16_t id);

/* --- order; ids must be known ones (collation_find), any bytes do --- */

int collation_compare(uint16_t id, struct slice a, struct slice b);
#define COLLATION_BYTES_SHORT 256 /* a shorter text is not worth counting (base/work_budget.h) */
struct work_budget;
struct waiter;
/* The same for texts of any length, at the cost of what is read of them. The result says nothing
 * when the effort is over its limit afterwards. */
int collation_compare_long(uint16_t id, struct slice a, struct slice b,
                           struct work_budget *work_budget);
bool collation_equal(uint16_t id, struct slice a, struct slice b);
/* Equal strings hash equally. */
uint64_t collation_hash(uint16_t id, struct slice text, uint64_t seed);
/* Appends a key whose memcmp order is the collation's order, also when more bytes follow both keys
 * (no key is a prefix of another). Equal strings have equal keys. */
void collation_sort_key(uint16_t id, struct slice text, struct buffer *out);
/* The first weights as a number that rises with the text, but not strictly (base/head_sort.h).
 * `work_budget` may be NULL; it has no limit. */
uint64_t collation_head(uint16_t id, struct slice text, struct work_budget *work_budget);
/* The weights alone, as WEIGHT_STRING shows them; between two levels stands 0. Each call appends
 * those of some 256 KiB of text; false: they were the last. Begins with the first two fields. */
struct weights_reader {
    struct slice text;
    uint16_t collation;
    uint32_t level; /* done so far */
    size_t at;      /* of the next one */
};
bool collation_weights(struct weights_reader *reader, struct buffer *out);
/* Appends bytes that start the key of every string that starts with `prefix` (for LIKE 'abc%'; keys
 * of other strings may start with them too). */
void collation_prefix_key(uint16_t id, struct slice prefix, struct buffer *out);

/* The escape character that `text` is: a code point, or a byte of a set of one byte a character; 0
 * for none. False when it is more than one. */
bool collation_escape(uint16_t id, struct slice text, uint32_t *escape_out);
/* `escape` as collation_escape gives it. */
bool collation_like(uint16_t id, struct slice text, struct slice pattern, uint32_t escape);
/* The same at the cost of what is read, as collation_compare_long. */
bool collation_like_long(uint16_t id, struct slice text, struct slice pattern, uint32_t escape,
                         struct work_budget *work_budget);
/* The same in steps, for who may stop in between: BUSY until the answer is there. */
struct like_search;
struct like_search *collation_like_open(uint16_t id, struct slice text, struct slice pattern,
                                        uint32_t escape, struct arena *arena);
/* Others run within a step, too: one reads as much of the pattern as there is. */
void collation_like_pace(struct like_search *search, struct waiter *waiter);
MUST_USE enum status collation_like_step(struct like_search *search, bool *matches_out);
/* Whether a match may take as many steps as text and pattern together multiplied: one with _ in a
 * long part between two %. */
bool collation_like_is_slow(uint16_t id, struct slice pattern, uint32_t escape);
/* The literal prefix before the first wildcard, unescaped into the arena. */
struct slice collation_like_prefix(uint16_t id, struct slice pattern, uint32_t escape,
                                   struct arena *arena);

/* --- where is a text in another? --- */

/* Sums of weights, each multiplied by a power of its place (search.c). */
struct weight_sums {
    uint64_t sums[3], powers[3]; /* by level */
};
struct collation_search {
    struct waiter *waiter; /* may be set: others run while a long match is made sure of */
    uint16_t id;
    struct slice text, what;
    struct weight_sums whole, from, to;
    size_t read, at, behind; /* of `what`; of the text: the part that is looked at */
};
#define SEARCH_BYTES_SHORT 262144 /* what is longer, memmem takes too long to get ready for */
void collation_search_open(struct collation_search *search, uint16_t id, struct slice text,
                           struct slice what);
/* Some thousand characters further: BUSY. OK: the first place where as many bytes as `what` has,
 * from a character's first to another's last, are equal to it; END: nowhere. All steps together
 * take text and length, not their product. */
MUST_USE enum status collation_search_step(struct collation_search *search, size_t *place_out);

/* --- characters --- */

enum letter_case { LETTER_UPPER, LETTER_LOWER };
/* In the arena (or the text itself when nothing changes). Full Unicode mapping through ICU, root
 * locale; binary strings stay. */
struct slice collation_change_case(uint16_t id, struct slice text, enum letter_case to,
                                   struct arena *arena);
/* Characters of the text; each stray byte counts as one. */
size_t charset_length(uint8_t charset, struct slice text);
/* Bytes of the first `chars` characters (all when there are fewer). */
size_t charset_offset(uint8_t charset, struct slice text, size_t chars);
/* Bytes that the text has in its set. */
size_t charset_size(uint8_t charset, struct slice text);
/* Bytes of the text's characters at the front that have at most `size` bytes in its set. */
size_t charset_fitting(uint8_t charset, struct slice text, size_t size);
/* Bytes at the front that are well-formed; text.size when all are. */
size_t charset_check(uint8_t charset, struct slice text);
/* From one character set into another: the text itself when the bytes are the same in both.
 * TRUNCATED when a character had no counterpart and became '?'. INVALID, with '?' too, for
 * ill-formed bytes; those of CHARSET_BINARY stay, for charset_check to find. */
MUST_USE enum status charset_convert(uint8_t from, uint8_t to, struct slice text,
                                     struct arena *arena, struct slice *out);
/* Both on a fiber, a piece at a time: others run in between (base/yielding_copy.h). */
struct waiter;
struct charset_work {
    struct arena *arena;
    struct waiter *waiter; /* or NULL */
};
size_t charset_check_passing(uint8_t charset, struct slice text, struct waiter *waiter);
MUST_USE enum status charset_convert_passing(uint8_t from, uint8_t to, struct slice text,
                                             struct charset_work work, struct slice *out);
/* The piece of a text that begins at `at`: `size` bytes, less what would cut a character. */
struct slice charset_piece(uint8_t charset, struct slice text, size_t at, size_t size);
/* From CHARSET_BINARY into one that is recoded, in steps: appends the text of some 256 KiB from *at
 * on, and *at moves behind them. */
void charset_read(uint8_t charset, struct slice bytes, size_t *at, struct buffer *out);
/* Of such bytes, to which more may come: those at the front that are whole characters. */
size_t charset_whole(uint8_t charset, struct slice bytes);

#endif
