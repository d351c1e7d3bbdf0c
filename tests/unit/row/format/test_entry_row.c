#include "row/format/entry_row.h"
#include "tests/unit/row/tables.h"

enum { COLUMN_COUNT = 3 };

/* Packs a row, checks that unpacking restores it, and returns the number of saved bytes. */
static size_t saved_bytes(const struct column_type *types, const struct key_part *parts,
                          const struct value *values, struct arena *arena) {
    const struct row_layout *layout = row_layout_of_types(types, COLUMN_COUNT, arena);
    const struct key_layout *primary = key_layout_of_parts(layout, parts, COLUMN_COUNT, arena);
    struct buffer bytes = buffer_of(arena), key = buffer_of(arena);
    struct slice row;
    cr_assert_eq(row_encode(layout, values, &bytes, &row), STATUS_OK);
    key_of_row(primary, row, &key);
    const struct slice packed = entry_row_pack(primary, buffer_slice(&key), row, arena);
    cr_assert_eq(row_verify(layout, packed), STATUS_OK);
    cr_assert(slice_equal(entry_row_unpack(primary, buffer_slice(&key), packed, arena), row));
    return row.size - packed.size;
}

Test(entry_row, only_the_strings_that_the_key_spells_are_removed) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct column_type text = column_type_varchar(40, COLLATION_DEFAULT);
    text.flags |= COLUMN_NOT_NULL;
    const struct column_type types[] = {text, text, text};
    const struct key_part parts[] = {{0, 0, 0}, {1, 0, 0}, {2, INDEX_PART_DESCENDING, 0}};
    const struct value values[] = {
        value_of_string(SLICE_LITERAL("ann@example.org"), COLLATION_DEFAULT),
        value_of_string(SLICE_LITERAL("Ann"), COLLATION_DEFAULT),
        value_of_string(SLICE_LITERAL("7f 3a"), COLLATION_DEFAULT)};
    cr_assert_eq(saved_bytes(types, parts, values, arena), values[0].size + values[2].size);
    fixture_close(&fixture);
}

Test(entry_row, rows_of_all_types_are_restored_exactly) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 1);
    struct column_type all[EVERY_TYPE_COUNT_MAX], types[COLUMN_COUNT];
    const uint32_t type_count = every_type(all, COLUMN_NOT_NULL, arena);
    size_t saved = 0;
    for (uint32_t round = 0; round < 10000; round++) {
        const struct arena_mark mark = arena_mark(arena);
        struct key_part parts[COLUMN_COUNT] = {0};
        struct value values[COLUMN_COUNT];
        for (uint16_t i = 0; i < COLUMN_COUNT; i++) {
            types[i] = all[random_below(&random, type_count)];
            values[i] = random_value(&random, &types[i], arena);
            parts[i].column = COLUMN_COUNT - 1 - i;
            parts[i].flags = random_below(&random, 2) == 0 ? INDEX_PART_DESCENDING : 0;
            parts[i].prefix_chars = random_below(&random, 4) == 0 ? 2 : 0;
        }
        saved += saved_bytes(types, parts, values, arena);
        arena_release(arena, &mark);
    }
    cr_assert_gt(saved, 0);
    fixture_close(&fixture);
}
