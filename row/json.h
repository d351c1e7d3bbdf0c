/* row/json.h: JSON documents: reading their text, and the text that MySQL normalises them to.
 *
 * A document is a tree in an arena; strings without escapes borrow from the text that was read. The
 * normal text has the members of an object by length of their names, then by bytes, the last of
 * equal names; ", " and ": " stand between; numbers are integers of 64 bits, doubles, which have a
 * point or an exponent, or decimals with all their digits. A VALUE_JSON holds the normal text,
 * followed by tags for the values whose type the text does not show (row/json_tags.h).
 */
#ifndef ROW_JSON_H
#define ROW_JSON_H

#include "base/wait.h"
#include "row/json_tags.h"
#include "row/value.h"

#define JSON_DEPTH_MAX 100 /* arrays and objects in each other */

enum json_kind {
    JSON_NULL,
    JSON_FALSE,
    JSON_TRUE,
    JSON_INT,
    JSON_UINT,
    JSON_DOUBLE,
    JSON_DECIMAL, /* of an SQL value; its text */
    JSON_STRING,
    /* The next five come from SQL values and print as strings. */
    JSON_DATE,
    JSON_TIME,
    JSON_DATETIME,
    JSON_TIMESTAMP,
    JSON_OPAQUE, /* bytes, with the text "base64:type<enum mysql_type>:<digits>" */
    JSON_ARRAY,
    JSON_OBJECT,
};

struct json {
    uint8_t kind;     /* enum json_kind */
    uint32_t count;   /* ARRAY, OBJECT */
    uint32_t place;   /* a mark of whoever sorts or searches */
    struct slice key; /* of an OBJECT's member; UTF-8, without escapes */
    union {
        int64_t i;
        uint64_t u;
        double d;
        struct slice text;  /* DECIMAL to OPAQUE: UTF-8, without quotes and escapes */
        struct json *items; /* ARRAY, OBJECT: in the order of the normal text */
    };
};

/* True for strings and for the kinds that print as strings. */
static inline bool json_kind_is_quoted(uint8_t kind) {
    return kind >= JSON_STRING && kind <= JSON_OPAQUE;
}

/* As in MySQL, an integer in a text is an UNSIGNED INTEGER from this value on. */
#define JSON_UINT_TEXT_MIN (INT64_C(1) << 32)

/* What is wrong with a text, in MySQL's words, and at which byte. */
struct json_fault {
    const char *text;
    size_t at;
};

/* How a text is read. */
struct json_reading {
    struct waiter *waiter;   /* gives way in long texts; NULL: never */
    bool is_normal;          /* the bytes are a VALUE_JSON: they may have decimals and tags */
    bool is_looked_at;       /* only whether it is JSON: no items are kept */
    struct json_fault fault; /* of what is no JSON */
};
/* STATUS_INVALID: no JSON, see the fault. STATUS_TOO_LARGE: deeper than JSON_DEPTH_MAX.
 * STATUS_CANCELLED: so is the waiter. STATUS_FULL: the arena's budget has no room for it. */
MUST_USE enum status json_read(struct slice text, struct arena *arena, struct json_reading *reading,
                               struct json *out);
/* A client's short text, at once. */
MUST_USE enum status json_parse(struct slice text, struct arena *arena, struct json *out,
                                struct json_fault *fault);
/* Room for one more item at `at`, of nothing but zeros; those from there on move. For lists that
 * were read, or made by this: they have room up to the next power of two. */
struct json *json_insert(struct json *list, uint32_t at, struct arena *arena);
/* The order of an object's members. */
int json_key_compare(struct slice a, struct slice b);
/* Sorts the members and drops those that a later one of the same name replaces. */
void json_sort_members(struct json *object);
/* A value that is not JSON as one: numbers, dates and times keep their type, and texts (utf8mb4)
 * become strings. */
struct json json_of_value(const struct value *value, struct arena *arena);
/* Returns the MySQL type of the bytes in a JSON_OPAQUE and, in *digits_out, their base 64 text. */
uint32_t json_opaque_type(const struct json *json, struct slice *digits_out);
/* Returns the word for a numeric or temporal type in ER_INVALID_JSON_VALUE_FOR_CAST (3156). */
const char *json_cast_target_name(const struct column_type *type);
/* Returns the kind of the quoted value that has this tag. */
enum json_kind json_quoted_kind(enum json_tag tag);
/* Returns the kind of a VALUE_JSON without parsing it. All numbers but decimals count as DOUBLE. */
enum json_kind json_root_kind(struct slice stored);

/* ---- json_print.c ---- */

enum json_layout { JSON_NORMAL, JSON_PRETTY };
struct json_writer {
    struct buffer *text;
    struct buffer *tags; /* receives the tags for json_tags_seal; NULL if only the text is wanted */
    size_t bytes_max;
    struct waiter *waiter; /* gives way in long documents; NULL: never */
    enum json_layout layout;
    uint32_t depth;
    size_t paused_at;
    /* TOO_LARGE: than bytes_max; INVALID: deeper than JSON_DEPTH_MAX; CANCELLED. The text is not
     * whole then. */
    enum status status;
};
void json_write(const struct json *json, struct json_writer *writer);
/* Returns the VALUE_JSON of a short document. It does not yield. */
struct value json_value(const struct json *json, struct arena *arena);
/* Of a normal text and its tags, which are borrowed. */
static inline struct value json_value_of_text(struct slice text) {
    CHECK(text.size <= UINT32_MAX);
    return (struct value){.kind = VALUE_JSON, .size = (uint32_t)text.size, .bytes = text.data};
}
/* A string with its quotes and escapes. */
void json_print_string(struct slice text, struct buffer *out);
/* TEXT_DOUBLE_BYTES_MAX bytes at most; no NUL. */
size_t json_double_text(char *out, double d);

/* ---- json_order.c ---- */

/* NULL below numbers, strings, objects, arrays, booleans, dates, times, date-times and bytes; <0,
 * 0, >0. Numbers go by number, strings by their bytes, arrays by their first difference, objects by
 * that of their members. */
int json_compare(const struct json *a, const struct json *b);
/* A number as the same value for all that equal it: an integer, else a decimal without trailing
 * zeros, else a double. */
struct value json_number_value(const struct json *json, struct arena *arena);
/* The same of the bytes of two VALUE_JSONs; equal ones have one hash. */
int json_text_compare(struct slice a, struct slice b);
/* On a fiber, where others run meanwhile. */
int json_text_compare_passing(struct slice a, struct slice b, struct waiter *waiter);
uint64_t json_text_hash(struct slice text, uint64_t seed);
/* As a condition: all is true but the number 0. */
bool json_text_truth(struct slice text);
/* What of a normal text counts as its number: TRUE is 1, a string what is in its quotes. */
struct slice json_number_text(struct slice text);

#endif
