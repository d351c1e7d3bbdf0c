/* json_build.c: builds and inspects small JSON documents, such as the status of a daemon. */
#include "row/json/json_build.h"

#include "base/utf8.h"

#define REPLACEMENT_CHARACTER "\xef\xbf\xbd" /* U+FFFD in UTF-8 */

struct json_builder json_build_object(struct arena *arena) {
    return (struct json_builder){arena, {.kind = JSON_OBJECT}};
}

struct json_builder json_build_array(struct arena *arena) {
    return (struct json_builder){arena, {.kind = JSON_ARRAY}};
}

void json_add(struct json_builder *builder, const char *key, const struct json *value) {
    CHECK((key != NULL) == (builder->value.kind == JSON_OBJECT));
    struct json *item = json_insert(&builder->value, builder->value.count, builder->arena);
    *item = *value;
    item->key = key == NULL ? SLICE_EMPTY : slice_of_text(key);
}

void json_add_number(struct json_builder *builder, const char *key, uint64_t number) {
    json_add(builder, key, &(struct json){.kind = JSON_UINT, .u = number});
}

void json_add_slice(struct json_builder *builder, const char *key, struct slice text) {
    struct buffer copy = buffer_of(builder->arena);
    for (;;) {
        size_t valid_size = utf8_valid_size(text);
        buffer_append(&copy, slice_part(text, 0, valid_size));
        if (valid_size == text.size) break;
        buffer_append(&copy, SLICE_LITERAL(REPLACEMENT_CHARACTER));
        text = slice_part(text, valid_size + 1, text.size);
    }
    json_add(builder, key, &(struct json){.kind = JSON_STRING, .text = buffer_slice(&copy)});
}

void json_add_text(struct json_builder *builder, const char *key, const char *text) {
    json_add_slice(builder, key, slice_of_text(text));
}

struct slice json_build_text(const struct json_builder *builder) {
    struct buffer text = buffer_of(builder->arena);
    struct json_writer writer = {.text = &text, .bytes_max = SIZE_MAX};
    json_write(&builder->value, &writer);
    /* The writer's status is not checked. Only a nesting deeper than JSON_DEPTH_MAX can fail, and
     * the text is then incomplete, so a parser rejects it. */
    return buffer_slice(&text);
}

const struct json *json_get(const struct json *object, const char *key) {
    if (object == NULL || object->kind != JSON_OBJECT) return NULL;
    for (uint32_t i = 0; i < object->count; i++)
        if (slice_equal(object->items[i].key, slice_of_text(key))) return &object->items[i];
    return NULL;
}

uint32_t json_array_length(const struct json *array) {
    return array != NULL && array->kind == JSON_ARRAY ? array->count : 0;
}

uint64_t json_as_number(const struct json *value) {
    if (value == NULL) return 0;
    if (value->kind == JSON_UINT) return value->u;
    return value->kind == JSON_INT && value->i > 0 ? (uint64_t)value->i : 0;
}

uint64_t json_get_number(const struct json *object, const char *key) {
    return json_as_number(json_get(object, key));
}

bool json_get_flag(const struct json *object, const char *key) {
    const struct json *value = json_get(object, key);
    return value != NULL && value->kind == JSON_TRUE;
}

const char *json_get_text(const struct json *object, const char *key, struct arena *arena) {
    const struct json *value = json_get(object, key);
    return value != NULL && value->kind == JSON_STRING ? arena_text(arena, value->text) : "";
}

bool json_is_text(const struct json *value, const char *text) {
    return value != NULL && value->kind == JSON_STRING &&
           slice_equal(value->text, slice_of_text(text));
}
