/* test_stub.c: tests of splitting a long row into a stub and separate parts, and of reassembling
 * it. */
#include <criterion/criterion.h>

#include "row/format/local_stub.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/row/tables.h"

enum { ID, TEXT, BYTES, COLUMN_COUNT };
#define PART_BYTES 5000

struct sample {
    struct chunks chunks;
    struct arena arena;
    struct table_definition table;
    struct column_definition columns[COLUMN_COUNT];
    struct index_definition indexes[2];
    struct index_part parts[2];
    struct stub_options recipe;
};

/* Defines the table (id BIGINT PRIMARY KEY, text LONGTEXT, bytes LONGBLOB, KEY (text(3072))). */
static void sample_open(struct sample *s) {
    *s = (struct sample){.chunks = chunks_open()};
    arena_open(&s->arena, &s->chunks.source, 0);
    const struct column_type text = {.kind = COLUMN_LONGTEXT, .collation = COLLATION_DEFAULT};
    const struct column_type bytes = {.kind = COLUMN_LONGBLOB, .collation = COLLATION_BINARY};
    s->columns[ID] = column_named("id", column_type_bigint(COLUMN_NOT_NULL));
    s->columns[TEXT] = column_named("text", text);
    s->columns[BYTES] = column_named("bytes", bytes);
    s->parts[1] = (struct index_part){.column = TEXT, .prefix_chars = INDEX_KEY_BYTES_MAX};
    s->indexes[0] = (struct index_definition){.part_count = 1, .parts = &s->parts[0]};
    s->indexes[1] =
        (struct index_definition){.kind = INDEX_ORDERED, .part_count = 1, .parts = &s->parts[1]};
    s->table = (struct table_definition){.column_count = COLUMN_COUNT,
                                         .index_count = 2,
                                         .columns = s->columns,
                                         .indexes = s->indexes};
    s->recipe =
        (struct stub_options){&s->table, row_layout_of_table(&s->table, &s->arena), 77,
                              .part_bytes = PART_BYTES, .wide_row_bytes = LOCAL_WIDE_ROW_BYTES};
}

static struct slice sample_row(struct sample *s, uint32_t chars, uint32_t size) {
    struct buffer text = buffer_of(&s->arena), row = text;
    uint8_t *bytes = arena_alloc(&s->arena, size);
    for (uint32_t i = 0; i < chars; i++) buffer_append(&text, SLICE_LITERAL("\U0001f600"));
    for (uint32_t i = 0; i < size; i++) bytes[i] = (uint8_t)(i % 251);
    const struct value values[] = {value_of_int(1),
                                   value_of_string(buffer_slice(&text), COLLATION_DEFAULT),
                                   value_of_string(slice_of(bytes, size), COLLATION_BINARY)};
    struct slice made;
    CHECK(row_encode(s->recipe.layout, values, &row, &made) == STATUS_OK);
    return made;
}

static struct slice put_together(struct sample *s, struct slice row, struct slice stub_bytes) {
    const struct row_layout *layout = s->recipe.layout;
    const struct stub stub = stub_open(stub_bytes);
    const struct slice whole = stub_expand(&stub, layout, NULL, &s->arena);
    for (struct stub_part part = {0}; stub_next_part(&stub, &part);) {
        struct buffer key = buffer_of(&s->arena), bytes = key;
        stub_part_key(&stub, SLICE_LITERAL("key"), &part, &key);
        stub_part_encode(stub_part_place(layout, row, &part), &bytes);
        cr_assert(slice_equal(stub_row_key(buffer_slice(&key)), SLICE_LITERAL("key")));
        cr_assert(stub_has_part(&stub, buffer_slice(&key), buffer_slice(&bytes)));
        cr_assert(!stub_has_part(&stub, buffer_slice(&key), slice_of(bytes.data, bytes.size - 1)));
        cr_assert_eq(stub_verify(layout, buffer_slice(&bytes)), STATUS_CORRUPT);
        const struct slice hole = stub_part_place(layout, whole, &part);
        memcpy((uint8_t *)(uintptr_t)hole.data, bytes.data + ROW_HEADER_BYTES, hole.size);
    }
    return whole;
}

Test(stub, a_row_round_trips_byte_for_byte) {
    const uint32_t sizes[] = {0, STUB_KEPT_BYTES, STUB_KEPT_BYTES + 1, 4 * PART_BYTES, 70001};
    struct sample s;
    sample_open(&s);
    for (size_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        const struct slice row = sample_row(&s, 4000, sizes[i]);
        const struct slice stub = stub_of_row(&s.recipe, row, &s.arena);
        cr_assert(row_is_stub(stub));
        cr_assert_lt(stub.size, 2 * STUB_KEPT_BYTES + 100);
        cr_assert_eq(stub_verify(s.recipe.layout, stub), STATUS_OK);
        cr_assert_eq(row_verify(s.recipe.layout, stub), STATUS_CORRUPT);
        cr_assert(slice_equal(put_together(&s, row, stub), row));
    }
    arena_close(&s.arena);
}

Test(stub, a_stub_has_the_keys_of_its_row) {
    struct sample s;
    sample_open(&s);
    const struct slice row = sample_row(&s, 9000, 3);
    const struct key_layout *layout =
        key_layout_of_index(&s.table, 1, s.recipe.layout, KEY_WITH_PRIMARY, &s.arena);
    struct buffer of_row = buffer_of(&s.arena), of_stub = of_row;
    key_of_row(layout, row, &of_row);
    key_of_row(layout, stub_of_row(&s.recipe, row, &s.arena), &of_stub);
    cr_assert(slice_equal(buffer_slice(&of_row), buffer_slice(&of_stub)));
    arena_close(&s.arena);
}

Test(stub, a_list_of_keys_is_not_cut) {
    struct sample s;
    sample_open(&s);
    s.indexes[1].kind = INDEX_INVERTED;
    s.parts[1] = (struct index_part){.column = BYTES};
    const struct slice row = sample_row(&s, 5, 50000);
    cr_assert_eq(stub_of_row(&s.recipe, row, &s.arena).data, row.data);
    arena_close(&s.arena);
}

Test(stub, a_stub_that_passes_validation_can_be_iterated) {
    struct sample s;
    sample_open(&s);
    const struct slice stub = stub_of_row(&s.recipe, sample_row(&s, 4000, 20000), &s.arena);
    uint8_t *damaged = memcpy(arena_alloc(&s.arena, stub.size), stub.data, stub.size);
    for (size_t size = 0; size < 40; size++)
        cr_assert_eq(stub_verify(s.recipe.layout, slice_of(damaged, size)), STATUS_CORRUPT);
    /* Flip each bit of the first 30 and the last 30 bytes. */
    for (size_t bit = 0; bit < 8 * 60; bit++) {
        size_t at = bit < 8 * 30 ? bit / 8 : stub.size - 60 + bit / 8;
        damaged[at] ^= (uint8_t)(1u << bit % 8);
        const struct slice bytes = slice_of(damaged, stub.size);
        if (stub_verify(s.recipe.layout, bytes) == STATUS_OK && row_is_stub(bytes)) {
            const struct stub opened = stub_open(bytes);
            uint32_t count = 0;
            for (struct stub_part part = {0}; stub_next_part(&opened, &part);) count++;
            cr_assert(count > 0 && count <= STUB_PARTS_MAX);
        }
        damaged[at] = stub.data[at];
    }
    arena_close(&s.arena);
}

/* ---- local stubs ---- */

static struct slice fill(struct sample *s, struct slice row, struct slice stub_bytes,
                         uint64_t cuts) {
    const struct stub stub = stub_open(stub_bytes);
    struct slice parts[32], *next = parts;
    for (struct stub_part part = {0}; local_stub_next_part(&stub, cuts, &part);) {
        struct buffer stored = buffer_of(&s->arena);
        stub_part_encode(stub_part_place(s->recipe.layout, row, &part), &stored);
        *next++ = buffer_slice(&stored);
    }
    struct buffer out = buffer_of(&s->arena);
    return local_stub_fill(&stub, s->recipe.layout, cuts, parts, &out);
}

Test(stub, a_header_with_both_marks_is_corrupt) {
    struct sample s;
    sample_open(&s);
    const uint8_t bytes[32] = {0, (ROW_STUB | ROW_PART) >> 8};
    const struct slice row = slice_of(bytes, sizeof bytes);
    cr_assert_not(row_is_part(row) || row_is_stub(row));
    cr_assert_eq(stub_verify(s.recipe.layout, row), STATUS_CORRUPT);
    arena_close(&s.arena);
}

Test(stub, a_local_stub_has_the_keys_of_its_row_and_is_filled_cut_by_cut) {
    struct sample s;
    sample_open(&s);
    s.parts[1].prefix_chars = 700;
    const struct row_layout *layout = s.recipe.layout;
    const uint32_t sizes[] = {LOCAL_INLINE_BYTES_MAX + 1, 10255, 10256, 10567, 10568, 70001};
    for (uint32_t i = 0; i < ARRAY_COUNT(sizes); i++) {
        const struct slice row = sample_row(&s, 3000, sizes[i]);
        const struct slice stub = local_stub_of_row(&s.recipe, 8, row, &s.arena);
        cr_assert_eq(stub_verify(layout, stub), STATUS_OK);
        cr_assert_eq(row_value(layout, stub, TEXT, NULL).size, 4 * 700);
        cr_assert_eq(row_value(layout, stub, BYTES, NULL).size, 255);
        cr_assert(slice_equal(fill(&s, row, stub, LOCAL_CUTS_ALL), row));
        cr_assert(slice_equal(put_together(&s, row, stub), row));
        for (uint64_t cuts = 1; cuts <= 2; cuts++) {
            const struct slice half = fill(&s, row, stub, cuts);
            cr_assert(row_is_local_stub(half) && stub_verify(layout, half) == STATUS_OK);
            cr_assert(slice_equal(fill(&s, row, half, 1), row));
            cr_assert(slice_equal(local_stub_of_row(&s.recipe, 8, half, &s.arena), stub));
        }
        cr_assert_eq(local_stub_of_row(&s.recipe, KEY_ENCODED_BYTES_MAX, row, &s.arena).data,
                     row.data);
    }
    const struct slice row = sample_row(&s, 10, LOCAL_INLINE_BYTES_MAX);
    cr_assert_eq(local_stub_of_row(&s.recipe, 8, row, &s.arena).data, row.data);
    arena_close(&s.arena);
}
