/* collation.c: comparison, hashing and sort keys of strings under a collation.
 *
 * Every collation maps a string to a sequence of weights. The weights are the bytes themselves, the
 * bytes mapped through a table, one weight per character, or the collation elements of the Unicode
 * Collation Algorithm (Unicode Technical Standard #10). That algorithm has up to four levels
 * (letters, accents, case, kind of kana), and compares all weights of one level before the next.
 *
 * A struct cursor produces the weights of one level. All operations use it, so they agree with each
 * other:
 *
 *   compare          skips the common prefix of the bytes, then compares weights
 *   abbreviated key  takes the first 64 bits of weights
 *   hash             hashes the weights in chunks
 *   sort key         writes the weights in a compact code (struct weight_code), and a terminator
 *
 *   (COLLATION-1) Under PAD SPACE, a string compares as if infinitely many spaces followed it. A
 *       sort key therefore has three adjacent bytes for a space: LESS < END < GREATER. An inner
 *       space is LESS if the next other weight is less than that of a space, and otherwise GREATER.
 *       END replaces the trailing spaces, and sorts like an infinite run of them.
 *   (COLLATION-2) No sort key is a prefix of another. NO PAD byte strings escape 00 as 00 ff and
 *       end with 00 00. Each Unicode level ends with 00, with which no weight begins. PAD SPACE
 *       keys end with END.
 *   (COLLATION-3) A character whose weight at a level is 0 is ignored at that level.
 *   (COLLATION-4) A language's tailoring may define contractions, which are sequences of characters
 *       with their own weights, such as Czech "ch". So a skipped common prefix, and the key of a
 *       LIKE prefix, must end before any character that could begin a contraction.
 *   (COLLATION-5) A cursor with a work budget charges each piece of the string before reading it.
 *       If the budget is exceeded, the cursor reports the end of the string, and the caller must
 *       discard its result.
 */
#include "row/text/collation.h"

#include "base/hash.h"
#include "base/work_budget.h"
#include "row/text/collation_private.h"

#define ALIKE_BYTES   256
#define HASH_CHUNK    128
#define WEIGHTS_BYTES 262144 /* the input that is processed in one piece */

static const struct collation *collation_known(uint16_t id) {
    const struct collation *collation = collation_find(id);
    CHECK(collation != NULL);
    return collation;
}

const struct charset *collation_charset(uint16_t id) {
    return charset_find(collation_known(id)->charset);
}

/* --- weights --- */

struct cursor {
    const uint8_t *at, *end;
    /* The end of the bytes already charged to the work budget (COLLATION-5). Without a budget it
     * equals `end`. */
    const uint8_t *paid;
    struct work_budget *work_budget;
    const struct collation *collation;
    uint32_t level; /* the weight level, 1 to 4 */
    uint32_t pending_count;
    const uint32_t *pending; /* the unread collation elements of the previous character */
    uint32_t made[ELEMENTS_MADE_MAX];
    uint32_t tone_count; /* These are for cursor_next_thai. */
    uint8_t tone, letter_count;
};

static void cursor_open(struct cursor *cursor, const struct collation *collation, struct slice text,
                        uint32_t level) {
    if (collation->codes == CODES_THAI) {
        text = slice_trim_end(text);
        cursor->tone_count = cursor->letter_count = cursor->tone = 0;
    }
    cursor->at = text.data;
    cursor->end = cursor->paid = text.data + text.size;
    cursor->collation = collation;
    cursor->level = level;
    cursor->pending_count = 0;
}

/* Makes the cursor charge what it reads to a work budget (COLLATION-5), unless the budget is NULL.
 */
static void cursor_charge(struct cursor *cursor, struct work_budget *work_budget) {
    cursor->work_budget = work_budget;
    if (work_budget != NULL) cursor->paid = cursor->at;
}

#define PAID_BYTES 64

__attribute__((noinline)) static bool cursor_pay(struct cursor *cursor) {
    if (!work_budget_spend(cursor->work_budget, PAID_BYTES)) return false;
    cursor->paid = cursor->at + MIN(cursor->end - cursor->at, (ptrdiff_t)PAID_BYTES);
    return true;
}

static inline bool cursor_is_done(struct cursor *cursor) {
    return cursor->at >= cursor->paid && (cursor->at == cursor->end || !cursor_pay(cursor));
}

static int32_t cursor_next_ducet(struct cursor *cursor) {
    for (;;) {
        while (cursor->pending_count > 0) {
            cursor->pending_count--;
            uint32_t weight = element_weight(*cursor->pending++, cursor->level);
            if (weight != 0) return (int32_t)weight; /* Zero weights are ignored (COLLATION-3). */
        }
        const struct collation *collation = cursor->collation;
        if (cursor_is_done(cursor)) return WEIGHT_END;
        bool is_plain = cursor->level == 1 && *cursor->at < 0x80 && collation->tailoring == NULL;
        if (is_plain && collation->ducet->ascii[*cursor->at] != 0)
            return collation->ducet->ascii[*cursor->at++]; /* the fast path for ASCII */
        uint32_t size;
        uint32_t code_point = char_at(collation->charset, cursor->at, cursor->end, &size);
        cursor->at += size;
        if (collation->tailoring != NULL) {
            cursor->pending_count =
                tailored_find(collation, code_point, &cursor->at, cursor->end, &cursor->pending);
            if (cursor->level > ELEMENT_LEVELS) { /* A contracted mark weighs as its kana does. */
                cursor->made[0] = cursor->made[1] = kana_weight(code_point);
                cursor->pending = cursor->made;
                cursor->pending_count = cursor->pending_count > 0 ? 2 : 1;
            }
            if (cursor->pending_count > 0) continue;
        }
        uint32_t entry = ducet_entry(collation->ducet, code_point);
        if (entry < DUCET_EXPANSION) {
            uint32_t weight = element_weight(entry, cursor->level);
            if (weight != 0) return (int32_t)weight;
            continue;
        }
        cursor->pending_count =
            ducet_elements(collation->ducet, code_point, cursor->made, &cursor->pending);
    }
}

static int32_t cursor_next_code(struct cursor *cursor) {
    if (cursor->pending_count == 0) {
        if (cursor_is_done(cursor)) return WEIGHT_END;
        const uint8_t charset = cursor->collation->charset;
        uint32_t size = 1, code_point = *cursor->at;
        if (charset_is_utf8(charset)) code_point = char_at(charset, cursor->at, cursor->end, &size);
        uint8_t weights[CODE_WEIGHTS_MAX];
        cursor->at += size;
        cursor->pending_count = code_weights(cursor->collation, code_point, weights);
        for (uint32_t i = 0; i < cursor->pending_count; i++) cursor->made[i] = weights[i];
        cursor->pending = cursor->made;
    }
    cursor->pending_count--;
    return (int32_t)*cursor->pending++;
}

static bool is_thai_consonant(uint8_t byte) { return byte >= 0xa1 && byte <= 0xce; }
static bool is_thai_leading_vowel(uint8_t byte) { return byte >= 0xe0 && byte <= 0xe4; }
static bool is_thai_tone(uint8_t byte) { return byte >= 0xe7 && byte <= 0xec; }

/* A leading vowel sorts after its consonant, and tone marks sort at the end of the string. As in
 * MySQL, the last mark weighs more the earlier it stands, and each other one repeats the string's
 * last byte. */
static int32_t cursor_next_thai(struct cursor *cursor) {
    if (cursor->pending_count > 0) return cursor_next_code(cursor);
    for (; !cursor_is_done(cursor) && is_thai_tone(*cursor->at); cursor->tone_count++)
        cursor->tone = (uint8_t)(0xf9 - 8 * cursor->letter_count + (*cursor->at++ - 0xe6) % 6);
    if (cursor->at >= cursor->paid) {
        if (cursor->tone_count == 0) return WEIGHT_END;
        uint8_t last[CODE_WEIGHTS_MAX];
        code_weights(cursor->collation, cursor->at[-1], last);
        return --cursor->tone_count == 0 ? cursor->tone : last[0];
    }
    const uint8_t *at = cursor->at;
    if (*at < 0x80 || is_thai_consonant(*at)) cursor->letter_count++;
    if (!is_thai_leading_vowel(*at) || at + 1 == cursor->end || !is_thai_consonant(at[1]))
        return cursor_next_code(cursor);
    cursor->at += 2;
    cursor->made[0] = at[0];
    cursor->pending = cursor->made;
    cursor->pending_count = 1;
    return at[1];
}

static int32_t cursor_next(struct cursor *cursor) {
    uint32_t size;
    switch ((enum collation_order)cursor->collation->order) {
    case COLLATION_ORDER_BYTES: return cursor_is_done(cursor) ? WEIGHT_END : *cursor->at++;
    case COLLATION_ORDER_TABLE8:
        if (cursor_is_done(cursor)) return WEIGHT_END;
        return cursor->collation->table8[*cursor->at++];
    case COLLATION_ORDER_GENERAL: {
        if (cursor_is_done(cursor)) return WEIGHT_END;
        uint32_t code_point = code_point_at(cursor->at, cursor->end, &size);
        cursor->at += size;
        return (int32_t)general_weight(cursor->collation, code_point);
    }
    case COLLATION_ORDER_DUCET: return cursor_next_ducet(cursor);
    case COLLATION_ORDER_CODES:
        return cursor->collation->codes == CODES_THAI ? cursor_next_thai(cursor)
                                                      : cursor_next_code(cursor);
    }
    UNREACHABLE();
}

/* Returns the weight that follows the end of a string: that of a space under PAD SPACE, and
 * WEIGHT_END under NO PAD. */
static int32_t pad_weight(const struct collation *collation) {
    if (!collation->pad_space) return WEIGHT_END;
    return collation->order == COLLATION_ORDER_DUCET ? collation->ducet->ascii[' '] : ' ';
}

static uint32_t weight_bytes(const struct collation *collation) {
    return collation->order == COLLATION_ORDER_GENERAL || collation->order == COLLATION_ORDER_DUCET
               ? 2
               : 1;
}

/* Returns whether the collation uses the default Unicode weights, without a language's changes (a
 * tailoring). A character's weights then do not depend on its neighbours. */
static bool is_plain_ducet(const struct collation *collation) {
    return collation->order == COLLATION_ORDER_DUCET && collation->tailoring == NULL;
}

/* Returns whether eight bytes are all printable ASCII (0x20 to 0x7e), so that none is ignorable or
 * part of a longer character. The bytes are tested in parallel in one word. All are below 0x80 by
 * then, so the additions cannot carry between them. */
static bool are_plain_ascii(const uint8_t *at) {
    const uint64_t tops = UINT64_C(0x8080808080808080), ones = UINT64_C(0x0101010101010101);
    uint64_t bytes = load_le64(at);
    if ((bytes & tops) != 0) return false;
    uint64_t from_20 = bytes + ones * (0x80 - 0x20), from_7f = bytes + ones;
    return (from_20 & ~from_7f & tops) == tops;
}

/* --- compare --- */

/* Compares the rest of the longer string, starting with `weight`, with the padding of the shorter
 * one (COLLATION-1). Under NO PAD, the longer string is greater. */
static int compare_to_pad(struct cursor *cursor, int32_t weight, int32_t pad) {
    if (pad == WEIGHT_END) return 1;
    for (; weight != WEIGHT_END; weight = cursor_next(cursor)) {
        if (weight != pad) return weight < pad ? -1 : 1;
    }
    return 0;
}

static int compare_level(const struct collation *collation, struct slice a, struct slice b,
                         uint32_t level, struct work_budget *work_budget) {
    struct cursor x, y;
    cursor_open(&x, collation, a, level);
    cursor_open(&y, collation, b, level);
    cursor_charge(&x, work_budget);
    cursor_charge(&y, work_budget);
    int32_t pad = pad_weight(collation);
    for (;;) {
        int32_t v = cursor_next(&x), w = cursor_next(&y);
        if (v == w) {
            if (v == WEIGHT_END) return 0;
            continue;
        }
        if (w == WEIGHT_END) return compare_to_pad(&x, v, pad);
        if (v == WEIGHT_END) return -compare_to_pad(&y, w, pad);
        return v < w ? -1 : 1;
    }
}

/* Returns the length of the common prefix of two byte strings. */
static size_t common_size(struct slice a, struct slice b) {
    size_t size = MIN(a.size, b.size), at = 0;
    while (at + 8 <= size) {
        uint64_t difference = load_le64(a.data + at) ^ load_le64(b.data + at);
        if (difference != 0) return at + (size_t)__builtin_ctzll(difference) / 8;
        at += 8;
    }
    while (at < size && a.data[at] == b.data[at]) at++;
    return at;
}

/* Moves an offset in a UTF-8 string back to a character boundary, so that decoding from there gives
 * the same characters as decoding from the start. Returns 0 if ill-formed bytes hide the boundary.
 */
static size_t back_to_character(struct slice text, size_t at) {
    for (size_t back = 0; back <= 3 && back <= at; back++) {
        if (at - back == 0 || (text.data[at - back - 1] & 0x80) == 0) return at - back;
        if (text.data[at - back - 1] >= 0xc0) return at - back - 1;
    }
    return 0;
}

/* Returns whether the byte at `at` is an ASCII character that does not begin a contraction in this
 * string. A contraction is a sequence that sorts as one letter, such as Czech "ch". */
static bool begins_no_contraction(const struct collation *collation, struct slice text, size_t at) {
    const uint8_t *next = text.data + at + 1, *after = next;
    const uint32_t *elements;
    if (text.data[at] >= 0x80) return false;
    tailored_find(collation, text.data[at], &after, text.data + text.size, &elements);
    return after == next;
}

/* Shortens a common prefix of `at` bytes so that no contraction (a sequence that sorts as one
 * letter, such as Czech "ch") crosses its end (COLLATION-4). A contraction has at most four
 * characters, so the prefix may end after three characters that begin none. Returns 0 if there is
 * no such point within 64 bytes. */
static size_t back_to_contraction_boundary(const struct collation *collation, struct slice a,
                                           struct slice b, size_t at) {
    const size_t enough = ARRAY_COUNT(collation->tailoring->entries->points) - 1, looks_max = 64;
    for (size_t back = 1, plain_count = 0; back <= MIN(at, looks_max); back++) {
        plain_count = begins_no_contraction(collation, a, at - back) &&
                              begins_no_contraction(collation, b, at - back)
                          ? plain_count + 1
                          : 0;
        if (plain_count == enough) return at - back + enough;
    }
    return 0;
}

/* Returns the first weight of a string if a table lookup is enough to find it, and otherwise 0. */
static uint32_t first_weight(const struct collation *collation, struct slice text) {
    uint32_t size;
    if (text.size == 0) return 0;
    const uint8_t *end = text.data + text.size;
    if (collation->order == COLLATION_ORDER_GENERAL)
        return general_weight(collation, code_point_at(text.data, end, &size));
    if (!is_plain_ducet(collation)) return 0;
    return ducet_first_weight(collation->ducet, char_at(collation->charset, text.data, end, &size));
}

/* Returns the length of the common prefix in which both strings are ASCII and have equal
 * first-level weights. */
static size_t alike_size(const uint16_t *weights, struct slice a, struct slice b) {
    size_t size = MIN(a.size, b.size), at = 0;
    while (at < size && (a.data[at] | b.data[at]) < 0x80 &&
           weights[a.data[at]] == weights[b.data[at]]) {
        bool are_eight_equal = at + 8 <= size && load_le64(a.data + at) == load_le64(b.data + at) &&
                               are_plain_ascii(a.data + at);
        at += are_eight_equal ? 8 : 1;
    }
    return at;
}

/* Works like alike_size, but charges the work budget for each piece and stops when it is exceeded
 * (COLLATION-5). */
static size_t alike_size_paid(const uint16_t *weights, struct slice a, struct slice b,
                              struct work_budget *work_budget) {
    size_t alike = 0, more;
    do {
        more = alike_size(weights, slice_part(a, alike, ALIKE_BYTES),
                          slice_part(b, alike, ALIKE_BYTES));
        alike += more;
    } while ((work_budget == NULL || work_budget_spend(work_budget, 2 * more)) &&
             more == ALIKE_BYTES);
    return alike;
}

/* Compares two strings whose first `same` bytes are equal. It is not inlined, because setting up
 * its cursors would slow down the callers' fast paths. */
__attribute__((noinline)) static int compare_after_prefix(const struct collation *collation,
                                                          struct slice a, struct slice b,
                                                          size_t same,
                                                          struct work_budget *work_budget) {
    if (collation->tailoring != NULL) same = back_to_contraction_boundary(collation, a, b, same);
    if (collation->codes == CODES_THAI) same = 0;
    if (charset_is_utf8(collation->charset)) same = back_to_character(a, same);
    a = slice_part(a, same, a.size);
    b = slice_part(b, same, b.size);
    size_t alike =
        is_plain_ducet(collation) ? alike_size_paid(collation->ducet->ascii, a, b, work_budget) : 0;
    const struct slice a_rest = slice_part(a, alike, a.size), b_rest = slice_part(b, alike, b.size);
    if (collation->levels == 1 && a_rest.size + b_rest.size == 0) return 0;
    uint32_t v = first_weight(collation, a_rest), w = first_weight(collation, b_rest);
    if (v != 0 && w != 0 && v != w) return (v > w) - (v < w);
    for (uint32_t level = 1; level <= collation->levels; level++) {
        int order = level == 1 ? compare_level(collation, a_rest, b_rest, level, work_budget)
                               : compare_level(collation, a, b, level, work_budget);
        if (order != 0) return order;
    }
    return 0;
}

int collation_compare(uint16_t id, struct slice a, struct slice b) {
    const struct collation *collation = collation_known(id);
    if (collation->order == COLLATION_ORDER_BYTES && !collation->pad_space) {
        return slice_compare(a, b);
    }
    size_t same = common_size(a, b);
    if (same == a.size && same == b.size) return 0;
    if (is_plain_ducet(collation) && same < a.size && same < b.size &&
        (a.data[same] | b.data[same]) < 0x80) {
        /* Usually the first differing byte decides the order. */
        int v = collation->ducet->ascii[a.data[same]], w = collation->ducet->ascii[b.data[same]];
        if (v != 0 && w != 0 && v != w) return (v > w) - (v < w);
    }
    return compare_after_prefix(collation, a, b, same, NULL);
}

int collation_compare_long(uint16_t id, struct slice a, struct slice b,
                           struct work_budget *work_budget) {
    const struct collation *collation = collation_known(id);
    size_t same = 0, more;
    do {
        more = common_size(slice_part(a, same, WEIGHTS_BYTES), slice_part(b, same, WEIGHTS_BYTES));
        same += more;
        if (!work_budget_spend(work_budget, work_of_copy(more))) return 0;
    } while (more == WEIGHTS_BYTES);
    if (same == a.size && same == b.size) return 0;
    return compare_after_prefix(collation, a, b, same, work_budget);
}

bool collation_equal(uint16_t id, struct slice a, struct slice b) {
    if (slice_equal(a, b)) return true;
    return collation_compare(id, a, b) == 0;
}

uint64_t collation_abbreviated_key(uint16_t id, struct slice text,
                                   struct work_budget *work_budget) {
    const struct collation *collation = collation_known(id);
    if (collation->order == COLLATION_ORDER_BYTES && !collation->pad_space)
        return slice_abbreviate(text);
    if (is_plain_ducet(collation) && text.size >= 8 && are_plain_ascii(text.data)) {
        const uint16_t *weights = collation->ducet->ascii;
        return (uint64_t)weights[text.data[0]] << 48 | (uint64_t)weights[text.data[1]] << 32 |
               (uint64_t)weights[text.data[2]] << 16 | weights[text.data[3]];
    }
    const uint32_t bits = 8 * weight_bytes(collation);
    /* Under PAD SPACE, pad a short string with the weight of a space, as the comparison does
     * (COLLATION-1). */
    const int32_t after = MAX(pad_weight(collation), 0);
    struct cursor cursor;
    cursor_open(&cursor, collation, text, 1);
    cursor_charge(&cursor, work_budget);
    uint64_t head = 0;
    for (uint32_t filled = 0; filled < 64; filled += bits) {
        int32_t weight = cursor_next(&cursor);
        head = head << bits | (uint64_t)(weight == WEIGHT_END ? after : weight);
    }
    return head;
}

/* --- hash --- */

/* The hash covers only this many weights of each level, which bounds its cost. Equal strings have
 * equal leading weights, so they still get the same hash. */
#define HASH_WEIGHTS_MAX 131072

struct slice_hash {
    uint64_t hash;
    uint32_t count, left; /* weights in the buffer; weights still allowed at this level */
    uint16_t weights[HASH_CHUNK];
};

/* Accounts for `count` new weights in the buffer, and hashes the buffer when it is full. */
static void hash_count(struct slice_hash *h, uint32_t count) {
    h->left -= count;
    h->count += count;
    if (h->count < HASH_CHUNK) return;
    h->hash = hash_bytes_seeded(slice_of(h->weights, sizeof(h->weights)), h->hash);
    h->count = 0;
}

static void hash_weight(struct slice_hash *h, int32_t weight) {
    if (h->left == 0) return;
    h->weights[h->count] = (uint16_t)weight;
    hash_count(h, 1);
}

/* Hashes the first-level weights of the string's ASCII prefix and returns the bytes consumed. Under
 * PAD SPACE it stops at a space, which may turn out to be trailing. */
static size_t hash_ascii(struct slice_hash *h, const uint16_t *weights, struct slice text,
                         int32_t pad) {
    size_t at = 0;
    /* The buffer must be empty, so that groups of eight weights fill it exactly. */
    CHECK(h->count == 0);
    for (; pad == WEIGHT_END && at + 8 <= text.size && h->left >= 8 &&
           are_plain_ascii(text.data + at);
         at += 8) {
        for (size_t i = 0; i < 8; i++) h->weights[h->count + i] = weights[text.data[at + i]];
        hash_count(h, 8);
    }
    for (; at < text.size && text.data[at] < 0x80 && h->left > 0; at++) {
        uint16_t weight = weights[text.data[at]];
        if (weight == pad) break;
        if (weight != 0) hash_weight(h, weight); /* Zero weights are ignored (COLLATION-3). */
    }
    return at;
}

static void hash_level(struct slice_hash *h, const struct collation *collation, struct slice text,
                       uint32_t level) {
    struct cursor cursor;
    int32_t pad = pad_weight(collation), weight;
    h->left = HASH_WEIGHTS_MAX;
    bool is_simple = level == 1 && is_plain_ducet(collation);
    size_t ascii = is_simple ? hash_ascii(h, collation->ducet->ascii, text, pad) : 0;
    cursor_open(&cursor, collation, slice_part(text, ascii, text.size), level);
    uint64_t run = 0; /* pending spaces, which are hashed only if another weight follows */
    while (h->left > 0 && (weight = cursor_next(&cursor)) != WEIGHT_END) {
        if (weight == pad) {
            run++;
            continue;
        }
        for (; run > 0 && h->left > 0; run--) hash_weight(h, pad);
        hash_weight(h, weight);
    }
}

uint64_t collation_hash(uint16_t id, struct slice text, uint64_t seed) {
    const struct collation *collation = collation_known(id);
    if (collation->pad_space) text = slice_trim_end(text);
    if (collation->order == COLLATION_ORDER_BYTES) return hash_bytes_seeded(text, seed);
    struct slice_hash h;
    h.hash = seed;
    h.count = 0;
    for (uint32_t level = 1; level <= collation->levels; level++) {
        h.left = 1;
        if (level > 1) hash_weight(&h, 0);
        hash_level(&h, collation, text, level);
    }
    return hash_bytes_seeded(slice_of(h.weights, h.count * sizeof(h.weights[0])), h.hash);
}

/* --- sort keys --- */

enum key_end { KEY_ENDS, KEY_GOES_ON };

static void key_of_bytes(struct slice text, enum key_end end, struct buffer *out) {
    const uint8_t *at = text.data, *stop = text.data + text.size;
    buffer_reserve(out, text.size + 2);
    while (at < stop) {
        const uint8_t *zero = memchr(at, 0, (size_t)(stop - at));
        const uint8_t *until = zero == NULL ? stop : zero;
        buffer_append(out, slice_of(at, (size_t)(until - at)));
        if (zero != NULL) buffer_append(out, slice_of("\x00\xff", 2));
        at = until + (zero != NULL);
    }
    if (end == KEY_ENDS) buffer_append(out, slice_of("\0", 2));
}

static void key_put_coded(const struct weight_code *code, int32_t weight, struct buffer *out) {
    const uint8_t lead = code->leads[weight], trail_bytes = code->trail_bytes[lead];
    const uint32_t offset = (uint32_t)weight - code->firsts[lead];
    buffer_reserve(out, 3);
    out->data[out->size] = lead;
    store_be16(out->data + out->size + 1, (uint16_t)(trail_bytes == 1 ? offset << 8 : offset));
    out->size += 1u + trail_bytes;
}

/* Appends the first-level weights of a prefix of printable ASCII, and returns its length. The
 * prefix does not end with a space, because the byte of a space depends on what follows
 * (COLLATION-1). */
static size_t key_of_ascii(const struct weight_code *code, struct slice text, struct buffer *out) {
    buffer_reserve(out, text.size + 1);
    uint8_t *to = out->data + out->size;
    size_t at = 0;
    for (; at + 8 <= text.size && are_plain_ascii(text.data + at); at += 8) {
#pragma GCC unroll 8
        for (size_t i = 0; i < 8; i++) to[at + i] = code->ascii[text.data[at + i]];
    }
    for (; at < text.size && code->ascii[text.data[at]] != 0; at++)
        to[at] = code->ascii[text.data[at]];
    while (at > 0 && text.data[at - 1] == ' ') at--;
    out->size += at;
    return at;
}

static void key_of_level(const struct collation *collation, struct slice text, uint32_t level,
                         struct buffer *out) {
    const struct weight_code *code = sort_key_code(collation, level);
    const int32_t pad = pad_weight(collation);
    struct cursor cursor;
    cursor_open(&cursor, collation, text, level);
    size_t space_count = 0;
    for (int32_t weight; (weight = cursor_next(&cursor)) != WEIGHT_END;) {
        if (weight == pad) {
            space_count++;
            continue;
        }
        const int side = weight < pad ? SPACE_LESS : SPACE_GREATER;
        for (; space_count > 0; space_count--)
            buffer_append_byte(out, (uint8_t)(code->ascii[' '] + side));
        key_put_coded(code, weight, out);
    }
}

static void key_of_text(uint16_t id, struct slice text, enum key_end end, struct buffer *out) {
    const struct collation *collation = collation_known(id);
    if (sort_key_is_bytes(collation)) {
        key_of_bytes(text, end, out);
        return;
    }
    const struct weight_code *code = sort_key_code(collation, 1);
    const bool has_plain_ascii = is_plain_ducet(collation) ||
                                 collation->order == COLLATION_ORDER_GENERAL ||
                                 collation->order == COLLATION_ORDER_BYTES;
    const size_t ascii = has_plain_ascii ? key_of_ascii(code, text, out) : 0;
    if (ascii < text.size) key_of_level(collation, slice_part(text, ascii, text.size), 1, out);
    if (end == KEY_GOES_ON) return;
    buffer_append_byte(out, sort_key_terminator(collation, code));
    for (uint32_t level = 2; level <= collation->levels; level++) {
        key_of_level(collation, text, level, out);
        buffer_append_byte(out, sort_key_terminator(collation, code));
    }
}

void collation_sort_key(uint16_t id, struct slice text, struct buffer *out) {
    key_of_text(id, text, KEY_ENDS, out);
}

static void weight_put(struct buffer *out, int32_t weight, uint32_t bytes) {
    if (bytes == 2) buffer_append_byte(out, (uint8_t)(weight >> 8));
    buffer_append_byte(out, (uint8_t)weight);
}

/* Implements WEIGHT_STRING for the _bin collations of Unicode. MySQL shows their code
 * points, in two bytes for ucs2 and utf8mb3, and in three otherwise. */
static bool code_point_weights(struct weights_reader *reader, uint8_t charset, struct buffer *out) {
    const uint8_t *end = reader->text.data + reader->text.size;
    size_t enough = MIN(reader->at + WEIGHTS_BYTES, reader->text.size);
    while (reader->at < enough) {
        uint32_t size, code_point = code_point_at(reader->text.data + reader->at, end, &size);
        reader->at += size;
        if (charset != CHARSET_UCS2 && charset != CHARSET_UTF8MB3)
            buffer_append_byte(out, (uint8_t)(code_point >> 16));
        weight_put(out, (int32_t)(code_point & 0xffff), 2);
    }
    return reader->at < reader->text.size;
}

bool collation_weights(struct weights_reader *reader, struct buffer *out) {
    struct collation shown = *collation_known(reader->collation), *collation = &shown;
    if (shown.id == COLLATION_DEFAULT) shown.ducet = &ducet_9; /* MySQL's numbers */
    if (collation->order == COLLATION_ORDER_BYTES && collation->pad_space &&
        collation->charset >= CHARSET_UTF8MB3 && collation->charset <= CHARSET_UTF32)
        return code_point_weights(reader, collation->charset, out);
    struct slice rest = slice_part(reader->text, reader->at, reader->text.size);
    const uint8_t *enough = rest.data + MIN(rest.size, (size_t)WEIGHTS_BYTES);
    struct cursor cursor;
    cursor_open(&cursor, collation, rest, reader->level + 1);
    cursor.end = cursor.paid = rest.data + rest.size; /* Trailing spaces are shown. */
    if (reader->level > 0 && reader->at == 0) weight_put(out, 0, 2);
    for (;;) {
        /* Stop reading input, but still drain the pending weights of the last character. */
        if (cursor.at >= enough) cursor.end = cursor.paid = cursor.at;
        int32_t weight = cursor_next(&cursor);
        if (weight == WEIGHT_END) break;
        if (cursor.level == 3) weight = collation->ducet->shown_tertiaries[weight];
        weight_put(out, weight, weight_bytes(collation));
    }
    reader->at += (size_t)(cursor.at - rest.data);
    if (reader->at < reader->text.size) return true;
    /* A string without kana has no fourth level, so its separator goes too. */
    if (cursor.level > ELEMENT_LEVELS && out->data[out->size - 1] == 0) out->size -= 2;
    reader->at = 0;
    return ++reader->level < collation->levels;
}

/* Removes the trailing characters of a LIKE prefix that could begin a contraction, such as the c of
 * Czech "ch", because their weights depend on the characters that follow (COLLATION-4). */
static struct slice prefix_before_contraction(const struct collation *collation,
                                              struct slice prefix) {
    const struct tailoring *tailoring = collation->tailoring;
    size_t settled = 0;
    for (size_t at = 0; at < prefix.size;) {
        uint32_t size;
        const uint8_t *end = prefix.data + prefix.size;
        uint32_t code_point = char_at(collation->charset, prefix.data + at, end, &size);
        at += size;
        if (tailored_first(tailoring, code_point) == tailoring->count) settled = at;
    }
    return slice_part(prefix, 0, settled);
}

/* Ends a LIKE prefix before the first Thai or Japanese mark whose weight depends on its neighbours,
 * and before a leading vowel that awaits its consonant. */
static struct slice prefix_before_marks(const struct collation *collation, struct slice prefix) {
    size_t settled = 0;
    for (uint32_t at = 0, size; at < prefix.size; at += size) {
        const uint32_t c =
            char_at(collation->charset, prefix.data + at, prefix.data + prefix.size, &size);
        if (c == 0x309d || c == 0x309e || (c >= 0x30fc && c <= 0x30fe) || c == 0xff70) break;
        if (size == 1 && is_thai_tone(prefix.data[at])) break;
        if (size > 1 || !is_thai_leading_vowel(prefix.data[at])) settled = at + size;
    }
    return slice_part(prefix, 0, settled);
}

void collation_prefix_key(uint16_t id, struct slice prefix, struct buffer *out) {
    const struct collation *collation = collation_known(id);
    if (collation->tailoring == &cldr_ja || collation->codes == CODES_THAI)
        prefix = prefix_before_marks(collation, prefix);
    else if (collation->tailoring != NULL)
        prefix = prefix_before_contraction(collation, prefix);
    key_of_text(id, prefix, KEY_GOES_ON, out);
}
