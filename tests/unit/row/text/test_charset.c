#include "base/utf8.h"
#include "tests/unit/row/fixture.h"

static struct slice S(const char *text) {
    return slice_of_text(text);
}

Test(charset, lengths_and_offsets_count_characters) {
    struct slice text = S("a\u00e9\U0001F600b");
    cr_assert_eq(charset_length(CHARSET_UTF8MB4, text), 4);
    cr_assert_eq(charset_length(CHARSET_BINARY, text), 8);
    cr_assert_eq(charset_offset(CHARSET_UTF8MB4, text, 2), 3);
    cr_assert_eq(charset_offset(CHARSET_UTF8MB4, text, 9), 8);
    cr_assert_eq(charset_offset(CHARSET_LATIN1, text, 2), 2);
}

Test(charset, ill_formed_bytes_are_found) {
    cr_assert_eq(charset_check(CHARSET_UTF8MB4, S("abc\u00e9\U0001F600")), 9);
    cr_assert_eq(charset_check(CHARSET_UTF8MB3, S("abc\u00e9\U0001F600")), 5);
    cr_assert_eq(charset_check(CHARSET_UTF8MB4, S("abcdefghi\xff")), 9);
    cr_assert_eq(charset_check(CHARSET_UTF8MB4, S("\xc0\x80")), 0);
    cr_assert_eq(charset_check(CHARSET_UTF8MB4, S("a\xed\xa0\x80")), 1);
    cr_assert_eq(charset_check(CHARSET_UTF8MB4, S("a\xf4\x90\x80\x80")), 1);
    cr_assert_eq(charset_check(CHARSET_ASCII, S("ab\xe9")), 2);
    cr_assert_eq(charset_check(CHARSET_LATIN1, S("ab\xe9")), 3);
}

Test(charset, latin1_is_cp1252) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct slice out;
    cr_assert_eq(charset_convert(CHARSET_LATIN1, CHARSET_UTF8MB4, S("\x80\xe9"), arena, &out),
                 STATUS_OK);
    cr_assert(slice_equal(out, S("\u20ac\u00e9")));
    cr_assert_eq(charset_convert(CHARSET_UTF8MB4, CHARSET_LATIN1, out, arena, &out), STATUS_OK);
    cr_assert(slice_equal(out, S("\x80\xe9")));
    cr_assert_eq(charset_convert(CHARSET_UTF8MB4, CHARSET_LATIN1, S("a\u4e00"), arena, &out),
                 STATUS_TRUNCATED);
    cr_assert(slice_equal(out, S("a?")));
    cr_assert_eq(charset_convert(CHARSET_UTF8MB4, CHARSET_UTF8MB3, S("\U0001F600"), arena, &out),
                 STATUS_TRUNCATED);
    cr_assert_eq(charset_convert(CHARSET_UTF8MB3, CHARSET_LATIN1, S("a\xff"), arena, &out),
                 STATUS_INVALID);
    for (uint32_t byte = 0; byte < 256; byte++) {
        uint8_t one = (uint8_t)byte;
        struct slice there, back;
        enum status status =
            charset_convert(CHARSET_LATIN1, CHARSET_UTF8MB4, slice_of(&one, 1), arena, &there);
        cr_assert_eq(status, STATUS_OK);
        status = charset_convert(CHARSET_UTF8MB4, CHARSET_LATIN1, there, arena, &back);
        cr_assert_eq(status, STATUS_OK);
        cr_assert(back.size == 1 && back.data[0] == one);
    }
    fixture_close(&fixture);
}

Test(charset, case_changes_by_character) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct slice out = collation_change_case(255, S("a\u00e9\u00dfZ"), LETTER_UPPER, arena);
    cr_assert(slice_equal(out, S("A\u00c9\u00dfZ")));
    out = collation_change_case(255, S("ABC"), LETTER_LOWER, arena);
    cr_assert(slice_equal(out, S("abc")));
    struct slice same = S("123");
    cr_assert_eq(collation_change_case(255, same, LETTER_LOWER, arena).data, same.data);
    out = collation_change_case(63, S("abc"), LETTER_UPPER, arena);
    cr_assert(slice_equal(out, S("abc")));
    out = collation_change_case(8, S("\xe9"), LETTER_UPPER, arena);
    cr_assert(slice_equal(out, S("\xc9")));
    fixture_close(&fixture);
}

static void check_own_bytes(uint8_t charset, struct slice bytes, struct arena *arena) {
    struct slice text, back;
    cr_assert_eq(charset_convert(CHARSET_BINARY, charset, bytes, arena, &text), STATUS_OK);
    cr_assert_eq(charset_convert(charset, CHARSET_BINARY, text, arena, &back), STATUS_OK);
    cr_assert(slice_equal(back, bytes), "%s: %02x %02x", charset_find(charset)->name, bytes.data[0],
              bytes.data[1]);
    cr_assert_eq(charset_size(charset, text), bytes.size);
}

Test(charset, arbitrary_native_bytes_round_trip) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (uint8_t charset = CHARSET_BIG5; charset <= CHARSET_SWE7; charset++) {
        for (uint32_t code = 0; code < 0x10000; code++) {
            const uint8_t two[] = {(uint8_t)(code >> 8), (uint8_t)code};
            const uint8_t four[] = {0x8f, two[0], two[1], '0'};
            check_own_bytes(charset, slice_of(two, sizeof two), arena);
            check_own_bytes(charset, slice_of(four, sizeof four), arena);
            if (code % 0x100 == 0) arena_reset(arena);
        }
    }
    fixture_close(&fixture);
}

Test(charset, unicode_charsets_encode_every_character) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    static const uint8_t sets[] = {CHARSET_UTF16, CHARSET_UTF16LE, CHARSET_UTF32, CHARSET_GB18030};
    for (uint32_t point = 1; point <= UTF8_CODE_MAX; point += point < 0x10000 ? 1 : 251) {
        uint8_t bytes[UTF8_BYTES_MAX];
        if (point >= 0xd800 && point < 0xe000) continue;
        struct slice text = slice_of(bytes, utf8_encode(point, bytes)), own, back;
        for (size_t i = 0; i < ARRAY_COUNT(sets); i++) {
            enum status status = charset_convert(CHARSET_UTF8MB4, sets[i], text, arena, &own);
            cr_assert_eq(status, STATUS_OK);
            status = charset_convert(sets[i], CHARSET_BINARY, own, arena, &own);
            cr_assert_eq(status, STATUS_OK);
            status = charset_convert(CHARSET_BINARY, sets[i], own, arena, &back);
            cr_assert_eq(status, STATUS_OK);
            cr_assert(slice_equal(back, text), "U+%04X in %s", point, charset_find(sets[i])->name);
        }
        if (point % 0x100 == 0) arena_reset(arena);
    }
    fixture_close(&fixture);
}

Test(charset, a_string_is_measured_in_its_native_bytes) {
    struct slice text = S("a\u00e9\U0001F600b");
    cr_assert_eq(charset_size(CHARSET_UTF16, text), 10);
    cr_assert_eq(charset_fitting(CHARSET_UTF16, text, 7), 3);
    cr_assert_eq(charset_fitting(CHARSET_UTF16, text, 8), 7);
    cr_assert_eq(charset_fitting(CHARSET_UTF8MB4, text, 6), 3);
}

static void expect_same_in_pieces(uint8_t from, uint8_t to, struct slice text,
                                  struct arena *arena) {
    struct slice whole, pieced;
    enum status status = charset_convert(from, to, text, arena, &whole);
    const struct charset_work work = {arena, NULL};
    cr_assert_eq(charset_convert_yielding(from, to, text, work, &pieced), status);
    cr_assert(slice_equal(whole, pieced), "%u to %u", from, to);
    cr_assert_eq(whole.data == text.data, pieced.data == text.data);
    cr_assert_eq(charset_check_yielding(from, text, NULL), charset_check(from, text));
}

Test(charset, a_long_text_is_converted_in_pieces_as_in_one) {
    const uint8_t sets[] = {CHARSET_BINARY, CHARSET_LATIN1, CHARSET_UTF8MB3, CHARSET_UTF8MB4};
    struct chunks chunks = chunks_open();
    struct arena arena;
    arena_open(&arena, &chunks.source, 0);
    struct buffer text = buffer_of(&arena);
    while (text.size < 600000) buffer_append(&text, SLICE_LITERAL("plain"));
    for (int round = 0; round < 3; round++) {
        for (size_t from = 0; from < ARRAY_COUNT(sets); from++)
            for (size_t to = 0; to < ARRAY_COUNT(sets); to++)
                expect_same_in_pieces(sets[from], sets[to], buffer_slice(&text), &arena);
        while (text.size < 1100000) buffer_append(&text, SLICE_LITERAL("\u00e4\u20ac\U0001f600.!"));
        if (round == 1) buffer_append(&text, SLICE_LITERAL("\xff."));
    }
    arena_close(&arena);
}
