/* test_version.c: tests the version header, the MVCC visibility rules, and the table of writers. */
#include <criterion/criterion.h>

#include "tests/unit/storage/test_table.h"

Test(version, a_header_keeps_all_its_fields) {
    union {
        struct version version;
        uint8_t bytes[32];
    } cell = {0};
    struct version *version = &cell.version;
    version_set_older(version, 0xfedcba98);
    version_set_pending(version, 0xfffffffe, 0xabcdef01);
    version_set_flag(version, VERSION_TOMBSTONE);
    cr_assert_eq(version_writer(version), 0xfffffffe);
    cr_assert_eq(version_statement(version), 0xabcdef01);
    cr_assert_eq(version_older(version), 0xfedcba98);
    version_set_committed(version, TIMESTAMP_MAX, POSITION_MASK - 5);
    cr_assert_eq(version_timestamp(version), TIMESTAMP_MAX);
    cr_assert_eq(version_position(version), POSITION_MASK - 5);
    cr_assert_eq(version_older(version), 0xfedcba98);
    cr_assert(version_is_tombstone(version) && !version_is_pending(version));
    version_set_older(version, 1);
    version_set_flag(version, VERSION_SAME_KEYS);
    version_clear_flag(version, VERSION_TOMBSTONE);
    cr_assert_eq(version_flags_of(version), VERSION_SAME_KEYS);
    cr_assert_eq(version_position(version), POSITION_MASK - 5);
}

Test(version, versions_stay_in_order_when_the_low_bits_of_the_position_wrap) {
    struct version version = {0};
    const uint64_t late = (uint64_t)1 << 55, position = 3 * (POSITION_MASK + 1) - 1;
    version_set_committed(&version, late, position);
    cr_assert(version_precedes(&version, late, position + 1));
    cr_assert_not(version_precedes(&version, late, position));
    cr_assert_not(version_precedes(&version, late, position - 1));
    cr_assert(version_precedes(&version, late + 1, position + POSITION_MASK + 1));
    cr_assert_not(version_precedes(&version, late - 1, position - POSITION_MASK));
    cr_assert_eq(version_widen(version_position(&version), POSITION_MASK, position + 9), position);
}

Test(version, readers_pass_over_active_writers_and_wait_for_prepared_ones) {
    struct test_table table;
    struct version_read read;
    test_table_open(&table, 4 << 20, 2);
    struct writers *writers = fragments_writers(table.fragments);
    uint32_t first = test_writer(&table, 1);
    cr_assert_eq(
        test_write(&table, (struct test_write){first, 1, WRITE_INSERT, 5, 50, SLICE_EMPTY}),
        STATUS_OK);
    test_commit(&table, first, 10, 1);
    uint32_t second = test_writer(&table, 2);
    cr_assert_eq(
        test_write(&table, (struct test_write){second, 1, WRITE_UPDATE, 5, 51, SLICE_EMPTY}),
        STATUS_OK);
    cr_assert_eq(test_read(&table, 5, version_view_newest(), &read), VERSION_VISIBLE);
    cr_assert_eq(test_k(&table, version_row(read.version)), 50);
    cr_assert_eq(test_read(&table, 5, version_view_snapshot(9), &read), VERSION_ABSENT);
    writer_prepare(writers, second, 20);
    cr_assert_eq(test_read(&table, 5, version_view_newest(), &read), VERSION_MUST_WAIT);
    cr_assert_eq(read.writer, second);
    cr_assert_eq(test_read(&table, 5, version_view_snapshot(20), &read), VERSION_MUST_WAIT);
    cr_assert_eq(test_read(&table, 5, version_view_snapshot(19), &read), VERSION_VISIBLE);
    struct version_view decided = {SNAPSHOT_DECIDED, WRITER_NONE, UINT32_MAX, false, false};
    cr_assert_eq(test_read(&table, 5, decided, &read), VERSION_VISIBLE);
    cr_assert_eq(read.timestamp, 10);
    test_commit(&table, second, 25, 2);
    cr_assert_eq(test_read(&table, 5, version_view_snapshot(24), &read), VERSION_VISIBLE);
    cr_assert_eq(read.timestamp, 10);
    cr_assert_eq(test_read(&table, 5, version_view_snapshot(25), &read), VERSION_VISIBLE);
    cr_assert_eq(read.timestamp, 25);
    cr_assert_eq(read.position, 2);
    test_table_close(&table);
}

Test(version, a_dirty_read_sees_pending_rows_except_stubs_and_aborted_ones) {
    struct test_table table;
    struct version_read read;
    test_table_open(&table, 4 << 20, 2);
    uint32_t first = test_writer(&table, 1);
    cr_assert_eq(
        test_write(&table, (struct test_write){first, 1, WRITE_INSERT, 5, 50, SLICE_EMPTY}),
        STATUS_OK);
    test_commit(&table, first, 10, 1);
    uint32_t second = test_writer(&table, 2);
    cr_assert_eq(
        test_write(&table, (struct test_write){second, 1, WRITE_UPDATE, 5, 51, SLICE_EMPTY}),
        STATUS_OK);
    const struct version_view dirty = {10, WRITER_NONE, UINT32_MAX, true, false};
    cr_assert_eq(test_read(&table, 5, dirty, &read), VERSION_VISIBLE);
    cr_assert_eq(test_k(&table, version_row(read.version)), 51);
    uint8_t *header = (uint8_t *)(uintptr_t)version_row(read.version).data;
    store_le16(header, load_le16(header) ^ ROW_STUB);
    cr_assert_eq(test_read(&table, 5, dirty, &read), VERSION_VISIBLE);
    cr_assert_eq(test_k(&table, version_row(read.version)), 50);
    const struct version_view newest = {SNAPSHOT_NEWEST, WRITER_NONE, UINT32_MAX, true, false};
    cr_assert_eq(test_read(&table, 5, newest, &read), VERSION_VISIBLE);
    cr_assert_eq(test_k(&table, version_row(read.version)), 51);
    store_le16(header, load_le16(header) ^ ROW_STUB);
    writer_decide_abort(fragments_writers(table.fragments), second);
    cr_assert_eq(test_read(&table, 5, dirty, &read), VERSION_VISIBLE);
    cr_assert_eq(test_k(&table, version_row(read.version)), 50);
    cr_assert(fragment_undo(table.fragments, second, 0, 10));
    test_table_close(&table);
}

Test(version, a_decided_commit_is_seen_before_all_its_rows_are_stamped) {
    struct test_table table;
    struct version_read read;
    test_table_open(&table, 4 << 20, 2);
    uint32_t writer = test_writer(&table, 1);
    for (uint32_t id = 0; id < 300; id++)
        cr_assert_eq(test_write(&table, (struct test_write){writer, 1 + id / 100, WRITE_PUT,
                                                            id % 200, (int32_t)id, SLICE_EMPTY}),
                     STATUS_OK);
    writer_decide_commit(fragments_writers(table.fragments), writer, 30, 4);
    for (bool done = false; !done;) {
        for (uint32_t id = 0; id < 200; id += 7) {
            cr_assert_eq(test_read(&table, id, version_view_snapshot(30), &read), VERSION_VISIBLE);
            cr_assert_eq(test_k(&table, version_row(read.version)),
                         (int32_t)(id < 100 ? id + 200 : id));
            cr_assert(read.timestamp == 30 && read.position == 4);
            cr_assert_eq(test_read(&table, id, version_view_snapshot(29), &read), VERSION_ABSENT);
        }
        done = fragment_commit(table.fragments, writer, 20);
        inspect_fragment_verify(table.fragment, &table.scratch);
    }
    writer_close(fragments_writers(table.fragments), writer);
    test_table_close(&table);
}

Test(version, a_closed_slot_is_reused) {
    struct test_table table;
    test_table_open(&table, 4 << 20, 2);
    struct writers *writers = fragments_writers(table.fragments);
    uint32_t slot, slots[64];
    for (uint32_t i = 0; i < 64; i++)
        cr_assert_eq(writer_open(writers, (struct writer_id){1, i}, &slots[i]), STATUS_OK);
    cr_assert_eq(writer_open(writers, (struct writer_id){1, 64}, &slot), STATUS_BUSY);
    writer_close(writers, slots[17]);
    cr_assert_eq(writer_open(writers, (struct writer_id){1, 65}, &slot), STATUS_OK);
    cr_assert_eq(slot, slots[17]);
    test_table_close(&table);
}
