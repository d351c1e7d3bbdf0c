/* search.c: substring search under a collation, with the Rabin-Karp algorithm.
 *
 * Comparing at every position would take time proportional to the product of the two lengths.
 * Instead, a window slides over the text with a rolling hash of its collation weights (Karp and
 * Rabin, "Efficient Randomized Pattern-Matching Algorithms", IBM Journal of Research and
 * Development, 1987). The hash is the sum of weight[i] * SUM_BASE^i modulo 2^64.
 *
 * One character may have any number of weights, so the search keeps the hashes of the two prefixes
 * that end at the window's start (`from`) and end (`to`):
 *
 *   text   | ....... | window | .....        hash(window) * power(from) = hash(to) - hash(from)
 *                   from      to
 *
 *   (SEARCH-1) Equal strings have equal hashes, and under PAD SPACE trailing spaces add nothing to
 *       a hash. So the hash rejects only windows that cannot match. Every window that it accepts is
 *       verified by a full comparison.
 */
#include "base/work_budget.h"
#include "row/text/collation_private.h"

/* The base of the rolling hash. It is odd, so that its powers never become 0 modulo 2^64. */
#define SUM_BASE UINT64_C(0x9e3779b97f4a7c15)

void rolling_hash_open(struct rolling_hash *sums) {
    *sums = (struct rolling_hash){.powers = {1, 1, 1}};
}

static void sum_add(struct rolling_hash *sums, uint32_t level, uint32_t weight, uint32_t pad) {
    sums->sums[level] += ((uint64_t)weight - pad) * sums->powers[level];
    sums->powers[level] *= SUM_BASE;
}

static void sums_add_elements(struct rolling_hash *sums, const struct collation *collation,
                              uint32_t code_point) {
    uint32_t made[ELEMENTS_MADE_MAX];
    const uint32_t *elements;
    uint32_t count = char_elements(collation, code_point, made, &elements);
    uint32_t pad = collation->pad_space ? collation->ducet->ascii[' '] : 0;
    for (uint32_t level = 0; level < MIN((uint32_t)collation->levels, ELEMENT_LEVELS); level++) {
        for (uint32_t i = 0; i < count; i++) {
            uint32_t weight = element_weight(elements[i], level + 1);
            if (weight != 0) sum_add(sums, level, weight, pad);
        }
    }
}

static void sums_add_codes(struct rolling_hash *sums, const struct collation *collation,
                           uint32_t code_point) {
    uint8_t weights[CODE_WEIGHTS_MAX];
    uint32_t count = code_weights(collation, code_point, weights);
    for (uint32_t i = 0; i < count; i++) sum_add(sums, 0, weights[i], ' ');
}

uint32_t rolling_hash_add(struct rolling_hash *sums, const struct collation *collation,
                          const uint8_t *at, const uint8_t *end) {
    uint32_t pad = collation->pad_space ? ' ' : 0, size = 1, code_point = *at;
    bool is_decoded =
        charset_is_utf8(collation->charset) || collation->order == COLLATION_ORDER_DUCET;
    if (is_decoded) code_point = char_at(collation->charset, at, end, &size);
    switch ((enum collation_order)collation->order) {
    case COLLATION_ORDER_BYTES: sum_add(sums, 0, code_point, pad); break;
    case COLLATION_ORDER_TABLE8: sum_add(sums, 0, collation->table8[*at], pad); break;
    case COLLATION_ORDER_GENERAL:
        sum_add(sums, 0, general_weight(collation, code_point), pad);
        break;
    case COLLATION_ORDER_DUCET:
        if (code_point < 0x80 && collation->levels == 1 && collation->tailoring == NULL &&
            collation->ducet->ascii[code_point] != 0)
            sum_add(sums, 0, collation->ducet->ascii[code_point],
                    collation->pad_space ? collation->ducet->ascii[' '] : 0);
        else
            sums_add_elements(sums, collation, code_point);
        break;
    case COLLATION_ORDER_CODES: sums_add_codes(sums, collation, code_point); break;
    }
    return size;
}

bool rolling_hash_may_equal(const struct rolling_hash *from, const struct rolling_hash *to,
                            const struct rolling_hash *whole) {
    for (uint32_t level = 0; level < 3; level++) {
        uint64_t part = to->sums[level] - from->sums[level];
        if (part != whole->sums[level] * from->powers[level]) return false;
    }
    return true;
}

/* ---- searching ---- */

void collation_search_open(struct collation_search *search, uint16_t id, struct slice text,
                           struct slice needle) {
    *search = (struct collation_search){.id = id, .text = text, .needle = needle};
    rolling_hash_open(&search->whole);
    rolling_hash_open(&search->from);
    rolling_hash_open(&search->to);
}

/* Searches with memmem under a binary collation. A UTF-8 search string that starts with a
 * continuation byte is never found, because it would match inside a character. */
static enum status search_bytes(const struct collation *collation, struct collation_search *search,
                                size_t *place_out) {
    struct slice text = search->text, needle = search->needle;
    bool is_whole = !charset_is_utf8(collation->charset) || (needle.data[0] & 0xc0) != 0x80;
    const uint8_t *found = is_whole ? memmem(text.data, text.size, needle.data, needle.size) : NULL;
    if (found == NULL) return STATUS_END;
    *place_out = (size_t)(found - text.data);
    return STATUS_OK;
}

/* Continues hashing the search string, for at most *left characters, and decreases *left
 * accordingly. */
static void hash_needle(const struct collation *collation, struct collation_search *search,
                        uint32_t *left) {
    const uint8_t *needle = search->needle.data, *end = needle + search->needle.size;
    for (; search->read<search->needle.size && * left> 0; --*left)
        search->read += rolling_hash_add(&search->whole, collation, needle + search->read, end);
}

enum status collation_search_step(struct collation_search *search, size_t *place_out) {
    const struct collation *collation = collation_find(search->id);
    CHECK(collation != NULL);
    struct slice text = search->text, needle = search->needle;
    uint32_t left = SEARCH_CHARS_A_STEP;
    struct work_budget work_budget = {.waiter = search->waiter};
    *place_out = 0;
    if (needle.size == 0) return STATUS_OK;
    if (text.size < needle.size) return STATUS_END;
    if (collation->is_binary && needle.size <= SEARCH_BYTES_SHORT)
        return search_bytes(collation, search, place_out);
    hash_needle(collation, search, &left);
    const uint8_t *end = text.data + text.size;
    while (search->at + needle.size <= text.size) {
        size_t until = search->at + needle.size;
        for (; search->window_end < until && left > 0; left--)
            search->window_end +=
                rolling_hash_add(&search->to, collation, text.data + search->window_end, end);
        if (left == 0) return STATUS_BUSY;
        bool may_be = search->window_end == until &&
                      rolling_hash_may_equal(&search->from, &search->to, &search->whole);
        *place_out = search->at;
        if (may_be && collation_compare_long(search->id, slice_part(text, search->at, needle.size),
                                             needle, &work_budget) == 0)
            return STATUS_OK; /* The full comparison confirmed the hash match (SEARCH-1). */
        search->at += rolling_hash_add(&search->from, collation, text.data + search->at, end);
    }
    return STATUS_END;
}
