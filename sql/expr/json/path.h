/* path.h: evaluation of JSON paths on trees, which may be lazy (row/json/json_lazy.h).
 *
 * A match, called a place here, is a pointer to a node.
 */
#ifndef SQL_EXPR_JSON_PATH_H
#define SQL_EXPR_JSON_PATH_H

#include "base/yielding_sort.h"
#include "row/json/json_lazy.h"

#define JSON_MARK_FIRST (UINT32_C(1) << 31)

/* The state of a long traversal of a document, which yields the fiber now and then. The traversal
 * stops once `status` is not STATUS_OK. */
struct json_walk {
    struct eval_context *context;
    enum status status;
    uint32_t since_yield;
};
/* Counts one visited item, and yields when that is due. Returns false if the statement was killed
 * or is out of memory. */
bool json_walk_step(struct json_walk *walk);
/* These work like json_expand and json_expand_all. They return false if the traversal must stop. */
bool json_walk_expand(struct json_walk *walk, struct json *json);
bool json_walk_expand_all(struct json_walk *walk, struct json *json);
/* Sorts in the traversal's arena and fiber. Returns false if the traversal must stop. */
bool json_walk_sort(struct json_walk *walk, struct yielding_sort *sort);
/* Parses an array, and sorts pointers to its elements and to those of the arrays in it, down to
 * `levels` levels. The result is empty if the traversal must stop. */
struct yielding_sort json_walk_set(struct json_walk *walk, struct json *array, uint32_t levels);

struct json_places {
    struct json_walk walk;
    struct arena *arena;
    struct json **items;
    uint32_t count, capacity;
    /* A matched value is stamped with this number, so that it is added only once. Each search in a
     * document needs a different number, from JSON_MARK_FIRST on. */
    uint32_t mark;
};

/* Adds to `places` the values under `place` that match the path's legs (its steps) from position
 * `from` on, in document order. The caller must check places->walk.status afterwards. */
void json_path_find(const struct json_path *path, uint32_t from, struct json *place,
                    struct json_places *places);
struct json *json_member(const struct json *object, struct slice name); /* NULL if there is none */
/* Returns the position that a member with this name has, or would have, in the sorted object. */
uint32_t json_member_place(const struct json *object, struct slice name);

#endif
