/* test_cut_over.c: tests for the transfer of ownership, with failures between its steps (E4a). */
#include "tests/unit/storage/move/move_world.h"

enum { HOLDER = 5 };

/* Runs a move until the source has ceded, and keeps that from the target. */
static void cede_unheard(struct move_world *test) {
    test->dropped_kind = MESSAGE_CESSION;
    move_order(test, SOURCE, TARGET, SECOND_US / 2);
    cr_assert_eq(move_owned_count(test, SOURCE), 0);
    cr_assert_eq(move_adopt_state(move_primary(test, TARGET)), ADOPT_ASKING);
}

Test(cut_over, a_ready_target_keeps_the_rows_through_a_power_failure_of_all) {
    for (int variant = 0; variant < 4; variant++) {
        struct move_world test;
        move_world_open(&test, variant % 2 == 0 ? DURABILITY_SYNC : DURABILITY_REPLICATED);
        cede_unheard(&test);
        move_restart_all(&test, variant < 2 ? RESTART_FROM_LOG : RESTART_FROM_CHECKPOINT);
        move_order(&test, 0, 0, 2 * MOVE_SILENCE_US);
        cr_assert_eq(move_owned_count(&test, SOURCE) + move_owned_count(&test, TARGET), 0);
        cr_assert(!move_is_settled(move_primary(&test, SOURCE)));
        cr_assert(!move_is_settled(move_primary(&test, TARGET)));
        test.dropped_kind = 0;
        move_run_for(&test, SECOND_US);
        move_assert_done(&test, SOURCE, TARGET, ROWS);
        cr_assert_eq(move_read(&test, TARGET, 7, 0), 7);
        world_close(test.world);
    }
}

Test(cut_over, a_new_replica_of_a_ready_target_gets_the_rows_and_the_promise) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    cede_unheard(&test);
    world_kill(test.world, 1);
    fake_disk_close(test.world->nodes[1].disk);
    test.world->nodes[1].disk = fake_disk_open(9);
    test.world->nodes[1].disk->in_order = true;
    world_start(test.world, 1);
    move_run_for(&test, 2 * SECOND_US);
    world_kill(test.world, 0);
    test.dropped_kind = 0;
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

/* Runs a move until the target is ready, while its answer is lost. */
static void promise_unheard(struct move_world *test) {
    move_copy_only(test);
    test->dropped_kind = MESSAGE_IMPORTED;
    test->snapshot = 0;
    move_run_for(test, TICK_US);
    cr_assert_eq(move_export_state(move_primary(test, SOURCE)), EXPORT_PROMISING);
    cr_assert_eq(move_adopt_state(move_primary(test, TARGET)), ADOPT_ASKING);
}

Test(cut_over, a_source_without_an_answer_lets_writers_in_again) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    promise_unheard(&test);
    const struct world_write write = {.shard = SOURCE,
                                      .statement = 1,
                                      .kind = WRITE_PUT,
                                      .id = test.ids[1],
                                      .k = 100,
                                      .mode = COMMIT_AFTER};
    struct message *request = world_write_message(test.world, &write);
    world_send(test.world, request);
    world_run_for(test.world, 1000);
    cr_assert_null(world_answer(test.world, request));
    world_run_for(test.world, 50000);
    cr_assert_eq(world_answer(test.world, request)->written.status, STATUS_OK);
    cr_assert_eq(move_adopt_state(move_primary(&test, TARGET)), ADOPT_IDLE);
    test.dropped_kind = 0;
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    cr_assert_eq(move_read(&test, TARGET, 1, 0), 100);
    world_close(test.world);
}

Test(cut_over, a_new_primary_of_the_source_refuses_the_round_of_the_old_one) {
    struct move_world test;
    move_world_open(&test, DURABILITY_REPLICATED);
    promise_unheard(&test);
    world_kill(test.world, 1);
    move_order(&test, 0, 0, MOVE_SILENCE_US + SECOND_US);
    move_assert_done(&test, TARGET, SOURCE, ROWS);
    world_close(test.world);
}

Test(cut_over, the_source_remembers_its_cession_until_the_target_confirms_it) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    test.dropped_kind = MESSAGE_CESSION_TAKEN;
    move_order(&test, SOURCE, TARGET, SECOND_US);
    cr_assert(move_is_settled(move_primary(&test, TARGET)) && !test.report.is_settled);
    move_restart_all(&test, RESTART_FROM_CHECKPOINT);
    cr_assert(!move_is_settled(move_primary(&test, SOURCE)));
    test.dropped_kind = 0;
    move_run_for(&test, SECOND_US);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    world_close(test.world);
}

Test(cut_over, the_target_serves_only_with_a_counter_above_the_reads_of_the_source) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    for (int i = 0; i < 3; i++) test.snapshot = world_snapshot(test.world);
    cr_assert_eq(move_read(&test, SOURCE, 1, test.snapshot), 1);
    test.dropped_kind = MESSAGE_FENCED;
    move_run_for(&test, SECOND_US / 2);
    cr_assert_eq(move_owned_count(&test, SOURCE) + move_owned_count(&test, TARGET), 0);
    test.dropped_kind = 0;
    move_run_for(&test, SECOND_US / 2);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    const struct shard *target = move_primary(&test, TARGET);
    cr_assert_geq(target->times.max_read_timestamp, test.snapshot);
    cr_assert_geq(target->times.max_commit_timestamp,
                  move_primary(&test, SOURCE)->times.max_commit_timestamp);
    world_close(test.world);
}

Test(cut_over, an_open_transaction_delays_only_its_own_bucket) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    move_copy_only(&test);
    const struct world_write write = {.shard = SOURCE,
                                      .txn = HOLDER,
                                      .request = 1,
                                      .statement = 1,
                                      .kind = WRITE_PUT,
                                      .id = test.ids[1],
                                      .k = 100};
    cr_assert_eq(world_write(test.world, &write), STATUS_OK);
    test.snapshot = 0;
    move_run_for(&test, 5 * SECOND_US);
    cr_assert_eq(move_owned_count(&test, SOURCE), 1);
    cr_assert_eq(test.report.obstacle, MOVE_OBSTACLE_TRANSACTION);
    cr_assert_eq(world_commit(test.world, SOURCE, HOLDER, 1), STATUS_OK);
    move_run_for(&test, SECOND_US / 2);
    move_assert_done(&test, SOURCE, TARGET, ROWS);
    cr_assert_eq(move_read(&test, TARGET, 1, 0), 100);
    world_close(test.world);
}

/* One node dies after each possible number of messages, and comes back. */
Test(cut_over, a_move_ends_whichever_node_dies_whenever) {
    for (uint32_t node = 0; node < 2; node++) {
        bool was_done = false;
        for (uint64_t count = 0; !was_done; count++) {
            struct move_world test;
            move_world_open(&test, count % 2 == 0 ? DURABILITY_SYNC : DURABILITY_REPLICATED);
            move_run_for(&test, TICK_US);
            struct message *order = world_request(test.world, MESSAGE_MOVE_BUCKETS, SOURCE);
            order->header.from_node = WORLD_META;
            order->move_buckets =
                (struct move_buckets){TARGET, bucket_set_encode(&test.world->arena, &test.buckets)};
            world_send(test.world, order);
            world_run_messages(test.world, count + 1);
            was_done = move_is_settled(move_primary(&test, SOURCE));
            world_power_off(test.world, node);
            move_order(&test, SOURCE, TARGET, SECOND_US / 2);
            world_start(test.world, node);
            move_run_for(&test, SECOND_US);
            move_assert_done(&test, SOURCE, TARGET, ROWS);
            world_close(test.world);
        }
    }
}

/* Asks the source's primary for a patch of the whole table, as a replica with that version does. */
static struct repair_rows source_patch(struct move_world *test, uint32_t ownership_version) {
    struct message *request = world_request(test->world, MESSAGE_REPAIR_READ, SOURCE);
    request->header.map_version = ownership_version;
    request->repair_read = (struct repair_read){.table_id = WORLD_TABLE};
    const struct repair_rows reply = world_ask(test->world, request)->repair_rows;
    cr_assert_eq(reply.status, STATUS_OK);
    return reply;
}

Test(cut_over, a_patch_omits_ceded_rows_and_holds_for_later_ownership_versions) {
    struct move_world test;
    move_world_open(&test, DURABILITY_SYNC);
    cr_assert_gt(source_patch(&test, 0).rows.size, 0);
    cr_assert_eq(source_patch(&test, 7).ownership_version, 7);
    while (move_owned_count(&test, SOURCE) > 0) move_order(&test, SOURCE, TARGET, TICK_US);
    cr_assert_eq(source_patch(&test, 1).rows.size, 0);
    cr_assert_gt(source_patch(&test, 0).rows.size, 0); /* That is the request of 0.11.0. */
    cr_assert_eq(source_patch(&test, 0).ownership_version, 1);
    move_assert_rows(&test, SOURCE, ROWS); /* The purge has not begun. */
    world_close(test.world);
}
