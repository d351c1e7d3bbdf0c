/* rest.c: parses and validates the requests by key of RonDB's REST interface.
 *
 * As in RonDB, a request that is wrong by itself is refused as a whole. That includes an unknown
 * member, because a request with a misspelt one would return something else than the client meant.
 * Whether its tables, columns and values exist is decided later, for each operation.
 */
#include "base/slice_map.h"
#include "protocol/http/rest_json.h"

enum { ID_BYTES_MAX = 256 };

#define VERSION "/0.1.0/"

static const char *const verb_paths[] = {[REST_READ] = "*/*/pk-read",
                                         [REST_WRITE] = "*/*/pk-write",
                                         [REST_INSERT] = "*/*/pk-insert",
                                         [REST_UPDATE] = "*/*/pk-update",
                                         [REST_DELETE] = "*/*/pk-delete"};

struct batch_form {
    const char *path;
    enum rest_verb first, last; /* The verbs that its operations may have. */
    const char *refusal;        /* The reason for refusing an operation with another verb. */
};

static const struct batch_form batch_forms[] = {
    {VERSION "batch", REST_READ, REST_READ, "relative-url must be \"DATABASE/TABLE/pk-read\""},
    {VERSION "batchwrite", REST_WRITE, REST_UPDATE,
     "relative-url must be \"DATABASE/TABLE/\" and then pk-write, pk-insert or pk-update"},
    {VERSION "batchdelete", REST_DELETE, REST_DELETE,
     "relative-url must be \"DATABASE/TABLE/pk-delete\""}};

struct parser {
    struct rest_request *request;
    struct slice_map shapes; /* Maps the signature of each shape to that shape. */
    struct buffer signature; /* The names of the current operation, each followed by a NUL. */
};

/* ---- shapes ---- */

static bool add_name(struct parser *parser, struct slice name) {
    if (!rest_check_name(parser->request, name)) return false;
    buffer_append(&parser->signature, name);
    buffer_append_byte(&parser->signature, 0);
    return true;
}

/* Adds the member "column" of each element of the list, which may be NULL. */
static bool add_columns(struct parser *parser, const struct json *list) {
    if (json_array_length(list) > COLUMNS_MAX)
        return rest_refuse(parser->request, "a list has too many columns");
    for (uint32_t i = 0; i < json_array_length(list); i++) {
        const struct json *name = rest_member(&list->items[i], "column");
        if (name == NULL)
            return rest_refuse(parser->request,
                               "each element of filters, readColumns and writeColumns must be "
                               "an object with the member \"column\"");
        if (!add_name(parser, rest_text(name))) return false;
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
                                           "readColumns or writeColumns together",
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

/* ---- operations ---- */

static bool read_key(struct parser *parser, const struct json *filters,
                     struct rest_operation *operation) {
    static const char *const names[] = {"column", "value", NULL};
    if (json_array_length(filters) == 0)
        return rest_refuse(parser->request,
                           "filters must list each column of the primary key with its value");
    operation->key = arena_array(parser->request->arena, const struct json *, filters->count);
    for (uint32_t i = 0; i < filters->count; i++) {
        if (!rest_check_members(parser->request, &filters->items[i], names)) return false;
        const struct json *value = rest_member(&filters->items[i], "value");
        if (value == NULL || value->kind == JSON_ARRAY || value->kind == JSON_OBJECT)
            return rest_refuse(parser->request,
                               "each filter needs a value, which is a number or a string");
        operation->key[i] = value;
    }
    return true;
}

static bool read_values(struct rest_request *request, const struct json *columns,
                        struct rest_operation *operation) {
    static const char *const names[] = {"column", "value", NULL};
    if (columns == NULL || columns->kind != JSON_ARRAY)
        return rest_refuse(request, "writeColumns must be an array");
    operation->values = arena_array(request->arena, const struct json *, columns->count);
    for (uint32_t i = 0; i < columns->count; i++) {
        if (!rest_check_members(request, &columns->items[i], names)) return false;
        operation->values[i] = json_get(&columns->items[i], "value");
        if (operation->values[i] == NULL)
            return rest_refuse(request, "each element of writeColumns needs a value");
    }
    return true;
}

static bool read_body(struct parser *parser, const struct slice path[2], const struct json *body,
                      struct rest_operation *operation) {
    struct rest_request *request = parser->request;
    const bool sets_columns = rest_verb_sets_columns(operation->verb);
    const char *const list = sets_columns ? "writeColumns" : "readColumns";
    const char *const names[] = {"filters", list, "operationId", NULL};
    if (!rest_check_members(request, body, names)) return false;
    const struct json *filters = rest_member(body, "filters"), *columns = rest_member(body, list);
    const struct json *id = rest_member(body, "operationId");
    operation->id = rest_text(id);
    if (id != NULL && (id->kind != JSON_STRING || operation->id.size > ID_BYTES_MAX))
        return rest_refuse(request, "operationId must be a string of at most 256 bytes");
    parser->signature.size = 0;
    if (!add_name(parser, http_decode_segment(path[0], request->arena)) ||
        !add_name(parser, http_decode_segment(path[1], request->arena)) ||
        !add_columns(parser, filters) || !add_columns(parser, columns) ||
        !read_key(parser, filters, operation))
        return false;
    if (sets_columns ? !read_values(request, columns, operation)
                     : !rest_check_read_columns(request, columns))
        return false;
    waiter_count(request->waiter, 8 * parser->signature.size);
    operation->shape = shape_find(parser, filters->count, json_array_length(columns));
    return operation->shape != NULL;
}

/* Finds the verb of "DATABASE/TABLE/VERB", and stores the first two segments in `path_out`. */
static bool match_verb(struct slice url, struct slice path_out[2], enum rest_verb *verb_out) {
    for (uint32_t verb = 0; verb < ARRAY_COUNT(verb_paths); verb++) {
        *verb_out = (enum rest_verb)verb;
        if (http_match_path(verb_paths[verb], url, path_out)) return true;
    }
    return false;
}

static bool read_operation(struct parser *parser, const struct batch_form *form,
                           const struct json *given, struct rest_operation *operation) {
    static const char *const names[] = {"method", "relative-url", "body", NULL};
    if (!rest_check_members(parser->request, given, names)) return false;
    const struct json *method = json_get(given, "method");
    struct slice url = rest_text(json_get(given, "relative-url")), path[HTTP_PARAMETERS_MAX];
    if (!json_is_text(method, "POST") &&
        !(form->first == REST_DELETE && json_is_text(method, "DELETE")))
        return rest_refuse(parser->request, "method must be \"POST\"");
    if (slice_has_prefix(url, SLICE_LITERAL("/"))) url = slice_part(url, 1, url.size);
    if (!match_verb(url, path, &operation->verb) || operation->verb < form->first ||
        operation->verb > form->last)
        return rest_refuse(parser->request, form->refusal);
    return read_body(parser, path, rest_member(given, "body"), operation);
}

/* ---- requests ---- */

static void parser_open(struct parser *parser, struct rest_request *request,
                        uint32_t operation_count) {
    *parser = (struct parser){.request = request, .signature = buffer_of(request->arena)};
    slice_map_open(&parser->shapes, request->arena->source, request->seed);
    request->operations = arena_array(request->arena, struct rest_operation, operation_count);
    request->operation_count = operation_count;
}

static enum http_code parse_one(struct rest_request *request, struct slice path,
                                const struct json *document) {
    struct slice segments[HTTP_PARAMETERS_MAX];
    enum rest_verb verb;
    struct parser parser;
    if (!slice_has_prefix(path, SLICE_LITERAL(VERSION)) ||
        !match_verb(slice_part(path, strlen(VERSION), path.size), segments, &verb)) {
        request->reason = "not found";
        return HTTP_NOT_FOUND;
    }
    parser_open(&parser, request, 1);
    request->operations->verb = verb;
    const bool is_valid = read_body(&parser, segments, document, request->operations);
    slice_map_close(&parser.shapes);
    return is_valid ? HTTP_OK : HTTP_BAD_REQUEST;
}

static enum http_code parse_batch(struct rest_request *request, const struct batch_form *form,
                                  const struct json *document) {
    static const char *const names[] = {"operations", NULL};
    struct parser parser;
    request->is_batch = true;
    if (!rest_check_members(request, document, names)) return HTTP_BAD_REQUEST;
    const struct json *given = json_get(document, "operations");
    const uint32_t count = json_array_length(given);
    if (count == 0 || count > REST_OPERATIONS_MAX) {
        request->reason = "operations must be an array of 1 to 10000 elements";
        return count == 0 ? HTTP_BAD_REQUEST : HTTP_CONTENT_TOO_LARGE;
    }
    parser_open(&parser, request, count);
    uint32_t at = 0;
    while (at < count && read_operation(&parser, form, &given->items[at], &request->operations[at]))
        at++;
    slice_map_close(&parser.shapes);
    if (at == count) return HTTP_OK;
    request->reason = arena_printf(request->arena, "operations[%u]: %s", at, request->reason);
    return HTTP_BAD_REQUEST;
}

enum http_code rest_parse(struct rest_request *request, struct slice path, struct slice body) {
    struct json document;
    const enum http_code code = rest_read_document(request, body, &document);
    if (code != HTTP_OK) return code;
    for (size_t i = 0; i < ARRAY_COUNT(batch_forms); i++)
        if (slice_equal(path, slice_of_text(batch_forms[i].path)))
            return parse_batch(request, &batch_forms[i], &document);
    return parse_one(request, path, &document);
}
