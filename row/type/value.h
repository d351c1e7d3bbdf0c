/* value.h: a typed SQL value in 16 bytes.
 *
 * Rows, keys, expressions and parameters all use this struct. A string or a large decimal borrows
 * its bytes from a row, an arena or a packet, and is valid only as long as that memory. "fsp" is
 * MySQL's fractional seconds precision.
 *
 *   kind       field    meaning
 *   INT        i        any signed integer
 *   UINT       u        any unsigned integer; compares with INT by numeric value
 *   FLOAT      d        a float widened to a double; prints six significant digits
 *   DOUBLE     d        scale: the places to print, or SCALE_NOT_FIXED
 *   DECIMAL    i        size 0 ("inline"): the number is i / 10^scale, with |i| < 10^18
 *              decimal  size 1 ("large"): points to a struct decimal with the same scale
 *   STRING     bytes    `size` bytes in the character set of `collation`
 *   DATE       i        the packed date (temporal_pack) at 00:00:00
 *   DATETIME   i        the packed datetime; scale: fsp. Compares with DATE by i
 *   TIMESTAMP  i        microseconds since 1970 UTC, or 0 for the zero timestamp; scale: fsp.
 *                       The SQL layer converts it to the session's time zone for display
 *   TIME       i        signed microseconds; scale: fsp
 *   YEAR       u        0, or 1901 to 2155
 *   BIT        u        the bits; size: the number of bytes to display
 *   ENUM       u        the 1-based member number, or 0 for the error value ''
 *   SET        u        a bit mask of members; as for ENUM, the names are in the column type
 *   JSON       bytes    `size` bytes: normalised text in utf8mb4, then type tags (json_tags.h)
 */
#ifndef ROW_TYPE_VALUE_H
#define ROW_TYPE_VALUE_H

#include "row/text/collation.h"
#include "row/type/decimal.h"
#include "row/type/type.h"

/* The kinds of values. These numbers are stored and sent in messages, so they never change. */
enum value_kind {
    VALUE_NULL = 0,
    VALUE_INT = 1,
    VALUE_UINT = 2,
    VALUE_FLOAT = 3,
    VALUE_DOUBLE = 4,
    VALUE_DECIMAL = 5,
    VALUE_STRING = 6,
    VALUE_DATE = 7,
    VALUE_TIME = 8,
    VALUE_DATETIME = 9,
    VALUE_TIMESTAMP = 10,
    VALUE_YEAR = 11,
    VALUE_BIT = 12,
    VALUE_ENUM = 13,
    VALUE_SET = 14,
    VALUE_JSON = 15,
};
#define VALUE_KIND_COUNT 16

struct value {
    uint8_t kind; /* enum value_kind */
    uint8_t scale;
    uint16_t collation;
    uint32_t size;
    union {
        int64_t i;
        uint64_t u;
        double d;
        const uint8_t *bytes;
        const struct decimal *decimal;
    };
};
static_assert(sizeof(struct value) == 16, "a value is passed in two registers");

static inline struct value value_null(void) { return (struct value){.kind = VALUE_NULL}; }
static inline struct value value_of_int(int64_t i) {
    return (struct value){.kind = VALUE_INT, .i = i};
}
static inline struct value value_of_uint(uint64_t u) {
    return (struct value){.kind = VALUE_UINT, .u = u};
}
static inline struct value value_of_double(double d) {
    return (struct value){.kind = VALUE_DOUBLE, .scale = SCALE_NOT_FIXED, .d = d};
}
/* Returns a string value that borrows the bytes of `text`, which must be shorter than 4 GiB. */
static inline struct value value_of_string(struct slice text, uint16_t collation) {
    CHECK(text.size <= UINT32_MAX);
    return (struct value){.kind = VALUE_STRING,
                          .collation = collation,
                          .size = (uint32_t)text.size,
                          .bytes = text.data};
}
static inline struct value value_of_binary(struct slice bytes) {
    return value_of_string(bytes, COLLATION_BINARY);
}
/* Makes a string in MySQL's system character set, which names and SHOW results use. */
static inline struct value value_of_system_text(struct slice text) {
    return value_of_string(text, COLLATION_UTF8MB3_GENERAL_CI);
}
/* Returns a DECIMAL value. Up to 18 digits are stored in the value itself, and a larger number is
 * copied into `arena`. */
struct value value_of_decimal(const struct decimal *decimal, struct arena *arena);
/* Returns a DATE, TIME, DATETIME or TIMESTAMP value. `fsp` is the number of fractional digits, and
 * is 0 for a DATE. */
static inline struct value value_of_temporal(enum value_kind kind, int64_t i, uint8_t fsp) {
    return (struct value){.kind = (uint8_t)kind, .scale = fsp, .i = i};
}

/* Returns the first 8 bytes of a value (kind, scale, collation and size) as one word. */
static inline uint64_t value_head(const struct value *value) {
    uint64_t head;
    memcpy(&head, value, sizeof head);
    return head;
}
/* Writes a value with a single 16-byte store. Use it in per-row code: values are copied with
 * 16-byte loads, and a load that spans several recent stores stalls because store forwarding fails.
 */
static inline void value_put(struct value *out, uint64_t head, uint64_t bits) {
    const uint64_t __attribute__((vector_size(16))) words = {head, bits};
    memcpy(out, &words, sizeof words);
}
static inline uint64_t value_head_of(enum value_kind kind, uint8_t scale) {
    return (uint64_t)kind | (uint64_t)scale << 8;
}
static_assert(offsetof(struct value, scale) == 1 && offsetof(struct value, size) == 4,
              "value_head_of assumes these offsets");

static inline bool value_is_null(const struct value *value) { return value->kind == VALUE_NULL; }
static inline bool value_holds_bytes(const struct value *value) {
    return value->kind == VALUE_STRING || value->kind == VALUE_JSON;
}
/* Returns the bytes of a STRING or JSON value. */
static inline struct slice value_slice(const struct value *value) {
    CHECK(value->kind == VALUE_STRING || value->kind == VALUE_JSON);
    return (struct slice){value->bytes, value->size};
}
/* Returns a DECIMAL value, inline or large, as a struct decimal. */
struct decimal value_decimal(const struct value *value);
/* Returns true for the kinds INT, UINT, FLOAT, DOUBLE, DECIMAL, YEAR and BIT. */
bool value_is_number(const struct value *value);
/* Returns a deep copy of the value, with its bytes in `arena`. */
struct value value_copy(const struct value *value, struct arena *arena);
/* Returns the index of the first value that points to the same long string as values[at], or `at`
 * if no earlier value does. Callers use it to copy a long string only once for a row. */
uint32_t value_first_alias(const struct value *values, uint32_t at);
/* Deep-copies `count` values into `arena`. Values that share a long string also share its copy. */
void values_copy(const struct value *values, uint32_t count, struct value *out,
                 struct arena *arena);
/* These variants of value_copy and values_copy yield while they copy a long value, unless `waiter`
 * is NULL. */
struct waiter;
struct value value_copy_yielding(const struct value *value, struct arena *arena,
                                 struct waiter *waiter);
void values_copy_yielding(const struct value *values, uint32_t count, struct value *out,
                          struct arena *arena, struct waiter *waiter);

/* --- comparison and hashing --- */

/* Returns whether comparing the `i` fields is enough to order the two values. This is the most
 * common case, so per-row loops test it inline. */
static inline bool value_orders_by_int(const struct value *a, const struct value *b) {
    const uint32_t kinds = 1u << VALUE_INT | 1u << VALUE_DECIMAL | 1u << VALUE_DATE |
                           1u << VALUE_TIME | 1u << VALUE_DATETIME | 1u << VALUE_TIMESTAMP;
    return value_head(a) == value_head(b) && a->size == 0 && (kinds >> a->kind & 1) != 0;
}
/* Compares two non-NULL values and stores a negative number, 0 or a positive number in *order_out.
 * Numbers of different kinds compare by value: exactly among INT, UINT and DECIMAL, and as doubles
 * if one is a FLOAT or DOUBLE. A DATE compares with a DATETIME. Any other mix of kinds returns
 * INVALID, so the SQL layer casts first. Strings use the collation of `a`. */
MUST_USE enum status value_compare(const struct value *a, const struct value *b, int *order_out);
/* Works like value_compare, but compares strings under `collation`, which must be a known id. */
MUST_USE enum status value_compare_under(const struct value *a, const struct value *b,
                                         uint16_t collation, int *order_out);
/* Compares any two values in a total order, for sorting. NULL sorts first, strings use `collation`,
 * and kinds that cannot be compared are ordered by their kind number. */
int value_compare_total(const struct value *a, const struct value *b, uint16_t collation);
/* Returns whether both values are strings and one is so long that comparing them must be charged to
 * the work budget. */
static inline bool value_are_long_texts(const struct value *a, const struct value *b) {
    return a->kind == VALUE_STRING && b->kind == VALUE_STRING &&
           (a->size | b->size) >= COLLATION_BYTES_SHORT;
}
/* Works like value_compare_total, but yields while it compares long values, unless `waiter` is
 * NULL. */
int value_compare_yielding(const struct value *a, const struct value *b, uint16_t collation,
                           struct waiter *waiter);
/* Hashes a value so that values that compare equal get the same hash. Strings are hashed under
 * their collation and numbers by value. The exception is a FLOAT or DOUBLE that equals an exact
 * number of more than 15 digits. Where such a pair can occur, use value_hash_rounded. It rounds
 * every number to a double first, at the cost of collisions among long exact numbers. */
uint64_t value_hash(const struct value *value, uint64_t seed);
uint64_t value_hash_rounded(const struct value *value, uint64_t seed);
/* Returns the value_hash of a DECIMAL value with this number. */
uint64_t value_hash_decimal(const struct decimal *decimal, uint64_t seed);
/* Fingerprints serve a small cache in front of a hash table, because hashing a string under its
 * collation is slow. Two values are identical if they have the same bits or bytes, so they are
 * equal under every collation. Large decimals never count as identical. A fingerprint is a cheap
 * hash below VALUE_FINGERPRINTS that identical values share. */
#define VALUE_FINGERPRINTS 64
bool values_are_identical(const struct value *a, const struct value *b, uint32_t count);
uint32_t values_fingerprint(const struct value *values, uint32_t count);
/* Returns the truth value in a condition: 1 for true, 0 for false, -1 for NULL. As in MySQL, a
 * string is converted to a number first. */
int value_truth(const struct value *value);

/* --- conversion to and from strings --- */

/* The buffer size for value_text. It is enough for every kind that is formatted into the buffer. */
#define VALUE_TEXT_BYTES_MAX 384

/* Returns the string that MySQL shows for a value. A STRING or JSON value lends its own bytes.
 * Other kinds are formatted into `memory`, which has VALUE_TEXT_BYTES_MAX bytes, without a NUL.
 * NULL gives "NULL", BIT gives its raw bytes, and a TIMESTAMP prints in UTC. ENUM and SET print as
 * numbers, so use value_text_typed for their names. */
struct slice value_text(const struct value *value, uint8_t *memory);
/* Works like value_text, but uses the column type to print ENUM and SET member names and to apply
 * ZEROFILL. The result may be allocated in `arena`. */
struct slice value_text_typed(const struct value *value, const struct column_type *type,
                              struct arena *arena);
/* Replaces an ENUM or SET value by the string of its member names, for code that will not have the
 * column type. Other values are returned unchanged. */
struct value value_named(const struct value *value, const struct column_type *type,
                         struct arena *arena);
/* Appends a value for traces and EXPLAIN. Strings, dates and times are quoted. */
void value_print(const struct value *value, struct buffer *out);

/* The buffer size for formatting any int64 or uint64. */
#define INTEGER_TEXT_BYTES_MAX 24
/* These two write an integer in decimal to `memory` and return its length. */
size_t int_to_text(int64_t integer, uint8_t *memory);
size_t uint_to_text(uint64_t integer, uint8_t *memory);
/* Prints a DOUBLE as MySQL does and returns the length, at most VALUE_TEXT_BYTES_MAX. With
 * SCALE_NOT_FIXED it prints the shortest string that parses back to the same number, using an
 * exponent below 1e-15 and from 1e15 on. Otherwise it prints `scale` decimal places. */
size_t double_to_text(double number, uint8_t scale, uint8_t *memory);
/* Prints a double with as many significant digits as fit in `width` bytes. Returns the length, or 0
 * if not even one digit fits. */
size_t double_to_narrow_text(double number, size_t width, uint8_t *memory);
/* Works like double_to_text for a FLOAT, which prints six significant digits unless it has a scale.
 */
size_t float_to_text(double number, uint8_t scale, uint8_t *memory);

/* Parses the longest number at the start of a string, after any spaces, as MySQL does. Returns
 * TRUNCATED if anything but spaces follows, INVALID (with the result 0) if there is no number, and
 * OUT_OF_RANGE if the result was clamped. */
MUST_USE enum status text_to_double(struct slice text, double *out);
/* These two parse an integer like text_to_double. A fraction or exponent is accepted, and the
 * result is rounded half away from zero. */
MUST_USE enum status text_to_int(struct slice text, int64_t *out);
MUST_USE enum status text_to_uint(struct slice text, uint64_t *out);

/* --- conversion of any value to a number, as in MySQL's numeric contexts --- */

/* These convert a non-NULL value to a number. Strings are parsed, a datetime becomes a number such
 * as 20240131235959.5, and ENUM and SET give their numeric form. The statuses are those of
 * text_to_double, and *out is valid with each of them. */
MUST_USE enum status value_to_double(const struct value *value, double *out);
MUST_USE enum status value_to_int(const struct value *value, int64_t *out);
MUST_USE enum status value_to_uint(const struct value *value, uint64_t *out);
MUST_USE enum status value_to_decimal(const struct value *value, struct decimal *out);

/* --- serialisation, for messages, parameters and the dictionary --- */

/* Appends the serialised value: its kind, its scale, then its content. */
void value_encode(const struct value *value, struct buffer *out);
/* Works like value_encode, but yields while it copies a long value. */
void value_encode_yielding(const struct value *value, struct waiter *waiter, struct buffer *out);
/* Decodes a value. A string borrows the reader's bytes, and a large decimal is allocated in
 * `arena`. A bad encoding marks the reader as failed and gives NULL. */
struct value value_decode(struct reader *reader, struct arena *arena);

/* Returns the string to parse when a STRING or JSON value is used as a number, date or time. */
struct slice value_scalar_text(const struct value *value);

#endif
