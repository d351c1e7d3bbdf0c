/* row/text/collation_private.h: what collation.c, like.c and charset.c share: generated weights,
 * decoding. */
#ifndef ROW_COLLATION_PRIVATE_H
#define ROW_COLLATION_PRIVATE_H

#include "base/utf8.h"
#include "row/text/collation.h"

/* --- made by collation_tables.py --- */

#define DUCET_NONE      UINT32_MAX
#define DUCET_EXPANSION 0x40000000u /* | place in the expansions << 6 | count */
/* The weights of one version. */
struct ducet {
    const uint16_t *index; /* 0x1100 pages */
    const uint32_t (*pages)[256];
    const uint32_t *expansions;
    const uint16_t *ascii; /* 128 primary weights; 0: ignorable */
    uint8_t version;
};
extern const struct ducet ducet_4, ducet_5, ducet_13;
extern const uint16_t general_index[0x100];
extern const uint16_t general_pages[][256];
extern const uint16_t pinyin_index[0x100]; /* places among Chinese characters, from 1 */
extern const uint16_t pinyin_pages[][256];

/* A character, or several side by side, that a language orders in its own way. */
struct tailored {
    uint32_t points[4]; /* 0: no more */
    uint32_t elements;  /* place in tailored_elements << 6 | count */
};
struct tailoring {
    const struct tailored *entries; /* by the first character; then the longest first */
    uint32_t count;
    uint64_t ascii[2]; /* characters below 80 that one begins with, as bits */
};
/* Above version 13. */
extern const struct tailoring tailoring_cs, tailoring_da, tailoring_de_pb, tailoring_eo,
    tailoring_es, tailoring_es_trad, tailoring_et, tailoring_hr, tailoring_hu, tailoring_is,
    tailoring_la, tailoring_lt, tailoring_lv, tailoring_nb, tailoring_nn, tailoring_pl,
    tailoring_ro, tailoring_sk, tailoring_sl, tailoring_sv, tailoring_tr, tailoring_vi;
/* Above version 4. */
extern const struct tailoring old_croatian, old_czech, old_danish, old_esperanto, old_estonian,
    old_german2, old_hungarian, old_icelandic, old_latvian, old_lithuanian, old_persian, old_polish,
    old_roman, old_romanian, old_sinhala, old_slovak, old_slovenian, old_spanish, old_spanish2,
    old_swedish, old_turkish, old_vietnamese;
extern const uint32_t tailored_elements[];

/* Collation elements of one code point that has no single element in the table; at most this many.
 */
#define DUCET_ELEMENT_COUNT_MAX 64

/* An element is primary << 14 | secondary << 5 | tertiary. */
static inline uint32_t element_weight(uint32_t element, uint32_t level) {
    if (level == 1) return element >> 14;
    return level == 2 ? element >> 5 & 0x1ff : element & 0x1f;
}
/* The table's entry: an element, or DUCET_NONE, or an expansion. */
static inline uint32_t ducet_entry(const struct ducet *ducet, uint32_t code_point) {
    return ducet->pages[ducet->index[code_point >> 8]][code_point & 0xff];
}
/* The character's first weight, where the table has it at hand; else 0. */
static inline uint32_t ducet_first_weight(const struct ducet *ducet, uint32_t code_point) {
    uint32_t entry = ducet_entry(ducet, code_point);
    if (entry == DUCET_NONE) return 0;
    if (entry >= DUCET_EXPANSION) entry = ducet->expansions[(entry - DUCET_EXPANSION) >> 6];
    return element_weight(entry, 1);
}

/* --- elements (collation_elements.c) --- */

/* All elements of a code point alone: into `made` (4 places) or in a table; their count. */
uint32_t char_elements(const struct collation *collation, uint32_t code_point, uint32_t *made,
                       const uint32_t **elements_out);
/* The same, whatever a language says. */
uint32_t ducet_elements(const struct ducet *ducet, uint32_t code_point, uint32_t *made,
                        const uint32_t **elements_out);
static inline bool begins_tailored(const struct tailoring *tailoring, uint8_t ascii) {
    return (tailoring->ascii[ascii / 64] >> ascii % 64 & 1) != 0;
}
/* The first entry that begins with the code point; the count: none. */
uint32_t tailored_first(const struct tailoring *tailoring, uint32_t code_point);
/* The elements of the longest sequence that begins with the code point and goes on at *at, which
 * moves behind it; 0: the language has nothing to say. */
uint32_t tailored_find(const struct collation *collation, uint32_t code_point, const uint8_t **at,
                       const uint8_t *end, const uint32_t **elements_out);

static inline uint32_t general_weight(uint32_t code_point) {
    if (code_point > 0xffff) return 0xfffd;
    return (code_point + general_pages[general_index[code_point >> 8]][code_point & 0xff]) & 0xffff;
}

/* Weights of a character by its bytes (collation_codes.c): each a byte, at most four; their count.
 */
#define CODE_WEIGHTS_MAX 4
uint32_t code_weights(const struct collation *collation, uint32_t kept, uint8_t *weights);

/* --- sums of weights (search.c) --- */

#define SEARCH_CHARS_A_STEP 262144u /* a millisecond or two */

void weight_sums_open(struct weight_sums *sums);
/* Adds the character at `at`; its bytes. */
uint32_t weight_sums_add(struct weight_sums *sums, const struct collation *collation,
                         const uint8_t *at, const uint8_t *end);
/* Could the text between `from` and `to` be equal to the whole one? */
bool weight_sums_may_equal(const struct weight_sums *from, const struct weight_sums *to,
                           const struct weight_sums *whole);

/* --- decoding --- */

#define CODE_POINT_STRAY 0xfffdu /* what an ill-formed byte counts as */

/* The code point at `at` (at < end), *size_out bytes long; an ill-formed byte gives
 * CODE_POINT_STRAY and 1. */
static inline uint32_t code_point_at(const uint8_t *at, const uint8_t *end, uint32_t *size_out) {
    uint32_t code;
    size_t size = utf8_decode(at, end, &code);
    *size_out = size == 0 ? 1 : (uint32_t)size;
    return size == 0 ? CODE_POINT_STRAY : code;
}

/* Are texts UTF-8 here? */
static inline bool charset_is_utf8(uint8_t charset) {
    return charset >= CHARSET_UTF8MB3 && charset <= CHARSET_SWE7;
}

/* Code points of bytes 80 to ff in sets of one byte a character, 0 where there is none; NULL:
 * another set. */
extern const uint16_t *const charset_high[CHARSET_COUNT];

/* The same in any character set; bytes of binary are code points. */
static inline uint32_t char_at(uint8_t charset, const uint8_t *at, const uint8_t *end,
                               uint32_t *size_out) {
    *size_out = 1;
    if (*at < 0x80) return *at;
    if (charset_is_utf8(charset)) return code_point_at(at, end, size_out);
    if (charset_high[charset] == NULL) return charset == CHARSET_ASCII ? CODE_POINT_STRAY : *at;
    uint32_t code_point = charset_high[charset][*at - 0x80];
    return code_point != 0 ? code_point : CODE_POINT_STRAY;
}

#endif
