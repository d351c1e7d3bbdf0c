/* table_map.c: the Table_map event, which describes the columns of the rows that follow it.
 *
 *   | table id: u48 | flags: u16 | database | name | column count | a type for each column |
 *   | size | the parameters of each type | nullable columns | option .. |
 *   option: | type: u8 | size | an item for each column that the type applies to |
 *
 * The encoder makes the same choices as MySQL, so both write the same bytes for the same table.
 */
#include "binlog/format/private.h"

enum option {
    OPTION_SIGNEDNESS = 1,
    /* The most frequent collation, and then pairs of an index and a collation for the others. */
    OPTION_DEFAULT_COLLATION = 2,
    OPTION_COLLATIONS = 3,
    OPTION_NAMES = 4,
    OPTION_SET_MEMBERS = 5,
    OPTION_ENUM_MEMBERS = 6,
    OPTION_GEOMETRY_TYPES = 7,
    OPTION_KEY = 8,
    OPTION_KEY_WITH_PREFIXES = 9,
    OPTION_MEMBER_DEFAULT_COLLATION = 10,
    OPTION_MEMBER_COLLATIONS = 11,
    OPTION_VISIBILITY = 12,
};
#define FLAG_EXACT_BIT_LENGTHS 1
#define FLAG_INVISIBLE_KEY     4
/* These bits of the real type of a STRING hold bits 8 and 9 of its size, inverted. */
#define STRING_SIZE_BITS 0x30u

static bool option_applies(enum option option, const struct binlog_column *column) {
    switch (option) {
    case OPTION_SIGNEDNESS: return column_has_sign(column);
    case OPTION_DEFAULT_COLLATION:
    case OPTION_COLLATIONS: return column_is_string(column);
    case OPTION_MEMBER_DEFAULT_COLLATION:
    case OPTION_MEMBER_COLLATIONS: return column_has_members(column);
    case OPTION_SET_MEMBERS: return column->type == MYSQL_TYPE_SET;
    case OPTION_ENUM_MEMBERS: return column->type == MYSQL_TYPE_ENUM;
    case OPTION_GEOMETRY_TYPES: return column->type == MYSQL_TYPE_GEOMETRY;
    case OPTION_NAMES:
    case OPTION_VISIBILITY: return true;
    case OPTION_KEY:
    case OPTION_KEY_WITH_PREFIXES: return false;
    }
    UNREACHABLE();
}

/* The columns that an option applies to. */
struct selection {
    struct binlog_column **columns;
    uint32_t count;
};

static struct selection select_columns(const struct binlog_table *table, enum option option,
                                       struct arena *arena) {
    struct selection selection = {arena_array(arena, struct binlog_column *, table->column_count),
                                  0};
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (option_applies(option, &table->columns[i]))
            selection.columns[selection.count++] = &table->columns[i];
    }
    return selection;
}

/* ---- encoding ---- */

static void put_parameters(const struct binlog_column *column, struct buffer *out) {
    switch (column->type) {
    case MYSQL_TYPE_FLOAT: put_le(out, sizeof(float), 1); return;
    case MYSQL_TYPE_DOUBLE: put_le(out, sizeof(double), 1); return;
    case MYSQL_TYPE_NEWDECIMAL: put_le(out, column->precision | column->scale << 8, 2); return;
    case MYSQL_TYPE_BIT: put_le(out, column->precision % 8 | column->precision / 8 << 8, 2); return;
    case MYSQL_TYPE_VARCHAR: put_le(out, column->size, 2); return;
    case MYSQL_TYPE_STRING:
    case MYSQL_TYPE_ENUM:
    case MYSQL_TYPE_SET:
        put_le(out, column->type ^ (column->size >> 4 & STRING_SIZE_BITS), 1);
        put_le(out, column->size, 1);
        return;
    case MYSQL_TYPE_BLOB:
    case MYSQL_TYPE_JSON:
    case MYSQL_TYPE_GEOMETRY: put_le(out, column->size, 1); return;
    default:
        if (column_has_fraction(column)) put_le(out, column->scale, 1);
        return;
    }
}

static void put_item(enum option option, const struct binlog_column *column, uint32_t index,
                     struct buffer *out) {
    if (option == OPTION_SIGNEDNESS || option == OPTION_VISIBILITY) {
        /* These two bitmaps begin at the highest bit. */
        if (index % 8 == 0) put_le(out, 0, 1);
        if (option == OPTION_VISIBILITY ? !column->is_invisible : column->is_unsigned == BINLOG_ON)
            out->data[out->size - 1] |= (uint8_t)(0x80 >> index % 8);
    } else if (option == OPTION_NAMES) {
        put_packed_slice(out, column->name);
    } else if (option == OPTION_GEOMETRY_TYPES) {
        put_packed(out, column->geometry);
    } else if (option == OPTION_SET_MEMBERS || option == OPTION_ENUM_MEMBERS) {
        put_packed(out, column->member_count);
        for (uint32_t i = 0; i < column->member_count; i++)
            put_packed_slice(out, column->members[i]);
    } else {
        put_packed(out, column->collation);
    }
}

static struct slice items_of(const struct binlog_table *table, enum option option,
                             struct arena *arena) {
    const struct selection selection = select_columns(table, option, arena);
    struct buffer items = buffer_of(arena);
    for (uint32_t i = 0; i < selection.count; i++)
        put_item(option, selection.columns[i], i, &items);
    return buffer_slice(&items);
}

static void put_option(struct buffer *out, enum option option, struct slice items) {
    if (items.size == 0) return;
    put_le(out, option, 1);
    put_packed_slice(out, items);
}

static void put_items(struct buffer *out, const struct binlog_table *table, enum option option) {
    put_option(out, option, items_of(table, option, out->arena));
}

static uint16_t most_frequent_collation(const struct selection *selection) {
    uint32_t best_count = 0;
    uint16_t best = 0;
    for (uint32_t i = 0; i < selection->count && 2 * best_count <= selection->count; i++) {
        const uint16_t collation = selection->columns[i]->collation;
        uint32_t count = 0;
        for (uint32_t k = i; k < selection->count; k++)
            count += selection->columns[k]->collation == collation;
        if (count < best_count || (count == best_count && collation > best)) continue;
        best_count = count;
        best = collation;
    }
    return best;
}

/* Writes the form that has fewer numbers. The type of the full list follows that of the other. */
static void put_collations(struct buffer *out, const struct binlog_table *table,
                           enum option with_default) {
    const struct selection selection = select_columns(table, with_default, out->arena);
    const uint16_t most_frequent = most_frequent_collation(&selection);
    struct buffer items = buffer_of(out->arena);
    put_packed(&items, most_frequent);
    uint32_t number_count = 1;
    for (uint32_t i = 0; i < selection.count; i++) {
        if (selection.columns[i]->collation == most_frequent) continue;
        number_count += 2;
        put_packed(&items, i);
        put_packed(&items, selection.columns[i]->collation);
    }
    if (selection.count < number_count) {
        put_items(out, table, with_default + 1);
    } else {
        put_option(out, with_default, buffer_slice(&items));
    }
}

static void put_key(struct buffer *out, const struct binlog_table *table) {
    bool has_prefix = false;
    for (uint32_t i = 0; i < table->key_part_count; i++)
        has_prefix = has_prefix || table->key_parts[i].prefix_chars != 0;
    struct buffer items = buffer_of(out->arena);
    for (uint32_t i = 0; i < table->key_part_count; i++) {
        put_packed(&items, table->key_parts[i].column);
        if (has_prefix) put_packed(&items, table->key_parts[i].prefix_chars);
    }
    put_option(out, has_prefix ? OPTION_KEY_WITH_PREFIXES : OPTION_KEY, buffer_slice(&items));
}

static void put_name(struct buffer *out, struct slice name) {
    put_packed_slice(out, name);
    put_le(out, 0, 1);
}

void binlog_put_table_map(struct binlog_writer *writer, const struct binlog_table *table) {
    struct buffer *out = writer->out, parameters = buffer_of(out->arena);
    const size_t start = binlog_event_begin(writer, BINLOG_TABLE_MAP, 0);
    put_le(out, table->id, TABLE_ID_BYTES);
    put_le(out, FLAG_EXACT_BIT_LENGTHS | (table->has_invisible_key ? FLAG_INVISIBLE_KEY : 0), 2);
    put_name(out, table->database);
    put_name(out, table->name);
    put_packed(out, table->column_count);
    for (uint32_t i = 0; i < table->column_count; i++) {
        const struct binlog_column *column = &table->columns[i];
        put_le(out, column_has_members(column) ? MYSQL_TYPE_STRING : column->type, 1);
        put_parameters(column, &parameters);
    }
    put_packed_slice(out, buffer_slice(&parameters));
    for (uint32_t i = 0; i < table->column_count; i++) {
        if (i % 8 == 0) put_le(out, 0, 1);
        out->data[out->size - 1] |= (uint8_t)(table->columns[i].is_nullable << i % 8);
    }
    put_items(out, table, OPTION_SIGNEDNESS);
    put_collations(out, table, OPTION_DEFAULT_COLLATION);
    put_items(out, table, OPTION_GEOMETRY_TYPES);
    put_items(out, table, OPTION_NAMES);
    put_collations(out, table, OPTION_MEMBER_DEFAULT_COLLATION);
    put_items(out, table, OPTION_SET_MEMBERS);
    put_items(out, table, OPTION_ENUM_MEMBERS);
    put_key(out, table);
    put_items(out, table, OPTION_VISIBILITY);
    binlog_event_end(writer, start);
}

/* ---- decoding ---- */

static bool read_string_parameters(struct reader *reader, struct binlog_column *column) {
    const uint32_t first = reader_u8(reader);
    column->type = (uint8_t)(first | STRING_SIZE_BITS);
    column->size = reader_u8(reader) | (~first & STRING_SIZE_BITS) << 4;
    if (column_has_members(column)) return column->size >= 1 && column->size <= 8;
    return column->type == MYSQL_TYPE_STRING;
}

/* Reads and validates the parameters, on which the decoders of values then rely. */
static enum status read_parameters(struct reader *reader, struct binlog_column *column) {
    bool is_valid = true;
    switch (column->type) {
    case MYSQL_TYPE_FLOAT:
    case MYSQL_TYPE_DOUBLE: reader_u8(reader); break;
    case MYSQL_TYPE_NEWDECIMAL:
        column->precision = reader_u8(reader);
        column->scale = reader_u8(reader);
        is_valid = column->precision >= MAX(column->scale, 1) &&
                   column->precision <= DECIMAL_PRECISION_MAX && column->scale <= DECIMAL_SCALE_MAX;
        break;
    case MYSQL_TYPE_BIT: {
        const uint32_t odd_bits = reader_u8(reader), bits = odd_bits + 8u * reader_u8(reader);
        column->precision = (uint8_t)bits;
        is_valid = bits >= 1 && bits <= BIT_LENGTH_MAX;
        break;
    }
    case MYSQL_TYPE_VARCHAR: column->size = reader_u16(reader); break;
    case MYSQL_TYPE_STRING: is_valid = read_string_parameters(reader, column); break;
    case MYSQL_TYPE_BLOB:
    case MYSQL_TYPE_JSON:
    case MYSQL_TYPE_GEOMETRY:
        column->size = reader_u8(reader);
        is_valid = column->size >= 1 && column->size <= 4;
        break;
    case BINLOG_TYPE_TIME2:
    case BINLOG_TYPE_DATETIME2:
    case BINLOG_TYPE_TIMESTAMP2:
        column->scale = reader_u8(reader);
        is_valid = column->scale <= FSP_MAX;
        break;
    case MYSQL_TYPE_DATE:
    case MYSQL_TYPE_YEAR: break;
    default: return integer_bytes(column->type) > 0 ? STATUS_OK : STATUS_UNSUPPORTED;
    }
    return is_valid && !reader->failed ? STATUS_OK : STATUS_CORRUPT;
}

static uint64_t read_at_most(struct reader *reader, uint64_t max) {
    const uint64_t number = read_packed(reader);
    if (number <= max) return number;
    reader_fail(reader);
    return 0;
}

static void read_members(struct reader *reader, struct binlog_column *column, struct arena *arena) {
    column->member_count =
        (uint32_t)read_at_most(reader, MIN(reader_left(reader), (size_t)ENUM_MEMBER_COUNT_MAX));
    struct slice *members = arena_array(arena, struct slice, column->member_count);
    for (uint32_t i = 0; i < column->member_count; i++) members[i] = read_packed_slice(reader);
    column->members = members;
}

static void read_items(struct reader *reader, enum option option, const struct selection *selection,
                       struct arena *arena) {
    uint8_t bits = 0;
    for (uint32_t i = 0; i < selection->count; i++) {
        struct binlog_column *column = selection->columns[i];
        if (option == OPTION_SIGNEDNESS || option == OPTION_VISIBILITY) {
            bits = (uint8_t)(i % 8 == 0 ? reader_u8(reader) : bits << 1);
            if (option == OPTION_VISIBILITY) column->is_invisible = bits < 0x80;
            if (option == OPTION_SIGNEDNESS)
                column->is_unsigned = bits < 0x80 ? BINLOG_OFF : BINLOG_ON;
        } else if (option == OPTION_NAMES) {
            column->name = read_packed_slice(reader);
        } else if (option == OPTION_GEOMETRY_TYPES) {
            column->geometry = (uint8_t)read_at_most(reader, GEOMETRY_COLLECTION);
        } else if (option == OPTION_SET_MEMBERS || option == OPTION_ENUM_MEMBERS) {
            read_members(reader, column, arena);
        } else {
            column->collation = (uint16_t)read_at_most(reader, UINT16_MAX);
        }
    }
}

static void read_default_collation(struct reader *reader, const struct selection *selection) {
    const uint16_t collation = (uint16_t)read_at_most(reader, UINT16_MAX);
    for (uint32_t i = 0; i < selection->count; i++) selection->columns[i]->collation = collation;
    while (reader_left(reader) > 0 && selection->count > 0) {
        const uint64_t index = read_at_most(reader, selection->count - 1);
        selection->columns[index]->collation = (uint16_t)read_at_most(reader, UINT16_MAX);
    }
}

static void read_key(struct reader *reader, enum option option, struct binlog_table *table,
                     struct arena *arena) {
    struct binlog_key_part *parts = arena_array(arena, struct binlog_key_part, KEY_PARTS_MAX);
    uint32_t count = 0;
    for (; reader_left(reader) > 0 && count < KEY_PARTS_MAX; count++) {
        parts[count].column = (uint32_t)read_at_most(reader, table->column_count - 1);
        if (option == OPTION_KEY_WITH_PREFIXES)
            parts[count].prefix_chars = (uint32_t)read_at_most(reader, UINT32_MAX);
    }
    table->key_parts = parts;
    table->key_part_count = count;
}

static void read_options(struct reader *reader, struct binlog_table *table, struct arena *arena) {
    uint32_t seen = 0;
    while (reader_left(reader) > 0) {
        const enum option option = reader_u8(reader);
        struct reader items = reader_of(read_packed_slice(reader));
        /* An unknown option is skipped. So is a repeated one, which would only cost memory. */
        if (option < OPTION_SIGNEDNESS || option > OPTION_VISIBILITY || seen >> option & 1)
            continue;
        seen |= 1u << option;
        const struct selection selection = select_columns(table, option, arena);
        if (option == OPTION_KEY || option == OPTION_KEY_WITH_PREFIXES) {
            read_key(&items, option, table, arena);
        } else if (option == OPTION_DEFAULT_COLLATION ||
                   option == OPTION_MEMBER_DEFAULT_COLLATION) {
            read_default_collation(&items, &selection);
        } else {
            read_items(&items, option, &selection, arena);
        }
        if (items.failed) reader_fail(reader);
    }
}

static struct slice read_name(struct reader *reader) {
    const struct slice name = read_packed_slice(reader);
    reader_u8(reader);
    return name;
}

enum status binlog_table_names(struct slice body, struct slice *database_out,
                               struct slice *name_out) {
    struct reader reader = reader_of(body);
    (void)reader_take(&reader, 8); /* the table id and the flags */
    *database_out = read_name(&reader);
    *name_out = read_name(&reader);
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}

enum status binlog_table_decode(struct slice body, struct arena *arena,
                                struct binlog_table *table_out) {
    struct reader reader = reader_of(body);
    *table_out = (struct binlog_table){.id = read_le(&reader, TABLE_ID_BYTES)};
    table_out->has_invisible_key = (reader_u16(&reader) & FLAG_INVISIBLE_KEY) != 0;
    table_out->database = read_name(&reader);
    table_out->name = read_name(&reader);
    const struct slice types = read_packed_slice(&reader);
    struct reader parameters = reader_of(read_packed_slice(&reader));
    const struct slice nullable = reader_take(&reader, bitmap_bytes(types.size));
    if (reader.failed || types.size == 0 || types.size > TABLE_MAP_COLUMNS_MAX)
        return STATUS_CORRUPT;
    table_out->column_count = (uint32_t)types.size;
    table_out->columns = arena_array(arena, struct binlog_column, types.size);
    for (size_t i = 0; i < types.size; i++) {
        struct binlog_column *column = &table_out->columns[i];
        /* MySQL 9 describes and encodes a VECTOR like a BLOB. */
        column->type = types.data[i] == MYSQL_TYPE_VECTOR ? MYSQL_TYPE_BLOB : types.data[i];
        column->is_nullable = bitmap_has(nullable, i);
        const enum status status = read_parameters(&parameters, column);
        if (status != STATUS_OK) return status;
    }
    read_options(&reader, table_out, arena);
    return reader.failed ? STATUS_CORRUPT : STATUS_OK;
}
