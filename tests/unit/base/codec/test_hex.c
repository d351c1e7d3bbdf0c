/* test_hex.c: the digits of base/codec/hex.h. */
#include <criterion/criterion.h>
#include <ctype.h>
#include <stdio.h>

#include "base/codec/hex.h"

Test(hex, every_byte_agrees_with_the_c_library) {
    for (int i = 0; i < 256; i++) {
        uint8_t byte = (uint8_t)i, decoded[2];
        char expected[5], digits[5] = "";
        cr_assert_eq(hex_value(byte) >= 0, isxdigit(i) != 0);
        snprintf(expected, sizeof expected, "%02x%02X", byte, byte);
        hex_encode(slice_of(&byte, 1), HEX_LOWER, digits);
        hex_encode(slice_of(&byte, 1), HEX_UPPER, digits + 2);
        cr_assert_str_eq(digits, expected);
        cr_assert(hex_decode(slice_of_text(digits), 2, decoded));
        cr_assert(decoded[0] == byte && decoded[1] == byte);
    }
}

Test(hex, a_wrong_length_or_digit_is_refused) {
    const char *const texts[] = {"", "1", "123", "1234", "g1", "1g", " 1"};
    uint8_t byte;
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        cr_assert_not(hex_decode(slice_of_text(texts[i]), 1, &byte));
}
