#include "row/table/expiry.h"
#include "tests/unit/row/fixture.h"
#include "tests/unit/row/tables.h"

#define NOON_US (INT64_C(1767268800) * US_PER_SECOND) /* 2026-01-01 12:00:00 UTC */

/* Returns the sample table, whose rows expire a minute after the time in its last column. The
 * index `u` is on that column. */
static struct table_definition *table_expiring(uint8_t kind, uint8_t scale, struct arena *arena) {
    struct table_definition *table = table_sample(arena);
    struct column_definition *columns = (struct column_definition *)(uintptr_t)table->columns;
    columns[3].type =
        (struct column_type){.kind = kind, .scale = scale, .collation = COLLATION_BINARY};
    table->options |= TABLE_EXPIRES;
    table->expiry_s = 60;
    table->expiry_column = 3;
    return table;
}

static struct value time_of(const struct column_type *type, int64_t epoch_us) {
    int64_t packed;
    if (type->kind == COLUMN_TIMESTAMP)
        return value_of_temporal(VALUE_TIMESTAMP, epoch_us, type->scale);
    cr_assert_eq(temporal_from_epoch_us(epoch_us, &packed), STATUS_OK);
    return value_of_temporal(VALUE_DATETIME, epoch_us == 0 ? 0 : packed, type->scale);
}

/* Returns whether a row with this time has expired at `now_us`, and checks that the range of the
 * purge agrees. */
static bool has_expired(const struct table_definition *table, struct value time, int64_t now_us,
                        struct arena *arena) {
    const struct row_layout *layout = row_layout_of_table(table, arena);
    const struct key_layout *index = key_layout_of_index(table, 2, layout, KEY_WITH_PRIMARY, arena);
    const struct value values[] = {value_of_uint(1), value_null(), value_null(), time};
    struct buffer bytes = buffer_of(arena), key = buffer_of(arena);
    struct slice row;
    struct key_range range;
    cr_assert_eq(row_encode(layout, values, &bytes, &row), STATUS_OK);
    key_of_row(index, row, &key);
    const struct expiry_filter filter = expiry_filter_at(table, EXPIRY_LIVE_ROWS, (uint64_t)now_us);
    const bool is_in_range =
        expiry_key_range(&filter, index, arena, &range) &&
        slice_compare(range.lower, buffer_slice(&key)) <= 0 &&
        (range.upper.size == 0 || slice_compare(buffer_slice(&key), range.upper) < 0);
    cr_assert_eq(expiry_rejects(&filter, layout, row), is_in_range);
    return is_in_range;
}

static void expect_exact_expiry(const struct table_definition *table, struct arena *arena) {
    const struct column_type *type = &table->columns[3].type;
    const int64_t time_us = NOON_US + (type->scale > 0 ? 500000 : 0);
    const int64_t end_us = time_us + 60 * US_PER_SECOND;
    cr_assert_not(has_expired(table, time_of(type, time_us), end_us - 1, arena));
    cr_assert(has_expired(table, time_of(type, time_us), end_us, arena));
    cr_assert(has_expired(table, time_of(type, time_us), end_us + 1, arena));
    cr_assert_not(has_expired(table, time_of(type, time_us), 1, arena));
    cr_assert_not(has_expired(table, time_of(type, 0), end_us, arena));
    cr_assert_not(has_expired(table, value_null(), end_us, arena));
}

Test(expiry, rows_and_index_keys_expire_at_the_same_microsecond) {
    static const uint8_t kinds[] = {COLUMN_DATETIME, COLUMN_TIMESTAMP};
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    for (size_t i = 0; i < ARRAY_COUNT(kinds); i++)
        for (uint8_t scale = 0; scale <= 6; scale++) {
            struct table_definition *table = table_expiring(kinds[i], scale, arena);
            expect_exact_expiry(table, arena);
            ((struct index_part *)(uintptr_t)table->indexes[2].parts)->flags =
                INDEX_PART_DESCENDING;
            expect_exact_expiry(table, arena);
        }
    fixture_close(&fixture);
}

Test(expiry, a_filter_from_the_network_must_name_a_time_column) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    const struct row_layout *layout =
        row_layout_of_table(table_expiring(COLUMN_DATETIME, 0, arena), arena);
    cr_assert(expiry_filter_fits(&(struct expiry_filter){EXPIRY_LIVE_ROWS, 3, 0}, layout));
    cr_assert_not(expiry_filter_fits(&(struct expiry_filter){EXPIRY_LIVE_ROWS, 2, 0}, layout));
    cr_assert_not(expiry_filter_fits(&(struct expiry_filter){EXPIRY_LIVE_ROWS, 4, 0}, layout));
    cr_assert_not(expiry_filter_fits(&(struct expiry_filter){3, 3, 0}, layout));
    fixture_close(&fixture);
}

Test(expiry, a_definition_stores_its_time_to_live_at_the_level_of_keys) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_expiring(COLUMN_TIMESTAMP, 3, arena), *decoded;
    struct buffer bytes = buffer_of(arena);
    table_encode(table, &bytes);
    cr_assert_eq(table_decode(buffer_slice(&bytes), arena, &decoded), STATUS_OK);
    cr_assert(table_expires(decoded) && decoded->expiry_s == 60 && decoded->expiry_column == 3);
    cr_assert_eq(expiry_find_index(decoded), 2);
    table->expiry_column = 1;
    cr_assert_eq(table_check(table), STATUS_INVALID);
    fixture_close(&fixture);
}
