/* json.c: a recursive descent parser for JSON (RFC 8259).
 *
 *   document -> value;  value -> literal | number | string | array | object
 *
 * Each read_* function starts at the first byte of its construct and leaves the parser after the
 * last one. Parsing stops at the first syntax error, which is recorded with its offset.
 * json_print.c turns a tree back into text, and json_order.c compares documents.
 */
#include "row/json/json.h"

#include <stdlib.h>

#include "base/codec/hex.h"
#include "base/text.h"
#include "base/utf8.h"
#include "base/yielding_sort.h"

#define PIECE_BYTES ((size_t)16384) /* the input that is parsed between two yields */

struct json_parser {
    const uint8_t *start, *at, *end;
    const uint8_t *yielded_at;
    struct arena *arena;
    struct json_reading *reading;
    struct slice tags;          /* the type tags (recorded SQL types) of the values from `at` on */
    struct json *scratch_nodes; /* When only validating: one reused node for each nesting depth. */
    uint32_t depth;
};

static enum status fail_at(struct json_parser *p, const uint8_t *at, const char *text) {
    p->reading->fault = (struct json_fault){text, (size_t)(at - p->start)};
    return STATUS_INVALID;
}

static enum status yield_now(struct json_parser *p) {
    struct waiter *waiter = p->reading->waiter;
    p->yielded_at = p->at;
    bool goes_on = waiter == NULL || waiter_wait(waiter, WAIT_YIELD) == WAIT_WOKEN;
    return goes_on ? STATUS_OK : STATUS_CANCELLED;
}

static enum status yield_sometimes(struct json_parser *p) {
    return (size_t)(p->at - p->yielded_at) < PIECE_BYTES ? STATUS_OK : yield_now(p);
}

static bool next_is(const struct json_parser *p, uint8_t byte) {
    return p->at < p->end && *p->at == byte;
}

static void skip_space(struct json_parser *p) {
    while (p->at < p->end && (*p->at == ' ' || (*p->at >= '\t' && *p->at <= '\r'))) {
        bool is_due = (size_t)(++p->at - p->start) % PIECE_BYTES == 0;
        if (is_due && p->reading->waiter != NULL) waiter_yield(p->reading->waiter);
    }
}

/* ---- strings ---- */

/* Reads the four hexadecimal digits of a \u escape. */
static enum status read_unit(struct json_parser *p, uint32_t *unit_out) {
    *unit_out = 0;
    for (int i = 0; i < 4; i++) {
        int digit = p->at < p->end ? hex_value(*p->at) : -1;
        if (digit < 0) return fail_at(p, p->at, "Incorrect hex digit after \\u escape in string.");
        *unit_out = *unit_out << 4 | (uint32_t)digit;
        p->at++;
    }
    return STATUS_OK;
}

static enum status read_code(struct json_parser *p, struct buffer *out) {
    const uint8_t *start = p->at;
    uint32_t code, low;
    enum status status = read_unit(p, &code);
    if (status != STATUS_OK) return status;
    if (code >= 0xd800 && code <= 0xdfff) {
        bool is_pair = code < 0xdc00 && p->end - p->at >= 2 && p->at[0] == '\\' && p->at[1] == 'u';
        if (!is_pair) return fail_at(p, start, "The surrogate pair in string is invalid.");
        p->at += 2;
        status = read_unit(p, &low);
        if (status != STATUS_OK) return status;
        if (low < 0xdc00 || low > 0xdfff)
            return fail_at(p, start, "The surrogate pair in string is invalid.");
        code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    uint8_t bytes[UTF8_BYTES_MAX];
    buffer_append(out, slice_of(bytes, utf8_encode(code, bytes)));
    return STATUS_OK;
}

static enum status read_escape(struct json_parser *p, struct buffer *out) {
    static const char names[] = "\"\\/bfnrt", codes[] = "\"\\/\b\f\n\r\t";
    uint8_t name = p->at < p->end ? *p->at : 0;
    if (name == 'u') {
        p->at++;
        return read_code(p, out);
    }
    const char *place = name == 0 ? NULL : strchr(names, name);
    if (place == NULL) return fail_at(p, p->at, "Invalid escape character in string.");
    p->at++;
    buffer_append_byte(out, (uint8_t)codes[place - names]);
    return STATUS_OK;
}

static bool is_plain(uint8_t byte) { return byte != '"' && byte != '\\' && byte >= 0x20; }

/* Skips up to PIECE_BYTES of string content without escapes and validates it as UTF-8. A piece ends
 * on a character boundary. */
static enum status read_piece(struct json_parser *p) {
    const uint8_t *start = p->at;
    const uint8_t *limit = start + MIN((size_t)(p->end - start), PIECE_BYTES);
    while (p->at < limit && is_plain(*p->at)) p->at++;
    bool is_cut = p->at == limit && limit < p->end;
    for (int i = 1; is_cut && i < UTF8_BYTES_MAX && (*p->at & 0xc0) == 0x80; i++) p->at--;
    size_t size = (size_t)(p->at - start), valid = utf8_valid_size(slice_of(start, size));
    if (valid < size) return fail_at(p, start + valid, "Invalid encoding in string.");
    return yield_sometimes(p);
}

/* Reads string content up to the next quote, backslash or control character. */
static enum status read_plain(struct json_parser *p, struct slice *out) {
    const uint8_t *start = p->at;
    enum status status;
    do {
        status = read_piece(p);
    } while (status == STATUS_OK && p->at < p->end && is_plain(*p->at));
    *out = slice_of(start, (size_t)(p->at - start));
    return status;
}

static enum status read_string(struct json_parser *p, struct slice *out) {
    const uint8_t *start = p->at++;
    enum status status = read_plain(p, out);
    if (status != STATUS_OK) return status;
    struct buffer made = buffer_of(p->arena);
    while (next_is(p, '\\')) {
        if (made.size == 0) buffer_append(&made, *out);
        p->at++;
        status = read_escape(p, &made);
        struct slice plain = SLICE_EMPTY;
        if (status == STATUS_OK) status = read_plain(p, &plain);
        if (status != STATUS_OK) return status;
        buffer_append(&made, plain);
        *out = buffer_slice(&made);
    }
    if (!next_is(p, '"')) {
        if (p->at < p->end) return fail_at(p, p->at, "Invalid encoding in string.");
        return fail_at(p, start, "Missing a closing quotation mark in string.");
    }
    p->at++;
    return STATUS_OK;
}

/* ---- numbers and literals ---- */

/* Skips digits and returns their count. It stops early in a run that is too long to be a number. */
static size_t skip_digits(struct json_parser *p) {
    const uint8_t *start = p->at;
    const uint8_t *limit =
        start + MIN((size_t)(p->end - start), (size_t)TEXT_PARSED_DOUBLE_BYTES_MAX + 1);
    while (p->at < limit && *p->at >= '0' && *p->at <= '9') p->at++;
    return (size_t)(p->at - start);
}

/* Skips a number. Sets *is_integer_out if the number has neither a point nor an exponent. */
static enum status read_digits(struct json_parser *p, bool *is_integer_out) {
    if (next_is(p, '-')) p->at++;
    *is_integer_out = true;
    if (next_is(p, '0')) {
        p->at++;
    } else if (skip_digits(p) == 0) {
        return fail_at(p, p->at, "Invalid value.");
    }
    if (next_is(p, '.')) {
        p->at++;
        *is_integer_out = false;
        if (skip_digits(p) == 0) return fail_at(p, p->at, "Miss fraction part in number.");
    }
    if (next_is(p, 'e') || next_is(p, 'E')) {
        p->at++;
        *is_integer_out = false;
        if (next_is(p, '+') || next_is(p, '-')) p->at++;
        if (skip_digits(p) == 0) return fail_at(p, p->at, "Miss exponent in number.");
    }
    return STATUS_OK;
}

/* Returns whether a number with a point must have been printed from a DECIMAL. A double prints
 * without trailing zeros and with the fewest digits that identify it. This recognises decimals in
 * stored documents that do not record the SQL types of their values. */
static bool looks_like_decimal(struct slice text, double d) {
    const uint8_t *last = text.data + text.size - 1;
    if (*last == '0' && last[-1] != '.') return true;
    if (text.size <= 16) return false;
    char shortest[TEXT_DOUBLE_BYTES_MAX];
    return !slice_equal(text, slice_of(shortest, json_double_text(shortest, d)));
}

static enum json_tag take_tag(struct json_parser *p) {
    if (p->tags.size == 0) return JSON_TAG_NONE;
    return json_tags_take(&p->tags, (size_t)(p->at - p->start));
}

static enum status read_number(struct json_parser *p, struct json *out) {
    const uint8_t *start = p->at;
    enum json_tag tag = take_tag(p);
    bool is_integer;
    enum status status = read_digits(p, &is_integer);
    if (status != STATUS_OK) return status;
    struct slice text = slice_of(start, (size_t)(p->at - start));
    if (tag == JSON_TAG_DECIMAL) {
        *out = (struct json){.kind = JSON_DECIMAL, .text = text};
        return STATUS_OK;
    }
    if (is_integer && text_parse_i64(text, &out->i) == STATUS_OK) {
        bool is_unsigned =
            tag == JSON_TAG_NONE ? out->i >= JSON_UINT_TEXT_MIN : tag == JSON_TAG_UNSIGNED;
        out->kind = is_unsigned ? JSON_UINT : JSON_INT;
        return STATUS_OK;
    }
    out->kind = JSON_UINT;
    if (is_integer && text_parse_u64(text, &out->u) == STATUS_OK) return STATUS_OK;
    out->kind = JSON_DOUBLE;
    status = text_parse_double(text, &out->d);
    if (status != STATUS_OK) return fail_at(p, start, "Number too big to be stored in double.");
    bool is_plain_number =
        text.size <= DECIMAL_TEXT_BYTES_MAX && memchr(text.data, 'e', text.size) == NULL;
    bool is_decimal = p->reading->is_normal && is_plain_number &&
                      (is_integer || looks_like_decimal(text, out->d));
    if (is_decimal) *out = (struct json){.kind = JSON_DECIMAL, .text = text};
    return STATUS_OK;
}

static enum status read_word(struct json_parser *p, const char *word, enum json_kind kind,
                             struct json *out) {
    size_t size = strlen(word);
    if ((size_t)(p->end - p->at) < size || memcmp(p->at, word, size) != 0)
        return fail_at(p, p->at, "Invalid value.");
    p->at += size;
    out->kind = (uint8_t)kind;
    return STATUS_OK;
}

/* ---- sorting object members ---- */

#define MEMBERS_SORTED_AT_ONCE 4096

int json_key_compare(struct slice a, struct slice b) {
    if (a.size != b.size) return a.size < b.size ? -1 : 1;
    return slice_compare(a, b);
}

static int member_order(const void *a, const void *b, void *of) {
    (void)of;
    return json_key_compare(((const struct json *)a)->key, ((const struct json *)b)->key);
}

static bool members_are_sorted(const struct json *object) {
    for (uint32_t i = 1; i < object->count; i++) {
        if (json_key_compare(object->items[i - 1].key, object->items[i].key) > 0) return false;
    }
    return true;
}

static int compare_members(const void *a, const void *b) {
    const struct json *left = a, *right = b;
    int order = json_key_compare(left->key, right->key);
    return order != 0 ? order : (left->place > right->place) - (left->place < right->place);
}

void json_sort_members(struct json *object) {
    CHECK(object->kind == JSON_OBJECT);
    struct json *items = object->items;
    if (!members_are_sorted(object)) {
        for (uint32_t i = 0; i < object->count; i++) items[i].place = i;
        qsort(items, object->count, sizeof(*items), compare_members);
        for (uint32_t i = 0; i < object->count; i++) items[i].place = 0;
    }
    uint32_t kept = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        bool is_replaced = i + 1 < object->count && slice_equal(items[i].key, items[i + 1].key);
        if (!is_replaced) items[kept++] = items[i];
    }
    object->count = kept;
}

/* ---- arrays and objects ---- */

static enum status read_value(struct json_parser *p, struct json *out);

/* Returns whether the list must grow before it takes another item. Its capacity is implicit: a list
 * is full when its count is 0 or a power of two. */
static bool is_full(const struct json *list) { return (list->count & (list->count - 1)) == 0; }

static struct json *alloc_doubled(const struct json *list, struct arena *arena) {
    size_t capacity = list->count == 0 ? 1 : (size_t)list->count * 2;
    return arena_alloc(arena, capacity * sizeof(struct json));
}

struct json *json_insert(struct json *list, uint32_t at, struct arena *arena) {
    if (is_full(list)) {
        struct json *items = alloc_doubled(list, arena);
        if (list->count > 0) memcpy(items, list->items, list->count * sizeof(*items));
        list->items = items;
    }
    struct json *item = &list->items[at];
    if (at < list->count) memmove(item + 1, item, (list->count - at) * sizeof(*item));
    list->count++;
    *item = (struct json){0};
    return item;
}

#define ITEMS_MOVED_AT_ONCE 16384u

static enum status grow(struct json_parser *p, struct json *list) {
    enum status status = STATUS_OK;
    if (!arena_has_room(p->arena, (size_t)list->count * 2 * sizeof(struct json)))
        return STATUS_FULL;
    struct json *items = alloc_doubled(list, p->arena);
    for (uint32_t at = 0; at < list->count && status == STATUS_OK; at += ITEMS_MOVED_AT_ONCE) {
        uint32_t count = MIN(list->count - at, ITEMS_MOVED_AT_ONCE);
        memcpy(&items[at], &list->items[at], count * sizeof(*items));
        if (count == ITEMS_MOVED_AT_ONCE) status = yield_now(p);
    }
    list->items = items;
    return status;
}

static enum status push_item(struct json_parser *p, struct json *list, struct json **item_out) {
    if (p->reading->is_validation_only) {
        *item_out = &p->scratch_nodes[p->depth];
        **item_out = (struct json){0};
        return STATUS_OK;
    }
    enum status status = is_full(list) ? grow(p, list) : STATUS_OK;
    if (status != STATUS_OK) return status;
    *item_out = &list->items[list->count++];
    **item_out = (struct json){0};
    return STATUS_OK;
}

static enum status read_array(struct json_parser *p, struct json *out) {
    out->kind = JSON_ARRAY;
    p->at++;
    skip_space(p);
    if (next_is(p, ']')) {
        p->at++;
        return STATUS_OK;
    }
    for (;;) {
        struct json *item;
        enum status status = push_item(p, out, &item);
        if (status == STATUS_OK) status = read_value(p, item);
        if (status != STATUS_OK) return status;
        skip_space(p);
        bool goes_on = next_is(p, ',');
        if (!goes_on && !next_is(p, ']'))
            return fail_at(p, p->at, "Missing a comma or ] after an array element.");
        p->at++;
        if (!goes_on) return STATUS_OK;
    }
}

static enum status read_member(struct json_parser *p, struct json *object) {
    skip_space(p);
    if (!next_is(p, '"')) return fail_at(p, p->at, "Missing a name for object member.");
    struct slice key;
    enum status status = read_string(p, &key);
    if (status != STATUS_OK) return status;
    p->reading->has_long_key |= key.size > UINT16_MAX;
    skip_space(p);
    if (!next_is(p, ':'))
        return fail_at(p, p->at, "Missing a colon after a name of object member.");
    p->at++;
    struct json *member;
    status = push_item(p, object, &member);
    if (status == STATUS_OK) status = read_value(p, member);
    if (status == STATUS_OK) member->key = key;
    return status;
}

/* Sorts the members of a parsed object. A large unsorted object uses a sort that yields. Stored
 * documents are already sorted, so they take the simple path. */
static enum status sort_members(struct json_parser *p, struct json *object) {
    struct yielding_sort sort = {.count = object->count,
                                 .compare = member_order,
                                 .arena = p->arena,
                                 .waiter = p->reading->waiter};
    if (object->count <= MEMBERS_SORTED_AT_ONCE || sort.waiter == NULL ||
        members_are_sorted(object)) {
        json_sort_members(object);
        return STATUS_OK;
    }
    sort.items = arena_array(p->arena, const void *, object->count);
    struct json *items = arena_array(p->arena, struct json, object->count);
    memcpy(items, object->items, object->count * sizeof(*items));
    for (uint32_t i = 0; i < object->count; i++) sort.items[i] = &items[i];
    enum status status = yielding_sort(&sort);
    if (status != STATUS_OK) return status;
    for (uint32_t i = 0; i < object->count; i++)
        object->items[i] = *(const struct json *)sort.items[i];
    /* The members are sorted now, so this call only drops duplicate keys. */
    json_sort_members(object);
    return STATUS_OK;
}

static enum status read_object(struct json_parser *p, struct json *out) {
    out->kind = JSON_OBJECT;
    p->at++;
    skip_space(p);
    if (next_is(p, '}')) {
        p->at++;
        return STATUS_OK;
    }
    for (;;) {
        enum status status = read_member(p, out);
        if (status != STATUS_OK) return status;
        skip_space(p);
        bool goes_on = next_is(p, ',');
        if (!goes_on && !next_is(p, '}'))
            return fail_at(p, p->at, "Missing a comma or } after an object member.");
        p->at++;
        if (!goes_on) return sort_members(p, out);
    }
}

static enum status read_nested(struct json_parser *p, struct json *out) {
    if (p->depth == JSON_DEPTH_MAX) return STATUS_TOO_LARGE;
    p->depth++;
    enum status status = *p->at == '[' ? read_array(p, out) : read_object(p, out);
    p->depth--;
    return status;
}

static enum status read_value(struct json_parser *p, struct json *out) {
    skip_space(p);
    if (p->at == p->end) return fail_at(p, p->at, "Invalid value.");
    enum status status = yield_sometimes(p);
    if (status != STATUS_OK) return status;
    switch (*p->at) {
    case '[':
    case '{': return read_nested(p, out);
    case '"': out->kind = (uint8_t)json_quoted_kind(take_tag(p)); return read_string(p, &out->text);
    case 'n': return read_word(p, "null", JSON_NULL, out);
    case 't': return read_word(p, "true", JSON_TRUE, out);
    case 'f': return read_word(p, "false", JSON_FALSE, out);
    default: return read_number(p, out);
    }
}

enum status json_read(struct slice text, struct arena *arena, struct json_reading *reading,
                      struct json *out) {
    struct json_parts parts = {.text = text};
    if (reading->is_normal) parts = json_tags_split(text);
    struct json_parser p = {.start = text.data,
                            .tags = parts.tags,
                            .at = text.data,
                            .end = bytes_after(text.data, parts.text.size),
                            .yielded_at = text.data,
                            .arena = arena,
                            .reading = reading};
    if (reading->is_validation_only)
        p.scratch_nodes = arena_array(arena, struct json, JSON_DEPTH_MAX + 1);
    *out = (struct json){0};
    skip_space(&p);
    if (p.at == p.end) return fail_at(&p, p.at, "The document is empty.");
    enum status status = read_value(&p, out);
    if (status != STATUS_OK) return status;
    skip_space(&p);
    if (p.at == p.end) return STATUS_OK;
    return fail_at(&p, p.at, "The document root must not be followed by other values.");
}

enum status json_parse(struct slice text, struct arena *arena, struct json *out,
                       struct json_fault *fault) {
    struct json_reading reading = {0};
    enum status status = json_read(text, arena, &reading, out);
    *fault = reading.fault;
    return status;
}

/* ---- SQL values in documents ---- */

struct json json_of_value(const struct value *value, struct arena *arena) {
    struct json json = {0};
    CHECK(value->kind != VALUE_JSON);
    switch ((enum value_kind)value->kind) {
    case VALUE_NULL: return json;
    case VALUE_INT: return (struct json){.kind = JSON_INT, .i = value->i};
    case VALUE_UINT:
    case VALUE_YEAR: return (struct json){.kind = JSON_UINT, .u = value->u};
    case VALUE_FLOAT:
    case VALUE_DOUBLE: return (struct json){.kind = JSON_DOUBLE, .d = value->d};
    case VALUE_DECIMAL: json.kind = JSON_DECIMAL; break;
    case VALUE_DATE: json.kind = JSON_DATE; break;
    case VALUE_TIME: json.kind = JSON_TIME; break;
    case VALUE_DATETIME: json.kind = JSON_DATETIME; break;
    case VALUE_TIMESTAMP: json.kind = JSON_TIMESTAMP; break;
    default: json.kind = JSON_STRING; break;
    }
    struct value shown = *value;
    /* Always print six fractional digits, so that equal times have equal texts. */
    if (json.kind >= JSON_TIME) shown.scale = FSP_MAX;
    json.text = value_text(&shown, arena_alloc(arena, VALUE_TEXT_BYTES_MAX));
    return json;
}

enum json_kind json_quoted_kind(enum json_tag tag) {
    switch (tag) {
    case JSON_TAG_DATE: return JSON_DATE;
    case JSON_TAG_TIME: return JSON_TIME;
    case JSON_TAG_DATETIME: return JSON_DATETIME;
    case JSON_TAG_TIMESTAMP: return JSON_TIMESTAMP;
    case JSON_TAG_OPAQUE: return JSON_OPAQUE;
    case JSON_TAG_NONE:
    case JSON_TAG_SIGNED:
    case JSON_TAG_UNSIGNED:
    case JSON_TAG_DECIMAL: return JSON_STRING;
    }
    UNREACHABLE();
}

enum json_kind json_root_kind(struct slice stored) {
    struct json_parts parts = json_tags_split(stored);
    enum json_tag tag = json_tags_take(&parts.tags, 0);
    enum json_kind kind = json_text_kind(parts.text);
    if (kind == JSON_STRING) return json_quoted_kind(tag);
    return kind == JSON_DOUBLE && tag == JSON_TAG_DECIMAL ? JSON_DECIMAL : kind;
}

uint32_t json_opaque_type(const struct json *json, struct slice *digits_out) {
    uint32_t type = 0;
    size_t at = SLICE_LITERAL("base64:type").size;
    for (; at < json->text.size && json->text.data[at] != ':'; at++)
        type = type * 10 + (json->text.data[at] & 15u);
    *digits_out = slice_part(json->text, MIN(at + 1, json->text.size), json->text.size);
    return type;
}

const char *json_cast_target_name(const struct column_type *type) {
    if (column_kind_is_real(type->kind)) return "DOUBLE";
    if (type->kind == COLUMN_DECIMAL) return "DECIMAL";
    bool is_temporal = type->kind >= COLUMN_DATE && type->kind <= COLUMN_TIMESTAMP;
    return is_temporal ? "DATE/TIME/DATETIME/TIMESTAMP" : "INTEGER";
}
