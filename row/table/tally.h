/* tally.h: the totals of a group of rows in a table with a time to live. */
#ifndef ROW_TABLE_TALLY_H
#define ROW_TABLE_TALLY_H

#include <stdint.h>

/* The group of a row is the first byte of its primary key. */
#define TALLY_GROUP_COUNT 256

/* The totals of some rows, or a change of them. The arithmetic is modulo 2^64. */
struct group_tally {
    uint64_t row_count, expiring_count;
    uint64_t expiry_sum_s; /* The sum of the times of expiry, in whole seconds since 1970. */
};

/* `sign` is 1 or -1. */
static inline void group_tally_add(struct group_tally *sum, struct group_tally more, int64_t sign) {
    sum->row_count += (uint64_t)sign * more.row_count;
    sum->expiring_count += (uint64_t)sign * more.expiring_count;
    sum->expiry_sum_s += (uint64_t)sign * more.expiry_sum_s;
}

#endif
