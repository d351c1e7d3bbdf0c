/* test_system_shard.c: tests of the snapshot counter, AUTO_INCREMENT counters and the GC horizon.
 */
#include "tests/unit/storage/shard_world.h"

#include "storage/inspect.h"
#include "storage/system/private.h"

#include <criterion/criterion.h>

static const struct sequence_reply *draw(struct shard_world *world, uint32_t table, uint64_t count,
                                         uint64_t at_least) {
    struct message *message = world_request(world, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    message->sequence = (struct sequence){.table_id = table, .count = count, .at_least = at_least};
    const struct message *answer = world_ask(world, message);
    cr_assert(answer != NULL && answer->sequence_reply.status == STATUS_OK);
    return &answer->sequence_reply;
}

Test(system_shard, values_of_a_sequence_are_given_once) {
    struct shard_world *world = world_open(1, 1);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 1);
    cr_assert_eq(draw(world, 3, 10, 0)->first, 2);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 12);
    cr_assert_eq(draw(world, 4, 1, 0)->first, 1);
    /* an explicit value raises the counter (X11) */
    cr_assert_eq(draw(world, 3, 0, 1000)->count, 0);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 1000);
    world_power_off(world, 0);
    world_start(world, 0);
    world_run_for(world, 200000);
    cr_assert_gt(draw(world, 3, 1, 0)->first, 1000);
    world_close(world);
}

/* A counter that was removed begins at 1 again. Table ids are never reused, so only a test can see
 * that. */
Test(system_shard, counters_are_dropped_with_their_table) {
    struct shard_world *world = world_open(1, 1);
    const uint32_t names[] = {WORLD_TABLE, WORLD_TABLE | SEQUENCE_ROW_ID_BIT, WORLD_TABLE + 100};
    world_create_table(world);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++) draw(world, names[i], 5, 0);
    cr_assert_eq(world_change_schema(world, SCHEMA_DROP, WORLD_TABLE, 2), STATUS_OK);
    for (size_t i = 0; i < ARRAY_COUNT(names); i++)
        cr_expect_eq(draw(world, names[i], 1, 0)->first, 1, "counter %zu", i);
    world_close(world);
}

static bool drop_confirms(struct shard_world *world, const struct message *message) {
    (void)world;
    return message->header.kind == MESSAGE_CONFIRM;
}

Test(system_shard, a_sequence_request_is_not_answered_without_a_leader_check) {
    struct shard_world *world = world_open(2, 1);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 1);
    world->drops = drop_confirms;
    world_run_for(world, STORE_LEASE_US);
    struct message *request = world_request(world, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    request->sequence = (struct sequence){.table_id = 3, .count = 1};
    cr_assert_null(world_ask(world, request));
    world->drops = NULL;
    world_run_for(world, 300000);
    cr_assert_eq(world_answer(world, request)->sequence_reply.first, 2);
    world_close(world);
}

Test(system_shard, few_sequence_requests_write_a_record) {
    struct shard_world *world = world_open(1, 1);
    const struct shard *shard = world_shard(world, 0, SHARD_SYSTEM);
    uint64_t before = shard->log.appended;
    for (uint64_t i = 1; i <= 1000; i++) cr_assert_eq(draw(world, 3, 1, 0)->first, i);
    cr_expect_lt(shard->log.appended - before, 6);
    world_close(world);
}

static struct shard_world *world_that_lowers(uint32_t node_count) {
    struct shard_world *world = world_open(node_count, 1);
    world->format_level = FORMAT_LEVEL_0_12;
    world_publish(world);
    world_run(world);
    return world;
}

static struct message *return_request(struct shard_world *world, uint64_t first, uint64_t end) {
    struct message *message = world_request(world, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    message->sequence = (struct sequence){.table_id = 3, .unused_first = first, .unused_end = end};
    return message;
}

/* SYSTEM-SEQUENCE-4 */
Test(system_shard, only_the_last_values_are_taken_back) {
    struct shard_world *world = world_that_lowers(1);
    cr_assert_eq(draw(world, 3, 16, 0)->first, 1);
    cr_assert_eq(draw(world, 3, 16, 0)->first, 17);
    cr_assert_eq(world_ask(world, return_request(world, 5, 17))->sequence_reply.first, 33);
    cr_assert_eq(world_ask(world, return_request(world, 20, 33))->sequence_reply.first, 20);
    world_power_off(world, 0);
    world_start(world, 0);
    world_run_for(world, 200000);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 20);
    world_close(world);
}

Test(system_shard, values_that_another_daemon_has_seen_as_taken_are_not_taken_back) {
    struct shard_world *world = world_that_lowers(1);
    cr_assert_eq(draw(world, 3, 16, 0)->first, 1);
    struct message *read = world_request(world, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    read->sequence = (struct sequence){.table_id = 3};
    read->header.from_incarnation++;
    world_send(world, read);
    world_run(world);
    cr_assert_eq(world_ask(world, return_request(world, 5, 17))->sequence_reply.first, 17);
    world_close(world);
}

/* SYSTEM-SEQUENCE-3 */
Test(system_shard, a_draw_behind_a_lowered_limit_reserves_its_values_again) {
    struct shard_world *world = world_that_lowers(2);
    cr_assert_eq(draw(world, 3, 1, 0)->first, 1);
    world_send(world, return_request(world, 2, 2));
    cr_assert_eq(draw(world, 3, 5, 0)->first, 2);
    world_kill(world, (uint32_t)world_primary(world, SHARD_SYSTEM));
    world_run_for(world, 1000000);
    cr_assert_geq(draw(world, 3, 1, 0)->first, 7);
    world_close(world);
}

Test(system_shard, snapshots_rise_over_restarts) {
    struct shard_world *world = world_open(1, 2);
    uint64_t last = 0;
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < 5; i++) {
            uint64_t snapshot = world_snapshot(world);
            cr_assert_gt(snapshot, last);
            last = snapshot;
        }
        world_power_off(world, 0);
        world_start(world, 0);
        world_run_for(world, 200000);
    }
    world_close(world);
}

static void live(struct shard_world *world, uint64_t complete_below, uint64_t snapshot) {
    struct message *message = world_request(world, MESSAGE_LIVE, SHARD_SYSTEM);
    uint8_t *bytes = arena_alloc(&world->arena, 8);
    store_le64(bytes, snapshot);
    message->live =
        (struct live){WORLD_INCARNATION, complete_below, slice_of(bytes, snapshot == 0 ? 0 : 8),
                      message->header.request_id};
    world_send(world, message);
    world_run_for(world, 100000);
}

/* A report of live snapshots that reaches a node which is not the primary must be refused, not
 * dropped. An idle SQL daemon would not repeat it, and old versions would stay forever. */
Test(system_shard, a_report_to_a_node_that_is_not_primary_is_refused) {
    struct shard_world *world = world_open(2, 1);
    for (uint16_t node = 0; node < 2; node++) {
        struct message *message = world_request(world, MESSAGE_LIVE, SHARD_SYSTEM);
        message->header.to_node = WORLD_NODE_FIRST + node;
        message->live =
            (struct live){WORLD_INCARNATION, 1, SLICE_EMPTY, message->header.request_id};
        const struct message *answer = world_ask(world, message);
        cr_assert_not_null(answer);
        cr_assert_eq(answer->done.status, node == 0 ? STATUS_OK : STATUS_WRONG_PRIMARY);
    }
    world_close(world);
}

Test(system_shard, versions_are_kept_until_their_snapshot_ends) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    struct world_write write = {
        .shard = 1, .kind = WRITE_PUT, .id = 1, .k = 0, .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK);
    uint64_t snapshot = world_snapshot(world);
    for (write.k = 1; write.k <= 50; write.k++) cr_assert_eq(world_write(world, &write), STATUS_OK);
    live(world, snapshot + 1, snapshot);
    cr_assert_eq(world_read(world, 1, 1, snapshot), 0);
    struct fragments *fragments = world_shard(world, 0, 1)->fragments;
    cr_assert_eq(inspect_garbage_of(fragments).version_count, 1);
    live(world, snapshot + 1, 0);
    cr_assert_eq(inspect_garbage_of(fragments).version_count, 0);
    cr_assert_eq(world_read(world, 1, 1, snapshot),
                 WORLD_REFUSED); /* the read fails instead of returning a wrong row */
    cr_assert_eq(world_read(world, 1, 1, 0), 50);
    world_close(world);
}

/* A new primary's FENCE request advances the snapshot counter although no snapshot is taken. Later
 * commits are then above the last GC horizon, so the horizon must advance too, or their old
 * versions would stay. */
Test(system_shard, a_write_only_workload_leaves_no_old_versions) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    live(world, 1, 0);
    struct message *fence = world_request(world, MESSAGE_FENCE, SHARD_SYSTEM);
    fence->fence.from_shard = 1;
    world_send(world, fence);
    struct world_write write = {
        .shard = 1, .kind = WRITE_PUT, .id = 1, .k = 0, .mode = COMMIT_AFTER};
    for (write.k = 1; write.k <= 50; write.k++) cr_assert_eq(world_write(world, &write), STATUS_OK);
    world_run_for(world, 100000);
    cr_assert_eq(inspect_garbage_of(world_shard(world, 0, 1)->fragments).version_count, 0);
    world_close(world);
}

Test(system_shard, a_snapshot_keeps_its_rows_when_memory_is_short) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    struct world_write write = {.shard = 1, .kind = WRITE_PUT, .mode = COMMIT_AFTER};
    for (write.id = 1; write.id <= 5000; write.id++)
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    uint64_t snapshot = world_snapshot(world);
    live(world, snapshot + 1, snapshot);
    write.k = 1;
    for (write.id = 1; write.id <= 5000; write.id++)
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    live(world, world_snapshot(world) + 1, snapshot);
    struct shard *shard = world_shard(world, 0, 1);
    cr_assert_eq(world_read(world, 1, 1, snapshot), 0);
    cr_assert_geq(inspect_garbage_of(shard->fragments).version_count, 5000);
    uint32_t cell;
    /* Memory becomes short but not full, so that the next writes can advance the GC horizon. */
    struct memory *memory = &shard->store->memory;
    while (memory_has_pages(memory, 8, MEMORY_GROW))
        cr_assert_eq(memory_take(memory, MEMORY_PAGE_BYTES, MEMORY_GROW, &cell), STATUS_OK);
    for (write.id = 1; write.id <= 2; write.id++)
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    live(world, world_snapshot(world) + 1, snapshot);
    cr_assert_lt(inspect_garbage_of(shard->fragments).version_count, 5000, "rows were evicted");
    for (uint32_t id = 1; id <= 5000; id += 97) cr_assert_eq(world_read(world, 1, id, snapshot), 0);
    cr_assert_eq(world_read(world, 1, 9, 0), 1);
    world_close(world);
}

Test(system_shard, nothing_is_collected_before_every_daemon_has_reported) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    struct world_write write = {
        .shard = 1, .kind = WRITE_PUT, .id = 1, .k = 0, .mode = COMMIT_AFTER};
    for (write.k = 1; write.k <= 20; write.k++) cr_assert_eq(world_write(world, &write), STATUS_OK);
    world_run_for(world, 500000);
    cr_assert_eq(world_shard(world, 0, 1)->horizon.complete_below, 0);
    live(world, 1, 0);
    cr_assert_gt(world_shard(world, 0, 1)->horizon.complete_below, 0);
    world_close(world);
}

static uint64_t horizon_of(struct shard_world *world, uint32_t node) {
    return world_shard(world, node, 1)->horizon.complete_below;
}

Test(system_shard, a_replica_that_becomes_in_sync_later_receives_the_horizon) {
    struct shard_world *world = world_open(2, 1);
    world_kill(world, 1);
    world_run_for(world, 2000000);
    live(world, world_snapshot(world) + 1, 0);
    world_start(world, 1);
    world_run_for(world, 3000000);
    cr_assert_eq(world->shards[0].replica_count, 2);
    cr_assert_gt(horizon_of(world, 0), 0);
    cr_assert_eq(horizon_of(world, 1), horizon_of(world, 0));
    world_close(world);
}

/* Sends the first report of the SQL daemon's next incarnation, which no configuration lists yet. */
static void report_early(struct shard_world *world, uint64_t snapshot) {
    struct buffer snapshots = buffer_of(&world->arena);
    pack_u64(&snapshots, snapshot);
    struct message *message = world_request(world, MESSAGE_LIVE, SHARD_SYSTEM);
    message->live = (struct live){WORLD_INCARNATION + 1, LIVE_IS_ALL, buffer_slice(&snapshots), 1};
    cr_assert_eq(world_ask(world, message)->done.status, STATUS_OK);
}

/* Gives the horizon a configuration, and lets the system shard publish the result. */
static void horizon_configure(struct shard_world *world,
                              const struct cluster_configuration *configuration) {
    horizon_on_configuration(world_shard(world, 0, SHARD_SYSTEM), configuration);
    draw(world, 3, 1, 0); /* Any request makes the store set its timer. */
    world_run_for(world, 100000);
}

/* HORIZON-4 */
Test(system_shard, a_report_outlasts_a_configuration_that_predates_its_daemon) {
    struct shard_world *world = world_open(1, 1);
    uint64_t snapshot = world_snapshot(world);
    report_early(world, snapshot);
    world_publish(world);
    struct configuration_node daemon = {
        .node = WORLD_DAEMON, .role = ROLE_SQL, .is_live = 1, .incarnation = WORLD_INCARNATION + 1};
    horizon_configure(world, &(struct cluster_configuration){.node_count = 1, .nodes = &daemon});
    cr_assert_gt(horizon_of(world, 0), snapshot);
    cr_assert_eq(world_shard(world, 0, 1)->horizon.snapshot_count, 1);
    world_close(world);
}

Test(system_shard, an_early_report_ends_with_a_daemon_that_was_never_listed) {
    struct shard_world *world = world_open(1, 1);
    uint64_t snapshot = world_snapshot(world);
    report_early(world, snapshot);
    uint32_t ended = WORLD_INCARNATION + 1;
    horizon_configure(world, &(struct cluster_configuration){.ended_count = 1, .ended = &ended});
    cr_assert_gt(horizon_of(world, 0), snapshot);
    cr_assert_eq(world_shard(world, 0, 1)->horizon.snapshot_count, 0);
    world_close(world);
}

static bool drops_horizon(struct shard_world *world, const struct message *message) {
    return message->header.kind == MESSAGE_HORIZON &&
           message->header.to_node != world->shards[0].primary;
}

Test(system_shard, the_published_horizon_is_resent_over_a_new_connection) {
    struct shard_world *world = world_open(2, 1);
    world->drops = drops_horizon;
    live(world, world_snapshot(world) + 1, 0);
    cr_assert_eq(horizon_of(world, 1), 0);
    world->drops = NULL;
    world_run_for(world, 1000000);
    cr_assert_eq(horizon_of(world, 1), 0);
    world_connect(world, 1);
    world_run_for(world, 100000);
    cr_assert_gt(horizon_of(world, 1), 0);
    world_close(world);
}

static struct message *snapshot_request(struct shard_world *world, uint32_t incarnation) {
    struct message *request = world_request(world, MESSAGE_SNAPSHOT, SHARD_SYSTEM);
    request->snapshot = (struct snapshot){
        .incarnation = incarnation, .count = 1, .sequence = request->header.request_id};
    return request;
}

/* CLOCK-3 */
Test(system_shard, the_requests_of_one_turn_share_a_snapshot) {
    struct shard_world *world = world_open(1, 1);
    uint64_t before = world_ask(world, snapshot_request(world, 1))->snapshot_reply.snapshot;
    struct message *one = snapshot_request(world, 1);
    struct message *other = snapshot_request(world, WORLD_INCARNATION);
    world_send(world, one);
    uint64_t shared = world_ask(world, other)->snapshot_reply.snapshot;
    cr_assert_gt(shared, before);
    cr_assert_eq(world_answer(world, one)->snapshot_reply.snapshot, shared);
    cr_assert_gt(world_snapshot(world), shared);
    world_close(world);
}

Test(system_shard, other_shards_get_their_commit_timestamp_floor_from_it) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    uint64_t snapshot = 0;
    for (int i = 0; i < 10; i++) snapshot = world_snapshot(world);
    struct world_write write = {
        .shard = 2, .kind = WRITE_PUT, .id = 2, .k = 5, .mode = COMMIT_AFTER};
    struct message *message = world_write_message(world, &write);
    const struct message *answer = world_ask(world, message);
    cr_assert_eq(answer->written.status, STATUS_OK);
    cr_assert_gt(answer->written.timestamp, snapshot); /* above every earlier snapshot (T4) */
    world_close(world);
}

static uint64_t put_now(struct shard_world *world, uint16_t shard, int32_t k) {
    struct world_write write = {
        .shard = shard, .kind = WRITE_PUT, .id = 1, .k = k, .mode = COMMIT_AFTER};
    const struct message *answer = world_ask(world, world_write_message(world, &write));
    cr_assert_eq(answer->written.status, STATUS_OK);
    return answer->written.timestamp;
}

static void counter_jump(struct shard_world *world, uint64_t counter) {
    world_shard(world, 0, SHARD_SYSTEM)->system->clock.counter = counter;
}

Test(system_shard, rows_keep_their_history_beyond_46_bits_of_time) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    put_now(world, 2, 1);
    counter_jump(world, (uint64_t)1 << 55);
    uint64_t snapshot = world_snapshot(world);
    cr_assert_gt(put_now(world, 2, 2), snapshot);
    live(world, snapshot + 1, snapshot);
    world_run_for(world, 200000);
    cr_assert_eq(world_read(world, 2, 1, snapshot), 1);
    cr_assert_gt(fragments_garbage_bytes(world_shard(world, 0, 2)->fragments), 0);
    live(world, LIVE_IS_ALL, 0);
    world_run_for(world, 200000);
    cr_assert_eq(fragments_garbage_bytes(world_shard(world, 0, 2)->fragments), 0);
    world_power_off(world, 0);
    world_start(world, 0);
    world_run_for(world, 200000);
    cr_assert_eq(world_read(world, 2, 1, world_snapshot(world)), 2);
    world_close(world);
}

Test(system_shard, an_exhausted_counter_is_an_error) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    counter_jump(world, TIMESTAMP_MAX - TIMESTAMP_MAX / 16 - 1);
    world_snapshot(world);
    struct message *message = world_request(world, MESSAGE_SNAPSHOT, SHARD_SYSTEM);
    message->snapshot = (struct snapshot){
        .incarnation = WORLD_INCARNATION, .count = 1, .sequence = message->header.request_id};
    cr_assert_eq(world_ask(world, message)->snapshot_reply.status, STATUS_OUT_OF_RANGE);
    put_now(world, 2, 1);
    cr_assert_eq(world_read(world, 2, 1, 0), 1);
    world_close(world);
}

Test(system_shard, the_counter_rises_under_writes_alone) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    for (uint16_t shard = 1; shard <= 2; shard++) {
        uint64_t before = put_now(world, shard, 1);
        world_shard(world, 0, SHARD_SYSTEM)->system->clock.floor_count += 65536;
        cr_assert_gt(put_now(world, shard, 2), before);
    }
    world_close(world);
}

static void tell_horizon(struct shard_world *world, uint64_t complete_below,
                         uint64_t live_snapshot) {
    struct buffer live = buffer_of(&world->arena);
    if (live_snapshot != 0) pack_u64(&live, live_snapshot);
    struct message *message = world_request(world, MESSAGE_HORIZON, 1);
    message->header.shard = 0;
    message->horizon =
        (struct horizon){.complete_below = complete_below, .snapshots = buffer_slice(&live)};
    world_send(world, message);
    world_run(world);
}

/* A later report must not make the versions of an ended snapshot readable again (V1). */
Test(system_shard, a_snapshot_that_has_ended_does_not_return) {
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    uint64_t snapshot = world_snapshot(world);
    tell_horizon(world, snapshot + 10, snapshot);
    cr_assert_eq(world_read(world, 1, 1, snapshot), WORLD_ABSENT);
    tell_horizon(world, snapshot + 20, 0);
    tell_horizon(world, snapshot + 30, snapshot);
    cr_assert_eq(world_read(world, 1, 1, snapshot), WORLD_REFUSED);
    world_close(world);
}
