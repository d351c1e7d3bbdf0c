/* json_order.c: comparison and hashing of JSON documents.
 *
 * JSON functions work on trees, while rows hold normalised texts, so both forms can be compared.
 * Two texts are scanned side by side without building a tree. Until the first difference both
 * cursors are at the same position in the same structure, so the only state is the nesting depth.
 *
 *   (JSON-ORDER-1) Numbers with the same value are equal, whatever their type and spelling: 1, 1.0
 *       and 1.00. So the hash uses the value of a number and the bytes of everything else. All
 *       digits are significant, and a double stands for its shortest decimal representation.
 *   (JSON-ORDER-2) A stored text may be corrupt. Every step of a scan checks for the end of the
 *       text and makes progress, whatever the bytes are.
 */
#include "base/codec/base64.h"
#include "base/hash.h"
#include "base/text.h"
#include "base/wait.h"
#include "row/json/json.h"
#include "row/type/temporal.h"

enum json_class {
    CLASS_NULL,
    CLASS_NUMBER,
    CLASS_STRING,
    CLASS_OBJECT,
    CLASS_ARRAY,
    CLASS_BOOLEAN,
    CLASS_DATE,
    CLASS_TIME,
    CLASS_DATETIME,
    CLASS_OPAQUE
};

static enum json_class class_of(const struct json *json) {
    switch ((enum json_kind)json->kind) {
    case JSON_NULL: return CLASS_NULL;
    case JSON_FALSE:
    case JSON_TRUE: return CLASS_BOOLEAN;
    case JSON_INT:
    case JSON_UINT:
    case JSON_DOUBLE:
    case JSON_DECIMAL: return CLASS_NUMBER;
    case JSON_STRING: return CLASS_STRING;
    case JSON_DATE: return CLASS_DATE;
    case JSON_TIME: return CLASS_TIME;
    case JSON_DATETIME:
    case JSON_TIMESTAMP: return CLASS_DATETIME;
    case JSON_OPAQUE: return CLASS_OPAQUE;
    case JSON_ARRAY: return CLASS_ARRAY;
    case JSON_OBJECT: return CLASS_OBJECT;
    }
    UNREACHABLE();
}

/* ---- numbers ---- */

struct number {
    struct value value;
    struct slice text; /* the exact digits if `value` is a DOUBLE that may be rounded; else empty */
};

static void number_of_text(struct slice text, struct number *out) {
    int64_t i;
    uint64_t u;
    out->text = SLICE_EMPTY;
    if (text_parse_i64(text, &i) == STATUS_OK) {
        out->value = value_of_int(i);
    } else if (text_parse_u64(text, &u) == STATUS_OK) {
        out->value = value_of_uint(u);
    } else {
        double d;
        enum status status = text_to_double(text, &d);
        out->value = value_of_double(status == STATUS_INVALID ? 0 : d);
        out->text = text;
    }
}

static void number_of(const struct json *json, struct number *out) {
    out->text = SLICE_EMPTY;
    if (json->kind == JSON_INT)
        out->value = value_of_int(json->i);
    else if (json->kind == JSON_UINT)
        out->value = value_of_uint(json->u);
    else if (json->kind == JSON_DOUBLE)
        out->value = value_of_double(json->d);
    else
        number_of_text(json->text, out);
}

/* Converts a number to an exact decimal. Returns false if it does not fit one. */
static bool number_decimal(const struct number *number, struct decimal *out) {
    uint8_t memory[VALUE_TEXT_BYTES_MAX];
    struct slice text = number->text.size > 0 ? number->text : value_text(&number->value, memory);
    return decimal_from_text(text, out) == STATUS_OK;
}

/* Compares two JSON numbers exactly. Rounding to a double never reverses an order, so the exact
 * digits are needed only if the doubles are equal. */
static int compare_numbers(const struct number *a, const struct number *b) {
    int order;
    enum status status = value_compare(&a->value, &b->value, &order);
    CHECK(status == STATUS_OK);
    if (order != 0 || (a->value.kind == b->value.kind && slice_equal(a->text, b->text)))
        return order;
    struct decimal x, y;
    bool has_x = number_decimal(a, &x), has_y = number_decimal(b, &y);
    return has_x && has_y ? decimal_compare(&x, &y) : has_y - has_x;
}

struct value json_number_value(const struct json *json, struct arena *arena) {
    struct number number;
    struct decimal decimal;
    number_of(json, &number);
    if (number.value.kind != VALUE_DOUBLE || !number_decimal(&number, &decimal))
        return number.value;
    uint8_t digits[DECIMAL_TEXT_BYTES_MAX];
    struct slice text = slice_of(digits, decimal_to_text(&decimal, digits));
    while (decimal.scale > 0 && digits[text.size - 1] == '0') text.size--;
    if (digits[text.size - 1] == '.') text.size--;
    number_of_text(text, &number);
    if (number.value.kind != VALUE_DOUBLE) return number.value;
    enum status status = decimal_from_text(text, &decimal);
    CHECK(status == STATUS_OK);
    return value_of_decimal(&decimal, arena);
}

/* ---- times and opaque values ---- */

static int64_t microseconds_of(const struct json *time) {
    int64_t us = 0;
    return temporal_parse_time(time->text, FSP_MAX, 0, &us) == STATUS_OK ? us : 0;
}

/* Compares two opaque (binary) values. As in MySQL, the SQL type decides first, then the bytes.
 * The values of their Base64 digits have the same order, with the padding lowest. Line breaks do
 * not affect it, because they are at the same offsets in all texts. */
static int compare_opaque(const struct json *a, const struct json *b) {
    struct slice x, y;
    uint32_t left = json_opaque_type(a, &x), right = json_opaque_type(b, &y);
    if (left != right) return left < right ? -1 : 1;
    for (size_t i = 0; i < MIN(x.size, y.size); i++) {
        if (x.data[i] != y.data[i]) return base64_value(x.data[i]) - base64_value(y.data[i]);
    }
    return (x.size > y.size) - (x.size < y.size);
}

/* ---- comparing trees ---- */

static int compare_items(const struct json *a, const struct json *b) {
    for (uint32_t i = 0; i < MIN(a->count, b->count); i++) {
        /* An array element may have a stale key from an object that it was taken from, so only
         * objects compare keys. */
        int order = 0;
        if (a->kind == JSON_OBJECT) order = json_key_compare(a->items[i].key, b->items[i].key);
        if (order == 0) order = json_compare(&a->items[i], &b->items[i]);
        if (order != 0) return order;
    }
    return (a->count > b->count) - (a->count < b->count);
}

int json_compare(const struct json *a, const struct json *b) {
    int left = (int)class_of(a), right = (int)class_of(b);
    if (left != right) return left - right;
    switch ((enum json_class)left) {
    case CLASS_NULL: return 0;
    case CLASS_NUMBER: {
        struct number x, y;
        number_of(a, &x);
        number_of(b, &y);
        return compare_numbers(&x, &y);
    }
    case CLASS_STRING:
    case CLASS_DATE: /* Dates print with a fixed width, so their texts sort in time order. */
    case CLASS_DATETIME: return slice_compare(a->text, b->text);
    case CLASS_TIME: {
        int64_t x = microseconds_of(a), y = microseconds_of(b);
        return (x > y) - (x < y);
    }
    case CLASS_OPAQUE: return compare_opaque(a, b);
    case CLASS_OBJECT:
    case CLASS_ARRAY: return compare_items(a, b);
    case CLASS_BOOLEAN: return (int)a->kind - (int)b->kind;
    }
    UNREACHABLE();
}

/* ---- comparing stored texts ---- */

struct cursor {
    const uint8_t *start, *at, *end;
    struct slice tags;     /* the type tags (recorded SQL types) of the values from `at` on */
    struct waiter *waiter; /* if not NULL, the fiber yields during a long comparison */
};

#define VALUE_WORK 16 /* the work that is charged for each compared value, in bytes */

static struct cursor cursor_of(struct slice text) {
    return (struct cursor){
        .start = text.data, .at = text.data, .end = bytes_after(text.data, text.size)};
}

static struct cursor cursor_of_stored(struct slice stored) {
    struct json_parts parts = json_tags_split(stored);
    struct cursor cursor = cursor_of(parts.text);
    cursor.tags = parts.tags;
    return cursor;
}

/* Returns the byte at the cursor, or 0 at the end. A normalised text contains no 0 byte. */
static uint8_t byte_at(const struct cursor *cursor) {
    return cursor->at < cursor->end ? *cursor->at : 0;
}

static void skip(struct cursor *cursor, size_t bytes) {
    cursor->at += MIN(bytes, (size_t)(cursor->end - cursor->at));
}

static enum json_class class_at(const struct cursor *cursor) {
    switch (byte_at(cursor)) {
    case 0:
    case 'n': return CLASS_NULL;
    case 't':
    case 'f': return CLASS_BOOLEAN;
    case '"': return CLASS_STRING;
    case '[': return CLASS_ARRAY;
    case '{': return CLASS_OBJECT;
    default: return CLASS_NUMBER;
    }
}

/* Consumes a number or a literal such as true, and returns its text. */
static struct slice take_scalar(struct cursor *cursor) {
    const uint8_t *start = cursor->at;
    while (cursor->at < cursor->end && *cursor->at != ',' && *cursor->at != ']' &&
           *cursor->at != '}') {
        cursor->at++;
    }
    return slice_of(start, (size_t)(cursor->at - start));
}

/* Consumes a string and returns it with its quotes. */
static struct slice take_string(struct cursor *cursor) {
    const uint8_t *start = cursor->at;
    skip(cursor, 1);
    while (cursor->at < cursor->end && *cursor->at != '"')
        skip(cursor, *cursor->at == '\\' ? 2 : 1);
    skip(cursor, 1);
    return slice_of(start, (size_t)(cursor->at - start));
}

/* Consumes one byte of a string's content and returns it, resolving escapes. Returns -1 at the end
 * of the string. */
static int take_byte(struct cursor *cursor) {
    static const char names[] = "bfnrt", codes[] = "\b\f\n\r\t";
    uint8_t byte = byte_at(cursor);
    if (byte == 0 || byte == '"') return -1;
    skip(cursor, 1);
    if (byte != '\\') return byte;
    byte = byte_at(cursor);
    skip(cursor, 1);
    const char *name = byte == 0 ? NULL : strchr(names, byte);
    if (name != NULL) return codes[name - names];
    if (byte != 'u') return byte;
    int code = 0; /* In a normalised text, every \u escape has the form \u00xx. */
    for (int i = 0; i < 4; i++) {
        uint8_t digit = byte_at(cursor);
        code = code << 4 | (digit <= '9' ? digit & 15 : (digit & 15) + 9);
        skip(cursor, 1);
    }
    return code & 0xff;
}

static int compare_strings(struct cursor *a, struct cursor *b) {
    skip(a, 1);
    skip(b, 1);
    for (;;) {
        int left = take_byte(a), right = take_byte(b);
        if (left != right) return left - right;
        if (left < 0) break;
        waiter_count(a->waiter, 1);
    }
    skip(a, 1);
    skip(b, 1);
    return 0;
}

/* Returns the kind, such as JSON_DATE, of the quoted value at the cursor. The value's type tag
 * records it. Returns JSON_STRING if the value has no tag or is not quoted. */
static uint8_t take_quoted_kind(struct cursor *cursor) {
    if (cursor->tags.size == 0 || byte_at(cursor) != '"') return JSON_STRING;
    size_t offset = (size_t)(cursor->at - cursor->start);
    return (uint8_t)json_quoted_kind(json_tags_take(&cursor->tags, offset));
}

static struct slice take_unquoted(struct cursor *cursor) {
    struct slice quoted = take_string(cursor);
    waiter_count(cursor->waiter, quoted.size);
    return quoted.size < 2 ? SLICE_EMPTY : slice_of(quoted.data + 1, quoted.size - 2);
}

static int compare_values(struct cursor *a, struct cursor *b, uint32_t depth);

/* Returns the size that the string at the cursor has once its escapes are resolved. */
static size_t unescaped_size(struct cursor cursor) {
    size_t size = 0;
    skip(&cursor, 1);
    while (take_byte(&cursor) >= 0) size++;
    return size;
}

/* Orders two keys as json_key_compare orders their unescaped forms: by size, and then by bytes. */
static int compare_keys(struct cursor *a, struct cursor *b) {
    size_t left = unescaped_size(*a), right = unescaped_size(*b);
    if (left != right) return left < right ? -1 : 1;
    int order = compare_strings(a, b);
    skip(a, 2); /* Skip the ": " after the key. */
    skip(b, 2);
    return order;
}

static int compare_lists(struct cursor *a, struct cursor *b, uint32_t depth) {
    bool is_object = byte_at(a) == '{';
    uint8_t close = is_object ? '}' : ']';
    /* Only a corrupt text nests this deeply (JSON-ORDER-2). */
    if (depth > JSON_DEPTH_MAX) return 0;
    skip(a, 1);
    skip(b, 1);
    for (;;) {
        bool is_left_over = byte_at(a) == close || byte_at(a) == 0;
        bool is_right_over = byte_at(b) == close || byte_at(b) == 0;
        if (is_left_over || is_right_over) {
            skip(a, 1);
            skip(b, 1);
            return is_right_over - is_left_over;
        }
        int order = is_object ? compare_keys(a, b) : 0;
        if (order == 0) order = compare_values(a, b, depth);
        if (order != 0) return order;
        if (byte_at(a) != close) skip(a, 2); /* Skip the ", " between two items. */
        if (byte_at(b) != close) skip(b, 2);
    }
}

static int compare_values(struct cursor *a, struct cursor *b, uint32_t depth) {
    struct json first = {.kind = take_quoted_kind(a)}, second = {.kind = take_quoted_kind(b)};
    int left = (int)(first.kind == JSON_STRING ? class_at(a) : class_of(&first));
    int right = (int)(second.kind == JSON_STRING ? class_at(b) : class_of(&second));
    if (left != right) return left - right;
    waiter_count(a->waiter, VALUE_WORK);
    if (first.kind != JSON_STRING) {
        first.text = take_unquoted(a);
        second.text = take_unquoted(b);
        return json_compare(&first, &second);
    }
    if (left == CLASS_STRING) return compare_strings(a, b);
    if (left == CLASS_ARRAY || left == CLASS_OBJECT) return compare_lists(a, b, depth + 1);
    struct slice x = take_scalar(a), y = take_scalar(b);
    if (left != CLASS_NUMBER || slice_equal(x, y)) return slice_compare(x, y);
    struct number v, w;
    number_of_text(x, &v);
    number_of_text(y, &w);
    return compare_numbers(&v, &w);
}

int json_text_compare(struct slice a, struct slice b) {
    return json_text_compare_yielding(a, b, NULL);
}

int json_text_compare_yielding(struct slice a, struct slice b, struct waiter *waiter) {
    struct cursor left = cursor_of_stored(a), right = cursor_of_stored(b);
    left.waiter = waiter;
    return compare_values(&left, &right, 0);
}

static uint64_t hash_number(struct slice text, uint64_t seed) {
    struct number number;
    struct decimal decimal;
    number_of_text(text, &number);
    /* Hash the exact digits, because compare_numbers compares them. */
    if (number.value.kind == VALUE_DOUBLE && number_decimal(&number, &decimal))
        return value_hash_decimal(&decimal, seed);
    return value_hash(&number.value, seed);
}

/* The hash covers only this many bytes of a document, which bounds its cost. A number counts as one
 * byte, so equal documents stop at the same point even if they spell a number differently. */
#define HASHED_BYTES_MAX 131072

uint64_t json_text_hash(struct slice text, uint64_t seed) {
    struct cursor cursor = cursor_of_stored(text);
    const uint8_t *start = cursor.at; /* the first byte that is not yet hashed */
    for (size_t left = HASHED_BYTES_MAX; cursor.at < cursor.end && left > 0; left--) {
        uint8_t byte = *cursor.at;
        if (byte == '"') {
            struct cursor some =
                cursor_of(slice_of(cursor.at, MIN(left, (size_t)(cursor.end - cursor.at))));
            left -= take_string(&some).size - 1;
            cursor.at = some.at;
            /* Numbers are hashed by value, because 1, 1.0 and 1.00 are equal (JSON-ORDER-1). */
        } else if (byte == '-' || (byte >= '0' && byte <= '9')) {
            if (cursor.at > start)
                seed = hash_bytes_seeded(slice_of(start, (size_t)(cursor.at - start)), seed);
            seed = hash_number(take_scalar(&cursor), seed);
            start = cursor.at;
        } else {
            cursor.at++;
        }
    }
    if (cursor.at == start) return seed;
    return hash_bytes_seeded(slice_of(start, (size_t)(cursor.at - start)), seed);
}

bool json_text_truth(struct slice text) {
    struct cursor cursor = cursor_of_stored(text);
    if (class_at(&cursor) != CLASS_NUMBER) return true;
    struct number number;
    number_of_text(take_scalar(&cursor), &number);
    return value_truth(&number.value) != 0;
}

struct slice json_number_text(struct slice text) {
    text = json_tags_split(text).text;
    if (slice_equal(text, SLICE_LITERAL("true"))) return SLICE_LITERAL("1");
    if (slice_equal(text, SLICE_LITERAL("false"))) return SLICE_LITERAL("0");
    bool is_string = text.size >= 2 && text.data[0] == '"';
    return is_string ? slice_part(text, 1, text.size - 2) : text;
}
