/* row_private.h: the stored representations of columns, and helpers shared within row/.
 *
 * Most types are stored as one little-endian integer of `width` bytes. An index key holds the same
 * integer big endian, with the sign bit flipped if it is signed.
 */
#ifndef ROW_FORMAT_ROW_PRIVATE_H
#define ROW_FORMAT_ROW_PRIVATE_H

#include "row/format/row.h"

enum row_read {
    READ_NULL,
    /* These are stored as signed integers of `width` bytes. */
    READ_INT,
    READ_DECIMAL, /* the coefficient, for a precision of at most 18 */
    READ_TIME_S,  /* stored as whole seconds */
    READ_TIME_US,
    /* These are stored as unsigned integers of `width` bytes. */
    READ_UINT,
    READ_DATE,       /* the packed date without its time bits (temporal_pack >> 41) */
    READ_DATETIME_S, /* the packed datetime without its microseconds (temporal_pack >> 24) */
    READ_DATETIME_US,
    READ_TIMESTAMP_S, /* stored as whole seconds since 1970 */
    READ_TIMESTAMP_US,
    READ_YEAR, /* the year minus 1900, or 0 for the year 0 */
    READ_BIT,
    READ_ENUM,
    READ_SET,
    /* These have a fixed width but are not integers. */
    READ_FLOAT,
    READ_DOUBLE,
    READ_DECIMAL_LARGE,
    READ_BINARY,
    /* These are stored in the variable part of the row. */
    READ_STRING,
    READ_JSON,
};

static inline bool row_read_is_signed(uint8_t read) {
    return read >= READ_INT && read <= READ_TIME_US;
}
static inline bool row_read_is_integer(uint8_t read) {
    return read >= READ_INT && read <= READ_SET;
}
static inline bool row_read_is_variable(uint8_t read) { return read >= READ_STRING; }

static inline uint64_t row_load_uint(const uint8_t *p, uint32_t width) {
    switch (width) {
    case 1: return *p;
    case 2: return load_le16(p);
    case 3: return load_le24(p);
    case 4: return load_le32(p);
    case 5: return load_le32(p) | (uint64_t)p[4] << 32;
    case 6: return load_le32(p) | (uint64_t)load_le16(p + 4) << 32;
    case 7: return load_le32(p) | (uint64_t)load_le24(p + 4) << 32;
    case 8: return load_le64(p);
    }
    UNREACHABLE();
}

/* Appends an unsigned LEB128 number, which reader_varint decodes. */
static inline void put_varint(struct buffer *out, uint64_t number) {
    uint8_t memory[10];
    struct writer writer = writer_of(memory, sizeof(memory));
    writer_varint(&writer, number);
    CHECK(!writer.failed);
    buffer_append(out, writer_written(&writer));
}

/* Encodes a row from values that are known to fit their columns, and returns it. For a value with a
 * size but a NULL `bytes` pointer, it only reserves the space. */
struct slice row_encode_fitting(const struct row_layout *layout, const struct value *values,
                                struct waiter *waiter, struct buffer *out);
/* Works like row_verify, but allows the header flags in `marks`, such as ROW_STUB. */
MUST_USE enum status row_verify_marked(const struct row_layout *layout, struct slice row,
                                       uint32_t marks);

/* Initialises a column from its type. The caller sets its slot and its absent_value. */
void row_column_of_type(struct row_column *column, const struct column_type *type);
/* Returns the integer that the column stores for a value. The value must fit the column. */
uint64_t row_stored_integer(const struct row_column *column, const struct value *value);
/* Returns whether two values, which must fit the column, would be stored as the same bytes. */
bool row_same_stored_bytes(const struct row_column *column, const struct value *a,
                           const struct value *b);

#endif
