#include "base/utf8.h"
#include "row/format/key_print.h"
#include "tests/unit/row/tables.h"

static const struct key_layout *layout_of(const struct column_type *type, uint16_t flags,
                                          struct arena *arena) {
    const struct key_part part = {0, flags, 0};
    return key_layout_of_parts(row_layout_of_types(type, 1, arena), &part, 1, arena);
}

static struct slice key_of(const struct key_layout *layout, const struct value *value,
                           struct arena *arena) {
    struct buffer key = buffer_of(arena);
    cr_assert_eq(key_of_values(layout, value, 1, &key), STATUS_OK);
    return buffer_slice(&key);
}

static const char *text_of(const struct key_layout *layout, struct slice key, struct arena *arena) {
    struct buffer text = buffer_of(arena);
    key_print(layout, key, &text);
    cr_assert(utf8_is_valid(buffer_slice(&text)));
    return arena_text(arena, buffer_slice(&text));
}

static void check_type(const struct column_type *type, struct random *random, struct arena *arena) {
    const struct key_layout *layout =
        layout_of(type, random_below(random, 2) == 0 ? INDEX_PART_DESCENDING : 0, arena);
    const struct value value = random_value(random, type, arena);
    const struct slice key = key_of(layout, &value, arena);
    struct buffer bytes = buffer_of(arena), of_row = buffer_of(arena);
    struct slice row;
    cr_assert_eq(row_encode(layout->row, &value, &bytes, &row), STATUS_OK);
    key_print_row(layout, row, &of_row);
    const char *expected = arena_text(arena, buffer_slice(&of_row));
    /* A key has only the weights of a string, and no sign for a zero. */
    if (value.kind != VALUE_STRING && value.kind != VALUE_JSON && strncmp(expected, "-0", 2) != 0)
        cr_assert_str_eq(text_of(layout, key, arena), expected);
    cr_assert(key_has_values(layout, key, arena));
    uint8_t noise[40];
    random_bytes(random, noise, sizeof noise);
    text_of(layout, slice_of(noise, random_below(random, sizeof noise)), arena);
    text_of(layout, slice_part(key, 0, random_below(random, key.size + 1)), arena);
}

Test(key_print, a_key_prints_like_its_row_and_any_bytes_print_safely) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 29);
    for (int round = 0; round < 300; round++) {
        struct column_type types[EVERY_TYPE_COUNT_MAX];
        const uint32_t count = every_type(types, 0, arena);
        for (uint32_t i = 0; i < count; i++) check_type(&types[i], &random, arena);
        arena_reset(arena);
    }
    fixture_close(&fixture);
}

Test(key_print, a_string_is_guessed_from_its_weights) {
    static const struct {
        uint16_t collation;
        const char *value, *text;
    } cases[] = {{COLLATION_DEFAULT, "Anna B.", "'anna b.'"},
                 {COLLATION_DEFAULT, "ab\xe6\x97\xa5", "'ab'.."},
                 {COLLATION_UTF8MB4_GENERAL_CI, "Anna B.", "'anna b.'"},
                 {COLLATION_UTF8MB4_BIN, "Anna  B", "'Anna  B'"},
                 {COLLATION_BINARY, "user:\xc3\xa9's", "'user:\xc3\xa9''s'"},
                 {COLLATION_BINARY, "a\n", "0x610A"},
                 {COLLATION_BINARY, "a\xff", "0x61FF"},
                 {COLLATION_UTF8MB4_BIN, "", "''"}};
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        const struct column_type type = column_type_varchar(20, cases[i].collation);
        const struct key_layout *layout = layout_of(&type, 0, arena);
        const struct value value = value_of_string(slice_of_text(cases[i].value), type.collation);
        cr_assert_str_eq(text_of(layout, key_of(layout, &value, arena), arena), cases[i].text);
    }
    fixture_close(&fixture);
}
