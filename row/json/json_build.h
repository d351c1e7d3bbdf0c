/* json_build.h: builds and inspects small JSON documents, such as the status of a daemon.
 *
 * The documents are the trees of json.h, so the status output has the same printer and the same
 * parser as the SQL type JSON. Build a document from the inside out: finish a nested object or
 * array first, and then add it to its parent.
 *
 *     struct json_builder ports = json_build_array(arena), node = json_build_object(arena);
 *     json_add_number(&ports, NULL, 3306);
 *     json_add(&node, "ports", &ports.value);
 *     json_build_text(&node)                      returns {"ports": [3306]}
 */
#ifndef ROW_JSON_JSON_BUILD_H
#define ROW_JSON_JSON_BUILD_H

#include "row/json/json.h"

/* An object or an array under construction. All its memory comes from `arena`. */
struct json_builder {
    struct arena *arena;
    struct json value;
};

struct json_builder json_build_object(struct arena *arena);
struct json_builder json_build_array(struct arena *arena);

/* Each of these functions appends one item. In an object, `key` is the member's name, and it must
 * outlive the builder. In an array, `key` must be NULL. Members keep the order of the calls. */
void json_add(struct json_builder *builder, const char *key, const struct json *value);
void json_add_number(struct json_builder *builder, const char *key, uint64_t number);
#define json_add_bool(builder, key, truth)                                                         \
    json_add((builder), (key), &(struct json){.kind = (truth) ? JSON_TRUE : JSON_FALSE})
/* These two functions copy the string. They replace each byte that is not valid UTF-8 by U+FFFD,
 * because a path or a host name may contain any bytes and JSON may not. */
void json_add_slice(struct json_builder *builder, const char *key, struct slice text);
void json_add_text(struct json_builder *builder, const char *key, const char *text);

/* Prints the document on one line. The text is allocated in the builder's arena. */
struct slice json_build_text(const struct json_builder *builder);

/* The functions below accept a value of any kind, and NULL. A reader can therefore chain them, and
 * gets NULL, 0 or false if the document does not have the expected shape. */

/* Returns the member of an object that has this name, or NULL. */
const struct json *json_get(const struct json *object, const char *key);
/* Returns the number of elements of an array, or 0. */
uint32_t json_array_length(const struct json *array);
/* Returns the value of a non-negative integer, or 0. */
uint64_t json_as_number(const struct json *value);
/* These return a member's value, or 0, false or "" if it is missing or of another kind. */
uint64_t json_get_number(const struct json *object, const char *key);
bool json_get_flag(const struct json *object, const char *key);
const char *json_get_text(const struct json *object, const char *key, struct arena *arena);
/* Returns whether the value is a string that equals `text`. */
bool json_is_text(const struct json *value, const char *text);

#endif
