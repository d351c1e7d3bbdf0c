/* test_files.c: tests sorted files, merges, the block cache and cursors, without a tree. */
#include <criterion/criterion.h>

#include "base/random.h"
#include "row/format/stub.h"
#include "tests/unit/storage/lsm/file_world.h"
#include "tests/unit/storage/test_table.h"

static void merge(struct file_world *world, uint32_t run_count) {
    cr_assert_eq(world_merge(world, run_count), STATUS_OK);
}

static struct lsm_key key_of(struct file_world *world, uint64_t space, uint32_t id) {
    uint8_t *bytes = arena_alloc(&world->arena, 4);
    store_be32(bytes, id);
    return (struct lsm_key){space, {bytes, 4}, 4};
}

static struct lsm_version row_version(uint64_t timestamp, struct slice value) {
    return (struct lsm_version){.timestamp = timestamp, .position = timestamp, .value = value};
}

/* Appends rows of 100 bytes with the ids first, first + stride, and so on. */
static void fill(struct file_world *world, uint64_t space, uint32_t first, uint32_t stride,
                 uint32_t count) {
    static const uint8_t value[100];
    for (uint32_t i = 0; i < count; i++)
        world_append(world, key_of(world, space, first + i * stride),
                     row_version(5, slice_of(value, sizeof value)));
}

static enum status get(struct file_world *world, uint64_t space, uint32_t id) {
    struct lsm_history history;
    return world_get(world, key_of(world, space, id), UINT64_MAX, &history);
}

/* ---- a model that knows the version of every key at every snapshot ---- */

/* The keys are all strings of up to four bytes from an alphabet of three, in ascending order. */
enum { MODEL_KEYS = 121, MODEL_TIMES = 24, MODEL_PREFIX = 2 };

struct model {
    struct file_world *world;
    struct random random;
    struct slice keys[MODEL_KEYS];
    uint32_t width; /* Each byte of a key is repeated so many times. */
    /* The position of the visible row, or 0. A position determines the row's bytes. */
    uint64_t visible[WORLD_SPACES][MODEL_KEYS][MODEL_TIMES];
    uint64_t position, snapshots[2];
    uint8_t values[512];
};

static int compare_slices(const void *a, const void *b) {
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static void model_make_keys(struct model *model) {
    static const uint8_t alphabet[] = {0, 7, 255};
    for (uint32_t i = 0; i < MODEL_KEYS; i++) {
        struct buffer key = buffer_of(&model->world->arena);
        for (uint32_t rest = i; rest > 0; rest = (rest - 1) / 3)
            for (uint32_t k = 0; k < model->width; k++)
                buffer_append_byte(&key, alphabet[(rest - 1) % 3]);
        model->keys[i] = buffer_slice(&key);
    }
    qsort(model->keys, MODEL_KEYS, sizeof model->keys[0], compare_slices);
}

static uint32_t draw(struct model *model, uint32_t bound) {
    return (uint32_t)random_below(&model->random, bound);
}

static struct lsm_key model_key(const struct model *model, uint32_t space, uint32_t index) {
    const struct slice key = model->keys[index];
    return (struct lsm_key){space + 1, key, (uint16_t)MIN(key.size, MODEL_PREFIX * model->width)};
}

static struct slice model_value(const struct model *model, uint64_t position) {
    return slice_of(model->values + position % 200, position % 23 == 0 ? 300 : position % 11);
}

static void model_append(struct model *model) {
    const uint32_t space = draw(model, WORLD_SPACES),
                   index = draw(model, 1 + draw(model, MODEL_KEYS));
    struct lsm_version version = {.timestamp = 1 + draw(model, MODEL_TIMES - 1),
                                  .position = ++model->position};
    version.is_tombstone = draw(model, 3) == 0;
    if (!version.is_tombstone) version.value = model_value(model, version.position);
    world_append(model->world, model_key(model, space, index), version);
    for (uint64_t time = version.timestamp; time < MODEL_TIMES; time++)
        model->visible[space][index][time] = version.is_tombstone ? 0 : version.position;
}

static void model_compare(const struct model *model, const uint64_t *visible,
                          const struct lsm_history *history, uint64_t oldest) {
    const struct lsm_version *versions = history->versions;
    for (uint32_t i = 1; i < history->version_count; i++) {
        CHECK(versions[i].timestamp < versions[i - 1].timestamp);
        CHECK(versions[i - 1].timestamp > oldest);
    }
    for (uint64_t time = oldest; time < MODEL_TIMES; time++) {
        if (time < model->world->merge.horizon.complete_below && time != model->snapshots[0] &&
            time != model->snapshots[1])
            continue;
        uint32_t i = 0;
        while (i < history->version_count && versions[i].timestamp > time) i++;
        const bool has_row = i < history->version_count && !versions[i].is_tombstone;
        CHECK(visible[time] == (has_row ? versions[i].position : 0));
        if (has_row) CHECK(slice_equal(versions[i].value, model_value(model, visible[time])));
    }
}

static void model_get(struct model *model) {
    const uint32_t space = draw(model, WORLD_SPACES), index = draw(model, MODEL_KEYS);
    const uint64_t oldest = draw(model, MODEL_TIMES);
    struct lsm_history history = {0};
    const enum status status =
        world_get(model->world, model_key(model, space, index), oldest, &history);
    CHECK(status == STATUS_OK || status == STATUS_NOT_FOUND);
    model_compare(model, model->visible[space][index], &history, oldest);
}

static bool is_after(struct slice key, struct lsm_bound bound) {
    if (bound.side == LSM_AFTER_PREFIX && slice_has_prefix(key, bound.key)) return false;
    return slice_compare(key, bound.key) >= (bound.side == LSM_BEFORE ? 0 : 1);
}

static struct lsm_range model_range(struct model *model) {
    struct lsm_range range = {.space = 1 + draw(model, WORLD_SPACES),
                              .upper.side = LSM_AFTER_PREFIX};
    range.is_backward = draw(model, 2) == 0;
    range.is_long = draw(model, 2) == 0;
    const struct slice one = model->keys[draw(model, MODEL_KEYS)],
                       other = model->keys[draw(model, MODEL_KEYS)];
    if (draw(model, 2) == 0 && one.size >= MODEL_PREFIX * model->width)
        range.prefix = range.lower.key = range.upper.key =
            slice_part(one, 0, MODEL_PREFIX * model->width);
    else if (draw(model, 2) == 0)
        range.upper = (struct lsm_bound){other, draw(model, 3)};
    if (draw(model, 2) == 0) range.lower = (struct lsm_bound){one, draw(model, 3)};
    return range;
}

static void model_scan(struct model *model) {
    const struct lsm_range range = model_range(model);
    struct world_scan scan = {.range = range};
    struct lsm_history history, none = {0};
    enum status status = world_scan_next(model->world, &scan, &history);
    for (uint32_t i = 0; i < MODEL_KEYS; i++) {
        const uint32_t index = range.is_backward ? MODEL_KEYS - 1 - i : i;
        const struct slice key = model->keys[index];
        if (!is_after(key, range.lower) || is_after(key, range.upper)) continue;
        const bool is_found = status == STATUS_OK && slice_equal(history.key.bytes, key);
        model_compare(model, model->visible[range.space - 1][index], is_found ? &history : &none,
                      0);
        if (!is_found) continue;
        CHECK(history.key.prefix_size == model_key(model, 0, index).prefix_size);
        status = world_scan_next(model->world, &scan, &history);
    }
    CHECK(status == STATUS_END);
}

Test(files, cursors_agree_with_a_model_after_random_merges) {
    static struct model model;
    for (uint32_t seed = 0; seed < 30; seed++) {
        struct file_world *world = world_open(64u << seed % 5, seed % 3 * 30000);
        model = (struct model){.world = world, .width = seed % 2 == 0 ? 1 : 9};
        random_open(&model.random, seed);
        random_bytes(&model.random, model.values, sizeof model.values);
        model_make_keys(&model);
        model.snapshots[0] = draw(&model, 8);
        model.snapshots[1] = 8 + draw(&model, 8);
        world->merge.file_bytes = 100u << draw(&model, 8);
        world->merge.large_space_bytes = world->merge.file_bytes / 2;
        world->merge.overlap_bytes_max = draw(&model, 2) * 2000;
        for (uint64_t round = 0; round < 12; round++) {
            for (uint32_t i = draw(&model, 2u << draw(&model, 11)); i > 0; i--)
                model_append(&model);
            world->merge.horizon = (struct lsm_horizon){2 * round, model.snapshots, 2, {0}};
            merge(world, draw(&model, 1 + draw(&model, world->view.run_count + 1)));
            for (uint32_t i = 0; i < 40; i++) model_get(&model);
            for (uint32_t i = 0; i < 10; i++) model_scan(&model);
        }
        for (uint64_t number = 1; number < world->merge.first_number; number++)
            cr_assert_eq(world_verify(world, number), STATUS_OK);
        world_close(world);
    }
}

/* ---- merges ---- */

Test(files, a_merge_keeps_only_what_a_snapshot_or_an_older_file_needs) {
    struct file_world *world = world_open(64, 0);
    const struct lsm_key key = key_of(world, 1, 1);
    for (uint64_t time = 1; time <= 1000; time++)
        world_append(world, key, row_version(time, SLICE_LITERAL("row")));
    fill(world, WORLD_SPACES + 1, 0, 1, 10); /* This key space is dropped. */
    world->merge.file_bytes = 1;
    merge(world, 0);
    cr_assert_eq(world->runs[0].count, 1);
    struct lsm_history history;
    cr_assert_eq(world_get(world, key, 0, &history), STATUS_OK);
    cr_assert_eq(history.version_count, 1000);

    const uint64_t snapshot = 17;
    world->merge.horizon = (struct lsm_horizon){999, &snapshot, 1, {0}};
    merge(world, 1);
    const struct sorted_file *file = world->runs[0].files[0];
    cr_assert(file->entry_count == 3 && file->key_count == 1);
    cr_assert(file->timestamp_min == 17 && file->timestamp_max == 1000);

    world->merge.horizon = (struct lsm_horizon){.complete_below = 2000};
    for (uint32_t id = 0; id < 3; id++)
        world_append(world, key_of(world, 1, id),
                     (struct lsm_version){.timestamp = 1001, .is_tombstone = true});
    merge(world, 0);
    cr_assert(world->runs[0].count == 1 && world->runs[0].files[0]->tombstone_count == 1);
    merge(world, 2);
    cr_assert_eq(world->runs[0].count, 0);
    world_close(world);
}

Test(files, a_large_key_space_gets_its_own_file) {
    struct file_world *world = world_open(1024, 0);
    struct merge_space spaces[100] = {0};
    for (uint32_t i = 0; i < 100; i++) {
        spaces[i].space = i + 1;
        fill(world, i + 1, 0, 1, i + 1 == 60 ? 500 : 2);
    }
    world->merge.spaces = spaces;
    world->merge.space_count = 100;
    world->merge.large_space_bytes = 10000;
    for (uint32_t round = 0; round < 2; round++) {
        merge(world, round);
        struct sorted_file *const *files = world->runs[0].files;
        cr_assert_eq(world->runs[0].count, 3);
        cr_assert_eq(sorted_file_space(files[1], 60).plain_bytes, files[1]->plain_bytes);
        cr_assert_eq(sorted_file_space(files[0], 60).plain_bytes, 0);
        for (uint64_t space = 1; space < 60; space++)
            cr_assert_eq(sorted_file_space(files[0], space).plain_bytes / 100, 2);
    }
    world_close(world);
}

Test(files, the_longest_keys_and_rows_pass_through_an_empty_cache) {
    struct file_world *world = world_open(8192, 0);
    uint8_t *bytes = arena_alloc_zeroed(&world->arena, STUB_ROW_BYTES_MAX);
    struct lsm_key keys[40];
    for (uint16_t i = 0; i < 40; i++) {
        keys[i] = (struct lsm_key){1, slice_of(bytes, UINT16_MAX - i), UINT16_MAX - i};
        world_append(world, keys[i],
                     row_version(1, slice_of(bytes, i == 38 ? STUB_ROW_BYTES_MAX : i)));
    }
    merge(world, 0);
    for (uint32_t i = 0; i < 40; i++) {
        struct lsm_history history;
        cr_assert_eq(world_get(world, keys[i], 0, &history), STATUS_OK);
        cr_assert_eq(history.versions[0].value.size, i == 38 ? STUB_ROW_BYTES_MAX : i);
        if (i < 38) cr_assert_lt(block_cache_counters(world->view.cache)->used_bytes, MIB);
    }
    world_close(world);
}

Test(files, compression_resumes_after_incompressible_rows) {
    struct file_world *world = world_open(1024, 0);
    struct random random;
    random_open(&random, 1);
    for (uint32_t id = 0; id < 50; id++) {
        uint8_t noise[1000];
        random_bytes(&random, noise, sizeof noise);
        world_append(world, key_of(world, 1, id), row_version(1, slice_of(noise, sizeof noise)));
    }
    fill(world, 1, 50, 1, 5000);
    merge(world, 0);
    cr_assert_lt(world->files[1].size, world->files[1].plain_bytes / 3);
    world_close(world);
}

static void merge_as_table(struct file_world *world, const struct table_definition *table) {
    struct buffer definition = buffer_of(&world->arena);
    table_encode(table, &definition);
    world->spaces[0].definition = buffer_slice(&definition);
    merge(world, world->view.run_count);
}

Test(files, a_merge_records_the_expiry_and_removes_a_column_once_its_drop_is_final) {
    struct file_world *world = world_open(8192, 0);
    struct table_definition *old = test_definition(&world->arena, 1, INDEX_PUBLIC);
    struct column_definition columns[] = {old->columns[0], old->columns[1], old->columns[2]};
    columns[1].type.kind = COLUMN_TIMESTAMP;
    columns[0].type.collation = columns[1].type.collation = COLLATION_BINARY;
    old->columns = columns;
    old->database = SLICE_LITERAL("d");
    old->collation = COLLATION_BINARY;
    old->options |= TABLE_EXPIRES;
    old->expiry_column = 1;
    old->expiry_s = 2;
    static const uint8_t note[1000];
    const struct value values[] = {
        {.kind = VALUE_UINT, .u = 1},
        {.kind = VALUE_TIMESTAMP, .i = 5000000},
        {.kind = VALUE_STRING, .collation = COLLATION_BINARY, .size = sizeof note, .bytes = note}};
    struct buffer bytes = buffer_of(&world->arena), part = bytes, part_key = bytes;
    struct slice row;
    cr_assert_eq(row_encode(row_layout_of_table(old, &world->arena), values, &bytes, &row),
                 STATUS_OK);
    const struct lsm_key key = key_of(world, 1, 1);
    world_append(world, key, row_version(1, row));
    stub_part_key(&(struct stub){.tag = 1}, key.bytes, &(struct stub_part){.slot = 2}, &part_key);
    stub_part_encode(slice_of(note, sizeof note), &part);
    world_append(world, (struct lsm_key){1, buffer_slice(&part_key), 4},
                 row_version(1, buffer_slice(&part)));

    struct table_definition table = *old;
    table.column_count = 2;
    cr_assert_eq(table_inherit_slots(&table, old, (const int32_t[]){0, 1}, &world->arena),
                 STATUS_OK);
    struct table_slots slots = *table.slots;
    table.slots = &slots;
    slots.is_provisional = true;
    merge_as_table(world, &table);
    cr_assert_gt(world->runs[0].files[0]->plain_bytes, 2 * sizeof note);
    slots.is_provisional = false;
    merge_as_table(world, &table);
    const struct sorted_file *file = world->runs[0].files[0];
    cr_assert(file->entry_count == 1 && file->plain_bytes < 100);
    cr_assert(file->listed[0].expiry.slot_number == 2 && file->listed[0].expiry.value == 5000000);
    world_close(world);
}

/* ---- faults ---- */

Test(files, a_failed_merge_names_its_outputs_and_its_damaged_input) {
    struct file_world *world = world_open(256, 0);
    world->merge.file_bytes = 5000;
    fill(world, 1, 0, 1, 200);
    merge(world, 0);
    world->free_bytes = world->files[1].size;
    cr_assert_eq(world_merge(world, 1), STATUS_DISK_FULL);
    cr_assert_eq(merge_failure_of(buffer_slice(&world->result)).begun_count, 2);
    world->free_bytes = UINT64_MAX;
    world->contents[3].size--;
    cr_assert_eq(world_merge(world, 1), STATUS_DAMAGED);
    cr_assert_eq(merge_failure_of(buffer_slice(&world->result)).damaged_number, 3);
    world_close(world);
}

Test(files, verification_finds_any_wrong_byte_and_the_blocks_of_another_file) {
    struct file_world *world = world_open(64, 0);
    for (uint32_t space = 2; space <= 3; space++) {
        fill(world, space, 1, 1, 10);
        merge(world, 0);
    }
    for (size_t i = 0; i < world->contents[1].size; i++) {
        world->contents[1].data[i] ^= 16;
        cr_assert_eq(world_verify(world, 1), STATUS_DAMAGED);
        world->contents[1].data[i] ^= 16;
    }
    cr_assert_eq(world_verify(world, 1), STATUS_OK);
    world->contents[1] = world->contents[2];
    cr_assert_eq(world_verify(world, 1), STATUS_DAMAGED);
    cr_assert_neq(world->files[1].fingerprint, world->files[2].fingerprint);
    world_close(world);
}

Test(files, a_read_is_tried_twice_and_damage_affects_only_its_block) {
    struct file_world *world = world_open(256, MIB);
    fill(world, 1, 0, 1, 100);
    merge(world, 0);
    world->garbled_count = 1;
    cr_assert_eq(get(world, 1, 50), STATUS_OK);
    cr_assert_not(world->files[1].is_damaged);
    world->contents[1].data[0] ^= 1;
    cr_assert_eq(get(world, 1, 0), STATUS_DAMAGED);
    cr_assert(world->files[1].is_damaged);
    cr_assert_eq(get(world, 1, 5), STATUS_OK);
    world->contents[1].data[0] ^= 1;
    block_cache_end_step(world->view.cache, &world->reads);
    cr_assert_eq(get(world, 1, 0), STATUS_OK);
    world_close(world);
}

/* ---- the cache ---- */

Test(files, a_cold_key_costs_one_data_block_and_an_absent_key_almost_none) {
    enum { RUNS = 8, ROWS = 7000, LOOKUPS = 1000, STRIDE = RUNS + 1 };
    struct file_world *world = world_open(8192, 0);
    for (uint32_t run = 0; run < RUNS; run++) {
        fill(world, 1, run, STRIDE, ROWS);
        merge(world, 0);
    }
    const struct block_cache_counters *counters = block_cache_counters(world->view.cache);
    cr_assert_eq(get(world, 1, ROWS * STRIDE), STATUS_NOT_FOUND);
    cr_assert_eq(counters->miss_count, 0);
    for (uint32_t i = 0; i < LOOKUPS; i++)
        cr_assert_eq(get(world, 1, i * 101 % ROWS * STRIDE), STATUS_OK);
    const uint64_t cold_count = counters->data_miss_count;
    cr_assert(cold_count >= LOOKUPS && cold_count <= LOOKUPS * 11 / 10);
    for (uint32_t i = 0; i < LOOKUPS; i++)
        cr_assert_eq(get(world, 1, i * 101 % ROWS * STRIDE + RUNS), STATUS_NOT_FOUND);
    cr_assert_leq(counters->data_miss_count - cold_count, LOOKUPS / 10);
    world_close(world);
}

Test(files, a_long_scan_reads_large_pieces_and_spares_other_blocks) {
    enum { ROWS = 30000 };
    struct file_world *world = world_open(1024, MIB);
    fill(world, 1, 0, 1, ROWS);
    fill(world, 2, 0, 1, 100);
    merge(world, 0);
    cr_assert_eq(get(world, 2, 50), STATUS_OK);
    const struct block_cache_counters *counters = block_cache_counters(world->view.cache);
    for (int direction = 0; direction < 2; direction++) {
        struct world_scan scan = {.range = {.space = 1,
                                            .upper.side = LSM_AFTER_PREFIX,
                                            .is_backward = direction == 1,
                                            .is_long = true}};
        struct lsm_history history;
        uint32_t count = 0;
        while (world_scan_next(world, &scan, &history) == STATUS_OK) {
            if (++count % STEP_ROWS_MAX != 0) continue;
            block_cache_end_step(world->view.cache, &world->reads);
            scan.cursor = NULL;
        }
        cr_assert_eq(count, ROWS);
    }
    const uint64_t miss_count = counters->miss_count;
    cr_assert_lt(counters->read_count * 8, miss_count);
    cr_assert_leq(counters->read_bytes, 2 * world->files[1].size);
    cr_assert_leq(counters->used_bytes, MIB);
    cr_assert_eq(get(world, 2, 50), STATUS_OK);
    cr_assert_eq(counters->miss_count, miss_count);
    world_close(world);
}

/* Returns the ticket of one attempt to find a key, or 0 if it was cached. */
static uint64_t attempt(struct file_world *world, enum work_class work_class, uint32_t number) {
    const struct lsm_key key = key_of(world, 1, number);
    struct lsm_history history;
    block_cache_set_class(world->view.cache, work_class);
    if (lsm_view_get(&world->view, &key, 0, &world->arena, &history) == STATUS_OK) return 0;
    const uint64_t ticket = block_cache_ticket(world->view.cache);
    block_cache_end_step(world->view.cache, &world->reads);
    return ticket;
}

Test(files, short_work_waits_only_for_the_reads_that_it_needs) {
    enum { STRIDE = 4000, LONG_COUNT = 64 };
    struct file_world *world = world_open(128 * KIB, 64 * MIB);
    fill(world, 1, 0, 1, (LONG_COUNT + 1) * STRIDE);
    merge(world, 0);
    /* This leaves only data blocks to be read. */
    for (uint32_t i = 0; i <= LONG_COUNT; i++)
        cr_assert_eq(get(world, 1, i * STRIDE + STRIDE / 2), STATUS_OK);
    scheduler_note_client(&world->scheduler);
    uint64_t long_ticket = 0;
    for (uint32_t i = 0; i < LONG_COUNT; i++) long_ticket = attempt(world, WORK_LONG, i * STRIDE);
    cr_assert_lt(world->reads.count, LONG_COUNT);
    /* The first block is new, the second has a queued read, and the third a running one. */
    const uint32_t keys[] = {LONG_COUNT * STRIDE, (LONG_COUNT - 1) * STRIDE, STRIDE};
    for (uint32_t i = 0; i < ARRAY_COUNT(keys); i++) {
        const uint64_t ticket = attempt(world, WORK_SHORT, keys[i]);
        const uint32_t read = i < 2 ? world->reads.count - 1 : 1;
        cr_assert_eq(world->reads.list[read].disk_op.task->queue,
                     i < 2 ? TASK_READ : TASK_LONG_READ);
        cr_assert_not(block_cache_is_served(world->view.cache, ticket));
        world_step(world, read);
        cr_assert(block_cache_is_served(world->view.cache, ticket));
        cr_assert_eq(attempt(world, WORK_SHORT, keys[i]), 0);
    }
    while (!block_cache_is_served(world->view.cache, long_ticket)) world_step(world, 0);
    for (uint32_t i = 0; i < LONG_COUNT; i++)
        cr_assert_eq(attempt(world, WORK_LONG, i * STRIDE), 0);
    world_close(world);
}

/* Looks up four keys in one attempt. Returns its ticket, or 0 if all were cached. */
static uint64_t client_attempt(struct file_world *world, uint32_t client) {
    const struct arena_mark mark = arena_mark(&world->arena);
    bool has_missed = false;
    block_cache_set_class(world->view.cache, client % 3 == 0 ? WORK_LONG : WORK_SHORT);
    for (uint32_t i = 0; i < 4; i++) {
        const struct lsm_key key = key_of(world, 1, client * 40 + i * 10);
        struct lsm_history history;
        has_missed |= lsm_view_get(&world->view, &key, 0, &world->arena, &history) != STATUS_OK;
    }
    arena_release(&world->arena, &mark);
    return has_missed ? block_cache_ticket(world->view.cache) : 0;
}

Test(files, many_clients_finish_within_the_budget_however_small_it_is) {
    enum { CLIENTS = 150 };
    for (uint64_t budget = 0; budget < MIB; budget = budget * 10 + 2000) {
        struct file_world *world = world_open(1024, budget);
        fill(world, 1, 0, 1, CLIENTS * 40);
        merge(world, 0);
        uint64_t tickets[CLIENTS];
        for (uint32_t i = 0; i < CLIENTS; i++) tickets[i] = client_attempt(world, i);
        for (uint64_t step = 0, left = CLIENTS; left > 0; step++) {
            cr_assert_lt(step, CLIENTS * 6);
            world_step(world, step * 7919);
            for (uint32_t i = 0; i < CLIENTS; i++) {
                if (tickets[i] == 0 || !block_cache_is_served(world->view.cache, tickets[i]))
                    continue;
                tickets[i] = client_attempt(world, i);
                left -= tickets[i] == 0;
            }
            cr_assert_lt(block_cache_counters(world->view.cache)->used_bytes, budget + 32 * KIB);
        }
        world_close(world);
    }
}
