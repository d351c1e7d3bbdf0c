/* wire/tally.h: the row counts that a shard keeps of a table with a time to live.
 *
 * A READ with READ_TALLY scans the expired range of the expiry index at a snapshot, and its rows
 * are records. The first reply with rows has the tallies of all stored rows, and each expired row
 * adds a negative one. The sum of all records thus describes the live rows.
 *
 *     record:  | u8 group | u64 row_count | u64 expiring_count | u64 expiry_sum_s |
 *
 * The shard refuses with UNSUPPORTED if it has no exact tallies for the request.
 */
#ifndef WIRE_TALLY_H
#define WIRE_TALLY_H

#include "row/table/expiry.h"
#include "wire/pack.h"

/* This flag of READ is valid only without a lock mode, and needs FORMAT_LEVEL_0_12. */
#define READ_TALLY READ_LOCK_RANGES

static inline void pack_tally(struct buffer *rows, uint8_t group, struct group_tally tally) {
    const size_t opened = pack_row_open(rows, 0);
    buffer_append_byte(rows, group);
    buffer_append_le64(rows, tally.row_count);
    buffer_append_le64(rows, tally.expiring_count);
    buffer_append_le64(rows, tally.expiry_sum_s);
    pack_row_close(rows, opened);
}

/* Adds a record to its group. Returns false if it is malformed. */
static inline bool unpack_tally(struct slice record,
                                struct group_tally groups_io[TALLY_GROUP_COUNT]) {
    struct reader reader = reader_of(record);
    struct group_tally *group = &groups_io[reader_u8(&reader)];
    group->row_count += reader_u64(&reader);
    group->expiring_count += reader_u64(&reader);
    group->expiry_sum_s += reader_u64(&reader);
    return !reader.failed;
}

#endif
