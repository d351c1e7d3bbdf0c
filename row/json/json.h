/* json.h: JSON documents: parsing, printing and comparison.
 *
 * A parsed document is a tree in an arena. Strings without escapes point into the input, so the
 * input must outlive the tree.
 *
 * A stored document (VALUE_JSON) is its normalised text, which is the text that MySQL prints.
 * Object members are sorted by key length and then by bytes, and only the last of several equal
 * keys is kept. The separators are ", " and ": ". A double always has a point or an exponent, and a
 * decimal keeps all its digits. Type tags follow the text for values whose SQL type the text does
 * not show (json_tags.h).
 */
#ifndef ROW_JSON_JSON_H
#define ROW_JSON_JSON_H

#include "base/wait.h"
#include "row/json/json_tags.h"
#include "row/type/value.h"

#define JSON_DEPTH_MAX 100 /* the deepest nesting of arrays and objects */

enum json_kind {
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_INT,
    JSON_UINT,
    JSON_DOUBLE,
    JSON_DECIMAL, /* comes from a SQL DECIMAL, and is kept as its digits */
    JSON_STRING,
    /* The next five kinds come only from SQL values, and print as strings. */
    JSON_DATE,
    JSON_TIME,
    JSON_DATETIME,
    JSON_TIMESTAMP,
    JSON_OPAQUE, /* a binary string, printed as "base64:type<enum mysql_type>:<digits>" */
    JSON_ARRAY,
    JSON_OBJECT,
};

struct json_source;

struct json {
    uint8_t kind;     /* enum json_kind */
    bool is_lazy;     /* The value is not parsed yet (json_lazy.h). */
    uint8_t depth;    /* the number of arrays and objects around a lazy value in its source */
    uint32_t count;   /* ARRAY, OBJECT: the number of items */
    uint32_t place;   /* scratch space for sorting members and for path searches */
    struct slice key; /* the key of an object member, in UTF-8 with escapes resolved */
    union {
        int64_t i;
        uint64_t u;
        double d;
        /* JSON_DECIMAL to JSON_OPAQUE: the value in UTF-8, without quotes and with escapes
         * resolved. */
        struct slice text;
        struct json *items; /* ARRAY, OBJECT: the elements, or the members sorted by key */
        struct {
            const struct json_source *source;
            uint32_t from, to; /* the range of the source's text */
        } lazy;
    };
};

/* Returns true for strings and for the kinds that print as strings. */
static inline bool json_kind_is_quoted(uint8_t kind) {
    return kind >= JSON_STRING && kind <= JSON_OPAQUE;
}

/* As in MySQL, an integer that is parsed from JSON text has the type UNSIGNED INTEGER if it is at
 * least this large. */
#define JSON_UINT_TEXT_MIN (INT64_C(1) << 32)

/* A JSON syntax error: MySQL's message and the byte offset in the input. */
struct json_fault {
    const char *text;
    size_t at;
};

/* The options of json_read, and its error report. */
struct json_reading {
    struct waiter *waiter; /* if not NULL, the fiber yields during a long document */
    /* The input is a stored VALUE_JSON, so it may contain decimals and type tags, which record the
     * SQL type of values such as dates (json_tags.h). */
    bool is_normal;
    bool is_validation_only; /* only validate the syntax and build no tree */
    struct json_fault fault; /* set when json_read returns INVALID */
    bool has_long_key; /* Set if a member's name exceeds the 65,535 bytes that MySQL can store. */
};
/* Parses a JSON document into a tree in `arena`. Returns OK or
 *   - INVALID for a syntax error, which reading->fault describes,
 *   - TOO_LARGE if the nesting exceeds JSON_DEPTH_MAX,
 *   - CANCELLED if the fiber was cancelled while it yielded,
 *   - FULL if the tree exceeds the arena's memory budget.
 */
MUST_USE enum status json_read(struct slice text, struct arena *arena, struct json_reading *reading,
                               struct json *out);
/* Parses a client's JSON text like json_read, but never yields. Use it for short documents. */
MUST_USE enum status json_parse(struct slice text, struct arena *arena, struct json *out,
                                struct json_fault *fault);
/* Inserts a zeroed item at index `at` of an array or object, and returns it. The list must come
 * from the parser or from this function, because its capacity is assumed to be the next power of
 * two. */
struct json *json_insert(struct json *list, uint32_t at, struct arena *arena);
/* Compares two object keys in MySQL's order: by length first, then by bytes. */
int json_key_compare(struct slice a, struct slice b);
/* Sorts an object's members by key. Of several members with the same key, only the last is kept. */
void json_sort_members(struct json *object);
/* Wraps a SQL value, which must not be JSON, as a JSON scalar. Numbers, dates and times keep their
 * type. A string must be in utf8mb4. */
struct json json_of_value(const struct value *value, struct arena *arena);
/* Returns the MySQL type code of a JSON_OPAQUE value, and stores its Base64 digits in *digits_out.
 */
uint32_t json_opaque_type(const struct json *json, struct slice *digits_out);
/* Returns the name by which ER_INVALID_JSON_VALUE_FOR_CAST (3156) calls a numeric or temporal type.
 */
const char *json_cast_target_name(const struct column_type *type);
/* Returns the kind, such as JSON_DATE, of a value that prints as a string and has this type tag
 * (its recorded SQL type). */
enum json_kind json_quoted_kind(enum json_tag tag);
/* Returns the kind of a stored document's root without parsing it. Every number except a decimal is
 * reported as JSON_DOUBLE. */
enum json_kind json_root_kind(struct slice stored);
/* Works like json_root_kind on a text without its type tags. */
static inline enum json_kind json_text_kind(struct slice text) {
    switch (text.size == 0 ? 'n' : text.data[0]) {
    case 'n': return JSON_NULL;
    case 'f': return JSON_FALSE;
    case 't': return JSON_TRUE;
    case '[': return JSON_ARRAY;
    case '{': return JSON_OBJECT;
    case '"': return JSON_STRING;
    default: return JSON_DOUBLE;
    }
}

/* ---- json_print.c ---- */

enum json_layout { JSON_NORMAL, JSON_PRETTY };
struct json_writer {
    struct buffer *text;
    /* Receives the type tags, which record the SQL type of values such as dates, for
     * json_tags_seal. It is NULL if only the text is needed. */
    struct buffer *tags;
    size_t bytes_max;
    struct waiter *waiter; /* if not NULL, the fiber yields during a long document */
    enum json_layout layout;
    uint32_t depth;
    size_t yielded_at;
    /* The first error, after which the text is incomplete: TOO_LARGE if the text exceeds bytes_max,
     * INVALID if the nesting exceeds JSON_DEPTH_MAX, or CANCELLED. */
    enum status status;
};
/* Appends the document to writer->text. The caller checks writer->status afterwards. */
void json_write(const struct json *json, struct json_writer *writer);
/* Returns the stored form (VALUE_JSON) of a document. It never yields, so use it for short
 * documents. The result may borrow the text of a lazy node. */
struct value json_value(const struct json *json, struct arena *arena);
/* Wraps a stored document as a VALUE_JSON. That is the text as MySQL prints it, followed by any
 * type tags (json_tags.h). The value borrows the bytes. */
static inline struct value json_value_of_text(struct slice text) {
    CHECK(text.size <= UINT32_MAX);
    return (struct value){.kind = VALUE_JSON, .size = (uint32_t)text.size, .bytes = text.data};
}
/* Appends a string as a JSON literal, with quotes and escapes. */
void json_print_string(struct slice text, struct buffer *out);
/* Prints a double so that it always has a point or an exponent, and returns the length. It writes
 * at most TEXT_DOUBLE_BYTES_MAX bytes and no NUL. */
size_t json_double_text(char *out, double d);

/* ---- json_order.c ---- */

/* Compares two documents and returns a negative number, 0 or a positive number. Different types
 * sort in this order: null, number, string, object, array, boolean, date, time, datetime, opaque.
 * Numbers compare by value and strings by bytes. Arrays and objects compare by their first
 * differing item. */
int json_compare(const struct json *a, const struct json *b);
/* Returns a JSON number in a canonical form that all equal numbers share: an integer if possible,
 * otherwise a decimal without trailing zeros, otherwise a double. */
struct value json_number_value(const struct json *json, struct arena *arena);
/* Compares two stored documents (the bytes of a VALUE_JSON) like json_compare, without parsing them
 * into trees. Documents that compare equal have the same json_text_hash. */
int json_text_compare(struct slice a, struct slice b);
/* Works like json_text_compare, but the fiber yields during long documents. */
int json_text_compare_yielding(struct slice a, struct slice b, struct waiter *waiter);
uint64_t json_text_hash(struct slice text, uint64_t seed);
/* Returns the truth value of a stored document in a condition. Only the number 0 is false. */
bool json_text_truth(struct slice text);
/* Returns the string to parse when a stored document is used as a number: "1" for true, "0" for
 * false, and a JSON string without its quotes. */
struct slice json_number_text(struct slice text);

#endif
