/* test_cold_passes.c: moves, index builds, comparisons, counts and statistics of a cold table that
 * is several times as large as the block cache. */
#include "storage/lsm/block_cache.h"
#include "storage/lsm/estimate.h"
#include "storage/lsm/private.h"
#include "storage/rows/fragment_cache.h"
#include "storage/rows/fragment_persist.h"
#include "storage/rows/fragment_spill.h"
#include "tests/unit/storage/move/move_world.h"
#include "tests/unit/storage/test_table.h"

enum { COLD_ROWS = 600, NOTE_BYTES = 100 };

static void make_cold(struct store_options *options) {
    options->eviction_mode = EVICT_ALWAYS;
    options->write_buffer_bytes = 16 * KIB;
    options->sorted_block_bytes = 512;
}

/* The source gets COLD_ROWS rows, whose k is their index. */
static void cold_world_open(struct move_world *test) {
    move_world_open(test, DURABILITY_SYNC);
    test->world->adjust = make_cold;
    struct world_write write = {.shard = SOURCE,
                                .txn = 1,
                                .statement = 1,
                                .kind = WRITE_PUT,
                                .k = ROWS,
                                .note_bytes = NOTE_BYTES};
    for (write.id = 1000; write.k < COLD_ROWS; write.id++) {
        if (!bucket_set_has(&test->buckets, move_bucket_of(test, write.id))) continue;
        write.request++;
        cr_assert_eq(world_write(test->world, &write), STATUS_OK);
        write.k++;
    }
    cr_assert_eq(world_commit(test->world, SOURCE, 1, write.request), STATUS_OK);
    move_restart_all(test, RESTART_FROM_LOG);
    move_run_for(test, SECOND_US);
    for (uint32_t node = 0; node < 2; node++)
        cr_assert_eq(fragment_cold_count(move_fragment(test, node, SOURCE)), COLD_ROWS);
}

static uint64_t eviction_count(struct move_world *test, uint32_t node) {
    return fragments_cache_totals(world_shard(test->world, node, SOURCE)->fragments).eviction_count;
}

static uint64_t read_count(const struct move_world *test) {
    uint64_t count = 0;
    for (uint32_t node = 0; node < 2; node++)
        count +=
            block_cache_counters(test->world->nodes[node].store->common.lsm->cache)->read_count;
    return count;
}

static void damage_files_of(struct move_world *test, uint32_t node) {
    for (uint32_t i = 0; i < FAKE_FILES_MAX; i++) {
        struct fake_file *file = &test->world->nodes[node].disk->files[i];
        if (file->is_visible && file->file.kind == DISK_SORTED) fake_disk_make_unreadable(file, 0);
    }
}

/* Both nodes get the damage, so that neither repairs it or gives its replicas up. */
static void damage_files(struct move_world *test) {
    for (uint32_t node = 0; node < 2; node++) damage_files_of(test, node);
}

/* ---- moves ---- */

Test(cold_passes, buckets_move_and_return) {
    struct move_world test;
    cold_world_open(&test);
    move_order(&test, SOURCE, TARGET, 2 * SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, COLD_ROWS);
    cr_assert_eq(fragment_cold_count(move_fragment(&test, 0, SOURCE)), 0);
    move_write(&test, TARGET, WRITE_DELETE, test.ids[2], 0);
    move_order(&test, TARGET, SOURCE, 2 * SECOND_US);
    move_restart_all(&test, RESTART_FROM_CHECKPOINT);
    move_assert_done(&test, TARGET, SOURCE, COLD_ROWS - 1);
    cr_assert_eq(move_read(&test, SOURCE, 1, 0), 1);
    cr_assert_eq(move_read(&test, SOURCE, 2, 0), WORLD_ABSENT);
    world_close(test.world);
}

Test(cold_passes, a_move_waits_for_disk_space_on_the_backup_too) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    test.world->nodes[1].store->common.disks.own.is_low = true;
    move_run_for(&test, SECOND_US / 2);
    move_order(&test, SOURCE, TARGET, SECOND_US / 2);
    cr_assert_eq(test.report.obstacle, MOVE_OBSTACLE_DISK);
    test.world->nodes[1].store->common.disks.own.is_low = false;
    test.world->nodes[0].store->common.disks.spare_bytes = 1;
    move_run_for(&test, 2 * SECOND_US);
    move_assert_rows(&test, TARGET, 0);
    test.world->nodes[0].store->common.disks.spare_bytes = MIB;
    move_run_for(&test, 2 * SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

/* R17 */
Test(cold_passes, a_source_with_lost_rows_cedes_nothing) {
    struct move_world test;
    cold_world_open(&test);
    damage_files(&test);
    move_order(&test, SOURCE, TARGET, 10 * SECOND_US);
    const uint64_t reads = read_count(&test);
    move_run_for(&test, 2 * SECOND_US);
    cr_assert_eq(move_owned_count(&test, TARGET), 0);
    cr_assert_eq(move_read(&test, SOURCE, 0, 0), WORLD_REFUSED);
    cr_assert_lt(read_count(&test), reads + 50);
    world_close(test.world);
}

/* R13 */
Test(cold_passes, a_repaired_source_moves_all_rows) {
    struct move_world test;
    cold_world_open(&test);
    damage_files_of(&test, (uint32_t)world_primary(test.world, SOURCE));
    move_order(&test, SOURCE, TARGET, 5 * SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, COLD_ROWS);
    for (int32_t i = 0; i < ROWS; i++) cr_assert_eq(move_read(&test, TARGET, (uint32_t)i, 0), i);
    world_close(test.world);
}

/* ---- index builds ---- */

static enum status alter(struct move_world *test, enum schema_change change, uint32_t version,
                         enum index_state state) {
    struct arena *arena = &test->world->arena;
    struct table_definition table = *fragment_schema_of(move_fragment(test, 0, SOURCE))->definition;
    table.index_count = 3;
    table.indexes = test_definition(arena, 3, state)->indexes;
    struct buffer bytes = buffer_of(arena);
    table_encode(&table, &bytes);
    struct message *request = world_request(test->world, MESSAGE_SCHEMA, SOURCE);
    request->put_schema = (struct put_schema){.schema_change = (uint8_t)change,
                                              .table_id = WORLD_TABLE,
                                              .version = version,
                                              .index_id = (uint16_t)table.indexes[2].id,
                                              .definition = buffer_slice(&bytes)};
    world_send(test->world, request);
    move_run_for(test, 4 * TICK_US);
    cr_assert_not_null(world_answer(test->world, request));
    return (enum status)world_answer(test->world, request)->done.status;
}

Test(cold_passes, a_backfill_loads_no_row) {
    struct move_world test;
    cold_world_open(&test);
    const uint64_t evictions = eviction_count(&test, 0);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 2, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_BACKFILL, 2, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 3, INDEX_PUBLIC), STATUS_OK);
    cr_assert_eq(eviction_count(&test, 0), evictions);
    for (uint32_t node = 0; node < 2; node++) {
        const uint64_t space = fragment_space(move_fragment(&test, node, SOURCE), 2);
        cr_assert_eq(lsm_space_size(world_shard(test.world, node, SOURCE)->tree, space).value_count,
                     COLD_ROWS);
    }
    world_close(test.world);
}

Test(cold_passes, a_backfill_that_meets_damage_fails_and_is_rolled_back) {
    struct move_world test;
    cold_world_open(&test);
    damage_files(&test);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 2, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_BACKFILL, 2, INDEX_WRITE_ONLY), STATUS_DAMAGED);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 3, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 4, INDEX_DELETE_ONLY), STATUS_OK);
    cr_assert_eq(move_primary(&test, SOURCE)->schema.work_count, 0);
    world_close(test.world);
}

Test(cold_passes, a_damaged_backup_ends_up_with_a_complete_new_index) {
    struct move_world test;
    cold_world_open(&test);
    const uint32_t backup = world_primary(test.world, SOURCE) == 0;
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 2, INDEX_WRITE_ONLY), STATUS_OK);
    damage_files_of(&test, backup);
    cr_assert_eq(alter(&test, SCHEMA_BACKFILL, 2, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 3, INDEX_PUBLIC), STATUS_OK);
    move_run_for(&test, 3 * SECOND_US);
    cr_assert_not(inspect_is_damaged(test.world->nodes[backup].store));
    move_assert_rows(&test, SOURCE, COLD_ROWS);
    const uint64_t space = fragment_space(move_fragment(&test, backup, SOURCE), 2);
    cr_assert_eq(lsm_space_size(world_shard(test.world, backup, SOURCE)->tree, space).value_count,
                 COLD_ROWS);
    world_close(test.world);
}

Test(cold_passes, a_backfill_blames_the_full_disk_of_a_backup) {
    struct move_world test;
    cold_world_open(&test);
    test.world->nodes[1].store->common.disks.own.level = DISK_SHORT;
    move_run_for(&test, SECOND_US / 2);
    cr_assert_eq(alter(&test, SCHEMA_ALTER, 2, INDEX_WRITE_ONLY), STATUS_OK);
    cr_assert_eq(alter(&test, SCHEMA_BACKFILL, 2, INDEX_WRITE_ONLY), STATUS_DISK_FULL);
    world_close(test.world);
}

/* ---- comparisons ---- */

struct tally {
    uint32_t sent_rows, equal_rows, difference_count;
};

static bool tally_message(struct shard_world *world, const struct message *message) {
    struct tally *tally = world->drops_argument;
    if (message->header.shard != SOURCE) return false;
    if (message->header.kind == MESSAGE_COMPARE) tally->sent_rows = message->compare.row_count;
    if (message->header.kind != MESSAGE_COMPARED) return false;
    if (message->compared.status == STATUS_OK) tally->equal_rows += tally->sent_rows;
    tally->difference_count += message->compared.status == STATUS_CORRUPT;
    return false;
}

static struct tally compare_once(struct move_world *test) {
    struct tally tally = {0};
    test->world->drops = tally_message;
    test->world->drops_argument = &tally;
    move_primary(test, SOURCE)->store->options.compare_pause_us = 2 * SECOND_US;
    move_run_for(test, 3 * SECOND_US);
    test->world->drops = NULL;
    test->world->drops_argument = NULL;
    return tally;
}

Test(cold_passes, a_comparison_covers_all_rows_and_loads_none) {
    struct move_world test;
    cold_world_open(&test);
    const uint64_t evictions = eviction_count(&test, 0) + eviction_count(&test, 1);
    const struct tally tally = compare_once(&test);
    cr_assert(tally.equal_rows == COLD_ROWS && tally.difference_count == 0, "%u", tally.equal_rows);
    cr_assert_eq(eviction_count(&test, 0) + eviction_count(&test, 1), evictions);
    world_close(test.world);
}

Test(cold_passes, a_comparison_finds_a_row_that_differs_only_on_disk) {
    struct move_world test;
    cold_world_open(&test);
    struct lsm_tree *tree = world_shard(test.world, 0, SOURCE)->tree;
    const struct slice key = world_key(test.world, test.ids[7]);
    lsm_append(tree, &(struct lsm_entry){{fragment_space(move_fragment(&test, 0, SOURCE), 0), key,
                                          (uint16_t)key.size},
                                         {.timestamp = 1, .is_tombstone = true}});
    (void)lsm_want_flush(tree);
    cr_assert_eq(compare_once(&test).difference_count, 1);
    world_close(test.world);
}

Test(cold_passes, damage_is_no_difference) {
    struct move_world test;
    cold_world_open(&test);
    damage_files(&test);
    const struct tally tally = compare_once(&test);
    cr_assert(tally.equal_rows < COLD_ROWS && tally.difference_count == 0);
    world_close(test.world);
}

/* ---- counts and statistics ---- */

static struct statistics_reply statistics_of(struct move_world *test, uint16_t shard,
                                             struct statistics asked) {
    struct message *request = world_request(test->world, MESSAGE_STATISTICS, shard);
    request->statistics = asked;
    request->statistics.table_id = WORLD_TABLE;
    return world_ask(test->world, request)->statistics_reply;
}

Test(cold_passes, an_exact_count_omits_the_cold_rows_of_an_import) {
    struct move_world test;
    cold_world_open(&test);
    move_copy_only(&test);
    cr_assert_eq(fragment_cold_count(move_fragment(&test, 0, TARGET)), COLD_ROWS);
    const struct statistics exact = {.wants_exact_rows = 1};
    cr_assert_eq(statistics_of(&test, TARGET, exact).status, STATUS_BUSY);
    move_run_for(&test, TICK_US);
    const struct statistics_reply reply = statistics_of(&test, TARGET, exact);
    cr_assert(reply.status == STATUS_OK && reply.rows == 0);
    world_close(test.world);
}

/* Asserts that the histogram of k divides the values from 0 to `count` evenly. */
static void assert_even(struct slice histograms, int32_t count) {
    struct reader reader = reader_of(histograms);
    for (uint32_t left = reader_u8(&reader); left > 0; left--)
        (void)reader_take(&reader, reader_u8(&reader));
    cr_assert_eq(reader_u8(&reader), SAMPLE_KEYS_MAX);
    for (int32_t i = 0; i < SAMPLE_KEYS_MAX; i++) {
        const struct slice key = reader_take(&reader, reader_u8(&reader));
        const int32_t k = (int32_t)(load_be32(key.data + 1) & INT32_MAX);
        cr_assert_lt(abs(k - i * count / (SAMPLE_KEYS_MAX - 1)), count / 16, "key %d is %d", i, k);
    }
}

/* Returns the transaction, which stays open. */
static uint64_t write_200_rows(struct move_world *test) {
    struct world_write write = {
        .shard = SOURCE, .txn = world_fresh_txn(test->world), .statement = 1, .kind = WRITE_PUT};
    for (write.k = COLD_ROWS; write.k < COLD_ROWS + 200; write.k++) {
        write.id = 100000 + ++write.request;
        cr_assert_eq(world_write(test->world, &write), STATUS_OK);
    }
    return write.txn;
}

Test(cold_passes, statistics_combine_one_sample_of_the_files_with_the_resident_rows) {
    struct move_world test;
    cold_world_open(&test);
    cr_assert(statistics_of(&test, SOURCE, (struct statistics){0}).is_sampling);
    move_run_for(&test, TICK_US);
    const uint64_t reads = read_count(&test);
    struct statistics_reply reply = statistics_of(&test, SOURCE, (struct statistics){0});
    cr_assert(!reply.is_sampling && reply.cold_rows == COLD_ROWS && read_count(&test) == reads);
    cr_assert_gt(reply.sample_rows.size, 12 * NOTE_BYTES);
    cr_assert(reply.bytes_used > COLD_ROWS * NOTE_BYTES &&
              reply.bytes_used < 3 * COLD_ROWS * NOTE_BYTES);
    assert_even(reply.samples, COLD_ROWS);

    move_primary(&test, SOURCE)->store->options.eviction_mode = EVICT_WHEN_SHORT;
    (void)write_200_rows(&test);
    reply = statistics_of(&test, SOURCE, (struct statistics){0});
    cr_assert(!reply.is_sampling);
    assert_even(reply.samples, COLD_ROWS + 200);
    world_close(test.world);
}

Test(cold_passes, statistics_include_spilled_rows_once_they_are_committed) {
    struct move_world test;
    cold_world_open(&test);
    const uint64_t txn = write_200_rows(&test);
    cr_assert(fragments_have_spilled(move_primary(&test, SOURCE)->fragments));
    for (int32_t count = COLD_ROWS; count <= COLD_ROWS + 200; count += 200) {
        if (count > COLD_ROWS) cr_assert_eq(world_commit(test.world, SOURCE, txn, 200), STATUS_OK);
        move_run_for(&test, SECOND_US);
        cr_assert(statistics_of(&test, SOURCE, (struct statistics){0}).is_sampling);
        move_run_for(&test, TICK_US);
        assert_even(statistics_of(&test, SOURCE, (struct statistics){0}).samples, count);
    }
    world_close(test.world);
}

Test(cold_passes, statistics_and_sizes_count_spilled_rows_that_are_only_prepared) {
    static const uint8_t participants[] = {SOURCE, 0, TARGET, 0};
    struct move_world test;
    cold_world_open(&test);
    const uint64_t txn = write_200_rows(&test);
    move_run_for(&test, SECOND_US);
    (void)statistics_of(&test, SOURCE, (struct statistics){0});
    move_run_for(&test, TICK_US);
    const struct statistics_reply before = statistics_of(&test, SOURCE, (struct statistics){0});
    cr_assert(!before.is_sampling && before.rows < COLD_ROWS + 100);

    struct message *request = world_request(test.world, MESSAGE_PREPARE, SOURCE);
    request->prepare =
        (struct prepare){.incarnation = WORLD_INCARNATION,
                         .txn_number = txn,
                         .request_count = 200,
                         .first_shard = SOURCE,
                         .participants = slice_of(participants, sizeof participants)};
    cr_assert_not_null(world_ask(test.world, request));
    const struct statistics_reply after = statistics_of(&test, SOURCE, (struct statistics){0});
    cr_assert_eq(after.rows, COLD_ROWS + 200);
    cr_assert_gt(after.bytes_used, before.bytes_used);
    cr_assert(after.is_sampling);

    uint8_t id[sizeof(uint32_t)];
    store_le32(id, WORLD_TABLE);
    request = world_request(test.world, MESSAGE_SIZES, SOURCE);
    request->sizes.table_ids = slice_of(id, sizeof id);
    cr_assert_eq(load_le64(world_ask(test.world, request)->sizes_reply.sizes.data), after.rows);
    world_close(test.world);
}
