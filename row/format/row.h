/* row.h: the row format.
 *
 *   | u16 slot count, top bit: wide | null bitmap | fixed part | end offsets | variable part |
 *
 *   - A slot is the physical position of a column. It equals the column's number, unless an instant
 *     ALTER TABLE has moved or dropped columns (struct table_slots).
 *   - The count says how many leading slots are stored. The column of each later slot has its
 *     absent_value, so ADD COLUMN does not have to rewrite rows. The count also tells which dropped
 *     columns the row still has bytes for.
 *   - The null bitmap has one bit for each stored nullable column.
 *   - The fixed part holds the fixed-width columns in slot order. A NULL is stored as zeros.
 *   - Each variable-width column has an end offset, relative to the start of the variable part. The
 *     offsets are u16, or u32 in a wide row.
 *
 * A column's position follows from the layout and the stored count, so row_value takes constant
 * time. Encoding the same values in the same layout always gives the same bytes. A stored row may
 * be of an earlier row version, so compare it with row_equal.
 *
 * Fixed-width values are little endian. Their sizes in bytes are:
 *
 *   integers   1, 2, 3, 4 or 8             FLOAT, DOUBLE  4, 8
 *   DATE       3                           DECIMAL        decimal_bytes(precision)
 *   TIME       3, or 6 with a fraction     YEAR           1
 *   DATETIME   5, or 8 with a fraction     BIT, SET       the bits, rounded up to bytes
 *   TIMESTAMP  4, or 8 with a fraction     ENUM           1 or 2
 *   BINARY     its declared length
 *
 * CHAR (stored without trailing spaces), VARCHAR, VARBINARY, TEXT, BLOB and JSON have variable
 * width.
 */
#ifndef ROW_FORMAT_ROW_H
#define ROW_FORMAT_ROW_H

#include "row/table/table.h"

#define ROW_HEADER_BYTES 2
/* These header flags mark the two kinds of records into which a very long row is split (stub.h).
 * The stub is the row with its long values truncated, and the parts hold those values. row_verify
 * rejects both. */
#define ROW_STUB 0x4000u
#define ROW_PART 0x2000u
/* The size limit of a row, beyond which row_encode returns TOO_LARGE. It leaves space for other
 * columns beside the longest possible value. */
#define ROW_BYTES_MAX ((size_t)INT32_MAX)

struct waiter;

struct row_column {
    uint8_t read;  /* the stored representation (enum row_read) */
    uint8_t width; /* bytes in the fixed part; 0 for a variable-width column */
    uint8_t is_nullable;
    uint8_t scale;
    uint16_t collation;
    uint16_t slot;
    struct column_type type;
    /* The column's value in a row that does not store it, such as a row from before the column was
     * added. */
    struct value absent_value;
};
#define ROW_NO_NULL_BIT UINT16_MAX
#define ROW_NO_COLUMN   UINT16_MAX

/* The position of a column in the rows of one row version. */
struct row_place {
    uint32_t fixed_before;    /* the column's offset in the fixed part */
    uint16_t variable_before; /* the number of variable-width slots before the column's */
    uint16_t null_bit;        /* the column's bit in the null bitmap, or ROW_NO_NULL_BIT */
};
/* The sections of the rows that store a certain number of slots. */
struct row_shape {
    const struct row_place *places; /* one for each column */
    uint32_t fixed_bytes;
    uint16_t null_count, variable_count;
};
/* Describes where each column is in a row. It is built from a table definition or a list of types,
 * and is immutable. */
struct row_layout {
    uint32_t column_count;
    uint16_t slot_count;
    uint16_t required_count; /* the number of leading slots that every row stores (ROW-2) */
    /* A row that stores fewer slots is of an earlier row version. It is 0 if there is none. */
    uint16_t version_count_min;
    struct row_shape whole; /* the shape of a row that stores all slots */
    const struct row_column *columns;
    const struct row_shape *shapes; /* one for each count from 0 to slot_count */
    const uint16_t *slot_columns;   /* the column of each slot, or ROW_NO_COLUMN */
};

struct row_layout *row_layout_of_table(const struct table_definition *table, struct arena *arena);
/* Builds the layout of computed rows, such as projections or partial aggregates. A trailing column
 * that a row does not store reads as NULL. The types are copied, but their ENUM and SET member
 * names are borrowed. */
struct row_layout *row_layout_of_types(const struct column_type *types, uint32_t count,
                                       struct arena *arena);
/* Builds the layout of a projection onto the given columns of `layout`. */
struct row_layout *row_layout_project(const struct row_layout *layout, const uint16_t *columns,
                                      uint32_t count, struct arena *arena);

/* --- writing --- */

/* Returns an upper bound on the encoded size of these values. It is exact unless trailing columns
 * are omitted. */
size_t row_size_max(const struct row_layout *layout, const struct value *values);
/* Encodes one value for each column, appends the row to `out` and points *row_out at it. Returns
 * INVALID if a value does not fit its column (value_fits), which includes NULL in a NOT NULL
 * column. Returns TOO_LARGE if the row would exceed ROW_BYTES_MAX. */
MUST_USE enum status row_encode(const struct row_layout *layout, const struct value *values,
                                struct buffer *out, struct slice *row_out);
/* Works like row_encode, but yields while it copies long values, unless `waiter` is NULL. */
MUST_USE enum status row_encode_yielding(const struct row_layout *layout,
                                         const struct value *values, struct waiter *waiter,
                                         struct buffer *out, struct slice *row_out);
/* Appends a row that has only the given columns of `row`. `projected` must come from
 * row_layout_project with the same columns, and `row` must be valid. */
void row_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                 const struct row_layout *projected, struct buffer *out);

/* --- reading: these functions trust the row, so verify untrusted bytes first --- */

/* Validates untrusted bytes as a row of this layout, and returns CORRUPT if they are not one. It
 * checks all lengths and the value of every column. It does not check that strings are well-formed,
 * because all string functions tolerate any bytes. */
MUST_USE enum status row_verify(const struct row_layout *layout, struct slice row);
/* Returns the value of one column. A string borrows the row's bytes, and a DECIMAL of more than 18
 * digits is allocated in `arena`. */
struct value row_value(const struct row_layout *layout, struct slice row, uint32_t column,
                       struct arena *arena);
bool row_is_null(const struct row_layout *layout, struct slice row, uint32_t column);
/* Reads every column into `values`, which must have column_count elements. */
void row_values(const struct row_layout *layout, struct slice row, struct arena *arena,
                struct value *values);
/* Reads each column i into values[places[i]], and skips the columns for which places[i] is
 * UINT32_MAX. */
void row_scatter(const struct row_layout *layout, struct slice row, const uint32_t *places,
                 struct arena *arena, struct value *values);
/* Points *out at the stored bytes of a column, which are empty for NULL. Returns false if the row
 * ends before the column. */
bool row_stored_bytes(const struct row_layout *layout, struct slice row, uint32_t column,
                      struct slice *out);
/* Returns whether the row was written before its table's newest row version began. It may then hold
 * the values of dropped columns. */
bool row_is_outdated(const struct row_layout *layout, struct slice row);
/* Returns whether two rows have the same stored bytes in every column, even if they are of
 * different row versions. It yields while it compares long values, unless `waiter` is NULL. */
bool row_equal(const struct row_layout *layout, struct slice a, struct slice b,
               struct waiter *waiter, struct arena *arena);
/* Returns whether two values that were read from the same column have the same stored bytes. */
bool row_values_identical(const struct value *a, const struct value *b);
/* Appends a row in a form such as "(1, 'a', NULL)", for traces. */
void row_print(const struct row_layout *layout, struct slice row, struct buffer *out);

#endif
