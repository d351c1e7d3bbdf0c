/* keyword.c: keyword lookup with a perfect hash table.
 *
 * The table uses the "hash and displace" method (Rasmus Pagh, "Hash and Displace: Efficient
 * Evaluation of Minimal Perfect Hash Functions", WADS 1999), but is not minimal. At build time,
 * keyword_hash.py divides the words of keyword.def into 256 buckets, and finds for each bucket a
 * displacement (`keyword_shifts`) that gives its words unused slots. A lookup then costs two table
 * loads and at most one string comparison.
 */
#include "sql/parse/keyword.h"
#include "sql/parse/grammar.h"
#include "sql/parse/keyword_hash.h"

#define K(word, token, class) {#word, TOKEN_##token, sizeof(#word) - 1, KEYWORD_##class},
static const struct keyword keywords[] = {
#include "sql/parse/keyword.def"
};
#undef K

static_assert(ARRAY_COUNT(keywords) == KEYWORD_COUNT,
              "the perfect hash was generated from this list");

/* Compares `data` with an upper-case keyword, ignoring the case of ASCII letters. */
static bool equal_upper(const uint8_t *data, const char *upper, size_t size) {
    for (size_t i = 0; i < size; i++) {
        uint8_t byte = data[i];
        if (byte >= 'a' && byte <= 'z') byte = (uint8_t)(byte - 0x20);
        if (byte != (uint8_t)upper[i]) return false;
    }
    return true;
}

const struct keyword *keyword_find(const uint8_t *data, size_t size, uint32_t hash) {
    if (size > KEYWORD_SIZE_MAX) return NULL;
    uint32_t shift = keyword_shifts[hash & 0xFF];
    uint32_t slot = ((hash >> 8) + shift * ((hash >> 20) | 1)) % KEYWORD_SLOTS;
    if (keyword_slots[slot] == 0) return NULL;
    const struct keyword *keyword = &keywords[keyword_slots[slot] - 1];
    if (keyword->size != size || !equal_upper(data, keyword->text, size)) return NULL;
    return keyword;
}

const struct keyword *keyword_of(struct slice word) {
    uint32_t hash = KEYWORD_HASH_START;
    for (size_t i = 0; i < word.size; i++) hash = keyword_hash_step(hash, word.data[i]);
    return keyword_find(word.data, word.size, hash);
}

bool keyword_is_unreserved(struct slice word) {
    const struct keyword *keyword = keyword_of(word);
    return keyword != NULL && (keyword->class == KEYWORD_OPEN || keyword->class == KEYWORD_OWN);
}

const struct keyword *keyword_list(size_t *count_out) {
    *count_out = ARRAY_COUNT(keywords);
    return keywords;
}
