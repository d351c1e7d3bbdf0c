/* test_evict.c: tests a store whose rows exceed its memory: eviction, the limits, and the warm-up.
 */
#include "storage/rows/fragment_spill.h"
#include "tests/unit/storage/shard_world.h"

#include <criterion/criterion.h>

#define MEMORY_BYTES (3 * MIB)
#define ROW_BYTES    4000
#define ROW_COUNT    1200 /* about twice the memory */
#define HOT_COUNT    20

static void restart(struct shard_world *world, uint32_t node, size_t memory_bytes) {
    world->memory_bytes = memory_bytes;
    world_kill(world, node);
    world_start(world, node);
    world_run_for(world, 3000000);
    cr_assert_null(world->nodes[node].stopped, "%s", world->nodes[node].stopped);
}

static struct shard_world *small_world(uint32_t node_count) {
    struct shard_world *world = world_open(node_count, 1);
    for (uint32_t i = 0; i < node_count; i++) restart(world, i, MEMORY_BYTES);
    world_create_table(world);
    return world;
}

static enum status write_patiently(struct shard_world *world, const struct world_write *write) {
    struct message *request = world_write_message(world, write);
    const struct message *answer = world_ask(world, request);
    for (uint32_t i = 0; i < 50 && answer == NULL; i++) {
        world_run_for(world, 10000);
        answer = world_answer(world, request);
    }
    return answer == NULL ? STATUS_TIMEOUT : (enum status)answer->written.status;
}

static void put(struct shard_world *world, uint32_t id, int32_t k) {
    const struct world_write write = {.shard = 1,
                                      .kind = WRITE_PUT,
                                      .id = id,
                                      .k = k,
                                      .note_bytes = ROW_BYTES,
                                      .mode = COMMIT_AFTER};
    cr_assert_eq(write_patiently(world, &write), STATUS_OK, "row %u", id);
}

static struct fragment_cache_totals totals_of(struct shard_world *world, uint32_t node) {
    return fragments_cache_totals(world_shard(world, node, 1)->fragments);
}

static const struct fragment *table_of(struct shard_world *world) {
    return fragments_find(world_shard(world, 0, 1)->fragments, WORLD_TABLE);
}

static void hot_rows_read(struct shard_world *world) {
    for (uint32_t id = 0; id < HOT_COUNT; id++) cr_assert_eq(world_read(world, 1, id, 0), 1);
}

Test(evict, it_begins_when_memory_is_full_and_spares_the_hot_rows) {
    struct shard_world *world = small_world(1);
    const struct memory *memory = &world->nodes[0].store->common.memory;
    for (uint32_t id = 0; id < ROW_COUNT; id++) {
        put(world, id, 1);
        cr_assert_leq(memory_page_bytes_used(memory), memory_limit_bytes(memory));
        if (totals_of(world, 0).eviction_count > 0)
            cr_assert_gt(memory->used_bytes, memory_limit_bytes(memory) / 2);
    }
    cr_assert_gt(totals_of(world, 0).eviction_count, ROW_COUNT / 2);
    /* The cold reads take the hand past the hot row. */
    hot_rows_read(world);
    for (uint32_t id = HOT_COUNT; id < ROW_COUNT; id++) {
        cr_assert_eq(world_read(world, 1, ROW_COUNT + HOT_COUNT - 1 - id, 0), 1);
        const uint64_t miss_count = totals_of(world, 0).miss_count;
        cr_assert_eq(world_read(world, 1, 0, 0), 1);
        cr_assert_eq(totals_of(world, 0).miss_count, miss_count, "at row %u", id);
    }
    world_close(world);
}

Test(evict, an_old_snapshot_outlives_more_versions_than_fit) {
    struct shard_world *world = small_world(1);
    for (uint32_t id = 0; id < ROW_COUNT / 2; id++) put(world, id, 1);
    const uint64_t snapshot = world_snapshot(world);
    cr_assert_eq(world_read(world, 1, 0, snapshot), 1);
    for (uint32_t id = 0; id < ROW_COUNT / 2; id++) put(world, id, 2);
    for (uint32_t id = 0; id < ROW_COUNT / 2; id++)
        cr_assert_eq(world_read(world, 1, id, snapshot), 1);
    world_close(world);
}

/* L11 */
Test(evict, a_transaction_spills_rows_that_do_not_fit) {
    for (uint32_t commits = 0; commits < 2; commits++) {
        struct shard_world *world = small_world(2);
        const struct memory *memory = &world->nodes[0].store->common.memory;
        for (uint32_t id = 0; id < ROW_COUNT / 2; id++) put(world, id, 1);
        struct world_write write = {.shard = 1,
                                    .txn = 1,
                                    .statement = 1,
                                    .kind = WRITE_PUT,
                                    .k = 2,
                                    .note_bytes = ROW_BYTES};
        while (write.request < ROW_COUNT / 2) {
            write.id = write.request++;
            cr_assert_eq(write_patiently(world, &write), STATUS_OK);
            cr_assert_leq(memory_page_bytes_used(memory), memory_limit_bytes(memory));
        }
        cr_assert(fragments_have_spilled(world_shard(world, 0, 1)->fragments));
        cr_assert_eq(world_read(world, 1, 0, 0), 1);
        if (commits)
            cr_assert_eq(world_commit(world, 1, 1, write.request), STATUS_OK);
        else
            world_depose(world, 1);
        world_run_for(world, 3000000);
        cr_assert_not(fragments_have_spilled(world_shard(world, 0, 1)->fragments));
        for (uint32_t id = 0; id < ROW_COUNT / 2; id += 7)
            cr_assert_eq(world_read(world, 1, id, 0), commits ? 2 : 1);
        world_close(world);
    }
}

/* Holes that no compaction can close make memory short, although eviction has reached its goal. */
Test(evict, a_spilled_commit_ends_although_memory_is_fragmented) {
    enum { SLOT_BYTES = 512 };
    static uint32_t slots[MEMORY_BYTES / SLOT_BYTES];
    struct shard_world *world = small_world(1);
    struct memory *memory = &world->nodes[0].store->common.memory;
    struct world_write write = {
        .shard = 1, .txn = 1, .statement = 1, .kind = WRITE_PUT, .k = 2, .note_bytes = ROW_BYTES};
    while (write.request < ROW_COUNT / 2) {
        write.id = write.request++;
        cr_assert_eq(write_patiently(world, &write), STATUS_OK);
    }
    uint32_t count = 0;
    for (uint32_t round = 0; round < 4; round++) {
        world_run_for(world, 100000);
        while (memory_take(memory, SLOT_BYTES, MEMORY_GROW, &slots[count]) == STATUS_OK) count++;
    }
    for (uint32_t i = 0; i < count; i += 2) memory_give(memory, slots[i], SLOT_BYTES);
    cr_assert(memory_is_short(memory) &&
              fragments_have_spilled(world_shard(world, 0, 1)->fragments));
    cr_assert_eq(world_commit(world, 1, 1, write.request), STATUS_OK);
    world_run_for(world, 10000000);
    cr_assert_not(fragments_have_spilled(world_shard(world, 0, 1)->fragments));
    for (uint32_t i = 1; i < count; i += 2) memory_give(memory, slots[i], SLOT_BYTES);
    world_close(world);
}

/* ROWS-MEMORY-6. All versions of one row must fit into memory. */
Test(evict, a_transaction_that_does_not_fit_fails_and_the_others_go_on) {
    struct shard_world *world = small_world(1);
    for (uint32_t id = 0; id < 300; id++) put(world, id, 1);
    struct world_write write = {
        .shard = 1, .txn = 1, .statement = 1, .kind = WRITE_PUT, .k = 1, .note_bytes = ROW_BYTES};
    enum status status = STATUS_OK;
    while (status == STATUS_OK) {
        write.id = 1000;
        write.request++;
        status = write_patiently(world, &write);
    }
    cr_assert_eq(status, STATUS_FULL);
    cr_assert_gt((uint64_t)write.request * ROW_BYTES, MEMORY_BYTES / 2);
    for (uint32_t id = 0; id < 100; id++) put(world, id, 2);

    const struct memory *memory = &world->nodes[0].store->common.memory;
    world_run_for(world, 1000000);
    const uint64_t turn = memory->eviction.turn;
    world_run_for(world, 3000000);
    cr_assert_eq(memory->eviction.turn, turn, "the hand turns in an idle store");
    cr_assert_eq(world_commit(world, 1, 1, write.request), STATUS_OK);
    world_run_for(world, 1000000);
    cr_assert_not(memory_is_short(memory));
    world_close(world);
}

Test(evict, a_warm_up_fills_only_free_memory_and_resumes_when_there_is_more) {
    struct shard_world *world = small_world(1);
    for (uint32_t id = 0; id < ROW_COUNT; id++) put(world, id, 1);
    restart(world, 0, MEMORY_BYTES);
    cr_assert_gt(fragment_resident_count(table_of(world)), ROW_COUNT / 4);
    cr_assert_eq(totals_of(world, 0).eviction_count, 0);

    restart(world, 0, WORLD_MEMORY);
    cr_assert_not(fragment_has_cold_rows(table_of(world)));
    struct store *store = world->nodes[0].store;
    store_limit_memory(store, MEMORY_BYTES);
    world_run_for(world, 1000000);
    cr_assert_lt(store->common.memory.used_bytes, MEMORY_BYTES);
    store_limit_memory(store, WORLD_MEMORY);
    world_run_for(world, 1000000);
    cr_assert_not(fragment_has_cold_rows(table_of(world)));
    world_close(world);
}

Test(evict, a_backup_has_the_rows_that_are_only_read) {
    struct shard_world *world = small_world(2);
    for (uint32_t id = 0; id < ROW_COUNT; id++) put(world, id, 1);
    for (uint32_t i = 0; i < 20; i++) {
        hot_rows_read(world);
        world_run_for(world, 100000);
    }
    const uint32_t primary = (uint32_t)world_primary(world, 1);
    cr_assert_eq(totals_of(world, primary).miss_count, HOT_COUNT);
    world_kill(world, primary);
    world_run_for(world, 1000000);
    hot_rows_read(world);
    cr_assert_eq(totals_of(world, 1 - primary).miss_count, 0);
    world_close(world);
}

Test(evict, an_idle_store_frees_the_tombstones_of_a_partly_cold_table) {
    struct shard_world *world = small_world(1);
    for (uint32_t id = 0; id < ROW_COUNT; id++) put(world, id, 1);
    const struct world_write write = {.shard = 1, .kind = WRITE_DELETE, .mode = COMMIT_AFTER};
    cr_assert_eq(write_patiently(world, &write), STATUS_OK);
    struct shard *shard = world_shard(world, 0, 1);
    cr_assert(
        shard_take_horizon(shard, &(struct horizon){.complete_below = world_snapshot(world) + 1}));
    shard_want_collect(shard);
    world_run_for(world, 200000);
    cr_assert(fragments_have_parked_tombstones(shard->fragments));
    world_run_for(world, 5200000);
    cr_assert_not(fragments_have_parked_tombstones(shard->fragments));
    cr_assert_eq(world_read(world, 1, 0, 0), WORLD_ABSENT);
    world_close(world);
}

static void hand_over_request(struct shard_world *world, uint32_t node) {
    struct message *message = world_request(world, MESSAGE_HAND_OVER, 1);
    message->header.from_node = WORLD_META;
    message->hand_over = (struct hand_over){.node = (uint16_t)(WORLD_NODE_FIRST + node),
                                            .node_incarnation = world->nodes[node].incarnation};
    world_send(world, message);
    world_run_for(world, 20000);
}

/* WARM-UP-3 */
Test(evict, a_warm_up_delays_a_hand_over_for_a_limited_time) {
    struct shard_world *world = world_open(2, 1);
    world_create_table(world);
    for (uint32_t id = 0; id < 100; id++) put(world, id, 1);
    store_want_checkpoint(&world->nodes[1].store->common);
    world_run_for(world, 1000000);
    world_kill(world, 1);
    world_start(world, 1);
    /* While memory is short, the warm-up waits in the stage of the pinned tables. */
    struct memory *memory = &world->nodes[1].store->common.memory;
    for (uint32_t handle; !memory_is_short(memory);)
        cr_assert_eq(memory_take(memory, MEMORY_PAGE_BYTES, MEMORY_APPLY, &handle), STATUS_OK);
    world_run_for(world, 3000000);
    cr_assert_eq(world->shards[0].replica_count, 2);
    const struct horizon horizon = {.complete_below = world_snapshot(world) + 1};
    cr_assert(shard_take_horizon(world_shard(world, 1, 1), &horizon));
    hand_over_request(world, 1);
    cr_assert_eq(world_primary(world, 1), 0);
    world_run_for(world, 30000000);
    hand_over_request(world, 1);
    cr_assert_eq(world_primary(world, 1), 1);
    world_close(world);
}
