/* expiry.h: the test of whether a row has outlived its table's time to live (TTL).
 *
 * A row is expired once the time in its expiry column, plus the table's seconds, has come. A
 * DATETIME is read as UTC. A row whose column is NULL or the zero date never expires.
 *
 * Shards have no calendar, so a SQL daemon turns its time into a threshold, which is a value of
 * the column's own type. The test is then one comparison of integers (X17).
 */
#ifndef ROW_TABLE_EXPIRY_H
#define ROW_TABLE_EXPIRY_H

#include "row/format/key.h"

/* The rows that pass a filter. The numbers are sent in messages, so they never change. */
enum expiry_kind { EXPIRY_ALL_ROWS = 0, EXPIRY_LIVE_ROWS = 1, EXPIRY_EXPIRED_ROWS = 2 };

struct expiry_filter {
    uint8_t kind; /* enum expiry_kind */
    uint16_t column;
    /* The latest expired value, as a packed DATETIME or as a TIMESTAMP (row/type/temporal.h). */
    int64_t threshold;
};

/* Shards count the rows of such a table in groups, by the first byte of the primary key. */
#define TALLY_GROUP_COUNT 256

/* The totals of some rows, or a change of them. The arithmetic is modulo 2^64. */
struct group_tally {
    uint64_t row_count, expiring_count;
    uint64_t expiry_sum_s; /* The sum of the times of expiry, in whole seconds since 1970. */
};

static inline bool expiry_type_is_legal(const struct column_type *type) {
    return type->kind == COLUMN_DATETIME || type->kind == COLUMN_TIMESTAMP;
}

/* Returns the filter of a table with TABLE_EXPIRES at `time_us`, in microseconds since 1970 UTC. */
struct expiry_filter expiry_filter_at(const struct table_definition *table, enum expiry_kind kind,
                                      uint64_t time_us);
/* Returns the row's value in the expiry column, or 0 if the row never expires. */
int64_t expiry_value_of(const struct row_layout *layout, struct slice row, uint16_t column);
/* Compares two such values, or two times of expiry. In both, 0 stands for never. */
static inline bool expiry_is_before(int64_t value, int64_t other) {
    return value != 0 && (other == 0 || value < other);
}
/* Returns the time at which a row with this value expires, or 0 for never. */
int64_t expiry_time_us(const struct table_definition *table, int64_t value);
/* Returns whether a filter from the network can be applied to rows of this layout. */
bool expiry_filter_fits(const struct expiry_filter *filter, const struct row_layout *layout);
/* Returns whether the row, which may be a stub, has expired. It ignores filter->kind. */
bool expiry_has_come(const struct expiry_filter *filter, const struct row_layout *layout,
                     struct slice row);
static inline bool expiry_rejects(const struct expiry_filter *filter,
                                  const struct row_layout *layout, struct slice row) {
    return filter->kind != EXPIRY_ALL_ROWS &&
           expiry_has_come(filter, layout, row) == (filter->kind == EXPIRY_LIVE_ROWS);
}

/* Returns the position of a complete index that begins with the expiry column, or -1. */
int32_t expiry_find_index(const struct table_definition *table);
/* Computes the keys of the expired rows in such an index. Returns false if there can be none. */
bool expiry_key_range(const struct expiry_filter *filter, const struct key_layout *index,
                      struct arena *arena, struct key_range *range_out);

#endif
