/* test_redo.c: tests the running redo log: batching, syncing, trimming and readers. test_recovery.c
 * tests crashes. */
#include <criterion/criterion.h>

#include "storage/log/redo_private.h"
#include "tests/unit/storage/log_world.h"

#define SEGMENT (64u * KIB)

static struct log_world *fresh(uint64_t seed) {
    struct log_world *world = world_open(seed, SEGMENT);
    world->disk->in_order = true;
    cr_assert_eq(world_recover(world), RECOVERY_DONE);
    cr_assert(world_verify(world), "%s", world->failure);
    world_settle(world);
    return world;
}

Test(redo, a_record_is_synced_only_when_its_write_is_done) {
    struct log_world *world = fresh(1);
    cr_assert(world_append(world, 0, 100));
    cr_assert_eq(redo_appended_position(world->redo, WORLD_SHARD(0)), 1);
    world_flush(world);
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 0);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 1);
    cr_assert_eq(redo_kept_position(world->redo, WORLD_SHARD(0)), 1);
    world_close(world);
}

Test(redo, replicated_mode_acknowledges_on_write_and_syncs_within_ten_ms) {
    struct log_world *world = fresh(2);
    redo_set_durability(world->redo, WORLD_SHARD(1), DURABILITY_REPLICATED);
    uint64_t syncs = world->disk->sync_count;
    world_append(world, 1, 100);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(world->disk->sync_count, syncs);
    cr_assert_eq(redo_kept_position(world->redo, WORLD_SHARD(1)), 1);
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 0);
    cr_assert_leq(redo_deadline_us(world->redo), world->now_us + REDO_SYNC_US);
    world_settle(world);
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 1);
    world_close(world);
}

Test(redo, an_urgent_record_is_stored_before_its_sync_which_begins_at_once) {
    struct log_world *world = fresh(2);
    redo_set_durability(world->redo, WORLD_SHARD(1), DURABILITY_REPLICATED);
    uint64_t now_us = world->now_us;
    world_append(world, 1, 100);
    redo_sync_early(world->redo, WORLD_SHARD(1), 1);
    world_flush(world);
    while (redo_kept_position(world->redo, WORLD_SHARD(1)) == 0) cr_assert(world_disk_step(world));
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 0);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 1);
    cr_assert_lt(world->now_us, now_us + REDO_SYNC_US / 2);
    world_append(world, 1, 100); /* The next record waits for the usual sync. */
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 1);
    world_close(world);
}

/* Batches are written beside a background sync until that sync is overdue (REDO-6). */
Test(redo, batches_are_written_during_a_sync_until_it_is_overdue) {
    struct log_world *world = fresh(2);
    redo_set_durability(world->redo, WORLD_SHARD(1), DURABILITY_REPLICATED);
    for (uint64_t late_us = 0; late_us <= REDO_SYNC_US; late_us += REDO_SYNC_US) {
        world_append(world, 1, 100);
        world_flush(world);
        while (world_disk_step(world)) {}
        world->now_us = redo_deadline_us(world->redo);
        world_poke(world); /* the sync begins */
        uint64_t lsn = redo_appended_lsn(world->redo);
        world->now_us += late_us;
        world_append(world, 1, 100);
        world_flush(world);
        cr_assert_eq(redo_appended_lsn(world->redo) > lsn, late_us == 0);
        world_settle(world);
    }
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 4);
    world_close(world);
}

/* A SCHEMA record counts as stored only once it is synced (REDO-5). Otherwise, after all replicas
 * lose power, a shard could lack a table that the dictionary names. */
Test(redo, a_schema_change_is_durable_only_after_a_sync) {
    struct log_world *world = fresh(2);
    redo_set_durability(world->redo, WORLD_SHARD(1), DURABILITY_REPLICATED);
    world_append(world, 1, 100);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_kept_position(world->redo, WORLD_SHARD(1)), 1);
    struct buffer bytes = buffer_of(&world->turn_arena);
    struct record record = {.kind = RECORD_SCHEMA,
                            .shard = WORLD_SHARD(1),
                            .term = redo_appended_term(world->redo, WORLD_SHARD(1)),
                            .position = 2};
    cr_assert_eq(redo_append(world->redo, record_append(&bytes, &record)), STATUS_OK);
    cr_assert_eq(redo_kept_position(world->redo, WORLD_SHARD(1)), 1);
    uint64_t syncs = world->disk->sync_count;
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(world->disk->sync_count, syncs + 1);
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 2);
    cr_assert_eq(redo_kept_position(world->redo, WORLD_SHARD(1)), 2);
    world_close(world);
}

Test(redo, while_a_batch_is_written_the_next_one_fills) {
    struct log_world *world = fresh(3);
    world_append(world, 0, 100);
    world_flush(world);
    uint32_t under_way = world->disk->op_count;
    for (int i = 0; i < 5; i++) cr_assert(world_append(world, 0, 100));
    world_flush(world);
    cr_assert_eq(world->disk->op_count, under_way, "one batch is written at a time");
    uint64_t writes = world->disk->write_count;
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 6);
    cr_assert_leq(world->disk->write_count - writes, 3, "five records are one batch");
    world_close(world);
}

Test(redo, held_records_wait_but_delay_no_earlier_ones) {
    struct log_world *world = fresh(3);
    world_append(world, 0, 100);
    world_flush(world);
    world_append(world, 0, 100);
    world_flush(world);
    redo_hold(world->redo);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 2);
    world_append(world, 0, 100);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 2);
    redo_release(world->redo);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 3);
    world_close(world);
}

Test(redo, a_full_buffer_says_busy_and_has_room_again) {
    struct log_world *world = fresh(4);
    world_append(world, 0, 8000);
    world_flush(world);
    int count = 0;
    while (world_append(world, 0, 3000)) count++;
    cr_assert_gt(count, 3);
    cr_assert_not(redo_has_room(world->redo));
    while (world_disk_step(world)) {}
    cr_assert(redo_has_room(world->redo));
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), (uint64_t)count + 1);
    world_close(world);
}

Test(redo, a_record_of_half_a_segment_fits_and_a_larger_one_is_refused) {
    struct log_world *world = fresh(5);
    cr_assert_eq(redo_record_bytes_max(world->redo), SEGMENT / 2);
    cr_assert(world_append(world, 0, SEGMENT / 2 - 200));
    cr_assert(world_append(world, 0, 100) == false);
    uint8_t *bytes = calloc(1, SEGMENT);
    store_le32(bytes, SEGMENT / 2 + 1);
    enum status status = redo_append(world->redo, slice_of(bytes, SEGMENT / 2 + 1));
    cr_assert_eq(status, STATUS_TOO_LARGE);
    free(bytes);
    world_settle(world);
    world_close(world);
}

Test(redo, an_idle_log_stops_writing) {
    struct log_world *world = fresh(6);
    for (int i = 0; i < 20; i++) world_append(world, (uint32_t)i % WORLD_SHARDS, 100);
    world_settle(world);
    uint64_t writes = world->disk->write_count;
    cr_assert_eq(redo_deadline_us(world->redo), UINT64_MAX);
    world->now_us += 10000000;
    world_settle(world);
    cr_assert_eq(world->disk->write_count, writes);
    world_close(world);
}

Test(redo, a_requested_sync_covers_written_records) {
    struct log_world *world = fresh(7);
    redo_set_durability(world->redo, WORLD_SHARD(1), DURABILITY_REPLICATED);
    world_append(world, 1, 100);
    world_flush(world);
    while (world_disk_step(world)) {}
    redo_want_sync(world->redo);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(1)), 1);
    world_close(world);
}

Test(redo, checkpoints_let_segments_be_used_again) {
    struct log_world *world = fresh(8);
    for (int round = 0; round < 12; round++) {
        for (int i = 0; i < 60; i++) {
            world_append(world, 0, 2000);
            redo_applied(world->redo, WORLD_SHARD(0), 0);
            world_flush(world);
            while (world_disk_step(world)) {}
        }
        uint64_t kept = redo_kept_position(world->redo, WORLD_SHARD(0));
        redo_applied(world->redo, WORLD_SHARD(0), kept);
        /* Advance the model's position without updating its rows, which this test does not check.
         */
        world->shards[0].applied = kept;
        world_checkpoint(world);
    }
    world_settle(world);
    cr_assert_leq(fake_disk_count(world->disk, DISK_LOG), 12);
    cr_assert_eq(fake_disk_count(world->disk, DISK_CHECKPOINT), 2);
    cr_assert_leq(world->redo->map.free_count, REDO_FREE_FILES_MAX);
    world_close(world);
}

Test(redo, a_position_that_was_trimmed_cannot_be_read_back) {
    struct log_world *world = fresh(9);
    for (int round = 0; round < 4; round++) {
        for (int i = 0; i < 60; i++) {
            world_append(world, 0, 2000);
            world_flush(world);
            while (world_disk_step(world)) {}
        }
        uint64_t kept = redo_kept_position(world->redo, WORLD_SHARD(0));
        redo_applied(world->redo, WORLD_SHARD(0), kept);
        world->shards[0].applied = kept;
        world_checkpoint(world);
    }
    uint32_t reader;
    cr_assert_eq(redo_reader_open(world->redo, WORLD_SHARD(0), 1, &reader), STATUS_NOT_FOUND);
    cr_assert_eq(redo_reader_open(world->redo, WORLD_SHARD(0), 239, &reader), STATUS_OK);
    cr_assert_eq(redo_reader_open(world->redo, 99, 1, &reader), STATUS_NOT_FOUND);
    world_close(world);
}

/* Runs random appends, truncations, shard copies and checkpoints without a crash, and checks the
 * positions and the records that readers return. */
Test(redo, readers_find_every_record_in_order) {
    uint64_t reads = 0;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct log_world *world = world_open(seed, 32 * KIB);
        cr_assert_eq(world_recover(world), RECOVERY_DONE);
        cr_assert(world_verify(world), "%s", world->failure);
        for (int turn = 0; turn < 400; turn++) world_turn(world);
        world_settle(world);
        cr_assert_str_empty(world->failure, "seed %lu: %s", (unsigned long)seed, world->failure);
        reads += world->read_count;
        world_close(world);
    }
    cr_assert_gt(reads, 2000);
}

/* Appends and applies 60 records of 2,000 bytes, and then takes a checkpoint. */
static void round_of_records(struct log_world *world) {
    for (int i = 0; i < 60; i++) {
        world_append(world, 0, 2000);
        world_flush(world);
        while (world_disk_step(world)) {}
    }
    uint64_t kept = redo_kept_position(world->redo, WORLD_SHARD(0));
    redo_applied(world->redo, WORLD_SHARD(0), kept);
    world->shards[0].applied = kept;
    world_checkpoint(world);
}

static enum status read_piece(struct log_world *world, uint32_t reader, struct redo_piece *piece) {
    struct event event = {.now_us = world->now_us};
    effects_open(&world->out, &world->turn_arena);
    redo_reader_next(world->redo, reader, &world->out);
    fake_disk_take(world->disk, &world->out);
    while (!redo_reader_take(world->redo, reader, piece)) {
        cr_assert(fake_disk_next(world->disk, &world->turn_arena, &event));
        redo_step(world->redo, &event, &world->out);
    }
    return piece->status;
}

/* An open reader prevents trimming until it lags by more than held_bytes (REDO-READER-3). */
Test(redo, an_open_reader_retains_the_log_up_to_a_limit) {
    struct log_world *world = fresh(10);
    struct redo_piece piece;
    uint32_t reader;
    world_append(world, 0, 100);
    world_flush(world);
    while (world_disk_step(world)) {}
    cr_assert_eq(redo_reader_open(world->redo, WORLD_SHARD(0), 1, &reader), STATUS_OK);
    for (int round = 0; round < 6; round++) round_of_records(world);
    cr_assert_eq(read_piece(world, reader, &piece), STATUS_OK);
    cr_assert_eq(piece.first_position, 1);
    redo_reader_close(world->redo, reader);
    for (int round = 0; round < 2; round++) round_of_records(world);
    cr_assert_eq(redo_reader_open(world->redo, WORLD_SHARD(0), 1, &reader), STATUS_NOT_FOUND);
    uint64_t last = redo_appended_position(world->redo, WORLD_SHARD(0));
    cr_assert_eq(redo_reader_open(world->redo, WORLD_SHARD(0), last, &reader), STATUS_OK);
    world->redo->options.held_bytes = 100000;
    for (int round = 0; round < 2; round++) round_of_records(world);
    cr_assert_eq(redo_reader_distance(world->redo, reader), UINT64_MAX);
    cr_assert_eq(read_piece(world, reader, &piece), STATUS_NOT_FOUND);
    world_close(world);
}
