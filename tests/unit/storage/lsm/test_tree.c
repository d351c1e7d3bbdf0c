/* test_tree.c: tests LSM trees against a model, and measures what they write and keep on disk. Run
 * it with --verbose to see the figures. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "storage/lsm/estimate.h"
#include "storage/lsm/private.h"
#include "storage/lsm/view.h"
#include "tests/unit/base/cpu_limit.h"
#include "tests/unit/storage/lsm/tree_world.h"

#define SECOND_US    ((uint64_t)1000000)
#define BUFFER_BYTES ((uint64_t)64 * KIB)
#define ROW_BYTES    475
#define BUFFER_ROWS  128

static void commit(struct tree_world *world, uint64_t space, uint32_t key, uint32_t size) {
    tree_world_put(world, space, key, size);
    tree_world_run(world, 1000);
}

static void settle(struct tree_world *world) {
    lsm_want_flush(world->tree);
    tree_world_run(world, 5 * SECOND_US);
}

static uint64_t load(struct tree_world *world, uint32_t row_count) {
    uint64_t space = lsm_space_create(world->tree);
    for (uint32_t key = 0; key < row_count; key++) commit(world, space, key, ROW_BYTES);
    settle(world);
    return space;
}

static uint32_t draw(struct tree_world *world, uint32_t end) {
    return (uint32_t)random_below(&world->random, end);
}

static double ratio(const char *name, uint64_t bytes, uint64_t base_bytes) {
    cr_log_info("%s: %.2f", name, (double)bytes / (double)base_bytes);
    return (double)bytes / (double)base_bytes;
}

/* ---- the model ---- */

enum { SPACES = 4, KEYS = 300 };
struct model {
    uint64_t spaces[SPACES];
    uint64_t newest[SPACES][KEYS], seen[SPACES][KEYS]; /* A row's timestamp, or 0. */
    uint64_t snapshot;
};
struct run {
    struct tree_world *world;
    struct model model, captured, durable;
    struct lsm_manifest *capture, *checkpoint;
};

static uint64_t visible_at(const struct lsm_history *history, uint64_t snapshot) {
    for (uint32_t i = 0; i < history->version_count; i++)
        if (history->versions[i].timestamp <= snapshot)
            return history->versions[i].is_tombstone ? 0 : history->versions[i].timestamp;
    return 0;
}

static void model_compare(struct tree_world *world, const struct model *model) {
    for (uint32_t s = 0; s < SPACES; s++) {
        uint64_t newest[KEYS] = {0}, seen[KEYS] = {0};
        struct lsm_histories histories;
        cr_assert_eq(lsm_inspect_space(world->tree, model->spaces[s], &world->disk,
                                       &world->step_arena, &histories),
                     STATUS_OK);
        for (uint32_t i = 0; i < histories.count; i++) {
            uint32_t key = load_be32(histories.list[i].key.bytes.data);
            newest[key] = visible_at(&histories.list[i], UINT64_MAX);
            seen[key] = visible_at(&histories.list[i], model->snapshot);
        }
        cr_assert_arr_eq(newest, model->newest[s], sizeof newest);
        if (model->snapshot != 0) cr_assert_arr_eq(seen, model->seen[s], sizeof seen);
    }
}

static void model_write(struct tree_world *world, struct model *model) {
    uint32_t s = draw(world, SPACES), key = draw(world, KEYS), stride = draw(world, 2) * 36 + 1;
    uint32_t size = draw(world, 3) == 0 ? 0 : 1 + draw(world, draw(world, 20) == 0 ? 700 : 40);
    for (uint32_t count = draw(world, 30); count > 0; count--, key = (key + stride) % KEYS) {
        tree_world_put(world, model->spaces[s], key, size);
        model->newest[s][key] = size == 0 ? 0 : world->timestamp;
    }
}

static void run_act(struct run *run) {
    struct tree_world *world = run->world;
    struct model *model = &run->model;
    uint32_t action = draw(world, 200), s = draw(world, SPACES);
    if (action < 1) {
        lsm_space_drop(world->tree, model->spaces[s]);
        model->spaces[s] = lsm_space_create(world->tree);
        memset(model->newest[s], 0, sizeof model->newest[s]);
        memset(model->seen[s], 0, sizeof model->seen[s]);
    } else if (action < 3) {
        run->checkpoint = tree_world_restart(world, run->checkpoint, run->durable.spaces, SPACES);
        run->capture = NULL;
        *model = run->durable;
        world->snapshot = model->snapshot;
        model_compare(world, model);
    } else if (action < 7) {
        world->snapshot = model->snapshot = draw(world, 2) * world->timestamp;
        memcpy(model->seen, model->newest, sizeof model->seen);
    } else if (action < 9) {
        lsm_space_want_compaction(world->tree, model->spaces[s]);
    } else if (action < 13) {
        world->disk_bytes_max = s == 0 ? world->disk_bytes + draw(world, 2000) : UINT64_MAX;
        world->holds_compactions = s == 1;
        lsm_set_disk_room(
            world->lsm, (struct lsm_disk_room){.free_bytes = s % 2 * GIB, .is_tight = s % 2 == 0});
    } else if (action < 21 && run->capture == NULL) {
        run->capture = lsm_manifest_capture(world->tree);
        run->captured = *model;
    } else if (action < 70 && lsm_pressure(world->lsm) != LSM_STALLED) {
        model_write(world, model);
    } else {
        for (uint32_t i = 0; i <= s; i++) tree_world_complete(world);
    }
}

Test(tree, random_histories_with_crashes_agree_with_the_model) {
    const char *seeds = getenv("TESSERA_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds == NULL ? 8 : strtoull(seeds, NULL, 10)); seed++) {
        struct tree_world *world = tree_world_open(seed, 2 * KIB << seed % 3);
        struct run run = {.world = world};
        for (uint32_t s = 0; s < SPACES; s++) run.model.spaces[s] = lsm_space_create(world->tree);
        run.checkpoint = lsm_manifest_capture(world->tree);
        run.durable = run.model;
        for (uint32_t i = 0; i < 2000; i++) {
            run_act(&run);
            world->now_us += draw(world, 100000);
            tree_world_step(world);
            if (i % 100 == 0) model_compare(world, &run.model);
            if (run.capture == NULL || !lsm_manifest_is_complete(run.capture)) continue;
            lsm_manifest_release(run.checkpoint);
            run.checkpoint = run.capture;
            run.durable = run.captured;
            run.capture = NULL;
        }
        world->disk_bytes_max = UINT64_MAX;
        world->holds_compactions = false;
        lsm_manifest_release(run.checkpoint);
        if (run.capture != NULL) lsm_manifest_release(run.capture);
        tree_world_run(world, 60 * SECOND_US);
        uint64_t written_bytes = world->written_bytes;
        tree_world_run(world, 20 * SECOND_US);
        cr_assert_eq(world->written_bytes, written_bytes, "seed %lu keeps compacting", seed);
        cr_assert_eq(world->disk_bytes, lsm_disk_usage(world->lsm).live_bytes);
        model_compare(world, &run.model);
        tree_world_close(world);
    }
}

Test(tree, a_manifest_keeps_the_tombstones_of_a_table_that_is_dropped_before_its_flush) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 1);
    tree_world_put(world, space, 0, 0);
    struct lsm_manifest *manifest = lsm_manifest_capture(world->tree);
    tree_world_put(world, lsm_space_create(world->tree), 0, 1);
    lsm_space_drop(world->tree, space);
    world->disk_bytes_max = 0;
    tree_world_run(world, SECOND_US);
    cr_assert_not(lsm_manifest_is_complete(manifest));
    world->disk_bytes_max = UINT64_MAX;
    settle(world);
    tree_world_restart(world, manifest, &space, 1);
    model_compare(world, &(struct model){.spaces = {space, space + 1, space, space}});
    tree_world_close(world);
}

/* ---- written bytes ---- */

Test(tree, ascending_rows_are_written_once_beside_an_index_and_a_hot_table) {
    struct tree_world *world = tree_world_open(1, 4 * BUFFER_BYTES);
    uint64_t hot = load(world, 0), table = load(world, 0), index = load(world, 0);
    for (uint32_t key = 0; key < 200 * BUFFER_ROWS; key++) {
        tree_world_put(world, hot, draw(world, 10), 8);
        tree_world_put(world, index, draw(world, UINT32_MAX), 4);
        commit(world, table, key, ROW_BYTES);
    }
    settle(world);
    cr_assert_lt(ratio("ascending", world->written_bytes, world->changed_bytes), 1.3);
    tree_world_close(world);
}

static void update_uniformly(uint32_t buffer_count, uint32_t round_count, double written_max) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint32_t row_count = buffer_count * BUFFER_ROWS;
    uint64_t space = load(world, row_count), fresh_bytes = world->disk_bytes, peak_bytes = 0;
    for (uint32_t i = 0; i < round_count * row_count; i++) {
        if (i == row_count / 2) world->written_bytes = world->changed_bytes = 0;
        commit(world, space, draw(world, row_count), ROW_BYTES);
        peak_bytes = MAX(peak_bytes, world->disk_bytes);
    }
    cr_log_info("%u buffers in %lu files", buffer_count, world->files.count);
    cr_expect_lt(ratio("written", world->written_bytes, world->changed_bytes), written_max);
    cr_expect_lt(ratio("disk space", peak_bytes, fresh_bytes), 1.5);
    cr_expect_leq(world->task_bytes_max, 26 * BUFFER_BYTES);
    tree_world_close(world);
}

Test(tree, uniform_updates_write_each_byte_at_most_five_times) { update_uniformly(16, 6, 5); }
Test(tree, uniform_updates_of_large_data_write_each_byte_at_most_14_times) {
    update_uniformly(320, 1, 14);
}

Test(tree, frequent_flushes_leave_no_pile_of_small_files) {
    struct tree_world *world = tree_world_open(1, 16 * BUFFER_BYTES);
    uint64_t space = load(world, 0);
    for (uint32_t key = 0; key < 500; key++) {
        tree_world_put(world, space, key, 20);
        lsm_want_flush(world->tree);
        tree_world_run(world, SECOND_US / 10);
        cr_assert_leq(world->files.count, 8);
    }
    tree_world_close(world);
}

Test(tree, files_grow_with_the_data) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    load(world, 1000 * BUFFER_ROWS); /* Files of a fixed size would be 8,000. */
    tree_world_run(world, 20 * SECOND_US);
    cr_expect_lt(world->files.count, 1500);
    cr_expect_lt(ratio("written", world->written_bytes, world->changed_bytes), 2);
    tree_world_close(world);
}

/* ---- disk space ---- */

Test(tree, a_drop_frees_its_files_even_on_a_full_disk) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 20 * BUFFER_ROWS);
    world->disk_bytes_max = 0;
    while (lsm_pressure(world->lsm) != LSM_STALLED) commit(world, space, draw(world, 999), 400);
    tree_world_run(world, 100 * SECOND_US);
    cr_assert_lt(lsm_counters(world->lsm)->disk_full_count, 20);
    lsm_space_drop(world->tree, space);
    tree_world_run(world, SECOND_US);
    cr_assert_eq(world->files.count, 0);
    cr_assert_eq(lsm_pressure(world->lsm), LSM_RELAXED);
    tree_world_close(world);
}

Test(tree, an_idle_tree_frees_deleted_rows_once_their_snapshot_ends) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 40 * BUFFER_ROWS), fresh_bytes = world->disk_bytes;
    world->snapshot = world->timestamp;
    for (uint32_t digit = 1; digit < 10; digit++)
        for (uint32_t key = digit; key < 40 * BUFFER_ROWS; key += 10) commit(world, space, key, 0);
    tree_world_run(world, 60 * SECOND_US);
    cr_assert_geq(world->disk_bytes, fresh_bytes);
    world->snapshot = 0;
    tree_world_run(world, 2 * SECOND_US);
    cr_assert_lt(ratio("after deleting 90%", world->disk_bytes, fresh_bytes), 0.13);
    tree_world_close(world);
}

Test(tree, a_delete_frees_space_within_the_room_of_one_small_compaction) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 60 * BUFFER_ROWS), fresh_bytes = world->disk_bytes;
    world->disk_bytes_max = fresh_bytes + lsm_disk_usage(world->lsm).compaction_bytes;
    lsm_set_disk_room(world->lsm, (struct lsm_disk_room){.is_tight = true});
    for (uint32_t key = 0; key < 60 * BUFFER_ROWS; key += 10) tree_world_put(world, space, key, 0);
    tree_world_run(world, 5 * SECOND_US);
    cr_assert_lt(ratio("after deleting 10%", world->disk_bytes, fresh_bytes), 0.92);
    tree_world_close(world);
}

/* ---- pressure, damage and size ---- */

Test(tree, pressure_rises_gradually_while_compactions_lag) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 1000);
    world->holds_compactions = true;
    for (uint8_t percent = 0; percent < 100; percent = lsm_backlog_percent(world->lsm)) {
        commit(world, space, draw(world, 1000), ROW_BYTES);
        CHECK(lsm_backlog_percent(world->lsm) <= percent + 10);
    }
    cr_assert_eq(lsm_pressure(world->lsm), LSM_STALLED);
    world->holds_compactions = false;
    tree_world_run(world, 0);
    cr_assert_eq(lsm_pressure(world->lsm), LSM_RELAXED);
    tree_world_close(world);
}

Test(tree, a_running_compaction_gets_more_urgent_as_its_backlog_grows) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    const uint64_t space = load(world, 4000);
    world->holds_compactions = true;
    while (world->lsm->compaction == NULL) commit(world, space, draw(world, 4000), ROW_BYTES);
    const struct disk_task *task = &world->lsm->compaction->merge.task;
    cr_assert_eq(task->urgency, TASK_DEFERRABLE);
    while (world->lsm->backlog_runs < 2 * RUNS_DUE)
        commit(world, space, draw(world, 4000), ROW_BYTES);
    cr_assert_eq(task->urgency, TASK_NEEDED);
    while (world->lsm->backlog_runs < RUNS_PRESSED)
        commit(world, space, draw(world, 4000), ROW_BYTES);
    cr_assert_eq(task->urgency, TASK_URGENT);
    world->holds_compactions = false;
    tree_world_close(world);
}

Test(tree, bulk_work_gets_turns_during_a_lasting_backlog) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    const uint64_t space = load(world, 1000);
    uint32_t counts[LSM_STALLED + 1] = {0};
    world->holds_compactions = true;
    while (counts[LSM_STALLED] == 0) {
        commit(world, space, draw(world, 1000), ROW_BYTES);
        counts[lsm_pressure(world->lsm)]++;
    }
    cr_assert_gt(6 * counts[LSM_SHARED], counts[LSM_PRESSED]);
    cr_assert_lt(counts[LSM_SHARED], counts[LSM_PRESSED]);
    world->holds_compactions = false;
    tree_world_run(world, 0);
    tree_world_close(world);
}

Test(tree, an_unmeasured_disk_gets_only_the_compactions_that_writers_need) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    const uint64_t space = load(world, 1000), count = lsm_counters(world->lsm)->compaction_count;
    lsm_set_disk_room(world->lsm, (struct lsm_disk_room){.is_unknown = true});
    for (uint32_t i = 0; i < 30 * BUFFER_ROWS; i++) {
        commit(world, space, draw(world, 1000), ROW_BYTES);
        CHECK(i > 10 * BUFFER_ROWS || lsm_counters(world->lsm)->compaction_count == count);
        CHECK(lsm_pressure(world->lsm) == LSM_RELAXED);
    }
    tree_world_close(world);
}

static uint64_t damage_run(struct tree_world *world, uint32_t index) {
    const struct sorted_run run = lsm_tree_view(world->tree).runs[index];
    uint64_t number = run.files[run.count / 2]->number;
    ((struct memory_file *)map_find(&world->files, number))->bytes[9] ^= 1;
    return number;
}

Test(tree, damaged_files_are_found_and_stop_no_writer) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 1000), number = damage_run(world, 0);
    uint64_t fresh_bytes = world->disk_bytes;
    tree_world_run(world, 1000 * SECOND_US);
    cr_assert_eq(lsm_damaged_file(world->lsm), number);
    for (uint32_t i = 0; i < 50 * BUFFER_ROWS; i++) {
        commit(world, space, draw(world, 1000), ROW_BYTES);
        if (i == BUFFER_ROWS * 3 / 2) damage_run(world, 0); /* This one is in level 0. */
        CHECK(lsm_pressure(world->lsm) == LSM_RELAXED);
    }
    settle(world);
    cr_assert_lt(ratio("with damage", world->disk_bytes, fresh_bytes), 2);
    world->step_count = 0;
    tree_world_run(world, 100 * SECOND_US);
    cr_assert_lt(world->step_count, 200);
    lsm_space_drop(world->tree, space);
    settle(world);
    cr_assert_eq(lsm_damaged_file(world->lsm), 0);
    tree_world_close(world);
}

Test(tree, many_trees_share_two_buffers_and_close_during_their_tasks) {
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    struct lsm_tree *trees[SHARDS_MAX], *first = world->tree;
    for (uint32_t i = 0; i < SHARDS_MAX; i++)
        lsm_space_create(trees[i] = tree_world_add_tree(world));
    for (uint32_t i = 0; i < 20000; i++) {
        uint32_t shard = draw(world, 1 + draw(world, SHARDS_MAX));
        world->tree = trees[shard];
        tree_world_put(world, 1, draw(world, 500), 50);
        tree_world_step(world);
        while (lsm_pressure(world->lsm) == LSM_STALLED)
            if (!tree_world_complete(world)) tree_world_step(world);
        CHECK(lsm_disk_usage(world->lsm).buffered_bytes < 2 * BUFFER_BYTES);
        if (i % 100 != 0) continue;
        lsm_tree_close(trees[shard]);
        lsm_space_create(trees[shard] = tree_world_add_tree(world));
    }
    for (uint32_t i = 0; i < SHARDS_MAX; i++) lsm_tree_close(trees[i]);
    world->tree = first;
    settle(world);
    cr_assert_eq(world->files.count, 0);
    cr_assert_eq(lsm_flushed(first).generation, 1);
    tree_world_close(world);
}

Test(tree, a_quarter_of_a_million_key_spaces_share_files_and_free_them) {
    enum { COUNT = 262144 };
    limit_cpu_seconds(20);
    struct tree_world *world = tree_world_open(1, 16 * BUFFER_BYTES);
    for (uint32_t i = 0; i < COUNT; i++) commit(world, lsm_space_create(world->tree), 0, 8);
    settle(world);
    uint64_t fresh_bytes = world->disk_bytes;
    cr_assert_lt(world->files.count, 100);
    for (uint32_t space = 1; space <= COUNT; space++)
        if (space % 10 != 0) lsm_space_drop(world->tree, space);
    settle(world);
    cr_assert_lt(world->disk_bytes, fresh_bytes / 8);
    tree_world_close(world);
}

/* The files exist only as descriptions, so the test ends before the first verification. */
Test(tree, a_tree_of_100000_files_is_restored_captured_and_dropped) {
    enum { COUNT = 100000 };
    limit_cpu_seconds(20);
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    uint64_t space = load(world, 8);
    struct sorted_file file = *lsm_tree_view(world->tree).runs[0].files[0];
    struct lsm_manifest *manifest = lsm_manifest_open(world->lsm);
    uint8_t key[12];
    store_be64(key, space);
    file.first_key = file.last_key = slice_of(key, sizeof key);
    for (uint32_t i = 0; i < COUNT; i++) {
        struct buffer description = buffer_of(&world->step_arena);
        store_be32(key + 8, i);
        buffer_append(&description, SLICE_LITERAL("\0\0"));
        sorted_file_encode(&file, &description);
        const struct lsm_manifest_file named = {1000 + i, file.size, file.fingerprint,
                                                buffer_slice(&description)};
        lsm_on_listed(world->lsm, &(struct disk_listed){{DISK_SORTED, named.number}, file.size}, 1);
        enum status status = lsm_manifest_add(manifest, &named);
        CHECK(status == STATUS_OK);
        arena_reset(&world->step_arena);
    }
    lsm_tree_close(world->tree);
    world->tree = tree_world_add_tree(world);
    lsm_space_restore(world->tree, space);
    cr_assert_eq(lsm_tree_restore(world->tree, manifest, space + 1), STATUS_OK);
    for (uint32_t i = 0; i < 8 * BUFFER_ROWS; i++) {
        tree_world_put(world, space, draw(world, COUNT), ROW_BYTES);
        tree_world_run(world, 0);
    }
    cr_assert_gt(lsm_manifest_file_count(lsm_manifest_capture(world->tree)), COUNT);
    lsm_space_drop(world->tree, space);
    tree_world_run(world, 4 * SECOND_US);
    cr_assert_eq(lsm_tree_view(world->tree).run_count, 0);
    tree_world_close(world);
}

Test(tree, a_few_tombstones_are_compacted_once_scans_have_wasted_as_much_work) {
    enum { STORED = 2000, DELETED = 20 };
    struct tree_world *world = tree_world_open(1, 4 * MIB);
    const uint64_t space = lsm_space_create(world->tree);
    for (uint32_t key = 0; key < STORED + DELETED; key++) {
        tree_world_put(world, space, key % STORED, key < STORED ? 50 : 0);
        if (key != STORED - 1 && key != STORED + DELETED - 1) continue;
        (void)lsm_want_flush(world->tree);
        tree_world_run(world, 1000000);
    }
    const struct lsm_key last = {.space = space, .bytes = SLICE_LITERAL("\0\0\0\x10")};
    for (uint32_t half = 0; half < 2; half++) {
        cr_assert_eq(lsm_space_size(world->tree, space).entry_count, STORED + DELETED);
        lsm_note_waste(world->tree, &last, LSM_WASTE_DELETED, STORED / 2, &world->world_arena);
        tree_world_run(world, 1000000);
    }
    cr_assert_eq(lsm_space_size(world->tree, space).entry_count, STORED - DELETED);
    tree_world_close(world);
}

/* Scans three keys, and returns the number of their versions, or 0 if it must wait. */
static uint32_t count_versions(struct tree_world *world, const struct lsm_range *range) {
    struct lsm_cursor *cursor = lsm_cursor_open(world->tree, range, &world->step_arena);
    struct lsm_history history;
    for (uint32_t i = 0, count = 0;; i++, count += history.version_count) {
        const enum status status = lsm_cursor_next(cursor, &history);
        if (status == STATUS_NOT_CACHED) return 0;
        cr_assert_eq(status, i < 3 ? STATUS_OK : STATUS_END);
        if (status == STATUS_END) return count;
        cr_assert_eq(load_be32(history.key.bytes.data), range->is_backward ? 2 - i : i);
    }
}

Test(tree, a_scan_skips_a_long_history_that_no_snapshot_sees) {
    struct tree_world *world = tree_world_open(1, MIB);
    world->holds_compactions = true;
    struct lsm_range range = {.space = lsm_space_create(world->tree),
                              .upper.side = LSM_AFTER_PREFIX};
    tree_world_put(world, range.space, 0, 8);
    for (uint32_t i = 0; i < 2000; i++) tree_world_put(world, range.space, 1 + i % 2, 8);
    const uint64_t newest = world->timestamp;
    world->timestamp = 1; /* The GC horizon lags during the flush. */
    settle(world);
    world->timestamp = newest;
    world->snapshot = newest - 20;
    for (uint32_t i = 0, count; i < 2; i++, range.is_backward = true) {
        while ((count = count_versions(world, &range)) == 0) tree_world_await_blocks(world);
        cr_assert_eq(count, 3 + 20);
    }
    tree_world_close(world);
}

Test(tree, the_sample_of_a_small_index_is_even_beside_others_in_its_blocks) {
    enum { ENTRIES = 200, PLACES = 20 };
    struct tree_world *world = tree_world_open(1, MIB);
    uint64_t spaces[3];
    for (uint32_t s = 0; s < 3; s++) spaces[s] = lsm_space_create(world->tree);
    for (uint32_t s = 0; s < 3; s++)
        for (uint32_t key = 0; key < ENTRIES * (s == 1 ? 1 : 5); key++)
            tree_world_put(world, spaces[s], key, s == 1 ? 100 : 10);
    settle(world);
    for (uint32_t i = 0; i < PLACES; i++) {
        struct lsm_history history;
        enum status status;
        while ((status = lsm_sample(world->tree, spaces[1], (i + 0.01) / PLACES, &world->step_arena,
                                    &history)) == STATUS_NOT_CACHED)
            tree_world_await_blocks(world);
        cr_assert_eq(status, STATUS_OK);
        cr_assert_eq(load_be32(history.key.bytes.data), i * ENTRIES / PLACES);
    }
    tree_world_close(world);
}

/* ---- the history ---- */

static void point_take(struct tree_world *world) {
    world->points[world->point_count++] = world->timestamp;
}

static struct lsm_histories histories_of(struct tree_world *world, uint64_t space) {
    struct lsm_histories histories;
    cr_assert_eq(
        lsm_inspect_space(world->tree, space, &world->disk, &world->world_arena, &histories),
        STATUS_OK);
    return histories;
}

Test(tree, a_row_keeps_exactly_the_versions_of_its_restore_points) {
    struct tree_world *world = tree_world_open(1, MIB);
    const uint64_t space = lsm_space_create(world->tree);
    for (uint32_t i = 1; i <= 40; i++) {
        tree_world_put(world, space, 0, i < 40 ? 8 : 0);
        if (i % 10 == 5) point_take(world);
    }
    settle(world);
    const uint64_t kept[] = {40, 35, 25, 15, 5};
    struct lsm_histories histories = histories_of(world, space);
    cr_assert_eq(histories.list[0].version_count, ARRAY_COUNT(kept));
    for (size_t i = 0; i < ARRAY_COUNT(kept); i++)
        cr_assert_eq(histories.list[0].versions[i].timestamp, kept[i]);
    world->point_count = 0;
    lsm_on_points_removed(world->lsm);
    settle(world);
    cr_assert_eq(world->disk_bytes, 0);
    tree_world_close(world);
}

/* Returns how many keys a scan passes up to its first live one, and puts that into *key_out. */
static uint32_t scan_first(struct tree_world *world, const struct lsm_range *range,
                           uint32_t *key_out) {
    for (;; tree_world_await_blocks(world)) {
        struct lsm_cursor *cursor = lsm_cursor_open(world->tree, range, &world->step_arena);
        struct lsm_history history;
        enum status status;
        for (uint32_t count = 0; (status = lsm_cursor_next(cursor, &history)) == STATUS_OK;
             count++) {
            *key_out = load_be32(history.key.bytes.data);
            const uint64_t snapshot = range->point != 0 ? range->point : world->snapshot;
            if (visible_at(&history, snapshot != 0 ? snapshot : UINT64_MAX) != 0) return count;
        }
        cr_assert_eq(status, STATUS_NOT_CACHED);
    }
}

Test(tree, a_scan_of_a_restore_point_reaches_the_end_of_a_long_history) {
    struct tree_world *world = tree_world_open(1, MIB);
    world->holds_compactions = true;
    const struct lsm_range range = {
        .space = lsm_space_create(world->tree), .upper.side = LSM_AFTER_PREFIX, .point = 1};
    for (uint32_t i = 0; i < 500; i++) tree_world_put(world, range.space, 7, 8);
    world->timestamp = 1; /* The GC horizon lags during the flush. */
    point_take(world);
    settle(world);
    world->timestamp = 500;
    uint32_t key;
    cr_assert_eq(scan_first(world, &range, &key), 0);
    cr_assert_eq(key, 7);
    tree_world_close(world);
}

/* DEAD-RANGES-1 */
Test(tree, scans_pass_the_deleted_rows_of_the_history_only_once) {
    enum { ROWS = 1000, DELETED = 400 };
    struct tree_world *world = tree_world_open(1, MIB);
    struct lsm_range range = {
        .space = load(world, ROWS), .upper.side = LSM_AFTER_PREFIX, .skips_dead = true};
    point_take(world);
    world->snapshot = world->timestamp;
    for (uint32_t i = 0; i < 2 * DELETED; i++)
        tree_world_put(world, range.space, i < DELETED ? i : ROWS - 1 - (i - DELETED), 0);
    settle(world);
    uint32_t key;
    cr_assert_eq(scan_first(world, &range, &key), 0); /* The snapshot sees the row. */
    world->snapshot = 0;
    for (uint32_t i = 0; i < 2; i++) {
        range.is_backward = i == 0;
        (void)scan_first(world, &range, &key);
        cr_assert_eq(scan_first(world, &range, &key), 0);
        cr_assert_eq(key, range.is_backward ? ROWS - 1 - DELETED : DELETED);
    }
    tree_world_put(world, range.space, 100, 8);
    settle(world);
    cr_assert_eq(scan_first(world, &range, &key), 0);
    cr_assert_eq(key, 100);
    tree_world_close(world);
}

/* SWEEP-4 */
Test(tree, an_erasure_removes_a_single_old_version_once_its_snapshot_ends) {
    enum { ROWS = 2000 };
    struct tree_world *world = tree_world_open(1, BUFFER_BYTES);
    const uint64_t space = load(world, ROWS);
    world->snapshot = world->timestamp;
    tree_world_put(world, space, 5, 8);
    tree_world_put(world, space, 1500, 0);
    lsm_erase_begin(world->lsm, world->timestamp);
    tree_world_run(world, 5 * SECOND_US);
    cr_assert_not(lsm_erase_end(world->lsm));
    world->snapshot = 0;
    tree_world_run(world, 5 * SECOND_US);
    cr_assert(lsm_erase_end(world->lsm));
    cr_assert_eq(lsm_space_size(world->tree, space).entry_count, ROWS - 1);
    tree_world_close(world);
}
