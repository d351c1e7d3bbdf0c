/* gtid_equal.h: compares two GTID sets range by range. */
#ifndef TESTS_UNIT_BINLOG_FORMAT_GTID_EQUAL_H
#define TESTS_UNIT_BINLOG_FORMAT_GTID_EQUAL_H

#include "binlog/format/gtid.h"

static inline bool gtid_set_equal(const struct gtid_set *a, const struct gtid_set *b) {
    return slice_equal(slice_of(a->ranges, a->count * sizeof *a->ranges),
                       slice_of(b->ranges, b->count * sizeof *b->ranges));
}

#endif
