/* test_files.c: tests for the files of a stream node, through the requests of wire/binlog.h. */
#include <criterion/criterion.h>

#include "binlog/file/spill.h"
#include "binlog/format/event.h"
#include "tests/unit/binlog/file/files_world.h"

enum { BEGIN_TIMESTAMP = 100, STATE_BYTES = 1500, SECOND_US = 1000000 };

static struct files_world world;
static struct files_node *const first = &world.nodes[0], *const second = &world.nodes[1];
static struct binlog_state *const binlog = &world.configuration.binlog;

/* Transactions 2k and 2k + 1 share a timestamp, and the next timestamp is unused. */
static uint64_t timestamp_of(uint64_t number) { return BEGIN_TIMESTAMP + 2 + number / 2 * 2; }

static void txn_append(struct binlog_files *files, uint64_t number) {
    struct buffer events = buffer_of(&world.arena);
    struct binlog_writer writer = {.out = &events, .position = binlog_files_offset(files)};
    binlog_put_gtid(&writer, &(struct binlog_gtid){.gtid.number = number}, 0);
    for (uint64_t i = 0; i <= number % 5; i++) binlog_put_xid(&writer, number);
    binlog_files_append(files, buffer_slice(&events));
}

/* Writes the transactions up to `count`. The wall clock of each is its number. */
static void write_until(struct files_node *node, uint64_t count) {
    while (binlog_files_count(node->files) < count) {
        struct binlog_files *files = files_world_enter(&world, node);
        const uint64_t number = binlog_files_count(files) + 1;
        txn_append(files, number);
        const struct gtid gtid = {{.uuid = {(uint8_t)(number % 3)}}, (number + 2) / 3};
        binlog_files_commit(files, &gtid, timestamp_of(number), (uint32_t)number);
        binlog_files_note_closed(files, timestamp_of(number + 1) - 1);
        files_world_leave(&world, node);
    }
}

static void checkpoint(struct files_node *node) {
    uint8_t state[STATE_BYTES] = {0};
    store_le64(state, binlog_files_count(node->files));
    binlog_files_checkpoint(files_world_enter(&world, node), slice_of(state, sizeof state));
    files_world_leave(&world, node);
}

static void resume(struct files_node *node, uint64_t count) {
    cr_assert_eq(binlog_files_phase(node->files), BINLOG_FILES_RECOVERED);
    const struct slice state = binlog_files_recovered(node->files);
    cr_assert_eq(state.size, STATE_BYTES);
    cr_assert_eq(load_le64(state.data), count);
    cr_assert_eq(binlog_files_count(node->files), count);
    binlog_files_resume(files_world_enter(&world, node));
    files_world_leave(&world, node);
}

static void found(void) {
    cr_assert_eq(binlog_files_phase(first->files), BINLOG_FILES_EMPTY);
    binlog_files_found(files_world_enter(&world, first), BEGIN_TIMESTAMP, 0, 0);
    binlog_files_note_closed(first->files, BEGIN_TIMESTAMP);
    files_world_leave(&world, first);
    cr_assert_neq(first->report.holding, BINLOG_HOLDS_FILES);
    checkpoint(first);
    cr_assert_eq(first->report.holding, BINLOG_HOLDS_FILES);
    cr_assert_not(binlog_files_serves(first->files));
    binlog->stage = BINLOG_RUNNING;
    binlog->members[0].has_files = true;
    files_world_configure(&world);
}

static void open_world(void) {
    files_world_open(&world);
    found();
}

static void close_world(void) { files_world_close(&world); }

TestSuite(files, .init = open_world, .fini = close_world);

static void second_add(void) {
    binlog->members[binlog->member_count++] = (struct binlog_member){second->number, false};
    files_world_configure(&world);
}

static const struct message *read_at(struct files_node *node, uint32_t file, uint64_t offset,
                                     uint32_t wait_ms) {
    return files_world_ask(&world, node,
                           (struct message){.header.kind = MESSAGE_BINLOG_READ,
                                            .binlog_read = {1, file, offset, 700, wait_ms}});
}

static struct slice file_read(struct files_node *node, uint32_t file) {
    struct buffer bytes = buffer_of(&world.arena);
    for (;;) {
        const struct binlog_bytes *reply = &read_at(node, file, bytes.size, 0)->binlog_bytes;
        cr_assert_eq(reply->status, STATUS_OK);
        buffer_append(&bytes, reply->bytes);
        if (reply->is_last || reply->bytes.size == 0) return buffer_slice(&bytes);
    }
}

static struct binlog_located locate(struct files_node *node, enum binlog_locate_by by,
                                    uint32_t file, uint64_t value) {
    const struct message request = {.header.kind = MESSAGE_BINLOG_LOCATE,
                                    .binlog_locate = {1, (uint8_t)by, file, value, 0}};
    return files_world_ask(&world, node, request)->binlog_located;
}

static uint32_t newest_file(struct files_node *node) {
    return locate(node, BINLOG_BY_COUNT, 0, binlog_files_count(node->files)).file;
}

static struct slice all_read(struct files_node *node) {
    struct buffer bytes = buffer_of(&world.arena);
    for (uint32_t file = binlog->first_file; file <= newest_file(node); file++)
        buffer_append(&bytes, file_read(node, file));
    return buffer_slice(&bytes);
}

/* Checks the three ways to find the transaction whose first event is at this position. */
static void boundary_check(uint64_t number, uint32_t file, uint64_t offset) {
    const struct binlog_located found = locate(first, BINLOG_BY_COUNT, 0, number - 1);
    cr_assert(found.status == STATUS_OK && found.file == file && found.offset == offset);
    cr_assert_eq(locate(first, BINLOG_BY_POSITION, file, offset + 1).count, number - 1);
    const uint64_t before = timestamp_of(number) - 1;
    cr_assert_eq(locate(first, BINLOG_BY_TIMESTAMP, 0, before).count, MAX(number / 2 * 2, 1u) - 1);
}

Test(files, the_files_are_a_chain_of_valid_events_and_every_transaction_is_found) {
    write_until(first, 301);
    uint64_t count = 0;
    cr_assert_gt(newest_file(first), 10);
    for (uint32_t file = 1; file <= newest_file(first); file++) {
        const struct slice bytes = file_read(first, file);
        struct slice rest = slice_part(bytes, BINLOG_MAGIC_BYTES, bytes.size), one;
        struct binlog_decoder decoder = {0};
        struct binlog_event event = {0};
        while (binlog_next_event(&rest, &one) == STATUS_OK) {
            cr_assert_eq(binlog_decode(&decoder, one, &event), STATUS_OK);
            cr_assert_eq(event.header.end_position, bytes.size - rest.size);
            if (event.header.type != BINLOG_GTID) continue;
            cr_assert_eq(event.gtid.gtid.number, ++count);
            struct gtid_set gtids;
            cr_assert_eq(gtid_set_decode(locate(first, BINLOG_BY_COUNT, 0, count).gtids,
                                         &world.arena, &gtids),
                         STATUS_OK);
            cr_assert_eq(gtid_set_size(&gtids), count);
            boundary_check(count, file, (uint64_t)(one.data - bytes.data));
        }
        cr_assert_eq(event.header.type == BINLOG_ROTATE, file < newest_file(first));
    }
    cr_assert_eq(count, 301);
    cr_assert_eq(locate(first, BINLOG_BY_TIMESTAMP, 0, BEGIN_TIMESTAMP - 1).status,
                 STATUS_NOT_FOUND);
    cr_assert_eq(read_at(first, 1, MIB, 0)->binlog_bytes.status, STATUS_OUT_OF_RANGE);
    cr_assert_eq(read_at(first, 1000, 4, 0)->binlog_bytes.status, STATUS_TIMEOUT);
}

Test(files, a_waiting_reader_sees_a_transaction_only_when_it_is_whole) {
    const uint64_t end = binlog_files_offset(first->files);
    cr_assert_null(read_at(first, 1, end, 500));
    txn_append(files_world_enter(&world, first), 1);
    files_world_leave(&world, first);
    files_world_pass(&world, SECOND_US / 2);
    cr_assert(world.reply->binlog_bytes.status == STATUS_OK &&
              world.reply->binlog_bytes.bytes.size == 0);
    cr_assert_null(read_at(first, 1, end, 500));
    binlog_files_commit(files_world_enter(&world, first), &(struct gtid){.number = 1},
                        timestamp_of(1), 0);
    files_world_leave(&world, first);
    cr_assert_gt(world.reply->binlog_bytes.bytes.size, 0);
}

Test(files, a_snapshot_is_located_only_after_it_is_closed) {
    write_until(first, 3);
    cr_assert_eq(binlog_files_wanted_timestamp(first->files), 0);
    const struct message request = {.header.kind = MESSAGE_BINLOG_LOCATE,
                                    .binlog_locate = {1, BINLOG_BY_TIMESTAMP, 0, 900, 1000}};
    cr_assert_null(files_world_ask(&world, first, request));
    write_until(first, 5);
    cr_assert_null(world.reply);
    cr_assert_eq(binlog_files_wanted_timestamp(first->files), 900);
    binlog_files_note_closed(files_world_enter(&world, first), 900);
    files_world_leave(&world, first);
    cr_assert_eq(world.reply->binlog_located.count, 5);
}

Test(files, the_same_bytes_return_after_a_power_failure) {
    for (uint64_t count = 7; count < 200; count += 37) {
        write_until(first, count);
        checkpoint(first);
        write_until(first, count + 30);
        const struct slice served = all_read(first);
        files_world_crash(&world, first);
        resume(first, count);
        write_until(first, count + 30);
        cr_assert(slice_equal(all_read(first), served));
    }
}

Test(files, a_new_node_copies_the_unpurged_files_and_continues_them) {
    write_until(first, 150);
    checkpoint(first);
    write_until(first, 200);
    binlog->first_file = 3;
    second_add();
    resume(second, 150);
    cr_assert_neq(second->report.holding, BINLOG_HOLDS_FILES);
    write_until(second, 200);
    cr_assert_eq(second->report.holding, BINLOG_HOLDS_FILES);
    cr_assert(slice_equal(all_read(first), all_read(second)));
    cr_assert_eq(locate(second, BINLOG_BY_COUNT, 0, 100).offset,
                 locate(first, BINLOG_BY_COUNT, 0, 100).offset);
    files_world_crash(&world, second);
    resume(second, 150);
}

Test(files, a_file_stays_until_the_configuration_purges_it) {
    const struct disk_file oldest = {DISK_BINLOG, (uint64_t)1 << 32 | 1};
    write_until(first, 100);
    checkpoint(first);
    struct message purge = {.header.kind = MESSAGE_BINLOG_PURGE, .binlog_purge = {1, 99, 0, 1000}};
    cr_assert_eq(files_world_ask(&world, first, purge)->binlog_purged.status, STATUS_NOT_FOUND);
    purge.binlog_purge.file = 3;
    cr_assert_null(files_world_ask(&world, first, purge));
    cr_assert_eq(first->report.first_file, 3);
    cr_assert_not_null(files_world_file(first, oldest));
    binlog->first_file = 3;
    files_world_configure(&world);
    cr_assert_eq(world.reply->binlog_purged.first_file, 3);
    cr_assert_null(files_world_file(first, oldest));
    cr_assert_eq(read_at(first, 2, 4, 0)->binlog_bytes.status, STATUS_NOT_FOUND);
    const uint64_t purged_count = locate(first, BINLOG_BY_COUNT, 0, 100).purged_count;
    cr_assert_eq(locate(first, BINLOG_BY_COUNT, 0, purged_count).file, 3);
    cr_assert_eq(locate(first, BINLOG_BY_COUNT, 0, purged_count - 1).status, STATUS_NOT_FOUND);
    files_world_crash(&world, first);
    resume(first, 100);
}

Test(files, old_files_are_proposed_by_size_and_by_age) {
    write_until(first, 200);
    binlog->limits.keep_bytes = 4 * BINLOG_FILE_BYTES_MIN;
    files_world_configure(&world);
    files_world_pass(&world, 2 * SECOND_US);
    const uint32_t newest = newest_file(first);
    cr_assert(first->report.first_file >= newest - 3 && first->report.first_file <= newest - 2);
    binlog->limits.keep_s = 10;
    files_world_configure(&world);
    files_world_pass(&world, (uint64_t)300 * SECOND_US);
    cr_assert_eq(first->report.first_file, newest);
}

Test(files, a_full_disk_pauses_the_writer_and_loses_nothing) {
    write_until(first, 60);
    checkpoint(first);
    first->is_disk_full = true;
    while (binlog_files_has_room(first->files))
        write_until(first, binlog_files_count(first->files) + 1);
    checkpoint(first);
    const uint64_t count = binlog_files_count(first->files);
    const struct slice served = all_read(first);
    files_world_pass(&world, 3 * SECOND_US);
    cr_assert(binlog_files_is_checkpointing(first->files));
    cr_assert_eq(first->report.first_file, 2);
    first->is_disk_full = false;
    files_world_pass(&world, SECOND_US);
    cr_assert(binlog_files_has_room(first->files));
    files_world_crash(&world, first);
    resume(first, count);
    cr_assert(slice_equal(all_read(first), served));
}

Test(files, a_transaction_above_the_size_limit_is_not_purged_at_once) {
    binlog->limits.keep_bytes = 4 * BINLOG_FILE_BYTES_MIN;
    files_world_configure(&world);
    struct binlog_files *files = files_world_enter(&world, first);
    while (binlog_files_offset(files) < binlog->limits.keep_bytes) txn_append(files, 1);
    files_world_leave(&world, first);
    write_until(first, 2);
    files_world_pass(&world, 2 * SECOND_US);
    cr_assert_leq(first->report.first_file, 1);
    write_until(first, 100);
    cr_assert_gt(first->report.first_file, 1);
}

static void spill(struct files_node *node, uint64_t number, const char *text) {
    binlog_spill_append(files_world_enter(&world, node), number, slice_of_text(text));
    files_world_leave(&world, node);
}

static void spill_expect(struct files_node *node, uint64_t number, const char *text) {
    const struct spill_range range = {number, 0, strlen(text)};
    uint8_t bytes[32] = {0};
    for (int i = 0; i < 2; i++) {
        const enum status status =
            binlog_spill_read(files_world_enter(&world, node), &range, bytes);
        cr_assert_eq(status, i == 0 ? STATUS_BUSY : STATUS_OK);
        files_world_leave(&world, node);
    }
    cr_assert_str_eq((const char *)bytes, text);
}

static bool has_spill(struct files_node *node, uint64_t number) {
    return files_world_file(node, (struct disk_file){DISK_BINLOG_SPILL, number}) != NULL;
}

Test(files, a_spill_file_outlasts_a_full_disk_and_a_power_failure_and_leftovers_do_not) {
    spill(first, 1, "one");
    first->is_disk_full = true;
    spill(first, 1, " two");
    checkpoint(first);
    files_world_pass(&world, SECOND_US);
    first->is_disk_full = false;
    files_world_pass(&world, SECOND_US);
    spill(first, 1, " lost");
    spill(first, 2, "leftover");
    files_world_crash(&world, first);
    resume(first, 0);
    cr_assert_not(has_spill(first, 2));
    spill(first, 1, " three");
    spill_expect(first, 1, "one two three");
}

Test(files, a_released_spill_file_stays_for_recovery_and_for_a_copy) {
    spill(first, 1, "kept");
    checkpoint(first);
    binlog_spill_release(files_world_enter(&world, first), 1);
    files_world_leave(&world, first);
    second->is_disk_full = true;
    second_add();
    checkpoint(first);
    files_world_pass(&world, 10 * SECOND_US);
    second->is_disk_full = false;
    files_world_pass(&world, 10 * SECOND_US);
    resume(second, 0);
    spill_expect(second, 1, "kept");
    cr_assert_not(has_spill(first, 1));
}

Test(files, a_request_for_a_position_learns_of_progress_with_a_large_transaction) {
    const struct message request = {.header.kind = MESSAGE_BINLOG_LOCATE,
                                    .binlog_locate = {1, BINLOG_BY_TIMESTAMP, 0, 999, 200}};
    for (int i = 0; i < 2; i++) {
        cr_assert_null(files_world_ask(&world, first, request));
        files_world_pass(&world, SECOND_US / 10);
        if (i == 0) spill(first, 1, "progress");
        files_world_pass(&world, SECOND_US);
        cr_assert_eq(world.reply->binlog_located.status, i == 0 ? STATUS_BUSY : STATUS_TIMEOUT);
    }
}

Test(files, a_damaged_index_is_replaced_from_the_other_node) {
    write_until(first, 100);
    checkpoint(first);
    second_add();
    resume(second, 100);
    const struct disk_file index = {DISK_BINLOG_INDEX, (uint64_t)1 << 32 | 1};
    files_world_file(second, index)->bytes.data[8] ^= 1;
    cr_assert_eq(locate(second, BINLOG_BY_COUNT, 0, 1).status, STATUS_UNAVAILABLE);
    resume(second, 100);
    cr_assert_eq(locate(second, BINLOG_BY_COUNT, 0, 1).status, STATUS_OK);
}

static void file_truncate(struct files_node *node, uint32_t number) {
    struct fake_binlog_file *file =
        files_world_file(node, (struct disk_file){DISK_BINLOG, (uint64_t)1 << 32 | number});
    file->bytes.size = file->synced_size = 0;
}

Test(files, an_old_file_that_the_only_node_has_lost_counts_as_purged) {
    write_until(first, 100);
    checkpoint(first);
    file_truncate(first, 2);
    files_world_crash(&world, first);
    resume(first, 100);
    cr_assert_eq(first->report.first_file, 3);
}

Test(files, the_loss_of_the_only_copy_ends_the_stream) {
    write_until(first, 100);
    checkpoint(first);
    file_truncate(first, newest_file(first));
    files_world_crash(&world, first);
    cr_assert_eq(first->report.holding, BINLOG_HOLDS_NOTHING);
    cr_assert_eq(binlog_files_phase(first->files), BINLOG_FILES_WAITING);
    cr_assert_eq(first->file_count, 1);
    binlog->stage = BINLOG_STARTING;
    binlog->generation = binlog->uuid[0] = 2;
    binlog->members[0].has_files = false;
    files_world_configure(&world);
    found();
    cr_assert_eq(read_at(first, 1, 4, 0)->binlog_bytes.status, STATUS_OLD_TERM);
}
