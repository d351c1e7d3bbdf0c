/* type.h: the SQL types of columns and expressions.
 *
 * A column_type determines how a value is stored (row.h), ordered (key.h), converted (convert.h)
 * and described to clients. It can be copied freely. Only the member names of an ENUM or SET are
 * borrowed, from the table definition or the statement.
 */
#ifndef ROW_TYPE_TYPE_H
#define ROW_TYPE_TYPE_H

#include "base/arena.h"
#include "base/limits.h"
#include "base/status.h"

/* The SQL data types. These numbers are stored in the dictionary, so they never change. */
enum column_kind {
    COLUMN_NULL = 0, /* the type of the literal NULL; no stored column has it */
    COLUMN_TINYINT = 1,
    COLUMN_SMALLINT = 2,
    COLUMN_MEDIUMINT = 3,
    COLUMN_INT = 4,
    COLUMN_BIGINT = 5,
    COLUMN_FLOAT = 6,
    COLUMN_DOUBLE = 7,
    COLUMN_DECIMAL = 8,
    COLUMN_CHAR = 9,
    COLUMN_VARCHAR = 10,
    COLUMN_BINARY = 11,
    COLUMN_VARBINARY = 12,
    COLUMN_TINYTEXT = 13,
    COLUMN_TEXT = 14,
    COLUMN_MEDIUMTEXT = 15,
    COLUMN_LONGTEXT = 16,
    COLUMN_TINYBLOB = 17,
    COLUMN_BLOB = 18,
    COLUMN_MEDIUMBLOB = 19,
    COLUMN_LONGBLOB = 20,
    COLUMN_DATE = 21,
    COLUMN_TIME = 22,
    COLUMN_DATETIME = 23,
    COLUMN_TIMESTAMP = 24,
    COLUMN_YEAR = 25,
    COLUMN_BIT = 26,
    COLUMN_ENUM = 27,
    COLUMN_SET = 28,
    COLUMN_JSON = 29,
};
#define COLUMN_KIND_COUNT 30

enum column_flag {
    COLUMN_UNSIGNED = 1,
    COLUMN_ZEROFILL = 2, /* implies COLUMN_UNSIGNED */
    COLUMN_NOT_NULL = 4,
    /* A spatial type. Its kind is LONGBLOB, because rows, messages and string functions treat a
     * geometry as bytes, as they do in MySQL. The SQL layer validates the bytes that it stores. */
    COLUMN_SPATIAL = 8,
    COLUMN_HAS_SRID = 16, /* a spatial column that accepts only values with its `srid` */
    /* VECTOR, whose kind is BLOB. Its `length` is the size of each value in bytes, or 0 if it takes
     * vectors of any dimension. This flag needs FORMAT_LEVEL_0_10. */
    COLUMN_VECTOR = 32,
};

/* The type codes of well-known binary (WKB). */
enum geometry_type {
    GEOMETRY_ANY = 0, /* the column type GEOMETRY; no value has this type */
    GEOMETRY_POINT = 1,
    GEOMETRY_LINESTRING = 2,
    GEOMETRY_POLYGON = 3,
    GEOMETRY_MULTIPOINT = 4,
    GEOMETRY_MULTILINESTRING = 5,
    GEOMETRY_MULTIPOLYGON = 6,
    GEOMETRY_COLLECTION = 7,
};

/* The scale of a FLOAT or DOUBLE without (M,D), which prints in its shortest form. */
#define SCALE_NOT_FIXED    31
#define CHAR_LENGTH_MAX    255 /* characters for CHAR, bytes for BINARY */
#define VARCHAR_LENGTH_MAX 65535
#define BIT_LENGTH_MAX     64

struct column_type {
    uint8_t kind;  /* enum column_kind */
    uint8_t flags; /* enum column_flag */
    union {
        uint8_t precision; /* DECIMAL: the total number of digits, 1 to 65 */
        uint8_t geometry;  /* COLUMN_SPATIAL: enum geometry_type */
    };
    /* Digits after the point: 0 to 30 for DECIMAL, and 0 to 6 for the fractional seconds of a
     * temporal type. A FLOAT or DOUBLE may also have SCALE_NOT_FIXED. */
    uint8_t scale;
    /* the collation id; COLLATION_BINARY for types that are not character strings */
    uint16_t collation;
    uint16_t member_count; /* ENUM, SET: the number of members */
    /* The declared length: characters for character strings, bytes for binary strings, and bits for
     * BIT. For integers, FLOAT and DOUBLE it is the display width, or 0 if none was declared. */
    uint32_t length;
    uint32_t srid;               /* COLUMN_HAS_SRID: the spatial reference system; otherwise 0 */
    const struct slice *members; /* ENUM, SET: the names in its character set, borrowed */
};

static inline bool column_kind_is_integer(uint8_t kind) {
    return kind >= COLUMN_TINYINT && kind <= COLUMN_BIGINT;
}
static inline bool column_kind_is_real(uint8_t kind) {
    return kind == COLUMN_FLOAT || kind == COLUMN_DOUBLE;
}
static inline bool column_kind_is_numeric(uint8_t kind) {
    return kind >= COLUMN_TINYINT && kind <= COLUMN_DECIMAL;
}
/* Returns true for the character and binary string types, whose values are VALUE_STRING. */
static inline bool column_kind_is_string(uint8_t kind) {
    return kind >= COLUMN_CHAR && kind <= COLUMN_LONGBLOB;
}
/* Returns true for the string types that have a character set. The other string types use
 * COLLATION_BINARY. */
static inline bool column_kind_is_text(uint8_t kind) {
    return kind == COLUMN_CHAR || kind == COLUMN_VARCHAR ||
           (kind >= COLUMN_TINYTEXT && kind <= COLUMN_LONGTEXT);
}
/* Returns true for the TEXT and BLOB types. MySQL flags them as BLOB and indexes them only by a
 * prefix. */
static inline bool column_kind_is_blob(uint8_t kind) {
    return kind >= COLUMN_TINYTEXT && kind <= COLUMN_LONGBLOB;
}
static inline bool column_kind_is_temporal(uint8_t kind) {
    return kind >= COLUMN_DATE && kind <= COLUMN_YEAR;
}
static inline bool column_type_is_unsigned(const struct column_type *type) {
    return (type->flags & (COLUMN_UNSIGNED | COLUMN_ZEROFILL)) != 0;
}
static inline bool column_type_is_nullable(const struct column_type *type) {
    return (type->flags & COLUMN_NOT_NULL) == 0;
}
static inline bool column_type_is_spatial(const struct column_type *type) {
    return (type->flags & COLUMN_SPATIAL) != 0;
}
static inline bool column_type_is_vector(const struct column_type *type) {
    return (type->flags & COLUMN_VECTOR) != 0;
}
/* Returns false if the type has no implicit default, which could replace a missing value. */
static inline bool column_type_has_zero(const struct column_type *type) {
    return (type->flags & (COLUMN_SPATIAL | COLUMN_VECTOR)) == 0;
}

/* These constructors build the types of expressions and of result columns that the server
 * generates. */
struct column_type column_type_bigint(uint8_t flags);
struct column_type column_type_double(void);
/* Returns the type of a DOUBLE expression that prints `scale` decimal places. A scale of
 * SCALE_NOT_FIXED or more gives a plain DOUBLE. */
struct column_type column_type_real(uint32_t scale);
struct column_type column_type_decimal(uint8_t precision, uint8_t scale);
struct column_type column_type_varchar(uint32_t length_chars, uint16_t collation);
struct column_type column_type_spatial(enum geometry_type geometry);
/* With a count of 0, the type takes vectors of any dimension. */
struct column_type column_type_vector(uint32_t dimension_count);

/* Converts the name of an ENUM or SET member from UTF-8, as statements and the dictionary have it,
 * to the character set of `collation`. Other bytes are taken to be in that set already. */
struct slice column_member_from_utf8(uint16_t collation, struct slice name, struct arena *arena);
/* Converts a member's name, or other text of a column with that collation, to UTF-8. */
struct slice column_text_to_utf8(uint16_t collation, struct slice text, struct arena *arena);

/* Checks a type's kind, flags, precision, scale, length, collation and members against their
 * limits. Returns INVALID if one is illegal. Call it for types from the SQL parser or from
 * untrusted bytes. */
MUST_USE enum status column_type_check(const struct column_type *type);
/* Returns the maximum size of a value in bytes, which is MySQL's octet length. For LONGTEXT this is
 * UINT32_MAX. */
uint32_t column_type_bytes_max(const struct column_type *type);
/* Returns the bytes that a column takes in a row of MySQL's server layer. They include the length
 * of a variable string, and only the length and a pointer for a BLOB, TEXT or JSON value. */
uint32_t column_type_mysql_bytes(const struct column_type *type);
/* Returns the bytes that a value, or its first `prefix_chars` characters, would take in a MySQL
 * index key. This size counts toward MySQL's key limit of 3,072 bytes. */
uint32_t column_type_key_bytes(const struct column_type *type, uint32_t prefix_chars);
/* These two return the smallest and the largest value of an integer type. */
int64_t column_type_int_min(const struct column_type *type);
uint64_t column_type_int_max(const struct column_type *type);

/* --- types in the client protocol --- */

/* Type codes of the MySQL protocol. */
enum mysql_type {
    MYSQL_TYPE_DECIMAL = 0, /* not sent by servers since MySQL 5.0 */
    MYSQL_TYPE_TINY = 1,
    MYSQL_TYPE_SHORT = 2,
    MYSQL_TYPE_LONG = 3,
    MYSQL_TYPE_FLOAT = 4,
    MYSQL_TYPE_DOUBLE = 5,
    MYSQL_TYPE_NULL = 6,
    MYSQL_TYPE_TIMESTAMP = 7,
    MYSQL_TYPE_LONGLONG = 8,
    MYSQL_TYPE_INT24 = 9,
    MYSQL_TYPE_DATE = 10,
    MYSQL_TYPE_TIME = 11,
    MYSQL_TYPE_DATETIME = 12,
    MYSQL_TYPE_YEAR = 13,
    MYSQL_TYPE_NEWDATE = 14, /* internal to MySQL, never sent to clients */
    MYSQL_TYPE_VARCHAR = 15, /* accepted as a parameter type, never sent to clients */
    MYSQL_TYPE_BIT = 16,
    MYSQL_TYPE_VECTOR = 242, /* since MySQL 9.0 */
    MYSQL_TYPE_JSON = 245,
    MYSQL_TYPE_NEWDECIMAL = 246,
    MYSQL_TYPE_ENUM = 247, /* result columns use STRING with the ENUM flag instead */
    MYSQL_TYPE_SET = 248,
    MYSQL_TYPE_TINY_BLOB = 249,
    MYSQL_TYPE_MEDIUM_BLOB = 250,
    MYSQL_TYPE_LONG_BLOB = 251,
    MYSQL_TYPE_BLOB = 252,
    MYSQL_TYPE_VAR_STRING = 253,
    MYSQL_TYPE_STRING = 254,
    MYSQL_TYPE_GEOMETRY = 255,
};

/* Returns the type code for a column definition packet. As in MySQL, all TEXT and BLOB types are
 * reported as BLOB. So is VECTOR, because only some clients know its own code. */
enum mysql_type column_type_mysql(const struct column_type *type);
/* Returns the length field of a column definition packet. For character strings it is the length
 * times `bytes_per_char`, the widest character of the result character set (4 for utf8mb4). For
 * other types it is the display width. */
uint32_t column_type_display_length(const struct column_type *type, uint32_t bytes_per_char);
/* Returns the decimals field of a column definition packet. This is the type's scale, which is 31
 * for a FLOAT or DOUBLE without (M,D). */
uint8_t column_type_decimals(const struct column_type *type);
/* Prints a type as SHOW CREATE TABLE and information_schema do, such as "int unsigned",
 * "varchar(20)" or "enum('a','b')". The character set, nullability and default are not included. */
void column_type_print(const struct column_type *type, struct buffer *out);
/* Returns the maximum length in characters of an ENUM or SET value. For a SET that is the length of
 * all members with commas between them. */
uint64_t column_members_chars(const struct column_type *type);
/* Returns the DATA_TYPE that information_schema shows, such as "int" or "varchar". It is never
 * NULL. */
const char *column_kind_name(uint8_t kind);
/* Works like column_kind_name, but gives VECTOR and the spatial types their own names, such as
 * "point" or "geomcollection". */
const char *column_type_name(const struct column_type *type);

/* --- serialisation, for the dictionary and for pushed-down programs --- */

void column_type_encode(const struct column_type *type, struct buffer *out);
/* Decodes a type and copies its member names into `arena`. A type that column_type_check rejects
 * marks the reader as failed. */
void column_type_decode(struct reader *reader, struct arena *arena, struct column_type *out);

#endif
