/* key.h: order-preserving ("memcomparable") index keys.
 *
 * A key is a byte string whose memcmp order is the order of the index. It is the concatenation of
 * one encoded part per index column. No part is a prefix of another value's part. So the key of the
 * leading columns is a prefix of every key that begins with those values, and an index range is a
 * range of byte strings.
 *
 *   part = [nullable column: 00 for NULL, else 01] value    (all bytes inverted if descending)
 *   integers, DECIMAL, dates, times: as wide as in the row, big endian, any sign bit flipped
 *   FLOAT, DOUBLE: IEEE bits, inverted if negative, else the sign bit flipped; -0 becomes 0
 *   strings: collation_sort_key of the value, or of its first prefix_chars characters
 *
 * Values that compare equal under their collation have identical keys. This matters because keys
 * are hashed, both to choose a row's bucket (and so its shard) and for the hash index.
 */
#ifndef ROW_FORMAT_KEY_H
#define ROW_FORMAT_KEY_H

#include "row/format/row.h"

struct key_part {
    uint16_t column; /* the column's index in the row layout */
    uint16_t flags;  /* enum index_part_flag */
    /* The length of a prefix index in characters, or 0 for the whole value. */
    uint32_t prefix_chars;
};
/* Describes how to build the keys of one index from rows of one layout. It is immutable. */
struct key_layout {
    const struct row_layout *row;
    uint32_t part_count;
    uint32_t fixed_bytes; /* the key size if all parts are NOT NULL and of fixed width, else 0 */
    const struct key_part *parts;
    /* For a shard key, the table's shard_run_bits (shard_key.h). It is 0 in other layouts. */
    uint8_t run_bits;
    /* For a shard key that is not a prefix of the primary key, the layout of that key. It is NULL
     * in other layouts. */
    const struct key_layout *primary;
};

/* key_layout_of_index builds the key layout of a table's index; `row` is the table's row layout.
 * KEY_WITH_PRIMARY appends the primary key columns that the index lacks. The entries of a secondary
 * index need them to be unique. */
enum key_extent { KEY_INDEX_PARTS, KEY_WITH_PRIMARY };
struct key_layout *key_layout_of_index(const struct table_definition *table, uint32_t index,
                                       const struct row_layout *row, enum key_extent extent,
                                       struct arena *arena);
/* Builds a key layout from any list of ascending or descending columns, as for sorting or grouping.
 */
struct key_layout *key_layout_of_parts(const struct row_layout *row, const struct key_part *parts,
                                       uint32_t count, struct arena *arena);

/* Appends the key of a row. The row must come from row_encode or have passed row_verify. */
void key_of_row(const struct key_layout *layout, struct slice row, struct buffer *out);
/* Appends the key of the first `count` parts, taking part i from values[i]. Returns INVALID if a
 * value does not fit its column's type, except that a string may be too long. So the SQL layer
 * converts values first, and turns a comparison with an out-of-range value into an empty or
 * unbounded range. */
MUST_USE enum status key_of_values(const struct key_layout *layout, const struct value *values,
                                   uint32_t count, struct buffer *out);
/* Returns whether any key column of the row is NULL. Such a row has no entry in a unique index. */
bool key_row_has_null(const struct key_layout *layout, struct slice row);

/* Returns the size of part number `part`, with which `bytes` begins. Returns 0 if `bytes` ends
 * before that part does. The bytes need not come from a valid key. */
size_t key_part_size(const struct key_layout *layout, uint32_t part, struct slice bytes);

/* Appends the key part of a single value of the given type, for grouping or sorting by an
 * expression. NULL sorts first in ascending order. Returns INVALID if the value does not fit the
 * type. */
MUST_USE enum status key_append_value(const struct column_type *type, const struct value *value,
                                      uint16_t part_flags, struct buffer *out);

/* Returns whether key_drop_null_markers can remove the NULL marker bytes from keys of this layout.
 * It cannot if a nullable column follows a string, because the string's variable length hides the
 * position of that column's marker. */
bool key_can_drop_null_markers(const struct key_layout *layout);
/* Appends a complete key, which must contain no NULL, without its NULL marker bytes. The result is
 * the key that the same columns have when they are NOT NULL, as in the internal table that holds
 * the entries of a unique index. */
void key_drop_null_markers(const struct key_layout *layout, struct slice key, struct buffer *out);

/* Appends `key` without its NULL marker bytes, for any layout. Returns false, possibly after it has
 * appended some bytes, unless `key` is exactly one complete key and has no NULL. */
bool key_without_null_markers(const struct key_layout *layout, struct slice key,
                              struct buffer *out);

/* --- ranges --- */

enum key_bound {
    KEY_BOUND_INCLUSIVE,
    KEY_BOUND_EXCLUSIVE,
    KEY_BOUND_OPEN,
    KEY_BOUND_NOT_NULL, /* a lower bound that admits every value except NULL */
};
struct key_range {
    struct slice lower; /* the inclusive lower bound */
    struct slice upper; /* the exclusive upper bound; empty means unbounded */
};
/* Returns the smallest byte string that is greater than every string starting with `prefix`.
 * Returns an empty slice if there is none, which is the case if all bytes are 0xff. */
struct slice key_successor(struct slice prefix, struct arena *arena);
/* Returns the range of all keys that start with `prefix`. This serves equality on the leading
 * columns of an index. */
struct key_range key_range_prefix(struct slice prefix, struct arena *arena);
/* The equality prefix of an index range: the key of its leading columns (key_of_values) and their
 * number. */
struct key_equal {
    struct slice key;
    uint32_t count;
};
/* The bounds on the first index column after the equality prefix. `low` and `high` follow the order
 * of the values, even if the column is descending. The value of a KEY_BOUND_OPEN bound is ignored.
 * The range includes NULLs only if both bounds are open. */
struct key_bounds {
    struct value low, high;
    uint8_t low_kind, high_kind; /* enum key_bound */
};
/* Computes the range of keys that start with `equal` and whose next column lies within `bounds`.
 * Returns INVALID if a bound is NULL or does not fit the column. */
MUST_USE enum status key_range_between(const struct key_layout *layout,
                                       const struct key_equal *equal,
                                       const struct key_bounds *bounds, struct arena *arena,
                                       struct key_range *out);
/* Computes the range of keys that start with `equal` and whose next column starts with `prefix`,
 * for LIKE 'abc%'. Under some collations the range includes other strings, so the caller must still
 * evaluate the LIKE. Returns INVALID if the column is not a string. */
MUST_USE enum status key_range_like(const struct key_layout *layout, const struct key_equal *equal,
                                    struct slice prefix, struct arena *arena,
                                    struct key_range *out);

/* --- buckets --- */

/* Builds the layout of the sharding key, which chooses a row's bucket and so its shard. It consists
 * of partition_part_count parts of the primary key (table_shard_key_part). */
struct key_layout *key_layout_of_partition(const struct table_definition *table,
                                           const struct row_layout *row, struct arena *arena);
/* Hashes bytes to a bucket, from 0 to BUCKET_COUNT - 1. Use shard_key_bucket for the bucket of a
 * row, because it also applies the table's run length. */
uint32_t key_bucket(struct slice partition_key);
/* Hashes a key for the hash index. key_bucket uses the high half of the same hash, so the low bits
 * still vary among the keys of one bucket. */
uint64_t key_hash(struct slice key);

#endif
