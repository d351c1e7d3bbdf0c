/* partition_hash.c: MySQL's hash function for PARTITION BY KEY.
 *
 * A statement such as TRUNCATE PARTITION names rows by their partition. It means the same on a
 * source and on its replica only if both place rows alike (S5a). MySQL hashes the bytes in which it
 * stores a number or a time (binlog/format/value.c describes them), and the weights of a string.
 * Both are derived here from the parts of a key, because a lookup has no row.
 */
#include "row/format/row_private.h"
#include "row/table/partition.h"
#include "row/text/collation.h"
#include "row/text/mysql_hash.h"
#include "row/type/temporal.h"

#define MICROSECOND_BITS 24

/* MySQL hashes the bytes of a number or a DATE as if they were a string in latin1_swedish_ci. */
static void add_as_text(struct mysql_hash *hash, const uint8_t *bytes, size_t size) {
    const uint8_t *weights = collation_find(COLLATION_LATIN1_SWEDISH_CI)->table8;
    while (size > 0 && bytes[size - 1] == ' ') size--;
    for (size_t i = 0; i < size; i++) mysql_hash_byte(hash, weights[bytes[i]]);
}

static void add_little_endian(struct mysql_hash *hash, uint64_t number, uint32_t size) {
    uint8_t bytes[sizeof number];
    store_le64(bytes, number);
    add_as_text(hash, bytes, size);
}

static void add_big_endian(struct mysql_hash *hash, uint64_t number, uint32_t size) {
    while (size-- > 0) mysql_hash_byte(hash, (uint8_t)(number >> 8 * size));
}

static void add_decimal(struct mysql_hash *hash, const struct row_column *column,
                        struct slice part) {
    uint8_t stored[DECIMAL_LIMBS * 8], packed[DECIMAL_PACKED_BYTES_MAX];
    struct decimal decimal;
    memset(stored, part.data[0] < 0x80 ? 0xff : 0, sizeof stored);
    for (size_t i = 0; i < part.size; i++) stored[i] = part.data[part.size - 1 - i];
    stored[part.size - 1] ^= 0x80;
    if (decimal_load(stored, sizeof stored, column->scale, &decimal) != STATUS_OK) return;
    add_as_text(hash, packed, decimal_pack(&decimal, column->type.precision, packed));
}

static uint32_t fraction_bytes(const struct row_column *column) { return (column->scale + 1u) / 2; }

/* Returns `whole` followed by the bytes of a fraction of a second. */
static uint64_t with_fraction(const struct row_column *column, uint64_t whole, uint64_t us) {
    static const uint32_t units[] = {1000000, 10000, 100, 1};
    return whole << 8 * fraction_bytes(column) | us / units[fraction_bytes(column)];
}

/* Returns the bytes of a TIME, DATETIME or TIMESTAMP of `size` bytes as a number. */
static uint64_t moment_of(const struct row_column *column, uint64_t number, uint32_t size) {
    const uint64_t first_bit = UINT64_C(1) << (8 * size - 1);
    if (column->read == READ_DATETIME_S) return first_bit | number;
    if (column->read == READ_DATETIME_US)
        return first_bit |
               with_fraction(column, number >> MICROSECOND_BITS, number % (1u << MICROSECOND_BITS));
    if (column->read == READ_TIME_S || column->read == READ_TIMESTAMP_S) number *= US_PER_SECOND;
    const bool is_negative = (int64_t)number < 0;
    const uint64_t us = is_negative ? -number : number, seconds = us / US_PER_SECOND;
    if (column->type.kind == COLUMN_TIMESTAMP)
        return with_fraction(column, seconds, us % US_PER_SECOND);
    const uint64_t clock = seconds / 3600 << 12 | seconds / 60 % 60 << 6 | seconds % 60;
    const uint64_t magnitude = with_fraction(column, clock, us % US_PER_SECOND);
    return is_negative ? first_bit - magnitude : first_bit + magnitude;
}

static void add_number(struct mysql_hash *hash, const struct row_column *column,
                       struct slice part) {
    const uint64_t first_bit = UINT64_C(1) << (8 * column->width - 1);
    const uint32_t size = column_type_mysql_bytes(&column->type);
    const uint8_t kind = column->type.kind;
    uint64_t number = 0;
    for (size_t i = 0; i < part.size; i++) number = number << 8 | part.data[i];
    if (row_read_is_signed(column->read)) number -= first_bit;
    if (kind == COLUMN_FLOAT || kind == COLUMN_DOUBLE)
        number = number & first_bit ? number ^ first_bit : ~number;
    /* A packed date counts 13 months in a year, and a stored one has four bits for the month. */
    if (kind == COLUMN_DATE) number = number / 32 / 13 << 9 | number / 32 % 13 << 5 | number % 32;
    if (kind == COLUMN_TIME || kind == COLUMN_DATETIME || kind == COLUMN_TIMESTAMP)
        add_big_endian(hash, moment_of(column, number, size), size);
    else if (kind == COLUMN_ENUM || kind == COLUMN_SET)
        for (uint32_t i = 0; i < size; i++) mysql_hash_byte(hash, (uint8_t)(number >> 8 * i));
    else if (kind == COLUMN_BIT)
        add_big_endian(hash, number, sizeof number);
    else
        add_little_endian(hash, number, size);
}

static void add_part(struct mysql_hash *hash, const struct row_column *column, struct slice part) {
    const bool is_padded = column->type.kind == COLUMN_CHAR;
    if (column->is_nullable) part = slice_part(part, 1, part.size);
    if (part.size == 0)
        mysql_hash_null(hash);
    else if (column->read >= READ_BINARY)
        mysql_hash_sort_key(hash, column->collation, part,
                            is_padded ? column_type_bytes_max(&column->type) : 0);
    else if (column->type.kind == COLUMN_DECIMAL)
        add_decimal(hash, column, part);
    else
        add_number(hash, column, part);
}

uint32_t partition_hash(const struct key_layout *layout, struct slice key) {
    /* MySQL takes the columns in the order of the table, and not in that of the clause. */
    struct {
        uint16_t column;
        struct slice bytes;
    } parts[INDEX_PART_COUNT_MAX];
    CHECK(layout->part_count <= ARRAY_COUNT(parts));
    for (uint32_t i = 0; i < layout->part_count; i++) {
        const size_t size = key_part_size(layout, i, key);
        if (size == 0) return 0; /* No row has a malformed key. */
        uint32_t at = i;
        for (; at > 0 && parts[at - 1].column > layout->parts[i].column; at--)
            parts[at] = parts[at - 1];
        parts[at].column = layout->parts[i].column;
        parts[at].bytes = slice_part(key, 0, size);
        key = slice_part(key, size, key.size);
    }
    struct mysql_hash hash = MYSQL_HASH_EMPTY;
    for (uint32_t i = 0; i < layout->part_count; i++)
        add_part(&hash, &layout->row->columns[parts[i].column], parts[i].bytes);
    return (uint32_t)hash.sum;
}

static bool hashes_alike(const struct column_type *a, const struct column_type *b) {
    if (a->kind != b->kind || a->collation != b->collation) return false;
    if (a->kind == COLUMN_DECIMAL) return a->precision == b->precision && a->scale == b->scale;
    return a->kind == COLUMN_VARCHAR || a->kind == COLUMN_VARBINARY ||
           column_type_mysql_bytes(a) == column_type_mysql_bytes(b);
}

bool partition_hash_changes(const struct table_definition *from,
                            const struct table_definition *to) {
    const struct partitioning *a = from->partitioning, *b = to->partitioning;
    for (; a != NULL && b != NULL; a = a->sub, b = b->sub) {
        if (a->kind != PARTITION_BY_KEY) continue;
        if (a->column_count != b->column_count) return true;
        for (uint32_t i = 0; i < a->column_count; i++) {
            /* KEY () may have passed from one unique key to another. */
            if ((b->flags & PARTITIONING_PRIMARY) != 0 &&
                table_column_id(from, a->columns[i]) != table_column_id(to, b->columns[i]))
                return true;
            if (!hashes_alike(&from->columns[a->columns[i]].type, &to->columns[b->columns[i]].type))
                return true;
            for (uint32_t k = 0; k < i; k++)
                if ((a->columns[k] < a->columns[i]) != (b->columns[k] < b->columns[i])) return true;
        }
    }
    return false;
}
