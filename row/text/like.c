/* like.c: LIKE pattern matching, in which % matches any string and _ matches one character.
 *
 * As in MySQL, characters are compared one at a time. Two characters match if their weights are
 * equal at all levels of the collation, whatever their neighbours are. Trailing spaces are
 * significant even under PAD SPACE.
 *
 * The % signs split a pattern such as abc%def%gh into segments. The first segment must match at the
 * start of the text and the last at its end. Each other segment takes its leftmost match after the
 * previous one. No backtracking is needed, because the next % can absorb whatever a later match
 * would have skipped.
 *
 * A long segment is found with a rolling hash (search.c), so the expected time is linear in the
 * lengths of the text and the pattern. A segment that is short or contains _ is tried at every
 * position. In ASCII text, two of its characters first rule out eight positions at a time (Mula,
 * "SIMD-friendly algorithms for substring searching", 2016).
 */
#include "base/work_budget.h"
#include "row/text/collation.h"
#include "row/text/collation_private.h"

struct like {
    const struct collation *collation;
    uint32_t escape; /* the escape character, or 0 for none */
    bool is_decoded; /* characters are decoded to code points instead of used as bytes */
    /* If one weight decides whether two ASCII characters match, these are the weights. Otherwise
     * NULL. */
    const uint16_t *ascii;
    struct waiter *waiter; /* if not NULL, the fiber yields while it reads a long pattern */
};

struct like_char {
    uint32_t code; /* the code point, or the byte if the collation works on bytes */
    uint32_t size;
};

static inline struct like_char like_char_at(const struct like *like, const uint8_t *at,
                                            const uint8_t *end) {
    struct like_char c = {*at, 1};
    if (*at >= 0x80 && like->is_decoded)
        c.code = char_at(like->collation->charset, at, end, &c.size);
    return c;
}

/* Returns whether two characters differ in their first primary weight. This quick test rejects most
 * unequal pairs. */
static inline bool first_weights_differ(const struct collation *collation, uint32_t a, uint32_t b) {
    if (collation->tailoring != NULL) return false;
    uint32_t v = ducet_first_weight(collation->ducet, a),
             w = ducet_first_weight(collation->ducet, b);
    return v != w && v != 0 && w != 0;
}

static bool ducet_equal(const struct collation *collation, uint32_t a, uint32_t b) {
    uint32_t made_a[ELEMENTS_MADE_MAX], made_b[ELEMENTS_MADE_MAX];
    const uint32_t *x, *y;
    uint32_t x_count = char_elements(collation, a, made_a, &x);
    uint32_t y_count = char_elements(collation, b, made_b, &y);
    for (uint32_t level = 1; level <= MIN((uint32_t)collation->levels, ELEMENT_LEVELS); level++) {
        uint32_t i = 0, j = 0;
        for (;;) {
            while (i < x_count && element_weight(x[i], level) == 0) i++;
            while (j < y_count && element_weight(y[j], level) == 0) j++;
            if (i == x_count || j == y_count) break;
            if (element_weight(x[i++], level) != element_weight(y[j++], level)) return false;
        }
        if (i != x_count || j != y_count) return false;
    }
    return true;
}

static bool code_equal(const struct collation *collation, uint32_t a, uint32_t b) {
    uint8_t x[CODE_WEIGHTS_MAX], y[CODE_WEIGHTS_MAX];
    uint32_t count = code_weights(collation, a, x);
    return count == code_weights(collation, b, y) && memcmp(x, y, count) == 0;
}

/* Returns whether two different characters have equal weights. It is kept out of line so that
 * char_equal stays small enough to inline. */
__attribute__((noinline)) static bool weights_equal(const struct like *like, uint32_t a,
                                                    uint32_t b) {
    switch ((enum collation_order)like->collation->order) {
    case COLLATION_ORDER_BYTES: return false;
    case COLLATION_ORDER_TABLE8:
        return like->collation->table8[a & 0xff] == like->collation->table8[b & 0xff];
    case COLLATION_ORDER_GENERAL:
        return general_weight(like->collation, a) == general_weight(like->collation, b);
    case COLLATION_ORDER_DUCET:
        return !first_weights_differ(like->collation, a, b) && ducet_equal(like->collation, a, b);
    case COLLATION_ORDER_CODES: return code_equal(like->collation, a, b);
    }
    UNREACHABLE();
}

static inline bool char_equal(const struct like *like, uint32_t a, uint32_t b) {
    if (like->ascii != NULL && (a | b) < 0x80) return like->ascii[a] == like->ascii[b];
    return a == b || weights_equal(like, a, b);
}

enum pattern_kind { PATTERN_LITERAL, PATTERN_ONE, PATTERN_MANY };
struct pattern_item {
    enum pattern_kind kind;
    uint32_t code;
    uint32_t size; /* the item's size in the pattern, including any escape character */
};

static inline struct pattern_item pattern_at(const struct like *like, const uint8_t *at,
                                             const uint8_t *end) {
    struct like_char c = like_char_at(like, at, end);
    waiter_count(like->waiter, 1);
    if (like->escape != 0 && c.code == like->escape && at + c.size < end) {
        struct like_char next = like_char_at(like, at + c.size, end);
        return (struct pattern_item){PATTERN_LITERAL, next.code, c.size + next.size};
    }
    enum pattern_kind kind = c.code == '%'   ? PATTERN_MANY
                             : c.code == '_' ? PATTERN_ONE
                                             : PATTERN_LITERAL;
    return (struct pattern_item){kind, c.code, c.size};
}

static struct like like_of(uint16_t id, uint32_t escape) {
    const struct collation *collation = collation_find(id);
    CHECK(collation != NULL);
    bool is_decoded =
        charset_is_utf8(collation->charset) || collation->order == COLLATION_ORDER_DUCET;
    bool is_plain = collation->order == COLLATION_ORDER_DUCET && collation->tailoring == NULL &&
                    collation->levels == 1;
    return (struct like){collation, escape, is_decoded, is_plain ? collation->ducet->ascii : NULL,
                         NULL};
}

bool collation_escape(uint16_t id, struct slice text, uint32_t *escape_out) {
    struct like like = like_of(id, 0);
    *escape_out = 0;
    if (text.size == 0) return true;
    struct like_char c = like_char_at(&like, text.data, text.data + text.size);
    *escape_out = c.code;
    return c.size == text.size;
}

#define LIKE_ANY UINT32_MAX

/* A part of a LIKE pattern that contains no % wildcard. */
struct segment {
    const uint8_t *start, *end;
    uint64_t char_count;
    uint32_t first; /* its first character, or LIKE_ANY if that is _ or the segment is empty */
    /* The last printable ASCII character among those at offsets up to 8, and its offset. */
    uint8_t probe, probe_offset;
    bool has_one; /* contains the _ wildcard */
    bool is_last;
};

static bool is_printable_ascii(uint32_t code) { return code >= ' ' && code <= '~'; }

static struct segment segment_at(const struct like *like, const uint8_t *at, const uint8_t *end) {
    struct segment segment = {.start = at, .first = LIKE_ANY, .is_last = true};
    while (at < end) {
        struct pattern_item item = pattern_at(like, at, end);
        if (item.kind == PATTERN_MANY) {
            segment.is_last = false;
            break;
        }
        if (at == segment.start && item.kind == PATTERN_LITERAL) segment.first = item.code;
        if (item.kind == PATTERN_LITERAL && is_printable_ascii(item.code) &&
            segment.char_count <= sizeof(uint64_t)) {
            segment.probe = (uint8_t)item.code;
            segment.probe_offset = (uint8_t)segment.char_count;
        }
        segment.has_one = segment.has_one || item.kind == PATTERN_ONE;
        segment.char_count++;
        at += item.size;
    }
    segment.end = at;
    return segment;
}

/* Matches a segment (a piece of the pattern without %) at the text position `t`. Returns the end of
 * the match, or NULL if there is none. */
static const uint8_t *match_at(const struct like *like, const struct segment *segment,
                               const uint8_t *t, const uint8_t *t_end) {
    for (const uint8_t *p = segment->start; p < segment->end;) {
        if (t == t_end) return NULL;
        struct pattern_item item = pattern_at(like, p, segment->end);
        struct like_char c = like_char_at(like, t, t_end);
        if (item.kind != PATTERN_ONE && !char_equal(like, c.code, item.code)) return NULL;
        p += item.size;
        t += c.size;
    }
    return t;
}

struct like_search {
    struct like like;
    const uint8_t *t, *t_end, *p_end;
    /* the piece of the pattern between two % that is being searched for, from `t` on */
    struct segment segment;
    /* The rolling hashes for a long segment (a piece of the pattern between two %): of the segment
     * itself, and of the text up to the start and the end of the current window. */
    struct rolling_hash whole, from, to;
    const uint8_t *match_end;
    uint64_t taken; /* the work of the current step, in the unit of base/work_budget.h */
    bool has_begun;
};

#define SEGMENT_CHARS_LONG 32

static bool is_long(const struct segment *segment) {
    return segment->char_count >= SEGMENT_CHARS_LONG && !segment->has_one;
}

/* Prepares the search for the current segment (a piece of the pattern between two %), starting at
 * search->t. For a long segment, it hashes the segment and the first window of the text. */
static void segment_begin(struct like_search *search) {
    const struct segment *segment = &search->segment;
    const struct like *like = &search->like;
    if (!is_long(segment)) return;
    search->match_end = search->t;
    rolling_hash_open(&search->whole);
    rolling_hash_open(&search->from);
    rolling_hash_open(&search->to);
    for (const uint8_t *p = segment->start; p < segment->end;) {
        struct pattern_item item = pattern_at(like, p, segment->end);
        struct like_char first = like_char_at(like, p, segment->end);
        uint32_t escaped = first.size < item.size ? first.size : 0;
        rolling_hash_add(&search->whole, like->collation, p + escaped, segment->end);
        p += item.size;
    }
    for (uint64_t i = 0; i < segment->char_count; i++) {
        if (search->match_end == search->t_end) return;
        waiter_count(like->waiter, 1);
        search->match_end +=
            rolling_hash_add(&search->to, like->collation, search->match_end, search->t_end);
    }
}

/* Returns whether a printable ASCII character equals no other ASCII character but its other case.
 * Tailorings and the tables of single-byte collations can equate others, such as I and J. */
static bool ascii_differs_only_in_case(const struct collation *collation) {
    return collation->order == COLLATION_ORDER_BYTES ||
           collation->order == COLLATION_ORDER_GENERAL ||
           (collation->order == COLLATION_ORDER_DUCET && collation->tailoring == NULL);
}

#define EACH_BYTE(byte) (UINT64_C(0x0101010101010101) * (byte))
#define CASE_BIT        0x20

/* Advances over ASCII text to the first position at which the segment's first character and its
 * probe may both match, but by about SEARCH_CHARS_A_STEP at most. It stops early near other
 * characters and near the end. Returns the number of characters skipped. */
static uint64_t skip_ascii(struct like_search *search) {
    const struct segment *segment = &search->segment;
    if (!is_printable_ascii(segment->first) || !ascii_differs_only_in_case(search->like.collation))
        return 0;
    const size_t size = MIN((size_t)(search->t_end - search->t), (size_t)SEARCH_CHARS_A_STEP);
    size_t at = 0;
    for (; at + segment->probe_offset + sizeof(uint64_t) <= size; at += sizeof(uint64_t)) {
        const uint64_t firsts = load_le64(search->t + at);
        const uint64_t probes = load_le64(search->t + at + segment->probe_offset);
        if (((firsts | probes) & EACH_BYTE(0x80)) != 0) break;
        const uint64_t differences =
            ((firsts ^ EACH_BYTE(segment->first)) | (probes ^ EACH_BYTE(segment->probe))) &
            ~EACH_BYTE(CASE_BIT);
        /* No byte has its high bit set, so the subtraction sets it first in a byte that is 0. */
        const uint64_t candidates = (differences - EACH_BYTE(1)) & EACH_BYTE(0x80);
        if (candidates == 0) continue;
        at += (size_t)__builtin_ctzll(candidates) / 8;
        break;
    }
    search->t += at;
    return at;
}

/* Advances to the next text character that matches the first character of the pattern segment being
 * searched for, but by at most SEARCH_CHARS_A_STEP. Returns the number of characters skipped. */
static uint64_t skip_others(struct like_search *search) {
    const struct like *like = &search->like;
    if (search->segment.first == LIKE_ANY) return 0;
    uint64_t skipped = skip_ascii(search);
    for (; search->t < search->t_end && skipped < SEARCH_CHARS_A_STEP; skipped++) {
        struct like_char c = like_char_at(like, search->t, search->t_end);
        if (char_equal(like, c.code, search->segment.first)) break;
        search->t += c.size;
    }
    return skipped;
}

/* Moves the search position forward by one character. Returns false at the end of the text. */
static bool segment_advance(struct like_search *search) {
    const struct like *like = &search->like;
    if (!is_long(&search->segment)) {
        if (search->t == search->t_end) return false;
        search->t += like_char_at(like, search->t, search->t_end).size;
        return true;
    }
    if (search->match_end == search->t_end) return false;
    search->match_end +=
        rolling_hash_add(&search->to, like->collation, search->match_end, search->t_end);
    search->t += rolling_hash_add(&search->from, like->collation, search->t, search->t_end);
    return true;
}

/* The cost of finding that two different characters have equal weights, as an accented letter and a
 * plain one do. Its unit is that of base/work_budget.h. */
#define WORK_PER_COMPARISON 4

/* Searches for the leftmost match of the current segment (a piece of the pattern between two %).
 * Returns OK and stores the end of the match, END if there is no match, or BUSY if this call has
 * examined enough characters and the caller may yield. */
static enum status segment_find(struct like_search *search, const uint8_t **end_out) {
    const struct segment *segment = &search->segment;
    /* The most work that one position of the text can take. */
    uint64_t each = is_long(segment) ? 1 : segment->char_count * WORK_PER_COMPARISON + 1;
    for (; search->taken < SEARCH_CHARS_A_STEP; search->taken += each) {
        if (!is_long(segment)) search->taken += skip_others(search);
        bool may_match =
            !is_long(segment) || rolling_hash_may_equal(&search->from, &search->to, &search->whole);
        *end_out = may_match ? match_at(&search->like, segment, search->t, search->t_end) : NULL;
        if (*end_out != NULL) return STATUS_OK;
        if (!segment_advance(search)) return STATUS_END;
    }
    return STATUS_BUSY;
}

#define CHAR_BYTES_MAX 4

/* Returns the last `size` bytes of a string, extended to the left to a character boundary. Returns
 * the whole string if it is shorter. */
static struct slice last_bytes(uint8_t charset, struct slice text, uint64_t size) {
    size_t from = text.size - (size_t)MIN(size, (uint64_t)text.size);
    for (uint32_t back = 1; back < CHAR_BYTES_MAX && from > 0 && charset_is_utf8(charset); back++)
        from -= (text.data[from] & 0xc0) == 0x80;
    return slice_part(text, from, text.size);
}

static bool ends_with(const struct like *like, const struct segment *segment, const uint8_t *t,
                      const uint8_t *t_end) {
    struct slice rest = slice_of(t, (size_t)(t_end - t));
    uint8_t charset = like->collation->charset;
    if (segment->char_count == 0) return true;
    rest = last_bytes(charset, rest, segment->char_count * CHAR_BYTES_MAX);
    size_t chars = charset_length(charset, rest);
    if (chars < segment->char_count) return false;
    size_t from = charset_offset(charset, rest, chars - (size_t)segment->char_count);
    return match_at(like, segment, rest.data + from, t_end) == t_end;
}

static void like_begin(struct like_search *search, struct slice text, struct slice pattern) {
    /* A NULL pointer means "no match", so an empty text needs a real address. */
    if (text.size == 0) text = SLICE_LITERAL("");
    search->t = text.data;
    search->t_end = text.data + text.size;
    search->p_end = pattern.data + pattern.size;
    search->segment.end = pattern.data;
    search->has_begun = false;
}

/* Matches the pattern up to its first % against the start of the text. Returns the end of the
 * match, or NULL at the first mismatch, without reading the rest of the pattern. */
static const uint8_t *match_begin(struct like_search *search) {
    const struct like *like = &search->like;
    const uint8_t *t = search->t, **p = &search->segment.end;
    for (search->segment.is_last = true; *p < search->p_end;) {
        struct pattern_item item = pattern_at(like, *p, search->p_end);
        search->segment.is_last = item.kind != PATTERN_MANY;
        if (item.kind == PATTERN_MANY) break;
        if (t == search->t_end) return NULL;
        struct like_char c = like_char_at(like, t, search->t_end);
        if (item.kind != PATTERN_ONE && !char_equal(like, c.code, item.code)) return NULL;
        *p += item.size;
        t += c.size;
    }
    return t;
}

enum status collation_like_step(struct like_search *search, bool *matches_out) {
    const struct like *like = &search->like;
    const uint8_t *match_end;
    *matches_out = false;
    search->taken = 0;
    if (!search->has_begun) {
        const uint8_t *pattern = search->segment.end;
        search->has_begun = true;
        match_end = match_begin(search);
        search->taken = (uint64_t)(search->segment.end - pattern);
        *matches_out = match_end == search->t_end;
        if (match_end == NULL || search->segment.is_last) return STATUS_OK;
    } else {
        enum status status = segment_find(search, &match_end);
        if (status != STATUS_OK) return status == STATUS_END ? STATUS_OK : status;
    }
    search->t = match_end;
    search->segment = segment_at(like, search->segment.end + 1, search->p_end);
    search->taken += search->segment.char_count;
    *matches_out =
        search->segment.is_last && ends_with(like, &search->segment, search->t, search->t_end);
    if (search->segment.is_last) return STATUS_OK;
    segment_begin(search);
    return STATUS_BUSY;
}

void collation_like_set_waiter(struct like_search *search, struct waiter *waiter) {
    if (search->p_end - search->segment.end > COLLATION_BYTES_SHORT) search->like.waiter = waiter;
}

struct like_search *collation_like_open(uint16_t id, struct slice text, struct slice pattern,
                                        uint32_t escape, struct arena *arena) {
    struct like_search *search = arena_new(arena, struct like_search);
    search->like = like_of(id, escape);
    like_begin(search, text, pattern);
    return search;
}

bool collation_like_long(uint16_t id, struct slice text, struct slice pattern, uint32_t escape,
                         struct work_budget *work_budget) {
    /* The struct is not zeroed, to save time. Each field is set before its first use. */
    struct like_search search;
    bool matches = false, goes_on = work_budget_spend(work_budget, pattern.size);
    search.like = like_of(id, escape);
    like_begin(&search, text, pattern);
    collation_like_set_waiter(&search, work_budget->waiter);
    while (goes_on) {
        enum status status = collation_like_step(&search, &matches);
        goes_on = work_budget_spend(work_budget, search.taken) && status == STATUS_BUSY;
    }
    return matches;
}

bool collation_like(uint16_t id, struct slice text, struct slice pattern, uint32_t escape) {
    return collation_like_long(id, text, pattern, escape, &(struct work_budget){0});
}

#define PATTERN_BYTES_LOOKED 65536 /* A longer pattern counts as slow without being examined. */

bool collation_like_is_slow(uint16_t id, struct slice pattern, uint32_t escape) {
    struct like like = like_of(id, escape);
    const uint8_t *end = pattern.data + pattern.size;
    if (pattern.size > PATTERN_BYTES_LOOKED) return true;
    /* The pattern before the first % must match at the start of the text, so it is never searched
     * for. */
    struct segment segment = segment_at(&like, pattern.data, end);
    while (!segment.is_last) {
        segment = segment_at(&like, segment.end + 1, end);
        bool is_sought = !segment.is_last && segment.char_count >= SEGMENT_CHARS_LONG;
        if (is_sought && segment.has_one) return true;
    }
    return false;
}
