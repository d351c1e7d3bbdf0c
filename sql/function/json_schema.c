/* json_schema.c: JSON_SCHEMA_VALID and JSON_SCHEMA_VALIDATION_REPORT, for JSON Schema draft 4.
 *
 * The validator descends the schema and the document together. It reports the first keyword that
 * fails, with its location in both. The subschemas of allOf, anyOf, oneOf and not are checked
 * without recording their failures, so a failure inside them is reported as a failure of the
 * combining keyword.
 *
 *   (JSON-SCHEMA-1) $ref can form a cycle, so the depth of the recursion is limited. Every check
 *       also counts as work, so that the fiber yields and KILL can stop it.
 */
#include <math.h>

#include "base/text.h"
#include "sql/expr/json/args.h"
#include "sql/function/private.h"

#define WALK_DEPTH_MAX 200
/* Matching one pattern counts as much work as visiting this many values. */
#define PATTERN_ITEMS 64

struct walk {
    struct json_walk items;
    const struct json *root;
    struct buffer schema_path, document_path;
    const char *keyword; /* The first keyword that failed, or NULL. */
    struct slice failed_schema, failed_document;
    /* `tentative_depth` counts the enclosing checks whose failure need not fail the document, as
     * under anyOf. Failures are recorded only while it is 0. */
    uint32_t depth, tentative_depth;
};

/* A part of the document, and the subschema that it must satisfy. */
struct place {
    const struct json *schema, *document;
};

static bool validate_schema(struct walk *walk, struct place place);

static struct slice word(const char *text) { return slice_of_text(text); }

static const struct json *keyword_of(const struct json *schema, const char *name) {
    return json_member(schema, word(name));
}

static bool is_number(const struct json *json) {
    return json->kind >= JSON_INT && json->kind <= JSON_DECIMAL;
}

static double number_of(const struct json *json) {
    double d = 0;
    switch ((enum json_kind)json->kind) {
    case JSON_INT: return (double)json->i;
    case JSON_UINT: return (double)json->u;
    case JSON_DOUBLE: return json->d;
    case JSON_DECIMAL: {
        enum status status = text_to_double(json->text, &d);
        return status == STATUS_INVALID ? 0 : d;
    }
    default: return 0;
    }
}

/* ---- locations and failures ---- */

/* Appends one escaped step to a JSON Pointer (RFC 6901) such as #/properties/a. Returns the
 * previous size, to which the caller truncates the path afterwards. */
static size_t path_push(struct buffer *path, struct slice name) {
    size_t size = path->size;
    buffer_append_byte(path, '/');
    for (size_t i = 0; i < name.size; i++) {
        if (name.data[i] == '~')
            buffer_append(path, SLICE_LITERAL("~0"));
        else if (name.data[i] == '/')
            buffer_append(path, SLICE_LITERAL("~1"));
        else
            buffer_append_byte(path, name.data[i]);
    }
    return size;
}

static struct slice number_text(struct walk *walk, uint32_t number) {
    return word(arena_printf(walk->items.context->arena, "%u", number));
}

/* Records the keyword and its locations in the schema and the document, if this is the first
 * failure outside a subschema of allOf, anyOf, oneOf or not. Always returns false. */
static bool record_failure(struct walk *walk, const char *keyword) {
    if (walk->tentative_depth > 0 || walk->keyword != NULL) return false;
    struct arena *arena = walk->items.context->arena;
    walk->keyword = keyword;
    walk->failed_schema = arena_copy(arena, buffer_slice(&walk->schema_path));
    walk->failed_document = arena_copy(arena, buffer_slice(&walk->document_path));
    return false;
}

/* Validates a part of the document against a subschema (`place`). Meanwhile it extends the two
 * paths that a failure report would show. The path in the schema gains `keyword` and `schema_name`,
 * and the path in the document gains `document_name`. Empty names are left out. */
static bool validate_nested(struct walk *walk, struct place place, const char *keyword,
                            struct slice schema_name, struct slice document_name) {
    size_t schema_size = path_push(&walk->schema_path, word(keyword));
    size_t document_size = walk->document_path.size;
    if (schema_name.size > 0) path_push(&walk->schema_path, schema_name);
    if (document_name.size > 0) path_push(&walk->document_path, document_name);
    bool holds = validate_schema(walk, place);
    walk->schema_path.size = schema_size;
    walk->document_path.size = document_size;
    return holds;
}

/* Validates a part of the document against a subschema, as of anyOf, without recording a failure in
 * the report. */
static bool validate_tentatively(struct walk *walk, struct place place, const char *keyword) {
    walk->tentative_depth++;
    bool holds = validate_nested(walk, place, keyword, SLICE_EMPTY, SLICE_EMPTY);
    walk->tentative_depth--;
    return holds;
}

/* ---- keywords for values of any type ---- */

static bool is_of_type(const struct json *document, struct slice type) {
    static const char *const names[] = {
        [JSON_NULL] = "null",      [JSON_FALSE] = "boolean", [JSON_TRUE] = "boolean",
        [JSON_INT] = "integer",    [JSON_UINT] = "integer",  [JSON_DOUBLE] = "number",
        [JSON_DECIMAL] = "number", [JSON_ARRAY] = "array",   [JSON_OBJECT] = "object"};
    /* MySQL validates the text form of a document, in which a date is a string and the DECIMAL 7 is
     * an integer. */
    if (json_kind_is_quoted(document->kind)) return slice_equal(type, SLICE_LITERAL("string"));
    if (document->kind == JSON_DECIMAL && slice_equal(type, SLICE_LITERAL("integer")))
        return memchr(document->text.data, '.', document->text.size) == NULL;
    if (is_number(document) && slice_equal(type, SLICE_LITERAL("number"))) return true;
    return slice_equal(type, word(names[document->kind]));
}

static bool holds_type(const struct json *type, const struct json *document) {
    if (type->kind == JSON_STRING) return is_of_type(document, type->text);
    bool is_one = type->kind != JSON_ARRAY;
    for (uint32_t i = 0; type->kind == JSON_ARRAY && i < type->count && !is_one; i++) {
        is_one = type->items[i].kind == JSON_STRING && is_of_type(document, type->items[i].text);
    }
    return is_one;
}

static bool is_among(struct walk *walk, const struct json *list, const struct json *document) {
    for (uint32_t i = 0;
         list->kind == JSON_ARRAY && i < list->count && json_walk_step(&walk->items); i++) {
        if (json_compare(&list->items[i], document) == 0) return true;
    }
    return list->kind != JSON_ARRAY;
}

/* Returns how many of the schemas in `list` the document satisfies. */
static uint32_t count_holding(struct walk *walk, const struct json *list,
                              const struct json *document, const char *keyword) {
    uint32_t count = 0;
    for (uint32_t i = 0; list->kind == JSON_ARRAY && i < list->count; i++)
        count += validate_tentatively(walk, (struct place){&list->items[i], document}, keyword);
    return count;
}

static bool holds_combined(struct walk *walk, struct place place) {
    const struct json *all = keyword_of(place.schema, "allOf"), *any, *one, *none;
    if (all != NULL && all->kind == JSON_ARRAY &&
        count_holding(walk, all, place.document, "allOf") < all->count)
        return record_failure(walk, "allOf");
    any = keyword_of(place.schema, "anyOf");
    if (any != NULL && count_holding(walk, any, place.document, "anyOf") == 0)
        return record_failure(walk, "anyOf");
    one = keyword_of(place.schema, "oneOf");
    if (one != NULL && count_holding(walk, one, place.document, "oneOf") != 1)
        return record_failure(walk, "oneOf");
    none = keyword_of(place.schema, "not");
    if (none != NULL && validate_tentatively(walk, (struct place){none, place.document}, "not"))
        return record_failure(walk, "not");
    return true;
}

/* ---- numbers, strings ---- */

static bool is_true(const struct json *schema, const char *name) {
    const struct json *value = keyword_of(schema, name);
    return value != NULL && value->kind == JSON_TRUE;
}

static bool holds_number(struct walk *walk, struct place place) {
    double number = number_of(place.document);
    const struct json *limit = keyword_of(place.schema, "minimum");
    if (limit != NULL && is_number(limit)) {
        bool excludes = is_true(place.schema, "exclusiveMinimum");
        double least = number_of(limit);
        if (number < least || (excludes && number == least))
            return record_failure(walk, excludes ? "exclusiveMinimum" : "minimum");
    }
    limit = keyword_of(place.schema, "maximum");
    if (limit != NULL && is_number(limit)) {
        bool excludes = is_true(place.schema, "exclusiveMaximum");
        double most = number_of(limit);
        if (number > most || (excludes && number == most))
            return record_failure(walk, excludes ? "exclusiveMaximum" : "maximum");
    }
    limit = keyword_of(place.schema, "multipleOf");
    bool is_checked = limit != NULL && is_number(limit) && number_of(limit) > 0;
    double parts = is_checked ? number / number_of(limit) : 0;
    double nearest = fabs(nearbyint(parts));
    double allowed = 1e-9 * (nearest > 1 ? nearest : 1);
    return fabs(parts - nearbyint(parts)) <= allowed || record_failure(walk, "multipleOf");
}

/* Checks `size` against the schema's optional lower and upper limit. `names` holds the two
 * keywords, such as minItems and maxItems. */
static bool has_size(struct walk *walk, const struct json *schema, size_t size,
                     const char *const names[2]) {
    const struct json *least = keyword_of(schema, names[0]), *most = keyword_of(schema, names[1]);
    if (least != NULL && is_number(least) && (double)size < number_of(least))
        return record_failure(walk, names[0]);
    if (most != NULL && is_number(most) && (double)size > number_of(most))
        return record_failure(walk, names[1]);
    return true;
}

static bool matches(struct walk *walk, struct slice pattern, struct slice text) {
    bool finds = false;
    walk->items.since_yield += PATTERN_ITEMS;
    if (json_walk_step(&walk->items))
        walk->items.status = function_regexp_finds(walk->items.context, pattern, text, &finds);
    return finds;
}

static bool holds_string(struct walk *walk, struct place place) {
    static const char *const lengths[2] = {"minLength", "maxLength"};
    struct slice text = place.document->text;
    const struct json *pattern = keyword_of(place.schema, "pattern");
    if (!has_size(walk, place.schema, charset_length(CHARSET_UTF8MB4, text), lengths)) return false;
    bool is_checked = pattern != NULL && pattern->kind == JSON_STRING;
    return !is_checked || matches(walk, pattern->text, text) || record_failure(walk, "pattern");
}

/* ---- arrays ---- */

static bool holds_items(struct walk *walk, struct place place) {
    const struct json *items = keyword_of(place.schema, "items");
    const struct json *more = keyword_of(place.schema, "additionalItems");
    for (uint32_t i = 0; items != NULL && i < place.document->count; i++) {
        bool is_listed = items->kind == JSON_ARRAY && i < items->count;
        const struct json *schema = items->kind != JSON_ARRAY ? items
                                    : is_listed               ? &items->items[i]
                                                              : more;
        if (schema == NULL || schema->kind == JSON_TRUE) continue;
        if (schema->kind == JSON_FALSE) return record_failure(walk, "additionalItems");
        struct slice number = number_text(walk, i);
        const char *keyword = schema == more ? "additionalItems" : "items";
        struct place item = {schema, &place.document->items[i]};
        if (!validate_nested(walk, item, keyword, is_listed ? number : SLICE_EMPTY, number))
            return false;
    }
    return true;
}

static bool is_unique(struct walk *walk, struct json list) {
    const struct yielding_sort sort = json_walk_set(&walk->items, &list, 1);
    for (uint32_t i = 1; i < sort.count && json_walk_step(&walk->items); i++)
        if (json_compare(sort.items[i - 1], sort.items[i]) == 0) return false;
    return true;
}

static bool holds_array(struct walk *walk, struct place place) {
    static const char *const counts[2] = {"minItems", "maxItems"};
    if (!has_size(walk, place.schema, place.document->count, counts)) return false;
    if (is_true(place.schema, "uniqueItems") && !is_unique(walk, *place.document))
        return record_failure(walk, "uniqueItems");
    return holds_items(walk, place);
}

/* ---- objects ---- */

static bool refuse_reference(struct walk *walk) {
    if (walk->items.status == STATUS_OK)
        walk->items.status =
            diagnostics_unsupported(walk->items.context->diagnostics, "references in JSON Schema");
    return false;
}

/* Validates one member of an object against `properties` and `patternProperties`. A member that
 * neither of them covers is validated against `additionalProperties`. */
static bool holds_member(struct walk *walk, struct place place, const struct json *member) {
    const struct json *named = keyword_of(place.schema, "properties");
    const struct json *patterns = keyword_of(place.schema, "patternProperties");
    const struct json *own = named == NULL ? NULL : json_member(named, member->key);
    bool is_known = own != NULL;
    if (is_known && own->kind == JSON_STRING && slice_equal(own->key, word("$ref")))
        return refuse_reference(walk);
    if (own != NULL &&
        !validate_nested(walk, (struct place){own, member}, "properties", member->key, member->key))
        return false;
    for (uint32_t i = 0; patterns != NULL && i < patterns->count; i++) {
        const struct json *schema = &patterns->items[i];
        if (patterns->kind != JSON_OBJECT || !matches(walk, schema->key, member->key)) continue;
        is_known = true;
        if (!validate_nested(walk, (struct place){schema, member}, "patternProperties", schema->key,
                             member->key))
            return false;
    }
    const struct json *more = keyword_of(place.schema, "additionalProperties");
    if (is_known || more == NULL || more->kind == JSON_TRUE) return true;
    if (more->kind == JSON_FALSE) return record_failure(walk, "additionalProperties");
    return validate_nested(walk, (struct place){more, member}, "additionalProperties", SLICE_EMPTY,
                           member->key);
}

static bool has_names(struct walk *walk, const struct json *object, const struct json *names) {
    for (uint32_t i = 0;
         names->kind == JSON_ARRAY && i < names->count && json_walk_step(&walk->items); i++) {
        const struct json *name = &names->items[i];
        if (name->kind == JSON_STRING && json_member(object, name->text) == NULL) return false;
    }
    return true;
}

/* Checks `dependencies`. The presence of a member can require other members, or require the whole
 * object to satisfy another schema. */
static bool holds_dependencies(struct walk *walk, struct place place) {
    const struct json *list = keyword_of(place.schema, "dependencies");
    for (uint32_t i = 0; list != NULL && list->kind == JSON_OBJECT && i < list->count; i++) {
        const struct json *wanted = &list->items[i];
        if (json_member(place.document, wanted->key) == NULL) continue;
        bool holds = wanted->kind == JSON_ARRAY
                         ? has_names(walk, place.document, wanted)
                         : validate_tentatively(walk, (struct place){wanted, place.document},
                                                "dependencies");
        if (!holds) return record_failure(walk, "dependencies");
    }
    return true;
}

static bool holds_object(struct walk *walk, struct place place) {
    static const char *const counts[2] = {"minProperties", "maxProperties"};
    const struct json *required = keyword_of(place.schema, "required");
    if (required != NULL && !has_names(walk, place.document, required))
        return record_failure(walk, "required");
    if (!has_size(walk, place.schema, place.document->count, counts)) return false;
    for (uint32_t i = 0; i < place.document->count; i++)
        if (!holds_member(walk, place, &place.document->items[i])) return false;
    return holds_dependencies(walk, place);
}

/* ---- references and dispatch ---- */

/* Returns the member or element that one token of a JSON Pointer (RFC 6901) names, or NULL. In a
 * member's name, ~0 stands for a tilde and ~1 for a slash. */
static const struct json *pointer_step(const struct json *parent, struct slice token,
                                       struct arena *arena) {
    if (parent->kind == JSON_ARRAY) {
        uint64_t index;
        bool exists = text_parse_u64(token, &index) == STATUS_OK && index < parent->count;
        return exists ? &parent->items[index] : NULL;
    }
    if (token.size == 0 || memchr(token.data, '~', token.size) == NULL)
        return json_member(parent, token);
    struct buffer name = buffer_of(arena);
    for (size_t i = 0; i < token.size; i++) {
        uint8_t byte = token.data[i], next = i + 1 < token.size ? token.data[i + 1] : 0;
        if (byte == '~' && (next == '0' || next == '1')) {
            byte = next == '0' ? '~' : '/';
            i++;
        }
        buffer_append_byte(&name, byte);
    }
    return json_member(parent, buffer_slice(&name));
}

/* Resolves a $ref such as #/definitions/x. Returns NULL if the target does not exist or is in
 * another document. */
static const struct json *referred(const struct walk *walk, struct slice name) {
    const struct json *at = walk->root;
    if (name.size == 0 || name.data[0] != '#') return NULL;
    for (size_t from = 1; at != NULL && from < name.size;) {
        size_t end = from + 1;
        while (end < name.size && name.data[end] != '/') end++;
        at = pointer_step(at, slice_part(name, from + 1, end - from - 1),
                          walk->items.context->arena);
        from = end;
    }
    return at;
}

static bool holds_reference(struct walk *walk, struct place place, const struct json *name) {
    const struct json *schema = name->kind == JSON_STRING ? referred(walk, name->text) : NULL;
    if (schema != NULL) return validate_schema(walk, (struct place){schema, place.document});
    return refuse_reference(walk);
}

static bool holds_kind(struct walk *walk, struct place place) {
    if (is_number(place.document)) return holds_number(walk, place);
    if (json_kind_is_quoted(place.document->kind)) return holds_string(walk, place);
    switch ((enum json_kind)place.document->kind) {
    case JSON_ARRAY: return holds_array(walk, place);
    case JSON_OBJECT: return holds_object(walk, place);
    default: return true;
    }
}

static bool validate_schema(struct walk *walk, struct place place) {
    /* Limit the depth of the recursion, because $ref can form a cycle (JSON-SCHEMA-1). */
    if (json_walk_step(&walk->items) && walk->depth == WALK_DEPTH_MAX)
        walk->items.status =
            diagnostics_error(walk->items.context->diagnostics, ER_JSON_DOCUMENT_TOO_DEEP);
    if (walk->items.status != STATUS_OK || place.schema->kind != JSON_OBJECT) return true;
    const struct json *reference = keyword_of(place.schema, "$ref");
    const struct json *type = keyword_of(place.schema, "type");
    const struct json *values = keyword_of(place.schema, "enum");
    bool holds;
    walk->depth++;
    if (reference != NULL)
        holds = holds_reference(walk, place, reference);
    else if (type != NULL && !holds_type(type, place.document))
        holds = record_failure(walk, "type");
    else if (values != NULL && !is_among(walk, values, place.document))
        holds = record_failure(walk, "enum");
    else
        holds = holds_combined(walk, place) && holds_kind(walk, place);
    walk->depth--;
    return holds;
}

/* ---- functions ---- */

static enum status check(const struct expr *expr, struct eval_context *context, struct walk *walk,
                         bool *is_null_out, bool *holds_out) {
    struct json *schema = arena_new(context->arena, struct json), document;
    enum status status = json_read_document(expr, context, 0, schema, is_null_out);
    if (status != STATUS_OK || *is_null_out) return status;
    if (schema->kind != JSON_OBJECT)
        return diagnostics_error(context->diagnostics, ER_INVALID_JSON_TYPE, 1u,
                                 function_name_lower(expr, context->arena), "object");
    status = json_read_document(expr, context, 1, &document, is_null_out);
    if (status != STATUS_OK || *is_null_out) return status;
    *walk = (struct walk){.items = {.context = context},
                          .root = schema,
                          .schema_path = buffer_of(context->arena),
                          .document_path = buffer_of(context->arena)};
    buffer_append_byte(&walk->schema_path, '#');
    buffer_append_byte(&walk->document_path, '#');
    *holds_out = validate_schema(walk, (struct place){schema, &document});
    return walk->items.status;
}

static enum status eval_valid(const struct expr *expr, struct eval_context *context,
                              struct value *out) {
    struct walk walk;
    bool is_null = false, holds = false;
    *out = value_null();
    enum status status = check(expr, context, &walk, &is_null, &holds);
    if (status == STATUS_OK && !is_null) *out = value_of_int(holds);
    return status;
}

static struct json text_member(const char *name, struct slice text) {
    return (struct json){.kind = JSON_STRING, .key = word(name), .text = text};
}

static enum status eval_report(const struct expr *expr, struct eval_context *context,
                               struct value *out) {
    struct walk walk;
    bool is_null = false, holds = false;
    *out = value_null();
    enum status status = check(expr, context, &walk, &is_null, &holds);
    if (status != STATUS_OK || is_null) return status;
    struct json members[5] = {{.kind = holds ? JSON_TRUE : JSON_FALSE, .key = word("valid")}};
    struct json report = {.kind = JSON_OBJECT, .count = holds ? 1 : 5, .items = members};
    if (!holds) {
        const char *reason = arena_printf(
            context->arena,
            "The JSON document location '%.*s' failed requirement '%s' at JSON Schema location "
            "'%.*s'",
            (int)walk.failed_document.size, (const char *)walk.failed_document.data, walk.keyword,
            (int)walk.failed_schema.size, (const char *)walk.failed_schema.data);
        members[1] = text_member("reason", word(reason));
        members[2] = text_member("schema-location", walk.failed_schema);
        members[3] = text_member("document-location", walk.failed_document);
        members[4] = text_member("schema-failed-keyword", word(walk.keyword));
    }
    return json_set_result(&report, context, out);
}

#define NULLABLE FUNCTION_ALWAYS_NULLABLE
#define TRUTH    (FUNCTION_ALWAYS_NULLABLE | FUNCTION_IS_BOOLEAN)

static const struct function functions[] = {
    PURE_FUNCTION("JSON_SCHEMA_VALID", 2, 2, "ss", TRUTH, function_resolve_bool, eval_valid),
    PURE_FUNCTION("JSON_SCHEMA_VALIDATION_REPORT", 2, 2, "ss", NULLABLE, json_resolve, eval_report),
};
const struct function_list function_json_schema = {functions, ARRAY_COUNT(functions)};
