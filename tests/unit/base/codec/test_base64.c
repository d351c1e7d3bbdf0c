/* test_base64.c: both forms of base/codec/base64.h. */
#include <criterion/criterion.h>

#include "base/codec/base64.h"
#include "tests/unit/base/chunks.h"

static struct chunks chunks;
static struct arena arena;

static void set_up(void) {
    chunks = chunks_open();
    arena_open(&arena, &chunks.source, 0);
}

static void tear_down(void) { arena_close(&arena); }

TestSuite(base64, .init = set_up, .fini = tear_down);

Test(base64, the_vectors_of_rfc_4648_match) {
    const char *const texts[] = {"", "Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    for (size_t size = 0; size < ARRAY_COUNT(texts); size++) {
        struct buffer digits = buffer_of(&arena);
        struct slice bytes;
        base64_append(slice_of("foobar", size), &digits);
        cr_assert(slice_equal(buffer_slice(&digits), slice_of_text(texts[size])));
        cr_assert(base64_decode(buffer_slice(&digits), &arena, &bytes));
        cr_assert(slice_equal(bytes, slice_of("foobar", size)));
    }
}

Test(base64, lines_have_76_digits_and_decode_again) {
    uint8_t bytes[256];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(255 - i);
    for (size_t size = 0; size <= sizeof bytes; size++) {
        struct buffer text = buffer_of(&arena), decoded = buffer_of(&arena);
        base64_lines_append(slice_of(bytes, size), NULL, &text);
        cr_assert_eq(text.size, base64_lines_size(size));
        for (size_t i = 76; i < text.size; i += 77) cr_assert_eq(text.data[i], '\n');
        cr_assert(base64_lines_decode(buffer_slice(&text), NULL, &decoded));
        cr_assert(slice_equal(buffer_slice(&decoded), slice_of(bytes, size)));
    }
}

Test(base64, only_lines_may_have_white_space_or_unused_bits) {
    enum { TOLERATED_COUNT = 3 };
    const char *const texts[] = {
        " Z g=\n= ", "Zm9v\r\n", "Zh==", "Zg", "Zg=", "Z===", "Zg=v", "Zg==Zg==", "Zg===", "Zm9-"};
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++) {
        struct buffer decoded = buffer_of(&arena);
        struct slice text = slice_of_text(texts[i]), bytes;
        cr_assert_eq(base64_lines_decode(text, NULL, &decoded), i < TOLERATED_COUNT);
        cr_assert_not(base64_decode(text, &arena, &bytes));
    }
}
