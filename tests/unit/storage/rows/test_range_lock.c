/* test_range_lock.c: tests key-range locks and their interval tree. */
#include <criterion/criterion.h>

#include "storage/rows/range_lock.h"
#include "tests/unit/storage/test_region.h"

enum { OWNER_COUNT = 12, TABLE = 7 };

struct ranges {
    struct region region;
    struct chunk_source chunks;
    struct arena arena;
    struct lock_table *table;
};

static void ranges_open(struct ranges *ranges, size_t memory_bytes) {
    region_open(&ranges->region, memory_bytes, 0);
    ranges->chunks = region_chunks();
    arena_open(&ranges->arena, &ranges->chunks, 0);
    ranges->table = lock_table_open(&ranges->arena, &ranges->region.memory, OWNER_COUNT);
}

static void ranges_close(struct ranges *ranges) {
    lock_table_close(ranges->table);
    cr_assert_eq(ranges->region.memory.used_bytes, 0);
    arena_close(&ranges->arena);
    region_close(&ranges->region);
}

static struct slice text(const char *bytes) { return slice_of(bytes, strlen(bytes)); }

static enum status lock_in(struct ranges *ranges, uint32_t owner, uint32_t index_id,
                           struct range_end lower, struct range_end upper) {
    struct range_request request = {
        .place = {TABLE, index_id}, .lower = lower, .upper = upper, .owner = owner};
    return range_lock(ranges->table, &request);
}

/* Locks the range from `lower` to `upper`, including both. */
static void lock_text(struct ranges *ranges, uint32_t owner, const char *lower, const char *upper) {
    struct range_end begin = {text(lower), ORDERED_BEFORE}, end = {text(upper), ORDERED_AFTER};
    cr_assert_eq(lock_in(ranges, owner, 0, begin, end), STATUS_OK);
}

static bool barred_in(const struct ranges *ranges, uint32_t owner, uint32_t index_id,
                      struct slice key) {
    struct lock_name gate;
    struct range_entry entry = {{TABLE, index_id}, key, owner, LOCK_NONE};
    if (!range_blocks_entry(ranges->table, &entry, &gate)) return false;
    cr_assert(lock_is_gate(&gate));
    cr_assert_eq(lock_held(ranges->table, gate, owner), LOCK_NONE);
    uint32_t holders = 0;
    for (uint32_t other = 0; other < OWNER_COUNT; other++)
        holders += lock_held(ranges->table, gate, other) == LOCK_EXCLUSIVE;
    cr_assert_eq(holders, 1, "RANGE-LOCK-2");
    return true;
}

static bool barred(const struct ranges *ranges, uint32_t owner, const char *key) {
    return barred_in(ranges, owner, 0, text(key));
}

static void release(struct ranges *ranges, uint32_t owner) {
    cr_assert(lock_release_all(ranges->table, owner, UINT32_MAX));
}

Test(range_lock, only_writes_inside_the_range_are_blocked) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    cr_assert_not(range_is_any(ranges.table, TABLE));
    lock_text(&ranges, 0, "f", "k");
    cr_assert(range_is_any(ranges.table, TABLE));
    cr_assert_not(range_is_any(ranges.table, TABLE + 1));
    cr_assert(barred(&ranges, 1, "f") && barred(&ranges, 1, "h") && barred(&ranges, 1, "k"));
    cr_assert_not(barred(&ranges, 1, "e") || barred(&ranges, 1, "ka") || barred(&ranges, 1, ""));
    cr_assert_not(barred_in(&ranges, 1, 2, text("h")), "another index");
    cr_assert_not(barred(&ranges, 0, "h"), "its own");
    release(&ranges, 0);
    cr_assert_not(barred(&ranges, 1, "h") || range_is_any(ranges.table, TABLE));
    ranges_close(&ranges);
}

Test(range_lock, a_writer_waits_for_each_overlapping_range_in_turn) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    struct lock_ended ended;
    for (uint32_t owner = 0; owner < 3; owner++)
        lock_text(&ranges, owner, "a", "z"); /* ranges do not conflict (RANGE-LOCK-1) */
    for (uint32_t holder = 0; holder < 2; holder++) {
        struct range_entry entry = {{TABLE, 0}, text("m"), 2, LOCK_NONE};
        struct lock_request wait = {.owner = 2, .mode = LOCK_SHARED, .deadline_us = 100};
        cr_assert(range_blocks_entry(ranges.table, &entry, &wait.name));
        cr_assert_eq(lock_acquire(ranges.table, &wait), LOCK_QUEUED);
        uint32_t first = lock_held(ranges.table, wait.name, 0) == LOCK_EXCLUSIVE ? 0 : 1;
        struct range_entry other = {{TABLE, 0}, text("m"), first, LOCK_NONE};
        if (holder == 1) {
            struct lock_request circle = {.owner = first, .mode = LOCK_SHARED};
            cr_assert(range_blocks_entry(ranges.table, &other, &circle.name));
            cr_assert_eq(lock_acquire(ranges.table, &circle), LOCK_QUEUED);
            cr_assert_eq(lock_find_victim(ranges.table, first), first,
                         "both owners write into the other's range");
        }
        release(&ranges, first);
        cr_assert(lock_grant_next(ranges.table, &ended));
        cr_assert_eq(ended.owner, 2);
    }
    cr_assert_not(barred(&ranges, 2, "m"));
    cr_assert(barred(&ranges, 0, "m"));
    ranges_close(&ranges);
}

Test(range_lock, a_continued_scan_keeps_one_range) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    char at[] = "b", *letter = at;
    for (; *letter < 'y'; (*letter)++) lock_text(&ranges, 0, "a", at);
    uint64_t after_one = ranges.region.memory.allocation_count;
    cr_assert(barred(&ranges, 1, "a") && barred(&ranges, 1, "x") && !barred(&ranges, 1, "y"));
    for (*letter = 'y'; *letter > 'b'; (*letter)--) lock_text(&ranges, 1, at, "z");
    cr_assert_eq(ranges.region.memory.allocation_count, after_one + 2, "a range and its gate");
    cr_assert(barred(&ranges, 0, "c") && barred(&ranges, 0, "z") && !barred(&ranges, 0, "b"));
    lock_text(&ranges, 0, "a", "c");
    cr_assert(barred(&ranges, 1, "x"), "a shorter range does not shrink the lock");
    ranges_close(&ranges);
}

static struct slice number_key(struct ranges *ranges, uint32_t number) {
    uint8_t bytes[4];
    store_be32(bytes, number);
    return arena_copy(&ranges->arena, slice_of(bytes, sizeof bytes));
}

static enum status lock_number(struct ranges *ranges, uint32_t index_id, uint32_t number) {
    struct slice key = number_key(ranges, number);
    return lock_in(ranges, 0, index_id, (struct range_end){key, ORDERED_BEFORE},
                   (struct range_end){key, ORDERED_AFTER_PREFIX});
}

Test(range_lock, too_many_ranges_are_merged_per_index) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    cr_assert_eq(lock_number(&ranges, 3, 5), STATUS_OK);
    for (uint32_t i = 0; i < RANGES_OF_OWNER_MAX - 1; i++)
        cr_assert_eq(lock_number(&ranges, 2, 10 + 2 * i), STATUS_OK);
    cr_assert_not(barred_in(&ranges, 1, 2, number_key(&ranges, 11)));
    for (uint32_t i = RANGES_OF_OWNER_MAX; i < 100000; i++)
        cr_assert_eq(lock_number(&ranges, 2, 10 + 2 * i), STATUS_OK);
    cr_assert(barred_in(&ranges, 1, 2, number_key(&ranges, 11)),
              "the merged range covers the gap between two keys");
    cr_assert_not(barred_in(&ranges, 1, 2, number_key(&ranges, 9)));
    cr_assert_not(barred_in(&ranges, 1, 2, number_key(&ranges, 200010)));
    cr_assert(barred_in(&ranges, 1, 3, number_key(&ranges, 5)));
    cr_assert_not(barred_in(&ranges, 1, 3, number_key(&ranges, 6)));
    cr_assert_leq(lock_count_of(ranges.table, 0), RANGES_OF_OWNER_MAX + 2);
    ranges_close(&ranges);
}

Test(range_lock, a_failed_allocation_leaves_no_range) {
    struct ranges ranges;
    ranges_open(&ranges, 17 * MEMORY_PAGE_BYTES);
    static const uint8_t long_bytes[ORDERED_KEY_BYTES_MAX + 100] = {1};
    struct range_end lower = {slice_of(long_bytes, ORDERED_KEY_BYTES_MAX), ORDERED_BEFORE};
    struct range_end upper = {slice_of(long_bytes, sizeof long_bytes), ORDERED_AFTER_PREFIX};
    enum status status = STATUS_OK;
    for (uint32_t owner = 0; owner < OWNER_COUNT && status == STATUS_OK; owner++)
        for (uint32_t index = 0; index < 10 && status == STATUS_OK; index++)
            status = lock_in(&ranges, owner, index, lower, upper);
    cr_assert_eq(status, STATUS_FULL);
    ranges_close(&ranges);
}

/* ---- comparison with a brute-force model ---- */

enum { MODEL_MAX = 400 };

struct model {
    struct {
        struct range_end lower, upper;
        uint32_t owner;
    } items[MODEL_MAX];
    uint32_t count;
};

static bool has_prefix(struct slice key, struct slice prefix) {
    return key.size >= prefix.size && slice_equal(slice_part(key, 0, prefix.size), prefix);
}

static bool is_right_of(struct slice key, const struct range_end *end) {
    int order = slice_compare(key, end->key);
    switch (end->side) {
    case ORDERED_BEFORE: return order >= 0;
    case ORDERED_AFTER: return order > 0;
    case ORDERED_AFTER_PREFIX: return order > 0 && !has_prefix(key, end->key);
    }
    return false;
}

static bool model_bars(const struct model *model, uint32_t owner, struct slice key) {
    for (uint32_t i = 0; i < model->count; i++)
        if (model->items[i].owner != owner && is_right_of(key, &model->items[i].lower) &&
            !is_right_of(key, &model->items[i].upper))
            return true;
    return false;
}

static void model_release(struct model *model, uint32_t owner) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < model->count; i++)
        if (model->items[i].owner != owner) model->items[kept++] = model->items[i];
    model->count = kept;
}

static struct slice random_key(struct random *random, struct arena *arena) {
    uint8_t bytes[4];
    size_t size = random_below(random, sizeof bytes + 1);
    for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)(random_below(random, 3) * 127);
    return size == 0 ? SLICE_EMPTY : arena_copy(arena, slice_of(bytes, size));
}

static struct range_end random_end(struct random *random, struct arena *arena) {
    return (struct range_end){random_key(random, arena),
                              (enum ordered_side)random_below(random, 3)};
}

Test(range_lock, agrees_with_a_brute_force_model) {
    struct ranges ranges;
    struct model model = {0};
    struct random random;
    uint32_t barred_count = 0;
    random_open(&random, 1);
    ranges_open(&ranges, 8 << 20);
    for (uint32_t step = 0; step < 60000; step++) {
        uint32_t owner = (uint32_t)random_below(&random, OWNER_COUNT);
        if (random_below(&random, 3) == 0 || model.count == MODEL_MAX) {
            release(&ranges, owner);
            model_release(&model, owner);
        } else if (random_below(&random, 4) == 0) {
            struct range_end lower = random_end(&random, &ranges.arena);
            struct range_end upper = random_end(&random, &ranges.arena);
            cr_assert_eq(lock_in(&ranges, owner, 0, lower, upper), STATUS_OK);
            model.items[model.count].lower = lower;
            model.items[model.count].upper = upper;
            model.items[model.count++].owner = owner;
        }
        struct slice key = random_key(&random, &ranges.arena);
        bool is_barred = barred_in(&ranges, owner, 0, key);
        cr_assert_eq(is_barred, model_bars(&model, owner, key), "step %u", step);
        barred_count += is_barred;
    }
    cr_assert(barred_count > 10000 && barred_count < 50000, "%u", barred_count);
    ranges_close(&ranges);
}

/* ---- ranges that also lock their rows (RANGE-LOCK-6) ---- */

static const struct range_place primary = {TABLE, 0};

static void cover(struct ranges *ranges, uint32_t owner, struct slice lower, struct slice upper) {
    const struct range_request request = {.place = primary,
                                          .lower = {lower, ORDERED_BEFORE},
                                          .upper = {upper, ORDERED_AFTER},
                                          .owner = owner,
                                          .row_mode = LOCK_SHARED};
    cr_assert_eq(range_lock(ranges->table, &request), STATUS_OK);
}

/* Returns whether `owner` has to wait before it locks the existing row exclusively. */
static bool covered(const struct ranges *ranges, uint32_t owner, struct slice key) {
    const struct range_entry entry = {primary, key, owner, LOCK_EXCLUSIVE};
    struct lock_name gate;
    return range_may_block(ranges->table, &entry) &&
           range_blocks_entry(ranges->table, &entry, &gate);
}

Test(range_lock, only_a_covering_range_bars_existing_rows) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    lock_text(&ranges, 0, "a", "z");
    cr_assert_not(range_may_cover(ranges.table, TABLE));
    cover(&ranges, 1, text("f"), text("k"));
    cr_assert(covered(&ranges, 2, text("f")) && covered(&ranges, 2, text("k")));
    cr_assert_not(covered(&ranges, 2, text("e")) || covered(&ranges, 2, text("l")));
    cr_assert_not(covered(&ranges, 1, text("h")), "the owner's own range");
    cr_assert(barred(&ranges, 0, "h"), "it keeps new rows out too");
    cr_assert_not(range_may_block(ranges.table, &(struct range_entry){.place = {TABLE, 2}}));
    uint32_t cursor = 0;
    struct range_held held;
    cr_assert(range_held_next(ranges.table, 1, &cursor, &held) && held.row_mode == LOCK_SHARED);
    release(&ranges, 1);
    cr_assert_not(range_may_cover(ranges.table, TABLE));
    ranges_close(&ranges);
}

Test(range_lock, a_plain_range_neither_contains_nor_replaces_a_covering_one) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    lock_text(&ranges, 0, "a", "f");
    cover(&ranges, 0, text("a"), text("c"));
    cr_assert(covered(&ranges, 2, text("b")) && barred(&ranges, 2, "e"));
    cr_assert_not(covered(&ranges, 2, text("e")));
    cover(&ranges, 1, text("m"), text("p"));
    lock_text(&ranges, 1, "m", "z");
    cr_assert(covered(&ranges, 2, text("n")) && barred(&ranges, 2, "x"));
    cr_assert_not(covered(&ranges, 2, text("x")));
    ranges_close(&ranges);
}

/* RANGE-LOCK-3 */
Test(range_lock, a_merge_keeps_the_modes_apart) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    const struct slice row = number_key(&ranges, 5), between = number_key(&ranges, 15);
    cover(&ranges, 0, row, row);
    for (uint32_t i = 0; i <= RANGES_OF_OWNER_MAX; i++)
        cr_assert_eq(lock_number(&ranges, 0, 10 * i), STATUS_OK);
    cr_assert_eq(lock_count_of(ranges.table, 0), 3, "two ranges and the gate");
    cr_assert(covered(&ranges, 1, row) && !covered(&ranges, 1, between));
    lock_enter_round(ranges.table, 0, 1);
    for (uint32_t i = 1; i <= RANGES_OF_OWNER_MAX; i++)
        cover(&ranges, 0, number_key(&ranges, 10 * i), number_key(&ranges, 10 * i));
    cr_assert_eq(lock_count_of(ranges.table, 0), 3);
    cr_assert(lock_retract(ranges.table, 0, 1, &(uint32_t){UINT32_MAX}));
    cr_assert(covered(&ranges, 1, row) && covered(&ranges, 1, between), "the result is final");
    release(&ranges, 0);
    cr_assert_not(range_is_any(ranges.table, TABLE));
    ranges_close(&ranges);
}

/* ---- tentative ranges (X15) ---- */

Test(range_lock, a_retraction_keeps_final_ranges_and_lets_writers_look_again) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    lock_text(&ranges, 0, "a", "f");
    lock_enter_round(ranges.table, 0, 1);
    /* This range extends the first one and would normally replace it. It must not here, because it
     * belongs to a lock round that can be taken back. */
    cover(&ranges, 0, text("a"), text("k"));
    lock_text(&ranges, 0, "p", "t");
    const struct range_entry entry = {primary, text("h"), 1, LOCK_NONE};
    struct lock_request wait = {.owner = 1, .mode = LOCK_SHARED, .deadline_us = 100};
    cr_assert(range_blocks_entry(ranges.table, &entry, &wait.name));
    cr_assert_eq(lock_acquire(ranges.table, &wait), LOCK_QUEUED);
    uint32_t budget = 1;
    cr_assert_not(lock_retract(ranges.table, 0, 1, &budget));
    budget = 1;
    cr_assert(lock_retract(ranges.table, 0, 1, &budget));
    struct lock_ended grant;
    cr_assert(lock_grant_next(ranges.table, &grant) && grant.owner == 1);
    cr_assert(barred(&ranges, 2, "c"));
    cr_assert_not(barred(&ranges, 2, "h") || barred(&ranges, 2, "q"));
    cr_assert_not(range_may_cover(ranges.table, TABLE));
    ranges_close(&ranges);
}

Test(range_lock, the_gate_goes_with_the_last_retracted_range) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    lock_enter_round(ranges.table, 0, 1);
    lock_text(&ranges, 0, "a", "f");
    uint32_t budget = UINT32_MAX;
    cr_assert(lock_retract(ranges.table, 0, 1, &budget));
    cr_assert_eq(lock_count_of(ranges.table, 0), 0);
    cr_assert_not(range_is_any(ranges.table, TABLE));
    lock_text(&ranges, 0, "a", "c");
    cr_assert(barred(&ranges, 1, "b"));
    ranges_close(&ranges);
}

Test(range_lock, the_covering_ranges_of_successive_rounds_become_one) {
    for (int32_t step = -2; step <= 2; step += 4) {
        struct ranges ranges;
        ranges_open(&ranges, 8 << 20);
        uint32_t at = 50000;
        for (uint32_t round = 1; round <= 3 * RANGES_OF_OWNER_MAX; round++, at += step) {
            const struct range_request request = {
                .place = primary,
                .lower = {number_key(&ranges, MIN(at, at + step)), ORDERED_AFTER},
                .upper = {number_key(&ranges, MAX(at, at + step)), ORDERED_AFTER},
                .row_mode = LOCK_EXCLUSIVE};
            lock_enter_round(ranges.table, 0, round);
            cr_assert_eq(range_lock(ranges.table, &request), STATUS_OK);
            cr_assert_eq(lock_number(&ranges, 2, round), STATUS_OK, "the lookup of a join");
            cr_assert_leq(lock_usage_of(ranges.table, 0).covering_count, 2);
        }
        cr_assert(lock_retract(ranges.table, 0, 3 * RANGES_OF_OWNER_MAX, &(uint32_t){UINT32_MAX}));
        cr_assert_not(covered(&ranges, 1, number_key(&ranges, at - step / 2)));
        cr_assert(covered(&ranges, 1, number_key(&ranges, at - step / 2 - step)));
        cr_assert(covered(&ranges, 1, number_key(&ranges, 50000 + step / 2)));
        ranges_close(&ranges);
    }
}

Test(range_lock, the_range_of_undone_rows_is_final_unless_all_locks_are_tentative) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    lock_enter_round(ranges.table, 0, 2);
    cr_assert(lock_allow_implicit(ranges.table, TABLE, 0));
    cr_assert_eq(range_lock_rows(ranges.table, TABLE, text("f"), text("k"), 0), STATUS_OK);
    cr_assert(covered(&ranges, 1, text("f")));
    cr_assert(lock_retract(ranges.table, 0, 2, &(uint32_t){UINT32_MAX}));
    cr_assert_not(covered(&ranges, 1, text("f")));
    lock_enter_round(ranges.table, 0, 1);
    const struct range_request wide = {primary,
                                       {text("a"), ORDERED_BEFORE},
                                       {text("z"), ORDERED_AFTER},
                                       .row_mode = LOCK_EXCLUSIVE};
    cr_assert_eq(range_lock(ranges.table, &wide), STATUS_OK);
    cr_assert_eq(range_lock_rows(ranges.table, TABLE, text("f"), text("k"), 0), STATUS_OK);
    cr_assert(lock_retract(ranges.table, 0, 1, &(uint32_t){UINT32_MAX}));
    cr_assert(covered(&ranges, 1, text("f")) && covered(&ranges, 1, text("k")));
    cr_assert_not(barred(&ranges, 1, "e") || barred(&ranges, 1, "l"));
    ranges_close(&ranges);
}

/* ---- implicit locks (RANGE-LOCK-7) ---- */

static enum lock_outcome lock_row(struct ranges *ranges, uint32_t owner, uint64_t row,
                                  enum lock_mode mode) {
    const struct lock_request request = {{TABLE, row}, owner, mode, .deadline_us = 100};
    return lock_acquire(ranges->table, &request);
}

/* The rows 0 to 3 are final, and the round locks 4 to 7 and upgrades 0. */
Test(range_lock, any_lock_may_become_implicit_at_any_point_of_a_retraction) {
    for (uint32_t i = 0; i < 5 * 256; i++) {
        const uint32_t implicit_rows = i % 256;
        struct ranges ranges;
        ranges_open(&ranges, 8 << 20);
        for (uint32_t row = 0; row <= 8; row++) {
            lock_enter_round(ranges.table, 0, row >= 4);
            cr_assert_eq(lock_row(&ranges, 0, row % 8, row == 0 ? LOCK_SHARED : LOCK_EXCLUSIVE),
                         LOCK_GRANTED);
        }
        cr_assert(i < 256 || !lock_retract(ranges.table, 0, 1, &(uint32_t){i / 256}));
        cr_assert(lock_allow_implicit(ranges.table, TABLE, 0));
        for (uint32_t row = 0; row < 8; row++)
            if (implicit_rows >> row & 1)
                lock_make_implicit(ranges.table, (struct lock_name){TABLE, row}, 0);
        cr_assert(lock_retract(ranges.table, 0, 1, &(uint32_t){UINT32_MAX}));
        for (uint32_t row = 0; row < 8; row++) {
            const enum lock_mode before = row == 0 ? LOCK_SHARED : LOCK_EXCLUSIVE;
            cr_assert_eq(lock_held(ranges.table, (struct lock_name){TABLE, row}, 0),
                         row >= 4 || implicit_rows >> row & 1 ? LOCK_NONE : before, "%u", i);
        }
        cr_assert_eq(lock_held(ranges.table, range_gate_of(ranges.table, 0), 0), LOCK_EXCLUSIVE);
        cr_assert(range_is_any(ranges.table, TABLE));
        release(&ranges, 0);
        cr_assert_not(range_is_any(ranges.table, TABLE));
        ranges_close(&ranges);
    }
}

Test(range_lock, an_awaited_lock_stays_and_implicit_ones_weigh_in_a_deadlock) {
    struct ranges ranges;
    ranges_open(&ranges, 8 << 20);
    for (uint32_t row = 0; row <= 1000; row++)
        cr_assert_eq(lock_row(&ranges, row == 0, row, LOCK_EXCLUSIVE), LOCK_GRANTED);
    cr_assert_eq(lock_row(&ranges, 1, 1, LOCK_SHARED), LOCK_QUEUED);
    cr_assert_eq(lock_row(&ranges, 0, 0, LOCK_SHARED), LOCK_QUEUED);
    cr_assert(lock_allow_implicit(ranges.table, TABLE, 0));
    for (uint32_t row = 1; row <= 1000; row++)
        lock_make_implicit(ranges.table, (struct lock_name){TABLE, row}, 0);
    cr_assert_eq(lock_count(ranges.table), 3, "the two awaited rows and the gate");
    cr_assert_eq(lock_find_victim(ranges.table, 0), 1);
    ranges_close(&ranges);
}
