/* test_copy.c: tests of the copy of sorted files to a learner (R12), and of throttling (L9). */
#include "tests/unit/storage/shard_world.h"

#include "storage/inspect.h"
#include "storage/lsm/private.h"
#include "storage/lsm/transfer.h"
#include "storage/replica/backup_replica.h"
#include "storage/replica/replica.h"

#include <criterion/criterion.h>

enum { ROWS = 150, ROW_BYTES = 8000 };

static struct shard_world *world;
static uint32_t blocked_file;
static uint64_t fetched_bytes;

static bool drops_one_file(struct shard_world *unused, const struct message *message) {
    (void)unused;
    if (message->header.kind != MESSAGE_COPY_PIECE || message->copy_piece.bytes.size == 0)
        return false;
    if (message->copy_piece.file_index == blocked_file) return true;
    fetched_bytes += message->copy_piece.bytes.size;
    return false;
}

static void put_rows(int32_t k) {
    for (uint32_t id = 1; id <= ROWS; id++) {
        struct world_write write = {.shard = 1,
                                    .kind = WRITE_PUT,
                                    .id = id,
                                    .k = k,
                                    .note_bytes = ROW_BYTES,
                                    .mode = COMMIT_AFTER};
        struct message *request = world_write_message(world, &write);
        if (world_ask(world, request) == NULL) world_run_for(world, 200000);
        cr_assert_eq(world_answer(world, request)->written.status, STATUS_OK);
    }
}

static enum copy_stage learner_stage(void) {
    return backup_replica_copy_stage(world_shard(world, 1, 1));
}

/* Leaves node 1 in the middle of a copy, with all files but the first. */
static void setup(void) {
    world = world_open(2, 1);
    world_create_table(world);
    world_kill(world, 1);
    world_run_for(world, 2000000);
    put_rows(1);
    struct shard *primary = world_shard(world, 0, 1);
    log_tail_reset(&primary->log.tail, primary->log.appended);
    primary->store->options.log_gap_bytes = 1;
    world->drops = drops_one_file;
    world_start(world, 1);
    world_run_for(world, 12000000);
    cr_assert_eq(learner_stage(), COPY_FETCHING);
    cr_assert_gt(fetched_bytes, ROWS * ROW_BYTES / 2);
    fetched_bytes = 0;
}

static void teardown(void) { world_close(world); }

TestSuite(copy, .init = setup, .fini = teardown);

static uint64_t digest(uint32_t node) {
    return inspect_fragment_digest(
        schema_find(&world_shard(world, node, 1)->schema, WORLD_TABLE)->fragment);
}

static void finish(void) {
    blocked_file = COPY_NO_FILE;
    world_run_for(world, 4000000);
    cr_assert_eq(world->shards[0].replica_count, 2);
    cr_assert_eq(digest(0), digest(1));
    cr_assert_null(world_shard(world, 1, 1)->following->fetch);
}

static void damage_all_files(uint32_t node) {
    for (uint32_t i = 0; i < FAKE_FILES_MAX; i++) {
        struct fake_file *file = &world->nodes[node].disk->files[i];
        if (file->is_visible && file->file.kind == DISK_SORTED)
            fake_disk_rot(file, file->now_bytes / 2);
    }
}

static void assert_files_have_all_rows(void) {
    for (uint32_t node = 0; node < 2; node++) {
        cr_assert_null(world->nodes[node].stopped);
        inspect_verify_files(world->nodes[node].store);
        world_run(world);
        cr_assert_not(inspect_is_damaged(world->nodes[node].store));
    }
    for (uint32_t node = 0; node < 2; node++) world_kill(world, node);
    for (uint32_t node = 0; node < 2; node++) world_start(world, node);
    finish();
    for (uint32_t id = 1; id <= ROWS; id++) cr_assert_eq(world_read(world, 1, id, 0), 1);
}

Test(copy, it_keeps_its_files_while_the_primary_compacts) {
    const uint64_t join_id = world_shard(world, 1, 1)->following->joined_us;
    for (int32_t k = 2; k < 5; k++) put_rows(k);
    finish();
    cr_assert_eq(world_shard(world, 1, 1)->following->joined_us, join_id);
}

Test(copy, it_waits_for_quanta_while_the_primary_has_clients) {
    world->nodes[0].store->common.scheduler.clients_until_us = UINT64_MAX;
    world->withholds_quanta = true;
    blocked_file = COPY_NO_FILE;
    world_run_for(world, 2900000);
    cr_assert_eq(fetched_bytes, 0);
    world->withholds_quanta = false;
    finish();
}

Test(copy, the_learner_writes_checkpoints_meanwhile) {
    cr_assert_gt(store_checkpoint_count(&world->nodes[1].store->common), 0);
}

Test(copy, it_resumes_after_the_primary_has_restarted) {
    store_want_checkpoint(&world->nodes[0].store->common);
    world_run_for(world, 500000);
    world_kill(world, 0);
    world_start(world, 0);
    finish();
    cr_assert_lt(fetched_bytes, ROWS * ROW_BYTES / 2);
}

Test(copy, it_resumes_after_the_learner_has_lost_power) {
    world_power_off(world, 1);
    world_start(world, 1);
    finish();
    cr_assert_lt(fetched_bytes, ROWS * ROW_BYTES / 2);
}

Test(copy, kept_files_that_are_damaged_are_fetched_again) {
    world_kill(world, 1);
    damage_all_files(1);
    world_start(world, 1);
    finish();
}

/* R13 */
Test(copy, it_ends_after_the_primary_has_repaired_its_files_from_memory) {
    const uint64_t before = digest(0);
    damage_all_files(0);
    blocked_file = COPY_NO_FILE;
    world_run_for(world, 10000000); /* The learner pauses after a damaged file. */
    finish();
    cr_assert_eq(digest(1), before);
    assert_files_have_all_rows();
}

/* Damages a file that the background verification has just passed, or will reach last. */
static uint64_t damage_last_file(uint32_t node) {
    uint64_t number = 0;
    LIST_EACH(link, &world->nodes[node].store->common.lsm->files.used) {
        const struct lsm_file *file = CONTAINER_OF(link, struct lsm_file, link);
        if (file->tree_count > 0) number = file->sorted.number;
    }
    fake_disk_rot(fake_disk_file(world->nodes[node].disk, DISK_SORTED, number), 0);
    return number;
}

Test(copy, damage_of_one_replica_gets_the_unnoticed_damage_of_the_other_repaired) {
    finish();
    damage_last_file(0);
    lsm_file_suspect(world->nodes[1].store->common.lsm, damage_last_file(1));
    finish();
    assert_files_have_all_rows();
}

Test(copy, a_drop_makes_it_fit_on_a_full_disk) {
    world->nodes[1].disk->is_full = true;
    blocked_file = COPY_NO_FILE;
    cr_assert_eq(world_change_schema(world, SCHEMA_DROP, WORLD_TABLE, 9), STATUS_OK);
    world_run_for(world, 15000000);
    cr_assert_eq(world->shards[0].replica_count, 2);
}

Test(copy, it_does_not_keep_a_dropped_table_in_a_flush_that_does_not_fit) {
    world_kill(world, 1);
    world->nodes[0].disk->is_full = true;
    struct world_write write = {.shard = 1, .kind = WRITE_PUT, .id = 1, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    world_start(world, 1);
    world_run_for(world, 2000000);
    const struct lsm *lsm = world->nodes[0].store->common.lsm;
    cr_assert(lsm_disk_usage(lsm).is_flush_failing);
    cr_assert_eq(world_change_schema(world, SCHEMA_DROP, WORLD_TABLE, 9), STATUS_OK);
    world_run_for(world, 2000000);
    cr_assert_eq(lsm_disk_usage(lsm).buffered_bytes, 0);
}

/* Returns the pause that one commit causes while the backup reports this backlog. */
static uint64_t pause_us_at(uint8_t backlog) {
    world_run_for(world, 200000);
    struct message *report = world_request(world, MESSAGE_DISK_REPORT, 1);
    report->header.shard = 0;
    report->header.from_node = WORLD_NODE_FIRST + 1;
    report->header.from_incarnation = world->nodes[1].incarnation;
    report->disk_report.backlog = backlog;
    world_send(world, report);
    const uint64_t commit_us = world->now_us;
    struct world_write write = {.shard = 1, .kind = WRITE_PUT, .id = 1, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    return world_shard(world, 0, 1)->replication->pace.open_us - commit_us;
}

Test(copy, only_the_backlog_of_an_in_sync_replica_slows_writers) {
    cr_assert_eq(pause_us_at(90), 0);
    finish();
    cr_assert_eq(pause_us_at(0), 0);
    const uint64_t short_us = pause_us_at(30), long_us = pause_us_at(90);
    cr_assert(short_us > 0 && long_us > 10 * short_us);
}
