/* row.c: encoding, decoding and validation of rows.
 *
 *   | u16 count, top bit: wide | null bitmap | fixed part | end offsets | variable part |
 *   0                          2             f            e             v
 *
 *   f = 2 + bytes for shapes[count].null_count bits
 *   e = f + shapes[count].fixed_bytes
 *   v = e + shapes[count].variable_count * the size of an end offset
 *
 * The layout keeps a shape for every slot count (row_layout.c). So the same code reads an old row
 * that lacks the columns that were added later, or still has those that were dropped.
 *
 *   (ROW-1) The encoding is canonical within a row version, and the encoder always writes the
 *       newest version. Trailing columns that equal their absent_value are omitted. A NULL has
 *       zeroed or no bytes. The wide flag is set only if the variable part exceeds 65,535 bytes.
 *   (ROW-2) A NOT NULL column without an absent_value is always stored, and so are all slots before
 *       it.
 *   (ROW-3) The reading functions trust a row, which must come from row_encode or have passed
 *       row_verify.
 */
#include "row/format/row.h"

#include "base/yielding_copy.h"
#include "row/format/row_parts.h"
#include "row/text/collation.h"
#include "row/type/convert.h"
#include "row/type/temporal.h"

#define PROJECT_STACK_COUNT 64
#define YEAR_BASE           1900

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
    const struct row_column *read = &layout->columns[column];
    if (read->slot >= parts.count) return read->absent_value.kind == VALUE_NULL;
    return null_bit(&parts.places[column], parts.nulls);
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
    const struct row_place *place = &parts.places[index];
    *out = SLICE_EMPTY;
    if (column->slot >= parts.count) return false;
    if (null_bit(place, parts.nulls)) return true;
    if (row_read_is_variable(column->read)) {
        *out = variable_bytes(&parts, place->variable_before);
    } else {
        *out = slice_of(parts.fixed + place->fixed_before, column->width);
    }
    return true;
}

bool row_is_outdated(const struct row_layout *layout, struct slice row) {
    return layout->version_count_min > 0 &&
           (load_le16(row.data) & ROW_COUNT_MASK) < layout->version_count_min;
}

static bool values_equal(const struct row_column *column, const struct value *a,
                         const struct value *b, struct waiter *waiter) {
    bool are_bytes = row_read_is_variable(column->read) && !value_is_null(a) && !value_is_null(b);
    if (!are_bytes) return row_same_stored_bytes(column, a, b);
    return yielding_equal(waiter, slice_of(a->bytes, a->size), slice_of(b->bytes, b->size));
}

bool row_equal(const struct row_layout *layout, struct slice a, struct slice b,
               struct waiter *waiter, struct arena *arena) {
    if (!row_is_outdated(layout, a) && !row_is_outdated(layout, b))
        return yielding_equal(waiter, a, b); /* ROW-1 */
    for (uint32_t i = 0; i < layout->column_count; i++) {
        const struct value left = row_value(layout, a, i, arena);
        const struct value right = row_value(layout, b, i, arena);
        if (!values_equal(&layout->columns[i], &left, &right, waiter)) return false;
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
    if (count > layout->slot_count || count < layout->required_count) return false;
    const struct row_shape *shape = &layout->shapes[count];
    size_t end_bytes = header & ROW_WIDE ? 4 : 2;
    size_t head = ROW_HEADER_BYTES + null_bytes(shape->null_count) + (size_t)shape->fixed_bytes +
                  end_bytes * shape->variable_count;
    if (row.size < head) return false;
    *parts = row_open(layout, row.data);
    size_t variable_size = row.size - head;
    /* The wide flag selects 32-bit end offsets. It must be set exactly when 16 bits are too few, so
     * that each row has only one encoding (ROW-1). */
    if (parts->wide != (variable_size > ROW_NARROW_BYTES_MAX)) return false;
    uint32_t before = 0;
    for (uint32_t i = 0; i < shape->variable_count; i++) {
        uint32_t end = row_end(parts, i);
        if (end < before || end > variable_size) return false;
        before = end;
    }
    if (before != variable_size) return false;
    uint32_t spare = shape->null_count % 8;
    return spare == 0 || parts->nulls[shape->null_count / 8] >> spare == 0;
}

static bool row_null_legal(const struct row_column *column, const struct row_place *place,
                           const struct row_parts *parts) {
    if (row_read_is_variable(column->read)) {
        return variable_bytes(parts, place->variable_before).size == 0;
    }
    const uint8_t *at = parts->fixed + place->fixed_before;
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
    for (uint32_t i = 0; i < layout->column_count; i++) {
        const struct row_column *column = &layout->columns[i];
        const struct row_place *place = &parts.places[i];
        if (column->slot >= parts.count) continue;
        if (null_bit(place, parts.nulls)) {
            if (!row_null_legal(column, place, &parts)) return STATUS_CORRUPT;
            continue;
        }
        if (column->read == READ_NULL) return STATUS_CORRUPT;
        if (column->read == READ_DECIMAL_LARGE) {
            struct decimal decimal;
            enum status status = decimal_load(parts.fixed + place->fixed_before, column->width,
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
    size_t size =
        ROW_HEADER_BYTES + null_bytes(layout->whole.null_count) + (size_t)layout->whole.fixed_bytes;
    size_t variable = 0;
    for (uint32_t i = 0; i < layout->column_count && layout->whole.variable_count > 0; i++) {
        bool counts = row_read_is_variable(layout->columns[i].read) && values[i].kind != VALUE_NULL;
        if (counts) variable += values[i].size;
    }
    size_t end_bytes = variable > ROW_NARROW_BYTES_MAX ? 4 : 2;
    return size + end_bytes * layout->whole.variable_count + variable;
}

/* Returns whether a value has a size but no bytes. The encoder reserves space for such a value, and
 * the caller later copies a long value into it from overflow storage (stub.h). */
static bool is_hole(const struct row_column *column, const struct value *value) {
    return row_read_is_variable(column->read) && value->kind != VALUE_NULL && value->size > 0 &&
           value->bytes == NULL;
}

/* Returns how many slots the row stores. Trailing columns are omitted if they equal their
 * absent_value, which is what a reader gets for a column that is not stored (ROW-1). */
static uint32_t stored_count(const struct row_layout *layout, const struct value *values) {
    uint32_t count = layout->slot_count;
    while (count > MAX(layout->required_count, layout->version_count_min)) {
        uint32_t last = layout->slot_columns[count - 1]; /* it is a column (TABLE-SLOTS-2) */
        const struct row_column *column = &layout->columns[last];
        const struct value *value = &values[last];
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

static inline void set_null_bit(const struct row_place *place, uint8_t *nulls) {
    CHECK(place->null_bit != ROW_NO_NULL_BIT);
    nulls[place->null_bit / 8] |= (uint8_t)(1u << place->null_bit % 8);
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
    const struct row_shape *shape = &layout->shapes[count];
    size_t size_max = row_size_max(layout, values);
    buffer_reserve(out, size_max);
    uint8_t *data = out->data + out->size;
    /* The size of the whole row is an upper bound on its variable part. A short row therefore needs
     * no exact sum to know that 16-bit offsets suffice. */
    size_t variable_max = size_max;
    bool wide = false;
    if (variable_max > ROW_NARROW_BYTES_MAX) {
        size_t variable = 0;
        for (uint32_t i = 0; i < layout->column_count; i++) {
            const struct row_column *column = &layout->columns[i];
            bool counts = row_read_is_variable(column->read) && values[i].kind != VALUE_NULL;
            if (counts && column->slot < count) variable += values[i].size;
        }
        wide = variable > ROW_NARROW_BYTES_MAX;
    }
    store_le16(data, (uint16_t)(count | (wide ? ROW_WIDE : 0)));
    uint32_t end_bytes = wide ? 4 : 2;
    uint8_t *nulls = data + ROW_HEADER_BYTES;
    uint8_t *fixed = nulls + null_bytes(shape->null_count);
    uint8_t *ends = fixed + shape->fixed_bytes;
    uint8_t *variable = ends + (size_t)shape->variable_count * end_bytes, *at = variable;
    memset(nulls, 0, (size_t)(fixed - nulls));
    for (uint32_t slot = 0; slot < count; slot++) {
        const uint32_t i = layout->slot_columns[slot];
        if (i == ROW_NO_COLUMN) continue;
        const struct row_column *column = &layout->columns[i];
        const struct row_place *place = &shape->places[i];
        bool is_null = values[i].kind == VALUE_NULL;
        if (is_null) set_null_bit(place, nulls);
        if (!row_read_is_variable(column->read)) {
            if (is_null)
                memset(fixed + place->fixed_before, 0, column->width);
            else
                store_fixed(column, &values[i], fixed + place->fixed_before);
            continue;
        }
        if (!is_null && values[i].size > 0) {
            put_variable(waiter, &values[i], at);
            at += values[i].size;
        }
        put_end(ends, place->variable_before, (size_t)(at - variable), end_bytes);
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
    const size_t fixed = ROW_HEADER_BYTES + null_bytes(projected->whole.null_count);
    const size_t ends = fixed + projected->whole.fixed_bytes;
    const size_t variable = ends + 2 * (size_t)projected->whole.variable_count;
    size_t size = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct row_column *column = &layout->columns[columns[i]];
        if (column->slot >= parts->count) return false;
        if (row_read_is_variable(column->read))
            size += variable_bytes(parts, parts->places[columns[i]].variable_before).size;
    }
    if (count == 0 || size > ROW_NARROW_BYTES_MAX) return false;
    if (null_bit(&parts->places[columns[count - 1]], parts->nulls)) return false;
    buffer_reserve(out, variable + size);
    uint8_t *data = out->data + out->size, *nulls = data + ROW_HEADER_BYTES;
    out->size += variable + size;
    store_le16(data, (uint16_t)count);
    for (size_t i = 0, end = 0; i < count; i++) {
        const struct row_column *column = &layout->columns[columns[i]];
        const struct row_place *from = &parts->places[columns[i]],
                               *to = &projected->whole.places[i];
        if (to->null_bit != ROW_NO_NULL_BIT && to->null_bit % 8 == 0) nulls[to->null_bit / 8] = 0;
        if (null_bit(from, parts->nulls)) set_null_bit(to, nulls);
        if (row_read_is_variable(column->read)) {
            struct slice bytes = variable_bytes(parts, from->variable_before);
            copy_short(data + variable + end, bytes.data, bytes.size);
            end += bytes.size;
            put_end(data + ends, to->variable_before, end, 2);
        } else {
            copy_short(data + fixed + to->fixed_before, parts->fixed + from->fixed_before,
                       column->width);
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

bool row_values_identical(const struct value *a, const struct value *b) {
    if (a->kind != b->kind) return false;
    if (a->kind == VALUE_STRING || a->kind == VALUE_JSON)
        return slice_equal(value_slice(a), value_slice(b));
    if (a->kind == VALUE_DECIMAL) return value_compare_total(a, b, COLLATION_BINARY) == 0;
    return a->kind == VALUE_NULL || a->u == b->u;
}
