/* test_range_repair.c: tests for repairs whose source is a replica that lags (R13).
 *
 * The shard SOURCE has three replicas, which keep all rows cold. One row is alone in a new file,
 * and an old file has the rows around it. The replica on LAGGING stops after that.
 */
#include "storage/lsm/hole.h"
#include "storage/lsm/private.h"
#include "storage/lsm/transfer.h"
#include "storage/rows/fragment_cache.h"
#include "tests/unit/storage/move/move_world.h"

enum { LAGGING, CURRENT, DAMAGED, NODE_COUNT };
enum { LONE_ROW = ROWS - 2, NOTE_BYTES = 1000, SECTOR_BYTES = 512 };
#define REPAIR_US (6 * SECOND_US)

static struct move_world test;
static uint64_t old_file, lone_row_file;

static void make_cold(struct store_options *options) { options->eviction_mode = EVICT_ALWAYS; }

/* Keeps LAGGING from catching up, but lets it supply patches. */
static bool drops_replication(struct shard_world *world, const struct message *message) {
    (void)world;
    const struct message_header *header = &message->header;
    if (header->shard != SOURCE || header->kind == MESSAGE_REPAIR_READ ||
        header->kind == MESSAGE_REPAIR_ROWS)
        return false;
    return node_is_storage(header->from_node) && node_is_storage(header->to_node) &&
           MIN(header->from_node, header->to_node) == NODE_STORAGE_FIRST + LAGGING;
}

static struct shard *damaged_shard(void) { return world_shard(test.world, DAMAGED, SOURCE); }

static void flush_replicas(void) {
    for (uint32_t node = 0; node < NODE_COUNT; node++) {
        if (test.world->nodes[node].store == NULL) continue;
        (void)lsm_want_flush(world_shard(test.world, node, SOURCE)->tree);
        test.world->nodes[node].deadline_us = test.world->now_us;
    }
    move_run_for(&test, SECOND_US);
}

static uint64_t newest_file(void) {
    const struct lsm_tree *tree = damaged_shard()->tree;
    return tree->runs[tree->run_count - 1].files[0]->number;
}

static void damage(uint64_t file_number) {
    struct world_node *node = &test.world->nodes[DAMAGED];
    struct fake_file *file = fake_disk_file(node->disk, DISK_SORTED, file_number);
    cr_assert_not_null(file, "a compaction has replaced the file");
    for (uint64_t offset = 0; offset < file->now_bytes; offset += SECTOR_BYTES)
        fake_disk_make_unreadable(file, offset);
    lsm_file_suspect(node->store->common.lsm, file_number);
}

static void await_repair(void) {
    const uint64_t survey_count = lsm_survey_count(damaged_shard()->tree);
    move_run_for(&test, REPAIR_US);
    cr_assert_gt(lsm_survey_count(damaged_shard()->tree), survey_count, "no hole was found");
    cr_assert_not(lsm_tree_is_damaged(damaged_shard()->tree));
}

/* Writes all rows but the lone one. The long notes keep compactions from merging their files. */
static void write_old_rows(void) {
    struct world_write write = {.shard = SOURCE, .txn = 1, .statement = 1, .kind = WRITE_PUT};
    for (write.k = 0; write.k < ROWS; write.k++) {
        if (write.k == LONE_ROW) continue;
        write.request++;
        write.id = test.ids[write.k];
        write.note_bytes = write.k < LONE_ROW ? NOTE_BYTES : 0;
        cr_assert_eq(world_write(test.world, &write), STATUS_OK);
    }
    cr_assert_eq(world_commit(test.world, SOURCE, 1, write.request), STATUS_OK);
}

static void write_files(void) {
    test.world = world_open_durable(NODE_COUNT, SHARD_COUNT, DURABILITY_SYNC);
    test.world->adjust = make_cold;
    world_create_table(test.world);
    for (uint32_t node = 0; node < NODE_COUNT; node++) world_power_off(test.world, node);
    for (uint32_t node = 0; node < NODE_COUNT; node++) world_start(test.world, node);
    world_run_for(test.world, 2 * SECOND_US);
    move_choose_ids(&test);
    write_old_rows();
    flush_replicas();
    old_file = damaged_shard()->tree->runs[0].files[1]->number;
    move_write(&test, SOURCE, WRITE_PUT, test.ids[LONE_ROW], LONE_ROW);
    flush_replicas();
    lone_row_file = newest_file();
}

/* Writes a further file whose range has the lone row's key, and returns its number. */
static uint64_t write_neighbours(void) {
    struct world_write write = {.shard = SOURCE, .txn = 2, .statement = 1, .kind = WRITE_PUT};
    for (write.k = LONE_ROW - 1; write.k <= LONE_ROW + 1; write.k += 2) {
        write.request++;
        write.id = test.ids[write.k];
        cr_assert_eq(world_write(test.world, &write), STATUS_OK);
    }
    cr_assert_eq(world_commit(test.world, SOURCE, 2, write.request), STATUS_OK);
    move_run_for(&test, SECOND_US);
    flush_replicas();
    return newest_file();
}

static void stop_lagging_replica(void) {
    world_kill(test.world, LAGGING);
    move_run_for(&test, 2 * SECOND_US);
}

/* Moves the lone row's bucket to TARGET, and returns before DAMAGED has purged the row. */
static void cede_lone_row(void) {
    test.buckets = (struct bucket_set){0};
    bucket_set_add(&test.buckets, move_bucket_of(&test, test.ids[LONE_ROW]));
    for (uint32_t i = 0; i < 100 && !move_has_stale_rows(damaged_shard()); i++)
        move_order(&test, SOURCE, TARGET, TICK_US);
    cr_assert(move_has_stale_rows(damaged_shard()));
    damaged_shard()->move->purge.resume_us = test.world->now_us + SECOND_US;
}

/* Restarts DAMAGED, so that it cannot repair a file from its block cache. */
static void restart_from_checkpoint(void) {
    store_want_checkpoint(&test.world->nodes[DAMAGED].store->common);
    move_run_for(&test, SECOND_US);
    world_kill(test.world, DAMAGED);
    move_run_for(&test, SECOND_US);
    world_start(test.world, DAMAGED);
    move_run_for(&test, 3 * SECOND_US);
}

static void repair_beside_lagging_replica(uint64_t file_number) {
    test.world->drops = drops_replication;
    world_start(test.world, LAGGING);
    move_run_for(&test, SECOND_US);
    damage(file_number);
    await_repair();
}

static int32_t read_from_damaged(uint32_t index) {
    if (world_primary(test.world, SOURCE) != DAMAGED) world_depose(test.world, SOURCE);
    move_run_for(&test, 2 * SECOND_US);
    cr_assert_eq(world_primary(test.world, SOURCE), DAMAGED);
    return move_read(&test, SOURCE, index, 0);
}

Test(range_repair, a_replica_that_has_missed_a_bucket_move_can_be_the_only_source) {
    write_files();
    stop_lagging_replica();
    cede_lone_row();
    move_run_for(&test, 2 * SECOND_US);
    restart_from_checkpoint();
    world_kill(test.world, CURRENT);
    repair_beside_lagging_replica(old_file);
    cr_assert_eq(read_from_damaged(ROWS - 1), ROWS - 1);
    cr_assert_eq(fragment_row_count(move_fragment(&test, DAMAGED, SOURCE)), ROWS - 1);
    world_close(test.world);
}

Test(range_repair, a_row_whose_tombstone_was_in_an_earlier_hole_stays_deleted) {
    write_files();
    stop_lagging_replica();
    move_write(&test, SOURCE, WRITE_DELETE, test.ids[LONE_ROW], 0);
    move_run_for(&test, SECOND_US);
    flush_replicas();
    damage(newest_file());
    damage(lone_row_file);
    await_repair();
    restart_from_checkpoint();
    repair_beside_lagging_replica(old_file);
    cr_assert_eq(read_from_damaged(LONE_ROW), WORLD_ABSENT);
    world_close(test.world);
}

/* DAMAGED loses the lone row before it has purged it. The row is deleted on TARGET, and its bucket
 * then returns. */
static void lose_ceded_row_and_take_its_bucket_back(void) {
    restart_from_checkpoint();
    cede_lone_row();
    damage(lone_row_file);
    await_repair();
    move_write(&test, TARGET, WRITE_DELETE, test.ids[LONE_ROW], 0);
    move_order(&test, TARGET, SOURCE, 3 * SECOND_US);
    move_order(&test, 0, 0, 0);
    restart_from_checkpoint();
}

Test(range_repair, a_ceded_row_of_an_earlier_hole_does_not_return_through_an_older_file) {
    write_files();
    stop_lagging_replica();
    lose_ceded_row_and_take_its_bucket_back();
    repair_beside_lagging_replica(old_file);
    cr_assert_eq(read_from_damaged(LONE_ROW), WORLD_ABSENT);
    world_close(test.world);
}

Test(range_repair, a_ceded_row_of_an_earlier_hole_does_not_return_through_a_newer_file) {
    write_files();
    const uint64_t newer_file = write_neighbours();
    stop_lagging_replica();
    lose_ceded_row_and_take_its_bucket_back();
    repair_beside_lagging_replica(newer_file);
    cr_assert_eq(read_from_damaged(LONE_ROW), WORLD_ABSENT);
    world_close(test.world);
}

/* The writes of the neighbours leave the root of the lone row's file in the block cache. */
Test(range_repair, a_repair_ends_although_the_cache_has_the_damaged_root_of_a_file) {
    write_files();
    (void)write_neighbours();
    stop_lagging_replica();
    damage(lone_row_file);
    await_repair();
    cr_assert_eq(read_from_damaged(LONE_ROW), LONE_ROW);
    world_close(test.world);
}
