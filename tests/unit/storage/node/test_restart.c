/* test_restart.c: tests that a store can always restart within the memory in which it ran.
 *
 * The sizes are scaled down to 8 MiB of memory and rows of several kilobytes.
 */
#include "storage/inspect.h"
#include "storage/log/space.h"
#include "storage/system/private.h"
#include "tests/unit/storage/shard_world.h"

#include <criterion/criterion.h>

#define ROW_BYTES 8000 /* four rows fit in a page */

static void put_row_in(struct shard_world *world, uint16_t shard, uint32_t id, int32_t k,
                       uint32_t note_bytes) {
    struct world_write write = {.shard = shard,
                                .kind = WRITE_PUT,
                                .id = id,
                                .k = k,
                                .note_bytes = note_bytes,
                                .mode = COMMIT_AFTER};
    cr_assert_eq(world_write(world, &write), STATUS_OK, "row %u", id);
}

static void put_row(struct shard_world *world, uint32_t id, int32_t k, uint32_t note_bytes) {
    put_row_in(world, 1, id, k, note_bytes);
}

static void restart(struct shard_world *world) {
    world_kill(world, 0);
    world_start(world, 0);
    world_run_for(world, 3000000);
    cr_assert_null(world->nodes[0].stopped, "%s", world->nodes[0].stopped);
    cr_assert_eq(world_primary(world, 1), 0);
    struct task_disk *disk = fake_disk_task_disk(world->nodes[0].disk, &world->chunks);
    const char *difference =
        inspect_trees_of(world->nodes[0].store, disk, &world->arena).difference;
    cr_assert_null(difference, "%s", difference);
}

/* Scans the shard's checkpoint items, requesting `bytes` in each call. Returns the size of the
 * largest result. */
static size_t largest_part(struct shard_world *world, size_t bytes) {
    struct arena arena;
    arena_open(&arena, &world->chunks, 0);
    struct shard_items *scan = shard_items_begin(&arena, world_shard(world, 0, 1));
    size_t largest = 0;
    enum status status = STATUS_OK;
    while (status != STATUS_END) {
        if (status == STATUS_NOT_CACHED) world_run_for(world, 100000);
        struct buffer items = buffer_of(&arena);
        status = shard_items_next(scan, &items, bytes);
        largest = MAX(largest, items.size);
    }
    shard_items_end(scan);
    arena_close(&arena);
    return largest;
}

static void prepare_rows(struct shard_world *world, uint64_t txn, uint32_t rows) {
    for (uint32_t i = 0; i < rows; i++) {
        struct world_write write = {.shard = 1,
                                    .txn = txn,
                                    .request = i + 1,
                                    .statement = 1,
                                    .kind = WRITE_PUT,
                                    .id = (uint32_t)txn * 100 + i,
                                    .k = (int32_t)txn,
                                    .note_bytes = WORLD_NOTE_MAX};
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
    static const uint8_t both[4] = {1, 0, 2, 0};
    struct message *message = world_request(world, MESSAGE_PREPARE, 1);
    message->prepare = (struct prepare){.incarnation = WORLD_INCARNATION,
                                        .txn_number = txn,
                                        .request_count = rows,
                                        .first_shard = 1,
                                        .participants = slice_of(both, sizeof both)};
    const struct message *answer = world_ask(world, message);
    cr_assert(answer != NULL && answer->prepared.status == STATUS_OK);
}

static void complete(struct shard_world *world, uint64_t txn, uint64_t timestamp) {
    struct message *message = world_request(world, MESSAGE_COMPLETE, 1);
    message->complete = (struct complete){WORLD_INCARNATION, txn, timestamp};
    (void)world_ask(world, message);
}

Test(restart, a_part_of_items_holds_one_large_prepared_record) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    for (uint64_t txn = 1; txn <= 6; txn++) prepare_rows(world, txn, 8);
    size_t record_bytes = 8 * (WORLD_NOTE_MAX + 64) + 1024;
    cr_assert_leq(largest_part(world, 4096), 4096 + record_bytes);
    world_close(world);
}

/* A prepared transaction is decided while the scan of the shard is in progress (SHARD-ITEMS-2). */
Test(restart, a_transaction_decided_during_a_copy_is_complete_in_the_copy) {
    struct shard_world *world = world_open(1, 2);
    world_create_table(world);
    for (uint64_t txn = 1; txn <= 3; txn++) prepare_rows(world, txn, 2);
    struct arena arena;
    arena_open(&arena, &world->chunks, 0);
    struct shard_items *scan = shard_items_begin(&arena, world_shard(world, 0, 1));
    struct buffer items = buffer_of(&arena);
    uint32_t prepared = 0, rows = 0;
    cr_assert_eq(shard_items_next(scan, &items, 1), STATUS_OK);
    complete(world, 2, 1000000);
    while (shard_items_next(scan, &items, SIZE_MAX) != STATUS_END) world_run_for(world, 100000);
    shard_items_end(scan);
    struct slice rest = buffer_slice(&items);
    struct item item;
    while (item_next(&rest, &item) == STATUS_OK) {
        prepared += item.kind == ITEM_PREPARED;
        if (item.kind == ITEM_TABLE) rows += item.table.fragment.data[0];
    }
    cr_assert_eq(prepared, 2);
    cr_assert_eq(rows, 2);
    arena_close(&arena);
    world_close(world);
}

Test(restart, the_manifest_waits_for_a_commit_that_is_being_stamped) {
    enum { ROWS = 100 };
    struct shard_world *world = world_open(1, 1);
    world_create_table(world);
    struct shard *shard = world_shard(world, 0, 1);
    shard->store->options.step_rows = 4;
    struct world_write write = {.shard = 1, .txn = 1, .statement = 1, .kind = WRITE_PUT};
    while ((write.id = ++write.request) < ROWS) cr_assert_eq(world_write(world, &write), STATUS_OK);
    write.mode = COMMIT_AFTER;
    world_send(world, world_write_message(world, &write));
    for (uint32_t i = 0; i < 100 && list_is_empty(&shard->participants->stamping); i++)
        world_run_messages(world, 1);
    cr_assert(!list_is_empty(&shard->participants->stamping));
    struct shard_items *scan = shard_items_begin(&world->arena, shard);
    struct buffer items = buffer_of(&world->arena);
    while (shard_items_next(scan, &items, SIZE_MAX) != STATUS_END) world_run_for(world, 100000);
    shard_items_end(scan);
    struct slice rest = buffer_slice(&items);
    struct item item = {0};
    while (item.kind != ITEM_TABLE) cr_assert_eq(item_next(&rest, &item), STATUS_OK);
    cr_assert_eq(item.table.fragment.data[0], ROWS, "the row count");
    world_close(world);
}

static void tell_horizon(struct shard_world *world) {
    struct message *message = world_request(world, MESSAGE_HORIZON, 1);
    message->header.shard = 0;
    message->horizon.complete_below = world_shard(world, 0, 1)->times.max_commit_timestamp;
    world_send(world, message);
    world_run(world);
}

Test(restart, recovery_needs_no_more_memory_than_the_original_run) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    uint32_t row_count = 600; /* 60% of the memory */
    for (int32_t round = 1; round <= 3; round++)
        for (uint32_t id = 0; id < row_count; id++) {
            put_row(world, id, round, ROW_BYTES);
            if (id % 8 == 0) tell_horizon(world);
        }
    restart(world);
    for (uint32_t id = 0; id < row_count; id++) cr_assert_eq(world_read(world, 1, id, 0), 3);
    world_close(world);
}

/* Replay keeps old versions while half of the memory is free. One shard's old versions must then be
 * freed for the rows of another shard. */
Test(restart, old_versions_of_one_shard_make_room_for_the_rows_of_another) {
    struct shard_world *world = world_open_logged(2, 32 * MIB);
    world_create_table(world);
    for (int32_t round = 1; round <= 4; round++) {
        for (uint32_t id = 0; id < 100; id++) put_row(world, id, round, ROW_BYTES);
        tell_horizon(world);
    }
    for (uint32_t id = 0; id < 700; id++) put_row_in(world, 2, id, 7, ROW_BYTES);
    restart(world);
    for (uint32_t id = 0; id < 100; id++) cr_assert_eq(world_read(world, 1, id, 0), 4);
    for (uint32_t id = 0; id < 700; id++) cr_assert_eq(world_read(world, 2, id, 0), 7);
    world_close(world);
}

Test(restart, dropped_tables_leave_room_for_others) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world->table_count = 64;
    restart(world);
    for (uint32_t i = 1; i <= 300; i++) {
        cr_assert_eq(world_change_schema(world, SCHEMA_CREATE, 100 + i, 2 * i), STATUS_OK);
        cr_assert_eq(world_change_schema(world, SCHEMA_DROP, 100 + i, 2 * i + 1), STATUS_OK);
    }
    restart(world);
    cr_assert_eq(world_change_schema(world, SCHEMA_CREATE, 90000, 90000), STATUS_OK);
    world_close(world);
}

Test(restart, a_replay_needs_less_memory_than_its_rows) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    for (uint32_t id = 0; id < 600; id++) put_row(world, id, 1, ROW_BYTES);
    world->memory_bytes = WORLD_MEMORY / 2;
    restart(world);
    cr_assert_eq(world_read(world, 1, 299, 0), 1);
    world_close(world);
}

/* Writes as many bytes in one transaction as the memory has. Returns its number of requests. */
static uint32_t fill(struct shard_world *world, uint16_t shard) {
    struct world_write write = {.shard = shard,
                                .txn = shard,
                                .statement = 1,
                                .kind = WRITE_PUT,
                                .k = 1,
                                .note_bytes = ROW_BYTES};
    while (write.request < world->memory_bytes / ROW_BYTES) {
        write.id = 1000 * shard + write.request++;
        struct message *request = world_write_message(world, &write);
        if (world_ask(world, request) == NULL) world_run_for(world, 2000000);
        cr_assert_eq(world_answer(world, request)->written.status, STATUS_OK);
    }
    return write.request;
}

/* Two primaries accept rows at the same time, and each must also store the other's.  */
Test(restart, rows_accepted_by_two_primaries_at_once_fit_both_and_can_be_deleted) {
    struct shard_world *world = world_open(2, 2);
    world->memory_spare_bytes = WORLD_MEMORY / 4 * 3;
    world->memory_bytes = WORLD_MEMORY - world->memory_spare_bytes;
    for (uint32_t i = 0; i < 2; i++) {
        world_kill(world, i);
        world_start(world, i);
        world_run_for(world, 3000000);
    }
    world_depose(world, 2);
    world_run(world);
    cr_assert(world_primary(world, 1) == 0 && world_primary(world, 2) == 1);
    world_create_table(world);
    for (uint32_t id = 0; id < 260; id++) put_row(world, id, 1, ROW_BYTES);
    uint32_t counts[] = {fill(world, 1), fill(world, 2)};
    cr_assert(counts[0] > 200 && counts[1] > 200);
    for (uint16_t shard = 1; shard <= 2; shard++)
        cr_assert_eq(world_commit(world, shard, shard, counts[shard - 1]), STATUS_OK);
    world_run_for(world, 1000000);
    for (uint32_t i = 0; i < 2; i++) cr_assert_null(world->nodes[i].stopped);
    for (uint32_t id = 0; id < 260; id++) {
        struct world_write write = {
            .shard = 1, .kind = WRITE_DELETE, .id = id, .mode = COMMIT_AFTER};
        cr_assert_eq(world_write(world, &write), STATUS_OK, "row %u", id);
    }
    world_close(world);
}

/* Each allocation size class takes a whole page even for one row. So even a full, small store needs
 * enough reserve to apply one replicated row of each size. */
Test(restart, a_small_memory_fits_one_allocation_of_each_size_beside_its_rows) {
    struct shard_world *world = world_open(1, 1);
    world->memory_bytes = MIB;
    world->memory_spare_bytes = store_spare_bytes(MIB);
    restart(world);
    struct memory *memory = &world->nodes[0].store->common.memory;
    uint32_t handle;
    while (memory_take(memory, 8192, MEMORY_GROW, &handle) == STATUS_OK) {}
    for (size_t size = 16; size <= 16384; size = memory_class_bytes(size) + 1)
        cr_assert_eq(memory_take(memory, size, MEMORY_APPLY, &handle), STATUS_OK, "%zu", size);
    cr_assert_eq(memory_take(memory, 100000, MEMORY_APPLY, &handle), STATUS_OK);
    world_close(world);
}

static void checkpoint(struct shard_world *world) {
    struct store_common *store = &world->nodes[0].store->common;
    const uint64_t count = store_checkpoint_next(store);
    store_want_checkpoint(store);
    world_run_for(world, 1000000);
    cr_assert_geq(store_checkpoint_count(store), count);
}

/* DAMAGE-4 */
Test(restart, an_upgrade_causes_one_checkpoint) {
    world_use_old_format();
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    put_row(world, 1, 1, ROW_BYTES);
    checkpoint(world);
    world->format_level = FORMAT_LEVEL_0_10;
    restart(world);
    cr_assert_eq(store_checkpoint_count(&world->nodes[0].store->common), 1);
    restart(world);
    cr_assert_eq(store_checkpoint_count(&world->nodes[0].store->common), 0);
    world_close(world);
}

/* CHECKPOINT-6 */
Test(restart, the_files_of_the_older_checkpoint_survive_a_restart) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    for (int32_t round = 1; round <= 9; round++) {
        for (uint32_t id = 0; id < 40; id++) put_row(world, id, round, ROW_BYTES);
        tell_horizon(world);
        if (round == 1) checkpoint(world);
    }
    checkpoint(world);
    const uint64_t newest = store_checkpoint_count(&world->nodes[0].store->common);
    restart(world);
    fake_disk_file(world->nodes[0].disk, DISK_CHECKPOINT, newest)->now[40] ^= 1;
    restart(world);
    for (uint32_t id = 0; id < 40; id++) cr_assert_eq(world_read(world, 1, id, 0), 9);
    cr_assert_null(fake_disk_file(world->nodes[0].disk, DISK_CHECKPOINT, newest));
    cr_assert_eq(fake_disk_count(world->nodes[0].disk, DISK_CHECKPOINT), 2);
    world_close(world);
}

Test(restart, a_replay_pauses_while_the_write_buffers_are_full) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    for (uint32_t id = 0; id < 400; id++) put_row(world, id, 1, ROW_BYTES);
    world_kill(world, 0);
    world->nodes[0].disk->is_full = true;
    world_start(world, 0);
    world_run_for(world, 500000);
    const struct shard_log *log = &world_shard(world, 0, 1)->log;
    cr_assert(log->applied > 0 && log->applied < 80 && log->appended < 200);
    world->nodes[0].disk->is_full = false;
    world_run_for(world, 3000000);
    for (uint32_t id = 0; id < 400; id++) cr_assert_eq(world_read(world, 1, id, 0), 1);
    world_close(world);
}

static void commit_wide_rows(struct shard_world *world, uint32_t rows) {
    struct world_write write = {.shard = 1,
                                .txn = 1,
                                .statement = 1,
                                .kind = WRITE_PUT,
                                .k = 1,
                                .note_bytes = WORLD_NOTE_MAX};
    while (write.request < rows) {
        write.id = write.request++;
        cr_assert_eq(world_write(world, &write), STATUS_OK);
    }
    cr_assert_eq(world_commit(world, 1, 1, rows), STATUS_OK);
}

Test(restart, a_commit_of_wide_rows_enters_the_write_buffer_in_portions) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    world->memory_bytes = 256 * MIB; /* The PART records must stay in memory (L10). */
    world->write_buffer_bytes = 256 * KIB;
    restart(world);
    world->nodes[0].disk->is_full = true;
    commit_wide_rows(world, 100);
    cr_assert_lt(lsm_disk_usage(world->nodes[0].store->common.lsm).buffered_bytes, MIB);
    world->nodes[0].disk->is_full = false;
    checkpoint(world);
    restart(world);
    cr_assert_eq(world_read(world, 1, 99, 0), 1);
    world_close(world);
}

Test(restart, a_failed_fallback_keeps_the_files_of_the_newer_checkpoint) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    struct fake_disk *disk = world->nodes[0].disk;
    world_create_table(world);
    checkpoint(world);
    for (uint32_t id = 0; id < 250; id++) put_row(world, id, 1, ROW_BYTES);
    checkpoint(world);
    world_kill(world, 0);
    fake_disk_rot(fake_disk_file(disk, DISK_LOG, 1), 3 * MIB / 2);
    fake_disk_file(disk, DISK_CHECKPOINT, 2)->now[40] ^= 1;
    world_start(world, 0);
    world_run_messages(world, 1);
    cr_assert_not_null(world->nodes[0].store->directory.damage);
    fake_disk_file(disk, DISK_CHECKPOINT, 2)->now[40] ^= 1;
    restart(world);
    cr_assert_eq(world_read(world, 1, 249, 0), 1);
    world_close(world);
}

Test(restart, a_damaged_sorted_file_is_named) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    put_row(world, 1, 1, 100);
    checkpoint(world);
    world_kill(world, 0);
    fake_disk_file(world->nodes[0].disk, DISK_SORTED, 1)->now[20] ^= 1;
    world_start(world, 0);
    world_run(world);
    cr_assert_eq(lsm_damaged_file(world->nodes[0].store->common.lsm), 1);
    world_run_for(world, 3000000);
    cr_assert_eq(world_read(world, 1, 1, 0), WORLD_REFUSED);
    world_close(world);
}

static struct shard_world *world_replayed_over_damage(void) {
    struct shard_world *world = world_open_logged(1, 16 * MIB);
    world_create_table(world);
    put_row(world, 1, 1, 100);
    checkpoint(world);
    put_row(world, 1, 2, 100);
    put_row(world, 2, 2, 100); /* Its batch records that the update is confirmed. */
    world_kill(world, 0);
    fake_disk_file(world->nodes[0].disk, DISK_SORTED, 1)->now[20] ^= 1;
    world_start(world, 0);
    world_run(world);
    return world;
}

/* R13 */
Test(restart, a_replay_does_not_wait_for_a_damaged_block) {
    struct shard_world *world = world_replayed_over_damage();
    world_run_for(world, 3000000);
    cr_assert_null(world->nodes[0].store->directory.damage);
    for (uint32_t id = 1; id <= 2; id++) cr_assert_eq(world_read(world, 1, id, 0), 2);
    world_close(world);
}

Test(restart, a_replay_that_needs_a_damaged_block_names_its_file) {
    world_use_old_format();
    struct shard_world *world = world_replayed_over_damage();
    cr_assert_str_eq(world->nodes[0].store->directory.damage,
                     "the file sorted/00000000000000000001.sorted is damaged or missing");
    world_close(world);
}

Test(restart, a_disk_without_any_space_offers_none) {
    struct shard_world *world = world_open(1, 1);
    struct store *store = world->nodes[0].store;
    struct effects effects = {.arena = &world->arena};
    space_on_measured(store->space, &(struct event){.now_us = world->now_us}, &effects);
    cr_assert(space_free_bytes(store->space) < KIB && space_spare_bytes(store->space) == 0);
    world_close(world);
}

static void draw_number(struct shard_world *world, uint32_t table_id) {
    struct message *draw = world_request(world, MESSAGE_SEQUENCE, SHARD_SYSTEM);
    draw->sequence = (struct sequence){.table_id = table_id, .count = 1};
    const struct message *sequence_reply = world_ask(world, draw);
    cr_assert(sequence_reply != NULL && sequence_reply->sequence_reply.status == STATUS_OK);
}

Test(restart, the_counter_of_a_table_is_dropped_with_it) {
    struct shard_world *world = world_open(1, 1);
    for (uint32_t i = 1; i <= 20; i++) {
        cr_assert_eq(world_change_schema(world, SCHEMA_CREATE, 100 + i, 2 * i), STATUS_OK);
        draw_number(world, 100 + i);
        cr_assert_eq(world_change_schema(world, SCHEMA_DROP, 100 + i, 2 * i + 1), STATUS_OK);
    }
    cr_assert_eq(world_shard(world, 0, SHARD_SYSTEM)->system->sequences.by_table.count, 0);
    restart(world);
    cr_assert_eq(world_shard(world, 0, SHARD_SYSTEM)->system->sequences.by_table.count, 0);
    world_close(world);
}
