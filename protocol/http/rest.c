/* rest.c: parses and validates the requests of RonDB's REST interface.
 *
 * As in RonDB, a request that is wrong by itself is refused as a whole. That includes an unknown
 * member, because a request with a misspelt one would return something else than the client meant.
 * Whether its tables, columns and values exist is decided later, for each read.
 */
#include "protocol/http/rest.h"

#include "base/slice_map.h"
#include "base/utf8.h"
#include "row/json/json_build.h"

enum { ID_BYTES_MAX = 256 };

struct parser {
    struct rest_request *request;
    struct slice_map shapes; /* Maps the signature of each shape to that shape. */
    struct buffer signature; /* The names of the current read, each followed by a NUL. */
};

static bool refuse(struct parser *parser, const char *reason) {
    parser->request->reason = reason;
    return false;
}

/* Returns the member, or NULL if it is absent or null. */
static const struct json *member(const struct json *object, const char *name) {
    const struct json *found = json_get(object, name);
    return found == NULL || found->kind == JSON_NULL ? NULL : found;
}

static struct slice text_of(const struct json *json) {
    return json != NULL && json->kind == JSON_STRING ? json->text : SLICE_EMPTY;
}

/* Refuses an object that has other members than the `names`, which end with NULL. */
static bool check_members(struct rest_request *request, const struct json *object,
                          const char *const *names) {
    for (uint32_t i = 0; object != NULL && object->kind == JSON_OBJECT && i < object->count; i++) {
        const struct slice key = object->items[i].key;
        const char *const *name = names;
        while (*name != NULL && !slice_equal(key, slice_of_text(*name))) name++;
        if (*name != NULL) continue;
        struct buffer text = buffer_of(request->arena);
        buffer_append(&text, SLICE_LITERAL("unknown member; this object may only have"));
        for (name = names; *name != NULL; name++)
            buffer_printf(&text, "%s \"%s\"", name == names ? "" : ",", *name);
        request->reason = arena_text(request->arena, buffer_slice(&text));
        return false;
    }
    return true;
}

/* ---- shapes ---- */

static bool add_name(struct parser *parser, struct slice name) {
    if (name.size == 0 || name.size > IDENTIFIER_BYTES_MAX ||
        memchr(name.data, 0, name.size) != NULL || !utf8_is_valid(name) ||
        utf8_length(name) > IDENTIFIER_CHARS_MAX)
        return refuse(parser, "the name of a database, table or column must be a string of 1 to 64 "
                              "characters");
    buffer_append(&parser->signature, name);
    buffer_append_byte(&parser->signature, 0);
    return true;
}

/* Adds the member "column" of each element of the list, which may be NULL. */
static bool add_columns(struct parser *parser, const struct json *list) {
    if (json_array_length(list) > COLUMNS_MAX) return refuse(parser, "a list has too many columns");
    for (uint32_t i = 0; i < json_array_length(list); i++) {
        const struct json *name = member(&list->items[i], "column");
        if (name == NULL)
            return refuse(parser, "each element of filters and readColumns must be an object with "
                                  "the member \"column\"");
        if (!add_name(parser, text_of(name))) return false;
    }
    buffer_append_byte(&parser->signature, 0);
    return true;
}

static struct slice take_name(const char **signature) {
    const struct slice name = slice_of_text(*signature);
    *signature += name.size + 1;
    return name;
}

static struct rest_names take_names(const char **signature, uint32_t count, struct arena *arena) {
    struct slice *items = arena_array(arena, struct slice, count);
    for (uint32_t i = 0; i < count; i++) items[i] = take_name(signature);
    ++*signature;
    return (struct rest_names){items, count};
}

static bool has_distinct_columns(struct parser *parser, struct rest_shape *shape) {
    struct rest_request *request = parser->request;
    const uint32_t count = shape->key.count + shape->columns.count;
    struct slice_map seen;
    bool is_new = true;
    slice_map_open(&seen, request->arena->source, request->seed);
    for (uint32_t i = 0; i < count && is_new; i++) {
        const struct slice name =
            i < shape->key.count ? shape->key.items[i] : shape->columns.items[i - shape->key.count];
        is_new = slice_map_put(&seen, name, shape) == NULL;
        if (!is_new)
            request->reason = arena_printf(request->arena,
                                           "column '%s' may occur only once in filters and "
                                           "readColumns together",
                                           (const char *)name.data);
    }
    slice_map_close(&seen);
    return is_new;
}

/* Returns the shape that has the current signature, or NULL if it is not valid. */
static const struct rest_shape *shape_find(struct parser *parser, uint32_t key_count,
                                           uint32_t column_count) {
    struct arena *arena = parser->request->arena;
    struct rest_shape *shape = slice_map_find(&parser->shapes, buffer_slice(&parser->signature));
    if (shape != NULL) return shape;
    const struct slice signature = arena_copy(arena, buffer_slice(&parser->signature));
    const char *at = (const char *)signature.data;
    shape = arena_new(arena, struct rest_shape);
    shape->database = take_name(&at);
    shape->table = take_name(&at);
    shape->key = take_names(&at, key_count, arena);
    shape->columns = take_names(&at, column_count, arena);
    shape->index = parser->request->shape_count++;
    (void)slice_map_put(&parser->shapes, signature, shape);
    return has_distinct_columns(parser, shape) ? shape : NULL;
}

/* ---- reads ---- */

static bool read_key(struct parser *parser, const struct json *filters, struct rest_read *read) {
    static const char *const names[] = {"column", "value", NULL};
    if (json_array_length(filters) == 0)
        return refuse(parser, "filters must list each column of the primary key with its value");
    read->key = arena_array(parser->request->arena, const struct json *, filters->count);
    for (uint32_t i = 0; i < filters->count; i++) {
        if (!check_members(parser->request, &filters->items[i], names)) return false;
        const struct json *value = member(&filters->items[i], "value");
        if (value == NULL || value->kind == JSON_ARRAY || value->kind == JSON_OBJECT)
            return refuse(parser, "each filter needs a value, which is a number or a string");
        read->key[i] = value;
    }
    return true;
}

static bool check_columns(struct parser *parser, const struct json *columns) {
    static const char *const names[] = {"column", "dataReturnType", NULL};
    if (columns != NULL && columns->kind != JSON_ARRAY)
        return refuse(parser, "readColumns must be an array");
    for (uint32_t i = 0; i < json_array_length(columns); i++) {
        if (!check_members(parser->request, &columns->items[i], names)) return false;
        const struct json *type = member(&columns->items[i], "dataReturnType");
        if (type != NULL && !json_is_text(type, "default"))
            return refuse(parser, "the only dataReturnType is \"default\"");
    }
    return true;
}

static bool read_body(struct parser *parser, const struct slice path[2], const struct json *body,
                      struct rest_read *read) {
    static const char *const names[] = {"filters", "readColumns", "operationId", NULL};
    if (!check_members(parser->request, body, names)) return false;
    struct arena *arena = parser->request->arena;
    const struct json *filters = member(body, "filters"), *columns = member(body, "readColumns");
    const struct json *id = member(body, "operationId");
    read->id = text_of(id);
    if (id != NULL && (id->kind != JSON_STRING || read->id.size > ID_BYTES_MAX))
        return refuse(parser, "operationId must be a string of at most 256 bytes");
    parser->signature.size = 0;
    if (!add_name(parser, http_decode_segment(path[0], arena)) ||
        !add_name(parser, http_decode_segment(path[1], arena)) || !add_columns(parser, filters) ||
        !add_columns(parser, columns) || !read_key(parser, filters, read) ||
        !check_columns(parser, columns))
        return false;
    waiter_count(parser->request->waiter, 8 * parser->signature.size);
    read->shape = shape_find(parser, filters->count, json_array_length(columns));
    return read->shape != NULL;
}

static bool read_operation(struct parser *parser, const struct json *operation,
                           struct rest_read *read) {
    static const char *const names[] = {"method", "relative-url", "body", NULL};
    if (!check_members(parser->request, operation, names)) return false;
    const struct slice url = text_of(json_get(operation, "relative-url"));
    struct slice path[HTTP_PARAMETERS_MAX];
    if (!json_is_text(json_get(operation, "method"), "POST"))
        return refuse(parser, "method must be \"POST\"");
    if (!http_match_path("*/*/pk-read", url, path) && !http_match_path("/*/*/pk-read", url, path))
        return refuse(parser, "relative-url must be \"DATABASE/TABLE/pk-read\"");
    return read_body(parser, path, member(operation, "body"), read);
}

/* ---- requests ---- */

static enum http_code read_document(struct rest_request *request, struct slice body,
                                    struct json *document_out) {
    /* The reading of stored documents keeps all digits of a number, which a DECIMAL key needs. */
    struct json_reading reading = {.waiter = request->waiter, .is_normal = true};
    const struct json_parts parts = json_tags_split(body);
    enum status status = STATUS_INVALID;
    if (parts.text.size == body.size)
        status = json_read(body, request->arena, &reading, document_out);
    else
        reading.fault = (struct json_fault){"Invalid value.", parts.text.size};
    switch ((int)status) {
    case STATUS_OK: return HTTP_OK;
    case STATUS_INVALID:
        request->reason = arena_printf(request->arena, "the body is not valid JSON at byte %zu: %s",
                                       reading.fault.at, reading.fault.text);
        return HTTP_BAD_REQUEST;
    case STATUS_TOO_LARGE:
        request->reason = "the body is nested too deeply";
        return HTTP_BAD_REQUEST;
    case STATUS_FULL:
        request->reason = "the body exceeds a memory limit; split the batch";
        return HTTP_CONTENT_TOO_LARGE;
    }
    request->reason = "the request was interrupted";
    return HTTP_UNAVAILABLE;
}

static void parser_open(struct parser *parser, struct rest_request *request, uint32_t read_count) {
    *parser = (struct parser){.request = request, .signature = buffer_of(request->arena)};
    slice_map_open(&parser->shapes, request->arena->source, request->seed);
    request->reads = arena_array(request->arena, struct rest_read, read_count);
    request->read_count = read_count;
}

enum http_code rest_parse_read(struct rest_request *request, const struct slice path[2],
                               struct slice body) {
    struct json document;
    struct parser parser;
    const enum http_code code = read_document(request, body, &document);
    if (code != HTTP_OK) return code;
    parser_open(&parser, request, 1);
    const bool is_valid = read_body(&parser, path, &document, &request->reads[0]);
    slice_map_close(&parser.shapes);
    return is_valid ? HTTP_OK : HTTP_BAD_REQUEST;
}

enum http_code rest_parse_batch(struct rest_request *request, struct slice body) {
    struct json document;
    struct parser parser;
    request->is_batch = true;
    const enum http_code code = read_document(request, body, &document);
    if (code != HTTP_OK) return code;
    static const char *const names[] = {"operations", NULL};
    if (!check_members(request, &document, names)) return HTTP_BAD_REQUEST;
    const struct json *operations = json_get(&document, "operations");
    const uint32_t count = json_array_length(operations);
    if (count == 0 || count > REST_READS_MAX) {
        request->reason = "operations must be an array of 1 to 10000 reads";
        return count == 0 ? HTTP_BAD_REQUEST : HTTP_CONTENT_TOO_LARGE;
    }
    parser_open(&parser, request, count);
    uint32_t at = 0;
    while (at < count && read_operation(&parser, &operations->items[at], &request->reads[at])) at++;
    slice_map_close(&parser.shapes);
    if (at == count) return HTTP_OK;
    request->reason = arena_printf(request->arena, "operations[%u]: %s", at, request->reason);
    return HTTP_BAD_REQUEST;
}
