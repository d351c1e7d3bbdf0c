#include "row/text/collation_private.h"
#include "tests/unit/base/cpu_limit.h"
#include "tests/unit/row/fixture.h"

static bool like(uint16_t id, const char *text, const char *pattern) {
    return collation_like(id, slice_of_text(text), slice_of_text(pattern), '\\');
}

Test(like, wildcards_match_as_they_should) {
    cr_assert(like(255, "abc", "abc"));
    cr_assert(like(255, "abc", "ABC"));
    cr_assert(!like(46, "abc", "ABC"));
    cr_assert(like(255, "abc", "a%"));
    cr_assert(like(255, "abc", "%c"));
    cr_assert(like(255, "abc", "%b%"));
    cr_assert(like(255, "abc", "a_c"));
    cr_assert(!like(255, "abc", "a_"));
    cr_assert(like(255, "", "%"));
    cr_assert(!like(255, "", "_"));
    cr_assert(like(255, "", ""));
    cr_assert(!like(255, "a", ""));
    cr_assert(like(255, "aaab", "%a%b"));
    cr_assert(like(255, "mississippi", "m%iss%ip%i"));
    cr_assert(!like(255, "mississippi", "m%issx%ip%i"));
}

Test(like, one_character_may_have_many_bytes) {
    cr_assert(like(255, "\u00e9", "_"));
    cr_assert(like(255, "\U0001F600", "_"));
    cr_assert(!like(63, "\u00e9", "_"));
    cr_assert(like(255, "\u00e9t\u00e9", "ete"));
    cr_assert(!like(305, "\u00e9t\u00e9", "ete"));
}

Test(like, escaped_wildcards_are_literals) {
    cr_assert(like(255, "10%", "10\\%"));
    cr_assert(!like(255, "100", "10\\%"));
    cr_assert(like(255, "a_b", "a\\_b"));
    cr_assert(!like(255, "axb", "a\\_b"));
    cr_assert(like(255, "a\\", "a\\"));
    struct slice text = SLICE_LITERAL("a|%"), pattern = SLICE_LITERAL("a||%");
    cr_assert(collation_like(255, text, pattern, '|'));
    cr_assert(!collation_like(255, SLICE_LITERAL("a\\%"), SLICE_LITERAL("b\\%"), 0));
    cr_assert(collation_like(255, SLICE_LITERAL("a\\xyz"), SLICE_LITERAL("a\\%"), 0));
}

Test(like, trailing_spaces_count_even_under_pad_space) {
    cr_assert(!like(45, "a ", "a"));
    cr_assert(like(45, "a ", "a%"));
}

Test(like, a_hostile_pattern_takes_bounded_time) {
    limit_cpu_seconds(5);
    char text[4001], pattern[4001];
    memset(text, 'a', sizeof(text));
    for (size_t i = 0; i < sizeof(pattern); i++) pattern[i] = i % 2 == 0 ? '%' : 'a';
    text[4000] = pattern[4000] = 'b';
    cr_assert(collation_like(46, slice_of(text, 4001), slice_of(pattern, 4001), 0));
    text[4000] = 'c';
    cr_assert(!collation_like(46, slice_of(text, 4001), slice_of(pattern, 4001), 0));
}

/* The reference implementation of LIKE, which matches one character at a time by backtracking. */
static bool like_slowly(const char *text, const char *pattern) {
    if (*pattern == '\0') return *text == '\0';
    if (*pattern == '%')
        return like_slowly(text, pattern + 1) || (*text != '\0' && like_slowly(text + 1, pattern));
    bool is_equal = *pattern == '_' || *pattern == *text;
    return *text != '\0' && is_equal && like_slowly(text + 1, pattern + 1);
}

Test(like, agrees_with_a_reference_implementation) {
    struct random random;
    random_open(&random, 11);
    for (uint32_t i = 0; i < 300000; i++) {
        char text[12] = {0}, pattern[9] = {0};
        uint64_t text_size = random_below(&random, sizeof text);
        uint64_t pattern_size = random_below(&random, sizeof pattern);
        for (uint64_t k = 0; k < text_size; k++) text[k] = "ab"[random_below(&random, 2)];
        for (uint64_t k = 0; k < pattern_size; k++) pattern[k] = "aabb%_"[random_below(&random, 6)];
        static const uint16_t ids[] = {8, 45, 46, 255};
        uint16_t id = ids[i % ARRAY_COUNT(ids)];
        cr_assert_eq(like(id, text, pattern), like_slowly(text, pattern), "%s LIKE %s", text,
                     pattern);
    }
}

Test(like, finds_a_long_part) {
    struct random random;
    random_open(&random, 12);
    for (uint32_t i = 0; i < 20000; i++) {
        char text[301] = {0}, pattern[64] = "%";
        for (uint32_t k = 0; k < 300; k++) text[k] = "aab"[random_below(&random, 3)];
        memcpy(pattern + 1, text + random_below(&random, 260), 40);
        if (i % 2 == 0) pattern[1 + random_below(&random, 40)] = 'b';
        pattern[41] = '\0';
        bool is_there = strstr(text, pattern + 1) != NULL;
        pattern[41] = '%';
        static const uint16_t ids[] = {8, 45, 46, 255, 278};
        cr_assert_eq(like(ids[i % ARRAY_COUNT(ids)], text, pattern), is_there, "%s LIKE %s", text,
                     pattern);
    }
}

/* A pattern without a leading % is not searched for, so its matches at all positions are a
 * reference. The alphabet has characters that some collations equate. */
Test(like, the_search_in_ascii_text_skips_no_match_under_any_collation) {
    static const char *const alphabet[] = {"i", "I", "j", "e", "E",  "[",      "{",
                                           "@", "`", " ", "0", "\1", "\u00e9", "\u0130"};
    struct random random;
    random_open(&random, 13);
    const struct collation *collation;
    for (size_t index = 0; (collation = collation_at(index)) != NULL; index++) {
        for (uint32_t round = 0; round < 300; round++) {
            const bool is_mixed = charset_is_utf8(collation->charset) && round % 2 == 0;
            const uint32_t letter_count = ARRAY_COUNT(alphabet) - (is_mixed ? 0 : 2);
            char text[128] = "", pattern[32] = "%";
            for (uint64_t left = random_below(&random, 60); left > 0; left--)
                strcat(text, alphabet[random_below(&random, letter_count)]);
            const uint64_t length = 1 + random_below(&random, 12);
            for (uint64_t left = length; left > 0; left--) {
                const bool is_any = random_below(&random, length) >= 2;
                strcat(pattern, is_any ? "_" : alphabet[random_below(&random, letter_count)]);
            }
            strcat(pattern, "%");
            bool is_there = false;
            for (const char *at = text; *at != '\0'; at++)
                is_there |= (*at & 0xc0) != 0x80 && like(collation->id, at, pattern + 1);
            cr_assert_eq(like(collation->id, text, pattern), is_there, "%s LIKE %s under %s", text,
                         pattern, collation->name);
        }
    }
}
