/* test_ordered_index.c: compares the B+ tree (ordered_index.c, ordered_node.c) with a sorted array.
 */
#include <criterion/criterion.h>

#include "storage/rows/memory_compact.h"
#include "storage/rows/ordered_index.h"
#include "storage/rows/version.h"
#include "tests/unit/storage/test_region.h"

struct model_entry {
    uint8_t key[400];
    size_t size;
    uint32_t row;
};
struct model {
    struct model_entry *entries;
    uint32_t count;
};

static struct slice model_key(const struct model *model, uint32_t at) {
    return slice_of(model->entries[at].key, model->entries[at].size);
}

/* Returns the index of the model's first entry that is not below `key`. */
static uint32_t model_search(const struct model *model, struct slice key) {
    uint32_t low = 0, high = model->count;
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        if (slice_compare(model_key(model, middle), key) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool model_holds(const struct model *model, uint32_t at, struct slice key) {
    return at < model->count && slice_equal(model_key(model, at), key);
}

static void model_insert(struct model *model, uint32_t at, struct slice key, uint32_t row) {
    memmove(&model->entries[at + 1], &model->entries[at],
            (model->count - at) * sizeof(struct model_entry));
    memcpy(model->entries[at].key, key.data, key.size);
    model->entries[at].size = key.size;
    model->entries[at].row = row;
    model->count++;
}

static void model_remove(struct model *model, uint32_t at) {
    model->count--;
    memmove(&model->entries[at], &model->entries[at + 1],
            (model->count - at) * sizeof(struct model_entry));
}

/* Returns a random key with long shared prefixes, and a length near one of the node format's
 * limits. */
static struct slice random_key(struct random *random, uint8_t *bytes) {
    static const uint16_t sizes[] = {0, 1, 2, 7, 8, 9, 12, 20, 95, 96, 97, 98, 150, 390};
    size_t size = sizes[random_below(random, ARRAY_COUNT(sizes))];
    memset(bytes, 'x', size);
    for (uint32_t i = 0; i < 3 && size > 0; i++)
        bytes[random_below(random, size)] = (uint8_t)random_below(random, 5) * 60;
    if (size > 3) store_le16(bytes + size - 2, (uint16_t)random_below(random, 300));
    return slice_of(bytes, size);
}

/* Returns a new row with this primary key, or MEMORY_NONE if memory is full. */
static uint32_t row_take(struct memory *memory, struct slice key) {
    uint32_t row;
    if (memory_take(memory, sizeof(struct row_anchor) + key.size, MEMORY_GROW, &row) != STATUS_OK)
        return MEMORY_NONE;
    *row_at(memory, row) = (struct row_anchor){.key_size = key.size & 0xfff};
    if (key.size > 0) memcpy(row_at(memory, row)->key, key.data, key.size);
    return row;
}

static void row_give(struct memory *memory, uint32_t row) {
    memory_give(memory, row, sizeof(struct row_anchor) + row_at(memory, row)->key_size);
}

/* Inserts a new entry, whose primary key is all of it, a long end of it, or a short end. */
static void insert_new(struct ordered_index *index, struct model *model, struct slice key,
                       uint32_t step) {
    const size_t sizes[] = {key.size, key.size, 19, 4}, size = MIN(key.size, sizes[step % 4]);
    const uint32_t row = row_take(index->memory, slice_of(key.data + key.size - size, size));
    if (row == MEMORY_NONE) return;
    const enum status status = ordered_index_insert(index, key, row, MEMORY_GROW);
    cr_assert(status == STATUS_OK || status == STATUS_FULL);
    if (status == STATUS_OK)
        model_insert(model, model_search(model, key), key, row);
    else
        row_give(index->memory, row);
}

static void check_same(const struct ordered_index *index, const struct model *model,
                       struct arena *arena) {
    struct ordered_cursor cursor;
    uint32_t at = 0;
    for (bool more = ordered_seek_first(index, &cursor); more; more = ordered_next(&cursor), at++) {
        cr_assert(at < model->count);
        struct buffer key = buffer_of(arena);
        ordered_key(&cursor, &key);
        cr_assert(slice_equal(buffer_slice(&key), model_key(model, at)));
        cr_assert(ordered_key_equals(&cursor, model_key(model, at)));
        cr_assert_eq(ordered_row(&cursor), model->entries[at].row);
    }
    cr_assert_eq(at, model->count);
    arena_reset(arena);
    ordered_index_verify(index);
}

static bool is_prefix(struct slice prefix, struct slice key) {
    return key.size >= prefix.size &&
           (prefix.size == 0 || memcmp(prefix.data, key.data, prefix.size) == 0);
}

static void check_seek(const struct ordered_index *index, const struct model *model,
                       struct slice key, enum ordered_side side) {
    uint32_t at = model_search(model, key);
    if (side == ORDERED_AFTER && model_holds(model, at, key)) at++;
    while (side == ORDERED_AFTER_PREFIX && at < model->count &&
           is_prefix(key, model_key(model, at)))
        at++;
    struct ordered_point point = ordered_point_of(key, side);
    struct ordered_cursor cursor;
    bool right = ordered_seek_right(index, &point, &cursor);
    cr_assert_eq(right, at < model->count);
    if (right) cr_assert_eq(ordered_row(&cursor), model->entries[at].row);
    if (right) cr_assert(!ordered_is_left(&cursor, &point));
    bool left = ordered_seek_left(index, &point, &cursor);
    cr_assert_eq(left, at > 0);
    if (left) cr_assert_eq(ordered_row(&cursor), model->entries[at - 1].row);
    if (left) cr_assert(ordered_is_left(&cursor, &point));
    if (left) cr_assert_eq(ordered_previous(&cursor), at > 1);
    if (model->count == 0) return;
    /* The point must also compare with the entries of a distant leaf, which has another prefix. */
    const uint32_t far = (at * 31 + 7) % model->count;
    const struct ordered_point other = ordered_point_of(model_key(model, far), ORDERED_BEFORE);
    struct ordered_run run = {.step = 1, .end = &point};
    CHECK(ordered_seek_right(index, &other, &cursor));
    ordered_run_read(&cursor, 1, &run);
    cr_assert(ordered_is_left(&cursor, &point) == (far < at) && run.has_ended == (far >= at));
}

/* Moves about half of the tree's nodes and long keys. */
static void compact(struct ordered_index *index, struct arena *arena) {
    struct buffer resume = buffer_of(arena);
    memory_compact_exercise(index->memory);
    memory_compact_sweep(index->memory, UINT32_MAX);
    while (ordered_index_compact(index, &resume)) {}
    memory_compact_on_visited(index->memory);
    memory_compact_sweep(index->memory, UINT32_MAX);
}

static void random_work(uint64_t seed, uint32_t steps, size_t region_bytes) {
    struct region region;
    struct random random;
    struct ordered_index index;
    struct chunk_source chunks = region_chunks();
    struct arena arena;
    struct model model = {calloc(steps + 1, sizeof(struct model_entry)), 0};
    region_open(&region, region_bytes, 0);
    random_open(&random, seed);
    arena_open(&arena, &chunks, 0);
    ordered_index_open(&index, &region.memory);
    uint8_t bytes[400];
    for (uint32_t step = 0; step < steps; step++) {
        struct slice key = random_key(&random, bytes);
        uint32_t at = model_search(&model, key);
        bool holds = model_holds(&model, at, key), growing = step / 1500 % 2 == 0;
        if (random_chance(&random, growing ? 0.8 : 0.2)) {
            if (holds)
                cr_assert_neq(ordered_index_insert(&index, key, model.entries[at].row, MEMORY_GROW),
                              STATUS_OK);
            else
                insert_new(&index, &model, key, step);
        } else {
            if (!holds && model.count > 0) {
                at = (uint32_t)random_below(&random, model.count);
                key = slice_of(memcpy(bytes, model.entries[at].key, 400), model.entries[at].size);
                holds = true;
            }
            cr_assert_eq(ordered_index_remove(&index, key), holds ? STATUS_OK : STATUS_NOT_FOUND);
            if (holds) row_give(&region.memory, model.entries[at].row);
            if (holds) model_remove(&model, at);
        }
        key = random_key(&random, bytes);
        check_seek(&index, &model, key, (enum ordered_side)random_below(&random, 3));
        if (step % 250 == 0) compact(&index, &arena);
        if (step % 500 == 0) check_same(&index, &model, &arena);
    }
    check_same(&index, &model, &arena);
    while (model.count > 0) {
        uint32_t at = (uint32_t)random_below(&random, model.count);
        cr_assert_eq(ordered_index_remove(&index, model_key(&model, at)), STATUS_OK);
        row_give(&region.memory, model.entries[at].row);
        model_remove(&model, at);
    }
    cr_assert(index.node_count <= 3, "merges gave the nodes back: %zu", (size_t)index.node_count);
    while (!ordered_index_empty(&index, 1)) {}
    cr_assert_eq(region.memory.used_bytes, 0);
    arena_close(&arena);
    free(model.entries);
    region_close(&region);
}

Test(ordered_index, agrees_with_a_sorted_array) {
    for (uint64_t seed = 1; seed <= 6; seed++) random_work(seed, 9000, 16 << 20);
}

Test(ordered_index, running_out_of_memory_leaves_a_valid_tree) {
    for (uint64_t seed = 11; seed <= 14; seed++) random_work(seed, 6000, 20 * MEMORY_PAGE_BYTES);
}

Test(ordered_index, rising_keys_fill_leaves) {
    struct region region;
    struct ordered_index index;
    region_open(&region, 32 << 20, 0);
    ordered_index_open(&index, &region.memory);
    for (uint32_t i = 1; i <= 100000; i++) {
        uint8_t key[4];
        store_be32(key, i);
        cr_assert_eq(ordered_index_insert(&index, slice_of(key, 4), i, MEMORY_GROW), STATUS_OK);
    }
    ordered_index_verify(&index);
    cr_assert(index.node_count < 100000 / 62 * 11 / 10);
    while (!ordered_index_empty(&index, 100)) {}
    cr_assert_eq(region.memory.used_bytes, 0);
    region_close(&region);
}

Test(ordered_index, keys_beyond_the_limit_are_refused) {
    struct region region;
    struct ordered_index index;
    region_open(&region, 1 << 20, 0);
    ordered_index_open(&index, &region.memory);
    static uint8_t key[ORDERED_KEY_BYTES_MAX + 1];
    cr_assert_eq(ordered_index_insert(&index, slice_of(key, sizeof(key)), 1, MEMORY_GROW),
                 STATUS_TOO_LARGE);
    const uint32_t row = row_take(&region.memory, SLICE_EMPTY);
    cr_assert_eq(ordered_index_insert(&index, slice_of(key, sizeof(key) - 1), row, MEMORY_GROW),
                 STATUS_OK);
    cr_assert_eq(ordered_index_find(&index, slice_of(key, sizeof(key) - 1)), row);
    region_close(&region);
}

/* A request may contain a search key that is longer than any stored key. It must still sort
 * correctly. */
Test(ordered_index, a_point_may_be_longer_than_any_key) {
    struct region region;
    struct ordered_index index;
    region_open(&region, 1 << 20, 0);
    ordered_index_open(&index, &region.memory);
    static uint8_t key[ORDERED_KEY_BYTES_MAX + 1000];
    memset(key, 'a', sizeof key);
    for (uint32_t i = 1; i <= 300; i++) /* "a", "aa", ... are all prefixes of the search key */
        cr_assert_eq(ordered_index_insert(&index, slice_of(key, i),
                                          row_take(&region.memory, slice_of(key, i)), MEMORY_GROW),
                     STATUS_OK);
    uint8_t last = 'b';
    cr_assert_eq(ordered_index_insert(&index, slice_of(&last, 1), 301, MEMORY_GROW), STATUS_OK);
    for (uint32_t side = ORDERED_BEFORE; side <= ORDERED_AFTER_PREFIX; side++) {
        struct ordered_point point =
            ordered_point_of(slice_of(key, sizeof key), (enum ordered_side)side);
        struct ordered_cursor cursor;
        cr_assert(ordered_seek_right(&index, &point, &cursor));
        cr_assert_eq(ordered_row(&cursor), 301);
        cr_assert(ordered_seek_left(&index, &point, &cursor));
        cr_assert(ordered_key_equals(&cursor, slice_of(key, 300)));
    }
    while (!ordered_index_empty(&index, 100)) {}
    region_close(&region);
}

Test(ordered_index, entries_are_found_by_relative_position) {
    struct region region;
    struct ordered_index index;
    struct random random;
    random_open(&random, 5);
    region_open(&region, 32 << 20, 0);
    ordered_index_open(&index, &region.memory);
    struct ordered_cursor cursor;
    cr_assert(!ordered_seek_part(&index, 0, 1, &cursor));
    for (uint32_t i = 0; i < 50000; i++) { /* random order leaves the nodes unevenly filled */
        uint8_t key[4];
        store_be32(key, (uint32_t)random_below(&random, 1000000));
        enum status status =
            ordered_index_insert(&index, slice_of(key, 4), load_be32(key), MEMORY_GROW);
        cr_assert(status == STATUS_OK || status == STATUS_DUPLICATE);
    }
    for (uint32_t part = 0; part < 20; part++) {
        cr_assert(ordered_seek_part(&index, part, 20, &cursor));
        int64_t expected = part * 50000, found = ordered_row(&cursor);
        cr_expect(llabs(found - expected) < 50000, "part %u: %lld", part, (long long)found);
    }
    region_close(&region);
}

/* Returns the tree's bytes for each key of 60 bytes. Keys differ in the 4 bytes at `offset`. */
static uint64_t bytes_per_entry(uint32_t offset, size_t primary_size, uint32_t factor) {
    enum { COUNT = 10000 };
    struct region region;
    struct ordered_index index;
    uint8_t key[60] = {0};
    region_open(&region, 4 << 20, 0);
    ordered_index_open(&index, &region.memory);
    for (uint32_t i = 0; i < COUNT; i++) {
        store_be32(key + offset, (i ^ 3) * factor);
        const uint32_t row =
            row_take(&region.memory, slice_of(key + sizeof key - primary_size, primary_size));
        CHECK(ordered_index_insert(&index, slice_of(key, sizeof key), row, MEMORY_GROW) ==
              STATUS_OK);
    }
    ordered_index_verify(&index);
    region_close(&region);
    return ordered_index_bytes(&index) / COUNT;
}

Test(ordered_index, common_prefixes_and_long_primary_keys_take_no_space) {
    const uint32_t scatter = 2654435761u;
    cr_expect_gt(bytes_per_entry(0, 4, scatter), 68);
    cr_expect_lt(bytes_per_entry(56, 4, scatter), 36);
    cr_expect_lt(bytes_per_entry(0, 56, scatter), 32);
    cr_expect_lt(bytes_per_entry(56, 60, 1), 24);
}
