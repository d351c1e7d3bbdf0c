/* row.h: the row format.
 *
 *   | u16 column count, top bit: wide | null bitmap | fixed part | end offsets | variable part |
 *
 *   - The count says how many leading columns are stored. Each later column has its absent_value,
 *     so ADD COLUMN does not have to rewrite rows.
 *   - The null bitmap has one bit for each stored nullable column.
 *   - The fixed part holds the fixed-width columns in order. A NULL is stored as zeros.
 *   - Each variable-width column has an end offset, relative to the start of the variable part. The
 *     offsets are u16, or u32 in a wide row.
 *
 * A column's position follows from the layout and the stored count, so row_value takes constant
 * time. The same values in the same layout always give the same bytes.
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
    uint16_t null_before;     /* number of nullable columns before this one */
    uint16_t variable_before; /* number of variable-width columns before this one */
    uint32_t fixed_before;    /* this column's offset in the fixed part */
    struct column_type type;
    /* The column's value in a row that does not store it, such as a row from before the column was
     * added. */
    struct value absent_value;
};
/* Describes where each column is in a row. It is built from a table definition or a list of types,
 * and is immutable. */
struct row_layout {
    uint32_t column_count;
    uint32_t fixed_bytes;      /* size of the fixed part in a row that stores all columns */
    uint32_t stored_count_min; /* number of leading columns that every row stores */
    uint16_t null_count;       /* number of nullable columns */
    uint16_t variable_count;
    const struct row_column *columns; /* column_count + 1 entries; the last one holds the totals */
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
/* Appends a row in a form such as "(1, 'a', NULL)", for traces. */
void row_print(const struct row_layout *layout, struct slice row, struct buffer *out);

#endif
