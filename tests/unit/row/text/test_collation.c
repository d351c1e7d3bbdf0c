#include <unicode/ucol.h>

#include "base/work_budget.h"
#include "tests/unit/row/fixture.h"

/* The collations to test: one for each kind of ordering, then language-specific ones, and then
 * those with single-byte weight tables. */
static const uint16_t ids[] = {8,   11,  33,  45,  46,  47,  63,    65,    83,    192,   224,  246,
                               255, 278, 305, 309, 202, 234, 256,   264,   265,   274,   289,  31,
                               2,   51,  9,   5,   76,  304, 10018, 10031, 10274, 10290, 10306};

static struct slice S(const char *text) {
    return slice_of_text(text);
}

static int
order(uint16_t id, const char *a, const char *b) {
    return sign_of(collation_compare(id, S(a), S(b)));
}

static struct slice key(uint16_t id, struct slice text, struct arena *arena) {
    struct buffer out = buffer_of(arena);
    collation_sort_key(id, text, &out);
    return buffer_slice(&out);
}

Test(collation, names_and_ids_are_mysqls) {
    cr_assert_eq(collation_find_name(S("UTF8MB4_0900_AI_CI"))->id, 255);
    cr_assert_eq(collation_find_name(S("utf8_bin"))->id, 83);
    cr_assert_eq(collation_find_name(S("utf8_general_ci"))->id, 33);
    cr_assert_null(collation_find_name(S("klingon_ci")));
    cr_assert_null(collation_find(9999));
    cr_assert_eq(charset_find_name(S("utf8"))->id, CHARSET_UTF8MB3);
    const struct collation *c;
    uint32_t defaults = 0;
    for (size_t i = 0; (c = collation_at(i)) != NULL; i++) {
        const struct charset *charset = collation_charset(c->id);
        cr_assert_eq(collation_find(c->id), c);
        cr_assert_eq(collation_find_name(S(c->name))->id, collation_mysql_id(c->id));
        struct slice set = S(charset->name);
        cr_assert(slice_equal(set, slice_part(S(c->name), 0, set.size)), "%s", c->name);
        cr_assert_eq(c->is_default, charset->collation_default == collation_mysql_id(c->id), "%s",
                     c->name);
        defaults += c->is_default && c->id < COLLATION_REVISED;
    }
    cr_assert_eq(defaults, CHARSET_COUNT);
}

Test(collation, languages_have_letters_of_their_own) {
    cr_assert_eq(order(234, "ch", "h"), 1); /* In Czech, "ch" sorts after "h". */
    cr_assert_eq(order(234, "ch", "i"), -1);
    cr_assert_eq(order(234, "Ch", "ch"), 0);
    cr_assert_eq(order(264, "\u00e5", "z"), 1); /* Swedish */
    cr_assert_eq(order(264, "a\u030a", "\u00e5"), 0);
    cr_assert_eq(order(265, "I", "\u0131"), 0);  /* Turkish */
    cr_assert_eq(order(256, "\u00e4", "ae"), 0); /* German phone book order */
    cr_assert_eq(order(255, "\u00e4", "ae"), -1);
    cr_assert_eq(order(31, "\xe4", "AE"), 0);           /* latin1 */
    cr_assert_eq(order(51, "\xcf\xf0", "\xef\xd0"), 0); /* cp1251 */
}

Test(collation, the_default_ignores_case_and_accents_but_not_spaces) {
    cr_assert_eq(order(255, "abc", "ABC"), 0);
    cr_assert_eq(order(255, "resume", "r\u00e9sum\u00e9"), 0);
    cr_assert_eq(order(255, "stra\u00dfe", "STRASSE"), 0);
    cr_assert_eq(order(255, "a", "a "), -1);
    cr_assert_eq(order(255, "a", "b"), -1);
    cr_assert_eq(order(255, "", "a"), -1);
    cr_assert_eq(order(255, "a\u0301", "a"), 0);
    cr_assert_eq(order(255, "\U0001F600", "\U0001F601"), -1);
    cr_assert_eq(order(255, "1", "a"), -1);
    cr_assert_eq(order(255, "\uac00", "\u1100\u1161"), 0);
}

Test(collation, levels_distinguish_accents_and_case) {
    cr_assert_eq(order(305, "a", "A"), 0);
    cr_assert_eq(order(305, "a", "\u00e1"), -1);
    cr_assert_eq(order(278, "a", "A"), -1);
    cr_assert_eq(order(278, "A", "\u00e1"), -1);
    cr_assert_eq(order(278, "\u00e1", "b"), -1);
}

Test(collation, pad_space_compares_as_if_padded_with_spaces) {
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        bool pad = collation_find(ids[i])->pad_space;
        cr_assert_eq(order(ids[i], "a", "a  ") == 0, pad, "%u", ids[i]);
        if (!pad) continue;
        cr_assert_eq(order(ids[i], "a", "a\t"), 1, "%u", ids[i]);
        cr_assert_eq(order(ids[i], "a", "a!"), -1, "%u", ids[i]);
        cr_assert_eq(order(ids[i], "a  x", "a x"), -1, "%u", ids[i]);
    }
}

Test(collation, older_collations_have_their_own_orders) {
    cr_assert_eq(order(45, "stra\u00dfe", "strase"), 0);
    cr_assert_eq(order(45, "\u00c4", "a"), 0);
    cr_assert_eq(order(45, "\u00c6", "a"), 1);
    cr_assert_eq(order(45, "\U0001F600", "\U0001F601"), 0);
    cr_assert_eq(order(224, "\u00df", "ss"), 0);
    cr_assert_eq(order(8, "\xe5", "z"), 1);
    cr_assert_eq(order(8, "\xe9", "E"), 0);
    cr_assert_eq(order(46, "a", "A"), 1);
    cr_assert_eq(order(11, "a", "A"), 0);
}

/* --- properties --- */

static size_t random_char(struct random *random, uint8_t charset, uint8_t *at) {
    static const char *const some[] = {" ", " ", "a", "A", "b", "\t", "!", "z", "0", "\x01"};
    static const char *const wide[] = {"\u00e9", "\u00c9", "\u00df", "\u0301", "\uac01",
                                       "\u4e00", "\u00a0", "\u3000", "\u0416", "\ufb01"};
    uint64_t pick = random_below(random, 14);
    bool is_utf8 = charset == CHARSET_UTF8MB3 || charset == CHARSET_UTF8MB4;
    const char *text = some[pick % 10];
    if (pick >= 11 && is_utf8) text = wide[random_below(random, 10)];
    if (pick == 10 && charset == CHARSET_UTF8MB4) text = "\U0001F600";
    if (pick >= 10 && charset == CHARSET_LATIN1) {
        *at = (uint8_t)random_range(random, 0x80, 0xff);
        return 1;
    }
    if (pick >= 10 && charset == CHARSET_BINARY) {
        *at = (uint8_t)random_below(random, 4) * 85;
        return 1;
    }
    memcpy(at, text, strlen(text));
    return strlen(text);
}

static struct slice random_text(struct random *random, uint8_t charset, struct arena *arena) {
    uint8_t bytes[64];
    size_t size = 0;
    uint64_t chars = random_below(random, 8);
    for (uint64_t i = 0; i < chars; i++) size += random_char(random, charset, bytes + size);
    return arena_copy(arena, slice_of(bytes, size));
}

Test(collation, keys_abbreviated_keys_and_hashes_agree_with_compare, .timeout = 200) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 7);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        uint8_t charset = collation_charset(ids[i])->id;
        for (int round = 0; round < 20000; round++) {
            struct slice a = random_text(&random, charset, arena);
            struct slice b = random_text(&random, charset, arena);
            if (round % 3 == 0) { /* Give both strings a common prefix. */
                struct buffer joined = buffer_of(arena);
                buffer_append(&joined, a);
                buffer_append(&joined, b);
                b = buffer_slice(&joined);
            }
            int compared = sign_of(collation_compare(ids[i], a, b));
            struct slice x = key(ids[i], a, arena), y = key(ids[i], b, arena);
            cr_assert_eq(sign_of(slice_compare(x, y)), compared, "collation %u", ids[i]);
            cr_assert_eq(sign_of(collation_compare(ids[i], b, a)), -compared);
            uint64_t a_head = collation_abbreviated_key(ids[i], a, NULL),
                     b_head = collation_abbreviated_key(ids[i], b, NULL);
            if (a_head != b_head)
                cr_assert_eq(a_head < b_head ? -1 : 1, compared, "collation %u", ids[i]);
            if (compared == 0) {
                cr_assert_eq(collation_hash(ids[i], a, 9), collation_hash(ids[i], b, 9));
            } else {
                size_t common = MIN(x.size, y.size);
                cr_assert_neq(memcmp(x.data, y.data, common), 0, "no key is a prefix");
            }
            arena_reset(arena);
        }
    }
    fixture_close(&fixture);
}

/* A comparison may skip a common prefix only if no contraction, such as Czech "ch", crosses its
 * end. The strings therefore use letters that form contractions. */
Test(collation, texts_that_differ_late_compare_as_their_keys_do, .timeout = 200) {
    static const char letters[] = "cChHdzslnjyatgx1-1-1- ";
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 8);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        for (int round = 0; round < 5000; round++) {
            char x[40], y[sizeof x];
            for (size_t at = 0; at < sizeof x; at++)
                x[at] = y[at] = letters[random_below(&random, sizeof letters - 1)];
            y[random_below(&random, sizeof y)] = letters[random_below(&random, sizeof letters - 1)];
            struct slice a = slice_of(x, sizeof x), b = slice_of(y, sizeof y);
            int compared = sign_of(slice_compare(key(ids[i], a, arena), key(ids[i], b, arena)));
            cr_assert_eq(sign_of(collation_compare(ids[i], a, b)), compared, "collation %u",
                         ids[i]);
            uint64_t head = collation_abbreviated_key(ids[i], a, NULL);
            cr_assert_eq(collation_abbreviated_key(ids[i], slice_of(x, 20), NULL), head);
            if (collation_find(ids[i])->tailoring == NULL &&
                collation_find(ids[i])->order == COLLATION_ORDER_DUCET)
                cr_assert_eq(collation_abbreviated_key(ids[i], slice_of(x, 4), NULL), head);
            arena_reset(arena);
        }
    }
    fixture_close(&fixture);
}

Test(collation, ascii_hashes_as_the_same_letters_with_an_accent_anywhere) {
    char plain[300], marked[sizeof plain + 1];
    memset(plain, 'a', sizeof plain);
    for (size_t at = 0; at < sizeof plain; at++) {
        memset(marked, 'A', sizeof marked);
        memcpy(marked + at, "\u00e4", 2);
        cr_assert_eq(collation_hash(255, slice_of(plain, sizeof plain), 1),
                     collation_hash(255, slice_of(marked, sizeof marked), 1));
    }
}

Test(collation, prefix_keys_start_the_keys_of_longer_texts) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 8);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        uint8_t charset = collation_charset(ids[i])->id;
        for (int round = 0; round < 3000; round++) {
            struct slice prefix = random_text(&random, charset, arena);
            struct buffer whole = buffer_of(arena), start = buffer_of(arena);
            buffer_append(&whole, prefix);
            buffer_append(&whole, random_text(&random, charset, arena));
            collation_prefix_key(ids[i], prefix, &start);
            struct slice k = key(ids[i], buffer_slice(&whole), arena);
            cr_assert(k.size >= start.size);
            cr_assert(start.size == 0 || memcmp(k.data, start.data, start.size) == 0);
            arena_reset(arena);
        }
    }
    fixture_close(&fixture);
}

/* A long string is processed in chunks. Its sort key must still be the concatenated weights of its
 * characters. */
Test(collation, long_ascii_texts_have_the_keys_of_their_pieces) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 10);
    for (int round = 0; round < 20000; round++) {
        uint8_t bytes[40];
        size_t size = random_below(&random, sizeof(bytes) + 1);
        for (size_t i = 0; i < size; i++)
            bytes[i] = (uint8_t)(random_below(&random, 20) == 0 ? random_below(&random, 128)
                                                                : random_range(&random, 32, 126));
        struct buffer whole = buffer_of(arena), pieces = buffer_of(arena);
        collation_prefix_key(255, slice_of(bytes, size), &whole);
        for (size_t i = 0; i < size; i++)
            collation_prefix_key(255, slice_of(bytes + i, 1), &pieces);
        cr_assert(slice_equal(buffer_slice(&whole), buffer_slice(&pieces)));
        arena_reset(arena);
    }
    fixture_close(&fixture);
}

static struct slice all_weights(uint16_t id, struct slice text, struct arena *arena,
                                uint32_t *calls_out) {
    struct weights_reader reader = {.text = text, .collation = id};
    struct buffer out = buffer_of(arena);
    for (*calls_out = 1; collation_weights(&reader, &out);) ++*calls_out;
    return buffer_slice(&out);
}

/* "ch" is one letter in Czech, and the test places it across every boundary between two parts. */
Test(collation, weights_that_come_in_parts_are_those_of_the_whole_text) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    const uint16_t czech = 266;
    uint32_t calls;
    struct buffer text = buffer_of(arena);
    struct slice letter = all_weights(czech, SLICE_LITERAL("ch"), arena, &calls);
    struct slice first = all_weights(czech, SLICE_LITERAL("x"), arena, &calls);
    cr_assert(letter.size > 0 && calls == 1);
    buffer_append(&text, SLICE_LITERAL("x"));
    for (int i = 0; i < 400000; i++) buffer_append(&text, SLICE_LITERAL("ch"));
    struct slice whole = all_weights(czech, buffer_slice(&text), arena, &calls);
    cr_assert_gt(calls, 2);
    cr_assert_eq(whole.size, first.size + 400000 * letter.size);
    for (size_t at = first.size; at < whole.size; at += letter.size)
        cr_assert(slice_equal(slice_part(whole, at, letter.size), letter));
    fixture_close(&fixture);
}

Test(collation, like_is_slow_with_any_character_in_a_long_part_between_two_percents) {
    static const struct {
        const char *pattern;
        bool is_slow;
    } cases[] = {
        {"%a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a%", true},
        {"x%y%a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a%z", true},
        {"%aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa%", false}, /* found by a rolling hash */
        {"%aaaaaaaaaaaaaaaaaaaa\\_aaaaaaaaaaaaaaaaaaaaaa%", false},
        {"a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a%", false}, /* anchored at the start */
        {"%a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a_a", false},
        {"%a_a%", false},
        {"", false},
    };
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++)
        cr_assert_eq(collation_like_is_slow(255, S(cases[i].pattern), '\\'), cases[i].is_slow, "%s",
                     cases[i].pattern);
}

/* Returns about 800 KB of letters, accents, spaces and unusual characters. */
static struct slice long_text(struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (int i = 0; i < 60000; i++)
        buffer_append(&text, slice_of_text(i % 7 == 0 ? "  \u00c4\xff ch  zz" : "Some words, 1 "));
    return buffer_slice(&text);
}

static struct slice repeated(const char *piece, size_t count, const char *end,
                             struct arena *arena) {
    struct buffer text = buffer_of(arena);
    for (size_t i = 0; i < count; i++) buffer_append(&text, S(piece));
    buffer_append(&text, S(end));
    return buffer_slice(&text);
}

Test(collation, weights_come_in_pieces_when_each_character_has_several) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct weights_reader reader = {.text = repeated("\u00e9", 200000, "", arena),
                                    .collation = 255};
    struct buffer weights = buffer_of(arena);
    cr_assert(collation_weights(&reader, &weights));
    cr_assert_not(collation_weights(&reader, &weights));
    cr_assert_eq(weights.size, 2 * 200000);
    fixture_close(&fixture);
}

Test(collation, long_strings_have_the_same_order_under_a_work_budget) {
    static const char *const pieces[] = {"ch", "CH", "\u00e9", "e", " ", "\x01"};
    static const char *const ends[] = {"", " ", "a", "\t"};
    struct slice texts[ARRAY_COUNT(pieces) * ARRAY_COUNT(ends)];
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        texts[i] = repeated(pieces[i / ARRAY_COUNT(ends)], 101, ends[i % ARRAY_COUNT(ends)], arena);
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        for (size_t pair = 0; pair < ARRAY_COUNT(texts) * ARRAY_COUNT(texts); pair++) {
            struct slice a = texts[pair / ARRAY_COUNT(texts)], b = texts[pair % ARRAY_COUNT(texts)];
            int plain = collation_compare(ids[i], a, b);
            int counted = collation_compare_long(ids[i], a, b, &(struct work_budget){0});
            cr_assert((plain < 0) == (counted < 0) && (plain > 0) == (counted > 0), "%u %zu",
                      ids[i], pair);
        }
    }
    fixture_close(&fixture);
}

Test(collation, a_comparison_costs_what_it_reads_and_ends_at_the_limit) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct work_budget work_budget = {.limit = 1000};
    cr_assert_gt(
        collation_compare_long(255, repeated("b", 100000, "", arena), S("a"), &work_budget), 0);
    cr_assert_not(work_budget_is_exhausted(&work_budget));
    collation_compare_long(255, repeated("\x01", 100000, "", arena), S("a"), &work_budget);
    cr_assert(work_budget_is_exhausted(&work_budget));
    cr_assert_lt(work_budget.spent, 2000);
    fixture_close(&fixture);
}

Test(collation, a_long_text_is_hashed_by_its_first_part) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct slice text = long_text(arena), other = arena_copy(arena, text);
    ((uint8_t *)(uintptr_t)other.data)[text.size - 2] ^= 2; /* Change a digit near the end. */
    for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
        bool has_weights = collation_find(ids[i])->order != COLLATION_ORDER_BYTES;
        cr_assert_eq(collation_hash(ids[i], text, 5) == collation_hash(ids[i], other, 5),
                     has_weights, "%u", ids[i]);
    }
    fixture_close(&fixture);
}

Test(collation, arbitrary_bytes_are_tolerated, .timeout = 100) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 9);
    for (int round = 0; round < 20000; round++) {
        uint8_t bytes[2][24];
        random_bytes(&random, bytes, sizeof(bytes));
        struct slice a = slice_of(bytes[0], random_below(&random, 24));
        struct slice b = slice_of(bytes[1], random_below(&random, 24));
        for (size_t i = 0; i < ARRAY_COUNT(ids); i++) {
            int compared = sign_of(collation_compare(ids[i], a, b));
            int keys = sign_of(slice_compare(key(ids[i], a, arena), key(ids[i], b, arena)));
            cr_assert_eq(compared, keys);
            collation_like(ids[i], a, b, '\\');
            collation_change_case(ids[i], a, LETTER_UPPER, arena);
        }
        arena_reset(arena);
    }
    fixture_close(&fixture);
}

/* --- Comparison with ICU. Its root collation is tailored, but agrees on letters and digits. --- */

static int icu_order(UCollator *collator, struct slice a, struct slice b) {
    UErrorCode error = U_ZERO_ERROR;
    UCollationResult result = ucol_strcollUTF8(collator, (const char *)a.data, (int32_t)a.size,
                                               (const char *)b.data, (int32_t)b.size, &error);
    return result == UCOL_LESS ? -1 : result == UCOL_GREATER;
}

Test(collation, letters_are_ordered_as_icu_orders_them, .timeout = 100) {
    UErrorCode error = U_ZERO_ERROR;
    UCollator *collator = ucol_open("", &error);
    cr_assert(U_SUCCESS(error));
    ucol_setAttribute(collator, UCOL_STRENGTH, UCOL_PRIMARY, &error);
    static const char *const letters[] = {
        "a", "B", "c",      "D",      "\u00e9", "\u00d1", "\u00df", "\u0107", "\u0142", "z",
        "5", "9", "\u03b1", "\u03a9", "\u0434", "\u042f", "\u05d0", "\u0628", "\u3042", "\uac00"};
    struct random random;
    random_open(&random, 10);
    for (int round = 0; round < 20000; round++) {
        char text[2][64] = {"", ""};
        for (int side = 0; side < 2; side++) {
            uint64_t count = random_range(&random, 1, 6);
            for (uint64_t i = 0; i < count; i++) {
                strcat(text[side], letters[random_below(&random, ARRAY_COUNT(letters))]);
            }
        }
        cr_assert_eq(order(255, text[0], text[1]), icu_order(collator, S(text[0]), S(text[1])),
                     "%s %s", text[0], text[1]);
    }
    ucol_close(collator);
}
