/* test_value_table.c: tests of the hash table that finds rows by equal keys. */
#include "sql/expr/value_table.h"

#include "tests/unit/row/fixture.h"

static uint64_t *count_of(const struct value_table *table, uint32_t row) {
    return value_table_note(table, row);
}

static uint32_t count_value(struct value_table *table, struct value value) {
    uint64_t hash = value_table_hash(table, &value);
    uint32_t row = value_table_find(table, hash, &value);
    if (row == ROW_NONE) row = value_table_add(table, hash, &value, 1);
    ++*count_of(table, row);
    return row;
}

Test(value_table, equal_values_are_one_row_at_every_size) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    static const uint16_t collation = COLLATION_BINARY;
    struct value_table table;
    value_table_open(&table, arena, &collation, 1, sizeof(uint64_t));
    for (int64_t i = 0; i < 100000; i++) {
        count_value(&table, value_of_int(i * 7919 % 50000));
        if (i % 997 != 0) continue;
        for (int64_t k = 0; k <= MIN(i, INT64_C(300)); k++) {
            struct value value = value_of_int(k * 7919 % 50000);
            uint32_t row = value_table_find(&table, value_table_hash(&table, &value), &value);
            cr_assert_neq(row, ROW_NONE);
        }
    }
    cr_assert_eq(table.count, 50000);
    uint64_t sum = 0;
    for (uint32_t row = 0; row < table.count; row++) {
        cr_assert_eq(*count_of(&table, row), 2);
        sum += table.rows[row][0].u;
    }
    cr_assert_eq(sum, UINT64_C(50000) * 49999 / 2);
    fixture_close(&fixture);
}

Test(value_table, rows_with_equal_keys_come_the_newest_first) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    static const uint16_t collation = COLLATION_BINARY;
    struct value_table table;
    value_table_open(&table, arena, &collation, 1, 0);
    for (int64_t i = 0; i < 5000; i++) {
        struct value values[2] = {value_of_int(i % 10), value_of_int(i)};
        value_table_add(&table, value_table_hash(&table, values), values, 2);
    }
    struct value key = value_of_int(3);
    int64_t expected = 4993;
    uint32_t row = value_table_find(&table, value_table_hash(&table, &key), &key);
    for (; row != ROW_NONE; row = value_table_find_older(&table, row, &key), expected -= 10) {
        cr_assert_eq(table.rows[row][1].i, expected);
    }
    cr_assert_eq(expected, -7);
    fixture_close(&fixture);
}

Test(value_table, numbers_and_texts_are_equal_as_they_compare) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    static const uint16_t collation = COLLATION_UTF8MB4_0900_AI_CI;
    struct value_table table;
    value_table_open(&table, arena, &collation, 1, sizeof(uint64_t));
    struct decimal one = decimal_of("1.00");
    uint32_t first = count_value(&table, value_of_int(1));
    cr_assert_eq(count_value(&table, value_of_decimal(&one, arena)), first);
    cr_assert_eq(count_value(&table, value_of_double(1)), first);
    first = count_value(&table, text_value("Abc", COLLATION_UTF8MB4_BIN));
    cr_assert_eq(count_value(&table, text_value("abC", COLLATION_UTF8MB4_BIN)), first);
    first = count_value(&table, value_null());
    cr_assert_eq(count_value(&table, value_null()), first);
    cr_assert_eq(table.count, 3);
    fixture_close(&fixture);
}
