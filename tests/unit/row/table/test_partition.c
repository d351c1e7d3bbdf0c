/* test_partition.c: tests of mapping rows and key ranges to partitions. */
#include "row/table/partition.h"

#include "tests/unit/row/tables.h"

/* The tests partition the sample table by its column k, which is a nullable INT. */
static const uint16_t column_k = 1;

static const struct partition_rule *rule_of(struct partitioning *partitioning,
                                            struct arena *arena) {
    struct table_definition *table = table_sample(arena);
    partitioning->column_count = 1;
    partitioning->columns = &column_k;
    table->partitioning = partitioning;
    return partition_rule_of(table, row_layout_of_table(table, arena), arena);
}

static struct slice key_of(const struct partition_rule *rule, struct value value,
                           struct arena *arena) {
    struct buffer key = buffer_of(arena);
    cr_assert_eq(key_of_values(rule->key, &value, 1, &key), STATUS_OK);
    return buffer_slice(&key);
}

static int32_t place_of(const struct partition_rule *rule, struct value value,
                        struct arena *arena) {
    return partition_of_key(rule, key_of(rule, value, arena));
}

/* Returns RANGE partitions with the bounds -5, 10 and 3000000000. The last bound is above the
 * largest INT. */
static struct partitioning ranges(struct arena *arena) {
    struct partition_definition *items = arena_array(arena, struct partition_definition, 3);
    struct value *values = arena_array(arena, struct value, 3);
    values[0] = value_of_int(-5);
    values[1] = value_of_int(10);
    values[2] = value_of_int(3000000000);
    for (uint32_t i = 0; i < 3; i++)
        items[i] = (struct partition_definition){
            .name = SLICE_LITERAL("p"), .table_id = 20 + i, .value_count = 1, .values = &values[i]};
    return (struct partitioning){.kind = PARTITION_BY_RANGE, .count = 3, .items = items};
}

Test(partition, a_range_ends_below_its_bound) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct partitioning partitioning = ranges(arena);
    const struct partition_rule *rule = rule_of(&partitioning, arena);
    cr_assert(partition_rule_is_unambiguous(rule));
    cr_assert_eq(place_of(rule, value_null(), arena), 0);
    cr_assert_eq(place_of(rule, value_of_int(-6), arena), 0);
    cr_assert_eq(place_of(rule, value_of_int(-5), arena), 1);
    cr_assert_eq(place_of(rule, value_of_int(9), arena), 1);
    cr_assert_eq(place_of(rule, value_of_int(10), arena), 2);
    cr_assert_eq(place_of(rule, value_of_int(INT32_MAX), arena), 2);
    partitioning.count = 2;
    rule = rule_of(&partitioning, arena);
    cr_assert_eq(place_of(rule, value_of_int(10), arena), PARTITION_NONE);
    fixture_close(&fixture);
}

Test(partition, a_key_range_selects_the_partitions_that_may_have_rows) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct partitioning partitioning = ranges(arena);
    const struct partition_rule *rule = rule_of(&partitioning, arena);
    uint8_t marks[3] = {0};
    struct slice upper = key_of(rule, value_of_int(10), arena);
    partition_mark(rule, key_of(rule, value_of_int(0), arena), &upper, marks);
    cr_assert(!marks[0] && marks[1] && !marks[2], "0 <= k < 10");
    const struct slice none = SLICE_EMPTY;
    partition_mark(rule, upper, &none, marks);
    cr_assert(!marks[0] && marks[2], "k >= 10");
    const struct partition_set set = partition_set_of(&partitioning, marks, arena);
    cr_assert_eq(set.count, 2);
    cr_assert_eq(set.places[1], 2);
    fixture_close(&fixture);
}

Test(partition, hash_partitioning_uses_the_numeric_value) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct partitioning partitioning = {.kind = PARTITION_BY_HASH, .count = 4};
    const struct partition_rule *rule = rule_of(&partitioning, arena);
    cr_assert_eq(place_of(rule, value_null(), arena), 0);
    cr_assert_eq(place_of(rule, value_of_int(7), arena), 3);
    cr_assert_eq(place_of(rule, value_of_int(-7), arena), 3);
    partitioning.count = 5;
    cr_assert_eq(place_of(rule_of(&partitioning, arena), value_null(), arena), 0);
    partitioning.flags = PARTITIONING_NULL_IS_LEAST;
    cr_assert_eq(place_of(rule_of(&partitioning, arena), value_null(), arena), 3);
    partitioning =
        (struct partitioning){.kind = PARTITION_BY_HASH, .flags = PARTITIONING_LINEAR, .count = 6};
    rule = rule_of(&partitioning, arena);
    cr_assert_eq(place_of(rule, value_of_int(2003), arena), 3);
    cr_assert_eq(place_of(rule, value_of_int(1998), arena), 2,
                 "partition 6 does not exist, so the mask is halved");
    fixture_close(&fixture);
}

Test(partition, each_partition_and_its_unique_keys_have_physical_tables) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    static const uint64_t hidden[3] = {0, 0, 99};
    struct partitioning partitioning = ranges(arena);
    struct partition_definition *items =
        (struct partition_definition *)(uintptr_t)partitioning.items;
    for (uint32_t i = 0; i < 3; i++) items[i].index_table_ids = hidden;
    partitioning.column_count = 1;
    partitioning.columns = &column_k;
    struct table_definition *table = table_sample(arena), *read;
    table->partitioning = &partitioning;
    struct buffer bytes = buffer_of(arena);
    table_encode(table, &bytes);
    cr_assert_eq(table_decode(buffer_slice(&bytes), arena, &read), STATUS_OK);
    cr_assert_eq(table_physical_count(read), 8);
    static const uint64_t ids[] = {12, 77, 20, 99, 21, 99, 22, 99};
    struct physical_table physical = {0};
    for (uint32_t i = 0; i < 8; i++) {
        cr_assert(table_next_physical(read, &physical));
        cr_assert_eq(physical.id, ids[i]);
        const struct table_definition *own = table_of_physical(read, &physical, arena);
        cr_assert_eq(own->id, ids[i]);
        cr_assert_eq(table_check(own), STATUS_OK);
        cr_assert_null(own->partitioning);
    }
    cr_assert(!table_next_physical(read, &physical));
    fixture_close(&fixture);
}

Test(partition, subpartitions_are_read_back_and_have_to_be_even) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct partitioning partitioning = ranges(arena);
    struct partitioning sub = {.column_count = 1, .columns = &column_k, .count = 2};
    struct partition_definition items[6];
    for (uint32_t i = 0; i < 6; i++) {
        items[i] = partitioning.items[i / 2];
        items[i].sub_name = slice_of_text(arena_printf(arena, "s%u", (unsigned)i));
    }
    partitioning = (struct partitioning){PARTITION_BY_RANGE, 0, 1, &column_k, 6, items, &sub};
    struct table_definition *table = table_sample(arena), *read;
    table->partitioning = &partitioning;
    struct buffer bytes = buffer_of(arena);
    table_encode(table, &bytes);
    for (size_t size = 0; size < bytes.size; size++)
        cr_assert_eq(table_decode(slice_of(bytes.data, size), arena, &read), STATUS_CORRUPT);
    cr_assert_eq(table_decode(buffer_slice(&bytes), arena, &read), STATUS_OK);
    cr_assert_eq(partition_find_sub(read->partitioning, SLICE_LITERAL("s3")), 3);
    cr_assert(slice_equal(read->partitioning->items[3].name, items[2].name));
    cr_assert_eq(read->partitioning->items[3].values[0].i, items[2].values[0].i);
    sub.count = 4;
    cr_assert_eq(table_check(table), STATUS_INVALID);
    fixture_close(&fixture);
}
