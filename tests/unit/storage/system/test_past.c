/* test_past.c: tests the list of restore points, and the reads of them. */
#include "tests/unit/storage/shard_world.h"

#include "storage/node/past.h"
#include "storage/system/private.h"

#include <criterion/criterion.h>

#define SECOND_US ((uint64_t)1000000)
#define DAY_US    (86400 * SECOND_US)

/* No point is taken before the controller's first write has created the dictionary. */
static struct shard_world *world_with_history(uint32_t node_count) {
    struct shard_world *world = world_open(node_count, 2);
    world->format_level = FORMAT_LEVEL_0_12;
    world_publish(world);
    world_create_table(world);
    struct message *write = world_request(world, MESSAGE_DICTIONARY_WRITE, SHARD_SYSTEM);
    write->dictionary_write =
        (struct dictionary_write){.dictionary_id = 1, .epoch = 1, .revision = 1};
    world_send(world, write);
    world_run_for(world, SECOND_US);
    return world;
}

static struct shard *system_of(struct shard_world *world) {
    return world_shard(world, (uint32_t)world_primary(world, SHARD_SYSTEM), SHARD_SYSTEM);
}

static void report_no_snapshot(struct shard_world *world) {
    struct message *message = world_request(world, MESSAGE_LIVE, SHARD_SYSTEM);
    message->live =
        (struct live){WORLD_INCARNATION, LIVE_IS_ALL, SLICE_EMPTY, message->header.request_id};
    world_send(world, message);
    world_run_for(world, SECOND_US);
}

/* Writes the row, and returns the restore point that follows. */
static uint64_t put(struct shard_world *world, enum write_kind kind, int32_t k) {
    const struct world_write write = {
        .shard = 2, .kind = kind, .id = 1, .k = k, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    report_no_snapshot(world);
    world_run_for(world, 4 * SECOND_US);
    const struct system_past *past = &system_of(world)->system->past;
    cr_assert_gt(past->point_count, 0);
    return past->points[past->point_count - 1].point.timestamp;
}

static int32_t read_at(struct shard_world *world, uint64_t point) {
    struct message *read = world_read_message(world, 2, 1, point);
    read->read.is_past = 1;
    world_send(world, read);
    world_run_for(world, SECOND_US);
    return world_read_result(world, read);
}

Test(past, points_stay_readable_through_a_failover_until_they_are_erased) {
    struct shard_world *world = world_with_history(2);
    const uint64_t first = put(world, WRITE_PUT, 1), second = put(world, WRITE_PUT, 2),
                   third = put(world, WRITE_DELETE, 0);
    for (uint32_t i = 0; i < 2; i++) {
        cr_assert_eq(read_at(world, first), 1);
        cr_assert_eq(read_at(world, second), 2);
        cr_assert_eq(read_at(world, third), WORLD_ABSENT);
        if (i == 0) world_kill(world, (uint32_t)world_primary(world, SHARD_SYSTEM));
        report_no_snapshot(world);
    }
    struct message *erase = world_request(world, MESSAGE_PAST_REQUEST, SHARD_SYSTEM);
    erase->past_request = (struct past_request){.op = PAST_ERASE, .time_us = UINT64_MAX};
    cr_assert_eq(world_ask(world, erase)->past_reply.status, STATUS_OK);
    report_no_snapshot(world);
    cr_assert_eq(read_at(world, first), WORLD_REFUSED);
    world_close(world);
}

Test(past, the_list_survives_a_restart_from_a_checkpoint_and_the_log) {
    struct shard_world *world = world_with_history(1);
    const uint64_t first = put(world, WRITE_PUT, 1);
    struct store_common *store = &world->nodes[0].store->common;
    const uint64_t count = store_checkpoint_next(store);
    store_want_checkpoint(store);
    const uint64_t second = put(world, WRITE_PUT, 2);
    cr_assert_geq(store_checkpoint_count(store), count);
    const uint64_t third = put(world, WRITE_PUT, 3);
    world_power_off(world, 0);
    world_start(world, 0);
    world_run_for(world, SECOND_US);
    report_no_snapshot(world);
    cr_assert_eq(read_at(world, first), 1);
    cr_assert_eq(read_at(world, second), 2);
    cr_assert_eq(read_at(world, third), 3);
    world_close(world);
}

static struct done commit_row(struct shard_world *world, uint32_t id) {
    const uint64_t txn = world_fresh_txn(world);
    const struct world_write write = {
        .shard = 2, .txn = txn, .request = 1, .kind = WRITE_PUT, .id = id, .k = (int32_t)id};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    struct message *message = world_request(world, MESSAGE_COMMIT, 2);
    message->commit = (struct commit){WORLD_INCARNATION, txn, 1, SLICE_EMPTY};
    return world_ask(world, message)->done;
}

Test(past, the_log_position_tells_commits_with_one_timestamp_apart) {
    struct shard_world *world = world_with_history(1);
    put(world, WRITE_PUT, 1);
    const struct done commits[] = {commit_row(world, 2), commit_row(world, 3)};
    cr_assert_eq(commits[0].timestamp, commits[1].timestamp);
    const uint64_t point = put(world, WRITE_PUT, 4);
    for (uint32_t i = 0; i < ARRAY_COUNT(commits); i++) {
        struct message *scan = world_read_message(world, 2, 0, point);
        struct buffer ranges = buffer_of(&world->arena);
        pack_range(&ranges, &(struct pack_range){.flags = RANGE_LOWER_NONE | RANGE_UPPER_NONE});
        scan->read.position_kind = POSITION_RANGES;
        scan->read.positions = buffer_slice(&ranges);
        scan->read.is_past = 1;
        scan->read.changed_at = commits[i].timestamp;
        scan->read.changed_position = commits[i].position;
        world_send(world, scan);
        world_run_for(world, SECOND_US);
        cr_assert_eq(world_read_result(world, scan), (int32_t)i + 2);
        cr_assert_eq(world_answer(world, scan)->rows.row_count, 1);
    }
    world_close(world);
}

Test(past, a_daemon_that_has_missed_a_list_keeps_all_later_versions) {
    struct shard_world *world = world_with_history(1);
    put(world, WRITE_PUT, 1);
    struct store *store = world->nodes[0].store;
    const struct store_past *past = &store->common.past;
    const uint64_t below = past->points.below;
    struct horizon horizon = {
        .complete_below = below + 9, .points_below = below + 9, .past_serial = past->serial + 1};
    store_past_on_horizon(store, &horizon);
    cr_assert_eq(past->points.below, below);
    horizon.past_serial = past->serial;
    store_past_on_horizon(store, &horizon);
    cr_assert_eq(past->points.below, below + 9);
    world_close(world);
}

Test(past, an_idle_cluster_logs_no_point) {
    struct shard_world *world = world_with_history(1);
    put(world, WRITE_PUT, 1);
    const uint64_t position = system_of(world)->log.appended;
    world_run_for(world, 60 * SECOND_US);
    cr_assert_eq(system_of(world)->log.appended, position);
    world_close(world);
}

/* Two days of points, ten seconds apart, in a window of one day. */
Test(past, thinning_bounds_the_points_and_their_distances) {
    struct shard_world *world = world_with_history(1);
    report_no_snapshot(world);
    struct shard *shard = system_of(world);
    struct system_past *past = &shard->system->past;
    past_forget(past, shard->system->source);
    struct arena arena;
    uint64_t now_us = 0;
    for (uint64_t i = 1; now_us < 3 * DAY_US; i++) {
        now_us = DAY_US + i * 10 * SECOND_US;
        shard->store->wall_offset_us = now_us - shard->store->now_us;
        shard->store->clock.offset_us = (int64_t)shard->store->wall_offset_us;
        arena_open(&arena, &world->chunks, 0);
        struct buffer point = buffer_of(&arena);
        past_point_pack(&point, &(struct past_point){.timestamp = i, .time_us = now_us});
        struct record_past record = {.serial = i, .points = buffer_slice(&point)};
        past_thin(shard, DAY_US, 0, &record, &arena);
        cr_assert_eq(past_apply(past, &record, shard->system->source), STATUS_OK);
        arena_close(&arena);
    }
    cr_assert_lt(past->point_count, 400);
    cr_assert_leq(past->points[0].point.time_us, now_us - DAY_US);
    cr_assert_gt(past->points[1].point.time_us, now_us - DAY_US);
    for (uint32_t i = 1; i < past->point_count; i++) {
        const uint64_t older_us = past->points[i - 1].point.time_us;
        cr_assert_leq(past->points[i].point.time_us - older_us,
                      MAX((now_us - older_us) / 32, 10 * SECOND_US));
    }
    world_close(world);
}
