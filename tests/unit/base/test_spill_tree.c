/* test_spill_tree.c: compares the B+ tree with an array, while its file fails now and then. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "base/spill_tree.h"
#include "tests/unit/base/chunks.h"
#include "tests/unit/sql/spill_memory.h"

#define KEY_COUNT   3000
#define CACHE_BYTES (128 * 1024)

static struct chunks chunks;
static struct spill_memory memory;
static struct spill_pages pages;
static struct spill_tree tree;
static struct random dice;
static uint8_t noise[700000];
static struct slice model[KEY_COUNT]; /* The data of an absent key is NULL. */
static uint32_t long_key_period;

static void open_tree(void) {
    chunks = chunks_open();
    spill_memory_open(&memory);
    spill_pages_open(&pages,
                     &(struct spill_options){&chunks.source, &memory.files, NULL, CACHE_BYTES});
    tree = spill_tree_of(&pages);
    random_open(&dice, 1);
    for (size_t i = 0; i < sizeof noise; i++) noise[i] = (uint8_t)random_u64(&dice);
}

static void close_tree(void) {
    spill_pages_clear(&pages);
    CHECK(chunks.out_bytes == 0 && memory.open_count == 0);
}
TestSuite(spill_tree, .init = open_tree);

static uint32_t below(uint32_t end) { return (uint32_t)random_below(&dice, end); }

static struct slice key_of(uint32_t number) {
    static uint8_t bytes[13000];
    const bool is_long = long_key_period != 0 && number % long_key_period == 0;
    store_be32(bytes, number);
    return slice_of(bytes, 4 + (is_long ? number * 7919 % 12000 : 0));
}

/* Walks up to `count` entries from just before the key `from`. */
static void walk(uint32_t from, enum spill_direction direction, uint32_t count) {
    struct spill_cursor cursor;
    struct slice key, value;
    const uint32_t step = direction == SPILL_FORWARD ? 1 : UINT32_MAX;
    enum status status =
        spill_tree_seek(&tree, (struct spill_bound){key_of(from), SPILL_BEFORE}, &cursor);
    for (uint32_t at = step == 1 ? from : from - 1; status == STATUS_OK && count-- > 0;
         at += step) {
        while (at < KEY_COUNT && model[at].data == NULL) at += step;
        status = spill_cursor_step(&cursor, direction, &key);
        if (status == STATUS_OK) status = spill_cursor_value(&cursor, &value);
        if (status == STATUS_CANCELLED) return;
        CHECK(status == (at < KEY_COUNT ? STATUS_OK : STATUS_END));
        if (status == STATUS_OK)
            CHECK(slice_equal(key, key_of(at)) && slice_equal(value, model[at]));
    }
    CHECK(status == STATUS_OK || status == STATUS_END || status == STATUS_CANCELLED);
}

static enum status change(uint32_t number, struct slice value) {
    const enum status status = value.data == NULL ? spill_tree_remove(&tree, key_of(number))
                                                  : spill_tree_put(&tree, key_of(number), value);
    if (status == STATUS_OK) model[number] = value;
    return status;
}

static void remove_all(void) {
    walk(0, SPILL_FORWARD, UINT32_MAX);
    walk(KEY_COUNT, SPILL_BACKWARD, UINT32_MAX);
    for (uint32_t i = 0; i < KEY_COUNT; i++)
        CHECK(change(i * 7 % KEY_COUNT, SLICE_EMPTY) == STATUS_OK);
    cr_assert_eq(pages.by_offset.count, 0);
}

Test(spill_tree, a_cancelled_call_changes_nothing) {
    static const uint32_t periods[] = {0, 20, 1};
    for (uint32_t round = 0; round < ARRAY_COUNT(periods); round++) {
        long_key_period = periods[round];
        memory.cancel_period = 23;
        for (uint32_t i = 0; i < 12000; i++) {
            const uint32_t size = below(i % 500 == 0 ? 600000 : i % 9 == 0 ? 5000 : 200);
            const bool removes = below(10) < (i < 6000 ? 2u : 8u);
            const enum status status =
                change(below(KEY_COUNT), removes ? SLICE_EMPTY : slice_of(noise + i, size));
            CHECK(status == STATUS_OK || status == STATUS_CANCELLED);
            if (i % 5 == 0) walk(below(KEY_COUNT), i % 2 ? SPILL_FORWARD : SPILL_BACKWARD, 8);
        }
        memory.cancel_period = 0;
        remove_all();
    }
    close_tree();
}

Test(spill_tree, a_tree_on_a_full_disk_can_be_read_and_emptied) {
    uint32_t count = 0;
    enum status status;
    memory.bytes_max = 1000000;
    while ((status = change(count * 7 % KEY_COUNT, slice_of(noise + count, 900))) == STATUS_OK)
        CHECK(++count < KEY_COUNT);
    cr_assert_eq(status, STATUS_FULL);
    for (uint32_t i = 0; i < KEY_COUNT; i++) change(i, slice_of(noise, 900));
    cr_assert_lt(chunks.out_bytes, 3 * CACHE_BYTES);
    remove_all();
    cr_assert_eq(change(1, slice_of(noise, 900)), STATUS_OK);
    close_tree();
}

Test(spill_tree, ascending_keys_are_written_once_and_a_lookup_reads_one_page) {
    const uint32_t count = 50000;
    struct slice value;
    for (uint32_t i = 0; i < count; i++)
        CHECK(spill_tree_put(&tree, key_of(i), slice_of(noise + i, 100)) == STATUS_OK);
    cr_assert_lt(memory.bytes_written, count * 125);
    for (uint32_t i = 0; i < 1000; i++) {
        const uint32_t number = below(count);
        CHECK(spill_tree_get(&tree, key_of(number), &value) == STATUS_OK);
        CHECK(slice_equal(value, slice_of(noise + number, 100)));
    }
    cr_assert_lt(memory.bytes_read, 1300 * 8192);
    cr_assert_lt(chunks.out_bytes, 2 * CACHE_BYTES);
    close_tree();
}

Test(spill_tree, a_queue_reuses_its_pages) {
    for (uint32_t i = 0; i < 20000; i++) {
        CHECK(spill_tree_put(&tree, key_of(i), slice_of(noise, i % 2 ? 3000 : 1000)) == STATUS_OK);
        CHECK(spill_tree_remove(&tree, key_of(i - 200)) == STATUS_OK);
    }
    cr_assert_lt(pages.end, 200 * 4000);
    close_tree();
}
