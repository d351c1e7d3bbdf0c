#include "row/format/shard_key.h"
#include "tests/unit/row/tables.h"

#define CAPACITY 16

static struct key_layout *layout_of(struct column_type type, uint16_t flags, struct arena *arena) {
    const struct key_part part = {0, flags, 0};
    return key_layout_of_parts(row_layout_of_types(&type, 1, arena), &part, 1, arena);
}

static struct slice key_of(const struct key_layout *layout, struct value value,
                           struct arena *arena) {
    struct buffer out = buffer_of(arena);
    cr_assert_eq(key_of_values(layout, &value, 1, &out), STATUS_OK);
    return buffer_slice(&out);
}

/* Checks that the part is found before other bytes, and is not found in any prefix of itself. */
static void expect_size(const struct key_layout *layout, struct value value, struct arena *arena) {
    const struct slice key = key_of(layout, value, arena);
    struct buffer longer = buffer_of(arena);
    buffer_append(&longer, key);
    buffer_append(&longer, key);
    cr_assert_eq(key_part_size(layout, 0, key), key.size);
    cr_assert_eq(key_part_size(layout, 0, buffer_slice(&longer)), key.size);
    for (size_t size = key.size - MIN(key.size, (size_t)12); size < key.size; size++)
        cr_assert_eq(key_part_size(layout, 0, slice_part(key, 0, size)), 0);
}

Test(shard_key, the_end_of_a_part_is_found_for_every_type) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 1);
    for (uint16_t round = 0; round < 200; round++) {
        struct column_type types[EVERY_TYPE_COUNT_MAX];
        uint32_t count = every_type(types, round % 4 < 2 ? 0 : COLUMN_NOT_NULL, arena);
        for (uint32_t i = 0; i < count; i++)
            expect_size(layout_of(types[i], round % 2, arena),
                        random_value(&random, &types[i], arena), arena);
        arena_reset(arena);
    }
    fixture_close(&fixture);
}

Test(shard_key, the_end_of_a_part_is_found_for_every_collation) {
    static const char letters[] = "a  A\t\0ch";
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 2);
    for (uint16_t id = 1; id < 400; id++) {
        for (uint16_t round = 0; round < 20 && collation_find(id) != NULL; round++) {
            /* The first rounds have a run of spaces whose length does not fit into one byte. */
            uint8_t text[304];
            const size_t size = round < 6 ? sizeof text : 4 * random_below(&random, 4);
            for (size_t i = 0; i < size; i++)
                text[i] = i + 4 < size && round < 6 ? ' ' : letters[random_below(&random, 8)];
            expect_size(layout_of(column_type_varchar(400, id), round % 2, arena),
                        value_of_string(slice_of(text, size), id), arena);
        }
        arena_reset(arena);
    }
    fixture_close(&fixture);
}

Test(shard_key, a_run_has_the_bucket_of_its_first_id) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct key_layout *layout = layout_of(column_type_bigint(COLUMN_NOT_NULL), 0, arena);
    layout->run_bits = 8;
    for (int64_t id = -600; id < 600; id++)
        cr_assert_eq(shard_key_bucket(layout, key_of(layout, value_of_int(id), arena)),
                     key_bucket(key_of(layout, value_of_int(id & ~INT64_C(255)), arena)));
    fixture_close(&fixture);
}

static struct slice random_bound(struct random *random, struct arena *arena) {
    static const uint8_t choices[] = {0, 1, 2, 7, 8, 0xfe, 0xff};
    uint8_t bytes[4];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = choices[random_below(random, 7)];
    return arena_copy(arena, slice_of(bytes, random_below(random, sizeof bytes + 1)));
}

/* The index is (x, id, y), and its columns have one byte each. The bounds are arbitrary bytes. */
Test(shard_key, a_range_has_the_bucket_of_every_key_in_it) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    struct random random;
    random_open(&random, 3);
    const struct column_type type = {.kind = COLUMN_TINYINT,
                                     .flags = COLUMN_UNSIGNED | COLUMN_NOT_NULL,
                                     .collation = COLLATION_BINARY};
    const struct row_layout *row =
        row_layout_of_types((struct column_type[]){type, type, type}, 3, arena);
    const struct key_part parts[] = {{0, 0, 0}, {1, 0, 0}, {2, 0, 0}};
    uint32_t routed_count = 0;
    for (uint32_t round = 0; round < 4000; round++) {
        const struct key_part id = {1, round % 2 == 0 ? 0 : INDEX_PART_DESCENDING, 0};
        struct key_layout *shard_key = key_layout_of_parts(row, &id, 1, arena);
        shard_key->run_bits = (uint8_t)random_below(&random, 10);
        struct shard_search search;
        cr_assert(shard_search_open(&search, shard_key, key_layout_of_parts(row, parts, 3, arena),
                                    arena));
        const struct key_range range = {random_bound(&random, arena), random_bound(&random, arena)};
        uint16_t buckets[CAPACITY];
        const uint32_t count = shard_search_range(&search, &range, CAPACITY, buckets);
        routed_count += count > 0;
        for (uint32_t i = 0; count > 0 && i < 256 * 6; i++) {
            const uint8_t x =
                (uint8_t)(i / 512 % 3 - 1 + (range.lower.size > 0 ? range.lower.data[0] : 0));
            const uint8_t bytes[] = {x, (uint8_t)i, i / 256 % 2 == 0 ? 0 : 0xff};
            const struct slice key = slice_of(bytes, sizeof bytes);
            if (slice_compare(key, range.lower) < 0) continue;
            if (range.upper.size > 0 && slice_compare(key, range.upper) >= 0) continue;
            const uint32_t bucket =
                shard_key_bucket(shard_key, key_of(shard_key, value_of_uint(bytes[1]), arena));
            uint32_t at = 0;
            while (at < count && buckets[at] != bucket) at++;
            cr_assert_lt(at, count, "round %u", round);
        }
    }
    cr_assert_gt(routed_count, 200);
    fixture_close(&fixture);
}

/* The primary key is (name, id, k), and the shard key is (name, k) or (id, k) in turn. */
Test(shard_key, a_shard_finds_the_parts_that_are_not_a_prefix) {
    struct fixture fixture;
    struct arena *arena = fixture_open(&fixture);
    const struct column_type number = column_type_bigint(COLUMN_NOT_NULL);
    const struct column_type types[] = {column_type_varchar(700, COLLATION_DEFAULT), number,
                                        number};
    const struct row_layout *row = row_layout_of_types(types, 3, arena);
    const struct key_part parts[] = {{0, 0, 0}, {1, 0, 0}, {2, INDEX_PART_DESCENDING, 0}};
    const struct key_layout *primary = key_layout_of_parts(row, parts, 3, arena);
    uint8_t text[700];
    memset(text, 'x', sizeof text);
    for (uint32_t size = 0; size <= sizeof text; size++) {
        const uint32_t first = size % 2;
        const struct value values[] = {value_of_string(slice_of(text, size), COLLATION_DEFAULT),
                                       value_of_int(size), value_of_int(7)};
        struct key_layout *shard_key =
            key_layout_of_parts(row, (struct key_part[]){parts[first], parts[2]}, 2, arena);
        shard_key->primary = primary;
        struct buffer whole = buffer_of(arena), own = buffer_of(arena);
        cr_assert_eq(key_of_values(primary, values, 3, &whole), STATUS_OK);
        cr_assert_eq(key_of_values(shard_key, (struct value[]){values[first], values[2]}, 2, &own),
                     STATUS_OK);
        cr_assert_eq(shard_key_bucket_of_primary(shard_key, buffer_slice(&whole)),
                     shard_key_bucket(shard_key, buffer_slice(&own)));
    }
    fixture_close(&fixture);
}
