/* collation_elements.c: the collation elements of a character, by the Unicode Collation Algorithm.
 *
 * The algorithm is defined in Unicode Technical Standard #10 (UTS 10). Most characters have their
 * elements in its default table, the DUCET. The elements of Hangul syllables and of characters that
 * the table lacks are computed. A language's tailoring overrides both, for single characters and
 * for contractions such as Czech "ch" (COLLATION-4).
 */
#include "row/text/collation_private.h"

#define HANGUL_FIRST  0xac00u
#define HANGUL_LAST   0xd7a3u
#define HANGUL_VOWELS 21u
#define HANGUL_FINALS 28u
#define JAMO_LEADING  0x1100u
#define JAMO_VOWEL    0x1161u
#define JAMO_FINAL    0x11a7u

static bool is_core_han(uint32_t c) {
    if (c >= 0x4e00 && c <= 0x9ffc) return true;
    return c >= 0xfa0e && c <= 0xfa29 && ducet_entry(&ducet_13, c) == DUCET_NONE;
}
static bool is_other_han(uint32_t c) {
    return (c >= 0x3400 && c <= 0x4dbf) || (c >= 0x20000 && c <= 0x2a6dd) ||
           (c >= 0x2a700 && c <= 0x2b734) || (c >= 0x2b740 && c <= 0x2b81d) ||
           (c >= 0x2b820 && c <= 0x2cea1) || (c >= 0x2ceb0 && c <= 0x2ebe0) ||
           (c >= 0x30000 && c <= 0x3134a);
}
static bool is_after_version_9(uint32_t c) {
    return (c > 0x4db5 && c < 0x4e00) || (c > 0x9fd5 && c < 0xa000) ||
           (c > 0x18aff && c < 0x20000) || (c > 0x2a6d6 && c < 0x2a700) || c > 0x2cea1;
}

/* Computes the two implicit collation elements of a code point that the table lacks (UTS 10,
 * section 10.1). */
static uint32_t implicit_elements(const struct ducet *ducet, uint32_t c, uint32_t *made) {
    uint32_t first = 0xfbc0 + (c >> 15), second = (c & 0x7fff) | 0x8000;
    if (ducet->version == 9 && is_after_version_9(c)) {
        /* The code point is unassigned. */
    } else if (is_core_han(c)) {
        first = 0xfb40 + (c >> 15);
    } else if (is_other_han(c)) {
        first = 0xfb80 + (c >> 15);
    } else if ((c >= 0x17000 && c <= 0x18aff) || (c >= 0x18d00 && c <= 0x18d8f)) {
        first = 0xfb00; /* Tangut */
        second = (c - 0x17000) | 0x8000;
    } else if (c >= 0x1b170 && c <= 0x1b2ff) {
        first = 0xfb01; /* Nushu */
        second = (c - 0x1b170) | 0x8000;
    } else if (c >= 0x18b00 && c <= 0x18cff) {
        first = 0xfb02; /* Khitan */
        second = (c - 0x18b00) | 0x8000;
    }
    const uint32_t plain = ducet_entry(ducet, 'a') & 0x7fff; /* no accent, and lower case */
    made[0] = (uint32_t)ducet->implicit[first & 0xff] << 15 | plain;
    made[1] = second << 15; /* the second element has only a primary weight */
    return 2;
}

/* Computes the collation elements of a code point that the Unicode weight table (DUCET) of version
 * 4 or 5.2 lacks, as MySQL does. Hangul syllables get no special treatment, and in version 4 all
 * characters above U+FFFF share one weight. */
static uint32_t old_implicit_elements(const struct ducet *ducet, uint32_t c, uint32_t *made) {
    bool is_core = c >= 0x4e00 && c <= 0x9fa5, is_other = c >= 0x3400 && c <= 0x4db5;
    uint32_t base = is_core ? 0xfb40 : is_other ? 0xfb80 : 0xfbc0;
    bool is_beyond = ducet->version == 4 && c > 0xffff;
    made[0] = (is_beyond ? 0xfffd : base + (c >> 15)) << 15;
    made[1] = ((c & 0x7fff) | 0x8000) << 15;
    return is_beyond ? 1 : 2;
}

static uint32_t put_jamo(const struct ducet *ducet, uint32_t jamo, uint32_t *made) {
    made[0] = ducet_entry(ducet, jamo);
    if (made[0] < DUCET_EXPANSION) return 1;
    memcpy(made, &ducet->expansions[(made[0] - DUCET_EXPANSION) >> 6], 2 * sizeof *made);
    return 2;
}

uint32_t ducet_elements(const struct ducet *ducet, uint32_t code_point, uint32_t *made,
                        const uint32_t **elements_out) {
    uint32_t entry = ducet_entry(ducet, code_point);
    *elements_out = made;
    if (entry < DUCET_EXPANSION) {
        made[0] = entry;
        return 1;
    }
    if (entry != DUCET_NONE) {
        *elements_out = &ducet->expansions[(entry - DUCET_EXPANSION) >> 6];
        return entry & (DUCET_ELEMENT_COUNT_MAX - 1);
    }
    if (ducet->version < 9) return old_implicit_elements(ducet, code_point, made);
    if (code_point < HANGUL_FIRST || code_point > HANGUL_LAST) {
        return implicit_elements(ducet, code_point, made);
    }
    uint32_t syllable = code_point - HANGUL_FIRST, final = syllable % HANGUL_FINALS;
    uint32_t count =
        put_jamo(ducet, JAMO_LEADING + syllable / (HANGUL_VOWELS * HANGUL_FINALS), made);
    count += put_jamo(ducet, JAMO_VOWEL + syllable / HANGUL_FINALS % HANGUL_VOWELS, made + count);
    return final == 0 ? count : count + put_jamo(ducet, JAMO_FINAL + final, made + count);
}

/* --- language tailorings --- */

uint32_t kana_weight(uint32_t code_point) {
    enum { HIRAGANA = 2, KATAKANA = 8 };
    const uint32_t c = code_point;
    if ((c >= 0x3041 && c <= 0x3096) || c == 0x309d || c == 0x309e) return HIRAGANA;
    const bool is_half_width = c >= 0xff66 && c <= 0xff9d;
    return is_half_width || (c >= 0x30a1 && c <= 0x30fe && c != 0x30fb) ? KATAKANA : 0;
}

uint32_t tailored_first(const struct tailoring *tailoring, uint32_t code_point) {
    uint32_t low = 0, high = tailoring->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (tailoring->entries[middle].points[0] < code_point)
            low = middle + 1;
        else
            high = middle;
    }
    bool is_there = low < tailoring->count && tailoring->entries[low].points[0] == code_point;
    return is_there ? low : tailoring->count;
}

/* Returns whether the remaining characters of a contraction (a sequence that sorts as one letter,
 * such as Czech "ch") follow at `at`. If so, it stores the position after them. */
static bool tailored_follows(const struct tailored *entry, uint8_t charset, const uint8_t *at,
                             const uint8_t *end, const uint8_t **end_out) {
    for (uint32_t i = 1; i < ARRAY_COUNT(entry->points) && entry->points[i] != 0; i++) {
        uint32_t size;
        if (at == end || char_at(charset, at, end, &size) != entry->points[i]) return false;
        at += size;
    }
    *end_out = at;
    return true;
}

uint32_t tailored_find(const struct collation *collation, uint32_t code_point, const uint8_t **at,
                       const uint8_t *end, const uint32_t **elements_out) {
    const struct tailoring *tailoring = collation->tailoring;
    if (code_point < 0x80 && !begins_tailored(tailoring, (uint8_t)code_point)) return 0;
    for (uint32_t i = tailored_first(tailoring, code_point);
         i < tailoring->count && tailoring->entries[i].points[0] == code_point; i++) {
        const struct tailored *entry = &tailoring->entries[i];
        if (!tailored_follows(entry, collation->charset, *at, end, at)) continue;
        *elements_out = &tailored_elements[entry->elements >> 6];
        return entry->elements & 63;
    }
    return 0;
}

uint32_t char_elements(const struct collation *collation, uint32_t code_point, uint32_t *made,
                       const uint32_t **elements_out) {
    const uint8_t *nothing = NULL;
    uint32_t count = 0;
    if (collation->tailoring != NULL)
        count = tailored_find(collation, code_point, &nothing, NULL, elements_out);
    return count > 0 ? count : ducet_elements(collation->ducet, code_point, made, elements_out);
}
