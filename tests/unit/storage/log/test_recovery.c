/* test_recovery.c: crash tests of the redo log and checkpoints. Recovery must restore every synced
 * record, leave no gap, invent nothing, and never skip damage. */
#include <criterion/criterion.h>

#include "base/codec/crc32c.h"
#include "sim/core/planted_fault.h"
#include "storage/log/checkpoint_private.h"
#include "storage/log/redo_private.h"
#include "tests/unit/storage/log_world.h"

#define SEGMENT (32u * KIB)

static void recover_whole(struct log_world *world, uint64_t seed) {
    enum recovery_outcome outcome = world_recover(world);
    cr_assert_eq(outcome, RECOVERY_DONE, "seed %lu: %s", (unsigned long)seed,
                 recovery_reason(world->recovery));
    cr_assert(world_verify(world), "seed %lu: %s", (unsigned long)seed, world->failure);
}

static void run_turns(struct log_world *world, uint64_t seed, uint64_t turns) {
    while (turns-- > 0) world_turn(world);
    cr_assert_str_empty(world->failure, "seed %lu: %s", (unsigned long)seed, world->failure);
}

/* Returns how many seeds to run. The environment variable TESSERA_SEEDS overrides the usual number.
 */
static uint64_t seed_count(uint64_t usual) {
    const char *asked = getenv("TESSERA_SEEDS");
    return asked == NULL ? usual : strtoull(asked, NULL, 10);
}

Test(recovery, an_empty_disk_is_an_empty_log) {
    struct log_world *world = world_open(1, SEGMENT);
    recover_whole(world, 1);
    cr_assert_eq(recovery_totals(world->recovery).record_count, 0);
    cr_assert_eq(redo_appended_position(world->redo, WORLD_SHARD(0)), 0);
    world_close(world);
}

Test(recovery, synced_records_survive_every_crash, .timeout = 3600) {
    uint64_t crashes = 0, checkpoints = 0, cuts = 0, resets = 0, lost = 0, kept = 0, torn = 0,
             old = 0;
    for (uint64_t seed = 1; seed <= seed_count(150); seed++) {
        struct log_world *world = world_open(seed, seed % 3 == 0 ? 16 * KIB : SEGMENT);
        if (seed % 2 == 0) world->kept_bytes_max = seed % 8 == 0 ? 3 * SEGMENT : UINT64_MAX;
        recover_whole(world, seed);
        for (int generation = 0; generation < 6; generation++) {
            run_turns(world, seed, random_below(&world->random, 150));
            if (random_chance(&world->random, 0.3))
                world_kill(world);
            else
                world_crash(world);
            recover_whole(world, seed);
        }
        crashes += world->crash_count;
        checkpoints += world->checkpoint_count;
        cuts += world->cut_count;
        resets += world->reset_count;
        lost += world->disk->lost_count;
        kept += world->disk->kept_count;
        torn += world->disk->torn_count;
        old += world->old_recovered_count;
        world_close(world);
    }
    cr_assert(crashes > 800 && checkpoints > 200 && cuts > 200 && resets > 20);
    cr_assert(lost > 500 && kept > 500 && torn > 200);
    cr_log_info("%lu crashes, %lu checkpoints, %lu cuts (%lu of them lost), %lu copies",
                (unsigned long)crashes, (unsigned long)checkpoints, (unsigned long)cuts,
                (unsigned long)old, (unsigned long)resets);
}

Test(recovery, a_crash_during_recovery_changes_nothing) {
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct log_world *world = world_open(seed + 1000, SEGMENT);
        recover_whole(world, seed);
        run_turns(world, seed, 200);
        world_crash(world);
        for (int again = 0; again < 4; again++) {
            recover_whole(world, seed);
            uint64_t steps = random_below(&world->random, 4);
            while (steps-- > 0 && world_disk_step(world)) {}
            world_crash(world);
        }
        recover_whole(world, seed);
        world_close(world);
    }
}

Test(recovery, the_planted_fault_of_a_skipped_sync_is_found) {
    planted_fault = FAULT_SKIP_SYNC;
    uint32_t found = 0;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct log_world *world = world_open(seed, SEGMENT);
        cr_assert_eq(world_recover(world), RECOVERY_DONE);
        cr_assert(world_verify(world));
        for (int turn = 0; turn < 100; turn++) world_turn(world);
        world_crash(world);
        bool fine = world_recover(world) == RECOVERY_DONE && world_verify(world);
        found += !fine;
        world_close(world);
    }
    cr_assert_gt(found, 10);
}

/* Returns whether recovery restored every shard up to its position in `appended`. Tests that sync
 * everything before they damage the disk expect this. */
static bool is_complete(struct log_world *world, const uint64_t *appended) {
    for (uint32_t i = 0; i < WORLD_SHARDS; i++) {
        if (redo_appended_position(world->redo, WORLD_SHARD(i)) != appended[i]) return false;
    }
    return true;
}

static struct log_world *settled(uint64_t seed, uint64_t *appended) {
    struct log_world *world = world_open(seed, SEGMENT);
    recover_whole(world, seed);
    run_turns(world, seed, 60);
    for (uint32_t i = 0; i < WORLD_SHARDS; i++) world_append(world, i, 300);
    world_settle(world);
    for (uint32_t i = 0; i < WORLD_SHARDS; i++) appended[i] = world_appended(world, i);
    cr_assert_str_empty(world->failure, "seed %lu: %s", (unsigned long)seed, world->failure);
    return world;
}

Test(recovery, bit_rot_in_the_log_is_reported_or_harmless, .timeout = 3600) {
    uint32_t reported = 0, harmless = 0;
    for (uint64_t seed = 1; seed <= seed_count(200); seed++) {
        uint64_t appended[WORLD_SHARDS];
        struct log_world *world = settled(seed, appended);
        world_kill(world);
        struct fake_file *file = NULL;
        for (uint32_t tries = 0; file == NULL && tries < 1000; tries++) {
            file = fake_disk_file(world->disk, DISK_LOG, random_range(&world->random, 1, 8));
        }
        cr_assert_not_null(file);
        uint64_t offset = random_below(&world->random, file->now_bytes);
        if (random_chance(&world->random, 0.5))
            fake_disk_rot(file, offset);
        else
            fake_disk_make_unreadable(file, offset);
        enum recovery_outcome outcome = world_recover(world);
        if (outcome == RECOVERY_CORRUPT) {
            cr_assert(strlen(recovery_reason(world->recovery)) > 0);
            reported++;
        } else {
            cr_assert(is_complete(world, appended), "seed %lu: a record is lost in silence",
                      (unsigned long)seed);
            cr_assert(world_verify(world), "seed %lu: %s", (unsigned long)seed, world->failure);
            harmless++;
        }
        world_close(world);
    }
    cr_assert(reported > 20 && harmless > 20, "%u %u", reported, harmless);
}

Test(recovery, a_damaged_checkpoint_falls_back_to_the_previous_one) {
    for (uint64_t seed = 1; seed <= 30; seed++) {
        uint64_t appended[WORLD_SHARDS];
        struct log_world *world = settled(seed + 5000, appended);
        world_checkpoint(world);
        for (int i = 0; i < 60; i++) { /* fill several segments that the older checkpoint needs */
            world_append(world, 0, 2000);
            world_flush(world);
            while (world_disk_step(world)) {}
        }
        world_settle(world);
        world_checkpoint(world);
        world_settle(world);
        for (uint32_t i = 0; i < WORLD_SHARDS; i++) appended[i] = world_appended(world, i);
        world_kill(world);
        uint64_t newest = 0;
        for (uint64_t number = 1; number < 100; number++) {
            if (fake_disk_file(world->disk, DISK_CHECKPOINT, number) != NULL) newest = number;
        }
        struct fake_file *file = fake_disk_file(world->disk, DISK_CHECKPOINT, newest);
        fake_disk_rot(file, random_below(&world->random, file->now_bytes));
        recover_whole(world, seed);
        cr_assert(is_complete(world, appended));
        cr_assert_eq(recovery_totals(world->recovery).checkpoints_damaged, 1);
        world_close(world);
    }
}

Test(recovery, recovery_trusts_nothing_without_an_intact_checkpoint) {
    uint64_t appended[WORLD_SHARDS];
    struct log_world *world = settled(77, appended);
    world_checkpoint(world);
    world_settle(world);
    world_kill(world);
    for (uint64_t number = 1; number < 100; number++) {
        struct fake_file *file = fake_disk_file(world->disk, DISK_CHECKPOINT, number);
        if (file != NULL) fake_disk_rot(file, 40);
    }
    cr_assert_eq(world_recover(world), RECOVERY_CORRUPT);
    world_close(world);
}

Test(recovery, a_truncated_log_file_in_the_middle_is_damage) {
    uint64_t appended[WORLD_SHARDS];
    struct log_world *world = settled(32, appended);
    world_kill(world);
    uint32_t count = fake_disk_count(world->disk, DISK_LOG);
    cr_assert_gt(count, 2);
    struct fake_file *file = fake_disk_file(world->disk, DISK_LOG, count - 1);
    cr_assert_not_null(file);
    file->now_bytes /= 2;
    cr_assert_eq(world_recover(world), RECOVERY_CORRUPT);
    world_close(world);
}

/* The checkpoint is written while the log is idle, so it needs none of the log's records. */
Test(recovery, a_log_that_is_older_than_the_checkpoint_is_damage) {
    struct log_world *world = world_open(5, SEGMENT);
    recover_whole(world, 5);
    world_settle(world);
    const uint64_t old_bytes = redo_appended_lsn(world->redo) % SEGMENT;
    redo_want_probe(world->redo);
    world_flush(world);
    world_settle(world);
    world_checkpoint(world);
    world_append(world, 0, 100);
    world_settle(world);
    world_kill(world);
    struct fake_file *file = fake_disk_file(world->disk, DISK_LOG, 1);
    memset(file->now + old_bytes, 0, file->now_bytes - old_bytes);
    cr_assert_eq(world_recover(world), RECOVERY_CORRUPT);
    world_close(world);
}

/* A crash loses an unsynced batch but keeps the batches after it. The first batch after the restart
 * fits exactly into the gap, and recovery must still ignore the stale ones (REDO-BATCH-1). */
Test(recovery, stale_batches_of_an_earlier_epoch_are_never_replayed) {
    struct log_world *world = world_open(5, SEGMENT);
    world->disk->in_order = true;
    recover_whole(world, 5);
    world_settle(world);
    redo_set_durability(world->redo, WORLD_SHARD(0), DURABILITY_REPLICATED);
    uint64_t lsn = redo_appended_lsn(world->redo);
    for (int i = 0; i < 4; i++) {
        world_append(world, 0, 100);
        world_flush(world);
        while (world_disk_step(world)) {}
    }
    cr_assert_eq(redo_synced_position(world->redo, WORLD_SHARD(0)), 0);
    cr_assert_eq(redo_appended_lsn(world->redo), lsn + 4 * BATCH_SECTOR_BYTES);
    world_kill(world);
    struct fake_file *file = fake_disk_file(world->disk, DISK_LOG, 1);
    memset(file->now + lsn % SEGMENT, 0, BATCH_SECTOR_BYTES);
    for (int generation = 0; generation < 3; generation++) {
        recover_whole(world, 5);
        cr_assert_eq(redo_appended_position(world->redo, WORLD_SHARD(0)), 0);
        while (world_disk_step(world)) {}
        world_kill(world);
    }
    world_close(world);
}

/* Recovery must refuse a log batch that a newer release wrote, and not discard it as an incomplete
 * write. The test covers such a batch at the start of a file and after readable batches. */
Test(recovery, a_batch_of_a_newer_format_is_refused_and_not_discarded) {
    enum { CHECKSUM_AT = 4, CHECKED_FROM = 8, FORMAT_AT = 48 };
    for (int is_first = 0; is_first < 2; is_first++) {
        struct log_world *world = world_open(5, SEGMENT);
        recover_whole(world, 5);
        world_settle(world);
        uint64_t offset = is_first ? 0 : redo_appended_lsn(world->redo) % SEGMENT;
        world_append(world, 0, 100);
        world_settle(world);
        world_kill(world);
        struct fake_file *file = fake_disk_file(world->disk, DISK_LOG, 1);
        uint8_t *header = file->now + offset;
        memset(header + BATCH_SECTOR_BYTES, 0, file->now_bytes - offset - BATCH_SECTOR_BYTES);
        cr_assert_eq(header[FORMAT_AT], FORMAT_LEVEL);
        header[FORMAT_AT]++;
        struct slice checked = slice_of(header + CHECKED_FROM, BATCH_HEADER_BYTES - CHECKED_FROM);
        store_le32(header + CHECKSUM_AT, crc32c(0, checked));
        cr_assert_eq(world_recover(world), RECOVERY_REFUSED);
        cr_assert_not_null(strstr(recovery_reason(world->recovery), "another format"));
        world_close(world);
    }
}

Test(recovery, a_record_of_a_newer_kind_or_format_is_not_damage) {
    enum { CHECKED_FROM = 8, KIND_AT = 8, FORMAT_AT = 9 };
    for (size_t at = KIND_AT; at <= FORMAT_AT; at++) {
        struct log_world *world = world_open(5, SEGMENT);
        recover_whole(world, 5);
        world_settle(world);
        uint64_t offset = redo_appended_lsn(world->redo) % SEGMENT;
        world_append(world, 0, 100);
        world_settle(world);
        world_kill(world);
        uint8_t *header = fake_disk_file(world->disk, DISK_LOG, 1)->now + offset;
        uint8_t *record = header + BATCH_HEADER_BYTES;
        struct batch batch;
        cr_assert_eq(batch_read_header(slice_of(header, BATCH_HEADER_BYTES), &batch), STATUS_OK);
        record[at] = 63;
        store_le32(record + 4,
                   crc32c(0, slice_of(record + CHECKED_FROM, load_le32(record) - CHECKED_FROM)));
        batch_seal(&batch, header);
        cr_assert_eq(world_recover(world), RECOVERY_REFUSED);
        cr_assert(recovery_met_other_format(world->recovery));
        world_close(world);
    }
}

Test(recovery, a_checkpoint_with_a_newer_item_or_format_is_not_damage) {
    for (int is_item = 0; is_item < 2; is_item++) {
        uint64_t appended[WORLD_SHARDS], number = 100;
        struct log_world *world = settled(77, appended);
        world_checkpoint(world);
        world_settle(world);
        world_kill(world);
        while (fake_disk_file(world->disk, DISK_CHECKPOINT, number) == NULL) number--;
        /* The first block becomes an uncompressed one with a newer HEAD, or an unknown item. */
        const uint8_t items[2 + 17] = {is_item ? UINT8_MAX : ITEM_HEAD, 17, FORMAT_LEVEL + 1};
        uint8_t *block = fake_disk_file(world->disk, DISK_CHECKPOINT, number)->now;
        store_le32(block + 20, sizeof items);
        store_le32(block + 24, sizeof items);
        block[28] = 0;
        memcpy(block + BLOCK_HEADER_BYTES, items, sizeof items);
        store_le32(block + 4,
                   crc32c(0, slice_of(block + 8, BLOCK_HEADER_BYTES - 8 + sizeof items)));
        cr_assert_eq(world_recover(world), RECOVERY_REFUSED);
        cr_assert(recovery_met_other_format(world->recovery));
        world_close(world);
    }
}
