/* test_export.c: tests for the copy of buckets, the changes that follow it, and the purge (E4). */
#include "tests/unit/storage/move/move_world.h"

#include "base/format_level.h"
#include "storage/log/redo_private.h"
#include "storage/replica/backup_replica.h"
#include "storage/system/private.h"

Test(export, the_rows_move_and_the_source_purges_them) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_order(&test, SOURCE, TARGET, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    for (int32_t i = 0; i < ROWS; i++) cr_assert_eq(move_read(&test, TARGET, (uint32_t)i, 0), i);
    cr_assert_eq(move_read(&test, SOURCE, 1, 0), WORLD_REFUSED);
    cr_assert(test.report.is_settled && test.report.bytes_sent > 0 && test.report.bytes_owned == 0);
    cr_assert_eq(test.report.ownership_version, 1);
    world_close(test.world);
}

Test(export, an_old_snapshot_delays_the_cut_over_and_a_newer_one_reads_in_the_target) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    cr_assert_eq(test.report.obstacle, MOVE_OBSTACLE_SNAPSHOT);
    cr_assert_eq(move_read(&test, TARGET, 1, 0), WORLD_REFUSED);
    uint64_t newer = world_snapshot(test.world);
    move_write(&test, SOURCE, WRITE_PUT, test.ids[1], 100);
    move_write(&test, SOURCE, WRITE_DELETE, test.ids[2], 0);
    move_write(&test, SOURCE, WRITE_PUT, test.ids[ROWS], 200);
    test.snapshot = newer;
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    cr_assert_eq(move_read(&test, TARGET, 1, newer), 1);
    cr_assert_eq(move_read(&test, TARGET, 2, newer), 2);
    cr_assert_eq(move_read(&test, TARGET, ROWS, newer), WORLD_ABSENT);
    cr_assert_eq(move_read(&test, TARGET, 1, 0), 100);
    cr_assert_eq(move_read(&test, TARGET, 2, 0), WORLD_ABSENT);
    cr_assert_eq(move_read(&test, TARGET, ROWS, 0), 200);
    world_close(test.world);
}

static int32_t read_past(struct move_world *test, uint16_t shard, uint32_t id, uint64_t point) {
    struct message *request = world_read_message(test->world, shard, id, point);
    request->header.map_version = OWNERSHIP_UNSURE;
    request->read.is_past = 1;
    world_send(test->world, request);
    world_run_for(test->world, TICK_US);
    return world_read_result(test->world, request);
}

/* H3. The target has flushed for the point before the rows arrive with their older timestamps. */
Test(export, a_restore_point_that_the_target_has_served_includes_the_moved_rows) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct shard_world *world = test.world;
    world->format_level = FORMAT_LEVEL_0_12;
    world_publish(world);
    struct message *write = world_request(world, MESSAGE_DICTIONARY_WRITE, SHARD_SYSTEM);
    write->dictionary_write =
        (struct dictionary_write){.dictionary_id = 1, .epoch = 1, .revision = 1};
    world_send(world, write);
    move_run_for(&test, SECOND_US);
    move_write(&test, SOURCE, WRITE_PUT, test.ids[1], 100);
    move_run_for(&test, 5 * SECOND_US);
    const struct system_past *past = &move_primary(&test, SHARD_SYSTEM)->system->past;
    cr_assert_gt(past->point_count, 0);
    const uint64_t point = past->points[past->point_count - 1].point.timestamp;
    const struct bucket_set owned = ownership_owned(move_primary(&test, TARGET));
    uint32_t id = 1;
    while (!bucket_set_has(&owned, move_bucket_of(&test, id))) id++;
    cr_assert_eq(read_past(&test, TARGET, id, point), WORLD_ABSENT);
    test.from = SOURCE;
    test.to = TARGET;
    for (int i = 0; i < 20 && move_owned_count(&test, TARGET) == 0; i++)
        move_run_for(&test, TICK_US);
    cr_assert_eq(read_past(&test, TARGET, test.ids[1], point), 100);
    world_close(world);
}

/* No snapshot is taken between the changes, so they have one timestamp. The lost step makes them
 * collect in one record, where they have one log position too (T5). */
Test(export, the_last_of_several_changes_with_one_timestamp_wins) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    test.dropped_kind = MESSAGE_IMPORT;
    test.dropped_step = IMPORT_ROWS;
    for (int32_t k = 100; k <= 104; k++) move_write(&test, SOURCE, WRITE_PUT, test.ids[1], k);
    move_write(&test, SOURCE, WRITE_DELETE, test.ids[2], 0);
    move_write(&test, SOURCE, WRITE_PUT, test.ids[2], 200);
    move_write(&test, SOURCE, WRITE_PUT, test.ids[3], 300);
    move_write(&test, SOURCE, WRITE_DELETE, test.ids[3], 0);
    cr_assert_geq(move_primary(&test, SOURCE)->move->export.stream.row_count, 8);
    test.dropped_kind = 0;
    test.snapshot = 0;
    move_run_for(&test, SECOND_US);
    for (int restarts = 0; restarts < 2; restarts++) {
        move_assert_done(&test, SOURCE, TARGET, ROWS - 1);
        cr_assert_eq(move_read(&test, TARGET, 1, 0), 104);
        cr_assert_eq(move_read(&test, TARGET, 2, 0), 200);
        cr_assert_eq(move_read(&test, TARGET, 3, 0), WORLD_ABSENT);
        move_restart_all(&test, RESTART_FROM_LOG);
    }
    world_close(test.world);
}

/* The live snapshot keeps the source's old rows in its garbage queue, so the purge cannot remove
 * them. The replay after the restart imports the buckets before it has purged anything. */
Test(export, a_bucket_returns_without_the_rows_that_were_deleted_meanwhile) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    test.snapshot = world_snapshot(test.world);
    for (uint32_t i = 1; i <= 2; i++) move_write(&test, SOURCE, WRITE_PUT, test.ids[i], 100);
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    cr_assert(!fragment_is_empty(move_fragment(&test, 1, SOURCE)));
    for (uint32_t i = 2; i <= 3; i++) move_write(&test, TARGET, WRITE_DELETE, test.ids[i], 0);
    move_order(&test, TARGET, SOURCE, SECOND_US / 2);
    test.snapshot = 0;
    move_run_for(&test, SECOND_US);
    for (int restarts = 0; restarts < 2; restarts++) {
        move_assert_done(&test, TARGET, SOURCE, ROWS - 2);
        cr_assert_eq(move_read(&test, SOURCE, 1, 0), 100);
        cr_assert_eq(move_read(&test, SOURCE, 2, 0), WORLD_ABSENT);
        cr_assert_eq(move_read(&test, SOURCE, 3, 0), WORLD_ABSENT);
        move_restart_all(&test, RESTART_FROM_LOG);
    }
    world_close(test.world);
}

Test(export, a_bucket_returns_only_when_the_backup_has_purged_it) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct shard *backup = world_shard(test.world, 0, SOURCE);
    for (int i = 0; i < 20 && !move_has_stale_rows(backup); i++)
        move_order(&test, SOURCE, TARGET, TICK_US);
    cr_assert(!shard_leads(backup) && move_has_stale_rows(backup));
    backup->move->purge.resume_us = test.world->now_us + 3 * SECOND_US;
    move_run_for(&test, SECOND_US);
    cr_assert(!move_has_stale_rows(move_primary(&test, SOURCE)));
    move_order(&test, TARGET, SOURCE, SECOND_US);
    cr_assert(move_has_stale_rows(backup) && !move_is_importing(move_primary(&test, SOURCE)));
    cr_assert_eq(move_owned_count(&test, SOURCE), 0);
    move_run_for(&test, 3 * SECOND_US); /* The idle shard must find out without a commit. */
    move_assert_done(&test, TARGET, SOURCE, ROWS);
    world_close(test.world);
}

/* PURGE-6. The first checkpoint has the rows that leave, so its replay would have to purge them. */
Test(export, a_replay_after_the_return_of_a_bucket_passes_damage) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct shard_world *world = test.world;
    move_restart_all(&test, RESTART_FROM_CHECKPOINT);
    move_order(&test, SOURCE, TARGET, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    move_order(&test, TARGET, SOURCE, SECOND_US);
    move_assert_done(&test, TARGET, SOURCE, ROWS);
    world_power_off(world, 0);
    for (uint32_t i = 0; i < FAKE_FILES_MAX; i++) {
        struct fake_file *file = &world->nodes[0].disk->files[i];
        if (file->is_visible && file->file.kind == DISK_SORTED) file->now[20] ^= 1;
    }
    world_start(world, 0);
    world_run_for(world, SECOND_US);
    cr_assert_null(world->nodes[0].store->directory.damage);
    cr_assert(world->nodes[0].store->common.is_recovered);
    world_close(world);
}

/* PURGE-7 */
Test(export, no_bucket_arrives_while_a_damaged_replica_is_out_of_sync) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct group_disks *disks = &move_primary(&test, TARGET)->store->disks;
    for (int i = 0; i < 20; i++) {
        disks->others[0] = (struct group_disk){.node = 99, .incarnation = 1, .is_damaged = true};
        disks->other_count = 1;
        move_order(&test, SOURCE, TARGET, TICK_US);
        cr_assert(!move_is_importing(move_primary(&test, TARGET)));
    }
    cr_assert_gt(move_owned_count(&test, SOURCE), 0);
    disks->other_count = 0;
    move_order(&test, SOURCE, TARGET, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

Test(export, the_target_purges_the_rows_of_an_order_that_has_lapsed) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    move_assert_rows(&test, TARGET, ROWS);
    test.dropped_kind = MESSAGE_IMPORT;
    test.dropped_step = IMPORT_END;
    move_order(&test, 0, 0, MOVE_ORDER_US + MOVE_SILENCE_US + SECOND_US);
    move_assert_done(&test, TARGET, SOURCE, ROWS);
    world_close(test.world);
}

static void write_long_rows(struct move_world *test, uint32_t count) {
    for (uint32_t id = 1000; count > 0; id++) {
        if (!bucket_set_has(&test->buckets, move_bucket_of(test, id))) continue;
        const struct world_write write = {.shard = SOURCE,
                                          .statement = 1,
                                          .kind = WRITE_PUT,
                                          .id = id,
                                          .note_bytes = 15000,
                                          .mode = COMMIT_AFTER};
        cr_assert_eq(world_write(test->world, &write), STATUS_OK);
        count--;
    }
}

static bool drops_files(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_COPY_PIECE && message->copy_piece.bytes.size > 0;
}

/* IMPORT-4. The rows of the move exceed the log that node 0 retains for the learner. */
Test(export, a_move_does_not_make_a_learner_start_again) {
    enum { LONG_ROWS = 100 };
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct shard_world *world = test.world;
    world_kill(world, 1);
    move_run_for(&test, SECOND_US);
    write_long_rows(&test, LONG_ROWS);
    struct shard *source = move_primary(&test, SOURCE);
    log_tail_reset(&source->log.tail, source->log.appended);
    source->store->options.log_gap_bytes = 1;
    source->store->redo->options.held_bytes = 512 * KIB;
    world->drops = drops_files;
    world_start(world, 1);
    move_run_for(&test, SECOND_US);
    const struct following *learner = world_shard(world, 1, SOURCE)->following;
    cr_assert_eq(learner->copy_stage, COPY_FETCHING);
    const uint64_t join_id = learner->joined_us;
    move_order(&test, SOURCE, TARGET, 2 * SECOND_US);
    store_want_checkpoint(source->store);
    move_run_for(&test, 3 * SECOND_US);
    cr_assert_eq(learner->joined_us, join_id);
    world->drops = move_drops;
    move_run_for(&test, 6 * SECOND_US);
    cr_assert_eq(world->shards[SOURCE - 1].replica_count, 2);
    move_assert_done(&test, SOURCE, TARGET, ROWS + LONG_ROWS);
    world_close(world);
}

/* IMPORT-4 */
Test(export, no_bucket_arrives_while_a_backup_of_the_target_retains_its_log) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    test.world->format_level = FORMAT_LEVEL_0_12;
    world_publish(test.world);
    struct redo *redo = world_shard(test.world, 1, TARGET)->store->redo;
    uint32_t reader;
    cr_assert_eq(redo_reader_open(redo, SOURCE, move_primary(&test, SOURCE)->log.appended, &reader),
                 STATUS_OK);
    move_run_for(&test, 4 * TICK_US);
    move_order(&test, SOURCE, TARGET, SECOND_US);
    move_assert_rows(&test, TARGET, 0);
    cr_assert_eq(test.report.obstacle, MOVE_OBSTACLE_TARGET);
    redo_reader_close(redo, reader);
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

Test(export, a_portion_takes_at_most_its_share_of_the_memory) {
    enum { LONG_ROWS = 150 };
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    write_long_rows(&test, LONG_ROWS);
    move_copy_only(&test);
    uint64_t bytes = fragment_used_bytes(move_fragment(&test, 0, TARGET));
    cr_assert(bytes > WORLD_MEMORY / MOVE_MEMORY_SHARE / 4, "%zu", (size_t)bytes);
    cr_assert(bytes < WORLD_MEMORY / MOVE_MEMORY_SHARE * 9 / 8, "%zu", (size_t)bytes);
    test.snapshot = 0;
    move_run_for(&test, 3 * SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS + LONG_ROWS);
    world_close(test.world);
}

Test(export, a_full_target_refuses_until_it_has_room) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    struct memory *memory = &test.world->nodes[0].store->common.memory;
    uint32_t pages[WORLD_MEMORY / MEMORY_PAGE_BYTES], count = 0;
    for (uint32_t round = 0; round < 3; round++) { /* Eviction frees some pages in between. */
        move_run_for(&test, SECOND_US / 2);
        while (memory_take(memory, MEMORY_PAGE_BYTES, MEMORY_GROW, &pages[count]) == STATUS_OK)
            count++;
    }
    move_order(&test, SOURCE, TARGET, SECOND_US / 2);
    cr_assert_eq(test.report.obstacle, MOVE_OBSTACLE_MEMORY);
    move_assert_rows(&test, TARGET, 0);
    while (count > 0) memory_give(memory, pages[--count], MEMORY_PAGE_BYTES);
    move_run_for(&test, 2 * SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

static void drop_table(struct move_world *test, uint16_t shard) {
    struct message *message = world_request(test->world, MESSAGE_SCHEMA, shard);
    message->put_schema =
        (struct put_schema){.schema_change = SCHEMA_DROP, .table_id = WORLD_TABLE, .version = 2};
    cr_assert_eq(world_ask(test->world, message)->done.status, STATUS_OK);
}

Test(export, rows_of_a_table_that_the_target_lacks_wait_until_the_source_drops_it) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    drop_table(&test, TARGET);
    move_order(&test, SOURCE, TARGET, SECOND_US);
    cr_assert_eq(move_owned_count(&test, TARGET), 0);
    uint64_t move_id = move_primary(&test, SOURCE)->move->export.move_id;
    drop_table(&test, SOURCE);
    move_run_for(&test, SECOND_US / 2);
    cr_assert_eq(move_owned_count(&test, TARGET), bucket_set_count(&test.buckets));
    cr_assert_eq(move_primary(&test, SOURCE)->move->export.move_id, move_id);
    world_close(test.world);
}

Test(export, a_target_ends_a_move_whose_rows_are_malformed) {
    for (int flaw = 0; flaw < 3; flaw++) {
        struct move_world test;
        move_world_open(&test, DURABILITY_SYNC);
        move_copy_only(&test);
        struct shard_world *world = test.world;
        const struct move_import *import = &move_primary(&test, TARGET)->move->import;
        uint32_t foreign = 1;
        while (bucket_set_has(&test.buckets, move_bucket_of(&test, foreign))) foreign++;
        const struct record_row row = {
            WORLD_TABLE, 1, world_key(world, flaw == 0 ? foreign : test.ids[ROWS]),
            world_row(world, flaw == 2 ? test.ids[ROWS] : foreign, 0, 0)};
        struct buffer rows = buffer_of(&world->arena);
        record_row_append(&rows, &row);
        rows.size -= flaw == 2;
        struct message *message = world_request(world, MESSAGE_IMPORT, TARGET);
        message->import = (struct import){.from_shard = SOURCE,
                                          .move_id = import->move_id,
                                          .sequence = import->accepted + 1,
                                          .step = IMPORT_ROWS,
                                          .rows = buffer_slice(&rows)};
        (void)world_ask(world, message);
        cr_assert(!import->is_open);
        test.snapshot = 0;
        move_run_for(&test, SECOND_US);
        move_assert_done(&test, SOURCE, TARGET, ROWS);
        world_close(world);
    }
}

Test(export, the_source_is_contended_only_if_the_target_has_clients) {
    for (uint32_t has_clients = 0; has_clients < 2; has_clients++) {
        struct move_world test;
        move_world_open(&test, DURABILITY_SYNC);
        struct store_common *source = move_primary(&test, SOURCE)->store;
        struct store_common *target = move_primary(&test, TARGET)->store;
        cr_assert_neq(source, target);
        source->options.step_rows = 4;
        move_run_for(&test, SECOND_US);
        source->scheduler.peer_clients_until_us = 0;
        if (has_clients) target->scheduler.clients_until_us = UINT64_MAX;
        move_order(&test, SOURCE, TARGET, SECOND_US);
        move_assert_done(&test, SOURCE, TARGET, ROWS);
        cr_assert_eq(source->scheduler.peer_clients_until_us > 0, has_clients);
        world_close(test.world);
    }
}
