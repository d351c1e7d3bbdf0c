/* test_fragment_inverted.c: compares an inverted index with a reference model.
 *
 * The table is that of test_table.h, but `note` holds a list of one-letter words and has an
 * inverted index. The model stores a row's words as a bit set. Random transactions write, roll
 * back, commit and collect garbage. After each, the test verifies all index entries (inspect.h) and
 * compares the rows of every word.
 */
#include <criterion/criterion.h>

#include "base/random.h"
#include "row/format/key_list.h"
#include "tests/unit/storage/test_table.h"

enum { WORDS = 12, ROWS = 24 };

static struct table_definition *inverted_definition(struct test_table *table,
                                                    enum index_state state) {
    struct table_definition *definition = test_definition(&table->arena, 3, INDEX_PUBLIC);
    struct column_definition *note = (struct column_definition *)(uintptr_t)&definition->columns[2];
    struct index_definition *index =
        (struct index_definition *)(uintptr_t)&definition->indexes[TEST_INDEX_NOTE];
    note->type = (struct column_type){.kind = COLUMN_LONGBLOB, .collation = COLLATION_BINARY};
    note->type.length = UINT32_MAX;
    index->kind = INDEX_INVERTED;
    ((struct index_part *)(uintptr_t)index->parts)->prefix_chars = 0;
    index->state = (uint8_t)state;
    return definition;
}

static void open_inverted(struct test_table *table, size_t bytes) {
    test_fragments_open(table, bytes);
    test_fragment_open(table, inverted_definition(table, INDEX_PUBLIC));
}

/* Builds a key list from a bit set, in which bit i stands for the word 'a' + i. */
static struct slice list_of(struct test_table *table, uint32_t words) {
    struct buffer list = buffer_of(&table->scratch);
    for (uint32_t i = 0; i < WORDS; i++) {
        uint8_t word[2] = {(uint8_t)('a' + i), 0};
        struct key_list_item item = {.key = slice_of(word, 2), .number = i + 1};
        if ((words >> i & 1) != 0) key_list_add(&list, &item);
    }
    return buffer_slice(&list);
}

static enum status write_words(struct test_table *table, uint32_t writer, uint32_t id,
                               uint32_t words) {
    return test_write(table, (struct test_write){.writer = writer,
                                                 .statement = 1,
                                                 .kind = words == 0 ? WRITE_DELETE : WRITE_PUT,
                                                 .id = id,
                                                 .k = 1,
                                                 .note = list_of(table, words)});
}

/* Scans the index for a word, and returns the rows that have it as a bit set. */
static uint32_t rows_of(struct test_table *table, uint32_t word) {
    struct fragment_row room[ROWS];
    uint8_t prefix[3] = {1, (uint8_t)('a' + word), 0};
    struct slice key = slice_of(prefix, 3);
    const struct fragment_scan scan = {.fragment = table->fragment,
                                       .index = TEST_INDEX_NOTE,
                                       .range_flags = RANGE_UPPER_PREFIX,
                                       .lower = key,
                                       .upper = key,
                                       .view = version_view_newest()};
    struct fragment_batch batch = {
        .rows = room, .row_capacity = ROWS, .examine_max = 1000, .arena = &table->scratch};
    cr_assert_eq(fragment_scan_next(&scan, &batch), SCAN_END);
    uint32_t rows = 0;
    for (uint32_t i = 0; i < batch.row_count; i++) rows |= 1u << load_be32(room[i].key.data);
    cr_assert_eq((uint32_t)__builtin_popcount(rows), batch.row_count, "a row came twice");
    arena_reset(&table->scratch);
    return rows;
}

static void compare(struct test_table *table, const uint32_t *model) {
    inspect_fragment_verify(table->fragment, &table->scratch);
    for (uint32_t word = 0; word < WORDS; word++) {
        uint32_t rows = 0;
        for (uint32_t id = 0; id < ROWS; id++) rows |= (model[id] >> word & 1) << id;
        cr_assert_eq(rows_of(table, word), rows, "word %c", 'a' + (int)word);
    }
}

static void run_model(size_t bytes, uint64_t seed, uint32_t rounds) {
    struct test_table table;
    uint32_t model[ROWS] = {0};
    struct random random;
    random_open(&random, seed);
    open_inverted(&table, bytes);
    for (uint32_t round = 1; round <= rounds; round++) {
        uint32_t writer = test_writer(&table, round), next[ROWS];
        memcpy(next, model, sizeof next);
        for (uint64_t left = 1 + random_below(&random, 4); left > 0; left--) {
            uint32_t id = (uint32_t)random_below(&random, ROWS);
            uint32_t words = (uint32_t)random_below(&random, 1u << WORDS);
            if (random_below(&random, 4) == 0) words = 0;
            enum status status = write_words(&table, writer, id, words);
            if (status == STATUS_OK) next[id] = words;
        }
        bool is_committed = random_below(&random, 3) > 0;
        if (is_committed) {
            test_commit(&table, writer, round, round);
            memcpy(model, next, sizeof model);
        } else {
            test_abort(&table, writer);
        }
        fragments_free_retired(table.fragments);
        const struct fragment_horizon horizon = {.complete_below = round};
        if (random_below(&random, 2) == 0) fragment_collect(table.fragments, &horizon, 5);
        compare(&table, model);
    }
    test_table_close(&table);
}

Test(fragment_inverted, each_key_finds_the_rows_that_have_it) {
    for (uint64_t seed = 1; seed <= 20; seed++) run_model(4 << 20, seed, 200);
}

Test(fragment_inverted, a_row_without_keys_has_one_entry) {
    struct test_table table;
    open_inverted(&table, 4 << 20);
    uint32_t writer = test_writer(&table, 1);
    enum status status =
        test_write(&table, (struct test_write){writer, 1, WRITE_INSERT, 7, 1, SLICE_EMPTY});
    cr_assert_eq(status, STATUS_OK);
    test_commit(&table, writer, 1, 1);
    inspect_fragment_verify(table.fragment, &table.scratch);
    struct fragment_row room[4];
    const struct fragment_scan all = {.fragment = table.fragment,
                                      .index = TEST_INDEX_NOTE,
                                      .range_flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE,
                                      .view = version_view_newest()};
    struct fragment_batch batch = {
        .rows = room, .row_capacity = 4, .examine_max = 10, .arena = &table.scratch};
    cr_assert_eq(fragment_scan_next(&all, &batch), SCAN_END);
    cr_assert_eq(batch.row_count, 1);
    test_table_close(&table);
}

Test(fragment_inverted, a_row_is_returned_only_under_its_last_key) {
    struct test_table table;
    open_inverted(&table, 4 << 20);
    uint32_t writer = test_writer(&table, 1);
    cr_assert_eq(write_words(&table, writer, 3, 1u << 0 | 1u << 4 | 1u << 9), STATUS_OK);
    test_commit(&table, writer, 1, 1);
    struct fragment_row room[4];
    struct pack_range ranges[3] = {{.lower = SLICE_LITERAL("\1a"), .upper = SLICE_LITERAL("\1b")},
                                   {.lower = SLICE_LITERAL("\1e"), .upper = SLICE_LITERAL("\1f")},
                                   {.lower = SLICE_LITERAL("\1k"), .upper = SLICE_LITERAL("\1l")}};
    struct fragment_scan scan = {.fragment = table.fragment,
                                 .index = TEST_INDEX_NOTE,
                                 .range_flags = RANGE_UPPER_OPEN,
                                 .view = version_view_newest()};
    struct fragment_batch batch = {
        .rows = room, .row_capacity = 4, .examine_max = 10, .arena = &table.scratch};
    for (uint32_t i = 0; i < 3; i++) {
        struct buffer behind = buffer_of(&table.scratch);
        for (uint32_t k = i + 1; k < 3; k++) pack_range(&behind, &ranges[k]);
        scan.lower = ranges[i].lower;
        scan.upper = ranges[i].upper;
        cr_assert_eq(fragment_scan_next(&scan, &batch), SCAN_END);
        cr_assert_eq(batch.row_count, i < 2 ? 1u : 0u);
        const struct fragment_ranges rest = {ranges[i], reader_of(buffer_slice(&behind))};
        if (i == 2) continue;
        cr_assert_eq(fragment_row_recurs(table.fragment, TEST_INDEX_NOTE, &room[0], &rest), i == 0,
                     "range %u", i);
    }
    test_table_close(&table);
}

/* If memory runs out after some of a row's keys were indexed, those entries must be removed again.
 */
Test(fragment_inverted, a_row_that_does_not_fit_leaves_no_entry) {
    struct test_table table;
    uint32_t full = 0;
    open_inverted(&table, 1 << 20);
    for (uint32_t id = 0; full < 5 && id < 1000000; id++) {
        uint32_t writer = test_writer(&table, id + 1);
        enum status status = write_words(&table, writer, id, (1u << WORDS) - 1);
        if (status == STATUS_OK)
            test_commit(&table, writer, id + 1, id + 1);
        else
            test_abort(&table, writer);
        if (status == STATUS_FULL) full++;
        fragments_free_retired(table.fragments);
    }
    cr_assert_eq(full, 5);
    inspect_fragment_verify(table.fragment, &table.scratch);
    test_table_close(&table);
}

/* Even for malformed key lists, removing a row must remove exactly the entries that it added. */
Test(fragment_inverted, malformed_key_lists_do_no_harm) {
    struct test_table table;
    struct random random;
    random_open(&random, 5);
    open_inverted(&table, 4 << 20);
    for (uint32_t round = 1; round <= 3000; round++) {
        uint8_t bytes[24];
        size_t size = random_below(&random, sizeof bytes);
        for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)random_below(&random, 4);
        uint32_t writer = test_writer(&table, round);
        struct test_write put = {
            writer, 1, WRITE_PUT, (uint32_t)random_below(&random, 8), 1, slice_of(bytes, size)};
        cr_assert_eq(test_write(&table, put), STATUS_OK);
        test_commit(&table, writer, round, round);
        fragments_free_retired(table.fragments);
        const struct fragment_horizon horizon = {.complete_below = round};
        fragment_collect(table.fragments, &horizon, 5);
    }
    inspect_fragment_verify(table.fragment, &table.scratch);
    test_table_close(&table);
}

/* FRAGMENT-INDEX-1 */
Test(fragment_inverted, a_version_from_before_the_index_takes_its_entries_along) {
    struct test_table table;
    test_fragments_open(&table, 4 << 20);
    struct table_definition *before = inverted_definition(&table, INDEX_PUBLIC);
    before->index_count = TEST_INDEX_NOTE;
    test_fragment_open(&table, before);
    for (uint32_t words = 1; words <= 2; words++) {
        const uint32_t writer = test_writer(&table, words);
        cr_assert_eq(write_words(&table, writer, 7, words), STATUS_OK);
        test_commit(&table, writer, words, words);
    }
    table.schema =
        fragment_schema_make(inverted_definition(&table, INDEX_WRITE_ONLY), &table.arena);
    cr_assert_eq(fragment_set_schema(table.fragment, table.schema), STATUS_OK);
    const uint32_t writer = test_writer(&table, 3);
    cr_assert_eq(write_words(&table, writer, 7, 1), STATUS_OK);
    test_abort(&table, writer);
    cr_assert(
        fragment_collect(table.fragments, &(struct fragment_horizon){.complete_below = 9}, 9));
    cr_assert_eq(rows_of(&table, 0), 0);
    inspect_fragment_verify(table.fragment, &table.scratch);
    test_table_close(&table);
}

/* Each seed adds the index at another point of one row's history of commits and rollbacks. */
Test(fragment_inverted, indexes_that_are_being_built_never_have_stale_entries) {
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct test_table table;
        struct random random;
        random_open(&random, seed);
        test_fragments_open(&table, 4 << 20);
        struct table_definition *before = inverted_definition(&table, INDEX_PUBLIC);
        struct table_definition *after = inverted_definition(&table, INDEX_WRITE_ONLY);
        before->index_count = 1;
        ((struct index_definition *)(uintptr_t)after->indexes)[1].state = INDEX_WRITE_ONLY;
        test_fragment_open(&table, before);
        for (uint32_t round = 1, count = 0; round <= 10; round++) {
            const uint32_t writer = test_writer(&table, round);
            for (uint32_t statement = 1; statement <= 3; statement++) {
                if (count++ == seed % 15) {
                    table.schema = fragment_schema_make(after, &table.arena);
                    cr_assert_eq(fragment_set_schema(table.fragment, table.schema), STATUS_OK);
                }
                const uint32_t words = 1 + (uint32_t)random_below(&random, 3);
                const struct test_write put = {writer, statement,      WRITE_PUT,
                                               7,      (int32_t)words, list_of(&table, words)};
                cr_assert_eq(test_write(&table, put), STATUS_OK);
            }
            if (random_below(&random, 3) > 0)
                test_commit(&table, writer, round, round);
            else
                test_abort(&table, writer);
            const struct fragment_horizon horizon = {.complete_below =
                                                         random_below(&random, round + 1)};
            fragment_collect(table.fragments, &horizon, 5);
            inspect_fragment_verify(table.fragment, &table.scratch);
        }
        test_table_close(&table);
    }
}
