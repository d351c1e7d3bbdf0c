/* row.c: encoding, decoding and validation of rows.
 *
 *   | u16 count, top bit: wide | null bitmap | fixed part | end offsets | variable part |
 *   0                          2             f            e             v
 *
 *   f = 2 + bytes for null_before[count] bits
 *   e = f + fixed_before[count]
 *   v = e + variable_before[count] * the size of an end offset
 *
 * The layout keeps these three prefix sums for every column count. So the same code reads an old
 * row that ends before the columns that were added later.
 *
 *   (ROW-1) The encoding is canonical. Trailing columns that equal their absent_value are omitted.
 *       A NULL has zeroed or no bytes. The wide flag is set only if the variable part exceeds
 *       65,535 bytes.
 *   (ROW-2) A NOT NULL column without an absent_value is always stored, and so are all columns
 *       before it.
 *   (ROW-3) The reading functions trust a row, which must come from row_encode or have passed
 *       row_verify.
 */
#include "row/format/row.h"

#include "base/yielding_copy.h"
#include "row/format/row_parts.h"
#include "row/text/collation.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"

#define ROW_NARROW_BYTES_MAX 65535u
#define PROJECT_STACK_COUNT  64
#define YEAR_BASE            1900

static_assert(TABLE_COLUMN_COUNT_MAX <= ROW_COUNT_MASK, "the header's count has 13 bits");

/* --- layouts --- */

static uint8_t integer_width(uint8_t kind) {
    switch (kind) {
    case COLUMN_TINYINT: return 1;
    case COLUMN_SMALLINT: return 2;
    case COLUMN_MEDIUMINT: return 3;
    case COLUMN_INT: return 4;
    default: return 8;
    }
}

static void column_reads(struct row_column *column, enum row_read read, uint32_t width) {
    column->read = (uint8_t)read;
    column->width = (uint8_t)width;
}

void row_column_of_type(struct row_column *column, const struct column_type *type) {
    bool has_fraction = type->scale > 0;
    *column = (struct row_column){.read = READ_NULL};
    column->type = *type;
    column->scale = type->scale;
    column->collation = type->collation;
    column->is_nullable = column_type_is_nullable(type);
    if (column_kind_is_integer(type->kind)) {
        enum row_read read = column_type_is_unsigned(type) ? READ_UINT : READ_INT;
        column_reads(column, read, integer_width(type->kind));
        return;
    }
    switch (type->kind) {
    case COLUMN_FLOAT: column_reads(column, READ_FLOAT, 4); return;
    case COLUMN_DOUBLE: column_reads(column, READ_DOUBLE, 8); return;
    case COLUMN_DECIMAL: {
        uint32_t width = decimal_bytes(type->precision);
        column_reads(column, width <= 8 ? READ_DECIMAL : READ_DECIMAL_LARGE, width);
        return;
    }
    case COLUMN_DATE: column_reads(column, READ_DATE, 3); return;
    case COLUMN_TIME:
        column_reads(column, has_fraction ? READ_TIME_US : READ_TIME_S, has_fraction ? 6 : 3);
        return;
    case COLUMN_DATETIME:
        column_reads(column, has_fraction ? READ_DATETIME_US : READ_DATETIME_S,
                     has_fraction ? 8 : 5);
        return;
    case COLUMN_TIMESTAMP:
        column_reads(column, has_fraction ? READ_TIMESTAMP_US : READ_TIMESTAMP_S,
                     has_fraction ? 8 : 4);
        return;
    case COLUMN_YEAR: column_reads(column, READ_YEAR, 1); return;
    case COLUMN_BIT: column_reads(column, READ_BIT, (type->length + 7) / 8); return;
    case COLUMN_ENUM: column_reads(column, READ_ENUM, type->member_count > 255 ? 2 : 1); return;
    case COLUMN_SET: column_reads(column, READ_SET, (type->member_count + 7u) / 8); return;
    case COLUMN_BINARY: column_reads(column, READ_BINARY, type->length); return;
    case COLUMN_JSON: column_reads(column, READ_JSON, 0); return;
    case COLUMN_NULL:
        column_reads(column, READ_NULL, 0);
        column->is_nullable = true;
        return;
    default: column_reads(column, READ_STRING, 0); return;
    }
}

static struct row_layout *layout_new(uint32_t count, struct arena *arena,
                                     struct row_column **columns_out) {
    CHECK(count <= TABLE_COLUMN_COUNT_MAX);
    struct row_layout *layout = arena_new(arena, struct row_layout);
    *columns_out = arena_alloc_zeroed(arena, (count + 1) * sizeof(struct row_column));
    layout->column_count = count;
    layout->columns = *columns_out;
    return layout;
}

/* Computes the prefix sums that locate each column. Call it after all columns are set. */
static void layout_finish(struct row_layout *layout, struct row_column *columns) {
    struct row_column *column = columns;
    for (uint32_t i = 0; i < layout->column_count; i++, column++) {
        bool is_variable = row_read_is_variable(column->read);
        column[1].null_before = (uint16_t)(column->null_before + column->is_nullable);
        column[1].variable_before = (uint16_t)(column->variable_before + is_variable);
        column[1].fixed_before = column->fixed_before + (is_variable ? 0u : column->width);
        bool must_store = !column->is_nullable && column->absent_value.kind == VALUE_NULL;
        /* This column and all before it are stored in every row (ROW-2). */
        if (must_store) layout->stored_count_min = i + 1;
    }
    layout->null_count = column->null_before;
    layout->variable_count = column->variable_before;
    layout->fixed_bytes = column->fixed_before;
}

struct row_layout *row_layout_of_table(const struct table_definition *table, struct arena *arena) {
    struct row_column *columns;
    struct row_layout *layout = layout_new(table->column_count, arena, &columns);
    for (uint32_t i = 0; i < table->column_count; i++) {
        row_column_of_type(&columns[i], &table->columns[i].type);
        columns[i].absent_value = value_copy(&table->columns[i].absent_value, arena);
    }
    layout_finish(layout, columns);
    return layout;
}

struct row_layout *row_layout_of_types(const struct column_type *types, uint32_t count,
                                       struct arena *arena) {
    struct row_column *columns;
    struct row_layout *layout = layout_new(count, arena, &columns);
    for (uint32_t i = 0; i < count; i++) row_column_of_type(&columns[i], &types[i]);
    layout_finish(layout, columns);
    return layout;
}

struct row_layout *row_layout_project(const struct row_layout *layout, const uint16_t *columns,
                                      uint32_t count, struct arena *arena) {
    struct row_column *projected;
    struct row_layout *result = layout_new(count, arena, &projected);
    for (uint32_t i = 0; i < count; i++) {
        CHECK(columns[i] < layout->column_count);
        row_column_of_type(&projected[i], &layout->columns[columns[i]].type);
    }
    layout_finish(result, projected);
    return result;
}

/* --- stored integers --- */

uint64_t row_stored_integer(const struct row_column *column, const struct value *value) {
    switch ((enum row_read)column->read) {
    case READ_TIME_S:
    case READ_TIMESTAMP_S: return (uint64_t)(value->i / US_PER_SECOND);
    case READ_DATE: return value->u >> 41;
    case READ_DATETIME_S: return value->u >> 24;
    case READ_YEAR: return value->u == 0 ? 0 : value->u - YEAR_BASE;
    case READ_INT:
    case READ_DECIMAL:
    case READ_TIME_US:
    case READ_UINT:
    case READ_DATETIME_US:
    case READ_TIMESTAMP_US:
    case READ_BIT:
    case READ_ENUM:
    case READ_SET: return value->u;
    case READ_NULL:
    case READ_FLOAT:
    case READ_DOUBLE:
    case READ_DECIMAL_LARGE:
    case READ_BINARY:
    case READ_STRING:
    case READ_JSON: break;
    }
    UNREACHABLE();
}

static int64_t sign_extended(uint64_t integer, uint32_t width) {
    uint32_t shift = 64 - 8 * width;
    return (int64_t)(integer << shift) >> shift;
}

/* Converts a stored integer back to a value. This is the inverse of row_stored_integer. */
static struct value integer_value(const struct row_column *column, uint64_t integer) {
    struct value value = {.scale = column->scale, .u = integer};
    switch ((enum row_read)column->read) {
    case READ_INT:
    case READ_UINT:
        value.kind = column->read == READ_INT ? VALUE_INT : VALUE_UINT;
        value.scale = 0;
        return value;
    case READ_DECIMAL: value.kind = VALUE_DECIMAL; return value;
    case READ_TIME_S:
        value.i *= US_PER_SECOND;
        value.kind = VALUE_TIME;
        return value;
    case READ_TIME_US: value.kind = VALUE_TIME; return value;
    case READ_DATE:
        value.u <<= 41;
        value.kind = VALUE_DATE;
        return value;
    case READ_DATETIME_S:
        value.u <<= 24;
        value.kind = VALUE_DATETIME;
        return value;
    case READ_DATETIME_US: value.kind = VALUE_DATETIME; return value;
    case READ_TIMESTAMP_S:
        value.i *= US_PER_SECOND;
        value.kind = VALUE_TIMESTAMP;
        return value;
    case READ_TIMESTAMP_US: value.kind = VALUE_TIMESTAMP; return value;
    case READ_YEAR:
        value.u = integer == 0 ? 0 : integer + YEAR_BASE;
        value.kind = VALUE_YEAR;
        return value;
    case READ_BIT:
        value.size = column->width;
        value.kind = VALUE_BIT;
        return value;
    case READ_ENUM: value.kind = VALUE_ENUM; return value;
    case READ_SET: value.kind = VALUE_SET; return value;
    case READ_NULL:
    case READ_FLOAT:
    case READ_DOUBLE:
    case READ_DECIMAL_LARGE:
    case READ_BINARY:
    case READ_STRING:
    case READ_JSON: break;
    }
    UNREACHABLE();
}

/* Reads the coefficient of a wide DECIMAL column if it is below 10^18 and so belongs inline in a
 * value (VALUE-2). Returns false if it is larger. */
static bool small_coefficient(const uint8_t *at, uint32_t width, int64_t *out) {
    const int64_t limit = INT64_C(1000000000000000000);
    *out = (int64_t)load_le64(at);
    uint8_t sign = *out < 0 ? 0xff : 0;
    return *out > -limit && *out < limit && at[8] == sign && memcmp(at + 8, at + 9, width - 9) == 0;
}

struct value row_fixed_value(const struct row_column *column, const uint8_t *at,
                             struct arena *arena) {
    if (row_read_is_integer(column->read)) {
        uint64_t integer = row_load_uint(at, column->width);
        bool is_signed = row_read_is_signed(column->read);
        if (is_signed) integer = (uint64_t)sign_extended(integer, column->width);
        return integer_value(column, integer);
    }
    struct value value = {.scale = column->scale};
    switch (column->read) {
    case READ_FLOAT: {
        float single;
        memcpy(&single, at, sizeof(single));
        value.kind = VALUE_FLOAT;
        value.d = (double)single;
        return value;
    }
    case READ_DOUBLE:
        value.kind = VALUE_DOUBLE;
        memcpy(&value.d, at, sizeof(value.d));
        return value;
    case READ_DECIMAL_LARGE: {
        value.kind = VALUE_DECIMAL;
        if (small_coefficient(at, column->width, &value.i)) return value;
        struct decimal decimal;
        enum status status = decimal_load(at, column->width, column->scale, &decimal);
        /* The row was encoded or verified earlier, so this cannot fail (ROW-3). */
        CHECK(status == STATUS_OK);
        return value_of_decimal(&decimal, arena);
    }
    case READ_BINARY: return value_of_string(slice_of(at, column->width), column->collation);
    case READ_NULL: return value_null();
    default: UNREACHABLE();
    }
}

/* Copies bytes like memcpy, but inline for up to 8 bytes. Most columns are that short, and for them
 * the call would cost more than the copy. */
static inline void copy_short(uint8_t *to, const uint8_t *from, size_t size) {
    if (size > 8) {
        memcpy(to, from, size);
    } else if (size >= 4) {
        store_le32(to, load_le32(from));
        store_le32(to + size - 4, load_le32(from + size - 4));
    } else if (size > 0) {
        to[0] = from[0];
        to[size / 2] = from[size / 2];
        to[size - 1] = from[size - 1];
    }
}

static void store_fixed(const struct row_column *column, const struct value *value, uint8_t *at) {
    if (row_read_is_integer(column->read)) {
        uint64_t integer = row_stored_integer(column, value);
        memcpy(at, &integer, column->width);
        return;
    }
    switch (column->read) {
    case READ_FLOAT: {
        float single = (float)value->d;
        memcpy(at, &single, sizeof(single));
        return;
    }
    case READ_DOUBLE: memcpy(at, &value->d, sizeof(value->d)); return;
    case READ_DECIMAL_LARGE: {
        if (value->size == 0) {
            store_le64(at, value->u);
            memset(at + 8, value->i < 0 ? 0xff : 0, column->width - 8u);
            return;
        }
        struct decimal decimal = value_decimal(value);
        decimal_store(&decimal, at, column->width);
        return;
    }
    case READ_BINARY: {
        size_t size = MIN(value->size, column->width);
        if (size > 0) memcpy(at, value->bytes, size);
        return;
    }
    default: UNREACHABLE();
    }
}

/* --- reading --- */

static struct value parts_value(const struct row_layout *layout, const struct row_parts *parts,
                                uint32_t index, struct arena *arena) {
    struct value value;
    row_read(layout, parts, index, arena, &value);
    return value;
}

struct value row_value(const struct row_layout *layout, struct slice row, uint32_t column,
                       struct arena *arena) {
    CHECK(column < layout->column_count);
    struct row_parts parts = row_open(layout, row.data);
    return parts_value(layout, &parts, column, arena);
}

bool row_is_null(const struct row_layout *layout, struct slice row, uint32_t column) {
    CHECK(column < layout->column_count);
    struct row_parts parts = row_open(layout, row.data);
    if (column >= parts.count) return layout->columns[column].absent_value.kind == VALUE_NULL;
    return null_bit(&layout->columns[column], parts.nulls);
}

void row_values(const struct row_layout *layout, struct slice row, struct arena *arena,
                struct value *values) {
    struct row_parts parts = row_open(layout, row.data);
    for (uint32_t i = 0; i < layout->column_count; i++) {
        row_read(layout, &parts, i, arena, &values[i]);
    }
}

void row_scatter(const struct row_layout *layout, struct slice row, const uint32_t *places,
                 struct arena *arena, struct value *values) {
    struct row_parts parts = row_open(layout, row.data);
    for (uint32_t i = 0; i < layout->column_count; i++)
        if (places[i] != UINT32_MAX) row_read(layout, &parts, i, arena, &values[places[i]]);
}

bool row_stored_bytes(const struct row_layout *layout, struct slice row, uint32_t index,
                      struct slice *out) {
    CHECK(index < layout->column_count);
    const struct row_column *column = &layout->columns[index];
    struct row_parts parts = row_open(layout, row.data);
    *out = SLICE_EMPTY;
    if (index >= parts.count) return false;
    if (null_bit(column, parts.nulls)) return true;
    if (row_read_is_variable(column->read)) {
        *out = variable_bytes(&parts, column->variable_before);
    } else {
        *out = slice_of(parts.fixed + column->fixed_before, column->width);
    }
    return true;
}

/* --- validating untrusted bytes --- */

/* Validates a row's header, size, end offsets and unused null bits. `marks` lists the extra header
 * flags that are allowed. If it returns true, *parts is safe to read. */
static bool row_shape_legal(const struct row_layout *layout, struct slice row, uint32_t marks,
                            struct row_parts *parts) {
    if (row.size < ROW_HEADER_BYTES || row.size > ROW_BYTES_MAX) return false;
    uint32_t header = load_le16(row.data), count = header & ~(ROW_WIDE | marks);
    if (count > layout->column_count || count < layout->stored_count_min) return false;
    const struct row_column *sums = &layout->columns[count];
    size_t end_bytes = header & ROW_WIDE ? 4 : 2;
    size_t head = ROW_HEADER_BYTES + null_bytes(sums->null_before) + (size_t)sums->fixed_before +
                  end_bytes * sums->variable_before;
    if (row.size < head) return false;
    *parts = row_open(layout, row.data);
    size_t variable_size = row.size - head;
    /* The wide flag selects 32-bit end offsets. It must be set exactly when 16 bits are too few, so
     * that each row has only one encoding (ROW-1). */
    if (parts->wide != (variable_size > ROW_NARROW_BYTES_MAX)) return false;
    uint32_t before = 0;
    for (uint32_t i = 0; i < sums->variable_before; i++) {
        uint32_t end = row_end(parts, i);
        if (end < before || end > variable_size) return false;
        before = end;
    }
    if (before != variable_size) return false;
    uint32_t spare = sums->null_before % 8;
    return spare == 0 || parts->nulls[sums->null_before / 8] >> spare == 0;
}

static bool row_null_legal(const struct row_column *column, const struct row_parts *parts) {
    if (row_read_is_variable(column->read)) {
        return variable_bytes(parts, column->variable_before).size == 0;
    }
    const uint8_t *at = parts->fixed + column->fixed_before;
    for (uint32_t i = 0; i < column->width; i++) {
        if (at[i] != 0) return false;
    }
    return true;
}

enum status row_verify(const struct row_layout *layout, struct slice row) {
    return row_verify_marked(layout, row, 0);
}

enum status row_verify_marked(const struct row_layout *layout, struct slice row, uint32_t marks) {
    struct row_parts parts;
    if (!row_shape_legal(layout, row, marks, &parts)) return STATUS_CORRUPT;
    for (uint32_t i = 0; i < parts.count; i++) {
        const struct row_column *column = &layout->columns[i];
        if (null_bit(column, parts.nulls)) {
            if (!row_null_legal(column, &parts)) return STATUS_CORRUPT;
            continue;
        }
        if (column->read == READ_NULL) return STATUS_CORRUPT;
        if (column->read == READ_DECIMAL_LARGE) {
            struct decimal decimal;
            enum status status = decimal_load(parts.fixed + column->fixed_before, column->width,
                                              column->scale, &decimal);
            if (status != STATUS_OK || decimal_digits(&decimal) > column->type.precision) {
                return STATUS_CORRUPT;
            }
            continue;
        }
        struct value value = parts_value(layout, &parts, i, NULL);
        if (!value_fits(&value, &column->type)) return STATUS_CORRUPT;
    }
    return STATUS_OK;
}

/* --- writing --- */

bool row_same_stored_bytes(const struct row_column *column, const struct value *a,
                           const struct value *b) {
    if (a->kind == VALUE_NULL || b->kind == VALUE_NULL) return a->kind == b->kind;
    if (column->read >= READ_BINARY) {
        return slice_equal(slice_of(a->bytes, a->size), slice_of(b->bytes, b->size));
    }
    if (row_read_is_integer(column->read)) {
        return row_stored_integer(column, a) == row_stored_integer(column, b);
    }
    if (column->read == READ_DECIMAL_LARGE) {
        struct decimal x = value_decimal(a), y = value_decimal(b);
        return decimal_compare(&x, &y) == 0;
    }
    return a->u == b->u;
}

size_t row_size_max(const struct row_layout *layout, const struct value *values) {
    size_t size = ROW_HEADER_BYTES + null_bytes(layout->null_count) + (size_t)layout->fixed_bytes;
    size_t variable = 0;
    for (uint32_t i = 0; i < layout->column_count && layout->variable_count > 0; i++) {
        bool counts = row_read_is_variable(layout->columns[i].read) && values[i].kind != VALUE_NULL;
        if (counts) variable += values[i].size;
    }
    size_t end_bytes = variable > ROW_NARROW_BYTES_MAX ? 4 : 2;
    return size + end_bytes * layout->variable_count + variable;
}

/* Returns whether a value has a size but no bytes. The encoder reserves space for such a value, and
 * the caller later copies a long value into it from overflow storage (stub.h). */
static bool is_hole(const struct row_column *column, const struct value *value) {
    return row_read_is_variable(column->read) && value->kind != VALUE_NULL && value->size > 0 &&
           value->bytes == NULL;
}

/* Returns how many columns the row stores. Trailing columns are omitted if they equal their
 * absent_value, which is what a reader gets for a column that is not stored (ROW-1). */
static uint32_t stored_count(const struct row_layout *layout, const struct value *values) {
    uint32_t count = layout->column_count;
    while (count > layout->stored_count_min) {
        const struct row_column *column = &layout->columns[count - 1];
        const struct value *value = &values[count - 1];
        if (is_hole(column, value) || !row_same_stored_bytes(column, value, &column->absent_value))
            break;
        count--;
    }
    return count;
}

static void put_end(uint8_t *ends, uint32_t index, size_t end, uint32_t end_bytes) {
    if (end_bytes == 4) {
        store_le32(ends + 4 * (size_t)index, (uint32_t)end);
    } else {
        store_le16(ends + 2 * (size_t)index, (uint16_t)end);
    }
}

static inline void put_variable(struct waiter *waiter, const struct value *value, uint8_t *at) {
    if (value->bytes == NULL) return;
    if (value->size <= YIELDING_COPY_CHUNK_BYTES)
        memcpy(at, value->bytes, value->size);
    else
        yielding_copy(waiter, at, slice_of(value->bytes, value->size));
}

struct slice row_encode_fitting(const struct row_layout *layout, const struct value *values,
                                struct waiter *waiter, struct buffer *out) {
    const uint32_t count = stored_count(layout, values);
    const struct row_column *sums = &layout->columns[count];
    size_t size_max = row_size_max(layout, values);
    buffer_reserve(out, size_max);
    uint8_t *data = out->data + out->size;
    /* The size of the whole row is an upper bound on its variable part. A short row therefore needs
     * no exact sum to know that 16-bit offsets suffice. */
    size_t variable_max = size_max;
    bool wide = false;
    if (variable_max > ROW_NARROW_BYTES_MAX) {
        size_t variable = 0;
        for (uint32_t i = 0; i < count; i++) {
            bool counts =
                row_read_is_variable(layout->columns[i].read) && values[i].kind != VALUE_NULL;
            if (counts) variable += values[i].size;
        }
        wide = variable > ROW_NARROW_BYTES_MAX;
    }
    store_le16(data, (uint16_t)(count | (wide ? ROW_WIDE : 0)));
    uint32_t end_bytes = wide ? 4 : 2;
    uint8_t *nulls = data + ROW_HEADER_BYTES;
    uint8_t *fixed = nulls + null_bytes(sums->null_before);
    uint8_t *ends = fixed + sums->fixed_before;
    uint8_t *variable = ends + (size_t)sums->variable_before * end_bytes, *at = variable;
    memset(nulls, 0, (size_t)(fixed - nulls));
    for (uint32_t i = 0; i < count; i++) {
        const struct row_column *column = &layout->columns[i];
        bool is_null = values[i].kind == VALUE_NULL;
        if (is_null) nulls[column->null_before / 8] |= (uint8_t)(1u << column->null_before % 8);
        if (!row_read_is_variable(column->read)) {
            if (is_null)
                memset(fixed + column->fixed_before, 0, column->width);
            else
                store_fixed(column, &values[i], fixed + column->fixed_before);
            continue;
        }
        if (!is_null && values[i].size > 0) {
            put_variable(waiter, &values[i], at);
            at += values[i].size;
        }
        put_end(ends, column->variable_before, (size_t)(at - variable), end_bytes);
    }
    size_t size = (size_t)(at - data);
    CHECK(size <= size_max);
    out->size += size;
    return slice_of(data, size);
}

enum status row_encode(const struct row_layout *layout, const struct value *values,
                       struct buffer *out, struct slice *row_out) {
    return row_encode_yielding(layout, values, NULL, out, row_out);
}

enum status row_encode_yielding(const struct row_layout *layout, const struct value *values,
                                struct waiter *waiter, struct buffer *out, struct slice *row_out) {
    for (uint32_t i = 0; i < layout->column_count; i++) {
        const struct row_column *column = &layout->columns[i];
        bool fits = column->read == READ_NULL ? values[i].kind == VALUE_NULL
                                              : value_fits(&values[i], &column->type);
        if (!fits) return STATUS_INVALID;
    }
    if (row_size_max(layout, values) > ROW_BYTES_MAX) return STATUS_TOO_LARGE;
    *row_out = row_encode_fitting(layout, values, waiter, out);
    return STATUS_OK;
}

/* Tries to project a row by copying stored bytes, without decoding values. It returns false and
 * appends nothing if that might not give the canonical encoding (ROW-1): if a source column is not
 * stored, the last column is NULL, or the result needs wide offsets. */
static bool project_bytes(const struct row_layout *layout, const struct row_parts *parts,
                          const uint16_t *columns, const struct row_layout *projected,
                          struct buffer *out) {
    const uint32_t count = projected->column_count;
    const size_t fixed = ROW_HEADER_BYTES + null_bytes(projected->null_count);
    const size_t ends = fixed + projected->fixed_bytes;
    const size_t variable = ends + 2 * (size_t)projected->variable_count;
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (columns[i] >= parts->count) return false;
        const struct row_column *from = &layout->columns[columns[i]];
        if (row_read_is_variable(from->read))
            size += variable_bytes(parts, from->variable_before).size;
    }
    if (count == 0 || size > ROW_NARROW_BYTES_MAX) return false;
    if (null_bit(&layout->columns[columns[count - 1]], parts->nulls)) return false;
    buffer_reserve(out, variable + size);
    uint8_t *data = out->data + out->size, *nulls = data + ROW_HEADER_BYTES;
    out->size += variable + size;
    store_le16(data, (uint16_t)count);
    for (size_t i = 0, end = 0; i < count; i++) {
        const struct row_column *from = &layout->columns[columns[i]], *to = &projected->columns[i];
        if (to->is_nullable && to->null_before % 8 == 0) nulls[to->null_before / 8] = 0;
        if (null_bit(from, parts->nulls))
            nulls[to->null_before / 8] |= (uint8_t)(1u << to->null_before % 8);
        if (row_read_is_variable(from->read)) {
            struct slice bytes = variable_bytes(parts, from->variable_before);
            copy_short(data + variable + end, bytes.data, bytes.size);
            end += bytes.size;
            put_end(data + ends, to->variable_before, end, 2);
        } else {
            copy_short(data + fixed + to->fixed_before, parts->fixed + from->fixed_before,
                       from->width);
        }
    }
    return true;
}

void row_project(const struct row_layout *layout, struct slice row, const uint16_t *columns,
                 const struct row_layout *projected, struct buffer *out) {
    struct value few[PROJECT_STACK_COUNT], *values = few;
    uint32_t count = projected->column_count;
    struct row_parts parts = row_open(layout, row.data);
    if (project_bytes(layout, &parts, columns, projected, out)) return;
    if (count > PROJECT_STACK_COUNT) values = arena_array(out->arena, struct value, count);
    for (uint32_t i = 0; i < count; i++) {
        CHECK(columns[i] < layout->column_count);
        values[i] = parts_value(layout, &parts, columns[i], out->arena);
    }
    row_encode_fitting(projected, values, NULL, out);
}

void row_print(const struct row_layout *layout, struct slice row, struct buffer *out) {
    buffer_append_byte(out, '(');
    for (uint32_t i = 0; i < layout->column_count; i++) {
        struct value value = row_value(layout, row, i, out->arena);
        if (i > 0) buffer_append(out, SLICE_LITERAL(", "));
        value_print(&value, out);
    }
    buffer_append_byte(out, ')');
}
