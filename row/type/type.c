/* type.c: the names, limits, sizes and protocol codes of the column types.
 *
 * One table holds the constants of each type. The functions compute the properties that also depend
 * on the length, precision and flags.
 */
#include "row/type/type.h"

#include "row/format/row_private.h"
#include "row/text/collation.h"
#include "row/type/decimal.h"
#include "row/type/member_bytes.h"
#include "row/type/vector.h"

struct kind_info {
    const char *name;
    uint8_t mysql_type;  /* enum mysql_type */
    uint8_t int_bits;    /* the width of an integer type, in bits */
    uint8_t display;     /* the default display width, including the sign of a number */
    uint32_t blob_bytes; /* the maximum size of a TEXT, BLOB or JSON value */
};

static const struct kind_info kinds[COLUMN_KIND_COUNT] = {
    [COLUMN_NULL] = {"null", MYSQL_TYPE_NULL, 0, 0, 0},
    [COLUMN_TINYINT] = {"tinyint", MYSQL_TYPE_TINY, 8, 4, 0},
    [COLUMN_SMALLINT] = {"smallint", MYSQL_TYPE_SHORT, 16, 6, 0},
    [COLUMN_MEDIUMINT] = {"mediumint", MYSQL_TYPE_INT24, 24, 9, 0},
    [COLUMN_INT] = {"int", MYSQL_TYPE_LONG, 32, 11, 0},
    [COLUMN_BIGINT] = {"bigint", MYSQL_TYPE_LONGLONG, 64, 20, 0},
    [COLUMN_FLOAT] = {"float", MYSQL_TYPE_FLOAT, 0, 12, 0},
    [COLUMN_DOUBLE] = {"double", MYSQL_TYPE_DOUBLE, 0, 22, 0},
    [COLUMN_DECIMAL] = {"decimal", MYSQL_TYPE_NEWDECIMAL, 0, 0, 0},
    [COLUMN_CHAR] = {"char", MYSQL_TYPE_STRING, 0, 0, 0},
    [COLUMN_VARCHAR] = {"varchar", MYSQL_TYPE_VAR_STRING, 0, 0, 0},
    [COLUMN_BINARY] = {"binary", MYSQL_TYPE_STRING, 0, 0, 0},
    [COLUMN_VARBINARY] = {"varbinary", MYSQL_TYPE_VAR_STRING, 0, 0, 0},
    [COLUMN_TINYTEXT] = {"tinytext", MYSQL_TYPE_BLOB, 0, 0, 255},
    [COLUMN_TEXT] = {"text", MYSQL_TYPE_BLOB, 0, 0, 65535},
    [COLUMN_MEDIUMTEXT] = {"mediumtext", MYSQL_TYPE_BLOB, 0, 0, 16777215},
    [COLUMN_LONGTEXT] = {"longtext", MYSQL_TYPE_BLOB, 0, 0, UINT32_MAX},
    [COLUMN_TINYBLOB] = {"tinyblob", MYSQL_TYPE_BLOB, 0, 0, 255},
    [COLUMN_BLOB] = {"blob", MYSQL_TYPE_BLOB, 0, 0, 65535},
    [COLUMN_MEDIUMBLOB] = {"mediumblob", MYSQL_TYPE_BLOB, 0, 0, 16777215},
    [COLUMN_LONGBLOB] = {"longblob", MYSQL_TYPE_BLOB, 0, 0, UINT32_MAX},
    [COLUMN_DATE] = {"date", MYSQL_TYPE_DATE, 0, 10, 0},
    [COLUMN_TIME] = {"time", MYSQL_TYPE_TIME, 0, 10, 0},
    [COLUMN_DATETIME] = {"datetime", MYSQL_TYPE_DATETIME, 0, 19, 0},
    [COLUMN_TIMESTAMP] = {"timestamp", MYSQL_TYPE_TIMESTAMP, 0, 19, 0},
    [COLUMN_YEAR] = {"year", MYSQL_TYPE_YEAR, 0, 4, 0},
    [COLUMN_BIT] = {"bit", MYSQL_TYPE_BIT, 0, 0, 0},
    [COLUMN_ENUM] = {"enum", MYSQL_TYPE_STRING, 0, 0, 0},
    [COLUMN_SET] = {"set", MYSQL_TYPE_STRING, 0, 0, 0},
    [COLUMN_JSON] = {"json", MYSQL_TYPE_JSON, 0, 0, UINT32_MAX},
};

static const struct kind_info *info_of(uint8_t kind) {
    CHECK(kind < COLUMN_KIND_COUNT);
    return &kinds[kind];
}

const char *column_kind_name(uint8_t kind) { return info_of(kind)->name; }

const char *column_type_name(const struct column_type *type) {
    static const char *const spatial[] = {"geometry",     "point",         "linestring",
                                          "polygon",      "multipoint",    "multilinestring",
                                          "multipolygon", "geomcollection"};
    if (column_type_is_vector(type)) return "vector";
    return column_type_is_spatial(type) ? spatial[type->geometry] : column_kind_name(type->kind);
}

struct column_type column_type_bigint(uint8_t flags) {
    return (struct column_type){
        .kind = COLUMN_BIGINT, .flags = flags, .collation = COLLATION_BINARY};
}
struct column_type column_type_double(void) {
    return (struct column_type){
        .kind = COLUMN_DOUBLE, .scale = SCALE_NOT_FIXED, .collation = COLLATION_BINARY};
}
/* The display width of a DOUBLE beyond its scale: 15 significant digits, a sign and a point. */
#define REAL_LENGTH_MORE 17
struct column_type column_type_real(uint32_t scale) {
    struct column_type type = column_type_double();
    if (scale >= SCALE_NOT_FIXED) return type;
    type.scale = (uint8_t)scale;
    type.length = REAL_LENGTH_MORE + scale;
    return type;
}
struct column_type column_type_decimal(uint8_t precision, uint8_t scale) {
    return (struct column_type){.kind = COLUMN_DECIMAL,
                                .precision = precision,
                                .scale = scale,
                                .collation = COLLATION_BINARY};
}
struct column_type column_type_varchar(uint32_t length_chars, uint16_t collation) {
    uint8_t kind = collation == COLLATION_BINARY ? COLUMN_VARBINARY : COLUMN_VARCHAR;
    return (struct column_type){.kind = kind, .length = length_chars, .collation = collation};
}
struct column_type column_type_spatial(enum geometry_type geometry) {
    return (struct column_type){.kind = COLUMN_LONGBLOB,
                                .flags = COLUMN_SPATIAL,
                                .geometry = (uint8_t)geometry,
                                .collation = COLLATION_BINARY};
}
struct column_type column_type_vector(uint32_t dimension_count) {
    return (struct column_type){.kind = COLUMN_BLOB,
                                .flags = COLUMN_VECTOR,
                                .length = dimension_count * VECTOR_ELEMENT_SIZE,
                                .collation = COLLATION_BINARY};
}

/* --- limits --- */

static bool spatial_legal(const struct column_type *type) {
    if (!column_type_is_spatial(type)) return (type->flags & COLUMN_HAS_SRID) == 0;
    return type->kind == COLUMN_LONGBLOB && type->geometry <= GEOMETRY_COLLECTION;
}

static bool length_legal(const struct column_type *type) {
    if (column_type_is_vector(type))
        return type->kind == COLUMN_BLOB &&
               (type->length == 0 || vector_size_is_valid(type->length));
    switch ((enum column_kind)type->kind) {
    case COLUMN_CHAR:
    case COLUMN_BINARY: return type->length <= CHAR_LENGTH_MAX;
    case COLUMN_BIT: return type->length >= 1 && type->length <= BIT_LENGTH_MAX;
    case COLUMN_VARCHAR:
    case COLUMN_VARBINARY:
        return type->length <= (1u << 24); /* An expression's type may be longer than a column's. */
    case COLUMN_DECIMAL:
        return type->precision >= 1 && type->precision <= DECIMAL_PRECISION_MAX &&
               type->scale <= DECIMAL_SCALE_MAX && type->scale <= type->precision;
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE: return type->scale <= SCALE_NOT_FIXED;
    case COLUMN_TIME:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP: return type->scale <= FSP_MAX;
    case COLUMN_NULL:
    case COLUMN_TINYINT:
    case COLUMN_SMALLINT:
    case COLUMN_MEDIUMINT:
    case COLUMN_INT:
    case COLUMN_BIGINT:
    case COLUMN_TINYTEXT:
    case COLUMN_TEXT:
    case COLUMN_MEDIUMTEXT:
    case COLUMN_LONGTEXT:
    case COLUMN_TINYBLOB:
    case COLUMN_BLOB:
    case COLUMN_MEDIUMBLOB:
    case COLUMN_LONGBLOB:
    case COLUMN_DATE:
    case COLUMN_YEAR:
    case COLUMN_JSON: return true;
    case COLUMN_ENUM: return type->member_count >= 1;
    case COLUMN_SET: return type->member_count >= 1 && type->member_count <= SET_MEMBER_COUNT_MAX;
    }
    return false;
}

enum status column_type_check(const struct column_type *type) {
    uint8_t flags_known = COLUMN_UNSIGNED | COLUMN_ZEROFILL | COLUMN_NOT_NULL | COLUMN_SPATIAL |
                          COLUMN_HAS_SRID | COLUMN_VECTOR;
    if (type->kind >= COLUMN_KIND_COUNT || (type->flags & ~flags_known) != 0 ||
        !spatial_legal(type)) {
        return STATUS_INVALID;
    }
    bool has_members = type->kind == COLUMN_ENUM || type->kind == COLUMN_SET;
    if (!has_members && type->member_count != 0) return STATUS_INVALID;
    const struct collation *collation = collation_find(type->collation);
    if (collation == NULL) return STATUS_INVALID;
    bool is_binary = collation->charset == CHARSET_BINARY;
    if (column_kind_is_string(type->kind) && column_kind_is_text(type->kind) == is_binary) {
        return STATUS_INVALID;
    }
    return length_legal(type) ? STATUS_OK : STATUS_INVALID;
}

static uint32_t saturated(uint64_t number) { return (uint32_t)MIN(number, UINT32_MAX); }

uint64_t column_members_chars(const struct column_type *type) {
    uint64_t longest = 0, sum = 0;
    uint8_t charset = collation_charset(type->collation)->id;
    for (uint16_t i = 0; i < type->member_count; i++) {
        size_t chars = charset_length(charset, type->members[i]);
        longest = MAX(longest, chars);
        sum += chars + (i > 0);
    }
    return type->kind == COLUMN_ENUM ? longest : sum;
}

uint32_t column_type_bytes_max(const struct column_type *type) {
    uint32_t bytes_per_char = collation_charset(type->collation)->bytes_per_char_max;
    if (info_of(type->kind)->blob_bytes != 0) return info_of(type->kind)->blob_bytes;
    if (column_kind_is_text(type->kind)) return saturated((uint64_t)type->length * bytes_per_char);
    if (column_kind_is_string(type->kind)) return type->length;
    if (type->kind == COLUMN_BIT) return (type->length + 7) / 8;
    return column_type_display_length(type, bytes_per_char);
}

uint32_t column_type_key_bytes(const struct column_type *type, uint32_t prefix_chars) {
    static const uint8_t fraction_bytes[] = {0, 1, 1, 2, 2, 3, 3};
    static const uint8_t digit_bytes[] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
    switch ((enum column_kind)type->kind) {
    case COLUMN_TINYINT:
    case COLUMN_YEAR: return 1;
    case COLUMN_SMALLINT: return 2;
    case COLUMN_MEDIUMINT:
    case COLUMN_DATE: return 3;
    case COLUMN_INT:
    case COLUMN_FLOAT: return 4;
    case COLUMN_BIGINT:
    case COLUMN_DOUBLE: return 8;
    case COLUMN_TIME: return 3 + fraction_bytes[type->scale];
    case COLUMN_TIMESTAMP: return 4 + fraction_bytes[type->scale];
    case COLUMN_DATETIME: return 5 + fraction_bytes[type->scale];
    case COLUMN_BIT: return (type->length + 7) / 8;
    case COLUMN_ENUM: return type->member_count < 256 ? 1 : 2;
    case COLUMN_SET: {
        uint32_t bytes = (type->member_count + 7u) / 8;
        return bytes > 4 ? 8 : bytes;
    }
    case COLUMN_DECIMAL: {
        uint32_t whole = type->precision - type->scale, scale = type->scale;
        return whole / 9 * 4 + digit_bytes[whole % 9] + scale / 9 * 4 + digit_bytes[scale % 9];
    }
    default: break;
    }
    uint32_t character = collation_charset(type->collation)->bytes_per_char_max;
    return prefix_chars > 0 ? saturated((uint64_t)prefix_chars * character)
                            : column_type_bytes_max(type);
}

int64_t column_type_int_min(const struct column_type *type) {
    if (column_type_is_unsigned(type)) return 0;
    uint8_t bits = info_of(type->kind)->int_bits;
    CHECK(bits > 0);
    return (int64_t)(~UINT64_C(0) << (bits - 1));
}

uint64_t column_type_int_max(const struct column_type *type) {
    uint8_t bits = info_of(type->kind)->int_bits;
    CHECK(bits > 0);
    return UINT64_MAX >> (64 - bits + !column_type_is_unsigned(type));
}

/* --- types in the client protocol --- */

enum mysql_type column_type_mysql(const struct column_type *type) {
    if (column_type_is_spatial(type)) return MYSQL_TYPE_GEOMETRY;
    return (enum mysql_type)info_of(type->kind)->mysql_type;
}

uint32_t column_type_display_length(const struct column_type *type, uint32_t bytes_per_char) {
    const struct kind_info *info = info_of(type->kind);
    bool is_unsigned = column_type_is_unsigned(type);
    if (column_kind_is_integer(type->kind)) {
        if (type->length > 0) return type->length;
        bool has_sign_place = !is_unsigned || type->kind == COLUMN_BIGINT;
        return info->display - !has_sign_place;
    }
    if (column_type_is_vector(type)) return type->length > 0 ? type->length : VECTOR_SIZE_MAX;
    if (info->blob_bytes != 0) {
        bool is_text = column_kind_is_text(type->kind);
        return saturated((uint64_t)info->blob_bytes * (is_text ? bytes_per_char : 1));
    }
    switch (type->kind) {
    case COLUMN_DECIMAL: return (uint32_t)type->precision + (type->scale > 0) + !is_unsigned;
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE: return type->length > 0 ? type->length : info->display;
    case COLUMN_TIME:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP: return info->display + (type->scale > 0 ? type->scale + UINT32_C(1) : 0);
    case COLUMN_BIT:
    case COLUMN_BINARY:
    case COLUMN_VARBINARY: return type->length;
    case COLUMN_CHAR:
    case COLUMN_VARCHAR: return saturated((uint64_t)type->length * bytes_per_char);
    case COLUMN_ENUM:
    case COLUMN_SET: return saturated(column_members_chars(type) * bytes_per_char);
    default: return info->display;
    }
}

uint8_t column_type_decimals(const struct column_type *type) {
    switch (type->kind) {
    case COLUMN_DECIMAL:
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE:
    case COLUMN_TIME:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP: return type->scale;
    default: return 0;
    }
}

struct slice column_member_from_utf8(uint16_t collation, struct slice name, struct arena *arena) {
    const uint8_t charset = collation_charset(collation)->id;
    struct slice converted;
    if (charset_check(CHARSET_UTF8MB4, name) != name.size) return name;
    /* As in MySQL, a character that the set lacks becomes '?'. */
    const enum status status = charset_convert(CHARSET_UTF8MB4, charset, name, arena, &converted);
    return status == STATUS_OK || status == STATUS_TRUNCATED ? converted : name;
}

struct slice column_text_to_utf8(uint16_t collation, struct slice text, struct arena *arena) {
    const uint8_t charset = collation_charset(collation)->id;
    struct slice converted;
    if (charset == CHARSET_BINARY) return text;
    const enum status status = charset_convert(charset, CHARSET_UTF8MB4, text, arena, &converted);
    return status == STATUS_OK ? converted : text;
}

/* Appends a SQL string literal, doubling each quote and backslash, as in 'it''s'. */
static void print_quoted(struct slice text, struct buffer *out) {
    buffer_append_byte(out, '\'');
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\'' || text.data[i] == '\\') buffer_append_byte(out, text.data[i]);
        buffer_append_byte(out, text.data[i]);
    }
    buffer_append_byte(out, '\'');
}

static void print_members(const struct column_type *type, struct buffer *out) {
    buffer_append_byte(out, '(');
    for (uint16_t i = 0; i < type->member_count; i++) {
        if (i > 0) buffer_append_byte(out, ',');
        print_quoted(member_listed(type->collation, type->members[i], out->arena), out);
    }
    buffer_append_byte(out, ')');
}

static void print_number_flags(const struct column_type *type, struct buffer *out) {
    if (column_type_is_unsigned(type)) buffer_printf(out, " unsigned");
    if (type->flags & COLUMN_ZEROFILL) buffer_printf(out, " zerofill");
}

void column_type_print(const struct column_type *type, struct buffer *out) {
    buffer_printf(out, "%s", column_type_name(type));
    if (column_type_is_vector(type) && type->length > 0)
        buffer_printf(out, "(%u)", type->length / VECTOR_ELEMENT_SIZE);
    switch (type->kind) {
    case COLUMN_TINYINT:
    case COLUMN_SMALLINT:
    case COLUMN_MEDIUMINT:
    case COLUMN_INT:
    case COLUMN_BIGINT: {
        bool is_bool =
            type->kind == COLUMN_TINYINT && type->length == 1 && !column_type_is_unsigned(type);
        if (is_bool || (type->flags & COLUMN_ZEROFILL)) {
            buffer_printf(out, "(%u)", column_type_display_length(type, 1));
        }
        print_number_flags(type, out);
        return;
    }
    case COLUMN_FLOAT:
    case COLUMN_DOUBLE:
        if (type->scale < SCALE_NOT_FIXED) buffer_printf(out, "(%u,%u)", type->length, type->scale);
        print_number_flags(type, out);
        return;
    case COLUMN_DECIMAL:
        buffer_printf(out, "(%u,%u)", type->precision, type->scale);
        print_number_flags(type, out);
        return;
    case COLUMN_CHAR:
    case COLUMN_VARCHAR:
    case COLUMN_BINARY:
    case COLUMN_VARBINARY:
    case COLUMN_BIT: buffer_printf(out, "(%u)", type->length); return;
    case COLUMN_TIME:
    case COLUMN_DATETIME:
    case COLUMN_TIMESTAMP:
        if (type->scale > 0) buffer_printf(out, "(%u)", type->scale);
        return;
    case COLUMN_ENUM:
    case COLUMN_SET: print_members(type, out); return;
    default: return;
    }
}

/* --- serialisation: seven numbers, the SRID if there is one, then the member names in UTF-8 --- */

void column_type_encode(const struct column_type *type, struct buffer *out) {
    uint8_t head[] = {type->kind, type->flags, type->precision, type->scale};
    buffer_append(out, slice_of(head, sizeof(head)));
    put_varint(out, type->collation);
    put_varint(out, type->length);
    put_varint(out, type->member_count);
    if (type->flags & COLUMN_HAS_SRID) put_varint(out, type->srid);
    for (uint16_t i = 0; i < type->member_count; i++) {
        const struct slice name =
            column_text_to_utf8(type->collation, type->members[i], out->arena);
        put_varint(out, name.size);
        buffer_append(out, name);
    }
}

void column_type_decode(struct reader *reader, struct arena *arena, struct column_type *out) {
    *out = (struct column_type){.kind = reader_u8(reader),
                                .flags = reader_u8(reader),
                                .precision = reader_u8(reader),
                                .scale = reader_u8(reader)};
    uint64_t collation = reader_varint(reader), length = reader_varint(reader);
    uint64_t member_count = reader_varint(reader);
    uint64_t srid = out->flags & COLUMN_HAS_SRID ? reader_varint(reader) : 0;
    bool bounded = collation <= UINT16_MAX && srid <= UINT32_MAX && length <= UINT32_MAX &&
                   member_count <= ENUM_MEMBER_COUNT_MAX && member_count <= reader_left(reader);
    if (reader->failed || !bounded) {
        reader_fail(reader);
        return;
    }
    out->collation = (uint16_t)collation;
    out->length = (uint32_t)length;
    out->srid = (uint32_t)srid;
    out->member_count = (uint16_t)member_count;
    struct slice *members = arena_array(arena, struct slice, member_count);
    for (uint16_t i = 0; i < out->member_count; i++) {
        members[i] = arena_copy(arena, reader_slice(reader));
    }
    out->members = members;
    if (reader->failed || column_type_check(out) != STATUS_OK) {
        reader_fail(reader);
        return;
    }
    for (uint16_t i = 0; i < out->member_count; i++)
        members[i] = column_member_from_utf8(out->collation, members[i], arena);
}

uint32_t column_type_mysql_bytes(const struct column_type *type) {
    enum { POINTER_BYTES = 8 };
    static const uint8_t sizes[COLUMN_KIND_COUNT] = {[COLUMN_TINYINT] = 1,
                                                     [COLUMN_SMALLINT] = 2,
                                                     [COLUMN_MEDIUMINT] = 3,
                                                     [COLUMN_INT] = 4,
                                                     [COLUMN_BIGINT] = 8,
                                                     [COLUMN_FLOAT] = 4,
                                                     [COLUMN_DOUBLE] = 8,
                                                     [COLUMN_YEAR] = 1,
                                                     [COLUMN_DATE] = 3,
                                                     [COLUMN_TIME] = 3,
                                                     [COLUMN_TIMESTAMP] = 4,
                                                     [COLUMN_DATETIME] = 5,
                                                     [COLUMN_JSON] = 4 + POINTER_BYTES};
    const uint8_t kind = type->kind;
    if (column_kind_is_string(kind)) {
        const uint32_t bytes = column_type_bytes_max(type);
        const uint32_t length_bytes = 4 - (uint32_t)__builtin_clz(bytes | 1) / 8;
        if (column_kind_is_blob(kind)) return length_bytes + POINTER_BYTES;
        return kind == COLUMN_CHAR || kind == COLUMN_BINARY ? bytes : length_bytes + bytes;
    }
    if (kind == COLUMN_DECIMAL)
        return decimal_packed_bytes(type->precision - type->scale) +
               decimal_packed_bytes(type->scale);
    if (kind == COLUMN_BIT) return (type->length + 7) / 8;
    if (kind == COLUMN_ENUM) return type->member_count <= UINT8_MAX ? 1 : 2;
    if (kind == COLUMN_SET) return type->member_count > 32 ? 8 : (type->member_count + 7u) / 8;
    const bool has_fraction =
        kind == COLUMN_TIME || kind == COLUMN_TIMESTAMP || kind == COLUMN_DATETIME;
    return sizes[kind] + (has_fraction ? (type->scale + 1u) / 2 : 0);
}
