#include "row/table/table.h"
#include "tests/unit/row/fixture.h"
#include "tests/unit/row/tables.h"

Test(table, columns_and_indexes_are_found_without_regard_to_case) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena);
    cr_assert_eq(table_find_column(table, SLICE_LITERAL("ID")), 0);
    cr_assert_eq(table_find_column(table, SLICE_LITERAL("PRI\u00c9")), 3);
    cr_assert_eq(table_find_column(table, SLICE_LITERAL("nothing")), -1);
    cr_assert_eq(table_find_index(table, SLICE_LITERAL("K_NAME")), 1);
    cr_assert_eq(table_auto_increment_column(table), 0);
    cr_assert_eq(table_row_id_column(table), -1);
    cr_assert_eq(table_visible_column_count(table), table->column_count);
    fixture_close(&fixture);
}

Test(table, a_table_without_a_primary_key_gets_a_hidden_one) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena);
    table->indexes++;
    table->index_count--;
    table_add_row_id(table, arena);
    cr_assert_eq(table_check(table), STATUS_OK);
    int32_t hidden = table_row_id_column(table);
    cr_assert_eq(hidden, table->column_count - 1);
    cr_assert_eq(table_visible_column_count(table), (uint32_t)hidden);
    cr_assert_eq(table_find_column(table, SLICE_LITERAL("$row_id")), -1);
    cr_assert_eq(table_primary(table)->parts[0].column, hidden);
    uint16_t count = table->column_count;
    table_add_row_id(table, arena);
    cr_assert_eq(table->column_count, count);
    fixture_close(&fixture);
}

Test(table, a_unique_index_has_its_own_index_table) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena);
    const uint16_t *base;
    struct table_definition *hidden = table_of_index(table, 2, arena, &base);
    cr_assert_eq(table_check(hidden), STATUS_OK);
    cr_assert_eq(hidden->id, 77);
    cr_assert_eq(hidden->base_table_id, table->id);
    cr_assert_eq(hidden->column_count, 2);
    cr_assert_eq(base[0], 3);
    cr_assert_eq(base[1], 0);
    cr_assert_eq(hidden->partition_part_count, 1);
    fixture_close(&fixture);
}

Test(table, the_table_of_a_global_index_is_sharded_without_the_primary_key) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena);
    struct index_definition indexes[] = {table->indexes[0], table->indexes[1]};
    indexes[1].is_global = 1;
    table->indexes = indexes;
    table->index_count = ARRAY_COUNT(indexes);
    cr_assert_eq(table_physical_count(table), 2);
    const uint16_t *base;
    struct table_definition *hidden = table_of_index(table, 1, arena, &base);
    cr_assert_eq(table_check(hidden), STATUS_OK);
    cr_assert_eq(hidden->partition_part_count, 2);
    cr_assert_eq(table_primary(hidden)->part_count, 3);
    cr_assert_eq(base[table_primary(hidden)->parts[2].column], 0);
    fixture_close(&fixture);
}

Test(table, definitions_round_trip) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena), *back;
    cr_assert_eq(table_check(table), STATUS_OK);
    struct buffer out = buffer_of(arena), again = buffer_of(arena);
    table_encode(table, &out);
    cr_assert_eq(table_decode(buffer_slice(&out), arena, &back), STATUS_OK);
    table_encode(back, &again);
    cr_assert(slice_equal(buffer_slice(&out), buffer_slice(&again)));
    cr_assert_eq(back->column_count, table->column_count);
    cr_assert(slice_equal(back->columns[3].name, SLICE_LITERAL("pri\u00e9")));
    fixture_close(&fixture);
}

Test(table, the_header_is_read_past_the_storage_options) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena);
    struct buffer out = buffer_of(arena);
    struct table_head head;
    table->storage_options = SLICE_LITERAL(" STORAGE MEMORY");
    table_encode(table, &out);
    cr_assert_eq(table_read_head(buffer_slice(&out), &head), STATUS_OK);
    cr_expect_eq(head.options, table->options);
    cr_expect_eq(head.check_count, table->check_count);
    cr_expect_eq(head.foreign_key_count, table->foreign_key_count);
    fixture_close(&fixture);
}

Test(table, a_check_without_a_name_is_called_after_its_table) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct table_definition *table = table_sample(arena), *back;
    struct buffer out = buffer_of(arena);
    table->name = SLICE_LITERAL("renamed");
    table_encode(table, &out);
    cr_assert_eq(table_decode(buffer_slice(&out), arena, &back), STATUS_OK);
    cr_assert(slice_equal(back->checks[0].name, SLICE_LITERAL("renamed_chk_3")));
    cr_assert(slice_equal(back->checks[1].name, SLICE_LITERAL("named")));
    cr_assert_eq(back->checks[0].is_enforced, 1);
    cr_assert_eq(back->checks[1].is_enforced, 0);
    struct table_definition seen;
    cr_assert_eq(table_read_constraints(buffer_slice(&out), arena, &seen), STATUS_OK);
    cr_assert(slice_equal(seen.foreign_keys[0].table, SLICE_LITERAL("sample")));
    cr_assert_eq(seen.foreign_keys[0].on_delete, FOREIGN_KEY_CASCADE);
    fixture_close(&fixture);
}

Test(table, damaged_bytes_are_refused_or_a_legal_definition, .timeout = 100) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct buffer out = buffer_of(arena);
    table_encode(table_sample(arena), &out);
    struct slice bytes = slice_of_text(arena_text(arena, SLICE_EMPTY));
    uint8_t *copy = malloc(out.size);
    bytes = slice_of(copy, out.size);
    memcpy(copy, out.data, out.size);
    arena_reset(arena);
    for (size_t size = 0; size < bytes.size; size++) {
        struct table_definition *back;
        uint8_t *cut = malloc(size + 1);
        memcpy(cut, copy, size);
        cr_assert_eq(table_decode(slice_of(cut, size), arena, &back), STATUS_CORRUPT);
        free(cut);
        arena_reset(arena);
    }
    struct random random;
    random_open(&random, 4);
    for (int round = 0; round < 20000; round++) {
        struct table_definition *back;
        size_t at = random_below(&random, bytes.size);
        uint8_t old = copy[at];
        copy[at] = (uint8_t)random_u64(&random);
        if (table_decode(bytes, arena, &back) == STATUS_OK) {
            cr_assert_eq(table_check(back), STATUS_OK);
            row_layout_of_table(back, arena);
        }
        copy[at] = old;
        arena_reset(arena);
    }
    free(copy);
    fixture_close(&fixture);
}
